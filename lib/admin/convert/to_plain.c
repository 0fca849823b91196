/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The steps that take a guest off DRBD: for --to-plain, and for an abort that comes too late to
 * cancel a copy. Their tables are at the end.
 */
#include "lib/admin/convert/convert_priv.h"
#include "lib/admin/convert/image.h"
#include "lib/gate/firmware.h"
#include "lib/util/log.h"

static int is_switched(const void *data, struct ferry_error *err)
{
	const struct convert_job *job = data;

	return job->conv->step == CONVERT_FINISH;
}

/* If a run has ended before its hold, Pacemaker may have moved the guest since. */
static int check_not_moved(const struct conversion *conv, struct ferry_deadline deadline,
			   struct ferry_error *err)
{
	struct drbd_state state;
	int r;

	if (conv->has_replica || conversion_switched(conv) > 0)
		return 0;
	r = load_drbd_state(conv, deadline, &state, err);
	if (r < 0 || !drbd_any_peer_primary(&state))
		return r;
	return error_fail(err, EROFS,
			  "%s has moved to another node; end this conversion with --abort, and run "
			  "it again there",
			  conv->domain);
}

/*
 * Keep Pacemaker from migrating the guest, or starting it from DRBD. An earlier run may have
 * switched some disks already, in which case DRBD is retired first.
 */
static int hold(void *data, struct ferry_error *err)
{
	struct convert_job *job = data;
	int r = check_not_moved(job->conv, job->opts->deadline, err);

	if (r < 0)
		return r;
	r = retire_replica(job->conv, job->opts, err);
	if (r < 0)
		return r;
	trace_event("hold-begin", "%s", job->conv->domain);
	return convert_set_managed(job->conv, false, job->opts->deadline, err);
}

static int prepare(void *data, struct ferry_error *err)
{
	struct convert_job *job = data;
	struct conversion *conv = job->conv;
	int r = attach_drbd(conv, job->opts, err);

	if (r < 0)
		return r;
	r = begin_copy_step(conv, err);
	if (r < 0)
		return r;
	r = local_domain_load(&job->guest, conv->domain, err);
	if (r < 0)
		return r;
	if (conv->has_replica || conversion_switched(conv) > 0)
		return 0;
	/* Pacemaker may have run and stopped the guest since the plan. */
	r = check_replica_complete(conv, job->opts, err);
	return error_wrap(err, r, "end this conversion with --abort");
}

static int copy(void *data, struct ferry_error *err)
{
	struct convert_job *job = data;
	struct conversion *conv = job->conv;
	int r;

	/* This is no step of its own: --force must not be recorded before the checks below. */
	if (conv->step == CONVERT_FINISH) {
		r = retire_replica(conv, job->opts, err);
		if (r < 0)
			return r;
	}
	r = retire_record_epoch(conv, err);
	if (r < 0)
		return r;
	r = copy_disks(conv, &job->guest, job->opts, err);
	if (r < 0)
		return r;
	r = retire_replica(conv, job->opts, err);
	if (r < 0)
		return r;
	/* Clear this even without an owner record: DRBD is taken down next, and cannot be read. */
	conv->bootable = false;
	return journal_write(conv, err);
}

static int release(void *data, struct ferry_error *err)
{
	struct convert_job *job = data;
	struct conversion *conv = job->conv;
	int r;

	gate_replicator_stop(conv->resource, job->opts->deadline);
	if (conv->autostart && job->guest.dom && !virt_migrated_away(&job->guest.info)) {
		r = virt_set_autostart(job->guest.dom, err);
		if (r < 0)
			return r;
	}
	r = release_guest(conv, &job->guest, job->opts, err);
	if (r < 0)
		return r;
	trace_event("released", "%s", conv->domain);
	return 0;
}

static int unconfigure(void *data, struct ferry_error *err)
{
	struct convert_job *job = data;
	int r = convert_remove_resources(job->conv, job->opts->deadline, err);

	if (r < 0)
		return r;
	if (job->conv->has_replica)
		return 0;
	/* The resource's XML file has been set aside, and may have been libvirt's own. */
	return tracking_keep_definition(job->conv, &job->guest, err);
}

/* After an abort: 1 if the guest is sure to have all of its disks, else 0 or -errno. */
static int has_disks(const struct conversion *conv, struct ferry_deadline deadline,
		     struct ferry_error *err)
{
	if (conversion_in_place(conv))
		return in_place_has_volumes(conv, deadline, err);
	conversion_for_each_disk (disk, conv)
		if (!image_is_intact(disk->dest, conv->image_id))
			return 0;
	return 1;
}

/* If the guest has lost a disk since an abort took it off DRBD, that may have the only copy. */
static int remove_drbd(void *data, struct ferry_error *err)
{
	const struct convert_job *job = data;
	const struct conversion *conv = job->conv;
	int r;

	if (!conv->has_replica)
		return convert_remove_replica(conv, false, job->opts->deadline, err);
	r = has_disks(conv, job->opts->deadline, err);
	if (r < 0)
		return r;
	if (r > 0) {
		r = convert_remove_replica(conv, true, job->opts->deadline, err);
	} else {
		log_warning("%s may have lost a disk, so any volumes of DRBD resource %s are kept "
			    "on all nodes; delete them with lvremove if you do not need their data",
			    conv->domain, conv->resource);
		r = remove_replica_but_volumes(conv, job->opts->deadline, err);
	}
	for (unsigned int i = 0; r == 0 && !conversion_in_place(conv) && i < conv->ndisks; i++)
		image_keep(conv->disks[i].dest, conv->image_id);
	return r;
}

const struct job_step to_plain_steps[] = {
	{ "hold", "put any resources into maintenance", .verify = is_switched, .run = hold,
	  .undo = undo_hold },
	{ "prepare", "open the gate", .verify = is_switched, .run = prepare, .undo = undo_images },
	{ "copy", "copy the disks, and switch to the images", .run = copy, .undo = undo_copy },
	{ "release", "hand the guest to libvirt", .run = release },
	{ "unconfigure", "remove any resources", .run = unconfigure },
	{ "remove", "take DRBD down", .run = remove_drbd },
	{ 0 },
};

const struct job_step in_place_revert_steps[] = {
	{ "revert", "switch back to the logical volumes", .run = in_place_revert },
	{ "release", "hand the guest to libvirt", .run = release },
	{ "unconfigure", "remove any resources", .run = unconfigure },
	{ "remove", "take DRBD down", .run = remove_drbd },
	{ 0 },
};

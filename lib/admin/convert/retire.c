/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Retires DRBD on the way to plain images. If the administrator ends the maintenance between a
 * pivot and the next run, the cluster boots the guest from DRBD, which is outdated by then. The
 * owner record is used to prevent such a boot, and to detect one.
 */
#include <errno.h>
#include <string.h>

#include "lib/admin/convert/convert_priv.h"
#include "lib/cluster/cluster.h"
#include "lib/cluster/pacemaker.h"
#include "lib/drbd_agent/actions.h"
#include "lib/owner/disk.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/agent/vm_overlay.h"

#define OWNER_TIMEOUT_MS 60000

static int find_owner_minor(const struct conversion *conv, struct ferry_deadline deadline,
			    struct ferry_error *err)
{
	const unsigned int volume = conv->replica.owner_volume;
	struct drbd_state state;
	int r = drbd_get_state(conv->resource, deadline, &state, err);

	if (r < 0)
		return r;
	if (state.nvolumes <= volume)
		return error_fail(err, ENODEV, "%s is down", conv->resource);
	return state.volumes[volume].minor;
}

int retire_record_epoch(struct conversion *conv, struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_in(OWNER_TIMEOUT_MS);
	struct owner_reading record;
	int r, minor;

	if (!conv->instance[0] || conversion_switched(conv) > 0)
		return 0;
	minor = find_owner_minor(conv, deadline, err);
	if (minor < 0)
		return minor;
	r = owner_disk_read(minor, deadline, &record, err);
	if (r < 0)
		return r;
	conv->bootable = true;
	conv->epoch = record.state == OWNER_VALID ? record.owner.epoch : 0;
	return journal_write(conv, err);
}

/*
 * For owner_disk_update(): store a UUID that no domain has, so that the vm agent refuses to boot
 * any. Returns -ESTALE if the epoch shows that the guest has been started on DRBD again.
 */
static int disown(void *arg, struct owner_record *owner, struct ferry_error *err)
{
	static const char nobody[] = "00000000-0000-0000-0000-000000000000";
	const struct conversion *conv = arg;

	/* Another write would make the guest's saved memory look outdated. */
	if (owner->seq == 0 || strcmp(owner->uuid, nobody) == 0)
		return 0;
	if (conv->bootable && owner->epoch != conv->epoch)
		return error_fail(err, ESTALE,
				  "it has run on DRBD since it was switched to images");
	strcpy(owner->uuid, nobody);
	return 1;
}

int disown_replica(struct conversion *conv, struct ferry_deadline deadline, struct ferry_error *err)
{
	struct owner_record owner;
	int r, minor = find_owner_minor(conv, deadline, err);

	if (minor < 0)
		return minor;
	r = owner_disk_update(minor, disown, conv, deadline, &owner, err);
	if (r < 0)
		return r;
	if (owner.seq > 0)
		conv->bootable = false;
	return 0;
}

/* Disown DRBD once a disk is switched. Fails if the guest may have run on DRBD since. */
static int promote_and_disown(struct conversion *conv, const struct convert_opts *opts,
			      struct ferry_error *err)
{
	const struct drbd_agent_opts disk = { .resource = conv->resource,
					      .deadline = deadline_min(opts->deadline,
								       OWNER_TIMEOUT_MS) };
	struct drbd_state state;
	int r;

	if (!is_in_doubt(conv))
		return 0;
	/* DRBD is down after a crash. The gate stays closed, or it would prevent a demotion. */
	r = load_drbd_state(conv, disk.deadline, &state, err);
	if (r < 0)
		return r;
	if (state.role != DRBD_PRIMARY) {
		r = drbd_agent_start(&disk, err);
		if (r == 0)
			r = drbd_agent_promote(&disk, err);
	}
	if (r == 0)
		r = disown_replica(conv, disk.deadline, err);
	if (r == 0)
		return journal_write(conv, err);
	if (state.role != DRBD_PRIMARY)
		drbd_agent_demote(&disk, NULL);
	log_warning("%s: both its images and DRBD are kept. If DRBD has only failed, repair it, "
		    "and repeat this. Otherwise stop the guest on the copy that you give up, and "
		    "run ferry convert %s with --abort --discard to go on with DRBD, or with "
		    "--to-plain --force to go on with the images",
		    conv->domain, conv->domain);
	error_context(err, "%s: cannot prove that its images are the latest", conv->domain);
	return r;
}

bool is_in_doubt(const struct conversion *conv)
{
	return conv->bootable && conversion_switched(conv) > 0;
}

bool is_switched_image(const struct conversion *conv, const char *file)
{
	const size_t noted_max = sizeof((struct domstatus_disk *)NULL)->source - 1;

	conversion_for_each_disk (disk, conv)
		if (disk->switched && strncmp(disk->dest, file, noted_max) == 0)
			return true;
	return false;
}

int delete_pivot_note(const struct conversion *conv, const struct convert_opts *opts,
		      struct ferry_error *err)
{
	g_autofree char *note = NULL, *xpath = NULL;
	g_auto(GStrv) files = NULL;
	int r;

	if (!conv->instance[0] || conversion_switched(conv) == 0)
		return 0;
	r = cluster_get_overlay_note(conv->instance, opts->deadline, &note, err);
	if (r < 0 || !note)
		return r;
	files = vm_overlay_get_files(note);
	for (char **file = files; *file; file++)
		if (!is_switched_image(conv, *file))
			return 0;
	xpath = g_strdup_printf("//constraints/*[@id='" OVERLAY_BAN_PREFIX "%s']", conv->instance);
	return pacemaker_remove(xpath, opts->deadline, err);
}

/* For --force: give up what DRBD has, provided that no peer has the guest. */
static int prefer_images(struct conversion *conv, const struct convert_opts *opts,
			 struct ferry_error *err)
{
	int r;

	if (conv->step != CONVERT_FINISH)
		return error_set(err, OCF_ERR_ARGS, EINVAL,
				 "--force: some disks of %s have no complete image", conv->domain);
	r = convert_set_managed(conv, false, opts->deadline, err);
	if (r < 0)
		return r;
	r = check_absent_on_peers(conv, NULL, opts->deadline, err);
	if (r < 0)
		return r;
	conv->bootable = false;
	return 0;
}

int retire_replica(struct conversion *conv, const struct convert_opts *opts,
		   struct ferry_error *err)
{
	int r;

	if (opts->force && is_in_doubt(conv))
		r = prefer_images(conv, opts, err);
	else
		r = promote_and_disown(conv, opts, err);
	if (r < 0)
		return r;
	/* Until now the note may have been all that kept the cluster from booting DRBD. */
	return delete_pivot_note(conv, opts, err);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Copies the disks of a guest, and switches it to the copies. Both directions use this. The order
 * of the steps in a switch is what makes it safe: see doc/design/conversion.md.
 */
#include <errno.h>
#include <string.h>

#include "lib/admin/convert/convert_priv.h"
#include "lib/admin/convert/image.h"
#include "lib/admin/replica/zero.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/statefile.h"
#include "lib/vm/guest/firmware.h"
#include "lib/vm/guest/guest.h"
#include "lib/vm/virt/block.h"

#define POLL_MS 100
#define DRAIN_POLL_MS 2
/* The longest pause for the copies to catch up. After it the switch is tried again later. */
#define DRAIN_TIMEOUT_MS 2000
#define RETRY_MS 10000
#define ADOPT_TIMEOUT_MS 60000
/* A switch begins when this much is left to copy, or a quarter of a second at the limit. */
#define BACKLOG_MIB 16

enum copy_state {
	COPY_RUNNING,
	COPY_READY, /* libvirt would allow a pivot of every disk */
	COPY_DRAINED, /* and nothing is left to copy */
};

/* Whether the domain was created only to copy its disks, and nobody has let it run since. */
static bool is_only_for_copy(const struct conversion *conv, const struct local_domain *guest)
{
	return conv->created_paused && guest->info.state == VIRT_PAUSED_USER &&
	       virt_has_never_run(guest->dom);
}

static bool is_mirrored(const struct local_domain *guest, const struct convert_disk *disk)
{
	const struct domxml_disk *live = domxml_find_disk(guest->def, disk->target);

	return live && live->mirror && strcmp(live->mirror_dest, disk->dest) == 0;
}

static int create_paused(const struct conversion *conv, const char *xml, struct local_domain *guest,
			 struct ferry_error *err)
{
	virt_autodom struct virt_dom *dom = NULL;
	const int r = virt_create_paused(guest->conn, xml, &dom, err);

	if (r < 0)
		return r;
	return local_domain_load(guest, conv->domain, err);
}

static int destroy(const struct conversion *conv, struct local_domain *guest,
		   struct ferry_error *err)
{
	int r = guest_destroy(guest->dom, &guest->info, deadline_never(), err);

	if (r < 0)
		return r;
	return local_domain_load(guest, conv->domain, err);
}

int convert_create_paused(const struct conversion *conv, const char *xml, bool from_replica,
			  struct local_domain *guest, struct ferry_error *err)
{
	struct domxml_firmware files;
	char uuid[UUID_SIZE];
	int r;

	r = create_paused(conv, xml, guest, err);
	if (r < 0)
		return r;
	trace_event("created-paused", "%s", conv->domain);
	if (!from_replica)
		return 0;

	/* The live XML names the firmware files, which are replaced while there is no QEMU. */
	files = guest->def->firmware;
	strcpy(uuid, guest->def->uuid);
	r = firmware_has_replica(conv->resource, uuid, &files, err);
	if (r <= 0)
		return r;
	r = destroy(conv, guest, err);
	if (r < 0)
		return r;
	r = firmware_install(conv->resource, uuid, &files, err);
	if (r < 0)
		return r;
	return create_paused(conv, xml, guest, err);
}

/*
 * Give a stopped guest a paused QEMU, because only QEMU reads every kind of image. If the guest is
 * on DRBD and has a resource, it may have run on another node, so its firmware state is installed
 * from DRBD. Without a resource it can only have run here, and the local files are at least as new.
 */
static int activate(struct conversion *conv, struct local_domain *guest, struct ferry_error *err)
{
	const bool on_drbd = conv->to_plain == (conversion_switched(conv) == 0);
	const bool may_have_moved = on_drbd && conv->instance[0];
	g_autofree char *xml = NULL;
	int r;

	/* An earlier run may have been killed before it installed the firmware state. */
	if (may_have_moved && is_only_for_copy(conv, guest)) {
		r = destroy(conv, guest, err);
		if (r < 0)
			return r;
	}
	if (local_domain_is_active(guest))
		return 0;
	if (on_drbd) {
		r = rescue_tpm_state(conv->resource, conv->xml, err);
		if (r < 0)
			return r;
	}
	conv->created_paused = true;
	r = journal_write(conv, err);
	if (r < 0)
		return r;
	r = disk_xml_format(conv, false, &xml, err);
	if (r < 0)
		return r;
	return convert_create_paused(conv, xml, may_have_moved, guest, err);
}

static int begin_copy(const struct conversion *conv, const struct local_domain *guest,
		      unsigned int i, const struct convert_opts *opts, struct ferry_error *err)
{
	const struct convert_disk *disk = &conv->disks[i];
	const unsigned int share = MAX(opts->bandwidth_mib / conv->ndisks, 1);
	const struct virt_block_copy copy = { .path = disk->dest,
					      .is_device = !conv->to_plain,
					      .bandwidth_mib = opts->bandwidth_mib ? share : 0 };
	int r = 0;

	/* libvirt would refuse the image of an earlier attempt. */
	if (conv->to_plain)
		r = image_delete(disk->dest, conv->image_id, err);
	if (r == 0 && conv->to_plain)
		r = image_create(disk->dest, conv->image_id, err);
	if (r == 0)
		r = virt_block_copy(guest->dom, disk->target, &copy, err);
	return error_wrap(err, r, "%s, disk %s", conv->domain, disk->target);
}

/* Returns the enum copy_state of the remaining disks, or -EIO if a copy has ended. */
static int poll_copies(const struct conversion *conv, const struct local_domain *guest,
		       uint64_t *ret_done, uint64_t *ret_total, struct ferry_error *err)
{
	bool ready = true;

	*ret_done = *ret_total = 0;
	conversion_for_each_disk (disk, conv) {
		uint64_t done = 0, total = 0;
		int r = 0;

		if (disk->switched)
			continue;
		if (is_mirrored(guest, disk))
			r = virt_block_progress(guest->dom, disk->target, &done, &total, err);
		if (r <= 0)
			return error_fail(err, EIO,
					  "the copy of disk %s to %s has ended: the guest has "
					  "stopped, or the destination is full, faulty or of "
					  "another size",
					  disk->target, disk->dest);
		*ret_done += done;
		*ret_total += total;
		ready = ready && domxml_find_disk(guest->def, disk->target)->mirror_ready;
	}
	if (!ready)
		return COPY_RUNNING;
	return *ret_done == *ret_total ? COPY_DRAINED : COPY_READY;
}

static int await_ready(const struct conversion *conv, struct local_domain *guest,
		       const struct convert_opts *opts, struct ferry_error *err)
{
	const uint64_t limit = (uint64_t)opts->bandwidth_mib << 20;
	const uint64_t backlog = MIN(limit ? limit / 4 : UINT64_MAX, BACKLOG_MIB << 20);

	while (!deadline_passed(opts->deadline)) {
		uint64_t done, total;
		int r = local_domain_load(guest, conv->domain, err);

		if (r < 0)
			return r;
		r = poll_copies(conv, guest, &done, &total, err);
		if (r < 0)
			return r;
		if (r != COPY_RUNNING && total - done <= backlog) {
			opts->progress(opts->arg, "Copying", total, total);
			return 0;
		}
		if (done < total)
			opts->progress(opts->arg, "Copying", done, total);
		deadline_sleep(opts->deadline, POLL_MS);
	}
	return error_fail(err, ETIMEDOUT, "the copy has not finished in time");
}

int flush_path(const char *path, bool with_directory, struct ferry_error *err)
{
	g_autofree char *dir = g_path_get_dirname(path);
	int r = io_sync(path);

	if (r == 0 && with_directory)
		r = io_sync(dir);
	if (r < 0)
		return error_errno(err, -r, "cannot flush %s", path);
	return 0;
}

int flush_copies(const struct conversion *conv, struct ferry_error *err)
{
	int r = 0;

	for (unsigned int i = 0; r == 0 && i < conv->ndisks; i++)
		r = flush_path(conv->disks[i].dest, conv->to_plain, err);
	return r;
}

/*
 * Pivot the disks of the paused guest. Returns 0 without a pivot if the copies do not catch up in
 * time.
 */
static int pivot(const struct conversion *conv, const struct local_domain *guest,
		 struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_in(DRAIN_TIMEOUT_MS);
	uint64_t done, total;
	int r;

	while ((r = poll_copies(conv, guest, &done, &total, err)) == COPY_READY &&
	       !deadline_passed(deadline))
		deadline_sleep(deadline, DRAIN_POLL_MS);
	if (r != COPY_DRAINED)
		return MIN(r, 0);
	/* The backlog was copied after QEMU's flush at the pause, so flush qcow2's metadata. */
	if (conv->to_plain) {
		r = virt_block_flush(guest->dom, err);
		if (r < 0)
			return r;
	}
	r = flush_copies(conv, err);
	for (unsigned int i = 0; r == 0 && i < conv->ndisks; i++) {
		if (conv->disks[i].switched)
			continue;
		r = virt_block_end(guest->dom, conv->disks[i].target, true, err);
		if (r == 0)
			trace_event("pivoted", "%s", conv->disks[i].target);
	}
	return r;
}

/* After a pivot, make sure that nothing boots the guest from the outdated sources. */
static int retire_sources(struct conversion *conv, const struct local_domain *guest,
			  struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;

	/* The guest is paused, so do not wait long. retire_replica() tries again. */
	if (conv->to_plain && disown_replica(conv, deadline_in(DRAIN_TIMEOUT_MS), &cause) < 0)
		log_warning("%s: its old disk %s can still be booted: %s", conv->domain,
			    conv->resource, cause.text);
	if (guest->info.persistent && find_newer_disk(conv, guest))
		return virt_sync_definitions(err);
	return define_from_journal(conv, guest, err);
}

int copy_adopt(const struct conversion *conv, const struct local_domain *guest,
	       struct ferry_error *err)
{
	const struct guest_ctx ctx = {
		.resource = conv->resource,
		.owner_minor = (int)conv->replica.minors[conv->replica.owner_volume],
		.node = conv->node,
		.deadline = deadline_in(ADOPT_TIMEOUT_MS)
	};
	int r;

	if (conv->to_plain || conversion_switched(conv) == 0 || !convert_is_live(conv, guest))
		return 0;
	r = guest_register(guest->dom, &ctx, err);
	if (r < 0)
		return r;
	return firmware_start_replicator(conv->resource, conv->domain, ctx.deadline, err);
}

/* Record which disks are switched, and only then let the guest write to them. */
static int end_switch(struct conversion *conv, struct local_domain *guest, struct ferry_error *err)
{
	int r = local_domain_load(guest, conv->domain, err);

	if (r < 0)
		return r;
	conversion_for_each_disk (disk, conv)
		disk->switched |= is_pivoted(guest, disk);
	if (conversion_switched(conv) > 0) {
		/* If this fails, the definition may name a source, and is replaced below. */
		if (guest->info.persistent)
			keep_edits(conv, guest, NULL);
		conv->tracked = false;
		r = journal_write(conv, err);
		if (r < 0)
			return r;
		r = retire_sources(conv, guest, err);
		if (r < 0)
			return r;
		trace_event("switched", "%s", conv->domain);
	}
	if (conv->step == CONVERT_SWITCH && guest->info.state == VIRT_PAUSED_USER &&
	    !conv->created_paused) {
		r = local_domain_resume(guest, err);
		if (r < 0)
			return r;
		trace_event("resumed", "%s", conv->domain);
	}
	conv->step = conversion_switched(conv) == conv->ndisks ? CONVERT_FINISH : CONVERT_COPY;
	r = journal_write(conv, err);
	if (r < 0)
		return r;
	r = local_domain_load(guest, conv->domain, err);
	if (r < 0)
		return r;
	return copy_adopt(conv, guest, err);
}

static int save_firmware(const struct conversion *conv, const struct local_domain *guest,
			 struct ferry_error *err)
{
	if (conv->to_plain)
		return 0;
	return save_guest_firmware(conv->resource, guest, err);
}

static int switch_disks(struct conversion *conv, struct local_domain *guest,
			struct ferry_error *err)
{
	int r, end_result;

	/* The guest's state decides, in case it has been resumed or restarted meanwhile. */
	conv->created_paused = is_only_for_copy(conv, guest);
	if (guest->info.state != VIRT_RUNNING && !conv->created_paused)
		return ask_to_resume(conv->domain, guest, err);
	conv->step = CONVERT_SWITCH;
	r = journal_write(conv, err);
	if (r < 0)
		return r;
	r = virt_suspend(guest->dom, err);
	trace_event("suspended", "%s", conv->domain);
	if (r == 0)
		r = save_firmware(conv, guest, err);
	if (r == 0)
		r = pivot(conv, guest, err);
	end_result = end_switch(conv, guest, err);
	if (conv->step == CONVERT_SWITCH)
		log_warning("%s may be left paused", conv->domain);
	return r < 0 ? r : end_result;
}

/* Record the disks that the administrator has pivoted with virsh blockjob. */
static int recover_manual_pivots(struct conversion *conv, struct local_domain *guest,
				 const struct convert_opts *opts, struct ferry_error *err)
{
	bool pivoted = false;
	int r;

	conversion_for_each_disk (disk, conv) {
		if (disk->switched || !is_pivoted(guest, disk))
			continue;
		log_warning("%s, disk %s: it has been pivoted to %s, so %s is outdated",
			    conv->domain, disk->target, disk->dest, disk->source);
		pivoted = true;
	}
	if (pivoted) {
		r = save_stopped_firmware(conv, guest, opts, err);
		if (r < 0)
			return r;
	}
	/* An earlier run may have been interrupted while it recorded such a pivot. */
	if (pivoted || conversion_switched(conv) > 0)
		return end_switch(conv, guest, err);
	return 0;
}

int copy_recover(struct conversion *conv, struct local_domain *guest,
		 const struct convert_opts *opts, struct ferry_error *err)
{
	const bool awaits_resources =
		conv->step == CONVERT_FINISH && !conv->to_plain && !conv->instance[0];
	int r = local_domain_load(guest, conv->domain, err);

	if (r < 0)
		return r;
	if (conv->tracked && !guest->dom)
		return error_fail(err, ENOENT,
				  "%s has been undefined, so nothing shows which disks have its "
				  "latest data; define it again with those (its journal "
				  "in " STATEFILE_LIB "/convert has the original XML)",
				  conv->domain);
	if (conv->step >= CONVERT_SWITCH && !conversion_in_place(conv) &&
	    has_left_a_source(conv, guest)) {
		r = save_stopped_firmware(conv, guest, opts, err);
		if (r < 0)
			return r;
	}
	if (conv->step == CONVERT_SWITCH)
		return end_switch(conv, guest, err);
	if (awaits_resources ||
	    (conversion_in_place(conv) && conv->step != CONVERT_PREPARE && !conv->instance[0])) {
		r = check_no_newer_disk(conv, guest, err);
		if (r < 0)
			return r;
	}
	if (awaits_resources)
		return tracking_read(conv, guest, opts, err);
	if (conv->step == CONVERT_COPY && conv->to_plain && conv->tracked &&
	    guest->info.managed_save)
		return ask_for_restore(conv, opts, err);
	if (conv->step != CONVERT_COPY || conversion_in_place(conv))
		return 0;
	return recover_manual_pivots(conv, guest, opts, err);
}

/* QEMU writes zeros for a hole, and DRBD cannot leave those unallocated. */
static int restore_holes(const struct conversion *conv, struct local_domain *guest,
			 const struct convert_opts *opts, struct ferry_error *err)
{
	int r = await_ready(conv, guest, opts, err);

	for (unsigned int i = 0; r == 0 && i < conv->ndisks; i++) {
		g_autofree char *device = g_strdup_printf("/dev/drbd%u", conv->replica.minors[i]);
		g_autofree char *gate = g_path_get_basename(conv->disks[i].dest);

		if (!conv->disks[i].switched)
			r = zero_dig_holes(device, gate, conv->replica.bytes[i], err);
	}
	return r;
}

static int copy_remaining(struct conversion *conv, struct local_domain *guest,
			  const struct convert_opts *opts, struct ferry_error *err)
{
	sigset_t old;
	int r = refresh_definition(conv, guest, err);

	if (r < 0)
		return r;
	r = activate(conv, guest, err);
	if (r < 0)
		return r;
	r = track_pivots(conv, guest, err);
	if (r < 0)
		return r;
	for (unsigned int i = 0; r == 0 && i < conv->ndisks; i++)
		if (!conv->disks[i].switched && !is_mirrored(guest, &conv->disks[i]))
			r = begin_copy(conv, guest, i, opts, err);
	if (r < 0)
		return r;
	trace_event("copy-begin", "%s", conv->domain);
	if (!conv->to_plain && conv->replica.pool[0])
		r = restore_holes(conv, guest, opts, err);
	if (r < 0)
		return r;

	for (;;) {
		r = await_ready(conv, guest, opts, err);
		if (r < 0)
			return r;
		/* Flush and save ahead, to leave less to do while the guest is paused. */
		r = flush_copies(conv, err);
		if (r < 0)
			return r;
		r = save_firmware(conv, guest, err);
		if (r < 0)
			return r;
		r = refresh_definition(conv, guest, err);
		if (r < 0)
			return r;
		trace_event("copy-ready", "%s", conv->domain);
		/* The copy goes on without a local disk, because DRBD then writes to the peers. */
		r = check_fit_for_switch(conv, opts->deadline, err);
		if (r < 0)
			return r;
		/* Ctrl-C, a lost ssh session or the timeout must not leave the guest paused. */
		block_interruptions(&old);
		r = switch_disks(conv, guest, err);
		sigprocmask(SIG_SETMASK, &old, NULL);
		if (r < 0)
			return r;
		if (conv->step == CONVERT_FINISH)
			return 0;
		r = track_pivots(conv, guest, err);
		if (r < 0)
			return r;
		deadline_sleep(opts->deadline, RETRY_MS);
	}
}

/*
 * On the way to DRBD, undefine a stopped guest. A running one keeps its definition until
 * tracking_end(), because libvirt deletes a transient guest's TPM state when QEMU exits.
 */
static int drop_definition(const struct conversion *conv, struct local_domain *guest,
			   struct ferry_error *err)
{
	int r;

	if (conv->to_plain || !guest->info.persistent)
		return 0;
	r = local_domain_load(guest, conv->domain, err);
	if (r < 0)
		return r;
	r = copy_adopt(conv, guest, err);
	if (r < 0)
		return r;
	r = local_domain_load(guest, conv->domain, err);
	if (r < 0)
		return r;
	if (local_domain_is_active(guest) && !convert_is_live(conv, guest))
		return ask_to_resume(conv->domain, guest, err);
	if (!guest->dom || local_domain_is_active(guest))
		return 0;
	/* The guest may have stopped just before its firmware replicator started. */
	r = save_firmware(conv, guest, err);
	if (r < 0)
		return r;
	return local_domain_undefine(guest, err);
}

int copy_disks(struct conversion *conv, struct local_domain *guest, const struct convert_opts *opts,
	       struct ferry_error *err)
{
	int r = 0;

	if (conv->step != CONVERT_FINISH)
		r = copy_remaining(conv, guest, opts, err);
	if (r < 0)
		return r;
	/* An abort needs the second names once more, before it deletes DRBD's volumes. */
	for (unsigned int i = 0; conv->to_plain && !conv->has_replica && i < conv->ndisks; i++)
		image_keep(conv->disks[i].dest, conv->image_id);
	if (is_only_for_copy(conv, guest))
		r = destroy(conv, guest, err);
	else if (guest->dom && (local_domain_is_active(guest) || !conv->to_plain))
		r = copy_check_disks(conv, guest->def, err);
	if (r < 0)
		return r;
	return drop_definition(conv, guest, err);
}

static int end_jobs(struct conversion *conv, struct local_domain *guest, struct ferry_error *err)
{
	int r = 0;

	if (is_only_for_copy(conv, guest))
		return destroy(conv, guest, err);
	for (unsigned int i = 0; r == 0 && i < conv->ndisks; i++)
		if (is_mirrored(guest, &conv->disks[i]))
			r = virt_block_end(guest->dom, conv->disks[i].target, false, err);
	if (r < 0)
		return r;
	return local_domain_load(guest, conv->domain, err);
}

/*
 * Fail unless each disk that is not switched is still its source. Any other file may be an overlay
 * of the destination, or a later copy of it.
 */
static int check_on_sources(const struct conversion *conv, const struct local_domain *guest,
			    struct ferry_error *err)
{
	conversion_for_each_disk (disk, conv) {
		const struct domxml_disk *live = domxml_find_disk(guest->def, disk->target);

		if (!disk->switched && (!live || strcmp(live->source, disk->source) != 0))
			return error_fail(err, ESTALE,
					  "%s, disk %s: it is no longer %s, so the guest may need "
					  "the copy %s; undo that change, and run this again",
					  conv->domain, disk->target, disk->source, disk->dest);
	}
	return 0;
}

int copy_cancel(struct conversion *conv, struct local_domain *guest, struct ferry_error *err)
{
	int r = end_jobs(conv, guest, err);

	if (r == 0 && conv->step == CONVERT_COPY && guest->dom)
		r = check_on_sources(conv, guest, err);
	if (r < 0 || conversion_switched(conv) > 0)
		return r;
	conv->step = CONVERT_PREPARE;
	conv->tracked = false;
	r = journal_write(conv, err);
	if (r < 0 || conv->was_persistent)
		return r;
	return local_domain_undefine_keeping(guest, conv->config, err);
}

int begin_copy_step(struct conversion *conv, struct ferry_error *err)
{
	if (conv->step != CONVERT_PREPARE)
		return 0;
	conv->step = CONVERT_COPY;
	return journal_write(conv, err);
}

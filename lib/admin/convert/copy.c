/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Copies a guest's disks, and switches it to the copies. Both directions use this. The order of the
 * steps in a switch is what makes it safe: see doc/design/conversion.md.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/admin/convert/convert_priv.h"
#include "lib/admin/convert/image.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd_agent/actions.h"
#include "lib/owner/disk.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/statefile.h"
#include "lib/vm/guest/firmware.h"
#include "lib/vm/guest/guest.h"
#include "lib/vm/resource/config_file.h"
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

int ask_to_resume(const char *domain, const struct local_domain *guest, struct ferry_error *err)
{
	return error_set(err, OCF_ERR_GENERIC, EBUSY, "%s is %s; resume it", domain,
			 virt_state_name(guest->info.state));
}

int define_durably(const struct local_domain *guest, const char *xml, struct ferry_error *err)
{
	int r = virt_define(guest->conn, xml, err);

	if (r < 0)
		return r;
	return virt_sync_definitions(err);
}

int save_guest_firmware(const char *resource, const struct local_domain *guest,
			struct ferry_error *err)
{
	if (!local_domain_is_active(guest))
		return save_inactive_firmware(resource, guest->def, err);
	return firmware_save(resource, guest->def->uuid, &guest->def->firmware, err);
}

/* Whether the domain was created only to copy its disks, and nobody has let it run since. */
static bool is_only_for_copy(const struct conversion *conv, const struct local_domain *guest)
{
	return conv->created_paused && guest->info.state == VIRT_PAUSED_USER &&
	       virt_has_never_run(guest->dom);
}

static const struct domxml_disk *live_disk(const struct local_domain *guest,
					   const struct convert_disk *disk)
{
	return guest->def ? disk_xml_find_disk(guest->def, disk->target) : NULL;
}

static bool is_mirrored(const struct local_domain *guest, const struct convert_disk *disk)
{
	const struct domxml_disk *live = live_disk(guest, disk);

	return live && live->mirror && strcmp(live->mirror_dest, disk->dest) == 0;
}

int copy_check_disks(const struct conversion *conv, const struct domxml *def,
		     struct ferry_error *err)
{
	const bool to_images = conv->to_plain && !conversion_in_place(conv);
	unsigned int on_gate = 0, copied = 0, matches = 0;

	for (unsigned int i = 0; i < def->ndisks; i++) {
		copied += disk_xml_is_copied(&def->disks[i]);
		on_gate += domxml_gate_volume(&def->disks[i], conv->resource) >= 0;
	}
	for (unsigned int i = 0; i < conv->ndisks; i++) {
		const struct convert_disk *disk = &conv->disks[i];
		const struct domxml_disk *found = disk_xml_find_disk(def, disk->target);
		const char *current = disk->switched ? disk->dest : disk->source;

		matches += found && strcmp(found->source, current) == 0;
	}
	if (matches == conv->ndisks &&
	    matches == (to_images ? on_gate + conversion_switched(conv) : copied))
		return 0;
	return error_set(err, OCF_ERR_GENERIC, ESTALE,
			 "the disks of %s have changed since the conversion began; undo that",
			 conv->domain);
}

static int create_paused(struct conversion *conv, struct local_domain *guest,
			 struct ferry_error *err)
{
	virt_autodom struct virt_dom *dom = NULL;
	g_autofree char *xml = NULL;
	int r = disk_xml_format(conv, false, &xml, err);

	if (r < 0)
		return r;
	r = virt_create_paused(guest->conn, xml, &dom, err);
	if (r < 0)
		return r;
	return local_domain_load(guest, conv->domain, err);
}

static int destroy(struct conversion *conv, struct local_domain *guest, struct ferry_error *err)
{
	int r = guest_destroy(guest->dom, &guest->info, deadline_never(), err);

	if (r < 0)
		return r;
	return local_domain_load(guest, conv->domain, err);
}

int rescue_tpm_state(const char *resource, const char *xml, struct ferry_error *err)
{
	g_autofree struct domxml *def = NULL;
	struct stat st;
	int r = domxml_new(xml, strlen(xml), &def, err);

	if (r < 0 || (stat(def->firmware.tpm, &st) == 0 && st.st_size > 0))
		return r;
	def->firmware.nvram[0] = '\0';
	return firmware_install(resource, def->uuid, &def->firmware, err);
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
	struct domxml_firmware files;
	char uuid[UUID_SIZE];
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
	r = create_paused(conv, guest, err);
	if (r < 0)
		return r;
	trace_event("created-paused", "%s", conv->domain);
	if (!may_have_moved)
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
	return create_paused(conv, guest, err);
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
	if (r < 0)
		error_context(err, "%s, disk %s", conv->domain, disk->target);
	return r;
}

/* Returns the enum copy_state of the remaining disks, or -EIO if a copy has ended. */
static int poll_copies(const struct conversion *conv, const struct local_domain *guest,
		       uint64_t *ret_done, uint64_t *ret_total, struct ferry_error *err)
{
	bool ready = true;

	*ret_done = *ret_total = 0;
	for (unsigned int i = 0; i < conv->ndisks; i++) {
		const struct convert_disk *disk = &conv->disks[i];
		uint64_t done = 0, total = 0;
		int r = 0;

		if (disk->switched)
			continue;
		if (is_mirrored(guest, disk))
			r = virt_block_progress(guest->dom, disk->target, &done, &total, err);
		if (r <= 0)
			return error_set(err, OCF_ERR_GENERIC, EIO,
					 "the copy of disk %s to %s has ended: the guest has "
					 "stopped, or the destination is full, faulty or of "
					 "another size",
					 disk->target, disk->dest);
		*ret_done += done;
		*ret_total += total;
		ready = ready && live_disk(guest, disk)->mirror_ready;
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
		opts->progress(opts->arg, "Copying", done, total);
		deadline_sleep(opts->deadline, POLL_MS);
	}
	return error_set(err, OCF_ERR_GENERIC, ETIMEDOUT, "the copy has not finished in time");
}

static int flush_copies(const struct conversion *conv, struct ferry_error *err)
{
	for (unsigned int i = 0; i < conv->ndisks; i++) {
		const char *path = conv->disks[i].dest;
		g_autofree char *dir = g_path_get_dirname(path);
		int r = io_sync(path);

		if (r == 0 && conv->to_plain)
			r = io_sync(dir);
		if (r < 0)
			return error_set(err, OCF_ERR_GENERIC, -r, "cannot flush %s: %s", path,
					 strerror(-r));
	}
	return 0;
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

/* Define the guest from the journal's XML, with the destination of each switched disk. */
static int define(const struct conversion *conv, const struct local_domain *guest,
		  struct ferry_error *err)
{
	g_autofree char *xml = NULL;
	int r = disk_xml_format(conv, false, &xml, err);

	if (r < 0)
		return r;
	return define_durably(guest, xml, err);
}

int copy_record_definition(struct conversion *conv, const struct local_domain *guest,
			   struct ferry_error *err)
{
	char *xml;
	int r;

	if (!guest->info.persistent)
		return 0;
	r = virt_get_definition(guest->dom, &xml, err);
	if (r < 0)
		return r;
	g_free(conv->xml);
	conv->xml = xml;
	return journal_write(conv, err);
}

/* Whether CONFIG has been set aside, and was the file PATH until then. */
static bool was_same_file(const char *config, const char *path)
{
	g_autofree char *old_config = g_strconcat(config, IO_ASIDE_SUFFIX, NULL);
	g_autofree char *old_path = g_strconcat(path, IO_ASIDE_SUFFIX, NULL);
	struct stat a, b;

	return stat(old_config, &a) == 0 && stat(old_path, &b) == 0 && a.st_dev == b.st_dev &&
	       a.st_ino == b.st_ino;
}

int copy_keep_definition(const struct conversion *conv, const struct local_domain *guest,
			 struct ferry_error *err)
{
	g_autofree char *path =
		g_strdup_printf("%s/%s.xml", hypervisor_get()->config_dir, conv->domain);
	g_autofree struct domxml *def = NULL;
	char gate[NAME_SIZE];
	int r = domxml_new(conv->xml, strlen(conv->xml), &def, err);

	if (r < 0 || access(path, F_OK) == 0 || !was_same_file(conv->config, path))
		return r;
	/*
	 * XML that still has the gate needs the images put in. Later XML is used as it is, because
	 * it may name overlays.
	 */
	if (domxml_find_gate(def, gate))
		return define(conv, guest, err);
	return define_durably(guest, conv->xml, err);
}

/*
 * Make sure that the guest has a definition during the copy. Anybody can pivot a copy that is
 * ready, and only the definition records that beyond a shutdown or a crash.
 */
static int track_pivots(struct conversion *conv, struct local_domain *guest,
			struct ferry_error *err)
{
	int r;

	if (!guest->info.persistent) {
		r = define(conv, guest, err);
		if (r < 0)
			return r;
	}
	conv->tracked = true;
	r = journal_write(conv, err);
	if (r < 0)
		return r;
	return local_domain_load(guest, conv->domain, err);
}

static bool is_pivoted(const struct local_domain *guest, const struct convert_disk *disk)
{
	const struct domxml_disk *live = live_disk(guest, disk);

	return live && strcmp(live->source, disk->dest) == 0;
}

static int find_owner_minor(const struct conversion *conv, struct ferry_deadline deadline,
			    struct ferry_error *err)
{
	const unsigned int volume = conv->replica.owner_volume;
	struct drbd_state state;
	int r = drbd_get_state(conv->resource, deadline, &state, err);

	if (r < 0)
		return r;
	if (state.nvolumes <= volume)
		return error_set(err, OCF_ERR_GENERIC, ENODEV, "%s is down", conv->resource);
	return state.volumes[volume].minor;
}

int copy_record_epoch(struct conversion *conv, struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_in(ADOPT_TIMEOUT_MS);
	struct owner_record owner;
	enum owner_state state;
	int r, minor;

	if (!conv->instance[0] || conversion_switched(conv) > 0)
		return 0;
	minor = find_owner_minor(conv, deadline, err);
	if (minor < 0)
		return minor;
	r = owner_disk_read(minor, deadline, &state, &owner, NULL, 0, err);
	if (r < 0)
		return r;
	conv->bootable = true;
	conv->epoch = state == OWNER_VALID ? owner.epoch : 0;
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
		return error_set(err, OCF_ERR_GENERIC, ESTALE,
				 "it has run on DRBD since it was switched to images");
	strcpy(owner->uuid, nobody);
	return 1;
}

/*
 * Keep the cluster from booting DRBD, even if the administrator ends the maintenance. A disk
 * without an owner record stays bootable.
 */
static int disown_replica(struct conversion *conv, struct ferry_deadline deadline,
			  struct ferry_error *err)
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

int copy_retire_replica(struct conversion *conv, const struct convert_opts *opts,
			struct ferry_error *err)
{
	const struct drbd_agent_opts disk = { .resource = conv->resource,
					      .deadline = deadline_min(opts->deadline,
								       ADOPT_TIMEOUT_MS) };
	struct drbd_state state;
	int r;

	if (!conv->bootable || conversion_switched(conv) == 0)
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

/*
 * Returns the path of a disk that is neither its source nor its destination, such as the overlay of
 * a snapshot, or NULL. Only libvirt knows of such a disk.
 */
static const char *find_newer_disk(const struct conversion *conv, const struct local_domain *guest)
{
	for (const struct convert_disk *disk = conv->disks; disk < conv->disks + conv->ndisks;
	     disk++) {
		const struct domxml_disk *live = live_disk(guest, disk);

		if (live && strcmp(live->source, disk->source) != 0 && !is_pivoted(guest, disk))
			return live->source;
	}
	return NULL;
}

/* Copy libvirt's definition to CONV, to keep any edits. Fails if its disks have changed. */
static int read_definition(struct conversion *conv, const struct local_domain *guest,
			   struct ferry_error *err)
{
	g_autofree struct domxml *def = NULL;
	g_autofree char *xml = NULL;
	int r = virt_get_definition(guest->dom, &xml, err);

	if (r < 0)
		return r;
	r = domxml_new(xml, strlen(xml), &def, err);
	if (r < 0)
		return r;
	r = copy_check_disks(conv, def, err);
	if (r < 0)
		return r;
	g_free(conv->xml);
	conv->xml = take_ptr(xml);
	return 0;
}

/* After a pivot, make sure that nothing boots the guest from the outdated sources. */
static int retire_sources(struct conversion *conv, const struct local_domain *guest,
			  struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;

	/* The guest is paused, so do not wait long. copy_retire_replica() tries again. */
	if (conv->to_plain && disown_replica(conv, deadline_in(DRAIN_TIMEOUT_MS), &cause) < 0)
		log_warning("%s: its old disk %s can still be booted: %s", conv->domain,
			    conv->resource, cause.text);
	if (guest->info.persistent && find_newer_disk(conv, guest))
		return virt_sync_definitions(err);
	return define(conv, guest, err);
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

	if (conv->to_plain || conversion_switched(conv) == 0 || guest->info.state != VIRT_RUNNING)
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
	for (unsigned int i = 0; i < conv->ndisks; i++)
		conv->disks[i].switched |= is_pivoted(guest, &conv->disks[i]);
	if (conversion_switched(conv) > 0) {
		/* If this fails, the definition may name a source, and is replaced below. */
		if (guest->info.persistent)
			read_definition(conv, guest, NULL);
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

int copy_stopped_firmware(const struct conversion *conv, const struct local_domain *guest,
			  const struct convert_opts *opts, struct ferry_error *err)
{
	g_autofree struct domxml *undefined = NULL;
	const struct domxml *def = guest->def;
	struct domxml_firmware files;
	int r;

	if (conv->to_plain || conv->instance[0] || local_domain_is_active(guest))
		return 0;
	if (!def) {
		r = domxml_new(conv->xml, strlen(conv->xml), &undefined, err);
		if (r < 0)
			return r;
		def = undefined;
	}
	r = complete_firmware(def, &files, err);
	if (r < 0 || (!files.nvram[0] && !files.tpm[0]))
		return r;
	r = attach_drbd(conv, opts, err);
	if (r < 0)
		return r;
	return firmware_save(conv->resource, def->uuid, &files, err);
}

static bool has_left_a_source(const struct conversion *conv, const struct local_domain *guest)
{
	for (unsigned int i = 0; i < conv->ndisks; i++)
		if (conv->disks[i].switched || is_pivoted(guest, &conv->disks[i]))
			return true;
	return false;
}

int copy_track_disks(const struct conversion *conv, struct local_domain *guest,
		     struct ferry_error *err)
{
	int r = local_domain_load(guest, conv->domain, err);

	if (r < 0 || !local_domain_is_active(guest) || guest->info.persistent ||
	    !replica_is_gated(&conv->replica))
		return r;
	r = copy_check_disks(conv, guest->def, err);
	if (r < 0)
		return r;
	r = define(conv, guest, err);
	if (r == 0)
		trace_event("disks-tracked", "%s", conv->domain);
	return r;
}

static int record_edits(struct conversion *conv, const struct local_domain *guest,
			struct ferry_error *err)
{
	int r = copy_check_disks(conv, guest->def, err);

	if (r < 0 || !guest->info.persistent)
		return r;
	r = read_definition(conv, guest, err);
	if (r < 0)
		return r;
	return journal_write(conv, err);
}

int copy_end_tracking(struct conversion *conv, struct local_domain *guest, struct ferry_error *err)
{
	int r = local_domain_load(guest, conv->domain, err);

	if (r < 0 || !guest->dom)
		return r;
	r = record_edits(conv, guest, err);
	if (r < 0)
		return r;
	r = local_domain_undefine(guest, err);
	if (r < 0)
		return r;
	return local_domain_load(guest, conv->domain, err);
}

/*
 * Fail because the guest has a managed save, which libvirt-guests makes when the node reboots. The
 * gate is opened first, so that the administrator can restore the guest.
 */
static int ask_for_restore(const struct conversion *conv, const struct convert_opts *opts,
			   struct ferry_error *err)
{
	g_autofree char *past_hook =
		g_strdup_printf("flock '" STATEFILE_LOCK "/%s.start' ", conv->domain);
	int r = attach_drbd(conv, opts, err);

	if (r < 0)
		return r;
	return error_set(err, OCF_ERR_GENERIC, EBUSY,
			 "%s has a managed save; first run: %svirsh start '%s'; or, if it has run "
			 "since, virsh managedsave-remove",
			 conv->domain, conv->instance[0] ? past_hook : "", conv->domain);
}

int copy_read_tracked(struct conversion *conv, const struct local_domain *guest,
		      const struct convert_opts *opts, struct ferry_error *err)
{
	if (guest->info.managed_save && has_left_a_source(conv, guest))
		return ask_for_restore(conv, opts, err);
	if (conv->step != CONVERT_FINISH || !guest->info.persistent)
		return 0;
	return record_edits(conv, guest, err);
}

/*
 * Fail if find_newer_disk() finds one. A killed run may have left the guest transient; it is
 * defined then, or else libvirt would forget that disk at a shutdown.
 */
static int check_no_newer_disk(const struct conversion *conv, const struct local_domain *guest,
			       struct ferry_error *err)
{
	const char *newer = find_newer_disk(conv, guest);
	g_autofree char *xml = NULL;
	int r;

	if (!newer)
		return 0;
	if (!guest->info.persistent) {
		r = virt_get_definition(guest->dom, &xml, err);
		if (r < 0)
			return r;
		r = define_durably(guest, xml, err);
		if (r < 0)
			return r;
	}
	return error_set(err, OCF_ERR_GENERIC, ESTALE,
			 "the disks of %s have changed, and its latest data is in %s; merge or "
			 "copy that back, and run this again",
			 conv->domain, newer);
}

/* Record the disks that the administrator has pivoted with virsh blockjob. */
static int recover_manual_pivots(struct conversion *conv, struct local_domain *guest,
				 const struct convert_opts *opts, struct ferry_error *err)
{
	bool pivoted = false;
	int r;

	for (const struct convert_disk *disk = conv->disks; disk < conv->disks + conv->ndisks;
	     disk++) {
		if (disk->switched || !is_pivoted(guest, disk))
			continue;
		log_warning("%s, disk %s: it has been pivoted to %s, so %s is outdated",
			    conv->domain, disk->target, disk->dest, disk->source);
		pivoted = true;
	}
	if (pivoted) {
		r = copy_stopped_firmware(conv, guest, opts, err);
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
		return error_set(err, OCF_ERR_GENERIC, ENOENT,
				 "%s has been undefined, so nothing shows which disks have its "
				 "latest data; define it again with those (its journal "
				 "in " STATEFILE_LIB "/convert has the original XML)",
				 conv->domain);
	if (conv->step >= CONVERT_SWITCH && !conversion_in_place(conv) &&
	    has_left_a_source(conv, guest)) {
		r = copy_stopped_firmware(conv, guest, opts, err);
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
		return copy_read_tracked(conv, guest, opts, err);
	if (conv->step == CONVERT_COPY && conv->to_plain && conv->tracked &&
	    guest->info.managed_save)
		return ask_for_restore(conv, opts, err);
	if (conv->step != CONVERT_COPY || conversion_in_place(conv))
		return 0;
	return recover_manual_pivots(conv, guest, opts, err);
}

int refresh_definition(struct conversion *conv, const struct local_domain *guest,
		       struct ferry_error *err)
{
	int r;

	if (guest->info.managed_save)
		return error_set(err, OCF_ERR_GENERIC, EBUSY, "%s has a managed save; start it",
				 conv->domain);
	if (guest->dom) {
		r = virt_check_no_snapshots(guest->dom, err);
		if (r < 0)
			return r;
		r = copy_check_disks(conv, guest->def, err);
		if (r < 0)
			return r;
	}
	if (conv->to_plain || conversion_switched(conv) > 0 || !conv->was_persistent)
		return 0;
	if (!guest->info.persistent)
		return error_set(err, OCF_ERR_GENERIC, ENOENT, "%s has been undefined meanwhile",
				 conv->domain);
	return read_definition(conv, guest, err);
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

	for (;;) {
		/* Flush and save ahead, to leave less to do while the guest is paused. */
		r = await_ready(conv, guest, opts, err);
		if (r < 0)
			return r;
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
 * copy_end_tracking(), because libvirt deletes a transient guest's TPM state when QEMU exits.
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
	if (local_domain_is_active(guest) && guest->info.state != VIRT_RUNNING)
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
	for (unsigned int i = 0; conv->to_plain && i < conv->ndisks; i++)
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
	for (const struct convert_disk *disk = conv->disks; disk < conv->disks + conv->ndisks;
	     disk++) {
		const struct domxml_disk *live = live_disk(guest, disk);

		if (!disk->switched && (!live || strcmp(live->source, disk->source) != 0))
			return error_set(err, OCF_ERR_GENERIC, ESTALE,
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

int complete_firmware(const struct domxml *def, struct domxml_firmware *files,
		      struct ferry_error *err)
{
	static const char *const suffixes[] = { "fd", "qcow2" };

	*files = def->firmware;
	if (files->nvram[0] || !files->has_variables)
		return 0;
	for (size_t i = 0; i < G_N_ELEMENTS(suffixes); i++) {
		g_autofree char *nvram =
			g_strdup_printf(DOMXML_DEFAULT_NVRAM, def->name, suffixes[i]);

		if (access(nvram, F_OK) < 0)
			continue;
		if (files->nvram[0])
			return error_set(err, OCF_ERR_INSTALLED, ENOTUNIQ,
					 "both %s and %s exist; name the guest's in its <nvram>",
					 files->nvram, nvram);
		g_strlcpy(files->nvram, nvram, sizeof files->nvram);
	}
	return 0;
}

int save_inactive_firmware(const char *resource, const struct domxml *def, struct ferry_error *err)
{
	struct domxml_firmware files;
	int r = complete_firmware(def, &files, err);

	if (r < 0)
		return r;
	return firmware_save(resource, def->uuid, &files, err);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Conversion in place: DRBD goes under the guest's own logical volumes, and the guest is saved and
 * restored on top of it. See doc/design/conversion.md.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "lib/admin/convert/convert_priv.h"
#include "lib/admin/convert/relaunch.h"
#include "lib/admin/replica/lvm.h"
#include "lib/util/blockdev.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/util/statefile.h"
#include "lib/util/units.h"

#define QUERY_TIMEOUT_MS 30000

/* A checkpoint has the guest's memory, a little for each page, and its devices and manifest. */
#define CHECKPOINT_PAGE_SHARE 128
#define CHECKPOINT_EXTRA_MIB 48

/* Names the instance that ran when a volume grew. It does not survive a reboot. */
static const struct statefile grown_file = { STATEFILE_RUN "/convert", ".grown",
					     domain_name_valid };

/* The definition of a guest that an abort has not found. */
static const struct statefile xml_file = { STATEFILE_LIB "/convert", ".xml", domain_name_valid };

struct volume {
	char vg[NAME_SIZE], lv[NAME_SIZE], attributes[16], uuid[LVM_UUID_SIZE];
	uint64_t bytes, extent;
};

/* Returns 1, or 0 if no logical volume matches SELECTION. */
static int find_volume(const char *selection, struct ferry_deadline deadline,
		       struct volume *ret_volume, struct ferry_error *err)
{
	g_auto(GStrv) rows = NULL;
	int r = lvm_report("lvs", "vg_name,lv_name,lv_attr,lv_size,vg_extent_size,lv_uuid",
			   selection, deadline, &rows, err);

	if (r < 0)
		return r;
	return rows[0] && sscanf(rows[0], "%127s %127s %15s %" SCNu64 " %" SCNu64 " %38s",
				 ret_volume->vg, ret_volume->lv, ret_volume->attributes,
				 &ret_volume->bytes, &ret_volume->extent, ret_volume->uuid) >= 5;
}

static int find_by_name(const char *lv, struct ferry_deadline deadline, struct volume *ret_volume,
			struct ferry_error *err)
{
	g_autofree char *selection = g_strdup_printf("lv_full_name=\"%s\"", lv);

	return find_volume(selection, deadline, ret_volume, err);
}

static int find_by_path(const char *path, struct ferry_deadline deadline, struct volume *ret_volume,
			struct ferry_error *err)
{
	g_autofree char *selection = NULL;
	struct stat st;

	if (stat(path, &st) < 0 || !S_ISBLK(st.st_mode))
		return 0;
	selection = g_strdup_printf("lv_kernel_major=%u && lv_kernel_minor=%u", major(st.st_rdev),
				    minor(st.st_rdev));
	return find_volume(selection, deadline, ret_volume, err);
}

/* Planning */

static int refuse(const struct conversion *conv, const struct convert_disk *disk,
		  const char *problem, struct ferry_error *err)
{
	return error_set(err, OCF_ERR_INSTALLED, EINVAL, "%s, disk %s: %s %s", conv->domain,
			 disk->target, disk->source, problem);
}

static int plan_disk(struct conversion *conv, struct convert_disk *disk,
		     const struct domxml_disk *def, struct ferry_deadline deadline,
		     struct ferry_error *err)
{
	struct replica *replica = &conv->replica;
	struct volume volume = { .bytes = 0 };
	int r = find_by_path(disk->source, deadline, &volume, err);

	if (r < 0)
		return r;
	if (r == 0 && disk->source[0] == '/' && access(disk->source, F_OK) < 0)
		return refuse(conv, disk, "does not exist; activate it, or correct the definition",
			      err);
	if (r == 0 || (def->format[0] && strcmp(def->format, "raw") != 0))
		return refuse(conv, disk,
			      hypervisor_has(HYPERVISOR_BLOCK_COPY)
				      ? "is no raw logical volume; leave out --in-place"
				      : "is no raw logical volume; stop the guest, and copy it to "
					"one",
			      err);
	if (!def->verbatim)
		return refuse(conv, disk, NOT_VERBATIM "; leave out --in-place", err);
	if (!conv->was_running && volume.attributes[5] == 'o')
		return refuse(conv, disk, "is in use outside libvirt; stop whatever has it open",
			      err);
	if (def->shareable)
		return refuse(conv, disk, "is shareable; others would write past DRBD", err);
	if (strchr("oOsS", volume.attributes[0]))
		return refuse(conv, disk, "has or is a snapshot; remove or merge that first", err);
	if (replica->vg[0] && strcmp(replica->vg, volume.vg) != 0)
		return refuse(conv, disk, "is in another volume group; all disks must be in one",
			      err);
	if (!name_valid(volume.vg))
		return refuse(conv, disk,
			      "is in a volume group with an unusual name; see vgrename(8)", err);
	strcpy(replica->vg, volume.vg);
	strcpy(disk->lv, volume.lv);
	strcpy(disk->lv_uuid, volume.uuid);
	disk->bytes = volume.bytes;
	return 0;
}

int in_place_plan(struct conversion *conv, const struct local_domain *guest,
		  const struct convert_opts *opts, struct ferry_error *err)
{
	const uint64_t memory_mib = guest->def->memory_mib;
	struct replica *replica = &conv->replica;
	int r;

	conversion_for_each_disk (disk, conv) {
		r = plan_disk(conv, disk, domxml_find_disk(guest->def, disk->target),
			      opts->deadline, err);
		if (r < 0)
			return r;
	}
	if (opts->vg && strcmp(opts->vg, replica->vg) != 0)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "--vg \"%s\": in place, the disks stay in %s; leave it out",
				 opts->vg, replica->vg);
	if (conv->was_running && relaunch_free_space() / MIB < memory_mib + CHECKPOINT_EXTRA_MIB)
		return error_set(err, OCF_ERR_INSTALLED, ENOSPC,
				 STATEFILE_LIB " needs %" PRIu64 " MiB free, for the memory of %s",
				 memory_mib + CHECKPOINT_EXTRA_MIB, conv->domain);
	replica->nkept = conv->ndisks;
	if (hypervisor_has(HYPERVISOR_HOLD))
		return 0;

	if (conv->ndisks == DRBD_MAX_VOLUMES)
		return error_set(err, OCF_ERR_INSTALLED, E2BIG, "%s has too many disks",
				 conv->domain);
	replica->owner_volume = conv->ndisks;
	replica->bytes[conv->ndisks] =
		(memory_mib + memory_mib / CHECKPOINT_PAGE_SHARE + CHECKPOINT_EXTRA_MIB) * MIB;
	return 0;
}

/* The logical volumes */

struct names {
	char *old, *new; /* VG/NAME */
	char *link; /* DRBD's backing device, which is a link of ours until the volume is renamed */
};

static struct names get_names(const struct conversion *conv, unsigned int i)
{
	char *new = replica_lv(&conv->replica, i);

	return (struct names){ g_strconcat(conv->replica.vg, "/", conv->disks[i].lv, NULL), new,
			       g_strconcat("/dev/", new, NULL) };
}

static void names_clear(struct names *names)
{
	g_free(names->old);
	g_free(names->new);
	g_free(names->link);
}

/* Whether LINK points to DISK's volume. A guest with a similar name may want the same link. */
static bool is_own_link(const char *link, const struct convert_disk *disk)
{
	g_autofree char *target = g_file_read_link(link, NULL);

	return g_strcmp0(target, disk->lv) == 0;
}

/*
 * Drop the page cache of volume I, which may be stale: DRBD writes past it, and keeps it alive by
 * holding the volume open.
 */
static int drop_cache(const struct conversion *conv, unsigned int i, struct ferry_error *err)
{
	g_autofree char *path = g_strdup_printf("/dev/%s/%s", conv->replica.vg, conv->disks[i].lv);
	ferry_autoclose int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0 && errno == ENOENT)
		return 0;
	if (fd >= 0 && ioctl(fd, BLKFLSBUF, 0) == 0)
		return 0;
	return error_errno(err, errno, "cannot drop the cache of %s", path);
}

static bool is_on_destinations(const void *arg, const struct domxml *def)
{
	const struct conversion *conv = arg;
	const struct domxml_disk *live = domxml_find_disk(def, conv->disks[0].target);

	return live && strcmp(live->source, conv->disks[0].dest) == 0;
}

/*
 * Fail unless the disks in XML are the logical volumes, directly or through DRBD. A snapshot or a
 * block copy may have given the guest a disk that is newer than its volume.
 */
static int check_on_volumes(const struct conversion *conv, const char *xml, struct ferry_error *err)
{
	g_autofree struct domxml *def = NULL;
	int r = domxml_new(xml, strlen(xml), &def, err);

	if (r < 0)
		return r;
	conversion_for_each_disk (disk, conv) {
		const struct domxml_disk *live = domxml_find_disk(def, disk->target);

		if (live && !live->verbatim && strcmp(live->source, disk->source) == 0)
			return refuse(conv, disk, NOT_VERBATIM "; undo that change", err);
		if (live && strcmp(live->source, disk->source) != 0 &&
		    strcmp(live->source, disk->dest) != 0)
			return error_fail(err, ESTALE,
					  "%s, disk %s: its latest data is in %s, not in its "
					  "logical volume; merge or copy that back, and run this "
					  "again",
					  conv->domain, disk->target, live->source);
	}
	if (conv->to_plain)
		return 0;
	/* A disk that has been hot-plugged would be neither replicated nor in the XML. */
	return copy_check_disks(conv, def, err);
}

/* Fail if a local volume is outdated, as it is after DRBD has detached it for an I/O error. */
static int check_up_to_date(const struct conversion *conv, struct ferry_error *err)
{
	struct drbd_state state;
	int r = drbd_get_state(conv->resource, deadline_in(QUERY_TIMEOUT_MS), &state, err);

	if (r < 0)
		return r;
	for (unsigned int i = 0; i < conv->ndisks; i++) {
		const enum drbd_disk disk =
			i < state.nvolumes ? state.volumes[i].disk : DRBD_DISKLESS;

		if (disk != DRBD_UPTODATE)
			return error_fail(err, EIO,
					  "volume %u of %s is not UpToDate on this node; %s, or "
					  "finish the conversion",
					  i, conv->resource,
					  disk == DRBD_INCONSISTENT ? "wait for its resync"
								    : "repair that first");
	}
	return 0;
}

static int format_destinations(const void *arg, const char *xml, char **ret_xml,
			       struct ferry_error *err)
{
	g_autofree struct conversion *live = g_memdup2(arg, sizeof *live);
	int r = check_on_volumes(arg, xml, err);

	/* Check again, because the local disk may have failed before the guest was saved. */
	if (r == 0 && live->to_plain && live->step == CONVERT_FINISH)
		r = check_up_to_date(live, err);
	if (r < 0)
		return r;
	live->xml = (char *)xml;
	return disk_xml_format(live, true, ret_xml, err);
}

/* Count the sectors written to the logical volumes, whether through DRBD or not. */
static int count_writes(const void *arg, uint64_t *ret_sectors, struct ferry_error *err)
{
	const struct conversion *conv = arg;

	*ret_sectors = 0;
	for (unsigned int i = 0; i < conv->ndisks; i++) {
		ferry_cleanup(names_clear) struct names names = get_names(conv, i);
		g_autofree char *old = g_strconcat("/dev/", names.old, NULL);
		struct stat st = { 0 };
		uint64_t sectors;
		int r;

		if (stat(names.link, &st) < 0)
			stat(old, &st);
		r = blockdev_written(major(st.st_rdev), minor(st.st_rdev), &sectors);
		if (r < 0)
			return error_fail(err, -r, "%s: cannot read its statistics", names.old);
		*ret_sectors += sectors;
	}
	return 0;
}

/* The switch of the guest to the destinations in CONV, in either direction. */
static struct relaunch get_relaunch(const struct conversion *conv)
{
	return (struct relaunch){
		.domain = conv->domain,
		.resource = conv->resource,
		.to_gate = !conv->to_plain && replica_is_gated(&conv->replica),
		.is_done = is_on_destinations,
		.format = format_destinations,
		.count_writes = count_writes,
		.arg = conv,
	};
}

bool in_place_guest_is_gone(const struct conversion *conv, const struct local_domain *guest)
{
	return !guest->dom && !conv->undefined && conv->step != CONVERT_FINISH &&
	       !relaunch_has_image(conv->domain);
}

static int record_undefined(struct conversion *conv, bool undefined, struct ferry_error *err)
{
	conv->undefined = undefined;
	return journal_write(conv, err);
}

/*
 * Make sure that the guest never sees the space that is added for the owner record, because it
 * might grow its file system into it. Before the volume grows, undefine a stopped guest, or note
 * the instance of a running one. Once it HAS_GROWN, fail unless the guest still has that instance,
 * or has written nothing since it was saved.
 */
static int guard_growth(struct conversion *conv, bool has_grown, struct ferry_error *err)
{
	ferry_cleanup(local_domain_clear) struct local_domain guest = { 0 };
	const pid_t id = virt_find_instance(conv->domain, NULL);
	g_autofree char *instance = NULL, *recorded = NULL;
	const struct relaunch relaunch = get_relaunch(conv);
	uint64_t start = 0;
	int r = relaunch_is_current(&relaunch, err);

	if (r != 0)
		return MIN(r, 0);
	r = local_domain_load(&guest, conv->domain, err);
	if (r < 0)
		return r;
	if (!guest.dom || is_on_destinations(conv, guest.def))
		return virt_sync_definitions(err);
	if (!has_grown && id == 0) {
		r = record_undefined(conv, true, err);
		if (r < 0)
			return r;
		return local_domain_undefine(&guest, err);
	}
	if (id > 0)
		virt_instance_start(id, &start);
	instance = g_strdup_printf("%d %" PRIu64, (int)id, start);
	if (!has_grown)
		return statefile_write(&grown_file, conv->domain, instance, err);
	if (statefile_read(&grown_file, conv->domain, &recorded, NULL, NULL) == 0 &&
	    strcmp(recorded, instance) == 0)
		return 0;
	return error_fail(err, ESTALE,
			  "%s may have booted with a larger disk meanwhile; abort, and convert "
			  "again",
			  conv->domain);
}

/*
 * Whether the guest is on DRBD, and volume I may be lost: DRBD either goes on without it, or is
 * down, in which case start_drbd() replaces it.
 */
static bool is_detached(const struct conversion *conv, unsigned int i,
			struct ferry_deadline deadline)
{
	struct drbd_state state;

	if (conv->step != CONVERT_FINISH || load_drbd_state(conv, deadline, &state, NULL) < 0)
		return false;
	return !state.exists || (i < state.nvolumes && state.volumes[i].disk == DRBD_DISKLESS);
}

/*
 * Make the volume fit to be a backing device, but leave it its name: the guest can still be booted,
 * and QEMU opens it again to save the guest.
 */
static int prepare_volume(struct conversion *conv, unsigned int i, struct ferry_deadline deadline,
			  struct ferry_error *err)
{
	ferry_cleanup(names_clear) struct names names = get_names(conv, i);
	const uint64_t needed = replica_device_bytes(&conv->replica, i);
	g_autofree char *size = g_strdup_printf("--size=%" PRIu64 "b", needed);
	struct volume volume = { .bytes = 0 };
	int r = find_by_name(names.new, deadline, &volume, err);

	if (r != 0)
		return MIN(r, 0);
	r = find_by_name(names.old, deadline, &volume, err);
	if (r < 0 || (r == 0 && is_detached(conv, i, deadline)))
		return r;
	if (r > 0 && !convert_disk_has_uuid(&conv->disks[i], volume.uuid))
		return error_fail(err, ESTALE, "%s is not the volume that %s had; %s", names.old,
				  conv->domain,
				  conv->step == CONVERT_FINISH ? "rename it, and run this again"
							       : "abort, and convert again");
	/* DRBD would hide the end of the guest's data, and the owner record overwrite it. */
	if (r == 0 || volume.bytes < conv->disks[i].bytes ||
	    (!conv->to_plain && volume.bytes >= needed + volume.extent))
		return error_fail(err, ESTALE,
				  "%s has been changed meanwhile; abort, and convert again",
				  names.old);
	if (conv->step != CONVERT_FINISH && needed > conv->disks[i].bytes) {
		r = guard_growth(conv, volume.bytes >= needed, err);
		if (r < 0)
			return r;
	}
	if (volume.bytes < needed) {
		r = RUN(deadline, NULL, err, "lvextend", size, names.old);
		if (r < 0)
			return r;
	}
	if (!is_own_link(names.link, &conv->disks[i]) && symlink(conv->disks[i].lv, names.link) < 0)
		return error_fail(err, errno, "%s: %s; abort, and convert again", names.link,
				  strerror(errno));
	trace_event("volume-prepared", "%s", names.old);
	return 0;
}

/* Give volume I its new name, so that no old definition can boot and write past DRBD. */
static int rename_volume(struct conversion *conv, unsigned int i, struct ferry_deadline deadline,
			 struct ferry_error *err)
{
	ferry_cleanup(names_clear) struct names names = get_names(conv, i);
	struct volume volume;
	int r = find_by_name(names.new, deadline, &volume, err);

	if (r != 0)
		return MIN(r, 0);
	if (is_own_link(names.link, &conv->disks[i]))
		unlink(names.link);
	if (is_detached(conv, i, deadline) && find_by_name(names.old, deadline, &volume, NULL) == 0)
		return 0;
	r = RUN(deadline, NULL, err, "lvrename", names.old, names.new);
	if (r == 0)
		trace_event("volume-renamed", "%s", names.new);
	return r;
}

/* Whether the block device PATH is a backing device of DRBD's MINOR. */
static bool is_backing_device(const char *path, unsigned int drbd_minor)
{
	g_autofree char *holder = NULL;
	struct stat st;

	if (stat(path, &st) < 0 || !S_ISBLK(st.st_mode))
		return false;
	holder = g_strdup_printf("/sys/dev/block/%u:%u/holders/drbd%u", major(st.st_rdev),
				 minor(st.st_rdev), drbd_minor);
	return access(holder, F_OK) == 0;
}

/*
 * Record the UUID of a volume that has replaced the lost volume I. DRBD must have been seen to be
 * UpToDate, since only that proves that its backing device has the guest's data.
 */
static int note_replacement(struct conversion *conv, unsigned int i, struct ferry_deadline deadline,
			    struct ferry_error *err)
{
	ferry_cleanup(names_clear) struct names names = get_names(conv, i);
	struct convert_disk *disk = &conv->disks[i];
	struct volume volume = { .bytes = 0 };
	const int r = find_by_name(names.new, deadline, &volume, err);

	if (r <= 0 || strcmp(disk->lv_uuid, volume.uuid) == 0)
		return MIN(r, 0);
	if (is_own_link(names.link, disk) ||
	    !is_backing_device(names.link, conv->replica.minors[i]))
		return error_fail(err, ESTALE,
				  "%s is not the volume that DRBD uses for %s; rename it, and run "
				  "this again",
				  names.new, conv->domain);
	strcpy(disk->lv_uuid, volume.uuid);
	return journal_write(conv, err);
}

/* Rename a volume back. If it replaces a lost one, it has a tag by which it would be deleted. */
static int give_back(const struct conversion *conv, const struct names *names,
		     struct ferry_deadline deadline, struct ferry_error *err)
{
	const int r = lvm_remove_tag(names->new, conv->replica.id, deadline, err);

	if (r < 0)
		return r;
	return RUN(deadline, NULL, err, "lvrename", names->new, names->old);
}

static int revert_volume(struct conversion *conv, unsigned int i, struct ferry_deadline deadline,
			 struct ferry_error *err)
{
	ferry_cleanup(names_clear) struct names names = get_names(conv, i);
	struct volume volume = { .bytes = 0 };
	int r = 0;

	/* Volumes are renamed after the switch. Until then, the new name is somebody else's. */
	if (conv->step == CONVERT_FINISH)
		r = find_by_name(names.new, deadline, &volume, err);
	if (r > 0 && convert_disk_has_uuid(&conv->disks[i], volume.uuid))
		r = give_back(conv, &names, deadline, err);
	if (r < 0)
		return r;
	if (is_own_link(names.link, &conv->disks[i]))
		unlink(names.link);
	if (find_by_name(names.old, deadline, &volume, NULL) > 0 &&
	    volume.bytes > conv->disks[i].bytes)
		log_warning("%s stays %" PRIu64 " MiB larger than it was", names.old,
			    (volume.bytes - conv->disks[i].bytes) / MIB);
	return drop_cache(conv, i, err);
}

static int for_each_volume(struct conversion *conv,
			   int (*step)(struct conversion *, unsigned int, struct ferry_deadline,
				       struct ferry_error *),
			   const struct convert_opts *opts, struct ferry_error *err)
{
	int r = 0;

	for (unsigned int i = 0; r == 0 && i < conv->ndisks; i++)
		r = step(conv, i, opts->deadline, err);
	return r;
}

/* The switch */

/* Leave the guest, if it is active, running on the destinations in CONV. */
static int switch_guest(const struct conversion *conv, struct local_domain *guest,
			struct ferry_error *err)
{
	g_autofree struct conversion *after = g_memdup2(conv, sizeof *conv);
	struct relaunch relaunch = get_relaunch(conv);
	g_autofree char *xml = NULL, *definition = NULL;
	int r;

	/* Only a definition records a snapshot beyond the end of QEMU. */
	for (unsigned int i = 0; i < conv->ndisks; i++)
		after->disks[i].switched |= !conv->to_plain;
	if (replica_is_gated(&conv->replica)) {
		r = disk_xml_format(after, false, &definition, err);
		if (r < 0)
			return r;
	}
	relaunch.definition = definition;

	/* The guest may have run since the save. Check its definition before that is removed. */
	if (guest->info.persistent && relaunch_has_image(conv->domain) &&
	    !is_on_destinations(conv, guest->def)) {
		r = virt_get_definition(guest->dom, &xml, err);
		if (r < 0)
			return r;
		r = check_on_volumes(conv, xml, err);
		if (r < 0)
			return r;
	}
	r = relaunch_guest(&relaunch, guest, err);
	for (unsigned int i = 0; r == 0 && i < conv->ndisks; i++)
		r = drop_cache(conv, i, err);
	if (r < 0)
		return r;
	return statefile_remove(&grown_file, conv->domain, err);
}

/* Copy the firmware state to DRBD, unless the guest is saved: a write would outdate its image. */
static int save_firmware(const struct conversion *conv, const struct local_domain *guest,
			 struct ferry_error *err)
{
	if (!replica_is_gated(&conv->replica) || relaunch_has_image(conv->domain))
		return 0;
	if (guest->def)
		return save_guest_firmware(conv->resource, guest, err);
	return save_inactive_firmware(conv->resource, conv->xml, err);
}

static int move_onto_drbd(struct conversion *conv, struct local_domain *guest,
			  const struct convert_opts *opts, struct ferry_error *err)
{
	/* DRBD has taken a while to connect, and the guest may have been restarted meanwhile. */
	int r = for_each_volume(conv, prepare_volume, opts, err);

	if (r == 0 && conv->step == CONVERT_PREPARE)
		r = init_owner(conv, opts->deadline, err);
	if (r < 0)
		return r;
	r = local_domain_load(guest, conv->domain, err);
	if (r < 0)
		return r;
	/* A guest that is transient or saved may have been switched by an earlier run. */
	if (guest->info.persistent && !relaunch_has_image(conv->domain) &&
	    !is_on_destinations(conv, guest->def)) {
		r = refresh_definition(conv, guest, err);
		if (r < 0)
			return r;
	}
	if (conv->step == CONVERT_PREPARE &&
	    (in_place_guest_is_gone(conv, guest) || virt_migrated_away(&guest->info)))
		return error_fail(err, ESTALE, "%s has left this node meanwhile; --abort this",
				  conv->domain);
	conv->step = CONVERT_COPY;
	conv->undefined = !local_domain_is_active(guest);
	r = journal_write(conv, err);
	if (r < 0)
		return r;
	r = forget_replica(conv, opts, err);
	if (r < 0)
		return r;
	r = save_firmware(conv, guest, err);
	if (r < 0)
		return r;
	r = switch_guest(conv, guest, err);
	/* Record why libvirt lacks the guest, in case the administrator deletes the image. */
	if (r < 0 && relaunch_has_image(conv->domain))
		record_undefined(conv, true, NULL);
	if (r < 0)
		return r;
	if (guest->def && !is_on_destinations(conv, guest->def)) {
		r = local_domain_undefine(guest, err);
		if (r < 0)
			return r;
	}
	conversion_for_each_disk (disk, conv)
		disk->switched = true;
	conv->step = CONVERT_FINISH;
	r = journal_write(conv, err);
	if (r < 0)
		return r;
	trace_event("switched", "%s", conv->domain);
	r = local_domain_load(guest, conv->domain, err);
	if (r < 0)
		return r;
	return copy_adopt(conv, guest, err);
}

int in_place_prepare(struct conversion *conv, struct local_domain *guest,
		     const struct convert_opts *opts, struct ferry_error *err)
{
	int r;

	/* Keep any edits since an earlier run, because a stopped guest is undefined next. */
	if (conv->step == CONVERT_PREPARE && guest->info.persistent) {
		r = refresh_definition(conv, guest, err);
		if (r < 0)
			return r;
		r = journal_write(conv, err);
		if (r < 0)
			return r;
	}
	if (conv->step == CONVERT_PREPARE) {
		r = tracking_begin(conv, guest, err);
		if (r < 0)
			return r;
	}
	r = for_each_volume(conv, prepare_volume, opts, err);
	if (r < 0)
		return r;
	return convert_prepare_replica(conv, opts, err);
}

int in_place_switch(void *data, struct ferry_error *err)
{
	struct convert_job *job = data;
	int r;

	if (job->conv->step != CONVERT_FINISH) {
		r = move_onto_drbd(job->conv, &job->guest, job->opts, err);
		if (r < 0)
			return r;
	}
	r = for_each_volume(job->conv, rename_volume, job->opts, err);
	if (r < 0)
		return r;
	r = tracking_read(job->conv, &job->guest, job->opts, err);
	if (r < 0)
		return r;
	r = tracking_begin(job->conv, &job->guest, err);
	if (r < 0)
		return r;
	trace_event("disks-tracked", "%s", job->conv->domain);
	return 0;
}

/* Reverting */

/* Whether an abort has taken the guest off DRBD. */
static bool is_back(const struct conversion *conv, const struct local_domain *guest)
{
	const struct domxml_disk *live = domxml_find_disk(guest->def, conv->disks[0].target);

	return conv->to_plain && live && strcmp(live->source, conv->disks[0].source) == 0;
}

int in_place_check_current(struct conversion *conv, const struct local_domain *guest,
			   const struct convert_opts *opts, struct ferry_error *err)
{
	struct drbd_state state;
	int r;

	if (is_back(conv, guest))
		return 0;
	if (conv->step != CONVERT_FINISH && !(guest->def && is_on_destinations(conv, guest->def)))
		return 0;
	r = drbd_get_state(conv->resource, opts->deadline, &state, err);
	if (r < 0)
		return r;
	if (state.role != DRBD_PRIMARY) {
		r = for_each_volume(conv, prepare_volume, opts, err);
		if (r < 0)
			return r;
		r = attach_drbd(conv, opts, err);
		if (r < 0)
			return r;
	}
	r = check_up_to_date(conv, err);
	if (r < 0 || conv->step != CONVERT_FINISH)
		return r;
	return for_each_volume(conv, note_replacement, opts, err);
}

/* Whether the guest's definition, if any, has only served to track its disks. */
static bool has_temporary_definition(const struct conversion *conv,
				     const struct local_domain *guest)
{
	if (local_domain_is_active(guest))
		return !conv->was_persistent;
	return guest->def && is_on_destinations(conv, guest->def);
}

static int move_off_drbd(struct conversion *conv, struct local_domain *guest,
			 const struct convert_opts *opts, struct ferry_error *err)
{
	g_autofree struct conversion *back = g_memdup2(conv, sizeof *conv);
	int r;

	for (unsigned int i = 0; i < conv->ndisks; i++) {
		strcpy(back->disks[i].source, conv->disks[i].dest);
		strcpy(back->disks[i].dest, conv->disks[i].source);
	}
	r = for_each_volume(conv, revert_volume, opts, err);
	if (r < 0)
		return r;
	if (in_place_guest_is_gone(conv, guest)) {
		log_warning("%s may run elsewhere, and is not defined again; its XML is kept in %s",
			    conv->domain, xml_file.dir);
		return statefile_write(&xml_file, conv->domain, conv->xml, err);
	}
	r = record_undefined(conv, !local_domain_is_active(guest) || !is_back(conv, guest), err);
	if (r < 0)
		return r;
	r = switch_guest(back, guest, err);
	if (r < 0)
		return r;
	if (has_temporary_definition(conv, guest)) {
		r = local_domain_undefine(guest, err);
		if (r < 0)
			return r;
		r = local_domain_load(guest, conv->domain, err);
		if (r < 0)
			return r;
	}
	conv->step = CONVERT_PREPARE;
	r = journal_write(conv, err);
	if (r < 0)
		return r;
	if (conv->was_persistent && !guest->info.persistent) {
		r = define_from_journal(back, guest, err);
		if (r < 0)
			return r;
	}
	r = record_undefined(conv, false, err);
	if (r < 0)
		return r;
	return local_domain_load(guest, conv->domain, err);
}

int in_place_revert(void *data, struct ferry_error *err)
{
	struct convert_job *job = data;
	sigset_t old;
	int r = in_place_check_current(job->conv, &job->guest, job->opts, err);

	if (r == 0 && !is_back(job->conv, &job->guest))
		r = tracking_read(job->conv, &job->guest, job->opts, err);
	if (r < 0)
		return r;
	block_interruptions(&old);
	r = move_off_drbd(job->conv, &job->guest, job->opts, err);
	sigprocmask(SIG_SETMASK, &old, NULL);
	return r;
}

int in_place_has_volumes(const struct conversion *conv, struct ferry_deadline deadline,
			 struct ferry_error *err)
{
	for (unsigned int i = 0; i < conv->ndisks; i++) {
		ferry_cleanup(names_clear) struct names names = get_names(conv, i);
		struct volume volume = { .bytes = 0 };
		const int r = find_by_name(names.old, deadline, &volume, err);
		const char health = volume.attributes[8]; /* see lv_attr in lvs(8) */

		if (r <= 0)
			return r;
		if (!convert_disk_has_uuid(&conv->disks[i], volume.uuid) ||
		    (health && strchr("pFX", health)))
			return 0;
	}
	return 1;
}

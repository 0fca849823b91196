/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The backing devices of a replica that is being rebuilt.
 *
 * DRBD trusts any metadata that it finds, even beside an empty disk, and the extents of a new
 * logical volume may still have that of the old one. So a volume is created under a temporary name,
 * and gets its real one only after new metadata has been written.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <stdio.h>
#include <sys/ioctl.h>

#include "lib/admin/repair/ops.h"
#include "lib/admin/replica/allocate.h"
#include "lib/admin/replica/lvm.h"
#include "lib/admin/replica/metadata.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd/files.h"
#include "lib/drbd/generation.h"
#include "lib/drbd/sections.h"
#include "lib/drbd/superblock.h"
#include "lib/drbd_agent/actions.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/run.h"
#include "lib/util/statefile.h"
#include "lib/util/units.h"

#define NEW_SUFFIX "-ferry-new"
#define BLOCK 4096
#define FIXED_METADATA (36 * 1024) /* the superblock and the activity log */

static const struct statefile lock_file = { STATEFILE_LOCK, ".rebuild", name_valid };

struct device {
	const char *path; /* "" for internal metadata */
	char vg[NAME_SIZE], lv[2 * NAME_SIZE]; /* "VG/NAME"; both are "" if PATH has another form */
	char pool[NAME_SIZE]; /* the thin pool of the good replica, or "" */
	uint64_t bytes; /* to allocate */
	bool missing, may_overwrite;
};

struct volume {
	int number, minor;
	uint64_t bytes; /* of the DRBD device */
	unsigned int block_size;
	struct device data, meta;
	char *history; /* NULL unless it is stopped, and has data and metadata to keep */
	bool is_displaced; /* it has metadata, but no HISTORY until its start has moved that */
	bool is_new, rebuild;
};

struct rebuild {
	struct drbd_conf conf;
	struct drbd_state state;
	struct volume volumes[DRBD_MAX_VOLUMES];
	char id[NONCE_SIZE];
	char **overwrite;
	bool id_is_unique, config_only;
	bool resync_discards; /* instead of writing zeros */
	bool for_convert; /* the caller is ferry convert, which lacks the options of ferry repair */
	uint64_t skipped; /* a bit for each volume that is not to be examined */
	struct json_object *changes;
	struct ferry_deadline deadline;
};

static void rebuild_clear(struct rebuild *rebuild)
{
	array_for_each (volume, rebuild->volumes, DRBD_MAX_VOLUMES)
		g_free(volume->history);
	g_strfreev(rebuild->overwrite);
}

G_GNUC_PRINTF(2, 3)
static void add_change(const struct rebuild *rebuild, const char *fmt, ...)
{
	g_autofree char *text = NULL;
	va_list ap;

	va_start(ap, fmt);
	text = g_strdup_vprintf(fmt, ap);
	va_end(ap);
	json_append(rebuild->changes, json_object_new_string(text));
}

/* Returns HINT, which only a user of ferry repair can follow, or else "". */
static const char *offer(const struct rebuild *rebuild, const char *hint)
{
	return rebuild->for_convert ? "" : hint;
}

/* Examination */

static void parse_lv(struct device *device)
{
	g_autoptr(GString) name = NULL;
	g_auto(GStrv) parts = NULL;

	if (!g_str_has_prefix(device->path, "/dev/"))
		return;
	name = g_string_new(device->path + strlen("/dev/"));
	if (g_str_has_prefix(name->str, "mapper/")) {
		g_string_erase(name, 0, strlen("mapper/"));
		g_string_replace(name, "-", "/", 0);
		g_string_replace(name, "//", "-", 0);
	}
	parts = g_strsplit(name->str, "/", 0);
	if (g_strv_length(parts) != 2 || !lvm_name_valid(parts[0]) || !lvm_name_valid(parts[1]))
		return;
	g_strlcpy(device->vg, parts[0], sizeof device->vg);
	g_strlcpy(device->lv, name->str, sizeof device->lv);
}

/* Get a FIELD of the logical volume of DEVICE, or NULL if there is none. The caller frees it. */
static int query_lv(const struct rebuild *rebuild, const struct device *device, const char *suffix,
		    const char *field, char **ret_value, struct ferry_error *err)
{
	g_autofree char *selection = g_strdup_printf("lv_full_name=\"%s%s\"", device->lv, suffix);
	g_auto(GStrv) rows = NULL;
	int r;

	if (!device->lv[0])
		return 0;
	r = lvm_report("lvs", field, selection, rebuild->deadline, &rows, err);
	if (r == 0)
		*ret_value = g_strdup(rows[0]);
	return r;
}

static int find_device(const struct rebuild *rebuild, struct device *device,
		       struct ferry_error *err)
{
	g_autofree char *name = NULL;
	int r;

	parse_lv(device);
	if (!device->path[0] || access(device->path, F_OK) == 0)
		return 0;
	if (!device->lv[0])
		return error_fail(err, ENOENT,
				  "%s does not exist; create it and name it with --overwrite, or "
				  "use --vg",
				  device->path);
	r = query_lv(rebuild, device, "", "lv_name", &name, err);
	if (r < 0)
		return r;
	if (name)
		return error_fail(err, ENXIO,
				  "%s is not active; run lvchange -ay if it has its data, and "
				  "otherwise lvremove%s",
				  device->lv, offer(rebuild, ", or use --vg"));
	device->missing = true;
	return 0;
}

/* Whether DEVICE is known to be gone. A whole volume group may only be absent for a while. */
static bool is_deleted(const struct rebuild *rebuild, struct device device)
{
	g_autoptr(GString) names = g_string_new(NULL);
	struct lvm_group group;

	return find_device(rebuild, &device, NULL) == 0 && device.missing &&
	       lvm_find_group(device.vg, rebuild->deadline, &group, names, NULL) > 0;
}

/*
 * Returns the output of drbdmeta's COMMAND, get-gi or show-gi, which the caller frees; or NULL if
 * VOLUME has no metadata that can be read. What matters here is the same for every peer.
 */
static char *read_metadata(const struct rebuild *rebuild, const struct volume *volume,
			   const char *command)
{
	const bool external = volume->meta.path[0];

	for (const char *const *format = ARGV("v09", "v08"); *format; format++) {
		g_autofree char *output = NULL;

		/* --force lets drbdmeta read a device that is attached. */
		if (RUN(rebuild->deadline, &output, NULL, "drbdmeta", "--force", "-", *format,
			external ? volume->meta.path : volume->data.path,
			external ? "flex-external" : "internal", command,
			g_str_equal(*format, "v09") ? "--node-id=0" : NULL) == 0)
			return take_ptr(output);
	}
	return NULL;
}

/* The size that the metadata gives the DRBD device, or UINT64_MAX if that is unknown. */
static uint64_t read_last_size(const struct rebuild *rebuild, const struct volume *volume)
{
	g_autofree char *text = read_metadata(rebuild, volume, "show-gi");
	g_auto(GStrv) parts = g_regex_split_simple("([0-9]+) sectors", text ? text : "", 0, 0);

	return g_strv_length(parts) < 2 ? UINT64_MAX : g_ascii_strtoull(parts[1], NULL, 10) * 512;
}

/* Whether a volume that is to be attached may have data which the good replica's HISTORY lacks. */
static bool has_diverged(const struct rebuild *rebuild, const char *history)
{
	for (unsigned int i = 0; i < rebuild->conf.nvolumes; i++) {
		const struct volume *volume = &rebuild->volumes[i];

		if (volume->is_displaced ||
		    (volume->history && !drbd_history_supersedes(history, i, volume->history)))
			return true;
	}
	return false;
}

/* Returns 1 if DEVICE has the tag of this resource, else 0 or -errno. */
static int is_ours(const struct rebuild *rebuild, const struct device *device, const char *suffix,
		   struct ferry_error *err)
{
	g_autofree char *tags = NULL;
	const int r = query_lv(rebuild, device, suffix, "lv_tags", &tags, err);

	return r < 0 ? r : tags && strstr(tags, rebuild->id);
}

/* Whether VOLUME has a device for metadata, which no interrupted rebuild has begun to erase. */
static bool should_have_metadata(const struct rebuild *rebuild, const struct volume *volume)
{
	struct device data = volume->data;

	parse_lv(&data);
	return access(volume->meta.path[0] ? volume->meta.path : data.path, F_OK) == 0 &&
	       is_ours(rebuild, &data, NEW_SUFFIX, NULL) <= 0;
}

/* Whether a stopped volume that is left as it is has no metadata that can be read. */
static bool is_unreadable(const struct rebuild *rebuild)
{
	if (rebuild->state.exists || rebuild->conf.is_tiebreaker)
		return false;
	array_for_each (volume, rebuild->volumes, rebuild->conf.nvolumes) {
		if (volume->history)
			continue;
		if (rebuild->config_only && !is_deleted(rebuild, volume->data))
			return true;
		if (rebuild->for_convert && should_have_metadata(rebuild, volume))
			return true;
	}
	return false;
}

static int refuse_device(const struct rebuild *rebuild, const struct device *device,
			 const char *reason, struct ferry_error *err)
{
	if (rebuild->for_convert)
		return error_fail(err, EEXIST, "%s %s; rename or remove it", device->path, reason);
	return error_fail(err, EEXIST,
			  "%s %s; if its disk has failed, replace that or use --vg; if it works "
			  "and its content may be lost, add: --node %s --overwrite %s",
			  device->path, reason, g_get_host_name(), device->path);
}

/* External metadata would also vouch for a device that has been put in the place of the data. */
static int check_same_data(const struct rebuild *rebuild, const struct volume *volume,
			   struct ferry_error *err)
{
	g_autofree char *data_time = NULL, *meta_time = NULL;
	int r = is_ours(rebuild, &volume->data, "", err);

	if (r != 0)
		return MIN(r, 0);
	r = query_lv(rebuild, &volume->data, "", "lv_time", &data_time, err);
	if (r == 0)
		r = query_lv(rebuild, &volume->meta, "", "lv_time", &meta_time, err);
	if (r < 0 || (data_time && meta_time && strcmp(data_time, meta_time) <= 0))
		return r;
	return refuse_device(rebuild, &volume->data,
			     "may be newer than its metadata; if it still has its data, run ferry "
			     "recover",
			     err);
}

/*
 * Returns the number of peers for which internal metadata fits into the device PATH, at most
 * DRBD_PEER_SLOTS, or -errno. Source: "Estimating metadata size" in the DRBD User's Guide.
 */
static int check_fit(const struct rebuild *rebuild, const struct volume *volume, const char *path,
		     struct ferry_error *err)
{
	ferry_autoclose int fd = open(path, O_RDONLY | O_CLOEXEC);
	uint64_t size, bitmap, slots = 0;
	int block_size;

	if (fd < 0 || ioctl(fd, BLKGETSIZE64, &size) < 0 || ioctl(fd, BLKSSZGET, &block_size) < 0)
		return error_errno(err, errno, "%s", path);
	if ((unsigned int)block_size > volume->block_size)
		return error_fail(err, EINVAL,
				  "%s has sectors of %d bytes, but the guest's disk has %u; use "
				  "another disk",
				  volume->data.path, block_size, volume->block_size);
	bitmap = round_to_extents(size, 8 * BLOCK * BLOCK) / (8 * BLOCK);
	if (volume->meta.path[0] && size >= volume->bytes)
		return DRBD_PEER_SLOTS;
	size -= size % BLOCK;
	if (size > volume->bytes + FIXED_METADATA)
		slots = (size - volume->bytes - FIXED_METADATA) / bitmap;
	if (slots + 1 < rebuild->conf.nhosts)
		return error_fail(err, ENOSPC, "%s is too small; give it %" PRIu64 " MiB",
				  volume->data.path, volume->data.bytes / MIB);
	return (int)MIN(slots, DRBD_PEER_SLOTS);
}

/* Decide whether VOLUME needs new metadata, and check that this would destroy nothing. */
static int examine(const struct rebuild *rebuild, struct volume *volume, struct ferry_error *err)
{
	struct device *data = &volume->data, *meta = &volume->meta;
	int r;

	if (rebuild->state.exists && !data->may_overwrite)
		return 0;
	if (rebuild->skipped >> (volume - rebuild->volumes) & 1)
		return 0;
	if (strchr(meta->path, '['))
		return error_fail(err, ENOTSUP,
				  "%s has the metadata of several volumes; use --vg, or ferry "
				  "recover if the disk has its data",
				  meta->path);
	r = find_device(rebuild, data, err);
	if (r == 0)
		r = find_device(rebuild, meta, err);
	if (r < 0)
		return r;
	if (!data->missing && !data->may_overwrite) {
		if (volume->is_new)
			return refuse_device(rebuild, data, "exists already", err);
		if (!volume->history && !volume->is_displaced)
			return refuse_device(rebuild, data, "has no DRBD metadata that can be read",
					     err);
		return meta->path[0] ? check_same_data(rebuild, volume, err) : 0;
	}
	if (meta->path[0] && !meta->missing && !meta->may_overwrite) {
		r = is_ours(rebuild, meta, "", err);
		/*
		 * A tag made from a name counts only while the rebuild that gave it is unfinished.
		 */
		if (r > 0 && !rebuild->id_is_unique)
			r = is_ours(rebuild, data, NEW_SUFFIX, err);
		if (r == 0)
			return refuse_device(rebuild, meta, "may belong to another resource", err);
	}
	if (r >= 0 && !data->missing)
		r = check_fit(rebuild, volume, data->path, err);
	volume->rebuild = true;
	return MIN(r, 0);
}

/* A thin volume is replaced by a thin one, if this node has a pool of the same name. */
static const char *choose_pool(const struct rebuild *rebuild, const struct device *device)
{
	uint64_t available;

	if (name_valid(device->pool) &&
	    lvm_check_pool(device->vg, device->pool, rebuild->deadline, &available, NULL) == 0)
		return device->pool;
	return "";
}

/* Only a thin volume is sure to read as zeros after a discard. */
static bool stays_thin(const struct rebuild *rebuild, const struct device *device)
{
	struct lvm_volume lv;
	uint64_t available;

	if (device->missing)
		return choose_pool(rebuild, device)[0];
	return lvm_find_volume(device->path, rebuild->deadline, &lv, NULL) > 0 &&
	       lvm_check_pool(lv.vg, lv.pool, rebuild->deadline, &available, NULL) == 0;
}

/* Check that the volume group of DEVICE has room, also for the devices that come before it. */
static int plan_device(const struct rebuild *rebuild, const struct device *device,
		       struct json_object *needs, struct ferry_error *err)
{
	const char *other_group = offer(rebuild, ", or name another with --vg");
	g_autofree char *extend = g_strconcat("extend it", other_group, NULL);
	g_autoptr(GString) names = g_string_new(NULL);
	struct lvm_group group;
	uint64_t needed;
	int r;

	if (device->pool[0] && rebuild->resync_discards && !stays_thin(rebuild, device))
		return error_fail(err, EINVAL,
				  "%s must be thin, like the good replica; create a thin pool "
				  "named %s%s",
				  device->path, device->pool,
				  offer(rebuild, ", or delete rs-discard-granularity from DRBD's "
						 "file and run drbdadm adjust"));
	if (!device->missing) {
		if (device->path[0])
			add_change(rebuild, "overwrite %s", device->path);
		return 0;
	}
	add_change(rebuild, "create the logical volume %s (%" PRIu64 " MiB)", device->lv,
		   device->bytes / MIB);
	if (choose_pool(rebuild, device)[0])
		return 0;
	r = lvm_find_group(device->vg, rebuild->deadline, &group, names, err);
	if (r == 0)
		return error_fail(err, ENOENT,
				  "there is no volume group %s; create it with vgcreate%s (this "
				  "node has:%s)",
				  device->vg, other_group, names->len ? names->str : " none");
	if (r < 0)
		return r;
	needed = (uint64_t)json_get_number(needs, device->vg) +
		 round_to_extents(device->bytes, group.extent_bytes);
	/* An interrupted run may have allocated it already. */
	r = is_ours(rebuild, device, NEW_SUFFIX, err);
	if (r != 0)
		return MIN(r, 0);
	json_add_u64(needs, device->vg, needed);
	return require_space(device->vg, group.free_bytes, rebuild->conf.resource, needed, extend,
			     err);
}

/* Rebuilding */

/* Get the path under which DEVICE is to be formatted, which the caller frees. */
static int provide(const struct rebuild *rebuild, const struct device *device, char **ret_path,
		   struct ferry_error *err)
{
	g_autofree char *lv = g_strconcat(device->lv, NEW_SUFFIX, NULL);
	int r;

	*ret_path = device->missing ? g_strconcat("/dev/", lv, NULL) : g_strdup(device->path);
	if (!device->missing)
		return 0;
	r = is_ours(rebuild, device, NEW_SUFFIX, err);
	if (r > 0) /* It has never had data, and the guest may have grown since. */
		r = RUN(rebuild->deadline, NULL, err, "lvremove", "--yes", lv);
	if (r == 0)
		r = lvm_create(lv, choose_pool(rebuild, device), device->bytes, rebuild->id,
			       rebuild->deadline, err);
	if (r == 0)
		trace_event("volume-created", "%s", lv);
	return r;
}

static int publish(const struct rebuild *rebuild, const struct device *device,
		   struct ferry_error *err)
{
	g_autofree char *lv = g_strconcat(device->lv, NEW_SUFFIX, NULL);

	return device->missing ? RUN(rebuild->deadline, NULL, err, "lvrename", lv, device->lv) : 0;
}

static int rebuild_volume(const struct rebuild *rebuild, const struct volume *volume,
			  struct ferry_error *err)
{
	g_autofree char *data = NULL, *meta = NULL;
	int slots, r = provide(rebuild, &volume->data, &data, err);

	if (r == 0)
		r = provide(rebuild, &volume->meta, &meta, err);
	if (r < 0)
		return r;
	slots = check_fit(rebuild, volume, data, err);
	if (slots < 0)
		return slots;
	r = replica_create_metadata(meta[0] ? meta : data, meta[0] != '\0', volume->minor, slots,
				    rebuild->deadline, err);
	if (r < 0)
		return r;
	trace_event("metadata-created", "%s/%d", rebuild->conf.resource, volume->number);
	/* The data comes last, because the next run would not touch data without metadata. */
	r = publish(rebuild, &volume->meta, err);
	if (r < 0)
		return r;
	return publish(rebuild, &volume->data, err);
}

static int take_down(const struct rebuild *rebuild, struct ferry_error *err)
{
	const struct drbd_agent_opts disk = { .resource = rebuild->conf.resource,
					      .deadline = rebuild->deadline };

	if (!rebuild->state.exists)
		return 0;
	if (rebuild->state.role != DRBD_SECONDARY)
		return error_fail(err, EBUSY, "%s is Primary, so its data is kept", disk.resource);
	return drbd_agent_stop(&disk, err);
}

/* The configuration */

/* Whether COMMANDS, from a dry run of drbdadm, attach VOLUME with a size that would truncate it. */
static bool is_truncated(const char *commands, const struct volume *volume)
{
	g_autofree char *pattern =
		g_strdup_printf(" attach %d .*--size=([0-9]+)([sKMG]?)", volume->minor);
	g_auto(GStrv) parts = g_regex_split_simple(pattern, commands, G_REGEX_CASELESS, 0);
	uint64_t size, unit = 512;

	if (g_strv_length(parts) < 3)
		return false;
	size = g_ascii_strtoull(parts[1], NULL, 10);
	switch (g_ascii_toupper(parts[2][0])) {
	case 'K':
		unit = 1024;
		break;
	case 'M':
		unit = MIB;
		break;
	case 'G':
		unit = 1024 * (uint64_t)MIB;
		break;
	}
	return size > 0 && size * unit < volume->bytes;
}

/* A node could not attach its disk again if its files had more peers than its metadata. */
static int check_slots(const struct drbd_conf *conf, unsigned int i, int64_t peers,
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	const bool external = conf->meta_disks[i][0];
	struct drbd_metadata metadata;
	g_autofree char *dump = NULL;
	/* --force lets drbdmeta read a device that is attached. */
	int r = RUN(deadline, &dump, err, "drbdmeta", "--force", "-", "v09",
		    external ? conf->meta_disks[i] : conf->disks[i],
		    external ? "flex-external" : "internal", "dump-md");

	if (r < 0)
		return r;
	if (drbd_metadata_parse(dump, &metadata) < 0 || metadata.max_peers < peers)
		return error_fail(err, ENOSPC,
				  "the metadata of %s/%d has no room for another peer; put this "
				  "node into standby, and run there: ferry upgrade-drbd",
				  conf->resource, conf->volumes[i]);
	return 0;
}

/* Whether RUNNING, from drbd_show(), has the minor and the devices of VOLUME. */
static bool runs_as_configured(const char *running, const struct volume *volume)
{
	const char *meta = volume->meta.path[0] ? volume->meta.path : "internal";
	g_autofree char *words =
		drbd_span_normalize((struct drbd_span){ running, running + strlen(running) });
	g_autofree char *wanted =
		g_strdup_printf(" volume %d { device minor %d ; disk %s ; meta-disk %.*s ",
				volume->number, volume->minor, volume->data.path,
				(int)strcspn(meta, "["), meta);

	return strstr(words, wanted);
}

/* Whether the COMMANDS of a dry run give this node the ID that it has. DRBD 8.4 has none. */
static bool keeps_node_id(const char *running, const char *commands)
{
	g_auto(GStrv) has =
		g_regex_split_simple("_this_host \\{\\s+node-id\\s+([0-9]+)", running, 0, 0);
	g_auto(GStrv) gets = g_regex_split_simple(" new-resource \\S+ ([0-9]+)", commands, 0, 0);

	return g_strv_length(has) < 2 || (g_strv_length(gets) >= 2 && g_str_equal(has[1], gets[1]));
}

static int require_volume(const struct rebuild *rebuild, int number, struct ferry_error *err)
{
	if (drbd_conf_find_volume(&rebuild->conf, number) >= 0)
		return 0;
	return error_fail(err, EEXIST,
			  "the file to copy lacks volume %d, which this node has; see \"Different "
			  "volumes\" in " DRBD_REPAIR_GUIDE,
			  number);
}

/* Fail if this node has a volume that the file to copy lacks. */
static int check_volumes_kept(const struct rebuild *rebuild, struct ferry_error *err)
{
	struct drbd_conf own;
	int r = 0;

	drbd_for_each_volume (volume, &rebuild->state)
		if (r == 0)
			r = require_volume(rebuild, volume->volume, err);
	if (rebuild->state.exists)
		return r;
	r = drbd_files_read(rebuild->conf.resource, rebuild->deadline, &own, err);
	if (r < 0) /* A missing or invalid file is what the repair is for. */
		return r == -ETIMEDOUT ? r : error_ignore(err);
	for (unsigned int i = 0; r == 0 && i < own.nvolumes; i++)
		if (require_volume(rebuild, own.volumes[i], NULL) < 0 &&
		    !is_deleted(rebuild, (struct device){ .path = own.disks[i] }))
			r = require_volume(rebuild, own.volumes[i], err);
	return r;
}

/* Fail if this node could not start the resource again with the configuration SNAPSHOT. */
static int check_config(const struct rebuild *rebuild, const char *snapshot,
			struct ferry_error *err)
{
	const char *resource = rebuild->conf.resource;
	g_autofree char *commands = NULL, *running = NULL;
	int r = drbd_conf_check_local(&rebuild->conf, err);

	if (r == 0)
		r = drbd_files_dry_run(snapshot, resource, rebuild->deadline, &commands, err);
	if (r == 0 && rebuild->state.exists)
		r = drbd_show(resource, rebuild->deadline, &running, err);
	if (r < 0 || rebuild->conf.is_tiebreaker)
		return r;
	r = check_volumes_kept(rebuild, err);
	if (r < 0)
		return r;
	array_for_each (volume, rebuild->volumes, rebuild->conf.nvolumes) {
		if (volume->bytes == UINT64_MAX && is_truncated(commands, volume))
			return error_fail(err, EIO,
					  "the metadata of %s cannot be read, so the option size "
					  "cannot be checked; activate that device, or first "
					  "repair another node with --node",
					  volume->data.path);
		if (is_truncated(commands, volume))
			return error_fail(err, EINVAL,
					  "the option size would truncate %s/%d; delete it from "
					  "DRBD's files",
					  resource, volume->number);
		if (running &&
		    (!runs_as_configured(running, volume) || !keeps_node_id(running, commands)))
			return error_fail(err, EINVAL,
					  "%s/%d runs with other devices or another node-id than "
					  "the file to copy has; correct that file, or choose "
					  "another with --files-from",
					  resource, volume->number);
	}
	if (running && rebuild->conf.nhosts > 2 &&
	    rebuild->conf.nhosts + rebuild->conf.ntiebreakers > rebuild->state.npeers + 1)
		for (unsigned int i = 0; r == 0 && i < rebuild->conf.nvolumes; i++)
			r = check_slots(&rebuild->conf, i, rebuild->conf.nhosts - 1,
					rebuild->deadline, err);
	return r;
}

/* drbdadm refuses all work if a new resource has the minor or the port of another. */
static int check_no_conflict(const struct rebuild *rebuild, const char *snapshot,
			     struct ferry_error *err)
{
	g_autofree char *path = drbd_files_find(rebuild->conf.resource), *xml = NULL;
	g_autofree char *section = drbd_section_get(snapshot, rebuild->conf.resource);
	g_autofree char *text = g_strconcat("include \"/etc/drbd.conf\";\n", section, "\n", NULL);

	return path ? 0
		    : drbd_files_dump(text, rebuild->conf.resource, NULL, rebuild->deadline, &xml,
				      err);
}

static int read_volume(struct rebuild *rebuild, unsigned int i, struct json_object *args,
		       struct ferry_error *err)
{
	const char *const *overwrite = (const char *const *)rebuild->overwrite;
	struct json_object *good = json_object_object_get(args, "volumes");
	struct volume *volume = &rebuild->volumes[i];

	volume->is_new = json_get_number(args, "new_volumes") >> i & 1;
	volume->number = rebuild->conf.volumes[i];
	volume->minor = rebuild->conf.minors[i];
	volume->data.path = rebuild->conf.disks[i];
	volume->meta.path = rebuild->conf.meta_disks[i];
	if (!good && rebuild->config_only) {
		volume->bytes =
			is_deleted(rebuild, volume->data) ? 0 : read_last_size(rebuild, volume);
		return 0;
	}
	if (json_array_length(good) != rebuild->conf.nvolumes ||
	    json_get_number(json_object_array_get_idx(good, i), "number") != volume->number)
		return error_fail(err, EINVAL,
				  "the file to copy has other volumes than the running resource "
				  "%s; correct it, or choose another with --files-from",
				  rebuild->conf.resource);
	good = json_object_array_get_idx(good, i);
	if (json_read_u64(good, "bytes", INT64_MAX, &volume->bytes, err) < 0 ||
	    json_read_uint(good, "block_size", INT_MAX, &volume->block_size, err) < 0)
		return -EINVAL;
	g_strlcpy(volume->data.pool, json_get_string(good, "pool"), NAME_SIZE);
	volume->data.bytes = replica_size_with_metadata(volume->bytes);
	volume->data.may_overwrite = g_strv_contains(overwrite, volume->data.path);
	volume->meta.bytes = replica_size_of_metadata(volume->bytes);
	volume->meta.may_overwrite = g_strv_contains(overwrite, volume->meta.path);
	/* For ferry convert, the external metadata of a volume that is lost is evidence too. */
	if (rebuild->state.exists || volume->data.may_overwrite ||
	    (access(volume->data.path, F_OK) < 0 && !rebuild->for_convert))
		return 0;
	volume->history = read_metadata(rebuild, volume, "get-gi");
	volume->is_displaced = !volume->history && !volume->meta.path[0] && !rebuild->for_convert &&
			       drbd_metadata_is_displaced(volume->minor, volume->data.path,
							  rebuild->deadline, NULL) > 0;
	return 0;
}

static int load(struct rebuild *rebuild, const char *resource, struct json_object *args,
		struct ferry_error *err)
{
	const char *snapshot = json_get_string(args, "snapshot");
	const char *template = json_get_optional(args, "template");
	int r = drbd_load_module(rebuild->deadline, err);

	rebuild->resync_discards = strstr(snapshot, "rs-discard-granularity") != NULL;
	rebuild->id_is_unique = json_get_bool(args, "id_is_unique");
	rebuild->config_only = json_get_bool(args, "config_only");
	rebuild->for_convert = json_get_bool(args, "for_convert");
	rebuild->skipped = (uint64_t)json_get_number(args, "skipped_volumes");
	rebuild->overwrite = g_strsplit(json_get_string(args, "overwrite"), ",", 0);
	if (r == 0)
		r = drbd_files_parse(snapshot, resource, g_get_host_name(), rebuild->deadline,
				     &rebuild->conf, err);
	if (r == 0)
		r = drbd_get_state(resource, rebuild->deadline, &rebuild->state, err);
	for (unsigned int i = 0; r == 0 && i < rebuild->conf.nvolumes; i++)
		r = read_volume(rebuild, i, args, err);
	if (r < 0 || json_get_bool(args, "apply"))
		return r;
	if (template && access(template, R_OK) < 0)
		return error_fail(err, ENOENT,
				  "the template-file %s is missing; copy it from another node",
				  template);
	r = check_config(rebuild, snapshot, err);
	if (r < 0)
		return r;
	return check_no_conflict(rebuild, snapshot, err);
}

static int provide_volumes(struct json_object *args, struct json_object *reply,
			   struct ferry_deadline deadline, struct ferry_error *err)
{
	ferry_cleanup(rebuild_clear) struct rebuild rebuild = {
		.changes = json_add_array(reply, "changes"),
		.deadline = deadline
	};
	json_auto struct json_object *needs = json_object_new_object();
	ferry_autoclose int lock = -1;
	char resource[NAME_SIZE];
	unsigned int rebuilt = 0;
	int r;

	if (json_read_string(args, "resource", name_valid, resource, sizeof resource, err) < 0 ||
	    json_read_string(args, "id", nonce_valid, rebuild.id, sizeof rebuild.id, err) < 0)
		return -EINVAL;
	/* This operation outlives a command that was interrupted on another node. */
	lock = statefile_lock(&lock_file, resource, LOCK_EX, deadline, err);
	if (lock < 0)
		return lock;
	r = load(&rebuild, resource, args, err);
	if (r == 0 && (drbd_conf_has_quorum(&rebuild.conf) || rebuild.for_convert)) {
		json_add_bool(reply, "diverged",
			      has_diverged(&rebuild, json_get_string(args, "history")));
		json_add_bool(reply, "unreadable", is_unreadable(&rebuild));
	}
	if (r < 0 || rebuild.conf.is_tiebreaker || rebuild.config_only)
		return r;
	array_for_each (volume, rebuild.volumes, rebuild.conf.nvolumes) {
		r = examine(&rebuild, volume, err);
		if (r < 0)
			return r;
		if (!volume->rebuild)
			continue;
		rebuilt++;
		if (json_get_bool(args, "apply")) {
			r = take_down(&rebuild, err);
			if (r == 0)
				r = rebuild_volume(&rebuild, volume, err);
		} else {
			r = plan_device(&rebuild, &volume->data, needs, err);
			if (r == 0)
				r = plan_device(&rebuild, &volume->meta, needs, err);
		}
		if (r < 0)
			return r;
	}
	json_add_bool(reply, "all_new", rebuilt == rebuild.conf.nvolumes);
	return 0;
}

const struct node_op repair_op_volumes = { "repair-volumes", provide_volumes };

/* The copy of a victim */

static int copy_range(const char *disk, const char *image, uint64_t offset, uint64_t bytes,
		      struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *from = g_strconcat("if=", disk, NULL),
			*to = g_strconcat("of=", image, NULL);
	g_autofree char *skip = g_strdup_printf("skip=%" PRIu64, offset);
	g_autofree char *seek = g_strdup_printf("seek=%" PRIu64, offset);
	g_autofree char *count = g_strdup_printf("count=%" PRIu64, bytes);

	/* DRBD writes past the page cache of its backing device, so that must not be read. */
	return RUN(deadline, NULL, err, "dd", from, to, skip, seek, count, "bs=1M", "status=none",
		   "iflag=direct,fullblock,skip_bytes,count_bytes", "oflag=seek_bytes,nofollow",
		   "conv=nocreat,notrunc,sparse,fsync");
}

static int save_volume(struct json_object *args, struct json_object *reply,
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *path = json_get_string(args, "path");
	g_autofree char *dir = g_path_get_dirname(path), *part = g_strconcat(path, ".part", NULL);
	char resource[NAME_SIZE], disk[PATH_MAX];
	uint64_t offset, bytes, size;
	unsigned int number;
	int r;

	if (json_read_string(args, "resource", name_valid, resource, sizeof resource, err) < 0 ||
	    json_read_uint(args, "volume", INT_MAX, &number, err) < 0 ||
	    json_read_u64(args, "size", INT64_MAX, &size, err) < 0 ||
	    json_read_u64(args, "offset", size, &offset, err) < 0 ||
	    json_read_u64(args, "bytes", size - offset, &bytes, err) < 0)
		return -EINVAL;
	if (path[0] != '/' || !g_file_test(dir, G_FILE_TEST_IS_DIR))
		return error_fail(err, ENOENT, "--save \"%s\": no such directory on this node",
				  dir);
	if (bytes == 0)
		return require_space(dir, io_free_space(dir), resource, size,
				     "name another directory with --save", err);
	if (offset == 0) {
		ferry_autoclose int fd = open(part, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

		if (fd < 0 || ftruncate(fd, (off_t)size) < 0)
			return error_errno(err, errno, "%s", part);
	}
	r = drbd_backing_disk(resource, (int)number, deadline, disk, sizeof disk, err);
	if (r == 0)
		r = copy_range(disk, part, offset, bytes, deadline, err);
	if (r < 0 || offset + bytes < size)
		return r;
	r = file_error(path, io_make_way(path), err);
	if (r < 0)
		return r;
	if (rename(part, path) < 0)
		return error_errno(err, errno, "%s", path);
	return file_error(dir, io_sync(dir), err);
}

const struct node_op repair_op_save = { "repair-save", save_volume };

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a change of a disk does on one node. See doc/design/disks.md for the order. */
#include "lib/admin/disk/ops.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>

#include "lib/admin/disk/change.h"
#include "lib/admin/job/job.h"
#include "lib/admin/replica/allocate.h"
#include "lib/admin/replica/lvm.h"
#include "lib/admin/replica/metadata.h"
#include "lib/admin/replica/ops.h"
#include "lib/admin/replica/zero.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd/files.h"
#include "lib/drbd/hosts.h"
#include "lib/gate/exclusion.h"
#include "lib/gate/gate.h"
#include "lib/util/detach.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/util/units.h"
#include "lib/util/xml.h"
#include "lib/vm/guest/firmware.h"
#include "lib/vm/resource/local.h"
#include "lib/vm/resource/migration_file.h"
#include "lib/vm/virt/hotplug.h"

#define ZERO_PER_CALL (1024 * (uint64_t)MIB)
#define BYTES_PER_BITMAP_BYTE (8 * 4096)
#define HANDSHAKE_MS 5000
#define SETTLE_MS 60000
#define UNPLUG_MS 60000
#define POLL_MS 200

/* A step of a killed command may still be running. */
static const struct statefile step_lock = { STATEFILE_LOCK, ".disk", name_valid };

struct context {
	struct disk_change change;
	struct drbd_conf conf; /* from the files */
	struct drbd_state state;
	int index; /* of the volume in CONF, or -1 */
	int minor; /* of the volume in the kernel, or -1 */
	uint64_t present, wanted; /* sizes of the DRBD device */
	const struct node_step *step;
	struct json_object *args, *reply;
	struct ferry_deadline deadline;
};

struct node_step {
	const char *name;
	int (*run)(struct context *ctx, struct ferry_error *err);
	bool is_atomic; /* the agents wait for it, and it is completed if the command is killed */
};

static int find_index(const struct drbd_conf *conf, unsigned int volume)
{
	for (unsigned int i = 0; i < conf->nvolumes; i++)
		if (conf->volumes[i] == (int)volume)
			return (int)i;
	return -1;
}

/* Returns 0 if it is not attached. */
static uint64_t get_device_bytes(int minor)
{
	unsigned int block_size;
	uint64_t bytes;

	return drbd_device_limits(minor, &bytes, &block_size, NULL) == 0 ? bytes : 0;
}

static int refresh(struct context *ctx, struct ferry_error *err)
{
	int r = drbd_files_read(ctx->change.resource, ctx->deadline, &ctx->conf, err);

	if (r == 0)
		r = drbd_get_state(ctx->change.resource, ctx->deadline, &ctx->state, err);
	if (r < 0)
		return r;
	ctx->index = find_index(&ctx->conf, ctx->change.volume);
	ctx->minor = -1;
	drbd_for_each_volume (volume, &ctx->state)
		if (volume->volume == (int)ctx->change.volume)
			ctx->minor = volume->minor;
	ctx->present = get_device_bytes(ctx->minor);
	ctx->wanted = disk_change_device_bytes(&ctx->change);
	if (ctx->change.action == DISK_GROW && ctx->index < 0)
		return error_fail(err, ENXIO, "DRBD's file lacks volume %u; run: ferry repair",
				  ctx->change.volume);
	return 0;
}

/* FIRST and SECOND are options, and may be NULL. */
static int drbdsetup(const struct context *ctx, const char *command, const char *first,
		     const char *second, struct ferry_error *err)
{
	g_autofree char *minor = g_strdup_printf("%d", ctx->minor);

	return RUN(ctx->deadline, NULL, err, drbd_setup_program(), command, minor, first, second);
}

/* Inspection */

static void forget_volume(struct drbd_state *state, int number)
{
	for (unsigned int i = 0; i < state->nvolumes; i++)
		if (state->volumes[i].volume == number)
			state->volumes[i] = state->volumes[--state->nvolumes];
	drbd_for_each_peer (peer, state) {
		struct drbd_peer_volume *volume = drbd_peer_find_volume(peer, number);

		if (volume)
			*volume = peer->volumes[--peer->nvolumes];
	}
}

static void add_problem(struct drbd_state *state, struct json_object *journal,
			struct json_object *reply)
{
	const int64_t action = json_get_number(journal, "action");
	char text[256] = "";

	if (journal &&
	    (action == DISK_REMOVE || (action == DISK_ADD && !json_get_bool(journal, "committed"))))
		forget_volume(state, (int)json_get_number(journal, "volume"));
	if (!state->exists)
		strcpy(text, "the resource is down");
	else if (drbd_is_verifying(state))
		strcpy(text, "the replicas are being compared");
	else
		drbd_redundancy_text(state, text, sizeof text);
	json_add_string(reply, "problem", text);
}

static int add_volumes(const struct drbd_conf *conf, struct json_object *volumes,
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	for (unsigned int i = 0; i < conf->nvolumes && !conf->is_tiebreaker; i++) {
		g_autofree char *number = g_strdup_printf("%d", conf->volumes[i]);
		struct json_object *volume = json_add_object(volumes, number);
		struct lvm_volume lv;
		uint64_t available;
		const int r = lvm_find_volume(conf->disks[i], deadline, &lv, err);

		if (r < 0)
			return r;
		json_add_u64(volume, "bytes", get_device_bytes(conf->minors[i]));
		json_add_string(volume, "path", conf->disks[i]);
		json_add_string(volume, "vg", lv.vg);
		json_add_string(volume, "pool", lv.pool);
		json_add_bool(volume, "is_ours", lv.is_ours);
		json_add_bool(volume, "sparse",
			      lv.pool[0] && lvm_check_pool(lv.vg, lv.pool, deadline, &available,
							   NULL) == 0);
	}
	return 0;
}

static int inspect(struct json_object *args, struct json_object *reply,
		   struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *resource = json_get_string(args, "resource");
	/* This also validates the name. */
	ferry_autoclose int lock = statefile_lock(&step_lock, resource, LOCK_SH, deadline, err);
	struct json_object *hosts = json_add_array(reply, "hosts"), *journal = NULL;
	struct drbd_state state;
	struct drbd_conf conf;
	int r = lock < 0 ? lock : drbd_files_read(resource, deadline, &conf, err);

	if (r == 0)
		r = drbd_get_state(resource, deadline, &state, err);
	if (r < 0)
		return r;
	r = job_read_journal(&vm_disk_journal, json_get_string(args, "name"), &journal, err);
	if (r < 0 && r != -ENOENT)
		return r;
	json_add(reply, "journal", journal);
	json_add_string(reply, "host", g_get_host_name());
	json_add_int(reply, "drbd", drbd_module_major());
	json_add_bool(reply, "primary", state.role == DRBD_PRIMARY);
	array_for_each (host, conf.hosts, conf.nhosts)
		json_append(hosts, json_object_new_string(*host));
	array_for_each (host, conf.tiebreakers, conf.ntiebreakers)
		json_append(hosts, json_object_new_string(*host));
	add_problem(&state, journal, reply);
	return add_volumes(&conf, json_add_object(reply, "volumes"), deadline, err);
}

const struct node_op disk_op_inspect = { "disk-inspect", inspect };

/* The journal, and DRBD's file */

static int write_journal(struct context *ctx, struct ferry_error *err)
{
	json_auto struct json_object *obj = disk_change_to_json(&ctx->change);

	return job_write_journal(&vm_disk_journal, ctx->change.domain, obj, err);
}

static int delete_journal(struct context *ctx, struct ferry_error *err)
{
	return statefile_remove(&vm_disk_journal, ctx->change.domain, err);
}

/* Give the volume BYTES in TEXT, adding it if necessary. With 0 BYTES, delete it. */
static bool edit_text(const struct context *ctx, GString *text, uint64_t bytes)
{
	const struct disk_change *change = &ctx->change;

	if (bytes > 0 && ctx->index < 0)
		return disk_change_add_volume(change, text);
	if (bytes > 0)
		drbd_volumes_set_size(text, change->resource, (int)change->volume, bytes);
	else
		drbd_volumes_remove(text, change->resource, (int)change->volume);
	return true;
}

static int check_edit(const struct context *ctx, uint64_t bytes, struct ferry_error *err)
{
	const char *resource = ctx->change.resource;
	g_autofree char *snapshot = NULL;
	g_autoptr(GString) text = NULL;
	struct drbd_conf conf;
	bool understood;
	int r = drbd_files_extract(NULL, resource, &snapshot, err);

	if (r < 0)
		return r;
	text = g_string_new(snapshot);
	understood = edit_text(ctx, text, bytes);
	r = drbd_files_parse(text->str, resource, g_get_host_name(), ctx->deadline, &conf, err);
	if (r == 0 && (!understood || (find_index(&conf, ctx->change.volume) >= 0) != (bytes > 0)))
		r = error_set(err, OCF_ERR_INSTALLED, EINVAL,
			      "give each host and volume a section");
	return error_wrap(err, r, "cannot edit DRBD resource %s", resource);
}

/* No copy of the old file is kept, because an old size would truncate the volume. */
static int edit_file(const struct context *ctx, uint64_t bytes, struct ferry_error *err)
{
	ferry_autoclose int lock = drbd_files_lock(ctx->deadline, err);
	g_autofree char *found = drbd_files_find(ctx->change.resource), *old = NULL;
	g_autofree char *path = found ? realpath(found, NULL) : NULL;
	g_autoptr(GString) text = NULL;
	int r = lock < 0 ? lock : check_edit(ctx, bytes, err);

	if (r < 0)
		return r;
	r = path ? io_read_file(path, RUN_REPLY_MAX, &old, NULL) : -ENOENT;
	if (r < 0)
		return error_errno(err, r, "cannot read the file of DRBD resource %s",
				   ctx->change.resource);
	text = g_string_new(old);
	edit_text(ctx, text, bytes);
	r = file_error(path, io_replace_file(path, text->str, text->len, 0600), err);
	if (r < 0 || !ctx->state.exists)
		return r;
	return drbd_snapshot_update(ctx->change.resource, ctx->deadline, err);
}

/* Space */

/* A thin volume needs no space until it is written. */
static int check_space(const struct context *ctx, const char *vg, const char *pool, uint64_t bytes,
		       struct ferry_error *err)
{
	g_autofree char *place = g_strconcat("volume group ", vg, NULL);
	struct lvm_group group;
	int r = lvm_find_group(vg, ctx->deadline, &group, NULL, err);

	if (r == 0)
		return error_set(err, OCF_ERR_INSTALLED, ENOENT,
				 "--vg \"%s\": no such volume group; see vgs", vg);
	if (r < 0)
		return r;
	if (pool[0])
		return lvm_check_pool(vg, pool, ctx->deadline, &group.free_bytes, err);
	return require_space(place, group.free_bytes, ctx->change.target,
			     round_to_extents(bytes, group.extent_bytes), "extend it", err);
}

/* Make the backing device PATH at least BYTES large, or only check that. */
static int extend_device(const struct context *ctx, const char *path, uint64_t bytes, bool apply,
			 struct ferry_error *err)
{
	g_autofree char *size = g_strdup_printf("--size=%" PRIu64 "b", bytes);
	ferry_autoclose int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct lvm_volume lv;
	int r;

	if (fd < 0)
		return error_errno(err, errno, "%s", path);
	if (lseek(fd, 0, SEEK_END) >= (off_t)bytes)
		return 0;
	r = lvm_find_volume(path, ctx->deadline, &lv, err);
	if (r < 0)
		return r;
	if (r == 0)
		return error_set(err, OCF_ERR_INSTALLED, ENOSPC,
				 "%s is not a logical volume; first enlarge it to %" PRIu64 " MiB",
				 path, bytes / MIB + 1);
	if (lv.has_snapshots)
		return error_fail(err, EBUSY,
				  "%s has snapshots, so LVM cannot extend it; delete them", lv.lv);
	if (!apply)
		return check_space(ctx, lv.vg, lv.pool, bytes - MIN(lv.bytes, bytes), err);
	/* LVM may have been interrupted before it told the kernel. */
	if (lv.bytes >= bytes)
		return RUN(ctx->deadline, NULL, err, "lvchange", "--refresh", lv.lv);
	return RUN(ctx->deadline, NULL, err, "lvextend", size, lv.lv);
}

static int extend_devices(const struct context *ctx, bool apply, struct ferry_error *err)
{
	const char *disk = ctx->conf.disks[ctx->index], *meta = ctx->conf.meta_disks[ctx->index];
	struct replica_layout layout = { .slots = 0 };
	uint64_t bytes = ctx->wanted;
	int r = 0;

	/* Metadata with an index has a fixed size. */
	if (meta[0] && !strchr(meta, '['))
		r = extend_device(ctx, meta, replica_size_of_metadata(bytes), apply, err);
	if (r < 0)
		return r;
	if (!meta[0] && replica_read_layout(disk, &layout, NULL) == 0 &&
	    layout.slots > DRBD_PEER_SLOTS)
		bytes += bytes / BYTES_PER_BITMAP_BYTE * layout.slots;
	return extend_device(ctx, disk, meta[0] ? bytes : replica_size_with_metadata(bytes), apply,
			     err);
}

/* Zero the next part of PATH between BEGIN and the wanted size. */
static int zero_part(const struct context *ctx, const char *path, uint64_t begin,
		     enum zero_method method, struct ferry_error *err)
{
	const uint64_t from = MAX(begin, (uint64_t)json_get_number(ctx->args, "done"));
	const uint64_t to = MIN(from + ZERO_PER_CALL, ctx->wanted);

	json_add_u64(ctx->reply, "done", to);
	json_add_bool(ctx->reply, "more", to < ctx->wanted);
	return zero_device(path, from, to, method, err);
}

/* Adding */

static const struct disk_place *find_place(const struct context *ctx, struct ferry_error *err)
{
	array_for_each (place, ctx->change.places, ctx->change.nplaces)
		if (place->vg[0] && g_str_equal(place->host, g_get_host_name()))
			return place;
	error_fail(err, ENXIO, "this node is new to the change; use --abort, and begin again");
	return NULL;
}

static int check(struct context *ctx, struct ferry_error *err)
{
	const int r = check_edit(ctx, ctx->change.action == DISK_REMOVE ? 0 : ctx->wanted, err);
	const struct disk_place *place;

	if (r < 0 || ctx->conf.is_tiebreaker || ctx->change.action == DISK_REMOVE)
		return r;
	if (ctx->change.action == DISK_GROW)
		return extend_devices(ctx, false, err);
	place = find_place(ctx, err);
	if (!place)
		return -ENXIO;
	return check_space(ctx, place->vg, place->pool, replica_size_with_metadata(ctx->wanted),
			   err);
}

static int provide_lv(const struct context *ctx, const char *lv, const char *pool,
		      struct ferry_error *err)
{
	g_auto(GStrv) existing = NULL;
	const int r = lvm_list_tagged(ctx->change.id, ctx->deadline, &existing, err);

	if (r < 0)
		return r;
	if (g_strv_contains((const char *const *)existing, lv))
		return RUN(ctx->deadline, NULL, err, "lvchange", "--activate=y", lv);
	return lvm_create(lv, pool, replica_size_with_metadata(ctx->wanted), ctx->change.id,
			  ctx->deadline, err);
}

/* Once DRBD has the volume, it is never formatted again. */
static int create(struct context *ctx, struct ferry_error *err)
{
	g_autofree char *generation = g_strdup_printf("1%.14s0", ctx->change.id), *lv = NULL,
			*path = NULL;
	const struct disk_place *place;
	const int minor = (int)ctx->change.minor;
	int r;

	if (ctx->index >= 0 || ctx->minor >= 0 || ctx->conf.is_tiebreaker)
		return 0;
	place = find_place(ctx, err);
	if (!place)
		return -ENXIO;
	lv = disk_change_lv(&ctx->change, place);
	path = g_strconcat("/dev/", lv, NULL);
	r = provide_lv(ctx, lv, place->pool, err);
	if (r == 0 && !place->pool[0])
		r = zero_part(ctx, path, 0, ZERO_ALL, err);
	if (r < 0 || json_get_bool(ctx->reply, "more"))
		return r;
	r = replica_check_minor_free(ctx->change.minor, ctx->deadline, err);
	if (r == 0)
		r = replica_create_metadata(path, false, minor, DRBD_PEER_SLOTS, ctx->deadline,
					    err);
	if (r < 0)
		return r;
	return replica_declare_zeroed(path, minor, ctx->wanted, generation, ctx->deadline, err);
}

static bool is_redundant(const struct drbd_state *state, void *arg)
{
	return !drbd_degradation(state);
}

/* Give the new volume the role of the others, and a gate in the state of theirs. */
static int join(struct context *ctx, struct ferry_error *err)
{
	const bool primary = ctx->state.role == DRBD_PRIMARY;
	struct gate_set gates = { .count = 0 };
	struct gate_info first;
	int r = 0;

	if (primary && drbd_module_major() < 9) {
		/* A promotion before the handshake would begin a generation, and cause a resync. */
		drbd_wait(ctx->change.resource, is_redundant, NULL, deadline_in(HANDSHAKE_MS),
			  &ctx->state, NULL);
		r = drbdsetup(ctx, "primary", NULL, NULL, err);
	}
	if (r == 0)
		r = gate_list_configured(&ctx->conf, &gates, err);
	if (r == 0)
		r = gate_get_info(&gates.devices[0], &first, err);
	if (r < 0)
		return r;
	return gate_set_state(&gates.devices[ctx->index],
			      first.state == GATE_OPEN ? GATE_WANT_OPEN : GATE_WANT_CLOSED,
			      ctx->deadline, err);
}

/*
 * If an Outdated peer connects and needs no resync, a Primary of DRBD 9.3 can miss that it has
 * become UpToDate, and then sends it no writes. A new generation costs only an empty resync.
 */
static int require_resync(const struct context *ctx, struct ferry_error *err)
{
	if (drbd_module_major() < 9 || ctx->state.role != DRBD_PRIMARY)
		return 0;
	return drbd_begin_generation(&ctx->state, ctx->deadline, err);
}

static int detach(struct context *ctx, struct ferry_error *err);

static int attach(struct context *ctx, struct ferry_error *err)
{
	int r = 0;

	if (!ctx->state.exists)
		return error_fail(err, ENXIO, "the replica has been stopped; see ferry status");
	if (ctx->index < 0)
		r = replica_check_minor_free(ctx->change.minor, ctx->deadline, err);
	if (r == 0)
		r = edit_file(ctx, ctx->wanted, err);
	if (r == 0)
		r = drbd_up(ctx->change.resource, ctx->deadline, err);
	if (r == 0)
		r = refresh(ctx, err);
	if (r == 0)
		r = drbd_snapshot_register(&ctx->state, err);
	/* Until its peers are back, the new volume has no quorum, which would suspend all I/O. */
	if (r == 0 && ctx->state.role == DRBD_PRIMARY && drbd_conf_has_quorum(&ctx->conf))
		r = drbd_lift_quorum(ctx->change.resource, ctx->deadline, err);
	if (r == 0 && !ctx->conf.is_tiebreaker && ctx->index >= 0)
		r = join(ctx, err);
	if (r == 0)
		r = require_resync(ctx, err);
	/* The next monitor would stop the whole resource for half a volume. */
	if (r < 0 && refresh(ctx, NULL) == 0)
		call_or_warn(detach, ctx);
	return r;
}

static int require_local_data(struct context *ctx, struct ferry_error *err)
{
	struct drbd_state state = ctx->state;

	if (ctx->change.action != DISK_GROW)
		forget_volume(&state, (int)ctx->change.volume);
	if (state.role != DRBD_PRIMARY || drbd_all_uptodate(&state))
		return 0;
	return error_fail(err, EIO, "the Primary of %s depends on a peer's data; see ferry status",
			  ctx->change.resource);
}

/*
 * DRBD 9 announces a new volume before its disk is attached. A connected peer then loses the size
 * or the generation of its own, and the attach can hang. So the Secondaries disconnect meanwhile.
 */
static int isolate(struct context *ctx, struct ferry_error *err)
{
	int r = 0;

	if (drbd_module_major() < 9 || ctx->state.role == DRBD_PRIMARY)
		return 0;
	drbd_for_each_peer (peer, &ctx->state) {
		/* A Primary refuses if it is alone with a volume. It then fences this node. */
		if (peer->connected && drbd_disconnect_peer(ctx->change.resource, peer, false,
							    ctx->deadline, NULL) < 0)
			drbd_disconnect_peer(ctx->change.resource, peer, true, ctx->deadline, NULL);
		if (r == 0)
			r = drbd_make_standalone(ctx->change.resource, peer, ctx->deadline, err);
	}
	return r;
}

/* Nodes of DRBD 9 with different volumes never finish their handshake, which blocks a detach. */
static int stop_connecting(struct context *ctx, struct ferry_error *err)
{
	int r = 0;

	if (drbd_module_major() < 9 || ctx->state.role == DRBD_PRIMARY)
		return 0;
	drbd_for_each_peer (peer, &ctx->state)
		if (r == 0 && !peer->connected) {
			drbd_disconnect_peer(ctx->change.resource, peer, true, ctx->deadline, NULL);
			r = drbd_make_standalone(ctx->change.resource, peer, ctx->deadline, err);
		}
	return r;
}

static int drop_connection(struct context *ctx, struct ferry_error *err)
{
	char path[DRBD_SNAPSHOT_PATH_SIZE];

	if (ctx->state.role == DRBD_PRIMARY || !ctx->state.exists || drbd_standalone(&ctx->state))
		return 0;
	return RUN(ctx->deadline, NULL, err, "drbdadm", "--config-file",
		   drbd_snapshot_path(ctx->change.resource, path), "disconnect", "--force",
		   ctx->change.resource);
}

static int reconnect(struct context *ctx, struct ferry_error *err)
{
	return drbd_standalone(&ctx->state) ? drbd_connect(&ctx->state, ctx->deadline, err) : 0;
}

static int await_peers(struct context *ctx, struct ferry_error *err)
{
	char text[256];

	if (drbd_wait(ctx->change.resource, is_redundant, NULL,
		      deadline_min(ctx->deadline, SETTLE_MS), &ctx->state, NULL) == 0)
		return drbd_conf_has_quorum(&ctx->conf)
			       ? drbd_restore_quorum(ctx->change.resource, ctx->deadline, err)
			       : 0;
	drbd_redundancy_text(&ctx->state, text, sizeof text);
	return error_fail(err, ENOTCONN, "%s is not redundant: %s; see ferry status",
			  ctx->change.resource, text);
}

static int adjust(struct context *ctx, struct ferry_error *err)
{
	return ctx->state.exists ? drbd_up(ctx->change.resource, ctx->deadline, err) : 0;
}

/* Removing */

/* Fail if the volume's GATE stays in use. */
static int await_unused(const struct context *ctx, struct gate_device *gate,
			struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_in(HANDSHAKE_MS);
	struct gate_info info;
	int r;

	*gate = (struct gate_device){ .volume = (int)ctx->change.volume };
	gate_device_name(ctx->change.resource, gate->volume, gate->name, sizeof gate->name);
	while ((r = gate_get_info(gate, &info, err)) == 0 && info.open_count > 0)
		if (!deadline_retry(deadline, POLL_MS))
			return error_fail(err, EBUSY,
					  "%s is in use; see ferry-gate status --drbd-resource %s",
					  gate->name, ctx->change.resource);
	return r;
}

static int tag(struct context *ctx, struct ferry_error *err)
{
	struct gate_device gate;

	if (ctx->index < 0 || ctx->conf.is_tiebreaker)
		return 0;
	for (const char *const *path =
		     ARGV(ctx->conf.disks[ctx->index], ctx->conf.meta_disks[ctx->index]);
	     *path; path++) {
		struct lvm_volume lv;
		int r = lvm_find_volume(*path, ctx->deadline, &lv, err);

		if (lv.is_ours)
			r = lvm_add_tag(lv.lv, ctx->change.id, ctx->deadline, err);
		if (r < 0)
			return r;
	}
	return await_unused(ctx, &gate, err);
}

static int remove_gate(const struct context *ctx, struct ferry_error *err)
{
	struct gate_device gate;
	const int r = await_unused(ctx, &gate, err);

	if (r < 0)
		return r;
	return gate_set_state(&gate, GATE_WANT_ABSENT, ctx->deadline, err);
}

static int delete_minor(const struct context *ctx, struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_in(HANDSHAKE_MS);
	int r;

	/* udev may open the device for a moment, and a detach ends in the background. */
	do {
		error_clear(err);
		r = drbd_module_major() < 9 ? drbdsetup(ctx, "secondary", NULL, NULL, err) : 0;
		if (r == 0 && drbdsetup(ctx, "detach", NULL, NULL, NULL) < 0)
			drbdsetup(ctx, "detach", "--force", NULL, NULL);
		if (r == 0)
			r = drbdsetup(ctx, "del-minor", NULL, NULL, err);
	} while (r < 0 && deadline_retry(deadline, POLL_MS));
	return r;
}

static int detach(struct context *ctx, struct ferry_error *err)
{
	int r = ctx->conf.is_tiebreaker ? 0 : remove_gate(ctx, err);

	if (r < 0)
		return r;
	if (ctx->minor >= 0)
		r = delete_minor(ctx, err);
	if (r == 0)
		return edit_file(ctx, 0, err);
	/* Something holds the device open. The agents must find the volume complete. */
	if (ctx->index >= 0 && call_or_warn(drbd_up, ctx->change.resource, ctx->deadline) == 0)
		call_or_warn(join, ctx);
	return r;
}

static int delete_lvs(struct context *ctx, struct ferry_error *err)
{
	if (ctx->index >= 0)
		return error_fail(err, EBUSY, "DRBD's file still has volume %u",
				  ctx->change.volume);
	return ctx->conf.is_tiebreaker ? 0 : lvm_delete_tagged(ctx->change.id, ctx->deadline, err);
}

/* Growing */

static int resize_to(const struct context *ctx, uint64_t bytes, struct ferry_error *err)
{
	g_autofree char *size = g_strdup_printf("--size=%" PRIu64 "s", bytes / 512);

	if (ctx->present == 0 || bytes < ctx->present)
		return error_fail(err, ENXIO,
				  "volume %u is down, or larger than expected; see ferry status",
				  ctx->change.volume);
	return drbdsetup(ctx, "resize", size, "--assume-clean", err);
}

/* Keep DRBD from growing by itself, into space that has not been zeroed. */
static int pin(struct context *ctx, struct ferry_error *err)
{
	return ctx->present > 0 ? edit_file(ctx, ctx->present, err) : 0;
}

/* Until DRBD has moved internal metadata, only this note can find it after a power loss. */
static int note_backing_size(const struct context *ctx, struct ferry_error *err)
{
	const int r = drbdsetup(ctx, "check-resize", NULL, NULL, err);

	if (r < 0)
		return r;
	return file_error("/var/lib/drbd", io_sync_file_system("/var/lib/drbd"), err);
}

static int extend(struct context *ctx, struct ferry_error *err)
{
	struct replica_layout layout;
	int r;

	if (ctx->conf.is_tiebreaker)
		return 0;
	/* An interrupted run may have left DRBD disconnected, but has then done this. */
	r = ctx->change.uneven ? 0 : resize_to(ctx, ctx->present, err);
	/* After an interruption, the note that is there must stay. */
	if (r == 0 && replica_read_layout(ctx->conf.disks[ctx->index], &layout, NULL) == 0)
		r = note_backing_size(ctx, err);
	if (r == 0)
		r = extend_devices(ctx, true, err);
	if (r == 0 && ctx->state.role == DRBD_PRIMARY)
		trace_event("lv-extended", "%s", ctx->conf.disks[ctx->index]);
	return r;
}

/*
 * Have DRBD move its metadata to the new end. DRBD 9 ignores a resize that keeps the size, but does
 * that at both ends of a new connection.
 */
static int move_metadata(struct context *ctx, struct ferry_error *err)
{
	if (drbd_module_major() < 9)
		return resize_to(ctx, ctx->present, err);
	return ctx->state.role == DRBD_PRIMARY ? require_resync(ctx, err) : reconnect(ctx, err);
}

static int zero(struct context *ctx, struct ferry_error *err)
{
	const char *path = ctx->conf.disks[ctx->index];
	struct replica_layout layout = { .data_bytes = UINT64_MAX };
	struct lvm_volume lv;
	int r;

	if (ctx->conf.is_tiebreaker)
		return 0;
	r = lvm_find_volume(path, ctx->deadline, &lv, err);
	if (r >= 0 && !ctx->conf.meta_disks[ctx->index][0])
		r = replica_read_layout(path, &layout, err);
	if (r < 0)
		return r;
	if (ctx->present == 0 || layout.data_bytes < ctx->wanted)
		return error_fail(err, ENXIO,
				  "%s is not attached, or DRBD's metadata is in the way; see ferry "
				  "status",
				  path);
	r = note_backing_size(ctx, err);
	if (r < 0)
		return r;
	return zero_part(ctx, path, ctx->present, lv.pool[0] ? ZERO_DATA : ZERO_ALL, err);
}

static int write_size(struct context *ctx, struct ferry_error *err)
{
	return edit_file(ctx, MAX(ctx->wanted, ctx->present), err);
}

static int resize(struct context *ctx, struct ferry_error *err)
{
	return ctx->state.role == DRBD_PRIMARY ? resize_to(ctx, ctx->wanted, err) : 0;
}

static int await_size(struct context *ctx, struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_min(ctx->deadline, SETTLE_MS);

	while (!ctx->conf.is_tiebreaker && get_device_bytes(ctx->minor) != ctx->wanted)
		if (!deadline_retry(deadline, POLL_MS))
			return error_fail(err, ETIMEDOUT,
					  "DRBD has not resized volume %u; see the kernel's log",
					  ctx->change.volume);
	return 0;
}

static int extend_gates(struct context *ctx, struct ferry_error *err)
{
	const bool primary = ctx->state.role == DRBD_PRIMARY;
	const int r =
		ctx->conf.is_tiebreaker ? 0 : gate_resize(&ctx->conf, primary, ctx->deadline, err);

	if (r < 0 || !primary || gate_resource_state(ctx->change.resource) != GATE_OPEN)
		return r;
	return firmware_start_replicator(ctx->change.resource, ctx->change.domain, ctx->deadline,
					 err);
}

/* The guest */

static int require_idle(const struct context *ctx, struct ferry_error *err)
{
	struct domstatus status;

	if (virt_status_active(ctx->change.domain, &status) &&
	    (status.job != VIRT_JOB_NONE || run_meta_is_waiting(&status.meta)))
		return error_fail(err, EBUSY,
				  "%s is starting or migrating, or has a job in libvirt; wait for "
				  "that",
				  ctx->change.domain);
	return 0;
}

/* Returns 1 if the guest is active on this node, else 0 or -errno. */
static int load_domain(const struct context *ctx, struct local_domain *guest,
		       struct ferry_error *err)
{
	int r;

	if (ctx->conf.is_tiebreaker)
		return 0;
	r = local_domain_load(guest, ctx->change.domain, err);
	if (r < 0 || !local_domain_is_active(guest))
		return r;
	r = require_idle(ctx, err);
	return r < 0 ? r : 1;
}

static const struct domxml_disk *find_live_disk(const struct context *ctx,
						const struct local_domain *guest)
{
	domxml_for_each_disk (disk, guest->def)
		if (domxml_gate_volume(disk, ctx->change.resource) == (int)ctx->change.volume)
			return disk;
	return NULL;
}

/* Attach or detach the disk as it is in XML. A definition from virsh edit gets the same change. */
static int hotplug(const struct context *ctx, const struct local_domain *guest,
		   enum virt_change kind, const char *xml, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	g_autofree char *device = NULL;
	int r = domxml_read_doc(xml, strlen(xml), &doc, err);

	if (r < 0)
		return r;
	device = xml_node_to_text(xmlCopyNode(disk_change_find_element(&ctx->change, doc), 1));
	if (!device)
		return error_fail(err, ENOENT, "the XML has no disk %s", ctx->change.target);
	if (guest->info.persistent)
		virt_change(guest->dom, kind, device, true, NULL);
	return virt_change(guest->dom, kind, device, false, err);
}

/* Attach the disk in "xml". If libvirt cannot, reply with the reason as "pending". */
static int plug(struct context *ctx, struct ferry_error *err)
{
	const char *xml = json_get_string(ctx->args, "xml");
	ferry_cleanup(local_domain_clear) struct local_domain guest = { 0 };
	struct ferry_error cause = FERRY_ERROR_INIT;
	g_autofree char *completed = NULL;
	int r = load_domain(ctx, &guest, err);

	if (r > 0 && find_live_disk(ctx, &guest) && ctx->change.action == DISK_REMOVE)
		log_warning("QEMU cannot withdraw a request to unplug %s; if the guest still "
			    "follows one, the disk returns with: ferry restart '%s'",
			    ctx->change.target, ctx->change.domain);
	if (r <= 0 || find_live_disk(ctx, &guest))
		return MIN(r, 0);
	r = virt_complete_xml(xml, &completed, err);
	if (r == 0 && hotplug(ctx, &guest, VIRT_ATTACH, completed ? completed : xml, &cause) < 0)
		json_add_string(ctx->reply, "pending", cause.text);
	return r;
}

static int unplug(struct context *ctx, struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_min(ctx->deadline, UNPLUG_MS);
	ferry_cleanup(local_domain_clear) struct local_domain guest = { 0 };
	g_autofree char *xml = NULL;
	int r = load_domain(ctx, &guest, err);

	if (r <= 0 || !find_live_disk(ctx, &guest))
		return MIN(r, 0);
	r = virt_get_xml(guest.dom, &xml, err);
	if (r == 0)
		r = hotplug(ctx, &guest, VIRT_DETACH, xml, err);
	if (r < 0)
		return r;
	while ((r = load_domain(ctx, &guest, err)) > 0 && find_live_disk(ctx, &guest))
		if (!deadline_retry(deadline, POLL_MS))
			return error_fail(err, EBUSY,
					  "%s has not released %s; take the disk offline there, or "
					  "stop the guest",
					  ctx->change.domain, ctx->change.target);
	return MIN(r, 0);
}

static int announce_size(struct context *ctx, struct ferry_error *err)
{
	ferry_cleanup(local_domain_clear) struct local_domain guest = { 0 };
	const int r = load_domain(ctx, &guest, err);

	if (r <= 0 || !find_live_disk(ctx, &guest))
		return MIN(r, 0);
	if (find_live_disk(ctx, &guest)->readonly) {
		json_add_string(ctx->reply, "pending", "libvirt cannot resize a read-only disk");
		return 0;
	}
	return virt_grow_disk(guest.dom, find_live_disk(ctx, &guest), ctx->change.bytes, err);
}

static const struct node_step steps[] = {
	{ "check", .run = check },
	{ "journal", .run = write_journal },
	{ "end", .run = delete_journal },
	{ "create", .run = create },
	{ "attach", .run = attach, .is_atomic = true },
	{ "check-data", .run = require_local_data },
	{ "isolate", .run = isolate },
	{ "stop-connecting", .run = stop_connecting },
	{ "drop-connection", .run = drop_connection },
	{ "reconnect", .run = reconnect },
	{ "connect", .run = await_peers },
	{ "adjust", .run = adjust, .is_atomic = true },
	{ "plug", .run = plug },
	{ "unplug", .run = unplug },
	{ "tag", .run = tag },
	{ "detach", .run = detach, .is_atomic = true },
	{ "delete", .run = delete_lvs },
	{ "pin", .run = pin },
	{ "extend", .run = extend },
	{ "move", .run = move_metadata },
	{ "zero", .run = zero },
	{ "size", .run = write_size },
	{ "resize", .run = resize },
	{ "await-size", .run = await_size },
	{ "gates", .run = extend_gates, .is_atomic = true },
	{ "announce", .run = announce_size },
};

static int run_locked(void *arg, struct detached *self, struct ferry_error *err)
{
	struct context *ctx = arg;
	ferry_autoclose int lock =
		statefile_lock(&step_lock, ctx->change.resource, LOCK_EX, ctx->deadline, err);
	volumes_autounlock int volumes_fd = -1;
	int r = lock;

	if (r >= 0 && ctx->step->is_atomic)
		r = volumes_fd = volumes_lock(ctx->change.resource, (int)ctx->change.volume,
					      ctx->deadline, err);
	if (r >= 0)
		r = refresh(ctx, err);
	/* A handoff changes roles and gates outside the agents' actions. */
	if (r == 0 && ctx->step->is_atomic)
		r = require_idle(ctx, err);
	if (r < 0)
		return r;
	return ctx->step->run(ctx, err);
}

static int run_step(struct json_object *args, struct json_object *reply,
		    struct ferry_deadline deadline, struct ferry_error *err)
{
	struct context ctx = { .args = args, .reply = reply, .deadline = deadline };
	const int r = disk_change_from_json(args, &ctx.change, err);

	if (r < 0)
		return r;
	array_for_each (step, steps, G_N_ELEMENTS(steps))
		if (g_str_equal(step->name, json_get_string(args, "step")))
			ctx.step = step;
	if (!ctx.step)
		return error_set(err, OCF_ERR_ARGS, EINVAL, "invalid step");
	return ctx.step->is_atomic ? detach_run(run_locked, &ctx, err)
				   : run_locked(&ctx, NULL, err);
}

const struct node_op disk_op_step = { "disk-step", run_step };

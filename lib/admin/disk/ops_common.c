/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What several steps of a change of a disk need on one node: DRBD's state and file, and space. */
#include <errno.h>

#include "lib/admin/disk/ops_priv.h"
#include "lib/admin/replica/allocate.h"
#include "lib/admin/replica/lvm.h"
#include "lib/admin/replica/ops.h"
#include "lib/drbd/files.h"
#include "lib/drbd/hosts.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/util/units.h"

#define ZERO_PER_CALL (1024 * (uint64_t)MIB)

uint64_t step_device_bytes(int minor)
{
	unsigned int block_size;
	uint64_t bytes;

	return drbd_device_limits(minor, &bytes, &block_size, NULL) == 0 ? bytes : 0;
}

int step_refresh(struct step_context *ctx, struct ferry_error *err)
{
	int r = drbd_files_read(ctx->change.resource, ctx->deadline, &ctx->conf, err);

	if (r == 0)
		r = drbd_get_state(ctx->change.resource, ctx->deadline, &ctx->state, err);
	if (r < 0)
		return r;
	ctx->index = drbd_conf_find_volume(&ctx->conf, (int)ctx->change.volume);
	ctx->minor = -1;
	drbd_for_each_volume (volume, &ctx->state)
		if (volume->volume == (int)ctx->change.volume)
			ctx->minor = volume->minor;
	ctx->present = step_device_bytes(ctx->minor);
	ctx->wanted = disk_change_device_bytes(&ctx->change);
	if (ctx->change.action == DISK_GROW && ctx->index < 0)
		return error_fail(err, ENXIO, "DRBD's file lacks volume %u; run: ferry repair",
				  ctx->change.volume);
	return 0;
}

int step_drbdsetup(const struct step_context *ctx, const char *command, const char *first,
		   const char *second, struct ferry_error *err)
{
	g_autofree char *minor = g_strdup_printf("%d", ctx->minor);

	return RUN(ctx->deadline, NULL, err, drbd_setup_program(), command, minor, first, second);
}

void step_forget_volume(struct drbd_state *state, int number)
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

/* Give the volume BYTES in TEXT, adding it if necessary. With 0 BYTES, delete it. */
static bool edit_text(const struct step_context *ctx, GString *text, uint64_t bytes)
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

int step_check_edit(const struct step_context *ctx, uint64_t bytes, struct ferry_error *err)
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
	if (r == 0 && (!understood ||
		       (drbd_conf_find_volume(&conf, (int)ctx->change.volume) >= 0) != (bytes > 0)))
		r = error_set(err, OCF_ERR_INSTALLED, EINVAL,
			      "give each host and volume a section");
	return error_wrap(err, r, "cannot edit DRBD resource %s", resource);
}

/* No copy of the old file is kept, because an old size would truncate the volume. */
int step_edit_file(const struct step_context *ctx, uint64_t bytes, struct ferry_error *err)
{
	ferry_autoclose int lock = drbd_files_lock(ctx->deadline, err);
	g_autofree char *found = drbd_files_find(ctx->change.resource), *old = NULL;
	g_autofree char *path = found ? realpath(found, NULL) : NULL;
	g_autoptr(GString) text = NULL;
	int r = lock < 0 ? lock : step_check_edit(ctx, bytes, err);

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

/* A thin volume needs no space until it is written. */
int step_check_space(const struct step_context *ctx, const char *vg, const char *pool,
		     uint64_t bytes, struct ferry_error *err)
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

int step_zero_part(const struct step_context *ctx, const char *path, uint64_t begin,
		   enum zero_method method, struct ferry_error *err)
{
	const uint64_t from = MAX(begin, (uint64_t)json_get_number(ctx->args, "done"));
	const uint64_t to = MIN(from + ZERO_PER_CALL, ctx->wanted);

	json_add_u64(ctx->reply, "done", to);
	json_add_bool(ctx->reply, "more", to < ctx->wanted);
	return zero_device(path, from, to, method, err);
}

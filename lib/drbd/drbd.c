/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Queries of a DRBD resource's configuration, state and devices. */
#include "lib/drbd/drbd.h"

#include <errno.h>
#include <glib.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/klog.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "lib/drbd/dual.h"
#include "lib/drbd/files.h"
#include "lib/drbd/find.h"
#include "lib/util/blockdev.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/run.h"

/* Returns the backing device of VOLUME, or "" if CONF does not have that volume. */
static const char *volume_disk(const struct drbd_conf *conf, int volume)
{
	for (unsigned int i = 0; i < conf->nvolumes; i++)
		if (conf->volumes[i] == volume)
			return conf->disks[i];
	return "";
}

int drbd_conf_load(const char *resource, struct ferry_deadline deadline, struct drbd_conf *ret_conf,
		   struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct drbd_state state;
	struct drbd_conf conf;
	int r = drbd_get_state(resource, deadline, &state, err);

	if (r < 0)
		return r;
	if (state.nvolumes == 0)
		return drbd_files_read(resource, deadline, ret_conf, err);
	if (drbd_snapshot_read(resource, &conf) < 0 &&
	    drbd_files_read(resource, deadline, &conf, &cause) < 0) {
		log_warning("%s: cannot determine DRBD hosts: %s", resource, cause.text);
		drbd_conf_from_state(&state, &conf);
	}
	*ret_conf = conf;
	/*
	 * The kernel's list of volumes may be incomplete during a start. It is complete once a disk
	 * is attached, because all minors are created first.
	 */
	if (!drbd_any_disk_attached(&state) && state.role != DRBD_PRIMARY)
		return 0;
	ret_conf->nvolumes = state.nvolumes;
	for (unsigned int i = 0; i < state.nvolumes; i++) {
		ret_conf->volumes[i] = state.volumes[i].volume;
		ret_conf->minors[i] = state.volumes[i].minor;
		strcpy(ret_conf->disks[i], volume_disk(&conf, state.volumes[i].volume));
	}
	return 0;
}

static int parse_events(const struct run_result *res, struct drbd_state *state,
			struct ferry_error *err)
{
	const int r = drbd_state_feed_lines(state, res->out, res->out_len, err);

	if (r < 0)
		return r;
	/* Only a complete dump proves that a resource is absent. */
	if (!state->initial_done)
		return error_fail(err, EPROTO, "drbdsetup events2 --now: truncated output");
	return 0;
}

#define SYSLOG_ACTION_READ_ALL 3 /* syslog(2) */
#define LOG_BYTES (1024 * 1024)

char *drbd_read_kernel_log(void)
{
	ferry_autofree char *log = calloc(1, LOG_BYTES + 1);

	return log && klogctl(SYSLOG_ACTION_READ_ALL, log, LOG_BYTES) >= 0 ? take_ptr(log) : NULL;
}

void drbd_correct_peer_disks(struct drbd_state *state)
{
	ferry_autofree char *log =
		drbd_may_have_incomplete_resync(state) ? drbd_read_kernel_log() : NULL;

	if (log)
		drbd_note_incomplete_resyncs(log, state);
}

int drbd_get_events(const char *resource, struct ferry_deadline deadline,
		    struct drbd_state *ret_state, char **ret_events, struct ferry_error *err)
{
	ferry_cleanup(run_result_clear) struct run_result res = { 0 };
	int r;

	drbd_state_init(ret_state, resource);
	/* Without the module, no resource can be up. */
	if (drbd_module_major() == -ENODEV)
		return 0;
	r = run(ARGV(drbd_setup_program(), "events2", "--now", "--statistics", resource), NULL,
		deadline, &res, err);
	if (r < 0)
		return r;
	/* For a missing resource, 8.4 prints nothing; 9 may fail with ERR_RES_NOT_KNOWN. */
	if (res.status == 10 && strstr(res.err, "(158)"))
		return 0;
	if (res.status != 0)
		return error_fail(err, EIO, "drbdsetup events2 failed (%d): %s", res.status,
				  res.err);
	r = parse_events(&res, ret_state, err);
	if (r < 0)
		return r;
	drbd_correct_peer_disks(ret_state);
	if (ret_events)
		*ret_events = g_strdup(res.out);
	return 0;
}

int drbd_get_state(const char *resource, struct ferry_deadline deadline,
		   struct drbd_state *ret_state, struct ferry_error *err)
{
	return drbd_get_events(resource, deadline, ret_state, NULL, err);
}

int drbd_show(const char *resource, struct ferry_deadline deadline, char **ret_text,
	      struct ferry_error *err)
{
	return RUN(deadline, ret_text, err, drbd_setup_program(), "show", "--show-defaults",
		   resource);
}

int drbd_get_size_option(const char *resource, int volume, struct ferry_deadline deadline,
			 uint64_t *ret_bytes, struct ferry_error *err)
{
	g_autofree char *settings = NULL;
	const int r = drbd_show(resource, deadline, &settings, err);

	if (r < 0 || drbd_find_size_option(settings, volume, ret_bytes) == 0)
		return r;
	return error_fail(err, ENODATA, "%s: drbdsetup show has no size for volume %d", resource,
			  volume);
}

static int get_gi(const char *resource, const struct drbd_volume *vol, const struct drbd_peer *peer,
		  struct ferry_deadline deadline, char **ret_line, struct ferry_error *err)
{
	g_autofree char *id = g_strdup_printf("%d", peer->node_id);
	g_autofree char *volume = g_strdup_printf("%d", vol->volume);
	g_autofree char *minor = g_strdup_printf("%d", vol->minor);

	if (drbd_module_major() == 8)
		return RUN(deadline, ret_line, err, drbd_setup_program(), "get-gi", minor);
	return RUN(deadline, ret_line, err, "drbdsetup", "get-gi", resource, id, volume);
}

int drbd_get_history(const struct drbd_state *state, const struct drbd_peer *peer,
		     struct ferry_deadline deadline, char **ret_history, struct ferry_error *err)
{
	g_autoptr(GString) history = g_string_new(NULL);

	drbd_for_each_volume (volume, state) {
		g_autofree char *line = NULL;
		int r = get_gi(state->resource, volume, peer, deadline, &line, err);

		if (r < 0)
			return r;
		g_string_append(history, g_strchomp(line));
		drbd_for_each_peer (other, state) {
			g_autofree char *others = NULL;

			if (other->node_id == peer->node_id)
				continue;
			r = get_gi(state->resource, volume, other, deadline, &others, err);
			if (r < 0)
				return r;
			g_string_append_printf(history, " %s", g_strchomp(others));
		}
		g_string_append_c(history, '\n');
	}
	*ret_history = g_strdup(history->str);
	return 0;
}

int drbd_begin_generation(const struct drbd_state *state, struct ferry_deadline deadline,
			  struct ferry_error *err)
{
	int r = 0;

	drbd_for_each_volume (volume, state) {
		g_autofree char *minor = g_strdup_printf("%d", volume->minor);

		if (r == 0)
			r = RUN(deadline, NULL, err, "drbdsetup", "new-current-uuid", minor);
	}
	return r;
}

int drbd_two_primaries_get(const char *resource, struct ferry_deadline deadline, bool *ret_allowed,
			   struct ferry_error *err)
{
	ferry_autofree char *text = NULL;
	int r = drbd_show(resource, deadline, &text, err);

	if (r == 0)
		*ret_allowed = dual_allowed_in(text);
	return r;
}

int drbd_minor_of(const char *path)
{
	struct stat st;

	if (stat(path, &st) < 0 || !S_ISBLK(st.st_mode) || major(st.st_rdev) != DRBD_BLOCK_MAJOR)
		return -1;
	return (int)minor(st.st_rdev);
}

int drbd_resource_of(int minor, struct ferry_deadline deadline, char *ret_resource, size_t size,
		     struct ferry_error *err)
{
	ferry_cleanup(run_result_clear) struct run_result res = { 0 };
	int r = run(ARGV(drbd_setup_program(), "events2", "--now"), NULL, deadline, &res, err);

	if (r < 0)
		return r;
	if (res.status != 0)
		r = error_fail(err, EIO, "drbdsetup events2 failed (%d): %s", res.status, res.err);
	else
		r = drbd_find_minor(res.out, minor, ret_resource, size);
	if (r == -ENOENT || r == -ENAMETOOLONG)
		r = error_fail(err, r == -ENOENT ? ENXIO : -r,
			       "/dev/drbd%d: no local DRBD resource has this device", minor);
	return r;
}

int drbd_backing_disk(const char *resource, int volume, struct ferry_deadline deadline,
		      char *ret_path, size_t size, struct ferry_error *err)
{
	struct drbd_conf conf;
	const char *disk;
	int r = drbd_conf_load(resource, deadline, &conf, err);

	if (r < 0)
		return r;
	disk = volume_disk(&conf, volume);
	if (disk[0] != '/' || strlen(disk) >= size)
		return error_fail(err, EIO, "%s/%d: unknown backing device", resource, volume);
	strcpy(ret_path, disk);
	return 0;
}

bool drbd_find_holder(const struct drbd_state *state, char *buf, size_t size)
{
	drbd_for_each_volume (volume, state)
		if (blockdev_holder(DRBD_BLOCK_MAJOR, (unsigned int)volume->minor, buf, size))
			return true;
	return false;
}

static int read_sysfs_u64(int minor, const char *file, uint64_t *ret, struct ferry_error *err)
{
	ferry_autofree char *text = NULL;
	g_autofree char *path = g_strdup_printf("/sys/block/drbd%d/%s", minor, file);
	int r = io_read_file(path, 64, &text, NULL);

	if (r == 0 && sscanf(text, "%" SCNu64, ret) != 1)
		r = -EINVAL;
	if (r < 0)
		return error_fail(err, r == -ENOENT ? ENXIO : -r, "%s: %s", path, strerror(-r));
	return 0;
}

int drbd_device_limits(int minor, uint64_t *ret_bytes, unsigned int *ret_logical_block,
		       struct ferry_error *err)
{
	uint64_t sectors, block;
	int r = read_sysfs_u64(minor, "size", &sectors, err);

	if (r < 0)
		return r;
	r = read_sysfs_u64(minor, "queue/logical_block_size", &block, err);
	if (r < 0)
		return r;
	if (sectors == 0)
		return error_fail(err, ENXIO, "/dev/drbd%d: not attached (size is 0)", minor);
	*ret_bytes = sectors * 512;
	*ret_logical_block = (unsigned int)block;
	return 0;
}

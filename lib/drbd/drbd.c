/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads what a DRBD resource is: its configuration, its state, its devices. */
#include "lib/drbd/drbd.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/drbd/dual.h"
#include "lib/drbd/files.h"
#include "lib/drbd/find.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"

/* "" if CONF does not have that volume. */
static const char *disk_of(const struct drbd_conf *conf, int volume)
{
	for (unsigned int i = 0; i < conf->nvolumes; i++)
		if (conf->volumes[i] == volume)
			return conf->disks[i];
	return "";
}

int drbd_conf_load(const char *resource, struct ferry_deadline deadline, struct drbd_conf *ret_conf,
		   struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct drbd_state state;
	struct drbd_conf conf;
	bool attached = false;
	int r = drbd_get_state(resource, deadline, &state, err);

	if (r < 0)
		return r;
	if (state.nvolumes == 0)
		return drbd_files_read(resource, deadline, ret_conf, err);
	if (drbd_snapshot_read(resource, &conf) < 0 &&
	    drbd_files_read(resource, deadline, &conf, &why) < 0) {
		log_warning("%s: its hosts are unknown: %s", resource, why.text);
		drbd_conf_from_state(&state, &conf);
	}
	*ret_conf = conf;
	/* A start that is under way creates all minors before it attaches the first. */
	for (unsigned int i = 0; i < state.nvolumes; i++)
		attached |= state.volumes[i].disk != DRBD_DISKLESS;
	if (!attached && state.role != DRBD_PRIMARY)
		return 0;
	ret_conf->nvolumes = state.nvolumes;
	for (unsigned int i = 0; i < state.nvolumes; i++) {
		ret_conf->volumes[i] = state.volumes[i].volume;
		ret_conf->minors[i] = state.volumes[i].minor;
		strcpy(ret_conf->disks[i], disk_of(&conf, state.volumes[i].volume));
	}
	return 0;
}

int drbd_module_major(void)
{
	ferry_autofree char *text = NULL;
	int major;

	if (access("/sys/module/drbd", F_OK) < 0 && errno == ENOENT &&
	    access("/sys/module", F_OK) == 0)
		return -ENODEV;
	if (io_read_file("/sys/module/drbd/version", 64, &text, NULL) == 0)
		return sscanf(text, "%d", &major) == 1 ? major : -EINVAL;
	if (io_read_file("/proc/drbd", 65536, &text, NULL) == 0)
		return sscanf(text, "version: %d", &major) == 1 ? major : -EINVAL;
	return -EIO;
}

int drbd_conf_check_local(const struct drbd_conf *conf, struct ferry_error *err)
{
	return drbd_conf_check(conf, drbd_module_major() >= 9, err);
}

const char *drbd_setup_program(void)
{
	static const char *const for_8_4[] = { "/usr/lib/drbd/drbdsetup-84", "/lib/drbd/"
									     "drbdsetup-84" };

	if (drbd_module_major() != 8)
		return "drbdsetup";
	for (size_t i = 0; i < sizeof for_8_4 / sizeof *for_8_4; i++) {
		if (access(for_8_4[i], X_OK) == 0)
			return for_8_4[i];
	}
	return "drbdsetup";
}

static int feed_all(const struct run_result *res, struct drbd_state *state, struct ferry_error *err)
{
	const char *line = res->out, *end = res->out + res->out_len;
	int r = 0;

	while (r == 0 && line < end) {
		const char *newline = memchr(line, '\n', (size_t)(end - line));

		if (!newline)
			newline = end;
		r = drbd_state_feed(state, line, (size_t)(newline - line), err);
		line = newline + 1;
	}
	/* Only a whole dump proves that something is not there. */
	if (r == 0 && !state->initial_done)
		r = error_set(err, OCF_ERR_GENERIC, EPROTO,
			      "drbdsetup events2 --now ended before it told all");
	return r;
}

int drbd_get_state(const char *resource, struct ferry_deadline deadline,
		   struct drbd_state *ret_state, struct ferry_error *err)
{
	const char *const argv[] = { drbd_setup_program(), "events2", "--now",
				     "--statistics",	   resource,  NULL };
	struct run_result res;
	int r;

	drbd_state_init(ret_state, resource);
	if (drbd_module_major() == -ENODEV)
		return 0; /* no module, no resource: proved */
	r = run(argv, NULL, deadline, &res, err);
	if (r < 0)
		return r;
	/* For a missing resource 8.4 dumps nothing; 9 may report it as unknown, by this number. */
	if (res.status == 10 && strstr(res.err, "(158)"))
		r = 0;
	else if (res.status != 0)
		r = error_set(err, OCF_ERR_GENERIC, EIO, "drbdsetup events2 failed (%d): %s",
			      res.status, res.err);
	else
		r = feed_all(&res, ret_state, err);
	run_result_clear(&res);
	return r;
}

int drbd_two_primaries_get(const char *resource, struct ferry_deadline deadline, bool *ret_allowed,
			   struct ferry_error *err)
{
	const char *const argv[] = { drbd_setup_program(), "show", "--show-defaults", resource,
				     NULL };
	struct run_result res;
	int r = run(argv, NULL, deadline, &res, err);

	if (r < 0)
		return r;
	if (res.status != 0)
		r = error_set(err, OCF_ERR_GENERIC, EIO, "drbdsetup show %s failed (%d): %s",
			      resource, res.status, res.err);
	else
		*ret_allowed = dual_allowed_in(res.out);
	run_result_clear(&res);
	return r;
}

int drbd_resource_of(int minor, struct ferry_deadline deadline, char *ret_resource, size_t size,
		     struct ferry_error *err)
{
	const char *const argv[] = { drbd_setup_program(), "events2", "--now", NULL };
	struct run_result res;
	int r = run(argv, NULL, deadline, &res, err);

	if (r < 0)
		return r;
	if (res.status != 0)
		r = error_set(err, OCF_ERR_GENERIC, EIO, "drbdsetup events2 failed (%d): %s",
			      res.status, res.err);
	else
		r = drbd_find_minor(res.out, minor, ret_resource, size);
	if (r == -ENOENT || r == -ENAMETOOLONG)
		error_set(err, OCF_ERR_GENERIC, -r, "no DRBD resource on this node has /dev/drbd%d",
			  minor);
	run_result_clear(&res);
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
	disk = disk_of(&conf, volume);
	if (disk[0] != '/' || strlen(disk) >= size)
		return error_set(err, OCF_ERR_GENERIC, EIO,
				 "the backing device of %s/%d is unknown", resource, volume);
	strcpy(ret_path, disk);
	return 0;
}

static int read_number(int minor, const char *file, uint64_t *ret, struct ferry_error *err)
{
	ferry_autofree char *text = NULL;
	char path[96];
	int r;

	snprintf(path, sizeof path, "/sys/block/drbd%d/%s", minor, file);
	r = io_read_file(path, 64, &text, NULL);
	if (r == 0 && sscanf(text, "%" SCNu64, ret) != 1)
		r = -EINVAL;
	return r < 0 ? error_set(err, OCF_ERR_GENERIC, r == -ENOENT ? ENXIO : -r, "%s: %s", path,
				 strerror(-r))
		     : 0;
}

int drbd_device_limits(int minor, uint64_t *ret_bytes, unsigned int *ret_logical_block,
		       struct ferry_error *err)
{
	uint64_t sectors, block;
	int r = read_number(minor, "size", &sectors, err);

	if (r == 0)
		r = read_number(minor, "queue/logical_block_size", &block, err);
	if (r < 0)
		return r;
	if (sectors == 0)
		return error_set(err, OCF_ERR_GENERIC, ENXIO,
				 "/dev/drbd%d has no size: it is not attached", minor);
	*ret_bytes = sectors * 512;
	*ret_logical_block = (unsigned int)block;
	return 0;
}

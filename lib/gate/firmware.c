/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The replica of the firmware state on DRBD. */
#include "lib/gate/firmware.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "lib/gate/device.h"
#include "lib/util/blockdev.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/util/statefile.h"

#define DIRECT_IO_ALIGNMENT 4096

static const struct statefile lock_file = { STATEFILE_LOCK, ".firmware", name_valid };

struct replica {
	int fd;
	off_t offset;
	void *slots;
};

static void replica_close(struct replica *replica)
{
	cleanup_close(&replica->fd);
	free(replica->slots);
}

static int io_error(const char *resource, int r, struct ferry_error *err)
{
	error_set(err, OCF_ERR_GENERIC, -r, "%s: cannot access the firmware state: %s", resource,
		  strerror(-r));
	return r;
}

/* The area begins where the gate ends, also if the volume has just grown. */
static int replica_read(struct replica *replica, const char *resource, struct ferry_error *err)
{
	struct gate_device gate = { .volume = 0 };
	struct gate_info info;
	char path[NAME_SIZE];
	int r;

	gate_device_name(resource, 0, gate.name, sizeof gate.name);
	r = gate_get_info(&gate, &info, err);
	if (r < 0)
		return r;
	if (info.state != GATE_OPEN || blockdev_path(info.major, info.minor, path, sizeof path) < 0)
		return io_error(resource, -EROFS, err);
	replica->offset = (off_t)info.sectors * 512 + FIRMWARE_OFFSET;
	replica->slots = aligned_alloc(DIRECT_IO_ALIGNMENT, FIRMWARE_SLOTS);
	if (!replica->slots)
		return io_error(resource, -ENOMEM, err);
	replica->fd = open(path, O_RDWR | O_DIRECT | O_DSYNC | O_CLOEXEC);
	if (replica->fd < 0)
		return io_error(resource, errno ? -errno : -EIO, err);
	r = io_pread_all(replica->fd, replica->slots, FIRMWARE_SLOTS, replica->offset);
	return r < 0 ? io_error(resource, r, err) : 0;
}

int gate_firmware_read(const char *resource, const char *uuid, struct firmware_state *ret_state,
		       struct ferry_error *err)
{
	ferry_cleanup(replica_close) struct replica replica = { .fd = -1 };
	int r = replica_read(&replica, resource, err);

	if (r < 0)
		return r;
	*ret_state = firmware_decode(replica.slots, uuid);
	return 0;
}

int gate_firmware_update(const char *resource, const char *uuid,
			 const struct firmware_state *changes, struct ferry_error *err)
{
	ferry_cleanup(firmware_state_clear) struct firmware_state state = { 0 };
	ferry_cleanup(replica_close) struct replica replica = { .fd = -1 };
	int len, r = replica_read(&replica, resource, err);

	if (r < 0)
		return r;
	state = firmware_decode(replica.slots, uuid);
	if (firmware_state_includes(&state, changes))
		return 0;
	for (int i = 0; i < FIRMWARE_FILES; i++) {
		if (!changes->files[i])
			continue;
		g_bytes_unref(state.files[i]);
		state.files[i] = g_bytes_ref(changes->files[i]);
	}
	state.seq++;
	len = firmware_encode(&state, uuid, replica.slots, err);
	if (len < 0)
		return len;
	r = io_pwrite_all(replica.fd, replica.slots, (size_t)len,
			  replica.offset + (off_t)(state.seq % 2) * FIRMWARE_SLOT);
	return r < 0 ? io_error(resource, r, err) : 1;
}

/* A POSIX lock and not statefile_lock(), because it names its holder. */
int gate_replicator_lock(const char *resource, struct ferry_error *err)
{
	g_autofree char *path = statefile_path(&lock_file, resource, err);
	struct flock lock = { .l_type = F_WRLCK };
	ferry_autoclose int fd = -1;

	if (!path)
		return -EINVAL;
	io_make_dirs(lock_file.dir, 0700);
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (fd < 0)
		return error_set(err, OCF_ERR_GENERIC, errno, "%s: %s", path, strerror(errno));
	return fcntl(fd, F_SETLK, &lock) < 0 ? -EBUSY : take_fd(&fd);
}

/* 0 if there is none. Not for the replicator itself, which would lose its lock. */
static pid_t find_replicator(const char *resource)
{
	g_autofree char *path = statefile_path(&lock_file, resource, NULL);
	ferry_autoclose int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	struct flock lock = { .l_type = F_RDLCK };

	if (fd < 0 || fcntl(fd, F_GETLK, &lock) < 0 || lock.l_type == F_UNLCK)
		return 0;
	return lock.l_pid;
}

bool gate_replicator_is_running(const char *resource)
{
	return find_replicator(resource) > 0;
}

void gate_replicator_stop(const char *resource, struct ferry_deadline deadline)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	const pid_t pid = find_replicator(resource);

	if (pid > 0 && proc_terminate(pid, deadline_reserve(deadline, 2, INT32_MAX), &cause) < 0)
		log_warning("%s: cannot stop the firmware replicator: %s", resource, cause.text);
}

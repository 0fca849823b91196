/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The replica of the firmware state on DRBD. */
#include "lib/gate/firmware.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "lib/gate/device.h"
#include "lib/owner/record.h"
#include "lib/util/blockdev.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/json.h"
#include "lib/util/log.h"
#include "lib/util/proc.h"
#include "lib/util/statefile.h"

#define DIRECT_IO_ALIGNMENT 4096
#define SNAPSHOT_TRIES 100
#define DRAIN_POLL_MS 50
#define LAST_COPY_TIMEOUT_MS 10000

static const struct statefile lock_file = { STATEFILE_LOCK, ".firmware", name_valid };

/* Names the local files while they may be newer than the replica. */
static const struct statefile pending_file = { STATEFILE_RUN "/firmware", ".json", name_valid };

/* Local copies, by the domain's UUID, of files that could not be written to the replica. */
static const struct statefile unsaved_files[FIRMWARE_FILES] = {
	[FIRMWARE_NVRAM] = { STATEFILE_LIB "/firmware", ".nvram", uuid_valid },
	[FIRMWARE_TPM] = { STATEFILE_LIB "/firmware", ".tpm", uuid_valid },
};

static const char
	*const file_keys[FIRMWARE_FILES] = { [FIRMWARE_NVRAM] = "nvram", [FIRMWARE_TPM] = "tpm" };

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
	error_errno(err, -r, "%s: cannot access the firmware state", resource);
	return r;
}

static bool has_owner_at(const struct replica *replica, off_t offset)
{
	struct owner_record owner;

	return io_pread_all(replica->fd, replica->slots, OWNER_SLOTS, offset) == 0 &&
	       owner_decode(replica->slots, &owner, NULL, 0) == OWNER_VALID;
}

/*
 * Returns the offset of the owner record's area. On a volume that has grown, the area stays at the
 * gate's end until the record has been relocated.
 */
static off_t find_area(const struct replica *replica, off_t gate_end)
{
	const off_t last = lseek(replica->fd, 0, SEEK_END) - OWNER_AREA;

	if (last > gate_end && !has_owner_at(replica, gate_end) && has_owner_at(replica, last))
		return last;
	return gate_end;
}

/* Open the DRBD device PATH, and read both slots. */
static int replica_open(struct replica *replica, const char *resource, const char *path,
			off_t gate_end, struct ferry_error *err)
{
	int r;

	replica->slots = aligned_alloc(DIRECT_IO_ALIGNMENT, FIRMWARE_SLOTS);
	if (!replica->slots)
		return io_error(resource, -ENOMEM, err);
	replica->fd = open(path, O_RDWR | O_DIRECT | O_DSYNC | O_CLOEXEC);
	if (replica->fd < 0)
		return io_error(resource, errno ? -errno : -EIO, err);
	replica->offset = find_area(replica, gate_end) + FIRMWARE_OFFSET;
	r = io_pread_all(replica->fd, replica->slots, FIRMWARE_SLOTS, replica->offset);
	return r < 0 ? io_error(resource, r, err) : 0;
}

/* Query the gate of volume 0, when no drain keeps it suspended any more, or else at DEADLINE. */
static int await_gate(const char *resource, struct ferry_deadline deadline,
		      struct gate_info *ret_info, struct ferry_error *err)
{
	struct gate_device gate = { .volume = 0 };
	int r;

	gate_device_name(resource, 0, gate.name, sizeof gate.name);
	do
		r = gate_get_info(&gate, ret_info, err);
	while (r == 0 && ret_info->state == GATE_OPEN && ret_info->suspended &&
	       deadline_retry(deadline, DRAIN_POLL_MS));
	return r;
}

static bool maps_replica(const struct gate_info *info)
{
	return info->major != 0 && info->state != GATE_FOREIGN;
}

/* Like replica_open(), for the device behind the gate of volume 0. */
static int replica_read(struct replica *replica, const char *resource, struct ferry_error *err)
{
	struct gate_info info;
	char path[NAME_SIZE];
	/* A drain holds this I/O back too, although it does not pass the gate. */
	const int r = await_gate(resource, deadline_never(), &info, err);

	if (r < 0)
		return r;
	if (!maps_replica(&info) || blockdev_path(info.major, info.minor, path, sizeof path) < 0)
		return io_error(resource, -EROFS, err);
	return replica_open(replica, resource, path, (off_t)info.sectors * 512, err);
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

/* Advance the seq of STATE, and write it to the older slot. */
static int replica_write(const struct replica *replica, const char *resource, const char *uuid,
			 struct firmware_state *state, struct ferry_error *err)
{
	int len, r;

	state->seq++;
	len = firmware_encode(state, uuid, replica->slots, err);
	if (len < 0)
		return len;
	r = io_pwrite_all(replica->fd, replica->slots, (size_t)len,
			  replica->offset + (off_t)(state->seq % 2) * FIRMWARE_SLOT);
	return r < 0 ? io_error(resource, r, err) : 0;
}

/* Store the files of CHANGES, and keep the others. Returns 1, or 0 if none differs. */
static int replica_update(const char *resource, const char *uuid,
			  const struct firmware_state *changes, struct ferry_error *err)
{
	ferry_cleanup(firmware_state_clear) struct firmware_state state = { 0 };
	ferry_cleanup(replica_close) struct replica replica = { .fd = -1 };
	int r = replica_read(&replica, resource, err);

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
	r = replica_write(&replica, resource, uuid, &state, err);
	return r < 0 ? r : 1;
}

int device_firmware_read(const char *path, uint64_t gate_bytes, const char *uuid,
			 struct firmware_state *ret_state, struct ferry_error *err)
{
	ferry_cleanup(replica_close) struct replica replica = { .fd = -1 };
	const int r = replica_open(&replica, path, path, (off_t)gate_bytes, err);

	if (r == 0)
		*ret_state = firmware_decode(replica.slots, uuid);
	return r;
}

int device_firmware_replace(const char *path, uint64_t gate_bytes, const char *uuid,
			    struct firmware_state *state, struct ferry_error *err)
{
	ferry_cleanup(firmware_state_clear) struct firmware_state old = { 0 };
	ferry_cleanup(replica_close) struct replica replica = { .fd = -1 };
	const int r = replica_open(&replica, path, path, (off_t)gate_bytes, err);

	if (r < 0)
		return r;
	old = firmware_decode(replica.slots, uuid);
	state->seq = old.seq;
	return replica_write(&replica, path, uuid, state, err);
}

int firmware_file_open(const char *path, int flags)
{
	ferry_autoclose int fd = open(path, flags | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600);
	struct stat st;

	if (fd < 0 || fstat(fd, &st) < 0)
		return -errno;
	return S_ISREG(st.st_mode) && st.st_nlink <= 1 ? take_fd(&fd) : -EINVAL;
}

int firmware_read_file(const char *path, GBytes **ret_bytes, struct ferry_error *err)
{
	ferry_autoclose int fd = firmware_file_open(path, O_RDONLY);
	g_autofree char *data = NULL;
	size_t len = 0;
	int r = fd < 0 ? fd : io_read_fd(fd, FIRMWARE_FILE_MAX, &data, &len);

	*ret_bytes = r < 0 || len == 0 ? NULL : g_bytes_new_take(take_ptr(data), len);
	if (r < 0 && r != -ENOENT)
		return error_errno(err, -r, "cannot read %s", path);
	return 0;
}

static int read_files(const struct firmware_source *source, struct firmware_state *state,
		      struct ferry_error *err)
{
	int r = 0;

	firmware_state_clear(state);
	for (int i = 0; r == 0 && i < FIRMWARE_FILES; i++)
		if (source->paths[i][0])
			r = firmware_read_file(source->paths[i], &state->files[i], err);
	return r;
}

/*
 * Read the files until two reads are equal, because QEMU writes in place. The result is then the
 * state at one instant, as after a power loss, which UEFI's variable store is made to survive.
 */
static int snapshot_files(const struct firmware_source *source, struct firmware_state *state,
			  struct ferry_error *err)
{
	ferry_cleanup(firmware_state_clear) struct firmware_state again = { 0 };

	for (int i = 0; i < SNAPSHOT_TRIES; i++) {
		int r = read_files(source, state, err);

		if (r < 0)
			return r;
		r = read_files(source, &again, err);
		if (r < 0)
			return r;
		if (firmware_state_includes(state, &again))
			return 0;
		deadline_sleep(deadline_never(), FIRMWARE_SETTLE_MS);
	}
	return error_fail(err, EAGAIN, "the firmware state never stops changing");
}

/*
 * Make the local files durable, which neither QEMU nor swtpm does. After a power loss they could
 * otherwise be older than the replica, and a resumed conversion would overwrite the replica with
 * them. The directories are flushed too, because swtpm replaces its file.
 */
static int flush_files(const struct firmware_source *source, const struct firmware_state *state,
		       struct ferry_error *err)
{
	for (int i = 0; i < FIRMWARE_FILES; i++) {
		g_autofree char *dir = g_path_get_dirname(source->paths[i]);
		ferry_autoclose int fd = -1;
		int r;

		if (!state->files[i])
			continue;
		fd = firmware_file_open(source->paths[i], O_RDONLY);
		if (fd < 0)
			r = fd;
		else if (fsync(fd) < 0)
			r = -errno;
		else
			r = io_sync(dir);
		if (r < 0 && r != -ENOENT) /* libvirt may have deleted it since */
			return error_errno(err, -r, "cannot flush %s", source->paths[i]);
	}
	return 0;
}

int gate_firmware_save(const char *resource, const struct firmware_source *source,
		       struct ferry_error *err)
{
	ferry_cleanup(firmware_state_clear) struct firmware_state state = { 0 };
	int r = snapshot_files(source, &state, err);

	if (r < 0)
		return r;
	r = replica_update(resource, source->uuid, &state, err);
	if (r < 0)
		return r;
	if (r > 0)
		trace_event("firmware-saved", "%s", resource);
	/* Flush last, so that a slow local disk does not delay the replica. */
	return flush_files(source, &state, err);
}

int gate_firmware_set_pending(const char *resource, const struct firmware_source *source,
			      struct ferry_error *err)
{
	json_auto struct json_object *obj = JSON_STRINGS({ "uuid", source->uuid });

	for (int i = 0; i < FIRMWARE_FILES; i++)
		json_add_string(obj, file_keys[i], source->paths[i]);
	return statefile_write_json(&pending_file, resource, obj, err);
}

void gate_firmware_clear_pending(const char *resource)
{
	statefile_remove(&pending_file, resource, NULL);
}

bool gate_firmware_is_pending(const char *resource)
{
	return statefile_exists(&pending_file, resource);
}

void gate_firmware_expire_pending(const char *resource)
{
	struct gate_info info;

	if (gate_firmware_is_pending(resource) &&
	    (await_gate(resource, deadline_in(0), &info, NULL) < 0 || !maps_replica(&info)))
		gate_firmware_clear_pending(resource);
}

struct last_copy {
	const char *resource;
	struct firmware_source source;
};

/* For bounded(). */
static int run_last_copy(void *arg, void *reply, struct ferry_error *err)
{
	const struct last_copy *copy = arg;

	return gate_firmware_save(copy->resource, &copy->source, err);
}

static int keep_file(const struct firmware_source *source, enum firmware_file file, GBytes *bytes,
		     struct ferry_error *err)
{
	g_autofree char *path = statefile_path(&unsaved_files[file], source->uuid, err);
	int r;

	if (!path)
		return -EINVAL;
	r = io_make_way(path);
	if (r < 0)
		return file_error(path, r, err);
	r = statefile_write_len(&unsaved_files[file], source->uuid, g_bytes_get_data(bytes, NULL),
				g_bytes_get_size(bytes), err);
	if (r < 0)
		return r;
	log_error("%s may be newer than its replica; a copy is kept in %s", source->paths[file],
		  path);
	return 0;
}

/* Keep a local copy of the files, because the next boot overwrites them with the older replica. */
static void keep_unsaved(const struct firmware_source *source)
{
	ferry_cleanup(firmware_state_clear) struct firmware_state state = { 0 };
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = read_files(source, &state, &cause);

	for (int i = 0; r == 0 && i < FIRMWARE_FILES; i++)
		if (state.files[i])
			r = keep_file(source, i, state.files[i], &cause);
	if (r < 0)
		log_error("%s", cause.text);
}

/* Copy any pending files to the replica, in place of a replicator that has died, hung or failed. */
static void make_last_copy(const char *resource, struct ferry_deadline deadline)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct last_copy copy = { .resource = resource };
	json_auto struct json_object *obj = NULL;
	struct gate_info info;

	if (statefile_read_json(&pending_file, resource, &obj, NULL) < 0)
		return;
	copy.source.uuid = json_get_string(obj, "uuid");
	for (int i = 0; i < FIRMWARE_FILES; i++)
		copy.source.paths[i] = json_get_string(obj, file_keys[i]);
	await_gate(resource, deadline_half(deadline), &info, NULL);
	if (bounded("saving the firmware state", run_last_copy, &copy, NULL, 0,
		    deadline_min(deadline, LAST_COPY_TIMEOUT_MS), &cause) == 0) {
		gate_firmware_clear_pending(resource);
		return;
	}
	log_error("%s: %s", resource, cause.text);
	keep_unsaved(&copy.source);
	gate_firmware_expire_pending(resource);
}

int gate_replicator_lock(const char *resource, struct ferry_error *err)
{
	return statefile_lock_as_holder(&lock_file, resource, err);
}

bool gate_replicator_is_running(const char *resource)
{
	return statefile_find_holder(&lock_file, resource) > 0;
}

void gate_replicator_stop(const char *resource, struct ferry_deadline deadline)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	const pid_t pid = statefile_find_holder(&lock_file, resource);

	if (pid > 0 && proc_terminate(pid, deadline_half(deadline), &cause) < 0)
		log_warning("%s: cannot stop the firmware replicator: %s", resource, cause.text);
	make_last_copy(resource, deadline_half(deadline));
}

void gate_replicator_interrupt(const char *resource, struct ferry_deadline deadline)
{
	g_autofree char *note = NULL;
	const int r = statefile_read(&pending_file, resource, &note, NULL, NULL);

	gate_replicator_stop(resource, deadline);
	if (r == 0)
		call_or_warn(statefile_write, &pending_file, resource, note);
	gate_firmware_expire_pending(resource);
}

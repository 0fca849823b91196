/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The volume backend of the checkpoint store: one checkpoint on a raw block device. */
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

#include "lib/checkpoint/store_priv.h"
#include "lib/checkpoint/volume_header.h"
#include "lib/owner/disk.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"

#define OWNER_NOTE "Ferry: the owner record is at "
#define OPEN_RETRY_MS 100
#define OPEN_TIMEOUT_MS 5000
#define MANIFEST_OVERHEAD 65536 /* upper bound for a manifest without its chunk list */

struct volume {
	enum volume_state state;
	struct volume_header header;
	char detail[160]; /* explains the state */
	uint64_t size; /* usable bytes */
	uint64_t owner_offset; /* where an owner record belongs */
};

static bool has_checkpoint(const struct volume *volume)
{
	return volume->state == VOLUME_VALID && volume->header.occupied;
}

static int open_volume(const char *path, bool writable, int *ret_fd, struct volume *volume,
		       struct ferry_error *err)
{
	ferry_autoclose int fd =
		open(path, (writable ? O_RDWR : O_RDONLY) | O_NONBLOCK | O_CLOEXEC);
	struct stat st;
	off_t size;

	/* A missing device gives -ENODEV, because -ENOENT means a volume without a checkpoint. */
	if (fd < 0 || fstat(fd, &st) < 0)
		return error_fail(err, errno == ENOENT ? ENODEV : errno,
				  "%s: cannot open checkpoint volume: %s; a DRBD device must be "
				  "Primary",
				  path, strerror(errno));
	if (!S_ISBLK(st.st_mode) && !S_ISREG(st.st_mode))
		return error_fail(err, ENOTBLK, "%s: checkpoint volume is not a block device",
				  path);
	size = lseek(fd, 0, SEEK_END);
	if (size < VOLUME_DATA + OWNER_AREA)
		return error_fail(err, ENOSPC, "%s: checkpoint volume is too small (%lld bytes)",
				  path, (long long)size);
	if (writable && flock(fd, LOCK_EX | LOCK_NB) < 0)
		return error_fail(err, errno == EWOULDBLOCK ? EBUSY : errno,
				  "%s: checkpoint volume is being written by another process",
				  path);
	store_io_direct(fd);
	/* A guest without a gate has its owner record at the end. */
	volume->size = (uint64_t)(size - OWNER_AREA) / STORE_BLOCK * STORE_BLOCK;
	volume->owner_offset = (uint64_t)(size - OWNER_AREA) / 512 * 512;
	*ret_fd = take_fd(&fd);
	return 0;
}

static int read_header(const char *path, int fd, struct volume *volume, struct ferry_error *err)
{
	ferry_autofree unsigned char *buf = store_io_alloc(VOLUME_DATA);
	int r;

	if (!buf)
		return error_fail(err, ENOMEM, "%s: out of memory", path);
	r = store_io_read(fd, buf, VOLUME_HEADERS, 0);
	volume->state = VOLUME_FOREIGN;
	if (r == 0)
		volume->state = volume_header_decode(buf, &volume->header, volume->detail,
						     sizeof volume->detail);
	/* Some file systems leave their first blocks zeroed, so check the whole first MiB. */
	if (r == 0 && volume->state == VOLUME_ABSENT)
		r = store_io_read(fd, buf, VOLUME_DATA, 0);
	if (r < 0)
		return error_errno(err, -r, "%s: cannot read header", path);
	if (volume->state == VOLUME_ABSENT && memcmp(buf, buf + 1, VOLUME_DATA - 1) != 0) {
		volume->state = VOLUME_FOREIGN;
		snprintf(volume->detail, sizeof volume->detail, "first MiB is not zero");
	}
	return 0;
}

/* Open the volume and read its header. The caller closes *RET_FD, even after an error. */
static int load_volume(const char *path, bool writable, int *ret_fd, struct volume *volume,
		       struct ferry_error *err)
{
	int r = open_volume(path, writable, ret_fd, volume, err);

	if (r < 0)
		return r;
	return read_header(path, *ret_fd, volume, err);
}

static int foreign_data_error(const char *path, const struct volume *volume,
			      struct ferry_error *err)
{
	if (volume->state == VOLUME_NEWER)
		return error_fail(err, EBADMSG,
				  "%s: volume was written by a newer release (%s); upgrade Ferry "
				  "on this node",
				  path, volume->detail);
	return error_fail(err, EBADMSG,
			  "%s: volume contains foreign data (%s); to discard it and store "
			  "checkpoints, write zeros over the first MiB",
			  path, volume->detail);
}

static int write_sync(int fd, const void *buf, size_t len, uint64_t offset)
{
	int r = store_io_write(fd, buf, len, offset);

	if (r < 0)
		return r;
	return fsync(fd) < 0 ? -errno : 0;
}

/* Advance the sequence number, write the header to the inactive slot, and sync. */
static int write_header(const char *path, int fd, struct volume_header *header,
			struct ferry_error *err)
{
	_Alignas(STORE_BLOCK) char slot[STORE_BLOCK];
	size_t offset;
	int r;

	header->seq++;
	offset = volume_header_encode(header, slot);
	r = write_sync(fd, slot, STORE_BLOCK, offset);
	if (r < 0)
		return error_errno(err, -r, "%s: cannot write header", path);
	return 0;
}

/* Mark both slots empty, so that losing one sector cannot revive a removed checkpoint. */
static int write_empty(const char *path, int fd, uint64_t *seq, struct ferry_error *err)
{
	struct volume_header header = { .seq = *seq };
	int r = write_header(path, fd, &header, err);

	if (r == 0)
		r = write_header(path, fd, &header, err);
	*seq = header.seq;
	return r;
}

static int load_manifest(const char *path, int fd, const struct volume *volume,
			 struct manifest *ret_manifest, struct ferry_error *err)
{
	const struct volume_header *header = &volume->header;
	ferry_autofree char *json = NULL;
	struct manifest manifest;
	int r;

	if (header->manifest_offset + manifest_padded(header->manifest_len) > volume->size)
		return error_fail(err, EBADMSG, "%s: volume has shrunk; manifest is beyond its end",
				  path);
	json = store_io_alloc(manifest_padded(header->manifest_len));
	if (!json)
		return error_fail(err, ENOMEM, "%s: out of memory reading manifest", path);
	r = store_io_read(fd, json, manifest_padded(header->manifest_len), header->manifest_offset);
	if (r < 0)
		return error_errno(err, -r, "%s: cannot read manifest", path);
	if (XXH3_64bits(json, header->manifest_len) != header->manifest_xxh3)
		return error_fail(err, EBADMSG,
				  "%s: manifest is damaged: checksum differs from header", path);
	r = manifest_from_json(json, header->manifest_len, &manifest, err);
	if (r < 0)
		return error_wrap(err, r, "%s", path);
	if (strcmp(manifest.id, header->id) != 0 ||
	    VOLUME_DATA + manifest.stored_bytes != header->manifest_offset) {
		manifest_clear(&manifest);
		return error_fail(err, EBADMSG, "%s: header does not match manifest", path);
	}
	*ret_manifest = manifest;
	return 0;
}

/* An unreadable checkpoint matches any domain, so that it can be discarded. */
static bool matches_domain(const char *path, int fd, const struct volume *volume,
			   const char *domain)
{
	ferry_cleanup(manifest_clear) struct manifest manifest = { .chunks = NULL };

	if (load_manifest(path, fd, volume, &manifest, NULL) < 0)
		return true;
	return !domain || strcmp(manifest.domain, domain) == 0;
}

/* ---- writing ---- */

/* A save replaces only the guest's own checkpoint, or one that is proved damaged. */
static int check_overwrite(const struct store_writer *writer, const struct volume *volume,
			   struct ferry_error *err)
{
	ferry_cleanup(manifest_clear) struct manifest manifest = { .chunks = NULL };
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r;

	if (!has_checkpoint(volume))
		return 0;
	r = load_manifest(writer->path, writer->fd, volume, &manifest, &cause);
	if (r == -EBADMSG || r == -EINVAL)
		return 0;
	if (r < 0)
		return error_fail(err, EEXIST,
				  "%s; not overwritten: see \"Discard checkpoints\" in "
				  "doc/howto/checkpoints.md",
				  cause.text);
	if (strcmp(manifest.domain, writer->domain) != 0)
		return error_fail(err, EEXIST,
				  "%s: volume holds a checkpoint of %s; use one volume per guest, "
				  "or discard that checkpoint",
				  writer->path, manifest.domain);
	return 0;
}

static int volume_begin(struct store_writer *writer, uint64_t reserve, struct ferry_error *err)
{
	uint64_t needed = VOLUME_DATA + reserve +
			  manifest_padded(reserve / CHUNK_BYTES * 24 + MANIFEST_OVERHEAD);
	struct volume volume;
	int r = load_volume(writer->path, true, &writer->fd, &volume, err);

	if (r < 0)
		return r;
	if (volume.state == VOLUME_FOREIGN || volume.state == VOLUME_NEWER)
		return foreign_data_error(writer->path, &volume, err);
	if (needed > volume.size)
		return error_fail(err, ENOSPC,
				  "%s: not enough space for checkpoint: "
				  "need %" PRIu64 " bytes, have %" PRIu64,
				  writer->path, needed, volume.size);
	r = check_overwrite(writer, &volume, err);
	if (r < 0)
		return r;
	writer->base = VOLUME_DATA;
	writer->size = volume.size;
	writer->seq = volume.header.seq;
	return write_empty(writer->path, writer->fd, &writer->seq, err);
}

static int volume_prepare(struct store_writer *writer, const char *json, size_t len,
			  struct ferry_error *err)
{
	ferry_autofree char *padded = store_io_alloc(manifest_padded(len));
	uint64_t offset = writer->base + writer->written;
	int r;

	if (!padded)
		return error_fail(err, ENOMEM, "out of memory writing manifest");
	if (manifest_padded(len) > writer->size - offset)
		return error_fail(err, ENOSPC,
				  "%s: not enough space for manifest: need %zu bytes at offset "
				  "%" PRIu64,
				  writer->path, len, offset);
	memset(padded, 0, manifest_padded(len));
	memcpy(padded, json, len);
	r = write_sync(writer->fd, padded, manifest_padded(len), offset);
	if (r < 0)
		return error_errno(err, -r, "%s: cannot write checkpoint", writer->path);
	writer->manifest_len = len;
	writer->manifest_xxh3 = XXH3_64bits(json, len);
	return 0;
}

static int volume_commit(struct store_writer *writer, struct ferry_error *err)
{
	struct volume_header header = {
		.seq = writer->seq,
		.occupied = true,
		.manifest_offset = writer->base + writer->written,
		.manifest_len = writer->manifest_len,
		.manifest_xxh3 = writer->manifest_xxh3,
	};
	struct volume volume;
	int r;

	memcpy(header.id, writer->id, sizeof header.id);
	r = write_header(writer->path, writer->fd, &header, err);
	writer->seq = header.seq;
	if (r < 0)
		return r;

	r = read_header(writer->path, writer->fd, &volume, err);
	if (r < 0)
		return r;
	if (volume.state != VOLUME_VALID || volume.header.seq != header.seq ||
	    strcmp(volume.header.id, header.id) != 0)
		return error_fail(err, EIO, "%s: header differs when read back", writer->path);
	return 0;
}

static void volume_abort(struct store_writer *writer)
{
	struct volume volume;

	/*
	 * volume_begin() has marked the volume empty; only a failed commit can have changed that.
	 */
	if (read_header(writer->path, writer->fd, &volume, NULL) == 0 &&
	    volume.state == VOLUME_VALID && !volume.header.occupied &&
	    volume.header.seq == writer->seq)
		return;
	write_empty(writer->path, writer->fd, &writer->seq, NULL);
}

/* ---- lookup ---- */

static int volume_scan(const char *path, const char *domain, store_scan_fn fn, void *arg,
		       struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	ferry_autoclose int fd = -1;
	struct manifest manifest;
	struct volume volume;
	int r = load_volume(path, false, &fd, &volume, err);

	if (r < 0)
		return r;
	if (volume.state == VOLUME_FOREIGN || volume.state == VOLUME_NEWER) {
		foreign_data_error(path, &volume, &cause);
		return fn(arg, "", NULL, &cause);
	}
	if (volume.state == VOLUME_DAMAGED) {
		error_fail(&cause, EBADMSG, "%s: no checkpoint: both headers are damaged (%s)",
			   path, volume.detail);
		return fn(arg, "", NULL, &cause);
	}
	if (volume.state == VOLUME_ABSENT || !volume.header.occupied)
		return 0;
	if (load_manifest(path, fd, &volume, &manifest, &cause) < 0)
		return fn(arg, volume.header.id, NULL, &cause);
	if (!domain || strcmp(manifest.domain, domain) == 0)
		r = fn(arg, manifest.id, &manifest, &cause);
	manifest_clear(&manifest);
	return r;
}

static int volume_open_data(const char *path, const struct manifest *manifest, int *ret_fd,
			    uint64_t *ret_base, struct ferry_error *err)
{
	ferry_autoclose int fd = -1;
	struct volume volume;
	int r = load_volume(path, false, &fd, &volume, err);

	if (r < 0)
		return r;
	if (!has_checkpoint(&volume) || strcmp(volume.header.id, manifest->id) != 0)
		return error_fail(err, EBADMSG, "%s: volume no longer holds checkpoint %s", path,
				  manifest->id);
	if (manifest->stored_bytes > volume.size - VOLUME_DATA)
		return error_fail(err, EBADMSG, "%s: volume is smaller than checkpoint %s", path,
				  manifest->id);
	*ret_fd = take_fd(&fd);
	*ret_base = VOLUME_DATA;
	return 0;
}

/* ---- removing ---- */

/* Remove DOMAIN's checkpoint if it is ID. A NULL argument sets no condition. */
static int volume_remove(const char *path, const char *domain, const char *id,
			 struct ferry_error *err)
{
	ferry_autoclose int fd = -1;
	struct volume volume;
	int r = load_volume(path, true, &fd, &volume, err);

	if (r < 0 || !has_checkpoint(&volume))
		return r;
	if (id && strcmp(volume.header.id, id) != 0)
		return 0;
	if (!matches_domain(path, fd, &volume, domain))
		return 0;
	return write_empty(path, fd, &volume.header.seq, err);
}

static int volume_prune(const char *path, const char *domain, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = volume_remove(path, domain, NULL, &cause);

	if (r == 0 || r == -EBUSY) /* skip a checkpoint that is being written */
		return 0;
	return error_copy(err, &cause);
}

/* ---- the owner record of a guest without a gate ---- */

struct track_request {
	int minor;
	const char *resource;
	struct ferry_deadline deadline;
};

/* Read where the owner record was last seen. *RET_OFFSET is in bytes, or 0 without a note. */
static int read_owner_note(const char *path, int fd, uint64_t *ret_offset, struct ferry_error *err)
{
	_Alignas(STORE_BLOCK) char block[STORE_BLOCK];
	int r = store_io_read(fd, block, STORE_BLOCK, VOLUME_HEADERS);

	*ret_offset = 0;
	if (r < 0)
		return error_errno(err, -r, "%s: cannot read header", path);
	block[STORE_BLOCK - 1] = '\0';
	if (g_str_has_prefix(block, OWNER_NOTE))
		*ret_offset = g_ascii_strtoull(block + strlen(OWNER_NOTE), NULL, 10);
	return 0;
}

/* This takes no lock, because the caller may be in the middle of a save. */
static int write_owner_note(const char *path, struct volume *volume, uint64_t offset,
			    struct ferry_error *err)
{
	_Alignas(STORE_BLOCK) char block[STORE_BLOCK] = "";
	ferry_autoclose int fd = open(path, O_RDWR | O_CLOEXEC);
	int r;

	if (fd < 0)
		return file_error(path, -errno, err);
	store_io_direct(fd);
	/* Without a header, the note would count as foreign data. */
	if (volume->state == VOLUME_ABSENT) {
		r = write_empty(path, fd, &volume->header.seq, err);
		if (r < 0)
			return r;
	}
	snprintf(block, STORE_BLOCK, OWNER_NOTE "%" PRIu64 "\n", offset);
	r = write_sync(fd, block, STORE_BLOCK, VOLUME_HEADERS);
	if (r < 0)
		return error_errno(err, -r, "%s: cannot write header", path);
	return 0;
}

static int track_owner_child(void *arg, void *reply, struct ferry_error *err)
{
	const struct track_request *req = arg;
	g_autofree char *path = g_strdup_printf("/dev/drbd%d", req->minor);
	ferry_autoclose int fd = -1;
	struct owner_reading record;
	struct volume volume;
	uint64_t noted;
	int r = load_volume(path, false, &fd, &volume, err);

	if (r < 0 || volume.state == VOLUME_FOREIGN || volume.state == VOLUME_NEWER)
		return r;
	r = read_owner_note(path, fd, &noted, err);
	if (r < 0 || noted == volume.owner_offset)
		return r;
	/* The volume has grown, so the record is no longer at its end. */
	if (noted > 0 && noted < volume.owner_offset) {
		r = owner_disk_recover(req->minor, req->resource, noted, req->deadline, err);
		if (r < 0)
			return r;
	}
	r = owner_disk_read(req->minor, req->deadline, &record, err);
	if (r < 0 || record.state != OWNER_VALID)
		return r;
	return write_owner_note(path, &volume, volume.owner_offset, err);
}

int store_track_owner(int minor, const char *resource, struct ferry_deadline deadline,
		      struct ferry_error *err)
{
	struct track_request req = { minor, resource, deadline };

	return bounded("locating the owner record", track_owner_child, &req, NULL, 0, deadline,
		       err);
}

static int find_owner_child(void *arg, void *reply, struct ferry_error *err)
{
	const char *path = arg;
	ferry_autoclose int fd = -1;
	struct volume volume;
	int r = open_volume(path, false, &fd, &volume, err);

	if (r < 0)
		return r;
	return read_owner_note(path, fd, reply, err);
}

/* DRBD 9 refuses a nonblocking open with -EAGAIN while a peer changes the resource's state. */
static int find_owner(char *path, struct ferry_deadline deadline, uint64_t *ret_offset)
{
	const struct ferry_deadline retry_deadline = deadline_min(deadline, OPEN_TIMEOUT_MS);

	for (;;) {
		int r = bounded("locating the owner record", find_owner_child, path, ret_offset,
				sizeof *ret_offset, deadline, NULL);

		if (r != -EAGAIN || !deadline_retry(retry_deadline, OPEN_RETRY_MS))
			return r;
	}
}

int store_has_owner(int minor, const char *uuid, struct ferry_deadline deadline)
{
	g_autofree char *path = g_strdup_printf("/dev/drbd%d", minor);
	struct owner_reading record;
	uint64_t noted = 0;
	int r = owner_disk_read(minor, deadline, &record, NULL);

	if (r == 0 && record.state != OWNER_VALID)
		r = find_owner(path, deadline, &noted);
	if (r == 0 && noted > 0)
		r = owner_disk_peek(path, noted + OWNER_AREA, deadline, &record, NULL);
	if (r == -ENOSPC) /* too small for a record */
		return 0;
	if (r == -ENOENT || r == -ENXIO || r == -ENODEV) /* not configured */
		return 0;
	if (r == -EMEDIUMTYPE) /* a Secondary */
		return 0;
	if (r < 0)
		return r;
	return record.state == OWNER_VALID && strcmp(record.owner.uuid, uuid) == 0;
}

const struct store_ops store_volume_ops = {
	.begin = volume_begin,
	.prepare = volume_prepare,
	.commit = volume_commit,
	.abort = volume_abort,
	.scan = volume_scan,
	.open_data = volume_open_data,
	.remove = volume_remove,
	.prune = volume_prune,
};

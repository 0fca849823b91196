/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/transfer/sink.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/util/io.h"
#include "lib/util/ocf.h"

static int write_failed(int r, uint64_t off, struct ferry_error *err)
{
	if (r == -ENOSPC || r == -EDQUOT || r == -EFBIG)
		return error_set(err, OCF_ERR_GENERIC, ENOSPC,
				 "no room is left after %" PRIu64 " bytes", off);
	return error_set(err, OCF_ERR_GENERIC, -r,
			 "the file cannot be written to at %" PRIu64 ": %s", off, strerror(-r));
}

/* Whether [OFF, OFF + LEN) fits the file and its chunks. Only at the file's end may a chunk be
 * short; if the size is not known, the first short chunk sets the end. */
static int check_place(const struct sink *s, uint64_t off, uint64_t len, struct ferry_error *err)
{
	struct table_head *h = s->table->head;
	uint64_t size = h->size == FRAME_SIZE_UNKNOWN ? FRAME_SIZE_MAX : h->size,
		 none = FRAME_SIZE_UNKNOWN;

	if (len == 0 || off % FRAME_CHUNK != 0 || off >= size || len > size - off)
		return error_set(err, OCF_ERR_GENERIC, EBADMSG,
				 "the peer sent %" PRIu64 " bytes at %" PRIu64 " of a file of "
				 "%" PRIu64,
				 len, off, size);
	if (len % FRAME_CHUNK == 0 || off + len == h->size)
		return 0;
	if (h->size == FRAME_SIZE_UNKNOWN &&
	    (atomic_compare_exchange_strong(&h->end, &none, off + len) || none == off + len))
		return 0;
	return error_set(err, OCF_ERR_GENERIC, EBADMSG,
			 "the peer sent a part of a chunk in the middle of the file, at %" PRIu64,
			 off);
}

static int punch(const struct sink *s, uint64_t off, uint64_t len, struct ferry_error *err)
{
	static const unsigned char zeros[SPARSE_PAGE];
	int r;

	do
		r = fallocate(s->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)off,
			      (off_t)len) < 0
			    ? -errno
			    : 0;
	while (r == -EINTR);
	if (r != -EOPNOTSUPP && r != -ENOSYS)
		return r == 0 ? 0 : write_failed(r, off, err);
	/* The file system cannot punch holes: write zeros. */
	for (r = 0; r == 0 && len > 0;) {
		size_t part = len < sizeof zeros ? (size_t)len : sizeof zeros;

		r = io_pwrite_all(s->fd, zeros, part, (off_t)off);
		off += part;
		len -= part;
	}
	return r == 0 ? 0 : write_failed(r, off, err);
}

int sink_data(const struct sink *s, uint64_t off, const struct frame_data *d, unsigned char *buf,
	      struct ferry_error *err)
{
	size_t folded = sparse_length(d->mask, d->extent), at = 0;
	int r = check_place(s, off, d->extent, err);

	if (r < 0)
		return r;
	if (sparse_digest(buf, folded, d->mask) != d->digest)
		return error_set(err, OCF_ERR_GENERIC, EBADMSG,
				 "the chunk at %" PRIu64 " was changed on its way", off);
	for (int page, next = 0; (page = sparse_run(d->mask, d->extent, 1, &next)) >= 0;) {
		size_t from = (size_t)page * SPARSE_PAGE, to = (size_t)next * SPARSE_PAGE;

		if (to > d->extent)
			to = d->extent;
		r = io_pwrite_all(s->fd, buf + at, to - from, (off_t)(off + from));
		if (r < 0)
			return write_failed(r, off + from, err);
		at += to - from;
	}
	for (int page, next = 0;
	     !s->table->head->fresh && (page = sparse_run(d->mask, d->extent, 0, &next)) >= 0;) {
		r = punch(s, off + (uint64_t)page * SPARSE_PAGE,
			  (uint64_t)(next - page) * SPARSE_PAGE, err);
		if (r < 0)
			return r;
	}
	/* Start writing to the disk now, so that the flush at the end has little to do. */
	sync_file_range(s->fd, (off_t)off, (off_t)d->extent, SYNC_FILE_RANGE_WRITE);
	s->table->digests[off / FRAME_CHUNK] = d->digest;
	return 0;
}

int sink_zeros(const struct sink *s, uint64_t off, uint64_t len, struct ferry_error *err)
{
	int r = check_place(s, off, len, err);

	if (r == 0 && (!s->table->head->fresh || s->table->head->full))
		r = punch(s, off, len, err);
	for (uint64_t i = off / FRAME_CHUNK; r == 0 && i * FRAME_CHUNK < off + len; i++)
		s->table->digests[i] = DIGEST_ZEROS;
	return r;
}

/* Digest of LEN bytes at OFF, with zeros for those behind the end of the file. */
static int digest_of(const struct sink *s, uint64_t off, size_t len, unsigned char *buf,
		     uint64_t *ret_digest)
{
	unsigned char mask[SPARSE_MASK];
	ssize_t got = io_pread_upto(s->fd, buf, len, (off_t)off);

	if (got < 0)
		return (int)got;
	memset(buf + got, 0, len - (size_t)got);
	len = sparse_pack(buf, len, mask);
	*ret_digest = sparse_digest(buf, len, mask);
	return 0;
}

int sink_have(const struct sink *s, uint64_t first, size_t n, const unsigned char *asked,
	      unsigned char *buf, unsigned char *ret_bits, struct ferry_error *err)
{
	uint64_t size = s->table->head->size;

	memset(ret_bits, 0, (n + 7) / 8);
	if (n == 0 || first >= s->table->chunks || n > s->table->chunks - first)
		return error_set(err, OCF_ERR_GENERIC, EBADMSG,
				 "the peer asks for chunks that the file has not");
	for (size_t i = 0; i < n; i++) {
		uint64_t off = (first + i) * FRAME_CHUNK, want = frame_u64(asked + 8 * i),
			 digest = DIGEST_MISSING;
		int r;

		if (size != FRAME_SIZE_UNKNOWN && off >= size)
			return error_set(err, OCF_ERR_GENERIC, EBADMSG,
					 "the peer asks for chunks that the file has not");
		r = digest_of(s, off,
			      size != FRAME_SIZE_UNKNOWN && size - off < FRAME_CHUNK
				      ? (size_t)(size - off)
				      : FRAME_CHUNK,
			      buf, &digest);
		/* A chunk that cannot be read is sent again. */
		if (r < 0 || want == DIGEST_MISSING || digest != want)
			continue;
		s->table->digests[first + i] = digest;
		ret_bits[i / 8] |= (unsigned char)(0x80 >> i % 8);
	}
	return 0;
}

int sink_flush(const struct sink *s, struct ferry_error *err)
{
	return fdatasync(s->fd) < 0 ? write_failed(-errno, 0, err) : 0;
}

int sink_check(const struct sink *s, uint64_t size, uint64_t digest, unsigned int share,
	       unsigned int shares, struct ferry_error *err)
{
	const struct table_head *h = s->table->head;
	uint64_t end = h->end, ours = 0;

	if (size > FRAME_SIZE_MAX || (h->size != FRAME_SIZE_UNKNOWN && h->size != size) ||
	    (end != FRAME_SIZE_UNKNOWN && end != size))
		return error_set(err, OCF_ERR_GENERIC, EBADMSG,
				 "the peer says that the file has %" PRIu64 " bytes: it said, or "
				 "sent, something else "
				 "before",
				 size);
	if (table_digest(s->table, size, share, shares, &ours) < 0)
		return error_set(err, OCF_ERR_GENERIC, EBADMSG,
				 "the peer says that it has sent everything, and parts are "
				 "missing");
	if (ours != digest)
		return error_set(err, OCF_ERR_GENERIC, EBADMSG,
				 "what has arrived is not what was sent: its digest differs");
	return 0;
}

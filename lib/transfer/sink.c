/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Validation and storage of received chunks. */
#include "lib/transfer/sink.h"

#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"

static int write_error(int r, uint64_t offset, struct ferry_error *err)
{
	if (r == -ENOSPC || r == -EDQUOT || r == -EFBIG)
		return error_fail(err, ENOSPC, "no space left after %" PRIu64 " bytes", offset);
	return error_errno(err, -r, "write failed at offset %" PRIu64, offset);
}

/*
 * Check that a range is chunk-aligned and within the file. Only the last chunk may be short; if the
 * size is unknown, the first short chunk defines the end.
 */
static int check_range(const struct sink *sink, uint64_t offset, uint64_t len,
		       struct ferry_error *err)
{
	struct table_header *header = sink->table->header;
	uint64_t size = header->size == FRAME_SIZE_UNKNOWN ? FRAME_SIZE_MAX : header->size;
	uint64_t known_end = FRAME_SIZE_UNKNOWN;

	if (len == 0 || offset % FRAME_CHUNK != 0 || offset >= size || len > size - offset)
		return error_fail(err, EBADMSG,
				  "invalid range from peer: %" PRIu64 " bytes at offset %" PRIu64
				  ", file size %" PRIu64,
				  len, offset, size);
	if (len % FRAME_CHUNK == 0 || offset + len == header->size)
		return 0;
	if (header->size == FRAME_SIZE_UNKNOWN &&
	    (atomic_compare_exchange_strong(&header->end, &known_end, offset + len) ||
	     known_end == offset + len))
		return 0;
	return error_fail(err, EBADMSG, "short chunk before end of file, at offset %" PRIu64,
			  offset);
}

static int write_zeros(const struct sink *sink, uint64_t offset, uint64_t len,
		       struct ferry_error *err)
{
	static const unsigned char zeros[SPARSE_PAGE];

	while (len > 0) {
		size_t n = (size_t)MIN(len, sizeof zeros);
		int r = io_pwrite_all(sink->fd, zeros, n, (off_t)offset);

		if (r < 0)
			return write_error(r, offset, err);
		offset += n;
		len -= n;
	}
	return 0;
}

static int punch_hole(const struct sink *sink, uint64_t offset, uint64_t len,
		      struct ferry_error *err)
{
	const int mode = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE;

	while (fallocate(sink->fd, mode, (off_t)offset, (off_t)len) < 0) {
		if (errno == EOPNOTSUPP || errno == ENOSYS)
			return write_zeros(sink, offset, len, err);
		if (errno != EINTR)
			return write_error(-errno, offset, err);
	}
	return 0;
}

int sink_write_data(const struct sink *sink, uint64_t offset, const struct frame_data *data,
		    unsigned char *buf, struct ferry_error *err)
{
	size_t packed_len = sparse_length(data->mask, data->extent), consumed = 0;
	int r = check_range(sink, offset, data->extent, err);

	if (r < 0)
		return r;
	if (sparse_digest(buf, packed_len, data->mask) != data->digest)
		return error_fail(err, EBADMSG,
				  "chunk at offset %" PRIu64 " was corrupted in transit", offset);
	for (int page, next = 0;
	     (page = sparse_next_range(data->mask, data->extent, true, &next)) >= 0;) {
		size_t from = (size_t)page * SPARSE_PAGE;
		size_t to = MIN((size_t)next * SPARSE_PAGE, data->extent);

		r = io_pwrite_all(sink->fd, buf + consumed, to - from, (off_t)(offset + from));
		if (r < 0)
			return write_error(r, offset + from, err);
		consumed += to - from;
	}
	/* A file that is resumed may have old data where this chunk has pages of zeros. */
	for (int page, next = 0;
	     !sink->table->header->was_empty &&
	     (page = sparse_next_range(data->mask, data->extent, false, &next)) >= 0;) {
		r = punch_hole(sink, offset + (uint64_t)page * SPARSE_PAGE,
			       (uint64_t)(next - page) * SPARSE_PAGE, err);
		if (r < 0)
			return r;
	}
	/* Start writeback now, to keep the final sync short. */
	sync_file_range(sink->fd, (off_t)offset, (off_t)data->extent, SYNC_FILE_RANGE_WRITE);
	sink->table->digests[offset / FRAME_CHUNK] = data->digest;
	return 0;
}

int sink_write_zeros(const struct sink *sink, uint64_t offset, uint64_t len,
		     struct ferry_error *err)
{
	const struct table_header *header = sink->table->header;
	int r = check_range(sink, offset, len, err);

	if (r < 0)
		return r;
	/*
	 * In a new file the range reads as zeros already, but preallocated space must be released.
	 */
	if (!header->was_empty || header->preallocated) {
		r = punch_hole(sink, offset, len, err);
		if (r < 0)
			return r;
	}
	for (uint64_t i = offset / FRAME_CHUNK; i * FRAME_CHUNK < offset + len; i++)
		sink->table->digests[i] = DIGEST_ZEROS;
	return 0;
}

/* Compute the digest of LEN bytes at OFFSET. Bytes beyond the end of the file count as zeros. */
static int read_digest(const struct sink *sink, uint64_t offset, size_t len, unsigned char *buf,
		       uint64_t *ret_digest)
{
	unsigned char mask[SPARSE_MASK];
	ssize_t nread = io_pread_upto(sink->fd, buf, len, (off_t)offset);

	if (nread < 0)
		return (int)nread;
	memset(buf + nread, 0, len - (size_t)nread);
	len = sparse_pack(buf, len, mask);
	*ret_digest = sparse_digest(buf, len, mask);
	return 0;
}

int sink_match_chunks(const struct sink *sink, uint64_t first, size_t count,
		      const unsigned char *digests, unsigned char *buf, unsigned char *ret_bitmap,
		      struct ferry_error *err)
{
	uint64_t size = sink->table->header->size;

	memset(ret_bitmap, 0, (count + 7) / 8);
	if (count == 0 || first >= sink->table->chunks || count > sink->table->chunks - first)
		return error_fail(err, EBADMSG, "peer queried chunks beyond end of file");
	for (size_t i = 0; i < count; i++) {
		uint64_t offset = (first + i) * FRAME_CHUNK;
		uint64_t expected = frame_decode_u64(digests + 8 * i);
		uint64_t digest = DIGEST_MISSING;
		int r;

		if (size != FRAME_SIZE_UNKNOWN && offset >= size)
			return error_fail(err, EBADMSG, "peer queried chunks beyond end of file");
		r = read_digest(sink, offset, (size_t)MIN(size - offset, FRAME_CHUNK), buf,
				&digest);
		/* A chunk that cannot be read is sent again. */
		if (r < 0 || expected == DIGEST_MISSING || digest != expected)
			continue;
		sink->table->digests[first + i] = digest;
		ret_bitmap[i / 8] |= (unsigned char)(0x80 >> i % 8);
	}
	return 0;
}

void sink_close(struct sink *sink)
{
	cleanup_close(&sink->fd);
}

int sink_flush(const struct sink *sink, struct ferry_error *err)
{
	if (fdatasync(sink->fd) < 0)
		return write_error(-errno, 0, err);
	return 0;
}

int sink_verify(const struct sink *sink, uint64_t size, uint64_t digest, unsigned int stripe,
		unsigned int stripes, struct ferry_error *err)
{
	const struct table_header *header = sink->table->header;
	uint64_t end = header->end, actual = 0;

	if (size > FRAME_SIZE_MAX || (header->size != FRAME_SIZE_UNKNOWN && header->size != size) ||
	    (end != FRAME_SIZE_UNKNOWN && end != size))
		return error_fail(err, EBADMSG,
				  "final size of %" PRIu64 " bytes contradicts earlier frames",
				  size);
	if (table_digest(sink->table, size, stripe, stripes, &actual) < 0)
		return error_fail(err, EBADMSG, "peer sent FINISH, but chunks are missing");
	if (actual != digest)
		return error_fail(err, EBADMSG, "file digest mismatch");
	return 0;
}

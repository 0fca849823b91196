/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reading and verifying a checkpoint's image. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "lib/checkpoint/pipeline.h"
#include "lib/checkpoint/store_priv.h"
#include "lib/util/cleanup.h"
#include "lib/util/deadline.h"
#include "lib/util/io.h"
#include "lib/util/xxh3.h"

#define WINDOW_SIZE (1024 * 1024)
#define SMALL_CHUNK_MAX (WINDOW_SIZE / 2)

/*
 * A restore retries after an I/O error, which may be temporary. The limit leaves a start enough
 * time to boot the guest if the store is dead.
 */
#define RETRY_TIMEOUT_MS 10000
#define RETRY_INTERVAL_MS 500

/* A checkpoint that was just received is still cached, and can be restored without disk I/O. */
struct page_cache {
	int fd; /* opened without O_DIRECT, or -1 */
	unsigned char *map; /* the whole file, for mincore(2) only */
	uint64_t len;
};

struct image_reader {
	const struct store *store;
	const struct manifest *manifest;
	int fd;
	uint64_t base;
	struct page_cache cache;
	/* Used by the reading thread. */
	uint64_t offset; /* of the next chunk, relative to base */
	unsigned char *window; /* read-ahead buffer for small chunks */
	uint64_t window_offset;
	size_t window_len;
	/* Used by the caller's thread. */
	XXH3_state_t *image_hash;
	int (*write)(void *arg, const void *buf, size_t len);
	void *arg;
};

/* On failure, nothing counts as cached. */
static void page_cache_open(struct page_cache *cache, int direct_fd, uint64_t len)
{
	char path[32];
	void *map;

	snprintf(path, sizeof path, "/proc/self/fd/%d", direct_fd);
	cache->fd = open(path, O_RDONLY | O_CLOEXEC);
	if (cache->fd < 0 || len == 0)
		return;
	map = mmap(NULL, len, PROT_READ, MAP_SHARED, cache->fd, 0);
	if (map == MAP_FAILED)
		return;
	cache->map = map;
	cache->len = len;
}

/* Returns false unless the whole range is cached. */
static bool page_cache_read(const struct page_cache *cache, void *buf, size_t len, uint64_t offset)
{
	const size_t page_size = (size_t)sysconf(_SC_PAGESIZE);
	const uint64_t start = offset / page_size * page_size;
	const uint64_t pages = (offset + len - start + page_size - 1) / page_size;
	unsigned char resident[WINDOW_SIZE / 4096 + 2];

	if (!cache->map || pages > sizeof resident ||
	    mincore(cache->map + start, offset + len - start, resident) < 0)
		return false;
	for (uint64_t i = 0; i < pages; i++)
		if (!(resident[i] & 1))
			return false;
	return io_pread_all(cache->fd, buf, len, (off_t)offset) == 0;
}

static void image_reader_clear(struct image_reader *reader)
{
	if (reader->cache.map)
		munmap(reader->cache.map, reader->cache.len);
	cleanup_close(&reader->cache.fd);
	cleanup_close(&reader->fd);
	free(reader->window);
	XXH3_freeState(reader->image_hash);
}

static int read_at(const struct image_reader *reader, void *buf, size_t len, uint64_t offset,
		   size_t chunk, struct ferry_error *err)
{
	struct ferry_deadline deadline;
	int r;

	if (page_cache_read(&reader->cache, buf, len, offset))
		return 0;
	r = store_io_read(reader->fd, buf, len, reader->base + offset);
	deadline = deadline_in(RETRY_TIMEOUT_MS);
	while (r == -EIO && reader->write && deadline_retry(deadline, RETRY_INTERVAL_MS))
		r = store_io_read(reader->fd, buf, len, reader->base + offset);
	if (r < 0)
		return error_errno(err, -r,
				   "%s: cannot read chunk %zu of checkpoint %s at offset %" PRIu64,
				   reader->store->path, chunk, reader->manifest->id,
				   reader->base + offset);
	return 0;
}

/* Small chunks are read in batches, through the window. */
static int read_small(struct image_reader *reader, struct pipeline_slot *slot, size_t len,
		      struct ferry_error *err)
{
	uint64_t remaining = reader->manifest->stored_bytes - reader->offset;

	if (reader->offset < reader->window_offset ||
	    reader->offset + len > reader->window_offset + reader->window_len) {
		size_t window_len = remaining < WINDOW_SIZE ? (size_t)remaining : WINDOW_SIZE;
		int r;

		reader->window_len = 0;
		r = read_at(reader, reader->window, window_len, reader->offset, slot->index, err);
		if (r < 0)
			return r;
		reader->window_offset = reader->offset;
		reader->window_len = window_len;
	}
	memcpy(slot->in, reader->window + (reader->offset - reader->window_offset), len);
	return 0;
}

static int next_chunk(void *arg, struct pipeline_slot *slot, struct ferry_error *err)
{
	struct image_reader *reader = arg;
	size_t padded;
	int r = 0;

	if (slot->index == reader->manifest->nchunks)
		return 0;
	slot->chunk = reader->manifest->chunks[slot->index];
	slot->len = manifest_chunk_len(reader->manifest, slot->index);
	slot->offset = reader->offset;
	padded = manifest_padded(slot->chunk.stored);
	if (padded > 0 && padded <= SMALL_CHUNK_MAX)
		r = read_small(reader, slot, padded, err);
	if (r < 0)
		return r;
	reader->offset += padded;
	return 1;
}

/* The workers read large chunks themselves, to keep several disk requests in flight. */
static int unpack_chunk(void *arg, struct chunk_codec *codec, struct pipeline_slot *slot,
			struct ferry_error *err)
{
	const struct image_reader *reader = arg;
	size_t padded = manifest_padded(slot->chunk.stored);
	int r = 0;

	if (padded > SMALL_CHUNK_MAX)
		r = read_at(reader, slot->in, padded, slot->offset, slot->index, err);
	if (r < 0)
		return r;
	r = chunk_unpack(codec, slot->in, &slot->chunk, slot->len, slot->out, &slot->data, err);
	return error_wrap(err, r, "chunk %zu of checkpoint %s in %s is damaged", slot->index,
			  reader->manifest->id, reader->store->path);
}

static int deliver_chunk(void *arg, struct pipeline_slot *slot, struct ferry_error *err)
{
	struct image_reader *reader = arg;
	int r;

	XXH3_64bits_update(reader->image_hash, slot->data, slot->len);
	if (slot->index + 1 == reader->manifest->nchunks &&
	    XXH3_64bits_digest(reader->image_hash) != reader->manifest->whole)
		return error_fail(err, EBADMSG,
				  "checkpoint %s in %s: image checksum mismatch, although all "
				  "chunks are valid",
				  reader->manifest->id, reader->store->path);
	if (!reader->write)
		return 0;
	r = reader->write(reader->arg, slot->data, slot->len);
	if (r < 0)
		return error_errno(err, -r, "checkpoint %s: cannot deliver image",
				   reader->manifest->id);
	return 0;
}

int store_read(const struct store *store, const struct manifest *manifest,
	       const struct chunk_mac *mac, int (*write)(void *arg, const void *buf, size_t len),
	       void *arg, struct ferry_error *err)
{
	const struct store_ops *ops = store_get_ops(store);
	ferry_cleanup(image_reader_clear) struct image_reader reader = {
		.store = store,
		.manifest = manifest,
		.fd = -1,
		.cache = { .fd = -1 },
		.write = write,
		.arg = arg,
	};
	const struct pipeline pipeline = {
		.fill = next_chunk,
		.work = unpack_chunk,
		.drain = deliver_chunk,
		.arg = &reader,
		.mac = mac,
	};
	int r = manifest_check(manifest, err);

	if (r < 0)
		return r;
	r = ops->open_data(store->path, manifest, &reader.fd, &reader.base, err);
	if (r < 0)
		return store_mask_estale(r, err);
	/* A caller that only verifies wants to know what is on the disk, not in the cache. */
	if (ops->cache_coherent && write)
		page_cache_open(&reader.cache, reader.fd, manifest->stored_bytes);

	reader.window = store_io_alloc(WINDOW_SIZE);
	reader.image_hash = XXH3_createState();
	if (!reader.window || !reader.image_hash)
		return error_fail(err, ENOMEM, "out of memory reading checkpoint");
	XXH3_64bits_reset(reader.image_hash);
	return store_mask_estale(pipeline_run(&pipeline, err), err);
}

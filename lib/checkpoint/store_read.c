/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads a checkpoint's image from its store, and verifies it on the way. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/checkpoint/pipeline.h"
#include "lib/checkpoint/store_priv.h"
#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"
#include "lib/util/xxh3.h"

#define LARGE (STORE_GATHER / 2)

struct image_reader {
	const struct store *s;
	const struct manifest *m;
	int fd;
	uint64_t base;
	struct store_cached cached;
	/* Used by the reading thread. */
	size_t next;
	uint64_t off; /* in the data, of chunk `next` */
	unsigned char *window; /* STORE_GATHER bytes of the data, for the small chunks */
	uint64_t window_off;
	size_t window_len;
	/* Used by the caller's thread. */
	XXH3_state_t *whole;
	size_t drained;
	int (*write)(void *arg, const void *buf, size_t len);
	void *arg;
};

static int read_at(const struct image_reader *x, void *buf, size_t len, uint64_t off, size_t chunk,
		   struct ferry_error *err)
{
	int r = store_cached_read(&x->cached, buf, len, off)
			? 0
			: store_io_read(x->fd, buf, len, x->base + off);

	return r == 0 ? 0
		      : error_set(err, OCF_ERR_GENERIC, -r,
				  "chunk %zu of checkpoint %s cannot be read from %s at %" PRIu64
				  ": %s",
				  chunk, x->m->id, x->s->path, x->base + off, strerror(-r));
}

/* Small chunks are read here, many at a time. */
static int read_small(struct image_reader *x, void *buf, size_t len, struct ferry_error *err)
{
	uint64_t left = x->m->stored_bytes - x->off;

	if (x->off < x->window_off || x->off + len > x->window_off + x->window_len) {
		size_t want = left < STORE_GATHER ? (size_t)left : STORE_GATHER;
		int r;

		x->window_len = 0;
		r = read_at(x, x->window, want, x->off, x->next, err);
		if (r < 0)
			return r;
		x->window_off = x->off;
		x->window_len = want;
	}
	memcpy(buf, x->window + (x->off - x->window_off), len);
	return 0;
}

static int fill(void *arg, struct pipeline_slot *s, struct ferry_error *err)
{
	struct image_reader *x = arg;
	size_t padded;
	int r = 0;

	if (x->next == x->m->nchunks)
		return 0;
	s->chunk = x->m->chunks[x->next];
	s->len = manifest_chunk_len(x->m, x->next);
	s->off = x->off;
	padded = manifest_padded(s->chunk.stored);
	if (padded > 0 && padded <= LARGE)
		r = read_small(x, s->in, padded, err);
	if (r < 0)
		return r;
	x->off += padded;
	x->next++;
	return 1;
}

/* Large chunks are read by the worker threads, so that the disk gets several requests at a time. */
static int work(void *arg, struct chunk_codec *k, struct pipeline_slot *s, struct ferry_error *err)
{
	const struct image_reader *x = arg;
	size_t padded = manifest_padded(s->chunk.stored);
	int r = padded > LARGE ? read_at(x, s->in, padded, s->off, s->index, err) : 0;

	if (r < 0)
		return r;
	r = chunk_unpack(k, s->in, &s->chunk, s->len, s->out, &s->data, err);
	if (r < 0)
		error_context(err, "chunk %zu of checkpoint %s in %s is damaged", s->index,
			      x->m->id, x->s->path);
	return r;
}

static int drain(void *arg, struct pipeline_slot *s, struct ferry_error *err)
{
	struct image_reader *x = arg;
	int r;

	XXH3_64bits_update(x->whole, s->data, s->len);
	if (++x->drained == x->m->nchunks && XXH3_64bits_digest(x->whole) != x->m->whole)
		return error_set(err, OCF_ERR_GENERIC, EBADMSG,
				 "the whole of checkpoint %s in %s is not what was saved, though "
				 "each of its chunks is: the checksums differ",
				 x->m->id, x->s->path);
	r = x->write ? x->write(x->arg, s->data, s->len) : 0;
	return r < 0 ? error_set(err, OCF_ERR_GENERIC, -r,
				 "the image of checkpoint %s cannot be handed on: %s", x->m->id,
				 strerror(-r))
		     : 0;
}

int store_read(const struct store *store, const struct manifest *manifest,
	       const struct chunk_mac *mac, int (*write)(void *arg, const void *buf, size_t len),
	       void *arg, struct ferry_error *err)
{
	struct image_reader x = { .s = store,
				  .m = manifest,
				  .fd = -1,
				  .cached = { .fd = -1 },
				  .write = write,
				  .arg = arg };
	struct pipeline line = { .fill = fill,
				 .work = work,
				 .drain = drain,
				 .arg = &x,
				 .mac = mac };
	ferry_autoclose int fd = -1;
	int r = manifest_check(manifest, err);

	if (r == 0)
		r = (store->kind == STORE_VOLUME
			     ? store_volume_data
			     : store_dir_data)(store->path, manifest, &fd, &x.base, err);
	if (r < 0)
		return r;
	x.fd = fd;
	/* Without WRITE the caller only verifies, and wants to know what is on the disk, not in the
	 * cache. */
	if (store->kind == STORE_DIRECTORY && write)
		store_cached_open(&x.cached, fd, manifest->stored_bytes);
	x.window = store_io_alloc(STORE_GATHER);
	x.whole = XXH3_createState();
	if (x.window && x.whole) {
		XXH3_64bits_reset(x.whole);
		r = pipeline_run(&line, err);
	} else {
		r = error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory to read a checkpoint");
	}
	store_cached_close(&x.cached);
	free(x.window);
	XXH3_freeState(x.whole);
	return r;
}

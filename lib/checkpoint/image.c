/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writing a memory image stream to a store. */
#include "lib/checkpoint/image.h"

#include <errno.h>

#include "lib/checkpoint/pipeline.h"
#include "lib/util/deadline.h"
#include "lib/util/xxh3.h"

struct packer {
	const struct image_source *src;
	const struct image_opts *opts;
	struct store_writer *writer;
	struct manifest *manifest;
	/* Private to the reading thread until it is joined. */
	XXH3_state_t *image_hash;
	uint64_t bytes;
	int64_t start_ms;
	bool eof;
};

/* Limit the average rate since the first byte, which allows catching up after a stall. */
static void throttle(const struct packer *packer)
{
	int64_t delay_ms;

	if (packer->opts->bandwidth_mib == 0)
		return;
	delay_ms = packer->start_ms +
		   (int64_t)(packer->bytes * 1000 / ((uint64_t)packer->opts->bandwidth_mib << 20)) -
		   now_ms();
	if (delay_ms > 0)
		deadline_sleep(deadline_never(), delay_ms);
}

static int read_chunk(void *arg, struct pipeline_slot *slot, struct ferry_error *err)
{
	struct packer *packer = arg;

	slot->len = 0;
	while (!packer->eof && slot->len < CHUNK_BYTES) {
		ssize_t n = packer->src->read(packer->src->arg, slot->in + slot->len,
					      CHUNK_BYTES - slot->len, err);

		if (n < 0)
			return (int)n;
		if (n == 0)
			packer->eof = true;
		slot->len += (size_t)n;
	}
	if (slot->len == 0)
		return 0;
	if (packer->start_ms == 0)
		packer->start_ms = now_ms();
	XXH3_64bits_update(packer->image_hash, slot->in, slot->len);
	packer->bytes += slot->len;
	throttle(packer);
	return 1;
}

static int pack_chunk(void *arg, struct chunk_codec *codec, struct pipeline_slot *slot,
		      struct ferry_error *err)
{
	const struct packer *packer = arg;

	return chunk_pack(codec, slot->in, slot->len, packer->opts->compress, slot->out,
			  &slot->chunk, &slot->data, err);
}

static int write_chunk(void *arg, struct pipeline_slot *slot, struct ferry_error *err)
{
	struct packer *packer = arg;
	uint64_t padded = manifest_padded(slot->chunk.stored);
	int r = manifest_add(packer->manifest, slot->chunk.digest, slot->chunk.stored, err);

	if (r < 0)
		return r;
	if (slot->data) {
		r = store_put(packer->writer, slot->data, padded, err);
		if (r < 0)
			return r;
	}
	packer->manifest->stored_bytes += padded;
	return 0;
}

int image_pack(const struct image_source *src, const struct image_opts *opts,
	       struct store_writer *writer, struct manifest *manifest, struct ferry_error *err)
{
	struct packer packer = { .src = src,
				 .opts = opts,
				 .writer = writer,
				 .manifest = manifest,
				 .image_hash = XXH3_createState() };
	struct pipeline pipeline = { .workers = opts->threads,
				     .fill = read_chunk,
				     .work = pack_chunk,
				     .drain = write_chunk,
				     .arg = &packer,
				     .mac = opts->mac };
	int r;

	if (!packer.image_hash)
		return error_fail(err, ENOMEM, "out of memory hashing image");
	XXH3_64bits_reset(packer.image_hash);
	manifest->nchunks = 0;
	manifest->stored_bytes = 0;
	manifest->chunk_bytes = CHUNK_BYTES;
	r = pipeline_run(&pipeline, err);
	if (r == 0 && packer.bytes == 0)
		r = error_fail(err, ENODATA, "memory image is empty");
	manifest->image_bytes = packer.bytes;
	manifest->whole = XXH3_64bits_digest(packer.image_hash);
	XXH3_freeState(packer.image_hash);
	return r;
}

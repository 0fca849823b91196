/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One connection's buffers, allocated once: an aligned chunk, with room for its frame's heads
 * before it; a second one for packed data; and zstd's contexts. */
#pragma once

#include <stddef.h>
#include <zstd.h>

#include "lib/util/error.h"

struct room {
	unsigned char *chunk; /* FOLD_ROOM bytes, aligned to a page */
	unsigned char *packed; /* the same; NULL until room_packed() */
	ZSTD_CCtx *pack;
	ZSTD_DCtx *unpack;
};

int room_make(struct room *r, struct ferry_error *e);
void room_free(struct room *r);
/* Both return a length, or 0 on failure (too long, no memory, not zstd). PACK: chunk -> packed,
 * LEVEL of zstd; UNPACK: packed -> chunk, of exactly WANT bytes. */
size_t room_pack(struct room *r, size_t len, int level);
size_t room_unpack(struct room *r, size_t len, size_t want);
int room_packed(struct room *r, struct ferry_error *e);

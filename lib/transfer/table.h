/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which chunks of a file have arrived, or were sent: 8 bytes for each (lib/transfer/sparse.h: 0
 * missing, 1 all zeros, else its digest). The sessions of ferryd that receive one file share its
 * table: a file on tmpfs, named by a token that only the sender of that file is told. All of them
 * may write to it at the same time.
 */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/transfer/frame.h"
#include "lib/util/error.h"

#define TABLE_RUN \
	16 /* chunks that are handed out together: a GET's connections take such runs in turn */

struct table_head {
	uint64_t magic;
	uint64_t size; /* of the file, or FRAME_SIZE_UNKNOWN */
	_Atomic uint64_t end; /* the file's end, as a short chunk has shown it; FRAME_SIZE_UNKNOWN:
				 none came yet */
	uint32_t fresh; /* nothing was there before: what is not written reads as zeros */
	uint32_t full; /* space was allocated for the whole file: zeros must be punched out again */
	struct frame_request want;
};

struct table {
	struct table_head *head;
	_Atomic uint64_t *digests;
	uint64_t chunks; /* how many digests there is room for */
	size_t length; /* of the mapping */
	int fd; /* every user holds a shared flock on it: an unlocked file was left by a crash. -1:
		   none */
	char path[256]; /* "": private to this process */
};

/* For a file of SIZE bytes (FRAME_SIZE_UNKNOWN: up to the largest). RUN: the directory that the
 * sessions share, and *ret_token is filled; NULL: private to this process. */
int table_create(const char *run, const struct frame_request *w, uint64_t size, struct table *ret_t,
		 char ret_token[FRAME_TOKEN_LEN + 1], struct ferry_error *err);
int table_open(const char *run, const char *token, struct table *ret_t, struct ferry_error *err);
/* GONE: remove its file, so that nobody can open it any more. Accepts a table of zeros. */
void table_close(struct table *t, bool gone);

/* Digest over the digests of a file of SIZE bytes, as big-endian numbers, in the runs that SHARE of
 * SHARES has. -ENODATA if one is missing. */
int table_digest(const struct table *t, uint64_t size, unsigned int share, unsigned int shares,
		 uint64_t *ret_digest);

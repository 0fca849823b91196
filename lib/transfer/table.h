/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The digests of the chunks that were received or sent (lib/transfer/sparse.h). Sessions that
 * receive the same file share one table and update it concurrently. It is a file on tmpfs, named
 * by a random token that only the sender learns.
 */
#pragma once

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/transfer/frame.h"
#include "lib/util/error.h"

/* Chunks assigned to a connection at a time. The stripes of a GET take batches in turn. */
#define TABLE_BATCH 16

struct table_header {
	uint64_t magic;
	uint64_t size; /* announced file size, or FRAME_SIZE_UNKNOWN */
	_Atomic uint64_t end; /* file size implied by a short chunk, or FRAME_SIZE_UNKNOWN */
	uint32_t was_empty; /* unwritten ranges read as zeros */
	uint32_t preallocated; /* zero ranges must be punched to release their space */
	struct frame_request request;
};

struct table {
	struct table_header *header; /* NULL: not open */
	_Atomic uint64_t *digests;
	uint64_t chunks; /* capacity of digests */
	size_t length; /* of the mapping */
	int fd; /* holds a shared flock, so an unlocked file is stale; -1 if private */
	char path[256]; /* "" if private */
};

/*
 * Create a table for a file of SIZE bytes, which may be FRAME_SIZE_UNKNOWN. It is stored in RUN_DIR
 * under RET_TOKEN, or is private to this process if RUN_DIR is NULL.
 */
int table_create(const char *run_dir, const struct frame_request *request, uint64_t size,
		 struct table *ret_table, char ret_token[FRAME_TOKEN_LEN + 1],
		 struct ferry_error *err);

/* Open a shared table. Fails with -ENOENT if its transfer has ended. */
int table_open(const char *run_dir, const char *token, struct table *ret_table,
	       struct ferry_error *err);

/* Accepts a table that is not open. */
void table_close(struct table *table);

/* Like table_close(), but also unlink the file, so that no further session can join. */
void table_remove(struct table *table);

/*
 * Compute the file digest (doc/reference/wire-format.md) over STRIPE, out of STRIPES, of a file of
 * SIZE bytes. Fails with -ENODATA if a chunk is missing, or -ENOMEM.
 */
int table_digest(const struct table *table, uint64_t size, unsigned int stripe,
		 unsigned int stripes, uint64_t *ret_digest);

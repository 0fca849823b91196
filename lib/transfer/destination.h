/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Where a file that a peer names is stored, and how it is completed. An incomplete file has a name
 *that cannot be taken for a complete one's:
 *
 *	files		.NAME.part, renamed to NAME at the end
 *	checkpoint	DOMAIN.ID.ram, which is no checkpoint without its manifest; DOMAIN.ID.tmp,
 *renamed to DOMAIN.ID.json when it was checked
 *
 * Whoever writes to a partial file holds a shared flock on it; a new transfer must first get an
 *exclusive one.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "lib/transfer/frame.h"
#include "lib/util/error.h"

struct destination_roots {
	const char *const *stores; /* ends with NULL */
	const char *files;
};

enum destination_kind { DESTINATION_FILE, DESTINATION_RAM, DESTINATION_MANIFEST };

struct destination {
	enum destination_kind kind;
	int dir; /* -1: none */
	char part[256], name[256]; /* names in DIR; for DESTINATION_RAM they are the same */
	char shown[FRAME_NAME_SIZE]; /* of its directory, for messages */
};

/* Find the place for W; MAKE: create its directories. A name cannot lead outside of them: symbolic
 * links in it are not followed. */
int destination_find(const struct destination_roots *p, const struct frame_request *w, bool make,
		     struct destination *ret_p, struct ferry_error *err);
/* The place of a file on this node that the user names. */
int destination_local(const char *path, struct destination *ret_p, struct ferry_error *err);
void destination_close(struct destination *p);

/* Begin the partial file, or with RESUME continue it, and reserve AMOUNT bytes for a file of SIZE,
 * or for one that may grow to AMOUNT. *ret_had: bytes that are already there. *ret_full: space is
 * allocated for every byte. -EBUSY while others write to it, -EEXIST for a checkpoint that is
 * already there. */
int destination_begin(const struct destination *p, bool resume, uint64_t amount, uint64_t size,
		      int *ret_fd, uint64_t *ret_had, bool *ret_full, struct ferry_error *err);
/* Length of the partial file that an earlier try has left; 0: there is none. */
uint64_t destination_partial(const struct destination *p);
/* The partial file that another session of the same transfer has begun. */
int destination_join(const struct destination *p, int *ret_fd, struct ferry_error *err);
/* Complete the file FD, of SIZE bytes: make it durable and give it its final name. A manifest is
 * checked first. */
int destination_commit(const struct destination *p, int fd, uint64_t size, struct ferry_error *err);
void destination_drop(const struct destination *p); /* remove the partial file */
/* The transfer has failed with R: keep the part that the next one can continue from, but free the
 * space reserved for the rest. */
void destination_leave(const struct destination *p, int fd, int r);
/* Open the file for reading. */
int destination_read(const struct destination *p, int *ret_fd, struct ferry_error *err);

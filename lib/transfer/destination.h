/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Maps the name in a request to a local file, and completes that file atomically. A partial file
 * can never be mistaken for a complete one:
 *
 *   ordinary file     .NAME.part, renamed to NAME
 *   checkpoint data   DOMAIN.ID.ram, which is not a checkpoint without its manifest
 *   manifest          DOMAIN.ID.tmp, renamed to DOMAIN.ID.json after validation
 *
 * Every writer holds a shared flock on the partial file. A new transfer must first obtain an
 * exclusive one.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "lib/transfer/frame.h"
#include "lib/util/error.h"
#include "lib/util/ids.h"

struct destination_roots {
	const char *const *stores; /* NULL-terminated; the first is the default */
	const char *files; /* NULL: checkpoints only */
};

enum destination_kind { DESTINATION_FILE, DESTINATION_RAM, DESTINATION_MANIFEST };

struct destination {
	enum destination_kind kind;
	int dir; /* -1: not open */
	char part[256], name[256]; /* partial and final name in dir; equal for DESTINATION_RAM */
	char domain[NAME_SIZE], id[NONCE_SIZE]; /* of a checkpoint */
	char dir_path[FRAME_NAME_SIZE]; /* for messages */
};

/*
 * Resolve REQUEST, creating directories if CREATE is set. The name cannot escape from ROOTS:
 * symbolic links in it are not followed. Release with destination_close().
 */
int destination_find(const struct destination_roots *roots, const struct frame_request *request,
		     bool create, struct destination *ret_dest, struct ferry_error *err);

/* Resolve a PATH given by the local user. */
int destination_local(const char *path, struct destination *ret_dest, struct ferry_error *err);

void destination_close(struct destination *dest);

/*
 * Open and lock the partial file, keeping its content if RESUME is set, and reserve AMOUNT bytes.
 * SIZE is the file's size, or FRAME_SIZE_UNKNOWN if it may grow to AMOUNT. *ret_existing is the
 * length kept; *ret_preallocated says whether the whole file was allocated.
 *
 * Fails with -EBUSY while another transfer writes the file, -EEXIST if the checkpoint is already
 * complete, or -ENOSPC.
 */
int destination_begin(const struct destination *dest, bool resume, uint64_t amount, uint64_t size,
		      int *ret_fd, uint64_t *ret_existing, bool *ret_preallocated,
		      struct ferry_error *err);

/* Length in bytes of the partial file from an earlier attempt, or 0. */
uint64_t destination_partial_size(const struct destination *dest);

/* Open and lock the partial file that another session of the same transfer created. */
int destination_join(const struct destination *dest, int *ret_fd, struct ferry_error *err);

/* Truncate FD to SIZE, sync it and give it its final name. A manifest is validated first. */
int destination_commit(const struct destination *dest, int fd, uint64_t size,
		       struct ferry_error *err);

void destination_remove_partial(const struct destination *dest);

/*
 * Clean up after a transfer failed with RESULT (-errno): keep what can be resumed, and release the
 * rest of the reserved space. Does not close FD.
 */
void destination_abort(const struct destination *dest, int fd, int result);

/* Open the complete file for reading. */
int destination_open_read(const struct destination *dest, int *ret_fd, struct ferry_error *err);

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Where checkpoints are kept. Two kinds:
 *
 * a directory: DOMAIN.ID.ram holds the chunks, DOMAIN.ID.json the manifest, written last by rename.
 * Accessible to root alone (0700, 0600).
 *
 * a volume, a block device used raw: two header slots, written in turn with a sequence number and a
 * checksum (lib/checkpoint/volume_header.h); the data from VOLUME_DATA on, the manifest's text
 * behind it. A header gives place, length and XXH3 of the manifest, or says "empty". A volume holds
 * one checkpoint: writing a new one begins with the header "empty", which removes the old one even
 * if the new one then fails. On a Primary only. Ferry never writes to a volume whose first MiB is
 * neither zeros nor Ferry's, or that holds another domain's checkpoint, or one that is unreadable
 * or of a newer format. The last MiB is left alone: a guest without a gate has its stamp there.
 *
 * Files are written and read past the page cache (O_DIRECT) if the file system allows it, except
 * that a restore uses what it finds in the cache. All calls may block for as long as the disk does.
 * Errors: 0 or -errno with OCF_ERR_GENERIC; -ENOSPC if there is not enough room, -EPERM for a
 * directory that others can write to, -EEXIST for a volume with another domain's checkpoint, -EBUSY
 * if a running process is writing the same.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/checkpoint/chunk.h"
#include "lib/checkpoint/manifest.h"
#include "lib/util/error.h"

enum store_kind { STORE_DIRECTORY, STORE_VOLUME };

struct store {
	enum store_kind kind;
	const char *path; /* the directory (made if it is missing), or the block device */
};

/* ---- writing ---- */
/* How many bytes are free in the directory DIR, which is made if it is missing; 0 if it cannot take
 * a checkpoint at all. */
uint64_t store_dir_free_space(const char *dir);
struct store_writer;
/* Begin checkpoint ID of DOMAIN and reserve RESERVE bytes for it (fallocate; a volume: its size).
 * With -ENOSPC, ERR says how many bytes are needed and how many there are, and nothing is left
 * behind. */
int store_begin(const struct store *store, const char *domain, const char *id, uint64_t reserve,
		struct store_writer **ret_n, struct ferry_error *err);
/* Append LEN bytes, a multiple of STORE_BLOCK, from a buffer that is aligned to STORE_BLOCK. A
 * later call may report the failure. */
int store_put(struct store_writer *writer, const void *buf, size_t len, struct ferry_error *err);
/* FN is called, by the thread that writes, each time another LEN bytes of the data, those at BUF,
 * can be read from the store; BYTES is the total so far. */
typedef void (*store_append_fn)(void *arg, const void *buf, size_t len, uint64_t bytes);
void store_watch(struct store_writer *writer, store_append_fn fn, void *arg);
/* Write data and manifest to the disk, so that they would survive a crash. The checkpoint does not
 * exist yet, and WRITER is still the caller's. */
int store_prepare(struct store_writer *writer, const struct manifest *manifest,
		  struct ferry_error *err);
/* The last step, a rename or one header: from here on the checkpoint exists. Calls store_prepare()
 * with MANIFEST if the caller has not. Frees WRITER, also on failure, which leaves nothing behind.
 */
int store_commit(struct store_writer *writer, const struct manifest *manifest,
		 struct ferry_error *err);
/* Give up: remove what was written and free WRITER. Accepts NULL. */
void store_abort(struct store_writer *writer);

/* ---- reading ---- */
/* Call EACH for every checkpoint of DOMAIN (NULL: of all). For a file that should be a manifest and
 * is not, MANIFEST is NULL and WHY is filled. EACH returns 0 to go on. A directory that does not
 * exist has no checkpoints. */
int store_each(const struct store *store, const char *domain,
	       int (*each)(void *arg, const char *id, const struct manifest *manifest,
			   const struct ferry_error *why),
	       void *arg, struct ferry_error *err);
/* The checkpoint ID (NULL: the one of the highest epoch, then the latest) of DOMAIN; the caller
 * clears *ret_m. -ENOENT if there is none. If there are only unreadable ones, another -errno says
 * why: never -ENOENT for what could not be read. */
int store_find(const struct store *store, const char *domain, const char *id,
	       struct manifest *ret_m, struct ferry_error *err);
/* A checkpoint for which ACCEPTS returns -errno counts as unreadable, so it hides no other. */
struct store_filter {
	int (*accepts)(const void *arg, const struct manifest *m, struct ferry_error *e);
	const void *arg;
};
/* The checkpoint that suits the guest UUID best (manifest_preferred()). FILTER may be NULL. */
int store_find_for(const struct store *store, const char *domain, const char *uuid,
		   const struct store_filter *filter, struct manifest *ret_m,
		   struct ferry_error *err);
/*
 * Read the image of MANIFEST, in order: each chunk is verified before WRITE (may be NULL) gets it,
 * and the whole at the end (before WRITE gets the last chunk). -EBADMSG names the chunk. WRITE is
 * called in the caller's thread; 0, or -errno to stop. Other threads read ahead, unpack and verify.
 * MAC comes from keyring_verify(); NULL if MANIFEST is not signed.
 */
int store_read(const struct store *store, const struct manifest *manifest,
	       const struct chunk_mac *mac, int (*write)(void *arg, const void *buf, size_t len),
	       void *arg, struct ferry_error *err);
/* Remove checkpoint ID of DOMAIN, its manifest first. 0 also if it is not there; -EBUSY while it is
 * being written. */
int store_remove(const struct store *store, const char *domain, const char *id,
		 struct ferry_error *err);
/* Remove the checkpoints of DOMAIN whose epoch is at most EPOCH, except KEEP (may be NULL). A
 * checkpoint whose manifest cannot be read or parsed is kept, with a warning. Also removes data
 * without a manifest that no running process is writing. Adds the number of checkpoints removed to
 * *ret_gone (may be NULL). Continues after a failure, and returns the first. */
int store_expire(const struct store *store, const char *domain, uint64_t epoch, const char *keep,
		 size_t *ret_gone, struct ferry_error *err);
/* Remove every checkpoint of DOMAIN except KEEP (NULL: all), and data without a manifest that no
 * running process is writing. */
int store_prune(const struct store *store, const char *domain, const char *keep,
		struct ferry_error *err);

/*
 * The selection behind store_find() and store_find_for(), for callers that list a remote store
 * themselves. Set the criteria and zero the rest.
 */
struct store_pick {
	const char *id; /* accept only this checkpoint; may be NULL */
	const char *uuid; /* prefer this guest's checkpoints; may be NULL */
	const struct store_filter *filter; /* may be NULL */

	struct manifest best;
	bool found;
	struct ferry_error cause; /* from the first unreadable checkpoint */
};

/*
 * Offer a checkpoint to PICK, a struct store_pick. For an unreadable one, pass a NULL MANIFEST
 * and the CAUSE. May steal MANIFEST's chunks; the caller still clears it. Returns 0.
 */
int store_pick_one(void *pick, const char *id, struct manifest *manifest,
		   const struct ferry_error *cause);

/* Release PICK. Returns SCAN_RESULT if that is negative, otherwise as store_find(). */
int store_pick_end(struct store_pick *pick, int scan_result, const char *path, const char *domain,
		   struct manifest *ret_manifest, struct ferry_error *err);

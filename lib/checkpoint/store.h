/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checkpoint stores. There are two backends.
 *
 * A directory (mode 0700, files 0600) has the chunks in DOMAIN.ID.ram and the manifest in
 * DOMAIN.ID.json, which is renamed into place last.
 *
 * A volume is a raw block device (with DRBD, usable only on the Primary): a header
 * (volume_header.h), the chunks at VOLUME_DATA, then the manifest. It holds one checkpoint.
 * Beginning a new one marks the volume empty, so the old one is lost even if the save fails. A save
 * never overwrites foreign data in the first MiB, another domain's checkpoint, or one that is
 * unreadable or of a newer format. The last MiB is reserved for the owner record of a guest without
 * a gate.
 *
 * I/O is direct where the file system allows, but a restore uses pages that are already cached. Any
 * call may block on the disk.
 *
 * Functions return 0, or -errno with OCF_ERR_GENERIC: -ENOSPC if the store is full, -EPERM for a
 * directory that others can write to, -EEXIST for a volume with another domain's checkpoint, -EBUSY
 * if another process is writing the checkpoint.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/checkpoint/chunk.h"
#include "lib/checkpoint/manifest.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"

enum store_kind { STORE_DIRECTORY, STORE_VOLUME };

struct store {
	enum store_kind kind;
	const char *path; /* directory (created on demand) or block device */
};

/* Free bytes in DIR, which is created if missing. Returns 0 if DIR is unusable as a store. */
uint64_t store_dir_free_space(const char *dir);

struct store_writer;

/*
 * Start writing checkpoint ID of DOMAIN, reserving RESERVE bytes. On -ENOSPC nothing is left
 * behind, and ERR gives the required and available sizes. Release *ret_writer with store_commit()
 * or store_abort().
 */
int store_begin(const struct store *store, const char *domain, const char *id, uint64_t reserve,
		struct store_writer **ret_writer, struct ferry_error *err);

/*
 * Append data. BUF and LEN must be aligned to STORE_BLOCK. Writes are buffered, so a later call may
 * report the failure.
 */
int store_put(struct store_writer *writer, const void *buf, size_t len, struct ferry_error *err);

/*
 * Called in the writing thread once the LEN bytes at BUF are readable from the store. BYTES is the
 * total so far.
 */
typedef void (*store_append_fn)(void *arg, const void *buf, size_t len, uint64_t bytes);

void store_watch(struct store_writer *writer, store_append_fn fn, void *arg);

/*
 * Make data and manifest durable, without making the checkpoint visible. The caller keeps WRITER.
 */
int store_prepare(struct store_writer *writer, const struct manifest *manifest,
		  struct ferry_error *err);

/*
 * Atomically make the checkpoint visible, calling store_prepare() first if necessary. Always frees
 * WRITER; a failure leaves nothing behind.
 */
int store_commit(struct store_writer *writer, const struct manifest *manifest,
		 struct ferry_error *err);

/* Remove what was written and free WRITER, which may be NULL. */
void store_abort(struct store_writer *writer);

/* If the manifest is unreadable, MANIFEST is NULL and CAUSE is set. Return 0 to continue. */
typedef int (*store_each_fn)(void *arg, const char *id, const struct manifest *manifest,
			     const struct ferry_error *cause);

/* Call FN for each checkpoint of DOMAIN (NULL: all domains). A missing directory is empty. */
int store_each(const struct store *store, const char *domain, store_each_fn fn, void *arg,
	       struct ferry_error *err);

/*
 * Find checkpoint ID of DOMAIN, or the newest (manifest_newer()) if ID is NULL. The caller clears
 * *ret_manifest. -ENOENT means that none exists: if there are only unreadable ones, the error of
 * the first is returned.
 */
int store_find(const struct store *store, const char *domain, const char *id,
	       struct manifest *ret_manifest, struct ferry_error *err);

/*
 * A checkpoint for which ACCEPTS returns -errno counts as unreadable, so an older one can be chosen
 * in its place.
 */
struct store_filter {
	int (*accepts)(const void *arg, const struct manifest *manifest, struct ferry_error *err);
	const void *arg;
};

/* As store_find(), selecting by manifest_preferred() for UUID. FILTER may be NULL. */
int store_find_for(const struct store *store, const char *domain, const char *uuid,
		   const struct store_filter *filter, struct manifest *ret_manifest,
		   struct ferry_error *err);

/*
 * Verify the image and pass it to WRITE in order. Each chunk is verified before delivery, and the
 * image checksum before delivery of the last chunk; a mismatch is -EBADMSG.
 *
 * WRITE runs in the calling thread and returns 0 or -errno; pass NULL to verify only. MAC comes
 * from keyring_verify(), or is NULL for an unsigned manifest.
 */
int store_read(const struct store *store, const struct manifest *manifest,
	       const struct chunk_mac *mac, int (*write)(void *arg, const void *buf, size_t len),
	       void *arg, struct ferry_error *err);

/*
 * Whether the error R is the checkpoint's own, so that a retry is pointless: -EINVAL, -EBADMSG,
 * -ESTALE (older than its disk) or -EPROTONOSUPPORT (newer format). Errors of libvirt are not,
 * because they may be transient.
 */
bool checkpoint_is_unusable(int r);

/* Remove checkpoint ID of DOMAIN if it exists. Returns -EBUSY while it is being written. */
int store_remove(const struct store *store, const char *domain, const char *id,
		 struct ferry_error *err);

/*
 * Whether listing the store fails or hangs; the cause is logged. A directory that is merely missing
 * is not dead.
 */
bool store_is_dead(const struct store *store, const char *domain, struct ferry_deadline deadline);

/*
 * Remove the checkpoints of DOMAIN whose epoch is at most EPOCH, except KEEP (may be NULL). A
 * checkpoint whose manifest cannot be read or parsed is kept, with a warning. Also removes data
 * without a manifest that no running process is writing. Continues after a failure, and returns the
 * first.
 *
 * Unless UUID is "", the checkpoints of other guests with the same name are kept.
 */
int store_expire(const struct store *store, const char *domain, const char *uuid, uint64_t epoch,
		 const char *keep, struct ferry_error *err);

/*
 * Remove the checkpoints that SAVED makes redundant: those of earlier epochs, as store_expire()
 * does, and those of the same instance. ORIGIN is the ID of the checkpoint from which that instance
 * was restored, or "".
 */
int store_supersede(const struct store *store, const struct manifest *saved, const char *origin,
		    struct ferry_error *err);

/* Remove every checkpoint of DOMAIN, and data without a manifest that no process is writing. */
int store_prune(const struct store *store, const char *domain, struct ferry_error *err);

/*
 * The subdirectory for a replica that is to replace a damaged checkpoint, or NULL for a volume. The
 * caller frees it. store_expire() and store_prune() also remove what a killed process has left
 * there.
 */
char *store_staging_path(const struct store *store, const char *domain);

/* The guest whose checkpoints store_discard() removes, and what it has found. */
struct store_discard {
	char uuid[UUID_SIZE]; /* of the guest; if "", it is taken from the checkpoints */
	uint64_t epoch; /* raised to the epoch of the guest's newest checkpoint */
	bool has_namesake; /* set if another guest of the same name has a checkpoint */

	/*
	 * If NODE is set, remove only what that node has saved, or the checkpoint ORIGIN (may be
	 * NULL), and fail with -ENOTUNIQ if those are several. The store may be shared.
	 */
	const char *node, *origin;
	char id[NONCE_SIZE]; /* set to the ID of the checkpoint that matches */
	unsigned int count; /* increased by the number of checkpoints that match */
};

/*
 * Remove one guest's checkpoints from N stores. Unreadable ones are removed too, unless another
 * guest of the same name has a checkpoint. Fails with -ENOTUNIQ if there is such a guest and
 * GUEST->uuid is not set.
 */
int store_discard(const struct store *stores, int n, const char *domain,
		  struct store_discard *guest, struct ferry_error *err);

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
 * Offer a checkpoint to ARG, a struct store_pick. For an unreadable one, pass a NULL MANIFEST
 * and the CAUSE. May steal MANIFEST's chunks; the caller still clears it. Returns 0.
 */
int store_pick_one(void *arg, const char *id, struct manifest *manifest,
		   const struct ferry_error *cause);

/* Release PICK. Returns SCAN_RESULT if that is negative, otherwise as store_find(). */
int store_pick_end(struct store_pick *pick, int scan_result, const char *path, const char *domain,
		   struct manifest *ret_manifest, struct ferry_error *err);

/*
 * For the checkpoint volume /dev/drbdMINOR of a guest without a gate: if it has grown, move the
 * owner record to its end. The record's offset is noted as a line of text in the block after the
 * volume's headers, where every node finds it. Nothing is written to a volume without a record.
 */
int store_track_owner(int minor, const char *resource, struct ferry_deadline deadline,
		      struct ferry_error *err);

/*
 * Returns 1 if /dev/drbdMINOR has an owner record of the guest UUID, at its end or where
 * store_track_owner() has noted it. Returns 0 if it has none, is not configured, or refuses to be
 * read because it is Secondary. Returns -errno if the answer is unknown.
 */
int store_has_owner(int minor, const char *uuid, struct ferry_deadline deadline);

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The ownership protocol: decide whether an instance of a guest may run on its disk, and resume it.
 * It is independent of what kind of guest that is.
 *
 * Failed migrations and checkpoints can leave several instances of one guest. Before one runs, it
 * claims a new epoch, which makes all others stale:
 *
 *   1. write a new nonce to its run metadata, as "claim";
 *   2. write the owner record with that nonce and the next epoch, durably;
 *   3. resume it;
 *   4. set its run metadata to "running", with the new epoch and nonce.
 *
 * If this is interrupted at any point, calling owner_resume() again completes it.
 *
 * Functions return 0 or -errno. -EKEYREJECTED means that the instance must not run; its memory is
 * kept, and ERR has a hint for the administrator.
 */
#pragma once

#include "lib/owner/store.h"
#include "lib/owner/verdict.h"

/*
 * This hint names a procedure and not a command: Pacemaker's retries leave checkpoints on every
 * node, so discarding one instance is not enough.
 */
#define OWNER_REFUSED_HINT "see \"Memory that is refused\" in doc/howto/recover.md"

/* A snapshot of the local instance. Take a new one for each call. */
struct owner_guest {
	const struct owner_guest_ops *ops;
	void *opaque;
	const char *name;
	const char *uuid;
	const char *state_name; /* for messages */
	struct run_meta meta;
	bool running;
	bool user_paused; /* paused, but not by Ferry */
	/* The instance is known to be the guest, but a reboot has dropped its run metadata. */
	bool rebooted;
};

struct owner_guest_ops {
	/* Replace the run metadata atomically. It must be saved and migrated with the memory. */
	int (*set_meta)(const struct owner_guest *guest, const struct run_meta *meta,
			struct ferry_error *err);
	int (*resume)(const struct owner_guest *guest, struct ferry_error *err);
	int (*suspend)(const struct owner_guest *guest, struct ferry_error *err);

	/* Destroy a stale instance, and wait until it can no longer write. */
	int (*destroy)(const struct owner_guest *guest, struct ferry_error *err);

	/* After destroy(): create a reserved instance, and update GUEST to describe it. */
	int (*recreate)(struct owner_guest *guest, struct ferry_error *err);

	/* For hints: the command that discards an instance, up to the guest's name. */
	const char *discard_command;
};

struct owner_policy {
	bool stale_fails; /* on_stale=fail: do not boot instead of resuming a checkpoint */
	const char *restored_from; /* the checkpoint store; NULL if the instance was not restored */
};

/*
 * Act on verdict_of(): claim an epoch and resume GUEST, replace it and boot from the disk, or
 * refuse. A pause by the user is preserved. *RET_VERDICT (optional) is set when a verdict is acted
 * on, so not for a guest that already runs in its own epoch.
 */
int owner_resume(const struct owner_store *store, struct owner_guest *guest,
		 const struct owner_policy *policy, enum verdict *ret_verdict,
		 struct ferry_error *err);

/* Resume a held or reserved guest for which no owner record is kept. */
int owner_resume_untracked(const struct owner_guest *guest, struct ferry_error *err);

/*
 * Claim a new epoch for GUEST, which must own the disk already. This makes any instance stale that
 * a failed migration has left behind.
 */
int owner_reclaim(const struct owner_store *store, const struct owner_guest *guest,
		  struct ferry_error *err);

/*
 * Make a running GUEST the owner, in a new epoch, unless the record names it already. The guest may
 * have been started without a record, or the CIB may have been reset. This is for shared storage,
 * where only the cluster knows which instance should run. Returns -EEXIST if GUEST has run metadata
 * and the record is another guest's.
 *
 * A guest that its user has paused is registered only if no epoch has begun yet, or if it has
 * rebooted. The caller must then know that no other node has an instance. Any other paused guest is
 * left alone.
 */
int owner_register(const struct owner_store *store, const struct owner_guest *guest,
		   struct ferry_error *err);

/*
 * Make all instances and checkpoints stale, by beginning an epoch that none of them owns. Call this
 * if GUEST may have written to the disk without a claim. Does nothing if no epoch has ever begun.
 */
int owner_invalidate(const struct owner_store *store, const struct owner_guest *guest,
		     struct ferry_error *err);

/*
 * Like owner_invalidate(), but only if the present epoch has ended with a checkpoint or a hold.
 * Call this if something other than the owner may have written to the disk. An instance that is
 * running on another node keeps its epoch.
 */
int owner_revoke_saved(const struct owner_store *store, const struct owner_guest *guest,
		       struct ferry_error *err);

/*
 * Resolve an interrupted claim in META. If the claim has reached the record, complete step 2, and
 * change META to describe an instance that is held in the claimed epoch. Otherwise, and after an
 * error, META is unchanged.
 */
int owner_settle_claim(const struct owner_store *store, struct run_meta *meta,
		       struct ferry_error *err);

/* Mark GUEST as held in its current epoch, and suspend it. STORE is NULL if it is unavailable. */
int owner_hold(const struct owner_store *store, const struct owner_guest *guest,
	       struct ferry_error *err);

/*
 * Give GUEST and its record on DRBD a new nonce, within the same epoch. Call this when the guest
 * has just been held after running on this node. Does nothing unless GUEST owns the disk.
 *
 * A replica or snapshot that was separated from the disk while the guest ran has the old nonce, but
 * lacks the last writes. The new nonce is written after those, so the memory cannot resume on such
 * a copy.
 *
 * This takes steps 1, 2 and 4 of a claim. GUEST still owns the disk if one of them fails.
 */
int owner_seal(const struct owner_store *store, const struct owner_guest *guest,
	       struct ferry_error *err);

/*
 * Name a checkpoint of the held instance META in the record, for on_stale at the next start. Does
 * nothing unless that instance owns the record's epoch.
 */
int owner_add_checkpoint(const struct owner_store *store, const struct run_meta *meta,
			 const char *id, const char *store_name, struct ferry_error *err);

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether an instance of the guest may run on its disk, given run metadata and owner record.
 *
 * An instance may run if and only if the record's nonce is its own (or its claim), or the handoff
 * token names its migration. A token ends the epoch: an instance with the record's nonce then still
 * has the memory that was handed off only if it was held during the migration, not if it is marked
 * running. A provisional token (record.h) does not end the epoch, and lets a migrated instance run
 * only together with the source's confirmation.
 *
 * The record is read after the promotion, and "unreadable" is never "absent". No other node can
 * write it while this one is Primary, so a missing token cannot appear later.
 *
 * Every resume advances the epoch, with a new nonce: a migration whose reply was lost may have
 * duplicated a paused instance with its metadata, and nothing else makes that duplicate stale.
 */
#pragma once

#include <stdbool.h>

#include "lib/owner/record.h"
#include "lib/owner/run_metadata.h"

/* What is known about an instance. owner_resume() acts on it. */
enum verdict {
	/* The record has its claim: that was interrupted, and the instance may have run since. */
	VERDICT_RUN_CLAIMED,
	/* Its nonce is the record's. */
	VERDICT_RUN_ORIGINAL,
	/* The handoff token names its migration. */
	VERDICT_RUN_SUCCESSOR,
	/* It has never run. */
	VERDICT_BOOT,
	/* It has never run, but a token names a successor, which the start must search for. */
	VERDICT_BOOT_UNCLAIMED,
	/* Provably older than the disk. Before booting instead, check for an unclaimed token. */
	VERDICT_STALE,
	/* Migrated in the record's epoch, without a token: the source may have the original. */
	VERDICT_UNDECIDED,
	/* The disk is older than the memory, or has diverged: the administrator must decide. */
	VERDICT_OLD_DISK,
	/* The record has another guest's UUID, or there is no valid run metadata. */
	VERDICT_FOREIGN,
};
#define VERDICT_COUNT (VERDICT_FOREIGN + 1)

/* Whether the owner record names the instance, or its claim. */
static inline bool verdict_is_owner(enum verdict verdict)
{
	return verdict == VERDICT_RUN_ORIGINAL || verdict == VERDICT_RUN_CLAIMED;
}

/* UUID is the guest's. OWNER is NULL if absent; its resource and domain are not checked. */
enum verdict verdict_of(const struct run_meta *meta, const char *uuid,
			const struct owner_record *owner);

const char *verdict_name(enum verdict verdict);

/*
 * Whether a guest resumed on VERDICT was paused for longer than a switchover, so that its clock is
 * behind. RESTORED: it comes from a checkpoint. Pass VERDICT_FOREIGN if no verdict was needed.
 */
bool verdict_clock_behind(enum verdict verdict, bool restored);

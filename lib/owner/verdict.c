/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The decision table of the ownership protocol. */
/* Pure: no I/O, no clock. */
#include "lib/owner/verdict.h"

#include <string.h>

/* An empty id is unset, and matches nothing. */
static bool same_id(const char *a, const char *b)
{
	return a[0] != '\0' && strcmp(a, b) == 0;
}

static bool is_successor(const struct owner_record *owner, const struct run_meta *meta)
{
	if (owner->token.provisional && !meta->confirmed)
		return false;
	return owner->has_token && meta->state == RUN_META_HELD &&
	       owner->token.epoch == owner->epoch && owner->token.epoch == meta->epoch &&
	       same_id(meta->migration, owner->token.migration);
}

/* A reserved instance has no memory that could be stale. */
static enum verdict verdict_reserved(const struct run_meta *meta, const struct owner_record *owner)
{
	if (!owner)
		return VERDICT_BOOT;
	if (owner->has_token)
		return VERDICT_BOOT_UNCLAIMED;
	/* A claim was interrupted, possibly after the resume: the guest may have run. */
	if (owner->epoch > 0 && same_id(meta->claim, owner->nonce))
		return VERDICT_RUN_CLAIMED;
	return VERDICT_BOOT;
}

/* Judge an instance that is held or running. */
static enum verdict verdict_with_memory(const struct run_meta *meta,
					const struct owner_record *owner)
{
	if (!owner || owner->epoch == 0 || meta->epoch == 0)
		return VERDICT_OLD_DISK;
	if (is_successor(owner, meta))
		return VERDICT_RUN_SUCCESSOR;
	if (same_id(meta->claim, owner->nonce)) {
		/* A claim begins the next epoch; owner_seal() of an original stays in the same. */
		const bool sealed = meta->nonce[0] && owner->epoch == meta->epoch;

		if (!sealed && owner->epoch != meta->epoch + 1)
			return VERDICT_OLD_DISK;
		/*
		 * A final token is written only once the instance that ran in the claimed epoch is
		 * provably gone, so this one would be a leftover.
		 */
		return owner_has_final_token(owner) ? VERDICT_STALE : VERDICT_RUN_CLAIMED;
	}
	/* A migrated instance never qualifies by nonce. */
	if (meta->migration[0] == '\0' && same_id(meta->nonce, owner->nonce)) {
		if (owner->epoch != meta->epoch)
			return VERDICT_OLD_DISK;
		/*
		 * A final token means that the running instance is gone. One that was held during
		 * the migration has not run since, so it has the memory that was handed off.
		 */
		if (owner_has_final_token(owner) && meta->state == RUN_META_RUNNING)
			return VERDICT_STALE;
		return VERDICT_RUN_ORIGINAL;
	}
	if (meta->epoch != owner->epoch)
		return meta->epoch < owner->epoch ? VERDICT_STALE : VERDICT_OLD_DISK;
	/*
	 * An original with the same epoch but another nonce has diverged, and the token says
	 * nothing about it. Of an epoch's migrated instances, only the successor may run.
	 */
	if (meta->migration[0] == '\0')
		return VERDICT_OLD_DISK;
	return owner_has_final_token(owner) ? VERDICT_STALE : VERDICT_UNDECIDED;
}

enum verdict verdict_of(const struct run_meta *meta, const char *uuid,
			const struct owner_record *owner)
{
	if (meta->state == RUN_META_NONE || !run_meta_valid(meta) ||
	    (owner && !same_id(owner->uuid, uuid)))
		return VERDICT_FOREIGN;
	if (meta->state == RUN_META_RESERVED)
		return verdict_reserved(meta, owner);
	return verdict_with_memory(meta, owner);
}

const char *verdict_name(enum verdict verdict)
{
	static const char *const names[VERDICT_COUNT] = {
		[VERDICT_RUN_CLAIMED] = "run-claimed",
		[VERDICT_RUN_ORIGINAL] = "run-original",
		[VERDICT_RUN_SUCCESSOR] = "run-successor",
		[VERDICT_BOOT] = "boot",
		[VERDICT_BOOT_UNCLAIMED] = "boot-unclaimed",
		[VERDICT_STALE] = "stale",
		[VERDICT_UNDECIDED] = "undecided",
		[VERDICT_OLD_DISK] = "old-disk",
		[VERDICT_FOREIGN] = "foreign",
	};

	return (unsigned int)verdict < VERDICT_COUNT ? names[verdict] : "unknown";
}

bool verdict_clock_behind(enum verdict verdict, bool restored)
{
	switch (verdict) {
	case VERDICT_RUN_CLAIMED:
	case VERDICT_RUN_ORIGINAL:
		return true;
	case VERDICT_RUN_SUCCESSOR: /* migrated live, unless it was saved before it ran */
	case VERDICT_FOREIGN:
		return restored;
	default:
		return false; /* a guest that boots reads the hardware clock */
	}
}

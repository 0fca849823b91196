/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
#include "lib/owner/verdict.h"

#include <string.h>

/* An empty string is the absence of an identity, so it equals nothing. */
static bool same_id(const char *a, const char *b)
{
	return a[0] != '\0' && strcmp(a, b) == 0;
}

static bool certificate_names(const struct owner_record *owner, const struct run_meta *meta)
{
	return owner->has_token && meta->state == RUN_META_HELD &&
	       owner->token.epoch == owner->epoch && owner->token.epoch == meta->epoch &&
	       same_id(meta->move, owner->token.move);
}

/* The copy has never run, so it has no memory to judge. */
static enum verdict verdict_reserved(const struct run_meta *meta, const struct owner_record *owner)
{
	if (!owner)
		return VERDICT_BOOT;
	if (owner->has_token)
		return VERDICT_BOOT_UNCLAIMED;
	/* If Ferry died right after it resumed the guest, the mark is unchanged, but the guest may
	 * have run. */
	if (owner->epoch > 0 && same_id(meta->claim, owner->nonce))
		return VERDICT_RUN_CLAIMED;
	return VERDICT_BOOT;
}

/* The copy holds memory: it is HELD or RUNNING. */
static enum verdict verdict_memory(const struct run_meta *meta, const struct owner_record *owner)
{
	if (!owner || owner->epoch == 0 || meta->epoch == 0)
		return VERDICT_OLD_DISK;
	if (certificate_names(owner, meta))
		return VERDICT_RUN_SUCCESSOR;
	if (same_id(meta->claim, owner->nonce)) {
		if (owner->epoch != meta->epoch + 1)
			return VERDICT_OLD_DISK;
		/* The claimed run has ended with a move, which is certified only once the copy that
		 * ran is proved gone: this one is a leftover. */
		return owner->has_token ? VERDICT_STALE : VERDICT_RUN_CLAIMED;
	}
	/* An arrived copy's nonce, should it have one, is not its own. */
	if (meta->move[0] == '\0' && same_id(meta->nonce, owner->nonce)) {
		if (owner->epoch != meta->epoch)
			return VERDICT_OLD_DISK;
		/* A certificate says that the copy which ran is gone. A copy that was held when it
		 * was sent on has not run since, so its memory is what the certificate hands over.
		 */
		if (owner->has_token && meta->state == RUN_META_RUNNING)
			return VERDICT_STALE;
		return VERDICT_RUN_ORIGINAL;
	}
	if (meta->epoch != owner->epoch)
		return meta->epoch < owner->epoch ? VERDICT_STALE : VERDICT_OLD_DISK;
	/* An original of the same epoch with another nonce has another history, which this
	 * certificate says nothing about. Of the arrived copies of one run, the certificate names
	 * the only one that may run. */
	if (meta->move[0] == '\0')
		return VERDICT_OLD_DISK;
	return owner->has_token ? VERDICT_STALE : VERDICT_UNDECIDED;
}

enum verdict verdict_of(const struct run_meta *meta, const char *uuid,
			const struct owner_record *owner)
{
	if (meta->state == RUN_META_NONE || !run_meta_valid(meta) ||
	    (owner && !same_id(owner->uuid, uuid)))
		return VERDICT_FOREIGN;
	return meta->state == RUN_META_RESERVED ? verdict_reserved(meta, owner)
						: verdict_memory(meta, owner);
}

const char *verdict_name(enum verdict v)
{
	switch (v) {
	case VERDICT_RUN_CLAIMED:
		return "run-claimed";
	case VERDICT_RUN_ORIGINAL:
		return "run-original";
	case VERDICT_RUN_SUCCESSOR:
		return "run-certified";
	case VERDICT_BOOT:
		return "boot";
	case VERDICT_BOOT_UNCLAIMED:
		return "boot-unclaimed";
	case VERDICT_STALE:
		return "stale";
	case VERDICT_UNDECIDED:
		return "undecided";
	case VERDICT_OLD_DISK:
		return "old-disk";
	case VERDICT_FOREIGN:
		return "foreign";
	}
	return "unknown";
}

bool verdict_clock_behind(enum verdict v, bool restored)
{
	switch (v) {
	case VERDICT_RUN_CLAIMED:
	case VERDICT_RUN_ORIGINAL:
		return true;
	case VERDICT_RUN_SUCCESSOR: /* it arrived live, unless it was saved before it ran */
	case VERDICT_FOREIGN:
		return restored;
	default:
		return false; /* a guest that boots reads the hardware clock */
	}
}

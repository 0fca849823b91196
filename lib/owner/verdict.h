/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * May this copy of the guest run on this disk? A pure table over mark and stamp.
 *
 * The rule: a copy may run iff the stamp's nonce is its own (or the one claimed for it), or the
 * stamp's certificate names its move. A certificate ends the run: of the copies with the stamp's
 * nonce, only one that was held when it was sent on still has the memory that the certificate hands
 * over; one marked running has not. The stamp is read after the promotion (unreadable is never
 * "absent"); while this node is Primary nobody else can write it, so a certificate that is not
 * there now will not appear.
 *
 * Before any copy is resumed, the epoch is advanced, with a fresh nonce: a paused copy may have
 * been sent elsewhere with its mark (a move whose reply was lost), and only advancing the stamp
 * makes that other copy stale.
 */
#pragma once

#include <stdbool.h>

#include "lib/owner/record.h"
#include "lib/owner/run_metadata.h"

enum verdict {
	VERDICT_RUN_CLAIMED, /* its claim is the stamp's nonce: the stamp was advanced for it
			      * already, and it may have run since. If it is still paused: put nonce
			      * = claim and the stamp's epoch into the mark, then as RUN_ORIGINAL */
	VERDICT_RUN_ORIGINAL, /* its nonce is the stamp's: advance the epoch, resume */
	VERDICT_RUN_SUCCESSOR, /* the certificate names its move: advance the epoch, resume */
	VERDICT_BOOT, /* never run: advance, resume */
	VERDICT_BOOT_UNCLAIMED, /* never run, but a certificate names a copy that nobody claimed:
				 * that copy must be looked for (vm's start does) before this one
				 * boots */
	VERDICT_STALE, /* proved older than the disk: discard it; the boot from the disk is then
			* judged anew, as a reserved copy, because there may be an unclaimed
			* certificate */
	VERDICT_UNDECIDED, /* same epoch, no certificate: the source may know more */
	VERDICT_OLD_DISK, /* the disk is older than this memory, or has another history (same epoch,
			   * other nonce), or they contradict each other: keep it paused, an
			   * administrator must decide */
	VERDICT_FOREIGN, /* another guest's stamp (the uuid differs), or no mark at all */
};
#define VERDICTS (VERDICT_FOREIGN + 1)

/* OWNER is NULL if the area is fresh (OWNER_ABSENT). UUID is the guest's. The caller checks that
 * the stamp is for its resource and domain. */
enum verdict verdict_of(const struct run_meta *meta, const char *uuid,
			const struct owner_record *owner);
const char *verdict_name(enum verdict v);
/* Whether a guest that was resumed by V had been paused for longer than a switchover, so that its
 * clock is behind. RESTORED: its memory came from a checkpoint. V is VERDICT_FOREIGN if there was
 * nothing to decide. */
bool verdict_clock_behind(enum verdict v, bool restored);

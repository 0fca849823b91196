/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reconciliation of the two owner records of a guest on shared storage.
 *
 * Without DRBD the record is kept in the CIB, where epochs are claimed, and in a sidecar file next
 * to the disk image, if there is one. The CIB has the latest claim, but can be rolled back by a
 * restore from backup or when partitions merge. The sidecar file shares the fate of the disk.
 * Memory is trusted to match the disk only while the two agree.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "lib/owner/record.h"
#include "lib/owner/run_metadata.h"

/*
 * Combine CIB and FILE (NULL if missing) into the record to pass to verdict_of() with META and
 * UUID. Returns false if there is none.
 *
 * CONFLICT is empty unless they contradict each other or META. In that case *RET_OWNER has no nonce
 * and an epoch later than any known: all memory is stale, and a boot continues from there. It still
 * names the last checkpoint.
 */
bool owner_reconcile(const struct owner_record *cib, const struct owner_record *file,
		     const struct run_meta *meta, const char *uuid, struct owner_record *ret_owner,
		     char *conflict, size_t conflict_size);

/*
 * Whether NEXT may replace CURRENT (NULL if absent) in the CIB. An epoch is claimed once; after
 * that only its checkpoint may be added.
 */
bool owner_may_replace(const struct owner_record *current, const struct owner_record *next);

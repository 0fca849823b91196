/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reconciliation of the owner records in the CIB and in the sidecar file. */
/* Pure: no I/O, no clock. */
#include "lib/owner/reconcile.h"

#include <stdio.h>
#include <string.h>

static bool same_claim(const struct owner_record *a, const struct owner_record *b)
{
	return a->epoch == b->epoch && strcmp(a->nonce, b->nonce) == 0 &&
	       strcmp(a->uuid, b->uuid) == 0;
}

/* Whether META's claim reached the CIB but not the file, which still has META's own epoch. */
static bool claim_interrupted(const struct owner_record *cib, const struct owner_record *file,
			      const struct run_meta *meta)
{
	return meta->claim[0] && strcmp(meta->claim, cib->nonce) == 0 &&
	       meta->epoch == file->epoch && strcmp(meta->nonce, file->nonce) == 0;
}

/* Returns a description, or NULL if there is no conflict. */
static const char *find_conflict(const struct owner_record *cib, const struct owner_record *file,
				 const struct run_meta *meta)
{
	if (!cib && !file)
		return meta->epoch > 0 ? "the CIB has no owner record" : NULL;
	if (!cib)
		return "the disk has a sidecar file, but no owner record is in the CIB";
	if (meta->epoch > cib->epoch)
		return "the memory has a later epoch: the CIB was rolled back";
	if (meta->epoch > 0 && meta->epoch == cib->epoch && strcmp(meta->nonce, cib->nonce) != 0)
		return "the epoch was claimed twice, in a partitioned cluster";
	if (!cib->has_sidecar)
		return file ? "the disk has a sidecar file that the CIB does not expect" : NULL;
	if (!file)
		return "the sidecar file is missing; is this another disk?";
	/* A backup from while the guest ran has the same nonce, but lacks the checkpoint. */
	if ((same_claim(cib, file) && (file->saved || !cib->saved)) ||
	    claim_interrupted(cib, file, meta))
		return NULL;
	if (file->epoch > cib->epoch)
		return "the sidecar file has a later epoch: the CIB was rolled back, or the guest "
		       "was started without the cluster";
	return "the sidecar file is out of date; was the disk restored from a backup?";
}

bool owner_reconcile(const struct owner_record *cib, const struct owner_record *file,
		     const struct run_meta *meta, const char *uuid, struct owner_record *ret_owner,
		     char *conflict, size_t conflict_size)
{
	const char *reason = find_conflict(cib, file, meta);
	const struct owner_record *newer = !cib || (file && file->epoch > cib->epoch) ? file : cib;

	snprintf(conflict, conflict_size, "%s", reason ? reason : "");
	memset(ret_owner, 0, sizeof *ret_owner);
	if (newer)
		*ret_owner = reason ? *newer : *cib;
	if (!reason)
		return newer != NULL;
	if (meta->epoch > ret_owner->epoch)
		ret_owner->epoch = meta->epoch;
	ret_owner->epoch++;
	ret_owner->nonce[0] = '\0';
	ret_owner->has_token = false;
	snprintf(ret_owner->uuid, sizeof ret_owner->uuid, "%s", uuid);
	return true;
}

bool owner_may_replace(const struct owner_record *current, const struct owner_record *next)
{
	return !current || next->epoch > current->epoch ||
	       (same_claim(current, next) && next->saved && !current->saved);
}

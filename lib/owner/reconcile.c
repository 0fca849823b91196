/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
#include "lib/owner/reconcile.h"

#include <stdio.h>
#include <string.h>

static bool same_run(const struct owner_record *a, const struct owner_record *b)
{
	return a->epoch == b->epoch && strcmp(a->nonce, b->nonce) == 0 &&
	       strcmp(a->uuid, b->uuid) == 0;
}

/* Whether the CIB's run was claimed for this memory, but the claim was interrupted before the file
 * was written, which still names the memory's own run. */
static bool cut_short(const struct owner_record *cib, const struct owner_record *file,
		      const struct run_meta *meta)
{
	return meta->claim[0] && strcmp(meta->claim, cib->nonce) == 0 &&
	       meta->epoch == file->epoch && strcmp(meta->nonce, file->nonce) == 0;
}

/* How they contradict each other, in words; NULL if they do not. */
static const char *doubt(const struct owner_record *cib, const struct owner_record *file,
			 const struct run_meta *meta)
{
	if (!cib && !file)
		return meta->epoch > 0 ? "the cluster knows of no run of this guest" : NULL;
	if (!cib)
		return "beside its disk is the stamp of a run that the cluster does not know";
	if (meta->epoch > cib->epoch)
		return "the cluster knows only of runs before that of this memory: its "
		       "configuration was set back";
	if (meta->epoch > 0 && meta->epoch == cib->epoch && strcmp(meta->nonce, cib->nonce) != 0)
		return "the run of this memory was claimed twice, in a cluster that was split";
	if (!cib->beside)
		return file ? "beside its disk is a stamp that the cluster does not know of" : NULL;
	if (!file)
		return "beside its disk is no stamp any more: is it another disk?";
	if (same_run(cib, file) || cut_short(cib, file, meta))
		return NULL;
	return file->epoch > cib->epoch ? "its disk has been run later than the cluster knows: the "
					  "cluster's configuration was set back"
					: "the stamp beside its disk is not that of the last run: "
					  "was the disk restored from a backup?";
}

bool owner_reconcile(const struct owner_record *cib, const struct owner_record *file,
		     const struct run_meta *meta, const char *uuid, struct owner_record *ret_owner,
		     char *why, size_t why_size)
{
	const char *what = doubt(cib, file, meta);
	const struct owner_record *newer = !cib || (file && file->epoch > cib->epoch) ? file : cib;

	snprintf(why, why_size, "%s", what ? what : "");
	memset(ret_owner, 0, sizeof *ret_owner);
	if (newer)
		*ret_owner = what ? *newer : *cib;
	if (!what)
		return newer != NULL;
	if (meta->epoch > ret_owner->epoch)
		ret_owner->epoch = meta->epoch;
	ret_owner->epoch++;
	ret_owner->nonce[0] = '\0';
	ret_owner->has_token = false;
	snprintf(ret_owner->uuid, sizeof ret_owner->uuid, "%s", uuid);
	return true;
}

bool owner_may_replace(const struct owner_record *have, const struct owner_record *next)
{
	return !have || next->epoch > have->epoch ||
	       (same_run(have, next) && next->saved && !have->saved);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/owner/reconcile.h"

#include <stdio.h>
#include <string.h>

static bool same_run(const struct stamp *a, const struct stamp *b)
{
	return a->epoch == b->epoch && strcmp(a->nonce, b->nonce) == 0 &&
	       strcmp(a->uuid, b->uuid) == 0;
}

/* Whether the CIB's run was claimed for this memory, but the claim was interrupted before the file
 * was written, which still names the memory's own run. */
static bool cut_short(const struct stamp *cib, const struct stamp *file, const struct mark *m)
{
	return m->claim[0] && strcmp(m->claim, cib->nonce) == 0 && m->epoch == file->epoch &&
	       strcmp(m->nonce, file->nonce) == 0;
}

/* How they contradict each other, in words; NULL if they do not. */
static const char *doubt(const struct stamp *cib, const struct stamp *file, const struct mark *m)
{
	if (!cib && !file)
		return m->epoch > 0 ? "the cluster knows of no run of this guest" : NULL;
	if (!cib)
		return "beside its disk is the stamp of a run that the cluster does not know";
	if (m->epoch > cib->epoch)
		return "the cluster knows only of runs before that of this memory: its "
		       "configuration was set back";
	if (m->epoch > 0 && m->epoch == cib->epoch && strcmp(m->nonce, cib->nonce) != 0)
		return "the run of this memory was claimed twice, in a cluster that was split";
	if (!cib->beside)
		return file ? "beside its disk is a stamp that the cluster does not know of" : NULL;
	if (!file)
		return "beside its disk is no stamp any more: is it another disk?";
	if (same_run(cib, file) || cut_short(cib, file, m))
		return NULL;
	return file->epoch > cib->epoch ? "its disk has been run later than the cluster knows: the "
					  "cluster's configuration was set back"
					: "the stamp beside its disk is not that of the last run: "
					  "was the disk restored from a backup?";
}

bool twin_stamp_join(const struct stamp *cib, const struct stamp *file, const struct mark *m,
		     const char *uuid, struct stamp *ret_stamp, char *why, size_t why_size)
{
	const char *what = doubt(cib, file, m);
	const struct stamp *newer = !cib || (file && file->epoch > cib->epoch) ? file : cib;

	snprintf(why, why_size, "%s", what ? what : "");
	memset(ret_stamp, 0, sizeof *ret_stamp);
	if (newer)
		*ret_stamp = what ? *newer : *cib;
	if (!what)
		return newer != NULL;
	if (m->epoch > ret_stamp->epoch)
		ret_stamp->epoch = m->epoch;
	ret_stamp->epoch++;
	ret_stamp->nonce[0] = '\0';
	ret_stamp->certified = false;
	snprintf(ret_stamp->uuid, sizeof ret_stamp->uuid, "%s", uuid);
	return true;
}

bool twin_stamp_follows(const struct stamp *have, const struct stamp *next)
{
	return !have || next->epoch > have->epoch ||
	       (same_run(have, next) && next->saved && !have->saved);
}

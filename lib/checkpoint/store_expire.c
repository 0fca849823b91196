/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Removes checkpoints that a later run, or a later save, has made useless. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/checkpoint/store_dir.h"
#include "lib/checkpoint/store_priv.h"
#include "lib/util/log.h"

#define SOME 8 /* checkpoints are listed and removed in batches of this size */

struct old {
	const char *keep;
	uint64_t epoch;
	size_t n;
	char ids[SOME][NONCE_SIZE];
};

static int note(void *arg, const char *id, const struct manifest *manifest,
		const struct ferry_error *why)
{
	struct old *o = arg;

	/* Its epoch is unknown, so it may be the only copy of the newest memory. */
	if (!manifest) {
		log_warning("checkpoint %s is not pruned: %s; see ferry-vm checkpoint discard", id,
			    why->text);
		return 0;
	}
	if (manifest->epoch > o->epoch || (o->keep && strcmp(id, o->keep) == 0))
		return 0;
	snprintf(o->ids[o->n++], NONCE_SIZE, "%s", id);
	return o->n == SOME;
}

int store_expire(const struct store *store, const char *domain, uint64_t epoch, const char *keep,
		 size_t *ret_gone, struct ferry_error *err)
{
	int first = 0;

	for (;;) {
		struct old o = { .keep = keep, .epoch = epoch };
		size_t gone = 0;
		int r = store_each(store, domain, note, &o, err);

		if (r < 0)
			return r;
		for (size_t i = 0; i < o.n; i++) {
			int removed = store_remove(store, domain, o.ids[i], err);

			gone += removed == 0;
			if (removed < 0 && first == 0)
				first = removed;
		}
		if (ret_gone)
			*ret_gone += gone;
		if (r == 0 || gone == 0)
			break;
	}
	if (store->kind == STORE_DIRECTORY && first == 0)
		first = store_dir_remove_partial(store->path, domain, 0, err);
	return first;
}

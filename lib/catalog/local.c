/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/catalog/local.h"

#include <stdio.h>
#include <string.h>

#include "lib/checkpoint/store.h"

struct list {
	const char *store;
	struct catalog_entry *held;
	size_t n, max;
};

static int add(void *arg, const char *id, const struct manifest *manifest,
	       const struct ferry_error *why)
{
	struct list *l = arg;
	struct catalog_entry *h = &l->held[l->n];

	(void)why;
	if (!manifest)
		return 0;
	if (l->n == l->max)
		return 1;
	*h = (struct catalog_entry){ .epoch = manifest->epoch,
				     .bytes = manifest->stored_bytes,
				     .made_ms = manifest->made_ms };
	snprintf(h->domain, sizeof h->domain, "%s", manifest->domain);
	snprintf(h->uuid, sizeof h->uuid, "%s", manifest->uuid);
	snprintf(h->id, sizeof h->id, "%s", id);
	snprintf(h->store, sizeof h->store, "%s", l->store);
	l->n++;
	return 0;
}

int catalog_list_local(const char *const *stores, struct catalog_entry *ret, size_t max,
		       size_t *ret_n, struct ferry_error *err)
{
	struct list l = { .held = ret, .max = max };
	int first = 0;

	for (; *stores; stores++) {
		const struct store store = { STORE_DIRECTORY, *stores };
		int r;

		l.store = *stores;
		r = store_each(&store, NULL, add, &l, err);
		if (r < 0 && first == 0)
			first = r;
	}
	*ret_n = l.n;
	return first;
}

int catalog_expire_local(const char *const *stores, const char *domain, uint64_t epoch,
			 size_t *ret_gone, struct ferry_error *err)
{
	int first = 0;

	for (; *stores; stores++) {
		const struct store store = { STORE_DIRECTORY, *stores };
		int r = store_expire(&store, domain, epoch, NULL, ret_gone, err);

		if (r < 0 && first == 0)
			first = r;
	}
	return first;
}

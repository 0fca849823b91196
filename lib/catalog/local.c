/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/catalog/local.h"

#include <stdio.h>
#include <string.h>

#include "lib/checkpoint/store.h"

struct list {
	const char *store;
	struct held *held;
	size_t n, max;
};

static int add(void *arg, const char *id, const struct manifest *m, const struct ferry_error *why)
{
	struct list *l = arg;
	struct held *h = &l->held[l->n];

	(void)why;
	if (!m)
		return 0;
	if (l->n == l->max)
		return 1;
	*h = (struct held){ .epoch = m->epoch, .bytes = m->stored_bytes, .made_ms = m->made_ms };
	snprintf(h->domain, sizeof h->domain, "%s", m->domain);
	snprintf(h->uuid, sizeof h->uuid, "%s", m->uuid);
	snprintf(h->id, sizeof h->id, "%s", id);
	snprintf(h->store, sizeof h->store, "%s", l->store);
	l->n++;
	return 0;
}

int held_list(const char *const *stores, struct held *ret, size_t max, size_t *ret_n,
	      struct ferry_error *e)
{
	struct list l = { .held = ret, .max = max };
	int first = 0;

	for (; *stores; stores++) {
		const struct store s = { STORE_DIRECTORY, *stores };
		int r;

		l.store = *stores;
		r = store_each(&s, NULL, add, &l, e);
		if (r < 0 && first == 0)
			first = r;
	}
	*ret_n = l.n;
	return first;
}

int held_forget(const char *const *stores, const char *domain, uint64_t epoch, size_t *ret_gone,
		struct ferry_error *e)
{
	int first = 0;

	for (; *stores; stores++) {
		const struct store s = { STORE_DIRECTORY, *stores };
		int r = store_forget(&s, domain, epoch, NULL, ret_gone, e);

		if (r < 0 && first == 0)
			first = r;
	}
	return first;
}

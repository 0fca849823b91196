/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Listing and expiry of local checkpoints. */
#include "lib/catalog/local.h"

#include <errno.h>
#include <stdio.h>

#include "lib/checkpoint/store.h"

struct entry_list {
	const char *store;
	struct catalog_entry *entries;
	size_t n, max;
	struct ferry_error error; /* the first */
};

static int add_entry(void *arg, const char *id, const struct manifest *manifest,
		     const struct ferry_error *cause)
{
	struct entry_list *list = arg;
	struct catalog_entry *entry = &list->entries[list->n];

	/* A damaged manifest is skipped, but one that cannot be read makes the list partial. */
	if (!manifest && (cause->err == EIO || cause->err == ESTALE || cause->err == ENOMEM))
		error_copy(&list->error, cause);
	if (!manifest)
		return 0;
	if (list->n == list->max)
		return error_fail(&list->error, ENOSPC, "cannot list more than %zu checkpoints",
				  list->max);
	*entry = (struct catalog_entry){ .epoch = manifest->epoch,
					 .bytes = manifest->stored_bytes,
					 .made_ms = manifest->made_ms };
	snprintf(entry->domain, sizeof entry->domain, "%s", manifest->domain);
	snprintf(entry->uuid, sizeof entry->uuid, "%s", manifest->uuid);
	snprintf(entry->id, sizeof entry->id, "%s", id);
	snprintf(entry->store, sizeof entry->store, "%s", list->store);
	list->n++;
	return 0;
}

int catalog_list_local(const char *const *stores, struct catalog_entry *ret, size_t max,
		       size_t *ret_n, struct ferry_error *err)
{
	struct entry_list list = { .entries = ret, .max = max };

	for (; *stores; stores++) {
		const struct store store = { STORE_DIRECTORY, *stores };

		list.store = *stores;
		store_each(&store, NULL, add_entry, &list, &list.error);
	}
	*ret_n = list.n;
	if (list.error.code)
		return error_copy(err, &list.error);
	return 0;
}

void catalog_expire_local(const char *const *stores, const char *domain, const char *uuid,
			  uint64_t epoch, struct ferry_error *err)
{
	for (; *stores; stores++) {
		const struct store store = { STORE_DIRECTORY, *stores };

		store_expire(&store, domain, uuid, epoch, NULL, err);
	}
}

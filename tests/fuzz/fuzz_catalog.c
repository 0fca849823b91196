/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Catalog messages: accepted input survives a round trip and yields a usable catalog. */
#include <string.h>

#include "lib/catalog/catalog.h"
#include "lib/util/cleanup.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	const struct catalog_event join = { .type = CATALOG_JOIN, .nodeid = 1 };
	struct catalog_event event = { .type = CATALOG_MESSAGE, .nodeid = 1 };
	struct catalog_message msg, parsed;
	struct catalog_match found[4];
	struct catalog catalog = { 0 };
	ferry_autofree char *text = NULL;
	int r = catalog_from_json((const char *)data, size, &msg, &err);

	must(r == 0 || (r < 0 && err.code != 0));
	if (r < 0)
		return 0;
	/* Escaping can make the text exceed the size limit, in which case it is rejected. */
	if (catalog_to_json(&msg, &text, &err) == 0) {
		must(catalog_from_json(text, strlen(text), &parsed, &err) == 0);
		must(memcmp(&msg, &parsed, sizeof msg) == 0);
	}
	event.message = &msg;
	must(catalog_apply(&catalog, &join, &err) == 0);
	must(catalog_apply(&catalog, &event, &err) == 0 &&
	     catalog_apply(&catalog, &event, &err) == 0);
	must(catalog.members[0].n <= 2 * CATALOG_MESSAGE_ENTRIES);
	must(catalog_locate(&catalog, msg.n ? msg.entries[0].domain : "vm1", found, 4) >=
	     (msg.n > 0));
	catalog_clear(&catalog);
	return 0;
}

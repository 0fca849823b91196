/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a member tells the group: any bytes. What is accepted is the same after another round, and
 * leaves a table that can be asked. */
#include <string.h>

#include "lib/catalog/catalog.h"
#include "lib/util/cleanup.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct ferry_error e = FERRY_ERROR_INIT;
	const struct catalog_event join = { .what = CATALOG_JOIN, .nodeid = 1 };
	struct catalog_event told = { .what = CATALOG_MESSAGE, .nodeid = 1 };
	struct catalog_message m, again;
	struct catalog_found found[4];
	struct catalog t = { 0 };
	ferry_autofree char *text = NULL;
	int r = catalog_from_json((const char *)data, size, &m, &e);

	must(r == 0 || (r < 0 && e.code != 0));
	if (r < 0)
		return 0;
	/* Written with escapes it may be longer than a message can be, and is refused then. */
	if (catalog_to_json(&m, &text, &e) == 0) {
		must(catalog_from_json(text, strlen(text), &again, &e) == 0);
		must(memcmp(&m, &again, sizeof m) == 0);
	}
	told.message = &m;
	must(catalog_apply(&t, &join, &e) == 0);
	must(catalog_apply(&t, &told, &e) == 0 && catalog_apply(&t, &told, &e) == 0);
	must(t.members[0].n <= 2 * CATALOG_PART);
	must(catalog_locate(&t, m.n ? m.held[0].domain : "vm1", found, 4) >= (m.n > 0));
	catalog_clear(&t);
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a member tells the group: any bytes. What is accepted is the same after another round, and
 * leaves a table that can be asked. */
#include <string.h>

#include "lib/util/cleanup.h"
#include "lib/catalog/catalog.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct ferry_error e = FERRY_ERROR_INIT;
	const struct holdings_event join = { .what = HOLDINGS_JOIN, .nodeid = 1 };
	struct holdings_event told = { .what = HOLDINGS_MESSAGE, .nodeid = 1 };
	struct holdings_message m, again;
	struct holdings_found found[4];
	struct holdings t = { 0 };
	ferry_autofree char *text = NULL;
	int r = holdings_from_json((const char *)data, size, &m, &e);

	must(r == 0 || (r < 0 && e.code != 0));
	if (r < 0)
		return 0;
	/* Written with escapes it may be longer than a message can be, and is refused then. */
	if (holdings_to_json(&m, &text, &e) == 0) {
		must(holdings_from_json(text, strlen(text), &again, &e) == 0);
		must(memcmp(&m, &again, sizeof m) == 0);
	}
	told.message = &m;
	must(holdings_next(&t, &join, &e) == 0);
	must(holdings_next(&t, &told, &e) == 0 && holdings_next(&t, &told, &e) == 0);
	must(t.members[0].n <= 2 * HOLDINGS_PART);
	must(holdings_who(&t, m.n ? m.held[0].domain : "vm1", found, 4) >= (m.n > 0));
	holdings_clear(&t);
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The mark's element: what is accepted is valid, and is the same after another round. */
#include <stdlib.h>
#include <string.h>

#include "lib/owner/run_metadata.h"
#include "lib/util/cleanup.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	ferry_autofree char *text = fuzz_text(data, size), *xml = NULL;
	struct run_meta m, again;
	struct ferry_error e = FERRY_ERROR_INIT;
	int r = run_meta_from_xml(text, &m, &e);

	must(r == 0 || (r < 0 && e.code != 0));
	if (r < 0)
		return 0;
	must(run_meta_valid(&m));
	if (m.state == RUN_META_NONE)
		return 0;
	xml = run_meta_to_xml(&m);
	must(xml && run_meta_from_xml(xml, &again, &e) == 0);
	must(again.state == m.state && again.epoch == m.epoch &&
	     strcmp(again.nonce, m.nonce) == 0 && strcmp(again.claim, m.claim) == 0 &&
	     strcmp(again.move, m.move) == 0 && strcmp(again.source, m.source) == 0);
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Run metadata: whatever parses is valid, and survives a round trip. */
#include <stdlib.h>
#include <string.h>

#include "lib/owner/run_metadata.h"
#include "lib/util/cleanup.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	ferry_autofree char *text = fuzz_text(data, size), *xml = NULL;
	struct run_meta meta, parsed;
	struct ferry_error err = FERRY_ERROR_INIT;
	int r = run_meta_from_xml(text, &meta, &err);

	must(r == 0 || (r < 0 && err.code != 0));
	if (r < 0)
		return 0;
	must(run_meta_valid(&meta));
	if (meta.state == RUN_META_NONE)
		return 0;
	xml = run_meta_to_xml(&meta);
	must(xml && run_meta_from_xml(xml, &parsed, &err) == 0);
	must(parsed.state == meta.state && parsed.epoch == meta.epoch &&
	     strcmp(parsed.nonce, meta.nonce) == 0 && strcmp(parsed.claim, meta.claim) == 0 &&
	     strcmp(parsed.migration, meta.migration) == 0 &&
	     strcmp(parsed.source, meta.source) == 0);
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Domain XML: accepted input can be validated, and round-trips with new run metadata. */
#include <stdlib.h>
#include <string.h>

#include "lib/domain/domxml.h"
#include "lib/util/cleanup.h"
#include "tests/fuzz/fuzz.h"

static const struct run_meta held = {
	.state = RUN_META_HELD,
	.epoch = 7,
	.migration = "0123456789abcdef0123456789abcdef",
	.source = "node1",
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct domxml def, reparsed; /* large */
	struct ferry_error err = FERRY_ERROR_INIT;
	struct findings findings = FINDINGS_INIT;
	ferry_autofree char *xml = NULL, *plain = NULL;
	int r = domxml_parse((const char *)data, size, &def, &err);

	must(r == 0 || (r < 0 && err.code != 0));
	if (r < 0)
		return 0;
	must(def.name[0] && def.ndisks <= DOMXML_MAX_DISKS && run_meta_valid(&def.meta));
	error_clear(&err);
	domxml_check_gated(&def, "r0", &findings);
	r = findings_report(&findings, &err);
	must(r == 0 || (r < 0 && err.code != 0));
	error_clear(&err);
	if (domxml_with_run_meta((const char *)data, size, &held, &xml, &err) < 0)
		return 0;
	/* The metadata may push the document over the size limit. */
	if (domxml_parse(xml, strlen(xml), &reparsed, &err) < 0)
		return 0;
	must(strcmp(reparsed.name, def.name) == 0 && reparsed.ndisks == def.ndisks);
	must(strcmp(reparsed.origin.path, def.origin.path) == 0 &&
	     reparsed.host.nblockers == def.host.nblockers);
	must(reparsed.meta.state == held.state && reparsed.meta.epoch == held.epoch &&
	     strcmp(reparsed.meta.migration, held.migration) == 0 &&
	     strcmp(reparsed.meta.source, held.source) == 0);
	must(domxml_plain(xml, strlen(xml), &plain, &err) == 0 &&
	     domxml_parse(plain, strlen(plain), &reparsed, &err) == 0);
	must(reparsed.meta.state == RUN_META_NONE && reparsed.origin.path[0] == '\0');
	return 0;
}

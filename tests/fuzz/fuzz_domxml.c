/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Domain XML: accepted input can be validated, and round-trips with new metadata. */
#include <stdlib.h>
#include <string.h>

#include "lib/util/cleanup.h"
#include "lib/vm/domain/domxml.h"
#include "tests/fuzz/fuzz.h"

static const struct run_meta held = {
	.state = RUN_META_HELD,
	.epoch = 7,
	.migration = "0123456789abcdef0123456789abcdef",
	.source = "node1",
};
static const struct takeover_request new_request = { "node3", "r1", 60, false }, no_request;
static const struct takeover_request provisional_request = { "node3", "r1", 60, true };

static bool same_request(const struct takeover_request *a, const struct takeover_request *b)
{
	return strcmp(a->node, b->node) == 0 && strcmp(a->gate, b->gate) == 0 &&
	       a->timeout_s == b->timeout_s && a->provisional == b->provisional;
}

/* REQUEST replaces whatever requests XML has, valid or not. */
static void check_takeover(const char *xml, const struct takeover_request *request)
{
	static struct domxml def; /* large */
	ferry_autofree char *changed = NULL;

	if (domxml_with_takeover(xml, strlen(xml), request, &changed, NULL) == 0 &&
	    domxml_parse(changed, strlen(changed), &def, NULL) == 0)
		must(same_request(&def.takeover, request) && def.meta.state == held.state);
}

static uint64_t any_size(const char *path)
{
	return strlen(path) << 16;
}

static void check_complete(const char *xml)
{
	ferry_autofree char *completed = NULL;

	domxml_complete(xml, any_size, &completed, NULL);
}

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
	must(same_request(&def.takeover, &no_request) ||
	     (name_valid(def.takeover.node) && name_valid(def.takeover.gate) &&
	      def.takeover.timeout_s <= TAKEOVER_TIMEOUT_MAX));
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
	must(same_request(&reparsed.takeover, &def.takeover));
	check_complete(xml);
	check_takeover(xml, &new_request);
	check_takeover(xml, &provisional_request);
	check_takeover(xml, &no_request);
	must(domxml_plain(xml, strlen(xml), &plain, &err) == 0 &&
	     domxml_parse(plain, strlen(plain), &reparsed, &err) == 0);
	must(reparsed.meta.state == RUN_META_NONE && reparsed.origin.path[0] == '\0' &&
	     same_request(&reparsed.takeover, &no_request));
	return 0;
}

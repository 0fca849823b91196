/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The CIB as ferry-fence reads it: whatever resource is found, a ban can be made for it. */
#include <glib.h>
#include <string.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/fence/cib.h"
#include "lib/util/xml.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct fence_facts facts = { .local = FENCE_PRIMARY };
	xml_autodoc xmlDoc *doc = NULL;
	xml_autodoc xmlDoc *ban = NULL;
	g_autofree char *xml = NULL;
	struct fence_resource rsc;
	char self[1][NAME_SIZE];
	const xmlNode *cib;

	if (xml_read_doc((const char *)data, size, size, "CIB", &doc, NULL) < 0)
		return 0;
	cib = xmlDocGetRootElement(doc);
	if (fence_cib_resource(cib, "r0", &rsc, NULL) < 0 ||
	    !cib_node_name(fence_cib_section(cib, "nodes"), "self", self[0]))
		return 0;
	fence_cib_facts(cib, &rsc, self[0], "peer", &facts);
	must(fence_decide(&facts).action != FENCE_RELEASE || facts.node == FENCE_NODE_DOWN);
	xml = fence_cib_format_ban(cib, &rsc, self, 1);
	must(xml_read_doc(xml, strlen(xml), strlen(xml), "ban", &ban, NULL) == 0);
	return 0;
}

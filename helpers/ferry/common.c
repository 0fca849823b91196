/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the subcommands of ferry share. */
#include <errno.h>
#include <json-c/json.h>
#include <stdio.h>
#include <string.h>

#include "helpers/ferry/ferry.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/domain/domxml.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/util/xml.h"

int read_configuration(const struct cli *cli, xmlDoc **ret_doc, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = pacemaker_query(NULL, "/cib/configuration", cli_deadline(cli), ret_doc, &cause);

	if (r < 0 || !*ret_doc)
		return error_set(err, OCF_ERR_GENERIC, r < 0 ? -r : ENODATA,
				 "%s; is Pacemaker running on this node?", cause.text);
	return 0;
}

void report_ids(const struct cli *cli, const char *label, const char *member, const GPtrArray *ids)
{
	json_object *array = json_object_new_array();

	for (unsigned int i = 0; i < ids->len; i++)
		json_object_array_add(array, json_object_new_string(ids->pdata[i]));
	cli_answer(cli, member, array);
	if (cli_json(cli) || ids->len == 0)
		return;
	printf("%s:", label);
	for (unsigned int i = 0; i < ids->len; i++)
		printf(" %s", (const char *)ids->pdata[i]);
	putchar('\n');
}

/* The resource's domain XML, or else only the name in its parameters. The caller frees it. */
static struct domxml *read_definition(const xmlNode *primitive)
{
	const char *config = cib_nvpair(primitive, "instance_attributes", "config");
	g_autofree char *xml = NULL;
	struct domxml *def = NULL;
	size_t len;

	if (g_file_test(config, G_FILE_TEST_IS_REGULAR) &&
	    io_read_file(config, DOMXML_MAX, &xml, &len) == 0 &&
	    domxml_new(xml, len, &def, NULL) == 0)
		return def;
	def = g_new0(struct domxml, 1);
	g_strlcpy(def->name, cib_nvpair(primitive, "instance_attributes", "domain"),
		  sizeof def->name);
	return def;
}

const char *find_guest(xmlDoc *cib, const char *except,
		       bool (*matches)(const struct domxml *def, void *arg), void *arg)
{
	g_autofree xmlNode **guests = xml_xpath_nodes(xmlDocGetRootElement(cib), "resources//"
										 "primitive[@type='"
										 "vm' or "
										 "@type='"
										 "VirtualDomain']");

	for (size_t i = 0; guests[i]; i++) {
		g_autofree struct domxml *def = read_definition(guests[i]);

		if (g_strcmp0(cib_attr(guests[i], "id"), except) != 0 && matches(def, arg))
			return cib_attr(guests[i], "id");
	}
	return NULL;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Replaces the sources of a domain's interfaces. Source: libvirt's formatdomain. */
/* Pure: no I/O, no clock. */
#include "lib/admin/cross/networks.h"

#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/util/ocf.h"
#include "lib/vm/domain/domxml.h"

#define SOURCES_XPATH \
	"devices/interface[@type='network']/source/@network | " \
	"devices/interface[@type='bridge']/source/@bridge | " \
	"devices/interface[@type='direct']/source/@dev"

/* ATTRIBUTE is one of SOURCES_XPATH. */
static void replace_source(const xmlNode *attribute, const char *name, bool is_network)
{
	xmlNode *source = attribute->parent;
	const char *type = is_network ? "network" : "bridge";

	if (!is_network && xmlStrEqual(attribute->name, BAD_CAST "dev")) {
		xml_set(source, "dev", name);
		return;
	}
	while (source->properties)
		xmlRemoveProp(source->properties);
	xml_set(source, type, name);
	xml_set(source->parent, "type", type);
}

static int parse_map(const char *map, GHashTable *names, struct ferry_error *err)
{
	g_auto(GStrv) pairs = g_strsplit(map, ",", 0);

	for (char **pair = pairs; *pair; pair++) {
		g_auto(GStrv) words = g_strsplit(*pair, "=", 0);

		if (g_strv_length(words) != 2 || !words[0][0] || !words[1][0] ||
		    !g_hash_table_insert(names, g_strdup(words[0]), g_strdup(words[1])))
			return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
					 "--map-network \"%s\": expected OLD=NEW, or several of "
					 "those with commas, and each OLD once",
					 map);
	}
	return 0;
}

int networks_map(const char *xml, const char *map, bool strict,
		 bool (*is_network)(void *arg, const char *name), void *arg, char **ret_xml,
		 struct ferry_error *err)
{
	g_autoptr(GHashTable) names =
		g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
	g_autoptr(GList) unused = NULL;
	xml_autodoc xmlDoc *doc = NULL;

	if (parse_map(map, names, err) < 0 || domxml_read_doc(xml, strlen(xml), &doc, err) < 0)
		return -EINVAL;
	unused = g_hash_table_get_keys(names);
	xml_for_each_match (source, xmlDocGetRootElement(doc), SOURCES_XPATH) {
		char old[NAME_SIZE];
		void *key, *name;

		if (xml_string(source, old, sizeof old, NULL) < 0 ||
		    !g_hash_table_lookup_extended(names, old, &key, &name))
			continue;
		replace_source(source, name, is_network && is_network(arg, name));
		unused = g_list_remove(unused, key);
	}
	if (unused && strict)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "--map-network \"%s\": the guest has no interface on %s; see "
				 "virsh domiflist",
				 map, (const char *)unused->data);
	return xml_print(doc, ret_xml, err);
}

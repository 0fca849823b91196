/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A guest's owner record in the CIB. */
#include "lib/owner/cib.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "lib/cluster/pacemaker.h"
#include "lib/util/json.h"
#include "lib/util/xml.h"

#define ID_PREFIX "ferry-stamp-"
#define ANY_TEMPLATE "template[starts-with(@id,'" ID_PREFIX "')]"

/* Formats that take the guest's UUID. */
#define TEMPLATE_ID ID_PREFIX "%s"
#define TEMPLATE_XPATH "/cib/configuration/resources/template[@id='" TEMPLATE_ID "']"

/*
 * An XPath that matches only this version of the record. Nonce and seq identify it; the nvpair's ID
 * does not, because an administrator's tool may change it. The caller frees the result.
 */
static char *version_xpath(const struct owner_record *owner)
{
	return g_strdup_printf(TEMPLATE_XPATH "[meta_attributes/nvpair[@name='stamp'"
					      " and contains(@value,'\"nonce\":\"%s\"')"
					      " and contains(@value,'\"seq\":%" PRIu64 "}')]]",
			       owner->uuid, owner->nonce, owner->seq);
}

/* Returns the XML of the template that holds the record JSON. The caller frees it. */
static char *format_template(const char *uuid, const char *json)
{
	g_autofree char *id = g_strdup_printf(TEMPLATE_ID, uuid);
	/* Pacemaker 2.1.5 truncates a value at the first quote after a non-ASCII character. */
	g_autoptr(GString) value = json_escape_utf8(json, strlen(json));

	return g_markup_printf_escaped("<template id='%s' class='ocf' provider='ferry' type='vm'>"
				       "<meta_attributes id='%s-meta'>"
				       "<nvpair id='%s-meta-stamp' name='stamp' value='%s'/>"
				       "</meta_attributes></template>",
				       id, id, id, value->str);
}

static int parse_template(const xmlNode *element, const char *uuid, struct owner_record *ret_owner,
			  struct ferry_error *err)
{
	const xmlNode *pair = xml_child(xml_child(element, "meta_attributes"), "nvpair");
	char json[OWNER_SLOT] = "";
	int r = xml_attr(pair, "value", json, sizeof json, err);

	if (r < 0)
		return r;
	r = owner_from_json(json, strlen(json), ret_owner, err);
	if (r < 0)
		return r;
	if (strcmp(ret_owner->uuid, uuid) != 0)
		return error_fail(err, EINVAL, "it belongs to another guest, %s", ret_owner->uuid);
	return 0;
}

int owner_cib_read(const char *uuid, struct ferry_deadline deadline, bool *ret_found,
		   struct owner_record *ret_owner, struct ferry_error *err)
{
	g_autofree char *xpath = g_strdup_printf(TEMPLATE_XPATH, uuid);
	xml_autodoc xmlDoc *doc = NULL;
	int r = pacemaker_query(NULL, xpath, deadline, &doc, err);

	*ret_found = doc != NULL;
	if (r < 0)
		return error_wrap(err, r, "template " TEMPLATE_ID, uuid);
	if (!doc)
		return 0;
	r = parse_template(xmlDocGetRootElement(doc), uuid, ret_owner, err);
	return error_wrap(err, r,
			  "invalid owner record in the CIB; if the guest has no checkpoint to "
			  "keep, run: cibadmin --delete --xpath "
			  "\"//template[@id='" TEMPLATE_ID "']\"",
			  uuid);
}

int owner_cib_replace(const struct owner_record *old, const struct owner_record *owner,
		      struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *json = owner_to_json(owner);
	g_autofree char *xpath = NULL;
	g_autofree char *xml = format_template(owner->uuid, json);

	if (!old)
		return pacemaker_create("resources", xml, deadline, err);
	xpath = version_xpath(old);
	return pacemaker_replace(xpath, xml, deadline, err);
}

int owner_cib_remove(const struct owner_record *owner, struct ferry_deadline deadline,
		     struct ferry_error *err)
{
	g_autofree char *xpath = version_xpath(owner);

	return pacemaker_remove(xpath, deadline, err);
}

bool owner_cib_node_has(const char *node, const struct owner_record *owner,
			struct ferry_deadline deadline)
{
	g_autofree char *xpath = version_xpath(owner);
	xml_autodoc xmlDoc *doc = NULL;

	return pacemaker_query(node, xpath, deadline, &doc, NULL) == 0 && doc;
}

bool owner_cib_is_in(const xmlNode *configuration, const char *uuid)
{
	g_autofree char *xpath = g_strdup_printf(TEMPLATE_XPATH, uuid);

	return xml_xpath_node(configuration, xpath) != NULL;
}

int owner_cib_read_all(struct ferry_deadline deadline, xmlDoc **ret_doc, struct ferry_error *err)
{
	return pacemaker_query(NULL, "/cib/configuration/resources/" ANY_TEMPLATE, deadline,
			       ret_doc, err);
}

GArray *owner_cib_find_by_disks(const xmlNode *node, const char *disks)
{
	GArray *found = g_array_new(FALSE, FALSE, sizeof(struct owner_record));
	g_auto(GStrv) hashes = g_strsplit(disks ? disks : "", " ", 0);

	xml_for_each_match (element, node, "//" ANY_TEMPLATE) {
		g_autofree char *id = xml_xpath_string(element, "@id");
		struct owner_record owner;
		bool has_disk = !disks;

		if (parse_template(element, id + strlen(ID_PREFIX), &owner, NULL) < 0)
			continue;
		for (char **hash = hashes; *hash; hash++)
			has_disk |= **hash && strstr(owner.disks, *hash);
		if (has_disk)
			g_array_append_val(found, owner);
	}
	return found;
}

char *owner_cib_find(const xmlNode *configuration, const char *domain, const char *uuid)
{
	xml_for_each_match (element, configuration, "resources/template") {
		char id[NAME_SIZE], found[UUID_SIZE];
		struct owner_record owner;

		if (xml_prop(element, "id", id, sizeof id, NULL) < 0 ||
		    !g_str_has_prefix(id, ID_PREFIX))
			continue;
		g_strlcpy(found, id + strlen(ID_PREFIX), sizeof found);
		if (parse_template(element, found, &owner, NULL) == 0 &&
		    (uuid[0] ? g_str_equal(found, uuid) : g_str_equal(owner.domain, domain)))
			return g_strdup(id);
	}
	return NULL;
}

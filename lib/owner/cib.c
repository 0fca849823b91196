/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/owner/cib.h"

#include <errno.h>
#include <libxml/tree.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/util/xml.h"

#define NAME "ferry-stamp-"
#define VALUE "stamp" /* the one meta attribute of the template */
#define PATH_SIZE 512
#define EXISTS 108 /* CRM_EX_EXISTS: cibadmin --create of an entry that is there */
#define NO_SUCH 105 /* CRM_EX_NOSUCH: nothing matches the query */
#define TEMPLATE "/cib/configuration/resources/template"

struct entry_name {
	char text[sizeof NAME + UUID_SIZE];
};

static struct entry_name entry_name(const char *uuid)
{
	struct entry_name n;

	snprintf(n.text, sizeof n.text, NAME "%s", uuid);
	return n;
}

/* Nonce and seq identify one write. The nvpair's id does not: an administrator's tool may have
 * changed it. */
static void entry_path(const struct owner_record *owner, char *ret_path, size_t size)
{
	struct entry_name n = entry_name(owner->uuid);

	snprintf(ret_path, size,
		 TEMPLATE "[@id='%s']"
			  "[meta_attributes/nvpair[@name='" VALUE "' and "
			  "contains(@value,'\"nonce\":\"%"
			  "s\"') and "
			  "contains(@value,'\"seq\":%llu}')"
			  "]]",
		 n.text, owner->nonce, (unsigned long long)owner->seq);
}

static bool set(xmlNode *n, const char *name, const char *value)
{
	return xmlNewProp(n, (const xmlChar *)name, (const xmlChar *)value) != NULL;
}

/* JSON with \u escapes in place of UTF-8 (RFC 8259, section 7): Pacemaker 2.1.5 cuts a value short
 * at the first quotation mark after a character that is not ASCII. The caller frees; NULL if out of
 * memory. */
static char *ascii_json(const char *json)
{
	char *text = json ? malloc(6 * strlen(json) + 1) : NULL, *out = text;

	if (!text)
		return NULL;
	while (*json) {
		int len = (int)strnlen(json, 4);
		int c = xmlGetUTF8Char((const xmlChar *)json, &len);

		if (c < 0x80) {
			*out++ = *json++;
			continue;
		}
		if (c > 0xffff) {
			out += sprintf(out, "\\u%04x",
				       (unsigned int)(0xd800 + ((c - 0x10000) >> 10)));
			c = 0xdc00 + (c & 0x3ff);
		}
		out += sprintf(out, "\\u%04x", (unsigned int)c);
		json += len;
	}
	*out = '\0';
	return text;
}

/* The template with its one meta attribute; the caller frees. NULL if out of memory. */
static char *entry_xml(const struct owner_record *owner)
{
	ferry_autofree char *json = owner_to_json(owner), *value = ascii_json(json);
	struct entry_name n = entry_name(owner->uuid);
	char attributes[sizeof n.text + 16], id[sizeof attributes + sizeof VALUE];
	xmlNode *top = xmlNewNode(NULL, (const xmlChar *)"template");
	xmlNode *meta =
		top ? xmlNewChild(top, NULL, (const xmlChar *)"meta_attributes", NULL) : NULL;
	xmlNode *pair = meta ? xmlNewChild(meta, NULL, (const xmlChar *)"nvpair", NULL) : NULL;
	xmlBuffer *buf = xmlBufferCreate();
	char *copy = NULL;

	snprintf(attributes, sizeof attributes, "%s-meta", n.text);
	snprintf(id, sizeof id, "%s-" VALUE, attributes);
	if (value && pair && buf && set(top, "id", n.text) && set(top, "class", "ocf") &&
	    set(top, "provider", "ferry") && set(top, "type", "vm") &&
	    set(meta, "id", attributes) && set(pair, "id", id) && set(pair, "name", VALUE) &&
	    set(pair, "value", value) && xmlNodeDump(buf, NULL, top, 0, 0) >= 0)
		copy = strdup((const char *)xmlBufferContent(buf));
	if (buf)
		xmlBufferFree(buf);
	xmlFreeNode(top);
	return copy;
}

static int read_entry(const char *xml, size_t len, const char *uuid, struct owner_record *ret_owner,
		      struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	char value[OWNER_SLOT] = "";
	const xmlNode *pair;
	int r = xml_read_doc(xml, len, RUN_OUTPUT_MAX, "the cluster's configuration", &doc, err);

	if (r < 0)
		return r;
	pair = xml_child(xml_child(xmlDocGetRootElement(doc), "meta_attributes"), "nvpair");
	r = xml_attr(pair, "value", value, sizeof value, err);
	if (r == 0)
		r = owner_from_json(value, strlen(value), ret_owner, err);
	if (r == 0 && strcmp(ret_owner->uuid, uuid) != 0)
		r = error_set(err, OCF_ERR_GENERIC, EINVAL, "it is that of another guest, %s",
			      ret_owner->uuid);
	return r;
}

int owner_cib_read(const char *uuid, struct ferry_deadline deadline, bool *ret_there,
		   struct owner_record *ret_owner, struct ferry_error *err)
{
	struct entry_name n = entry_name(uuid);
	char path[sizeof TEMPLATE + sizeof n.text + 16];
	const char *const argv[] = { "cibadmin", "--query", "--xpath", path, NULL };
	struct run_result res;
	int r;

	snprintf(path, sizeof path, TEMPLATE "[@id='%s']", n.text);
	r = run(argv, NULL, deadline, &res, err);
	if (r < 0)
		return r;
	*ret_there = res.status == 0;
	if (res.status == 0) {
		r = read_entry(res.out, res.out_len, uuid, ret_owner, err);
		if (r < 0)
			error_context(err,
				      "the cluster's template %s is no stamp; if no memory of this "
				      "guest is saved, or it may be lost, run: cibadmin --delete "
				      "--xpath \"//template[@id='%s']\"",
				      n.text, n.text);
	} else if (res.status != NO_SUCH) {
		r = error_set(err, OCF_ERR_GENERIC, EIO,
			      "the cluster's template %s cannot be read (cibadmin: %d): %s", n.text,
			      res.status, res.err);
	}
	run_result_clear(&res);
	return r;
}

/* Make one change of the CIB. -ESTALE: cibadmin ended with the status OTHERWISE. */
static int change(const char *const argv[], int otherwise, struct ferry_deadline deadline,
		  struct ferry_error *err)
{
	struct run_result res;
	int r = run(argv, NULL, deadline, &res, err);

	if (r < 0)
		return r;
	if (res.status == otherwise)
		r = error_set(err, OCF_ERR_GENERIC, ESTALE, "another node was faster");
	else if (res.status != 0)
		r = error_set(err, OCF_ERR_GENERIC, EIO,
			      "the cluster's configuration cannot be changed (cibadmin: %d): %s",
			      res.status, res.err);
	run_result_clear(&res);
	return r;
}

int owner_cib_replace(const struct owner_record *old, const struct owner_record *owner,
		      struct ferry_deadline deadline, struct ferry_error *err)
{
	ferry_autofree char *xml = entry_xml(owner);
	char path[PATH_SIZE];
	const char *const create[] = { "cibadmin",   "--create", "--scope", "resources",
				       "--xml-text", xml,	 NULL };
	const char *const replace[] = { "cibadmin",   "--replace", "--xpath", path,
					"--xml-text", xml,	   NULL };

	if (!xml)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory for a stamp");
	if (!old)
		return change(create, EXISTS, deadline, err);
	entry_path(old, path, sizeof path);
	return change(replace, NO_SUCH, deadline, err);
}

int owner_cib_remove(const struct owner_record *owner, struct ferry_deadline deadline,
		     struct ferry_error *err)
{
	char path[PATH_SIZE];
	const char *const argv[] = { "cibadmin", "--delete", "--xpath", path, NULL };

	entry_path(owner, path, sizeof path);
	return change(argv, NO_SUCH, deadline, err);
}

bool owner_cib_node_has(const char *node, const struct owner_record *owner,
			struct ferry_deadline deadline)
{
	char path[PATH_SIZE];
	const char *const argv[] = { "cibadmin", "--query", "--node", node, "--xpath", path, NULL };
	struct run_result res;
	bool there;

	entry_path(owner, path, sizeof path);
	if (run(argv, NULL, deadline, &res, NULL) < 0)
		return false;
	there = res.status == 0;
	run_result_clear(&res);
	return there;
}

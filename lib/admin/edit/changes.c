/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Compares two versions of a domain's XML. */
/* Pure: no I/O, no clock. */
#include "lib/admin/edit/changes.h"

#include <errno.h>
#include <string.h>

#include "lib/util/ocf.h"
#include "lib/util/xml.h"

#define SETTINGS "*[not(self::devices)]"
#define DEVICES "devices/*"
#define DEVICE_NAME \
	"self::disk/target/@dev | mac/@address | self::graphics/@type | " \
	"self::channel/target/@name"

static void change_free(void *data)
{
	struct xml_change *change = data;

	g_free(change->label);
	g_free(change->value);
	g_free(change->element);
	g_free(change);
}

static bool has_attributes_of(const xmlNode *node, const xmlNode *model)
{
	for (const xmlAttr *attr = model->properties; attr; attr = attr->next) {
		g_autofree xmlChar *found = xmlGetProp(node, attr->name);
		g_autofree xmlChar *wanted = xmlGetProp(model, attr->name);

		if (!xmlStrEqual(found, wanted))
			return false;
	}
	return true;
}

static char *get_text(const xmlNode *node)
{
	char *text = xml_xpath_string(node, "text()");

	return text ? g_strstrip(text) : g_strdup("");
}

static bool has_same_text(const xmlNode *a, const xmlNode *b)
{
	g_autofree char *text_a = get_text(a), *text_b = get_text(b);

	return g_str_equal(text_a, text_b);
}

static bool is_equal(xmlNode *a, xmlNode *b)
{
	if (!xmlStrEqual(a->name, b->name) || !has_attributes_of(a, b) ||
	    !has_attributes_of(b, a) || !has_same_text(a, b))
		return false;
	a = xmlFirstElementChild(a);
	b = xmlFirstElementChild(b);
	while (a && b && is_equal(a, b)) {
		a = xmlNextElementSibling(a);
		b = xmlNextElementSibling(b);
	}
	return !a && !b;
}

static char *get_label(const xmlNode *node)
{
	g_autofree char *name = xml_xpath_string(node, DEVICE_NAME);

	return g_strjoin(" ", (const char *)node->name, name, NULL);
}

static bool has_same_label(xmlNode *a, xmlNode *b)
{
	g_autofree char *label_a = get_label(a), *label_b = get_label(b);

	return g_str_equal(label_a, label_b);
}

/* Remove the first of NODES that MATCHES NODE, and return it; or NULL. */
static xmlNode *take_match(GPtrArray *nodes, xmlNode *node, bool (*matches)(xmlNode *, xmlNode *))
{
	for (unsigned int i = 0; i < nodes->len; i++)
		if (matches(nodes->pdata[i], node))
			return g_ptr_array_steal_index(nodes, i);
	return NULL;
}

static void set_live(struct xml_change *change, enum virt_change kind, char *value)
{
	change->is_live = value != NULL;
	change->kind = kind;
	change->value = value;
}

/* Returns the KiB in NODE as a text, or NULL for a unit that is not a power of 1024. */
static char *format_kib(const xmlNode *node)
{
	static const char prefixes[] = "kmgt";
	g_autofree char *unit = xml_xpath_string(node, "@unit"), *text = get_text(node);
	const char *prefix = unit ? strchr(prefixes, g_ascii_tolower(unit[0])) : prefixes;

	if (!prefix || !*prefix || (unit && unit[1] && g_ascii_strcasecmp(unit + 1, "iB") != 0))
		return NULL;
	return g_strdup_printf("%" G_GUINT64_FORMAT, g_ascii_strtoull(text, NULL, 10)
							     << 10 * (prefix - prefixes));
}

/* Whether NEW is more than the maximum of the domain that has OLD, which may be NULL. */
static bool exceeds_memory(const xmlNode *old, const xmlNode *new)
{
	const xmlNode *memory = old ? xml_child(old->parent, "memory") : NULL;
	g_autofree char *limit = memory ? format_kib(memory) : NULL, *wanted = format_kib(new);

	return limit && wanted &&
	       g_ascii_strtoull(wanted, NULL, 10) > g_ascii_strtoull(limit, NULL, 10);
}

static bool differs_only_in_current(const xmlNode *old, xmlNode *new)
{
	xmlNode *a = xmlCopyNode((xmlNode *)old, 1), *b = xmlCopyNode(new, 1);
	xml_autodoc xmlDoc *doc_a = xml_new_doc(a), *doc_b = xml_new_doc(b);

	xmlUnsetProp(a, BAD_CAST "current");
	xmlUnsetProp(b, BAD_CAST "current");
	return is_equal(xmlDocGetRootElement(doc_a), xmlDocGetRootElement(doc_b));
}

static void classify_device(struct xml_change *change, xmlNode *old, xmlNode *new)
{
	enum virt_change kind = new ? VIRT_ATTACH : VIRT_DETACH;

	/* A disk that gets another name or bus must not be pulled from the running guest. */
	if (xml_xpath_node(new ? new : old,
			   "self::disk[not(readonly)][not(@device='cdrom' or @device='floppy')]"))
		return;
	/* libvirt would ignore some changes of a hard disk, and report success. */
	if (old && new &&
	    !xml_xpath_node(new, "self::interface | self::graphics | self::disk[@device='cdrom' or "
				 "@device='floppy']"))
		return;
	if (old && new)
		kind = VIRT_UPDATE;
	set_live(change, kind, xml_node_to_text(xmlCopyNode(new ? new : old, 1)));
}

/* NODE is the element that differs. It was OLD, and is NEW; either may be NULL. */
static struct xml_change *change_new(const xmlNode *node, xmlNode *old, xmlNode *new)
{
	struct xml_change *change = g_new0(struct xml_change, 1);

	change->label = get_label(node);
	change->element = g_strdup((const char *)node->name);
	if (xml_is(node->parent, "devices"))
		classify_device(change, old, new);
	else if (xml_is(node, "title"))
		set_live(change, VIRT_SET_TITLE, get_text(new));
	else if (xml_is(node, "description"))
		set_live(change, VIRT_SET_DESCRIPTION, get_text(new));
	else if (new && xml_is(new, "currentMemory") && !exceeds_memory(old, new))
		set_live(change, VIRT_SET_MEMORY, format_kib(new));
	else if (old && new && xml_is(new, "vcpu") && differs_only_in_current(old, new))
		set_live(change, VIRT_SET_VCPUS,
			 xml_xpath_string(new, "@current | self::*[not(@current)]"));
	return change;
}

static void compare(const xmlNode *old, const xmlNode *new, const char *xpath, GPtrArray *changes)
{
	g_autoptr(GPtrArray) removed = g_ptr_array_new(), added = g_ptr_array_new();

	xml_for_each_match (node, old, xpath)
		g_ptr_array_add(removed, node);
	xml_for_each_match (node, new, xpath)
		if (!take_match(removed, node, is_equal))
			g_ptr_array_add(added, node);
	ptr_array_for_each (xmlNode, node, added)
		g_ptr_array_add(changes,
				change_new(node, take_match(removed, node, has_same_label), node));
	ptr_array_for_each (xmlNode, node, removed)
		g_ptr_array_insert(changes, 0, change_new(node, node, NULL));
}

GPtrArray *changes_find(const xmlNode *old, const xmlNode *new)
{
	GPtrArray *changes = g_ptr_array_new_with_free_func(change_free);
	g_autofree char *type = xml_xpath_string(old, "@type");

	if (type && !xml_prop_is(new, "type", type))
		g_ptr_array_add(changes, change_new(new, NULL, NULL));
	compare(old, new, SETTINGS, changes);
	compare(old, new, DEVICES, changes);
	return changes;
}

/* Returns a gate that DEF has, and that OTHER does not have exactly once; or NULL. */
static const struct domxml_disk *find_lost_gate(const struct domxml *def,
						const struct domxml *other, const char *resource)
{
	domxml_for_each_disk (disk, def) {
		unsigned int count = 0;

		domxml_for_each_disk (same, other)
			count += g_str_equal(disk->source, same->source);
		if (count != 1 && resource[0] && domxml_gate_volume(disk, resource) >= 0)
			return disk;
	}
	return NULL;
}

int changes_check(const struct domxml *old, const struct domxml *new, const char *resource,
		  struct ferry_error *err)
{
	const struct domxml_disk *disk = find_lost_gate(old, new, resource);

	if (!g_str_equal(old->name, new->name))
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "<name> \"%s\": it must stay %s; see \"Rename a guest\" in "
				 "doc/howto/guests.md",
				 new->name, old->name);
	if (old->uuid[0] && !g_str_equal(old->uuid, new->uuid))
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "<uuid> \"%s\": it must stay %s, which identifies the guest's "
				 "disks and checkpoints",
				 new->uuid, old->uuid);
	if (!disk)
		disk = find_lost_gate(new, old, resource);
	if (disk)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "disk %s (%s) is replicated; use ferry disk add, or ferry disk "
				 "remove",
				 disk->target, disk->source);
	return 0;
}

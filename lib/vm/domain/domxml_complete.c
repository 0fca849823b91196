/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fills in the settings that a domain behind a gate needs. */
/* Pure: no I/O, no clock. */
#include <glib.h>
#include <string.h>

#include "lib/util/xml.h"
#include "lib/vm/domain/domxml.h"

#define GEOMETRY_HEADS 16
#define GEOMETRY_SECS 63
#define GEOMETRY_CYLS_MAX 16383

/* This and the following functions return whether they have changed anything. */
static bool set_value(xmlNode *node, const char *name, const char *value)
{
	if (xml_prop_is(node, name, value))
		return false;
	xmlSetProp(node, BAD_CAST name, BAD_CAST value);
	return true;
}

static bool complete_driver(xmlNode *driver)
{
	bool changed = set_value(driver, "error_policy", "stop");

	/* Without rerror_policy, libvirt applies error_policy to reads too. */
	if (!xml_prop_is(driver, "rerror_policy", ""))
		changed |= set_value(driver, "rerror_policy", "stop");
	if (!xml_prop_is(driver, "cache", "directsync"))
		changed |= set_value(driver, "cache", "none");
	return changed;
}

/*
 * QEMU guesses the geometry from the partition table, which a closed gate hides. So pin what it
 * guesses from the size alone, as it does for any partition table with more than 16 heads.
 */
static bool complete_geometry(xmlNode *node, const struct domxml_disk *disk, uint64_t sectors)
{
	const uint64_t cyls = sectors / GEOMETRY_HEADS / GEOMETRY_SECS;
	xmlNode *geometry;
	char text[16];

	if (disk->geometry || sectors == 0 ||
	    (strcmp(disk->bus, "ide") != 0 && strcmp(disk->bus, "sata") != 0))
		return false;
	geometry = xml_need_child(node, "geometry");
	g_snprintf(text, sizeof text, "%u", (unsigned int)CLAMP(cyls, 2, GEOMETRY_CYLS_MAX));
	set_value(geometry, "cyls", text);
	set_value(geometry, "heads", G_STRINGIFY(GEOMETRY_HEADS));
	set_value(geometry, "secs", G_STRINGIFY(GEOMETRY_SECS));
	return true;
}

static bool complete_domain(xmlNode *domain, const struct domxml *def)
{
	bool changed = false;

	if (!xml_xpath_node(domain, "uuid[normalize-space()]")) {
		xmlNodeSetContent(xml_need_child(domain, "uuid"), BAD_CAST def->uuid);
		changed = true;
	}
	/*
	 * libvirt would restart a crashed guest without claiming an epoch. Leave the restart to
	 * Pacemaker.
	 */
	if (g_str_has_suffix(def->on_crash, "restart")) {
		xmlNodeSetContent(xml_child(domain, "on_crash"),
				  BAD_CAST(def->on_crash[0] == 'c' ? "coredump-destroy"
								   : "destroy"));
		changed = true;
	}
	return changed;
}

int domxml_complete(const char *xml, uint64_t (*get_sectors)(const char *path), char **ret_xml,
		    struct ferry_error *err)
{
	g_autofree struct domxml *def = NULL;
	xml_autodoc xmlDoc *doc = NULL;
	char resource[NAME_SIZE];
	xmlNode *domain, *node;
	bool changed;
	int r = domxml_new(xml, strlen(xml), &def, err);

	*ret_xml = NULL;
	if (r < 0)
		return r;
	r = domxml_read_doc(xml, strlen(xml), &doc, err);
	if (r < 0)
		return r;
	domain = xmlDocGetRootElement(doc);
	changed = domxml_find_gate(def, resource) && complete_domain(domain, def);
	/* By default, libvirt deletes the TPM state when a transient domain ends. */
	node = xml_xpath_node(domain, "devices/tpm/backend[@type='emulator']");
	if (node && (def->meta.state != RUN_META_NONE || domxml_find_gate(def, resource)))
		changed |= set_value(node, "persistent_state", "yes");
	node = xml_child(xml_child(domain, "devices"), "disk");
	for (const struct domxml_disk *disk = def->disks; node; disk++) {
		if (domxml_gate_resource(disk->source, resource)) {
			changed |= complete_driver(xml_need_child(node, "driver"));
			changed |= complete_geometry(node, disk, get_sectors(disk->source));
		}
		/* libvirt's Xen driver ignores startupPolicy: see domxml_drop_cds(). */
		if (disk->droppable && strcmp(def->domain_type, "xen") != 0)
			changed |= set_value(xml_need_child(node, "source"), "startupPolicy",
					     "optional");
		node = xml_next(node, "disk");
	}
	return changed ? xml_print(doc, ret_xml, err) : 0;
}

int domxml_drop_cds(const char *xml, bool (*is_missing)(const char *path), char **ret_xml,
		    struct ferry_error *err)
{
	g_autofree struct domxml *def = NULL;
	g_autofree xmlNode **nodes = NULL;
	xml_autodoc xmlDoc *doc = NULL;
	bool changed = false;
	int r = domxml_new(xml, strlen(xml), &def, err);

	*ret_xml = NULL;
	if (r < 0)
		return r;
	r = domxml_read_doc(xml, strlen(xml), &doc, err);
	if (r < 0)
		return r;
	nodes = xml_xpath_nodes(xmlDocGetRootElement(doc), "devices[1]/disk");
	for (unsigned int i = 0; nodes && nodes[i]; i++) {
		const struct domxml_disk *disk = &def->disks[i];

		if (!disk->droppable || !disk->source[0] || !is_missing(disk->source))
			continue;
		/* Only an emulated drive can be empty, so remove a paravirtual one entirely. */
		xml_remove_all(nodes[i],
			       xml_xpath_node(nodes[i], "/domain/os[type='hvm']") ? "source" : ".");
		changed = true;
	}
	return changed ? xml_print(doc, ret_xml, err) : 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Replaces the disks in domain XML. */
/* Pure: no I/O, no clock. */
#include "lib/admin/convert/disk_xml.h"

#include <glib.h>
#include <inttypes.h>
#include <string.h>

/* What describes the old storage, as opposed to the device that the guest sees. */
#define STORAGE_XPATH "source | backingStore | mirror | auth | driver/metadata_cache"

bool disk_xml_is_copied(const struct domxml_disk *disk)
{
	return strcmp(disk->device, "disk") == 0 && !disk->readonly;
}

/* Remove NODE together with its indentation, because the administrator will read this XML. */
static void remove_element(xmlNode *node)
{
	if (node->prev && xmlIsBlankNode(node->prev))
		xml_remove(node->prev);
	xml_remove(node);
}

static void replace_storage(xmlNode *disk, const struct convert_disk *copy, bool is_device)
{
	g_autofree xmlNode **old = xml_xpath_nodes(disk, STORAGE_XPATH);
	xmlNode *source = xmlNewChild(disk, NULL, BAD_CAST "source", NULL);
	xmlNode *old_source = xml_child(disk, "source"), *driver = xml_child(disk, "driver");

	if (old_source != source)
		xmlAddPrevSibling(old_source, source);
	for (size_t i = 0; old[i]; i++)
		remove_element(old[i]);
	if (!driver)
		driver = xmlNewChild(disk, NULL, BAD_CAST "driver", NULL);
	xml_set(disk, "type", is_device ? "block" : "file");
	xml_set(driver, "type", is_device ? "raw" : "qcow2");
	xml_set(source, is_device ? "dev" : "file", copy->dest);
	if (copy->no_direct_io &&
	    (xml_prop_is(driver, "cache", "none") || xml_prop_is(driver, "cache", "directsync"))) {
		xml_set(driver, "cache", "writethrough");
		xmlUnsetProp(driver, BAD_CAST "io");
	}
	if (copy->sliced) {
		g_autofree char *size = g_strdup_printf("%" PRIu64, copy->bytes);

		xml_add(xml_need_child(source, "slices"), "slice", "type", "storage", "offset", "0",
			"size", size, NULL);
	}
}

void disk_xml_set_device(xmlNode *disk, const char *path)
{
	struct convert_disk copy = { .sliced = false };

	g_strlcpy(copy.dest, path, sizeof copy.dest);
	replace_storage(disk, &copy, true);
}

/* Spell out a UUID that is implicit behind a gate, or else libvirt would generate another. */
static int add_uuid(const char *xml, xmlNode *domain, struct ferry_error *err)
{
	g_autofree struct domxml *def = NULL;
	int r = domxml_new(xml, strlen(xml), &def, err);

	if (r == 0 && !xml_child(domain, "uuid"))
		xmlNewTextChild(domain, NULL, BAD_CAST "uuid", BAD_CAST def->uuid);
	return r;
}

int disk_xml_format(const struct conversion *conv, bool all, char **ret_xml,
		    struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	g_autofree char *plain = NULL;
	xmlNode *tpm;
	int r = domxml_plain(conv->xml, strlen(conv->xml), &plain, err);

	if (r < 0)
		return r;
	r = domxml_read_doc(plain, strlen(plain), &doc, err);
	if (r < 0)
		return r;
	r = add_uuid(plain, xmlDocGetRootElement(doc), err);
	if (r < 0)
		return r;
	conversion_for_each_disk (disk, conv) {
		g_autofree char *xpath =
			g_strdup_printf("devices/disk[target/@dev='%s']", disk->target);
		xmlNode *node = xml_xpath_node(xmlDocGetRootElement(doc), xpath);

		if (!node || !(all || disk->switched))
			continue;
		replace_storage(node, disk, !conv->to_plain || conversion_in_place(conv));
		if (conv->replica.pool[0] && !xml_xpath_node(node, "driver/@discard"))
			xml_set(xml_child(node, "driver"), "discard", "unmap");
	}
	/* If the guest is booted from this, its TPM state must outlast the definition. */
	tpm = xml_xpath_node(xmlDocGetRootElement(doc), "devices/tpm/backend[@type='emulator']");
	if (tpm && !conv->to_plain && conv->disks[0].switched)
		xml_set(tpm, "persistent_state", "yes");
	return xml_print(doc, ret_xml, err);
}

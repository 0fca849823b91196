/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Adapts the XML in a backup to the guest that gets it. */
/* Pure: no I/O, no clock. */
#include "lib/admin/backup/restore_xml.h"

#include <errno.h>
#include <string.h>

#include "lib/admin/convert/disk_xml.h"
#include "lib/admin/edit/changes.h"
#include "lib/util/xml.h"

/* Returns 64 hex digits, which the caller frees. */
static char *derive(const char *original, const char *name)
{
	g_autofree char *text = g_strconcat(original, "/", name, NULL);

	return g_compute_checksum_for_string(G_CHECKSUM_SHA256, text, -1);
}

static void set_text(xmlNode *node, const char *text)
{
	xmlNodeSetContent(node, NULL);
	xmlNodeAddContent(node, BAD_CAST text);
}

static void make_copy(xmlNode *root, const char *original, const char *name)
{
	g_autofree char *hex = derive(original, name);
	g_autofree char *uuid = g_strdup_printf("%.8s-%.4s-8%.3s-8%.3s-%.12s", hex, hex + 8,
						hex + 12, hex + 15, hex + 18);

	set_text(xml_need_child(root, "name"), name);
	set_text(xml_need_child(root, "uuid"), uuid);
	xml_for_each_match (mac, root, "devices/interface/mac[@address]") {
		g_autofree char *old = xml_xpath_string(mac, "@address"), *bits = derive(old, name);
		g_autofree char *new =
			g_strdup_printf("52:54:00:%.2s:%.2s:%.2s", bits, bits + 2, bits + 4);

		xml_set(mac, "address", new);
	}
	xml_for_each_match (log, root,
			    "devices//log/@file | devices/*[@type='file']/source/@path | "
			    "devices/*[@type='unix']/source[@mode='bind']/@path") {
		g_autofree char *old = xml_xpath_string(log, "."),
				*new = g_strconcat(old, ".", name, NULL);

		xml_set(log->parent, (const char *)log->name, new);
	}
	xml_for_each_match (graphics, root, "devices/graphics[@port]")
		xml_set(graphics, "autoport", "yes");
	/* libvirt chooses these anew. */
	xml_for_each_match (nvram, root, "os/nvram")
		xmlUnsetProp(nvram, BAD_CAST "type");
	xml_remove_all(root, "os/nvram/node() | genid/node() | sysinfo/system/entry[@name='uuid'] "
			     "| devices/interface/target | devices/tpm/backend/source | "
			     "devices/interface/virtualport/parameters[@interfaceid] | "
			     "devices/vsock/cid");
	xml_remove_all(root, "os/nvram[not(@*)]");
}

int restore_xml_rename(const char *xml, const struct backup_manifest *manifest, const char *name,
		       char **ret_xml, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	const int r = domxml_read_doc(xml, strlen(xml), &doc, err);
	xmlNode *root = xmlDocGetRootElement(doc);

	if (r < 0)
		return r;
	if (g_str_equal(name, manifest->domain)) {
		set_text(xml_need_child(root, "name"), name);
		set_text(xml_need_child(root, "uuid"), manifest->uuid);
	} else {
		make_copy(root, manifest->uuid, name);
	}
	return xml_print(doc, ret_xml, err);
}

static xmlNode *find_disk(const xmlNode *root, const char *target)
{
	xml_for_each_match (disk, root, "devices/disk")
		if (xml_prop_is(xml_child(disk, "target"), "dev", target))
			return disk;
	return NULL;
}

/* Its address and its place in the boot order may be another device's now. */
static void keep_disk(xmlNode *root, xmlNode *disk, const char *target)
{
	xmlNode *copy = xmlDocCopyNode(disk, root->doc, 1);

	xml_remove(find_disk(root, target));
	xml_remove_all(copy, "address | boot");
	xmlAddChild(xml_need_child(root, "devices"), copy);
}

static int merge_disks(xmlNode *root, const struct backup_manifest *manifest,
		       const xmlNode *current, const struct domxml *def, const char *resource,
		       struct ferry_error *err)
{
	array_for_each (disk, manifest->disks, manifest->ndisks) {
		const struct domxml_disk *present = domxml_find_disk(def, disk->target);
		xmlNode *node = find_disk(root, disk->target);
		g_autofree char *source = xml_xpath_string(node, "source/@dev");

		if (!node)
			return error_fail(err, EINVAL, BACKUP_XML " has no disk %s", disk->target);
		if (present && domxml_gate_volume(present, resource) < 0)
			return error_fail(err, EEXIST,
					  "%s of %s is not a replicated disk; remove it with ferry "
					  "edit",
					  disk->target, def->name);
		if (!present)
			xml_remove(node);
		else if (g_strcmp0(source, present->source) != 0)
			disk_xml_set_device(node, present->source);
		/* A thin volume needs the guest's discards. */
		if (present && !xml_xpath_node(node, "driver/@discard") &&
		    xml_xpath_node(find_disk(current, disk->target), "driver[@discard='unmap']"))
			xml_set(xml_need_child(node, "driver"), "discard", "unmap");
	}
	domxml_for_each_disk (disk, def)
		if (domxml_gate_volume(disk, resource) >= 0 &&
		    !backup_find_disk(manifest, disk->target))
			keep_disk(root, find_disk(current, disk->target), disk->target);
	return 0;
}

int restore_xml_merge(const char *xml, const struct backup_manifest *manifest, const char *current,
		      const char *resource, char **ret_xml, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL, *old = NULL;
	g_autofree struct domxml *def = NULL;
	g_autoptr(GPtrArray) changes = NULL;
	g_autofree char *text = NULL;
	int r;

	if (domxml_read_doc(xml, strlen(xml), &doc, err) < 0 ||
	    domxml_read_doc(current, strlen(current), &old, err) < 0 ||
	    domxml_new(current, strlen(current), &def, err) < 0)
		return -EINVAL;
	r = merge_disks(xmlDocGetRootElement(doc), manifest, xmlDocGetRootElement(old), def,
			resource, err);
	if (r == 0)
		r = xml_print(doc, &text, err);
	if (r < 0)
		return r;
	changes = changes_find(xmlDocGetRootElement(old), xmlDocGetRootElement(doc));
	*ret_xml = changes->len > 0 ? g_strconcat(text, "\n", NULL) : g_strdup(current);
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The domain XML of a COLO guest. */
/* Pure: no I/O, no clock. */
#include "lib/colo/domain.h"

#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/util/ocf.h"
#include "lib/util/xml.h"
#include "lib/vm/domain/domstatus.h"

#define COMMANDLINE "*[namespace-uri()='" QEMU_URI "'][local-name()='commandline']"
#define INCOMING COMMANDLINE "/*[@value='-incoming' or preceding-sibling::*[1]/@value='-incoming']"
#define DISKS "devices/disk[not(readonly)][not(@device='cdrom')][source/@*]"
#define INTERFACES "devices/interface"

bool colo_disk_is_replicated(const struct domxml_disk *disk)
{
	return !disk->readonly && strcmp(disk->device, "cdrom") != 0 && disk->source[0];
}

static const char *disk_problem(const struct domxml_disk *disk)
{
	char resource[NAME_SIZE];

	if (strcmp(disk->device, "disk") != 0)
		return "is not device='disk'; add <readonly/>, or remove it";
	if (strcmp(disk->type, "file") != 0 && strcmp(disk->type, "block") != 0 &&
	    strcmp(disk->type, "volume") != 0)
		return "is not local; use type='file', 'block' or 'volume'";
	if (domstatus_is_drbd(disk->source) || domxml_gate_resource(disk->source, resource))
		return "is on DRBD; COLO replicates it itself, so use a local disk on each node";
	if (disk->shareable || disk->transient)
		return "is <shareable/> or <transient/>; remove that";
	if (strcmp(disk->bus, "virtio") != 0 && strcmp(disk->bus, "scsi") != 0 &&
	    strcmp(disk->bus, "sata") != 0 && strcmp(disk->bus, "ide") != 0)
		return "is on a bus that cannot retry a request; use virtio, scsi, sata or ide";
	return NULL;
}

static void check_disks(const struct domxml *def, struct findings *findings)
{
	unsigned int count = 0;

	domxml_for_each_disk (disk, def) {
		if (!colo_disk_is_replicated(disk))
			continue;
		count++;
		if (disk_problem(disk))
			error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
				  "disk %s (%s) %s", disk->target, disk->source,
				  disk_problem(disk));
	}
	if (count > COLO_MAX_DISKS)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "domain %s has %u writable disks; at most %d can be replicated",
			  def->name, count, COLO_MAX_DISKS);
}

void colo_domain_check(const struct domxml *def, const char *xml, struct findings *findings)
{
	static const char unfiltered[] = INTERFACES "/@type[.='vhostuser' or .='user']";
	g_autofree char *type = NULL;
	xml_autodoc xmlDoc *doc = NULL;
	const xmlNode *root;

	for (unsigned int i = 0; i < def->host.nblockers; i++)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL, "domain %s: %s",
			  def->name, def->host.blockers[i]);
	check_disks(def, findings);
	if (domxml_read_doc(xml, strlen(xml), &doc, findings_next(findings)) < 0)
		return;
	root = xmlDocGetRootElement(doc);
	type = xml_xpath_string(root, unfiltered);
	if (type)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "<interface type='%s'> cannot be replicated; use type='bridge'", type);
	if (xml_xpath_node(root, INTERFACES "[" G_STRINGIFY(COLO_MAX_INTERFACES) " + 1]"))
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "domain %s has more than %d interfaces; remove some", def->name,
			  COLO_MAX_INTERFACES);
}

/*
 * Let QEMU serve the interface, with one queue and no offloads. filter-rewriter computes whole
 * checksums, which the host would otherwise complete a second time.
 */
static void derive_interface(xmlNode *interface)
{
	static const char *const offloads[] = { "csum", "gso", "tso4", "tso6", "ecn", "ufo" };
	xmlNode *driver = xml_need_child(interface, "driver");

	xml_set(driver, "name", "qemu");
	xmlUnsetProp(driver, BAD_CAST "queues");
	for (size_t i = 0; i < G_N_ELEMENTS(offloads); i++)
		xml_set(xml_need_child(driver, "host"), offloads[i], "off");
}

static void add_incoming(xmlNode *root)
{
	xmlNode *commandline = xml_xpath_node(root, COMMANDLINE);

	if (!commandline) {
		commandline = xmlNewChild(root, NULL, BAD_CAST "commandline", NULL);
		xmlSetNs(commandline, xmlNewNs(commandline, BAD_CAST QEMU_URI, BAD_CAST "qemu"));
	}
	xml_add(commandline, "arg", "value", "-incoming", NULL);
	xml_add(commandline, "arg", "value", "defer", NULL);
}

int colo_domain_derive(const char *xml, enum colo_xml use, char **ret_xml, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	xmlNode *root;
	int r = domxml_read_doc(xml, strlen(xml), &doc, err);

	if (r < 0)
		return r;
	root = xmlDocGetRootElement(doc);
	xml_for_each_match (disk, root, DISKS) {
		xml_set(xml_need_child(disk, "driver"), "error_policy", "stop");
		xmlUnsetProp(xml_child(disk, "driver"), BAD_CAST "rerror_policy");
	}
	xml_for_each_match (interface, root, INTERFACES "[starts-with(model/@type, 'virtio')]")
		derive_interface(interface);
	xml_for_each_match (tpm, root, "devices/tpm/backend[@type='emulator']")
		xml_set(tpm, "persistent_state", "yes");

	xml_remove_all(root, INCOMING);
	xml_remove_all(root, COMMANDLINE "[not(*)]");
	if (use != COLO_XML_BOOT)
		xml_remove_all(root, DISKS "/backingStore");
	if (use == COLO_XML_SECONDARY)
		add_incoming(root);
	return xml_print(doc, ret_xml, err);
}

int colo_domain_with_uuid(const char *xml, const char *uuid, char **ret_xml,
			  struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	int r = domxml_read_doc(xml, strlen(xml), &doc, err);

	if (r < 0)
		return r;
	xmlNodeSetContent(xml_need_child(xmlDocGetRootElement(doc), "uuid"), BAD_CAST uuid);
	return xml_print(doc, ret_xml, err);
}

int colo_domain_without_backing(const char *xml, const char *target, char **ret_xml,
				struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	int r = domxml_read_doc(xml, strlen(xml), &doc, err);

	if (r < 0)
		return r;
	xml_for_each_match (disk, xmlDocGetRootElement(doc), DISKS)
		if (xml_prop_is(xml_child(disk, "target"), "dev", target))
			xml_remove_all(disk, "backingStore");
	return xml_print(doc, ret_xml, err);
}

static int read_alias(const xmlNode *device, char ret_alias[COLO_ID_SIZE], struct ferry_error *err)
{
	if (xml_attr(xml_child(device, "alias"), "name", ret_alias, COLO_ID_SIZE, NULL) < 0 ||
	    !name_valid(ret_alias))
		return error_fail(err, EINVAL, "a <%s> has no valid <alias>",
				  (const char *)device->name);
	return 0;
}

int colo_domain_devices(const char *xml, struct colo_devices *ret_devices, struct ferry_error *err)
{
	g_autofree xmlNode **disks = NULL, **interfaces = NULL;
	xml_autodoc xmlDoc *doc = NULL;
	struct colo_devices devices = { 0 };
	int r = domxml_read_doc(xml, strlen(xml), &doc, err);

	if (r < 0)
		return r;
	disks = xml_xpath_nodes(xmlDocGetRootElement(doc), DISKS);
	for (size_t i = 0; r == 0 && i < COLO_MAX_DISKS && disks[i]; i++)
		r = read_alias(disks[i], devices.disks[devices.ndisks++].alias, err);
	interfaces = xml_xpath_nodes(xmlDocGetRootElement(doc), INTERFACES);
	for (size_t i = 0; r == 0 && i < COLO_MAX_INTERFACES && interfaces[i]; i++)
		r = read_alias(interfaces[i], devices.interfaces[devices.ninterfaces++], err);
	if (r < 0)
		return r;
	if (disks[devices.ndisks] || interfaces[devices.ninterfaces])
		return error_fail(err, E2BIG, "the domain has too many disks or interfaces");
	*ret_devices = devices;
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parsing domain XML, and editing Ferry's elements in its <metadata>. No I/O. */
#include "lib/vm/domain/domxml.h"

#include <ctype.h>
#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"
#include "lib/util/xml.h"

/* The disk type determines which attribute is the source; libvirt ignores the others. */
static int parse_disk_source(const xmlNode *node, struct domxml_disk *disk, struct ferry_error *err)
{
	static const char *const attrs[][2] = {
		{ "file", "file" },	{ "block", "dev" }, { "network", "name" },
		{ "volume", "volume" }, { "dir", "dir" },   { "vhostvdpa", "dev" },
	};

	if (disk->type[0] == '\0')
		strcpy(disk->type, "file");
	if (strcmp(disk->type, "volume") == 0)
		xml_prop(xml_child(node, "source"), "pool", disk->pool, sizeof disk->pool, NULL);
	if (strcmp(disk->type, "network") == 0) {
		const xmlNode *host = xml_xpath_node(node, "source/host");

		xml_prop(xml_child(node, "source"), "protocol", disk->protocol,
			 sizeof disk->protocol, NULL);
		xml_prop(host, xml_prop_is(host, "transport", "unix") ? "socket" : "name",
			 disk->server, sizeof disk->server, NULL);
	}
	for (size_t i = 0; i < G_N_ELEMENTS(attrs); i++)
		if (strcmp(disk->type, attrs[i][0]) == 0)
			return xml_prop(xml_child(node, "source"), attrs[i][1], disk->source,
					sizeof disk->source, err);
	return 0;
}

/* If <target> names no bus, libvirt derives it from the device's name. */
static int parse_disk_target(const xmlNode *target, struct domxml_disk *disk,
			     struct ferry_error *err)
{
	static const char *const buses[][2] = {
		{ "hd", "ide" }, { "vd", "virtio" }, { "sd", "scsi" },
		{ "fd", "fdc" }, { "xvd", "xen" },
	};

	if (xml_prop(target, "dev", disk->target, sizeof disk->target, err) < 0 ||
	    xml_prop(target, "bus", disk->bus, sizeof disk->bus, err) < 0)
		return -EINVAL;
	for (size_t i = 0; disk->bus[0] == '\0' && i < G_N_ELEMENTS(buses); i++)
		if (strncmp(disk->target, buses[i][0], strlen(buses[i][0])) == 0)
			strcpy(disk->bus, buses[i][1]);
	return 0;
}

static void parse_disk_flags(const xmlNode *node, struct domxml_disk *disk)
{
	const xmlNode *geometry = xml_child(node, "geometry");

	disk->readonly = xml_child(node, "readonly") || strcmp(disk->device, "cdrom") == 0;
	disk->shareable = xml_child(node, "shareable");
	disk->transient = xml_child(node, "transient");
	disk->mirror = xml_child(node, "mirror");
	disk->mirror_ready = xml_xpath_node(node, "mirror[@ready='yes']");
	xml_string(xml_xpath_node(node, "mirror/source/@dev | mirror/source/@file"),
		   disk->mirror_dest, sizeof disk->mirror_dest, NULL);
	disk->encrypted = xml_xpath_node(node, "encryption | source[1]/encryption");
	/*
	 * Assume that an unknown child of <source> changes what the guest sees, as <slices> does.
	 */
	disk->verbatim =
		!xml_xpath_node(node, "encryption | driver[@type != 'raw'] | "
				      "source/*[not(self::seclabel or self::privateData)]");
	disk->blkback = strcmp(disk->type, "block") == 0 &&
			!xml_xpath_node(node, "driver[@name != 'phy' or @type != 'raw']");
	/* An empty <backingStore/> terminates the chain. */
	disk->backing = xml_xpath_node(node, "backingStore[source or format]");
	disk->geometry = geometry && xmlHasProp(geometry, (const xmlChar *)"cyls") &&
			 xmlHasProp(geometry, (const xmlChar *)"heads") &&
			 xmlHasProp(geometry, (const xmlChar *)"secs");
	disk->optional = xml_prop_is(xml_child(node, "source"), "startupPolicy", "optional");
	disk->droppable =
		xml_prop_is(node, "device", "cdrom") && strcmp(disk->type, "file") == 0 &&
		(disk->optional || xml_prop_is(xml_child(node, "source"), "startupPolicy", ""));
}

static int parse_disk(const xmlNode *node, struct domxml_disk *disk, struct ferry_error *err)
{
	const xmlNode *driver = xml_child(node, "driver");

	memset(disk, 0, sizeof *disk);
	if (xml_prop(node, "device", disk->device, sizeof disk->device, err) < 0 ||
	    xml_prop(node, "type", disk->type, sizeof disk->type, err) < 0 ||
	    parse_disk_source(node, disk, err) < 0 ||
	    parse_disk_target(xml_child(node, "target"), disk, err) < 0 ||
	    xml_prop(driver, "type", disk->format, sizeof disk->format, err) < 0)
		return -EINVAL;

	/* libvirt's defaults */
	if (disk->device[0] == '\0')
		strcpy(disk->device, "disk");
	if (disk->format[0] == '\0')
		strcpy(disk->format, "raw");
	parse_disk_flags(node, disk);
	return 0;
}

static int parse_disks(const xmlNode *domain, struct domxml *def, struct ferry_error *err)
{
	const xmlNode *first = xml_child(xml_child(domain, "devices"), "disk");

	for (const xmlNode *node = first; node; node = xml_next(node, "disk")) {
		int r;

		if (def->ndisks >= DOMXML_MAX_DISKS)
			return error_set(err, OCF_ERR_INSTALLED, EINVAL,
					 "domain %s has more than %d disks", def->name,
					 DOMXML_MAX_DISKS);
		r = parse_disk(node, &def->disks[def->ndisks], err);
		if (r < 0)
			return r;
		def->ndisks++;
	}
	return 0;
}

/*
 * Convert TEXT to the canonical form of a UUID; false if it is invalid. Like libvirt, accept either
 * case, and any hyphens and blanks before each byte.
 */
static bool canonical_uuid(const char *text, char ret_uuid[UUID_SIZE])
{
	for (int byte = 0; byte < 16; byte++) {
		text += strspn(text, "- ");
		if (byte == 4 || byte == 6 || byte == 8 || byte == 10)
			*ret_uuid++ = '-';
		for (int digit = 0; digit < 2; digit++) {
			if (!isxdigit((unsigned char)*text))
				return false;
			*ret_uuid++ = (char)tolower((unsigned char)*text++);
		}
	}
	*ret_uuid = '\0';
	return *text == '\0';
}

/* Without <uuid>, libvirt uses the SMBIOS UUID. It ignores the namespace of attributes. */
#define SMBIOS_UUID "sysinfo/system[1]/entry[@*[local-name()='name'][1]='uuid']"

static int parse_uuid(const xmlNode *domain, struct domxml *def, struct ferry_error *err)
{
	char text[128];
	int r = xml_text(xml_child(domain, "uuid"), text, sizeof text, err);

	if (r == 0 && text[0] == '\0')
		r = xml_text(xml_xpath_node(domain, SMBIOS_UUID), text, sizeof text, err);
	if (r < 0 || text[0] == '\0' || canonical_uuid(text, def->uuid))
		return r;
	return error_set(err, OCF_ERR_INSTALLED, EINVAL,
			 "domain %s: <uuid>%s</uuid> is not 32 hexadecimal digits; generate one "
			 "with uuidgen",
			 def->name, text);
}

/*
 * Derive a version 8 UUID (RFC 9562) from the domain's name. Left to itself, libvirt would generate
 * a different UUID on each node.
 */
static void derive_uuid(struct domxml *def)
{
	g_autofree char *hex = g_compute_checksum_for_string(G_CHECKSUM_SHA256, def->name, -1);

	hex[12] = hex[16] = '8';
	hex[32] = '\0';
	canonical_uuid(hex, def->uuid);
}

/*
 * Convert TEXT, in the unit that UNIT_NODE gives, to MiB, rounded up; 0 if it is invalid. Units are
 * as in virScaleInteger(): b or bytes; k or KiB for 1024; KB for 1000; and so on.
 */
static uint64_t scale_to_mib(const char *text, const xmlNode *unit_node)
{
	static const char prefixes[] = "bkmgtpe";
	const char *prefix;
	uint64_t value, base;
	char unit[16];

	if (xml_prop(unit_node, "unit", unit, sizeof unit, NULL) < 0 ||
	    !g_ascii_string_to_unsigned(text, 10, 0, INT64_MAX, &value, NULL))
		return 0;
	prefix = strchr(prefixes, unit[0] ? g_ascii_tolower(unit[0]) : 'k');
	if (!prefix)
		return 0;
	base = unit[0] && g_ascii_tolower(unit[1]) == 'b' ? 1000 : 1024;
	for (; prefix > prefixes; prefix--) {
		if (value > INT64_MAX / base)
			return 0;
		value *= base;
	}
	return (value + (1 << 20) - 1) >> 20;
}

/* The size in ELEMENT in MiB, or FALLBACK if that is NULL. */
static uint64_t parse_size(const xmlNode *element, uint64_t fallback)
{
	char text[32];

	if (!element)
		return fallback;
	return xml_text(element, text, sizeof text, NULL) < 0 ? 0 : scale_to_mib(text, element);
}

/* If <memory> is left out, it is the sum of the NUMA cells. */
static void parse_memory(const xmlNode *domain, struct domxml *def)
{
	const xmlNode *cell = xml_child(xml_child(xml_child(domain, "cpu"), "numa"), "cell");
	uint64_t sum = 0, largest = 0;
	char text[32];

	for (; cell; cell = xml_next(cell, "cell")) {
		if (xml_attr(cell, "memory", text, sizeof text, NULL) == 0) {
			const uint64_t mib = scale_to_mib(text, cell);

			sum += mib;
			largest = MAX(largest, mib);
		}
	}
	def->memory_mib = parse_size(xml_child(domain, "memory"), sum);
	def->current_mib = parse_size(xml_child(domain, "currentMemory"), def->memory_mib);
	def->cell_mib = largest ? largest : def->memory_mib;
}

static int parse_domain(const xmlNode *domain, struct domxml *def, struct ferry_error *err)
{
	const xmlNode *os_type = xml_child(xml_child(domain, "os"), "type");
	const xmlNode *on_crash = xml_child(domain, "on_crash");
	const xmlNode *cpu = xml_child(domain, "cpu");
	char resource[NAME_SIZE];

	if (xml_string(xml_child(domain, "name"), def->name, sizeof def->name, err) < 0)
		return -EINVAL;
	if (def->name[0] == '\0')
		return error_set(err, OCF_ERR_INSTALLED, EINVAL, "domain XML has no <name>");

	if (parse_uuid(domain, def, err) < 0 ||
	    xml_prop(domain, "type", def->domain_type, sizeof def->domain_type, err) < 0 ||
	    xml_string(on_crash, def->on_crash, sizeof def->on_crash, err) < 0 ||
	    xml_prop(os_type, "machine", def->machine, sizeof def->machine, err) < 0 ||
	    xml_prop(cpu, "mode", def->cpu_mode, sizeof def->cpu_mode, err) < 0 ||
	    domxml_read_host(domain, &def->host, err) < 0 || parse_disks(domain, def, err) < 0)
		return -EINVAL;

	if (!def->uuid[0] && domxml_find_gate(def, resource))
		derive_uuid(def);
	if (domxml_read_firmware(domain, def->uuid, &def->firmware, err) < 0)
		return -EINVAL;
	parse_memory(domain, def);
	origin_from_domain(domain, def->name, def->uuid, &def->origin);
	takeover_request_from_domain(domain, &def->takeover);
	def->incoming = xml_metadata_next(domain, NULL, INCOMING_URI) != NULL;
	return run_meta_from_domain(domain, &def->meta, err);
}

/*
 * Move the children of all further NAME elements into the first. libvirt selects by XPath, such as
 * ./devices/disk, so it also reads a second <devices>.
 */
static void merge_repeated(xmlNode *domain, const char *name)
{
	xmlNode *first = xml_child(domain, name);

	for (xmlNode *extra = xml_next(first, name); extra; extra = xml_next(extra, name)) {
		xmlNode *child;

		while ((child = xmlFirstElementChild(extra))) {
			xmlUnlinkNode(child);
			xmlAddChild(first, child);
			xmlReconciliateNs(domain->doc, child);
		}
	}
}

int domxml_read_doc(const char *xml, size_t len, xmlDoc **ret_doc, struct ferry_error *err)
{
	xmlNode *root;
	int r = xml_read_doc(xml, len, DOMXML_MAX, "domain XML", ret_doc, err);

	if (r < 0)
		return r;
	root = xmlDocGetRootElement(*ret_doc);
	if (!xml_is(root, "domain"))
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "domain XML: root element is <%s>, not <domain>",
				 (const char *)root->name);
	merge_repeated(root, "devices");
	merge_repeated(root, "os");
	return 0;
}

int domxml_parse(const char *xml, size_t len, struct domxml *ret_def, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	struct domxml def;
	int r = domxml_read_doc(xml, len, &doc, err);

	if (r < 0)
		return r;
	memset(&def, 0, sizeof def);
	r = parse_domain(xmlDocGetRootElement(doc), &def, err);
	if (r < 0)
		return r;
	*ret_def = def;
	return 0;
}

int domxml_new(const char *xml, size_t len, struct domxml **ret_def, struct ferry_error *err)
{
	ferry_autofree struct domxml *def = g_new(struct domxml, 1);
	int r;

	*ret_def = NULL;
	r = domxml_parse(xml, len, def, err);
	if (r < 0)
		return r;
	*ret_def = take_ptr(def);
	return 0;
}

static void remove_metadata(xmlNode *domain, const char *uri)
{
	ferry_autofree char *xpath = g_strdup_printf("metadata/*[namespace-uri()='%s']", uri);

	xml_remove_all(domain, xpath);
}

/* Takes ownership of NODE. libvirt requires the element to declare its own namespace. */
static bool add_metadata(xmlNode *domain, xmlNode *node, const char *key, const char *uri)
{
	xmlNode *metadata = xml_need_child(domain, "metadata");
	xmlNs *ns;

	if (!node || !metadata) {
		xmlFreeNode(node);
		return false;
	}
	xmlAddChild(metadata, node);
	ns = xmlNewNs(node, (const xmlChar *)uri, (const xmlChar *)key);
	if (ns)
		xmlSetNs(node, ns);
	return ns;
}

int domxml_with_run_meta(const char *xml, size_t len, const struct run_meta *meta, char **ret_xml,
			 struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	xmlNode *domain;
	int r = domxml_read_doc(xml, len, &doc, err);

	if (r < 0)
		return r;
	if (meta->state != RUN_META_NONE && !run_meta_valid(meta))
		return error_fail(err, EINVAL, "refusing to write inconsistent run metadata");
	domain = xmlDocGetRootElement(doc);
	remove_metadata(domain, RUN_META_URI);
	/* A reserved domain boots afresh, so nothing in it is frozen. */
	if (meta->state == RUN_META_RESERVED)
		remove_metadata(domain, FROZEN_URI);
	if (meta->state != RUN_META_NONE &&
	    !add_metadata(domain, run_meta_to_node(meta), RUN_META_KEY, RUN_META_URI))
		return error_fail(err, ENOMEM, "out of memory");
	return xml_print(doc, ret_xml, err);
}

/* Replace the element of namespace URI by NODE, which is consumed, or remove it if KEY is NULL. */
static int replace_metadata(const char *xml, size_t len, const char *uri, const char *key,
			    xmlNode *node, char **ret_xml, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	int r = domxml_read_doc(xml, len, &doc, err);

	if (r < 0) {
		xmlFreeNode(node);
		return r;
	}
	remove_metadata(xmlDocGetRootElement(doc), uri);
	if (key && !add_metadata(xmlDocGetRootElement(doc), node, key, uri))
		return error_fail(err, ENOMEM, "out of memory");
	return xml_print(doc, ret_xml, err);
}

int domxml_with_origin(const char *xml, size_t len, const struct origin *origin, char **ret_xml,
		       struct ferry_error *err)
{
	if (!origin->path[0])
		return replace_metadata(xml, len, ORIGIN_URI, NULL, NULL, ret_xml, err);
	return replace_metadata(xml, len, ORIGIN_URI, ORIGIN_KEY, origin_to_node(origin), ret_xml,
				err);
}

int domxml_with_takeover(const char *xml, size_t len, const struct takeover_request *request,
			 char **ret_xml, struct ferry_error *err)
{
	if (!request->gate[0])
		return replace_metadata(xml, len, TAKEOVER_URI, NULL, NULL, ret_xml, err);
	return replace_metadata(xml, len, TAKEOVER_URI, TAKEOVER_KEY,
				takeover_request_to_node(request), ret_xml, err);
}

int domxml_with_incoming(const char *xml, size_t len, bool resume, char **ret_xml,
			 struct ferry_error *err)
{
	return replace_metadata(xml, len, INCOMING_URI, INCOMING_KEY,
				xmlNewNode(NULL, BAD_CAST(resume ? INCOMING_RESUME : "guest")),
				ret_xml, err);
}

int domxml_plain(const char *xml, size_t len, char **ret_xml, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	int r = domxml_read_doc(xml, len, &doc, err);

	if (r < 0)
		return r;
	remove_metadata(xmlDocGetRootElement(doc), RUN_META_URI);
	remove_metadata(xmlDocGetRootElement(doc), ORIGIN_URI);
	remove_metadata(xmlDocGetRootElement(doc), FROZEN_URI);
	remove_metadata(xmlDocGetRootElement(doc), TAKEOVER_URI);
	remove_metadata(xmlDocGetRootElement(doc), INCOMING_URI);
	return xml_print(doc, ret_xml, err);
}

const struct domxml_disk *domxml_find_cached_disk(const struct domxml *def)
{
	if (strcmp(def->domain_type, "xen") != 0)
		return NULL;
	domxml_for_each_disk (disk, def)
		if (!disk->readonly && !disk->blkback)
			return disk;
	return NULL;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
#include "lib/domain/domxml.h"

#include <ctype.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/ocf.h"
#include "lib/util/xml.h"

/* Each type of disk names its source in another attribute; libvirt ignores the others. */
static int read_source(const xmlNode *disk, struct domxml_disk *d, struct ferry_error *err)
{
	static const char *const attrs[][2] = {
		{ "file", "file" },	{ "block", "dev" }, { "network", "name" },
		{ "volume", "volume" }, { "dir", "dir" },   { "vhostvdpa", "dev" },
	};

	if (d->type[0] == '\0')
		strcpy(d->type, "file");
	for (size_t i = 0; i < sizeof attrs / sizeof *attrs; i++)
		if (strcmp(d->type, attrs[i][0]) == 0)
			return xml_prop(xml_child(disk, "source"), attrs[i][1], d->source,
					sizeof d->source, err);
	return 0;
}

/* libvirt writes an empty <backingStore/> to say that the chain ends here. */
static bool has_backing(const xmlNode *disk)
{
	for (const xmlNode *b = xml_child(disk, "backingStore"); b; b = xml_next(b, "backingStore"))
		if (xml_child(b, "source") || xml_child(b, "format"))
			return true;
	return false;
}

/* If <target> names no bus, libvirt derives it from the device's name. */
static int read_target(const xmlNode *target, struct domxml_disk *d, struct ferry_error *err)
{
	static const char *const buses[][2] = {
		{ "hd", "ide" }, { "vd", "virtio" }, { "sd", "scsi" },
		{ "fd", "fdc" }, { "xvd", "xen" },
	};
	int r = xml_prop(target, "dev", d->target, sizeof d->target, err);

	if (r == 0)
		r = xml_prop(target, "bus", d->bus, sizeof d->bus, err);
	for (size_t i = 0; r == 0 && d->bus[0] == '\0' && i < sizeof buses / sizeof buses[0]; i++)
		if (strncmp(d->target, buses[i][0], strlen(buses[i][0])) == 0)
			strcpy(d->bus, buses[i][1]);
	return r;
}

static void read_flags(const xmlNode *n, struct domxml_disk *d)
{
	const xmlNode *geometry = xml_child(n, "geometry");
	char policy[24];

	d->readonly = xml_child(n, "readonly") || strcmp(d->device, "cdrom") == 0;
	d->shareable = xml_child(n, "shareable");
	d->transient = xml_child(n, "transient");
	d->mirror = xml_child(n, "mirror");
	d->encrypted = xml_child(n, "encryption") || xml_child(xml_child(n, "source"), "encryptio"
										       "n");
	d->backing = has_backing(n);
	d->geometry = geometry && xmlHasProp(geometry, (const xmlChar *)"cyls") &&
		      xmlHasProp(geometry, (const xmlChar *)"heads") &&
		      xmlHasProp(geometry, (const xmlChar *)"secs");
	d->optional = xml_prop(xml_child(n, "source"), "startupPolicy", policy, sizeof policy,
			       NULL) == 0 &&
		      strcmp(policy, "optional") == 0;
}

static int read_disk(const xmlNode *n, struct domxml_disk *d, struct ferry_error *err)
{
	const xmlNode *driver = xml_child(n, "driver");
	char block[32];
	int r;

	memset(d, 0, sizeof *d);
	r = xml_prop(n, "device", d->device, sizeof d->device, err);
	if (r == 0 && d->device[0] == '\0')
		strcpy(d->device, "disk"); /* formatdomain's default */
	if (r == 0)
		r = xml_prop(n, "type", d->type, sizeof d->type, err);
	if (r == 0)
		r = read_source(n, d, err);
	if (r == 0)
		r = read_target(xml_child(n, "target"), d, err);
	if (r == 0)
		r = xml_prop(driver, "type", d->format, sizeof d->format, err);
	if (r == 0)
		r = xml_prop(driver, "cache", d->cache, sizeof d->cache, err);
	if (r == 0)
		r = xml_prop(driver, "error_policy", d->error_policy, sizeof d->error_policy, err);
	if (r == 0)
		r = xml_prop(driver, "rerror_policy", d->rerror_policy, sizeof d->rerror_policy,
			     err);
	if (r == 0)
		r = xml_prop(xml_child(n, "blockio"), "logical_block_size", block, sizeof block,
			     err);
	if (r < 0)
		return r;
	if (d->format[0] == '\0')
		strcpy(d->format, "raw");
	d->logical_block_size = (unsigned int)strtoul(block, NULL, 10);
	read_flags(n, d);
	return 0;
}

static int read_devices(const xmlNode *domain, struct domxml *dom, struct ferry_error *err)
{
	const xmlNode *devices = xml_child(domain, "devices");

	for (const xmlNode *n = xml_child(devices, "disk"); n; n = xml_next(n, "disk")) {
		int r;

		if (dom->ndisks >= DOMXML_MAX_DISKS)
			return error_set(err, OCF_ERR_INSTALLED, EINVAL,
					 "domain %s has more than %d disks", dom->name,
					 DOMXML_MAX_DISKS);
		r = read_disk(n, &dom->disks[dom->ndisks], err);
		if (r < 0)
			return r;
		dom->ndisks++;
	}
	return 0;
}

/* libvirt accepts either case, and any hyphens and blanks before each byte. */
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

/* Without <uuid>, libvirt takes the one for SMBIOS. */
static const xmlNode *smbios_uuid(const xmlNode *domain)
{
	char name[8];

	for (const xmlNode *s = xml_child(domain, "sysinfo"); s; s = xml_next(s, "sysinfo")) {
		const xmlNode *n = xml_child(xml_child(s, "system"), "entry");

		for (; n; n = xml_next(n, "entry"))
			if (xml_prop(n, "name", name, sizeof name, NULL) == 0 && !strcmp(name, "uui"
											       "d"))
				return n;
	}
	return NULL;
}

static int read_uuid(const xmlNode *domain, struct domxml *dom, struct ferry_error *err)
{
	char text[128];
	int r = xml_text(xml_child(domain, "uuid"), text, sizeof text, err);

	if (r == 0 && text[0] == '\0')
		r = xml_text(smbios_uuid(domain), text, sizeof text, err);
	if (r < 0 || text[0] == '\0' || canonical_uuid(text, dom->uuid))
		return r;
	return error_set(err, OCF_ERR_INSTALLED, EINVAL,
			 "domain %s: <uuid>%s</uuid> is not 32 hexadecimal digits; make one with "
			 "uuidgen",
			 dom->name, text);
}

static int read_domain(const xmlNode *domain, struct domxml *dom, struct ferry_error *err)
{
	int r = xml_string(xml_child(domain, "name"), dom->name, sizeof dom->name, err);

	if (r == 0 && dom->name[0] == '\0')
		return error_set(err, OCF_ERR_INSTALLED, EINVAL, "the domain's XML has no <name>");
	if (r == 0)
		r = read_uuid(domain, dom, err);
	if (r == 0)
		r = xml_prop(domain, "type", dom->domain_type, sizeof dom->domain_type, err);
	if (r == 0)
		r = xml_string(xml_child(domain, "on_crash"), dom->on_crash, sizeof dom->on_crash,
			       err);
	if (r == 0)
		r = xml_prop(xml_child(xml_child(domain, "os"), "type"), "machine", dom->machine,
			     sizeof dom->machine, err);
	if (r == 0)
		r = xml_prop(xml_child(domain, "cpu"), "mode", dom->cpu_mode, sizeof dom->cpu_mode,
			     err);
	if (r == 0)
		r = domxml_read_host(domain, &dom->host, err);
	if (r == 0)
		r = read_devices(domain, dom, err);
	if (r == 0)
		r = run_meta_from_domain(domain, &dom->meta, err);
	origin_from_domain(domain, &dom->origin);
	return r;
}

/* libvirt selects by XPath, such as ./devices/disk, so it also reads a second <devices>. */
static void merge_repeated(xmlNode *domain, const char *name)
{
	xmlNode *first = xml_child(domain, name);

	for (xmlNode *more = xml_next(first, name); more; more = xml_next(more, name)) {
		xmlNode *child;

		while ((child = xmlFirstElementChild(more))) {
			xmlUnlinkNode(child);
			xmlAddChild(first, child);
			xmlReconciliateNs(domain->doc, child);
		}
	}
}

int domxml_read_doc(const char *xml, size_t len, xmlDoc **ret_doc, struct ferry_error *err)
{
	int r = xml_read_doc(xml, len, DOMXML_MAX, "the domain's XML", ret_doc, err);

	if (r == 0 && !xml_is(xmlDocGetRootElement(*ret_doc), "domain"))
		r = error_set(err, OCF_ERR_INSTALLED, EINVAL,
			      "the domain's XML begins with <%s>, not <domain>",
			      (const char *)xmlDocGetRootElement(*ret_doc)->name);
	if (r < 0)
		return r;
	merge_repeated(xmlDocGetRootElement(*ret_doc), "devices");
	merge_repeated(xmlDocGetRootElement(*ret_doc), "os");
	return 0;
}

int domxml_parse(const char *xml, size_t len, struct domxml *ret_dom, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	struct domxml dom;
	int r = domxml_read_doc(xml, len, &doc, err);

	memset(&dom, 0, sizeof dom);
	if (r == 0)
		r = read_domain(xmlDocGetRootElement(doc), &dom, err);
	if (r == 0)
		*ret_dom = dom;
	return r;
}

int domxml_new(const char *xml, size_t len, struct domxml **ret_dom, struct ferry_error *err)
{
	struct domxml *d = malloc(sizeof *d);
	int r = d ? domxml_parse(xml, len, d, err)
		  : error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory for a domain's XML");

	if (r < 0) {
		free(d);
		d = NULL;
	}
	*ret_dom = d;
	return r;
}

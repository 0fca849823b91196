/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/virt/validate.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <net/if.h>
#include <netdb.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/util/cleanup.h"
#include "lib/virt/virt_priv.h"
#include "lib/util/ocf.h"

#define VALUE_SIZE 256

/* Adds libvirt's last error. */
static void refused(const struct virt_conn *c, struct findings *f)
{
	struct ferry_error *e = findings_next(f);

	virt_api_error(c->api, e, "libvirt");
	e->code = OCF_ERR_INSTALLED;
}

/* The attribute's value in BUF; NULL if there is none. */
static const char *attribute(const xmlNode *node, const char *name, char buf[VALUE_SIZE])
{
	return xml_prop(node, name, buf, VALUE_SIZE, NULL) == 0 && buf[0] ? buf : NULL;
}

static void check_identity(const struct virt_conn *c, const struct domxml *d, struct findings *f)
{
	const struct virt_api *a = c->api;
	virDomainPtr dom = a->virDomainLookupByName(c->conn, d->name);
	char uuid[VIR_UUID_STRING_BUFLEN];
	bool same_uuid;

	if (!dom && d->uuid[0])
		dom = a->virDomainLookupByUUIDString(c->conn, d->uuid);
	if (!dom)
		return;
	a->virDomainGetUUIDString(dom, uuid);
	/* XML without a UUID gets a new one at each start, which no definition has. */
	same_uuid = d->uuid[0] ? strcmp(uuid, d->uuid) == 0 : a->virDomainIsPersistent(dom) == 0;
	if (!same_uuid || strcmp(a->virDomainGetName(dom), d->name) != 0)
		error_set(findings_next(f), OCF_ERR_INSTALLED, EEXIST,
			  "libvirt already has '%s' with UUID %s; use both or neither",
			  a->virDomainGetName(dom), uuid);
	a->virDomainFree(dom);
}

static void check_network(const struct virt_conn *c, const char *name, struct findings *f)
{
	virNetworkPtr network = c->api->virNetworkLookupByName(c->conn, name);

	if (!network) {
		refused(c, f);
		return;
	}
	if (c->api->virNetworkIsActive(network) != 1)
		error_set(findings_next(f), OCF_ERR_INSTALLED, ENETDOWN,
			  "network '%s' is not active; use virsh net-start and net-autostart",
			  name);
	c->api->virNetworkFree(network);
}

static void check_filter(const struct virt_conn *c, const char *name, struct findings *f)
{
	virNWFilterPtr filter = c->api->virNWFilterLookupByName(c->conn, name);

	if (filter)
		c->api->virNWFilterFree(filter);
	else
		refused(c, f);
}

static void check_interface(const struct virt_conn *c, const xmlNode *n, struct findings *f)
{
	const xmlNode *source = xml_child(n, "source");
	char type[VALUE_SIZE], name[VALUE_SIZE];
	const char *link = NULL;

	if (attribute(xml_child(n, "filterref"), "filter", name))
		check_filter(c, name, f);
	if (!attribute(n, "type", type))
		return;
	if (strcmp(type, "network") == 0 && attribute(source, "network", name))
		check_network(c, name, f);
	else if (strcmp(type, "bridge") == 0)
		link = attribute(source, "bridge", name);
	else if (strcmp(type, "direct") == 0)
		link = attribute(source, "dev", name);
	if (link && if_nametoindex(link) == 0)
		error_set(findings_next(f), OCF_ERR_INSTALLED, ENODEV,
			  "<interface type='%s'>: this node has no '%s'; create it on every node",
			  type, link);
}

/* libvirt creates the file that attribute NAME of NODE names, but not its directory. */
static void check_output(const xmlNode *node, const char *name, struct findings *f)
{
	char path[VALUE_SIZE];
	const char *dir = attribute(node, name, path) ? dirname(path) : NULL;

	if (dir && access(dir, F_OK) < 0)
		error_set(findings_next(f), OCF_ERR_INSTALLED, ENOENT,
			  "<%s>: this node has no directory %s; create it on every node",
			  (const char *)node->parent->name, dir);
}

/* XML that was copied from another node may still name that node's address. */
static void check_listen(const xmlNode *node, const char *name, struct findings *f)
{
	const struct addrinfo hints = { .ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM };
	ferry_autoclose int fd = -1;
	char address[VALUE_SIZE];
	struct addrinfo *a;

	if (!attribute(node, name, address) || getaddrinfo(address, NULL, &hints, &a) != 0)
		return;
	fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (fd >= 0 && bind(fd, a->ai_addr, a->ai_addrlen) < 0)
		error_set(findings_next(f), OCF_ERR_INSTALLED, EADDRNOTAVAIL,
			  "<graphics>: this node cannot listen on %s; set the address in qemu.conf",
			  address);
	freeaddrinfo(a);
}

/* QEMU has one driver for files and one for devices. libvirt corrects the choice for CD-ROMs. */
static void check_disk_type(const struct domxml_disk *k, struct findings *f)
{
	struct stat st;

	if (strcmp(k->device, "cdrom") == 0 || stat(k->source, &st) < 0)
		return;
	if ((strcmp(k->type, "block") == 0 && S_ISREG(st.st_mode)) ||
	    (strcmp(k->type, "file") == 0 && !S_ISREG(st.st_mode)))
		error_set(findings_next(f), OCF_ERR_INSTALLED, EINVAL,
			  "disk %s: type='%s' does not fit %s; use file for an image, block for a "
			  "device",
			  k->target, k->type, k->source);
}

static void check_device(const struct virt_conn *c, const xmlNode *n, struct findings *f)
{
	char type[VALUE_SIZE];

	if (xml_is(n, "interface"))
		check_interface(c, n, f);
	if (xml_is(n, "graphics")) {
		check_listen(n, "listen", f);
		check_listen(xml_child(n, "listen"), "address", f);
	}
	check_output(xml_child(n, "log"), "file", f);
	if (attribute(n, "type", type) && strcmp(type, "file") == 0)
		check_output(xml_child(n, "source"), "path", f);
}

static bool check_machine(const struct virt_conn *c, const xmlNode *domain, struct findings *f)
{
	char emulator[PATH_MAX], arch[VALUE_SIZE], machine[VALUE_SIZE], type[VALUE_SIZE];
	const xmlNode *os_type = xml_child(xml_child(domain, "os"), "type");
	ferry_autofree char *capabilities = NULL;

	xml_string(xml_child(xml_child(domain, "devices"), "emulator"), emulator, sizeof emulator,
		   NULL);
	capabilities =
		c->api->virConnectGetDomainCapabilities(c->conn, emulator[0] ? emulator : NULL,
							attribute(os_type, "arch", arch),
							attribute(os_type, "machine", machine),
							attribute(domain, "type", type), 0);
	if (!capabilities)
		refused(c, f);
	return capabilities != NULL;
}

static bool is_one_of(const xmlNode *n, const char *const *names)
{
	while (*names && !xml_is(n, *names))
		names++;
	return *names != NULL;
}

/* Removes the child elements that are among NAMES if LISTED, else the others. */
static void remove_children(xmlNode *parent, const char *const *names, bool listed)
{
	for (xmlNode *n = xmlFirstElementChild(parent), *next; n; n = next) {
		next = xmlNextElementSibling(n);
		if (is_one_of(n, names) != listed)
			continue;
		xmlUnlinkNode(n);
		xmlFreeNode(n);
	}
}

/* Even for a command line that it only prints, libvirt creates tap devices, whose names a running
 * guest may be using. So it gets to see only the guest's side of each interface, and none of the
 * devices for which a real start first prepares the host. */
static void detach_from_host(xmlNode *devices)
{
	static const char *const prepared[] = { "hostdev", "filesystem", "tpm", "vsock", NULL };
	static const char *const frontend[] = { "mac", "model", "address", "boot", "rom", NULL };

	remove_children(devices, prepared, true);
	for (xmlNode *n = xml_child(devices, "interface"); n; n = xml_next(n, "interface")) {
		xmlSetProp(n, (const xmlChar *)"type", (const xmlChar *)"user");
		remove_children(n, frontend, false);
	}
}

static void check_command_line(const struct virt_conn *c, xmlDoc *doc, struct findings *f)
{
	ferry_autofree char *xml = NULL, *argv = NULL;

	if (xml_print(doc, &xml, findings_next(f)) < 0)
		return;
	argv = c->api->virConnectDomainXMLToNative(c->conn, "qemu-argv", xml, 0);
	if (!argv)
		refused(c, f);
}

void virt_validate(struct virt_conn *c, const struct domxml *d, const char *xml, size_t len,
		   struct findings *f)
{
	xml_autodoc xmlDoc *doc = NULL;
	char context[NAME_SIZE + 8];
	xmlNode *domain, *devices;

	if (domxml_read_doc(xml, len, &doc, findings_next(f)) < 0)
		return;
	domain = xmlDocGetRootElement(doc);
	devices = xml_child(domain, "devices");

	snprintf(context, sizeof context, "domain %s", d->name);
	findings_context(f, context);
	check_identity(c, d, f);
	for (unsigned int i = 0; i < d->ndisks; i++)
		check_disk_type(&d->disks[i], f);
	for (xmlNode *n = xmlFirstElementChild(devices); n; n = xmlNextElementSibling(n))
		check_device(c, n, f);
	detach_from_host(devices);
	if (check_machine(c, domain, f))
		check_command_line(c, doc, f);
	findings_context(f, NULL);
}

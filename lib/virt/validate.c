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
#include "lib/util/ocf.h"
#include "lib/virt/virt_priv.h"

#define VALUE_SIZE 256

/* Adds libvirt's last error. */
static void refused(const struct virt_conn *conn, struct findings *findings)
{
	struct ferry_error *err = findings_next(findings);

	virt_api_error(conn->api, err, "libvirt");
	err->code = OCF_ERR_INSTALLED;
}

/* The attribute's value in BUF; NULL if there is none. */
static const char *attribute(const xmlNode *node, const char *name, char buf[VALUE_SIZE])
{
	return xml_prop(node, name, buf, VALUE_SIZE, NULL) == 0 && buf[0] ? buf : NULL;
}

static void check_identity(const struct virt_conn *conn, const struct domxml *d,
			   struct findings *findings)
{
	const struct virt_api *a = conn->api;
	virDomainPtr dom = a->virDomainLookupByName(conn->conn, d->name);
	char uuid[VIR_UUID_STRING_BUFLEN];
	bool same_uuid;

	if (!dom && d->uuid[0])
		dom = a->virDomainLookupByUUIDString(conn->conn, d->uuid);
	if (!dom)
		return;
	a->virDomainGetUUIDString(dom, uuid);
	/* XML without a UUID gets a new one at each start, which no definition has. */
	same_uuid = d->uuid[0] ? strcmp(uuid, d->uuid) == 0 : a->virDomainIsPersistent(dom) == 0;
	if (!same_uuid || strcmp(a->virDomainGetName(dom), d->name) != 0)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EEXIST,
			  "libvirt already has '%s' with UUID %s; use both or neither",
			  a->virDomainGetName(dom), uuid);
	a->virDomainFree(dom);
}

static void check_network(const struct virt_conn *conn, const char *name, struct findings *findings)
{
	virNetworkPtr network = conn->api->virNetworkLookupByName(conn->conn, name);

	if (!network) {
		refused(conn, findings);
		return;
	}
	if (conn->api->virNetworkIsActive(network) != 1)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, ENETDOWN,
			  "network '%s' is not active; use virsh net-start and net-autostart",
			  name);
	conn->api->virNetworkFree(network);
}

static void check_filter(const struct virt_conn *conn, const char *name, struct findings *findings)
{
	virNWFilterPtr filter = conn->api->virNWFilterLookupByName(conn->conn, name);

	if (filter)
		conn->api->virNWFilterFree(filter);
	else
		refused(conn, findings);
}

static void check_interface(const struct virt_conn *conn, const xmlNode *n,
			    struct findings *findings)
{
	const xmlNode *source = xml_child(n, "source");
	char type[VALUE_SIZE], name[VALUE_SIZE];
	const char *link = NULL;

	if (attribute(xml_child(n, "filterref"), "filter", name))
		check_filter(conn, name, findings);
	if (!attribute(n, "type", type))
		return;
	if (strcmp(type, "network") == 0 && attribute(source, "network", name))
		check_network(conn, name, findings);
	else if (strcmp(type, "bridge") == 0)
		link = attribute(source, "bridge", name);
	else if (strcmp(type, "direct") == 0)
		link = attribute(source, "dev", name);
	if (link && if_nametoindex(link) == 0)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, ENODEV,
			  "<interface type='%s'>: this node has no '%s'; create it on every node",
			  type, link);
}

/* libvirt creates the file that attribute NAME of NODE names, but not its directory. */
static void check_output(const xmlNode *node, const char *name, struct findings *findings)
{
	char path[VALUE_SIZE];
	const char *dir = attribute(node, name, path) ? dirname(path) : NULL;

	if (dir && access(dir, F_OK) < 0)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, ENOENT,
			  "<%s>: this node has no directory %s; create it on every node",
			  (const char *)node->parent->name, dir);
}

/* XML that was copied from another node may still name that node's address. */
static void check_listen(const xmlNode *node, const char *name, struct findings *findings)
{
	const struct addrinfo hints = { .ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM };
	ferry_autoclose int fd = -1;
	char address[VALUE_SIZE];
	struct addrinfo *a;

	if (!attribute(node, name, address) || getaddrinfo(address, NULL, &hints, &a) != 0)
		return;
	fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (fd >= 0 && bind(fd, a->ai_addr, a->ai_addrlen) < 0)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EADDRNOTAVAIL,
			  "<graphics>: this node cannot listen on %s; set the address in qemu.conf",
			  address);
	freeaddrinfo(a);
}

/* QEMU has one driver for files and one for devices. libvirt corrects the choice for CD-ROMs. */
static void check_disk_type(const struct domxml_disk *k, struct findings *findings)
{
	struct stat st;

	if (strcmp(k->device, "cdrom") == 0 || stat(k->source, &st) < 0)
		return;
	if ((strcmp(k->type, "block") == 0 && S_ISREG(st.st_mode)) ||
	    (strcmp(k->type, "file") == 0 && !S_ISREG(st.st_mode)))
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "disk %s: type='%s' does not fit %s; use file for an image, block for a "
			  "device",
			  k->target, k->type, k->source);
}

static void check_device(const struct virt_conn *conn, const xmlNode *n, struct findings *findings)
{
	char type[VALUE_SIZE];

	if (xml_is(n, "interface"))
		check_interface(conn, n, findings);
	if (xml_is(n, "graphics")) {
		check_listen(n, "listen", findings);
		check_listen(xml_child(n, "listen"), "address", findings);
	}
	check_output(xml_child(n, "log"), "file", findings);
	if (attribute(n, "type", type) && strcmp(type, "file") == 0)
		check_output(xml_child(n, "source"), "path", findings);
}

static bool check_machine(const struct virt_conn *conn, const xmlNode *domain,
			  struct findings *findings)
{
	char emulator[PATH_MAX], arch[VALUE_SIZE], machine[VALUE_SIZE], type[VALUE_SIZE];
	const xmlNode *os_type = xml_child(xml_child(domain, "os"), "type");
	ferry_autofree char *capabilities = NULL;

	xml_string(xml_child(xml_child(domain, "devices"), "emulator"), emulator, sizeof emulator,
		   NULL);
	capabilities =
		conn->api->virConnectGetDomainCapabilities(conn->conn,
							   emulator[0] ? emulator : NULL,
							   attribute(os_type, "arch", arch),
							   attribute(os_type, "machine", machine),
							   attribute(domain, "type", type), 0);
	if (!capabilities)
		refused(conn, findings);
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

static void check_command_line(const struct virt_conn *conn, xmlDoc *doc, struct findings *findings)
{
	ferry_autofree char *xml = NULL, *argv = NULL;

	if (xml_print(doc, &xml, findings_next(findings)) < 0)
		return;
	argv = conn->api->virConnectDomainXMLToNative(conn->conn, hypervisor_get()->native_format,
						      xml, 0);
	if (!argv)
		refused(conn, findings);
}

void virt_validate(struct virt_conn *conn, const struct domxml *d, const char *xml, size_t len,
		   struct findings *findings)
{
	xml_autodoc xmlDoc *doc = NULL;
	char context[NAME_SIZE + 8];
	xmlNode *domain, *devices;

	if (domxml_read_doc(xml, len, &doc, findings_next(findings)) < 0)
		return;
	domain = xmlDocGetRootElement(doc);
	devices = xml_child(domain, "devices");

	snprintf(context, sizeof context, "domain %s", d->name);
	findings_context(findings, context);
	check_identity(conn, d, findings);
	for (unsigned int i = 0; i < d->ndisks; i++)
		check_disk_type(&d->disks[i], findings);
	for (xmlNode *n = xmlFirstElementChild(devices); n; n = xmlNextElementSibling(n))
		check_device(conn, n, findings);
	detach_from_host(devices);
	if (check_machine(conn, domain, findings))
		check_command_line(conn, doc, findings);
	findings_context(findings, NULL);
}

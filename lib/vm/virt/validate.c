/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Validation of a domain definition against the local host and libvirt. */
#include "lib/vm/virt/validate.h"

#include <errno.h>
#include <glib.h>
#include <libgen.h>
#include <limits.h>
#include <net/if.h>
#include <netdb.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"
#include "lib/vm/virt/virt_priv.h"

#define VALUE_SIZE 256

struct virt_validator {
	const struct virt_conn *conn;
	GPtrArray *domains; /* struct virt_dom */
	GHashTable *capabilities; /* their XML, by the key that get_capabilities() makes */
};

static struct virt_validator *create_validator(const struct virt_conn *conn)
{
	struct virt_validator *validator = g_new(struct virt_validator, 1);

	validator->conn = conn;
	validator->domains = g_ptr_array_new_with_free_func((GDestroyNotify)virt_dom_free);
	validator->capabilities = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, free);
	return validator;
}

int virt_validator_new(struct virt_conn *conn, struct virt_validator **ret_validator,
		       struct ferry_error *err)
{
	ferry_autofree virDomainPtr *domains = NULL;
	const int n = libvirt.virConnectListAllDomains(conn->conn, &domains, 0);
	struct virt_validator *validator;

	if (n < 0)
		return virt_api_error(err, "cannot list the domains");
	validator = create_validator(conn);
	for (int i = 0; i < n; i++)
		g_ptr_array_add(validator->domains, virt_dom_wrap(domains[i]));
	*ret_validator = validator;
	return 0;
}

void virt_validator_free(struct virt_validator **validator)
{
	if (!*validator)
		return;
	g_ptr_array_unref((*validator)->domains);
	g_hash_table_unref((*validator)->capabilities);
	g_clear_pointer(validator, g_free);
}

/* A domain's handle has its name and UUID, so a search does not involve libvirtd. */
struct virt_dom *virt_validator_find(const struct virt_validator *validator, const char *name)
{
	ptr_array_for_each (struct virt_dom, dom, validator->domains)
		if (strcmp(libvirt.virDomainGetName(dom->dom), name) == 0)
			return dom;
	return NULL;
}

static struct virt_dom *find_by_uuid(const struct virt_validator *validator, const char *wanted)
{
	char uuid[VIR_UUID_STRING_BUFLEN];

	ptr_array_for_each (struct virt_dom, dom, validator->domains)
		if (libvirt.virDomainGetUUIDString(dom->dom, uuid) == 0 &&
		    strcmp(uuid, wanted) == 0)
			return dom;
	return NULL;
}

static void add_libvirt_error(struct findings *findings)
{
	struct ferry_error *err = findings_next(findings);

	virt_api_error(err, "libvirt");
	err->code = OCF_ERR_INSTALLED;
}

/* The attribute's value in BUF; NULL if there is none. */
static const char *get_attr(const xmlNode *node, const char *name, char buf[VALUE_SIZE])
{
	return xml_prop(node, name, buf, VALUE_SIZE, NULL) == 0 && buf[0] ? buf : NULL;
}

/* Whether DOM is transient, or has disappeared since it was listed. */
static bool lacks_definition(const struct virt_dom *dom)
{
	const int r = libvirt.virDomainIsPersistent(dom->dom);

	return r == 0 || (r < 0 && virt_api_errno() == VIR_ERR_NO_DOMAIN);
}

/* Report an existing domain that has only one of DEF's name and UUID. */
static void check_identity(const struct virt_validator *validator, const struct domxml *def,
			   struct findings *findings)
{
	const struct virt_dom *dom = virt_validator_find(validator, def->name);
	char uuid[VIR_UUID_STRING_BUFLEN];
	bool same_uuid;

	if (!dom)
		dom = find_by_uuid(validator, def->uuid);
	if (!dom)
		return;
	libvirt.virDomainGetUUIDString(dom->dom, uuid);
	/* XML without a UUID gets a new one at each start, which no definition has. */
	same_uuid = def->uuid[0] ? strcmp(uuid, def->uuid) == 0 : lacks_definition(dom);
	if (!same_uuid || strcmp(libvirt.virDomainGetName(dom->dom), def->name) != 0)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EEXIST,
			  "libvirt already has '%s' with UUID %s; use both or neither",
			  libvirt.virDomainGetName(dom->dom), uuid);
}

static void check_network(const struct virt_conn *conn, const char *name, struct findings *findings)
{
	virNetworkPtr network = libvirt.virNetworkLookupByName(conn->conn, name);

	if (!network) {
		add_libvirt_error(findings);
		return;
	}
	if (libvirt.virNetworkIsActive(network) != 1)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, ENETDOWN,
			  "network '%s' is not active; run: virsh net-start '%s' && virsh "
			  "net-autostart '%s'",
			  name, name, name);
	libvirt.virNetworkFree(network);
}

bool virt_has_network(struct virt_conn *conn, const char *name)
{
	virNetworkPtr network = libvirt.virNetworkLookupByName(conn->conn, name);

	if (network)
		libvirt.virNetworkFree(network);
	return network != NULL;
}

static void check_filter(const struct virt_conn *conn, const char *name, struct findings *findings)
{
	virNWFilterPtr filter = libvirt.virNWFilterLookupByName(conn->conn, name);

	if (filter)
		libvirt.virNWFilterFree(filter);
	else
		add_libvirt_error(findings);
}

static void check_interface(const struct virt_conn *conn, const xmlNode *node,
			    struct findings *findings)
{
	const xmlNode *source = xml_child(node, "source");
	char type[VALUE_SIZE], name[VALUE_SIZE];
	const char *link = NULL;

	if (get_attr(xml_child(node, "filterref"), "filter", name))
		check_filter(conn, name, findings);
	if (!get_attr(node, "type", type))
		return;
	if (strcmp(type, "network") == 0 && get_attr(source, "network", name))
		check_network(conn, name, findings);
	else if (strcmp(type, "bridge") == 0)
		link = get_attr(source, "bridge", name);
	else if (strcmp(type, "direct") == 0)
		link = get_attr(source, "dev", name);
	if (link && if_nametoindex(link) == 0)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, ENODEV,
			  "<interface type='%s'>: this node has no '%s'; create it on every node",
			  type, link);
}

/* libvirt creates the output file in attribute NAME, but not its directory. */
static void check_parent_directory(const xmlNode *node, const char *name, struct findings *findings)
{
	char path[VALUE_SIZE];
	const char *dir = get_attr(node, name, path) ? dirname(path) : NULL;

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
	struct addrinfo *ai;

	if (!get_attr(node, name, address) || getaddrinfo(address, NULL, &hints, &ai) != 0)
		return;
	fd = socket(ai->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (fd >= 0 && bind(fd, ai->ai_addr, ai->ai_addrlen) < 0)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EADDRNOTAVAIL,
			  "<graphics>: this node cannot listen on %s; set the address in qemu.conf",
			  address);
	freeaddrinfo(ai);
}

/* QEMU has one driver for files and one for devices. libvirt corrects the choice for CD-ROMs. */
static void check_disk_type(const struct domxml_disk *disk, struct findings *findings)
{
	struct stat st;

	if (strcmp(disk->device, "cdrom") == 0 || stat(disk->source, &st) < 0)
		return;
	if ((strcmp(disk->type, "block") == 0 && S_ISREG(st.st_mode)) ||
	    (strcmp(disk->type, "file") == 0 && !S_ISREG(st.st_mode)))
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "disk %s: type='%s' does not match %s; use file for an image, block for "
			  "a device",
			  disk->target, disk->type, disk->source);
}

static void check_device(const struct virt_conn *conn, const xmlNode *node,
			 struct findings *findings)
{
	if (xml_is(node, "interface"))
		check_interface(conn, node, findings);
	if (xml_is(node, "graphics")) {
		check_listen(node, "listen", findings);
		check_listen(xml_child(node, "listen"), "address", findings);
	}
	check_parent_directory(xml_child(node, "log"), "file", findings);
	if (xml_prop_is(node, "type", "file"))
		check_parent_directory(xml_child(node, "source"), "path", findings);
}

static void check_tpm(const char *capabilities, struct findings *findings)
{
	xml_autodoc xmlDoc *doc = NULL;

	if (xml_read_doc(capabilities, strlen(capabilities), DOMXML_MAX, "capabilities", &doc,
			 NULL) == 0 &&
	    !xml_xpath_node(xmlDocGetRootElement(doc), "devices/tpm/enum/value[.='emulator']"))
		error_set(findings_next(findings), OCF_ERR_INSTALLED, ENOENT,
			  "<tpm>: this node has no TPM emulator; install swtpm-tools");
}

/* Returns the capabilities of DOMAIN's machine, which VALIDATOR owns; or NULL if libvirt fails. */
static const char *get_capabilities(struct virt_validator *validator, const xmlNode *domain)
{
	char emulator[PATH_MAX], arch[VALUE_SIZE], machine[VALUE_SIZE], type[VALUE_SIZE];
	const xmlNode *os_type = xml_xpath_node(domain, "os/type");
	g_autofree char *key = NULL;
	char *xml;

	xml_string(xml_xpath_node(domain, "devices/emulator"), emulator, sizeof emulator, NULL);
	get_attr(os_type, "arch", arch);
	get_attr(os_type, "machine", machine);
	get_attr(domain, "type", type);
	/* No XML text contains this separator. */
	key = g_strjoin("\f", emulator, arch, machine, type, NULL);
	xml = g_hash_table_lookup(validator->capabilities, key);
	if (xml)
		return xml;
	xml = libvirt.virConnectGetDomainCapabilities(validator->conn->conn,
						      emulator[0] ? emulator : NULL,
						      arch[0] ? arch : NULL,
						      machine[0] ? machine : NULL,
						      type[0] ? type : NULL, 0);
	if (xml)
		g_hash_table_insert(validator->capabilities, take_ptr(key), xml);
	return xml;
}

/* Returns whether this node supports the domain's emulator, architecture, machine and type. */
static bool check_machine(struct virt_validator *validator, const xmlNode *domain,
			  struct findings *findings)
{
	const char *capabilities = get_capabilities(validator, domain);

	if (!capabilities)
		add_libvirt_error(findings);
	else if (xml_xpath_node(domain, "devices/tpm/backend[@type='emulator']"))
		check_tpm(capabilities, findings);
	return capabilities != NULL;
}

/*
 * virConnectDomainXMLToNative() creates tap devices, whose names a running domain may be using. So
 * keep only the frontend of each interface, and drop devices that need host preparation.
 */
static void detach_from_host(xmlNode *devices)
{
	xmlNode *node;

	xml_remove_all(devices, "hostdev | filesystem | tpm | vsock");
	for (node = xml_child(devices, "interface"); node; node = xml_next(node, "interface")) {
		xml_set(node, "type", hypervisor_get()->inert_interface);
		xml_remove_all(node, "*[not(self::mac or self::model or self::address or "
				     "self::boot or self::rom)]");
	}
}

static void check_command_line(const struct virt_conn *conn, xmlDoc *doc, struct findings *findings)
{
	ferry_autofree char *xml = NULL, *argv = NULL;

	if (xml_print(doc, &xml, findings_next(findings)) < 0)
		return;
	argv = libvirt.virConnectDomainXMLToNative(conn->conn, hypervisor_get()->native_format, xml,
						   0);
	if (!argv)
		add_libvirt_error(findings);
}

void virt_validator_check(struct virt_validator *validator, const struct domxml *def,
			  const char *xml, size_t len, struct findings *findings)
{
	const struct virt_conn *conn = validator->conn;
	xml_autodoc xmlDoc *doc = NULL;
	char context[NAME_SIZE + 8];
	xmlNode *domain, *devices;

	if (domxml_read_doc(xml, len, &doc, findings_next(findings)) < 0)
		return;
	domain = xmlDocGetRootElement(doc);
	devices = xml_child(domain, "devices");

	snprintf(context, sizeof context, "domain %s", def->name);
	findings_context(findings, context);
	check_identity(validator, def, findings);
	domxml_for_each_disk (disk, def)
		check_disk_type(disk, findings);
	for (xmlNode *node = xmlFirstElementChild(devices); node;
	     node = xmlNextElementSibling(node))
		check_device(conn, node, findings);
	if (check_machine(validator, domain, findings)) {
		detach_from_host(devices);
		check_command_line(conn, doc, findings);
	}
	findings_context(findings, NULL);
}

void virt_validate(struct virt_conn *conn, const struct domxml *def, const char *xml, size_t len,
		   struct findings *findings)
{
	virt_autovalidator struct virt_validator *validator = create_validator(conn);
	/* A list would wait for the lock of every domain, even of one whose QEMU cannot exit. */
	virDomainPtr dom = libvirt.virDomainLookupByName(conn->conn, def->name);

	if (!dom && def->uuid[0])
		dom = libvirt.virDomainLookupByUUIDString(conn->conn, def->uuid);
	if (dom)
		g_ptr_array_add(validator->domains, virt_dom_wrap(dom));
	virt_validator_check(validator, def, xml, len, findings);
}

int virt_validate_cpu(struct virt_conn *conn, const char *xml, struct ferry_error *err)
{
	char emulator[PATH_MAX], arch[VALUE_SIZE], machine[VALUE_SIZE], type[VALUE_SIZE];
	xml_autodoc xmlDoc *doc = NULL;
	const xmlNode *domain, *os_type, *cpu;
	struct ferry_error cause = FERRY_ERROR_INIT;
	ferry_autofree char *cpu_xml = NULL;
	bool incompatible;
	int r = domxml_read_doc(xml, strlen(xml), &doc, err);

	if (r < 0)
		return r;
	domain = xmlDocGetRootElement(doc);
	os_type = xml_xpath_node(domain, "os/type");
	cpu = xml_xpath_node(domain, "cpu[@mode='custom'][not(@check='none')][model]");
	if (!cpu)
		return 0;
	/* Unlike virsh, the API takes only the <cpu> element. */
	cpu_xml = xml_node_to_text(xmlCopyNode((xmlNode *)cpu, 1));
	if (!cpu_xml)
		return error_fail(err, ENOMEM, "out of memory");
	xml_string(xml_xpath_node(domain, "devices/emulator"), emulator, sizeof emulator, NULL);
	r = libvirt.virConnectCompareHypervisorCPU(conn->conn, emulator[0] ? emulator : NULL,
						   get_attr(os_type, "arch", arch),
						   get_attr(os_type, "machine", machine),
						   get_attr(domain, "type", type), cpu_xml,
						   VIR_CONNECT_COMPARE_CPU_FAIL_INCOMPATIBLE);
	if (r != VIR_CPU_COMPARE_ERROR)
		return 0;
	incompatible = virt_api_errno() == VIR_ERR_CPU_INCOMPATIBLE;
	virt_api_error(&cause, "<cpu>");
	if (incompatible)
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "%s; give the guest a CPU model that both nodes have", cause.text);
	return error_fail(err, ENODATA,
			  "%s; it is unknown whether this node has the guest's CPU model",
			  cause.text);
}

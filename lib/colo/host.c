/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a COLO guest needs of a node. */
#include "lib/colo/host.h"

#include <errno.h>
#include <glib.h>
#include <inttypes.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/cluster/cluster.h"
#include "lib/cluster/pacemaker.h"
#include "lib/fence/cib.h"
#include "lib/util/address.h"
#include "lib/util/bounded.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/util/run.h"
#include "lib/util/units.h"
#include "lib/util/xml.h"
#include "lib/vm/virt/qemu_tls.h"
#include "lib/vm/virt/tls_file.h"
#include "lib/vm/virt/validate.h"

/* QEMU 10.0 never enters COLO, 7.2 corrupts its secondary, and monitor_add() needs 11.1. */
#define QEMU_MIN_VERSION 11001000
#define DEFAULT_EMULATOR "/usr/bin/qemu-system-x86_64"
#define FILTER_PRIORITY 7900 /* for tc; before the filters of libvirt, which begin at 49152 */
#define SERIES(version) (unsigned int)((version) / 1000000), (unsigned int)((version) / 1000 % 1000)

int colo_config_load(const struct colo_opts *opts, char **ret_xml, struct domxml **ret_def,
		     struct ferry_error *err)
{
	g_autofree struct domxml *def = NULL;
	g_autofree char *xml = NULL;
	size_t len;
	int r = io_read_file(opts->config, COLO_XML_MAX - 1, &xml, &len);

	if (r < 0)
		return error_set(err, OCF_ERR_INSTALLED, -r, "config='%s': %s", opts->config,
				 strerror(-r));
	r = domxml_new(xml, len, &def, err);
	if (r < 0)
		return error_wrap(err, r, "%s", opts->config);
	if (strcmp(def->name, opts->domain) != 0)
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "%s defines the domain '%s', not '%s'; correct its <name>",
				 opts->config, def->name, opts->domain);
	*ret_xml = take_ptr(xml);
	*ret_def = take_ptr(def);
	return 0;
}

/* Look for WORD in what the emulator prints for OPTION VALUE. */
static int check_feature(const char *emulator, const char *option, const char *value,
			 const char *word, struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *out = NULL;
	int r = RUN(deadline, &out, err, emulator, option, value);

	if (r == 0 && !strstr(out, word))
		return error_set(err, OCF_ERR_INSTALLED, ENOTSUP,
				 "%s was built without %s, which COLO needs; install Debian's QEMU",
				 emulator, word);
	return r;
}

int colo_check_qemu(const char *xml, struct ferry_deadline deadline, uint64_t *ret_version,
		    struct ferry_error *err)
{
	const char *argv[] = { DEFAULT_EMULATOR, "--version", NULL };
	g_autofree char *emulator = NULL, *out = NULL;
	xml_autodoc xmlDoc *doc = NULL;
	unsigned int major, minor, micro;
	int r = domxml_read_doc(xml, strlen(xml), &doc, err);

	if (r < 0)
		return r;
	emulator = xml_xpath_string(xmlDocGetRootElement(doc), "devices/emulator");
	if (emulator)
		argv[0] = g_strstrip(emulator);
	r = run_checked(argv, deadline, &out, err);
	if (r < 0)
		return r;
	if (sscanf(out, "QEMU emulator version %3u.%3u.%3u", &major, &minor, &micro) != 3)
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "<emulator> %s does not report a QEMU version", argv[0]);
	*ret_version = major * 1000000ULL + minor * 1000ULL + micro;
	if (*ret_version < QEMU_MIN_VERSION)
		return error_set(err, OCF_ERR_INSTALLED, ENOTSUP,
				 "COLO does not work in QEMU %u.%u; install %u.%u or later, on "
				 "Debian 13 from trixie-backports",
				 major, minor, SERIES(QEMU_MIN_VERSION));
	r = check_feature(argv[0], "-object", "help", "colo-compare", deadline, err);
	if (r < 0)
		return r;
	return check_feature(argv[0], "-drive", "format=help", "replication", deadline, err);
}

int colo_check_same_qemu(uint64_t local, uint64_t other, const char *node, struct ferry_error *err)
{
	if (local / 1000 == other / 1000)
		return 0;
	return error_set(err, OCF_ERR_INSTALLED, ENOTSUP,
			 "QEMU is %u.%u here and %u.%u on %s; install the same version, and "
			 "restart the guest if it runs the older one",
			 SERIES(local), SERIES(other), node);
}

int colo_check_memory(const struct domxml *def, bool now, struct ferry_error *err)
{
	const uint64_t bytes = proc_read_size("/proc/meminfo", now ? "MemAvailable:" : "MemTotal:");
	const uint64_t mib = bytes / MIB;

	if (bytes == 0)
		return error_fail(err, EIO, "cannot read /proc/meminfo");
	if (mib / 2 >= def->memory_mib)
		return 0;
	return error_set(err, OCF_ERR_INSTALLED, ENOMEM,
			 "a secondary needs twice the guest's %" PRIu64 " MiB, but the node has "
			 "%" PRIu64 " MiB%s; add memory, or reduce <memory>",
			 def->memory_mib, mib, now ? " available" : "");
}

int colo_check_tls(const struct colo_opts *opts, struct ferry_error *err)
{
	static const char *const files[] = { "ca-cert", "server-cert", "server-key", "client-cert",
					     "client-key" };

	/* QEMU admits every client of the CA, and lets it write to the secondary's disks. */
	if (opts->tls && strcmp(qemu_tls_dir(), QEMU_TLS_DIR) == 0 &&
	    tls_file_is_foreign(QEMU_TLS_DIR "/ca-cert.pem"))
		return error_set(err, OCF_ERR_INSTALLED, EPERM,
				 "the CA in %s may admit others than the nodes; run ferry setup, "
				 "or if it signs only for them, copy the files to %s",
				 QEMU_TLS_DIR, QEMU_TLS_SUBDIR);
	for (size_t i = 0; opts->tls && i < G_N_ELEMENTS(files); i++) {
		g_autofree char *path = g_strdup_printf("%s/%s.pem", qemu_tls_dir(), files[i]);

		if (access(path, R_OK) < 0)
			return error_set(err, OCF_ERR_INSTALLED, errno,
					 "%s: %s; run ferry setup, or on a trusted network set "
					 "tls=false",
					 path, strerror(errno));
	}
	return 0;
}

int colo_check_fencing(struct ferry_deadline deadline, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	xml_autodoc xmlDoc *doc = NULL;
	int r = pacemaker_query(NULL, "/cib/configuration", deadline, &doc, err);

	if (r < 0)
		return r;
	r = fence_cib_require_fencing(xmlDocGetRootElement(doc), &cause);
	if (r < 0)
		return error_set(err, OCF_ERR_INSTALLED, -r, "%s", cause.text);
	return 0;
}

static void cleanup_addrinfo(struct addrinfo **info)
{
	if (*info)
		freeaddrinfo(*info);
}

struct lookup {
	const char *host;
	bool is_peer; /* find the address from which HOST is reached */
};

static int find_address(void *arg, void *reply, struct ferry_error *err)
{
	const struct addrinfo hints = { .ai_socktype = SOCK_DGRAM };
	const struct lookup *lookup = arg;
	ferry_cleanup(cleanup_addrinfo) struct addrinfo *info = NULL;
	struct sockaddr_storage local;
	struct sockaddr *address = (struct sockaddr *)&local;
	socklen_t len = sizeof local;
	ferry_autoclose int fd = -1;
	int r = getaddrinfo(lookup->host, lookup->is_peer ? "9" : "0", &hints, &info);

	if (r != 0)
		return error_set(err, OCF_ERR_INSTALLED, ENOENT, "%s: %s; see address_attribute",
				 lookup->host, gai_strerror(r));
	fd = socket(info->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (lookup->is_peer)
		r = connect(fd, info->ai_addr, info->ai_addrlen);
	else
		r = bind(fd, info->ai_addr, info->ai_addrlen);
	if (r < 0 || getsockname(fd, address, &len) < 0)
		return error_set(err, OCF_ERR_INSTALLED, errno, "%s: %s; see address_attribute",
				 lookup->host, strerror(errno));
	if (getnameinfo(address, len, reply, INET6_ADDRSTRLEN, NULL, 0, NI_NUMERICHOST) != 0 ||
	    address_kind(reply) == ADDRESS_BAD || strcmp(reply, "0.0.0.0") == 0 ||
	    strcmp(reply, "::") == 0)
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "%s is not usable by another node; see address_attribute",
				 lookup->host);
	return 0;
}

/*
 * Without address_attribute, use the source address of the route to the peer. The node's own name
 * often resolves to a loopback address.
 */
int colo_local_address(const struct colo_opts *opts, struct ferry_deadline deadline,
		       char ret_address[INET6_ADDRSTRLEN], struct ferry_error *err)
{
	const char *attribute = opts->address_attribute;
	char value[ADDRESS_SIZE];
	struct lookup lookup = { attribute ? value : opts->peer, !attribute };

	if (attribute) {
		int r = cluster_node_attribute(opts->node, attribute, deadline, value, sizeof value,
					       err);

		if (r < 0)
			return r;
		if (address_kind(value) == ADDRESS_BAD)
			return error_set(err, OCF_ERR_INSTALLED, EINVAL,
					 for_shell("address_attribute='%s': is '%s' on %s; run: "
						   "crm node attribute %s set %s ADDRESS"),
					 attribute, value, opts->node, opts->node, attribute);
	}
	return bounded("finding the replication address", find_address, &lookup, ret_address,
		       INET6_ADDRSTRLEN, deadline, err);
}

/*
 * Refuse a domain that is defined in libvirt or running outside the cluster. A defined domain could
 * be started by hand, and would run beside the cluster's guest, on outdated disks.
 */
static int check_undefined(struct virt_conn *conn, const char *domain, struct ferry_error *err)
{
	virt_autodom struct virt_dom *dom = NULL;
	struct virt_info info;
	int r = virt_lookup(conn, domain, &dom, err);

	if (r < 0 || !dom)
		return r;
	r = virt_get_info(dom, &info, err);
	if (r < 0)
		return r;
	if (info.state != VIRT_OFF && !colo_supervisor_pid(domain))
		return error_set(err, OCF_ERR_INSTALLED, EBUSY,
				 "domain %s is running outside the cluster; shut it down first",
				 domain);
	if (info.persistent)
		return error_set(err, OCF_ERR_INSTALLED, EEXIST,
				 "domain %s is defined in libvirt; run: virsh undefine "
				 "--keep-nvram --keep-tpm %s",
				 domain, domain);
	return 0;
}

/*
 * Check that the disks exist. For a replicated image only the directory must: a missing image is
 * created, but a missing directory may be a file system that is not mounted.
 */
static void check_disk_paths(const struct domxml *def, struct findings *findings)
{
	domxml_for_each_disk (disk, def) {
		g_autofree char *dir = g_path_get_dirname(disk->source);
		const bool is_file = g_str_equal(disk->type, "file");
		const bool is_image = is_file && colo_disk_is_replicated(disk);
		const char *path = is_image ? dir : disk->source;

		if (path[0] == '/' && !disk->optional && access(path, F_OK) < 0)
			error_set(findings_next(findings), OCF_ERR_INSTALLED, errno,
				  "disk %s: %s: %s; it must exist on both nodes", disk->target,
				  path, strerror(errno));
	}
}

/* Drop what colo-compare would pass on at once. Source: parse_packet_early() in QEMU's net/colo.c.
 */
static int filter_device(const char *device, bool block, struct ferry_deadline deadline,
			 struct ferry_error *err)
{
	static const char *const types[] = { "ipv6", "802.1Q", "802.1ad" };
	g_autofree char *macvtap = g_strdup_printf("/sys/class/net/%s/macvtap", device);
	const char *direction = access(macvtap, F_OK) == 0 ? "egress" : "ingress";
	int r = 0;

	/* For a <bandwidth>, libvirt has added an ingress qdisc, which serves as well. */
	if (block)
		RUN(deadline, NULL, NULL, "tc", "qdisc", "add", "dev", device, "clsact");
	for (unsigned int i = 0; r == 0 && i < G_N_ELEMENTS(types); i++) {
		g_autofree char *priority = g_strdup_printf("%u", FILTER_PRIORITY + i);
		g_autofree char *existing = NULL;

		r = RUN(deadline, &existing, err, "tc", "filter", "show", "dev", device, direction,
			"pref", priority, "protocol", types[i]);
		if (r == 0 && strstr(existing, "matchall"))
			r = RUN(deadline, NULL, err, "tc", "filter", "del", "dev", device,
				direction, "pref", priority, "protocol", types[i], "matchall");
		if (r == 0 && block)
			r = RUN(deadline, NULL, err, "tc", "filter", "add", "dev", device,
				direction, "pref", priority, "protocol", types[i], "matchall",
				"action", "drop");
	}
	return r;
}

int colo_filter_output(const struct colo_opts *opts, struct virt_dom *dom,
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	g_autofree char *xml = NULL;
	const bool block = !opts->allow_unprotected_output;
	int r;

	r = virt_get_live_xml(dom, &xml, err);
	if (r == 0)
		r = domxml_read_doc(xml, strlen(xml), &doc, err);
	xml_for_each_match (interface, xmlDocGetRootElement(doc), "devices/interface") {
		g_autofree char *device = xml_xpath_string(interface, "target/@dev");

		if (r == 0 && device && name_valid(device))
			r = filter_device(device, block, deadline, err);
		else if (r == 0 && block)
			r = error_fail(err, EINVAL, "an interface has no tap device");
	}
	return error_wrap(err, r, "cannot %s IPv6 (see allow_unprotected_output)",
			  block ? "block" : "unblock");
}

void colo_check_host(const struct colo_opts *opts, const char *xml, struct ferry_deadline deadline,
		     uint64_t *ret_version, struct findings *findings)
{
	virt_autoconn struct virt_conn *conn = NULL;
	g_autofree struct domxml *def = NULL;
	g_autofree char *derived = NULL;
	char address[INET6_ADDRSTRLEN] = "";

	*ret_version = 0;
	if (domxml_new(xml, strlen(xml), &def, findings_next(findings)) < 0 ||
	    colo_domain_derive(xml, COLO_XML_BOOT, &derived, findings_next(findings)) < 0)
		return;
	colo_check_qemu(xml, deadline, ret_version, findings_next(findings));
	colo_check_memory(def, false, findings_next(findings));
	check_disk_paths(def, findings);
	colo_check_tls(opts, findings_next(findings));
	colo_local_address(opts, deadline, address, findings_next(findings));
	if (virt_open_local(opts->hypervisor, deadline, &conn, findings_next(findings)) < 0)
		return;
	check_undefined(conn, opts->domain, findings_next(findings));
	virt_validate(conn, def, derived, strlen(derived), findings);
}

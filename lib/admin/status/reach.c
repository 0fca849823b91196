/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads the state of links, and connects to the servers of disks. Source: sysfs-class-net. */
#include "lib/admin/status/reach.h"

#include <net/if.h>
#include <string.h>
#include <unistd.h>

#include "lib/transfer/connect.h"
#include "lib/util/cleanup.h"
#include "lib/util/ids.h"
#include "lib/util/io.h"
#include "lib/util/xml.h"

#define NET_DIR "/sys/class/net"
#define CONNECT_TIMEOUT_MS 1500 /* allows for one lost packet; the whole report has ten seconds */
#define HURRIED_TIMEOUT_MS 250 /* once a server has failed, because all may be unreachable */

/* The ports that QEMU tries if the XML names none */
static const struct {
	const char *protocol, *port;
} default_ports[] = {
	{ "ftp", "21" },    { "ftps", "990" },	 { "gluster", "24007" }, { "http", "80" },
	{ "https", "443" }, { "iscsi", "3260" }, { "nbd", "10809" },	 { "nfs", "2049" },
	{ "rbd", "3300" },  { "rbd", "6789" },	 { "ssh", "22" },
};

/* Returns 0 for an attribute that the interface lacks, or does not show while it is down. */
static uint64_t read_attribute(const char *interface, const char *name)
{
	g_autofree char *text = io_try_read(NAME_SIZE, NET_DIR "/%s/%s", interface, name);

	return text ? g_ascii_strtoull(text, NULL, 0) : 0;
}

/* A bridge's own carrier says nothing, because the port of any guest provides one. */
static bool has_link(const char *interface)
{
	g_autofree char *path = g_strdup_printf(NET_DIR "/%s/brif", interface);
	g_autoptr(GDir) ports = g_dir_open(path, 0, NULL);
	bool has_uplink = false;
	const char *port;

	if (!(read_attribute(interface, "flags") & IFF_UP))
		return false;
	if (!ports)
		return read_attribute(interface, "carrier");
	while ((port = g_dir_read_name(ports))) {
		if (read_attribute(port, "tun_flags") || g_str_has_prefix(port, "vif") ||
		    g_str_has_prefix(port, "veth"))
			continue;
		if (read_attribute(port, "carrier"))
			return true;
		has_uplink = true;
	}
	return !has_uplink;
}

static void check_link(const xmlNode *attribute, GHashTable *seen, GPtrArray *problems)
{
	g_autofree char *name = xml_xpath_string(attribute, ".");

	/* virt_validate() reports an interface that is missing. */
	if (!name || !g_hash_table_add(seen, g_strdup(name)) || if_nametoindex(name) == 0 ||
	    has_link(name))
		return;
	problems_add(problems, PROBLEM_NO_LINK, "", "has no link on %s", name);
	problems_advise(problems, "check its ports and cables, and run there: ip link set %s up",
			name);
}

static bool accepts(const char *host, const char *port, struct json_object *servers)
{
	g_autofree char *key = g_strconcat(host, " ", port, NULL);
	ferry_autoclose int fd = -1;
	int timeout_ms = CONNECT_TIMEOUT_MS;

	for (struct lh_entry *e = json_object_get_object(servers)->head; e; e = e->next)
		if (!json_object_get_boolean(lh_entry_v(e)))
			timeout_ms = HURRIED_TIMEOUT_MS;
	if (!json_object_object_get(servers, key))
		json_add_bool(servers, key,
			      connect_to(host, port, timeout_ms, deadline_never(), &fd, NULL) == 0);
	return json_get_bool(servers, key);
}

static bool reaches_host(const xmlNode *host, struct json_object *servers)
{
	g_autofree char *name = xml_xpath_string(host, "@name");
	g_autofree char *port = xml_xpath_string(host, "@port");

	if (port)
		return accepts(name, port, servers);
	array_for_each (known, default_ports, G_N_ELEMENTS(default_ports))
		if (xml_prop_is(host->parent, "protocol", known->protocol) &&
		    accepts(name, known->port, servers))
			return true;
	return false;
}

/* One server suffices, such as one of Ceph's monitors. */
static void check_source(const xmlNode *source, struct json_object *servers, GPtrArray *problems)
{
	g_autofree char *target = xml_xpath_string(source, "ancestor::disk/target/@dev");
	g_autofree char *name = NULL;

	xml_for_each_match (host, source, "host[@name][not(@transport != 'tcp')]") {
		if (reaches_host(host, servers))
			return;
		if (!name)
			name = xml_xpath_string(host, "@name");
	}
	if (!name || !target)
		return;
	problems_add(problems, PROBLEM_CANNOT_START, "",
		     "cannot connect to %s, which serves its disk %s", name, target);
	problems_advise(problems, "check that server, and the route and the firewalls on the way");
}

void reach_check(const xmlNode *domain, struct json_object *servers, GPtrArray *problems)
{
	/* An Open vSwitch bridge, which has a virtualport, works while its interface is down. */
	static const char links[] =
		"devices/interface[@type='bridge'][not(virtualport)]/source/@bridge | "
		"devices/interface[@type='direct']/source/@dev";
	g_autoptr(GHashTable) seen = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);

	xml_for_each_match (attribute, domain, links)
		check_link(attribute, seen, problems);
	xml_for_each_match (source, domain, "devices/disk//source[@protocol != 'tftp']")
		check_source(source, servers, problems);
}

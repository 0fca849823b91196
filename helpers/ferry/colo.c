/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The parts of ferry configure and ferry remove that are specific to COLO. */
#include "helpers/ferry/colo.h"

#include <errno.h>
#include <glib.h>
#include <stdio.h>
#include <string.h>

#include "lib/admin/cib/layout.h"
#include "lib/admin/preflight/shared_disks.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/colo/host.h"
#include "lib/colo/images.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/xml.h"

#define COLO_XPATH "resources/clone/primitive[@provider='ferry'][@type='colo']"
#define MEMBERS_XPATH "nodes/node[not(@type='remote')]"

static int check_node(struct json_object *args, struct json_object *reply,
		      struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *attribute = json_get_string(args, "address_attribute");
	const char *uri = json_get_string(args, "hypervisor");
	struct findings findings = FINDINGS_INIT;
	char domain[NAME_SIZE], node[NAME_SIZE], peer[NAME_SIZE];
	const struct colo_opts opts = {
		.domain = domain,
		.hypervisor = hypervisor_select(uri) ? uri : QEMU_SYSTEM_URI,
		.node = node,
		.peer = peer,
		.address_attribute = name_valid(attribute) ? attribute : NULL,
		.tls = json_get_bool(args, "tls"),
	};
	const char *xml = json_get_string(args, "xml");
	g_autofree struct domxml *def = NULL;
	uint64_t version;

	if (json_read_string(args, "domain", domain_name_valid, domain, sizeof domain, err) < 0 ||
	    json_read_string(args, "node", name_valid, node, sizeof node, err) < 0 ||
	    json_read_string(args, "peer", name_valid, peer, sizeof peer, err) < 0)
		return -EINVAL;
	colo_check_host(&opts, xml, deadline, &version, &findings);
	if (json_get_bool(args, "secondary") && domxml_new(xml, strlen(xml), &def, NULL) == 0)
		colo_images_check(&opts, def, json_object_object_get(args, "disks"), deadline,
				  findings_next(&findings));
	json_add_u64(reply, "qemu", version);
	return findings_report(&findings, err);
}

const struct node_op colo_op_check = { "colo-check", check_node };

/* Returns a COLO guest other than DOMAIN that uses one of the COLO_PORTS from PORT on, or NULL. */
static const xmlNode *find_port_user(const xmlNode *cib, const char *domain, int port)
{
	xml_for_each_match (guest, cib, COLO_XPATH) {
		const char *text = cib_param(guest, "port");
		const gint64 used = text[0] ? g_ascii_strtoll(text, NULL, 10) : COLO_DEFAULT_PORT;

		if (g_strcmp0(cib_param(guest, "domain"), domain) != 0 &&
		    used > port - COLO_PORTS && used < port + COLO_PORTS)
			return guest;
	}
	return NULL;
}

static int choose_nodes(const struct cli *cli, const xmlNode *cib, const char *peer,
			char **ret_nodes, struct ferry_error *err)
{
	const char *found = NULL;
	unsigned int count = 0;
	char self[NAME_SIZE];
	int r = pacemaker_local_node(cli_deadline(cli), self, err);

	if (r < 0)
		return r;
	xml_for_each_match (member, cib, MEMBERS_XPATH) {
		const char *name = cib_attr(member, "uname");

		if (strcmp(name, self) != 0 && (!peer || strcmp(name, peer) == 0)) {
			found = name;
			count++;
		}
	}
	if (peer && !found)
		return cli_refuse(cli, "peer", err, "expected another node of the cluster");
	if (count != 1)
		return error_set(err, OCF_ERR_ARGS, EINVAL,
				 "the cluster has %u other nodes; name the secondary's with --peer",
				 count);
	*ret_nodes = g_strjoin(" ", self, found, NULL);
	return 0;
}

int colo_choose(const struct cli *cli, const xmlNode *cib, const char *id, const char *peer,
		char **ret_nodes, char **ret_port, struct ferry_error *err)
{
	int port = COLO_DEFAULT_PORT;

	xml_for_each_match (guest, cib, COLO_XPATH) {
		g_auto(GStrv) nodes = g_strsplit(cib_param(guest, "nodes"), " ", 0);

		if (strcmp(cib_attr(guest, "id"), id) != 0)
			continue;
		*ret_port = g_strdup(cib_param(guest, "port"));
		*ret_nodes = g_strdup(cib_param(guest, "nodes"));
		if (!peer || g_strv_contains((const char *const *)nodes, peer))
			return 0;
		return cli_refuse(cli, "peer", err, "resource %s exists with nodes='%s'", id,
				  *ret_nodes);
	}
	while (find_port_user(cib, NULL, port))
		port += COLO_PORTS;
	*ret_port = g_strdup_printf("%d", port);
	return choose_nodes(cli, cib, peer, ret_nodes, err);
}

static int check_disks(const struct domxml *def, struct ferry_error *err)
{
	enum colo_disk record;
	int r = colo_disk_read(def->name, &record, err);

	if (r < 0)
		return r;
	if (record != COLO_DISK_UNKNOWN && record != COLO_DISK_NEWEST)
		return error_set(err, OCF_ERR_CONFIGURED, ESTALE,
				 "%s ran with COLO before, and the other node may have newer "
				 "disks; run this there, or see ferry-colo claim %s --force",
				 def->name, def->name);
	domxml_for_each_disk (disk, def)
		if (colo_disk_is_replicated(disk) && !disk->pool[0] &&
		    access(disk->source, F_OK) < 0)
			return error_set(err, OCF_ERR_INSTALLED, errno,
					 "disk %s: %s: %s; run this on the node that has the disks",
					 disk->target, disk->source, strerror(errno));
	return 0;
}

/* Run colo_op_check on NODE, by ssh unless it is LOCAL, and get its version of QEMU. */
static int call_check(const struct cli *cli, struct json_object *args, const char *node,
		      const char *peer, bool local, uint64_t *ret_version, struct ferry_error *err)
{
	json_auto struct json_object *reply = NULL;
	int r;

	json_add_string(args, "node", node);
	json_add_string(args, "peer", peer);
	json_add_bool(args, "secondary", !local);
	r = node_call(local ? NULL : node, &colo_op_check, args, cli_deadline(cli), &reply, err);
	if (r < 0)
		return r;
	return json_read_u64(reply, "qemu", UINT32_MAX, ret_version, err);
}

static int check_nodes(const struct cli *cli, char *const *params, const char *xml,
		       struct ferry_error *err)
{
	const char *attribute = layout_param(params, "address_attribute");
	const char *uri = layout_param(params, "hypervisor");
	const char *tls_text = layout_param(params, "tls");
	g_auto(GStrv) nodes = g_strsplit(layout_param(params, "nodes"), " ", 2);
	json_auto struct json_object *args = json_object_new_object(), *offers = NULL;
	uint64_t local_version, peer_version;
	char self[NAME_SIZE];
	const char *peer;
	bool tls = true;
	int r = pacemaker_local_node(cli_deadline(cli), self, err);

	if (r < 0)
		return r;
	if (!g_strv_contains((const char *const *)nodes, self) || !nodes[1])
		return cli_refuse(cli, "params", err, "nodes must name this node, %s", self);
	peer = strcmp(nodes[0], self) == 0 ? nodes[1] : nodes[0];
	if (tls_text && *tls_text)
		param_bool.parse(&(struct param){ .size = sizeof tls }, tls_text, &tls, NULL);

	json_add_string(args, "domain", layout_param(params, "domain"));
	json_add_string(args, "xml", xml);
	json_add_string(args, "hypervisor", uri);
	json_add_string(args, "address_attribute", attribute);
	json_add_bool(args, "tls", tls);
	r = call_check(cli, args, self, peer, true, &local_version, err);
	if (r < 0)
		return r;
	r = node_call(NULL, &sharing_op_begin, args, cli_deadline(cli), &offers, err);
	if (r < 0)
		return r;
	json_add(args, "disks", json_object_get(json_object_object_get(offers, "disks")));
	r = call_check(cli, args, peer, self, false, &peer_version, err);
	node_call(NULL, &sharing_op_end, offers, cli_deadline(cli), NULL, NULL);
	if (r < 0)
		return r;
	return colo_check_same_qemu(local_version, peer_version, peer, err);
}

int colo_check_new(const struct cli *cli, const xmlNode *cib, char *const *params,
		   struct ferry_error *err)
{
	const struct colo_opts opts = { .domain = layout_param(params, "domain"),
					.config = layout_param(params, "config") };
	const char *port = layout_param(params, "port");
	const xmlNode *user = find_port_user(cib, opts.domain, atoi(port));
	struct findings findings = FINDINGS_INIT;
	g_autofree struct domxml *def = NULL;
	g_autofree char *xml = NULL;
	int r;

	if (user)
		return error_set(err, OCF_ERR_CONFIGURED, EEXIST,
				 "port=%s: is less than %d from that of resource %s; leave it "
				 "unset",
				 port, COLO_PORTS, cib_attr(user, "id"));
	r = colo_config_load(&opts, &xml, &def, err);
	if (r < 0)
		return r;
	colo_domain_check(def, xml, &findings);
	r = findings_report(&findings, err);
	if (r < 0)
		return r;
	r = colo_check_fencing(cli_deadline(cli), err);
	if (r < 0)
		return r;
	r = check_disks(def, err);
	if (r < 0)
		return r;
	return check_nodes(cli, params, xml, err);
}

/* The disks' recorded state is kept, so that check_disks() can refuse the older ones later. */
static int release_node(struct json_object *args, struct json_object *reply,
			struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *uuid = NULL;
	char domain[NAME_SIZE];
	enum colo_disk disk;
	int r = json_read_string(args, "domain", domain_name_valid, domain, sizeof domain, err);

	if (r < 0)
		return r;
	colo_disk_read(domain, &disk, NULL);
	json_add_string(reply, "disk", colo_disk_name(disk));
	uuid = colo_images_uuid(domain);
	if (disk == COLO_DISK_UNKNOWN && !uuid)
		return 0;
	return colo_images_forget(domain, err);
}

const struct node_op colo_op_release = { "colo-release", release_node };

static enum colo_disk call_release(const struct cli *cli, const char *domain, const char *node)
{
	json_auto struct json_object *args = JSON_STRINGS({ "domain", domain }), *reply = NULL;
	struct ferry_error err = FERRY_ERROR_INIT;
	enum colo_disk disk = COLO_DISK_UNKNOWN;
	char self[NAME_SIZE];

	if (pacemaker_local_node(cli_deadline(cli), self, NULL) == 0 &&
	    g_ascii_strcasecmp(node, self) == 0)
		node = NULL;
	if (node_call(node, &colo_op_release, args, cli_deadline(cli), &reply, &err) < 0 ||
	    colo_disk_parse(reply, &disk, &err) < 0)
		log_warning("%s", err.text);
	return disk;
}

static bool is_newer(enum colo_disk disk, enum colo_disk other)
{
	if (disk == COLO_DISK_ORIGINAL)
		return other == COLO_DISK_REPLICA || other == COLO_DISK_INCONSISTENT;
	return disk == COLO_DISK_NEWEST && other != COLO_DISK_NEWEST;
}

void colo_release(const struct cli *cli, const xmlNode *guest)
{
	const char *domain = cib_param(guest, "domain");
	char nodes[2][NAME_SIZE];
	enum colo_disk disks[2];

	if (sscanf(cib_param(guest, "nodes"), "%127s %127s", nodes[0], nodes[1]) != 2)
		return;
	for (int i = 0; i < 2; i++)
		disks[i] = call_release(cli, domain, nodes[i]);
	for (int i = 0; i < 2; i++) {
		if (is_newer(disks[i], disks[!i])) {
			log_info("%s: the newest disks are on %s", domain, nodes[i]);
			return;
		}
	}
	log_warning("%s: the disks are %s on %s and %s on %s; keep both, as either may be newer",
		    domain, colo_disk_name(disks[0]), nodes[0], colo_disk_name(disks[1]), nodes[1]);
}

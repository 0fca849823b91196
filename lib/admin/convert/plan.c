/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks a guest and both nodes, and chooses names, minors and a port. Changes nothing. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/statvfs.h>

#include "lib/admin/cib/manage.h"
#include "lib/admin/cib/plan.h"
#include "lib/admin/convert/convert_priv.h"
#include "lib/admin/preflight/check_target.h"
#include "lib/admin/preflight/facts.h"
#include "lib/admin/replica/allocate.h"
#include "lib/admin/replica/lvm.h"
#include "lib/admin/replica/ops.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/fence/cib.h"
#include "lib/gate/gate.h"
#include "lib/owner/disk.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/vm/virt/block.h"

static int refuse(const struct conversion *conv, struct ferry_error *err, const char *problem)
{
	return error_set(err, OCF_ERR_INSTALLED, EINVAL, "%s %s", conv->domain, problem);
}

static int check_state(const struct conversion *conv, const struct local_domain *guest,
		       struct ferry_error *err)
{
	if (!convert_is_live(conv, guest) && guest->info.state != VIRT_OFF)
		return error_fail(err, EBUSY, "%s is %s; resume it, or shut it down", conv->domain,
				  virt_state_name(guest->info.state));
	if (guest->info.managed_save)
		return refuse(conv, err, "has a managed save; start it first");
	if (!guest->dom)
		return 0;
	return virt_check_no_snapshots(guest->dom, err);
}

/* Whether DISK is copied. When the gate is removed, that includes its read-only disks. */
static bool is_copied(const struct conversion *conv, const struct domxml_disk *disk)
{
	return disk_xml_is_copied(disk) ||
	       (conv->to_plain && domxml_gate_volume(disk, conv->resource) >= 0);
}

static int add_disk(struct conversion *conv, const struct domxml_disk *disk,
		    struct ferry_error *err)
{
	if (!name_valid(disk->target) || conv->ndisks == DRBD_MAX_VOLUMES)
		return refuse(conv, err, "has too many disks, or one with an invalid target");
	strcpy(conv->disks[conv->ndisks].target, disk->target);
	strcpy(conv->disks[conv->ndisks++].source, disk->source);
	return 0;
}

/*
 * Check that the running domain LIVE has the same disks as its definition. The former's disks are
 * converted, but the next boot uses the latter's.
 */
static int check_same_disks(const struct conversion *conv, const struct domxml *live,
			    struct ferry_error *err)
{
	unsigned int count = 0;
	bool same = true;

	domxml_for_each_disk (disk, live) {
		count += is_copied(conv, disk);
		if (disk->mirror)
			return refuse(conv, err, "has a block job; see virsh blockjob DOMAIN DISK");
	}
	conversion_for_each_disk (planned, conv) {
		const struct domxml_disk *disk = domxml_find_disk(live, planned->target);

		same = same && disk && strcmp(disk->source, planned->source) == 0;
	}
	if (!same || count != conv->ndisks)
		return refuse(conv, err,
			      "runs with other disks than it is defined with; make them the same, "
			      "or restart it");
	return 0;
}

/* Check the guest's state, and list its disks. Reads its definition too, unless CONV has one. */
static int read_definition(struct conversion *conv, const struct local_domain *guest,
			   struct ferry_error *err)
{
	g_autofree struct domxml *def = NULL;
	int r = check_state(conv, guest, err);

	if (r < 0)
		return r;
	if (!conv->xml) {
		r = virt_get_definition(guest->dom, &conv->xml, err);
		if (r < 0)
			return r;
	}
	r = domxml_new(conv->xml, strlen(conv->xml), &def, err);
	for (unsigned int i = 0; r == 0 && i < def->ndisks; i++)
		if (is_copied(conv, &def->disks[i]))
			r = add_disk(conv, &def->disks[i], err);
	if (r < 0)
		return r;
	conv->was_running = convert_is_live(conv, guest);
	conv->was_persistent = guest->info.persistent;
	conv->autostart = guest->info.autostart;
	if (!conv->was_running)
		return 0;
	return check_same_disks(conv, guest->def, err);
}

int convert_check_copyable(const struct conversion *conv, const struct domxml *def,
			   struct ferry_error *err)
{
	conversion_for_each_disk (planned, conv) {
		const struct domxml_disk *disk = domxml_find_disk(def, planned->target);

		if (disk && disk->encrypted)
			return refuse(conv, err,
				      "has an encrypted image, whose copy would not be; encrypt in "
				      "the guest or below LVM instead");
	}
	return 0;
}

int convert_read_disks(struct conversion *conv, const struct local_domain *guest,
		       struct ferry_error *err)
{
	int r = read_definition(conv, guest, err);

	if (r < 0)
		return r;
	conversion_for_each_disk (disk, conv) {
		r = virt_block_capacity(guest->dom, domxml_find_disk(guest->def, disk->target),
					&disk->bytes, err);
		if (r < 0)
			return error_wrap(err, r, "%s, disk %s", conv->domain, disk->target);
	}
	return 0;
}

static int read_guest(struct conversion *conv, struct local_domain *guest,
		      const struct convert_opts *opts, struct ferry_error *err)
{
	const bool in_place = opts->in_place || !hypervisor_has(HYPERVISOR_BLOCK_COPY);
	char resource[NAME_SIZE];
	int r = local_domain_load(guest, conv->domain, err);

	if (r < 0)
		return r;
	if (!guest->dom)
		return refuse(conv, err, "is not a domain on this node; see virsh list --all");
	if (domxml_find_gate(guest->def, resource))
		return refuse(conv, err, "is on DRBD already; see ferry configure");
	if (in_place && opts->thin_pool)
		return refuse(conv, err, "keeps its volumes; leave out --thin-pool");
	if (in_place)
		r = read_definition(conv, guest, err);
	else
		r = convert_read_disks(conv, guest, err);
	if (r < 0)
		return r;
	if (conv->ndisks == 0)
		return refuse(conv, err, "has no writable disk");
	r = convert_check_copyable(conv, guest->def, err);
	if (r < 0 || !in_place)
		return r;
	return in_place_plan(conv, guest, opts, err);
}

static int add_peer(struct conversion *conv, const struct cluster_membership *members,
		    const char *option, const char *name, struct ferry_error *err)
{
	bool is_new = strcmp(name, conv->node) != 0;

	for (unsigned int i = 0; i < conv->npeers; i++)
		is_new &= strcmp(name, conv->peers[i]) != 0;
	if (!name[0])
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "use --peer to name another node that is online, and is not the "
				 "--tiebreaker; see crm_node -l");
	if (!is_new || !cluster_has_node(members, name))
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "%s \"%s\": name another node that is online; see crm_node -l",
				 option, name);
	if (conv->npeers == DRBD_PEER_SLOTS)
		return error_set(err, OCF_ERR_CONFIGURED, E2BIG,
				 "%s \"%s\": name at most %d other nodes", option, name,
				 DRBD_PEER_SLOTS);
	g_strlcpy(conv->peers[conv->npeers++], name, NAME_SIZE);
	return 0;
}

/* The only node that is neither this one nor the tiebreaker; "" if there is not exactly one. */
static const char *find_only_peer(const struct conversion *conv,
				  const struct cluster_membership *members, const char *tiebreaker)
{
	const char *found = "";

	for (unsigned int i = 0; i < members->nnodes; i++) {
		if (g_str_equal(members->nodes[i], conv->node) ||
		    g_strcmp0(members->nodes[i], tiebreaker) == 0)
			continue;
		if (found[0])
			return "";
		found = members->nodes[i];
	}
	return found;
}

static int choose_peers(struct conversion *conv, const struct convert_opts *opts,
			struct ferry_error *err)
{
	g_auto(GStrv) named = g_strsplit(opts->peer ? opts->peer : "", " ", 0);
	struct cluster_membership members;
	xml_autodoc xmlDoc *cib = NULL;
	int r = resources_read_configuration(opts->deadline, &cib, err);

	if (r < 0)
		return r;
	r = fence_cib_require_fencing(xmlDocGetRootElement(cib), err);
	if (r < 0)
		return r;
	r = pacemaker_local_node(opts->deadline, conv->node, err);
	if (r < 0)
		return r;
	r = cluster_get_membership(opts->deadline, &members, err);
	if (r < 0)
		return r;
	if (members.nnodes < 2)
		return error_set(err, OCF_ERR_CONFIGURED, ENOTCONN,
				 "no other node is online to hold a replica; start the cluster on "
				 "one, and see crm_mon -1");
	conv->npeers = 0;
	if (!named[0])
		r = add_peer(conv, &members, "--peer",
			     find_only_peer(conv, &members, opts->tiebreaker), err);
	for (char **name = named; r == 0 && *name; name++)
		r = add_peer(conv, &members, "--peer", *name, err);
	if (r == 0 && opts->tiebreaker)
		r = add_peer(conv, &members, "--tiebreaker", opts->tiebreaker, err);
	conv->replica.nhosts = conv->npeers + 1;
	conv->replica.has_tiebreaker = opts->tiebreaker != NULL;
	return r;
}

/* The cluster's name for a host of the new resource. */
static const char *node_name(const struct conversion *conv, unsigned int host)
{
	return host ? conv->peers[host - 1] : conv->node;
}

/* Inspect all hosts. This node comes first, because it decides on the volume group. */
static int inspect_nodes(struct conversion *conv, const struct convert_opts *opts,
			 struct replica_survey *survey, struct ferry_error *err)
{
	json_auto struct json_object *args = json_object_new_object();
	struct replica *replica = &conv->replica;
	int r;

	json_add_string(args, "vg", opts->vg ? opts->vg : replica->vg);
	g_strlcpy(replica->pool, opts->thin_pool ? opts->thin_pool : "", NAME_SIZE);
	json_add_string(args, "pool", replica->pool);
	json_add_string(args, "network", opts->network);
	survey->nodes[0] = conv->node;
	r = node_call(NULL, &replica_op_inspect, args, opts->deadline, &survey->replies[0], err);
	if (r < 0)
		return r;
	r = json_read_string(survey->replies[0], "vg", name_valid, replica->vg, NAME_SIZE, err);
	if (r < 0)
		return r;
	json_add_string(args, "vg", replica->vg);
	for (unsigned int i = 1; r == 0 && i < replica->nhosts; i++) {
		json_add_bool(args, "diskless", !replica_host_has_disk(replica, i));
		survey->nodes[i] = node_name(conv, i);
		r = node_call(survey->nodes[i], &replica_op_inspect, args, opts->deadline,
			      &survey->replies[i], err);
	}
	return r;
}

/* Complete CONV->replica, and give each disk its path on the new DRBD resource. */
static int allocate(struct conversion *conv, const struct convert_opts *opts,
		    struct ferry_error *err)
{
	ferry_cleanup(replica_survey_clear) struct replica_survey survey = { 0 };
	g_autofree char *stem = lvm_name_for(conv->domain);
	struct replica *replica = &conv->replica;
	uint64_t block;
	int r = inspect_nodes(conv, opts, &survey, err);

	if (r < 0)
		return r;
	block = (uint64_t)MAX(json_get_number(survey.replies[0], "block_size"), 512);
	for (unsigned int i = 0; i < conv->ndisks; i++)
		if (replica->bytes[i] % block != 0)
			return error_set(err, OCF_ERR_INSTALLED, EINVAL,
					 "disk %s: grow it to a multiple of %" PRIu64 " bytes",
					 conv->disks[i].target, block);
	r = replica_allocate(replica, &survey, stem, conv->domain, err);
	if (r < 0)
		return r;
	if (replica->port > REPLICA_PORT_LAST_OPEN && run_is_installed("firewall-cmd"))
		log_warning("DRBD's port %u is not in firewalld's service; on each node, run: "
			    "firewall-cmd --permanent --service=ferry --add-port=%u/tcp && "
			    "firewall-cmd --reload",
			    replica->port, replica->port);
	strcpy(conv->resource, replica->resource);
	for (unsigned int i = 0; i < conv->ndisks; i++) {
		struct convert_disk *disk = &conv->disks[i];

		if (replica_is_gated(replica))
			snprintf(disk->dest, sizeof disk->dest, "/dev/mapper/ferry-%s-%u",
				 conv->resource, i);
		else
			snprintf(disk->dest, sizeof disk->dest, "/dev/drbd%u", replica->minors[i]);
	}
	conv->has_replica = true;
	r = nonce_generate(replica->id, err);
	if (r < 0)
		return r;
	return nonce_generate(replica->secret, err);
}

/* Check that each node with a replica reaches libvirt on the next one. */
static int check_connections(const struct conversion *conv, char *const *params,
			     const struct convert_opts *opts, struct ferry_error *err)
{
	const unsigned int count = conv->replica.nhosts - conv->replica.has_tiebreaker;
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = 0;

	for (unsigned int i = 0; r == 0 && i < count; i++)
		r = preflight_require_connection(i ? node_name(conv, i) : NULL,
						 node_name(conv, (i + 1) % count), params,
						 opts->deadline, &cause);
	if (r == 0)
		return 0;
	/* After -ENODATA a node lacks its address attribute, which ferry setup does not set. */
	if (r != -ENODATA && g_str_equal(preflight_transport(params), "tls"))
		return error_set(err, OCF_ERR_INSTALLED, -r, "%s; run: ferry setup", cause.text);
	return error_copy_as(err, -r, &cause);
}

/* Check that each node with a replica could run the guest as it will be after the conversion. */
static int check_nodes(const struct conversion *conv, const char *live_xml,
		       const struct convert_opts *opts, struct ferry_error *err)
{
	const bool gated = replica_is_gated(&conv->replica);
	struct preflight preflight = { RULE_LIBVIRT | RULE_XML | RULE_CONFIG_FREE | RULE_DOMAIN,
				       .live_xml = live_xml };
	g_autofree char *words = g_strdup_printf("gate=%s %s", gated ? conv->resource : "",
						 conv->params ? conv->params : "");
	g_autofree char *xml = NULL;
	g_auto(GStrv) params = NULL;
	json_auto struct json_object *facts = NULL;
	g_autofree struct domxml *live = NULL;
	int r = disk_xml_format(conv, true, &xml, err);

	if (r < 0)
		return r;
	if (!g_shell_parse_argv(words, NULL, &params, NULL))
		return refuse(conv, err, "has parameters with invalid quoting");
	preflight.xml = xml;
	preflight.params = params;
	r = preflight_require(NULL, &preflight, opts->deadline, &facts, err);
	if (r < 0)
		return r;
	r = domxml_new(live_xml, strlen(live_xml), &live, err);
	if (r < 0)
		return r;

	preflight.errors |= RULE_NAME_FREE;
	/* A peer with another CPU, or without the image of a CD, could still boot the guest. */
	preflight.warnings = RULE_HOST_CPU | RULE_IMAGES;
	preflight.def = live;
	preflight_read_host(facts, &preflight.source.host);
	for (unsigned int i = 0; r == 0 && i < conv->npeers; i++)
		if (conversion_peer_has_disk(conv, i))
			r = preflight_require(conv->peers[i], &preflight, opts->deadline, NULL,
					      err);
	/* Without a gate the guest is active-passive, and has no live migration. */
	if (r < 0 || !gated)
		return r;
	return check_connections(conv, params, opts, err);
}

int convert_check_devices(const struct domxml *live, struct ferry_error *err)
{
	if (live->host.nblockers == 0)
		return 0;
	return error_set(err, OCF_ERR_INSTALLED, EINVAL, "%s: %s", live->name,
			 live->host.blockers[0]);
}

int convert_plan_replica(struct conversion *conv, const char *live_xml,
			 const struct convert_opts *opts, struct ferry_error *err)
{
	int r;

	if (conv->disks[0].bytes < OWNER_AREA)
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "%s, disk %s: grow it to at least 1 MiB", conv->domain,
				 conv->disks[0].target);
	conv->replica.bandwidth_mib = opts->bandwidth_mib;
	conv->replica.nvolumes = MAX(conv->ndisks, conv->replica.owner_volume + 1);
	for (unsigned int i = 0; i < conv->ndisks; i++)
		conv->replica.bytes[i] = conv->disks[i].bytes;
	snprintf(conv->config, sizeof conv->config, CONFIG_DIR "/%s.xml", conv->domain);
	r = choose_peers(conv, opts, err);
	if (r < 0)
		return r;
	r = allocate(conv, opts, err);
	if (r < 0)
		return r;
	return check_nodes(conv, live_xml, opts, err);
}

static int require_absent(struct json_object *args, struct json_object *reply,
			  struct ferry_deadline deadline, struct ferry_error *err)
{
	char domain[NAME_SIZE];
	struct preflight preflight = { RULE_NAME_FREE, .name = domain,
				       .xml = json_get_string(args, "xml") };
	int r = json_read_string(args, "domain", domain_name_valid, domain, sizeof domain, err);

	if (r < 0)
		return r;
	if (preflight.xml[0])
		preflight.errors |= RULE_FIRMWARE_FREE;
	return preflight_require(NULL, &preflight, deadline, NULL, err);
}

const struct node_op convert_op_absent = { "convert-absent", require_absent };

int convert_plan_drbd(struct conversion *conv, const struct convert_opts *opts,
		      struct ferry_error *err)
{
	ferry_cleanup(local_domain_clear) struct local_domain guest = { 0 };
	g_autofree char *xml = NULL;
	int r = read_guest(conv, &guest, opts, err);

	if (r < 0)
		return r;
	r = virt_get_live_xml(guest.dom, &xml, err);
	if (r < 0)
		return r;
	r = convert_plan_replica(conv, xml, opts, err);
	if (r < 0)
		return r;
	/* Unlike a migration from another cluster, this cannot choose new firmware paths. */
	if (guest.def->firmware.has_variables || guest.def->firmware.tpm[0]) {
		r = check_absent_on_peers(conv, conv->xml, opts->deadline, err);
		if (r < 0)
			return r;
	}
	return convert_check_devices(guest.def, err);
}

int convert_name_images(struct conversion *conv, const char *directory, struct ferry_error *err)
{
	conversion_for_each_disk (disk, conv) {
		char suffix[16] = "";

		for (unsigned int n = 2; n == 2 || access(disk->dest, F_OK) == 0; n++) {
			g_autofree char *name = g_strdup_printf("%s-%s%s.qcow2", conv->domain,
								disk->target, suffix);
			g_autofree char *path = g_build_filename(directory, name, NULL);

			if (g_strlcpy(disk->dest, path, sizeof disk->dest) >= sizeof disk->dest)
				return refuse(conv, err, "needs a shorter --directory");
			snprintf(suffix, sizeof suffix, "-%u", n);
		}
	}
	return nonce_generate(conv->image_id, err);
}

int convert_plan_images(struct conversion *conv, const uint64_t *bytes,
			const struct convert_opts *opts, struct ferry_error *err)
{
	g_autofree char *place = g_strdup_printf("--directory \"%s\":", opts->directory);
	uint64_t needed = 0;
	struct statvfs fs;
	int r;

	if (statvfs(opts->directory, &fs) < 0)
		return error_set(err, OCF_ERR_INSTALLED, errno, "%s %s", place, strerror(errno));
	r = convert_name_images(conv, opts->directory, err);
	if (r < 0)
		return r;
	for (unsigned int i = 0; i < conv->ndisks; i++)
		needed += bytes[i];
	return require_space(place, (uint64_t)fs.f_bavail * fs.f_frsize, conv->domain, needed,
			     "name another", err);
}

static int check_no_overlay(const struct conversion *conv, const xmlNode *cib,
			    struct ferry_error *err)
{
	ferry_cleanup(removal_clear) struct removal removal = { 0 };
	int r = resources_plan_remove(cib, conv->instance, &removal, err);

	if (r < 0)
		return r;
	/* For a stopped guest, only this constraint shows that DRBD lacks its latest data. */
	for (unsigned int i = 0; i < removal.constraints->len; i++)
		if (g_str_has_prefix(removal.constraints->pdata[i], OVERLAY_BAN_PREFIX))
			return refuse(conv, err,
				      "has a constraint for an overlay that is not merged; first "
				      "see \"External snapshots\" in doc/howto/backup.md");
	return 0;
}

static int read_resource(struct conversion *conv, const xmlNode *cib, struct ferry_error *err)
{
	const xmlNode *vm =
		cib_child(xml_child(cib, "resources"), "primitive", "id", conv->instance);
	int r = check_no_overlay(conv, cib, err);

	if (r < 0)
		return r;
	g_strlcpy(conv->resource, cib_param(vm, "gate"), NAME_SIZE);
	g_strlcpy(conv->config, cib_param(vm, "config"), sizeof conv->config);
	if (!name_valid(conv->resource))
		return refuse(conv, err, "is not behind a gate; ferry remove takes it out");
	/* With domain=, the agent would still find the guest, and stop it with the resource. */
	if (conv->config[0] != '/' || cib_param(vm, "domain")[0])
		return refuse(conv, err, "must have the parameter config, and not domain");
	r = io_read_file(conv->config, DOMXML_MAX, &conv->xml, NULL);
	if (r < 0)
		return error_set(err, OCF_ERR_INSTALLED, -r, "%s: %s", conv->config, strerror(-r));
	return 0;
}

static int find_drbd_peers(struct conversion *conv, const xmlNode *cib,
			   const struct drbd_conf *conf, struct ferry_error *err)
{
	char node[NAME_SIZE];

	for (unsigned int i = 0; i < conf->nhosts + conf->ntiebreakers; i++) {
		const char *host =
			i < conf->nhosts ? conf->hosts[i] : conf->tiebreakers[i - conf->nhosts];
		int r = cib_require_node(xml_child(cib, "nodes"), conv->resource, host, node, err);

		if (r < 0)
			return r;
		if (conv->npeers == DRBD_MAX_PEERS)
			return refuse(conv, err, "is on a DRBD resource with too many hosts");
		if (strcmp(node, conv->node) == 0)
			continue;
		strcpy(conv->peers[conv->npeers++], node);
		if (i >= conf->nhosts)
			conv->ntiebreakers++;
	}
	if (conv->npeers == 0)
		return refuse(conv, err, "is on a DRBD resource without a known peer");
	return 0;
}

/* Check that this node's replica has the guest's latest data, and no saved memory needs it. */
static int check_primary(const struct conversion *conv, const struct drbd_conf *conf,
			 const struct convert_opts *opts, struct ferry_error *err)
{
	struct gate_set gates = { .count = 0 };
	struct owner_record owner;
	struct drbd_state state;
	int r = drbd_get_state(conv->resource, opts->deadline, &state, err);

	if (r < 0)
		return r;
	if (state.role != DRBD_PRIMARY)
		return error_fail(err, EROFS,
				  "DRBD resource %s is not Primary here; run this where %s runs",
				  conv->resource, conv->domain);
	/* The other replica may have the good data, and StandAlone may be a split brain. */
	if (drbd_repair_needed(&state) != DRBD_REPAIR_NONE)
		return refuse(conv, err,
			      "has replicas that differ or are StandAlone; first "
			      "see " DRBD_REPAIR_GUIDE);
	/*
	 * A disconnected peer may know of a split brain that this node does not. The conversion
	 * also needs every peer to remove the resource.
	 */
	drbd_for_each_peer (peer, &state)
		if (!peer->connected)
			return refuse(conv, err,
				      "has a DRBD peer that is not connected; first restore that "
				      "node or its link: see " DRBD_REPAIR_GUIDE);
	r = gate_list_configured(conf, &gates, err);
	if (r < 0)
		return r;
	r = gate_find_owner(conv->resource, &gates.devices[0], opts->deadline, &owner, err);
	if (r <= 0)
		return r;
	if (owner.restoring)
		return refuse(conv, err, OWNER_HALF_RESTORED);
	if (owner.saved || owner.held || owner.has_token)
		return refuse(conv, err, "has a checkpoint, or is being migrated; start it first");
	return 0;
}

int check_replica_complete(const struct conversion *conv, const struct convert_opts *opts,
			   struct ferry_error *err)
{
	xml_autodoc xmlDoc *cib = NULL;
	struct drbd_conf conf;
	int r = resources_read_configuration(opts->deadline, &cib, err);

	if (r < 0)
		return r;
	r = drbd_conf_load(conv->resource, opts->deadline, &conf, err);
	if (r < 0)
		return r;
	r = check_no_overlay(conv, xmlDocGetRootElement(cib), err);
	if (r < 0)
		return r;
	return check_primary(conv, &conf, opts, err);
}

static int get_gate_sizes(const struct conversion *conv, const struct drbd_conf *conf,
			  uint64_t *ret_bytes, struct ferry_error *err)
{
	struct gate_set gates = { .count = 0 };
	int r = gate_list_configured(conf, &gates, err);

	for (unsigned int i = 0; i < conv->ndisks; i++)
		for (unsigned int j = 0; j < gates.count; j++)
			if (g_str_has_suffix(conv->disks[i].source, gates.devices[j].name))
				ret_bytes[i] = gates.devices[j].sectors * 512;
	return r;
}

int convert_plan_plain(struct conversion *conv, const struct convert_opts *opts,
		       struct ferry_error *err)
{
	ferry_cleanup(local_domain_clear) struct local_domain guest = { 0 };
	uint64_t bytes[DRBD_MAX_VOLUMES] = { 0 };
	xml_autodoc xmlDoc *cib = NULL;
	struct drbd_conf conf;
	int r;

	conv->to_plain = true;
	r = pacemaker_local_node(opts->deadline, conv->node, err);
	if (r < 0)
		return r;
	r = resources_read_configuration(opts->deadline, &cib, err);
	if (r < 0)
		return r;
	r = read_resource(conv, xmlDocGetRootElement(cib), err);
	if (r < 0)
		return r;
	r = drbd_conf_load(conv->resource, opts->deadline, &conf, err);
	if (r < 0)
		return r;
	r = find_drbd_peers(conv, xmlDocGetRootElement(cib), &conf, err);
	if (r < 0)
		return r;
	r = check_primary(conv, &conf, opts, err);
	if (r < 0)
		return r;

	r = local_domain_load(&guest, conv->domain, err);
	if (r < 0)
		return r;
	r = read_definition(conv, &guest, err);
	if (r < 0)
		return r;
	r = get_gate_sizes(conv, &conf, bytes, err);
	if (r < 0)
		return r;
	if (guest.dom && !local_domain_is_active(&guest) &&
	    copy_check_disks(conv, guest.def, NULL) < 0)
		return error_set(err, OCF_ERR_INSTALLED, EEXIST,
				 "libvirt has an old definition of %s, with other disks; first "
				 "run: virsh undefine '%s' --keep-nvram --keep-tpm",
				 conv->domain, conv->domain);
	return convert_plan_images(conv, bytes, opts, err);
}

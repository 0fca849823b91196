/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry configure: derive a guest's resources and constraints from its domain XML or parameters. */
#include <errno.h>
#include <string.h>

#include "helpers/ferry/colo.h"
#include "helpers/ferry/ferry.h"
#include "lib/admin/cib/format.h"
#include "lib/admin/cib/manage.h"
#include "lib/admin/convert/disk_xml.h"
#include "lib/admin/job/lock.h"
#include "lib/admin/preflight/agent.h"
#include "lib/admin/preflight/shared_disks.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/cluster.h"
#include "lib/cluster/pacemaker.h"
#include "lib/colo/actions.h"
#include "lib/container/container.h"
#include "lib/container/shares.h"
#include "lib/drbd/drbd.h"
#include "lib/fence/cib.h"
#include "lib/owner/cib.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/store_name.h"
#include "lib/util/xml.h"
#include "lib/vm/domain/domstatus.h"

#define VALIDATED_XPATH "resources//primitive[@type='vm' or @type='container' or @type='drbd']"
#define PARAMS_XPATH "instance_attributes/nvpair"
#define RECEIVER_XPATH "resources/clone[primitive[@provider='ferry'][@type='receiver']]"

struct guest {
	const struct conversion *conv; /* NULL unless for ferry convert */
	struct params options;
	char *config, *xml, *id;
	struct domxml *def; /* NULL for a container */
	GPtrArray *filesystem; /* a container's: NAME=VALUE, then NULL */
	enum layout_storage storage;
	char drbd_resource[NAME_SIZE]; /* "" on shared storage */
	GPtrArray *params; /* NAME=VALUE, then NULL */
	GPtrArray *banned; /* node names, then NULL */
	char **tiebreakers; /* may be NULL */
	unsigned int drbd_nodes;
	xmlDoc *cib;
};

static void guest_clear(struct guest *guest)
{
	g_free(guest->config);
	g_free(guest->xml);
	g_free(guest->id);
	g_strfreev(guest->tiebreakers);
	free(guest->def);
	g_ptr_array_unref(guest->params);
	g_ptr_array_unref(guest->banned);
	g_clear_pointer(&guest->filesystem, g_ptr_array_unref);
	xmlFreeDoc(guest->cib);
}

static GPtrArray *list_new(void)
{
	GPtrArray *list = g_ptr_array_new_with_free_func(g_free);

	g_ptr_array_add(list, NULL);
	return list;
}

static void list_add(GPtrArray *list, char *item)
{
	g_ptr_array_insert(list, (int)list->len - 1, item);
}

static const char *get_param(const struct guest *guest, const char *name)
{
	return layout_param((char **)guest->params->pdata, name);
}

static void default_param(struct guest *guest, const char *name, const char *value)
{
	if (!get_param(guest, name))
		list_add(guest->params, g_strconcat(name, "=", value, NULL));
}

static int read_params(const struct cli *cli, struct guest *guest, struct ferry_error *err)
{
	const char *implied = guest->options.container ? "name" : "config";
	g_auto(GStrv) words = NULL;
	int r = parse_vm_params(cli, guest->options.params, &words, err);

	if (r < 0)
		return r;
	if (layout_param(words, implied))
		return cli_refuse(cli, "params", err, "%s is given twice, or follows from GUEST",
				  implied);
	for (char **word = words; *word; word++)
		list_add(guest->params, g_strdup(*word));
	return 0;
}

/* Read the domain XML, and then --params. */
static int read_domain(const struct cli *cli, struct guest *guest, struct ferry_error *err)
{
	const struct params *options = &guest->options;
	g_autofree char *xml = NULL;
	size_t len = 0;
	int r;

	guest->config = options->config ? g_strdup(options->config)
					: g_strdup_printf(CONFIG_DIR "/%s.xml", options->guest);
	if (guest->conv)
		r = disk_xml_format(guest->conv, true, &xml, err);
	else
		r = io_read_file(guest->config, DOMXML_MAX, &xml, &len);
	if (r < 0)
		return error_set(err, OCF_ERR_INSTALLED, -r,
				 "%s: %s; put the domain XML there on %s, or use --config",
				 guest->config, strerror(-r),
				 options->colo ? "the node that has the disks" : "every node");
	r = domxml_new(xml, len ? len : strlen(xml), &guest->def, err);
	if (r < 0)
		return error_wrap(err, r, "%s", guest->config);
	if (strcmp(guest->def->name, options->guest) != 0)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "%s defines the domain '%s', not '%s'; correct its <name>",
				 guest->config, guest->def->name, options->guest);
	guest->xml = take_ptr(xml);
	guest->id = layout_id(guest->def->name);
	default_param(guest, "config", guest->config);
	return read_params(cli, guest, err);
}

/*
 * Tell the kind of storage from the guest's disks. Also sets GUEST->drbd_resource, if a gate or a
 * checkpoint volume names it.
 */
static enum layout_storage detect_storage(struct guest *guest)
{
	const char *store = get_param(guest, "checkpoint_store");
	struct store_name name;
	bool on_drbd = false;

	domxml_for_each_disk (disk, guest->def) {
		if (domxml_gate_resource(disk->source, guest->drbd_resource))
			return LAYOUT_SINGLE_PRIMARY;
		on_drbd |= domstatus_is_drbd(disk->source);
	}
	if (!on_drbd)
		return LAYOUT_SHARED;
	if (guest->options.dual_primary || !store || store_name_parse(store, &name, NULL) < 0 ||
	    !name.is_volume)
		return LAYOUT_DUAL_PRIMARY;
	g_strlcpy(guest->drbd_resource, name.resource, sizeof guest->drbd_resource);
	return LAYOUT_ACTIVE_PASSIVE;
}

/* Whether Pacemaker may move the domain by a stop and a start. */
static bool moves_by_restart(const struct guest *guest)
{
	return guest->storage == LAYOUT_ACTIVE_PASSIVE || guest->storage == LAYOUT_DUAL_PRIMARY ||
	       domxml_find_cached_disk(guest->def);
}

/* Use the choices of the existing resource PRESENT, which may be older than the defaults. */
static void keep_checkpoint_params(struct guest *guest, const xmlNode *present)
{
	static const char *const names[] = { "stop_mode", "shutdown_if_disabled",
					     "checkpoint_peers" };

	for (size_t i = 0; i < G_N_ELEMENTS(names); i++)
		if (cib_param(present, names[i])[0])
			default_param(guest, names[i], cib_param(present, names[i]));
	if (!get_param(guest, "stop_mode"))
		log_warning("%s has no stop_mode, so a standby reboots it; see "
			    "doc/howto/upgrade.md",
			    guest->id);
}

/*
 * Keep the guest's memory over a stop and a start. The default store needs replicas, because a node
 * that shuts down does not wait until its checkpoint has been fetched.
 */
static void default_to_checkpoints(struct guest *guest)
{
	g_autofree char *xpath =
		g_strdup_printf("resources//primitive[@type='vm'][@id='%s']", guest->id);
	const xmlNode *present = xml_xpath_node(xmlDocGetRootElement(guest->cib), xpath);

	if (present) {
		keep_checkpoint_params(guest, present);
		return;
	}
	if (!get_param(guest, "stop_mode")) {
		default_param(guest, "stop_mode", "checkpoint");
		/* Whoever has not asked for checkpoints expects a stopped guest to have none. */
		default_param(guest, "shutdown_if_disabled", "true");
	}
	if (g_str_equal(get_param(guest, "stop_mode"), "checkpoint") &&
	    !get_param(guest, "checkpoint_store"))
		default_param(guest, "checkpoint_peers", "all");
}

static int choose_storage(const struct cli *cli, struct guest *guest, struct ferry_error *err)
{
	const char *dual_primary = guest->options.dual_primary;

	guest->storage = detect_storage(guest);
	if (guest->storage == LAYOUT_DUAL_PRIMARY && !dual_primary)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "%s uses DRBD without a gate; add --dual-primary RESOURCE, or for "
				 "active-passive --params checkpoint_store=volume:RESOURCE/NUMBER",
				 guest->def->name);
	if (guest->storage != LAYOUT_DUAL_PRIMARY && dual_primary)
		return cli_refuse(cli, "dual_primary", err,
				  "the guest's disks must be DRBD devices, such as /dev/drbd0");

	if (guest->storage == LAYOUT_DUAL_PRIMARY)
		g_strlcpy(guest->drbd_resource, dual_primary, sizeof guest->drbd_resource);
	if (guest->storage == LAYOUT_SINGLE_PRIMARY)
		default_param(guest, "gate", guest->drbd_resource);
	return 0;
}

static bool is_volume_of(const char *path, const struct drbd_conf *conf)
{
	g_autofree char *by_name = g_strdup_printf("/dev/drbd/by-res/%s/", conf->resource);

	for (unsigned int i = 0; i < conf->nvolumes; i++) {
		g_autofree char *device = g_strdup_printf("/dev/drbd%d", conf->minors[i]);

		if (strcmp(path, device) == 0)
			return true;
	}
	return g_str_has_prefix(path, by_name);
}

/*
 * Check that all DRBD disks of DEF, which may be NULL, are volumes of CONF. Otherwise the
 * constraints would tie the guest to the promotion of the wrong resource.
 */
static int check_disks(const struct domxml *def, const struct drbd_conf *conf,
		       struct ferry_error *err)
{
	for (unsigned int i = 0; def && i < def->ndisks; i++)
		if (domstatus_is_drbd(def->disks[i].source) &&
		    !is_volume_of(def->disks[i].source, conf))
			return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
					 "disk %s is %s, which is no volume of DRBD resource %s; "
					 "all disks must be in that one resource",
					 def->disks[i].target, def->disks[i].source,
					 conf->resource);
	return 0;
}

/* Translate DRBD's HOSTS into node names. The caller frees *RET_NAMES, also after an error. */
static int name_hosts(const struct guest *guest, const xmlNode *nodes, char hosts[][NAME_SIZE],
		      unsigned int count, char ***ret_names, struct ferry_error *err)
{
	char node[NAME_SIZE];
	int r;

	*ret_names = g_new0(char *, count + 1);
	for (unsigned int i = 0; i < count; i++) {
		r = cib_require_node(nodes, guest->drbd_resource, hosts[i], node, err);
		if (r < 0)
			return r;
		(*ret_names)[i] = g_strdup(node);
	}
	return 0;
}

/* Set the tiebreakers, and get the nodes with a replica. The caller frees *RET_NODES. */
static int get_drbd_nodes(const struct cli *cli, struct guest *guest, const xmlNode *nodes,
			  char ***ret_nodes, struct ferry_error *err)
{
	struct drbd_conf conf;
	int r = drbd_conf_load(guest->drbd_resource, cli_deadline(cli), &conf, err);

	if (r < 0)
		return r;
	r = check_disks(guest->def, &conf, err);
	if (r < 0)
		return r;
	guest->drbd_nodes = conf.nhosts + conf.ntiebreakers;
	if (conf.nhosts < 2)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "DRBD resource %s needs at least two hosts with a disk",
				 guest->drbd_resource);
	if (guest->storage == LAYOUT_DUAL_PRIMARY && guest->drbd_nodes > 2)
		return cli_refuse(cli, "dual_primary", err,
				  "it has more than two hosts; put the guest behind a gate");
	r = name_hosts(guest, nodes, conf.tiebreakers, conf.ntiebreakers, &guest->tiebreakers, err);
	if (r < 0)
		return r;
	return name_hosts(guest, nodes, conf.hosts, conf.nhosts, ret_nodes, err);
}

/* Like get_drbd_nodes(), for a conversion, whose DRBD resource may not exist yet. */
static char **get_planned_nodes(struct guest *guest)
{
	const struct conversion *conv = guest->conv;
	char **names = g_new0(char *, conv->npeers + 2);

	guest->drbd_nodes = conv->npeers + 1;
	guest->tiebreakers = g_new0(char *, 2);
	names[0] = g_strdup(conv->node);
	for (unsigned int i = 0; i < conv->npeers; i++)
		if (conversion_peer_has_disk(conv, i))
			names[i + 1] = g_strdup(conv->peers[i]);
		else
			guest->tiebreakers[0] = g_strdup(conv->peers[i]);
	return names;
}

/* Ban the guest from the nodes that lack its disk, or that are not among its peers. */
static int choose_nodes(const struct cli *cli, struct guest *guest, struct ferry_error *err)
{
	const xmlNode *nodes = xml_child(xmlDocGetRootElement(guest->cib), "nodes");
	const char *peers = get_param(guest, guest->options.colo ? "nodes" : "peers");
	g_autofree char *joined = NULL;
	g_auto(GStrv) allowed = NULL;
	int r = 0;

	if (!guest->drbd_resource[0] && !peers)
		return 0;
	if (guest->conv && guest->drbd_resource[0])
		allowed = get_planned_nodes(guest);
	else if (!guest->drbd_resource[0])
		allowed = g_strsplit(peers, " ", 0);
	else
		r = get_drbd_nodes(cli, guest, nodes, &allowed, err);
	if (r < 0)
		return r;

	for (char **name = allowed; *name; name++)
		if (**name && !cib_child(nodes, "node", "uname", *name))
			return cli_refuse(cli, "params", err, "the cluster has no node %s", *name);
	xml_for_each_child (node, nodes, "node")
		if (name_valid(cib_attr(node, "uname")) && !xml_prop_is(node, "type", "remote") &&
		    !g_strv_contains((const char *const *)allowed, cib_attr(node, "uname")))
			list_add(guest->banned, g_strdup(cib_attr(node, "uname")));
	joined = g_strjoinv(" ", allowed);
	if (guest->storage == LAYOUT_DUAL_PRIMARY)
		default_param(guest, "peers", joined);
	return 0;
}

static int describe_domain(const struct cli *cli, struct guest *guest, struct ferry_error *err)
{
	int r = read_domain(cli, guest, err);

	if (r < 0)
		return r;
	if (guest->conv && guest->conv->has_replica && !replica_is_gated(&guest->conv->replica)) {
		g_autofree char *store = g_strdup_printf("volume:%s/%u", guest->conv->resource,
							 guest->conv->replica.owner_volume);

		if (get_param(guest, "checkpoint_store"))
			return cli_refuse(cli, "params", err, "checkpoint_store is the new %s",
					  store);
		default_param(guest, "checkpoint_store", store);
	}
	return choose_storage(cli, guest, err);
}

static int describe_filesystem(const struct cli *cli, struct guest *guest, struct ferry_error *err)
{
	const struct params *options = &guest->options;
	g_autofree char *store = g_build_filename(options->mount, "checkpoint", NULL);
	struct drbd_conf conf;
	int r = drbd_conf_load(options->drbd, cli_deadline(cli), &conf, err);

	if (r < 0)
		return r;
	g_strlcpy(guest->drbd_resource, options->drbd, sizeof guest->drbd_resource);
	guest->filesystem = list_new();
	list_add(guest->filesystem, g_strdup_printf("device=/dev/drbd%d", conf.minors[0]));
	list_add(guest->filesystem, g_strconcat("directory=", options->mount, NULL));
	list_add(guest->filesystem,
		 g_strconcat("fstype=", options->fstype ? options->fstype : "ext4", NULL));
	if (!get_param(guest, "checkpoint_peers"))
		default_param(guest, "checkpoint_store", store);
	return 0;
}

static int describe_container(const struct cli *cli, struct guest *guest, struct ferry_error *err)
{
	const struct params *options = &guest->options;
	g_autofree char *local = NULL;
	int r;

	guest->id = layout_id(options->guest);
	default_param(guest, "name", options->guest);
	r = read_params(cli, guest, err);
	if (r < 0)
		return r;
	default_param(guest, "stop_mode", "checkpoint");

	guest->storage = options->drbd ? LAYOUT_CONTAINER_DRBD : LAYOUT_CONTAINER_SHARED;
	local = shares_find_local_volume(get_param(guest, "run_opts"), options->mount);
	if (local && options->mount)
		log_warning("%s is not on a shared file system, nor below --mount=%s, so the "
			    "container will have other files on each node; check the path",
			    local, options->mount);
	else if (local)
		log_warning("%s is not on a shared file system, so the container will have other "
			    "files on each node; mount one there, or put it on DRBD with --drbd "
			    "and --mount",
			    local);
	if (options->drbd)
		return describe_filesystem(cli, guest, err);
	if (!get_param(guest, "checkpoint_store"))
		default_param(guest, "checkpoint_peers", "all");
	return 0;
}

static int describe_colo(const struct cli *cli, struct guest *guest, struct ferry_error *err)
{
	g_autofree char *nodes = NULL, *port = NULL;
	int r = read_domain(cli, guest, err);

	if (r < 0)
		return r;
	guest->storage = LAYOUT_COLO;
	r = resources_read_configuration(cli_deadline(cli), &guest->cib, err);
	if (r < 0)
		return r;
	if (get_param(guest, "nodes"))
		return cli_refuse(cli, "params", err, "nodes follows from --peer");
	r = colo_choose(cli, xmlDocGetRootElement(guest->cib), guest->id, guest->options.peer,
			&nodes, &port, err);
	if (r < 0)
		return r;
	default_param(guest, "domain", guest->def->name);
	default_param(guest, "nodes", nodes);
	default_param(guest, "port", port);
	r = agent_validate("colo", (char **)guest->params->pdata, 0, cli_deadline(cli), err);
	if (r < 0)
		return r;
	return choose_nodes(cli, guest, err);
}

static int describe_guest(const struct cli *cli, struct guest *guest, struct ferry_error *err)
{
	const bool container = guest->options.container;
	int r;

	if (guest->options.colo)
		return describe_colo(cli, guest, err);
	if (container)
		r = describe_container(cli, guest, err);
	else
		r = describe_domain(cli, guest, err);
	if (r < 0)
		return r;
	r = agent_validate(container ? "container" : "vm", (char **)guest->params->pdata, 0,
			   cli_deadline(cli), err);
	if (r < 0)
		return r;
	r = resources_read_configuration(cli_deadline(cli), &guest->cib, err);
	if (r < 0)
		return r;
	if (!container && moves_by_restart(guest))
		default_to_checkpoints(guest);
	return choose_nodes(cli, guest, err);
}

/* If WANTED adds ferryd to the cluster, check that it can run on this node, and has its key. */
static int validate_receiver(const struct cli *cli, const xmlNode *wanted, struct ferry_error *err)
{
	int r;

	if (!xml_xpath_node(wanted, RECEIVER_XPATH))
		return 0;
	r = agent_validate("receiver", (char *[]){ NULL }, 10, cli_deadline(cli), err);
	return error_wrap(err, r, "checkpoint_peers needs ocf:ferry:receiver");
}

/* Let the agent of each resource in WANTED validate it on this node. */
static int validate_resources(const struct cli *cli, const xmlNode *wanted, struct ferry_error *err)
{
	xml_for_each_match (primitive, wanted, VALIDATED_XPATH) {
		g_autoptr(GPtrArray) params = list_new();
		int r;

		xml_for_each_match (pair, primitive, PARAMS_XPATH)
			list_add(params, g_strconcat(cib_attr(pair, "name"), "=",
						     cib_attr(pair, "value"), NULL));
		r = agent_validate(cib_attr(primitive, "type"), (char **)params->pdata, 10,
				   cli_deadline(cli), err);
		if (r < 0)
			return r;
	}
	return validate_receiver(cli, wanted, err);
}

static void report_section(const struct cli *cli, const xmlNode *wanted, const char *section,
			   bool dry_run)
{
	g_autofree char *label = g_strconcat(dry_run ? "Would add " : "Added ", section, NULL);
	g_autoptr(GPtrArray) ids = g_ptr_array_new();
	xmlNode *node = xmlFirstElementChild(xml_child(wanted, section));

	for (; node; node = xmlNextElementSibling(node))
		g_ptr_array_add(ids, (char *)cib_attr(node, "id"));
	report_ids(cli, label, section, ids);
}

static bool is_exclusive(const struct domxml_disk *disk)
{
	return disk->source[0] && !disk->readonly && !disk->shareable;
}

/*
 * Describe the name, UUID, firmware state or disk that DEF has in common with OTHER, as often
 * happens with a copied XML file. Returns NULL if there is none. The caller frees the text.
 */
static char *describe_clash(const struct domxml *def, const struct domxml *other)
{
	const char *file =
		domxml_common_firmware(def->name, &def->firmware, other->name, &other->firmware);

	if (strcmp(other->name, def->name) == 0)
		return g_strdup_printf("the domain '%s'", def->name);
	if (def->uuid[0] && strcmp(other->uuid, def->uuid) == 0)
		return g_strdup_printf("the UUID %s", def->uuid);
	if (file)
		return g_strdup_printf("the %s %s",
				       file == def->firmware.tpm ? "TPM state" : "UEFI variables",
				       file);
	domxml_for_each_disk (disk, def)
		domxml_for_each_disk (other_disk, other)
			if (is_exclusive(disk) && strcmp(disk->source, other_disk->source) == 0)
				return g_strdup_printf("the disk %s", disk->source);
	return NULL;
}

/* Reduce WANTED to what the cluster lacks. */
static int plan(const struct guest *guest, xmlNode *wanted, struct ferry_error *err)
{
	g_autofree xmlNode **others =
		xml_xpath_nodes(xmlDocGetRootElement(guest->cib), DOMAINS_XPATH);

	for (size_t i = 0; guest->def && others[i]; i++) {
		g_autofree struct domxml *other = read_guest_definition(others[i]);
		g_autofree char *clash = describe_clash(guest->def, other);

		if (clash && !g_str_equal(cib_id(others[i]), guest->id))
			return error_set(err, OCF_ERR_CONFIGURED, EEXIST,
					 "resource %s has %s already; change %s, or remove that "
					 "resource",
					 cib_id(others[i]), clash, guest->config);
	}
	return resources_plan_add(xmlDocGetRootElement(guest->cib), wanted, err);
}

/* Whether a COLO guest is being added. plan() must have reduced WANTED already. */
static bool is_new_colo(const struct guest *guest, const xmlNode *wanted)
{
	return guest->options.colo && xml_xpath_node(wanted, "resources/*");
}

/*
 * The nodes that may run a new guest must have the same disks, not only the same paths. Returns
 * -ERESTART, without an error, if it has banned more nodes, so that WANTED must be built again.
 */
static int check_sharing(const struct cli *cli, const struct guest *guest, const xmlNode *wanted,
			 struct ferry_error *err)
{
	g_autoptr(GPtrArray) nodes = g_ptr_array_new();
	g_autoptr(GHashTable) to_ban = g_hash_table_new(g_str_hash, g_str_equal);
	char self[NAME_SIZE];
	int r;

	if (!xml_xpath_node(wanted, "resources//primitive[@type='vm']") ||
	    guest->storage == LAYOUT_SINGLE_PRIMARY)
		return 0;
	r = pacemaker_local_node(cli_deadline(cli), self, err);
	if (r < 0)
		return r;
	xml_for_each_match (node, xmlDocGetRootElement(guest->cib),
			    "nodes/node[not(@type='remote')]") {
		const char *name = cib_attr(node, "uname");

		if (name_valid(name) &&
		    !g_strv_contains((const char *const *)guest->banned->pdata, name))
			g_ptr_array_insert(nodes, strcmp(name, self) == 0 ? 0 : -1, (char *)name);
	}
	g_ptr_array_add(nodes, NULL);
	r = sharing_require(&(struct sharing_request){ .xml = guest->xml,
						       .nodes = (const char *const *)nodes->pdata,
						       .self = self,
						       .assumed = guest->options.assume_shared,
						       .to_ban = to_ban },
			    cli_deadline(cli), err);
	if (r < 0)
		return r;
	for (char **name = (char **)nodes->pdata; *name; name++) {
		if (!g_hash_table_contains(to_ban, *name))
			continue;
		log_warning("%s is banned from %s, which cannot prove that it has the same disks",
			    guest->id, *name);
		list_add(guest->banned, g_strdup(*name));
		r = -ERESTART;
	}
	return r;
}

static int check_saved_container(const struct cli *cli, const char *name, struct ferry_error *err)
{
	struct owner_checkpoint saved;
	const int r = container_find_saved(name, cli_deadline(cli), &saved, err);

	if (r < 0 || !saved.id[0])
		return r;
	return error_fail(err, EEXIST,
			  "%s has a checkpoint from an earlier resource; add --force if its files "
			  "are unchanged since, or else run: " DISCARD_COMMAND
			  " %s --checkpoint-store %s --yes",
			  name, name, saved.store);
}

static int check_saved_domain(const struct cli *cli, const struct guest *guest,
			      struct ferry_error *err)
{
	struct owner_record owner;
	bool found = false;
	int r;

	if (!guest->def->uuid[0] || guest->storage == LAYOUT_SINGLE_PRIMARY)
		return 0;
	r = owner_cib_read(guest->def->uuid, cli_deadline(cli), &found, &owner, err);
	if (r < 0 || !found || !owner.saved)
		return r;
	return error_fail(err, EEXIST,
			  "%s has a checkpoint from an earlier resource; add --force if its disks "
			  "are unchanged since, or else run: ferry-vm discard --config '%s' "
			  "--checkpoint-store %s --yes",
			  guest->def->name, guest->config, owner.checkpoint.store);
}

/*
 * Refuse a new guest whose owner record in the CIB names a checkpoint from an earlier resource.
 * Nothing shows whether its data was changed while it had no resource.
 */
static int check_old_checkpoint(const struct cli *cli, const struct guest *guest,
				const xmlNode *wanted, struct ferry_error *err)
{
	if (guest->options.force)
		return 0;
	if (xml_xpath_node(wanted, "resources//primitive[@type='container']"))
		return check_saved_container(cli, guest->options.guest, err);
	if (xml_xpath_node(wanted, "resources//primitive[@type='vm']"))
		return check_saved_domain(cli, guest, err);
	return 0;
}

/* Pacemaker runs a guest on a disk that does not replicate, and reports no failure. */
static void warn_unless_redundant(const struct cli *cli, const struct guest *guest)
{
	struct drbd_state state;
	char problem[200];

	if (!guest->drbd_resource[0] ||
	    drbd_get_state(guest->drbd_resource, cli_deadline(cli), &state, NULL) < 0 ||
	    !state.exists)
		return;
	drbd_redundancy_text(&state, problem, sizeof problem);
	if (problem[0])
		log_warning("DRBD resource %s is not redundant: %s; if that lasts, "
			    "see " DRBD_REPAIR_GUIDE,
			    guest->drbd_resource, problem);
}

static int check(const struct cli *cli, const struct guest *guest, xmlNode *wanted,
		 struct ferry_error *err)
{
	int r = plan(guest, wanted, err);

	if (r < 0)
		return r;
	if (is_new_colo(guest, wanted))
		return colo_check_new(cli, xmlDocGetRootElement(guest->cib),
				      (char **)guest->params->pdata, err);
	call_or_warn(fence_cib_require_fencing, xmlDocGetRootElement(guest->cib));
	r = check_old_checkpoint(cli, guest, wanted, err);
	if (r < 0)
		return r;
	r = validate_resources(cli, wanted, err);
	if (r < 0)
		return r;
	r = check_sharing(cli, guest, wanted, err);
	if (r >= 0)
		warn_unless_redundant(cli, guest);
	return r;
}

static int apply(const struct cli *cli, const struct guest *guest, xmlDoc *doc,
		 struct ferry_error *err)
{
	xmlNode *wanted = xmlDocGetRootElement(doc);
	int r = check(cli, guest, wanted, err);

	if (r < 0)
		return r;
	if (!xml_xpath_node(wanted, "*/*")) {
		const bool stopped =
			cluster_resource_disabled(guest->id, cli_deadline(cli), NULL) > 0;
		const char *note = stopped ? ", with target-role=Stopped" : "";

		say(cli, "%s is configured already%s\n", guest->id, note);
	} else if (!guest->options.dry_run) {
		/* check() has seen that the other node has nothing to lose. */
		if (is_new_colo(guest, wanted)) {
			r = colo_claim(guest->def->name, true, err);
			if (r < 0)
				return r;
		}
		r = resources_merge(doc, cli_deadline(cli), err);
		if (r < 0)
			return r;
	}
	report_section(cli, wanted, "resources", guest->options.dry_run);
	report_section(cli, wanted, "constraints", guest->options.dry_run);
	return 0;
}

static int print(const struct cli *cli, const struct guest *guest, xmlNode *wanted)
{
	g_autofree char *text = guest->options.format == OUTPUT_PCS ? resources_format_pcs(wanted)
								    : resources_format_crm(wanted);
	struct ferry_error problem = FERRY_ERROR_INIT;
	int r = check(cli, guest, wanted, &problem);

	if (r == -ERESTART)
		return r;
	if (r < 0)
		log_warning("--apply would refuse this: %s", problem.text);
	else if (is_new_colo(guest, wanted))
		log_warning("after loading this, run here: ferry-colo claim %s", guest->def->name);
	json_add_string(cli_answer(cli), "text", text);
	say(cli, "%s", text);
	return 0;
}

/* Build the guest's resources and constraints. The caller frees the result. */
static xmlDoc *build(const struct guest *guest)
{
	const xmlNode *receiver = xml_xpath_node(xmlDocGetRootElement(guest->cib), RECEIVER_XPATH);

	return layout_build(&(struct layout){
		.storage = guest->storage,
		.id = guest->id,
		.domain = guest->options.guest,
		.drbd_resource = guest->drbd_resource,
		.memory_mib = guest->def ? guest->def->memory_mib : 0,
		.filesystem = guest->filesystem ? (char **)guest->filesystem->pdata : NULL,
		.params = (char **)guest->params->pdata,
		.banned_nodes = (char **)guest->banned->pdata,
		.tiebreakers = guest->tiebreakers,
		.drbd_nodes = guest->drbd_nodes,
		.cold = guest->def && domxml_find_cached_disk(guest->def),
		.unmanaged = guest->conv != NULL,
		.stopped = guest->conv && !guest->conv->was_running,
		.receiver = receiver ? cib_attr(receiver, "id") : NULL,
		.has_remote_nodes = layout_has_remote_nodes(xmlDocGetRootElement(guest->cib)),
	});
}

int configure_converted(const struct cli *cli, const struct conversion *conv, bool check,
			struct ferry_error *err)
{
	ferry_cleanup(guest_clear) struct guest guest = {
		.conv = conv,
		.options = { .guest = conv->domain, .params = conv->params },
		.params = list_new(),
		.banned = list_new(),
	};
	xml_autodoc xmlDoc *doc = NULL;
	int r = describe_guest(cli, &guest, err);

	if (r < 0)
		return r;
	doc = build(&guest);
	r = plan(&guest, xmlDocGetRootElement(doc), err);
	if (r < 0)
		return r;
	if (check)
		return validate_receiver(cli, xmlDocGetRootElement(doc), err);
	return resources_merge(doc, cli_deadline(cli), err);
}

static int check_options(const struct params *options, struct ferry_error *err)
{
	const char *problem = NULL;

	if (options->dry_run && !options->apply)
		problem = "--dry-run needs --apply; without that, the cluster is not changed";
	else if (options->container && (options->config || options->dual_primary))
		problem = "--config and --dual-primary do not apply to a container";
	else if (options->colo && (options->container || options->dual_primary))
		problem = "--colo cannot be combined with --container or --dual-primary";
	else if (options->assume_shared && (options->container || options->colo))
		problem = "--assume-shared does not apply to a container, or with --colo";
	else if (options->force && options->colo)
		problem = "--force does not apply with --colo";
	else if (options->peer && !options->colo)
		problem = "--peer needs --colo; other guests run on the nodes of their storage";
	else if (!options->container && (options->drbd || options->mount || options->fstype))
		problem = "--drbd, --mount and --fstype need --container";
	else if (!options->drbd != !options->mount || (options->fstype && !options->drbd))
		problem = "a file system on DRBD needs both --drbd and --mount";
	return problem ? error_set(err, OCF_ERR_ARGS, EINVAL, "%s", problem) : 0;
}

int cmd_configure(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	ferry_cleanup(guest_clear) struct guest guest = { .options = *options,
							  .params = list_new(),
							  .banned = list_new() };
	job_lock_auto struct job_lock lock = JOB_LOCK_INIT;
	int r = check_options(&guest.options, err);

	if (r < 0)
		return r;
	r = describe_guest(cli, &guest, err);
	if (r < 0)
		return r;
	/* The change is a single transaction, so it needs no entry of its own in the CIB. */
	if (guest.options.apply)
		r = job_lock_take(&lock, guest.options.guest, JOB_CONFIGURE, true,
				  cli_deadline(cli), err);
	if (r < 0)
		return r;
	do {
		xml_autodoc xmlDoc *doc = build(&guest);

		if (guest.options.apply)
			r = apply(cli, &guest, doc, err);
		else
			r = print(cli, &guest, xmlDocGetRootElement(doc));
	} while (r == -ERESTART);
	return r;
}

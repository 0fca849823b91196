/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which DRBD file and domain XML a repair copies, and how it edits the former. */
#include <errno.h>

#include "lib/admin/definition/definition.h"
#include "lib/admin/repair/repair_priv.h"
#include "lib/admin/replica/ops.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/drbd/files.h"
#include "lib/drbd/hosts.h"
#include "lib/drbd/metadata.h"
#include "lib/drbd/sections.h"
#include "lib/util/address.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/log.h"
#include "lib/util/xml.h"

#define HANDLER(name) "\"" FERRY_SBINDIR "/ferry-fence " name "\""

/* Returns the words of RESOURCE in TEXT, or of the common section. The caller frees them. */
static char *get_words(const char *text, const char *resource)
{
	struct drbd_section section;

	if (!drbd_section_find(text, resource, &section))
		return g_strdup("");
	return drbd_span_normalize(section.text);
}

static int parse_snapshot(const struct repair *repair, const char *host, struct drbd_conf *ret_conf,
			  struct ferry_error *err)
{
	const int r = drbd_files_parse(repair->snapshot->str, repair->resource, host,
				       repair->opts->deadline, ret_conf, err);

	return error_wrap(err, r,
			  "the DRBD file of %s cannot be copied (correct it, or use --files-from)",
			  repair->model->name);
}

static bool has_file(const struct side *side)
{
	return json_get_optional(side->facts, "file");
}

/* Returns a node with the DRBD file, provided that all which have one agree; otherwise NULL. */
static const struct side *find_undisputed_file(const struct repair *repair)
{
	g_autofree char *agreed = NULL;
	const struct side *found = NULL;

	for_each_side (side, &repair->sides) {
		g_autofree char *words =
			get_words(json_get_string(side->facts, "file"), repair->resource);

		if (!has_file(side))
			continue;
		if (!found)
			agreed = g_strdup(words);
		else if (!g_str_equal(words, agreed))
			return NULL;
		found = side;
	}
	return found;
}

static int choose_model(struct repair *repair, struct ferry_error *err)
{
	const struct side *named = repair_find_side(repair, repair->opts->files_from);

	repair->model = named ? named : repair->sides.source;
	if (!repair->model)
		repair->model = find_undisputed_file(repair);
	if (!repair->model)
		return error_fail(err, ENOTUNIQ,
				  "no replica is provably up to date, and the nodes' DRBD files "
				  "differ or are missing; start its disk, or name the right file's "
				  "node with --files-from");
	/* Only a connection proves that another node's resource is more than a namesake. */
	for_each_side (side, &repair->sides)
		if (!named && !has_file(repair->model) && has_file(side) &&
		    side_is_linked(side, repair->sides.source))
			repair->model = side;
	if (!has_file(repair->model))
		return error_fail(err, ENOENT,
				  "%s has no file that defines DRBD resource %s; name a node that "
				  "has with --files-from, or restore it from a backup or from "
				  "/run/ferry/drbd",
				  repair->model->name, repair->resource);
	repair->file = g_string_new(json_get_string(repair->model->facts, "file"));
	repair->snapshot = g_string_new(json_get_string(repair->model->facts, "snapshot"));
	return parse_snapshot(repair, NULL, &repair->conf, err);
}

static int refuse_edit(const struct repair *repair, struct ferry_error *err)
{
	return error_fail(err, ENOTSUP,
			  "%s has floating hosts, explicit connections or no node IDs; make this "
			  "change there yourself on %s, and run the command again",
			  json_get_string(repair->model->facts, "path"), repair->model->name);
}

static int find_address(const struct repair *repair, const struct side *side,
			char ret_address[ADDRESS_SIZE], struct ferry_error *err)
{
	json_auto struct json_object *source = NULL, *reply = NULL;
	int r = repair_call(repair, repair->sides.source, &repair_op_network, NULL, &source, err);
	const char *network = json_get_optional(source, "network");
	struct json_object *args;

	if (r < 0)
		return r;
	if (!network && !repair->opts->network)
		return error_fail(err, EADDRNOTAVAIL,
				  "the replication network is unknown; name it with --network");
	args = JSON_STRINGS({ "network", repair->opts->network ? repair->opts->network : network });
	json_add_bool(args, "diskless", true);
	r = repair_call(repair, side, &replica_op_inspect, args, &reply, err);
	if (r < 0)
		return r;
	return json_read_string(reply, "address", address_is_ip, ret_address, ADDRESS_SIZE, err);
}

static void set_option(struct repair *repair, const char *subsection, const char *key,
		       const char *value)
{
	GString *texts[] = { repair->file, repair->snapshot };

	array_for_each (text, texts, G_N_ELEMENTS(texts)) {
		g_autofree char *edited =
			drbd_section_set_option((*text)->str, repair->conf.resource, subsection,
						key, value);

		g_string_assign(*text, edited);
	}
}

/* Three replicas need these: see "Quorum" in doc/design/fencing.md. Other handlers are kept. */
static void add_quorum(struct repair *repair)
{
	if (!drbd_conf_has_quorum(&repair->conf))
		set_option(repair, "options", "quorum", "majority");
	if (!repair->conf.quorum_lost[0])
		set_option(repair, "handlers", "quorum-lost", HANDLER("quorum-lost"));
	if (!repair->conf.after_resync[0])
		set_option(repair, "handlers", "after-resync-target",
			   HANDLER("after-resync-target"));
}

static int check_new_host(const struct repair *repair, const struct side *side,
			  struct ferry_error *err)
{
	const struct repair_opts *opts = repair->opts;
	const struct side *old = repair_find_side(repair, opts->replace);
	const char *host = json_get_string(side->facts, "host");
	const bool drbd9 = json_get_number(repair->sides.source->facts, "drbd_major") >= 9;

	if (repair_find_host(repair, side->name))
		return error_fail(err, EEXIST, "--node \"%s\": it has a replica beside that of %s",
				  side->name, opts->replace);
	if (old && old->drbd.exists)
		return error_fail(err, EBUSY,
				  for_shell("--replace \"%s\": its replica is in use; first run: "
					    "crm node standby %s"),
				  old->name, old->name);
	for_each_side (other, &repair->sides)
		if (other != old && repair_find_host(repair, other->name) &&
		    !side_is_linked(other, repair->sides.source))
			return error_fail(err, ENOTCONN,
					  "the replica on %s is not connected; repair or replace "
					  "that first",
					  other->name);
	if (opts->add && !drbd9)
		return error_fail(err, ENOTSUP,
				  "--add: a third replica needs DRBD 9; see doc/howto/drbd9.md");
	if (opts->add && repair->conf.nhosts + repair->conf.ntiebreakers > DRBD_PEER_SLOTS)
		return error_fail(err, ENOSPC,
				  "--add: it has as many nodes as DRBD's metadata has room for");
	if (side->drbd.exists)
		return error_fail(err, EEXIST, "%s runs another DRBD resource named %s", side->name,
				  repair->conf.resource);
	if (!xml_prop_is(cib_node_of_host(xml_child(repair->view.configuration, "nodes"), host),
			 "uname", side->name))
		return error_fail(err, EINVAL,
				  for_shell("%s calls itself %s; run: crm node attribute %s set %s "
					    "%s"),
				  side->name, host, side->name, CIB_HOSTNAME_ATTRIBUTE, host);
	if (drbd9 && !drbd_hosts_has_id(repair->file, repair->conf.resource, repair->conf.hosts[0]))
		return refuse_edit(repair, err);
	return 0;
}

/* Apply --add or --replace, unless an earlier run has. */
static int edit_hosts(struct repair *repair, struct ferry_error *err)
{
	const struct repair_opts *opts = repair->opts;
	struct side *side = repair_find_side(repair, opts->node);
	const char *model =
		repair_find_host(repair, opts->add ? repair->sides.source->name : opts->replace);
	__typeof__(drbd_hosts_add) *edit = opts->add ? drbd_hosts_add : drbd_hosts_replace;
	char address[ADDRESS_SIZE];
	const char *host;
	int r;

	if (opts->add && drbd_is_tiebreaker(&side->drbd))
		return error_fail(err, EEXIST, "--add: %s is its tiebreaker; name another node",
				  side->name);
	if (!model || (opts->add && repair_find_host(repair, opts->node)))
		return 0;
	r = check_new_host(repair, side, err);
	if (r == 0)
		r = find_address(repair, side, address, err);
	if (r < 0)
		return r;
	host = json_get_string(side->facts, "host");
	if (!edit(repair->file, repair->conf.resource, model, host, address) ||
	    !edit(repair->snapshot, repair->conf.resource, model, host, address))
		return refuse_edit(repair, err);
	if (opts->add)
		add_quorum(repair);
	side->new_volumes = INT64_MAX;
	repair_add_task(repair, side, 0, "join DRBD resource %s at the address %s%s%s",
			repair->conf.resource, address, opts->add ? "" : ", in place of ",
			opts->add ? "" : opts->replace);
	return parse_snapshot(repair, NULL, &repair->conf, err);
}

/* Apply --vg to the stopped replica on HOST. */
static int edit_disks(struct repair *repair, struct side *side, const char *host,
		      struct ferry_error *err)
{
	g_autofree char *dir = g_strdup_printf("/dev/%s/", repair->opts->vg);
	struct drbd_conf conf;
	int r = parse_snapshot(repair, host, &conf, err);

	for (unsigned int i = 0; r == 0 && !conf.is_tiebreaker && i < conf.nvolumes; i++) {
		g_autofree char *disk =
			g_strdup_printf("%s%s-drbd%d", dir, conf.resource, conf.volumes[i]);

		if (g_str_has_prefix(conf.disks[i], dir))
			continue;
		if (!drbd_hosts_set_disk(repair->file, conf.resource, host, conf.volumes[i],
					 disk) ||
		    !drbd_hosts_set_disk(repair->snapshot, conf.resource, host, conf.volumes[i],
					 disk))
			return refuse_edit(repair, err);
		side->new_volumes |= INT64_C(1) << i;
		repair_add_task(repair, side, 0, "use %s, and leave %s as it is", disk,
				conf.disks[i]);
	}
	return r;
}

static void plan_copy(struct repair *repair, const struct side *side)
{
	const char *resource = repair->conf.resource;
	g_autofree char *wanted = get_words(repair->file->str, resource);
	g_autofree char *unedited =
		get_words(json_get_string(repair->model->facts, "file"), resource);
	g_autofree char *own = get_words(json_get_string(side->facts, "file"), resource);
	g_autofree char *wanted_common =
		get_words(json_get_string(repair->model->facts, "common"), NULL);
	g_autofree char *own_common = get_words(json_get_string(side->facts, "common"), NULL);
	const char *path = json_get_string(own[0] ? side->facts : repair->model->facts, "path");

	if (g_str_equal(own, wanted))
		return;
	/*
	 * A new installation has a common section without options. Any other is not for one guest.
	 */
	if (!own[0] && strchr(wanted_common, ';') && !strchr(own_common, ';'))
		repair_add_task(repair, side, TASK_COMMON, "copy DRBD's common section from %s",
				repair->model->name);
	if (g_str_equal(own, unedited))
		repair_add_task(repair, side, TASK_CONFIG, "note that in %s", path);
	else
		repair_add_task(repair, side, TASK_CONFIG, "copy resource %s in %s from %s%s",
				resource, path, repair->model->name,
				own[0] ? ", and keep the old file with a ~" : "");
}

int repair_plan_config(struct repair *repair, struct ferry_error *err)
{
	int r = choose_model(repair, err);

	for_each_side (side, &repair->sides)
		if (r == 0 && !side->facts && repair_find_host(repair, side->name) &&
		    view_find_node(&repair->view, side->name)->online)
			r = repair_inspect(repair, side, err);
	if (r == 0)
		r = edit_hosts(repair, err);
	for_each_side (side, &repair->sides) {
		const char *host = repair_find_host(repair, side->name);

		if (r == 0 && host && repair->opts->vg && repair_covers(repair, side) &&
		    !side->drbd.exists)
			r = edit_disks(repair, side, host, err);
	}
	if (r < 0 || (repair->opts->node && !repair_find_host(repair, repair->opts->node)))
		return r;
	/* Whatever --node says, all hosts must agree on the file. */
	for_each_side (side, &repair->sides)
		if (side->facts && repair_find_host(repair, side->name))
			plan_copy(repair, side);
	return 0;
}

static bool needs_xml(const struct repair *repair, const struct side *side)
{
	if (!side->facts)
		return false;
	if (!repair->file)
		return inventory_may_run(repair->view.guest, side->name) ||
		       (TASKS(repair, side) & TASK_CONSTRAINTS);
	for (unsigned int i = 0; i < repair->conf.nhosts; i++)
		if (repair_find_host(repair, side->name) == repair->conf.hosts[i])
			return true;
	return false;
}

/* Returns a node that has the XML, provided that all which have one agree; otherwise NULL. */
static const struct side *find_undisputed_xml(const struct repair *repair)
{
	const struct side *found = NULL;

	for_each_side (side, &repair->sides) {
		const char *xml = json_get_optional(side->facts, "xml");

		if (!xml || !needs_xml(repair, side))
			continue;
		if (found && !g_str_equal(xml, json_get_string(found->facts, "xml")))
			return NULL;
		found = side;
	}
	return found;
}

void repair_plan_xml(struct repair *repair)
{
	const char *path = cib_param(repair->view.guest->primitive, "config");
	const struct side *model = repair_find_side(repair, repair->opts->files_from);
	const struct side *running = repair_find_side(repair, repair->state.node);
	json_auto struct json_object *reply = NULL;

	if (repair->view.guest->kind != GUEST_VM || !path[0])
		return;
	if (!model || !json_get_optional(model->facts, "xml"))
		model = find_undisputed_xml(repair);
	/* Even the file on the guest's node may be the old one, if the guest has migrated there. */
	if (!model && running)
		call_or_warn(repair_call, repair, running, &definition_op_read,
			     JSON_STRINGS({ "name", repair->state.name }), &reply);
	if (!model && !reply) {
		error_fail(&repair->obstacle, ENOTUNIQ,
			   "%s differs between the nodes, or none has it; name the node with the "
			   "right one with --files-from NODE",
			   path);
		return;
	}
	repair->xml = g_strdup(json_get_string(model ? model->facts : reply, "xml"));
	repair->xml_source = model || json_get_bool(reply, "defined") ? NULL : running;
	for_each_side (side, &repair->sides) {
		const char *own = json_get_string(side->facts, "xml");

		if (needs_xml(repair, side) && !g_str_equal(own, repair->xml))
			repair_add_task(repair, side, TASK_XML, "copy %s from %s%s", path,
					model ? model->name : "the running guest",
					own[0] ? ", and keep the old file with a ~" : "");
	}
}

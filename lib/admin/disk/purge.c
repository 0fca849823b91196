/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Deletes the storage and the files of a guest that has left the cluster. */
#include "lib/admin/disk/purge.h"

#include <errno.h>

#include "lib/admin/cib/manage.h"
#include "lib/admin/definition/definition.h"
#include "lib/admin/disk/change.h"
#include "lib/admin/job/job.h"
#include "lib/admin/replica/lvm.h"
#include "lib/admin/replica/ops.h"
#include "lib/checkpoint/store.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd/files.h"
#include "lib/gate/gate.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/util/statefile.h"
#include "lib/util/xml.h"
#include "lib/vm/guest/checkpoint.h"
#include "lib/vm/resource/config.h"
#include "lib/vm/resource/migration_file.h"

/* On each node */

struct sweep {
	char name[NAME_SIZE], uuid[UUID_SIZE], resource[NAME_SIZE];
	bool apply;
	struct json_object *deleted, *kept;
	struct ferry_deadline deadline;
};

static void list(struct json_object *array, const char *what, const char *remark)
{
	g_autofree char *text = g_strconcat(what, remark, NULL);

	json_append(array, json_object_new_string(text));
}

static int sweep_store(const struct sweep *sweep, const char *store_name, struct ferry_error *err)
{
	const struct checkpoint_filter filter = { sweep->name, sweep->resource,
						  .uuid = sweep->uuid };
	const int r = checkpoint_delete_matching(store_name, &filter, !sweep->apply,
						 sweep->deadline, err);

	if (r > 0)
		list(sweep->deleted, "its checkpoints in ", store_name);
	return MIN(r, 0);
}

static int sweep_device(const struct sweep *sweep, const char *path, struct ferry_error *err)
{
	struct lvm_volume lv;
	int r = lvm_find_volume(path, sweep->deadline, &lv, err);

	if (r < 0 || path[0] != '/' || (r == 0 && access(path, F_OK) < 0))
		return r;
	if (!lv.is_ours || lv.has_snapshots) {
		list(sweep->kept, path,
		     lv.is_ours ? ", which has snapshots" : ", which Ferry has not made");
		return 0;
	}
	list(sweep->deleted, path, "");
	if (!sweep->apply)
		return 0;
	r = RUN(sweep->deadline, NULL, err, "lvremove", "--yes", lv.lv);
	if (r == 0)
		trace_event("volume-purged", "%s", lv.lv);
	return r;
}

/* An unfinished ferry disk can have a volume that is not in CONF. */
static int sweep_unfinished(const struct sweep *sweep, const struct drbd_conf *conf,
			    struct ferry_error *err)
{
	json_auto struct json_object *journal = NULL;
	g_auto(GStrv) lvs = NULL;
	struct disk_change change;
	int r = job_read_journal(&vm_disk_journal, sweep->name, &journal, err);

	if (r == -ENOENT)
		return error_ignore(err);
	if (r == 0)
		r = disk_change_from_json(journal, &change, err);
	if (r != 0 || conf->is_tiebreaker || !g_str_equal(change.uuid, sweep->uuid))
		return r;
	array_for_each (volume, conf->volumes, conf->nvolumes)
		if (*volume == (int)change.volume)
			return 0;
	r = lvm_list_tagged(change.id, sweep->deadline, &lvs, err);
	for (char **lv = lvs; r == 0 && *lv; lv++) {
		g_autofree char *path = g_strconcat("/dev/", *lv, NULL);

		r = sweep_device(sweep, path, err);
	}
	return r;
}

static int sweep_volumes(const struct sweep *sweep, struct ferry_error *err)
{
	struct drbd_state state;
	struct drbd_conf conf;
	int r = drbd_get_state(sweep->resource, sweep->deadline, &state, err);

	if (r == 0 && sweep->apply && state.exists)
		return error_fail(err, EBUSY,
				  "DRBD resource %s is up; if nothing needs it, run: drbdadm down "
				  "%s",
				  sweep->resource, sweep->resource);
	if (r == 0)
		r = drbd_files_read(sweep->resource, sweep->deadline, &conf, err);
	if (r == -ENOENT) /* This node has the file, but is none of its hosts. */
		return error_ignore(err);
	for (unsigned int i = 0; r == 0 && i < conf.nvolumes; i++) {
		r = sweep_device(sweep, conf.disks[i], err);
		if (r == 0)
			r = sweep_device(sweep, conf.meta_disks[i], err);
	}
	if (r != 0)
		return r;
	return sweep_unfinished(sweep, &conf, err);
}

static int sweep_file(const struct sweep *sweep, const char *path, bool is_ours,
		      struct ferry_error *err)
{
	if (!path || access(path, F_OK) < 0)
		return 0;
	if (!is_ours) {
		list(sweep->kept, path, ", which Ferry has not made");
		return 0;
	}
	list(sweep->deleted, path, "");
	return sweep->apply ? file_error(path, io_remove_file(path), err) : 0;
}

static int forget_state(const struct sweep *sweep, const char *config, struct ferry_error *err)
{
	int r = gate_forget_sizes(sweep->resource, err);

	if (r == 0)
		r = statefile_remove(&vm_disk_journal, sweep->name, err);
	if (r < 0)
		return r;
	return vm_config_delete_cache(config, err);
}

static int sweep_storage(const struct sweep *sweep, const char *config, struct ferry_error *err)
{
	g_autofree char *file = drbd_files_find(sweep->resource);
	g_autofree char *usual = g_strdup_printf(CONFIG_DIR "/%s.xml", sweep->name);
	g_autofree char *old = g_strconcat(config, "~", NULL);
	const bool is_converted = file && replica_owns_file(file, sweep->resource);
	int r = file ? sweep_volumes(sweep, err) : 0;

	if (r == 0 && sweep->apply)
		r = forget_state(sweep, config, err);
	if (r == 0)
		r = sweep_file(sweep, file, is_converted, err);
	for (const char *const *xml = ARGV(old, config); r == 0 && *xml; xml++)
		r = sweep_file(sweep, *xml,
			       is_converted && g_str_equal(config, usual) &&
				       io_file_contains(*xml, DOMXML_MAX, sweep->uuid),
			       err);
	return r;
}

static int run_purge(struct json_object *args, struct json_object *reply,
		     struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *config = json_get_string(args, "config");
	struct sweep sweep = { .apply = json_get_bool(args, "apply"),
			       .deleted = json_add_array(reply, "deleted"),
			       .kept = json_add_array(reply, "kept"),
			       .deadline = deadline };
	int r = 0;

	if (json_read_string(args, "name", domain_name_valid, sweep.name, NAME_SIZE, err) < 0 ||
	    json_read_string(args, "uuid", uuid_valid, sweep.uuid, UUID_SIZE, err) < 0 ||
	    json_read_string(args, "resource", name_valid, sweep.resource, NAME_SIZE, err) < 0)
		return -EINVAL;
	json_add_bool(reply, "has_xml", access(config, F_OK) == 0);
	for (const char *const *store =
		     ARGV(STORE_DEFAULT, STORE_FALLBACK, json_get_optional(args, "store"));
	     r == 0 && *store; store++)
		r = sweep_store(&sweep, *store, err);
	if (r < 0 || json_get_bool(args, "only_checkpoints"))
		return r;
	return sweep_storage(&sweep, config, err);
}

const struct node_op purge_op = { "purge", run_purge };

/* In the command */

void purge_clear(struct purge *purge)
{
	view_clear(&purge->view);
	json_object_put(purge->args);
	g_clear_pointer(&purge->nodes, g_ptr_array_unref);
	g_clear_pointer(&purge->deleted, g_ptr_array_unref);
	g_clear_pointer(&purge->kept, g_ptr_array_unref);
}

/* Returns the first of the nodes' files CONFIG, parsed, or NULL. The caller frees it. */
static struct domxml *find_definition(const struct view *view, const char *config,
				      struct ferry_deadline deadline)
{
	struct domxml *def = NULL;

	view_for_each_node (node, view) {
		json_auto struct json_object *reply = NULL;

		if (!def &&
		    view_call(view, node->name, &definition_op_file,
			      JSON_STRINGS({ "config", config }), deadline, &reply, NULL) == 0)
			domxml_new(json_get_string(reply, "xml"),
				   strlen(json_get_string(reply, "xml")), &def, NULL);
	}
	return def;
}

static int require_unused(const xmlNode *configuration, const char *resource,
			  struct ferry_error *err)
{
	g_autofree char *xpath =
		g_strdup_printf("resources//primitive[*/nvpair[@name='drbd_resource' or "
				"@name='gate'][@value='%s']]",
				resource);
	const xmlNode *user = xml_xpath_node(configuration, xpath);

	if (user)
		return error_fail(err, EBUSY, "%s uses DRBD resource %s, so that is not purged",
				  cib_id(user), resource);
	return 0;
}

static int identify(struct purge *purge, const char *guest, const char *fallback,
		    struct ferry_deadline deadline, struct ferry_error *err)
{
	const xmlNode *primitive = purge->view.guest ? purge->view.guest->primitive : NULL;
	const char *config = primitive ? cib_param(primitive, "config") : fallback;
	g_autofree struct domxml *def = find_definition(&purge->view, config, deadline);
	char resource[NAME_SIZE];

	if (!primitive && (!def || !g_str_equal(def->name, guest)))
		return error_set(err, OCF_ERR_CONFIGURED, ENOENT,
				 "the cluster has no guest '%s', and no node defines it in %s",
				 guest, config);
	if (!def || !domxml_find_gate(def, resource) ||
	    (primitive && !g_str_equal(resource, cib_param(primitive, "gate"))))
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "--purge: %s is not behind a gate, so Ferry does not manage its "
				 "volumes; leave that out",
				 guest);
	strcpy(purge->name, def->name);
	purge->args = JSON_STRINGS({ "name", def->name }, { "uuid", def->uuid },
				   { "resource", resource }, { "config", config },
				   { "store", cib_param(primitive, "checkpoint_store") });
	return primitive ? 0 : require_unused(purge->view.configuration, resource, err);
}

static void add_lines(GPtrArray *lines, const char *node, struct json_object *items)
{
	for (size_t i = 0; i < json_array_length(items); i++)
		g_ptr_array_add(lines, g_strconcat(node, ": ", json_string_at(items, i), NULL));
}

int purge_plan(struct purge *purge, const char *guest, const char *config,
	       struct ferry_deadline deadline, struct ferry_error *err)
{
	int r = view_load(&purge->view, guest, VIEW_LIVE, deadline, err);

	if (r < 0 && r != -ENOENT)
		return r;
	error_clear(err);
	view_for_each_node (node, &purge->view)
		if (!node->online)
			return error_fail(err, EHOSTDOWN,
					  "--purge: %s is offline; start it, or remove the guest "
					  "now and purge it later",
					  node->name);
	r = identify(purge, guest, config, deadline, err);
	if (r < 0)
		return r;
	purge->nodes = g_ptr_array_new();
	purge->deleted = g_ptr_array_new_with_free_func(g_free);
	purge->kept = g_ptr_array_new_with_free_func(g_free);
	view_for_each_node (node, &purge->view) {
		struct ferry_error cause = FERRY_ERROR_INIT;
		json_auto struct json_object *reply = NULL;

		r = view_call(&purge->view, node->name, &purge_op, json_object_get(purge->args),
			      deadline, &reply, &cause);
		if (r == -ENOPKG)
			continue;
		if (r < 0)
			return error_copy(err, &cause);
		add_lines(purge->deleted, node->name, json_object_object_get(reply, "deleted"));
		add_lines(purge->kept, node->name, json_object_object_get(reply, "kept"));
		g_ptr_array_insert(purge->nodes, json_get_bool(reply, "has_xml") ? -1 : 0,
				   (char *)node->name);
	}
	return 0;
}

static int apply(const struct purge *purge, bool only_checkpoints, struct ferry_deadline deadline,
		 struct ferry_error *err)
{
	int r = 0;

	json_add_bool(purge->args, "only_checkpoints", only_checkpoints);
	json_add_bool(purge->args, "apply", true);
	ptr_array_for_each (const char, node, purge->nodes)
		if (r == 0)
			r = view_call(&purge->view, node, &purge_op, json_object_get(purge->args),
				      deadline, NULL, err);
	return r;
}

int purge_checkpoints(const struct purge *purge, struct ferry_deadline deadline,
		      struct ferry_error *err)
{
	return apply(purge, true, deadline, err);
}

int purge_run(const struct purge *purge, struct ferry_deadline deadline, struct ferry_error *err)
{
	xml_autodoc xmlDoc *cib = NULL;
	int r = resources_read_configuration(deadline, &cib, err);

	if (r == 0)
		r = require_unused(xmlDocGetRootElement(cib),
				   json_get_string(purge->args, "resource"), err);
	if (r < 0)
		return r;
	return apply(purge, false, deadline, err);
}

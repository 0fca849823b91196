/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Loads, stops and starts a guest, and installs its XML. */
#include "lib/admin/definition/guest.h"

#include <errno.h>

#include "lib/admin/cib/manage.h"
#include "lib/admin/definition/definition.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

void admin_guest_clear(struct admin_guest *guest)
{
	state_clear(&guest->state);
	view_clear(&guest->view);
	g_free(guest->xml);
	g_free(guest->def);
	*guest = (struct admin_guest){ .deadline = guest->deadline };
}

static const char *find_home(const struct admin_guest *guest)
{
	const char *home = NULL;

	if (guest->state.node[0])
		return guest->state.node;
	view_for_each_node (node, &guest->view) {
		if (json_get_bool(state_replica(node, guest->view.guest), "primary"))
			return node->name;
		if (!home && node->report && inventory_may_run(guest->view.guest, node->name))
			home = node->name;
	}
	return home;
}

int admin_guest_load(struct admin_guest *guest, const char *name, struct ferry_deadline deadline,
		     struct ferry_error *err)
{
	json_auto struct json_object *reply = NULL;
	int r;

	admin_guest_clear(guest);
	guest->deadline = deadline;
	r = view_load(&guest->view, name, VIEW_LIVE, deadline, err);
	if (r < 0)
		return r;
	state_get(&guest->view, guest->view.guest, &guest->state);
	guest->id = guest->view.guest->id;
	guest->config = cib_param(guest->view.guest->primitive, "config");
	guest->resource = cib_param(guest->view.guest->primitive, "gate");
	if (guest->view.guest->kind != GUEST_VM || !guest->config[0])
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "%s is not an ocf:ferry:vm with the parameter config", guest->id);
	guest->home = find_home(guest);
	if (!guest->home)
		return error_fail(err, EHOSTDOWN, "no node of %s answers; see ferry status",
				  guest->id);
	r = admin_guest_call(guest, guest->home, &definition_op_file, NULL, &reply, err);
	if (r < 0)
		return r == -ENOENT ? -EIO : r;
	guest->xml = g_strdup(json_get_string(reply, "xml"));
	r = domxml_new(guest->xml, strlen(guest->xml), &guest->def, err);
	return error_wrap(err, r, "%s on %s", guest->config, guest->home);
}

int admin_guest_reload(struct admin_guest *guest, struct ferry_error *err)
{
	g_autofree char *id = g_strdup(guest->id);

	return admin_guest_load(guest, id, guest->deadline, err);
}

int admin_guest_lock(struct admin_guest *guest, struct job_lock *lock, enum job_kind kind,
		     bool dry_run, struct ferry_error *err)
{
	const int r = job_lock_take(lock, guest->def->name, kind, dry_run, guest->deadline, err);

	if (r < 0)
		return r;
	return admin_guest_reload(guest, err);
}

int admin_guest_require_steady(const struct admin_guest *guest, struct ferry_error *err)
{
	const enum run_state state = guest->state.state;

	if (state == STATE_RUNNING || state == STATE_PAUSED || state == STATE_STOPPED)
		return 0;
	return error_fail(err, EBUSY,
			  "the state of %s is %s; wait until ferry status shows it as running or "
			  "stopped",
			  guest->id, state_name(state));
}

int admin_guest_require_gate(const struct admin_guest *guest, struct ferry_error *err)
{
	if (name_valid(guest->resource))
		return 0;
	return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
			 "%s is not behind a gate, so Ferry does not manage its volumes; use the "
			 "tools of its storage",
			 guest->id);
}

int admin_guest_require_no_overlay(const struct admin_guest *guest, struct ferry_error *err)
{
	if (!view_overlay_note(&guest->view, guest->view.guest))
		return 0;
	return error_fail(err, EBUSY,
			  "%s has an overlay; first see \"External snapshots\" in "
			  "doc/howto/backup.md",
			  guest->id);
}

int admin_guest_require_nodes(const struct admin_guest *guest, struct ferry_error *err)
{
	view_for_each_node (node, &guest->view)
		if (inventory_may_run(guest->view.guest, node->name) && !node->report)
			return error_fail(err, EHOSTDOWN,
					  "%s does not answer, and would miss this change of %s; "
					  "start it, or replace it with ferry repair",
					  node->name, guest->id);
	return 0;
}

int admin_guest_call(const struct admin_guest *guest, const char *node, const struct node_op *op,
		     struct json_object *args, struct json_object **ret_reply,
		     struct ferry_error *err)
{
	int r;

	if (!args)
		args = json_object_new_object();
	json_add_string(args, "name", guest->def ? guest->def->name : "");
	json_add_string(args, "config", guest->config);
	json_add_string(args, "resource", guest->resource);
	r = view_call(&guest->view, node, op, args, guest->deadline, ret_reply, err);
	return g_str_equal(node, guest->view.self) ? error_wrap(err, r, "%s", node) : r;
}

static int write_xml(const struct admin_guest *guest, const char *node, const char *xml,
		     struct ferry_error *err)
{
	const int r = admin_guest_call(guest, node, &definition_op_write,
				       JSON_STRINGS({ "path", guest->config }, { "xml", xml }),
				       NULL, err);

	if (r == 0)
		trace_event("xml-written", "%s on %s", guest->id, node);
	return r;
}

int admin_guest_install(const struct admin_guest *guest, const char *xml, bool is_applied,
			struct ferry_error *err)
{
	g_autoptr(GPtrArray) nodes = g_ptr_array_new();
	unsigned int tried = 0;
	int r = admin_guest_call(guest, guest->home, &definition_op_origin,
				 JSON_STRINGS({ "old", guest->xml },
					      { "xml", is_applied ? xml : guest->xml }),
				 NULL, err);

	view_for_each_node (node, &guest->view)
		if (inventory_may_run(guest->view.guest, node->name) &&
		    !g_str_equal(node->name, guest->home))
			g_ptr_array_add(nodes, (char *)node->name);
	g_ptr_array_add(nodes, (char *)guest->home);
	while (r == 0 && tried < nodes->len)
		r = write_xml(guest, nodes->pdata[tried++], xml, err);
	while (r < 0 && tried-- > 0)
		if (write_xml(guest, nodes->pdata[tried], guest->xml, NULL) < 0)
			log_warning("%s may have the new XML of %s; see ferry status",
				    (const char *)nodes->pdata[tried], guest->id);
	return r;
}

int admin_guest_stop(struct admin_guest *guest, const char *command, struct ferry_error *err)
{
	int r;

	if (guest->state.unmanaged && guest->state.state != STATE_STOPPED)
		return error_fail(err, EBUSY, "Pacemaker does not manage %s; end its maintenance",
				  guest->id);
	r = resources_hold_role(guest->view.guest->primitive, "Stopped", command, guest->deadline,
				err);
	if (r == 0)
		r = admin_guest_reload(guest, err);
	if (r == 0 && guest->state.state != STATE_STOPPED)
		return error_fail(err, EBUSY,
				  "%s has not stopped; see ferry status, and run this again",
				  guest->id);
	return r;
}

int admin_guest_release(struct admin_guest *guest, struct ferry_error *err)
{
	g_autoptr(GPtrArray) ids = g_ptr_array_new();
	int r;

	g_ptr_array_add(ids, (char *)guest->id);
	r = resources_release(&(struct removal){ guest->id, .resources = ids }, guest->deadline,
			      err);
	if (r < 0)
		return r;
	return admin_guest_reload(guest, err);
}

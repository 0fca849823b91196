/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The changes to the CIB for a node that is added to a guest, or replaces another. */
#include "lib/admin/cib/manage.h"
#include "lib/admin/repair/repair_priv.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/util/run.h"
#include "lib/util/xml.h"

struct placement {
	struct repair *repair;
	const struct managed_guest *guest;
	const struct side *side; /* the new node */
	bool is_tiebreaker, apply;
	struct ferry_deadline deadline;
};

/* Keep RESOURCE off the old node, which still has its old DRBD file and replica. */
static int ban_old_node(const struct placement *p, const char *name, const char *resource,
			struct ferry_error *err)
{
	const char *old = p->repair->opts->replace;
	g_autofree char *id = NULL, *xml = NULL;

	if (!resource[0] || !repair_find_side(p->repair, old))
		return 0;
	id = g_strdup_printf("%s-not-%s", name, old);
	if (view_find_location(&p->repair->view, id))
		return 0;
	if (!p->apply) {
		repair_add_task(p->repair, p->side, TASK_CONSTRAINTS, "add the constraint %s", id);
		return 0;
	}
	xml = g_markup_printf_escaped("<rsc_location id='%s' rsc='%s' score='-INFINITY' "
				      "node='%s'/>",
				      id, resource, old);
	return pacemaker_create("constraints", xml, p->deadline, err);
}

/* Delete the bans that ferry configure has written for the new node. */
static int lift_bans(const struct placement *p, struct ferry_error *err)
{
	g_autofree char *suffix = g_strconcat("-not-", p->side->name, NULL);
	int r = 0;

	xml_for_each_match (ban, p->repair->view.configuration,
			    "constraints/rsc_location[@score='-INFINITY']") {
		g_autofree char *xpath =
			g_strdup_printf("/cib/configuration/constraints/*[@id='%s']", cib_id(ban));

		if (!g_str_has_suffix(cib_id(ban), suffix) ||
		    !xml_prop_is(ban, "node", p->side->name) ||
		    !inventory_is_part(p->guest, cib_attr(ban, "rsc")) ||
		    (p->is_tiebreaker && !xml_prop_is(ban, "rsc", cib_id(p->repair->disk))))
			continue;
		if (!p->apply)
			repair_add_task(p->repair, p->side, TASK_CONSTRAINTS,
					"delete the constraint %s", cib_id(ban));
		else if (r == 0)
			r = pacemaker_remove(xpath, p->deadline, err);
	}
	return r;
}

static int raise_clone_max(const struct placement *p, struct ferry_error *err)
{
	const unsigned int count = p->repair->conf.nhosts + p->repair->conf.ntiebreakers;
	const char *value = p->repair->disk ? cib_meta(p->repair->disk, "clone-max") : "";
	g_autofree char *wanted = g_strdup_printf("%u", count);

	if (!value[0] || g_ascii_strtoull(value, NULL, 10) >= count)
		return 0;
	if (p->apply)
		return RUN(p->deadline, NULL, err, "crm_resource", "--resource",
			   cib_id(p->repair->disk), "--meta", "--set-parameter", "clone-max",
			   "--parameter-value", wanted);
	repair_add_task(p->repair, p->side, TASK_CONSTRAINTS, "set clone-max=%s for %s", wanted,
			cib_id(p->repair->disk));
	return 0;
}

/* Update the guest's parameter NAME, a list of nodes. Pacemaker reloads it without a restart. */
static int update_list(const struct placement *p, const char *name, struct ferry_error *err)
{
	const char *value = cib_param(p->guest->primitive, name), *old = p->repair->opts->replace;
	g_auto(GStrv) nodes = g_strsplit(value, " ", 0);
	const char *const *list = (const char *const *)nodes;
	g_autoptr(GString) wanted = g_string_new(NULL);

	if (!value[0] || g_str_equal(value, "all") || p->is_tiebreaker ||
	    g_strv_contains(list, p->side->name) || (old && !g_strv_contains(list, old)))
		return 0;
	for (; *list; list++)
		if (**list && g_strcmp0(*list, old) != 0)
			g_string_append_printf(wanted, "%s ", *list);
	g_string_append(wanted, p->side->name);
	if (p->apply)
		return resources_set_param(p->guest->id, name, wanted->str, p->deadline, err);
	repair_add_task(p->repair, p->side, TASK_CONSTRAINTS, "set %s=\"%s\"", name, wanted->str);
	return 0;
}

/* For a guest without DRBD. A name that neither the cluster nor the guest knows may be mistyped. */
static bool ran_on_old_node(const struct repair *repair)
{
	g_auto(GStrv) peers = g_strsplit(cib_param(repair->view.guest->primitive, "peers"), " ", 0);
	const char *old = repair->opts->replace;

	return old && inventory_may_run(repair->view.guest, old) &&
	       (repair_find_side(repair, old) || g_strv_contains((const char *const *)peers, old));
}

int repair_place(struct repair *repair, bool apply, struct ferry_error *err)
{
	const struct repair_opts *opts = repair->opts;
	const struct managed_guest *guest = repair->view.guest;
	const char *host = repair_find_host(repair, opts->node);
	struct placement p = { repair, guest, repair_find_side(repair, opts->node), .apply = apply,
			       .deadline = opts->deadline };
	int r = 0;

	if ((!opts->add && !opts->replace) || guest->kind == GUEST_COLO)
		return 0;
	if (repair->disk ? !host : !ran_on_old_node(repair))
		return 0;
	for (unsigned int i = 0; i < repair->conf.ntiebreakers; i++)
		p.is_tiebreaker |= host == repair->conf.tiebreakers[i];
	if (repair->disk)
		r = ban_old_node(&p, inventory_disk_id(repair->disk), cib_id(repair->disk), err);
	if (r == 0)
		r = update_list(&p, "checkpoint_peers", err);
	if (r == 0)
		r = raise_clone_max(&p, err);
	if (r == 0)
		r = lift_bans(&p, err);
	if (r == 0)
		r = update_list(&p, "peers", err);
	for (const char *const *id = ARGV(guest->gate, guest->placeholder, guest->id);
	     r == 0 && *id; id++)
		r = ban_old_node(&p, *id, *id, err);
	return r;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Stops a guest's resources and deletes them. */
#include "lib/admin/cib/remove.h"

#include <errno.h>
#include <string.h>

#include "lib/admin/cib/inventory.h"
#include "lib/admin/cib/manage.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/cluster.h"
#include "lib/cluster/pacemaker.h"
#include "lib/fence/cib.h"
#include "lib/util/cleanup.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/log.h"
#include "lib/util/run.h"
#include "lib/util/xml.h"

#define POLL_MS 500
#define QUIET_POLLS 5

#define ACTIVE "//resource[@active='true']"
#define UNSTOPPABLE ACTIVE "[@managed='false' or @blocked='true']"

enum state { STATE_ACTIVE, STATE_STOPPED, STATE_UNKNOWN };

/*
 * Ask crm_mon for the enum state of a resource, or return -errno. "Stopped" counts only in an idle
 * cluster: a running resource is shown as stopped until it has been probed, as after a refresh.
 */
static int get_state(const char *id, struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *xml = NULL;
	xml_autodoc xmlDoc *doc = NULL;
	const bool idle = pacemaker_is_idle(deadline, NULL) > 0;
	int r;

	r = RUN(deadline, &xml, err, "crm_mon", "--output-as=xml", "--include=none,resources",
		"--resource", id);
	if (r < 0)
		return r;
	r = xml_read_doc(xml, strlen(xml), RUN_OUTPUT_MAX, "crm_mon's output", &doc, err);
	if (r < 0)
		return r;
	if (xml_xpath_node(xmlDocGetRootElement(doc), UNSTOPPABLE))
		return error_fail(err, EBUSY,
				  "%s is active, and is unmanaged or blocked; end maintenance "
				  "mode, or clean up its failure",
				  id);
	if (xml_xpath_node(xmlDocGetRootElement(doc), ACTIVE))
		return STATE_ACTIVE;
	return idle ? STATE_STOPPED : STATE_UNKNOWN;
}

/* Wait until the state is known or, without RET_ACTIVE, until the resource has stopped. */
static int await_state(const char *id, struct ferry_deadline deadline, bool *ret_active,
		       struct ferry_error *err)
{
	for (unsigned int polls = 1;; polls++) {
		const int state = get_state(id, deadline, err);

		if (ret_active)
			*ret_active = state == STATE_ACTIVE;
		if (state == -ETIMEDOUT && polls > 1 && deadline_passed(deadline))
			error_clear(err); /* it was the wait that took too long, not this query */
		else if (state < 0 || state == STATE_STOPPED || (ret_active && *ret_active))
			return MIN(state, 0);
		if (polls == QUIET_POLLS)
			log_info("%s: waiting for the cluster to finish its actions", id);
		deadline_sleep(deadline, POLL_MS);
		if (deadline_passed(deadline))
			return error_fail(err, ETIMEDOUT,
					  "%s: the cluster has not finished its actions in time; "
					  "see crm_mon",
					  id);
	}
}

static int refuse_outdated(const struct removal *removal, const char *ban, struct ferry_error *err)
{
	g_autofree char *xpath = g_strdup_printf("//constraints/*[@id='%s']", ban);
	const char *disk = cib_attr(xml_xpath_node(removal->primitive, xpath), "rsc");

	return error_fail(err, EBUSY,
			  for_shell(
				  "%s has an outdated replica, which %s keeps from being promoted; "
				  "with all nodes online, run: crm resource start %s; then wait "
				  "for the resync, or see \"Remove a guest\" in "
				  "doc/howto/guests.md"),
			  removal->vm, ban, disk);
}

/* Fail if a constraint may be the only record of where the newest data is. */
static int check_bans(const struct removal *removal, struct ferry_error *err)
{
	ptr_array_for_each (const char, id, removal->constraints) {
		if (g_str_has_prefix(id, FENCE_BAN_PREFIX))
			return refuse_outdated(removal, id, err);
		if (g_str_has_prefix(id, OVERLAY_BAN_PREFIX))
			return error_fail(err, EBUSY,
					  "%s has a constraint for an overlay that is not merged; "
					  "first see \"External snapshots\" in doc/howto/backup.md",
					  removal->vm);
	}
	return 0;
}

int removal_check(const struct removal *removal, struct ferry_deadline deadline, bool *ret_active,
		  struct ferry_error *err)
{
	int r = check_bans(removal, err);

	if (r < 0)
		return r;
	/* Go backwards, so that *RET_ACTIVE ends up with the state of the guest itself. */
	for (unsigned int i = removal->resources->len; i-- > 0;) {
		r = await_state(removal->resources->pdata[i], deadline, ret_active, err);
		if (r < 0)
			return r;
	}
	return 0;
}

static void append_ids(GString *xpath, const char *section, const GPtrArray *ids)
{
	for (unsigned int i = 0; i < ids->len; i++)
		g_string_append_printf(xpath, "%s/cib/configuration/%s/*[@id='%s']",
				       xpath->len ? "|" : "", section, (const char *)ids->pdata[i]);
}

/* The agents and the fence-peer handler can add constraints until all has stopped. */
static int delete_stopped(const struct removal *stopped, bool data_has_left,
			  struct ferry_deadline deadline, struct ferry_error *err)
{
	xml_autodoc xmlDoc *cib = NULL;
	ferry_cleanup(removal_clear) struct removal current = { 0 };
	g_autoptr(GString) xpath = g_string_new(NULL);
	int r = resources_read_configuration(deadline, &cib, err);

	if (r == 0)
		r = resources_plan_remove(xmlDocGetRootElement(cib), stopped->vm, &current, err);
	if (r == 0 && !data_has_left)
		r = check_bans(&current, err);
	if (r < 0)
		return r;
	ptr_array_for_each (const char, id, current.resources) {
		if (!id_list_has(stopped->resources, id))
			return error_fail(err, EBUSY, "%s has become a part of %s; try again", id,
					  stopped->vm);
	}
	ptr_array_for_each (const char, id, current.constraints) {
		if (!id_list_has(stopped->constraints, id))
			log_info("also removing the new constraint %s", id);
	}
	append_ids(xpath, "constraints", current.constraints);
	append_ids(xpath, "resources", stopped->resources);
	g_string_append_printf(xpath, "|" FAILED_MIGRATION_XPATH, stopped->vm);
	return pacemaker_remove(xpath->str, deadline, err);
}

int removal_run(const struct removal *removal, bool data_has_left, struct ferry_deadline deadline,
		struct ferry_error *err)
{
	ptr_array_for_each (const char, id, removal->resources) {
		int r = resources_disable(id, deadline, err);

		if (r < 0)
			return r;
		r = await_state(id, deadline, NULL, err);
		if (r < 0)
			return r;
		trace_event("resource-stopped", "%s", id);
	}
	return delete_stopped(removal, data_has_left, deadline, err);
}

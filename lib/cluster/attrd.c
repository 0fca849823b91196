/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Queries of pacemaker-attrd, and flags in its private attributes. */
#include "lib/cluster/attrd.h"

#include <errno.h>
#include <string.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/util/cleanup.h"
#include "lib/util/run.h"
#include "lib/util/xml.h"

#define POLL_MS 100
#define UPDATE_TIMEOUT_MS 20000

int attrd_query(const char *name, struct ferry_deadline deadline, GHashTable **ret_values,
		struct ferry_error *err)
{
	ferry_cleanup(run_result_clear) struct run_result result = { 0 };
	xml_autodoc xmlDoc *doc = NULL;
	int r = run(ARGV("attrd_updater", "--query", "--all", "--name", name, "--output-as=xml"),
		    NULL, deadline, &result, err);

	if (r < 0)
		return r;
	/* An attribute that was never set has no exit status of its own. */
	if (result.status != 0 && !strstr(result.out, "attribute does not exist"))
		return error_fail(err, EIO, "cannot query %s: attrd_updater has exited with %d",
				  name, result.status);
	r = xml_read_doc(result.out, result.out_len, RUN_OUTPUT_MAX, "attrd_updater", &doc, err);
	if (r < 0)
		return r;
	*ret_values = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
	xml_for_each_match (pair, xmlDocGetRootElement(doc), "//attribute[@value!='']")
		g_hash_table_insert(*ret_values, g_strdup(cib_attr(pair, "host")),
				    g_strdup(cib_attr(pair, "value")));
	return 0;
}

int attrd_get_flag(const char *name, struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autoptr(GHashTable) values = NULL;
	int r = attrd_query(name, deadline, &values, err);

	return r < 0 ? r : g_hash_table_size(values) > 0;
}

/*
 * This includes the members that seem to have the flag. If it was set before a node's attrd ran,
 * that attrd discards it as it joins, and in Pacemaker 3.0 the others go on listing it.
 */
static int set_for_members(const char *name, struct ferry_deadline deadline,
			   struct ferry_error *err)
{
	struct cluster_membership members;
	int r = pacemaker_list_members(deadline, &members, err);

	for (unsigned int i = 0; r == 0 && i < members.nnodes; i++)
		r = RUN(deadline, NULL, err, "attrd_updater", "--private", "--name", name, "--node",
			members.nodes[i], "--update", "1");
	return r;
}

static int clear_for_holders(const char *name, struct ferry_deadline deadline,
			     struct ferry_error *err)
{
	g_autoptr(GHashTable) holders = NULL;
	GHashTableIter iter;
	void *node;
	int r = attrd_query(name, deadline, &holders, err);

	if (r < 0)
		return r;
	g_hash_table_iter_init(&iter, holders);
	while (r == 0 && g_hash_table_iter_next(&iter, &node, NULL))
		r = RUN(deadline, NULL, err, "attrd_updater", "--private", "--name", name, "--node",
			node, "--delete");
	return r;
}

int attrd_set_flag(const char *name, bool set, struct ferry_deadline deadline,
		   struct ferry_error *err)
{
	int r = set ? set_for_members(name, deadline, err) : clear_for_holders(name, deadline, err);

	if (r < 0)
		return r;
	/* An update takes effect when corosync has delivered it, and 2.1.5 has no --wait. */
	deadline = deadline_min(deadline, UPDATE_TIMEOUT_MS);
	while ((r = attrd_get_flag(name, deadline, err)) == !set)
		if (!deadline_retry(deadline, POLL_MS))
			return error_fail(err, ETIMEDOUT, "pacemaker-attrd has not updated %s",
					  name);
	return MIN(r, 0);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs crm_simulate on a copy of the CIB. */
#include "lib/cluster/simulate.h"

#include <errno.h>
#include <string.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/util/io.h"
#include "lib/util/run.h"
#include "lib/util/statefile.h"
#include "lib/util/xml.h"

#define XML_MAX (64 * 1024 * 1024)
#define SIMULATE_TIMEOUT_MS 120000
#define NO_ORDER "the scheduler finds no valid order for the actions"

static int read_doc(const char *path, xmlDoc **ret_doc, struct ferry_error *err)
{
	g_autofree char *xml = NULL;
	size_t len;
	int r = io_read_file(path, XML_MAX, &xml, &len);

	if (r < 0)
		return error_fail(err, -r, "crm_simulate has written no result");
	return xml_read_doc(xml, len, XML_MAX, "crm_simulate's result", ret_doc, err);
}

static int simulate_in(const char *dir, const char *mode, xmlDoc *cib,
		       struct ferry_deadline deadline, xmlDoc **ret_graph, xmlDoc **ret_after,
		       struct ferry_error *err)
{
	g_autofree char *input = g_build_filename(dir, "input", NULL);
	g_autofree char *graph = g_build_filename(dir, "graph", NULL);
	g_autofree char *output = g_build_filename(dir, "output", NULL);
	const char *const *argv = ARGV("crm_simulate", "--quiet", mode, "--xml-file", input,
				       "--save-graph", graph, "--save-output", output);
	g_autofree char *xml = NULL;
	int r = xml_print(cib, &xml, err);

	if (r < 0)
		return r;
	r = io_replace_file(input, xml, strlen(xml), 0600);
	if (r < 0)
		return file_error(input, r, err);
	r = run_with_stdio(argv, NULL, (int[]){ -1, -1, -1 },
			   deadline_min(deadline, SIMULATE_TIMEOUT_MS), err);
	/* The code is not passed on, because -ELOOP promises the caller a graph. */
	if (r < 0 || read_doc(graph, ret_graph, err) < 0)
		return -EIO;
	if (r > 0)
		return error_fail(err, ELOOP, NO_ORDER);
	if (!ret_after)
		return 0;
	return read_doc(output, ret_after, err);
}

/* The files are in a private directory, as a CIB may have passwords. */
static int simulate(const char *mode, xmlDoc *cib, struct ferry_deadline deadline,
		    xmlDoc **ret_graph, xmlDoc **ret_after, struct ferry_error *err)
{
	char dir[] = STATEFILE_RUN "/simulate.XXXXXX";
	int r;

	io_make_dirs(STATEFILE_RUN, 0700);
	if (!g_mkdtemp(dir))
		return file_error(dir, -errno, err);
	r = simulate_in(dir, mode, cib, deadline, ret_graph, ret_after, err);
	io_remove_tree(dir);
	return r;
}

int simulate_transition(xmlDoc *cib, struct ferry_deadline deadline, xmlDoc **ret_graph,
			xmlDoc **ret_after, struct ferry_error *err)
{
	return simulate("--simulate", cib, deadline, ret_graph, ret_after, err);
}

/* Returns the ID of the action in HOLDER, which is an <action_set> or a <trigger>. */
static const char *get_action(xmlNode *holder)
{
	return cib_id(xmlFirstElementChild(holder));
}

static bool can_fire(const xmlNode *synapse, GHashTable *done)
{
	xml_for_each_child (trigger, xml_child(synapse, "inputs"), "trigger")
		if (!g_hash_table_contains(done, get_action(trigger)))
			return false;
	return true;
}

static bool can_complete(const xmlNode *graph)
{
	g_autoptr(GHashTable) done = g_hash_table_new(g_str_hash, g_str_equal);
	bool progress, waiting;

	do {
		progress = waiting = false;
		xml_for_each_child (synapse, graph, "synapse") {
			const char *action = get_action(xml_child(synapse, "action_set"));

			if (can_fire(synapse, done))
				progress |= g_hash_table_add(done, (char *)action);
			else
				waiting = true;
		}
	} while (progress && waiting);
	return !waiting;
}

int simulate_plan(xmlDoc *cib, struct ferry_deadline deadline, xmlDoc **ret_graph,
		  struct ferry_error *err)
{
	const int r = simulate("--run", cib, deadline, ret_graph, NULL, err);

	if (r < 0)
		return r;
	if (!can_complete(xmlDocGetRootElement(*ret_graph)))
		return error_fail(err, ELOOP, NO_ORDER);
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs crm_simulate on a copy of the CIB. */
#include "lib/cluster/simulate.h"

#include <errno.h>
#include <string.h>

#include "lib/util/io.h"
#include "lib/util/run.h"
#include "lib/util/statefile.h"
#include "lib/util/xml.h"

#define XML_MAX (64 * 1024 * 1024)
#define SIMULATE_TIMEOUT_MS 120000

static int read_doc(const char *path, xmlDoc **ret_doc, struct ferry_error *err)
{
	g_autofree char *xml = NULL;
	size_t len;
	int r = io_read_file(path, XML_MAX, &xml, &len);

	if (r < 0)
		return error_fail(err, -r, "crm_simulate has written no result");
	return xml_read_doc(xml, len, XML_MAX, "crm_simulate's result", ret_doc, err);
}

static int simulate_in(const char *dir, xmlDoc *cib, struct ferry_deadline deadline,
		       xmlDoc **ret_graph, xmlDoc **ret_after, struct ferry_error *err)
{
	g_autofree char *input = g_build_filename(dir, "input", NULL);
	g_autofree char *graph = g_build_filename(dir, "graph", NULL);
	g_autofree char *output = g_build_filename(dir, "output", NULL);
	const char *const argv[] = {
		"crm_simulate", "--quiet", "--simulate",    "--xml-file", input,
		"--save-graph", graph,	   "--save-output", output,	  NULL
	};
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
		return error_fail(err, ELOOP, "the scheduler finds no valid order for the actions");
	if (!ret_after)
		return 0;
	return read_doc(output, ret_after, err);
}

/* The files are in a private directory, as a CIB may have passwords. */
int simulate_transition(xmlDoc *cib, struct ferry_deadline deadline, xmlDoc **ret_graph,
			xmlDoc **ret_after, struct ferry_error *err)
{
	char dir[] = STATEFILE_RUN "/simulate.XXXXXX";
	int r;

	io_make_dirs(STATEFILE_RUN, 0700);
	if (!g_mkdtemp(dir))
		return file_error(dir, -errno, err);
	r = simulate_in(dir, cib, deadline, ret_graph, ret_after, err);
	io_remove_tree(dir);
	return r;
}

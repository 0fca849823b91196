/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/cluster/cluster.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/quorum.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/util/xml.h"

#define CONTROLLER_MS 10000 /* crmadmin waits half a minute for a controller that is not there */
#define ATTRIBUTE_DIR "/run/ferry/attribute"
#define SCORE_DIR "/run/ferry/score"
#define SCORE_AGE_S 60 /* a score older than this is checked again */
#define NO_SUCH 105 /* CRM_EX_NOSUCH: what Pacemaker's tools answer if there is no such thing */

static int ask(const char *const argv[], const char *const env[], struct ferry_deadline deadline,
	       struct run_result *res, struct ferry_error *err)
{
	int r = run(argv, env, deadline, res, err);

	if (r < 0)
		return r;
	if (res->status == 0)
		return 0;
	r = error_set(err, OCF_ERR_GENERIC, EIO, "%s %s failed (%d): %s", argv[0], argv[1],
		      res->status, res->err);
	run_result_clear(res);
	return r;
}

/* Parse names separated by blanks. */
static int take_names(char *text, struct cluster_membership *v, struct ferry_error *err)
{
	char *save = NULL;

	for (char *w = strtok_r(text, " \t\n", &save); w; w = strtok_r(NULL, " \t\n", &save)) {
		if (v->nnodes == CLUSTER_MAX_NODES || !name_valid(w))
			return error_set(err, OCF_ERR_GENERIC, EPROTO,
					 "crm_node --partition: '%.60s' is no node name, or there "
					 "are too many",
					 w);
		snprintf(v->nodes[v->nnodes++], NAME_SIZE, "%s", w);
	}
	return 0;
}

int cluster_get_membership(struct ferry_deadline deadline, struct cluster_membership *ret_view,
			   struct ferry_error *err)
{
	static const char *const partition[] = { "crm_node", "--partition", NULL };
	struct cluster_membership v = { .quorate = false };
	struct run_result res;
	int r = ask(partition, NULL, deadline, &res, err);

	if (r < 0)
		return r;
	r = take_names(res.out, &v, err);
	run_result_clear(&res);
	if (r == 0)
		r = quorum_query(&v.quorate, err);
	if (r < 0)
		return r;
	if (v.nnodes == 0)
		return error_set(err, OCF_ERR_GENERIC, EPROTO,
				 "crm_node --partition names no node");
	*ret_view = v;
	return 0;
}

bool cluster_has_node(const struct cluster_membership *v, const char *node)
{
	for (unsigned int i = 0; i < v->nnodes; i++)
		if (strcmp(v->nodes[i], node) == 0)
			return true;
	return false;
}

const char *cluster_node_of_host(const struct cluster_membership *v, const char *host,
				 struct ferry_deadline deadline, char buf[NAME_SIZE])
{
	static const char *const argv[] = { "cibadmin", "--query", "--scope", "nodes", NULL };
	xml_autodoc xmlDoc *doc = NULL;
	struct run_result res;
	int r;

	if ((v && cluster_has_node(v, host)) || ask(argv, NULL, deadline, &res, NULL) < 0)
		return host;
	r = xml_read_doc(res.out, res.out_len, RUN_OUTPUT_MAX, "the CIB's nodes", &doc, NULL);
	run_result_clear(&res);
	return r == 0 && cib_node_name(xmlDocGetRootElement(doc), host, buf) ? buf : host;
}

bool cluster_has_host(const struct cluster_membership *v, const char *host,
		      struct ferry_deadline deadline)
{
	char buf[NAME_SIZE];

	return cluster_has_node(v, cluster_node_of_host(v, host, deadline, buf));
}

bool cluster_host_is(const char *host, const char *node, struct ferry_deadline deadline)
{
	char buf[NAME_SIZE];

	return strcmp(host, node) == 0 ||
	       strcmp(cluster_node_of_host(NULL, host, deadline, buf), node) == 0;
}

int cluster_local_node(struct ferry_deadline deadline, char ret_node[NAME_SIZE],
		       struct ferry_error *err)
{
	static const char *const argv[] = { "crm_node", "--name", NULL };
	struct run_result res;
	int r = ask(argv, NULL, deadline, &res, err);

	if (r < 0)
		return r;
	res.out[strcspn(res.out, "\n")] = '\0';
	if (name_valid(res.out))
		strcpy(ret_node, res.out);
	else
		r = error_set(err, OCF_ERR_GENERIC, EPROTO,
			      "crm_node --name: '%.60s' is no node name", res.out);
	run_result_clear(&res);
	return r;
}

int cluster_set_node_attribute(const char *node, const char *name, const char *value,
			       struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *const argv[] = { "crm_attribute", "--update", value,	"--node",  node,
				     "--name",	      name,	  "--lifetime", "forever", NULL };
	struct run_result res;
	int r = ask(argv, NULL, deadline, &res, err);

	if (r == 0)
		run_result_clear(&res);
	return r;
}

bool cluster_controller_online(const char *node, struct ferry_deadline deadline)
{
	char path[NAME_SIZE + 80];
	const char *const argv[] = { "cibadmin", "--query", "--xpath", path, NULL };
	struct run_result res;
	bool none;

	/* Since Pacemaker 2.1.7 crmd is a time stamp, or 0 if the controller is down; before, it
	 * was a word, which is no number and so not above 0. */
	snprintf(path, sizeof path,
		 "/cib/status/node_state[@uname='%s'][@crmd='online' or @crmd>0]", node);
	if (run(argv, NULL, deadline, &res, NULL) < 0)
		return true;
	none = res.status == NO_SUCH;
	run_result_clear(&res);
	return !none;
}

bool cluster_resource_disabled(const char *rsc, struct ferry_deadline deadline)
{
	const char *const argv[] = { "crm_resource",	"--resource",  rsc, "--meta",
				     "--get-parameter", "target-role", NULL };
	struct run_result res;
	bool stopped;

	if (ask(argv, NULL, deadline, &res, NULL) < 0)
		return false;
	stopped = strncasecmp(res.out, "stopped", strlen("stopped")) == 0;
	run_result_clear(&res);
	return stopped;
}

int cluster_is_idle(struct ferry_deadline deadline, bool *ret_idle, struct ferry_error *err)
{
	static const char *const who[] = { "crmadmin", "--quiet", "--dc_lookup", NULL };
	char dc[NAME_SIZE];
	const char *const state[] = { "crmadmin", "--quiet", "--status", dc, NULL };
	struct run_result res;
	int n, r = ask(who, NULL, deadline_min(deadline, CONTROLLER_MS), &res, err);

	if (r < 0)
		return r;
	n = snprintf(dc, sizeof dc, "%.*s", (int)strcspn(res.out, " \t\n"), res.out);
	run_result_clear(&res);
	if ((size_t)n >= sizeof dc || !name_valid(dc))
		return error_set(err, OCF_ERR_GENERIC, EPROTO,
				 "crmadmin --dc_lookup names no node");
	r = ask(state, NULL, deadline_min(deadline, CONTROLLER_MS), &res, err);
	if (r < 0)
		return r;
	*ret_idle = strstr(res.out, "S_IDLE") != NULL;
	run_result_clear(&res);
	return 0;
}

int cluster_node_attribute(const char *node, const char *name, struct ferry_deadline deadline,
			   char *ret_value, size_t size, struct ferry_error *err)
{
	static const char *const lifetimes[] = { "forever", "reboot" };

	for (size_t i = 0; i < 2; i++) {
		const char *const argv[] = {
			"crm_attribute", "--query", "--quiet",	  "--node",	node,
			"--name",	 name,	    "--lifetime", lifetimes[i], NULL
		};
		struct run_result res;
		int r = run(argv, NULL, deadline, &res, err);
		size_t len;

		if (r < 0)
			return r;
		len = strcspn(res.out, "\n");
		if (res.status == 0 && len >= size)
			r = error_set(err, OCF_ERR_GENERIC, EMSGSIZE,
				      "attribute %s of node %s is longer than %zu bytes", name,
				      node, size - 1);
		else if (res.status == 0)
			snprintf(ret_value, size, "%.*s", (int)len, res.out);
		else if (res.status != NO_SUCH)
			r = error_set(err, OCF_ERR_GENERIC, EIO,
				      "attribute %s of node %s cannot be read (crm_attribute: %d): "
				      "%s",
				      name, node, res.status, res.err);
		else
			len = 0;
		run_result_clear(&res);
		if (r < 0 || len > 0)
			return r;
	}
	ret_value[0] = '\0';
	return 0;
}

/* Whether the score that was last set is WANT. *ret_old: that was some time ago. */
static bool was_set(const char *path, const char *want, bool *ret_old)
{
	ferry_autofree char *have = NULL;
	struct stat st;
	int64_t age;

	if (stat(path, &st) < 0 || io_read_file(path, 64, &have, NULL) < 0 ||
	    strcmp(have, want) != 0)
		return false;
	age = wall_ms() / 1000 - st.st_mtime;
	*ret_old = age < 0 || age >= SCORE_AGE_S;
	return true;
}

/*
 * When a node's controller dies, Pacemaker removes the node's scores from the CIB, but the daemon
 * that keeps them believes that they are still there. Setting the same score again then changes
 * nothing, and nothing is ever promoted there. So have the daemon send them anew.
 */
static int is_lost(const char *const env[], const char *want, struct ferry_deadline deadline,
		   bool *ret_lost, struct ferry_error *err)
{
	static const char *const get[] = { "crm_attribute", "--promotion", "--lifetime", "reboot",
					   "--query",	    "--quiet",	   NULL };
	static const char *const resend[] = { "attrd_updater", "--refresh", NULL };
	struct run_result res;
	int r = run(get, env, deadline, &res, err);

	if (r < 0)
		return r;
	res.out[strcspn(res.out, "\n")] = '\0';
	*ret_lost = res.status != 0 || strcmp(res.out, want) != 0;
	run_result_clear(&res);
	if (!*ret_lost)
		return 0;
	r = ask(resend, NULL, deadline, &res, err);
	if (r == 0)
		run_result_clear(&res);
	return r;
}

int cluster_set_promotion(const char *rsc, int score, struct ferry_deadline deadline,
			  struct ferry_error *err)
{
	char path[256], value[16], instance[NAME_SIZE + 32];
	const char *const set[] = { "crm_attribute", "--promotion", "--lifetime", "reboot",
				    "--update",	     value,	    NULL };
	const char *const del[] = { "crm_attribute", "--promotion", "--lifetime",
				    "reboot",	     "--delete",    NULL };
	const char *const env[] = { instance, NULL };
	bool old = false, lost = false;
	struct run_result res;
	int r = 0;

	snprintf(value, sizeof value, "%d", score);
	snprintf(instance, sizeof instance, "OCF_RESOURCE_INSTANCE=%s", rsc);
	if ((size_t)snprintf(path, sizeof path, SCORE_DIR "/%s", rsc) >= sizeof path ||
	    strchr(rsc, '/'))
		return error_set(err, OCF_ERR_ARGS, EINVAL,
				 "resource instance '%s' cannot be part of a path", rsc);
	if (was_set(path, value, &old)) {
		if (old && score != -1)
			r = is_lost(env, value, deadline, &lost, err);
		if (r < 0 || !old)
			return r;
	}
	if (!old || lost) {
		r = ask(score == -1 ? del : set, env, deadline, &res, err);
		if (r < 0)
			return r;
		run_result_clear(&res);
		trace_event("promotion-score", "%s %s", rsc, score == -1 ? "removed" : value);
	}
	/* The file only saves work: without it the tool is called again. */
	if (io_make_dirs(SCORE_DIR, 0700) < 0 ||
	    io_replace_file(path, value, strlen(value), 0600) < 0)
		log_debug("%s could not be written", path);
	return 0;
}

void cluster_invalidate_promotion(const char *rsc)
{
	char path[256];

	if ((size_t)snprintf(path, sizeof path, SCORE_DIR "/%s", rsc) < sizeof path &&
	    !strchr(rsc, '/'))
		io_remove_file(path);
}

int cluster_set_attribute(const char *name, const char *value, bool force,
			  struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *const argv[] = {
		"attrd_updater", "--name", name, value ? "--update" : "--delete", value, NULL
	};
	ferry_autofree char *last = NULL;
	struct run_result res;
	char path[256];
	bool changed;
	int r;

	if ((size_t)snprintf(path, sizeof path, ATTRIBUTE_DIR "/%s", name) >= sizeof path ||
	    strchr(name, '/'))
		return error_set(err, OCF_ERR_ARGS, EINVAL, "invalid attribute name '%s'", name);
	io_read_file(path, 256, &last, NULL);
	changed = strcmp(last ? last : "", value ? value : "") != 0;
	if (!changed && !(force && value))
		return 0;
	r = ask(argv, NULL, deadline, &res, err);
	if (r < 0)
		return r;
	run_result_clear(&res);
	r = io_make_dirs(ATTRIBUTE_DIR, 0700);
	if (r == 0)
		r = value ? io_replace_file(path, value, strlen(value), 0600)
			  : io_remove_file(path);
	return r < 0 ? error_set(err, OCF_ERR_GENERIC, -r, "%s: %s", path, strerror(-r)) : changed;
}

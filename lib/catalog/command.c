/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Catalog requests through ferry-xfer. */
#include "lib/catalog/command.h"

#include <errno.h>
#include <glib.h>
#include <inttypes.h>

#include "lib/util/cleanup.h"
#include "lib/util/json.h"
#include "lib/util/run.h"

/* Run ferry-xfer. Returns -ENOTCONN, with its messages, if it fails. The caller clears RESULT. */
static int run_xfer(const char *const argv[], struct ferry_deadline deadline,
		    struct run_result *result, struct ferry_error *err)
{
	g_autoptr(GString) reason = NULL;
	int r = run(argv, NULL, deadline, result, err);

	if (r < 0 || result->status == 0)
		return r;
	reason = g_string_new(result->err);
	g_string_replace(reason, "ocf-exit-reason:", "", 0);
	return error_fail(err, ENOTCONN, "%s", reason->str);
}

/* Whether the ferryd of NODE has announced a complete list of its checkpoints. */
static bool has_announced(struct json_object *reply, const char *node)
{
	struct json_object *members = json_object_object_get(reply, "members");

	json_for_each (member, members)
		if (g_str_equal(json_get_string(member, "node"), node))
			return !json_get_bool(member, "partial");
	return false;
}

int ferryd_run_locate(const char *domain, struct ferry_deadline deadline,
		      struct catalog_location *ret, size_t max, size_t *ret_n,
		      struct cluster_membership *ret_silent, struct ferry_error *err)
{
	json_auto struct json_object *reply = NULL;
	struct cluster_membership members;
	ferry_cleanup(run_result_clear) struct run_result result = { 0 };
	int r = run_xfer(ARGV("ferry-xfer", "locate", "--domain", domain, "--json"), deadline,
			 &result, err);

	if (r < 0)
		return r;
	reply = json_read_object(result.out, result.out_len, err);
	if (!reply)
		return -EINVAL;
	r = cluster_get_membership(deadline, &members, err);
	if (r < 0)
		return r;
	ret_silent->nnodes = 0;
	for (unsigned int i = 0; i < members.nnodes; i++)
		if (!has_announced(reply, members.nodes[i]))
			g_strlcpy(ret_silent->nodes[ret_silent->nnodes++], members.nodes[i],
				  NAME_SIZE);
	return catalog_locations_read(reply, ret, max, ret_n, err);
}

int ferryd_run_expire(const char *domain, const char *uuid, uint64_t epoch,
		      struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *epoch_text = g_strdup_printf("%" PRIu64, epoch);
	ferry_cleanup(run_result_clear) struct run_result result = { 0 };

	return run_xfer(ARGV("ferry-xfer", "expire", "--domain", domain, "--epoch", epoch_text,
			     uuid[0] ? "--uuid" : NULL, uuid),
			deadline, &result, err);
}

int ferryd_run_fetch(const struct catalog_location *location, const char *dir,
		     struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *name = g_strjoin(".", location->entry.domain, location->entry.id, NULL);
	g_autofree char *timeout = g_strdup_printf("%d", deadline_poll_ms(deadline));
	/* clang-format off */
	const char *const argv[] = {
		"ferry-xfer", "fetch",
		"--peer", location->node,
		"--name", name,
		"--area", "checkpoint",
		"--store", location->entry.store,
		"--as", dir,
		"--idle-timeout", "5",
		"--stall-timeout", "10",
		"--timeout", timeout,
		NULL
	};
	/* clang-format on */
	ferry_cleanup(run_result_clear) struct run_result result = { 0 };
	int r = run(argv, NULL, deadline, &result, err);

	if (r < 0)
		return r;
	if (result.status != 0)
		return error_fail(err, EREMOTEIO, "%s", result.err);
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the resource agents' helpers, which are installed beside this program. */
#include "lib/admin/preflight/agent.h"

#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"

#define REASON_PREFIX "ocf-exit-reason:"
#define VALIDATE_TIMEOUT_MS 120000

static char *helper_path(const char *type)
{
	g_autofree char *self = g_file_read_link("/proc/self/exe", NULL);
	g_autofree char *dir = self ? g_path_get_dirname(self) : g_strdup(FERRY_SBINDIR);

	if (g_str_equal(type, "receiver"))
		return g_strdup_printf("%s/ferryd", dir);
	return g_strdup_printf("%s/ferry-%s", dir, type);
}

/* Refuse parameters that are not in the agent's meta-data. The agent itself ignores them. */
static int check_names(const char *helper, const char *type, char *const *params,
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *metadata = NULL;
	int r = RUN(deadline, &metadata, err, helper, "--agent", "meta-data");

	if (r == -ENOENT) {
		error_clear(err);
		return error_set(err, OCF_ERR_INSTALLED, ENOENT,
				 "ocf:ferry:%s is not installed; install a build of Ferry that has "
				 "it",
				 type);
	}
	for (; r == 0 && *params; params++) {
		g_autofree char *name = g_strndup(*params, strcspn(*params, "="));
		g_autofree char *element = g_strdup_printf("<parameter name=\"%s\"", name);

		if (!strstr(metadata, element))
			r = error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				      "ocf:ferry:%s has no parameter '%s'; see ocf_ferry_%s(7)",
				      type, name, type);
	}
	return r;
}

/* Pass the agent's errors and warnings to FN. If it has failed, fill ERR with its exit reason. */
static int report(const struct run_result *result, agent_message_fn fn, void *arg,
		  struct ferry_error *err)
{
	g_auto(GStrv) lines = g_strsplit(result->err_lines, "\n", 0);
	const char *reason = result->err;

	for (char **line = lines; *line; line++) {
		const char *text = strstr(*line, ": ");

		if (g_str_has_prefix(*line, REASON_PREFIX))
			reason = *line + strlen(REASON_PREFIX);
		else if (g_str_has_prefix(*line, "error: "))
			fn(arg, LOG_LEVEL_ERROR, text + 2);
		else if (g_str_has_prefix(*line, "warning: "))
			fn(arg, LOG_LEVEL_WARNING, text + 2);
	}
	if (result->status > OCF_ERR_CONFIGURED && !strstr(result->err_lines, REASON_PREFIX))
		return error_fail(err, EIO, "the agent has died with status %d", result->status);
	if (result->status == 0)
		return 0;
	return error_set(err, result->status, EINVAL, "%s", reason);
}

int agent_run(const char *type, const char *action, char *const *params, int level,
	      agent_message_fn fn, void *arg, struct ferry_deadline deadline,
	      struct ferry_error *err)
{
	g_autofree char *helper = helper_path(type);
	const char *const argv[] = { helper, "--agent", action, NULL };
	g_autoptr(GPtrArray) env = g_ptr_array_new_with_free_func(g_free);
	ferry_cleanup(run_result_clear) struct run_result result = { 0 };
	int r;

	g_ptr_array_add(env, g_strdup_printf("OCF_CHECK_LEVEL=%d", level));
	for (; *params; params++)
		g_ptr_array_add(env, g_strconcat("OCF_RESKEY_", *params, NULL));
	g_ptr_array_add(env,
			g_strdup("OCF_RESKEY_CRM_meta_timeout=" G_STRINGIFY(VALIDATE_TIMEOUT_MS)));
	g_ptr_array_add(env, NULL);
	r = run(argv, (const char *const *)env->pdata, deadline, &result, err);
	if (r < 0)
		return r;
	return report(&result, fn, arg, err);
}

void agent_log_message(void *arg, enum log_level level, const char *text)
{
	log_msg(level, "%s", text);
}

int agent_validate(const char *type, char *const *params, int level, struct ferry_deadline deadline,
		   struct ferry_error *err)
{
	g_autofree char *helper = helper_path(type);
	int r = check_names(helper, type, params, deadline, err);

	if (r < 0)
		return r;
	return agent_run(type, "validate-all", params, level, agent_log_message, NULL, deadline,
			 err);
}

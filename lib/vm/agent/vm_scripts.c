/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs monitor_scripts. */
#include "lib/vm/agent/vm_scripts.h"

#include <errno.h>
#include <glib.h>
#include <string.h>
#include <unistd.h>

#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/util/statefile.h"

#define RETRY_MS 1000
#define FAILED "failed"

/* The file contains FAILED, or the time (now_ms()) until which a failure is tolerated. */
static const struct statefile state_file = { STATEFILE_RUN "/scripts", "", name_valid };

static char **split_scripts(const struct vm_opts *opts)
{
	return g_strsplit(opts->monitor_scripts ? opts->monitor_scripts : "", " ", 0);
}

static int check_executable(const char *path, struct ferry_error *err)
{
	if (access(path, X_OK) == 0)
		return 0;
	return error_set(err, OCF_ERR_INSTALLED, ENOEXEC,
			 "monitor_scripts: %s: %s; install it on every node", path,
			 strerror(errno));
}

/*
 * Run each script in turn. Returns -EIO if one fails. Returns -ENOEXEC if one is not installed,
 * which says nothing about the guest.
 */
static int run_scripts(const struct vm_ctx *vm, struct ferry_error *err)
{
	const struct vm_opts *opts = vm->opts;
	g_auto(GStrv) scripts = split_scripts(opts);
	g_auto(GStrv) env = g_environ_setenv(NULL, "DOMAIN_NAME", vm->domain, TRUE);

	if (opts->instance)
		env = g_environ_setenv(env, "OCF_RESOURCE_INSTANCE", opts->instance, TRUE);
	if (opts->config)
		env = g_environ_setenv(env, "OCF_RESKEY_config", opts->config, TRUE);
	env = g_environ_setenv(env, "OCF_RESKEY_hypervisor", opts->hypervisor, TRUE);
	for (char **script = scripts; *script; script++) {
		const char *const argv[] = { *script, NULL };
		struct ferry_error cause = FERRY_ERROR_INIT;
		int r;

		if (!**script)
			continue;
		r = check_executable(*script, err);
		if (r < 0)
			return r;
		r = run_checked_env(argv, (const char *const *)env, opts->deadline, NULL, &cause);
		if (r < 0)
			return error_fail(err, EIO, "%s: monitor script %s", vm->domain,
					  cause.text);
	}
	return 0;
}

int vm_scripts_begin(const struct vm_ctx *vm, bool wait, struct ferry_error *err)
{
	const struct vm_opts *opts = vm->opts;
	g_autofree char *until = g_strdup_printf("%" G_GINT64_FORMAT, opts->deadline.at);

	if (!opts->monitor_scripts || wait)
		statefile_remove(&state_file, opts->instance, NULL);
	if (!opts->monitor_scripts || (!wait && !opts->instance))
		return 0;
	if (!wait)
		return statefile_write(&state_file, opts->instance, until, err);
	for (;;) {
		struct ferry_error cause = FERRY_ERROR_INIT;
		int r = run_scripts(vm, &cause);

		if (r == 0)
			return 0;
		deadline_sleep(opts->deadline, RETRY_MS);
		if (r == -ENOEXEC || deadline_passed(opts->deadline)) {
			statefile_write(&state_file, opts->instance, FAILED, NULL);
			return error_copy_as(err, -r, &cause);
		}
	}
}

int vm_scripts_monitor(const struct vm_ctx *vm, struct ferry_error *err)
{
	const char *instance = vm->opts->instance;
	struct ferry_error cause = FERRY_ERROR_INIT;
	g_autofree char *state = NULL;
	int r;

	if (!vm->opts->monitor_scripts)
		return OCF_SUCCESS;
	statefile_read(&state_file, instance, &state, NULL, NULL);
	r = run_scripts(vm, &cause);
	if (r == 0 && state)
		statefile_remove(&state_file, instance, NULL);
	if (r == -ENOEXEC) {
		error_set(err, OCF_DEGRADED, -r, "%s", cause.text);
		return OCF_DEGRADED;
	}
	/* A failure is tolerated while the guest may still be booting. */
	if (r == 0 || (state && now_ms() < g_ascii_strtoll(state, NULL, 10)))
		return OCF_SUCCESS;
	statefile_write(&state_file, instance, FAILED, NULL);
	error_fail(err, -r, "%s", cause.text);
	return OCF_ERR_GENERIC;
}

bool vm_scripts_have_failed(const struct vm_opts *opts)
{
	g_autofree char *state = NULL;

	return opts->monitor_scripts &&
	       statefile_read(&state_file, opts->instance, &state, NULL, NULL) == 0 &&
	       strcmp(state, FAILED) == 0;
}

void vm_scripts_end(const struct vm_opts *opts)
{
	statefile_remove(&state_file, opts->instance, NULL);
}

void vm_scripts_validate(const struct vm_opts *opts, struct findings *findings)
{
	g_auto(GStrv) scripts = split_scripts(opts);

	for (char **script = scripts; *script; script++)
		if (**script)
			check_executable(*script, findings_next(findings));
}

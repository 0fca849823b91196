/* SPDX-License-Identifier: GPL-2.0-or-later */
/* DRBD's kernel module, and the tools that control it. */
#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/drbd/drbd.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"

/* The first versions with DRBD_RESYNC_OPTION, 9.3 and 9.32, as "drbdadm --version" encodes them */
#define RESYNC_OPTION_MODULE 0x090300
#define RESYNC_OPTION_UTILS 0x092000

int drbd_module_major(void)
{
	ferry_autofree char *text = NULL;
	int major;

	if (access("/sys/module/drbd", F_OK) < 0 && errno == ENOENT &&
	    access("/sys/module", F_OK) == 0)
		return -ENODEV;
	if (io_read_file("/sys/module/drbd/version", 64, &text, NULL) == 0)
		return sscanf(text, "%d", &major) == 1 ? major : -EINVAL;
	if (io_read_file("/proc/drbd", 65536, &text, NULL) == 0)
		return sscanf(text, "version: %d", &major) == 1 ? major : -EINVAL;
	return -EIO;
}

int drbd_load_module(struct ferry_deadline deadline, struct ferry_error *err)
{
	ferry_cleanup(run_result_clear) struct run_result res = { 0 };
	int r;

	if (drbd_module_major() != -ENODEV)
		return 0;
	r = run(ARGV("modprobe", "drbd"), NULL, deadline, &res, err);
	if (r < 0)
		return r;
	if (res.status != 0)
		r = error_set(err, OCF_ERR_INSTALLED, ENODEV,
			      "cannot load the DRBD module: modprobe drbd failed: %s", res.err);
	return r;
}

static uint64_t parse_version_code(const char *versions, const char *key)
{
	const char *field = strstr(versions, key);

	return field ? g_ascii_strtoull(field + strlen(key), NULL, 16) : 0;
}

int drbd_get_resync_support(struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *versions = NULL;
	int r;

	if (drbd_module_major() == 8)
		return 0;
	r = RUN(deadline, &versions, err, "drbdadm", "--version");
	if (r < 0)
		return r;
	if (parse_version_code(versions, "DRBD_KERNEL_VERSION_CODE=") >= RESYNC_OPTION_MODULE)
		r |= DRBD_IN_MODULE;
	if (parse_version_code(versions, "DRBDADM_VERSION_CODE=") >= RESYNC_OPTION_UTILS)
		r |= DRBD_IN_UTILS;
	return r;
}

int drbd_conf_check_local(const struct drbd_conf *conf, struct ferry_error *err)
{
	return drbd_conf_check(conf, drbd_module_major() >= 9, err);
}

const char *drbd_setup_program(void)
{
	static const char *const paths[] = {
		"/usr/lib/drbd/drbdsetup-84",
		"/lib/drbd/drbdsetup-84",
	};

	if (drbd_module_major() != 8)
		return "drbdsetup";
	for (size_t i = 0; i < G_N_ELEMENTS(paths); i++)
		if (access(paths[i], X_OK) == 0)
			return paths[i];
	return "drbdsetup";
}

/*
 * Remove the advice to run create-md from TEXT. DRBD's tools give it whenever an attach fails, even
 * if the volume has data.
 */
static void drop_create_md_advice(char *text)
{
	g_autoptr(GRegex) advice = g_regex_new("[^;]*create-md[^;]*;?", 0, 0, NULL);
	g_autofree char *rest = g_regex_replace_literal(advice, text, -1, 0, "", 0, NULL);

	if (rest)
		strcpy(text, rest);
}

int drbd_run_drbdadm(const char *file, const char *command, const char *resource,
		     struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *const *argv = file ? ARGV("drbdadm", "--config-file", file, command, resource)
				       : ARGV("drbdadm", command, resource);
	ferry_cleanup(run_result_clear) struct run_result res = { 0 };
	int r = run(argv, NULL, deadline, &res, err);

	if (r < 0)
		return r;
	drop_create_md_advice(res.err);
	/* drbdadm names the command that has failed, and drbdmeta is the first to read the disk. */
	if (res.status != 0 && g_regex_match_simple("drbdmeta|meta.data", res.err, 0, 0))
		r = error_fail(err, EIO,
			       "drbdadm %s %s failed (%d): %.500s; " DRBD_FAILED_DISK_HINT, command,
			       resource, res.status, res.err);
	else if (res.status != 0)
		r = error_fail(err, EIO, "drbdadm %s %s failed (%d): %s", command, resource,
			       res.status, res.err);
	return r;
}

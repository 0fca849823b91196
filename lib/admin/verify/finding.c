/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The table of the findings' codes. tests/doc/findings compares it with the guide. */
/* Pure: no I/O, no clock. */
#include "lib/admin/verify/finding.h"

#include <errno.h>
#include <string.h>

#include "lib/drbd/events.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/for_each.h"
#include "lib/util/ocf.h"

#define GENERAL_FIX "correct that, and run: ferry verify GUEST"
#define REDUNDANCY_FIX \
	"bring back any node that is away, or see the first table in " DRBD_REPAIR_GUIDE

static const struct {
	const char *name;
	enum health severity;
	const char *fix; /* the default, with GUEST or NODE to be replaced; or NULL */
} codes[PROBLEM_CODES] = {
	[PROBLEM_FENCING] = { "fencing", HEALTH_CRITICAL, NULL },
	[PROBLEM_QUORUM] = { "quorum", HEALTH_CRITICAL, NULL },
	[PROBLEM_NO_FAILOVER] = { "no-failover", HEALTH_CRITICAL, NULL },
	[PROBLEM_MEMORY] = { "memory", HEALTH_CRITICAL, NULL },
	[PROBLEM_JOB] = { "job", HEALTH_WARNING, NULL },
	[PROBLEM_NO_ANSWER] = { "no-answer", HEALTH_UNKNOWN,
				"check ssh, Pacemaker and libvirtd there, and run this again" },
	[PROBLEM_NODE_OFFLINE] = { "node-offline", HEALTH_WARNING,
				   "start it, and run there: systemctl start pacemaker" },
	[PROBLEM_NODE_STANDBY] = { "node-standby", HEALTH_WARNING, "run: crm node online NODE" },
	[PROBLEM_NODE_MAINTENANCE] = { "node-maintenance", HEALTH_WARNING,
				       "run: crm node ready NODE" },
	[PROBLEM_CLOCK] = { "clock", HEALTH_WARNING, "run on each node: timedatectl set-ntp true" },
	[PROBLEM_VERSION] = { "version", HEALTH_WARNING, NULL },
	[PROBLEM_AGENT] = { "agent", HEALTH_CRITICAL, "reinstall Ferry there" },
	[PROBLEM_HOOK] = { "hook", HEALTH_WARNING,
			   "reinstall Ferry there, with its configuration files, and run: ferry "
			   "setup" },
	[PROBLEM_AUTHKEY] = { "authkey", HEALTH_CRITICAL, NULL },
	[PROBLEM_CERTIFICATE] = { "certificate", HEALTH_WARNING, NULL },
	[PROBLEM_CONNECTION] = { "connection", HEALTH_WARNING,
				 "check the network and the migration_* parameters of that guest; "
				 "if its transport is tls, run: ferry setup" },
	[PROBLEM_LVM_FILTER] = { "lvm-filter", HEALTH_WARNING, NULL },
	[PROBLEM_SPACE] = { "space", HEALTH_WARNING, NULL },
	[PROBLEM_UNUSED_VOLUME] = { "unused-volume", HEALTH_WARNING, NULL },
	[PROBLEM_NOT_REDUNDANT] = { "not-redundant", HEALTH_CRITICAL, REDUNDANCY_FIX },
	[PROBLEM_LESS_REDUNDANT] = { "less-redundant", HEALTH_WARNING, REDUNDANCY_FIX },
	[PROBLEM_RESYNC] = { "resync", HEALTH_CRITICAL, NULL },
	[PROBLEM_STANDALONE] = { "standalone", HEALTH_CRITICAL, NULL },
	[PROBLEM_SPLIT_BRAIN] = { "split-brain", HEALTH_CRITICAL, NULL },
	[PROBLEM_MISMATCH] = { "mismatch", HEALTH_CRITICAL, "run: ferry repair GUEST" },
	[PROBLEM_UNVERIFIED] = { "unverified", HEALTH_UNKNOWN,
				 "once that is mended, run: ferry verify --data GUEST" },
	[PROBLEM_DISK_BANNED] = { "disk-banned", HEALTH_CRITICAL, NULL },
	[PROBLEM_DRBD_FILE] = { "drbd-file", HEALTH_CRITICAL, NULL },
	[PROBLEM_DRBD_FILE_DIFFERS] = { "drbd-file-differs", HEALTH_WARNING, NULL },
	[PROBLEM_DRBD_OPTIONS] = { "drbd-options", HEALTH_WARNING, NULL },
	[PROBLEM_DRBD_RESYNC] = { "drbd-resync", HEALTH_WARNING, NULL },
	[PROBLEM_BLOCK_SIZE] = { "block-size", HEALTH_CRITICAL,
				 "replace the disk that was added last by one with the block size "
				 "of the other: see " DRBD_REPAIR_GUIDE },
	[PROBLEM_OFF_DRBD] = { "off-drbd", HEALTH_CRITICAL, NULL },
	[PROBLEM_NOT_RUNNING] = { "not-running", HEALTH_CRITICAL, NULL },
	[PROBLEM_IN_TRANSITION] = { "in-transition", HEALTH_UNKNOWN,
				    "run this again after: crm_resource --wait" },
	[PROBLEM_FAILED] = { "failed", HEALTH_CRITICAL, "run: ferry recover GUEST" },
	[PROBLEM_PAST_FAILURE] = { "past-failure", HEALTH_WARNING, "run: ferry recover GUEST" },
	[PROBLEM_UNMANAGED] = { "unmanaged", HEALTH_CRITICAL,
				"run: crm configure property maintenance-mode=false; or for each "
				"ID that crm_mon marks: crm resource maintenance ID off, or crm "
				"resource manage ID" },
	[PROBLEM_CONSTRAINT] = { "constraint", HEALTH_WARNING, NULL },
	[PROBLEM_MISSING_CONSTRAINT] = { "missing-constraint", HEALTH_CRITICAL, NULL },
	[PROBLEM_CANNOT_START] = { "cannot-start", HEALTH_CRITICAL, NULL },
	[PROBLEM_NO_LINK] = { "no-link", HEALTH_CRITICAL, NULL },
	[PROBLEM_AUTOSTART] = { "autostart", HEALTH_CRITICAL, NULL },
	[PROBLEM_CPU] = { "cpu", HEALTH_CRITICAL, NULL },
	[PROBLEM_HOST_CPU] = { "host-cpu", HEALTH_WARNING, NULL },
	[PROBLEM_FIRMWARE_STATE] = { "firmware-state", HEALTH_CRITICAL, NULL },
	[PROBLEM_CD_IMAGE] = { "cd-image", HEALTH_WARNING,
			       "copy the image there, or remove it from the guest's XML on all "
			       "nodes" },
	[PROBLEM_XML_DIFFERS] = { "xml-differs", HEALTH_WARNING, NULL },
	[PROBLEM_UNSAVED_CHANGE] = { "unsaved-change", HEALTH_WARNING, NULL },
	[PROBLEM_STALE_DISK] = { "stale-disk", HEALTH_CRITICAL, NULL },
};

const char *verify_code_name(enum problem_code code)
{
	return codes[code].name;
}

int verify_find_code(const char *name)
{
	for (int code = 0; code < PROBLEM_CODES; code++)
		if (g_strcmp0(codes[code].name, name) == 0)
			return code;
	return -ENOENT;
}

static void free_finding(void *data)
{
	struct verify_finding *finding = data;

	g_free(finding->guest);
	g_free(finding->node);
	g_free(finding->message);
	g_free(finding->fix);
	g_free(finding);
}

GPtrArray *verify_findings_new(void)
{
	return g_ptr_array_new_with_free_func(free_finding);
}

static char *expand_fix(const char *template, const struct verify_finding *finding)
{
	GString *fix = g_string_new(for_shell(template));

	if (strstr(template, "NODE"))
		g_string_replace(fix, "NODE", finding->node, 0);
	else
		g_string_replace(fix, "GUEST", finding->guest, 0);
	return g_strchomp(g_string_free(fix, false));
}

void verify_add(GPtrArray *findings, enum problem_code code, const char *guest, const char *node,
		const char *fmt, ...)
{
	struct verify_finding *finding = g_new(struct verify_finding, 1);
	va_list ap;

	*finding = (struct verify_finding){ code, codes[code].severity, .guest = g_strdup(guest),
					    .node = g_strdup(node) };
	va_start(ap, fmt);
	finding->message = g_strdup_vprintf(fmt, ap);
	va_end(ap);
	finding->fix = expand_fix(codes[code].fix ? codes[code].fix : GENERAL_FIX, finding);
	g_ptr_array_add(findings, finding);
}

void verify_advise(GPtrArray *findings, const char *fmt, ...)
{
	struct verify_finding *finding = findings->pdata[findings->len - 1];
	g_autofree char *fix = NULL;
	va_list ap;

	va_start(ap, fmt);
	fix = g_strdup_vprintf(fmt, ap);
	va_end(ap);
	if (!fix[0])
		return;
	g_free(finding->fix);
	finding->fix = g_steal_pointer(&fix);
}

void verify_add_error(GPtrArray *findings, enum problem_code code, const char *guest,
		      const char *node, const char *error)
{
	g_autofree char *message = NULL;
	const char *hint = problem_split_error(error, &message);

	verify_add(findings, code, guest, node, "%s", message);
	verify_advise(findings, "%s", hint);
}

int verify_ignore(GPtrArray *findings, const char *list, struct ferry_error *err)
{
	g_auto(GStrv) items = g_strsplit(list, ",", 0);

	for (char **item = items; *item; item++) {
		char *subject = *item;
		const int code = verify_find_code(strsep(&subject, ":"));

		if (code < 0)
			return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
					 "there is no code '%s'; doc/howto/monitor.md lists them",
					 *item);
		if (subject && !name_valid(subject))
			return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
					 "expected a guest or a node after '%s:'", *item);
		ptr_array_for_each (struct verify_finding, finding, findings)
			if ((int)finding->code == code)
				finding->ignored |= !subject ||
						    g_str_equal(subject, finding->guest) ||
						    g_str_equal(subject, finding->node);
	}
	return 0;
}

bool verify_has(const GPtrArray *findings, enum problem_code code, const char *guest)
{
	ptr_array_for_each (const struct verify_finding, finding, findings)
		if (finding->code == code && g_str_equal(finding->guest, guest))
			return true;
	return false;
}

enum health verify_health(const GPtrArray *findings, const char *guest)
{
	enum health worst = HEALTH_OK;

	ptr_array_for_each (const struct verify_finding, finding, findings)
		if (!finding->ignored && (!guest || g_str_equal(finding->guest, guest)))
			worst = MAX(worst, finding->severity);
	return worst;
}

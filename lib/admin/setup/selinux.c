/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks of SELinux's labels and policy. */
#include "lib/admin/setup/selinux.h"

#include <glib.h>

#include "lib/util/run.h"
#include "lib/util/statefile.h"
#include "lib/vm/virt/hypervisor.h"
#include "lib/vm/virt/qemu_tls.h"

G_GNUC_PRINTF(2, 3) static void add_warning(struct json_object *warnings, const char *fmt, ...)
{
	g_autofree char *text = NULL;
	va_list ap;

	va_start(ap, fmt);
	text = g_strdup_vprintf(fmt, ap);
	va_end(ap);
	json_append(warnings, json_object_new_string(text));
}

static void check_labels(struct ferry_deadline deadline, struct json_object *warnings)
{
	/* Not the checkpoints or /run/ferry, where libvirt and podman set labels of their own. */
	const char *const *paths =
		ARGV("/etc/ferry", "/etc/drbd.d", "/etc/pki/CA", "/etc/pki/libvirt", QEMU_TLS_DIR,
		     STATEFILE_LIB "/tls", FERRY_AGENTDIR, FERRY_SBINDIR "/ferry",
		     FERRY_SBINDIR "/ferry-fence", FERRY_SBINDIR "/ferry-vm",
		     hypervisor_get()->hook);

	for (; *paths; paths++) {
		struct ferry_error cause = FERRY_ERROR_INIT;
		g_autofree char *out = NULL;

		if (!g_file_test(*paths, G_FILE_TEST_EXISTS))
			continue;
		if (RUN(deadline, &out, &cause, "restorecon", "-nRv", *paths) < 0) {
			add_warning(warnings, "cannot check SELinux's labels: %s", cause.text);
			return;
		}
		if (out[0])
			add_warning(warnings,
				    "an SELinux label differs from the policy; run: restorecon -Rv "
				    "%s",
				    *paths);
	}
}

/* DRBD's handlers inherit the domain of drbdadm, which may reach neither the CIB nor /run/ferry. */
static void check_handler(struct ferry_deadline deadline, struct json_object *warnings)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	g_autofree char *modules = NULL;

	if (RUN(deadline, &modules, &cause, "semodule", "--list-modules") < 0)
		add_warning(warnings, "cannot check SELinux's policy: %s", cause.text);
	else if (g_regex_match_simple("^drbd\\s", modules, G_REGEX_MULTILINE, 0) &&
		 !g_regex_match_simple("^permissive_drbd_t\\s", modules, G_REGEX_MULTILINE, 0))
		add_warning(warnings, "SELinux confines DRBD's fence-peer handler, so a failover "
				      "can fail; run: semanage permissive -a drbd_t");
}

void selinux_check(struct ferry_deadline deadline, struct json_object *warnings)
{
	/* The classes appear when a policy is loaded. */
	if (!g_file_test("/sys/fs/selinux/class/file", G_FILE_TEST_EXISTS))
		return;
	check_labels(deadline, warnings);
	check_handler(deadline, warnings);
}

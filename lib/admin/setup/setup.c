/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The steps that prepare a host. */
#include "lib/admin/setup/setup.h"

#include <errno.h>
#include <glib.h>
#include <glob.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/admin/setup/certificate.h"
#include "lib/admin/setup/firewalld.h"
#include "lib/admin/setup/selinux.h"
#include "lib/admin/setup/tls.h"
#include "lib/drbd/drbd.h"
#include "lib/util/bounded.h"
#include "lib/util/for_each.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/util/statefile.h"
#include "lib/vm/storage/lvm_filter.h"
#include "lib/vm/storage/lvm_scan.h"
#include "lib/vm/virt/libvirt_conf.h"
#include "lib/vm/virt/qemu_tls.h"
#include "lib/vm/virt/virt.h"

#define LVM_CONF "/etc/lvm/lvm.conf"
#define LVM_LOCAL_CONF "/etc/lvm/lvmlocal.conf"
#define APPARMOR_PROFILE "/etc/apparmor.d/abstractions/libvirt-qemu"
#define APPARMOR_LOCAL "/etc/apparmor.d/local/abstractions/libvirt-qemu"
#define APPARMOR_INCLUDE "<abstractions/libvirt-qemu.d/ferry>"
#define QEMU_CONF "/etc/libvirt/qemu.conf"
#define MIGRATE_CERT_DIR "migrate_tls_x509_cert_dir"
#define MIGRATE_VERIFY "migrate_tls_x509_verify"
#define SHUTDOWN_TARGET "virt-guest-shutdown.target"

#define CONFIG_MAX (4 * 1024 * 1024)
#define CONNECT_TIMEOUT_MS 60000
#define LISTEN_ATTEMPTS 4

struct daemon {
	const char *service, *pid_file, *tls_socket, *config;
};

static const struct daemon libvirtd = { "libvirtd.service", "/run/libvirtd.pid",
					"libvirtd-tls.socket", "/etc/libvirt/libvirtd.conf" };
static const struct daemon virtproxyd = { "virtproxyd.service", "/run/virtproxyd.pid",
					  "virtproxyd-tls.socket", "/etc/libvirt/virtproxyd.conf" };
static const struct daemon virtqemud = { "virtqemud.service", "/run/virtqemud.pid", NULL, NULL };

/* Written after a reload of libvirt, of which systemd keeps no record. */
static const struct statefile reloaded = { STATEFILE_RUN "/reloaded", "", name_valid };

struct host {
	const char *node;
	struct json_object *args, *warnings;
	struct ferry_deadline deadline;
	const struct daemon *listener, *driver; /* libvirt's; NULL without systemd */

	/* What the checks have found */
	char change[256];
	char *peers[TLS_IDENTITIES]; /* the other nodes' CAs; NULL if the files are not ours */
	bool new_certificates[TLS_IDENTITIES];
	char *new_config; /* the listener's, if it has to change */
	char *new_qemu_config; /* likewise */
	bool has_qemu_settings; /* Ferry's, in qemu.conf */
	const struct daemon *restarted;
	struct firewalld_plan firewall;
};

static void host_clear(struct host *host)
{
	for (size_t i = 0; i < TLS_IDENTITIES; i++)
		g_free(host->peers[i]);
	g_free(host->new_config);
	g_free(host->new_qemu_config);
	firewalld_plan_clear(&host->firewall);
}

/* Describe the change that a check has found necessary. Returns 1, for the check to pass on. */
G_GNUC_PRINTF(2, 3) static int needs(struct host *host, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	g_vsnprintf(host->change, sizeof host->change, fmt, ap);
	va_end(ap);
	return 1;
}

static int add_warning(struct host *host, const char *text)
{
	json_append(host->warnings, json_object_new_string(text));
	return 0;
}

static bool exists(const char *path)
{
	return g_file_test(path, G_FILE_TEST_EXISTS);
}

static bool is_installed(const char *program)
{
	g_autofree char *merged = g_strconcat("/usr/sbin/", program, NULL);

	return exists(merged) || exists(merged + strlen("/usr"));
}

/* Read a configuration file, or "" if it is missing. The caller frees *RET_TEXT. */
static int read_config(const char *path, char **ret_text, struct ferry_error *err)
{
	int r = io_read_file(path, CONFIG_MAX, ret_text, NULL);

	if (r == -ENOENT)
		*ret_text = g_strdup("");
	else if (r < 0)
		return error_errno(err, -r, "cannot read %s", path);
	return 0;
}

/* Replace a configuration file, keeping its mode. A symbolic link is followed. */
static int write_config(const char *path, const char *text, struct ferry_error *err)
{
	ferry_autofree char *target = realpath(path, NULL);
	struct stat st;
	mode_t mode = stat(path, &st) == 0 ? st.st_mode & ACCESSPERMS : 0644;
	int r = io_replace_file(target ? target : path, text, strlen(text), mode);

	if (r < 0)
		return error_errno(err, -r, "cannot write %s", path);
	return 0;
}

/* UNIT may be NULL. */
static int systemctl(const struct host *host, const char *verb, const char *unit,
		     struct ferry_error *err)
{
	return RUN(host->deadline, NULL, err, "systemctl", verb, unit);
}

static bool unit_has(const struct host *host, const char *unit, const char *property,
		     const char *text)
{
	g_autofree char *out = NULL;

	return RUN(host->deadline, &out, NULL, "systemctl", "show", "-p", property, unit) == 0 &&
	       strstr(out, text);
}

static bool unit_is_active(const struct host *host, const char *unit)
{
	return unit_has(host, unit, "ActiveState", "=active\n");
}

static bool unit_is_enabled(const struct host *host, const char *unit)
{
	return unit_has(host, unit, "UnitFileState", "=enabled\n");
}

/*
 * The ctime of PATH in nanoseconds, or 0. The mtime would not do, because a package's files keep
 * that of their build.
 */
static int64_t changed_at(const char *path)
{
	struct stat st;

	if (stat(path, &st) < 0)
		return 0;
	return st.st_ctim.tv_sec * INT64_C(1000000000) + st.st_ctim.tv_nsec;
}

/* Whether DAEMON was started before the last change of PATH. */
static bool runs_since_before(const struct daemon *daemon, const char *path)
{
	int64_t start = changed_at(daemon->pid_file);

	return start > 0 && start < changed_at(path);
}

static int check_drbd(struct host *host, struct ferry_error *err)
{
	static const char no_utils[] = "drbdadm is missing; for DRBD, install drbd-utils";
	static const char no_module[] = "the drbd module cannot be loaded; see: modprobe drbd";
	static const char enabled[] = "drbd.service is enabled, but only Pacemaker may start a "
				      "guest's DRBD resource; run: systemctl disable drbd";
	static const char old_utils[] = "a resync of DRBD 9.3 can miss writes, which this "
					"drbd-utils cannot prevent; install version 9.32 or later";

	/* These are only warnings, because guests on shared storage need no DRBD. */
	if (!is_installed("drbdadm"))
		add_warning(host, no_utils);
	else if (drbd_get_resync_support(host->deadline, NULL) == DRBD_IN_MODULE)
		add_warning(host, old_utils);
	if (!exists("/proc/drbd") &&
	    RUN(host->deadline, NULL, NULL, "modprobe", "--dry-run", "drbd") < 0)
		add_warning(host, no_module);
	if (host->driver && unit_is_enabled(host, "drbd.service"))
		add_warning(host, enabled);
	return 0;
}

static bool sets_lvm_filter(const char *path)
{
	g_autofree char *text = NULL, *edited = NULL;

	if (read_config(path, &text, NULL) == 0)
		edited = lvm_filter_prepend(text);
	return edited;
}

/* The file whose global_filter is in effect, or should be: lvmlocal.conf overrides lvm.conf. */
static const char *lvm_filter_file(void)
{
	if (!sets_lvm_filter(LVM_LOCAL_CONF) && sets_lvm_filter(LVM_CONF))
		return LVM_CONF;
	return LVM_LOCAL_CONF;
}

static bool has_logical_volume_on_drbd(void)
{
	bool found = false;
	glob_t holders;

	if (glob("/sys/block/drbd*/holders/*/dm/uuid", 0, NULL, &holders) != 0)
		return false;
	for (size_t i = 0; i < holders.gl_pathc && !found; i++)
		found = io_file_contains(holders.gl_pathv[i], CONFIG_MAX, "LVM-");
	globfree(&holders);
	return found;
}

static int check_lvm(struct host *host, struct ferry_error *err)
{
	static const char in_use[] = "a volume group on DRBD is active, which the filter would "
				     "hide; set LVM's global_filter by hand: see ferry-host(7)";
	static const char accepts_all[] = "LVM's global_filter has \"a|.*|\", which accepts a "
					  "rejected device by its other names; remove that pattern";
	struct lvm_scan scan;
	int r = lvm_scan_read(host->deadline, &scan, err);

	if (r < 0)
		return r;
	if (scan.accepts_all && sets_lvm_filter(lvm_filter_file()))
		add_warning(host, accepts_all);
	if (!scan.lacks_filter)
		return 0;
	if (has_logical_volume_on_drbd())
		return error_set(err, OCF_ERR_CONFIGURED, EBUSY, "%s", in_use);
	return needs(host, "make LVM ignore gates and DRBD devices, in %s", lvm_filter_file());
}

static int apply_lvm(struct host *host, struct ferry_error *err)
{
	g_autofree char *text = NULL, *edited = NULL;
	struct lvm_scan scan;
	const char *path = lvm_filter_file();
	int r = read_config(path, &text, err);

	if (r < 0)
		return r;
	edited = lvm_filter_prepend(text);
	if (!edited)
		edited = lvm_filter_append(text);
	r = write_config(path, edited, err);
	if (r < 0 || (lvm_scan_read(host->deadline, &scan, NULL) == 0 && !scan.lacks_filter))
		return r;
	r = write_config(path, text, err);
	if (r < 0)
		return r;
	return error_fail(err, EINVAL,
			  "%s: LVM did not take the filter, so the file is restored; set "
			  "global_filter as ferry-host(7) says",
			  path);
}

static int check_apparmor(struct host *host, struct ferry_error *err)
{
	if (!exists(APPARMOR_PROFILE) ||
	    io_file_contains(APPARMOR_PROFILE, CONFIG_MAX, "libvirt-qemu.d") ||
	    io_file_contains(APPARMOR_LOCAL, CONFIG_MAX, APPARMOR_INCLUDE))
		return 0;
	return needs(host, "include Ferry's AppArmor rules in %s", APPARMOR_LOCAL);
}

static int apply_apparmor(struct host *host, struct ferry_error *err)
{
	/* Without "if exists", no guest would start after Ferry's removal. */
	static const char line[] = "include if exists " APPARMOR_INCLUDE "\n";
	g_autofree char *text = NULL, *edited = NULL;
	int r = read_config(APPARMOR_LOCAL, &text, err);

	if (r < 0)
		return r;
	edited =
		g_strconcat(text, !text[0] || g_str_has_suffix(text, "\n") ? "" : "\n", line, NULL);
	return write_config(APPARMOR_LOCAL, edited, err);
}

static bool has_drop_in(const struct host *host)
{
	return unit_has(host, "pacemaker.service", "DropInPaths", "/ferry.conf");
}

static int check_drop_in(struct host *host, struct ferry_error *err)
{
	static const char no_systemd[] =
		"systemd is not running; make libvirtd listen for TLS, "
		"restart it after a change of its certificates or settings, "
		"and stop Pacemaker before libvirt at a shutdown";

	if (!host->driver)
		return add_warning(host, no_systemd);
	if (has_drop_in(host) && !unit_has(host, "pacemaker.service", "NeedDaemonReload", "=yes"))
		return 0;
	return needs(host, "reload systemd, for Pacemaker's shutdown ordering");
}

static int apply_drop_in(struct host *host, struct ferry_error *err)
{
	int r = systemctl(host, "daemon-reload", NULL, err);

	if (r == 0 && !has_drop_in(host))
		return error_set(err, OCF_ERR_INSTALLED, ENOENT,
				 "pacemaker.service.d/ferry.conf is missing; reinstall Ferry");
	return r;
}

static int check_target(struct host *host, struct ferry_error *err)
{
	if (!host->driver || unit_is_active(host, SHUTDOWN_TARGET))
		return 0;
	return needs(host, "start %s, so that guests outlast Pacemaker", SHUTDOWN_TARGET);
}

static int apply_target(struct host *host, struct ferry_error *err)
{
	return systemctl(host, "start", SHUTDOWN_TARGET, err);
}

static int check_identity(struct host *host, enum tls_identity identity, struct ferry_error *err)
{
	struct json_object *all = json_object_object_get(host->args, tls_name(identity));
	g_autoptr(GString) peers = g_string_new(NULL);
	bool pending = false;
	int r;

	if (!json_object_is_type(all, json_type_object))
		return 0;
	for (struct lh_entry *e = json_object_get_object(all)->head; e; e = e->next) {
		const char *pem = json_get_string(all, lh_entry_k(e));

		if (pem[0] && !certificate_is_authority(pem))
			return error_set(err, OCF_ERR_ARGS, EINVAL, "invalid CA certificate");
		pending |= !pem[0];
		if (strcmp(lh_entry_k(e), host->node) != 0)
			g_string_append(peers, pem);
	}
	host->peers[identity] = g_strdup(peers->str);
	r = tls_install(identity, peers->str, true, err);
	if (r < 0 || (r == 0 && !pending))
		return r;
	host->new_certificates[identity] = true;
	if (!json_get_string(all, host->node)[0])
		return needs(host, "make TLS certificates for %s", tls_name(identity));
	return needs(host, "update %s's TLS certificates in /etc/pki", tls_name(identity));
}

static int apply_identities(struct host *host, struct ferry_error *err)
{
	int r = 0;

	for (enum tls_identity i = 0; r >= 0 && i < TLS_IDENTITIES; i++)
		if (host->peers[i])
			r = tls_install(i, host->peers[i], false, err);
	return MIN(r, 0);
}

static int check_libvirt_identity(struct host *host, struct ferry_error *err)
{
	return check_identity(host, TLS_LIBVIRT, err);
}

static int check_qemu_identity(struct host *host, struct ferry_error *err)
{
	if (!hypervisor_has(HYPERVISOR_MIGRATION_CONTROL))
		return 0;
	return check_identity(host, TLS_QEMU, err);
}

/* Whether the setting NAME has a value other than USUAL. */
static bool setting_differs(const char *config, const char *name, const char *usual)
{
	g_auto(GStrv) value = libvirt_conf_get(config, name);

	return value && g_strcmp0(value[0], usual) != 0;
}

static bool has_setting(const char *config, const char *name)
{
	g_auto(GStrv) value = libvirt_conf_get(config, name);

	return value;
}

/* CONFIG with Ferry's two settings for qemu.conf; NULL removes one. The caller frees it. */
static char *set_qemu_settings(const char *config, const char *dir, const char *verify)
{
	g_autofree char *half = libvirt_conf_set(config, MIGRATE_CERT_DIR, dir);

	return libvirt_conf_set(half, MIGRATE_VERIFY, verify);
}

/* The value that MIGRATE_CERT_DIR needs beside the administrator's settings, or NULL. */
static char *choose_cert_dir(struct host *host, const char *theirs)
{
	static const char foreign[] =
		"QEMU's migration port admits every certificate of your CA; "
		"use one that signs only for this cluster, or remove your "
		"migrate_tls_x509 settings from every node's " QEMU_CONF ", and run this again";
	const char *dir = tls_qemu_dir();

	if (!host->peers[TLS_QEMU] || json_get_bool(host->args, "own_migration")) {
		add_warning(host, foreign);
		return NULL;
	}
	if (has_setting(theirs, MIGRATE_CERT_DIR) ||
	    (strcmp(dir, QEMU_TLS_DIR) == 0 &&
	     !setting_differs(theirs, "default_tls_x509_cert_dir", dir)))
		return NULL;
	return g_strdup_printf("\"%s\"", dir);
}

/*
 * Check that QEMU accepts migrations only from the cluster's nodes. libvirt cannot give QEMU a list
 * of DNs, so the CA alone decides. Migrations therefore get Ferry's CAs, whatever the
 * administrator's defaults are for consoles and disks.
 */
static int check_qemu_clients(struct host *host, struct ferry_error *err)
{
	static const char unverified[] =
		"QEMU's migration port admits anyone; set " MIGRATE_VERIFY " = 1 in " QEMU_CONF;
	static const char first[] = "QEMU will migrate by TLS only within this cluster; to keep "
				    "your CA for that, set " MIGRATE_CERT_DIR " in " QEMU_CONF;
	g_autofree char *config = NULL, *theirs = NULL, *edited = NULL, *dir = NULL;
	bool verify;
	int r;

	if (!hypervisor_has(HYPERVISOR_MIGRATION_CONTROL))
		return 0;
	r = read_config(QEMU_CONF, &config, err);
	if (r < 0)
		return r;
	theirs = set_qemu_settings(config, NULL, NULL);
	if (setting_differs(theirs, MIGRATE_VERIFY, "1"))
		add_warning(host, unverified);
	verify = !has_setting(theirs, MIGRATE_VERIFY) &&
		 setting_differs(theirs, "default_tls_x509_verify", "1");
	dir = choose_cert_dir(host, theirs);
	if (dir && !has_setting(config, MIGRATE_CERT_DIR))
		add_warning(host, first);
	host->has_qemu_settings = dir || verify;

	edited = set_qemu_settings(config, dir, verify ? "1" : NULL);
	if (strcmp(edited, config) == 0)
		return 0;
	host->new_qemu_config = take_ptr(edited);
	return needs(host, "update Ferry's settings for migration in %s", QEMU_CONF);
}

static int apply_qemu_clients(struct host *host, struct ferry_error *err)
{
	return write_config(QEMU_CONF, host->new_qemu_config, err);
}

static const char *listener_config(const struct host *host)
{
	if (host->listener)
		return host->listener->config;
	return is_installed("libvirtd") ? libvirtd.config : virtproxyd.config;
}

static bool socket_is_masked(const struct host *host)
{
	return unit_has(host, host->listener->tls_socket, "LoadState", "=masked");
}

/*
 * The administrator's SETTING lets others than the nodes in. That is an error if a later step would
 * start or enable the TLS socket, and otherwise a warning.
 */
static int report_outsiders(struct host *host, const char *setting, struct ferry_error *err)
{
	const struct daemon *daemon = host->listener;
	g_autofree char *text = g_strdup_printf("%s in %s admits more than the cluster's nodes",
						setting, listener_config(host));

	if (!daemon || socket_is_masked(host) ||
	    (unit_is_active(host, daemon->tls_socket) && unit_is_enabled(host, daemon->tls_socket)))
		return add_warning(host, text);
	return error_set(err, OCF_ERR_CONFIGURED, EPERM,
			 "%s; remove the setting, or enable and start %s yourself", text,
			 daemon->tls_socket);
}

/* The DNs of all nodes' client certificates. */
static int read_client_dns(const struct host *host, char ***ret_dns, struct ferry_error *err)
{
	struct json_object *all = json_object_object_get(host->args, "clients");
	g_autoptr(GStrvBuilder) dns = g_strv_builder_new();

	if (!json_object_is_type(all, json_type_object) || !json_get_string(all, host->node)[0])
		return error_set(err, OCF_ERR_ARGS, EINVAL,
				 "the nodes' DNs are unknown; upgrade Ferry on every node");
	for (struct lh_entry *e = json_object_get_object(all)->head; e; e = e->next)
		g_strv_builder_add(dns, json_get_string(all, lh_entry_k(e)));
	*ret_dns = g_strv_builder_end(dns);
	return 0;
}

static bool list_admits(char *const *list, const char *dn)
{
	for (; *list; list++)
		if (g_pattern_match_simple(*list, dn))
			return true;
	return false;
}

/* Check that the administrator's LIST, which is never edited, admits exactly the nodes' DNs. */
static int check_foreign_list(struct host *host, char *const *list, char *const *dns,
			      struct ferry_error *err)
{
	for (char *const *dn = dns; *dn; dn++)
		if (!list_admits(list, *dn))
			return error_set(err, OCF_ERR_CONFIGURED, EACCES,
					 "your %s in %s lacks a node; add \"%s\", or remove the "
					 "list",
					 LIBVIRT_CONF_DN_LIST, listener_config(host), *dn);
	for (; *list; list++)
		if (strpbrk(*list, "*?") || !g_strv_contains((const char *const *)dns, *list))
			return report_outsiders(host, LIBVIRT_CONF_DN_LIST, err);
	return 0;
}

/* Remove Ferry's list of DNs from CONFIG: Ferry's CAs have signed only for the nodes. */
static int edit_for_our_cas(struct host *host, const char *config, char **ret_config,
			    struct ferry_error *err)
{
	if (setting_differs(config, "ca_file", TLS_LIBVIRT_CA_FILE)) {
		*ret_config = g_strdup(config);
		return report_outsiders(host, "ca_file", err);
	}
	*ret_config = libvirt_conf_set_dn_list(config, NULL);
	return 0;
}

/*
 * Restrict CONFIG to the nodes' DNs. The administrator's CA may sign for anybody, and a client of
 * libvirt has root's rights.
 */
static int edit_for_foreign_ca(struct host *host, const char *config, char **ret_config,
			       struct ferry_error *err)
{
	static const char first_list[] = "other clients of your CA will be refused by libvirt; to "
					 "admit some, add their DNs to " LIBVIRT_CONF_DN_LIST;
	g_autofree char *without_ours = libvirt_conf_set_dn_list(config, NULL);
	g_auto(GStrv) list = libvirt_conf_get(without_ours, LIBVIRT_CONF_DN_LIST);
	g_auto(GStrv) dns = NULL;
	int r = read_client_dns(host, &dns, err);

	if (r < 0)
		return r;
	if (list) {
		*ret_config = take_ptr(without_ours);
		return check_foreign_list(host, list, dns, err);
	}
	for (char *const *dn = dns; *dn; dn++)
		if (!libvirt_conf_can_list(*dn))
			return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
					 "the DN %s cannot be listed exactly; issue a certificate "
					 "without *, ? and \", or set %s in %s yourself",
					 *dn, LIBVIRT_CONF_DN_LIST, listener_config(host));
	if (!has_setting(config, LIBVIRT_CONF_DN_LIST))
		add_warning(host, first_list);
	*ret_config = libvirt_conf_set_dn_list(config, dns);
	return 0;
}

static int check_libvirt_clients(struct host *host, struct ferry_error *err)
{
	static const char no_verify[] = "tls_no_verify_certificate";
	const char *path = listener_config(host);
	g_autofree char *config = NULL, *edited = NULL;
	int r = read_config(path, &config, err);

	if (r < 0)
		return r;
	if (setting_differs(config, no_verify, "0")) {
		r = report_outsiders(host, no_verify, err);
		if (r < 0)
			return r;
	}
	if (host->peers[TLS_LIBVIRT])
		r = edit_for_our_cas(host, config, &edited, err);
	else
		r = edit_for_foreign_ca(host, config, &edited, err);
	if (r < 0 || strcmp(edited, config) == 0)
		return r;
	host->new_config = take_ptr(edited);
	return needs(host, "update Ferry's %s in %s", LIBVIRT_CONF_DN_LIST, path);
}

static int apply_libvirt_clients(struct host *host, struct ferry_error *err)
{
	return write_config(listener_config(host), host->new_config, err);
}

static int check_listener(struct host *host, struct ferry_error *err)
{
	static const char masked[] = "libvirt's TLS socket is masked; make the daemon listen for "
				     "TLS itself, and restart it after a change of its "
				     "certificates or settings";
	const struct daemon *daemon = host->listener;

	if (!daemon)
		return 0;
	if (socket_is_masked(host))
		return add_warning(host, masked);
	if (!unit_is_active(host, daemon->tls_socket)) {
		host->restarted = daemon;
		return needs(host, "enable %s, and restart %s (guests keep running)",
			     daemon->tls_socket, daemon->service);
	}
	/* QEMU reads its files for each migration, but libvirtd only when it starts. */
	if (host->new_certificates[TLS_LIBVIRT] || host->new_config ||
	    runs_since_before(daemon, daemon->config) ||
	    (host->peers[TLS_LIBVIRT] && runs_since_before(daemon, TLS_LIBVIRT_CA_FILE))) {
		host->restarted = daemon;
		return needs(host, "restart %s (guests keep running)", daemon->service);
	}
	return 0;
}

/*
 * Stop the daemon and start its TLS socket, which systemd refuses while the daemon runs. The other
 * sockets stay open, so that libvirt remains reachable if this is interrupted. A client may
 * activate the daemon through them at the wrong moment, so there are several attempts.
 */
static int start_socket(const struct host *host, struct ferry_error *err)
{
	for (int attempt = 1;; attempt++) {
		bool last = attempt == LISTEN_ATTEMPTS;
		int r;

		systemctl(host, "stop", host->listener->service, NULL);
		r = systemctl(host, "start", host->listener->tls_socket, last ? err : NULL);
		if (r == 0 || last)
			return r;
	}
}

static int apply_listener(struct host *host, struct ferry_error *err)
{
	const struct daemon *daemon = host->listener;
	int r;

	if (unit_is_active(host, daemon->tls_socket))
		return systemctl(host, "restart", daemon->service, err);
	r = start_socket(host, err);
	if (r == 0)
		r = systemctl(host, "start", daemon->service, err);
	if (r == 0)
		return systemctl(host, "enable", daemon->tls_socket, err);

	/* Undo this: with the TLS socket, a bad certificate keeps the daemon from starting. */
	systemctl(host, "stop", daemon->tls_socket, NULL);
	systemctl(host, "reset-failed", daemon->service, NULL);
	systemctl(host, "restart", daemon->service, NULL);
	return r;
}

static int check_enabled(struct host *host, struct ferry_error *err)
{
	const struct daemon *daemon = host->listener;

	if (!daemon || !unit_is_active(host, daemon->tls_socket) ||
	    unit_is_enabled(host, daemon->tls_socket))
		return 0;
	return needs(host, "enable %s", daemon->tls_socket);
}

static int apply_enabled(struct host *host, struct ferry_error *err)
{
	return systemctl(host, "enable", host->listener->tls_socket, err);
}

/* Check whether the daemon needs a restart, because it reads qemu.conf only when it starts. */
static int check_driver(struct host *host, struct ferry_error *err)
{
	if (!host->driver || host->restarted == host->driver)
		return 0;
	if (!host->new_qemu_config &&
	    !(host->has_qemu_settings && runs_since_before(host->driver, QEMU_CONF)))
		return 0;
	host->restarted = host->driver;
	return needs(host, "restart %s (guests keep running)", host->driver->service);
}

static int apply_driver(struct host *host, struct ferry_error *err)
{
	return systemctl(host, "restart", host->driver->service, err);
}

char *setup_describe_missing_hook(void)
{
	const struct hypervisor_driver *driver = hypervisor_get();

	if (g_file_test(driver->hook, G_FILE_TEST_IS_EXECUTABLE))
		return NULL;
	return g_strdup_printf("%s is missing, so %s", driver->hook, driver->without_hook);
}

static int check_hook(struct host *host, struct ferry_error *err)
{
	const char *hook = hypervisor_get()->hook;
	g_autofree char *missing = setup_describe_missing_hook(), *stamp = NULL;

	if (missing)
		return add_warning(host, missing);
	if (!host->driver || host->restarted == host->driver ||
	    !runs_since_before(host->driver, hook))
		return 0;
	stamp = statefile_path(&reloaded, host->driver->service, err);
	if (changed_at(stamp) >= changed_at(hook))
		return 0;
	return needs(host, "reload %s, so that it finds Ferry's hook", host->driver->service);
}

static int apply_hook(struct host *host, struct ferry_error *err)
{
	int r = systemctl(host, "try-reload-or-restart", host->driver->service, err);

	if (r < 0)
		return r;
	return statefile_write(&reloaded, host->driver->service, "", err);
}

static bool has_firewalld(struct host *host)
{
	return host->driver && unit_is_active(host, "firewalld.service");
}

static int check_services(struct host *host, struct ferry_error *err)
{
	if (!has_firewalld(host) || firewalld_keep_services(true, err) == 0)
		return 0;
	return needs(host, "copy Ferry's services to " FIREWALLD_LOCAL_DIR);
}

static int apply_services(struct host *host, struct ferry_error *err)
{
	const int r = firewalld_keep_services(false, err);

	return MIN(r, 0);
}

static int check_firewall(struct host *host, struct ferry_error *err)
{
	struct firewalld_plan *plan = &host->firewall;
	g_autoptr(GString) zones = g_string_new(NULL);
	int r;

	if (!has_firewalld(host))
		return 0;
	r = firewalld_make_plan(host->deadline, plan, err);
	if (r < 0)
		return r;
	ptr_array_for_each (const char, zone, plan->closed) {
		g_autofree char *text =
			g_strdup_printf("firewalld's zone %s stays closed to Ferry; if it carries "
					"replication or migration, add the service ferry to it: "
					"see ferry-host(7)",
					zone);

		add_warning(host, text);
	}
	ptr_array_for_each (const char, zone, plan->zones)
		g_string_append_printf(zones, " %s", zone);
	if (zones->len == 0)
		return 0;
	return needs(host, "open Ferry's ports in firewalld's zones that admit corosync:%s",
		     zones->str);
}

static int apply_firewall(struct host *host, struct ferry_error *err)
{
	return firewalld_apply_plan(&host->firewall, host->deadline, err);
}

static int check_selinux(struct host *host, struct ferry_error *err)
{
	selinux_check(host->deadline, host->warnings);
	return 0;
}

static const struct step {
	/* Changes nothing. Returns needs() if APPLY has work to do, else 0 or -errno. */
	int (*check)(struct host *host, struct ferry_error *err);
	int (*apply)(struct host *host, struct ferry_error *err);
} steps[] = {
	{ check_drbd, NULL },
	{ check_lvm, apply_lvm },
	{ check_apparmor, apply_apparmor },
	{ check_drop_in, apply_drop_in },
	{ check_target, apply_target },
	{ check_libvirt_identity, apply_identities },
	{ check_qemu_identity, apply_identities },
	{ check_qemu_clients, apply_qemu_clients },
	{ check_libvirt_clients, apply_libvirt_clients }, /* before the port is opened */
	{ check_listener, apply_listener },
	{ check_enabled, apply_enabled },
	{ check_driver, apply_driver },
	{ check_hook, apply_hook },
	{ check_services, apply_services },
	{ check_firewall, apply_firewall }, /* once libvirt admits only the nodes */
	{ check_selinux, NULL },
};

static int run_steps(struct json_object *args, struct json_object *reply,
		     struct ferry_deadline deadline, struct ferry_error *err)
{
	char node[NAME_SIZE];
	struct json_object *changes = json_add_array(reply, "changes");
	ferry_cleanup(host_clear) struct host host = {
		.node = node,
		.args = args,
		.warnings = json_add_array(reply, "warnings"),
		.deadline = deadline,
	};
	int r = json_read_string(args, "node", name_valid, node, sizeof node, err);

	if (exists("/run/systemd/system")) {
		bool modular = unit_is_active(&host, "virtqemud.socket") ||
			       unit_is_active(&host, virtqemud.service) ||
			       !is_installed("libvirtd");

		host.listener = modular ? &virtproxyd : &libvirtd;
		host.driver = modular ? &virtqemud : &libvirtd;
	}
	for (size_t i = 0; r >= 0 && i < G_N_ELEMENTS(steps); i++) {
		r = steps[i].check(&host, err);
		if (r <= 0)
			continue;
		json_append(changes, json_object_new_string(host.change));
		if (json_get_bool(args, "apply"))
			r = steps[i].apply(&host, err);
	}
	return MIN(r, 0);
}

/*
 * Add "dn" or "dn_error" to IDENTITY. A failure does not fail the operation, because the caller may
 * have a more important problem to report.
 */
static void add_client_dn(struct json_object *identity)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	g_autofree char *dn = NULL;

	if (tls_client_dn(&dn, &cause) < 0)
		json_add_string(identity, "dn_error", cause.text);
	else
		json_add_string(identity, "dn", dn);
}

/* Say whether the administrator's settings in qemu.conf name certificates just for migration. */
static int add_own_migration(struct json_object *reply, struct ferry_error *err)
{
	g_autofree char *config = NULL, *theirs = NULL;
	int r = read_config(QEMU_CONF, &config, err);

	if (r < 0)
		return r;
	theirs = set_qemu_settings(config, NULL, NULL);
	json_add_bool(reply, "own_migration",
		      setting_differs(theirs, MIGRATE_CERT_DIR, tls_qemu_dir()) ||
			      has_setting(theirs, "migrate_tls_x509_secret_uuid"));
	return 0;
}

static int get_credentials(struct json_object *args, struct json_object *reply,
			   struct ferry_deadline deadline, struct ferry_error *err)
{
	bool hypervisor = is_installed("libvirtd") || is_installed("virtqemud");
	char node[NAME_SIZE];
	int r = json_read_string(args, "node", name_valid, node, sizeof node, err);

	json_add_bool(reply, "hypervisor", hypervisor);
	for (enum tls_identity i = 0; r == 0 && hypervisor && i < TLS_IDENTITIES; i++) {
		struct json_object *identity = json_add_object(reply, tls_name(i));
		const char *foreign = tls_foreign_file(i);
		g_autofree char *authority = NULL;

		if (foreign)
			json_add_string(identity, "foreign", foreign);
		else
			r = tls_authority(i, node, json_get_bool(args, "apply"), &authority, err);
		if (foreign && i == TLS_LIBVIRT)
			add_client_dn(identity);
		if (authority)
			json_add_string(identity, "authority", authority);
	}
	if (r < 0)
		return r;
	return add_own_migration(reply, err);
}

static int open_uri(void *uri, void *reply, struct ferry_error *err)
{
	virt_autoconn struct virt_conn *conn = NULL;

	return virt_open(uri, &conn, err);
}

static int connect_to_peer(struct json_object *args, struct json_object *reply,
			   struct ferry_deadline deadline, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct endpoint endpoint;
	char peer[NAME_SIZE];
	int r = json_read_string(args, "peer", name_valid, peer, sizeof peer, err);

	if (r == 0)
		r = endpoint_init(hypervisor_get()->system_uri, "tls", peer, peer, "node name",
				  &endpoint, err);
	if (r < 0)
		return r;
	r = bounded(endpoint.libvirt_uri, open_uri, endpoint.libvirt_uri, NULL, 0,
		    deadline_min(deadline, CONNECT_TIMEOUT_MS), &cause);
	if (r < 0)
		return error_set(err, cause.code, -r,
				 "%s; check that %s resolves, and that its port 16514 is open",
				 cause.text, peer);
	return 0;
}

const struct node_op setup_credentials_op = { "setup-credentials", get_credentials };
const struct node_op setup_host_op = { "setup-host", run_steps };
const struct node_op setup_connect_op = { "setup-connect", connect_to_peer };

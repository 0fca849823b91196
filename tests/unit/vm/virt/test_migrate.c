/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Completion of a migration on the source, where queries block while libvirt kills QEMU. */
#include <glib.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/util/deadline.h"
#include "lib/util/io.h"
#include "lib/vm/virt/hypervisor.h"
#include "lib/vm/virt/virt_priv.h"
#include "tests/unit/wrap.h"

#define TIMEOUT_MS 20000

static pid_t qemu;
static enum { SUCCEEDS, FAILS, HANGS } scenario;
static char *monitor;
static bool closes_monitor, shares_tpm;
static int qemu_signal; /* that has ended it; libvirt sends SIGTERM */
static atomic_bool confirmed, locked, gone, cancelled; /* confirmed: in the status file */
static char *status_dir;
static const char *rewritten; /* the status file that libvirt rewrites before the end, or NULL */
static bool copying; /* the status file does not say that everything is sent */
static bool aborts, expects_sent;
static atomic_bool sent;
static int sent_calls;
static enum virt_state guest_state = VIRT_RUNNING;
static int queries, idle_queries; /* how many were made, and how many see no progress */
static int slow_query;

static void wait_for(const atomic_bool *flag)
{
	const struct ferry_deadline d = deadline_in(TIMEOUT_MS);

	while (!*flag && !deadline_passed(d))
		deadline_sleep(d, 5);
}

int __wrap_virt_status_read(const char *domain, struct domstatus *ret_status);

int __wrap_virt_status_read(const char *domain, struct domstatus *ret_status)
{
	assert_string_equal(domain, "vm1");
	*ret_status = (struct domstatus){ .pid = qemu, .sent = !copying, .migrated = confirmed };
	ret_status->job = VIRT_JOB_MIGRATION_OUT;
	ret_status->state = guest_state;
	if (monitor)
		g_strlcpy(ret_status->monitor, monitor, sizeof ret_status->monitor);
	/* A TPM whose state is local makes no difference. */
	strcpy(ret_status->firmware.tpm,
	       shares_tpm ? "/srv/tpm2-00.permall" : "/var/tpm2-00.permall");
	return 0;
}

WRAP(bool, io_is_on_file_system, const char *path, const char *types)
{
	return g_str_has_prefix(path, "/srv/");
}

WRAP(int, inotify_add_watch, int fd, const char *path, uint32_t mask)
{
	if (strcmp(path, hypervisor_get()->status_dir) == 0)
		path = status_dir;
	return __real_inotify_add_watch(fd, path, mask);
}

/* GLib writes a new file and renames it, as libvirt does. Only the event is needed. */
static void rewrite_status(const char *name)
{
	g_autofree char *path = g_build_filename(status_dir, name, NULL);

	assert_true(g_file_set_contents(path, "", 0, NULL));
	unlink(path);
}

static void switch_over(void)
{
	if (aborts)
		wait_for(&cancelled);
	rewrite_status(rewritten);
	if (expects_sent)
		wait_for(&sent);
	rewrite_status(rewritten);
}

static int migrate(virDomainPtr dom, const char *to, virTypedParameterPtr params, unsigned int n,
		   unsigned int flags)
{
	(void)dom;
	(void)to;
	(void)params;
	(void)n;
	(void)flags;
	if (rewritten)
		switch_over();
	locked = confirmed = scenario != FAILS;
	if (closes_monitor)
		unlink(monitor);
	if (closes_monitor && confirmed && !shares_tpm)
		wait_for(&gone);
	deadline_sleep(deadline_never(), 500); /* several polling intervals */
	if (scenario == HANGS)
		wait_for(&cancelled);
	kill(qemu, SIGTERM);
	if (scenario == SUCCEEDS && !shares_tpm)
		wait_for(&gone);
	else
		deadline_sleep(deadline_never(), 100);
	locked = false;
	return scenario == SUCCEEDS ? 0 : -1;
}

static int job_stats(virDomainPtr dom, int *type, virTypedParameterPtr *params, int *n,
		     unsigned int flags)
{
	(void)dom;
	(void)params;
	(void)n;
	(void)flags;
	*type = VIR_DOMAIN_JOB_NONE;
	while (locked && scenario == SUCCEEDS)
		deadline_sleep(deadline_never(), 5);
	return 0;
}

static int job_info(virDomainPtr dom, virDomainJobInfoPtr info)
{
	assert_false(cancelled);
	if (++queries == slow_query)
		deadline_sleep(deadline_never(), 100);
	*info = (virDomainJobInfo){ .memProcessed = (unsigned int)MAX(queries - idle_queries, 0) };
	return 0;
}

static int abort_job(virDomainPtr dom)
{
	(void)dom;
	cancelled = true;
	return 0;
}

static virError last_error;
static struct ferry_error err;

static virErrorPtr get_error(void)
{
	return last_error.message ? &last_error : NULL;
}

static virConnectPtr get_connect(virDomainPtr dom)
{
	(void)dom;
	return NULL;
}

static char *get_uri(virConnectPtr conn)
{
	(void)conn;
	return strdup("test:///default");
}

static virConnectPtr open_uri(const char *uri)
{
	(void)uri;
	return (virConnectPtr)&qemu;
}

static int close_conn(virConnectPtr conn)
{
	(void)conn;
	return 0;
}

static virDomainPtr lookup(virConnectPtr conn, const char *name)
{
	(void)conn;
	(void)name;
	return (virDomainPtr)&qemu;
}

static const char *get_name(virDomainPtr dom)
{
	(void)dom;
	return "vm1";
}

static int free_dom(virDomainPtr dom)
{
	(void)dom;
	return 0;
}

static void free_params(virTypedParameterPtr params, int n)
{
	(void)params;
	(void)n;
}

static const struct virt_api api = {
	.virGetLastError = get_error,
	.virDomainGetConnect = get_connect,
	.virConnectGetURI = get_uri,
	.virConnectOpen = open_uri,
	.virConnectClose = close_conn,
	.virDomainLookupByName = lookup,
	.virDomainGetName = get_name,
	.virDomainFree = free_dom,
	.virTypedParamsFree = free_params,
	.virDomainMigrateToURI3 = migrate,
	.virDomainGetJobStats = job_stats,
	.virDomainGetJobInfo = job_info,
	.virDomainAbortJob = abort_job,
};

static bool on_gone(void *arg, const struct virt_progress *last)
{
	(void)arg;
	(void)last;
	gone = locked; /* only useful before libvirt returns */
	return false;
}

static void on_sent(void *arg)
{
	sent_calls++;
	sent = !confirmed; /* only useful before the success */
}

static int run_migration(int behavior, int64_t ms)
{
	const struct endpoint endpoint = { .transport = ENDPOINT_TCP };
	const struct virt_migration migration = { .endpoint = &endpoint,
						  .gone = on_gone,
						  .sent = on_sent,
						  .pid = qemu = fork() };
	struct virt_dom d = { (virDomainPtr)&qemu };
	int r, status, fd;

	if (qemu == 0) {
		alarm(60); /* in case the test is killed */
		for (;;)
			pause();
	}
	assert_true(qemu > 0);
	scenario = behavior;
	error_clear(&err);
	confirmed = locked = gone = cancelled = sent = false;
	sent_calls = 0;
	fd = g_file_open_tmp(NULL, &monitor, NULL);
	assert_true(fd >= 0);
	r = virt_migrate(&d, &migration, deadline_in(ms), NULL, &err);
	close(fd);
	unlink(monitor);
	g_clear_pointer(&monitor, g_free);
	closes_monitor = shares_tpm = copying = false;
	rewritten = NULL;
	assert_int_equal(waitpid(qemu, &status, 0), qemu);
	qemu_signal = WTERMSIG(status);
	return r;
}

static void test_qemu_exit_detected_early(void **state)
{
	(void)state;
	assert_int_equal(run_migration(SUCCEEDS, TIMEOUT_MS), 0);
	assert_true(gone);
}

static void test_qemu_exit_after_failure(void **state)
{
	(void)state;
	assert_true(run_migration(FAILS, TIMEOUT_MS) < 0);
	assert_false(gone);
}

static void test_killed_when_monitor_is_closed(void **state)
{
	closes_monitor = true;
	assert_int_equal(run_migration(SUCCEEDS, TIMEOUT_MS), 0);
	assert_true(gone);
	assert_int_equal(qemu_signal, SIGKILL);
}

/* QEMU's user can delete the socket too. */
static void test_not_killed_without_success(void **state)
{
	closes_monitor = true;
	assert_true(run_migration(FAILS, TIMEOUT_MS) < 0);
	assert_int_equal(qemu_signal, SIGTERM);
}

static void test_shared_tpm_waits(void **state)
{
	closes_monitor = shares_tpm = true;
	assert_int_equal(run_migration(SUCCEEDS, TIMEOUT_MS), 0);
	assert_false(gone);
}

/* The deadline applies even after libvirt has recorded success. */
static void test_hang_after_confirm(void **state)
{
	(void)state;
	assert_true(run_migration(HANGS, 300) < 0);
	assert_true(cancelled);
}

static bool hints_at_ports(const char *cause)
{
	g_autofree char *message = g_strdup(cause);

	last_error = (virError){ .code = VIR_ERR_OPERATION_FAILED, .message = message };
	assert_true(run_migration(FAILS, TIMEOUT_MS) < 0);
	last_error.message = NULL;
	return strstr(err.text, "are ports");
}

static void test_known_cause_gets_no_guess(void **state)
{
	(void)state;
	assert_true(hints_at_ports("unable to connect to server at 'node2:49152'"));
	assert_false(hints_at_ports("Cannot access storage file '/srv/tools.iso'"));
}

static void test_sent(void **state)
{
	static const struct {
		int scenario;
		const char *rewritten;
		bool copying, shares_tpm, aborts, sent;
	} rows[] = {
		{ SUCCEEDS, "vm1.xml", .sent = true }, { FAILS, "vm1.xml", .sent = true },
		{ FAILS, "vm2.xml", .sent = false },   { FAILS, "vm1.xml", .copying = true },
		{ FAILS, "vm1.xml", .aborts = true },  { SUCCEEDS, "vm1.xml", .shares_tpm = true },
	};

	for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
		rewritten = rows[i].rewritten;
		copying = rows[i].copying;
		shares_tpm = rows[i].shares_tpm;
		aborts = rows[i].aborts;
		expects_sent = rows[i].sent;
		assert_int_equal(run_migration(rows[i].scenario, aborts ? 0 : TIMEOUT_MS) == 0,
				 rows[i].scenario == SUCCEEDS);
		assert_int_equal(sent, rows[i].sent);
		assert_int_equal(sent_calls, rows[i].sent);
		assert_int_equal(gone, rows[i].scenario == SUCCEEDS && !rows[i].shares_tpm);
	}
}

static void test_abort_waits_for_last_memory(void **state)
{
	static const struct {
		enum virt_state state;
		bool copying;
		int idle_queries, slow_query, least, most;
	} rows[] = {
		{ VIRT_RUNNING, true, 2, 0, 1, 1 },
		{ VIRT_PAUSED_MIGRATING, false, 2, 0, 0, 0 },
		{ VIRT_PAUSED_MIGRATING, true, 2, 0, 3, 20 },
		{ VIRT_PAUSED_USER, true, 0, 2, 3, 20 },
		{ VIRT_PAUSED_MIGRATING, true, 1000, 0, 21, 999 }, /* the target has died */
	};

	for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
		guest_state = rows[i].state;
		slow_query = rows[i].slow_query;
		copying = rows[i].copying;
		idle_queries = rows[i].idle_queries;
		queries = 0;
		cancelled = false;
		hypervisor_get()->abort_job(&(struct virt_dom){ (virDomainPtr)&qemu },
					    deadline_never());
		assert_true(cancelled);
		assert_in_range(queries, rows[i].least, rows[i].most);
	}
	guest_state = VIRT_RUNNING;
	copying = false;
}

static void test_status_changed(void **state)
{
	static const struct {
		const char *files[4];
		bool changed;
	} rows[] = {
		{ { NULL }, false },
		{ { "vm1.xml" }, true },
		{ { "vm10.xml", "vm1.xml.new", "vm1.pid" }, false },
		{ { "a-domain-with-a-long-name.xml", "vm1.xml", "vm2.xml" }, true },
	};
	const struct inotify_event overflow = { .wd = -1, .mask = IN_Q_OVERFLOW };
	int ends[2], fd = virt_status_watch();

	assert_true(fd >= 0);
	for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
		for (const char *const *file = rows[i].files; *file; file++)
			rewrite_status(*file);
		assert_int_equal(virt_status_changed(fd, "vm1"), rows[i].changed);
		assert_false(virt_status_changed(fd, "vm1"));
	}
	close(fd);
	assert_false(virt_status_changed(-1, "vm1"));

	/* Any domain may be concerned if events were lost. */
	assert_int_equal(pipe(ends), 0);
	assert_int_equal(write(ends[1], &overflow, sizeof overflow), sizeof overflow);
	close(ends[1]);
	assert_true(virt_status_changed(ends[0], "vm1"));
	close(ends[0]);
}

static int setup(void **state)
{
	status_dir = g_dir_make_tmp(NULL, NULL);
	return status_dir ? 0 : -1;
}

static int teardown(void **state)
{
	g_autofree char *dir = status_dir;

	return rmdir(dir);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_qemu_exit_detected_early),
		cmocka_unit_test(test_qemu_exit_after_failure),
		cmocka_unit_test(test_killed_when_monitor_is_closed),
		cmocka_unit_test(test_not_killed_without_success),
		cmocka_unit_test(test_shared_tpm_waits),
		cmocka_unit_test(test_hang_after_confirm),
		cmocka_unit_test(test_known_cause_gets_no_guess),
		cmocka_unit_test(test_sent),
		cmocka_unit_test(test_abort_waits_for_last_memory),
		cmocka_unit_test(test_status_changed),
	};

	libvirt = api;
	return cmocka_run_group_tests_name("virt_migrate", tests, setup, teardown);
}

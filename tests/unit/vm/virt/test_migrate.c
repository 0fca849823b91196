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
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/util/deadline.h"
#include "lib/vm/virt/hypervisor.h"
#include "lib/vm/virt/virt_priv.h"

#define TIMEOUT_MS 20000

static pid_t qemu;
static enum { SUCCEEDS, FAILS, HANGS } scenario;
static char *monitor;
static bool closes_monitor, has_tpm;
static int qemu_signal; /* that has ended it; libvirt sends SIGTERM */
static atomic_bool confirmed, locked, gone, cancelled; /* confirmed: in the status file */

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
	*ret_status = (struct domstatus){ .pid = qemu, .sent = true, .migrated = confirmed };
	g_strlcpy(ret_status->monitor, monitor, sizeof ret_status->monitor);
	if (has_tpm)
		strcpy(ret_status->firmware.tpm, "/srv/tpm2-00.permall");
	return 0;
}

static int migrate(virDomainPtr dom, const char *to, virTypedParameterPtr params, unsigned int n,
		   unsigned int flags)
{
	(void)dom;
	(void)to;
	(void)params;
	(void)n;
	(void)flags;
	locked = confirmed = scenario != FAILS;
	if (closes_monitor)
		unlink(monitor);
	if (closes_monitor && confirmed && !has_tpm)
		wait_for(&gone);
	deadline_sleep(deadline_never(), 500); /* several polling intervals */
	if (scenario == HANGS)
		wait_for(&cancelled);
	kill(qemu, SIGTERM);
	if (scenario == SUCCEEDS && !has_tpm)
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
	.virDomainAbortJob = abort_job,
};

static bool on_gone(void *arg, const struct virt_progress *last)
{
	(void)arg;
	(void)last;
	gone = locked; /* only useful before libvirt returns */
	return false;
}

static int run_migration(int behavior, int64_t ms)
{
	const struct endpoint endpoint = { .transport = ENDPOINT_TCP };
	const struct virt_migration migration = { .endpoint = &endpoint,
						  .gone = on_gone,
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
	confirmed = locked = gone = cancelled = false;
	fd = g_file_open_tmp(NULL, &monitor, NULL);
	assert_true(fd >= 0);
	r = virt_migrate(&d, &migration, deadline_in(ms), NULL, &err);
	close(fd);
	unlink(monitor);
	g_free(monitor);
	closes_monitor = has_tpm = false;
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
	closes_monitor = has_tpm = true;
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
	};

	libvirt = api;
	return cmocka_run_group_tests_name("virt_migrate", tests, NULL, NULL);
}

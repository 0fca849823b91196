/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The end of a migration on its source: libvirt holds the domain while it ends QEMU, and who asks
 * about it then waits for all of that. */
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
#include "lib/virt/hypervisor.h"
#include "lib/virt/virt_priv.h"

#define PATIENCE_MS 20000

static pid_t qemu;
static enum { SUCCEEDS, FAILS, HANGS } libvirt;
static atomic_bool moved, held, gone, cancelled; /* "moved": in libvirt's file */

static void wait_for(const atomic_bool *what)
{
	const struct ferry_deadline d = deadline_in(PATIENCE_MS);

	while (!*what && !deadline_passed(d))
		deadline_sleep(d, 5);
}

int __wrap_virt_status_read(const char *domain, struct domstatus *ret_status);

int __wrap_virt_status_read(const char *domain, struct domstatus *ret_status)
{
	assert_string_equal(domain, "vm1");
	*ret_status = (struct domstatus){ .pid = qemu, .migrated = moved };
	return 0;
}

static int migrate(virDomainPtr dom, const char *to, virTypedParameterPtr p, unsigned int n,
		   unsigned int flags)
{
	(void)dom;
	(void)to;
	(void)p;
	(void)n;
	(void)flags;
	held = moved = libvirt != FAILS;
	deadline_sleep(deadline_never(), 500); /* some looks at the progress */
	if (libvirt == HANGS)
		wait_for(&cancelled);
	kill(qemu, SIGKILL);
	if (libvirt == SUCCEEDS)
		wait_for(&gone);
	else
		deadline_sleep(deadline_never(), 100);
	held = false;
	return libvirt == SUCCEEDS ? 0 : -1;
}

static int job_stats(virDomainPtr dom, int *type, virTypedParameterPtr *p, int *n,
		     unsigned int flags)
{
	(void)dom;
	(void)p;
	(void)n;
	(void)flags;
	*type = VIR_DOMAIN_JOB_NONE;
	while (held && libvirt == SUCCEEDS)
		deadline_sleep(deadline_never(), 5);
	return 0;
}

static int abort_job(virDomainPtr dom)
{
	(void)dom;
	cancelled = true;
	return 0;
}

static virErrorPtr no_error(void)
{
	return NULL;
}
static virConnectPtr connect_of(virDomainPtr dom)
{
	(void)dom;
	return NULL;
}
static char *uri_of(virConnectPtr c)
{
	(void)c;
	return strdup("test:///default");
}
static virConnectPtr open_uri(const char *uri)
{
	(void)uri;
	return (virConnectPtr)&qemu;
}
static int close_conn(virConnectPtr c)
{
	(void)c;
	return 0;
}
static virDomainPtr lookup(virConnectPtr c, const char *name)
{
	(void)c;
	(void)name;
	return (virDomainPtr)&qemu;
}
static const char *name_of(virDomainPtr dom)
{
	(void)dom;
	return "vm1";
}
static int free_dom(virDomainPtr dom)
{
	(void)dom;
	return 0;
}
static void free_params(virTypedParameterPtr p, int n)
{
	(void)p;
	(void)n;
}

static const struct virt_api api = {
	.virGetLastError = no_error,
	.virDomainGetConnect = connect_of,
	.virConnectGetURI = uri_of,
	.virConnectOpen = open_uri,
	.virConnectClose = close_conn,
	.virDomainLookupByName = lookup,
	.virDomainGetName = name_of,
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
	gone = held; /* later it is of no use */
	return false;
}

static int move(int how, int64_t ms)
{
	const struct endpoint endpoint = { .transport = ENDPOINT_TCP };
	const struct virt_migration m = { .endpoint = &endpoint,
					  .gone = on_gone,
					  .pid = qemu = fork() };
	struct virt_dom d = { &api, (virDomainPtr)&qemu };
	struct ferry_error e = FERRY_ERROR_INIT;
	struct virt_migrated done;
	int r;

	if (qemu == 0) {
		alarm(60); /* should this test be killed */
		for (;;)
			pause();
	}
	assert_true(qemu > 0);
	libvirt = how;
	moved = held = gone = cancelled = false;
	r = virt_migrate(&d, &m, deadline_in(ms), &done, &e);
	assert_int_equal(waitpid(qemu, NULL, 0), qemu);
	return r;
}

static void test_its_end_is_seen_at_once(void **state)
{
	(void)state;
	assert_int_equal(move(SUCCEEDS, PATIENCE_MS), 0);
	assert_true(gone);
}

static void test_an_end_without_success(void **state)
{
	(void)state;
	assert_true(move(FAILS, PATIENCE_MS) < 0);
	assert_false(gone);
}

/* What libvirt has written does not keep whoever watches beyond his time. */
static void test_libvirt_does_not_end_it(void **state)
{
	(void)state;
	assert_true(move(HANGS, 300) < 0);
	assert_true(cancelled);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_its_end_is_seen_at_once),
		cmocka_unit_test(test_an_end_without_success),
		cmocka_unit_test(test_libvirt_does_not_end_it),
	};

	return cmocka_run_group_tests_name("virt_migrate", tests, NULL, NULL);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A stop that fails costs the node: what a dead mover has left fails it only where the guest, or a
 * certificate, is at stake. And a stop that nobody has asked for does not cost the memory. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "lib/agent/vm.h"
#include "lib/cluster/history.h"
#include "lib/migration/recover.h"
#include "lib/util/bounded.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/vm/checkpoint.h"

static enum virt_state run;
static bool here;
static int settled,
	settled_after; /* what migration_recover() says, with the guest and without it */
static char seen[100];
static enum history history;
static bool disabled;

pid_t __wrap_virt_find_process(const char *name, const char *uuid);
int __wrap_proc_terminate(pid_t pid, struct ferry_deadline d, struct ferry_error *e);
int __wrap_migration_recover(const char *domain, const struct vm_opts *o, struct ferry_error *e);
int __wrap_vm_ctx_connect(struct vm_ctx *v, struct ferry_error *e);
void __wrap_virt_dom_free(struct virt_dom *dom);
int __wrap_vm_ctx_load_shared_owner(struct vm_ctx *v, struct ferry_error *e);
int __wrap_vm_checkpoint_stop(struct vm_ctx *v, struct ferry_error *e);
int __wrap_guest_destroy(struct virt_dom *dom, const struct virt_info *info,
			 struct ferry_deadline d, struct ferry_error *e);
int __wrap_migration_delete_record(const char *domain, struct ferry_error *e);
enum history __wrap_history_get(const char *instance);
bool __wrap_cluster_resource_disabled(const char *rsc, struct ferry_deadline d);

static void note(const char *what)
{
	size_t len = strlen(seen);

	snprintf(seen + len, sizeof seen - len, "%s%s", len ? " " : "", what);
}

pid_t __wrap_virt_find_process(const char *name, const char *uuid)
{
	(void)name;
	(void)uuid;
	return here ? INT32_MAX : 0; /* no real process */
}

int __wrap_migration_recover(const char *domain, const struct vm_opts *o, struct ferry_error *e)
{
	int r = here ? settled : settled_after;

	(void)domain;
	(void)o;
	note("settle");
	return r < 0 ? error_set(e, OCF_ERR_GENERIC, -r, "played") : 0;
}

int __wrap_vm_ctx_connect(struct vm_ctx *v, struct ferry_error *e)
{
	static char dom;

	(void)e;
	v->dom = (struct virt_dom *)&dom;
	v->info = (struct virt_info){ .run = run,
				      .meta = { .state = RUN_META_RUNNING,
						.user_paused = run == VIRT_PAUSED_USER } };
	return 0;
}

int __wrap_proc_terminate(pid_t pid, struct ferry_deadline d, struct ferry_error *e)
{
	(void)pid;
	(void)d;
	(void)e;
	note("signalled");
	here = false;
	return 0;
}

void __wrap_virt_dom_free(struct virt_dom *dom)
{
	(void)dom;
}

int __wrap_vm_ctx_load_shared_owner(struct vm_ctx *v, struct ferry_error *e)
{
	(void)v;
	(void)e;
	return 0;
}

int __wrap_vm_checkpoint_stop(struct vm_ctx *v, struct ferry_error *e)
{
	(void)v;
	(void)e;
	note("saved");
	here = false;
	return 0;
}

int __wrap_guest_destroy(struct virt_dom *dom, const struct virt_info *info,
			 struct ferry_deadline d, struct ferry_error *e)
{
	(void)dom;
	(void)info;
	(void)d;
	(void)e;
	note("ended");
	here = false;
	return 0;
}

int __wrap_migration_delete_record(const char *domain, struct ferry_error *e)
{
	(void)domain;
	(void)e;
	return 0;
}

enum history __wrap_history_get(const char *instance)
{
	(void)instance;
	return history;
}

bool __wrap_cluster_resource_disabled(const char *rsc, struct ferry_deadline d)
{
	(void)rsc;
	(void)d;
	return disabled;
}

static int stop(int with_it, int without_it, enum virt_state as, bool by_hand)
{
	const struct vm_opts o = { .domain = "vm1",
				   .node = "node1",
				   .stop_mode = VM_STOP_CHECKPOINT,
				   .must_save = by_hand,
				   .deadline = { INT64_MAX } };
	struct ferry_error e = FERRY_ERROR_INIT;
	int r;

	here = true;
	settled = with_it;
	settled_after = without_it;
	run = as;
	seen[0] = '\0';
	r = vm_stop(&o, &e);
	assert_int_equal(e.err, -r);
	return r;
}

static void test_settled(void **state)
{
	(void)state;
	assert_int_equal(stop(0, 0, VIRT_RUNNING, false), 0);
	assert_string_equal(seen, "settle saved");
	assert_int_equal(stop(0, 0, VIRT_PAUSED_USER, false), 0);
	assert_string_equal(seen, "settle saved");
}

static void test_unsettled(void **state)
{
	(void)state;
	assert_int_equal(stop(-EAGAIN, 0, VIRT_RUNNING, false), 0);
	assert_string_equal(seen, "settle saved settle");
	/* It may have run on elsewhere. */
	assert_int_equal(stop(-EAGAIN, 0, VIRT_PAUSED_USER, false), 0);
	assert_string_equal(seen, "settle ended settle");
}

static void test_what_fails(void **state)
{
	(void)state;
	/* A mover hangs. It may end with its QEMU; if not, it may owe a certificate. */
	assert_int_equal(stop(-EBUSY, 0, VIRT_RUNNING, false), 0);
	assert_string_equal(seen, "settle signalled settle");
	assert_int_equal(stop(-EBUSY, -EBUSY, VIRT_RUNNING, false), -EBUSY);
	/* Saving is what was asked for. */
	assert_int_equal(stop(-EAGAIN, 0, VIRT_RUNNING, true), -EAGAIN);
	assert_string_equal(seen, "settle");
	/* A certificate is owed. */
	assert_int_equal(stop(-EIO, -EIO, VIRT_RUNNING, false), -EIO);
	assert_string_equal(seen, "settle saved settle");
}

static void test_after_a_cleanup(void **state)
{
	static const struct {
		enum history history;
		bool disabled;
		const char *seen;
	} cases[] = {
		{ HISTORY_CLEAN, false, "settle ended" },
		{ HISTORY_LEAVING, false, "settle ended" },
		{ HISTORY_DUE, false, "settle ended" },
		{ HISTORY_PROBED, false, "settle saved" },
		{ HISTORY_PROBED, true, "settle ended" }, /* crm resource stop */
	};
	const struct vm_opts o = { .domain = "vm1",
				   .node = "node1",
				   .instance = "test-vm-stop",
				   .gate = "test-vm-stop",
				   .stop_mode = VM_STOP_DESTROY,
				   .deadline = { INT64_MAX } };

	(void)state;
	settled = settled_after = 0;
	run = VIRT_RUNNING;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		history = cases[i].history;
		disabled = cases[i].disabled;
		here = true;
		seen[0] = '\0';
		assert_int_equal(vm_stop(&o, NULL), 0);
		assert_string_equal(seen, cases[i].seen);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_settled),
		cmocka_unit_test(test_unsettled),
		cmocka_unit_test(test_what_fails),
		cmocka_unit_test(test_after_a_cleanup),
	};

	bounded_inline_nested(); /* no child process: its calls are to be seen here */
	return cmocka_run_group_tests_name("vm_stop", tests, NULL, NULL);
}

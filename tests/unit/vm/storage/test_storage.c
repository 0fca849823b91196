/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which storage driver the parameters select, and what callers may assume of each. */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/owner/cib.h"
#include "lib/util/ocf.h"
#include "lib/vm/agent/vm_checkpoint.h"
#include "lib/vm/storage/storage_priv.h"
#include "tests/unit/wrap.h"

static const struct {
	struct vm_opts opts;
	const char *driver;
} cases[] = {
	{ { .gate = "r0" }, "gate" },
	{ { .gate = "r0", .store = "/srv/checkpoints" }, "gate" },
	{ { .gate = "r0", .store = "volume:r0/1" }, "gate" },
	{ { .gate = "r0", .peers = "node1 node2" }, "gate" },
	{ { .store = "volume:r0/1" }, "active-passive" },
	{ { .store = "volume:r0/1", .peers = "node1 node2" }, "active-passive" },
	{ { .domain = "vm1" }, "shared" },
	{ { .store = "/srv/checkpoints" }, "shared" },
	{ { .early_handoff = true }, "shared" },
	/* A stop must work even with invalid parameters. */
	{ { .store = "volume:" }, "shared" },
	{ { .store = "" }, "shared" },
};

static void test_selection(void **state)
{
	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		assert_string_equal(storage_driver(&cases[i].opts)->name, cases[i].driver);
}

static void test_required_operations(void **state)
{
	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		const struct storage_driver *driver = storage_driver(&cases[i].opts);

		assert_true(driver->check_params && driver->check_domain && driver->check_host);
		assert_true(driver->locate && driver->check_migration && driver->recover_migration);
		assert_int_equal(driver->handoff != NULL, cases[i].opts.gate != NULL);
		/* Something must keep a guest from running twice. */
		if (driver->handoff)
			assert_true(driver->get_access && driver->is_writable);
		else
			assert_true(driver->confirm_migration && driver->check_inactive_elsewhere);
	}
}

static void test_defaults(void **state)
{
	const struct vm_opts opts = { .domain = "vm1" };
	struct vm_ctx vm = { .opts = &opts };

	(void)state;
	assert_int_equal(storage_load(&vm, NULL), 0);
	assert_int_equal(storage_wait_ready(&vm, NULL), 0);
	assert_int_equal(storage_is_writable(&vm, NULL), 1);
	assert_int_equal(storage_get_access(&opts), STORAGE_DIRECT);
	assert_false(storage_handoff_unconfirmed(&opts));
}

static bool registered;

WRAP(int, virt_get_live_xml, struct virt_dom *dom, char **ret_xml, struct ferry_error *err)
{
	*ret_xml = strdup("<domain type='kvm'><name>vm1</name>"
			  "<uuid>11111111-2222-3333-4444-555555555555</uuid><devices>"
			  "<disk type='block'><source dev='/dev/drbd/by-res/r0/0'/>"
			  "<target dev='vda'/></disk></devices></domain>");
	return 0;
}

WRAP(int, guest_register, struct virt_dom *dom, const struct guest_ctx *ctx,
     struct ferry_error *err)
{
	registered = true;
	return 0;
}

WRAP(int, virt_get_info, struct virt_dom *dom, struct virt_info *ret, struct ferry_error *err)
{
	return 0;
}

/* Whether a guest that was started with another store gets a record on VOLUME. */
static bool registers_on(int volume)
{
	g_autofree char *store = g_strdup_printf("volume:r0/%d", volume);
	const struct vm_opts opts = { .store = store, .stop_mode = VM_STOP_CHECKPOINT };
	struct vm_ctx vm = {
		.opts = &opts,
		.conf = { .resource = "r0",
			  .nvolumes = 2,
			  .volumes = { 0, 1 },
			  .minors = { 0, 1 } },
		.guest = { .resource = "r0", .owner_minor = volume },
		.info = { .state = VIRT_RUNNING,
			  .meta = { .state = RUN_META_RUNNING, .nonce = "a" } },
	};

	registered = false;
	storage_register_run(&vm);
	return registered;
}

static void test_volume_set_while_running(void **state)
{
	assert_true(registers_on(1));
	assert_false(registers_on(0)); /* its disk */
}

static bool saved, removed, saved_on_peer, has_volume_record;
static int cib_result;

WRAP(int, owner_cib_read, const char *uuid, struct ferry_deadline deadline, bool *ret_found,
     struct owner_record *ret_owner, struct ferry_error *err)
{
	*ret_found = true;
	*ret_owner = (struct owner_record){ .saved = saved,
					    .epoch = 7,
					    .nonce = "a",
					    .store = "/former" };
	return cib_result < 0 ? error_set(err, OCF_ERR_GENERIC, -cib_result, "mock") : 0;
}

WRAP(int, owner_cib_remove, const struct owner_record *owner, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	removed = true;
	return 0;
}

WRAP(int, peers_check_inactive, struct vm_ctx *vm, struct ferry_deadline deadline,
     struct remote_checkpoint *remote, struct ferry_error *err)
{
	assert_string_equal(vm->opts->store, "/former");
	remote->found = true;
	remote->manifest.epoch = saved_on_peer ? 7 : 6;
	return 0;
}

static void test_volume_set_while_saved(void **state)
{
	const struct vm_opts opts = { .store = "volume:r0/1", .deadline = deadline_in(60000) };
	struct vm_ctx vm = { .opts = &opts, .domain = "vm1" };
	bool fetched;

	assert_int_equal(virt_get_live_def(NULL, &vm.def, NULL), 0);
	saved = true;
	assert_int_equal(storage_driver(&opts)->locate(&vm, &fetched, NULL, NULL), -EINVAL);
	assert_false(removed);
	saved = false;

	saved_on_peer = true; /* without quorum */
	assert_int_equal(storage_driver(&opts)->locate(&vm, &fetched, NULL, NULL), -EINVAL);
	saved_on_peer = false;
	cib_result = -EIO;
	assert_int_equal(storage_driver(&opts)->locate(&vm, &fetched, NULL, NULL), -EIO);
	has_volume_record = true;
	assert_int_equal(storage_driver(&opts)->locate(&vm, &fetched, NULL, NULL), 0);
	has_volume_record = false;
	assert_false(removed);

	cib_result = 0;
	assert_int_equal(storage_driver(&opts)->locate(&vm, &fetched, NULL, NULL), 0);
	assert_true(removed);
	free(vm.def);
}

WRAP(int, vm_ctx_connect, struct vm_ctx *vm, struct ferry_error *err)
{
	return 0;
}

WRAP(int, guest_read_owner, const struct guest_ctx *ctx, const struct run_meta *meta,
     bool *ret_found, struct owner_record *ret_owner, struct ferry_error *err)
{
	*ret_found = has_volume_record;
	*ret_owner = (struct owner_record){ .epoch = 1 };
	return 0;
}

static void assert_not_saved(int volume, const char *reason)
{
	g_autofree char *store = g_strdup_printf("volume:r0/%d", volume);
	const struct vm_opts opts = { .store = store, .stop_mode = VM_STOP_CHECKPOINT };
	struct vm_ctx vm = {
		.opts = &opts,
		.conf = { .resource = "r0",
			  .nvolumes = 2,
			  .volumes = { 0, 1 },
			  .minors = { 0, 1 } },
		.guest = { .resource = "r0", .owner_minor = volume },
	};
	struct ferry_error err = FERRY_ERROR_INIT;

	assert_true(vm_checkpoint_stop(&vm, &err) < 0);
	assert_non_null(strstr(err.text, reason));
}

static void test_unsuitable_volume(void **state)
{
	assert_not_saved(0, "that volume is the guest's disk vda");
	assert_not_saved(1, "does not name it");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_selection),
		cmocka_unit_test(test_required_operations),
		cmocka_unit_test(test_defaults),
		cmocka_unit_test(test_volume_set_while_running),
		cmocka_unit_test(test_volume_set_while_saved),
		cmocka_unit_test(test_unsuitable_volume),
	};

	return cmocka_run_group_tests_name("storage", tests, NULL, NULL);
}

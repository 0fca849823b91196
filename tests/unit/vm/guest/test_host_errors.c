/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A fault of the host must not make a start give up the checkpoint. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/drbd/drbd.h"
#include "lib/vm/guest/checkpoint.h"
#include "lib/vm/virt/host_info.h"
#include "lib/vm/virt/virt_priv.h"
#include "tests/unit/wrap.h"

WRAP(int, drbd_conf_load, const char *resource, struct ferry_deadline deadline,
     struct drbd_conf *ret, struct ferry_error *err)
{
	return -EINVAL;
}

static int get_version(virConnectPtr conn, unsigned long *ret)
{
	*ret = 9000000;
	return 0;
}

static const char *capabilities;

static char *get_capabilities(virConnectPtr conn)
{
	return strdup(capabilities);
}

static void test_capabilities(void **state)
{
	const struct virt_api api = { .virConnectGetVersion = get_version,
				      .virConnectGetLibVersion = get_version,
				      .virConnectGetCapabilities = get_capabilities };
	struct virt_conn conn = { NULL };
	struct virt_host_info host;

	libvirt = api;
	capabilities = "<capabilities><host><cpu><model>EPYC</model></cpu></host></capabilities>";
	assert_int_equal(virt_get_host_info(&conn, &host, NULL), 0);
	assert_string_equal(host.host_cpu, "EPYC");
	capabilities = "<capabilities>";
	assert_int_equal(virt_get_host_info(&conn, &host, NULL), -EIO);
	assert_false(checkpoint_is_unusable(-EIO));
}

static void test_drbd(void **state)
{
	const struct store_name name = { .is_volume = true };
	char path[STORE_NAME_SIZE];
	struct store store;

	assert_int_equal(checkpoint_store(&name, deadline_never(), path, &store, NULL), -EIO);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_capabilities),
		cmocka_unit_test(test_drbd),
	};

	return cmocka_run_group_tests_name("host_errors", tests, NULL, NULL);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What libvirt would start when a Xen guest reboots. */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "lib/util/io.h"
#include "lib/vm/resource/config_file.h"
#include "lib/vm/resource/managed_save.h"
#include "lib/vm/resource/reboot.h"
#include "lib/vm/virt/hypervisor.h"
#include "tests/unit/wrap.h"

#define XEN "xen:///system"
#define DISK(path) "<disk type='block'><source dev='" path "'/><target dev='xvda'/></disk>"
#define DOMAIN(disks) "<domain type='xen'><name>vm1</name><devices>" disks "</devices></domain>"

static struct host {
	const char *definition;
	int backup_result;
	bool renamed, copied, redefined, file_kept;
} host;

WRAP(int, vm_managed_save_rename, struct virt_dom *dom, const struct virt_info *info,
     struct ferry_error *err)
{
	host.renamed = true;
	return 0;
}

WRAP(int, virt_get_definition, struct virt_dom *dom, char **ret_xml, struct ferry_error *err)
{
	*ret_xml = g_strdup(host.definition);
	return 0;
}

WRAP(int, virt_get_xml, struct virt_dom *dom, char **ret_xml, struct ferry_error *err)
{
	*ret_xml = g_strdup(DOMAIN(DISK("/dev/new")));
	return 0;
}

WRAP(int, io_replace_file, const char *path, const void *buf, size_t len, mode_t mode)
{
	assert_string_equal(buf, host.definition);
	host.copied = host.backup_result == 0;
	return host.backup_result;
}

WRAP(int, virt_define, struct virt_conn *conn, const char *xml, struct ferry_error *err)
{
	assert_true(host.copied && host.file_kept);
	assert_non_null(strstr(xml, "/dev/new"));
	host.redefined = true;
	return 0;
}

WRAP(int, config_file_keep, const char *config, struct ferry_error *err)
{
	host.file_kept = true;
	return 0;
}

WRAP(int, config_file_put_back, const char *config, struct ferry_error *err)
{
	host.file_kept = false;
	return 0;
}

static int prepare(const char *uri, const char *config, struct host given)
{
	const struct vm_opts opts = { .config = config };
	const struct vm_ctx vm = { .opts = &opts, .domain = "vm1", .info.persistent = true };

	host = given;
	assert_true(hypervisor_select(uri));
	return vm_reboot_prepare(&vm, NULL);
}

static void test_managed_save(void **state)
{
	assert_int_equal(prepare(XEN, NULL, (struct host){ 0 }), 0);
	assert_true(host.renamed);
	assert_int_equal(prepare(QEMU_SYSTEM_URI, "vm1.xml", (struct host){ 0 }), 0);
	assert_false(host.renamed);
}

static bool redefines(const char *definition)
{
	assert_int_equal(prepare(XEN, "vm1.xml", (struct host){ .definition = definition }), 0);
	assert_false(host.file_kept);
	return host.redefined;
}

static void test_definition(void **state)
{
	const struct host full = { .definition = DOMAIN(""), .backup_result = -ENOSPC };

	assert_false(redefines(DOMAIN(DISK("/dev/new"))));
	assert_true(redefines(DOMAIN(DISK("/dev/old"))));
	assert_true(redefines(DOMAIN("")));
	assert_int_equal(prepare(XEN, "vm1.xml", full), -ENOSPC);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_managed_save),
		cmocka_unit_test(test_definition),
	};

	return cmocka_run_group_tests_name("vm_reboot", tests, NULL, NULL);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Proofs of shared storage: files, servers, and block devices in a copy of what sysfs shows. */
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/util/io.h"
#include "lib/vm/guest/sharing.h"

#define ID "0123456789abcdef0123456789abcdef"

static void put(const char *root, const char *name, const char *text)
{
	g_autofree char *path = g_build_filename(root, name, NULL), *dir = g_path_get_dirname(path);

	assert_int_equal(io_make_dirs(dir, 0700), 0);
	assert_true(g_file_set_contents(path, text, -1, NULL));
}

static void assert_identity(const char *dir, const char *expected)
{
	g_autofree char *identity = sharing_identify_device(dir);

	assert_string_equal(identity, expected);
}

static void test_devices(void **state)
{
	g_autofree char *lv = g_dir_make_tmp("ferry-test.XXXXXX", NULL);

	(void)state;
	put(lv, "dm/uuid", "LVM-abc\n");
	assert_identity(lv, "");
	put(lv, "slaves/sda/device/wwid", "t10.ATA QEMU HARDDISK QM00001\n");
	assert_identity(lv, "");
	put(lv, "slaves/sda/device/wwid", "naa.6001\n");
	assert_identity(lv, "LVM-abc;naa.6001;");
	/* The hosts may have different numbers of paths. */
	put(lv, "slaves/sdb/device/wwid", "naa.6001\n");
	assert_identity(lv, "LVM-abc;naa.6001;");
	put(lv, "slaves/loop0/size", "1\n");
	assert_identity(lv, "");
	io_remove_tree(lv);
}

static void test_compare(void **state)
{
	(void)state;
	assert_int_equal(sharing_compare_devices("naa.1;", "naa.1;"), SHARING_PROVED);
	assert_int_equal(sharing_compare_devices("LVM-a;naa.1;", "LVM-a;naa.12;"),
			 SHARING_DISPROVED);
	assert_int_equal(sharing_compare_devices("mpath-31;naa.1;", "naa.1;"), SHARING_UNKNOWN);
	assert_int_equal(sharing_compare_devices("naa.1;naa.2;", "naa.2;"), SHARING_UNKNOWN);
	assert_int_equal(sharing_compare_devices("naa.1;", "eui.1;"), SHARING_UNKNOWN);
	assert_int_equal(sharing_compare_devices("naa.1;", ""), SHARING_UNKNOWN);
	assert_int_equal(sharing_compare_devices("", ""), SHARING_UNKNOWN);
}

/* What a host that has the disk at THERE makes of the offer. */
static enum sharing check_at(struct json_object *offer, const char *there)
{
	json_add_string(offer, "source", there);
	return sharing_check(offer);
}

static void test_files(void **state)
{
	g_autofree char *dir = g_dir_make_tmp("ferry-test.XXXXXX", NULL);
	g_autofree char *image = g_build_filename(dir, "a/vm.img", NULL);
	g_autofree char *clone = g_build_filename(dir, "b/vm.img", NULL);
	g_autofree char *missing = g_build_filename(dir, "c/vm.img", NULL);
	struct domxml_disk alias = { .type = "file", .target = "vda" };
	json_auto struct json_object *offer = NULL;

	(void)state;
	put(dir, "a/vm.img", "data");
	put(dir, "b/vm.img", "data");
	snprintf(alias.source, sizeof alias.source, "%s/link", dir);
	assert_int_equal(symlink(image, alias.source), 0);
	offer = sharing_begin(&alias, ID, NULL);
	assert_int_equal(check_at(offer, image), SHARING_PROVED);
	assert_int_equal(check_at(offer, clone), SHARING_DISPROVED);
	assert_int_equal(check_at(offer, missing), SHARING_ABSENT);
	sharing_end(offer);
	assert_int_equal(check_at(offer, image), SHARING_DISPROVED);
	json_object_object_del(offer, "marker");
	assert_int_equal(check_at(offer, image), SHARING_UNKNOWN);
	io_remove_tree(dir);
}

/* As NFS does with root_squash, the file system takes root for another user. */
static void test_squashed(void **state)
{
	struct domxml_disk disk = { .type = "file", .target = "vda" };
	json_auto struct json_object *offer = NULL;
	g_autofree char *dir = NULL;

	(void)state;
	if (geteuid() != 0)
		skip();
	dir = g_dir_make_tmp("ferry-test.XXXXXX", NULL);
	put(dir, "vm.img", "data");
	snprintf(disk.source, sizeof disk.source, "%s/vm.img", dir);
	assert_int_equal(chown(dir, 1, 1) | chown(disk.source, 1, 1) | chmod(dir, 0755), 0);
	setfsuid(2);
	offer = sharing_begin(&disk, ID, NULL);
	assert_int_equal(sharing_check(offer), SHARING_PROVED);
	sharing_end(offer);
	assert_int_equal(sharing_check(offer), SHARING_DISPROVED);
	assert_int_equal(setfsuid(0), 2);
	io_remove_tree(dir);
}

static enum sharing check_server(const char *protocol, const char *host, const char *assumed)
{
	g_autofree char *xml =
		g_strdup_printf("<domain type='qemu'><name>vm1</name><devices><disk type='network'>"
				"<source protocol='%s'>%s</source><target "
				"dev='vdb'/></disk></devices></domain>",
				protocol, host);
	g_autofree struct domxml *def = NULL;
	json_auto struct json_object *offer = NULL;

	assert_int_equal(domxml_new(xml, strlen(xml), &def, NULL), 0);
	assert_true(sharing_is_needed(&def->disks[0]));
	offer = sharing_begin(&def->disks[0], ID, assumed);
	return sharing_check(offer);
}

/* No packet is sent to any of these. */
static void test_servers(void **state)
{
	(void)state;
	assert_int_equal(check_server("rbd", "<host name='2001:db8::7'/>", NULL),
			 SHARING_SAME_ADDRESS);
	assert_int_equal(check_server("rbd", "", "vda"), SHARING_UNKNOWN);
	assert_int_equal(check_server("rbd", "", "vda,vdb"), SHARING_PROVED);
	assert_int_equal(check_server("iscsi", "<host name='127.0.1.1'/>", "vdb"),
			 SHARING_DISPROVED);
	assert_int_equal(check_server("nbd", "<host name='::1'/>", NULL), SHARING_DISPROVED);
	assert_int_equal(check_server("nbd", "<host transport='unix' socket='/s'/>", "vdb"),
			 SHARING_DISPROVED);
	assert_int_equal(check_server("gluster", "<host name='::1'/>", NULL), SHARING_UNKNOWN);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_devices), cmocka_unit_test(test_compare),
		cmocka_unit_test(test_files),	cmocka_unit_test(test_squashed),
		cmocka_unit_test(test_servers),
	};

	return cmocka_run_group_tests_name("sharing", tests, NULL, NULL);
}

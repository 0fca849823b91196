/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which disks a container's owner record gets if its volumes cannot be examined. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/container/driver.h"
#include "lib/container/shares.h"
#include "lib/owner/by_disk.h"
#include "tests/unit/wrap.h"

#define OVERLAY "2 9 0:2 / /other rw - overlay overlay rw\n"
#define SHARE "1 9 0:1 / /volume rw - nfs server:/ rw\n"

static const char *mount_info; /* NULL if it cannot be read */

WRAP(gboolean, g_file_get_contents, const char *file, char **ret_text, gsize *len, GError **error)
{
	*ret_text = g_str_has_suffix(file, "/mountinfo") ? g_strdup(mount_info) : NULL;
	if (!*ret_text)
		g_set_error_literal(error, G_FILE_ERROR, G_FILE_ERROR_NOENT, file);
	return *ret_text != NULL;
}

WRAP(int, statx, int dir, const char *path, int flags, unsigned int mask, struct statx *st)
{
	if (strcmp(path, "/volume/dead") == 0)
		sleep(20);
	*st = (struct statx){ .stx_mask = STATX_MNT_ID, .stx_mnt_id = 1 };
	return 0;
}

/* DISK is NULL for none. */
static void assert_disk(const char *mounts, const char *volume, const char *disk)
{
	const struct container_opts opts = { .name = "redis", .checkpoint_peers = "node2" };
	struct container ct = { .opts = &opts, .deadline = deadline_in(6000) };
	g_autoptr(GString) expected = g_string_new(NULL);

	mount_info = mounts;
	ct.info.status = CONTAINER_RUNNING;
	info_add_writable(&ct.info, volume, "/data");
	shares_note_drbd(&ct);
	if (disk)
		owner_add_disk(expected, "", "", disk);
	assert_string_equal(ct.shared.disks, expected->str);
}

static void test_dead_share(void **state)
{
	assert_disk(SHARE OVERLAY, "/volume/alive", NULL);
	assert_disk(SHARE OVERLAY, "/volume/dead", OWNER_UNKNOWN_DISK);
}

static void test_no_mount_table(void **state)
{
	assert_disk(NULL, "/volume", OWNER_UNKNOWN_DISK);
}

static void test_not_in_sysfs(void **state)
{
	assert_disk("1 9 4095:1 / /volume rw - ext4 /dev/gone rw\n", "/volume", OWNER_UNKNOWN_DISK);
}

static void test_newline(void **state)
{
	assert_disk(SHARE, "/volume/a\nb", OWNER_UNKNOWN_DISK);
}

static int query_many(const struct container *ct, struct container_info *ret_info,
		      struct ferry_error *err)
{
	*ret_info = (struct container_info){ .pid = getpid() };
	for (int i = 0; i < PATH_MAX; i++)
		info_add_writable(ret_info, "/volume", "/data");
	return 0;
}

static void test_too_many_volumes(void **state)
{
	const struct container_driver driver = { .query = query_many };
	struct container ct = { .driver = &driver };

	query_many(&ct, &ct.info, NULL);
	assert_int_equal(shares_note(&ct, &ct.state.format, NULL), -E2BIG);
	assert_int_equal(shares_check_mounted(&ct, NULL), -E2BIG);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_dead_share),	 cmocka_unit_test(test_no_mount_table),
		cmocka_unit_test(test_not_in_sysfs),	 cmocka_unit_test(test_newline),
		cmocka_unit_test(test_too_many_volumes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Waiting for the kernel's calls of the fence-peer handler, with a directory in place of /proc. */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/drbd/drbd.h"
#include "lib/util/io.h"
#include "lib/util/proc.h"
#include "tests/unit/wrap.h"

enum { KTHREADD = 2, WORKER, THREAD, AGENT, PROMOTION, HANDLER, SECOND_HANDLER };

WRAP(GDir *, g_dir_open, const char *path, guint flags, GError **error)
{
	return __real_g_dir_open(path + 1, flags, error);
}

WRAP(gboolean, g_file_get_contents, const char *path, char **ret_text, gsize *ret_size,
     GError **error)
{
	return __real_g_file_get_contents(path + 1, ret_text, ret_size, error);
}

G_GNUC_PRINTF(2, 3)
WRAP(char *, io_try_read, size_t max, const char *fmt, ...)
{
	g_autofree char *path = NULL;
	va_list ap;

	va_start(ap, fmt);
	path = g_strdup_vprintf(fmt, ap);
	va_end(ap);
	return __real_io_try_read(max, "%s", path + 1);
}

WRAP(int, proc_open, pid_t pid)
{
	return -ESRCH;
}

static void put(int pid, const char *name, const char *text, size_t len)
{
	g_autofree char *dir = g_strdup_printf("proc/%d", pid);
	g_autofree char *path = g_build_filename(dir, name, NULL);

	assert_int_equal(io_make_dirs(dir, 0700), 0);
	assert_int_equal(io_replace_file(path, text, len, 0600), 0);
}

static void given_process(int pid, int parent, const char *command)
{
	g_autofree char *status = g_strdup_printf("Name:\nPPid:\t%d\n", parent);
	g_autofree char *args = g_strdelimit(g_strdup(command), " ", '\0');
	g_autofree char *name = g_strconcat(args, "\n", NULL);

	put(pid, "status", status, strlen(status));
	put(pid, "comm", name, strlen(name));
	put(pid, "cmdline", args, strlen(command) + 1);
}

static bool may_go_down(void)
{
	return drbd_end_fence_handlers("r0", deadline_in(0), NULL) == 0;
}

static void test_promotion_does_not_hide_a_thread(void **state)
{
	given_process(WORKER, KTHREADD, "kworker");
	given_process(PROMOTION, AGENT, "drbdsetup-84 primary 1");
	assert_true(may_go_down());
	given_process(HANDLER, WORKER, "drbdadm fence-peer r1");
	assert_true(may_go_down());
	given_process(THREAD, KTHREADD, "drbd_async_h");
	assert_false(may_go_down());
	given_process(SECOND_HANDLER, WORKER, "drbdadm fence-peer r2");
	assert_true(may_go_down());
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_promotion_does_not_hide_a_thread),
	};
	char dir[] = "/tmp/ferry-test-handler.XXXXXX";
	int failed;

	if (!mkdtemp(dir) || chdir(dir) < 0)
		return 1;
	failed = cmocka_run_group_tests_name("drbd_handler", tests, NULL, NULL);
	io_remove_tree(dir);
	return failed;
}

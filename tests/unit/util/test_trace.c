/* SPDX-License-Identifier: GPL-2.0-or-later */
/* trace_append(), with a temporary file in place of the trace file. */
#include <fcntl.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/trace.h"

static char file[32];

int __real_open(const char *path, int flags, ...);
int __wrap_open(const char *path, int flags, mode_t mode);

int __wrap_open(const char *path, int flags, mode_t mode)
{
	if (g_str_has_prefix(path, TRACE_DIR))
		return __real_open(file, flags & ~O_NOFOLLOW, mode);
	return __real_open(path, flags, mode);
}

/* Append an event to a file with the LEN bytes of OLD, and expect SEPARATOR between the two. */
static void check_append(const char *old, size_t len, const char *separator)
{
	const struct trace trace = { .program = "test", .verb = "append" };
	ferry_autofclose FILE *stream = tmpfile();
	ferry_autofree char *text = NULL;
	const char *line;
	size_t total;

	assert_non_null(stream);
	assert_int_equal(io_write_all(fileno(stream), old, len), 0);
	snprintf(file, sizeof file, "/proc/self/fd/%d", fileno(stream));
	trace_append(&trace, "event", "");

	assert_int_equal(io_read_file(file, 4096, &text, &total), 0);
	assert_true(total > len + strlen(separator));
	assert_memory_equal(text, old, len);
	assert_true(g_str_has_prefix(text + len, separator));
	line = text + len + strlen(separator);
	assert_true(g_str_has_prefix(line, "{\"wall\":"));
	assert_ptr_equal(strchr(line, '\n'), text + total - 1);
}

static void test_no_empty_lines(void **state)
{
	(void)state;
	check_append("", 0, "");
	check_append("{}\n", 3, "");
}

static void test_new_line_after_torn_line(void **state)
{
	(void)state;
	check_append("{}\n{\"wa", 7, "\n");
	check_append("{}\n\0\0", 5, "\n");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_no_empty_lines),
		cmocka_unit_test(test_new_line_after_torn_line),
	};

	return cmocka_run_group_tests_name("trace", tests, NULL, NULL);
}

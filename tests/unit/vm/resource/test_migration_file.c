/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Where the migration record is kept if /var cannot be written. */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "lib/util/statefile.h"
#include "lib/vm/resource/migration_file.h"
#include "tests/unit/wrap.h"

static char *in_var, *in_run;
static enum { VAR_WORKS, VAR_IS_FULL, VAR_IS_READ_ONLY, VAR_FAILS_TO_FLUSH } var;
static struct migration_record record;

static char **content_of(const struct statefile *file)
{
	return g_str_has_prefix(file->dir, STATEFILE_LIB) ? &in_var : &in_run;
}

WRAP(int, statefile_read, const struct statefile *file, const char *key, char **ret_text,
     size_t *ret_len, struct ferry_error *err)
{
	if (!*content_of(file))
		return -ENOENT;
	*ret_text = g_strdup(*content_of(file));
	*ret_len = strlen(*ret_text);
	return 0;
}

WRAP(int, statefile_write, const struct statefile *file, const char *key, const char *text,
     struct ferry_error *err)
{
	char **content = content_of(file);

	if (content == &in_var && var == VAR_IS_FULL)
		return error_errno(err, ENOSPC, "write");
	g_free(*content);
	*content = g_strdup(text);
	if (content == &in_var && var == VAR_FAILS_TO_FLUSH)
		return error_errno(err, EIO, "fsync");
	return 0;
}

WRAP(int, statefile_remove, const struct statefile *file, const char *key, struct ferry_error *err)
{
	if (content_of(file) == &in_var && var == VAR_IS_READ_ONLY)
		return error_errno(err, EROFS, "unlink");
	g_clear_pointer(content_of(file), g_free);
	return 0;
}

static int set_up(void **state)
{
	(void)state;
	var = VAR_WORKS;
	record = (struct migration_record){
		.id = "0123456789abcdef0123456789abcdef",
		.domain = "vm1",
		.uuid = "11111111-2222-3333-4444-555555555555",
		.source = "node1",
		.target = "node2",
		.source_pid = 4711,
	};
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	g_clear_pointer(&in_var, g_free);
	g_clear_pointer(&in_run, g_free);
	return 0;
}

static int write_phase(enum migration_phase phase)
{
	record.phase = phase;
	return migration_file_write(&record, NULL);
}

static enum migration_phase read_phase(void)
{
	struct migration_record stored;

	assert_int_equal(migration_file_read("vm1", &stored, NULL), 0);
	return stored.phase;
}

static void test_first_record_is_durable(void **state)
{
	(void)state;
	var = VAR_IS_FULL;
	assert_int_equal(write_phase(MIGRATION_SENDING), -ENOSPC);
	var = VAR_FAILS_TO_FLUSH;
	assert_int_equal(write_phase(MIGRATION_SENDING), -EIO);
	assert_null(in_run);
}

static void test_later_records_need_no_space(void **state)
{
	(void)state;
	assert_int_equal(write_phase(MIGRATION_SENDING), 0);
	var = VAR_IS_FULL;
	assert_int_equal(write_phase(MIGRATION_SENT), 0);
	assert_int_equal(read_phase(), MIGRATION_SENT);
	var = VAR_WORKS;
	assert_int_equal(write_phase(MIGRATION_COMMITTED), 0);
	assert_int_equal(read_phase(), MIGRATION_COMMITTED);

	var = VAR_IS_FULL;
	assert_int_equal(write_phase(MIGRATION_COMMITTED), 0);
	assert_int_equal(write_phase(MIGRATION_NONE), 0);
	assert_true(!in_var && !in_run);
}

static void test_record_that_cannot_be_deleted(void **state)
{
	struct migration_record stored;

	(void)state;
	assert_int_equal(write_phase(MIGRATION_SENDING), 0);
	var = VAR_IS_READ_ONLY;
	assert_int_equal(write_phase(MIGRATION_NONE), 0);
	assert_int_equal(migration_file_read("vm1", &stored, NULL), 0);
	assert_int_equal(stored.phase, MIGRATION_NONE);
	assert_string_equal(stored.id, "");

	var = VAR_WORKS;
	record.id[0] = 'f';
	assert_int_equal(write_phase(MIGRATION_SENDING), 0);
	assert_int_equal(read_phase(), MIGRATION_SENDING);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_first_record_is_durable, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_later_records_need_no_space, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(test_record_that_cannot_be_deleted, set_up,
						tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

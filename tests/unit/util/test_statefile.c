/* SPDX-License-Identifier: GPL-2.0-or-later */
/* State files and locks, in a temporary directory. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <sys/stat.h>
#include <utime.h>

#include <cmocka.h>

#include "lib/util/cleanup.h"
#include "lib/util/json.h"
#include "lib/util/ocf.h"
#include "lib/util/statefile.h"

static char top[40], dir[48], path[64];
static const struct statefile file = { dir, ".state", name_valid };

/* A lock that is released while statefile_lock() sleeps. */
static int release_fd = -1;

void __wrap_deadline_sleep(struct ferry_deadline deadline, int64_t ms);

void __wrap_deadline_sleep(struct ferry_deadline deadline, int64_t ms)
{
	(void)deadline;
	(void)ms;
	assert_int_equal(close(take_fd(&release_fd)), 0);
}

static int setup(void **state)
{
	(void)state;
	strcpy(top, "/tmp/ferry-test-statefile.XXXXXX");
	assert_non_null(mkdtemp(top));
	snprintf(dir, sizeof dir, "%s/sub", top);
	snprintf(path, sizeof path, "%s/r0.state", dir);
	return 0;
}

/* Fails if a temporary file was left behind. */
static int teardown(void **state)
{
	(void)state;
	remove(path);
	remove(dir);
	return rmdir(top);
}

static mode_t mode_of(const char *name)
{
	struct stat st;

	assert_int_equal(stat(name, &st), 0);
	return st.st_mode & 07777;
}

static void test_write_read_remove(void **state)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	ferry_autofree char *text = NULL;
	size_t len;

	(void)state;
	assert_int_equal(statefile_read(&file, "r0", &text, &len, &err), -ENOENT);
	assert_int_equal(statefile_remove(&file, "r0", &err), 0);
	assert_int_equal(err.code, 0);

	assert_int_equal(statefile_write(&file, "r0", "the first", NULL), 0);
	assert_int_equal(statefile_write(&file, "r0", "second", NULL), 0);
	assert_int_equal(statefile_write(&file, "r0", NULL, NULL), -ENOMEM);
	assert_int_equal(mode_of(dir), 0700);
	assert_int_equal(mode_of(path), 0600);
	assert_int_equal(statefile_read(&file, "r0", &text, &len, NULL), 0);
	assert_string_equal(text, "second");
	assert_int_equal(len, 6);

	assert_true(statefile_exists(&file, "r0"));
	assert_int_equal(statefile_remove(&file, "r0", NULL), 0);
	assert_false(statefile_exists(&file, "r0"));
}

static void test_invalid_keys(void **state)
{
	static const char *const keys[] = { NULL, "", ".", "..", "../r0", "a/b" };
	const struct statefile any = { dir, "", NULL };
	char *text;

	(void)state;
	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
		struct ferry_error err = FERRY_ERROR_INIT;

		assert_int_equal(statefile_write(&any, keys[i], "x", &err), -EINVAL);
		assert_int_equal(err.code, OCF_ERR_INSTALLED);
		assert_int_equal(statefile_read(&any, keys[i], &text, NULL, NULL), -EINVAL);
		assert_int_equal(statefile_remove(&any, keys[i], NULL), -EINVAL);
		assert_int_equal(statefile_lock(&any, keys[i], LOCK_EX, deadline_in(0), NULL),
				 -EINVAL);
		assert_false(statefile_exists(&any, keys[i]));
	}
	assert_int_equal(statefile_write(&file, "a b", "x", NULL), -EINVAL);
}

static void test_errors_name_the_path(void **state)
{
	struct ferry_error read_err = FERRY_ERROR_INIT, write_err = FERRY_ERROR_INIT;
	char *text;

	(void)state;
	assert_int_equal(mkdir(dir, 0700), 0);
	assert_int_equal(mkdir(path, 0700), 0);
	assert_int_equal(statefile_read(&file, "r0", &text, NULL, &read_err), -EISDIR);
	assert_non_null(strstr(read_err.text, path));
	assert_int_equal(statefile_write(&file, "r0", "x", &write_err), -EISDIR);
	assert_non_null(strstr(write_err.text, path));
	assert_int_equal(write_err.code, OCF_ERR_GENERIC);
}

static void test_json(void **state)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	json_auto struct json_object *written = json_tokener_parse("{\"a\":1,\"b\":null}");
	json_auto struct json_object *loaded = NULL;

	(void)state;
	assert_int_equal(statefile_write(&file, "r0", "[1]", NULL), 0);
	assert_int_equal(statefile_read_json(&file, "r0", &loaded, &err), -EINVAL);
	assert_non_null(strstr(err.text, path));
	assert_int_equal(statefile_write_json(&file, "r0", written, NULL), 0);
	assert_int_equal(statefile_read_json(&file, "r0", &loaded, NULL), 0);
	assert_true(json_object_equal(written, loaded));
}

static void test_age(void **state)
{
	(void)state;
	assert_false(statefile_is_recent(&file, "r0", 3600));
	for (int offset = -7200; offset <= 7200; offset += 14400) {
		const struct utimbuf times = { .modtime = wall_ms() / 1000 + offset };

		assert_int_equal(statefile_write(&file, "r0", "", NULL), 0);
		assert_true(statefile_is_recent(&file, "r0", 3600));
		assert_int_equal(utime(path, &times), 0);
		assert_false(statefile_is_recent(&file, "r0", 3600));
	}
}

static void test_locks(void **state)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	int fd;

	(void)state;
	assert_false(statefile_is_locked(&file, "r0", LOCK_EX));
	release_fd = statefile_lock(&file, "r0", LOCK_SH, deadline_in(0), NULL);
	assert_true(release_fd >= 0);
	assert_false(statefile_is_locked(&file, "r0", LOCK_SH));
	assert_true(statefile_is_locked(&file, "r0", LOCK_EX));
	assert_int_equal(statefile_lock(&file, "r0", LOCK_EX, deadline_in(0), &err), -EWOULDBLOCK);
	assert_int_equal(err.code, 0);

	fd = statefile_lock(&file, "r0", LOCK_EX, deadline_in(3600000), NULL);
	assert_true(fd >= 0);
	assert_int_equal(release_fd, -1);
	assert_true(statefile_is_locked(&file, "r0", LOCK_SH));
	close(fd);
	assert_false(statefile_is_locked(&file, "r0", LOCK_EX));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_write_read_remove, setup, teardown),
		cmocka_unit_test_setup_teardown(test_invalid_keys, setup, teardown),
		cmocka_unit_test_setup_teardown(test_errors_name_the_path, setup, teardown),
		cmocka_unit_test_setup_teardown(test_json, setup, teardown),
		cmocka_unit_test_setup_teardown(test_age, setup, teardown),
		cmocka_unit_test_setup_teardown(test_locks, setup, teardown),
	};

	return cmocka_run_group_tests_name("statefile", tests, NULL, NULL);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How a checkpoint that arrives becomes one, while others look after the same directory. */
#include <sys/file.h>

#include "lib/transfer/destination.h"
#include "tests/unit/checkpoint/store_kit.h"

#define NAME "vm1." ID_A

static struct destination find(const char *name)
{
	const char *const stores[] = { ck_dir, NULL };
	const struct destination_roots p = { stores, NULL };
	struct frame_request w = { .area = AREA_CHECKPOINT, .shares = 1 };
	struct ferry_error e = FERRY_ERROR_INIT;
	struct destination l = { .dir = -1 };

	strcpy(w.name, name);
	if (destination_find(&p, &w, true, &l, &e) < 0)
		fail_msg("%s", e.text);
	return l;
}

static int begin(const struct destination *p, int *ret_fd)
{
	uint64_t had;
	bool full;

	return destination_begin(p, true, 0, FRAME_SIZE_UNKNOWN, ret_fd, &had, &full, NULL);
}

/* The data of one is there, and its manifest has come, but has not its name. */
static int half_there(const struct destination *p, uint64_t *ret_size)
{
	const struct store s = ck_directory();
	char text[4096];
	ssize_t size;
	int fd;

	save_checkpoint(&s, "vm1", ID_A, 1, 1000);
	fd = openat(p->dir, NAME ".json", O_RDONLY | O_CLOEXEC);
	size = read(fd, text, sizeof text);
	assert_in_range(size, 1, sizeof text - 1);
	close(fd);
	assert_int_equal(unlinkat(p->dir, NAME ".json", 0), 0);
	assert_int_equal(begin(p, &fd), 0);
	assert_int_equal(io_pwrite_all(fd, text, (size_t)size, 0), 0);
	*ret_size = (uint64_t)size;
	return fd;
}

static void test_held(void **state)
{
	const struct store s = ck_directory();
	struct destination manifest, data;
	uint64_t size;
	int fd, other;

	(void)state;
	ck_empty_directory();
	manifest = find(NAME ".json");
	data = find(NAME ".ram");
	/* As who takes away what was left. */
	fd = half_there(&manifest, &size);
	other = openat(data.dir, data.name, O_RDWR | O_CLOEXEC);
	assert_int_equal(flock(other, LOCK_EX | LOCK_NB), 0);
	assert_int_equal(destination_commit(&manifest, fd, size, NULL), -EBUSY);
	assert_find_fails(&s, "vm1", NULL, -ENOENT, "");
	close(other);
	assert_int_equal(destination_commit(&manifest, fd, size, NULL), 0);
	close(fd);
	assert_found(&s, "vm1", NULL, ID_A);
	/* Now nobody begins with it again. */
	assert_int_equal(begin(&data, &fd), -EEXIST);
	assert_int_equal(begin(&manifest, &fd), -EEXIST);
	destination_close(&manifest);
	destination_close(&data);
}

static void test_short(void **state)
{
	const struct store s = ck_directory();
	struct ferry_error e = FERRY_ERROR_INIT;
	struct destination manifest;
	uint64_t size;
	int fd, other;

	(void)state;
	ck_empty_directory();
	manifest = find(NAME ".json");
	fd = half_there(&manifest, &size);
	other = openat(manifest.dir, NAME ".ram", O_RDWR | O_CLOEXEC);
	assert_int_equal(ftruncate(other, STORE_BLOCK), 0);
	close(other);
	assert_int_equal(destination_commit(&manifest, fd, size, &e), -EBADMSG);
	assert_non_null(strstr(e.text, "send it first"));
	assert_find_fails(&s, "vm1", NULL, -ENOENT, "");
	close(fd);
	destination_close(&manifest);
}

/* What a transfer leaves that ended with ERR: SIZE bytes, or no file at all. */
static void leaves(int err, off_t size)
{
	struct destination data;
	int fd;

	ck_empty_directory();
	data = find(NAME ".ram");
	assert_int_equal(begin(&data, &fd), 0);
	assert_int_equal(io_pwrite_all(fd, "half", 4, 0), 0);
	destination_leave(&data, fd, -err);
	assert_int_equal(destination_partial(&data), size);
	assert_int_equal(faccessat(data.dir, data.part, F_OK, 0), size > 0 ? 0 : -1);
	close(fd);
	destination_close(&data);
}

static void test_left(void **state)
{
	(void)state;
	leaves(ECONNRESET, 4);
	leaves(ETIMEDOUT, 4);
	leaves(ENOSPC, 0);
	leaves(EIO, 0);
}

/* Begun by somebody else: he could write to it when it is whole. */
static void test_laid(void **state)
{
	struct ferry_error e = FERRY_ERROR_INIT;
	struct destination data;
	uint64_t had;
	bool full;
	int fd;

	(void)state;
	ck_empty_directory();
	data = find(NAME ".ram");
	fd = openat(data.dir, data.part, O_RDWR | O_CREAT | O_CLOEXEC, 0666);
	close(fd);
	assert_int_equal(linkat(data.dir, data.part, data.dir, "second", 0), 0);
	assert_int_equal(destination_begin(&data, true, 0, 4, &fd, &had, &full, &e), -EPERM);
	assert_non_null(strstr(e.text, data.part));
	assert_int_equal(unlinkat(data.dir, "second", 0), 0);
	if (geteuid() == 0) {
		assert_int_equal(fchownat(data.dir, data.part, 65534, -1, 0), 0);
		assert_int_equal(begin(&data, &fd), -EPERM);
		assert_int_equal(fchownat(data.dir, data.part, 0, -1, 0), 0);
	}
	assert_int_equal(begin(&data, &fd), 0);
	close(fd);
	destination_close(&data);
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(test_held),
					    cmocka_unit_test(test_short),
					    cmocka_unit_test(test_left),
					    cmocka_unit_test(test_laid) };

	return cmocka_run_group_tests_name("place", tests, ck_setup, ck_teardown);
}

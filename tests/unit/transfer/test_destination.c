/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Committing a received checkpoint while other processes use the same store. */
#include <sys/file.h>

#include "lib/transfer/destination.h"
#include "tests/unit/checkpoint/store_kit.h"

#define NAME "vm1." ID_A

static struct destination find(const char *name)
{
	const char *const stores[] = { ck_dir, NULL };
	const struct destination_roots roots = { stores, NULL };
	struct frame_request request = { .area = AREA_CHECKPOINT, .stripes = 1 };
	struct ferry_error err = FERRY_ERROR_INIT;
	struct destination dest = { .dir = -1 };

	strcpy(request.name, name);
	if (destination_find(&roots, &request, true, &dest, &err) < 0)
		fail_msg("%s", err.text);
	return dest;
}

static int begin(const struct destination *dest, int *ret_fd)
{
	uint64_t existing;
	bool preallocated;

	return destination_begin(dest, true, 0, FRAME_SIZE_UNKNOWN, ret_fd, &existing,
				 &preallocated, NULL);
}

/* Create checkpoint data, and a manifest that still has its temporary name. */
static int prepare_uncommitted(const struct destination *dest, uint64_t *ret_size)
{
	const struct store store = ck_directory();
	char text[4096];
	ssize_t size;
	int fd;

	save_checkpoint(&store, "vm1", ID_A, 1, 1000);
	fd = openat(dest->dir, NAME ".json", O_RDONLY | O_CLOEXEC);
	size = read(fd, text, sizeof text);
	assert_in_range(size, 1, sizeof text - 1);
	close(fd);
	assert_int_equal(unlinkat(dest->dir, NAME ".json", 0), 0);
	assert_int_equal(begin(dest, &fd), 0);
	assert_int_equal(io_pwrite_all(fd, text, (size_t)size, 0), 0);
	*ret_size = (uint64_t)size;
	return fd;
}

static void test_commit_needs_data_lock(void **state)
{
	const struct store store = ck_directory();
	struct destination manifest, data;
	uint64_t size;
	int fd, other;

	(void)state;
	ck_empty_directory();
	manifest = find(NAME ".json");
	data = find(NAME ".ram");
	/* Lock the data as pruning does. */
	fd = prepare_uncommitted(&manifest, &size);
	other = openat(data.dir, data.name, O_RDWR | O_CLOEXEC);
	assert_int_equal(flock(other, LOCK_EX | LOCK_NB), 0);
	assert_int_equal(destination_commit(&manifest, fd, size, NULL), -EBUSY);
	assert_find_fails(&store, "vm1", NULL, -ENOENT, "");
	close(other);
	assert_int_equal(destination_commit(&manifest, fd, size, NULL), 0);
	close(fd);
	assert_found(&store, "vm1", NULL, ID_A);
	/* A committed checkpoint cannot be overwritten. */
	assert_int_equal(begin(&data, &fd), -EEXIST);
	assert_int_equal(begin(&manifest, &fd), -EEXIST);
	destination_close(&manifest);
	destination_close(&data);
}

static void test_truncated_data(void **state)
{
	const struct store store = ck_directory();
	struct ferry_error err = FERRY_ERROR_INIT;
	struct destination manifest;
	uint64_t size;
	int fd, other;

	(void)state;
	ck_empty_directory();
	manifest = find(NAME ".json");
	fd = prepare_uncommitted(&manifest, &size);
	other = openat(manifest.dir, NAME ".ram", O_RDWR | O_CLOEXEC);
	assert_int_equal(ftruncate(other, STORE_BLOCK), 0);
	close(other);
	assert_int_equal(destination_commit(&manifest, fd, size, &err), -EBADMSG);
	assert_non_null(strstr(err.text, "send it first"));
	assert_find_fails(&store, "vm1", NULL, -ENOENT, "");
	close(fd);
	destination_close(&manifest);
}

/* After a failure with ERRNUM the partial file has SIZE bytes, or is deleted if SIZE is 0. */
static void assert_abort_keeps(int errnum, off_t size)
{
	struct destination data;
	int fd;

	ck_empty_directory();
	data = find(NAME ".ram");
	assert_int_equal(begin(&data, &fd), 0);
	assert_int_equal(io_pwrite_all(fd, "half", 4, 0), 0);
	destination_abort(&data, fd, -errnum);
	assert_int_equal(destination_partial_size(&data), size);
	assert_int_equal(faccessat(data.dir, data.part, F_OK, 0), size > 0 ? 0 : -1);
	close(fd);
	destination_close(&data);
}

static void test_abort(void **state)
{
	(void)state;
	assert_abort_keeps(ECONNRESET, 4);
	assert_abort_keeps(ETIMEDOUT, 4);
	assert_abort_keeps(ENOSPC, 0);
	assert_abort_keeps(EIO, 0);
}

/* Whoever planted a partial file could modify it after the transfer. */
static void test_planted_partial_file(void **state)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct destination data;
	uint64_t existing;
	bool preallocated;
	int fd;

	(void)state;
	ck_empty_directory();
	data = find(NAME ".ram");
	fd = openat(data.dir, data.part, O_RDWR | O_CREAT | O_CLOEXEC, 0666);
	close(fd);
	assert_int_equal(linkat(data.dir, data.part, data.dir, "second", 0), 0);
	assert_int_equal(destination_begin(&data, true, 0, 4, &fd, &existing, &preallocated, &err),
			 -EPERM);
	assert_non_null(strstr(err.text, data.part));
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
	const struct CMUnitTest tests[] = { cmocka_unit_test(test_commit_needs_data_lock),
					    cmocka_unit_test(test_truncated_data),
					    cmocka_unit_test(test_abort),
					    cmocka_unit_test(test_planted_partial_file) };

	return cmocka_run_group_tests_name("destination", tests, ck_setup, ck_teardown);
}

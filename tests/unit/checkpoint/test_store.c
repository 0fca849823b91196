/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Behaviour common to both store backends. */
#include "lib/util/cleanup.h"
#include "tests/unit/checkpoint/store_kit.h"

static void test_lifecycle(void **state)
{
	struct store stores[] = { ck_directory(), ck_fresh_volume(VOLUME_BYTES) };

	(void)state;
	for (int kind = 0; kind < 2; kind++) {
		const struct store *store = &stores[kind];
		struct store_writer *writer;
		struct manifest manifest;

		assert_find_fails(store, "vm1", NULL, -ENOENT, "no checkpoint of vm1");
		assert_int_equal(store_prune(store, "vm1", NULL), 0);
		assert_int_equal(store_remove(store, "vm1", ID_A, NULL), 0);
		save_checkpoint(store, "vm1", ID_A, 1, 1000);
		assert_found(store, "vm1", NULL, ID_A);
		assert_found(store, "vm1", ID_A, ID_A);
		assert_find_fails(store, "vm1", ID_B, -ENOENT, ID_B);
		assert_find_fails(store, "vm", NULL, -ENOENT, "");
		assert_find_fails(store, "vm1.", NULL, -ENOENT, "");
		assert_int_equal(store_remove(store, "vm1", ID_B, NULL), 0);
		assert_int_equal(store_remove(store, "vm2", ID_A, NULL), 0);
		assert_int_equal(store_prune(store, "vm2", NULL), 0);
		assert_int_equal(store_expire(store, "vm1", "", 9, ID_A, NULL), 0);
		assert_found(store, "vm1", NULL, ID_A);
		/* An abort leaves nothing; a mismatching manifest cannot be committed. */
		writer = begin_checkpoint(store, "vm1", ID_B);
		manifest = write_chunks(writer, "vm1", ID_B, 2);
		manifest_clear(&manifest);
		store_abort(writer);
		assert_find_fails(store, "vm1", ID_B, -ENOENT, "");
		for (int mismatch = 0; mismatch < 4; mismatch++) {
			struct ferry_error err = FERRY_ERROR_INIT;

			writer = begin_checkpoint(store, "vm1", ID_B);
			manifest = write_chunks(writer, mismatch == 0 ? "vm2" : "vm1",
						mismatch == 1 ? ID_C : ID_B, 2);
			if (mismatch == 2)
				assert_int_equal(store_put(writer, block, STORE_BLOCK, NULL), 0);
			if (mismatch == 3)
				manifest.nchunks--;
			assert_int_equal(store_commit(writer, &manifest, &err), -EINVAL);
			assert_true(err.text[0]);
			manifest.nchunks = 2;
			manifest_clear(&manifest);
			assert_find_fails(store, "vm1", ID_B, -ENOENT, "");
		}
		assert_int_equal(store_remove(store, "vm1", ID_A, NULL), 0);
		assert_find_fails(store, "vm1", NULL, -ENOENT, "");
		store_abort(NULL);
	}
	assert_int_equal(ck_files(), 0);
}

/* A prepared checkpoint is invisible until it is committed. */
static void test_prepared(void **state)
{
	struct store stores[] = { ck_directory(), ck_fresh_volume(VOLUME_BYTES) };

	(void)state;
	for (int kind = 0; kind < 2; kind++) {
		const struct store *store = &stores[kind];
		struct store_writer *writer = begin_checkpoint(store, "vm1", ID_A);
		struct manifest manifest = write_chunks(writer, "vm1", ID_A, 1);

		assert_int_equal(store_prepare(writer, &manifest, NULL), 0);
		assert_find_fails(store, "vm1", NULL, -ENOENT, "no checkpoint");
		assert_int_equal(store_prune(store, "vm1", NULL), 0);
		store_abort(writer);
		manifest_clear(&manifest);
		assert_find_fails(store, "vm1", NULL, -ENOENT, "no checkpoint");
		writer = begin_checkpoint(store, "vm1", ID_A);
		manifest = write_chunks(writer, "vm1", ID_A, 1);
		assert_int_equal(store_prepare(writer, &manifest, NULL), 0);
		assert_int_equal(store_prune(store, "vm1", NULL), 0);
		assert_int_equal(store_commit(writer, &manifest, NULL), 0);
		assert_found(store, "vm1", NULL, ID_A);
		assert_int_equal(store_remove(store, "vm1", ID_A, NULL), 0);
		/* After a failed prepare, the caller still owns the writer. */
		writer = begin_checkpoint(store, "vm1", ID_A);
		assert_int_equal(store_prepare(writer, &manifest, NULL), -EINVAL);
		store_abort(writer);
		manifest_clear(&manifest);
		assert_find_fails(store, "vm1", NULL, -ENOENT, "no checkpoint");
	}
	assert_int_equal(ck_files(), 0);
}

static void test_bad_names(void **state)
{
	struct store stores[] = { ck_directory(), ck_fresh_volume(VOLUME_BYTES) };

	(void)state;
	for (int kind = 0; kind < 2; kind++) {
		static const char *const names[] = { "", ".", "..", "../vm1", "a/b", "-x", "a\nb" };
		const struct store *store = &stores[kind];
		struct ferry_error err = FERRY_ERROR_INIT;
		struct store_writer *writer = NULL;

		for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
			assert_find_fails(store, names[i], NULL, -EINVAL, "invalid domain name");
			assert_find_fails(store, "vm1", names[i], -EINVAL, "checkpoint id");
			assert_int_equal(store_begin(store, names[i], ID_A, 0, &writer, NULL),
					 -EINVAL);
			assert_int_equal(store_begin(store, "vm1", names[i], 0, &writer, NULL),
					 -EINVAL);
			assert_int_equal(store_remove(store, names[i], ID_A, NULL), -EINVAL);
			assert_int_equal(store_prune(store, names[i], NULL), -EINVAL);
		}
		assert_int_equal(store_begin(store, "vm1", ID_A, UINT64_MAX, &writer, &err),
				 -ENOSPC);
		assert_null(writer);
	}
}

/* Bytes that this process has read from disk. */
static long long disk_bytes(void)
{
	ferry_autofree char *text = NULL;
	const char *field;

	if (io_read_file("/proc/self/io", 4096, &text, NULL) < 0)
		return 0;
	field = strstr(text, "\nread_bytes: ");
	if (!field)
		return 0;
	return atoll(field + strlen("\nread_bytes: "));
}

static int discard(void *arg, const void *buf, size_t len)
{
	(void)arg;
	(void)buf;
	(void)len;
	return 0;
}

/* Bytes that a restore reads from disk. */
static long long restore_disk_bytes(const struct store *store)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	long long before = disk_bytes();
	struct manifest manifest;

	assert_int_equal(store_find(store, "vm1", ID_A, &manifest, &err), 0);
	assert_int_equal(store_read(store, &manifest, NULL, discard, NULL, &err), 0);
	manifest_clear(&manifest);
	return disk_bytes() - before;
}

/* A restore uses the page cache for fully cached chunks only. */
static void test_cached(void **state)
{
	struct store store = ck_directory();
	long long cold, partial, warm, verified;
	char path[256];
	int fd;

	(void)state;
	save_checkpoint(&store, "vm1", ID_A, 1, 1000);
	restore_disk_bytes(&store); /* caches the manifest */
	snprintf(path, sizeof path, "%s/vm1." ID_A ".ram", ck_dir);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	assert_true(fd >= 0);
	posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
	posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	cold = restore_disk_bytes(&store);
	/* A partly cached chunk is read from disk. */
	assert_int_equal(io_pread_all(fd, block, STORE_BLOCK, 0), 0);
	partial = restore_disk_bytes(&store);
	assert_int_equal(io_pread_all(fd, block, CHUNK_BYTES + STORE_BLOCK, 0), 0);
	close(fd);
	warm = restore_disk_bytes(&store);
	/* Verification bypasses the cache. */
	verified = disk_bytes();
	assert_found(&store, "vm1", NULL, ID_A);
	verified = disk_bytes() - verified;
	ck_empty_directory();
	/* no backing disk, or no I/O accounting */
	if (cold == 0)
		skip();
	/* Not exact: under memory pressure the test program itself is paged in. */
	assert_true(cold >= CHUNK_BYTES);
	assert_true(partial >= CHUNK_BYTES);
	assert_true(warm < CHUNK_BYTES);
	assert_true(verified >= CHUNK_BYTES);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_lifecycle),
		cmocka_unit_test(test_prepared),
		cmocka_unit_test(test_bad_names),
		cmocka_unit_test(test_cached),
	};

	return cmocka_run_group_tests_name("store", tests, ck_setup, ck_teardown);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What both kinds of stores do alike. */
#include "lib/util/cleanup.h"
#include "tests/unit/checkpoint/store_kit.h"

static void test_life(void **state)
{
	struct store stores[] = { ck_directory(), ck_fresh_volume(VOLUME_BYTES) };

	(void)state;
	for (int kind = 0; kind < 2; kind++) {
		const struct store *s = &stores[kind];
		struct store_writer *n;
		struct manifest m;

		not_found(s, "vm1", NULL, -ENOENT, "no checkpoint of vm1");
		assert_int_equal(store_prune(s, "vm1", NULL, NULL), 0);
		assert_int_equal(store_remove(s, "vm1", ID_A, NULL), 0);
		keep(s, "vm1", ID_A, 1, 1000);
		found(s, "vm1", NULL, ID_A);
		found(s, "vm1", ID_A, ID_A);
		not_found(s, "vm1", ID_B, -ENOENT, ID_B);
		not_found(s, "vm", NULL, -ENOENT, "");
		not_found(s, "vm1.", NULL, -ENOENT, "");
		assert_int_equal(store_remove(s, "vm1", ID_B, NULL), 0);
		assert_int_equal(store_remove(s, "vm2", ID_A, NULL), 0);
		assert_int_equal(store_prune(s, "vm2", NULL, NULL), 0);
		assert_int_equal(store_prune(s, "vm1", ID_A, NULL), 0);
		found(s, "vm1", NULL, ID_A);
		/* One that is given up leaves nothing, and a manifest of something else is no
		 * commit. */
		n = begun(s, "vm1", ID_B);
		m = filled(n, "vm1", ID_B, 2);
		manifest_clear(&m);
		store_abort(n);
		not_found(s, "vm1", ID_B, -ENOENT, "");
		for (int wrong = 0; wrong < 4; wrong++) {
			struct ferry_error e = FERRY_ERROR_INIT;

			n = begun(s, "vm1", ID_B);
			m = filled(n, wrong == 0 ? "vm2" : "vm1", wrong == 1 ? ID_C : ID_B, 2);
			if (wrong == 2)
				assert_int_equal(store_put(n, block, STORE_BLOCK, NULL), 0);
			if (wrong == 3)
				m.nchunks--;
			assert_int_equal(store_commit(n, &m, &e), -EINVAL);
			assert_true(e.text[0]);
			m.nchunks = 2;
			manifest_clear(&m);
			not_found(s, "vm1", ID_B, -ENOENT, "");
		}
		assert_int_equal(store_remove(s, "vm1", ID_A, NULL), 0);
		not_found(s, "vm1", NULL, -ENOENT, "");
		store_abort(NULL);
	}
	assert_int_equal(ck_files(), 0);
}

/* Between the two steps of a commit: all is written, and nothing exists. */
static void test_prepared(void **state)
{
	struct store stores[] = { ck_directory(), ck_fresh_volume(VOLUME_BYTES) };

	(void)state;
	for (int kind = 0; kind < 2; kind++) {
		const struct store *s = &stores[kind];
		struct store_writer *n = begun(s, "vm1", ID_A);
		struct manifest m = filled(n, "vm1", ID_A, 1);

		assert_int_equal(store_prepare(n, &m, NULL), 0);
		not_found(s, "vm1", NULL, -ENOENT, "no checkpoint");
		assert_int_equal(store_prune(s, "vm1", NULL, NULL), 0);
		store_abort(n);
		manifest_clear(&m);
		not_found(s, "vm1", NULL, -ENOENT, "no checkpoint");
		n = begun(s, "vm1", ID_A);
		m = filled(n, "vm1", ID_A, 1);
		assert_int_equal(store_prepare(n, &m, NULL), 0);
		assert_int_equal(store_prune(s, "vm1", NULL, NULL), 0);
		assert_int_equal(store_commit(n, &m, NULL), 0);
		found(s, "vm1", NULL, ID_A);
		assert_int_equal(store_remove(s, "vm1", ID_A, NULL), 0);
		/* What cannot be prepared is still the caller's to give up. */
		n = begun(s, "vm1", ID_A);
		assert_int_equal(store_prepare(n, &m, NULL), -EINVAL);
		store_abort(n);
		manifest_clear(&m);
		not_found(s, "vm1", NULL, -ENOENT, "no checkpoint");
	}
	assert_int_equal(ck_files(), 0);
}

static void test_bad_names(void **state)
{
	struct store stores[] = { ck_directory(), ck_fresh_volume(VOLUME_BYTES) };

	(void)state;
	for (int kind = 0; kind < 2; kind++) {
		static const char *const names[] = { "", ".", "..", "../vm1", "a/b", "-x", "a\nb" };
		const struct store *s = &stores[kind];
		struct ferry_error e = FERRY_ERROR_INIT;
		struct store_writer *n = NULL;

		for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
			not_found(s, names[i], NULL, -EINVAL, "no name");
			not_found(s, "vm1", names[i], -EINVAL, "id");
			assert_int_equal(store_begin(s, names[i], ID_A, 0, &n, NULL), -EINVAL);
			assert_int_equal(store_begin(s, "vm1", names[i], 0, &n, NULL), -EINVAL);
			assert_int_equal(store_remove(s, names[i], ID_A, NULL), -EINVAL);
			assert_int_equal(store_prune(s, "vm1", names[i], NULL), -EINVAL);
		}
		assert_int_equal(store_begin(s, "vm1", ID_A, UINT64_MAX, &n, &e), -ENOSPC);
		assert_null(n);
	}
}

/* What this process has had from disks so far. */
static long long disk_bytes(void)
{
	ferry_autofree char *text = NULL;
	const char *at;

	if (io_read_file("/proc/self/io", 4096, &text, NULL) < 0 || !(at = strstr(text, "\nread_"
											"bytes: ")))
		return 0;
	return atoll(at + strlen("\nread_bytes: "));
}

static int take(void *arg, const void *buf, size_t len)
{
	(void)arg;
	(void)buf;
	(void)len;
	return 0;
}

/* How much of a restore comes from the disk. */
static long long restored(const struct store *s)
{
	struct ferry_error e = FERRY_ERROR_INIT;
	long long before = disk_bytes();
	struct manifest m;

	assert_int_equal(store_find(s, "vm1", ID_A, &m, &e), 0);
	assert_int_equal(store_read(s, &m, NULL, take, NULL, &e), 0);
	manifest_clear(&m);
	return disk_bytes() - before;
}

/* A file that was just received is in memory; one that was saved past the page cache, or a while
 * ago, is not. */
static void test_cached(void **state)
{
	struct store s = ck_directory();
	long long cold, half, warm, verified;
	char path[256];
	int fd;

	(void)state;
	keep(&s, "vm1", ID_A, 1, 1000);
	restored(&s); /* and with it the manifest is in memory */
	snprintf(path, sizeof path, "%s/vm1." ID_A ".ram", ck_dir);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	assert_true(fd >= 0);
	posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
	posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	cold = restored(&s);
	/* A part of a chunk is no help. */
	assert_int_equal(io_pread_all(fd, block, STORE_BLOCK, 0), 0);
	half = restored(&s);
	assert_int_equal(io_pread_all(fd, block, CHUNK_BYTES + STORE_BLOCK, 0), 0);
	close(fd);
	warm = restored(&s);
	/* Who verifies asks the disk. */
	verified = disk_bytes();
	found(&s, "vm1", NULL, ID_A);
	verified = disk_bytes() - verified;
	ck_empty_directory();
	if (cold == 0)
		skip(); /* this file system has no disk, or the kernel does not count */
	/* Not to the byte: where memory is short, the program itself comes from the disk. */
	assert_true(cold >= CHUNK_BYTES);
	assert_true(half >= CHUNK_BYTES);
	assert_true(warm < CHUNK_BYTES);
	assert_true(verified >= CHUNK_BYTES);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_life),
		cmocka_unit_test(test_prepared),
		cmocka_unit_test(test_bad_names),
		cmocka_unit_test(test_cached),
	};

	return cmocka_run_group_tests_name("store", tests, ck_setup, ck_teardown);
}

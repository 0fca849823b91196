/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The directory store: selection, crash recovery, corruption and permissions. */
#include <signal.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "tests/unit/checkpoint/store_kit.h"

static void store_path(char out[256], const char *name)
{
	snprintf(out, 256, "%s/%s", ck_dir, name);
}

static void test_directory_newest(void **state)
{
	struct store store = ck_directory();
	struct counts counts = { 0, 0, "" };
	struct stat st;
	char path[256];

	(void)state;
	ck_empty_directory();
	save_checkpoint(&store, "vm1", ID_A, 2, 1000);
	assert_int_equal(stat(ck_dir, &st), 0);
	assert_int_equal(st.st_mode & 07777, 0700);
	store_path(path, "vm1." ID_A ".ram");
	assert_int_equal(stat(path, &st), 0);
	assert_int_equal(st.st_mode & 07777, 0600);
	/* Unused reserved space is released. */
	assert_int_equal(st.st_size, CHUNK_BYTES + STORE_BLOCK);
	store_path(path, "vm1." ID_A ".json");
	assert_int_equal(stat(path, &st), 0);
	assert_int_equal(st.st_mode & 07777, 0600);
	save_checkpoint(&store, "vm1", ID_B, 1, 9000); /* saved later, but of an older epoch */
	assert_found(&store, "vm1", NULL, ID_A);
	save_checkpoint(&store, "vm1", ID_C, 2, 2000);
	assert_found(&store, "vm1", NULL, ID_C);
	/* Domain names that contain dots are not confused. */
	save_checkpoint(&store, "vm1.x", ID_A, 9, 1000);
	save_checkpoint(&store, "vm1." ID_A, ID_B, 9, 1000);
	save_checkpoint(&store, "vm1." ID_A ".json", ID_B, 9, 1000);
	assert_found(&store, "vm1", NULL, ID_C);
	assert_found(&store, "vm1.x", NULL, ID_A);
	assert_int_equal(store_each(&store, "vm1", count_checkpoint, &counts, NULL), 0);
	assert_true(counts.readable == 3 && counts.unreadable == 0);
	assert_int_equal(store_each(&store, NULL, count_checkpoint, &counts, NULL), 0);
	assert_true(counts.readable == 9 && counts.unreadable == 0);
	assert_int_equal(store_expire(&store, "vm1", "", 9, ID_A, NULL), 0);
	assert_found(&store, "vm1", NULL, ID_A);
	assert_find_fails(&store, "vm1", ID_C, -ENOENT, "");
	assert_int_equal(store_prune(&store, "vm1", NULL), 0);
	assert_int_equal(ck_files(), 6);
	assert_found(&store, "vm1.x", NULL, ID_A);
	assert_found(&store, "vm1." ID_A, NULL, ID_B);
	/* A duplicate id is rejected, and the original survives. */
	struct store_writer *writer = NULL;
	struct ferry_error err = FERRY_ERROR_INIT;

	assert_int_equal(store_begin(&store, "vm1.x", ID_A, 0, &writer, &err), -EEXIST);
	assert_found(&store, "vm1.x", NULL, ID_A);
	ck_empty_directory();
}

/* A matching UUID wins over a higher epoch of an earlier domain of the same name. */
static void test_directory_same_name(void **state)
{
	struct store store = ck_directory();
	struct store_writer *writer = begin_checkpoint(&store, "vm1", ID_B);
	struct manifest manifest = write_chunks(writer, "vm1", ID_B, 50), found;
	char uuid[UUID_SIZE];

	(void)state;
	save_checkpoint(&store, "vm1", ID_A, 3, 1000);
	memcpy(uuid, manifest.uuid, sizeof uuid);
	manifest.uuid[0] = manifest.uuid[0] == 'f' ? 'e' : 'f';
	assert_int_equal(store_commit(writer, &manifest, NULL), 0);
	assert_int_equal(store_find_for(&store, "vm1", uuid, NULL, &found, NULL), 0);
	assert_string_equal(found.id, ID_A);
	manifest_clear(&found);
	assert_int_equal(store_find_for(&store, "vm1", "", NULL, &found, NULL), 0);
	assert_string_equal(found.id, ID_B);
	manifest_clear(&found);
	assert_int_equal(store_remove(&store, "vm1", ID_A, NULL), 0);
	/*
	 * Without a match the other is returned, so that the caller can report why it is unusable.
	 */
	assert_int_equal(store_find_for(&store, "vm1", uuid, NULL, &found, NULL), 0);
	assert_string_equal(found.id, ID_B);
	manifest_clear(&found);
	manifest_clear(&manifest);
	ck_empty_directory();
}

/* Pruning removes partial checkpoints, unless they are being written. */
static void test_directory_partial(void **state)
{
	struct store store = ck_directory();
	struct ferry_error err = FERRY_ERROR_INIT;
	struct store_writer *writer;
	struct manifest manifest;
	char path[256];

	(void)state;
	save_checkpoint(&store, "vm1", ID_A, 1, 1000);
	store_path(path, "vm1." ID_B ".ram");
	assert_int_equal(io_replace_file(path, "half", 4, 0600), 0);
	store_path(path, "vm1." ID_B ".tmp");
	assert_int_equal(io_replace_file(path, "{\"form", 6, 0600), 0);
	store_path(path, "vm1.notes.txt");
	assert_int_equal(io_replace_file(path, "mine", 4, 0600), 0);
	assert_found(&store, "vm1", NULL, ID_A);
	writer = begin_checkpoint(&store, "vm1", ID_C);
	manifest = write_chunks(writer, "vm1", ID_C, 2);
	assert_int_equal(store_prune(&store, "vm1", &err), 0);
	assert_int_equal(ck_files(), 2); /* C's data, the notes */
	assert_int_equal(store_remove(&store, "vm1", ID_C, &err), -EBUSY);
	assert_non_null(strstr(err.text, "being written"));
	assert_int_equal(store_commit(writer, &manifest, NULL), 0);
	manifest_clear(&manifest);
	assert_found(&store, "vm1", NULL, ID_C);
	assert_int_equal(store_prune(&store, "vm1", NULL), 0);
	assert_int_equal(ck_files(), 1);
	ck_empty_directory();
}

/* Expiry spares higher epochs, which another node may have sent or still be sending. */
static void test_directory_expire(void **state)
{
	static const char namesake[] = "22222222-2222-3333-4444-555555555555";
	struct store store = ck_directory();
	struct store_writer *writer;
	struct manifest manifest;
	char path[256];

	(void)state;
	save_checkpoint(&store, "vm1", ID_A, 1, 1000);
	save_checkpoint(&store, "vm1", ID_B, 2, 1000);
	save_checkpoint(&store, "vm2", ID_A, 1, 1000);
	store_path(path, "vm1.0123456789abcdef0123456789abcdef.ram");
	assert_int_equal(io_replace_file(path, "half", 4, 0600), 0);
	writer = begin_checkpoint(&store, "vm1", ID_C);
	manifest = write_chunks(writer, "vm1", ID_C, 3);
	assert_int_equal(store_expire(&store, "vm1", namesake, 2, NULL, NULL), 0);
	assert_found(&store, "vm1", ID_A, ID_A);
	assert_found(&store, "vm1", ID_B, ID_B);
	assert_int_equal(store_expire(&store, "vm1", UUID_1, 2, ID_B, NULL), 0);
	assert_find_fails(&store, "vm1", ID_A, -ENOENT, "");
	assert_int_equal(ck_files(), 5); /* B, vm2's, C's data */
	assert_int_equal(store_commit(writer, &manifest, NULL), 0);
	manifest_clear(&manifest);
	assert_int_equal(store_expire(&store, "vm1", "", 2, NULL, NULL), 0);
	assert_find_fails(&store, "vm1", ID_B, -ENOENT, "");
	assert_found(&store, "vm1", NULL, ID_C);
	assert_found(&store, "vm2", NULL, ID_A);
	assert_int_equal(store_prune(&store, "vm1", NULL), 0);
	assert_int_equal(store_prune(&store, "vm2", NULL), 0);
	assert_int_equal(ck_files(), 0);
	ck_empty_directory();
}

/* The death of a writer releases its lock. */
static void test_directory_crash(void **state)
{
	struct store store = ck_directory();
	int status = -1;
	pid_t pid = fork();

	(void)state;
	assert_true(pid >= 0);
	if (pid == 0) {
		struct store_writer *writer = NULL;

		if (store_begin(&store, "vm1", ID_A, 1 << 20, &writer, NULL) < 0 ||
		    store_put(writer, block, CHUNK_BYTES, NULL) < 0)
			_exit(1);
		_exit(0);
	}
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(status, 0);
	assert_int_equal(ck_files(), 1);
	assert_find_fails(&store, "vm1", NULL, -ENOENT, "");
	assert_int_equal(store_prune(&store, "vm1", NULL), 0);
	assert_int_equal(ck_files(), 0);
	ck_empty_directory();
}

/* Writes do not follow symbolic links. */
static void test_directory_links(void **state)
{
	struct store store = ck_directory();
	struct ferry_error err = FERRY_ERROR_INIT;
	struct store_writer *writer = NULL;
	struct manifest manifest;
	char link[256], target[256];

	(void)state;
	snprintf(target, sizeof target, "%s/target", ck_top);
	assert_int_equal(mkdir(ck_dir, 0700), 0);
	store_path(link, "vm1." ID_A ".ram");
	assert_int_equal(symlink(target, link), 0);
	assert_int_equal(store_begin(&store, "vm1", ID_A, 0, &writer, NULL), -EEXIST);
	assert_int_equal(ck_files(), 1);
	writer = begin_checkpoint(&store, "vm1", ID_B);
	manifest = write_chunks(writer, "vm1", ID_B, 1);
	store_path(link, "vm1." ID_B ".tmp");
	assert_int_equal(symlink(target, link), 0);
	assert_int_equal(store_commit(writer, &manifest, &err), -EEXIST);
	assert_non_null(strstr(err.text, "manifest"));
	manifest_clear(&manifest);
	assert_int_equal(ck_files(), 1);
	assert_true(access(target, F_OK) < 0 && errno == ENOENT);
	ck_empty_directory();
}

static void test_directory_damaged(void **state)
{
	struct store store = ck_directory();
	struct counts counts = { 0, 0, "" };
	struct ferry_error err = FERRY_ERROR_INIT;
	struct manifest manifest;
	char data[256], text[256], other[256], outside[256];

	(void)state;
	store_path(data, "vm1." ID_A ".ram");
	store_path(text, "vm1." ID_A ".json");
	store_path(other, "vm2." ID_A ".json");
	snprintf(outside, sizeof outside, "%s/away", ck_top);
	save_checkpoint(&store, "vm1", ID_A, 1, 1000);
	assert_int_equal(store_find(&store, "vm1", NULL, &manifest, NULL), 0);
	/* Data: truncated, zeroed, too long, missing, a symbolic link. */
	assert_int_equal(truncate(data, CHUNK_BYTES), 0);
	assert_int_equal(store_read(&store, &manifest, NULL, NULL, NULL, &err), -EBADMSG);
	assert_non_null(strstr(err.text, "1048576 bytes"));
	assert_int_equal(truncate(data, CHUNK_BYTES + STORE_BLOCK), 0);
	error_clear(&err);
	assert_int_equal(store_read(&store, &manifest, NULL, NULL, NULL, &err), -EBADMSG);
	assert_non_null(strstr(err.text, "chunk 1 "));
	assert_int_equal(truncate(data, CHUNK_BYTES + 2 * STORE_BLOCK), 0);
	assert_int_equal(store_read(&store, &manifest, NULL, NULL, NULL, NULL), -EBADMSG);
	assert_int_equal(rename(data, outside), 0);
	error_clear(&err);
	assert_int_equal(store_read(&store, &manifest, NULL, NULL, NULL, &err), -EBADMSG);
	assert_non_null(strstr(err.text, "data is missing"));
	assert_int_equal(symlink(outside, data), 0);
	error_clear(&err);
	assert_int_equal(store_read(&store, &manifest, NULL, NULL, NULL, &err), -EBADMSG);
	assert_non_null(strstr(err.text, "symbolic link"));
	manifest_clear(&manifest);
	/* Manifest: corrupt, renamed, a symbolic link, empty, too large, a directory. */
	ck_flip(text, 100, 1);
	assert_find_fails(&store, "vm1", NULL, -EINVAL, "checksum");
	assert_find_fails(&store, "vm1", ID_A, -EINVAL, "checksum");
	assert_find_fails(&store, "vm1", ID_B, -ENOENT, "");
	ck_flip(text, 100, 1);
	assert_int_equal(rename(text, other), 0);
	assert_find_fails(&store, "vm2", NULL, -EBADMSG, "renamed or copied");
	assert_find_fails(&store, "vm1", NULL, -ENOENT, "");
	assert_int_equal(symlink(other, text), 0);
	assert_find_fails(&store, "vm1", NULL, -EBADMSG, "symbolic link");
	assert_int_equal(store_each(&store, "vm1", count_checkpoint, &counts, NULL), 0);
	assert_true(counts.readable == 0 && counts.unreadable == 1);
	/* Pruning removes the links, but not their targets. */
	assert_int_equal(store_prune(&store, "vm1", NULL), 0);
	assert_int_equal(ck_files(), 1);
	assert_int_equal(access(outside, F_OK), 0);
	assert_int_equal(truncate(other, 0), 0);
	assert_find_fails(&store, "vm2", NULL, -EBADMSG, "0 bytes");
	assert_int_equal(truncate(other, (off_t)MANIFEST_TEXT_MAX + 1), 0);
	assert_find_fails(&store, "vm2", NULL, -EBADMSG, "67108865 bytes");
	assert_int_equal(unlink(other), 0);
	assert_int_equal(mkdir(other, 0700), 0);
	assert_find_fails(&store, "vm2", NULL, -EBADMSG, "not a regular file");
	error_clear(&err);
	assert_int_equal(store_prune(&store, "vm2", &err), -EISDIR);
	unlink(outside);
	ck_empty_directory();
}

static void test_directory_no_space(void **state)
{
	struct store store = ck_directory();
	struct ferry_error err = FERRY_ERROR_INIT;
	struct store_writer *writer = NULL;
	struct rlimit old_limit, limit = { 10 << 20, 0 };
	struct manifest manifest;
	int r;

	(void)state;
	assert_int_equal(store_begin(&store, "vm1", ID_A, 1ULL << 60, &writer, &err), -ENOSPC);
	assert_null(writer);
	assert_non_null(strstr(err.text, "need 1152921504606846976 bytes"));
	assert_int_equal(ck_files(), 0);
	/* The store fills up during the write. */
	signal(SIGXFSZ, SIG_IGN);
	assert_int_equal(getrlimit(RLIMIT_FSIZE, &old_limit), 0);
	limit.rlim_max = old_limit.rlim_max;
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &limit), 0);
	error_clear(&err);
	writer = NULL;
	r = store_begin(&store, "vm1", ID_A, 11 << 20, &writer, &err);
	if (r == 0) { /* no fallocate() */
		store_abort(writer);
		r = -ENOSPC;
	}
	assert_int_equal(r, -ENOSPC);
	assert_int_equal(ck_files(), 0);
	error_clear(&err);
	writer = begin_checkpoint(&store, "vm1", ID_A);
	for (r = 0; r == 0;)
		r = store_put(writer, block, CHUNK_BYTES, &err);
	assert_int_equal(r, -ENOSPC);
	assert_non_null(strstr(err.text, "after 8388608 bytes"));
	store_abort(writer);
	assert_int_equal(ck_files(), 0);
	/* The store fills up during the commit. */
	limit.rlim_cur = old_limit.rlim_cur;
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &limit), 0);
	writer = begin_checkpoint(&store, "vm1", ID_A);
	manifest = write_chunks(writer, "vm1", ID_A, 1);
	limit.rlim_cur = 64;
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &limit), 0);
	error_clear(&err);
	r = store_commit(writer, &manifest, &err);
	setrlimit(RLIMIT_FSIZE, &old_limit);
	assert_int_equal(r, -ENOSPC);
	assert_int_equal(ck_files(), 0);
	manifest_clear(&manifest);
}

static void test_directory_permissions(void **state)
{
	struct store store = ck_directory(), file = { STORE_DIRECTORY, ck_volume };
	struct store_writer *writer = NULL;
	struct ferry_error err = FERRY_ERROR_INIT;

	(void)state;
	save_checkpoint(&store, "vm1", ID_A, 1, 1000);
	assert_int_equal(chmod(ck_dir, 0770), 0);
	assert_find_fails(&store, "vm1", NULL, -EPERM, "chmod");
	assert_int_equal(store_begin(&store, "vm1", ID_B, 0, &writer, NULL), -EPERM);
	assert_int_equal(store_prune(&store, "vm1", NULL), -EPERM);
	assert_int_equal(chmod(ck_dir, 0755), 0);
	assert_found(&store, "vm1", NULL, ID_A);
	ck_fresh_volume(4096);
	assert_int_equal(store_begin(&file, "vm1", ID_B, 0, &writer, &err), -ENOTDIR);
	assert_non_null(strstr(err.text, ck_volume));
	ck_empty_directory();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_directory_newest),
		cmocka_unit_test(test_directory_same_name),
		cmocka_unit_test(test_directory_partial),
		cmocka_unit_test(test_directory_expire),
		cmocka_unit_test(test_directory_crash),
		cmocka_unit_test(test_directory_links),
		cmocka_unit_test(test_directory_damaged),
		cmocka_unit_test(test_directory_no_space),
		cmocka_unit_test(test_directory_permissions),
	};

	return cmocka_run_group_tests_name("store_dir", tests, ck_setup, ck_teardown);
}

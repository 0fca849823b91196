/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The volume store: torn headers, damaged manifests and foreign data. */
#include "lib/checkpoint/store_priv.h"
#include "lib/owner/record.h"
#include "tests/unit/checkpoint/store_kit.h"

static void test_volume_torn(void **state)
{
	struct store store = ck_fresh_volume(VOLUME_BYTES);
	struct counts counts = { 0, 0, "" };

	(void)state;
	/* Begin marks both slots empty; commit writes seq 3 to slot 1. */
	save_checkpoint(&store, "vm1", ID_A, 1, 1000);
	for (off_t offset = 0; offset < 88; offset++) {
		ck_flip(ck_volume, STORE_BLOCK + offset, 0x20);
		if (offset >= 8 && offset < 12) /* a newer layout version */
			assert_find_fails(&store, "vm1", NULL, -EBADMSG, "upgrade Ferry");
		else
			assert_find_fails(&store, "vm1", NULL, -ENOENT, "");
		ck_flip(ck_volume, STORE_BLOCK + offset, 0x20);
		ck_flip(ck_volume, offset, 0x20);
		if (offset < 8 || offset >= 12)
			assert_found(&store, "vm1", NULL,
				     ID_A); /* the older slot does not matter */
		ck_flip(ck_volume, offset, 0x20);
	}
	/* With both slots damaged, the volume is reported but may be overwritten. */
	ck_flip(ck_volume, 20, 1);
	ck_flip(ck_volume, STORE_BLOCK + 20, 1);
	assert_find_fails(&store, "vm1", NULL, -EBADMSG, "damaged");
	assert_int_equal(store_each(&store, "vm1", count_checkpoint, &counts, NULL), 0);
	assert_true(counts.readable == 0 && counts.unreadable == 1);
	assert_int_equal(store_prune(&store, "vm1", NULL), 0);
	save_checkpoint(&store, "vm1", ID_B, 2, 1000);
	assert_found(&store, "vm1", NULL, ID_B);
	/* Each further save replaces the previous one. */
	save_checkpoint(&store, "vm1", ID_C, 3, 1000);
	assert_found(&store, "vm1", NULL, ID_C);
	assert_find_fails(&store, "vm1", ID_B, -ENOENT, "");
	save_checkpoint(&store, "vm1", ID_A, 4, 1000);
	assert_found(&store, "vm1", NULL, ID_A);
	/* Losing either slot does not revive a removed checkpoint. */
	assert_int_equal(store_remove(&store, "vm1", ID_A, NULL), 0);
	for (off_t slot = 0; slot < 2; slot++) {
		ck_flip(ck_volume, slot * STORE_BLOCK + 30, 1);
		assert_find_fails(&store, "vm1", NULL, -ENOENT, "");
		ck_flip(ck_volume, slot * STORE_BLOCK + 30, 1);
	}
}

static void test_volume_manifest(void **state)
{
	struct store store = ck_fresh_volume(VOLUME_BYTES);
	const off_t text = (1 << 20) + CHUNK_BYTES + STORE_BLOCK;

	(void)state;
	save_checkpoint(&store, "vm1", ID_A, 1, 1000);
	ck_flip(ck_volume, text + 50, 1);
	assert_find_fails(&store, "vm1", NULL, -EBADMSG, "damaged");
	assert_int_equal(store_expire(&store, "vm1", "", 9, ID_A, NULL), 0);
	assert_find_fails(&store, "vm1", NULL, -EBADMSG, "damaged");
	ck_flip(ck_volume, text + 50, 1);
	assert_found(&store, "vm1", NULL, ID_A);
	assert_int_equal(truncate(ck_volume, text), 0);
	assert_find_fails(&store, "vm1", NULL, -EBADMSG, "has shrunk");
	assert_int_equal(store_prune(&store, "vm1", NULL), 0);
	assert_find_fails(&store, "vm1", NULL, -ENOENT, "");
}

/* Foreign data anywhere in the first MiB prevents all writes. */
static void test_volume_foreign(void **state)
{
	static const off_t offset[] = { 0, 1024, 4095, 4096, 8191, 8192, 65600, (1 << 20) - 1 };
	struct store_writer *writer = NULL;

	(void)state;
	for (size_t i = 0; i < sizeof offset / sizeof *offset; i++) {
		struct store store = ck_fresh_volume(VOLUME_BYTES);
		struct ferry_error err = FERRY_ERROR_INIT;
		char *before, *after;

		ck_flip(ck_volume, offset[i], 0x53);
		assert_int_equal(io_read_file(ck_volume, VOLUME_BYTES, &before, NULL), 0);
		assert_int_equal(store_begin(&store, "vm1", ID_A, 0, &writer, &err), -EBADMSG);
		assert_non_null(strstr(err.text, "zeros"));
		assert_find_fails(&store, "vm1", NULL, -EBADMSG, "foreign data");
		assert_int_equal(store_prune(&store, "vm1", NULL), 0);
		assert_int_equal(store_remove(&store, "vm1", ID_A, NULL), 0);
		assert_int_equal(io_read_file(ck_volume, VOLUME_BYTES, &after, NULL), 0);
		assert_memory_equal(before, after, VOLUME_BYTES);
		free(before);
		free(after);
	}
}

static void test_volume_no_space(void **state)
{
	struct store store = ck_fresh_volume(VOLUME_BYTES);
	struct store_writer *writer = NULL;
	struct ferry_error err = FERRY_ERROR_INIT;
	struct manifest manifest;
	int r, fd;

	(void)state;
	save_checkpoint(&store, "vm1", ID_A, 1, 1000);
	assert_int_equal(store_begin(&store, "vm1", ID_B, VOLUME_BYTES, &writer, &err), -ENOSPC);
	assert_non_null(strstr(err.text, "have 15728640"));
	assert_found(&store, "vm1", NULL, ID_A); /* the old one is intact */
	error_clear(&err);
	assert_int_equal(store_begin(&store, "vm2", ID_B, 0, &writer, &err), -EEXIST);
	assert_non_null(strstr(err.text, "checkpoint of vm1"));
	assert_found(&store, "vm1", NULL, ID_A);
	/* An overflow does not reach the owner record. */
	ck_flip(ck_volume, VOLUME_BYTES - OWNER_AREA, 0x53);
	memset(block, 'f', CHUNK_BYTES);
	writer = begin_checkpoint(&store, "vm1", ID_B);
	error_clear(&err);
	for (int i = 0; i < (VOLUME_BYTES - OWNER_AREA) / CHUNK_BYTES;
	     i++) /* Exceeds the capacity only by the size of the header area. */
		assert_int_equal(store_put(writer, block, CHUNK_BYTES, &err), 0);
	r = store_prepare(writer, &(struct manifest){ .chunks = NULL }, &err);
	assert_int_equal(r, -ENOSPC);
	store_abort(writer);
	assert_non_null(strstr(err.text, "after 8388608 bytes"));
	ck_flip(ck_volume, VOLUME_BYTES - OWNER_AREA, 0x53);
	fd = open(ck_volume, O_RDONLY | O_CLOEXEC);
	assert_int_equal(io_pread_all(fd, block, OWNER_AREA, VOLUME_BYTES - OWNER_AREA), 0);
	close(fd);
	assert_true(block[0] == 0 && memcmp(block, block + 1, OWNER_AREA - 1) == 0);
	assert_find_fails(&store, "vm1", NULL, -ENOENT, "");
	/* The data fits, but the manifest does not. */
	store = ck_fresh_volume((1 << 20) + CHUNK_BYTES + STORE_BLOCK + OWNER_AREA);
	error_clear(&err);
	assert_int_equal(store_begin(&store, "vm1", ID_A, 0, &writer, &err), 0);
	manifest = write_chunks(writer, "vm1", ID_A, 1);
	assert_int_equal(store_commit(writer, &manifest, &err), -ENOSPC);
	assert_non_null(strstr(err.text, "manifest"));
	manifest_clear(&manifest);
	assert_find_fails(&store, "vm1", NULL, -ENOENT, "");
	store = ck_fresh_volume(2 * CHUNK_BYTES - 1);
	assert_find_fails(&store, "vm1", NULL, -ENOSPC, "too small (2097151 bytes)");
	unlink(ck_volume);
	assert_find_fails(&store, "vm1", NULL, -ENODEV, "cannot open");
	store.path = "/dev/null";
	assert_find_fails(&store, "vm1", NULL, -ENOTBLK, "not a block device");
}

static void test_volume_busy(void **state)
{
	struct store store = ck_fresh_volume(VOLUME_BYTES);
	struct store_writer *writer = begin_checkpoint(&store, "vm1", ID_A), *second = NULL;
	struct ferry_error err = FERRY_ERROR_INIT;
	struct manifest manifest = write_chunks(writer, "vm1", ID_A, 1);

	(void)state;
	assert_int_equal(store_begin(&store, "vm1", ID_B, 0, &second, &err), -EBUSY);
	assert_int_equal(store_prune(&store, "vm1", NULL), 0);
	assert_int_equal(store_remove(&store, "vm1", ID_A, NULL), -EBUSY);
	assert_find_fails(&store, "vm1", NULL, -ENOENT, "");
	assert_int_equal(store_commit(writer, &manifest, NULL), 0);
	manifest_clear(&manifest);
	assert_found(&store, "vm1", NULL, ID_A);
}

static void test_newer_format_is_kept(void **state)
{
	static const char text[] = "{\"format\":3,\"of\":\"a Ferry that is newer than this one\"}";
	struct store store = ck_fresh_volume(VOLUME_BYTES);
	struct store_writer *writer = begin_checkpoint(&store, "vm1", ID_A);

	(void)state;
	assert_int_equal(store_volume_ops.prepare(writer, text, sizeof text - 1, NULL), 0);
	writer->prepared = true;
	assert_int_equal(store_commit(writer, NULL, NULL), 0);
	assert_int_equal(store_expire(&store, "vm1", "", 9, NULL, NULL), 0);
	assert_int_equal(store_begin(&store, "vm1", ID_B, 0, &writer, NULL), -EEXIST);
	assert_find_fails(&store, "vm1", ID_A, -EPROTONOSUPPORT, "format 3");
	assert_int_equal(store_prune(&store, "vm1", NULL), 0); /* checkpoint discard */
	save_checkpoint(&store, "vm1", ID_B, 1, 1000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_newer_format_is_kept), cmocka_unit_test(test_volume_torn),
		cmocka_unit_test(test_volume_manifest),	     cmocka_unit_test(test_volume_foreign),
		cmocka_unit_test(test_volume_no_space),	     cmocka_unit_test(test_volume_busy),
	};

	return cmocka_run_group_tests_name("store_volume", tests, ck_setup, ck_teardown);
}

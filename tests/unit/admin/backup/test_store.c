/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Chains of backups in a real directory: what is verified, and what is pruned. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <glib.h>
#include <stdio.h>
#include <cmocka.h>

#include "lib/admin/backup/store.h"
#include "lib/util/io.h"

#define UUID "11111111-2222-3333-4444-555555555555"

static char *series;

static char *path_of(int sequence, const char *file)
{
	static char path[512];

	g_snprintf(path, sizeof path, "%s/T-%d/%s", series, sequence, file);
	return path;
}

static void add_file(struct backup *backup, const char *name, const void *data, size_t len)
{
	g_autofree char *path = g_build_filename(backup->path, name, NULL);

	assert_int_equal(io_replace_file(path, data, len, 0600), 0);
	assert_int_equal(backup_add_file(backup, name, NULL), 0);
}

/* The image has only a header, with BACKING. Unless that is "", the previous one is the parent. */
static int publish(int sequence, const char *backing)
{
	struct backup backup = { g_build_filename(series, ".new", NULL),
				 { .domain = "vm1",
				   .uuid = UUID,
				   .sequence = (uint64_t)sequence,
				   .time = "T",
				   .ndisks = 1,
				   .disks = { { "vda", 512, backing[0] } } } };
	char header[4096] = "QFI\373\0\0\0\3";
	int r;

	header[14] = 1;
	header[19] = (char)strlen(backing);
	header[30] = 2;
	strcpy(header + 256, backing);
	g_snprintf(backup.manifest.id, NONCE_SIZE, "%032d", sequence);
	if (backing[0]) {
		g_snprintf(backup.manifest.parent, NAME_SIZE, "T-%d", sequence - 1);
		g_snprintf(backup.manifest.parent_id, NONCE_SIZE, "%032d", sequence - 1);
	}
	assert_int_equal(io_make_dirs(backup.path, 0700), 0);
	add_file(&backup, BACKUP_XML, "x", 1);
	add_file(&backup, "vda.qcow2", header, sizeof header);
	r = backup_publish(&backup, NULL);
	g_free(backup.path);
	return r;
}

static void make(int sequence, const char *backing)
{
	assert_int_equal(publish(sequence, backing), 0);
}

static void begin(void)
{
	series = g_dir_make_tmp("ferry-XXXXXX", NULL);
	make(1, "");
	make(2, "../T-1/vda.qcow2");
	make(3, "../T-2/vda.qcow2");
	make(4, "");
}

static void end(void)
{
	io_remove_tree(series);
	g_free(series);
}

static int verify(int sequence)
{
	g_autoptr(GPtrArray) chain = NULL;
	const int r = backup_load_chain(path_of(sequence, ""), &chain, NULL);

	return r < 0 ? r : backup_verify_chain(chain, NULL, NULL);
}

static unsigned int prune(const char *uuid, unsigned int keep)
{
	g_autoptr(GPtrArray) deleted = g_ptr_array_new_with_free_func(g_free);

	assert_int_equal(backup_prune(series, uuid, keep, deleted, NULL), 0);
	return deleted->len;
}

static void test_damage_and_foreign_files_are_found(void **state)
{
	begin();
	assert_int_equal(verify(3), 0);
	io_replace_file(path_of(1, BACKUP_XML), "y", 1, 0600);
	assert_int_equal(verify(3), -EBADMSG);
	make(5, "/etc/shadow");
	assert_int_equal(verify(5), -EBADMSG);
	make(6, "");
	assert_int_equal(prune(UUID, 2), 0);
	assert_int_equal(prune(UUID, 1), 5);
	end();
}

static void test_the_longest_parent_fits_into_a_header(void **state)
{
	const int last = 4 + BACKUP_CHAIN_MAX - 2;
	struct backup_image image = { 0 };
	g_autoptr(GPtrArray) chain = NULL;
	g_auto(GStrv) levels = NULL;
	struct backup_disk disk;

	begin();
	for (int i = 5; i <= last; i++) {
		g_autofree char *backing = g_strdup_printf("../T-%d/vda.qcow2", i - 1);

		make(i, backing);
	}
	assert_int_equal(backup_load_chain(path_of(last, ""), &chain, NULL), 0);
	assert_int_equal(backup_image_open(chain->pdata[0], chain, "vda", &image, NULL), 0);
	levels = g_strsplit(image.name, "'backing'", 0);
	assert_int_equal(g_strv_length(levels), BACKUP_CHAIN_MAX - 1);
	assert_in_range(strlen(image.name) + sizeof disk.target, 0, 1023);
	backup_image_close(&image);
	end();
}

static void test_an_old_latest_fails_the_backup(void **state)
{
	begin();
	assert_int_equal(remove(path_of(1, "../" BACKUP_LATEST)), 0);
	assert_int_equal(io_make_dirs(path_of(1, "../" BACKUP_LATEST), 0700), 0);
	assert_int_equal(publish(5, ""), -EISDIR);
	assert_int_equal(verify(5), 0);
	end();
}

static void test_only_what_nothing_needs_is_pruned(void **state)
{
	begin();
	assert_int_equal(prune(UUID, 2), 0);
	assert_int_equal(prune("another guest", 1), 0);
	io_replace_file(path_of(2, "notes"), "y", 1, 0600);
	assert_int_equal(prune(UUID, 1), 3);
	assert_true(io_file_contains(path_of(2, "notes"), 9, "y"));
	assert_int_equal(verify(4), 0);
	end();
}

static void test_a_renamed_backup_keeps_its_chain(void **state)
{
	g_autofree char *old = NULL;

	begin();
	old = g_strdup(path_of(3, ""));
	assert_int_equal(rename(old, path_of(99, "")), 0);
	assert_int_equal(prune(UUID, 1), 0);
	assert_int_equal(verify(99), 0);
	end();
}

static void test_an_unreadable_parent_prevents_pruning(void **state)
{
	begin();
	io_replace_file(path_of(2, BACKUP_MANIFEST), "{", 1, 0600);
	assert_int_equal(verify(3), -EINVAL);
	assert_int_equal(prune(UUID, 2), 0);
	end();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_damage_and_foreign_files_are_found),
		cmocka_unit_test(test_the_longest_parent_fits_into_a_header),
		cmocka_unit_test(test_an_old_latest_fails_the_backup),
		cmocka_unit_test(test_only_what_nothing_needs_is_pruned),
		cmocka_unit_test(test_a_renamed_backup_keeps_its_chain),
		cmocka_unit_test(test_an_unreadable_parent_prevents_pruning),
	};

	return cmocka_run_group_tests_name("store", tests, NULL, NULL);
}

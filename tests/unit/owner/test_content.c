/* SPDX-License-Identifier: GPL-2.0-or-later */
/* content_probe() on headers that the real tools wrote. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/owner/content.h"
#include "lib/owner/content_size.h"
#include "lib/util/cleanup.h"
#include "lib/util/run.h"
#include "tests/unit/fixture.h"

#define MIB (1024 * 1024)
#define DISK_SIZE (320 * MIB)

/* Probe a sparse disk of BYTES that begins with the fixture NAME. */
static struct content probe(const char *name, off_t bytes)
{
	const char *const argv[] = { "gzip", "-dc", fixture_path(name), NULL };
	ferry_autofclose FILE *disk = tmpfile();
	struct run_result head;
	struct content content;
	char path[32];

	assert_non_null(disk);
	assert_int_equal(run(argv, NULL, deadline_in(60000), &head, NULL), 0);
	assert_int_equal(head.status, 0);
	assert_int_equal(io_write_all(fileno(disk), head.out, head.out_len), 0);
	run_result_clear(&head);
	assert_int_equal(ftruncate(fileno(disk), bytes), 0);
	snprintf(path, sizeof path, "/proc/self/fd/%d", fileno(disk));
	assert_int_equal(content_probe(path, &content, NULL), 0);
	return content;
}

static void test_known_sizes(void **state)
{
	static const struct {
		const char *fixture, *type;
		uint64_t end;
	} disks[] = {
		{ "content/ext4.gz", "ext4", DISK_SIZE },
		{ "content/xfs.gz", "xfs", DISK_SIZE },
		{ "content/btrfs.gz", "btrfs", DISK_SIZE },
		{ "content/vfat.gz", "vfat",
		  DISK_SIZE / (63 * 512) * (63 * 512) }, /* whole tracks */
		{ "content/swap.gz", "swap", DISK_SIZE },
		{ "content/pv.gz", "LVM2_member", DISK_SIZE },
		{ "content/iso.gz", "iso9660", 356352 },
		{ "content/dos.gz", "a partition", DISK_SIZE },
		{ "content/gpt.gz", "gpt", DISK_SIZE },
	};

	(void)state;
	/* Also on a disk that was grown for the owner record, or is too small for its image. */
	for (size_t i = 0; i < sizeof disks / sizeof *disks; i++) {
		for (off_t bytes = DISK_SIZE - 4 * MIB; bytes <= DISK_SIZE + 4 * MIB;
		     bytes += 4 * MIB) {
			struct content content = probe(disks[i].fixture, bytes);

			if (bytes >= DISK_SIZE)
				assert_string_equal(content.type, disks[i].type);
			assert_int_equal(content.end, disks[i].end);
			assert_string_equal(content.unsized, "");
		}
	}
}

static void test_gpt_with_large_sectors(void **state)
{
	static unsigned char head[CONTENT_HEAD];

	(void)state;
	memcpy(head + 4096, "EFI PART", 8);
	head[4096 + 32] = 99; /* the sector of the backup header */
	assert_int_equal(content_size("gpt", head), 100 * 4096);
}

static void test_unknown_size(void **state)
{
	struct content content = probe("content/luks.gz", DISK_SIZE);

	(void)state;
	assert_string_equal(content.unsized, "crypto_LUKS");
}

static void test_unreadable_is_not_empty(void **state)
{
	struct content content;

	(void)state;
	assert_int_equal(content_probe("/dev/null", &content, NULL), -EIO);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_known_sizes),
		cmocka_unit_test(test_gpt_with_large_sectors),
		cmocka_unit_test(test_unknown_size),
		cmocka_unit_test(test_unreadable_is_not_empty),
	};

	return cmocka_run_group_tests_name("content", tests, NULL, NULL);
}

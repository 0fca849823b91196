/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Saving the firmware state, with a file in place of DRBD, and state files beside it. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/checkpoint/store.h"
#include "lib/gate/device.h"
#include "lib/gate/firmware.h"
#include "lib/gate/gate.h"
#include "lib/owner/content.h"
#include "lib/owner/disk.h"
#include "lib/util/blockdev.h"
#include "lib/util/io.h"
#include "lib/util/json.h"
#include "lib/util/run.h"
#include "lib/util/statefile.h"
#include "lib/vm/guest/firmware.h"
#include "lib/vm/guest/guest.h"
#include "lib/vm/virt/hypervisor.h"
#include "tests/unit/wrap.h"

#define UUID "11111111-2222-3333-4444-555555555555"

static const struct firmware_source source = { UUID, { "vars", "missing/tpm" } };
static enum gate_state gate_state;
static char flushed[64];
static int replicators;
static bool is_pending;
static bool is_drained;

WRAP(int, gate_get_info, const struct gate_device *gate, struct gate_info *ret_info,
     struct ferry_error *err)
{
	*ret_info = (struct gate_info){ .state = gate_state,
					.major = gate_state == GATE_CLOSED ? 0 : 147,
					.suspended = is_drained };
	return 0;
}

WRAP(int, blockdev_path, unsigned int major, unsigned int minor, char *ret_path, size_t size)
{
	g_strlcpy(ret_path, "drbd", size);
	return 0;
}

WRAP(int, fsync, int fd)
{
	g_autofree char *link = g_strdup_printf("/proc/self/fd/%d", fd);
	g_autofree char *path = g_file_read_link(link, NULL);

	g_strlcat(flushed, g_str_has_suffix(path, "/vars") ? "file " : "directory ",
		  sizeof flushed);
	return __real_fsync(fd);
}

WRAP(char *, statefile_path, const struct statefile *file, const char *key, struct ferry_error *err)
{
	return g_strconcat(key, file->suffix, NULL);
}

WRAP(int, statefile_write_len, const struct statefile *file, const char *key, const char *text,
     size_t len, struct ferry_error *err)
{
	g_autofree char *path = __wrap_statefile_path(file, key, err);

	return io_replace_file(path, text, len, 0600);
}

/* The files are pending, but /run is full. */
WRAP(int, statefile_read_json, const struct statefile *file, const char *key,
     struct json_object **ret_obj, struct ferry_error *err)
{
	*ret_obj = json_object_new_object();
	json_add_string(*ret_obj, "uuid", UUID);
	json_add_string(*ret_obj, "nvram", "vars");
	return 0;
}

WRAP(int, statefile_write_json, const struct statefile *file, const char *key,
     struct json_object *obj, struct ferry_error *err)
{
	return -ENOSPC;
}

WRAP(int, statefile_remove, const struct statefile *file, const char *key, struct ferry_error *err)
{
	is_pending = false;
	return 0;
}

WRAP(bool, virt_status_active, const char *domain, struct domstatus *ret_status)
{
	*ret_status = (struct domstatus){ .state = VIRT_RUNNING,
					  .meta.state = RUN_META_RUNNING,
					  .gate = "r0",
					  .firmware.nvram = "vars" };
	return true;
}

WRAP(int, run_checked, const char *const argv[], struct ferry_deadline deadline, char **ret_out,
     struct ferry_error *err)
{
	replicators++;
	return 0;
}

static void put(const char *path, const char *text)
{
	assert_int_equal(io_replace_file(path, text, strlen(text), 0600), 0);
}

static void assert_file(const char *path, const char *expected)
{
	g_autofree char *text = NULL;

	assert_int_equal(io_read_file(path, 100, &text, NULL), 0);
	assert_string_equal(text, expected);
}

static void test_saved_files_are_flushed(void **state)
{
	int fd = open("drbd", O_RDWR | O_CREAT | O_DIRECT | O_CLOEXEC, 0600);

	if (fd < 0)
		skip(); /* tmpfs has no O_DIRECT before Linux 6.6 */
	assert_int_equal(ftruncate(fd, FIRMWARE_OFFSET + FIRMWARE_SLOTS), 0);
	close(fd);
	gate_state = GATE_OPEN;
	put("vars", "new");
	/* The second time, the replica is the same already, as after a migration. */
	for (int i = 0; i < 2; i++) {
		flushed[0] = '\0';
		assert_int_equal(gate_firmware_save("r0", &source, NULL), 0);
		assert_string_equal(flushed, "file directory ");
	}
}

static void test_replaced_file_is_kept(void **state)
{
	if (access("drbd", F_OK) < 0)
		skip();
	put("vars", "newer");
	assert_int_equal(firmware_install("r0", UUID, &(struct domxml_firmware){ .nvram = "vars" },
					  NULL),
			 0);
	assert_file("vars", "new");
	assert_file(UUID ".804f51f71254c408.nvram", "newer");
}

static void test_each_unsaved_copy_is_kept(void **state)
{
	gate_state = GATE_CLOSED;
	put("vars", "first");
	gate_replicator_stop("r0", deadline_in(60000));
	put("vars", "second");
	gate_replicator_stop("r0", deadline_in(60000));
	assert_file(UUID ".nvram.1", "first");
	assert_file(UUID ".nvram", "second");
}

static void test_replicator_starts_without_pending_file(void **state)
{
	assert_int_equal(firmware_start_replicator("r0", "vm1", deadline_in(60000), NULL), 0);
	assert_int_equal(replicators, 1);
}

#define MINOR 99999
#define OLD_OFFSET (2 * OWNER_AREA)

static int writes_to_crash; /* counted down in the child that relocates */

/* The C library's headers choose among these names. */
#define WRAP_OPEN(name) \
	int __wrap_##name(const char *path, int flags); \
	int __wrap_##name(const char *path, int flags) \
	{ \
		if (strcmp(path, "/dev/drbd" G_STRINGIFY(MINOR)) == 0) \
			return openat(AT_FDCWD, "grown", O_RDWR | O_CLOEXEC); \
		return openat(AT_FDCWD, path, flags, 0600); \
	}
WRAP_OPEN(open)
WRAP_OPEN(open64)
WRAP_OPEN(__open_2)
WRAP_OPEN(__open64_2)

/* A crash spoils all that was being written. */
WRAP(int, io_pwrite_all, int fd, const void *buf, size_t len, off_t offset)
{
	g_autofree char *junk = NULL;

	if (writes_to_crash == 0 || --writes_to_crash > 0)
		return __real_io_pwrite_all(fd, buf, len, offset);
	junk = g_strnfill(len, 'x');
	__real_io_pwrite_all(fd, junk, len, offset);
	return -EIO;
}

/* Only BLKZEROOUT is used. */
int __wrap_ioctl(int fd, unsigned long request, const uint64_t *range);
int __wrap___ioctl_time64(int fd, unsigned long request, const uint64_t *range)
	__attribute__((alias("__wrap_ioctl")));

int __wrap_ioctl(int fd, unsigned long request, const uint64_t *range)
{
	g_autofree char *zeros = g_malloc0(range[1]);

	return __real_io_pwrite_all(fd, zeros, range[1], (off_t)range[0]);
}

static struct content content;

WRAP(int, content_probe, const char *path, struct content *ret_content, struct ferry_error *err)
{
	*ret_content = content;
	return 0;
}

/* The record and the firmware state are written SEQ times. Returns the volume's descriptor. */
static int given_grown_volume(unsigned int seq, off_t growth)
{
	g_autofree char *area = g_malloc0(OWNER_AREA);
	int fd = open("grown", O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

	for (unsigned int i = 1; i <= seq; i++) {
		struct owner_record owner = { .seq = i,
					      .resource = "r0",
					      .domain = "vm1",
					      .uuid = UUID,
					      .epoch = i,
					      .node = "node1" };
		size_t offset;

		snprintf(owner.nonce, sizeof owner.nonce, "%032x", i);
		assert_int_equal(owner_encode(&owner, area + i % 2 * OWNER_SLOT, &offset, NULL), 0);
		firmware_encode(&(struct firmware_state){ .seq = i }, UUID,
				area + FIRMWARE_OFFSET + i % 2 * FIRMWARE_SLOT, NULL);
	}
	assert_int_equal(io_pwrite_all(fd, area, OWNER_AREA, OLD_OFFSET), 0);
	assert_int_equal(ftruncate(fd, OLD_OFFSET + OWNER_AREA + growth), 0);
	return fd;
}

static void assert_survives(unsigned int seq, off_t growth, int crash)
{
	g_autofree char *area = g_malloc(OWNER_AREA);
	const int fd = given_grown_volume(seq, growth);
	struct owner_record owner;

	writes_to_crash = crash;
	owner_disk_relocate(MINOR, OLD_OFFSET, true, deadline_never(), NULL);
	writes_to_crash = 0;
	assert_int_equal(owner_disk_recover(MINOR, "r0", OLD_OFFSET, deadline_never(), NULL), 0);
	assert_int_equal(io_pread_all(fd, area, OWNER_AREA, OLD_OFFSET + growth), 0);
	assert_int_equal(owner_decode(area, &owner, NULL, 0), OWNER_VALID);
	assert_int_equal(owner.epoch, seq);
	assert_int_equal(firmware_decode(area + FIRMWARE_OFFSET, UUID).seq, seq);
	close(fd);
}

static void test_interrupted_relocation(void **state)
{
	static const off_t growth_kib[] = { 1, 4, 6, 8, 16, 504, 520, 1024 };

	for (size_t i = 0; i < G_N_ELEMENTS(growth_kib); i++)
		for (unsigned int seq = 2; seq <= 3; seq++)
			for (int crash = 0; crash <= 6; crash++)
				assert_survives(seq, growth_kib[i] * 1024, crash);
}

static bool erases_old_area(struct content data, bool hidden)
{
	const int fd = given_grown_volume(2, OLD_OFFSET);
	struct owner_record owner;
	char slots[OWNER_SLOTS];

	content = data;
	assert_int_equal(owner_disk_relocate(MINOR, OLD_OFFSET, hidden, deadline_never(), NULL), 0);
	content = (struct content){ 0 };
	assert_int_equal(io_pread_all(fd, slots, sizeof slots, OLD_OFFSET), 0);
	close(fd);
	return owner_decode(slots, &owner, NULL, 0) != OWNER_VALID;
}

static void test_old_area_is_erased_unless_in_use(void **state)
{
	assert_true(erases_old_area((struct content){ .end = OLD_OFFSET }, false));
	assert_false(erases_old_area((struct content){ .end = OLD_OFFSET + OWNER_AREA }, false));
	assert_true(erases_old_area((struct content){ .unsized = "crypto_LUKS" }, true));
}

static void test_revocation_spares_guest_data(void **state)
{
	const int fd = given_grown_volume(2, 0);
	struct owner_record owner;
	char slots[OWNER_SLOTS];

	assert_int_equal(io_pwrite_all(fd, "data", 5, OLD_OFFSET + OWNER_SLOT), 0);
	assert_int_equal(owner_disk_revoke(MINOR, deadline_never(), NULL), 0);
	assert_int_equal(io_pread_all(fd, slots, sizeof slots, OLD_OFFSET), 0);
	assert_string_equal(slots + OWNER_SLOT, "data");
	assert_int_equal(owner_decode(slots, &owner, NULL, 0), OWNER_VALID);
	assert_int_equal(owner.epoch, 3);
	close(fd);
}

static int sizes_error;

/* The sizes that the gate has had. */
WRAP(int, statefile_read, const struct statefile *file, const char *key, char **ret_text,
     size_t *ret_len, struct ferry_error *err)
{
	if (sizes_error)
		return sizes_error;
	*ret_text = g_strdup_printf("%d\n", OLD_OFFSET / 512);
	return 0;
}

WRAP(int, statefile_write, const struct statefile *file, const char *key, const char *text,
     struct ferry_error *err)
{
	is_pending = g_str_has_suffix(file->dir, "/firmware");
	return is_pending ? 0 : -EIO;
}

WRAP(bool, statefile_exists, const struct statefile *file, const char *key)
{
	return strcmp(file->dir, STATEFILE_RUN "/firmware") == 0 && is_pending;
}

static void test_files_stay_pending_under_a_running_guest(void **state)
{
	gate_state = GATE_OPEN;
	gate_replicator_interrupt("r0", deadline_in(60000));
	assert_true(is_pending);
	gate_state = GATE_CLOSED;
	gate_replicator_interrupt("r0", deadline_in(60000));
	assert_false(is_pending);
}

static void test_last_copy_is_repeated_after_a_drain(void **state)
{
	if (access("drbd", F_OK) < 0)
		skip();
	put("vars", "last");
	gate_state = GATE_OPEN;
	is_pending = is_drained = true;
	gate_replicator_stop("r0", deadline_in(400));
	is_drained = false;
	assert_true(is_pending);
	gate_state = GATE_OPEN_SUSPENDED; /* the drain could not be ended */
	gate_replicator_stop("r0", deadline_in(60000));
	assert_false(is_pending);
	put("vars", "older");
	firmware_install("r0", UUID, &(struct domxml_firmware){ .nvram = "vars" }, NULL);
	assert_file("vars", "last");
}

static void test_note_does_not_outlast_a_closed_gate(void **state)
{
	const struct drbd_conf conf = { .resource = "r0", .nvolumes = 1, .minors = { MINOR } };

	gate_state = GATE_CLOSED;
	is_pending = true;
	gate_open(&conf, deadline_in(60000), NULL);
	assert_false(is_pending);
}

static void test_record_is_found_before_relocation(void **state)
{
	const struct gate_device gate = { .minor = MINOR, .sectors = 2 * OLD_OFFSET / 512 };
	struct owner_record owner;

	close(given_grown_volume(2, OLD_OFFSET));
	assert_int_equal(gate_find_owner("r0", &gate, deadline_never(), &owner, NULL), 1);
	assert_int_equal(owner.epoch, 2);
}

static void test_unreadable_sizes(void **state)
{
	const struct gate_device gate = { .minor = MINOR, .sectors = OLD_OFFSET / 512 };

	sizes_error = -EIO;
	close(given_grown_volume(2, 0));
	assert_int_equal(gate_recover_owner("r0", &gate, deadline_never(), NULL), 0);
	close(given_grown_volume(2, OLD_OFFSET));
	assert_int_equal(gate_recover_owner("r0", &gate, deadline_never(), NULL), -EIO);
	sizes_error = 0;
}

static void test_checkpoint_volume_grows(void **state)
{
	const struct guest_ctx ctx = { .resource = "r0",
				       .owner_minor = MINOR,
				       .owner_in_store = true,
				       .deadline = deadline_never() };
	const struct run_meta meta = { .state = RUN_META_NONE };
	const int fd = given_grown_volume(2, 0);

	for (int i = 2; i <= 4; i++) {
		struct owner_record owner;
		bool found = false;

		assert_int_equal(guest_read_owner(&ctx, &meta, &found, &owner, NULL), 0);
		assert_true(found);
		assert_int_equal(owner.epoch, 2);
		assert_int_equal(ftruncate(fd, i * OLD_OFFSET), 0);
		assert_int_equal(store_has_owner(MINOR, UUID, ctx.deadline), 1);
	}
	close(fd);
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_saved_files_are_flushed),
		cmocka_unit_test(test_replaced_file_is_kept),
		cmocka_unit_test(test_each_unsaved_copy_is_kept),
		cmocka_unit_test(test_replicator_starts_without_pending_file),
		cmocka_unit_test(test_files_stay_pending_under_a_running_guest),
		cmocka_unit_test(test_last_copy_is_repeated_after_a_drain),
		cmocka_unit_test(test_note_does_not_outlast_a_closed_gate),
		cmocka_unit_test(test_interrupted_relocation),
		cmocka_unit_test(test_old_area_is_erased_unless_in_use),
		cmocka_unit_test(test_revocation_spares_guest_data),
		cmocka_unit_test(test_record_is_found_before_relocation),
		cmocka_unit_test(test_checkpoint_volume_grows),
		cmocka_unit_test(test_unreadable_sizes),
	};
	char dir[] = "/tmp/ferry-test-firmware.XXXXXX";
	int failed;

	if (!mkdtemp(dir) || chdir(dir) < 0)
		return 1;
	failed = cmocka_run_group_tests_name("gate_firmware", tests, NULL, NULL);
	io_remove_tree(dir);
	return failed;
}

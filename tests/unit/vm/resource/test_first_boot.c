/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The first boot behind a gate takes the firmware state from the node that has it. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/drbd/drbd.h"
#include "lib/owner/firmware_slot.h"
#include "lib/util/statefile.h"
#include "lib/vm/resource/endpoint.h"
#include "lib/vm/resource/first_boot.h"
#include "lib/vm/virt/store.h"
#include "tests/unit/wrap.h"

#define UUID "11111111-2222-3333-4444-555555555555"

static char dir[] = "/var/tmp/test_first_boot.XXXXXX";
static char disk[sizeof dir + 8];
static struct domxml def = { .name = "vm1", .uuid = UUID };
static const char *theirs, *their_copy; /* node2's TPM state; NULL if it has none */
static bool online, has_consent;

WRAP(bool, statefile_exists, const struct statefile *file, const char *key)
{
	return has_consent;
}

WRAP(int, statefile_remove, const struct statefile *file, const char *key, struct ferry_error *err)
{
	has_consent = false;
	return 0;
}

WRAP(int, drbd_device_limits, int minor, uint64_t *ret_bytes, unsigned int *ret_logical_block,
     struct ferry_error *err)
{
	*ret_bytes = 2 * OWNER_AREA;
	return 0;
}

WRAP(int, drbd_backing_disk, const char *resource, int volume, struct ferry_deadline deadline,
     char *ret_path, size_t size, struct ferry_error *err)
{
	g_strlcpy(ret_path, disk, size);
	return 0;
}

WRAP(int, cluster_get_membership, struct ferry_deadline deadline,
     struct cluster_membership *ret_members, struct ferry_error *err)
{
	*ret_members = (struct cluster_membership){ true, online ? 2 : 1, { "node1", "node2" } };
	return 0;
}

WRAP(const char *, cluster_node_of_host, const struct cluster_membership *members, const char *host,
     struct ferry_deadline deadline, char buf[NAME_SIZE])
{
	return host;
}

WRAP(int, vm_endpoint_open, const struct endpoint *endpoint, struct virt_conn **ret_conn,
     struct ferry_error *err)
{
	return 0;
}

WRAP(int, virt_read_file, struct virt_conn *conn, const char *path, size_t max, GBytes **ret_bytes,
     struct ferry_error *err)
{
	const char *text = g_str_has_suffix(path, ".tpm") ? their_copy : theirs;

	*ret_bytes = text ? g_bytes_new(text, strlen(text)) : NULL;
	return 0;
}

static void write_area(const void *buf, size_t len, off_t offset)
{
	ferry_autoclose int fd = open(disk, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

	assert_int_equal(ftruncate(fd, 2 * OWNER_AREA), 0);
	assert_int_equal(pwrite(fd, buf, len, OWNER_AREA + offset), len);
}

static int set_up(void **state)
{
	theirs = their_copy = "keys";
	online = true;
	unlink(def.firmware.tpm);
	write_area("", 0, 0);
	return 0;
}

/* OURS is what this node has afterwards, or NULL. */
static void expect_fetch(int result, const char *ours)
{
	const struct vm_opts opts = { .node = "node1",
				      .transport = "tcp",
				      .hypervisor = "qemu:///system",
				      .deadline = deadline_in(60000) };
	const struct vm_ctx vm = { .opts = &opts,
				   .domain = "vm1",
				   .conf = { .nhosts = 2, .hosts = { "node1", "node2" } } };
	struct ferry_error err = FERRY_ERROR_INIT;
	g_autofree char *text = NULL;

	assert_int_equal(vm_fetch_first_firmware(&vm, &def, &err), result);
	g_file_get_contents(def.firmware.tpm, &text, NULL, NULL);
	assert_int_equal(g_strcmp0(text, ours), 0);
}

static void test_state_is_fetched(void **state)
{
	their_copy = NULL; /* it may be a link */
	expect_fetch(-EAGAIN, NULL);
	their_copy = theirs;
	expect_fetch(0, "keys");
	expect_fetch(0, "keys");
	theirs = their_copy = "other";
	expect_fetch(-ENOTUNIQ, "keys");
}

static void test_absent_node_needs_consent(void **state)
{
	expect_fetch(0, "keys");
	online = false;
	expect_fetch(-EAGAIN, "keys");
	has_consent = true;
	expect_fetch(0, "keys");
	expect_fetch(-EAGAIN, "keys");
}

static void test_unreadable_disk(void **state)
{
	assert_int_equal(unlink(disk), 0);
	expect_fetch(-ENOENT, NULL);
}

static void test_new_guest(void **state)
{
	theirs = NULL;
	expect_fetch(0, NULL);
	online = false;
	expect_fetch(-EAGAIN, NULL);
}

static void test_guest_that_has_run(void **state)
{
	struct owner_record owner = { .resource = "r0",
				      .domain = "vm1",
				      .uuid = UUID,
				      .epoch = 1,
				      .nonce = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa",
				      .node = "node2" };
	char slot[OWNER_SLOT];
	size_t offset;

	assert_int_equal(owner_encode(&owner, slot, &offset, NULL), 0);
	write_area(slot, sizeof slot, (off_t)offset);
	expect_fetch(0, NULL);
}

static void test_converted_guest(void **state)
{
	ferry_cleanup(firmware_state_clear) struct firmware_state replica = { .seq = 2 };
	g_autofree char *slot = g_malloc0(FIRMWARE_SLOT);

	replica.files[FIRMWARE_TPM] = g_bytes_new("keys", 4);
	assert_true(firmware_encode(&replica, UUID, slot, NULL) > 0);
	write_area(slot, FIRMWARE_SLOT, FIRMWARE_OFFSET);
	expect_fetch(0, NULL);
}

static int make_dir(void **state)
{
	if (!mkdtemp(dir))
		return -1;
	g_snprintf(disk, sizeof disk, "%s/disk", dir);
	g_snprintf(def.firmware.tpm, sizeof def.firmware.tpm, "%s/state", dir);
	return 0;
}

static int remove_dir(void **state)
{
	unlink(def.firmware.tpm);
	unlink(disk);
	return rmdir(dir);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_state_is_fetched, set_up),
		cmocka_unit_test_setup(test_absent_node_needs_consent, set_up),
		cmocka_unit_test_setup(test_unreadable_disk, set_up),
		cmocka_unit_test_setup(test_new_guest, set_up),
		cmocka_unit_test_setup(test_guest_that_has_run, set_up),
		cmocka_unit_test_setup(test_converted_guest, set_up),
	};

	return cmocka_run_group_tests(tests, make_dir, remove_dir);
}

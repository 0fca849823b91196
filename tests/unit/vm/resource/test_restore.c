/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which checkpoints a start passes to libvirt. The store and the signatures are real; libvirt, the
 * authkey and the disk are simulated.
 */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/mman.h>

#include <cmocka.h>

#include "lib/catalog/command.h"
#include "lib/checkpoint/image.h"
#include "lib/checkpoint/keyring.h"
#include "lib/checkpoint/store_io.h"
#include "lib/drbd/drbd.h"
#include "lib/owner/disk.h"
#include "lib/util/io.h"
#include "lib/util/secret.h"
#include "lib/vm/resource/checkpoint.h"
#include "lib/vm/virt/host_info.h"
#include "lib/vm/virt/save.h"
#include "tests/unit/checkpoint/checkpoints.h"
#include "tests/unit/wrap.h"

#define DOMAIN "test-vm-restore"
#define UUID_2 "22222222-2222-3333-4444-555555555555"
#define AUTHKEY "the authkey of this cluster"
#define IMAGE_BYTES 5000
#define EPOCH 5

static const char *authkey;
static struct owner_record on_disk;
static size_t received; /* by libvirt */
static int owner_error; /* of guest_read_owner() */
static int read_error; /* of the next read only */

/* Nothing is cached. */
WRAP(int, mincore, void *start, size_t len, unsigned char *resident)
{
	return -1;
}

WRAP(int, store_io_read, int fd, void *buf, size_t len, uint64_t offset)
{
	const int r = read_error;

	read_error = 0;
	return r < 0 ? r : io_pread_all(fd, buf, len, (off_t)offset);
}

WRAP(int, secret_read, const char *path, struct secret *ret_secret, struct ferry_error *err)
{
	*ret_secret = (struct secret){ (unsigned char *)strdup(authkey), strlen(authkey) };
	return 0;
}

WRAP(int, drbd_device_limits, int minor, uint64_t *ret_bytes, unsigned int *ret_logical_block,
     struct ferry_error *err)
{
	*ret_bytes = 1 << 26;
	*ret_logical_block = 512;
	return 0;
}

WRAP(int, drbd_backing_disk, const char *resource, int volume, struct ferry_deadline deadline,
     char *ret_path, size_t size, struct ferry_error *err)
{
	snprintf(ret_path, size, "/dev/below");
	return 0;
}

WRAP(int, owner_disk_peek, const char *disk, uint64_t bytes, struct ferry_deadline deadline,
     struct owner_reading *ret_record, struct ferry_error *err)
{
	ret_record->state = OWNER_VALID;
	ret_record->owner = on_disk;
	return 0;
}

WRAP(int, virt_get_host_info, struct virt_conn *conn, struct virt_host_info *ret_host,
     struct ferry_error *err)
{
	*ret_host = (struct virt_host_info){ .qemu = 9000000, .libvirt = 9000000 };
	return 0;
}

WRAP(int, virt_restore_begin, struct virt_conn *conn, struct ferry_deadline deadline,
     struct virt_restore **ret_restore, struct ferry_error *err)
{
	return 0;
}

WRAP(int, virt_restore_write, void *arg, const void *buf, size_t len)
{
	received += len;
	return 0;
}

WRAP(int, virt_restore_end, struct virt_restore *restore, bool complete, struct ferry_error *err)
{
	return complete ? 0 : -ECANCELED;
}

/* ARG counts the bytes that are left. */
static ssize_t read_memory(void *arg, void *buf, size_t len, struct ferry_error *err)
{
	size_t *left = arg, n = len < *left ? len : *left;

	memset(buf, 'x', n);
	*left -= n;
	return (ssize_t)n;
}

/* Save the guest in EPOCH, signed with SECRET. TAMPER, if given, then changes the manifest. */
static void given_checkpoint(const char *secret, void (*tamper)(struct manifest *manifest))
{
	const struct store store = ck_directory();
	struct manifest manifest = ck_manifest(DOMAIN, ID_A, EPOCH);
	size_t left = IMAGE_BYTES;
	struct signing_key key;
	const struct image_source source = { read_memory, &left };
	const struct image_opts opts = { .mac = &key.chunks };
	struct store_writer *writer;

	ck_empty_directory();
	strcpy(manifest.nonce, ID_B);
	authkey = secret;
	assert_int_equal(keyring_choose(&manifest, deadline_never(), &key, NULL), 0);
	assert_int_equal(store_begin(&store, DOMAIN, ID_A, 0, &writer, NULL), 0);
	assert_int_equal(image_pack(&source, &opts, writer, &manifest, NULL), 0);
	assert_int_equal(signature_sign(&key, &manifest, NULL), 0);
	if (tamper)
		tamper(&manifest);
	assert_int_equal(store_commit(writer, &manifest, NULL), 0);
	manifest_clear(&manifest);

	authkey = AUTHKEY;
	on_disk = (struct owner_record){ .epoch = EPOCH, .uuid = UUID_1, .nonce = ID_B };
}

/* Start the guest with UUID. Unless the result is 0, libvirt must not have seen a single byte. */
static void assert_start(const char *uuid, int expected)
{
	const struct vm_opts opts = { .gate = "r0",
				      .store = ck_dir,
				      .stale_fails = true,
				      .deadline = deadline_never() };
	struct vm_ctx vm = { .opts = &opts, .domain = DOMAIN, .conf.resource = "r0" };
	struct remote_checkpoint remote = { .found = false };
	struct ferry_error err = FERRY_ERROR_INIT;
	struct resume_policy policy;
	bool restored;

	strcpy(remote.uuid, uuid);
	received = 0;
	assert_int_equal(vm_checkpoint_start(&vm, &remote, &restored, &policy, &err), expected);
	assert_int_equal(restored, expected == 0);
	assert_int_equal(received, expected == 0 ? IMAGE_BYTES : 0);
}

static void test_genuine(void **state)
{
	given_checkpoint(AUTHKEY, NULL);
	assert_start(UUID_1, 0);
}

static void remove_signature(struct manifest *manifest)
{
	manifest->signature[0] = '\0';
}

static void raise_epoch(struct manifest *manifest)
{
	manifest->epoch++;
}

static void test_forged(void **state)
{
	/* The data is genuine, so only the signature reveals this replay. */
	given_checkpoint(AUTHKEY, raise_epoch);
	on_disk.epoch++;
	assert_start(UUID_1, -EBADMSG);

	given_checkpoint(AUTHKEY, remove_signature);
	assert_start(UUID_1, -EBADMSG);
	given_checkpoint("the authkey of another cluster", NULL);
	assert_start(UUID_1, -EBADMSG);
}

static void test_foreign(void **state)
{
	given_checkpoint(AUTHKEY, NULL);
	assert_start(UUID_2, -EINVAL);
}

/* The guest has run since it was saved. */
static void test_replayed(void **state)
{
	given_checkpoint(AUTHKEY, NULL);
	on_disk = (struct owner_record){ .epoch = EPOCH + 1, .uuid = UUID_1, .nonce = ID_C };
	assert_start(UUID_1, -ESTALE);
}

WRAP(int, guest_read_owner, const struct guest_ctx *ctx, const struct run_meta *meta,
     bool *ret_found, struct owner_record *ret_owner, struct ferry_error *err)
{
	*ret_found = on_disk.epoch > 0;
	*ret_owner = on_disk;
	return owner_error;
}

/* Returns the number of bytes that libvirt has seen. */
static size_t start_without_gate(int expected)
{
	const struct vm_opts opts = { .store = ck_dir, .deadline = deadline_never() };
	struct vm_ctx vm = { .opts = &opts, .domain = DOMAIN, .guest.owner_in_store = true };
	const struct remote_checkpoint remote = { .uuid = UUID_1 };
	struct resume_policy policy;
	bool restored;

	received = 0;
	assert_int_equal(vm_checkpoint_start(&vm, &remote, &restored, &policy, NULL), expected);
	return received;
}

/* Even a paused restore would overwrite the TPM state. */
static void test_no_restore_without_proof(void **state)
{
	given_checkpoint(AUTHKEY, NULL);
	assert_int_equal(start_without_gate(0), IMAGE_BYTES);
	owner_error = -EINVAL; /* which must not lead to a boot either */
	assert_int_equal(start_without_gate(-EIO), 0);
	owner_error = 0;
	strcpy(on_disk.nonce, ID_C);
	assert_int_equal(start_without_gate(-EKEYREJECTED), 0);
	on_disk.epoch = 0;
	assert_int_equal(start_without_gate(0), 0);
}

static void test_passing_io_error(void **state)
{
	given_checkpoint(AUTHKEY, NULL);
	read_error = -EIO;
	assert_start(UUID_1, 0);
	assert_int_equal(read_error, 0);
}

WRAP(int, ferryd_run_locate, const char *domain, struct ferry_deadline deadline,
     struct catalog_location *ret, size_t max, size_t *ret_n, struct cluster_membership *ret_silent,
     struct ferry_error *err)
{
	*ret = (struct catalog_location){ .node = "node2",
					  .entry = { .domain = DOMAIN, .id = ID_A } };
	*ret_n = 1;
	return 0;
}

/* The replica's files are empty. */
WRAP(int, ferryd_run_fetch, const struct catalog_location *location, const char *dir,
     struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *data = g_strdup_printf("%s/" DOMAIN "." ID_A ".ram", dir);
	g_autofree char *manifest = g_strdup_printf("%s/" DOMAIN "." ID_A ".json", dir);

	assert_int_equal(io_replace_file(data, "", 0, 0600), 0);
	return mock() ? io_replace_file(manifest, "", 0, 0600) : -EREMOTEIO;
}

static void test_kept_until_replica_arrives(void **state)
{
	const struct vm_opts opts = { .node = "node1", .store = ck_dir, .stale_fails = true };
	const struct vm_ctx vm = { .opts = &opts, .domain = DOMAIN };

	given_checkpoint(AUTHKEY, NULL);
	will_return(__wrap_ferryd_run_fetch, false);
	assert_int_equal(remote_checkpoint_fetch_id(&vm, ID_A, NULL), -EREMOTEIO);
	assert_start(UUID_1, 0);
	will_return(__wrap_ferryd_run_fetch, true);
	assert_int_equal(remote_checkpoint_fetch_id(&vm, ID_A, NULL), 0);
	assert_start(UUID_1, -EBADMSG);
	assert_int_equal(ck_files(), 2);
}

/* With on_stale=boot. Returns 1 if the guest was restored, 0 if it would boot, or -errno. */
static int start_or_boot(unsigned int unsearched)
{
	const struct vm_opts opts = { .gate = "r0", .store = ck_dir, .deadline = deadline_never() };
	struct vm_ctx vm = { .opts = &opts, .domain = DOMAIN, .conf.resource = "r0" };
	const struct remote_checkpoint remote = { .uuid = UUID_1, .unsearched = unsearched };
	struct resume_policy policy;
	bool restored;
	int r = vm_checkpoint_start(&vm, &remote, &restored, &policy, NULL);

	return r < 0 ? r : restored;
}

static void test_unsearched_peer(void **state)
{
	given_checkpoint(AUTHKEY, NULL);
	on_disk.saved = true;
	g_strlcpy(on_disk.checkpoint.store, ck_dir, sizeof on_disk.checkpoint.store);
	assert_int_equal(start_or_boot(1), 1);
	ck_empty_directory();
	assert_int_equal(start_or_boot(1), -EAGAIN);
	assert_int_equal(start_or_boot(2), 0);
	on_disk.saved = false;
	assert_int_equal(start_or_boot(1), 0);
}

static void test_stale_file_handle(void **state)
{
	given_checkpoint(AUTHKEY, NULL);
	read_error = -ESTALE;
	assert_int_equal(start_or_boot(0), -EREMOTEIO);
	assert_int_equal(start_or_boot(0), 1);
}

/* Save what a migration has left behind, later than the original. ORIGIN was restored first. */
static void save_leftover(const char *id, const char *origin)
{
	const struct store store = ck_directory();
	struct manifest manifest = ck_manifest(DOMAIN, id, EPOCH);
	size_t left = IMAGE_BYTES / 2;
	struct signing_key key;
	const struct image_source source = { read_memory, &left };
	const struct image_opts opts = { .mac = &key.chunks };
	struct store_writer *writer;

	manifest.nonce[0] = '\0';
	manifest.made_ms++;
	assert_int_equal(keyring_choose(&manifest, deadline_never(), &key, NULL), 0);
	assert_int_equal(store_begin(&store, DOMAIN, id, 0, &writer, NULL), 0);
	assert_int_equal(image_pack(&source, &opts, writer, &manifest, NULL), 0);
	assert_int_equal(signature_sign(&key, &manifest, NULL), 0);
	assert_int_equal(store_commit(writer, &manifest, NULL), 0);
	assert_int_equal(store_supersede(&store, &manifest, origin, NULL), 0);
	manifest_clear(&manifest);
}

static void test_original_outlasts_leftover(void **state)
{
	given_checkpoint(AUTHKEY, NULL);
	save_leftover(ID_B, "");
	save_leftover(ID_C, ID_B);
	assert_int_equal(ck_files(), 4);
	assert_start(UUID_1, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_genuine),
		cmocka_unit_test(test_forged),
		cmocka_unit_test(test_foreign),
		cmocka_unit_test(test_replayed),
		cmocka_unit_test(test_no_restore_without_proof),
		cmocka_unit_test(test_passing_io_error),
		cmocka_unit_test(test_kept_until_replica_arrives),
		cmocka_unit_test(test_unsearched_peer),
		cmocka_unit_test(test_stale_file_handle),
		cmocka_unit_test(test_original_outlasts_leftover),
	};

	return cmocka_run_group_tests_name("restore", tests, ck_setup, ck_teardown);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Locating remote checkpoints, and checking them against the local owner record. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/catalog/command.h"
#include "lib/drbd/drbd.h"
#include "lib/owner/disk.h"
#include "lib/util/ocf.h"
#include "lib/vm/resource/remote_checkpoint.h"

#define UUID "11111111-2222-3333-4444-555555555555"
#define RUN "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define OTHER "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"

int __wrap_drbd_device_limits(int minor, uint64_t *ret_bytes, unsigned int *ret_logical_block,
			      struct ferry_error *err);
int __wrap_drbd_backing_disk(const char *resource, int volume, struct ferry_deadline deadline,
			     char *ret_path, size_t size, struct ferry_error *err);
int __wrap_owner_disk_peek(const char *disk, uint64_t bytes, struct ferry_deadline deadline,
			   struct owner_reading *ret_record, struct ferry_error *err);

int __wrap_ferryd_run_locate(const char *domain, struct ferry_deadline deadline,
			     struct catalog_location *ret, size_t max, size_t *ret_n,
			     struct cluster_membership *ret_silent, struct ferry_error *err);

/* Terminated by an empty node name. NULL: ferryd does not answer. */
static const struct catalog_location *catalog;

int __wrap_ferryd_run_locate(const char *domain, struct ferry_deadline deadline,
			     struct catalog_location *ret, size_t max, size_t *ret_n,
			     struct cluster_membership *ret_silent, struct ferry_error *err)
{
	(void)deadline;
	assert_string_equal(domain, "vm1");
	if (!catalog)
		return error_set(err, OCF_ERR_GENERIC, ENOTCONN, "mock");
	for (*ret_n = 0; *ret_n < max && catalog[*ret_n].node[0]; ++*ret_n)
		ret[*ret_n] = catalog[*ret_n];
	*ret_silent = (struct cluster_membership){ .nnodes = 2, .nodes = { "node4", "node5" } };
	return 0;
}

static struct owner_record on_disk;
static enum owner_state state_on_disk;
static bool detached;

int __wrap_drbd_device_limits(int minor, uint64_t *ret_bytes, unsigned int *ret_logical_block,
			      struct ferry_error *err)
{
	assert_int_equal(minor, 3);
	*ret_bytes = 1 << 26;
	*ret_logical_block = 512;
	return detached ? error_set(err, OCF_ERR_GENERIC, ENXIO, "mock") : 0;
}

int __wrap_drbd_backing_disk(const char *resource, int volume, struct ferry_deadline deadline,
			     char *ret_path, size_t size, struct ferry_error *err)
{
	(void)deadline;
	(void)err;
	assert_string_equal(resource, "r0");
	assert_int_equal(volume, 0);
	snprintf(ret_path, size, "/dev/below");
	return 0;
}

int __wrap_owner_disk_peek(const char *disk, uint64_t bytes, struct ferry_deadline deadline,
			   struct owner_reading *ret_record, struct ferry_error *err)
{
	(void)deadline;
	(void)err;
	assert_string_equal(disk, "/dev/below");
	assert_int_equal(bytes, 1 << 26);
	ret_record->state = state_on_disk;
	ret_record->owner = on_disk;
	return 0;
}

static int check_remote(uint64_t epoch, const char *nonce, const char *claim)
{
	static const struct vm_opts opts = { .gate = "r0" };
	struct ferry_error err = FERRY_ERROR_INIT;
	struct vm_ctx vm = { .opts = &opts,
			     .domain = "vm1",
			     .conf.resource = "r0",
			     .guest.owner_minor = 3 };
	struct remote_checkpoint remote = {
		.found = true,
		.node = "node2",
		.uuid = UUID,
		.manifest = { .id = OTHER, .node = "node2", .epoch = epoch }
	};
	int r;

	strcpy(remote.manifest.nonce, nonce);
	strcpy(remote.manifest.claim, claim);
	r = remote_checkpoint_check(&vm, &remote, &err);
	assert_true((r < 0) == (err.code != 0));
	return r;
}

static void test_check_epoch(void **state)
{
	(void)state;
	on_disk = (struct owner_record){ .epoch = 5, .uuid = UUID, .nonce = RUN };
	state_on_disk = OWNER_VALID;
	assert_int_equal(check_remote(5, RUN, ""), 0);
	assert_int_equal(check_remote(4, OTHER, RUN), 0); /* interrupted claim */
	assert_int_equal(check_remote(4, OTHER, ""), -ESTALE);
	assert_int_equal(check_remote(3, OTHER, OTHER), -ESTALE);
	assert_int_equal(check_remote(6, OTHER, ""), 0); /* the local disk may be outdated */
}

/* A guest saved right after a migration has no nonce, and can only run with a handoff token. */
static void test_check_after_migration(void **state)
{
	(void)state;
	on_disk = (struct owner_record){ .epoch = 5, .uuid = UUID, .nonce = RUN };
	state_on_disk = OWNER_VALID;
	assert_int_equal(check_remote(5, "", ""), -ESTALE);
	on_disk.has_token = true;
	on_disk.token = (struct handoff_token){ .migration = RUN, .epoch = 5 };
	assert_int_equal(check_remote(5, "", ""), 0);
	assert_int_equal(check_remote(4, "", ""), -ESTALE);
}

#define LOCATION(node_, id_, epoch_, ms) \
	{ \
		.node = node_, .entry = { \
			.domain = "vm1", \
			.id = id_, \
			.epoch = epoch_, \
			.made_ms = ms, \
			.store = "/srv/" node_ \
		} \
	}

/* FOUND: a scan has found epoch 7 on node2. The other arguments are the expected result. */
static void assert_located(const struct catalog_location *locations, bool found, const char *node,
			   const char *id, bool via_ferryd)
{
	static const struct vm_opts opts = { .node = "node1", .deadline = { INT64_MAX } };
	static const struct vm_ctx vm = { .opts = &opts, .domain = "vm1" };
	struct remote_checkpoint remote = { .found = found,
					    .node = "node2",
					    .manifest = { .id = RUN, .epoch = 7, .made_ms = 100 } };

	catalog = locations;
	remote_checkpoint_locate(&vm, &remote);
	assert_int_equal(remote.found, found || node);
	if (!remote.found)
		return;
	assert_string_equal(remote.node, node);
	assert_string_equal(remote.manifest.id, id);
	assert_int_equal(remote.via_ferryd, via_ferryd);
}

static void test_locate_newest(void **state)
{
	static const struct catalog_location none[] = { { .node = "" } };
	static const struct catalog_location local[] = { LOCATION("node1", OTHER, 9, 0),
							 { .node = "" } };
	static const struct catalog_location newer[] = { LOCATION("node3", OTHER, 8, 0),
							 LOCATION("node2", RUN, 7, 100),
							 { .node = "" } };
	static const struct catalog_location later[] = { LOCATION("node3", OTHER, 7, 101),
							 { .node = "" } };
	static const struct catalog_location older[] = { LOCATION("node2", RUN, 7, 100),
							 LOCATION("node3", OTHER, 6, 200),
							 { .node = "" } };

	(void)state;
	assert_located(NULL, false, NULL, NULL, false);
	assert_located(none, false, NULL, NULL, false);
	assert_located(local, false, NULL, NULL, false); /* local entries are ignored */
	assert_located(newer, false, "node3", OTHER, true);
	assert_located(older, false, "node2", RUN, true);
	assert_located(NULL, true, "node2", RUN, false);
	assert_located(local, true, "node2", RUN, false);
	assert_located(newer, true, "node3", OTHER, true);
	assert_located(later, true, "node3", OTHER, true);
	assert_located(older, true, "node2", RUN, true);
}

/* A removed guest of the same name has left a checkpoint of a higher epoch. */
static void test_name_reused(void **state)
{
	static const struct vm_opts opts = { .node = "node1", .deadline = { INT64_MAX } };
	static const struct vm_ctx vm = { .opts = &opts, .domain = "vm1" };
	static const struct catalog_location both[] = {
		{ .node = "node3", .entry = { .id = OTHER, .epoch = 90, .uuid = "removed" } },
		{ .node = "node3", .entry = { .id = RUN, .epoch = 2, .uuid = UUID } },
		{ .node = "" },
	};

	(void)state;
	catalog = both;
	for (int also_on_node2 = 0; also_on_node2 < 2; also_on_node2++) {
		struct remote_checkpoint remote = {
			.uuid = UUID,
			.found = also_on_node2,
			.node = "node2",
			.manifest = { .id = OTHER, .epoch = 90, .uuid = "removed" }
		};

		remote_checkpoint_locate(&vm, &remote);
		assert_string_equal(remote.manifest.id, RUN);
	}
}

/* No ferryd runs on node4 and node5. */
static void assert_silent(const char *hosts, const char *peers, const char *node, int fetched)
{
	static const struct catalog_location none[] = { { .node = "" } };
	const struct vm_opts opts = { .node = "node1",
				      .store = "/srv",
				      .peers = hosts,
				      .checkpoint_peers = peers };
	const struct vm_ctx vm = { .opts = &opts, .domain = "vm1" };
	struct remote_checkpoint remote = { .found = false };

	catalog = none;
	remote_checkpoint_locate(&vm, &remote);
	assert_string_equal(remote.silent_node, node);
	assert_int_equal(remote_checkpoint_fetch_id(&vm, RUN, NULL), fetched);
}

static void test_silent_ferryd(void **state)
{
	(void)state;
	assert_silent("node1 node2", "node5", "node5", -EAGAIN);
	assert_silent("node1 node4", "all", "", -EAGAIN);
	assert_silent("node1 node2", "all", "", -ENOENT);
	assert_silent("node1 node2", "node3", "", -ENOENT);
}

static void test_owner_unknown(void **state)
{
	(void)state;
	on_disk = (struct owner_record){ .epoch = 5, .uuid = UUID, .nonce = RUN };
	state_on_disk = OWNER_ABSENT;
	assert_int_equal(check_remote(4, OTHER, ""), 0);
	state_on_disk = OWNER_VALID;
	detached = true;
	assert_int_equal(check_remote(4, OTHER, ""), -ENXIO);
	detached = false;
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_check_epoch),   cmocka_unit_test(test_check_after_migration),
		cmocka_unit_test(test_name_reused),   cmocka_unit_test(test_owner_unknown),
		cmocka_unit_test(test_locate_newest), cmocka_unit_test(test_silent_ferryd),
	};

	return cmocka_run_group_tests_name("remote_checkpoint", tests, NULL, NULL);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a node reports about a guest's checkpoints and its owner record. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <errno.h>
#include <mntent.h>
#include <string.h>
#include <cmocka.h>

#include "lib/admin/status/stores.h"
#include "lib/checkpoint/store.h"
#include "lib/drbd/drbd.h"
#include "lib/owner/disk.h"
#include "lib/util/mountinfo.h"
#include "tests/unit/wrap.h"

static struct {
	const char *dead, *damaged; /* paths of stores */
	struct manifest saved[2]; /* in the default store, if made_ms is set */
	struct drbd_state drbd;
	enum owner_state owner_state;
	int peeks, peek_result;
	const char *fstab, *mountinfo, *filesystem; /* NULL if there is none */
	struct json_object *reply;
} node;

WRAP(FILE *, setmntent, const char *file, const char *mode)
{
	errno = ENOENT;
	return node.fstab ? fmemopen((char *)node.fstab, strlen(node.fstab), "r") : NULL;
}

WRAP(GPtrArray *, mountinfo_read, const char *path, struct ferry_error *err)
{
	return mountinfo_parse(node.mountinfo ? node.mountinfo : "");
}

WRAP(int, store_each, const struct store *store, const char *domain, store_each_fn fn, void *arg,
     struct ferry_error *err)
{
	assert_string_equal(domain, "vm1");
	if (g_strcmp0(store->path, node.dead) == 0)
		return error_fail(err, EIO, "dead");
	if (g_strcmp0(store->path, node.damaged) == 0)
		return fn(arg, "", NULL, &(struct ferry_error){ .text = "damaged" });
	for (size_t i = 0; i < G_N_ELEMENTS(node.saved); i++)
		if (node.saved[i].made_ms && g_str_equal(store->path, STORE_DEFAULT))
			fn(arg, "", &node.saved[i], NULL);
	return 0;
}

WRAP(int, drbd_backing_disk, const char *resource, int volume, struct ferry_deadline deadline,
     char *ret_path, size_t size, struct ferry_error *err)
{
	g_snprintf(ret_path, size, "/dev/%s/%d", resource, volume);
	return 0;
}

WRAP(int, drbd_device_limits, int minor, uint64_t *ret_bytes, unsigned int *ret_logical_block,
     struct ferry_error *err)
{
	*ret_bytes = (uint64_t)minor;
	return 0;
}

/* The record's UUID and epoch tell which backing device, and which minor's size, were used. */
WRAP(int, owner_disk_peek, const char *disk, uint64_t bytes, struct ferry_deadline deadline,
     struct owner_reading *ret_record, struct ferry_error *err)
{
	*ret_record = (struct owner_reading){ .state = node.owner_state, .owner.epoch = bytes };
	g_strlcpy(ret_record->owner.uuid, disk, sizeof ret_record->owner.uuid);
	node.peeks++;
	return node.peek_result;
}

static void feed(const char *line)
{
	assert_true(drbd_state_feed(&node.drbd, line, strlen(line), NULL) >= 0);
}

#define PEER "name:r0 peer-node-id:1 conn-name:node2 "

static int set_up(void **state)
{
	memset(&node, 0, sizeof node);
	node.owner_state = OWNER_VALID;
	drbd_state_init(&node.drbd, "r0");
	feed("exists resource name:r0 role:Secondary suspended:no");
	feed("exists connection " PEER "connection:Connected role:Secondary");
	feed("exists device name:r0 volume:0 minor:10 disk:UpToDate");
	feed("exists device name:r0 volume:1 minor:11 disk:UpToDate");
	feed("exists peer-device " PEER "volume:0 replication:Established peer-disk:UpToDate");
	feed("exists peer-device " PEER "volume:1 replication:Established peer-disk:UpToDate");
	feed("exists -");
	return 0;
}

static int tear_down(void **state)
{
	json_object_put(node.reply);
	return 0;
}

/* Returns the string KEY of the report on a guest with these parameters. */
static const char *report(const char *gate, const char *store, const char *key)
{
	json_auto struct json_object *request = JSON_STRINGS({ "gate", gate }, { "store", store });
	json_auto struct json_object *filesystems = json_object_new_array();

	if (node.filesystem)
		json_append(filesystems, json_object_new_string(node.filesystem));
	json_object_put(node.reply);
	node.reply = JSON_STRINGS({ "name", "vm1" });
	stores_report(request, filesystems, &node.drbd, deadline_in(10000), node.reply);
	return json_get_string(node.reply, key);
}

static void test_unread_store(void **state)
{
	static const struct {
		const char *store, *path;
	} cases[] = {
		{ "", STORE_DEFAULT },
		{ "", STORE_FALLBACK },
		{ "/srv/memory", "/srv/memory" },
		{ "volume:r0/1", "/dev/r0/1" },
	};

	for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
		node.dead = node.damaged = NULL;
		assert_string_equal(report("", cases[i].store, "store_error"), "");
		node.damaged = cases[i].path;
		assert_string_equal(report("", cases[i].store, "store_error"), "damaged");
		node.dead = cases[i].path;
		assert_string_equal(report("", cases[i].store, "store_error"), "dead");
	}
	assert_string_equal(report("", "memory", "store_error"), "checkpoint_store is invalid");
}

static void test_missing_directory(void **state)
{
	report("", "/nonexistent/memory", "name");
	assert_true(json_get_bool(node.reply, "store_down"));
	report("", "/tmp", "name");
	assert_false(json_get_bool(node.reply, "store_down"));
	report("", "", "name");
	assert_false(json_get_bool(node.reply, "store_down"));
}

#define TMP_MOUNTED "30 1 8:2 / /tmp rw - ext4 /dev/sda2 rw\n"

static void test_unmounted_in_fstab(void **state)
{
	node.fstab = "/dev/sda1 / ext4 defaults\n/dev/sda2 /tmp/ ext4 nofail\n"
		     "/dev/sda3 none swap sw\n";
	assert_string_equal(report("", "/tmp", "store_error"),
			    "/tmp: /tmp/ is in /etc/fstab, but not mounted");
	assert_string_not_equal(report("", "/tmp/memory", "store_error"), "");
	assert_string_equal(report("", "/tmp2", "store_error"), "");
	assert_string_equal(report("", "", "store_error"), "");
	node.mountinfo = TMP_MOUNTED;
	assert_string_equal(report("", "/tmp", "store_error"), "");
	node.fstab = "/dev/sda4 /var/lib/ferry ext4 nofail\n";
	assert_string_not_equal(report("", "", "store_error"), "");
}

static void test_unmounted_resource(void **state)
{
	node.filesystem = "/tmp";
	assert_string_equal(report("", "/tmp", "store_error"), "");
	assert_true(json_get_bool(node.reply, "store_down"));
	report("", "", "name");
	assert_false(json_get_bool(node.reply, "store_down"));
	node.mountinfo = TMP_MOUNTED;
	report("", "/tmp", "name");
	assert_false(json_get_bool(node.reply, "store_down"));
}

static void test_several_checkpoints(void **state)
{
	node.saved[0] = (struct manifest){ .made_ms = 1, .uuid = "a", .epoch = 7, .claim = "c" };
	node.saved[1] = (struct manifest){ .made_ms = 2, .uuid = "a", .epoch = 3 };
	assert_string_equal(report("", "", "saved_uuid"), "a");
	assert_int_equal(json_get_number(node.reply, "saved_epoch"), 8);
	strcpy(node.saved[1].uuid, "b");
	assert_string_equal(report("", "", "saved_uuid"), "");
}

static void test_owner_record(void **state)
{
	report("r0", "volume:r0/1", "owner_uuid");
	assert_int_equal(node.peeks, 0);
	node.saved[0].made_ms = 1;
	assert_string_equal(report("r0", "volume:r0/1", "owner_uuid"), "/dev/r0/0");
	assert_int_equal(json_get_number(node.reply, "owner_epoch"), 10);
	assert_string_equal(report("", "volume:r0/1", "owner_uuid"), "/dev/r0/1");
	assert_int_equal(json_get_number(node.reply, "owner_epoch"), 11);
	assert_string_equal(report("", "", "owner_uuid"), "");
	assert_string_equal(report("r1", "", "owner_uuid"), "");
	node.peek_result = -EIO;
	assert_string_equal(report("r0", "", "owner_uuid"), "");
	node.peek_result = 0;
	node.owner_state = OWNER_FOREIGN;
	assert_string_equal(report("r0", "", "owner_uuid"), "");
}

static void test_split_brain(void **state)
{
	node.saved[0].made_ms = 1;
	feed("change connection " PEER "connection:StandAlone");
	assert_string_equal(report("r0", "", "owner_uuid"), "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_unread_store, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_missing_directory, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_unmounted_in_fstab, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_unmounted_resource, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_several_checkpoints, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_owner_record, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_split_brain, set_up, tear_down),
	};

	return cmocka_run_group_tests_name("stores", tests, NULL, NULL);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What of the memory that a peer has saved is worth fetching, as this node's own disk tells it. */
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
#include "lib/vm/remote_checkpoint.h"

#define UUID "11111111-2222-3333-4444-555555555555"
#define RUN "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define OTHER "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"

int __wrap_drbd_device_limits(int minor, uint64_t *ret_bytes, unsigned int *ret_logical_block,
			      struct ferry_error *e);
int __wrap_drbd_backing_disk(const char *resource, int volume, struct ferry_deadline d,
			     char *ret_path, size_t size, struct ferry_error *e);
int __wrap_owner_disk_peek(const char *disk, uint64_t bytes, struct ferry_deadline d,
			   enum owner_state *ret_state, struct owner_record *ret_owner,
			   struct ferry_error *e);

int __wrap_ferryd_run_locate(const char *domain, struct ferry_deadline d,
			     struct catalog_location *ret, size_t max, size_t *ret_n,
			     struct ferry_error *e);

static const struct catalog_location
	*holders; /* what the ferryds tell: ends with one without a node; NULL: none answers */

int __wrap_ferryd_run_locate(const char *domain, struct ferry_deadline d,
			     struct catalog_location *ret, size_t max, size_t *ret_n,
			     struct ferry_error *e)
{
	(void)d;
	assert_string_equal(domain, "vm1");
	if (!holders)
		return error_set(e, OCF_ERR_GENERIC, ENOTCONN, "played");
	for (*ret_n = 0; *ret_n < max && holders[*ret_n].node[0]; ++*ret_n)
		ret[*ret_n] = holders[*ret_n];
	return 0;
}

static struct owner_record on_disk;
static enum owner_state state_on_disk;
static bool detached;

int __wrap_drbd_device_limits(int minor, uint64_t *ret_bytes, unsigned int *ret_logical_block,
			      struct ferry_error *e)
{
	assert_int_equal(minor, 3);
	*ret_bytes = 1 << 26;
	*ret_logical_block = 512;
	return detached ? error_set(e, OCF_ERR_GENERIC, ENXIO, "played") : 0;
}

int __wrap_drbd_backing_disk(const char *resource, int volume, struct ferry_deadline d,
			     char *ret_path, size_t size, struct ferry_error *e)
{
	(void)d;
	(void)e;
	assert_string_equal(resource, "r0");
	assert_int_equal(volume, 0);
	snprintf(ret_path, size, "/dev/below");
	return 0;
}

int __wrap_owner_disk_peek(const char *disk, uint64_t bytes, struct ferry_deadline d,
			   enum owner_state *ret_state, struct owner_record *ret_owner,
			   struct ferry_error *e)
{
	(void)d;
	(void)e;
	assert_string_equal(disk, "/dev/below");
	assert_int_equal(bytes, 1 << 26);
	*ret_state = state_on_disk;
	*ret_owner = on_disk;
	return 0;
}

static int judge(uint64_t epoch, const char *nonce, const char *claim)
{
	static const struct vm_opts o = { .gate = "r0" };
	struct ferry_error e = FERRY_ERROR_INIT;
	struct vm_ctx v = { .opts = &o,
			    .domain = "vm1",
			    .conf.resource = "r0",
			    .guest.owner_minor = 3 };
	struct remote_checkpoint s = { .there = true,
				       .node = "node2",
				       .uuid = UUID,
				       .m = { .id = OTHER, .node = "node2", .epoch = epoch } };
	int r;

	strcpy(s.m.nonce, nonce);
	strcpy(s.m.claim, claim);
	r = remote_checkpoint_check(&v, &s, &e);
	assert_true((r < 0) == (e.code != 0));
	return r;
}

static void test_of_the_run_that_ended(void **state)
{
	(void)state;
	on_disk = (struct owner_record){ .epoch = 5, .uuid = UUID, .nonce = RUN };
	state_on_disk = OWNER_VALID;
	assert_int_equal(judge(5, RUN, ""), 0);
	assert_int_equal(judge(4, OTHER, RUN), 0); /* its claim was cut short */
	assert_int_equal(judge(4, OTHER, ""), -ESTALE);
	assert_int_equal(judge(3, OTHER, OTHER), -ESTALE);
	assert_int_equal(judge(6, OTHER, ""), 0); /* this disk may be behind: the gate will tell */
}

/* What had arrived in a move has no nonce: a certificate entitles it, and without one it would only
 * stand there. */
static void test_of_a_move(void **state)
{
	(void)state;
	on_disk = (struct owner_record){ .epoch = 5, .uuid = UUID, .nonce = RUN };
	state_on_disk = OWNER_VALID;
	assert_int_equal(judge(5, "", ""), -ESTALE);
	on_disk.has_token = true;
	on_disk.token = (struct handoff_token){ .migration = RUN, .epoch = 5 };
	assert_int_equal(judge(5, "", ""), 0);
	assert_int_equal(judge(4, "", ""), -ESTALE);
}

#define HAS(node_, id_, epoch_, ms) \
	{ \
		.node = node_, .entry = { \
			.domain = "vm1", \
			.id = id_, \
			.epoch = epoch_, \
			.made_ms = ms, \
			.store = "/srv/" node_ \
		} \
	}

/* What the start knows already, of run 7 on node2, and what it goes for after it has asked the
 * ferryds. */
static void asked(const struct catalog_location *all, bool there, const char *node, const char *id,
		  bool by_ferryd)
{
	static const struct vm_opts o = { .node = "node1", .deadline = { INT64_MAX } };
	static const struct vm_ctx v = { .opts = &o, .domain = "vm1" };
	struct remote_checkpoint s = { .there = there,
				       .node = "node2",
				       .m = { .id = RUN, .epoch = 7, .made_ms = 100 } };

	holders = all;
	remote_checkpoint_locate(&v, &s);
	assert_int_equal(s.there, there || node);
	if (!s.there)
		return;
	assert_string_equal(s.node, node);
	assert_string_equal(s.m.id, id);
	assert_int_equal(s.by_ferryd, by_ferryd);
}

static void test_newest_of_the_group(void **state)
{
	static const struct catalog_location none[] = { { .node = "" } };
	static const struct catalog_location own[] = { HAS("node1", OTHER, 9, 0), { .node = "" } };
	static const struct catalog_location newer[] = { HAS("node3", OTHER, 8, 0),
							 HAS("node2", RUN, 7, 100),
							 { .node = "" } };
	static const struct catalog_location later[] = { HAS("node3", OTHER, 7, 101),
							 { .node = "" } };
	static const struct catalog_location older[] = { HAS("node2", RUN, 7, 100),
							 HAS("node3", OTHER, 6, 200),
							 { .node = "" } };

	(void)state;
	asked(NULL, false, NULL, NULL, false);
	asked(none, false, NULL, NULL, false);
	asked(own, false, NULL, NULL, false); /* it has looked there itself */
	asked(newer, false, "node3", OTHER, true);
	asked(older, false, "node2", RUN, true);
	asked(NULL, true, "node2", RUN, false);
	asked(own, true, "node2", RUN, false);
	asked(newer, true, "node3", OTHER, true);
	asked(later, true, "node3", OTHER, true);
	asked(older, true, "node2", RUN, true);
}

/* A removed guest of the same name has left a checkpoint of a higher epoch. */
static void test_name_reused(void **state)
{
	static const struct vm_opts o = { .node = "node1", .deadline = { INT64_MAX } };
	static const struct vm_ctx v = { .opts = &o, .domain = "vm1" };
	static const struct catalog_location both[] = {
		{ .node = "node3", .entry = { .id = OTHER, .epoch = 90, .uuid = "removed" } },
		{ .node = "node3", .entry = { .id = RUN, .epoch = 2, .uuid = UUID } },
		{ .node = "" },
	};

	(void)state;
	holders = both;
	for (int also_on_node2 = 0; also_on_node2 < 2; also_on_node2++) {
		struct remote_checkpoint s = {
			.uuid = UUID,
			.there = also_on_node2,
			.node = "node2",
			.m = { .id = OTHER, .epoch = 90, .uuid = "removed" }
		};

		remote_checkpoint_locate(&v, &s);
		assert_string_equal(s.m.id, RUN);
	}
}

static void test_not_known(void **state)
{
	(void)state;
	on_disk = (struct owner_record){ .epoch = 5, .uuid = UUID, .nonce = RUN };
	state_on_disk = OWNER_ABSENT;
	assert_int_equal(judge(4, OTHER, ""), 0);
	state_on_disk = OWNER_VALID;
	detached = true;
	assert_int_equal(judge(4, OTHER, ""), -ENXIO);
	detached = false;
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_of_the_run_that_ended), cmocka_unit_test(test_of_a_move),
		cmocka_unit_test(test_name_reused),	      cmocka_unit_test(test_not_known),
		cmocka_unit_test(test_newest_of_the_group),
	};

	return cmocka_run_group_tests_name("saved", tests, NULL, NULL);
}

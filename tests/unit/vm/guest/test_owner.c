/* SPDX-License-Identifier: GPL-2.0-or-later */
/* When a prefetched owner record may be used, and when a record binds the guest to a node. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/owner/claim.h"
#include "lib/owner/disk.h"
#include "lib/vm/guest/guest.h"
#include "tests/unit/wrap.h"

#define NONCE "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define MIGRATION "11111111111111111111111111111111"
#define OTHER "22222222222222222222222222222222"

static int reads;

int __wrap_owner_disk_read(int minor, struct ferry_deadline deadline,
			   struct owner_reading *ret_record, struct ferry_error *err);

int __wrap_owner_disk_read(int minor, struct ferry_deadline deadline,
			   struct owner_reading *ret_record, struct ferry_error *err)
{
	(void)deadline;
	(void)err;
	assert_int_equal(minor, 3);
	reads++;
	ret_record->state = OWNER_VALID;
	ret_record->owner = (struct owner_record){ .epoch = 6 }; /* advanced since the prefetch */
	return 0;
}

/* Returns 5 if the prefetched record was used, 6 if the disk was read. */
static uint64_t epoch_for(const struct owner_record *prefetched, struct run_meta meta)
{
	const struct guest_ctx ctx = { .resource = "r0", .owner_minor = 3, .owner = prefetched };
	struct ferry_error err = FERRY_ERROR_INIT;
	struct owner_record owner;
	bool found = false;

	reads = 0;
	assert_int_equal(guest_read_owner(&ctx, &meta, &found, &owner, &err), 0);
	assert_true(found);
	assert_int_equal(reads, owner.epoch == 6);
	return owner.epoch;
}

static void test_prefetched_record(void **state)
{
	static const struct owner_record with_token = { .epoch = 5,
							.nonce = NONCE,
							.has_token = true,
							.token = { .migration = MIGRATION,
								   .epoch = 5 } };
	static const struct owner_record plain = { .epoch = 5, .nonce = NONCE };
	static const struct run_meta migrated = { .state = RUN_META_HELD,
						  .epoch = 5,
						  .migration = MIGRATION };
	struct run_meta meta = migrated;

	(void)state;
	assert_int_equal(epoch_for(&with_token, migrated), 5);
	assert_int_equal(epoch_for(NULL, migrated), 6);
	assert_int_equal(epoch_for(&plain, migrated), 6);
	/* Another process has begun a claim, so the record may have changed. */
	strcpy(meta.claim, OTHER);
	assert_int_equal(epoch_for(&with_token, meta), 6);
	meta = (struct run_meta){ .state = RUN_META_RUNNING, .epoch = 6, .nonce = OTHER };
	assert_int_equal(epoch_for(&with_token, meta), 6);
	meta = migrated;
	strcpy(meta.migration, OTHER);
	assert_int_equal(epoch_for(&with_token, meta), 6);
	assert_int_equal(epoch_for(&with_token, (struct run_meta){ .state = RUN_META_RESERVED }),
			 6);
}

WRAP(int, virt_get_info, struct virt_dom *dom, struct virt_info *ret_info, struct ferry_error *err)
{
	return 0;
}

WRAP(int, owner_reclaim, const struct owner_store *store, const struct owner_guest *guest,
     struct ferry_error *err)
{
	return store->backend->binds_node;
}

/* Without a gate, the record still names the source after a live migration. */
static void test_only_a_gate_binds_the_node(void **state)
{
	assert_true(guest_reclaim(NULL, &(struct guest_ctx){ .owner_in_store = false }, NULL));
	assert_false(guest_reclaim(NULL, &(struct guest_ctx){ .owner_in_store = true }, NULL));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_prefetched_record),
		cmocka_unit_test(test_only_a_gate_binds_the_node),
	};

	return cmocka_run_group_tests_name("guest_owner", tests, NULL, NULL);
}

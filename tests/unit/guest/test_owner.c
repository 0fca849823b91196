/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A stamp that was read as the gate was opened: for which guest it still holds, and when the disk
 * is asked again. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/guest/guest.h"
#include "lib/owner/disk.h"

#define RUN "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define MOVE "11111111111111111111111111111111"
#define OTHER "22222222222222222222222222222222"

static int reads;

int __wrap_owner_disk_read(int minor, struct ferry_deadline d, enum owner_state *ret_state,
			   struct owner_record *ret_owner, char *why, size_t why_size,
			   struct ferry_error *e);

int __wrap_owner_disk_read(int minor, struct ferry_deadline d, enum owner_state *ret_state,
			   struct owner_record *ret_owner, char *why, size_t why_size,
			   struct ferry_error *e)
{
	(void)d;
	(void)why;
	(void)why_size;
	(void)e;
	assert_int_equal(minor, 3);
	reads++;
	*ret_state = OWNER_VALID;
	*ret_owner = (struct owner_record){ .epoch = 6 }; /* it has gone on meanwhile */
	return 0;
}

/* The epoch that is taken for the disk's. */
static uint64_t epoch_for(const struct owner_record *known, struct run_meta m)
{
	const struct guest_ctx w = { .resource = "r0", .owner_minor = 3, .owner = known };
	struct ferry_error e = FERRY_ERROR_INIT;
	struct owner_record s;
	bool there = false;

	reads = 0;
	assert_int_equal(guest_read_owner(&w, &m, &there, &s, &e), 0);
	assert_true(there);
	assert_int_equal(reads, s.epoch == 6);
	return s.epoch;
}

static void test_which_guest(void **state)
{
	static const struct owner_record has_token = { .epoch = 5,
						       .nonce = RUN,
						       .has_token = true,
						       .token = { .move = MOVE, .epoch = 5 } };
	static const struct owner_record plain = { .epoch = 5, .nonce = RUN };
	static const struct run_meta arrived = { .state = RUN_META_HELD, .epoch = 5, .move = MOVE };
	struct run_meta m = arrived;

	(void)state;
	assert_int_equal(epoch_for(&has_token, arrived), 5);
	assert_int_equal(epoch_for(NULL, arrived), 6);
	assert_int_equal(epoch_for(&plain, arrived), 6);
	/* Somebody else lets it run, or has: the stamp is written after the mark. */
	strcpy(m.claim, OTHER);
	assert_int_equal(epoch_for(&has_token, m), 6);
	m = (struct run_meta){ .state = RUN_META_RUNNING, .epoch = 6, .nonce = OTHER };
	assert_int_equal(epoch_for(&has_token, m), 6);
	m = arrived;
	strcpy(m.move, OTHER);
	assert_int_equal(epoch_for(&has_token, m), 6);
	assert_int_equal(epoch_for(&has_token, (struct run_meta){ .state = RUN_META_RESERVED }), 6);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_which_guest),
	};

	return cmocka_run_group_tests_name("guest_stamp", tests, NULL, NULL);
}

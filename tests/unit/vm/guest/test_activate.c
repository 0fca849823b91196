/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A boot with the owner record on volume 2, while volume 1 has the guest's former one. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/checkpoint/store.h"
#include "lib/drbd/drbd.h"
#include "lib/owner/disk.h"
#include "lib/vm/guest/activate.h"
#include "tests/unit/wrap.h"

static bool saved, resumed;
static int lookup; /* the result for volume 1 */

WRAP(int, virt_get_info, struct virt_dom *dom, struct virt_info *ret, struct ferry_error *err)
{
	*ret = (struct virt_info){ .state = VIRT_PAUSED_USER, .meta.state = RUN_META_RESERVED };
	return 0;
}

WRAP(int, guest_read_owner, const struct guest_ctx *ctx, const struct run_meta *meta,
     bool *ret_found, struct owner_record *ret_owner, struct ferry_error *err)
{
	*ret_found = false;
	return 0;
}

WRAP(int, drbd_get_state, const char *resource, struct ferry_deadline deadline,
     struct drbd_state *ret, struct ferry_error *err)
{
	ret->nvolumes = 3;
	for (int i = 0; i < 3; i++)
		ret->volumes[i].minor = ret->volumes[i].volume = i;
	return 0;
}

WRAP(int, store_has_owner, int minor, const char *uuid, struct ferry_deadline deadline)
{
	assert_int_not_equal(minor, 2);
	return minor == 1 ? lookup : 0;
}

WRAP(int, owner_disk_read, int minor, struct ferry_deadline deadline,
     struct owner_reading *ret_record, struct ferry_error *err)
{
	ret_record->state = OWNER_VALID;
	ret_record->owner = (struct owner_record){ .saved = saved };
	return 0;
}

WRAP(int, owner_disk_revoke, int minor, struct ferry_deadline deadline, struct ferry_error *err)
{
	assert_int_equal(minor, 1);
	assert_false(resumed);
	saved = false;
	return 0;
}

WRAP(int, guest_resume, struct virt_conn *conn, struct virt_dom *dom, const struct guest_ctx *ctx,
     enum verdict *ret_verdict, struct ferry_error *err)
{
	resumed = true;
	return 0;
}

static int boot(int found, bool stale_fails)
{
	struct guest_ctx ctx = { .resource = "r0",
				 .owner_minor = 2,
				 .stopping = true,
				 .policy.stale_fails = stale_fails };
	struct virt_dom *dom = NULL;
	int r;

	lookup = found;
	resumed = false;
	r = guest_activate(NULL, &dom, &ctx, NULL);
	assert_int_equal(resumed, r == 0);
	return r;
}

static void test_former_record(void **state)
{
	saved = true;
	assert_int_equal(boot(0, false), 0); /* another guest's */
	assert_int_equal(boot(-EIO, false), -EIO);
	assert_int_equal(boot(-ECHILD, false), -ECHILD);
	assert_int_equal(boot(1, true), -EKEYREJECTED);
	assert_true(saved);
	assert_int_equal(boot(1, false), 0);
	assert_false(saved);
	assert_int_equal(boot(1, true), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_former_record),
	};

	return cmocka_run_group_tests_name("activate", tests, NULL, NULL);
}

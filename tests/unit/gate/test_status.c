/* SPDX-License-Identifier: GPL-2.0-or-later */
/* gate_status() for every state, with fake device-mapper queries. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/gate/status.h"
#include "lib/util/ocf.h"

static struct gate_info fake_info;
static int query_result;

int gate_list(const char *resource, struct gate_set *ret_gates, struct ferry_error *err)
{
	(void)err;
	assert_string_equal(resource, "r0");
	ret_gates->devices[0] = (struct gate_device){ .name = "ferry-r0-0" };
	ret_gates->devices[1] = (struct gate_device){ .name = "ferry-r0-7", .volume = 7 };
	ret_gates->count = 2;
	return 0;
}

int gate_get_info(const struct gate_device *gate, struct gate_info *ret_info,
		  struct ferry_error *err)
{
	assert_int_equal(gate->major, 0); /* any mapped device is reported */
	if (query_result < 0)
		return error_set(err, OCF_ERR_GENERIC, -query_result, "injected");
	*ret_info = fake_info;
	return 0;
}

static void get_status(struct gate_volume *ret_volumes)
{
	const struct gate_opts opts = { .resource = "r0" };
	unsigned int count = 0;

	assert_int_equal(gate_status(&opts, ret_volumes, &count, NULL), 0);
	assert_int_equal(count, 2);
	assert_string_equal(ret_volumes[1].gate.name, "ferry-r0-7");
	assert_int_equal(ret_volumes[1].gate.volume, 7);
}

static void test_every_state(void **state)
{
	static const struct {
		struct gate_info info;
		const char *name, *detail;
	} cases[] = {
		{ { .state = GATE_ABSENT }, "absent", "" },
		{ { .state = GATE_CLOSED, .sectors = 8 }, "closed", "" },
		{ { .state = GATE_OPEN, .sectors = 8 }, "open", "" },
		{ { .state = GATE_CLOSED_SUSPENDED, .sectors = 8 }, "half", "closed, suspended" },
		{ { .state = GATE_CLOSED_SUSPENDED }, "half", "closed, without a table" },
		{ { .state = GATE_OPEN_SUSPENDED, .sectors = 8 }, "half", "open, suspended" },
		{ { .state = GATE_CLOSED_LOADED, .sectors = 8 },
		  "half",
		  "closed, another table loaded" },
		{ { .state = GATE_OPEN_LOADED, .sectors = 8 },
		  "half",
		  "open, another table loaded" },
		{ { .state = GATE_FOREIGN, .reason = "no UUID" }, "foreign", "no UUID" },
	};
	struct gate_volume volumes[DRBD_MAX_VOLUMES];
	unsigned int covered = 0;

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		fake_info = cases[i].info;
		covered |= 1U << fake_info.state;
		get_status(volumes);
		assert_string_equal(gate_status_name(volumes[0].info.state), cases[i].name);
		assert_string_equal(gate_status_detail(&volumes[0].info), cases[i].detail);
		assert_string_equal(volumes[0].lower, "");
		assert_string_equal(volumes[0].holder, "");
	}
	assert_int_equal(covered, (1U << GATE_STATES) - 1);
}

/* No device has this number. */
static void test_missing_lower_device(void **state)
{
	struct gate_volume volumes[DRBD_MAX_VOLUMES];

	(void)state;
	fake_info = (struct gate_info){ .state = GATE_OPEN,
					.sectors = 8,
					.major = 255,
					.minor = 1048575,
					.open_count = 1,
					.own_major = 255,
					.own_minor = 1048574 };
	get_status(volumes);
	assert_string_equal(volumes[0].lower, "a missing device");
	assert_int_equal(volumes[0].lower_sectors, 0);
	assert_string_equal(volumes[0].holder, "an unknown holder");
}

static void test_query_error(void **state)
{
	const struct gate_opts opts = { .resource = "r0" };
	struct gate_volume volumes[DRBD_MAX_VOLUMES];
	struct ferry_error err = FERRY_ERROR_INIT;
	unsigned int count = 99;

	(void)state;
	query_result = -EIO;
	assert_int_equal(gate_status(&opts, volumes, &count, &err), -EIO);
	assert_int_equal(count, 99);
	assert_string_equal(err.text, "injected");
	query_result = 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_state),
		cmocka_unit_test(test_missing_lower_device),
		cmocka_unit_test(test_query_error),
	};

	return cmocka_run_group_tests_name("gate_status", tests, NULL, NULL);
}

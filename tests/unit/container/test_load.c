/* SPDX-License-Identifier: GPL-2.0-or-later */
/* An owner record that cannot be read says nothing about a container's checkpoint. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/checkpoint/store.h"
#include "lib/container/checkpoint.h"
#include "lib/owner/cib.h"
#include "tests/unit/wrap.h"

static int cib_result;

WRAP(int, owner_cib_read, const char *uuid, struct ferry_deadline deadline, bool *ret_found,
     struct owner_record *ret_owner, struct ferry_error *err)
{
	return cib_result;
}

WRAP(int, store_find_for, const struct store *store, const char *domain, const char *uuid,
     const struct store_filter *filter, struct manifest *ret_manifest, struct ferry_error *err)
{
	return 0;
}

static void test_unreadable_record(void **state)
{
	static const int results[] = { -ENOENT, -EINVAL, -EBADMSG, -ESTALE, -EPROTONOSUPPORT };
	const struct container_opts opts = { .name = "redis", .store = "/nonexistent" };
	/* The sidecar file is missing in the first, and present in the second. */
	static const char *const sidecars[] = { "/nonexistent/redis", "/dev/null" };
	struct container ct = { .opts = &opts, .deadline = deadline_never() };

	for (size_t i = 0; i < G_N_ELEMENTS(sidecars); i++) {
		g_strlcpy(ct.shared.file, sidecars[i], sizeof ct.shared.file);
		for (size_t k = 0; k < G_N_ELEMENTS(results); k++) {
			cib_result = results[k];
			assert_int_equal(container_load(&ct, "", NULL), -EREMOTEIO);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_unreadable_record),
	};

	return cmocka_run_group_tests_name("container_load", tests, NULL, NULL);
}

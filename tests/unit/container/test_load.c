/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Loading a container's state and its checkpoint. */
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

/* An owner record that cannot be read says nothing about the checkpoint. */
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

static const char state_text[] =
	"{'runtime':'crun','instance':'db','meta':'','store':'/s','fingerprint':'f','dumped':true,"
	"'dumping':false,'restore_failed':true,'netns':'n','restored':false,'incremental':true,"
	"'tcp_established':false,'parameters':'p','written':1798500000000,'other_epochs':3,"
	"'writable_paths':'/w','shared_paths':'/n','local_paths':'/l','disks':'d',"
	"'apparmor_profile':'a','id':'i','pid':7,'start_time':8,'healthcheck':true}";

WRAP(int, statefile_read_json, const struct statefile *file, const char *key,
     struct json_object **ret_obj, struct ferry_error *err)
{
	*ret_obj = json_tokener_parse(state_text);
	return 0;
}

WRAP(int, statefile_write_json, const struct statefile *file, const char *key,
     struct json_object *obj, struct ferry_error *err)
{
	g_autofree char *text = json_write_line(json_object_get(obj));

	assert_string_equal(g_strdelimit(text, "\"", '\''), state_text);
	return 0;
}

static void test_state_format(void **state)
{
	struct container ct = { .opts = &(struct container_opts){ .name = "redis" } };

	assert_int_equal(container_read_state(&ct, NULL), 0);
	assert_true(ct.state.dumped && ct.state.format.incremental);
	assert_int_equal(container_write_state(&ct, NULL), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_unreadable_record),
		cmocka_unit_test(test_state_format),
	};

	return cmocka_run_group_tests_name("container_load", tests, NULL, NULL);
}

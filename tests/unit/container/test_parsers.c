/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the runtimes print and read: podman container inspect, and config.json. */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/container/bundle.h"
#include "lib/container/criu.h"
#include "lib/container/driver.h"
#include "tests/unit/fixture.h"

static char *edited_fixture(const char *name, const char *from, const char *to)
{
	g_autofree char *text = fixture_read(name, NULL);
	GString *edited = g_string_new(text);

	if (from)
		assert_true(g_string_replace(edited, from, to, 0) > 0);
	return g_string_free(edited, FALSE);
}

static struct container_info inspect(const char *name, const char *from, const char *to)
{
	g_autofree char *json = edited_fixture("container/podman-5.4-inspect.json", from, to);
	const struct container_opts opts = {
		.name = name,
		.image = "redis",
		.run_opts = "--health-cmd 'CMD redis-cli ping' -v /anonymous -v named:/data",
		.run_cmd = "redis-server",
	};
	struct container_info info;

	assert_int_equal(podman_parse_inspect(json, strlen(json), &opts, &info, NULL), 0);
	return info;
}

static void a_running_container(void **state)
{
	const struct container_info info = inspect("redis", NULL, NULL);

	(void)state;
	assert_int_equal(info.status, CONTAINER_RUNNING);
	assert_true(info.pid > 1 && info.has_healthcheck);
	assert_false(info.unhealthy || info.labelled || info.address_moves);
	assert_non_null(strstr(info.criu_dir, info.id));
	assert_string_equal(info.runtime, "crun");
	assert_string_equal(info.stop_signal, "SIGTERM");
	assert_string_equal(info.named_volume, "named");
	assert_int_equal(strlen(info.anonymous_volumes[0]), 64);
	assert_string_equal(info.anonymous_volumes[1], "");
}

static void other_states(void **state)
{
	(void)state;
	assert_int_equal(inspect("redis", "\"running\"", "\"paused\"").status, CONTAINER_PAUSED);
	assert_int_equal(inspect("redis", "\"running\"", "\"exited\"").status, CONTAINER_STOPPED);
	assert_int_equal(inspect("redis", "\"running\"", "\"exited\"").pid, 0);
	assert_false(inspect("redis", "\"bridge\"", "\"host\"").address_moves);
	assert_true(inspect("redis", "\"bridge\"", "\"none\"").address_moves);
	assert_string_equal(inspect("redis", NULL, NULL).netns, "");
	assert_string_equal(inspect("redis", "\"-d\"", "\"--ip\"").netns,
			    "netns-0454ab3b-b2a5-a1e9-b58c-d09f1af78b20");
	assert_true(inspect("redis", "\"-d\"", "\"--ip\"").address_moves);
	assert_true(inspect("redis", "\"-d\"", "\"lan:ip=192.0.2.1\"").address_moves);
	assert_false(inspect("redis", "\"-d\"", "\"--ipc=host\"").address_moves);
	assert_false(inspect("redis", "\"CMD\"", "\"NONE\"").has_healthcheck);
	assert_string_equal(inspect("redis", "\"volume\"", "\"bind\"").named_volume, "");
	assert_non_null(strstr(inspect("redis", "\"Mounts\":[",
				       "\"Mounts\":[{\"Source\":\"/a\",\"Destination\":\"/b\","
				       "\"RW\":true},")
				       .writable_paths,
			       "/a"));
}

static void whose_it_is(void **state)
{
	const char *none = "\"Labels\":null";

	(void)state;
	assert_true(inspect("redis", none, "\"Labels\":{\"ferry.container\":\"redis\"}").labelled);
	assert_true(inspect("redis", none, "\"Labels\":{\"ferry.container\":\"true\"}").labelled);
	assert_false(inspect("redis", none, "\"Labels\":{\"ferry.container\":\"web\"}").labelled);
	assert_true(inspect("redis", NULL, NULL).same_command);
	assert_true(inspect("redis", "\"--name\",\"redis\"", "\"--name=redis\"").same_command);
	assert_false(inspect("redis", "\"-d\"", "\"--privileged\"").same_command);
	assert_false(inspect("redis", "named:", "other:").same_command);
	assert_false(inspect("redis", ",\"redis-server\"]", "]").same_command);
	assert_false(inspect("redis", "CreateCommand", "Other").same_command);
}

static void a_volume_that_was_asked_for_is_not_anonymous(void **state)
{
	const struct container_info info = inspect("redis", NULL, NULL);
	g_autofree char *option = g_strdup_printf("\"--volume=%s:/a\"", info.anonymous_volumes[0]);

	(void)state;
	assert_int_equal(inspect("redis", "\"-d\"", option).anonymous_volumes[0][0], 0);
	assert_int_equal(inspect("redis", "\"-d\"", "\"--volumes-from=a\"").anonymous_volumes[0][0],
			 0);
}

static void podman_4_prints_an_array(void **state)
{
	g_autofree char *json = fixture_read("container/podman-4.3-inspect.json", NULL);
	const struct container_opts opts = { .name = "redis" };
	struct container_info info;

	(void)state;
	assert_int_equal(podman_parse_inspect(json, strlen(json), &opts, &info, NULL), 0);
	assert_int_equal(info.status, CONTAINER_STOPPED);
	assert_int_equal(podman_parse_inspect("[]\n", 3, &opts, &info, NULL), -EINVAL);
}

static void a_match_by_id_is_another_container(void **state)
{
	struct container_info info = inspect("redis", NULL, NULL);

	(void)state;
	info.id[2] = '\0';
	assert_int_equal(inspect(info.id, NULL, NULL).status, CONTAINER_ABSENT);
}

static int adapt(const char *from, const char *to, struct json_object **ret_config)
{
	g_autofree char *json = edited_fixture("container/runc-1.1-spec.json", from, to);

	*ret_config = json_read_object(json, strlen(json), NULL);
	assert_non_null(*ret_config);
	return bundle_adapt(*ret_config, "/srv/b", "/cgroup", "/netns", NULL);
}

static const char *string_at(struct json_object *config, const char *pointer)
{
	struct json_object *value = NULL;

	assert_int_equal(json_pointer_get(config, pointer, &value), 0);
	return json_object_get_string(value);
}

static char *resolve(const char *path)
{
	return g_strconcat("/real", path, NULL);
}

static void a_bundle_is_adapted(void **state)
{
	json_auto struct json_object *config = NULL;

	(void)state;
	assert_int_equal(adapt("\"mounts\": [",
			       "\"mounts\": [{\"source\": \"data\", \"options\": [\"rbind\"]},",
			       &config),
			 0);
	assert_string_equal(string_at(config, "/process/terminal"), "false");
	assert_string_equal(string_at(config, "/linux/cgroupsPath"), "/cgroup");
	assert_string_equal(bundle_root(config), "/srv/b/rootfs");
	assert_string_equal(bundle_network(config), "/netns");
	bundle_resolve_mounts(config, resolve);
	assert_string_equal(string_at(config, "/mounts/0/source"), "/real/srv/b/data");
	assert_string_equal(string_at(config, "/mounts/1/source"), "proc");
}

static void other_networks_are_kept(void **state)
{
	json_auto struct json_object *named = NULL, *host = NULL;

	(void)state;
	assert_int_equal(adapt("\"network\"", "\"network\", \"path\": \"/own\"", &named), 0);
	assert_string_equal(bundle_network(named), "/own");
	assert_int_equal(adapt("\"network\"", "\"time\"", &host), 0);
	assert_null(bundle_network(host));
}

static void incomplete_bundles_are_refused(void **state)
{
	const char *const keys[] = { "\"process\"", "\"root\"", "\"pid\"", "\"linux\"" };

	(void)state;
	for (size_t i = 0; i < G_N_ELEMENTS(keys); i++) {
		json_auto struct json_object *config = NULL;

		assert_int_equal(adapt(keys[i], "\"other\"", &config), -EINVAL);
	}
}

/* /proc has no free space. */
static void no_log_means_no_restore_even_on_a_full_disk(void **state)
{
	(void)state;
	assert_int_equal(criu_restore_progress("/proc"), CRIU_NOT_STARTED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_running_container),
		cmocka_unit_test(other_states),
		cmocka_unit_test(whose_it_is),
		cmocka_unit_test(a_volume_that_was_asked_for_is_not_anonymous),
		cmocka_unit_test(podman_4_prints_an_array),
		cmocka_unit_test(a_match_by_id_is_another_container),
		cmocka_unit_test(a_bundle_is_adapted),
		cmocka_unit_test(other_networks_are_kept),
		cmocka_unit_test(incomplete_bundles_are_refused),
		cmocka_unit_test(no_log_means_no_restore_even_on_a_full_disk),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

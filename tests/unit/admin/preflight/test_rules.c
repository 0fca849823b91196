/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The preflight's rules, on facts that were recorded with a real libvirtd. */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/admin/preflight/check_target.h"
#include "lib/admin/remote/call.h"
#include "lib/util/ocf.h"
#include "lib/util/units.h"
#include "tests/unit/fixture.h"
#include "tests/unit/wrap.h"

#define ALL_RULES (2U * RULE_MAX_MEMORY - 1)

static struct json_object *facts;
static struct findings findings;
static struct preflight preflight;
static struct domxml def;

WRAP(int, node_call, const char *node, const struct node_op *op, struct json_object *args,
     struct ferry_deadline deadline, struct json_object **ret_reply, struct ferry_error *err)
{
	if (!facts)
		return error_set(err, OCF_ERR_INSTALLED, EPROTO, "another version");
	*ret_reply = json_object_get(facts);
	return 0;
}

static void load(const char *name)
{
	g_autofree char *path = g_strdup_printf("preflight/%s.json", name);

	json_object_put(facts);
	facts = json_object_from_file(fixture_path(path));
	assert_non_null(facts);
}

static void set(const char *fact, const char *json)
{
	json_object_object_add(facts, fact, json_tokener_parse(json));
}

static int judge(unsigned int errors, unsigned int warnings)
{
	findings = (struct findings)FINDINGS_INIT;
	preflight.errors = errors;
	preflight.warnings = warnings;
	return preflight_judge(&preflight, facts, "target", &findings);
}

static bool found(const char *text)
{
	for (size_t i = 0; findings_get(&findings, i); i++)
		if (strstr(findings_get(&findings, i)->text, text))
			return true;
	return false;
}

static int setup(void **state)
{
	preflight = (struct preflight){ .def = &def, .target = "node2" };
	load("source");
	assert_true(preflight_read_source(facts, &preflight.source));
	assert_int_equal(domxml_parse(preflight.source.xml, strlen(preflight.source.xml), &def,
				      NULL),
			 0);
	load("suitable");
	return 0;
}

static void test_suitable(void **state)
{
	assert_int_equal(judge(ALL_RULES & ~(unsigned int)RULE_CAN_SEND, 0), SEVERITY_OK);
	assert_true(found("it may use 16 MiB, and node2 has"));
	assert_int_equal(findings_report(&findings, NULL), 0);
}

static void test_request(void **state)
{
	char *const params[] = { "gate=r0", NULL };
	json_auto struct json_object *args = preflight_request(
		&(struct preflight){ RULE_MEMORY, RULE_HOST_CPU, .params = params });

	assert_string_equal(json_object_get_string(json_object_object_get(args, "wanted")),
			    "{ \"host\": true, \"memory\": true }");
	assert_int_equal(json_array_length(json_object_object_get(args, "params")), 1);
}

static void test_severity(void **state)
{
	load("unsuitable");
	assert_int_equal(judge(RULE_DOMAIN, RULE_CONFIG), SEVERITY_ERROR);
	assert_true(found("br9") && found("put the domain's XML there"));
	assert_false(found("exists here"));
	assert_int_equal(judge(0, RULE_DOMAIN), SEVERITY_WARNING);
	assert_int_equal(findings_count(&findings), 0);
	set("domain", "[{ 'severity': 'warning', 'code': 1, 'errno': 61, 'text': 'unknown' }]");
	assert_int_equal(judge(RULE_DOMAIN, 0), SEVERITY_WARNING);
	set("domain", "[{ 'code': 0, 'errno': 0, 'text': '' }]");
	assert_int_equal(judge(RULE_DOMAIN, 0), SEVERITY_ERROR);
	assert_int_equal(findings_report(&findings, NULL), -EIO);
}

static void test_missing_or_malformed(void **state)
{
	static const char *const values[] = { "null", "true", "{}", "[{}]" };
	json_auto struct json_object *disks = json_tokener_parse("[{}]");

	preflight.disks = disks;
	set("migration", "[]");
	for (size_t i = 0; i < G_N_ELEMENTS(values); i++) {
		json_object_object_foreach(facts, key, value)
		{
			(void)value;
			set(key, values[i]);
		}
		for (unsigned int rule = 1; rule & ALL_RULES; rule <<= 1) {
			assert_int_equal(judge(0, rule), -ENODATA);
			assert_int_equal(findings_report(&findings, NULL), -EPROTO);
		}
	}
}

static void test_no_libvirtd(void **state)
{
	load("no-libvirtd");
	assert_int_equal(judge(RULE_NAME_FREE | RULE_DOMAIN, 0), -ENODATA);
	assert_int_equal(findings_count(&findings), 1);
	assert_true(found("cannot reach libvirt"));
}

static void test_sharing(void **state)
{
	json_auto struct json_object *disks = json_tokener_parse("[{}, { 'path': '/b' }]");

	preflight.disks = disks;
	set("sharing", "[1, 1]");
	assert_int_equal(judge(RULE_SHARED_DISKS, 0), SEVERITY_OK);
	set("sharing", "[1, 2]");
	assert_int_equal(judge(RULE_SHARED_DISKS, 0), SEVERITY_ERROR);
	assert_true(found("does not share /b"));
	set("sharing", "[1]");
	assert_int_equal(judge(RULE_SHARED_DISKS, 0), -ENODATA);
}

static void test_versions(void **state)
{
	preflight.source.host.libvirt++;
	assert_int_equal(judge(RULE_VERSIONS, 0), SEVERITY_ERROR);
	assert_true(found("needs libvirt"));
}

static void test_cpu(void **state)
{
	strcpy(def.domain_type, "kvm");
	strcpy(def.cpu_mode, "host-passthrough");
	assert_int_equal(judge(RULE_HOST_CPU, 0), SEVERITY_OK);
	strcpy(preflight.source.host.host_cpu, "other");
	assert_int_equal(judge(RULE_HOST_CPU, 0), SEVERITY_ERROR);
	assert_false(found("--force"));
	strcpy(def.cpu_mode, "custom");
	assert_int_equal(judge(RULE_HOST_CPU, 0), SEVERITY_OK);
}

static void test_memory(void **state)
{
	set("memory", "8388608");
	preflight.source.resident = 8 * MIB;
	assert_int_equal(judge(RULE_MEMORY, RULE_MAX_MEMORY), SEVERITY_WARNING);
	preflight.source.resident = 9 * MIB;
	assert_int_equal(judge(RULE_MEMORY, RULE_MAX_MEMORY), SEVERITY_ERROR);
	assert_true(found("it uses 9 MiB, and node2 has 8") && !found("may use"));
	preflight.suggest_force = true;
	assert_int_equal(judge(RULE_MEMORY, 0), SEVERITY_ERROR);
	assert_true(found("--force"));
}

/* After -EEXIST, a migration from another cluster is refused. Other errors only ban the node. */
static void test_require(void **state)
{
	const struct ferry_deadline never = deadline_never();
	struct ferry_error err = FERRY_ERROR_INIT;

	preflight.errors = RULE_NAME_FREE | RULE_CONFIG_FREE | RULE_DOMAIN;
	assert_int_equal(preflight_require("node2", &preflight, never, NULL, &err), 0);
	load("unsuitable");
	assert_int_equal(preflight_require("node2", &preflight, never, NULL, &err), -EEXIST);
	assert_true(g_str_has_prefix(err.text, "node2: a domain 'vm1' exists"));
	assert_int_equal(err.code, OCF_ERR_INSTALLED);
	set("existing_domain", "''");
	assert_int_equal(preflight_require("node2", &preflight, never, NULL, NULL), -EEXIST);
	assert_true(preflight_require_connection("node2", "node1", NULL, never, NULL) < 0);
	g_clear_pointer(&facts, json_object_put);
	assert_int_equal(preflight_require("node2", &preflight, never, NULL, NULL), -EPROTO);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_suitable, setup),
		cmocka_unit_test_setup(test_request, setup),
		cmocka_unit_test_setup(test_severity, setup),
		cmocka_unit_test_setup(test_missing_or_malformed, setup),
		cmocka_unit_test_setup(test_no_libvirtd, setup),
		cmocka_unit_test_setup(test_sharing, setup),
		cmocka_unit_test_setup(test_versions, setup),
		cmocka_unit_test_setup(test_cpu, setup),
		cmocka_unit_test_setup(test_memory, setup),
		cmocka_unit_test_setup(test_require, setup),
	};

	return cmocka_run_group_tests_name("rules", tests, NULL, NULL);
}

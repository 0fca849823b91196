/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Domain XML: parsing, requirements behind a gate, metadata editing, and status files. */
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"
#include "lib/vm/domain/domstatus.h"
#include "lib/vm/domain/domxml.h"
#include "tests/unit/vm/domain/domxml_kit.h"

static void test_read(void **state)
{
	(void)state;
	assert_int_equal(domxml_parse(recorded, strlen(recorded), &dom, NULL), 0);
	assert_string_equal(dom.name, "vm1");
	assert_string_equal(dom.uuid, "a8282f87-25c0-42d0-8974-2ae778942970");
	assert_string_equal(dom.domain_type, "qemu");
	assert_string_equal(dom.on_crash, "destroy");
	assert_int_equal(dom.ndisks, 1);
	assert_string_equal(dom.disks[0].source, "/dev/mapper/ferry-r0-0");
	assert_string_equal(dom.disks[0].format, "raw");
	assert_false(dom.disks[0].backing); /* libvirt's empty <backingStore/> is none */
	assert_int_equal(dom.meta.state, RUN_META_RUNNING);
	assert_true(dom.meta.epoch == 1);
	assert_int_equal(check_gated(NULL), 0);
}

static void test_refusals(void **state)
{
	static const char *const cases[][3] = {
		/* original, replacement, expected message */
		{ "type='raw'", "type='qcow2'", "qcow2; set type='raw'" },
		{ "<backingStore/>", "<encryption format='luks'/>", "<encryption> is set" },
		{ "source dev=", "source file=", "outside the gate" },
		{ "ferry-r0-0", "ferry-r0-0 ", "outside the gate" },
		{ "</devices>", "</devices><devices><tpm/></devices>", "<tpm>" },
		{ "ferry-r0-0", "ferry-r1-0", "\"/dev/mapper/ferry-r1-0\", outside the gate; use" },
		{ "ferry-r0-0", "ferry-r0-00", "outside the gate" },
		{ "ferry-r0-0", "ferry-r0-0x", "outside the gate" },
		{ "/dev/mapper/ferry-r0-0", "/dev/drbd0", "\"/dev/drbd0\", outside the gate" },
		{ "type='block' device='disk'", "type='block' device='lun'",
		  "lun; only device='disk'" },
		{ "<backingStore/>",
		  "<backingStore type='file'><format type='raw'/><source "
		  "file='/b'/></backingStore>",
		  "flatten the image" },
		{ "<backingStore/>", "<shareable/>", "remove it: it allows two writers" },
		{ "<memballoon model='none'/>",
		  "<disk type='file' device='disk'><driver type='raw'/><source "
		  "file='/img'/><target dev='vdb'/></disk>",
		  "disk vdb: <source> is file \"/img\", outside the gate" },
		{ "<memballoon model='none'/>",
		  "<disk type='block' device='disk'><driver type='raw' cache='none' "
		  "error_policy='stop' "
		  "rerror_policy='stop'/><source dev='/dev/mapper/ferry-r0-0'/><target "
		  "dev='vdb'/></disk>",
		  "another disk has the same source" },
	};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		struct ferry_error err = FERRY_ERROR_INIT;

		parse_modified(cases[i][0], cases[i][1]);
		if (check_gated(&err) == 0)
			fail_msg("accepted: %s", cases[i][1]);
		assert_int_equal(err.code, OCF_ERR_INSTALLED);
		if (!strstr(err.text, cases[i][2]) || !strstr(err.text, "vm1"))
			fail_msg("'%s' does not contain '%s'", err.text, cases[i][2]);
	}
	parse_modified("<memballoon model='none'/>", "<disk type='file' device='cdrom'><driver "
						     "type='raw'/><target dev='sda'/>"
						     "<readonly/></disk>");
	assert_int_equal(check_gated(NULL), 0);
}

static void test_malformed(void **state)
{
	static const char *const texts[] = {
		"",
		"<domain",
		"<domain/>",
		"<domain type='qemu'><name></name></domain>",
		"<network/>",
		("<!DOCTYPE d [<!ENTITY x SYSTEM 'file:///etc/passwd'>]>"
		 "<domain type='qemu'><name>&x;</name></domain>"),
	};

	(void)state;
	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
		struct ferry_error err = FERRY_ERROR_INIT;
		struct domxml *def = &dom;

		if (domxml_new(texts[i], strlen(texts[i]), &def, &err) == 0)
			fail_msg("accepted: %s", texts[i]);
		assert_null(def);
		assert_int_not_equal(err.code, 0);
	}
}

static void test_set_run_metadata(void **state)
{
	const struct run_meta held = { .state = RUN_META_HELD,
				       .epoch = 31,
				       .migration = "11111111111111111111111111111111",
				       .source = "node1" };
	const struct run_meta none = { .state = RUN_META_NONE };
	char *once = NULL, *twice = NULL, *removed = NULL;

	(void)state;
	parse_modified("<metadata>", "<metadata><app:a xmlns:app='urn:app'>kept</app:a>");
	assert_int_equal(domxml_with_run_meta(recorded, strlen(recorded), &held, &once, NULL), 0);
	assert_int_equal(domxml_parse(once, strlen(once), &dom, NULL), 0);
	assert_int_equal(dom.meta.state, RUN_META_HELD);
	assert_string_equal(dom.meta.migration, held.migration);
	assert_int_equal(dom.ndisks, 1);
	assert_null(strstr(once, "running")); /* the old metadata is replaced */
	assert_int_equal(domxml_with_run_meta(once, strlen(once), &held, &twice, NULL), 0);
	assert_string_equal(once, twice);
	assert_int_equal(domxml_with_run_meta(once, strlen(once), &none, &removed, NULL), 0);
	assert_null(strstr(removed, "ferry:mark"));
	free(once);
	free(twice);
	free(removed);
}

static void test_foreign_metadata_preserved(void **state)
{
	static const char xml[] = "<domain type='qemu'><name>a</name><metadata><x:y "
				  "xmlns:x='urn:x'>kept</x:y></metadata></domain>";
	const struct run_meta reserved = { .state = RUN_META_RESERVED };
	char *out = NULL;

	(void)state;
	assert_int_equal(domxml_with_run_meta(xml, strlen(xml), &reserved, &out, NULL), 0);
	assert_non_null(strstr(out, ">kept<"));
	assert_int_equal(domxml_parse(out, strlen(out), &dom, NULL), 0);
	assert_int_equal(dom.meta.state, RUN_META_RESERVED);
	free(out);
}

static void test_origin(void **state)
{
	static const char *const bad[] = {
		"<f:file xmlns:f='urn:ferry:origin:1' path='vm1.xml' hash='0123456789abcdef'/>",
		"<f:file xmlns:f='urn:ferry:origin:1' path='/vm1.xml' hash='0123456789abcde'/>",
		"<f:file xmlns:f='urn:ferry:origin:1' path='/vm1.xml' hash='0123456789abcdex'/>",
		"<f:file xmlns:f='urn:ferry:origin:1'/>",
		"<file xmlns='urn:ferry:origin:1' path='/x' hash='0123456789abcdef' domain='x'/>",
		"<f:file xmlns:f='urn:ferry:origin:2' path='/x' hash='0123456789abcdef'/>",
	};
	const struct run_meta held = { .state = RUN_META_HELD,
				       .epoch = 1,
				       .migration = "11111111111111111111111111111111",
				       .source = "node1" };
	struct origin origin, other;
	char *with_origin = NULL, *with_meta = NULL, *plain = NULL, too_long[600];

	(void)state;
	assert_int_equal(origin_of("/etc/ferry/a \"<&>'.xml", "content", 7, &origin), 0);
	assert_int_equal(strlen(origin.hash), 16);
	assert_int_equal(origin_of("/etc/ferry/a \"<&>'.xml", "contents", 8, &other), 0);
	assert_string_not_equal(origin.hash, other.hash);
	memset(too_long, 'a', sizeof too_long);
	too_long[0] = '/';
	too_long[sizeof too_long - 1] = '\0';
	assert_true(origin_of(too_long, "", 0, &other) < 0);
	/* The origin survives a change of run metadata, and replaces an older origin. */
	assert_int_equal(domxml_with_origin(recorded, strlen(recorded), &origin, &with_origin,
					    NULL),
			 0);
	assert_int_equal(domxml_with_run_meta(with_origin, strlen(with_origin), &held, &with_meta,
					      NULL),
			 0);
	assert_int_equal(domxml_parse(with_meta, strlen(with_meta), &dom, NULL), 0);
	assert_string_equal(dom.origin.path, origin.path);
	assert_string_equal(dom.origin.hash, origin.hash);
	assert_int_equal(dom.meta.state, RUN_META_HELD);
	free(with_origin);
	strcpy(origin.path, "/b");
	assert_int_equal(domxml_with_origin(with_meta, strlen(with_meta), &origin, &with_origin,
					    NULL),
			 0);
	assert_null(strstr(with_origin, "/etc/ferry/a"));
	assert_int_equal(domxml_plain(with_origin, strlen(with_origin), &plain, NULL), 0);
	assert_null(strstr(plain, "ferry:"));
	assert_null(strstr(plain, "urn:"));
	assert_int_equal(domxml_parse(plain, strlen(plain), &dom, NULL), 0);
	assert_string_equal(dom.origin.path, "");
	assert_int_equal(dom.meta.state, RUN_META_NONE);
	assert_int_equal(check_gated(NULL), 0);
	for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
		char text[200];

		snprintf(text, sizeof text, "<metadata>%s", bad[i]);
		parse_modified("<metadata>", text);
		assert_string_equal(dom.origin.path, "");
	}
	free(with_origin);
	free(with_meta);
	free(plain);
}

/* Returns XML with REQUEST, which the caller frees, and parses that into dom. */
static char *with_takeover(const char *xml, struct takeover_request request)
{
	char *result = NULL;

	assert_int_equal(domxml_with_takeover(xml, strlen(xml), &request, &result, NULL), 0);
	assert_int_equal(domxml_parse(result, strlen(result), &dom, NULL), 0);
	assert_string_equal(dom.takeover.node, request.node);
	assert_string_equal(dom.takeover.gate, request.gate);
	assert_int_equal(dom.takeover.timeout_s, request.timeout_s);
	assert_int_equal(dom.takeover.provisional, request.provisional);
	return result;
}

static void test_takeover_request(void **state)
{
	const struct takeover_request first = { "first.example.org", "r0", TAKEOVER_TIMEOUT_MAX,
						false };
	const struct takeover_request second = { "node3", "r1", 0, false }, none = { 0 };
	ferry_autofree char *original = with_takeover(recorded, none);
	ferry_autofree char *added = with_takeover(recorded, first);
	ferry_autofree char *replaced = with_takeover(added, second);
	ferry_autofree char *removed = with_takeover(replaced, none);
	ferry_autofree char *plain = NULL;

	(void)state;
	assert_null(strstr(replaced, first.node));
	assert_non_null(strstr(removed, RUN_META_URI));
	assert_string_equal(removed, original);
	assert_int_equal(domxml_plain(added, strlen(added), &plain, NULL), 0);
	assert_null(strstr(plain, "takeover"));
}

static void parse_request(const char *attributes)
{
	g_autofree char *text = g_strdup_printf("<metadata><t:request "
						"xmlns:t='urn:ferry:takeover:1' %s/>",
						attributes);

	parse_modified("<metadata>", text);
}

/* It is ignored: the domain is still valid. */
static void test_invalid_takeover_request(void **state)
{
	static const char *const bad[] = {
		"gate='r0' timeout='595'",
		"node='' gate='r0' timeout='595'",
		"node='node 2' gate='r0' timeout='595'",
		"node='node2' timeout='595'",
		"node='node2' gate='../r0' timeout='595'",
		"node='node2' gate='r0'",
		"node='node2' gate='r0' timeout='-1'",
		"node='node2' gate='r0' timeout='595s'",
		"node='node2' gate='r0' timeout='604801'",
		"node='node2' provisional='../r0' timeout='595'",
		"node='node2' gate='r0' provisional='' timeout='595'",
	};
	g_autofree char *too_long =
		g_strdup_printf("node='node2' gate='%0*d' timeout='595'", NAME_SIZE, 0);

	(void)state;
	parse_request("node='node2' gate='r0' timeout='595'");
	assert_string_equal(dom.takeover.gate, "r0");
	for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
		parse_request(bad[i]);
		assert_string_equal(dom.takeover.gate, "");
	}
	parse_request(too_long);
	assert_string_equal(dom.takeover.gate, "");
}

static char *with_phase_cancelled(const char *xml)
{
	const char *end = strstr(xml, "phase='confirm3") + strlen("phase='confirm3");
	char *text = NULL;

	assert_true(asprintf(&text, "%.*s_cancelled%s", (int)(end - xml), xml, end) > 0);
	return text;
}

/* The frozen flag stays with the guest's memory, so a reserved domain drops it. */
static void test_frozen(void **state)
{
	static const char xml[] = "<domstatus state='running' reason='booted' pid='7'><domain "
				  "type='qemu'><name>a</name>"
				  "<uuid>a8282f87-25c0-42d0-8974-2ae778942970</uuid><metadata>%s</"
				  "metadata></domain></domstatus>";
	static const struct {
		const char *metadata;
		bool frozen;
	} cases[] = {
		{ "<ferry-frozen:files xmlns:ferry-frozen='" FROZEN_URI "'/>", true },
		{ "<files/>", false },
		{ "<x:files xmlns:x='urn:x'/>", false },
		{ "", false },
	};
	const struct run_meta held = run_meta_held(3, "11111111111111111111111111111111"),
			      reserved = { .state = RUN_META_RESERVED };
	struct domstatus status;
	char text[400], *out = NULL;

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		snprintf(text, sizeof text, xml, cases[i].metadata);
		assert_int_equal(domstatus_parse(text, strlen(text), &status, NULL), 0);
		assert_true(status.frozen == cases[i].frozen);
	}
	snprintf(text, sizeof text,
		 "<domain type='qemu'><name>a</name><metadata>%s</metadata></domain>",
		 cases[0].metadata);
	assert_int_equal(domxml_with_run_meta(text, strlen(text), &held, &out, NULL), 0);
	assert_non_null(strstr(out, FROZEN_URI));
	free(out);
	assert_int_equal(domxml_with_run_meta(text, strlen(text), &reserved, &out, NULL), 0);
	assert_null(strstr(out, FROZEN_URI));
	free(out);
	assert_int_equal(domxml_plain(text, strlen(text), &out, NULL), 0);
	assert_null(strstr(out, FROZEN_URI));
	free(out);
}

static void test_status_files(void **state)
{
	struct domstatus status;
	size_t len;
	char *cancelled, *xml = fixture_read("libvirt/status-9.0-running.xml", &len);

	(void)state;
	assert_int_equal(domstatus_parse(xml, len, &status, NULL), 0);
	assert_string_equal(status.state_name, "running");
	assert_string_equal(status.reason_name, "unpaused");
	assert_string_equal(status.name, "vm1");
	assert_string_equal(status.uuid, "a8282f87-25c0-42d0-8974-2ae778942970");
	assert_int_equal(status.pid, 5080);
	assert_int_equal(status.meta.state, RUN_META_RUNNING);
	assert_true(domstatus_parse(xml, len / 2, &status, NULL) < 0); /* half written */
	free(xml);
	xml = fixture_read("libvirt/status-9.0-arriving.xml", &len);
	assert_int_equal(domstatus_parse(xml, len, &status, NULL), 0);
	assert_string_equal(status.state_name, "paused");
	assert_string_equal(status.reason_name, "migration");
	assert_int_equal(status.meta.state, RUN_META_HELD);
	assert_string_equal(status.meta.source, "node1");
	assert_false(status.migrated);
	free(xml);
	xml = fixture_read("libvirt/status-9.0-leaving.xml", &len);
	assert_int_equal(domstatus_parse(xml, len, &status, NULL), 0);
	assert_true(status.migrated && status.sent);
	assert_non_null(strstr(status.monitor, "-vm1/monitor.sock"));
	/* A failed migration has a different phase, and the domain is resumed. */
	cancelled = with_phase_cancelled(xml);
	assert_int_equal(domstatus_parse(cancelled, strlen(cancelled), &status, NULL), 0);
	assert_false(status.migrated);
	free(cancelled);
	free(xml);
	assert_true(domstatus_parse("<domstatus/>", 12, &status, NULL) < 0);
	assert_true(domstatus_parse(recorded, strlen(recorded), &status, NULL) < 0);
}

/* Earlier releases would not wait for the confirmation, so they must find no gate. */
static void test_provisional_request(void **state)
{
	const struct takeover_request request = { "node2", "r0", 595, true };
	ferry_autofree char *xml = with_takeover(recorded, request);

	assert_non_null(strstr(xml, " provisional="));
	assert_null(strstr(xml, " gate="));
}

#define MIGRATION "11111111111111111111111111111111"
#define OTHER "22222222222222222222222222222222"
#define ELEMENT(name, id) "<t:" name " xmlns:t='" TAKEOVER_URI "' migration='" id "'/>"

/* Whether the status file of MIGRATION's instance is confirmed, with ELEMENT in its metadata. */
static bool status_is_confirmed(const char *element)
{
	g_autofree char *xml = g_strconcat("<domstatus state='paused' reason='user' pid='7'>"
					   "<domain><name>a</name>"
					   "<uuid>a8282f87-25c0-42d0-8974-2ae778942970</uuid>"
					   "<metadata><m:mark xmlns:m='" RUN_META_URI
					   "' state='held' epoch='5' nonce='' "
					   "move='" MIGRATION "' source='node1' claim=''/>",
					   element, "</metadata></domain></domstatus>", NULL);
	struct domstatus status;

	assert_int_equal(domstatus_parse(xml, strlen(xml), &status, NULL), 0);
	return status.meta.confirmed;
}

static void test_confirmation(void **state)
{
	static const struct {
		const char *element;
		bool confirms;
	} rows[] = {
		{ ELEMENT("confirmation", MIGRATION), true },
		{ ELEMENT("confirmation", OTHER), false },
		{ ELEMENT("confirmation", MIGRATION "1"), false },
		{ ELEMENT("confirmation", ""), false },
		{ ELEMENT("request", MIGRATION), false },
		{ "<t:confirmation xmlns:t='" TAKEOVER_URI "'/>", false },
		{ "", false },
	};
	g_autofree char *bare = confirmation_to_xml(MIGRATION);

	for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
		assert_int_equal(status_is_confirmed(rows[i].element), rows[i].confirms);
		assert_int_equal(confirmation_in_xml(rows[i].element, MIGRATION), rows[i].confirms);
		assert_false(confirmation_in_xml(rows[i].element, ""));
	}
	/* Only libvirt's API omits the namespace. */
	assert_true(confirmation_in_xml(bare, MIGRATION));
	assert_false(status_is_confirmed(bare));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_read),
		cmocka_unit_test(test_refusals),
		cmocka_unit_test(test_malformed),
		cmocka_unit_test(test_set_run_metadata),
		cmocka_unit_test(test_foreign_metadata_preserved),
		cmocka_unit_test(test_origin),
		cmocka_unit_test(test_takeover_request),
		cmocka_unit_test(test_invalid_takeover_request),
		cmocka_unit_test(test_frozen),
		cmocka_unit_test(test_status_files),
		cmocka_unit_test(test_provisional_request),
		cmocka_unit_test(test_confirmation),
	};

	return cmocka_run_group_tests_name("domxml", tests, setup, teardown);
}

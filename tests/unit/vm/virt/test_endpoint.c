/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Migration URIs and hints for each transport. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/util/ocf.h"
#include "lib/vm/virt/endpoint.h"

static const struct {
	const char *hypervisor, *transport, *address;
	const char *libvirt_uri, *migrate_uri, *listen;
} rows[] = {
	{ "qemu:///system", "tls", "node2", "qemu+tls://node2/system", "tcp://node2", "" },
	{ "qemu:///system", "tcp", "10.78.0.2", "qemu+tcp://10.78.0.2/system", "tcp://10.78.0.2",
	  "10.78.0.2" },
	{ "qemu:///system", "tls", "fd00::2", "qemu+tls://[fd00::2]/system", "tcp://[fd00::2]",
	  "fd00::2" },
	{ "qemu:///system", "ssh", "node2", "qemu+ssh://node2/system?no_tty=1", "", "" },
	{ "qemu:///system", "ssh", "fd00::2", "qemu+ssh://[fd00::2]/system?no_tty=1", "", "" },
	{ "qemu:///session", "tcp", "node2", "qemu+tcp://node2/session", "tcp://node2", "" },
	{ "qemu+unix:///system?socket=/run/x", "tls", "node2", "qemu+tls://node2/system",
	  "tcp://node2", "" },
	{ "test:///default", "tcp", "node2", "test+tcp://node2/default", "tcp://node2", "" },
	{ "lxc:///", "ssh", "node2", "lxc+ssh://node2/?no_tty=1", "", "" },
};

static void test_uris(void **state)
{
	struct endpoint endpoint;

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		struct ferry_error err = FERRY_ERROR_INIT;

		if (endpoint_init(rows[i].hypervisor, rows[i].transport, "node2", rows[i].address,
				  "a test", &endpoint, &err) < 0)
			fail_msg("row %zu: %s", i, err.text);
		assert_string_equal(endpoint.libvirt_uri, rows[i].libvirt_uri);
		assert_string_equal(endpoint.migrate_uri, rows[i].migrate_uri);
		assert_string_equal(endpoint.listen, rows[i].listen);
		assert_string_equal(endpoint.node, "node2");
		assert_string_equal(endpoint.address, rows[i].address);
	}
}

/* Expect error CODE with MESSAGE in its text, and the result left unchanged. */
static void assert_rejected(const char *hypervisor, const char *transport, const char *address,
			    int code, const char *message)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct endpoint endpoint = { .transport = ENDPOINT_TCP, .node = "unchanged" };

	assert_true(endpoint_init(hypervisor, transport, "node2", address,
				  "attribute net of node node2", &endpoint, &err) < 0);
	assert_int_equal(err.code, code);
	if (!strstr(err.text, message))
		fail_msg("\"%s\" does not contain \"%s\"", err.text, message);
	assert_string_equal(endpoint.node, "unchanged");
}

static void test_refused(void **state)
{
	static const char *const uris[] = {
		"",
		"qemu",
		"qemu:",
		"qemu:/system",
		"qemu://node1/system",
		"qemu+tls://node1/system",
		"://",
		":///system",
		"QEMU:///system",
		"qemu:///sys tem",
		"qemu:///system#x",
		"qemu:///system/../../%41",
		"qemu+ssh+x:///system",
		"qemu://",
	};

	(void)state;
	for (size_t i = 0; i < sizeof uris / sizeof *uris; i++)
		assert_rejected(uris[i], "tls", "node2", OCF_ERR_CONFIGURED, "hypervisor='");
	assert_rejected("qemu:///system", "udp", "node2", OCF_ERR_CONFIGURED,
			"migration_transport='udp'");
	assert_rejected("qemu:///system", "", "node2", OCF_ERR_CONFIGURED,
			"migration_transport=''");
	assert_rejected("qemu:///system", "tls", "10.0.0.1/24", OCF_ERR_GENERIC,
			"'10.0.0.1/24' (attribute net of node node2)");
	assert_rejected("qemu:///system", "tls", "", OCF_ERR_GENERIC, "''");
}

/* Hints name the expected address, the node and the relevant file. */
static void test_hints(void **state)
{
	static const char *const transports[] = { "tls", "ssh", "tcp" };
	static const char *const expected[] = { "servercert.pem",
						"ssh -o BatchMode=yes root@10.78.0.2", "16509" };
	struct ferry_error err = FERRY_ERROR_INIT;
	char text[400];
	struct endpoint endpoint;

	(void)state;
	for (size_t i = 0; i < 3; i++) {
		assert_int_equal(endpoint_init("qemu:///system", transports[i], "node2",
					       "10.78.0.2", "a test", &endpoint, &err),
				 0);
		endpoint_hint(&endpoint, text, sizeof text);
		assert_non_null(strstr(text, expected[i]));
		assert_non_null(strstr(text, "10.78.0.2"));
		assert_non_null(strstr(text, "node2"));
		assert_true(strlen(text) < sizeof text - 1);
		endpoint_migration_hint(&endpoint, text, sizeof text);
		assert_int_equal(text[0] == '\0', i == 1);
	}
	/* Names of maximum length are not truncated. */
	memset(text, 'a', 127);
	text[127] = '\0';
	text[60] = text[120] = '.';
	assert_int_equal(endpoint_init("qemu:///system", "ssh", text, text, "a test", &endpoint,
				       &err),
			 0);
	assert_string_equal(endpoint.address, text);
	assert_string_equal(endpoint.libvirt_uri + strlen(endpoint.libvirt_uri) -
				    strlen("/system?no_tty=1"),
			    "/system?no_tty=1");
}

static void test_user_and_port(void **state)
{
	struct endpoint endpoint;

	(void)state;
	endpoint_init("qemu:///system", "tcp", "node2", "fd00::2", "test", &endpoint, NULL);
	endpoint_customize(&endpoint, "virt", 49300);
	assert_string_equal(endpoint.libvirt_uri, "qemu+tcp://virt@[fd00::2]/system");
	assert_string_equal(endpoint.migrate_uri, "tcp://[fd00::2]:49300");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_uris),
		cmocka_unit_test(test_refused),
		cmocka_unit_test(test_hints),
		cmocka_unit_test(test_user_and_port),
	};

	return cmocka_run_group_tests_name("endpoint", tests, NULL, NULL);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* --map-network. */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/admin/cross/networks.h"

static const char domain[] =
	"<domain><devices>"
	"<interface type='network'><source network='default' portid='1'/></interface>"
	"<interface type='bridge'><source bridge='br0'/></interface>"
	"<interface type='direct'><source dev='eth0' mode='bridge'/></interface>"
	"</devices></domain>";

static bool is_network(void *arg, const char *name)
{
	(void)arg;
	return strcmp(name, "lan") == 0;
}

static void test_kinds(void **state)
{
	g_autofree char *xml = NULL;

	(void)state;
	assert_int_equal(networks_map(domain, "default=br0,br0=lan,eth0=eno1", true, is_network,
				      NULL, &xml, NULL),
			 0);
	assert_non_null(strstr(xml, "\"bridge\"><source bridge=\"br0\"/></interface><interface "
				    "type=\"network\"><source network=\"lan\"/>"));
	assert_non_null(strstr(xml, "\"direct\"><source dev=\"eno1\" mode=\"bridge\"/>"));
}

static void test_invalid(void **state)
{
	static const char *const maps[] = { "br0",    "br0=",	     "=a",   "br0=a=b",
					    "br0=a,", "br0=a,br0=b", "br9=a" };
	g_autofree char *xml = NULL;

	(void)state;
	for (size_t i = 0; i < G_N_ELEMENTS(maps); i++) {
		struct ferry_error err = FERRY_ERROR_INIT;

		assert_int_equal(networks_map(domain, maps[i], true, is_network, NULL, &xml, &err),
				 -EINVAL);
		assert_non_null(strstr(err.text, maps[i]));
	}
	assert_int_equal(networks_map(domain, "br9=a", false, is_network, NULL, &xml, NULL), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_kinds),
		cmocka_unit_test(test_invalid),
	};

	return cmocka_run_group_tests_name("networks", tests, NULL, NULL);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guests in a CIB, and the change that adopts a VirtualDomain. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/admin/adopt/cib_edit.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/util/xml.h"
#include "lib/vm/resource/virtualdomain.h"

static const char cib[] =
	"<configuration><resources>"
	"<master id='ms'><meta_attributes id='m'><nvpair name='master-max' value='2'/>"
	"<nvpair name='notify' value='true'/><nvpair name='priority' value='5'/></meta_attributes>"
	"<primitive id='p' class='ocf' provider='linbit' type='drbd'><instance_attributes>"
	"<nvpair name='drbd_resource' value='r0'/></instance_attributes></primitive></master>"
	"<primitive id='db' class='ocf' provider='heartbeat' type='VirtualDomain'>"
	"<instance_attributes><nvpair name='config' value='/etc/db.xml'/>"
	"<nvpair name='snapshot' value='/srv'/><nvpair name='sync_config_on_stop' value='yes'/>"
	"<nvpair name='migrate_options' value='--p2p --live'/><nvpair name='stateless' value='0'/>"
	"<nvpair name='unset_utilization_cpu' value='1'/><nvpair name='remoteuri' value='x'/>"
	"<nvpair name='typo' value='x'/></instance_attributes><meta_attributes id='n'>"
	"<nvpair name='resource-stickiness' value='INFINITY'/></meta_attributes><operations>"
	"<op name='stop' timeout='10min'/><op name='start' timeout='90'/></operations></primitive>"
	"<primitive id='ip' class='ocf' provider='heartbeat' type='IPaddr2'/>"
	"</resources><constraints>"
	"<rsc_colocation id='with' rsc='db' with-rsc='ms' score='INFINITY'/>"
	"<rsc_order id='after' first='ms' then='db'/><rsc_order id='ip-after' first='db' "
	"then='ip'/>"
	"<rsc_location id='not3' rsc='ms' node='c' score='-INFINITY'/>"
	"<rsc_location id='cli-ban-db-on-a' rsc='db' node='a' score='-INFINITY'/>"
	"</constraints></configuration>";

static xmlDoc *read_cib(void)
{
	xmlDoc *doc = NULL;

	assert_int_equal(xml_read_doc(cib, strlen(cib), sizeof cib, "cib", &doc, NULL), 0);
	return doc;
}

static void test_inventory(void **state)
{
	xml_autodoc xmlDoc *doc = read_cib();
	g_autoptr(GPtrArray) guests = inventory_list(xmlDocGetRootElement(doc));
	const struct managed_guest *guest = guests->pdata[0];

	(void)state;
	assert_int_equal(guests->len, 1);
	assert_string_equal(guest->drbd, "r0");
	assert_false(inventory_is_part(guest, "ip"));
	assert_false(inventory_may_run(guest, "c"));
	assert_true(inventory_may_run(guest, "a"));
}

static void test_parameters(void **state)
{
	xml_autodoc xmlDoc *doc = read_cib();
	g_autoptr(GPtrArray) params = g_ptr_array_new_with_free_func(g_free);
	g_autoptr(GPtrArray) lost = g_ptr_array_new_with_free_func(g_free);
	g_autofree char *joined = NULL;

	(void)state;
	virtualdomain_translate(xml_xpath_node(xmlDocGetRootElement(doc), "//*[@id='db']"), params,
				lost);
	g_ptr_array_add(params, NULL);
	joined = g_strjoinv(" ", (char **)params->pdata);
	assert_string_equal(joined, "config=/etc/db.xml autoset_utilization_host_memory=true "
				    "autoset_utilization_hv_memory=true save_config_on_stop=true "
				    "checkpoint_store=/srv stop_mode=checkpoint");
	assert_int_equal(lost->len, 2);
	assert_non_null(strstr(lost->pdata[0], "remoteuri"));
	assert_non_null(strstr(lost->pdata[1], "typo"));
}

static void test_edit(void **state)
{
	static const char *const expected[] = {
		"//clone[@id='ms'][not(.//@name='master-max' or .//@name='notify')]",
		"//clone[@id='ms']/*/*[@name='priority']",
		"//*[@id='p'][@provider='ferry']//op[@name='promote']",
		"//*[@id='db']//*[@name='resource-stickiness'][@value='INFINITY']",
		"//*[@id='db']//op[@name='stop'][@timeout='10min']",
		"//*[@id='db']//op[@name='start'][@timeout='120s']",
		"//*[@id='gate-db']//*[@name='maintenance']",
		"constraints[*/@id='ip-after'][*/@id='not3'][not(*/@id='after' or */@id='with')]",
		"//rsc_colocation[@rsc='db'][@with-rsc='ms'][@with-rsc-role='Promoted']",
	};
	xml_autodoc xmlDoc *doc = read_cib();
	xmlNode *root = xmlDocGetRootElement(doc);
	g_autoptr(GPtrArray) guests = inventory_list(root), after = NULL;
	g_autoptr(GPtrArray) changes = g_ptr_array_new_with_free_func(g_free);
	struct layout layout = { .storage = LAYOUT_SINGLE_PRIMARY,
				 .domain = "db",
				 .params = (char *[]){ (char *)"gate=r0", NULL },
				 .banned_nodes = (char *[]){ NULL } };

	(void)state;
	adoption_edit(root, guests->pdata[0], &layout, changes);
	for (size_t i = 0; i < G_N_ELEMENTS(expected); i++)
		if (!xml_xpath_node(root, expected[i]))
			fail_msg("%s", expected[i]);
	after = inventory_list(root);
	assert_true(adoption_is_unfinished(after->pdata[0]));
	assert_string_equal(((const struct managed_guest *)after->pdata[0])->gate, "gate-db");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_inventory),
		cmocka_unit_test(test_parameters),
		cmocka_unit_test(test_edit),
	};

	return cmocka_run_group_tests_name("adoption", tests, NULL, NULL);
}

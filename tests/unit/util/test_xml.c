/* SPDX-License-Identifier: GPL-2.0-or-later */
/* XPath queries and attributes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "lib/util/cleanup.h"
#include "lib/util/xml.h"

static int setup(void **state)
{
	static const char xml[] = "<a><b id='1'> one </b><b id='2'><c/></b><b xmlns='urn:x'/></a>";
	xmlDoc *doc = NULL;
	int r = xml_read_doc(xml, strlen(xml), sizeof xml, "sample", &doc, NULL);

	*state = doc;
	return r;
}

static int teardown(void **state)
{
	xmlFreeDoc(*state);
	return 0;
}

static void test_nodes(void **state)
{
	const xmlNode *root = xmlDocGetRootElement(*state);
	ferry_autofree xmlNode **nodes = xml_xpath_nodes(root, "b");

	assert_ptr_equal(nodes[0], root->children);
	assert_ptr_equal(nodes[1], root->children->next);
	assert_null(nodes[2]);
	assert_ptr_equal(xml_xpath_node(root, "b[c]"), nodes[1]);
	assert_ptr_equal(xml_xpath_node(nodes[1], "/a/b"), nodes[0]);
	assert_null(xml_xpath_node(nodes[0], "c"));
	assert_null(xml_xpath_node(NULL, "b"));
}

static void test_strings(void **state)
{
	const xmlNode *root = xmlDocGetRootElement(*state);
	ferry_autofree char *text = xml_xpath_string(root, "b");
	ferry_autofree char *id = xml_xpath_string(root, "b[c]/@id");
	ferry_autofree char *empty = xml_xpath_string(root, "b/c");

	assert_string_equal(text, " one ");
	assert_string_equal(id, "2");
	assert_string_equal(empty, "");
	assert_null(xml_xpath_string(root, "b/@missing"));
}

#define LONG_VALUE "0123456789abcdef0123456789abcdef0123456789abcdef"

static void test_prop_is(void **state)
{
	xmlNode *root = xmlDocGetRootElement(*state);

	xmlSetProp(root, BAD_CAST "long", BAD_CAST LONG_VALUE "a");
	assert_true(xml_prop_is(root, "long", LONG_VALUE "a"));
	assert_false(xml_prop_is(root, "long", LONG_VALUE "b"));
	assert_false(xml_prop_is(root, "long", LONG_VALUE));
	assert_false(xml_prop_is(root, "missing", "a"));
	assert_true(xml_prop_is(root, "missing", ""));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_nodes),
		cmocka_unit_test(test_strings),
		cmocka_unit_test(test_prop_is),
	};

	return cmocka_run_group_tests_name("xml", tests, setup, teardown);
}

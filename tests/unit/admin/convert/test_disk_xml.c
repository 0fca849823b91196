/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The replacement of disks in domain XML. */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/admin/convert/disk_xml.h"

static char xml[] = "<domain type='kvm'><name>vm1</name><memory>1024</memory>"
		    "<uuid>11111111-2222-3333-4444-555555555555</uuid><devices>"
		    "<disk type='file'><driver type='qcow2' cache='none' io='native'/>"
		    "<source file='/a'/> <backingStore/><target dev='vda'/></disk>"
		    "<disk type='file'><source file='/b'/><target dev='vdb'/></disk>"
		    "<tpm><backend type='emulator' version='2.0'/></tpm></devices></domain>";

static const struct conversion half_switched = {
	.xml = xml,
	.ndisks = 2,
	.disks = { { "vda", "/a", "/A", .switched = true },
		   { "vdb", "/b", "/B", .bytes = 512, .sliced = true } },
};

static bool has(const struct conversion *conv, bool all, const char *xpath)
{
	g_autofree char *text = NULL;
	xml_autodoc xmlDoc *doc = NULL;

	assert_int_equal(disk_xml_format(conv, all, &text, NULL), 0);
	assert_int_equal(domxml_read_doc(text, strlen(text), &doc, NULL), 0);
	return xml_xpath_node(xmlDocGetRootElement(doc), xpath);
}

static void test_to_devices(void **state)
{
	const struct conversion *conv = &half_switched;

	(void)state;
	assert_true(has(conv, false, "//disk[@type='block'][driver/@type='raw']/*[@dev='/A']"));
	assert_false(has(conv, false, "//backingStore | //source[@file='/a']"));
	assert_true(has(conv, false, "//source[@file='/b']"));
	assert_true(has(conv, true, "//source[@dev='/B']/slices/slice[@size=512]"));
	assert_true(has(conv, false, "//backend[@persistent_state='yes']"));
}

static void test_to_images(void **state)
{
	struct conversion conv = half_switched;

	(void)state;
	conv.to_plain = true;
	assert_true(has(&conv, true, "//disk[driver/@type='qcow2']/source[@file='/B']"));
	assert_true(has(&conv, true, "//driver[@cache='none']"));
	conv.disks[0].no_direct_io = true;
	assert_true(has(&conv, true, "//driver[@cache='writethrough'][not(@io)]"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_to_devices),
		cmocka_unit_test(test_to_images),
	};

	return cmocka_run_group_tests_name("disk_xml", tests, NULL, NULL);
}

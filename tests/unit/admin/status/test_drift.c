/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A running domain against its XML. What libvirt adds by itself is no difference. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/admin/status/drift.h"
#include "tests/unit/admin/cib/cib_kit.h"

static const char saved_xml[] =
	"<domain type='kvm'><name>vm1</name><memory unit='GiB'>1</memory><devices>"
	"<disk type='block'><source dev='/dev/a'/><target dev='vda'/></disk>"
	"<disk type='file' device='cdrom'><source file='/a.iso'/><target dev='hdc'/></disk>"
	"<interface type='network'><source network='lan'/></interface>"
	"</devices></domain>";

static const char live_xml[] =
	"<domain type='kvm' id='3'><name>vm1</name><memory unit='KiB'>1048576</memory>"
	"<vcpu current='1'>4</vcpu><devices>"
	"<disk type='block'><source dev='/dev/a' index='1'/><target dev='vda'/></disk>"
	"<disk type='file' device='cdrom'><target dev='hdc'/><readonly/></disk>"
	"<interface type='bridge'><mac address='52:54:00:00:00:01'/>"
	"<source network='lan' bridge='br0'/></interface>"
	"</devices></domain>";

static struct parsed_domain parse(const char *xml)
{
	struct parsed_domain domain = { .doc = parse_xml(xml) };

	assert_int_equal(domxml_new(xml, strlen(xml), &domain.def, NULL), 0);
	return domain;
}

static void release(struct parsed_domain domain)
{
	xmlFreeDoc(domain.doc);
	g_free(domain.def);
}

static void expect(const char *old, const char *new, const char *expected)
{
	struct parsed_domain saved, live;
	g_autoptr(GString) xml = g_string_new(live_xml);
	const char *part;

	assert_int_equal(g_string_replace(xml, old, new, 1), 1);
	saved = parse(saved_xml);
	live = parse(xml->str);
	part = drift_find_stale_disk(saved.def, live.def) ? "stale" : drift_find(&saved, &live);
	assert_string_equal(part ? part : "", expected);
	release(saved);
	release(live);
}

static void test_changes(void **state)
{
	(void)state;
	expect("br0", "br1", "");
	expect("1048576", "2097152", "memory");
	expect("current='1'", "", "number of CPUs");
	expect("/dev/a", "/dev/b", "stale");
	expect("vda", "vdb", "disks");
	expect("'lan'", "'dmz'", "network interfaces");
	expect("</devices>", "<interface type='user'/></devices>", "network interfaces");
}

static struct parsed_domain parse_with_rate(const char *attributes)
{
	g_autofree char *xml =
		g_strdup_printf("<domain type='kvm'><name>vm1</name><devices><interface "
				"type='user'><bandwidth><inbound "
				"%s/></bandwidth></interface></devices></domain>",
				attributes);

	return parse(xml);
}

static void test_bandwidth(void **state)
{
	const struct parsed_domain saved = parse_with_rate("average='100' peak='0'");
	const struct parsed_domain same = parse_with_rate("average='100'");
	const struct parsed_domain other = parse_with_rate("average='200'");

	(void)state;
	assert_null(drift_find(&saved, &same));
	assert_non_null(drift_find(&saved, &other));
	release(saved);
	release(same);
	release(other);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_changes),
		cmocka_unit_test(test_bandwidth),
	};

	return cmocka_run_group_tests_name("drift", tests, NULL, NULL);
}

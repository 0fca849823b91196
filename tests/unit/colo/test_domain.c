/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The XML of a COLO guest, and the record of its disks. */
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/colo/domain.h"
#include "lib/colo/host.h"
#include "lib/colo/images.h"
#include "lib/util/statefile.h"
#include "tests/unit/wrap.h"

#define DOMAIN(devices) "<domain type='kvm'><name>vm1</name><devices>" devices "</devices></domain>"
#define DISK(type, source, more) \
	"<disk type='" type "'><source " source "/><target dev='vda'/>" more "</disk>"
#define NIC "<interface type='bridge'><model type='virtio'/><alias name='net0'/></interface>"

static const char guest[] =
	"<domain type='kvm'><name>vm1</name><devices>"
	"<disk device='cdrom'><source file='/i.iso'/><target dev='sda'/><readonly/></disk>"
	"<disk type='file'><source file='/a.qcow2'/><target dev='vda'/><alias name='ua-a'/>"
	"<backingStore type='file'><source file='/b'/></backingStore></disk>" NIC
	"<interface type='network'><model type='virtio'/><driver queues='4'/>"
	"<alias name='net1'/></interface></devices></domain>";

static char *derive(const char *xml, enum colo_xml use)
{
	char *derived = NULL;

	assert_int_equal(colo_domain_derive(xml, use, &derived, NULL), 0);
	return derived;
}

static void a_primary(void **state)
{
	g_autofree char *xml = derive(guest, COLO_XML_BOOT);

	(void)state;
	assert_non_null(strstr(xml, "<driver error_policy=\"stop\"/>"));
	assert_non_null(strstr(xml, "<driver name=\"qemu\"><host csum=\"off\""));
	assert_non_null(strstr(xml, "<backingStore"));
	assert_non_null(strstr(xml, "<readonly/></disk>"));
	assert_null(strstr(xml, "queues"));
	assert_null(strstr(xml, "incoming"));
}

static void a_secondary_that_has_taken_over(void **state)
{
	g_autofree char *secondary = derive(guest, COLO_XML_SECONDARY);
	g_autofree char *offered = derive(secondary, COLO_XML_OFFER);
	g_autofree char *next = derive(offered, COLO_XML_SECONDARY);

	(void)state;
	assert_non_null(strstr(secondary, "<qemu:arg value=\"-incoming\"/><qemu:arg "
					  "value=\"defer\""));
	assert_null(strstr(secondary, "backingStore"));
	assert_null(strstr(offered, "qemu:"));
	assert_string_equal(next, secondary);
}

static void devices(void **state)
{
	struct colo_devices found;

	(void)state;
	assert_int_equal(colo_domain_devices(guest, &found, NULL), 0);
	assert_int_equal(found.ndisks, 1);
	assert_string_equal(found.disks[0].alias, "ua-a");
	assert_int_equal(found.ninterfaces, 2);
	assert_string_equal(found.interfaces[1], "net1");
	assert_true(colo_domain_devices(DOMAIN(DISK("file", "file='/a'", "<alias name=\"a'b\"/>")),
					&found, NULL) < 0);
	assert_true(colo_domain_devices(DOMAIN(NIC NIC NIC NIC NIC NIC NIC NIC NIC), &found, NULL) <
		    0);
}

static void expect(const char *xml, const char *problem)
{
	struct findings findings = FINDINGS_INIT;
	struct ferry_error err = FERRY_ERROR_INIT;
	g_autofree struct domxml *def = NULL;

	assert_int_equal(domxml_new(xml, strlen(xml), &def, NULL), 0);
	colo_domain_check(def, xml, &findings);
	assert_int_equal(findings_report(&findings, &err) < 0, problem[0] != '\0');
	assert_non_null(strstr(err.text, problem));
}

static void what_cannot_be_replicated(void **state)
{
	(void)state;
	expect(guest, "");
	expect(DOMAIN(DISK("block", "dev='/dev/drbd0'", "")), "is on DRBD");
	expect(DOMAIN(DISK("network", "name='pool/a'", "")), "is not local");
	expect(DOMAIN(DISK("file", "file='/a'", "<shareable/>")), "shareable");
	expect(DOMAIN("<interface type='user'/>"), "type='bridge'");
	expect(DOMAIN("<hostdev type='pci'/>"), "host device");
	expect(DOMAIN(NIC NIC NIC NIC NIC NIC NIC NIC NIC), "more than 8 interfaces");
}

static void versions_and_memory(void **state)
{
	g_autofree struct domxml *def = g_new0(struct domxml, 1);
	struct ferry_error err = FERRY_ERROR_INIT;

	(void)state;
	assert_int_equal(colo_check_same_qemu(11001004, 11001005, "node2", NULL), 0);
	assert_true(colo_check_same_qemu(11001004, 11002000, "node2", &err) < 0);
	assert_non_null(strstr(err.text, "11.1 here and 11.2 on node2"));
	def->memory_mib = 1;
	assert_int_equal(colo_check_memory(def, true, NULL), 0);
	def->memory_mib = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)getpagesize() * 3 / 4 >> 20;
	assert_true(colo_check_memory(def, false, NULL) < 0);
}

WRAP(int, statefile_read_json, const struct statefile *file, const char *key,
     struct json_object **ret_obj, struct ferry_error *err)
{
	*ret_obj = json_tokener_parse(mock_ptr_type(const char *));
	return 0;
}

WRAP(int, statefile_write_json, const struct statefile *file, const char *key,
     struct json_object *obj, struct ferry_error *err)
{
	const char *copies =
		json_object_to_json_string_ext(json_object_object_get(obj, "copies"), 0);

	check_expected_ptr(copies);
	return 0;
}

/* If the disk "a" is attached again, it must still not get the XML's <backingStore>. */
static void a_detached_disk_remains_a_copy(void **state)
{
	will_return(__wrap_statefile_read_json, "{'format':1,'images':{'a':'1'}}");
	expect_string(__wrap_statefile_write_json, copies, "{\"a\":\"1\"}");
	colo_images_mark_copies("vm1");

	will_return(__wrap_statefile_read_json,
		    "{'format':1,'images':{'b':'2'},'copies':{'a':'1'}}");
	expect_string(__wrap_statefile_write_json, copies, "{\"a\":\"1\",\"b\":\"2\"}");
	colo_images_mark_copies("vm1");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_primary),
		cmocka_unit_test(a_secondary_that_has_taken_over),
		cmocka_unit_test(devices),
		cmocka_unit_test(what_cannot_be_replicated),
		cmocka_unit_test(versions_and_memory),
		cmocka_unit_test(a_detached_disk_remains_a_copy),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

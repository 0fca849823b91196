/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The settings that are filled in behind a gate, and the paths of the firmware's files. */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/vm/domain/domxml.h"

#define GATE "<source dev='/dev/mapper/ferry-r0-0'/>"
#define UUID "a8282f87-25c0-42d0-8974-2ae778942970"

static uint64_t sectors = 32768;

static uint64_t get_sectors(const char *path)
{
	(void)path;
	return sectors;
}

static char *make_xml(const char *top, const char *disk, const char *devices)
{
	return g_strdup_printf("<domain><name>vm1</name>%s<devices><disk type='block'>%s</disk>%s"
			       "</devices></domain>",
			       top, disk, devices);
}

/* XPATH must match the result, to which nothing more is added. */
static void assert_completed(const char *top, const char *disk, const char *devices,
			     const char *xpath)
{
	g_autofree char *xml = make_xml(top, disk, devices), *completed = NULL, *again = NULL;
	xml_autodoc xmlDoc *doc = NULL;

	assert_int_equal(domxml_complete(xml, get_sectors, &completed, NULL), 0);
	assert_non_null(completed);
	assert_int_equal(domxml_read_doc(completed, strlen(completed), &doc, NULL), 0);
	if (!xml_xpath_node(xmlDocGetRootElement(doc), xpath))
		fail_msg("no %s in %s", xpath, completed);
	assert_int_equal(domxml_complete(completed, get_sectors, &again, NULL), 0);
	assert_null(again);
}

static void test_driver(void **state)
{
	(void)state;
	assert_completed("", GATE, "", ".//driver[@cache='none'][@error_policy='stop']");
	assert_completed("", GATE "<driver cache='writeback' rerror_policy='report' io='threads'/>",
			 "", ".//driver[@cache='none'][@rerror_policy='stop'][@io='threads']");
	assert_completed("", GATE "<driver cache='directsync'/>", "",
			 ".//driver[@cache='directsync']");
	assert_completed("", GATE, "<disk><source file='/iso'/></disk>", ".//disk[2][not(driver)]");
}

static void test_geometry(void **state)
{
	(void)state;
	assert_completed("", GATE "<target dev='vda'/>", "", ".//disk[not(geometry)]");
	assert_completed("", GATE "<target dev='hda'/>", "",
			 ".//geometry[@cyls=32][@heads=16][@secs=63]");
	assert_completed("", GATE "<target dev='hda'/><geometry cyls='9' heads='4' secs='17'/>", "",
			 ".//geometry[@cyls=9]");
	sectors = UINT64_C(1) << 33;
	assert_completed("", GATE "<target dev='sda' bus='sata'/>", "", ".//geometry[@cyls=16383]");
}

static void test_domain(void **state)
{
	(void)state;
	/* A stored format: it is in the owner record. */
	assert_completed("", GATE, "", "uuid[.='7b11e3d1-b4ef-87af-8e81-aa2aba7af47f']");
	assert_completed("<uuid>" UUID "</uuid>", GATE, "", "uuid[.='" UUID "']");
	assert_completed("<on_crash>restart</on_crash>", GATE, "", "on_crash[.='destroy']");
	assert_completed("<on_crash>coredump-restart</on_crash>", GATE, "",
			 "on_crash[.='coredump-destroy']");
	assert_completed("", GATE, "<tpm><backend type='emulator'/></tpm>",
			 ".//backend[@persistent_state='yes']");
}

static void test_cd(void **state)
{
	static const char cd[] = "<disk device='cdrom'><source file='/a.iso'/></disk>";

	(void)state;
	assert_completed("", GATE, cd, ".//disk[2]/source[@startupPolicy='optional']");
	assert_completed("", "<source dev='/dev/drbd0'/>", cd,
			 ".//disk[2]/source[@startupPolicy='optional'][not(//uuid | //driver)]");
	assert_completed("", GATE,
			 "<disk device='cdrom'><source file='/a' "
			 "startupPolicy='mandatory'/></disk>",
			 ".//source[@startupPolicy='mandatory']");
}

static bool is_missing(const char *path)
{
	return strcmp(path, "/here") != 0;
}

static void assert_dropped(const char *os, const char *xpath)
{
	static const char cds[] =
		"<disk device='cdrom'><source file='/gone'/></disk>"
		"<disk device='cdrom'><source file='/here'/></disk>"
		"<disk device='cdrom'><source file='/a' startupPolicy='mandatory'/></disk>";
	g_autofree char *untyped = make_xml(os, "<source dev='/dev/drbd0'/>", cds), *result = NULL;
	g_autofree char *xml = g_strconcat("<domain type='xen'", strchr(untyped, '>'), NULL);
	xml_autodoc xmlDoc *doc = NULL;

	assert_int_equal(domxml_complete(xml, get_sectors, &result, NULL), 0);
	assert_null(result);
	assert_int_equal(domxml_drop_cds(xml, is_missing, &result, NULL), 0);
	assert_non_null(result);
	assert_null(strstr(result, "/gone"));
	assert_int_equal(domxml_read_doc(result, strlen(result), &doc, NULL), 0);
	assert_non_null(xml_xpath_node(xmlDocGetRootElement(doc), xpath));
}

static void test_drop_cds(void **state)
{
	(void)state;
	assert_dropped("<os><type>hvm</type></os>", "devices[count(disk)=4][count(*/source)=3]");
	assert_dropped("<os><type>xen</type></os>", "devices[count(disk)=3][count(*/source)=3]");
}

static void test_without_gate(void **state)
{
	g_autofree char *xml = make_xml("", "<source dev='/dev/drbd0'/>", ""), *completed = NULL;

	(void)state;
	assert_int_equal(domxml_complete(xml, get_sectors, &completed, NULL), 0);
	assert_null(completed);
}

static void assert_files(const char *os, const char *backend, const char *nvram, const char *tpm)
{
	g_autofree char *top = g_strdup_printf("<uuid>" UUID "</uuid><os>%s</os>", os);
	g_autofree char *device = g_strdup_printf("<tpm>%s</tpm>", backend);
	g_autofree char *xml = make_xml(top, GATE, device);
	g_autofree struct domxml *def = NULL;

	assert_int_equal(domxml_new(xml, strlen(xml), &def, NULL), 0);
	assert_string_equal(def->firmware.nvram, nvram);
	assert_string_equal(def->firmware.tpm, tpm);
}

static void test_firmware_files(void **state)
{
	(void)state;
	assert_files("", "<backend type='passthrough'/>", "", "");
	assert_files("<nvram template='/t'>/v.fd</nvram>", "<backend type='emulator'/>", "/v.fd",
		     "/var/lib/libvirt/swtpm/" UUID "/tpm2/tpm2-00.permall");
	assert_files("<nvram type='file'><source file='/v'/></nvram>",
		     "<backend type='emulator' version='1.2'/>", "/v",
		     "/var/lib/libvirt/swtpm/" UUID "/tpm1.2/tpm-00.permall");
	assert_files("<nvram type='network'><source name='v'/></nvram>",
		     "<backend type='emulator'><source type='dir' path='/d'/></backend>", "",
		     "/d/tpm2-00.permall");
	assert_files("", "<backend type='emulator'><source type='file' path='/f'/></backend>", "",
		     "/f");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_driver),	       cmocka_unit_test(test_geometry),
		cmocka_unit_test(test_domain),	       cmocka_unit_test(test_cd),
		cmocka_unit_test(test_drop_cds),       cmocka_unit_test(test_without_gate),
		cmocka_unit_test(test_firmware_files),
	};

	return cmocka_run_group_tests_name("domxml_complete", tests, NULL, NULL);
}

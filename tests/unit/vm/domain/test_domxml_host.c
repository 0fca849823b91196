/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Migration blockers are rejected with a hint; read-only images are accepted and listed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/util/ocf.h"
#include "lib/vm/domain/domxml.h"
#include "tests/unit/vm/domain/domxml_kit.h"

#define OS "<boot dev='hd'/>" /* in <os> */
#define DEV "<memballoon model='none'/>" /* in <devices> */
#define TOP "<clock offset='utc'/>" /* in <domain> */

static void test_refused(void **state)
{
	static const char *const cases[][3] = {
		/* original, replacement, expected message */
		{ OS, "<nvram type='block'><source dev='/dev/v'/></nvram>", "is a host device" },
		{ OS, "<varstore path='/v.json'/>", "<varstore>" },
		{ OS, "<loader type='pflash' stateless='yes'>/O.fd</loader>",
		  "may write to; set readonly='yes'" },
		{ OS, "<loader readonly='no' type='rom'>/O.fd</loader>",
		  "may write to; set readonly='yes'" },
		{ DEV, "<tpm model='tpm-tis'><backend type='passthrough'/></tpm>",
		  "is bound to this host; use the emulator" },
		{ DEV, "<hostdev mode='subsystem' type='pci'><source/></hostdev>",
		  "<hostdev type='pci'> is a host device; remove it" },
		{ DEV, "<hostdev mode='subsystem' type='usb'/>", "<hostdev type='usb'>" },
		{ DEV, "<interface type='hostdev' managed='yes'/>",
		  "<interface type='hostdev'> is a host device; use type='bridge'" },
		{ DEV, "<interface type='vdpa'><source dev='/dev/vhost-vdpa-0'/></interface>",
		  "<interface type='vdpa'>" },
		{ DEV,
		  "<filesystem type='mount'><source dir='/srv'/><target dir='s'/></filesystem>",
		  "is a host directory; put its files" },
		{ DEV, "<shmem name='s'/>", "<shmem name='s'>" },
		{ DEV, "<pstore backend='acpi-erst'><path>/p</path></pstore>", "<pstore" },
		{ DEV, "<memory model='nvdimm'><source><path>/n</path></source></memory>",
		  "<memory model='nvdimm'> keeps its content in a local file" },
		{ DEV, "<memory model='virtio-pmem'/>", "<memory model='virtio-pmem'>" },
		{ DEV, "<memory model='sgx-epc'/>", "<memory model='sgx-epc'>" },
		{ DEV, "<input type='evdev'><source dev='/dev/input/event1'/></input>",
		  "<input type='evdev'>" },
		{ DEV, "<input type='passthrough' bus='virtio'/>", "<input type='passthrough'>" },
		{ DEV, "<smartcard mode='host'/>", "<smartcard mode='host'>" },
		{ DEV, "<audio id='1' type='file' path='/a.wav'/>",
		  "<audio type='file'> writes to a local file" },
		{ DEV, "<serial type='file'><source path='/s'/></serial>",
		  "<serial type='file'> writes to a local file; use type='pty' with <log" },
		{ DEV, "<parallel type='dev'><source path='/dev/parport0'/></parallel>",
		  "<parallel type='dev'>" },
		{ DEV, "<channel type='pipe'><source path='/p'/></channel>",
		  "<channel type='pipe'>" },
		{ DEV, "<console type='file'><source path='/c'/></console>",
		  "<console type='file'>" },
		{ TOP, "<memoryBacking><source type='file'/></memoryBacking>",
		  "<memoryBacking>: <source type='file'/> keeps" },
		{ TOP, "<launchSecurity type='sev'/>", "<launchSecurity>" },
		{ TOP,
		  "<q:commandline xmlns:q='http://libvirt.org/schemas/domain/qemu/1.0'><q:arg "
		  "value='-drive'/>"
		  "<q:arg value='file=/x.img'/></q:commandline>",
		  "<qemu:arg value='file=/x.img'> names a file" },
		{ DEV,
		  "<disk type='block' device='cdrom'><source dev='/dev/sr0'/><target "
		  "dev='sda'/></disk>",
		  "disk sda: <source> is /dev/sr0, a host drive" },
		{ DEV,
		  "<disk type='dir' device='floppy'><source dir='/d'/><target "
		  "dev='fda'/><readonly/></disk>",
		  "disk fda: type is dir; use an image file" },
		{ DEV,
		  "<disk type='nvme' device='disk'><source type='pci'/><target "
		  "dev='vdb'/><readonly/></disk>",
		  "disk vdb: type is nvme" },
		{ DEV,
		  "<disk type='file' device='floppy'><source file='/f'/><target dev='fda'/></disk>",
		  "disk fda: device is a writable floppy; add <readonly/>" },
		{ DEV,
		  "<disk type='block' device='lun'><source dev='/dev/sdb'/><target "
		  "dev='sda'/><readonly/></disk>",
		  "disk sda: device is lun" },
		{ "<backingStore/>", "<transient/>", "<transient/> is set; remove it" },
		{ "<backingStore/>", "<mirror type='file' job='copy'/>",
		  "finish or abort the block job first" },
	};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		struct ferry_error err = FERRY_ERROR_INIT;

		parse_modified(cases[i][0], cases[i][1]);
		if (check_gated(&err) == 0)
			fail_msg("accepted: %s", cases[i][1]);
		assert_int_equal(err.code, OCF_ERR_INSTALLED);
		if (!strstr(err.text, cases[i][2]) || !strstr(err.text, "domain vm1"))
			fail_msg("%s: '%s' does not contain '%s'", cases[i][1], err.text,
				 cases[i][2]);
		assert_true(strlen(err.text) < sizeof err.text - 1);
	}
}

static void test_accepted(void **state)
{
	static const char *const cases[][2] = {
		{ "<os>", "<os firmware='bios'>" },
		{ "<os>", "<os firmware='efi'>" },
		{ OS, "<loader readonly='yes' type='pflash'>/O.fd</loader><nvram>/v.fd</nvram>" },
		{ DEV, "<tpm model='tpm-crb'><backend type='emulator' version='2.0'/></tpm>" },
		{ "dev='vda' bus='virtio'", "dev='sda' bus='sata'" },
		{ "<os>", "<os firmware='efi'><loader stateless='yes'/>" },
		{ OS, "<loader readonly='yes' type='pflash' stateless='yes'>/O.fd</loader>" },
		{ OS, "<loader readonly='yes' type='rom'>/bios.bin</loader>" },
		{ DEV, "<interface type='network'><source network='default'/></interface>" },
		{ DEV, "<memory model='dimm'><target/></memory>" },
		{ DEV, "<memory model='virtio-mem'><target/></memory>" },
		{ DEV, "<input type='tablet' bus='usb'/>" },
		{ DEV, "<serial type='tcp'><source mode='bind' host='::' "
		       "service='5000'/></serial>" },
		{ DEV, "<channel type='unix'><target type='virtio' "
		       "name='org.qemu.guest_agent.0'/></channel>" },
		{ DEV, "<rng model='virtio'><backend model='random'>/dev/urandom</backend></rng>" },
		{ DEV, "<audio id='1' type='none'/>" },
		{ TOP, "<memoryBacking><hugepages/><source type='memfd'/></memoryBacking>" },
		{ TOP, "<q:commandline xmlns:q='http://libvirt.org/schemas/domain/qemu/1.0'><q:arg "
		       "value='-global'/>"
		       "<q:arg value='kvm-pit.lost_tick_policy=delay'/><q:env name='HOME' "
		       "value='/root'/></q:commandline>" },
		{ DEV, "<disk type='file' device='cdrom'><source file='/a.iso'/><target dev='sda' "
		       "bus='sata'/></disk>" },
		{ DEV, "<disk type='network' device='cdrom'><source protocol='https' "
		       "name='a.iso'/><target dev='sda'/></disk>" },
		{ DEV, "<disk type='block' device='cdrom'><target dev='sda'/></disk>" },
		{ DEV, "<disk type='file' device='floppy'><source file='/f'/><target "
		       "dev='fda'/><readonly/></disk>" },
		{ DEV, "<disk type='file' device='floppy'><target dev='fda'/></disk>" },
		{ DEV, "<disk type='file' device='disk'><driver type='qcow2'/><source "
		       "file='/seed'/><target dev='vdb'/><readonly/></disk>" },
		{ "dev='vda' bus='virtio'", "dev='sda' bus='scsi'" },
		{ "<target dev='vda' bus='virtio'/>", "<target dev='hda' bus='ide'/><geometry "
						      "cyls='130' heads='16' secs='63'/>" },
	};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		struct ferry_error err = FERRY_ERROR_INIT;

		parse_modified(cases[i][0], cases[i][1]);
		if (check_gated(&err) < 0)
			fail_msg("refused: %s: %s", cases[i][1], err.text);
	}
}

static void test_images(void **state)
{
	(void)state;
	parse_modified(OS, "<loader readonly='yes' "
			   "type='rom'>/bios</loader><kernel>/k</kernel><initrd> /i "
			   "</initrd><dtb>/d</dtb>"
			   "<acpi><table type='slic'>/s</table></acpi>");
	assert_int_equal(dom.host.nimages, 5);
	assert_string_equal(dom.host.images[0].element, "loader");
	assert_string_equal(dom.host.images[1].path, "/k");
	assert_string_equal(dom.host.images[2].path, " /i "); /* as libvirt does */
	assert_string_equal(dom.host.images[4].element, "table");
	parse_modified(TOP, "<sysinfo type='fwcfg'><entry name='opt/a' file='/f'/><entry "
			    "name='opt/b'>text</entry></sysinfo>");
	assert_int_equal(dom.host.nimages, 1);
	assert_string_equal(dom.host.images[0].path, "/f");
	parse_modified(DEV, "<disk type='file' device='cdrom'><source file='/a.iso' "
			    "startupPolicy='optional'/><target dev='sda'/></disk>");
	assert_int_equal(dom.host.nimages, 0);
	assert_true(dom.disks[1].optional && dom.disks[1].readonly);
	assert_false(dom.disks[0].optional);
}

/* Live XML, with the aliases, ports and host devices that libvirt adds. */
static void test_live(void **state)
{
	char *live = fixture_read("libvirt/live-9.0.xml", NULL);
	struct ferry_error err = FERRY_ERROR_INIT;

	(void)state;
	assert_int_equal(domxml_parse(live, strlen(live), &dom, &err), 0);
	assert_int_equal(dom.host.nblockers, 0);
	if (check_gated(&err) < 0)
		fail_msg("%s", err.text);
	free(live);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_refused),
		cmocka_unit_test(test_accepted),
		cmocka_unit_test(test_images),
		cmocka_unit_test(test_live),
	};

	return cmocka_run_group_tests_name("domxml_host", tests, setup, teardown);
}

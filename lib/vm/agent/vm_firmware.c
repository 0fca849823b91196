/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The UEFI variables and the TPM state of a guest without a gate. */
#include "lib/vm/agent/vm_firmware.h"

#include <errno.h>
#include <glib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "lib/drbd/drbd.h"
#include "lib/util/bounded.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/vm/agent/vm_xml.h"
#include "lib/vm/guest/firmware.h"
#include "lib/vm/resource/config.h"
#include "lib/vm/resource/first_boot.h"
#include "lib/vm/resource/remote_checkpoint.h"
#include "lib/vm/storage/storage.h"
#include "lib/vm/virt/hypervisor.h"

#define HAS_NVRAM_FILE \
	"os[@firmware='efi' or loader/@type='pflash'][not(loader/@stateless='yes')]" \
	"[not(nvram/source)]"

#define KEEP_TIMEOUT_MS 5000
#define POLL_MS 100

static bool matches(const char *xml, const char *xpath)
{
	xml_autodoc xmlDoc *doc = NULL;

	return domxml_read_doc(xml, strlen(xml), &doc, NULL) == 0 &&
	       xml_xpath_node(xmlDocGetRootElement(doc), xpath);
}

/*
 * Parse XML, filling in libvirt's default NVRAM path. Returns NULL unless the domain has UEFI
 * variables or TPM state in files. The caller frees the result.
 */
static struct domxml *parse(const char *xml)
{
	g_autofree struct domxml *def = NULL;
	struct domxml_firmware *files;

	if (!xml || !hypervisor_has(HYPERVISOR_FIRMWARE_STATE) ||
	    domxml_new(xml, strlen(xml), &def, NULL) < 0)
		return NULL;
	files = &def->firmware;
	if (!files->nvram[0] && matches(xml, HAS_NVRAM_FILE))
		g_snprintf(files->nvram, sizeof files->nvram, DOMXML_DEFAULT_NVRAM, def->name,
			   matches(xml, "os/*[@format='qcow2']") ? "qcow2" : "fd");
	return files->nvram[0] || files->tpm[0] ? take_ptr(def) : NULL;
}

static struct domxml *parse_gateless(const char *xml)
{
	g_autofree struct domxml *def = parse(xml);
	char resource[NAME_SIZE];

	return def && !domxml_find_gate(def, resource) ? take_ptr(def) : NULL;
}

static bool is_on_device(const char *path, dev_t device)
{
	struct stat st;

	return stat(path, &st) == 0 && st.st_dev == device;
}

static enum firmware_place get_place(const struct domxml *def, const char *path)
{
	struct stat st;

	if (!path[0])
		return FIRMWARE_UNUSED;
	if (stat(path, &st) < 0)
		return FIRMWARE_MISSING;
	if (is_on_device("/", st.st_dev))
		return FIRMWARE_LOCAL;
	if (io_is_on_file_system(path, IO_SHARED_TYPES))
		return FIRMWARE_SHARED;
	domxml_for_each_disk (disk, def)
		if (!disk->readonly && is_on_device(disk->source, st.st_dev))
			return FIRMWARE_WITH_DISKS;
	return major(st.st_dev) == DRBD_BLOCK_MAJOR ? FIRMWARE_WITH_DISKS : FIRMWARE_LOCAL;
}

struct firmware_location vm_firmware_locate(const char *xml, enum firmware_file file)
{
	struct firmware_location found = { .place = FIRMWARE_UNUSED };
	g_autofree struct domxml *def = parse_gateless(xml);

	if (!def)
		return found;
	g_strlcpy(found.path, file == FIRMWARE_NVRAM ? def->firmware.nvram : def->firmware.tpm,
		  sizeof found.path);
	found.place = get_place(def, found.path);
	return found;
}

int vm_firmware_check(const char *xml, struct ferry_error *err)
{
	g_autofree struct domxml *def = parse_gateless(xml);

	if (def && def->firmware.tpm[0] && !def->uuid[0])
		return error_fail(err, EXDEV,
				  "each boot gives it a new TPM, because its XML has no <uuid>; "
				  "add the one that virsh domuuid prints");
	for (int i = 0; def && i < FIRMWARE_FILES; i++) {
		const struct firmware_location found = vm_firmware_locate(xml, i);

		if (found.place == FIRMWARE_LOCAL)
			return error_fail(err, EXDEV,
					  "%s is not shared, so a boot on another node has new or "
					  "old firmware state; " FIRMWARE_HINT,
					  found.path);
	}
	return 0;
}

/* Copy the firmware files that are local. This runs in bounded(), as a file system may hang. */
static int keep_in_child(void *arg, void *reply, struct ferry_error *err)
{
	const struct domxml *def = arg;

	if (get_place(def, def->firmware.nvram) == FIRMWARE_LOCAL)
		firmware_keep_copy(def->name, FIRMWARE_NVRAM, def->firmware.nvram, NULL);
	if (get_place(def, def->firmware.tpm) == FIRMWARE_LOCAL)
		firmware_keep_copy(def->name, FIRMWARE_TPM, def->firmware.tpm, NULL);
	return 0;
}

void vm_firmware_keep_files(const char *xml, struct ferry_deadline deadline)
{
	g_autofree struct domxml *def = parse(xml);
	struct ferry_error err = FERRY_ERROR_INIT;

	if (def && bounded("copying the firmware state", keep_in_child, def, NULL, 0,
			   deadline_min(deadline, KEEP_TIMEOUT_MS), &err) < 0)
		log_warning("%s: %s", def->name, err.text);
}

void vm_firmware_keep(const struct vm_ctx *vm)
{
	g_autofree char *xml = vm_xml_for_boot(vm);

	vm_firmware_keep_files(xml, deadline_half(vm->opts->deadline));
}

void vm_firmware_keep_unreplicated(struct vm_ctx *vm)
{
	g_autofree char *xml = vm_xml_for_boot(vm);
	g_autofree struct domxml *def = parse(xml);

	if (def && storage_load(vm, NULL) == 0 && vm_disk_is_unused(vm, NULL) > 0)
		vm_firmware_keep(vm);
}

int vm_firmware_before_boot(const struct vm_ctx *vm, struct ferry_error *err)
{
	g_autofree char *xml = vm_xml_for_boot(vm);
	g_autofree struct domxml *gated = vm->opts->gate ? parse(xml) : NULL;

	if (gated)
		return vm_fetch_first_firmware(vm, gated, err);
	for (int i = 0; i < FIRMWARE_FILES; i++) {
		const struct firmware_location found = vm_firmware_locate(xml, i);

		if (found.place == FIRMWARE_MISSING)
			log_warning("%s: boots with new firmware state, because this node has no "
				    "%s; unless this is its first boot, " FIRMWARE_HINT,
				    vm->domain, found.path);
		if (found.place != FIRMWARE_LOCAL)
			continue;
		log_warning("%s: boots with %s, which is not shared and may be old; " FIRMWARE_HINT,
			    vm->domain, found.path);
		firmware_drop_copy(vm->domain, i, found.path);
	}
	return 0;
}

bool vm_firmware_define(const struct vm_ctx *vm)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	g_autofree char *xml = NULL;
	struct domstatus status;

	if (vm->opts->gate || vm->info.persistent || !virt_status_active(vm->domain, &status) ||
	    !status.transient_tpm)
		return false;
	if (virt_get_xml(vm->dom, &xml, &err) == 0 &&
	    vm_config_set_definition(vm, NULL, xml, &err) == 0)
		return true;
	if (err.code)
		log_warning("%s: cannot keep its TPM state: %s", vm->domain, err.text);
	return false;
}

/* This runs in bounded(), because libvirtd may hang, and so needs a connection of its own. */
static int define_in_child(void *arg, void *reply, struct ferry_error *err)
{
	struct vm_ctx *vm = arg;

	vm->conn = NULL;
	vm->dom = NULL;
	if (vm_ctx_connect(vm, err) == 0 && vm->dom)
		vm_firmware_define(vm);
	return 0;
}

void vm_firmware_protect(struct vm_ctx *vm, const struct domstatus *status)
{
	const struct ferry_deadline half = deadline_half(vm->opts->deadline);

	if (!status->transient_tpm || status->gate[0] || status->job != VIRT_JOB_NONE)
		return;
	/* Without a UUID, each boot gets a new TPM, and would collide with the definition. */
	if (vm->xml && !matches(vm->xml, "/domain/uuid"))
		return;
	bounded("defining the domain", define_in_child, vm, NULL, 0,
		deadline_min(half, KEEP_TIMEOUT_MS), NULL);
}

void vm_firmware_undefine(const struct vm_ctx *vm)
{
	virt_autodom struct virt_dom *dom = NULL;
	struct virt_info info;

	/* Wait until libvirt has noticed QEMU's exit. Giving up only leaves a definition. */
	while (virt_find_instance(vm->domain, NULL) == 0 && !deadline_passed(vm->opts->deadline)) {
		virt_dom_free(take_ptr(dom));
		if (virt_lookup(vm->conn, vm->domain, &dom, NULL) < 0 || !dom ||
		    virt_get_info(dom, &info, NULL) < 0)
			return;
		if (info.state == VIRT_OFF) {
			vm_config_set_definition(vm, dom, NULL, NULL);
			return;
		}
		deadline_sleep(vm->opts->deadline, POLL_MS);
	}
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reboots that replace the instance. Source: libvirt's libxlDomainShutdownHandleRestart(). */
#include "lib/vm/resource/reboot.h"

#include <glib.h>
#include <string.h>

#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/statefile.h"
#include "lib/vm/resource/config.h"
#include "lib/vm/resource/managed_save.h"
#include "lib/vm/virt/hypervisor.h"

/* agents/host/libxl-hook.in makes this a link to the libvirtd thread that may do a reboot. */
static const struct statefile ended = { STATEFILE_RUN "/ended", "", domain_name_valid };

static bool has_disk(const struct domxml *def, const struct domxml_disk *disk)
{
	domxml_for_each_disk (own, def)
		if (strcmp(own->target, disk->target) == 0 &&
		    strcmp(own->source, disk->source) == 0 && strcmp(own->pool, disk->pool) == 0 &&
		    strcmp(own->format, disk->format) == 0)
			return true;
	return false;
}

static bool has_writable_disks(const struct domxml *def, const struct domxml *other)
{
	domxml_for_each_disk (disk, other)
		if (!disk->readonly && !has_disk(def, disk))
			return false;
	return true;
}

static bool same_disks(const char *a, const char *b)
{
	g_autofree struct domxml *def_a = NULL, *def_b = NULL;

	return domxml_new(a, strlen(a), &def_a, NULL) == 0 &&
	       domxml_new(b, strlen(b), &def_b, NULL) == 0 && has_writable_disks(def_a, def_b) &&
	       has_writable_disks(def_b, def_a);
}

/*
 * Replace libvirt's definition by the live XML if their writable disks differ, and keep a backup.
 * Undefining the domain would not do, because a reboot would still use the old definition.
 */
static int replace_definition(const struct vm_ctx *vm, struct ferry_error *err)
{
	g_autofree char *old = NULL, *live = NULL, *plain = NULL, *backup = NULL;
	int r = virt_get_definition(vm->dom, &old, err);

	if (r < 0)
		return r;
	r = virt_get_xml(vm->dom, &live, err);
	if (r < 0 || same_disks(old, live))
		return r;
	r = domxml_plain(live, strlen(live), &plain, err);
	if (r < 0)
		return r;
	backup = g_strdup_printf("%s/%s.xml.set-aside-%lld", hypervisor_get()->config_dir,
				 vm->domain, (long long)wall_ms());
	r = io_replace_file(backup, old, strlen(old), 0600);
	if (r < 0)
		return file_error(backup, r, err);
	log_warning("%s: a reboot would use libvirt's definition, which has other disks; replacing "
		    "it, with a copy in %s",
		    vm->domain, backup);
	return vm_config_set_definition(vm, NULL, plain, err);
}

int vm_reboot_prepare(const struct vm_ctx *vm, struct ferry_error *err)
{
	int r;

	if (hypervisor_has(HYPERVISOR_RESET) || !vm->info.persistent)
		return 0;
	r = vm_managed_save_rename(vm->dom, &vm->info, err);
	if (r < 0 || !vm->opts->config)
		return r;
	return replace_definition(vm, err);
}

bool vm_reboot_is_possible(const char *domain)
{
	const struct statefile status = { hypervisor_get()->status_dir, ".xml", domain_name_valid };

	/* In this order: libvirt ends the instance, calls the hook, and then removes its file. */
	return !hypervisor_has(HYPERVISOR_RESET) &&
	       (statefile_exists(&status, domain) || statefile_exists(&ended, domain));
}

void vm_reboot_forbid(const struct vm_ctx *vm)
{
	if (!hypervisor_has(HYPERVISOR_RESET))
		statefile_remove(&ended, vm->domain, NULL);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Loading libvirt on demand, and translating its errors. */
#include "lib/vm/virt/api.h"

#include <errno.h>
#include <glib.h>

#include "lib/util/ocf.h"

#define PACKAGE_HINT "libvirt 9.0 or later (Debian: libvirt0, Fedora: libvirt-libs)"

#define SYMBOL(name) { #name, &libvirt.name },

struct virt_api libvirt;
static const struct dynlib_symbol core_symbols[] = { VIRT_API_CORE(SYMBOL) };
static const struct dynlib_symbol qemu_symbols[] = { VIRT_API_QEMU(SYMBOL) };

static void ignore_error(void *arg, virErrorPtr error)
{
}

int virt_api_load(struct ferry_error *err)
{
	static int loaded;
	int r;

	if (loaded)
		return 0;
	r = dynlib_load(SONAME_VIRT, PACKAGE_HINT, core_symbols, G_N_ELEMENTS(core_symbols), err);
	if (r < 0)
		return r;
	r = dynlib_load(SONAME_VIRT_QEMU, PACKAGE_HINT, qemu_symbols, G_N_ELEMENTS(qemu_symbols),
			err);
	if (r < 0)
		return r;
	if (libvirt.virInitialize() < 0)
		return error_set(err, OCF_ERR_INSTALLED, EIO,
				 "cannot initialize the libvirt client library");
	libvirt.virSetErrorFunc(NULL, ignore_error);
	loaded = 1;
	return 0;
}

int virt_api_errno(void)
{
	virErrorPtr error = libvirt.virGetLastError();

	return error ? error->code : 0;
}

int virt_api_error(struct ferry_error *err, const char *context)
{
	virErrorPtr error = libvirt.virGetLastError();
	int errnum = error && error->code == VIR_ERR_NO_DOMAIN ? ENOENT : EIO;

	return error_fail(err, errnum, "%s: %s", context,
			  error && error->message ? error->message : "unknown libvirt error");
}

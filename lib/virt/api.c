/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/virt/api.h"

#include <errno.h>
#include <glib.h>

#include "lib/util/dynlib.h"
#include "lib/util/ocf.h"

#define PACKAGE_HINT "libvirt 9.0 or later (Debian: libvirt0, Fedora: libvirt-libs)"

static struct virt_api api;
static const struct dynlib_symbol core[] = { VIRT_API_CORE(DYNLIB_SYMBOL) };
static const struct dynlib_symbol qemu[] = { VIRT_API_QEMU(DYNLIB_SYMBOL) };

static void silent(void *arg, virErrorPtr err)
{
	(void)arg;
	(void)err;
}

int virt_api_get(const struct virt_api **ret_api, struct ferry_error *err)
{
	static int loaded;
	int r;

	if (!loaded) {
		r = dynlib_load(SONAME_VIRT, PACKAGE_HINT, core, G_N_ELEMENTS(core), err);
		if (r < 0)
			return r;
		r = dynlib_load(SONAME_VIRT_QEMU, PACKAGE_HINT, qemu, G_N_ELEMENTS(qemu), err);
		if (r < 0)
			return r;
		if (api.virInitialize() < 0)
			return error_set(err, OCF_ERR_INSTALLED, EIO,
					 "libvirt's client library does not initialise");
		api.virSetErrorFunc(NULL, silent);
		loaded = 1;
	}
	*ret_api = &api;
	return 0;
}

int virt_api_errno(const struct virt_api *a)
{
	virErrorPtr err = a->virGetLastError();

	return err ? err->code : 0;
}

int virt_api_error(const struct virt_api *a, struct ferry_error *e, const char *what)
{
	virErrorPtr err = a->virGetLastError();
	int no = err && err->code == VIR_ERR_NO_DOMAIN ? ENOENT : EIO;

	return error_set(e, OCF_ERR_GENERIC, no, "%s: %s", what,
			 err && err->message ? err->message : "libvirt gave no reason");
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Definitions private to lib/virt. */
#pragma once

#include "lib/virt/api.h"
#include "lib/virt/virt.h"

struct virt_conn {
	const struct virt_api *api;
	virConnectPtr conn;
};

struct virt_dom {
	const struct virt_api *api;
	virDomainPtr dom;
};

/* Takes ownership of DOM. Free the result with virt_dom_free(). */
struct virt_dom *virt_dom_wrap(const struct virt_api *api, virDomainPtr dom);

/*
 * domxml_complete() for XML, or for the domain's own. Whatever libvirt creates a QEMU from passes
 * through here: at a start, in a migration, and in a save image.
 */
int virt_complete_xml(const char *xml, char **ret_xml, struct ferry_error *err);
int virt_get_completed_xml(struct virt_dom *dom, char **ret_xml, struct ferry_error *err);

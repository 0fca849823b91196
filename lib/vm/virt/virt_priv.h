/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Definitions private to lib/vm/virt. */
#pragma once

#include "lib/vm/virt/api.h"
#include "lib/vm/virt/virt.h"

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

/* Returns a descriptor that makes virt_start_is_ours() true for the domain in XML, or -errno. */
int virt_lock_start(const char *xml);

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Definitions private to lib/vm/virt. */
#pragma once

#include "lib/vm/virt/api.h"
#include "lib/vm/virt/virt.h"

struct virt_conn {
	virConnectPtr conn;
};

struct virt_dom {
	virDomainPtr dom;
};

/* Takes ownership of DOM. Free the result with virt_dom_free(). */
struct virt_dom *virt_dom_wrap(virDomainPtr dom);

/* Returns a descriptor that makes virt_start_is_ours() true for the domain in XML, or -errno. */
int virt_lock_start(const char *xml);

/* The live domain's metadata element in the namespace URI, which the caller frees, or NULL. */
static inline char *virt_get_metadata(virDomainPtr dom, const char *uri)
{
	return libvirt.virDomainGetMetadata(dom, VIR_DOMAIN_METADATA_ELEMENT, uri,
					    VIR_DOMAIN_AFFECT_LIVE);
}

/* Replace that element, or delete it if XML is NULL. Returns libvirt's result. */
static inline int virt_set_metadata(virDomainPtr dom, const char *xml, const char *key,
				    const char *uri)
{
	return libvirt.virDomainSetMetadata(dom, VIR_DOMAIN_METADATA_ELEMENT, xml, key, uri,
					    VIR_DOMAIN_AFFECT_LIVE);
}

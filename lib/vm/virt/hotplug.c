/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Hot-plugging, and other changes to an active domain. */
#include "lib/vm/virt/hotplug.h"

#include <glib.h>

#include "lib/vm/virt/block.h"
#include "lib/vm/virt/virt_priv.h"

static int call(virDomainPtr dom, enum virt_change change, const char *value, unsigned int flags)
{
	const unsigned long number = strtoul(value, NULL, 10);

	switch (change) {
	case VIRT_ATTACH:
		return libvirt.virDomainAttachDeviceFlags(dom, value, flags);
	case VIRT_DETACH:
		return libvirt.virDomainDetachDeviceFlags(dom, value, flags);
	case VIRT_UPDATE:
		return libvirt.virDomainUpdateDeviceFlags(dom, value, flags);
	case VIRT_SET_VCPUS:
		return libvirt.virDomainSetVcpusFlags(dom, (unsigned int)number, flags);
	case VIRT_SET_MEMORY:
		return libvirt.virDomainSetMemoryFlags(dom, number, flags);
	case VIRT_SET_TITLE:
		return libvirt.virDomainSetMetadata(dom, VIR_DOMAIN_METADATA_TITLE, value, NULL,
						    NULL, flags);
	case VIRT_SET_DESCRIPTION:
		return libvirt.virDomainSetMetadata(dom, VIR_DOMAIN_METADATA_DESCRIPTION, value,
						    NULL, NULL, flags);
	}
	return -1;
}

int virt_change(struct virt_dom *dom, enum virt_change change, const char *value, bool definition,
		struct ferry_error *err)
{
	if (call(dom->dom, change, value,
		 definition ? VIR_DOMAIN_AFFECT_CONFIG : VIR_DOMAIN_AFFECT_LIVE) < 0)
		return virt_api_error(err, "libvirt");
	return 0;
}

/* libvirt may report the size of the device as the capacity, so an equal one proves nothing. */
int virt_grow_disk(struct virt_dom *dom, const struct domxml_disk *disk, uint64_t bytes,
		   struct ferry_error *err)
{
	uint64_t capacity = 0;
	const int r = virt_block_capacity(dom, disk, &capacity, err);

	if (r < 0 || capacity > bytes)
		return r;
	if (libvirt.virDomainBlockResize(dom->dom, disk->target, bytes,
					 VIR_DOMAIN_BLOCK_RESIZE_BYTES) < 0)
		return virt_api_error(err, "cannot resize the disk");
	return 0;
}

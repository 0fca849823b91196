/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Block copy jobs. */
#include "lib/virt/block.h"

#include <glib.h>

#include "lib/virt/virt_priv.h"

#define DEVICE_XML "<disk type='block'><driver type='raw'/><source dev='%s'/></disk>"
#define FILE_XML "<disk type='file'><driver type='qcow2'/><source file='%s'/></disk>"

/* libvirt resolves a pool's volume only when it starts the domain. */
static int volume_capacity(struct virt_dom *dom, const struct domxml_disk *disk,
			   uint64_t *ret_bytes, struct ferry_error *err)
{
	const struct virt_api *api = dom->api;
	virStoragePoolPtr pool =
		api->virStoragePoolLookupByName(api->virDomainGetConnect(dom->dom), disk->pool);
	virStorageVolPtr volume = pool ? api->virStorageVolLookupByName(pool, disk->source) : NULL;
	virStorageVolInfo info;
	int r = 0;

	if (!volume || api->virStorageVolGetInfo(volume, &info) < 0)
		r = virt_api_error(api, err, "cannot get the size");
	else
		*ret_bytes = info.capacity;
	if (volume)
		api->virStorageVolFree(volume);
	if (pool)
		api->virStoragePoolFree(pool);
	return r;
}

int virt_block_capacity(struct virt_dom *dom, const struct domxml_disk *disk, uint64_t *ret_bytes,
			struct ferry_error *err)
{
	virDomainBlockInfo info;

	if (disk->pool[0] && dom->api->virDomainGetID(dom->dom) == (unsigned int)-1)
		return volume_capacity(dom, disk, ret_bytes, err);
	if (dom->api->virDomainGetBlockInfo(dom->dom, disk->target, &info, 0) < 0)
		return virt_api_error(dom->api, err, "cannot get the size");
	*ret_bytes = info.capacity;
	return 0;
}

int virt_block_copy(struct virt_dom *dom, const char *target, const struct virt_block_copy *copy,
		    struct ferry_error *err)
{
	g_autofree char *xml =
		g_markup_printf_escaped(copy->is_device ? DEVICE_XML : FILE_XML, copy->path);
	const unsigned int flags = VIR_DOMAIN_BLOCK_COPY_TRANSIENT_JOB |
				   (copy->is_device ? VIR_DOMAIN_BLOCK_COPY_REUSE_EXT : 0);
	virTypedParameter bandwidth = { .field = VIR_DOMAIN_BLOCK_COPY_BANDWIDTH,
					.type = VIR_TYPED_PARAM_ULLONG,
					.value.ul = (unsigned long long)copy->bandwidth_mib << 20 };

	if (dom->api->virDomainBlockCopy(dom->dom, target, xml, &bandwidth, 1, flags) < 0)
		return virt_api_error(dom->api, err, "cannot begin the copy");
	return 0;
}

int virt_block_progress(struct virt_dom *dom, const char *target, uint64_t *ret_done,
			uint64_t *ret_total, struct ferry_error *err)
{
	virDomainBlockJobInfo info;
	int r = dom->api->virDomainGetBlockJobInfo(dom->dom, target, &info, 0);

	if (r < 0)
		return virt_api_error(dom->api, err, "cannot query the copy");
	*ret_done = r ? info.cur : 0;
	*ret_total = r ? info.end : 0;
	return r;
}

int virt_block_end(struct virt_dom *dom, const char *target, bool pivot, struct ferry_error *err)
{
	if (dom->api->virDomainBlockJobAbort(dom->dom, target,
					     pivot ? VIR_DOMAIN_BLOCK_JOB_ABORT_PIVOT : 0) < 0)
		return virt_api_error(dom->api, err, pivot ? "cannot pivot" : "cannot cancel");
	return 0;
}

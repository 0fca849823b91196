/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Block copy jobs. */
#include "lib/vm/virt/block.h"

#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/util/ocf.h"
#include "lib/vm/virt/qemu_priv.h"
#include "lib/vm/virt/virt_priv.h"

#define DEVICE_XML "<disk type='block'><driver type='raw'/><source dev='%s'/></disk>"
#define FILE_XML "<disk type='file'><driver type='qcow2'/><source file='%s'/></disk>"

static void cleanup_pool(virStoragePoolPtr *pool)
{
	if (*pool)
		libvirt.virStoragePoolFree(*pool);
}

/*
 * Ask the storage pool for the size of an inactive domain's disk. libvirt resolves a disk of type
 * volume only when it starts the domain.
 */
static int volume_capacity(struct virt_dom *dom, const struct domxml_disk *disk,
			   uint64_t *ret_bytes, struct ferry_error *err)
{
	ferry_cleanup(cleanup_pool) virStoragePoolPtr pool =
		libvirt.virStoragePoolLookupByName(libvirt.virDomainGetConnect(dom->dom),
						   disk->pool);
	virt_autovol virStorageVolPtr volume =
		pool ? libvirt.virStorageVolLookupByName(pool, disk->source) : NULL;
	virStorageVolInfo info;

	if (!volume || libvirt.virStorageVolGetInfo(volume, &info) < 0)
		return virt_api_error(err, "cannot get the size");
	*ret_bytes = info.capacity;
	return 0;
}

int virt_block_capacity(struct virt_dom *dom, const struct domxml_disk *disk, uint64_t *ret_bytes,
			struct ferry_error *err)
{
	virDomainBlockInfo info;

	if (disk->pool[0] && libvirt.virDomainGetID(dom->dom) == (unsigned int)-1)
		return volume_capacity(dom, disk, ret_bytes, err);
	if (libvirt.virDomainGetBlockInfo(dom->dom, disk->target, &info, 0) < 0)
		return virt_api_error(err, "cannot get the size");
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

	if (libvirt.virDomainBlockCopy(dom->dom, target, xml, &bandwidth, 1, flags) < 0)
		return virt_api_error(err, "cannot begin the copy");
	return 0;
}

int virt_block_progress(struct virt_dom *dom, const char *target, uint64_t *ret_done,
			uint64_t *ret_total, struct ferry_error *err)
{
	virDomainBlockJobInfo info;
	int r = libvirt.virDomainGetBlockJobInfo(dom->dom, target, &info, 0);

	if (r < 0)
		return virt_api_error(err, "cannot query the copy");
	*ret_done = r ? info.cur : 0;
	*ret_total = r ? info.end : 0;
	return r;
}

/*
 * QMP's "stop" flushes every block node even if the guest is paused already. It is sent directly,
 * because libvirt would not send it to a paused domain.
 */
int virt_block_flush(struct virt_dom *dom, struct ferry_error *err)
{
	return qmp_execute(dom, "stop", NULL, NULL, err);
}

int virt_block_end(struct virt_dom *dom, const char *target, bool pivot, struct ferry_error *err)
{
	if (libvirt.virDomainBlockJobAbort(dom->dom, target,
					   pivot ? VIR_DOMAIN_BLOCK_JOB_ABORT_PIVOT : 0) < 0)
		return virt_api_error(err, pivot ? "cannot pivot" : "cannot cancel");
	return 0;
}

int virt_backup_begin(struct virt_dom *dom, const char *xml, struct ferry_error *err)
{
	if (libvirt.virDomainBackupBegin(dom->dom, xml, NULL, 0) < 0)
		return virt_api_error(err, "cannot begin the backup");
	return 0;
}

int virt_get_pool(struct virt_conn *conn, const char *name, struct virt_pool *ret_pool,
		  struct ferry_error *err)
{
	static const char location[] =
		"self::*[@type='logical']/source/name | "
		"self::*[@type='dir' or @type='fs' or @type='netfs']/target/path";
	ferry_cleanup(cleanup_pool) virStoragePoolPtr pool =
		libvirt.virStoragePoolLookupByName(conn->conn, name);
	ferry_autofree char *xml = NULL;
	xml_autodoc xmlDoc *doc = NULL;
	const xmlNode *node;
	int r;

	if (pool && libvirt.virStoragePoolIsActive(pool) == 1)
		xml = libvirt.virStoragePoolGetXMLDesc(pool, 0);
	if (!xml)
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "no such storage pool is active; see virsh pool-list");
	r = xml_read_doc(xml, strlen(xml), DOMXML_MAX, "the pool's XML", &doc, err);
	if (r < 0)
		return r;
	node = xml_xpath_node(xmlDocGetRootElement(doc), location);
	if (!node)
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "name a pool of type dir, fs, netfs or logical");
	ret_pool->is_vg = xml_is(node, "name");
	return xml_text(node, ret_pool->location, sizeof ret_pool->location, err);
}

int virt_get_volume_path(struct virt_conn *conn, const char *pool, const char *name,
			 char **ret_path, struct ferry_error *err)
{
	ferry_cleanup(cleanup_pool) virStoragePoolPtr handle =
		libvirt.virStoragePoolLookupByName(conn->conn, pool);
	virt_autovol virStorageVolPtr volume =
		handle ? libvirt.virStorageVolLookupByName(handle, name) : NULL;

	*ret_path = volume ? libvirt.virStorageVolGetPath(volume) : NULL;
	return *ret_path ? 0 : virt_api_error(err, name);
}

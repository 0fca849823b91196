/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Host and domain properties for checkpoint manifests. */
#include "lib/vm/virt/host_info.h"

#include <errno.h>
#include <string.h>

#include "lib/util/cleanup.h"
#include "lib/util/xml.h"
#include "lib/vm/virt/virt_priv.h"

#define CAPABILITIES_MAX (4 * 1024 * 1024)

int virt_get_host_info(struct virt_conn *conn, struct virt_host_info *ret_host,
		       struct ferry_error *err)
{
	ferry_autofree char *xml = NULL;
	xml_autodoc xmlDoc *doc = NULL;
	unsigned long qemu, version;
	int r;

	memset(ret_host, 0, sizeof *ret_host);
	if (libvirt.virConnectGetVersion(conn->conn, &qemu) < 0 ||
	    libvirt.virConnectGetLibVersion(conn->conn, &version) < 0)
		return virt_api_error(err, "cannot get the hypervisor's and libvirt's versions");
	xml = libvirt.virConnectGetCapabilities(conn->conn);
	if (!xml)
		return virt_api_error(err, "cannot get the host capabilities");
	ret_host->qemu = qemu;
	ret_host->libvirt = version;
	r = xml_read_doc(xml, strlen(xml), CAPABILITIES_MAX, "host capabilities", &doc, err);
	if (r == 0)
		r = xml_text(xml_xpath_node(xmlDocGetRootElement(doc), "host/cpu/model"),
			     ret_host->host_cpu, sizeof ret_host->host_cpu, err);
	/* A restore would take the parser's -EINVAL for an unusable checkpoint. */
	return r < 0 ? -EIO : 0;
}

int virt_ram_kib(struct virt_dom *dom, uint64_t *ret_kib, struct ferry_error *err)
{
	virDomainInfo info;

	if (libvirt.virDomainGetInfo(dom->dom, &info) < 0)
		return virt_api_error(err, "cannot get the domain's memory size");
	*ret_kib = info.maxMem;
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks whether the local libvirt could start a domain, without defining or starting it. Source:
 * libvirt's virConnectGetDomainCapabilities and virConnectDomainXMLToNative.
 */
#pragma once

#include "lib/util/findings.h"
#include "lib/vm/domain/domxml.h"
#include "lib/vm/virt/virt.h"

/*
 * DEF is parsed from the LEN bytes of XML. Adds to FINDINGS, as OCF_ERR_INSTALLED: another domain
 * with the same name or UUID; each missing network, bridge, host interface, filter and log
 * directory; an emulator, architecture, domain type or machine type that this node lacks; and the
 * first thing that libvirt refuses while it builds QEMU's command line. Not checked: passed-through
 * devices, TPM, and what only QEMU notices, such as too little free memory.
 */
void virt_validate(struct virt_conn *conn, const struct domxml *def, const char *xml, size_t len,
		   struct findings *findings);

/*
 * -EINVAL if this node's hypervisor cannot provide the CPU model in XML, and -ENODATA if libvirt
 * cannot tell. Only virt_get_live_xml() shows which model host-model stands for.
 */
int virt_validate_cpu(struct virt_conn *conn, const char *xml, struct ferry_error *err);

/* Whether libvirt has a network of this name. */
bool virt_has_network(struct virt_conn *conn, const char *name);

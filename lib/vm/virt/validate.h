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
 * A validator checks many definitions in a row. It asks libvirt only once for the list of domains,
 * and once for each kind of machine, so it must not be kept. Free it before closing CONN.
 */
struct virt_validator;

/* Returns 0 or -errno. */
int virt_validator_new(struct virt_conn *conn, struct virt_validator **ret_validator,
		       struct ferry_error *err);

/* Free *VALIDATOR, which may be NULL, and set it to NULL. */
void virt_validator_free(struct virt_validator **validator);
#define virt_autovalidator ferry_cleanup(virt_validator_free)

/* As virt_validate(). */
void virt_validator_check(struct virt_validator *validator, const struct domxml *def,
			  const char *xml, size_t len, struct findings *findings);

/* Returns the domain NAME, which VALIDATOR owns, or NULL if libvirt has not listed one. */
struct virt_dom *virt_validator_find(const struct virt_validator *validator, const char *name);

/*
 * -EINVAL if this node's hypervisor cannot provide the CPU model in XML, and -ENODATA if libvirt
 * cannot tell. Only virt_get_live_xml() shows which model host-model stands for.
 */
int virt_validate_cpu(struct virt_conn *conn, const char *xml, struct ferry_error *err);

/* Whether libvirt has a network of this name. */
bool virt_has_network(struct virt_conn *conn, const char *name);

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a COLO guest needs of a node: a suitable QEMU, memory, certificates and an address.
 * Functions return 0 or -errno; what the node lacks is OCF_ERR_INSTALLED.
 */
#pragma once

#include "lib/colo/colo.h"
#include "lib/vm/virt/virt.h"

/* Read OPTS->config, and check that it is OPTS->domain. The caller frees both results. */
int colo_config_load(const struct colo_opts *opts, char **ret_xml, struct domxml **ret_def,
		     struct ferry_error *err);

/* Check the emulator that XML names, and get its version as in colo_offer. */
int colo_check_qemu(const char *xml, struct ferry_deadline deadline, uint64_t *ret_version,
		    struct ferry_error *err);

/*
 * Check that the LOCAL version of QEMU and the OTHER one, on NODE, are of one stable series, whose
 * releases can migrate to each other.
 */
int colo_check_same_qemu(uint64_t local, uint64_t other, const char *node, struct ferry_error *err);

/* Check that a secondary fits into the available memory if NOW, else into the total memory. */
int colo_check_memory(const struct domxml *def, bool now, struct ferry_error *err);

int colo_check_tls(const struct colo_opts *opts, struct ferry_error *err);

/*
 * Check that the cluster has fencing. If not, the error is OCF_ERR_INSTALLED, so that the failed
 * start does not stop the guest on the other node.
 */
int colo_check_fencing(struct ferry_deadline deadline, struct ferry_error *err);

/* This node's numeric address on the replication network. */
int colo_local_address(const struct colo_opts *opts, struct ferry_deadline deadline,
		       char ret_address[INET6_ADDRSTRLEN], struct ferry_error *err);

/*
 * Check that this node could be the primary or the secondary of the domain in XML, and get its
 * QEMU's version (0 if unknown).
 */
void colo_check_host(const struct colo_opts *opts, const char *xml, struct ferry_deadline deadline,
		     uint64_t *ret_version, struct findings *findings);

/*
 * Drop the IPv6 and VLAN frames that DOM sends from now on, or let them pass if OPTS allow them.
 * QEMU does not hold those back, so they could acknowledge what a failover then loses.
 */
int colo_filter_output(const struct colo_opts *opts, struct virt_dom *dom,
		       struct ferry_deadline deadline, struct ferry_error *err);

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Querying libvirt on another node. */
#pragma once

#include "lib/vm/resource/remote_checkpoint.h"
#include "lib/vm/resource/vm.h"

/*
 * Get the state of DOMAIN on NODE; VIRT_OFF if there is no such domain. With OPTS->uuid the guest
 * is also found under another name, which *RET_INFO reports. After an error the state is unknown.
 *
 * The query runs in a child process, since libvirtd may accept the connection and never answer:
 * -ETIMEDOUT at DEADLINE.
 *
 * If REMOTE is not NULL and the guest is off or reserved, also run remote_checkpoint_scan(). After
 * 5 to 20 s, all of its directories count as unsearched.
 */
int peer_query(const struct vm_opts *opts, const char *node, const char *domain,
	       struct ferry_deadline deadline, struct virt_info *ret_info,
	       struct remote_checkpoint *remote, struct ferry_error *err);

struct peer {
	struct virt_conn *conn;
	struct virt_dom *dom; /* NULL: no such domain */
	struct virt_info info;
};

/*
 * Connect to NODE and look DOMAIN up. Has no timeout, so use it only after peer_query() has
 * succeeded. Call peer_close() even after an error.
 */
int peer_open(const struct vm_opts *opts, const char *node, const char *domain,
	      struct peer *ret_peer, struct ferry_error *err);

void peer_close(struct peer *peer);

/*
 * Check that THEIRS, a domain that is active on NODE, can be a leftover instance of VM's guest.
 * Returns -EBUSY if it has another UUID or a later epoch.
 */
int peer_check_leftover(const struct vm_ctx *vm, const char *node, const struct virt_info *theirs,
			struct ferry_error *err);

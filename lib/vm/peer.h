/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The libvirt of another node, as this guest's actions need it.
 */
#pragma once

#include "lib/vm/remote_checkpoint.h"
#include "lib/vm/vm.h"

/*
 * Ask NODE's libvirt for the state of DOMAIN; VIRT_OFF if there is no such domain. A child process
 * asks, so a libvirtd that accepts the connection and never answers cannot block this one:
 * -ETIMEDOUT at DEADLINE. On any error the state is not known. With OPTS->uuid, the guest is also
 * found under another name, which *ret_info then tells. SAVED (may be NULL): if the guest is off
 * there, also look for memory that was saved there, over the same connection
 * (remote_checkpoint_scan()), for a few seconds at most.
 */
int peer_query(const struct vm_opts *opts, const char *node, const char *domain,
	       struct ferry_deadline deadline, struct virt_info *ret_info,
	       struct remote_checkpoint *saved, struct ferry_error *err);

struct peer {
	struct virt_conn *conn;
	struct virt_dom *dom; /* NULL: no such domain */
	struct virt_info info;
};

/* Connect to NODE's libvirt and stay connected. Has no timeout, so use it only for a node that has
 * answered peer_query(). Call peer_close() in any case, also after an error. */
int peer_open(const struct vm_opts *opts, const char *node, const char *domain,
	      struct peer *ret_peer, struct ferry_error *err);
void peer_close(struct peer *p);

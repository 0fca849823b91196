/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The parameters of a guest, and the context in which an action works on it. */
#pragma once

#include <stdbool.h>

#include "lib/cluster/cluster.h"
#include "lib/drbd/conf.h"
#include "lib/guest/guest.h"
#include "lib/util/cleanup.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/util/findings.h"
#include "lib/virt/virt.h"

enum vm_stop_mode { VM_STOP_SHUTDOWN, VM_STOP_CHECKPOINT, VM_STOP_DESTROY };

struct vm_opts {
	const char *domain; /* name of the domain; NULL: read from CONFIG */
	const char *config; /* path of its XML; NULL: the domain is defined in libvirt */
	bool kept_config; /* do not touch CONFIG: use the copy that Ferry kept of it */
	const char
		*uuid; /* set by start: peers are searched by it (may be "") and by CONFIG, too */
	const char *gate; /* DRBD resource of its gate; NULL: its storage needs none */
	const char *hypervisor; /* libvirt URI of this node */
	const char *node; /* this node's name */
	const char *instance; /* the cluster's name of this resource, for lib/cluster/history.h;
				 NULL: by hand */
	bool probe; /* this monitor is Pacemaker's first, after its start or a cleanup */
	const char *peers; /* without a gate: nodes that may run it, blank-separated; NULL: any */
	const char *transport; /* tls, ssh, tcp: how libvirtds reach each other */
	const char *address_attribute; /* node attribute with the address that others move to; NULL:
					  the node's name */
	unsigned int downtime_ms, bandwidth_mib;
	unsigned int parallel; /* connections for the RAM; 0: the usual one */
	unsigned int retries; /* of a migration that broke */
	enum virt_convergence convergence;
	bool early_handoff; /* of the disk: by the move's own actions (handoff.h) */
	enum vm_stop_mode stop_mode;
	const char *copies; /* nodes to which a checkpoint is copied as it is written,
			       blank-separated, or REPLICATE_ALL; NULL: none */
	const char *store; /* where checkpoints are kept (lib/util/store_name.h); NULL:
			      STORE_DEFAULT */
	bool compress; /* checkpoints */
	unsigned int checkpoint_bandwidth_mib; /* 0: unlimited */
	bool freeze; /* the guest's file systems, before its memory is saved */
	bool keep_clock; /* do not set the guest's clock when it continues from saved or held memory
			  */
	bool stale_fails; /* a checkpoint that cannot be used is an error; else the guest boots */
	bool full_fails; /* a checkpoint that cannot be written fails the stop; else the guest is
			    shut down */
	bool rescue; /* stopped because a move has failed: save its memory if at all possible */
	bool must_save; /* saving was requested: fail if the guest cannot be saved or is not here */
	struct ferry_deadline deadline;
};

struct vm_ctx {
	const struct vm_opts *opts;
	char domain[NAME_SIZE];
	char uuid[UUID_SIZE]; /* of the guest that is here, else from CONFIG; "" if not known */
	char gate[NAME_SIZE]; /* vm_identify(): the gate that it really uses; "" if none is seen */
	char *xml; /* from CONFIG, or from the copy that Ferry kept of it; NULL without one */
	size_t xml_len;
	struct ferry_error config_error; /* what is wrong with CONFIG; code 0 if nothing is */
	struct drbd_conf conf; /* filled by storage_load(): with a gate, or with
				  checkpoint_store on a volume */
	struct guest_ctx guest; /* storage_load() fills its owner_minor */
	struct owner_shared shared; /* valid if where.shared */
	struct ferry_deadline connect_deadline; /* how long vm_ctx_connect() waits for a libvirtd
					   that is down; initially not at all */
	struct ferry_deadline
		shutdown_deadline; /* stop: a guest that has not shut down by then is destroyed */
	struct virt_conn *conn; /* NULL until vm_ctx_connect */
	struct virt_dom *dom; /* NULL: no such domain */
	struct virt_info info; /* VIRT_OFF without a domain */
};

/* -EINVAL if the domain parameter is set and differs from NAME, the <name> in the domain XML. */
int vm_check_domain_param(const struct vm_opts *opts, const char *name, struct ferry_error *err);

/* The guest's name, from --domain or the configuration. A configuration that this node has lost is
 * taken from the copy that Ferry kept. To act on a guest, use vm_identify() instead. */
int vm_ctx_init(struct vm_ctx *vm, const struct vm_opts *opts, struct ferry_error *err);
/* The value of v->connect_deadline for an action that must save or end a guest once libvirt
 * answers: it leaves time for that. */
struct ferry_deadline vm_connect_deadline(const struct vm_opts *opts);
/* Like storage_load(), from the kernel's STATE of the gate's resource. Starts no process. */
void vm_ctx_set_drbd(struct vm_ctx *vm, const struct drbd_state *state);
/* Call after storage_load() and vm_ctx_connect(). A guest whose stamp is not on DRBD has one in
 * the CIB if it is to be saved, or ever was. */
int vm_ctx_load_shared_owner(struct vm_ctx *vm, struct ferry_error *err);
/* Remove the guest's old stamp from the CIB once its stamp is on a DRBD volume. Otherwise old
 * memory could later pass for the latest. Only for the active-passive driver: behind a gate the
 * disk is a different one. */
void vm_delete_shared_owner(const struct vm_ctx *vm);
/* Connect and look the domain up; may be called again to look anew. */
int vm_ctx_connect(struct vm_ctx *vm, struct ferry_error *err);
void vm_ctx_clear(struct vm_ctx *vm);
#define vm_autoctx ferry_cleanup(vm_ctx_clear)
/* For ferry_cleanup() in a child process: libvirtd logs an error for a connection that just ends.
 */
void vm_ctx_disconnect(struct vm_ctx **vm);

/* Store sync_time and v->guest.downtime_ms for whoever resumes the guest on this node. A guest that
 * arrived live was started elsewhere, so no start has stored them here. */
void vm_write_resume_policy(const struct vm_ctx *vm);

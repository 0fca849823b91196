/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The parameters of a guest, and the context in which an action works on it. */
#pragma once

#include <stdbool.h>

#include "lib/drbd/conf.h"
#include "lib/util/cleanup.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/vm/guest/guest.h"
#include "lib/vm/virt/virt.h"

enum vm_stop_mode { VM_STOP_SHUTDOWN, VM_STOP_CHECKPOINT, VM_STOP_DESTROY };

/*
 * The parameters of ocf:ferry:vm. To add one, add a member here, and an entry to the table in
 * helpers/vm/params.c. Strings are borrowed.
 */
struct vm_opts {
	const char *domain; /* name of the domain; NULL: read from CONFIG */
	const char *config; /* path of its XML; NULL: the domain is defined in libvirt */
	bool use_cached_config; /* do not read CONFIG: use the cached copy */
	const char *uuid; /* set by start (may be ""): search peers by it and by CONFIG too */
	const char *gate; /* DRBD resource of its gate; NULL: its storage needs none */
	const char *hypervisor; /* libvirt URI of this node */
	const char *node; /* this node's name */
	const char *instance; /* Pacemaker's resource id; NULL if run by hand */
	const char *remote_node; /* its name as a Pacemaker guest node, or NULL */
	bool probe; /* this monitor is Pacemaker's first, after its start or a cleanup */
	const char *peers; /* without a gate: nodes that may run it, blank-separated; NULL: any */
	const char *transport; /* tls, ssh, tcp: how libvirtds reach each other */
	const char *address_attribute; /* node attribute with the migration address, or NULL */
	const char *network_suffix; /* added to a node's name to get that address, or NULL */
	const char *user; /* for the remote libvirt; NULL: root */
	unsigned int port; /* of the migration stream; 0: libvirt chooses */
	unsigned int downtime_ms, bandwidth_mib;
	unsigned int parallel; /* migration connections; 0: a single one */
	unsigned int retries; /* of an interrupted migration */
	enum virt_convergence convergence;
	bool early_handoff; /* see lib/vm/storage/gate_handoff.h */
	bool unscheduled; /* Pacemaker does not know of the migration, so no migrate_from follows */
	enum vm_stop_mode stop_mode;
	enum virt_shutdown_mode shutdown_mode;
	bool shutdown_if_disabled; /* save the guest only if Pacemaker is to start it again */
	bool force_stop; /* destroy the guest instead of any shutdown */
	bool save_config; /* before a stop, write the guest's definition to CONFIG on all nodes */
	const char *monitor_scripts; /* blank-separated paths, or NULL */
	bool set_cpu, set_host_memory, set_hv_memory; /* the resource's utilization attributes */
	const char *checkpoint_peers; /* blank-separated nodes, REPLICATE_ALL or NULL */
	const char *store; /* checkpoint_store (lib/util/store_name.h); NULL: STORE_DEFAULT */
	bool compress; /* checkpoints */
	unsigned int checkpoint_bandwidth_mib; /* 0: unlimited */
	bool freeze; /* the guest's file systems, before its memory is saved */
	bool keep_clock; /* do not set the clock of a restored or held guest */
	bool stale_fails; /* a checkpoint that cannot be used is an error; else the guest boots */
	bool full_fails; /* a failed save fails the stop; else the guest is shut down */
	bool rescue; /* stop after a failed migration: save the guest if at all possible */
	bool must_save; /* explicit save: fail if the guest is absent or cannot be saved */
	bool dry_run; /* only check whether a migration could begin */
	struct ferry_deadline deadline;
};

struct vm_ctx {
	const struct vm_opts *opts;
	char domain[NAME_SIZE];
	char uuid[UUID_SIZE]; /* of the local guest, else from the XML; "" if unknown */
	char gate[NAME_SIZE]; /* the gate that vm_identify() found in use, or "" */

	char *xml; /* the config file or its cached copy; NULL if there is neither */
	size_t xml_len;
	struct domxml *def; /* parsed from XML; NULL without it */
	struct ferry_error config_error; /* why the file itself was not used; else empty */

	struct drbd_conf conf; /* set by storage_load() if the owner record is on DRBD */
	struct guest_ctx guest; /* storage_load() sets its owner_minor */
	struct owner_shared shared; /* valid if guest.shared is set */

	struct ferry_deadline connect_deadline; /* for libvirtd to come up; default: no wait */
	struct ferry_deadline shutdown_deadline; /* after this, a stop destroys the guest */

	/* If set, a restore calls it when it has found the images unchanged since the save. */
	void (*on_images_checked)(void *arg);
	void *on_images_checked_arg;

	/* Set by vm_ctx_connect(). */
	struct virt_conn *conn;
	struct virt_dom *dom; /* NULL: no such domain */
	struct virt_info info; /* VIRT_OFF without a domain */
};

/* -EINVAL if the domain parameter is set and differs from NAME, the <name> in the domain XML. */
int vm_check_domain_param(const struct vm_opts *opts, const char *name, struct ferry_error *err);

/* The initial value of vm_ctx.guest: the owner record has not been located yet. */
struct guest_ctx vm_guest_ctx(const struct vm_opts *opts);

/*
 * Initialise VM from OPTS, which must outlive it, and the domain XML. The caller clears VM even
 * after an error. To act on a guest, use vm_identify() instead.
 */
int vm_ctx_init(struct vm_ctx *vm, const struct vm_opts *opts, struct ferry_error *err);

void vm_ctx_clear(struct vm_ctx *vm);
#define vm_autoctx ferry_cleanup(vm_ctx_clear)

/* Connect to libvirt if necessary, and refresh VM->dom and VM->info. */
int vm_ctx_connect(struct vm_ctx *vm, struct ferry_error *err);

/* For ferry_cleanup() in a child process: libvirtd logs an error if a client just exits. */
void vm_ctx_disconnect(struct vm_ctx **vm);

/* The action's deadline, if it has one, less a reserve: see deadline_reserve(). */
struct ferry_deadline vm_reserve_time(const struct vm_opts *opts, int share, int64_t max_ms);

/* A connect_deadline that leaves time to save or destroy the guest afterwards. */
struct ferry_deadline vm_connect_deadline(const struct vm_opts *opts);

/* Like storage_load(), from the kernel's STATE of the gate's resource. Starts no process. */
void vm_ctx_set_drbd(struct vm_ctx *vm, const struct drbd_state *state);

/*
 * Set VM->guest.shared if the owner record belongs in the CIB: it is not on DRBD, and the guest
 * uses or has ever used checkpoints. Call after storage_load() and vm_ctx_connect().
 */
int vm_ctx_load_shared_owner(struct vm_ctx *vm, struct ferry_error *err);

/* Set VM->guest.shared in any case, and without libvirt. DEF is the guest's XML, or NULL. */
void vm_ctx_set_shared_owner(struct vm_ctx *vm, const struct domxml *def);

/* The hashes of all disks that only the guest of DEF writes to. The caller frees the result. */
char *vm_hash_disks(const struct domxml *def);

/* The guest's owner record in the CIB, whichever record it uses now. */
int vm_read_shared_owner(const struct vm_ctx *vm, bool *ret_found, struct owner_record *ret_owner,
			 struct ferry_error *err);

/*
 * Delete the owner record from the CIB once there is one on DRBD; it could later validate a stale
 * checkpoint. Only for the active-passive driver: a gate is a different disk. Failures are logged.
 */
void vm_delete_shared_owner(const struct vm_ctx *vm);

/*
 * Store on_stale, sync_time, a checkpoint volume and VM->guest.downtime_ms for the action that
 * resumes the guest on this node. Failures are logged.
 */
void vm_write_resume_policy(const struct vm_ctx *vm);

/* Whether PATH is CONF's volume at index N. If the resource is down, go by DRBD's udev names. */
bool vm_disk_is_volume(const char *path, const struct drbd_conf *conf, unsigned int n);

/* Whether PATH is a gate or a volume of RESOURCE, the guest's DRBD resource: 1, 0 or -errno. */
int vm_disk_is_on(const struct vm_ctx *vm, const char *path, const char *resource,
		  struct ferry_error *err);

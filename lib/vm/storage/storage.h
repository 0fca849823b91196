/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The storage drivers: all that the vm agent does differently for each kind of storage.
 *
 *   driver          selected by                 the guest's disks      its owner record
 *   gate            gate=RESOURCE               gates on DRBD          end of volume 0
 *   active-passive  checkpoint_store=volume:..  DRBD devices           end of that volume
 *   shared          neither                     anything               CIB, once it is needed
 *
 * Dual-primary DRBD is not selected by a parameter of the guest. It matters only for a live
 * migration, before which the last two drivers recognise it by the disks (dual_primary.c).
 *
 * Functions that take ERR return 0 or -errno.
 */
#pragma once

#include <stdbool.h>

#include "lib/drbd/drbd.h"
#include "lib/vm/domain/domstatus.h"
#include "lib/vm/domain/domxml.h"
#include "lib/vm/resource/migration_record.h"
#include "lib/vm/resource/remote_checkpoint.h"
#include "lib/vm/resource/vm.h"

/* Whether the guest's I/O reaches its disks on this node. */
enum storage_access {
	STORAGE_DIRECT, /* there is no gate, so Ferry does not control the access */
	STORAGE_OPEN,
	STORAGE_CLOSED,
	STORAGE_UNKNOWN, /* the devices are missing, or cannot be queried */
};

/* Passes write access from the source of a live migration to its target. */
struct storage_handoff {
	/*
	 * The source's QEMU is gone: write and flush the token that names its successor. Disks that
	 * were released are taken back for that. If the migration may have been CONFIRMED to the
	 * target, that fails unless the target is connected and has not taken them.
	 */
	int (*commit)(struct vm_ctx *vm, const struct migration_record *record, bool confirmed,
		      struct ferry_deadline deadline, struct ferry_error *err);

	/* The same for a worker that died. -ESTALE: too late, the disks are no longer ours. */
	int (*commit_late)(struct vm_ctx *vm, const struct migration_record *record,
			   struct ferry_error *err);

	/*
	 * The source's QEMU has sent everything: write a provisional token, and release the disks
	 * if WATCH shows that the target has it too. After an error they may be partly released.
	 */
	int (*release)(struct vm_ctx *vm, const struct migration_record *record,
		       struct drbd_watch *watch, struct ferry_error *err);

	/* The rest of the early handoff. See gate_handoff.h. */
	bool (*was_released)(const struct vm_opts *opts);
	bool (*was_acquired)(const struct vm_opts *opts);
	int (*undo)(const struct vm_opts *opts, struct ferry_error *err);
	int (*reacquire)(const struct vm_ctx *vm, struct ferry_error *err);
};

struct storage_driver {
	const char *name;

	/*
	 * Set if only one node can write during a migration. The guest then arrives held, and runs
	 * only once it has claimed the disks. If NULL, the guest is resumed on the target once the
	 * source instance is gone, and the owner record does not show that.
	 */
	const struct storage_handoff *handoff;

	/* Every writable disk must be on DRBD, whatever the domain XML says. */
	bool drbd_only;

	/* How long a stop waits for the owner record; a save may wait longer. 0: no limit. */
	int stop_owner_timeout_ms;

	/* Validate the parameters, the XML against them, and this node (VM->def is optional). */
	void (*check_params)(const struct vm_opts *opts, struct findings *findings);
	void (*check_domain)(const struct vm_opts *opts, const struct domxml *def,
			     struct findings *findings);
	void (*check_host)(const struct vm_ctx *vm, struct findings *findings);

	/*
	 * Fail if the guest is active on another node; called before the domain is created. Sets
	 * *RET_FETCHED if the guest was held there, and has been migrated to this node. REMOTE gets
	 * the peers' newest checkpoint.
	 */
	int (*locate)(struct vm_ctx *vm, bool *ret_fetched, struct remote_checkpoint *remote,
		      struct ferry_error *err);

	/*
	 * Fail unless the disks can follow the guest to TARGET. RELAY: the guest is held, and is
	 * only passed on. May open *WATCH on the replication; the caller closes it in any case.
	 */
	int (*check_migration)(struct vm_ctx *vm, const char *target, bool relay,
			       struct drbd_watch **watch, struct ferry_error *err);

	/*
	 * Leave only one instance that may run, after a migration has failed while the source's
	 * QEMU still exists. Sets *RET_MIGRATED if that instance is the target's. USER_PAUSED says
	 * that the user had paused the guest.
	 */
	int (*recover_migration)(struct vm_ctx *vm, const struct migration_record *record,
				 bool user_paused, bool *ret_migrated, struct ferry_error *err);

	/*
	 * Fail unless the guest runs, or has run, on TARGET. This is called only without a handoff,
	 * if the source's QEMU is gone but no success was seen. CAUSE says why, for the messages.
	 */
	int (*confirm_migration)(const struct vm_opts *opts, const char *domain, const char *target,
				 const char *cause, struct ferry_error *err);

	/* Optional. Called through the storage_*() function of the same name. */
	int (*load)(struct vm_ctx *vm, struct ferry_error *err);
	int (*wait_ready)(const struct vm_ctx *vm, struct ferry_error *err);
	enum storage_access (*get_access)(const struct vm_opts *opts);
	int (*is_writable)(const struct vm_ctx *vm, struct ferry_error *err);
	int (*check_disks)(const struct vm_ctx *vm, const struct domxml *def,
			   struct ferry_error *err);
	bool (*node_allowed)(const struct vm_opts *opts, const char *node);
	int (*check_inactive_elsewhere)(struct vm_ctx *vm, struct ferry_deadline deadline,
					struct ferry_error *err);
	void (*register_run)(struct vm_ctx *vm);
};

/*
 * The driver for these parameters; never NULL. Does no I/O. The choice is not cached, because stop
 * and monitor replace an edited gate parameter with the gate that the guest really uses.
 */
const struct storage_driver *storage_driver(const struct vm_opts *opts);

/*
 * Whether only one node can write during a migration, so that the guest arrives held and the disks
 * must be handed off. Does no I/O.
 */
bool storage_has_handoff(const struct vm_opts *opts);

/* If the owner record is on DRBD, fill VM->conf and tell VM->guest where it is. Idempotent. */
int storage_load(struct vm_ctx *vm, struct ferry_error *err);

/* After storage_load(): wait until QEMU can open the disks, though perhaps not use them yet. */
int storage_wait_ready(const struct vm_ctx *vm, struct ferry_error *err);

/* Asks only the kernel, so it is fit for a monitor and works while DRBD is down. */
enum storage_access storage_get_access(const struct vm_opts *opts);

/*
 * After storage_load(): returns 1 if the disks are writable, 0 if not, or -errno. Stricter than
 * STORAGE_OPEN: the devices must match the configuration.
 */
int storage_is_writable(const struct vm_ctx *vm, struct ferry_error *err);

/* After storage_load(): resume the guest if its disks are writable; otherwise leave it paused. */
int storage_resume_guest(struct vm_ctx *vm, struct ferry_error *err);

/* After storage_load(): fail if the owner record would not cover the disks of this domain XML. */
int storage_check_disks(const struct vm_ctx *vm, const struct domxml *def, struct ferry_error *err);

/* Whether the parameters allow the guest on NODE. */
bool storage_node_allowed(const struct vm_opts *opts, const char *node);

/*
 * Before a paused guest is resumed: fail if it may be active on another node. Peers are asked only
 * if the storage does not rule that out.
 */
int storage_check_inactive_elsewhere(struct vm_ctx *vm, struct ferry_deadline deadline,
				     struct ferry_error *err);

/*
 * Before a stop: record the ending epoch, or an older checkpoint would pass for the latest.
 * Failures are logged.
 */
void storage_register_run(struct vm_ctx *vm);

/*
 * A domain that Ferry has not started uses the disks, or has used them: make the guest's
 * checkpoints stale. DEF is its XML, or NULL. Unless it was BOOTED, it may continue the present
 * epoch, which is then ended only if it has a checkpoint. This never calls libvirt.
 */
int storage_revoke_memory(struct vm_ctx *vm, const struct domxml *def, bool booted,
			  struct ferry_error *err);

/*
 * Before the domain DEF runs, invalidate the memory that was saved with one of its disks under
 * another UUID; with on_stale=fail, refuse instead. RECORDS is as for owner_cib_find_by_disks(). A
 * record counts only if this node or one in peers wrote it or, if peers is unset, if it has the
 * domain's name.
 */
int storage_revoke_other_uuids(const struct vm_opts *opts, const struct domxml *def,
			       const xmlNode *records, struct ferry_error *err);

/* Whether this node took the disks over ahead of Pacemaker, which has not confirmed that yet. */
bool storage_handoff_unconfirmed(const struct vm_opts *opts);

/*
 * -EXDEV, naming the disk and its file, if the guest belongs on DRBD and writes elsewhere: after an
 * external snapshot, a block copy or a hot plug. If STATUS is NULL, it is read, and each writable
 * disk must also be on the DRBD resource that has the owner record.
 */
int storage_check_replicated(const struct vm_ctx *vm, const struct domstatus *status,
			     struct ferry_error *err);

/* Before a stop: log each file with the guest's latest writes that the next start will not use. */
void storage_log_diverted(const struct vm_ctx *vm);

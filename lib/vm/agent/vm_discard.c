/* SPDX-License-Identifier: GPL-2.0-or-later */
/* "ferry-vm discard": gives up a guest's held or saved memory. */
#include <errno.h>
#include <string.h>

#include "lib/catalog/command.h"
#include "lib/checkpoint/store.h"
#include "lib/gate/gate.h"
#include "lib/owner/disk.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/log.h"
#include "lib/vm/agent/vm.h"
#include "lib/vm/agent/vm_checkpoint.h"
#include "lib/vm/guest/resume_policy_file.h"
#include "lib/vm/resource/checkpoint.h"
#include "lib/vm/resource/identity.h"
#include "lib/vm/storage/storage.h"

#define QUERY_TIMEOUT_MS 5000 /* for other nodes */

/*
 * Delete the checkpoints in local directories, and their replicas, which a start would fetch. With
 * LOCAL, delete only what this node has saved, or what its domain was restored from: the epoch does
 * not distinguish a leftover instance from the real guest.
 */
static int delete_checkpoints(const struct vm_ctx *vm, bool local, struct ferry_error *err)
{
	struct store_discard guest = { .epoch = vm->info.meta.epoch };
	struct resume_policy policy;
	struct store stores[CHECKPOINT_DIRS];
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct store_name dirs[CHECKPOINT_DIRS];
	struct ferry_deadline deadline;
	int r, n = vm_checkpoint_dirs(vm->opts, dirs, err);

	if (n < 0)
		return n;
	for (int i = 0; i < n; i++)
		stores[i] = (struct store){ STORE_DIRECTORY, dirs[i].dir };
	memcpy(guest.uuid, vm->uuid[0] ? vm->uuid : vm->info.uuid, sizeof guest.uuid);
	resume_policy_read(vm->domain, &policy);
	guest.node = local ? vm->opts->node : NULL;
	guest.origin = vm->info.state != VIRT_OFF ? policy.id : NULL;
	r = store_discard(stores, n, vm->domain, &guest, err);
	if (r < 0 || local)
		return r;
	deadline = deadline_min(vm->opts->deadline, QUERY_TIMEOUT_MS);
	if (guest.epoch > 0 &&
	    ferryd_run_expire(vm->domain, guest.uuid, guest.epoch, deadline, &cause) < 0)
		log_info("%s: replicas may remain on other nodes: %s", vm->domain, cause.text);
	return 0;
}

/* Revoke the guest's saved memory in its owner record on DRBD. A Secondary only warns. */
static int revoke_on_drbd(const struct vm_ctx *vm, struct ferry_error *err)
{
	struct gate_set gates = { .count = 0 };
	struct owner_record owner;
	struct drbd_state drbd;
	bool found = false;
	bool is_ours;
	int r = drbd_get_state(vm->guest.resource, vm->opts->deadline, &drbd, err);

	if (r == -ENOENT || (r == 0 && drbd.role != DRBD_PRIMARY)) {
		error_clear(err);
		log_warning("%s: memory that is saved elsewhere stays valid until this is run on "
			    "the Primary of '%s'",
			    vm->domain, vm->guest.resource);
		return 0;
	}
	if (r == 0 && vm->opts->gate) {
		/* The record must move if the volume has grown since the guest was saved. */
		r = gate_list_configured(&vm->conf, &gates, err);
		if (r < 0)
			return r;
		r = gate_recover_owner(vm->opts->gate, &gates.devices[0], vm->opts->deadline, err);
	}
	if (r < 0)
		return r;
	r = guest_read_owner(&vm->guest, NULL, &found, &owner, err);
	if (r < 0 || !found || !(owner.saved || owner.held || owner.has_token))
		return r;
	is_ours = vm->uuid[0] ? g_str_equal(owner.uuid, vm->uuid)
			      : g_str_equal(owner.domain, vm->domain);
	if (!is_ours)
		return 0;
	return owner_disk_revoke(vm->guest.owner_minor, vm->opts->deadline, err);
}

/*
 * Make all of the guest's saved memory stale in its owner record. Deleting files is not enough,
 * because some may be on a node that is down.
 */
static int revoke_saved(struct vm_ctx *vm, struct ferry_error *err)
{
	int r = storage_load(vm, err);

	if (r < 0)
		return r;
	if (vm->dom && !vm->uuid[0])
		memcpy(vm->uuid, vm->info.uuid, sizeof vm->uuid);
	/* The guest may have been saved before checkpoint_store became a volume. */
	if (vm->guest.owner_in_store)
		vm_delete_shared_owner(vm);
	if (vm->guest.resource)
		return revoke_on_drbd(vm, err);
	if (!vm->uuid[0]) {
		log_warning("%s: its owner record is unknown, so memory that is saved elsewhere "
			    "stays valid; add --config, and --gate if it has one",
			    vm->domain);
		return 0;
	}
	r = vm_ctx_load_shared_owner(vm, err);
	if (r < 0 || !vm->guest.shared)
		return r;
	/* A stop without quorum leaves a valid checkpoint that the record does not name. */
	return guest_revoke(&vm->guest, vm->domain, vm->uuid, true, err);
}

int vm_discard(const struct vm_opts *opts, bool local, struct ferry_error *err)
{
	vm_autoctx struct vm_ctx vm = { 0 };
	int r = vm_identify(&vm, opts, err);

	if (r < 0)
		return r;
	r = vm_ctx_connect(&vm, err);
	if (r < 0)
		return r;
	/* A pause by the user, an I/O error or a switchover leaves the run metadata "running". */
	if (vm.info.state == VIRT_RUNNING ||
	    (vm.info.state != VIRT_OFF && vm.info.meta.state == RUN_META_RUNNING) ||
	    (vm.info.state != VIRT_PAUSED_USER && vm.info.meta.state != RUN_META_HELD &&
	     domstate_leave_alone(vm.info.state)))
		return error_fail(err, EBUSY,
				  for_shell("%s: running, and only a held guest can be discarded; "
					    "use crm resource stop"),
				  vm.domain);

	if (vm.info.state != VIRT_OFF) {
		log_warning("%s: discarding the held guest (epoch %llu) on request", vm.domain,
			    (unsigned long long)vm.info.meta.epoch);
		r = guest_destroy(vm.dom, &vm.info, opts->deadline, err);
		if (r < 0)
			return r;
	}
	r = delete_checkpoints(&vm, local, err);
	/* Revoke nothing if a domain was destroyed: it may have been only a leftover instance. */
	if (r < 0 || local || vm.info.state != VIRT_OFF)
		return r;
	r = revoke_saved(&vm, err);
	return error_wrap(err, r, "%s: deleted on this node, but still valid elsewhere", vm.domain);
}

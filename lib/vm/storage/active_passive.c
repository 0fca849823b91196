/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Storage driver for a guest directly on DRBD devices, whose checkpoints are on another volume of
 * the same resource. The guest uses its disks to the last byte, so the owner record is at the end
 * of the checkpoint volume.
 */
#include <errno.h>
#include <string.h>

#include "lib/util/ocf.h"
#include "lib/vm/resource/checkpoint.h"
#include "lib/vm/storage/storage_priv.h"

static void check_domain(const struct vm_opts *opts, const struct domxml *def,
			 struct findings *findings)
{
	vm_checkpoint_check_domain(opts, def, findings_next(findings));
}

/*
 * Require a fixed UUID, and that each writable disk is another volume of the checkpoint's DRBD
 * resource, so that all are promoted together.
 */
static int check_disks(const struct vm_ctx *vm, const struct domxml *def, struct ferry_error *err)
{
	if (def->uuid[0] == '\0')
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "domain %s: <uuid> is missing, so it would change at each start; "
				 "set a fixed one",
				 def->name);
	domxml_for_each_disk (disk, def) {
		bool own = false;

		if (disk->readonly || (strcmp(disk->device, "floppy") == 0 && !disk->source[0]))
			continue;
		for (unsigned int n = 0; n < vm->conf.nvolumes; n++)
			own |= vm_disk_is_volume(disk->source, &vm->conf, n) &&
			       vm->conf.minors[n] != vm->guest.owner_minor;
		if (!own)
			return error_set(err, OCF_ERR_INSTALLED, EINVAL,
					 "domain %s, disk %s (%s): checkpoint_store='%s' requires "
					 "each writable disk to be on another volume of the same "
					 "DRBD resource",
					 def->name, disk->target, disk->source, vm->opts->store);
	}
	return 0;
}

static int load(struct vm_ctx *vm, struct ferry_error *err)
{
	struct store_name store;
	int r = vm_checkpoint_name(vm->opts, &store, err);

	if (r < 0)
		return r;
	vm->guest.owner_in_store = true;
	return storage_load_volume(vm, store.resource, store.volume, "checkpoint_store",
				   vm->opts->store, err);
}

/*
 * Only the Primary can open the disks and the owner record: if the guest ran elsewhere, this node
 * could not have been promoted. Only a dual-primary setup has to name peers.
 */
static int check_inactive_elsewhere(struct vm_ctx *vm, struct ferry_deadline deadline,
				    struct ferry_error *err)
{
	if (!peers_configured(vm->opts))
		return 0;
	return peers_check_inactive(vm, deadline, NULL, err);
}

/* Whether the checkpoint volume has an owner record in which this guest has claimed an epoch. */
static bool has_run_with_volume(const struct vm_ctx *vm)
{
	struct owner_record owner;
	bool found = false;

	return guest_read_owner(&vm->guest, NULL, &found, &owner, NULL) == 0 && found &&
	       owner.epoch > 0 && strcmp(owner.uuid, vm->uuid) == 0;
}

/*
 * Fail if the guest has a checkpoint from before checkpoint_store became a volume, which only its
 * former owner record in the CIB can validate. Otherwise delete that record.
 */
static int check_former_record(const struct vm_ctx *vm, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct owner_record owner;
	bool found = false;
	const int r = vm_read_shared_owner(vm, &found, &owner, &cause);

	if (r == 0 && !found)
		return 0;
	if (r == 0 && owner.saved)
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "%s: saved in %s, from where a volume cannot take it over; start "
				 "it once with that checkpoint_store, or run: ferry-vm discard "
				 "--domain '%s' --yes",
				 vm->domain, owner.checkpoint.store, vm->domain);
	if (!has_run_with_volume(vm)) {
		if (r < 0)
			return error_set(err, cause.code, -r,
					 "%s: cannot tell whether it was saved with another "
					 "checkpoint_store: %s",
					 vm->domain, cause.text);
		if (shared_check_former_store(vm, &owner, &cause) < 0)
			return error_copy(err, &cause);
	}
	vm_delete_shared_owner(vm);
	return 0;
}

static int locate(struct vm_ctx *vm, bool *ret_fetched, struct remote_checkpoint *remote,
		  struct ferry_error *err)
{
	int r = check_inactive_elsewhere(vm, vm->opts->deadline, err);

	*ret_fetched = false;
	if (r < 0)
		return r;
	return check_former_record(vm, err);
}

const struct storage_driver storage_active_passive = {
	.name = "active-passive",
	.stop_owner_timeout_ms = STOP_OWNER_TIMEOUT_MS,
	.check_params = vm_checkpoint_check,
	.check_domain = check_domain,
	.check_host = shared_check_host,
	.locate = locate,
	.check_migration = dual_primary_check_migration,
	.recover_migration = peers_recover_migration,
	.confirm_migration = peers_confirm_migration,
	.load = load,
	.check_disks = check_disks,
	.node_allowed = peers_allow_node,
	.check_inactive_elsewhere = check_inactive_elsewhere,
	.register_run = shared_register_run,
};

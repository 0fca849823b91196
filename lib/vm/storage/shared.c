/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Storage driver for disks that Ferry does not manage, and that several nodes can use at once.
 * The guest has an owner record only if it uses checkpoints: see vm_ctx_load_shared_owner().
 */
#include <errno.h>
#include <string.h>

#include "lib/checkpoint/store.h"
#include "lib/owner/cib.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/resource/checkpoint.h"
#include "lib/vm/resource/identity.h"
#include "lib/vm/storage/storage_priv.h"

static void check_domain(const struct vm_opts *opts, const struct domxml *def,
			 struct findings *findings)
{
	if (vm_checkpoint_check_domain(opts, def, findings_next(findings)) < 0)
		return;
	if (opts->stop_mode != VM_STOP_CHECKPOINT)
		return;
	/*
	 * With a shareable disk a stop falls back to a shutdown, so only on_full=fail refuses it.
	 */
	if (opts->full_fails)
		vm_checkpoint_check_exclusive(def, findings_next(findings));
	else
		call_or_warn(vm_checkpoint_check_exclusive, def);
	if (!def->uuid[0])
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "stop_mode='checkpoint' requires a fixed <uuid> in the XML of domain %s",
			  def->name);
}

void shared_check_host(const struct vm_ctx *vm, struct findings *findings)
{
	vm_checkpoint_check_host(vm->opts, findings_next(findings));
	if (vm->def)
		storage_check_disks(vm, vm->def, findings_next(findings));
}

static bool is_secondary(const struct vm_ctx *vm, const struct drbd_conf *conf)
{
	struct drbd_state state;

	return drbd_get_state(conf->resource, vm->opts->deadline, &state, NULL) == 0 &&
	       state.role == DRBD_SECONDARY;
}

/* Fail if a volume of CONF has the guest's owner record, which this start would not advance. */
static int check_no_owner_record(const struct vm_ctx *vm, const struct domxml *def,
				 const struct drbd_conf *conf, struct ferry_error *err)
{
	for (unsigned int n = 0; n < conf->nvolumes; n++) {
		const int r = store_has_owner(conf->minors[n], def->uuid, vm->opts->deadline);

		/* A Secondary of DRBD 9 without quorum or current data cannot run the guest. */
		if ((r == -EAGAIN || r == -ENODATA) && is_secondary(vm, conf))
			continue;
		if (r < 0) /* -EINVAL would mean that there is a record */
			return error_fail(err, EIO,
					  "cannot look for an owner record on volume %d of DRBD "
					  "resource '%s': %s; see drbdadm status",
					  conf->volumes[n], conf->resource, strerror(-r));
		if (r > 0)
			return error_set(err, OCF_ERR_INSTALLED, EINVAL,
					 "'%s' has its owner record on volume %d of DRBD resource "
					 "'%s', and would run without advancing it; set gate or "
					 "checkpoint_store=volume:%s/%d as before; or, only if "
					 "that volume is not a disk, wipe its first and last MiB",
					 vm->domain, conf->volumes[n], conf->resource,
					 conf->resource, conf->volumes[n]);
	}
	return 0;
}

/* An earlier checkpoint_store must not have left an owner record beside the guest's disks. */
static int check_disks(const struct vm_ctx *vm, const struct domxml *def, struct ferry_error *err)
{
	domxml_for_each_disk (disk, def) {
		struct ferry_error cause = FERRY_ERROR_INIT;
		char name[NAME_SIZE];
		struct drbd_conf conf;
		const int minor = disk->readonly ? -1 : drbd_minor_of(disk->source);
		int r;

		if (minor < 0)
			continue;
		r = drbd_resource_of(minor, vm->opts->deadline, name, sizeof name, &cause);
		if (r == -ENXIO) { /* DRBD has no such device, so the guest cannot open it */
			log_warning("disk %s of '%s': %s", disk->source, vm->domain, cause.text);
			continue;
		}
		if (r == 0)
			r = drbd_conf_load(name, vm->opts->deadline, &conf, &cause);
		if (r < 0) /* -EINVAL would mean that there is a record */
			return error_fail(err, EIO,
					  "disk %s of '%s': cannot look for an owner record: %s",
					  disk->source, vm->domain, cause.text);
		if (conf.nvolumes > 1)
			r = check_no_owner_record(vm, def, &conf, err);
		if (r < 0)
			return r;
	}
	return 0;
}

static int check_inactive_elsewhere(struct vm_ctx *vm, struct ferry_deadline deadline,
				    struct ferry_error *err)
{
	return peers_check_inactive(vm, deadline, NULL, err);
}

int shared_check_former_store(const struct vm_ctx *vm, const struct owner_record *owner,
			      struct ferry_error *err)
{
	struct remote_checkpoint remote = { .found = false };
	struct vm_opts opts = *vm->opts;
	struct vm_ctx former = *vm;
	int local, r = 0;

	opts.store = owner->store[0] ? owner->store : STORE_DEFAULT;
	former.opts = &opts;
	memcpy(remote.uuid, owner->uuid, sizeof remote.uuid);
	local = vm_checkpoint_find_current(&former, owner);
	if (local <= 0)
		r = peers_check_inactive(&former, opts.deadline, &remote, err);
	if (r < 0)
		return r;
	if (local > 0 || (remote.found && vm_checkpoint_may_be_current(&remote.manifest, owner)))
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "%s: saved with checkpoint_store='%s'; start it once with that, "
				 "or run: ferry-vm discard --domain '%s' --yes",
				 vm->domain, opts.store, vm->domain);
	/* As with the present store, a failed search prevents the start only with on_stale=fail. */
	if ((local < 0 || remote.unsearched) && opts.stale_fails)
		return error_fail(err, EAGAIN,
				  "on_stale='fail': cannot search %s for a checkpoint of %s; "
				  "repair that directory, or set on_stale=boot",
				  opts.store, vm->domain);
	return 0;
}

/*
 * Fail if checkpoint_store has changed, and only the former store has the current checkpoint. This
 * needs no check if the former store is the default directory, or if the record names the
 * checkpoint, because every start looks for those.
 */
static int check_store_changed(const struct vm_ctx *vm, const struct remote_checkpoint *remote,
			       struct ferry_error *err)
{
	static const struct run_meta none = { .state = RUN_META_NONE };
	char conflict[OWNER_REASON_SIZE];
	struct owner_record owner;
	bool found = false;
	int r = owner_shared_read(vm->guest.shared, &none, vm->opts->deadline, &found, &owner,
				  conflict, sizeof conflict, err);

	if (r < 0 || !found || conflict[0] || owner.saved || !owner.store[0] ||
	    strcmp(owner.store, vm->guest.shared->store) == 0)
		return r;
	/* The present store may have the current checkpoint, or a replica of it. */
	if ((remote->found && vm_checkpoint_may_be_current(&remote->manifest, &owner)) ||
	    vm_checkpoint_find_current(vm, &owner) > 0)
		return 0;
	return shared_check_former_store(vm, &owner, err);
}

static int locate(struct vm_ctx *vm, bool *ret_fetched, struct remote_checkpoint *remote,
		  struct ferry_error *err)
{
	/* Without an owner record no checkpoint can be used. */
	int r = peers_check_inactive(vm, vm->opts->deadline, vm->guest.shared ? remote : NULL, err);

	*ret_fetched = false;
	if (r < 0 || !vm->guest.shared)
		return r;
	return check_store_changed(vm, remote, err);
}

static int revoke_other_uuid(const struct vm_opts *opts, const struct domxml *def,
			     const struct owner_record *owner, struct ferry_error *err)
{
	int r;

	if (owner->saved && opts->stale_fails)
		return error_fail(err, EKEYREJECTED,
				  "on_stale='fail': %s was saved with this disk under the UUID %s; "
				  "put that back in its XML, or set on_stale=boot",
				  owner->domain, owner->uuid);
	r = owner_shared_revoke(owner, opts->node, opts->deadline, err);
	if (r < 0)
		error_context(err, "%s: cannot mark the checkpoints of UUID %s as stale", def->name,
			      owner->uuid);
	else if (owner->saved)
		log_warning("%s: the memory that was saved with its disk under the UUID %s is now "
			    "stale",
			    def->name, owner->uuid);
	return r;
}

/*
 * Whether a path means the same disk here as on the node that wrote OWNER. On a node that cannot
 * run the guest, it may be another disk.
 */
static bool has_same_paths(const struct vm_opts *opts, const struct domxml *def,
			   const struct owner_record *owner)
{
	if (strcmp(owner->node, opts->node) == 0)
		return true;
	if (peers_configured(opts))
		return peers_allow_node(opts, owner->node);
	return strcmp(owner->domain, def->name) == 0;
}

int storage_revoke_other_uuids(const struct vm_opts *opts, const struct domxml *def,
			       const xmlNode *records, struct ferry_error *err)
{
	g_autofree char *disks = vm_hash_disks(def);
	g_autoptr(GArray) found = owner_cib_find_by_disks(records, disks);
	int r = 0;

	for (unsigned int i = 0; r == 0 && i < found->len; i++) {
		const struct owner_record *owner = &g_array_index(found, struct owner_record, i);

		if (strcmp(owner->uuid, def->uuid) != 0 && has_same_paths(opts, def, owner))
			r = revoke_other_uuid(opts, def, owner, err);
	}
	return r;
}

static int check_live_disks(const struct vm_ctx *vm, struct ferry_error *err)
{
	ferry_autofree struct domxml *def = NULL;
	int r = virt_get_live_def(vm->dom, &def, err);

	if (r < 0)
		return r;
	return storage_check_disks(vm, def, err);
}

/*
 * Locate the guest's owner record. Returns 1 if it has one, 0 if not, or -errno. The record may not
 * know of this run, because checkpoint_store can be changed while the guest runs.
 */
static int load_record(struct vm_ctx *vm, struct ferry_error *err)
{
	int r = storage_load(vm, err);

	if (r < 0)
		return r;
	r = vm_ctx_load_shared_owner(vm, err);
	if (r < 0)
		return r;
	if (vm->guest.shared)
		return 1;
	if (!vm->guest.resource)
		return 0;
	/* Perhaps no start has checked that the record's volume is not one of the disks. */
	if (vm->info.meta.state != RUN_META_NONE)
		r = check_live_disks(vm, err);
	else if (vm->def)
		r = storage_check_disks(vm, vm->def, err);
	return r < 0 ? r : 1;
}

static int invalidate_checkpoints(struct vm_ctx *vm, struct ferry_error *err)
{
	int r = load_record(vm, err);

	if (r <= 0)
		return r;
	return guest_invalidate(vm->dom, &vm->guest, err);
}

static int register_epoch(struct vm_ctx *vm, struct ferry_error *err)
{
	int r = load_record(vm, err);

	if (r <= 0)
		return r;
	if (vm->info.state != VIRT_RUNNING) {
		/* A paused guest is not shut down instead, so no time is reserved for that. */
		vm->guest.deadline = deadline_half(vm->opts->deadline);
		/* Ask the peers first, because another instance updates the record as it stops. */
		r = storage_check_inactive_elsewhere(vm, vm->guest.deadline, err);
		if (r < 0)
			return r;
	}
	if (vm->guest.shared) /* cached until the checkpoint has been added to it */
		owner_shared_set_caching(vm->guest.shared, true);
	r = guest_register(vm->dom, &vm->guest, err);
	if (r < 0)
		return r;
	return virt_get_info(vm->dom, &vm->info, err);
}

/*
 * Whether the guest is paused and has claimed no epoch. The proof of its identity excludes an
 * instance that a failed migration has left on its target.
 */
static bool is_paused_without_epoch(const struct vm_ctx *vm)
{
	return (virt_paused_by_user(&vm->info) || virt_paused_without_meta(&vm->info) ||
		vm->info.state == VIRT_PAUSED_IOERROR) &&
	       !vm->info.meta.nonce[0] && vm_identity_proved(vm->opts);
}

/*
 * Whether the domain may have written to its disks without the owner record showing it. That is so
 * if it has no run metadata, as after a boot by hand, unless it is only arriving.
 */
static bool may_have_run_unrecorded(const struct vm_ctx *vm)
{
	const struct virt_info *info = &vm->info;

	if (info->state == VIRT_OFF || info->meta.state != RUN_META_NONE)
		return false;
	return domstate_from_api(info->raw_state, info->raw_reason) != VIRT_PAUSED_MIGRATING ||
	       vm_identity_proved(vm->opts);
}

void shared_register_run(struct vm_ctx *vm)
{
	const bool running = vm->info.state == VIRT_RUNNING;
	/* A Xen guest loses its epoch in a reboot, and needs one to be resumed for a shutdown. */
	const bool needs_epoch = vm->opts->stop_mode == VM_STOP_CHECKPOINT ||
				 vm->info.meta.nonce[0] ||
				 (!running && !hypervisor_has(HYPERVISOR_RESET));
	struct ferry_error err = FERRY_ERROR_INIT;
	int r = 0;

	/* A new epoch invalidates checkpoints too, but only a running guest is sure to get one. */
	if (may_have_run_unrecorded(vm) && !(running && needs_epoch))
		r = invalidate_checkpoints(vm, &err);
	if (r == 0 && needs_epoch && (running || is_paused_without_epoch(vm)))
		r = register_epoch(vm, &err);
	if (r < 0)
		log_warning("%s: cannot update the owner record: %s", vm->domain, err.text);
}

const struct storage_driver storage_shared = {
	.name = "shared",
	.stop_owner_timeout_ms = STOP_OWNER_TIMEOUT_MS,
	.check_params = vm_checkpoint_check,
	.check_domain = check_domain,
	.check_host = shared_check_host,
	.locate = locate,
	.check_migration = dual_primary_check_migration,
	.recover_migration = peers_recover_migration,
	.confirm_migration = peers_confirm_migration,
	.check_disks = check_disks,
	.node_allowed = peers_allow_node,
	.check_inactive_elsewhere = check_inactive_elsewhere,
	.register_run = shared_register_run,
};

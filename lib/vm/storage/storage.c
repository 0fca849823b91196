/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Selects the storage driver, and has what is common to all drivers. */
#include "lib/vm/storage/storage.h"

#include <errno.h>
#include <string.h>

#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/store_name.h"
#include "lib/vm/guest/activate.h"
#include "lib/vm/guest/resume_policy_file.h"
#include "lib/vm/storage/storage_priv.h"
#include "lib/vm/virt/hypervisor.h"

const struct storage_driver *storage_driver(const struct vm_opts *opts)
{
	struct store_name store;

	if (opts->gate)
		return &storage_gate;
	if (opts->store && store_name_parse(opts->store, &store, NULL) == 0 && store.is_volume)
		return &storage_active_passive;
	return &storage_shared;
}

bool storage_has_handoff(const struct vm_opts *opts)
{
	return storage_driver(opts)->handoff != NULL;
}

int storage_load_volume(struct vm_ctx *vm, const char *resource, int volume, const char *param,
			const char *value, struct ferry_error *err)
{
	int r;

	if (vm->guest.owner_minor >= 0)
		return 0;
	r = drbd_conf_load(resource, vm->opts->deadline, &vm->conf, err);
	if (r < 0 && err && err->code == OCF_ERR_INSTALLED)
		error_context(err, "%s='%s'", param, value);
	if (r < 0)
		return r;
	vm->guest.resource = vm->conf.resource;
	for (unsigned int i = 0; i < vm->conf.nvolumes; i++)
		if (vm->conf.volumes[i] == volume)
			vm->guest.owner_minor = vm->conf.minors[i];
	if (vm->guest.owner_minor < 0)
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "DRBD resource '%s' has no volume %d for the owner record",
				 resource, volume);
	return 0;
}

int storage_load(struct vm_ctx *vm, struct ferry_error *err)
{
	const struct storage_driver *driver = storage_driver(vm->opts);

	return driver->load ? driver->load(vm, err) : 0;
}

int storage_wait_ready(const struct vm_ctx *vm, struct ferry_error *err)
{
	const struct storage_driver *driver = storage_driver(vm->opts);

	return driver->wait_ready ? driver->wait_ready(vm, err) : 0;
}

enum storage_access storage_get_access(const struct vm_opts *opts)
{
	const struct storage_driver *driver = storage_driver(opts);

	return driver->get_access ? driver->get_access(opts) : STORAGE_DIRECT;
}

int storage_is_writable(const struct vm_ctx *vm, struct ferry_error *err)
{
	const struct storage_driver *driver = storage_driver(vm->opts);

	return driver->is_writable ? driver->is_writable(vm, err) : 1;
}

int storage_resume_guest(struct vm_ctx *vm, struct ferry_error *err)
{
	int r = storage_is_writable(vm, err);

	if (r < 0)
		return r;
	if (r == 0) {
		log_info("%s: paused until its gate opens", vm->domain);
		return 0;
	}
	/* Without a handoff, a guest that Ferry has already resumed needs no new claim. */
	if (!storage_has_handoff(vm->opts) && vm->info.state == VIRT_RUNNING &&
	    vm->info.meta.state == RUN_META_RUNNING)
		return 0;
	resume_policy_read(vm->domain, &vm->guest.policy);
	return guest_activate(vm->conn, &vm->dom, &vm->guest, err);
}

int storage_check_disks(const struct vm_ctx *vm, const struct domxml *def, struct ferry_error *err)
{
	const struct storage_driver *driver = storage_driver(vm->opts);

	return driver->check_disks ? driver->check_disks(vm, def, err) : 0;
}

bool storage_node_allowed(const struct vm_opts *opts, const char *node)
{
	const struct storage_driver *driver = storage_driver(opts);

	return driver->node_allowed ? driver->node_allowed(opts, node) : true;
}

int storage_check_inactive_elsewhere(struct vm_ctx *vm, struct ferry_deadline deadline,
				     struct ferry_error *err)
{
	const struct storage_driver *driver = storage_driver(vm->opts);

	if (!driver->check_inactive_elsewhere)
		return 0;
	return driver->check_inactive_elsewhere(vm, deadline, err);
}

void storage_register_run(struct vm_ctx *vm)
{
	const struct storage_driver *driver = storage_driver(vm->opts);

	if (driver->register_run)
		driver->register_run(vm);
}

int storage_revoke_memory(struct vm_ctx *vm, const struct domxml *def, bool booted,
			  struct ferry_error *err)
{
	const enum storage_access access = storage_get_access(vm->opts);
	int r;

	/* Nothing is written through a closed gate. */
	if (access != STORAGE_DIRECT && access != STORAGE_OPEN)
		return 0;
	r = storage_load(vm, err);
	if (r < 0)
		return r;
	if (!vm->guest.resource)
		vm_ctx_set_shared_owner(vm, def);

	vm->guest.deadline = deadline_half(vm->opts->deadline);
	r = guest_revoke(&vm->guest, vm->domain, vm->uuid, booted, err);
	if (r == 0 || !vm->guest.shared ||
	    !owner_shared_advance_file(vm->guest.shared, vm->opts->deadline))
		return r;
	return error_ignore(err);
}

bool storage_handoff_unconfirmed(const struct vm_opts *opts)
{
	const struct storage_handoff *handoff = storage_driver(opts)->handoff;

	return handoff && handoff->was_acquired(opts);
}

/* The source that the next start gives the disk TARGET; "" if the XML has no such disk. */
static const char *configured_source(const struct domxml *def, const char *target)
{
	const struct domxml_disk *disk = domxml_find_disk(def, target);

	return disk ? disk->source : "";
}

static int off_drbd_error(const char *domain, const struct domstatus_disk *disk,
			  struct ferry_error *err)
{
	if (disk->overlay)
		return error_fail(err, EXDEV,
				  "'%s' writes %s to %s, not to DRBD; merge it: virsh blockcommit "
				  "'%s' %s --active --pivot",
				  domain, disk->target, disk->source, domain, disk->target);
	return error_fail(err, EXDEV,
			  "'%s' writes %s to %s, not to DRBD; detach it, or copy it to a volume of "
			  "its own: see virsh help blockcopy",
			  domain, disk->target, disk->source);
}

/*
 * Return -EXDEV if a writable disk is outside the DRBD resource that has the owner record. The
 * record proves nothing about such a disk.
 */
static int check_same_resource(const struct vm_ctx *vm, const struct domstatus *status,
			       struct ferry_error *err)
{
	const char *resource = vm->opts->gate;
	struct store_name store;

	if (storage_driver(vm->opts) == &storage_active_passive &&
	    store_name_parse(vm->opts->store, &store, NULL) == 0)
		resource = store.resource;
	for (unsigned int i = 0; resource && i < status->ndisks; i++) {
		const struct domstatus_disk *disk = &status->disks[i];
		const int r = vm_disk_is_on(vm, disk->source, resource, err);

		if (r < 0)
			return r;
		if (r == 0)
			return error_fail(err, EXDEV,
					  "'%s' writes %s to %s, not to DRBD resource '%s'; detach "
					  "it, or copy it to a volume of that resource",
					  vm->domain, disk->target, disk->source, resource);
	}
	return 0;
}

int storage_check_replicated(const struct vm_ctx *vm, const struct domstatus *status,
			     struct ferry_error *err)
{
	struct domstatus current;

	if (!status) {
		if (!virt_status_active(vm->domain, &current))
			return 0;
		status = &current;
	}
	array_for_each (disk, status->off_drbd, status->noff_drbd) {
		/* Without the XML, assume that an overlay hides a DRBD device. */
		bool belongs_on_drbd = disk->overlay;

		if (vm->def)
			belongs_on_drbd =
				domstatus_is_drbd(configured_source(vm->def, disk->target));
		if (storage_driver(vm->opts)->drbd_only || belongs_on_drbd)
			return off_drbd_error(vm->domain, disk, err);
	}
	/* The last check may run drbdadm, which is too slow for a monitor. */
	if (status != &current)
		return 0;
	return check_same_resource(vm, status, err);
}

void storage_log_diverted(const struct vm_ctx *vm)
{
	struct domstatus status;

	if (!virt_status_active(vm->domain, &status) || status.noff_drbd == 0)
		return;
	array_for_each (disk, status.off_drbd, status.noff_drbd) {
		bool diverted = storage_driver(vm->opts)->drbd_only || disk->overlay;

		if (vm->def)
			diverted = strncmp(configured_source(vm->def, disk->target), disk->source,
					   sizeof disk->source - 1) != 0;
		if (diverted)
			log_warning("%s: the latest writes to %s are only in %s on this node, and "
				    "the next start may not use them; keep that file",
				    vm->domain, disk->target, disk->source);
	}
}

const struct drbd_peer *storage_find_peer(const struct drbd_state *state, const char *node,
					  struct ferry_deadline deadline)
{
	drbd_for_each_peer (peer, state)
		if (state->npeers == 1 || strcmp(peer->name, node) == 0)
			return peer;
	/* A host's name may differ from its node's name. Comparing those queries the CIB. */
	drbd_for_each_peer (peer, state)
		if (cluster_host_is(peer->name, node, deadline))
			return peer;
	return NULL;
}

void storage_select_peer(struct drbd_watch *watch, struct drbd_state *state, const char *node,
			 struct ferry_deadline deadline)
{
	const struct drbd_peer *peer = storage_find_peer(state, node, deadline);

	if (!peer || state->npeers == 1)
		return;
	drbd_watch_select_peer(watch, peer->node_id);
	drbd_state_select_peer(state, peer->node_id);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Storage driver for single-primary DRBD behind a gate. Only the Primary can open the gate, and
 * the owner record on volume 0 decides which instance of the guest may run.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/fence/file.h"
#include "lib/gate/gate.h"
#include "lib/owner/disk.h"
#include "lib/owner/verdict.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/vm/guest/firmware.h"
#include "lib/vm/resource/checkpoint.h"
#include "lib/vm/resource/locate.h"
#include "lib/vm/resource/migration_file.h"
#include "lib/vm/storage/gate_handoff.h"
#include "lib/vm/storage/storage_priv.h"

#define GATE_RETRY_MS 100
#define PROMOTION_WAIT_MS 20000
#define TAKE_BACK_MS 20000 /* for a promotion that needs no fencing */

static void check_params(const struct vm_opts *opts, struct findings *findings)
{
	struct store_name name;

	if (opts->peers)
		error_set(findings_next(findings), OCF_ERR_CONFIGURED, EINVAL,
			  "peers='%s': not allowed with a gate, where DRBD resource '%s' names the "
			  "nodes; remove it",
			  opts->peers, opts->gate);
	vm_checkpoint_check(opts, findings);
	if (vm_checkpoint_name(opts, &name, NULL) == 0 && name.is_volume &&
	    strcmp(name.resource, opts->gate) != 0)
		error_set(findings_next(findings), OCF_ERR_CONFIGURED, EINVAL,
			  "checkpoint_store='%s': checkpoint and disk must be promoted together; "
			  "name a volume of '%s', the resource of the gate",
			  opts->store, opts->gate);
}

static void check_domain(const struct vm_opts *opts, const struct domxml *def,
			 struct findings *findings)
{
	domxml_check_gated(def, opts->gate, findings);
	vm_checkpoint_check_domain(opts, def, findings_next(findings));
}

static bool has_volume(const struct drbd_conf *conf, int volume)
{
	drbd_for_each_volume (vol, conf)
		if (*vol == volume)
			return true;
	return false;
}

static void check_host(const struct vm_ctx *vm, struct findings *findings)
{
	const struct domxml *def = vm->def;

	drbd_conf_check_local(&vm->conf, findings_next(findings));
	vm_checkpoint_check_host(vm->opts, findings_next(findings));
	if (!def)
		return;
	domxml_for_each_disk (disk, def) {
		int volume = domxml_gate_volume(disk, vm->opts->gate);

		if (volume >= 0 && !has_volume(&vm->conf, volume))
			error_set(findings_next(findings), OCF_ERR_INSTALLED, ENODEV,
				  "domain %s, disk %s: DRBD resource '%s' has no volume %d; add "
				  "it, or correct <source>",
				  def->name, disk->target, vm->opts->gate, volume);
	}
}

static int load(struct vm_ctx *vm, struct ferry_error *err)
{
	return storage_load_volume(vm, vm->opts->gate, 0, "gate", vm->opts->gate, err);
}

static bool all_gates_exist(const struct vm_ctx *vm, struct ferry_error *err)
{
	struct gate_set gates = { .count = 0 };
	struct gate_info info;

	if (gate_list_configured(&vm->conf, &gates, err) < 0)
		return false;
	for (unsigned int i = 0; i < gates.count; i++) {
		if (gate_get_info(&gates.devices[i], &info, err) < 0)
			return false;
		if (info.state == GATE_ABSENT) {
			error_fail(err, ENODEV, "/dev/mapper/%s does not exist",
				   gates.devices[i].name);
			return false;
		}
	}
	return true;
}

static bool is_primary(const struct drbd_state *state, void *arg)
{
	return state->role == DRBD_PRIMARY;
}

/*
 * Wait a while for the promotion, so that the gate's start follows this start at once. Pacemaker
 * connects to a guest node right after its start, and begins no other transition until that
 * succeeds. An order constraint would keep the guest from migrating.
 */
static void await_promotion(const struct vm_opts *opts)
{
	const struct ferry_deadline half = deadline_half(opts->deadline);
	struct drbd_state state;

	drbd_wait(opts->gate, is_primary, NULL, deadline_min(half, PROMOTION_WAIT_MS), &state,
		  NULL);
}

/* No constraint orders the disk's start before this one, so wait for its gates. */
static int wait_ready(const struct vm_ctx *vm, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;

	while (!all_gates_exist(vm, &cause)) {
		if (deadline_passed(vm->opts->deadline))
			return error_fail(err, ENODEV,
					  "the gate of '%s' is missing; is the ocf:ferry:drbd "
					  "resource started on this node?: %s",
					  vm->opts->gate, cause.text);
		error_clear(&cause);
		deadline_sleep(vm->opts->deadline, GATE_RETRY_MS);
	}
	if (vm->opts->remote_node)
		await_promotion(vm->opts);
	/*
	 * Resize the gates now, in case a volume has grown. A closed gate cannot be resized once
	 * QEMU has opened it, and behind an open one the guest must not claim an epoch before the
	 * owner record has moved.
	 */
	return gate_resize(&vm->conf, gate_resource_state(vm->opts->gate) == GATE_OPEN,
			   vm->opts->deadline, err);
}

static enum storage_access get_access(const struct vm_opts *opts)
{
	switch (gate_resource_state(opts->gate)) {
	case GATE_OPEN:
		return STORAGE_OPEN;
	case GATE_CLOSED:
		return STORAGE_CLOSED;
	default:
		return STORAGE_UNKNOWN;
	}
}

static int is_writable(const struct vm_ctx *vm, struct ferry_error *err)
{
	struct gate_set gates = { .count = 0 };
	struct gate_info info;
	bool writable = true;
	int r = gate_list_configured(&vm->conf, &gates, err);

	if (r < 0)
		return r;
	for (unsigned int i = 0; i < gates.count; i++) {
		r = gate_get_info(&gates.devices[i], &info, err);
		if (r < 0)
			return r;
		if (info.state != GATE_OPEN)
			writable = false;
	}
	return writable;
}

/* Validate the live XML as a start would, because devices may have been hot-plugged. */
static int check_live_domain(const struct vm_ctx *vm, struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;
	ferry_autofree struct domxml *def = NULL;
	int r;

	if (virt_get_live_def(vm->dom, &def, findings_next(&findings)) == 0)
		domxml_check_gated(def, vm->opts->gate, &findings);
	r = findings_report(&findings, err);
	return error_wrap(err, r, "the live domain cannot be migrated");
}

/*
 * Check that the disk can be handed off: this node is Primary with an open gate, TARGET's replica
 * is up to date, and the owner record names this instance.
 */
static int check_disk(struct vm_ctx *vm, const char *target, struct drbd_watch **watch,
		      struct ferry_error *err)
{
	struct drbd_state drbd;
	struct owner_reading record;
	int r;

	/*
	 * Start the process that reports DRBD's events at the worker's raised priority. Otherwise
	 * the worker could poll at the switchover before an event has been reported.
	 */
	proc_set_urgent(true);
	r = drbd_watch_open(vm->opts->gate, watch, err);
	proc_set_urgent(false);
	if (r < 0)
		return r;
	r = drbd_watch_until(*watch, NULL, NULL, vm->opts->deadline, &drbd, err);
	if (r < 0)
		return r;
	if (drbd.role != DRBD_PRIMARY)
		return error_fail(err, EROFS,
				  "cannot migrate: DRBD resource '%s' is %s on the source",
				  vm->opts->gate, drbd_role_name(drbd.role));
	storage_select_peer(*watch, &drbd, target, vm->opts->deadline);
	r = drbd_check_migration(&drbd, err);
	if (r == 0)
		r = migration_check_volumes(vm->domain, vm->opts->gate, err);
	if (r < 0)
		return r;

	r = is_writable(vm, err);
	if (r < 0)
		return r;
	if (r == 0)
		return error_fail(err, EINVAL, "the gate of '%s' is closed under a running guest",
				  vm->opts->gate);

	r = owner_disk_read(vm->guest.owner_minor, vm->opts->deadline, &record, err);
	if (r < 0)
		return r;
	if (record.state != OWNER_VALID || strcmp(record.owner.node, vm->opts->node) != 0 ||
	    verdict_of(&vm->info.meta, vm->info.uuid, &record.owner) != VERDICT_RUN_ORIGINAL)
		return error_fail(err, ESTALE,
				  "%s: running, but the owner record of '%s' does not name it; was "
				  "it started outside Ferry?",
				  vm->domain, vm->opts->gate);
	return 0;
}

static int check_migration(struct vm_ctx *vm, const char *target, bool relay,
			   struct drbd_watch **watch, struct ferry_error *err)
{
	int r;

	if (relay)
		return storage_check_replicated(vm, NULL, err);
	r = check_live_domain(vm, err);
	if (r < 0)
		return r;
	r = storage_check_replicated(vm, NULL, err);
	if (r < 0)
		return r;
	return check_disk(vm, target, watch, err);
}

/* A guest that the worker paused becomes held, so that the next claim resumes it. */
static int adopt_pause(struct vm_ctx *vm, const struct migration_record *record,
		       struct ferry_error *err)
{
	struct run_meta held = run_meta_held(vm->info.meta.epoch, vm->info.meta.nonce);
	int r;

	if (!record->paused || vm->info.state != VIRT_PAUSED_USER ||
	    vm->info.meta.state != RUN_META_RUNNING)
		return 0;
	trace_event("pause-adopted", "%s", vm->domain);
	/* Keep an interrupted claim, which the owner record may have in place of the nonce. */
	memcpy(held.claim, vm->info.meta.claim, sizeof held.claim);
	r = virt_set_run_meta(vm->dom, &held, err);
	if (r < 0)
		return r;
	return virt_get_info(vm->dom, &vm->info, err);
}

/*
 * Take the disk back after a failed migration, and hold the guest. libvirt has resumed it behind
 * the closed gate, where its first request fails and pauses it. The hold waits for all such
 * requests, so that none can pause the guest after the next claim has resumed it.
 */
static int take_back_for_guest(struct vm_ctx *vm, struct ferry_error *err)
{
	const struct guest_ctx without_record = { .owner_minor = -1 };
	int r = handoff_take_back(vm->opts, vm->opts->deadline, err);

	if (r < 0) {
		call_or_warn(guest_hold, vm->dom, &without_record);
		return r;
	}
	return guest_hold(vm->dom, &without_record, err);
}

/*
 * Claim a new epoch, so that any instance on the target is provably stale. A guest that was only
 * being relayed stays held. Behind a closed gate it is held until the gate opens, even if the
 * worker paused it.
 */
static int recover_migration(struct vm_ctx *vm, const struct migration_record *record,
			     bool user_paused, bool *ret_migrated, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	int gate, r;

	*ret_migrated = false;
	if (record->nonce[0] && vm->dom && handoff_was_released(vm->opts)) {
		r = take_back_for_guest(vm, err);
		if (r < 0)
			return r;
	}
	gate = gate_resource_state(vm->opts->gate);
	if (gate < 0)
		return error_errno(err, -gate, "cannot query the gate of '%s'", vm->opts->gate);
	if (gate == GATE_OPEN) {
		r = storage_load(vm, err);
		if (r < 0)
			return r;
	}
	/* Mark the guest as held only now, because no monitor retries the recovery afterwards. */
	r = adopt_pause(vm, record, err);
	if (r < 0 || gate != GATE_OPEN)
		return r;
	r = guest_reclaim(vm->dom, &vm->guest, &cause);
	if (r == -EKEYREJECTED && !record->nonce[0]) {
		log_info("%s: still held on this node, as before the migration: %s", vm->domain,
			 cause.text);
		return 0;
	}
	if (r < 0)
		return error_copy_as(err, -r, &cause);
	/* Closing the gate has ended it. */
	call_or_warn(firmware_start_replicator, vm->opts->gate, vm->domain, vm->opts->deadline);
	return 0;
}

struct token_request {
	const struct migration_record *record;
	const struct drbd_conf *conf;
	const struct vm_opts *opts;
	bool provisional;
};

/*
 * Add the handoff token to OWNER, for owner_disk_update(). Returns 1 if OWNER must be written, 0 if
 * it has the token already, or -errno.
 */
static int add_token(void *arg, struct owner_record *owner, struct ferry_error *err)
{
	const struct token_request *request = arg;
	const struct migration_record *record = request->record;
	struct gate_set gates = { .count = 0 };
	int r;

	if (owner->seq == 0)
		return error_fail(err, EBADMSG, "the owner record of '%s' is missing",
				  request->opts->gate);
	if (owner_has_final_token(owner) && strcmp(owner->token.migration, record->id) == 0)
		return 0;
	if (strcmp(owner->nonce, record->nonce) != 0 || owner->epoch != record->epoch ||
	    strcmp(owner->uuid, record->uuid) != 0)
		return error_fail(err, ESTALE,
				  "the owner record of '%s' (epoch %llu) does not name the "
				  "migrated guest (epoch %llu)",
				  request->opts->gate, (unsigned long long)owner->epoch,
				  (unsigned long long)record->epoch);
	r = gate_list_configured(request->conf, &gates, err);
	if (r < 0)
		return r;
	owner->has_token = true;
	memset(&owner->token, 0, sizeof owner->token);
	memcpy(owner->token.migration, record->id, sizeof owner->token.migration);
	memcpy(owner->token.from, record->source, sizeof owner->token.from);
	memcpy(owner->token.to, record->target, sizeof owner->token.to);
	owner->token.provisional = request->provisional;
	owner->token.epoch = record->epoch;
	owner->token.volumes = gates.count;
	for (unsigned int i = 0; i < gates.count; i++)
		owner->token.volume_bytes[i] = gates.devices[i].sectors * 512;
	snprintf(owner->node, sizeof owner->node, "%s", request->opts->node);
	return 1;
}

/* Write the handoff token. Returns -ESTALE if the owner record has left the migrated epoch. */
static int write_token(struct vm_ctx *vm, const struct migration_record *record, bool provisional,
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	struct token_request request = { record, &vm->conf, vm->opts, provisional };
	int r = owner_disk_update(vm->conf.minors[0], add_token, &request, deadline, NULL, err);

	if (r <= 0)
		return r;
	trace_event("token-written", "migration %.8s epoch %llu to %s%s", record->id,
		    (unsigned long long)record->epoch, record->target,
		    provisional ? ", provisional" : "");
	return 0;
}

static int check_redundant(struct drbd_watch *watch, const struct drbd_state **ret_state,
			   struct ferry_error *err)
{
	int r = drbd_watch_poll(watch, ret_state, err);

	if (r == 0 && !drbd_fully_redundant(*ret_state))
		return error_fail(err, ENOTCONN, "a replica is out of date");
	return r;
}

static int release(struct vm_ctx *vm, const struct migration_record *record,
		   struct drbd_watch *watch, struct ferry_error *err)
{
	const struct drbd_state *state;
	int r = check_redundant(watch, &state, err);

	if (r < 0)
		return r;
	r = write_token(vm, record, true, vm->opts->deadline, err);
	if (r < 0)
		return r;
	r = check_redundant(watch, &state, err);
	if (r < 0)
		return r;
	return handoff_release(vm, state, err);
}

/*
 * Take a released disk back although the target may promote at any moment. Over a connection, DRBD
 * lets only one of them win. Without one, the lock makes the fence-peer handler refuse.
 */
static int take_back_if_unclaimed(const struct vm_opts *opts, const char *target,
				  struct ferry_deadline deadline, struct ferry_error *err)
{
	ferry_autoclose int lock = fence_file_lock(opts->gate, FENCE_FILE_CONNECTED);
	const struct drbd_peer *peer;
	struct drbd_state state;
	int r;

	if (lock < 0)
		return error_errno(err, -lock, "cannot lock '%s'", opts->gate);
	r = drbd_get_state(opts->gate, deadline, &state, err);
	if (r < 0)
		return r;
	peer = storage_find_peer(&state, target, deadline);
	if (drbd_any_peer_primary(&state) || !peer || !peer->connected)
		return error_fail(err, EBUSY, "the peer of '%s' is Primary or disconnected",
				  opts->gate);
	return handoff_take_back(opts, deadline_min(deadline_half(deadline), TAKE_BACK_MS), err);
}

/* Take a released disk back. Returns -ESTALE unless this node is Primary then. */
static int ensure_primary(const struct vm_opts *opts, const char *target, bool confirmed,
			  struct ferry_deadline deadline, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct drbd_state state;
	int r;

	/* An error matters only if the role is wrong: the token needs no open gate. */
	if (!confirmed)
		handoff_take_back(opts, deadline, &cause);
	else if (handoff_was_released(opts))
		take_back_if_unclaimed(opts, target, deadline, &cause);
	r = drbd_get_state(opts->gate, deadline, &state, err);
	if (r < 0 || state.role == DRBD_PRIMARY)
		return r;
	return error_fail(err, ESTALE, "'%s' is no longer Primary%s%s", opts->gate,
			  cause.code ? ": " : "", cause.text);
}

static int commit(struct vm_ctx *vm, const struct migration_record *record, bool confirmed,
		  struct ferry_deadline deadline, struct ferry_error *err)
{
	if (handoff_was_released(vm->opts)) {
		int r = ensure_primary(vm->opts, record->target, confirmed, deadline, err);

		if (r < 0)
			return r;
	}
	return write_token(vm, record, false, deadline, err);
}

static int commit_late(struct vm_ctx *vm, const struct migration_record *record,
		       struct ferry_error *err)
{
	/* Only the dead worker knew whether it has sent the confirmation. */
	int r = ensure_primary(vm->opts, record->target, true, vm->opts->deadline, err);

	if (r < 0)
		return r;
	r = storage_load(vm, err);
	if (r < 0)
		return r;
	return write_token(vm, record, false, vm->opts->deadline, err);
}

static const struct storage_handoff handoff = {
	.commit = commit,
	.commit_late = commit_late,
	.release = release,
	.was_released = handoff_was_released,
	.was_acquired = handoff_was_acquired,
	.undo = handoff_undo,
	.reacquire = handoff_reacquire,
};

const struct storage_driver storage_gate = {
	.name = "gate",
	.handoff = &handoff,
	.drbd_only = true,
	.check_params = check_params,
	.check_domain = check_domain,
	.check_host = check_host,
	.locate = vm_locate,
	.check_migration = check_migration,
	.recover_migration = recover_migration,
	.load = load,
	.wait_ready = wait_ready,
	.get_access = get_access,
	.is_writable = is_writable,
};

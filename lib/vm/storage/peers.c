/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Without a handoff, no token says which instance of a guest is the successor. Instead, every peer
 * is queried before a start, and both nodes are examined after a failed migration.
 */
#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/util/cleanup.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/resource/libvirt_jobs.h"
#include "lib/vm/resource/peer.h"
#include "lib/vm/storage/storage_priv.h"

#define RETRY_MS 500
/* After a failure, half of the remaining time is for the query and half for acting on it. */
#define QUERY_SHARE 2

bool peers_configured(const struct vm_opts *opts)
{
	return opts->peers && opts->peers[strspn(opts->peers, " ")];
}

bool peers_allow_node(const struct vm_opts *opts, const char *node)
{
	g_auto(GStrv) peers = NULL;

	if (!peers_configured(opts))
		return true;
	peers = g_strsplit(opts->peers, " ", -1);
	return g_strv_contains((const char *const *)peers, node);
}

static bool has_run(enum virt_state state)
{
	return state == VIRT_RUNNING || state == VIRT_PAUSED_IOERROR ||
	       state == VIRT_SHUTTING_DOWN || state == VIRT_PAUSED_JOB || state == VIRT_PMSUSPENDED;
}

/*
 * Whether the target's instance is complete: it has run, or libvirt reports it as paused by the
 * user, which an incomplete instance never is.
 */
static bool has_arrived(const struct virt_info *info)
{
	return has_run(info->state) ||
	       (info->state == VIRT_PAUSED_USER &&
		domstate_from_api(info->raw_state, info->raw_reason) == VIRT_PAUSED_USER);
}

/* Returns 0 if the guest is inactive on NODE, -EBUSY if it is active, -EAGAIN without a reply. */
static int check_peer(struct vm_ctx *vm, const char *node, struct ferry_deadline deadline,
		      struct remote_checkpoint *remote, struct ferry_error *err)
{
	struct virt_info info;

	/* No error of the query may pass for an answer, so each becomes -EAGAIN. */
	if (peer_query(vm->opts, node, vm->domain, deadline, &info, remote, err) < 0)
		return -EAGAIN;
	if (info.state == VIRT_OFF ||
	    (info.state == VIRT_PAUSED_USER && info.meta.state == RUN_META_RESERVED))
		return 0;
	return error_fail(err, EBUSY, "%s: already %s on %s; stop it there first",
			  info.name[0] ? info.name : vm->domain, virt_state_name(info.state), node);
}

int peers_check_inactive(struct vm_ctx *vm, struct ferry_deadline deadline,
			 struct remote_checkpoint *remote, struct ferry_error *err)
{
	struct cluster_membership members;
	int r;

	/* This is OCF_ERR_INSTALLED, so that Pacemaker still tries the other nodes. */
	if (!peers_allow_node(vm->opts, vm->opts->node))
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "peers='%s' does not name this node, %s; name every node that may "
				 "run '%s', and ban it from the others with a location constraint",
				 vm->opts->peers, vm->opts->node, vm->domain);
	r = cluster_get_membership(deadline, &members, err);
	if (r < 0)
		return r;
	if (vm->guest.shared)
		vm->guest.shared->members = members;
	for (unsigned int i = 0; i < members.nnodes; i++) {
		const char *peer = members.nodes[i];
		struct ferry_error cause = FERRY_ERROR_INIT;

		if (strcmp(peer, vm->opts->node) == 0 || !peers_allow_node(vm->opts, peer))
			continue;
		trace_event("locate", "%s on %s", vm->domain, peer);
		r = check_peer(vm, peer, deadline, remote, &cause);
		if (r == -EAGAIN)
			log_info("%s: waiting for an answer from %s: %s", vm->domain, peer,
				 cause.text);
		while (r == -EAGAIN && deadline_retry(deadline, RETRY_MS)) {
			error_clear(&cause);
			r = check_peer(vm, peer, deadline, remote, &cause);
		}
		if (r == 0)
			continue;
		error_fail(err, -r, "%s", cause.text);
		if (r == -EAGAIN)
			error_context(err,
				      "node %s is online but does not report whether '%s' is "
				      "active; repair its libvirtd, fence it, or leave it out of "
				      "peers if it can never run the guest",
				      peer, vm->domain);
		return r;
	}
	return 0;
}

static int destroy_on_target(struct vm_ctx *vm, const char *target, struct ferry_error *err)
{
	ferry_cleanup(peer_close) struct peer peer;
	int r = peer_open(vm->opts, target, vm->domain, &peer, err);

	if (r < 0)
		return r;
	if (peer.info.state != VIRT_OFF) {
		r = peer_check_leftover(vm, target, &peer.info, err);
		if (r < 0)
			return r;
		if (has_run(peer.info.state))
			log_error("%s: ran on the source and on %s at the same time; destroying it "
				  "on the target; check its disk",
				  vm->domain, target);
		r = virt_destroy(peer.dom, err);
		if (r < 0)
			return r;
	}
	trace_event("target-destroyed", "%s on %s", vm->domain, target);
	return 0;
}

int peers_confirm_migration(const struct vm_opts *opts, const char *domain, const char *target,
			    const char *failure, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct virt_info target_info;

	if (peer_query(opts, target, domain, vm_reserve_time(opts, QUERY_SHARE, INT64_MAX),
		       &target_info, NULL, &cause) < 0)
		return error_fail(err, EAGAIN,
				  "%s; the source instance is gone, and the guest's state on %s is "
				  "unknown (%s)",
				  failure, target, cause.text);
	if (target_info.state == VIRT_OFF || target_info.state == VIRT_CRASHED)
		return error_fail(err, EIO,
				  for_shell("%s; the source instance is gone, and on %s the guest "
					    "is %s: its memory is lost; crm resource refresh %s "
					    "boots it from its disk"),
				  failure, target, virt_state_name(target_info.state),
				  opts->instance ? opts->instance : domain);
	/* A target that has not run may be stale: libvirt may have resumed the source meanwhile. */
	if (!has_run(target_info.state))
		return error_fail(err, EIO,
				  "%s; the source instance is gone, and on %s the guest is %s, "
				  "with memory that may be older than its disk; destroy it there, "
				  "and run: ferry recover '%s'",
				  failure, target, virt_state_name(target_info.state), domain);
	log_warning("%s: arrived on %s, although the migration reported a failure: %s", domain,
		    target, failure);
	return 0;
}

/* Claim a new epoch, so that a checkpoint of a leftover instance cannot pass for the latest. */
static void invalidate_other_instances(struct vm_ctx *vm)
{
	struct ferry_error cause = FERRY_ERROR_INIT;

	if (vm->info.meta.nonce[0] &&
	    (storage_load(vm, &cause) < 0 || vm_ctx_load_shared_owner(vm, &cause) < 0 ||
	     (vm->guest.resource && guest_reclaim(vm->dom, &vm->guest, &cause) < 0)))
		log_warning("%s: cannot claim a new epoch; do not save a leftover instance on "
			    "another node: %s",
			    vm->domain, cause.text);
}

/* Query the guest's state on TARGET. A domain with another UUID counts as VIRT_OFF. */
static int query_target(struct vm_ctx *vm, const char *target, struct virt_info *ret_info,
			struct ferry_error *err)
{
	int r = peer_query(vm->opts, target, vm->domain,
			   vm_reserve_time(vm->opts, QUERY_SHARE, INT64_MAX), ret_info, NULL, err);

	if (r < 0)
		return r;
	if (strcmp(ret_info->uuid, vm->info.uuid) != 0)
		ret_info->state = VIRT_OFF;
	trace_event("state-queried", "%s on the source: %s; on %s: %s", vm->domain,
		    virt_state_name(vm->info.state), target, virt_state_name(ret_info->state));
	return 0;
}

/*
 * Finish a failed migration that may have sent all of the memory. The target may have changed the
 * disk, whatever its state is now, so the source instance must never run again. It is destroyed if
 * the target has the guest; otherwise it stays paused, and this returns -EAGAIN.
 */
static int roll_forward(struct vm_ctx *vm, const char *target, bool *ret_migrated,
			struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct virt_info info;
	const int r = query_target(vm, target, &info, &cause);

	*ret_migrated = r == 0 && has_arrived(&info);
	if (*ret_migrated)
		return guest_destroy(vm->dom, &vm->info, vm->opts->deadline, err);
	return error_fail(err, EAGAIN,
			  "%s: left paused, because it may have run on %s (now: %s); do not resume "
			  "it; on %s, run: virsh destroy '%s'; ferry recover '%s'",
			  vm->domain, target, r < 0 ? cause.text : virt_state_name(info.state),
			  vm->opts->node, vm->domain, vm->domain);
}

/* Keep the source instance, and destroy the target's or, if it does not answer, make it stale. */
static int roll_back(struct vm_ctx *vm, const char *target, bool resume, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct virt_info info;

	if (query_target(vm, target, &info, &cause) < 0) {
		log_warning("%s: continues on the source; an instance may be left on %s: %s",
			    vm->domain, target, cause.text);
		invalidate_other_instances(vm);
	} else if (info.state != VIRT_OFF) {
		const int r = destroy_on_target(vm, target, err);

		if (r < 0)
			return r;
	}
	if (!resume)
		return 0;
	return virt_resume(vm->dom, err);
}

int peers_recover_migration(struct vm_ctx *vm, const struct migration_record *record,
			    bool user_paused, bool *ret_migrated, struct ferry_error *err)
{
	const enum virt_state state = vm->info.state;
	const bool paused = state == VIRT_PAUSED_MIGRATING || state == VIRT_PAUSED_USER;
	/* Only a claim may resume a guest that was being relayed. */
	const bool stays_paused =
		(state == VIRT_PAUSED_USER && user_paused) || run_meta_is_waiting(&vm->info.meta);
	struct virt_info theirs;
	int r;

	*ret_migrated = false;
	if (state == VIRT_STRANDED && query_target(vm, record->target, &theirs, NULL) == 0 &&
	    has_arrived(&theirs))
		return roll_forward(vm, record->target, ret_migrated, err);
	r = vm_undo_suspend(vm, err);
	if (r < 0)
		return r;
	/* A restarted libvirtd may report a sent domain as suspended, or in an unknown state. */
	if (paused || state == VIRT_PMSUSPENDED || state == VIRT_UNKNOWN)
		r = virt_was_sent(vm->dom, &vm->info, err);
	if (r < 0)
		return r;
	if (r > 0)
		return roll_forward(vm, record->target, ret_migrated, err);
	return roll_back(vm, record->target, paused && !stays_paused, err);
}

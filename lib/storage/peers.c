/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Without a handoff, no token says which instance of a guest is the successor. Instead, every peer
 * is queried before a start, and both nodes are examined after a failed migration.
 */
#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/storage/storage_priv.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/jobs.h"
#include "lib/vm/peer.h"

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

/* Returns 0 if the guest is inactive on NODE, -EBUSY if it is active, -EAGAIN without a reply. */
static int check_peer(struct vm_ctx *vm, const char *node, struct ferry_deadline deadline,
		      struct remote_checkpoint *remote, struct ferry_error *err)
{
	struct virt_info info;

	if (peer_query(vm->opts, node, vm->domain, deadline, &info, remote, err) < 0)
		return -EAGAIN;
	if (info.state == VIRT_OFF ||
	    (info.state == VIRT_PAUSED_USER && info.meta.state == RUN_META_RESERVED))
		return 0;
	return error_set(err, OCF_ERR_GENERIC, EBUSY, "%s: already %s on %s; stop it there first",
			 info.name[0] ? info.name : vm->domain, virt_state_name(info.state), node);
}

int peers_check_inactive(struct vm_ctx *vm, struct ferry_deadline deadline,
			 struct remote_checkpoint *remote, struct ferry_error *err)
{
	struct cluster_membership members;
	int r;

	/* An error of this node alone: the guest may run on the others. */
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
		while ((r = check_peer(vm, peer, deadline, remote, &cause)) == -EAGAIN &&
		       !deadline_passed(deadline)) {
			error_clear(&cause);
			deadline_sleep(deadline, RETRY_MS);
		}
		if (r == 0)
			continue;
		error_set(err, OCF_ERR_GENERIC, -r, "%s", cause.text);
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

/* With WILL_RESUME, the source's memory is to run again, so the disk must not have changed. */
static int destroy_on_target(struct vm_ctx *vm, const char *target, bool will_resume,
			     struct ferry_error *err)
{
	ferry_cleanup(peer_close) struct peer peer;
	int r = peer_open(vm->opts, target, vm->domain, &peer, err);

	if (r < 0)
		return r;
	if (will_resume && (has_run(peer.info.state) || peer.info.state == VIRT_CRASHED ||
			    peer.info.state == VIRT_PAUSED_BROKEN))
		return error_set(err, OCF_ERR_GENERIC, EAGAIN,
				 "%s: left paused, because it has run on %s, where it is %s; on "
				 "%s, run: virsh destroy '%s'",
				 vm->domain, target, virt_state_name(peer.info.state),
				 vm->opts->node, vm->domain);
	if (peer.info.state != VIRT_OFF) {
		r = virt_destroy(peer.dom, err);
		if (r < 0)
			return r;
	}
	trace_event("target-destroyed", "%s on %s", vm->domain, target);
	return 0;
}

static struct ferry_deadline query_deadline(struct ferry_deadline deadline)
{
	return deadline.at == INT64_MAX
		       ? deadline
		       : deadline_min(deadline, (deadline.at - now_ms()) / QUERY_SHARE);
}

int peers_confirm_migration(const struct vm_opts *opts, const char *domain, const char *target,
			    const char *failure, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct virt_info target_info;

	if (peer_query(opts, target, domain, query_deadline(opts->deadline), &target_info, NULL,
		       &cause) < 0)
		return error_set(err, OCF_ERR_GENERIC, EAGAIN,
				 "%s; the source instance is gone, and the guest's state on %s is "
				 "unknown (%s)",
				 failure, target, cause.text);
	if (!has_run(target_info.state))
		return error_set(err, OCF_ERR_GENERIC, EIO,
				 "%s; the source instance is gone, and on %s the guest is %s: its "
				 "memory is lost; crm resource refresh %s boots it from its disk",
				 failure, target, virt_state_name(target_info.state),
				 opts->instance ? opts->instance : domain);
	log_warning("%s: running on %s, although the migration reported a failure: %s", domain,
		    target, failure);
	return 0;
}

/* Claim a new epoch, so that a checkpoint of a leftover instance cannot pass for the latest. */
static void invalidate_other_instances(struct vm_ctx *vm)
{
	struct ferry_error cause = FERRY_ERROR_INIT;

	if (vm->info.meta.nonce[0] &&
	    (storage_load(vm, &cause) < 0 || vm_ctx_load_shared_owner(vm, &cause) < 0 ||
	     (vm->guest.shared && guest_reclaim(vm->dom, &vm->guest, &cause) < 0)))
		log_warning("%s: cannot claim a new epoch; do not save a leftover instance on "
			    "another node: %s",
			    vm->domain, cause.text);
}

int peers_recover_migration(struct vm_ctx *vm, const struct migration_record *record,
			    bool user_paused, bool *ret_migrated, struct ferry_error *err)
{
	const char *target = record->target;
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct virt_info target_info;
	/* That is how a restarted libvirtd reports a Xen domain that was suspended to be sent. */
	const bool suspended =
		vm->info.state == VIRT_PMSUSPENDED && !hypervisor_has(HYPERVISOR_HOLD);
	const bool switching_over = suspended || vm->info.state == VIRT_PAUSED_MIGRATING ||
				    (vm->info.state == VIRT_PAUSED_USER && !user_paused);
	int r = vm_undo_suspend(vm, err);

	*ret_migrated = false;
	if (r < 0)
		return r;
	r = peer_query(vm->opts, target, vm->domain, query_deadline(vm->opts->deadline),
		       &target_info, NULL, &cause);
	if (r < 0 && !switching_over) {
		log_warning("%s: still running on the source; an instance may be left on %s: %s",
			    vm->domain, target, cause.text);
		invalidate_other_instances(vm);
		return 0;
	}
	if (r < 0)
		return error_set(err, OCF_ERR_GENERIC, EAGAIN,
				 "%s: left paused, because its state on %s is unknown (%s); if it "
				 "is not running there, use: virsh %s '%s'",
				 vm->domain, target, cause.text,
				 suspended ? "dompmwakeup" : "resume", vm->domain);
	trace_event("state-queried", "%s on the source: %s; on %s: %s", vm->domain,
		    virt_state_name(vm->info.state), target, virt_state_name(target_info.state));
	if (has_run(target_info.state) && switching_over) {
		*ret_migrated = true;
		return guest_destroy(vm->dom, &vm->info, vm->opts->deadline, err);
	}
	if (has_run(target_info.state))
		log_error("%s: ran on the source and on %s at the same time; destroying it on the "
			  "target; check its disk",
			  vm->domain, target);
	if (target_info.state != VIRT_OFF) {
		r = destroy_on_target(vm, target, switching_over, err);
		if (r < 0)
			return r;
	}
	if (suspended)
		return virt_wake_up(vm->dom, err);
	return switching_over ? virt_resume(vm->dom, err) : 0;
}

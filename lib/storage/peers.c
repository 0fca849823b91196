/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Without a handoff, no token tells which copy of a guest is the successor. Instead, every peer is
 * asked before a start, and both nodes are examined after a failed migration.
 */

#include <errno.h>
#include <string.h>

#include "lib/storage/storage_priv.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/peer.h"

#define RETRY_MS 500
#define ASK_SHARE \
	2 /* after a failure: half of what is left for asking, the rest for acting on the answer \
	   */

bool peers_configured(const struct vm_opts *opts)
{
	return opts->peers && opts->peers[strspn(opts->peers, " ")];
}

bool peers_allow_node(const struct vm_opts *opts, const char *node)
{
	size_t len = strlen(node);

	if (!peers_configured(opts))
		return true;
	for (const char *p = opts->peers; *p; p += strcspn(p, " ")) {
		p += strspn(p, " ");
		if (strncmp(p, node, len) == 0 && (p[len] == ' ' || p[len] == '\0'))
			return true;
	}
	return false;
}

static bool ran(enum virt_state run)
{
	return run == VIRT_RUNNING || run == VIRT_PAUSED_IOERROR || run == VIRT_SHUTTING_DOWN ||
	       run == VIRT_PAUSED_JOB || run == VIRT_PMSUSPENDED;
}

/* 0: not there, -EAGAIN: no answer, other -errno: it is there. */
static int ask(struct vm_ctx *vm, const char *node, struct ferry_deadline until,
	       struct remote_checkpoint *saved, struct ferry_error *err)
{
	struct virt_info info;

	if (peer_query(vm->opts, node, vm->domain, until, &info, saved, err) < 0)
		return -EAGAIN;
	if (info.state == VIRT_OFF ||
	    (info.state == VIRT_PAUSED_USER && info.meta.state == RUN_META_RESERVED))
		return 0;
	return error_set(err, OCF_ERR_GENERIC, EBUSY,
			 "'%s' is %s on %s: it is not started a second time; stop it there first",
			 info.name[0] ? info.name : vm->domain, virt_state_name(info.state), node);
}

int peers_check_inactive(struct vm_ctx *vm, struct ferry_deadline until,
			 struct remote_checkpoint *saved, struct ferry_error *err)
{
	struct cluster_membership view;
	int r;

	if (!peers_allow_node(vm->opts, vm->opts->node)) /* an error of this node alone: the
						  guest may run on the others */
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "peers='%s' does not name this node, %s: name every node that may "
				 "run '%s', and keep it from the others with a location constraint",
				 vm->opts->peers, vm->opts->node, vm->domain);
	r = cluster_get_membership(until, &view, err);
	if (r == 0 && vm->guest.shared)
		vm->guest.shared->members = view;
	for (unsigned int i = 0; r == 0 && i < view.nnodes; i++) {
		const char *peer = view.nodes[i];
		struct ferry_error why = FERRY_ERROR_INIT;

		if (strcmp(peer, vm->opts->node) == 0 || !peers_allow_node(vm->opts, peer))
			continue;
		trace_event("locate", "%s on %s", vm->domain, peer);
		while ((r = ask(vm, peer, until, saved, &why)) == -EAGAIN &&
		       !deadline_passed(until)) {
			error_clear(&why);
			deadline_sleep(until, RETRY_MS);
		}
		if (r == 0)
			continue;
		error_set(err, OCF_ERR_GENERIC, -r, "%s", why.text);
		if (r == -EAGAIN)
			error_context(err,
				      "node %s is online but does not tell whether '%s' runs "
				      "there, so nothing is booted; mend libvirtd there, fence the "
				      "node, or, if it can never run the guest, leave it out of "
				      "peers",
				      peer, vm->domain);
	}
	return r;
}

static int end_there(struct vm_ctx *vm, const char *target, struct ferry_error *err)
{
	ferry_cleanup(peer_close) struct peer p;
	int r = peer_open(vm->opts, target, vm->domain, &p, err);

	if (r == 0 && p.info.state != VIRT_OFF)
		r = virt_destroy(p.dom, err);
	if (r == 0)
		trace_event("target-destroyed", "%s on %s", vm->domain, target);
	return r;
}

static struct ferry_deadline ask_deadline(struct ferry_deadline deadline)
{
	return deadline.at == INT64_MAX
		       ? deadline
		       : deadline_min(deadline, (deadline.at - now_ms()) / ASK_SHARE);
}

int peers_confirm_migration(const struct vm_opts *opts, const char *domain, const char *target,
			    const char *said, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct virt_info there;

	if (peer_query(opts, target, domain, ask_deadline(opts->deadline), &there, NULL, &why) < 0)
		return error_set(err, OCF_ERR_GENERIC, EAGAIN,
				 "%s; the guest's QEMU is gone from this node, and %s does not "
				 "tell whether it runs there (%s)",
				 said, target, why.text);
	if (!ran(there.state))
		return error_set(err, OCF_ERR_GENERIC, EIO,
				 "%s; the guest's QEMU is gone from this node, and on %s it is %s: "
				 "its memory is lost; crm resource refresh %s lets the cluster "
				 "start it from its disk",
				 said, target, virt_state_name(there.state), domain);
	log_warning("%s runs on %s, though its move was not seen to succeed: %s", domain, target,
		    said);
	return 0;
}

/* Begin a new run, so that a copy which may be left elsewhere cannot be saved there as the guest's
 * latest memory. */
static void disinherit_copies(struct vm_ctx *vm)
{
	struct ferry_error why = FERRY_ERROR_INIT;

	if (vm->info.meta.nonce[0] &&
	    (vm_ctx_load_shared_owner(vm, &why) < 0 ||
	     (vm->guest.shared && guest_reclaim(vm->dom, &vm->guest, &why) < 0)))
		log_warning("%s: no new run could be begun, so do not let a copy of it be saved "
			    "elsewhere: %s",
			    vm->domain, why.text);
}

int peers_recover_migration(struct vm_ctx *vm, const struct migration_record *record,
			    bool user_paused, bool *ret_there, struct ferry_error *err)
{
	const char *target = record->target;
	struct ferry_error why = FERRY_ERROR_INIT;
	struct virt_info there;
	bool stands = vm->info.state == VIRT_PAUSED_MIGRATING ||
		      (vm->info.state == VIRT_PAUSED_USER && !user_paused);
	int r = peer_query(vm->opts, target, vm->domain, ask_deadline(vm->opts->deadline), &there,
			   NULL, &why);

	*ret_there = false;
	if (r < 0 && !stands) {
		log_warning("%s runs on here; whether a copy of it is left on %s is not known: %s",
			    vm->domain, target, why.text);
		disinherit_copies(vm);
		return 0;
	}
	if (r < 0)
		return error_set(err, OCF_ERR_GENERIC, EAGAIN,
				 "'%s' stands still here, and %s does not tell whether it runs "
				 "there (%s): it is not let run; if it does not run there, say "
				 "here: virsh resume '%s'",
				 vm->domain, target, why.text, vm->domain);
	trace_event("state-queried", "%s here: %s; on %s: %s", vm->domain,
		    virt_state_name(vm->info.state), target, virt_state_name(there.state));
	if (ran(there.state) && stands) {
		*ret_there = true;
		return guest_destroy(vm->dom, &vm->info, vm->opts->deadline, err);
	}
	if (ran(there.state))
		log_error("%s ran here and on %s at the same time; the copy there is ended: check "
			  "its disk",
			  vm->domain, target);
	if (there.state != VIRT_OFF)
		r = end_there(vm, target, err);
	if (r == 0 && stands)
		r = virt_resume(vm->dom, err);
	return r;
}

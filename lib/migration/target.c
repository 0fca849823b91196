/* SPDX-License-Identifier: GPL-2.0-or-later */
/* vm migrate_to: what is checked first, and what is done on the target. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/vm/peer.h"
#include "lib/vm/locate.h"
#include "lib/vm/shared.h"
#include "lib/vm/validate.h"
#include "lib/vm/jobs.h"
#include "lib/migration/worker.h"
#include "lib/migration/recover.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/cluster/cluster.h"
#include "lib/util/proc.h"
#include "lib/owner/disk.h"
#include "lib/util/ocf.h"
#include "lib/owner/verdict.h"

#define NONE_MS 10000 /* the target's libvirt ends an incomplete copy within this time */
#define NONE_POLL_MS 500
#define DEATH_MS 30000 /* corosync notices a dead node within this time */
#define REACH_MS \
	30000 /* for the target's libvirtd to answer: enough to resend a lost packet a few times \
	       */

/* The guest must be the one that the stamp names, and every replica up to date. */
static int check_disk(struct mover *m, struct ferry_error *e)
{
	struct drbd_state s;
	enum stamp_state state;
	struct stamp stamp;
	char text[200];
	bool open = false;
	int r = drbd_watch_open(m->v.o->gate, &m->watch, e);

	if (r == 0)
		r = drbd_watch_until(m->watch, NULL, NULL, m->v.o->deadline, &s, e);
	if (r < 0)
		return r;
	if (s.role != DRBD_PRIMARY)
		return error_set(e, OCF_ERR_GENERIC, EROFS,
				 "DRBD resource '%s' is %s here, so the guest cannot be handed "
				 "over with its disk",
				 m->v.o->gate, drbd_role_name(s.role));
	if (!drbd_peers_current(&s, text, sizeof text))
		return error_set(e, OCF_ERR_GENERIC, ENOTCONN,
				 "DRBD resource '%s' is not up to date on its peer (%s): a move "
				 "would leave the guest without its disk; wait for the resync or "
				 "mend the connection",
				 m->v.o->gate, text);
	r = vm_gate_is_open(&m->v, &open, e);
	if (r == 0 && !open)
		r = error_set(e, OCF_ERR_GENERIC, EINVAL,
			      "the gate of '%s' is closed under a running guest", m->v.o->gate);
	if (r == 0)
		r = stamp_read(m->v.where.stamp_minor, m->v.o->deadline, &state, &stamp, text,
			       sizeof text, e);
	if (r < 0)
		return r;
	if (state != STAMP_VALID || strcmp(stamp.node, m->v.o->node) != 0 ||
	    verdict_of(&m->v.info.mark, m->v.info.uuid, &stamp) != VERDICT_RUN_ORIGINAL)
		return error_set(e, OCF_ERR_GENERIC, ESTALE,
				 "'%s' runs here, but the stamp of '%s' is not its own: was it "
				 "started outside Ferry?",
				 m->v.domain, m->v.o->gate);
	return 0;
}

/* End the copy on the target, if its mark still names move ID. */
static int end_copy(struct mover *m, const char *id, struct ferry_error *e)
{
	ferry_cleanup(peer_close) struct peer p;
	int r = peer_open(m->v.o, m->target, m->v.domain, &p, e);

	if (r == 0 && p.info.run != VIRT_OFF && strcmp(p.info.mark.move, id) == 0)
		r = virt_destroy(p.dom, e);
	return r;
}

/* A copy that an earlier, uncertified move has left on the target would prevent the new move. */
static int check_target(struct mover *m, struct ferry_error *e)
{
	struct virt_info there;
	int r = peer_ask(m->v.o, m->target, m->v.domain, deadline_min(m->v.o->deadline, REACH_MS),
			 &there, NULL, e);

	if (r < 0 || there.run == VIRT_OFF)
		return r;
	if (there.run != VIRT_PAUSED_USER ||
	    (there.mark.state != MARK_HELD && there.mark.state != MARK_RESERVED) || m->relay)
		return error_set(e, OCF_ERR_GENERIC, EBUSY,
				 "'%s' is already on %s, %s: it is not moved there", m->v.domain,
				 m->target, virt_run_name(there.run));
	/* This node is Primary, runs the guest and owns the stamp: that copy can never be
	 * certified. */
	step("leftover-discarded", "%s on %s, move %.8s", m->v.domain, m->target, there.mark.move);
	return end_copy(m, there.mark.move, e);
}

static int check_guest(struct mover *m, struct ferry_error *e)
{
	const struct virt_info *i = &m->v.info;

	if (m->v.gate[0] && !m->v.o->gate)
		return error_set(e, OCF_ERR_GENERIC, EINVAL, "'%s' runs behind a gate: set gate=%s",
				 m->v.domain, m->v.gate);
	switch (i->run) {
	case VIRT_OFF:
		return error_set(e, OCF_NOT_RUNNING, ESRCH, "'%s' does not run on this node",
				 m->v.domain);
	case VIRT_RUNNING:
		if (m->v.o->gate && i->mark.state != MARK_RUNNING)
			return error_set(e, OCF_ERR_GENERIC, EINVAL,
					 "'%s' runs here without Ferry's mark: it was let run "
					 "outside Ferry; restart it with crm resource restart",
					 m->v.domain);
		return 0;
	case VIRT_PAUSED_USER:
		if (i->mark.state == MARK_HELD || i->mark.state == MARK_RESERVED) {
			m->relay = true;
			return 0;
		}
		return 0;
	default:
		return error_set(e, OCF_ERR_GENERIC, EINVAL, "'%s' cannot be moved: it is %s",
				 m->v.domain, virt_run_name(i->run));
	}
}

int move_check(struct mover *m, struct ferry_error *e)
{
	int r = check_guest(m, e);

	if (r == 0 && !shared_may_run(m->v.o, m->target))
		r = error_set(e, OCF_ERR_GENERIC, EINVAL,
			      "peers='%s' does not name %s: '%s' is not moved there", m->v.o->peers,
			      m->target, m->v.domain);
	if (r == 0)
		r = vm_way(m->v.o, m->target, &m->way, e);
	if (r < 0)
		return r;
	if (m->v.o->gate && !m->relay)
		r = vm_form_check_live(&m->v, e);
	if (r == 0)
		r = vm_check_replicated(&m->v, NULL, e);
	if (r == 0 && m->v.o->gate && !m->relay)
		r = check_disk(m, e);
	if (r == 0 && !m->v.o->gate)
		r = move_check_two(m, e);
	if (r == 0)
		r = check_target(m, e);
	if (r == 0)
		step("checked", "%s to %s%s", m->v.domain, m->target, m->relay ? " (held)" : "");
	return r;
}

bool move_is_lost(const struct vm_opts *o, const char *domain, const char *target)
{
	const struct ferry_deadline d = deadline_min(o->deadline, NONE_MS);
	struct virt_info there;

	if (proc_find_qemu(domain, NULL) != 0) /* it is here, or that cannot be told */
		return false;
	do {
		bool told = peer_ask(o, target, domain, d, &there, NULL, NULL) == 0;

		if (told && there.run == VIRT_OFF) {
			log_error("%s: its QEMU has ended before it had moved, and its memory is "
				  "on neither node: it boots from its disk",
				  domain);
			step("memory-lost", "%s", domain);
			return true;
		}
		if (told && there.run != VIRT_PAUSED_MOVING)
			return false;
		deadline_sleep(d, NONE_POLL_MS);
	} while (!deadline_passed(d));
	return false;
}

bool move_died_there(const struct mover *m)
{
	const struct ferry_deadline d = deadline_min(m->v.o->deadline, DEATH_MS);
	struct cluster_view view;
	struct virt_info there;

	while (peer_ask(m->v.o, m->target, m->v.domain, deadline_min(d, NONE_MS), &there, NULL,
			NULL) < 0) {
		if (cluster_look(d, &view, NULL) == 0 && !cluster_has(&view, m->target)) {
			log_error("%s: %s has left the cluster with its memory: it boots from its "
				  "disk",
				  m->v.domain, m->target);
			step("memory-lost", "%s", m->v.domain);
			return true;
		}
		if (deadline_passed(d))
			return false;
		deadline_sleep(d, NONE_POLL_MS);
	}
	return false;
}

int move_discard_there(struct mover *m, const char *id, struct ferry_error *e)
{
	struct virt_info there;
	int r = peer_ask(m->v.o, m->target, m->v.domain, deadline_min(m->v.o->deadline, REACH_MS),
			 &there, NULL, e);

	if (r == 0 && there.run != VIRT_OFF)
		r = end_copy(m, id, e);
	if (r < 0)
		error_context(e,
			      "the copy of '%s' that the failed move left on %s (it can never run) "
			      "could not be removed",
			      m->v.domain, m->target);
	return r;
}

int move_return(struct mover *m, struct ferry_error *e)
{
	ferry_cleanup(peer_close) struct peer p;
	struct way here;
	int r = peer_open(m->v.o, m->target, m->v.domain, &p, e);

	if (r == 0)
		r = vm_way(m->v.o, m->v.o->node, &here, e);
	if (r == 0 && !p.dom)
		r = error_set(e, OCF_ERR_GENERIC, ENOENT, "'%s' is not on %s", m->v.domain,
			      m->target);
	if (r == 0)
		r = relay_held(p.dom, &here, m->v.o->deadline, e);
	if (r == 0)
		r = vm_ctx_connect(&m->v, e);
	if (r == 0 && !m->v.dom)
		r = error_set(e, OCF_ERR_GENERIC, ENOENT, "'%s' has not come back", m->v.domain);
	if (r == 0)
		r = guest_let_run(m->v.conn, m->v.dom, &m->v.where, NULL, e);
	if (r == 0)
		r = move_advance(&m->rec, MOVE_EV_RETURNED, e);
	if (r < 0)
		error_context(e,
			      "the memory of '%s' waits paused on %s, whose disk is behind, and "
			      "could not be brought back; when replication is back, it can be let "
			      "run there",
			      m->v.domain, m->target);
	return r;
}

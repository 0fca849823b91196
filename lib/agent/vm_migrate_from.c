/* SPDX-License-Identifier: GPL-2.0-or-later */
/* vm migrate_from. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/guest/activate.h"
#include "lib/migration/handoff.h"
#include "lib/vm/vm.h"
#include "lib/vm/config.h"
#include "lib/vm/identity.h"
#include "lib/migration/recover.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/gate/device.h"
#include "lib/cluster/history.h"
#include "lib/migration/record_file.h"
#include "lib/util/ocf.h"

#define ARRIVE_RETRY_MS 50

static int check_arrived(const struct vm_ctx *v, const char *source, struct ferry_error *e)
{
	const struct virt_info *i = &v->info;

	if (i->run == VIRT_RUNNING || (!v->o->gate && domstate_leave_alone(i->run)))
		return 0;
	if (i->run == VIRT_OFF)
		return error_set(e, OCF_ERR_GENERIC, ENOENT, "'%s' has not arrived on this node",
				 v->domain);
	if (i->run != VIRT_PAUSED_USER)
		return error_set(e, OCF_ERR_GENERIC, EIO, "'%s' has arrived, but it is %s",
				 v->domain, virt_run_name(i->run));
	if (i->mark.state != MARK_HELD && i->mark.state != MARK_RESERVED)
		return error_set(e, OCF_ERR_GENERIC, EINVAL,
				 "'%s' is paused here without Ferry's mark: it is not the copy of "
				 "a move",
				 v->domain);
	/* A copy that was passed on without having run keeps the mark of the node that it first
	 * left. */
	if (source && i->mark.source[0] && strcmp(i->mark.source, source) != 0)
		log_info("%s: a copy of the move from %s, passed on by %s", v->domain,
			 i->mark.source, source);
	return 0;
}

/*
 * If a move is turned back before the gate here was closed, or the disk demoted, Pacemaker believes
 * both still started and plans no start that would resume the guest. So resume it here. In any
 * other move the gate is closed now.
 */
static int run_behind_open_gate(struct vm_ctx *v, struct ferry_error *e)
{
	int r;

	if (!v->o->gate || v->info.run != VIRT_PAUSED_USER || dm_gate_all(v->o->gate) != GATE_OPEN)
		return 0;
	step("gate-open-already", "%s", v->domain);
	r = vm_ctx_disk(v, e);
	return r < 0 ? r : vm_run_if_open(v, e);
}

/* Did the guest run until this move? Held memory that is only passed on was paused for other
 * reasons, and keeps the mark of the node that it first left. */
static bool ran_until_then(const struct vm_ctx *v, const char *source)
{
	return v->info.mark.state == MARK_HELD &&
	       (!source || strcmp(v->info.mark.source, source) == 0);
}

/* The guest may once have left this node by an earlier move. If that move's certificate is missing,
 * it is written now or never; then its record can go. */
static int close_old_record(const struct vm_ctx *v, struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct move old;
	int r;

	if (vm_settle(v->domain, v->o, &why) < 0)
		log_warning("%s: the move that it once left by cannot be settled: %s", v->domain,
			    why.text);
	r = move_file_read(v->domain, &old, e);
	if (r < 0 ||
	    (old.phase != MOVE_SENT && old.phase != MOVE_CERTIFIED && old.phase != MOVE_LOST_SIGHT))
		return r;
	return move_advance(&old, MOVE_EV_SETTLED, e);
}

/* What can wait until the guest runs; after an early hand-off it already does. */
static void note_arrival(struct vm_ctx *v)
{
	vm_identity_record(v);
	vm_plan_release(v);
	if (!v->o->gate)
		guest_tell_arrival(v->dom, v->o->downtime_ms);
	vm_config_give_back(v);
	history_note(v->o->instance, HISTORY_DUE);
}

int vm_migrate_from(const struct vm_opts *o, const char *source, struct ferry_error *e)
{
	struct handoff_taking *taking = handoff_take_begin(o, source);
	const bool early = taking != NULL; /* then handoff_take_end() resumes the guest */
	struct ferry_error why = FERRY_ERROR_INIT;
	struct vm_ctx v;
	int taken, r = vm_identify(&v, o, e);

	v.patience = o->deadline;
	if (r == 0)
		r = vm_ctx_connect(&v, e);
	while (r == 0 && v.info.run == VIRT_PAUSED_MOVING && !deadline_passed(o->deadline)) {
		deadline_sleep(o->deadline, ARRIVE_RETRY_MS);
		r = vm_ctx_connect(&v, e);
	}
	if (r == 0)
		r = check_arrived(&v, source, e);
	if (r == 0)
		r = close_old_record(&v, e);
	if (r == 0)
		step("arrived", "%s from %s", v.domain, source ? source : "?");
	if (r == 0 && ran_until_then(&v, source))
		v.where.downtime_ms = o->downtime_ms;
	taken = handoff_take_end(taking, &v, r == 0, &why);
	if (taken < 0 && r < 0)
		log_warning("%s: what was taken over for it is not given back: %s", v.domain,
			    why.text);
	else if (taken < 0)
		r = error_set(e, why.code, why.err, "%s", why.text);
	if (r == 0 && !early)
		r = run_behind_open_gate(&v, e);
	if (r == 0)
		note_arrival(&v);
	vm_ctx_clear(&v);
	return r;
}

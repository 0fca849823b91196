/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The early handoff: releasing the disk ahead of Pacemaker, and reversing a handoff. */
#include "lib/vm/storage/gate_handoff.h"

#include <errno.h>

#include "lib/drbd/drbd.h"
#include "lib/drbd_agent/actions.h"
#include "lib/drbd_agent/handoff_file.h"
#include "lib/fence/file.h"
#include "lib/gate/gate.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/vm/storage/gate_start.h"

/* Releasing the disk is downtime. After this time, the rest is left to Pacemaker's actions. */
#define RELEASE_TIMEOUT_MS 10000
#define BUSY_RETRY_MS 100

static struct gate_opts make_gate_opts(const struct vm_opts *opts, const char *domain,
				       struct ferry_deadline deadline)
{
	return (struct gate_opts){ .resource = opts->gate,
				   .domain = domain,
				   .hypervisor = opts->hypervisor,
				   .node = opts->node,
				   .deadline = deadline };
}

static int release_disk(const struct gate_opts *gate, const struct drbd_state *state,
			bool shares_ban, struct ferry_error *err)
{
	ferry_autoclose int lock = -1;
	/* Write the records first: a monitor may run at any moment. */
	int r = handoff_file_begin(HANDOFF_GATE, gate->resource, HANDOFF_RELEASED, err);

	if (r < 0)
		return r;
	r = handoff_file_begin(HANDOFF_DISK, gate->resource, HANDOFF_RELEASED, err);
	if (r < 0)
		return r;

	r = gate_close(gate, err);
	if (r < 0)
		return r;
	handoff_file_done(HANDOFF_GATE, gate->resource, HANDOFF_RELEASED);

	/*
	 * Lock only after closing the gate, whose flush may wait for a fence-peer handler that
	 * needs this lock.
	 */
	if (shares_ban) {
		lock = fence_file_lock_ban(gate->resource, gate->deadline, err);
		if (lock < 0)
			return lock;
	}
	r = drbd_secondary(state, gate->deadline, err);
	if (r < 0) {
		/*
		 * Promote again: DRBD 8.4 may have demoted only some of the volumes, and a guest
		 * that returns needs them all.
		 */
		if (state->nvolumes > 1)
			drbd_primary(state, gate->deadline, NULL);
		return r;
	}
	handoff_file_done(HANDOFF_DISK, gate->resource, HANDOFF_RELEASED);
	return 0;
}

int handoff_release(struct vm_ctx *vm, const struct drbd_state *state, struct ferry_error *err)
{
	const struct gate_opts gate =
		make_gate_opts(vm->opts, vm->domain,
			       deadline_min(vm->opts->deadline, RELEASE_TIMEOUT_MS));

	return release_disk(&gate, state, vm->conf.nhosts > 2, err);
}

bool handoff_was_released(const struct vm_opts *opts)
{
	return handoff_file_read(HANDOFF_GATE, opts->gate, NULL) == HANDOFF_RELEASED;
}

bool handoff_was_acquired(const struct vm_opts *opts)
{
	return handoff_file_read(HANDOFF_GATE, opts->gate, NULL) == HANDOFF_ACQUIRED ||
	       handoff_file_read(HANDOFF_DISK, opts->gate, NULL) == HANDOFF_ACQUIRED;
}

int handoff_undo(const struct vm_opts *opts, struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_min(opts->deadline, RELEASE_TIMEOUT_MS);
	const struct drbd_agent_opts disk = { .resource = opts->gate, .deadline = opts->deadline };
	const struct gate_opts gate = make_gate_opts(opts, opts->domain, opts->deadline);
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = 0;

	if (handoff_file_read(HANDOFF_GATE, opts->gate, NULL) == HANDOFF_ACQUIRED) {
		r = gate_close(&gate, err);
		if (r < 0)
			return r;
		handoff_file_end(HANDOFF_GATE, opts->gate);
	}
	/* If DRBD is busy although the gate is closed, some program is briefly probing it. */
	while ((r = drbd_agent_demote_unconfirmed(&disk, &cause)) == -EBUSY &&
	       gate_resource_state(opts->gate) != GATE_OPEN) {
		if (deadline_passed(deadline)) {
			log_warning("%s", cause.text);
			break;
		}
		error_clear(&cause);
		deadline_sleep(deadline, BUSY_RETRY_MS);
	}
	/*
	 * Two errors are harmless. -EBUSY: Pacemaker knows of the open gate, and the gate's own
	 * stop demotes the disk as well. -ENOENT: the disk has been stopped.
	 */
	if (r < 0 && r != -EBUSY && r != -ENOENT)
		return error_copy_as(err, -r, &cause);
	if (r == 0)
		trace_event("handoff-returned", "%s", opts->gate);
	return 0;
}

static int reopen_gate(const struct gate_opts *gate, struct ferry_error *err)
{
	struct drbd_state state;
	int r;

	if (handoff_file_read(HANDOFF_GATE, gate->resource, NULL) != HANDOFF_RELEASED)
		return 0;
	/*
	 * If Pacemaker has demoted the disk, or never promoted it, it will promote it and then open
	 * the gate.
	 */
	r = drbd_get_state(gate->resource, gate->deadline, &state, err);
	if (r < 0 || (state.role != DRBD_PRIMARY &&
		      handoff_file_read(HANDOFF_DISK, gate->resource, NULL) != HANDOFF_RELEASED))
		return r;
	trace_event("handoff-reversed", "%s", gate->resource);
	return gate_start(gate, err);
}

int handoff_take_back(const struct vm_opts *opts, struct ferry_deadline deadline,
		      struct ferry_error *err)
{
	const struct gate_opts gate = make_gate_opts(opts, NULL, deadline);

	return reopen_gate(&gate, err);
}

int handoff_reacquire(const struct vm_ctx *vm, struct ferry_error *err)
{
	const struct gate_opts gate = make_gate_opts(vm->opts, vm->domain, vm->opts->deadline);

	return reopen_gate(&gate, err);
}

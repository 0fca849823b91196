/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/storage/gate_handoff.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/cluster/cluster.h"
#include "lib/cluster/quorum.h"
#include "lib/disk/disk.h"
#include "lib/disk/handoff_file.h"
#include "lib/drbd/drbd.h"
#include "lib/gate/gate.h"
#include "lib/owner/disk.h"
#include "lib/storage/gate_start.h"
#include "lib/storage/storage.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"

#define GIVE_MS \
	10000 /* the guest is paused: what takes longer is left to Pacemaker and its time-outs */
#define TAKE_MS 20000
#define BUSY_MS 100

static struct gate_opts gate_of(const struct vm_opts *opts, const char *domain,
				struct ferry_deadline deadline)
{
	return (struct gate_opts){ .resource = opts->gate,
				   .domain = domain,
				   .hypervisor = opts->hypervisor,
				   .node = opts->node,
				   .deadline = deadline };
}

static bool stands(enum handoff h, const char *resource)
{
	return handoff_file_read(HANDOFF_GATE, resource, NULL) == h ||
	       handoff_file_read(HANDOFF_DISK, resource, NULL) == h;
}

void handoff_release(struct vm_ctx *vm, const struct drbd_state *state)
{
	const char *resource = vm->opts->gate;
	struct gate_opts g =
		gate_of(vm->opts, vm->domain, deadline_min(vm->opts->deadline, GIVE_MS));
	struct ferry_error why = FERRY_ERROR_INIT;
	/* The records first: a monitor may look at any moment. */
	int r = handoff_file_begin(HANDOFF_GATE, resource, HANDOFF_RELEASED, &why);

	if (r == 0)
		r = handoff_file_begin(HANDOFF_DISK, resource, HANDOFF_RELEASED, &why);
	if (r == 0)
		r = gate_close(&g, &why);
	if (r == 0)
		handoff_file_done(HANDOFF_GATE, resource, HANDOFF_RELEASED);
	if (r == 0) {
		r = drbd_secondary(state, g.deadline, &why);
		/* DRBD 8.4 demotes volume by volume. Do not leave some of them demoted: a guest
		 * that comes back could not write to all of its disks. */
		if (r < 0 && state->nvolumes > 1)
			drbd_primary(state, g.deadline, NULL);
	}
	if (r == 0)
		handoff_file_done(HANDOFF_DISK, resource, HANDOFF_RELEASED);
	trace_event(r == 0 ? "handoff-released" : "handoff-deferred", "%s%s%s", resource,
		    r == 0 ? "" : ": ", r == 0 ? "" : why.text);
}

struct taken {
	struct drbd_state disk; /* before its promotion */
	bool stamped;
	struct owner_record owner;
};

struct handoff_acquisition {
	struct bounded *child;
	struct disk_opts disk;
	const char *source;
	bool only_we; /* Pacemaker believes disk and gate active here, so only we can activate them
		       */
};

/* Can the node BY still give the disk back? If it is gone, only Pacemaker can recover the disk, and
 * it waits for this action to end. */
static bool is_had(const struct drbd_state *state, const char *by, struct ferry_deadline deadline)
{
	for (unsigned int i = 0; i < state->npeers;
	     i++) /* 8.4 has one peer, and may not know its name */
		if (state->peers[i].connected &&
		    (state->npeers == 1 ||
		     (by && cluster_host_is(state->peers[i].name, by, deadline))))
			return true;
	return drbd_any_peer_primary(state) ||
	       !state->initial_done; /* the last: DRBD has not reported its state yet */
}

/* Promote the disk here, once the node that has it has given it back. *ret_state: the state before
 * the promotion. */
static int await_disk(const struct handoff_acquisition *t, struct drbd_state *ret_state,
		      struct ferry_error *err)
{
	for (;;) {
		int r = disk_promote_early(&t->disk, ret_state, err);

		if (r != -ETIMEDOUT || !t->only_we ||
		    !is_had(ret_state, t->source, t->disk.deadline) ||
		    deadline_passed(t->disk.deadline))
			return r;
		error_clear(err);
		if (!ret_state->initial_done || !drbd_all_uptodate(ret_state) ||
		    drbd_any_peer_primary(ret_state))
			continue;
		/* The peer has given the disk back, but its replica has failed: this disk has all
		 * that was written. */
		r = disk_promote(&t->disk, err);
		if (r < 0)
			return r;
	}
}

/* Runs in the child process, and starts no further one. REPLY: struct taken. */
static int take_disk(void *arg, void *reply, struct ferry_error *err)
{
	const struct handoff_acquisition *t = arg;
	const char *resource = t->disk.resource;
	struct taken *taken = reply;
	struct drbd_state *s = &taken->disk;
	enum owner_state state;
	struct drbd_conf conf;
	bool quorate = false;
	int r = quorum_query(&quorate, err);

	bounded_inline_nested();
	if (r == 0 && !quorate)
		r = error_set(err, OCF_ERR_GENERIC, EHOSTDOWN, "this partition has no quorum");
	if (r == 0)
		r = await_disk(t, s, err);
	/* Record only a gate that we open. Pacemaker would never confirm a record for one already
	 * open, and the next stop would undo it. */
	if (r == 0 && gate_resource_state(resource) != GATE_OPEN)
		r = handoff_file_begin(HANDOFF_GATE, resource, HANDOFF_ACQUIRED, err);
	if (r == 0) {
		drbd_conf_from_state(s, &conf);
		r = gate_open(&conf, t->disk.deadline, err);
	}
	if (r < 0)
		return r;
	handoff_file_done(HANDOFF_GATE, resource, HANDOFF_ACQUIRED);
	/* Read the stamp here, because the parent would need another child for it. If that fails,
	 * the parent's own read reports the reason. */
	taken->stamped = owner_disk_read(conf.minors[0], t->disk.deadline, &state, &taken->owner,
					 NULL, 0, NULL) == 0 &&
			 state == OWNER_VALID;
	return 0;
}

struct handoff_acquisition *handoff_acquire_begin(const struct vm_opts *opts, const char *source)
{
	static const struct taken none;
	struct ferry_error why = FERRY_ERROR_INIT;
	struct handoff_acquisition *t = NULL;
	bool only_we = stands(HANDOFF_RELEASED, opts->gate);

	if (!opts->early_handoff && !only_we)
		return NULL;
	t = calloc(1, sizeof *t);
	if (t) {
		t->source = source;
		t->only_we = only_we;
		t->disk = (struct disk_opts){
			.resource = opts->gate,
			.deadline = only_we ? opts->deadline : deadline_min(opts->deadline, TAKE_MS)
		};
	}
	if (!t || bounded_begin("taking the disk over", take_disk, t, &none, sizeof none, &t->child,
				&why) < 0) {
		log_warning("%s: no early hand-off: %s", opts->gate, t ? why.text : "no memory");
		free(take_ptr(t));
	}
	return t;
}

/* Is the gate open with Pacemaker's knowledge, because a move was turned back? Then nothing had to
 * be taken. */
static bool was_open(const struct vm_opts *opts)
{
	return gate_resource_state(opts->gate) == GATE_OPEN &&
	       handoff_file_read(HANDOFF_GATE, opts->gate, NULL) != HANDOFF_ACQUIRED;
}

int handoff_acquire_end(struct handoff_acquisition *t, struct vm_ctx *vm, bool here,
			struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct taken taken = { .stamped = false };
	bool only_we;
	int r;

	if (!t)
		return 0;
	only_we = t->only_we;
	r = bounded_end(t->child, &taken, t->disk.deadline, &why);
	free(t);
	if (!here) /* if QEMU is here the gate stays open, whatever is wrong with the guest */
		return handoff_was_acquired(vm->opts) && virt_find_process(vm->domain, NULL) == 0
			       ? handoff_undo(vm->opts, err)
			       : 0;
	if (r == 0) {
		vm_ctx_set_drbd(vm, &taken.disk);
		vm->guest.owner = taken.stamped ? &taken.owner : NULL;
	} else if (was_open(vm->opts)) {
		error_clear(&why);
		r = storage_load(vm, &why);
	}
	if (r == 0)
		r = storage_resume_guest(vm, &why);
	vm->guest.owner = NULL;
	only_we |= r < 0 &&
		   was_open(vm->opts); /* Pacemaker does not start a gate that it believes open */
	trace_event(r == 0 ? "handoff-acquired" : "handoff-deferred", "%s%s%s", vm->opts->gate,
		    r == 0 ? "" : ": ", r == 0 ? "" : why.text);
	return r == 0 || !only_we ? 0
				  : error_set(err, why.code, -r,
					      "'%s' has come back and cannot be let run, which "
					      "Pacemaker would not do either, for it believes disk "
					      "and gate here as they were: %s",
					      vm->domain, why.text);
}

bool handoff_was_acquired(const struct vm_opts *opts)
{
	return stands(HANDOFF_ACQUIRED, opts->gate);
}

int handoff_undo(const struct vm_opts *opts, struct ferry_error *err)
{
	const struct ferry_deadline until = deadline_min(opts->deadline, GIVE_MS);
	const struct disk_opts disk = { .resource = opts->gate, .deadline = opts->deadline };
	const struct gate_opts g = gate_of(opts, opts->domain, opts->deadline);
	struct ferry_error why = FERRY_ERROR_INIT;
	int r = 0;

	if (handoff_file_read(HANDOFF_GATE, opts->gate, NULL) == HANDOFF_ACQUIRED) {
		r = gate_close(&g, err);
		if (r < 0)
			return r;
		handoff_file_end(HANDOFF_GATE, opts->gate);
	}
	/* If DRBD is busy although the gate is closed, some program is only looking at its device
	 * for a moment. */
	while ((r = disk_demote_unconfirmed(&disk, &why)) == -EBUSY &&
	       gate_resource_state(opts->gate) != GATE_OPEN) {
		if (deadline_passed(until)) {
			log_warning("%s", why.text);
			break;
		}
		error_clear(&why);
		deadline_sleep(until, BUSY_MS);
	}
	/* Two errors are harmless. -EBUSY: Pacemaker knows of the open gate, and the gate's own
	 * stop demotes the disk as well. -ENOENT: the disk has been stopped. */
	if (r < 0 && r != -EBUSY && r != -ENOENT)
		return error_set(err, why.code, -r, "%s", why.text);
	if (r == 0)
		trace_event("handoff-returned", "%s", opts->gate);
	return 0;
}

int handoff_reacquire(const struct vm_ctx *vm, struct ferry_error *err)
{
	const struct gate_opts g = gate_of(vm->opts, vm->domain, vm->opts->deadline);
	struct drbd_state state;
	int r;

	if (handoff_file_read(HANDOFF_GATE, vm->opts->gate, NULL) != HANDOFF_RELEASED)
		return 0;
	/* If Pacemaker has demoted the disk, or never promoted it, it will promote it and then open
	 * the gate. */
	r = drbd_get_state(vm->opts->gate, vm->opts->deadline, &state, err);
	if (r < 0 || (state.role != DRBD_PRIMARY &&
		      handoff_file_read(HANDOFF_DISK, vm->opts->gate, NULL) != HANDOFF_RELEASED))
		return r;
	trace_event("handoff-reversed", "%s", vm->opts->gate);
	return gate_start(&g, err);
}

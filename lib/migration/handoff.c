/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/migration/handoff.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/disk/disk.h"
#include "lib/agent/gate.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/bounded.h"
#include "lib/cluster/cluster.h"
#include "lib/gate/device.h"
#include "lib/drbd/drbd.h"
#include "lib/disk/handoff_file.h"
#include "lib/util/proc.h"
#include "lib/cluster/quorum.h"
#include "lib/owner/disk.h"
#include "lib/util/ocf.h"

#define GIVE_MS \
	10000 /* the guest is paused: what takes longer is left to Pacemaker and its time-outs */
#define TAKE_MS 20000
#define BUSY_MS 100

static struct gate_opts gate_of(const struct vm_opts *o, const char *domain,
				struct ferry_deadline d)
{
	return (struct gate_opts){ .resource = o->gate,
				   .domain = domain,
				   .hypervisor = o->hypervisor,
				   .node = o->node,
				   .deadline = d };
}

static bool stands(enum handoff h, const char *resource)
{
	return handoff_file_read(HANDOFF_GATE, resource, NULL) == h ||
	       handoff_file_read(HANDOFF_DISK, resource, NULL) == h;
}

bool handoff_wanted(const struct vm_opts *o)
{
	return o->gate && o->early_handoff && !handoff_took(o);
}

void handoff_give(struct vm_ctx *v, const struct drbd_state *s)
{
	const char *resource = v->o->gate;
	struct gate_opts g = gate_of(v->o, v->domain, deadline_min(v->o->deadline, GIVE_MS));
	struct ferry_error why = FERRY_ERROR_INIT;
	/* The records first: a monitor may look at any moment. */
	int r = handoff_file_begin(HANDOFF_GATE, resource, HANDOFF_GAVE, &why);

	if (r == 0)
		r = handoff_file_begin(HANDOFF_DISK, resource, HANDOFF_GAVE, &why);
	if (r == 0)
		r = gate_shut(&g, &why);
	if (r == 0)
		handoff_file_done(HANDOFF_GATE, resource, HANDOFF_GAVE);
	if (r == 0) {
		r = drbd_secondary(s, g.deadline, &why);
		/* DRBD 8.4 demotes volume by volume. Do not leave some of them demoted: a guest
		 * that comes back could not write to all of its disks. */
		if (r < 0 && s->nvolumes > 1)
			drbd_primary(s, g.deadline, NULL);
	}
	if (r == 0)
		handoff_file_done(HANDOFF_DISK, resource, HANDOFF_GAVE);
	step(r == 0 ? "handed-off" : "handoff-left", "%s%s%s", resource, r == 0 ? "" : ": ",
	     r == 0 ? "" : why.text);
}

struct taken {
	struct drbd_state disk; /* before its promotion */
	bool stamped;
	struct stamp stamp;
};

struct handoff_taking {
	struct bounded *child;
	struct disk_opts disk;
	const char *source;
	bool only_we; /* Pacemaker believes disk and gate active here, so only we can activate them
		       */
};

/* Can the node BY still give the disk back? If it is gone, only Pacemaker can recover the disk, and
 * it waits for this action to end. */
static bool is_had(const struct drbd_state *s, const char *by, struct ferry_deadline d)
{
	for (unsigned int i = 0; i < s->npeers;
	     i++) /* 8.4 has one peer, and may not know its name */
		if (s->peers[i].connected &&
		    (s->npeers == 1 || (by && cluster_host_is(s->peers[i].name, by, d))))
			return true;
	return drbd_any_peer_primary(s) ||
	       !s->initial_done; /* the last: DRBD has not reported its state yet */
}

/* Promote the disk here, once the node that has it has given it back. *ret_state: the state before
 * the promotion. */
static int await_disk(const struct handoff_taking *t, struct drbd_state *ret_state,
		      struct ferry_error *e)
{
	for (;;) {
		int r = disk_succeed(&t->disk, ret_state, e);

		if (r != -ETIMEDOUT || !t->only_we ||
		    !is_had(ret_state, t->source, t->disk.deadline) ||
		    deadline_passed(t->disk.deadline))
			return r;
		error_clear(e);
		if (!ret_state->initial_done || !drbd_all_uptodate(ret_state) ||
		    drbd_any_peer_primary(ret_state))
			continue;
		/* The peer has given the disk back, but its replica has failed: this disk has all
		 * that was written. */
		r = disk_promote(&t->disk, e);
		if (r < 0)
			return r;
	}
}

/* Runs in the child process, and starts no further one. REPLY: struct taken. */
static int take_disk(void *arg, void *reply, struct ferry_error *e)
{
	const struct handoff_taking *t = arg;
	const char *resource = t->disk.resource;
	struct taken *taken = reply;
	struct drbd_state *s = &taken->disk;
	enum stamp_state state;
	struct drbd_conf c;
	bool quorate = false;
	int r = quorum_ask(&quorate, e);

	bounded_suffices();
	if (r == 0 && !quorate)
		r = error_set(e, OCF_ERR_GENERIC, EHOSTDOWN, "this partition has no quorum");
	if (r == 0)
		r = await_disk(t, s, e);
	/* Record only a gate that we open. Pacemaker would never confirm a record for one already
	 * open, and the next stop would undo it. */
	if (r == 0 && dm_gate_all(resource) != GATE_OPEN)
		r = handoff_file_begin(HANDOFF_GATE, resource, HANDOFF_TOOK, e);
	if (r == 0) {
		drbd_conf_as_up(s, &c);
		r = gate_bring_open(&c, t->disk.deadline, e);
	}
	if (r < 0)
		return r;
	handoff_file_done(HANDOFF_GATE, resource, HANDOFF_TOOK);
	/* Read the stamp here, because the parent would need another child for it. If that fails,
	 * the parent's own read reports the reason. */
	taken->stamped = stamp_read(c.minors[0], t->disk.deadline, &state, &taken->stamp, NULL, 0,
				    NULL) == 0 &&
			 state == STAMP_VALID;
	return 0;
}

struct handoff_taking *handoff_take_begin(const struct vm_opts *o, const char *source)
{
	static const struct taken none;
	struct ferry_error why = FERRY_ERROR_INIT;
	struct handoff_taking *t = NULL;
	bool only_we = o->gate && stands(HANDOFF_GAVE, o->gate);

	if (!o->gate || (!o->early_handoff && !only_we))
		return NULL;
	t = calloc(1, sizeof *t);
	if (t) {
		t->source = source;
		t->only_we = only_we;
		t->disk = (struct disk_opts){
			.resource = o->gate,
			.deadline = only_we ? o->deadline : deadline_min(o->deadline, TAKE_MS)
		};
	}
	if (!t || bounded_begin("taking the disk over", take_disk, t, &none, sizeof none, &t->child,
				&why) < 0) {
		log_warning("%s: no early hand-off: %s", o->gate, t ? why.text : "no memory");
		free(take_ptr(t));
	}
	return t;
}

/* Is the gate open with Pacemaker's knowledge, because a move was turned back? Then nothing had to
 * be taken. */
static bool was_open(const struct vm_opts *o)
{
	return dm_gate_all(o->gate) == GATE_OPEN &&
	       handoff_file_read(HANDOFF_GATE, o->gate, NULL) != HANDOFF_TOOK;
}

int handoff_take_end(struct handoff_taking *t, struct vm_ctx *v, bool here, struct ferry_error *e)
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
		return handoff_took(v->o) && proc_find_qemu(v->domain, NULL) == 0
			       ? handoff_undo(v->o, e)
			       : 0;
	if (r == 0) {
		vm_ctx_disk_is(v, &taken.disk);
		v->where.stamp = taken.stamped ? &taken.stamp : NULL;
	} else if (was_open(v->o)) {
		error_clear(&why);
		r = vm_ctx_disk(v, &why);
	}
	if (r == 0)
		r = vm_run_if_open(v, &why);
	v->where.stamp = NULL;
	only_we |=
		r < 0 && was_open(v->o); /* Pacemaker does not start a gate that it believes open */
	step(r == 0 ? "taken-over" : "handoff-left", "%s%s%s", v->o->gate, r == 0 ? "" : ": ",
	     r == 0 ? "" : why.text);
	return r == 0 || !only_we ? 0
				  : error_set(e, why.code, -r,
					      "'%s' has come back and cannot be let run, which "
					      "Pacemaker would not do either, for it believes disk "
					      "and gate here as they were: %s",
					      v->domain, why.text);
}

bool handoff_took(const struct vm_opts *o)
{
	return o->gate && stands(HANDOFF_TOOK, o->gate);
}

int handoff_undo(const struct vm_opts *o, struct ferry_error *e)
{
	const struct ferry_deadline until = deadline_min(o->deadline, GIVE_MS);
	const struct disk_opts disk = { .resource = o->gate, .deadline = o->deadline };
	const struct gate_opts g = gate_of(o, o->domain, o->deadline);
	struct ferry_error why = FERRY_ERROR_INIT;
	int r = 0;

	if (handoff_file_read(HANDOFF_GATE, o->gate, NULL) == HANDOFF_TOOK) {
		r = gate_shut(&g, e);
		if (r < 0)
			return r;
		handoff_file_end(HANDOFF_GATE, o->gate);
	}
	/* If DRBD is busy although the gate is closed, some program is only looking at its device
	 * for a moment. */
	while ((r = disk_give_back(&disk, &why)) == -EBUSY && dm_gate_all(o->gate) != GATE_OPEN) {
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
		return error_set(e, why.code, -r, "%s", why.text);
	if (r == 0)
		step("handed-back", "%s", o->gate);
	return 0;
}

int handoff_take_back(const struct vm_ctx *v, struct ferry_error *e)
{
	const struct gate_opts g = gate_of(v->o, v->domain, v->o->deadline);
	struct drbd_state s;
	int r;

	if (!v->o->gate || handoff_file_read(HANDOFF_GATE, v->o->gate, NULL) != HANDOFF_GAVE)
		return 0;
	/* If Pacemaker has demoted the disk, or never promoted it, it will promote it and then open
	 * the gate. */
	r = drbd_state_now(v->o->gate, v->o->deadline, &s, e);
	if (r < 0 || (s.role != DRBD_PRIMARY &&
		      handoff_file_read(HANDOFF_DISK, v->o->gate, NULL) != HANDOFF_GAVE))
		return r;
	step("handoff-turned-back", "%s", v->o->gate);
	return gate_open(&g, e);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The early handoff: demote and promote DRBD ahead of Pacemaker. */
#include "lib/storage/gate_handoff.h"

#include <errno.h>
#include <glib.h>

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

/* This is downtime: whatever takes longer is left to Pacemaker's own actions. */
#define RELEASE_TIMEOUT_MS 10000
#define ACQUIRE_TIMEOUT_MS 20000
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

static bool handoff_in_state(enum handoff state, const char *resource)
{
	return handoff_file_read(HANDOFF_GATE, resource, NULL) == state ||
	       handoff_file_read(HANDOFF_DISK, resource, NULL) == state;
}

static int release_disk(const struct gate_opts *gate, const struct drbd_state *state,
			struct ferry_error *err)
{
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

	r = drbd_secondary(state, gate->deadline, err);
	if (r < 0) {
		/* DRBD 8.4 demotes volume by volume, and a guest that returns needs them all. */
		if (state->nvolumes > 1)
			drbd_primary(state, gate->deadline, NULL);
		return r;
	}
	handoff_file_done(HANDOFF_DISK, gate->resource, HANDOFF_RELEASED);
	return 0;
}

void handoff_release(struct vm_ctx *vm, const struct drbd_state *state)
{
	const struct gate_opts gate =
		make_gate_opts(vm->opts, vm->domain,
			       deadline_min(vm->opts->deadline, RELEASE_TIMEOUT_MS));
	struct ferry_error err = FERRY_ERROR_INIT;

	if (release_disk(&gate, state, &err) < 0)
		trace_event("handoff-deferred", "%s: %s", gate.resource, err.text);
	else
		trace_event("handoff-released", "%s", gate.resource);
}

/* The reply of the child that promotes. */
struct acquired {
	struct drbd_state disk; /* before its promotion */
	bool has_owner;
	struct owner_record owner;
};

struct handoff_acquisition {
	struct bounded *child;
	struct disk_opts disk;
	const char *source;
	/*
	 * Pacemaker believes that disk and gate are active on this node, and will not start them.
	 */
	bool must_promote;
};

/*
 * Whether SOURCE can still release the disk; assumed until DRBD has reported its state. If that
 * node is gone, only Pacemaker can recover the disk, and it waits for this action to end.
 */
static bool peer_is_connected(const struct drbd_state *state, const char *source,
			      struct ferry_deadline deadline)
{
	for (unsigned int i = 0; i < state->npeers; i++) {
		if (!state->peers[i].connected)
			continue;
		/* DRBD 8.4 has only one peer, and does not report its name. */
		if (state->npeers == 1 ||
		    (source && cluster_host_is(state->peers[i].name, source, deadline)))
			return true;
	}
	return drbd_any_peer_primary(state) || !state->initial_done;
}

/* Promote once the peer has demoted. *RET_STATE is the state before the promotion. */
static int promote_when_released(const struct handoff_acquisition *acquisition,
				 struct drbd_state *ret_state, struct ferry_error *err)
{
	for (;;) {
		int r = disk_promote_early(&acquisition->disk, ret_state, err);

		if (r != -ETIMEDOUT || !acquisition->must_promote ||
		    !peer_is_connected(ret_state, acquisition->source,
				       acquisition->disk.deadline) ||
		    deadline_passed(acquisition->disk.deadline))
			return r;
		error_clear(err);
		if (!ret_state->initial_done || !drbd_all_uptodate(ret_state) ||
		    drbd_any_peer_primary(ret_state))
			continue;
		/* The peer has demoted, but its disk has failed. Ours has all writes. */
		r = disk_promote(&acquisition->disk, err);
		if (r < 0)
			return r;
	}
}

/* Runs in the child, and forks no other. REPLY is a struct acquired. */
static int acquire_disk(void *arg, void *reply, struct ferry_error *err)
{
	const struct handoff_acquisition *acquisition = arg;
	const char *resource = acquisition->disk.resource;
	struct acquired *acquired = reply;
	enum owner_state state;
	struct drbd_conf conf;
	bool quorate = false;
	int r = quorum_query(&quorate, err);

	bounded_inline_nested();
	if (r < 0)
		return r;
	if (!quorate)
		return error_set(err, OCF_ERR_GENERIC, EHOSTDOWN, "this partition has no quorum");
	r = promote_when_released(acquisition, &acquired->disk, err);
	if (r < 0)
		return r;

	/*
	 * Record only a gate that we open. Pacemaker would never confirm the record of one that is
	 * already open, and the next stop would close it.
	 */
	if (gate_resource_state(resource) != GATE_OPEN) {
		r = handoff_file_begin(HANDOFF_GATE, resource, HANDOFF_ACQUIRED, err);
		if (r < 0)
			return r;
	}
	drbd_conf_from_state(&acquired->disk, &conf);
	r = gate_open(&conf, acquisition->disk.deadline, err);
	if (r < 0)
		return r;
	handoff_file_done(HANDOFF_GATE, resource, HANDOFF_ACQUIRED);

	/* This saves the parent another child. If it fails, the parent's own read reports why. */
	acquired->has_owner = owner_disk_read(conf.minors[0], acquisition->disk.deadline, &state,
					      &acquired->owner, NULL, 0, NULL) == 0 &&
			      state == OWNER_VALID;
	return 0;
}

struct handoff_acquisition *handoff_acquire_begin(const struct vm_opts *opts, const char *source)
{
	static const struct acquired none;
	struct ferry_error cause = FERRY_ERROR_INIT;
	ferry_autofree struct handoff_acquisition *acquisition = NULL;
	bool must_promote = handoff_in_state(HANDOFF_RELEASED, opts->gate);

	if (!opts->early_handoff && !must_promote)
		return NULL;
	acquisition = g_new0(struct handoff_acquisition, 1);
	acquisition->source = source;
	acquisition->must_promote = must_promote;
	acquisition->disk.resource = opts->gate;
	acquisition->disk.deadline =
		must_promote ? opts->deadline : deadline_min(opts->deadline, ACQUIRE_TIMEOUT_MS);
	if (bounded_begin("early promotion", acquire_disk, acquisition, &none, sizeof none,
			  &acquisition->child, &cause) < 0) {
		log_warning("%s: no early handoff: %s", opts->gate, cause.text);
		return NULL;
	}
	return take_ptr(acquisition);
}

/* Whether Pacemaker knows that the gate is open, as after a reversed migration. */
static bool gate_open_confirmed(const struct vm_opts *opts)
{
	return gate_resource_state(opts->gate) == GATE_OPEN &&
	       handoff_file_read(HANDOFF_GATE, opts->gate, NULL) != HANDOFF_ACQUIRED;
}

int handoff_acquire_end(struct handoff_acquisition *acquisition, struct vm_ctx *vm, bool arrived,
			struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct acquired acquired = { .has_owner = false };
	bool must_promote;
	int r;

	if (!acquisition)
		return 0;
	must_promote = acquisition->must_promote;
	r = bounded_end(acquisition->child, &acquired, acquisition->disk.deadline, &cause);
	free(acquisition);
	if (!arrived) {
		/* While QEMU exists the gate stays open, whatever is wrong with the guest. */
		if (!handoff_was_acquired(vm->opts) || virt_find_process(vm->domain, NULL) != 0)
			return 0;
		return handoff_undo(vm->opts, err);
	}

	if (r == 0) {
		vm_ctx_set_drbd(vm, &acquired.disk);
		vm->guest.owner = acquired.has_owner ? &acquired.owner : NULL;
	} else if (gate_open_confirmed(vm->opts)) {
		error_clear(&cause);
		r = storage_load(vm, &cause);
	}
	if (r == 0)
		r = storage_resume_guest(vm, &cause);
	vm->guest.owner = NULL;
	if (r == 0) {
		trace_event("handoff-acquired", "%s", vm->opts->gate);
		return 0;
	}

	/* Pacemaker does not start a gate that it believes open. */
	must_promote |= gate_open_confirmed(vm->opts);
	trace_event("handoff-deferred", "%s: %s", vm->opts->gate, cause.text);
	if (!must_promote)
		return 0;
	return error_set(err, cause.code, -r, "%s: cannot resume after a reversed migration: %s",
			 vm->domain, cause.text);
}

bool handoff_was_acquired(const struct vm_opts *opts)
{
	return handoff_in_state(HANDOFF_ACQUIRED, opts->gate);
}

int handoff_undo(const struct vm_opts *opts, struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_min(opts->deadline, RELEASE_TIMEOUT_MS);
	const struct disk_opts disk = { .resource = opts->gate, .deadline = opts->deadline };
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
	while ((r = disk_demote_unconfirmed(&disk, &cause)) == -EBUSY &&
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
		return error_set(err, cause.code, -r, "%s", cause.text);
	if (r == 0)
		trace_event("handoff-returned", "%s", opts->gate);
	return 0;
}

int handoff_reacquire(const struct vm_ctx *vm, struct ferry_error *err)
{
	const struct gate_opts gate = make_gate_opts(vm->opts, vm->domain, vm->opts->deadline);
	struct drbd_state state;
	int r;

	if (handoff_file_read(HANDOFF_GATE, vm->opts->gate, NULL) != HANDOFF_RELEASED)
		return 0;
	/*
	 * If Pacemaker has demoted the disk, or never promoted it, it will promote it and then open
	 * the gate.
	 */
	r = drbd_get_state(vm->opts->gate, vm->opts->deadline, &state, err);
	if (r < 0 || (state.role != DRBD_PRIMARY &&
		      handoff_file_read(HANDOFF_DISK, vm->opts->gate, NULL) != HANDOFF_RELEASED))
		return r;
	trace_event("handoff-reversed", "%s", vm->opts->gate);
	return gate_start(&gate, err);
}

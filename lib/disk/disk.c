/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/disk/disk.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/cluster/cluster.h"
#include "lib/disk/dual_primary.h"
#include "lib/disk/handoff_file.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd/files.h"
#include "lib/gate/gate.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

/* How long a start waits for a peer whose node is a member of the cluster: if it connects now, DRBD
 * asks for no fencing, and both nodes come up with equal scores. */
#define CONNECT_MS 10000
/* And for a short resync to this disk, as after a node's restart. */
#define SYNC_MS 10000
/* While a stop waits for a guest to leave, it keeps a fifth of its time in reserve, at most this.
 */
#define LEAVE_SHARE 5
#define LEAVE_MAX_MS 15000
#define LEAVE_POLL_MS 200
/* Then it waits at most this long until the node that the guest has returned to takes the disk. */
#define TAKEN_MS 5000

/* Every disk has finished attaching. */
static bool is_attached(const struct drbd_state *state, void *arg)
{
	const struct drbd_conf *conf = arg;

	for (unsigned int i = 0; i < state->nvolumes; i++)
		if (state->volumes[i].disk == DRBD_ATTACHING ||
		    state->volumes[i].disk == DRBD_NEGOTIATING)
			return false;
	return state->nvolumes == conf->nvolumes;
}

/* All peers are connected, and it is decided who resyncs from whom. */
static bool is_settled(const struct drbd_state *state, void *arg)
{
	(void)arg;
	for (unsigned int i = 0; i < state->npeers; i++) {
		const struct drbd_peer *p = &state->peers[i];

		if (!p->connected)
			return false;
		for (unsigned int v = 0; v < p->nvolumes; v++)
			if (strcmp(p->volumes[v].replication, "Off") == 0 ||
			    strncmp(p->volumes[v].replication, "WF", 2) == 0)
				return false;
	}
	return state->npeers > 0;
}

static bool is_in_sync(const struct drbd_state *state, void *arg)
{
	(void)arg;
	return !state->exists || !drbd_is_sync_target(state);
}

static bool is_open(enum gate_state s)
{
	return s == GATE_OPEN || s == GATE_OPEN_SUSPENDED || s == GATE_OPEN_LOADED;
}

static int make_gates(const struct disk_opts *opts, const struct drbd_conf *conf,
		      struct ferry_error *err)
{
	struct gate_device gates[DRBD_MAX_VOLUMES];
	struct gate_info info;
	unsigned int n = 0;
	int r = gate_list_configured(conf, gates, &n, err);

	for (unsigned int i = 0; r == 0 && i < n; i++) {
		r = gate_get_info(&gates[i], &info, err);
		/* An open gate belongs to the gate agent: the disk is being restarted in place,
		 * under a running guest. */
		if (r == 0 && !is_open(info.state))
			r = gate_set_state(&gates[i], GATE_WANT_CLOSED, opts->deadline, err);
	}
	return r;
}

/* A resource that is up already is left as it is if its files have become invalid. */
static int configure(const struct disk_opts *opts, struct drbd_conf *conf, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct drbd_state state;
	int r = drbd_get_state(opts->resource, opts->deadline, &state, err);

	if (r < 0)
		return r;
	if (!state.exists)
		drbd_snapshot_remove(opts->resource);
	r = drbd_snapshot_update(opts->resource, opts->deadline, &why);
	if (drbd_snapshot_read(opts->resource, conf) < 0)
		return r < 0 ? error_set(err, why.code, -r, "%s", why.text) : -EIO;
	if (r < 0) {
		log_warning("%s keeps its last valid configuration: %s", opts->resource, why.text);
		return disk_check_host(opts, conf, err);
	}
	r = disk_check_host(opts, conf, err);
	return r < 0 ? r : drbd_up(opts->resource, opts->deadline, err);
}

static int bring_up(const struct disk_opts *opts, struct drbd_conf *conf, struct ferry_error *err)
{
	struct drbd_state state;
	int r = drbd_load_module(opts->deadline, err);

	if (r == 0)
		r = configure(opts, conf, err);
	if (r < 0)
		return r;
	r = drbd_wait(opts->resource, is_attached, conf, opts->deadline, &state, err);
	if (r < 0)
		error_context(err, "attaching the disks of '%s'", opts->resource);
	if (r == 0)
		r = disk_check(&state, err);
	return r == 0 ? drbd_snapshot_register(&state, err) : r;
}

int disk_start(const struct disk_opts *opts, struct ferry_error *err)
{
	struct drbd_state state;
	struct drbd_conf conf;
	int r = bring_up(opts, &conf, err);

	/* A guest that may be moved between two Primaries uses DRBD's own devices, not gates. */
	if (r == 0 && !opts->during_migration)
		r = make_gates(opts, &conf, err);
	if (r < 0)
		return r;
	if (opts->during_migration)
		disk_dual_reset(opts);
	if (drbd_wait(opts->resource, is_settled, NULL,
		      deadline_min(opts->deadline,
				   disk_peer_is_member(opts, &conf) ? CONNECT_MS : 0),
		      &state, NULL) < 0) {
		log_info("%s: the peer is not connected", opts->resource);
		r = drbd_get_state(opts->resource, opts->deadline, &state, err);
		if (r < 0)
			return r;
	}
	/* Without this wait the disk would not be offered for promotion before the next monitor,
	 * which would delay a fail-over. */
	if (drbd_is_sync_target(&state))
		drbd_wait(opts->resource, is_in_sync, NULL, deadline_min(opts->deadline, SYNC_MS),
			  &state, NULL);
	trace_event("disk-started", "%s", opts->resource);
	if (opts->instance)
		cluster_invalidate_promotion(opts->instance);
	disk_update_score(opts, &state, "");
	return 0;
}

/*
 * A closed gate leads nowhere, so one that a held guest's QEMU still has open may stay: the guest
 * loses nothing when DRBD goes down, but a failed stop would get this node fenced. The next start
 * finds the gate, the next stop removes it. The stop fails only for an open gate that is in use.
 */
static int remove_gate(const struct disk_opts *opts, const struct gate_device *gate,
		       struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct gate_info info;
	int r = gate_get_info(gate, &info, err);

	if (r < 0)
		return r;
	if (is_open(info.state) && info.open_count > 0)
		return error_set(err, OCF_ERR_GENERIC, EBUSY,
				 "the gate %s is open and in use: stop the gate's resource first, "
				 "or: ferry-gate close --drbd-resource %s --domain GUEST",
				 gate->name, opts->resource);
	if (info.state == GATE_FOREIGN) {
		log_warning("%s is not Ferry's, and stays: %s", gate->name, info.why);
		return 0;
	}
	if (info.state != GATE_ABSENT && info.open_count > 0) {
		log_info("the gate %s is in use by a guest that is held here, and stays, closed",
			 gate->name);
		return gate_set_state(gate, GATE_WANT_CLOSED, opts->deadline, err);
	}
	/* If it still leads to the disk, DRBD refuses to go down. */
	if (gate_set_state(gate, GATE_WANT_ABSENT, opts->deadline, &why) < 0)
		log_warning("%s", why.text);
	return 0;
}

static bool is_taken(const struct drbd_state *state, void *arg)
{
	bool connected = false;

	(void)arg;
	for (unsigned int i = 0; i < state->npeers; i++)
		connected |= state->peers[i].connected;
	return !state->exists || !connected || drbd_any_peer_primary(state);
}

/*
 * Pacemaker may not know yet that an early hand-off has promoted this disk. If the node goes to
 * standby in that moment, Pacemaker stops the disk while the guest is still being stopped or moved
 * away. So wait until the guest's own actions have closed the gate and demoted the disk: a failed
 * stop would get the node fenced, and lose the guest's memory.
 */
static void await_leave(const struct disk_opts *opts)
{
	struct ferry_deadline patience =
		deadline_reserve(opts->deadline, LEAVE_SHARE, LEAVE_MAX_MS);
	struct drbd_state state;
	bool told = false;

	while (handoff_file_read(HANDOFF_DISK, opts->resource, NULL) == HANDOFF_ACQUIRED &&
	       !deadline_passed(patience) &&
	       drbd_get_state(opts->resource, patience, &state, NULL) == 0 &&
	       state.role == DRBD_PRIMARY) {
		if (!told)
			trace_event("guest-release-awaited", "%s", opts->resource);
		told = true;
		deadline_sleep(patience, LEAVE_POLL_MS);
	}
	/* A guest that has moved back stays paused until its disk there is Primary. It is promoted
	 * ahead of Pacemaker only while this node is connected. */
	if (told)
		drbd_wait(opts->resource, is_taken, NULL, deadline_min(patience, TAKEN_MS), &state,
			  NULL);
}

int disk_stop(const struct disk_opts *opts, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct gate_device gates[DRBD_MAX_VOLUMES];
	unsigned int n = 0;
	int r;

	await_leave(opts);
	r = gate_list(opts->resource, gates, DRBD_MAX_VOLUMES, &n, &why);
	/* A kernel without device-mapper has no gate. */
	if (r < 0 && why.code != OCF_ERR_INSTALLED)
		return error_set(err, why.code, -r, "%s", why.text);
	r = 0;
	for (unsigned int i = 0; r == 0 && i < n; i++)
		r = remove_gate(opts, &gates[i], err);
	if (r == 0)
		r = drbd_down(opts->resource, opts->deadline, err);
	if (r < 0)
		return r;
	drbd_snapshot_remove(opts->resource);
	handoff_file_end(HANDOFF_DISK, opts->resource);
	if (opts->during_migration)
		disk_dual_reset(opts);
	if (opts->instance)
		cluster_invalidate_promotion(opts->instance);
	disk_set_score(opts, -1);
	disk_report_redundancy(opts, NULL);
	trace_event("disk-stopped", "%s", opts->resource);
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/disk/disk.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/disk/dual_primary.h"
#include "lib/util/log.h"
#include "lib/cluster/cluster.h"
#include "lib/gate/device.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd/files.h"
#include "lib/disk/handoff_file.h"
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
static bool is_attached(const struct drbd_state *s, void *arg)
{
	const struct drbd_conf *c = arg;

	for (unsigned int i = 0; i < s->nvolumes; i++)
		if (s->volumes[i].disk == DRBD_ATTACHING || s->volumes[i].disk == DRBD_NEGOTIATING)
			return false;
	return s->nvolumes == c->nvolumes;
}

/* All peers are connected, and it is decided who resyncs from whom. */
static bool is_settled(const struct drbd_state *s, void *arg)
{
	(void)arg;
	for (unsigned int i = 0; i < s->npeers; i++) {
		const struct drbd_peer *p = &s->peers[i];

		if (!p->connected)
			return false;
		for (unsigned int v = 0; v < p->nvolumes; v++)
			if (strcmp(p->volumes[v].replication, "Off") == 0 ||
			    strncmp(p->volumes[v].replication, "WF", 2) == 0)
				return false;
	}
	return s->npeers > 0;
}

static bool is_in_sync(const struct drbd_state *s, void *arg)
{
	(void)arg;
	return !s->exists || !drbd_resync_to_here(s);
}

static bool is_open(enum gate_state s)
{
	return s == GATE_OPEN || s == GATE_OPEN_SUSPENDED || s == GATE_OPEN_LOADED;
}

static int make_gates(const struct disk_opts *o, const struct drbd_conf *c, struct ferry_error *e)
{
	struct dm_gate gates[DRBD_MAX_VOLUMES];
	struct dm_seen seen;
	unsigned int n = 0;
	int r = drbd_gates(c, gates, &n, e);

	for (unsigned int i = 0; r == 0 && i < n; i++) {
		r = dm_gate_look(&gates[i], &seen, e);
		/* An open gate belongs to the gate agent: the disk is being restarted in place,
		 * under a running guest. */
		if (r == 0 && !is_open(seen.state))
			r = dm_gate_bring(&gates[i], GATE_WANT_CLOSED, o->deadline, e);
	}
	return r;
}

/* A resource that is up already is left as it is if its files have become invalid. */
static int configure(const struct disk_opts *o, struct drbd_conf *c, struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct drbd_state s;
	int r = drbd_state_now(o->resource, o->deadline, &s, e);

	if (r < 0)
		return r;
	if (!s.exists)
		drbd_snapshot_remove(o->resource);
	r = drbd_snapshot_update(o->resource, o->deadline, &why);
	if (drbd_snapshot_read(o->resource, c) < 0)
		return r < 0 ? error_set(e, why.code, -r, "%s", why.text) : -EIO;
	if (r < 0) {
		log_warning("%s keeps its last valid configuration: %s", o->resource, why.text);
		return disk_check_host(o, c, e);
	}
	r = disk_check_host(o, c, e);
	return r < 0 ? r : drbd_up(o->resource, o->deadline, e);
}

static int bring_up(const struct disk_opts *o, struct drbd_conf *c, struct ferry_error *e)
{
	struct drbd_state s;
	int r = drbd_load_module(o->deadline, e);

	if (r == 0)
		r = configure(o, c, e);
	if (r < 0)
		return r;
	r = drbd_wait(o->resource, is_attached, c, o->deadline, &s, e);
	if (r < 0)
		error_context(e, "attaching the disks of '%s'", o->resource);
	if (r == 0)
		r = disk_check(&s, e);
	return r == 0 ? drbd_snapshot_register(&s, e) : r;
}

int disk_start(const struct disk_opts *o, struct ferry_error *e)
{
	struct drbd_state s;
	struct drbd_conf c;
	int r = bring_up(o, &c, e);

	/* A guest that may be moved between two Primaries uses DRBD's own devices, not gates. */
	if (r == 0 && !o->during_move)
		r = make_gates(o, &c, e);
	if (r < 0)
		return r;
	if (o->during_move)
		disk_dual_over(o);
	if (drbd_wait(o->resource, is_settled, NULL,
		      deadline_min(o->deadline, disk_peer_is_member(o, &c) ? CONNECT_MS : 0), &s,
		      NULL) < 0) {
		log_info("%s: the peer is not connected", o->resource);
		r = drbd_state_now(o->resource, o->deadline, &s, e);
		if (r < 0)
			return r;
	}
	/* Without this wait the disk would not be offered for promotion before the next monitor,
	 * which would delay a fail-over. */
	if (drbd_resync_to_here(&s))
		drbd_wait(o->resource, is_in_sync, NULL, deadline_min(o->deadline, SYNC_MS), &s,
			  NULL);
	step("disk-started", "%s", o->resource);
	if (o->instance)
		cluster_forget_promotion(o->instance);
	disk_offer(o, &s, "");
	return 0;
}

/*
 * A closed gate leads nowhere, so one that a held guest's QEMU still has open may stay: the guest
 * loses nothing when DRBD goes down, but a failed stop would get this node fenced. The next start
 * finds the gate, the next stop removes it. The stop fails only for an open gate that is in use.
 */
static int remove_gate(const struct disk_opts *o, const struct dm_gate *g, struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct dm_seen seen;
	int r = dm_gate_look(g, &seen, e);

	if (r < 0)
		return r;
	if (is_open(seen.state) && seen.open_count > 0)
		return error_set(e, OCF_ERR_GENERIC, EBUSY,
				 "the gate %s is open and in use: stop the gate's resource first, "
				 "or: ferry-gate close --drbd-resource %s --domain GUEST",
				 g->name, o->resource);
	if (seen.state == GATE_FOREIGN) {
		log_warning("%s is not Ferry's, and stays: %s", g->name, seen.why);
		return 0;
	}
	if (seen.state != GATE_ABSENT && seen.open_count > 0) {
		log_info("the gate %s is in use by a guest that is held here, and stays, closed",
			 g->name);
		return dm_gate_bring(g, GATE_WANT_CLOSED, o->deadline, e);
	}
	/* If it still leads to the disk, DRBD refuses to go down. */
	if (dm_gate_bring(g, GATE_WANT_ABSENT, o->deadline, &why) < 0)
		log_warning("%s", why.text);
	return 0;
}

static bool is_taken(const struct drbd_state *s, void *arg)
{
	bool connected = false;

	(void)arg;
	for (unsigned int i = 0; i < s->npeers; i++)
		connected |= s->peers[i].connected;
	return !s->exists || !connected || drbd_any_peer_primary(s);
}

/*
 * Pacemaker may not know yet that an early hand-off has promoted this disk. If the node goes to
 * standby in that moment, Pacemaker stops the disk while the guest is still being stopped or moved
 * away. So wait until the guest's own actions have closed the gate and demoted the disk: a failed
 * stop would get the node fenced, and lose the guest's memory.
 */
static void await_leave(const struct disk_opts *o)
{
	struct ferry_deadline patience = deadline_keep(o->deadline, LEAVE_SHARE, LEAVE_MAX_MS);
	struct drbd_state s;
	bool told = false;

	while (handoff_file_read(HANDOFF_DISK, o->resource, NULL) == HANDOFF_TOOK &&
	       !deadline_passed(patience) && drbd_state_now(o->resource, patience, &s, NULL) == 0 &&
	       s.role == DRBD_PRIMARY) {
		if (!told)
			step("leave-awaited", "%s", o->resource);
		told = true;
		deadline_sleep(patience, LEAVE_POLL_MS);
	}
	/* A guest that has moved back stays paused until its disk there is Primary. It is promoted
	 * ahead of Pacemaker only while this node is connected. */
	if (told)
		drbd_wait(o->resource, is_taken, NULL, deadline_min(patience, TAKEN_MS), &s, NULL);
}

int disk_stop(const struct disk_opts *o, struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct dm_gate gates[DRBD_MAX_VOLUMES];
	unsigned int n = 0;
	int r;

	await_leave(o);
	r = dm_gate_list(o->resource, gates, DRBD_MAX_VOLUMES, &n, &why);
	/* A kernel without device-mapper has no gate. */
	if (r < 0 && why.code != OCF_ERR_INSTALLED)
		return error_set(e, why.code, -r, "%s", why.text);
	r = 0;
	for (unsigned int i = 0; r == 0 && i < n; i++)
		r = remove_gate(o, &gates[i], e);
	if (r == 0)
		r = drbd_down(o->resource, o->deadline, e);
	if (r < 0)
		return r;
	drbd_snapshot_remove(o->resource);
	handoff_file_end(HANDOFF_DISK, o->resource);
	if (o->during_move)
		disk_dual_over(o);
	if (o->instance)
		cluster_forget_promotion(o->instance);
	disk_set_score(o, -1);
	disk_report_redundancy(o, NULL);
	step("disk-stopped", "%s", o->resource);
	return 0;
}

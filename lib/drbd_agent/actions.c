/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The start and stop actions of ocf:ferry:drbd. */
#include "lib/drbd_agent/actions.h"

#include <errno.h>
#include <string.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/cluster.h"
#include "lib/cluster/pacemaker.h"
#include "lib/drbd/files.h"
#include "lib/drbd/upgrade.h"
#include "lib/drbd_agent/actions_priv.h"
#include "lib/drbd_agent/handoff_file.h"
#include "lib/drbd_agent/takeover_lock.h"
#include "lib/fence/file.h"
#include "lib/gate/exclusion.h"
#include "lib/gate/gate.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"

/* If the peer connects during the start, DRBD needs no fencing and both nodes get equal scores. */
#define CONNECT_TIMEOUT_MS 10000

/* Long enough for the short resync after a reboot. */
#define RESYNC_TIMEOUT_MS 10000

/* The gate's stop gets half of the disk's time, and no less than ferry-gate accepts. */
#define GATE_STOP_MIN_MS 1000
#define GATE_STOP_MAX_MS 60000

/* Whether every disk in the configuration ARG has finished attaching. */
static bool is_attached(const struct drbd_state *state, void *arg)
{
	const struct drbd_conf *conf = arg;

	drbd_for_each_volume (volume, state)
		if (volume->disk == DRBD_ATTACHING || volume->disk == DRBD_NEGOTIATING)
			return false;
	return state->nvolumes == conf->nvolumes;
}

/* Whether all replicas are connected, and the direction of any resync is decided. */
static bool handshake_done(const struct drbd_state *state, void *arg)
{
	drbd_for_each_peer (peer, state) {
		if (drbd_peer_is_tiebreaker(peer))
			continue;
		if (!peer->connected)
			return false;
		drbd_for_each_volume (volume, peer)
			if (strcmp(volume->replication, "Off") == 0 ||
			    strncmp(volume->replication, "WF", 2) == 0)
				return false;
	}
	return state->npeers > 0;
}

static bool resync_done(const struct drbd_state *state, void *arg)
{
	return !state->exists || !drbd_is_sync_target(state);
}

static bool has_linear_table(enum gate_state state)
{
	return state == GATE_OPEN || state == GATE_OPEN_SUSPENDED || state == GATE_OPEN_LOADED;
}

static int create_gates(const struct drbd_agent_opts *opts, const struct drbd_conf *conf,
			struct ferry_error *err)
{
	struct gate_set gates = { .count = 0 };
	struct gate_info info;
	int r = gate_list_configured(conf, &gates, err);

	if (r < 0)
		return r;
	for (unsigned int i = 0; i < gates.count; i++) {
		r = gate_get_info(&gates.devices[i], &info, err);
		if (r < 0)
			return r;
		gate_note_size(opts->resource, &gates.devices[i], info.sectors);
		gate_note_size(opts->resource, &gates.devices[i], gates.devices[i].sectors);
		/* The disk is restarting under a running guest: leave the gate to its agent. */
		if (has_linear_table(info.state))
			continue;
		r = gate_set_state(&gates.devices[i], GATE_WANT_CLOSED, opts->deadline, err);
		if (r < 0)
			return r;
	}
	return 0;
}

/*
 * Check that the CIB assigns this host's floating address to this node. Otherwise the peers'
 * fence-peer handler could exclude the wrong node.
 */
static int check_floating(const struct drbd_agent_opts *opts, const struct drbd_conf *conf,
			  struct ferry_error *err)
{
	char node[NAME_SIZE];
	int r;

	if (!conf->is_floating || !opts->instance)
		return 0;
	r = pacemaker_local_node(opts->deadline, node, err);
	if (r < 0 || cluster_host_is(conf->address, node, opts->deadline))
		return r;
	return error_set(err, OCF_ERR_INSTALLED, ENXIO,
			 "DRBD resource %s: list its floating address %s in the node "
			 "attribute " CIB_ADDRESSES_ATTRIBUTE " of %s only",
			 opts->resource, conf->address, node);
}

/*
 * Read the configuration into CONF, check the host, and bring the resource up or adjust it. A
 * running resource is left unchanged if its configuration files have become invalid.
 */
static int configure(const struct drbd_agent_opts *opts, struct drbd_conf *conf,
		     struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct drbd_state state;
	int r = drbd_get_state(opts->resource, opts->deadline, &state, err);

	if (r < 0)
		return r;
	if (!state.exists)
		drbd_snapshot_remove(opts->resource);
	r = drbd_snapshot_update(opts->resource, opts->deadline, &cause);
	if (drbd_snapshot_read(opts->resource, conf) < 0) {
		if (r < 0)
			return error_copy_as(err, -r, &cause);
		/* -ENOENT would mean that the resource is not configured. */
		return error_fail(err, EIO, "%s: cannot read the snapshot of its configuration",
				  opts->resource);
	}
	if (r < 0) {
		log_warning("%s keeps its last valid configuration: %s", opts->resource,
			    cause.text);
		return drbd_agent_check_host(opts, conf, false, err);
	}
	r = drbd_agent_check_host(opts, conf, false, err);
	if (r < 0)
		return r;
	r = check_floating(opts, conf, err);
	if (r < 0)
		return r;
	return drbd_up(opts->resource, opts->deadline, err);
}

static int bring_up(const struct drbd_agent_opts *opts, struct drbd_conf *conf,
		    struct ferry_error *err)
{
	ferry_autoclose int lock = -1;
	struct drbd_state state;
	int r = drbd_load_module(opts->deadline, err);

	if (r < 0)
		return r;
	lock = drbd_upgrade_exclude(opts->resource, opts->deadline, err);
	if (lock < 0)
		return lock;
	r = configure(opts, conf, err);
	if (r < 0) {
		drbd_upgrade_explain(opts->resource, opts->deadline, err);
		return r;
	}
	r = drbd_wait(opts->resource, is_attached, conf, opts->deadline, &state, err);
	if (r < 0)
		return error_wrap(err, r, "attaching the disks of '%s'", opts->resource);
	r = drbd_agent_check_attached(&state, err);
	if (r < 0)
		return r;
	return drbd_snapshot_register(&state, err);
}

int drbd_agent_start(const struct drbd_agent_opts *opts, struct ferry_error *err)
{
	struct drbd_state state;
	struct drbd_conf conf;
	int connect_ms, r = bring_up(opts, &conf, err);

	if (r < 0)
		return r;
	if (opts->instance)
		fence_file_mark_watched(opts->resource);
	/* With dual-primary migration the guest uses the DRBD devices directly. */
	if (opts->during_migration) {
		drbd_agent_dual_reset(opts);
	} else if (!conf.is_tiebreaker) {
		r = create_gates(opts, &conf, err);
		if (r < 0)
			return r;
	}

	if (opts->no_peer_wait)
		return 0;
	connect_ms = drbd_agent_count_members(opts, &conf) > 1 ? CONNECT_TIMEOUT_MS : 0;
	if (drbd_wait(opts->resource, handshake_done, NULL,
		      deadline_min(opts->deadline, connect_ms), &state, NULL) < 0) {
		log_info("%s: the peer is not connected", opts->resource);
		r = drbd_get_state(opts->resource, opts->deadline, &state, err);
		if (r < 0)
			return r;
		drbd_reject_unknown_volumes(&state, opts->deadline);
	}
	/* Wait for a short resync, or the disk would get its score late and delay a failover. */
	if (drbd_is_sync_target(&state))
		drbd_wait(opts->resource, resync_done, NULL,
			  deadline_min(opts->deadline, RESYNC_TIMEOUT_MS), &state, NULL);
	trace_event("disk-started", "%s", opts->resource);
	if (opts->instance)
		cluster_invalidate_promotion(opts->instance);
	drbd_agent_update_score(opts, &state, "");
	drbd_agent_follow_resync(opts, &state);
	return 0;
}

/*
 * Remove GATE for a stop. Returns -EBUSY if it is open and in use.
 *
 * A closed gate does not hold the DRBD device, so it may remain while a held guest uses it. The
 * guest loses nothing, whereas a failed stop would get the node fenced. The next start reuses the
 * gate, and a later stop removes it.
 */
static int remove_gate(const struct drbd_agent_opts *opts, const struct gate_device *gate,
		       struct ferry_error *err)
{
	struct gate_info info;
	int r = gate_get_info(gate, &info, err);

	if (r < 0)
		return r;
	if (has_linear_table(info.state) && info.open_count > 0)
		return error_fail(err, EBUSY,
				  "gate %s is open and in use; stop its resource first, or run "
				  "ferry-gate close --drbd-resource %s --domain GUEST",
				  gate->name, opts->resource);
	if (info.state == GATE_FOREIGN) {
		log_warning("%s: not a Ferry gate (%s); not removed", gate->name, info.reason);
		return 0;
	}
	gate_note_size(opts->resource, gate, info.sectors);
	if (info.state != GATE_ABSENT && info.open_count > 0) {
		log_info("gate %s is in use by a held guest; leaving it closed", gate->name);
		return gate_set_state(gate, GATE_WANT_CLOSED, opts->deadline, err);
	}
	/* A warning is enough: if the gate still holds the device, DRBD refuses to go down. */
	call_or_warn(gate_set_state, gate, GATE_WANT_ABSENT, opts->deadline);
	return 0;
}

/*
 * Close a gate that a takeover has opened without Pacemaker's knowledge, and hold its guest.
 * Usually the guest's stop has closed the gate already, but Pacemaker does not stop a guest that is
 * unmanaged or blocked. The open gate would then fail the disk's stop, and get the node fenced.
 */
static void stop_unconfirmed_gate(const struct drbd_agent_opts *opts)
{
	const int64_t timeout_ms =
		CLAMP((opts->deadline.at - now_ms()) / 2, GATE_STOP_MIN_MS, GATE_STOP_MAX_MS);
	g_autofree char *timeout = g_strdup_printf("--timeout=%d", (int)timeout_ms);

	if (handoff_file_read(HANDOFF_GATE, opts->resource, NULL) != HANDOFF_ACQUIRED)
		return;
	log_warning("%s: stopping before Pacemaker has confirmed a handoff; pausing the guest",
		    opts->resource);
	call_or_warn(run_checked,
		     ARGV((FERRY_SBINDIR "/ferry-gate"), "close", "--drbd-resource", opts->resource,
			  timeout),
		     opts->deadline, NULL);
}

int drbd_agent_stop(const struct drbd_agent_opts *opts, struct ferry_error *err)
{
	VOLUMES_SHARE(opts->resource, opts->deadline);
	TAKEOVER_EXCLUDE(opts->resource, opts->deadline);
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct gate_set gates = { .count = 0 };
	int r;

	volumes_end_export(opts->resource, opts->deadline);
	stop_unconfirmed_gate(opts);
	r = gate_list(opts->resource, &gates, &cause);
	/* A kernel without device-mapper has no gate. */
	if (r < 0 && !(r == -ENODEV && cause.code == OCF_ERR_INSTALLED))
		return error_copy_as(err, -r, &cause);
	for (unsigned int i = 0; i < gates.count; i++) {
		r = remove_gate(opts, &gates.devices[i], err);
		if (r < 0)
			return r;
	}
	drbd_agent_report_last_generation(opts);
	r = drbd_down(opts->resource, opts->deadline, err);
	if (r < 0)
		return r;
	drbd_snapshot_remove(opts->resource);
	handoff_file_end(HANDOFF_DISK, opts->resource);
	if (opts->during_migration)
		drbd_agent_dual_reset(opts);
	if (opts->instance)
		cluster_invalidate_promotion(opts->instance);
	drbd_agent_set_score(opts, DRBD_AGENT_SCORE_NONE);
	drbd_agent_report_redundancy(opts, NULL);
	trace_event("disk-stopped", "%s", opts->resource);
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Predicates and descriptions of a struct drbd_state (events.h). */
/* Pure: no I/O, no clock. */
#include <errno.h>
#include <glib.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/drbd/events.h"

bool drbd_all_uptodate(const struct drbd_state *state)
{
	drbd_for_each_volume (volume, state)
		if (volume->disk != DRBD_UPTODATE)
			return false;
	return state->exists && state->nvolumes > 0;
}

bool drbd_any_disk_attached(const struct drbd_state *state)
{
	drbd_for_each_volume (volume, state)
		if (volume->disk != DRBD_DISKLESS)
			return true;
	return false;
}

bool drbd_any_peer_primary(const struct drbd_state *state)
{
	drbd_for_each_peer (peer, state)
		if (peer->role == DRBD_PRIMARY)
			return true;
	return false;
}

bool drbd_any_peer_connected(const struct drbd_state *state)
{
	drbd_for_each_peer (peer, state)
		if (peer->connected)
			return true;
	return false;
}

bool drbd_all_peers_connected(const struct drbd_state *state)
{
	drbd_for_each_peer (peer, state)
		if (!peer->connected)
			return false;
	return state->npeers > 0;
}

bool drbd_is_sync_target(const struct drbd_state *state)
{
	static const char *const target_states[] = {
		"StartingSyncT", "WFSyncUUID", "WFBitMapT", "SyncTarget", NULL,
	};

	drbd_for_each_peer (peer, state)
		drbd_for_each_volume (volume, peer)
			if (g_strv_contains(target_states, volume->replication))
				return true;
	return false;
}

static bool is_verifying(const struct drbd_peer_volume *vol)
{
	return strcmp(vol->replication, "VerifyS") == 0 || strcmp(vol->replication, "VerifyT") == 0;
}

bool drbd_is_verifying(const struct drbd_state *state)
{
	drbd_for_each_peer (peer, state)
		drbd_for_each_volume (volume, peer)
			if (is_verifying(volume))
				return true;
	return false;
}

/* An online verification only reads. Writes are replicated, and roles can change, as usual. */
static bool is_established(const struct drbd_peer_volume *vol)
{
	return strcmp(vol->replication, "Established") == 0 || is_verifying(vol);
}

void drbd_state_select_peer(struct drbd_state *state, int node_id)
{
	unsigned int kept = 0;

	drbd_for_each_peer (peer, state)
		if (peer->node_id == node_id)
			state->peers[kept++] = *peer;
	state->npeers = kept;
}

bool drbd_is_tiebreaker(const struct drbd_state *state)
{
	drbd_for_each_volume (volume, state)
		if (!volume->client)
			return false;
	return state->nvolumes > 0;
}

bool drbd_peer_is_tiebreaker(const struct drbd_peer *peer)
{
	drbd_for_each_volume (volume, peer)
		if (!volume->client)
			return false;
	return peer->nvolumes > 0;
}

bool drbd_all_replicas_connected(const struct drbd_state *state)
{
	drbd_for_each_peer (peer, state)
		if (!peer->connected && !drbd_peer_is_tiebreaker(peer))
			return false;
	return state->npeers > 0;
}

static const struct drbd_peer *find_lost_tiebreaker(const struct drbd_state *state)
{
	drbd_for_each_peer (peer, state)
		if (!peer->connected && drbd_peer_is_tiebreaker(peer))
			return peer;
	return NULL;
}

/* A comma-separated list, truncated to SIZE. If BUF is NULL, faults are only counted. */
struct faults {
	char *buf;
	size_t size;
	unsigned int count;
};

static void __attribute__((format(printf, 2, 3))) add_fault(struct faults *faults, const char *fmt,
							    ...)
{
	size_t used = faults->buf ? strnlen(faults->buf, faults->size) : 0;
	va_list ap;

	if (faults->count++ > 0 && used + 2 < faults->size) {
		strcpy(faults->buf + used, ", ");
		used += 2;
	}
	if (used >= faults->size)
		return;
	va_start(ap, fmt);
	vsnprintf(faults->buf + used, faults->size - used, fmt, ap);
	va_end(ap);
}

static void collect_peer_faults(const struct drbd_state *state, const struct drbd_peer *peer,
				struct faults *faults)
{
	char label[NAME_SIZE + 8] = "the peer";

	/* DRBD 8.4 does not know its peer's name, and calls it "peer". */
	if (peer->name[0] && strcmp(peer->name, "peer") != 0)
		snprintf(label, sizeof label, "peer %s", peer->name);
	if (!peer->connected) {
		add_fault(faults, "%s is not connected (%s)", label, peer->connection);
		return;
	}
	for (unsigned int i = 0; i < state->nvolumes; i++) {
		int volume = state->volumes[i].volume;
		const struct drbd_peer_volume *vol = drbd_peer_find_volume(peer, volume);

		if (!vol) {
			add_fault(faults, "%s has no volume %d", label, volume);
			continue;
		}
		if (vol->disk != DRBD_UPTODATE)
			add_fault(faults, "volume %d on %s is %s", volume, label,
				  drbd_disk_name(vol->disk));
		if (!is_established(vol))
			add_fault(faults, "volume %d with %s is in state %s", volume, label,
				  vol->replication);
	}
}

/*
 * Whether VOL is Inconsistent on all replicas. The state does not tell whether such a volume is
 * new, or has data and has lost its sync source.
 */
static bool lacks_sync_source(const struct drbd_state *state, const struct drbd_volume *vol)
{
	unsigned int inconsistent_peers = 0;

	for (unsigned int i = 0; vol->disk == DRBD_INCONSISTENT && i < state->npeers; i++) {
		const struct drbd_peer_volume *remote =
			drbd_peer_find_volume(&state->peers[i], vol->volume);

		if (drbd_peer_is_tiebreaker(&state->peers[i]))
			continue;
		if (!state->peers[i].connected || !remote || remote->disk != DRBD_INCONSISTENT ||
		    !is_established(remote))
			return false;
		inconsistent_peers++;
	}
	return inconsistent_peers > 0;
}

static void collect_faults(const struct drbd_state *state, bool need_local_disk,
			   struct faults *faults)
{
	unsigned int replicas = 0;

	if (!state->initial_done)
		add_fault(faults, "DRBD state is still incomplete");
	if (!state->exists || state->nvolumes == 0) {
		add_fault(faults, "DRBD resource %s is not up", state->resource);
		return;
	}
	if (state->suspended)
		add_fault(faults, "I/O is suspended (%s)", state->suspended_reason);
	drbd_for_each_volume (volume, state) {
		enum drbd_disk disk = volume->disk;

		if (lacks_sync_source(state, volume))
			add_fault(faults,
				  "volume %d is Inconsistent on all nodes; see man ferry-drbd, "
				  "NO SYNC SOURCE",
				  volume->volume);
		else if (disk != DRBD_UPTODATE && (need_local_disk || disk != DRBD_DISKLESS))
			add_fault(faults, "local volume %d is %s", volume->volume,
				  drbd_disk_name(disk));
	}
	drbd_for_each_peer (peer, state) {
		if (drbd_peer_is_tiebreaker(peer))
			continue;
		replicas++;
		collect_peer_faults(state, peer, faults);
	}
	if (replicas == 0)
		add_fault(faults, "no peer with a replica");
}

bool drbd_fully_redundant(const struct drbd_state *state)
{
	struct faults faults = { NULL, 0, 0 };

	collect_faults(state, true, &faults);
	return faults.count == 0;
}

bool drbd_peers_current(const struct drbd_state *state, char *ret_reason, size_t size)
{
	struct faults faults = { ret_reason, size, 0 };

	if (size > 0)
		ret_reason[0] = '\0';
	collect_faults(state, false, &faults);
	return faults.count == 0;
}

uint64_t drbd_peer_out_of_sync_kib(const struct drbd_peer *peer)
{
	uint64_t kib = 0;

	drbd_for_each_volume (volume, peer)
		kib += volume->out_of_sync_kib;
	return kib;
}

/*
 * Returns the KiB that a verification has found to differ, which DRBD does not resynchronize by
 * itself. Only peers that are otherwise in sync count: for others, the marks are those of a pending
 * resync.
 *
 * DRBD also marks a failed write a moment before it changes the state, so an operation in progress
 * must not depend on this.
 */
static uint64_t mismatch_kib(const struct drbd_state *state)
{
	uint64_t kib = 0;

	if (!drbd_all_uptodate(state) || state->suspended)
		return 0;
	drbd_for_each_peer (peer, state) {
		struct faults faults = { NULL, 0, 0 };

		collect_peer_faults(state, peer, &faults);
		/* Two Secondaries also have marks while the Primary's writes are on their way. */
		if (faults.count > 0 ||
		    (peer->role != DRBD_PRIMARY && drbd_any_peer_primary(state)))
			continue;
		kib += drbd_peer_out_of_sync_kib(peer);
	}
	return kib;
}

bool drbd_has_second_replica(const struct drbd_state *state)
{
	drbd_for_each_peer (peer, state) {
		struct drbd_state pair = *state;

		drbd_state_select_peer(&pair, peer->node_id);
		if (drbd_fully_redundant(&pair))
			return true;
	}
	return false;
}

bool drbd_follows_primary(const struct drbd_state *state)
{
	drbd_for_each_peer (peer, state) {
		struct drbd_state pair = *state;

		drbd_state_select_peer(&pair, peer->node_id);
		if (drbd_any_peer_primary(&pair))
			return drbd_fully_redundant(&pair) && mismatch_kib(&pair) == 0;
	}
	return state->role == DRBD_PRIMARY && drbd_all_uptodate(state);
}

int drbd_check_migration(const struct drbd_state *state, struct ferry_error *err)
{
	char text[200];

	if (!drbd_peers_current(state, text, sizeof text))
		return error_fail(err, ENOTCONN,
				  "DRBD resource '%s' is not up to date on its peer (%s); wait for "
				  "the resync or repair the connection",
				  state->resource, text);
	if (mismatch_kib(state) > 0)
		return error_fail(err, ENOTCONN,
				  "DRBD resource '%s' has blocks that are out of sync; see "
				  "\"Replicas that differ\" in " DRBD_REPAIR_GUIDE,
				  state->resource);
	return 0;
}

void drbd_redundancy_text(const struct drbd_state *state, char *buf, size_t size)
{
	const struct drbd_peer *tiebreaker = find_lost_tiebreaker(state);
	struct faults faults = { buf, size, 0 };

	if (size == 0)
		return;
	buf[0] = '\0';
	collect_faults(state, !drbd_is_tiebreaker(state), &faults);
	if (tiebreaker)
		add_fault(&faults, "the tiebreaker %s is not connected (%s)", tiebreaker->name,
			  tiebreaker->connection);
	if (mismatch_kib(state) > 0)
		add_fault(&faults, "%" PRIu64 " KiB are out of sync between the replicas",
			  mismatch_kib(state));
}

bool drbd_standalone(const struct drbd_state *state)
{
	drbd_for_each_peer (peer, state)
		if (strcmp(peer->connection, "StandAlone") == 0)
			return true;
	return state->exists && state->npeers == 0; /* 8.4 announces it as "destroy connection" */
}

enum drbd_repair drbd_repair_needed(const struct drbd_state *state)
{
	if (state->last_attempt == DRBD_ATTEMPT_SPLIT_BRAIN)
		return DRBD_REPAIR_SPLIT_BRAIN;
	/* After a restart, a missing address or a protocol error, the monitor reconnects. */
	if (drbd_standalone(state) && !state->is_restarting &&
	    state->last_attempt != DRBD_ATTEMPT_NO_ADDRESS &&
	    state->last_attempt != DRBD_ATTEMPT_PROTOCOL_ERROR)
		return DRBD_REPAIR_STANDALONE;
	return mismatch_kib(state) > 0 ? DRBD_REPAIR_MISMATCH : DRBD_REPAIR_NONE;
}

const char *drbd_degradation(const struct drbd_state *state)
{
	if (mismatch_kib(state) > 0)
		return "mismatch";
	if (!state->exists || (drbd_is_tiebreaker(state) && drbd_peers_current(state, NULL, 0)))
		return NULL;
	if (drbd_fully_redundant(state))
		return find_lost_tiebreaker(state) ? "no-tiebreaker" : NULL;
	if (state->suspended)
		return "suspended";
	if (state->last_attempt == DRBD_ATTEMPT_SPLIT_BRAIN)
		return "split-brain";
	if (drbd_standalone(state))
		return "standalone";
	return drbd_all_replicas_connected(state) ? "out-of-sync" : "disconnected";
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Connecting and disconnecting peers, and repairing connections that DRBD has given up.
 *
 * DRBD 8.4 stays StandAlone if its address is missing when it tries to connect. NetworkManager and
 * systemd-networkd remove the address of a direct link whenever the peer is powered off.
 *
 * DRBD also stays StandAlone once it has refused a host without the shared secret, so any such host
 * could end replication. With three nodes, DRBD 9 may do the same if a failover changes the data
 * during a handshake.
 */
#include <errno.h>
#include <glib.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/drbd/drbd.h"
#include "lib/drbd/files.h"
#include "lib/drbd/find.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/run.h"
#include "lib/util/statefile.h"

/* Exists while a resource waits for its address, because the kernel log may wrap. */
static const struct statefile waiting_file = { STATEFILE_RUN "/drbd", ".reconnect", NULL };

/*
 * The node ID of a peer with which a resync is stuck. The mtime is when that was first seen.
 */
static const struct statefile stalled_file = { STATEFILE_RUN "/drbd", ".stalled", NULL };
/* The node IDs of the peers that were disconnected briefly, until they are connected again. */
static const struct statefile restart_file = { STATEFILE_RUN "/drbd", ".restart", NULL };

#define STALL_TIMEOUT_S 15
#define DISCONNECT_TIMEOUT_MS 30000
/* After this time, no monitor is expected to connect such a peer, as in maintenance mode. */
#define RESTART_TIMEOUT_S 120

/* Connect PEER if it is StandAlone (DRBD 9 only). */
static int connect_peer(const char *resource, const struct drbd_peer *peer,
			struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *id = g_strdup_printf("%d", peer->node_id);

	if (strcmp(peer->connection, "StandAlone") != 0)
		return 0;
	return RUN(deadline, NULL, err, "drbdsetup", "connect", resource, id);
}

int drbd_disconnect_peer(const char *resource, const struct drbd_peer *peer, bool force,
			 struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *id = g_strdup_printf("%d", peer->node_id);
	char path[DRBD_SNAPSHOT_PATH_SIZE];

	if (drbd_module_major() == 8)
		return drbd_run_drbdadm(drbd_snapshot_path(resource, path), "disconnect", resource,
					deadline, err);
	return RUN(deadline, NULL, err, "drbdsetup", "disconnect", resource, id,
		   force ? "--force" : NULL);
}

/* The connection to WANTED as STATE shows it. One that has been deleted counts as StandAlone. */
static const char *get_connection(const struct drbd_state *state, const struct drbd_peer *wanted)
{
	const struct drbd_peer *peer = drbd_find_peer(state, wanted->node_id);

	return peer ? peer->connection : "StandAlone";
}

static bool is_standalone(const struct drbd_state *state, void *arg)
{
	return g_str_equal(get_connection(state, arg), "StandAlone");
}

int drbd_make_standalone(const char *resource, const struct drbd_peer *peer,
			 struct ferry_deadline deadline, struct ferry_error *err)
{
	struct drbd_state state;

	/* This fails if the connection is StandAlone already. The wait finds any other failure. */
	drbd_disconnect_peer(resource, peer, false, deadline, NULL);
	return drbd_wait(resource, is_standalone, (void *)peer,
			 deadline_min(deadline, DISCONNECT_TIMEOUT_MS), &state, err);
}

int drbd_drop_connection(const char *resource, struct ferry_deadline deadline,
			 struct ferry_error *err)
{
	char path[DRBD_SNAPSHOT_PATH_SIZE];

	return RUN(deadline, NULL, err, "drbdadm", "--config-file",
		   drbd_snapshot_path(resource, path), "disconnect", "--force", resource);
}

int drbd_drop_handshake(const char *resource, struct ferry_deadline deadline,
			struct ferry_error *err)
{
	log_warning("%s has a volume that its peer lacks; disconnecting. See ferry status",
		    resource);
	trace_event("handshake-dropped", "%s", resource);
	return drbd_drop_connection(resource, deadline, err);
}

void drbd_reject_unknown_volumes(const struct drbd_state *state, struct ferry_deadline deadline)
{
	drbd_for_each_peer (peer, state) {
		ferry_autofree char *log =
			drbd_peer_is_in_handshake(peer) ? drbd_read_kernel_log() : NULL;

		if (!log || !drbd_find_unknown_volume(log, state->resource, peer))
			continue;
		log_warning("%s lacks a volume that %s has; disconnecting. See ferry status",
			    state->resource, peer->name);
		trace_event("handshake-dropped", "%s", state->resource);
		call_or_warn(drbd_disconnect_peer, state->resource, peer, true, deadline);
	}
}

static bool has_no_handshake(const struct drbd_state *state, void *arg)
{
	drbd_for_each_peer (peer, state)
		if (drbd_peer_is_in_handshake(peer))
			return false;
	return !drbd_has_unmatched_volume(state) || drbd_module_major() != 8;
}

void drbd_end_stuck_handshake(const struct drbd_state *state, struct ferry_deadline deadline)
{
	const struct ferry_deadline patience =
		deadline_min(deadline_half(deadline), STALL_TIMEOUT_S * 1000);
	struct drbd_state later;

	drbd_reject_unknown_volumes(state, deadline);
	/* A peer that was away may have come back since STATE was read. */
	if ((drbd_all_peers_connected(state) && has_no_handshake(state, NULL)) ||
	    drbd_wait(state->resource, has_no_handshake, NULL, patience, &later, NULL) !=
		    -ETIMEDOUT)
		return;
	if (drbd_module_major() == 8 && drbd_has_unmatched_volume(&later))
		call_or_warn(drbd_drop_handshake, state->resource, deadline);
	/* With DRBD 9, only the peer can know the cause, so the next monitor tries again. */
	drbd_for_each_peer (peer, &later)
		if (drbd_peer_is_in_handshake(peer)) {
			log_warning("%s: the handshake with %s does not end; disconnecting",
				    state->resource, peer->name);
			call_or_warn(drbd_disconnect_briefly, state->resource, peer, deadline);
		}
}

int drbd_connect(const struct drbd_state *state, struct ferry_deadline deadline,
		 struct ferry_error *err)
{
	char path[DRBD_SNAPSHOT_PATH_SIZE];
	int r = 0;

	if (state->npeers <= 1)
		return drbd_run_drbdadm(drbd_snapshot_path(state->resource, path), "connect",
					state->resource, deadline, err);
	/* drbdadm would fail at the first peer that is connected. */
	for (unsigned int i = 0; r == 0 && i < state->npeers; i++)
		r = connect_peer(state->resource, &state->peers[i], deadline, err);
	return r;
}

bool drbd_address_missing(const struct drbd_conf *conf)
{
	const struct addrinfo hints = { .ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM };
	ferry_autoclose int fd = -1;
	struct addrinfo *addr;
	bool missing;

	if (getaddrinfo(conf->address, NULL, &hints, &addr) != 0)
		return false;
	fd = socket(addr->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	missing =
		fd >= 0 && bind(fd, addr->ai_addr, addr->ai_addrlen) < 0 && errno == EADDRNOTAVAIL;
	freeaddrinfo(addr);
	return missing;
}

static bool names_peer(const struct statefile *file, const char *resource,
		       const struct drbd_peer *peer)
{
	g_autofree char *ids = NULL, *pattern = g_strdup_printf("\\b%d\\b", peer->node_id);

	return statefile_read(file, resource, &ids, NULL, NULL) == 0 &&
	       g_regex_match_simple(pattern, ids, G_REGEX_RAW, 0);
}

void drbd_read_last_attempt(struct drbd_state *state)
{
	ferry_autofree char *log = drbd_standalone(state) ? drbd_read_kernel_log() : NULL;

	if (log)
		state->last_attempt = drbd_find_attempt(log, state);
	state->is_restarting =
		drbd_standalone(state) &&
		statefile_is_recent(&restart_file, state->resource, RESTART_TIMEOUT_S);
	drbd_for_each_peer (peer, state)
		if (g_str_equal(peer->connection, "StandAlone") &&
		    !names_peer(&restart_file, state->resource, peer))
			state->is_restarting = false;
}

/* drbdsetup may return before the connection is StandAlone, so the next monitor connects. */
int drbd_disconnect_briefly(const char *resource, const struct drbd_peer *peer,
			    struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *earlier = NULL, *ids = NULL;
	int r;

	statefile_read(&restart_file, resource, &earlier, NULL, NULL);
	ids = g_strdup_printf("%d %s", peer->node_id, earlier ? earlier : "");
	r = statefile_write(&restart_file, resource, ids, err);
	if (r < 0)
		return r;
	return drbd_disconnect_peer(resource, peer, true, deadline, err);
}

int drbd_restart_connection(const char *resource, const struct drbd_peer *peer,
			    struct ferry_deadline deadline, struct ferry_error *err)
{
	log_warning("%s: the resync with %s is stuck; reconnecting", resource, peer->name);
	trace_event("resync-restarted", "%s: %s", resource, peer->name);
	return drbd_disconnect_briefly(resource, peer, deadline, err);
}

/* Connect the peers that drbd_disconnect_briefly() has disconnected, once they are StandAlone. */
static int finish_restart(const struct drbd_state *state, struct ferry_deadline deadline,
			  struct ferry_error *err)
{
	int r = 0;

	drbd_for_each_peer (peer, state) {
		if (!names_peer(&restart_file, state->resource, peer))
			continue;
		if (strcmp(peer->connection, "Disconnecting") == 0)
			return 0;
		/* STATE may be older than the disconnection by a handler or by ferry disk. */
		if (strcmp(peer->connection, "StandAlone") != 0 &&
		    statefile_is_recent(&restart_file, state->resource, STALL_TIMEOUT_S))
			return 0;
		if (r == 0 && state->npeers > 1)
			r = connect_peer(state->resource, peer, deadline, err);
	}
	if (state->npeers <= 1 && drbd_standalone(state))
		r = drbd_connect(state, deadline, err);
	if (r < 0)
		return r;
	return statefile_remove(&restart_file, state->resource, err);
}

static bool has_disconnected(const struct drbd_state *state, void *arg)
{
	return !g_str_equal(get_connection(state, arg), "Disconnecting");
}

int drbd_restart_connection_now(const char *resource, const struct drbd_peer *peer,
				struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *only_this = g_strdup_printf("%d", peer->node_id), *ids = NULL;
	struct drbd_state state;
	int r = drbd_restart_connection(resource, peer, deadline, err);

	if (r < 0)
		return r;
	/* It need not be StandAlone afterwards, because a monitor may connect it first. */
	r = drbd_wait(resource, has_disconnected, (void *)peer,
		      deadline_min(deadline, DISCONNECT_TIMEOUT_MS), &state, err);
	if (r < 0)
		return r;
	/* Any other entry may be from ferry disk, which needs the peers to stay apart. */
	if (statefile_read(&restart_file, resource, &ids, NULL, NULL) < 0 ||
	    !g_str_equal(g_strstrip(ids), only_this))
		return 0;
	return finish_restart(&state, deadline, err);
}

/*
 * A volume that is left behind gets the Primary's generations but not its writes, and almost any
 * change of a connection makes DRBD call it UpToDate. So it is invalidated before anything else:
 * from then on, DRBD's own metadata says that it needs a resync.
 */
int drbd_resync_left_behind(const struct drbd_state *seen, struct ferry_deadline deadline,
			    struct ferry_error *err)
{
	const struct drbd_peer *primary, *stalled;
	g_autofree char *source = NULL;
	struct drbd_state state;
	int r;

	if (!drbd_find_unfollowed_primary(seen))
		return 0;
	/* drbdsetup reads the disks and the peers at different times, so look again. */
	r = drbd_get_state(seen->resource, deadline, &state, err);
	if (r < 0)
		return r;
	primary = drbd_find_unfollowed_primary(&state);
	if (!primary)
		return 0;

	source = g_strdup_printf("--sync-from-peer-node-id=%d", primary->node_id);
	drbd_for_each_volume (volume, &state) {
		g_autofree char *minor = g_strdup_printf("%d", volume->minor);

		if (!drbd_volume_is_left_behind(volume, primary))
			continue;
		r = RUN(deadline, NULL, err, "drbdsetup", "invalidate", minor, source);
		if (r < 0)
			return r;
	}
	log_warning("%s stayed Outdated beside its Primary %s; started a full resync",
		    state.resource, primary->name);
	trace_event("resync-forced", "%s: %s", state.resource, primary->name);

	/*
	 * End the stall with the other Secondary, or this resync would leave the disk Outdated too.
	 */
	stalled = drbd_find_stalled_peer(&state);
	if (stalled)
		return drbd_restart_connection(state.resource, stalled, deadline, err);
	return 0;
}

/* A reconnection would not do, because DRBD may then clear the marks without a resync. */
static int copy_marked_blocks(const struct drbd_state *state, const struct drbd_peer *peer,
			      const struct drbd_peer_volume *volume, struct ferry_deadline deadline,
			      struct ferry_error *err)
{
	g_autofree char *id = g_strdup_printf("%d", peer->node_id);
	g_autofree char *number = g_strdup_printf("%d", volume->volume);
	const int r = RUN(deadline, NULL, err, "drbdsetup", "invalidate-remote", state->resource,
			  id, number, "--reset-bitmap=no");

	if (r == 0)
		trace_event("resync-started", "%s: %s", state->resource, peer->name);
	return r;
}

int drbd_resync_neglected_peer(const struct drbd_state *state, struct ferry_deadline deadline,
			       struct ferry_error *err)
{
	const struct drbd_peer *peer = drbd_find_neglected_peer(state);
	int r = 0;

	if (!peer)
		return 0;
	log_warning("%s: %s is connected but stays Outdated; starting a resync", state->resource,
		    peer->name);
	drbd_for_each_volume (volume, peer)
		if (r == 0 && drbd_peer_volume_stays_outdated(volume))
			r = copy_marked_blocks(state, peer, volume, deadline, err);
	return r;
}

void drbd_resend_missed_writes(const struct drbd_state *state, struct ferry_deadline deadline)
{
	drbd_for_each_peer (peer, state)
		drbd_for_each_volume (volume, peer) {
			if (!volume->missed_writes)
				continue;
			log_warning("%s: %s has missed writes in its resync; starting another",
				    state->resource, peer->name);
			call_or_warn(copy_marked_blocks, state, peer, volume, deadline);
		}
}

/* Note that PEER (NULL: none) seems stuck. Returns 1 if that has lasted, else 0 or -errno. */
static int note_stall(const char *resource, const struct drbd_peer *peer, struct ferry_error *err)
{
	if (!peer)
		return statefile_remove(&stalled_file, resource, err);
	if (!names_peer(&stalled_file, resource, peer)) {
		g_autofree char *id = g_strdup_printf("%d", peer->node_id);

		return statefile_write(&stalled_file, resource, id, err);
	}
	if (statefile_is_recent(&stalled_file, resource, STALL_TIMEOUT_S))
		return 0;
	statefile_remove(&stalled_file, resource, NULL);
	return 1;
}

/*
 * DRBD 8.4 ignores its target's report of the end of a resync if that overtakes the last
 * acknowledgement. It then stays SyncSource, and the peer stays banned. The next handshake corrects
 * that, and copies what was written meanwhile. Source: receive_state() and drbd_uuid_compare().
 */
static const struct drbd_peer *find_stuck_peer(const struct drbd_state *state)
{
	if (drbd_module_major() == 8)
		return drbd_handshake_seems_stuck(state) ? state->peers
							 : drbd_find_finished_target(state);
	return state->role == DRBD_PRIMARY ? drbd_find_neglected_peer(state)
					   : drbd_find_stalled_peer(state);
}

int drbd_restart_stalled_resync(const struct drbd_state *state, struct ferry_deadline deadline,
				struct ferry_error *err)
{
	const struct drbd_peer *peer = find_stuck_peer(state);
	int r;

	if (state->npeers > 1 && drbd_find_unfollowed_primary(state))
		return drbd_resync_left_behind(state, deadline, err);
	if (statefile_exists(&restart_file, state->resource))
		return finish_restart(state, deadline, err);
	r = note_stall(state->resource, peer, err);
	if (r <= 0)
		return r;
	if (drbd_module_major() == 8 && drbd_handshake_seems_stuck(state))
		return DRBD_HANDSHAKE_STUCK;
	if (drbd_module_major() != 8 && state->role == DRBD_PRIMARY)
		return drbd_resync_neglected_peer(state, deadline, err);
	return drbd_restart_connection(state->resource, peer, deadline, err);
}

void drbd_forget_connections(const char *resource)
{
	statefile_remove(&waiting_file, resource, NULL);
	statefile_remove(&stalled_file, resource, NULL);
	statefile_remove(&restart_file, resource, NULL);
}

/* Connect the StandAlone peers, except those that the administrator may have disconnected. */
static int connect_failed_peers(const struct drbd_state *state, struct ferry_deadline deadline,
				struct ferry_error *err)
{
	int r = 0;

	if (state->npeers <= 1)
		return drbd_connect(state, deadline, err);
	for (unsigned int i = 0; r == 0 && i < state->npeers; i++) {
		struct drbd_state alone = *state;

		/* Search the kernel log as if only this peer were StandAlone. */
		for (unsigned int j = 0; j < alone.npeers; j++)
			if (j != i)
				alone.peers[j].connection[0] = '\0';
		drbd_read_last_attempt(&alone);
		if (alone.last_attempt != DRBD_ATTEMPT_OTHER)
			r = connect_peer(state->resource, &state->peers[i], deadline, err);
	}
	return r;
}

int drbd_reconnect(const struct drbd_state *state, struct ferry_deadline deadline,
		   struct ferry_error *err)
{
	const enum drbd_attempt last = state->last_attempt;
	struct drbd_conf conf;
	int r;

	if (!drbd_standalone(state) || last == DRBD_ATTEMPT_SPLIT_BRAIN ||
	    last == DRBD_ATTEMPT_OTHER) {
		statefile_remove(&waiting_file, state->resource, NULL);
		return 0;
	}
	if (last == DRBD_ATTEMPT_WRONG_SECRET) {
		log_warning("%s has refused a host with its peer's address and without its shared "
			    "secret; reconnecting",
			    state->resource);
	} else if (last == DRBD_ATTEMPT_PROTOCOL_ERROR) {
		log_warning("%s has dropped a connection in its handshake; reconnecting",
			    state->resource);
	} else if (!statefile_exists(&waiting_file, state->resource)) {
		if (last == DRBD_ATTEMPT_UNKNOWN)
			return 0;
		log_warning("%s lost its local address; will reconnect when it returns",
			    state->resource);
		statefile_write(&waiting_file, state->resource, "", NULL);
	}
	if (drbd_snapshot_read(state->resource, &conf) == 0 && drbd_address_missing(&conf))
		return 0;
	r = connect_failed_peers(state, deadline, err);
	if (r < 0)
		return r;
	statefile_remove(&waiting_file, state->resource, NULL);
	trace_event("reconnected", "%s", state->resource);
	return 0;
}

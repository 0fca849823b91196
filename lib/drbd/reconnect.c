/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reconnection after the loss of the local address, or a failed authentication.
 *
 * DRBD 8.4 stays StandAlone if its address is missing when it tries to connect. NetworkManager and
 * systemd-networkd remove the address of a direct link whenever the peer is powered off.
 *
 * It also stays so once it has refused a host without the secret, which could thus end replication.
 * With three nodes, DRBD 9 may do so if a failover changes the data during a handshake.
 */
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/klog.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/drbd/drbd.h"
#include "lib/drbd/files.h"
#include "lib/drbd/find.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/run.h"
#include "lib/util/statefile.h"

/* Exists while a resource waits for its address, because the kernel log may wrap. */
static const struct statefile waiting_file = { STATEFILE_RUN "/drbd", ".reconnect", NULL };

/* Dates from when a monitor first saw the resource wait for another Secondary's bitmap. */
static const struct statefile bitmap_file = { STATEFILE_RUN "/drbd", ".bitmap", NULL };

#define BITMAP_TIMEOUT_S 30

#define SYSLOG_ACTION_READ_ALL 3 /* syslog(2) */
#define LOG_BYTES (1024 * 1024)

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

void drbd_read_last_attempt(struct drbd_state *state)
{
	ferry_autofree char *log = drbd_standalone(state) ? calloc(1, LOG_BYTES + 1) : NULL;

	if (log && klogctl(SYSLOG_ACTION_READ_ALL, log, LOG_BYTES) >= 0)
		state->last_attempt = drbd_find_attempt(log, state);
}

static const struct drbd_peer *find_bitmap_source(const struct drbd_state *state)
{
	if (state->npeers < 2 || state->role != DRBD_SECONDARY)
		return NULL;
	for (const struct drbd_peer *peer = state->peers; peer < state->peers + state->npeers;
	     peer++)
		for (unsigned int i = 0; i < peer->nvolumes; i++)
			if (peer->role == DRBD_SECONDARY &&
			    strcmp(peer->volumes[i].replication, "WFBitMapT") == 0)
				return peer;
	return NULL;
}

int drbd_restart_stalled_resync(const struct drbd_state *state, struct ferry_deadline deadline,
				struct ferry_error *err)
{
	const struct drbd_peer *peer = find_bitmap_source(state);
	char id[16];
	const char *const down[] = {
		"drbdsetup", "disconnect", state->resource, id, "--force", NULL
	};
	const char *const up[] = { "drbdsetup", "connect", state->resource, id, NULL };

	if (!peer)
		return statefile_remove(&bitmap_file, state->resource, err);
	if (!statefile_exists(&bitmap_file, state->resource))
		return statefile_write(&bitmap_file, state->resource, "", err);
	if (statefile_is_recent(&bitmap_file, state->resource, BITMAP_TIMEOUT_S))
		return 0;

	log_warning("%s: the resync from %s does not begin; reconnecting", state->resource,
		    peer->name);
	trace_event("resync-restarted", "%s: %s", state->resource, peer->name);
	statefile_remove(&bitmap_file, state->resource, NULL);
	snprintf(id, sizeof id, "%d", peer->node_id);
	/* Even after an error, the connection may be down. */
	run_checked(down, deadline_reserve(deadline, 4, INT32_MAX), NULL, NULL);
	return run_checked(up, deadline, NULL, err);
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
	r = drbd_connect(state, deadline, err);
	if (r < 0)
		return r;
	statefile_remove(&waiting_file, state->resource, NULL);
	trace_event("reconnected", "%s", state->resource);
	return 0;
}

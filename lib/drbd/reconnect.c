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
#include <sys/klog.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/drbd/drbd.h"
#include "lib/drbd/files.h"
#include "lib/drbd/find.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/statefile.h"

/* Exists while a resource waits for its address, because the kernel log may wrap. */
static const struct statefile waiting_file = { STATEFILE_RUN "/drbd", ".reconnect", NULL };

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

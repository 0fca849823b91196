/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `drbdsetup events2 --statistics RES` of drbd-utils 9.x, for the kernel modules 8.4 and 9.
 * Source: drbdsetup(8), "events2"; texts recorded in tests/fixtures/drbd.
 *
 * A tracker is fed line by line and holds the resource's last state as reported by the kernel. With
 * 8.4 there is one peer, `peer-node-id:0 conn-name:peer`.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/util/error.h"
#include "lib/util/ids.h"

#define DRBD_MAX_VOLUMES 32
#define DRBD_MAX_PEERS 8

enum drbd_role { DRBD_ROLE_UNKNOWN, DRBD_SECONDARY, DRBD_PRIMARY };
enum drbd_disk { /* in the kernel's order */
		 DRBD_DISKLESS,
		 DRBD_ATTACHING,
		 DRBD_DETACHING,
		 DRBD_FAILED,
		 DRBD_NEGOTIATING,
		 DRBD_INCONSISTENT,
		 DRBD_OUTDATED,
		 DRBD_DISK_UNKNOWN,
		 DRBD_CONSISTENT,
		 DRBD_UPTODATE,
};

struct drbd_volume {
	int volume; /* volume number */
	int minor; /* /dev/drbdMINOR; -1 unknown */
	enum drbd_disk disk;
	bool drained; /* its latest line says that no request is in flight */
};

struct drbd_peer_volume {
	int volume;
	enum drbd_disk disk;
	bool client; /* diskless on purpose (9 only: a tie-breaker): no replica to wait for */
	char replication[24]; /* "Established", "SyncSource", "Off", ... */
};

struct drbd_peer {
	int node_id;
	char name[NAME_SIZE];
	bool connected; /* connection:Connected */
	char connection[24];
	enum drbd_role role;
	unsigned int nvolumes;
	struct drbd_peer_volume volumes[DRBD_MAX_VOLUMES];
};

struct drbd_state {
	char resource[NAME_SIZE];
	bool exists; /* a resource line was seen and no destroy since */
	bool initial_done; /* the `exists -` line that ends the initial dump */
	enum drbd_role role;
	bool suspended; /* I/O frozen (suspended: other than "no") */
	char suspended_why[32]; /* DRBD 9 may name all of "user,no-data,fencing,quorum" */
	unsigned int nvolumes;
	struct drbd_volume volumes[DRBD_MAX_VOLUMES]; /* ascending by number */
	unsigned int npeers;
	struct drbd_peer peers[DRBD_MAX_PEERS];
};

void drbd_state_init(struct drbd_state *state, const char *resource);
/* One line without its newline. Lines about other resources are ignored, as are unknown kinds and
 * unknown keys; a line that cannot be understood, or more volumes or peers than fit, is -EINVAL and
 * leaves STATE as it was. */
int drbd_state_feed(struct drbd_state *state, const char *line, size_t len,
		    struct ferry_error *err);

/* Every volume's local disk is UpToDate (false when there is none). */
bool drbd_all_uptodate(const struct drbd_state *state);
/* The state is known, I/O is not suspended, and every volume is UpToDate here and on every
 * configured peer that keeps a replica (at least one): Connected, Established, UpToDate. */
bool drbd_fully_redundant(const struct drbd_state *state);
/* As much as a move needs: as above, but the disk here may be missing (Diskless, after an error or
 * a detach): then all that was written is on the peers. RET_WHY gets the obstacles in words, "" if
 * there are none. */
bool drbd_peers_current(const struct drbd_state *state, char *ret_why, size_t size);
/* What is missing for full redundancy, in words, for an exit reason; "" if nothing. */
void drbd_redundancy_text(const struct drbd_state *state, char *buf, size_t size);
/* The same in one static word, which stays the same while DRBD retries a connection or resyncs:
 * "suspended", "standalone", "disconnected" or "out-of-sync". NULL if redundant, or not up. */
const char *drbd_degradation(const struct drbd_state *state);
/* DRBD does not try to connect to a peer. */
bool drbd_standalone(const struct drbd_state *state);
bool drbd_any_peer_primary(const struct drbd_state *state);
/* A resync to a disk of this node is running or about to start; false while it is paused. */
bool drbd_is_sync_target(const struct drbd_state *state);

const char *drbd_role_name(enum drbd_role r);
const char *drbd_disk_name(enum drbd_disk d);

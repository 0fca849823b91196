/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Resource state from `drbdsetup events2 --statistics RES` (drbd-utils 9.x, modules 8.4 and 9).
 * Source: drbdsetup(8), "events2"; transcripts in tests/fixtures/drbd.
 *
 * A struct drbd_state is fed line by line, and holds the last state reported by the kernel. With
 * 8.4 there is one peer, `peer-node-id:0 conn-name:peer`.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/util/error.h"
#include "lib/util/for_each.h"
#include "lib/util/ids.h"

#define DRBD_MAX_VOLUMES 32
#define DRBD_MAX_PEERS 8

/* The document that has the repairs which Ferry leaves to the administrator */
#define DRBD_REPAIR_GUIDE "doc/howto/recover.md"
#define DRBD_FAILED_DISK_HINT "see \"A failed disk\" in " DRBD_REPAIR_GUIDE

enum drbd_role { DRBD_ROLE_UNKNOWN, DRBD_SECONDARY, DRBD_PRIMARY };
/* In the kernel's order. */
enum drbd_disk {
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
	bool client; /* intentionally diskless (a DRBD 9 tiebreaker) */
	bool drained; /* no requests in flight (upper-pending:0) in the latest event */
	uint64_t size_kib; /* as of the latest event that had one, else 0 */
};

struct drbd_peer_volume {
	int volume;
	enum drbd_disk disk;
	bool client; /* intentionally diskless (a DRBD 9 tiebreaker) */
	bool missed_writes; /* DISK is Outdated only by drbd_note_incomplete_resyncs() */
	char replication[24]; /* "Established", "SyncSource", "Off", ... */
	uint64_t out_of_sync_kib; /* as of the latest event; a change of it causes none */
};

struct drbd_peer {
	int node_id;
	char name[NAME_SIZE];
	bool connected; /* connection:Connected */
	bool has_link; /* a path is established, as it is during the handshake (DRBD 9 only) */
	char connection[24];
	enum drbd_role role;
	unsigned int nvolumes;
	struct drbd_peer_volume volumes[DRBD_MAX_VOLUMES];
};

/* The outcome of the last attempt to connect */
enum drbd_attempt {
	DRBD_ATTEMPT_UNKNOWN, /* not looked up, or no longer in the kernel log */
	DRBD_ATTEMPT_NO_ADDRESS, /* failed because the local address was missing */
	DRBD_ATTEMPT_SPLIT_BRAIN,
	DRBD_ATTEMPT_WRONG_SECRET, /* the other end failed to authenticate itself */
	DRBD_ATTEMPT_PROTOCOL_ERROR, /* DRBD 9 has given up in the handshake */
	DRBD_ATTEMPT_OTHER, /* anything else, such as a disconnect */
};

struct drbd_state {
	char resource[NAME_SIZE];
	bool exists; /* a resource line was seen and no destroy since */
	bool initial_done; /* the `exists -` line that ends the initial dump */
	enum drbd_role role;
	bool suspended; /* I/O frozen (suspended: other than "no") */
	char suspended_reason[32]; /* DRBD 9 may name all of "user,no-data,fencing,quorum" */
	unsigned int nvolumes;
	struct drbd_volume volumes[DRBD_MAX_VOLUMES]; /* ascending by number */
	unsigned int npeers;
	struct drbd_peer peers[DRBD_MAX_PEERS];
	enum drbd_attempt last_attempt; /* no event has it: see drbd_read_last_attempt() */
	bool is_restarting; /* likewise: only drbd_disconnect_briefly() has made it StandAlone */
};

#define drbd_for_each_peer(peer, state) array_for_each (peer, (state)->peers, (state)->npeers)

/* PARENT is anything with volumes and nvolumes, such as a state, a configuration or a peer. */
#define drbd_for_each_volume(vol, parent) \
	array_for_each (vol, (parent)->volumes, (parent)->nvolumes)

void drbd_state_init(struct drbd_state *state, const char *resource);

/*
 * Apply one line, without its newline. Other resources, and unknown events and keys, are ignored.
 * Returns -EINVAL, leaving STATE unchanged, for a malformed line or too many volumes or peers.
 */
int drbd_state_feed(struct drbd_state *state, const char *line, size_t len,
		    struct ferry_error *err);

/* Apply each line in the LEN bytes of TEXT, up to the first that drbd_state_feed() refuses. */
int drbd_state_feed_lines(struct drbd_state *state, const char *text, size_t len,
			  struct ferry_error *err);

/* Returns the peer with that node ID, or NULL. It is writable only if STATE is. */
struct drbd_peer *drbd_find_peer(const struct drbd_state *state, int node_id);

/* Returns the volume of that number, or NULL. As with strchr(), it is writable only if PEER is. */
struct drbd_peer_volume *drbd_peer_find_volume(const struct drbd_peer *peer, int volume);

/* Forget all peers but this one, so that the predicates below judge only the link to it. */
void drbd_state_select_peer(struct drbd_state *state, int node_id);

/* Whether all volumes are intentionally diskless, on this node or on PEER. */
bool drbd_is_tiebreaker(const struct drbd_state *state);
bool drbd_peer_is_tiebreaker(const struct drbd_peer *peer);

/* Like drbd_all_peers_connected(), but a tiebreaker may be away. */
bool drbd_all_replicas_connected(const struct drbd_state *state);

/*
 * Whether a guest could move to this node's replica. It must be UpToDate, and either be Primary or
 * be in sync with the Primary, with no block known to differ.
 */
bool drbd_follows_primary(const struct drbd_state *state);

/* Returns the KiB that this node has marked as out of sync with PEER, over all volumes. */
uint64_t drbd_peer_out_of_sync_kib(const struct drbd_peer *peer);

/* Every volume's local disk is UpToDate (false when there is none). */
bool drbd_all_uptodate(const struct drbd_state *state);

/* Some volume is not Diskless. A disk that is still being attached or detached counts. */
bool drbd_any_disk_attached(const struct drbd_state *state);

/*
 * The state is complete, I/O is not suspended, all local disks are UpToDate, and all peers with a
 * replica (at least one) are Connected, UpToDate, and Established or being verified.
 *
 * So every new write reaches them, which is what fencing and a handoff depend on. Blocks that are
 * marked as out of sync do not count here: see drbd_degradation().
 */
bool drbd_fully_redundant(const struct drbd_state *state);

/* As drbd_fully_redundant(), but one such peer is enough. */
bool drbd_has_second_replica(const struct drbd_state *state);

/*
 * What must hold throughout a migration. As drbd_fully_redundant(), but a local disk may be
 * Diskless, since all writes are then on the peers. RET_REASON lists the problems, or is "".
 */
bool drbd_peers_current(const struct drbd_state *state, char *ret_reason, size_t size);

/*
 * The precondition for a migration: drbd_peers_current(), and no block is known to differ, because
 * the disk would change under the running guest. Returns 0 or -ENOTCONN.
 */
int drbd_check_migration(const struct drbd_state *state, struct ferry_error *err);

/* List the causes of drbd_degradation(), for an exit reason; "" if there is none. */
void drbd_redundancy_text(const struct drbd_state *state, char *buf, size_t size);

/*
 * A static keyword that is stable during connection retries and resyncs: "suspended", "standalone",
 * "split-brain", "disconnected", "out-of-sync", "mismatch" or "no-tiebreaker". NULL if the resource
 * is down, or if all nodes are connected and in sync.
 */
const char *drbd_degradation(const struct drbd_state *state);

/*
 * A degradation that does not end by itself. Nodes report these numbers to each other, and the
 * highest one is shown.
 */
enum drbd_repair {
	DRBD_REPAIR_NONE,
	DRBD_REPAIR_MISMATCH, /* a verification has found blocks that differ */
	DRBD_REPAIR_STANDALONE,
	DRBD_REPAIR_SPLIT_BRAIN,
};

enum drbd_repair drbd_repair_needed(const struct drbd_state *state);

/* Whether any connection is StandAlone. */
bool drbd_standalone(const struct drbd_state *state);

bool drbd_any_peer_primary(const struct drbd_state *state);

bool drbd_any_peer_connected(const struct drbd_state *state);

/* False if there is no peer. */
bool drbd_all_peers_connected(const struct drbd_state *state);

/* A resync to a disk of this node is running or about to start; false while it is paused. */
bool drbd_is_sync_target(const struct drbd_state *state);

/* An online verification is running. DRBD refuses to resize a volume meanwhile. */
bool drbd_is_verifying(const struct drbd_state *state);

const char *drbd_role_name(enum drbd_role role);

const char *drbd_disk_name(enum drbd_disk disk);

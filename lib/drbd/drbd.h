/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Querying and controlling DRBD with drbdsetup(8) and, where the configuration is needed,
 * drbdadm(8). Functions return 0 or -errno unless noted.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "lib/drbd/conf.h"
#include "lib/drbd/events.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"

#define DRBD_BLOCK_MAJOR 147 /* Linux, Documentation/admin-guide/devices.txt */

/*
 * Get the local configuration of RESOURCE. If it is down, this is drbd_files_read(). If it is up,
 * errors in the files are tolerated: volumes and minors come from the kernel, and the rest from the
 * snapshot (files.h), else from the files, else it is empty.
 */
int drbd_conf_load(const char *resource, struct ferry_deadline deadline, struct drbd_conf *ret_conf,
		   struct ferry_error *err);

/* Major version of the loaded module, or -errno; -ENODEV only if it is certainly not loaded. */
int drbd_module_major(void);

/* An option of the disk section that Ferry wants to be "no": see doc/design/drbd9.md. */
#define DRBD_RESYNC_OPTION "resync-without-replication"

enum drbd_support { DRBD_IN_MODULE = 1, DRBD_IN_UTILS = 2, DRBD_IN_BOTH = 3 };

/* Returns the enum drbd_support of that option on this node, 0 if there is none, or -errno. */
int drbd_get_resync_support(struct ferry_deadline deadline, struct ferry_error *err);

/* drbd_conf_check() for the loaded module's version. */
int drbd_conf_check_local(const struct drbd_conf *conf, struct ferry_error *err);

/*
 * The drbdsetup binary for the loaded module. Saves an exec with 8.4, where drbdsetup only runs
 * drbdsetup-84.
 */
const char *drbd_setup_program(void);

/* Run "drbdadm COMMAND RESOURCE" with the configuration FILE, or the default one if it is NULL. */
int drbd_run_drbdadm(const char *file, const char *command, const char *resource,
		     struct ferry_deadline deadline, struct ferry_error *err);

/* Returns NULL on error. The caller frees the result. */
char *drbd_read_kernel_log(void);

/*
 * Apply drbd_note_incomplete_resyncs() to a STATE of this node. The functions below have done so
 * for every state that they return.
 */
void drbd_correct_peer_disks(struct drbd_state *state);

/* Get the current state. A resource that is down is no error: its "exists" is false. */
int drbd_get_state(const char *resource, struct ferry_deadline deadline,
		   struct drbd_state *ret_state, struct ferry_error *err);

/* Also get the lines that drbdsetup has printed, if it has succeeded. The caller frees them. */
int drbd_get_events(const char *resource, struct ferry_deadline deadline,
		    struct drbd_state *ret_state, char **ret_events, struct ferry_error *err);

/*
 * Follow events until DONE returns true. On -ETIMEDOUT, *ret_state is the last state seen. DRBD
 * sends an event for each object that a change affects, so what DONE does not test may lag behind.
 */
int drbd_wait(const char *resource, bool (*done)(const struct drbd_state *state, void *arg),
	      void *arg, struct ferry_deadline deadline, struct drbd_state *ret_state,
	      struct ferry_error *err);

/* An event stream that stays open, so that no event is lost between waits. */
struct drbd_watch;

/* Release *ret_watch with drbd_watch_close(). */
int drbd_watch_open(const char *resource, struct drbd_watch **ret_watch, struct ferry_error *err);

/* As drbd_wait(). If DONE is NULL, wait only for the initial state. */
int drbd_watch_until(struct drbd_watch *watch,
		     bool (*done)(const struct drbd_state *state, void *arg), void *arg,
		     struct ferry_deadline deadline, struct drbd_state *ret_state,
		     struct ferry_error *err);

/* Process pending events without blocking. *ret_state is valid until WATCH is closed. */
int drbd_watch_poll(struct drbd_watch *watch, const struct drbd_state **ret_state,
		    struct ferry_error *err);

/* From now on, report only the peer NODE_ID in WATCH's state; see drbd_state_select_peer(). */
void drbd_watch_select_peer(struct drbd_watch *watch, int node_id);

/* The state as of the last event processed, regardless of that selection. WATCH owns it. */
const struct drbd_state *drbd_watch_all_peers(const struct drbd_watch *watch);

void drbd_watch_close(struct drbd_watch *watch); /* accepts NULL */

/* Load the kernel module if necessary. */
int drbd_load_module(struct ferry_deadline deadline, struct ferry_error *err);

/*
 * Bring RESOURCE up, even if the local address is missing. Idempotent. Call drbd_snapshot_update()
 * first.
 */
int drbd_up(const char *resource, struct ferry_deadline deadline, struct ferry_error *err);

/*
 * Take RESOURCE down, without reading the configuration. Idempotent. Returns -EBUSY, naming the
 * holder, if a device stays open for half of the time to DEADLINE.
 */
int drbd_down(const char *resource, struct ferry_deadline deadline, struct ferry_error *err);

/*
 * Kill the kernel's calls of the fence-peer handler for RESOURCE, which must not be Primary, and
 * wait until the kernel has noticed. Returns 0 or -ETIMEDOUT.
 */
int drbd_end_fence_handlers(const char *resource, struct ferry_deadline deadline,
			    struct ferry_error *err);

/*
 * Give up the backing device of MINOR. A Primary waits for the requests in flight, and refuses if
 * it has the last current replica.
 */
int drbd_detach(int minor, struct ferry_deadline deadline, struct ferry_error *err);

/* Disconnect from PEER, and wait until the connection is StandAlone. Idempotent. */
int drbd_make_standalone(const char *resource, const struct drbd_peer *peer,
			 struct ferry_deadline deadline, struct ferry_error *err);

/* Begin to disconnect from PEER. With FORCE, DRBD 9 does not ask the peer to agree. */
int drbd_disconnect_peer(const char *resource, const struct drbd_peer *peer, bool force,
			 struct ferry_deadline deadline, struct ferry_error *err);

/* Make the connection StandAlone without asking the peer (DRBD 8.4 only). */
int drbd_drop_connection(const char *resource, struct ferry_deadline deadline,
			 struct ferry_error *err);

/* Do that to end a handshake between different volumes, and log it. Another would end no better. */
int drbd_drop_handshake(const char *resource, struct ferry_deadline deadline,
			struct ferry_error *err);

/*
 * With DRBD 9, end any handshake with a peer that has more volumes, and stay StandAlone. It would
 * repeat forever, and hold up the Primary's first write to each volume. Errors are only logged.
 */
void drbd_reject_unknown_volumes(const struct drbd_state *state, struct ferry_deadline deadline);

/*
 * Nodes with different volumes never finish their handshake, and a change of their state would hang
 * in the kernel. If STATE has a handshake that goes on for 15 s, or for half of the time to
 * DEADLINE, disconnect. Errors are only logged.
 */
void drbd_end_stuck_handshake(const struct drbd_state *state, struct ferry_deadline deadline);

/*
 * Connect the peers that are StandAlone. This never discards data: after a split brain, DRBD itself
 * refuses to connect.
 */
int drbd_connect(const struct drbd_state *state, struct ferry_deadline deadline,
		 struct ferry_error *err);

/* True only if this host certainly lacks its replication address. */
bool drbd_address_missing(const struct drbd_conf *conf);

/* If STATE is StandAlone, look up the cause, and set its last_attempt and is_restarting. */
void drbd_read_last_attempt(struct drbd_state *state);

/*
 * Reconnect a resource that went StandAlone for lack of its local address, once that is back, or
 * because it has refused a host. Call from each monitor, after drbd_read_last_attempt(). Does
 * nothing after a split brain or "drbdadm disconnect".
 */
int drbd_reconnect(const struct drbd_state *state, struct ferry_deadline deadline,
		   struct ferry_error *err);

/* Disconnect from PEER. drbd_restart_stalled_resync() connects it again. */
int drbd_disconnect_briefly(const char *resource, const struct drbd_peer *peer,
			    struct ferry_deadline deadline, struct ferry_error *err);

/* Do that to end a resync that is stuck, and log it. */
int drbd_restart_connection(const char *resource, const struct drbd_peer *peer,
			    struct ferry_deadline deadline, struct ferry_error *err);

/* Like that, but wait for the disconnection, and connect again without waiting for a monitor. */
int drbd_restart_connection_now(const char *resource, const struct drbd_peer *peer,
				struct ferry_deadline deadline, struct ferry_error *err);

/*
 * Start a full resync of each volume for which drbd_volume_is_left_behind(). Does nothing unless
 * both the state SEEN and a new query show such a volume.
 */
int drbd_resync_left_behind(const struct drbd_state *seen, struct ferry_deadline deadline,
			    struct ferry_error *err);

/* Copy the marked blocks to drbd_find_neglected_peer(), if there is one (DRBD 9 only). */
int drbd_resync_neglected_peer(const struct drbd_state *state, struct ferry_deadline deadline,
			       struct ferry_error *err);

/*
 * Start a resync of each volume with missed_writes. Only from then on does DRBD's metadata say that
 * the peer is behind. Failures are logged.
 */
void drbd_resend_missed_writes(const struct drbd_state *state, struct ferry_deadline deadline);

/* Drop what the monitors have noted about the connections of a resource that goes down. */
void drbd_forget_connections(const char *resource);

#define DRBD_HANDSHAKE_STUCK 1

/*
 * Detect and end a stall: see "Stalled resyncs" in doc/design/drbd9.md. With DRBD 8.4, end a resync
 * that only its target has finished, and return DRBD_HANDSHAKE_STUCK if drbd_drop_handshake() is
 * due. Each monitor calls this.
 */
int drbd_restart_stalled_resync(const struct drbd_state *state, struct ferry_deadline deadline,
				struct ferry_error *err);

/*
 * Promote, never with --force. STATE supplies the minors, which 8.4 promotes one by one. Returns
 * -EBUSY if a peer is still Primary after a few seconds. Without DRBD's quorum, the fence-peer
 * handler decides.
 */
int drbd_primary(const struct drbd_state *state, struct ferry_deadline deadline,
		 struct ferry_error *err);

/* Promote an Outdated disk. DRBD calls no handler for that, so the peers must be banned already. */
int drbd_force_primary(const char *resource, struct ferry_deadline deadline,
		       struct ferry_error *err);

/* Demote. Returns -EBUSY, naming the holder, if a device is open. */
int drbd_secondary(const struct drbd_state *state, struct ferry_deadline deadline,
		   struct ferry_error *err);

/* Make suspended I/O fail: detach all disks by force, and resume it once they are Diskless. */
int drbd_fail_io(const struct drbd_state *state, struct ferry_deadline deadline,
		 struct ferry_error *err);

/* Resume suspended I/O. Safe only once no disconnected peer can be promoted. */
int drbd_resume_io(const struct drbd_state *state, struct ferry_deadline deadline,
		   struct ferry_error *err);

/*
 * Get the options that the kernel has for RESOURCE, including defaults, as "drbdsetup show" prints
 * them. They include the shared secret. The caller frees *RET_TEXT.
 */
int drbd_show(const char *resource, struct ferry_deadline deadline, char **ret_text,
	      struct ferry_error *err);

/*
 * Get the size in bytes to which the kernel limits VOLUME, or 0 if there is no limit. It is larger
 * than the device if DRBD could not carry out a resize. Returns -ENODATA if the option is not
 * shown, as for a volume without a disk.
 */
int drbd_get_size_option(const char *resource, int volume, struct ferry_deadline deadline,
			 uint64_t *ret_bytes, struct ferry_error *err);

/* This node's history (generation.h), as kept for PEER. The caller frees it. */
int drbd_get_history(const struct drbd_state *state, const struct drbd_peer *peer,
		     struct ferry_deadline deadline, char **ret_history, struct ferry_error *err);

/* Begin a new data generation (DRBD 9 only). DRBD refuses that while a peer is connected. */
int drbd_begin_generation(const struct drbd_state *state, struct ferry_deadline deadline,
			  struct ferry_error *err);

/*
 * Set the kernel's fencing policy to POLICY, a value of that option in drbd.conf(5). With DRBD 8.4
 * it belongs to each attached disk, so a volume that is Diskless has none, and is skipped.
 */
int drbd_set_fencing(const char *resource, const char *policy, struct ferry_deadline deadline,
		     struct ferry_error *err);

/*
 * Set the fencing policy, the protocol and auto-promote as in the snapshot (files.h), if the kernel
 * has weaker ones. A file may have been corrected without "drbdadm adjust".
 */
int drbd_restore_safety(const char *resource, struct ferry_deadline deadline,
			struct ferry_error *err);

/*
 * Turn DRBD 9's quorum off, or set it as configured again. Both do nothing with DRBD 8.4. See
 * "Quorum" in doc/design/fencing.md.
 */
int drbd_lift_quorum(const char *resource, struct ferry_deadline deadline, struct ferry_error *err);
int drbd_restore_quorum(const char *resource, struct ferry_deadline deadline,
			struct ferry_error *err);

/* Give the kernel the shared secret in CONF. A connection that is established stays so. */
int drbd_set_secret(const struct drbd_conf *conf, struct ferry_deadline deadline,
		    struct ferry_error *err);

/* Whether the kernel has allow-two-primaries set on any connection of RESOURCE. */
int drbd_two_primaries_get(const char *resource, struct ferry_deadline deadline, bool *ret_allowed,
			   struct ferry_error *err);

/*
 * Set or clear allow-two-primaries at run time; both 8.4 and 9 propagate it to a connected peer.
 * Clearing it waits a few seconds for a peer's demotion, and returns -EBUSY if there are still two
 * Primaries.
 */
int drbd_two_primaries_set(const char *resource, bool allowed, struct ferry_deadline deadline,
			   struct ferry_error *err);

/* The minor number of the DRBD device at PATH, or -1 if there is none. */
int drbd_minor_of(const char *path);

/*
 * Get the name of the resource that owns /dev/drbdMINOR. Returns -ENXIO if none that is up does;
 * -ENOENT means that drbdsetup is missing.
 */
int drbd_resource_of(int minor, struct ferry_deadline deadline, char *ret_resource, size_t size,
		     struct ferry_error *err);

/* This node's backing disk for volume VOLUME of RESOURCE, as the configuration names it. */
int drbd_backing_disk(const char *resource, int volume, struct ferry_deadline deadline,
		      char *ret_path, size_t size, struct ferry_error *err);

/*
 * Whether any device of the resource is in use. BUF describes one user, as for blockdev_holder();
 * DRBD's own error messages do not name it.
 */
bool drbd_find_holder(const struct drbd_state *state, char *buf, size_t size);

/* /sys/block/drbdMINOR: size in bytes and logical block size. -ENXIO when not attached. */
int drbd_device_limits(int minor, uint64_t *ret_bytes, unsigned int *ret_logical_block,
		       struct ferry_error *err);

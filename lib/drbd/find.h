/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lookups in the output of drbdsetup and in the kernel log. */
#pragma once

#include <stddef.h>

#include "lib/drbd/events.h"

/*
 * Find the resource that owns MINOR in EVENTS, the output of `drbdsetup events2 --now` for all
 * resources (see events.h). Returns 0, -ENOENT or -ENAMETOOLONG.
 */
int drbd_find_minor(const char *events, int minor, char *ret_resource, size_t size);

/*
 * Find the option "size" of VOLUME in SETTINGS, from drbd_show(), in bytes. Returns 0, or -ENOENT
 * if it is not shown, as for a volume without a disk.
 */
int drbd_find_size_option(const char *settings, int volume, uint64_t *ret_bytes);

/*
 * Outcome of the resource's last connection attempt, which DRBD reports only in the kernel LOG.
 * Source: drbd_try_connect(), prepare_listen_socket() and drbd_sync_handshake() in drbd_receiver.c.
 */
enum drbd_attempt drbd_find_attempt(const char *log, const struct drbd_state *state);

/* Whether VOLUME is Outdated, and gets no resync although PEER is an UpToDate Primary. */
bool drbd_volume_is_left_behind(const struct drbd_volume *volume, const struct drbd_peer *peer);

/* Whether a connected peer's VOLUME is Outdated, and gets neither writes nor a resync. */
bool drbd_peer_volume_stays_outdated(const struct drbd_peer_volume *volume);

/* A Secondary with such a volume, if this node is an UpToDate Primary; or NULL. */
const struct drbd_peer *drbd_find_neglected_peer(const struct drbd_state *state);

/*
 * Whether this Primary leaves a connected peer Outdated, or this Secondary waits for its Primary's
 * bitmap. Either alone is normal for a while. If both are true, DRBD has cancelled the resync on
 * the Primary only: see "Stalled resyncs" in doc/design/drbd9.md.
 */
bool drbd_resync_seems_cancelled(const struct drbd_state *state);

/*
 * The following functions find a peer of a Secondary that has several. They return a pointer into
 * STATE, or NULL. See "Stalled resyncs" in doc/design/drbd9.md.
 */

/* The Primary for which drbd_volume_is_left_behind() is true of some local volume. */
const struct drbd_peer *drbd_find_unfollowed_primary(const struct drbd_state *state);

/* Another Secondary with which this one exchanges bitmaps, which is normal for a moment. */
const struct drbd_peer *drbd_find_stalled_peer(const struct drbd_state *state);

/* Another Secondary that is Outdated and gets no resync: the other end of such a stall. */
const struct drbd_peer *drbd_find_outdated_peer(const struct drbd_state *state);

/* Another Secondary for which blocks are marked, although both are in sync with the Primary. */
const struct drbd_peer *drbd_find_marked_peer(const struct drbd_state *state);

/* A Secondary for which this node is still SyncSource, although no block is left; or NULL. */
const struct drbd_peer *drbd_find_finished_target(const struct drbd_state *state);

/*
 * Whether the only peer is connected, but has not answered for some of the volumes. False if a
 * Primary depends on that connection for its data.
 */
bool drbd_has_unmatched_volume(const struct drbd_state *state);

/* Likewise, except on a Secondary whose other volumes get its Primary's writes all the same. */
bool drbd_handshake_seems_stuck(const struct drbd_state *state);

/* Whether DRBD 9 has reached PEER, but has not agreed on a connection with it yet. */
bool drbd_peer_is_in_handshake(const struct drbd_peer *peer);

/*
 * Whether the kernel LOG says that PEER, in its present handshake, has named a volume that this
 * node lacks. Source: config_unknown_volume() in drbd_receiver.c.
 */
bool drbd_find_unknown_volume(const char *log, const char *resource, const struct drbd_peer *peer);

/* Whether this node has marks for an UpToDate Secondary, which the kernel's log may explain. */
bool drbd_may_have_incomplete_resync(const struct drbd_state *state);

/*
 * Call such a volume of a peer Outdated if the kernel's LOG shows that the marks are blocks which
 * its resync has missed, and not a verification's. See doc/design/drbd9.md.
 */
void drbd_note_incomplete_resyncs(const char *log, struct drbd_state *state);

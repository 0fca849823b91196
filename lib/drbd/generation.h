/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * DRBD's data generations, for replicas that cannot connect to compare them. Source: "Generation
 * identifiers" in the User's Guide, and get-gi in drbdsetup(8).
 *
 * A history has one line of "drbdsetup get-gi" for each volume: CURRENT:BITMAP:OLDER:OLDEST:FLAGS,
 * with UUIDs of 16 hexadecimal digits. DRBD 9 keeps a BITMAP for each peer, and a recent generation
 * may be on record only there. So the same output for each other peer follows in that line,
 * after a space. A generation has the CURRENT of each volume, separated by commas.
 */
#pragma once

#include <stdbool.h>

/* The generation at which HISTORY ends, or NULL if that is malformed. The caller frees it. */
char *drbd_generation_of(const char *history);

/*
 * Whether a replica with HISTORY has all writes of GENERATION. False if either is malformed.
 * HISTORY may have one more volume, except the first, as it does while a disk is added or removed.
 */
bool drbd_history_includes(const char *history, const char *generation);

/* Whether two generations are the same, but for such a volume. False if either is NULL. */
bool drbd_generations_match(const char *a, const char *b);

/* Whether some volume has no generation in both histories. False if either is malformed. */
bool drbd_histories_unrelated(const char *history, const char *other);

/*
 * Whether nothing is lost if volume INDEX of a replica with HISTORY overwrites a volume whose own
 * history is LINE: that is Inconsistent, or in an included generation. False if LINE is malformed.
 */
bool drbd_history_supersedes(const char *history, unsigned int index, const char *line);

/* With DRBD 9: whether a Secondary has crashed as Primary, and has not met its peers since. */
bool drbd_history_has_crash(const char *history);

/*
 * Whether DRBD 9 takes the peer of some volume to be in an older generation, and so begins no new
 * one for it. Another role bit is enough for that. Source: rotate_current_into_bitmap().
 */
bool drbd_history_seems_ahead(const char *history);

/*
 * Whether some volume has DRBD's note that the peer was sent the current generation too. That has
 * the Primary's role bit, unlike the copy that a resync leaves in the same place.
 */
bool drbd_history_shares_current(const char *history);

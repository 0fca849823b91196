/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
/* What a struct drbd_state means (declared in drbd_events.h), and DRBD's words (drbd_words.h). */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/drbd/events.h"
#include "lib/drbd/words.h"

static const char *const role_names[] = {
	[DRBD_ROLE_UNKNOWN] = "Unknown",
	[DRBD_SECONDARY] = "Secondary",
	[DRBD_PRIMARY] = "Primary",
};

static const char *const disk_names[] = {
	[DRBD_DISKLESS] = "Diskless",	    [DRBD_ATTACHING] = "Attaching",
	[DRBD_DETACHING] = "Detaching",	    [DRBD_FAILED] = "Failed",
	[DRBD_NEGOTIATING] = "Negotiating", [DRBD_INCONSISTENT] = "Inconsistent",
	[DRBD_OUTDATED] = "Outdated",	    [DRBD_DISK_UNKNOWN] = "DUnknown",
	[DRBD_CONSISTENT] = "Consistent",   [DRBD_UPTODATE] = "UpToDate",
};

const char *drbd_role_name(enum drbd_role r)
{
	return (unsigned int)r <= DRBD_PRIMARY ? role_names[r] : "Unknown";
}

const char *drbd_disk_name(enum drbd_disk d)
{
	return (unsigned int)d <= DRBD_UPTODATE ? disk_names[d] : "DUnknown";
}

int drbd_role_read(const char *word, enum drbd_role *ret)
{
	for (enum drbd_role r = DRBD_ROLE_UNKNOWN; r <= DRBD_PRIMARY; r++) {
		if (strcmp(word, role_names[r]) == 0) {
			*ret = r;
			return 0;
		}
	}
	return -EINVAL;
}

int drbd_disk_read(const char *word, enum drbd_disk *ret)
{
	for (enum drbd_disk d = DRBD_DISKLESS; d <= DRBD_UPTODATE; d++) {
		if (strcmp(word, disk_names[d]) == 0) {
			*ret = d;
			return 0;
		}
	}
	return -EINVAL;
}

void drbd_state_init(struct drbd_state *state, const char *resource)
{
	memset(state, 0, sizeof *state);
	snprintf(state->resource, sizeof state->resource, "%s", resource);
}

bool drbd_all_uptodate(const struct drbd_state *state)
{
	for (unsigned int i = 0; i < state->nvolumes; i++)
		if (state->volumes[i].disk != DRBD_UPTODATE)
			return false;
	return state->exists && state->nvolumes > 0;
}

bool drbd_any_peer_primary(const struct drbd_state *state)
{
	for (unsigned int i = 0; i < state->npeers; i++)
		if (state->peers[i].role == DRBD_PRIMARY)
			return true;
	return false;
}

bool drbd_is_sync_target(const struct drbd_state *state)
{
	static const char *const words[] = { "StartingSyncT", "WFSyncUUID", "WFBitMapT",
					     "SyncTarget" };

	for (unsigned int i = 0; i < state->npeers; i++)
		for (unsigned int v = 0; v < state->peers[i].nvolumes; v++)
			for (size_t w = 0; w < sizeof words / sizeof words[0]; w++)
				if (strcmp(state->peers[i].volumes[v].replication, words[w]) == 0)
					return true;
	return false;
}

static const struct drbd_peer_volume *peer_volume(const struct drbd_peer *p, int volume)
{
	for (unsigned int i = 0; i < p->nvolumes; i++)
		if (p->volumes[i].volume == volume)
			return &p->volumes[i];
	return NULL;
}

/* Whether the peer is diskless on purpose for all volumes: a tie-breaker, which keeps no replica.
 */
static bool peer_is_client(const struct drbd_state *state, const struct drbd_peer *p)
{
	for (unsigned int i = 0; i < state->nvolumes; i++) {
		const struct drbd_peer_volume *v = peer_volume(p, state->volumes[i].volume);

		if (!v || !v->client)
			return false;
	}
	return true;
}

/* The faults as a list in words, cut off where BUF ends; with BUF NULL they are only counted. */
struct faults {
	char *buf;
	size_t size;
	unsigned int count;
};

static void __attribute__((format(printf, 2, 3))) fault(struct faults *f, const char *fmt, ...)
{
	size_t used = f->buf ? strnlen(f->buf, f->size) : 0;
	va_list ap;

	if (f->count++ > 0 && used + 2 < f->size) {
		strcpy(f->buf + used, ", ");
		used += 2;
	}
	if (used >= f->size)
		return;
	va_start(ap, fmt);
	vsnprintf(f->buf + used, f->size - used, fmt, ap);
	va_end(ap);
}

static void peer_faults(const struct drbd_state *state, const struct drbd_peer *p, struct faults *f)
{
	char peer[NAME_SIZE + 8] = "the peer";

	/* DRBD 8.4 does not know its peer's name, and calls it "peer". */
	if (p->name[0] && strcmp(p->name, "peer") != 0)
		snprintf(peer, sizeof peer, "peer %s", p->name);
	if (!p->connected) {
		fault(f, "%s is not connected (%s)", peer, p->connection);
		return;
	}
	for (unsigned int i = 0; i < state->nvolumes; i++) {
		int volume = state->volumes[i].volume;
		const struct drbd_peer_volume *v = peer_volume(p, volume);

		if (!v) {
			fault(f, "%s does not know volume %d", peer, volume);
			continue;
		}
		if (v->disk != DRBD_UPTODATE)
			fault(f, "volume %d on %s is %s", volume, peer, drbd_disk_name(v->disk));
		if (strcmp(v->replication, "Established") != 0)
			fault(f, "volume %d with %s is in state %s", volume, peer, v->replication);
	}
}

/* Whether volume V was just created, on this node and all peers, and nobody has chosen yet whose
 * data counts: DRBD waits for that for ever. */
static bool is_new(const struct drbd_state *state, const struct drbd_volume *v)
{
	unsigned int same = 0;

	for (unsigned int i = 0; v->disk == DRBD_INCONSISTENT && i < state->npeers; i++) {
		const struct drbd_peer_volume *p = peer_volume(&state->peers[i], v->volume);

		if (!state->peers[i].connected || !p || p->disk != DRBD_INCONSISTENT ||
		    strcmp(p->replication, "Established") != 0)
			return false;
		same++;
	}
	return same > 0;
}

static void all_faults(const struct drbd_state *state, bool want_own_disk, struct faults *f)
{
	unsigned int replicas = 0;

	if (!state->initial_done)
		fault(f, "DRBD has not told its whole state yet");
	if (!state->exists || state->nvolumes == 0) {
		fault(f, "DRBD resource %s is not up", state->resource);
		return;
	}
	if (state->suspended)
		fault(f, "I/O is suspended (%s)", state->suspended_why);
	for (unsigned int i = 0; i < state->nvolumes; i++) {
		enum drbd_disk disk = state->volumes[i].disk;

		if (is_new(state, &state->volumes[i]))
			fault(f,
			      "volume %d is new, and it was never said whose disk counts: see man "
			      "ferry-drbd, A NEW RESOURCE",
			      state->volumes[i].volume);
		else if (disk != DRBD_UPTODATE && (want_own_disk || disk != DRBD_DISKLESS))
			fault(f, "volume %d here is %s", state->volumes[i].volume,
			      drbd_disk_name(disk));
	}
	for (unsigned int i = 0; i < state->npeers; i++) {
		if (peer_is_client(state, &state->peers[i]))
			continue;
		replicas++;
		peer_faults(state, &state->peers[i], f);
	}
	if (replicas == 0)
		fault(f, "there is no peer with a replica");
}

bool drbd_fully_redundant(const struct drbd_state *state)
{
	struct faults f = { NULL, 0, 0 };

	all_faults(state, true, &f);
	return f.count == 0;
}

bool drbd_peers_current(const struct drbd_state *state, char *ret_why, size_t size)
{
	struct faults f = { ret_why, size, 0 };

	if (size > 0)
		ret_why[0] = '\0';
	all_faults(state, false, &f);
	return f.count == 0;
}

void drbd_redundancy_text(const struct drbd_state *state, char *buf, size_t size)
{
	struct faults f = { buf, size, 0 };

	if (size == 0)
		return;
	buf[0] = '\0';
	all_faults(state, true, &f);
}

bool drbd_standalone(const struct drbd_state *state)
{
	for (unsigned int i = 0; i < state->npeers; i++)
		if (strcmp(state->peers[i].connection, "StandAlone") == 0)
			return true;
	return state->exists && state->npeers == 0; /* 8.4 announces it as "destroy connection" */
}

const char *drbd_degradation(const struct drbd_state *state)
{
	if (!state->exists || drbd_fully_redundant(state))
		return NULL;
	if (state->suspended)
		return "suspended";
	if (drbd_standalone(state))
		return "standalone";
	for (unsigned int i = 0; i < state->npeers; i++)
		if (!state->peers[i].connected && !peer_is_client(state, &state->peers[i]))
			return "disconnected";
	return "out-of-sync";
}

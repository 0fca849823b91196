/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lookups in the output of drbdsetup and in the kernel log. */
/* Pure: no I/O, no clock. */
#include "lib/drbd/find.h"

#include <errno.h>
#include <glib.h>
#include <stdio.h>
#include <string.h>

#include "lib/util/ids.h"

/* The value of the first field that starts with KEY, or NULL. */
static const char *field_value(char **fields, const char *key)
{
	for (; *fields; fields++)
		if (g_str_has_prefix(*fields, key))
			return *fields + strlen(key);
	return NULL;
}

int drbd_find_minor(const char *events, int minor, char *ret_resource, size_t size)
{
	g_auto(GStrv) lines = g_strsplit(events, "\n", -1);
	g_autofree char *number = g_strdup_printf("%d", minor);

	for (char **line = lines; *line; line++) {
		g_auto(GStrv) fields = g_strsplit(*line, " ", -1);
		const char *name = field_value(fields, "name:");

		if (!g_str_has_prefix(*line, "exists device ") || !name ||
		    g_strcmp0(field_value(fields, "minor:"), number) != 0)
			continue;
		if (strlen(name) >= size)
			return -ENAMETOOLONG;
		strcpy(ret_resource, name);
		return 0;
	}
	return -ENOENT;
}

int drbd_find_size_option(const char *settings, int volume, uint64_t *ret_bytes)
{
	/* With DRBD 9, the volumes of the connections follow those of this host. */
	g_autofree char *pattern = g_strdup_printf("^\\s*volume %d \\{\\n(?:(?!\\s*volume "
						   ").*\\n)*?\\s*size\\s+([0-9]+)s;",
						   volume);
	g_auto(GStrv) parts =
		g_regex_split_simple(pattern, settings, G_REGEX_MULTILINE | G_REGEX_RAW, 0);

	if (g_strv_length(parts) < 2)
		return -ENOENT;
	*ret_bytes = g_ascii_strtoull(parts[1], NULL, 10) * 512;
	return 0;
}

/*
 * Whether LINE is about a device of the resource. Depending on its version, DRBD writes "block
 * drbd0:", "drbd r0/0 drbd0:" or "drbd r0/0 drbd0 PEER:".
 */
static bool names_device(const char *line, const struct drbd_state *state)
{
	drbd_for_each_volume (volume, state) {
		char alone[24], with_peer[24];

		snprintf(alone, sizeof alone, "drbd%d: ", volume->minor);
		snprintf(with_peer, sizeof with_peer, " drbd%d ", volume->minor);
		if (strstr(line, alone) || strstr(line, with_peer))
			return true;
	}
	return false;
}

/*
 * Returns the message in LINE if it is about the resource or, since DRBD 9 names the peer, about
 * one of its StandAlone connections. Returns "" otherwise.
 */
static const char *connection_message(const char *line, const struct drbd_state *state)
{
	char prefix[2 * NAME_SIZE + 16];

	snprintf(prefix, sizeof prefix, "drbd %s: ", state->resource);
	for (unsigned int i = 0; i < state->npeers && !strstr(line, prefix); i++)
		if (strcmp(state->peers[i].connection, "StandAlone") == 0)
			snprintf(prefix, sizeof prefix, "drbd %s %s: ", state->resource,
				 state->peers[i].name);
	return strstr(line, prefix) ? strstr(line, prefix) + strlen(prefix) : "";
}

/*
 * Whether LINE reports a split brain. DRBD calls the data "unrelated" if the generation at which it
 * has diverged is no longer on record.
 */
static bool reports_divergence(const char *line)
{
	return strstr(line, ": Split-Brain detected but unresolved") ||
	       strstr(line, ": Unrelated data, aborting");
}

enum drbd_attempt drbd_find_attempt(const char *log, const struct drbd_state *state)
{
	enum drbd_attempt last = DRBD_ATTEMPT_UNKNOWN;
	char line[2 * NAME_SIZE + 128];

	while ((log = strstr(log, "drbd"))) {
		const size_t len = strcspn(log, "\n");
		const char *text;
		int err;

		snprintf(line, sizeof line, "%.*s", (int)len, log);
		log += len;
		text = connection_message(line, state);
		if (g_str_has_prefix(text, "conn( StandAlone -> ") ||
		    g_str_has_prefix(text, "conn( Unconnected -> Connecting"))
			last = DRBD_ATTEMPT_OTHER;
		else if (sscanf(text, "bind before %*s failed, err = %5d", &err) == 1)
			last = err == -EADDRNOTAVAIL ? DRBD_ATTEMPT_NO_ADDRESS : DRBD_ATTEMPT_OTHER;
		else if (strcmp(text, "Authentication of peer failed") == 0)
			last = DRBD_ATTEMPT_WRONG_SECRET;
		else if (g_str_has_prefix(text, "error receiving P_STATE,") && state->npeers > 1 &&
			 last != DRBD_ATTEMPT_SPLIT_BRAIN)
			last = DRBD_ATTEMPT_PROTOCOL_ERROR;
		else if (reports_divergence(line) && names_device(line, state))
			last = DRBD_ATTEMPT_SPLIT_BRAIN;
	}
	return last;
}

bool drbd_volume_is_left_behind(const struct drbd_volume *volume, const struct drbd_peer *peer)
{
	const struct drbd_peer_volume *remote = drbd_peer_find_volume(peer, volume->volume);

	if (volume->disk != DRBD_OUTDATED || peer->role != DRBD_PRIMARY || !remote)
		return false;
	return remote->disk == DRBD_UPTODATE && strcmp(remote->replication, "Established") == 0;
}

const struct drbd_peer *drbd_find_unfollowed_primary(const struct drbd_state *state)
{
	if (state->role != DRBD_SECONDARY || state->npeers < 2)
		return NULL;
	drbd_for_each_peer (peer, state)
		drbd_for_each_volume (volume, state)
			if (drbd_volume_is_left_behind(volume, peer))
				return peer;
	return NULL;
}

/* The first peer in that ROLE for one of whose volumes MATCHES is true, or NULL. */
static const struct drbd_peer *find_peer(const struct drbd_state *state, enum drbd_role role,
					 bool (*matches)(const struct drbd_peer_volume *))
{
	drbd_for_each_peer (peer, state)
		drbd_for_each_volume (volume, peer)
			if (peer->role == role && matches(volume))
				return peer;
	return NULL;
}

static const struct drbd_peer *find_secondary(const struct drbd_state *state,
					      bool (*matches)(const struct drbd_peer_volume *))
{
	if (state->role != DRBD_SECONDARY || state->npeers < 2)
		return NULL;
	return find_peer(state, DRBD_SECONDARY, matches);
}

static bool exchanges_bitmaps(const struct drbd_peer_volume *volume)
{
	return g_str_has_prefix(volume->replication, "WFBitMap");
}

const struct drbd_peer *drbd_find_stalled_peer(const struct drbd_state *state)
{
	return find_secondary(state, exchanges_bitmaps);
}

bool drbd_peer_volume_stays_outdated(const struct drbd_peer_volume *volume)
{
	return volume->disk == DRBD_OUTDATED && strcmp(volume->replication, "Established") == 0;
}

const struct drbd_peer *drbd_find_outdated_peer(const struct drbd_state *state)
{
	return find_secondary(state, drbd_peer_volume_stays_outdated);
}

const struct drbd_peer *drbd_find_neglected_peer(const struct drbd_state *state)
{
	if (state->role != DRBD_PRIMARY || !drbd_all_uptodate(state))
		return NULL;
	return find_peer(state, DRBD_SECONDARY, drbd_peer_volume_stays_outdated);
}

bool drbd_resync_seems_cancelled(const struct drbd_state *state)
{
	if (state->role == DRBD_PRIMARY)
		return find_peer(state, DRBD_SECONDARY, drbd_peer_volume_stays_outdated) != NULL;
	return find_peer(state, DRBD_PRIMARY, exchanges_bitmaps) != NULL;
}

static bool keeps_marks(const struct drbd_peer_volume *volume)
{
	return volume->disk == DRBD_UPTODATE && volume->out_of_sync_kib > 0 &&
	       strcmp(volume->replication, "Established") == 0;
}

const struct drbd_peer *drbd_find_marked_peer(const struct drbd_state *state)
{
	return drbd_follows_primary(state) ? find_secondary(state, keeps_marks) : NULL;
}

bool drbd_may_have_incomplete_resync(const struct drbd_state *state)
{
	/*
	 * A Secondary's marks can also stem from the writes of a Primary, and a replica that it
	 * does not see may have given its peer newer data.
	 */
	const bool is_current = state->role == DRBD_PRIMARY || (!drbd_any_peer_primary(state) &&
								drbd_all_replicas_connected(state));

	return is_current && drbd_all_uptodate(state) &&
	       find_peer(state, DRBD_SECONDARY, keeps_marks);
}

/*
 * Whether the last change of the replication state that LOG shows after PREFIX ends a resync from
 * this node that has left blocks behind, or has not replicated the writes. DRBD warns of the former
 * just before that change. Source: drbd_resync_finished() in drbd_sender.c.
 */
static bool ended_incompletely(const char *log, const char *prefix)
{
	bool found = false, has_blocks_left = false;

	while ((log = strstr(log, prefix))) {
		g_autofree char *line = g_strndup(log, strcspn(log, "\n"));

		if (strstr(line, " expected n_oos:"))
			has_blocks_left = true;
		if (strstr(line, " repl( ")) {
			found = strstr(line, "SyncS") && strstr(line, " -> Established )") &&
				(has_blocks_left || strstr(line, " replication( no -> yes )"));
			has_blocks_left = false;
		}
		log += strlen(prefix);
	}
	return found;
}

void drbd_note_incomplete_resyncs(const char *log, struct drbd_state *state)
{
	drbd_for_each_peer (peer, state)
		drbd_for_each_volume (local, state) {
			struct drbd_peer_volume *remote =
				drbd_peer_find_volume(peer, local->volume);
			g_autofree char *prefix =
				g_strdup_printf("drbd %s/%d drbd%d %s: ", state->resource,
						local->volume, local->minor, peer->name);

			if (peer->role == DRBD_SECONDARY && remote && keeps_marks(remote) &&
			    ended_incompletely(log, prefix)) {
				remote->disk = DRBD_OUTDATED;
				remote->missed_writes = true;
			}
		}
}

static bool has_nothing_to_send(const struct drbd_peer_volume *volume)
{
	return volume->out_of_sync_kib == 0 && strcmp(volume->replication, "SyncSource") == 0;
}

const struct drbd_peer *drbd_find_finished_target(const struct drbd_state *state)
{
	const struct drbd_peer *peer = find_peer(state, DRBD_SECONDARY, has_nothing_to_send);

	return peer && drbd_peer_out_of_sync_kib(peer) == 0 ? peer : NULL;
}

static bool is_off(const struct drbd_peer_volume *volume)
{
	return g_str_equal(volume->replication, "Off");
}

bool drbd_has_unmatched_volume(const struct drbd_state *state)
{
	const struct drbd_peer *peer = &state->peers[0];
	unsigned int unmatched = 0;

	if (state->npeers != 1 || !peer->connected)
		return false;
	drbd_for_each_volume (volume, state) {
		const struct drbd_peer_volume *remote = drbd_peer_find_volume(peer, volume->volume);

		if (!remote || is_off(remote))
			unmatched++;
		else if ((state->role == DRBD_PRIMARY && volume->disk != DRBD_UPTODATE) ||
			 (peer->role == DRBD_PRIMARY && remote->disk != DRBD_UPTODATE))
			return false;
	}
	return unmatched > 0 && unmatched < state->nvolumes;
}

static bool awaits_resync(const struct drbd_peer_volume *volume)
{
	return g_str_has_prefix(volume->replication, "WF");
}

bool drbd_handshake_seems_stuck(const struct drbd_state *state)
{
	return drbd_has_unmatched_volume(state) && (state->peers[0].role != DRBD_PRIMARY ||
						    find_peer(state, DRBD_PRIMARY, awaits_resync));
}

bool drbd_peer_is_in_handshake(const struct drbd_peer *peer)
{
	return peer->has_link && g_str_equal(peer->connection, "Connecting");
}

bool drbd_find_unknown_volume(const char *log, const char *resource, const struct drbd_peer *peer)
{
	g_autofree char *prefix = g_strdup_printf("drbd %s %s: ", resource, peer->name);
	bool found = false;

	while ((log = strstr(log, prefix))) {
		log += strlen(prefix);
		if (g_str_has_prefix(log, "conn( "))
			found = false;
		else if (g_strstr_len(log, (gssize)strcspn(log, "\n"),
				      ", which is not configured locally"))
			found = true;
	}
	return found;
}

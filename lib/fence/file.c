/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The locks and markers of ferry-fence. */
#include "lib/fence/file.h"

#include <errno.h>
#include <glib.h>

#include "lib/cluster/pacemaker.h"
#include "lib/cluster/quorum.h"
#include "lib/fence/decision.h"
#include "lib/util/bounded.h"
#include "lib/util/io.h"
#include "lib/util/statefile.h"
#include "lib/util/units.h"

/* The CIB can be replaced, by an administrator or a joining node, so the markers expire. */
#define CLEAR_VALID_S 900
#define BANNED_VALID_S 60

#define QUORUM_TIMEOUT_MS 3000

/* Where Pacemaker's CIB manager saves the configuration, on each node and after each change. */
#define SAVED_CIB "/var/lib/pacemaker/cib/cib.xml"
#define SAVED_CIB_MAX (64 * MIB)

static const struct statefile files[] = {
	[FENCE_FILE_ACTIVE] = { STATEFILE_LOCK, ".fence-active", name_valid },
	[FENCE_FILE_UPDATE] = { STATEFILE_LOCK, ".fence-update", name_valid },
	[FENCE_FILE_RELAX] = { STATEFILE_LOCK, ".fence-relax", name_valid },
	[FENCE_FILE_OVERRIDE] = { STATEFILE_LOCK, ".fence-override", name_valid },
	[FENCE_FILE_CONNECTED] = { STATEFILE_LOCK, ".fence-connected", name_valid },
	[FENCE_FILE_RESYNC] = { STATEFILE_LOCK, ".fence-resync", name_valid },
	[FENCE_FILE_CLEAR] = { STATEFILE_RUN "/fence", ".clear", name_valid },
	[FENCE_FILE_BANNED] = { STATEFILE_RUN "/fence", ".banned", name_valid },
	[FENCE_FILE_TIMEOUT] = { STATEFILE_RUN "/fence", ".timeout", name_valid },
	[FENCE_FILE_PLANNED] = { STATEFILE_RUN "/fence", ".planned", name_valid },
	[FENCE_FILE_WATCHED] = { STATEFILE_RUN "/fence", ".watched", name_valid },
};

int fence_file_lock(const char *resource, enum fence_file kind)
{
	int mode = kind == FENCE_FILE_ACTIVE ? LOCK_SH : LOCK_EX;

	return statefile_lock(&files[kind], resource, mode, deadline_never(), NULL);
}

int fence_file_lock_ban(const char *resource, struct ferry_deadline deadline,
			struct ferry_error *err)
{
	const int fd = statefile_lock(&files[FENCE_FILE_RELAX], resource, LOCK_EX, deadline, err);

	if (fd == -EWOULDBLOCK)
		error_fail(err, EBUSY, "%s: cannot demote while ferry-fence is waiting for the CIB",
			   resource);
	return fd;
}

/* Its key is NODE_ID.RESOURCE. */
static const struct statefile vouch_lock = { STATEFILE_LOCK, ".fence-vouch", NULL };

int fence_file_vouch_for(const char *resource, const struct drbd_peer *peer,
			 struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *key = g_strdup_printf("%d.%s", peer->node_id, resource);

	return statefile_lock(&vouch_lock, key, LOCK_EX, deadline, err);
}

bool fence_file_is_vouched_for(const char *resource, const struct drbd_peer *peer)
{
	g_autofree char *key = g_strdup_printf("%d.%s", peer->node_id, resource);

	return statefile_is_locked(&vouch_lock, key, LOCK_SH);
}

bool fence_file_is_locked(const char *resource, enum fence_file kind)
{
	int conflicting = kind == FENCE_FILE_ACTIVE ? LOCK_EX : LOCK_SH;

	return statefile_is_locked(&files[kind], resource, conflicting);
}

static void write_marker(const char *resource, enum fence_file kind, const char *text)
{
	/* If the file system is full, set the marker without its text: an empty file fits. */
	if (statefile_write(&files[kind], resource, text, NULL) < 0)
		statefile_write(&files[kind], resource, "", NULL);
	if (kind == FENCE_FILE_CLEAR)
		statefile_remove(&files[FENCE_FILE_BANNED], resource, NULL);
	if (kind == FENCE_FILE_BANNED)
		statefile_remove(&files[FENCE_FILE_CLEAR], resource, NULL);
}

void fence_file_mark(const char *resource, enum fence_file kind)
{
	write_marker(resource, kind, "");
}

void fence_file_mark_clear(const char *resource, const char *ban_id)
{
	write_marker(resource, FENCE_FILE_CLEAR, ban_id);
}

/* The node IDs of the peers that are behind. The caller frees the result. */
static char *list_peers_behind(const struct drbd_state *state)
{
	GString *ids = g_string_new(NULL);

	drbd_for_each_peer (peer, state)
		if (fence_peer_is_behind(peer))
			g_string_append_printf(ids, "%d\n", peer->node_id);
	return g_string_free(ids, FALSE);
}

void fence_file_mark_banned(const struct drbd_state *state)
{
	g_autofree char *ids = list_peers_behind(state);

	write_marker(state->resource, FENCE_FILE_BANNED, ids);
}

bool fence_file_ban_is_current(const struct drbd_state *state)
{
	g_autofree char *ids = list_peers_behind(state), *noted = NULL;

	statefile_read(&files[FENCE_FILE_BANNED], state->resource, &noted, NULL, NULL);
	return g_strcmp0(ids, noted) == 0 &&
	       fence_file_is_recent(state->resource, FENCE_FILE_BANNED, BANNED_VALID_S);
}

bool fence_file_is_marked(const char *resource, enum fence_file kind)
{
	return statefile_exists(&files[kind], resource);
}

void fence_file_expire(const char *resource, enum fence_file kind)
{
	statefile_expire(&files[kind], resource);
}

bool fence_file_is_recent(const char *resource, enum fence_file kind, int seconds)
{
	return statefile_is_recent(&files[kind], resource, seconds);
}

bool fence_file_is_unwatched(const char *resource)
{
	g_autofree char *current = pacemaker_get_run_id(), *noted = NULL;

	/* A resource of another agent has no marker. */
	if (statefile_read(&files[FENCE_FILE_WATCHED], resource, &noted, NULL, NULL) == -ENOENT)
		return false;
	return !noted || g_strcmp0(current, noted) != 0;
}

void fence_file_mark_watched(const char *resource)
{
	g_autofree char *current = pacemaker_get_run_id();

	/* A full /run must not prevent every failover. The next monitor tries again. */
	if (current && statefile_write(&files[FENCE_FILE_WATCHED], resource, current, NULL) < 0)
		statefile_remove(&files[FENCE_FILE_WATCHED], resource, NULL);
}

/* In a bounded() child. SBD does not reset a node that has never had quorum. */
static int mark_if_quorate(void *resource, void *reply, struct ferry_error *err)
{
	if (quorum_query(NULL) > 0)
		fence_file_mark_watched(resource);
	return 0;
}

void fence_file_update_watched(const struct drbd_state *state, bool is_probe,
			       struct ferry_deadline deadline)
{
	const char *resource = state->resource;
	const bool is_writing = state->role == DRBD_PRIMARY && !state->suspended;
	const bool is_marked = fence_file_is_marked(resource, FENCE_FILE_WATCHED);

	if (is_marked && !fence_file_is_unwatched(resource))
		return;
	/* Something else has started the resource, so no run of Pacemaker vouches for it. */
	if (!is_marked && is_probe)
		fence_file_mark(resource, FENCE_FILE_WATCHED);
	if (is_writing || drbd_any_peer_primary(state) || drbd_fully_redundant(state))
		bounded("querying the quorum", mark_if_quorate, (void *)resource, NULL, 0,
			deadline_min(deadline, QUORUM_TIMEOUT_MS), NULL);
}

/*
 * A ban that was removed can come back: crmsh, for example, writes back the configuration that it
 * has read. A query would cost many times the rest of a monitor, so this searches the saved copy.
 * That is only a hint; ferry-fence asks the CIB manager before it acts.
 */
static bool saved_cib_has_ban(const char *resource)
{
	g_autofree char *id = NULL, *quoted = NULL;

	if (statefile_read(&files[FENCE_FILE_CLEAR], resource, &id, NULL, NULL) < 0 || !id[0])
		return false;
	quoted = g_strconcat("\"", id, "\"", NULL);
	return io_file_contains(SAVED_CIB, SAVED_CIB_MAX, quoted);
}

static bool has_work(const struct drbd_state *state)
{
	const char *resource = state->resource;

	if (drbd_fully_redundant(state))
		return !fence_file_is_recent(resource, FENCE_FILE_CLEAR, CLEAR_VALID_S) ||
		       saved_cib_has_ban(resource);
	if (fence_is_suspended(state))
		return true;
	if (fence_is_ahead(state) || fence_file_is_marked(resource, FENCE_FILE_BANNED))
		return !fence_file_ban_is_current(state);
	return false;
}

bool fence_file_reconcile_due(const struct drbd_state *state)
{
	return has_work(state) && !fence_file_is_locked(state->resource, FENCE_FILE_ACTIVE);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parser for the output of drbdsetup events2. */
/* Pure: no I/O, no clock. */
#include "lib/drbd/events.h"

#include <errno.h>
#include <glib.h>
#include <stdio.h>
#include <string.h>

#define LINE_MAX_BYTES 4096
#define MAX_VOLUME_NUMBER 65535
#define MAX_NODE_ID 31
#define MAX_MINOR 1048575

/* The fields of one line; NULL or -1 for those that it lacks. */
struct event {
	const char *kind, *object;
	const char *name, *new_name, *conn_name, *connection, *replication, *suspended;
	const char *role, *disk, *peer_disk, *client, *peer_client, *upper_pending, *established;
	int64_t volume, minor, node_id, out_of_sync, size;
};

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

const char *drbd_role_name(enum drbd_role role)
{
	return (unsigned int)role <= DRBD_PRIMARY ? role_names[role] : "Unknown";
}

const char *drbd_disk_name(enum drbd_disk disk)
{
	return (unsigned int)disk <= DRBD_UPTODATE ? disk_names[disk] : "DUnknown";
}

static int parse_role(const char *name, enum drbd_role *ret)
{
	for (enum drbd_role role = DRBD_ROLE_UNKNOWN; role <= DRBD_PRIMARY; role++) {
		if (strcmp(name, role_names[role]) == 0) {
			*ret = role;
			return 0;
		}
	}
	return -EINVAL;
}

static int parse_disk(const char *name, enum drbd_disk *ret)
{
	for (enum drbd_disk disk = DRBD_DISKLESS; disk <= DRBD_UPTODATE; disk++) {
		if (strcmp(name, disk_names[disk]) == 0) {
			*ret = disk;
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

static int event_error(struct ferry_error *err, const char *problem, const char *value)
{
	return error_fail(err, EINVAL, "invalid DRBD event: %s \"%.60s\"", problem, value);
}

static int parse_field(struct event *event, const char *key, const char *value,
		       struct ferry_error *err)
{
	const struct {
		const char *key;
		const char **text;
	} strings[] = {
		{ "name", &event->name },
		{ "new_name", &event->new_name },
		{ "conn-name", &event->conn_name },
		{ "connection", &event->connection },
		{ "replication", &event->replication },
		{ "suspended", &event->suspended },
		{ "role", &event->role },
		{ "disk", &event->disk },
		{ "peer-disk", &event->peer_disk },
		{ "client", &event->client },
		{ "peer-client", &event->peer_client },
		{ "established", &event->established },
		{ "upper-pending", &event->upper_pending },
	};
	const struct {
		const char *key;
		int64_t *number;
		uint64_t max;
	} numbers[] = {
		{ "volume", &event->volume, MAX_VOLUME_NUMBER },
		{ "minor", &event->minor, MAX_MINOR },
		{ "peer-node-id", &event->node_id, MAX_NODE_ID },
		{ "out-of-sync", &event->out_of_sync, INT64_MAX },
		{ "size", &event->size, INT64_MAX },
	};

	for (size_t i = 0; i < G_N_ELEMENTS(strings); i++)
		if (strcmp(key, strings[i].key) == 0)
			*strings[i].text = value;
	for (size_t i = 0; i < G_N_ELEMENTS(numbers); i++) {
		guint64 number;

		if (strcmp(key, numbers[i].key) != 0)
			continue;
		if (!g_ascii_string_to_unsigned(value, 10, 0, numbers[i].max, &number, NULL))
			return event_error(err, key, value);
		*numbers[i].number = (int64_t)number;
	}
	return 0;
}

/* Splits BUF in place; EVENT points into it. */
static int parse_event(char *buf, struct event *event, struct ferry_error *err)
{
	char *save = NULL, *floating = strstr(buf, "ipv6 [");

	/* Remove the space from the name of a floating IPv6 peer, so that it stays one word. */
	if (floating)
		floating[strlen("ipv6")] = ':';
	memset(event, 0, sizeof *event);
	event->volume = event->minor = event->node_id = event->out_of_sync = -1;
	event->kind = strtok_r(buf, " ", &save);
	event->object = strtok_r(NULL, " ", &save);
	if (!event->kind || !event->object)
		return event_error(err, "no object after", event->kind ? event->kind : "");
	for (char *word; (word = strtok_r(NULL, " ", &save));) {
		char *colon = strchr(word, ':');
		int r;

		if (!colon)
			continue;
		*colon = '\0';
		r = parse_field(event, word, colon + 1, err);
		if (r < 0)
			return r;
	}
	return 0;
}

static struct drbd_volume *find_volume(struct drbd_state *state, int volume)
{
	drbd_for_each_volume (vol, state)
		if (vol->volume == volume)
			return vol;
	return NULL;
}

struct drbd_peer *drbd_find_peer(const struct drbd_state *state, int node_id)
{
	drbd_for_each_peer (peer, state)
		if (peer->node_id == node_id)
			return (struct drbd_peer *)peer;
	return NULL;
}

struct drbd_peer_volume *drbd_peer_find_volume(const struct drbd_peer *peer, int volume)
{
	drbd_for_each_volume (peer_volume, peer)
		if (peer_volume->volume == volume)
			return (struct drbd_peer_volume *)peer_volume;
	return NULL;
}

/* Remove element I of ARRAY, which has *N elements, preserving the order. */
#define REMOVE_AT(array, n, i) \
	(memmove(&(array)[i], &(array)[(i) + 1], (*(n) - (i) - 1) * sizeof *(array)), --*(n))

static int feed_resource(struct drbd_state *state, const struct event *event, bool destroyed,
			 struct ferry_error *err)
{
	enum drbd_role role = state->role;

	if (destroyed) {
		char name[NAME_SIZE];
		bool done = state->initial_done;

		memcpy(name, state->resource, sizeof name);
		drbd_state_init(state, name);
		state->initial_done = done;
		return 0;
	}
	if (event->role && parse_role(event->role, &role) < 0)
		return event_error(err, "unknown role", event->role);
	if (event->suspended && strlen(event->suspended) >= sizeof state->suspended_reason)
		return event_error(err, "overlong value of suspended", event->suspended);
	state->exists = true;
	state->role = role;
	if (event->suspended) {
		state->suspended = strcmp(event->suspended, "no") != 0;
		strcpy(state->suspended_reason, state->suspended ? event->suspended : "");
	}
	return 0;
}

static int feed_device(struct drbd_state *state, const struct event *event, bool destroyed,
		       struct ferry_error *err)
{
	struct drbd_volume *vol;
	enum drbd_disk disk;
	unsigned int i;

	if (event->volume < 0)
		return event_error(err, "no volume in", event->object);
	vol = find_volume(state, (int)event->volume);
	if (destroyed) {
		if (vol)
			REMOVE_AT(state->volumes, &state->nvolumes, (size_t)(vol - state->volumes));
		return 0;
	}
	disk = vol ? vol->disk : DRBD_DISK_UNKNOWN;
	if (event->disk && parse_disk(event->disk, &disk) < 0)
		return event_error(err, "unknown disk state", event->disk);
	if (!vol) {
		if (state->nvolumes >= DRBD_MAX_VOLUMES)
			return event_error(err, "too many volumes in", state->resource);
		for (i = state->nvolumes; i > 0 && state->volumes[i - 1].volume > event->volume;
		     i--)
			state->volumes[i] = state->volumes[i - 1];
		vol = &state->volumes[i];
		*vol = (struct drbd_volume){ .volume = (int)event->volume, .minor = -1 };
		state->nvolumes++;
	}
	vol->disk = disk;
	if (event->client)
		vol->client = strcmp(event->client, "yes") == 0;
	vol->drained = event->upper_pending && strcmp(event->upper_pending, "0") == 0;
	if (event->size > 0)
		vol->size_kib = (uint64_t)event->size;
	if (event->minor >= 0)
		vol->minor = (int)event->minor;
	return 0;
}

static int find_or_add_peer(struct drbd_state *state, const struct event *event,
			    struct drbd_peer **ret, struct ferry_error *err)
{
	struct drbd_peer *peer = drbd_find_peer(state, (int)event->node_id);

	if (!peer) {
		if (state->npeers >= DRBD_MAX_PEERS)
			return event_error(err, "too many peers in", state->resource);
		peer = &state->peers[state->npeers++];
		memset(peer, 0, sizeof *peer);
		peer->node_id = (int)event->node_id;
		strcpy(peer->name, "peer"); /* DRBD 8.4 omits even this name while StandAlone */
	}
	/* drbd_state_feed() checked the length */
	if (event->conn_name)
		strcpy(peer->name, event->conn_name);
	*ret = peer;
	return 0;
}

static int feed_connection(struct drbd_state *state, const struct event *event, bool destroyed,
			   struct ferry_error *err)
{
	struct drbd_peer *peer = drbd_find_peer(state, (int)event->node_id);
	enum drbd_role role = peer ? peer->role : DRBD_ROLE_UNKNOWN;
	int r;

	if (destroyed) {
		if (peer)
			REMOVE_AT(state->peers, &state->npeers, (size_t)(peer - state->peers));
		return 0;
	}
	if (event->role && parse_role(event->role, &role) < 0)
		return event_error(err, "unknown role", event->role);
	if (event->connection && strlen(event->connection) >= sizeof peer->connection)
		return event_error(err, "overlong connection state", event->connection);
	r = find_or_add_peer(state, event, &peer, err);
	if (r < 0)
		return r;
	peer->role = role;
	if (event->connection) {
		strcpy(peer->connection, event->connection);
		peer->connected = strcmp(event->connection, "Connected") == 0;
	}
	return 0;
}

/* The initial state lists all paths to a peer, of which at most one is in use. */
static int feed_path(struct drbd_state *state, const struct event *event)
{
	struct drbd_peer *peer = drbd_find_peer(state, (int)event->node_id);

	if (peer && event->established && (!peer->has_link || strcmp(event->kind, "change") == 0))
		peer->has_link = strcmp(event->established, "yes") == 0;
	return 0;
}

static int feed_peer_device(struct drbd_state *state, const struct event *event, bool destroyed,
			    struct ferry_error *err)
{
	struct drbd_peer *peer = drbd_find_peer(state, (int)event->node_id);
	struct drbd_peer_volume *vol =
		peer ? drbd_peer_find_volume(peer, (int)event->volume) : NULL;
	enum drbd_disk disk = vol ? vol->disk : DRBD_DISK_UNKNOWN;
	int r;

	if (event->volume < 0)
		return event_error(err, "no volume in", event->object);
	if (destroyed) {
		if (vol)
			REMOVE_AT(peer->volumes, &peer->nvolumes, (size_t)(vol - peer->volumes));
		return 0;
	}
	if (event->peer_disk && parse_disk(event->peer_disk, &disk) < 0)
		return event_error(err, "unknown disk state", event->peer_disk);
	if (event->replication && strlen(event->replication) >= sizeof vol->replication)
		return event_error(err, "overlong replication state", event->replication);
	if (peer && !vol && peer->nvolumes >= DRBD_MAX_VOLUMES)
		return event_error(err, "too many volumes in", state->resource);
	r = find_or_add_peer(state, event, &peer, err);
	if (r < 0)
		return r;
	if (!vol) {
		vol = &peer->volumes[peer->nvolumes++];
		*vol = (struct drbd_peer_volume){ .volume = (int)event->volume };
	}
	vol->disk = disk;
	if (event->replication)
		strcpy(vol->replication, event->replication);
	if (event->out_of_sync >= 0)
		vol->out_of_sync_kib = (uint64_t)event->out_of_sync;
	if (event->peer_client)
		vol->client = strcmp(event->peer_client, "yes") == 0;
	return 0;
}

static int feed_rename(struct drbd_state *state, const struct event *event, struct ferry_error *err)
{
	if (strcmp(event->name, state->resource) == 0)
		return feed_resource(state, event, true, err);
	/*
	 * Another resource now has our name, and its state is unknown: the caller must restart the
	 * event stream.
	 */
	if (event->new_name && strcmp(event->new_name, state->resource) == 0)
		return event_error(err, "another resource renamed to", event->new_name);
	return 0;
}

int drbd_state_feed(struct drbd_state *state, const char *line, size_t len, struct ferry_error *err)
{
	char buf[LINE_MAX_BYTES];
	struct event event;
	bool destroyed;
	int r;

	if (len >= sizeof buf || memchr(line, '\0', len))
		return error_fail(err, EINVAL, "invalid DRBD event: line too long or not text");
	memcpy(buf, line, len);
	buf[len] = '\0';
	r = parse_event(buf, &event, err);
	if (r < 0)
		return r;
	if (strcmp(event.object, "-") == 0) {
		if (strcmp(event.kind, "exists") == 0)
			state->initial_done = true;
		return 0;
	}
	destroyed = strcmp(event.kind, "destroy") == 0;
	if (strcmp(event.kind, "rename") == 0 && event.name)
		return feed_rename(state, &event, err);
	if (!destroyed && strcmp(event.kind, "exists") != 0 && strcmp(event.kind, "create") != 0 &&
	    strcmp(event.kind, "change") != 0)
		return 0;
	if (!event.name)
		return event_error(err, "no name in", event.object);
	if (strcmp(event.name, state->resource) != 0)
		return 0;
	if (strcmp(event.object, "resource") == 0)
		return feed_resource(state, &event, destroyed, err);
	if (strcmp(event.object, "device") == 0)
		return feed_device(state, &event, destroyed, err);
	if (strcmp(event.object, "path") == 0)
		return feed_path(state, &event);
	if (strcmp(event.object, "connection") != 0 && strcmp(event.object, "peer-device") != 0)
		return 0;
	if (event.node_id < 0)
		return event_error(err, "no peer-node-id in", event.object);
	if (event.conn_name && strlen(event.conn_name) >= NAME_SIZE)
		return event_error(err, "overlong connection name", event.conn_name);
	if (strcmp(event.object, "connection") == 0)
		return feed_connection(state, &event, destroyed, err);
	return feed_peer_device(state, &event, destroyed, err);
}

int drbd_state_feed_lines(struct drbd_state *state, const char *text, size_t len,
			  struct ferry_error *err)
{
	const char *line = text, *end = text + len;

	while (line < end) {
		const char *newline = memchr(line, '\n', (size_t)(end - line));
		int r;

		if (!newline)
			newline = end;
		r = drbd_state_feed(state, line, (size_t)(newline - line), err);
		if (r < 0)
			return r;
		line = newline + 1;
	}
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a repair does to one node's files, connections and checkpoints. */
#include "lib/admin/repair/ops.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>

#include "lib/admin/replica/lvm.h"
#include "lib/checkpoint/store.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd/files.h"
#include "lib/drbd/sections.h"
#include "lib/drbd_agent/actions.h"
#include "lib/util/address.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/util/store_name.h"
#include "lib/vm/domain/domxml.h"
#include "lib/vm/guest/checkpoint.h"

#define LVM_TIMEOUT_MS 20000
#define FILE_MAX (NODE_REQUEST_MAX / 4)

static int read_state(struct json_object *args, struct ferry_deadline deadline,
		      struct drbd_state *ret_state, struct ferry_error *err)
{
	char resource[NAME_SIZE];
	int r = json_read_string(args, "resource", name_valid, resource, sizeof resource, err);

	if (r < 0)
		return r;
	return drbd_get_state(resource, deadline, ret_state, err);
}

/* Inspection */

static int add_events(const char *resource, struct json_object *reply,
		      struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *events = NULL;
	struct drbd_state state;
	const int r = drbd_get_events(resource, deadline, &state, &events, err);

	if (r < 0 || !state.exists)
		return r;
	json_add_string(reply, "events", events);
	drbd_for_each_peer (peer, &state)
		drbd_for_each_volume (volume, peer)
			if (volume->missed_writes)
				json_add_string(reply, "stale_peer", peer->name);
	return 0;
}

static bool is_redundant(const struct drbd_state *state, void *arg)
{
	return drbd_fully_redundant(state);
}

static int report_state(struct json_object *args, struct json_object *reply,
			struct ferry_deadline deadline, struct ferry_error *err)
{
	const int64_t wait_ms = json_get_number(args, "wait_ms");
	struct drbd_state state, later;
	int r = read_state(args, deadline, &state, err);

	if (r < 0)
		return r;
	if (state.exists && wait_ms > 0)
		drbd_wait(state.resource, is_redundant, NULL, deadline_min(deadline, wait_ms),
			  &later, NULL);
	return add_events(state.resource, reply, deadline, err);
}

const struct node_op repair_op_state = { "repair-state", report_state };

/* Add the text of PATH to REPLY as KEY, unless there is no such file. */
static int add_file(struct json_object *reply, const char *key, const char *path,
		    struct ferry_error *err)
{
	g_autofree char *text = NULL;
	const int r = io_read_file(path, MAX(FILE_MAX, DOMXML_MAX), &text, NULL);

	json_add_string(reply, key, text);
	return r == -ENOENT ? 0 : file_error(path, r, err);
}

/* Returns the path of the file with the common section, or NULL. The caller frees it. */
static char *find_common(void)
{
	g_auto(GStrv) paths = drbd_files_list();
	struct drbd_section section;

	for (char **path = paths; *path; path++) {
		g_autofree char *text = io_try_read(FILE_MAX, "%s", *path);

		if (text && drbd_section_find(text, NULL, &section))
			return g_strdup(*path);
	}
	return NULL;
}

static int add_config(const char *resource, struct json_object *reply, struct ferry_error *err)
{
	g_autofree char *path = drbd_files_find(resource), *snapshot = NULL;
	g_autofree char *common_path = find_common();
	g_autofree char *text = common_path ? io_try_read(FILE_MAX, "%s", common_path) : NULL;
	g_autofree char *common = text ? drbd_section_get(text, NULL) : NULL;
	int r;

	json_add_string(reply, "common", common);
	if (!path)
		return 0;
	r = drbd_files_extract(NULL, resource, &snapshot, err);
	if (r < 0)
		return r;
	json_add_string(reply, "snapshot", snapshot);
	json_add_string(reply, "path", path);
	return add_file(reply, "file", path, err);
}

/* LVM is asked only if thin pools are in use, because it may hang on a failed disk. */
static void add_pool(const char *resource, int number, struct json_object *volume,
		     struct ferry_deadline deadline)
{
	struct lvm_volume lv;
	char path[256];

	if (access("/sys/module/dm_thin_pool", F_OK) == 0 &&
	    drbd_backing_disk(resource, number, deadline, path, sizeof path, NULL) == 0 &&
	    lvm_find_volume(path, deadline_min(deadline, LVM_TIMEOUT_MS), &lv, NULL) > 0)
		json_add_string(volume, "pool", lv.pool);
}

static int add_disks(const struct drbd_state *state, struct json_object *reply,
		     struct ferry_deadline deadline, struct ferry_error *err)
{
	struct json_object *volumes = json_add_array(reply, "volumes");
	struct json_object *histories = json_add_object(reply, "histories");

	drbd_for_each_volume (volume, state) {
		struct json_object *obj;
		unsigned int block_size;
		uint64_t bytes;

		if (volume->disk < DRBD_INCONSISTENT ||
		    drbd_device_limits(volume->minor, &bytes, &block_size, NULL) < 0)
			return 0;
		obj = json_append_object(volumes);
		json_add_int(obj, "number", volume->volume);
		json_add_u64(obj, "bytes", bytes);
		json_add_u64(obj, "block_size", block_size);
		add_pool(state->resource, volume->volume, obj, deadline);
	}
	drbd_for_each_peer (peer, state) {
		g_autofree char *history = NULL;
		const int r = peer->connected
				      ? 0
				      : drbd_get_history(state, peer, deadline, &history, err);

		if (r < 0)
			return r;
		json_add_string(histories, peer->name, history);
	}
	return 0;
}

static int inspect(struct json_object *args, struct json_object *reply,
		   struct ferry_deadline deadline, struct ferry_error *err)
{
	struct drbd_state state;
	int r = add_file(reply, "xml", json_get_string(args, "config"), err);

	json_add_string(reply, "host", g_get_host_name());
	if (r < 0 || !json_get_optional(args, "resource"))
		return r;
	r = read_state(args, deadline, &state, err);
	if (r < 0)
		return r;
	drbd_read_last_attempt(&state);
	json_add_bool(reply, "split_brain", state.last_attempt == DRBD_ATTEMPT_SPLIT_BRAIN);
	json_add_int(reply, "drbd_major", drbd_module_major());
	r = add_config(state.resource, reply, err);
	if (r < 0)
		return r;
	r = add_disks(&state, reply, deadline, err);
	if (r < 0)
		return r;
	return add_events(state.resource, reply, deadline, err);
}

const struct node_op repair_op_inspect = { "repair-inspect", inspect };

static void add_network(const char *address, struct json_object *reply)
{
	const int family = strchr(address, ':') ? AF_INET6 : AF_INET;
	const unsigned int bits = family == AF_INET ? 32 : 128;
	unsigned char binary[sizeof(struct in6_addr)];
	struct ifaddrs *all = NULL;

	if (inet_pton(family, address, binary) != 1 || getifaddrs(&all) < 0)
		return;
	for (const struct ifaddrs *entry = all; entry; entry = entry->ifa_next) {
		g_autofree char *network = NULL;
		const unsigned char *mask;
		int prefix = 0;

		if (!entry->ifa_netmask ||
		    !address_in_network(entry->ifa_addr, family, binary, bits))
			continue;
		mask = address_bytes(entry->ifa_netmask);
		for (unsigned int i = 0; i < bits / 8; i++)
			prefix += __builtin_popcount(mask[i]);
		network = g_strdup_printf("%s/%d", address, prefix);
		json_add_string(reply, "network", network);
	}
	freeifaddrs(all);
}

static int report_network(struct json_object *args, struct json_object *reply,
			  struct ferry_deadline deadline, struct ferry_error *err)
{
	struct drbd_state state;
	struct drbd_conf conf;
	int r = read_state(args, deadline, &state, err);

	if (r < 0)
		return r;
	r = drbd_conf_load(state.resource, deadline, &conf, err);
	if (r < 0)
		return r;
	add_network(conf.address, reply);
	return 0;
}

const struct node_op repair_op_network = { "repair-network", report_network };

/* Files */

/* Only root may read DRBD's files, because they have the shared secret. */
static int write_file(const char *path, const char *text, struct ferry_error *err)
{
	return file_error(path, io_replace_file(path, text, strlen(text), 0600), err);
}

static int write_backup(const char *path, const char *text, struct ferry_error *err)
{
	g_autofree char *backup = g_strconcat(path, "~", NULL);
	const int r = file_error(backup, io_make_way(backup), err);

	if (r < 0)
		return r;
	return write_file(backup, text, err);
}

/* Copy RESOURCE, or the common section if that is NULL, from the text MODEL to the file GIVEN. */
static int copy_section(const char *model, const char *resource, const char *given,
			struct ferry_error *err)
{
	g_autofree char *wanted = drbd_section_get(model, resource), *old = NULL, *text = NULL;
	g_autofree char *real = realpath(given, NULL);
	struct drbd_span rest = { model, model + strlen(model) };
	const char *path = real ? real : given;
	struct drbd_section section, first;
	int r = io_read_file(path, FILE_MAX, &old, NULL);

	if (r < 0 && r != -ENOENT)
		return file_error(path, r, err);
	if (path[0] != '/' || !wanted[0] || !drbd_section_next(&rest, &first))
		return error_fail(err, EINVAL, "%s: invalid path or section", path);
	if (!old) /* The comments at the top have the ID by which Ferry knows its own volumes. */
		text = g_strdup_printf("%.*s%s\n", (int)(first.text.begin - model), model, wanted);
	else if (drbd_section_find(old, resource, &section))
		text = g_strdup_printf("%.*s%s%s", (int)(section.text.begin - old), old, wanted,
				       section.text.end);
	else
		text = g_strdup_printf("%s\n%s\n", old, wanted);
	if (g_strcmp0(old, text) == 0)
		return 0;
	r = old ? write_backup(path, old, err) : 0;
	if (r < 0)
		return r;
	return write_file(path, text, err);
}

/* An option that drbdadm does not know would make it refuse all resources of this node. */
static int check_options(struct json_object *args, struct ferry_deadline deadline,
			 struct ferry_error *err)
{
	g_autofree char *text = g_strconcat(json_get_string(args, "common"), "\n",
					    json_get_string(args, "file"), NULL);
	g_autofree char *words =
		drbd_span_normalize((struct drbd_span){ text, text + strlen(text) });
	int r;

	if (!strstr(words, DRBD_RESYNC_OPTION))
		return 0;
	r = drbd_get_resync_support(deadline, err);
	if (r < 0 || (r & DRBD_IN_UTILS))
		return MIN(r, 0);
	return error_set(err, OCF_ERR_INSTALLED, ENOTSUP,
			 "drbdadm does not know the option %s; install DRBD 9 with drbd-utils 9.32 "
			 "or later, as on the other nodes",
			 DRBD_RESYNC_OPTION);
}

static int write_config(struct json_object *args, struct json_object *reply,
			struct ferry_deadline deadline, struct ferry_error *err)
{
	ferry_autoclose int lock = drbd_files_lock(deadline, err);
	const char *path = json_get_string(args, "path");
	g_autofree char *own_path = NULL, *common_path = find_common();
	char resource[NAME_SIZE];
	struct drbd_conf conf;
	int r;

	if (lock < 0)
		return lock;
	r = json_read_string(args, "resource", name_valid, resource, sizeof resource, err);
	if (r == 0)
		r = check_options(args, deadline, err);
	if (r == 0 && json_get_optional(args, "common"))
		r = copy_section(json_get_string(args, "common"), NULL,
				 common_path ? common_path : "/etc/drbd.d/global_common.conf", err);
	if (r < 0)
		return r;
	own_path = drbd_files_find(resource);
	r = copy_section(json_get_string(args, "file"), resource, own_path ? own_path : path, err);
	if (r < 0)
		return r;
	trace_event("config-written", "%s", resource);
	return drbd_files_read(resource, deadline, &conf, err);
}

const struct node_op repair_op_write = { "repair-write", write_config };

/* Connections */

static int require_secondary(const struct drbd_state *state, struct ferry_error *err)
{
	if (state->role == DRBD_SECONDARY)
		return 0;
	return error_fail(err, EBUSY, "%s is not Secondary, so its data is kept; see ferry status",
			  state->resource);
}

/* Disconnect from PEER, and connect again with OPTION, which may be NULL. */
static int reconnect(const struct drbd_state *state, const struct drbd_peer *peer,
		     const char *option, struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *id = g_strdup_printf("%d", peer->node_id);
	char buf[DRBD_SNAPSHOT_PATH_SIZE];
	const int r = drbd_make_standalone(state->resource, peer, deadline, err);

	if (r < 0)
		return r;
	if (drbd_module_major() >= 9)
		return RUN(deadline, NULL, err, "drbdsetup", "connect", state->resource, id,
			   option);
	return RUN(deadline, NULL, err, "drbdadm", "--config-file",
		   drbd_snapshot_path(state->resource, buf), "connect", state->resource, option);
}

static bool is_listed(struct json_object *args, const char *list, const struct drbd_peer *peer)
{
	return json_get_bool(json_object_object_get(args, list), peer->name);
}

static int disconnect_peers(struct json_object *args, struct json_object *reply,
			    struct ferry_deadline deadline, struct ferry_error *err)
{
	struct drbd_state state;
	int r = read_state(args, deadline, &state, err);

	if (r < 0)
		return r;
	drbd_for_each_peer (peer, &state)
		if (r == 0 && is_listed(args, "peers", peer))
			r = drbd_make_standalone(state.resource, peer, deadline, err);
	return r;
}

const struct node_op repair_op_disconnect = { "repair-disconnect", disconnect_peers };

/*
 * Do what "drbdadm adjust" would for the connections. A change to the disks that is pending in the
 * files could resize or detach the good replica. DRBD 8.4 has no option to skip those.
 */
static int adjust_network(const struct drbd_state *state, struct ferry_deadline deadline,
			  struct ferry_error *err)
{
	char buf[DRBD_SNAPSHOT_PATH_SIZE];
	const char *file = drbd_snapshot_path(state->resource, buf);
	g_autofree char *commands = NULL;
	g_auto(GStrv) old = NULL;
	int r;

	if (drbd_module_major() >= 9)
		return RUN(deadline, NULL, err, "drbdadm", "--config-file", file, "adjust",
			   "--skip-disk", state->resource);
	r = RUN(deadline, &commands, err, "drbdadm", "--config-file", file, "--dry-run", "adjust",
		state->resource);
	if (r < 0 || !strstr(commands, " connect "))
		return r;
	/* A connection is known by its two addresses, of which the files have only the new ones. */
	old = g_regex_split_simple(" disconnect (\\S+) (\\S+)", commands, 0, 0);
	if (g_strv_length(old) >= 3)
		r = RUN(deadline, NULL, err, drbd_setup_program(), "disconnect", old[1], old[2]);
	if (r < 0)
		return r;
	return drbd_run_drbdadm(file, "connect", state->resource, deadline, err);
}

/* Of DRBD 9's commands, only del-peer withdraws --discard-my-data. The metadata stays as it is. */
static int delete_connections(struct json_object *args, const struct drbd_state *state,
			      struct ferry_deadline deadline, struct ferry_error *err)
{
	if (state->role != DRBD_SECONDARY || drbd_module_major() < 9)
		return 0;
	drbd_for_each_peer (peer, state) {
		g_autofree char *id = g_strdup_printf("%d", peer->node_id);
		int r;

		if (!is_listed(args, "victims", peer) ||
		    !g_str_equal(peer->connection, "StandAlone"))
			continue;
		r = RUN(deadline, NULL, err, "drbdsetup", "del-peer", state->resource, id);
		if (r < 0)
			return r;
		trace_event("peer-deleted", "%s: %s", state->resource, peer->name);
	}
	return 0;
}

static bool has_peer(const struct drbd_state *state, const char *host)
{
	drbd_for_each_peer (peer, state)
		if (g_str_equal(peer->name, host))
			return true;
	return false;
}

/* Create the connection to HOST, as StandAlone, if it has been deleted. Updates STATE. */
static int restore_connection(struct drbd_state *state, const char *host,
			      struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *resource = g_strdup(state->resource);
	g_autofree char *connection = g_strconcat(resource, ":", host, NULL);
	char buf[DRBD_SNAPSHOT_PATH_SIZE];
	int r = drbd_get_state(resource, deadline, state, err);

	if (r < 0 || drbd_module_major() < 9 || has_peer(state, host))
		return r;
	for (const char *const *command = ARGV("new-peer", "new-path", "peer-device-options");
	     *command; command++) {
		r = RUN(deadline, NULL, err, "drbdadm", "--config-file",
			drbd_snapshot_path(resource, buf), *command, connection);
		if (r < 0)
			return r;
	}
	return drbd_get_state(resource, deadline, state, err);
}

/* "drbdadm adjust" cannot leave out a peer. */
static int connect_all_except(struct json_object *args, struct drbd_state *state,
			      struct ferry_deadline deadline, struct ferry_error *err)
{
	struct drbd_conf conf;
	int r = drbd_conf_load(state->resource, deadline, &conf, err);

	for (unsigned int i = 0; r == 0 && i < conf.nhosts; i++)
		if (!g_str_equal(conf.hosts[i], g_get_host_name()))
			r = restore_connection(state, conf.hosts[i], deadline, err);
	drbd_for_each_peer (peer, state)
		if (r == 0 && g_str_equal(peer->connection, "StandAlone") &&
		    !is_listed(args, "except", peer))
			r = reconnect(state, peer, NULL, deadline, err);
	return r;
}

static int connect_as_victim(struct drbd_state *state, const char *source,
			     struct ferry_deadline deadline, struct ferry_error *err)
{
	int r = require_secondary(state, err);

	if (r == 0)
		r = restore_connection(state, source, deadline, err);
	/* DRBD 9 would keep the option for a peer that is away, and then revert to its old data. */
	drbd_for_each_peer (peer, state)
		if (r == 0 && !peer->connected && g_str_equal(peer->name, source))
			r = reconnect(state, peer, "--discard-my-data", deadline, err);
	return r;
}

static int connect_peers(struct json_object *args, struct json_object *reply,
			 struct ferry_deadline deadline, struct ferry_error *err)
{
	struct drbd_state state;
	int r = read_state(args, deadline, &state, err);

	if (r < 0 || !state.exists)
		return r;
	r = drbd_snapshot_update(state.resource, deadline, err);
	if (r < 0)
		return r;
	if (json_object_object_get(args, "discard"))
		return connect_as_victim(&state, json_get_string(args, "discard"), deadline, err);
	r = delete_connections(args, &state, deadline, err);
	if (r < 0)
		return r;
	drbd_for_each_peer (peer, &state)
		if (is_listed(args, "except", peer))
			return connect_all_except(args, &state, deadline, err);
	return adjust_network(&state, deadline, err);
}

const struct node_op repair_op_connect = { "repair-connect", connect_peers };

/* Only a forced promotion makes a disk UpToDate without a resync. Nothing is written meanwhile. */
static int declare_current(struct json_object *args, struct json_object *reply,
			   struct ferry_deadline deadline, struct ferry_error *err)
{
	struct drbd_state state;
	bool is_outdated = false;
	int r = read_state(args, deadline, &state, err);

	if (r < 0)
		return r;
	drbd_for_each_volume (volume, &state) {
		if (volume->disk < DRBD_OUTDATED)
			return error_fail(err, EIO, "%s: the replica to keep is no longer complete",
					  state.resource);
		is_outdated |= volume->disk == DRBD_OUTDATED;
	}
	if (!is_outdated || state.role != DRBD_SECONDARY)
		return 0;
	r = drbd_force_primary(state.resource, deadline, err);
	if (r < 0)
		return r;
	return drbd_secondary(&state, deadline, err);
}

const struct node_op repair_op_declare_current = { "repair-declare-current", declare_current };

static int stop_tiebreaker(struct json_object *args, struct json_object *reply,
			   struct ferry_deadline deadline, struct ferry_error *err)
{
	struct drbd_state state;
	const struct drbd_agent_opts disk = { .resource = state.resource, .deadline = deadline };
	const int r = read_state(args, deadline, &state, err);

	if (r < 0 || !drbd_is_tiebreaker(&state))
		return r;
	return drbd_agent_stop(&disk, err);
}

const struct node_op repair_op_stop_tiebreaker = { "repair-stop-tiebreaker", stop_tiebreaker };

/* Like read_state(), but keep only the peer "node_id", which must be connected. */
static int read_link(struct json_object *args, struct ferry_deadline deadline,
		     struct drbd_state *ret_state, struct ferry_error *err)
{
	unsigned int id;
	int r = json_read_uint(args, "node_id", DRBD_MAX_HOSTS, &id, err);

	if (r < 0)
		return r;
	r = read_state(args, deadline, ret_state, err);
	if (r < 0)
		return r;
	drbd_state_select_peer(ret_state, (int)id);
	if (!drbd_all_peers_connected(ret_state))
		return error_fail(err, ENOTCONN, "%s has lost its connection; see ferry status",
				  ret_state->resource);
	return 0;
}

static int invalidate(struct json_object *args, struct json_object *reply,
		      struct ferry_deadline deadline, struct ferry_error *err)
{
	const bool full = json_get_bool(args, "full"), drbd9 = drbd_module_major() >= 9;
	g_autofree char *source = NULL;
	struct drbd_state state;
	int r = read_link(args, deadline, &state, err);

	if (r < 0)
		return r;
	r = require_secondary(&state, err);
	if (r < 0)
		return r;
	drbd_for_each_volume (volume, &state.peers[0])
		if (volume->disk != DRBD_UPTODATE)
			return error_fail(err, EIO, "%s: the replica to keep is no longer UpToDate",
					  state.resource);
	/* DRBD 8.4 copies only the marked blocks if a Primary has begun a new generation. */
	if (!drbd9 && !full && drbd_any_peer_primary(&state))
		return reconnect(&state, &state.peers[0], NULL, deadline, err);
	source = g_strdup_printf("--sync-from-peer-node-id=%d", state.peers[0].node_id);
	drbd_for_each_volume (volume, &state) {
		g_autofree char *minor = g_strdup_printf("%d", volume->minor);

		if (r == 0 && volume->disk == DRBD_UPTODATE)
			r = RUN(deadline, NULL, err, drbd_setup_program(), "invalidate", minor,
				drbd9 ? source : NULL, full ? NULL : "--reset-bitmap=no");
	}
	return r;
}

const struct node_op repair_op_invalidate = { "repair-invalidate", invalidate };

static int restart_resync(struct json_object *args, struct json_object *reply,
			  struct ferry_deadline deadline, struct ferry_error *err)
{
	struct drbd_state state;
	int r = read_link(args, deadline, &state, err);

	if (r < 0)
		return r;
	return drbd_resync_neglected_peer(&state, deadline, err);
}

const struct node_op repair_op_restart_resync = { "repair-restart-resync", restart_resync };

/* Checkpoints */

static int forget(struct json_object *args, struct json_object *reply,
		  struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *store = json_get_optional(args, "store");
	char domain[NAME_SIZE], resource[NAME_SIZE], saved_by[NAME_SIZE];
	const struct checkpoint_filter filter = { domain, resource, .saved_by = saved_by };
	int r = 0;

	if (json_read_string(args, "name", domain_name_valid, domain, NAME_SIZE, err) < 0 ||
	    json_read_string(args, "resource", name_valid, resource, NAME_SIZE, err) < 0 ||
	    json_read_string(args, "saved_by", name_valid, saved_by, NAME_SIZE, err) < 0)
		return -EINVAL;
	for (const char *const *name = ARGV(STORE_DEFAULT, STORE_FALLBACK, store); r >= 0 && *name;
	     name++)
		r = checkpoint_delete_matching(*name, &filter, false, deadline, err);
	return MIN(r, 0);
}

const struct node_op repair_op_forget = { "repair-forget", forget };

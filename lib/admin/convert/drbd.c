/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The DRBD resource of a conversion, while Pacemaker does not manage it. */
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <string.h>
#include <sys/ioctl.h>

#include "lib/admin/convert/convert_priv.h"
#include "lib/admin/replica/ops.h"
#include "lib/drbd_agent/actions.h"
#include "lib/gate/gate.h"
#include "lib/owner/disk.h"
#include "lib/util/log.h"
#include "lib/util/run.h"

#define ACTION_TIMEOUT_MS 120000
#define CONNECT_TIMEOUT_MS 60000
#define STATE_TIMEOUT_MS 10000
#define POLL_MS 1000

/* OPTION may be NULL. */
static int drbdadm(const char *command, const char *option, const char *object,
		   struct ferry_deadline deadline, struct ferry_error *err)
{
	return RUN(deadline, NULL, err, "drbdadm", command, option ? option : object,
		   option ? object : NULL);
}

/* Whether the handshake with PEER is over, so that each side knows which one has the data. */
static bool peer_is_connected(const struct drbd_state *state, const struct drbd_peer *peer)
{
	if (!peer->connected || peer->nvolumes != state->nvolumes)
		return false;
	drbd_for_each_volume (volume, peer)
		if (volume->disk == DRBD_DISK_UNKNOWN || strcmp(volume->replication, "Off") == 0 ||
		    g_str_has_prefix(volume->replication, "WF"))
			return false;
	return true;
}

static bool is_connected(const struct drbd_state *state, void *arg)
{
	drbd_for_each_peer (peer, state)
		if (!peer_is_connected(state, peer))
			return false;
	return state->npeers > 0;
}

/* Returns PEER's index in a conversion's peers. DRBD 8.4 gives its only peer the ID 0. */
static unsigned int index_of_peer(const struct drbd_peer *peer)
{
	return (unsigned int)CLAMP(peer->node_id, 1, DRBD_PEER_SLOTS) - 1;
}

int await_connection(const struct conversion *conv, struct ferry_deadline deadline,
		     struct drbd_state *ret_state, struct ferry_error *err)
{
	unsigned int lost = 0;

	drbd_state_init(ret_state, conv->resource);
	if (drbd_wait(conv->resource, is_connected, NULL,
		      deadline_min(deadline, CONNECT_TIMEOUT_MS), ret_state, NULL) == 0)
		return 0;
	if (drbd_standalone(ret_state))
		return error_fail(err, ENOTCONN,
				  "DRBD is StandAlone; see the kernel's log for the cause, then "
				  "run: drbdadm adjust %s",
				  conv->resource);
	drbd_for_each_peer (peer, ret_state)
		if (!peer_is_connected(ret_state, peer))
			lost = index_of_peer(peer);
	return error_fail(err, ETIMEDOUT,
			  "DRBD does not connect to %s; is port %u open between %s and %s?",
			  conv->peers[lost], conv->replica.port, conv->replica.hosts[0].address,
			  conv->replica.hosts[lost + 1].address);
}

/*
 * Skip DRBD's initial resync, because the copy writes every block to all replicas. In place and
 * with --no-wait, disconnect instead, so that the resync happens after the switch.
 */
static int choose_first_sync(const struct conversion *conv, const struct convert_opts *opts,
			     struct ferry_deadline deadline, struct ferry_error *err)
{
	struct drbd_state state;
	int r = await_connection(conv, deadline, &state, err);

	if (r < 0)
		return r;
	/* In place, the guest still writes past DRBD, so nothing must be sent yet. */
	if (opts->no_wait || conversion_in_place(conv))
		return drbdadm("disconnect", NULL, conv->resource, deadline, err);
	for (unsigned int i = 0; r == 0 && i < state.nvolumes; i++) {
		g_autofree char *volume = g_strdup_printf("%s/%u", conv->resource, i);

		if (state.volumes[i].disk == DRBD_INCONSISTENT)
			r = drbdadm("new-current-uuid", "--clear-bitmap", volume, deadline, err);
	}
	return r;
}

int zero_range(int fd, uint64_t offset, struct ferry_error *err)
{
	uint64_t range[] = { offset, OWNER_AREA };

	if (fd < 0 || ioctl(fd, BLKZEROOUT, range) < 0)
		return error_errno(err, errno, "cannot clear the new volume");
	return 0;
}

/* Zero the owner area and, if the volume is new, both ends of the guest's part of it. */
static int clear_old_data(const struct replica *replica, struct ferry_error *err)
{
	const unsigned int volume = replica->owner_volume;
	g_autofree char *device = g_strdup_printf("/dev/drbd%u", replica->minors[volume]);
	ferry_autoclose int fd = open(device, O_WRONLY | O_CLOEXEC);
	int r;

	if (volume >= replica->nkept) {
		r = zero_range(fd, 0, err);
		if (r < 0)
			return r;
		r = zero_range(fd, replica->bytes[volume] - OWNER_AREA, err);
		if (r < 0)
			return r;
	}
	return zero_range(fd, replica->bytes[volume], err);
}

int init_owner(const struct conversion *conv, struct ferry_deadline deadline,
	       struct ferry_error *err)
{
	struct owner_record owner = { .restoring = conv->blank };
	g_autofree struct domxml *def = NULL;
	int r = domxml_new(conv->xml, strlen(conv->xml), &def, err);

	if (r < 0)
		return r;
	r = clear_old_data(&conv->replica, err);
	if (r < 0)
		return r;
	strcpy(owner.resource, conv->resource);
	strcpy(owner.domain, conv->domain);
	strcpy(owner.uuid, def->uuid);
	strcpy(owner.node, conv->node);
	memset(owner.nonce, '0', NONCE_LEN);
	return owner_disk_write((int)conv->replica.minors[conv->replica.owner_volume], &owner,
				deadline, err);
}

/*
 * Bring the peers up, and connect to them before a promotion. If DRBD has detached the local disk
 * before a reboot, only a peer knows that this disk is outdated.
 */
static int consult_peers(const struct conversion *conv, struct ferry_deadline deadline,
			 struct ferry_error *err)
{
	struct drbd_state state;
	int r = create_on_peers(conv, deadline, err);

	if (r == 0)
		r = await_connection(conv, deadline, &state, err);
	if (r == 0)
		return 0;
	/* Force would make a volume that has been replaced pass for the guest's data. */
	if (drbd_get_state(conv->resource, deadline_in(STATE_TIMEOUT_MS), &state, NULL) < 0)
		return r;
	drbd_for_each_volume (volume, &state)
		if (volume->disk == DRBD_INCONSISTENT || volume->disk == DRBD_DISKLESS)
			return error_wrap(err, r, "only a peer has the guest's data");
	return error_wrap(err, r,
			  "a peer may have newer data (if that node is lost for good: drbdadm "
			  "primary --force %s, then --abort)",
			  conv->resource);
}

static bool has_failed_disk(const struct drbd_state *state)
{
	drbd_for_each_volume (volume, state)
		if (volume->disk == DRBD_DISKLESS)
			return true;
	return false;
}

const char *find_serving_peer(const struct conversion *conv, const struct drbd_state *state)
{
	if (!has_failed_disk(state))
		return NULL;
	drbd_for_each_peer (peer, state) {
		bool is_current = peer_is_connected(state, peer);

		drbd_for_each_volume (volume, peer)
			is_current &= volume->disk == DRBD_UPTODATE;
		if (is_current)
			return conv->peers[index_of_peer(peer)];
	}
	return NULL;
}

static int report_failed_disk(const struct conversion *conv, const char *node,
			      struct ferry_error *err)
{
	return error_fail(err, EIO,
			  "the disk of %s has failed on %s; repair it, and run there: drbdadm "
			  "attach %s",
			  conv->resource, node, conv->resource);
}

/*
 * Promote a resource that Pacemaker does not have yet, so that no other node can be Primary. The
 * fencing policy and quorum are off until then, because they would suspend the guest's I/O if a
 * peer were lost.
 */
static int promote_new(const struct conversion *conv, bool is_primary,
		       const struct convert_opts *opts, struct ferry_deadline deadline,
		       struct ferry_error *err)
{
	const bool is_empty = conv->step == CONVERT_PREPARE;
	int r = drbd_set_fencing(conv->resource, "dont-care", deadline, err);

	if (r < 0)
		return r;
	r = drbd_lift_quorum(conv->resource, deadline, err);
	if (r < 0)
		return r;
	if (!is_primary && is_empty)
		r = choose_first_sync(conv, opts, deadline, err);
	else if (!is_primary)
		r = consult_peers(conv, deadline, err);
	if (r < 0)
		return r;
	r = drbdadm("primary", is_empty ? "--force" : NULL, conv->resource, deadline, err);
	if (r < 0)
		return r;
	if (!is_empty || conversion_in_place(conv))
		return 0;
	/* The record precedes the copy: the content of a disk that has one is never probed. */
	return init_owner(conv, deadline, err);
}

int load_drbd_state(const struct conversion *conv, struct ferry_deadline deadline,
		    struct drbd_state *ret_state, struct ferry_error *err)
{
	int r = drbd_load_module(deadline, err);

	if (r < 0)
		return r;
	return drbd_get_state(conv->resource, deadline, ret_state, err);
}

static bool guest_uses_drbd(const struct conversion *conv)
{
	return conversion_switched(conv) > 0 || conv->configured || conv->to_plain;
}

int check_fit_for_switch(const struct conversion *conv, struct ferry_deadline deadline,
			 struct ferry_error *err)
{
	struct drbd_state state;
	int r;

	if (guest_uses_drbd(conv))
		return 0;
	r = drbd_get_state(conv->resource, deadline, &state, err);
	if (r < 0 || !has_failed_disk(&state))
		return r;
	return report_failed_disk(conv, conv->node, err);
}

static int replace_lost_volumes(const struct conversion *conv, const struct convert_opts *opts,
				const struct drbd_agent_opts *disk, struct ferry_error *err)
{
	g_autoptr(GString) paths = g_string_new(NULL);
	/* A guest that is being restored has all of its data in the backup. */
	const bool confirmed = opts->recreate || conv->blank;
	unsigned int missing;
	int r = find_missing_volumes(conv, disk->deadline, &missing, paths, err);

	if (r < 0 || !missing)
		return r;
	r = drbd_agent_stop(disk, err);
	if (r == 0)
		r = create_on_peers(conv, disk->deadline, err);
	if (r == 0)
		r = create_volumes_again(conv, missing, confirmed, disk->deadline, err);
	if (r < 0)
		return error_wrap(err, r, "%s lacks %s", conv->node, paths->str);
	log_warning("%s had lost %s; that is created again, and gets the data that a peer had "
		    "when DRBD was last connected",
		    conv->node, paths->str);
	return 0;
}

int start_drbd(const struct conversion *conv, const struct drbd_state *state,
	       const struct convert_opts *opts, const struct drbd_agent_opts *disk,
	       struct ferry_error *err)
{
	const bool may_have_data = conv->step != CONVERT_PREPARE || guest_uses_drbd(conv);

	if (conv->has_replica && may_have_data && (!state->exists || has_failed_disk(state))) {
		const int r = replace_lost_volumes(conv, opts, disk, err);

		if (r < 0)
			return r;
	}
	return drbd_agent_start(disk, err);
}

int attach_drbd(const struct conversion *conv, const struct convert_opts *opts,
		struct ferry_error *err)
{
	const struct drbd_agent_opts disk = { .resource = conv->resource,
					      .deadline = deadline_min(opts->deadline,
								       ACTION_TIMEOUT_MS) };
	struct drbd_state state;
	struct drbd_conf conf;
	int r = load_drbd_state(conv, disk.deadline, &state, err);

	if (r < 0)
		return r;
	if (state.role != DRBD_PRIMARY)
		r = start_drbd(conv, &state, opts, &disk, err);
	else
		r = check_fit_for_switch(conv, disk.deadline, err);
	if (r < 0)
		return r;
	/* The agent promotes no failed disk, but a Primary that has one reads from its peers. */
	if (!conv->instance[0])
		r = promote_new(conv, state.role == DRBD_PRIMARY, opts, disk.deadline, err);
	else if (state.role != DRBD_PRIMARY || !find_serving_peer(conv, &state))
		r = drbd_agent_promote(&disk, err);
	if (r < 0)
		return r;
	if (!replica_is_gated(&conv->replica))
		return 0;
	r = drbd_conf_load(conv->resource, disk.deadline, &conf, err);
	if (r < 0)
		return r;
	return gate_open(&conf, disk.deadline, err);
}

int forget_replica(const struct conversion *conv, const struct convert_opts *opts,
		   struct ferry_error *err)
{
	struct drbd_state state;
	int r = drbd_get_state(conv->resource, opts->deadline, &state, err);

	if (r == 0 && (state.npeers > 1 || !drbd_standalone(&state)))
		r = drbdadm("disconnect", NULL, conv->resource, opts->deadline, err);
	if (r < 0)
		return r;
	return drbdadm("invalidate-remote", NULL, conv->resource, opts->deadline, err);
}

int sum_statistic(const char *resource, const char *name, struct ferry_deadline deadline,
		  uint64_t *ret_sum, struct ferry_error *err)
{
	g_autofree char *key = g_strconcat(" ", name, ":", NULL), *out = NULL;
	int r = RUN(deadline, &out, err, drbd_setup_program(), "events2", "--now", "--statistics",
		    resource);

	*ret_sum = 0;
	if (r < 0)
		return r;
	if (!strstr(out, key))
		return error_fail(err, ENODATA, "DRBD resource %s has no statistic '%s'", resource,
				  name);
	for (const char *p = out; (p = strstr(p, key)); p += strlen(key))
		*ret_sum += g_ascii_strtoull(p + strlen(key), NULL, 10);
	return 0;
}

/* Returns the bytes that are left to synchronize, or 0 if that is unknown. */
static uint64_t get_out_of_sync(const char *resource, struct ferry_deadline deadline)
{
	uint64_t kib;

	sum_statistic(resource, "out-of-sync", deadline, &kib, NULL);
	return kib * 1024;
}

/* Whether DRBD has detached a disk of the peer at INDEX. */
static bool peer_has_failed_disk(const struct conversion *conv, const struct drbd_state *state,
				 unsigned int index)
{
	drbd_for_each_peer (peer, state)
		drbd_for_each_volume (volume, peer)
			if (index_of_peer(peer) == index && volume->disk == DRBD_DISKLESS)
				return conversion_peer_has_disk(conv, index);
	return false;
}

/* The node whose disk DRBD has detached, or NULL. */
static const char *find_failed_disk(const struct conversion *conv, const struct drbd_state *state)
{
	for (unsigned int i = 0; i < conv->npeers; i++)
		if (peer_has_failed_disk(conv, state, i))
			return conv->peers[i];
	return has_failed_disk(state) ? conv->node : NULL;
}

static bool sync_has_ended(const struct drbd_state *state, void *arg)
{
	return !drbd_all_peers_connected(state) || drbd_peers_current(state, NULL, 0);
}

int await_replica(const struct conversion *conv, const struct convert_opts *opts,
		  struct ferry_error *err)
{
	struct drbd_state state;
	g_autofree char *peers = conversion_join_peers(conv, " and ");
	uint64_t total = 0;
	int r = drbd_get_state(conv->resource, opts->deadline, &state, err);

	if (r < 0)
		return r;
	if (state.npeers == 0 || drbd_standalone(&state)) {
		r = drbd_connect(&state, opts->deadline, err);
		if (r < 0)
			return r;
	}
	r = await_connection(conv, opts->deadline, &state, err);
	if (r < 0)
		return r;
	trace_event("sync-begin", "%s", conv->resource);
	while (!drbd_peers_current(&state, NULL, 0)) {
		const uint64_t left = get_out_of_sync(conv->resource, opts->deadline);
		const char *failed = find_failed_disk(conv, &state);

		if (failed)
			return report_failed_disk(conv, failed, err);
		if (opts->no_wait)
			break;
		if (sync_has_ended(&state, NULL) || deadline_passed(opts->deadline))
			return error_fail(err, ENOTCONN,
					  "DRBD has not finished synchronizing with %s", peers);
		total = MAX(total, left);
		opts->progress(opts->arg, "Synchronizing", total - left, total);
		drbd_wait(conv->resource, sync_has_ended, NULL,
			  deadline_min(opts->deadline, POLL_MS), &state, NULL);
		if (!state.initial_done)
			drbd_get_state(conv->resource, opts->deadline, &state, NULL);
	}
	if (total > 0)
		opts->progress(opts->arg, "Synchronizing", total, total);
	return 0;
}

static int create_on_peer(const struct conversion *conv, unsigned int index,
			  struct json_object *replica, struct ferry_deadline deadline,
			  struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct drbd_state state;
	const int r =
		node_call(conv->peers[index], &replica_op_create, replica, deadline, NULL, &cause);

	if (r == 0)
		return 0;
	/* The peer has tried to attach that disk again, and its error is that of a tool. */
	if (drbd_get_state(conv->resource, deadline_in(STATE_TIMEOUT_MS), &state, NULL) == 0 &&
	    peer_has_failed_disk(conv, &state, index))
		return report_failed_disk(conv, conv->peers[index], err);
	return error_copy_as(err, -r, &cause);
}

int create_on_peers(const struct conversion *conv, struct ferry_deadline deadline,
		    struct ferry_error *err)
{
	json_auto struct json_object *replica = replica_to_json(&conv->replica);
	const bool in_use = guest_uses_drbd(conv);
	struct drbd_state state;
	int r = 0;

	json_add_bool(replica, "in_use", in_use);
	/* An empty replica would vouch for a local disk that the lost one knew to be outdated. */
	if (in_use && (drbd_get_state(conv->resource, deadline, &state, NULL) < 0 ||
		       state.role != DRBD_PRIMARY))
		json_add_bool(replica, "existing", true);
	for (unsigned int i = 0; r == 0 && i < conv->npeers; i++)
		r = create_on_peer(conv, i, replica, deadline, err);
	return r;
}

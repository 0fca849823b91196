/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry settle: unblocks a guest whose migrate_to has failed, by recovering or evicting it. */
#include <errno.h>
#include <string.h>

#include "lib/admin/cib/manage.h"
#include "lib/admin/move/move_priv.h"
#include "lib/admin/move/predict.h"
#include "lib/admin/preflight/agent.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/log.h"
#include "lib/vm/migration/supervisor.h"
#include "lib/vm/resource/identity.h"
#include "lib/vm/resource/migration_file.h"

/* The supervisor's interval while the guest can neither stay nor leave. */
#define STRANDED_POLL_MS 10000
/* After a migrate_to that has succeeded, the cluster is busy with the handoff. Ask it rarely. */
#define STOP_OVERDUE_MS 10000
#define SUPERVISOR_QUERY_MS 120000
/* A query or a change can fail in an election, or while many guests are migrating. */
#define SUPERVISOR_ERRORS_MAX 5
/*
 * An eviction gets at least this long, because the stop's configured timeout may come from a rule,
 * which is not evaluated here.
 */
#define EVICTION_MIN_S 180
/* A recovery holds a lock for which the stop of the gate may have to wait. */
#define RECOVERY_MS 40000
#define REPLICA_START_S 240
/* Other processes take the supervisor's lock for a moment, to test whether it is held. */
#define SUPERVISOR_LOCK_MS 1000

/*
 * Wait until the cluster is idle. Unlike resources_await_idle(), this has no time limit, and fails
 * when Pacemaker on this node no longer answers.
 */
static int await_idle_while_member(struct ferry_error *err)
{
	char node[NAME_SIZE];

	for (int idle_polls = 0; idle_polls < MOVE_IDLE_POLLS;) {
		int idle;

		deadline_sleep(deadline_never(), MOVE_POLL_MS);
		idle = pacemaker_is_idle(deadline_never(), NULL);
		if (idle < 0) {
			int r = pacemaker_local_node(deadline_in(SUPERVISOR_QUERY_MS), node, err);

			if (r < 0)
				return r;
		}
		idle_polls = idle > 0 ? idle_polls + 1 : 0;
	}
	return 0;
}

/*
 * Pacemaker can count a migrate_to as failed although it has succeeded: the agent may time out as
 * it exits, or its result may be lost with the controller. So wait for the stop on this node, which
 * shows that Pacemaker has gone on. Returns false if Pacemaker is idle or gone without that stop.
 */
static bool await_stop(const char *id)
{
	do {
		const struct ferry_deadline overdue = deadline_in(STOP_OVERDUE_MS);

		do {
			if (vm_identity_missing(id))
				return true;
		} while (deadline_retry(overdue, MOVE_POLL_MS));
	} while (pacemaker_is_idle(deadline_never(), NULL) <= 0 && !pacemaker_is_stopped());
	return false;
}

static bool is_blocked(const struct move *move)
{
	return move->state.failure[0] && move->state.failed &&
	       g_str_equal(inventory_op(move->guest, "migrate_to", "on-fail"), "block");
}

/* Record why the migration has failed in a node attribute, which outlasts the cleanup. */
static void note_failure(const struct move *move)
{
	g_autofree char *name = g_strconcat(FAILED_MIGRATION_PREFIX, move->guest->id, NULL);
	g_autoptr(GString) reason = g_string_new(move->state.failure);

	/* This part would be wrong after an eviction, which leaves the attribute in place. */
	g_string_replace(reason, "; the guest continues on the source", "", 0);
	if (!strstr(reason->str, MIGRATION_CANCELLED))
		call_or_warn(pacemaker_set_node_attribute, move->view.self, name, reason->str,
			     deadline_in(SUPERVISOR_QUERY_MS));
}

/* After a successful migration, delete this node's note of an earlier failure, if any. */
static int forget_failure(const char *id, struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_in(SUPERVISOR_QUERY_MS);
	g_autofree char *xpath = g_strdup_printf(FAILED_MIGRATION_XPATH, id);
	g_autofree char *local_xpath = NULL;
	xml_autodoc xmlDoc *notes = NULL;
	char node[NAME_SIZE];
	int r = pacemaker_query(NULL, xpath, deadline, &notes, err);

	if (r < 0 || !notes)
		return r;
	r = pacemaker_local_node(deadline, node, err);
	if (r < 0)
		return r;
	/* Changing an attribute aborts the transition, so let the handoff finish first. */
	r = await_idle_while_member(err);
	if (r < 0)
		return r;
	local_xpath = g_strdup_printf("%s[../../@uname='%s']", xpath, node);
	return pacemaker_remove(local_xpath, deadline_in(SUPERVISOR_QUERY_MS), err);
}

/*
 * Whether the migration lacks what its dead worker would have done. While the record says
 * MIGRATION_SENDING, libvirt's job may still be running, and may yet move a guest that runs here.
 */
static bool is_unfinished(const struct migration_record *record)
{
	return record->phase == MIGRATION_SENDING ||
	       (record->phase == MIGRATION_SENT && record->early);
}

/* A guest without a gate arrives paused, and no migrate_from will resume it now. */
static bool may_await_resume(const struct move *move, const struct migration_record *record)
{
	const struct view_node *target = view_find_node(&move->view, record->target);

	if (move->guest->gate[0] || move->recovered || !migration_was_sent(record))
		return false;
	if (!target || !target->online)
		return false;
	/* Only a node's own report shows that the guest runs, or that it is gone. */
	if (move->state.incomplete)
		return true;
	/* If it was seen on the source, the migration may have finished since. */
	if (move->state.state == STATE_RUNNING)
		return !move_is_on(move, record->target);
	/* A domain that was still incoming does not count for the guest's state. */
	return move->state.state != STATE_STOPPED ||
	       json_get_string(view_report(target, move->guest), "state")[0];
}

/* Have the agent recover the migration, with the resource's parameters. */
static int run_recovery(const struct move *move, struct ferry_error *err)
{
	g_autoptr(GPtrArray) params = inventory_params(move->guest, move->view.self);

	/* The first of two assignments counts. */
	if (move->guest->gate[0])
		g_ptr_array_insert(params, 0, g_strconcat("gate=", move->guest->drbd, NULL));
	g_ptr_array_insert(params, 0, g_strconcat("domain=", move->state.name, NULL));
	g_ptr_array_insert(params, 0, g_strdup("CRM_meta_timeout=" G_STRINGIFY(RECOVERY_MS)));
	g_ptr_array_add(params, NULL);
	return agent_run("vm", "migrate_recover", (char **)params->pdata, 0, agent_log_message,
			 NULL, deadline_in(RECOVERY_MS), err);
}

/*
 * Finish the migration before a refresh lets Pacemaker probe the guest and move its disk. Returns 0
 * if the caller may go on, -ERESTART if the state must be read again, -EAGAIN or another -errno.
 */
static int finish_migration(struct move *move, struct ferry_error *err)
{
	struct migration_record record;
	int r = migration_file_read(move->state.name, &record, NULL);

	if (r < 0) {
		move->final = true;
		return error_fail(err, EPERM,
				  "the outcome of the migration is unknown; see ferry recover %s",
				  move->guest->id);
	}
	if (!is_unfinished(&record) && !may_await_resume(move, &record))
		return 0;
	r = call_or_warn(run_recovery, move);
	move->recovered = r == 0 && migration_file_read(move->state.name, &record, NULL) == 0 &&
			  !is_unfinished(&record);
	if (move->recovered)
		return -ERESTART;
	/* A shutdown cannot wait. Its eviction runs the stop, which tries the recovery again. */
	if (view_node_is(view_find_node(&move->view, move->view.self), "shutdown") &&
	    (r == 0 || move_runs_here(move) || !is_unfinished(&record)))
		return 0;
	return -EAGAIN;
}

/* Refresh the resource, so that Pacemaker retries the migration or starts an evicted guest. */
static int refresh_guest(const struct move *move, struct ferry_error *err)
{
	int r;

	move_announce(move, for_shell("crm resource refresh %s"), move->guest->id);
	r = resources_refresh(move->guest->id, false, move->opts->deadline, err);
	/* Ignore an error: if this node shuts down, Pacemaker exits before it is idle. */
	if (r == 0)
		await_idle_while_member(NULL);
	return r;
}

/*
 * Stop the guest on this node, so that Pacemaker starts it on another. The stop must precede the
 * refresh: afterwards Pacemaker would migrate the guest again or, if this node is shutting down,
 * might exit before a probe has found it.
 */
static int evict(const struct move *move, enum eviction eviction, struct ferry_error *err)
{
	const char *id = move->guest->id;
	int r = supervisor_set_eviction(id, eviction, err);

	if (r < 0)
		return r;
	trace_event("evicting", "%s", id);
	move_announce(move, "crm_resource --force-stop --resource %s", id);
	r = resources_force("stop", id, move->view.self,
			    MAX(inventory_timeout(move->guest, "stop"), EVICTION_MIN_S), err);
	supervisor_set_eviction(id, EVICTION_NONE, NULL);
	if (r < 0)
		return r;
	return refresh_guest(move, err);
}

static int run_start_replica(struct json_object *args, struct json_object *reply,
			     struct ferry_deadline deadline, struct ferry_error *err)
{
	char id[NAME_SIZE], node[NAME_SIZE];
	int r = json_read_string(args, "id", name_valid, id, sizeof id, err);

	if (r < 0)
		return r;
	r = pacemaker_local_node(deadline, node, err);
	if (r < 0)
		return r;
	r = resources_force("start", id, node, REPLICA_START_S, err);
	if (r < 0)
		return r;
	return cluster_refresh_on(id, node, deadline, err);
}

const struct node_op move_op_start_replica = { "start-replica", run_start_replica };

/* Returns a node that should have a replica of the disk but reports none, or NULL. */
static const char *find_missing_replica(const struct move *move)
{
	view_for_each_node (node, &move->view)
		if (node->online && !state_describe_unavailable(node) &&
		    inventory_may_run(move->guest, node->name) && view_report(node, move->guest) &&
		    !state_replica(node, move->guest))
			return node->name;
	return NULL;
}

/*
 * Start the disk resource on a peer that has returned, bypassing Pacemaker. The scheduler plans to
 * move this node's instance of the disk there, and that move waits for the blocked guest. So the
 * guest would be neither replicated nor able to leave.
 */
static void start_missing_replica(struct move *move)
{
	const char *id = inventory_disk_id(move->guest->disk);
	const char *node = find_missing_replica(move);

	if (!node)
		move->replica_tried = false;
	if (!node || !id[0] || move->replica_tried || id_list_has(move->state.failed_parts, id))
		return;
	move->replica_tried = true;
	move_announce(move, "ssh %s crm_resource --force-start --force --resource %s", node, id);
	call_or_warn(view_call, &move->view, node, &move_op_start_replica,
		     JSON_STRINGS({ "id", id }),
		     deadline_in(REPLICA_START_S * 1000 + SUPERVISOR_QUERY_MS), NULL);
}

/*
 * Leave the guest blocked on this node, because no other can take it. Returns -EAGAIN unless
 * something fails. The other nodes are probed once, as Pacemaker otherwise takes the guest for
 * active on the target too. That node could then not shut down, although a reboot may repair it.
 */
static int strand(struct move *move, struct ferry_error *err)
{
	if (move->stranded)
		return -EAGAIN;
	view_for_each_node (node, &move->view) {
		int r;

		if (!node->online || move_is_on(move, node->name))
			continue;
		r = cluster_refresh_on(move->guest->id, node->name, move->opts->deadline, err);
		if (r < 0)
			return r;
	}
	move->stranded = true;
	trace_event("stranded", "%s", move->guest->id);
	return -EAGAIN;
}

/*
 * Recover the blocked guest on this node if it may stay, and otherwise evict it. Returns 0, -EAGAIN
 * if nothing can be done yet, -ERESTART if the state must be read again, or another -errno.
 */
static int unblock(struct move *move, struct ferry_error *err)
{
	const char *self = move->view.self;
	const struct view_node *source = view_find_node(&move->view, self);
	ferry_autoclose int turn = -1;
	enum acceptance acceptance;
	char node[NAME_SIZE];
	int r = finish_migration(move, err);

	if (r < 0)
		return r;
	if (move->state.incomplete && !move_knows_outcome(move))
		return -EAGAIN;
	if (!move_is_on(move, self) || !move_is_active(move) || move->state.copies > 1)
		return move_recover_guest(move, err);
	r = move_discard_stale(move, err);
	if (r < 0)
		return r;
	/* The peer could not fetch a checkpoint from a node that has left. */
	if (view_node_is(source, "shutdown"))
		return evict(move, EVICTION_STOP, err);

	move_predict_node(move, self, node);
	if (g_str_equal(node, self) || (!node[0] && !move_has_nowhere_to_go(move)))
		return move_recover_guest(move, err);
	start_missing_replica(move);
	/*
	 * Evict one guest at a time. All migrations of a standby tend to fail together, and the
	 * timeout of a stop allows for only one save.
	 */
	turn = supervisor_take_turn(err);
	if (turn < 0)
		return turn; /* -EWOULDBLOCK is -EAGAIN */
	acceptance = predict_acceptance(&move->view, &move->state, node,
					deadline_in(SUPERVISOR_QUERY_MS));
	if (acceptance == ACCEPTS_NOTHING)
		return strand(move, err);
	/* The target has been repaired since the failure, so a migration may work now. */
	if (move->stranded)
		return refresh_guest(move, err);
	return evict(move, acceptance == ACCEPTS_MEMORY ? EVICTION_CHECKPOINT : EVICTION_STOP, err);
}

static int settle_once(struct move *move, struct ferry_error *err)
{
	int r = move_poll(move, err);

	move->final = r == -ENOENT;
	if (r < 0 || !is_blocked(move))
		return r;
	if (move_is_busy(move) || move->state.unmanaged)
		return -EAGAIN;
	if (!move->noted)
		note_failure(move);
	move->noted = true;
	r = unblock(move, err);
	if (r == 0)
		trace_event("settled", "%s", move->opts->guest);
	return r;
}

int move_settle(const struct move_opts *opts, int fd, struct ferry_error *err)
{
	struct move_result result;
	ferry_cleanup(move_clear) struct move move = { .opts = opts,
						       .result = &result,
						       .supervising = true };
	/* The stop deletes this record. If it could not be written, its absence proves nothing. */
	const bool recorded = !vm_identity_missing(opts->guest);
	ferry_autoclose int lock = supervisor_lock(opts->guest, opts->deadline, err);
	unsigned int errors = 0;
	bool succeeded;

	if (lock < 0)
		return lock;
	succeeded = supervisor_is_dismissed(fd);
	if (succeeded && recorded && await_stop(opts->guest)) {
		close(take_fd(&lock));
		return forget_failure(opts->guest, err);
	}
	while (lock >= 0) {
		int r = await_idle_while_member(err);

		if (r < 0)
			return r;
		r = settle_once(&move, err);
		if (r == -ERESTART)
			continue;
		if (r == 0 && succeeded && !move.noted)
			return forget_failure(opts->guest, err);
		errors = r == -EAGAIN ? 0 : errors + 1;
		if (r == 0 || move.final || errors == SUPERVISOR_ERRORS_MAX)
			return r;
		if (r != -EAGAIN)
			log_warning("%s: %s; trying again", opts->guest, err->text);
		error_clear(err);
		/* Sleep without the lock, so that ferry recover or a newer supervisor can act. */
		close(take_fd(&lock));
		deadline_sleep(opts->deadline, STRANDED_POLL_MS);
		lock = supervisor_lock(opts->guest, deadline_in(SUPERVISOR_LOCK_MS), err);
	}
	return lock == -EWOULDBLOCK ? 0 : lock;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Drives a guest's move from outside Pacemaker, by polling its state. */
#include "lib/admin/move/move.h"

#include <errno.h>
#include <string.h>

#include "lib/admin/cib/manage.h"
#include "lib/admin/move/predict.h"
#include "lib/admin/move/scheduler.h"
#include "lib/admin/status/report.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/history.h"
#include "lib/cluster/pacemaker.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/guest/guest.h"
#include "lib/vm/migration/recover.h"
#include "lib/vm/migration/supervisor.h"
#include "lib/vm/resource/identity.h"
#include "lib/vm/resource/migration_file.h"

#define POLL_MS 400
#define IDLE_QUERY_MS 5000
/* The cluster counts as idle after this many polls, as the DC may not see a change at once. */
#define IDLE_POLLS 3
/* Pacemaker may not answer for a moment, as during an election. */
#define FAILED_POLLS_MAX 10
/* The supervisor's interval while the guest can neither stay nor leave. */
#define STRANDED_POLL_MS 10000
#define SUPERVISOR_QUERY_MS 120000
/* A query or a change can fail in an election, or while many guests are migrating. */
#define SUPERVISOR_ERRORS_MAX 5
/*
 * An eviction gets at least this long, because the stop's configured timeout may come from a rule,
 * which is not evaluated here.
 */
#define EVICTION_MIN_S 180
#define REPLICA_START_S 240
/* Other processes take the supervisor's lock for a moment, to test whether it is held. */
#define SUPERVISOR_LOCK_MS 1000

struct move {
	const struct move_opts *opts;
	struct view view;
	unsigned int view_flags; /* in addition to VIEW_LIVE */
	const struct managed_guest *guest;
	struct guest_state state;
	unsigned int idle_polls; /* consecutive polls that found the DC idle before reading STATE */
	struct move_result *result;
	bool supervising; /* this process is the supervisor of the migration */
	bool noted; /* the supervisor has recorded the reason of the failure */
	bool stranded; /* the supervisor has found that the guest can neither stay nor leave */
	bool replica_tried; /* the supervisor has tried to start the missing replica */
	bool was_busy; /* some poll has found the guest busy */
};

static void move_clear(struct move *move)
{
	state_clear(&move->state);
	view_clear(&move->view);
}

/* Whether an action, a migration or another process's supervisor is working on the guest. */
static bool is_busy(const struct move *move)
{
	return move->state.pending || move->state.state == STATE_MIGRATING ||
	       (move->state.settling && !move->supervising);
}

/*
 * Read the cluster's state anew. This invalidates all pointers into the view, the guest and its
 * state, even if it fails. Returns -ENOENT if the cluster has no such guest.
 */
static int load(struct move *move, struct ferry_error *err)
{
	const struct move_opts *opts = move->opts;
	bool idle = false;
	int r;

	node_keep_connections();
	cluster_is_idle(deadline_min(opts->deadline, IDLE_QUERY_MS), &idle, NULL);
	move->idle_polls = idle ? move->idle_polls + 1 : 0;
	r = view_load(&move->view, opts->guest, VIEW_LIVE | move->view_flags, opts->deadline, err);
	if (r < 0)
		return r;
	move->guest = move->view.guests->pdata[0];
	state_get(&move->view, move->guest, &move->state);
	g_strlcpy(move->result->node, move->state.node, sizeof move->result->node);
	move->was_busy |= is_busy(move);
	return 0;
}

/* Sleep for MOVE_POLL_MS, call load() with a few retries, and report the progress. */
static int poll_state(struct move *move, struct ferry_error *err)
{
	const struct move_opts *opts = move->opts;

	for (int attempt = 1;; attempt++) {
		int r;

		if (deadline_passed(opts->deadline))
			return error_set(err, OCF_ERR_GENERIC, ETIMEDOUT,
					 "timed out, but Pacemaker goes on; see ferry status %s",
					 opts->guest);
		deadline_sleep(opts->deadline, POLL_MS);
		r = load(move, attempt == FAILED_POLLS_MAX ? err : NULL);
		if (r == 0 && opts->progress)
			opts->progress(opts->arg, &move->state);
		if (r == 0 || attempt == FAILED_POLLS_MAX)
			return r;
	}
}

static bool is_on(const struct move *move, const char *node)
{
	return strcmp(move->state.node, node) == 0;
}

/* Whether the guest is running or paused, as opposed to held, stopped or in transition. */
static bool is_active(const struct move *move)
{
	return move->state.state == STATE_RUNNING || move->state.state == STATE_PAUSED;
}

/* Report the command that is equivalent to the next step. Returns false in a dry run. */
G_GNUC_PRINTF(2, 3)
static bool announce(const struct move *move, const char *fmt, ...)
{
	g_autofree char *command = NULL;
	va_list ap;

	va_start(ap, fmt);
	command = g_strdup_vprintf(fmt, ap);
	va_end(ap);
	if (move->opts->step)
		move->opts->step(move->opts->arg, command);
	return !move->opts->dry_run;
}

/* Set the constraint that pins the guest to NODE, or delete it if NODE is NULL. */
static int pin(struct move *move, const char *node, struct ferry_error *err)
{
	move->idle_polls = 0;
	return scheduler_pin(&move->view, move->guest, node, move->opts->deadline, err);
}

/*
 * Delete the pin, unless the guest might leave its node without it; the result's member "pinned"
 * says which. The cluster must be idle.
 */
static int release(struct move *move, struct ferry_error *err)
{
	xml_autodoc xmlDoc *cib = xmlCopyDoc(move->view.cib, 1);
	struct prediction prediction;
	int r;

	move->result->pinned = false;
	if (is_on(move, scheduler_get_pin(&move->view, move->guest))) {
		scheduler_set_pin(cib, move->guest, NULL);
		r = scheduler_predict(cib, move->guest, move->opts->deadline, &prediction, NULL,
				      NULL);
		move->result->pinned = (r < 0 && r != -ELOOP) || prediction.leaves;
	}
	if (move->result->pinned)
		return 0;
	return pin(move, NULL, err);
}

/* Recovery */

/*
 * Returns an XPath for the constraints, other than the pin, by which an administrator may have
 * moved the guest off NODE: those of "crm resource ban", and that of a "crm resource move" that
 * named the guest instead of its placeholder or group. The caller frees it.
 */
static char *format_other_moves(const struct move *move, const char *node)
{
	const char *id = move->guest->id, *placed = move->guest->placed;

	return g_strdup_printf("/cib/configuration/constraints/rsc_location[@id='cli-ban-%s-on-%s' "
			       "or "
			       "@id='cli-ban-%s-on-%s' or @id='" PIN_PREFIX "%s' and @rsc!='%s']",
			       id, node, placed, node, id, placed);
}

/* Pin the guest to NODE, and delete the constraints of other moves away from NODE. */
static int keep_on(struct move *move, const char *node, struct ferry_error *err)
{
	g_autofree char *xpath = format_other_moves(move, node);
	int r = pin(move, node, err);

	if (r < 0)
		return r;
	return pacemaker_remove(xpath, move->opts->deadline, err);
}

/* Wait until Pacemaker has acted on a cleanup, and reload the state. */
static int await_cleanup(struct move *move, struct ferry_error *err)
{
	const struct ferry_deadline deadline = move->opts->deadline;
	int r = resources_await_idle(deadline, err);

	if (r < 0)
		return r;
	/* Otherwise a parameter change before the next monitor would restart the guest. */
	r = history_prune(move->guest->id, deadline, err);
	if (r < 0)
		return r;
	r = resources_await_idle(deadline, err);
	if (r < 0)
		return r;
	r = load(move, err);
	while (r == 0 && is_busy(move))
		r = poll_state(move, err);
	return r;
}

/* Clean up each of the guest's resources that has failed, and wait for the result. */
static int clean_up_parts(struct move *move, struct ferry_error *err)
{
	const struct guest_state *state = &move->state;
	const char *id = move->guest->id;
	/*
	 * The guest's own resource needs a refresh: a cleanup would keep the history of a failed
	 * migration, by which Pacemaker takes the guest for active on two nodes.
	 */
	const bool refresh =
		state->failure[0] || (state->failed && id_list_has(state->failed_parts, id));
	int r;

	if (refresh && announce(move, "crm resource refresh %s", id)) {
		r = resources_refresh(id, false, move->opts->deadline, err);
		if (r < 0)
			return r;
	}
	for (unsigned int i = 0; i < state->failed_parts->len; i++) {
		const char *part = state->failed_parts->pdata[i];
		const bool refreshed = refresh && strcmp(part, id) == 0;

		if (refreshed || !announce(move, "crm resource cleanup %s", part))
			continue;
		r = resources_refresh(part, true, move->opts->deadline, err);
		if (r < 0)
			return r;
	}
	if (move->opts->dry_run)
		return 0;
	return await_cleanup(move, err);
}

/* Refresh the disk's clone if it still has a failure: a cleanup can miss a stopped instance. */
static int refresh_failed_disk(struct move *move, struct ferry_error *err)
{
	const xmlNode *clone = move->guest->disk;
	int r;

	if (!id_list_has(move->state.failed_parts, cib_attr(xml_child(clone, "primitive"), "id")))
		return 0;
	announce(move, "crm resource refresh %s", cib_attr(clone, "id"));
	r = resources_refresh(cib_attr(clone, "id"), false, move->opts->deadline, err);
	if (r < 0)
		return r;
	return await_cleanup(move, err);
}

static int clean_up(struct move *move, struct ferry_error *err)
{
	int r = clean_up_parts(move, err);

	if (r < 0 || move->opts->dry_run)
		return r;
	/*
	 * Repeat the cleanup once, because a monitor may have reported the old state of one
	 * resource while another was being cleaned up.
	 */
	if (!move->state.failed && move->state.failed_parts->len > 0) {
		r = clean_up_parts(move, err);
		if (r < 0)
			return r;
	}
	return refresh_failed_disk(move, err);
}

/*
 * Clean up the guest's failures without moving it. After a failed move, a cleanup alone would start
 * the migration again, so the guest is pinned to its node meanwhile. After any other failure, an
 * existing pin is left as it is.
 */
static int settle(struct move *move, struct ferry_error *err)
{
	const char *node = move->state.node, *wanted = scheduler_get_pin(&move->view, move->guest);
	const bool after_move = move->state.failure[0] || (move->state.failed && !wanted[0]);
	const bool pinning = after_move && node[0] && !is_on(move, wanted);
	const bool releasing = pinning || (after_move && wanted[0]);
	int r;

	if (pinning && announce(move, "crm resource move %s %s", move->guest->placed, node)) {
		r = keep_on(move, node, err);
		if (r < 0)
			return r;
	}
	r = clean_up(move, err);
	if (r < 0)
		return r;
	if (!releasing || !announce(move, "crm resource clear %s", move->guest->placed))
		return 0;
	return release(move, err);
}

static int run_discard(struct json_object *args, struct json_object *reply,
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	virt_autoconn struct virt_conn *conn = NULL;
	virt_autodom struct virt_dom *dom = NULL;
	struct virt_info info;
	char name[NAME_SIZE];
	bool held;

	(void)reply;
	/* All of these give -EIO, because the supervisor gives up after -ENOENT or -EPERM. */
	if (json_read_string(args, "name", domain_name_valid, name, sizeof name, err) < 0 ||
	    virt_open(hypervisor_get()->system_uri, &conn, err) < 0 ||
	    virt_lookup(conn, name, &dom, err) < 0 || (dom && virt_get_info(dom, &info, err) < 0))
		return -EIO;
	if (!dom || info.state == VIRT_OFF)
		return 0;
	held = info.state == VIRT_PAUSED_USER && info.meta.state == RUN_META_HELD;
	/* The domain may have been resumed since the caller read this node's report. */
	if (!held &&
	    (info.state == VIRT_RUNNING || !vm_is_unproved(json_get_string(args, "id"), name)))
		return error_set(err, OCF_ERR_GENERIC, EBUSY,
				 "%s is no longer held; see ferry status", name);
	return guest_destroy(dom, &info, deadline, err);
}

const struct node_op move_op_discard = { "discard", run_discard };

/* Run OP on NODE, with the resource's "id" and the domain's "name" as its arguments. */
static int call_with_name(const struct move *move, const char *node, const struct node_op *op,
			  struct ferry_error *err)
{
	struct json_object *args = json_object_new_object();

	json_add_string(args, "id", move->guest->id);
	json_add_string(args, "name", move->state.name);
	return view_call(&move->view, node, op, args, move->opts->deadline, NULL, err);
}

static int discard(const struct move *move, const char *node, struct ferry_error *err)
{
	if (!announce(move, "ssh %s virsh destroy '%s'", node, move->state.name))
		return 0;
	return call_with_name(move, node, &move_op_discard, err);
}

/*
 * Whether the held domain on NODE is provably obsolete: the running domain has the same UUID, and
 * either has a later epoch, or is the original of which the held domain is a copy.
 */
static bool is_superseded(const struct move *move, const char *node)
{
	struct json_object *held = state_report(view_find_node(&move->view, node), move->guest);
	struct json_object *running =
		state_report(view_find_node(&move->view, move->state.node), move->guest);
	const int64_t held_epoch = json_get_number(held, "epoch");
	const int64_t epoch = json_get_number(running, "epoch");

	if (!json_get_bool(running, "original") ||
	    strcmp(json_get_string(held, "uuid"), json_get_string(running, "uuid")) != 0)
		return false;
	return held_epoch < epoch || (held_epoch == epoch && !json_get_bool(held, "original"));
}

/*
 * Destroy a held domain that is left on another node than the running guest. Returns -EEXIST if
 * nothing proves that this domain is obsolete.
 */
static int discard_stale(struct move *move, struct ferry_error *err)
{
	const char *node = move->state.stale_node;

	move->state.stale_node = "";
	if (!node[0])
		return 0;
	if (!is_superseded(move, node))
		return error_set(err, OCF_ERR_GENERIC, EEXIST,
				 "%s is held on %s, and nothing proves that the domain on %s is "
				 "its successor; destroy the wrong one with virsh",
				 move->guest->id, node, move->state.node);
	return discard(move, node, err);
}

static int report_remaining(const struct managed_guest *guest, const struct guest_state *state,
			    struct ferry_error *err)
{
	if (state->failed_parts->len > 0)
		return error_set(err, OCF_ERR_GENERIC, EIO, "%s is not recovered: %s", guest->id,
				 (const char *)state->attention->pdata[0]);
	return error_set(err, OCF_ERR_GENERIC, EIO,
			 "%s has failed again; see ferry status, and ferry log %s", guest->id,
			 guest->id);
}

/* Delete the node attribute in which the supervisor has recorded a failed migration. */
static int acknowledge(const struct move *move, struct ferry_error *err)
{
	g_autofree char *name = g_strconcat(FAILED_MIGRATION_PREFIX, move->guest->id, NULL);
	g_autofree char *xpath = g_strdup_printf(FAILED_MIGRATION_XPATH, move->guest->id);
	const char *node = move->state.noted_node;

	if (!node[0] || !announce(move, "crm node attribute %s delete %s", node, name))
		return 0;
	return pacemaker_remove(xpath, move->opts->deadline, err);
}

static bool runs_here(const struct move *move)
{
	return is_on(move, move->view.self) && move->state.state == STATE_RUNNING;
}

/*
 * Predict the node on which Pacemaker would start the guest after keep_on() for SOURCE and a
 * refresh. RET_NODE is "" if there is none, or if the prediction fails.
 */
static void predict_node(const struct move *move, const char *source, char ret_node[NAME_SIZE])
{
	xml_autodoc xmlDoc *cib = xmlCopyDoc(move->view.cib, 1);
	g_autofree char *moves = format_other_moves(move, source);
	g_autofree char *xpath =
		g_strdup_printf("%s | status//lrm_resource[@id='%s']", moves, move->guest->id);
	struct prediction prediction;

	xml_remove_all(xmlDocGetRootElement(cib), xpath);
	scheduler_set_pin(cib, move->guest, source);
	scheduler_predict(cib, move->guest, move->opts->deadline, &prediction, NULL, NULL);
	g_strlcpy(ret_node, prediction.node, NAME_SIZE);
}

/*
 * Whether this node, the source of the migration, knows without an answer from the target that the
 * guest has not left.
 */
static bool has_stayed(const struct move *move)
{
	struct migration_record record;

	if (runs_here(move))
		return true;
	return migration_file_read(move->state.name, &record, NULL) == 0 &&
	       record.phase == MIGRATION_NONE;
}

/* Whether a cleanup would stop the guest only because its node is in standby, and no other fits. */
static bool has_nowhere_to_go(const struct move *move)
{
	char node[NAME_SIZE];

	if (!move->state.failure[0] || !is_active(move) || move->state.disabled ||
	    !view_node_is(view_find_node(&move->view, move->state.node), "standby"))
		return false;
	predict_node(move, move->state.node, node);
	return !node[0];
}

/*
 * Return the guest to Pacemaker's management: destroy an obsolete domain, and clean up the
 * failures. Returns -EPERM if the migration is in doubt and OPTS->discard is not set, and -EEXIST
 * if the guest has several domains and the right one is unknown.
 */
static int recover(struct move *move, struct ferry_error *err)
{
	const struct guest_state *state = &move->state;
	const bool in_doubt = state->state == STATE_HELD && state->in_doubt;
	const char *id = move->guest->id;
	int r;

	if (is_busy(move))
		return error_set(err, OCF_ERR_GENERIC, EBUSY,
				 "Pacemaker is still working on %s; wait, or see ferry cancel", id);
	if (state->incomplete && !(move->supervising && has_stayed(move)))
		return error_set(err, OCF_ERR_GENERIC, EHOSTUNREACH,
				 "the state of %s is unknown on a node that does not answer; "
				 "repair ssh, or see \"A failed migration\" in " DRBD_REPAIR_GUIDE,
				 id);
	if (state->copies > 1)
		return error_set(err, OCF_ERR_GENERIC, EEXIST,
				 "%s has a domain on %u nodes; keep the one that is in use, which "
				 "with DRBD is on the Primary, and destroy the others with virsh",
				 id, state->copies);
	if (has_nowhere_to_go(move))
		return error_set(err, OCF_ERR_GENERIC, EBUSY,
				 "Pacemaker would stop %s, because no node can run it; first run: "
				 "crm node online %s",
				 id, state->node);
	if (in_doubt && !move->opts->discard)
		return error_set(err, OCF_ERR_GENERIC, EPERM,
				 "nothing proves that the memory of %s on %s matches its disk; to "
				 "give it up and boot the guest, add --discard",
				 id, state->node);
	r = discard_stale(move, err);
	if (r < 0)
		return r;
	if (in_doubt) {
		r = discard(move, state->node, err);
		if (r < 0)
			return r;
		move->state.node = "";
	}
	r = settle(move, err);
	if (r < 0 || move->opts->dry_run)
		return r;
	if (state->failed || state->state == STATE_HELD)
		return report_remaining(move->guest, state, err);
	return 0;
}

int move_check_recovered(const struct managed_guest *guest, const struct guest_state *state,
			 struct ferry_error *err)
{
	if (state->failed || state->failed_parts->len > 0)
		return report_remaining(guest, state, err);
	if (state->incomplete)
		return error_set(err, OCF_ERR_GENERIC, EHOSTUNREACH,
				 "the state of %s is unknown on a node that does not answer; see "
				 "ferry status",
				 guest->id);
	if (state->repair_hint[0])
		return error_set(err, OCF_ERR_GENERIC, ENOTCONN, "%s is not redundant; %s",
				 guest->id, state->repair_hint);
	if (state->obstacle[0])
		return error_set(err, OCF_ERR_GENERIC, ENOTCONN, "%s is not redundant: %s",
				 guest->id, state->obstacle);
	if (state->missing)
		return error_set(err, OCF_ERR_GENERIC, ESRCH,
				 "no failure is left, but Pacemaker does not start %s; see ferry "
				 "status, and crm_mon",
				 guest->id);
	return 0;
}

int move_recover(const struct move_opts *opts, struct move_result *ret_result,
		 struct ferry_error *err)
{
	ferry_cleanup(move_clear) struct move move = { .opts = opts, .result = ret_result };
	int64_t booted;
	int r;

	*ret_result = (struct move_result){ .downtime_ms = -1 };
	r = load(&move, err);
	if (r < 0)
		return r;
	booted = move.state.history.booted;
	while (r == 0 && move.state.settling && move.state.state != STATE_MIGRATING)
		r = poll_state(&move, err);
	if (r == 0)
		r = recover(&move, err);
	if (r == 0)
		r = acknowledge(&move, err);
	if (r < 0 || opts->dry_run)
		return r;
	ret_result->rebooted = move.state.history.booted > booted;
	move.view_flags = VIEW_READINESS;
	r = load(&move, err);
	if (r < 0)
		return r;
	return move_check_recovered(move.guest, &move.state, err);
}

/* Cancellation */

/* Returns -EALREADY if cancelling the move would not leave the guest running on its source. */
static int check_cancellable(const struct move *move, struct ferry_error *err)
{
	const struct view_node *source = view_find_node(&move->view, move->state.node);
	const char *id = move->guest->id;

	if (!source ||
	    (is_busy(move) && (move->guest->kind != GUEST_VM || !inventory_migrates(move->guest))))
		return error_set(err, OCF_ERR_GENERIC, EALREADY,
				 "too late: %s is being stopped or started, and only a live "
				 "migration can be interrupted",
				 id);
	if (view_node_is(source, "standby") || view_node_is(source, "shutdown"))
		return error_set(err, OCF_ERR_GENERIC, EALREADY,
				 "%s must leave %s; first run: crm node online %s", id,
				 source->name, source->name);
	if (is_busy(move) &&
	    strcmp(inventory_op(move->guest, "migrate_to", "on-fail"), "block") != 0)
		return error_set(err, OCF_ERR_GENERIC, EALREADY,
				 "not cancelled, because Pacemaker would stop %s: migrate_to lacks "
				 "on-fail=block",
				 id);
	return 0;
}

/* Returns -EALREADY if Pacemaker would move the guest off SOURCE even with a pin to it. */
static int check_may_stay(const struct move *move, const char *source, struct ferry_error *err)
{
	char node[NAME_SIZE];

	predict_node(move, source, node);
	if (!node[0] || strcmp(node, source) == 0)
		return 0;
	return error_set(err, OCF_ERR_GENERIC, EALREADY,
			 "a constraint or a failure keeps %s off %s; remove that first",
			 move->guest->id, source);
}

/*
 * Cancel any migration from SOURCE, until migrate_to has failed, or the cluster is idle with the
 * guest pinned there. Sets *RET_PINNED if the pin was changed. Returns -EALREADY if it is too late.
 */
static int stop_moving(struct move *move, const char *source, bool *ret_pinned,
		       struct ferry_error *err)
{
	while (is_on(move, source)) {
		const bool busy = is_busy(move);
		/* A migration may still begin just after the pin has been changed. */
		const bool withdrawn = *ret_pinned && move->idle_polls >= IDLE_POLLS;
		int r;

		if (!busy && (move->state.failure[0] || withdrawn))
			return 0;
		if (busy) {
			r = check_cancellable(move, err);
			if (r < 0)
				return r;
		}
		if (move->state.target[0]) {
			r = call_with_name(move, source, &report_op_cancel, err);
			if (r < 0)
				return r;
		}
		/*
		 * The pin is not changed while migrate_to runs: if the switchover came before the
		 * cancellation, Pacemaker would migrate the guest back.
		 */
		if (!busy && !*ret_pinned) {
			r = keep_on(move, source, err);
			if (r < 0)
				return r;
			*ret_pinned = true;
		}
		r = poll_state(move, err);
		if (r < 0)
			return r;
	}
	return error_set(err, OCF_ERR_GENERIC, EALREADY, "too late: %s has left %s",
			 move->guest->id, source);
}

/* Cancel the move and clean up. If it is too late, restore the pin and return -EALREADY. */
static int cancel(struct move *move, const char *source, struct ferry_error *err)
{
	g_autofree char *wanted = g_strdup(scheduler_get_pin(&move->view, move->guest));
	bool pinned = false;
	int r = stop_moving(move, source, &pinned, err);

	if (r == -EALREADY && pinned)
		pin(move, wanted[0] ? wanted : NULL, NULL);
	if (r < 0)
		return r;
	if (move->state.failure[0])
		return recover(move, err);
	return release(move, err);
}

int move_cancel(const struct move_opts *opts, struct move_result *ret_result,
		struct ferry_error *err)
{
	ferry_cleanup(move_clear) struct move move = { .opts = opts, .result = ret_result };
	g_autofree char *source = NULL;
	const char *wanted;
	int r;

	*ret_result = (struct move_result){ .downtime_ms = -1 };
	r = load(&move, err);
	if (r < 0)
		return r;
	wanted = scheduler_get_pin(&move.view, move.guest);
	if (move.state.state != STATE_MIGRATING && (!wanted[0] || is_on(&move, wanted)))
		return error_set(err, OCF_ERR_GENERIC, ESRCH, "%s is not migrating%s",
				 move.guest->id,
				 is_busy(&move) ? ", or is past the switchover" : "");
	source = g_strdup(move.state.node);
	r = check_cancellable(&move, err);
	if (r < 0)
		return r;
	r = check_may_stay(&move, source, err);
	if (r < 0)
		return r;
	return cancel(&move, source, err);
}

/* The supervisor */

/*
 * Wait until the cluster is idle. Unlike resources_await_idle(), this has no time limit, and fails
 * when Pacemaker on this node no longer answers.
 */
static int await_idle_while_member(struct ferry_error *err)
{
	char node[NAME_SIZE];

	for (int idle_polls = 0; idle_polls < IDLE_POLLS;) {
		bool idle = false;

		deadline_sleep(deadline_never(), POLL_MS);
		if (cluster_is_idle(deadline_in(IDLE_QUERY_MS), &idle, NULL) < 0) {
			int r = pacemaker_local_node(deadline_in(SUPERVISOR_QUERY_MS), node, err);

			if (r < 0)
				return r;
		}
		idle_polls = idle ? idle_polls + 1 : 0;
	}
	return 0;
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
	struct ferry_error cause = FERRY_ERROR_INIT;
	g_autoptr(GString) reason = g_string_new(move->state.failure);

	/* This part would be wrong after an eviction, which leaves the attribute in place. */
	g_string_replace(reason, "; the guest continues on the source", "", 0);
	if (!strstr(reason->str, MIGRATION_CANCELLED) &&
	    pacemaker_set_node_attribute(move->view.self, name, reason->str,
					 deadline_in(SUPERVISOR_QUERY_MS), &cause) < 0)
		log_warning("%s", cause.text);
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
 * Whether it is known how the migration has ended. Its record still says MIGRATION_SENDING if both
 * the worker and the agent were killed, because nothing has then examined the domain.
 */
static bool outcome_is_known(const struct move *move)
{
	struct migration_record record;

	if (migration_file_read(move->state.name, &record, NULL) < 0)
		return false;
	return record.phase != MIGRATION_SENDING || runs_here(move) ||
	       migration_has_completed(&record, deadline_in(SUPERVISOR_QUERY_MS));
}

/* Refresh the resource, so that Pacemaker retries the migration or starts an evicted guest. */
static int refresh_guest(const struct move *move, struct ferry_error *err)
{
	int r;

	announce(move, "crm resource refresh %s", move->guest->id);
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
	announce(move, "crm_resource --force-stop --resource %s", id);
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

	(void)reply;
	if (r < 0)
		return r;
	r = pacemaker_local_node(deadline, node, err);
	if (r < 0)
		return r;
	r = resources_force("start", id, node, REPLICA_START_S, err);
	if (r < 0)
		return r;
	return resources_refresh_on(id, node, deadline, err);
}

const struct node_op move_op_start_replica = { "start-replica", run_start_replica };

/* Returns a node that should have a replica of the disk but reports none, or NULL. */
static const char *find_missing_replica(const struct move *move)
{
	for (unsigned int i = 0; i < move->view.nodes->len; i++) {
		const struct view_node *node = VIEW_NODE(&move->view, i);
		struct json_object *report = state_report(node, move->guest);

		if (node->online && !state_describe_unavailable(node) &&
		    inventory_may_run(move->guest, node->name) && report &&
		    !json_object_object_get(report, "drbd"))
			return node->name;
	}
	return NULL;
}

/*
 * Start the disk resource on a peer that has returned, bypassing Pacemaker. The scheduler plans to
 * move this node's instance of the disk there, and that move waits for the blocked guest. So the
 * guest would be neither replicated nor able to leave.
 */
static void start_missing_replica(struct move *move)
{
	const char *id = cib_attr(xml_child(move->guest->disk, "primitive"), "id");
	const char *node = find_missing_replica(move);
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct json_object *args;

	if (!node)
		move->replica_tried = false;
	if (!node || !id[0] || move->replica_tried || id_list_has(move->state.failed_parts, id))
		return;
	move->replica_tried = true;
	announce(move, "ssh %s crm_resource --force-start --force --resource %s", node, id);
	args = json_object_new_object();
	json_add_string(args, "id", id);
	if (view_call(&move->view, node, &move_op_start_replica, args,
		      deadline_in(REPLICA_START_S * 1000 + SUPERVISOR_QUERY_MS), NULL, &cause) < 0)
		log_warning("%s", cause.text);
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
	for (unsigned int i = 0; i < move->view.nodes->len; i++) {
		const struct view_node *node = VIEW_NODE(&move->view, i);
		int r;

		if (!node->online || is_on(move, node->name))
			continue;
		r = resources_refresh_on(move->guest->id, node->name, move->opts->deadline, err);
		if (r < 0)
			return r;
	}
	move->stranded = true;
	trace_event("stranded", "%s", move->guest->id);
	return -EAGAIN;
}

/*
 * Recover the blocked guest on this node if it may stay, and otherwise evict it. Returns 0, -EAGAIN
 * if nothing can be done yet, or another -errno.
 */
static int unblock(struct move *move, struct ferry_error *err)
{
	const char *self = move->view.self;
	const struct view_node *source = view_find_node(&move->view, self);
	ferry_autoclose int turn = -1;
	enum acceptance acceptance;
	char node[NAME_SIZE];
	int r;

	if (!outcome_is_known(move))
		return error_set(err, OCF_ERR_GENERIC, EPERM,
				 "the outcome of the migration is unknown; see ferry recover %s",
				 move->guest->id);
	if (move->state.incomplete && !has_stayed(move))
		return -EAGAIN;
	if (!is_on(move, self) || !is_active(move) || move->state.copies > 1)
		return recover(move, err);
	r = discard_stale(move, err);
	if (r < 0)
		return r;
	/* The peer could not fetch a checkpoint from a node that has left. */
	if (view_node_is(source, "shutdown"))
		return evict(move, EVICTION_STOP, err);

	predict_node(move, self, node);
	if (g_str_equal(node, self) || (!node[0] && !has_nowhere_to_go(move)))
		return recover(move, err);
	start_missing_replica(move);
	/*
	 * Evict one guest at a time. All migrations of a standby tend to fail together, and the
	 * timeout of a stop allows for only one save.
	 */
	turn = supervisor_take_turn(err);
	if (turn < 0)
		return turn; /* -EWOULDBLOCK is -EAGAIN */
	acceptance = predict_acceptance(&move->view, move->guest, &move->state, node,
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
	int r = poll_state(move, err);

	if (r < 0 || !is_blocked(move))
		return r;
	if (is_busy(move) || move->state.unmanaged)
		return -EAGAIN;
	if (!move->noted)
		note_failure(move);
	move->noted = true;
	r = unblock(move, err);
	if (r == 0)
		trace_event("settled", "%s", move->opts->guest);
	return r;
}

/*
 * Whether a retry after the error R is useless: the migration is in doubt (-EPERM), the guest has
 * several domains (-EEXIST), or its resource has been deleted (-ENOENT).
 */
static bool is_final(int r)
{
	return r == -EPERM || r == -EEXIST || r == -ENOENT;
}

int move_settle(const struct move_opts *opts, int fd, struct ferry_error *err)
{
	struct move_result result;
	ferry_cleanup(move_clear) struct move move = { .opts = opts,
						       .result = &result,
						       .supervising = true };
	ferry_autoclose int lock = supervisor_lock(opts->guest, opts->deadline, err);
	unsigned int errors = 0;

	if (lock < 0)
		return lock;
	if (supervisor_is_dismissed(fd)) {
		close(take_fd(&lock));
		return forget_failure(opts->guest, err);
	}
	while (lock >= 0) {
		int r = await_idle_while_member(err);

		if (r < 0)
			return r;
		r = settle_once(&move, err);
		errors = r == -EAGAIN ? 0 : errors + 1;
		if (r == 0 || is_final(r) || errors == SUPERVISOR_ERRORS_MAX)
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

/* Moving */

/*
 * Withdraw a move that Pacemaker has not carried out. The pin is not simply deleted, because it may
 * have replaced an earlier one that kept the guest on SOURCE.
 */
static int give_up(struct move *move, const char *source, struct ferry_error *err)
{
	int r = pin(move, source, err);

	if (r < 0)
		return r;
	r = resources_await_idle(move->opts->deadline, err);
	if (r < 0)
		return r;
	r = load(move, err);
	if (r < 0)
		return r;
	return release(move, err);
}

static int recover_on_source(struct move *move, const char *source, struct ferry_error *err)
{
	int r;

	if (move->state.failure[0])
		r = recover(move, err);
	else
		r = give_up(move, source, err);
	if (r < 0)
		return r;
	return acknowledge(move, err);
}

static const char *describe_failure(const struct move *move, const char *source)
{
	const struct guest_state *state = &move->state;
	const struct view_node *node = view_find_node(&move->view, source);
	const char *traced = json_get_string(state_report(node, move->guest), "failure");

	if (state->failure[0])
		return state->failure;
	if (move->was_busy && traced[0]) /* the supervisor has cleaned up */
		return traced;
	if (state->failed_parts->len > 0 || (move->was_busy && state->noted_node[0]))
		return state->attention->pdata[0];
	return "Pacemaker has not moved it";
}

/* Return the error of a failed move, after recovering the guest if it is still on SOURCE. */
static int report_failure(struct move *move, const char *source, const char *target,
			  struct ferry_error *err)
{
	g_autofree char *id = g_strdup(move->guest->id);
	g_autofree char *reason = g_strdup(describe_failure(move, source));
	struct ferry_error cause = FERRY_ERROR_INIT;

	if (strstr(reason, MIGRATION_CANCELLED)) /* by another command, which cleans up */
		return error_set(err, OCF_ERR_GENERIC, ECANCELED, "%s: " MIGRATION_CANCELLED, id);
	if (!is_on(move, source) || !is_active(move))
		log_warning("see ferry log %s, and then: ferry recover %s", id, id);
	else if (recover_on_source(move, source, &cause) < 0)
		log_warning("%s; run: ferry recover %s", cause.text, id);
	else
		log_info("%s is still running on %s, and is managed", id, source);
	return error_set(err, OCF_ERR_GENERIC, EIO, "%s has not migrated to %s: %s", id, target,
			 reason);
}

static bool has_arrived(const struct move *move, const char *target)
{
	return is_on(move, target) && is_active(move) && move->state.placed && !move->state.failed;
}

/* Whether Pacemaker has finished with the move, successfully or not. */
static bool has_finished(const struct move *move, const char *target)
{
	if (is_busy(move))
		return false;
	if (strstr(move->state.failure, MIGRATION_CANCELLED))
		return true;
	return move->idle_polls >= (has_arrived(move, target) ? 1 : IDLE_POLLS);
}

/* Wait until Pacemaker has finished. Returns -ECANCELED if an interrupt has cancelled the move. */
static int await_move(struct move *move, const char *source, const char *target,
		      struct ferry_error *err)
{
	bool may_cancel = move->opts->interrupted != NULL;

	do {
		int r = poll_state(move, err);

		if (r < 0)
			return r;
		if (may_cancel && *move->opts->interrupted) {
			struct ferry_error cause = FERRY_ERROR_INIT;

			r = cancel(move, source, &cause);
			if (r >= 0)
				return error_set(err, OCF_ERR_GENERIC, ECANCELED,
						 "cancelled; %s is still running on %s",
						 move->guest->id, source);
			if (r != -EALREADY)
				return error_set(err, cause.code, -r, "%s", cause.text);
			log_warning("%s", cause.text);
			may_cancel = false;
		}
	} while (!has_finished(move, target));
	return 0;
}

int move_run(const struct move_opts *opts, const char *target, struct move_result *ret_result,
	     struct ferry_error *err)
{
	ferry_cleanup(move_clear) struct move move = { .opts = opts, .result = ret_result };
	g_autofree char *source = NULL;
	struct timeline_summary before;
	int r;

	*ret_result = (struct move_result){ .downtime_ms = -1 };
	r = load(&move, err);
	if (r < 0)
		return r;
	source = g_strdup(move.state.node);
	before = move.state.history;
	r = pin(&move, target, err);
	if (r < 0)
		return r;
	r = await_move(&move, source, target, err);
	if (r < 0)
		return r;
	if (!has_arrived(&move, target))
		return report_failure(&move, source, target, err);
	ret_result->rebooted =
		move.state.history.booted > MAX(before.booted, move.state.history.resumed);
	if (move.state.history.resumed > before.resumed && !ret_result->rebooted)
		ret_result->downtime_ms = move.state.history.downtime_ms;
	return release(&move, err);
}

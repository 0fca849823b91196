/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry migrate and ferry cancel: moves a guest within its cluster, or withdraws such a move. */
#include <errno.h>
#include <string.h>

#include "lib/admin/cib/manage.h"
#include "lib/admin/move/move_priv.h"
#include "lib/admin/move/scheduler.h"
#include "lib/admin/status/report.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/log.h"
#include "lib/vm/resource/migration_file.h"

/* Cancellation */

/* Returns -EALREADY if cancelling the move would not leave the guest running on its source. */
static int check_cancellable(const struct move *move, struct ferry_error *err)
{
	const struct view_node *source = view_find_node(&move->view, move->state.node);
	const char *id = move->guest->id;

	if (!source || (move_is_busy(move) &&
			(move->guest->kind != GUEST_VM || !inventory_migrates(move->guest))))
		return error_fail(err, EALREADY,
				  "too late: %s is being stopped or started, and only a live "
				  "migration can be interrupted",
				  id);
	if (view_node_is(source, "standby") || view_node_is(source, "shutdown"))
		return error_fail(err, EALREADY,
				  for_shell("%s must leave %s; first run: crm node online %s"), id,
				  source->name, source->name);
	if (move_is_busy(move) &&
	    strcmp(inventory_op(move->guest, "migrate_to", "on-fail"), "block") != 0)
		return error_fail(err, EALREADY,
				  "not cancelled, because Pacemaker would stop %s: migrate_to "
				  "lacks on-fail=block",
				  id);
	return 0;
}

/* Returns -EALREADY if Pacemaker would move the guest off SOURCE even with a pin to it. */
static int check_may_stay(const struct move *move, const char *source, struct ferry_error *err)
{
	char node[NAME_SIZE];

	move_predict_node(move, source, node);
	if (!node[0] || strcmp(node, source) == 0)
		return 0;
	return error_fail(err, EALREADY,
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
	while (move_is_on(move, source)) {
		const bool busy = move_is_busy(move);
		/* A migration may still begin just after the pin has been changed. */
		const bool withdrawn = *ret_pinned && move->idle_polls >= MOVE_IDLE_POLLS;
		int r;

		if (!busy && (move->state.failure[0] || withdrawn))
			return 0;
		if (busy) {
			r = check_cancellable(move, err);
			if (r < 0)
				return r;
		}
		if (move->state.target[0]) {
			r = move_call(move, source, &report_op_cancel, err);
			if (r < 0)
				return r;
		}
		/*
		 * The pin is not changed while migrate_to runs: if the switchover came before the
		 * cancellation, Pacemaker would migrate the guest back.
		 */
		if (!busy && !*ret_pinned) {
			r = move_keep_on(move, source, err);
			if (r < 0)
				return r;
			*ret_pinned = true;
		}
		r = move_poll(move, err);
		if (r < 0)
			return r;
	}
	return error_fail(err, EALREADY, "too late: %s has left %s", move->guest->id, source);
}

/* Cancel the move and clean up. If it is too late, restore the pin and return -EALREADY. */
static int cancel(struct move *move, const char *source, struct ferry_error *err)
{
	g_autofree char *wanted = g_strdup(scheduler_get_pin(&move->view, move->guest));
	bool pinned = false;
	int r = stop_moving(move, source, &pinned, err);

	if (r == -EALREADY && pinned)
		move_pin(move, source, wanted[0] ? wanted : NULL, NULL);
	if (r < 0)
		return r;
	if (move->state.failure[0])
		return move_recover_guest(move, err);
	return move_release(move, source, err);
}

int move_cancel(const struct move_opts *opts, struct move_result *ret_result,
		struct ferry_error *err)
{
	ferry_cleanup(move_clear) struct move move = { .opts = opts, .result = ret_result };
	g_autofree char *source = NULL;
	const char *wanted;
	int r;

	*ret_result = (struct move_result){ .downtime_ms = -1 };
	r = move_load(&move, err);
	if (r < 0)
		return r;
	wanted = scheduler_get_pin(&move.view, move.guest);
	if (move.state.state != STATE_MIGRATING && (!wanted[0] || move_is_on(&move, wanted)))
		return error_fail(err, ESRCH, "%s is not migrating%s", move.guest->id,
				  move_is_busy(&move) ? ", or is past the switchover" : "");
	source = g_strdup(move.state.node);
	r = check_cancellable(&move, err);
	if (r < 0)
		return r;
	r = check_may_stay(&move, source, err);
	if (r < 0)
		return r;
	return cancel(&move, source, err);
}

/* Moving */

/*
 * Withdraw a move that Pacemaker has not carried out. The pin is not simply deleted, because it may
 * have replaced an earlier one that kept the guest on SOURCE.
 */
static int give_up(struct move *move, const char *source, const char *target,
		   struct ferry_error *err)
{
	int r = move_pin(move, target, source, err);

	if (r == -ESTALE) /* a later move has replaced this one */
		r = error_ignore(err);
	if (r < 0)
		return r;
	r = resources_await_idle(move->opts->deadline, err);
	if (r < 0)
		return r;
	r = move_load(move, err);
	if (r < 0)
		return r;
	return move_release(move, source, err);
}

static int recover_on_source(struct move *move, const char *source, const char *target,
			     struct ferry_error *err)
{
	int r;

	if (move->state.failure[0])
		r = move_recover_guest(move, err);
	else
		r = give_up(move, source, target, err);
	if (r < 0)
		return r;
	return move_acknowledge(move, err);
}

static const char *describe_failure(const struct move *move, const char *source)
{
	const struct guest_state *state = &move->state;
	const struct view_node *node = view_find_node(&move->view, source);
	const char *traced = json_get_string(view_report(node, move->guest), "failure");

	if (state->failure[0])
		return state->failure;
	if (move->was_busy && traced[0]) /* the supervisor has cleaned up */
		return traced;
	if (state->failed_parts->len > 0 || (move->was_busy && state->noted_node[0]))
		return problems_text(state->attention, 0);
	if (!move_is_on(move, source) && !move_is_active(move))
		return "it has left its node, but is not running";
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
		return error_fail(err, ECANCELED, "%s: " MIGRATION_CANCELLED, id);
	if (move_is_active(move) && !move->state.failed && !move_is_on(move, source) &&
	    !move_is_on(move, target))
		return error_fail(err, EIO, "%s has gone to %s instead of %s; see ferry log %s", id,
				  move->state.node, target, id);
	if (!move_is_on(move, source) || !move_is_active(move))
		log_warning("see ferry log %s, and then: ferry recover %s", id, id);
	else if (recover_on_source(move, source, target, &cause) < 0)
		log_warning("%s; run: ferry recover %s", cause.text, id);
	else if (move_is_on(move, source))
		log_info("%s is still %s on %s, and is managed", id,
			 move_result_state(move->result), source);
	return error_fail(err, EIO, "%s has not migrated to %s: %s", id, target, reason);
}

static bool has_arrived(const struct move *move, const char *target)
{
	return move_is_on(move, target) && move_is_active(move) && move->state.placed &&
	       !move->state.failed;
}

/* Whether Pacemaker has finished with the move, successfully or not. */
static bool has_finished(const struct move *move, const char *target)
{
	if (move_is_busy(move))
		return false;
	if (strstr(move->state.failure, MIGRATION_CANCELLED))
		return true;
	return move->idle_polls >= (has_arrived(move, target) ? 1 : MOVE_IDLE_POLLS);
}

/* Wait until Pacemaker has finished. Returns -ECANCELED if an interrupt has cancelled the move. */
static int await_move(struct move *move, const char *source, const char *target,
		      struct ferry_error *err)
{
	bool may_cancel = move->opts->interrupted != NULL;

	do {
		int r = move_poll(move, err);

		if (r < 0)
			return r;
		if (may_cancel && *move->opts->interrupted) {
			struct ferry_error cause = FERRY_ERROR_INIT;

			r = cancel(move, source, &cause);
			if (r >= 0)
				return error_fail(err, ECANCELED, "cancelled; %s is still %s on %s",
						  move->guest->id, move_result_state(move->result),
						  source);
			if (r != -EALREADY)
				return error_copy_as(err, -r, &cause);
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
	ferry_autoclose int announcement = -1;
	struct timeline_summary before;
	int r;

	*ret_result = (struct move_result){ .downtime_ms = -1 };
	r = move_load(&move, err);
	if (r < 0)
		return r;
	source = g_strdup(move.state.node);
	before = move.state.history;
	announcement = report_announce_move(move.guest->id);
	r = move_pin(&move, scheduler_get_pin(&move.view, move.guest), target, err);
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
	return move_release(&move, target, err);
}

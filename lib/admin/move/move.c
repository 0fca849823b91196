/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Follows a guest from outside Pacemaker by polling its state, and steers it by a constraint. */
#include <errno.h>
#include <string.h>

#include "lib/admin/move/move_priv.h"
#include "lib/admin/move/scheduler.h"
#include "lib/cluster/history.h"
#include "lib/cluster/pacemaker.h"
#include "lib/util/log.h"
#include "lib/util/xml.h"

/* Pacemaker may not answer for a moment, as during an election. */
#define FAILED_POLLS_MAX 10
#define DC_SILENCE_WARN_MS 20000
#define DC_SILENCE_MAX_MS 300000 /* well above Pacemaker's default election-timeout */

void move_clear(struct move *move)
{
	state_clear(&move->state);
	view_clear(&move->view);
}

const char *move_result_state(const struct move_result *result)
{
	return state_name(result->paused ? STATE_PAUSED : STATE_RUNNING);
}

bool move_is_busy(const struct move *move)
{
	return move->state.pending || move->state.state == STATE_MIGRATING ||
	       (move->state.settling && !move->supervising);
}

int move_load(struct move *move, struct ferry_error *err)
{
	const struct move_opts *opts = move->opts;
	int idle, r;

	node_keep_connections();
	idle = pacemaker_is_idle(opts->deadline, NULL);
	move->idle_polls = idle > 0 ? move->idle_polls + 1 : 0;
	if (idle >= 0)
		move->silent_since_ms = 0;
	else if (move->silent_since_ms == 0)
		move->silent_since_ms = now_ms();
	r = view_load(&move->view, opts->guest, VIEW_LIVE | move->view_flags, opts->deadline, err);
	if (r < 0)
		return r;
	move->guest = move->view.guest;
	state_get(&move->view, move->guest, &move->state);
	g_strlcpy(move->result->node, move->state.node, sizeof move->result->node);
	move->result->paused = move->state.state == STATE_PAUSED;
	move->was_busy |= move_is_busy(move);
	return 0;
}

/* Only the DC can tell that a transition has ended, so a wait for that needs its answers. */
static int check_dc_answers(struct move *move, struct ferry_error *err)
{
	const int64_t silent_ms = move->silent_since_ms ? now_ms() - move->silent_since_ms : 0;
	const bool silent = silent_ms >= DC_SILENCE_WARN_MS;

	if (silent && !move->silence_reported)
		log_warning("the cluster's DC does not answer; waiting for it");
	move->silence_reported = silent;
	if (silent_ms < DC_SILENCE_MAX_MS)
		return 0;
	return error_fail(err, ETIMEDOUT,
			  "the cluster's DC has not answered for %d s, but Pacemaker may go on, "
			  "and a move's constraint remains; see crm_mon and ferry status %s",
			  DC_SILENCE_MAX_MS / 1000, move->opts->guest);
}

int move_poll(struct move *move, struct ferry_error *err)
{
	const struct move_opts *opts = move->opts;

	for (int attempt = 1;; attempt++) {
		int r;

		if (!deadline_retry(opts->deadline, MOVE_POLL_MS))
			return error_fail(err, ETIMEDOUT,
					  "timed out, but Pacemaker goes on; see ferry status %s",
					  opts->guest);
		r = move_load(move, attempt == FAILED_POLLS_MAX ? err : NULL);
		if (r == 0 && opts->progress)
			opts->progress(opts->arg, &move->state);
		/* The supervisor waits for as long as this node is a member. */
		if (r == 0 && !move->supervising)
			return check_dc_answers(move, err);
		if (r == 0 || attempt == FAILED_POLLS_MAX)
			return r;
	}
}

bool move_is_on(const struct move *move, const char *node)
{
	return strcmp(move->state.node, node) == 0;
}

bool move_is_active(const struct move *move)
{
	return move->state.state == STATE_RUNNING || move->state.state == STATE_PAUSED;
}

bool move_runs_here(const struct move *move)
{
	return move_is_on(move, move->view.self) && move->state.state == STATE_RUNNING;
}

bool move_announce(const struct move *move, const char *fmt, ...)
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

int move_pin(struct move *move, const char *from, const char *to, struct ferry_error *err)
{
	move->idle_polls = 0;
	return scheduler_pin(move->guest, from, to, move->opts->deadline, err);
}

int move_release(struct move *move, const char *node, struct ferry_error *err)
{
	xml_autodoc xmlDoc *cib = xmlCopyDoc(move->view.cib, 1);
	struct prediction prediction;
	int r;

	move->result->pinned = false;
	if (move_is_on(move, scheduler_get_pin(&move->view, move->guest))) {
		scheduler_set_pin(cib, move->guest, NULL);
		r = scheduler_predict(cib, move->guest, move->opts->deadline, &prediction, NULL,
				      NULL);
		move->result->pinned = (r < 0 && r != -ELOOP) || prediction.leaves;
	}
	return move->result->pinned ? 0 : move_pin(move, node, NULL, err);
}

/*
 * Returns an XPath for the constraints, other than the pin, by which an administrator may have
 * moved the guest off NODE: those of "crm resource ban", and that of a "crm resource move" that
 * named another of the guest, its placeholder and its group than the pin does. The caller frees it.
 */
static char *format_other_moves(const struct move *move, const char *node)
{
	const char *id = move->guest->id, *placed = move->guest->placed;

	if (move->guest->placeholder[0] && g_str_equal(id, placed))
		id = move->guest->placeholder;
	return g_strdup_printf("/cib/configuration/constraints/rsc_location[@id='cli-ban-%s-on-%s' "
			       "or "
			       "@id='cli-ban-%s-on-%s' or @id='" PIN_PREFIX "%s' and @rsc!='%s']",
			       id, node, placed, node, id, placed);
}

int move_keep_on(struct move *move, const char *node, struct ferry_error *err)
{
	g_autofree char *xpath = format_other_moves(move, node);
	int r = move_pin(move, scheduler_get_pin(&move->view, move->guest), node, err);

	if (r < 0)
		return r;
	xml_for_each_match (constraint, xmlDocGetRootElement(move->view.cib), xpath) {
		r = scheduler_delete_move(constraint, move->opts->deadline, err);
		if (r < 0)
			return r;
	}
	return 0;
}

void move_predict_node(const struct move *move, const char *source, char ret_node[NAME_SIZE])
{
	xml_autodoc xmlDoc *cib = xmlCopyDoc(move->view.cib, 1);
	struct prediction prediction;

	history_erase_in(xmlDocGetRootElement(cib), move->guest->id);
	if (source) {
		g_autofree char *moves = format_other_moves(move, source);

		xml_remove_all(xmlDocGetRootElement(cib), moves);
		scheduler_set_pin(cib, move->guest, source);
	}
	scheduler_predict(cib, move->guest, move->opts->deadline, &prediction, NULL, NULL);
	g_strlcpy(ret_node, prediction.node, NAME_SIZE);
}

int move_call(const struct move *move, const char *node, const struct node_op *op,
	      struct ferry_error *err)
{
	struct json_object *args =
		JSON_STRINGS({ "id", move->guest->id }, { "name", move->state.name });

	return view_call(&move->view, node, op, args, move->opts->deadline, NULL, err);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry recover: returns a guest to Pacemaker's management after a failure. */
#include <errno.h>
#include <string.h>

#include "lib/admin/cib/manage.h"
#include "lib/admin/move/move_priv.h"
#include "lib/admin/move/scheduler.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/history.h"
#include "lib/cluster/pacemaker.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/xml.h"
#include "lib/vm/guest/guest.h"
#include "lib/vm/resource/identity.h"
#include "lib/vm/resource/migration_file.h"

/* Delete the entries of the operation history that could restart the guest (history.h). */
static int prune_history(const struct move *move, struct ferry_error *err)
{
	const struct ferry_deadline deadline = move->opts->deadline;
	int r = resources_await_idle(deadline, err);

	if (r < 0)
		return r;
	r = history_prune(move->guest->id, deadline, err);
	if (r < 0)
		return r;
	return resources_await_idle(deadline, err);
}

/* Wait until Pacemaker has acted on a cleanup, and reload the state. */
static int await_cleanup(struct move *move, struct ferry_error *err)
{
	/*
	 * A probe that finds the guest running leaves an entry in the operation history with which
	 * any change of a parameter restarts the guest.
	 */
	int r = prune_history(move, err);

	if (r < 0)
		return r;
	r = move_load(move, err);
	while (r == 0 && move_is_busy(move))
		r = move_poll(move, err);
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
	const bool is_unsettled =
		state->failure[0] || (state->failed && id_list_has(state->failed_parts, id));
	/* A cleanup would not find a pruned migrate_from, which the controller still remembers. */
	const bool refresh = is_unsettled || state->arrival_failed;
	int r;

	/* A cleanup would leave half of a recent migration, which restarts the guest. */
	if (!is_unsettled && id_list_has(state->failed_parts, id) && !move->opts->dry_run) {
		r = prune_history(move, err);
		if (r < 0)
			return r;
	}
	if (refresh && move_announce(move, for_shell("crm resource refresh %s"), id)) {
		r = resources_refresh(id, false, move->opts->deadline, err);
		if (r < 0)
			return r;
	}
	ptr_array_for_each (const char, part, state->failed_parts) {
		const bool refreshed = refresh && strcmp(part, id) == 0;

		if (refreshed || !move_announce(move, for_shell("crm resource cleanup %s"), part))
			continue;
		r = resources_refresh(part, true, move->opts->deadline, err);
		if (r < 0)
			return r;
	}
	if (move->opts->dry_run)
		return 0;
	return await_cleanup(move, err);
}

/* Refresh each disk's clone that still has a failure: a cleanup can miss one of its instances. */
static int refresh_failed_disks(struct move *move, struct ferry_error *err)
{
	bool has_refreshed = false;

	ptr_array_for_each (const xmlNode, clone, move->guest->disks) {
		int r;

		if (!id_list_has(move->state.failed_parts, inventory_disk_id(clone)))
			continue;
		move_announce(move, for_shell("crm resource refresh %s"), cib_id(clone));
		r = resources_refresh(cib_id(clone), false, move->opts->deadline, err);
		if (r < 0)
			return r;
		has_refreshed = true;
	}
	return has_refreshed ? await_cleanup(move, err) : 0;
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
	return refresh_failed_disks(move, err);
}

/*
 * Whether the pin to WANTED belongs to a later move than the migration that has failed, and will
 * send the guest there instead. An administrator who cancels or recovers wants the guest to stay,
 * and one that is held must be resumed first.
 */
static bool is_redirected(const struct move *move, const char *wanted)
{
	const char *missed = history_get_missed_target(xmlDocGetRootElement(move->view.cib),
						       move->guest->id, move->state.node);
	char node[NAME_SIZE];

	if (!move->supervising || strstr(move->state.failure, MIGRATION_CANCELLED))
		return false;
	if (!move_is_active(move) || !wanted[0] || move_is_on(move, wanted))
		return false;
	if (!missed[0] || g_str_equal(missed, wanted))
		return false;
	move_predict_node(move, NULL, node);
	return g_str_equal(node, wanted);
}

/*
 * Clean up the guest's failures without moving it. After a failed move, a cleanup alone would start
 * the migration again, so the guest is pinned to its node meanwhile. After any other failure, or if
 * the guest has been redirected, an existing pin is left as it is.
 */
static int settle(struct move *move, struct ferry_error *err)
{
	const char *node = move->state.node, *wanted = scheduler_get_pin(&move->view, move->guest);
	const bool after_move = move->state.failure[0] ? !is_redirected(move, wanted)
						       : move->state.failed && !wanted[0];
	const bool pinning = after_move && node[0] && !move_is_on(move, wanted);
	const bool releasing = pinning || (after_move && wanted[0]);
	g_autofree char *pinned_to = g_strdup(pinning ? node : wanted);
	int r;

	if (pinning &&
	    move_announce(move, for_shell("crm resource move %s %s"), move->guest->placed, node)) {
		r = move_keep_on(move, node, err);
		if (r == -ESTALE) /* a later move has been ordered, which the cleanup then starts */
			r = error_ignore(err);
		if (r < 0)
			return r;
	}
	r = clean_up(move, err);
	if (r < 0)
		return r;
	if (!releasing ||
	    !move_announce(move, for_shell("crm resource clear %s"), move->guest->placed))
		return 0;
	return move_release(move, pinned_to, err);
}

static int run_discard(struct json_object *args, struct json_object *reply,
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	virt_autoconn struct virt_conn *conn = NULL;
	virt_autodom struct virt_dom *dom = NULL;
	struct virt_info info;
	char name[NAME_SIZE];
	bool held;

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
		return error_fail(err, EBUSY, "%s is no longer held; see ferry status", name);
	return guest_destroy(dom, &info, deadline, err);
}

const struct node_op move_op_discard = { "discard", run_discard };

static int discard(const struct move *move, const char *node, struct ferry_error *err)
{
	if (!move_announce(move, "ssh %s virsh destroy '%s'", node, move->state.name))
		return 0;
	return move_call(move, node, &move_op_discard, err);
}

/*
 * Whether the held domain on NODE is provably obsolete: the running domain has the same UUID, and
 * either has a later epoch, or is the original of which the held domain is a copy.
 */
static bool is_superseded(const struct move *move, const char *node)
{
	struct json_object *held = view_report(view_find_node(&move->view, node), move->guest);
	struct json_object *running =
		view_report(view_find_node(&move->view, move->state.node), move->guest);
	const int64_t held_epoch = json_get_number(held, "epoch");
	const int64_t epoch = json_get_number(running, "epoch");

	if (!json_get_bool(running, "original") ||
	    strcmp(json_get_string(held, "uuid"), json_get_string(running, "uuid")) != 0)
		return false;
	return held_epoch < epoch || (held_epoch == epoch && !json_get_bool(held, "original"));
}

int move_discard_stale(struct move *move, struct ferry_error *err)
{
	const char *node = move->state.stale_node;

	move->state.stale_node = "";
	if (!node[0])
		return 0;
	if (!is_superseded(move, node)) {
		move->final = true;
		return error_fail(err, EEXIST,
				  "%s is held on %s, and nothing proves that the domain on %s is "
				  "its successor; destroy the wrong one with virsh",
				  move->guest->id, node, move->state.node);
	}
	return discard(move, node, err);
}

static int report_remaining(const struct managed_guest *guest, const struct guest_state *state,
			    struct ferry_error *err)
{
	if (state->failed_parts->len > 0)
		return error_fail(err, EIO, "%s is not recovered: %s", guest->id,
				  problems_text(state->attention, 0));
	return error_fail(err, EIO, "%s has failed again; see ferry status, and ferry log %s",
			  guest->id, guest->id);
}

int move_acknowledge(const struct move *move, struct ferry_error *err)
{
	g_autofree char *name = g_strconcat(FAILED_MIGRATION_PREFIX, move->guest->id, NULL);
	g_autofree char *xpath = g_strdup_printf(FAILED_MIGRATION_XPATH, move->guest->id);
	const char *node = move->state.noted_node;

	if (!node[0] ||
	    !move_announce(move, for_shell("crm node attribute %s delete %s"), node, name))
		return 0;
	return pacemaker_remove(xpath, move->opts->deadline, err);
}

bool move_knows_outcome(const struct move *move)
{
	struct migration_record record;

	if (move_runs_here(move))
		return true;
	return migration_file_read(move->state.name, &record, NULL) == 0 &&
	       (record.phase == MIGRATION_NONE || migration_was_sent(&record));
}

bool move_has_nowhere_to_go(const struct move *move)
{
	char node[NAME_SIZE];

	if (!move->state.failure[0] || !move_is_active(move) || move->state.disabled ||
	    !view_node_is(view_find_node(&move->view, move->state.node), "standby"))
		return false;
	move_predict_node(move, move->state.node, node);
	return !node[0];
}

int move_recover_guest(struct move *move, struct ferry_error *err)
{
	const struct guest_state *state = &move->state;
	const bool in_doubt = state->state == STATE_HELD && state->in_doubt;
	const char *id = move->guest->id;
	int r;

	if (move_is_busy(move))
		return error_fail(err, EBUSY,
				  "Pacemaker is still working on %s; wait, or see ferry cancel",
				  id);
	if (state->incomplete && !(move->supervising && move_knows_outcome(move)))
		return error_fail(err, EHOSTUNREACH,
				  "the state of %s is unknown on a node that does not answer; "
				  "repair ssh, or see \"A failed migration\" in " DRBD_REPAIR_GUIDE,
				  id);
	if (state->copies > 1) {
		move->final = true;
		return error_fail(err, EEXIST,
				  "%s has a domain on %u nodes; keep the one that is in use, which "
				  "with DRBD is on the Primary, and destroy the others with virsh",
				  id, state->copies);
	}
	if (move_has_nowhere_to_go(move))
		return error_fail(err, EBUSY,
				  for_shell("Pacemaker would stop %s, because no node can run it; "
					    "first run: crm node online %s"),
				  id, state->node);
	if (in_doubt && !move->opts->discard) {
		move->final = true;
		return error_fail(err, EPERM,
				  "nothing proves that the memory of %s on %s matches its disk; to "
				  "give it up and boot the guest, add --discard",
				  id, state->node);
	}
	r = move_discard_stale(move, err);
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
		return error_fail(err, EHOSTUNREACH,
				  "the state of %s is unknown on a node that does not answer; see "
				  "ferry status",
				  guest->id);
	if (state->repair_hint[0])
		return error_fail(err, ENOTCONN, "%s is not redundant; %s", guest->id,
				  state->repair_hint);
	if (state->obstacle[0])
		return error_fail(err, ENOTCONN, "%s is not redundant: %s", guest->id,
				  state->obstacle);
	if (state->missing)
		return error_fail(err, ESRCH,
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
	r = move_load(&move, err);
	if (r < 0)
		return r;
	booted = move.state.history.booted;
	while (r == 0 && move.state.settling && move.state.state != STATE_MIGRATING)
		r = move_poll(&move, err);
	if (r == 0)
		r = move_recover_guest(&move, err);
	if (r == 0)
		r = move_acknowledge(&move, err);
	if (r < 0 || opts->dry_run)
		return r;
	ret_result->rebooted = move.state.history.booted > booted;
	move.view_flags = VIEW_READINESS;
	r = move_load(&move, err);
	if (r < 0)
		return r;
	return move_check_recovered(move.guest, &move.state, err);
}

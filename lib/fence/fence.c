/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The exclusion of a lost peer: gather the facts, apply the decision table, repeat. */
#include "lib/fence/fence.h"

#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd/generation.h"
#include "lib/fence/ban.h"
#include "lib/fence/fence_priv.h"
#include "lib/fence/fencer.h"
#include "lib/fence/peer.h"
#include "lib/util/bounded.h"
#include "lib/util/log.h"
#include "lib/util/xml.h"

#define OWN_RESUME_MS 10000
#define ROUND_INTERVAL_MS 1000
/* A call this soon after a timeout belongs to the same promotion. */
#define RETRY_S 10
/* How long a Primary's I/O stays suspended for peers that were disconnected on purpose. */
#define PLANNED_S 15
/* Time for the DC to request fencing before the handler does. */
#define FENCE_GRACE_S 10
/*
 * The added delay of one of two nodes: see grace_ms(). It is longer than the usual pcmk_delay_base,
 * which could otherwise cancel it out.
 */
#define TIE_BREAK_S 25
/* With two Primaries, the head start of the one that runs the guest. */
#define PRECEDENCE_MS 15000
/* A connection that lasts this long has answered DRBD's pings: three times the default ping-int. */
#define KEEPALIVE_MS 30000
/* The timeout for the peer's CIB manager starts short, since the peer may be dead, and grows. */
#define PEER_TIMEOUT_MIN_S 2
#define PEER_TIMEOUT_MAX_S 20

/* What one round of exclude_peer() passes on to the next. */
struct progress {
	bool is_promotion, was_primary;
	int peer_timeout_s;
	struct ferry_deadline precedence, grace, keepalive;
	struct fence_decision decision;
};

static bool is_in_use(const struct drbd_state *state)
{
	char holder[200];

	return drbd_find_holder(state, holder, sizeof holder);
}

/* Read the constraints from the peer's own CIB. If it answers, add the resulting flags to FACTS. */
static void query_peer(const struct view *view, struct progress *progress,
		       struct fence_facts *facts)
{
	const char *xpath = "/cib/configuration/constraints";
	struct ferry_deadline deadline = deadline_in(progress->peer_timeout_s * 1000LL);
	xml_autodoc xmlDoc *doc = NULL;
	const xmlNode *constraints;

	if (pacemaker_query(view->peer, xpath, deadline, &doc, NULL) < 0 || !doc) {
		if (progress->peer_timeout_s < PEER_TIMEOUT_MAX_S)
			progress->peer_timeout_s++;
		return;
	}
	constraints = xmlDocGetRootElement(doc);
	facts->flags |= FENCE_PEER_ANSWERS;
	if (fence_cib_ban(constraints, &view->rsc, view->self, view->peer) == FENCE_BAN_PEER)
		facts->flags |= FENCE_PEER_HAS_BAN;
	if (facts->role == FENCE_ROLE_PROMOTED && !deadline_passed(progress->precedence) &&
	    (fence_cib_migrating(view->cib, view->peer) || !is_in_use(&view->drbd)))
		facts->flags |= FENCE_PEER_FIRST;
	if (facts->ban == FENCE_BAN_SELF && fence_may_detach(&view->drbd) && is_in_use(&view->drbd))
		facts->flags |= FENCE_BLOCKS_USER;
}

/*
 * Returns how long to wait before requesting fencing. Two nodes may both have quorum and a
 * suspended Primary, so the one with the higher name waits longer, or they would fence each other.
 */
static int64_t grace_ms(const struct view *view)
{
	bool yields = xmlChildElementCount((xmlNode *)view->nodes) == 2 &&
		      strcmp(view->self, view->peer) > 0;

	return (FENCE_GRACE_S + (yields ? TIE_BREAK_S : 0)) * 1000;
}

static int gather_facts(const struct view *view, struct progress *progress,
			struct fence_facts *facts, struct ferry_error *err)
{
	int r;

	*facts = (struct fence_facts){ .local = fence_local_state(&view->drbd) };
	if (facts->local == FENCE_CONSISTENT &&
	    fence_file_is_locked(view->opts->resource, FENCE_FILE_OVERRIDE))
		facts->local = FENCE_UPTODATE;
	fence_cib_facts(view->cib, &view->rsc, view->self, view->peer, facts);
	if (fence_file_is_locked(view->opts->resource, FENCE_FILE_CONNECTED))
		facts->flags |= FENCE_HANDED_OFF;
	if (fence_cib_has_watchdog(xml_child(view->cib, "configuration")) &&
	    fence_file_is_unwatched(view->opts->resource))
		facts->flags |= FENCE_UNWATCHED;
	if (!fence_is_quorate(view->cib))
		facts->flags |= FENCE_NO_QUORUM;
	if (facts->node == FENCE_NODE_MEMBER)
		query_peer(view, progress, facts);
	r = fence_apply_history(view->cib, view->peer, facts, err);

	/* The grace period runs only while there is quorum, and nobody is fencing the lost peer. */
	if (facts->node != FENCE_NODE_LOST || (facts->flags & (FENCE_PENDING | FENCE_NO_QUORUM)))
		progress->grace = deadline_never();
	else
		progress->grace = deadline_min(progress->grace, grace_ms(view));
	if (deadline_passed(progress->grace) && fence_cib_action(view->cib))
		facts->flags |= FENCE_OVERDUE;
	return r;
}

static void add_marks(uint64_t *sum, uint64_t kib)
{
	if (!g_uint64_checked_add(sum, *sum, kib))
		*sum = FENCE_MARKS_ALL;
}

/* Compare the local marks with those in the WORDS of the generation attribute of RIVAL. */
static unsigned int compare_marks(const struct view *view, const struct drbd_peer *rival,
				  char *const words[])
{
	struct fence_marks ours = { .for_rival = fence_count_marks(&view->drbd, rival) };
	struct fence_marks theirs = { 0 };

	for (size_t i = 0; words[i]; i++) {
		g_auto(GStrv) pair = g_strsplit(words[i], "=", 2);
		char node[NAME_SIZE];
		uint64_t kib;

		if (g_strv_length(pair) != 2)
			continue;
		kib = g_ascii_strtoull(pair[1], NULL, 10);
		if (cib_node_name(view->nodes, pair[0], node) && g_str_equal(node, view->self))
			theirs.for_rival = kib;
		/* The Primary was the third replica. */
		drbd_for_each_peer (peer, &view->drbd) {
			if (!g_str_equal(peer->name, pair[0]))
				continue;
			add_marks(&ours.for_primary, fence_count_marks(&view->drbd, peer));
			add_marks(&theirs.for_primary, kib);
		}
	}
	return fence_compare_marks(ours, theirs);
}

/*
 * Set a flag in FACTS if PEER may have data that this node lacks. REPORT is the value of its
 * attribute FENCE_GENERATION_PREFIX, and is not empty.
 */
static int compare_generation(const struct view *view, const struct drbd_peer *peer,
			      const char *report, struct fence_facts *facts,
			      struct ferry_error *err)
{
	g_auto(GStrv) words = g_strsplit(report, " ", 0);
	g_autofree char *history = NULL, *ours = NULL;
	const int r = drbd_get_history(&view->drbd, peer, deadline_never(), &history, err);

	if (r < 0)
		return r;
	if (!drbd_history_includes(history, words[0]))
		facts->flags |= FENCE_RIVAL_NEWER;
	/* DRBD begins no new generation until all peers have confirmed a write of the last. */
	ours = drbd_generation_of(history);
	if (drbd_generations_match(ours, words[0]))
		facts->flags |= compare_marks(view, peer, words);
	return 0;
}

/*
 * Before a promotion, compare the local data with that of each replica that is about to be banned,
 * and set the FENCE_RIVAL_* flags in FACTS. A Primary whose disk has failed can leave a replica
 * behind, and die before it has banned that replica.
 *
 * A missing report is waited for only if a node is missing too, because the Primary's demotion
 * would have written the ban.
 */
static int compare_with_rivals(const struct view *view, struct fence_facts *facts,
			       struct ferry_error *err)
{
	bool any_missing = false, any_silent = false;

	if (!fence_find_rival(&view->drbd) ||
	    fence_file_is_locked(view->opts->resource, FENCE_FILE_OVERRIDE))
		return 0;
	drbd_for_each_peer (peer, &view->drbd) {
		struct fence_facts other = { .flags = 0 };
		const char *generation;
		char node[NAME_SIZE];
		bool is_promotable;
		int r;

		if (drbd_peer_is_tiebreaker(peer) || !cib_node_name(view->nodes, peer->name, node))
			continue;
		/*
		 * A former Primary with a failed disk has no score, but does not count as missing:
		 * it has survived until its demotion.
		 */
		if (peer->connected && peer->volumes[0].disk == DRBD_DISKLESS)
			continue;
		fence_cib_facts(view->cib, &view->rsc, view->self, node, &other);
		if (other.ban == FENCE_BAN_PEER)
			continue;
		is_promotable =
			other.node == FENCE_NODE_MEMBER && (other.flags & FENCE_PEER_UPTODATE);
		any_missing |= !is_promotable;
		if (peer->connected || other.node != FENCE_NODE_MEMBER ||
		    fence_file_is_vouched_for(view->opts->resource, peer))
			continue;
		generation = fence_cib_generation(view->cib, view->opts->resource, node);
		if (!generation[0]) {
			any_silent |= is_promotable;
			continue;
		}
		r = compare_generation(view, peer, generation, facts, err);
		if (r < 0)
			return r;
	}
	if (any_missing && any_silent)
		facts->flags |= FENCE_RIVAL_SILENT;
	return 0;
}

/* Gather the facts about PEER, store the decision in PROGRESS, and carry it out. */
static int decide_and_act(struct view *view, const struct drbd_peer *peer,
			  struct progress *progress, struct ferry_error *err)
{
	struct fence_facts facts;
	int r = fence_read_cib_for_peer(view, peer, err);

	if (r < 0)
		return r;
	r = gather_facts(view, progress, &facts, err);
	if (r < 0)
		return r;
	r = compare_with_rivals(view, &facts, err);
	if (r < 0)
		return r;
	progress->decision = fence_decide(&facts);
	if (progress->decision.action == FENCE_DETACH)
		return drbd_fail_io(&view->drbd, deadline_never(), err);
	if (progress->decision.action == FENCE_REQUEST) {
		progress->grace = deadline_never();
		trace_event("fencing-requested", "%s", view->peer);
		return fencer_request(view->peer, fence_cib_action(view->cib), FENCE_GRACE_S, err);
	}
	if (progress->decision.action == FENCE_WRITE_BAN ||
	    progress->decision.action == FENCE_RELEASE)
		fence_file_mark_banned(&view->drbd);
	if (progress->decision.action != FENCE_WRITE_BAN)
		return 0;
	trace_event("banning", "%s: %s", view->peer, progress->decision.reason);
	if (facts.ban == FENCE_BAN_NONE)
		return fence_create_ban(view, err);
	return fence_remove_from_ban(view, view->self, view->peer, err);
}

static bool peer_answers(struct view *view, const struct drbd_peer *peer, struct progress *progress)
{
	struct fence_facts facts = { .flags = 0 };

	if (fence_read_cib_for_peer(view, peer, NULL) == 0)
		query_peer(view, progress, &facts);
	return (facts.flags & FENCE_PEER_ANSWERS) != 0;
}

/*
 * Decide after the loss of a tiebreaker. It needs no ban, but its loss may be the first sign of a
 * partition. If the handler agrees, a Primary begins a new data generation, and a replica that is
 * promoted without knowing that generation later reports a split brain. So each replica must first
 * prove to be reachable, or be excluded.
 */
static int decide_on_tiebreaker(struct view *view, struct progress *progress,
				struct ferry_error *err)
{
	for (unsigned int i = 0; progress->was_primary && i < view->drbd.npeers; i++) {
		const struct drbd_peer *peer = &view->drbd.peers[i];

		if (drbd_peer_is_tiebreaker(peer))
			continue;
		if (peer->connected && !deadline_passed(progress->keepalive) &&
		    !peer_answers(view, peer, progress)) {
			progress->decision.action = FENCE_WAIT;
			progress->decision.reason = "another replica does not answer either";
			return 0;
		}
		if (!peer->connected && peer->volumes[0].disk == DRBD_DISK_UNKNOWN) {
			const int r = decide_and_act(view, peer, progress, err);

			if (r < 0 || progress->decision.action != FENCE_RELEASE)
				return r;
		}
	}
	progress->decision.action = FENCE_RELEASE;
	progress->decision.reason = "the peer has no disk";
	return 0;
}

/* One round of exclude_peer(), in a bounded() child. REPLY is the struct progress. */
static int fence_round(void *arg, void *reply, struct ferry_error *err)
{
	struct view view = { .opts = arg };
	struct progress *progress = reply;
	const struct drbd_peer *peer;
	int r = fence_read_drbd(&view, err);

	if (r < 0)
		return r;
	peer = fence_find_connection(&view.drbd, view.opts->peer_node_id);
	if (!view.drbd.exists || (progress->was_primary && view.drbd.role != DRBD_PRIMARY))
		return error_fail(err, ECANCELED, "the resource is demoted or down");
	progress->was_primary = view.drbd.role == DRBD_PRIMARY;
	progress->is_promotion = !progress->was_primary;
	/* A promotion with DRBD 8.4 blocks the handshake, so check the peer's role too. */
	if (peer && peer->connected && peer->role != DRBD_ROLE_UNKNOWN)
		return error_fail(err, ECANCELED, "the peer is connected");
	if (progress->was_primary &&
	    fence_file_is_recent(view.opts->resource, FENCE_FILE_PLANNED, PLANNED_S)) {
		progress->decision.action = FENCE_WAIT;
		progress->decision.reason = "ferry disk is about to connect it again";
		return 0;
	}
	if (peer && drbd_peer_is_tiebreaker(peer))
		return decide_on_tiebreaker(&view, progress, err);
	r = decide_and_act(&view, peer, progress, err);
	if (r < 0 || progress->decision.action != FENCE_WRITE_BAN)
		return r;
	/* The new ban may already allow this node to continue. */
	return decide_and_act(&view, peer, progress, err);
}

/*
 * Repeat fence_round() until the peer cannot be promoted. Returns -ECANCELED if that is no longer
 * needed. A promotion can also fail with -EPERM or -ETIMEDOUT, whereas a Primary waits for ever.
 */
static int exclude_peer(const struct fence_opts *opts, struct ferry_error *err)
{
	struct progress progress = {
		.peer_timeout_s = PEER_TIMEOUT_MIN_S,
		.precedence = deadline_in(PRECEDENCE_MS),
		.grace = deadline_never(),
		.keepalive = deadline_in(KEEPALIVE_MS),
	};
	/* DRBD 8.4 calls the handler up to four times for one promotion. */
	bool retry = fence_file_is_recent(opts->resource, FENCE_FILE_TIMEOUT, RETRY_S);
	char logged[sizeof err->text] = "";

	for (;;) {
		struct ferry_error cause = FERRY_ERROR_INIT;
		bool has_deadline = !progress.was_primary && !deadline_passed(opts->deadline);
		int r = bounded("querying the cluster", fence_round, (void *)opts, &progress,
				sizeof progress,
				has_deadline ? opts->deadline : deadline_in(FENCE_ROUND_TIMEOUT_MS),
				&cause);
		const char *reason = r < 0 ? cause.text : progress.decision.reason;
		bool refused = r == -ENOENT || (r == 0 && progress.decision.action == FENCE_REFUSE);

		if (r == 0 && progress.decision.action == FENCE_RELEASE) {
			trace_event("peer-excluded", "%s", reason);
			log_info("%s: continuing without the peer: %s", opts->resource, reason);
			return 0;
		}
		if (r == -ECANCELED)
			return error_fail(err, -r, "nothing to fence: %s", reason);
		if (strcmp(logged, reason) != 0) {
			snprintf(logged, sizeof logged, "%s", reason);
			trace_event("waiting", "%s", reason);
			log_warning("%s: cannot continue without the peer: %s", opts->resource,
				    reason);
		}
		if (progress.is_promotion && refused)
			return error_fail(err, EPERM, "promotion refused: %s", reason);
		deadline_sleep(deadline_never(), ROUND_INTERVAL_MS);
		if (progress.is_promotion && (retry || deadline_passed(opts->deadline))) {
			fence_file_mark(opts->resource, FENCE_FILE_TIMEOUT);
			return error_fail(err, ETIMEDOUT, "promotion timed out: %s", reason);
		}
	}
}

int fence_for_each_lost_peer(const struct fence_opts *opts, const struct drbd_state *state,
			     int (*fn)(const struct fence_opts *, struct ferry_error *),
			     struct ferry_error *err)
{
	struct fence_opts peer_opts = *opts;
	bool found = false;

	if (state->npeers == 0)
		return fn(opts, err);
	drbd_for_each_peer (peer, state) {
		int r;

		if (peer->connected)
			continue;
		found = true;
		peer_opts.peer_node_id = peer->node_id;
		peer_opts.peer_host = NULL;
		r = fn(&peer_opts, err);
		if (r < 0)
			return r;
	}
	if (found)
		return 0;
	return error_fail(err, ECANCELED, "all peers are connected");
}

/* Like exclude_peer(), but it is no error if there is nothing to fence any more. */
static int fence_if_lost(const struct fence_opts *opts, struct ferry_error *err)
{
	const int r = exclude_peer(opts, err);

	if (r != -ECANCELED)
		return r;
	return error_ignore(err);
}

int fence_exclude(const struct fence_opts *opts, struct ferry_error *err)
{
	struct drbd_state state;
	int r = drbd_get_state(opts->resource, deadline_in(FENCE_ROUND_TIMEOUT_MS), &state, err);

	if (r < 0 || state.role != DRBD_PRIMARY || !fence_peer_may_catch_up(&state))
		return r;
	if (fence_ban_covers_outdated(&state, deadline_in(FENCE_ROUND_TIMEOUT_MS)))
		return 0;
	return fence_for_each_lost_peer(opts, &state, fence_if_lost, err);
}

int fence_peer(const struct fence_opts *opts, struct ferry_error *err)
{
	const int r = exclude_peer(opts, err);
	struct ferry_error cause = FERRY_ERROR_INIT;
	int others;

	if (opts->peer_node_id < 0 || (r < 0 && r != -ECANCELED))
		return r;
	/*
	 * With DRBD 9, exclude the Outdated replicas too. Even if the lost peer has reconnected, it
	 * may have synchronized one of them meanwhile.
	 */
	others = fence_exclude(opts, &cause);
	if (others < 0)
		return error_copy_as(err, -others, &cause);
	return r;
}

/*
 * In a bounded() child: resume I/O in place of a handler. ARG is the DRBD state for which the peers
 * were excluded. Does nothing if a connection has changed since, or the ban is gone.
 */
static int resume_io(void *arg, void *reply, struct ferry_error *err)
{
	const struct drbd_state *before = arg;
	const struct fence_opts opts = { .resource = before->resource };
	struct view view = { .opts = &opts };
	bool lacks_replica = before->npeers == 0;
	int r = fence_read_drbd(&view, err);

	if (r < 0 || !fence_is_suspended(&view.drbd) || view.drbd.npeers != before->npeers)
		return r;
	for (unsigned int i = 0; i < before->npeers; i++) {
		if (view.drbd.peers[i].connected != before->peers[i].connected)
			return 0;
		lacks_replica |=
			!before->peers[i].connected && !drbd_peer_is_tiebreaker(&before->peers[i]);
	}
	if (lacks_replica && !fence_file_is_marked(opts.resource, FENCE_FILE_BANNED))
		return 0;
	/*
	 * Turn the quorum off: DRBD ignores a lost peer's vote only if a handler that it has called
	 * itself has outdated that peer.
	 */
	if (before->npeers > 1 && (lacks_replica || strstr(view.drbd.suspended_reason, "quorum")))
		r = drbd_lift_quorum(opts.resource, deadline_never(), err);
	if (r < 0)
		return r;
	return drbd_resume_io(&view.drbd, deadline_never(), err);
}

static bool is_resumed(const struct drbd_state *state, void *arg)
{
	return !fence_is_suspended(state);
}

/*
 * After a handler's answer, DRBD 8.4 writes a new generation, and only then resumes. A resume-io in
 * between begins a second one, and the peer takes that for a split brain. The state does not show
 * that DRBD is at work. Source: w_after_conn_state_ch() and drbd_adm_resume_io().
 */
static void await_own_resume(const char *resource)
{
	struct drbd_state state;

	if (drbd_module_major() == 8)
		drbd_wait(resource, is_resumed, NULL, deadline_in(OWN_RESUME_MS), &state, NULL);
}

int fence_reconcile(const struct fence_opts *opts, struct ferry_error *err)
{
	struct drbd_state state;
	int r = drbd_get_state(opts->resource, opts->deadline, &state, err);

	if (r < 0)
		return r;
	if (!fence_is_suspended(&state))
		return fence_update_ban(opts, err);
	r = fence_for_each_lost_peer(opts, &state, exclude_peer, err);
	if (r < 0)
		return r;
	await_own_resume(opts->resource);
	return bounded("resuming I/O", resume_io, &state, NULL, 0,
		       deadline_in(FENCE_ROUND_TIMEOUT_MS), err);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The actions of ferry-fence: gather the facts, apply the decision table, repeat. */
#include "lib/fence/fence.h"

#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd/find.h"
#include "lib/drbd/generation.h"
#include "lib/fence/ban.h"
#include "lib/fence/cib.h"
#include "lib/fence/fencer.h"
#include "lib/fence/file.h"
#include "lib/fence/peer.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/log.h"
#include "lib/util/xml.h"

/* A round that takes longer is killed and repeated. */
#define ROUND_TIMEOUT_MS 90000
#define RESYNC_END_MS 2000
#define OWN_RESUME_MS 10000
#define ROUND_INTERVAL_MS 1000
/*
 * The time limit of before-resync-source, for which the guest's writes may have to wait. After a
 * timeout, the monitor writes the ban.
 */
#define RESYNC_DELAY_MS 2000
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

/* The format of an XPath that selects a ban by its ID, provided that it exempts the given node. */
#define BAN_XPATH "//rsc_location[@id='%s'][rule/expression/@value='%s']"

/* DRBD's and the cluster's state. Exists only in a bounded() child, whose exit frees it. */
struct view {
	const struct fence_opts *opts;
	struct drbd_state drbd;
	const xmlNode *cib, *nodes, *constraints;
	struct fence_resource rsc;
	char self[NAME_SIZE], peer[NAME_SIZE]; /* cluster node names */
};

/* What one round of exclude_peer() passes on to the next. */
struct progress {
	bool is_promotion, was_primary;
	int peer_timeout_s;
	struct ferry_deadline precedence, grace, keepalive;
	struct fence_decision decision;
};

/* The lock is held until the child exits. */
static int take_lock(const struct view *view, enum fence_file kind, struct ferry_error *err)
{
	const int r = fence_file_lock(view->opts->resource, kind);

	return r < 0 ? error_errno(err, -r, "cannot lock") : 0;
}

/* Take the lock FENCE_FILE_UPDATE, and read DRBD's state into VIEW. */
static int read_drbd(struct view *view, struct ferry_error *err)
{
	const int r = take_lock(view, FENCE_FILE_UPDATE, err);

	if (r < 0)
		return r;
	return drbd_get_state(view->opts->resource, deadline_never(), &view->drbd, err);
}

/* Read the CIB into VIEW. Returns -ENOENT only if no clone manages the resource. */
static int read_cib(struct view *view, struct ferry_error *err)
{
	xmlDoc *doc;
	int r = pacemaker_query(NULL, NULL, deadline_never(), &doc, err);

	if (r < 0)
		return r;
	view->cib = xmlDocGetRootElement(doc);
	view->nodes = fence_cib_section(view->cib, "nodes");
	view->constraints = fence_cib_section(view->cib, "constraints");
	r = fence_cib_resource(view->cib, view->opts->resource, &view->rsc, err);
	if (r < 0 || cib_node_name(view->nodes, view->opts->host, view->self))
		return r;
	return pacemaker_local_node(deadline_never(), view->self, err);
}

/* Whether HOST is a cluster node other than this one. Its node name is stored in VIEW->peer. */
static bool is_peer_host(struct view *view, const char *host)
{
	return host && cib_node_name(view->nodes, host, view->peer) &&
	       strcmp(view->peer, view->self) != 0;
}

/*
 * read_cib(), and set VIEW->peer to the cluster node of DRBD's PEER, which may be NULL. -ENXIO if
 * none matches.
 */
static int read_cib_for_peer(struct view *view, const struct drbd_peer *peer,
			     struct ferry_error *err)
{
	const int named_id = view->opts->peer_node_id;
	const bool is_named = !peer || named_id < 0 || peer->node_id == named_id;
	struct drbd_conf conf;
	int r = read_cib(view, err);

	if (r < 0)
		return r;
	if (is_named && is_peer_host(view, view->opts->peer_host))
		return 0;
	if (peer && is_peer_host(view, peer->name))
		return 0;
	/* With one peer, it is the other of the cluster's two nodes, or of DRBD's two hosts. */
	if (view->drbd.npeers <= 1) {
		const xmlNode *first = xml_child(view->nodes, "node");

		if (first && xmlChildElementCount(first->parent) == 2 &&
		    (is_peer_host(view, cib_attr(first, "uname")) ||
		     is_peer_host(view, cib_attr(xml_next(first, "node"), "uname"))))
			return 0;
		if (drbd_conf_load(view->opts->resource, deadline_never(), &conf, NULL) == 0 &&
		    conf.nhosts == 2 &&
		    (is_peer_host(view, conf.hosts[0]) || is_peer_host(view, conf.hosts[1])))
			return 0;
	}
	return error_fail(err, ENXIO,
			  "DRBD's peer matches no cluster node; set its node "
			  "attribute " CIB_HOSTNAME_ATTRIBUTE
			  " to its uname -n, or " CIB_ADDRESSES_ATTRIBUTE
			  " to its floating address");
}

/*
 * Returns the peer NODE_ID, or the first peer if NODE_ID is negative. The result may be NULL: DRBD
 * 8.4 lists no connection while it is StandAlone.
 */
static const struct drbd_peer *find_connection(const struct drbd_state *state, int node_id)
{
	drbd_for_each_peer (peer, state)
		if (node_id < 0 || peer->node_id == node_id)
			return peer;
	return NULL;
}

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

/* Compare the local marks with those in the WORDS of the generation attribute of RIVAL. */
static unsigned int compare_marks(const struct view *view, const struct drbd_peer *rival,
				  char *const words[])
{
	struct fence_marks ours = { .for_rival = drbd_peer_out_of_sync_kib(rival) }, theirs = { 0 };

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
			ours.for_primary += drbd_peer_out_of_sync_kib(peer);
			theirs.for_primary += kib;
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
		if (peer->connected || other.node != FENCE_NODE_MEMBER)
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

/* A ban that exempts this node and the peers that are in sync. The caller frees it. */
static char *format_ban(const struct view *view)
{
	char exempt[DRBD_MAX_PEERS + 1][NAME_SIZE];
	unsigned int nexempt = 0;

	strcpy(exempt[nexempt++], view->self);
	drbd_for_each_peer (peer, &view->drbd)
		if (fence_peer_in_sync(peer) &&
		    cib_node_name(view->nodes, peer->name, exempt[nexempt]))
			nexempt++;
	return fence_cib_format_ban(view->cib, &view->rsc, exempt, nexempt);
}

static int create_ban(const struct view *view, struct ferry_error *err)
{
	g_autofree char *ban = format_ban(view);

	return pacemaker_create("constraints", ban, deadline_never(), err);
}

/* While the ban must stay for one replica, rewrite it if another has caught up or fallen behind. */
static int update_exemptions(const struct view *view, struct ferry_error *err)
{
	g_autofree char *xpath = g_strdup_printf(BAN_XPATH, view->rsc.ban_id, view->self);
	g_autofree char *ban = format_ban(view);
	char node[NAME_SIZE];

	if (!fence_has_current_data(&view->drbd) ||
	    (view->drbd.role != DRBD_PRIMARY &&
	     fence_cib_nexempt(view->constraints, &view->rsc) > 1))
		return 0;
	drbd_for_each_peer (peer, &view->drbd) {
		bool is_banned;

		if (!cib_node_name(view->nodes, peer->name, node))
			continue;
		is_banned = fence_cib_ban(view->constraints, &view->rsc, view->self, node) ==
			    FENCE_BAN_PEER;
		if (is_banned && fence_peer_in_sync(peer))
			trace_event("readmitting", "%s: %s", view->rsc.ban_id, node);
		else if (!is_banned && fence_peer_is_behind(peer) && fence_is_ahead(&view->drbd) &&
			 fence_is_quorate(view->cib))
			trace_event("banning", "%s: it is behind", node);
		else
			continue;
		return pacemaker_replace(xpath, ban, deadline_never(), err);
	}
	return 0;
}

/* Remove the ban, or only the exemption of NODE, provided that it still exempts HOLDER. */
static int remove_from_ban(const struct view *view, const char *holder, const char *node,
			   struct ferry_error *err)
{
	g_autoptr(GString) xpath = g_string_new(NULL);

	g_string_printf(xpath, BAN_XPATH, view->rsc.ban_id, holder);
	if (node)
		g_string_append_printf(xpath, "/rule/expression[@value='%s']", node);
	return pacemaker_remove(xpath->str, deadline_never(), err);
}

/* Gather the facts about PEER, store the decision in PROGRESS, and carry it out. */
static int decide_and_act(struct view *view, const struct drbd_peer *peer,
			  struct progress *progress, struct ferry_error *err)
{
	struct fence_facts facts;
	int r = read_cib_for_peer(view, peer, err);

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
		return create_ban(view, err);
	return remove_from_ban(view, view->self, view->peer, err);
}

static bool peer_answers(struct view *view, const struct drbd_peer *peer, struct progress *progress)
{
	struct fence_facts facts = { .flags = 0 };

	if (read_cib_for_peer(view, peer, NULL) == 0)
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
	int r = read_drbd(&view, err);

	if (r < 0)
		return r;
	peer = find_connection(&view.drbd, view.opts->peer_node_id);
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
				has_deadline ? opts->deadline : deadline_in(ROUND_TIMEOUT_MS),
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

static bool needs_ban(const struct drbd_state *state)
{
	return fence_is_ahead(state) || (fence_has_outdated_peer(state) &&
					 fence_file_is_marked(state->resource, FENCE_FILE_BANNED));
}

/* Peers must be able to find this node by its host name, even while it is down. */
static int publish_hostname(const struct view *view, struct ferry_error *err)
{
	if (cib_node_of_host(view->nodes, view->opts->host))
		return 0;
	return pacemaker_set_node_attribute(view->self, CIB_HOSTNAME_ATTRIBUTE, view->opts->host,
					    deadline_never(), err);
}

/*
 * Mark the peer NODE_ID as Inconsistent in STATE. After a resize, it is still UpToDate when DRBD
 * calls before-resync-source.
 */
static void anticipate_resync(struct drbd_state *state, int node_id)
{
	const struct drbd_peer *peer = find_connection(state, node_id);

	if (peer)
		state->peers[peer - state->peers].volumes[0].disk = DRBD_INCONSISTENT;
}

/* In a bounded() child: create, rewrite or remove this node's ban, to match DRBD's state. */
static int update_ban(void *arg, void *reply, struct ferry_error *err)
{
	struct view view = { .opts = arg };
	const char *resource = view.opts->resource;
	enum fence_ban ban;
	int r = take_lock(&view, FENCE_FILE_RELAX, err);

	if (r < 0)
		return r;
	r = read_drbd(&view, err);
	if (r < 0)
		return r;
	if (view.opts->resync_begins)
		anticipate_resync(&view.drbd, view.opts->peer_node_id);
	r = read_cib(&view, err);
	if (r == -ENOENT) { /* no clone, so no ban */
		fence_file_mark(resource, FENCE_FILE_CLEAR);
		return 0;
	}
	if (r < 0)
		return r;
	ban = fence_cib_ban(view.constraints, &view.rsc, view.self, "");
	if (ban == FENCE_BAN_NONE && needs_ban(&view.drbd)) {
		log_info("%s: banning the replicas that are behind", resource);
		if (!fence_is_quorate(view.cib))
			return 0;
		r = create_ban(&view, err);
		if (r == 0) /* so that the monitor removes it after the resync */
			fence_file_mark_banned(&view.drbd);
		return r;
	}
	if (ban == FENCE_BAN_PEER) {
		/* Empty the marker's list of peers, so that the monitor retries after a failure. */
		fence_file_mark(resource, FENCE_FILE_BANNED);
		if (!fence_may_unban(&view.drbd, fence_cib_nexempt(view.constraints, &view.rsc))) {
			if (view.drbd.npeers > 1)
				r = update_exemptions(&view, err);
			if (r == 0)
				fence_file_mark_banned(&view.drbd);
			return r;
		}
		r = remove_from_ban(&view, view.self, NULL, err);
		if (r < 0)
			return r;
		trace_event("unbanned", "%s", view.rsc.ban_id);
		log_info("%s: all replicas are in sync; removed %s", resource, view.rsc.ban_id);
	}
	/* A conversion, a killed promotion or resume_io() may have left DRBD's quorum off. */
	if (view.drbd.npeers > 1 && drbd_fully_redundant(&view.drbd))
		r = drbd_restore_quorum(resource, deadline_never(), err);
	if (r < 0)
		return r;
	r = publish_hostname(&view, err);
	if (r < 0)
		return r;
	fence_file_mark_clear(resource, view.rsc.ban_id);
	return 0;
}

int fence_update_ban(const struct fence_opts *opts, struct ferry_error *err)
{
	return bounded("updating the ban", update_ban, (void *)opts, NULL, 0,
		       deadline_in(ROUND_TIMEOUT_MS), err);
}

int fence_end_resync(const struct fence_opts *opts, struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_in(ROUND_TIMEOUT_MS);
	struct drbd_state state;

	if (drbd_module_major() >= 9 && drbd_get_state(opts->resource, deadline, &state, NULL) == 0)
		drbd_resend_missed_writes(&state, deadline);
	return fence_update_ban(opts, err);
}

int fence_before_resync(const struct fence_opts *opts, struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_in(RESYNC_DELAY_MS);
	struct fence_opts resync_opts = *opts;
	struct drbd_state state;
	const int r = drbd_get_state(opts->resource, deadline, &state, err);

	if (r < 0)
		return r;
	anticipate_resync(&state, opts->peer_node_id);
	if (!fence_is_ahead(&state) || fence_file_ban_is_current(&state))
		return 0;
	resync_opts.resync_begins = true;
	return bounded("writing the ban", update_ban, &resync_opts, NULL, 0, deadline, err);
}

bool fence_resync_waits(const struct fence_opts *opts)
{
	const struct drbd_peer *peer = NULL;
	struct drbd_state state;

	if (drbd_module_major() < 9)
		return true;
	if (drbd_get_state(opts->resource, deadline_in(RESYNC_DELAY_MS), &state, NULL) == 0)
		peer = find_connection(&state, opts->peer_node_id);
	if (!peer)
		return true;
	drbd_for_each_volume (volume, peer)
		if (strcmp(volume->replication, "WFBitMapS") == 0 ||
		    strcmp(volume->replication, "StartingSyncS") == 0)
			return true;
	return false;
}

int fence_check_resync(const struct fence_opts *opts, struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_in(ROUND_TIMEOUT_MS);
	const struct drbd_peer *marked;
	struct drbd_state state;
	int r = drbd_get_state(opts->resource, deadline, &state, err);

	/*
	 * A source learns of the end of its resync only after the handler has returned, and no
	 * event here says when. If it is disconnected before that, it begins another resync, during
	 * which this replica misses the Primary's writes.
	 */
	if (r == 0 && drbd_find_marked_peer(&state)) {
		deadline_sleep(deadline, RESYNC_END_MS);
		r = drbd_get_state(opts->resource, deadline, &state, err);
	}
	if (r < 0)
		return r;
	/*
	 * Blocks that stay marked as out of sync with another Secondary would look like damage
	 * after a migration. A reconnection clears the marks.
	 */
	marked = drbd_find_marked_peer(&state);
	if (marked)
		return drbd_restart_connection(opts->resource, marked, deadline, err);
	return drbd_resync_left_behind(&state, deadline, err);
}

/* Call FN for each disconnected peer of STATE, until it fails. -ECANCELED if there is none. */
static int for_each_lost_peer(const struct fence_opts *opts, const struct drbd_state *state,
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
	int r = drbd_get_state(opts->resource, deadline_in(ROUND_TIMEOUT_MS), &state, err);

	if (r < 0 || state.role != DRBD_PRIMARY || !fence_peer_may_catch_up(&state))
		return r;
	if (fence_ban_covers_outdated(&state, deadline_in(ROUND_TIMEOUT_MS)))
		return 0;
	return for_each_lost_peer(opts, &state, fence_if_lost, err);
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
	int r = read_drbd(&view, err);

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
	r = for_each_lost_peer(opts, &state, exclude_peer, err);
	if (r < 0)
		return r;
	await_own_resume(opts->resource);
	return bounded("resuming I/O", resume_io, &state, NULL, 0, deadline_in(ROUND_TIMEOUT_MS),
		       err);
}

/*
 * The bounded() child of check_peer_down() and give_up_peer(). Returns -EPERM unless the peer's
 * disk is known not to be running.
 */
static int give_up_in_child(void *arg, void *reply, struct ferry_error *err)
{
	struct view view = { .opts = arg };
	struct fence_facts facts = { .flags = 0 };
	const bool *check_only = reply;
	const struct drbd_peer *peer;
	int r = read_drbd(&view, err);

	if (r < 0)
		return r;
	peer = find_connection(&view.drbd, view.opts->peer_node_id);
	if (peer && drbd_peer_is_tiebreaker(peer))
		return 0;
	r = read_cib_for_peer(&view, peer, err);
	if (r < 0)
		return r;
	if (!fence_is_quorate(view.cib))
		return error_fail(err, EPERM,
				  "this partition has no quorum; see ferry-fence(8), A LOST PEER");
	fence_cib_facts(view.cib, &view.rsc, view.self, view.peer, &facts);
	if (facts.node == FENCE_NODE_MEMBER && facts.role == FENCE_ROLE_PROMOTED)
		return error_fail(err, EPERM,
				  "%s is promoted, and has the current data; let this disk connect",
				  view.peer);
	if (facts.node == FENCE_NODE_MEMBER && !fence_may_give_up(&facts))
		return error_fail(err, EPERM,
				  for_shell("the disk is running on %s; let it connect, or stop it "
					    "with crm node standby %s"),
				  view.peer, view.peer);
	if (!fence_may_give_up(&facts))
		return error_fail(err, EPERM,
				  "%s is neither fenced nor shut down; see ferry-fence(8)",
				  view.peer);
	if (*check_only)
		return 0;
	/*
	 * The lost node's CIB must not win when it returns: its ban would move the guest back to
	 * the data that was given up.
	 */
	if (facts.node == FENCE_NODE_DOWN)
		r = cluster_outrank_absent(deadline_never(), err);
	if (r < 0)
		return r;
	if (facts.ban == FENCE_BAN_SELF)
		return remove_from_ban(&view, view.peer, NULL, err);
	return 0;
}

static int check_peer_down(const struct fence_opts *opts, struct ferry_error *err)
{
	bool check_only = true;

	return bounded("querying the cluster", give_up_in_child, (void *)opts, &check_only,
		       sizeof check_only, opts->deadline, err);
}

/* Overrule the CIB of a peer that is down, and remove a ban that it has left behind. */
static int give_up_peer(const struct fence_opts *opts, struct ferry_error *err)
{
	bool check_only = false;

	return bounded("updating the CIB", give_up_in_child, (void *)opts, &check_only,
		       sizeof check_only, opts->deadline, err);
}

/*
 * In a bounded() child: ban all peers that are not in sync. This only makes the ban stricter, so it
 * does not need FENCE_FILE_RELAX.
 */
static int ban_in_child(void *arg, void *reply, struct ferry_error *err)
{
	struct view view = { .opts = arg };
	g_autofree char *xpath = NULL, *ban = NULL;
	int r = read_drbd(&view, err);

	if (r < 0)
		return r;
	r = read_cib(&view, err);
	if (r < 0)
		return r;
	fence_file_mark_banned(&view.drbd);
	if (fence_cib_ban(view.constraints, &view.rsc, view.self, "") != FENCE_BAN_PEER)
		return create_ban(&view, err);
	xpath = g_strdup_printf(BAN_XPATH, view.rsc.ban_id, view.self);
	ban = format_ban(&view);
	return pacemaker_replace(xpath, ban, deadline_never(), err);
}

/* Write the ban, and promote an Outdated disk. That needs force, and DRBD then calls no handler. */
static int promote_outdated(const struct fence_opts *opts, struct ferry_error *err)
{
	const int r = bounded("writing the ban", ban_in_child, (void *)opts, NULL, 0,
			      opts->deadline, err);

	if (r < 0)
		return r;
	return drbd_force_primary(opts->resource, opts->deadline, err);
}

int fence_outdate_peer(const struct fence_opts *opts,
		       int (*prepare)(const struct fence_opts *opts, struct ferry_error *err),
		       struct ferry_error *err)
{
	ferry_autoclose int override = fence_file_lock(opts->resource, FENCE_FILE_OVERRIDE);
	struct drbd_state state;
	int r;

	if (override < 0)
		return error_errno(err, -override, "cannot lock");
	r = drbd_get_state(opts->resource, opts->deadline, &state, err);
	if (r < 0)
		return r;
	if (!state.exists || state.role != DRBD_SECONDARY ||
	    (fence_local_state(&state) == FENCE_NO_DATA && !fence_is_outdated_alone(&state)) ||
	    drbd_fully_redundant(&state))
		return error_fail(err, EINVAL,
				  "not a disconnected Secondary with complete data; "
				  "see drbdadm status %s",
				  opts->resource);
	r = for_each_lost_peer(opts, &state, check_peer_down, err);
	if (r < 0)
		return r;
	r = prepare(opts, err);
	if (r < 0)
		return r;
	r = for_each_lost_peer(opts, &state, give_up_peer, err);
	if (r == 0)
		fence_file_mark_watched(opts->resource);
	/* Only a ban makes Pacemaker's promotion ignore the report of a stopped replica. */
	if (r == 0 && drbd_all_uptodate(&state) && fence_find_rival(&state))
		r = bounded("writing the ban", ban_in_child, (void *)opts, NULL, 0, opts->deadline,
			    err);
	if (r < 0 || drbd_all_uptodate(&state))
		return r;
	/* Only a promotion makes DRBD call the handler, and record its answer. */
	if (fence_is_outdated_alone(&state))
		r = promote_outdated(opts, err);
	else
		r = drbd_primary(&state, opts->deadline, err);
	if (r < 0)
		return r;
	return drbd_secondary(&state, opts->deadline, err);
}

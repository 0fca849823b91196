/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/fence/fence.h"

#include <errno.h>
#include <string.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/cluster.h"
#include "lib/cluster/pacemaker.h"
#include "lib/cluster/quorum.h"
#include "lib/drbd/drbd.h"
#include "lib/fence/cib.h"
#include "lib/fence/file.h"
#include "lib/util/blockdev.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/xml.h"

#define ROUND_MS 90000 /* a round that takes longer is killed and repeated */
#define PAUSE_MS 1000 /* between rounds */
#define RETRY_S 10 /* a call so soon after a timeout is for the same promotion */
#define FENCE_GRACE_S 10 /* for the DC to request fencing, before the handler does */
#define TIE_BREAK_S 25 /* more than the usual pcmk_delay_base, which could cancel it */
#define PRECEDENCE_MS 15000 /* of two Primaries, the head start of the one with the guest */
/* The wait for the peer's CIB manager starts short, since the peer may be dead, and grows. */
#define ANSWER_MIN_S 2
#define ANSWER_MAX_S 20

/* DRBD's and the cluster's state. Exists only in a child process (pacemaker.h). */
struct view {
	const struct fence_opts *opts;
	struct drbd_state drbd;
	const xmlNode *cib, *nodes, *constraints;
	struct fence_resource rsc;
	char self[NAME_SIZE], peer[NAME_SIZE]; /* cluster node names */
};

/* What one round of fence_peer() passes on to the next. */
struct progress {
	bool is_promotion, was_primary;
	int answer_s;
	struct ferry_deadline precedence, grace;
	struct fence_decision decision;
};

/* The lock is held until the child exits. */
static int read_drbd(struct view *v, struct ferry_error *err)
{
	int r = fence_file_lock(v->opts->resource, FENCE_FILE_UPDATE);

	if (r < 0)
		return error_set(err, OCF_ERR_GENERIC, -r, "cannot lock: %s", strerror(-r));
	return drbd_get_state(v->opts->resource, deadline_never(), &v->drbd, err);
}

static int read_cib(struct view *v, struct ferry_error *err)
{
	int r = pacemaker_query(&v->cib, err);

	if (r < 0)
		return r;
	v->nodes = fence_cib_section(v->cib, "nodes");
	v->constraints = fence_cib_section(v->cib, "constraints");
	r = fence_cib_resource(v->cib, v->opts->resource, &v->rsc, err);
	if (r < 0 || cib_node_name(v->nodes, v->opts->host, v->self))
		return r;
	return cluster_local_node(deadline_never(), v->self, err);
}

static bool is_peer_host(struct view *v, const char *host)
{
	return host && cib_node_name(v->nodes, host, v->peer) && strcmp(v->peer, v->self) != 0;
}

static int find_peer_node(struct view *v, const struct drbd_peer *p, struct ferry_error *err)
{
	const xmlNode *first = xml_child(v->nodes, "node");
	struct drbd_conf conf;

	if (is_peer_host(v, v->opts->peer_host) || (p && is_peer_host(v, p->name)))
		return 0;
	/* With one peer, it is the other of the cluster's two nodes, or of DRBD's two hosts. */
	if (v->drbd.npeers <= 1) {
		if (first && xmlChildElementCount(first->parent) == 2 &&
		    (is_peer_host(v, cib_attr(first, "uname")) ||
		     is_peer_host(v, cib_attr(xml_next(first, "node"), "uname"))))
			return 0;
		if (drbd_conf_load(v->opts->resource, deadline_never(), &conf, NULL) == 0 &&
		    conf.nhosts == 2 &&
		    (is_peer_host(v, conf.hosts[0]) || is_peer_host(v, conf.hosts[1])))
			return 0;
	}
	return error_set(err, OCF_ERR_GENERIC, ENXIO,
			 "DRBD's peer matches no cluster node; set its node "
			 "attribute " CIB_HOSTNAME_ATTRIBUTE " to its uname -n");
}

/* NULL if there is none: DRBD 8.4 lists no connection while it is StandAlone. */
static const struct drbd_peer *find_connection(const struct drbd_state *state, int node_id)
{
	for (unsigned int i = 0; i < state->npeers; i++)
		if (node_id < 0 || state->peers[i].node_id == node_id)
			return &state->peers[i];
	return NULL;
}

static bool is_diskless_client(const struct drbd_peer *p)
{
	if (!p)
		return false;
	for (unsigned int i = 0; i < p->nvolumes; i++)
		if (!p->volumes[i].client)
			return false;
	return p->nvolumes > 0;
}

static bool is_quorate(const struct view *v)
{
	bool quorate = false;

	return quorum_query(&quorate, NULL) == 0 && fence_cib_quorate(v->cib, quorate);
}

static bool is_in_use(const struct drbd_state *state)
{
	char holder[200];

	for (unsigned int i = 0; i < state->nvolumes; i++)
		if (blockdev_holder(DRBD_BLOCK_MAJOR, (unsigned int)state->volumes[i].minor, holder,
				    sizeof holder))
			return true;
	return false;
}

static void ask_peer(const struct view *v, struct progress *p, struct fence_facts *f)
{
	const xmlNode *constraints;

	if (pacemaker_query_from(v->peer, "constraints", p->answer_s, &constraints, NULL) < 0) {
		if (p->answer_s < ANSWER_MAX_S)
			p->answer_s++;
		return;
	}
	f->flags |= FENCE_PEER_ANSWERS;
	if (fence_cib_ban(constraints, &v->rsc, v->self, v->peer) == FENCE_BAN_PEER)
		f->flags |= FENCE_PEER_HAS_BAN;
	if (f->role == FENCE_ROLE_PROMOTED && !deadline_passed(p->precedence) &&
	    (fence_cib_migrating(v->cib, v->peer) || !is_in_use(&v->drbd)))
		f->flags |= FENCE_PEER_FIRST;
	if (f->ban == FENCE_BAN_SELF && fence_may_detach(&v->drbd) && is_in_use(&v->drbd))
		f->flags |= FENCE_BLOCKS_USER;
}

/* Two nodes may both have quorum and a suspended Primary: they must not fence each other. */
static int64_t grace_ms(const struct view *v)
{
	bool yields =
		xmlChildElementCount((xmlNode *)v->nodes) == 2 && strcmp(v->self, v->peer) > 0;

	return (FENCE_GRACE_S + (yields ? TIE_BREAK_S : 0)) * 1000;
}

static int gather(const struct view *v, struct progress *p, struct fence_facts *f,
		  struct ferry_error *err)
{
	int r = 0;

	*f = (struct fence_facts){ .local = fence_local_state(&v->drbd) };
	if (f->local == FENCE_CONSISTENT &&
	    fence_file_is_locked(v->opts->resource, FENCE_FILE_OVERRIDE))
		f->local = FENCE_UPTODATE;
	fence_cib_facts(v->cib, &v->rsc, v->self, v->peer, f);
	if (!is_quorate(v))
		f->flags |= FENCE_NO_QUORUM;
	if (f->node == FENCE_NODE_MEMBER)
		ask_peer(v, p, f);
	if (f->node == FENCE_NODE_LOST)
		r = pacemaker_fencing_status(v->peer, &f->flags, err);

	if (f->node != FENCE_NODE_LOST || (f->flags & (FENCE_PENDING | FENCE_NO_QUORUM)))
		p->grace = deadline_never();
	else
		p->grace = deadline_min(p->grace, grace_ms(v));
	if (deadline_passed(p->grace) && fence_cib_action(v->cib))
		f->flags |= FENCE_OVERDUE;
	return r;
}

static int create_ban(const struct view *v, struct ferry_error *err)
{
	char exempt[DRBD_MAX_PEERS + 1][NAME_SIZE];
	xml_autodoc xmlDoc *ban = NULL;
	unsigned int n = 0;

	strcpy(exempt[n++], v->self);
	for (unsigned int i = 0; i < v->drbd.npeers; i++)
		if (fence_peer_in_sync(&v->drbd.peers[i]) &&
		    cib_node_name(v->nodes, v->drbd.peers[i].name, exempt[n]))
			n++;
	ban = fence_cib_new_ban(v->cib, &v->rsc, exempt, n);
	return pacemaker_create("constraints", ban, err);
}

/* Remove the ban, or only the exemption of NODE, provided that it still exempts HOLDER. */
static int remove_from_ban(const struct view *v, const char *holder, const char *node,
			   struct ferry_error *err)
{
	char xpath[FENCE_ID_SIZE + 2 * NAME_SIZE + 128];
	size_t n = (size_t)snprintf(xpath, sizeof xpath,
				    "//rsc_location[@id='%s'][rule/expression/@value='%s']",
				    v->rsc.ban_id, holder);

	if (node)
		snprintf(xpath + n, sizeof xpath - n, "/rule/expression[@value='%s']", node);
	return pacemaker_remove(xpath, err);
}

static int decide_and_act(struct view *v, const struct drbd_peer *peer, struct progress *p,
			  struct ferry_error *err)
{
	struct fence_facts f;
	int r = read_cib(v, err);

	if (r < 0)
		return r;
	r = find_peer_node(v, peer, err);
	if (r < 0)
		return r;
	r = gather(v, p, &f, err);
	if (r < 0)
		return r;
	p->decision = fence_decide(&f);
	if (p->decision.action == FENCE_DETACH)
		return drbd_fail_io(&v->drbd, deadline_never(), err);
	if (p->decision.action == FENCE_REQUEST) {
		p->grace = deadline_never();
		trace_event("fencing-requested", "%s", v->peer);
		return pacemaker_fence(v->peer, fence_cib_action(v->cib), FENCE_GRACE_S, err);
	}
	if (p->decision.action == FENCE_WRITE_BAN || p->decision.action == FENCE_RELEASE)
		fence_file_mark(v->opts->resource, FENCE_FILE_BANNED);
	if (p->decision.action != FENCE_WRITE_BAN)
		return 0;
	trace_event("banning", "%s: %s", v->peer, p->decision.reason);
	return f.ban == FENCE_BAN_NONE ? create_ban(v, err)
				       : remove_from_ban(v, v->self, v->peer, err);
}

static int fence_round(void *arg, void *reply, struct ferry_error *err)
{
	struct view v = { .opts = arg };
	struct progress *p = reply;
	const struct drbd_peer *peer;
	int r = read_drbd(&v, err);

	if (r < 0)
		return r;
	peer = find_connection(&v.drbd, v.opts->peer_node_id);
	if (!v.drbd.exists || (p->was_primary && v.drbd.role != DRBD_PRIMARY))
		return error_set(err, OCF_ERR_GENERIC, ECANCELED,
				 "the resource is demoted or down");
	p->was_primary = v.drbd.role == DRBD_PRIMARY;
	p->is_promotion = !p->was_primary;
	/* A promotion with DRBD 8.4 blocks the handshake, so check the peer's role too. */
	if (peer && peer->connected && peer->role != DRBD_ROLE_UNKNOWN)
		return error_set(err, OCF_ERR_GENERIC, ECANCELED, "the peer is connected");
	if (is_diskless_client(peer)) {
		p->decision = (struct fence_decision){ FENCE_RELEASE, "the peer has no disk" };
		return 0;
	}
	r = decide_and_act(&v, peer, p, err);
	if (r == 0 && p->decision.action == FENCE_WRITE_BAN)
		r = decide_and_act(&v, peer, p, err);
	return r;
}

int fence_peer(const struct fence_opts *opts, struct ferry_error *err)
{
	struct progress p = {
		.answer_s = ANSWER_MIN_S,
		.precedence = deadline_in(PRECEDENCE_MS),
		.grace = deadline_never(),
	};
	/* DRBD 8.4 calls the handler up to four times for one promotion. */
	bool retry = fence_file_is_recent(opts->resource, FENCE_FILE_TIMEOUT, RETRY_S);
	char logged[sizeof err->text] = "";

	for (;;) {
		struct ferry_error why = FERRY_ERROR_INIT;
		bool limited = !p.was_primary && !deadline_passed(opts->deadline);
		int r = bounded("querying the cluster", fence_round, (void *)opts, &p, sizeof p,
				limited ? opts->deadline : deadline_in(ROUND_MS), &why);
		const char *reason = r < 0 ? why.text : p.decision.reason;
		bool refused = r == -ENOENT || (r == 0 && p.decision.action == FENCE_REFUSE);

		if (r == 0 && p.decision.action == FENCE_RELEASE) {
			trace_event("peer-excluded", "%s", reason);
			log_info("%s: continuing without the peer: %s", opts->resource, reason);
			return 0;
		}
		if (r == -ECANCELED)
			return error_set(err, OCF_ERR_GENERIC, -r, "nothing to fence: %s", reason);
		if (strcmp(logged, reason) != 0) {
			snprintf(logged, sizeof logged, "%s", reason);
			trace_event("waiting", "%s", reason);
			log_warning("%s: cannot continue without the peer: %s", opts->resource,
				    reason);
		}
		if (p.is_promotion && refused)
			return error_set(err, OCF_ERR_GENERIC, EPERM, "promotion refused: %s",
					 reason);
		deadline_sleep(deadline_never(), PAUSE_MS);
		if (p.is_promotion && (retry || deadline_passed(opts->deadline))) {
			fence_file_mark(opts->resource, FENCE_FILE_TIMEOUT);
			return error_set(err, OCF_ERR_GENERIC, ETIMEDOUT, "promotion timed out: %s",
					 reason);
		}
	}
}

/* Whether DRBD lets this node write without a disconnected peer. */
static bool has_outdated_peer(const struct drbd_state *state)
{
	for (unsigned int i = 0; i < state->npeers; i++)
		if (!state->peers[i].connected && state->peers[i].nvolumes > 0 &&
		    state->peers[i].volumes[0].disk == DRBD_OUTDATED)
			return drbd_all_uptodate(state);
	return false;
}

/* Peers must be able to find this node by its host name, even while it is down. */
static int publish_hostname(const struct view *v, struct ferry_error *err)
{
	if (cib_node_of_host(v->nodes, v->opts->host))
		return 0;
	return cluster_set_node_attribute(v->self, CIB_HOSTNAME_ATTRIBUTE, v->opts->host,
					  deadline_never(), err);
}

static int update_ban(void *arg, void *reply, struct ferry_error *err)
{
	struct view v = { .opts = arg };
	const char *resource = v.opts->resource;
	enum fence_ban ban;
	int r = read_drbd(&v, err);

	(void)reply;
	if (r < 0)
		return r;
	r = read_cib(&v, err);
	if (r == -ENOENT) { /* no clone, so no ban */
		fence_file_mark(resource, FENCE_FILE_CLEAR);
		return 0;
	}
	if (r < 0)
		return r;
	ban = fence_cib_ban(v.constraints, &v.rsc, v.self, "");
	if (ban == FENCE_BAN_NONE && has_outdated_peer(&v.drbd) &&
	    fence_file_is_marked(resource, FENCE_FILE_BANNED)) {
		log_warning("%s: the ban on the outdated peer is missing from the CIB", resource);
		return is_quorate(&v) ? create_ban(&v, err) : 0;
	}
	if (ban == FENCE_BAN_PEER) {
		fence_file_mark(resource, FENCE_FILE_BANNED);
		if (!fence_may_unban(&v.drbd, fence_cib_nexempt(v.constraints, &v.rsc)))
			return 0;
		r = remove_from_ban(&v, v.self, NULL, err);
		if (r < 0)
			return r;
		trace_event("unbanned", "%s", v.rsc.ban_id);
		log_info("%s: all replicas are in sync; removed %s", resource, v.rsc.ban_id);
	}
	r = publish_hostname(&v, err);
	if (r == 0)
		fence_file_mark(resource, FENCE_FILE_CLEAR);
	return r;
}

int fence_update_ban(const struct fence_opts *opts, struct ferry_error *err)
{
	return bounded("updating the ban", update_ban, (void *)opts, NULL, 0, deadline_in(ROUND_MS),
		       err);
}

/* Call FN for each disconnected peer of STATE, until it fails. -ECANCELED if there is none. */
static int for_lost_peers(const struct fence_opts *opts, const struct drbd_state *state,
			  int (*fn)(const struct fence_opts *, struct ferry_error *),
			  struct ferry_error *err)
{
	struct fence_opts one = *opts;
	bool found = false;

	if (state->npeers == 0)
		return fn(opts, err);
	for (unsigned int i = 0; i < state->npeers; i++) {
		int r;

		if (state->peers[i].connected)
			continue;
		found = true;
		one.peer_node_id = state->peers[i].node_id;
		r = fn(&one, err);
		if (r < 0)
			return r;
	}
	return found ? 0 : error_set(err, OCF_ERR_GENERIC, ECANCELED, "all peers are connected");
}

/* ARG: the state for which the peers were excluded. It must still hold, and so must the ban. */
static int resume_io(void *arg, void *reply, struct ferry_error *err)
{
	const struct drbd_state *before = arg;
	const struct fence_opts opts = { .resource = before->resource };
	struct view v = { .opts = &opts };
	int r = read_drbd(&v, err);

	(void)reply;
	if (r < 0 || !fence_is_suspended(&v.drbd) || v.drbd.npeers != before->npeers ||
	    !fence_file_is_marked(opts.resource, FENCE_FILE_BANNED))
		return r;
	for (unsigned int i = 0; i < before->npeers; i++)
		if (v.drbd.peers[i].connected != before->peers[i].connected)
			return 0;
	return drbd_resume_io(&v.drbd, deadline_never(), err);
}

int fence_reconcile(const struct fence_opts *opts, struct ferry_error *err)
{
	struct drbd_state state;
	int r = drbd_get_state(opts->resource, opts->deadline, &state, err);

	if (r < 0)
		return r;
	if (!fence_is_suspended(&state))
		return fence_update_ban(opts, err);
	r = for_lost_peers(opts, &state, fence_peer, err);
	if (r < 0)
		return r;
	return bounded("resuming I/O", resume_io, &state, NULL, 0, deadline_in(ROUND_MS), err);
}

static int drop_ban_in_child(void *arg, void *reply, struct ferry_error *err)
{
	struct view v = { .opts = arg };
	struct fence_facts f = { .flags = 0 };
	const struct drbd_peer *peer;
	int r = read_drbd(&v, err);

	(void)reply;
	if (r < 0)
		return r;
	peer = find_connection(&v.drbd, v.opts->peer_node_id);
	if (is_diskless_client(peer))
		return 0;
	r = read_cib(&v, err);
	if (r < 0)
		return r;
	r = find_peer_node(&v, peer, err);
	if (r < 0)
		return r;
	if (!is_quorate(&v))
		return error_set(err, OCF_ERR_GENERIC, EPERM,
				 "this partition has no quorum; see ferry-fence(8), A LOST PEER");
	fence_cib_facts(v.cib, &v.rsc, v.self, v.peer, &f);
	if (f.node != FENCE_NODE_DOWN)
		return error_set(err, OCF_ERR_GENERIC, EPERM,
				 "%s is neither fenced nor shut down; see ferry-fence(8)", v.peer);
	return f.ban == FENCE_BAN_SELF ? remove_from_ban(&v, v.peer, NULL, err) : 0;
}

/* Check that the peer is down, and remove a ban that it has left behind. */
static int drop_ban(const struct fence_opts *opts, struct ferry_error *err)
{
	return bounded("querying the cluster", drop_ban_in_child, (void *)opts, NULL, 0,
		       opts->deadline, err);
}

int fence_outdate_peer(const struct fence_opts *opts, struct ferry_error *err)
{
	ferry_autoclose int override = fence_file_lock(opts->resource, FENCE_FILE_OVERRIDE);
	struct drbd_state state;
	int r;

	if (override < 0)
		return override;
	r = drbd_get_state(opts->resource, opts->deadline, &state, err);
	if (r < 0)
		return r;
	if (!state.exists || state.role != DRBD_SECONDARY ||
	    fence_local_state(&state) == FENCE_NO_DATA || drbd_fully_redundant(&state))
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "not a disconnected Secondary with Consistent or UpToDate disks; "
				 "see drbdadm status %s",
				 opts->resource);
	r = for_lost_peers(opts, &state, drop_ban, err);
	if (r < 0 || drbd_all_uptodate(&state))
		return r;
	/* Only a promotion makes DRBD call the handler, and record its answer. */
	r = drbd_primary(&state, opts->deadline, err);
	if (r < 0)
		return r;
	return drbd_secondary(&state, opts->deadline, err);
}

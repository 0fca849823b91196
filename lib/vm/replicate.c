/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/vm/replicate.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/catalog/command.h"
#include "lib/util/ringbuf.h"
#include "lib/util/run.h"
#include "lib/util/ocf.h"

#define COPIES_MAX 16
#define RECENT \
	(32 * 1024 * 1024) /* how far senders may lag behind before they must read from the disk \
			    */
#define ASK_MS 5000
#define SILENCE "5" /* seconds without a word from the peer, for one connection, ... */
#define PATIENCE \
	"30" /* ... and without progress, for all tries: the stop waits for it, and Pacemaker for \
		the stop */

struct copy {
	char node[NAME_SIZE];
	struct run_feed *sender;
};

struct copies {
	char domain[NAME_SIZE];
	struct copy to[COPIES_MAX];
	unsigned int n;
	uint64_t room;
	bool whole;
	struct recent *recent; /* the newest data, in memory; NULL: senders read it from the disk */
};

/* Start one sender. It learns from this node's ferryd where the peer's ferryd listens. */
static int begin_one(struct copies *c, const struct vm_ctx *v, const struct store *s,
		     const char *id, const char *node, struct ferry_error *e)
{
	char path[STORE_NAME_SIZE + NAME_SIZE + NONCE_SIZE], timeout[24], room[24];
	const char *const argv[] = { "ferry-xfer",
				     "send",
				     "--peer",
				     node,
				     "--file",
				     path,
				     "--area",
				     "checkpoint",
				     "--store",
				     s->path,
				     "--follow",
				     "--room",
				     room,
				     "--recent",
				     recent_path(c->recent),
				     "--silence",
				     SILENCE,
				     "--patience",
				     PATIENCE,
				     v->o->deadline.at == INT64_MAX ? NULL : "--timeout",
				     timeout,
				     NULL };
	struct copy *to = &c->to[c->n];
	int r;

	snprintf(path, sizeof path, "%s/%s.%s", s->path, v->domain, id);
	snprintf(room, sizeof room, "%" PRIu64, c->room);
	snprintf(timeout, sizeof timeout, "%d", deadline_poll_ms(v->o->deadline));
	r = run_feed_open(argv, &to->sender, e);
	if (r < 0)
		return r;
	snprintf(to->node, sizeof to->node, "%s", node);
	c->n++;
	return 0;
}

static void begin_to(struct copies *c, const struct vm_ctx *v, const struct store *s,
		     const char *id, const struct cluster_view *view, const char *node)
{
	struct ferry_error why = FERRY_ERROR_INIT;

	if (strcmp(node, v->o->node) == 0 || c->n == COPIES_MAX)
		return;
	if (!cluster_has(view, node))
		log_info("%s: no copy of its memory goes to %s, which is not in the cluster now",
			 v->domain, node);
	else if (begin_one(c, v, s, id, node, &why) < 0)
		log_warning("%s: no copy of its memory goes to %s: %s", v->domain, node, why.text);
}

/* The nodes that checkpoint_peers means, blank-separated; caller frees. NULL: out of memory. */
static char *nodes_of(const struct vm_ctx *v, const struct cluster_view *view)
{
	const bool by_disk = v->conf.nhosts > 0;
	const char(*all)[NAME_SIZE] = by_disk ? v->conf.hosts : view->nodes;
	const unsigned int n = by_disk ? v->conf.nhosts : view->nnodes;
	char *list, *end;

	if (strcmp(v->o->copies, COPIES_ALL) != 0)
		return strdup(v->o->copies);
	if (!by_disk && v->o->peers)
		return strdup(v->o->peers);
	list = end = calloc(n + 1, NAME_SIZE);
	for (unsigned int i = 0; list && i < n; i++)
		end += sprintf(end, "%s ", all[i]);
	return list;
}

/*
 * A peer that missed the start of this run still has checkpoints of earlier ones, and would need
 * room for the guest's memory twice. Only a guest that was allowed to run proves them stale.
 */
static void prune_peers(const struct vm_ctx *v)
{
	const struct ferry_deadline d = deadline_min(v->o->deadline, ASK_MS);
	const struct mark *mark = &v->info.mark;
	struct ferry_error why = FERRY_ERROR_INIT;

	if (mark->state != MARK_RUNNING || mark->epoch == 0)
		return;
	if (ferryd_run_forget(v->domain, mark->epoch - 1, d, &why) < 0)
		log_info("%s: cannot prune checkpoints on other nodes: %s", v->domain, why.text);
}

struct copies *copies_begin(const struct vm_ctx *v, const struct store *s, const char *id,
			    uint64_t room)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	ferry_autofree char *nodes = NULL;
	struct cluster_view view;
	struct copies *c;

	if (!v->o->copies || s->kind != STORE_DIRECTORY)
		return NULL;
	c = calloc(1, sizeof *c);
	if (c && cluster_look(deadline_min(v->o->deadline, ASK_MS), &view, &why) == 0)
		nodes = nodes_of(v, &view);
	if (!nodes) {
		log_warning("%s: no copies of its memory are made: %s", v->domain,
			    why.code ? why.text : "out of memory");
		free(c);
		return NULL;
	}
	snprintf(c->domain, sizeof c->domain, "%s", v->domain);
	c->room = room;
	prune_peers(v);
	if (recent_make(RECENT, &c->recent, &why) < 0)
		log_info("%s: %s", v->domain, why.text);
	error_clear(&why);
	for (const char *p = nodes; *(p += strspn(p, " ")); p += strcspn(p, " ")) {
		char node[NAME_SIZE];

		snprintf(node, sizeof node, "%.*s", (int)strcspn(p, " "), p);
		begin_to(c, v, s, id, &view, node);
	}
	if (c->n == 0)
		recent_close(take_ptr(c->recent));
	return c;
}

void copies_grown(void *copies, const void *buf, size_t len, uint64_t bytes)
{
	struct copies *c = copies;
	char line[24];

	if (c->recent)
		recent_put(c->recent, buf, len);
	snprintf(line, sizeof line, "%" PRIu64 "\n", bytes);
	for (unsigned int i = 0; i < c->n; i++)
		run_feed_tell(c->to[i].sender,
			      line); /* a sender that misses this line gets the next */
}

void copies_whole(struct copies *c, uint64_t bytes)
{
	char lines[32];

	if (!c)
		return;
	c->whole = true;
	snprintf(lines, sizeof lines, "%" PRIu64 "\nend\n", bytes);
	for (unsigned int i = 0; i < c->n; i++)
		run_feed_last(c->to[i].sender, lines);
}

void copies_end(struct copies *c, bool saved, struct ferry_deadline d)
{
	for (unsigned int i = 0; c && i < c->n; i++) {
		struct ferry_error why = FERRY_ERROR_INIT;
		struct run_result res = { .out = NULL };
		/* A guest that could not be saved stays paused until this is over, so do not wait
		 * then. */
		int r = run_feed_end(c->to[i].sender, saved ? d : deadline_in(0), &res, &why);
		bool there = c->whole && r == 0 && res.status == 0;

		if (saved && there)
			step("copied", "%s to %s", c->domain, c->to[i].node);
		else if (saved)
			log_warning("%s: its memory is saved here, but not on %s as well: %s",
				    c->domain, c->to[i].node, r < 0 ? why.text : res.err);
		else if (there)
			log_warning("%s: its memory could not be saved here, but there is a copy "
				    "on %s: it is out of date as soon as the guest runs on",
				    c->domain, c->to[i].node);
		else
			log_info("%s: its memory could not be saved here, so no copy of it is made "
				 "on %s",
				 c->domain, c->to[i].node);
		run_result_clear(&res);
	}
	if (c)
		recent_close(c->recent);
	free(c);
}

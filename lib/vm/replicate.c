/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/vm/replicate.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/catalog/command.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/ringbuf.h"
#include "lib/util/run.h"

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

struct replication {
	char domain[NAME_SIZE];
	struct copy to[COPIES_MAX];
	unsigned int n;
	uint64_t room;
	bool whole;
	struct ringbuf
		*recent; /* the newest data, in memory; NULL: senders read it from the disk */
};

/* Start one sender. It learns from this node's ferryd where the peer's ferryd listens. */
static int begin_one(struct replication *c, const struct vm_ctx *vm, const struct store *store,
		     const char *id, const char *node, struct ferry_error *err)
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
				     store->path,
				     "--follow",
				     "--max-size",
				     room,
				     "--ring-buffer",
				     ringbuf_path(c->recent),
				     "--idle-timeout",
				     SILENCE,
				     "--stall-timeout",
				     PATIENCE,
				     vm->opts->deadline.at == INT64_MAX ? NULL : "--timeout",
				     timeout,
				     NULL };
	struct copy *to = &c->to[c->n];
	int r;

	snprintf(path, sizeof path, "%s/%s.%s", store->path, vm->domain, id);
	snprintf(room, sizeof room, "%" PRIu64, c->room);
	snprintf(timeout, sizeof timeout, "%d", deadline_poll_ms(vm->opts->deadline));
	r = run_feed_open(argv, &to->sender, err);
	if (r < 0)
		return r;
	snprintf(to->node, sizeof to->node, "%s", node);
	c->n++;
	return 0;
}

static void begin_to(struct replication *c, const struct vm_ctx *vm, const struct store *store,
		     const char *id, const struct cluster_membership *view, const char *node)
{
	struct ferry_error why = FERRY_ERROR_INIT;

	if (strcmp(node, vm->opts->node) == 0 || c->n == COPIES_MAX)
		return;
	if (!cluster_has_node(view, node))
		log_info("%s: no copy of its memory goes to %s, which is not in the cluster now",
			 vm->domain, node);
	else if (begin_one(c, vm, store, id, node, &why) < 0)
		log_warning("%s: no copy of its memory goes to %s: %s", vm->domain, node, why.text);
}

/* The nodes that checkpoint_peers means, blank-separated; caller frees. NULL: out of memory. */
static char *nodes_of(const struct vm_ctx *vm, const struct cluster_membership *view)
{
	const bool by_disk = vm->conf.nhosts > 0;
	const char(*all)[NAME_SIZE] = by_disk ? vm->conf.hosts : view->nodes;
	const unsigned int n = by_disk ? vm->conf.nhosts : view->nnodes;
	char *list, *end;

	if (strcmp(vm->opts->copies, REPLICATE_ALL) != 0)
		return strdup(vm->opts->copies);
	if (!by_disk && vm->opts->peers)
		return strdup(vm->opts->peers);
	list = end = calloc(n + 1, NAME_SIZE);
	for (unsigned int i = 0; list && i < n; i++)
		end += sprintf(end, "%s ", all[i]);
	return list;
}

/*
 * A peer that missed the start of this run still has checkpoints of earlier ones, and would need
 * room for the guest's memory twice. Only a guest that was allowed to run proves them stale.
 */
static void prune_peers(const struct vm_ctx *vm)
{
	const struct ferry_deadline deadline = deadline_min(vm->opts->deadline, ASK_MS);
	const struct run_meta *meta = &vm->info.meta;
	struct ferry_error why = FERRY_ERROR_INIT;

	if (meta->state != RUN_META_RUNNING || meta->epoch == 0)
		return;
	if (ferryd_run_expire(vm->domain, meta->epoch - 1, deadline, &why) < 0)
		log_info("%s: cannot prune checkpoints on other nodes: %s", vm->domain, why.text);
}

struct replication *replicate_begin(const struct vm_ctx *vm, const struct store *store,
				    const char *id, uint64_t room)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	ferry_autofree char *nodes = NULL;
	struct cluster_membership view;
	struct replication *c;

	if (!vm->opts->copies || store->kind != STORE_DIRECTORY)
		return NULL;
	c = calloc(1, sizeof *c);
	if (c && cluster_get_membership(deadline_min(vm->opts->deadline, ASK_MS), &view, &why) == 0)
		nodes = nodes_of(vm, &view);
	if (!nodes) {
		log_warning("%s: no copies of its memory are made: %s", vm->domain,
			    why.code ? why.text : "out of memory");
		free(c);
		return NULL;
	}
	snprintf(c->domain, sizeof c->domain, "%s", vm->domain);
	c->room = room;
	prune_peers(vm);
	if (ringbuf_create(RECENT, &c->recent, &why) < 0)
		log_info("%s: %s", vm->domain, why.text);
	error_clear(&why);
	for (const char *p = nodes; *(p += strspn(p, " ")); p += strcspn(p, " ")) {
		char node[NAME_SIZE];

		snprintf(node, sizeof node, "%.*s", (int)strcspn(p, " "), p);
		begin_to(c, vm, store, id, &view, node);
	}
	if (c->n == 0)
		ringbuf_close(take_ptr(c->recent));
	return c;
}

void replicate_append(void *copies, const void *buf, size_t len, uint64_t bytes)
{
	struct replication *c = copies;
	char line[24];

	if (c->recent)
		ringbuf_put(c->recent, buf, len);
	snprintf(line, sizeof line, "%" PRIu64 "\n", bytes);
	for (unsigned int i = 0; i < c->n; i++)
		run_feed_send(c->to[i].sender,
			      line); /* a sender that misses this line gets the next */
}

void replicate_complete(struct replication *c, uint64_t bytes)
{
	char lines[32];

	if (!c)
		return;
	c->whole = true;
	snprintf(lines, sizeof lines, "%" PRIu64 "\nend\n", bytes);
	for (unsigned int i = 0; i < c->n; i++)
		run_feed_last(c->to[i].sender, lines);
}

void replicate_end(struct replication *c, bool saved, struct ferry_deadline deadline)
{
	for (unsigned int i = 0; c && i < c->n; i++) {
		struct ferry_error why = FERRY_ERROR_INIT;
		struct run_result res = { .out = NULL };
		/* A guest that could not be saved stays paused until this is over, so do not wait
		 * then. */
		int r = run_feed_end(c->to[i].sender, saved ? deadline : deadline_in(0), &res,
				     &why);
		bool there = c->whole && r == 0 && res.status == 0;

		if (saved && there)
			trace_event("replicated", "%s to %s", c->domain, c->to[i].node);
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
		ringbuf_close(c->recent);
	free(c);
}

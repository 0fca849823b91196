/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Replicating a checkpoint to other nodes while it is written. */
#include "lib/vm/replicate.h"

#include <glib.h>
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

#define REPLICAS_MAX 16
#define QUERY_TIMEOUT_MS 5000

/* How far senders may lag behind before they must read from the disk. */
#define RINGBUF_SIZE (32 * 1024 * 1024)

/* Per connection, and across retries. Short, because the stop waits for the senders. */
#define IDLE_TIMEOUT_S "5"
#define STALL_TIMEOUT_S "30"

struct replica {
	char node[NAME_SIZE];
	struct run_feed *sender;
};

struct replication {
	char domain[NAME_SIZE];
	struct replica replicas[REPLICAS_MAX];
	unsigned int nreplicas;
	uint64_t max_size;
	bool complete;
	struct ringbuf *ringbuf; /* the newest data; if NULL, senders read it from the disk */
};

/* The sender gets NODE's address from the local ferryd. */
static int start_sender(struct replication *repl, const struct vm_ctx *vm,
			const struct store *store, const char *id, const char *node,
			struct ferry_error *err)
{
	char path[STORE_NAME_SIZE + NAME_SIZE + NONCE_SIZE], timeout[24], max_size[24];
	/* clang-format off */
	const char *const argv[] = {
		"ferry-xfer", "send",
		"--peer", node,
		"--file", path,
		"--area", "checkpoint",
		"--store", store->path,
		"--follow",
		"--max-size", max_size,
		"--ring-buffer", ringbuf_path(repl->ringbuf),
		"--idle-timeout", IDLE_TIMEOUT_S,
		"--stall-timeout", STALL_TIMEOUT_S,
		vm->opts->deadline.at == INT64_MAX ? NULL : "--timeout", timeout,
		NULL
	};
	/* clang-format on */
	struct replica *replica = &repl->replicas[repl->nreplicas];
	int r;

	snprintf(path, sizeof path, "%s/%s.%s", store->path, vm->domain, id);
	snprintf(max_size, sizeof max_size, "%" PRIu64, repl->max_size);
	snprintf(timeout, sizeof timeout, "%d", deadline_poll_ms(vm->opts->deadline));
	r = run_feed_open(argv, &replica->sender, err);
	if (r < 0)
		return r;
	g_strlcpy(replica->node, node, sizeof replica->node);
	repl->nreplicas++;
	return 0;
}

/* Expand checkpoint_peers. The result may contain empty strings; free it with g_strfreev(). */
static char **target_nodes(const struct vm_ctx *vm, const struct cluster_membership *members)
{
	const bool on_drbd = vm->conf.nhosts > 0;
	const unsigned int n = on_drbd ? vm->conf.nhosts : members->nnodes;
	char **nodes;

	if (strcmp(vm->opts->checkpoint_peers, REPLICATE_ALL) != 0)
		return g_strsplit(vm->opts->checkpoint_peers, " ", 0);
	if (!on_drbd && vm->opts->peers)
		return g_strsplit(vm->opts->peers, " ", 0);
	nodes = g_new0(char *, n + 1);
	for (unsigned int i = 0; i < n; i++)
		nodes[i] = g_strdup(on_drbd ? vm->conf.hosts[i] : members->nodes[i]);
	return nodes;
}

/*
 * A peer that missed the start of this epoch still has older checkpoints, and would need twice the
 * space. Only a guest that has been resumed proves them stale.
 */
static void expire_old_replicas(const struct vm_ctx *vm)
{
	const struct ferry_deadline deadline = deadline_min(vm->opts->deadline, QUERY_TIMEOUT_MS);
	const struct run_meta *meta = &vm->info.meta;
	struct ferry_error err = FERRY_ERROR_INIT;

	if (meta->state != RUN_META_RUNNING || meta->epoch == 0)
		return;
	if (ferryd_run_expire(vm->domain, meta->epoch - 1, deadline, &err) < 0)
		log_info("%s: cannot prune checkpoints on other nodes: %s", vm->domain, err.text);
}

struct replication *replicate_begin(const struct vm_ctx *vm, const struct store *store,
				    const char *id, uint64_t max_size)
{
	const struct ferry_deadline deadline = deadline_min(vm->opts->deadline, QUERY_TIMEOUT_MS);
	struct ferry_error err = FERRY_ERROR_INIT;
	g_auto(GStrv) nodes = NULL;
	struct cluster_membership members;
	struct replication *repl;

	if (!vm->opts->checkpoint_peers || store->kind != STORE_DIRECTORY)
		return NULL;
	if (cluster_get_membership(deadline, &members, &err) < 0) {
		log_warning("%s: cannot replicate the checkpoint: %s", vm->domain, err.text);
		return NULL;
	}
	expire_old_replicas(vm);

	repl = g_new0(struct replication, 1);
	g_strlcpy(repl->domain, vm->domain, sizeof repl->domain);
	repl->max_size = max_size;
	if (ringbuf_create(RINGBUF_SIZE, &repl->ringbuf, &err) < 0)
		log_info("%s: %s", vm->domain, err.text);

	nodes = target_nodes(vm, &members);
	for (size_t i = 0; nodes[i] && repl->nreplicas < REPLICAS_MAX; i++) {
		const char *node = nodes[i];

		if (!node[0] || strcmp(node, vm->opts->node) == 0)
			continue;
		error_clear(&err);
		if (!cluster_has_node(&members, node))
			log_info("%s: not replicating to %s, which is not in the cluster",
				 vm->domain, node);
		else if (start_sender(repl, vm, store, id, node, &err) < 0)
			log_warning("%s: cannot replicate to %s: %s", vm->domain, node, err.text);
	}
	if (repl->nreplicas == 0)
		ringbuf_close(take_ptr(repl->ringbuf));
	return repl;
}

void replicate_append(void *arg, const void *buf, size_t len, uint64_t bytes)
{
	struct replication *repl = arg;
	char line[24];

	if (repl->ringbuf)
		ringbuf_put(repl->ringbuf, buf, len);
	/* A sender that misses this line catches up with the next. */
	snprintf(line, sizeof line, "%" PRIu64 "\n", bytes);
	for (unsigned int i = 0; i < repl->nreplicas; i++)
		run_feed_send(repl->replicas[i].sender, line);
}

void replicate_complete(struct replication *repl, uint64_t bytes)
{
	char lines[32];

	if (!repl)
		return;
	repl->complete = true;
	snprintf(lines, sizeof lines, "%" PRIu64 "\nend\n", bytes);
	for (unsigned int i = 0; i < repl->nreplicas; i++)
		run_feed_last(repl->replicas[i].sender, lines);
}

static void finish_sender(const struct replication *repl, const struct replica *replica, bool saved,
			  struct ferry_deadline deadline)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	ferry_cleanup(run_result_clear) struct run_result result = { 0 };
	/* After a failed save the guest is still paused, so do not wait. */
	int r = run_feed_end(replica->sender, saved ? deadline : deadline_in(0), &result, &err);
	const bool replicated = repl->complete && r == 0 && result.status == 0;

	if (saved && replicated)
		trace_event("replicated", "%s to %s", repl->domain, replica->node);
	else if (saved)
		log_warning("%s: checkpoint saved, but not replicated to %s: %s", repl->domain,
			    replica->node, r < 0 ? err.text : result.err);
	else if (replicated)
		log_warning("%s: save failed, but there is a replica on %s; it becomes stale when "
			    "the guest resumes",
			    repl->domain, replica->node);
	else
		log_info("%s: save failed; cancelled replication to %s", repl->domain,
			 replica->node);
}

void replicate_end(struct replication *repl, bool saved, struct ferry_deadline deadline)
{
	if (!repl)
		return;
	for (unsigned int i = 0; i < repl->nreplicas; i++)
		finish_sender(repl, &repl->replicas[i], saved, deadline);
	ringbuf_close(repl->ringbuf);
	g_free(repl);
}

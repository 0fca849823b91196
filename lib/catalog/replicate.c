/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Replicating a checkpoint to other nodes while it is written. */
#include "lib/catalog/replicate.h"

#include <glib.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ringbuf.h"
#include "lib/util/run.h"
#include "lib/util/store_name.h"

#define REPLICAS_MAX 16

/* How far senders may lag behind before they must read from the disk. */
#define RINGBUF_SIZE (32 * 1024 * 1024)

/*
 * The first applies to one connection, the second across retries. Both are short, because the stop
 * waits for the senders.
 */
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
	bool complete;
	struct ringbuf *ringbuf; /* the newest data; if NULL, senders read it from the disk */
};

/* The sender gets NODE's address from the local ferryd. */
static int start_sender(struct replication *repl, const struct replicate_opts *opts,
			const char *node, struct ferry_error *err)
{
	char path[STORE_NAME_SIZE + NAME_SIZE + NONCE_SIZE], timeout[24], max_size[24];
	/* clang-format off */
	const char *const argv[] = {
		"ferry-xfer", "send",
		"--peer", node,
		"--file", path,
		"--area", "checkpoint",
		"--store", opts->dir,
		"--follow",
		"--max-size", max_size,
		"--ring-buffer", ringbuf_path(repl->ringbuf),
		"--idle-timeout", IDLE_TIMEOUT_S,
		"--stall-timeout", STALL_TIMEOUT_S,
		opts->deadline.at == INT64_MAX ? NULL : "--timeout", timeout,
		NULL
	};
	/* clang-format on */
	struct replica *replica = &repl->replicas[repl->nreplicas];
	int r;

	snprintf(path, sizeof path, "%s/%s.%s", opts->dir, opts->domain, opts->id);
	snprintf(max_size, sizeof max_size, "%" PRIu64, opts->max_size);
	snprintf(timeout, sizeof timeout, "%d", deadline_poll_ms(opts->deadline));
	r = run_feed_open(argv, &replica->sender, err);
	if (r < 0)
		return r;
	g_strlcpy(replica->node, node, sizeof replica->node);
	repl->nreplicas++;
	return 0;
}

struct replication *replicate_begin(const struct replicate_opts *opts)
{
	struct replication *repl = g_new0(struct replication, 1);
	struct ferry_error err = FERRY_ERROR_INIT;

	g_strlcpy(repl->domain, opts->domain, sizeof repl->domain);
	if (ringbuf_create(RINGBUF_SIZE, &repl->ringbuf, &err) < 0)
		log_info("%s: %s", opts->domain, err.text);

	for (size_t i = 0; opts->nodes[i] && repl->nreplicas < REPLICAS_MAX; i++) {
		const char *node = opts->nodes[i];

		if (!node[0] || strcmp(node, opts->local_node) == 0)
			continue;
		error_clear(&err);
		if (!cluster_has_node(opts->members, node))
			log_info("%s: not replicating to %s, which is not in the cluster",
				 opts->domain, node);
		else if (start_sender(repl, opts, node, &err) < 0)
			log_warning("%s: cannot replicate to %s: %s", opts->domain, node, err.text);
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

/* Wait for a sender and log its outcome. Returns whether the replica is complete. */
static bool finish_sender(const struct replication *repl, const struct replica *replica, bool saved,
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
	return replicated;
}

unsigned int replicate_end(struct replication *repl, bool saved, struct ferry_deadline deadline)
{
	unsigned int complete = 0;

	if (!repl)
		return 0;
	for (unsigned int i = 0; i < repl->nreplicas; i++)
		complete += finish_sender(repl, &repl->replicas[i], saved, deadline);
	ringbuf_close(repl->ringbuf);
	g_free(repl);
	return complete;
}

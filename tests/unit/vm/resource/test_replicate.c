/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checkpoint replication with mock senders: target nodes, and the log for each outcome. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/ringbuf.h"
#include "lib/util/run.h"
#include "lib/vm/resource/replicate.h"

int __wrap_cluster_get_membership(struct ferry_deadline deadline,
				  struct cluster_membership *ret_members, struct ferry_error *err);
int __wrap_run_feed_open(const char *const argv[], struct run_feed **ret_feed,
			 struct ferry_error *err);
bool __wrap_run_feed_send(struct run_feed *feed, const char *line);
void __wrap_run_feed_last(struct run_feed *feed, const char *line);
int __wrap_run_feed_end(struct run_feed *feed, struct ferry_deadline deadline,
			struct run_result *ret_result, struct ferry_error *err);

static char logged[1024], last_lines[64];
static int end_result, status;
static bool waited;
static struct ringbuf *sender_ringbuf;

static void capture_log(void *arg, enum log_level level, const char *line)
{
	(void)arg;
	(void)level;
	strcat(logged, line);
}

static void capture_trace(void *arg, const char *name, const char *detail)
{
	(void)arg;
	strcat(logged, name);
	strcat(logged, " ");
	strcat(logged, detail);
}

int __wrap_cluster_get_membership(struct ferry_deadline deadline,
				  struct cluster_membership *ret_members, struct ferry_error *err)
{
	(void)deadline;
	(void)err;
	*ret_members = (struct cluster_membership){ .quorate = true,
						    .nnodes = 2,
						    .nodes = { "node1", "node2" } };
	return 0;
}

int __wrap_run_feed_open(const char *const argv[], struct run_feed **ret_feed,
			 struct ferry_error *err)
{
	(void)err;
	assert_string_equal(argv[0], "ferry-xfer");
	while (strcmp(*argv, "--ring-buffer") != 0)
		argv++;
	assert_int_equal(ringbuf_open(argv[1], &sender_ringbuf, NULL), 0);
	*ret_feed = NULL;
	return 0;
}

bool __wrap_run_feed_send(struct run_feed *feed, const char *line)
{
	(void)feed;
	(void)line;
	return true;
}

void __wrap_run_feed_last(struct run_feed *feed, const char *line)
{
	(void)feed;
	strcpy(last_lines, line);
}

int __wrap_run_feed_end(struct run_feed *feed, struct ferry_deadline deadline,
			struct run_result *ret_result, struct ferry_error *err)
{
	(void)feed;
	waited = deadline.at == INT64_MAX;
	*ret_result = (struct run_result){ .status = status, .err = "sender error" };
	return end_result < 0 ? error_set(err, OCF_ERR_GENERIC, -end_result, "took too long") : 0;
}

static void test_outcome_messages(void **state)
{
	static const struct {
		bool complete, saved;
		int end_result, status;
		const char *message;
	} rows[] = {
		{ true, true, 0, 0, "replicated vm1 to node2" },
		{ true, true, 0, 1, "saved, but not replicated to node2: sender error" },
		{ true, true, -ETIMEDOUT, 0, "saved, but not replicated to node2: took too long" },
		/* The checkpoint was complete, but was deleted because the domain survived. */
		{ true, false, -ETIMEDOUT, 0, "save failed; cancelled replication to node2" },
		{ true, false, 0, 0, "save failed, but there is a replica on node2" },
		{ false, false, -ETIMEDOUT, 0, "save failed; cancelled replication" },
		{ false, false, 0, 1, "save failed; cancelled replication" },
	};
	static const struct vm_opts opts = { .node = "node1",
					     .checkpoint_peers = "node2 node3",
					     .deadline = { INT64_MAX } };
	static const struct vm_ctx vm = { .opts = &opts, .domain = "vm1" };
	const struct store store = { STORE_DIRECTORY, "/srv/memory" };
	static const char data[4096] = "the memory of a guest";
	char got[4090];

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		struct replication *repl;

		logged[0] = last_lines[0] = '\0';
		end_result = rows[i].end_result;
		status = rows[i].status;
		repl = vm_replicate_begin(&vm, &store, "0123456789abcdef0123456789abcdef", 1 << 20);
		assert_non_null(repl);
		assert_non_null(strstr(logged, "node3, which is not in the cluster"));
		logged[0] = '\0';
		replicate_append(repl, data, sizeof data, sizeof data);
		assert_true(ringbuf_get(sender_ringbuf, got, sizeof got, sizeof data - sizeof got));
		assert_memory_equal(got, data + sizeof data - sizeof got, sizeof got);
		ringbuf_close(sender_ringbuf);
		if (rows[i].complete)
			replicate_complete(repl, 4096);
		replicate_end(repl, rows[i].saved, deadline_never());
		assert_string_equal(last_lines, rows[i].complete ? "4096\nend\n" : "");
		if (!strstr(logged, rows[i].message))
			fail_msg("row %zu: \"%s\", not \"%s\"", i, logged, rows[i].message);
		/* A guest that could not be saved is not kept waiting. */
		assert_int_equal(waited, rows[i].saved);
	}
}

static void test_target_nodes(void **state)
{
	static const struct {
		const char *checkpoint_peers, *peers, *offline;
		unsigned int nhosts;
	} rows[] = {
		{ " node2  node5 ", "node4", "node5", 3 },
		{ REPLICATE_ALL, NULL, "node3", 3 },
		{ REPLICATE_ALL, "node1 node2 node4", "node4", 0 },
		{ REPLICATE_ALL, NULL, NULL, 0 },
	};
	const struct store store = { STORE_DIRECTORY, "/srv/memory" };

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		const struct vm_opts opts = { .node = "node1",
					      .checkpoint_peers = rows[i].checkpoint_peers,
					      .peers = rows[i].peers,
					      .deadline = { INT64_MAX } };
		const struct vm_ctx vm = { .opts = &opts,
					   .domain = "vm1",
					   .conf = { .nhosts = rows[i].nhosts,
						     .hosts = { "node1", "node2", "node3" } } };
		struct replication *repl;

		logged[0] = '\0';
		end_result = status = 0;
		repl = vm_replicate_begin(&vm, &store, "0123456789abcdef0123456789abcdef", 1 << 20);
		assert_non_null(repl);
		ringbuf_close(sender_ringbuf);
		if (rows[i].offline)
			assert_non_null(strstr(logged, rows[i].offline));
		else
			assert_string_equal(logged, "");
		logged[0] = '\0';
		replicate_complete(repl, 4096);
		replicate_end(repl, true, deadline_never());
		assert_string_equal(logged, "replicated vm1 to node2");
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(test_outcome_messages),
					    cmocka_unit_test(test_target_nodes) };

	log_set_sink(capture_log, NULL);
	trace_set_sink(capture_trace, NULL);
	return cmocka_run_group_tests_name("replicate", tests, NULL, NULL);
}

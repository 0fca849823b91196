/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the log says of the copies of saved memory, however the save and the sender end. The senders
 * are played. */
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
#include "lib/vm/replicate.h"

int __wrap_cluster_get_membership(struct ferry_deadline d, struct cluster_membership *ret_view,
				  struct ferry_error *e);
int __wrap_run_feed_open(const char *const argv[], struct run_feed **ret_f, struct ferry_error *e);
bool __wrap_run_feed_send(struct run_feed *f, const char *line);
void __wrap_run_feed_last(struct run_feed *f, const char *line);
int __wrap_run_feed_end(struct run_feed *f, struct ferry_deadline d, struct run_result *ret_result,
			struct ferry_error *e);

static char said[1024], told[64];
static int end, status;
static bool waited;
static struct ringbuf *shared; /* as the sender has it */

static void note(void *arg, enum log_level level, const char *line)
{
	(void)arg;
	(void)level;
	strcat(said, line);
}

static void note_step(void *arg, const char *name, const char *detail)
{
	(void)arg;
	strcat(said, name);
	strcat(said, " ");
	strcat(said, detail);
}

int __wrap_cluster_get_membership(struct ferry_deadline d, struct cluster_membership *ret_view,
				  struct ferry_error *e)
{
	(void)d;
	(void)e;
	*ret_view = (struct cluster_membership){ .quorate = true,
						 .nnodes = 2,
						 .nodes = { "node1", "node2" } };
	return 0;
}

int __wrap_run_feed_open(const char *const argv[], struct run_feed **ret_f, struct ferry_error *e)
{
	(void)e;
	assert_string_equal(argv[0], "ferry-xfer");
	while (strcmp(*argv, "--ring-buffer") != 0)
		argv++;
	assert_int_equal(ringbuf_open(argv[1], &shared, NULL), 0);
	*ret_f = NULL;
	return 0;
}

bool __wrap_run_feed_send(struct run_feed *f, const char *line)
{
	(void)f;
	(void)line;
	return true;
}

void __wrap_run_feed_last(struct run_feed *f, const char *line)
{
	(void)f;
	strcpy(told, line);
}

int __wrap_run_feed_end(struct run_feed *f, struct ferry_deadline d, struct run_result *ret_result,
			struct ferry_error *e)
{
	(void)f;
	waited = d.at == INT64_MAX;
	*ret_result = (struct run_result){ .status = status, .err = "its own words" };
	return end < 0 ? error_set(e, OCF_ERR_GENERIC, -end, "took too long") : 0;
}

static void test_words(void **state)
{
	static const struct {
		bool exists, saved;
		int end, status;
		const char *words;
	} rows[] = {
		{ true, true, 0, 0, "replicated vm1 to node2" },
		{ true, true, 0, 1, "saved here, but not on node2 as well: its own words" },
		{ true, true, -ETIMEDOUT, 0,
		  "saved here, but not on node2 as well: took too long" },
		/* It existed, and then libvirt did not end the guest: it was taken away again. */
		{ true, false, -ETIMEDOUT, 0,
		  "could not be saved here, so no copy of it is made on node2" },
		{ true, false, 0, 0, "could not be saved here, but there is a copy on node2" },
		{ false, false, -ETIMEDOUT, 0, "could not be saved here, so no copy" },
		{ false, false, 0, 1, "could not be saved here, so no copy" },
	};
	static const struct vm_opts o = { .node = "node1",
					  .copies = "node2 node3",
					  .deadline = { INT64_MAX } };
	static const struct vm_ctx v = { .opts = &o, .domain = "vm1" };
	const struct store s = { STORE_DIRECTORY, "/srv/memory" };
	static const char data[4096] = "the memory of a guest";
	char got[4090];

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		struct replication *c;

		said[0] = told[0] = '\0';
		end = rows[i].end;
		status = rows[i].status;
		c = replicate_begin(&v, &s, "0123456789abcdef0123456789abcdef", 1 << 20);
		assert_non_null(c);
		assert_non_null(strstr(said, "node3, which is not in the cluster"));
		said[0] = '\0';
		replicate_append(c, data, sizeof data, sizeof data);
		assert_true(ringbuf_get(shared, got, sizeof got, sizeof data - sizeof got));
		assert_memory_equal(got, data + sizeof data - sizeof got, sizeof got);
		ringbuf_close(shared);
		if (rows[i].exists)
			replicate_complete(c, 4096);
		replicate_end(c, rows[i].saved, deadline_never());
		assert_string_equal(told, rows[i].exists ? "4096\nend\n" : "");
		if (!strstr(said, rows[i].words))
			fail_msg("row %zu: \"%s\", not \"%s\"", i, said, rows[i].words);
		/* A guest that could not be saved is not kept waiting. */
		assert_int_equal(waited, rows[i].saved);
	}
}

static void test_to_whom(void **state)
{
	static const struct {
		const char *copies, *peers,
			*away; /* node2 is in the cluster, so that one has its copy */
		unsigned int nhosts;
	} rows[] = {
		{ " node2  node5 ", "node4", "node5", 3 },
		{ REPLICATE_ALL, NULL, "node3", 3 },
		{ REPLICATE_ALL, "node1 node2 node4", "node4", 0 },
		{ REPLICATE_ALL, NULL, NULL, 0 },
	};
	const struct store s = { STORE_DIRECTORY, "/srv/memory" };

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		const struct vm_opts o = { .node = "node1",
					   .copies = rows[i].copies,
					   .peers = rows[i].peers,
					   .deadline = { INT64_MAX } };
		const struct vm_ctx v = { .opts = &o,
					  .domain = "vm1",
					  .conf = { .nhosts = rows[i].nhosts,
						    .hosts = { "node1", "node2", "node3" } } };
		struct replication *c;

		said[0] = '\0';
		end = status = 0;
		c = replicate_begin(&v, &s, "0123456789abcdef0123456789abcdef", 1 << 20);
		assert_non_null(c);
		ringbuf_close(shared);
		if (rows[i].away)
			assert_non_null(strstr(said, rows[i].away));
		else
			assert_string_equal(said, "");
		said[0] = '\0';
		replicate_complete(c, 4096);
		replicate_end(c, true, deadline_never());
		assert_string_equal(said, "replicated vm1 to node2");
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(test_words),
					    cmocka_unit_test(test_to_whom) };

	log_set_sink(note, NULL);
	trace_set_sink(note_step, NULL);
	return cmocka_run_group_tests_name("copies", tests, NULL, NULL);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The writer of a growing file aborts while the sender prepares ASK. The results of source_wait()
 * are scripted to hit that moment.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/transfer/send.h"
#include "lib/transfer/state.h"

int64_t __wrap_source_wait(struct source *source, uint64_t offset, size_t len, int64_t wait_ms);

static const int64_t *next_result;

int64_t __wrap_source_wait(struct source *source, uint64_t offset, size_t len, int64_t wait_ms)
{
	(void)source;
	(void)offset;
	(void)len;
	(void)wait_ms;
	return *next_result++;
}

static void test_writer_aborts_during_query(void **state)
{
	static const int64_t results[] = { FRAME_CHUNK, 0, -ECANCELED, -ECANCELED };
	const struct frame_request request = { .stripes = 1 };
	struct ferry_error err = FERRY_ERROR_INIT;
	struct ratelimit ratelimit = { .rate = 0 };
	_Atomic uint64_t done = 0, kept = 0;
	struct source source;
	struct table table;
	struct send_job job = { .source = &source,
				.table = &table,
				.stripes = 1,
				.resume = true,
				.compress = COMPRESS_NONE,
				.ratelimit = &ratelimit,
				.done = &done,
				.kept = &kept };
	struct channel *channel;
	struct buffer buffer = { .chunk = NULL };
	int fds[2], file = memfd_create("file", MFD_CLOEXEC), sender = SENDER_IDLE;

	(void)state;
	next_result = results;
	assert_int_equal(ftruncate(file, 4 * FRAME_CHUNK), 0);
	assert_int_equal(source_from_fd(file, "file", true, &source, &err), 0);
	assert_int_equal(table_create(NULL, &request, FRAME_SIZE_UNKNOWN, &table, NULL, &err), 0);
	assert_int_equal(buffer_init(&buffer, &err), 0);
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds), 0);
	assert_int_equal(channel_open(fds[0],
				      &(struct channel_opts){ .idle_timeout_ms = 1000,
							      .deadline = deadline_never() },
				      &channel, &err),
			 0);
	assert_int_equal(send_chunks(channel, &sender, &job, &buffer, &err), -ECANCELED);
	assert_string_equal(err.text, "file: aborted by its writer");
	channel_close(channel);
	close(fds[1]);
	buffer_free(&buffer);
	table_remove(&table);
	source_close(&source);
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(test_writer_aborts_during_query) };

	return cmocka_run_group_tests_name("send", tests, NULL, NULL);
}

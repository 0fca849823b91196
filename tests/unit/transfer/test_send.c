/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A file that still grows, and is given up by who writes it just when the receiver is asked what it
 * has. How far the file is, is played. */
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

int64_t __wrap_source_ready(struct source *s, uint64_t off, size_t len, int64_t wait_ms);

static const int64_t *next;

int64_t __wrap_source_ready(struct source *s, uint64_t off, size_t len, int64_t wait_ms)
{
	(void)s;
	(void)off;
	(void)len;
	(void)wait_ms;
	return *next++;
}

static void test_given_up(void **state)
{
	static const int64_t ready[] = { FRAME_CHUNK, 0, -ECANCELED, -ECANCELED };
	const struct frame_request want = { .shares = 1 };
	struct ferry_error e = FERRY_ERROR_INIT;
	struct ratelimit pace = { .rate = 0 };
	_Atomic uint64_t done = 0, kept = 0;
	struct source source;
	struct table table;
	struct work w = { .source = &source,
			  .table = &table,
			  .shares = 1,
			  .ask = true,
			  .squeeze = COMPRESS_NONE,
			  .pace = &pace,
			  .done = &done,
			  .kept = &kept };
	struct channel *c;
	struct buffer room = { .chunk = NULL };
	int ends[2], file = memfd_create("file", MFD_CLOEXEC), sender = SENDER_IDLE;

	(void)state;
	next = ready;
	assert_int_equal(ftruncate(file, 4 * FRAME_CHUNK), 0);
	assert_int_equal(source_take(file, "file", true, &source, &e), 0);
	assert_int_equal(table_create(NULL, &want, FRAME_SIZE_UNKNOWN, &table, NULL, &e), 0);
	assert_int_equal(buffer_init(&room, &e), 0);
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
	assert_int_equal(channel_open(ends[0],
				      &(struct channel_opts){ .idle_timeout_ms = 1000,
							      .deadline = deadline_never() },
				      &c, &e),
			 0);
	assert_int_equal(send_part(c, &sender, &w, &room, &e), -ECANCELED);
	assert_string_equal(e.text, "file was given up by who writes it");
	channel_close(c);
	close(ends[1]);
	buffer_free(&room);
	table_close(&table, true);
	source_close(&source);
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(test_given_up) };

	return cmocka_run_group_tests_name("send", tests, NULL, NULL);
}

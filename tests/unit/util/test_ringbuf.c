/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The newest bytes of a file, shared: what is there is right, what is not is told, also while it is
 * overwritten. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/transfer/source.h"
#include "lib/util/ringbuf.h"

#define ROOM 65536
#define PIECE 12288 /* its end is never that of the room */
#define ROUNDS 20000

static bool no_memory;

int __real_fallocate(int fd, int mode, off_t off, off_t len);
int __wrap_fallocate(int fd, int mode, off_t off, off_t len);

int __wrap_fallocate(int fd, int mode, off_t off, off_t len)
{
	if (!no_memory)
		return __real_fallocate(fd, mode, off, len);
	errno = ENOSPC;
	return -1;
}

/* Each eight bytes of the file are their own place in it. */
static void make(unsigned char *buf, size_t len, uint64_t off)
{
	for (size_t i = 0; i < len; i += 8) {
		uint64_t at = off + i;

		memcpy(buf + i, &at, 8);
	}
}

static bool right(const unsigned char *buf, size_t len, uint64_t off)
{
	uint64_t at;

	for (size_t i = 0; i < len; i += 8) {
		memcpy(&at, buf + i, 8);
		if (at != off + i)
			return false;
	}
	return true;
}

static struct ringbuf *made(void)
{
	struct ferry_error e = FERRY_ERROR_INIT;
	struct ringbuf *r;

	if (ringbuf_create(ROOM, &r, &e) < 0)
		fail_msg("%s", e.text);
	return r;
}

static struct ringbuf *opened(const char *path)
{
	struct ferry_error e = FERRY_ERROR_INIT;
	struct ringbuf *r;

	if (ringbuf_open(path, &r, &e) < 0)
		fail_msg("%s", e.text);
	return r;
}

static void test_window(void **state)
{
	static unsigned char buf[2 * ROOM];
	struct ringbuf *w = made(), *r = opened(ringbuf_path(w)), *none;
	uint64_t end = 0;

	(void)state;
	assert_false(ringbuf_get(r, buf, 8, 0));
	for (int i = 0; i < 20; i++) {
		uint64_t begin = end + PIECE > ROOM ? end + PIECE - ROOM : 0;

		make(buf, PIECE, end);
		ringbuf_put(w, buf, PIECE);
		end += PIECE;
		assert_true(ringbuf_get(r, buf, (size_t)(end - begin), begin) &&
			    right(buf, (size_t)(end - begin), begin));
		assert_true(ringbuf_get(r, buf, 4096, end - 4096) && right(buf, 4096, end - 4096));
		assert_false(ringbuf_get(r, buf, 16, end - 8));
		assert_true(begin == 0 || !ringbuf_get(r, buf, 16, begin - 8));
	}
	/* More than there is room for leaves nothing, and what comes next is at its place. */
	ringbuf_put(w, buf, ROOM + 8);
	end += ROOM + 8;
	assert_false(ringbuf_get(r, buf, 8, end - 8));
	make(buf, PIECE, end);
	ringbuf_put(w, buf, PIECE);
	assert_true(ringbuf_get(r, buf, PIECE, end) && right(buf, PIECE, end));
	ringbuf_close(w);
	assert_true(ringbuf_get(r, buf, PIECE, end));
	ringbuf_close(r);
	ringbuf_close(NULL);
	assert_string_equal(ringbuf_path(NULL), "");
	assert_true(ringbuf_open("/proc/self/exe", &none, NULL) < 0);
	assert_true(ringbuf_open("/dev/null", &none, NULL) < 0);
}

/* Before a byte is put there. */
static void test_no_memory(void **state)
{
	struct ringbuf *r;

	(void)state;
	no_memory = true;
	assert_int_equal(ringbuf_create(ROOM, &r, NULL), -ENOSPC);
	no_memory = false;
}

static _Atomic uint64_t written;

static void *write_on(void *arg)
{
	static unsigned char buf[PIECE];

	while (written < ROUNDS) {
		make(buf, PIECE, written * PIECE);
		ringbuf_put(arg, buf, PIECE);
		written++;
	}
	return NULL;
}

static void test_overwritten(void **state)
{
	static unsigned char buf[PIECE];
	struct ringbuf *w = made(), *r = opened(ringbuf_path(w));
	uint64_t late = 0;
	pthread_t thread;

	(void)state;
	assert_int_equal(pthread_create(&thread, NULL, write_on, w), 0);
	while (written < ROUNDS) {
		uint64_t now = written, piece = now > late ? now - late : 0;

		if (ringbuf_get(r, buf, PIECE, piece * PIECE) && !right(buf, PIECE, piece * PIECE))
			fail_msg("piece %llu was overwritten while it was read",
				 (unsigned long long)piece);
		late = (late + 1) % 7; /* some of them are just going */
	}
	pthread_join(thread, NULL);
	assert_true(ringbuf_get(r, buf, PIECE, (ROUNDS - 1) * PIECE) &&
		    right(buf, PIECE, (ROUNDS - 1) * PIECE));
	ringbuf_close(r);
	ringbuf_close(w);
}

/* Who sends a file that grows has it from there, and what is gone from the file. */
static void test_source(void **state)
{
	char path[] = "/tmp/ferry-test-recent.XXXXXX";
	static unsigned char buf[2 * ROOM], got[PIECE];
	struct ringbuf *w = made();
	struct source s;
	int fd = mkstemp(path);

	(void)state;
	memset(buf, 'f', sizeof buf);
	assert_int_equal(write(fd, buf, sizeof buf), sizeof buf);
	close(fd);
	memset(buf, 'm', sizeof buf);
	for (int i = 0; i < 8; i++)
		ringbuf_put(w, buf, sizeof buf / 8);
	assert_int_equal(source_open(path, true, &s, NULL), 0);
	source_use_ringbuf(&s, w);
	assert_int_equal(source_read(&s, got, PIECE, ROOM, NULL), 0);
	assert_memory_equal(got, buf, PIECE);
	assert_int_equal(source_read(&s, got, PIECE, 0, NULL), 0);
	assert_int_equal(got[0], 'f');
	assert_int_equal(got[PIECE - 1], 'f');
	source_close(&s);
	ringbuf_close(w);
	unlink(path);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_window),
		cmocka_unit_test(test_no_memory),
		cmocka_unit_test(test_overwritten),
		cmocka_unit_test(test_source),
	};

	return cmocka_run_group_tests_name("recent", tests, NULL, NULL);
}

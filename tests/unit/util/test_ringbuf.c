/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The ring buffer returns correct data or none, even while it is being overwritten. */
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

#define CAPACITY 65536
#define CHUNK 12288 /* does not divide CAPACITY */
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

/* Each 64-bit word holds its own file offset. */
static void fill_pattern(unsigned char *buf, size_t len, uint64_t off)
{
	for (size_t i = 0; i < len; i += 8) {
		uint64_t offset = off + i;

		memcpy(buf + i, &offset, 8);
	}
}

static bool has_pattern(const unsigned char *buf, size_t len, uint64_t off)
{
	uint64_t offset;

	for (size_t i = 0; i < len; i += 8) {
		memcpy(&offset, buf + i, 8);
		if (offset != off + i)
			return false;
	}
	return true;
}

static struct ringbuf *create_ring(void)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct ringbuf *ring;

	if (ringbuf_create(CAPACITY, &ring, &err) < 0)
		fail_msg("%s", err.text);
	return ring;
}

static struct ringbuf *open_ring(const char *path)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct ringbuf *ring;

	if (ringbuf_open(path, &ring, &err) < 0)
		fail_msg("%s", err.text);
	return ring;
}

static void test_window(void **state)
{
	static unsigned char buf[2 * CAPACITY];
	struct ringbuf *writer = create_ring(), *ring = open_ring(ringbuf_path(writer)), *invalid;
	uint64_t end = 0;

	(void)state;
	assert_false(ringbuf_get(ring, buf, 8, 0));
	for (int i = 0; i < 20; i++) {
		uint64_t begin = end + CHUNK > CAPACITY ? end + CHUNK - CAPACITY : 0;

		fill_pattern(buf, CHUNK, end);
		ringbuf_put(writer, buf, CHUNK);
		end += CHUNK;
		assert_true(ringbuf_get(ring, buf, (size_t)(end - begin), begin) &&
			    has_pattern(buf, (size_t)(end - begin), begin));
		assert_true(ringbuf_get(ring, buf, 4096, end - 4096) &&
			    has_pattern(buf, 4096, end - 4096));
		assert_false(ringbuf_get(ring, buf, 16, end - 8));
		assert_true(begin == 0 || !ringbuf_get(ring, buf, 16, begin - 8));
	}
	/* An oversized write empties the buffer, but offsets stay correct. */
	ringbuf_put(writer, buf, CAPACITY + 8);
	end += CAPACITY + 8;
	assert_false(ringbuf_get(ring, buf, 8, end - 8));
	fill_pattern(buf, CHUNK, end);
	ringbuf_put(writer, buf, CHUNK);
	assert_true(ringbuf_get(ring, buf, CHUNK, end) && has_pattern(buf, CHUNK, end));
	ringbuf_close(writer);
	assert_true(ringbuf_get(ring, buf, CHUNK, end));
	ringbuf_close(ring);
	ringbuf_close(NULL);
	assert_string_equal(ringbuf_path(NULL), "");
	assert_true(ringbuf_open("/proc/self/exe", &invalid, NULL) < 0);
	assert_true(ringbuf_open("/dev/null", &invalid, NULL) < 0);
}

/* A lack of memory is reported at creation, not at the first write. */
static void test_no_memory(void **state)
{
	struct ringbuf *ring;

	(void)state;
	no_memory = true;
	assert_int_equal(ringbuf_create(CAPACITY, &ring, NULL), -ENOSPC);
	no_memory = false;
}

static _Atomic uint64_t written;

static void *writer_thread(void *arg)
{
	static unsigned char buf[CHUNK];

	while (written < ROUNDS) {
		fill_pattern(buf, CHUNK, written * CHUNK);
		ringbuf_put(arg, buf, CHUNK);
		written++;
	}
	return NULL;
}

static void test_overwritten(void **state)
{
	static unsigned char buf[CHUNK];
	struct ringbuf *writer = create_ring(), *ring = open_ring(ringbuf_path(writer));
	uint64_t lag = 0;
	pthread_t thread;

	(void)state;
	assert_int_equal(pthread_create(&thread, NULL, writer_thread, writer), 0);
	while (written < ROUNDS) {
		uint64_t now = written, chunk = now > lag ? now - lag : 0;

		if (ringbuf_get(ring, buf, CHUNK, chunk * CHUNK) &&
		    !has_pattern(buf, CHUNK, chunk * CHUNK))
			fail_msg("chunk %llu was overwritten while it was read",
				 (unsigned long long)chunk);
		lag = (lag + 1) % 7; /* includes chunks that are being overwritten */
	}
	pthread_join(thread, NULL);
	assert_true(ringbuf_get(ring, buf, CHUNK, (ROUNDS - 1) * CHUNK) &&
		    has_pattern(buf, CHUNK, (ROUNDS - 1) * CHUNK));
	ringbuf_close(ring);
	ringbuf_close(writer);
}

/* A transfer reads recent data from the buffer, and older data from the file. */
static void test_source(void **state)
{
	char path[] = "/tmp/ferry-test-ringbuf.XXXXXX";
	static unsigned char buf[2 * CAPACITY], got[CHUNK];
	struct ringbuf *writer = create_ring();
	struct source source;
	int fd = mkstemp(path);

	(void)state;
	memset(buf, 'f', sizeof buf);
	assert_int_equal(write(fd, buf, sizeof buf), sizeof buf);
	close(fd);
	memset(buf, 'm', sizeof buf);
	for (int i = 0; i < 8; i++)
		ringbuf_put(writer, buf, sizeof buf / 8);
	assert_int_equal(source_open(path, true, &source, NULL), 0);
	source_use_ringbuf(&source, writer);
	assert_int_equal(source_read(&source, got, CHUNK, CAPACITY, NULL), 0);
	assert_memory_equal(got, buf, CHUNK);
	assert_int_equal(source_read(&source, got, CHUNK, 0, NULL), 0);
	assert_int_equal(got[0], 'f');
	assert_int_equal(got[CHUNK - 1], 'f');
	source_close(&source);
	ringbuf_close(writer);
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

	return cmocka_run_group_tests_name("ringbuf", tests, NULL, NULL);
}

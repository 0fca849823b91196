/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Images survive a round trip through a store, and a failed save leaves nothing behind. */
#include <errno.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/checkpoint/image.h"
#include "lib/util/deadline.h"
#include "tests/unit/checkpoint/checkpoints.h"

#define VOLUME_BYTES (64 << 20)

/* ---- pthread_create() failure injection ---- */

static int threads_left = -1; /* -1: unlimited */

int __real_pthread_create(pthread_t *t, const pthread_attr_t *a, void *(*fn)(void *), void *arg);
int __wrap_pthread_create(pthread_t *t, const pthread_attr_t *a, void *(*fn)(void *), void *arg);

int __wrap_pthread_create(pthread_t *t, const pthread_attr_t *a, void *(*fn)(void *), void *arg)
{
	if (threads_left == 0)
		return EAGAIN;
	if (threads_left > 0)
		threads_left--;
	return __real_pthread_create(t, a, fn, arg);
}

/* ---- image source and sink ---- */

/* Alternating, unaligned runs of zeros, text and random data. */
struct source {
	uint64_t size, offset;
	uint64_t fail_at; /* offset at which to fail; 0: never */
	size_t max_read; /* bytes per read */
};

static unsigned char byte_at(uint64_t offset)
{
	uint64_t piece = offset / 700001, x = offset * 0x9e3779b97f4a7c15ULL;

	if (piece % 3 == 0)
		return 0;
	if (piece % 3 == 1)
		return (unsigned char)('a' + offset / 100 % 26);
	x ^= x >> 29;
	x *= 0xbf58476d1ce4e5b9ULL;
	return (unsigned char)(x >> 40);
}

static ssize_t source_read(void *arg, void *buf, size_t len, struct ferry_error *err)
{
	struct source *source = arg;
	unsigned char *p = buf;
	size_t n = len < source->max_read ? len : source->max_read;

	if (source->fail_at && source->offset >= source->fail_at)
		return error_set(err, 1, EPIPE, "the guest is gone");
	if (n > source->size - source->offset)
		n = (size_t)(source->size - source->offset);
	for (size_t i = 0; i < n; i++)
		p[i] = byte_at(source->offset + i);
	source->offset += n;
	return (ssize_t)n;
}

struct sink {
	uint64_t offset;
	uint64_t fail_at; /* offset at which to fail; 0: never */
};

static int sink_write(void *arg, const void *buf, size_t len)
{
	struct sink *sink = arg;
	const unsigned char *p = buf;

	if (sink->fail_at && sink->offset + len >= sink->fail_at)
		return -EPIPE;
	for (size_t i = 0; i < len; i++)
		if (p[i] != byte_at(sink->offset + i))
			return -EILSEQ;
	sink->offset += len;
	return 0;
}

/* The caller clears *ret_manifest. */
static int save(const struct store *store, struct source source, bool compress,
		unsigned int threads, struct manifest *ret_manifest, struct ferry_error *err)
{
	struct image_source src = { source_read, &source };
	struct image_opts opts = { .compress = compress, .threads = threads };
	struct manifest manifest = ck_manifest("vm1", ID_A, 3);
	struct store_writer *writer = NULL;
	int r = store_begin(store, "vm1", ID_A, 1 << 20, &writer, err);

	if (r < 0)
		return r;
	r = image_pack(&src, &opts, writer, &manifest, err);
	if (r < 0)
		store_abort(writer);
	else
		r = store_commit(writer, &manifest, err);
	if (r == 0)
		*ret_manifest = manifest;
	else
		manifest_clear(&manifest);
	return r;
}

static void round_trip(const struct store *store, uint64_t size, size_t max_read, bool compress,
		       unsigned int threads)
{
	struct source source = { .size = size, .max_read = max_read };
	struct sink sink = { 0, 0 };
	struct ferry_error err = FERRY_ERROR_INIT;
	struct manifest manifest, found;

	if (save(store, source, compress, threads, &manifest, &err) < 0)
		fail_msg("%s", err.text);
	assert_true(manifest.image_bytes == size);
	if (compress && size > (5 << 20))
		assert_true(manifest.stored_bytes < size * 7 / 10);
	assert_int_equal(store_find(store, "vm1", NULL, &found, &err), 0);
	assert_true(found.whole == manifest.whole && found.nchunks == manifest.nchunks);
	if (store_read(store, &found, NULL, sink_write, &sink, &err) < 0)
		fail_msg("%s", err.text);
	assert_true(sink.offset == size);
	assert_int_equal(store_read(store, &found, NULL, NULL, NULL, NULL), 0);
	manifest_clear(&found);
	manifest_clear(&manifest);
	assert_int_equal(store_remove(store, "vm1", ID_A, NULL), 0);
	assert_int_equal(store_find(store, "vm1", NULL, &found, NULL), -ENOENT);
}

static void test_round_trips(void **state)
{
	static const uint64_t sizes[] = {
		1, 4096, CHUNK_BYTES - 1, CHUNK_BYTES, CHUNK_BYTES + 1, 13 * CHUNK_BYTES + 12345
	};
	struct store store = ck_directory();

	(void)state;
	for (int kind = 0; kind < 2; kind++) {
		if (kind == 1)
			store = ck_fresh_volume(VOLUME_BYTES);
		for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++)
			for (int compress = 0; compress < 2; compress++)
				round_trip(&store, sizes[i], i % 2 ? 65536 : 100003, compress,
					   (unsigned int)i % 4);
		if (kind == 0)
			assert_int_equal(ck_files(), 0);
	}
	round_trip(&store, 7 << 20, SIZE_MAX, true, 100);
}

static void assert_store_empty(const struct store *store)
{
	struct manifest manifest;

	assert_int_equal(store_find(store, "vm1", NULL, &manifest, NULL), -ENOENT);
	if (store->kind == STORE_DIRECTORY)
		assert_int_equal(ck_files(), 0);
}

static void test_source_fails(void **state)
{
	static const uint64_t points[] = { 1, 70000, CHUNK_BYTES, 3 * CHUNK_BYTES + 5,
					   12 * CHUNK_BYTES };
	struct store stores[] = { ck_directory(), ck_fresh_volume(VOLUME_BYTES) };

	(void)state;
	for (int kind = 0; kind < 2; kind++) {
		struct ferry_error err = FERRY_ERROR_INIT;
		struct source source = { .size = 13 * CHUNK_BYTES, .max_read = 65536 };
		struct manifest manifest;

		for (size_t i = 0; i < sizeof points / sizeof *points; i++) {
			source.fail_at = points[i];
			error_clear(&err);
			assert_int_equal(save(&stores[kind], source, i % 2, (unsigned int)i % 3,
					      &manifest, &err),
					 -EPIPE);
			assert_string_equal(err.text, "the guest is gone");
			assert_store_empty(&stores[kind]);
		}
		source.size = source.fail_at = 0;
		error_clear(&err);
		assert_int_equal(save(&stores[kind], source, true, 0, &manifest, &err), -ENODATA);
		assert_store_empty(&stores[kind]);
	}
}

/* A full store stops the save, although the source is endless. */
static void test_store_full(void **state)
{
	struct store store = ck_fresh_volume(6 << 20);
	struct source source = { .size = UINT64_MAX, .max_read = 65536 };
	struct ferry_error err = FERRY_ERROR_INIT;
	struct manifest manifest;

	(void)state;
	for (unsigned int threads = 0; threads < 4; threads++) {
		error_clear(&err);
		assert_int_equal(save(&store, source, threads % 2, threads, &manifest, &err),
				 -ENOSPC);
		assert_non_null(strstr(err.text, "not enough space"));
		assert_store_empty(&store);
	}
}

static void test_sink_fails(void **state)
{
	struct store stores[] = { ck_directory(), ck_fresh_volume(VOLUME_BYTES) };
	struct source source = { .size = 13 * CHUNK_BYTES + 1, .max_read = 65536 };

	(void)state;
	for (int kind = 0; kind < 2; kind++) {
		struct ferry_error err = FERRY_ERROR_INIT;
		struct manifest manifest;

		assert_int_equal(save(&stores[kind], source, true, 2, &manifest, &err), 0);
		for (uint64_t offset = 1; offset < source.size; offset += 5 * CHUNK_BYTES) {
			struct sink sink = { 0, offset };

			error_clear(&err);
			assert_int_equal(store_read(&stores[kind], &manifest, NULL, sink_write,
						    &sink, &err),
					 -EPIPE);
			assert_non_null(strstr(err.text, "cannot deliver image"));
		}
		manifest_clear(&manifest);
		assert_int_equal(store_prune(&stores[kind], "vm1", &err), 0);
		assert_store_empty(&stores[kind]);
	}
}

static void test_no_threads(void **state)
{
	struct store store = ck_directory();
	struct source source = { .size = 5 * CHUNK_BYTES, .max_read = 65536 };
	struct ferry_error err = FERRY_ERROR_INIT;
	struct sink sink = { 0, 0 };
	struct manifest manifest;

	(void)state;
	for (int limit = 0; limit < 2; limit++) {
		threads_left = limit;
		error_clear(&err);
		assert_int_equal(save(&store, source, true, 4, &manifest, &err), -EAGAIN);
		assert_non_null(strstr(err.text, "thread"));
		assert_store_empty(&store);
	}
	threads_left = 2; /* a reader and one worker are enough */
	assert_int_equal(save(&store, source, true, 4, &manifest, &err), 0);
	threads_left = 0;
	error_clear(&err);
	assert_int_equal(store_read(&store, &manifest, NULL, sink_write, &sink, &err), -EAGAIN);
	threads_left = -1;
	assert_int_equal(store_read(&store, &manifest, NULL, sink_write, &sink, NULL), 0);
	manifest_clear(&manifest);
	assert_int_equal(store_remove(&store, "vm1", ID_A, NULL), 0);
}

/* Corrupt each chunk in turn: the error names it, and no bad data is delivered. */
static void test_damaged(void **state)
{
	struct store stores[] = { ck_directory(), ck_fresh_volume(VOLUME_BYTES) };
	struct source source = { .size = 5 * CHUNK_BYTES + 7, .max_read = 65536 };
	char data[256];

	(void)state;
	snprintf(data, sizeof data, "%s/vm1.%s.ram", ck_dir, ID_A);
	for (int kind = 0; kind < 2; kind++) {
		const char *path = kind ? ck_volume : data;
		off_t offset = kind ? 1 << 20 : 0;
		struct ferry_error err = FERRY_ERROR_INIT;
		struct manifest manifest;

		assert_int_equal(save(&stores[kind], source, true, 2, &manifest, &err), 0);
		for (size_t i = 0; i < manifest.nchunks; i++) {
			struct sink sink = { 0, 0 };
			char expected[32];

			if (manifest.chunks[i].stored == 0)
				continue;
			ck_flip(path, offset + manifest.chunks[i].stored / 2, 0x10);
			error_clear(&err);
			assert_int_equal(store_read(&stores[kind], &manifest, NULL, sink_write,
						    &sink, &err),
					 -EBADMSG);
			snprintf(expected, sizeof expected, "chunk %zu ", i);
			assert_non_null(strstr(err.text, expected));
			assert_true(sink.offset <= i * CHUNK_BYTES);
			ck_flip(path, offset + manifest.chunks[i].stored / 2, 0x10);
			offset += (off_t)manifest_padded(manifest.chunks[i].stored);
		}
		/* On an image checksum mismatch, the last chunk is withheld. */
		struct sink sink = { 0, 0 };

		manifest.whole ^= 1;
		error_clear(&err);
		assert_int_equal(store_read(&stores[kind], &manifest, NULL, sink_write, &sink,
					    &err),
				 -EBADMSG);
		assert_true(sink.offset == 5 * CHUNK_BYTES);
		assert_non_null(strstr(err.text, "image checksum mismatch"));
		manifest.whole ^= 1;
		manifest.stored_bytes++; /* inconsistent manifest */
		assert_int_equal(store_read(&stores[kind], &manifest, NULL, sink_write, &sink,
					    NULL),
				 -EINVAL);
		manifest_clear(&manifest);
		assert_int_equal(store_remove(&stores[kind], "vm1", ID_A, NULL), 0);
	}
}

/* Only the upper bound of the rate is checked: the lower depends on the machine. */
static void test_bandwidth(void **state)
{
	struct store store = ck_directory();
	struct source source = { .size = 8 << 20, .max_read = SIZE_MAX };
	struct image_source src = { source_read, &source };
	struct image_opts opts = { .bandwidth_mib = 40 };
	struct manifest manifest = ck_manifest("vm1", ID_A, 3);
	struct store_writer *writer = NULL;
	int64_t start_ms;

	(void)state;
	assert_int_equal(store_begin(&store, "vm1", ID_A, 0, &writer, NULL), 0);
	start_ms = now_ms();
	assert_int_equal(image_pack(&src, &opts, writer, &manifest, NULL), 0);
	assert_true(now_ms() - start_ms >= 8 * 1000 / 40 - 2);
	store_abort(writer);
	manifest_clear(&manifest);
	assert_int_equal(ck_files(), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_round_trips), cmocka_unit_test(test_source_fails),
		cmocka_unit_test(test_store_full),  cmocka_unit_test(test_sink_fails),
		cmocka_unit_test(test_no_threads),  cmocka_unit_test(test_damaged),
		cmocka_unit_test(test_bandwidth),
	};

	return cmocka_run_group_tests_name("image", tests, ck_setup, ck_teardown);
}

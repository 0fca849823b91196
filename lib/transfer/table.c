/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Digest tables in shared memory. */
#include "lib/transfer/table.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/secret.h"
#include "lib/util/xxh3.h"

#define MAGIC 0x6665727279746231ULL
#define HEADER_SIZE 4096

_Static_assert(FRAME_TOKEN_LEN == NONCE_LEN, "a token is a nonce");

_Static_assert(sizeof(struct table_header) <= HEADER_SIZE, "the header must fit in one page");

static uint64_t capacity_for(uint64_t size)
{
	return (size == FRAME_SIZE_UNKNOWN ? FRAME_SIZE_MAX : size) / FRAME_CHUNK + 1;
}

static int map_table(struct table *table, int fd, uint64_t chunks, struct ferry_error *err)
{
	size_t length = HEADER_SIZE + (size_t)chunks * sizeof *table->digests;
	void *mapping = mmap(NULL, length, PROT_READ | PROT_WRITE,
			     MAP_SHARED | MAP_NORESERVE | (fd < 0 ? MAP_ANONYMOUS : 0), fd, 0);

	if (mapping == MAP_FAILED)
		return error_errno(err, errno, "cannot map digest table");
	table->header = mapping;
	table->digests = (_Atomic uint64_t *)((unsigned char *)mapping + HEADER_SIZE);
	table->chunks = chunks;
	table->length = length;
	return 0;
}

/*
 * Lock and size a new table file. If SIZE is known, allocate all of it now: writing to the mapping
 * would raise SIGBUS on a full tmpfs.
 */
static int init_file(int fd, uint64_t size)
{
	off_t length = HEADER_SIZE + (off_t)(capacity_for(size) * sizeof(uint64_t));

	if (flock(fd, LOCK_SH) < 0 || ftruncate(fd, length) < 0)
		return -errno;
	return -posix_fallocate(fd, 0, size == FRAME_SIZE_UNKNOWN ? HEADER_SIZE : length);
}

/* Returns a descriptor or -errno. */
static int create_file(const char *run_dir, const char *path, uint64_t size)
{
	ferry_autoclose int fd = -1;
	int r = io_make_dirs(run_dir, 0700);

	if (r < 0)
		return r;
	fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd < 0)
		return -errno;
	r = init_file(fd, size);
	if (r < 0) {
		unlink(path);
		return r;
	}
	return take_fd(&fd);
}

int table_create(const char *run_dir, const struct frame_request *request, uint64_t size,
		 struct table *ret_table, char ret_token[FRAME_TOKEN_LEN + 1],
		 struct ferry_error *err)
{
	ferry_autoclose int fd = -1;
	struct table table = { .header = NULL };
	int r;

	if (run_dir) {
		r = nonce_generate(ret_token, err);
		if (r < 0)
			return r;
		snprintf(table.path, sizeof table.path, "%s/%s", run_dir, ret_token);
		fd = create_file(run_dir, table.path, size);
		if (fd < 0)
			return error_errno(err, -fd, "cannot create digest table in %s", run_dir);
	}
	r = map_table(&table, fd, capacity_for(size), err);
	if (r < 0) {
		if (fd >= 0)
			unlink(table.path);
		return r;
	}

	table.fd = take_fd(&fd);
	table.header->size = size;
	table.header->end = FRAME_SIZE_UNKNOWN;
	table.header->request = *request;
	table.header->magic = MAGIC;
	*ret_table = table;
	return 0;
}

int table_open(const char *run_dir, const char *token, struct table *ret_table,
	       struct ferry_error *err)
{
	ferry_autoclose int fd = -1;
	struct table table = { .header = NULL };
	struct stat st;
	int r;

	snprintf(table.path, sizeof table.path, "%s/%s", run_dir, token);
	fd = open(table.path, O_RDWR | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0 || flock(fd, LOCK_SH | LOCK_NB) < 0 || fstat(fd, &st) < 0 ||
	    st.st_size <= HEADER_SIZE)
		return error_fail(err, ENOENT, "cannot join: transfer has ended");
	r = map_table(&table, fd, (uint64_t)(st.st_size - HEADER_SIZE) / sizeof *table.digests,
		      err);
	if (r < 0)
		return r;

	table.fd = take_fd(&fd);
	if (table.header->magic != MAGIC) {
		table_close(&table);
		return error_fail(err, EBADMSG, "%s is not a digest table", table.path);
	}
	*ret_table = table;
	return 0;
}

void table_close(struct table *table)
{
	if (!table->header)
		return;
	munmap(table->header, table->length);
	cleanup_close(&table->fd);
	table->header = NULL;
}

void table_remove(struct table *table)
{
	if (table->header && table->path[0])
		unlink(table->path);
	table_close(table);
}

static void free_hash_state(XXH3_state_t **state)
{
	XXH3_freeState(*state);
}

int table_digest(const struct table *table, uint64_t size, unsigned int stripe,
		 unsigned int stripes, uint64_t *ret_digest)
{
	ferry_cleanup(free_hash_state) XXH3_state_t *state = XXH3_createState();
	uint64_t chunks = (size + FRAME_CHUNK - 1) / FRAME_CHUNK;

	if (chunks > table->chunks)
		return -ENODATA;
	if (!state)
		return -ENOMEM;

	XXH3_64bits_reset(state);
	for (uint64_t i = 0; i < chunks; i++) {
		uint64_t digest = table->digests[i];
		unsigned char encoded[8];

		if (i / TABLE_BATCH % stripes != stripe)
			continue;
		if (digest == DIGEST_MISSING)
			return -ENODATA;
		frame_encode_u64(encoded, digest);
		XXH3_64bits_update(state, encoded, sizeof encoded);
	}
	*ret_digest = XXH3_64bits_digest(state);
	return 0;
}

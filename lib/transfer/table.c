/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/transfer/table.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/util/xxh3.h"

#define MAGIC 0x6665727279746231ULL
#define HEAD_ROOM 4096

_Static_assert(sizeof(struct table_head) <= HEAD_ROOM, "the head of a table has one page");

static uint64_t chunks_of(uint64_t size)
{
	return (size == FRAME_SIZE_UNKNOWN ? FRAME_SIZE_MAX : size) / FRAME_CHUNK + 1;
}

static int map(struct table *t, int fd, uint64_t chunks, struct ferry_error *err)
{
	size_t length = HEAD_ROOM + (size_t)chunks * sizeof *t->digests;
	void *p = mmap(NULL, length, PROT_READ | PROT_WRITE,
		       MAP_SHARED | MAP_NORESERVE | (fd < 0 ? MAP_ANONYMOUS : 0), fd, 0);

	if (p == MAP_FAILED)
		return error_set(err, OCF_ERR_GENERIC, errno,
				 "no memory for the table of a transfer: %s", strerror(errno));
	t->head = p;
	t->digests = (_Atomic uint64_t *)((unsigned char *)p + HEAD_ROOM);
	t->chunks = chunks;
	t->length = length;
	return 0;
}

static int make_token(char token[FRAME_TOKEN_LEN + 1], struct ferry_error *err)
{
	unsigned char random[FRAME_TOKEN_LEN / 2];

	if (getrandom(random, sizeof random, 0) != (ssize_t)sizeof random)
		return error_set(err, OCF_ERR_GENERIC, EIO, "no random numbers");
	for (size_t i = 0; i < sizeof random; i++)
		snprintf(token + 2 * i, 3, "%02x", random[i]);
	return 0;
}

/* If the size is known, space is allocated at once: on a full tmpfs a signal would kill whoever
 * writes to the mapping. */
static int make_file(struct table *t, const char *run, const char *token, uint64_t size,
		     int *ret_fd, struct ferry_error *err)
{
	ferry_autoclose int fd = -1;
	off_t length = HEAD_ROOM + (off_t)(chunks_of(size) * sizeof *t->digests);
	int r = io_make_dirs(run, 0700);

	if (r == 0) {
		snprintf(t->path, sizeof t->path, "%s/%s", run, token);
		fd = open(t->path, O_RDWR | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
		r = fd < 0 || flock(fd, LOCK_SH) < 0 ? -errno : 0;
	}
	if (r == 0 && ftruncate(fd, length) < 0)
		r = -errno;
	if (r == 0)
		r = -posix_fallocate(fd, 0, size == FRAME_SIZE_UNKNOWN ? HEAD_ROOM : length);
	if (r < 0) {
		if (fd >= 0)
			unlink(t->path);
		return error_set(err, OCF_ERR_GENERIC, -r,
				 "no table of a transfer can be made in %s: %s", run, strerror(-r));
	}
	*ret_fd = take_fd(&fd);
	return 0;
}

int table_create(const char *run, const struct frame_request *w, uint64_t size, struct table *ret_t,
		 char ret_token[FRAME_TOKEN_LEN + 1], struct ferry_error *err)
{
	ferry_autoclose int fd = -1;
	struct table t = { .head = NULL };
	int r = run ? make_token(ret_token, err) : 0;

	if (r == 0 && run)
		r = make_file(&t, run, ret_token, size, &fd, err);
	if (r == 0)
		r = map(&t, fd, chunks_of(size), err);
	if (r < 0) {
		if (fd >= 0)
			unlink(t.path);
		return r;
	}
	t.fd = take_fd(&fd);
	t.head->size = size;
	t.head->end = FRAME_SIZE_UNKNOWN;
	t.head->want = *w;
	t.head->magic = MAGIC;
	*ret_t = t;
	return 0;
}

int table_open(const char *run, const char *token, struct table *ret_t, struct ferry_error *err)
{
	ferry_autoclose int fd = -1;
	struct table t = { .head = NULL };
	struct stat st;
	int r;

	snprintf(t.path, sizeof t.path, "%s/%s", run, token);
	fd = open(t.path, O_RDWR | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0 || flock(fd, LOCK_SH | LOCK_NB) < 0 || fstat(fd, &st) < 0 ||
	    st.st_size <= HEAD_ROOM)
		return error_set(err, OCF_ERR_GENERIC, ENOENT,
				 "the transfer that this connection belongs to is over");
	r = map(&t, fd, (uint64_t)(st.st_size - HEAD_ROOM) / sizeof *t.digests, err);
	t.fd = take_fd(&fd);
	if (r < 0)
		close(t.fd);
	if (r == 0 && t.head->magic != MAGIC) {
		table_close(&t, false);
		return error_set(err, OCF_ERR_GENERIC, EBADMSG, "%s is no table of a transfer",
				 t.path);
	}
	if (r == 0)
		*ret_t = t;
	return r;
}

void table_close(struct table *t, bool gone)
{
	if (!t->head)
		return;
	if (gone && t->path[0])
		unlink(t->path);
	munmap(t->head, t->length);
	if (t->fd >= 0)
		close(t->fd);
	t->head = NULL;
}

int table_digest(const struct table *t, uint64_t size, unsigned int share, unsigned int shares,
		 uint64_t *ret_digest)
{
	uint64_t chunks = (size + FRAME_CHUNK - 1) / FRAME_CHUNK;
	XXH3_state_t *state = XXH3_createState();
	int r = state ? 0 : -ENOMEM;

	if (r == 0)
		XXH3_64bits_reset(state);
	if (chunks > t->chunks)
		r = -ENODATA;
	for (uint64_t i = 0; r == 0 && i < chunks; i++) {
		uint64_t digest = t->digests[i];
		unsigned char out[8];

		if (i / TABLE_RUN % shares != share)
			continue;
		if (digest == DIGEST_MISSING)
			r = -ENODATA;
		frame_put_u64(out, digest);
		XXH3_64bits_update(state, out, sizeof out);
	}
	if (r == 0)
		*ret_digest = XXH3_64bits_digest(state);
	XXH3_freeState(state);
	return r;
}

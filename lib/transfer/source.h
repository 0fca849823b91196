/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What to send: a file, a block device, or a file that is still growing. Several threads may read
 * it at once.
 */
#pragma once

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

#include "lib/util/error.h"
#include "lib/util/ringbuf.h"

struct source {
	int fd;
	char path[256]; /* for messages */
	struct stat st; /* as it was opened */
	bool sparse, grows;
	const struct ringbuf *recent; /* may be NULL */
	pthread_mutex_t lock; /* protects the members below */
	pthread_cond_t grown;
	uint64_t expected; /* set by the caller: how long a growing file may become; 0: not known */
	uint64_t ready; /* bytes that may be read */
	bool whole; /* the file is complete: no more bytes will follow */
	bool given_up; /* its writer stopped before the end */
};

/* Open PATH; with GROWS nothing may be read before source_grow() says so. */
int source_open(const char *path, bool grows, struct source *ret_s, struct ferry_error *err);
/* The same for an open FD; takes ownership of it, also on failure. */
int source_take(int fd, const char *path, bool grows, struct source *ret_s,
		struct ferry_error *err);
/* R, which is the caller's, has the newest bytes before the disk does. Such a file is written past
 * the page cache, so it is read past the cache, too. */
void source_use_ringbuf(struct source *s, const struct ringbuf *r);
void source_close(struct source *s);

/* Its size, or FRAME_SIZE_UNKNOWN while it grows; and how many bytes it has without its holes
 * (while it grows: as many as expected). */
uint64_t source_size(struct source *s);
uint64_t source_amount(struct source *s);
/* A number that identifies this file in its present state. */
uint64_t source_identity(const struct source *s);

void source_grow(struct source *s,
		 uint64_t ready); /* READY bytes may be read; never fewer than before */
void source_end(struct source *s,
		bool whole); /* the file is complete, or (not WHOLE) never will be */

/* How many bytes of [OFF, OFF + LEN) there are, after waiting up to WAIT_MS for all of them: LEN,
 * or less at the end of the file. -EAGAIN if there may be more later, -ECANCELED if it was given
 * up. */
int64_t source_ready(struct source *s, uint64_t off, size_t len, int64_t wait_ms);
int source_read(struct source *s, void *buf, size_t len, uint64_t off, struct ferry_error *err);
/* Whether the whole range is a hole; false where that is not cheap to find out. */
bool source_hole(struct source *s, uint64_t off, size_t len);
/* An error if somebody has written to it since it was opened: then what was sent is a mixture of
 * old and new. */
int source_unchanged(struct source *s, struct ferry_error *err);

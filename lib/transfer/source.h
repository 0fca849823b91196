/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The data to send: a file, a block device or a growing file. Threads may read concurrently. */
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
	struct stat st; /* at the time of opening */
	bool sparse, growing;
	const struct ringbuf *ringbuf; /* may be NULL */
	pthread_mutex_t lock; /* protects the members below */
	pthread_cond_t changed;
	uint64_t max_size; /* of a growing file, set by the caller; 0: unknown */
	uint64_t readable; /* bytes that may be read */
	bool complete; /* no more bytes will follow */
	bool aborted; /* the writer stopped before the end */
};

/* Open PATH. If GROWING is set, nothing is readable until source_grow() is called. */
int source_open(const char *path, bool growing, struct source *ret_source, struct ferry_error *err);

/* Like source_open(). Takes ownership of FD, even on failure. */
int source_from_fd(int fd, const char *path, bool growing, struct source *ret_source,
		   struct ferry_error *err);

/*
 * Read recent data from RINGBUF, which stays the caller's, and the rest with direct I/O, because
 * the writer bypasses the page cache too.
 */
void source_use_ringbuf(struct source *source, const struct ringbuf *ringbuf);

void source_close(struct source *source);

/* Size in bytes, or FRAME_SIZE_UNKNOWN while the file grows. */
uint64_t source_size(struct source *source);

/* Size in bytes without holes, or max_size while the file grows. */
uint64_t source_space_needed(struct source *source);

/* A hash of device, inode, size and mtime, to detect that the file was replaced. */
uint64_t source_identity(const struct source *source);

/* Declare the first READABLE bytes valid. A smaller value than before is ignored. */
void source_grow(struct source *source, uint64_t readable);

/* Declare the file COMPLETE, or else aborted. */
void source_end(struct source *source, bool complete);

/*
 * Wait up to WAIT_MS (rounded down to seconds) for LEN bytes at OFFSET. Returns LEN, less at the
 * end of the file, -EAGAIN on timeout, or -ECANCELED if the writer aborted.
 */
int64_t source_wait(struct source *source, uint64_t offset, size_t len, int64_t wait_ms);

/* Read exactly LEN bytes. */
int source_read(struct source *source, void *buf, size_t len, uint64_t offset,
		struct ferry_error *err);

/* Whether the whole range is a hole. False if that cannot be determined cheaply. */
bool source_is_hole(struct source *source, uint64_t offset, size_t len);

/* Fail with -ESTALE if the file was modified since it was opened: the copy is inconsistent. */
int source_check_unchanged(struct source *source, struct ferry_error *err);

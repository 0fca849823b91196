/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A shared-memory ring buffer with the tail of a file that is being written with O_DIRECT.
 *
 * It spares a process that replicates the file from reading it back from disk. The writer never
 * waits: a reader that falls behind must read the file instead.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/util/error.h"

struct ringbuf;

/* Allocate CAPACITY bytes, a multiple of the page size, for writing. Returns 0 or -errno. */
int ringbuf_create(size_t capacity, struct ringbuf **ret_ring, struct ferry_error *err);

/* The path for ringbuf_open() by the same user, valid until RING is closed; "" if RING is NULL. */
const char *ringbuf_path(const struct ringbuf *ring);

/* Append the next LEN bytes of the file. There may be only one writing thread. */
void ringbuf_put(struct ringbuf *ring, const void *buf, size_t len);

/* Open for reading. Returns 0 or -errno; -EINVAL if PATH is not a ring buffer. */
int ringbuf_open(const char *path, struct ringbuf **ret_ring, struct ferry_error *err);

/*
 * Copy LEN bytes at file offset OFF. Returns false, with BUF undefined, if they are not yet or no
 * longer in the buffer. Thread-safe.
 */
bool ringbuf_get(const struct ringbuf *ring, void *buf, size_t len, uint64_t off);

/* Accepts NULL. */
void ringbuf_close(struct ringbuf *ring);

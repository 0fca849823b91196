/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps the newest bytes of a file that is written past the page cache, in shared memory. So
 * another process that sends the file on need not read back from the disk what was just written. If
 * it is too slow, those bytes are gone, and it reads the file.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/util/error.h"

struct ringbuf;

/* Make room for ROOM bytes, a multiple of the page size. The memory is allocated at once. */
int ringbuf_create(size_t room, struct ringbuf **ret_r, struct ferry_error *err);
/* The path by which a process of the same user can open R, for as long as R exists; "" if R is
 * NULL. */
const char *ringbuf_path(const struct ringbuf *r);
/* Add the next LEN bytes of the file. Only one thread may call this. */
void ringbuf_put(struct ringbuf *r, const void *buf, size_t len);

int ringbuf_open(const char *path, struct ringbuf **ret_r, struct ferry_error *err);
/* Copy the file's bytes [OFF, OFF + LEN) to BUF. False if they are not there yet, or no longer; BUF
 * may then hold anything. Any number of threads may call this. */
bool ringbuf_get(const struct ringbuf *r, void *buf, size_t len, uint64_t off);

void ringbuf_close(struct ringbuf *r); /* accepts NULL */

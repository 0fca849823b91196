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

struct recent;

/* Make room for ROOM bytes, a multiple of the page size. The memory is allocated at once. */
int recent_make(size_t room, struct recent **ret_r, struct ferry_error *e);
/* The path by which a process of the same user can open R, for as long as R exists; "" if R is
 * NULL. */
const char *recent_path(const struct recent *r);
/* Add the next LEN bytes of the file. Only one thread may call this. */
void recent_put(struct recent *r, const void *buf, size_t len);

int recent_open(const char *path, struct recent **ret_r, struct ferry_error *e);
/* Copy the file's bytes [OFF, OFF + LEN) to BUF. False if they are not there yet, or no longer; BUF
 * may then hold anything. Any number of threads may call this. */
bool recent_get(const struct recent *r, void *buf, size_t len, uint64_t off);

void recent_close(struct recent *r); /* accepts NULL */

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Direct I/O (O_DIRECT, see open(2)) with a fallback to buffered I/O. */
#pragma once

#include <stddef.h>
#include <stdint.h>

/* Enable O_DIRECT on FD if the file system supports it. */
void store_io_direct(int fd);

/* Read exactly LEN bytes at OFFSET. Returns 0 or -errno; -EIO at end of file. */
int store_io_read(int fd, void *buf, size_t len, uint64_t offset);

/* Write exactly LEN bytes at OFFSET. Returns 0 or -errno. */
int store_io_write(int fd, const void *buf, size_t len, uint64_t offset);

/* Allocate a buffer aligned for direct I/O, or return NULL. Release it with free(). */
void *store_io_alloc(size_t len);

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* File I/O that handles short transfers and EINTR. Functions return 0 or -errno unless noted. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/util/error.h"

/*
 * Read a file into a NUL-terminated buffer, which the caller frees. *RET_LEN (optional) excludes
 * the NUL. Returns -EFBIG if the file has more than MAX bytes.
 */
int io_read_file(const char *path, size_t max, char **ret_buf, size_t *ret_len);

/* Likewise, from the current position of FD to its end. */
int io_read_fd(int fd, size_t max, char **ret_buf, size_t *ret_len);

/* The text of the file whose path FMT gives, or NULL if io_read_file() fails. Free the result. */
char *io_try_read(size_t max, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

int io_write_all(int fd, const void *buf, size_t len);

/* Returns the number of bytes read, which is less than LEN only at end of file, or -errno. */
ssize_t io_pread_upto(int fd, void *buf, size_t len, off_t off);

/* Returns -EIO if the file is too short. */
int io_pread_all(int fd, void *buf, size_t len, off_t off);

int io_pwrite_all(int fd, const void *buf, size_t len, off_t off);

/*
 * Create or replace PATH atomically and durably. The umask does not apply to MODE. A process that
 * is killed meanwhile may leave a file .ferry-tmp-* beside PATH. This function and io_remove_file()
 * delete such files of this host from the directory that they change.
 */
int io_replace_file(const char *path, const void *buf, size_t len, mode_t mode);

/* fsync(2) for a file, a directory or a block device. */
int io_sync(const char *path);

/* syncfs(2) for the file system of the directory DIR. */
int io_sync_file_system(const char *dir);

/* Delete PATH durably, if it exists. */
int io_remove_file(const char *path);

/*
 * Make way for a new file: if PATH exists, rename it to the first free name of PATH.1, PATH.2, ...
 */
int io_make_way(const char *path);

/* Rename PATH to PATH.unused, durably. An earlier file of that name is kept by io_make_way(). */
#define IO_ASIDE_SUFFIX ".unused"
int io_set_aside(const char *path);

/* Like io_set_aside(), but fills ERR, and a missing file is no error. */
int io_set_aside_if_present(const char *path, struct ferry_error *err);

/* Whether PATH can be read, has at most MAX bytes, and contains TEXT. */
bool io_file_contains(const char *path, size_t max, const char *text);

/* Create the directory PATH and its parents, where missing, with MODE. */
int io_make_dirs(const char *path, mode_t mode);

/* Delete PATH and all below it, if it exists. Follows no link, and enters no other file system. */
int io_remove_tree(const char *path);

/* Check that PATH is a writable directory or can be created as one. */
int io_can_make_dirs(const char *path);

/* The bytes that are free in the file system of PATH; 0 if it is read-only, or on error. */
uint64_t io_free_space(const char *path);

/* Network and cluster file systems */
#define IO_SHARED_TYPES "nfs4?|cifs|smb3|ceph|gfs2|ocfs2|gpfs|lustre|beegfs|9p|virtiofs|fuse\\.\\S+"

/* Whether the type of PATH's file system matches the regular expression TYPES. False on error. */
bool io_is_on_file_system(const char *path, const char *types);

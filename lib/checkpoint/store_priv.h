/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the two kinds of stores share; store.c chooses between them. */
#pragma once

#include "lib/checkpoint/store.h"
#include "lib/checkpoint/store_io.h"

#define STORE_GATHER (1024 * 1024) /* small pieces are read together */
#define STORE_WRITE \
	(8 * 1024 * 1024) /* bytes in one write: the disk gets several large requests at a time */

struct store_writer {
	enum store_kind kind;
	char *path;
	char domain[NAME_SIZE], id[NONCE_SIZE];
	int dir; /* directory, or -1 */
	int fd; /* data; locked (flock) for as long as it is being written */
	uint64_t base; /* where the data begins in FD */
	uint64_t off; /* bytes of data written, without what BUF still holds */
	uint64_t size; /* of FD, where it cannot grow; else UINT64_MAX */
	uint64_t seq; /* of the volume's header */
	unsigned char *buf; /* STORE_WRITE bytes, aligned */
	size_t held; /* bytes in BUF */
	store_append_fn grown; /* may be NULL */
	void *grown_arg;
	bool prepared;
	uint64_t text_len,
		text_xxh3; /* of the manifest, once it is written: a volume's header names them */
};

/* Like the callback of store_each(), but it may take over the contents of MANIFEST; the caller
 * clears what is left. */
typedef int (*store_scan_fn)(void *arg, const char *id, struct manifest *manifest,
			     const struct ferry_error *why);

/*
 * Data that was received a moment ago is still in the page cache, and can be read from there
 * without the disk. Not for a volume: the other node's writes do not pass through this node's
 * cache.
 */
struct store_cached {
	int fd; /* reads through the page cache, or -1 */
	unsigned char *map; /* the whole file, mapped only to ask which pages are cached */
	uint64_t len;
};
void store_cached_open(
	struct store_cached *c, int fd,
	uint64_t len); /* FD: the same file, past the cache; after a failure nothing is cached */
void store_cached_close(struct store_cached *c);
bool store_cached_read(const struct store_cached *c, void *buf, size_t len,
		       uint64_t off); /* false: not all of it is cached */

/* ---- one set of these for each kind. WRITER->dir and WRITER->fd are -1 before begin; store.c
 * closes what is open ---- */
int store_dir_begin(struct store_writer *writer, uint64_t reserve, struct ferry_error *err);
int store_dir_prepare(struct store_writer *writer, const char *text, size_t len,
		      struct ferry_error *err);
int store_dir_commit(struct store_writer *writer, struct ferry_error *err);
void store_dir_abort(struct store_writer *writer);
int store_dir_scan(const char *path, const char *domain, store_scan_fn fn, void *arg,
		   struct ferry_error *err);
/* Open the data of MANIFEST for reading; *ret_base is where it begins in the file. */
int store_dir_data(const char *path, const struct manifest *manifest, int *ret_fd,
		   uint64_t *ret_base, struct ferry_error *err);
int store_dir_remove(const char *path, const char *domain, const char *id, struct ferry_error *err);
int store_dir_prune(const char *path, const char *domain, const char *keep,
		    struct ferry_error *err);

int store_volume_begin(struct store_writer *writer, uint64_t reserve, struct ferry_error *err);
int store_volume_prepare(struct store_writer *writer, const char *text, size_t len,
			 struct ferry_error *err);
int store_volume_commit(struct store_writer *writer, struct ferry_error *err);
void store_volume_abort(struct store_writer *writer);
int store_volume_scan(const char *path, const char *domain, store_scan_fn fn, void *arg,
		      struct ferry_error *err);
int store_volume_data(const char *path, const struct manifest *manifest, int *ret_fd,
		      uint64_t *ret_base, struct ferry_error *err);
int store_volume_remove(const char *path, const char *domain, const char *id,
			struct ferry_error *err);
int store_volume_prune(const char *path, const char *domain, const char *keep,
		       struct ferry_error *err);

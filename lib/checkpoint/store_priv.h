/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The interface between store.c and its backends. */
#pragma once

#include "lib/checkpoint/store.h"
#include "lib/checkpoint/store_io.h"

struct store_writer {
	const struct store_ops *ops;
	char *path;
	char domain[NAME_SIZE], id[NONCE_SIZE];
	bool prepared;

	int fd; /* the data, under flock(2) until the writer is freed */
	uint64_t base; /* offset of the data in fd */
	uint64_t size; /* usable bytes of fd; UINT64_MAX if it can grow */
	uint64_t written; /* bytes of data, excluding those in buf */
	unsigned char *buf;
	size_t buffered;
	store_append_fn on_append; /* may be NULL */
	void *on_append_arg;

	/* Directories only */
	int dir;

	/* Volumes only: fields of the header */
	uint64_t seq;
	uint64_t manifest_len, manifest_xxh3;
};

/* Like store_each_fn, but may steal MANIFEST's chunks. The caller still clears it. */
typedef int (*store_scan_fn)(void *arg, const char *id, struct manifest *manifest,
			     const struct ferry_error *cause);

/* See the functions of the same names in store.h. DOMAIN and ID are already validated. */
struct store_ops {
	/* Set fd, base and size. The caller closes fd and dir, even on failure. */
	int (*begin)(struct store_writer *writer, uint64_t reserve, struct ferry_error *err);
	int (*prepare)(struct store_writer *writer, const char *json, size_t len,
		       struct ferry_error *err);
	int (*commit)(struct store_writer *writer, struct ferry_error *err);
	void (*abort)(struct store_writer *writer);

	int (*scan)(const char *path, const char *domain, store_scan_fn fn, void *arg,
		    struct ferry_error *err);
	/* Open MANIFEST's data for reading. It starts at offset *ret_base. */
	int (*open_data)(const char *path, const struct manifest *manifest, int *ret_fd,
			 uint64_t *ret_base, struct ferry_error *err);

	int (*remove)(const char *path, const char *domain, const char *id,
		      struct ferry_error *err);
	int (*prune)(const char *path, const char *domain, struct ferry_error *err);
	/* NULL if an interrupted write leaves nothing to remove. */
	int (*remove_partial)(const char *path, const char *domain, int64_t age_ms,
			      struct ferry_error *err);

	/* Whether reads may use the page cache. On a volume, the DRBD peer's writes bypass it. */
	bool cache_coherent;
};

extern const struct store_ops store_dir_ops;
extern const struct store_ops store_volume_ops;

const struct store_ops *store_get_ops(const struct store *store);

/*
 * Returns R, but turns NFS's -ESTALE into -EREMOTEIO. To callers, -ESTALE would mean that the
 * checkpoint is older than the guest's disk.
 */
int store_mask_estale(int r, struct ferry_error *err);

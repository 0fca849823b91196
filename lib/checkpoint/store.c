/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/checkpoint/store.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/checkpoint/store_priv.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

static const struct kind {
	int (*begin)(struct store_writer *n, uint64_t reserve, struct ferry_error *e);
	int (*prepare)(struct store_writer *n, const char *text, size_t len, struct ferry_error *e);
	int (*commit)(struct store_writer *n, struct ferry_error *e);
	void (*abort)(struct store_writer *n);
	int (*scan)(const char *path, const char *domain, store_scan_fn fn, void *arg,
		    struct ferry_error *e);
	int (*remove)(const char *path, const char *domain, const char *id, struct ferry_error *e);
	int (*prune)(const char *path, const char *domain, const char *keep, struct ferry_error *e);
} kinds[] = {
	[STORE_DIRECTORY] = { store_dir_begin, store_dir_prepare, store_dir_commit, store_dir_abort,
			      store_dir_scan, store_dir_remove, store_dir_prune },
	[STORE_VOLUME] = { store_volume_begin, store_volume_prepare, store_volume_commit,
			   store_volume_abort, store_volume_scan, store_volume_remove,
			   store_volume_prune },
};

/* Check names that become part of a path, or are compared with one. */
static int names_check(const char *domain, const char *id, struct ferry_error *err)
{
	if (domain && !domain_name_valid(domain))
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "'%.*s' is no name of a guest that a checkpoint can have",
				 NAME_SIZE, domain);
	if (id && !nonce_valid(id))
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "'%.*s' is no checkpoint's id: 32 hex digits", NAME_SIZE, id);
	return 0;
}

/* ---- writing ---- */

static void new_free(struct store_writer *writer)
{
	if (writer->fd >= 0)
		close(writer->fd); /* which also unlocks it */
	if (writer->dir >= 0)
		close(writer->dir);
	free(writer->buf);
	free(writer->path);
	free(writer);
}

int store_begin(const struct store *store, const char *domain, const char *id, uint64_t reserve,
		struct store_writer **ret_n, struct ferry_error *err)
{
	struct store_writer *writer;
	int r = names_check(domain, id, err);

	if (r < 0)
		return r;
	if (reserve > INT64_MAX / 2)
		return error_set(err, OCF_ERR_GENERIC, ENOSPC, "no store has %" PRIu64 " bytes",
				 reserve);
	writer = calloc(1, sizeof *writer);
	if (!writer)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory to write a checkpoint");
	writer->kind = store->kind;
	writer->dir = writer->fd = -1;
	writer->path = strdup(store->path);
	writer->buf = store_io_alloc(STORE_WRITE);
	strcpy(writer->domain, domain);
	strcpy(writer->id, id);
	if (!writer->path || !writer->buf)
		r = error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory to write a checkpoint");
	if (r == 0)
		r = kinds[writer->kind].begin(writer,
					      (reserve + STORE_BLOCK - 1) / STORE_BLOCK *
						      STORE_BLOCK,
					      err);
	if (r < 0)
		new_free(writer);
	else
		*ret_n = writer;
	return r;
}

static int put_now(struct store_writer *writer, const void *buf, size_t len,
		   struct ferry_error *err)
{
	int r = 0;

	if (len > writer->size - writer->base - writer->off)
		r = -ENOSPC;
	if (r == 0)
		r = store_io_write(writer->fd, buf, len, writer->base + writer->off);
	if (r == -ENOSPC || r == -EDQUOT || r == -EFBIG)
		return error_set(err, OCF_ERR_GENERIC, ENOSPC,
				 "no room is left for the checkpoint in %s after %" PRIu64 " bytes",
				 writer->path, writer->off);
	if (r < 0)
		return error_set(err, OCF_ERR_GENERIC, -r,
				 "the checkpoint cannot be written to %s: %s", writer->path,
				 strerror(-r));
	writer->off += len;
	if (writer->grown)
		writer->grown(writer->grown_arg, buf, len, writer->off);
	return 0;
}

void store_watch(struct store_writer *writer, store_append_fn fn, void *arg)
{
	writer->grown = fn;
	writer->grown_arg = arg;
}

static int put_held(struct store_writer *writer, struct ferry_error *err)
{
	int r = writer->held ? put_now(writer, writer->buf, writer->held, err) : 0;

	writer->held = 0;
	return r;
}

/* Collect chunks: each write waits for the disk, or for the peer of a replicated one. */
int store_put(struct store_writer *writer, const void *buf, size_t len, struct ferry_error *err)
{
	int r = 0;

	if (writer->held + len > STORE_WRITE)
		r = put_held(writer, err);
	if (r < 0)
		return r;
	if (writer->held == 0 && len > STORE_WRITE / 2)
		return put_now(writer, buf, len, err);
	memcpy(writer->buf + writer->held, buf, len);
	writer->held += len;
	return 0;
}

int store_prepare(struct store_writer *writer, const struct manifest *manifest,
		  struct ferry_error *err)
{
	ferry_autofree char *text = NULL;
	size_t len = 0;
	int r = put_held(writer, err);

	if (r == 0)
		r = manifest_to_json(manifest, &text, &len, err);
	if (r == 0 &&
	    (strcmp(manifest->domain, writer->domain) != 0 ||
	     strcmp(manifest->id, writer->id) != 0 || manifest->stored_bytes != writer->off))
		r = error_set(err, OCF_ERR_GENERIC, EINVAL,
			      "the manifest is not of what was written: %s with %" PRIu64
			      " bytes, not %s with %" PRIu64,
			      manifest->id, manifest->stored_bytes, writer->id, writer->off);
	if (r == 0)
		r = kinds[writer->kind].prepare(writer, text, len, err);
	writer->prepared = r == 0;
	return r;
}

int store_commit(struct store_writer *writer, const struct manifest *manifest,
		 struct ferry_error *err)
{
	int r = writer->prepared ? 0 : store_prepare(writer, manifest, err);

	if (r == 0)
		r = kinds[writer->kind].commit(writer, err);
	if (r < 0)
		kinds[writer->kind].abort(writer);
	new_free(writer);
	return r;
}

void store_abort(struct store_writer *writer)
{
	if (!writer)
		return;
	kinds[writer->kind].abort(writer);
	new_free(writer);
}

/* ---- looking ---- */

struct each {
	int (*each)(void *arg, const char *id, const struct manifest *m,
		    const struct ferry_error *why);
	void *arg;
};

static int each_one(void *arg, const char *id, struct manifest *manifest,
		    const struct ferry_error *why)
{
	const struct each *x = arg;

	return x->each(x->arg, id, manifest, why);
}

int store_each(const struct store *store, const char *domain,
	       int (*each)(void *arg, const char *id, const struct manifest *manifest,
			   const struct ferry_error *why),
	       void *arg, struct ferry_error *err)
{
	struct each x = { each, arg };
	int r = names_check(domain, NULL, err);

	return r < 0 ? r : kinds[store->kind].scan(store->path, domain, each_one, &x, err);
}

int store_pick_one(void *pick, const char *id, struct manifest *manifest,
		   const struct ferry_error *why)
{
	struct store_pick *p = pick;
	struct ferry_error rejected = FERRY_ERROR_INIT;
	int r = manifest && p->filter ? p->filter->accepts(p->filter->arg, manifest, &rejected) : 0;

	if (r < 0) {
		log_warning("%s: %s", manifest->domain, rejected.text);
		rejected.err = -r;
		why = &rejected;
		manifest = NULL;
	}
	if (!manifest) {
		/* A volume that holds no checkpoint gives no id. */
		if (p->cause.code == 0 && (!p->id || !id[0] || strcmp(p->id, id) == 0))
			p->cause = *why;
		return 0;
	}
	if (p->id ? strcmp(p->id, manifest->id) != 0
		  : p->found && !manifest_preferred(manifest, &p->best, p->uuid))
		return 0;
	manifest_clear(&p->best);
	p->best = *manifest;
	manifest->chunks = NULL; /* PICK has them now */
	p->found = true;
	return 0;
}

int store_pick_end(struct store_pick *p, int r, const char *where, const char *domain,
		   struct manifest *ret_m, struct ferry_error *err)
{
	if (r < 0) {
		manifest_clear(&p->best);
		return r;
	}
	if (p->found) {
		*ret_m = p->best;
		return 0;
	}
	if (p->cause.code != 0)
		return error_set(err, p->cause.code, p->cause.err, "%s", p->cause.text);
	return error_set(err, OCF_ERR_GENERIC, ENOENT, "%s has no checkpoint%s%s of %s", where,
			 p->id ? " " : "", p->id ? p->id : "", domain);
}

static int find(const struct store *store, const char *domain, struct store_pick p,
		struct manifest *ret_m, struct ferry_error *err)
{
	int r = names_check(domain, p.id, err);

	if (r == 0)
		r = kinds[store->kind].scan(store->path, domain, store_pick_one, &p, err);
	return store_pick_end(&p, r, store->path, domain, ret_m, err);
}

int store_find(const struct store *store, const char *domain, const char *id,
	       struct manifest *ret_m, struct ferry_error *err)
{
	return find(store, domain, (struct store_pick){ .id = id }, ret_m, err);
}

int store_find_for(const struct store *store, const char *domain, const char *uuid,
		   const struct store_filter *filter, struct manifest *ret_m,
		   struct ferry_error *err)
{
	return find(store, domain, (struct store_pick){ .uuid = uuid, .filter = filter }, ret_m,
		    err);
}

/* ---- removing ---- */

int store_remove(const struct store *store, const char *domain, const char *id,
		 struct ferry_error *err)
{
	int r = names_check(domain, id, err);

	return r < 0 ? r : kinds[store->kind].remove(store->path, domain, id, err);
}

int store_prune(const struct store *store, const char *domain, const char *keep,
		struct ferry_error *err)
{
	int r = names_check(domain, keep, err);

	return r < 0 ? r : kinds[store->kind].prune(store->path, domain, keep, err);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/checkpoint/store.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/checkpoint/store_priv.h"
#include "lib/util/ocf.h"

static const struct kind {
	int (*begin)(struct store_new *n, uint64_t reserve, struct ferry_error *e);
	int (*prepare)(struct store_new *n, const char *text, size_t len, struct ferry_error *e);
	int (*commit)(struct store_new *n, struct ferry_error *e);
	void (*abort)(struct store_new *n);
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
static int names_check(const char *domain, const char *id, struct ferry_error *e)
{
	if (domain && !domain_name_valid(domain))
		return error_set(e, OCF_ERR_GENERIC, EINVAL,
				 "'%.*s' is no name of a guest that a checkpoint can have",
				 NAME_SIZE, domain);
	if (id && !nonce_valid(id))
		return error_set(e, OCF_ERR_GENERIC, EINVAL,
				 "'%.*s' is no checkpoint's id: 32 hex digits", NAME_SIZE, id);
	return 0;
}

/* ---- writing ---- */

static void new_free(struct store_new *n)
{
	if (n->fd >= 0)
		close(n->fd); /* which also unlocks it */
	if (n->dir >= 0)
		close(n->dir);
	free(n->buf);
	free(n->path);
	free(n);
}

int store_begin(const struct store *s, const char *domain, const char *id, uint64_t reserve,
		struct store_new **ret_n, struct ferry_error *e)
{
	struct store_new *n;
	int r = names_check(domain, id, e);

	if (r < 0)
		return r;
	if (reserve > INT64_MAX / 2)
		return error_set(e, OCF_ERR_GENERIC, ENOSPC, "no store has %" PRIu64 " bytes",
				 reserve);
	n = calloc(1, sizeof *n);
	if (!n)
		return error_set(e, OCF_ERR_GENERIC, ENOMEM, "no memory to write a checkpoint");
	n->kind = s->kind;
	n->dir = n->fd = -1;
	n->path = strdup(s->path);
	n->buf = store_io_alloc(STORE_WRITE);
	strcpy(n->domain, domain);
	strcpy(n->id, id);
	if (!n->path || !n->buf)
		r = error_set(e, OCF_ERR_GENERIC, ENOMEM, "no memory to write a checkpoint");
	if (r == 0)
		r = kinds[n->kind].begin(n, (reserve + STORE_BLOCK - 1) / STORE_BLOCK * STORE_BLOCK,
					 e);
	if (r < 0)
		new_free(n);
	else
		*ret_n = n;
	return r;
}

static int put_now(struct store_new *n, const void *buf, size_t len, struct ferry_error *e)
{
	int r = 0;

	if (len > n->size - n->base - n->off)
		r = -ENOSPC;
	if (r == 0)
		r = store_io_write(n->fd, buf, len, n->base + n->off);
	if (r == -ENOSPC || r == -EDQUOT || r == -EFBIG)
		return error_set(e, OCF_ERR_GENERIC, ENOSPC,
				 "no room is left for the checkpoint in %s after %" PRIu64 " bytes",
				 n->path, n->off);
	if (r < 0)
		return error_set(e, OCF_ERR_GENERIC, -r,
				 "the checkpoint cannot be written to %s: %s", n->path,
				 strerror(-r));
	n->off += len;
	if (n->grown)
		n->grown(n->grown_arg, buf, len, n->off);
	return 0;
}

void store_watch(struct store_new *n, store_grown_fn fn, void *arg)
{
	n->grown = fn;
	n->grown_arg = arg;
}

static int put_held(struct store_new *n, struct ferry_error *e)
{
	int r = n->held ? put_now(n, n->buf, n->held, e) : 0;

	n->held = 0;
	return r;
}

/* Collect chunks: each write waits for the disk, or for the peer of a replicated one. */
int store_put(struct store_new *n, const void *buf, size_t len, struct ferry_error *e)
{
	int r = 0;

	if (n->held + len > STORE_WRITE)
		r = put_held(n, e);
	if (r < 0)
		return r;
	if (n->held == 0 && len > STORE_WRITE / 2)
		return put_now(n, buf, len, e);
	memcpy(n->buf + n->held, buf, len);
	n->held += len;
	return 0;
}

int store_prepare(struct store_new *n, const struct manifest *m, struct ferry_error *e)
{
	ferry_autofree char *text = NULL;
	size_t len = 0;
	int r = put_held(n, e);

	if (r == 0)
		r = manifest_to_json(m, &text, &len, e);
	if (r == 0 && (strcmp(m->domain, n->domain) != 0 || strcmp(m->id, n->id) != 0 ||
		       m->stored_bytes != n->off))
		r = error_set(e, OCF_ERR_GENERIC, EINVAL,
			      "the manifest is not of what was written: %s with %" PRIu64
			      " bytes, not %s with %" PRIu64,
			      m->id, m->stored_bytes, n->id, n->off);
	if (r == 0)
		r = kinds[n->kind].prepare(n, text, len, e);
	n->prepared = r == 0;
	return r;
}

int store_commit(struct store_new *n, const struct manifest *m, struct ferry_error *e)
{
	int r = n->prepared ? 0 : store_prepare(n, m, e);

	if (r == 0)
		r = kinds[n->kind].commit(n, e);
	if (r < 0)
		kinds[n->kind].abort(n);
	new_free(n);
	return r;
}

void store_abort(struct store_new *n)
{
	if (!n)
		return;
	kinds[n->kind].abort(n);
	new_free(n);
}

/* ---- looking ---- */

struct each {
	int (*each)(void *arg, const char *id, const struct manifest *m,
		    const struct ferry_error *why);
	void *arg;
};

static int each_one(void *arg, const char *id, struct manifest *m, const struct ferry_error *why)
{
	const struct each *x = arg;

	return x->each(x->arg, id, m, why);
}

int store_each(const struct store *s, const char *domain,
	       int (*each)(void *arg, const char *id, const struct manifest *m,
			   const struct ferry_error *why),
	       void *arg, struct ferry_error *e)
{
	struct each x = { each, arg };
	int r = names_check(domain, NULL, e);

	return r < 0 ? r : kinds[s->kind].scan(s->path, domain, each_one, &x, e);
}

int store_pick_one(void *pick, const char *id, struct manifest *m, const struct ferry_error *why)
{
	struct store_pick *p = pick;
	struct ferry_error rejected = FERRY_ERROR_INIT;
	int r = m && p->filter ? p->filter->accepts(p->filter->arg, m, &rejected) : 0;

	if (r < 0) {
		log_warning("%s: %s", m->domain, rejected.text);
		rejected.err = -r;
		why = &rejected;
		m = NULL;
	}
	if (!m) {
		/* A volume that holds no checkpoint gives no id. */
		if (p->why.code == 0 && (!p->id || !id[0] || strcmp(p->id, id) == 0))
			p->why = *why;
		return 0;
	}
	if (p->id ? strcmp(p->id, m->id) != 0 : p->found && !manifest_rather(m, &p->best, p->uuid))
		return 0;
	manifest_clear(&p->best);
	p->best = *m;
	m->chunks = NULL; /* PICK has them now */
	p->found = true;
	return 0;
}

int store_pick_end(struct store_pick *p, int r, const char *where, const char *domain,
		   struct manifest *ret_m, struct ferry_error *e)
{
	if (r < 0) {
		manifest_clear(&p->best);
		return r;
	}
	if (p->found) {
		*ret_m = p->best;
		return 0;
	}
	if (p->why.code != 0)
		return error_set(e, p->why.code, p->why.err, "%s", p->why.text);
	return error_set(e, OCF_ERR_GENERIC, ENOENT, "%s has no checkpoint%s%s of %s", where,
			 p->id ? " " : "", p->id ? p->id : "", domain);
}

static int find(const struct store *s, const char *domain, struct store_pick p,
		struct manifest *ret_m, struct ferry_error *e)
{
	int r = names_check(domain, p.id, e);

	if (r == 0)
		r = kinds[s->kind].scan(s->path, domain, store_pick_one, &p, e);
	return store_pick_end(&p, r, s->path, domain, ret_m, e);
}

int store_find(const struct store *s, const char *domain, const char *id, struct manifest *ret_m,
	       struct ferry_error *e)
{
	return find(s, domain, (struct store_pick){ .id = id }, ret_m, e);
}

int store_find_for(const struct store *s, const char *domain, const char *uuid,
		   const struct store_filter *filter, struct manifest *ret_m, struct ferry_error *e)
{
	return find(s, domain, (struct store_pick){ .uuid = uuid, .filter = filter }, ret_m, e);
}

/* ---- removing ---- */

int store_remove(const struct store *s, const char *domain, const char *id, struct ferry_error *e)
{
	int r = names_check(domain, id, e);

	return r < 0 ? r : kinds[s->kind].remove(s->path, domain, id, e);
}

int store_prune(const struct store *s, const char *domain, const char *keep, struct ferry_error *e)
{
	int r = names_check(domain, keep, e);

	return r < 0 ? r : kinds[s->kind].prune(s->path, domain, keep, e);
}

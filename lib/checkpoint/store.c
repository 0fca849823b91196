/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Backend-independent part of the checkpoint stores. */
#include "lib/checkpoint/store.h"

#include <errno.h>
#include <glib.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/checkpoint/store_priv.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"

/* Large enough for one write to keep several disk requests in flight. */
#define WRITE_BUFFER_SIZE (8 * 1024 * 1024)

/* A store counts as hung after a quarter of the remaining time, within these limits. */
#define PROBE_MIN_MS 5000
#define PROBE_MAX_MS 20000

const struct store_ops *store_get_ops(const struct store *store)
{
	return store->kind == STORE_VOLUME ? &store_volume_ops : &store_dir_ops;
}

int store_mask_estale(int r, struct ferry_error *err)
{
	if (r != -ESTALE)
		return r;
	if (err)
		err->err = EREMOTEIO;
	return -EREMOTEIO;
}

/* Check names that become part of a path, or are compared with one. */
static int validate_names(const char *domain, const char *id, struct ferry_error *err)
{
	if (domain && !domain_name_valid(domain))
		return error_fail(err, EINVAL, "invalid domain name '%.*s'", NAME_SIZE, domain);
	if (id && !nonce_valid(id))
		return error_fail(err, EINVAL,
				  "invalid checkpoint id '%.*s'; expected 32 hex digits", NAME_SIZE,
				  id);
	return 0;
}

/* ---- writing ---- */

static void writer_free(struct store_writer *writer)
{
	cleanup_close(&writer->fd); /* releases the lock */
	cleanup_close(&writer->dir);
	free(writer->buf);
	g_free(writer->path);
	g_free(writer);
}

int store_begin(const struct store *store, const char *domain, const char *id, uint64_t reserve,
		struct store_writer **ret_writer, struct ferry_error *err)
{
	struct store_writer *writer;
	void *buf;
	int r = validate_names(domain, id, err);

	if (r < 0)
		return r;
	if (reserve > INT64_MAX / 2)
		return error_fail(err, ENOSPC, "checkpoint too large: %" PRIu64 " bytes", reserve);
	buf = store_io_alloc(WRITE_BUFFER_SIZE);
	if (!buf)
		return error_fail(err, ENOMEM, "out of memory writing checkpoint");

	writer = g_new0(struct store_writer, 1);
	writer->ops = store_get_ops(store);
	writer->dir = writer->fd = -1;
	writer->path = g_strdup(store->path);
	writer->buf = buf;
	strcpy(writer->domain, domain);
	strcpy(writer->id, id);

	r = writer->ops->begin(writer, manifest_padded(reserve), err);
	if (r < 0) {
		writer_free(writer);
		return r;
	}
	*ret_writer = writer;
	return 0;
}

static int write_data(struct store_writer *writer, const void *buf, size_t len,
		      struct ferry_error *err)
{
	int r = -ENOSPC;

	if (len <= writer->size - writer->base - writer->written)
		r = store_io_write(writer->fd, buf, len, writer->base + writer->written);
	if (r == -ENOSPC || r == -EDQUOT || r == -EFBIG)
		return error_fail(err, ENOSPC,
				  "%s: not enough space for checkpoint after %" PRIu64 " bytes",
				  writer->path, writer->written);
	if (r < 0)
		return error_errno(err, -r, "%s: cannot write checkpoint", writer->path);
	writer->written += len;
	if (writer->on_append)
		writer->on_append(writer->on_append_arg, buf, len, writer->written);
	return 0;
}

void store_watch(struct store_writer *writer, store_append_fn fn, void *arg)
{
	writer->on_append = fn;
	writer->on_append_arg = arg;
}

static int flush_buffer(struct store_writer *writer, struct ferry_error *err)
{
	const size_t len = writer->buffered;

	if (len == 0)
		return 0;
	writer->buffered = 0;
	return write_data(writer, writer->buf, len, err);
}

/* Coalesce chunks: each write waits for the disk and, if it is replicated, for the peer. */
int store_put(struct store_writer *writer, const void *buf, size_t len, struct ferry_error *err)
{
	int r = 0;

	if (writer->buffered + len > WRITE_BUFFER_SIZE)
		r = flush_buffer(writer, err);
	if (r < 0)
		return r;
	if (writer->buffered == 0 && len > WRITE_BUFFER_SIZE / 2)
		return write_data(writer, buf, len, err);
	memcpy(writer->buf + writer->buffered, buf, len);
	writer->buffered += len;
	return 0;
}

int store_prepare(struct store_writer *writer, const struct manifest *manifest,
		  struct ferry_error *err)
{
	ferry_autofree char *json = NULL;
	size_t len = 0;
	int r;

	writer->prepared = false;
	r = flush_buffer(writer, err);
	if (r < 0)
		return r;
	r = manifest_to_json(manifest, &json, &len, err);
	if (r < 0)
		return r;
	if (strcmp(manifest->domain, writer->domain) != 0 ||
	    strcmp(manifest->id, writer->id) != 0 || manifest->stored_bytes != writer->written)
		return error_fail(err, EINVAL,
				  "manifest %s (%" PRIu64 " bytes) does not match data %s (%" PRIu64
				  " bytes)",
				  manifest->id, manifest->stored_bytes, writer->id,
				  writer->written);
	r = writer->ops->prepare(writer, json, len, err);
	if (r < 0)
		return r;
	writer->prepared = true;
	return 0;
}

int store_commit(struct store_writer *writer, const struct manifest *manifest,
		 struct ferry_error *err)
{
	int r = 0;

	if (!writer->prepared)
		r = store_prepare(writer, manifest, err);
	if (r == 0)
		r = writer->ops->commit(writer, err);
	if (r < 0)
		writer->ops->abort(writer);
	writer_free(writer);
	return r;
}

void store_abort(struct store_writer *writer)
{
	if (!writer)
		return;
	writer->ops->abort(writer);
	writer_free(writer);
}

/* ---- lookup ---- */

struct each_ctx {
	store_each_fn fn;
	void *arg;
};

static int each_adapter(void *arg, const char *id, struct manifest *manifest,
			const struct ferry_error *cause)
{
	const struct each_ctx *ctx = arg;

	return ctx->fn(ctx->arg, id, manifest, cause);
}

int store_each(const struct store *store, const char *domain, store_each_fn fn, void *arg,
	       struct ferry_error *err)
{
	struct each_ctx ctx = { fn, arg };
	int r = validate_names(domain, NULL, err);

	if (r < 0)
		return r;
	return store_get_ops(store)->scan(store->path, domain, each_adapter, &ctx, err);
}

int store_pick_one(void *arg, const char *id, struct manifest *manifest,
		   const struct ferry_error *cause)
{
	struct store_pick *pick = arg;
	struct ferry_error rejected = FERRY_ERROR_INIT;
	int r = 0;

	if (manifest && pick->filter)
		r = pick->filter->accepts(pick->filter->arg, manifest, &rejected);
	if (r < 0) {
		log_warning("%s: %s", manifest->domain, rejected.text);
		rejected.err = -r;
		cause = &rejected;
		manifest = NULL;
	}
	if (!manifest) {
		/* ID is empty for a volume without a valid header. */
		if (pick->cause.code == 0 && (!pick->id || !id[0] || strcmp(pick->id, id) == 0))
			pick->cause = *cause;
		return 0;
	}
	if (pick->id && strcmp(pick->id, manifest->id) != 0)
		return 0;
	if (!pick->id && pick->found && !manifest_preferred(manifest, &pick->best, pick->uuid))
		return 0;
	manifest_clear(&pick->best);
	pick->best = *manifest;
	manifest->chunks = NULL; /* now owned by PICK */
	pick->found = true;
	return 0;
}

int store_pick_end(struct store_pick *pick, int scan_result, const char *path, const char *domain,
		   struct manifest *ret_manifest, struct ferry_error *err)
{
	if (scan_result < 0) {
		manifest_clear(&pick->best);
		return scan_result;
	}
	if (pick->found) {
		*ret_manifest = pick->best;
		return 0;
	}
	if (pick->cause.code != 0)
		return error_copy(err, &pick->cause);
	return error_fail(err, ENOENT, "%s has no checkpoint%s%s of %s", path, pick->id ? " " : "",
			  pick->id ? pick->id : "", domain);
}

static int find_best(const struct store *store, const char *domain, struct store_pick pick,
		     struct manifest *ret_manifest, struct ferry_error *err)
{
	int r = validate_names(domain, pick.id, err);

	if (r < 0)
		return r;
	r = store_get_ops(store)->scan(store->path, domain, store_pick_one, &pick, err);
	r = store_pick_end(&pick, r, store->path, domain, ret_manifest, err);
	return store_mask_estale(r, err);
}

int store_find(const struct store *store, const char *domain, const char *id,
	       struct manifest *ret_manifest, struct ferry_error *err)
{
	return find_best(store, domain, (struct store_pick){ .id = id }, ret_manifest, err);
}

int store_find_for(const struct store *store, const char *domain, const char *uuid,
		   const struct store_filter *filter, struct manifest *ret_manifest,
		   struct ferry_error *err)
{
	return find_best(store, domain, (struct store_pick){ .uuid = uuid, .filter = filter },
			 ret_manifest, err);
}

struct probe {
	const struct store *store;
	const char *domain;
};

static int stop_at_first(void *arg, const char *id, const struct manifest *manifest,
			 const struct ferry_error *cause)
{
	return 1;
}

static int probe_in_child(void *arg, void *reply, struct ferry_error *err)
{
	const struct probe *probe = arg;
	int r = store_each(probe->store, probe->domain, stop_at_first, NULL, err);

	/* A directory with unsafe permissions is refused, but it works. */
	return r > 0 || r == -EPERM ? 0 : r;
}

bool store_is_dead(const struct store *store, const char *domain, struct ferry_deadline deadline)
{
	const int timeout_ms = (int)CLAMP((deadline.at - now_ms()) / 4, PROBE_MIN_MS, PROBE_MAX_MS);
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = bounded(store->path, probe_in_child, &(struct probe){ store, domain }, NULL, 0,
			deadline_in(timeout_ms), &cause);

	/* A lack of memory or processes on this node says nothing about the store. */
	if (r == 0 || r == -ENOMEM || r == -EAGAIN)
		return false;
	log_warning("%s: %s", domain, cause.text);
	return true;
}

/* ---- removing ---- */

int store_remove(const struct store *store, const char *domain, const char *id,
		 struct ferry_error *err)
{
	int r = validate_names(domain, id, err);

	if (r < 0)
		return r;
	return store_get_ops(store)->remove(store->path, domain, id, err);
}

static int prune(const struct store *store, const char *domain, struct ferry_error *err)
{
	int r = validate_names(domain, NULL, err);

	if (r < 0)
		return r;
	return store_get_ops(store)->prune(store->path, domain, err);
}

#define EXPIRE_BATCH 8 /* checkpoints are listed and removed in batches of this size */

struct expire_batch {
	const char *uuid, *keep;
	uint64_t epoch;
	size_t count;
	char ids[EXPIRE_BATCH][NONCE_SIZE];
};

static int collect_expired(void *arg, const char *id, const struct manifest *manifest,
			   const struct ferry_error *cause)
{
	struct expire_batch *batch = arg;

	/*
	 * An unreadable checkpoint has an unknown epoch, so it may be the only copy of the newest.
	 */
	if (!manifest) {
		log_warning("checkpoint %s is not pruned: %s; to delete only this one, remove its "
			    "files, or for a volume see ferry-vm checkpoint-discard --id",
			    id, cause->text);
		return 0;
	}
	if (batch->uuid[0] && strcmp(manifest->uuid, batch->uuid) != 0)
		return 0;
	if (manifest->epoch > batch->epoch || (batch->keep && strcmp(id, batch->keep) == 0))
		return 0;
	snprintf(batch->ids[batch->count++], NONCE_SIZE, "%s", id);
	return batch->count == EXPIRE_BATCH;
}

static int expire(const struct store *store, const char *domain, const char *uuid, uint64_t epoch,
		  const char *keep, struct ferry_error *err)
{
	const struct store_ops *ops = store_get_ops(store);
	int first_error = 0;

	for (;;) {
		struct expire_batch batch = { .uuid = uuid, .keep = keep, .epoch = epoch };
		size_t removed = 0;
		int r = store_each(store, domain, collect_expired, &batch, err);

		if (r < 0)
			return r;
		for (size_t i = 0; i < batch.count; i++) {
			int result = store_remove(store, domain, batch.ids[i], err);

			removed += result == 0;
			if (result < 0 && first_error == 0)
				first_error = result;
		}
		/*
		 * Go on only if the batch was full, and the next listing will differ from this one.
		 */
		if (r == 0 || removed == 0)
			break;
	}
	if (first_error < 0 || !ops->remove_partial)
		return first_error;
	return ops->remove_partial(store->path, domain, 0, err);
}

char *store_staging_path(const struct store *store, const char *domain)
{
	if (store->kind != STORE_DIRECTORY || !domain)
		return NULL;
	return g_strdup_printf("%s/replica-%s", store->path, domain);
}

int store_prune(const struct store *store, const char *domain, struct ferry_error *err)
{
	g_autofree char *dir = store_staging_path(store, domain);

	if (dir && prune(&(struct store){ STORE_DIRECTORY, dir }, domain, NULL) == 0)
		rmdir(dir);
	return prune(store, domain, err);
}

int store_expire(const struct store *store, const char *domain, const char *uuid, uint64_t epoch,
		 const char *keep, struct ferry_error *err)
{
	g_autofree char *dir = store_staging_path(store, domain);
	const struct store staging = { STORE_DIRECTORY, dir };

	if (dir && expire(&staging, domain, uuid, epoch, keep, NULL) == 0)
		rmdir(dir);
	return expire(store, domain, uuid, epoch, keep, err);
}

struct supersede_ctx {
	const struct store *store;
	const struct manifest *saved;
	const char *origin;
	struct ferry_error *err;
};

/* Remove the checkpoint OLD if it is an earlier one of the instance that was just saved. */
static int remove_duplicate(void *arg, const char *id, const struct manifest *old,
			    const struct ferry_error *cause)
{
	const struct supersede_ctx *ctx = arg;
	const struct manifest *saved = ctx->saved;

	if (!old || strcmp(id, saved->id) == 0 || strcmp(old->uuid, saved->uuid) != 0 ||
	    old->epoch != saved->epoch || strcmp(old->nonce, saved->nonce) != 0)
		return 0;
	/*
	 * Unless the instance was restored from OLD, only a nonce proves that both are the same,
	 * and instances that have arrived by a migration have none. A checkpoint with a claim is
	 * kept too, because that claim may have reached the owner record.
	 */
	if (strcmp(id, ctx->origin) != 0 && (!old->nonce[0] || old->claim[0]))
		return 0;
	return store_remove(ctx->store, saved->domain, id, ctx->err);
}

int store_supersede(const struct store *store, const struct manifest *saved, const char *origin,
		    struct ferry_error *err)
{
	struct supersede_ctx ctx = { store, saved, origin, err };
	int r = store_expire(store, saved->domain, saved->uuid, MAX(saved->epoch, 1) - 1, saved->id,
			     err);

	if (r < 0)
		return r;
	return store_each(store, saved->domain, remove_duplicate, &ctx, err);
}

/* Add one checkpoint to the results in ARG, a struct store_discard. */
static int survey_one(void *arg, const char *id, const struct manifest *manifest,
		      const struct ferry_error *cause)
{
	struct store_discard *guest = arg;

	if (!manifest)
		return 0;
	if (!guest->uuid[0])
		g_strlcpy(guest->uuid, manifest->uuid, sizeof guest->uuid);
	if (strcmp(guest->uuid, manifest->uuid) != 0) {
		guest->has_namesake = true;
		return 0;
	}
	guest->epoch = MAX(guest->epoch, manifest->epoch);
	if (!guest->node)
		return 0;
	if (strcmp(manifest->node, guest->node) != 0 && g_strcmp0(id, guest->origin) != 0) {
		log_warning("%s: keeping checkpoint %s, which %s has saved; to delete it, see "
			    "ferry-vm checkpoint-discard --id",
			    manifest->domain, id, manifest->node);
		return 0;
	}
	g_strlcpy(guest->id, id, sizeof guest->id);
	guest->count++;
	return 0;
}

static int discard_from(const struct store *store, const char *domain,
			const struct store_discard *guest, struct ferry_error *err)
{
	if (guest->node && !guest->id[0])
		return 0;
	if (guest->node)
		return store_remove(store, domain, guest->id, err);
	/* An unreadable checkpoint may be the other guest's, and store_expire() keeps those. */
	if (guest->has_namesake)
		return store_expire(store, domain, guest->uuid, UINT64_MAX, NULL, err);
	return store_prune(store, domain, err);
}

int store_discard(const struct store *stores, int n, const char *domain,
		  struct store_discard *guest, struct ferry_error *err)
{
	const bool identified = guest->uuid[0] != '\0';
	int r = 0;

	for (int i = 0; r == 0 && i < n; i++)
		r = store_each(&stores[i], domain, survey_one, guest, err);
	if (r < 0)
		return r;
	if (guest->has_namesake && !identified)
		return error_fail(err, ENOTUNIQ,
				  "%s: several guests of this name have checkpoints; use ferry-vm "
				  "discard --config, or ferry-vm checkpoint-discard --id",
				  domain);
	if (guest->count > 1)
		return error_fail(err, ENOTUNIQ,
				  "%s has several checkpoints, of which one may be current; delete "
				  "the other with ferry-vm checkpoint-discard --id",
				  domain);
	if (guest->has_namesake)
		log_warning("%s: keeping checkpoints with another UUID; to delete one, see "
			    "ferry-vm checkpoint-discard --id",
			    domain);

	for (int i = 0; r == 0 && i < n; i++)
		r = discard_from(&stores[i], domain, guest, err);
	return r;
}

bool checkpoint_is_unusable(int r)
{
	return r == -EINVAL || r == -EBADMSG || r == -ESTALE || r == -EPROTONOSUPPORT;
}

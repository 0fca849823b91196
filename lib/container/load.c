/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fetching, verifying and extracting a container's checkpoint. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "lib/catalog/command.h"
#include "lib/catalog/replicate.h"
#include "lib/checkpoint/archive.h"
#include "lib/checkpoint/keyring.h"
#include "lib/checkpoint/store_dir.h"
#include "lib/container/checkpoint_priv.h"
#include "lib/container/driver.h"
#include "lib/container/fingerprint.h"
#include "lib/container/shares.h"
#include "lib/container/volumes.h"
#include "lib/util/bounded.h"
#include "lib/util/io.h"
#include "lib/util/json.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

#define LOCATIONS_MAX 16

/* A third of the start's time, up to a limit, is reserved for what follows a fetch. */
#define FETCH_SHARE 3
#define FETCH_RESERVE_MAX_MS 60000

/* Read the owner record, which needs quorum. *RET_OWNER is zeroed if there is no record. */
static int read_owner(struct container *ct, const struct run_meta *meta,
		      struct owner_record *ret_owner, char conflict[OWNER_REASON_SIZE],
		      struct ferry_error *err)
{
	bool found;
	int r = owner_shared_check_quorum(err);

	if (r < 0)
		return r;
	return owner_shared_read(&ct->shared, meta, ct->deadline, &found, ret_owner, conflict,
				 OWNER_REASON_SIZE, err);
}

static int record_in_child(void *arg, void *reply, struct ferry_error *err)
{
	ferry_cleanup(manifest_clear) struct manifest manifest = { 0 };
	char conflict[OWNER_REASON_SIZE];
	struct container *ct = arg;
	struct owner_record owner;
	int r = container_find_dump(ct, &manifest, err);

	if (r < 0)
		return r;
	ct->state.meta = manifest_run_meta(&manifest);
	owner_shared_set_caching(&ct->shared, false);
	r = read_owner(ct, &ct->state.meta, &owner, conflict, err);
	if (r == 0 && !owner.saved)
		container_add_to_record(ct, manifest.id);
	return r;
}

void container_record_checkpoint(struct container *ct)
{
	bounded("recording the checkpoint", record_in_child, ct, NULL, 0,
		deadline_min(deadline_half(ct->deadline), EXPIRE_TIMEOUT_MS), NULL);
}

/*
 * Returns -ESTALE if the owner record refuses MANIFEST. This only avoids a useless extraction: the
 * claim checks the record again.
 */
static int check_epoch(struct container *ct, const struct manifest *manifest,
		       struct ferry_error *err)
{
	const struct run_meta meta = manifest_run_meta(manifest);
	char conflict[OWNER_REASON_SIZE];
	struct owner_record owner;
	int r = read_owner(ct, &meta, &owner, conflict, err);

	if (r < 0 || verdict_of(&meta, ct->uuid, &owner) == VERDICT_RUN_ORIGINAL)
		return container_record_result(r);
	trace_event("checkpoint-refused", "%s %s", ct->opts->name, manifest->id);
	if (conflict[0])
		return error_fail(err, ESTALE, "checkpoint may be stale: %s", conflict);
	return error_fail(err, ESTALE,
			  "checkpoint is stale: it has epoch %llu, and epoch %llu began on %s",
			  (unsigned long long)manifest->epoch, (unsigned long long)owner.epoch,
			  owner.node);
}

static int extract(const struct container *ct, enum part part, const struct manifest *manifest,
		   struct ferry_error *err)
{
	ferry_cleanup(archive_close) struct archive archive = ARCHIVE_INIT;
	const char *dir = container_part_dir(ct, part);
	struct signing_key key;
	int r = keyring_verify(manifest, ct->deadline, &key, err);

	if (r < 0)
		return r;
	r = io_make_dirs(dir, 0700);
	if (r < 0)
		return file_error(dir, r, err);
	r = archive_open(&archive, dir, err);
	if (r < 0)
		return r;
	r = store_read(&ct->store, manifest, &key.chunks, archive_extract, &archive, err);
	if (r == -ENOSPC)
		error_context(err, "%s", dir);
	if (r < 0)
		return r;
	if (!archive_is_complete(&archive))
		return error_fail(err, EBADMSG, "checkpoint %s is incomplete", manifest->id);
	return 0;
}

struct pre_dump_search {
	const char *signature;
	char id[NONCE_SIZE];
	struct ferry_error fault; /* the first error that does not prove a manifest to be damaged */
};

static int match_pre_dump(void *arg, const char *id, const struct manifest *manifest,
			  const struct ferry_error *cause)
{
	struct pre_dump_search *search = arg;

	if (!manifest && !search->fault.code &&
	    (cause->err == ESTALE || !checkpoint_is_unusable(-cause->err)))
		search->fault = *cause;
	if (!manifest || strcmp(manifest->signature, search->signature) != 0)
		return 0;
	g_strlcpy(search->id, id, sizeof search->id);
	return 1;
}

static int extract_pre_dump(const struct container *ct, const char *signature,
			    struct ferry_error *err)
{
	ferry_cleanup(manifest_clear) struct manifest manifest = { 0 };
	struct pre_dump_search search = { .signature = signature };
	int r = store_each(&ct->store, ct->domains[PART_PRE_DUMP], match_pre_dump, &search, err);

	if (r == 0 && !search.id[0] && search.fault.code)
		r = error_copy(err, &search.fault);
	if (r < 0)
		return r == -ESTALE ? -EIO : r; /* NFS's -ESTALE is no stale checkpoint */
	if (!search.id[0])
		return error_fail(err, EBADMSG,
				  "the checkpoint's pre-dump is missing from %s, or damaged",
				  ct->store.path);
	r = store_find(&ct->store, ct->domains[PART_PRE_DUMP], search.id, &manifest, err);
	if (r < 0)
		return r;
	return extract(ct, PART_PRE_DUMP, &manifest, err);
}

/*
 * Whether the container was saved by another node that may still be in the cluster. If so, a
 * difference between the two counts as this node's fault, and is no reason to give up the memory.
 */
static bool can_return(const struct container *ct, const struct manifest *manifest)
{
	struct cluster_membership members;

	return strcmp(manifest->node, ct->opts->node) != 0 &&
	       (cluster_get_membership(ct->deadline, &members, NULL) < 0 ||
		cluster_has_node(&members, manifest->node));
}

/* Check that the volumes are on the same shared file systems as at the time of the dump. */
static int check_shares(const struct container *ct, const struct manifest *manifest,
			struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = shares_check_kept(&ct->state.format, err);

	if (r < 0)
		return r;
	r = shares_check_added(&ct->state.format, &cause);
	if (r == -ESTALE && can_return(ct, manifest))
		return error_fail(err, ENOMEDIUM,
				  "%s on %s; start it there, or discard its checkpoint", cause.text,
				  manifest->node);
	if (r < 0)
		return error_copy_as(err, -r, &cause);
	return 0;
}

static int made_otherwise(const struct manifest *manifest, struct ferry_error *err)
{
	return error_fail(err, EINVAL,
			  "checkpoint was made on %s from another image, config.json or parameters",
			  manifest->node);
}

/*
 * Report why the extracted dump has another fingerprint. Returns -EINVAL if the parameters have
 * changed, so that no node can restore it, or else -ENOPKG, which blames this node.
 */
static int explain_difference(const struct container *ct, const struct manifest *manifest,
			      struct ferry_error *err)
{
	const char *saved = ct->state.format.parameters;
	char parameters[FINGERPRINT_SIZE];

	container_digest_parameters(ct, parameters);
	if (saved[0] && strcmp(saved, parameters) != 0)
		return made_otherwise(manifest, err);
	return error_set(err, OCF_ERR_INSTALLED, ENOPKG,
			 "checkpoint was made on %s from another %s than this node has; start it "
			 "there, or discard the checkpoint",
			 manifest->node, ct->opts->bundle ? "config.json" : "image");
}

/* Extract the dump and its pre-dump. If the fingerprint DIFFERS, only find out why, and fail. */
static int extract_all(struct container *ct, const struct manifest *manifest, bool differs,
		       enum part *ret_damaged, struct ferry_error *err)
{
	g_autofree char *path = g_build_filename(ct->dump_dir, FORMAT_FILE, NULL);
	json_auto struct json_object *format = NULL;
	int r = extract(ct, PART_DUMP, manifest, err);

	if (r < 0)
		return r;
	format = json_object_from_file(path);
	if (!format)
		return error_fail(err, EBADMSG, "checkpoint %s has no valid " FORMAT_FILE,
				  manifest->id);
	json_read_fields(format, dump_format_fields, &ct->state.format, NULL);
	if (differs)
		return explain_difference(ct, manifest, err);
	r = check_shares(ct, manifest, err);
	if (r < 0)
		return r;
	r = volumes_check_unchanged(ct, manifest->made_ms, err);
	if (r < 0)
		return r;
	if (ct->state.format.incremental) {
		*ret_damaged = PART_PRE_DUMP;
		r = extract_pre_dump(ct, json_get_string(format, "pre_dump"), err);
		if (r < 0)
			return r;
	}
	return ct->driver->prepare_restore(ct, err);
}

/*
 * Like container_load(), but without asking other nodes. After -EBADMSG or -EIO, *RET_DAMAGED is
 * the part that could not be read.
 */
static int load_local(struct container *ct, const char *fingerprint, enum part *ret_damaged,
		      struct ferry_error *err)
{
	ferry_cleanup(manifest_clear) struct manifest manifest = { 0 };
	bool differs;
	int r = container_find_dump(ct, &manifest, err);

	*ret_damaged = PART_DUMP;
	if (r < 0)
		return r;
	if (strcmp(manifest.uuid, ct->uuid) != 0)
		return error_fail(err, EINVAL, "checkpoint %s is another guest's", manifest.id);
	r = check_epoch(ct, &manifest, err);
	if (r < 0)
		return r;
	differs = strcmp(manifest.machine, fingerprint) != 0;
	if (differs && !can_return(ct, &manifest))
		return made_otherwise(&manifest, err);
	if (!run_is_installed("criu"))
		return error_set(err, OCF_ERR_INSTALLED, ENOPKG,
				 "cannot restore the checkpoint: criu is not installed");

	trace_event("verify-begin", "%s %s", ct->opts->name, manifest.id);
	r = extract_all(ct, &manifest, differs, ret_damaged, err);
	if (r < 0) {
		io_remove_tree(ct->staging);
		return r == -ENOENT ? -EIO : r; /* -ENOENT would mean that there is no checkpoint */
	}
	ct->state.meta = manifest_run_meta(&manifest);
	ct->state.dumped = true;
	trace_event("verified", "%s %s", ct->opts->name, manifest.id);
	return 0;
}

/* Replace the local copy of a checkpoint by the one at LOCATION, once all of that has arrived. */
static int fetch_over(const struct container *ct, const struct catalog_location *location,
		      struct ferry_deadline deadline, struct ferry_error *err)
{
	static const char *const suffixes[] = { STORE_SUFFIX_DATA, STORE_SUFFIX_MANIFEST };
	g_autofree char *tmp =
		g_strdup_printf("%s/.%s.ferry-fetch", ct->opts->store, ct->opts->name);
	ferry_autoclose int from = -1, to = -1;
	int r = store_dir_open(ct->opts->store, true, &to, err);

	if (r < 0)
		return r;
	io_remove_tree(tmp);
	r = store_dir_open(tmp, true, &from, err);
	if (r == 0)
		r = ferryd_run_fetch(location, tmp, deadline, err);
	for (size_t i = 0; r == 0 && i < G_N_ELEMENTS(suffixes); i++) {
		char name[STORE_FILENAME_SIZE];

		store_dir_name(name, location->entry.domain, location->entry.id, suffixes[i]);
		if (renameat(from, name, to, name) < 0)
			r = error_errno(err, errno, "%s/%s", tmp, name);
	}
	io_remove_tree(tmp);
	return r;
}

/*
 * Whether another node has saved the container, and ferryd should know of that. Without
 * checkpoint_peers, the cluster may have no ferryd at all.
 */
static bool expects_replica(const struct container *ct, const struct owner_record *owner)
{
	return ct->opts->checkpoint_peers && owner->saved &&
	       strcmp(owner->node, ct->opts->node) != 0;
}

/* Sets FAILURE if one of the SILENT nodes has saved the container, or gets its replicas. */
static void check_silent(const struct container *ct, const struct owner_record *owner,
			 const struct cluster_membership *silent, struct ferry_error *failure)
{
	const char *peers = ct->opts->checkpoint_peers;
	g_auto(GStrv) named = g_strsplit(peers, " ", 0);

	for (unsigned int i = 0; i < silent->nnodes; i++) {
		const char *node = silent->nodes[i];

		if (strcmp(node, ct->opts->node) != 0 &&
		    (strcmp(node, owner->node) == 0 || strcmp(peers, REPLICATE_ALL) == 0 ||
		     g_strv_contains((const char *const *)named, node)))
			error_fail(failure, EAGAIN, "no answer from ferryd on %s; " REPLICA_HINT,
				   node);
	}
}

/*
 * Set FAILURE if NODE, which ran the container last, is a member whose ferryd has not answered.
 * NODE may have saved the container without quorum, which the owner record does not show. SILENT is
 * NULL if no node has answered.
 */
static void check_last_node(const struct container *ct, const char *node,
			    const struct cluster_membership *silent, struct ferry_error *failure)
{
	struct cluster_membership members;

	if (strcmp(node, ct->opts->node) == 0)
		return;
	if (!silent && cluster_get_membership(ct->deadline, &members, failure) < 0)
		return;
	if (cluster_has_node(silent ? silent : &members, node))
		error_fail(failure, EAGAIN,
			   "no answer from ferryd on %s; start that, or set on_stale=boot", node);
}

/*
 * Fetch the copies of PART from OWNER's epoch that this node lacks. With REPLACE, the local copy is
 * damaged, and is fetched again. Returns whether anything was fetched. Sets FAILURE if another node
 * may have a copy that has not arrived.
 */
static bool fetch_part(const struct container *ct, enum part part, const struct owner_record *owner,
		       bool replace, struct ferry_error *failure)
{
	g_autofree struct catalog_location *locations =
		g_new0(struct catalog_location, LOCATIONS_MAX);
	struct ferry_error cause = FERRY_ERROR_INIT;
	const char *domain = ct->domains[part];
	struct cluster_membership silent = { .nnodes = 0 };
	bool fetched = false;
	size_t n = 0;
	int r = ferryd_run_locate(domain, deadline_min(ct->deadline, CATALOG_TIMEOUT_MS), locations,
				  LOCATIONS_MAX, &n, &silent, &cause);

	if ((r == -ETIMEDOUT && owner->saved) || (r < 0 && expects_replica(ct, owner)))
		*failure = cause;
	if (ct->opts->checkpoint_peers && owner->saved)
		check_silent(ct, owner, &silent, failure);
	else if (ct->opts->checkpoint_peers && ct->opts->stale_fails &&
		 ct->opts->stop_mode == CONTAINER_CHECKPOINT)
		check_last_node(ct, owner->node, r < 0 ? NULL : &silent, failure);
	for (size_t i = 0; i < n; i++) {
		ferry_cleanup(manifest_clear) struct manifest local = { 0 };
		const struct catalog_entry *entry = &locations[i].entry;
		const struct ferry_deadline deadline =
			deadline_reserve(ct->deadline, FETCH_SHARE, FETCH_RESERVE_MAX_MS);
		struct ferry_error err = FERRY_ERROR_INIT;

		if (entry->epoch != owner->epoch || strcmp(locations[i].node, ct->opts->node) == 0)
			continue;
		if (replace && !fetched)
			r = fetch_over(ct, &locations[i], deadline, &err);
		else if (store_find(&ct->store, domain, entry->id, &local, NULL) < 0)
			r = ferryd_run_fetch(&locations[i], ct->store.path, deadline, &err);
		else
			continue;
		if (r < 0) {
			log_warning("%s: cannot fetch from %s: %s", domain, locations[i].node,
				    err.text);
			*failure = err;
			continue;
		}
		trace_event("fetched", "%s %s by ferryd from %s", domain, entry->id,
			    locations[i].node);
		fetched = true;
	}
	return fetched;
}

/* Call fetch_part() for both parts. DAMAGED is the one to replace, or PART_COUNT for none. */
static bool fetch(struct container *ct, enum part damaged, struct ferry_error *failure)
{
	const struct run_meta reserved = { .state = RUN_META_RESERVED };
	char conflict[OWNER_REASON_SIZE];
	struct owner_record owner;
	bool fetched = false;

	if (read_owner(ct, &reserved, &owner, conflict, failure) < 0 || owner.epoch == 0)
		return false;
	for (enum part part = 0; part < PART_COUNT; part++)
		fetched |= fetch_part(ct, part, &owner, part == damaged, failure);
	return fetched;
}

static bool is_unreadable(int r)
{
	return r == -EBADMSG || r == -EIO;
}

static bool needs_other_copy(int r)
{
	return r == -ENOENT || r == -ESTALE || is_unreadable(r);
}

int container_load(struct container *ct, const char *fingerprint, struct ferry_error *err)
{
	struct ferry_error failure = FERRY_ERROR_INIT;
	enum part damaged = PART_DUMP;
	int r = 0;

	if (!container_store_is_local(ct->opts))
		r = container_check_store(ct, err);
	if (r < 0)
		return r;
	r = load_local(ct, fingerprint, &damaged, err);
	if (!needs_other_copy(r) || !container_store_is_local(ct->opts))
		return r;
	if (fetch(ct, is_unreadable(r) ? damaged : PART_COUNT, &failure)) {
		error_clear(err);
		r = load_local(ct, fingerprint, &damaged, err);
	}
	if (!needs_other_copy(r) || !failure.code)
		return r;
	/* Another node may have a valid copy, so the caller must not start the container afresh. */
	error_clear(err);
	return error_fail(err, EREMOTEIO, "cannot fetch its checkpoint: %s", failure.text);
}

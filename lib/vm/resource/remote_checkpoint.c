/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Locating, checking and fetching checkpoints on other nodes. */
#include "lib/vm/resource/remote_checkpoint.h"

#include <errno.h>
#include <glib.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/catalog/command.h"
#include "lib/checkpoint/keyring.h"
#include "lib/checkpoint/store_dir.h"
#include "lib/cluster/cluster.h"
#include "lib/drbd/drbd.h"
#include "lib/gate/gate.h"
#include "lib/owner/disk.h"
#include "lib/util/bounded.h"
#include "lib/util/log.h"
#include "lib/vm/guest/checkpoint.h"
#include "lib/vm/guest/compat.h"
#include "lib/vm/resource/checkpoint.h"
#include "lib/vm/resource/endpoint.h"
#include "lib/vm/resource/replicate.h"
#include "lib/vm/virt/host_info.h"
#include "lib/vm/virt/store.h"

#define CATALOG_TIMEOUT_MS 5000
#define LOCATIONS_MAX 16
#define RETRY_MS 1000

/* How long to retry through ferryd. An interrupted transfer may lock the local file this long. */
#define FERRYD_RETRY_TIMEOUT_MS 60000

/* A third of the start's time, up to a limit, is reserved for what follows a failed fetch. */
#define FALLBACK_SHARE 3
#define FALLBACK_MAX_MS 60000

static int scan_directory(struct virt_conn *conn, const char *dir, const char *domain,
			  const char *uuid, struct ferry_deadline deadline,
			  struct manifest *ret_manifest, struct ferry_error *err)
{
	const struct store_filter authentic = { keyring_accepts, &deadline };
	virt_autostore struct virt_store *store = NULL;
	int r = virt_store_open(conn, dir, &store, err);

	if (r < 0)
		return r;
	return virt_store_find_for(store, domain, uuid, &authentic, ret_manifest, err);
}

void remote_checkpoint_scan(struct virt_conn *conn, const struct vm_opts *opts, const char *node,
			    const char *domain, struct remote_checkpoint *remote)
{
	struct store_name dirs[CHECKPOINT_DIRS];
	int n = vm_checkpoint_dirs(opts, dirs, NULL);

	for (int i = 0; i < n; i++) {
		struct ferry_error err = FERRY_ERROR_INIT;
		ferry_cleanup(manifest_clear) struct manifest manifest = { 0 };
		int r = scan_directory(conn, dirs[i].dir, domain, remote->uuid, opts->deadline,
				       &manifest, &err);

		if (r < 0 && r != -ENOENT)
			log_warning("%s: cannot search %s for checkpoints: %s", domain, node,
				    err.text);
		if (r < 0 && r != -ENOENT && !checkpoint_is_unusable(r)) {
			remote->unsearched |= 1U << i;
			g_strlcpy(remote->unsearched_node, node, sizeof remote->unsearched_node);
		}
		if (r < 0)
			continue;
		if (remote->found &&
		    !manifest_preferred(&manifest, &remote->manifest, remote->uuid))
			continue;
		remote->found = true;
		remote->manifest = manifest;
		remote->manifest.chunks = NULL;
		g_strlcpy(remote->node, node, sizeof remote->node);
		g_strlcpy(remote->dir, dirs[i].dir, sizeof remote->dir);
	}
}

/* The caller frees *RET_LOCATIONS, even after an error. */
static int query_catalog(const struct vm_ctx *vm, struct catalog_location **ret_locations,
			 size_t *ret_n, struct cluster_membership *ret_silent,
			 struct ferry_error *err)
{
	*ret_locations = g_new0(struct catalog_location, LOCATIONS_MAX);
	*ret_n = 0;
	ret_silent->nnodes = 0;
	if (ferryd_run_locate(vm->domain, deadline_min(vm->opts->deadline, CATALOG_TIMEOUT_MS),
			      *ret_locations, LOCATIONS_MAX, ret_n, ret_silent, err) < 0)
		return -EAGAIN; /* whatever the cause, it says nothing about a checkpoint */
	return 0;
}

/* Update REMOTE from one entry of the catalog, if that is a better candidate. */
static void merge_location(struct remote_checkpoint *remote,
			   const struct catalog_location *location)
{
	const struct catalog_entry *entry = &location->entry;
	struct manifest manifest = { .epoch = entry->epoch, .made_ms = entry->made_ms };

	if (entry->uuid[0] && strcmp(entry->uuid, remote->uuid) != 0)
		return; /* another guest of the same name */
	memcpy(manifest.uuid, remote->uuid, sizeof manifest.uuid);

	if (remote->found && strcmp(remote->node, location->node) == 0) {
		if (strcmp(remote->manifest.id, entry->id) == 0)
			remote->via_ferryd = true;
		/* Prefer what the scan found on that node: ferryd cannot verify signatures. */
		if (!remote->catalog_only)
			return;
	}
	if (remote->found && !manifest_preferred(&manifest, &remote->manifest, remote->uuid))
		return;

	memcpy(manifest.domain, entry->domain, sizeof manifest.domain);
	memcpy(manifest.id, entry->id, sizeof manifest.id);
	remote->manifest = manifest;
	remote->found = remote->catalog_only = remote->via_ferryd = true;
	g_strlcpy(remote->node, location->node, sizeof remote->node);
	g_strlcpy(remote->dir, entry->store, sizeof remote->dir);
}

void remote_checkpoint_locate(const struct vm_ctx *vm, struct remote_checkpoint *remote)
{
	ferry_autofree struct catalog_location *locations = NULL;
	struct ferry_error err = FERRY_ERROR_INIT;
	const char *node = vm->opts->node;
	struct cluster_membership silent;
	size_t n;

	/* The guest's hosts are searched through libvirt, which also works in standby. */
	if (query_catalog(vm, &locations, &n, &silent, &err) < 0)
		log_info("%s: cannot locate checkpoint replicas: %s", vm->domain, err.text);
	else
		node = vm_find_replica_node(vm, &silent, true);
	g_strlcpy(remote->silent_node, node ? node : "", sizeof remote->silent_node);
	for (size_t i = 0; i < n; i++)
		if (strcmp(locations[i].node, vm->opts->node) != 0)
			merge_location(remote, &locations[i]);
}

/*
 * Find the backing device of the volume with the owner record, which can be read on a Secondary
 * too. *RET_BYTES is the DRBD device's size.
 */
static int find_backing_disk(const struct vm_ctx *vm, char ret_disk[STORE_NAME_SIZE],
			     uint64_t *ret_bytes, struct ferry_error *err)
{
	unsigned int block_size;
	int volume = 0;
	int r = drbd_device_limits(vm->guest.owner_minor, ret_bytes, &block_size, err);

	if (r < 0)
		return r;
	for (unsigned int i = 0; i < vm->conf.nvolumes; i++)
		if (vm->conf.minors[i] == vm->guest.owner_minor)
			volume = vm->conf.volumes[i];
	return drbd_backing_disk(vm->conf.resource, volume, vm->opts->deadline, ret_disk,
				 STORE_NAME_SIZE, err);
}

static int peek_owner(const struct vm_ctx *vm, struct owner_reading *ret_record,
		      struct ferry_error *err)
{
	char disk[STORE_NAME_SIZE];
	uint64_t bytes;
	int r = find_backing_disk(vm, disk, &bytes, err);

	if (r < 0)
		return r;
	return owner_disk_peek(disk, bytes, vm->opts->deadline, ret_record, err);
}

/* Whether volume 0 may have grown, so that the owner record may still be at its former end. */
static bool has_grown(const struct vm_ctx *vm)
{
	struct gate_set gates = { .count = 0 };

	return vm->opts->gate && (gate_list_configured(&vm->conf, &gates, NULL) < 0 ||
				  gate_was_smaller(vm->conf.resource, &gates.devices[0]));
}

int vm_disk_is_unused(const struct vm_ctx *vm, struct ferry_error *err)
{
	char disk[STORE_NAME_SIZE];
	uint64_t bytes;
	int r = find_backing_disk(vm, disk, &bytes, err);

	if (r < 0)
		return r;
	r = owner_disk_peek_unused(disk, bytes, vm->opts->deadline, err);
	if (r <= 0)
		return r;
	return !has_grown(vm);
}

bool vm_checkpoint_is_expected(const struct vm_ctx *vm, const char *dir)
{
	struct owner_record owner;
	bool found = false;

	if (vm->guest.shared) {
		if (guest_read_owner(&vm->guest, NULL, &found, &owner, NULL) < 0)
			return true;
	} else {
		struct owner_reading record;

		if (peek_owner(vm, &record, NULL) < 0)
			return true;
		found = record.state == OWNER_VALID;
		owner = record.owner;
	}
	if (!found)
		return has_grown(vm);
	if (owner.saved && !owner.has_token)
		return strcmp(owner.checkpoint.store, dir) == 0;
	return owner.has_token || owner.held;
}

/*
 * The verdict that the guest would get once restored. If it was saved right after an incoming
 * migration, the manifest does not name that migration: assume the one in the handoff token.
 */
static enum verdict predict_verdict(const struct manifest *manifest, const char *uuid,
				    const struct owner_record *owner)
{
	struct run_meta meta = manifest_run_meta(manifest);

	if (!manifest->nonce[0]) {
		memcpy(meta.migration, owner->has_token ? owner->token.migration : manifest->id,
		       sizeof meta.migration);
		memcpy(meta.source, manifest->node, sizeof meta.source);
		meta.confirmed = true;
	}
	return verdict_of(&meta, uuid, owner);
}

int vm_checkpoint_check_epoch(const struct vm_ctx *vm, const struct manifest *manifest,
			      struct ferry_error *err)
{
	struct owner_reading record;

	if (peek_owner(vm, &record, NULL) < 0 || record.state != OWNER_VALID)
		return 0;
	if (predict_verdict(manifest, manifest->uuid, &record.owner) != VERDICT_STALE)
		return 0;
	return error_fail(err, ESTALE,
			  "it is older than its disk (epoch %llu, not %llu); see \"Discard "
			  "checkpoints\" in doc/howto/checkpoints.md",
			  (unsigned long long)manifest->epoch,
			  (unsigned long long)record.owner.epoch);
}

int remote_checkpoint_check(const struct vm_ctx *vm, const struct remote_checkpoint *remote,
			    struct ferry_error *err)
{
	const uint64_t epoch = remote->manifest.epoch;
	struct owner_reading record;
	enum verdict verdict;
	int r = peek_owner(vm, &record, err);

	if (r < 0 || record.state != OWNER_VALID)
		return r;
	/* The catalog gives only the epoch; the rest is checked after the fetch. */
	if (remote->catalog_only)
		verdict = record.owner.epoch > epoch ? VERDICT_STALE : VERDICT_RUN_ORIGINAL;
	else
		verdict = predict_verdict(&remote->manifest, remote->uuid, &record.owner);

	if (verdict == VERDICT_STALE)
		return error_fail(err, ESTALE,
				  "it has epoch %" PRIu64 ", the disk has epoch %" PRIu64, epoch,
				  record.owner.epoch);
	if (verdict == VERDICT_UNDECIDED)
		return error_fail(err, ESTALE,
				  "it may be stale: the guest migrated there without a handoff "
				  "token");
	return 0;
}

bool remote_checkpoint_is_unusable(int r)
{
	if (r == -ESTALE) /* from NFS, since a fetch compares no epochs */
		return false;
	return checkpoint_is_unusable(r) || r == -ENOSPC || r == -EPERM || r == -EACCES ||
	       r == -EROFS;
}

static struct ferry_deadline ferryd_deadline(const struct vm_ctx *vm)
{
	return deadline_reserve(vm->opts->deadline, FALLBACK_SHARE, FALLBACK_MAX_MS);
}

static int move_file(const struct catalog_entry *entry, const char *suffix, const char *from_dir,
		     const char *to_dir, struct ferry_error *err)
{
	g_autofree char *from = NULL, *to = NULL;
	char name[STORE_FILENAME_SIZE];

	store_dir_name(name, entry->domain, entry->id, suffix);
	from = g_build_filename(from_dir, name, NULL);
	to = g_build_filename(to_dir, name, NULL);
	if (rename(from, to) < 0)
		return error_errno(err, errno, "%s: cannot replace", to);
	return 0;
}

/*
 * Replace a damaged checkpoint in LOCAL by the replica at LOCATION. The local copy may become
 * readable again, so it is kept until the replica has arrived.
 */
static int replace_local(const struct vm_ctx *vm, const struct catalog_location *location,
			 const struct store *local, struct ferry_error *err)
{
	const struct catalog_entry *entry = &location->entry;
	g_autofree char *dir = store_staging_path(local, vm->domain);
	const struct store staging = { STORE_DIRECTORY, dir };
	int r = 0;

	/*
	 * Delete the local copy first if both do not fit. The alternative is a boot, which would
	 * make that copy stale too.
	 */
	if (store_dir_free_space(dir) < entry->bytes + CHECKPOINT_OVERHEAD &&
	    !vm->opts->stale_fails)
		r = store_remove(local, vm->domain, entry->id, err);
	if (r == 0)
		r = ferryd_run_fetch(location, dir, ferryd_deadline(vm), err);
	if (r == 0)
		r = move_file(entry, STORE_SUFFIX_DATA, dir, local->path, err);
	if (r == 0)
		r = move_file(entry, STORE_SUFFIX_MANIFEST, dir, local->path, err);
	if (store_prune(&staging, vm->domain, NULL) < 0 || (rmdir(dir) < 0 && errno != ENOENT))
		log_warning("%s: cannot delete %s", vm->domain, dir);
	return r;
}

int remote_checkpoint_fetch_id(const struct vm_ctx *vm, const char *id, struct ferry_error *err)
{
	ferry_autofree struct catalog_location *locations = NULL;
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct store_name dirs[CHECKPOINT_DIRS];
	struct cluster_membership silent;
	const char *unknown;
	size_t n;
	int r = vm_checkpoint_dirs(vm->opts, dirs, err);

	if (r < 0)
		return r;
	r = query_catalog(vm, &locations, &n, &silent, err);
	if (r < 0)
		return r;

	r = -ENOENT;
	for (size_t i = 0; i < n; i++) {
		const struct store local = { STORE_DIRECTORY, dirs[0].dir };
		const char *node = locations[i].node;
		struct manifest existing = { 0 };

		if (strcmp(node, vm->opts->node) == 0 || strcmp(locations[i].entry.id, id) != 0)
			continue;
		/*
		 * A complete local copy has failed, or no replica would be needed: replace it.
		 * A partial one is resumed. One whose manifest is unreadable or too new is kept.
		 */
		error_clear(&cause);
		r = store_find(&local, vm->domain, id, &existing, &cause);
		manifest_clear(&existing);
		if (r < 0 && r != -ENOENT && r != -EINVAL && r != -EBADMSG)
			break;
		error_clear(&cause);
		if (r == -ENOENT)
			r = ferryd_run_fetch(&locations[i], local.path, ferryd_deadline(vm),
					     &cause);
		else
			r = replace_local(vm, &locations[i], &local, &cause);
		if (r == 0) {
			trace_event("fetched", "%s %s by ferryd from %s", vm->domain, id, node);
			return 0;
		}
		log_warning("%s: cannot fetch checkpoint from %s: %s", vm->domain, node,
			    cause.text);
	}
	unknown = vm_find_replica_node(vm, &silent, false);
	if (r == -ENOENT && unknown)
		return error_fail(err, EAGAIN, "no answer from ferryd on %s", unknown);
	if (r == -ENOENT)
		return error_fail(err, ENOENT, "no other node has the checkpoint");
	return error_fail(err, -r, "%s", cause.text);
}

/*
 * Fetch a checkpoint that only ferryd offers, with retries: a restart of ferryd or a broken
 * connection must not cause a boot. So the error is permanent (-EBADMSG) only if the source has
 * left the cluster, and otherwise -EAGAIN.
 */
static int fetch_via_ferryd(const struct vm_ctx *vm, const struct remote_checkpoint *remote,
			    struct ferry_error *err)
{
	const struct ferry_deadline deadline =
		deadline_min(ferryd_deadline(vm), FERRYD_RETRY_TIMEOUT_MS);

	while (remote_checkpoint_fetch_id(vm, remote->manifest.id, err) < 0) {
		if (cluster_node_has_left(remote->node, vm->opts->deadline))
			return -EBADMSG; /* ERR has the cause */
		if (deadline_passed(deadline))
			return -EAGAIN;
		trace_event("fetch-retry", "%s from %s", vm->domain, remote->node);
		error_clear(err);
		deadline_sleep(deadline, RETRY_MS);
	}
	return 0;
}

struct download {
	const struct remote_checkpoint *remote;
	const struct endpoint *endpoint;
	struct ferry_deadline deadline;
	char local_id[NONCE_SIZE];
};

/* A checkpoint that has vanished from its source is a permanent error. */
static int source_error(const struct remote_checkpoint *remote, int r, struct ferry_error *err)
{
	if (r != -ENOENT)
		return r;
	return error_fail(err, EBADMSG, "it is no longer in %s", remote->dir);
}

static int download_in_child(void *arg, void *reply, struct ferry_error *err)
{
	const struct download *job = arg;
	const struct remote_checkpoint *remote = job->remote;
	const struct store local = { STORE_DIRECTORY, remote->dir };
	ferry_cleanup(manifest_clear) struct manifest manifest = { 0 };
	virt_autoconn struct virt_conn *conn = NULL;
	virt_autostore struct virt_store *source = NULL;
	struct signing_key key;
	int r = vm_endpoint_open(job->endpoint, &conn, err);

	if (r < 0)
		return source_error(remote, r, err);
	r = virt_store_open(conn, remote->dir, &source, err);
	if (r < 0)
		return source_error(remote, r, err);
	r = virt_store_find(source, remote->manifest.domain, remote->manifest.id, &manifest, err);
	if (r < 0)
		return source_error(remote, r, err);
	r = keyring_verify(&manifest, job->deadline, &key, err);
	if (r < 0)
		return r;
	return virt_store_fetch(source, &manifest, &key.chunks, job->local_id, &local, err);
}

static int download(const struct vm_ctx *vm, const struct remote_checkpoint *remote,
		    const struct endpoint *endpoint, struct ferry_error *err)
{
	const struct store local = { STORE_DIRECTORY, remote->dir };
	struct ferry_error cleanup_err = FERRY_ERROR_INIT;
	struct download job = { remote, endpoint, vm->opts->deadline, "" };
	int r = nonce_generate(job.local_id, err);

	if (r < 0)
		return r;
	r = bounded("fetching the checkpoint", download_in_child, &job, NULL, 0, job.deadline, err);
	/* A child that was killed could not clean up. */
	if (r < 0 && store_remove(&local, remote->manifest.domain, job.local_id, &cleanup_err) < 0)
		log_warning("%s: cannot delete partial checkpoint: %s", vm->domain,
			    cleanup_err.text);
	return r;
}

static int fetch_via_libvirt(const struct vm_ctx *vm, const struct remote_checkpoint *remote,
			     bool *ret_fetched, struct resume_policy *policy,
			     struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct endpoint endpoint;
	bool logged = false;
	int r = vm_endpoint(vm->opts, remote->node, &endpoint, err);

	if (r < 0)
		return r;
	while ((r = download(vm, remote, &endpoint, &cause)) < 0) {
		if (cluster_node_has_left(remote->node, vm->opts->deadline)) {
			log_warning("%s: cannot fetch checkpoint: %s has left the cluster",
				    vm->domain, remote->node);
			return 0;
		}
		/* -EIO stands for any libvirt error, such as a broken connection. */
		if (r != -EIO || deadline_passed(vm->opts->deadline))
			return error_copy_as(err, -r, &cause);
		if (!logged) {
			log_info("%s: %s; retrying", vm->domain, cause.text);
			trace_event("fetch-retry", "%s from %s", vm->domain, remote->node);
			logged = true;
		}
		error_clear(&cause);
		deadline_sleep(vm->opts->deadline, RETRY_MS);
	}
	trace_event("fetched", "%s %s", vm->domain, remote->manifest.id);
	*ret_fetched = true;
	g_strlcpy(policy->from, endpoint.libvirt_uri, sizeof policy->from);
	memcpy(policy->from_id, remote->manifest.id, sizeof policy->from_id);
	return 0;
}

int remote_checkpoint_fetch(struct vm_ctx *vm, const struct remote_checkpoint *remote,
			    bool *ret_fetched, struct resume_policy *policy,
			    struct ferry_error *err)
{
	const struct manifest *manifest = &remote->manifest;
	struct virt_host_info host;
	int r = virt_get_host_info(vm->conn, &host, err);

	*ret_fetched = false;
	if (r < 0)
		return r;
	if (!remote->catalog_only) {
		r = checkpoint_check_compatible(manifest, vm->domain, remote->uuid, &host, err);
		if (r < 0)
			return r;
	}

	log_info("%s: fetching checkpoint from %s:%s", vm->domain, remote->node, remote->dir);
	trace_event("fetch-begin", "%s %s from %s", vm->domain, manifest->id, remote->node);
	if (remote->catalog_only) {
		r = fetch_via_ferryd(vm, remote, err);
		*ret_fetched = r == 0;
		return r;
	}
	if (remote->via_ferryd && remote_checkpoint_fetch_id(vm, manifest->id, NULL) == 0) {
		*ret_fetched = true;
		return 0;
	}
	return fetch_via_libvirt(vm, remote, ret_fetched, policy, err);
}

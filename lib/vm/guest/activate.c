/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Activation of a domain whose disk has become usable. */
#include "lib/vm/guest/activate.h"

#include <errno.h>
#include <glib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/catalog/command.h"
#include "lib/drbd/drbd.h"
#include "lib/owner/disk.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/vm/guest/checkpoint.h"
#include "lib/vm/guest/qemu_ga.h"
#include "lib/vm/guest/resume_policy_file.h"
#include "lib/vm/virt/hypervisor.h"
#include "lib/vm/virt/store.h"

#define REMOTE_DELETE_TIMEOUT_MS 5000

static const char *checkpoint_location(const struct guest_ctx *ctx,
				       const struct owner_record *owner)
{
	return owner->saved ? owner->checkpoint.store : ctx->policy.store;
}

/*
 * Find the checkpoint that OWNER names. On a volume of the same DRBD resource, any checkpoint with
 * OWNER's epoch and nonce will do: the save may have been killed before it updated the record.
 * Returns -ENOENT without setting ERR if none is available locally.
 */
static int find_checkpoint(const struct guest_ctx *ctx, const char *domain,
			   const struct owner_record *owner, char *path, struct store *ret_store,
			   struct manifest *ret_manifest, struct ferry_error *err)
{
	const char *id = owner->saved ? owner->checkpoint.id : NULL;
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct store_name name;
	int r;

	if (owner_has_final_token(owner) || owner->epoch == 0)
		return -ENOENT;
	if (store_name_parse(checkpoint_location(ctx, owner), &name, NULL) < 0)
		return -ENOENT;
	if (!name.is_volume && !owner->saved)
		return -ENOENT;
	/* Another resource may be Primary elsewhere, so its volume cannot be trusted. */
	if (name.is_volume && strcmp(name.resource, ctx->resource) != 0)
		return -ENOENT;

	r = checkpoint_store(&name, ctx->deadline, path, ret_store, err);
	if (r < 0)
		return r;
	r = store_find(ret_store, domain, id, ret_manifest, &cause);
	if (r == -ENOENT)
		return r;
	/*
	 * If the store has failed, and the owner record shows no saved or held memory, let the
	 * guest boot although the store might have an unrecorded checkpoint.
	 */
	if (r < 0 && !owner->saved && !owner->held && !ctx->policy.stale_fails &&
	    store_is_dead(ret_store, domain, ctx->deadline))
		return -ENOENT;
	if (r < 0)
		return error_copy(err, &cause);
	/* If owner_seal() has failed half-way, the record's nonce is still the manifest's claim. */
	if (ret_manifest->epoch != owner->epoch ||
	    (strcmp(ret_manifest->nonce, owner->nonce) != 0 &&
	     strcmp(ret_manifest->claim, owner->nonce) != 0))
		return -ENOENT;
	return 0;
}

/* A checkpoint may replace only a domain that never ran, or that can never run again. */
static bool is_replaceable(const struct guest_ctx *ctx, const struct virt_info *info,
			   const struct owner_record *owner)
{
	const enum verdict verdict = verdict_of(&info->meta, info->uuid, owner);
	/*
	 * A domain that was resumed by hand behind a closed gate has stopped at its first I/O.
	 * Without a gate, it may have written before the I/O error.
	 */
	const bool stopped_by_gate =
		info->state == VIRT_PAUSED_IOERROR && !ctx->shared && !ctx->owner_in_store;

	if (info->state != VIRT_PAUSED_USER && !stopped_by_gate)
		return false;
	return info->meta.state == RUN_META_RESERVED ||
	       (info->meta.state == RUN_META_HELD &&
		(verdict == VERDICT_STALE || verdict == VERDICT_UNDECIDED));
}

static bool has_disk(const struct domstatus *status, const char *source)
{
	struct stat ours, theirs;

	domstatus_for_each_disk (disk, status) {
		const char *other = disk->source;

		if (strcmp(other, source) == 0 ||
		    (stat(source, &ours) == 0 && stat(other, &theirs) == 0 &&
		     ours.st_dev == theirs.st_dev && ours.st_ino == theirs.st_ino))
			return true;
	}
	return false;
}

/*
 * Fail with -EXDEV if the restored domain has another disk in the place of one that the RESERVED
 * domain had. A restore uses the saved XML, but a boot uses the same XML as RESERVED, so the next
 * boot would lose all that is written until then.
 */
static int check_same_disks(const struct domstatus *reserved, struct ferry_error *err)
{
	struct domstatus restored;

	if (!virt_status_active(reserved->name, &restored))
		return 0;
	domstatus_for_each_disk (disk, &restored) {
		for (unsigned int n = 0; !disk->transient && n < reserved->ndisks; n++)
			if (strcmp(reserved->disks[n].target, disk->target) == 0 &&
			    !has_disk(reserved, disk->source))
				return error_fail(err, EXDEV,
						  "saved with %s on %s; put that back in its XML, "
						  "or discard it: see doc/howto/checkpoints.md",
						  disk->target, disk->source);
	}
	return 0;
}

/* Put the reserved domain, which had INFO and XML, back in the place of *DOM. */
static int undo_restore(struct virt_conn *conn, struct virt_dom **dom, const struct virt_info *info,
			const char *xml, const struct guest_ctx *ctx, struct ferry_error *err)
{
	int r = guest_destroy(*dom, info, ctx->deadline, err);

	if (r < 0)
		return r;
	virt_dom_free(take_ptr(*dom));
	return guest_recreate_paused(conn, info, xml, dom, err);
}

/* Replace *DOM with the restored checkpoint or, if the restore fails, with a reserved domain. */
static int replace_domain(struct virt_conn *conn, struct virt_dom **dom,
			  const struct virt_info *info, const struct guest_ctx *ctx,
			  const struct store *store, const struct manifest *manifest,
			  struct ferry_error *err)
{
	/* Keeps the monitor from reporting the domain as gone in the meantime. */
	ferry_autoclose int lock = restore_lock(info->name);
	struct ferry_error cause = FERRY_ERROR_INIT;
	ferry_autofree char *xml = NULL;
	struct virt_dom *replacement = NULL;
	struct domstatus before;
	const bool reserved =
		info->meta.state == RUN_META_RESERVED && virt_status_active(info->name, &before);
	int r;

	r = virt_get_xml(*dom, &xml, err);
	if (r < 0)
		return r;
	r = guest_destroy(*dom, info, ctx->deadline, err);
	if (r < 0)
		return r;

	r = checkpoint_restore(conn, store, manifest, info->name, info->uuid, ctx->deadline, err);
	if (r < 0) {
		if (guest_recreate_paused(conn, info, xml, &replacement, &cause) < 0)
			log_error("%s", cause.text);
	} else {
		r = virt_lookup(conn, info->name, &replacement, err);
		if (r < 0)
			return r;
		if (!replacement)
			return error_fail(err, ENOENT, "%s: domain disappeared after the restore",
					  info->name);
		if (reserved)
			r = check_same_disks(&before, err);
		if (r < 0 && undo_restore(conn, &replacement, info, xml, ctx, &cause) < 0)
			log_error("%s", cause.text);
	}

	if (replacement) {
		virt_dom_free(*dom);
		*dom = replacement;
	}
	return r;
}

/* Returns 0 also if there is no checkpoint to restore. */
static int restore_checkpoint(struct virt_conn *conn, struct virt_dom **dom,
			      const struct virt_info *info, struct guest_ctx *ctx,
			      const struct owner_record *owner, struct ferry_error *err)
{
	ferry_cleanup(manifest_clear) struct manifest manifest = { .chunks = NULL };
	char path[STORE_NAME_SIZE];
	struct store store;
	int r;

	r = find_checkpoint(ctx, info->name, owner, path, &store, &manifest, err);
	/* With a message, -ENOENT is a failure, such as a missing volume. */
	if (r == -ENOENT && !err->code)
		return 0;
	if (r < 0)
		return r;
	r = replace_domain(conn, dom, info, ctx, &store, &manifest, err);
	if (r < 0)
		return r;

	memcpy(ctx->policy.id, manifest.id, sizeof ctx->policy.id);
	if (owner->saved)
		g_strlcpy(ctx->policy.store, owner->checkpoint.store, sizeof ctx->policy.store);
	return 0;
}

/*
 * Revoke the guest's former owner record on MINOR, if it still vouches for any memory. With
 * on_stale=fail, return -EKEYREJECTED instead.
 */
static int revoke_former_record(const struct guest_ctx *ctx, const char *domain, int minor,
				struct ferry_error *err)
{
	struct owner_reading record;
	int r = owner_disk_read(minor, ctx->deadline, &record, err);

	if (r == 0 && record.state != OWNER_VALID) { /* the volume has grown */
		r = store_track_owner(minor, ctx->resource, ctx->deadline, err);
		if (r == 0)
			r = owner_disk_read(minor, ctx->deadline, &record, err);
	}
	if (r < 0 || record.state != OWNER_VALID ||
	    !(record.owner.saved || record.owner.held || record.owner.has_token))
		return r;
	if (ctx->policy.stale_fails)
		return error_fail(err, EKEYREJECTED,
				  "on_stale='fail': %s was saved with its owner record on "
				  "/dev/drbd%d; set gate and checkpoint_store as before, or set "
				  "on_stale=boot",
				  domain, minor);
	log_warning("%s: the memory that was saved with its former owner record, on /dev/drbd%d, "
		    "is not restored, and is now stale",
		    domain, minor);
	return owner_disk_revoke(minor, ctx->deadline, err);
}

/*
 * Revoke the guest's owner records on the other volumes of the DRBD resource. Changing gate or
 * checkpoint_store moves the record to another volume. If the change were undone after a boot, the
 * former record would still vouch for outdated memory.
 */
static int revoke_former_records(const struct guest_ctx *ctx, const struct virt_info *info,
				 struct ferry_error *err)
{
	struct drbd_state drbd;
	int r = drbd_get_state(ctx->resource, ctx->deadline, &drbd, err);

	for (unsigned int i = 0; r == 0 && i < drbd.nvolumes; i++) {
		const struct drbd_volume *volume = &drbd.volumes[i];
		int found;

		if (volume->minor == ctx->owner_minor)
			continue;
		found = store_has_owner(volume->minor, info->uuid, ctx->deadline);
		if (found < 0)
			return error_fail(err, -found,
					  "cannot look for an owner record on volume %d of DRBD "
					  "resource '%s': %s; see drbdadm status",
					  volume->volume, ctx->resource, strerror(-found));
		if (found > 0)
			r = revoke_former_record(ctx, info->name, volume->minor, err);
	}
	return r;
}

static int restore_if_needed(struct virt_conn *conn, struct virt_dom **dom, struct guest_ctx *ctx,
			     struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct owner_record owner;
	struct virt_info info;
	bool found = false;
	int r;

	r = virt_get_info(*dom, &info, err);
	if (r < 0)
		return r;
	if (!ctx->resource ||
	    (info.meta.state != RUN_META_RESERVED && info.meta.state != RUN_META_HELD))
		return 0;

	r = guest_read_owner(ctx, &info.meta, &found, &owner, err);
	if (r < 0)
		return r;
	if (info.meta.state == RUN_META_RESERVED && !ctx->shared) {
		r = revoke_former_records(ctx, &info, err);
		if (r < 0)
			return r;
	}
	if (!found || !is_replaceable(ctx, &info, &owner))
		return 0;

	r = restore_checkpoint(conn, dom, &info, ctx, &owner, &cause);
	if (r == 0)
		return 0;
	if (ctx->policy.stale_fails || !checkpoint_is_unusable(r))
		return error_set(err, cause.code, -r, "%s: checkpoint in %s cannot be used: %s",
				 info.name, checkpoint_location(ctx, &owner), cause.text);
	log_warning("%s: checkpoint in %s cannot be used: %s", info.name,
		    checkpoint_location(ctx, &owner), cause.text);
	return 0;
}

bool guest_restore_current(struct virt_conn *conn, const char *domain, const char *uuid,
			   const struct guest_ctx *ctx, struct resume_policy *policy)
{
	ferry_cleanup(manifest_clear) struct manifest manifest = { .chunks = NULL };
	struct ferry_error cause = FERRY_ERROR_INIT;
	char path[STORE_NAME_SIZE];
	struct owner_record owner;
	struct store store;
	bool found = false;

	if (guest_read_owner(ctx, NULL, &found, &owner, &cause) < 0 || !found || !owner.saved)
		return false;
	if (find_checkpoint(ctx, domain, &owner, path, &store, &manifest, &cause) < 0 ||
	    store.kind != STORE_VOLUME)
		return false;
	if (checkpoint_restore(conn, &store, &manifest, domain, uuid, ctx->deadline, &cause) < 0)
		return false;
	memcpy(policy->id, manifest.id, sizeof policy->id);
	g_strlcpy(policy->store, owner.checkpoint.store, sizeof policy->store);
	return true;
}

static int delete_local(const char *domain, const struct guest_ctx *ctx, struct ferry_error *err)
{
	const struct resume_policy without_checkpoint = {
		.stale_fails = ctx->policy.stale_fails,
		.keep_clock = ctx->policy.keep_clock,
	};
	char path[STORE_NAME_SIZE];
	struct store_name name;
	struct store store;
	int r;

	r = resume_policy_write(domain, &without_checkpoint, err);
	if (r < 0)
		return r;
	if (!ctx->policy.id[0])
		return 0;

	r = store_name_parse(ctx->policy.store, &name, err);
	if (r < 0)
		return r;
	r = checkpoint_store(&name, ctx->deadline, path, &store, err);
	if (r < 0)
		return r;
	r = store_remove(&store, domain, ctx->policy.id, err);
	if (r < 0)
		return r;
	trace_event("checkpoint-consumed", "%s", ctx->policy.id);
	return 0;
}

struct delete_request {
	const char *domain;
	const struct resume_policy *policy;
};

static int delete_remote_child(void *arg, void *reply, struct ferry_error *err)
{
	const struct delete_request *req = arg;
	virt_autoconn struct virt_conn *conn = NULL;
	virt_autostore struct virt_store *store = NULL;
	int r;

	r = virt_open(req->policy->from, &conn, err);
	if (r < 0)
		return r;
	r = virt_store_open(conn, req->policy->store, &store, err);
	if (r < 0)
		return r;
	return virt_store_remove(store, req->domain, req->policy->from_id, err);
}

/* Delete a fetched checkpoint on its source node. If that fails, it is merely stale. */
static void delete_remote(const char *domain, const struct resume_policy *policy,
			  struct ferry_deadline deadline)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct delete_request req = { domain, policy };
	int r;

	r = bounded(policy->from, delete_remote_child, &req, NULL, 0,
		    deadline_min(deadline, REMOTE_DELETE_TIMEOUT_MS), &cause);
	if (r < 0 && r != -ENOENT)
		log_info("%s: cannot delete used checkpoint %s on its source node: %s", domain,
			 policy->from_id, cause.text);
	else
		trace_event("remote-checkpoint-deleted", "%s", policy->from_id);
}

/* Delete a used or stale checkpoint and its replicas: it must never be restored again. */
static void delete_checkpoint(const struct virt_info *info, const struct guest_ctx *ctx)
{
	struct ferry_error cause = FERRY_ERROR_INIT;

	if (delete_local(info->name, ctx, &cause) < 0)
		log_warning("%s: cannot delete used checkpoint %s: %s", info->name, ctx->policy.id,
			    cause.text);
	if (ctx->policy.from[0])
		delete_remote(info->name, &ctx->policy, ctx->deadline);

	error_clear(&cause);
	if (ctx->policy.replicated && info->meta.epoch > 0 &&
	    ferryd_run_expire(info->name, info->uuid, info->meta.epoch - 1,
			      deadline_min(ctx->deadline, REMOTE_DELETE_TIMEOUT_MS), &cause) < 0)
		log_info("%s: stale checkpoint replicas may remain on other nodes: %s", info->name,
			 cause.text);
}

void guest_log_downtime(struct virt_dom *dom, unsigned int limit_ms)
{
	struct virt_info info;
	int64_t ms;

	/* A pause by the user is not downtime. */
	if (virt_get_info(dom, &info, NULL) < 0 || info.state != VIRT_RUNNING)
		return;
	ms = virt_get_downtime(dom);
	if (ms < 0)
		return;
	trace_event("downtime", "%s: %lld ms, migration_downtime %u ms", info.name, (long long)ms,
		    limit_ms);
	log_info("%s: migration downtime %lld ms (the limit was at most %u ms)", info.name,
		 (long long)ms, limit_ms);
}

bool guest_is_activated(const char *domain, pid_t pid, const struct guest_ctx *ctx)
{
	struct domstatus status;
	struct owner_record owner;
	bool found = false;

	if (virt_status_read(domain, &status) < 0 || status.pid != pid)
		return false;
	if (status.state != VIRT_RUNNING || status.frozen || status.meta.state != RUN_META_RUNNING)
		return false;
	if (guest_read_owner(ctx, &status.meta, &found, &owner, NULL) < 0 || !found)
		return false;
	return strcmp(owner.node, ctx->node) == 0 &&
	       verdict_of(&status.meta, status.uuid, &owner) == VERDICT_RUN_ORIGINAL;
}

int guest_activate(struct virt_conn *conn, struct virt_dom **dom, struct guest_ctx *ctx,
		   struct ferry_error *err)
{
	/* No guest is resumed on this verdict, so it can stand for "none was needed". */
	enum verdict verdict = VERDICT_FOREIGN;
	struct virt_info info;
	bool restored;
	int r;

	r = restore_if_needed(conn, dom, ctx, err);
	if (r < 0)
		return r;
	restored = ctx->policy.id[0] != '\0';

	r = guest_resume(conn, *dom, ctx, &verdict, err);
	if (r < 0)
		return r;

	if (!ctx->stopping) {
		bool set_clock = verdict_clock_behind(verdict, restored) && !ctx->policy.keep_clock;

		if (verdict == VERDICT_RUN_SUCCESSOR && ctx->downtime_ms)
			guest_log_downtime(*dom, ctx->downtime_ms);
		qemu_ga_post_resume(*dom, set_clock, ctx->deadline);
	}

	/* Delete the checkpoint last, so that a retry after a kill still knows of the restore. */
	if ((restored || ctx->policy.replicated) && virt_get_info(*dom, &info, NULL) == 0 &&
	    info.meta.state == RUN_META_RUNNING)
		delete_checkpoint(&info, ctx);
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A guest's run begins: its claim is written to the stamp, then its virtual CPUs are started,
 * unless they run already. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/guest/guest_priv.h"
#include "lib/owner/disk.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

static int write_stamp(const struct guest_ctx *ctx, const struct virt_info *info, uint64_t epoch,
		       const char *nonce, struct ferry_error *err)
{
	struct owner_record owner = { .epoch = epoch };
	int r;

	snprintf(owner.resource, sizeof owner.resource, "%s", ctx->resource);
	snprintf(owner.domain, sizeof owner.domain, "%s", info->name);
	snprintf(owner.uuid, sizeof owner.uuid, "%s", info->uuid);
	snprintf(owner.nonce, sizeof owner.nonce, "%s", nonce);
	snprintf(owner.node, sizeof owner.node, "%s", ctx->node);
	r = guest_write_owner(ctx, &owner, err);
	if (r == 0)
		trace_event("epoch-advanced", "epoch %llu", (unsigned long long)epoch);
	return r;
}

int guest_resume_claimed(struct virt_dom *dom, const struct virt_info *info, uint64_t epoch,
			 const char *nonce, struct ferry_error *err)
{
	struct run_meta meta = { .state = RUN_META_RUNNING, .epoch = epoch };
	int r;

	/* Its user's pause outlasts the move. */
	meta.user_paused = info->meta.state == RUN_META_HELD ? info->meta.user_paused
							     : virt_paused_by_user(info);
	if (meta.user_paused) {
		trace_event("left-paused", "%s", info->name);
	} else if (info->run != VIRT_RUNNING) {
		r = virt_resume(dom, err);
		if (r < 0)
			return r;
		trace_event("resumed", "%s", info->name);
	}
	snprintf(meta.nonce, sizeof meta.nonce, "%s", nonce);
	return virt_set_run_meta(dom, &meta, err);
}

int guest_claim_and_resume(struct virt_dom *dom, const struct virt_info *info,
			   const struct guest_ctx *ctx, uint64_t disk_epoch,
			   struct ferry_error *err)
{
	struct run_meta meta = info->meta;
	uint64_t epoch = (disk_epoch > meta.epoch ? disk_epoch : meta.epoch) + 1;
	int r = nonce_generate(meta.claim, err);

	if (r == 0)
		r = virt_set_run_meta(dom, &meta, err);
	if (r < 0)
		return r;
	trace_event("claim-recorded", "%s", info->name);
	r = write_stamp(ctx, info, epoch, meta.claim, err);
	return r < 0 ? r : guest_resume_claimed(dom, info, epoch, meta.claim, err);
}

int guest_claim_again(struct virt_dom *dom, const struct virt_info *info,
		      const struct guest_ctx *ctx, const struct owner_record *owner,
		      struct ferry_error *err)
{
	struct virt_info original = *info;
	/* Before the mark advances, bring the stamp's file beside the disk up to date: a file that
	 * is two runs behind would speak against this memory. */
	int r = ctx->shared ? owner_shared_sync_file(ctx->shared, owner, ctx->deadline, err) : 0;

	original.meta = run_meta_held(owner->epoch, info->meta.claim);
	original.meta.user_paused = info->meta.state == RUN_META_HELD && info->meta.user_paused;
	return r < 0 ? r : guest_claim_and_resume(dom, &original, ctx, owner->epoch, err);
}

int guest_check_owner_node(struct virt_dom *dom, const struct virt_info *info,
			   const struct guest_ctx *ctx, const struct owner_record *owner,
			   struct ferry_error *err)
{
	struct run_meta meta = info->meta;

	if (meta.state != RUN_META_RUNNING || strcmp(owner->node, ctx->node) == 0 ||
	    ctx->shared) /* there libvirt resumes it where it arrives */
		return 0;
	if (info->run == VIRT_RUNNING)
		virt_suspend(dom, NULL);
	meta.claim[0] = '\0';
	if (nonce_generate(meta.nonce, NULL) == 0 && virt_set_run_meta(dom, &meta, NULL) == 0)
		trace_event("token-revoked", "%s", info->name);
	return error_set(err, OCF_ERR_GENERIC, EKEYREJECTED,
			 "'%s' (%s here) was last let run on %s and did not come here by Ferry: a "
			 "copy there may have run on since, so this one is not let run; give it up "
			 "with: ferry-vm discard --domain '%s' --yes",
			 info->name, virt_state_name(info->run), owner->node, info->name);
}

int guest_reclaim(struct virt_dom *dom, const struct guest_ctx *ctx, struct ferry_error *err)
{
	struct virt_info info;
	struct owner_record owner;
	bool there = false;
	enum verdict v;
	int r = virt_get_info(dom, &info, err);

	if (r == 0)
		r = guest_read_owner(ctx, &info.meta, &there, &owner, err);
	if (r < 0)
		return r;
	v = verdict_of(&info.meta, info.uuid, there ? &owner : NULL);
	if (v != VERDICT_RUN_ORIGINAL && v != VERDICT_RUN_CLAIMED)
		return error_set(err, OCF_ERR_GENERIC, EKEYREJECTED,
				 "'%s' is here, but the stamp of '%s' is not its own (%s)",
				 info.name, ctx->resource, verdict_name(v));
	r = guest_check_owner_node(dom, &info, ctx, &owner, err);
	return r < 0 ? r : guest_claim_and_resume(dom, &info, ctx, owner.epoch, err);
}

int guest_register(struct virt_dom *dom, const struct guest_ctx *ctx, struct ferry_error *err)
{
	struct virt_info info;
	char nonce[NONCE_SIZE];
	bool there = false;
	struct owner_record owner = { .epoch = 0 };
	int r = virt_get_info(dom, &info, err);

	/* A paused guest may be a copy that a failed move has left: it must not get a new right to
	 * this disk. */
	if (r < 0 || info.run != VIRT_RUNNING || info.meta.state == RUN_META_HELD ||
	    info.meta.state == RUN_META_RESERVED)
		return r;
	r = guest_read_owner(ctx, &info.meta, &there, &owner, err);
	if (r < 0 || (there && verdict_of(&info.meta, info.uuid, &owner) == VERDICT_RUN_ORIGINAL))
		return r;
	info.meta = (struct run_meta){ .state = RUN_META_RUNNING };
	r = nonce_generate(nonce, err);
	if (r == 0)
		r = write_stamp(ctx, &info, owner.epoch + 1, nonce, err);
	return r < 0 ? r : guest_resume_claimed(dom, &info, owner.epoch + 1, nonce, err);
}

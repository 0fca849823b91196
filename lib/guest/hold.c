/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A guest is held: paused with a mark that says whose memory it is, so that its gate can close
 * under it. */
#include <errno.h>
#include <string.h>

#include "lib/guest/guest_priv.h"
#include "lib/owner/disk.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

/* OWNER may be outdated. It still holds if it certifies this copy and the mark has no claim,
 * because a claim is marked before the stamp changes. */
static bool still_says(const struct owner_record *owner, const struct run_meta *meta)
{
	return owner && owner->has_token && meta->state == RUN_META_HELD && !meta->claim[0] &&
	       meta->move[0] && strcmp(owner->token.move, meta->move) == 0;
}

int guest_read_owner(const struct guest_ctx *ctx, const struct run_meta *meta, bool *ret_there,
		     struct owner_record *ret_owner, struct ferry_error *err)
{
	enum owner_state state;
	char why[160];
	int r;

	if (ctx->shared) {
		r = owner_shared_read(ctx->shared, meta, ctx->deadline, ret_there, ret_owner, why,
				      sizeof why, err);
		if (r == 0 && why[0])
			log_warning("%s: no saved memory is believed: %s", ctx->resource, why);
		return r;
	}
	if (still_says(ctx->owner, meta)) {
		*ret_owner = *ctx->owner;
		*ret_there = true;
		return 0;
	}
	r = owner_disk_read(ctx->owner_minor, ctx->deadline, &state, ret_owner, why, sizeof why,
			    err);
	if (r < 0)
		return r;
	if (state == OWNER_FOREIGN)
		return error_set(err, OCF_ERR_GENERIC, EBADMSG,
				 "the last MiB of /dev/drbd%d holds no stamp that this Ferry knows "
				 "(%s): a newer layout wants a newer Ferry on this node; what is "
				 "nobody's data is erased as man ferry-drbd tells, under "
				 "owner-init",
				 ctx->owner_minor, why);
	*ret_there = state == OWNER_VALID;
	return 0;
}

int guest_write_owner(const struct guest_ctx *ctx, struct owner_record *owner,
		      struct ferry_error *err)
{
	return ctx->shared ? owner_shared_write(ctx->shared, owner, ctx->deadline, err)
			   : owner_disk_write(ctx->owner_minor, owner, ctx->deadline, err);
}

/* The mark that a possibly running guest gets while its gate is closed. If its claim is on the
 * stamp, its memory belongs to the run that the stamp names, whatever the mark says: the process
 * that resumed it died before it could update the mark. */
static struct run_meta held_mark(const struct virt_info *info, const struct guest_ctx *ctx)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct run_meta meta = info->meta;
	bool there = false;
	struct owner_record owner;

	if (meta.claim[0] && (ctx->shared || ctx->owner_minor >= 0)) {
		if (guest_read_owner(ctx, &meta, &there, &owner, &why) < 0)
			log_warning("%s", why.text);
		else if (there && !owner.has_token && strcmp(owner.nonce, meta.claim) == 0)
			return run_meta_held(owner.epoch, owner.nonce);
	}
	if (meta.state == RUN_META_RUNNING) {
		meta.state = RUN_META_HELD;
		meta.user_paused = false; /* it runs, so that pause is over */
	}
	return meta;
}

int guest_hold(struct virt_dom *dom, const struct guest_ctx *ctx, struct ferry_error *err)
{
	struct virt_info info;
	struct run_meta meta;
	int r = virt_get_info(dom, &info, err);

	if (r < 0)
		return r;
	if (info.meta.state == RUN_META_NONE)
		return 0; /* not ours to pause */
	if (info.run != VIRT_RUNNING && info.run != VIRT_PAUSED_IOERROR)
		return 0;
	meta = held_mark(&info, ctx);
	if (meta.state != info.meta.state || meta.epoch != info.meta.epoch)
		r = virt_set_run_meta(dom, &meta, err);
	if (r == 0 && info.run == VIRT_RUNNING)
		r = virt_suspend(dom, err);
	if (r == 0)
		trace_event("held", "%s", info.name);
	return r;
}

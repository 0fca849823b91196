/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/guest/guest.h"

#include <errno.h>
#include <string.h>

#include "lib/cluster/cluster.h"
#include "lib/guest/guest_priv.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"

int guest_destroy(struct virt_dom *dom, const struct virt_info *info,
		  struct ferry_deadline deadline, struct ferry_error *err)
{
	pid_t pid = virt_find_process(info->name, info->uuid);
	uint64_t start = 0;
	int r;

	if (pid > 0 && proc_start_time(pid, &start, NULL) < 0)
		pid = 0;
	r = virt_destroy(dom, err);
	if (r == 0 && pid > 0)
		r = proc_wait_gone(pid, start, deadline, err);
	if (r == 0)
		trace_event("destroyed", "%s", info->name);
	return r;
}

int guest_recreate_paused(struct virt_conn *conn, const struct virt_info *info, const char *xml,
			  struct virt_dom **ret_dom, struct ferry_error *err)
{
	static const struct run_meta reserved = { .state = RUN_META_RESERVED };
	ferry_autofree char *marked = NULL;
	int r;

	if (!info->persistent) {
		r = domxml_with_run_meta(xml, strlen(xml), &reserved, &marked, err);
		return r < 0 ? r : virt_create_paused(conn, marked, ret_dom, err);
	}
	r = virt_lookup(conn, info->name, ret_dom, err);
	if (r == 0 && !*ret_dom)
		r = error_set(err, OCF_ERR_GENERIC, ENOENT, "the definition of '%s' has gone",
			      info->name);
	if (r == 0)
		r = virt_start_defined_paused(*ret_dom, err);
	return r < 0 ? r : virt_set_run_meta(*ret_dom, &reserved, err);
}

/* Discard a copy that is provably stale, and boot the same guest from its disk instead. */
static int boot_instead(struct virt_conn *conn, struct virt_dom *dom, const struct virt_info *info,
			const struct guest_ctx *ctx, uint64_t disk_epoch, struct ferry_error *err)
{
	ferry_autofree char *xml = NULL;
	struct virt_dom *fresh = NULL;
	struct virt_info now;
	int r = virt_get_xml(dom, &xml, err);

	if (r == 0)
		r = guest_destroy(dom, info, ctx->deadline, err);
	if (r < 0)
		return r;
	trace_event("stale-discarded", "%s epoch %llu, disk epoch %llu", info->name,
		    (unsigned long long)info->meta.epoch, (unsigned long long)disk_epoch);
	r = guest_recreate_paused(conn, info, xml, &fresh, err);
	if (r == 0)
		r = virt_get_info(fresh, &now, err);
	if (r == 0)
		r = guest_claim_and_resume(fresh, &now, ctx, disk_epoch, err);
	virt_dom_free(fresh);
	return r;
}

/* The last run ended with its memory saved, and this guest would boot without that memory. Is that
 * allowed? */
static int boots_unrestored(const struct virt_info *info, const struct guest_ctx *ctx,
			    const struct owner_record *owner, struct ferry_error *err)
{
	if (ctx->plan.stale_fails)
		return error_set(err, OCF_ERR_GENERIC, EKEYREJECTED,
				 "on_stale='fail': the memory of '%s' was saved on %s in %s "
				 "(checkpoint %s) and was not restored here: start it where that "
				 "is, or give it up with: on_stale=boot",
				 info->name, owner->node, owner->checkpoint.store,
				 owner->checkpoint.id);
	log_warning("%s: its memory was saved on %s in %s (checkpoint %s) and was not restored "
		    "here: booting from the disk",
		    info->name, owner->node, owner->checkpoint.store, owner->checkpoint.id);
	return 0;
}

/*
 * Same epoch, but no certificate, which only the source could have written: this copy can never
 * run. Boot from the disk, unless the original may still be on the source. It is not if that node
 * is gone; nor if this copy was restored, because that start had searched all nodes first, and the
 * stamp tells of no saved original. (A fenced source may be back by then.)
 */
static int undecided(struct virt_conn *conn, struct virt_dom *dom, const struct virt_info *info,
		     const struct guest_ctx *ctx, const struct owner_record *owner,
		     struct ferry_error *err)
{
	const bool searched = ctx->plan.id[0] && !ctx->plan.stale_fails && !owner->saved;
	struct cluster_membership view;
	int r = searched ? 0 : cluster_get_membership(ctx->deadline, &view, err);

	if (r < 0)
		return r;
	if (searched || (info->meta.source[0] && !cluster_has_node(&view, info->meta.source))) {
		log_warning("%s: the source %s of the waiting copy has lost the guest, and never "
			    "certified the copy: booting from the disk",
			    info->name, info->meta.source);
		return boot_instead(conn, dom, info, ctx, owner->epoch, err);
	}
	return error_set(err, OCF_ERR_GENERIC, EKEYREJECTED,
			 "this copy may be stale; to give it up: ferry-vm discard --domain '%s' "
			 "--yes; look for the guest on %s first. It stays paused, because its move "
			 "%.8s has no hand-over certificate on this disk",
			 info->name, info->meta.source, info->meta.move);
}

static int act(struct virt_conn *conn, struct virt_dom *dom, const struct virt_info *info,
	       const struct guest_ctx *ctx, enum verdict v, const struct owner_record *owner,
	       struct ferry_error *err)
{
	uint64_t disk_epoch = owner ? owner->epoch : 0;

	switch (v) {
	case VERDICT_RUN_CLAIMED:
		if (info->run == VIRT_RUNNING)
			return guest_resume_claimed(dom, info, disk_epoch, info->meta.claim, err);
		/* If a reply was lost, another copy may have the same claim: make a new one. */
		return guest_claim_again(dom, info, ctx, owner, err);
	case VERDICT_BOOT_UNCLAIMED:
		log_warning("%s: a certified copy (move %.8s to %s) was never claimed and was "
			    "found on no node: booting from the disk",
			    info->name, owner->token.move, owner->token.to);
		return guest_claim_and_resume(dom, info, ctx, disk_epoch, err);
	case VERDICT_BOOT: {
		int r = owner && owner->saved ? boots_unrestored(info, ctx, owner, err) : 0;

		return r < 0 ? r : guest_claim_and_resume(dom, info, ctx, disk_epoch, err);
	}
	case VERDICT_RUN_ORIGINAL:
	case VERDICT_RUN_SUCCESSOR:
		return guest_claim_and_resume(dom, info, ctx, disk_epoch, err);
	case VERDICT_STALE:
		if (owner && owner->has_token)
			return error_set(err, OCF_ERR_GENERIC, EKEYREJECTED,
					 "the copy of '%s' that waits here (move %.8s) is not the "
					 "heir: the disk's certificate names move %.8s to %s; "
					 "bring that copy here, or give this one up with: ferry-vm "
					 "discard --domain '%s' --yes",
					 info->name, info->meta.move, owner->token.move,
					 owner->token.to, info->name);
		if (ctx->plan.id[0] && ctx->plan.stale_fails)
			return error_set(err, OCF_ERR_GENERIC, EKEYREJECTED,
					 "on_stale='fail': the memory of '%s' that was restored "
					 "from %s (epoch %llu) is older than its disk (epoch "
					 "%llu), and stays paused; give it up with: ferry-vm "
					 "discard --domain '%s' --checkpoint-store %s --yes, or "
					 "boot instead "
					 "with on_stale=boot",
					 info->name, ctx->plan.store,
					 (unsigned long long)info->meta.epoch,
					 (unsigned long long)disk_epoch, info->name,
					 ctx->plan.store);
		if (owner && owner->saved) {
			int r = boots_unrestored(info, ctx, owner, err);

			if (r < 0)
				return r;
		}
		return boot_instead(conn, dom, info, ctx, disk_epoch, err);
	case VERDICT_UNDECIDED:
		return undecided(conn, dom, info, ctx, owner, err);
	case VERDICT_OLD_DISK:
		return error_set(err, OCF_ERR_GENERIC, EKEYREJECTED,
				 "the disk of '%s' (epoch %llu) is older than the memory that "
				 "waits here (epoch %llu): it stays paused; find the newer replica "
				 "of '%s' and connect it",
				 info->name, (unsigned long long)disk_epoch,
				 (unsigned long long)info->meta.epoch, ctx->resource);
	case VERDICT_FOREIGN:
		break;
	}
	return error_set(err, OCF_ERR_GENERIC, EKEYREJECTED,
			 "'%s' is not let run: its mark (%s) and the stamp of '%s' (guest '%s', "
			 "uuid %s) do not belong together; was it started outside Ferry, or is the "
			 "resource another guest's?",
			 info->name, run_meta_state_name(info->meta.state), ctx->resource,
			 owner ? owner->domain : "none", owner ? owner->uuid : "none");
}

/* Without a stamp there is nothing to decide: resume what Ferry holds. */
static int run_plain(struct virt_dom *dom, const struct virt_info *info, struct ferry_error *err)
{
	if (info->meta.state == RUN_META_RUNNING || info->meta.state == RUN_META_NONE)
		return 0;
	return guest_resume_claimed(dom, info, 0, "", err);
}

int guest_resume(struct virt_conn *conn, struct virt_dom *dom, const struct guest_ctx *ctx,
		 enum verdict *ret_verdict, struct ferry_error *err)
{
	struct virt_info info;
	struct owner_record owner;
	bool there = false;
	enum verdict v;
	int r = virt_get_info(dom, &info, err);

	if (r < 0)
		return r;
	if (domstate_leave_alone(info.run) &&
	    (info.meta.state == RUN_META_RUNNING ||
	     (info.meta.state == RUN_META_NONE && !ctx->resource))) {
		log_info("%s is %s: left as it is", info.name, virt_state_name(info.run));
		return 0;
	}
	switch (info.run) {
	case VIRT_RUNNING:
	case VIRT_PAUSED_IOERROR:
	case VIRT_PAUSED_USER:
		break;
	default:
		return error_set(err, OCF_ERR_GENERIC, EAGAIN, "'%s' cannot be let run: it is %s",
				 info.name, virt_state_name(info.run));
	}
	if (!ctx->resource)
		return run_plain(dom, &info, err);
	r = guest_read_owner(ctx, &info.meta, &there, &owner, err);
	if (r < 0)
		return r;
	v = verdict_of(&info.meta, info.uuid, there ? &owner : NULL);
	if (v == VERDICT_RUN_ORIGINAL || v == VERDICT_RUN_CLAIMED) {
		r = guest_check_owner_node(dom, &info, ctx, &owner, err);
		if (r < 0)
			return r;
	}
	if (info.run == VIRT_RUNNING && v == VERDICT_RUN_ORIGINAL)
		return info.meta.state == RUN_META_RUNNING
			       ? 0
			       : guest_resume_claimed(dom, &info, info.meta.epoch, info.meta.nonce,
						      err);
	trace_event("verdict", "%s: %s", info.name, verdict_name(v));
	if (info.run == VIRT_RUNNING && v != VERDICT_RUN_CLAIMED)
		return error_set(err, OCF_ERR_GENERIC, EKEYREJECTED,
				 "'%s' runs here although it is not entitled to (%s): it was let "
				 "run outside Ferry; pause or end it",
				 info.name, verdict_name(v));
	if (ret_verdict)
		*ret_verdict = v;
	return act(conn, dom, &info, ctx, v, there ? &owner : NULL, err);
}

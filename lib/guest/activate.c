/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/guest/activate.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "lib/catalog/command.h"
#include "lib/guest/agent.h"
#include "lib/guest/checkpoint.h"
#include "lib/guest/guest.h"
#include "lib/guest/resume_policy_file.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/virt/hypervisor.h"
#include "lib/virt/store.h"

#define FORGET_MS 5000

/*
 * Find the checkpoint that the stamp names. On a volume of the stamp's own resource, a checkpoint
 * whose manifest names the stamp's run will do: the process that saved it died before it could
 * update the stamp. -ENOENT with ERR untouched: none is available here.
 */
static int find_saved(const struct guest_ctx *ctx, const struct virt_info *info,
		      const struct owner_record *owner, char *path, struct store *ret_store,
		      struct manifest *ret_m, struct ferry_error *err)
{
	const char *text = owner->saved ? owner->checkpoint.store : ctx->plan.store,
		   *id = owner->saved ? owner->checkpoint.id : NULL;
	struct ferry_error none = FERRY_ERROR_INIT;
	struct store_name name;
	int r;

	if (owner->has_token || owner->epoch == 0 || store_name_parse(text, &name, NULL) < 0 ||
	    (!name.is_volume && !owner->saved))
		return -ENOENT;
	/* Another resource may be Primary elsewhere, so its volume cannot be trusted here. */
	if (name.is_volume && strcmp(name.resource, ctx->resource) != 0)
		return -ENOENT;
	r = checkpoint_store(&name, ctx->deadline, path, ret_store, err);
	if (r < 0)
		return r;
	r = store_find(ret_store, info->name, id, ret_m, &none);
	if (r == 0 && ret_m->epoch == owner->epoch && strcmp(ret_m->nonce, owner->nonce) == 0)
		return 0;
	manifest_clear(ret_m);
	return r == 0 || r == -ENOENT ? -ENOENT
				      : error_set(err, none.code, none.err, "%s", none.text);
}

/* May saved memory replace the guest here? Only if the guest never ran, or its memory is provably
 * older than the disk. */
static bool may_go(const struct virt_info *info, const struct owner_record *owner)
{
	if (info->run != VIRT_PAUSED_USER)
		return false;
	return info->meta.state == RUN_META_RESERVED ||
	       (info->meta.state == RUN_META_HELD &&
		verdict_of(&info->meta, info->uuid, owner) == VERDICT_STALE);
}

/* Replace the reserved guest with the restored one. If the restore fails, reserve the guest again.
 */
static int exchange(struct virt_conn *conn, struct virt_dom **dom, const struct virt_info *info,
		    const struct guest_ctx *ctx, const struct store *store,
		    const struct manifest *manifest, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	ferry_autofree char *xml = NULL;
	struct virt_dom *fresh = NULL;
	int back, r = virt_get_xml(*dom, &xml, err);

	if (r == 0)
		r = guest_destroy(*dom, info, ctx->deadline, err);
	if (r < 0)
		return r;
	r = checkpoint_restore(conn, store, manifest, info->name, info->uuid, ctx->deadline, err);
	if (r == 0) {
		r = virt_lookup(conn, info->name, &fresh, err);
		if (r == 0 && !fresh)
			r = error_set(err, OCF_ERR_GENERIC, ENOENT,
				      "'%s' was restored and has gone again", info->name);
	} else {
		back = guest_recreate_paused(conn, info, xml, &fresh, &why);
		if (back < 0)
			log_error("%s", why.text);
	}
	if (fresh) {
		virt_dom_free(*dom);
		*dom = fresh;
	}
	return r;
}

static int wake(struct virt_conn *conn, struct virt_dom **dom, struct guest_ctx *ctx,
		struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	char path[STORE_NAME_SIZE];
	struct manifest manifest = { .chunks = NULL };
	struct virt_info info;
	struct store store;
	struct owner_record owner;
	bool there = false;
	int lock, r = virt_get_info(*dom, &info, err);

	if (r < 0 || !ctx->resource ||
	    (info.meta.state != RUN_META_RESERVED && info.meta.state != RUN_META_HELD))
		return r;
	r = guest_read_owner(ctx, &info.meta, &there, &owner, err);
	if (r < 0 || !there || !may_go(&info, &owner))
		return r;
	r = find_saved(ctx, &info, &owner, path, &store, &manifest, &why);
	if (r == -ENOENT && !why.code)
		return 0;
	if (r == 0) {
		lock = restore_lock(info.name); /* so that the monitor does not report the guest as
						 gone meanwhile */
		r = exchange(conn, dom, &info, ctx, &store, &manifest, &why);
		if (lock >= 0)
			close(lock);
	}
	if (r == 0) {
		memcpy(ctx->plan.id, manifest.id, sizeof ctx->plan.id);
		if (owner.saved)
			snprintf(ctx->plan.store, sizeof ctx->plan.store, "%s",
				 owner.checkpoint.store);
	}
	manifest_clear(&manifest);
	if (r == 0)
		return 0;
	if (ctx->plan.stale_fails || !checkpoint_is_unusable(r))
		return error_set(err, why.code, why.err,
				 "the memory of '%s' is in %s and cannot be used: %s", info.name,
				 owner.saved ? owner.checkpoint.store : ctx->plan.store, why.text);
	log_warning("%s: its memory is in %s and cannot be used: %s", info.name,
		    owner.saved ? owner.checkpoint.store : ctx->plan.store, why.text);
	return 0;
}

struct original {
	const char *domain;
	const struct resume_policy *plan;
};

static int delete_original_in_child(void *arg, void *reply, struct ferry_error *err)
{
	const struct original *t = arg;
	struct virt_store *there = NULL;
	struct virt_conn *conn = NULL;
	int r = virt_open(t->plan->from, &conn, err);

	(void)reply;
	if (r == 0)
		r = virt_store_open(conn, t->plan->store, &there, err);
	if (r == 0)
		r = virt_store_remove(there, t->domain, t->plan->from_id, err);
	virt_store_close(there);
	virt_close(conn);
	return r == -ENOENT ? 0 : r;
}

/* Delete a fetched checkpoint on the node that it came from. If that fails, it is merely stale. */
static void delete_original(const char *domain, const struct resume_policy *plan,
			    struct ferry_deadline deadline)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct original t = { domain, plan };

	if (bounded(plan->from, delete_original_in_child, &t, NULL, 0,
		    deadline_min(deadline, FORGET_MS), &why) < 0)
		log_info("%s: the checkpoint %s has served, but is still where it came from: %s",
			 domain, plan->from_id, why.text);
	else
		trace_event("remote-checkpoint-deleted", "%s", plan->from_id);
}

static int remove_served(const char *domain, const struct guest_ctx *ctx, struct ferry_error *err)
{
	char path[STORE_NAME_SIZE];
	struct store_name name;
	struct store store;
	int r = store_name_parse(ctx->plan.store, &name, err);

	if (r == 0)
		r = checkpoint_store(&name, ctx->deadline, path, &store, err);
	return r < 0 ? r : store_remove(&store, domain, ctx->plan.id, err);
}

/* The guest runs on from its saved memory, or that was proved stale, so it must never be restored
 * again: remove it here, where it came from, and wherever there is a copy. */
static void served(const struct virt_info *i, const struct guest_ctx *ctx)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct resume_policy plan = { .stale_fails = ctx->plan.stale_fails,
				      .keep_clock = ctx->plan.keep_clock };

	if (resume_policy_write(i->name, &plan, &why) < 0 ||
	    (ctx->plan.id[0] && remove_served(i->name, ctx, &why) < 0))
		log_warning("the checkpoint %s of %s has served, but is still there: %s",
			    ctx->plan.id, i->name, why.text);
	else if (ctx->plan.id[0])
		trace_event("checkpoint-consumed", "%s", ctx->plan.id);
	if (ctx->plan.from[0])
		delete_original(i->name, &ctx->plan, ctx->deadline);
	error_clear(&why);
	if (ctx->plan.copies && i->meta.epoch > 0 &&
	    ferryd_run_expire(i->name, i->meta.epoch - 1, deadline_min(ctx->deadline, FORGET_MS),
			      &why) < 0)
		log_info("%s: other nodes may still have copies of its memory, which are stale: %s",
			 i->name, why.text);
}

bool guest_is_activated(const char *domain, pid_t pid, const struct guest_ctx *ctx)
{
	struct domstatus d;
	struct owner_record owner;
	bool there = false;

	return virt_status_read(domain, &d) == 0 && d.pid == pid && d.run == VIRT_RUNNING &&
	       !d.frozen && d.meta.state == RUN_META_RUNNING &&
	       guest_read_owner(ctx, &d.meta, &there, &owner, NULL) == 0 && there &&
	       strcmp(owner.node, ctx->node) == 0 &&
	       verdict_of(&d.meta, d.uuid, &owner) == VERDICT_RUN_ORIGINAL;
}

int guest_activate(struct virt_conn *conn, struct virt_dom **dom, struct guest_ctx *ctx,
		   struct ferry_error *err)
{
	enum verdict v = VERDICT_FOREIGN; /* never lets a guest run, so it stands for "nothing had
					     to be decided" */
	struct virt_info info;
	int r = wake(conn, dom, ctx, err);

	if (r == 0)
		r = guest_resume(conn, *dom, ctx, &v, err);
	if (r == 0 && v == VERDICT_RUN_SUCCESSOR && ctx->downtime_ms && !ctx->stopping)
		guest_log_downtime(*dom, ctx->downtime_ms);
	/* Before the checkpoint is removed: if this is killed in between, a repetition still knows
	 * that the guest was restored. */
	if (r == 0 && !ctx->stopping)
		guest_agent_post_resume(*dom,
					verdict_clock_behind(v, ctx->plan.id[0]) &&
						!ctx->plan.keep_clock,
					ctx->deadline);
	if (r == 0 && (ctx->plan.id[0] || ctx->plan.copies) &&
	    virt_get_info(*dom, &info, NULL) == 0 && info.meta.state == RUN_META_RUNNING)
		served(&info, ctx);
	return r;
}

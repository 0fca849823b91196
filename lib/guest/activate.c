/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/guest/activate.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "lib/guest/checkpoint.h"
#include "lib/guest/agent.h"
#include "lib/guest/guest_priv.h"
#include "lib/vm/remote_checkpoint.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/catalog/command.h"
#include "lib/guest/resume_policy_file.h"
#include "lib/virt/status.h"
#include "lib/util/ocf.h"

#define FORGET_MS 5000

/*
 * Find the checkpoint that the stamp names. On a volume of the stamp's own resource, a checkpoint
 * whose manifest names the stamp's run will do: the process that saved it died before it could
 * update the stamp. -ENOENT with E untouched: none is available here.
 */
static int find_saved(const struct guest_where *w, const struct virt_info *info,
		      const struct stamp *s, char *path, struct store *ret_store,
		      struct manifest *ret_m, struct ferry_error *e)
{
	const char *text = s->saved ? s->checkpoint.store : w->plan.store,
		   *id = s->saved ? s->checkpoint.id : NULL;
	struct ferry_error none = FERRY_ERROR_INIT;
	struct store_name name;
	int r;

	if (s->certified || s->epoch == 0 || store_name_parse(text, &name, NULL) < 0 ||
	    (!name.is_volume && !s->saved))
		return -ENOENT;
	/* Another resource may be Primary elsewhere, so its volume cannot be trusted here. */
	if (name.is_volume && strcmp(name.resource, w->resource) != 0)
		return -ENOENT;
	r = checkpoint_store(&name, w->deadline, path, ret_store, e);
	if (r < 0)
		return r;
	r = store_find(ret_store, info->name, id, ret_m, &none);
	if (r == 0 && ret_m->epoch == s->epoch && strcmp(ret_m->nonce, s->nonce) == 0)
		return 0;
	manifest_clear(ret_m);
	return r == 0 || r == -ENOENT ? -ENOENT
				      : error_set(e, none.code, none.err, "%s", none.text);
}

/* May saved memory replace the guest here? Only if the guest never ran, or its memory is provably
 * older than the disk. */
static bool may_go(const struct virt_info *info, const struct stamp *s)
{
	if (info->run != VIRT_PAUSED_USER)
		return false;
	return info->mark.state == MARK_RESERVED ||
	       (info->mark.state == MARK_HELD &&
		verdict_of(&info->mark, info->uuid, s) == VERDICT_STALE);
}

/* Replace the reserved guest with the restored one. If the restore fails, reserve the guest again.
 */
static int exchange(struct virt_conn *c, struct virt_dom **dom, const struct virt_info *info,
		    const struct guest_where *w, const struct store *store,
		    const struct manifest *m, struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	ferry_autofree char *xml = NULL;
	struct virt_dom *fresh = NULL;
	int back, r = virt_get_xml(*dom, &xml, e);

	if (r == 0)
		r = guest_end(*dom, info, w->deadline, e);
	if (r < 0)
		return r;
	r = checkpoint_restore(c, store, m, info->name, info->uuid, w->deadline, e);
	if (r == 0) {
		r = virt_lookup(c, info->name, &fresh, e);
		if (r == 0 && !fresh)
			r = error_set(e, OCF_ERR_GENERIC, ENOENT,
				      "'%s' was restored and has gone again", info->name);
	} else {
		back = guest_reserve_again(c, info, xml, &fresh, &why);
		if (back < 0)
			log_error("%s", why.text);
	}
	if (fresh) {
		virt_dom_free(*dom);
		*dom = fresh;
	}
	return r;
}

static int wake(struct virt_conn *c, struct virt_dom **dom, struct guest_where *w,
		struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	char path[STORE_NAME_SIZE];
	struct manifest m = { .chunks = NULL };
	struct virt_info info;
	struct store store;
	struct stamp s;
	bool there = false;
	int lock, r = virt_look(*dom, &info, e);

	if (r < 0 || !w->resource ||
	    (info.mark.state != MARK_RESERVED && info.mark.state != MARK_HELD))
		return r;
	r = guest_read_stamp(w, &info.mark, &there, &s, e);
	if (r < 0 || !there || !may_go(&info, &s))
		return r;
	r = find_saved(w, &info, &s, path, &store, &m, &why);
	if (r == -ENOENT && !why.code)
		return 0;
	if (r == 0) {
		lock = start_lock(info.name); /* so that the monitor does not report the guest as
						 gone meanwhile */
		r = exchange(c, dom, &info, w, &store, &m, &why);
		if (lock >= 0)
			close(lock);
	}
	if (r == 0) {
		memcpy(w->plan.id, m.id, sizeof w->plan.id);
		if (s.saved)
			snprintf(w->plan.store, sizeof w->plan.store, "%s", s.checkpoint.store);
	}
	manifest_clear(&m);
	if (r == 0)
		return 0;
	if (w->plan.stale_fails || !checkpoint_refused(r))
		return error_set(e, why.code, why.err,
				 "the memory of '%s' is in %s and cannot be used: %s", info.name,
				 s.saved ? s.checkpoint.store : w->plan.store, why.text);
	log_warning("%s: its memory is in %s and cannot be used: %s", info.name,
		    s.saved ? s.checkpoint.store : w->plan.store, why.text);
	return 0;
}

static int remove_served(const char *domain, const struct guest_where *w, struct ferry_error *e)
{
	char path[STORE_NAME_SIZE];
	struct store_name name;
	struct store store;
	int r = store_name_parse(w->plan.store, &name, e);

	if (r == 0)
		r = checkpoint_store(&name, w->deadline, path, &store, e);
	return r < 0 ? r : store_remove(&store, domain, w->plan.id, e);
}

/* The guest runs on from its saved memory, or that was proved stale, so it must never be restored
 * again: remove it here, where it came from, and wherever there is a copy. */
static void served(const struct virt_info *i, const struct guest_where *w)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct start_plan plan = { .stale_fails = w->plan.stale_fails,
				   .keep_clock = w->plan.keep_clock };

	if (start_file_write(i->name, &plan, &why) < 0 ||
	    (w->plan.id[0] && remove_served(i->name, w, &why) < 0))
		log_warning("the checkpoint %s of %s has served, but is still there: %s",
			    w->plan.id, i->name, why.text);
	else if (w->plan.id[0])
		step("checkpoint-served", "%s", w->plan.id);
	if (w->plan.from[0])
		saved_forget(i->name, &w->plan, w->deadline);
	error_clear(&why);
	if (w->plan.copies && i->mark.epoch > 0 &&
	    ferryd_run_forget(i->name, i->mark.epoch - 1, deadline_min(w->deadline, FORGET_MS),
			      &why) < 0)
		log_info("%s: other nodes may still have copies of its memory, which are stale: %s",
			 i->name, why.text);
}

bool guest_runs_by_files(const char *domain, pid_t pid, const struct guest_where *w)
{
	struct domstatus d;
	struct stamp s;
	bool there = false;

	return virt_status_read(domain, &d) == 0 && d.pid == pid && d.run == VIRT_RUNNING &&
	       !d.frozen && d.mark.state == MARK_RUNNING &&
	       guest_read_stamp(w, &d.mark, &there, &s, NULL) == 0 && there &&
	       strcmp(s.node, w->node) == 0 &&
	       verdict_of(&d.mark, d.uuid, &s) == VERDICT_RUN_ORIGINAL;
}

int guest_release(struct virt_conn *c, struct virt_dom **dom, struct guest_where *w,
		  struct ferry_error *e)
{
	enum verdict v = VERDICT_FOREIGN; /* never lets a guest run, so it stands for "nothing had
					     to be decided" */
	struct virt_info info;
	int r = wake(c, dom, w, e);

	if (r == 0)
		r = guest_let_run(c, *dom, w, &v, e);
	if (r == 0 && v == VERDICT_RUN_CERTIFIED && w->downtime_ms && !w->stopping)
		guest_tell_arrival(*dom, w->downtime_ms);
	/* Before the checkpoint is removed: if this is killed in between, a repetition still knows
	 * that the guest was restored. */
	if (r == 0 && !w->stopping)
		guest_agent_awake(*dom, verdict_woke(v, w->plan.id[0]) && !w->plan.keep_clock,
				  w->deadline);
	if (r == 0 && (w->plan.id[0] || w->plan.copies) && virt_look(*dom, &info, NULL) == 0 &&
	    info.mark.state == MARK_RUNNING)
		served(&info, w);
	return r;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/guest/guest.h"

#include <errno.h>
#include <string.h>

#include "lib/guest/guest_priv.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/cluster/cluster.h"
#include "lib/util/proc.h"
#include "lib/util/ocf.h"

int guest_end(struct virt_dom *dom, const struct virt_info *info, struct ferry_deadline d,
	      struct ferry_error *e)
{
	pid_t pid = proc_find_qemu(info->name, info->uuid);
	uint64_t start = 0;
	int r;

	if (pid > 0 && proc_start_time(pid, &start, NULL) < 0)
		pid = 0;
	r = virt_destroy(dom, e);
	if (r == 0 && pid > 0)
		r = proc_wait_gone(pid, start, d, e);
	if (r == 0)
		step("ended", "%s", info->name);
	return r;
}

int guest_reserve_again(struct virt_conn *c, const struct virt_info *info, const char *xml,
			struct virt_dom **ret_dom, struct ferry_error *e)
{
	static const struct mark reserved = { .state = MARK_RESERVED };
	ferry_autofree char *marked = NULL;
	int r;

	if (!info->persistent) {
		r = domxml_with_mark(xml, strlen(xml), &reserved, &marked, e);
		return r < 0 ? r : virt_create_paused(c, marked, ret_dom, e);
	}
	r = virt_lookup(c, info->name, ret_dom, e);
	if (r == 0 && !*ret_dom)
		r = error_set(e, OCF_ERR_GENERIC, ENOENT, "the definition of '%s' has gone",
			      info->name);
	if (r == 0)
		r = virt_start_defined_paused(*ret_dom, e);
	return r < 0 ? r : virt_set_mark(*ret_dom, &reserved, e);
}

/* Discard a copy that is provably stale, and boot the same guest from its disk instead. */
static int boot_instead(struct virt_conn *c, struct virt_dom *dom, const struct virt_info *info,
			const struct guest_where *w, uint64_t disk_epoch, struct ferry_error *e)
{
	ferry_autofree char *xml = NULL;
	struct virt_dom *fresh = NULL;
	struct virt_info now;
	int r = virt_get_xml(dom, &xml, e);

	if (r == 0)
		r = guest_end(dom, info, w->deadline, e);
	if (r < 0)
		return r;
	step("stale-discarded", "%s epoch %llu, disk epoch %llu", info->name,
	     (unsigned long long)info->mark.epoch, (unsigned long long)disk_epoch);
	r = guest_reserve_again(c, info, xml, &fresh, e);
	if (r == 0)
		r = virt_look(fresh, &now, e);
	if (r == 0)
		r = guest_claim_and_run(fresh, &now, w, disk_epoch, e);
	virt_dom_free(fresh);
	return r;
}

/* The last run ended with its memory saved, and this guest would boot without that memory. Is that
 * allowed? */
static int boots_unrestored(const struct virt_info *info, const struct guest_where *w,
			    const struct stamp *s, struct ferry_error *e)
{
	if (w->plan.stale_fails)
		return error_set(e, OCF_ERR_GENERIC, EKEYREJECTED,
				 "on_stale='fail': the memory of '%s' was saved on %s in %s "
				 "(checkpoint %s) and was not restored here: start it where that "
				 "is, or give it up with: on_stale=boot",
				 info->name, s->node, s->checkpoint.store, s->checkpoint.id);
	log_warning("%s: its memory was saved on %s in %s (checkpoint %s) and was not restored "
		    "here: booting from the disk",
		    info->name, s->node, s->checkpoint.store, s->checkpoint.id);
	return 0;
}

/*
 * Same epoch, but no certificate, which only the source could have written: this copy can never
 * run. Boot from the disk, unless the original may still be on the source. It is not if that node
 * is gone; nor if this copy was restored, because that start had searched all nodes first, and the
 * stamp tells of no saved original. (A fenced source may be back by then.)
 */
static int undecided(struct virt_conn *c, struct virt_dom *dom, const struct virt_info *info,
		     const struct guest_where *w, const struct stamp *s, struct ferry_error *e)
{
	const bool searched = w->plan.id[0] && !w->plan.stale_fails && !s->saved;
	struct cluster_view view;
	int r = searched ? 0 : cluster_look(w->deadline, &view, e);

	if (r < 0)
		return r;
	if (searched || (info->mark.source[0] && !cluster_has(&view, info->mark.source))) {
		log_warning("%s: the source %s of the waiting copy has lost the guest, and never "
			    "certified the copy: booting from the disk",
			    info->name, info->mark.source);
		return boot_instead(c, dom, info, w, s->epoch, e);
	}
	return error_set(e, OCF_ERR_GENERIC, EKEYREJECTED,
			 "this copy may be stale; to give it up: ferry-vm discard --domain '%s' "
			 "--yes; look for the guest on %s first. It stays paused, because its move "
			 "%.8s has no hand-over certificate on this disk",
			 info->name, info->mark.source, info->mark.move);
}

static int act(struct virt_conn *c, struct virt_dom *dom, const struct virt_info *info,
	       const struct guest_where *w, enum verdict v, const struct stamp *s,
	       struct ferry_error *e)
{
	uint64_t disk_epoch = s ? s->epoch : 0;

	switch (v) {
	case VERDICT_RUN_CLAIMED:
		if (info->run == VIRT_RUNNING)
			return guest_run_claimed(dom, info, disk_epoch, info->mark.claim, e);
		/* If a reply was lost, another copy may have the same claim: make a new one. */
		return guest_claim_again(dom, info, w, s, e);
	case VERDICT_BOOT_UNCLAIMED:
		log_warning("%s: a certified copy (move %.8s to %s) was never claimed and was "
			    "found on no node: booting from the disk",
			    info->name, s->cert.move, s->cert.to);
		return guest_claim_and_run(dom, info, w, disk_epoch, e);
	case VERDICT_BOOT: {
		int r = s && s->saved ? boots_unrestored(info, w, s, e) : 0;

		return r < 0 ? r : guest_claim_and_run(dom, info, w, disk_epoch, e);
	}
	case VERDICT_RUN_ORIGINAL:
	case VERDICT_RUN_CERTIFIED:
		return guest_claim_and_run(dom, info, w, disk_epoch, e);
	case VERDICT_STALE:
		if (s && s->certified)
			return error_set(e, OCF_ERR_GENERIC, EKEYREJECTED,
					 "the copy of '%s' that waits here (move %.8s) is not the "
					 "heir: the disk's certificate names move %.8s to %s; "
					 "bring that copy here, or give this one up with: ferry-vm "
					 "discard --domain '%s' --yes",
					 info->name, info->mark.move, s->cert.move, s->cert.to,
					 info->name);
		if (w->plan.id[0] && w->plan.stale_fails)
			return error_set(e, OCF_ERR_GENERIC, EKEYREJECTED,
					 "on_stale='fail': the memory of '%s' that was restored "
					 "from %s (epoch %llu) is older than its disk (epoch "
					 "%llu), and stays paused; give it up with: ferry-vm "
					 "discard --domain '%s' --store %s --yes, or boot instead "
					 "with on_stale=boot",
					 info->name, w->plan.store,
					 (unsigned long long)info->mark.epoch,
					 (unsigned long long)disk_epoch, info->name, w->plan.store);
		if (s && s->saved) {
			int r = boots_unrestored(info, w, s, e);

			if (r < 0)
				return r;
		}
		return boot_instead(c, dom, info, w, disk_epoch, e);
	case VERDICT_UNDECIDED:
		return undecided(c, dom, info, w, s, e);
	case VERDICT_OLD_DISK:
		return error_set(e, OCF_ERR_GENERIC, EKEYREJECTED,
				 "the disk of '%s' (epoch %llu) is older than the memory that "
				 "waits here (epoch %llu): it stays paused; find the newer replica "
				 "of '%s' and connect it",
				 info->name, (unsigned long long)disk_epoch,
				 (unsigned long long)info->mark.epoch, w->resource);
	case VERDICT_FOREIGN:
		break;
	}
	return error_set(e, OCF_ERR_GENERIC, EKEYREJECTED,
			 "'%s' is not let run: its mark (%s) and the stamp of '%s' (guest '%s', "
			 "uuid %s) do not belong together; was it started outside Ferry, or is the "
			 "resource another guest's?",
			 info->name, mark_state_name(info->mark.state), w->resource,
			 s ? s->domain : "none", s ? s->uuid : "none");
}

/* Without a stamp there is nothing to decide: resume what Ferry holds. */
static int run_plain(struct virt_dom *dom, const struct virt_info *info, struct ferry_error *e)
{
	if (info->mark.state == MARK_RUNNING || info->mark.state == MARK_NONE)
		return 0;
	return guest_run_claimed(dom, info, 0, "", e);
}

int guest_let_run(struct virt_conn *c, struct virt_dom *dom, const struct guest_where *w,
		  enum verdict *ret_verdict, struct ferry_error *e)
{
	struct virt_info info;
	struct stamp s;
	bool there = false;
	enum verdict v;
	int r = virt_look(dom, &info, e);

	if (r < 0)
		return r;
	if (domstate_leave_alone(info.run) &&
	    (info.mark.state == MARK_RUNNING || (info.mark.state == MARK_NONE && !w->resource))) {
		log_info("%s is %s: left as it is", info.name, virt_run_name(info.run));
		return 0;
	}
	switch (info.run) {
	case VIRT_RUNNING:
	case VIRT_PAUSED_IOERROR:
	case VIRT_PAUSED_USER:
		break;
	default:
		return error_set(e, OCF_ERR_GENERIC, EAGAIN, "'%s' cannot be let run: it is %s",
				 info.name, virt_run_name(info.run));
	}
	if (!w->resource)
		return run_plain(dom, &info, e);
	r = guest_read_stamp(w, &info.mark, &there, &s, e);
	if (r < 0)
		return r;
	v = verdict_of(&info.mark, info.uuid, there ? &s : NULL);
	if (v == VERDICT_RUN_ORIGINAL || v == VERDICT_RUN_CLAIMED) {
		r = guest_check_runs_here(dom, &info, w, &s, e);
		if (r < 0)
			return r;
	}
	if (info.run == VIRT_RUNNING && v == VERDICT_RUN_ORIGINAL)
		return info.mark.state == MARK_RUNNING
			       ? 0
			       : guest_run_claimed(dom, &info, info.mark.epoch, info.mark.nonce, e);
	step("verdict", "%s: %s", info.name, verdict_name(v));
	if (info.run == VIRT_RUNNING && v != VERDICT_RUN_CLAIMED)
		return error_set(e, OCF_ERR_GENERIC, EKEYREJECTED,
				 "'%s' runs here although it is not entitled to (%s): it was let "
				 "run outside Ferry; pause or end it",
				 info.name, verdict_name(v));
	if (ret_verdict)
		*ret_verdict = v;
	return act(c, dom, &info, w, v, there ? &s : NULL, e);
}

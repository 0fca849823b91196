/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A guest's run begins: its claim is written to the stamp, then its virtual CPUs are started,
 * unless they run already. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/guest/guest_priv.h"
#include "lib/util/log.h"
#include "lib/owner/disk.h"
#include "lib/util/ocf.h"

static int write_stamp(const struct guest_where *w, const struct virt_info *info, uint64_t epoch,
		       const char *nonce, struct ferry_error *e)
{
	struct stamp s = { .epoch = epoch };
	int r;

	snprintf(s.resource, sizeof s.resource, "%s", w->resource);
	snprintf(s.domain, sizeof s.domain, "%s", info->name);
	snprintf(s.uuid, sizeof s.uuid, "%s", info->uuid);
	snprintf(s.nonce, sizeof s.nonce, "%s", nonce);
	snprintf(s.node, sizeof s.node, "%s", w->node);
	r = guest_write_stamp(w, &s, e);
	if (r == 0)
		step("stamp-advanced", "epoch %llu", (unsigned long long)epoch);
	return r;
}

int guest_run_claimed(struct virt_dom *dom, const struct virt_info *info, uint64_t epoch,
		      const char *nonce, struct ferry_error *e)
{
	struct mark m = { .state = MARK_RUNNING, .epoch = epoch };
	int r;

	/* Its user's pause outlasts the move. */
	m.user_paused =
		info->mark.state == MARK_HELD ? info->mark.user_paused : virt_paused_by_user(info);
	if (m.user_paused) {
		step("left-paused", "%s", info->name);
	} else if (info->run != VIRT_RUNNING) {
		r = virt_resume(dom, e);
		if (r < 0)
			return r;
		step("resumed", "%s", info->name);
	}
	snprintf(m.nonce, sizeof m.nonce, "%s", nonce);
	return virt_set_mark(dom, &m, e);
}

int guest_claim_and_run(struct virt_dom *dom, const struct virt_info *info,
			const struct guest_where *w, uint64_t disk_epoch, struct ferry_error *e)
{
	struct mark m = info->mark;
	uint64_t epoch = (disk_epoch > m.epoch ? disk_epoch : m.epoch) + 1;
	int r = nonce_make(m.claim, e);

	if (r == 0)
		r = virt_set_mark(dom, &m, e);
	if (r < 0)
		return r;
	step("claim-marked", "%s", info->name);
	r = write_stamp(w, info, epoch, m.claim, e);
	return r < 0 ? r : guest_run_claimed(dom, info, epoch, m.claim, e);
}

int guest_claim_again(struct virt_dom *dom, const struct virt_info *info,
		      const struct guest_where *w, const struct stamp *s, struct ferry_error *e)
{
	struct virt_info original = *info;
	/* Before the mark advances, bring the stamp's file beside the disk up to date: a file that
	 * is two runs behind would speak against this memory. */
	int r = w->shared ? shared_stamp_catch_up(w->shared, s, w->deadline, e) : 0;

	original.mark = mark_held_run(s->epoch, info->mark.claim);
	original.mark.user_paused = info->mark.state == MARK_HELD && info->mark.user_paused;
	return r < 0 ? r : guest_claim_and_run(dom, &original, w, s->epoch, e);
}

int guest_check_runs_here(struct virt_dom *dom, const struct virt_info *info,
			  const struct guest_where *w, const struct stamp *s, struct ferry_error *e)
{
	struct mark m = info->mark;

	if (m.state != MARK_RUNNING || strcmp(s->node, w->node) == 0 ||
	    w->shared) /* there libvirt resumes it where it arrives */
		return 0;
	if (info->run == VIRT_RUNNING)
		virt_suspend(dom, NULL);
	m.claim[0] = '\0';
	if (nonce_make(m.nonce, NULL) == 0 && virt_set_mark(dom, &m, NULL) == 0)
		step("disinherited", "%s", info->name);
	return error_set(e, OCF_ERR_GENERIC, EKEYREJECTED,
			 "'%s' (%s here) was last let run on %s and did not come here by Ferry: a "
			 "copy there may have run on since, so this one is not let run; give it up "
			 "with: ferry-vm discard --domain '%s' --yes",
			 info->name, virt_run_name(info->run), s->node, info->name);
}

int guest_confirm_here(struct virt_dom *dom, const struct guest_where *w, struct ferry_error *e)
{
	struct virt_info info;
	struct stamp s;
	bool there = false;
	enum verdict v;
	int r = virt_look(dom, &info, e);

	if (r == 0)
		r = guest_read_stamp(w, &info.mark, &there, &s, e);
	if (r < 0)
		return r;
	v = verdict_of(&info.mark, info.uuid, there ? &s : NULL);
	if (v != VERDICT_RUN_ORIGINAL && v != VERDICT_RUN_CLAIMED)
		return error_set(e, OCF_ERR_GENERIC, EKEYREJECTED,
				 "'%s' is here, but the stamp of '%s' is not its own (%s)",
				 info.name, w->resource, verdict_name(v));
	r = guest_check_runs_here(dom, &info, w, &s, e);
	return r < 0 ? r : guest_claim_and_run(dom, &info, w, s.epoch, e);
}

int guest_enrol(struct virt_dom *dom, const struct guest_where *w, struct ferry_error *e)
{
	struct virt_info info;
	char nonce[NONCE_SIZE];
	bool there = false;
	struct stamp s = { .epoch = 0 };
	int r = virt_look(dom, &info, e);

	/* A paused guest may be a copy that a failed move has left: it must not get a new right to
	 * this disk. */
	if (r < 0 || info.run != VIRT_RUNNING || info.mark.state == MARK_HELD ||
	    info.mark.state == MARK_RESERVED)
		return r;
	r = guest_read_stamp(w, &info.mark, &there, &s, e);
	if (r < 0 || (there && verdict_of(&info.mark, info.uuid, &s) == VERDICT_RUN_ORIGINAL))
		return r;
	info.mark = (struct mark){ .state = MARK_RUNNING };
	r = nonce_make(nonce, e);
	if (r == 0)
		r = write_stamp(w, &info, s.epoch + 1, nonce, e);
	return r < 0 ? r : guest_run_claimed(dom, &info, s.epoch + 1, nonce, e);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A guest is held: paused with a mark that says whose memory it is, so that its gate can close
 * under it. */
#include <errno.h>
#include <string.h>

#include "lib/guest/guest_priv.h"
#include "lib/util/log.h"
#include "lib/owner/disk.h"
#include "lib/util/ocf.h"

/* S may be outdated. It still holds if it certifies this copy and the mark has no claim, because a
 * claim is marked before the stamp changes. */
static bool still_says(const struct stamp *s, const struct mark *m)
{
	return s && s->certified && m->state == MARK_HELD && !m->claim[0] && m->move[0] &&
	       strcmp(s->cert.move, m->move) == 0;
}

int guest_read_stamp(const struct guest_where *w, const struct mark *m, bool *ret_there,
		     struct stamp *ret_stamp, struct ferry_error *e)
{
	enum stamp_state state;
	char why[160];
	int r;

	if (w->shared) {
		r = shared_stamp_read(w->shared, m, w->deadline, ret_there, ret_stamp, why,
				      sizeof why, e);
		if (r == 0 && why[0])
			log_warning("%s: no saved memory is believed: %s", w->resource, why);
		return r;
	}
	if (still_says(w->stamp, m)) {
		*ret_stamp = *w->stamp;
		*ret_there = true;
		return 0;
	}
	r = stamp_read(w->stamp_minor, w->deadline, &state, ret_stamp, why, sizeof why, e);
	if (r < 0)
		return r;
	if (state == STAMP_FOREIGN)
		return error_set(e, OCF_ERR_GENERIC, EBADMSG,
				 "the last MiB of /dev/drbd%d holds no stamp that this Ferry knows "
				 "(%s): a newer layout wants a newer Ferry on this node; what is "
				 "nobody's data is erased as man ferry-drbd tells, under "
				 "stamp-init",
				 w->stamp_minor, why);
	*ret_there = state == STAMP_VALID;
	return 0;
}

int guest_write_stamp(const struct guest_where *w, struct stamp *s, struct ferry_error *e)
{
	return w->shared ? shared_stamp_write(w->shared, s, w->deadline, e)
			 : stamp_write(w->stamp_minor, s, w->deadline, e);
}

/* The mark that a possibly running guest gets while its gate is closed. If its claim is on the
 * stamp, its memory belongs to the run that the stamp names, whatever the mark says: the process
 * that resumed it died before it could update the mark. */
static struct mark held_mark(const struct virt_info *info, const struct guest_where *w)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct mark m = info->mark;
	bool there = false;
	struct stamp s;

	if (m.claim[0] && (w->shared || w->stamp_minor >= 0)) {
		if (guest_read_stamp(w, &m, &there, &s, &why) < 0)
			log_warning("%s", why.text);
		else if (there && !s.certified && strcmp(s.nonce, m.claim) == 0)
			return mark_held_run(s.epoch, s.nonce);
	}
	if (m.state == MARK_RUNNING) {
		m.state = MARK_HELD;
		m.user_paused = false; /* it runs, so that pause is over */
	}
	return m;
}

int guest_hold(struct virt_dom *dom, const struct guest_where *w, struct ferry_error *e)
{
	struct virt_info info;
	struct mark m;
	int r = virt_look(dom, &info, e);

	if (r < 0)
		return r;
	if (info.mark.state == MARK_NONE)
		return 0; /* not ours to pause */
	if (info.run != VIRT_RUNNING && info.run != VIRT_PAUSED_IOERROR)
		return 0;
	m = held_mark(&info, w);
	if (m.state != info.mark.state || m.epoch != info.mark.epoch)
		r = virt_set_mark(dom, &m, e);
	if (r == 0 && info.run == VIRT_RUNNING)
		r = virt_suspend(dom, e);
	if (r == 0)
		step("held", "%s", info.name);
	return r;
}

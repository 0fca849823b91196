/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/guest/agent.h"

#include <errno.h>

#include "lib/util/log.h"
#include "lib/virt/guest_agent.h"

#define SHARE 4 /* a request gets a quarter of the action's time, ... */
#define THAW_SHARE 2 /* ... a thaw half, because nothing else matters as much; ... */
#define ANSWER_MS 15000 /* ... at most this, in case the agent hangs, ... */
#define FREEZE_MS \
	60000 /* ... or this for a freeze, because the guest writes its caches back first */

static struct ferry_deadline bound(struct ferry_deadline deadline, int share, int64_t max_ms)
{
	return deadline.at == INT64_MAX
		       ? deadline_in(max_ms)
		       : deadline_min(deadline_in((deadline.at - now_ms()) / share), max_ms);
}

static int thaw(struct virt_dom *dom, struct ferry_deadline deadline, struct ferry_error *err)
{
	int r = virt_agent(dom, VIRT_AGENT_THAW, bound(deadline, THAW_SHARE, ANSWER_MS), err);

	if (r == 0)
		r = virt_set_frozen(dom, false, err);
	return r;
}

int guest_agent_thaw(struct virt_dom *dom, const char *name, struct ferry_deadline deadline,
		     struct ferry_error *err)
{
	int r;

	if (!virt_is_frozen(dom))
		return 0;
	r = thaw(dom, deadline, err);
	if (r < 0)
		return r;
	trace_event("fs-thawed", "%s", name);
	return 1;
}

void guest_agent_set_clock(struct virt_dom *dom, const char *name, struct ferry_deadline deadline)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	int r = virt_agent(dom, VIRT_AGENT_SET_TIME, bound(deadline, SHARE, ANSWER_MS), &why);

	if (r == 0)
		trace_event("clock-set", "%s", name);
	else if (r != -ENOTSUP)
		log_warning("%s: its clock stood still with it and could not be set (virsh domtime "
			    "'%s' --now): %s",
			    name, name, why.text);
}

/* The failed freeze may have frozen some file systems. After a time-out libvirt may even start it
 * later: then keep the note, for one more thaw. */
static int undo_freeze(struct virt_dom *dom, int r, struct ferry_deadline deadline,
		       struct ferry_error *err)
{
	return r == -ETIMEDOUT ? virt_agent(dom, VIRT_AGENT_THAW,
					    bound(deadline, THAW_SHARE, ANSWER_MS), err)
			       : thaw(dom, deadline, err);
}

void guest_agent_freeze(struct virt_dom *dom, const char *name, struct ferry_deadline deadline)
{
	struct ferry_error why = FERRY_ERROR_INIT, left = FERRY_ERROR_INIT;
	/* Thaw first: this proves that the agent is able to, and undoes what a killed save has
	 * left. Only then may anything be frozen. */
	int r = thaw(dom, deadline, &why);

	if (r == 0)
		r = virt_set_frozen(dom, true, &why);
	if (r == 0) {
		trace_event("freeze-recorded", "%s", name);
		r = virt_agent(dom, VIRT_AGENT_FREEZE, bound(deadline, SHARE, FREEZE_MS), &why);
		if (r < 0 && undo_freeze(dom, r, deadline, &left) < 0)
			log_warning("%s: its file systems may be frozen, and are thawed as soon as "
				    "its agent answers: %s",
				    name, left.text);
	}
	if (r == 0)
		trace_event("fs-frozen", "%s", name);
	else
		log_warning("%s: it is saved without its file systems being frozen: %s", name,
			    why.text);
}

void guest_agent_post_resume(struct virt_dom *dom, bool clock_behind,
			     struct ferry_deadline deadline)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct virt_info info;
	int r = virt_get_info(dom, &info, &why);

	if (r < 0 ||
	    info.run != VIRT_RUNNING) /* its user keeps it paused; the monitor thaws it later */
		return;
	if (guest_agent_thaw(dom, info.name, deadline, &why) < 0) {
		log_error("%s: its file systems were frozen when it was saved, and are not thawed "
			  "yet: %s",
			  info.name, why.text);
		return; /* the agent would not set the clock either; the monitor that thaws the
			   guest does */
	}
	if (clock_behind)
		guest_agent_set_clock(dom, info.name, deadline);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Guest agent commands around a checkpoint. */
#include "lib/vm/guest/qemu_ga.h"

#include <errno.h>

#include "lib/util/log.h"
#include "lib/vm/virt/guest_agent.h"

/* A command gets this fraction of the remaining time. A thaw matters most, so it gets more. */
#define COMMAND_DIVISOR 4
#define THAW_DIVISOR 2

/* Upper limits, in case the agent hangs. A freeze has to flush the guest's caches. */
#define COMMAND_TIMEOUT_MS 15000
#define FREEZE_TIMEOUT_MS 60000

static struct ferry_deadline command_deadline(struct ferry_deadline deadline, int divisor,
					      int64_t max_ms)
{
	if (deadline.at == INT64_MAX)
		return deadline_in(max_ms);
	return deadline_min(deadline_in((deadline.at - now_ms()) / divisor), max_ms);
}

static int send_thaw(struct virt_dom *dom, struct ferry_deadline deadline, struct ferry_error *err)
{
	return virt_agent(dom, VIRT_AGENT_THAW,
			  command_deadline(deadline, THAW_DIVISOR, COMMAND_TIMEOUT_MS), err);
}

static int thaw_and_clear_flag(struct virt_dom *dom, struct ferry_deadline deadline,
			       struct ferry_error *err)
{
	int r;

	r = send_thaw(dom, deadline, err);
	if (r < 0)
		return r;
	return virt_set_frozen(dom, false, err);
}

int qemu_ga_thaw(struct virt_dom *dom, const char *name, struct ferry_deadline deadline,
		 struct ferry_error *err)
{
	int r;

	if (!virt_is_frozen(dom))
		return 0;
	r = thaw_and_clear_flag(dom, deadline, err);
	if (r < 0)
		return r;
	trace_event("fs-thawed", "%s", name);
	return 1;
}

void qemu_ga_set_clock(struct virt_dom *dom, const char *name, struct ferry_deadline deadline)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r;

	r = virt_agent(dom, VIRT_AGENT_SET_TIME,
		       command_deadline(deadline, COMMAND_DIVISOR, COMMAND_TIMEOUT_MS), &cause);
	if (r == 0)
		trace_event("clock-set", "%s", name);
	else if (r != -ENOTSUP)
		log_warning("%s: guest clock is behind and could not be set (virsh domtime '%s' "
			    "--now): %s",
			    name, name, cause.text);
}

/*
 * A failed freeze may have frozen some file systems. After a timeout libvirt may even start it
 * later, so the flag is kept for another thaw.
 */
static void undo_freeze(struct virt_dom *dom, const char *name, bool timed_out,
			struct ferry_deadline deadline)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = send_thaw(dom, deadline, &cause);

	if (r >= 0 && !timed_out)
		r = virt_set_frozen(dom, false, &cause);
	if (r < 0)
		log_warning("%s: file systems may be frozen, and will be thawed when the guest "
			    "agent responds: %s",
			    name, cause.text);
}

int qemu_ga_try_freeze(struct virt_dom *dom, const char *name, struct ferry_deadline deadline,
		       struct ferry_error *err)
{
	int r;

	/* Thaw first, to prove that the agent can thaw, and to clean up after a killed save. */
	r = thaw_and_clear_flag(dom, deadline, err);
	if (r < 0)
		return r;
	r = virt_set_frozen(dom, true, err);
	if (r < 0)
		return r;
	trace_event("freeze-recorded", "%s", name);

	r = virt_agent(dom, VIRT_AGENT_FREEZE,
		       command_deadline(deadline, COMMAND_DIVISOR, FREEZE_TIMEOUT_MS), err);
	if (r < 0) {
		undo_freeze(dom, name, r == -ETIMEDOUT, deadline);
		return r;
	}
	trace_event("fs-frozen", "%s", name);
	return 0;
}

void qemu_ga_freeze(struct virt_dom *dom, const char *name, struct ferry_deadline deadline)
{
	struct ferry_error cause = FERRY_ERROR_INIT;

	if (qemu_ga_try_freeze(dom, name, deadline, &cause) < 0)
		log_warning("%s: saving without freezing the file systems: %s", name, cause.text);
}

void qemu_ga_post_resume(struct virt_dom *dom, bool set_clock, struct ferry_deadline deadline)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct virt_info info;

	/* If the user keeps it paused, a later monitor thaws it. */
	if (virt_get_info(dom, &info, NULL) < 0 || info.state != VIRT_RUNNING)
		return;

	if (qemu_ga_thaw(dom, info.name, deadline, &cause) < 0) {
		/* Setting the clock would fail too. The monitor that thaws the guest does it. */
		log_error("%s: file systems were frozen for the checkpoint and are not thawed yet: "
			  "%s",
			  info.name, cause.text);
		return;
	}
	if (set_clock)
		qemu_ga_set_clock(dom, info.name, deadline);
}

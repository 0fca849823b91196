/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Opens the gate and resumes the guest that waits behind it. */
#include "lib/storage/gate_start.h"

#include <errno.h>
#include <string.h>

#include "lib/disk/disk.h"
#include "lib/disk/handoff_file.h"
#include "lib/drbd/drbd.h"
#include "lib/guest/activate.h"
#include "lib/guest/resume_policy_file.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/virt/hypervisor.h"

/* Let the guest behind the gate run, if there is one here. */
static int release_guest(const struct gate_opts *opts, int owner_minor, struct ferry_error *err)
{
	struct guest_ctx ctx = { .resource = opts->resource,
				 .owner_minor = owner_minor,
				 .node = opts->node,
				 .deadline = opts->deadline };
	struct virt_conn *conn = NULL;
	struct virt_dom *dom = NULL;
	struct virt_info info;
	pid_t pid = virt_find_process(opts->domain, NULL);
	int r;

	if (pid < 0)
		return error_set(err, OCF_ERR_GENERIC, -pid,
				 "/proc cannot be searched for QEMU: %s", strerror(-pid));
	if (pid == 0) {
		log_info("%s: no guest here", opts->resource);
		return 0;
	}
	/* The move's own action has already resumed the guest, and this start only confirms that.
	 * It must not fail because libvirtd is being restarted, or Pacemaker would move the guest
	 * back. */
	if (handoff_file_read(HANDOFF_GATE, opts->resource, NULL) == HANDOFF_ACQUIRED &&
	    guest_is_activated(opts->domain, pid, &ctx))
		return 0;
	resume_policy_read(opts->domain, &ctx.policy);
	ctx.downtime_ms = ctx.policy.downtime_ms;
	r = virt_open_local(opts->hypervisor, opts->deadline, &conn, err);
	if (r == 0)
		r = virt_lookup(conn, opts->domain, &dom, err);
	if (r == 0 && dom)
		r = virt_get_info(dom, &info, err);
	if (r == 0 && dom && info.state != VIRT_OFF)
		r = guest_activate(conn, &dom, &ctx, err);
	virt_dom_free(dom);
	virt_close(conn);
	return r;
}

/* This node was demoted ahead of Pacemaker, for a move that was then turned back. Pacemaker still
 * believes it promoted, and will not promote it. */
static int promote_again(const struct gate_opts *opts, struct drbd_state *state,
			 struct ferry_error *err)
{
	const struct disk_opts disk = { .resource = opts->resource, .deadline = opts->deadline };
	int r;

	/* With several volumes, the hand-off may have been killed after it had demoted some of
	 * them. */
	if ((state->role != DRBD_SECONDARY && state->nvolumes == 1) ||
	    handoff_file_read(HANDOFF_DISK, opts->resource, NULL) != HANDOFF_RELEASED)
		return 0;
	r = disk_promote(&disk, err);
	return r < 0 ? r : drbd_get_state(opts->resource, opts->deadline, state, err);
}

int gate_start(const struct gate_opts *opts, struct ferry_error *err)
{
	struct drbd_state state;
	struct drbd_conf conf;
	int r = drbd_get_state(opts->resource, opts->deadline, &state, err);

	/* If the resource is up, its configuration is not needed, and reading it would lengthen the
	 * guest's pause. */
	if (r == 0 && !state.exists)
		r = drbd_conf_load(opts->resource, opts->deadline, &conf, err);
	if (r == 0)
		r = promote_again(opts, &state, err);
	if (r < 0)
		return r;
	/* Check the role first: DRBD 9 with auto-promote would promote itself when its device is
	 * opened. */
	if (state.role != DRBD_PRIMARY || !drbd_all_uptodate(&state))
		return error_set(err, OCF_ERR_GENERIC, EROFS,
				 "the gate of '%s' stays closed: DRBD is %s%s here; promote it "
				 "first",
				 opts->resource, drbd_role_name(state.role),
				 state.role == DRBD_PRIMARY ? " with a disk that is not UpToDate"
							    : "");
	drbd_conf_from_state(&state, &conf);
	r = gate_check_space(&conf, true, opts->deadline, err);
	if (r == 0)
		r = gate_open(&conf, opts->deadline, err);
	if (r == 0)
		r = release_guest(opts, conf.minors[0], err);
	if (r == 0)
		handoff_file_end(HANDOFF_GATE, opts->resource);
	return r;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Opens the gate and resumes the guest that waits behind it. */
#include "lib/vm/storage/gate_start.h"

#include <errno.h>

#include "lib/drbd/drbd.h"
#include "lib/drbd_agent/actions.h"
#include "lib/drbd_agent/handoff_file.h"
#include "lib/drbd_agent/takeover_lock.h"
#include "lib/gate/exclusion.h"
#include "lib/util/log.h"
#include "lib/vm/guest/activate.h"
#include "lib/vm/guest/resume_policy_file.h"
#include "lib/vm/virt/hypervisor.h"

/* Resume the guest behind the gate, if it is on this node. */
static int resume_guest(const struct gate_opts *opts, int owner_minor, struct ferry_error *err)
{
	struct guest_ctx ctx = { .resource = opts->resource,
				 .owner_minor = owner_minor,
				 .node = opts->node,
				 .deadline = opts->deadline };
	virt_autoconn struct virt_conn *conn = NULL;
	virt_autodom struct virt_dom *dom = NULL;
	struct virt_info info;
	pid_t pid = virt_find_instance(opts->domain, NULL);
	int r;

	if (pid < 0)
		return virt_find_error(pid, err);
	if (pid == 0) {
		log_info("%s: no guest on this node", opts->resource);
		return 0;
	}
	/*
	 * After an early handoff this start only confirms that the guest runs. It must not fail
	 * because libvirtd is restarting, or Pacemaker would migrate the guest back.
	 */
	if (handoff_file_read(HANDOFF_GATE, opts->resource, NULL) == HANDOFF_ACQUIRED &&
	    guest_is_activated(opts->domain, pid, &ctx))
		return 0;
	resume_policy_read(opts->domain, &ctx.policy);
	ctx.downtime_ms = ctx.policy.downtime_ms;
	r = virt_open_local(opts->hypervisor, opts->deadline, &conn, err);
	if (r < 0)
		return r;
	r = virt_lookup(conn, opts->domain, &dom, err);
	if (r < 0 || !dom)
		return r;
	r = virt_get_info(dom, &info, err);
	if (r < 0 || info.state == VIRT_OFF)
		return r;
	return guest_activate(conn, &dom, &ctx, err);
}

/*
 * Promote a disk that an early handoff has demoted, and refresh STATE. After a reversed migration,
 * Pacemaker believes that this node is still promoted, and schedules no promotion.
 */
static int promote_again(const struct gate_opts *opts, struct drbd_state *state,
			 struct ferry_error *err)
{
	const struct drbd_agent_opts disk = { .resource = opts->resource,
					      .has_clone = true,
					      .deadline = opts->deadline };
	int r;

	/* Even a Primary needs this: the handoff may have demoted some volumes, and left a record.
	 */
	if (handoff_file_read(HANDOFF_DISK, opts->resource, NULL) != HANDOFF_RELEASED)
		return 0;
	r = drbd_agent_promote(&disk, err);
	if (r < 0)
		return r;
	return drbd_get_state(opts->resource, opts->deadline, state, err);
}

int gate_start(const struct gate_opts *opts, struct ferry_error *err)
{
	VOLUMES_SHARE(opts->resource, opts->deadline);
	TAKEOVER_EXCLUDE(opts->resource, opts->deadline);
	struct drbd_state state;
	struct drbd_conf conf;
	int r = drbd_get_state(opts->resource, opts->deadline, &state, err);

	if (r < 0)
		return r;
	/* For a resource that is up, reading the configuration would only add downtime. */
	if (!state.exists) {
		r = drbd_conf_load(opts->resource, opts->deadline, &conf, err);
		if (r < 0)
			return r;
	}
	r = promote_again(opts, &state, err);
	if (r < 0)
		return r;

	/* Check the role first: with auto-promote, opening the device would promote DRBD 9. */
	if (state.role != DRBD_PRIMARY || !drbd_all_uptodate(&state))
		return error_fail(err, EROFS,
				  "the gate of '%s' stays closed: DRBD is %s%s, and a gate opens "
				  "only on an UpToDate Primary",
				  opts->resource, drbd_role_name(state.role),
				  state.role == DRBD_PRIMARY ? " with a disk that is not UpToDate"
							     : "");
	drbd_conf_from_state(&state, &conf);
	r = gate_check_space(&conf, true, opts->deadline, err);
	if (r < 0)
		return r;
	r = gate_open(&conf, opts->deadline, err);
	if (r < 0)
		return r;
	if (opts->domain)
		r = resume_guest(opts, conf.minors[0], err);
	if (r < 0)
		return r;
	handoff_file_end(HANDOFF_GATE, opts->resource);
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/agent/gate.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/disk/disk.h"
#include "lib/disk/handoff_file.h"
#include "lib/drbd/drbd.h"
#include "lib/gate/device.h"
#include "lib/guest/activate.h"
#include "lib/guest/resume_policy_file.h"
#include "lib/migration/recover.h"
#include "lib/owner/disk.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/virt/hypervisor.h"
#include "lib/vm/vm.h"

#define CLOSE_MAX_MS 30000 /* a stop keeps half of its time for closing, at most this */

struct gates {
	struct gate_device g[DRBD_MAX_VOLUMES];
	unsigned int n;
};

void gate_find_guest(struct gate_opts *opts)
{
	ferry_autoclosedir DIR *dir = NULL;
	struct domstatus s;

	if (opts->domain && virt_status_active(opts->domain, &s)) {
		if (strcmp(s.gate, opts->resource) == 0)
			return;
		log_warning("domain='%s' does not use the gate of '%s', and is left alone",
			    opts->domain, opts->resource);
		opts->domain = NULL;
	}
	while (virt_status_next(&dir, &s)) {
		if (strcmp(s.gate, opts->resource) != 0)
			continue;
		log_warning("the guest behind the gate of '%s' is '%s': set domain to that",
			    opts->resource, s.name);
		memcpy(opts->found, s.name, sizeof opts->found);
		opts->domain = opts->found;
		return;
	}
}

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
	resume_policy_read(opts->domain, &ctx.plan);
	ctx.downtime_ms = ctx.plan.downtime_ms;
	r = virt_open_local(opts->hypervisor, opts->deadline, &conn, err);
	if (r == 0)
		r = virt_lookup(conn, opts->domain, &dom, err);
	if (r == 0 && dom)
		r = virt_get_info(dom, &info, err);
	if (r == 0 && dom && info.run != VIRT_OFF)
		r = guest_activate(conn, &dom, &ctx, err);
	virt_dom_free(dom);
	virt_close(conn);
	return r;
}

static int bring_open(const struct drbd_conf *conf, struct ferry_deadline deadline,
		      struct ferry_error *err)
{
	struct gates gates = { .n = 0 };
	int r = gate_list_configured(conf, gates.g, &gates.n, err);

	for (unsigned int i = 0; r == 0 && i < gates.n; i++)
		r = gate_set_state(&gates.g[i], GATE_WANT_OPEN, deadline, err);
	return r;
}

int gate_open(const struct drbd_conf *conf, struct ferry_deadline deadline, struct ferry_error *err)
{
	int r = bring_open(conf, deadline, err);

	if (r == -ERANGE) {
		error_clear(err);
		r = gate_resize(conf, true, deadline, err);
		if (r == 0)
			r = bring_open(conf, deadline, err);
	}
	if (r == 0)
		trace_event("gate-opened", "%s", conf->resource);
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

/* Would opening the gate of volume 0 cut the disk's content short? */
static int check_room(const struct drbd_conf *conf, bool reserve, struct ferry_deadline deadline,
		      struct ferry_error *err)
{
	struct gates gates = { .n = 0 };
	struct gate_info info;
	int r = gate_list_configured(conf, gates.g, &gates.n, err);

	if (r < 0)
		return r;
	r = gate_get_info(&gates.g[0], &info, err);
	if (r < 0 || info.state == GATE_OPEN)
		return r;
	if (info.sectors > 0 && info.sectors < gates.g[0].sectors)
		return 0; /* it has grown: owner_disk_relocate() checks that */
	return owner_disk_check_space(conf->minors[0], reserve, deadline, err);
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
	r = check_room(&conf, true, opts->deadline, err);
	if (r == 0)
		r = gate_open(&conf, opts->deadline, err);
	if (r == 0)
		r = release_guest(opts, conf.minors[0], err);
	if (r == 0)
		handoff_file_end(HANDOFF_GATE, opts->resource);
	return r;
}

/* Pause a guest that could still write, and keep its memory, so that the gate can close under it.
 */
static int hold_guest(const struct gate_opts *opts, struct ferry_error *err)
{
	struct guest_ctx ctx = { .resource = opts->resource,
				 .owner_minor = -1,
				 .node = opts->node,
				 .deadline = opts->deadline };
	struct virt_conn *conn = NULL;
	struct virt_dom *dom = NULL;
	pid_t pid = virt_find_process(opts->domain, NULL);
	struct drbd_conf conf;
	int r;

	if (pid == 0)
		return 0;
	if (pid < 0)
		return error_set(err, OCF_ERR_GENERIC, -pid,
				 "/proc cannot be searched for QEMU: %s", strerror(-pid));
	r = virt_open_local(opts->hypervisor, opts->deadline, &conn, err);
	if (r == 0)
		r = virt_lookup(conn, opts->domain, &dom, err);
	if (r == 0 && !dom)
		r = error_set(err, OCF_ERR_GENERIC, EBUSY, "libvirt does not know it");
	if (r == 0 && drbd_conf_load(opts->resource, opts->deadline, &conf, NULL) == 0 &&
	    conf.nvolumes > 0)
		ctx.owner_minor = conf.minors[0];
	if (r == 0)
		r = guest_hold(dom, &ctx, err);
	if (r < 0)
		error_context(err,
			      "QEMU process %d of '%s' can still write through the gate of '%s'",
			      (int)pid, opts->domain, opts->resource);
	virt_dom_free(dom);
	virt_close(conn);
	return r;
}

static int hold_in_child(void *arg, void *reply, struct ferry_error *err)
{
	(void)reply;
	return hold_guest(arg, err);
}

/*
 * If libvirtd or QEMU does not answer, the gate is closed all the same, since a failed stop would
 * get the node fenced. No write is lost: QEMU pauses at the first error (error_policy='stop'), and
 * repeats the request when the gate's start resumes it.
 */
static void try_hold_guest(const struct gate_opts *opts)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct gate_opts hold = *opts;

	if (virt_find_process(opts->domain, NULL) == 0)
		return;
	hold.deadline = deadline_reserve(opts->deadline, 2, CLOSE_MAX_MS);
	if (bounded("pausing the guest", hold_in_child, &hold, NULL, 0, hold.deadline, &why) < 0)
		log_warning("%s; closing the gate of '%s' anyway", why.text, opts->resource);
}

/* What is left to close? *ret_open: writes can still pass. *ret_left: a closed device is suspended,
 * or has the table of an interrupted start loaded beside its own, which holds DRBD's device as
 * well. */
static int what_is_left(const struct gates *gates, bool *ret_open, bool *ret_left,
			struct ferry_error *err)
{
	struct gate_info info;

	*ret_open = *ret_left = false;
	for (unsigned int i = 0; i < gates->n; i++) {
		int r = gate_get_info(&gates->g[i], &info, err);

		if (r < 0)
			return r;
		if (info.major != 0)
			*ret_open = true;
		else if (info.state == GATE_CLOSED_LOADED || info.state == GATE_CLOSED_SUSPENDED)
			*ret_left = true;
	}
	return 0;
}

int gate_close(const struct gate_opts *opts, struct ferry_error *err)
{
	struct gates gates = { .n = 0 };
	bool open = false, left = false;
	int r = gate_list(opts->resource, gates.g, DRBD_MAX_VOLUMES, &gates.n, err);

	if (r == 0)
		r = what_is_left(&gates, &open, &left, err);
	if (r < 0 || (!open && !left))
		return r;
	for (unsigned int i = 0; r == 0 && i < gates.n; i++)
		r = gate_set_state(&gates.g[i], GATE_WANT_CLOSED, opts->deadline, err);
	if (r == 0)
		trace_event("gate-closed", "%s", opts->resource);
	return r;
}

int gate_stop(const struct gate_opts *opts, struct ferry_error *err)
{
	const struct vm_opts vm = { .domain = opts->domain,
				    .gate = opts->resource,
				    .hypervisor = opts->hypervisor,
				    .node = opts->node,
				    .transport = "tls",
				    .deadline = opts->deadline };
	const struct disk_opts disk = { .resource = opts->resource, .deadline = opts->deadline };
	struct ferry_error why = FERRY_ERROR_INIT;
	struct gates gates = { .n = 0 };
	bool open = false, left = false;
	int r = gate_list(opts->resource, gates.g, DRBD_MAX_VOLUMES, &gates.n, &why);

	/* A kernel without device-mapper has no gate. */
	if (r < 0)
		return why.code == OCF_ERR_INSTALLED ? 0
						     : error_set(err, why.code, -r, "%s", why.text);
	r = what_is_left(&gates, &open, &left, err);
	/* This is the last moment at which this node can write the certificate that a dead mover
	 * left unwritten. A guest that is still here needs none. */
	if (r == 0 && open && opts->domain)
		r = migration_recover(opts->domain, &vm, err);
	if (r < 0 && r != -EBUSY && open && opts->domain &&
	    virt_find_process(opts->domain, NULL) > 0) {
		log_warning("the gate of '%s' is closed all the same: %s", opts->resource,
			    err ? err->text : "a move is not settled");
		error_clear(err);
		r = 0;
	}
	if (r == 0 && open && opts->domain)
		try_hold_guest(opts);
	if (r == 0 && (open || left))
		r = gate_close(opts, err);
	if (r == 0)
		handoff_file_end(HANDOFF_GATE, opts->resource);
	/* Pacemaker may have found the gate open after the hand-off, without knowing that the disk
	 * was promoted for it: nobody else would demote the disk. */
	if (r == 0 && disk_demote_unconfirmed(&disk, &why) < 0)
		log_warning("%s", why.text);
	return r;
}

int gate_validate(const struct gate_opts *opts, int level, struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;
	struct drbd_state state;
	struct drbd_conf conf;
	int r;

	if (level < 10)
		return 0;
	r = drbd_conf_load(opts->resource, opts->deadline, &conf, err);
	if (r < 0)
		return r;
	drbd_conf_findings(&conf, drbd_module_major() >= 9, &findings);
	if (drbd_get_state(opts->resource, opts->deadline, &state, findings_next(&findings)) == 0 &&
	    state.role == DRBD_PRIMARY)
		check_room(&conf, false, opts->deadline, findings_next(&findings));
	return findings_report(&findings, err);
}

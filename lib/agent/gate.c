/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/agent/gate.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/disk/disk.h"
#include "lib/guest/activate.h"
#include "lib/vm/vm.h"
#include "lib/migration/recover.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/bounded.h"
#include "lib/gate/device.h"
#include "lib/drbd/drbd.h"
#include "lib/disk/handoff_file.h"
#include "lib/util/proc.h"
#include "lib/owner/disk.h"
#include "lib/guest/resume_policy_file.h"
#include "lib/virt/status.h"
#include "lib/util/ocf.h"

#define CLOSE_MAX_MS 30000 /* a stop keeps half of its time for closing, at most this */

struct gates {
	struct dm_gate g[DRBD_MAX_VOLUMES];
	unsigned int n;
};

void gate_find_guest(struct gate_opts *o)
{
	ferry_autoclosedir DIR *dir = NULL;
	struct domstatus s;

	if (o->domain && virt_status_active(o->domain, &s)) {
		if (strcmp(s.gate, o->resource) == 0)
			return;
		log_warning("domain='%s' does not use the gate of '%s', and is left alone",
			    o->domain, o->resource);
		o->domain = NULL;
	}
	while (virt_status_next(&dir, &s)) {
		if (strcmp(s.gate, o->resource) != 0)
			continue;
		log_warning("the guest behind the gate of '%s' is '%s': set domain to that",
			    o->resource, s.name);
		memcpy(o->found, s.name, sizeof o->found);
		o->domain = o->found;
		return;
	}
}

/* Let the guest behind the gate run, if there is one here. */
static int release_guest(const struct gate_opts *o, int stamp_minor, struct ferry_error *e)
{
	struct guest_where w = { .resource = o->resource,
				 .stamp_minor = stamp_minor,
				 .node = o->node,
				 .deadline = o->deadline };
	struct virt_conn *c = NULL;
	struct virt_dom *dom = NULL;
	struct virt_info info;
	pid_t pid = proc_find_qemu(o->domain, NULL);
	int r;

	if (pid < 0)
		return error_set(e, OCF_ERR_GENERIC, -pid, "/proc cannot be searched for QEMU: %s",
				 strerror(-pid));
	if (pid == 0) {
		log_info("%s: no guest here", o->resource);
		return 0;
	}
	/* The move's own action has already resumed the guest, and this start only confirms that.
	 * It must not fail because libvirtd is being restarted, or Pacemaker would move the guest
	 * back. */
	if (handoff_file_read(HANDOFF_GATE, o->resource, NULL) == HANDOFF_TOOK &&
	    guest_runs_by_files(o->domain, pid, &w))
		return 0;
	start_file_read(o->domain, &w.plan);
	w.downtime_ms = w.plan.downtime_ms;
	r = virt_open_here(o->hypervisor, o->deadline, &c, e);
	if (r == 0)
		r = virt_lookup(c, o->domain, &dom, e);
	if (r == 0 && dom)
		r = virt_look(dom, &info, e);
	if (r == 0 && dom && info.run != VIRT_OFF)
		r = guest_release(c, &dom, &w, e);
	virt_dom_free(dom);
	virt_close(c);
	return r;
}

static int bring_open(const struct drbd_conf *c, struct ferry_deadline d, struct ferry_error *e)
{
	struct gates gates = { .n = 0 };
	int r = drbd_gates(c, gates.g, &gates.n, e);

	for (unsigned int i = 0; r == 0 && i < gates.n; i++)
		r = dm_gate_bring(&gates.g[i], GATE_WANT_OPEN, d, e);
	return r;
}

int gate_bring_open(const struct drbd_conf *c, struct ferry_deadline d, struct ferry_error *e)
{
	int r = bring_open(c, d, e);

	if (r == -ERANGE) {
		error_clear(e);
		r = gate_follow(c, true, d, e);
		if (r == 0)
			r = bring_open(c, d, e);
	}
	if (r == 0)
		step("gate-opened", "%s", c->resource);
	return r;
}

/* This node was demoted ahead of Pacemaker, for a move that was then turned back. Pacemaker still
 * believes it promoted, and will not promote it. */
static int promote_again(const struct gate_opts *o, struct drbd_state *s, struct ferry_error *e)
{
	const struct disk_opts disk = { .resource = o->resource, .deadline = o->deadline };
	int r;

	/* With several volumes, the hand-off may have been killed after it had demoted some of
	 * them. */
	if ((s->role != DRBD_SECONDARY && s->nvolumes == 1) ||
	    handoff_file_read(HANDOFF_DISK, o->resource, NULL) != HANDOFF_GAVE)
		return 0;
	r = disk_promote(&disk, e);
	return r < 0 ? r : drbd_state_now(o->resource, o->deadline, s, e);
}

/* Would opening the gate of volume 0 cut the disk's content short? */
static int check_room(const struct drbd_conf *c, bool reserve, struct ferry_deadline d,
		      struct ferry_error *e)
{
	struct gates gates = { .n = 0 };
	struct dm_seen seen;
	int r = drbd_gates(c, gates.g, &gates.n, e);

	if (r < 0)
		return r;
	r = dm_gate_look(&gates.g[0], &seen, e);
	if (r < 0 || seen.state == GATE_OPEN)
		return r;
	if (seen.sectors > 0 && seen.sectors < gates.g[0].sectors)
		return 0; /* it has grown: stamp_follow() checks that */
	return stamp_check_room(c->minors[0], reserve, d, e);
}

int gate_open(const struct gate_opts *o, struct ferry_error *e)
{
	struct drbd_state s;
	struct drbd_conf c;
	int r = drbd_state_now(o->resource, o->deadline, &s, e);

	/* If the resource is up, its configuration is not needed, and reading it would lengthen the
	 * guest's pause. */
	if (r == 0 && !s.exists)
		r = drbd_conf_load(o->resource, o->deadline, &c, e);
	if (r == 0)
		r = promote_again(o, &s, e);
	if (r < 0)
		return r;
	/* Check the role first: DRBD 9 with auto-promote would promote itself when its device is
	 * opened. */
	if (s.role != DRBD_PRIMARY || !drbd_all_uptodate(&s))
		return error_set(e, OCF_ERR_GENERIC, EROFS,
				 "the gate of '%s' stays closed: DRBD is %s%s here; promote it "
				 "first",
				 o->resource, drbd_role_name(s.role),
				 s.role == DRBD_PRIMARY ? " with a disk that is not UpToDate" : "");
	drbd_conf_as_up(&s, &c);
	r = check_room(&c, true, o->deadline, e);
	if (r == 0)
		r = gate_bring_open(&c, o->deadline, e);
	if (r == 0)
		r = release_guest(o, c.minors[0], e);
	if (r == 0)
		handoff_file_end(HANDOFF_GATE, o->resource);
	return r;
}

/* Pause a guest that could still write, and keep its memory, so that the gate can close under it.
 */
static int hold_guest(const struct gate_opts *o, struct ferry_error *e)
{
	struct guest_where w = { .resource = o->resource,
				 .stamp_minor = -1,
				 .node = o->node,
				 .deadline = o->deadline };
	struct virt_conn *c = NULL;
	struct virt_dom *dom = NULL;
	pid_t pid = proc_find_qemu(o->domain, NULL);
	struct drbd_conf conf;
	int r;

	if (pid == 0)
		return 0;
	if (pid < 0)
		return error_set(e, OCF_ERR_GENERIC, -pid, "/proc cannot be searched for QEMU: %s",
				 strerror(-pid));
	r = virt_open_here(o->hypervisor, o->deadline, &c, e);
	if (r == 0)
		r = virt_lookup(c, o->domain, &dom, e);
	if (r == 0 && !dom)
		r = error_set(e, OCF_ERR_GENERIC, EBUSY, "libvirt does not know it");
	if (r == 0 && drbd_conf_load(o->resource, o->deadline, &conf, NULL) == 0 &&
	    conf.nvolumes > 0)
		w.stamp_minor = conf.minors[0];
	if (r == 0)
		r = guest_hold(dom, &w, e);
	if (r < 0)
		error_context(e, "QEMU process %d of '%s' can still write through the gate of '%s'",
			      (int)pid, o->domain, o->resource);
	virt_dom_free(dom);
	virt_close(c);
	return r;
}

static int hold_in_child(void *arg, void *reply, struct ferry_error *e)
{
	(void)reply;
	return hold_guest(arg, e);
}

/*
 * If libvirtd or QEMU does not answer, the gate is closed all the same, since a failed stop would
 * get the node fenced. No write is lost: QEMU pauses at the first error (error_policy='stop'), and
 * repeats the request when the gate's start resumes it.
 */
static void try_hold_guest(const struct gate_opts *o)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct gate_opts hold = *o;

	if (proc_find_qemu(o->domain, NULL) == 0)
		return;
	hold.deadline = deadline_keep(o->deadline, 2, CLOSE_MAX_MS);
	if (bounded("pausing the guest", hold_in_child, &hold, NULL, 0, hold.deadline, &why) < 0)
		log_warning("%s; closing the gate of '%s' anyway", why.text, o->resource);
}

/* What is left to close? *ret_open: writes can still pass. *ret_left: a closed device is suspended,
 * or has the table of an interrupted start loaded beside its own, which holds DRBD's device as
 * well. */
static int what_is_left(const struct gates *gates, bool *ret_open, bool *ret_left,
			struct ferry_error *e)
{
	struct dm_seen seen;

	*ret_open = *ret_left = false;
	for (unsigned int i = 0; i < gates->n; i++) {
		int r = dm_gate_look(&gates->g[i], &seen, e);

		if (r < 0)
			return r;
		if (seen.major != 0)
			*ret_open = true;
		else if (seen.state == GATE_CLOSED_LOADED || seen.state == GATE_CLOSED_SUSPENDED)
			*ret_left = true;
	}
	return 0;
}

int gate_shut(const struct gate_opts *o, struct ferry_error *e)
{
	struct gates gates = { .n = 0 };
	bool open = false, left = false;
	int r = dm_gate_list(o->resource, gates.g, DRBD_MAX_VOLUMES, &gates.n, e);

	if (r == 0)
		r = what_is_left(&gates, &open, &left, e);
	if (r < 0 || (!open && !left))
		return r;
	for (unsigned int i = 0; r == 0 && i < gates.n; i++)
		r = dm_gate_bring(&gates.g[i], GATE_WANT_CLOSED, o->deadline, e);
	if (r == 0)
		step("gate-closed", "%s", o->resource);
	return r;
}

int gate_close(const struct gate_opts *o, struct ferry_error *e)
{
	const struct vm_opts vm = { .domain = o->domain,
				    .gate = o->resource,
				    .hypervisor = o->hypervisor,
				    .node = o->node,
				    .transport = "tls",
				    .deadline = o->deadline };
	const struct disk_opts disk = { .resource = o->resource, .deadline = o->deadline };
	struct ferry_error why = FERRY_ERROR_INIT;
	struct gates gates = { .n = 0 };
	bool open = false, left = false;
	int r = dm_gate_list(o->resource, gates.g, DRBD_MAX_VOLUMES, &gates.n, &why);

	/* A kernel without device-mapper has no gate. */
	if (r < 0)
		return why.code == OCF_ERR_INSTALLED ? 0
						     : error_set(e, why.code, -r, "%s", why.text);
	r = what_is_left(&gates, &open, &left, e);
	/* This is the last moment at which this node can write the certificate that a dead mover
	 * left unwritten. A guest that is still here needs none. */
	if (r == 0 && open && o->domain)
		r = vm_settle(o->domain, &vm, e);
	if (r < 0 && r != -EBUSY && open && o->domain && proc_find_qemu(o->domain, NULL) > 0) {
		log_warning("the gate of '%s' is closed all the same: %s", o->resource,
			    e ? e->text : "a move is not settled");
		error_clear(e);
		r = 0;
	}
	if (r == 0 && open && o->domain)
		try_hold_guest(o);
	if (r == 0 && (open || left))
		r = gate_shut(o, e);
	if (r == 0)
		handoff_file_end(HANDOFF_GATE, o->resource);
	/* Pacemaker may have found the gate open after the hand-off, without knowing that the disk
	 * was promoted for it: nobody else would demote the disk. */
	if (r == 0 && disk_give_back(&disk, &why) < 0)
		log_warning("%s", why.text);
	return r;
}

int gate_validate(const struct gate_opts *o, int level, struct ferry_error *e)
{
	struct findings f = FINDINGS_INIT;
	struct drbd_state s;
	struct drbd_conf c;
	int r;

	if (level < 10)
		return 0;
	r = drbd_conf_load(o->resource, o->deadline, &c, e);
	if (r < 0)
		return r;
	drbd_conf_findings(&c, drbd_module_major() >= 9, &f);
	if (drbd_state_now(o->resource, o->deadline, &s, findings_next(&f)) == 0 &&
	    s.role == DRBD_PRIMARY)
		check_room(&c, false, o->deadline, findings_next(&f));
	return findings_report(&f, e);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/agent/gate.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/disk/disk.h"
#include "lib/disk/handoff_file.h"
#include "lib/drbd/drbd.h"
#include "lib/gate/device.h"
#include "lib/migration/recover.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/virt/hypervisor.h"
#include "lib/vm/vm.h"

#define CLOSE_MAX_MS 30000 /* a stop keeps half of its time for closing, at most this */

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
	struct gate_set gates = { .count = 0 };
	bool open = false, left = false;
	int r = gate_list(opts->resource, gates.devices, DRBD_MAX_VOLUMES, &gates.count, &why);

	/* A kernel without device-mapper has no gate. */
	if (r < 0)
		return why.code == OCF_ERR_INSTALLED ? 0
						     : error_set(err, why.code, -r, "%s", why.text);
	r = gate_find_unclosed(&gates, &open, &left, err);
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
		gate_check_space(&conf, false, opts->deadline, findings_next(&findings));
	return findings_report(&findings, err);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The stop and validate-all actions of ocf:ferry:gate. */
#include "lib/vm/agent/gate.h"

#include <errno.h>
#include <string.h>

#include "lib/drbd/drbd.h"
#include "lib/drbd_agent/actions.h"
#include "lib/drbd_agent/handoff_file.h"
#include "lib/drbd_agent/takeover_lock.h"
#include "lib/gate/device.h"
#include "lib/gate/exclusion.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/migration/recover.h"
#include "lib/vm/resource/vm.h"
#include "lib/vm/virt/hypervisor.h"

/* Half of a stop's time, up to a limit, is reserved for closing the gate. */
#define CLOSE_SHARE 2
#define CLOSE_MAX_MS 30000

void gate_find_guest(struct gate_opts *opts)
{
	ferry_autoclosedir DIR *dir = NULL;
	struct domstatus status;

	if (opts->domain && virt_status_active(opts->domain, &status)) {
		if (strcmp(status.gate, opts->resource) == 0)
			return;
		log_warning("domain='%s' does not use the gate of '%s'; ignoring it", opts->domain,
			    opts->resource);
		opts->domain = NULL;
	}
	while (virt_status_next(&dir, &status)) {
		if (strcmp(status.gate, opts->resource) != 0)
			continue;
		log_warning("%s: gate is used by guest '%s'; set domain accordingly",
			    opts->resource, status.name);
		memcpy(opts->found, status.name, sizeof opts->found);
		opts->domain = opts->found;
		return;
	}
}

/* Pause the guest, keeping its memory, so that the gate can be closed. */
static int hold_guest(const struct gate_opts *opts, struct ferry_error *err)
{
	struct guest_ctx ctx = { .resource = opts->resource,
				 .owner_minor = -1,
				 .node = opts->node,
				 .deadline = opts->deadline };
	virt_autoconn struct virt_conn *conn = NULL;
	virt_autodom struct virt_dom *dom = NULL;
	struct drbd_conf conf;
	int r = virt_open_local(opts->hypervisor, opts->deadline, &conn, err);

	if (r < 0)
		return r;
	r = virt_lookup(conn, opts->domain, &dom, err);
	if (r < 0)
		return r;
	if (!dom)
		return error_fail(err, EBUSY, "domain is unknown to libvirt");
	if (drbd_conf_load(opts->resource, opts->deadline, &conf, NULL) == 0 && conf.nvolumes > 0)
		ctx.owner_minor = conf.minors[0];
	return guest_hold(dom, &ctx, err);
}

static int hold_in_child(void *arg, void *reply, struct ferry_error *err)
{
	const struct gate_opts *opts = arg;
	const pid_t pid = virt_find_instance(opts->domain, NULL);
	int r;

	if (pid == 0)
		return 0;
	if (pid < 0)
		return virt_find_error(pid, err);
	r = hold_guest(opts, err);
	return error_wrap(err, r, "%s: cannot pause QEMU process %d", opts->domain, (int)pid);
}

/*
 * Hold the guest, and only log a failure. The gate is closed even if libvirtd or QEMU does not
 * answer, since a failed stop gets the node fenced. No write is lost: QEMU pauses at the first
 * error (error_policy='stop'), and repeats the request when the gate's start resumes it.
 */
static void try_hold_guest(const struct gate_opts *opts)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct gate_opts child_opts = *opts;

	if (virt_find_instance(opts->domain, NULL) == 0)
		return;
	child_opts.deadline = deadline_reserve(opts->deadline, CLOSE_SHARE, CLOSE_MAX_MS);
	if (bounded("pausing the guest", hold_in_child, &child_opts, NULL, 0, child_opts.deadline,
		    &err) < 0)
		log_warning("%s; closing the gate of '%s' anyway", err.text, opts->resource);
}

/* Recover the migration of a dead worker. Once the gate is closed, no token can be written. */
static int recover_migration(const struct gate_opts *opts, struct ferry_error *err)
{
	const struct vm_opts vm_opts = { .domain = opts->domain,
					 .gate = opts->resource,
					 .hypervisor = opts->hypervisor,
					 .node = opts->node,
					 .transport = "tls",
					 .deadline = opts->deadline };

	return migration_recover(opts->domain, &vm_opts, err);
}

int gate_stop(const struct gate_opts *opts, struct ferry_error *err)
{
	VOLUMES_SHARE(opts->resource, opts->deadline);
	TAKEOVER_EXCLUDE(opts->resource, opts->deadline);
	const struct drbd_agent_opts disk = { .resource = opts->resource,
					      .deadline = opts->deadline };
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct gate_set gates = { .count = 0 };
	bool open = false, leftover = false;
	int r = gate_list(opts->resource, &gates, &cause);

	if (r == -ENODEV && cause.code == OCF_ERR_INSTALLED)
		return 0; /* a kernel without device-mapper has no gates */
	if (r < 0)
		return error_copy_as(err, -r, &cause);

	r = gate_find_unclosed(&gates, &open, &leftover, err);
	/* The worker of an early handoff has closed the gate, but it or its recovery may reopen it.
	 */
	if (handoff_file_read(HANDOFF_GATE, opts->resource, NULL) == HANDOFF_RELEASED)
		open = true;
	if (open && opts->domain) {
		if (r == 0)
			r = recover_migration(opts, err);
		if (r < 0) {
			/*
			 * Keep the gate open while a worker is running (-EBUSY), or if the guest
			 * may have left and need a token.
			 */
			if (r == -EBUSY || virt_find_instance(opts->domain, NULL) <= 0)
				return r;
			log_warning("%s; closing the gate of '%s' anyway",
				    err ? err->text : "migration recovery failed", opts->resource);
			error_clear(err);
		}
		try_hold_guest(opts);
	} else if (r < 0) {
		return r;
	}

	if (open || leftover) {
		r = gate_close(opts, err);
		if (r < 0)
			return r;
	}
	handoff_file_end(HANDOFF_GATE, opts->resource);
	/*
	 * Pacemaker may have found the gate open after an early handoff, without knowing that the
	 * disk was promoted for it. Then nothing else would demote the disk.
	 */
	call_or_warn(drbd_agent_demote_unconfirmed, &disk);
	return 0;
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

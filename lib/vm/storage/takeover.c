/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The takeover: the target of a migration promotes and resumes without waiting for Pacemaker. */
#include "lib/vm/storage/takeover.h"

#include <errno.h>
#include <poll.h>
#include <string.h>

#include "lib/cluster/pacemaker.h"
#include "lib/cluster/quorum.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd_agent/actions.h"
#include "lib/drbd_agent/handoff_file.h"
#include "lib/drbd_agent/takeover_lock.h"
#include "lib/fence/ban.h"
#include "lib/fence/decision.h"
#include "lib/gate/gate.h"
#include "lib/owner/disk.h"
#include "lib/util/bounded.h"
#include "lib/util/detach.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/util/trace.h"
#include "lib/vm/storage/gate_handoff.h"
#include "lib/vm/storage/storage_priv.h"
#include "lib/vm/virt/api.h"
#include "lib/vm/virt/hypervisor.h"

/* libvirt calls its hook before it starts QEMU, and not again if that fails. */
#define CREATE_TIMEOUT_MS 60000
/* No DRBD event tells of a failed migration, so the domain is checked at this interval. */
#define CHECK_INTERVAL_MS 500
#define CLUSTER_TIMEOUT_MS 10000

struct takeover {
	struct vm_opts opts;
	struct vm_ctx vm;
	const char *migration;
	bool provisional; /* the source's demotion does not mean that the migration has succeeded */
	int status_fd; /* from virt_status_watch(), or negative */
	struct ferry_deadline create_deadline; /* expired once the instance has been seen */
	struct drbd_watch *watch;
	struct domstatus status;
};

enum instance { INSTANCE_INCOMING, INSTANCE_ARRIVED, INSTANCE_GONE };

/*
 * Get the state of this migration's instance from libvirt's status file. An instance that has run
 * counts as gone, because it needs no takeover. One that lacks a required confirmation counts as
 * incoming.
 */
static enum instance get_instance(struct takeover *takeover)
{
	const struct domstatus *status = &takeover->status;

	if (!virt_status_active(takeover->opts.domain, &takeover->status))
		return deadline_passed(takeover->create_deadline) ? INSTANCE_GONE
								  : INSTANCE_INCOMING;
	takeover->create_deadline = deadline_in(0);
	if (strcmp(status->meta.migration, takeover->migration) != 0 ||
	    strcmp(status->gate, takeover->opts.gate) != 0 || status->state == VIRT_RUNNING)
		return INSTANCE_GONE;
	if (takeover->provisional && !status->meta.confirmed)
		return INSTANCE_INCOMING;
	return status->state == VIRT_PAUSED_USER ? INSTANCE_ARRIVED : INSTANCE_INCOMING;
}

static bool source_has_released(const struct drbd_state *state, void *arg)
{
	return drbd_agent_peer_released(state);
}

static bool source_is_primary(const struct takeover *takeover)
{
	const struct drbd_state *state;

	return drbd_watch_poll(takeover->watch, &state, NULL) == 0 && drbd_any_peer_primary(state);
}

/* Wait until libvirt has rewritten the domain's status file, or until DEADLINE. */
static void await_status_change(const struct takeover *takeover, struct ferry_deadline deadline)
{
	struct pollfd event = { .fd = takeover->status_fd, .events = POLLIN };

	while (poll(&event, 1, deadline_poll_ms(deadline)) > 0)
		if (virt_status_changed(event.fd, takeover->opts.domain))
			return;
}

/*
 * Wait until the instance has arrived and the source has demoted. Returns the descriptor of the
 * takeover lock, or -errno. -ESRCH means that there is nothing to do: the instance is gone, the
 * source has taken the disk back, or Pacemaker's promote has cancelled the takeover.
 */
static int await_release(struct takeover *takeover, struct ferry_error *err)
{
	while (!deadline_passed(takeover->opts.deadline)) {
		const struct ferry_deadline next_check =
			deadline_min(takeover->opts.deadline, CHECK_INTERVAL_MS);
		struct ferry_error cause = FERRY_ERROR_INIT;
		ferry_autoclose int lock = -1;
		struct drbd_state state;
		int r;

		/* Connect ahead of the downtime. libvirtd may be restarting, so keep trying. */
		if (!takeover->vm.dom)
			vm_ctx_connect(&takeover->vm, NULL);

		r = drbd_watch_until(takeover->watch, source_has_released, NULL, next_check, &state,
				     &cause);
		if (r == 0)
			r = lock = takeover_lock(takeover->opts.gate, next_check, &cause);
		if (r == -ECANCELED)
			return -ESRCH;
		if (r < 0 && r != -ETIMEDOUT && r != -EWOULDBLOCK)
			return error_copy_as(err, -r, &cause);

		virt_status_changed(takeover->status_fd,
				    takeover->opts.domain); /* drop old events */
		switch (get_instance(takeover)) {
		case INSTANCE_GONE:
			return -ESRCH;
		case INSTANCE_ARRIVED:
			if (lock >= 0)
				return take_fd(&lock);
			break;
		case INSTANCE_INCOMING:
			break;
		}
		if (lock < 0)
			continue;
		close(take_fd(&lock));
		await_status_change(takeover, next_check);
		if (source_is_primary(takeover))
			return -ESRCH;
	}
	return error_fail(err, ETIMEDOUT, "the source has not demoted '%s' in time",
			  takeover->opts.gate);
}

static int promote(struct takeover *takeover, struct ferry_error *err)
{
	const struct drbd_agent_opts disk = { .resource = takeover->opts.gate,
					      .deadline = takeover->opts.deadline };
	struct drbd_state state;
	int r = quorum_query(err);

	if (r < 0)
		return r;
	if (r == 0)
		return error_fail(err, EHOSTDOWN, "this partition has no quorum");
	r = drbd_agent_promote_early(&disk, takeover->watch, &state, err);
	if (r < 0)
		return r;
	vm_ctx_set_drbd(&takeover->vm, &state);
	return 0;
}

/*
 * Fail unless the disk has a handoff token for this instance. The demotion alone proves nothing:
 * the source also demotes when it is stopped, perhaps long after this migration has failed.
 */
static int verify_token(struct takeover *takeover, struct owner_record *ret_owner,
			struct ferry_error *err)
{
	const struct domstatus *status = &takeover->status;
	struct owner_reading record;
	int r = owner_disk_read(takeover->vm.guest.owner_minor, takeover->opts.deadline, &record,
				err);

	if (r < 0)
		return r;
	*ret_owner = record.owner;
	if (record.state == OWNER_VALID &&
	    verdict_of(&status->meta, status->uuid, ret_owner) == VERDICT_RUN_SUCCESSOR)
		return 0;
	return error_fail(err, EKEYREJECTED, "migration %.8s has no handoff token",
			  takeover->migration);
}

static int open_gate(struct takeover *takeover, struct ferry_error *err)
{
	const char *resource = takeover->opts.gate;
	int r;

	/*
	 * Record only a gate that we open. Pacemaker would never confirm the record of one that is
	 * already open, and the next stop would close it.
	 */
	if (gate_resource_state(resource) != GATE_OPEN) {
		r = handoff_file_begin(HANDOFF_GATE, resource, HANDOFF_ACQUIRED, err);
		if (r < 0)
			return r;
	}
	r = gate_open(&takeover->vm.conf, takeover->opts.deadline, err);
	if (r < 0)
		return r;
	handoff_file_done(HANDOFF_GATE, resource, HANDOFF_ACQUIRED);
	return 0;
}

/* Claim an epoch and resume the guest. The first attempt reuses OWNER, to save downtime. */
static int resume(struct takeover *takeover, const struct owner_record *owner,
		  struct ferry_error *err)
{
	struct vm_ctx *vm = &takeover->vm;
	int r;

	if (vm->dom) {
		vm->guest.owner = owner;
		r = guest_resume(vm->conn, vm->dom, &vm->guest, NULL, NULL);
		vm->guest.owner = NULL;
		if (r == 0)
			return 0;
	}

	/* libvirtd may have been restarted since it was connected. A claim can be repeated. */
	vm->connect_deadline = takeover->opts.deadline;
	r = vm_ctx_connect(vm, err);
	if (r < 0)
		return r;
	if (!vm->dom)
		return error_fail(err, ENOENT, "the domain has disappeared");
	return guest_resume(vm->conn, vm->dom, &vm->guest, NULL, err);
}

static int take_over(struct takeover *takeover, struct ferry_error *err)
{
	struct owner_record owner;
	int r = promote(takeover, err);

	if (r < 0)
		return r;
	r = verify_token(takeover, &owner, err);
	if (r < 0) {
		call_or_warn(handoff_undo, &takeover->opts);
		return r;
	}
	r = open_gate(takeover, err);
	if (r < 0)
		return r;
	r = resume(takeover, &owner, err);
	if (r < 0)
		return r;
	trace_event("handoff-acquired", "%s", takeover->opts.gate);
	return 0;
}

static void takeover_clear(struct takeover *takeover)
{
	cleanup_close(&takeover->status_fd);
	drbd_watch_close(takeover->watch);
	vm_ctx_clear(&takeover->vm);
}

int takeover_run(const struct vm_opts *opts, const char *migration, const char *source,
		 bool provisional, struct ferry_error *err)
{
	ferry_cleanup(takeover_clear) struct takeover takeover = {
		.opts = *opts,
		.migration = migration,
		.provisional = provisional,
		.status_fd = virt_status_watch(),
		.create_deadline = deadline_in(CREATE_TIMEOUT_MS),
	};
	ferry_autoclose int lock = -1;
	struct drbd_state state;
	int r = vm_ctx_init(&takeover.vm, &takeover.opts, err);

	if (r < 0)
		return r;
	r = takeover_register(opts->gate, err);
	if (r < 0)
		return r;
	/* Load the libraries before the downtime, and at the normal priority. */
	quorum_prepare();
	gate_resource_state(opts->gate);
	virt_api_load(NULL);
	proc_set_urgent(true);
	r = drbd_watch_open(opts->gate, &takeover.watch, err);
	if (r < 0)
		return r;
	r = drbd_watch_until(takeover.watch, NULL, NULL, opts->deadline, &state, err);
	if (r < 0)
		return r;
	if (fence_peer_may_catch_up(&state)) /* the promotion will read the ban */
		fence_ban_prepare();
	storage_select_peer(takeover.watch, &state, source, deadline_in(CLUSTER_TIMEOUT_MS));
	trace_event("takeover-waiting", "%s, migration %.8s", opts->domain, migration);

	lock = await_release(&takeover, err);
	if (lock == -ESRCH)
		return 0;
	if (lock < 0)
		return lock;
	trace_event("takeover-begin", "%s", opts->domain);
	takeover.opts.deadline = takeover.vm.guest.deadline = deadline_in(TAKEOVER_TIMEOUT_MS);
	detach_exit_after(TAKEOVER_TIMEOUT_MS / 1000 + 1);
	return take_over(&takeover, err);
}

struct job {
	const struct vm_opts *opts;
	const struct domxml *def;
	int (*redirect)(struct ferry_error *err);
};

/*
 * Return 1 if NODE is this node, 0 if not, or -errno. A takeover request may be meant for another
 * node, because a relayed guest still carries the request of its first migration.
 */
static int is_local_node(const char *node, const char *host, struct ferry_error *err)
{
	char local[NAME_SIZE];
	int r;

	if (strcmp(node, host) == 0)
		return 1;
	r = pacemaker_local_node(deadline_in(CLUSTER_TIMEOUT_MS), local, err);
	if (r < 0)
		return r;
	return g_ascii_strcasecmp(node, local) == 0;
}

static int takeover_main(void *arg, struct detached *self, struct ferry_error *err)
{
	const struct job *job = arg;
	const struct takeover_request *request = &job->def->takeover;
	const struct vm_opts opts = { .domain = job->def->name,
				      .gate = request->gate,
				      .hypervisor = job->opts->hypervisor,
				      .node = request->node,
				      .deadline = deadline_in(request->timeout_s * INT64_C(1000)) };
	int r = job->redirect(err);

	if (r < 0)
		return r;
	detach_succeed(self);
	trace_set_domain(opts.domain);
	/* This timer limits every call, so bounded() need not fork, which would add downtime. */
	detach_exit_after(request->timeout_s + 1);
	bounded_inline_nested();

	r = is_local_node(request->node, job->opts->node, err);
	if (r > 0)
		r = takeover_run(&opts, job->def->meta.migration, job->def->meta.source,
				 request->provisional, err);
	if (r < 0) {
		log_warning("%s: takeover left to Pacemaker: %s", opts.domain, err->text);
		trace_event("handoff-deferred", "%s: %s", opts.gate, err->text);
	}
	trace_event("takeover-end", "%s", opts.domain);
	return r;
}

int takeover_start(const struct vm_opts *opts, const char *xml, size_t len,
		   int (*redirect)(struct ferry_error *err), struct ferry_error *err)
{
	ferry_autofree struct domxml *def = NULL;
	int r = domxml_new(xml, len, &def, err);

	if (r < 0)
		return r;
	/* A plain "virsh migrate" copies the request too, but from a guest that is not held. */
	if (!def->takeover.gate[0] || def->meta.state != RUN_META_HELD || !def->meta.migration[0])
		return 0;
	if (!domain_name_valid(def->name))
		return error_set(err, OCF_ERR_ARGS, EINVAL, "<name>%s</name>: " DOMAIN_NAME_RULE,
				 def->name);
	return detach_run(takeover_main, &(struct job){ opts, def, redirect }, err);
}

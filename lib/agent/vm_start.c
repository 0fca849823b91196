/* SPDX-License-Identifier: GPL-2.0-or-later */
/* vm start: memory is looked for before anything boots. */
#include <errno.h>
#include <string.h>

#include "lib/migration/handoff.h"
#include "lib/vm/locate.h"
#include "lib/vm/shared.h"
#include "lib/vm/vm.h"
#include "lib/vm/checkpoint.h"
#include "lib/vm/config.h"
#include "lib/vm/validate.h"
#include "lib/vm/identity.h"
#include "lib/vm/managed_save.h"
#include "lib/migration/recover.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/gate/device.h"
#include "lib/drbd/drbd.h"
#include "lib/cluster/history.h"
#include "lib/checkpoint/keyring.h"
#include "lib/guest/resume_policy_file.h"
#include "lib/util/ocf.h"

#define GATE_RETRY_MS 100
#define ARRIVE_RETRY_MS 200

static bool all_present(const struct vm_ctx *v, struct ferry_error *e)
{
	struct dm_gate gates[DRBD_MAX_VOLUMES];
	struct dm_seen seen;
	unsigned int n = 0;

	if (drbd_gates(&v->conf, gates, &n, e) < 0)
		return false;
	for (unsigned int i = 0; i < n; i++) {
		if (dm_gate_look(&gates[i], &seen, e) < 0)
			return false;
		if (seen.state == GATE_ABSENT) {
			error_set(e, OCF_ERR_GENERIC, ENODEV, "/dev/mapper/%s does not exist",
				  gates[i].name);
			return false;
		}
	}
	return true;
}

/* No constraint orders the disk's start before this one, so wait for its gates. */
static int wait_gates(const struct vm_ctx *v, struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;

	while (!all_present(v, &why)) {
		if (deadline_passed(v->o->deadline)) {
			error_set(e, OCF_ERR_GENERIC, ENODEV, "%s", why.text);
			error_context(e,
				      "the gate of '%s' is not there; is the ocf:ferry:drbd "
				      "resource started on this node?",
				      v->o->gate);
			return -ENODEV;
		}
		error_clear(&why);
		deadline_sleep(v->o->deadline, GATE_RETRY_MS);
	}
	return 0;
}

/* Start a domain that is defined in libvirt: nothing else may start it behind the cluster's back,
 * or bring old memory to its disk. */
static int start_defined(struct vm_ctx *v, struct ferry_error *e)
{
	static const struct mark reserved = { .state = MARK_RESERVED };
	ferry_autofree char *xml = NULL;
	int r;

	if (!v->dom)
		return error_set(e, OCF_ERR_INSTALLED, ENOENT,
				 "domain='%s' is not defined in libvirt on this node: define it, "
				 "or set config to the path of its XML",
				 v->domain);
	if (v->info.autostart)
		return error_set(e, OCF_ERR_INSTALLED, EINVAL,
				 "'%s' is set to autostart on this node, which would start it "
				 "behind the cluster's back: virsh autostart --disable '%s'",
				 v->domain, v->domain);
	r = virt_get_xml(v->dom, &xml, e);
	if (r == 0)
		r = vm_form_check(v->o, xml, strlen(xml), e);
	if (r == 0)
		r = vm_checkpoint_check_disks(v, xml, strlen(xml), e);
	if (r == 0)
		r = vm_managed_set_aside(v, e);
	if (r == 0)
		r = virt_start_defined_paused(v->dom, e);
	return r < 0 ? r : virt_set_mark(v->dom, &reserved, e);
}

static int create_reserved(struct vm_ctx *v, struct ferry_error *e)
{
	static const struct mark reserved = { .state = MARK_RESERVED };
	ferry_autofree char *xml = NULL, *full = NULL;
	int r;

	if (!v->xml && v->o->config)
		return error_set(e, v->config_why.code, v->config_why.err, "%s",
				 v->config_why.text);
	if (!v->xml)
		return start_defined(v, e);
	r = vm_form_check(v->o, v->xml, v->xml_len, e);
	if (r < 0)
		error_context(e, "config='%s'", v->o->config);
	if (r == 0)
		r = vm_checkpoint_check_disks(v, v->xml, v->xml_len, e);
	if (r == 0)
		r = vm_config_with_origin(v, &full, e);
	if (r == 0)
		r = domxml_with_mark(full, strlen(full), &reserved, &xml, e);
	virt_dom_free(take_ptr(v->dom)); /* libvirt may know an inactive domain of this name */
	return r < 0 ? r : virt_create_paused(v->conn, xml, &v->dom, e);
}

/* "" where neither libvirt nor the configuration tells. */
static int uuid_of(const struct vm_ctx *v, char ret_uuid[UUID_SIZE], struct ferry_error *e)
{
	ferry_autofree struct domxml *d = NULL;
	int r;

	ret_uuid[0] = '\0';
	if (v->dom)
		memcpy(ret_uuid, v->info.uuid, UUID_SIZE);
	if (v->dom || !v->xml)
		return 0;
	r = domxml_new(v->xml, v->xml_len, &d, e);
	if (r == 0)
		memcpy(ret_uuid, d->uuid, UUID_SIZE);
	return r;
}

/* Nothing of the guest is known to libvirt here. */
static int start_absent(struct vm_ctx *v, struct ferry_error *e)
{
	struct start_plan plan = { .stale_fails = v->o->stale_fails };
	struct saved saved = { .there = false };
	bool brought = false;
	pid_t pid = vm_find_qemu(v);
	int r;

	if (pid < 0)
		return error_set(e, OCF_ERR_GENERIC, -pid, "/proc cannot be searched for QEMU: %s",
				 strerror(-pid));
	if (pid > 0)
		return error_set(e, OCF_ERR_GENERIC, EBUSY,
				 "QEMU process %d of '%s' runs here, but libvirt does not know it: "
				 "restart libvirtd, or end that process",
				 (int)pid, v->domain);
	r = uuid_of(v, saved.uuid, e);
	if (r == 0)
		r = v->o->gate
			    ? seek_memory(v, &brought, &saved, e)
			    : shared_alone(v, v->o->deadline, v->where.shared ? &saved : NULL, e);
	if (r == 0)
		vm_leave_shared(v);
	if (r == 0 && !brought && v->where.resource && v->o->copies)
		saved_ask(v, &saved);
	/* Without a stamp no saved memory can be proved to belong to the disk. */
	if (r == 0 && !brought && v->where.resource)
		r = vm_checkpoint_start(v, &saved, &brought, &plan, e);
	plan.keep_clock = v->o->keep_clock;
	plan.copies = v->o->copies != NULL;
	if (r == 0 && v->where.resource) /* for guest_release(), which decides */
		r = start_file_write(v->domain, &plan, e);
	if (r < 0)
		return r;
	if (!brought) {
		r = create_reserved(v, e);
		if (r < 0)
			return r;
		step("reserved", "%s", v->domain);
	}
	return vm_ctx_connect(v, e);
}

static int adopt(struct vm_ctx *v, struct ferry_error *e)
{
	const enum virt_run run = v->info.run;

	if (run != VIRT_RUNNING && run != VIRT_PAUSED_IOERROR && !domstate_leave_alone(run))
		return error_set(e, OCF_ERR_GENERIC, EBUSY, "'%s' is here but %s", v->domain,
				 virt_run_name(run));
	step("adopt", "%s: %s, mark %s", v->domain, virt_run_name(run),
	     mark_state_name(v->info.mark.state));
	return vm_run_if_open(v, e);
}

static bool in_transition(const struct vm_ctx *v)
{
	const enum virt_run run = v->info.run;

	if (run == VIRT_PAUSED_MOVING || run == VIRT_SHUTTING_DOWN ||
	    (run == VIRT_PAUSED_JOB && v->info.mark.state == MARK_HELD))
		return true;
	return run != VIRT_OFF && vm_find_qemu(v) == 0; /* libvirt has yet to notice its end */
}

/* A guest that is arriving, starting or ending is neither here nor absent, so wait for the outcome.
 * If its source has died, libvirt ends the copy when it notices. */
static int await_arrival(struct vm_ctx *v, struct ferry_error *e)
{
	int r = 0;

	if (v->info.run == VIRT_PAUSED_MOVING)
		step("arriving", "%s", v->domain);
	while (r == 0 && in_transition(v)) {
		if (deadline_passed(v->o->deadline))
			return error_set(e, OCF_ERR_GENERIC, EBUSY, "'%s' is here but %s",
					 v->domain,
					 vm_find_qemu(v) ? virt_run_name(v->info.run)
							 : "has no QEMU");
		deadline_sleep(v->o->deadline, ARRIVE_RETRY_MS);
		r = vm_ctx_connect(v, e);
	}
	return r;
}

/*
 * An earlier start here may have been killed or refused before the guest ran. On shared storage it
 * may have been started elsewhere since, so ask the peers first. If two nodes start it at the same
 * time, the stamp refuses the slower one, which then ends its copy.
 */
static int adopt_or_end(struct vm_ctx *v, bool asked, struct ferry_error *e)
{
	bool waits = !v->o->gate && v->info.run == VIRT_PAUSED_USER &&
		     (v->info.mark.state == MARK_RESERVED || v->info.mark.state == MARK_HELD);
	struct ferry_error why = FERRY_ERROR_INIT;
	int r = waits && !asked ? shared_alone(v, v->o->deadline, NULL, e) : 0;

	if (r == 0)
		r = adopt(v, e);
	if (r == -ESTALE && waits && v->where.shared &&
	    (vm_ctx_connect(v, &why) < 0 || guest_end(v->dom, &v->info, v->o->deadline, &why) < 0))
		log_warning("%s: the copy that was not let run is still here: %s", v->domain,
			    why.text);
	return r;
}

int vm_start(const struct vm_opts *o, struct ferry_error *e)
{
	struct vm_ctx v;
	bool absent = false;
	struct vm_opts starting = *o;
	int r = vm_identify(&v, &starting, e);

	/* The record of a guest that has left must not name the one that is created now. */
	if (r == 0 && vm_find_qemu(&v) == 0) {
		vm_identity_forget(o);
		vm_ctx_clear(&v);
		r = vm_identify(&v, &starting, e);
	}
	starting.uuid = v.uuid;
	v.patience = o->deadline;
	if (r == 0)
		r = vm_ctx_disk(&v, e);
	if (r == 0 && o->gate)
		r = wait_gates(&v, e);
	if (r == 0)
		r = vm_settle(v.domain, o, e);
	if (r == 0) /* the record survives a crash of this node, and could pass for the next move's
		       if that one's mover died early */
		r = move_forget(v.domain, e);
	if (r == 0)
		r = vm_ctx_connect(&v, e);
	if (r == 0)
		r = await_arrival(&v, e);
	if (r == 0 && !(v.info.run == VIRT_RUNNING &&
			v.info.mark.state == MARK_RUNNING)) /* a running guest is left as it is */
		r = vm_ctx_shared(&v, e);
	if (r == 0 && v.where.shared)
		shared_stamp_keep(v.where.shared, true);
	if (v.dom && !v.uuid[0])
		memcpy(v.uuid, v.info.uuid, sizeof v.uuid);
	absent = v.info.run == VIRT_OFF;
	if (r == 0 && absent)
		r = start_absent(&v, e);
	if (r == 0) {
		vm_identity_record(&v);
		vm_plan_release(&v);
		r = adopt_or_end(&v, absent, e);
	}
	if (r == 0)
		r = handoff_take_back(&v, e);
	if (r == 0) {
		vm_config_give_back(&v);
		history_note(o->instance, HISTORY_DUE);
		keyring_prepare(vm_patience(o));
	}
	vm_ctx_clear(&v);
	return r;
}

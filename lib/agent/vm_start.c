/* SPDX-License-Identifier: GPL-2.0-or-later */
/* vm start: memory is looked for before anything boots. */
#include <errno.h>
#include <string.h>

#include "lib/agent/vm.h"
#include "lib/agent/vm_xml.h"
#include "lib/checkpoint/keyring.h"
#include "lib/cluster/history.h"
#include "lib/guest/resume_policy_file.h"
#include "lib/migration/recover.h"
#include "lib/storage/storage.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/checkpoint.h"
#include "lib/vm/config.h"
#include "lib/vm/identity.h"
#include "lib/vm/managed_save.h"

#define ARRIVE_RETRY_MS 200

/* Start a domain that is defined in libvirt: nothing else may start it behind the cluster's back,
 * or bring old memory to its disk. */
static int start_defined(struct vm_ctx *vm, struct ferry_error *err)
{
	static const struct run_meta reserved = { .state = RUN_META_RESERVED };
	ferry_autofree char *xml = NULL;
	int r;

	if (!vm->dom)
		return error_set(err, OCF_ERR_INSTALLED, ENOENT,
				 "domain='%s' is not defined in libvirt on this node: define it, "
				 "or set config to the path of its XML",
				 vm->domain);
	if (vm->info.autostart)
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "'%s' is set to autostart on this node, which would start it "
				 "behind the cluster's back: virsh autostart --disable '%s'",
				 vm->domain, vm->domain);
	r = virt_get_xml(vm->dom, &xml, err);
	if (r == 0)
		r = vm_xml_validate(vm->opts, xml, strlen(xml), err);
	if (r == 0)
		r = storage_check_disks(vm, xml, strlen(xml), err);
	if (r == 0)
		r = vm_managed_save_rename(vm, err);
	if (r == 0)
		r = virt_start_defined_paused(vm->dom, err);
	return r < 0 ? r : virt_set_run_meta(vm->dom, &reserved, err);
}

static int create_reserved(struct vm_ctx *vm, struct ferry_error *err)
{
	static const struct run_meta reserved = { .state = RUN_META_RESERVED };
	ferry_autofree char *xml = NULL, *full = NULL;
	int r;

	if (!vm->xml && vm->opts->config)
		return error_set(err, vm->config_error.code, vm->config_error.err, "%s",
				 vm->config_error.text);
	if (!vm->xml)
		return start_defined(vm, err);
	r = vm_xml_validate(vm->opts, vm->xml, vm->xml_len, err);
	if (r < 0)
		error_context(err, "config='%s'", vm->opts->config);
	if (r == 0)
		r = storage_check_disks(vm, vm->xml, vm->xml_len, err);
	if (r == 0)
		r = vm_config_with_origin(vm, &full, err);
	if (r == 0)
		r = domxml_with_run_meta(full, strlen(full), &reserved, &xml, err);
	virt_dom_free(take_ptr(vm->dom)); /* libvirt may know an inactive domain of this name */
	return r < 0 ? r : virt_create_paused(vm->conn, xml, &vm->dom, err);
}

/* "" where neither libvirt nor the configuration tells. */
static int uuid_of(const struct vm_ctx *vm, char ret_uuid[UUID_SIZE], struct ferry_error *err)
{
	ferry_autofree struct domxml *d = NULL;
	int r;

	ret_uuid[0] = '\0';
	if (vm->dom)
		memcpy(ret_uuid, vm->info.uuid, UUID_SIZE);
	if (vm->dom || !vm->xml)
		return 0;
	r = domxml_new(vm->xml, vm->xml_len, &d, err);
	if (r == 0)
		memcpy(ret_uuid, d->uuid, UUID_SIZE);
	return r;
}

/* Nothing of the guest is known to libvirt here. */
static int start_absent(struct vm_ctx *vm, struct ferry_error *err)
{
	struct resume_policy plan = { .stale_fails = vm->opts->stale_fails };
	struct remote_checkpoint saved = { .there = false };
	bool brought = false;
	pid_t pid = vm_find_process(vm);
	int r;

	if (pid < 0)
		return error_set(err, OCF_ERR_GENERIC, -pid,
				 "/proc cannot be searched for QEMU: %s", strerror(-pid));
	if (pid > 0)
		return error_set(err, OCF_ERR_GENERIC, EBUSY,
				 "QEMU process %d of '%s' runs here, but libvirt does not know it: "
				 "restart libvirtd, or end that process",
				 (int)pid, vm->domain);
	r = uuid_of(vm, saved.uuid, err);
	if (r == 0)
		r = storage_driver(vm->opts)->locate(vm, &brought, &saved, err);
	if (r == 0 && !brought && vm->guest.resource && vm->opts->copies)
		remote_checkpoint_locate(vm, &saved);
	/* Without a stamp no saved memory can be proved to belong to the disk. */
	if (r == 0 && !brought && vm->guest.resource)
		r = vm_checkpoint_start(vm, &saved, &brought, &plan, err);
	plan.keep_clock = vm->opts->keep_clock;
	plan.copies = vm->opts->copies != NULL;
	if (r == 0 && vm->guest.resource) /* for guest_activate(), which decides */
		r = resume_policy_write(vm->domain, &plan, err);
	if (r < 0)
		return r;
	if (!brought) {
		r = create_reserved(vm, err);
		if (r < 0)
			return r;
		trace_event("reserved", "%s", vm->domain);
	}
	return vm_ctx_connect(vm, err);
}

static int adopt(struct vm_ctx *vm, struct ferry_error *err)
{
	const enum virt_state run = vm->info.run;

	if (run != VIRT_RUNNING && run != VIRT_PAUSED_IOERROR && !domstate_leave_alone(run))
		return error_set(err, OCF_ERR_GENERIC, EBUSY, "'%s' is here but %s", vm->domain,
				 virt_state_name(run));
	trace_event("adopt", "%s: %s, mark %s", vm->domain, virt_state_name(run),
		    run_meta_state_name(vm->info.meta.state));
	return storage_resume_guest(vm, err);
}

static bool in_transition(const struct vm_ctx *vm)
{
	const enum virt_state run = vm->info.run;

	if (run == VIRT_PAUSED_MIGRATING || run == VIRT_SHUTTING_DOWN ||
	    (run == VIRT_PAUSED_JOB && vm->info.meta.state == RUN_META_HELD))
		return true;
	return run != VIRT_OFF && vm_find_process(vm) == 0; /* libvirt has yet to notice its end */
}

/* A guest that is arriving, starting or ending is neither here nor absent, so wait for the outcome.
 * If its source has died, libvirt ends the copy when it notices. */
static int await_arrival(struct vm_ctx *vm, struct ferry_error *err)
{
	int r = 0;

	if (vm->info.run == VIRT_PAUSED_MIGRATING)
		trace_event("arriving", "%s", vm->domain);
	while (r == 0 && in_transition(vm)) {
		if (deadline_passed(vm->opts->deadline))
			return error_set(err, OCF_ERR_GENERIC, EBUSY, "'%s' is here but %s",
					 vm->domain,
					 vm_find_process(vm) ? virt_state_name(vm->info.run)
							     : "has no QEMU");
		deadline_sleep(vm->opts->deadline, ARRIVE_RETRY_MS);
		r = vm_ctx_connect(vm, err);
	}
	return r;
}

/*
 * An earlier start here may have been killed or refused before the guest ran. On shared storage it
 * may have been started elsewhere since, so ask the peers first. If two nodes start it at the same
 * time, the stamp refuses the slower one, which then ends its copy.
 */
static int adopt_or_end(struct vm_ctx *vm, bool asked, struct ferry_error *err)
{
	bool waits =
		vm->info.run == VIRT_PAUSED_USER &&
		(vm->info.meta.state == RUN_META_RESERVED || vm->info.meta.state == RUN_META_HELD);
	struct ferry_error why = FERRY_ERROR_INIT;
	int r = waits && !asked ? storage_check_inactive_elsewhere(vm, vm->opts->deadline, err) : 0;

	if (r == 0)
		r = adopt(vm, err);
	if (r == -ESTALE && waits && vm->guest.shared &&
	    (vm_ctx_connect(vm, &why) < 0 ||
	     guest_destroy(vm->dom, &vm->info, vm->opts->deadline, &why) < 0))
		log_warning("%s: the copy that was not let run is still here: %s", vm->domain,
			    why.text);
	return r;
}

int vm_start(const struct vm_opts *opts, struct ferry_error *err)
{
	const struct storage_handoff *handoff = storage_driver(opts)->handoff;
	struct vm_ctx vm;
	bool absent = false;
	struct vm_opts starting = *opts;
	int r = vm_identify(&vm, &starting, err);

	/* The record of a guest that has left must not name the one that is created now. */
	if (r == 0 && vm_find_process(&vm) == 0) {
		vm_identity_delete(opts);
		vm_ctx_clear(&vm);
		r = vm_identify(&vm, &starting, err);
	}
	starting.uuid = vm.uuid;
	vm.connect_deadline = opts->deadline;
	if (r == 0)
		r = storage_load(&vm, err);
	if (r == 0)
		r = storage_wait_ready(&vm, err);
	if (r == 0)
		r = migration_recover(vm.domain, opts, err);
	if (r == 0) /* the record survives a crash of this node, and could pass for the next move's
		       if that one's mover died early */
		r = migration_delete_record(vm.domain, err);
	if (r == 0)
		r = vm_ctx_connect(&vm, err);
	if (r == 0)
		r = await_arrival(&vm, err);
	if (r == 0 &&
	    !(vm.info.run == VIRT_RUNNING &&
	      vm.info.meta.state == RUN_META_RUNNING)) /* a running guest is left as it is */
		r = vm_ctx_load_shared_owner(&vm, err);
	if (r == 0 && vm.guest.shared)
		owner_shared_set_caching(vm.guest.shared, true);
	if (vm.dom && !vm.uuid[0])
		memcpy(vm.uuid, vm.info.uuid, sizeof vm.uuid);
	absent = vm.info.run == VIRT_OFF;
	if (r == 0 && absent)
		r = start_absent(&vm, err);
	if (r == 0) {
		vm_identity_record(&vm);
		vm_write_resume_policy(&vm);
		r = adopt_or_end(&vm, absent, err);
	}
	if (r == 0 && handoff)
		r = handoff->reacquire(&vm, err);
	if (r == 0) {
		vm_config_recreate(&vm);
		history_set(opts->instance, HISTORY_DUE);
		keyring_prepare(vm_connect_deadline(opts));
	}
	vm_ctx_clear(&vm);
	return r;
}

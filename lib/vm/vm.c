/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What every action of the vm agent needs first: name, configuration, disk, libvirt. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/drbd/drbd.h"
#include "lib/gate/gate.h"
#include "lib/guest/activate.h"
#include "lib/guest/resume_policy_file.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/config.h"
#include "lib/vm/vm.h"

#define ACT_SHARE \
	2 /* While libvirtd is away, half of the action's time is kept for what comes after that, \
	     ... */
#define ACT_MAX_MS 90000 /* ... but at most this */

int vm_ctx_init(struct vm_ctx *vm, const struct vm_opts *opts, struct ferry_error *err)
{
	ferry_autofree struct domxml *d = NULL;
	int r;

	memset(vm, 0, sizeof *vm);
	vm->opts = opts;
	vm->guest = (struct guest_ctx){ .resource = opts->gate,
					.owner_minor = -1,
					.node = opts->node,
					.deadline = opts->deadline };
	if (!opts->config) {
		if (!opts->domain)
			return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
					 "neither config nor domain is set: give the path of the "
					 "domain's XML, or the name of a defined domain");
		snprintf(vm->domain, sizeof vm->domain, "%s", opts->domain);
		return 0;
	}
	r = vm_config_load(vm, &d, err);
	if (r < 0 && opts->domain) {
		/* There is neither file nor copy, but the guest's name is known, so it can be
		 * monitored and stopped. */
		error_clear(err);
		snprintf(vm->domain, sizeof vm->domain, "%s", opts->domain);
		log_warning("%s; going on for '%s' without it", vm->config_why.text, vm->domain);
		return 0;
	}
	if (r < 0)
		return r;
	memcpy(vm->domain, d->name, sizeof vm->domain);
	memcpy(vm->uuid, d->uuid, sizeof vm->uuid);
	if (!domain_name_valid(d->name))
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "config='%s': <name>%s</name>: " DOMAIN_NAME_RULE, opts->config,
				 d->name);
	if (opts->domain && strcmp(opts->domain, d->name) != 0)
		r = error_set(err, OCF_ERR_INSTALLED, EINVAL,
			      "domain='%s' but config='%s' describes '%s': make them agree, or "
			      "leave domain away",
			      opts->domain, opts->config, d->name);
	return r;
}

struct ferry_deadline vm_connect_deadline(const struct vm_opts *opts)
{
	return deadline_reserve(opts->deadline, ACT_SHARE, ACT_MAX_MS);
}

/* Without a gate the guest uses its disks to the end, so its stamp is at the end of the volume that
 * keeps its checkpoints. */
static const char *stamp_place(const struct vm_opts *opts, struct store_name *store)
{
	if (opts->gate)
		return opts->gate;
	if (!opts->store || store_name_parse(opts->store, store, NULL) < 0 || !store->is_volume)
		return NULL;
	return store->resource;
}

int vm_ctx_load_drbd(struct vm_ctx *vm, struct ferry_error *err)
{
	struct store_name store = { .volume = -1 };
	const char *resource = stamp_place(vm->opts, &store);
	int want = vm->opts->gate ? 0 : store.volume;
	int r;

	if (!resource || vm->guest.owner_minor >= 0)
		return 0;
	r = drbd_conf_load(resource, vm->opts->deadline, &vm->conf, err);
	if (r < 0 && err && err->code == OCF_ERR_INSTALLED)
		error_context(err, "%s='%s'", vm->opts->gate ? "gate" : "checkpoint_store",
			      vm->opts->gate ? vm->opts->gate : vm->opts->store);
	if (r < 0)
		return r;
	if (!vm->opts->gate)
		vm->guest.resource = vm->conf.resource;
	for (unsigned int i = 0; i < vm->conf.nvolumes; i++)
		if (vm->conf.volumes[i] == want)
			vm->guest.owner_minor = vm->conf.minors[i];
	return vm->guest.owner_minor >= 0 ? 0
					  : error_set(err, OCF_ERR_INSTALLED, EINVAL,
						      "DRBD resource '%s' has no volume %d, which "
						      "is where Ferry keeps its stamp",
						      resource, want);
}

void vm_ctx_set_drbd(struct vm_ctx *vm, const struct drbd_state *state)
{
	drbd_conf_from_state(state, &vm->conf);
	for (unsigned int i = 0; i < vm->conf.nvolumes; i++)
		if (vm->conf.volumes[i] == 0)
			vm->guest.owner_minor = vm->conf.minors[i];
}

int vm_ctx_connect(struct vm_ctx *vm, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	int r = 0;

	virt_dom_free(vm->dom);
	vm->dom = NULL;
	memset(&vm->info, 0, sizeof vm->info);
	if (vm->conn && virt_lookup(vm->conn, vm->domain, &vm->dom, &why) < 0) {
		/* libvirtd was restarted since */
		virt_close(vm->conn);
		vm->conn = NULL;
	} else if (vm->conn) {
		return vm->dom ? virt_get_info(vm->dom, &vm->info, err) : 0;
	}
	trace_event("libvirt-connect", "%s", vm->opts->hypervisor);
	r = virt_open_local(vm->opts->hypervisor, vm->patience, &vm->conn, err);
	if (r == 0)
		r = virt_lookup(vm->conn, vm->domain, &vm->dom, err);
	if (r == 0 && vm->dom)
		r = virt_get_info(vm->dom, &vm->info, err);
	return r;
}

void vm_ctx_disconnect(struct vm_ctx **vm)
{
	virt_dom_free(take_ptr((*vm)->dom));
	virt_close(take_ptr((*vm)->conn));
}

void vm_ctx_clear(struct vm_ctx *vm)
{
	free(vm->xml);
	vm_ctx_disconnect(&vm);
	memset(vm, 0, sizeof *vm);
}

int vm_gate_is_open(const struct vm_ctx *vm, bool *ret_open, struct ferry_error *err)
{
	struct gate_device gates[DRBD_MAX_VOLUMES];
	struct gate_info info;
	unsigned int n = 0;
	int r;

	*ret_open = true;
	if (!vm->opts->gate)
		return 0;
	r = gate_list_configured(&vm->conf, gates, &n, err);
	for (unsigned int i = 0; r == 0 && i < n; i++) {
		r = gate_get_info(&gates[i], &info, err);
		if (r == 0 && info.state != GATE_OPEN)
			*ret_open = false;
	}
	return r;
}

void vm_write_resume_policy(const struct vm_ctx *vm)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct resume_policy plan;

	resume_policy_read(vm->domain, &plan);
	if (plan.keep_clock == vm->opts->keep_clock && plan.downtime_ms == vm->guest.downtime_ms)
		return;
	plan.keep_clock = vm->opts->keep_clock;
	plan.downtime_ms = vm->guest.downtime_ms;
	if (resume_policy_write(vm->domain, &plan, &why) < 0)
		log_warning("%s: sync_time and migration_downtime are not taken over: %s",
			    vm->domain, why.text);
}

int vm_resume_if_open(struct vm_ctx *vm, struct ferry_error *err)
{
	bool open = false;
	int r = vm_gate_is_open(vm, &open, err);

	if (r < 0)
		return r;
	if (!open) {
		log_info("%s waits paused for its gate", vm->domain);
		return 0;
	}
	/* Without a gate, libvirt may have moved the guest here running, which the stamp does not
	 * tell: there is nothing to decide. */
	if (!vm->opts->gate && vm->info.run == VIRT_RUNNING &&
	    vm->info.meta.state == RUN_META_RUNNING)
		return 0;
	resume_policy_read(vm->domain, &vm->guest.plan);
	return guest_activate(vm->conn, &vm->dom, &vm->guest, err);
}

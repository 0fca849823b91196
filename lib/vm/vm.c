/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What every action of the vm agent needs first: name, configuration, disk, libvirt. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/drbd/drbd.h"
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

int vm_check_domain_param(const struct vm_opts *opts, const char *name, struct ferry_error *err)
{
	if (!opts->domain || strcmp(opts->domain, name) == 0)
		return 0;
	return error_set(err, OCF_ERR_INSTALLED, EINVAL,
			 "domain='%s' but config='%s' describes '%s': make them agree, or leave "
			 "domain away",
			 opts->domain, opts->config, name);
}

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
		log_warning("%s; going on for '%s' without it", vm->config_error.text, vm->domain);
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
	return vm_check_domain_param(opts, d->name, err);
}

struct ferry_deadline vm_connect_deadline(const struct vm_opts *opts)
{
	return deadline_reserve(opts->deadline, ACT_SHARE, ACT_MAX_MS);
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
	r = virt_open_local(vm->opts->hypervisor, vm->connect_deadline, &vm->conn, err);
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

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The context of a vm action: domain name, XML and libvirt connection. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "lib/drbd/drbd.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/guest/resume_policy_file.h"
#include "lib/vm/resource/config.h"
#include "lib/vm/resource/vm.h"

/* Half of the action's time, up to a limit, is reserved for after the wait for libvirtd. */
#define ACTION_SHARE 2
#define ACTION_MAX_MS 90000

int vm_check_domain_param(const struct vm_opts *opts, const char *name, struct ferry_error *err)
{
	if (!opts->domain || strcmp(opts->domain, name) == 0)
		return 0;
	return error_set(err, OCF_ERR_INSTALLED, EINVAL,
			 "domain='%s' but config='%s' describes '%s'; correct or unset domain",
			 opts->domain, opts->config, name);
}

struct guest_ctx vm_guest_ctx(const struct vm_opts *opts)
{
	return (struct guest_ctx){ .resource = opts->gate,
				   .owner_minor = -1,
				   .node = opts->node,
				   .deadline = opts->deadline };
}

int vm_ctx_init(struct vm_ctx *vm, const struct vm_opts *opts, struct ferry_error *err)
{
	int r;

	memset(vm, 0, sizeof *vm);
	vm->opts = opts;
	vm->guest = vm_guest_ctx(opts);
	if (!opts->config) {
		if (!opts->domain)
			return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
					 "neither config nor domain is set; give the path of the "
					 "domain XML, or the name of a defined domain");
		snprintf(vm->domain, sizeof vm->domain, "%s", opts->domain);
		return 0;
	}
	r = vm_config_load(vm, err);
	if (r < 0 && opts->domain) {
		/* The name is enough to monitor and stop the guest. */
		error_clear(err);
		snprintf(vm->domain, sizeof vm->domain, "%s", opts->domain);
		log_warning("%s; continuing with domain='%s' alone", vm->config_error.text,
			    vm->domain);
		return 0;
	}
	if (r < 0)
		return r;
	memcpy(vm->domain, vm->def->name, sizeof vm->domain);
	memcpy(vm->uuid, vm->def->uuid, sizeof vm->uuid);
	if (!domain_name_valid(vm->def->name))
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "config='%s': <name>%s</name>: " DOMAIN_NAME_RULE, opts->config,
				 vm->def->name);
	return vm_check_domain_param(opts, vm->def->name, err);
}

struct ferry_deadline vm_reserve_time(const struct vm_opts *opts, int share, int64_t max_ms)
{
	if (opts->deadline.at == INT64_MAX)
		return opts->deadline;
	return deadline_reserve(opts->deadline, share, max_ms);
}

struct ferry_deadline vm_connect_deadline(const struct vm_opts *opts)
{
	return deadline_reserve(opts->deadline, ACTION_SHARE, ACTION_MAX_MS);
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
	virt_dom_free(take_ptr(vm->dom));
	memset(&vm->info, 0, sizeof vm->info);

	/* Reconnect if the lookup fails: libvirtd may have been restarted. */
	if (vm->conn && virt_lookup(vm->conn, vm->domain, &vm->dom, NULL) < 0)
		virt_close(take_ptr(vm->conn));
	if (!vm->conn) {
		int r;

		trace_event("libvirt-connect", "%s", vm->opts->hypervisor);
		r = virt_open_local(vm->opts->hypervisor, vm->connect_deadline, &vm->conn, err);
		if (r < 0)
			return r;
		r = virt_lookup(vm->conn, vm->domain, &vm->dom, err);
		if (r < 0)
			return r;
	}
	return vm->dom ? virt_get_info(vm->dom, &vm->info, err) : 0;
}

void vm_ctx_disconnect(struct vm_ctx **vm)
{
	virt_dom_free(take_ptr((*vm)->dom));
	virt_close(take_ptr((*vm)->conn));
}

void vm_ctx_clear(struct vm_ctx *vm)
{
	free(vm->xml);
	free(vm->def);
	vm_ctx_disconnect(&vm);
	memset(vm, 0, sizeof *vm);
}

void vm_write_resume_policy(const struct vm_ctx *vm)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct resume_policy policy;
	struct store_name store;

	resume_policy_read(vm->domain, &policy);
	policy.stale_fails = vm->opts->stale_fails;
	policy.keep_clock = vm->opts->keep_clock;
	policy.downtime_ms = vm->guest.downtime_ms;
	if (!policy.id[0] && vm->opts->store &&
	    store_name_parse(vm->opts->store, &store, NULL) == 0 && store.is_volume)
		snprintf(policy.store, sizeof policy.store, "%s", vm->opts->store);
	if (resume_policy_write(vm->domain, &policy, &err) < 0)
		log_warning("%s: cannot store on_stale and sync_time: %s", vm->domain, err.text);
}

bool vm_disk_is_volume(const char *path, const struct drbd_conf *conf, unsigned int n)
{
	char by_minor[32], by_res[NAME_SIZE + 32];
	struct stat st;

	if (stat(path, &st) == 0)
		return S_ISBLK(st.st_mode) && major(st.st_rdev) == DRBD_BLOCK_MAJOR &&
		       (int)minor(st.st_rdev) == conf->minors[n];
	snprintf(by_minor, sizeof by_minor, "/dev/drbd%d", conf->minors[n]);
	snprintf(by_res, sizeof by_res, "/dev/drbd/by-res/%s/%d", conf->resource, conf->volumes[n]);
	return strcmp(path, by_minor) == 0 || strcmp(path, by_res) == 0;
}

int vm_disk_is_on(const struct vm_ctx *vm, const char *path, const char *resource,
		  struct ferry_error *err)
{
	struct drbd_conf conf = vm->conf;
	char gate[NAME_SIZE];
	struct stat st;
	int r;

	if (domxml_gate_resource(path, gate))
		return strcmp(gate, resource) == 0;
	if (!domstatus_is_drbd(path) &&
	    (stat(path, &st) < 0 || major(st.st_rdev) != DRBD_BLOCK_MAJOR))
		return 0;
	r = conf.nvolumes > 0 ? 0 : drbd_conf_load(resource, vm->opts->deadline, &conf, err);
	for (unsigned int n = 0; r == 0 && n < conf.nvolumes; n++)
		r = vm_disk_is_volume(path, &conf, n);
	return r;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What every action of the vm agent needs first: name, configuration, disk, libvirt. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/guest/activate.h"
#include "lib/vm/vm.h"
#include "lib/vm/config.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/gate/device.h"
#include "lib/drbd/drbd.h"
#include "lib/guest/resume_policy_file.h"
#include "lib/util/ocf.h"

#define ACT_SHARE \
	2 /* While libvirtd is away, half of the action's time is kept for what comes after that, \
	     ... */
#define ACT_MAX_MS 90000 /* ... but at most this */

int vm_ctx_init(struct vm_ctx *v, const struct vm_opts *o, struct ferry_error *e)
{
	ferry_autofree struct domxml *d = NULL;
	int r;

	memset(v, 0, sizeof *v);
	v->o = o;
	v->where = (struct guest_where){ .resource = o->gate,
					 .stamp_minor = -1,
					 .node = o->node,
					 .deadline = o->deadline };
	if (!o->config) {
		if (!o->domain)
			return error_set(e, OCF_ERR_CONFIGURED, EINVAL,
					 "neither config nor domain is set: give the path of the "
					 "domain's XML, or the name of a defined domain");
		snprintf(v->domain, sizeof v->domain, "%s", o->domain);
		return 0;
	}
	r = vm_config_load(v, &d, e);
	if (r < 0 && o->domain) {
		/* There is neither file nor copy, but the guest's name is known, so it can be
		 * monitored and stopped. */
		error_clear(e);
		snprintf(v->domain, sizeof v->domain, "%s", o->domain);
		log_warning("%s; going on for '%s' without it", v->config_why.text, v->domain);
		return 0;
	}
	if (r < 0)
		return r;
	memcpy(v->domain, d->name, sizeof v->domain);
	memcpy(v->uuid, d->uuid, sizeof v->uuid);
	if (!domain_name_valid(d->name))
		return error_set(e, OCF_ERR_INSTALLED, EINVAL,
				 "config='%s': <name>%s</name>: " DOMAIN_NAME_RULE, o->config,
				 d->name);
	if (o->domain && strcmp(o->domain, d->name) != 0)
		r = error_set(e, OCF_ERR_INSTALLED, EINVAL,
			      "domain='%s' but config='%s' describes '%s': make them agree, or "
			      "leave domain away",
			      o->domain, o->config, d->name);
	return r;
}

struct ferry_deadline vm_patience(const struct vm_opts *o)
{
	return deadline_keep(o->deadline, ACT_SHARE, ACT_MAX_MS);
}

/* Without a gate the guest uses its disks to the end, so its stamp is at the end of the volume that
 * keeps its checkpoints. */
static const char *stamp_place(const struct vm_opts *o, struct store_name *store)
{
	if (o->gate)
		return o->gate;
	if (!o->store || store_name_parse(o->store, store, NULL) < 0 || !store->is_volume)
		return NULL;
	return store->resource;
}

int vm_ctx_disk(struct vm_ctx *v, struct ferry_error *e)
{
	struct store_name store = { .volume = -1 };
	const char *resource = stamp_place(v->o, &store);
	int want = v->o->gate ? 0 : store.volume;
	int r;

	if (!resource || v->where.stamp_minor >= 0)
		return 0;
	r = drbd_conf_load(resource, v->o->deadline, &v->conf, e);
	if (r < 0 && e && e->code == OCF_ERR_INSTALLED)
		error_context(e, "%s='%s'", v->o->gate ? "gate" : "checkpoint_store",
			      v->o->gate ? v->o->gate : v->o->store);
	if (r < 0)
		return r;
	if (!v->o->gate)
		v->where.resource = v->conf.resource;
	for (unsigned int i = 0; i < v->conf.nvolumes; i++)
		if (v->conf.volumes[i] == want)
			v->where.stamp_minor = v->conf.minors[i];
	return v->where.stamp_minor >= 0 ? 0
					 : error_set(e, OCF_ERR_INSTALLED, EINVAL,
						     "DRBD resource '%s' has no volume %d, which "
						     "is where Ferry keeps its stamp",
						     resource, want);
}

void vm_ctx_disk_is(struct vm_ctx *v, const struct drbd_state *s)
{
	drbd_conf_as_up(s, &v->conf);
	for (unsigned int i = 0; i < v->conf.nvolumes; i++)
		if (v->conf.volumes[i] == 0)
			v->where.stamp_minor = v->conf.minors[i];
}

int vm_ctx_connect(struct vm_ctx *v, struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	int r = 0;

	virt_dom_free(v->dom);
	v->dom = NULL;
	memset(&v->info, 0, sizeof v->info);
	if (v->conn && virt_lookup(v->conn, v->domain, &v->dom, &why) < 0) {
		/* libvirtd was restarted since */
		virt_close(v->conn);
		v->conn = NULL;
	} else if (v->conn) {
		return v->dom ? virt_look(v->dom, &v->info, e) : 0;
	}
	step("libvirt-connect", "%s", v->o->hypervisor);
	r = virt_open_here(v->o->hypervisor, v->patience, &v->conn, e);
	if (r == 0)
		r = virt_lookup(v->conn, v->domain, &v->dom, e);
	if (r == 0 && v->dom)
		r = virt_look(v->dom, &v->info, e);
	return r;
}

void vm_ctx_disconnect(struct vm_ctx **v)
{
	virt_dom_free(take_ptr((*v)->dom));
	virt_close(take_ptr((*v)->conn));
}

void vm_ctx_clear(struct vm_ctx *v)
{
	free(v->xml);
	vm_ctx_disconnect(&v);
	memset(v, 0, sizeof *v);
}

int vm_gate_is_open(const struct vm_ctx *v, bool *ret_open, struct ferry_error *e)
{
	struct dm_gate gates[DRBD_MAX_VOLUMES];
	struct dm_seen seen;
	unsigned int n = 0;
	int r;

	*ret_open = true;
	if (!v->o->gate)
		return 0;
	r = drbd_gates(&v->conf, gates, &n, e);
	for (unsigned int i = 0; r == 0 && i < n; i++) {
		r = dm_gate_look(&gates[i], &seen, e);
		if (r == 0 && seen.state != GATE_OPEN)
			*ret_open = false;
	}
	return r;
}

void vm_plan_release(const struct vm_ctx *v)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct start_plan plan;

	start_file_read(v->domain, &plan);
	if (plan.keep_clock == v->o->keep_clock && plan.downtime_ms == v->where.downtime_ms)
		return;
	plan.keep_clock = v->o->keep_clock;
	plan.downtime_ms = v->where.downtime_ms;
	if (start_file_write(v->domain, &plan, &why) < 0)
		log_warning("%s: sync_time and migration_downtime are not taken over: %s",
			    v->domain, why.text);
}

int vm_run_if_open(struct vm_ctx *v, struct ferry_error *e)
{
	bool open = false;
	int r = vm_gate_is_open(v, &open, e);

	if (r < 0)
		return r;
	if (!open) {
		log_info("%s waits paused for its gate", v->domain);
		return 0;
	}
	/* Without a gate, libvirt may have moved the guest here running, which the stamp does not
	 * tell: there is nothing to decide. */
	if (!v->o->gate && v->info.run == VIRT_RUNNING && v->info.mark.state == MARK_RUNNING)
		return 0;
	start_file_read(v->domain, &v->where.plan);
	return guest_release(v->conn, &v->dom, &v->where, e);
}

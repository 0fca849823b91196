/* SPDX-License-Identifier: GPL-2.0-or-later */
/* vm validate: everything that a start would refuse, found without changing anything. */
#include <errno.h>
#include <string.h>

#include "lib/vm/vm.h"
#include "lib/vm/checkpoint.h"
#include "lib/vm/validate.h"
#include "lib/vm/endpoint.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/drbd/drbd.h"
#include "lib/checkpoint/keyring.h"
#include "lib/virt/validate.h"
#include "lib/util/ocf.h"

static void check_parameters(const struct vm_opts *o, struct findings *f)
{
	if (o->gate && o->peers)
		error_set(findings_next(f), OCF_ERR_CONFIGURED, EINVAL,
			  "peers='%s': leave it away, because behind a gate the DRBD resource '%s' "
			  "names the nodes",
			  o->peers, o->gate);
	vm_checkpoint_check(o, f);
}

/* Reads the file itself into V, never the copy that Ferry kept. The caller frees the result. */
static struct domxml *check_config(struct vm_ctx *v, bool host, struct findings *f)
{
	const struct vm_opts *o = v->o;
	struct domxml *d = NULL;
	char context[300];
	int r = io_read_file(o->config, DOMXML_MAX, &v->xml, &v->xml_len);

	snprintf(context, sizeof context, "config='%s'", o->config);
	findings_context(f, context);
	if (r == 0)
		d = vm_form_parse(o, v->xml, v->xml_len, f);
	else if (host)
		error_set(findings_next(f), OCF_ERR_INSTALLED, -r,
			  "%s; put the domain's XML there on every node that may run it",
			  strerror(-r));
	findings_context(f, NULL);
	if (d && o->domain && strcmp(o->domain, d->name) != 0)
		error_set(findings_next(f), OCF_ERR_INSTALLED, EINVAL,
			  "domain='%s' but config='%s' describes '%s': make them agree, or leave "
			  "domain away",
			  o->domain, o->config, d->name);
	return d;
}

/* Connects V to libvirt, and checks the domain of this name if libvirt has one. */
static void check_defined(struct vm_ctx *v, struct findings *f)
{
	if (!v->o->hypervisor || virt_open(v->o->hypervisor, &v->conn, findings_next(f)) < 0)
		return;
	if (!v->domain[0] || virt_lookup(v->conn, v->domain, &v->dom, findings_next(f)) < 0)
		return;
	if (!v->dom && !v->o->config)
		error_set(findings_next(f), OCF_ERR_INSTALLED, ENOENT,
			  "domain='%s' is not defined in libvirt on this node", v->domain);
	if (!v->dom || virt_look(v->dom, &v->info, findings_next(f)) < 0)
		return;
	if (v->info.autostart)
		error_set(findings_next(f), OCF_ERR_INSTALLED, EINVAL,
			  "'%s' is set to autostart, which would start it behind the cluster's "
			  "back: virsh autostart --disable '%s'",
			  v->domain, v->domain);
	if (v->info.managed_save)
		error_set(findings_next(f), OCF_ERR_INSTALLED, EINVAL,
			  "'%s' has a managed save, which may be older than its disk: "
			  "virsh managedsave-remove '%s'",
			  v->domain, v->domain);
}

static bool has_volume(const struct drbd_conf *c, int volume)
{
	for (unsigned int i = 0; i < c->nvolumes; i++)
		if (c->volumes[i] == volume)
			return true;
	return false;
}

/* D may be NULL. */
static void check_storage(struct vm_ctx *v, const struct domxml *d, struct findings *f)
{
	if (vm_ctx_disk(v, findings_next(f)) < 0)
		return;
	if (v->o->gate)
		drbd_conf_check_here(&v->conf, findings_next(f));
	vm_checkpoint_check_host(v->o, findings_next(f));
	if (!d)
		return;
	vm_checkpoint_check_disks(v, v->xml, v->xml_len, findings_next(f));
	for (unsigned int i = 0; i < d->ndisks; i++) {
		int volume = domxml_gate_volume(&d->disks[i], v->o->gate);

		if (volume >= 0 && !has_volume(&v->conf, volume))
			error_set(findings_next(f), OCF_ERR_INSTALLED, ENODEV,
				  "domain %s, disk %s: DRBD resource '%s' has no volume %d; add "
				  "it, "
				  "or correct <source>",
				  d->name, d->disks[i].target, v->o->gate, volume);
	}
}

void vm_validate(const struct vm_opts *o, int level, struct findings *f)
{
	ferry_cleanup(vm_ctx_clear) struct vm_ctx v = { .o = o, .where.stamp_minor = -1 };
	ferry_autofree struct domxml *d = NULL;
	struct way here;

	check_parameters(o, f);
	if (o->config)
		d = check_config(&v, level >= 10, f);
	if (level < 10)
		return;

	if (d || o->domain)
		snprintf(v.domain, sizeof v.domain, "%s", d ? d->name : o->domain);
	check_defined(&v, f);
	if (!o->config && v.dom && virt_get_xml(v.dom, &v.xml, findings_next(f)) == 0) {
		v.xml_len = strlen(v.xml);
		d = vm_form_parse(o, v.xml, v.xml_len, f);
	}
	check_storage(&v, d, f);
	keyring_check(findings_next(f));
	if (d)
		vm_form_check_files(o, d, !o->gate, f);
	if (d && v.conn)
		virt_validate(v.conn, d, v.xml, v.xml_len, f);
	if (o->hypervisor) /* the address to which other nodes would migrate the guest */
		vm_way(o, o->node, &here, findings_next(f));
}

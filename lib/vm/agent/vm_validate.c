/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The validate-all action of ocf:ferry:vm: find what a start would reject, changing nothing. */
#include <errno.h>
#include <string.h>

#include "lib/checkpoint/keyring.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/agent/vm.h"
#include "lib/vm/agent/vm_scripts.h"
#include "lib/vm/agent/vm_xml.h"
#include "lib/vm/resource/endpoint.h"
#include "lib/vm/storage/lvm_scan.h"
#include "lib/vm/storage/storage.h"
#include "lib/vm/virt/validate.h"

/* Read the config file, never its cached copy, into VM and validate it. */
static void check_config(struct vm_ctx *vm, bool must_exist, struct findings *findings)
{
	const struct vm_opts *opts = vm->opts;
	char context[300];
	int r = io_read_file(opts->config, DOMXML_MAX, &vm->xml, &vm->xml_len);

	snprintf(context, sizeof context, "config='%s'", opts->config);
	findings_context(findings, context);
	if (r == 0)
		vm->def = vm_xml_parse(opts, vm->xml, vm->xml_len, findings);
	else if (must_exist)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, -r,
			  "%s; put the domain's XML there on every node that may run it",
			  strerror(-r));
	findings_context(findings, NULL);
	if (vm->def)
		vm_check_domain_param(opts, vm->def->name, findings_next(findings));
}

/* Connects VM to libvirt, and checks the domain of this name if libvirt has one. */
static void check_defined(struct vm_ctx *vm, struct findings *findings)
{
	if (!vm->opts->hypervisor ||
	    virt_open(vm->opts->hypervisor, &vm->conn, findings_next(findings)) < 0)
		return;
	if (!vm->domain[0] ||
	    virt_lookup(vm->conn, vm->domain, &vm->dom, findings_next(findings)) < 0)
		return;
	if (!vm->dom && !vm->opts->config)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, ENOENT,
			  "domain='%s' is not defined in libvirt on this node", vm->domain);
	if (!vm->dom || virt_get_info(vm->dom, &vm->info, findings_next(findings)) < 0)
		return;
	if (vm->info.autostart)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "%s: autostart would bypass the cluster; run: virsh autostart --disable "
			  "'%s'",
			  vm->domain, vm->domain);
	if (vm->info.managed_save)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "%s: has a managed save, which may be stale; run: virsh "
			  "managedsave-remove '%s'",
			  vm->domain, vm->domain);
}

void vm_validate(const struct vm_opts *opts, int level, struct findings *findings)
{
	const struct storage_driver *storage = storage_driver(opts);
	vm_autoctx struct vm_ctx vm = { .opts = opts, .guest.owner_minor = -1 };
	struct endpoint local;

	storage->check_params(opts, findings);
	if (opts->config)
		check_config(&vm, level >= 10, findings);
	if (level < 10)
		return;

	if (vm.def || opts->domain)
		snprintf(vm.domain, sizeof vm.domain, "%s", vm.def ? vm.def->name : opts->domain);
	check_defined(&vm, findings);
	if (!opts->config && vm.dom &&
	    virt_get_xml(vm.dom, &vm.xml, findings_next(findings)) == 0) {
		vm.xml_len = strlen(vm.xml);
		vm.def = vm_xml_parse(opts, vm.xml, vm.xml_len, findings);
	}
	if (storage_load(&vm, findings_next(findings)) == 0)
		storage->check_host(&vm, findings);
	vm_scripts_validate(opts, findings);
	keyring_check(findings_next(findings));
	if (vm.def)
		vm_xml_validate_files(opts, vm.def, !storage->drbd_only, findings);
	if (vm.def)
		call_or_warn(lvm_scan_check, vm.def, opts->deadline);
	if (vm.def && vm.conn)
		virt_validate(vm.conn, vm.def, vm.xml, vm.xml_len, findings);
	if (opts->hypervisor) /* the address to which other nodes would migrate the guest */
		vm_endpoint(opts, opts->node, &local, findings_next(findings));
}

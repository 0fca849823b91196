/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Validation of the domain XML against the parameters and this node. */
#include "lib/vm/agent/vm_xml.h"

#include <errno.h>
#include <glib.h>
#include <string.h>
#include <unistd.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/vm/storage/lvm_scan.h"
#include "lib/vm/storage/storage.h"
#include "lib/vm/virt/validate.h"

/* NFS remembers for a minute that a file was missing, unless its directory is opened (nfs(5)). */
static bool is_readable(const char *path)
{
	g_autofree char *dir = g_path_get_dirname(path);
	GDir *listing;

	if (access(path, R_OK) == 0)
		return true;
	listing = g_dir_open(dir, 0, NULL);
	g_clear_pointer(&listing, g_dir_close);
	return access(path, R_OK) == 0;
}

static void check_readable(const struct domxml *def, const char *device, const char *path,
			   bool readonly, struct findings *findings)
{
	struct ferry_error *err = findings_next(findings);

	if (!is_readable(path))
		error_set(err, OCF_ERR_INSTALLED, errno,
			  "domain %s, %s: %s is not on this node (%s); %s every node that "
			  "may run the guest, or remove it",
			  def->name, device, path, strerror(errno),
			  readonly ? "put it on" : "share it, without a copy, with");
}

void vm_xml_validate_files(const struct vm_opts *opts, const struct domxml *def, bool writable,
			   struct findings *findings)
{
	for (unsigned int i = 0; i < def->host.nimages; i++)
		check_readable(def, def->host.images[i].element, def->host.images[i].path, true,
			       findings);
	domxml_for_each_disk (disk, def) {
		if (disk->optional || !disk->source[0] || !strcmp(disk->type, "network") ||
		    !strcmp(disk->type, "volume"))
			continue;
		if (disk->droppable)
			continue;
		if (!disk->readonly && !writable)
			continue;
		/* Gates and DRBD devices exist only while their resource is started. */
		if (domxml_gate_volume(disk, opts->gate) >= 0)
			continue;
		if (strncmp(disk->source, "/dev/drbd", strlen("/dev/drbd")) != 0)
			check_readable(def, disk->target[0] ? disk->target : "disk", disk->source,
				       disk->readonly, findings);
	}
}

/* Refuse a disk on a gate if the gate parameter is unset, since nothing would open the gate. */
static void check_gate_unused(const struct domxml *def, struct findings *findings)
{
	char resource[NAME_SIZE];

	domxml_for_each_disk (disk, def)
		if (domxml_gate_resource(disk->source, resource))
			error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
				  "gate is not set, but disk %s of domain %s is %s; set gate=%s",
				  disk->target, def->name, disk->source, resource);
}

static void check_type(const struct domxml *def, struct ferry_error *err)
{
	const struct hypervisor_driver *needed = hypervisor_for_domain(def->domain_type);

	if (needed && needed->is_disabled)
		error_set(err, OCF_ERR_INSTALLED, ENOTSUP,
			  "domain %s has type='%s', but Ferry was built without %s; install a "
			  "build that has it",
			  def->name, def->domain_type, needed->name);
	else if (needed && needed != hypervisor_get())
		error_set(err, OCF_ERR_INSTALLED, EINVAL,
			  "domain %s has type='%s', but hypervisor is %s; it needs %s and "
			  "hypervisor=%s",
			  def->name, def->domain_type, hypervisor_get()->system_uri, needed->name,
			  needed->system_uri);
}

struct domxml *vm_xml_parse(const struct vm_opts *opts, const char *xml, size_t len,
			    struct findings *findings)
{
	struct ferry_error *err = findings_next(findings);
	struct domxml *def;

	if (domxml_new(xml, len, &def, err) < 0) {
		err->code = OCF_ERR_INSTALLED;
		return NULL;
	}
	if (!domain_name_valid(def->name))
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "<name>%s</name>: " DOMAIN_NAME_RULE, def->name);
	check_type(def, findings_next(findings));
	if (!opts->gate)
		check_gate_unused(def, findings);
	storage_driver(opts)->check_domain(opts, def, findings);
	return def;
}

/* Keep libvirt from missing an image on NFS that another node has just created. */
static void refresh_images(const struct domxml *def)
{
	domxml_for_each_disk (disk, def)
		if (!disk->readonly && strcmp(disk->type, "file") == 0)
			is_readable(disk->source);
}

int vm_xml_validate(const struct vm_opts *opts, const char *xml, size_t len,
		    struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;
	ferry_autofree struct domxml *def = vm_xml_parse(opts, xml, len, &findings);

	/* Skip writable disks: a libvirt hook may yet provide them. */
	if (def) {
		vm_xml_validate_files(opts, def, false, &findings);
		refresh_images(def);
	}
	return findings_report(&findings, err);
}

/* Only the XML of a guest behind a gate is completed in a migration. */
static void check_cds(const struct domxml *def, struct findings *findings)
{
	domxml_for_each_disk (disk, def)
		if (disk->droppable && disk->source[0] &&
		    !(disk->optional && hypervisor_has(HYPERVISOR_STARTUP_POLICY)))
			check_readable(def, disk->target, disk->source, true, findings);
}

void vm_xml_preflight(const struct vm_opts *opts, struct virt_conn *conn,
		      const struct vm_xml_guest *guest, struct findings *findings,
		      struct findings *warnings)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	const int r = virt_validate_cpu(conn, guest->live_xml, &cause);

	vm_xml_validate_files(opts, guest->def, guest->has_disks, findings);
	if (!opts->gate)
		check_cds(guest->def, findings);
	virt_validate(conn, guest->def, guest->xml, strlen(guest->xml), findings);
	if (r < 0)
		*findings_next(r == -ENODATA ? warnings : findings) = cause;
	lvm_scan_check(guest->def, opts->deadline, findings_next(warnings));
}

char *vm_xml_read(const char *config, const char *domain)
{
	if (config)
		return io_try_read(DOMXML_MAX, "%s", config);
	return io_try_read(DOMXML_MAX, "%s/%s.xml", hypervisor_get()->config_dir, domain);
}

char *vm_xml_for_boot(const struct vm_ctx *vm)
{
	if (vm->opts->config)
		return g_strdup(vm->xml);
	return vm_xml_read(NULL, vm->domain);
}

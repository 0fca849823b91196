/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Domain lifecycle and metadata operations. */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "lib/util/blockdev.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/util/statefile.h"
#include "lib/vm/virt/virt_priv.h"

#define START_LOCK_TIMEOUT_MS 1000

static const struct statefile start_lock = { STATEFILE_LOCK, ".start", domain_name_valid };

int virt_set_run_meta(struct virt_dom *dom, const struct run_meta *meta, struct ferry_error *err)
{
	ferry_autofree char *xml = run_meta_to_xml(meta);

	if (!xml)
		return error_fail(err, ENOMEM, "cannot format the run metadata");
	if (virt_set_metadata(dom->dom, xml, RUN_META_KEY, RUN_META_URI) < 0)
		return virt_api_error(err, "cannot set the run metadata");
	return 0;
}

int virt_set_origin(struct virt_dom *dom, const struct origin *origin, struct ferry_error *err)
{
	ferry_autofree char *xml = origin_to_xml(origin);

	if (!xml)
		return error_fail(err, ENOMEM, "out of memory");
	if (virt_set_metadata(dom->dom, xml, ORIGIN_KEY, ORIGIN_URI) < 0)
		return virt_api_error(err, "cannot set the origin metadata");
	return 0;
}

int virt_confirm_migration(struct virt_dom *dom, const char *migration, struct ferry_error *err)
{
	g_autofree char *xml = confirmation_to_xml(migration);

	if (virt_set_metadata(dom->dom, xml, TAKEOVER_KEY, TAKEOVER_URI) < 0)
		return virt_api_error(err, "cannot confirm the migration");
	return 0;
}

int virt_finish_incoming(struct virt_dom *dom, struct ferry_error *err)
{
	ferry_autofree char *flag = virt_get_metadata(dom->dom, INCOMING_URI);
	int r;

	if (!flag && virt_api_errno() == VIR_ERR_NO_DOMAIN_METADATA)
		return 0;
	if (!flag)
		return virt_api_error(err, "cannot read the incoming flag");
	if (strstr(flag, INCOMING_RESUME)) {
		r = virt_resume(dom, err);
		if (r < 0)
			return r;
	}
	if (virt_set_metadata(dom->dom, NULL, NULL, INCOMING_URI) < 0)
		return virt_api_error(err, "cannot remove the incoming flag");
	return 0;
}

int virt_wake_up(struct virt_dom *dom, struct ferry_error *err)
{
	if (libvirt.virDomainPMWakeup(dom->dom, 0) < 0)
		return virt_api_error(err, "cannot wake up the domain");
	return 0;
}

int virt_suspend(struct virt_dom *dom, struct ferry_error *err)
{
	if (libvirt.virDomainSuspend(dom->dom) < 0)
		return virt_api_error(err, "cannot pause the domain");
	return 0;
}

int virt_resume(struct virt_dom *dom, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct virt_info info;
	int r;

	if (libvirt.virDomainResume(dom->dom) == 0)
		return 0;
	r = virt_api_error(&cause, "cannot resume the domain");
	/* libvirt refuses if it has just resumed the domain itself, as after a failed migration. */
	if (virt_get_info(dom, &info, NULL) == 0 && info.state == VIRT_RUNNING)
		return 0;
	return error_copy_as(err, -r, &cause);
}

/* Unit tests wrap virt_get_live_xml(), which works only for calls from another file. */
int virt_get_live_def(struct virt_dom *dom, struct domxml **ret_def, struct ferry_error *err)
{
	ferry_autofree char *xml = NULL;
	int r = virt_get_live_xml(dom, &xml, err);

	if (r < 0)
		return r;
	return domxml_new(xml, strlen(xml), ret_def, err);
}

static uint64_t get_sectors(const char *path)
{
	uint64_t sectors = 0;
	struct stat st;

	if (stat(path, &st) == 0 && S_ISBLK(st.st_mode))
		blockdev_sectors(major(st.st_rdev), minor(st.st_rdev), &sectors);
	return sectors;
}

int virt_complete_xml(const char *xml, char **ret_xml, struct ferry_error *err)
{
	return domxml_complete(xml, get_sectors, ret_xml, err);
}

/* This waits briefly, because virt_start_is_ours() takes the lock for a moment to test it. */
int virt_lock_start_by_name(const char *domain)
{
	return statefile_lock(&start_lock, domain, LOCK_SH, deadline_in(START_LOCK_TIMEOUT_MS),
			      NULL);
}

int virt_lock_start(const char *xml)
{
	ferry_autofree struct domxml *def = NULL;
	int r = domxml_new(xml, strlen(xml), &def, NULL);

	if (r < 0)
		return r;
	return virt_lock_start_by_name(def->name);
}

bool virt_start_is_ours(const char *domain)
{
	return statefile_is_locked(&start_lock, domain, LOCK_EX);
}

static bool is_missing(const char *path)
{
	return access(path, R_OK) < 0;
}

/* Like virt_complete_xml(), for a boot on this node. */
static int complete_for_boot(const char *xml, char **ret_xml, struct ferry_error *err)
{
	ferry_autofree char *completed = NULL;
	int r = virt_complete_xml(xml, &completed, err);

	*ret_xml = NULL;
	if (r == 0 && !hypervisor_has(HYPERVISOR_STARTUP_POLICY))
		r = domxml_drop_cds(completed ? completed : xml, is_missing, ret_xml, err);
	if (r == 0 && !*ret_xml)
		*ret_xml = take_ptr(completed);
	return r;
}

int virt_create_paused(struct virt_conn *conn, const char *xml, struct virt_dom **ret_dom,
		       struct ferry_error *err)
{
	ferry_autoclose int lock = virt_lock_start(xml);
	ferry_autofree char *completed = NULL;
	virDomainPtr dom;
	int r = complete_for_boot(xml, &completed, err);

	if (r < 0)
		return r;
	dom = libvirt.virDomainCreateXML(conn->conn, completed ? completed : xml,
					 VIR_DOMAIN_START_PAUSED);
	if (!dom)
		return virt_api_error(err, "cannot create the domain");
	*ret_dom = virt_dom_wrap(dom);
	return 0;
}

int virt_start_defined_paused(struct virt_dom *dom, struct ferry_error *err)
{
	const unsigned int flags = VIR_DOMAIN_START_PAUSED | hypervisor_get()->boot_flags;
	ferry_autoclose int lock = virt_lock_start_by_name(libvirt.virDomainGetName(dom->dom));
	struct virt_conn conn = { libvirt.virDomainGetConnect(dom->dom) };
	virt_autodom struct virt_dom *active = NULL;
	ferry_autofree char *xml = NULL, *completed = NULL;
	int r = virt_get_xml(dom, &xml, err);

	if (r < 0)
		return r;
	r = complete_for_boot(xml, &completed, err);
	if (r < 0)
		return r;
	/* Creating the domain from XML overrides its definition only while it is active. */
	if (completed)
		return virt_create_paused(&conn, completed, &active, err);
	if (libvirt.virDomainCreateWithFlags(dom->dom, flags) < 0)
		return virt_api_error(err, "cannot start the persistent domain");
	return 0;
}

int virt_remove_managed_save(struct virt_dom *dom, struct ferry_error *err)
{
	if (libvirt.virDomainManagedSaveRemove(dom->dom, 0) < 0)
		return virt_api_error(err, "cannot remove the managed save image");
	return 0;
}

int virt_define(struct virt_conn *conn, const char *xml, struct ferry_error *err)
{
	virDomainPtr dom = libvirt.virDomainDefineXML(conn->conn, xml);

	if (!dom)
		return virt_api_error(err, "cannot define the domain");
	libvirt.virDomainFree(dom);
	return 0;
}

int virt_undefine(struct virt_dom *dom, struct ferry_error *err)
{
	if (libvirt.virDomainUndefineFlags(dom->dom, hypervisor_get()->undefine_flags) < 0)
		return virt_api_error(err, "cannot undefine the domain");
	return 0;
}

int virt_sync_definitions(struct ferry_error *err)
{
	const char *dir = hypervisor_get()->config_dir;
	int r = io_sync(dir);

	if (r < 0)
		return error_errno(err, -r, "cannot flush %s", dir);
	return 0;
}

int virt_set_autostart(struct virt_dom *dom, struct ferry_error *err)
{
	if (libvirt.virDomainSetAutostart(dom->dom, 1) < 0)
		return virt_api_error(err, "cannot enable autostart");
	return 0;
}

int virt_check_no_snapshots(struct virt_dom *dom, struct ferry_error *err)
{
	const bool snapshots = libvirt.virDomainSnapshotNum(dom->dom, 0) > 0;
	const char *kind = snapshots ? "snapshot" : "checkpoint";

	if (!snapshots && libvirt.virDomainListAllCheckpoints(dom->dom, NULL, 0) <= 0)
		return 0;
	return error_set(err, OCF_ERR_INSTALLED, EBUSY,
			 "%s has %ss, which libvirt cannot take to other disks or nodes; run virsh "
			 "%s-delete --metadata DOMAIN NAME for each, which leaves their data in "
			 "the image",
			 libvirt.virDomainGetName(dom->dom), kind, kind);
}

int virt_clear_metadata(struct virt_dom *dom, struct ferry_error *err)
{
	static const char *const uris[] = { RUN_META_URI, ORIGIN_URI, TAKEOVER_URI, INCOMING_URI };

	for (size_t i = 0; i < sizeof uris / sizeof *uris; i++)
		if (virt_set_metadata(dom->dom, NULL, NULL, uris[i]) < 0)
			return virt_api_error(err, "cannot delete Ferry's metadata");
	return 0;
}

/* Stopping a domain that is already inactive or undefined succeeds. */
static int check_stop_result(int r, const char *context, struct ferry_error *err)
{
	if (r == 0)
		return 0;
	switch (virt_api_errno()) {
	case VIR_ERR_NO_DOMAIN:
	case VIR_ERR_OPERATION_INVALID:
		return 0;
	}
	return virt_api_error(err, context);
}

int virt_shutdown(struct virt_dom *dom, enum virt_shutdown_mode mode, struct ferry_error *err)
{
	static const unsigned int flags[] = {
		[VIRT_SHUTDOWN_DEFAULT] = VIR_DOMAIN_SHUTDOWN_DEFAULT,
		[VIRT_SHUTDOWN_ACPI] = VIR_DOMAIN_SHUTDOWN_ACPI_POWER_BTN,
		[VIRT_SHUTDOWN_AGENT] = VIR_DOMAIN_SHUTDOWN_GUEST_AGENT,
	};

	return check_stop_result(libvirt.virDomainShutdownFlags(dom->dom, flags[mode]),
				 "cannot shut down the domain", err);
}

int virt_destroy(struct virt_dom *dom, struct ferry_error *err)
{
	/* Flags 0: SIGTERM, then SIGKILL after libvirt's own wait. */
	return check_stop_result(libvirt.virDomainDestroyFlags(dom->dom, 0),
				 "cannot destroy the domain", err);
}

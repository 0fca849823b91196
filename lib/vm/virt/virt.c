/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Connections, lookup, and the state and XML of a domain. */
#include <errno.h>
#include <glib.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/virt/virt_priv.h"

#define RECONNECT_TIMEOUT_MS 30000
#define RECONNECT_INTERVAL_MS 250

/* Reserve a quarter of the time, up to this limit, for reporting the error. */
#define REPORT_SHARE 4
#define REPORT_MAX_MS 5000

int virt_open(const char *uri, struct virt_conn **ret_conn, struct ferry_error *err)
{
	struct virt_conn *conn;
	int r = virt_api_load(err);

	if (r < 0)
		return r;
	conn = g_new0(struct virt_conn, 1);
	conn->conn = libvirt.virConnectOpen(uri);
	if (!conn->conn) {
		free(conn);
		/* Distinguish a missing driver from an unreachable daemon. */
		if (virt_api_errno() == VIR_ERR_NO_CONNECT)
			return error_fail(err, EPROTONOSUPPORT,
					  "hypervisor='%s': libvirt has no driver for it; use a "
					  "URI that virsh -c accepts on this node",
					  uri);
		r = virt_api_error(err, "cannot reach libvirt");
		return error_wrap(err, r, "hypervisor='%s'", uri);
	}
	*ret_conn = conn;
	return 0;
}

int virt_open_local(const char *uri, struct ferry_deadline deadline, struct virt_conn **ret_conn,
		    struct ferry_error *err)
{
	struct ferry_deadline retry_deadline =
		deadline_min(deadline_reserve(deadline, REPORT_SHARE, REPORT_MAX_MS),
			     RECONNECT_TIMEOUT_MS);
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = virt_open(uri, ret_conn, &cause);

	if (r == -EIO && cause.code == OCF_ERR_GENERIC && !deadline_passed(retry_deadline))
		trace_event("libvirt-awaited", "%s", uri);
	while (r == -EIO && cause.code == OCF_ERR_GENERIC &&
	       deadline_retry(retry_deadline, RECONNECT_INTERVAL_MS)) {
		error_clear(&cause);
		r = virt_open(uri, ret_conn, &cause);
	}
	if (r < 0)
		return error_copy_as(err, -r, &cause);
	return 0;
}

void virt_close(struct virt_conn *conn)
{
	if (!conn)
		return;
	libvirt.virConnectClose(conn->conn);
	free(conn);
}

struct virt_dom *virt_dom_wrap(virDomainPtr dom)
{
	struct virt_dom *handle = g_new0(struct virt_dom, 1);

	handle->dom = dom;
	return handle;
}

int virt_lookup(struct virt_conn *conn, const char *name, struct virt_dom **ret_dom,
		struct ferry_error *err)
{
	virDomainPtr dom = libvirt.virDomainLookupByName(conn->conn, name);

	if (!dom) {
		if (virt_api_errno() == VIR_ERR_NO_DOMAIN) {
			*ret_dom = NULL;
			return 0;
		}
		return virt_api_error(err, "cannot look up the domain");
	}
	*ret_dom = virt_dom_wrap(dom);
	return 0;
}

static bool domain_matches(virDomainPtr dom, const char *uuid, const char *config)
{
	ferry_autofree char *xml = NULL;
	char dom_uuid[UUID_SIZE] = "";
	struct origin origin;

	if (libvirt.virDomainGetUUIDString(dom, dom_uuid) == 0 && strcmp(dom_uuid, uuid) == 0)
		return true;
	if (!config)
		return false;
	xml = virt_get_metadata(dom, ORIGIN_URI);
	return xml && origin_from_xml(xml, libvirt.virDomainGetName(dom), dom_uuid, &origin) &&
	       strcmp(origin.path, config) == 0;
}

int virt_lookup_active(struct virt_conn *conn, const char *uuid, const char *config,
		       struct virt_dom **ret_dom, struct ferry_error *err)
{
	virDomainPtr *domains = NULL, found = NULL;
	int n = libvirt.virConnectListAllDomains(conn->conn, &domains,
						 VIR_CONNECT_LIST_DOMAINS_ACTIVE);

	*ret_dom = NULL;
	if (n < 0)
		return virt_api_error(err, "cannot list the domains");
	for (int i = 0; i < n; i++) {
		if (!found && domain_matches(domains[i], uuid, config))
			found = domains[i];
		else
			libvirt.virDomainFree(domains[i]);
	}
	free(domains);
	if (found)
		*ret_dom = virt_dom_wrap(found);
	return 0;
}

static int add_xml(virDomainPtr dom, unsigned int flags, GStrvBuilder *xmls,
		   struct ferry_error *err)
{
	ferry_autofree char *xml = libvirt.virDomainGetXMLDesc(dom, flags);

	if (xml)
		g_strv_builder_add(xmls, xml);
	else if (virt_api_errno() != VIR_ERR_NO_DOMAIN)
		return virt_api_error(err, "cannot get the domain XML");
	return 0;
}

int virt_list_xml(struct virt_conn *conn, char ***ret_xmls, struct ferry_error *err)
{
	g_autoptr(GStrvBuilder) xmls = g_strv_builder_new();
	ferry_autofree virDomainPtr *domains = NULL;
	const int n = libvirt.virConnectListAllDomains(conn->conn, &domains, 0);
	int r = 0;

	if (n < 0)
		return virt_api_error(err, "cannot list the domains");
	for (int i = 0; i < n; i++) {
		if (r == 0)
			r = add_xml(domains[i], 0, xmls, err);
		if (r == 0)
			r = add_xml(domains[i], VIR_DOMAIN_XML_INACTIVE, xmls, err);
		libvirt.virDomainFree(domains[i]);
	}
	if (r == 0)
		*ret_xmls = g_strv_builder_end(xmls);
	return r;
}

void virt_dom_free(struct virt_dom *dom)
{
	if (!dom)
		return;
	libvirt.virDomainFree(dom->dom);
	free(dom);
}

static int get_xml(struct virt_dom *dom, unsigned int flags, char **ret_xml,
		   struct ferry_error *err)
{
	char *xml = libvirt.virDomainGetXMLDesc(dom->dom, flags);

	if (!xml)
		return virt_api_error(err, "cannot get the domain XML");
	*ret_xml = xml;
	return 0;
}

int virt_get_xml(struct virt_dom *dom, char **ret_xml, struct ferry_error *err)
{
	return get_xml(dom, VIR_DOMAIN_XML_SECURE | VIR_DOMAIN_XML_MIGRATABLE, ret_xml, err);
}

int virt_get_live_xml(struct virt_dom *dom, char **ret_xml, struct ferry_error *err)
{
	return get_xml(dom, 0, ret_xml, err);
}

int virt_get_definition(struct virt_dom *dom, char **ret_xml, struct ferry_error *err)
{
	return get_xml(dom, VIR_DOMAIN_XML_SECURE | VIR_DOMAIN_XML_INACTIVE, ret_xml, err);
}

bool virt_paused_by_user(const struct virt_info *info)
{
	return info->state == VIRT_PAUSED_USER && info->meta.state == RUN_META_RUNNING &&
	       (domstate_from_api(info->raw_state, info->raw_reason) == VIRT_PAUSED_USER ||
		info->meta.user_paused);
}

bool virt_paused_without_meta(const struct virt_info *info)
{
	return info->state == VIRT_PAUSED_USER && info->meta.state == RUN_META_NONE &&
	       domstate_from_api(info->raw_state, info->raw_reason) == VIRT_PAUSED_USER;
}

bool virt_migrated_away(const struct virt_info *info)
{
	return info->raw_state == VIR_DOMAIN_SHUTOFF &&
	       info->raw_reason == VIR_DOMAIN_SHUTOFF_MIGRATED;
}

/* Get the element in the namespace URI. The caller frees *RET_XML, which is NULL if there is none.
 */
static int get_element(struct virt_dom *dom, const char *uri, char **ret_xml,
		       struct ferry_error *err)
{
	*ret_xml = virt_get_metadata(dom->dom, uri);
	if (*ret_xml)
		return 0;
	switch (virt_api_errno()) {
	case VIR_ERR_NO_DOMAIN_METADATA:
	case VIR_ERR_OPERATION_INVALID: /* the domain is not active any more */
		return 0;
	case VIR_ERR_NO_DOMAIN: /* a transient domain has stopped meanwhile */
		return -ENOENT;
	}
	return virt_api_error(err, "cannot read the domain's metadata");
}

static int get_run_meta(struct virt_dom *dom, struct run_meta *ret_meta, struct ferry_error *err)
{
	ferry_autofree char *xml = NULL;
	ferry_autofree char *confirmation = NULL;
	int r = get_element(dom, RUN_META_URI, &xml, err);

	memset(ret_meta, 0, sizeof *ret_meta);
	if (r < 0 || !xml)
		return r;
	r = run_meta_from_xml(xml, ret_meta, err);
	if (r < 0 || !ret_meta->migration[0])
		return r;
	r = get_element(dom, TAKEOVER_URI, &confirmation, err);
	if (confirmation)
		ret_meta->confirmed = confirmation_in_xml(confirmation, ret_meta->migration);
	return r;
}

/*
 * A domain that was restored paused keeps the reason "migration". The restore is complete if
 * libvirt reports no job; while memory is still being loaded, the query fails.
 */
static bool is_restored_paused(struct virt_dom *dom, const struct virt_info *info)
{
	virDomainJobInfo job;

	return info->state == VIRT_PAUSED_MIGRATING &&
	       info->raw_reason == VIR_DOMAIN_PAUSED_MIGRATION &&
	       (info->meta.state == RUN_META_HELD || info->meta.user_paused) &&
	       libvirt.virDomainGetJobInfo(dom->dom, &job) == 0 && !virt_job_type_active(job.type);
}

int virt_get_info(struct virt_dom *dom, struct virt_info *ret_info, struct ferry_error *err)
{
	struct virt_info info = { .state = VIRT_OFF };
	const char *name = libvirt.virDomainGetName(dom->dom);
	int r;

	if (!name || strlen(name) >= sizeof info.name)
		return error_fail(err, EINVAL, "domain name is missing or too long");
	strcpy(info.name, name);
	if (libvirt.virDomainGetUUIDString(dom->dom, info.uuid) < 0)
		return virt_api_error(err, "cannot read the domain's UUID");
	if (libvirt.virDomainGetState(dom->dom, &info.raw_state, &info.raw_reason, 0) < 0) {
		if (virt_api_errno() != VIR_ERR_NO_DOMAIN)
			return virt_api_error(err, "cannot read the domain's state");
		*ret_info = info;
		return 0;
	}
	info.state = domstate_from_api(info.raw_state, info.raw_reason);
	if (hypervisor_get()->amend_info)
		hypervisor_get()->amend_info(dom, &info);
	info.persistent = libvirt.virDomainIsPersistent(dom->dom) == 1;
	if (info.persistent) {
		int autostart = 0;

		if (libvirt.virDomainGetAutostart(dom->dom, &autostart) < 0)
			return virt_api_error(err, "cannot read the domain's autostart flag");
		info.autostart = autostart != 0;
		info.managed_save = libvirt.virDomainHasManagedSaveImage(dom->dom, 0) == 1;
	}
	if (info.state != VIRT_OFF) {
		r = get_run_meta(dom, &info.meta, err);
		if (r == -ENOENT)
			info.state = VIRT_OFF;
		else if (r < 0)
			return r;
		if (is_restored_paused(dom, &info))
			info.state = VIRT_PAUSED_USER;
	}
	*ret_info = info;
	return 0;
}

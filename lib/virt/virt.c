/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Connections, look-up, and the state of a domain. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/virt/virt_priv.h"

#define AWAY_MAX_MS 30000
#define AWAY_RETRY_MS 250
#define TELL_SHARE 4 /* a quarter of the time, but at most ... */
#define TELL_MAX_MS 5000 /* ... this, is kept back for reporting the error */

int virt_open(const char *uri, struct virt_conn **ret_conn, struct ferry_error *err)
{
	const struct virt_api *api;
	struct virt_conn *conn;
	int r = virt_api_get(&api, err);

	if (r < 0)
		return r;
	conn = calloc(1, sizeof *conn);
	if (!conn)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM,
				 "no memory for a libvirt connection");
	conn->api = api;
	conn->conn = api->virConnectOpen(uri);
	if (!conn->conn) {
		free(conn);
		/* libvirt answers, but has no driver for this URI: that is not the same as no
		 * answer. */
		if (virt_api_errno(api) == VIR_ERR_NO_CONNECT)
			return error_set(err, OCF_ERR_GENERIC, EPROTONOSUPPORT,
					 "hypervisor='%s': libvirt on this node has no driver for "
					 "it; give a URI that virsh -c takes here",
					 uri);
		r = virt_api_error(api, err, "cannot reach libvirt");
		error_context(err, "hypervisor='%s'", uri);
		return r;
	}
	*ret_conn = conn;
	return 0;
}

int virt_open_local(const char *uri, struct ferry_deadline until, struct virt_conn **ret_conn,
		    struct ferry_error *err)
{
	struct ferry_deadline deadline =
		deadline_min(deadline_reserve(until, TELL_SHARE, TELL_MAX_MS), AWAY_MAX_MS);
	struct ferry_error why = FERRY_ERROR_INIT;
	int r = virt_open(uri, ret_conn, &why);

	if (r == -EIO && why.code == OCF_ERR_GENERIC && !deadline_passed(deadline))
		trace_event("libvirt-awaited", "%s", uri);
	while (r == -EIO && why.code == OCF_ERR_GENERIC && !deadline_passed(deadline)) {
		deadline_sleep(deadline, AWAY_RETRY_MS);
		error_clear(&why);
		r = virt_open(uri, ret_conn, &why);
	}
	return r < 0 ? error_set(err, why.code, -r, "%s", why.text) : 0;
}

void virt_close(struct virt_conn *conn)
{
	if (!conn)
		return;
	conn->api->virConnectClose(conn->conn);
	free(conn);
}

int virt_dom_wrap(const struct virt_api *api, virDomainPtr dom, struct virt_dom **ret_dom,
		  struct ferry_error *err)
{
	struct virt_dom *d = calloc(1, sizeof *d);

	if (!d) {
		api->virDomainFree(dom);
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory for a domain handle");
	}
	d->api = api;
	d->dom = dom;
	*ret_dom = d;
	return 0;
}

int virt_lookup(struct virt_conn *conn, const char *name, struct virt_dom **ret_dom,
		struct ferry_error *err)
{
	virDomainPtr dom = conn->api->virDomainLookupByName(conn->conn, name);

	if (!dom) {
		if (virt_api_errno(conn->api) == VIR_ERR_NO_DOMAIN) {
			*ret_dom = NULL;
			return 0;
		}
		return virt_api_error(conn->api, err, "cannot look the domain up");
	}
	return virt_dom_wrap(conn->api, dom, ret_dom, err);
}

static bool is_guest(const struct virt_api *api, virDomainPtr dom, const char *uuid,
		     const char *config)
{
	ferry_autofree char *xml = NULL;
	char its[UUID_SIZE];
	struct origin o;

	if (api->virDomainGetUUIDString(dom, its) == 0 && strcmp(its, uuid) == 0)
		return true;
	if (!config)
		return false;
	xml = api->virDomainGetMetadata(dom, VIR_DOMAIN_METADATA_ELEMENT, ORIGIN_URI,
					VIR_DOMAIN_AFFECT_LIVE);
	return xml && origin_from_xml(xml, &o) && strcmp(o.path, config) == 0;
}

int virt_lookup_active(struct virt_conn *conn, const char *uuid, const char *config,
		       struct virt_dom **ret_dom, struct ferry_error *err)
{
	virDomainPtr *all = NULL, found = NULL;
	int n = conn->api->virConnectListAllDomains(conn->conn, &all,
						    VIR_CONNECT_LIST_DOMAINS_ACTIVE);

	*ret_dom = NULL;
	if (n < 0)
		return virt_api_error(conn->api, err, "cannot list the domains");
	for (int i = 0; i < n; i++) {
		if (!found && is_guest(conn->api, all[i], uuid, config))
			found = all[i];
		else
			conn->api->virDomainFree(all[i]);
	}
	free(all);
	return found ? virt_dom_wrap(conn->api, found, ret_dom, err) : 0;
}

void virt_dom_free(struct virt_dom *dom)
{
	if (!dom)
		return;
	dom->api->virDomainFree(dom->dom);
	free(dom);
}

bool virt_paused_by_user(const struct virt_info *i)
{
	return i->state == VIRT_PAUSED_USER && i->meta.state == RUN_META_RUNNING &&
	       (domstate_from_api(i->raw_state, i->raw_reason) == VIRT_PAUSED_USER ||
		i->meta.user_paused);
}

static int look_mark(struct virt_dom *dom, struct run_meta *ret_run_meta, struct ferry_error *err)
{
	ferry_autofree char *xml =
		dom->api->virDomainGetMetadata(dom->dom, VIR_DOMAIN_METADATA_ELEMENT, RUN_META_URI,
					       VIR_DOMAIN_AFFECT_LIVE);

	memset(ret_run_meta, 0, sizeof *ret_run_meta);
	if (xml)
		return run_meta_from_xml(xml, ret_run_meta, err);
	switch (virt_api_errno(dom->api)) {
	case VIR_ERR_NO_DOMAIN_METADATA:
	case VIR_ERR_OPERATION_INVALID: /* the domain is not active any more */
		return 0;
	case VIR_ERR_NO_DOMAIN: /* a transient one has ended meanwhile */
		return -ENOENT;
	}
	return virt_api_error(dom->api, err, "cannot read the domain's metadata");
}

/*
 * A guest that was restored paused keeps the reason "migration", because its memory arrived in the
 * same way. It is at rest if libvirt reports no job: while memory is still arriving, libvirt
 * refuses to answer.
 */
static bool at_rest(struct virt_dom *dom, const struct virt_info *i)
{
	virDomainJobInfo job;

	return i->state == VIRT_PAUSED_MIGRATING && i->raw_reason == VIR_DOMAIN_PAUSED_MIGRATION &&
	       (i->meta.state == RUN_META_HELD || i->meta.user_paused) &&
	       dom->api->virDomainGetJobInfo(dom->dom, &job) == 0 &&
	       !virt_job_type_active(job.type);
}

int virt_get_info(struct virt_dom *dom, struct virt_info *ret_info, struct ferry_error *err)
{
	struct virt_info i = { .state = VIRT_OFF };
	const char *name = dom->api->virDomainGetName(dom->dom);
	int r;

	if (!name || strlen(name) >= sizeof i.name)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "the domain has no name that Ferry can use");
	strcpy(i.name, name);
	if (dom->api->virDomainGetUUIDString(dom->dom, i.uuid) < 0)
		return virt_api_error(dom->api, err, "cannot read the domain's UUID");
	if (dom->api->virDomainGetState(dom->dom, &i.raw_state, &i.raw_reason, 0) < 0) {
		if (virt_api_errno(dom->api) != VIR_ERR_NO_DOMAIN)
			return virt_api_error(dom->api, err, "cannot read the domain's state");
		*ret_info = i;
		return 0;
	}
	i.state = domstate_from_api(i.raw_state, i.raw_reason);
	i.persistent = dom->api->virDomainIsPersistent(dom->dom) == 1;
	if (i.persistent) {
		int autostart = 0;

		if (dom->api->virDomainGetAutostart(dom->dom, &autostart) < 0)
			return virt_api_error(dom->api, err,
					      "cannot read the domain's autostart flag");
		i.autostart = autostart != 0;
		i.managed_save = dom->api->virDomainHasManagedSaveImage(dom->dom, 0) == 1;
	}
	if (i.state != VIRT_OFF) {
		r = look_mark(dom, &i.meta, err);
		if (r == -ENOENT)
			i.state = VIRT_OFF;
		else if (r < 0)
			return r;
		if (at_rest(dom, &i))
			i.state = VIRT_PAUSED_USER;
	}
	*ret_info = i;
	return 0;
}

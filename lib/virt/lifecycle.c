/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What Ferry does to a domain, short of migrating it. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"
#include "lib/virt/virt_priv.h"

int virt_set_run_meta(struct virt_dom *dom, const struct run_meta *meta, struct ferry_error *err)
{
	ferry_autofree char *xml = run_meta_to_xml(meta);

	if (!xml)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory for the guest's mark");
	if (dom->api->virDomainSetMetadata(dom->dom, VIR_DOMAIN_METADATA_ELEMENT, xml, RUN_META_KEY,
					   RUN_META_URI, VIR_DOMAIN_AFFECT_LIVE) < 0)
		return virt_api_error(dom->api, err, "cannot write Ferry's mark into the domain");
	return 0;
}

int virt_set_origin(struct virt_dom *dom, const struct origin *o, struct ferry_error *err)
{
	ferry_autofree char *xml = origin_to_xml(o);

	if (!xml)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory for the guest's origin");
	if (dom->api->virDomainSetMetadata(dom->dom, VIR_DOMAIN_METADATA_ELEMENT, xml, ORIGIN_KEY,
					   ORIGIN_URI, VIR_DOMAIN_AFFECT_LIVE) < 0)
		return virt_api_error(dom->api, err,
				      "cannot write the guest's origin into the domain");
	return 0;
}

int virt_wake_up(struct virt_dom *dom, struct ferry_error *err)
{
	if (dom->api->virDomainPMWakeup(dom->dom, 0) < 0)
		return virt_api_error(dom->api, err, "cannot wake the guest up");
	return 0;
}

int virt_suspend(struct virt_dom *dom, struct ferry_error *err)
{
	if (dom->api->virDomainSuspend(dom->dom) < 0)
		return virt_api_error(dom->api, err, "cannot pause the guest");
	return 0;
}

int virt_resume(struct virt_dom *dom, struct ferry_error *err)
{
	if (dom->api->virDomainResume(dom->dom) < 0)
		return virt_api_error(dom->api, err, "cannot let the guest run");
	return 0;
}

static int get_xml(struct virt_dom *dom, unsigned int flags, char **ret_xml,
		   struct ferry_error *err)
{
	char *xml = dom->api->virDomainGetXMLDesc(dom->dom, flags);

	if (!xml)
		return virt_api_error(dom->api, err, "cannot read the domain's XML");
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

int virt_create_paused(struct virt_conn *conn, const char *xml, struct virt_dom **ret_dom,
		       struct ferry_error *err)
{
	virDomainPtr dom = conn->api->virDomainCreateXML(conn->conn, xml, VIR_DOMAIN_START_PAUSED);

	if (!dom)
		return virt_api_error(conn->api, err, "cannot create the guest");
	return virt_dom_wrap(conn->api, dom, ret_dom, err);
}

int virt_start_defined_paused(struct virt_dom *dom, struct ferry_error *err)
{
	if (dom->api->virDomainCreateWithFlags(dom->dom, VIR_DOMAIN_START_PAUSED |
								 VIR_DOMAIN_START_FORCE_BOOT) < 0)
		return virt_api_error(dom->api, err, "cannot start the defined guest");
	return 0;
}

int virt_remove_managed_save(struct virt_dom *dom, struct ferry_error *err)
{
	if (dom->api->virDomainManagedSaveRemove(dom->dom, 0) < 0)
		return virt_api_error(dom->api, err, "cannot remove the guest's managed save");
	return 0;
}

int virt_define(struct virt_conn *conn, const char *xml, struct ferry_error *err)
{
	virDomainPtr dom = conn->api->virDomainDefineXML(conn->conn, xml);

	if (!dom)
		return virt_api_error(conn->api, err, "cannot define the domain");
	conn->api->virDomainFree(dom);
	return 0;
}

/* A domain that has gone meanwhile is what was asked for: success. */
static int end(struct virt_dom *dom, int r, const char *what, struct ferry_error *err)
{
	if (r == 0)
		return 0;
	switch (virt_api_errno(dom->api)) {
	case VIR_ERR_NO_DOMAIN:
	case VIR_ERR_OPERATION_INVALID:
		return 0;
	}
	return virt_api_error(dom->api, err, what);
}

int virt_shutdown(struct virt_dom *dom, struct ferry_error *err)
{
	return end(dom, dom->api->virDomainShutdownFlags(dom->dom, 0),
		   "cannot ask the guest to shut down", err);
}

int virt_destroy(struct virt_dom *dom, struct ferry_error *err)
{
	/* Flags 0: SIGTERM, then SIGKILL after libvirt's own wait. */
	return end(dom, dom->api->virDomainDestroyFlags(dom->dom, 0), "cannot end the guest", err);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Domain lifecycle and metadata operations. */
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
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "cannot format the run metadata");
	if (dom->api->virDomainSetMetadata(dom->dom, VIR_DOMAIN_METADATA_ELEMENT, xml, RUN_META_KEY,
					   RUN_META_URI, VIR_DOMAIN_AFFECT_LIVE) < 0)
		return virt_api_error(dom->api, err, "cannot set the run metadata");
	return 0;
}

int virt_set_origin(struct virt_dom *dom, const struct origin *origin, struct ferry_error *err)
{
	ferry_autofree char *xml = origin_to_xml(origin);

	if (!xml)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "out of memory");
	if (dom->api->virDomainSetMetadata(dom->dom, VIR_DOMAIN_METADATA_ELEMENT, xml, ORIGIN_KEY,
					   ORIGIN_URI, VIR_DOMAIN_AFFECT_LIVE) < 0)
		return virt_api_error(dom->api, err, "cannot set the origin metadata");
	return 0;
}

int virt_wake_up(struct virt_dom *dom, struct ferry_error *err)
{
	if (dom->api->virDomainPMWakeup(dom->dom, 0) < 0)
		return virt_api_error(dom->api, err, "cannot wake up the domain");
	return 0;
}

int virt_suspend(struct virt_dom *dom, struct ferry_error *err)
{
	if (dom->api->virDomainSuspend(dom->dom) < 0)
		return virt_api_error(dom->api, err, "cannot pause the domain");
	return 0;
}

int virt_resume(struct virt_dom *dom, struct ferry_error *err)
{
	if (dom->api->virDomainResume(dom->dom) < 0)
		return virt_api_error(dom->api, err, "cannot resume the domain");
	return 0;
}

static int get_xml(struct virt_dom *dom, unsigned int flags, char **ret_xml,
		   struct ferry_error *err)
{
	char *xml = dom->api->virDomainGetXMLDesc(dom->dom, flags);

	if (!xml)
		return virt_api_error(dom->api, err, "cannot get the domain XML");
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
		return virt_api_error(conn->api, err, "cannot create the domain");
	*ret_dom = virt_dom_wrap(conn->api, dom);
	return 0;
}

int virt_start_defined_paused(struct virt_dom *dom, struct ferry_error *err)
{
	if (dom->api->virDomainCreateWithFlags(dom->dom, VIR_DOMAIN_START_PAUSED |
								 VIR_DOMAIN_START_FORCE_BOOT) < 0)
		return virt_api_error(dom->api, err, "cannot start the persistent domain");
	return 0;
}

int virt_remove_managed_save(struct virt_dom *dom, struct ferry_error *err)
{
	if (dom->api->virDomainManagedSaveRemove(dom->dom, 0) < 0)
		return virt_api_error(dom->api, err, "cannot remove the managed save image");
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

/* Stopping a domain that is already inactive or undefined succeeds. */
static int check_stop_result(struct virt_dom *dom, int r, const char *context,
			     struct ferry_error *err)
{
	if (r == 0)
		return 0;
	switch (virt_api_errno(dom->api)) {
	case VIR_ERR_NO_DOMAIN:
	case VIR_ERR_OPERATION_INVALID:
		return 0;
	}
	return virt_api_error(dom->api, err, context);
}

int virt_shutdown(struct virt_dom *dom, struct ferry_error *err)
{
	return check_stop_result(dom, dom->api->virDomainShutdownFlags(dom->dom, 0),
				 "cannot shut down the domain", err);
}

int virt_destroy(struct virt_dom *dom, struct ferry_error *err)
{
	/* Flags 0: SIGTERM, then SIGKILL after libvirt's own wait. */
	return check_stop_result(dom, dom->api->virDomainDestroyFlags(dom->dom, 0),
				 "cannot destroy the domain", err);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The checks of a conversion on each node. */
#include "lib/admin/preflight/validate.h"

#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/agent/vm_xml.h"
#include "lib/vm/resource/endpoint.h"

static void check_absent(struct virt_conn *conn, const char *domain, struct findings *findings)
{
	virt_autodom struct virt_dom *dom = NULL;

	if (virt_lookup(conn, domain, &dom, findings_next(findings)) == 0 && dom)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EEXIST,
			  "a domain '%s' exists here too, and could boot from an outdated disk; "
			  "undefine or rename it",
			  domain);
}

/* The other domain need not be one that Ferry could run, so only this much of it is parsed. */
static int check_other_domain(const struct domxml *def, const char *xml, struct ferry_error *err)
{
	g_autofree char *name = NULL, *uuid = NULL;
	xml_autodoc xmlDoc *doc = NULL;
	struct domxml_firmware files;
	const char *path;

	if (domxml_read_doc(xml, strlen(xml), &doc, err) < 0)
		return -EINVAL;
	name = xml_xpath_string(xmlDocGetRootElement(doc), "name");
	uuid = xml_xpath_string(xmlDocGetRootElement(doc), "uuid");
	if (!name || !uuid)
		return error_set(err, OCF_ERR_GENERIC, EINVAL, "libvirt lists an invalid domain");
	if (domxml_read_firmware(xmlDocGetRootElement(doc), uuid, &files, err) < 0)
		return -EINVAL;
	path = domxml_common_firmware(def->name, &def->firmware, name, &files);
	if (!path)
		return 0;
	return error_set(err, OCF_ERR_INSTALLED, EEXIST,
			 "the domain '%s' here uses %s, which %s would overwrite; give one of them "
			 "another path, or undefine it",
			 name, path, def->name);
}

static int check_firmware_free(struct virt_conn *conn, const char *xml, struct ferry_error *err)
{
	g_autofree struct domxml *def = NULL;
	g_auto(GStrv) others = NULL;
	int r = domxml_new(xml, strlen(xml), &def, err);

	if (r < 0 || (!def->firmware.has_variables && !def->firmware.tpm[0]))
		return r;
	r = virt_list_xml(conn, &others, err);
	for (size_t i = 0; r == 0 && others[i]; i++)
		r = check_other_domain(def, others[i], err);
	return r;
}

static int absent(struct json_object *args, struct json_object *reply,
		  struct ferry_deadline deadline, struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;
	virt_autoconn struct virt_conn *conn = NULL;
	char domain[NAME_SIZE];

	(void)reply;
	(void)deadline;
	if (json_read_string(args, "domain", domain_name_valid, domain, sizeof domain, err) < 0 ||
	    virt_open(hypervisor_get()->system_uri, &conn, err) < 0)
		return -EINVAL;
	check_absent(conn, domain, &findings);
	if (findings_count(&findings) == 0 && json_get_string(args, "xml")[0])
		return check_firmware_free(conn, json_get_string(args, "xml"), err);
	return findings_report(&findings, err);
}

const struct node_op convert_op_absent = { "convert-absent", absent };

static void check_transport(const struct vm_opts *opts, const char *peer, struct findings *findings)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	virt_autoconn struct virt_conn *conn = NULL;
	struct endpoint endpoint;

	if (vm_endpoint(opts, peer, &endpoint, findings_next(findings)) < 0)
		return;
	if (endpoint.transport != ENDPOINT_TLS)
		vm_endpoint_open(&endpoint, &conn, findings_next(findings));
	else if (virt_open(endpoint.libvirt_uri, &conn, &cause) < 0)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EHOSTUNREACH,
			  "%s; run: ferry setup", cause.text);
}

static int validate(struct json_object *args, struct json_object *reply,
		    struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *xml = json_get_string(args, "xml");
	const char *live_xml = json_get_string(args, "live_xml");
	const char *attribute = json_get_string(args, "address_attribute");
	struct findings findings = FINDINGS_INIT;
	struct findings warnings = FINDINGS_INIT;
	virt_autoconn struct virt_conn *conn = NULL;
	g_autofree struct domxml *def = NULL;
	g_autofree char *config = NULL;
	char gate[NAME_SIZE], peer[NAME_SIZE];
	const bool gated = json_get_string(args, "gate")[0];
	const struct vm_opts opts = { .gate = gated ? gate : NULL,
				      .hypervisor = hypervisor_get()->system_uri,
				      .transport = json_get_string(args, "transport"),
				      .address_attribute = name_valid(attribute) ? attribute : NULL,
				      .deadline = deadline };

	(void)reply;
	if ((gated && json_read_string(args, "gate", name_valid, gate, NAME_SIZE, err) < 0) ||
	    json_read_string(args, "peer", name_valid, peer, NAME_SIZE, err) < 0 ||
	    virt_open(opts.hypervisor, &conn, err) < 0)
		return -EINVAL;
	def = vm_xml_parse(&opts, xml, strlen(xml), &findings);
	if (!def || findings_count(&findings) > 0)
		return findings_report(&findings, err);

	config = g_strdup_printf(CONFIG_DIR "/%s.xml", def->name);
	if (access(config, F_OK) == 0)
		error_set(findings_next(&findings), OCF_ERR_INSTALLED, EEXIST,
			  "%s exists; delete it if no guest needs it", config);
	if (!json_object_get_boolean(json_object_object_get(args, "is_source")))
		check_absent(conn, def->name, &findings);
	vm_xml_preflight(&opts, conn,
			 &(struct vm_xml_guest){ def, xml, live_xml[0] ? live_xml : xml, false },
			 &findings, &warnings);
	for (size_t i = 0; findings_get(&warnings, i); i++)
		log_warning("%s", findings_get(&warnings, i)->text);
	if (gated) /* active-passive has no live migration */
		check_transport(&opts, peer, &findings);
	return findings_report(&findings, err);
}

const struct node_op convert_op_validate = { "convert-validate", validate };

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry edit and ferry restart. */
#include "lib/admin/edit/edit.h"

#include <errno.h>
#include <libxml/relaxng.h>

#include "lib/admin/cib/manage.h"
#include "lib/admin/definition/definition.h"
#include "lib/admin/edit/changes.h"
#include "lib/admin/preflight/check_target.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/xml.h"
#include "lib/vm/guest/definition.h"
#include "lib/vm/resource/local.h"
#include "lib/vm/virt/hypervisor.h"

#define SCHEMA "/usr/share/libvirt/schemas/domain.rng"
#define WITHOUT_ADDRESS "devices/interface[not(mac/@address)]"

/* libvirt would choose another address at each boot. */
static bool add_addresses(const xmlNode *old, const xmlNode *new)
{
	/* The guest uses addresses that only libvirt knows. New ones would replace its devices. */
	if (xml_xpath_node(old, WITHOUT_ADDRESS) || !xml_xpath_node(new, WITHOUT_ADDRESS))
		return false;
	xml_for_each_match (interface, new, WITHOUT_ADDRESS) {
		const guint32 bits = g_random_int();
		g_autofree char *mac = g_strdup_printf("52:54:00:%02x:%02x:%02x", bits & 0xff,
						       bits >> 8 & 0xff, bits >> 16 & 0xff);

		xml_set(xml_need_child(interface, "mac"), "address", mac);
	}
	return true;
}

G_GNUC_PRINTF(2, 3)
static void keep_message(void *arg, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	g_string_append_vprintf(arg, fmt, ap);
	va_end(ap);
}

/* libvirt ignores what is misspelt. A file that was not valid before may stay so. */
static int check_schema(xmlDoc *old, xmlDoc *new, struct ferry_error *err)
{
	xmlRelaxNGParserCtxt *parser =
		access(SCHEMA, R_OK) == 0 ? xmlRelaxNGNewParserCtxt(SCHEMA) : NULL;
	xmlRelaxNG *schema = xmlRelaxNGParse(parser);
	xmlRelaxNGValidCtxt *validator = xmlRelaxNGNewValidCtxt(schema);
	g_autoptr(GString) text = g_string_new(NULL);
	int r = 0;

	xmlRelaxNGSetValidErrors(validator, keep_message, keep_message, text);
	if (schema && xmlRelaxNGValidateDoc(validator, old) == 0 &&
	    xmlRelaxNGValidateDoc(validator, new) > 0)
		r = error_set(err, OCF_ERR_CONFIGURED, EINVAL,
			      "the XML does not match libvirt's schema: %s; see "
			      "virt-xml-validate(1)",
			      g_strstrip(text->str));
	xmlRelaxNGFreeValidCtxt(validator);
	xmlRelaxNGFree(schema);
	xmlRelaxNGFreeParserCtxt(parser);
	return r;
}

static int complete(const struct admin_guest *guest, const char *text, const struct domxml *def,
		    char **ret_xml, struct ferry_error *err)
{
	xml_autodoc xmlDoc *old = NULL, *new = NULL;
	g_autofree char *xml = NULL;
	int r = domxml_read_doc(guest->xml, strlen(guest->xml), &old, err);

	if (r == 0)
		r = domxml_read_doc(text, strlen(text), &new, err);
	if (r == 0)
		r = check_schema(old, new, err);
	if (r < 0)
		return r;
	/* The output of virsh dumpxml has Ferry's metadata, and a recreated file has a header. */
	if (!add_addresses(xmlDocGetRootElement(old), xmlDocGetRootElement(new)) &&
	    def->meta.state == RUN_META_NONE && !def->origin.path[0] &&
	    !g_str_has_prefix(text, "<!-- Recreated by Ferry")) {
		*ret_xml = g_strdup(text);
		return 0;
	}
	r = xml_print(new, &xml, err);
	if (r < 0)
		return r;
	return definition_format(xml, ret_xml, err);
}

static int check_nodes(const struct admin_guest *guest, const char *xml, unsigned int more_rules,
		       struct ferry_error *err)
{
	int r = admin_guest_require_nodes(guest, err);

	view_for_each_node (node, &guest->view) {
		g_autoptr(GPtrArray) params = inventory_params(guest->view.guest, node->name);
		struct preflight preflight = { RULE_LIBVIRT | RULE_XML | RULE_DOMAIN | more_rules,
					       RULE_IMAGES, .xml = xml };

		g_ptr_array_add(params, NULL);
		preflight.params = (char **)params->pdata;
		if (r == 0 && inventory_may_run(guest->view.guest, node->name))
			r = preflight_require(node_if_remote(node->name, guest->view.self),
					      &preflight, guest->deadline, NULL, err);
	}
	return r;
}

int edit_check_nodes(const struct admin_guest *guest, const char *xml, struct ferry_error *err)
{
	return check_nodes(guest, xml, 0, err);
}

int edit_check(const struct admin_guest *guest, const char *text, char **ret_xml,
	       struct ferry_error *err)
{
	g_autofree struct domxml *def = NULL;
	int r = domxml_new(text, strlen(text), &def, err);

	if (r == 0)
		r = changes_check(guest->def, def, guest->resource, err);
	if (r == 0)
		r = complete(guest, text, def, ret_xml, err);
	if (r < 0)
		return r;
	/* A node that was too small already is no reason to refuse other changes. */
	return check_nodes(guest, *ret_xml,
			   virt_needs_more_memory(def, guest->def) ? RULE_CAPACITY : 0, err);
}

int edit_run(const struct admin_guest *guest, const char *xml, struct json_object **ret_result,
	     struct ferry_error *err)
{
	int r = admin_guest_install(guest, xml, false, err);

	if (r < 0)
		return r;
	r = admin_guest_call(guest, guest->home, &edit_op_apply,
			     JSON_STRINGS({ "old", guest->xml }, { "xml", xml }), ret_result, err);
	return error_wrap(err, r, "the XML is installed, but waits for a restart");
}

static int check_restart(const struct admin_guest *guest, struct ferry_error *err)
{
	const struct preflight preflight = { RULE_LIBVIRT | RULE_DOMAIN | RULE_CAPACITY,
					     .xml = guest->xml };
	const char *holder = resources_held_by(guest->view.guest->primitive);
	int r = admin_guest_require_steady(guest, err);

	if (holder[0])
		return error_fail(err, EBUSY,
				  "%s has stopped %s, and is unfinished; run that again", holder,
				  guest->id);
	if (guest->state.state == STATE_STOPPED && !guest->state.disabled)
		return error_fail(err, ESRCH, "%s is not running; see ferry status %s", guest->id,
				  guest->id);
	if (guest->state.state == STATE_STOPPED)
		return error_fail(err, ESRCH,
				  for_shell("%s is not running; to start it, run: crm resource "
					    "start %s"),
				  guest->id, guest->id);
	if (r == 0)
		r = admin_guest_require_no_overlay(guest, err);
	if (r < 0)
		return r;
	return preflight_require(node_if_remote(guest->home, guest->view.self), &preflight,
				 guest->deadline, NULL, err);
}

/* Returns 1 if the guest was saved instead of shut down, and so has not booted; 0 or -errno. */
static int stop_and_start(struct admin_guest *guest, struct ferry_error *err)
{
	const int64_t last_boot = guest->state.history.booted;
	int r = admin_guest_stop(guest, CIB_HOLDER_RESTART, err);
	const enum saved saved = guest->state.saved;

	if (r < 0)
		return r;
	trace_event("restart-stopped", "%s", guest->id);
	r = admin_guest_release(guest, err);
	if (r < 0)
		return r;
	if (guest->state.state != STATE_RUNNING)
		return error_fail(err, EIO, "%s has not started; see ferry status", guest->id);
	/* A checkpoint does not prove a restore, because the start may have found it stale. */
	if (saved == SAVED_NO || guest->state.history.booted > last_boot)
		return 0;
	if (saved == SAVED_YES)
		return 1;
	return error_fail(err, EAGAIN,
			  "%s is running, but may have been restored instead of booted; see ferry "
			  "status",
			  guest->id);
}

int edit_restart(struct admin_guest *guest, struct ferry_error *err)
{
	const bool is_resumed =
		g_str_equal(resources_held_by(guest->view.guest->primitive), CIB_HOLDER_RESTART);
	int r = is_resumed ? 0 : check_restart(guest, err);

	if (r < 0)
		return r;
	trace_event("restart-checked", "%s", guest->id);
	r = stop_and_start(guest, err);
	/* A guest that the stop meets in a migration cannot be shut down, and is saved instead. */
	if (r > 0)
		r = stop_and_start(guest, err);
	if (r > 0)
		return error_fail(err, EAGAIN,
				  "%s has been saved and restored, not booted; run this again",
				  guest->id);
	return r;
}

/* On the guest's node */

/* Returns how many devices of this ELEMENT the running domain has, or -errno. */
static int count_devices(struct virt_dom *dom, const char *element, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	g_autofree char *xml = NULL;
	int count = 0, r = virt_get_live_xml(dom, &xml, err);

	if (r == 0)
		r = domxml_read_doc(xml, strlen(xml), &doc, err);
	if (r < 0)
		return r;
	xml_for_each_child (device, xml_child(xmlDocGetRootElement(doc), "devices"), element)
		count++;
	return count;
}

static int apply_change(struct virt_dom *dom, const struct xml_change *change,
			struct ferry_error *err)
{
	const int before = count_devices(dom, change->element, err);
	int r = before < 0 ? before : virt_change(dom, change->kind, change->value, false, err);

	if (r < 0 || change->kind != VIRT_DETACH)
		return r;
	r = count_devices(dom, change->element, err);
	if (r == before)
		return error_fail(err, EBUSY, "the guest has not released it");
	return MIN(r, 0);
}

/* As at a start, a CD's image becomes optional, so that the guest can migrate without it. */
static int read_completed(const char *xml, xmlDoc **ret_doc, struct ferry_error *err)
{
	g_autofree char *completed = NULL;
	const int r = virt_complete_xml(xml, &completed, err);

	if (r < 0)
		return r;
	if (completed)
		xml = completed;
	return domxml_read_doc(xml, strlen(xml), ret_doc, err);
}

static int apply(struct json_object *args, struct json_object *reply,
		 struct ferry_deadline deadline, struct ferry_error *err)
{
	ferry_cleanup(local_domain_clear) struct local_domain guest = { 0 };
	xml_autodoc xmlDoc *old = NULL, *new = NULL;
	g_autoptr(GPtrArray) changes = NULL;
	struct json_object *applied, *pending;
	int r = read_completed(json_get_string(args, "old"), &old, err);

	if (r == 0)
		r = read_completed(json_get_string(args, "xml"), &new, err);
	if (r == 0)
		r = local_domain_load(&guest, json_get_string(args, "name"), err);
	if (r < 0 || !local_domain_is_active(&guest))
		return r;
	call_or_warn(definition_drop_saved, &guest, json_get_string(args, "config"),
		     json_get_string(args, "old"), json_get_string(args, "xml"));
	applied = json_add_array(reply, "applied");
	pending = json_add_array(reply, "pending");
	changes = changes_find(xmlDocGetRootElement(old), xmlDocGetRootElement(new));
	ptr_array_for_each (const struct xml_change, change, changes) {
		struct ferry_error cause = FERRY_ERROR_INIT;
		const bool done = change->is_live && apply_change(guest.dom, change, &cause) == 0;
		g_autofree char *text =
			g_strjoin(": ", change->label, cause.code ? cause.text : NULL, NULL);

		json_append(done ? applied : pending, json_object_new_string(text));
	}
	/* The edit may only have withdrawn changes that were waiting. */
	if (!origin_is_outdated(&guest.def->origin, json_get_string(args, "config"),
				json_get_string(args, "xml")))
		pending = json_add_array(reply, "pending");
	else if (origin_is_outdated(&guest.def->origin, json_get_string(args, "config"),
				    json_get_string(args, "old")))
		json_append(pending, json_object_new_string("an earlier edit"));
	if (json_array_length(pending) > 0)
		return 0;
	return node_call(NULL, &definition_op_origin, args, deadline, NULL, err);
}

const struct node_op edit_op_apply = { "edit-apply", apply };

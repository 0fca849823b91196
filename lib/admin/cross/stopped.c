/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A stopped guest migrates in a QEMU that never runs it. That reads every kind of disk, and brings
 * the firmware state along, so the rest of the migration is the same as for any other guest.
 */
#include <errno.h>

#include "lib/admin/cib/manage.h"
#include "lib/admin/cross/cross_priv.h"
#include "lib/admin/status/state.h"
#include "lib/drbd/drbd.h"
#include "lib/gate/gate.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/vm/agent/vm_firmware.h"
#include "lib/vm/guest/firmware.h"
#include "lib/vm/guest/guest.h"

#define STEP_TIMEOUT_MS 60000

int cross_keep_tpm_state(const char *xml, char **ret_xml, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	xmlNode *tpm;
	int r = domxml_read_doc(xml, strlen(xml), &doc, err);

	if (r < 0)
		return r;
	tpm = xml_xpath_node(xmlDocGetRootElement(doc), DOMXML_TRANSIENT_TPM);
	if (tpm)
		xml_set(tpm, "persistent_state", "yes");
	return xml_print(doc, ret_xml, err);
}

int cross_read_stopped(struct cross_end *end, struct ferry_error *err)
{
	struct conversion *conv = &end->record.conv;
	g_autofree struct domxml *def = NULL;
	int r;

	if (end->guest.info.managed_save)
		return error_fail(err, EBUSY, "%s has a managed save; start it first",
				  conv->domain);
	if (conv->config[0])
		r = file_error(conv->config,
			       io_read_file(conv->config, DOMXML_MAX, &conv->xml, NULL), err);
	else
		r = virt_get_definition(end->guest.dom, &conv->xml, err);
	if (r == 0)
		r = domxml_new(conv->xml, strlen(conv->xml), &def, err);
	if (r < 0)
		return r;
	if (!def->uuid[0])
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "%s has no <uuid>; add one, or start the guest", conv->config);
	strcpy(end->record.uuid, def->uuid);
	conv->was_persistent = end->guest.info.persistent;
	end->record.stopped = true;
	return 0;
}

/* Check that this node has the guest's latest data, and no memory belongs to it. */
static int check_stopped(const struct view *view, struct ferry_error *err)
{
	state_auto struct guest_state state = { 0 };
	const char *id = view->guest->id;

	state_get(view, view->guest, &state);
	if (state.state != STATE_STOPPED || state.incomplete)
		return error_fail(err, EBUSY, "%s is not known to be stopped; see ferry status",
				  id);
	if (view_overlay_note(view, view->guest))
		return error_fail(err, EBUSY,
				  "%s has an external snapshot that is not merged; see ferry "
				  "status",
				  id);
	if (!inventory_may_run(view->guest, view->self))
		return error_fail(err, EREMOTE, "%s is banned from this node; run this on another",
				  id);
	view_for_each_node (node, view)
		if (json_get_number(view_report(node, view->guest), "checkpoint"))
			return error_fail(err, EBUSY,
					  "%s has a checkpoint on %s; start it first, or see "
					  "ferry-vm discard",
					  id, node->name);
	return 0;
}

static int open_gate(struct cross_end *end, const struct conversion *conv, struct ferry_error *err)
{
	const struct convert_opts opts = cross_convert_opts(end);
	struct drbd_conf conf;
	int r = check_replica_complete(conv, &opts, err);

	if (r == 0)
		r = drbd_conf_load(conv->resource, opts.deadline, &conf, err);
	if (r < 0)
		return r;
	strcpy(end->record.gate, conv->resource);
	r = cross_end_write(end, end->record.state, err);
	if (r == 0)
		r = gate_open(&conf, deadline_in(STEP_TIMEOUT_MS), err);
	if (r < 0)
		return r;
	return rescue_tpm_state(conv->resource, conv->xml, err);
}

/* Firmware state that is neither replicated nor shared may be newer on another node. */
static int check_firmware(const struct conversion *conv, struct ferry_error *err)
{
	g_autofree struct domxml *def = NULL;
	bool is_current = true;
	int r = domxml_new(conv->xml, strlen(conv->xml), &def, err);

	if (r == 0 && conv->resource[0] && (def->firmware.nvram[0] || def->firmware.tpm[0])) {
		r = firmware_has_replica(conv->resource, def->uuid, &def->firmware, err);
		is_current = r > 0;
	}
	if (r < 0)
		return r;
	for (int i = 0; i < FIRMWARE_FILES; i++) {
		const enum firmware_place place = vm_firmware_locate(conv->xml, i).place;

		is_current &= place != FIRMWARE_MISSING && place != FIRMWARE_LOCAL;
	}
	if (is_current)
		return 0;
	return error_fail(err, ENODATA,
			  "another node may have newer UEFI or TPM state of %s; start it first",
			  conv->domain);
}

/* Take the guest from Pacemaker. CONV gets the DRBD resource of its gate, if it has one. */
static int take_resource(struct cross_end *end, struct conversion *conv, struct ferry_error *err)
{
	view_auto struct view view = { 0 };
	int r = convert_set_managed(conv, false, end->opts->deadline, err);

	if (r == 0)
		r = view_load(&view, conv->instance, VIEW_LIVE, end->opts->deadline, err);
	if (r == 0)
		r = check_stopped(&view, err);
	if (r == 0 && view.guest->gate[0]) {
		g_strlcpy(conv->resource, view.guest->drbd, sizeof conv->resource);
		r = open_gate(end, conv, err);
	}
	if (r < 0)
		return r;
	return check_firmware(conv, err);
}

int cross_create_carrier(struct cross_end *end, struct ferry_error *err)
{
	g_autofree struct conversion *conv = g_memdup2(&end->record.conv, sizeof *conv);
	g_autofree char *xml = NULL;
	int r = cross_keep_tpm_state(conv->xml, &xml, err);

	if (r == 0 && conv->instance[0])
		r = take_resource(end, conv, err);
	if (r < 0)
		return r;
	return convert_create_paused(conv, xml, conv->resource[0], &end->guest, err);
}

/* A guest that somebody has started or resumed is left alone. */
static bool is_carrier(const struct cross_end *end)
{
	const struct virt_info *info = &end->guest.info;

	return (info->state == VIRT_PAUSED_USER || info->state == VIRT_PAUSED_MIGRATING) &&
	       g_str_equal(info->uuid, end->record.uuid) && info->meta.state == RUN_META_NONE &&
	       !qmp_may_have_written(end->guest.dom);
}

int cross_destroy_carrier(struct cross_end *end, struct ferry_error *err)
{
	const struct cross_record *record = &end->record;
	const struct gate_opts gate = { .resource = record->gate,
					.deadline = deadline_in(STEP_TIMEOUT_MS) };
	int r;

	if (!record->stopped)
		return 0;
	r = local_domain_load(&end->guest, record->conv.domain, err);
	if (r == 0 && is_carrier(end))
		r = guest_destroy(end->guest.dom, &end->guest.info, gate.deadline, err);
	if (r == 0)
		r = local_domain_load(&end->guest, record->conv.domain, err);
	if (r < 0)
		return r;
	if (!local_domain_is_active(&end->guest))
		return record->gate[0] ? gate_close(&gate, err) : 0;
	if (record->is_source && record->conv.instance[0] && !end->guest.def->origin.path[0] &&
	    end->guest.info.meta.state == RUN_META_NONE)
		return error_fail(err, EBUSY,
				  "%s is active without Pacemaker's knowledge; shut it down",
				  record->conv.domain);
	return 0;
}

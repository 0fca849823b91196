/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Shows a change of a disk to the guest that runs on this node. */
#include <errno.h>

#include "lib/admin/definition/definition.h"
#include "lib/admin/disk/change.h"
#include "lib/admin/disk/ops_priv.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/run.h"
#include "lib/util/xml.h"
#include "lib/vm/resource/local.h"
#include "lib/vm/virt/hotplug.h"

#define UNPLUG_MS 60000

int step_require_idle(const struct step_context *ctx, struct ferry_error *err)
{
	struct domstatus status;

	if (virt_status_active(ctx->change.domain, &status) &&
	    (status.job != VIRT_JOB_NONE || run_meta_is_waiting(&status.meta)))
		return error_fail(err, EBUSY,
				  "%s is starting or migrating, or has a job in libvirt; wait for "
				  "that",
				  ctx->change.domain);
	return 0;
}

/* Returns 1 if the guest is active on this node, else 0 or -errno. */
static int load_domain(const struct step_context *ctx, struct local_domain *guest,
		       struct ferry_error *err)
{
	int r;

	if (ctx->conf.is_tiebreaker)
		return 0;
	r = local_domain_load(guest, ctx->change.domain, err);
	if (r < 0 || !local_domain_is_active(guest))
		return r;
	r = step_require_idle(ctx, err);
	return r < 0 ? r : 1;
}

static const struct domxml_disk *find_live_disk(const struct step_context *ctx,
						const struct local_domain *guest)
{
	domxml_for_each_disk (disk, guest->def)
		if (domxml_gate_volume(disk, ctx->change.resource) == (int)ctx->change.volume)
			return disk;
	return NULL;
}

/* Attach or detach the disk as it is in XML. An unsaved definition gets the same change. */
static int hotplug(const struct step_context *ctx, const struct local_domain *guest,
		   enum virt_change kind, const char *xml, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	g_autofree char *device = NULL;
	int r = domxml_read_doc(xml, strlen(xml), &doc, err);

	if (r < 0)
		return r;
	device = xml_node_to_text(xmlCopyNode(disk_change_find_element(&ctx->change, doc), 1));
	if (!device)
		return error_fail(err, ENOENT, "the XML has no disk %s", ctx->change.target);
	if (guest->info.persistent) {
		const char *config = json_get_string(ctx->args, "config");
		g_autofree char *file = io_try_read(DOMXML_MAX, "%s", config);

		call_or_warn(definition_drop_saved, guest, config, file, NULL);
		/* libvirt refuses this if the definition is gone now. */
		virt_change(guest->dom, kind, device, true, NULL);
	}
	return virt_change(guest->dom, kind, device, false, err);
}

/* Attach the disk in "xml". If libvirt cannot, reply with the reason as "pending". */
static int plug(struct step_context *ctx, struct ferry_error *err)
{
	const char *xml = json_get_string(ctx->args, "xml");
	ferry_cleanup(local_domain_clear) struct local_domain guest = { 0 };
	struct ferry_error cause = FERRY_ERROR_INIT;
	g_autofree char *completed = NULL;
	int r = load_domain(ctx, &guest, err);

	if (r > 0 && find_live_disk(ctx, &guest) && ctx->change.action == DISK_REMOVE)
		log_warning("QEMU cannot withdraw a request to unplug %s; if the guest still "
			    "follows one, the disk returns with: ferry restart '%s'",
			    ctx->change.target, ctx->change.domain);
	if (r <= 0 || find_live_disk(ctx, &guest))
		return MIN(r, 0);
	r = virt_complete_xml(xml, &completed, err);
	if (r == 0 && hotplug(ctx, &guest, VIRT_ATTACH, completed ? completed : xml, &cause) < 0)
		json_add_string(ctx->reply, "pending", cause.text);
	return r;
}

static int unplug(struct step_context *ctx, struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_min(ctx->deadline, UNPLUG_MS);
	ferry_cleanup(local_domain_clear) struct local_domain guest = { 0 };
	g_autofree char *xml = NULL;
	int r = load_domain(ctx, &guest, err);

	if (r <= 0 || !find_live_disk(ctx, &guest))
		return MIN(r, 0);
	r = virt_get_xml(guest.dom, &xml, err);
	if (r == 0)
		r = hotplug(ctx, &guest, VIRT_DETACH, xml, err);
	if (r < 0)
		return r;
	while ((r = load_domain(ctx, &guest, err)) > 0 && find_live_disk(ctx, &guest))
		if (!deadline_retry(deadline, STEP_POLL_MS))
			return error_fail(err, EBUSY,
					  "%s has not released %s; take the disk offline there, or "
					  "stop the guest",
					  ctx->change.domain, ctx->change.target);
	return MIN(r, 0);
}

static int announce_size(struct step_context *ctx, struct ferry_error *err)
{
	ferry_cleanup(local_domain_clear) struct local_domain guest = { 0 };
	const int r = load_domain(ctx, &guest, err);

	if (r <= 0 || !find_live_disk(ctx, &guest))
		return MIN(r, 0);
	if (find_live_disk(ctx, &guest)->readonly) {
		json_add_string(ctx->reply, "pending", "libvirt cannot resize a read-only disk");
		return 0;
	}
	return virt_grow_disk(guest.dom, find_live_disk(ctx, &guest), ctx->change.bytes, err);
}

const struct node_step disk_guest_steps[] = {
	{ "plug", .run = plug },
	{ "unplug", .run = unplug },
	{ "announce", .run = announce_size },
	{ 0 },
};

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Asks the nodes, and plans a change of a disk. */
#include <errno.h>
#include <inttypes.h>

#include "lib/admin/disk/disk_priv.h"
#include "lib/admin/disk/ops.h"
#include "lib/admin/edit/edit.h"
#include "lib/admin/replica/allocate.h"
#include "lib/admin/replica/ops.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/owner/record.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/secret.h"
#include "lib/util/units.h"
#include "lib/util/xml.h"
#include "lib/vm/resource/migration_file.h"

#define SETTLE_MS 30000
#define POLL_MS 1000

void disk_job_clear(struct disk_job *job)
{
	array_for_each (node, job->nodes, job->nnodes)
		json_object_put(node->facts);
	job->nnodes = 0;
	g_clear_pointer(&job->pending, g_free);
}

static void ask_node(struct disk_job *job, const char *name)
{
	const struct view_node *member = view_find_node(&job->guest->view, name);
	struct disk_node *node = &job->nodes[job->nnodes++];

	*node = (struct disk_node){ .facts = NULL };
	g_strlcpy(node->name, name, sizeof node->name);
	if (member && member->online)
		admin_guest_call(job->guest, name, &disk_op_inspect, NULL, &node->facts,
				 &node->error);
	else
		error_fail(&node->error, EHOSTDOWN,
			   "%s is offline; start it, or replace it with ferry repair", name);
}

int disk_survey(struct disk_job *job, struct ferry_error *err)
{
	const struct admin_guest *guest = job->guest;
	struct json_object *hosts;
	const int r = admin_guest_require_gate(guest, err);

	if (r < 0)
		return r;
	disk_job_clear(job);
	ask_node(job, guest->home);
	if (!job->nodes[0].facts)
		return error_copy(err, &job->nodes[0].error);
	hosts = json_object_object_get(job->nodes[0].facts, "hosts");
	if (json_array_length(hosts) >= G_N_ELEMENTS(job->nodes))
		return error_fail(err, E2BIG, "DRBD resource %s has too many hosts",
				  guest->resource);
	for (size_t i = 0; i < json_array_length(hosts); i++) {
		const char *host = json_string_at(hosts, i);
		const xmlNode *node =
			cib_node_of_host(xml_child(guest->view.configuration, "nodes"), host);
		const char *name = node ? cib_attr(node, "uname") : host;

		if (!g_str_equal(name, guest->home))
			ask_node(job, name);
	}
	return 0;
}

struct json_object *disk_get_volume(const struct disk_node *node, unsigned int volume)
{
	g_autofree char *number = g_strdup_printf("%u", volume);

	return json_object_object_get(json_object_object_get(node->facts, "volumes"), number);
}

uint64_t disk_get_bytes(const struct disk_job *job, unsigned int volume)
{
	const int64_t bytes = json_get_number(disk_get_volume(&job->nodes[0], volume), "bytes");

	return (uint64_t)MAX(bytes - (volume == 0 ? OWNER_AREA : 0), 0);
}

int disk_call(struct disk_job *job, const struct disk_node *node, const char *step, const char *xml,
	      struct ferry_error *err)
{
	g_autofree char *event = g_strconcat("disk-", step, NULL);

	for (uint64_t done = 0;;) {
		struct json_object *args = disk_change_to_json(&job->change);
		json_auto struct json_object *reply = NULL;
		int r;

		json_add_string(args, "step", step);
		json_add_string(args, "xml", xml);
		json_add_string(args, "primary", job->primary);
		json_add_u64(args, "done", done);
		r = admin_guest_call(job->guest, node->name, &disk_op_step, args, &reply, err);
		if (!job->pending)
			job->pending = g_strdup(json_get_optional(reply, "pending"));
		if (r < 0)
			return r;
		if (!json_get_bool(reply, "more")) {
			trace_event(event, "%s: %s on %s", job->change.domain, job->change.target,
				    node->name);
			return 0;
		}
		done = (uint64_t)json_get_number(reply, "done");
		if (job->progress)
			job->progress(job->arg, node->name, done,
				      disk_change_device_bytes(&job->change));
	}
}

int disk_call_all(struct disk_job *job, const char *step, bool home_first, const char *xml,
		  struct ferry_error *err)
{
	for (unsigned int i = 0; i < job->nnodes; i++) {
		const struct disk_node *node = &job->nodes[home_first ? i : job->nnodes - 1 - i];
		const int r = node->facts ? disk_call(job, node, step, xml, err) : 0;

		if (r < 0)
			return r;
	}
	return 0;
}

int disk_require_nodes(const struct disk_job *job, struct ferry_error *err)
{
	array_for_each (node, job->nodes, job->nnodes)
		if (!node->facts)
			return error_copy(err, &node->error);
	return 0;
}

bool disk_can_undo_partly(const struct disk_job *job)
{
	const struct disk_change *change = &job->change;
	bool some_have = false, some_lack = false;

	if (!job->is_resumed || change->action != DISK_ADD || !change->uneven || change->committed)
		return false;
	array_for_each (node, job->nodes, job->nnodes) {
		if (disk_get_volume(node, change->volume))
			some_have = true;
		else if (disk_get_volume(node, 0))
			some_lack = true;
	}
	return some_have && some_lack;
}

/* Whether the journal, if it were followed, would delete DISK although that is in use. */
static bool is_obsolete(const struct disk_job *job, const struct domxml_disk *disk)
{
	const struct disk_change *change = &job->change;

	if (change->action != DISK_REMOVE)
		return change->action == DISK_ADD && !change->committed;
	/* A later disk can have the same volume and name. A removal begins on all nodes. */
	array_for_each (node, job->nodes, job->nnodes)
		if (change->committed && node->facts &&
		    !json_object_object_get(node->facts, "journal"))
			return true;
	return !g_str_equal(disk->target, change->target);
}

/* A node that was replaced during a change, and has been added again, still has its journal. */
static int check_journal(const struct disk_job *job, const char *node, struct ferry_error *err)
{
	const struct disk_change *change = &job->change;

	domxml_for_each_disk (disk, job->guest->def)
		if (domxml_gate_volume(disk, change->resource) == (int)change->volume &&
		    is_obsolete(job, disk))
			return error_fail(err, ESTALE,
					  "%s has an obsolete journal, for volume %u is now the "
					  "disk %s; delete %s/%s.json there",
					  node, change->volume, disk->target, vm_disk_journal.dir,
					  change->domain);
	return 0;
}

int disk_load(struct disk_job *job, const struct disk_request *request, struct ferry_error *err)
{
	struct disk_change *change = &job->change;
	struct json_object *journal = NULL;
	const char *holder = NULL;
	int r = disk_survey(job, err);

	array_for_each (node, job->nodes, job->nnodes) {
		struct json_object *found = json_object_object_get(node->facts, "journal");

		/* An earlier guest of this name may have left one. */
		if (g_str_equal(json_get_string(found, "uuid"), job->guest->def->uuid) &&
		    g_str_equal(json_get_string(found, "resource"), job->guest->resource) &&
		    !json_get_bool(journal, "committed")) {
			journal = found;
			holder = node->name;
		}
	}
	job->is_resumed = journal != NULL;
	if (r < 0 || !journal)
		return r;
	r = disk_change_from_json(journal, change, err);
	if (r < 0)
		return error_wrap(err, r, "the journal in %s", vm_disk_journal.dir);
	r = check_journal(job, holder, err);
	if (r < 0)
		return r;
	if (change->action == request->action && g_str_equal(change->target, request->target) &&
	    (request->bytes == 0 ||
	     request->bytes == (request->is_increase ? change->increase : change->bytes)))
		return 0;
	return error_fail(err, EBUSY,
			  "%s has another change that is unfinished; first run, perhaps with "
			  "--abort: %s",
			  change->domain, json_get_string(journal, "command"));
}

int disk_require_finished(struct disk_job *job, struct ferry_error *err)
{
	return disk_load(job, &(struct disk_request){ .target = "" }, err);
}

static int check_ready(const struct disk_job *job, const struct disk_request *request,
		       struct ferry_error *err)
{
	const struct admin_guest *guest = job->guest;
	int r = disk_require_nodes(job, err);

	if (r < 0 && disk_can_undo_partly(job))
		return error_wrap(err, r, "only --abort lets the remaining nodes replicate now");
	if (r == 0)
		r = admin_guest_require_steady(guest, err);
	if (r < 0)
		return r;
	/* Nodes with different volumes may be unable to connect until the change is finished. */
	array_for_each (node, job->nodes, job->nnodes)
		if (json_get_optional(node->facts, "problem") &&
		    !(job->is_resumed && job->change.uneven))
			return error_fail(err, ENOTCONN,
					  "%s: %s; all replicas must be connected and in sync: see "
					  "ferry status",
					  node->name, json_get_string(node->facts, "problem"));
	if (request->action == DISK_REMOVE && guest->state.state == STATE_PAUSED)
		return error_fail(err, EBUSY,
				  "%s is paused, and cannot release a disk; resume or stop it",
				  guest->id);
	if (!json_get_bool(job->nodes[0].facts, "primary"))
		return error_fail(err, EROFS,
				  "DRBD resource %s is not Primary on %s; see ferry status",
				  guest->resource, guest->home);
	if (guest->state.state == STATE_STOPPED && guest->state.saved != SAVED_NO &&
	    !request->ignore_checkpoint)
		return error_fail(err, EBUSY,
				  "%s %s a checkpoint, which has the old disks; first start it",
				  guest->id, guest->state.saved == SAVED_YES ? "has" : "may have");
	return admin_guest_require_no_overlay(guest, err);
}

/* Choose NODE's volume group and pool, and add its minors and volumes to USED. */
static int plan_place(struct disk_job *job, const struct disk_request *request,
		      const struct disk_node *node, struct json_object *used,
		      struct ferry_error *err)
{
	struct disk_place *place = &job->change.places[job->change.nplaces++];
	struct json_object *first = disk_get_volume(node, 0), *args;
	const char *pool = request->vg ? "" : json_get_string(first, "pool");
	json_auto struct json_object *reply = NULL;
	int r;

	args = JSON_STRINGS({ "vg", request->vg ? request->vg : json_get_string(first, "vg") });
	json_add_bool(args, "diskless", !first);
	r = admin_guest_call(job->guest, node->name, &replica_op_inspect, args, &reply, err);
	if (r < 0)
		return r;
	if (!json_object_is_type(json_object_object_get(reply, "used"), json_type_object))
		return error_fail(err, EPROTO, "%s has not listed the minors in use", node->name);
	if (node == job->nodes)
		json_add_int(used, "block_size", json_get_number(reply, "block_size"));
	if (first && json_get_number(used, "block_size") != json_get_number(reply, "block_size"))
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "volume group %s has another sector size on %s; DRBD needs the "
				 "same",
				 json_get_string(reply, "vg"), node->name);
	json_add_all(used, json_object_object_get(reply, "used"));
	g_strlcpy(place->host, json_get_string(reply, "host"), NAME_SIZE);
	g_strlcpy(place->vg, json_get_string(reply, "vg"), NAME_SIZE);
	g_strlcpy(place->pool, request->thin_pool ? request->thin_pool : pool, NAME_SIZE);
	return 0;
}

/* A logical volume of a disk that was removed may have been kept. */
static bool volume_is_used(const struct disk_job *job, struct json_object *used)
{
	for (unsigned int i = 0; i < job->nnodes; i++) {
		g_autofree char *lv = disk_change_lv(&job->change, &job->change.places[i]);
		g_autofree char *key = g_strconcat("lv:", lv, NULL);

		if (disk_get_volume(&job->nodes[i], job->change.volume) || json_get_bool(used, key))
			return true;
	}
	return false;
}

/* The guest is known to have a driver for the bus of a disk with a similar name. */
static const char *choose_bus(const struct domxml *def, const char *target)
{
	domxml_for_each_disk (disk, def)
		if (!disk->readonly && disk->target[0] == target[0])
			return disk->bus;
	if (target[0] == 'v')
		return "virtio";
	return target[0] == 's' ? "scsi" : "ide";
}

static int plan_add(struct disk_job *job, const struct disk_request *request,
		    struct ferry_error *err)
{
	json_auto struct json_object *used = json_object_new_object();
	const struct admin_guest *guest = job->guest;
	struct disk_change *change = &job->change;
	g_autofree char *xml = NULL;
	int r = 0;

	if (!g_regex_match_simple("^[vsh]d[a-z]{1,2}\\z", request->target, 0, 0) ||
	    domxml_find_disk(guest->def, request->target))
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "disk \"%s\": expected a name such as vdb or sdb that %s does not "
				 "have yet; see ferry disk list",
				 request->target, guest->id);
	array_for_each (node, job->nodes, job->nnodes)
		if (r == 0)
			r = plan_place(job, request, node, used, err);
	if (r < 0)
		return r;
	while (replica_number_is_used(used, "minor", change->minor))
		change->minor++;
	while (volume_is_used(job, used))
		change->volume++;
	g_strlcpy(change->bus, choose_bus(guest->def, request->target), sizeof change->bus);
	r = disk_change_edit_xml(change, guest->xml, &xml, err);
	if (r < 0)
		return r;
	return edit_check_nodes(guest, xml, err);
}

static int plan_existing(struct disk_job *job, const struct disk_request *request,
			 struct ferry_error *err)
{
	const struct admin_guest *guest = job->guest;
	const struct domxml_disk *disk = domxml_find_disk(guest->def, request->target);
	const int volume = disk ? domxml_gate_volume(disk, guest->resource) : -1;
	const uint64_t present = disk_get_bytes(job, (unsigned int)volume);
	struct disk_change *change = &job->change;

	if (!disk || present == 0)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "disk \"%s\": %s has no such replicated disk; see ferry disk list",
				 request->target, guest->id);
	change->volume = (unsigned int)volume;
	if (request->is_increase)
		change->increase = request->bytes;
	if (request->is_increase || request->action == DISK_REMOVE)
		change->bytes += present;
	if (change->bytes < present)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "size %" PRIu64 "M: %s has %" PRIu64
				 " MiB, and cannot shrink; to add that much, write +%" PRIu64 "M",
				 change->bytes / MIB, disk->target, present / MIB,
				 change->bytes / MIB);
	if (request->action == DISK_GROW)
		return 0;
	if (volume == 0)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "disk \"%s\": volume 0 has the owner record, and is deleted only "
				 "with its guest, by ferry remove --purge",
				 disk->target);
	if (guest->state.state != STATE_STOPPED &&
	    (g_str_equal(disk->bus, "ide") || g_str_equal(disk->bus, "sata")))
		return error_fail(err, EBUSY,
				  "disk \"%s\": QEMU cannot unplug it from the bus %s; first stop "
				  "the guest",
				  disk->target, disk->bus);
	return 0;
}

int disk_plan(struct disk_job *job, const struct disk_request *request, struct ferry_error *err)
{
	struct disk_change *change = &job->change;
	const struct ferry_deadline deadline = deadline_min(job->guest->deadline, SETTLE_MS);
	int r;

	/* After a resync, such as that of the last change, two Secondaries reconnect once more. */
	do {
		error_clear(err);
		r = disk_load(job, request, err);
		if (r == 0)
			r = check_ready(job, request, err);
	} while (r == -ENOTCONN && job->nnodes > 2 && deadline_retry(deadline, POLL_MS));
	if (r < 0 || job->is_resumed)
		return r;
	*change = (struct disk_change){ request->action, .bytes = request->bytes };
	strcpy(change->domain, job->guest->def->name);
	strcpy(change->uuid, job->guest->def->uuid);
	strcpy(change->resource, job->guest->resource);
	g_strlcpy(change->target, request->target, sizeof change->target);
	r = request->action == DISK_ADD ? plan_add(job, request, err)
					: plan_existing(job, request, err);
	if (r == 0)
		r = nonce_generate(change->id, err);
	if (r < 0)
		return r;
	return disk_call_all(job, "check", true, NULL, err);
}

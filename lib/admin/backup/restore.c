/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes a backup to the disks of a guest. */
#include "lib/admin/backup/restore.h"

#include <errno.h>

#include "lib/admin/backup/restore_xml.h"
#include "lib/admin/cib/manage.h"
#include "lib/admin/convert/steps.h"
#include "lib/admin/disk/disk.h"
#include "lib/admin/disk/purge.h"
#include "lib/admin/edit/edit.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/util/units.h"

bool restore_is_unfinished(const struct restore *restore)
{
	return restore->guest.id &&
	       g_str_equal(resources_held_by(restore->guest.view.guest->primitive),
			   CIB_HOLDER_RESTORE);
}

void restore_clear(struct restore *restore)
{
	g_clear_pointer(&restore->chain, g_ptr_array_unref);
	g_clear_pointer(&restore->plan, g_ptr_array_unref);
	g_free(restore->xml);
	g_free(restore->def);
	admin_guest_clear(&restore->guest);
}

static int read_xml(const struct backup *backup, const char *config, char **ret_xml,
		    struct ferry_error *err)
{
	g_autoptr(GBytes) bytes = NULL;
	int r;

	if (config)
		return file_error(config, io_read_file(config, DOMXML_MAX, ret_xml, NULL), err);
	r = backup_read_file(backup, BACKUP_XML, &bytes, err);
	if (r == 0)
		*ret_xml = g_strdup(g_bytes_get_size(bytes) ? g_bytes_get_data(bytes, NULL) : "");
	return r;
}

int restore_load(struct restore *restore, const char *path, const char *config, const char *name,
		 struct ferry_error *err)
{
	const struct backup_manifest *manifest;
	g_autofree char *xml = NULL;
	int r = backup_load_chain(path, &restore->chain, err);

	if (r < 0)
		return r;
	restore->plan = g_ptr_array_new_with_free_func(g_free);
	restore->backup = restore->chain->pdata[0];
	manifest = &restore->backup->manifest;
	r = read_xml(restore->backup, config, &xml, err);
	if (r < 0)
		return r;
	r = restore_xml_rename(xml, manifest, name ? name : manifest->domain, &restore->xml, err);
	if (r == 0)
		r = domxml_new(restore->xml, strlen(restore->xml), &restore->def, err);
	array_for_each (disk, manifest->disks, manifest->ndisks)
		if (r == 0 && !domxml_find_disk(restore->def, disk->target))
			r = error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				      "it must have the backup's disk %s", disk->target);
	return error_wrap(err, r, "%s", config ? config : BACKUP_XML);
}

int restore_plan_new(const struct restore *restore, struct conversion *conv,
		     struct ferry_error *err)
{
	const struct backup_manifest *manifest = &restore->backup->manifest;
	json_auto struct json_object *args =
		JSON_STRINGS({ "domain", restore->def->name }, { "xml", restore->xml });
	int r = node_call(NULL, &convert_op_absent, args, restore->opts->deadline, NULL, err);

	conv->blank = true;
	conv->xml = g_strdup(restore->xml);
	strcpy(conv->domain, restore->def->name);
	array_for_each (disk, manifest->disks, manifest->ndisks) {
		strcpy(conv->disks[conv->ndisks].target, disk->target);
		conv->disks[conv->ndisks++].bytes = disk->bytes;
	}
	if (r == 0)
		r = convert_plan_replica(conv, conv->xml, restore->opts, err);
	for (unsigned int i = 0; r == 0 && i < conv->npeers; i++)
		if (conversion_peer_has_disk(conv, i))
			r = node_call(conv->peers[i], &convert_op_absent, args,
				      restore->opts->deadline, NULL, err);
	/* By this, an abort knows the XML files that it has written. */
	strcpy(conv->disks[0].source, conv->disks[0].dest);
	return r;
}

static int merge_xml(const struct restore *restore, char **ret_xml, struct ferry_error *err)
{
	return restore_xml_merge(restore->xml, &restore->backup->manifest, restore->guest.xml,
				 restore->guest.resource, ret_xml, err);
}

/* Returns the volume of the guest's disk TARGET, or -1. */
static int find_volume(const struct admin_guest *guest, const char *target)
{
	const struct domxml_disk *disk = domxml_find_disk(guest->def, target);

	return disk ? domxml_gate_volume(disk, guest->resource) : -1;
}

/* Plan JOB, so that the guest has room for DISK. Returns 1, 0 if it has already, or -errno. */
static int plan_room(const struct restore *restore, const struct backup_disk *disk,
		     struct disk_job *job, struct ferry_error *err)
{
	const int volume = find_volume(&restore->guest, disk->target);
	const struct disk_request request = {
		volume < 0 ? DISK_ADD : DISK_GROW,     disk->target,
		(disk->bytes + MIB - 1) / MIB * MIB,   .vg = restore->opts->vg,
		.thin_pool = restore->opts->thin_pool, .ignore_checkpoint = true
	};
	int r = disk_survey(job, err);

	if (r == 0 && !json_get_bool(job->nodes[0].facts, "primary"))
		return error_fail(err, EROFS,
				  "DRBD resource %s has no Primary; see ferry status, or if all "
				  "replicas are lost, doc/howto/backup.md",
				  restore->guest.resource);
	if (r < 0 || (volume >= 0 && disk_get_bytes(job, (unsigned int)volume) >= disk->bytes))
		return r;
	r = disk_plan(job, &request, err);
	return r < 0 ? r : 1;
}

/* Likewise for such a change that was interrupted. Any other is left to the administrator. */
static int plan_unfinished(const struct restore *restore, struct disk_job *job,
			   struct ferry_error *err)
{
	int r = disk_require_finished(job, err);
	const struct backup_disk *disk =
		backup_find_disk(&restore->backup->manifest, job->change.target);

	if (r != -EBUSY || !disk || job->change.action == DISK_REMOVE)
		return r;
	error_clear(err);
	r = disk_plan(job,
		      &(struct disk_request){ job->change.action, disk->target,
					      .ignore_checkpoint = true },
		      err);
	return r < 0 ? r : 1;
}

static int plan_disks(struct restore *restore, struct ferry_error *err)
{
	const struct backup_manifest *manifest = &restore->backup->manifest;
	const struct admin_guest *guest = &restore->guest;
	disk_job_auto struct disk_job job = { .guest = guest };
	int r = plan_unfinished(restore, &job, err);
	const bool is_unfinished = r > 0;

	for (unsigned int i = 0; r >= 0 && i < manifest->ndisks; i++) {
		const char *target = manifest->disks[i].target;

		r = is_unfinished ? 0 : plan_room(restore, &manifest->disks[i], &job, err);
		if (find_volume(guest, target) < 0)
			g_ptr_array_add(restore->plan, g_strconcat("add ", target, NULL));
		else
			g_ptr_array_add(restore->plan, g_strconcat(r > 0 ? "grow and " : "",
								   "OVERWRITE ", target, NULL));
	}
	domxml_for_each_disk (disk, guest->def)
		if (find_volume(guest, disk->target) >= 0 &&
		    !backup_find_disk(manifest, disk->target))
			g_ptr_array_add(restore->plan,
					g_strdup_printf("keep %s, which is not in the backup",
							disk->target));
	return MIN(r, 0);
}

/* Returns 1, 0 if there is no such guest, or -errno. */
static int load_guest(struct restore *restore, struct ferry_error *err)
{
	struct admin_guest *guest = &restore->guest;
	int r = admin_guest_load(guest, restore->def->name, restore->opts->deadline, err);

	if (r == -ENOENT)
		return error_ignore(err);
	if (r < 0)
		return r;
	if (!g_str_equal(guest->def->uuid, restore->def->uuid) ||
	    !g_str_equal(guest->def->name, restore->def->name))
		return error_set(err, OCF_ERR_CONFIGURED, EEXIST,
				 "the cluster's %s is another guest, with the UUID %s; choose a "
				 "new name with --as",
				 guest->id, guest->def->uuid);
	r = admin_guest_require_gate(guest, err);
	return r < 0 ? r : 1;
}

int restore_plan(struct restore *restore, struct ferry_error *err)
{
	const struct admin_guest *guest = &restore->guest;
	g_autofree char *xml = NULL;
	int r = load_guest(restore, err);

	if (r <= 0)
		return r;
	if (guest->state.state != STATE_STOPPED)
		g_ptr_array_add(restore->plan, g_strdup("STOP the guest, and boot it afterwards"));
	r = admin_guest_require_no_overlay(guest, err);
	if (r == 0)
		r = merge_xml(restore, &xml, err);
	if (r == 0)
		r = plan_disks(restore, err);
	g_ptr_array_add(restore->plan, g_strdup("replace any UEFI variables and TPM state, and "
						"delete any checkpoints"));
	if (r == 0 && !g_str_equal(xml, guest->xml)) {
		g_ptr_array_add(restore->plan, g_strconcat("replace ", guest->config, NULL));
		r = edit_check_nodes(guest, xml, err);
	}
	return r < 0 ? r : 1;
}

static int stop(void *data, struct ferry_error *err)
{
	struct restore *restore = data;
	const int r = admin_guest_stop(&restore->guest, CIB_HOLDER_RESTORE, err);

	if (r == 0)
		trace_event("restore-stopped", "%s", restore->guest.id);
	return r;
}

static int change_disk(struct restore *restore, struct disk_job *job, struct ferry_error *err)
{
	const int r = disk_run(job, false, err);

	if (r < 0)
		return r;
	return admin_guest_reload(&restore->guest, err);
}

static int make_room(void *data, struct ferry_error *err)
{
	struct restore *restore = data;
	const struct backup_manifest *manifest = &restore->backup->manifest;
	disk_job_auto struct disk_job job = { &restore->guest,
					      .progress = restore->opts->progress };
	int r = plan_unfinished(restore, &job, err);

	if (r > 0)
		r = change_disk(restore, &job, err);
	for (unsigned int i = 0; r == 0 && i < manifest->ndisks; i++) {
		r = plan_room(restore, &manifest->disks[i], &job, err);
		if (r > 0)
			r = change_disk(restore, &job, err);
	}
	return r;
}

/* Whether every replica of VOLUME is known to read as zeros after a discard. */
static bool is_sparse(const struct disk_job *job, int volume)
{
	array_for_each (node, job->nodes, job->nnodes) {
		struct json_object *found = disk_get_volume(node, (unsigned int)volume);

		if (!node->facts || (found && !json_get_bool(found, "sparse")))
			return false;
	}
	return true;
}

static int fill_request(const struct restore *restore, struct json_object *request,
			struct ferry_error *err)
{
	const struct backup_manifest *manifest = &restore->backup->manifest;
	ferry_cleanup(firmware_state_clear) struct firmware_state state = { 0 };
	disk_job_auto struct disk_job job = { .guest = &restore->guest };
	struct json_object *disks = json_add_array(request, "restore");
	int r = disk_survey(&job, err);

	array_for_each (disk, manifest->disks, manifest->ndisks) {
		struct json_object *item = JSON_STRINGS({ "target", disk->target });

		json_add_u64(item, "bytes", disk->bytes);
		json_add_bool(item, "sparse",
			      is_sparse(&job, find_volume(&restore->guest, disk->target)));
		json_append(disks, item);
	}
	for (int i = 0; r == 0 && i < FIRMWARE_FILES; i++)
		r = backup_read_file(restore->backup, backup_firmware_files[i], &state.files[i],
				     err);
	if (r < 0)
		return r;
	return export_add_firmware(request, &state, err);
}

static int write_disk(const struct restore *restore, struct nbd_export *client,
		      struct json_object *item, struct ferry_error *err)
{
	const struct backup_disk *disk =
		backup_find_disk(&restore->backup->manifest, json_get_string(item, "target"));
	ferry_cleanup(backup_image_close) struct backup_image image = { 0 };
	g_autofree char *uri = export_uri(client, disk->target);
	int r = backup_image_open(restore->backup, restore->chain, disk->target, &image, err);

	if (r < 0)
		return r;
	r = export_run(client,
		       ARGV("qemu-img", "convert", "-p", "-n", "-W", "-f", "qcow2", "-O", "raw",
			    image.name, uri,
			    json_get_bool(item, "sparse") ? "--target-is-zero" : NULL),
		       disk, err);
	if (r == 0)
		trace_event("disk-restored", "%s: %s", restore->guest.id, disk->target);
	return r;
}

/* They are stale, so this only frees their space, and spares the next start from trying them. */
static void delete_checkpoints(const struct admin_guest *guest)
{
	view_for_each_node (node, &guest->view) {
		struct json_object *args;

		if (!node->report)
			continue;
		args = JSON_STRINGS({ "uuid", guest->def->uuid },
				    { "store", cib_param(guest->view.guest->primitive,
							 "checkpoint_store") });
		json_add_bool(args, "apply", true);
		json_add_bool(args, "only_checkpoints", true);
		call_or_warn(admin_guest_call, guest, node->name, &purge_op, args, NULL);
	}
}

/* The guest cannot boot from export_open() to export_finish(), so its XML changes in between. */
static int write_guest(void *data, struct ferry_error *err)
{
	const struct restore *restore = data;
	const struct admin_guest *guest = &restore->guest;
	export_auto struct nbd_export client = { .progress = restore->opts->progress };
	json_auto struct json_object *request = JSON_STRINGS({ "xml", guest->xml });
	g_autofree char *xml = NULL;
	int r = merge_xml(restore, &xml, err);

	if (r == 0)
		r = fill_request(restore, request, err);
	if (r == 0)
		r = export_open(&client, guest, json_object_get(request), err);
	if (r == 0 && !g_str_equal(xml, guest->xml))
		r = admin_guest_install(guest, xml, false, err);
	json_for_each (item, json_object_object_get(request, "restore"))
		if (r == 0)
			r = write_disk(restore, &client, item, err);
	if (r < 0)
		return r;
	delete_checkpoints(guest);
	return export_finish(&client, err);
}

/* A start may have failed for the damaged or half-restored disks. */
static int release(void *data, struct ferry_error *err)
{
	struct admin_guest *guest = &((struct restore *)data)->guest;

	ptr_array_for_each (const char, id, guest->state.failed_parts)
		if (g_str_equal(id, guest->id) || g_str_equal(id, guest->view.guest->gate))
			call_or_warn(resources_refresh, id, true, guest->deadline);
	return admin_guest_release(guest, err);
}

static const struct job_step steps[] = {
	{ "stop", "keep the guest stopped", .run = stop },
	{ "room", "provide its disks", .run = make_room },
	{ "write", "write the disks, the XML and the firmware state", .run = write_guest },
	{ "release", "return the guest to Pacemaker", .run = release },
	{ 0 },
};

int restore_run(struct restore *restore, struct ferry_error *err)
{
	return job_run(&(struct job){ steps, restore, .announce = restore->opts->announce,
				      .arg = restore->opts->arg },
		       err);
}

/* Only a guest that could be backed up is intact. */
int restore_abort(struct restore *restore, struct ferry_error *err)
{
	struct admin_guest *guest = &restore->guest;
	disk_job_auto struct disk_job job = { .guest = guest };
	struct nbd_export client = { 0 };
	int r = load_guest(restore, err);

	if (r > 0)
		call_or_warn(disk_require_finished, &job);
	if (r > 0 && guest->state.state == STATE_STOPPED)
		r = export_open(&client, guest, JSON_STRINGS({ "xml", guest->xml }), err);
	export_close(&client);
	if (r < 0)
		return r;
	if (!restore_is_unfinished(restore))
		return error_set(err, OCF_ERR_ARGS, ENOENT, "--abort: %s has no unfinished restore",
				 restore->def->name);
	return admin_guest_release(guest, err);
}

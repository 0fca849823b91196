/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The export of a stopped guest. Its gate is closed, so qemu-storage-daemon(1) serves the guest's
 * part of each DRBD device. The agents kill the export when they need the devices.
 */
#include <errno.h>

#include "lib/admin/backup/server_priv.h"
#include "lib/admin/replica/zero.h"
#include "lib/drbd/drbd.h"
#include "lib/gate/exclusion.h"
#include "lib/gate/firmware.h"
#include "lib/gate/gate.h"
#include "lib/owner/disk.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/vm/virt/hypervisor.h"

#define STEP_MS 120000
#define DAEMON_MS 30000
#define POLL_MS 20
#define BLOCK 4096

struct devices {
	const struct export_request *request;
	struct json_object *restore; /* NULL for a backup */
	struct gate_set gates;
	bool restoring; /* what update_owner() writes */
};

static char *get_path(const struct gate_device *gate)
{
	return g_strdup_printf("/dev/drbd%u", gate->minor);
}

static const struct gate_device *find_gate(const struct devices *devices, const char *target,
					   struct ferry_error *err)
{
	const struct domxml_disk *disk = domxml_find_disk(devices->request->def, target);

	array_for_each (gate, devices->gates.devices, devices->gates.count)
		if (disk && name_valid(target) &&
		    gate->volume == domxml_gate_volume(disk, devices->request->resource))
			return gate;
	error_fail(err, ENXIO, "disk %s is no volume of DRBD resource %s", target,
		   devices->request->resource);
	return NULL;
}

/* Returns the descriptor of volumes_begin_export(), or -errno. */
static int claim(struct devices *devices, struct ferry_error *err)
{
	const struct export_request *request = devices->request;
	const struct ferry_deadline deadline = deadline_in(STEP_MS);
	volumes_autounlock int lock = volumes_lock(request->resource, deadline, err);
	struct drbd_state state;
	struct drbd_conf conf;
	int r = lock < 0 ? lock : drbd_get_state(request->resource, deadline, &state, err);

	if (r < 0)
		return r;
	if (state.role != DRBD_PRIMARY)
		return error_fail(err, EROFS, "DRBD resource %s is not Primary; see ferry status",
				  request->resource);
	if (virt_find_instance(request->name, NULL) != 0 ||
	    gate_resource_state(request->resource) != GATE_CLOSED)
		return error_fail(err, EBUSY, "%s or its gate is not stopped; see ferry status",
				  request->name);
	volumes_end_export(request->resource, deadline);
	if (devices->restore) {
		char holder[200];

		if (drbd_find_holder(&state, holder, sizeof holder))
			return error_fail(err, EBUSY, "DRBD resource %s is in use: %s",
					  request->resource, holder);
	}
	/* If a volume has grown, the owner record must be in its new place. */
	drbd_conf_from_state(&state, &conf);
	r = gate_list_configured(&conf, &devices->gates, err);
	if (r == 0)
		r = gate_resize(&conf, true, deadline, err);
	if (r == 0)
		r = gate_recover_owner(request->resource, devices->gates.devices, deadline, err);
	if (r < 0)
		return r;
	return volumes_begin_export(request->resource, err);
}

/* Check the record. For a restore, also begin an epoch, in which no memory may run. */
static int update_owner(void *arg, struct owner_record *owner, struct ferry_error *err)
{
	const struct devices *devices = arg;
	const struct export_request *request = devices->request;

	if (owner->seq > 0 && !g_str_equal(owner->uuid, request->def->uuid))
		return error_fail(err, EKEYREJECTED,
				  "DRBD resource %s belongs to another guest, %s (%s)",
				  request->resource, owner->domain, owner->uuid);
	if (!devices->restore && owner->restoring)
		return error_fail(err, EUCLEAN, "%s " OWNER_HALF_RESTORED, request->name);
	if (!devices->restore)
		return 0;
	*owner = (struct owner_record){ owner->seq, .epoch = owner->epoch + 1,
					.restoring = devices->restoring };
	strcpy(owner->resource, request->resource);
	strcpy(owner->domain, request->name);
	strcpy(owner->uuid, request->def->uuid);
	g_strlcpy(owner->node, g_get_host_name(), sizeof owner->node);
	return nonce_generate(owner->nonce, err) < 0 ? -EIO : 1;
}

static int set_restoring(struct devices *devices, bool restoring, struct ferry_error *err)
{
	int r;

	devices->restoring = restoring;
	r = owner_disk_update((int)devices->gates.devices[0].minor, update_owner, devices,
			      deadline_in(STEP_MS), NULL, err);
	return MIN(r, 0);
}

static int describe(const struct devices *devices, struct json_object *answer,
		    struct ferry_error *err)
{
	const struct export_request *request = devices->request;
	ferry_cleanup(firmware_state_clear) struct firmware_state state = { 0 };
	struct json_object *disks = json_add_array(answer, "disks");
	g_autofree char *path = get_path(devices->gates.devices);
	int r;

	domxml_for_each_disk (disk, request->def) {
		const struct gate_device *gate;
		struct json_object *item;

		if (!export_includes(request, disk))
			continue;
		gate = find_gate(devices, disk->target, err);
		if (!gate)
			return -ENXIO;
		item = JSON_STRINGS({ "target", disk->target });
		json_add_u64(item, "bytes", gate->sectors * 512);
		json_append(disks, item);
	}
	r = device_firmware_read(path, devices->gates.devices[0].sectors * 512, request->def->uuid,
				 &state, err);
	if (r < 0)
		return r;
	return export_add_firmware(answer, &state, err);
}

/* Zero what the client will not write: the holes of a sparse disk, and all beyond the backup. */
static int clear_disks(const struct devices *devices, struct ferry_error *err)
{
	json_for_each (disk, devices->restore) {
		const struct gate_device *gate =
			find_gate(devices, json_get_string(disk, "target"), err);
		const bool sparse = json_get_bool(disk, "sparse");
		const uint64_t begin =
			sparse ? 0 : (uint64_t)json_get_number(disk, "bytes") / BLOCK * BLOCK;
		g_autofree char *path = gate ? get_path(gate) : NULL;
		int r;

		if (!gate)
			return -ENXIO;
		r = zero_device(path, begin, gate->sectors * 512, sparse ? ZERO_DISCARD : ZERO_ALL,
				err);
		if (r < 0)
			return r;
	}
	return 0;
}

/* The daemon writes its PID file once it serves all exports. */
static int start_daemon(const struct devices *devices, struct json_object *disks,
			struct run_process **ret_daemon, struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_in(DAEMON_MS);
	g_autofree char *server =
		g_strconcat("addr.type=unix,addr.path=", devices->request->socket, NULL);
	g_autofree char *pid_file = g_strconcat(devices->request->socket, ".pid", NULL);
	g_autoptr(GStrvBuilder) builder = g_strv_builder_new();
	g_auto(GStrv) argv = NULL;
	int r;

	run_add_arguments(builder, ARGV("qemu-storage-daemon", "--pidfile", pid_file,
					"--nbd-server", server));
	json_for_each (disk, disks) {
		const char *target = json_get_string(disk, "target");
		const struct gate_device *gate = find_gate(devices, target, NULL);
		g_autofree char *node =
			g_strdup_printf("driver=raw,node-name=%s,size=%" G_GUINT64_FORMAT
					",read-only=%s,cache.direct=on,file.driver=host_device,"
					"file.locking=off,file.filename=/dev/drbd%u",
					target, gate->sectors * 512,
					devices->restore ? "off" : "on", gate->minor);
		g_autofree char *offer =
			g_strdup_printf("type=nbd,id=nbd-%s,node-name=%s,writable=%s", target,
					target, devices->restore ? "on" : "off");

		run_add_arguments(builder, ARGV("--blockdev", node, "--export", offer));
	}
	argv = g_strv_builder_end(builder);
	r = run_process_start((const char *const *)argv, (int[]){ -1, -1, -1 }, ret_daemon, err);
	while (r == 0 && !io_file_contains(pid_file, BLOCK, "\n"))
		if (!deadline_retry(deadline, POLL_MS))
			r = error_fail(err, EIO,
				       "qemu-storage-daemon does not serve the disks of %s",
				       devices->request->name);
	unlink(pid_file);
	return r;
}

static int complete_restore(struct devices *devices, struct ferry_error *err)
{
	ferry_cleanup(firmware_state_clear) struct firmware_state state = { 0 };
	g_autofree char *first = get_path(devices->gates.devices);
	int r = export_read_firmware(devices->request->message, &state, err);

	for (unsigned int i = 0; r == 0 && i < devices->gates.count; i++) {
		g_autofree char *path = get_path(&devices->gates.devices[i]);

		r = file_error(path, io_sync(path), err);
	}
	if (r == 0 && json_get_optional(devices->request->message, "firmware"))
		r = device_firmware_replace(first, devices->gates.devices[0].sectors * 512,
					    devices->request->def->uuid, &state, err);
	if (r < 0)
		return r;
	return set_restoring(devices, false, err);
}

int export_stopped(const struct export_request *request, struct ferry_error *err)
{
	json_auto struct json_object *answer = JSON_STRINGS({ "xml", request->xml });
	struct devices devices = { request,
				   .restore = json_object_object_get(request->message, "restore") };
	json_auto struct json_object *message = NULL;
	struct run_process *daemon = NULL;
	ferry_autoclose int lock = -1;
	int r;

	if (!request->resource[0])
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "%s is stopped, and has no gate; start it, or copy its images",
				 request->name);
	lock = claim(&devices, err);
	r = lock < 0 ? lock : describe(&devices, answer, err);
	if (r == 0)
		r = start_daemon(&devices, json_object_object_get(answer, "disks"), &daemon, err);
	if (r == 0)
		r = set_restoring(&devices, true, err);
	if (r == 0)
		r = clear_disks(&devices, err);
	if (r == 0) {
		trace_event("export-begin", "%s", request->name);
		session_send(request->session, json_object_get(answer));
		r = session_receive(request->session, -1, deadline_never(), &message, err);
	}
	if (daemon)
		run_process_end(daemon, deadline_in(0));
	if (r < 0 || !devices.restore || !json_get_bool(message, "complete"))
		return MIN(r, 0);
	return complete_restore(&devices, err);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The destination's end: its side of the session, and keeping or deleting what has arrived. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/inotify.h>

#include "lib/admin/cib/layout.h"
#include "lib/admin/cib/manage.h"
#include "lib/admin/convert/disk_xml.h"
#include "lib/admin/convert/image.h"
#include "lib/admin/cross/cross_priv.h"
#include "lib/admin/definition/definition.h"
#include "lib/admin/remote/session.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/vm/guest/firmware.h"
#include "lib/vm/guest/guest.h"
#include "lib/vm/resource/managed_save.h"

/* Whether the domain, as last loaded, is active and has the UUID of the migrating guest. */
static bool is_active(const struct cross_end *end)
{
	return end->guest.info.state != VIRT_OFF &&
	       strcmp(end->guest.info.uuid, end->record.uuid) == 0;
}

/*
 * The start time of the guest's QEMU, which identifies the process within one boot of the host.
 * Returns 0 if there is no QEMU, or on error.
 */
static uint64_t get_qemu_start(const struct cross_record *record)
{
	const pid_t pid = virt_find_instance(record->conv.domain, record->uuid);
	uint64_t start;

	return pid > 0 && virt_instance_start(pid, &start) == 0 ? start : 0;
}

/*
 * Find out whether the guest has arrived, and if so, flush its disks and TPM state. libvirt reports
 * the domain as paused by the user, or running, only once its migration is complete.
 */
static int observe(struct cross_end *end, enum cross_memory *ret_memory, struct ferry_error *err)
{
	const struct conversion *conv = &end->record.conv;
	const char *tpm;
	int r = local_domain_load(&end->guest, conv->domain, err);

	*ret_memory = MEMORY_MOVING;
	if (r < 0 || !is_active(end) ||
	    (end->guest.info.state != VIRT_PAUSED_USER && end->guest.info.state != VIRT_RUNNING))
		return r;
	r = flush_copies(conv, err);
	tpm = end->guest.def->firmware.tpm;
	if (r == 0 && tpm[0] && access(tpm, F_OK) == 0)
		r = flush_path(tpm, true, err);
	end->record.since_ms = wall_ms();
	/* A position that a crash has lost counts as a start, which is the safe side. */
	qemu_log_flush(conv->domain, &end->record.log, NULL);
	/* A recovery may find a later QEMU, whose counters lack the writes of the first one. */
	if (end->began)
		end->record.qemu_start = get_qemu_start(&end->record);
	*ret_memory = MEMORY_MOVED;
	return r;
}

/*
 * Whether the guest may have written to the copied disks at this end. Only the QEMU that has
 * arrived can prove that it has not, because libvirt logs neither a resume nor a crash.
 */
static bool may_have_new_data(const struct cross_end *end)
{
	const struct cross_record *record = &end->record;
	char boot_id[UUID_SIZE];

	if (record->conv.ndisks == 0)
		return false;
	/* libvirt does not flush its log, so after a reboot a whole run may be missing from it. */
	if (proc_boot_id(boot_id) < 0 || strcmp(boot_id, record->boot_id) != 0)
		return true;
	if (record->since_ms > 0)
		return !is_active(end) || !record->qemu_start ||
		       get_qemu_start(record) != record->qemu_start ||
		       qmp_may_have_written(end->guest.dom);
	/* Only the process that has followed the migration knows that nothing has arrived. */
	return !end->began &&
	       (is_active(end) || qemu_log_changed(record->conv.domain, record->absent_ms));
}

/*
 * Abort at the destination: destroy the incoming domain, and delete the copies of its disks.
 * Returns -EBUSY instead if they may have data that the source lacks.
 */
static int clean_up(struct cross_end *end, struct ferry_error *err)
{
	const char *domain = end->record.conv.domain;
	int r = local_domain_load(&end->guest, domain, err);

	if (r < 0)
		return r;
	if (is_active(end) && end->guest.info.state == VIRT_RUNNING)
		return error_fail(err, EBUSY,
				  "%s has been resumed here by hand, but belongs to %s; save its "
				  "new data, destroy it, and run on %s: ferry recover %s --discard",
				  domain, end->record.host, g_get_host_name(), domain);
	if (!end->may_discard && may_have_new_data(end))
		return error_fail(err, EBUSY,
				  "%s belongs to %s, but may have run here; save "
				  "any new data, and run on %s: ferry recover %s --discard",
				  domain, end->record.host, g_get_host_name(), domain);
	if (end->guest.info.persistent && strcmp(end->guest.info.uuid, end->record.uuid) == 0) {
		r = vm_managed_save_rename(end->guest.dom, &end->guest.info, err);
		if (r < 0)
			return r;
		r = local_domain_undefine(&end->guest, err);
		if (r < 0)
			return r;
	}
	if (is_active(end)) {
		r = guest_destroy(end->guest.dom, &end->guest.info, end->opts->deadline, err);
		if (r < 0)
			return r;
	}
	/* Record that there is nothing to keep: a second attempt could no longer ask QEMU. */
	end->record.since_ms = 0;
	proc_boot_id(end->record.boot_id);
	end->record.absent_ms = wall_ms();
	/* Ignore a failure: the copy that is to be deleted may have filled the file system. */
	cross_end_write(end, CROSS_ABORTED, NULL);
	if (end->record.new_nvram[0])
		r = image_delete(end->record.new_nvram, end->record.id, err);
	if (r < 0)
		return r;
	return cross_delete_storage(end, err);
}

/*
 * Returns -ESTALE if the guest has switched to other images since its arrival, as by a snapshot.
 * The recorded XML, which is about to be installed, would then boot it from outdated ones.
 */
static int check_disks(const struct cross_end *end, struct ferry_error *err)
{
	const struct conversion *conv = &end->record.conv;
	g_autofree struct domxml *def = NULL;
	g_autofree char *undefine = NULL;
	int r = domxml_new(conv->xml, strlen(conv->xml), &def, err);

	/* Check a stopped guest too, because libvirt records its snapshots in the definition. */
	if (r < 0 || !end->guest.dom || strcmp(end->guest.info.uuid, end->record.uuid) != 0)
		return r;
	if (!is_active(end))
		undefine = g_strdup_printf("virsh undefine '%s' --keep-nvram --keep-tpm; ",
					   conv->domain);
	domxml_for_each_disk (disk, def) {
		const struct domxml_disk *live = domxml_find_disk(end->guest.def, disk->target);

		if (live && disk_xml_is_copied(disk) && strcmp(live->source, disk->source) != 0)
			return error_fail(err, ESTALE,
					  "%s, disk %s: its latest data is in %s; merge or copy "
					  "that back to %s, and run: %sferry recover %s",
					  conv->domain, disk->target, live->source, disk->source,
					  undefine ? undefine : "", conv->domain);
	}
	return 0;
}

/* Commit on a single host: define the guest in libvirt, and make it run. */
static int install_on_host(struct cross_end *end, struct ferry_error *err)
{
	const struct conversion *conv = &end->record.conv;
	int r = cross_refresh_definition(end, err);

	if (r < 0)
		return r;
	r = check_disks(end, err);
	if (r < 0)
		return r;
	r = virt_define(end->guest.conn, conv->xml, err);
	if (r < 0)
		return r;
	r = local_domain_load(&end->guest, conv->domain, err);
	if (r < 0)
		return r;
	end->may_boot = is_active(end) || !qemu_log_may_have_left(conv->domain, &end->record.log);
	if (!end->may_boot)
		log_warning("%s is not booted, because it may have been migrated on; if it has run "
			    "nowhere else, run on %s: virsh start '%s'",
			    conv->domain, g_get_host_name(), conv->domain);
	if (end->may_boot && conv->autostart) {
		r = virt_set_autostart(end->guest.dom, err);
		if (r < 0)
			return r;
	}
	r = virt_sync_definitions(err);
	if (r < 0)
		return r;
	return cross_make_running(end, VIRT_PAUSED_USER, err);
}

/* Copy the firmware state of a stopped guest to DRBD, because it may boot on the peer. */
static int save_firmware(struct cross_end *end, struct ferry_error *err)
{
	const struct convert_opts opts = cross_convert_opts(end);
	const struct cross_record *record = &end->record;
	g_autofree struct domxml *def = NULL;
	int r = domxml_new(record->conv.xml, strlen(record->conv.xml), &def, err);

	if (r < 0)
		return r;
	if (!def->firmware.nvram[0] && !def->firmware.tpm[0])
		return 0;
	r = convert_prepare_replica(&record->conv, &opts, err);
	if (r < 0)
		return r;
	return firmware_save(record->conv.resource, record->uuid, &def->firmware, err);
}

/* Commit onto DRBD. What remains is the last part of a conversion, after its disks' pivot. */
static int install_on_drbd(struct cross_end *end, struct ferry_error *err)
{
	const struct convert_opts opts = cross_convert_opts(end);
	struct conversion *conv = &end->record.conv;
	int r;

	conv->step = CONVERT_FINISH;
	conversion_for_each_disk (disk, conv)
		disk->switched = true;
	if (!conv->configured && !is_active(end)) {
		r = save_firmware(end, err);
		if (r < 0)
			return r;
	}
	return convert_run(conv, &opts, err);
}

/* Write the domain XML on every node that may run the guest, and add its resource. */
static int configure_on_shared(struct cross_end *end, struct ferry_error *err)
{
	const struct convert_opts opts = cross_convert_opts(end);
	struct conversion *conv = &end->record.conv;
	g_autofree char *id = layout_id(conv->domain), *text = g_strconcat(conv->xml, "\n", NULL);
	json_auto struct json_object *args =
		JSON_STRINGS({ "domain", conv->domain }, { "xml", text });
	g_auto(GStrv) nodes = g_strsplit(end->record.nodes, " ", 0);
	int r = check_disks(end, err);

	if (r < 0)
		return r;
	for (char **node = nodes; *node; node++) {
		r = node_call(node_if_remote(*node, conv->node), &definition_op_create, args,
			      opts.deadline, NULL, err);
		if (r < 0)
			return r;
	}
	g_strlcpy(conv->instance, id, sizeof conv->instance);
	return opts.configure(opts.arg, conv, err);
}

/*
 * Delete the barred definition before Pacemaker takes over. The agent watches the disks of a
 * running guest, so only those of a stopped guest are checked here.
 */
static int drop_definition(struct cross_end *end, struct ferry_error *err)
{
	int r = local_domain_load(&end->guest, end->record.conv.domain, err);

	if (r == 0)
		r = cross_is_barred(end, err);
	if (r <= 0)
		return r;
	if (!is_active(end)) {
		r = check_disks(end, err);
		if (r < 0)
			return r;
		r = vm_managed_save_rename(end->guest.dom, &end->guest.info, err);
		if (r < 0)
			return r;
	}
	return cross_drop_definition(end, err);
}

static int install_on_shared(struct cross_end *end, struct ferry_error *err)
{
	int r = 0;

	if (!end->record.conv.configured)
		r = configure_on_shared(end, err);
	if (r == 0)
		r = resources_await_idle(end->opts->deadline, err);
	if (r == 0)
		r = drop_definition(end, err);
	if (r < 0)
		return r;
	return convert_set_managed(&end->record.conv, true, end->opts->deadline, err);
}

/*
 * Returns 1 if the guest's resources were added and have been removed again; else 0 or -errno. If
 * the resources exist, that is noted in the record.
 */
static int has_left_cluster(struct cross_end *end, struct ferry_error *err)
{
	struct conversion *conv = &end->record.conv;
	g_autofree char *id = layout_id(conv->domain);
	int r;

	g_strlcpy(conv->instance, id, sizeof conv->instance);
	if (!conv->has_replica)
		snprintf(conv->config, sizeof conv->config, CONFIG_DIR "/%s.xml", conv->domain);
	r = convert_has_resources(conv, end->opts->deadline, err);
	if (r < 0)
		return r;
	if (r == 0) {
		conv->instance[0] = '\0';
		return conv->configured;
	}
	if (conv->configured)
		return 0;
	conv->configured = true;
	return cross_end_write(end, end->record.state, err);
}

/* Give the guest the state that it had at the source. */
static int resume(struct cross_end *end, struct ferry_error *err)
{
	int r;

	if (!is_active(end) || end->guest.info.state != VIRT_PAUSED_USER)
		return 0;
	if (end->record.stopped)
		return cross_destroy_carrier(end, err);
	if (end->record.conv.stays_paused) {
		cross_regain_images(end->guest.def);
		return virt_activate_blocks(end->guest.dom, err);
	}
	r = local_domain_resume(&end->guest, err);
	if (r < 0 && end->guest.def && cross_regain_images(end->guest.def)) {
		error_clear(err);
		r = local_domain_resume(&end->guest, err);
	}
	if (r < 0)
		return r;
	trace_event("cross-resumed", "%s", end->record.conv.domain);
	return 0;
}

/* Commit at the destination: resume the guest, and hand it over to libvirt or Pacemaker. */
static int install(struct cross_end *end, struct ferry_error *err)
{
	const struct conversion *conv = &end->record.conv;
	int left = 0;
	int r;

	if (end->record.is_cluster)
		left = has_left_cluster(end, err);
	if (left < 0)
		return left;
	r = local_domain_load(&end->guest, conv->domain, err);
	if (r < 0)
		return r;
	/* The guest is resumed before it gets its resources, so a later pause is not ours. */
	if (!conv->configured) {
		r = resume(end, err);
		if (r < 0)
			return r;
	}
	for (unsigned int i = 0; conv->to_plain && i < conv->ndisks; i++)
		image_keep(conv->disks[i].dest, end->record.id);
	if (end->record.new_nvram[0])
		image_keep(end->record.new_nvram, end->record.id);
	if (left) {
		log_warning("%s has arrived, and has been removed from the cluster since; see "
			    "ferry configure",
			    conv->domain);
		if (conv->has_replica)
			return journal_delete(conv, err);
		return drop_definition(end, err);
	}
	if (!end->record.is_cluster)
		return install_on_host(end, err);
	if (conv->has_replica)
		return install_on_drbd(end, err);
	return install_on_shared(end, err);
}

const struct cross_role cross_destination = { observe, install, clean_up };

/* The session */

static int await_message(struct session *session, struct json_object **ret_message,
			 struct ferry_error *err)
{
	int r;

	while ((r = session_receive(session, -1, deadline_never(), ret_message, err)) == 0)
		continue;
	return r;
}

/* Create the record, the storage and the sockets, and send the XML for the new QEMU. */
static int prepare(struct cross_end *end, struct session *session, const char *live_xml,
		   struct json_object *message, struct ferry_error *err)
{
	struct cross_record *record = &end->record;
	g_autofree char *completed = NULL, *xml = NULL;
	int r = cross_end_lock_cluster(end, false, err);

	if (r < 0)
		return r;
	end->began = true;
	proc_boot_id(record->boot_id);
	record->absent_ms = wall_ms();
	r = cross_end_write(end, CROSS_RECEIVING, err);
	if (r < 0)
		return r;
	r = cross_create_storage(end, err);
	if (r < 0)
		return r;
	r = cross_unpack_nvram(end, message, err);
	if (r < 0)
		return r;
	/* A running guest's QEMU would write them when it resumes. */
	if (record->stopped && record->new_nvram[0] && !record->nvram_sum)
		return error_fail(err, ENODATA,
				  "its UEFI variables have not arrived; migrate it while it runs");
	if (!record->conv.has_replica) {
		r = cross_bar_definition(end, err);
		if (r < 0)
			return r;
	}
	r = cross_sockets_create(record, err);
	if (r < 0)
		return r;
	r = cross_sockets_link(record, err);
	if (r < 0)
		return r;
	r = virt_complete_xml(live_xml, &completed, err);
	if (r < 0)
		return r;
	/* Both ends may have the same directory for that state. */
	r = cross_keep_tpm_state(completed ? completed : live_xml, &xml, err);
	if (r < 0)
		return r;
	trace_event("cross-prepared", "%s", record->conv.domain);
	session_send(session, JSON_STRINGS({ "xml", xml }));
	return 0;
}

static void send_state(const struct cross_end *end, struct session *session, int64_t downtime_ms)
{
	struct json_object *message = json_object_new_object();
	struct domstatus status;

	json_add_string(message, "state", cross_state_name(end->record.state));
	if (end->record.state == CROSS_NONE && virt_status_active(end->record.conv.domain, &status))
		json_add_bool(message, "running", status.state == VIRT_RUNNING);
	if (downtime_ms >= 0)
		json_add_int(message, "downtime_ms", downtime_ms);
	session_send(session, message);
}

/*
 * Returns a descriptor that becomes readable when libvirt rewrites a status file, which it does
 * whenever a domain changes its state. Without one (-1), the arrival is merely noticed later.
 */
static int watch_status(void)
{
	int fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);

	if (fd >= 0)
		inotify_add_watch(fd, hypervisor_get()->status_dir, IN_MOVED_TO);
	return fd;
}

/* Check the status file for an arrival. A call to libvirt could block during its migration. */
static bool may_have_arrived(const char *domain, int watch)
{
	struct domstatus status;
	char events[4096];

	while (watch >= 0 && read(watch, events, sizeof events) > 0)
		continue;
	return virt_status_active(domain, &status) &&
	       (status.state == VIRT_PAUSED_USER || status.state == VIRT_RUNNING);
}

/* Follow the migration until it is decided or the source is lost. Resume after a commit. */
static int follow(struct cross_end *end, struct session *session, struct ferry_error *err)
{
	const struct cross_record *record = &end->record;
	ferry_autoclose int watch = watch_status();
	int64_t arrived_ms = 0, downtime_ms = -1;
	int r;

	while (record->state == CROSS_RECEIVING || record->state == CROSS_ARRIVED) {
		const bool receiving = record->state == CROSS_RECEIVING;
		json_auto struct json_object *message = NULL;
		enum cross_memory memory = MEMORY_MOVING;
		enum cross_state peer = CROSS_SENDING;

		r = session_receive(session, receiving ? watch : -1, deadline_never(), &message,
				    err);
		if (r < 0)
			return r;
		if (message)
			peer = cross_state_parse(json_get_string(message, "state"));
		if (receiving && (message || may_have_arrived(record->conv.domain, watch))) {
			arrived_ms = now_ms();
			r = observe(end, &memory, err);
			if (r < 0)
				return r;
		}
		r = cross_take_guest_state(end, message, err);
		if (r < 0)
			return r;
		r = cross_step(end, memory, peer, err);
		if (r < 0)
			return r;
		if (receiving && record->state == CROSS_ARRIVED)
			send_state(end, session, -1);
	}
	if (record->state != CROSS_COMMITTED)
		return -EIO;
	r = resume(end, err);
	if (r < 0)
		return r;
	if (!record->conv.stays_paused && !record->stopped) {
		downtime_ms = now_ms() - arrived_ms;
		downtime_ms += MAX(virt_get_downtime(end->guest.dom), 0);
	}
	send_state(end, session, downtime_ms);
	return 0;
}

/* Validate the source's offer, take the lock, and fill in the record without writing it. */
static int open_end(struct cross_end *end, struct json_object *request, struct ferry_error *err)
{
	struct cross_record *record = &end->record;
	char domain[NAME_SIZE];
	int r;

	if (strcmp(json_get_string(request, "version"), PACKAGE_VERSION) != 0)
		return error_set(err, OCF_ERR_INSTALLED, EPROTO,
				 "Ferry's version is %s; install the same one at both ends",
				 PACKAGE_VERSION);
	if (json_read_string(request, "id", nonce_valid, record->id, NONCE_SIZE, err) < 0)
		return -EINVAL;
	/* Only the source has created its sockets so far. Host names need not be unique. */
	if (cross_sockets_exist(record))
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "--to-cluster: this is the guest's own host");
	if (json_read_string(json_object_object_get(request, "guest"), "domain", domain_name_valid,
			     domain, sizeof domain, err) < 0)
		return -EINVAL;
	r = cross_end_open(end, domain, 0, err);
	if (r < 0)
		return r;
	if (record->state != CROSS_NONE)
		return error_fail(err, EBUSY,
				  "%s has an unfinished migration; run there: ferry recover %s",
				  domain, domain);
	if (json_read_string(request, "host_id", nonce_valid, record->host_id, NONCE_SIZE, err) <
		    0 ||
	    json_read_string(request, "uuid", uuid_valid, record->uuid, UUID_SIZE, err) < 0)
		return -EINVAL;
	return json_read_string(request, "host", name_valid, record->host, NAME_SIZE, err);
}

static int converse(struct cross_end *end, struct session *session, struct ferry_error *err)
{
	json_auto struct json_object *request = NULL, *go = NULL, *plan = json_object_new_object();
	g_autofree char *live_xml = NULL;
	char host_id[NONCE_SIZE];
	int r = await_message(session, &request, err);

	if (r < 0)
		return r;
	r = open_end(end, request, err);
	if (r < 0)
		return r;
	/* The offer may be a dry run, so the CIB is not changed before prepare(). */
	r = cross_end_lock_cluster(end, true, err);
	if (r < 0)
		return r;
	r = cross_plan(end, request, plan, &live_xml, err);
	if (r < 0)
		return r;
	r = cross_host_id(end->opts->deadline, host_id, err);
	if (r < 0)
		return r;
	json_add_string(plan, "host_id", host_id);
	session_send(session, json_object_get(plan));
	r = await_message(session, &go, err);
	if (r < 0)
		return r;
	r = prepare(end, session, live_xml, go, err);
	if (r < 0)
		return r;
	return follow(end, session, err);
}

int cross_receive(const struct cross_opts *opts, struct ferry_error *err)
{
	cross_end_auto struct cross_end end = CROSS_END_INIT(opts);
	session_auto struct session *session = NULL;
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = session_accept(&session, err);

	if (r < 0)
		return r;
	r = converse(&end, session, &cause);
	if (r < 0) {
		trace_event("cross-failed", "%s", cause.text);
		session_send_error(session, r, &cause);
	}
	/* Leave alone the record of an earlier migration. */
	if (!end.began)
		return 0;
	r = cross_advance(&end, CROSS_UNKNOWN, err);
	/*
	 * Try once more, because the domain may have vanished between two calls to libvirt. A later
	 * recovery could not prove that the guest has not run.
	 */
	if (r < 0 && end.record.state != CROSS_COMMITTED) {
		error_clear(err);
		r = cross_advance(&end, CROSS_UNKNOWN, err);
	}
	send_state(&end, session, -1);
	return r;
}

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
#include "lib/admin/replica/ops.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/util/xxh3.h"
#include "lib/vm/guest/firmware.h"
#include "lib/vm/guest/guest.h"
#include "lib/vm/resource/managed_save.h"

static bool is_ours(const struct cross_end *end)
{
	return end->guest.info.state != VIRT_OFF &&
	       strcmp(end->guest.info.uuid, end->record.uuid) == 0;
}

static int flush(const char *path, struct ferry_error *err)
{
	g_autofree char *dir = g_path_get_dirname(path);
	int r = io_sync(path);

	if (r == 0 && !g_str_has_prefix(path, "/dev/"))
		r = io_sync(dir);
	return r < 0 ? error_set(err, OCF_ERR_GENERIC, -r, "cannot flush %s: %s", path,
				 strerror(-r))
		     : 0;
}

/* Within one boot, this tells a domain's QEMUs apart. 0 if there is none, or it is unknown. */
static uint64_t get_qemu_start(const struct cross_record *record)
{
	const pid_t pid = virt_find_instance(record->conv.domain, record->uuid);
	uint64_t start;

	return pid > 0 && virt_instance_start(pid, &start) == 0 ? start : 0;
}

/* libvirt gives the domain this state at the end of its migration. Only then is all of it here. */
static int observe(struct cross_end *end, enum cross_memory *ret_memory, struct ferry_error *err)
{
	const struct conversion *conv = &end->record.conv;
	const char *tpm;
	int r = local_domain_load(&end->guest, conv->domain, err);

	*ret_memory = MEMORY_MOVING;
	if (r < 0 || !is_ours(end) ||
	    (end->guest.info.state != VIRT_PAUSED_USER && end->guest.info.state != VIRT_RUNNING))
		return r;
	for (unsigned int i = 0; r == 0 && i < conv->ndisks; i++)
		r = flush(conv->disks[i].dest, err);
	tpm = end->guest.def->firmware.tpm;
	if (r == 0 && tpm[0] && access(tpm, F_OK) == 0)
		r = flush(tpm, err);
	end->record.since_ms = wall_ms();
	end->record.log = qemu_log_flush(conv->domain);
	/* A recovery may see a later QEMU, which knows nothing of the writes of the first. */
	if (end->began)
		end->record.qemu_start = get_qemu_start(&end->record);
	*ret_memory = MEMORY_MOVED;
	return r;
}

/* Only its QEMU can prove that a copy has not written: neither a resume nor a crash is logged. */
static bool may_have_new_data(const struct cross_end *end)
{
	const struct cross_record *record = &end->record;
	char boot_id[UUID_SIZE];

	if (record->conv.ndisks == 0)
		return false;
	/* libvirt does not flush its log, so after a crash that may lack a whole run. */
	if (proc_boot_id(boot_id) < 0 || strcmp(boot_id, record->boot_id) != 0)
		return true;
	if (record->since_ms > 0)
		return !is_ours(end) || !record->qemu_start ||
		       get_qemu_start(record) != record->qemu_start ||
		       qmp_may_have_written(end->guest.dom);
	/* Only the process that has followed the migration knows that nothing has arrived. */
	return !end->began &&
	       (is_ours(end) || qemu_log_changed(record->conv.domain, record->absent_ms));
}

static int clean_up(struct cross_end *end, struct ferry_error *err)
{
	const char *domain = end->record.conv.domain;
	int r = local_domain_load(&end->guest, domain, err);

	if (r < 0)
		return r;
	if (is_ours(end) && end->guest.info.state == VIRT_RUNNING)
		return error_set(err, OCF_ERR_GENERIC, EBUSY,
				 "%s has been resumed here by hand, but belongs to %s; save its "
				 "new data, destroy it, and run on %s: ferry recover %s --discard",
				 domain, end->record.host, g_get_host_name(), domain);
	if (!end->may_discard && may_have_new_data(end))
		return error_set(err, OCF_ERR_GENERIC, EBUSY,
				 "%s belongs to %s, but may have run here; save "
				 "any new data, and run on %s: ferry recover %s --discard",
				 domain, end->record.host, g_get_host_name(), domain);
	if (end->guest.info.persistent && strcmp(end->guest.info.uuid, end->record.uuid) == 0 &&
	    (vm_managed_save_rename(end->guest.dom, &end->guest.info, err) < 0 ||
	     virt_undefine(end->guest.dom, err) < 0 || virt_sync_definitions(err) < 0))
		return -EIO;
	if (is_ours(end) &&
	    guest_destroy(end->guest.dom, &end->guest.info, end->opts->deadline, err) < 0)
		return -EIO;
	/* Nobody can resume it any more, and a second attempt could not ask its QEMU. */
	end->record.since_ms = 0;
	proc_boot_id(end->record.boot_id);
	end->record.absent_ms = wall_ms();
	/* The file system may be full of the very copy that is to be deleted. */
	cross_end_write(end, CROSS_ABORTED, NULL);
	if (end->record.new_nvram[0])
		r = image_delete(end->record.new_nvram, end->record.id, err);
	return r < 0 ? r : cross_delete_storage(end, err);
}

/* The XML that is about to be installed must not boot the guest from an outdated image. */
static int check_disks(const struct cross_end *end, struct ferry_error *err)
{
	const struct conversion *conv = &end->record.conv;
	g_autofree struct domxml *def = NULL;
	g_autofree char *undefine = NULL;
	int r = domxml_new(conv->xml, strlen(conv->xml), &def, err);

	/* Once the guest has stopped, only its definition knows of its snapshots. */
	if (r < 0 || !end->guest.dom || strcmp(end->guest.info.uuid, end->record.uuid) != 0)
		return r;
	if (!is_ours(end))
		undefine = g_strdup_printf("virsh undefine '%s' --keep-nvram --keep-tpm; ",
					   conv->domain);
	for (const struct domxml_disk *disk = def->disks; disk < def->disks + def->ndisks; disk++) {
		const struct domxml_disk *live = disk_xml_find_disk(end->guest.def, disk->target);

		if (live && disk_xml_is_copied(disk) && strcmp(live->source, disk->source) != 0)
			return error_set(err, OCF_ERR_GENERIC, ESTALE,
					 "%s, disk %s: its latest data is in %s; merge or copy "
					 "that back to %s, and run: %sferry recover %s",
					 conv->domain, disk->target, live->source, disk->source,
					 undefine ? undefine : "", conv->domain);
	}
	return 0;
}

static int install_on_host(struct cross_end *end, struct ferry_error *err)
{
	const struct conversion *conv = &end->record.conv;

	if (cross_refresh_definition(end, err) < 0 || check_disks(end, err) < 0 ||
	    virt_define(end->guest.conn, conv->xml, err) < 0 ||
	    local_domain_load(&end->guest, conv->domain, err) < 0)
		return -EIO;
	end->may_boot = is_ours(end) || !qemu_log_may_have_left(conv->domain, &end->record.log);
	if (!end->may_boot)
		log_warning("%s is not booted, because it may have been migrated on; if it has run "
			    "nowhere else, run on %s: virsh start '%s'",
			    conv->domain, g_get_host_name(), conv->domain);
	if ((end->may_boot && conv->autostart && virt_set_autostart(end->guest.dom, err) < 0) ||
	    virt_sync_definitions(err) < 0)
		return -EIO;
	return cross_make_running(end, VIRT_PAUSED_USER, err);
}

/* After a crash, the guest may boot on the peer, and must find its firmware state there. */
static int save_firmware(struct cross_end *end, struct ferry_error *err)
{
	const struct convert_opts opts = cross_convert_opts(end);
	const struct cross_record *record = &end->record;
	g_autofree struct domxml *def = NULL;
	int r;

	if (domxml_new(record->conv.xml, strlen(record->conv.xml), &def, err) < 0)
		return -EINVAL;
	if (!def->firmware.nvram[0] && !def->firmware.tpm[0])
		return 0;
	r = convert_prepare_replica(&record->conv, &opts, err);
	return r < 0 ? r : firmware_save(record->conv.resource, record->uuid, &def->firmware, err);
}

/* From here on, it is a conversion whose disks are switched. */
static int install_on_drbd(struct cross_end *end, struct ferry_error *err)
{
	const struct convert_opts opts = cross_convert_opts(end);
	struct conversion *conv = &end->record.conv;
	ferry_autoclose int lock = journal_lock(conv->domain, err);

	if (lock < 0)
		return lock;
	conv->step = CONVERT_FINISH;
	for (unsigned int i = 0; i < conv->ndisks; i++)
		conv->disks[i].switched = true;
	if (!conv->configured && !is_ours(end) && save_firmware(end, err) < 0)
		return -EIO;
	return convert_run(conv, &opts, err);
}

static int configure_on_shared(struct cross_end *end, struct ferry_error *err)
{
	const struct convert_opts opts = cross_convert_opts(end);
	struct conversion *conv = &end->record.conv;
	json_auto struct json_object *args = json_object_new_object();
	g_autofree char *id = layout_id(conv->domain), *text = g_strconcat(conv->xml, "\n", NULL);
	g_auto(GStrv) nodes = g_strsplit(end->record.nodes, " ", 0);
	int r = check_disks(end, err);

	if (r < 0)
		return r;
	json_add_string(args, "domain", conv->domain);
	json_add_string(args, "xml", text);
	for (char **node = nodes; *node; node++)
		if (node_call(strcmp(*node, conv->node) == 0 ? NULL : *node, &definition_op_create,
			      args, opts.deadline, NULL, err) < 0)
			return -EIO;
	g_strlcpy(conv->instance, id, sizeof conv->instance);
	return opts.configure(opts.arg, conv, err);
}

/* From here on, the agent watches the disks of the guest if that runs. */
static int drop_definition(struct cross_end *end, struct ferry_error *err)
{
	int r = local_domain_load(&end->guest, end->record.conv.domain, err);

	if (r == 0)
		r = cross_is_barred(end, err);
	if (r <= 0)
		return r;
	if (!is_ours(end) && (check_disks(end, err) < 0 ||
			      vm_managed_save_rename(end->guest.dom, &end->guest.info, err) < 0))
		return -EIO;
	return cross_drop_definition(end, err);
}

static int install_on_shared(struct cross_end *end, struct ferry_error *err)
{
	const struct convert_opts opts = cross_convert_opts(end);
	int r = end->record.conv.configured ? 0 : configure_on_shared(end, err);

	if (r == 0)
		r = resources_await_idle(opts.deadline, err);
	if (r == 0)
		r = drop_definition(end, err);
	return r < 0 ? r : convert_set_managed(&end->record.conv, true, &opts, err);
}

/* Returns 1 if the guest has had its resources, and has them no longer; else 0 or -errno. */
static int has_left_cluster(struct cross_end *end, struct ferry_error *err)
{
	const struct convert_opts opts = cross_convert_opts(end);
	struct conversion *conv = &end->record.conv;
	g_autofree char *id = layout_id(conv->domain);
	int r;

	g_strlcpy(conv->instance, id, sizeof conv->instance);
	if (!conv->has_replica)
		snprintf(conv->config, sizeof conv->config, CONFIG_DIR "/%s.xml", conv->domain);
	r = convert_has_resources(conv, &opts, err);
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

static int resume(struct cross_end *end, struct ferry_error *err)
{
	if (!is_ours(end) || end->guest.info.state != VIRT_PAUSED_USER)
		return 0;
	if (local_domain_resume(&end->guest, err) < 0)
		return -EIO;
	trace_event("cross-resumed", "%s", end->record.conv.domain);
	return 0;
}

static int install(struct cross_end *end, struct ferry_error *err)
{
	const struct conversion *conv = &end->record.conv;
	const int left = end->record.is_cluster ? has_left_cluster(end, err) : 0;

	if (left < 0)
		return left;
	/* It was resumed before it got its resources, so any later pause is somebody else's. */
	if (local_domain_load(&end->guest, conv->domain, err) < 0 ||
	    (!conv->configured && resume(end, err) < 0))
		return -EIO;
	cross_keep_storage(end);
	if (end->record.new_nvram[0])
		image_keep(end->record.new_nvram, end->record.id);
	if (left) {
		log_warning("%s has arrived, and has been removed from the cluster since; see "
			    "ferry configure",
			    conv->domain);
		return conv->has_replica ? journal_delete(conv, err) : drop_definition(end, err);
	}
	if (!end->record.is_cluster)
		return install_on_host(end, err);
	return end->record.conv.has_replica ? install_on_drbd(end, err)
					    : install_on_shared(end, err);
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

/* Never 0, and JSON can hold it. */
static uint64_t get_sum(const void *data, size_t len)
{
	return XXH3_64bits(data, len) >> 1 | 1;
}

/* In place, because QEMU may have it open. */
static int write_nvram(struct cross_end *end, GBytes *bytes, struct ferry_error *err)
{
	struct cross_record *record = &end->record;
	const char *path = record->new_nvram;
	g_autofree char *dir = g_path_get_dirname(path), *old = NULL;
	size_t len, old_len;
	const void *data = g_bytes_get_data(bytes, &len);
	const uint64_t sum = get_sum(data, len);
	ferry_autoclose int fd = -1;
	int r;

	if (sum == record->nvram_sum)
		return 0;
	/* A guest that was resumed by hand has newer ones. */
	if (record->nvram_sum && io_read_file(path, FIRMWARE_FILE_MAX, &old, &old_len) == 0 &&
	    get_sum(old, old_len) != record->nvram_sum)
		return 0;
	record->nvram_sum = 0;
	io_make_dirs(dir, 0755);
	if (record->state == CROSS_RECEIVING)
		r = image_create(path, record->id, err);
	else
		r = cross_end_write(end, record->state, err);
	if (r < 0)
		return r;
	fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	r = fd < 0 ? -errno : io_pwrite_all(fd, data, len, 0);
	if (r < 0)
		return file_error(path, r, err);
	record->nvram_sum = sum;
	r = flush(path, err);
	return r < 0 ? r : cross_end_write(end, record->state, err);
}

static int unpack_nvram(struct cross_end *end, struct json_object *message, struct ferry_error *err)
{
	ferry_cleanup(firmware_state_clear) struct firmware_state state = { 0 };
	size_t len = 0;
	g_autofree unsigned char *slot = g_base64_decode(json_get_string(message, "nvram"), &len);
	g_autofree unsigned char *slots = NULL;

	if (!end->record.new_nvram[0] || len == 0)
		return 0;
	slots = memcpy(g_malloc0(FIRMWARE_SLOTS), slot, MIN(len, FIRMWARE_SLOT));
	state = firmware_decode(slots, end->record.uuid);
	return state.files[FIRMWARE_NVRAM] ? write_nvram(end, state.files[FIRMWARE_NVRAM], err) : 0;
}

int cross_take_nvram(struct cross_end *end, struct json_object *message, struct ferry_error *err)
{
	if (end->record.state != CROSS_ARRIVED ||
	    cross_state_parse(json_get_string(message, "state")) != CROSS_COMMITTED)
		return 0;
	return unpack_nvram(end, message, err);
}

/* An abort must not delete the TPM state: both ends may have the same directory for it. */
static int keep_tpm_state(const char *xml, char **ret_xml, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	xmlNode *tpm;
	int r = domxml_read_doc(xml, strlen(xml), &doc, err);

	if (r < 0)
		return r;
	tpm = xml_xpath_node(xmlDocGetRootElement(doc), DOMXML_TRANSIENT_TPM);
	if (tpm)
		xmlSetProp(tpm, BAD_CAST "persistent_state", BAD_CAST "yes");
	return xml_print(doc, ret_xml, err);
}

static int prepare(struct cross_end *end, struct session *session, const char *live_xml,
		   struct json_object *message, struct ferry_error *err)
{
	struct cross_record *record = &end->record;
	g_autofree char *completed = NULL, *xml = NULL;
	struct json_object *reply;

	end->began = true;
	proc_boot_id(record->boot_id);
	record->absent_ms = wall_ms();
	if (cross_end_write(end, CROSS_RECEIVING, err) < 0 || cross_create_storage(end, err) < 0 ||
	    unpack_nvram(end, message, err) < 0 ||
	    (!record->conv.has_replica && cross_bar_definition(end, err) < 0))
		return -EIO;
	if (cross_sockets_create(record, err) < 0 || cross_sockets_link(record, err) < 0 ||
	    virt_complete_xml(live_xml, &completed, err) < 0 ||
	    keep_tpm_state(completed ? completed : live_xml, &xml, err) < 0)
		return -EIO;
	trace_event("cross-prepared", "%s", record->conv.domain);
	reply = json_object_new_object();
	json_add_string(reply, "xml", xml);
	session_send(session, reply);
	return 0;
}

static void send_state(const struct cross_end *end, struct session *session, int64_t downtime_ms)
{
	struct json_object *message = json_object_new_object();
	struct domstatus status;

	json_add_string(message, "state", cross_state_name(end->record.state));
	if (end->record.state == CROSS_NONE && virt_status_active(end->record.conv.domain, &status))
		json_add(message, "running", json_object_new_boolean(status.state == VIRT_RUNNING));
	if (downtime_ms >= 0)
		json_add(message, "downtime_ms", json_object_new_int64(downtime_ms));
	session_send(session, message);
}

/* libvirt rewrites the domain's status file whenever its state changes. -1 only costs time. */
static int watch_status(void)
{
	int fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);

	if (fd >= 0)
		inotify_add_watch(fd, hypervisor_get()->status_dir, IN_MOVED_TO);
	return fd;
}

/* Whether libvirt is worth asking: during its job, a query could wait for a long time. */
static bool may_have_arrived(const char *domain, int watch)
{
	struct domstatus status;
	char events[4096];

	while (watch >= 0 && read(watch, events, sizeof events) > 0)
		continue;
	return virt_status_active(domain, &status) &&
	       (status.state == VIRT_PAUSED_USER || status.state == VIRT_RUNNING);
}

/* Until the migration is decided, or the source is lost. */
static int follow(struct cross_end *end, struct session *session, struct ferry_error *err)
{
	const struct cross_record *record = &end->record;
	ferry_autoclose int watch = watch_status();
	int64_t arrived_ms = 0, downtime_ms;

	while (record->state == CROSS_RECEIVING || record->state == CROSS_ARRIVED) {
		const bool receiving = record->state == CROSS_RECEIVING;
		json_auto struct json_object *message = NULL;
		enum cross_memory memory = MEMORY_MOVING;
		int r = session_receive(session, receiving ? watch : -1, deadline_never(), &message,
					err);

		if (r < 0)
			return r;
		if (receiving && (message || may_have_arrived(record->conv.domain, watch))) {
			arrived_ms = now_ms();
			r = observe(end, &memory, err);
		}
		if (r < 0 || cross_take_nvram(end, message, err) < 0 ||
		    cross_step(end, memory,
			       message ? cross_state_parse(json_get_string(message, "state"))
				       : CROSS_SENDING,
			       err) < 0)
			return -EIO;
		if (receiving && record->state == CROSS_ARRIVED)
			send_state(end, session, -1);
	}
	if (record->state != CROSS_COMMITTED || resume(end, err) < 0)
		return -EIO;
	downtime_ms = now_ms() - arrived_ms;
	send_state(end, session, downtime_ms + MAX(virt_get_downtime(end->guest.dom), 0));
	return 0;
}

static int open_end(struct cross_end *end, struct json_object *request, struct ferry_error *err)
{
	struct cross_record *record = &end->record;
	char domain[NAME_SIZE];

	if (strcmp(json_get_string(request, "version"), PACKAGE_VERSION) != 0)
		return error_set(err, OCF_ERR_INSTALLED, EPROTO,
				 "Ferry's version is %s; install the same one at both ends",
				 PACKAGE_VERSION);
	if (json_read_string(request, "id", nonce_valid, record->id, NONCE_SIZE, err) < 0)
		return -EINVAL;
	/* So far only the source has created them. Its name may be that of another host too. */
	if (cross_sockets_exist(record))
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "--to-cluster: this is the guest's own host");
	if (json_read_string(json_object_object_get(request, "guest"), "domain", domain_name_valid,
			     domain, sizeof domain, err) < 0 ||
	    cross_end_open(end, domain, 0, err) < 0)
		return -EINVAL;
	if (record->state != CROSS_NONE)
		return error_set(err, OCF_ERR_GENERIC, EBUSY,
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
	int r;

	if (await_message(session, &request, err) < 0 || open_end(end, request, err) < 0 ||
	    cross_plan(end, request, plan, &live_xml, err) < 0)
		return -EINVAL;
	r = cross_host_id(end->opts->deadline, host_id, err);
	if (r < 0)
		return r;
	json_add_string(plan, "host_id", host_id);
	session_send(session, json_object_get(plan));
	if (await_message(session, &go, err) < 0 || prepare(end, session, live_xml, go, err) < 0)
		return -EIO;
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
	/* A record that was there before is not this session's. */
	if (!end.began)
		return 0;
	r = cross_advance(&end, CROSS_UNKNOWN, err);
	/* The domain may have vanished between two calls. A recovery would know less about it. */
	if (r < 0 && end.record.state != CROSS_COMMITTED) {
		error_clear(err);
		r = cross_advance(&end, CROSS_UNKNOWN, err);
	}
	send_state(&end, session, -1);
	return r;
}

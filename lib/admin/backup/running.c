/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The export of a running guest, by a backup job of libvirt in pull mode. Before the guest
 * overwrites a block, QEMU copies it to a local scratch file, so the guest never waits for the
 * client. Source: libvirt's formatbackup.
 */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <sys/stat.h>

#include "lib/admin/backup/server_priv.h"
#include "lib/gate/firmware.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/units.h"
#include "lib/util/xml.h"
#include "lib/vm/guest/definition.h"
#include "lib/vm/guest/qemu_ga.h"
#include "lib/vm/resource/libvirt_jobs.h"
#include "lib/vm/resource/local.h"
#include "lib/vm/virt/block.h"

#define SCRATCH_NAME "ferry-scratch-%s-%s.qcow2" /* for a UUID and a disk */
#define POLL_MS 100
#define END_MS 60000
/*
 * A guest's write fails if its scratch file cannot grow. So each has this much reserved beyond its
 * end, and the job is aborted as soon as that cannot be kept up.
 */
#define RESERVE (1024 * (uint64_t)MIB)
#define LEFT_FOR_HOST (128 * (uint64_t)MIB)

struct pull {
	const struct export_request *request;
	struct local_domain guest;
	struct domstatus status;
	char *scratch; /* a directory */
	struct json_object *answer, *disks;
};

static char *get_scratch(const struct pull *pull, const char *target)
{
	return g_strdup_printf("%s/" SCRATCH_NAME, pull->scratch, pull->guest.info.uuid, target);
}

static bool has_disks_of(const struct pull *pull, const struct domxml *def,
			 const struct domxml *model)
{
	domxml_for_each_disk (disk, model) {
		const struct domxml_disk *same = domxml_find_disk(def, disk->target);

		if (export_includes(pull->request, disk) &&
		    (!same || !g_str_equal(same->source, disk->source)))
			return false;
	}
	return true;
}

static int choose_xml(const struct pull *pull, struct ferry_error *err)
{
	const struct export_request *request = pull->request;
	g_autofree char *live = NULL, *text = NULL;
	int r;

	json_add_string(pull->answer, "xml", request->xml);
	if (has_disks_of(pull, request->def, pull->guest.def) &&
	    has_disks_of(pull, pull->guest.def, request->def))
		return 0;
	log_warning("%s runs with other disks than its XML has, and is backed up as it runs",
		    request->name);
	r = virt_get_xml(pull->guest.dom, &live, err);
	if (r == 0)
		r = definition_format(live, &text, err);
	json_add_string(pull->answer, "xml", text);
	return r;
}

static int list_disks(const struct pull *pull, struct ferry_error *err)
{
	domxml_for_each_disk (disk, pull->guest.def) {
		struct json_object *item;
		uint64_t bytes = 0;
		int r;

		if (!export_includes(pull->request, disk))
			continue;
		if (disk->encrypted || !name_valid(disk->target))
			return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
					 "disk %s has an encrypted image, whose backup would not "
					 "be; use virsh backup-begin '%s'",
					 disk->target, pull->request->name);
		r = virt_block_capacity(pull->guest.dom, disk, &bytes, err);
		if (r < 0)
			return r;
		item = JSON_STRINGS({ "target", disk->target });
		json_add_u64(item, "bytes", bytes);
		json_append(pull->disks, item);
	}
	return 0;
}

/* Try to allocate the reserve of DISK's scratch file. Returns the bytes that it still lacks. */
static uint64_t reserve_disk(const struct pull *pull, struct json_object *disk)
{
	g_autofree char *path = get_scratch(pull, json_get_string(disk, "target"));
	ferry_autoclose int fd = open(path, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	const uint64_t bytes = (uint64_t)json_get_number(disk, "bytes");
	struct stat st = { .st_size = 0 };
	uint64_t end, missing;

	if (fd >= 0)
		fstat(fd, &st);
	end = MIN((uint64_t)st.st_size + RESERVE,
		  bytes + bytes / 1000 + MIB); /* with qcow2's tables */
	missing = end - MIN(end, (uint64_t)st.st_blocks * 512);
	if (fd >= 0 && missing > 0 && io_free_space(pull->scratch) >= missing + LEFT_FOR_HOST &&
	    fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, (off_t)end) == 0)
		return 0;
	return missing;
}

/* Before the files exist, or where nothing can be allocated ahead, the space must be free. */
static int reserve_scratch(const struct pull *pull, struct ferry_error *err)
{
	uint64_t needed = LEFT_FOR_HOST;

	json_for_each (disk, pull->disks)
		needed += reserve_disk(pull, disk);
	if (io_free_space(pull->scratch) >= needed)
		return 0;
	return error_set(err, OCF_ERR_INSTALLED, ENOSPC,
			 "--scratch \"%s\": the blocks that the guest overwrites need %d MiB of "
			 "free space; name a directory with more",
			 pull->scratch, (int)(needed / MIB));
}

/* libvirt leaves out the disks that are not named. */
static char *format_job(const struct pull *pull, const char *socket)
{
	xmlNode *job = xmlNewNode(NULL, BAD_CAST "domainbackup"),
		*disks = xml_add(job, "disks", NULL);

	xml_set(job, "mode", "pull");
	xml_add(job, "server", "transport", "unix", "socket", socket, NULL);
	json_for_each (disk, pull->disks) {
		g_autofree char *path = get_scratch(pull, json_get_string(disk, "target"));

		xml_add(xml_add(disks, "disk", "name", json_get_string(disk, "target"), "type",
				"file", NULL),
			"scratch", "file", path, NULL);
	}
	return xml_node_to_text(job);
}

/* The local files of a guest that has migrated while paused may be old. The replica never is. */
static int add_firmware(const struct pull *pull, struct ferry_error *err)
{
	const char *const paths[] = { pull->status.firmware.nvram, pull->status.firmware.tpm };
	ferry_cleanup(firmware_state_clear) struct firmware_state state = { 0 };
	int r = 0;

	if (pull->request->resource[0] && pull->guest.info.state != VIRT_RUNNING)
		r = gate_firmware_read(pull->request->resource, pull->guest.info.uuid, &state, err);
	for (int i = 0; r == 0 && i < FIRMWARE_FILES; i++)
		if (paths[i][0] && !state.files[i])
			r = firmware_read_file(paths[i], &state.files[i], err);
	if (r < 0)
		return r;
	return export_add_firmware(pull->answer, &state, err);
}

static bool freeze(const struct pull *pull)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = -ENOTSUP;

	if (pull->guest.info.state == VIRT_RUNNING)
		r = qemu_ga_try_freeze(pull->guest.dom, pull->request->name, deadline_never(),
				       &cause);
	if (r < 0 && r != -ENOTSUP)
		log_warning("%s: its file systems are not frozen: %s", pull->request->name,
			    cause.text);
	return r == 0;
}

static int begin_job(const struct pull *pull, struct ferry_error *err)
{
	g_autofree char *socket = vm_backup_socket(&pull->status), *xml = format_job(pull, socket);
	int r, thawed;

	if (symlink(socket, pull->request->socket) < 0)
		return error_errno(err, errno, "%s", pull->request->socket);
	json_add_bool(pull->answer, "frozen", freeze(pull));
	r = vm_backup_begin(pull->guest.dom, pull->request->name, xml, err);
	if (r == 0)
		r = add_firmware(pull, err);
	/* If this fails, so must the backup: only then do the monitors thaw the guest. */
	thawed = qemu_ga_thaw(pull->guest.dom, pull->request->name, deadline_never(), err);
	return r < 0 ? r : error_wrap(err, MIN(thawed, 0), "cannot thaw %s", pull->request->name);
}

static bool job_is_active(const struct pull *pull)
{
	struct domstatus status;

	return virt_status_active(pull->request->name, &status) && vm_backup_is_ours(&status);
}

static void end_job(const struct pull *pull)
{
	vm_backup_abort(pull->guest.dom, pull->request->name, deadline_in(END_MS));
}

/* A power loss leaves the scratch files, by default in the directory of an earlier instance. */
static void delete_leftovers(const struct pull *pull)
{
	g_autofree char *own = g_path_get_dirname(pull->status.monitor),
			*base = g_path_get_dirname(own);
	g_autofree char *pattern =
		g_strdup_printf("%s/domain-*/" SCRATCH_NAME, base, pull->guest.info.uuid, "*");
	glob_t found = { .gl_pathc = 0 };

	glob(pattern, 0, NULL, &found);
	for (size_t i = 0; i < found.gl_pathc; i++)
		unlink(found.gl_pathv[i]);
	globfree(&found);
	json_for_each (disk, pull->disks) {
		g_autofree char *path = get_scratch(pull, json_get_string(disk, "target"));

		unlink(path);
	}
}

static int prepare(struct pull *pull, struct ferry_error *err)
{
	const char *name = pull->request->name;
	const char *scratch = json_get_optional(pull->request->message, "scratch");
	int r = local_domain_load(&pull->guest, name, err);

	if (r < 0)
		return r;
	if (pull->guest.dom)
		end_job(pull);
	if (!pull->guest.dom || !virt_status_active(name, &pull->status) ||
	    pull->status.job != VIRT_JOB_NONE || run_meta_is_waiting(&pull->status.meta))
		return error_fail(err, EBUSY,
				  "%s is starting or migrating, or has a job in libvirt; wait for "
				  "that",
				  name);
	if (!pull->status.monitor[0])
		return error_set(err, OCF_ERR_UNIMPLEMENTED, ENOTSUP,
				 "libvirt can back up only a guest of QEMU");
	/* AppArmor lets QEMU write there even after libvirt has rebuilt the guest's profile. */
	pull->scratch = scratch ? g_strdup(scratch) : g_path_get_dirname(pull->status.monitor);
	if (pull->scratch[0] != '/' || !g_file_test(pull->scratch, G_FILE_TEST_IS_DIR))
		return error_set(err, OCF_ERR_INSTALLED, ENOTDIR,
				 "--scratch \"%s\": name a directory on the guest's node",
				 pull->scratch);
	r = choose_xml(pull, err);
	if (r == 0)
		r = list_disks(pull, err);
	if (r < 0)
		return r;
	delete_leftovers(pull);
	return reserve_scratch(pull, err);
}

static int watch(const struct pull *pull, struct ferry_error *err)
{
	json_auto struct json_object *message = NULL;
	int r = 0;

	trace_event("export-begin", "%s", pull->request->name);
	session_send(pull->request->session, json_object_get(pull->answer));
	while (r == 0) {
		r = reserve_scratch(pull, err);
		if (r == 0)
			r = session_receive(pull->request->session, -1, deadline_in(POLL_MS),
					    &message, err);
		if (r >= 0 && !job_is_active(pull))
			return error_fail(err, ECANCELED,
					  "the backup of %s was cancelled, because the guest has "
					  "to migrate or has stopped",
					  pull->request->name);
	}
	return MIN(r, 0);
}

int export_running(const struct export_request *request, struct ferry_error *err)
{
	ferry_autoclose int lock = vm_backup_lock(request->name, deadline_in(END_MS), err);
	json_auto struct json_object *answer = json_object_new_object();
	struct pull pull = { request, .answer = answer, .disks = json_add_array(answer, "disks") };
	int r = lock < 0 ? lock : prepare(&pull, err);

	if (r == 0) {
		r = begin_job(&pull, err);
		if (r == 0)
			r = watch(&pull, err);
		end_job(&pull);
	}
	local_domain_clear(&pull.guest);
	g_free(pull.scratch);
	return r;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Saving a guest, and restoring it with other paths to its disks. */
#include "lib/admin/convert/relaunch.h"

#include <errno.h>

#include "lib/admin/convert/convert_priv.h"
#include "lib/gate/firmware.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/statefile.h"
#include "lib/vm/guest/firmware.h"
#include "lib/vm/virt/save.h"

#define REPLICATOR_TIMEOUT_MS 10000

/* The guest's memory, until it runs again. It is not flushed. */
static const struct statefile image_file = { STATEFILE_LIB "/convert", ".save", domain_name_valid };

/*
 * This exists from before the guest is paused until it runs again. Once it is paused, it has the
 * guest's "xml" and the count of "writes".
 */
static const struct statefile record_file = { STATEFILE_RUN "/convert", ".json",
					      domain_name_valid };

bool relaunch_has_image(const char *domain)
{
	return statefile_exists(&image_file, domain);
}

bool relaunch_is_pending(const char *domain)
{
	return relaunch_has_image(domain) && statefile_exists(&record_file, domain);
}

uint64_t relaunch_free_space(void)
{
	io_make_dirs(STATEFILE_LIB, 0755);
	io_make_dirs(image_file.dir, 0700);
	return io_free_space(image_file.dir);
}

static int record_writes(const struct relaunch *relaunch, const char *xml, struct ferry_error *err)
{
	json_auto struct json_object *record = JSON_STRINGS({ "xml", xml });
	uint64_t writes;
	int r = relaunch->count_writes(relaunch->arg, &writes, err);

	if (r < 0)
		return r;
	json_add_u64(record, "writes", writes);
	return statefile_write_json(&record_file, relaunch->domain, record, err);
}

/* Resume the guest if a relaunch has paused it, and delete the image and the record. */
static int finish(const struct relaunch *relaunch, struct local_domain *guest,
		  struct ferry_error *err)
{
	int r;

	if (local_domain_is_active(guest) && guest->info.state != VIRT_RUNNING &&
	    statefile_exists(&record_file, relaunch->domain)) {
		r = local_domain_resume(guest, err);
		if (r < 0)
			return r;
		trace_event("resumed", "%s", relaunch->domain);
	}
	r = statefile_remove(&image_file, relaunch->domain, err);
	if (r < 0)
		return r;
	r = statefile_remove(&record_file, relaunch->domain, err);
	if (r < 0)
		return r;
	return local_domain_load(guest, relaunch->domain, err);
}

/* With cache='unsafe', QEMU leaves its writes in the page cache of the old path. */
static int flush_disks(const struct domxml *def, struct ferry_error *err)
{
	int r = 0;

	for (unsigned int i = 0; r == 0 && i < def->ndisks; i++)
		if (disk_xml_is_copied(&def->disks[i]))
			r = flush_path(def->disks[i].source, false, err);
	return r;
}

static int save_firmware(const struct relaunch *relaunch, const struct local_domain *guest,
			 struct ferry_error *err)
{
	if (!relaunch->to_gate || !guest->def)
		return 0;
	return save_guest_firmware(relaunch->resource, guest, err);
}

/* End all writes to the disks. A hypervisor that saves only running guests cannot do that yet. */
static int quiesce(const struct relaunch *relaunch, const struct local_domain *guest,
		   struct ferry_error *err)
{
	int r = statefile_write(&record_file, relaunch->domain, "{}\n", err);

	if (r < 0 || !hypervisor_has(HYPERVISOR_HOLD))
		return r;
	r = virt_suspend(guest->dom, err);
	if (r < 0)
		return r;
	r = flush_disks(guest->def, err);
	if (r < 0)
		return r;
	gate_replicator_stop(relaunch->resource, deadline_in(REPLICATOR_TIMEOUT_MS));
	return save_firmware(relaunch, guest, err);
}

/*
 * Give the guest a durable definition. Without one, libvirt deletes the TPM state when QEMU exits,
 * unless Ferry has started that QEMU behind a gate.
 */
static int protect_tpm(const struct local_domain *guest, const char *xml, struct ferry_error *err)
{
	if (guest->info.persistent)
		return virt_sync_definitions(err);
	return local_domain_define(guest, xml, err);
}

static int pause_and_save(const struct relaunch *relaunch, const struct local_domain *guest,
			  const char *xml, struct ferry_error *err)
{
	g_autofree char *image = statefile_path(&image_file, relaunch->domain, NULL);
	const bool needs_definition = relaunch->to_gate && guest->def->firmware.tpm[0];
	int r = quiesce(relaunch, guest, err);

	if (r < 0)
		return r;
	r = virt_check_same_disks(guest->dom, xml, err);
	if (r < 0)
		return r;
	r = record_writes(relaunch, xml, err);
	if (r < 0)
		return r;
	if (needs_definition) {
		r = protect_tpm(guest, xml, err);
		if (r < 0)
			return r;
	}
	trace_event("checkpoint-begin", "%s", relaunch->domain);
	r = virt_save_file(guest->dom, image, err);
	if (r < 0)
		return r;
	/* Prevent a boot of the saved guest. If this fails, it is repeated after the restore. */
	if (!needs_definition)
		local_domain_undefine(guest, NULL);
	trace_event("checkpoint-written", "%s", relaunch->domain);
	if (hypervisor_has(HYPERVISOR_HOLD))
		return 0;
	/* The guest could not be paused, so it has been writing until the save. */
	return record_writes(relaunch, xml, err);
}

/*
 * After a failed save, let the guest run on if it is still active. Otherwise keep the image,
 * because libvirtd may have died after a complete save.
 */
static void undo_save(const struct relaunch *relaunch, struct local_domain *guest)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = local_domain_load(guest, relaunch->domain, &cause);

	if (r == 0 && local_domain_is_active(guest))
		r = finish(relaunch, guest, &cause);
	if (r < 0)
		log_warning("%s may be left paused or saved: %s", relaunch->domain, cause.text);
	else if (local_domain_is_active(guest))
		call_or_warn(firmware_start_replicator, relaunch->resource, relaunch->domain,
			     deadline_in(REPLICATOR_TIMEOUT_MS));
}

static int save(const struct relaunch *relaunch, struct local_domain *guest,
		struct ferry_error *err)
{
	g_autofree char *xml = NULL, *changed = NULL;
	int r = finish(relaunch, guest, err); /* An earlier run may have left it paused. */

	if (r < 0)
		return r;
	if (guest->info.state != VIRT_RUNNING)
		return ask_to_resume(relaunch->domain, guest, err);
	r = virt_get_xml(guest->dom, &xml, err);
	if (r < 0)
		return r;
	/* After the save it would be too late to learn that this fails. */
	r = relaunch->format(relaunch->arg, xml, &changed, err);
	if (r < 0)
		return r;
	r = pause_and_save(relaunch, guest, xml, err);
	if (r < 0) {
		undo_save(relaunch, guest);
		return r;
	}
	trace_event("checkpoint-stored", "%s", relaunch->domain);
	return local_domain_load(guest, relaunch->domain, err);
}

static int set_aside(const char *domain, const char *image, struct ferry_error *err)
{
	int r = io_set_aside(image);

	if (r < 0)
		return file_error(image, r, err);
	trace_event("checkpoint-refused", "%s", domain);
	log_warning("%s: its saved memory may be older than its disks, and is not restored; it is "
		    "kept in %s" IO_ASIDE_SUFFIX,
		    domain, image);
	return 0;
}

/* Returns 1 if the disks are as they were at the save, else 0. The caller releases *RET_RECORD. */
static int check_record(const struct relaunch *relaunch, struct json_object **ret_record,
			struct ferry_error *err)
{
	uint64_t writes, recorded;
	int r = statefile_read_json(&record_file, relaunch->domain, ret_record, err);

	if (r < 0)
		return r == -ENOENT ? 0 : r;
	if (json_read_u64(*ret_record, "writes", INT64_MAX, &recorded, NULL) < 0)
		return 0;
	r = relaunch->count_writes(relaunch->arg, &writes, err);
	if (r < 0)
		return r;
	return writes == recorded;
}

int relaunch_is_current(const struct relaunch *relaunch, struct ferry_error *err)
{
	json_auto struct json_object *record = NULL;

	if (!relaunch_has_image(relaunch->domain))
		return 0;
	return check_record(relaunch, &record, err);
}

static int restore(const struct relaunch *relaunch, struct local_domain *guest,
		   struct ferry_error *err)
{
	g_autofree char *image = statefile_path(&image_file, relaunch->domain, NULL), *xml = NULL;
	json_auto struct json_object *record = NULL;
	int r = check_record(relaunch, &record, err);

	if (r < 0)
		return r;
	if (r == 0) {
		/* The guest may have been booted since, and have changed its firmware state. */
		r = save_firmware(relaunch, guest, err);
		if (r < 0)
			return r;
		return set_aside(relaunch->domain, image, err);
	}

	r = relaunch->format(relaunch->arg, json_get_string(record, "xml"), &xml, err);
	if (r == 0)
		r = virt_restore_file(guest->conn, image, xml, err);
	if (r < 0)
		return error_wrap(err, r, "%s is saved; to give up its memory, delete %s",
				  relaunch->domain, image);
	trace_event("restored", "%s", relaunch->domain);
	r = local_domain_load(guest, relaunch->domain, err);
	if (r < 0 || local_domain_is_active(guest))
		return r;
	return error_fail(err, ESRCH,
			  "%s has stopped right after its restore; its memory is still in %s",
			  relaunch->domain, image);
}

/* Fail if the guest runs outside libvirt, or has a job, such as the save of a killed run. */
static int check_idle(const char *domain, const struct local_domain *guest, struct ferry_error *err)
{
	if (!local_domain_is_active(guest) && virt_find_instance(domain, NULL) != 0)
		return error_fail(err, EBUSY, "%s runs outside libvirt; shut it down", domain);
	if (local_domain_is_active(guest) && virt_job_active(guest->dom, NULL) != 0)
		return error_fail(err, EBUSY, "%s is busy; wait for its job", domain);
	return 0;
}

static int load(const char *domain, struct local_domain *guest, struct ferry_error *err)
{
	int r = local_domain_load(guest, domain, err);

	if (r < 0 || guest->info.state != VIRT_STRANDED)
		return r;
	r = virt_undo_suspend(guest->dom, err);
	if (r < 0)
		return r;
	return local_domain_load(guest, domain, err);
}

int relaunch_guest(const struct relaunch *relaunch, struct local_domain *guest,
		   struct ferry_error *err)
{
	int r = load(relaunch->domain, guest, err);

	if (r < 0)
		return r;
	io_make_dirs(image_file.dir, 0700);
	r = check_idle(relaunch->domain, guest, err);
	if (r < 0)
		return r;
	if (local_domain_is_active(guest) && !relaunch->is_done(relaunch->arg, guest->def)) {
		r = save(relaunch, guest, err);
		if (r < 0)
			return r;
	}
	if (!relaunch_has_image(relaunch->domain))
		return finish(relaunch, guest, err);
	if (!local_domain_is_active(guest)) {
		r = restore(relaunch, guest, err);
		if (r < 0)
			return r;
	}
	/* Before the guest writes to the new paths, remove the definition with the old ones. */
	r = local_domain_undefine(guest, err);
	if (r < 0)
		return r;
	if (local_domain_is_active(guest) && relaunch->definition) {
		r = local_domain_define(guest, relaunch->definition, err);
		if (r < 0)
			return r;
	}
	return finish(relaunch, guest, err);
}

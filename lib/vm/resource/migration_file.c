/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The record and lock files of an outgoing migration. */
#include "lib/vm/resource/migration_file.h"

#include <errno.h>
#include <string.h>

#include "lib/gate/device.h"
#include "lib/util/cleanup.h"
#include "lib/util/json.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/statefile.h"
#include "lib/vm/virt/hypervisor.h"

#define CANCEL_VALID_S 30
#define RUN_DIR STATEFILE_RUN "/migration"

static const struct statefile progress_file = { RUN_DIR, ".json", domain_name_valid };
static const struct statefile cancel_file = { RUN_DIR, ".cancel", domain_name_valid };
static const struct statefile record_file = { STATEFILE_LIB "/move", "", domain_name_valid };
static const struct statefile update_file = { RUN_DIR, ".record", domain_name_valid };
static const struct statefile lock_file = { STATEFILE_LOCK, ".migration", domain_name_valid };
static const struct statefile claim_file = { STATEFILE_RUN "/cross", ".claim", domain_name_valid };

const struct statefile vm_cross_record = { STATEFILE_LIB "/cross", ".json", domain_name_valid };
const struct statefile vm_conversion_journal = { STATEFILE_LIB "/convert", ".json",
						 domain_name_valid };

int vm_cross_check_start(const char *domain, struct ferry_error *err)
{
	json_auto struct json_object *record = NULL;
	const int r = statefile_read_json(&vm_cross_record, domain, &record, err);

	if (r < 0)
		return r == -ENOENT ? 0 : r;
	if (!json_get_bool(record, "is_source") || json_get_bool(record, "applied") ||
	    strcmp(json_get_string(record, "state"), "aborted") == 0)
		return 0;
	/* A start during the copy is a failover, after which the migration cannot commit. */
	if (strcmp(json_get_string(record, "state"), "sending") == 0 &&
	    !json_get_bool(record, "sent"))
		return 0;
	return error_set(err, OCF_ERR_CONFIGURED, EREMOTE,
			 "%s may be running in another cluster; run: ferry recover %s", domain,
			 domain);
}

int vm_cross_claim(const char *domain, struct ferry_error *err)
{
	return statefile_write(&claim_file, domain, "", err);
}

int vm_cross_revoke(const char *domain, struct ferry_error *err)
{
	return vm_cross_is_claimed(domain) ? statefile_remove(&claim_file, domain, err) : 0;
}

bool vm_cross_is_claimed(const char *domain)
{
	return statefile_exists(&claim_file, domain);
}

bool vm_cross_has_left(const char *domain)
{
	json_auto struct json_object *record = NULL;
	struct domlog_position since;

	if (!vm_cross_is_claimed(domain) ||
	    statefile_read_json(&vm_cross_record, domain, &record, NULL) < 0)
		return false;
	since.size = json_object_get_uint64(json_object_object_get(record, "log_size"));
	since.sum = json_object_get_uint64(json_object_object_get(record, "log_sum"));
	return json_get_bool(record, "sent") || virt_log_migrated(domain, &since);
}

int migration_file_read(const char *domain, struct migration_record *ret_record,
			struct ferry_error *err)
{
	const struct statefile *file = &update_file;
	struct ferry_error cause = FERRY_ERROR_INIT;
	ferry_autofree char *text = NULL;
	size_t len;
	int r = statefile_read(file, domain, &text, &len, err);

	if (r == -ENOENT) {
		file = &record_file;
		r = statefile_read(file, domain, &text, &len, err);
	}
	if (r == -ENOENT) {
		memset(ret_record, 0, sizeof *ret_record);
		return 0;
	}
	if (r < 0)
		return r;
	r = migration_from_json(text, len, ret_record, &cause);
	if (r < 0)
		error_fail(err, -r, "%s; delete it once the guest is not on this node", cause.text);
	else if (ret_record->phase == MIGRATION_NONE)
		memset(ret_record, 0, sizeof *ret_record);
	return statefile_error(file, domain, r, err);
}

static bool has_begun(const struct migration_record *record)
{
	struct migration_record stored;

	return migration_file_read(record->domain, &stored, NULL) == 0 &&
	       strcmp(stored.id, record->id) == 0;
}

int migration_file_write(const struct migration_record *record, struct ferry_error *err)
{
	ferry_autofree char *text = migration_to_json(record);
	struct ferry_error cause = FERRY_ERROR_INIT;
	/* A write that fails in its last flush has replaced the file all the same. */
	const bool is_first = !has_begun(record);
	const int r = record->phase == MIGRATION_NONE
			      ? statefile_remove(&record_file, record->domain, &cause)
			      : statefile_write(&record_file, record->domain, text, &cause);

	if (r == 0)
		return statefile_remove(&update_file, record->domain, err);
	if (is_first)
		return error_copy(err, &cause);
	log_warning("%s; keeping the migration record in " RUN_DIR, cause.text);
	return statefile_write(&update_file, record->domain, text, err);
}

int migration_file_remove(const char *domain, struct ferry_error *err)
{
	const int r = statefile_remove(&record_file, domain, err);

	return r < 0 ? r : statefile_remove(&update_file, domain, err);
}

int migration_lock(const char *domain, struct ferry_deadline deadline, int *ret_fd,
		   struct ferry_error *err)
{
	int fd = statefile_lock(&lock_file, domain, LOCK_EX, deadline, err);

	if (fd == -EWOULDBLOCK)
		return error_fail(err, EBUSY,
				  "%s: timed out waiting for a migration in progress on this node",
				  domain);
	if (fd < 0)
		return fd;
	*ret_fd = fd;
	return 0;
}

bool migration_is_abandoned(const char *domain)
{
	struct migration_record record;

	return migration_file_read(domain, &record, NULL) == 0 &&
	       record.phase == MIGRATION_SENDING &&
	       !statefile_is_locked(&lock_file, domain, LOCK_SH);
}

void migration_progress_write(const char *domain, const char *target,
			      const struct virt_progress *progress)
{
	json_auto struct json_object *obj = JSON_STRINGS({ "target", target });

	if (progress) {
		json_add_u64(obj, "total", progress->total);
		json_add_u64(obj, "remaining", progress->remaining);
		json_add_u64(obj, "rate", progress->transfer_rate);
		json_add_u64(obj, "iteration", progress->iteration);
		json_add_u64(obj, "throttle", progress->throttle);
	}
	statefile_write_json(&progress_file, domain, obj, NULL);
}

void migration_progress_clear(const char *domain)
{
	statefile_remove(&progress_file, domain, NULL);
	statefile_remove(&cancel_file, domain, NULL);
}

struct json_object *migration_progress_read(const char *domain)
{
	json_auto struct json_object *obj = NULL;

	if (statefile_read_json(&progress_file, domain, &obj, NULL) < 0 ||
	    !statefile_is_locked(&lock_file, domain, LOCK_SH))
		return NULL;
	return take_ptr(obj);
}

int migration_request_cancel(const char *domain, struct ferry_error *err)
{
	return statefile_write(&cancel_file, domain, "", err);
}

int migration_check_cancel(const char *domain, struct ferry_error *err)
{
	if (!statefile_is_recent(&cancel_file, domain, CANCEL_VALID_S))
		return 0;
	return error_fail(err, ECANCELED, "%s: " MIGRATION_CANCELLED, domain);
}

const struct statefile vm_disk_journal = { STATEFILE_LIB "/disk", ".json", domain_name_valid };

int migration_check_volumes(const char *domain, const char *resource, struct ferry_error *err)
{
	json_auto struct json_object *journal = NULL;

	if (statefile_exists(&gate_drain_file, resource))
		return error_fail(err, EBUSY,
				  "%s cannot migrate while its I/O is drained; try again", domain);
	if (statefile_read_json(&vm_disk_journal, domain, &journal, NULL) < 0 ||
	    !json_get_bool(journal, "uneven") ||
	    g_strcmp0(json_get_string(journal, "resource"), resource) != 0)
		return 0;
	return error_fail(err, EBUSY, "%s cannot migrate until this is finished: %s", domain,
			  json_get_string(journal, "command"));
}

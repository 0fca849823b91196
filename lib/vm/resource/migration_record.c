/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The migration record's state table and JSON format. No I/O. */
#include "lib/vm/resource/migration_record.h"

#include <errno.h>
#include <glib.h>
#include <limits.h>
#include <string.h>

#include "lib/util/json_fields.h"

/*
 * Rows are phases, columns are events; NO marks an invalid transition.
 *
 * A handoff token is written only in SENT, which requires proof both that the migration succeeded
 * and that QEMU is gone. IN_DOUBT can only be closed, never committed: libvirt may have resumed
 * the guest on the source in the meantime.
 */
#define NO MIGRATION_STATES
static const enum migration_phase next_phase[MIGRATION_STATES][MIGRATION_EVENTS] = {
	/* BEGIN, FAILED, SUCCEEDED, COMMITTED, NO_REPLICA, ROLLED_BACK, WORKER_DIED, CLOSED */
	[MIGRATION_NONE] = { MIGRATION_SENDING, NO, NO, NO, NO, NO, NO, MIGRATION_NONE },
	[MIGRATION_SENDING] = { NO, MIGRATION_NONE, MIGRATION_SENT, NO, NO, NO, MIGRATION_IN_DOUBT,
				NO },
	[MIGRATION_SENT] = { NO, NO, NO, MIGRATION_COMMITTED, MIGRATION_ROLLING_BACK, NO,
			     MIGRATION_SENT, MIGRATION_NONE },
	[MIGRATION_COMMITTED] = { NO, NO, NO, MIGRATION_COMMITTED, NO, NO, MIGRATION_COMMITTED,
				  MIGRATION_NONE },
	[MIGRATION_ROLLING_BACK] = { NO, NO, NO, NO, MIGRATION_ROLLING_BACK, MIGRATION_NONE,
				     MIGRATION_ROLLING_BACK, MIGRATION_NONE },
	[MIGRATION_IN_DOUBT] = { NO, NO, NO, NO, NO, NO, MIGRATION_IN_DOUBT, MIGRATION_NONE },
};
#undef NO

enum migration_phase migration_next(enum migration_phase phase, enum migration_event event)
{
	if ((unsigned int)phase >= MIGRATION_STATES || (unsigned int)event >= MIGRATION_EVENTS)
		return MIGRATION_STATES;
	return next_phase[phase][event];
}

/* These names are stored on disk. */
static const char *const phase_names[MIGRATION_STATES] = {
	[MIGRATION_NONE] = "none",
	[MIGRATION_SENDING] = "sending",
	[MIGRATION_SENT] = "sent",
	[MIGRATION_COMMITTED] = "certified",
	[MIGRATION_ROLLING_BACK] = "returning",
	[MIGRATION_IN_DOUBT] = "lost-sight",
};

const char *migration_phase_name(enum migration_phase phase)
{
	return (unsigned int)phase < MIGRATION_STATES ? phase_names[phase] : "unknown";
}

/* The nonce is empty if no token is needed. */
static const struct json_field record_fields[] = {
	{ "id", JSON_MEMBER(migration_record, id), .valid = nonce_valid },
	{ "domain", JSON_MEMBER(migration_record, domain), .valid = domain_name_valid },
	{ "uuid", JSON_MEMBER(migration_record, uuid), .valid = uuid_valid },
	{ "source", JSON_MEMBER(migration_record, source), .valid = name_valid },
	{ "target", JSON_MEMBER(migration_record, target), .valid = name_valid },
	{ "epoch", JSON_MEMBER(migration_record, epoch), .max = UINT64_MAX - 2 },
	{ "nonce", JSON_MEMBER(migration_record, nonce), .valid = nonce_valid, .or_empty = true },
	{ "early", JSON_MEMBER(migration_record, early), .sparse = true },
	{ "qemu_start", JSON_MEMBER(migration_record, source_start_time) },
	{ "begun_ms", JSON_MEMBER(migration_record, begun_ms) },
	{ "paused", JSON_MEMBER(migration_record, paused), .as_number = true, .sparse = true },
	{ 0 },
};

char *migration_to_json(const struct migration_record *record)
{
	struct json_object *obj = json_object_new_object();

	json_add_int(obj, "version", 1);
	json_add_string(obj, "phase", migration_phase_name(record->phase));
	json_add_fields(obj, record_fields, record);
	json_add_int(obj, "qemu_pid", record->source_pid);
	json_add_u64(obj, "log_size", record->log.size);
	json_add_u64(obj, "log_sum", record->log.sum);
	return json_write_line(obj);
}

static bool phase_valid(const char *text)
{
	for (unsigned int i = 0; i < MIGRATION_STATES; i++)
		if (strcmp(text, phase_names[i]) == 0)
			return true;
	return false;
}

static int parse_record(struct json_object *obj, struct migration_record *record,
			struct ferry_error *err)
{
	char phase[16];
	uint64_t version, pid;
	int r = json_read_u64(obj, "version", UINT64_MAX, &version, err);

	if (r < 0)
		return r;
	if (version != 1)
		return error_fail(err, EINVAL, "unsupported record version %llu (expected 1)",
				  (unsigned long long)version);
	if (json_read_string(obj, "phase", phase_valid, phase, sizeof phase, err) < 0 ||
	    json_read_fields(obj, record_fields, record, err) < 0 ||
	    json_read_u64(obj, "qemu_pid", INT_MAX, &pid, err) < 0)
		return -EINVAL;
	/* A record of Ferry 0.x may lack the log position; the log then proves nothing. */
	if (json_object_object_get_ex(obj, "log_size", NULL) &&
	    (json_read_u64(obj, "log_size", INT64_MAX, &record->log.size, err) < 0 ||
	     json_read_u64(obj, "log_sum", INT64_MAX, &record->log.sum, err) < 0))
		return -EINVAL;
	record->source_pid = (pid_t)pid;
	while (strcmp(phase, phase_names[record->phase]) != 0)
		record->phase++;
	return 0;
}

int migration_from_json(const char *text, size_t len, struct migration_record *ret_record,
			struct ferry_error *err)
{
	json_auto struct json_object *obj = json_read_object(text, len, err);
	struct migration_record record;
	int r;

	if (!obj)
		return -EINVAL;
	memset(&record, 0, sizeof record);
	r = parse_record(obj, &record, err);
	if (r < 0)
		return r;
	*ret_record = record;
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
#include "lib/vm/migration_record.h"

#include <errno.h>
#include <limits.h>
#include <string.h>

#include "lib/util/json.h"
#include "lib/util/ocf.h"

/*
 * Rows are phases, columns events; what is not listed is impossible (MIGRATION_STATES).
 *
 * A certificate is written in SENT only: the only phase that needs both the migrate call's success,
 * or proof of it, *and* the proof that QEMU is gone. From LOST_SIGHT no event leads to one, because
 * nobody knows any more whether libvirt resumed the source in between. Only SETTLED ends a
 * LOST_SIGHT record.
 */
#define NO MIGRATION_STATES
static const enum migration_phase next_phase[MIGRATION_STATES][MIGRATION_EVENTS] = {
	/* BEGIN, FAILED_HERE, SUCCEEDED, CERTIFIED, NO_REPLICA, RETURNED, MOVER_DIED, SETTLED */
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

enum migration_phase migration_next(enum migration_phase p, enum migration_event ev)
{
	if ((unsigned int)p >= MIGRATION_STATES || (unsigned int)ev >= MIGRATION_EVENTS)
		return MIGRATION_STATES;
	return next_phase[p][ev];
}

static const char *const phase_names[MIGRATION_STATES] = {
	[MIGRATION_NONE] = "none",
	[MIGRATION_SENDING] = "sending",
	[MIGRATION_SENT] = "sent",
	[MIGRATION_COMMITTED] = "certified",
	[MIGRATION_ROLLING_BACK] = "returning",
	[MIGRATION_IN_DOUBT] = "lost-sight",
};

const char *migration_phase_name(enum migration_phase p)
{
	return (unsigned int)p < MIGRATION_STATES ? phase_names[p] : "unknown";
}

char *migration_to_json(const struct migration_record *record)
{
	struct json_object *o = json_object_new_object();

	if (o && json_add(o, "version", json_object_new_int(1)) &&
	    json_add(o, "phase", json_object_new_string(migration_phase_name(record->phase))) &&
	    json_add(o, "id", json_object_new_string(record->id)) &&
	    json_add(o, "domain", json_object_new_string(record->domain)) &&
	    json_add(o, "uuid", json_object_new_string(record->uuid)) &&
	    json_add(o, "source", json_object_new_string(record->source)) &&
	    json_add(o, "target", json_object_new_string(record->target)) &&
	    json_add(o, "epoch", json_object_new_uint64(record->epoch)) &&
	    json_add(o, "nonce", json_object_new_string(record->nonce)) &&
	    json_add(o, "qemu_pid", json_object_new_int64(record->qemu_pid)) &&
	    json_add(o, "qemu_start", json_object_new_uint64(record->qemu_start)) &&
	    json_add(o, "begun_ms", json_object_new_int64(record->begun_ms)) &&
	    (!record->paused || json_add(o, "paused", json_object_new_int(1))) &&
	    json_add(o, "log_size", json_object_new_uint64(record->log.size)) &&
	    json_add(o, "log_sum", json_object_new_uint64(record->log.sum)))
		return json_write_line(o);
	json_object_put(o);
	return NULL;
}

static bool phase_valid(const char *s)
{
	for (unsigned int i = 0; i < MIGRATION_STATES; i++)
		if (strcmp(s, phase_names[i]) == 0)
			return true;
	return false;
}

/* See move.h: there may be nothing to certify. */
static bool nonce_valid_or_empty(const char *s)
{
	return s[0] == '\0' || nonce_valid(s);
}

/* After an upgrade there may be a record of Ferry 0.x, without a place in the log: then the log
 * proves nothing. */
static int log_read(struct json_object *o, struct domlog_position *ret, struct ferry_error *err)
{
	int r;

	if (!json_object_object_get_ex(o, "log_size", NULL))
		return 0;
	r = json_read_u64(o, "log_size", INT64_MAX, &ret->size, err);
	return r < 0 ? r : json_read_u64(o, "log_sum", INT64_MAX, &ret->sum, err);
}

static int members_read(struct json_object *o, struct migration_record *record,
			struct ferry_error *err)
{
	char phase[16];
	uint64_t version, pid, paused = 0;
	int r = json_read_u64(o, "version", UINT64_MAX, &version, err);

	if (r == 0 && version != 1)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "the record is of version %llu, this Ferry knows 1",
				 (unsigned long long)version);
	if (r == 0)
		r = json_read_string(o, "phase", phase_valid, phase, sizeof phase, err);
	if (r == 0)
		r = json_read_string(o, "id", nonce_valid, record->id, sizeof record->id, err);
	if (r == 0)
		r = json_read_string(o, "domain", domain_name_valid, record->domain,
				     sizeof record->domain, err);
	if (r == 0)
		r = json_read_string(o, "uuid", uuid_valid, record->uuid, sizeof record->uuid, err);
	if (r == 0)
		r = json_read_string(o, "source", name_valid, record->source, sizeof record->source,
				     err);
	if (r == 0)
		r = json_read_string(o, "target", name_valid, record->target, sizeof record->target,
				     err);
	if (r == 0)
		r = json_read_u64(o, "epoch", UINT64_MAX - 2, &record->epoch, err);
	if (r == 0)
		r = json_read_string(o, "nonce", nonce_valid_or_empty, record->nonce,
				     sizeof record->nonce, err);
	if (r == 0)
		r = json_read_u64(o, "qemu_pid", INT_MAX, &pid, err);
	if (r == 0)
		r = json_read_u64(o, "qemu_start", UINT64_MAX, &record->qemu_start, err);
	if (r == 0)
		r = json_read_i64(o, "begun_ms", &record->begun_ms, err);
	if (r == 0 && json_object_object_get_ex(o, "paused", NULL))
		r = json_read_u64(o, "paused", 1, &paused, err);
	if (r == 0)
		r = log_read(o, &record->log, err);
	if (r < 0)
		return r;
	record->qemu_pid = (pid_t)pid;
	record->paused = paused != 0;
	while (strcmp(phase, phase_names[record->phase]) != 0)
		record->phase++;
	return 0;
}

int migration_from_json(const char *text, size_t len, struct migration_record *ret_migration,
			struct ferry_error *err)
{
	json_auto struct json_object *o = json_read_object(text, len, err);
	struct migration_record record;
	int r;

	if (!o)
		return -EINVAL;
	memset(&record, 0, sizeof record);
	r = members_read(o, &record, err);
	if (r < 0)
		return r;
	*ret_migration = record;
	return 0;
}

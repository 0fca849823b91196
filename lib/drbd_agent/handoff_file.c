/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Records of an early handoff that Pacemaker has not confirmed yet. */
#include "lib/drbd_agent/handoff_file.h"

#include <errno.h>

#include "lib/cluster/pacemaker.h"
#include "lib/util/json.h"
#include "lib/util/statefile.h"

#define CONTROLLER_TIMEOUT_MS 3000

static const struct statefile record_files[] = {
	[HANDOFF_DISK] = { STATEFILE_RUN "/drbd", ".disk-handoff", name_valid },
	[HANDOFF_GATE] = { STATEFILE_RUN "/drbd", ".gate-handoff", name_valid },
};
static const struct statefile lock_file = { STATEFILE_LOCK, ".handoff", name_valid };

/* A record has one of these members, with the time of the change in ms of CLOCK_MONOTONIC. */
static const char *const members[] = {
	[HANDOFF_RELEASED] = "released",
	[HANDOFF_ACQUIRED] = "acquired",
};

/* Whether Pacemaker may still confirm a change that was made at the time SINCE. */
static bool confirmation_expected(int64_t since)
{
	const int64_t age = now_ms() - since;

	if (age >= 0 && age < HANDOFF_FRESH_MS)
		return true;
	/* No reply may mean that the DC has died: a degraded monitor would delay its fencing. */
	return pacemaker_is_idle(deadline_in(CONTROLLER_TIMEOUT_MS), NULL) <= 0;
}

enum handoff handoff_file_read(enum handoff_object object, const char *resource, bool *ret_fresh)
{
	json_auto struct json_object *record = NULL;
	int64_t since;

	if (ret_fresh)
		*ret_fresh = false;
	if (statefile_read_json(&record_files[object], resource, &record, NULL) < 0)
		return HANDOFF_NONE;

	for (enum handoff change = HANDOFF_RELEASED; change <= HANDOFF_ACQUIRED; change++) {
		if (json_read_i64(record, members[change], &since, NULL) < 0)
			continue;
		if (ret_fresh)
			*ret_fresh = confirmation_expected(since);
		return change;
	}
	return HANDOFF_NONE;
}

int handoff_file_begin(enum handoff_object object, const char *resource, enum handoff change,
		       struct ferry_error *err)
{
	const enum handoff recorded = handoff_file_read(object, resource, NULL);
	json_auto struct json_object *record = NULL;

	if (recorded != HANDOFF_NONE && recorded != change)
		return 0;
	record = json_object_new_object();
	json_add_int(record, members[change], now_ms());
	return statefile_write_json(&record_files[object], resource, record, err);
}

void handoff_file_done(enum handoff_object object, const char *resource, enum handoff change)
{
	if (handoff_file_read(object, resource, NULL) != change)
		handoff_file_end(object, resource);
}

void handoff_file_end(enum handoff_object object, const char *resource)
{
	statefile_remove(&record_files[object], resource, NULL);
}

int handoff_file_lock(const char *resource, struct ferry_deadline deadline)
{
	int fd = statefile_lock(&lock_file, resource, LOCK_EX, deadline, NULL);

	return fd == -EWOULDBLOCK ? -ETIMEDOUT : fd;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The record that the source keeps of a migration, and its state machine. */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/util/error.h"
#include "lib/util/ids.h"
#include "lib/vm/domain/domlog.h"

enum migration_phase {
	/* No record. */
	MIGRATION_NONE,
	/* RAM is being sent. The guest runs on the source, unless the switchover went unnoticed. */
	MIGRATION_SENDING,
	/* Success, and the source's QEMU can never run: the handoff token may be written. */
	MIGRATION_SENT,
	/* The token is on disk, and entitles the target's copy to run. */
	MIGRATION_COMMITTED,
	/* Sent, but the disk could not follow: the copy is being migrated back. */
	MIGRATION_ROLLING_BACK,
	/* The guest is gone, but nothing proves that it has migrated: never write a token. */
	MIGRATION_IN_DOUBT,
	MIGRATION_STATES,
};

enum migration_event {
	/* All preconditions are met. */
	MIGRATION_EV_BEGIN,
	/* The migration failed or was cancelled, and the guest is proven to be on the source. */
	MIGRATION_EV_FAILED,
	/* libvirt reported success, or its files prove it, and the source's QEMU can never run. */
	MIGRATION_EV_SUCCEEDED,
	/* The token is written and flushed, or none is needed. */
	MIGRATION_EV_COMMITTED,
	/* The token is written locally, but did not reach the peer's disk. */
	MIGRATION_EV_NO_REPLICA,
	/* The guest is back on the source, running or held. */
	MIGRATION_EV_ROLLED_BACK,
	/* The record has no worker, or the worker does not know where the guest is. */
	MIGRATION_EV_WORKER_DIED,
	/* The guest has left completely, has returned or is lost, or it is too late for a token. */
	MIGRATION_EV_CLOSED,
	MIGRATION_EVENTS,
};

struct migration_record {
	enum migration_phase phase;
	char id[NONCE_SIZE];
	char domain[NAME_SIZE];
	char uuid[UUID_SIZE];
	char source[NAME_SIZE], target[NAME_SIZE];
	bool early; /* the disk may get a provisional token, which needs a confirmation */
	uint64_t epoch;
	/* The source instance's nonce; "" if it has none, or if a held guest is only relayed. */
	char nonce[NONCE_SIZE];
	pid_t source_pid; /* the process that runs the domain on the source; JSON: "qemu_pid" */
	uint64_t source_start_time; /* in clock ticks since boot; JSON: "qemu_start" */
	int64_t begun_ms; /* wall clock; informational */
	/* The worker, not the user, paused the guest to force convergence, or was about to. */
	bool paused;
	struct domlog_position log; /* the end of libvirt's domain log when the migration began */
};

/* Whether the guest has left for the target, so that the source's instance can never run. */
static inline bool migration_was_sent(const struct migration_record *record)
{
	return record->phase == MIGRATION_SENT || record->phase == MIGRATION_COMMITTED;
}

/* The next phase, or MIGRATION_STATES if EVENT is invalid in PHASE (a bug or an edited record). */
enum migration_phase migration_next(enum migration_phase phase, enum migration_event event);

/* The name under which PHASE is stored. */
const char *migration_phase_name(enum migration_phase phase);

/* Returns one line, which the caller frees. */
char *migration_to_json(const struct migration_record *record);

/* Leaves *RET_RECORD untouched on error. */
int migration_from_json(const char *text, size_t len, struct migration_record *ret_record,
			struct ferry_error *err);

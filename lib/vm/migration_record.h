/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The record of a move on its source, /var/lib/ferry/move/DOMAIN (JSON, replaced by rename): the
 * durable half of the move marker. Also the move's state machine.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/domain/domlog.h"
#include "lib/util/error.h"
#include "lib/util/ids.h"

enum migration_phase {
	MIGRATION_NONE, /* no record */
	MIGRATION_SENDING, /* RAM is being sent; the guest runs here, unless the switchover happened
			 unnoticed */
	MIGRATION_SENT, /* the migration succeeded and the source's QEMU is proved gone: may be
			 * certified
			 */
	MIGRATION_COMMITTED, /* the certificate is on the disk: it entitles the target's copy to run
			      */
	MIGRATION_ROLLING_BACK, /* sent, but the disk could not follow: the copy is being brought
				   back */
	MIGRATION_IN_DOUBT, /* nobody saw how SENDING ended, the guest is not here and nothing
			    proves that it has moved: never certify */
	MIGRATION_STATES,
};

enum migration_event {
	MIGRATION_EV_BEGIN, /* all checks that can refuse the move have passed */
	MIGRATION_EV_FAILED, /* the migrate call failed or was cancelled and the guest is proved
				here */
	MIGRATION_EV_SUCCEEDED, /* the migrate call succeeded, or libvirt's files prove that it
			      would have; and the source's QEMU is proved gone */
	MIGRATION_EV_COMMITTED, /* certificate written and flushed, or none is needed */
	MIGRATION_EV_NO_REPLICA, /* certificate written here, but the peer's disk did not follow */
	MIGRATION_EV_ROLLED_BACK, /* the copy is back here and runs or is held here */
	MIGRATION_EV_WORKER_DIED, /* found: a record without a mover, or one whose mover does not
			       know where the guest went */
	MIGRATION_EV_CLOSED, /* nothing of the guest is left here, or it is back; or it is too late
			    for a certificate */
	MIGRATION_EVENTS,
};

struct migration_record {
	enum migration_phase phase;
	char id[NONCE_SIZE];
	char domain[NAME_SIZE];
	char uuid[UUID_SIZE];
	char source[NAME_SIZE], target[NAME_SIZE];
	uint64_t epoch; /* the run that is being moved */
	char nonce[NONCE_SIZE]; /* of the source's copy; "": nothing to certify (no gate, or the
				   copy was passed on without having run) */
	pid_t qemu_pid; /* the source's QEMU and its start time in clock ticks since boot */
	uint64_t qemu_start;
	int64_t begun_ms; /* wall clock, for people */
	bool paused; /* the mover paused the guest, or was about to, to send the rest of its memory:
			the pause is not the user's */
	struct domlog_position log; /* where libvirt's log ended when the move began: later lines
				    are about this move */
};

/* The next phase, or MIGRATION_STATES where the event is impossible in this phase (a bug, or a
 * record that was tampered with): the caller refuses. */
enum migration_phase migration_next(enum migration_phase p, enum migration_event ev);
const char *migration_phase_name(enum migration_phase p);

char *migration_to_json(
	const struct migration_record *record); /* caller frees; NULL on no memory */
int migration_from_json(const char *text, size_t len, struct migration_record *ret_migration,
			struct ferry_error *err);

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The record of a move on its source, /var/lib/ferry/move/DOMAIN (JSON, replaced by rename): the
 * durable half of the move marker. Also the move's state machine.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/util/error.h"
#include "lib/domain/domlog.h"
#include "lib/util/ids.h"

enum move_phase {
	MOVE_NONE, /* no record */
	MOVE_SENDING, /* RAM is being sent; the guest runs here, unless the switchover happened
			 unnoticed */
	MOVE_SENT, /* the migration succeeded and the source's QEMU is proved gone: may be certified
		    */
	MOVE_CERTIFIED, /* the certificate is on the disk: it entitles the target's copy to run */
	MOVE_RETURNING, /* sent, but the disk could not follow: the copy is being brought back */
	MOVE_LOST_SIGHT, /* nobody saw how SENDING ended, the guest is not here and nothing proves
			    that it has moved: never certify */
	MOVE_STATES,
};

enum move_event {
	MOVE_EV_BEGIN, /* all checks that can refuse the move have passed */
	MOVE_EV_FAILED_HERE, /* the migrate call failed or was cancelled and the guest is proved
				here */
	MOVE_EV_SUCCEEDED, /* the migrate call succeeded, or libvirt's files prove that it would
			      have; and the source's QEMU is proved gone */
	MOVE_EV_CERTIFIED, /* certificate written and flushed, or none is needed */
	MOVE_EV_NO_REPLICA, /* certificate written here, but the peer's disk did not follow */
	MOVE_EV_RETURNED, /* the copy is back here and runs or is held here */
	MOVE_EV_MOVER_DIED, /* found: a record without a mover, or one whose mover does not know
			       where the guest went */
	MOVE_EV_SETTLED, /* nothing of the guest is left here, or it is back; or it is too late for
			    a certificate */
	MOVE_EVENTS,
};

struct move {
	enum move_phase phase;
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
	struct domlog_place log; /* where libvirt's log ended when the move began: later lines are
				    about this move */
};

/* The next phase, or MOVE_STATES where the event is impossible in this phase (a bug, or a record
 * that was tampered with): the caller refuses. */
enum move_phase move_next(enum move_phase p, enum move_event ev);
const char *move_phase_name(enum move_phase p);

char *move_to_json(const struct move *m); /* caller frees; NULL on no memory */
int move_from_json(const char *text, size_t len, struct move *ret_move, struct ferry_error *e);

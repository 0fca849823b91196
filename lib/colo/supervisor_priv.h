/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the supervisor's loop and its steps share. */
#pragma once

#include <qb/qbloop.h>

#include "lib/colo/replication.h"

struct supervisor {
	const struct colo_opts *opts;
	struct colo_opts session; /* the same, with the values that QEMU was given */
	struct colo_status status;
	struct colo_qemu qemu;
	struct colo_offer offer, peer_offer;

	/* Synchronization */
	struct ferry_deadline stalls_at, throttled_until, retry_at;
	uint64_t moved; /* bytes */
	int64_t retry_ms;
	unsigned int failures; /* since the goal was set */
	bool hung, failed; /* see colo_view.failed */

	/* The loop */
	qb_loop_t *loop;
	qb_loop_timer_handle timer;
	int pidfd;
	struct group *group;
	uint32_t peer_pid;
	bool peer_stopped;
	char *sent; /* the last message; NULL if it must be sent again */
	unsigned int undelivered;
	struct ferry_deadline missing_at, cib_poll_at, refresh_at, exit_at, record_at;
	uint64_t recorded; /* a hash of QEMU's PID and the disks that were last recorded for it */
	int score;
	char attribute[64];
	bool cluster_failed;
};

/*
 * A number that changes with the guest's UEFI variables; 0 if it has none. QEMU does not track
 * writes to flash, so only a synchronization brings them to the secondary, and no checkpoint does.
 */
uint64_t supervisor_nvram_stamp(const struct supervisor *sv);

/* Write the status, and send it to the peer if it has changed. */
void supervisor_publish(struct supervisor *sv);

/* Watch QEMU's process, and connect to its monitor unless that is done. */
int supervisor_attach(struct supervisor *sv, struct ferry_error *err);

/* Stop watching QEMU, which has exited. */
void supervisor_release(struct supervisor *sv);

void supervisor_set_phase(struct supervisor *sv, enum colo_phase phase, const char *reason);

/* Log PROBLEM unless it is known, and keep it for the status. */
void supervisor_set_problem(struct supervisor *sv, const char *problem);

/* Carry out any step but COLO_WAIT and COLO_EXIT. Returns the ms until the next one is due. */
int64_t supervisor_step(struct supervisor *sv, struct colo_decision decision);

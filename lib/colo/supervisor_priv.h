/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The supervisor's state. It is in a header so that tests can run single steps. */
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
	struct ferry_deadline missing_at, cib_poll_at, refresh_at, exit_at, record_at, filter_at;
	uint64_t recorded; /* a hash of QEMU's PID and the disks that were last recorded for it */
	int score;
	char attribute[64];
	bool cluster_failed;
};

/* Carry out any step but COLO_WAIT and COLO_EXIT. Returns the ms until the next one is due. */
int64_t supervisor_step(struct supervisor *sv, struct colo_decision decision);

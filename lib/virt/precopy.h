/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The pre-copy of a live migration: its progress as libvirt reports it, and what to do about a
 * guest that changes its memory faster than it can be sent.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "lib/util/error.h"

enum virt_convergence {
	VIRT_CONVERGE_NONE, /* nothing is done: the move is given up when its time is over */
	VIRT_CONVERGE_AUTO, /* QEMU slows the guest's CPUs down, step by step */
	VIRT_CONVERGE_PAUSE, /* the guest is paused while the rest is sent, see precopy_pause_now()
			      */
};

struct virt_progress {
	int64_t elapsed_ms, left_ms; /* since it began, and until it is given up */
	uint64_t total, processed, remaining; /* bytes of RAM */
	uint64_t dirty_rate, transfer_rate; /* bytes a second that the guest changes, and that are
				   sent; 0: not known yet */
	unsigned int iteration; /* 1: all memory is sent for the first time; each later one sends
				   what has changed meanwhile */
	unsigned int throttle; /* percentage by which QEMU slows the guest's CPUs down */
};

/* The present iteration, and how much it had to send when it was first seen. All zeros before the
 * first look. */
struct precopy_round {
	unsigned int iteration;
	uint64_t bytes;
};

#define PRECOPY_PAUSE_SHARE \
	3 /* pause only in the last third of the pre-copy's time, as the manual says */

/* To be called with every progress report. */
void precopy_update(struct precopy_round *r, const struct virt_progress *p);

/*
 * Whether to pause now a guest whose changes do not come to an end. SPAN_MS is all of the time that
 * the pre-copy has. Not before all memory was sent once, because until then the pre-copy may still
 * finish by itself. Nor if the rest, including what may have changed since the iteration began,
 * could not be sent in the time left: then the pause would be for nothing.
 */
bool precopy_pause_now(const struct precopy_round *r, const struct virt_progress *p,
		       int64_t span_ms);

/* The pre-copy's time is over: fill ERR with the facts and the cures. PAUSED: the guest was paused
 * for the rest. Returns -ETIMEDOUT. */
int precopy_timeout_error(const struct precopy_round *r, const struct virt_progress *p,
			  enum virt_convergence c, bool paused, struct ferry_error *err);

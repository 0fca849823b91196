/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Predicts what moving a guest would do, and why. Changes nothing. */
#pragma once

#include "lib/admin/status/state.h"
#include "lib/util/findings.h"

/* From good to bad. */
enum outcome {
	OUTCOME_LIVE,
	OUTCOME_CHECKPOINT,
	OUTCOME_REBOOT,
	OUTCOME_FAILS, /* Pacemaker would try, and an action would fail */
	OUTCOME_STOPS, /* the guest would run nowhere */
	OUTCOME_STAYS, /* Pacemaker would not move it there */
};

struct check_result {
	char source[NAME_SIZE], target[NAME_SIZE];
	enum outcome outcome;
	struct findings findings; /* each has a static word as its topic */
};

/*
 * Check a move of VIEW's guest to TARGET, or with NULL to any other node. An obstacle is
 * a finding. It is an error if TARGET is unknown, or if the guest is stopped or there already.
 */
int predict_move(const struct view *view, const char *target, struct ferry_deadline deadline,
		 struct check_result *ret_result, struct ferry_error *err);

enum acceptance {
	ACCEPTS_NOTHING,
	ACCEPTS_BOOT, /* it lacks something that the running domain has, such as a CPU feature */
	ACCEPTS_MEMORY,
};

/*
 * How TARGET could start VIEW's guest, whose domain is active on this node, after a stop. The
 * answer is ACCEPTS_NOTHING if a node does not answer, or if TARGET's disks may lack some of the
 * guest's data.
 */
enum acceptance predict_acceptance(const struct view *view, const struct guest_state *state,
				   const char *target, struct ferry_deadline deadline);

/* Returns a static word. */
const char *outcome_name(enum outcome outcome);

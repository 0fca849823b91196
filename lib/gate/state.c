/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The state machine of a gate device. */
/* Pure: no I/O, no clock. */
#include "lib/gate/state.h"

#include "lib/util/ocf.h"

/*
 * The columns are the goals: open, closed, absent.
 *
 * - A suspended closed gate can be resumed, because its table passes no I/O.
 * - A suspended open gate is never simply resumed. When closing, that would let its queued writes
 *   through; a closed table fails them instead. When opening, its table may be outdated.
 * - An inactive table is always dropped first: its content is unknown, and the next resume would
 *   activate it.
 * - A gate is closed before removal, so that it stays closed if it is in use and cannot be removed.
 */
static const enum gate_operation operations[GATE_STATES][3] = {
	[GATE_ABSENT] = { GATE_CREATE_CLOSED, GATE_CREATE_CLOSED, GATE_DONE },
	[GATE_CLOSED] = { GATE_LOAD_LINEAR, GATE_DONE, GATE_REMOVE },
	[GATE_OPEN] = { GATE_DONE, GATE_LOAD_ERROR, GATE_LOAD_ERROR },
	[GATE_CLOSED_SUSPENDED] = { GATE_RESUME, GATE_RESUME, GATE_RESUME },
	[GATE_OPEN_SUSPENDED] = { GATE_LOAD_LINEAR, GATE_LOAD_ERROR, GATE_LOAD_ERROR },
	[GATE_CLOSED_LOADED] = { GATE_CLEAR, GATE_CLEAR, GATE_CLEAR },
	[GATE_OPEN_LOADED] = { GATE_CLEAR, GATE_CLEAR, GATE_CLEAR },
	[GATE_FOREIGN] = { GATE_REFUSE, GATE_REFUSE, GATE_REFUSE },
};

enum gate_operation gate_next(enum gate_state state, enum gate_goal goal)
{
	if ((unsigned int)state >= GATE_STATES || (unsigned int)goal > GATE_WANT_ABSENT)
		return GATE_REFUSE;
	return operations[state][goal];
}

const char *gate_state_name(enum gate_state state)
{
	static const char *const names[GATE_STATES] = {
		[GATE_ABSENT] = "absent",
		[GATE_CLOSED] = "closed",
		[GATE_OPEN] = "open",
		[GATE_CLOSED_SUSPENDED] = "closed, suspended",
		[GATE_OPEN_SUSPENDED] = "open, suspended",
		[GATE_CLOSED_LOADED] = "closed, another table loaded",
		[GATE_OPEN_LOADED] = "open, another table loaded",
		[GATE_FOREIGN] = "foreign",
	};

	return (unsigned int)state < GATE_STATES ? names[state] : "unknown";
}

int gate_monitor_code(enum gate_state state)
{
	switch (state) {
	case GATE_OPEN:
		return OCF_SUCCESS;
	case GATE_ABSENT:
	case GATE_CLOSED:
	case GATE_CLOSED_SUSPENDED:
	case GATE_CLOSED_LOADED:
		return OCF_NOT_RUNNING;
	/* Neither stopped, since writes can pass, nor healthy, since a resume is pending. */
	case GATE_OPEN_LOADED:
	case GATE_OPEN_SUSPENDED:
	case GATE_FOREIGN:
	case GATE_STATES:
		break;
	}
	return OCF_ERR_GENERIC;
}

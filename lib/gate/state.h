/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The state machine of a gate device. An interrupted action can leave it in any state. */
#pragma once

enum gate_state {
	GATE_ABSENT,
	GATE_CLOSED, /* a single target that fails all I/O */
	GATE_OPEN, /* a single linear target onto the DRBD device, at offset 0 */
	GATE_CLOSED_SUSPENDED, /* interrupted between suspend and resume, or without a table */
	GATE_OPEN_SUSPENDED,
	GATE_CLOSED_LOADED, /* interrupted after loading an inactive table */
	GATE_OPEN_LOADED,
	GATE_FOREIGN, /* a device with the gate's name, but another UUID or target */
	GATE_STATES,
};

enum gate_operation {
	GATE_DONE,
	GATE_CREATE_CLOSED,
	GATE_LOAD_ERROR, /* load and activate a closed table */
	GATE_LOAD_LINEAR, /* load and activate a linear table; only on a Primary */
	GATE_CLEAR, /* drop the inactive table */
	GATE_RESUME, /* resume with the live table */
	GATE_REMOVE,
	GATE_REFUSE,
};

enum gate_goal { GATE_WANT_OPEN, GATE_WANT_CLOSED, GATE_WANT_ABSENT };

/* The next operation towards GOAL. The caller performs it, queries the state, and repeats. */
enum gate_operation gate_next(enum gate_state state, enum gate_goal goal);

const char *gate_state_name(enum gate_state state);

/*
 * The monitor's result: OCF_SUCCESS for GATE_OPEN, OCF_NOT_RUNNING if the gate certainly passes no
 * I/O, and OCF_ERR_GENERIC otherwise.
 */
int gate_monitor_code(enum gate_state state);

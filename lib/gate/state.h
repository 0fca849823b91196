/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The state of a volume's gate in device-mapper, and the next step to open or close it. A crash can
 * leave any of these behind; the table says how each is brought to the wanted end.
 */
#pragma once

#include <stdbool.h>

enum gate_state {
	GATE_ABSENT, /* no such device */
	GATE_CLOSED, /* one `error` target over the whole length, not suspended */
	GATE_OPEN, /* one `linear` target onto the right device at offset 0, not suspended */
	GATE_CLOSED_SUSPENDED, /* a crash between suspend and resume */
	GATE_OPEN_SUSPENDED,
	GATE_CLOSED_LOADED, /* live table closed, an inactive table loaded (a crash before resume)
			     */
	GATE_OPEN_LOADED,
	GATE_FOREIGN, /* the name is in use by something that is not ours (wrong dm UUID or target)
		       */
	GATE_STATES,
};

enum gate_step {
	GATE_DONE, /* the goal is reached */
	GATE_CREATE_CLOSED, /* create the device with an `error` table */
	GATE_LOAD_ERROR, /* load an `error` table into the inactive slot */
	GATE_LOAD_LINEAR, /* load a `linear` table (only on a Primary, size checked) */
	GATE_CLEAR, /* drop a loaded, inactive table */
	GATE_SWAP, /* flushing suspend if live, then resume: the loaded table becomes the live one
		    */
	GATE_RESUME, /* resume as it is */
	GATE_REMOVE,
	GATE_REFUSE, /* not ours: report it */
};

enum gate_goal { GATE_WANT_OPEN, GATE_WANT_CLOSED, GATE_WANT_ABSENT };

/* The next step from state S towards GOAL. After GATE_LOAD_x the caller does GATE_SWAP without
 * asking again; after every other step it reads the device's state again and calls this again. */
enum gate_step gate_next(enum gate_state s, enum gate_goal goal);
const char *gate_state_name(enum gate_state s);

/* Exit code of the gate's monitor: 0 (running) only for OPEN; 7 if the gate certainly lets nothing
 * through (absent, or a live `error` table); 1 for FOREIGN, and for an open device that is
 * suspended or has another table waiting, because that is neither open nor closed. */
int gate_monitor_code(enum gate_state s);

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* State tables of the transfer protocol. */
/* Pure: no I/O, no clock. */
#include "lib/transfer/state.h"

#include <glib.h>

/*
 * Not listed: CANCEL and REFUSED close the connection in any state, and ALIVE is ignored in any
 * state after the handshake.
 */
struct transition {
	int from, frame, to;
};

static const struct transition receiver[] = {
	{ RECEIVER_NEW, FRAME_HELLO, RECEIVER_IDLE },
	{ RECEIVER_IDLE, FRAME_PUT, RECEIVER_RECEIVING },
	{ RECEIVER_IDLE, FRAME_FILE, RECEIVER_RECEIVING },
	{ RECEIVER_IDLE, FRAME_JOIN, RECEIVER_JOINED },
	{ RECEIVER_IDLE, FRAME_GET, RECEIVER_SENDING },
	{ RECEIVER_RECEIVING, FRAME_ASK, RECEIVER_RECEIVING },
	{ RECEIVER_RECEIVING, FRAME_DATA, RECEIVER_RECEIVING },
	{ RECEIVER_RECEIVING, FRAME_ZERO, RECEIVER_RECEIVING },
	{ RECEIVER_RECEIVING, FRAME_FLUSH, RECEIVER_FLUSHED },
	{ RECEIVER_JOINED, FRAME_ASK, RECEIVER_JOINED },
	{ RECEIVER_JOINED, FRAME_DATA, RECEIVER_JOINED },
	{ RECEIVER_JOINED, FRAME_ZERO, RECEIVER_JOINED },
	{ RECEIVER_JOINED, FRAME_FLUSH, RECEIVER_IDLE },
	{ RECEIVER_FLUSHED, FRAME_FINISH, RECEIVER_IDLE },
	{ RECEIVER_SENDING, FRAME_DONE, RECEIVER_IDLE },
};

static const struct transition sender[] = {
	{ SENDER_IDLE, FRAME_PUT, SENDER_OFFERED },
	{ SENDER_IDLE, FRAME_JOIN, SENDER_OFFERED },
	{ SENDER_IDLE, FRAME_FILE, SENDER_SENDING },
	{ SENDER_OFFERED, FRAME_READY, SENDER_SENDING },
	{ SENDER_SENDING, FRAME_ASK, SENDER_QUERYING },
	{ SENDER_SENDING, FRAME_DATA, SENDER_SENDING },
	{ SENDER_SENDING, FRAME_ZERO, SENDER_SENDING },
	{ SENDER_SENDING, FRAME_FLUSH, SENDER_FLUSHING },
	{ SENDER_QUERYING, FRAME_HAVE, SENDER_SENDING },
	{ SENDER_FLUSHING, FRAME_FLUSHED, SENDER_FLUSHED },
	{ SENDER_FLUSHED, FRAME_FINISH, SENDER_FINISHING },
	{ SENDER_FLUSHED, FRAME_JOIN, SENDER_OFFERED },
	{ SENDER_FINISHING, FRAME_DONE, SENDER_IDLE },
};

static int next_state(const struct transition *row, size_t n, int state, int type, int idle,
		      int closed)
{
	if (state < 0 || state >= closed)
		return -1;
	if (type == FRAME_CANCEL || type == FRAME_REFUSED)
		return closed;
	if (type == FRAME_ALIVE && state >= idle)
		return state;
	for (; n > 0; n--, row++)
		if (row->from == state && row->frame == type)
			return row->to;
	return -1;
}

int receiver_next(int state, int type)
{
	return next_state(receiver, G_N_ELEMENTS(receiver), state, type, RECEIVER_IDLE,
			  RECEIVER_CLOSED);
}

int sender_next(int state, int type)
{
	return next_state(sender, G_N_ELEMENTS(sender), state, type, SENDER_IDLE, SENDER_CLOSED);
}

const char *receiver_name(int state)
{
	static const char *const names[RECEIVER_STATES] = { "new",    "idle",	 "receiving",
							    "joined", "flushed", "sending",
							    "closed" };

	return state >= 0 && state < RECEIVER_STATES ? names[state] : "?";
}

const char *sender_name(int state)
{
	static const char *const names[SENDER_STATES] = { "idle",      "offered",  "sending",
							  "querying",  "flushing", "flushed",
							  "finishing", "closed" };

	return state >= 0 && state < SENDER_STATES ? names[state] : "?";
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The receiver's and the sender's state machine for one connection. The events are frames, in
 * either direction. doc/reference/transfer-states.dot is generated from the tables.
 */
#pragma once

#include "lib/transfer/frame.h"

enum receiver_state {
	RECEIVER_NEW, /* before the handshake */
	RECEIVER_IDLE, /* between requests */
	RECEIVER_RECEIVING, /* after PUT, or after FILE in reply to GET */
	RECEIVER_JOINED, /* receiving chunks for another connection's PUT */
	RECEIVER_FLUSHED, /* this connection's chunks are on disk */
	RECEIVER_SENDING, /* serving GET: see enum sender_state */
	RECEIVER_CLOSED,
	RECEIVER_STATES
};

enum sender_state {
	SENDER_IDLE,
	SENDER_OFFERED, /* PUT or JOIN was sent */
	SENDER_SENDING,
	SENDER_QUERYING, /* waiting for HAVE */
	SENDER_FLUSHING,
	SENDER_FLUSHED,
	SENDER_FINISHING,
	SENDER_CLOSED,
	SENDER_STATES
};

/* The state after frame TYPE; -1 if it is not allowed in STATE. */
int receiver_next(int state, int type);
int sender_next(int state, int type);

const char *receiver_name(int state);
const char *sender_name(int state);

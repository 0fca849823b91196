/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which frame may come when on one connection of a transfer: two state tables, for the receiver and
 * for the sender. The events are the frames, whichever end sends them. doc/transfer-states.dot is
 * printed from them.
 */
#pragma once

#include <stddef.h>

#include "lib/transfer/frame.h"

enum receiver_state {
	RECEIVER_NEW, /* nothing was sent yet */
	RECEIVER_IDLE, /* the handshake is done */
	RECEIVER_TAKING, /* a file arrives: after PUT, or after FILE in answer to GET */
	RECEIVER_SHARING, /* a part arrives of a file whose PUT was on another connection */
	RECEIVER_FLUSHED, /* everything from this connection is on the disk */
	RECEIVER_GIVING, /* the roles are swapped: see the sender's states */
	RECEIVER_OVER,
	RECEIVER_STATES
};

enum sender_state {
	SENDER_IDLE,
	SENDER_OFFERED, /* PUT or JOIN was sent */
	SENDER_SENDING,
	SENDER_ASKING, /* waits to hear what the receiver already has */
	SENDER_FLUSHING,
	SENDER_FLUSHED,
	SENDER_FINISHING,
	SENDER_OVER,
	SENDER_STATES
};

/* The state after frame TYPE; -1 if it is not allowed in STATE. */
int receiver_next(int state, int type);
int sender_next(int state, int type);

const char *receiver_name(int state);
const char *sender_name(int state);

/* Both as a graph for dot(1), with a NUL; returns its length, as snprintf() does. */
size_t transfer_states_dot(char *buf, size_t size);

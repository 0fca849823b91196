/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
#include "lib/transfer/state.h"

#include <stdio.h>

/* FRAME leads from FROM to TO. CANCEL and REFUSED may come at any time, and end the connection;
 * ALIVE may come after the handshake, and changes nothing. */
struct step {
	int from, frame, to;
};

static const struct step receiver[] = {
	{ RECEIVER_NEW, FRAME_HELLO, RECEIVER_IDLE },
	{ RECEIVER_IDLE, FRAME_PUT, RECEIVER_TAKING },
	{ RECEIVER_IDLE, FRAME_FILE, RECEIVER_TAKING },
	{ RECEIVER_IDLE, FRAME_JOIN, RECEIVER_SHARING },
	{ RECEIVER_IDLE, FRAME_GET, RECEIVER_GIVING },
	{ RECEIVER_IDLE, FRAME_LIST, RECEIVER_IDLE },
	{ RECEIVER_TAKING, FRAME_ASK, RECEIVER_TAKING },
	{ RECEIVER_TAKING, FRAME_DATA, RECEIVER_TAKING },
	{ RECEIVER_TAKING, FRAME_ZERO, RECEIVER_TAKING },
	{ RECEIVER_TAKING, FRAME_FLUSH, RECEIVER_FLUSHED },
	{ RECEIVER_SHARING, FRAME_ASK, RECEIVER_SHARING },
	{ RECEIVER_SHARING, FRAME_DATA, RECEIVER_SHARING },
	{ RECEIVER_SHARING, FRAME_ZERO, RECEIVER_SHARING },
	{ RECEIVER_SHARING, FRAME_FLUSH, RECEIVER_IDLE },
	{ RECEIVER_FLUSHED, FRAME_FINISH, RECEIVER_IDLE },
	{ RECEIVER_GIVING, FRAME_DONE, RECEIVER_IDLE },
};

static const struct step sender[] = {
	{ SENDER_IDLE, FRAME_PUT, SENDER_OFFERED },
	{ SENDER_IDLE, FRAME_JOIN, SENDER_OFFERED },
	{ SENDER_IDLE, FRAME_FILE, SENDER_SENDING },
	{ SENDER_OFFERED, FRAME_READY, SENDER_SENDING },
	{ SENDER_SENDING, FRAME_ASK, SENDER_ASKING },
	{ SENDER_SENDING, FRAME_DATA, SENDER_SENDING },
	{ SENDER_SENDING, FRAME_ZERO, SENDER_SENDING },
	{ SENDER_SENDING, FRAME_FLUSH, SENDER_FLUSHING },
	{ SENDER_ASKING, FRAME_HAVE, SENDER_SENDING },
	{ SENDER_FLUSHING, FRAME_FLUSHED, SENDER_FLUSHED },
	{ SENDER_FLUSHED, FRAME_FINISH, SENDER_FINISHING },
	{ SENDER_FLUSHED, FRAME_JOIN, SENDER_OFFERED },
	{ SENDER_FINISHING, FRAME_DONE, SENDER_IDLE },
};

#define COUNT(a) (sizeof(a) / sizeof *(a))

static int next(const struct step *s, size_t n, int state, int type, int first, int over)
{
	if (state < 0 || state >= over)
		return -1;
	if (type == FRAME_CANCEL || type == FRAME_REFUSED)
		return over;
	if (type == FRAME_ALIVE && state >= first)
		return state;
	for (; n > 0; n--, s++)
		if (s->from == state && s->frame == type)
			return s->to;
	return -1;
}

int receiver_next(int state, int type)
{
	return next(receiver, COUNT(receiver), state, type, RECEIVER_IDLE, RECEIVER_OVER);
}

int sender_next(int state, int type)
{
	return next(sender, COUNT(sender), state, type, SENDER_IDLE, SENDER_OVER);
}

const char *receiver_name(int state)
{
	static const char *const names[RECEIVER_STATES] = { "new",     "idle",	  "taking",
							    "sharing", "flushed", "giving",
							    "over" };

	return state >= 0 && state < RECEIVER_STATES ? names[state] : "?";
}

const char *sender_name(int state)
{
	static const char *const names[SENDER_STATES] = { "idle",      "offered",  "sending",
							  "asking",    "flushing", "flushed",
							  "finishing", "over" };

	return state >= 0 && state < SENDER_STATES ? names[state] : "?";
}

/* ---- the graph ---- */

struct text {
	char *buf;
	size_t size, len;
};

static void __attribute__((format(printf, 2, 3))) add(struct text *t, const char *fmt, ...)
{
	va_list ap;
	int n;

	va_start(ap, fmt);
	n = vsnprintf(t->len < t->size ? t->buf + t->len : NULL,
		      t->len < t->size ? t->size - t->len : 0, fmt, ap);
	va_end(ap);
	t->len += n > 0 ? (size_t)n : 0;
}

static void graph(struct text *t, const char *who, const struct step *s, size_t n,
		  const char *(*name)(int))
{
	add(t, "\tsubgraph cluster_%s {\n\t\tlabel = \"%s\";\n", who, who);
	for (; n > 0; n--, s++)
		add(t, "\t\t%s_%s -> %s_%s [label = \"%s\"];\n", who, name(s->from), who,
		    name(s->to), frame_name(s->frame));
	add(t, "\t}\n");
}

size_t transfer_states_dot(char *buf, size_t size)
{
	struct text t = { buf, size, 0 };

	add(&t, "// Printed from lib/transfer/state.c, which a test compares with this. "
		"CANCEL and REFUSED end every state.\n");
	add(&t, "digraph transfer {\n");
	graph(&t, "receiver", receiver, COUNT(receiver), receiver_name);
	graph(&t, "sender", sender, COUNT(sender), sender_name);
	add(&t, "}\n");
	return t.len;
}

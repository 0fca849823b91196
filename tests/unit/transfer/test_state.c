/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Both tables of a transfer, cell by cell, against the same said once more as a grid; and the
 * drawing in doc/. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/transfer/state.h"

/* Columns: HELLO WELCOME REFUSED CANCEL, ALIVE PUT READY JOIN, ASK HAVE DATA ZERO, FLUSH FLUSHED
 * FINISH DONE, GET FILE LIST ENTRY. */
static const char *const receiver[RECEIVER_STATES] = {
	[RECEIVER_NEW] = "i.oo .... .... .... ....",
	[RECEIVER_IDLE] = "..oo it.s .... .... gti.",
	[RECEIVER_TAKING] = "..oo t... t.tt f... ....",
	[RECEIVER_SHARING] = "..oo s... s.ss i... ....",
	[RECEIVER_FLUSHED] = "..oo f... .... ..i. ....",
	[RECEIVER_GIVING] = "..oo g... .... ...i ....",
	[RECEIVER_OVER] = ".... .... .... .... ....",
};
static const char receiver_letters[] = "nitsfgo";

static const char *const sender[SENDER_STATES] = {
	[SENDER_IDLE] = "..xx io.o .... .... .s..",
	[SENDER_OFFERED] = "..xx o.s. .... .... ....",
	[SENDER_SENDING] = "..xx s... a.ss f... ....",
	[SENDER_ASKING] = "..xx a... .s.. .... ....",
	[SENDER_FLUSHING] = "..xx f... .... .F.. ....",
	[SENDER_FLUSHED] = "..xx F..o .... ..n. ....",
	[SENDER_FINISHING] = "..xx n... .... ...i ....",
	[SENDER_OVER] = ".... .... .... .... ....",
};
static const char sender_letters[] = "iosafFnx";

static void walk(const char *const *grid, int states, const char *letters, int (*next)(int, int),
		 const char *(*name)(int))
{
	for (int state = 0; state < states; state++)
		for (int type = 1; type < FRAME_TYPES; type++) {
			int column = type - 1, to = next(state, type);
			char want = grid[state][column + column / 4],
			     got = to < 0 ? '.' : letters[to];

			if (got != want)
				fail_msg("%s in \"%s\" leads to '%c', not '%c'", frame_name(type),
					 name(state), got, want);
		}
	for (int type = -1; type <= FRAME_TYPES; type += FRAME_TYPES + 1)
		for (int state = -1; state <= states; state++)
			assert_int_equal(next(state, type), -1);
	assert_int_equal(next(-1, FRAME_CANCEL), -1);
	assert_int_equal(next(states, FRAME_CANCEL), -1);
}

static void test_receiver(void **state)
{
	(void)state;
	walk(receiver, RECEIVER_STATES, receiver_letters, receiver_next, receiver_name);
}

static void test_sender(void **state)
{
	(void)state;
	walk(sender, SENDER_STATES, sender_letters, sender_next, sender_name);
}

/* FERRY_WRITE_DOT=1 writes it anew. */
static void test_drawing(void **state)
{
	char path[4096], now[8192], there[8192] = "";
	size_t len = transfer_states_dot(now, sizeof now), got;
	FILE *f;

	(void)state;
	assert_true(len < sizeof now);
	assert_true(transfer_states_dot(there, 10) == len);
	snprintf(path, sizeof path, "%s/doc/transfer-states.dot",
		 getenv("FERRY_SRCDIR") ? getenv("FERRY_SRCDIR") : ".");
	if (getenv("FERRY_WRITE_DOT")) {
		f = fopen(path, "w");
		assert_non_null(f);
		fputs(now, f);
		fclose(f);
	}
	f = fopen(path, "r");
	assert_non_null(f);
	got = fread(there, 1, sizeof there - 1, f);
	there[got] = '\0';
	fclose(f);
	assert_string_equal(there, now);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_receiver),
		cmocka_unit_test(test_sender),
		cmocka_unit_test(test_drawing),
	};

	return cmocka_run_group_tests_name("transfer_state", tests, NULL, NULL);
}

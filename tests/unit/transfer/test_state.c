/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Compares both state tables with an independent grid, and with doc/reference/transfer-states.dot.
 */
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/transfer/state.h"

/*
 * Columns: HELLO WELCOME REFUSED CANCEL, ALIVE PUT READY JOIN, ASK HAVE DATA ZERO, FLUSH FLUSHED
 * FINISH DONE, GET FILE.
 */
static const char *const receiver[RECEIVER_STATES] = {
	[RECEIVER_NEW] = "i.xx .... .... .... ..",
	[RECEIVER_IDLE] = "..xx ir.j .... .... sr",
	[RECEIVER_RECEIVING] = "..xx r... r.rr f... ..",
	[RECEIVER_JOINED] = "..xx j... j.jj i... ..",
	[RECEIVER_FLUSHED] = "..xx f... .... ..i. ..",
	[RECEIVER_SENDING] = "..xx s... .... ...i ..",
	[RECEIVER_CLOSED] = ".... .... .... .... ..",
};
static const char receiver_letters[] = "nirjfsx";

static const char *const sender[SENDER_STATES] = {
	[SENDER_IDLE] = "..xx io.o .... .... .s",      [SENDER_OFFERED] = "..xx o.s. .... .... ..",
	[SENDER_SENDING] = "..xx s... q.ss f... ..",   [SENDER_QUERYING] = "..xx q... .s.. .... ..",
	[SENDER_FLUSHING] = "..xx f... .... .F.. ..",  [SENDER_FLUSHED] = "..xx F..o .... ..n. ..",
	[SENDER_FINISHING] = "..xx n... .... ...i ..", [SENDER_CLOSED] = ".... .... .... .... ..",
};
static const char sender_letters[] = "iosqfFnx";

static void assert_matches_grid(const char *const *grid, int states, const char *letters,
				int (*next)(int, int), const char *(*name)(int))
{
	for (int state = 0; state < states; state++)
		for (int type = 1; type < FRAME_TYPES; type++) {
			int column = type - 1, to = next(state, type);
			char expected = grid[state][column + column / 4],
			     got = to < 0 ? '.' : letters[to];

			if (got != expected)
				fail_msg("%s in \"%s\" leads to '%c', not '%c'", frame_name(type),
					 name(state), got, expected);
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
	assert_matches_grid(receiver, RECEIVER_STATES, receiver_letters, receiver_next,
			    receiver_name);
}

static void test_sender(void **state)
{
	(void)state;
	assert_matches_grid(sender, SENDER_STATES, sender_letters, sender_next, sender_name);
}

static void append_graph(GString *text, const char *role, int states, int (*next)(int, int),
			 const char *(*name)(int))
{
	g_string_append_printf(text, "\tsubgraph cluster_%s {\n\t\tlabel = \"%s\";\n", role, role);
	for (int state = 0; state < states; state++)
		for (int type = 1; type < FRAME_TYPES; type++) {
			const int to = next(state, type);

			if (to < 0 || type == FRAME_CANCEL || type == FRAME_REFUSED ||
			    type == FRAME_ALIVE)
				continue;
			g_string_append_printf(text, "\t\t%s_%s -> %s_%s [label = \"%s\"];\n", role,
					       name(state), role, name(to), frame_name(type));
		}
	g_string_append(text, "\t}\n");
}

/* Set FERRY_WRITE_DOT=1 to regenerate the file. */
static void test_dot_file(void **state)
{
	const char *top = getenv("FERRY_SRCDIR") ? getenv("FERRY_SRCDIR") : ".";
	g_autofree char *path = g_build_filename(top, "doc/reference/transfer-states.dot", NULL);
	g_autofree char *committed = NULL;
	g_autoptr(GString) text = g_string_new("// Generated from lib/transfer/state.c. ");

	(void)state;
	g_string_append(text, "CANCEL and REFUSED end every state.\ndigraph transfer {\n");
	append_graph(text, "receiver", RECEIVER_STATES, receiver_next, receiver_name);
	append_graph(text, "sender", SENDER_STATES, sender_next, sender_name);
	g_string_append(text, "}\n");
	if (getenv("FERRY_WRITE_DOT"))
		assert_true(g_file_set_contents(path, text->str, -1, NULL));
	assert_true(g_file_get_contents(path, &committed, NULL, NULL));
	assert_string_equal(committed, text->str);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_receiver),
		cmocka_unit_test(test_sender),
		cmocka_unit_test(test_dot_file),
	};

	return cmocka_run_group_tests_name("transfer_state", tests, NULL, NULL);
}

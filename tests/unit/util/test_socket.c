/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Access to the sockets of a process, here the test's own. */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/util/cleanup.h"
#include "lib/util/deadline.h"
#include "lib/util/socket.h"

#define TIMEOUT_MS 12345

static int get_option(int fd, int level, int name)
{
	socklen_t len = sizeof(int);
	int value = 0;

	assert_int_equal(getsockopt(fd, level, name, &value, &len), 0);
	return value;
}

static void note_timeout(int fd, void *arg)
{
	if (get_option(fd, SOL_SOCKET, SO_PROTOCOL) == IPPROTO_TCP)
		*(int *)arg += get_option(fd, IPPROTO_TCP, TCP_USER_TIMEOUT) == TIMEOUT_MS;
}

static void test_each_socket_is_visited_once(void **state)
{
	ferry_autoclose int fd = socket(AF_INET, SOCK_STREAM, 0), copy = dup(fd);
	int count = 0;

	socket_set_timeout(fd, TIMEOUT_MS);
	assert_int_equal(socket_for_each(getpid(), note_timeout, &count, NULL), 0);
	assert_int_equal(count, 1);
}

/* Returns a connection to 127.0.0.HOST, whose listener lasts until the test exits. */
static int connect_to(unsigned int host)
{
	struct sockaddr_in address = { AF_INET, .sin_addr = { htonl(0x7f000000 + host) } };
	const int listener = socket(AF_INET, SOCK_STREAM, 0), fd = socket(AF_INET, SOCK_STREAM, 0);
	socklen_t len = sizeof address;

	assert_int_equal(bind(listener, (struct sockaddr *)&address, len), 0);
	assert_int_equal(listen(listener, 1), 0);
	assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &len), 0);
	assert_int_equal(connect(fd, (struct sockaddr *)&address, len), 0);
	return fd;
}

static void test_only_new_connections_to_the_host_are_guarded(void **state)
{
	const struct ferry_deadline deadline = deadline_in(60000);
	ferry_autoclose int old = connect_to(2), other = -1, new = -1;
	struct socket_guard *guard = NULL;

	assert_int_equal(socket_guard_start(getpid(), "127.0.0.2", TIMEOUT_MS, &guard, NULL), 0);
	other = connect_to(3);
	new = connect_to(2);
	while (!get_option(new, SOL_SOCKET, SO_KEEPALIVE))
		assert_true(deadline_retry(deadline, 10));
	socket_guard_stop(guard);
	assert_int_equal(get_option(new, IPPROTO_TCP, TCP_USER_TIMEOUT), TIMEOUT_MS);
	assert_int_equal(get_option(old, IPPROTO_TCP, TCP_USER_TIMEOUT), 0);
	assert_int_equal(get_option(other, IPPROTO_TCP, TCP_USER_TIMEOUT), 0);
}

static void test_process_is_gone(void **state)
{
	struct socket_guard *guard = NULL;

	assert_int_equal(socket_guard_start(INT32_MAX, "127.0.0.1", TIMEOUT_MS, &guard, NULL),
			 -ESRCH);
	assert_null(guard);
	assert_int_equal(socket_for_each(INT32_MAX, note_timeout, NULL, NULL), -ESRCH);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_each_socket_is_visited_once),
		cmocka_unit_test(test_only_new_connections_to_the_host_are_guarded),
		cmocka_unit_test(test_process_is_gone),
	};

	return cmocka_run_group_tests_name("socket", tests, NULL, NULL);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Timeouts for TCP connections, and access to the sockets of other processes. */
#include "lib/util/socket.h"

#include <dirent.h>
#include <errno.h>
#include <glib.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/util/address.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/proc.h"

#define PROBE_INTERVAL_S 5
#define SCAN_INTERVAL_MS 1000

struct socket_guard {
	pid_t pid;
	int pidfd;
	int stop_fd; /* an eventfd */
	int64_t timeout_ms;
	struct addrinfo *addresses;
	GHashTable *earlier; /* the result of list_sockets() at the start */
	GThread *thread;
};

void socket_set_timeout(int fd, int64_t timeout_ms)
{
	const int on = 1, interval = PROBE_INTERVAL_S;
	const unsigned int timeout = (unsigned int)timeout_ms;

	/* The user timeout takes the place of TCP_KEEPCNT. */
	setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout, sizeof timeout);
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &interval, sizeof interval);
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval, sizeof interval);
	setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
}

/*
 * Returns a table from the names of the process's sockets in /proc, which contain their inode
 * numbers, to their descriptors. Other files are not examined, since their storage may hang.
 */
static GHashTable *list_sockets(pid_t pid)
{
	GHashTable *sockets = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
	g_autofree char *path = g_strdup_printf("/proc/%d/fd", (int)pid);
	ferry_autoclosedir DIR *dir = opendir(path);
	const struct dirent *entry;

	while (dir && (entry = readdir(dir))) {
		char name[32] = "";

		if (readlinkat(dirfd(dir), entry->d_name, name, sizeof name - 1) > 0 &&
		    g_str_has_prefix(name, "socket:"))
			g_hash_table_insert(sockets, g_strdup(name),
					    GINT_TO_POINTER(atoi(entry->d_name)));
	}
	return sockets;
}

/* As socket_for_each(), but not for those in SKIPPED, a result of list_sockets() or NULL. */
static int visit_sockets(pid_t pid, int pidfd, GHashTable *skipped, socket_fn fn, void *arg,
			 struct ferry_error *err)
{
	g_autoptr(GHashTable) sockets = list_sockets(pid);
	GHashTableIter iter;
	void *name, *number;

	g_hash_table_iter_init(&iter, sockets);
	while (g_hash_table_iter_next(&iter, &name, &number)) {
		ferry_autoclose int fd = -1;

		if (skipped && g_hash_table_contains(skipped, name))
			continue;
		fd = (int)syscall(SYS_pidfd_getfd, pidfd, GPOINTER_TO_INT(number), 0);
		if (fd >= 0)
			fn(fd, arg);
		else if (errno != EBADF && errno != ESRCH)
			return error_errno(err, errno, "cannot reach the sockets of process %d",
					   (int)pid);
	}
	return 0;
}

int socket_for_each(pid_t pid, socket_fn fn, void *arg, struct ferry_error *err)
{
	ferry_autoclose int pidfd = proc_open(pid);

	if (pidfd < 0)
		return error_errno(err, -pidfd, "cannot open process %d", (int)pid);
	return visit_sockets(pid, pidfd, NULL, fn, arg, err);
}

static bool is_connected_to(int fd, const struct addrinfo *addresses)
{
	struct sockaddr_storage storage = { 0 };
	struct sockaddr *peer = (struct sockaddr *)&storage;
	socklen_t len = sizeof storage;

	if (getpeername(fd, peer, &len) < 0)
		return false;
	for (const struct addrinfo *a = addresses; a; a = a->ai_next)
		if (address_in_network(peer, a->ai_family, address_bytes(a->ai_addr),
				       a->ai_family == AF_INET ? 32 : 128))
			return true;
	return false;
}

static void apply_timeout(int fd, void *arg)
{
	const struct socket_guard *guard = arg;
	socklen_t len = sizeof(unsigned int);
	unsigned int timeout = 0;

	getsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout, &len);
	if (timeout == 0 && is_connected_to(fd, guard->addresses))
		socket_set_timeout(fd, guard->timeout_ms);
}

static void *run_guard(void *arg)
{
	struct socket_guard *guard = arg;
	struct pollfd stop = { .fd = guard->stop_fd, .events = POLLIN };
	int r = 0;

	while (r == 0 && poll(&stop, 1, SCAN_INTERVAL_MS) <= 0)
		r = call_or_warn(visit_sockets, guard->pid, guard->pidfd, guard->earlier,
				 apply_timeout, guard);
	return NULL;
}

static int set_up_guard(struct socket_guard *guard, const char *host, struct ferry_error *err)
{
	const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
	const int r = getaddrinfo(host, NULL, &hints, &guard->addresses);

	if (r != 0)
		return error_fail(err, EHOSTUNREACH, "cannot resolve '%s': %s", host,
				  gai_strerror(r));
	guard->pidfd = proc_open(guard->pid);
	if (guard->pidfd < 0)
		return error_errno(err, -guard->pidfd, "cannot open process %d", (int)guard->pid);
	guard->stop_fd = eventfd(0, EFD_CLOEXEC);
	if (guard->stop_fd < 0)
		return error_errno(err, errno, "eventfd");
	guard->thread = g_thread_try_new(NULL, run_guard, guard, NULL);
	if (!guard->thread)
		return error_fail(err, EAGAIN, "cannot start a thread");
	return 0;
}

int socket_guard_start(pid_t pid, const char *host, int64_t timeout_ms,
		       struct socket_guard **ret_guard, struct ferry_error *err)
{
	struct socket_guard *guard = g_new(struct socket_guard, 1);
	int r;

	*guard = (struct socket_guard){ .pid = pid,
					.pidfd = -1,
					.stop_fd = -1,
					.timeout_ms = timeout_ms,
					.earlier = list_sockets(pid) };
	r = set_up_guard(guard, host, err);
	if (r < 0) {
		socket_guard_stop(guard);
		return r;
	}
	*ret_guard = guard;
	return 0;
}

void socket_guard_stop(struct socket_guard *guard)
{
	if (!guard)
		return;
	if (guard->thread) {
		eventfd_write(guard->stop_fd, 1);
		g_thread_join(guard->thread);
	}
	cleanup_close(&guard->pidfd);
	cleanup_close(&guard->stop_fd);
	g_clear_pointer(&guard->addresses, freeaddrinfo);
	g_hash_table_unref(guard->earlier);
	g_free(guard);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Ends the kernel's calls of the fence-peer handler before a resource is taken down.
 *
 * When a Primary loses its peer, DRBD calls the handler from a kernel thread of its own, for which
 * "down" does not wait. If DRBD 8.4 gets an answer for a resource that is down, the kernel panics.
 * A handler that is killed has given no answer. Source: conn_try_outdate_peer() in Linux's
 * drivers/block/drbd/drbd_nl.c.
 */
#include <errno.h>
#include <glib.h>
#include <signal.h>
#include <string.h>

#include "lib/drbd/drbd.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/proc.h"

#define KTHREADD_PID 2
#define THREAD_NAME "drbd_async_h\n"
#define FILE_MAX 65536
#define POLL_MS 20

static pid_t get_parent(pid_t pid)
{
	g_autofree char *status = io_try_read(FILE_MAX, "/proc/%d/status", (int)pid);

	return (pid_t)proc_parse_field(status, "\nPPid:");
}

static bool has_name(pid_t pid, const char *prefix)
{
	g_autofree char *name = io_try_read(FILE_MAX, "/proc/%d/comm", (int)pid);

	return name && g_str_has_prefix(name, prefix);
}

/* If PID runs "PROGRAM VERB OBJECT", returns OBJECT, which the caller frees; else NULL. */
static char *get_object(pid_t pid, const char *verb)
{
	g_autofree char *path = g_strdup_printf("/proc/%d/cmdline", (int)pid), *args = NULL;
	const char *command, *object;
	gsize size;

	if (!g_file_get_contents(path, &args, &size, NULL))
		return NULL;
	command = args + strlen(args) + 1;
	if (command >= args + size || strcmp(command, verb) != 0)
		return NULL;
	object = command + strlen(command) + 1;
	return object < args + size ? g_strdup(object) : NULL;
}

/* The kernel calls the handler of a promotion from the process that asks for it. */
static bool is_promotion(pid_t pid)
{
	g_autofree char *minor = has_name(pid, "drbdsetup") ? get_object(pid, "primary") : NULL;

	return minor != NULL;
}

/*
 * Kill the handlers of RESOURCE. Returns true if none was left, and no thread can be at work for
 * it. Nothing shows the resource of a thread or the caller of a handler, so each thread and
 * each promotion must have a handler for another resource.
 */
static bool kill_handlers(const char *resource)
{
	g_autoptr(GDir) dir = g_dir_open("/proc", 0, NULL);
	unsigned int threads = 0, promotions = 0, own = 0, others = 0;
	const char *name;

	while (dir && (name = g_dir_read_name(dir))) {
		const pid_t pid = (pid_t)g_ascii_strtoll(name, NULL, 10);
		const pid_t parent = pid > 0 ? get_parent(pid) : 0;
		ferry_autoclose int pidfd = -1;
		g_autofree char *fenced = NULL;

		if (parent == KTHREADD_PID)
			threads += has_name(pid, THREAD_NAME);
		else if (parent > 0)
			promotions += is_promotion(pid);
		/* Any process can choose its name, but only a helper is a kernel thread's child. */
		if (parent <= KTHREADD_PID || get_parent(parent) != KTHREADD_PID)
			continue;
		pidfd = proc_open(pid);
		fenced = get_object(pid, "fence-peer");
		if (g_strcmp0(fenced, resource) != 0) {
			others += fenced != NULL;
			continue;
		}
		own++;
		if (proc_signal(pidfd, SIGKILL) == 0)
			trace_event("handler-killed", "%s", resource);
	}
	return own == 0 && (threads == 0 || threads + promotions <= others);
}

int drbd_end_fence_handlers(const char *resource, struct ferry_deadline deadline,
			    struct ferry_error *err)
{
	while (!kill_handlers(resource))
		if (!deadline_retry(deadline, POLL_MS))
			return error_fail(err, ETIMEDOUT,
					  "%s: DRBD is still busy with a fence-peer handler, "
					  "perhaps that of another resource",
					  resource);
	return 0;
}

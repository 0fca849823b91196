/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Starts the supervisor of a migration, and keeps the files that it shares with the agent. */
#include "lib/vm/migration/supervisor.h"

#include <errno.h>
#include <glib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/run.h"
#include "lib/util/statefile.h"

static const struct statefile lock_file = { STATEFILE_LOCK, ".settle", name_valid };
static const struct statefile eviction_file = { STATEFILE_RUN "/eviction", "", name_valid };

static const char *const eviction_names[] = {
	[EVICTION_STOP] = "stop",
	[EVICTION_CHECKPOINT] = "checkpoint",
};

/* Leave the action's process group, which Pacemaker kills at a timeout. */
static void leave_session(void *arg)
{
	setsid();
}

int supervisor_start(const char *instance)
{
	static const char program[] = FERRY_SBINDIR "/ferry";
	const char *const argv[] = { program, "settle", instance, NULL };
	/* The variables that Pacemaker has set for the action would mislead its own tools. */
	const char *const env[] = { "PATH=" RUN_PATH, NULL };
	g_autoptr(GError) error = NULL;
	ferry_autoclose int own_end = -1;
	ferry_autoclose int other_end = -1;
	int fds[2];

	if (!instance || !name_valid(instance))
		return -1;
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) == 0) {
		own_end = fds[0];
		other_end = fds[1];
		if (g_spawn_async_with_fds("/", (char **)argv, (char **)env,
					   G_SPAWN_STDOUT_TO_DEV_NULL | G_SPAWN_STDERR_TO_DEV_NULL,
					   leave_session, NULL, NULL, other_end, -1, -1, &error))
			return take_fd(&own_end);
	}
	log_warning("%s: %s; should the migration fail, run: ferry recover %s", instance,
		    error ? error->message : strerror(errno), instance);
	return -1;
}

void supervisor_dismiss(int fd)
{
	if (fd >= 0)
		send(fd, "\n", 1, MSG_NOSIGNAL);
}

bool supervisor_is_dismissed(int fd)
{
	char byte;

	return TEMP_FAILURE_RETRY(read(fd, &byte, 1)) == 1;
}

int supervisor_lock(const char *instance, struct ferry_deadline deadline, struct ferry_error *err)
{
	const int fd = statefile_lock(&lock_file, instance, LOCK_EX, deadline, err);

	if (fd >= 0)
		statefile_remove(&eviction_file, instance, NULL);
	return fd;
}

int supervisor_take_turn(struct ferry_error *err)
{
	static const struct statefile turn_file = { STATEFILE_LOCK, ".turn", name_valid };

	return statefile_lock(&turn_file, "eviction", LOCK_EX, deadline_in(0), err);
}

bool supervisor_is_at_work(const char *instance)
{
	return statefile_is_locked(&lock_file, instance, LOCK_SH);
}

int supervisor_set_eviction(const char *instance, enum eviction eviction, struct ferry_error *err)
{
	if (eviction == EVICTION_NONE)
		return statefile_remove(&eviction_file, instance, err);
	return statefile_write(&eviction_file, instance, eviction_names[eviction], err);
}

enum eviction supervisor_get_eviction(const char *instance)
{
	g_autofree char *text = NULL;

	if (statefile_read(&eviction_file, instance, &text, NULL, NULL) < 0 ||
	    !supervisor_is_at_work(instance))
		return EVICTION_NONE;
	return g_str_equal(text, eviction_names[EVICTION_STOP]) ? EVICTION_STOP
								: EVICTION_CHECKPOINT;
}

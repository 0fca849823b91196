/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The lock between the takeover and Pacemaker's actions. */
#include "lib/drbd_agent/takeover_lock.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "lib/util/json.h"
#include "lib/util/log.h"
#include "lib/util/proc.h"
#include "lib/util/statefile.h"

/* A killed process keeps the lock for as long as it is blocked on suspended I/O. */
#define EXIT_TIMEOUT_MS 2000

static const struct statefile process_file = { STATEFILE_RUN "/drbd", ".takeover", name_valid };
static const struct statefile lock_file = { STATEFILE_LOCK, ".takeover", name_valid };

struct process {
	pid_t pid;
	uint64_t start_time;
};

int takeover_register(const char *resource, struct ferry_error *err)
{
	json_auto struct json_object *record = json_object_new_object();
	uint64_t start_time;
	int r = proc_start_time(getpid(), &start_time, NULL);

	if (r < 0)
		return error_fail(err, -r, "cannot read /proc/self/stat");
	json_add_int(record, "pid", getpid());
	json_add_u64(record, "start_time", start_time);
	return statefile_write_json(&process_file, resource, record, err);
}

/* Get the registered takeover of RESOURCE. Returns false if there is none, or if it has exited. */
static bool find_takeover(const char *resource, struct process *ret_process)
{
	json_auto struct json_object *record = NULL;
	uint64_t pid;

	if (statefile_read_json(&process_file, resource, &record, NULL) < 0 ||
	    json_read_u64(record, "pid", INT32_MAX, &pid, NULL) < 0 ||
	    json_read_u64(record, "start_time", INT64_MAX, &ret_process->start_time, NULL) < 0)
		return false;
	ret_process->pid = (pid_t)pid;
	return pid > 1 && proc_alive(ret_process->pid, ret_process->start_time);
}

int takeover_lock(const char *resource, struct ferry_deadline deadline, struct ferry_error *err)
{
	ferry_autoclose int fd = statefile_lock(&lock_file, resource, LOCK_EX, deadline, err);
	struct process process;

	if (fd < 0)
		return fd;
	if (!find_takeover(resource, &process) || process.pid != getpid())
		return -ECANCELED;
	return take_fd(&fd);
}

void takeover_cancel(const char *resource)
{
	statefile_remove(&process_file, resource, NULL);
}

void takeover_wait(const char *resource, struct ferry_deadline deadline)
{
	struct process process;

	if (find_takeover(resource, &process))
		proc_wait_gone(process.pid, process.start_time, deadline, NULL);
}

static int lock_shared(const char *resource, struct ferry_deadline deadline)
{
	return statefile_lock(&lock_file, resource, LOCK_SH, deadline, NULL);
}

int takeover_exclude(const char *resource, struct ferry_deadline deadline)
{
	const struct ferry_deadline half = deadline_half(deadline);
	struct process process;
	int fd = lock_shared(resource, deadline_in(0));

	if (fd != -EWOULDBLOCK)
		return fd;
	/* Do not wait for a takeover that has just exited, or that an earlier action has killed. */
	if (!find_takeover(resource, &process))
		return lock_shared(resource, deadline_in(0));

	fd = lock_shared(resource, deadline_min(half, TAKEOVER_TIMEOUT_MS));
	if (fd != -EWOULDBLOCK || !find_takeover(resource, &process))
		return fd;
	log_warning("%s: killing takeover process %d, which has timed out", resource,
		    (int)process.pid);
	kill(process.pid, SIGKILL);
	takeover_cancel(resource);
	trace_event("takeover-killed", "%s", resource);
	return lock_shared(resource, deadline_min(deadline, EXIT_TIMEOUT_MS));
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The locks between the agents and the commands that work on a resource's volumes. */
#include "lib/gate/exclusion.h"

#include <errno.h>
#include <glib.h>
#include <signal.h>

#include "lib/drbd/drbd.h"
#include "lib/gate/device.h"
#include "lib/gate/devmapper.h"
#include "lib/gate/firmware.h"
#include "lib/util/bounded.h"
#include "lib/util/log.h"
#include "lib/util/run.h"
#include "lib/util/statefile.h"

#define POLL_MS 50

static const struct statefile volumes_file = { STATEFILE_LOCK, ".volumes", name_valid };
static const struct statefile changing_file = { STATEFILE_LOCK, ".changing", name_valid };
static const struct statefile export_file = { STATEFILE_LOCK, ".export", name_valid };

int volumes_lock(const char *resource, struct ferry_deadline deadline, struct ferry_error *err)
{
	const int fd = statefile_lock(&volumes_file, resource, LOCK_EX, deadline, err);

	if (fd == -EWOULDBLOCK)
		return error_fail(err, EBUSY,
				  "%s: an action of the cluster has not ended; see crm_mon",
				  resource);
	return fd;
}

int volumes_begin_change(const char *resource, int volume, const char *recovery,
			 struct ferry_error *err)
{
	g_autofree char *text = g_strdup_printf("%d\n%s", volume, recovery);

	return statefile_write(&changing_file, resource, text, err);
}

int volumes_end_change(const char *resource, struct ferry_error *err)
{
	return statefile_remove(&changing_file, resource, err);
}

int volumes_find_changing(const char *resource)
{
	g_autofree char *number = NULL;

	return statefile_read(&changing_file, resource, &number, NULL, NULL) == 0 ? atoi(number)
										  : -1;
}

static int suspend_gate(void *name, void *reply, struct ferry_error *err)
{
	return devmapper_drain(name, err);
}

/* A request that DRBD has lost would block the suspension for ever. A signal undoes it. */
static int change_gate(struct gate_device *gate, bool suspend, struct ferry_deadline deadline,
		       struct ferry_error *err)
{
	g_autofree char *what = g_strconcat("draining the I/O of ", gate->name, NULL);
	struct gate_info info;
	const int r = gate_get_info(gate, &info, err);

	if (r < 0 || info.state != GATE_OPEN || info.suspended == suspend)
		return r;
	if (suspend)
		return bounded(what, suspend_gate, gate->name, NULL, 0, deadline, err);
	return devmapper_swap(gate->name, err);
}

/* Suspend or resume the open gates. A failure does not keep it from the others. */
static int change_gates(const char *resource, bool suspend, struct ferry_deadline deadline,
			struct ferry_error *err)
{
	struct gate_set gates = { .count = 0 };
	int r = gate_list(resource, &gates, err);

	array_for_each (gate, gates.devices, gates.count) {
		const int changed =
			change_gate(gate, suspend, deadline_half(deadline), r < 0 ? NULL : err);

		if (r == 0)
			r = changed;
	}
	return r;
}

int volumes_drain(const char *resource, struct ferry_deadline deadline, struct ferry_error *err)
{
	int r;

	/* The replicator bypasses the gate. A drain that was killed has interrupted it already. */
	if (drbd_module_major() == 8 && !statefile_exists(&gate_drain_file, resource))
		gate_replicator_interrupt(resource, deadline_half(deadline));
	r = statefile_write(&gate_drain_file, resource, "", err);
	if (r < 0)
		return r;
	r = change_gates(resource, true, deadline, err);
	if (r == 0)
		trace_event("gates-drained", "%s", resource);
	return r;
}

int volumes_resume(const char *resource, struct ferry_error *err)
{
	const int r = change_gates(resource, false, deadline_never(), err);
	/* After a failure too, so that the gate's monitor fails and Pacemaker recovers it. */
	const int removed = statefile_remove(&gate_drain_file, resource, r < 0 ? NULL : err);

	return r < 0 ? r : removed;
}

static int run_recovery(const char *resource, const char *request, struct ferry_deadline deadline)
{
	ferry_cleanup(run_result_clear) struct run_result result = { 0 };
	int r;

	log_warning("%s: ferry disk has died while it changed a volume; cleaning up", resource);
	trace_event("volume-recovery", "%s", resource);
	r = call_or_warn(run_with_input, ARGV((FERRY_SBINDIR "/ferry"), "node"), request, deadline,
			 &result);
	if (r == 0 && statefile_exists(&changing_file, resource))
		log_warning("%s: the cleanup has failed: %s%s", resource, g_strchomp(result.out),
			    result.err);
	return r;
}

int volumes_share(const char *resource, struct ferry_deadline deadline)
{
	const struct ferry_deadline half = deadline_half(deadline);
	int fd = statefile_lock(&volumes_file, resource, LOCK_SH, half, NULL);
	g_autofree char *text = NULL;
	const char *request;

	if (fd >= 0 && statefile_exists(&gate_drain_file, resource))
		call_or_warn(volumes_resume, resource);
	if (fd < 0 || statefile_read(&changing_file, resource, &text, NULL, NULL) < 0)
		return fd;
	request = strchr(text, '{');
	if (!request)
		return fd;
	volumes_unlock(&fd);
	if (run_recovery(resource, request, half) == -ETIMEDOUT)
		return -EWOULDBLOCK;
	return statefile_lock(&volumes_file, resource, LOCK_SH, half, NULL);
}

void volumes_unlock(int *fd)
{
	if (*fd < 0)
		return;
	flock(*fd, LOCK_UN);
	close(take_fd(fd));
}

int volumes_begin_export(const char *resource, struct ferry_error *err)
{
	const int fd = statefile_lock_as_holder(&export_file, resource, err);

	if (fd == -EBUSY)
		error_fail(err, EBUSY,
			   "%s: an earlier backup or restore has not ended yet; try again",
			   resource);
	return fd;
}

bool volumes_end_export(const char *resource, struct ferry_deadline deadline)
{
	const pid_t pid = statefile_find_holder(&export_file, resource);
	struct drbd_state state;
	char holder[200];

	if (pid <= 0)
		return false;
	log_warning("%s: cancelling the backup or restore that uses it", resource);
	kill(pid, SIGKILL);
	deadline = deadline_half(deadline);
	if (drbd_get_state(resource, deadline, &state, NULL) < 0)
		return true;
	while (deadline_retry(deadline, POLL_MS) && drbd_find_holder(&state, holder, sizeof holder))
		continue;
	return true;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The locks between the agents and the commands that work on a resource's volumes. */
#include "lib/gate/exclusion.h"

#include <errno.h>
#include <glib.h>
#include <signal.h>

#include "lib/drbd/drbd.h"
#include "lib/util/log.h"
#include "lib/util/statefile.h"

#define POLL_MS 50

static const struct statefile volumes_file = { STATEFILE_LOCK, ".volumes", name_valid };
static const struct statefile changing_file = { STATEFILE_LOCK, ".changing", name_valid };
static const struct statefile export_file = { STATEFILE_LOCK, ".export", name_valid };

int volumes_lock(const char *resource, int volume, struct ferry_deadline deadline,
		 struct ferry_error *err)
{
	ferry_autoclose int fd = statefile_lock(&volumes_file, resource, LOCK_EX, deadline, err);
	g_autofree char *number = g_strdup_printf("%d", volume);
	int r;

	if (fd == -EWOULDBLOCK)
		return error_fail(err, EBUSY,
				  "%s: an action of the cluster has not ended; see crm_mon",
				  resource);
	r = fd < 0 ? fd : statefile_write(&changing_file, resource, number, err);
	return r < 0 ? r : take_fd(&fd);
}

int volumes_find_changing(const char *resource)
{
	g_autofree char *number = NULL;

	return statefile_read(&changing_file, resource, &number, NULL, NULL) == 0 ? atoi(number)
										  : -1;
}

int volumes_share(const char *resource, struct ferry_deadline deadline)
{
	return statefile_lock(&volumes_file, resource, LOCK_SH, deadline_half(deadline), NULL);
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

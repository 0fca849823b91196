/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A QMP monitor of Ferry's own. Unlike libvirt's, it works while libvirtd is down, delivers every
 * event, and takes out-of-band commands while QEMU's main loop is blocked.
 *
 * Functions return 0 or -errno: -EIO for an error reply, -ETIMEDOUT, -EPROTO, or -ECONNRESET once
 * QEMU has closed the socket. Source: QEMU Machine Protocol Specification.
 */
#pragma once

#include <sys/types.h>

#include "lib/util/json.h"
#include "lib/vm/virt/virt.h"

#define MONITOR_DIR_SIZE 128

struct monitor;

/* Receives a QMP event. DATA is borrowed, and may be NULL. Must not call the monitor. */
typedef void (*monitor_event_fn)(void *arg, const char *event, struct json_object *data);

/*
 * Add the monitor to an active domain; needs QEMU 11.1. RET_DIR gets the directory of its socket,
 * which QEMU may write to, and which libvirt deletes when the domain ends.
 */
int monitor_add(struct virt_dom *dom, char ret_dir[MONITOR_DIR_SIZE], struct ferry_error *err);

/* Connect to the monitor in DIR, which must belong to the process PID. */
int monitor_open(const char *dir, pid_t pid, monitor_event_fn on_event, void *arg,
		 struct ferry_deadline deadline, struct monitor **ret_monitor,
		 struct ferry_error *err);
void monitor_close(struct monitor *monitor); /* accepts NULL */

/* Readable when there are events. */
int monitor_fd(const struct monitor *monitor);

/* Deliver the events that have arrived. If there are none, wait for one until DEADLINE. */
int monitor_dispatch(struct monitor *monitor, struct ferry_deadline deadline);

/*
 * Run COMMAND. ARGUMENTS has the members of a JSON object, whose strings QEMU also accepts in
 * single quotes. The caller releases *RET_RESULT; RET_RESULT may be NULL. A command that has timed
 * out may still run, and the next one waits for it.
 */
int monitor_call(struct monitor *monitor, const char *command, const char *arguments,
		 struct ferry_deadline deadline, struct json_object **ret_result,
		 struct ferry_error *err);

/* Likewise, out of band: it does not wait for other commands. */
int monitor_call_oob(struct monitor *monitor, const char *command, const char *arguments,
		     struct ferry_deadline deadline, struct json_object **ret_result,
		     struct ferry_error *err);

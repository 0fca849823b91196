/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A COLO guest's parameters, and the files through which the agent and the supervisor work
 * together: the agent writes a goal, and reads the status until that is reached. Either may be
 * killed at any time. Functions return 0 or -errno unless noted. See doc/design/colo.md.
 */
#pragma once

#include "lib/colo/message.h"

#define COLO_DEFAULT_PORT 7900
/* Migration, NBD, and two for each interface. */
#define COLO_PORTS (2 + 2 * COLO_MAX_INTERFACES)

#define COLO_ATTRIBUTE_PREFIX "ferry-colo-" /* followed by the resource's ID */

/* Strings are borrowed. */
struct colo_opts {
	const char *domain;
	const char *config; /* the domain XML's path */
	const char *hypervisor;
	const char *node, *peer; /* names in the cluster */
	const char *instance; /* the primitive's ID; NULL outside Pacemaker */
	const char *address_attribute; /* may be NULL */
	unsigned int port; /* the first of COLO_PORTS */
	bool tls;
	bool allow_unprotected_output;
	unsigned int checkpoint_interval_ms, compare_timeout_ms, stall_timeout_s;
	unsigned int bandwidth_mib; /* MiB/s; 0: unlimited */
};

/* Read the durable state of the local disks; COLO_DISK_UNKNOWN if none is recorded. */
int colo_disk_read(const char *domain, enum colo_disk *ret_disk, struct ferry_error *err);

/* Record the state of the local disks relative to those of PEER, or of any node if it is NULL. */
int colo_disk_write(const char *domain, enum colo_disk disk, const char *peer,
		    struct ferry_error *err);

/* Whether the record was written for another node than PEER, or cannot be read. */
bool colo_disk_has_other_peer(const char *domain, const char *peer);

/*
 * Read and write the goal. Each write has a new serial (RET_SERIAL may be NULL there), and wakes
 * the supervisor. While the resource is stopped, reading returns -ENOENT and leaves ERR untouched.
 */
int colo_goal_read(const char *domain, enum colo_goal *ret_goal, uint64_t *ret_serial,
		   struct ferry_error *err);
int colo_goal_write(const char *domain, enum colo_goal goal, uint64_t *ret_serial,
		    struct ferry_error *err);

/* Without a file, the status is zeroed: COLO_IDLE. */
int colo_status_read(const char *domain, struct colo_status *ret_status, struct ferry_error *err);
int colo_status_write(const char *domain, const struct colo_status *status,
		      struct ferry_error *err);

/*
 * Write the status again, unchanged, as a sign that the supervisor is alive. This does so at most
 * once a second, because it is also called for each command while the guest is paused.
 */
void colo_status_renew(const char *domain);

/* Whether the status has not been written for so long that the supervisor must be hung. */
bool colo_status_is_stale(const char *domain);

/*
 * Record a probe, which the supervisor sends to its peer as a challenge. A probe shows that
 * Pacemaker may have been down here, and the peer may then have gone on alone. So a secondary is
 * not promoted until its primary has responded. A primary uses the same means to get a fresh
 * message from its secondary.
 */
int colo_probe_write(const char *domain, struct ferry_error *err);
int colo_probe_remove(const char *domain, struct ferry_error *err);

/* A number that differs for each probe; 0 if there was none. */
uint64_t colo_probe_read(const char *domain);

/*
 * Write and read the UUID of the last domain that the supervisor has begun to create. Reading
 * returns NULL if there is none; the caller frees the result.
 */
int colo_uuid_write(const char *domain, const char *uuid, struct ferry_error *err);
char *colo_uuid_read(const char *domain);

/* Delete the files in /run, which marks the resource as stopped. */
int colo_remove_files(const char *domain, struct ferry_error *err);

/* Become the domain's supervisor, until the returned descriptor is closed. Else -EWOULDBLOCK. */
int colo_supervisor_lock(const char *domain, struct ferry_error *err);

/* The supervisor's PID, or 0 if there is none. */
pid_t colo_supervisor_pid(const char *domain);

/* Make the supervisor, if there is one, read its files now. */
void colo_supervisor_wake(const char *domain);

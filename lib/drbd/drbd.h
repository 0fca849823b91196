/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * DRBD through drbd-utils: drbdadm for what needs the configuration, drbdsetup events2 for state.
 * Errors of the kernel are recognised by their number ("(-1)", "(-12)"), never by their text.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "lib/drbd/conf.h"
#include "lib/drbd/events.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"

#define DRBD_BLOCK_MAJOR 147 /* LANANA's device list; DRBD has had it since 0.7 */

/* RESOURCE on this node. If it is up, no error in a file makes this fail: volumes and minors are
 * the kernel's, and the rest is from its snapshot (drbd_files.h), else from the files, else empty.
 * If it is down, this is drbd_files_read(). */
int drbd_conf_load(const char *resource, struct ferry_deadline deadline, struct drbd_conf *ret_conf,
		   struct ferry_error *err);
/* The running module's major version: 8 or 9. -ENODEV only when it is proved not to be loaded. */
int drbd_module_major(void);
/* drbd_conf_check(), for the module that runs here. */
int drbd_conf_check_local(const struct drbd_conf *conf, struct ferry_error *err);
/* argv[0] for drbdsetup calls: the program that matches the running module. With module 8.4, the
 * drbdsetup of drbd-utils 9 would only start this one. */
const char *drbd_setup_program(void);
/* The state now. A resource that is not up is data: exists=false. */
int drbd_get_state(const char *resource, struct ferry_deadline deadline,
		   struct drbd_state *ret_state, struct ferry_error *err);
/* Follow events until DONE(state) is true: 0; -ETIMEDOUT at DEADLINE with the last state in
 * *ret_state. */
int drbd_wait(const char *resource, bool (*done)(const struct drbd_state *state, void *arg),
	      void *arg, struct ferry_deadline deadline, struct drbd_state *ret_state,
	      struct ferry_error *err);
/* drbd_wait() in steps, so that no event between two waits is missed. DONE NULL: return as soon as
 * the current state is known. */
struct drbd_watch;
int drbd_watch_open(const char *resource, struct drbd_watch **ret_w, struct ferry_error *err);
int drbd_watch_until(struct drbd_watch *w, bool (*done)(const struct drbd_state *state, void *arg),
		     void *arg, struct ferry_deadline deadline, struct drbd_state *ret_state,
		     struct ferry_error *err);
/* Take in the events that have arrived, without waiting. *ret_state belongs to the watch and stays
 * valid until that is closed. */
int drbd_watch_poll(struct drbd_watch *w, const struct drbd_state **ret_state,
		    struct ferry_error *err);
void drbd_watch_close(struct drbd_watch *w); /* accepts NULL */

int drbd_load_module(struct ferry_deadline deadline, struct ferry_error *err); /* idempotent */
/* Call drbd_snapshot_update() first. Works without the local address, too. */
int drbd_up(const char *resource, struct ferry_deadline deadline,
	    struct ferry_error *err); /* idempotent */
/* Reads no configuration. -EBUSY, naming the holder, if a device stays open for half of DEADLINE.
 */
int drbd_down(const char *resource, struct ferry_deadline deadline,
	      struct ferry_error *err); /* idempotent */
/* Never discards data: DRBD itself refuses to connect over a split brain. */
int drbd_connect(const char *resource, struct ferry_deadline deadline, struct ferry_error *err);
/* True only if this host certainly lacks its replication address. */
bool drbd_address_missing(const struct drbd_conf *conf);
/* For each monitor: connect STATE if it is StandAlone because its address was missing, and that is
 * back. After a split brain or "drbdadm disconnect" it stays StandAlone. */
int drbd_reconnect(const struct drbd_state *state, struct ferry_deadline deadline,
		   struct ferry_error *err);
/* STATE provides the minors, because 8.4 has a role for each. Never forced. -EBUSY if a peer stays
 * Primary for some seconds. */
int drbd_primary(const struct drbd_state *state, struct ferry_deadline deadline,
		 struct ferry_error *err);
/* -EBUSY if something holds a device open; the error names the holder. */
int drbd_secondary(const struct drbd_state *state, struct ferry_deadline deadline,
		   struct ferry_error *err);
/* Make suspended I/O fail: detach all disks by force, then resume it. */
int drbd_fail_io(const struct drbd_state *state, struct ferry_deadline deadline,
		 struct ferry_error *err);
/* Resume suspended I/O. Safe only once no disconnected peer can be promoted. */
int drbd_resume_io(const struct drbd_state *state, struct ferry_deadline deadline,
		   struct ferry_error *err);

/* DRBD's allow-two-primaries, as the kernel has it for the connections of a resource that is up.
 * Setting it changes no file. Both 8.4 and 9 pass the setting on to a connected peer. Clearing it
 * waits some seconds for news of a peer's demotion; -EBUSY if there are still two Primaries. */
int drbd_two_primaries_get(const char *resource, struct ferry_deadline deadline, bool *ret_allowed,
			   struct ferry_error *err);
int drbd_two_primaries_set(const char *resource, bool allowed, struct ferry_deadline deadline,
			   struct ferry_error *err);

/* The resource that /dev/drbdMINOR belongs to, if it is up here; else -ENOENT. */
int drbd_resource_of(int minor, struct ferry_deadline deadline, char *ret_resource, size_t size,
		     struct ferry_error *err);

/* This node's backing disk for volume VOLUME of RESOURCE, as the configuration names it. */
int drbd_backing_disk(const char *resource, int volume, struct ferry_deadline deadline,
		      char *ret_path, size_t size, struct ferry_error *err);

/* /sys/block/drbdMINOR: size in bytes and logical block size. -ENXIO when not attached. */
int drbd_device_limits(int minor, uint64_t *ret_bytes, unsigned int *ret_logical_block,
		       struct ferry_error *err);

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Brings a gate to its goal step by step: gate_next() chooses the step, this file takes it. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/gate/device_priv.h"
#include "lib/util/blockdev.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

/* The kernel would accept a table that is longer than its device. */
static int check_below(const struct gate_device *gate, struct ferry_error *err)
{
	uint64_t below = 0;
	int r;

	if (gate->major == 0 || gate->sectors == 0)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "%s: opened without a device or a length", gate->name);
	r = blockdev_sectors(gate->major, gate->minor, &below);
	if (r < 0)
		return error_set(err, OCF_ERR_GENERIC, -r,
				 "%s: cannot read the size of the device %u:%u below: %s",
				 gate->name, gate->major, gate->minor, strerror(-r));
	return below >= gate->sectors
		       ? 0
		       : error_set(err, OCF_ERR_GENERIC, EINVAL,
				   "%s: the device %u:%u below has %" PRIu64 " sectors,"
				   " too few "
				   "for "
				   "%" PRIu64,
				   gate->name, gate->major, gate->minor, below, gate->sectors);
}

/* The kernel does not know which length QEMU has seen: so compare the lengths while the old table
 * is still live. */
static int check_length(const struct gate_device *gate, const struct gate_info *l,
			struct ferry_error *err)
{
	if (l->sectors == gate->sectors)
		return 0;
	if (l->sectors < gate->sectors && (l->major != 0 || l->open_count == 0))
		return error_set(err, OCF_ERR_GENERIC, ERANGE,
				 "%s has %" PRIu64 " sectors, and its DRBD volume has grown to "
				 "%" PRIu64,
				 gate->name, l->sectors, gate->sectors);
	return error_set(err, OCF_ERR_GENERIC, EINVAL,
			 "%s has %" PRIu64 " sectors, its DRBD volume offers %" PRIu64
			 ": the volume was resized; stop the guest, then restart its disk resource "
			 "on "
			 "this node, which makes the gate anew",
			 gate->name, l->sectors, gate->sectors);
}

static int create_closed(const struct gate_device *gate, struct ferry_error *err)
{
	const struct dm_table table = { "error", "", gate->sectors };
	char uuid[sizeof gate->name];
	int r;

	if (gate->sectors == 0)
		return error_set(err, OCF_ERR_GENERIC, EINVAL, "%s: created without a length",
				 gate->name);
	dm_uuid_of(gate->name, uuid, sizeof uuid);
	r = dm_change(DM_DEVICE_CREATE, gate->name, uuid, &table, err);
	if (r == 0)
		trace_event("gate-created", "%s: %" PRIu64 " sectors", gate->name, gate->sectors);
	return r;
}

int gate_create(const struct gate_device *gate, struct ferry_error *err)
{
	struct gate_info info;
	int r = gate_get_info(gate, &info, err);

	return r < 0 || info.state != GATE_ABSENT ? r : create_closed(gate, err);
}

static int load_and_swap(const struct gate_device *gate, const struct gate_info *l,
			 enum gate_goal goal, struct ferry_deadline deadline,
			 struct ferry_error *err)
{
	char params[48];
	const struct dm_table linear = { "linear", params, gate->sectors };
	int r;

	snprintf(params, sizeof params, "%u:%u 0", gate->major, gate->minor);
	if (goal == GATE_WANT_OPEN)
		r = dm_load(gate, &linear, err);
	else /* an open gate keeps the length that QEMU knows */
		r = dm_load_error(gate, l->major != 0 ? l->sectors : gate->sectors, err);
	if (r == 0)
		r = dm_swap(gate, l, goal, deadline, err);
	if (r == 0 && goal != GATE_WANT_OPEN)
		r = dm_verify_released(gate, l, err);
	return r;
}

/* A device that a crash left without any live table gets its error table first. */
static int resume_closed(const struct gate_device *gate, const struct gate_info *l,
			 struct ferry_deadline deadline, struct ferry_error *err)
{
	int r = 0;

	if (l->sectors == 0)
		r = gate->sectors > 0 ? dm_load_error(gate, gate->sectors, err)
				      : error_set(err, OCF_ERR_GENERIC, EINVAL, "%s has no table",
						  gate->name);
	return r < 0 ? r : dm_swap(gate, l, GATE_WANT_CLOSED, deadline, err);
}

static int refuse(const struct gate_device *gate, const struct gate_info *l,
		  struct ferry_error *err)
{
	return error_set(err, OCF_ERR_GENERIC, EEXIST,
			 "the device-mapper name %s is in use by something that "
			 "is not as Ferry makes it (%s): dmsetup table %s; remove it if it is "
			 "nobody's",
			 gate->name, l->why, gate->name);
}

static int remove_device(const struct gate_device *gate, const struct gate_info *l,
			 struct ferry_error *err)
{
	int r;

	if (l->open_count > 0)
		return error_set(err, OCF_ERR_GENERIC, EBUSY,
				 "%s is closed but %d still have it open; stop the "
				 "guest: fuser -v /dev/mapper/%s",
				 gate->name, l->open_count, gate->name);
	r = dm_change(DM_DEVICE_REMOVE, gate->name, NULL, NULL, err);
	if (r == 0)
		trace_event("gate-removed", "%s", gate->name);
	return r;
}

/* Give a closed gate another length; refused if anybody has it open. */
static int refit(const struct gate_device *gate, const struct gate_info *l,
		 struct ferry_deadline deadline, struct ferry_error *err)
{
	if (l->open_count > 0)
		return check_length(gate, l, err);
	return load_and_swap(gate, l, GATE_WANT_CLOSED, deadline, err);
}

int gate_extend(const struct gate_device *gate, struct ferry_deadline deadline,
		struct ferry_error *err)
{
	struct gate_info l;
	int r = gate_get_info(gate, &l, err);

	if (r < 0 || l.state == GATE_ABSENT || l.sectors >= gate->sectors)
		return r;
	if (l.state != GATE_OPEN)
		return gate_set_state(gate, GATE_WANT_CLOSED, deadline, err);
	r = check_below(gate, err);
	return r < 0 ? r : load_and_swap(gate, &l, GATE_WANT_OPEN, deadline, err);
}

int gate_set_state(const struct gate_device *gate, enum gate_goal goal,
		   struct ferry_deadline deadline, struct ferry_error *err)
{
	/* The longest way has six steps; more rounds mean that somebody else is changing the gate.
	 */
	for (int round = 0; round < 10; round++) {
		struct gate_info l;
		int r = gate_get_info(gate, &l, err);

		if (r < 0)
			return r;
		if (goal == GATE_WANT_CLOSED && l.state == GATE_CLOSED && gate->sectors > 0 &&
		    l.sectors != gate->sectors) {
			r = refit(gate, &l, deadline, err);
			if (r < 0)
				return r;
			continue;
		}
		/* A device without a table and of unknown length counts as closed. */
		if (goal == GATE_WANT_CLOSED && l.state == GATE_CLOSED_SUSPENDED &&
		    l.sectors == 0 && gate->sectors == 0)
			return 0;
		switch (gate_next(l.state, goal)) {
		case GATE_DONE:
			return goal == GATE_WANT_OPEN && l.sectors < gate->sectors
				       ? check_length(gate, &l, err)
				       : 0;
		case GATE_CREATE_CLOSED:
			r = create_closed(gate, err);
			break;
		case GATE_LOAD_LINEAR:
			r = check_below(gate, err);
			if (r == 0)
				r = check_length(gate, &l, err);
			if (r == 0)
				r = load_and_swap(gate, &l, goal, deadline, err);
			break;
		case GATE_LOAD_ERROR:
			r = load_and_swap(gate, &l, goal, deadline, err);
			break;
		case GATE_CLEAR:
			r = dm_change(DM_DEVICE_CLEAR, gate->name, NULL, NULL, err);
			break;
		case GATE_SWAP:
			r = dm_swap(gate, &l, goal, deadline, err);
			break;
		case GATE_RESUME:
			r = resume_closed(gate, &l, deadline, err);
			break;
		case GATE_REMOVE:
			r = remove_device(gate, &l, err);
			break;
		case GATE_REFUSE:
			r = refuse(gate, &l, err);
			break;
		}
		if (r < 0)
			return r;
	}
	return error_set(err, OCF_ERR_GENERIC, EBUSY,
			 "%s changes while it is being changed; is somebody using "
			 "dmsetup on it?",
			 gate->name);
}

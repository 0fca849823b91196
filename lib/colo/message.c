/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The messages and the status of a COLO supervisor. */
/* Pure: no I/O, no clock. */
#include "lib/colo/message.h"

#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/util/address.h"
#include "lib/util/json_fields.h"

static const char *const phase_names[COLO_PHASES] = {
	[COLO_IDLE] = "idle",
	[COLO_STARTING] = "starting",
	[COLO_RECEIVING] = "receiving",
	[COLO_SECONDARY] = "secondary",
	[COLO_TAKING_OVER] = "taking-over",
	[COLO_HELD] = "held",
	[COLO_UNPROTECTED] = "unprotected",
	[COLO_OFFERING] = "offering",
	[COLO_COPYING_DISKS] = "copying-disks",
	[COLO_COPYING_MEMORY] = "copying-memory",
	[COLO_PRIMARY] = "primary",
	[COLO_ISOLATED] = "isolated",
};

static const char *const disk_names[COLO_DISKS] = {
	[COLO_DISK_UNKNOWN] = "unknown", [COLO_DISK_INCONSISTENT] = "inconsistent",
	[COLO_DISK_REPLICA] = "replica", [COLO_DISK_ORIGINAL] = "original",
	[COLO_DISK_NEWEST] = "newest",
};

static const char *const goal_names[COLO_GOALS] = {
	[COLO_GOAL_STANDBY] = "standby",     [COLO_GOAL_RUN] = "run",
	[COLO_GOAL_HAND_OVER] = "hand-over", [COLO_GOAL_HAND_OVER_HELD] = "hand-over-held",
	[COLO_GOAL_SHUT_DOWN] = "shut-down", [COLO_GOAL_EXIT] = "exit",
	[COLO_GOAL_REQUEST] = "request",
};

const char *colo_phase_name(enum colo_phase phase)
{
	return phase_names[phase];
}

const char *colo_disk_name(enum colo_disk disk)
{
	return disk_names[disk];
}

const char *colo_goal_name(enum colo_goal goal)
{
	return goal_names[goal];
}

/* Returns the index of the member's value in NAMES, or -EINVAL. */
static int read_choice(struct json_object *obj, const char *key, const char *const *names,
		       int count, struct ferry_error *err)
{
	for (int i = 0; i < count; i++)
		if (strcmp(json_get_string(obj, key), names[i]) == 0)
			return i;
	error_fail(err, EINVAL, "\"%s\" is missing or invalid", key);
	return -EINVAL;
}

int colo_disk_parse(struct json_object *obj, enum colo_disk *ret_disk, struct ferry_error *err)
{
	int r = read_choice(obj, "disk", disk_names, COLO_DISKS, err);

	*ret_disk = (enum colo_disk)MAX(r, 0);
	return MIN(r, 0);
}

int colo_goal_parse(struct json_object *obj, enum colo_goal *ret_goal, struct ferry_error *err)
{
	int r = read_choice(obj, "goal", goal_names, COLO_GOALS, err);

	*ret_goal = (enum colo_goal)MAX(r, 0);
	return MIN(r, 0);
}

static const struct json_field message_fields[] = {
	{ "node", JSON_MEMBER(colo_message, node), .valid = name_valid, .or_empty = true },
	{ "session", JSON_MEMBER(colo_message, member.session), .valid = nonce_valid,
	  .or_empty = true },
	{ "other_peer", JSON_MEMBER(colo_message, member.other_peer), .lenient = true },
	{ "handed_over", JSON_MEMBER(colo_message, member.handed_over), .lenient = true },
	{ "handed_over_held", JSON_MEMBER(colo_message, member.handed_over_held), .lenient = true },
	{ "challenge", JSON_MEMBER(colo_message, challenge), .max = INT64_MAX },
	{ "response", JSON_MEMBER(colo_message, response), .max = INT64_MAX },
	{ "address", JSON_MEMBER(colo_message, address), .valid = address_is_ip, .or_empty = true },
	{ "percent", JSON_MEMBER(colo_message, percent), .max = 100 },
	{ "problem", JSON_MEMBER(colo_message, problem), .valid = line_valid },
	{ 0 },
};

static const struct json_field offer_fields[] = {
	{ "xml", JSON_MEMBER(colo_offer, xml) },
	{ "sharing", JSON_MEMBER(colo_offer, sharing), .lenient = true },
	{ "qemu", JSON_MEMBER(colo_offer, qemu_version), .max = UINT32_MAX },
	{ 0 },
};

static const struct json_field status_fields[] = {
	{ "peer_present", JSON_MEMBER(colo_status, peer_present), .lenient = true },
	{ "confirmed", JSON_MEMBER(colo_status, confirmed), .max = INT64_MAX },
	{ "summary", JSON_MEMBER(colo_status, summary), .valid = line_valid },
	{ "serial", JSON_MEMBER(colo_status, serial), .max = INT64_MAX },
	{ "goal_served", JSON_MEMBER(colo_status, goal_served), .lenient = true },
	{ "refusal", JSON_MEMBER(colo_status, refusal), .valid = line_valid },
	{ "pid", JSON_MEMBER(colo_status, pid), .max = INT32_MAX },
	{ "start_time", JSON_MEMBER(colo_status, start_time), .max = INT64_MAX },
	{ "nvram_stamp", JSON_MEMBER(colo_status, nvram_stamp), .lenient = true },
	{ "port", JSON_MEMBER(colo_status, port), .max = UINT16_MAX },
	{ "interval", JSON_MEMBER(colo_status, checkpoint_interval_ms), .max = INT32_MAX },
	{ "dir", JSON_MEMBER(colo_status, dir), .valid = line_valid },
	{ "filtered", JSON_MEMBER(colo_status, filtered), .lenient = true },
	{ "filter_unknown", JSON_MEMBER(colo_status, filter_unknown), .lenient = true },
	{ "broken", JSON_MEMBER(colo_status, broken), .lenient = true },
	{ "hold", JSON_MEMBER(colo_status, hold), .lenient = true },
	{ 0 },
};

static const struct json_field disk_fields[] = {
	{ "alias", JSON_MEMBER(colo_device_disk, alias), .valid = name_valid },
	{ "virtio", JSON_MEMBER(colo_device_disk, is_virtio), .lenient = true },
	{ "node", JSON_MEMBER(colo_device_disk, node), .valid = name_valid, .or_empty = true },
	{ 0 },
};

static int read_array(struct json_object *obj, const char *key, size_t max,
		      struct json_object **ret_array, unsigned int *ret_count,
		      struct ferry_error *err)
{
	*ret_array = json_object_object_get(obj, key);
	*ret_count = 0;
	if (json_array_length(*ret_array) > max)
		return error_fail(err, EINVAL, "\"%s\" is too long", key);
	*ret_count = (unsigned int)json_array_length(*ret_array);
	return 0;
}

struct json_object *colo_message_format(const struct colo_message *message,
					const struct colo_offer *offer)
{
	const struct colo_member *member = &message->member;
	struct json_object *obj = json_object_new_object(), *disks;

	json_add_u64(obj, "format", COLO_FORMAT);
	json_add_string(obj, "phase", phase_names[member->phase]);
	json_add_string(obj, "disk", disk_names[member->disk]);
	json_add_string(obj, "goal", goal_names[member->goal]);
	json_add_fields(obj, message_fields, message);
	if (!offer)
		return obj;

	json_add_fields(obj, offer_fields, offer);
	disks = json_add_array(obj, "disks");
	for (unsigned int i = 0; i < offer->ndisks; i++)
		json_add_u64(json_append_object(disks), "size", offer->sizes[i]);
	return obj;
}

static int parse_offer(struct json_object *obj, struct colo_offer *offer, struct ferry_error *err)
{
	struct json_object *disks;

	if (json_read_fields(obj, offer_fields, offer, err) < 0 ||
	    read_array(obj, "disks", COLO_MAX_DISKS, &disks, &offer->ndisks, err) < 0)
		return -EINVAL;
	for (unsigned int i = 0; i < offer->ndisks; i++)
		if (json_read_u64(json_object_array_get_idx(disks, i), "size", INT64_MAX,
				  &offer->sizes[i], err) < 0)
			return -EINVAL;
	return 0;
}

int colo_message_parse(struct json_object *obj, struct colo_message *ret_message,
		       struct colo_offer *ret_offer, struct ferry_error *err)
{
	struct colo_member *member = &ret_message->member;
	uint64_t format;
	int phase;

	*ret_message = (struct colo_message){ 0 };
	if (json_read_u64(obj, "format", UINT32_MAX, &format, err) < 0)
		return -EINVAL;
	if (format != COLO_FORMAT)
		return error_fail(err, EINVAL,
				  "unknown format %u; install the same Ferry on both nodes",
				  (unsigned int)format);
	phase = read_choice(obj, "phase", phase_names, COLO_PHASES, err);
	if (phase < 0 || colo_disk_parse(obj, &member->disk, err) < 0 ||
	    colo_goal_parse(obj, &member->goal, err) < 0 ||
	    json_read_fields(obj, message_fields, ret_message, err) < 0)
		return -EINVAL;
	member->phase = (enum colo_phase)phase;
	if (ret_offer && phase == COLO_OFFERING)
		return parse_offer(obj, ret_offer, err);
	return 0;
}

struct json_object *colo_status_format(const struct colo_status *status)
{
	const struct colo_devices *devices = &status->devices;
	struct json_object *obj = json_object_new_object();
	struct json_object *disks = json_add_array(obj, "disks");
	struct json_object *interfaces = json_add_array(obj, "interfaces");

	json_add(obj, "self", colo_message_format(&status->self, NULL));
	json_add(obj, "peer", colo_message_format(&status->peer, NULL));
	json_add_fields(obj, status_fields, status);
	for (unsigned int i = 0; i < devices->ndisks; i++)
		json_add_fields(json_append_object(disks), disk_fields, &devices->disks[i]);
	for (unsigned int i = 0; i < devices->ninterfaces; i++)
		json_add_string(json_append_object(interfaces), "alias", devices->interfaces[i]);
	return obj;
}

static int parse_devices(struct json_object *obj, struct colo_devices *devices,
			 struct ferry_error *err)
{
	struct json_object *disks, *nics;

	if (read_array(obj, "disks", COLO_MAX_DISKS, &disks, &devices->ndisks, err) < 0 ||
	    read_array(obj, "interfaces", COLO_MAX_INTERFACES, &nics, &devices->ninterfaces, err) <
		    0)
		return -EINVAL;
	for (unsigned int i = 0; i < devices->ndisks; i++) {
		struct json_object *disk = json_object_array_get_idx(disks, i);

		if (json_read_fields(disk, disk_fields, &devices->disks[i], err) < 0)
			return -EINVAL;
	}
	for (unsigned int i = 0; i < devices->ninterfaces; i++) {
		struct json_object *nic = json_object_array_get_idx(nics, i);

		if (json_read_string(nic, "alias", name_valid, devices->interfaces[i],
				     sizeof devices->interfaces[i], err) < 0)
			return -EINVAL;
	}
	return 0;
}

int colo_status_parse(struct json_object *obj, struct colo_status *ret_status,
		      struct ferry_error *err)
{
	struct json_object *self = json_object_object_get(obj, "self");
	struct json_object *peer = json_object_object_get(obj, "peer");

	*ret_status = (struct colo_status){ 0 };
	if (colo_message_parse(self, &ret_status->self, NULL, err) < 0 ||
	    colo_message_parse(peer, &ret_status->peer, NULL, err) < 0 ||
	    json_read_fields(obj, status_fields, ret_status, err) < 0)
		return -EINVAL;
	return parse_devices(obj, &ret_status->devices, err);
}

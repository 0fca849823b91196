/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The messages and the status of a COLO supervisor. */
/* Pure: no I/O, no clock. */
#include "lib/colo/message.h"

#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/util/address.h"
#include "lib/util/ocf.h"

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
	error_set(err, OCF_ERR_GENERIC, EINVAL, "\"%s\" is missing or invalid", key);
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

static bool any_text(const char *text)
{
	(void)text;
	return true;
}

static bool line_valid(const char *text)
{
	while (*text && !g_ascii_iscntrl(*text))
		text++;
	return !*text;
}

static bool optional_name(const char *text)
{
	return !*text || name_valid(text);
}

static bool optional_nonce(const char *text)
{
	return !*text || nonce_valid(text);
}

static bool optional_address(const char *text)
{
	return !*text || address_kind(text) == ADDRESS_IPV4 || address_kind(text) == ADDRESS_IPV6;
}

#define READ_STRING(obj, key, valid, buf) json_read_string(obj, key, valid, buf, sizeof buf, err)

static void add_u64(struct json_object *obj, const char *key, uint64_t value)
{
	json_add(obj, key, json_object_new_uint64(value));
}

static void add_bool(struct json_object *obj, const char *key, bool value)
{
	json_add(obj, key, json_object_new_boolean(value));
}

static struct json_object *add_array(struct json_object *obj, const char *key)
{
	struct json_object *array = json_object_new_array();

	json_add(obj, key, array);
	return array;
}

static struct json_object *append_object(struct json_object *array)
{
	struct json_object *obj = json_object_new_object();

	json_object_array_add(array, obj);
	return obj;
}

static int read_array(struct json_object *obj, const char *key, size_t max,
		      struct json_object **ret_array, unsigned int *ret_count,
		      struct ferry_error *err)
{
	*ret_array = json_object_object_get(obj, key);
	*ret_count = 0;
	if (json_array_length(*ret_array) > max)
		return error_set(err, OCF_ERR_GENERIC, EINVAL, "\"%s\" is too long", key);
	*ret_count = (unsigned int)json_array_length(*ret_array);
	return 0;
}

struct json_object *colo_message_format(const struct colo_message *message,
					const struct colo_offer *offer)
{
	const struct colo_member *member = &message->member;
	struct json_object *obj = json_object_new_object(), *disks;

	add_u64(obj, "format", COLO_FORMAT);
	json_add_string(obj, "node", message->node);
	json_add_string(obj, "phase", phase_names[member->phase]);
	json_add_string(obj, "disk", disk_names[member->disk]);
	json_add_string(obj, "goal", goal_names[member->goal]);
	json_add_string(obj, "session", member->session);
	add_bool(obj, "other_peer", member->other_peer);
	add_bool(obj, "handed_over", member->handed_over);
	add_bool(obj, "handed_over_held", member->handed_over_held);
	add_u64(obj, "challenge", message->challenge);
	add_u64(obj, "response", message->response);
	json_add_string(obj, "address", message->address);
	add_u64(obj, "percent", message->percent);
	json_add_string(obj, "problem", message->problem);
	if (!offer)
		return obj;

	json_add_string(obj, "xml", offer->xml);
	json_add_string(obj, "sharing", offer->sharing);
	add_u64(obj, "qemu", offer->qemu_version);
	disks = add_array(obj, "disks");
	for (unsigned int i = 0; i < offer->ndisks; i++)
		add_u64(append_object(disks), "size", offer->sizes[i]);
	return obj;
}

static int parse_offer(struct json_object *obj, struct colo_offer *offer, struct ferry_error *err)
{
	struct json_object *disks;

	g_strlcpy(offer->sharing, json_get_string(obj, "sharing"), sizeof offer->sharing);
	if (READ_STRING(obj, "xml", any_text, offer->xml) < 0 ||
	    json_read_u64(obj, "qemu", UINT32_MAX, &offer->qemu_version, err) < 0 ||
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
	uint64_t format, percent;
	int phase;

	*ret_message = (struct colo_message){ 0 };
	if (json_read_u64(obj, "format", UINT32_MAX, &format, err) < 0)
		return -EINVAL;
	if (format != COLO_FORMAT)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "unknown format %u; install the same Ferry on both nodes",
				 (unsigned int)format);
	phase = read_choice(obj, "phase", phase_names, COLO_PHASES, err);
	if (phase < 0 || colo_disk_parse(obj, &member->disk, err) < 0 ||
	    colo_goal_parse(obj, &member->goal, err) < 0 ||
	    READ_STRING(obj, "node", optional_name, ret_message->node) < 0 ||
	    READ_STRING(obj, "session", optional_nonce, member->session) < 0 ||
	    READ_STRING(obj, "address", optional_address, ret_message->address) < 0 ||
	    READ_STRING(obj, "problem", line_valid, ret_message->problem) < 0 ||
	    json_read_u64(obj, "challenge", INT64_MAX, &ret_message->challenge, err) < 0 ||
	    json_read_u64(obj, "response", INT64_MAX, &ret_message->response, err) < 0 ||
	    json_read_u64(obj, "percent", 100, &percent, err) < 0)
		return -EINVAL;
	member->phase = (enum colo_phase)phase;
	member->other_peer = json_get_bool(obj, "other_peer");
	member->handed_over = json_get_bool(obj, "handed_over");
	member->handed_over_held = json_get_bool(obj, "handed_over_held");
	ret_message->percent = (unsigned int)percent;
	if (ret_offer && phase == COLO_OFFERING)
		return parse_offer(obj, ret_offer, err);
	return 0;
}

struct json_object *colo_status_format(const struct colo_status *status)
{
	const struct colo_devices *devices = &status->devices;
	struct json_object *obj = json_object_new_object();
	struct json_object *disks = add_array(obj, "disks");
	struct json_object *interfaces = add_array(obj, "interfaces");

	json_add(obj, "self", colo_message_format(&status->self, NULL));
	json_add(obj, "peer", colo_message_format(&status->peer, NULL));
	add_bool(obj, "peer_present", status->peer_present);
	add_u64(obj, "confirmed", status->confirmed);
	json_add_string(obj, "summary", status->summary);
	add_u64(obj, "serial", status->serial);
	add_bool(obj, "goal_served", status->goal_served);
	json_add_string(obj, "refusal", status->refusal);
	add_u64(obj, "pid", status->pid);
	add_u64(obj, "start_time", status->start_time);
	add_u64(obj, "nvram_stamp", status->nvram_stamp);
	add_u64(obj, "port", status->port);
	add_u64(obj, "interval", status->checkpoint_interval_ms);
	json_add_string(obj, "dir", status->dir);
	add_bool(obj, "broken", status->broken);
	add_bool(obj, "hold", status->hold);
	for (unsigned int i = 0; i < devices->ndisks; i++) {
		struct json_object *disk = append_object(disks);

		json_add_string(disk, "alias", devices->disks[i].alias);
		add_bool(disk, "virtio", devices->disks[i].is_virtio);
		json_add_string(disk, "node", devices->disks[i].node);
	}
	for (unsigned int i = 0; i < devices->ninterfaces; i++)
		json_add_string(append_object(interfaces), "alias", devices->interfaces[i]);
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

		devices->disks[i].is_virtio = json_get_bool(disk, "virtio");
		if (READ_STRING(disk, "alias", name_valid, devices->disks[i].alias) < 0 ||
		    READ_STRING(disk, "node", optional_name, devices->disks[i].node) < 0)
			return -EINVAL;
	}
	for (unsigned int i = 0; i < devices->ninterfaces; i++) {
		struct json_object *nic = json_object_array_get_idx(nics, i);

		if (READ_STRING(nic, "alias", name_valid, devices->interfaces[i]) < 0)
			return -EINVAL;
	}
	return 0;
}

int colo_status_parse(struct json_object *obj, struct colo_status *ret_status,
		      struct ferry_error *err)
{
	struct json_object *self = json_object_object_get(obj, "self");
	struct json_object *peer = json_object_object_get(obj, "peer");

	*ret_status = (struct colo_status){
		.peer_present = json_get_bool(obj, "peer_present"),
		.goal_served = json_get_bool(obj, "goal_served"),
		.nvram_stamp = (uint64_t)json_get_number(obj, "nvram_stamp"),
		.broken = json_get_bool(obj, "broken"),
		.hold = json_get_bool(obj, "hold"),
	};
	if (colo_message_parse(self, &ret_status->self, NULL, err) < 0 ||
	    colo_message_parse(peer, &ret_status->peer, NULL, err) < 0 ||
	    READ_STRING(obj, "summary", line_valid, ret_status->summary) < 0 ||
	    READ_STRING(obj, "refusal", line_valid, ret_status->refusal) < 0 ||
	    READ_STRING(obj, "dir", line_valid, ret_status->dir) < 0 ||
	    json_read_u64(obj, "serial", INT64_MAX, &ret_status->serial, err) < 0 ||
	    json_read_u64(obj, "confirmed", INT64_MAX, &ret_status->confirmed, err) < 0 ||
	    json_read_u64(obj, "port", UINT16_MAX, &ret_status->port, err) < 0 ||
	    json_read_u64(obj, "interval", INT32_MAX, &ret_status->checkpoint_interval_ms, err) <
		    0 ||
	    json_read_u64(obj, "pid", INT32_MAX, &ret_status->pid, err) < 0 ||
	    json_read_u64(obj, "start_time", INT64_MAX, &ret_status->start_time, err) < 0)
		return -EINVAL;
	return parse_devices(obj, &ret_status->devices, err);
}

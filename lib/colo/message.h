/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a supervisor reports, as JSON: to its peer whenever it changes, and to the agent.
 * Functions that parse return 0 or -EINVAL, and validate every member.
 */
#pragma once

#include <netinet/in.h>

#include "lib/colo/domain.h"
#include "lib/colo/rules.h"
#include "lib/util/json.h"
#include "lib/vm/virt/monitor.h"

#define COLO_FORMAT 1
#define COLO_PROBLEM_SIZE 768
#define COLO_SHARING_SIZE 32768

struct colo_message {
	char node[NAME_SIZE];
	struct colo_member member;
	/* This node's last probe, and the last one received from the peer: colo_probe_write(). */
	uint64_t challenge, response;
	char address[INET6_ADDRSTRLEN]; /* numeric, on the replication network; may be "" */
	unsigned int percent; /* of the copy in progress */
	char problem[COLO_PROBLEM_SIZE]; /* why the guest is not protected; may be "" */
};

/* What a secondary needs. It is part of the message while the phase is COLO_OFFERING. */
struct colo_offer {
	char xml[COLO_XML_MAX];
	uint64_t qemu_version; /* major * 1000000 + minor * 1000 + micro */
	unsigned int ndisks;
	uint64_t sizes[COLO_MAX_DISKS]; /* bytes */
	char sharing[COLO_SHARING_SIZE]; /* the reply of sharing_op_begin as text; may be "" */
};

/* The supervisor's state, from which a restarted supervisor continues. */
struct colo_status {
	struct colo_message self;
	struct colo_message peer;
	bool peer_present;
	uint64_t confirmed; /* the challenge that a primary has responded to */
	char summary[COLO_PROBLEM_SIZE]; /* for people */

	uint64_t serial; /* of the goal in self.member */
	bool goal_served;
	char refusal[COLO_PROBLEM_SIZE]; /* why that goal was not reached; may be "" */

	/* QEMU, if the phase is later than COLO_STARTING */
	uint64_t pid, start_time;
	char dir[MONITOR_DIR_SIZE];
	struct colo_devices devices;
	uint64_t port, checkpoint_interval_ms; /* a reload does not change them for QEMU */
	uint64_t nvram_stamp; /* see get_nvram_stamp(); from when the memory was copied */
	bool broken, hold;
	bool filtered; /* its IPv6 and VLAN frames are dropped */
	bool filter_unknown; /* a change of that has not been completed */
};

/* Static strings, as in JSON and messages. */
const char *colo_phase_name(enum colo_phase phase);
const char *colo_disk_name(enum colo_disk disk);
const char *colo_goal_name(enum colo_goal goal);

int colo_disk_parse(struct json_object *obj, enum colo_disk *ret_disk, struct ferry_error *err);
int colo_goal_parse(struct json_object *obj, enum colo_goal *ret_goal, struct ferry_error *err);

/* OFFER may be NULL. The caller releases the result. */
struct json_object *colo_message_format(const struct colo_message *message,
					const struct colo_offer *offer);

/* RET_OFFER, which may be NULL, is filled only in COLO_OFFERING. Both are undefined on error. */
int colo_message_parse(struct json_object *obj, struct colo_message *ret_message,
		       struct colo_offer *ret_offer, struct ferry_error *err);

struct json_object *colo_status_format(const struct colo_status *status);
int colo_status_parse(struct json_object *obj, struct colo_status *ret_status,
		      struct ferry_error *err);

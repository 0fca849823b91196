/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Something that needs the administrator's attention. ferry status shows only the text, and ferry
 * verify also the code. The codes are explained in doc/howto/monitor.md.
 */
#pragma once

#include <glib.h>

#include "lib/util/json.h"

enum problem_code {
	PROBLEM_ADVICE, /* a hint in ferry status, which is not a finding of ferry verify */

	/* The cluster */
	PROBLEM_FENCING,
	PROBLEM_QUORUM,
	PROBLEM_NO_FAILOVER,
	PROBLEM_MEMORY,
	PROBLEM_JOB,

	/* Nodes */
	PROBLEM_NO_ANSWER,
	PROBLEM_NODE_OFFLINE,
	PROBLEM_NODE_STANDBY,
	PROBLEM_NODE_MAINTENANCE,
	PROBLEM_CLOCK,
	PROBLEM_VERSION,
	PROBLEM_AGENT,
	PROBLEM_HOOK,
	PROBLEM_AUTHKEY,
	PROBLEM_CERTIFICATE,
	PROBLEM_CONNECTION,
	PROBLEM_LVM_FILTER,
	PROBLEM_SPACE,
	PROBLEM_UNUSED_VOLUME,

	/* Replicas */
	PROBLEM_NOT_REDUNDANT,
	PROBLEM_LESS_REDUNDANT,
	PROBLEM_RESYNC,
	PROBLEM_STANDALONE,
	PROBLEM_SPLIT_BRAIN,
	PROBLEM_MISMATCH,
	PROBLEM_UNVERIFIED,
	PROBLEM_DISK_BANNED,
	PROBLEM_DRBD_FILE,
	PROBLEM_DRBD_FILE_DIFFERS,
	PROBLEM_DRBD_OPTIONS,
	PROBLEM_DRBD_RESYNC,
	PROBLEM_BLOCK_SIZE,
	PROBLEM_OFF_DRBD,

	/* Guests */
	PROBLEM_NOT_RUNNING,
	PROBLEM_IN_TRANSITION,
	PROBLEM_FAILED,
	PROBLEM_PAST_FAILURE,
	PROBLEM_UNMANAGED,
	PROBLEM_CONSTRAINT,
	PROBLEM_MISSING_CONSTRAINT,
	PROBLEM_CANNOT_START,
	PROBLEM_NO_LINK,
	PROBLEM_AUTOSTART,
	PROBLEM_CPU,
	PROBLEM_HOST_CPU,
	PROBLEM_FIRMWARE_STATE,
	PROBLEM_CD_IMAGE,
	PROBLEM_XML_DIFFERS,
	PROBLEM_UNSAVED_CHANGE,
	PROBLEM_STALE_DISK,
	PROBLEM_CODES
};

struct problem {
	enum problem_code code;
	char *node; /* that it is about, or "" */
	char *message;
	char *hint; /* what to do about it, or "" */
	char *text; /* "message; hint", or only the message */
};

/* Returns an empty array of struct problem, which the caller frees. */
GPtrArray *problems_new(void);

/* Append a problem with a copy of NODE, unless PROBLEMS has one with the same text. */
void problems_add(GPtrArray *problems, enum problem_code code, const char *node, const char *fmt,
		  ...) G_GNUC_PRINTF(4, 5);

/* Give the last of PROBLEMS a hint, which may be empty. */
void problems_advise(GPtrArray *problems, const char *fmt, ...) G_GNUC_PRINTF(2, 3);

/*
 * Take apart the TEXT of a struct ferry_error, which has the form "object: problem; hint". Returns
 * the hint within TEXT, or "". The caller frees *RET_MESSAGE.
 */
const char *problem_split_error(const char *text, char **ret_message);

/* Returns the text of problem number INDEX, which must exist. PROBLEMS owns it. */
const char *problems_text(const GPtrArray *problems, unsigned int index);

/*
 * Returns an array of objects with "code", "message" and "hint", which the caller releases. It is
 * for the replies of a node, which has the same version, and so the same numbers for the codes.
 */
struct json_object *problems_to_json(const GPtrArray *problems);

/* Returns the code in such an object, or PROBLEM_NO_ANSWER if that is invalid. */
enum problem_code problem_read_code(struct json_object *problem);

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Adding, growing and removing the disks of a guest behind a gate. The caller holds the guest's
 * lock. Functions return 0 or -errno. See doc/design/disks.md.
 */
#pragma once

#include "lib/admin/definition/guest.h"
#include "lib/admin/disk/change.h"
#include "lib/admin/job/job.h"

struct disk_request {
	enum disk_action action;
	const char *target; /* vdb */
	uint64_t bytes; /* a multiple of 1 MiB; not for DISK_REMOVE */
	bool is_increase; /* BYTES is added to the present size */
	const char *vg, *thin_pool; /* if both are NULL, those of volume 0 on each node */
	bool ignore_checkpoint; /* it is about to become stale */
};

struct disk_node {
	char name[NAME_SIZE];
	struct json_object *facts; /* of disk_op_inspect; NULL if it has not answered */
	struct ferry_error error; /* why not */
};

struct disk_job {
	/* Set by the caller. The functions are optional, and get ARG. */
	const struct admin_guest *guest;
	void (*announce)(void *arg, const struct job_step *step);
	void (*progress)(void *arg, const char *node, uint64_t done, uint64_t total);
	void *arg;

	unsigned int nnodes;
	struct disk_node nodes[DRBD_MAX_PEERS + 1]; /* the guest's home is the first */
	struct disk_change change;
	char primary[NAME_SIZE]; /* host name of the node that is held as Primary, or "" */
	bool is_resumed; /* CHANGE is from a journal */
	char *pending; /* why a new disk waits for a restart, or NULL */
};

void disk_job_clear(struct disk_job *job);
#define disk_job_auto ferry_cleanup(disk_job_clear)

/* Ask the hosts of the guest's DRBD resource. Only its home must answer. */
int disk_survey(struct disk_job *job, struct ferry_error *err);

/* After that: NODE's object for VOLUME (ops.h), which JOB owns, or NULL. */
struct json_object *disk_get_volume(const struct disk_node *node, unsigned int volume);

/* After that: the size of VOLUME as the guest sees it, or 0 if it is down. */
uint64_t disk_get_bytes(const struct disk_job *job, unsigned int volume);

/* Survey, and fail if a change is unfinished. */
int disk_require_finished(struct disk_job *job, struct ferry_error *err);

/* Survey, and plan or resume REQUEST. Changes nothing. */
int disk_plan(struct disk_job *job, const struct disk_request *request, struct ferry_error *err);

/* Carry out the plan, or in a DRY_RUN only announce its steps. */
int disk_run(struct disk_job *job, bool dry_run, struct ferry_error *err);

/* Survey, and undo the unfinished change, which must have the action and target of REQUEST. */
int disk_abort(struct disk_job *job, const struct disk_request *request, struct ferry_error *err);

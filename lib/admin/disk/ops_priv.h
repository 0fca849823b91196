/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the steps of disk_op_step share. Sizes are in bytes. Functions return 0 or -errno. */
#pragma once

#include "lib/admin/disk/change.h"
#include "lib/admin/replica/zero.h"
#include "lib/drbd/drbd.h"

#define STEP_SETTLE_MS 60000
#define STEP_POLL_MS 200

struct step_context {
	struct disk_change change;
	struct drbd_conf conf; /* from the files */
	struct drbd_state state;
	int index; /* of the volume in CONF, or -1 */
	int minor; /* of the volume in the kernel, or -1 */
	uint64_t present, wanted; /* sizes of the DRBD device */
	const struct node_step *step;
	struct json_object *args, *reply;
	struct ferry_deadline deadline;
};

struct node_step {
	const char *name;
	int (*run)(struct step_context *ctx, struct ferry_error *err);
	bool is_atomic; /* the agents wait for it, and it is completed if the command is killed */
};

/* Each table ends with a step that has no name. */
extern const struct node_step disk_volume_steps[], disk_grow_steps[], disk_connection_steps[],
	disk_guest_steps[];

/* Returns the size of /dev/drbdMINOR, or 0 if it is not attached. */
uint64_t step_device_bytes(int minor);

/* Read DRBD's files and state into CTX. */
int step_refresh(struct step_context *ctx, struct ferry_error *err);

/* Run COMMAND on the volume. FIRST and SECOND are options, and may be NULL. */
int step_drbdsetup(const struct step_context *ctx, const char *command, const char *first,
		   const char *second, struct ferry_error *err);

/* Drop the volume of that NUMBER from STATE, so that only the others are judged. */
void step_forget_volume(struct drbd_state *state, int number);

/* Give the volume BYTES in DRBD's file, adding it if necessary. With 0 BYTES, delete it. */
int step_edit_file(const struct step_context *ctx, uint64_t bytes, struct ferry_error *err);

/* Fail if step_edit_file() could not do that. */
int step_check_edit(const struct step_context *ctx, uint64_t bytes, struct ferry_error *err);

/* Fail unless VG has room for BYTES more or, if POOL is not "", has that thin pool. */
int step_check_space(const struct step_context *ctx, const char *vg, const char *pool,
		     uint64_t bytes, struct ferry_error *err);

/* Make the volume's backing devices large enough, or without APPLY only check for space. */
int step_extend_devices(const struct step_context *ctx, bool apply, struct ferry_error *err);

/* Zero the next part of PATH between BEGIN and the wanted size, and reply with the progress. */
int step_zero_part(const struct step_context *ctx, const char *path, uint64_t begin,
		   enum zero_method method, struct ferry_error *err);

/* Returns where this node puts a new volume, or NULL on error. */
const struct disk_place *step_find_place(const struct step_context *ctx, struct ferry_error *err);

/* On a Primary of DRBD 9 with an Outdated peer: make the next connection begin with a resync. */
int step_require_resync(const struct step_context *ctx, struct ferry_error *err);

/* In an atomic step: call volumes_drain(), refresh CTX, call CHANGE, and resume the gates. */
int step_run_drained(struct step_context *ctx,
		     int (*change)(struct step_context *ctx, struct ferry_error *err),
		     struct ferry_error *err);

/* Connect the peers that are StandAlone. */
int step_reconnect(struct step_context *ctx, struct ferry_error *err);

/* Returns -EBUSY if the guest is starting or migrating here, or has a job in libvirt. */
int step_require_idle(const struct step_context *ctx, struct ferry_error *err);

/* A condition for drbd_wait() */
bool step_is_redundant(const struct drbd_state *state, void *arg);

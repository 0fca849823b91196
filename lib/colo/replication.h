/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * COLO's procedures, as QMP commands. Sources: QEMU's "COLO" and "Block replication" manuals.
 *
 * Both QEMUs start as ordinary domains. The block nodes are inserted between libvirt's node and its
 * device by setting the device's drive property, and are taken out again at a failover:
 *
 *	primary                             secondary
 *	device                              device
 *	  quorum, vote-threshold 2            replication
 *	    libvirt's node                      active disk -> hidden disk
 *	    nbd ----------------------------->    libvirt's node
 *
 * With that threshold, a write that misses the replica pauses the guest instead of completing.
 *
 * For each interface, the primary mirrors input to the secondary, and colo-compare holds its output
 * until the secondary's matches or a checkpoint has been taken. The secondary's tap is not used.
 *
 * Functions return 0 or -errno unless noted. Each command gets stall_timeout.
 */
#pragma once

#include "lib/colo/colo.h"

/* What QEMU's events have reported. The caller may reset it. */
struct colo_events {
	int64_t resumed_at; /* now_ms() of the last resume, which ends every checkpoint */
	bool migration_changed;
	bool exited; /* COLO waits for a failover */
	bool replica_failed, disk_failed;
};

/* The monitor's callback. ARG is a struct colo_events. */
void colo_note_event(void *arg, const char *event, struct json_object *data);

struct colo_qemu {
	const struct colo_opts *opts;
	struct monitor *monitor;
	pid_t pid;
	const char *dir;
	struct colo_devices *devices;
	struct colo_events events;
};

/* Connect to the monitor. Afterwards the caller closes QEMU->monitor. */
int colo_qemu_open(struct colo_qemu *qemu, struct ferry_error *err);

/* Returns 1 if the vCPUs are running, 0 if not, or -errno if the main loop does not respond. */
int colo_qemu_is_running(struct colo_qemu *qemu, struct ferry_error *err);

/* Complete QEMU->devices, whose aliases are known, and get the version as in colo_offer. */
int colo_qemu_inspect(struct colo_qemu *qemu, uint64_t *ret_version, struct ferry_error *err);

/*
 * Shut down all of replication's connections, which unblocks a QEMU that waits for a silent peer.
 * The guest's output stays held. Works without QEMU->monitor too.
 */
void colo_qemu_yank(struct colo_qemu *qemu);

/* Synchronization, in this order. SELF and PEER are numeric addresses. */
int colo_primary_listen(struct colo_qemu *qemu, const char *self, struct ferry_error *err);
int colo_secondary_prepare(struct colo_qemu *qemu, const char *self, const char *peer,
			   struct ferry_error *err);
int colo_primary_copy_disks(struct colo_qemu *qemu, const char *peer, struct ferry_error *err);
int colo_primary_copy_memory(struct colo_qemu *qemu, const char *peer, struct ferry_error *err);
int colo_primary_switch_over(struct colo_qemu *qemu, struct ferry_error *err);

struct colo_progress {
	bool ready; /* for the next stage of the synchronization */
	bool throttled; /* auto-converge can do no more */
	uint64_t moved; /* bytes so far */
	unsigned int percent;
};

int colo_primary_poll_disks(struct colo_qemu *qemu, struct colo_progress *ret_progress,
			    struct ferry_error *err);
int colo_primary_poll_memory(struct colo_qemu *qemu, struct colo_progress *ret_progress,
			     struct ferry_error *err);

/* Take a checkpoint now, and return as soon as it is complete. */
int colo_primary_checkpoint(struct colo_qemu *qemu, struct ferry_error *err);

/* End replication or any stage of a synchronization, and let the guest run alone. Idempotent. */
int colo_primary_detach(struct colo_qemu *qemu, struct ferry_error *err);

/*
 * Fail over, pause the guest, and commit its disk buffers; -EAGAIN while that goes on. After
 * success the local disks are complete and flushed, and nothing has left the guest. Idempotent.
 */
int colo_secondary_fail_over(struct colo_qemu *qemu, struct ferry_error *err);

/* After colo_secondary_fail_over(), resume the guest on this node's disks and interfaces. */
int colo_secondary_resume(struct colo_qemu *qemu, struct ferry_error *err);

/* After a detach or a resume: remove the rest, while the guest runs. Idempotent. */
int colo_qemu_clean_up(struct colo_qemu *qemu, struct ferry_error *err);

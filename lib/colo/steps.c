/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The steps of a COLO supervisor. */
#include <errno.h>
#include <glib.h>
#include <inttypes.h>
#include <string.h>

#include "lib/colo/host.h"
#include "lib/colo/images.h"
#include "lib/colo/launch.h"
#include "lib/colo/supervisor_priv.h"
#include "lib/owner/disk.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

#define POLL_MS 200
#define FAILED_STEP_MS 1000
#define QUERY_TIMEOUT_MS 20000
#define KILL_TIMEOUT_MS 10000
#define OFFER_TIMEOUT_MS (COLO_LAUNCH_TIMEOUT_MS + 60000)
#define RETRY_MIN_MS 1000
#define RETRY_MAX_MS 60000
#define HANDOVER_ATTEMPTS 5
#define THROTTLED_MAX_MS 60000

static int set_disk(struct supervisor *sv, enum colo_disk disk, struct ferry_error *err)
{
	int r;

	if (sv->status.self.member.disk == disk && !sv->status.self.member.other_peer)
		return 0;
	r = colo_disk_write(sv->opts->domain, disk, sv->opts->peer, err);
	if (r < 0)
		return r;
	sv->status.self.member.disk = disk;
	sv->status.self.member.other_peer = false;
	trace_event("disk-recorded", "%s: %s", sv->opts->domain, colo_disk_name(disk));
	return 0;
}

static void refuse(struct supervisor *sv, const char *reason)
{
	sv->status.goal_served = true;
	g_strlcpy(sv->status.refusal, reason, sizeof sv->status.refusal);
}

/* A QEMU that is blocked on its storage never runs again. The monitor reports it if it stays. */
static int destroy(struct supervisor *sv, const char *reason, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = colo_kill(sv->opts, deadline_in(KILL_TIMEOUT_MS), &cause);

	if (r < 0 && r != -ETIMEDOUT)
		return error_set(err, cause.code, -r, "%s", cause.text);
	if (r < 0)
		supervisor_set_problem(sv, cause.text);
	supervisor_release(sv);
	supervisor_set_phase(sv, COLO_IDLE, reason);
	return 0;
}

/* A blocked QEMU accepts no new connection. */
static int unblock(struct supervisor *sv, struct ferry_error *err)
{
	if (!sv->qemu.monitor)
		colo_qemu_yank(&sv->qemu);
	return supervisor_attach(sv, err);
}

static void begin_start(struct supervisor *sv)
{
	sv->status.self.member.handed_over = false;
	sv->status.self.member.handed_over_held = false;
	supervisor_set_phase(sv, COLO_STARTING, NULL);
	supervisor_publish(sv);
}

static int boot(struct supervisor *sv, struct ferry_error *err)
{
	int r;

	sv->status.goal_served = true;
	begin_start(sv);
	r = colo_launch_primary(sv->opts, &sv->status, err);
	if (r < 0) {
		refuse(sv, err->text);
		return r;
	}
	supervisor_set_problem(sv, "");
	supervisor_set_phase(sv, COLO_UNPROTECTED, "booted");
	return 0;
}

static int check_sizes(const struct supervisor *sv, struct ferry_error *err)
{
	const struct colo_devices *devices = &sv->status.devices;

	for (unsigned int i = 0; i < devices->ndisks; i++)
		if (devices->disks[i].size != sv->peer_offer.sizes[i])
			return error_set(err, OCF_ERR_INSTALLED, EINVAL,
					 "disk %s has %" PRIu64 " bytes here and %" PRIu64
					 " on %s; resize it, or delete its image to have it "
					 "created",
					 devices->disks[i].alias, devices->disks[i].size,
					 sv->peer_offer.sizes[i], sv->opts->peer);
	return 0;
}

static int begin_session(struct supervisor *sv, struct ferry_error *err)
{
	int r = colo_check_tls(sv->opts, err);

	sv->session = *sv->opts;
	sv->status.port = sv->opts->port;
	sv->status.checkpoint_interval_ms = sv->opts->checkpoint_interval_ms;
	if (r < 0)
		return r;
	return colo_local_address(sv->opts, deadline_in(QUERY_TIMEOUT_MS), sv->status.self.address,
				  err);
}

/* After an error the phase is still COLO_STARTING, whose next step is to destroy. */
static int receive(struct supervisor *sv, struct ferry_error *err)
{
	struct colo_status *status = &sv->status;
	uint64_t version;

	g_strlcpy(status->self.member.session, status->peer.member.session, NONCE_SIZE);
	begin_start(sv);
	if (begin_session(sv, err) < 0 ||
	    colo_launch_secondary(sv->opts, &sv->peer_offer, status, err) < 0 ||
	    supervisor_attach(sv, err) < 0 || colo_qemu_inspect(&sv->qemu, &version, err) < 0 ||
	    check_sizes(sv, err) < 0 ||
	    colo_secondary_connect(&sv->qemu, status->peer.address, err) < 0 ||
	    colo_secondary_listen(&sv->qemu, status->self.address, err) < 0 ||
	    set_disk(sv, COLO_DISK_INCONSISTENT, err) < 0)
		return -EIO;
	colo_images_mark_copies(sv->opts->domain);
	supervisor_set_problem(sv, "");
	supervisor_set_phase(sv, COLO_RECEIVING, NULL);
	return 0;
}

static int confirm(struct supervisor *sv, struct ferry_error *err)
{
	int r = set_disk(sv, COLO_DISK_REPLICA, err);

	if (r == 0)
		supervisor_set_phase(sv, COLO_SECONDARY, NULL);
	return r;
}

static int resume(struct supervisor *sv, struct ferry_error *err)
{
	if (supervisor_attach(sv, err) < 0 || colo_secondary_resume(&sv->qemu, err) < 0)
		return -EIO;
	sv->status.broken = true;
	supervisor_set_phase(sv, COLO_UNPROTECTED, "resumed");
	return 0;
}

/* Until the buffers are committed, the disks are useless, and the old primary's are the newest. */
static int fail_over(struct supervisor *sv, struct ferry_error *err)
{
	int r;

	if (set_disk(sv, COLO_DISK_INCONSISTENT, err) < 0 || unblock(sv, err) < 0)
		return -EIO;
	r = colo_secondary_fail_over(&sv->qemu, err);
	return r < 0 ? r : set_disk(sv, COLO_DISK_NEWEST, err);
}

static int take_over(struct supervisor *sv, const char *reason, struct ferry_error *err)
{
	struct colo_status *status = &sv->status;
	int r = 0;

	if (status->self.member.phase == COLO_SECONDARY) {
		status->hold = status->peer.member.handed_over_held;
		supervisor_set_phase(sv, COLO_TAKING_OVER, reason);
		supervisor_publish(sv);
	}
	if (status->self.member.disk != COLO_DISK_NEWEST)
		r = fail_over(sv, err);
	if (r < 0)
		return r == -EAGAIN ? 0 : r;
	if (!status->hold)
		return resume(sv, err);
	supervisor_set_phase(sv, COLO_HELD, NULL);
	return 0;
}

static void delay_retry(struct supervisor *sv)
{
	sv->retry_ms = CLAMP(sv->retry_ms * 2, RETRY_MIN_MS, RETRY_MAX_MS);
	sv->retry_at = deadline_in(sv->retry_ms);
	sv->status.goal_served |= ++sv->failures >= HANDOVER_ATTEMPTS;
}

static int prepare_offer(struct supervisor *sv, struct ferry_error *err)
{
	struct colo_status *status = &sv->status;
	bool running;

	if (supervisor_attach(sv, err) < 0 || colo_qemu_is_running(&sv->qemu, &running, err) < 0)
		return -EIO;
	if (!running)
		return error_set(err, OCF_ERR_GENERIC, EAGAIN,
				 "the guest is paused, and COLO would resume it; see virsh "
				 "domstate --reason");
	if (begin_session(sv, err) < 0 ||
	    colo_describe(sv->opts, &sv->offer, &status->devices, err) < 0 ||
	    colo_qemu_inspect(&sv->qemu, &sv->offer.qemu_version, err) < 0 ||
	    nonce_generate(status->self.member.session, err) < 0)
		return -EIO;
	sv->offer.ndisks = status->devices.ndisks;
	for (unsigned int i = 0; i < status->devices.ndisks; i++)
		sv->offer.sizes[i] = status->devices.disks[i].size;
	/* Until it is offered, this is left for the next step to clean up. */
	status->broken = true;
	supervisor_publish(sv);
	return colo_primary_listen(&sv->qemu, status->self.address, err);
}

static int offer(struct supervisor *sv, struct ferry_error *err)
{
	int r = prepare_offer(sv, err);

	if (r < 0) {
		if (!sv->status.broken)
			sv->status.devices = (struct colo_devices){ 0 };
		delay_retry(sv);
		return r;
	}
	sv->status.broken = false;
	sv->stalls_at = deadline_in(OFFER_TIMEOUT_MS);
	supervisor_set_phase(sv, COLO_OFFERING, NULL);
	return 0;
}

static void note_progress(struct supervisor *sv, const struct colo_progress *progress)
{
	if (progress->moved != sv->moved)
		sv->stalls_at = deadline_in(sv->opts->stall_timeout_s * 1000LL);
	sv->moved = progress->moved;
	sv->throttled_until = progress->throttled
				      ? deadline_min(sv->throttled_until, THROTTLED_MAX_MS)
				      : deadline_never();
	sv->status.self.percent = progress->percent;
}

static void begin_copy(struct supervisor *sv, enum colo_phase phase)
{
	sv->moved = 1;
	note_progress(sv, &(struct colo_progress){ 0 });
	supervisor_set_problem(sv, "");
	supervisor_set_phase(sv, phase, NULL);
}

/* The peer becomes promotable when it hears of this phase, so the record comes first. */
static int begin_colo(struct supervisor *sv, struct ferry_error *err)
{
	if (colo_primary_switch_over(&sv->qemu, err) < 0 ||
	    set_disk(sv, COLO_DISK_ORIGINAL, err) < 0)
		return -EIO;
	sv->retry_ms /= 4;
	supervisor_set_phase(sv, COLO_PRIMARY, NULL);
	return 0;
}

static int advance(struct supervisor *sv, struct ferry_error *err)
{
	const enum colo_phase phase = sv->status.self.member.phase;
	const char *peer = sv->status.peer.address;
	struct colo_progress progress;
	int r;

	if (phase == COLO_OFFERING) {
		r = colo_primary_copy_disks(&sv->qemu, peer, err);
		if (r == 0)
			begin_copy(sv, COLO_COPYING_DISKS);
		return r;
	}
	r = phase == COLO_COPYING_DISKS ? colo_primary_poll_disks(&sv->qemu, &progress, err)
					: colo_primary_poll_memory(&sv->qemu, &progress, err);
	if (r < 0)
		return r;
	note_progress(sv, &progress);
	if (!progress.ready && deadline_passed(sv->stalls_at))
		return error_set(err, OCF_ERR_GENERIC, ETIMEDOUT,
				 "the synchronization has stalled; check the replication network");
	if (!progress.ready && deadline_passed(sv->throttled_until))
		return error_set(err, OCF_ERR_GENERIC, ETIMEDOUT,
				 "the memory copy does not converge; raise sync_bandwidth, or use "
				 "a faster network");
	if (!progress.ready)
		return 0;
	if (phase == COLO_COPYING_MEMORY)
		return begin_colo(sv, err);
	sv->status.nvram_stamp = supervisor_nvram_stamp(sv);
	r = colo_primary_copy_memory(&sv->qemu, peer, err);
	if (r == 0)
		begin_copy(sv, COLO_COPYING_MEMORY);
	return r;
}

static int synchronize(struct supervisor *sv, struct ferry_error *err)
{
	int r = advance(sv, err);

	sv->status.broken |= r < 0;
	return r;
}

/* If the fault is the primary's own, the secondary is the copy to keep, and must not be told. */
static int isolate(struct supervisor *sv, const char *reason, struct ferry_error *err)
{
	bool running;

	sv->status.broken = true;
	colo_qemu_yank(&sv->qemu);
	sv->hung = supervisor_attach(sv, err) < 0 ||
		   colo_qemu_is_running(&sv->qemu, &running, err) < 0;
	if (sv->hung)
		return -EIO;
	supervisor_set_phase(sv, COLO_ISOLATED, reason);
	return 0;
}

static int clean_up(struct supervisor *sv, struct ferry_error *err)
{
	if (supervisor_attach(sv, err) < 0 || colo_qemu_clean_up(&sv->qemu, err) < 0)
		return -EIO;
	sv->qemu.events = (struct colo_events){ 0 };
	sv->status.devices = (struct colo_devices){ 0 };
	sv->status.broken = false;
	return 0;
}

static int detach(struct supervisor *sv, const char *reason, struct ferry_error *err)
{
	struct colo_status *status = &sv->status;

	status->broken = true;
	if (status->self.member.phase == COLO_PRIMARY)
		supervisor_set_phase(sv, COLO_ISOLATED, reason);
	if (set_disk(sv, COLO_DISK_NEWEST, err) < 0 || unblock(sv, err) < 0 ||
	    colo_primary_detach(&sv->qemu, err) < 0)
		return -EIO;
	sv->hung = false;
	delay_retry(sv);
	supervisor_set_phase(sv, COLO_UNPROTECTED, reason);
	return 0;
}

/* The checkpoint brings along what COLO does not compare, such as the console. */
static int hand_over(struct supervisor *sv, struct ferry_error *err)
{
	struct colo_member *self = &sv->status.self.member;

	if (supervisor_attach(sv, err) < 0 || colo_primary_checkpoint(&sv->qemu, err) < 0) {
		sv->status.broken = true;
		return -EIO;
	}
	if (supervisor_nvram_stamp(sv) != sv->status.nvram_stamp) {
		sv->status.broken = true;
		return error_set(err, OCF_ERR_GENERIC, EAGAIN,
				 "the guest has changed its UEFI variables");
	}
	if (destroy(sv, "handing the guest over", err) < 0)
		return -EIO;
	self->handed_over = true;
	self->handed_over_held = self->goal == COLO_GOAL_HAND_OVER_HELD;
	return 0;
}

static int run_step(struct supervisor *sv, struct colo_decision decision, struct ferry_error *err)
{
	switch (decision.step) {
	case COLO_REFUSE:
		refuse(sv, decision.reason);
		return 0;
	case COLO_MARK_NEWEST:
		return set_disk(sv, COLO_DISK_NEWEST, err);
	case COLO_MARK_REPLICA:
		if (colo_images_keep_nvram(sv->opts->domain, err) < 0)
			return -EIO;
		return set_disk(sv, COLO_DISK_REPLICA, err);
	case COLO_BOOT:
		return boot(sv, err);
	case COLO_RECEIVE:
		return receive(sv, err);
	case COLO_CONFIRM:
		return confirm(sv, err);
	case COLO_TAKE_OVER:
		return take_over(sv, decision.reason, err);
	case COLO_RESUME:
		return resume(sv, err);
	case COLO_OFFER:
		return offer(sv, err);
	case COLO_SYNCHRONIZE:
		return synchronize(sv, err);
	case COLO_ISOLATE:
		return isolate(sv, decision.reason, err);
	case COLO_DETACH:
		return detach(sv, decision.reason, err);
	case COLO_CLEAN_UP:
		return clean_up(sv, err);
	case COLO_HAND_OVER:
		return hand_over(sv, err);
	case COLO_DESTROY:
		return destroy(sv, decision.reason, err);
	default:
		return 0;
	}
}

int64_t supervisor_step(struct supervisor *sv, struct colo_decision decision)
{
	const enum colo_step step = decision.step;
	struct ferry_error err = FERRY_ERROR_INIT;

	if (run_step(sv, decision, &err) == 0) {
		if (step == COLO_TAKE_OVER)
			supervisor_set_problem(sv, "");
		return step == COLO_SYNCHRONIZE || step == COLO_REFUSE ? POLL_MS : 0;
	}
	if (step == COLO_TAKE_OVER)
		error_context(&err, "the takeover is being retried (a restart of the resource "
				    "gives up the memory)");
	supervisor_set_problem(sv, err.text);
	/* The guest may be waiting for the step that cleans up. */
	return step == COLO_SYNCHRONIZE ? 0 : FAILED_STEP_MS;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A COLO supervisor: what it observes and publishes, the steps that it takes, and its loop. */
#include "lib/colo/supervisor.h"

#include <errno.h>
#include <glib.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/cluster/cluster.h"
#include "lib/cluster/cpg.h"
#include "lib/colo/host.h"
#include "lib/colo/images.h"
#include "lib/colo/launch.h"
#include "lib/colo/supervisor_priv.h"
#include "lib/fence/peer.h"
#include "lib/owner/disk.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/vm/virt/hypervisor.h"

#define TICK_MS 1000
#define CIB_POLL_MS 250
#define REFRESH_MS 10000
#define CLUSTER_TIMEOUT_MS 5000
#define EXIT_TIMEOUT_MS 5000
#define MISSING_MS 20000 /* the peer's monitor has restarted a dead supervisor by then */
#define POLL_MS 200
#define FAILED_STEP_MS 1000
#define QUERY_TIMEOUT_MS 20000
#define KILL_TIMEOUT_MS 10000
#define OFFER_TIMEOUT_MS (COLO_LAUNCH_TIMEOUT_MS + 60000)
#define RETRY_MIN_MS 1000
#define RETRY_MAX_MS 60000
#define HANDOVER_ATTEMPTS 5
#define THROTTLED_MAX_MS 60000

static void reconcile(void *arg);

static void schedule(struct supervisor *sv, int64_t ms)
{
	if (sv->timer)
		qb_loop_timer_del(sv->loop, sv->timer);
	qb_loop_timer_add(sv->loop, QB_LOOP_MED, (uint64_t)ms * NS_PER_MS, sv, reconcile,
			  &sv->timer);
}

static void set_phase(struct supervisor *sv, enum colo_phase phase, const char *reason)
{
	const char *domain = sv->opts->domain, *separator = reason ? ": " : "";
	g_autofree char *event = g_strconcat("phase-", colo_phase_name(phase), NULL);

	sv->status.self.member.phase = phase;
	sv->status.self.percent = 0;
	/* Without a QEMU the goal cannot be reached, so let a waiting promote action fail now. */
	if (phase == COLO_IDLE && sv->status.self.member.goal == COLO_GOAL_RUN &&
	    !sv->status.refusal[0])
		g_strlcpy(sv->status.refusal, reason, sizeof sv->status.refusal);
	log_info("%s: %s%s%s", domain, colo_phase_name(phase), separator, reason ? reason : "");
	trace_event(event, "%s%s%s", domain, separator, reason ? reason : "");
}

/* Log PROBLEM unless it is known, and keep it for the status. */
static void set_problem(struct supervisor *sv, const char *problem)
{
	if (problem[0] && strcmp(problem, sv->status.self.problem) != 0) {
		log_warning("%s: %s", sv->opts->domain, problem);
		trace_event("problem", "%s: %s", sv->opts->domain, problem);
	}
	g_strlcpy(sv->status.self.problem, problem, sizeof sv->status.self.problem);
}

/* QEMU */

static void close_monitor(struct supervisor *sv)
{
	if (sv->qemu.monitor)
		qb_loop_poll_del(sv->loop, monitor_fd(sv->qemu.monitor));
	monitor_close(take_ptr(sv->qemu.monitor));
}

static void read_events(struct supervisor *sv)
{
	if (sv->qemu.monitor && monitor_dispatch(sv->qemu.monitor, deadline_in(0)) < 0)
		close_monitor(sv);
}

static int32_t on_monitor(int32_t fd, int32_t revents, void *arg)
{
	struct supervisor *sv = arg;
	struct colo_events *events = &sv->qemu.events;

	read_events(sv);
	if (!sv->status.broken && (events->migration_changed || events->exited ||
				   events->replica_failed || events->disk_failed))
		schedule(sv, 0);
	events->migration_changed = false;
	return 0;
}

static int32_t on_process_exit(int32_t fd, int32_t revents, void *arg)
{
	schedule(arg, 0);
	return 0;
}

/* Watch QEMU's process, and connect to its monitor unless that is done. */
static int attach_qemu(struct supervisor *sv, struct ferry_error *err)
{
	int r;

	if (sv->pidfd < 0) {
		sv->qemu.pid = (pid_t)sv->status.pid;
		sv->qemu.events = (struct colo_events){ .resumed_at = now_ms() };
		sv->pidfd = proc_open(sv->qemu.pid);
		if (sv->pidfd >= 0)
			qb_loop_poll_add(sv->loop, QB_LOOP_MED, sv->pidfd, POLLIN, sv,
					 on_process_exit);
	}
	if (sv->qemu.monitor)
		return 0;
	r = colo_qemu_open(&sv->qemu, err);
	if (r == 0)
		qb_loop_poll_add(sv->loop, QB_LOOP_MED, monitor_fd(sv->qemu.monitor), POLLIN, sv,
				 on_monitor);
	return r;
}

/* Stop watching QEMU, which has exited. */
static void release_qemu(struct supervisor *sv)
{
	close_monitor(sv);
	if (sv->pidfd >= 0) {
		qb_loop_poll_del(sv->loop, sv->pidfd);
		close(take_fd(&sv->pidfd));
	}
	sv->qemu.events = (struct colo_events){ 0 };
	sv->hung = false;
	sv->status.pid = 0;
	sv->status.devices = (struct colo_devices){ 0 };
	sv->status.broken = false;
}

/*
 * A number that changes with the guest's UEFI variables; 0 if it has none. QEMU does not track
 * writes to flash, so only a synchronization brings them to the secondary, and no checkpoint does.
 */
static uint64_t get_nvram_stamp(const struct supervisor *sv)
{
	struct domstatus status;
	struct stat st;

	if (virt_status_read(sv->opts->domain, &status) < 0)
		return sv->status.nvram_stamp;
	if (stat(status.firmware.nvram, &st) < 0)
		return 0;
	return (uint64_t)st.st_mtim.tv_sec * 1000000 + (uint64_t)st.st_mtim.tv_nsec / 1000;
}

/* Returns why replication cannot go on, or NULL. */
static const char *find_breakage(const struct supervisor *sv)
{
	const enum colo_phase phase = sv->status.self.member.phase;
	const struct colo_events *events = &sv->qemu.events;
	const int64_t limit =
		sv->session.checkpoint_interval_ms + sv->opts->stall_timeout_s * 1000LL;

	if (phase >= COLO_OFFERING && phase < COLO_PRIMARY && deadline_passed(sv->stalls_at) &&
	    sv->status.peer.member.phase != COLO_RECEIVING)
		return "the other node has not started a secondary in time";
	if (phase != COLO_PRIMARY)
		return NULL;
	if (get_nvram_stamp(sv) != sv->status.nvram_stamp)
		return "the guest has changed its UEFI variables";
	if (events->replica_failed)
		return "a write to the secondary's disk has failed";
	if (events->exited)
		return "a checkpoint has failed";
	if (now_ms() - events->resumed_at > limit)
		return "no checkpoint within stall_timeout; check the replication network";
	return NULL;
}

/*
 * Note whether the primary itself has failed. When it first does, challenge the secondary: the same
 * fault may have hit it, so only a response from after the failure counts.
 */
static void observe_failure(struct supervisor *sv)
{
	const struct colo_events *events = &sv->qemu.events;
	const bool failed = sv->hung || (events->disk_failed && !events->replica_failed);

	if (!failed)
		sv->failed = false;
	else if (!sv->failed)
		sv->failed = colo_probe_write(sv->opts->domain, NULL) == 0;
}

/*
 * Record the guest's disks whenever they change. After a block copy or a snapshot, the image in the
 * config file is outdated, and must not be booted any more.
 */
static void observe_disks(struct supervisor *sv)
{
	uint64_t hash = sv->status.pid;
	struct domstatus status;

	if (!sv->status.pid || !deadline_passed(sv->record_at) ||
	    virt_status_read(sv->opts->domain, &status) < 0 ||
	    (uint64_t)status.pid != sv->status.pid)
		return;
	for (unsigned int i = 0; i < status.nsources; i++)
		hash = hash * 31 + status.sources[i];
	if (hash == sv->recorded || colo_record_running(sv->opts) == 0)
		sv->recorded = hash;
	else
		sv->record_at = deadline_in(REFRESH_MS);
}

static void observe_qemu(struct supervisor *sv)
{
	struct colo_status *status = &sv->status;
	struct ferry_error err = FERRY_ERROR_INIT;
	const char *breakage;

	if (status->self.member.phase <= COLO_STARTING)
		return;
	if (!proc_alive((pid_t)status->pid, status->start_time)) {
		if (status->self.member.goal != COLO_GOAL_SHUT_DOWN)
			set_problem(sv, "QEMU has exited; see its libvirt log");
		release_qemu(sv);
		set_phase(sv, COLO_IDLE, "QEMU has exited");
		return;
	}
	if (sv->pidfd < 0 && attach_qemu(sv, &err) < 0)
		set_problem(sv, err.text);
	read_events(sv);
	if (status->self.member.phase == COLO_SECONDARY && sv->qemu.events.exited)
		status->broken = true;
	breakage = find_breakage(sv);
	if (breakage && !status->broken) {
		set_problem(sv, breakage);
		status->broken = true;
	}
}

/* The peer */

static void on_member(void *arg, uint32_t nodeid, uint32_t pid, bool joined)
{
	struct supervisor *sv = arg;

	if (joined) {
		g_clear_pointer(&sv->sent, g_free);
	} else if (pid == sv->peer_pid) {
		sv->status.peer_present = false;
		sv->missing_at = deadline_in(MISSING_MS);
	}
	schedule(sv, 0);
}

static void on_message(void *arg, uint32_t nodeid, uint32_t pid, const char *text, size_t len)
{
	struct supervisor *sv = arg;
	struct ferry_error err = FERRY_ERROR_INIT;
	json_auto struct json_object *obj = NULL;
	g_autofree struct colo_offer *offer = NULL;
	struct colo_message message;

	if (nodeid == 0) {
		if (sv->undelivered > 0)
			sv->undelivered--;
		return;
	}
	obj = json_read_object(text, len, &err);
	offer = g_new0(struct colo_offer, 1);
	if (!obj || colo_message_parse(obj, &message, offer, &err) < 0) {
		error_context(&err, "message from node %u", nodeid);
		set_problem(sv, err.text);
		return;
	}
	if (g_ascii_strcasecmp(message.node, sv->opts->peer) != 0)
		return;
	if (!sv->status.peer_present) {
		sv->retry_ms = 0;
		sv->retry_at = deadline_in(0);
	}
	sv->status.peer = message;
	sv->status.peer_present = true;
	sv->status.self.response = message.challenge;
	if (message.member.disk == COLO_DISK_ORIGINAL)
		sv->status.confirmed = message.response;
	sv->peer_offer = *offer;
	sv->peer_pid = pid;
	schedule(sv, 0);
}

/*
 * Whether Pacemaker has fenced the peer or stopped the resource there. A secondary that has
 * survived there is probed before it can be promoted: see colo_probe_write().
 */
static bool peer_is_stopped(const struct colo_opts *opts)
{
	return opts->instance &&
	       fence_peer_is_stopped(opts->instance, opts->peer, deadline_in(CLUSTER_TIMEOUT_MS));
}

static bool waits_for_fencing(const struct supervisor *sv)
{
	return sv->status.self.member.phase >= COLO_PRIMARY && !sv->status.peer_present;
}

/*
 * A pair that replicates is left alone when Pacemaker is stopped for maintenance, so the CIB counts
 * only once checkpoints are overdue.
 */
static void observe_peer(struct supervisor *sv)
{
	const struct colo_status *status = &sv->status;
	const int64_t silence_ms = now_ms() - sv->qemu.events.resumed_at;

	if (!waits_for_fencing(sv)) {
		sv->peer_stopped = false;
	} else if (deadline_passed(sv->cib_poll_at) &&
		   (status->broken || silence_ms > 2LL * sv->session.checkpoint_interval_ms)) {
		sv->peer_stopped = peer_is_stopped(sv->opts);
		sv->cib_poll_at = deadline_in(CIB_POLL_MS);
	}
}

/* The agent */

static void observe_files(struct supervisor *sv)
{
	struct colo_status *status = &sv->status;
	struct colo_member *self = &status->self.member;
	struct ferry_error err = FERRY_ERROR_INIT;
	enum colo_goal goal;
	uint64_t serial;

	if (colo_goal_read(sv->opts->domain, &goal, &serial, NULL) == 0 &&
	    serial != status->serial) {
		self->goal = goal;
		status->serial = serial;
		status->goal_served = false;
		sv->failures = 0;
		sv->retry_ms = 0;
		sv->retry_at = deadline_in(0);
		status->refusal[0] = '\0';
	}
	status->self.challenge = colo_probe_read(sv->opts->domain);
	/* A guest that fails later is for Pacemaker to restart. */
	if (self->goal == COLO_GOAL_RUN && colo_has_guest(self->phase))
		status->goal_served = true;
	/* Reread the disk record, because "ferry-colo claim" and "discard" write it too. */
	if (self->phase == COLO_IDLE && colo_disk_read(sv->opts->domain, &self->disk, &err) < 0)
		set_problem(sv, err.text);
	if (self->phase == COLO_IDLE)
		self->other_peer = colo_disk_has_other_peer(sv->opts->domain, sv->opts->peer);
}

static struct colo_view get_view(const struct supervisor *sv)
{
	const uint64_t challenge = sv->status.self.challenge;

	return (struct colo_view){
		.self = sv->status.self.member,
		.peer = sv->status.peer.member,
		.peer_present = sv->status.peer_present,
		.peer_stopped = sv->peer_stopped,
		.peer_missing = !sv->status.peer_present && deadline_passed(sv->missing_at),
		.peer_responded = sv->status.peer.response == challenge,
		.goal_served = sv->status.goal_served,
		.unconfirmed = challenge && sv->status.confirmed != challenge,
		.broken = sv->status.broken,
		.failed = sv->failed,
		.may_retry = deadline_passed(sv->retry_at),
	};
}

/* Publishing */

static const char *summarize(const struct colo_view *view)
{
	switch (view->self.phase) {
	case COLO_IDLE:
		return colo_boot_obstacle(view) ? colo_boot_obstacle(view) : "may be promoted";
	case COLO_SECONDARY:
		if (view->self.goal == COLO_GOAL_REQUEST)
			return "promoted; waiting until the primary hands over or is fenced";
		return view->unconfirmed ? "may be outdated; waiting for the primary, or see "
					   "ferry-colo claim"
					 : "ready to take over";
	case COLO_HELD:
		return "paused until this node is promoted";
	case COLO_UNPROTECTED:
		if (!view->peer_present)
			return "the other node is not available";
		return colo_peer_conflict(view) ? colo_peer_conflict(view)
						: "waiting to synchronize";
	case COLO_PRIMARY:
		if (!view->peer_present)
			return "not protected: the other node's supervisor is absent";
		return "protected";
	case COLO_ISOLATED:
		return "output is held until the secondary is stopped or fenced";
	default:
		return "";
	}
}

static void send_message(struct supervisor *sv)
{
	const bool offering = sv->status.self.member.phase == COLO_OFFERING;
	struct colo_message message = sv->status.self;
	g_autofree char *text = NULL;

	message.member.goal = colo_announced_goal(&message.member);
	text = json_write_line(colo_message_format(&message, offering ? &sv->offer : NULL));
	if (!group_joined(sv->group))
		g_clear_pointer(&sv->sent, g_free);
	if (g_strcmp0(text, sv->sent) == 0)
		return;
	g_clear_pointer(&sv->sent, g_free);
	if (group_send(sv->group, text, strlen(text), NULL) == 0) {
		sv->sent = take_ptr(text);
		sv->undelivered++;
	}
}

/*
 * Write the status file, and send the state to the peer if it has changed. The file comes first,
 * because a restarted supervisor must know all that the peer has been told.
 */
static void publish(struct supervisor *sv)
{
	const struct colo_view view = get_view(sv);
	struct ferry_error err = FERRY_ERROR_INIT;

	g_strlcpy(sv->status.summary, summarize(&view), sizeof sv->status.summary);
	if (colo_status_write(sv->opts->domain, &sv->status, &err) < 0)
		set_problem(sv, err.text);
	send_message(sv);
}

static void update_filter(struct supervisor *sv)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	int r;

	if (!deadline_passed(sv->filter_at))
		return;
	r = colo_update_filter(sv->opts, &sv->status, &err);
	/* A hung libvirtd must not keep the supervisor from its other work. */
	if (r == -ETIMEDOUT)
		sv->filter_at = deadline_in(RETRY_MAX_MS);
	if (r < 0)
		set_problem(sv, err.text);
	else if (g_str_has_prefix(sv->status.self.problem, COLO_FILTER_PROBLEM))
		set_problem(sv, "");
}

/*
 * Update the promotion score and the node attribute. Every change runs Pacemaker's scheduler, so
 * progress is rounded down to tens of percent.
 */
static void update_cluster(struct supervisor *sv)
{
	const struct colo_message *self = &sv->status.self;
	const struct colo_view view = get_view(sv);
	const bool copying =
		view.self.phase == COLO_COPYING_DISKS || view.self.phase == COLO_COPYING_MEMORY;
	const bool refresh = deadline_passed(sv->refresh_at);
	const struct ferry_deadline deadline = deadline_in(CLUSTER_TIMEOUT_MS);
	g_autofree char *name = g_strconcat(COLO_ATTRIBUTE_PREFIX, sv->opts->instance, NULL);
	struct ferry_error err = FERRY_ERROR_INIT;
	const int score = colo_score(&view);
	char value[sizeof sv->attribute];

	if (!sv->opts->instance)
		return;
	g_snprintf(value, sizeof value, copying ? "%s %u%%" : "%s",
		   colo_phase_name(colo_reported_phase(view.self.phase, !view.peer_missing)),
		   self->percent / 10 * 10);
	if (refresh || score != sv->score)
		cluster_set_promotion(sv->opts->instance, score, deadline, &err);
	if (refresh || strcmp(value, sv->attribute) != 0)
		cluster_set_attribute(name, value, sv->cluster_failed, deadline, &err);
	if (err.code && !sv->cluster_failed)
		log_warning("%s: %s", sv->opts->domain, err.text);
	sv->cluster_failed = err.code != 0;
	sv->score = score;
	g_strlcpy(sv->attribute, value, sizeof sv->attribute);
	if (refresh || err.code)
		sv->refresh_at = deadline_in(err.code ? TICK_MS : REFRESH_MS);
}

/* Steps */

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

/*
 * Kill QEMU, and become idle. A timeout is not an error, because a killed QEMU that is blocked on
 * its storage never runs again. The monitor action reports it if it remains.
 */
static int destroy(struct supervisor *sv, const char *reason, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = colo_kill(sv->opts, deadline_in(KILL_TIMEOUT_MS), &cause);

	if (r < 0 && r != -ETIMEDOUT)
		return error_copy_as(err, -r, &cause);
	if (r < 0)
		set_problem(sv, cause.text);
	release_qemu(sv);
	set_phase(sv, COLO_IDLE, reason);
	return 0;
}

/* Connect to QEMU's monitor. A blocked QEMU accepts no new connection, so yank first. */
static int unblock(struct supervisor *sv, struct ferry_error *err)
{
	if (!sv->qemu.monitor)
		colo_qemu_yank(&sv->qemu);
	return attach_qemu(sv, err);
}

static void begin_start(struct supervisor *sv)
{
	sv->status.self.member.handed_over = false;
	sv->status.self.member.handed_over_held = false;
	set_phase(sv, COLO_STARTING, NULL);
	publish(sv);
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
	set_problem(sv, "");
	set_phase(sv, COLO_UNPROTECTED, "booted");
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

/* Start a secondary. An error leaves the phase COLO_STARTING, so the next step destroys QEMU. */
static int receive(struct supervisor *sv, struct ferry_error *err)
{
	struct colo_status *status = &sv->status;
	uint64_t version;
	int r;

	g_strlcpy(status->self.member.session, status->peer.member.session, NONCE_SIZE);
	begin_start(sv);
	r = begin_session(sv, err);
	if (r < 0)
		return r;
	r = colo_launch_secondary(sv->opts, &sv->peer_offer, status, err);
	if (r < 0)
		return r;
	r = attach_qemu(sv, err);
	if (r < 0)
		return r;
	r = colo_qemu_inspect(&sv->qemu, &version, err);
	if (r < 0)
		return r;
	r = check_sizes(sv, err);
	if (r < 0)
		return r;
	r = colo_secondary_prepare(&sv->qemu, status->self.address, status->peer.address, err);
	if (r < 0)
		return r;
	r = set_disk(sv, COLO_DISK_INCONSISTENT, err);
	if (r < 0)
		return r;
	colo_images_mark_copies(sv->opts->domain);
	set_problem(sv, "");
	set_phase(sv, COLO_RECEIVING, NULL);
	return 0;
}

static int resume(struct supervisor *sv, struct ferry_error *err)
{
	int r = attach_qemu(sv, err);

	if (r < 0)
		return r;
	r = colo_secondary_resume(&sv->qemu, err);
	if (r < 0)
		return r;
	sv->status.broken = true;
	set_phase(sv, COLO_UNPROTECTED, "resumed");
	return 0;
}

/*
 * Commit the secondary's disk buffers; -EAGAIN while that is in progress. Until it is complete, the
 * local disks are inconsistent, and the old primary's are the newest.
 */
static int fail_over(struct supervisor *sv, struct ferry_error *err)
{
	int r;

	/* Connecting to a blocked QEMU can fail with -EAGAIN, which must not pass for progress. */
	if (set_disk(sv, COLO_DISK_INCONSISTENT, err) < 0 || unblock(sv, err) < 0)
		return -EIO;
	r = colo_secondary_fail_over(&sv->qemu, err);
	if (r < 0)
		return r;
	return set_disk(sv, COLO_DISK_NEWEST, err);
}

static int take_over(struct supervisor *sv, const char *reason, struct ferry_error *err)
{
	struct colo_status *status = &sv->status;
	int r = 0;

	if (status->self.member.phase == COLO_SECONDARY) {
		status->hold = status->peer.member.handed_over_held;
		set_phase(sv, COLO_TAKING_OVER, reason);
		publish(sv);
	}
	if (status->self.member.disk != COLO_DISK_NEWEST)
		r = fail_over(sv, err);
	if (r < 0)
		return r == -EAGAIN ? 0 : r;
	if (!status->hold)
		return resume(sv, err);
	set_phase(sv, COLO_HELD, NULL);
	return 0;
}

static void delay_retry(struct supervisor *sv)
{
	sv->retry_ms = CLAMP(sv->retry_ms * 2, RETRY_MIN_MS, RETRY_MAX_MS);
	sv->retry_at = deadline_in(sv->retry_ms);
	if (++sv->failures >= HANDOVER_ATTEMPTS)
		sv->status.goal_served = true;
}

static int prepare_offer(struct supervisor *sv, struct ferry_error *err)
{
	struct colo_status *status = &sv->status;
	int r;

	r = attach_qemu(sv, err);
	if (r < 0)
		return r;
	r = colo_qemu_is_running(&sv->qemu, err);
	if (r < 0)
		return r;
	if (r == 0)
		return error_fail(err, EAGAIN,
				  "the guest is paused, and COLO would resume it; see virsh "
				  "domstate --reason");
	r = begin_session(sv, err);
	if (r < 0)
		return r;
	r = colo_describe(sv->opts, &sv->offer, &status->devices, err);
	if (r < 0)
		return r;
	r = colo_qemu_inspect(&sv->qemu, &sv->offer.qemu_version, err);
	if (r < 0)
		return r;
	r = nonce_generate(status->self.member.session, err);
	if (r < 0)
		return r;
	sv->offer.ndisks = status->devices.ndisks;
	for (unsigned int i = 0; i < status->devices.ndisks; i++)
		sv->offer.sizes[i] = status->devices.disks[i].size;
	/* If the offer is not completed, the next step must remove what is added to QEMU now. */
	status->broken = true;
	publish(sv);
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
	set_phase(sv, COLO_OFFERING, NULL);
	return 0;
}

static void note_progress(struct supervisor *sv, const struct colo_progress *progress)
{
	if (progress->moved != sv->moved)
		sv->stalls_at = deadline_in(sv->opts->stall_timeout_s * 1000LL);
	sv->moved = progress->moved;
	if (progress->throttled)
		sv->throttled_until = deadline_min(sv->throttled_until, THROTTLED_MAX_MS);
	else
		sv->throttled_until = deadline_never();
	sv->status.self.percent = progress->percent;
}

static void begin_copy(struct supervisor *sv, enum colo_phase phase)
{
	/* Differ from the zero below, so that note_progress() restarts the stall timer. */
	sv->moved = 1;
	note_progress(sv, &(struct colo_progress){ 0 });
	set_problem(sv, "");
	set_phase(sv, phase, NULL);
}

/* Enter COLO. Record the disks first: the peer becomes promotable on hearing of COLO_PRIMARY. */
static int begin_colo(struct supervisor *sv, struct ferry_error *err)
{
	int r = colo_primary_switch_over(&sv->qemu, err);

	if (r < 0)
		return r;
	r = set_disk(sv, COLO_DISK_ORIGINAL, err);
	if (r < 0)
		return r;
	sv->retry_ms /= 4;
	set_phase(sv, COLO_PRIMARY, NULL);
	return 0;
}

/* Begin or poll the current stage of a synchronization, and go on to the next when it is ready. */
static int synchronize(struct supervisor *sv, struct ferry_error *err)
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
	if (phase == COLO_COPYING_DISKS)
		r = colo_primary_poll_disks(&sv->qemu, &progress, err);
	else
		r = colo_primary_poll_memory(&sv->qemu, &progress, err);
	if (r < 0)
		return r;
	note_progress(sv, &progress);
	if (!progress.ready && deadline_passed(sv->stalls_at))
		return error_fail(err, ETIMEDOUT,
				  "the synchronization has stalled; check the replication network");
	if (!progress.ready && deadline_passed(sv->throttled_until))
		return error_fail(err, ETIMEDOUT,
				  "the memory copy does not converge; raise sync_bandwidth, or use "
				  "a faster network");
	if (!progress.ready)
		return 0;
	if (phase == COLO_COPYING_MEMORY)
		return begin_colo(sv, err);
	sv->status.nvram_stamp = get_nvram_stamp(sv);
	r = colo_primary_copy_memory(&sv->qemu, peer, err);
	if (r == 0)
		begin_copy(sv, COLO_COPYING_MEMORY);
	return r;
}

/*
 * End replication, with the guest's output still held. If QEMU does not respond even then, the
 * secondary is the copy to keep. So the phase stays, because COLO_ISOLATED would make the peer
 * destroy its secondary.
 */
static int isolate(struct supervisor *sv, const char *reason, struct ferry_error *err)
{
	int r;

	sv->status.broken = true;
	colo_qemu_yank(&sv->qemu);
	r = attach_qemu(sv, err);
	if (r == 0)
		r = colo_qemu_is_running(&sv->qemu, err);
	sv->hung = r < 0;
	if (r < 0)
		return r;
	set_phase(sv, COLO_ISOLATED, reason);
	return 0;
}

static int clean_up(struct supervisor *sv, struct ferry_error *err)
{
	int r = attach_qemu(sv, err);

	if (r < 0)
		return r;
	r = colo_qemu_clean_up(&sv->qemu, err);
	if (r < 0)
		return r;
	sv->qemu.events = (struct colo_events){ 0 };
	sv->status.devices = (struct colo_devices){ 0 };
	sv->status.broken = false;
	return 0;
}

static int detach(struct supervisor *sv, const char *reason, struct ferry_error *err)
{
	struct colo_status *status = &sv->status;
	int r;

	status->broken = true;
	if (status->self.member.phase == COLO_PRIMARY)
		set_phase(sv, COLO_ISOLATED, reason);
	r = set_disk(sv, COLO_DISK_NEWEST, err);
	if (r < 0)
		return r;
	r = unblock(sv, err);
	if (r < 0)
		return r;
	r = colo_primary_detach(&sv->qemu, err);
	if (r < 0)
		return r;
	sv->hung = false;
	delay_retry(sv);
	set_phase(sv, COLO_UNPROTECTED, reason);
	return 0;
}

/*
 * Take a last checkpoint, and destroy the primary so that the secondary takes over. The checkpoint
 * carries the state that COLO does not compare, such as the console.
 */
static int hand_over(struct supervisor *sv, struct ferry_error *err)
{
	struct colo_member *self = &sv->status.self.member;
	int r;

	r = attach_qemu(sv, err);
	if (r == 0)
		r = colo_primary_checkpoint(&sv->qemu, err);
	if (r == 0 && get_nvram_stamp(sv) != sv->status.nvram_stamp)
		r = error_fail(err, EAGAIN, "the guest has changed its UEFI variables");
	if (r < 0) {
		sv->status.broken = true;
		return r;
	}
	r = destroy(sv, "handing the guest over", err);
	if (r < 0)
		return r;
	self->handed_over = true;
	self->handed_over_held = self->goal == COLO_GOAL_HAND_OVER_HELD;
	return 0;
}

static int run_step(struct supervisor *sv, struct colo_decision decision, struct ferry_error *err)
{
	int r;

	switch (decision.step) {
	case COLO_REFUSE:
		refuse(sv, decision.reason);
		return 0;
	case COLO_MARK_NEWEST:
		return set_disk(sv, COLO_DISK_NEWEST, err);
	case COLO_MARK_REPLICA:
		r = colo_images_keep_nvram(sv->opts->domain, err);
		if (r < 0)
			return r;
		return set_disk(sv, COLO_DISK_REPLICA, err);
	case COLO_BOOT:
		return boot(sv, err);
	case COLO_RECEIVE:
		return receive(sv, err);
	case COLO_CONFIRM:
		r = set_disk(sv, COLO_DISK_REPLICA, err);
		if (r == 0)
			set_phase(sv, COLO_SECONDARY, NULL);
		return r;
	case COLO_TAKE_OVER:
		return take_over(sv, decision.reason, err);
	case COLO_RESUME:
		return resume(sv, err);
	case COLO_OFFER:
		return offer(sv, err);
	case COLO_SYNCHRONIZE:
		r = synchronize(sv, err);
		sv->status.broken |= r < 0;
		return r;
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
	int r;

	colo_status_renew(sv->opts->domain);
	r = run_step(sv, decision, &err);
	if (r == 0) {
		if (step == COLO_TAKE_OVER)
			set_problem(sv, "");
		return step == COLO_SYNCHRONIZE || step == COLO_REFUSE ? POLL_MS : 0;
	}
	if (step == COLO_TAKE_OVER)
		error_context(&err, "the takeover is being retried (a restart of the resource "
				    "gives up the memory)");
	set_problem(sv, err.text);
	/* The guest may be waiting for the step that cleans up. */
	return step == COLO_SYNCHRONIZE ? 0 : FAILED_STEP_MS;
}

/* The loop */

/* Delay the exit until the last message is delivered: the peer may need it to go on alone. */
static bool may_exit(struct supervisor *sv)
{
	sv->exit_at = deadline_min(sv->exit_at, EXIT_TIMEOUT_MS);
	return !sv->status.peer_present || (sv->sent && sv->undelivered == 0) ||
	       deadline_passed(sv->exit_at);
}

static void reconcile(void *arg)
{
	struct supervisor *sv = arg;
	struct colo_decision decision;
	struct colo_view view;
	int64_t delay_ms;

	sv->timer = 0;
	observe_disks(sv);
	observe_qemu(sv);
	observe_failure(sv);
	observe_files(sv);
	observe_peer(sv);
	view = get_view(sv);
	decision = colo_decide(&view);
	if (decision.step == COLO_WAIT || decision.step == COLO_EXIT)
		delay_ms = waits_for_fencing(sv) ? CIB_POLL_MS : TICK_MS;
	else
		delay_ms = supervisor_step(sv, decision);
	publish(sv);
	if (sv->status.self.member.phase != COLO_OFFERING)
		colo_withdraw(&sv->offer);

	if (decision.step == COLO_EXIT) {
		if (may_exit(sv))
			qb_loop_stop(sv->loop);
		delay_ms = CIB_POLL_MS / 10;
	} else if (delay_ms > 0) {
		/* This is slow, so it is skipped between the steps of a failover. */
		update_filter(sv);
		update_cluster(sv);
	}
	if (!sv->sent && sv->status.peer_present)
		delay_ms = MIN(delay_ms, CIB_POLL_MS);
	schedule(sv, delay_ms);
}

static int32_t on_signal(int32_t signum, void *arg)
{
	schedule(arg, 0);
	return 0;
}

/*
 * Continue from the status file of an earlier supervisor. The peer's last message may be outdated,
 * so it is dropped. An interrupted synchronization is marked as broken, and begins again.
 */
static int load_status(struct supervisor *sv, struct ferry_error *err)
{
	struct colo_status *status = &sv->status;
	struct colo_member *self = &status->self.member;
	int r = colo_status_read(sv->opts->domain, status, err);

	if (r < 0)
		return r;
	colo_disk_read(sv->opts->domain, &self->disk, NULL);
	self->other_peer = colo_disk_has_other_peer(sv->opts->domain, sv->opts->peer);
	g_strlcpy(status->self.node, sv->opts->node, sizeof status->self.node);
	status->peer = (struct colo_message){ 0 };
	status->peer_present = false;
	if (self->phase >= COLO_OFFERING && self->phase < COLO_PRIMARY) {
		status->broken = true;
		/*
		 * The offer is not in the file. If the disks are recorded as the original, the peer
		 * may already be promotable.
		 */
		self->phase = self->disk == COLO_DISK_ORIGINAL ? COLO_ISOLATED : COLO_COPYING_DISKS;
	}
	sv->session = *sv->opts;
	sv->session.port = (unsigned int)status->port;
	sv->session.checkpoint_interval_ms = (unsigned int)status->checkpoint_interval_ms;
	sv->qemu = (struct colo_qemu){
		.opts = &sv->session,
		.dir = status->dir,
		.devices = &status->devices,
	};
	return 0;
}

static void supervisor_free(struct supervisor **sv)
{
	group_leave((*sv)->group);
	if ((*sv)->loop) {
		release_qemu(*sv);
		qb_loop_destroy((*sv)->loop);
	}
	g_free((*sv)->sent);
	g_free(*sv);
}

int colo_supervise(const struct colo_opts *opts, struct detached *self, struct ferry_error *err)
{
	static const struct group_events events = { on_member, on_message };
	ferry_cleanup(supervisor_free) struct supervisor *sv = g_new0(struct supervisor, 1);
	g_autofree char *hash = g_compute_checksum_for_string(G_CHECKSUM_SHA256, opts->domain, -1);
	g_autofree char *group = g_strconcat("ferry-colo-", hash, NULL);
	ferry_autoclose int lock = -1;
	int r;

	sv->opts = opts;
	sv->pidfd = -1;
	sv->missing_at = deadline_in(MISSING_MS);
	sv->exit_at = deadline_never();
	sv->loop = qb_loop_create();
	if (!sv->loop ||
	    qb_loop_signal_add(sv->loop, QB_LOOP_MED, SIGUSR1, sv, on_signal, NULL) < 0)
		return error_fail(err, ENOMEM, "cannot create the main loop");
	lock = colo_supervisor_lock(opts->domain, err);
	if (lock < 0)
		return lock;
	r = load_status(sv, err);
	if (r < 0)
		return r;
	colo_status_renew(opts->domain); /* or this one would count as hung too */
	sv->group = group_join(sv->loop, group, &events, sv);
	trace_event("supervising", "%s: %s", opts->domain,
		    colo_phase_name(sv->status.self.member.phase));
	detach_succeed(self);
	schedule(sv, 0);
	qb_loop_run(sv->loop);
	return 0;
}

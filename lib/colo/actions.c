/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The actions of ocf:ferry:colo. Each sets a goal for the supervisor, and waits. */
#include "lib/colo/actions.h"

#include <errno.h>
#include <glib.h>
#include <signal.h>

#include "lib/cluster/cluster.h"
#include "lib/cluster/history.h"
#include "lib/colo/host.h"
#include "lib/colo/images.h"
#include "lib/colo/launch.h"
#include "lib/colo/supervisor.h"
#include "lib/fence/peer.h"
#include "lib/util/bounded.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/vm/guest/guest.h"

#define POLL_MS 25
#define EXIT_TIMEOUT_MS 15000
#define TAKEOVER_TIMEOUT_MS 30000

/* Up to a third of the time is kept for a shutdown, and up to a fifth for killing. */
#define SHUTDOWN_SHARE 3
#define KILL_SHARE 5
#define KILL_MAX_MS 30000

static int supervise(void *arg, struct detached *self, struct ferry_error *err)
{
	const struct colo_action *action = arg;
	int r = action->daemonize(err);

	if (r < 0)
		return r;
	return colo_supervise(&action->opts, self, err);
}

static int kill_supervisor(const struct colo_action *action, struct ferry_error *err)
{
	const pid_t pid = colo_supervisor_pid(action->opts.domain);

	return proc_signal_and_wait(pid, SIGKILL, action->deadline, err);
}

static int need_supervisor(const struct colo_action *action, struct ferry_error *err)
{
	const char *domain = action->opts.domain;

	if (colo_supervisor_pid(domain)) {
		int r;

		if (!colo_status_is_stale(domain))
			return 0;
		log_warning("%s: the supervisor hangs; starting another", domain);
		r = kill_supervisor(action, err);
		if (r < 0)
			return r;
	}
	if (!action->opts.peer)
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "nodes does not name %s; ban the resource from this node",
				 action->opts.node);
	return detach_run(supervise, (void *)action, err);
}

typedef bool (*status_test)(const struct colo_status *status);

/* Wait until TEST holds for the goal SERIAL. -ECANCELED if the supervisor refuses it. */
static int await(const struct colo_action *action, uint64_t serial, status_test test,
		 struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *domain = action->opts.domain;
	struct colo_status status;
	int r;

	for (;;) {
		r = need_supervisor(action, err);
		if (r < 0)
			return r;
		r = colo_status_read(domain, &status, err);
		if (r < 0)
			return r;
		if (status.serial == serial && test(&status))
			return 0;
		if (status.serial == serial && status.refusal[0])
			return error_fail(err, ECANCELED, "%s: %s", domain, status.refusal);
		if (!deadline_retry(deadline, POLL_MS))
			return error_fail(err, ETIMEDOUT, "%s is still %s: %s", domain,
					  colo_phase_name(status.self.member.phase),
					  status.self.problem[0] ? status.self.problem
								 : "timed out");
	}
}

static int reach(const struct colo_action *action, enum colo_goal goal, status_test test,
		 struct ferry_deadline deadline, struct ferry_error *err)
{
	uint64_t serial;
	int r = colo_goal_write(action->opts.domain, goal, &serial, err);

	if (r < 0)
		return r;
	return await(action, serial, test, deadline, err);
}

/* A status_test that holds as soon as the supervisor has read the goal. */
static bool is_heard(const struct colo_status *status)
{
	return true;
}

static bool is_running(const struct colo_status *status)
{
	return colo_runs_guest(status->self.member.phase);
}

static bool has_no_guest(const struct colo_status *status)
{
	return !colo_has_guest(status->self.member.phase);
}

static bool is_alone(const struct colo_status *status)
{
	return status->self.member.phase == COLO_IDLE ||
	       status->self.member.phase == COLO_UNPROTECTED;
}

static bool peer_has_taken_over(const struct colo_status *status)
{
	return !status->self.member.handed_over || !status->peer_present ||
	       status->peer.member.disk == COLO_DISK_NEWEST ||
	       status->peer.member.phase == COLO_IDLE;
}

/* Whether this node is a secondary whose primary may still have the guest. */
static bool may_have_primary(const struct colo_status *status)
{
	return status->self.member.phase == COLO_SECONDARY &&
	       (!status->peer_present || colo_has_guest(status->peer.member.phase));
}

static bool expects_no_handover(const struct colo_status *status)
{
	return !status->peer_present || !may_have_primary(status);
}

/* Whether the guest runs here, or this node's secondary has not refused to take it over. */
static bool has_promoted_qemu(const struct colo_status *status)
{
	return (is_running(status) ||
		(status->self.member.phase >= COLO_SECONDARY && !status->refusal[0])) &&
	       proc_alive((pid_t)status->pid, status->start_time);
}

static bool is_promotion(enum colo_goal goal)
{
	return goal == COLO_GOAL_RUN || goal == COLO_GOAL_REQUEST;
}

static bool is_promoted(const char *domain)
{
	enum colo_goal goal;
	uint64_t serial;

	return colo_goal_read(domain, &goal, &serial, NULL) == 0 && is_promotion(goal);
}

/* Whether the resource is started here. A goal file that is unreadable counts as started. */
static bool is_started(const char *domain)
{
	enum colo_goal goal;
	uint64_t serial;

	return colo_goal_read(domain, &goal, &serial, NULL) != -ENOENT;
}

static int check_no_process(const struct colo_opts *opts, struct ferry_error *err)
{
	const pid_t pid = colo_find_guest(opts);

	if (pid < 0)
		return virt_find_error(pid, err);
	if (pid > 0)
		return error_fail(err, EBUSY,
				  "%s has a QEMU that the cluster has not started, or cannot kill",
				  opts->domain);
	return 0;
}

static int check_name_is_free(const struct colo_opts *opts, struct ferry_error *err)
{
	int r = check_no_process(opts, err);

	if (r == 0 && virt_find_instance(opts->domain, NULL) > 0)
		return error_set(err, OCF_ERR_INSTALLED, EEXIST,
				 "%s: a domain of this name is running here, and is not known to "
				 "be this guest; shut it down, and rename it",
				 opts->domain);
	return r;
}

int colo_start(const struct colo_action *action, struct ferry_error *err)
{
	const struct colo_opts *opts = &action->opts;
	int r;

	if (is_started(opts->domain))
		return need_supervisor(action, err);
	r = colo_check_fencing(action->deadline, err);
	if (r < 0)
		return r;
	r = check_name_is_free(opts, err);
	if (r < 0)
		return r;
	r = colo_remove_files(opts->domain, err);
	if (r < 0)
		return r;
	if (opts->instance)
		cluster_invalidate_promotion(opts->instance);
	return reach(action, COLO_GOAL_STANDBY, is_heard, action->deadline, err);
}

int colo_promote(const struct colo_action *action, struct ferry_error *err)
{
	const char *domain = action->opts.domain;

	if (!is_started(domain))
		return error_fail(err, ESRCH, "%s has not been started", domain);
	/* A primary that Pacemaker takes for unpromoted has been neither demoted nor fenced. */
	if (action->peer_unpromoted && !action->peer_stops) {
		struct colo_status status;
		int r;

		r = reach(action, COLO_GOAL_REQUEST, expects_no_handover, action->deadline, err);
		if (r < 0)
			return r;
		r = colo_status_read(domain, &status, err);
		if (r < 0)
			return r;
		/*
		 * Pacemaker fences the primary, or has its supervisor restarted, only after this
		 * action. So the monitor completes the promotion.
		 */
		if (may_have_primary(&status)) {
			log_warning("%s: waiting until %s hands the guest over or is fenced",
				    domain, action->opts.peer);
			return 0;
		}
	}
	return reach(action, COLO_GOAL_RUN, is_running, action->deadline, err);
}

static int shut_down_domain(void *arg, void *reply, struct ferry_error *err)
{
	const struct colo_action *shutdown = arg;
	virt_autoconn struct virt_conn *conn = NULL;
	virt_autodom struct virt_dom *dom = NULL;
	struct virt_info info;
	int r;

	r = virt_open_local(shutdown->opts.hypervisor, shutdown->deadline, &conn, err);
	if (r < 0)
		return r;
	r = virt_lookup(conn, shutdown->opts.domain, &dom, err);
	if (r < 0)
		return r;
	if (!dom)
		return 0;
	r = virt_get_info(dom, &info, err);
	if (r < 0)
		return r;
	if (info.state != VIRT_RUNNING) {
		r = virt_resume(dom, err);
		if (r < 0)
			return r;
	}
	return guest_shut_down(dom, &info, VIRT_SHUTDOWN_DEFAULT, shutdown->deadline, err);
}

/*
 * Shut the guest down, and kill QEMU if that fails. If the resource is STARTED, first have the
 * supervisor end replication.
 */
static int shut_down(const struct colo_action *action, bool started, struct ferry_error *err)
{
	const char *domain = action->opts.domain;
	struct colo_action shutdown = *action;
	struct ferry_error cause = FERRY_ERROR_INIT;
	enum colo_disk disk;
	int r = 0;

	shutdown.deadline = deadline_reserve(action->deadline, KILL_SHARE, KILL_MAX_MS);
	if (started)
		r = reach(action, COLO_GOAL_SHUT_DOWN, is_alone, shutdown.deadline, &cause);
	shutdown.deadline = deadline_min(shutdown.deadline, action->shutdown_timeout_s * 1000LL);
	/*
	 * A shutdown resumes the guest. If the supervisor has not confirmed the end of replication,
	 * that is safe only if the peer cannot run the guest.
	 */
	colo_disk_read(domain, &disk, NULL);
	if (r < 0 && disk == COLO_DISK_NEWEST && !deadline_passed(shutdown.deadline)) {
		log_warning("%s", cause.text);
		error_clear(&cause);
		r = 0;
	}
	if (r == 0 && colo_find_guest(&action->opts) != 0)
		r = bounded("shutting down", shut_down_domain, &shutdown, NULL, 0,
			    shutdown.deadline, &cause);
	if (r < 0)
		log_warning("%s: destroying the domain: %s", domain, cause.text);
	return colo_kill(&action->opts, action->deadline, err);
}

static int hand_over(const struct colo_action *action, struct ferry_error *err)
{
	const enum colo_goal goal =
		action->peer_promotes ? COLO_GOAL_HAND_OVER : COLO_GOAL_HAND_OVER_HELD;
	const struct ferry_deadline deadline =
		deadline_reserve(action->deadline, SHUTDOWN_SHARE,
				 action->shutdown_timeout_s * 1000LL + KILL_MAX_MS);
	uint64_t serial;
	int r;

	r = colo_goal_write(action->opts.domain, goal, &serial, err);
	if (r < 0)
		return r;
	r = await(action, serial, has_no_guest, deadline, err);
	if (r < 0)
		return r;
	/*
	 * Wait for the takeover, so that this node learns that its disks are outdated before it may
	 * be stopped.
	 */
	await(action, serial, peer_has_taken_over,
	      deadline_min(action->deadline, TAKEOVER_TIMEOUT_MS), NULL);
	return 0;
}

int colo_demote(const struct colo_action *action, struct ferry_error *err)
{
	const char *domain = action->opts.domain;
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = 0;

	if (!is_started(domain))
		return error_set(err, OCF_NOT_RUNNING, ESRCH, "%s has not been started", domain);
	history_demote(action->opts.instance);
	if (action->peer_stops || hand_over(action, &cause) < 0) {
		if (cause.code)
			log_warning("%s; shutting the guest down", cause.text);
		r = shut_down(action, true, err);
	}
	/* A node that is about to stop is not synchronized again. */
	if (r < 0 || action->self_stops)
		return r;
	return colo_goal_write(domain, COLO_GOAL_STANDBY, NULL, err);
}

static int end_supervisor(const struct colo_action *action, struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_min(action->deadline, EXIT_TIMEOUT_MS);

	if (colo_supervisor_pid(action->opts.domain) &&
	    colo_goal_write(action->opts.domain, COLO_GOAL_EXIT, NULL, NULL) == 0)
		while (colo_supervisor_pid(action->opts.domain) && !deadline_passed(deadline))
			deadline_sleep(deadline, POLL_MS);
	return kill_supervisor(action, err);
}

int colo_stop(const struct colo_action *action, struct ferry_error *err)
{
	const struct colo_opts *opts = &action->opts;
	const bool started = is_started(opts->domain);
	int r;

	/* After a reload, Pacemaker can stop the primary without demoting it. */
	if (action->self_stops && !action->peer_stops && is_promoted(opts->domain)) {
		struct colo_action handover = *action;

		/* A stop's timeout is sized for the shutdown, which must keep most of it. */
		handover.deadline = deadline_half(deadline_half(action->deadline));
		call_or_warn(hand_over, &handover);
	}
	r = shut_down(action, started, err);
	if (r < 0)
		return r;
	r = end_supervisor(action, err);
	if (r < 0)
		return r;
	/* A supervisor that was starting QEMU may have left one behind. */
	r = colo_kill(opts, action->deadline, err);
	if (r < 0)
		return r;
	if (started && opts->instance) {
		g_autofree char *name = g_strconcat(COLO_ATTRIBUTE_PREFIX, opts->instance, NULL);

		cluster_invalidate_promotion(opts->instance);
		cluster_set_promotion(opts->instance, -1, action->deadline, NULL);
		cluster_set_attribute(name, NULL, false, action->deadline, NULL);
	}
	return colo_remove_files(opts->domain, err);
}

static int handle_probe(const struct colo_opts *opts, struct ferry_error *err)
{
	int r = colo_probe_write(opts->domain, err);

	if (opts->instance)
		cluster_recheck_promotion(opts->instance);
	colo_supervisor_wake(opts->domain);
	return r;
}

/*
 * Fail if there is a QEMU although the supervisor is idle. The status is read again after a QEMU is
 * found, because the supervisor may just have begun to start one; it reports that first.
 */
static int check_idle(const struct colo_opts *opts, struct ferry_error *err)
{
	struct colo_status status;

	if (check_no_process(opts, NULL) == 0 ||
	    colo_status_read(opts->domain, &status, NULL) < 0 ||
	    status.self.member.phase != COLO_IDLE)
		return 0;
	return check_no_process(opts, err);
}

/* Report a failing takeover only as DEGRADED, because a recovery would give up the memory. */
static void check_takeover(const struct colo_status *status, const char *domain, int degraded,
			   int *ret_code, struct ferry_error *err)
{
	if (status->self.member.phase != COLO_TAKING_OVER || !status->self.problem[0])
		return;
	*ret_code = degraded;
	error_set(err, degraded, 0, "%s: %s", domain, status->self.problem);
}

/* Let a secondary that has only requested the guest take it over, once its primary is gone. */
static int complete_promotion(const struct colo_action *action, const struct colo_status *status,
			      struct ferry_error *err)
{
	const struct colo_opts *opts = &action->opts;

	if (may_have_primary(status) &&
	    !(opts->instance &&
	      fence_peer_is_stopped(opts->instance, opts->peer, deadline_half(action->deadline))))
		return 0;
	return colo_goal_write(opts->domain, COLO_GOAL_RUN, NULL, err);
}

int colo_monitor(const struct colo_action *action, int *ret_code, struct ferry_error *err)
{
	const char *domain = action->opts.domain;
	struct colo_status status;
	enum colo_goal goal;
	uint64_t serial;
	int r = colo_goal_read(domain, &goal, &serial, err);

	if (r == -ENOENT) {
		*ret_code = OCF_NOT_RUNNING;
		return check_no_process(&action->opts, err);
	}
	if (r < 0)
		return r;
	r = colo_status_read(domain, &status, err);
	if (r < 0)
		return r;
	if (action->probe) {
		r = handle_probe(&action->opts, err);
		if (r < 0)
			return r;
	}
	if (!colo_supervisor_pid(domain))
		log_warning("%s: the supervisor has died; starting another", domain);
	r = need_supervisor(action, err);
	if (r < 0)
		return r;
	if (is_promotion(goal)) {
		if (!has_promoted_qemu(&status))
			return error_set(err, OCF_FAILED_PROMOTED, ESRCH, "%s is not running%s%s",
					 domain, status.self.problem[0] ? ": " : "",
					 status.self.problem);
		*ret_code = OCF_RUNNING_PROMOTED;
		check_takeover(&status, domain, OCF_DEGRADED_PROMOTED, ret_code, err);
		if (goal == COLO_GOAL_REQUEST && !action->probe)
			return complete_promotion(action, &status, err);
		return 0;
	}
	if (!action->probe)
		history_monitor_unpromoted(action->opts.instance, action->opts.node,
					   action->deadline);
	check_takeover(&status, domain, OCF_DEGRADED, ret_code, err);
	if (status.self.member.phase != COLO_IDLE)
		return 0;
	/* A demote leaves its goal in place if it expects a stop, but that stop has not come. */
	if (goal != COLO_GOAL_STANDBY) {
		r = colo_goal_write(domain, COLO_GOAL_STANDBY, NULL, err);
		if (r < 0)
			return r;
	}
	return check_idle(&action->opts, err);
}

int colo_reload(const struct colo_action *action, struct ferry_error *err)
{
	int r = kill_supervisor(action, err);

	if (r < 0 || !is_started(action->opts.domain))
		return r;
	return need_supervisor(action, err);
}

static int record(const char *domain, enum colo_disk disk, struct ferry_error *err)
{
	int r;

	if (virt_find_instance(domain, NULL) != 0)
		return error_fail(err, EBUSY,
				  "%s has a QEMU on this node; stop or ban the resource here first",
				  domain);
	r = colo_disk_write(domain, disk, NULL, err);
	if (r == 0)
		colo_supervisor_wake(domain);
	return r;
}

int colo_claim(const char *domain, bool force, struct ferry_error *err)
{
	struct colo_status status;
	struct colo_view view = { 0 };
	const char *obstacle;
	enum colo_disk disk;
	int r;

	r = colo_status_read(domain, &status, err);
	if (r < 0)
		return r;
	r = colo_disk_read(domain, &disk, force ? NULL : err);
	if (r < 0 && !force)
		return r;
	/*
	 * The first claim applies to the recorded disks. Only a forced claim of disks that are the
	 * newest already accepts other disks in their place.
	 */
	if (disk == COLO_DISK_NEWEST && force && virt_find_instance(domain, NULL) == 0)
		return colo_images_forget(domain, err);
	if (disk == COLO_DISK_NEWEST)
		return 0;
	view.self.disk = disk;
	view.self.other_peer = status.self.member.other_peer;
	view.peer = status.peer.member;
	view.peer_present = status.peer_present && colo_supervisor_pid(domain);
	if (view.peer_present && view.peer.phase >= COLO_SECONDARY)
		return error_fail(err, EBUSY, "%s is running on %s", domain, status.peer.node);
	obstacle = colo_claim_obstacle(&view);
	if (obstacle && !force)
		return error_fail(err, ESTALE,
				  "%s: %s, or to use these anyway, run: ferry-colo claim %s "
				  "--force",
				  domain, obstacle, domain);
	if (status.self.member.phase == COLO_SECONDARY)
		/* Without the pending probe, a secondary can be promoted again. */
		return colo_probe_remove(domain, err);
	return record(domain, COLO_DISK_NEWEST, err);
}

int colo_discard(const char *domain, struct ferry_error *err)
{
	int r = record(domain, COLO_DISK_INCONSISTENT, err);

	if (r < 0)
		return r;
	return colo_images_give_up(domain, err);
}

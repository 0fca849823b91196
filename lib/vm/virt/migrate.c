/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Live migration. libvirt's call blocks until the job finishes, so it runs in a separate thread
 * while the caller's thread monitors progress and may abort it.
 */
#include <errno.h>
#include <glib.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/proc.h"
#include "lib/util/socket.h"
#include "lib/vm/virt/hypervisor.h"
#include "lib/vm/virt/virt_priv.h"

#define LIBVIRT_MESSAGE_MAX 320 /* bytes of libvirt's message, if a hint follows */
#define ABORT_TIMEOUT_MS 5000
#define BEGIN_POLL_MS 10
#define SILENCE_MAX_MS 30000 /* as long as libvirtd waits for its peer by default */
/* VIR_MIGRATE_PARAM_MIGRATE_DISKS_DETECT_ZEROES, and the first version of libvirt that has it */
#define PARAM_DETECT_ZEROES "migrate_disks_detect_zeroes"
#define DETECT_ZEROES_VERSION 10009000

/* What the monitoring thread waits for. All but the first are only for the callbacks. */
enum { CALL_RETURNED, STATUS_CHANGED, MONITOR_CLOSED, QEMU_EXITED, JOB_EVENTS };

struct migration_job {
	struct virt_dom *dom;
	virConnectPtr thread_conn; /* see job_connect() */
	virDomainPtr thread_dom;
	const struct virt_migration *migration;
	virTypedParameterPtr params;
	int nparams, maxparams;
	unsigned int flags;
	int done_fd, status_fd, monitor_fd, pidfd; /* for those events, or negative */
	int result, error_code; /* of libvirt's call */
	bool disks_checked; /* the disks were compared after the job had begun */
	bool sent; /* some memory has been transferred */
	struct ferry_error error;
	bool watchdog_started; /* after an abort, to report a job that does not stop */
	pthread_t watchdog;
	struct socket_guard *guard; /* see guard_connections() */
	const struct ferry_error *cause;
};

static void *migrate_thread(void *arg)
{
	struct migration_job *job = arg;
	const uint64_t one = 1;

	job->result =
		libvirt.virDomainMigrateToURI3(job->thread_dom,
					       job->migration->endpoint->libvirt_uri, job->params,
					       (unsigned int)job->nparams, job->flags);
	if (job->result < 0) { /* libvirt keeps its last error per thread */
		job->error_code = virt_api_errno();
		virt_api_error(&job->error, "migration");
	}
	if (write(job->done_fd, &one, sizeof one) < 0)
		abort(); /* cannot happen with an eventfd */
	return NULL;
}

/*
 * The blocking call gets its own connection. On a shared one, libvirt 9.0 was seen to block the
 * monitoring thread forever, which then could not enforce the deadline.
 */
static int job_connect(struct migration_job *job, struct ferry_error *err)
{
	ferry_autofree char *uri =
		libvirt.virConnectGetURI(libvirt.virDomainGetConnect(job->dom->dom));

	if (uri)
		job->thread_conn = libvirt.virConnectOpen(uri);
	if (job->thread_conn)
		job->thread_dom =
			libvirt.virDomainLookupByName(job->thread_conn,
						      libvirt.virDomainGetName(job->dom->dom));
	if (!job->thread_dom)
		return virt_api_error(err, "cannot connect for the migration");
	return 0;
}

static unsigned int get_flags(const struct virt_migration *migration)
{
	const enum endpoint_transport transport = migration->endpoint->transport;
	const bool controlled = hypervisor_has(HYPERVISOR_MIGRATION_CONTROL);
	unsigned int flags = VIR_MIGRATE_LIVE | VIR_MIGRATE_PEER2PEER;

	if (migration->paused)
		flags |= VIR_MIGRATE_PAUSED;
	if (transport == ENDPOINT_SSH || (transport == ENDPOINT_TLS && !controlled))
		flags |= VIR_MIGRATE_TUNNELLED;
	if (!controlled)
		return flags;
	if (transport == ENDPOINT_TLS)
		flags |= VIR_MIGRATE_TLS;
	if (migration->others_shared)
		flags |= VIR_MIGRATE_UNSAFE;
	if (migration->parallel && !(flags & VIR_MIGRATE_TUNNELLED))
		flags |= VIR_MIGRATE_PARALLEL;
	if (migration->convergence == VIRT_CONVERGE_AUTO)
		flags |= VIR_MIGRATE_AUTO_CONVERGE;
	return flags | VIR_MIGRATE_ABORT_ON_ERROR;
}

static int add_string(struct migration_job *job, const char *name, const char *value)
{
	return libvirt.virTypedParamsAddString(&job->params, &job->nparams, &job->maxparams, name,
					       value);
}

bool virt_can_detect_zeroes(struct virt_conn *conn)
{
	unsigned long version;

	return libvirt.virConnectGetLibVersion(conn->conn, &version) == 0 &&
	       version >= DETECT_ZEROES_VERSION;
}

static int job_build_params(struct migration_job *job, struct ferry_error *err)
{
	const struct virt_migration *migration = job->migration;
	int r = 0;

	job->flags = get_flags(migration);
	if (!(job->flags & VIR_MIGRATE_TUNNELLED) && migration->endpoint->migrate_uri[0])
		r |= add_string(job, VIR_MIGRATE_PARAM_URI, migration->endpoint->migrate_uri);
	if (migration->endpoint->listen[0] && hypervisor_has(HYPERVISOR_MIGRATION_CONTROL))
		r |= add_string(job, VIR_MIGRATE_PARAM_LISTEN_ADDRESS, migration->endpoint->listen);
	if (job->flags & VIR_MIGRATE_PARALLEL)
		r |= libvirt.virTypedParamsAddInt(&job->params, &job->nparams, &job->maxparams,
						  VIR_MIGRATE_PARAM_PARALLEL_CONNECTIONS,
						  (int)migration->parallel);
	for (const char *const *disk = migration->disks; disk && *disk; disk++) {
		job->flags |= VIR_MIGRATE_NON_SHARED_DISK;
		r |= add_string(job, VIR_MIGRATE_PARAM_MIGRATE_DISKS, *disk);
		if (migration->detect_zeroes)
			r |= add_string(job, PARAM_DETECT_ZEROES, *disk);
	}
	if (job->flags & VIR_MIGRATE_NON_SHARED_DISK)
		r |= add_string(job, VIR_MIGRATE_PARAM_DISKS_URI, migration->disks_uri);
	if (migration->dest_xml) {
		ferry_autofree char *completed = NULL;
		const int result = virt_complete_xml(migration->dest_xml, &completed, err);

		if (result < 0)
			return result;
		r |= add_string(job, VIR_MIGRATE_PARAM_DEST_XML,
				completed ? completed : migration->dest_xml);
	}
	if (migration->bandwidth_mib && hypervisor_has(HYPERVISOR_MIGRATION_CONTROL))
		r |= libvirt.virTypedParamsAddULLong(&job->params, &job->nparams, &job->maxparams,
						     VIR_MIGRATE_PARAM_BANDWIDTH,
						     migration->bandwidth_mib);
	if (r < 0)
		return virt_api_error(err, "migration parameters");
	return 0;
}

static uint64_t get_stat(virTypedParameterPtr params, int nparams, const char *name)
{
	unsigned long long value = 0;

	libvirt.virTypedParamsGetULLong(params, nparams, name, &value);
	return value;
}

/* Returns 1 and fills *RET if a job is active, 0 if not, or -errno. */
static int get_progress(struct virt_dom *dom, struct virt_progress *ret)
{
	virTypedParameterPtr params = NULL;
	int nparams = 0, type = VIR_DOMAIN_JOB_NONE, throttle = 0;

	if (libvirt.virDomainGetJobStats(dom->dom, &type, &params, &nparams, 0) < 0)
		return -EIO;
	if (type != VIR_DOMAIN_JOB_NONE) {
		memset(ret, 0, sizeof *ret);
		ret->elapsed_ms = (int64_t)get_stat(params, nparams, VIR_DOMAIN_JOB_TIME_ELAPSED);
		ret->total = get_stat(params, nparams, VIR_DOMAIN_JOB_MEMORY_TOTAL);
		ret->processed = get_stat(params, nparams, VIR_DOMAIN_JOB_MEMORY_PROCESSED);
		ret->remaining = get_stat(params, nparams, VIR_DOMAIN_JOB_MEMORY_REMAINING);
		ret->dirty_rate = get_stat(params, nparams, VIR_DOMAIN_JOB_MEMORY_DIRTY_RATE) *
				  get_stat(params, nparams, VIR_DOMAIN_JOB_MEMORY_PAGE_SIZE);
		ret->transfer_rate = get_stat(params, nparams, VIR_DOMAIN_JOB_MEMORY_BPS);
		ret->iteration =
			(unsigned int)get_stat(params, nparams, VIR_DOMAIN_JOB_MEMORY_ITERATION);
		libvirt.virTypedParamsGetInt(params, nparams, VIR_DOMAIN_JOB_AUTO_CONVERGE_THROTTLE,
					     &throttle);
		ret->throttle = throttle > 0 ? (unsigned int)throttle : 0;
	}
	libvirt.virTypedParamsFree(params, nparams);
	return type != VIR_DOMAIN_JOB_NONE;
}

/* Read the source QEMU's status file, which remains until libvirt has noticed the process exit. */
static bool read_status(const struct migration_job *job, struct domstatus *ret_status)
{
	const char *name = libvirt.virDomainGetName(job->dom->dom);

	return name && virt_status_read(name, ret_status) == 0 &&
	       ret_status->pid == job->migration->pid;
}

/*
 * Whether the target may use the same file for the TPM's state. The source's swtpm can store its
 * state once more when it ends, after QEMU. So the target must not run until libvirt has returned.
 */
static bool may_share_tpm(const struct domstatus *status)
{
	const char *path = status->firmware.tpm;

	return path[0] && io_is_on_file_system(path, IO_SHARED_TYPES);
}

/*
 * Watch for the moment at which libvirt is done with the source QEMU: it closes the monitor, and
 * deletes that socket (qemuProcessStop() in its src/qemu/qemu_process.c). Until then it may still
 * need QEMU, to hand over SPICE clients. If the socket cannot be watched, QEMU's exit has to do.
 */
static void watch_source(struct migration_job *job)
{
	struct domstatus status;

	if (!read_status(job, &status) || may_share_tpm(&status))
		return;
	if (job->migration->sent)
		job->status_fd = virt_status_watch();
	job->pidfd = proc_open(job->migration->pid);
	job->monitor_fd = inotify_init1(IN_CLOEXEC);
	/* QEMU has the socket open, so its deletion is reported as a change of the link count. */
	if (job->monitor_fd < 0 ||
	    inotify_add_watch(job->monitor_fd, status.monitor, IN_ATTRIB | IN_DONT_FOLLOW) < 0)
		log_warning("%s: cannot watch '%s': %s; the downtime will include QEMU's exit",
			    status.name, status.monitor, strerror(errno));
}

/*
 * Have a timeout set on the source QEMU's connections once they exist. QEMU waits for the target
 * with its big lock held, both in the TLS handshake and at the switchover. If the target died then,
 * the guest would be frozen until TCP gives up, if it ever does, and no abort could reach QEMU.
 */
static void guard_connections(struct migration_job *job)
{
	const struct endpoint *endpoint = job->migration->endpoint;
	const char *name = libvirt.virDomainGetName(job->dom->dom);
	struct domstatus status;

	/* Otherwise QEMU writes to libvirtd or to ssh, which have timeouts of their own. */
	if (endpoint->transport != ENDPOINT_TCP && endpoint->transport != ENDPOINT_TLS)
		return;
	if (hypervisor_has(HYPERVISOR_MIGRATION_CONTROL) && name &&
	    virt_status_read(name, &status) == 0)
		call_or_warn(socket_guard_start, status.pid, endpoint->address, SILENCE_MAX_MS,
			     &job->guard);
}

/*
 * Kill the source QEMU if libvirt has recorded success, and return whether it can never run again.
 *
 * Its vCPUs are stopped and its disks are drained, and after SIGKILL no thread can change that. The
 * exit itself comes only when the kernel has freed the guest's memory, at up to 150 ms per GiB.
 */
static bool kill_migrated_source(const struct migration_job *job)
{
	struct domstatus status;
	int r;

	if (!read_status(job, &status) || !status.migrated)
		return false;
	r = proc_signal(job->pidfd, SIGKILL);
	return r == 0 || r == -ESRCH;
}

/* Handle STATUS_CHANGED, and stop watching for it once the sent() callback has been called. */
static void handle_status_event(struct migration_job *job, struct pollfd *event)
{
	struct domstatus status;

	if (!virt_status_changed(event->fd, libvirt.virDomainGetName(job->dom->dom)))
		return;
	if (!read_status(job, &status) || !status.sent)
		return;
	*event = (struct pollfd){ .fd = -1 };
	job->migration->sent(job->migration->arg);
}

/*
 * Handle MONITOR_CLOSED or QEMU_EXITED, and remove from FDS what needs no more watching. Returns
 * true if the gone() callback has ended the monitoring.
 */
static bool handle_source_event(struct migration_job *job, struct pollfd fds[JOB_EVENTS],
				const struct virt_progress *last)
{
	const bool gone = kill_migrated_source(job);

	fds[STATUS_CHANGED] = fds[MONITOR_CLOSED] = (struct pollfd){ .fd = -1 };
	if (gone || fds[QEMU_EXITED].revents)
		fds[QEMU_EXITED] = (struct pollfd){ .fd = -1 };
	return gone && job->migration->gone(job->migration->arg, last);
}

/* Append the sources of the writable disks in XML, and of their backing files, to LIST. */
static int list_sources(const char *xml, GString *list, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	int r = domxml_read_doc(xml, strlen(xml), &doc, err);

	if (r < 0)
		return r;
	xml_for_each_match (node, xmlDocGetRootElement(doc),
			    "devices/disk[not(readonly)]//source[not(ancestor::mirror)]") {
		g_autofree char *name = xml_xpath_string(node, "@file | @dev | @name | @volume");
		g_autofree char *place =
			xml_xpath_string(node, "@pool | host/@name | host/@socket");

		g_string_append_printf(list, "%s\n%s\n", place ? place : "", name ? name : "");
	}
	return 0;
}

int virt_check_same_disks(struct virt_dom *dom, const char *xml, struct ferry_error *err)
{
	g_autoptr(GString) before = g_string_new(NULL), now = g_string_new(NULL);
	ferry_autofree char *live = NULL;
	int r;

	r = virt_get_xml(dom, &live, err);
	if (r < 0)
		return r;
	r = list_sources(xml, before, err);
	if (r < 0)
		return r;
	r = list_sources(live, now, err);
	if (r < 0)
		return r;
	if (g_string_equal(before, now))
		return 0;
	return error_fail(err, ESTALE, "the guest's disks have changed meanwhile; try again");
}

/*
 * Once the migration job has begun, set CAUSE if the disks differ from those in source_xml. Returns
 * false if the check could not be made yet.
 *
 * libvirt allows snapshots and pivots until the job begins, and lets the target's XML name any
 * disks, so the target could otherwise open an outdated image.
 */
static bool check_disks(struct migration_job *job, struct ferry_error *cause)
{
	struct ferry_error problem = FERRY_ERROR_INIT;
	struct domstatus status;
	int r;

	if (job->disks_checked || !job->migration->source_xml ||
	    !hypervisor_has(HYPERVISOR_MIGRATION_CONTROL))
		return true;
	if (virt_status_read(libvirt.virDomainGetName(job->dom->dom), &status) < 0 ||
	    status.job != VIRT_JOB_MIGRATION_OUT)
		return false;
	r = virt_check_same_disks(job->dom, job->migration->source_xml, &problem);
	if (r == -ESTALE)
		error_copy_as(cause, ESTALE, &problem);
	job->disks_checked = r == 0 || r == -ESTALE;
	return job->disks_checked;
}

/*
 * Poll FDS until END, and return as poll() does. Until the disks have been checked, wake up
 * more often, because a small guest could migrate within one interval.
 */
static int poll_job(struct migration_job *job, struct pollfd fds[JOB_EVENTS],
		    struct ferry_deadline end, struct ferry_error *cause)
{
	if (cause->code)
		return poll(fds, JOB_EVENTS, deadline_poll_ms(end));
	while (!check_disks(job, cause)) {
		int r = poll(fds, JOB_EVENTS, BEGIN_POLL_MS);

		if (r != 0 || deadline_passed(end))
			return r;
	}
	return poll(fds, JOB_EVENTS, cause->code ? 0 : deadline_poll_ms(end));
}

/*
 * Call the stuck() callback if the job does not end after an abort. This needs its own thread,
 * because libvirt may also block the thread that aborts the job.
 */
static void *watchdog_thread(void *arg)
{
	struct migration_job *job = arg;
	struct pollfd done = { .fd = job->done_fd, .events = POLLIN };

	if (poll(&done, 1, ABORT_TIMEOUT_MS) == 0)
		job->migration->stuck(job->migration->arg, job->cause);
	return NULL;
}

/* Handle the job's events for one interval. Returns false if the monitoring is over. */
static bool handle_events(struct migration_job *job, struct pollfd fds[JOB_EVENTS],
			  const struct virt_progress *last, struct ferry_error *cause)
{
	const struct ferry_deadline end = deadline_in(PRECOPY_POLL_MS);

	while (poll_job(job, fds, end, cause) > 0) {
		if (fds[CALL_RETURNED].revents)
			return false;
		if (!fds[MONITOR_CLOSED].revents && !fds[QEMU_EXITED].revents)
			handle_status_event(job, &fds[STATUS_CHANGED]);
		else if (handle_source_event(job, fds, last))
			return false;
	}
	return true;
}

/* Monitor the job until the call returns. Abort it at the deadline or on the callback's error. */
static void monitor_job(struct migration_job *job, struct ferry_deadline deadline,
			struct virt_progress *last, struct ferry_error *cause)
{
	struct pollfd fds[JOB_EVENTS] = {
		[CALL_RETURNED] = { .fd = job->done_fd, .events = POLLIN },
		[STATUS_CHANGED] = { .fd = job->status_fd, .events = POLLIN },
		[MONITOR_CLOSED] = { .fd = job->monitor_fd, .events = POLLIN },
		[QEMU_EXITED] = { .fd = job->pidfd, .events = POLLIN },
	};
	bool cancelled = false;

	while (handle_events(job, fds, last, cause)) {
		struct virt_progress progress = { 0 };
		struct domstatus status;
		bool sent;
		int active = 0;

		sent = fds[QEMU_EXITED].fd >= 0 && read_status(job, &status) && status.sent;
		/* After libvirt's success it is too late to abort. */
		if (sent && status.migrated && !deadline_passed(deadline))
			continue;
		/* A query that met libvirt's success would block until QEMU has exited. */
		if (sent)
			last->remaining = 0;
		else if (hypervisor_has(HYPERVISOR_MIGRATION_CONTROL))
			active = get_progress(job->dom, &progress);

		if (active == 1)
			*last = progress;
		if (active == 1 && !job->sent && progress.processed > 0) {
			job->sent = true;
			trace_event("precopy-running", "%llu MiB to send",
				    (unsigned long long)(progress.total >> 20));
		}
		last->left_ms = deadline.at - now_ms();
		if (!cancelled && job->migration->watch)
			job->migration->watch(job->migration->arg, last, cause);
		/* An error set by the callback takes precedence. */
		if (!cancelled && last->left_ms <= 0)
			precopy_timeout_error(&(struct precopy_round){ 0, 0 }, last,
					      job->migration->convergence, false, cause);
		if (!cancelled && cause->code) {
			trace_event("precopy-cancel", "%s", cause->text);
			cancelled = true;
			fds[STATUS_CHANGED].fd = -1; /* the disks will probably stay here */
			job->cause = cause;
			job->watchdog_started =
				job->migration->stuck &&
				pthread_create(&job->watchdog, NULL, watchdog_thread, job) == 0;
		}
		if (cancelled) /* repeatedly: the job may not have started yet */
			hypervisor_get()->abort_job(job->dom, deadline_never());
	}
}

/*
 * libvirt has no specific code for a lost connection or process, so accept the generic ones.
 * Rejections (configuration, CPU, arguments, certificates) and aborts by others have their own.
 */
static bool is_connection_error(int error_code)
{
	switch (error_code) {
	case VIR_ERR_OPERATION_FAILED:
	case VIR_ERR_OPERATION_TIMEOUT:
	case VIR_ERR_INTERNAL_ERROR:
	case VIR_ERR_SYSTEM_ERROR:
	case VIR_ERR_NO_CONNECT:
	case VIR_ERR_RPC:
		return true;
	default:
		return false;
	}
}

/*
 * Whether MESSAGE mentions the transport, or names no cause at all. The error code is not enough:
 * libvirt uses the same codes if the target lacks an image or a bridge.
 */
static bool may_be_transport(const char *message)
{
	return g_regex_match_simple("connect to|connection|socket|address|tls|certificate|/pki/|"
				    "unexpectedly failed",
				    message, G_REGEX_CASELESS, 0);
}

static int report_failure(const struct migration_job *job, const struct ferry_error *cause,
			  struct ferry_error *err)
{
	char hint[600] = "";

	if (cause->code) /* more specific than libvirt's "operation aborted" */
		return error_copy(err, cause);
	if (!job->sent && is_connection_error(job->error_code) &&
	    may_be_transport(job->error.text) && hypervisor_has(HYPERVISOR_MIGRATION_CONTROL))
		endpoint_migration_hint(job->migration->endpoint, hint, sizeof hint);
	/* The message may include all of QEMU's output; truncate it so that the hint fits. */
	return error_set(err, job->error.code,
			 is_connection_error(job->error_code) ? ECONNRESET : job->error.err,
			 "%.*s%s%s", hint[0] ? LIBVIRT_MESSAGE_MAX : (int)sizeof job->error.text,
			 job->error.text, hint[0] ? "; " : "", hint);
}

static void job_clear(struct migration_job *job)
{
	socket_guard_stop(job->guard);
	cleanup_close(&job->done_fd);
	cleanup_close(&job->status_fd);
	cleanup_close(&job->monitor_fd);
	cleanup_close(&job->pidfd);
	libvirt.virTypedParamsFree(job->params, job->nparams);
	if (job->thread_dom)
		libvirt.virDomainFree(job->thread_dom);
	if (job->thread_conn)
		libvirt.virConnectClose(job->thread_conn);
}

int virt_migrate(struct virt_dom *dom, const struct virt_migration *migration,
		 struct ferry_deadline deadline, struct virt_progress *ret_last,
		 struct ferry_error *err)
{
	ferry_cleanup(job_clear) struct migration_job job = {
		.dom = dom,
		.migration = migration,
		.done_fd = -1,
		.status_fd = -1,
		.monitor_fd = -1,
		.pidfd = -1,
	};
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct virt_progress last = { 0 };
	pthread_t thread;
	int r;

	r = job_connect(&job, err);
	if (r < 0)
		return r;
	r = job_build_params(&job, err);
	if (r < 0)
		return r;
	if (migration->source_xml) {
		r = virt_check_same_disks(dom, migration->source_xml, err);
		if (r < 0)
			return r;
	}
	job.done_fd = eventfd(0, EFD_CLOEXEC);
	if (job.done_fd < 0)
		return error_errno(err, errno, "eventfd");
	if (migration->gone)
		watch_source(&job);
	guard_connections(&job);

	r = pthread_create(&thread, NULL, migrate_thread, &job);
	if (r != 0)
		return error_errno(err, r, "cannot start a thread");
	monitor_job(&job, deadline, &last, &cause);
	pthread_join(thread, NULL);
	if (job.watchdog_started)
		pthread_join(job.watchdog, NULL);
	if (job.result < 0)
		return report_failure(&job, &cause, err);

	if (ret_last)
		*ret_last = last;
	return 0;
}

int virt_set_downtime_limit(struct virt_dom *dom, unsigned int ms, struct ferry_error *err)
{
	if (hypervisor_has(HYPERVISOR_MIGRATION_CONTROL) &&
	    libvirt.virDomainMigrateSetMaxDowntime(dom->dom, ms, 0) < 0)
		return virt_api_error(err, "cannot set the downtime limit");
	return 0;
}

int virt_job_active(struct virt_dom *dom, struct ferry_error *err)
{
	virDomainJobInfo info;

	if (libvirt.virDomainGetJobInfo(dom->dom, &info) < 0) {
		if (virt_api_errno() == VIR_ERR_NO_DOMAIN ||
		    virt_api_errno() == VIR_ERR_OPERATION_INVALID)
			return 0;
		return virt_api_error(err, "cannot query the domain's job");
	}
	return virt_job_type_active(info.type);
}

void virt_abort_job(struct virt_dom *dom, struct ferry_deadline deadline)
{
	if (virt_job_active(dom, NULL) > 0)
		hypervisor_get()->abort_job(dom, deadline);
}

int64_t virt_get_downtime(struct virt_dom *dom)
{
	virTypedParameterPtr params = NULL;
	unsigned long long ms = 0;
	int nparams = 0, type = VIR_DOMAIN_JOB_NONE;
	bool found;

	if (!hypervisor_has(HYPERVISOR_MIGRATION_CONTROL))
		return -1;
	/* The source has sent these statistics. Keep them for virsh domjobinfo --completed. */
	if (libvirt.virDomainGetJobStats(dom->dom, &type, &params, &nparams,
					 VIR_DOMAIN_JOB_STATS_COMPLETED |
						 VIR_DOMAIN_JOB_STATS_KEEP_COMPLETED) < 0)
		return -1;
	/* Prefer the net downtime, which does not depend on the nodes' clocks agreeing. */
	found = type == VIR_DOMAIN_JOB_COMPLETED &&
		(libvirt.virTypedParamsGetULLong(params, nparams, VIR_DOMAIN_JOB_DOWNTIME_NET,
						 &ms) == 1 ||
		 libvirt.virTypedParamsGetULLong(params, nparams, VIR_DOMAIN_JOB_DOWNTIME, &ms) ==
			 1);
	libvirt.virTypedParamsFree(params, nparams);
	return found ? (int64_t)ms : -1;
}

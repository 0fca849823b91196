/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Makes the migrate call and watches it. libvirt's call blocks until the guest is there or the job
 * failed, so it runs in a thread of its own while the caller's thread asks for progress and may
 * cancel.
 */
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/virt/hypervisor.h"
#include "lib/virt/virt_priv.h"

#define LIBVIRT_SAID 320 /* bytes of libvirt's message, if a cure follows */
#define STUCK_MS 5000
#define WATCH_MS 200 /* between two looks at the progress of the job */

struct call {
	struct virt_dom *d;
	virConnectPtr conn; /* used by the thread that makes the call */
	virDomainPtr dom;
	const struct virt_migration *m;
	virTypedParameterPtr params;
	int nparams;
	unsigned int flags;
	int done_fd;
	int result, number; /* libvirt's error number */
	bool sent; /* some memory went */
	struct ferry_error error;
	bool waits; /* the job was cancelled, and WAITER reports if it does not end soon: */
	pthread_t waiter;
	const struct ferry_error *why;
};

static void *call_main(void *arg)
{
	struct call *c = arg;
	const uint64_t one = 1;

	c->result =
		c->d->api->virDomainMigrateToURI3(c->dom, c->m->endpoint->libvirt_uri, c->params,
						  (unsigned int)c->nparams, c->flags);
	if (c->result < 0) { /* libvirt keeps its last error per thread */
		c->number = virt_api_errno(c->d->api);
		virt_api_error(c->d->api, &c->error, "migration");
	}
	if (write(c->done_fd, &one, sizeof one) < 0)
		abort(); /* an eventfd takes a one at any time */
	return NULL;
}

/*
 * The call that blocks has a connection of its own. When two threads shared one, libvirt 9.0 was
 * seen to let the other thread wait for an answer for ever, and that is the thread which must watch
 * the migration and end it in time.
 */
static int call_connect(struct call *c, struct ferry_error *err)
{
	const struct virt_api *a = c->d->api;
	char *uri = a->virConnectGetURI(a->virDomainGetConnect(c->d->dom));

	c->conn = uri ? a->virConnectOpen(uri) : NULL;
	free(uri);
	c->dom = c->conn ? a->virDomainLookupByName(c->conn, a->virDomainGetName(c->d->dom)) : NULL;
	return c->dom ? 0 : virt_api_error(a, err, "cannot connect for the migration");
}

static int call_params(struct call *c, struct ferry_error *err)
{
	const struct virt_api *a = c->d->api;
	const struct virt_migration *m = c->m;
	int max = 0, r = 0;

	c->flags = VIR_MIGRATE_LIVE | VIR_MIGRATE_PEER2PEER | VIR_MIGRATE_ABORT_ON_ERROR;
	if (m->paused)
		c->flags |= VIR_MIGRATE_PAUSED;
	if (m->endpoint->transport == ENDPOINT_TLS)
		c->flags |= VIR_MIGRATE_TLS;
	if (m->endpoint->transport == ENDPOINT_SSH)
		c->flags |= VIR_MIGRATE_TUNNELLED;
	if (m->parallel)
		c->flags |= VIR_MIGRATE_PARALLEL;
	if (m->convergence == VIRT_CONVERGE_AUTO)
		c->flags |= VIR_MIGRATE_AUTO_CONVERGE;
	if (m->endpoint->migrate_uri[0])
		r |= a->virTypedParamsAddString(&c->params, &c->nparams, &max,
						VIR_MIGRATE_PARAM_URI, m->endpoint->migrate_uri);
	if (m->endpoint->listen[0])
		r |= a->virTypedParamsAddString(&c->params, &c->nparams, &max,
						VIR_MIGRATE_PARAM_LISTEN_ADDRESS,
						m->endpoint->listen);
	if (m->parallel)
		r |= a->virTypedParamsAddInt(&c->params, &c->nparams, &max,
					     VIR_MIGRATE_PARAM_PARALLEL_CONNECTIONS,
					     (int)m->parallel);
	if (m->dest_xml)
		r |= a->virTypedParamsAddString(&c->params, &c->nparams, &max,
						VIR_MIGRATE_PARAM_DEST_XML, m->dest_xml);
	if (m->bandwidth_mib)
		r |= a->virTypedParamsAddULLong(&c->params, &c->nparams, &max,
						VIR_MIGRATE_PARAM_BANDWIDTH, m->bandwidth_mib);
	if (r < 0)
		return virt_api_error(a, err, "migration parameters");
	return 0;
}

static uint64_t stat_of(struct virt_dom *dom, virTypedParameterPtr p, int n, const char *name)
{
	unsigned long long v = 0;

	dom->api->virTypedParamsGetULLong(p, n, name, &v);
	return v;
}

/* 1: a migration job is active and *ret is filled, 0: none, -errno. */
static int progress_of(struct virt_dom *dom, struct virt_progress *ret)
{
	virTypedParameterPtr p = NULL;
	int n = 0, type = VIR_DOMAIN_JOB_NONE, throttle = 0;

	if (dom->api->virDomainGetJobStats(dom->dom, &type, &p, &n, 0) < 0)
		return -EIO;
	if (type != VIR_DOMAIN_JOB_NONE) {
		memset(ret, 0, sizeof *ret);
		ret->elapsed_ms = (int64_t)stat_of(dom, p, n, VIR_DOMAIN_JOB_TIME_ELAPSED);
		ret->total = stat_of(dom, p, n, VIR_DOMAIN_JOB_MEMORY_TOTAL);
		ret->processed = stat_of(dom, p, n, VIR_DOMAIN_JOB_MEMORY_PROCESSED);
		ret->remaining = stat_of(dom, p, n, VIR_DOMAIN_JOB_MEMORY_REMAINING);
		ret->dirty_rate = stat_of(dom, p, n, VIR_DOMAIN_JOB_MEMORY_DIRTY_RATE) *
				  stat_of(dom, p, n, VIR_DOMAIN_JOB_MEMORY_PAGE_SIZE);
		ret->transfer_rate = stat_of(dom, p, n, VIR_DOMAIN_JOB_MEMORY_BPS);
		ret->iteration = (unsigned int)stat_of(dom, p, n, VIR_DOMAIN_JOB_MEMORY_ITERATION);
		dom->api->virTypedParamsGetInt(p, n, VIR_DOMAIN_JOB_AUTO_CONVERGE_THROTTLE,
					       &throttle);
		ret->throttle = throttle > 0 ? (unsigned int)throttle : 0;
	}
	dom->api->virTypedParamsFree(p, n);
	return type != VIR_DOMAIN_JOB_NONE;
}

/* Whether libvirt has recorded that the migration succeeded. Then it ends QEMU here; after a
 * failure it would resume QEMU. It removes the status file only after it has noticed the end of the
 * process. */
static bool has_moved(const struct call *c)
{
	const char *name = c->d->api->virDomainGetName(c->d->dom);
	struct domstatus s;

	return name && virt_status_read(name, &s) == 0 && s.pid == c->m->pid && s.migrated;
}

/* Runs in a thread of its own, because libvirt may block the one that cancels the job, too. */
static void *wait_main(void *arg)
{
	struct call *c = arg;
	struct pollfd p = { .fd = c->done_fd, .events = POLLIN };

	if (poll(&p, 1, STUCK_MS) == 0)
		c->m->stuck(c->m->arg, c->why);
	return NULL;
}

/* Watch the job until the call is done; cancel it at the deadline or when the watcher says so. */
static void watch(struct call *c, struct ferry_deadline deadline, struct virt_progress *last,
		  struct ferry_error *why)
{
	ferry_autoclose int end_fd = c->m->gone ? proc_open(c->m->pid) : -1;
	struct pollfd p[] = { { .fd = c->done_fd, .events = POLLIN },
			      { .fd = end_fd, .events = POLLIN } };
	bool cancelled = false, set_downtime = false;

	while (poll(p, 2, WATCH_MS) <= 0 || !p[0].revents) {
		struct virt_progress now;
		int active;

		if (p[1].revents) {
			if (has_moved(c) && c->m->gone(c->m->arg, last))
				return;
			p[1] = (struct pollfd){ .fd = -1 };
			continue;
		}
		/* While libvirt ends QEMU it answers no question about the guest. Asking would
		 * block, and this thread would notice the end too late. Nor can anything be
		 * cancelled any more. */
		if (p[1].fd >= 0 && !deadline_passed(deadline) && has_moved(c))
			continue;
		active = progress_of(c->d, &now);

		if (active == 1)
			*last = now;
		if (active == 1 && !c->sent && now.processed > 0) {
			c->sent = true;
			trace_event("precopy-running", "%llu MiB to send",
				    (unsigned long long)(now.total >> 20));
		}
		if (active == 1 && !set_downtime && c->m->downtime_ms) {
			/* QEMU accepts this while the job runs; if it refuses, its default holds.
			 */
			if (c->d->api->virDomainMigrateSetMaxDowntime(c->d->dom, c->m->downtime_ms,
								      0) < 0)
				log_warning("the downtime limit could not be set: QEMU's default "
					    "holds");
			set_downtime = true;
		}
		last->left_ms = deadline.at - now_ms();
		if (!cancelled && c->m->watch)
			c->m->watch(c->m->arg, last, why);
		if (!cancelled &&
		    last->left_ms <= 0) /* the watcher may have given a better reason */
			precopy_timeout_error(&(struct precopy_round){ 0, 0 }, last,
					      c->m->convergence, false, why);
		if (!cancelled && why->code) {
			trace_event("precopy-cancel", "%s", why->text);
			cancelled = true;
			c->why = why;
			c->waits =
				c->m->stuck && pthread_create(&c->waiter, NULL, wait_main, c) == 0;
		}
		if (cancelled) /* again and again: the job may not have begun yet */
			c->d->api->virDomainAbortJob(c->d->dom);
	}
}

/*
 * Whether this error number may mean that a connection or a process broke: libvirt has no number of
 * its own for that. Refusals (of the configuration, the CPU, the arguments, a certificate) have
 * theirs, and so has a job that somebody else cancelled.
 */
static bool may_have_broken(int number)
{
	switch (number) {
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

static int failed(const struct call *c, const struct ferry_error *why, struct ferry_error *err)
{
	char cure[600] = "";

	if (why->code) /* this says more than libvirt's "operation aborted" */
		return error_set(err, why->code, why->err, "%s", why->text);
	if (!c->sent && may_have_broken(c->number))
		endpoint_migration_hint(c->m->endpoint, cure, sizeof cure);
	/* libvirt may pass on all that QEMU has printed: cut it, so that the cure fits on the line.
	 */
	return error_set(err, c->error.code, may_have_broken(c->number) ? ECONNRESET : c->error.err,
			 "%.*s%s%s", cure[0] ? LIBVIRT_SAID : (int)sizeof c->error.text,
			 c->error.text, cure[0] ? "; " : "", cure);
}

int virt_migrate(struct virt_dom *dom, const struct virt_migration *m,
		 struct ferry_deadline deadline, struct virt_migrated *ret_done,
		 struct ferry_error *err)
{
	struct call c = { .d = dom, .m = m, .done_fd = -1, .error = FERRY_ERROR_INIT };
	struct ferry_error why = FERRY_ERROR_INIT;
	struct virt_migrated done = { .last = { .left_ms = 0 } };
	pthread_t thread;
	int r;

	r = call_connect(&c, err);
	if (r == 0)
		r = call_params(&c, err);
	if (r == 0) {
		c.done_fd = eventfd(0, EFD_CLOEXEC);
		if (c.done_fd < 0)
			r = error_set(err, OCF_ERR_GENERIC, errno, "eventfd: %s", strerror(errno));
	}
	if (r == 0 && m->downtime_ms)
		dom->api->virDomainMigrateSetMaxDowntime(dom->dom, m->downtime_ms, 0);
	if (r == 0) {
		r = -pthread_create(&thread, NULL, call_main, &c);
		if (r < 0)
			error_set(err, OCF_ERR_GENERIC, -r, "cannot start a thread: %s",
				  strerror(-r));
	}
	if (r == 0) {
		watch(&c, deadline, &done.last, &why);
		pthread_join(thread, NULL);
		if (c.waits)
			pthread_join(c.waiter, NULL);
		if (c.result < 0)
			r = failed(&c, &why, err);
		else
			*ret_done = done;
	}
	if (c.done_fd >= 0)
		close(c.done_fd);
	dom->api->virTypedParamsFree(c.params, c.nparams);
	if (c.dom)
		dom->api->virDomainFree(c.dom);
	if (c.conn)
		dom->api->virConnectClose(c.conn);
	return r;
}

int virt_job_active(struct virt_dom *dom, struct ferry_error *err)
{
	virDomainJobInfo info;

	if (dom->api->virDomainGetJobInfo(dom->dom, &info) < 0) {
		if (virt_api_errno(dom->api) == VIR_ERR_NO_DOMAIN ||
		    virt_api_errno(dom->api) == VIR_ERR_OPERATION_INVALID)
			return 0;
		return virt_api_error(dom->api, err, "cannot ask for the domain's job");
	}
	return virt_job_type_active(info.type);
}

int virt_abort_job(struct virt_dom *dom, struct ferry_error *err)
{
	int active = virt_job_active(dom, err);

	if (active <= 0)
		return active;
	if (dom->api->virDomainAbortJob(dom->dom) < 0 &&
	    virt_api_errno(dom->api) != VIR_ERR_OPERATION_INVALID)
		return virt_api_error(dom->api, err, "cannot cancel the domain's job");
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * libvirt, by its API, loaded when first needed (virt_api.h). The helper's watchdog
 * (helpers/common/cli.h) bounds calls on which libvirt can block for ever. Answers such as "no such
 * domain" are data; errors are recognised by their number.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/domain/domstate.h"
#include "lib/domain/domxml.h"
#include "lib/owner/run_metadata.h"
#include "lib/util/cleanup.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/virt/endpoint.h"
#include "lib/virt/hypervisor.h"
#include "lib/virt/precopy.h"

/* The default of the parameter "hypervisor". */
#define VIRT_SYSTEM_URI "qemu:///system"

struct virt_conn;
struct virt_dom;

/* Open URI ("qemu:///system", "qemu+tls://node2/system"). Errors: OCF_ERR_GENERIC (unreachable),
 * OCF_ERR_INSTALLED (no libvirt library). */
int virt_open(const char *uri, struct virt_conn **ret_conn, struct ferry_error *err);
/* Same for this node's own libvirtd, which may just be restarting, after an upgrade or a crash:
 * tries again until shortly before UNTIL, but for half a minute at most. */
int virt_open_local(const char *uri, struct ferry_deadline until, struct virt_conn **ret_conn,
		    struct ferry_error *err);
void virt_close(struct virt_conn *conn); /* accepts NULL */

/* *ret_dom is NULL if there is no such domain: that is an answer, not an error. */
int virt_lookup(struct virt_conn *conn, const char *name, struct virt_dom **ret_dom,
		struct ferry_error *err);
/* An active domain that has this UUID (may be "") or was started from the file CONFIG (may be NULL;
 * origin.h). *ret_dom is NULL if there is none; the caller frees it. */
int virt_lookup_active(struct virt_conn *conn, const char *uuid, const char *config,
		       struct virt_dom **ret_dom, struct ferry_error *err);
void virt_dom_free(struct virt_dom *dom); /* accepts NULL */

static inline void virt_cleanup_conn(struct virt_conn **conn)
{
	virt_close(*conn);
}

static inline void virt_cleanup_dom(struct virt_dom **dom)
{
	virt_dom_free(*dom);
}

/* Declare a connection before its domains: variables are released in reverse order. */
#define virt_autoconn ferry_cleanup(virt_cleanup_conn)
#define virt_autodom ferry_cleanup(virt_cleanup_dom)

struct virt_info {
	union {
		enum virt_state state;
		enum virt_state run; /* former name, until all callers are converted */
	};
	int raw_state, raw_reason; /* libvirt's numbers */
	bool persistent;
	bool autostart, managed_save; /* only of a persistent domain */
	char name[NAME_SIZE], uuid[UUID_SIZE];
	struct run_meta meta; /* RUN_META_NONE when off or unmarked */
};

/* State, reason and mark of a domain handle. A domain that vanished meanwhile is VIRT_OFF. */
int virt_get_info(struct virt_dom *dom, struct virt_info *ret_info, struct ferry_error *err);
/* Paused by its user, not by Ferry: here, or before a move that kept it paused. */
bool virt_paused_by_user(const struct virt_info *i);

int virt_set_run_meta(struct virt_dom *dom, const struct run_meta *meta, struct ferry_error *err);
int virt_set_origin(struct virt_dom *dom, const struct origin *o, struct ferry_error *err);
/* Ask a guest that is VIRT_PMSUSPENDED to wake up; it runs a moment later. */
int virt_wake_up(struct virt_dom *dom, struct ferry_error *err);
int virt_suspend(struct virt_dom *dom, struct ferry_error *err);
int virt_resume(struct virt_dom *dom, struct ferry_error *err);
/* The XML in migratable form, with secrets; caller frees. */
int virt_get_xml(struct virt_dom *dom, char **ret_xml, struct ferry_error *err);
/* The domain's present XML, with devices that were plugged in since its start; caller frees. */
int virt_get_live_xml(struct virt_dom *dom, char **ret_xml, struct ferry_error *err);

/* Create a transient domain from XML, or start a defined one, paused, with force-boot (a managed
 * save is never silently restored). */
int virt_create_paused(struct virt_conn *conn, const char *xml, struct virt_dom **ret_dom,
		       struct ferry_error *err);
int virt_start_defined_paused(struct virt_dom *dom, struct ferry_error *err);
/* Delete the managed save image that libvirt keeps for a defined domain. */
int virt_remove_managed_save(struct virt_dom *dom, struct ferry_error *err);
/* Define a domain, or make a running transient one persistent. */
int virt_define(struct virt_conn *conn, const char *xml, struct ferry_error *err);

/* Ask the guest's operating system to power off. */
int virt_shutdown(struct virt_dom *dom, struct ferry_error *err);
/* End it now. 0 also if it had already gone. */
int virt_destroy(struct virt_dom *dom, struct ferry_error *err);

/* ---- migration (virt_migrate.c) ---- */
struct virt_migration {
	const struct endpoint *endpoint; /* how the source's libvirtd reaches the target's */
	const char *dest_xml; /* the guest's XML on the target, with the mark that it is to have
				 there */
	bool paused; /* leave it paused on the target */
	unsigned int downtime_ms; /* QEMU switches over when it expects to send the last changes in
				     that time; 0: its default */
	unsigned int bandwidth_mib; /* 0: unlimited */
	unsigned int parallel; /* number of connections for the RAM; 0: QEMU's usual one */
	enum virt_convergence convergence;
	/* Called from the calling thread, a few times a second while the migration runs, and when
	 * its time is over. Filling WHY cancels the job, and becomes the error of virt_migrate();
	 * the return value is ignored. NULL: none. */
	int (*watch)(void *arg, const struct virt_progress *p, struct ferry_error *why);
	/* Called once, from the calling thread, when libvirt has recorded that the migration
	 * succeeded and QEMU here, process PID, has ended. libvirt's own call returns only a fifth
	 * of a second later. May never be called. NULL: none. If it returns true, the job is no
	 * longer watched or cancelled. */
	bool (*gone)(void *arg, const struct virt_progress *last);
	/* Called once, from another thread, if a migration has not ended some seconds after it was
	 * cancelled for the reason WHY: libvirt may wait for minutes for a target that has died.
	 * NULL: none. */
	void (*stuck)(void *arg, const struct ferry_error *why);
	pid_t pid;
	void *arg;
};

struct virt_migrated {
	struct virt_progress last;
};

/*
 * Live, peer to peer, abort on error. 0: libvirt says that it succeeded (the caller still proves
 * that the source's QEMU is gone). An error says nothing about where the guest is: look.
 * -ECONNRESET: a connection or the other end broke, and another try may succeed; any other error is
 * final (refused, cancelled, out of time).
 */
int virt_migrate(struct virt_dom *dom, const struct virt_migration *m,
		 struct ferry_deadline deadline, struct virt_migrated *ret_done,
		 struct ferry_error *err);
/* Cancel whatever job DOM has; 0 also if it has none. */
int virt_abort_job(struct virt_dom *dom, struct ferry_error *err);
/* 1 a job is active, 0 none, -errno. */
int virt_job_active(struct virt_dom *dom, struct ferry_error *err);
/* On the target of a live migration: for how many milliseconds the guest was paused until all of it
 * had arrived, as measured by libvirt; -1 if libvirt does not say. (virt_arrived.c) */
int64_t virt_get_downtime(struct virt_dom *dom);

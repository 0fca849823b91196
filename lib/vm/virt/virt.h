/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Wrappers for the libvirt API, which is loaded on demand (api.h). Calls may block indefinitely;
 * the helper's watchdog (helpers/common/cli.h) bounds them. Functions return 0 or -errno unless
 * noted. For lookups, virt_get_info() and stops, "no such domain" is a result; elsewhere it is
 * -ENOENT.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/owner/run_metadata.h"
#include "lib/util/cleanup.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/vm/domain/domstate.h"
#include "lib/vm/domain/domxml.h"
#include "lib/vm/virt/endpoint.h"
#include "lib/vm/virt/hypervisor.h"
#include "lib/vm/virt/precopy.h"

struct virt_conn;
struct virt_dom;

/*
 * Open URI ("qemu:///system", "qemu+tls://node2/system"). Errors: OCF_ERR_GENERIC (unreachable),
 * OCF_ERR_INSTALLED (no libvirt library).
 */
int virt_open(const char *uri, struct virt_conn **ret_conn, struct ferry_error *err);

/*
 * Like virt_open(), for the local libvirtd, which may be restarting. Retries until shortly before
 * DEADLINE, for at most 30 seconds.
 */
int virt_open_local(const char *uri, struct ferry_deadline deadline, struct virt_conn **ret_conn,
		    struct ferry_error *err);
void virt_close(struct virt_conn *conn); /* accepts NULL */

/* Succeeds with *RET_DOM NULL if there is no such domain. The caller frees it. */
int virt_lookup(struct virt_conn *conn, const char *name, struct virt_dom **ret_dom,
		struct ferry_error *err);

/*
 * An active domain that has this UUID (may be "") or was started from the file CONFIG (may be NULL;
 * lib/vm/domain/metadata.h). *ret_dom is NULL if there is none; the caller frees it.
 */
int virt_lookup_active(struct virt_conn *conn, const char *uuid, const char *config,
		       struct virt_dom **ret_dom, struct ferry_error *err);
void virt_dom_free(struct virt_dom *dom); /* accepts NULL */

/* The XML of every domain, as it runs and as it is defined. Free it with g_strfreev(). */
int virt_list_xml(struct virt_conn *conn, char ***ret_xmls, struct ferry_error *err);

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
	enum virt_state state;
	int raw_state, raw_reason; /* from virDomainGetState() */
	bool persistent;
	bool autostart, managed_save; /* only of a persistent domain */
	char name[NAME_SIZE], uuid[UUID_SIZE];
	struct run_meta meta; /* RUN_META_NONE if the domain is inactive or has none */
};

/* Get the state and run metadata. A domain that has disappeared is VIRT_OFF. */
int virt_get_info(struct virt_dom *dom, struct virt_info *ret_info, struct ferry_error *err);

/* Whether the user rather than Ferry paused the domain, possibly before a migration. */
bool virt_paused_by_user(const struct virt_info *info);

/* The same for a domain without run metadata, such as an adopted one. */
bool virt_paused_without_meta(const struct virt_info *info);

/* Whether the domain is shut off because it has migrated. A restart of libvirtd forgets that. */
bool virt_migrated_away(const struct virt_info *info);

/* Replace an element in the live domain's <metadata>. */
int virt_set_run_meta(struct virt_dom *dom, const struct run_meta *meta, struct ferry_error *err);
int virt_set_origin(struct virt_dom *dom, const struct origin *origin, struct ferry_error *err);

/* Wake up a domain from VIRT_PMSUSPENDED. Asynchronous. */
int virt_wake_up(struct virt_dom *dom, struct ferry_error *err);

/* Pause or resume the vCPUs. Both succeed if the domain is in that state already. */
int virt_suspend(struct virt_dom *dom, struct ferry_error *err);
int virt_resume(struct virt_dom *dom, struct ferry_error *err);

/* The XML in migratable form, with secrets; caller frees. */
int virt_get_xml(struct virt_dom *dom, char **ret_xml, struct ferry_error *err);

/*
 * Apply domxml_complete() to XML, with the sizes of this node's gates. The caller frees *RET_XML,
 * which is NULL if nothing is missing. This is done for a start, a migration and a save image.
 */
int virt_complete_xml(const char *xml, char **ret_xml, struct ferry_error *err);

/* The live XML, including hot-plugged devices; caller frees. */
int virt_get_live_xml(struct virt_dom *dom, char **ret_xml, struct ferry_error *err);

/* Get the live XML and parse it. The caller frees *RET_DEF. */
int virt_get_live_def(struct virt_dom *dom, struct domxml **ret_def, struct ferry_error *err);

/*
 * Create a transient domain from XML, or start a defined one, paused. A managed save is ignored
 * only by QEMU.
 */
int virt_create_paused(struct virt_conn *conn, const char *xml, struct virt_dom **ret_dom,
		       struct ferry_error *err);
int virt_start_defined_paused(struct virt_dom *dom, struct ferry_error *err);

/*
 * Whether a Ferry process holds the start lock of DOMAIN. The two functions above take it, and so
 * does virt_restore_file() if it is given XML.
 */
bool virt_start_is_ours(const char *domain);

/* Take the start lock. Returns a descriptor, which the caller closes to release it, or -errno. */
int virt_lock_start_by_name(const char *domain);

/* Give a migrated domain the confirmation (metadata.h) of the migration with this ID. */
int virt_confirm_migration(struct virt_dom *dom, const char *migration, struct ferry_error *err);

/* Resume the domain if its incoming flag (metadata.h) asks for that. Then remove the flag. */
int virt_finish_incoming(struct virt_dom *dom, struct ferry_error *err);

/* Delete the managed save image that libvirt keeps for a defined domain. */
int virt_remove_managed_save(struct virt_dom *dom, struct ferry_error *err);

/* Define a domain, or make a running transient one persistent. */
int virt_define(struct virt_conn *conn, const char *xml, struct ferry_error *err);

/*
 * Get the inactive XML, with secrets. This also works for a transient domain. The caller frees
 * *RET_XML.
 */
int virt_get_definition(struct virt_dom *dom, char **ret_xml, struct ferry_error *err);

/* Delete the definition, but keep the UEFI variables and the TPM state. */
int virt_undefine(struct virt_dom *dom, struct ferry_error *err);

/* Flush the directory of libvirt's definitions, which libvirt itself does not do. */
int virt_sync_definitions(struct ferry_error *err);

int virt_set_autostart(struct virt_dom *dom, struct ferry_error *err);

/* Fail if libvirt has snapshots or checkpoints of the domain, which tie it to its images. */
int virt_check_no_snapshots(struct virt_dom *dom, struct ferry_error *err);

/* Delete all of Ferry's metadata from the live domain. */
int virt_clear_metadata(struct virt_dom *dom, struct ferry_error *err);

/* By default, libvirt tries the guest agent and then ACPI. */
enum virt_shutdown_mode { VIRT_SHUTDOWN_DEFAULT, VIRT_SHUTDOWN_ACPI, VIRT_SHUTDOWN_AGENT };

/* Request a graceful shutdown. Asynchronous. */
int virt_shutdown(struct virt_dom *dom, enum virt_shutdown_mode mode, struct ferry_error *err);

/* Forcibly stop the domain. Succeeds if it is already inactive. */
int virt_destroy(struct virt_dom *dom, struct ferry_error *err);

/* -ESTALE unless the writable disks and their backing files are as in XML, from virt_get_xml(). */
int virt_check_same_disks(struct virt_dom *dom, const char *xml, struct ferry_error *err);

/* Whether that libvirt accepts detect_zeroes in a migration, as the source or the target. */
bool virt_can_detect_zeroes(struct virt_conn *conn);

struct virt_migration {
	const struct endpoint *endpoint; /* how the source's libvirtd reaches the target's */
	const char *dest_xml; /* domain XML for the target, including its run metadata */
	const char *source_xml; /* optional: see virt_check_same_disks(); a change aborts the job */
	bool paused; /* leave it paused on the target */
	/* Optional, NULL-terminated: the disks to copy ("vda"). They must exist on the target. */
	const char *const *disks;
	const char *disks_uri; /* of the target's NBD server, which receives those disks */
	bool detect_zeroes; /* blocks of zeros in those disks become holes */
	bool others_shared; /* the other disks are proved to be shared: VIR_MIGRATE_UNSAFE */
	unsigned int bandwidth_mib; /* MiB/s; 0: unlimited */
	unsigned int parallel; /* number of parallel connections; 0: a single stream */
	enum virt_convergence convergence;
	/*
	 * Optional. Called in the caller's thread several times a second, and at the deadline.
	 * Setting CAUSE aborts the job with that error. The return value is ignored.
	 */
	int (*watch)(void *arg, const struct virt_progress *progress, struct ferry_error *cause);
	/*
	 * Optional, and only for QEMU. Called at most once, in the caller's thread, when libvirt
	 * has recorded success and the source QEMU has been killed. That can never run or write
	 * again, but it exists until its memory has been freed, and libvirt's calls on the domain
	 * block for as long. If this returns true, the job is no longer monitored or aborted. It is
	 * not called for a guest whose TPM state may be shared.
	 */
	bool (*gone)(void *arg, const struct virt_progress *last);
	/*
	 * Optional, and only with gone(). Called at most once, in the caller's thread, when QEMU
	 * has sent everything and has stopped using its disks. The migration can still fail, and
	 * libvirt then resumes the source.
	 */
	void (*sent)(void *arg);
	/*
	 * Optional. Called once, in another thread, if the job is still active some seconds after
	 * it was aborted for CAUSE: libvirt may wait minutes for a dead target.
	 */
	void (*stuck)(void *arg, const struct ferry_error *cause);
	pid_t pid; /* of the source QEMU */
	void *arg;
};

/*
 * Run a live, peer-to-peer migration that aborts on I/O errors. Returns 0 if libvirt reports
 * success; the caller must still verify that the source QEMU has exited. After an error the domain
 * may be on either node. -ECONNRESET means that the connection or the target failed and a retry may
 * succeed; other errors (rejected, aborted, timed out) are final. RET_LAST may be NULL.
 */
int virt_migrate(struct virt_dom *dom, const struct virt_migration *migration,
		 struct ferry_deadline deadline, struct virt_progress *ret_last,
		 struct ferry_error *err);

/*
 * Set QEMU's downtime limit, before or during a migration. A value that was set before it also
 * applies to later migrations of this instance. Does nothing for a hypervisor without such a limit.
 */
int virt_set_downtime_limit(struct virt_dom *dom, unsigned int ms, struct ferry_error *err);

/*
 * Ask the domain's job to end, if it has one. The caller waits to see whether it does. The driver
 * may wait until DEADLINE for a moment at which that is safe.
 */
void virt_abort_job(struct virt_dom *dom, struct ferry_deadline deadline);

/* Returns 1 if a job is active, 0 if not, or -errno. */
int virt_job_active(struct virt_dom *dom, struct ferry_error *err);

/* On the target: the downtime of the completed migration in ms, or -1 if libvirt has none. */
int64_t virt_get_downtime(struct virt_dom *dom);

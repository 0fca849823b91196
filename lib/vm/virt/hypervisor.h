/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * How hypervisors differ, and what libvirt's API does not cover: their processes or domains, and
 * the private files of their libvirt drivers. The virt_*() functions below dispatch to the selected
 * driver, which is QEMU's or Xen's. Where both do a thing in different ways, the driver has an
 * operation. A feature says what only one can do. Other code never asks for a hypervisor.
 *
 * An instance is what runs a domain: QEMU's process, or Xen's domain. It has a positive ID, which
 * is a process ID only with QEMU. IDs are reused, so an opaque start value tells instances apart.
 */
#pragma once

#include <dirent.h>
#include <stdbool.h>
#include <sys/types.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/vm/domain/domlog.h"
#include "lib/vm/domain/domstatus.h"

#define QEMU_SYSTEM_URI "qemu:///system"

#define HYPERVISOR_SAVE_HEADER_MAX 128

struct domxml;
struct virt_conn;
struct virt_dom;
struct virt_info;

enum hypervisor_feature {
	/* A paused domain can be saved and migrated. Gates need that. */
	HYPERVISOR_HOLD = 1 << 0,
	/* Disks can be copied while the domain runs, also in a migration. */
	HYPERVISOR_BLOCK_COPY = 1 << 1,
	/* A migration has statistics, limits, convergence, parallel streams, and TLS of its own. */
	HYPERVISOR_MIGRATION_CONTROL = 1 << 2,
	HYPERVISOR_GUEST_AGENT = 1 << 3,
	/* libvirt keeps UEFI variables and TPM state for a domain. */
	HYPERVISOR_FIRMWARE_STATE = 1 << 4,
	/* A reboot keeps the instance, and the live metadata. Else libvirt creates a new one. */
	HYPERVISOR_RESET = 1 << 5,
	/* libvirt leaves out a missing image whose startupPolicy allows that. */
	HYPERVISOR_STARTUP_POLICY = 1 << 6,
};

struct hypervisor_driver {
	const char *name; /* "QEMU" */
	const char *instance_name; /* "QEMU process" */
	const char *search_error; /* what find_instance() was unable to do */
	const char *scheme; /* of its libvirt URIs */
	const char *system_uri;
	const char *const *domain_types; /* of <domain type=>; ends with NULL */
	unsigned int features;
	/* By configure. Its domains are still found and stopped, but none is started. */
	bool is_disabled;
	const char *status_dir; /* has NAME.xml for each active domain */
	const char *config_dir; /* has NAME.xml for each persistent domain */
	const char *managed_save_dir; /* has NAME.save */
	const char *native_format; /* for virConnectDomainXMLToNative() */
	const char *inert_interface; /* an <interface type=> for which that creates no device */
	const char *hook; /* the path of Ferry's hook for this libvirt driver */
	const char *without_hook; /* a clause that says what follows if that is missing */
	unsigned int boot_flags; /* for virDomainCreateWithFlags(): ignore a managed save */
	unsigned int undefine_flags; /* for virDomainUndefineFlags(): keep the firmware state */

	/* Xen only. Returns 1 if this kernel is its dom0, 0 if not, or -errno. */
	int (*runs_this_host)(void);

	/*
	 * Save the domain to the FIFO at PATH, uncompressed. XML, unless NULL, replaces the
	 * domain's if libvirt can do that. 0, or -1 with libvirt's last error.
	 */
	int (*save)(struct virt_dom *dom, const char *path, const char *xml);

	/*
	 * Bytes that libvirt rewrites at the end of a save, at most HYPERVISOR_SAVE_HEADER_MAX; or
	 * 0. finish_save_header() turns the first version into the final one (save.h).
	 */
	size_t save_header_size;
	int (*finish_save_header)(void *header, struct ferry_error *err);

	/*
	 * Replace the XML in a save image, or NULL if libvirt's save and restore do. Consumes
	 * the image's header and XML through READ, which reads exactly LEN bytes and returns 0 or
	 * -errno. Returns a new header followed by XML, which the caller frees, or NULL on error.
	 */
	void *(*replace_save_xml)(int (*read)(void *arg, void *buf, size_t len,
					      struct ferry_error *err),
				  void *arg, const char *xml, size_t *ret_len,
				  struct ferry_error *err);

	/* Whether STATUS describes a live domain, and is not left over. May correct STATUS. */
	bool (*is_alive)(struct domstatus *status);

	/* Optional: correct what libvirt has said about a domain. */
	void (*amend_info)(struct virt_dom *dom, struct virt_info *info);

	/* Ask the job to end, as virt_abort_job() does. 0, or -1 with libvirt's last error. */
	int (*abort_job)(struct virt_dom *dom, struct ferry_deadline deadline);

	/* Optional: create a paused domain and destroy it, also if the caller dies. 0 or -errno. */
	int (*try_create)(struct virt_conn *conn, const char *xml, struct ferry_error *err);

	/* The rest are described at the functions that call them. Those at the end are optional. */
	pid_t (*find_instance)(const char *domain, const char *uuid);
	int (*instance_start)(pid_t id, uint64_t *ret_start);
	bool (*instance_alive)(pid_t id, uint64_t start);
	int (*instance_wait_gone)(pid_t id, uint64_t start, struct ferry_deadline deadline,
				  struct ferry_error *err);
	int (*instance_kill)(pid_t id, struct ferry_deadline deadline, struct ferry_error *err);
	uint64_t (*instance_memory)(pid_t id);
	int (*check_memory)(const struct domxml *def, struct ferry_error *err);
	bool (*needs_more_memory)(const struct domxml *def, const struct domxml *other);
	enum virt_state (*query_state)(struct virt_dom *dom);
	enum virt_job (*current_job)(const char *domain, struct virt_dom *dom,
				     enum virt_state state);

	uint64_t (*unassigned_memory)(void);
	uint64_t (*shared_memory)(void);
	int (*check_migration)(struct virt_dom *dom, struct ferry_error *err);
	int (*undo_suspend)(struct virt_dom *dom, struct ferry_error *err);
	struct domlog_position (*log_position)(const char *domain);
	bool (*log_migrated)(const char *domain, const struct domlog_position *since);
	bool (*log_started)(const char *domain, const struct domlog_position *since);
	int (*activate_blocks)(struct virt_dom *dom, struct ferry_error *err);
	bool (*has_never_run)(struct virt_dom *dom);
	int (*was_sent)(struct virt_dom *dom, struct ferry_error *err);
};

/*
 * Select the driver for URI, SCHEME[+TRANSPORT]:///system[?PARAMETERS]. A helper manages a single
 * resource, so this applies to the whole process. Returns false, and changes nothing, if there is
 * no such driver.
 */
bool hypervisor_select(const char *uri);

/* Xen's driver in its dom0, and otherwise QEMU's. */
const struct hypervisor_driver *hypervisor_native(void);

/* The selected driver; by default the native one, so that a stop works despite an invalid URI. */
const struct hypervisor_driver *hypervisor_get(void);

bool hypervisor_has(enum hypervisor_feature feature);

/* The driver for this <domain type=>, or NULL. */
const struct hypervisor_driver *hypervisor_for_domain(const char *type);

/*
 * Find the instance of the domain with this name or UUID (either may be NULL), without relying on
 * libvirtd. Processes of unprivileged users never count. Returns its ID; 0, which proves that the
 * domain is not running on this node; or -errno if that is unknown.
 */
pid_t virt_find_instance(const char *domain, const char *uuid);

/*
 * Returns 1 if the QEMU process PID runs the domain UUID, 0 if not, -ENODATA if the process is
 * exiting, or another -errno.
 */
int qemu_process_has_uuid(pid_t pid, const char *uuid);

/* Whether the guest has written to a disk in this QEMU. True if QEMU does not tell. */
bool qmp_may_have_written(struct virt_dom *dom);

/* Fill ERR for R, a negative result of virt_find_instance(). Returns R. */
int virt_find_error(int r, struct ferry_error *err);

/* Get the start value. Returns 0, or -errno if there is no such instance or that is unknown. */
int virt_instance_start(pid_t id, uint64_t *ret_start);

/* False only if the instance is known to be gone. */
bool virt_instance_alive(pid_t id, uint64_t start);

/* Wait until the instance is gone. Returns 0, -ETIMEDOUT or another -errno. */
int virt_instance_wait_gone(pid_t id, uint64_t start, struct ferry_deadline deadline,
			    struct ferry_error *err);

/* Destroy the instance without libvirtd, and wait as virt_instance_wait_gone() does. */
int virt_instance_kill(pid_t id, struct ferry_deadline deadline, struct ferry_error *err);

/* The bytes of memory that the instance occupies; 0 if unknown. */
uint64_t virt_instance_memory(pid_t id);

/*
 * Returns -ENOMEM if this node could not give DEF its memory even without other domains, another
 * -errno if the hypervisor does not tell, and otherwise 0.
 */
int virt_check_memory(const struct domxml *def, struct ferry_error *err);

/* For the drivers: fail like that if WHAT, which is MIB in DEF, is more than LIMIT bytes. */
int virt_require_memory(const struct domxml *def, const char *what, uint64_t mib, uint64_t limit,
			struct ferry_error *err);

/* Whether virt_check_memory() could fail for DEF on a node where it succeeds for OTHER. */
bool virt_needs_more_memory(const struct domxml *def, const struct domxml *other);

/* The bytes of free memory that the hypervisor keeps outside Linux; 0 if none or unknown. */
uint64_t virt_unassigned_memory(void);

/* The bytes of memory from which domains take theirs as they use it; 0 if none or unknown. */
uint64_t virt_shared_memory(void);

/* The job of a domain in STATE, ignoring a start and an incoming migration. DOM may be NULL. */
enum virt_job virt_current_job(const char *domain, struct virt_dom *dom, enum virt_state state);

/* Check what libvirt omits before a live migration. Returns 0, -EINVAL or another -errno. */
int virt_check_migration(struct virt_dom *dom, struct ferry_error *err);

/*
 * Resume a local domain if it is VIRT_STRANDED; otherwise do nothing. This is safe, because that
 * state proves that no save image and no other node has all of the domain's memory.
 */
int virt_undo_suspend(struct virt_dom *dom, struct ferry_error *err);

/* The path of libvirt's status file, which the caller frees. */
char *virt_status_path(const char *domain);

/* Returns a descriptor that is readable when any status file has changed, or -errno. Close it. */
int virt_status_watch(void);

/* Read the pending events of that descriptor, and return whether one concerns DOMAIN. */
bool virt_status_changed(int fd, const char *domain);

/*
 * Read libvirt's status file. Returns 0 or -errno. An error, which includes unexpected content,
 * says nothing about the domain: the caller should then query libvirtd.
 */
int virt_status_read(const char *domain, struct domstatus *ret_status);

/* Likewise, for a live domain only. False does not prove absence: see virt_find_instance(). */
bool virt_status_active(const char *domain, struct domstatus *ret_status);

/* Iterate over all live domains; false at the end. Start with *DIR NULL; the caller closes it. */
bool virt_status_next(DIR **dir, struct domstatus *ret_status);

/* The current end of libvirt's log of the domain; size 0 if it is unreadable. */
struct domlog_position virt_log_position(const char *domain);

/* Whether the log after SINCE proves a successful outgoing migration. False when in doubt. */
bool virt_log_migrated(const char *domain, const struct domlog_position *since);

/* Whether the domain may have been started after SINCE. True when in doubt. */
bool virt_log_started(const char *domain, const struct domlog_position *since);

/*
 * Flush the log, so that it survives a crash up to *RET_POSITION, its virt_log_position().
 * RET_POSITION may be NULL. Returns 0, also if there is no log, or -errno.
 */
int qemu_log_flush(const char *domain, struct domlog_position *ret_position,
		   struct ferry_error *err);

/* Whether the domain's last run here may have ended in a migration after SINCE. True in doubt. */
bool qemu_log_may_have_left(const char *domain, const struct domlog_position *since);

/* Whether the domain's log was written or rotated after SINCE_MS, by the wall clock. */
bool qemu_log_changed(const char *domain, int64_t since_ms);

/* Whether the domain's last QEMU was ended to revert to a snapshot. True when in doubt. */
bool qemu_log_reverting(const char *domain);

/* Where libvirt keeps the domain's managed save image. The caller frees the result. */
char *virt_managed_save_path(const char *domain);

/* Prepare a domain that was migrated in but never ran to be saved or migrated. Idempotent. */
int virt_activate_blocks(struct virt_dom *dom, struct ferry_error *err);

/* Query the hypervisor itself, for a state that libvirt cannot explain. VIRT_UNKNOWN on error. */
enum virt_state virt_query_hypervisor(struct virt_dom *dom);

/* Whether the domain was created paused, and has not been resumed since. False when in doubt. */
bool virt_has_never_run(struct virt_dom *dom);

/*
 * Examine the source domain of a failed migration, which is not running. Returns 1 if it may have
 * sent all of its memory and has not run since, 0 if not, or -errno.
 */
int virt_was_sent(struct virt_dom *dom, const struct virt_info *info, struct ferry_error *err);

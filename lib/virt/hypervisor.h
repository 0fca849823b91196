/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What libvirt's API does not cover: the hypervisor's processes and monitor, and the private files
 * of its libvirt driver. The virt_*() functions below dispatch to the selected driver.
 *
 * QEMU's is the only driver, and more depends on it: callers prove that a domain is gone by its
 * process, and migrate.c, save.c and the parsers in lib/domain follow libvirt's QEMU driver.
 */
#pragma once

#include <dirent.h>
#include <stdbool.h>
#include <sys/types.h>

#include "lib/domain/domlog.h"
#include "lib/domain/domstatus.h"
#include "lib/util/error.h"

/* Also the default of the parameter "hypervisor". */
#define QEMU_SYSTEM_URI "qemu:///system"

#define HYPERVISOR_SAVE_HEADER_MAX 128

struct virt_dom;

struct hypervisor_driver {
	const char *scheme; /* of its libvirt URIs */
	const char *system_uri;
	const char *status_dir; /* has NAME.xml for each active domain */
	const char *config_dir; /* has NAME.xml for each persistent domain */
	const char *managed_save_dir; /* has NAME.save */
	const char *native_format; /* for virConnectDomainXMLToNative() */
	size_t save_header_size; /* bytes, at most HYPERVISOR_SAVE_HEADER_MAX */

	/* Turn the header that libvirt writes first into that of a complete image (save.h). */
	int (*finish_save_header)(void *header, struct ferry_error *err);

	/* Whether a status file describes a live domain, rather than being left over. */
	bool (*is_alive)(const struct domstatus *status);

	/* The rest are described at the functions that call them. */
	pid_t (*find_process)(const char *domain, const char *uuid);
	struct domlog_position (*log_position)(const char *domain);
	bool (*log_migrated)(const char *domain, const struct domlog_position *since);
	int (*activate_blocks)(struct virt_dom *dom, struct ferry_error *err);
	enum virt_state (*query_state)(struct virt_dom *dom);
	bool (*has_never_run)(struct virt_dom *dom);
};

/*
 * Select the driver for URI, SCHEME[+TRANSPORT]:///system[?PARAMETERS]. A helper manages a single
 * resource, so this applies to the whole process. Returns false, and changes nothing, if there is
 * no such driver.
 */
bool hypervisor_select(const char *uri);

/* The selected driver. Defaults to QEMU: stop and monitor must work despite an invalid URI. */
const struct hypervisor_driver *hypervisor_get(void);

/*
 * Find the process that runs the domain with this name or UUID (either may be NULL), without
 * relying on libvirtd. Processes of unprivileged users never count. Returns its pid; 0, which
 * proves that the domain is not running on this node; or -errno if that is unknown.
 */
pid_t virt_find_process(const char *domain, const char *uuid);

/* Fill ERR for R, a negative result of virt_find_process(). Returns R. */
int virt_find_process_error(int r, struct ferry_error *err);

/* The path of libvirt's status file, which the caller frees. */
char *virt_status_path(const char *domain);

/* Read libvirt's status file. On any error, including unexpected content, query libvirtd. */
int virt_status_read(const char *domain, struct domstatus *ret_status);

/* Likewise, for a live domain only. False does not prove absence: see virt_find_process(). */
bool virt_status_active(const char *domain, struct domstatus *ret_status);

/* Iterate over all live domains; false at the end. Start with *DIR NULL; the caller closes it. */
bool virt_status_next(DIR **dir, struct domstatus *ret_status);

/* The current end of libvirt's log of the domain; size 0 if it is unreadable. */
struct domlog_position virt_log_position(const char *domain);

/* Whether the log after SINCE proves a successful outgoing migration. False when in doubt. */
bool virt_log_migrated(const char *domain, const struct domlog_position *since);

/* Where libvirt keeps the domain's managed save image. The caller frees the result. */
char *virt_managed_save_path(const char *domain);

/* Prepare a domain that was migrated in but never ran to be saved or migrated. Idempotent. */
int virt_activate_blocks(struct virt_dom *dom, struct ferry_error *err);

/* Query the hypervisor itself, for a state that libvirt cannot explain. VIRT_UNKNOWN on error. */
enum virt_state virt_query_hypervisor(struct virt_dom *dom);

/* Whether the domain was created paused, and has not been resumed since. False when in doubt. */
bool virt_has_never_run(struct virt_dom *dom);

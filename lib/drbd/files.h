/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * DRBD's configuration files, one resource at a time.
 *
 * drbdadm parses all files for every command, and refuses to work if any of them has an error. That
 * includes the handlers, which the kernel calls through drbdadm: a typo in another resource would
 * leave a Primary frozen, or a survivor unpromoted. So a resource that is up has a *snapshot*: a
 * valid file of its own under /run/ferry/drbd, with only the global and common sections and the
 * resource. It is registered in /var/run/drbd, where drbdadm looks up the file for a handler.
 *
 * The files are this node's, so their errors are OCF_ERR_INSTALLED, never OCF_ERR_CONFIGURED.
 */
#pragma once

#include <glib.h>

#include "lib/drbd/conf.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"

#define DRBD_SNAPSHOT_PATH_SIZE (NAME_SIZE + 32)

/*
 * Build an unvalidated snapshot of RESOURCE from the file PATH and its includes. The caller frees
 * *ret_text. Returns -ENOENT if RESOURCE is not defined. PATH NULL means the default file.
 */
int drbd_files_extract(const char *path, const char *resource, char **ret_text,
		       struct ferry_error *err);

/* The real paths of all files, and the valid names of all resources. The caller frees them. */
char **drbd_files_list(void);
char **drbd_files_list_resources(void);

/*
 * Returns drbd_span_normalize() of each resource by its name, and of the common section by "". The
 * texts have the shared secrets. The caller frees the table.
 */
GHashTable *drbd_files_read_sections(void);

/*
 * Get the commands that "drbdadm up" would run with the configuration TEXT. The caller frees them
 * in any case. Returns -ENXIO if this host is none of RESOURCE's.
 */
int drbd_files_dry_run(const char *text, const char *resource, struct ferry_deadline deadline,
		       char **ret_commands, struct ferry_error *err);

/*
 * Get the input for drbd_conf_parse() from the snapshot TEXT. The caller frees it in any case. ENV
 * is for drbdadm, as in run().
 */
int drbd_files_dump(const char *text, const char *resource, const char *const env[],
		    struct ferry_deadline deadline, char **ret_xml, struct ferry_error *err);

/* drbd_conf_parse() of the snapshot TEXT. */
int drbd_files_parse(const char *text, const char *resource, const char *host,
		     struct ferry_deadline deadline, struct drbd_conf *ret_conf,
		     struct ferry_error *err);

/* The path of the file that defines RESOURCE, which the caller frees; or NULL. */
char *drbd_files_find(const char *resource);

/*
 * One file may define many resources, so hold this from reading it until an edit is final. Returns
 * a descriptor, or -errno.
 */
int drbd_files_lock(struct ferry_deadline deadline, struct ferry_error *err);

/* Read RESOURCE from the configuration files. Its local address may be missing. */
int drbd_files_read(const char *resource, struct ferry_deadline deadline,
		    struct drbd_conf *ret_conf, struct ferry_error *err);

/* Returns drbdadm's dump of all files, which the caller frees, or NULL if it refuses any. */
char *drbd_files_dump_all(struct ferry_deadline deadline);

/*
 * Read RESOURCE from that DUMP (may be NULL), without I/O. SECTION is its text from
 * drbd_files_read_sections(). Returns false if only drbd_files_read() can tell.
 */
bool drbd_files_read_dumped(const char *dump, const char *resource, const char *section,
			    struct drbd_conf *ret_conf);

/* -EINVAL if VOLUME is not attached and has no valid metadata, or its disk is in use. */
int drbd_files_check_metadata(const char *resource, int volume, struct ferry_deadline deadline,
			      struct ferry_error *err);

/*
 * Refresh the snapshot; runs no program if the files are unchanged. If they are invalid or fail
 * drbd_conf_check(), an existing snapshot is kept and an error returned.
 */
int drbd_snapshot_update(const char *resource, struct ferry_deadline deadline,
			 struct ferry_error *err);

/* Make drbdadm use the snapshot, if any, for the handlers of the resource and its minors. */
int drbd_snapshot_register(const struct drbd_state *state, struct ferry_error *err);

/* Read the snapshot without running a program. Returns -ENOENT if there is none. */
int drbd_snapshot_read(const char *resource, struct drbd_conf *ret_conf);

/* The argument for drbdadm --config-file: the snapshot's path (in BUF), or the default file. */
const char *drbd_snapshot_path(const char *resource, char buf[DRBD_SNAPSHOT_PATH_SIZE]);

void drbd_snapshot_remove(const char *resource);

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Replication of the UEFI variables and the TPM state of a guest behind a gate.
 *
 * Both stay in libvirt's own files, and QEMU carries them through migrations and checkpoints. What
 * is missing is a boot on another node. So while the guest runs, a replicator process copies each
 * change of those files to DRBD, and a domain that is about to boot gets them from there.
 * See doc/design/firmware.md.
 *
 * The gate of RESOURCE must be open. Functions return 0 or -errno unless noted, and do nothing for
 * a domain without such files.
 */
#pragma once

#include "lib/owner/firmware_slot.h"
#include "lib/util/deadline.h"
#include "lib/vm/domain/domxml_host.h"

/* Copy the local FILES to DRBD. Only for a domain that has run in its present QEMU. */
int firmware_save(const char *resource, const char *uuid, const struct domxml_firmware *files,
		  struct ferry_error *err);

/* Returns 1 if DRBD has a replica of any of the FILES, else 0. */
int firmware_has_replica(const char *resource, const char *uuid,
			 const struct domxml_firmware *files, struct ferry_error *err);

/*
 * Keep a copy of PATH in /var/lib/ferry/firmware, named after GUEST (a name or UUID). No copy is
 * made if the content equals UNLESS, which may be NULL. Returns 0, or -errno after logging the
 * failure.
 */
int firmware_keep_copy(const char *guest, enum firmware_file file, const char *path,
		       GBytes *unless);

/* The path of such a copy with the content BYTES. The caller frees it. */
char *firmware_copy_path(const char *guest, enum firmware_file file, GBytes *bytes);

/* Create or overwrite a file of an inactive domain. */
int firmware_write_file(const char *path, GBytes *bytes, struct ferry_error *err);

/* Delete the copy that has the same content as PATH, if there is one. */
void firmware_drop_copy(const char *guest, enum firmware_file file, const char *path);

/*
 * Overwrite the inactive domain's local FILES with the replica, after keeping a copy of each one
 * that differs.
 */
int firmware_install(const char *resource, const char *uuid, const struct domxml_firmware *files,
		     struct ferry_error *err);

/* Start the replicator if DOMAIN is running and has none. Returns once the state is saved. */
int firmware_start_replicator(const char *resource, const char *domain,
			      struct ferry_deadline deadline, struct ferry_error *err);

/*
 * For "ferry-gate replicate": fork the replicator, which lasts until QEMU exits or it gets SIGTERM.
 * It calls REDIRECT to give up the caller's standard streams.
 */
int firmware_fork_replicator(const char *resource, const char *domain,
			     int (*redirect)(struct ferry_error *err), struct ferry_error *err);

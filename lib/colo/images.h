/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which of this node's disks a synchronization may overwrite. A path proves nothing, so a node
 * records the files and devices that it has used for a guest, and that guest's UUID.
 *
 * Functions return 0 or -errno. Those that take a domain's definition may block on its disks.
 */
#pragma once

#include "lib/colo/colo.h"

/*
 * OCF_ERR_INSTALLED unless each replicated disk of DEF is missing, empty, or recorded for that
 * guest. OPTS->config is NULL if the guest is only about to be configured; no disk is its own then.
 * A node that has not had the guest must not have its NVRAM or TPM file, or another guest's XML.
 *
 * OFFERS is the primary's array of sharing_begin(), or NULL. A shared disk is OCF_ERR_CONFIGURED,
 * and one that exists but is not recorded needs proof that it is not shared.
 */
int colo_images_check(const struct colo_opts *opts, const struct domxml *def,
		      struct json_object *offers, struct ferry_deadline deadline,
		      struct ferry_error *err);

/*
 * Return the size of each read-only disk of DEF and a digest of its beginning, by target. Reading a
 * whole disk would block the supervisor for too long. The caller releases the result.
 */
struct json_object *colo_images_sample(const struct colo_opts *opts, const struct domxml *def,
				       struct ferry_deadline deadline);

/*
 * Check DEF's disks before a boot. Returns -ESTALE if one is outdated, or replaces a recorded disk.
 * Merely adding or removing disks is allowed.
 */
int colo_images_check_boot(const struct colo_opts *opts, const struct domxml *def,
			   struct ferry_deadline deadline, struct ferry_error *err);

/* Likewise, if a boot of DEF would not find the recorded UEFI variables or TPM state. */
int colo_images_check_firmware(const struct colo_opts *opts, const struct domxml *def,
			       struct ferry_error *err);

enum colo_images_use {
	COLO_IMAGES_BOOT,
	COLO_IMAGES_RUNNING, /* QEMU has the recorded disks open, whatever is at their paths */
	COLO_IMAGES_SYNC, /* omitted disks become outdated: the peer may have written them */
};

/*
 * Record the replicated disks of DEF as that guest's. A failure is logged, and is returned only if
 * it may leave an outdated disk recorded as current.
 */
int colo_images_record(const struct colo_opts *opts, const struct domxml *def,
		       enum colo_images_use use, struct ferry_deadline deadline);

/*
 * Keep a copy of a former primary's UEFI variables. Checkpoints do not carry them, so the peer may
 * lack the last changes.
 */
int colo_images_keep_nvram(const char *domain, struct ferry_error *err);

/* Note that a synchronization is about to overwrite the recorded disks. A failure is logged. */
void colo_images_mark_copies(const char *domain);

/*
 * Replace *XML, from which DEF is parsed, by XML without a <backingStore> for the disks that a
 * synchronization has written. Those are valid only with the backing files that their own headers
 * name.
 */
int colo_images_drop_backing(const struct colo_opts *opts, const struct domxml *def, char **xml,
			     struct ferry_deadline deadline, struct ferry_error *err);

/*
 * Forget the recorded disks, but keep the UUID. Afterwards the guest may boot from any disk, and no
 * disk that has data may be overwritten.
 */
int colo_images_forget(const char *domain, struct ferry_error *err);

/* The recorded UUID, or NULL. The caller frees it. */
char *colo_images_uuid(const char *domain);

/* Let the next synchronization overwrite whatever is at the guest's paths, unless it is shared. */
int colo_images_give_up(const char *domain, struct ferry_error *err);

/* Likewise, but only the file or device that is at PATH now. */
int colo_images_give_up_disk(const char *domain, const char *path, struct ferry_error *err);

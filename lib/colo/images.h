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
 * The size of each read-only disk of DEF and a digest of its beginning, by target. The supervisor
 * cannot wait for all of a large one. The caller releases the result.
 */
struct json_object *colo_images_sample(const struct colo_opts *opts, const struct domxml *def,
				       struct ferry_deadline deadline);

/* -ESTALE if a disk of DEF is outdated, or replaces a recorded one. Others may come and go. */
int colo_images_check_boot(const struct colo_opts *opts, const struct domxml *def,
			   struct ferry_deadline deadline, struct ferry_error *err);

/* Likewise, if a boot of DEF would not find the recorded UEFI variables or TPM state. */
int colo_images_check_firmware(const struct colo_opts *opts, const struct domxml *def,
			       struct ferry_error *err);

enum colo_images_use {
	COLO_IMAGES_BOOT,
	COLO_IMAGES_RUNNING, /* it still has the recorded disks, whatever is at their paths now */
	COLO_IMAGES_SYNC, /* what it omits becomes outdated: the other node may have written it */
};

/*
 * Record the replicated disks of DEF as that guest's. A failure is logged, and is returned only if
 * it may leave an outdated disk recorded as current.
 */
int colo_images_record(const struct colo_opts *opts, const struct domxml *def,
		       enum colo_images_use use, struct ferry_deadline deadline);

/* Keep a copy of a former primary's UEFI variables: no checkpoint has carried the last ones. */
int colo_images_keep_nvram(const char *domain, struct ferry_error *err);

/* Note that a synchronization is about to overwrite the recorded disks. A failure is logged. */
void colo_images_mark_copies(const char *domain);

/*
 * Replace *XML, from which DEF is parsed, by one without a <backingStore> for such disks. They were
 * written over the backing files that their headers name, if any, and are right only with those.
 */
int colo_images_drop_backing(const struct colo_opts *opts, const struct domxml *def, char **xml,
			     struct ferry_deadline deadline, struct ferry_error *err);

/* Afterwards any disk may be booted, and none that has data overwritten. The UUID is kept. */
int colo_images_forget(const char *domain, struct ferry_error *err);

/* The recorded UUID, or NULL. The caller frees it. */
char *colo_images_uuid(const char *domain);

/* Let the next synchronization overwrite whatever is at the guest's paths, unless it is shared. */
int colo_images_give_up(const char *domain, struct ferry_error *err);

/* Likewise, but only the file or device that is at PATH now. */
int colo_images_give_up_disk(const char *domain, const char *path, struct ferry_error *err);

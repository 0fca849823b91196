/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The steps that a conversion shares with other commands. Functions return 0 or -errno. */
#pragma once

#include "lib/admin/convert/convert.h"
#include "lib/vm/resource/local.h"

/* Planning, which changes only CONV */

/* List and check the writable disks of GUEST. Reads its definition too, unless CONV has one. */
int convert_read_disks(struct conversion *conv, const struct local_domain *guest,
		       struct ferry_error *err);

/* Whether the disks in CONV, which are those of DEF, may be copied. */
int convert_check_copyable(const struct conversion *conv, const struct domxml *def,
			   struct ferry_error *err);

/* A device that was hot-plugged is not in the definition, but would block a migration. */
int convert_check_devices(const struct domxml *live, struct ferry_error *err);

/*
 * Choose a peer and a DRBD resource for the disks, of which there is at least one. Both nodes must
 * have the CPU model in LIVE_XML, which describes the guest as it is now.
 */
int convert_plan_replica(struct conversion *conv, const char *live_xml,
			 const struct convert_opts *opts, struct ferry_error *err);

/* Choose the path of a new image in DIRECTORY for each disk. */
int convert_name_images(struct conversion *conv, const char *directory, struct ferry_error *err);

/* Likewise in OPTS->directory, which must have space for the BYTES of each disk. */
int convert_plan_images(struct conversion *conv, const uint64_t *bytes,
			const struct convert_opts *opts, struct ferry_error *err);

/* These can be repeated. */

/* Flush a device or a file. A new file needs WITH_DIRECTORY. */
int flush_path(const char *path, bool with_directory, struct ferry_error *err);

/* Flush the destination of each disk. */
int flush_copies(const struct conversion *conv, struct ferry_error *err);

/* At CONVERT_PREPARE, create the DRBD resource. Then promote it here, and open its gate. */
int convert_prepare_replica(const struct conversion *conv, const struct convert_opts *opts,
			    struct ferry_error *err);

/*
 * Take DRBD down on all nodes. Its volumes are deleted only if CONV->has_replica. With SKIP_LOST,
 * an unreachable peer gives only a warning.
 */
int convert_remove_replica(const struct conversion *conv, bool skip_lost,
			   struct ferry_deadline deadline, struct ferry_error *err);

/* Returns 1 if the cluster has CONV->instance, and that is this guest's; else 0 or -errno. */
int convert_has_resources(const struct conversion *conv, struct ferry_deadline deadline,
			  struct ferry_error *err);

/* Hold or release CONV->instance and its parts, if the cluster has them (cib/manage.h). */
int convert_set_managed(const struct conversion *conv, bool managed, struct ferry_deadline deadline,
			struct ferry_error *err);

/* Stop and delete the guest's resources. definition_op_release must have run on every node. */
int convert_remove_resources(const struct conversion *conv, struct ferry_deadline deadline,
			     struct ferry_error *err);

/* Shared with lib/admin/adopt */

#define NOT_VERBATIM "has a setting, such as <encryption> or <slices>, that a gate would drop"

/*
 * If libvirt has deleted the TPM state of the domain XML, as it does for a transient guest, install
 * the replica's. The gate must be open.
 */
int rescue_tpm_state(const char *resource, const char *xml, struct ferry_error *err);

/* Parse the XML of an inactive domain, and fill in libvirt's default path of the UEFI variables. */
int parse_inactive_xml(const char *xml, struct domxml **ret_def, struct ferry_error *err);

/* Copy the firmware files of the inactive domain XML to DRBD. */
int save_inactive_firmware(const char *resource, const char *xml, struct ferry_error *err);

/* Sum up one of drbdsetup's statistics, such as "written", over the volumes of RESOURCE. */
int sum_statistic(const char *resource, const char *name, struct ferry_deadline deadline,
		  uint64_t *ret_sum, struct ferry_error *err);

/* Zero OWNER_AREA bytes at OFFSET of the block device FD, which is -1 after a failed open(). */
int zero_range(int fd, uint64_t offset, struct ferry_error *err);

/* Whether the guest is running, or has been paused by its user and may stay so. */
static inline bool convert_is_live(const struct conversion *conv, const struct local_domain *guest)
{
	return guest->info.state == VIRT_RUNNING ||
	       (conv->stays_paused && guest->info.state == VIRT_PAUSED_USER);
}

/*
 * Give a stopped guest a paused QEMU for XML, and load GUEST. FROM_REPLICA installs the firmware
 * state of its DRBD resource first.
 */
int convert_create_paused(const struct conversion *conv, const char *xml, bool from_replica,
			  struct local_domain *guest, struct ferry_error *err);

/* Fail if the guest has a checkpoint or an overlay, which a copy of its gates would lack. */
int check_replica_complete(const struct conversion *conv, const struct convert_opts *opts,
			   struct ferry_error *err);

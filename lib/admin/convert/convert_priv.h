/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Definitions private to lib/admin/convert. Functions return 0 or -errno. */
#pragma once

#include <glib.h>
#include <signal.h>

#include "lib/admin/convert/disk_xml.h"
#include "lib/admin/convert/steps.h"
#include "lib/drbd/drbd.h"

/* plan.c */

/* Fail if the guest has a checkpoint or an overlay, which a copy of its gates would lack. */
int check_replica_complete(const struct conversion *conv, const struct convert_opts *opts,
			   struct ferry_error *err);

/* copy.c */

/*
 * Define a guest that is active and transient. Until it has its resources, only a definition
 * records a snapshot beyond the end of QEMU.
 */
int copy_track_disks(const struct conversion *conv, struct local_domain *guest,
		     struct ferry_error *err);

/* After the switch, copy the definition to the journal. Fails if the disks have changed. */
int copy_read_tracked(struct conversion *conv, const struct local_domain *guest,
		      const struct convert_opts *opts, struct ferry_error *err);

/* Copy the definition to the journal likewise, and undefine the guest. */
int copy_end_tracking(struct conversion *conv, struct local_domain *guest, struct ferry_error *err);

/*
 * Save the firmware state of a stopped guest, which may have run on DRBD without a replicator. Does
 * nothing once it has a resource, because it may then have run on the peer too.
 */
int copy_stopped_firmware(const struct conversion *conv, const struct local_domain *guest,
			  const struct convert_opts *opts, struct ferry_error *err);

/* Check that DEF has the disks of CONV, and no others that would have to be converted. */
int copy_check_disks(const struct conversion *conv, const struct domxml *def,
		     struct ferry_error *err);

/*
 * Load GUEST, and record the disks that libvirt has switched since CONV was written. A switch that
 * was interrupted is ended, which resumes the guest.
 */
int copy_recover(struct conversion *conv, struct local_domain *guest,
		 const struct convert_opts *opts, struct ferry_error *err);

/* Copy and switch the remaining disks. The gate must be open. A stopped guest stays stopped. */
int copy_disks(struct conversion *conv, struct local_domain *guest, const struct convert_opts *opts,
	       struct ferry_error *err);

/* Put the owner record's epoch in the journal, unless a disk is switched already. */
int copy_record_epoch(struct conversion *conv, struct ferry_error *err);

/*
 * Once a disk is switched, keep the cluster from booting DRBD. Fails unless the epoch proves that
 * there has been no such boot.
 */
int copy_retire_replica(struct conversion *conv, const struct convert_opts *opts,
			struct ferry_error *err);

/* Make the owner record name a running guest that is on DRBD, as if Ferry had started it. */
int copy_adopt(const struct conversion *conv, const struct local_domain *guest,
	       struct ferry_error *err);

/*
 * Cancel the copy of the disks that are not switched, and leave a stopped guest stopped. Success
 * proves that their destinations can be deleted.
 */
int copy_cancel(struct conversion *conv, struct local_domain *guest, struct ferry_error *err);

/* Copy the definition, if there is one, to the journal, whatever its disks are. */
int copy_record_definition(struct conversion *conv, const struct local_domain *guest,
			   struct ferry_error *err);

/* Define the guest from the journal if libvirt's file was set aside as the resource's XML. */
int copy_keep_definition(const struct conversion *conv, const struct local_domain *guest,
			 struct ferry_error *err);

/* Check that the guest still has the disks of CONV, and read its definition again. */
int refresh_definition(struct conversion *conv, const struct local_domain *guest,
		       struct ferry_error *err);

/* Returns -EBUSY, with an error that names the state of GUEST, which is not running. */
int ask_to_resume(const char *domain, const struct local_domain *guest, struct ferry_error *err);

/* Define XML, and flush libvirt's file. GUEST is not loaded again. */
int define_durably(const struct local_domain *guest, const char *xml, struct ferry_error *err);

/* Copy the UEFI variables and TPM state of GUEST, which is active or defined, to DRBD. */
int save_guest_firmware(const char *resource, const struct local_domain *guest,
			struct ferry_error *err);

/* in_place.c */

/* Whether somebody else has taken the guest out of libvirt. It may run on another host then. */
bool in_place_guest_is_gone(const struct conversion *conv, const struct local_domain *guest);

/* Check that the disks of CONV can be converted in place, and describe them in CONV->replica. */
int in_place_plan(struct conversion *conv, const struct local_domain *guest,
		  const struct convert_opts *opts, struct ferry_error *err);

/* Create the DRBD resource on top of them, and move the guest onto it. */
int in_place_convert(struct conversion *conv, struct local_domain *guest,
		     const struct convert_opts *opts, struct ferry_error *err);

/* Fail unless the local volumes have all that the guest has written. */
int in_place_check_current(struct conversion *conv, const struct local_domain *guest,
			   const struct convert_opts *opts, struct ferry_error *err);

/* Put the guest back on its logical volumes. Leaves the DRBD resource, which is outdated then. */
int in_place_revert(struct conversion *conv, struct local_domain *guest,
		    const struct convert_opts *opts, struct ferry_error *err);

/* drbd.c */

/* Load DRBD's module if necessary, and get the state of the resource. */
int load_drbd_state(const struct conversion *conv, struct ferry_deadline deadline,
		    struct drbd_state *ret_state, struct ferry_error *err);

/* Disconnect DRBD, and have the next connection send everything. */
int forget_replica(const struct conversion *conv, const struct convert_opts *opts,
		   struct ferry_error *err);

/* Wait for the end of DRBD's handshake. */
int await_connection(const struct conversion *conv, struct ferry_deadline deadline,
		     struct drbd_state *ret_state, struct ferry_error *err);

/* Clear the owner area, and write the first record. attach_drbd() does that, except in place. */
int init_owner(const struct conversion *conv, struct ferry_deadline deadline,
	       struct ferry_error *err);

/* Bring the resource up on this node, promote it, and open its gate. */
int attach_drbd(const struct conversion *conv, const struct convert_opts *opts,
		struct ferry_error *err);

/* Wait until the peer is connected and, unless OPTS->no_wait, up to date. */
int await_replica(const struct conversion *conv, const struct convert_opts *opts,
		  struct ferry_error *err);

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Definitions private to lib/admin/convert. Functions return 0 or -errno. */
#pragma once

#include <glib.h>

#include "lib/admin/convert/disk_xml.h"
#include "lib/admin/convert/steps.h"
#include "lib/admin/remote/call.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd_agent/actions.h"

/* The data of a conversion's job, which its steps share. */
struct convert_job {
	struct conversion *conv;
	const struct convert_opts *opts;
	struct local_domain guest;
};

/* to_drbd.c and to_plain.c */

extern const struct job_step blank_steps[], to_drbd_steps[], in_place_steps[];
extern const struct job_step to_plain_steps[], in_place_revert_steps[];

/* undo.c */

int undo_copy(void *data, struct ferry_error *err);
int undo_replica(void *data, struct ferry_error *err);
int undo_images(void *data, struct ferry_error *err);
int undo_hold(void *data, struct ferry_error *err);
int undo_by_opposite(struct convert_job *job, struct ferry_error *err);
int undo_by_discarding(struct convert_job *job, struct ferry_error *err);

/* in_place.c */

/* Check that the disks of CONV can be converted in place, and describe them in CONV->replica. */
int in_place_plan(struct conversion *conv, const struct local_domain *guest,
		  const struct convert_opts *opts, struct ferry_error *err);

/* Whether somebody else has taken the guest out of libvirt. It may run on another host then. */
bool in_place_guest_is_gone(const struct conversion *conv, const struct local_domain *guest);

/* Make the logical volumes fit for DRBD, and create the resource on top of them. */
int in_place_prepare(struct conversion *conv, struct local_domain *guest,
		     const struct convert_opts *opts, struct ferry_error *err);

/*
 * Move the guest onto DRBD, and rename the volumes. The caller blocks interruptions, because the
 * guest must not be left running without a definition.
 */
int in_place_switch(void *data, struct ferry_error *err);

/* Fail unless the local volumes have all that the guest has written. */
int in_place_check_current(struct conversion *conv, const struct local_domain *guest,
			   const struct convert_opts *opts, struct ferry_error *err);

/* Put the guest back on its logical volumes. Leaves the DRBD resource, which is outdated then. */
int in_place_revert(void *data, struct ferry_error *err);

/* After the guest has been put back: 1 if its logical volumes are all intact, else 0 or -errno. */
int in_place_has_volumes(const struct conversion *conv, struct ferry_deadline deadline,
			 struct ferry_error *err);

/* copy.c */

/* Make the owner record name a running guest that is on DRBD, as if Ferry had started it. */
int copy_adopt(const struct conversion *conv, const struct local_domain *guest,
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

/*
 * Cancel the copy of the disks that are not switched, and leave a stopped guest stopped. Success
 * proves that their destinations can be deleted.
 */
int copy_cancel(struct conversion *conv, struct local_domain *guest, struct ferry_error *err);

/* Record that the destinations are prepared, and must not be initialized again. */
int begin_copy_step(struct conversion *conv, struct ferry_error *err);

/* retire.c */

/* Put the owner record's epoch in the journal, unless a disk is switched already. */
int retire_record_epoch(struct conversion *conv, struct ferry_error *err);

/*
 * Keep the cluster from booting DRBD, even if the administrator ends the maintenance. A disk
 * without an owner record stays bootable.
 */
int disown_replica(struct conversion *conv, struct ferry_deadline deadline,
		   struct ferry_error *err);

/* Whether the guest has been switched to an image, while the cluster may still boot DRBD. */
bool is_in_doubt(const struct conversion *conv);

/* Whether FILE, which may be truncated as in struct domstatus_disk, is a switched image. */
bool is_switched_image(const struct conversion *conv, const char *file);

/*
 * Delete the ban by which the vm agent has noted a manual pivot, which it takes for an overlay. The
 * ban stays if it names any file other than this conversion's images.
 */
int delete_pivot_note(const struct conversion *conv, const struct convert_opts *opts,
		      struct ferry_error *err);

/*
 * Once a disk is switched, keep the cluster from booting DRBD. Fails if it may have done so
 * already, unless OPTS->force.
 */
int retire_replica(struct conversion *conv, const struct convert_opts *opts,
		   struct ferry_error *err);

/* nodes.c */

/* Run convert_op_absent on each peer that may run the guest. XML may be NULL. */
int check_absent_on_peers(const struct conversion *conv, const char *xml,
			  struct ferry_deadline deadline, struct ferry_error *err);

/* Write the XML file of the guest's resource on each node that may run it. */
int distribute_xml(const struct conversion *conv, const struct convert_opts *opts,
		   struct ferry_error *err);

/*
 * Remove all by which the vm agent identifies the guest, so that the stop of its resource leaves it
 * running.
 */
int release_guest(struct conversion *conv, const struct local_domain *guest,
		  const struct convert_opts *opts, struct ferry_error *err);

/* Like convert_remove_replica() in an abort, but all logical volumes stay. */
int remove_replica_but_volumes(const struct conversion *conv, struct ferry_deadline deadline,
			       struct ferry_error *err);

/* resources.c */

/*
 * Find out whether a conversion to DRBD has added its resources, and note that in CONV. Returns 1
 * if so, else 0 or -errno. If they have been removed since, deletes the journal and returns
 * -EALREADY.
 */
int check_instance(struct conversion *conv, const struct convert_opts *opts,
		   struct ferry_error *err);

/* Returns 1 if the XML file of the guest's resource is still CONV->config, else 0 or -errno. */
int resource_uses_config(const struct conversion *conv, const struct convert_opts *opts,
			 struct ferry_error *err);

/* Whether Pacemaker is known to manage all of the guest's resources already. */
bool is_handed_over(const struct conversion *conv, const struct convert_opts *opts);

/* tracking.c */

/* Whether GUEST uses the destination of DISK. */
bool is_pivoted(const struct local_domain *guest, const struct convert_disk *disk);

/* Whether any disk is switched, according to the journal or to libvirt. */
bool has_left_a_source(const struct conversion *conv, const struct local_domain *guest);

/*
 * Returns the path of a disk that is neither its source nor its destination, such as the overlay of
 * a snapshot, or NULL. Only libvirt knows of such a disk.
 */
const char *find_newer_disk(const struct conversion *conv, const struct local_domain *guest);

/* Check that DEF has the disks of CONV, and no others that would have to be converted. */
int copy_check_disks(const struct conversion *conv, const struct domxml *def,
		     struct ferry_error *err);

/* Define the guest from the journal's XML, with the destination of each switched disk. */
int define_from_journal(const struct conversion *conv, const struct local_domain *guest,
			struct ferry_error *err);

/* Copy libvirt's definition to CONV, to keep any edits. Fails if its disks have changed. */
int keep_edits(struct conversion *conv, const struct local_domain *guest, struct ferry_error *err);

/* Check that the guest still has the disks of CONV, and read its definition again. */
int refresh_definition(struct conversion *conv, const struct local_domain *guest,
		       struct ferry_error *err);

/*
 * Make sure that the guest has a definition during the copy. Anybody can pivot a copy that is
 * ready, and only the definition records that beyond a shutdown or a crash.
 */
int track_pivots(struct conversion *conv, struct local_domain *guest, struct ferry_error *err);

/*
 * Define a guest that is active and transient. Until it has its resources, only a definition
 * records a snapshot beyond the end of QEMU.
 */
int tracking_begin(const struct conversion *conv, struct local_domain *guest,
		   struct ferry_error *err);

/* Returns -EBUSY, with an error that names the state of GUEST, which is not running. */
int ask_to_resume(const char *domain, const struct local_domain *guest, struct ferry_error *err);

/*
 * Fail because the guest has a managed save, which libvirt-guests makes when the node reboots. The
 * gate is opened first, so that the administrator can restore the guest.
 */
int ask_for_restore(const struct conversion *conv, const struct convert_opts *opts,
		    struct ferry_error *err);

/* After the switch, copy the definition to the journal. Fails if the disks have changed. */
int tracking_read(struct conversion *conv, const struct local_domain *guest,
		  const struct convert_opts *opts, struct ferry_error *err);

/* Copy the definition to the journal, and undefine the guest. Fails if the disks have changed. */
int tracking_end(struct conversion *conv, struct local_domain *guest, struct ferry_error *err);

/*
 * Fail if find_newer_disk() finds one. A killed run may have left the guest transient; it is
 * defined then, or else libvirt would forget that disk at a shutdown.
 */
int check_no_newer_disk(const struct conversion *conv, const struct local_domain *guest,
			struct ferry_error *err);

/* Copy the definition, if there is one, to the journal, whatever its disks are. */
int tracking_record_definition(struct conversion *conv, const struct local_domain *guest,
			       struct ferry_error *err);

/* Define the guest from the journal if libvirt's file was set aside as the resource's XML. */
int tracking_keep_definition(const struct conversion *conv, const struct local_domain *guest,
			     struct ferry_error *err);

/* firmware.c */

/* Copy the UEFI variables and TPM state of GUEST, which is active or defined, to DRBD. */
int save_guest_firmware(const char *resource, const struct local_domain *guest,
			struct ferry_error *err);

/*
 * Save the firmware state of a stopped guest, which may have run on DRBD without a replicator. Does
 * nothing once it has a resource, because it may then have run on the peer too.
 */
int save_stopped_firmware(const struct conversion *conv, const struct local_domain *guest,
			  const struct convert_opts *opts, struct ferry_error *err);

/* lost.c */

/* Get a bit for each volume that this node lacks, and append their paths to PATHS. */
int find_missing_volumes(const struct conversion *conv, struct ferry_deadline deadline,
			 unsigned int *ret_volumes, GString *paths, struct ferry_error *err);

/*
 * Create those VOLUMES, provided that a peer has a complete copy of them. DRBD must be down here,
 * and up on the peers. The new volumes are Inconsistent, and have the tag of the replica. Unless
 * CONFIRMED, this only checks, and then returns -ECANCELED.
 */
int create_volumes_again(const struct conversion *conv, unsigned int volumes, bool confirmed,
			 struct ferry_deadline deadline, struct ferry_error *err);

/* drbd.c */

/*
 * Bring the DRBD resource up on each peer. If one lacks it, it is created there, but only until the
 * guest has switched to it: from then on that replica may have the only copy of some writes.
 */
int create_on_peers(const struct conversion *conv, struct ferry_deadline deadline,
		    struct ferry_error *err);

/* Wait for the end of DRBD's handshake. */
int await_connection(const struct conversion *conv, struct ferry_deadline deadline,
		     struct drbd_state *ret_state, struct ferry_error *err);

/* Clear the owner area, and write the first record. attach_drbd() does that, except in place. */
int init_owner(const struct conversion *conv, struct ferry_deadline deadline,
	       struct ferry_error *err);

/* Load DRBD's module if necessary, and get the state of the resource. */
int load_drbd_state(const struct conversion *conv, struct ferry_deadline deadline,
		    struct drbd_state *ret_state, struct ferry_error *err);

/*
 * If a disk of this node has failed, returns a connected peer whose replica is UpToDate. Otherwise,
 * or if there is none, returns NULL.
 */
const char *find_serving_peer(const struct conversion *conv, const struct drbd_state *state);

/* Fail if a local disk has failed while the guest still has all of its originals. */
int check_fit_for_switch(const struct conversion *conv, struct ferry_deadline deadline,
			 struct ferry_error *err);

/* Bring the resource up on this node, after replacing any lost volumes if OPTS allow that. */
int start_drbd(const struct conversion *conv, const struct drbd_state *state,
	       const struct convert_opts *opts, const struct drbd_agent_opts *disk,
	       struct ferry_error *err);

/*
 * Bring the resource up on this node, promote it, and open its gate. Fails if a local disk has
 * failed while the guest still has its originals.
 */
int attach_drbd(const struct conversion *conv, const struct convert_opts *opts,
		struct ferry_error *err);

/* Disconnect DRBD, and have the next connection send everything. */
int forget_replica(const struct conversion *conv, const struct convert_opts *opts,
		   struct ferry_error *err);

/*
 * Wait until the peer is connected and, unless OPTS->no_wait, up to date. A local disk may have
 * failed by then: the peer has all data, and the cluster can recover the guest.
 */
int await_replica(const struct conversion *conv, const struct convert_opts *opts,
		  struct ferry_error *err);

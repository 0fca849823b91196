/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a COLO supervisor needs libvirt for. Each call runs in a child process with a timeout, so a
 * hung or restarted libvirtd does not affect the supervisor. Functions return 0 or -errno.
 */
#pragma once

#include "lib/colo/colo.h"

#define COLO_LAUNCH_TIMEOUT_MS 160000

/* Boot the guest from OPTS->config, and fill in STATUS's pid, start_time and dir. */
int colo_launch_primary(const struct colo_opts *opts, struct colo_status *status,
			struct ferry_error *err);

/*
 * Create a paused secondary, and fill in STATUS's pid, start_time, dir and device aliases. Disk
 * images and a config file that this node lacks are created. Disks that are not the guest's are
 * refused.
 */
int colo_launch_secondary(const struct colo_opts *opts, const struct colo_offer *offer,
			  struct colo_status *status, struct ferry_error *err);

/*
 * Apply allow_unprotected_output to the running QEMU if it has changed, and note that in STATUS.
 * Returns 0, or -errno with a message that begins with COLO_FILTER_PROBLEM.
 */
#define COLO_FILTER_PROBLEM "allow_unprotected_output is not applied yet"
int colo_update_filter(const struct colo_opts *opts, struct colo_status *status,
		       struct ferry_error *err);

/*
 * Fill in OFFER's xml and sharing for the running guest, and its devices' aliases. Its disks are
 * recorded, because from then on the peer may take over and synchronize them.
 */
int colo_describe(const struct colo_opts *opts, struct colo_offer *offer,
		  struct colo_devices *ret_devices, struct ferry_error *err);

/* Record the disks that libvirt's status file names. Only a pool's volumes need libvirtd. */
int colo_record_running(const struct colo_opts *opts);

/* Delete the files that colo_describe() has created beside the images, if any. */
void colo_withdraw(struct colo_offer *offer);

/*
 * Find the guest's QEMU, as virt_find_instance() does. The name is not enough: it must be the one
 * that the supervisor has started, or have the UUID in the config file.
 */
pid_t colo_find_guest(const struct colo_opts *opts);

/*
 * Kill the guest's QEMU, if there is one, and wait for its exit. With SIGKILL: on any other
 * signal, a primary releases the output that it holds.
 */
int colo_kill(const struct colo_opts *opts, struct ferry_deadline deadline,
	      struct ferry_error *err);

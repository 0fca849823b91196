/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Operations on all gates of a DRBD resource. They ignore the guest, and return 0 or -errno. */
#pragma once

#include <stdbool.h>

#include "lib/drbd/conf.h"
#include "lib/gate/device.h"
#include "lib/owner/record.h"

struct gate_opts {
	const char *resource;
	const char *domain; /* the guest that uses the gates; NULL if unknown */
	char found[NAME_SIZE]; /* storage for DOMAIN, see gate_find_guest() */
	const char *hypervisor; /* libvirt URI */
	const char *node; /* this node's name in the cluster */
	bool probe; /* the monitor is a probe */
	struct ferry_deadline deadline;
};

/*
 * Check that DEVICE, the DRBD or backing device of VOLUME, consists of whole logical blocks of at
 * most 4096 bytes, and has space for the owner record. Fails with OCF_ERR_INSTALLED.
 */
int gate_check_limits(const char *device, int volume, uint64_t bytes, unsigned int logical_block,
		      struct ferry_error *err);

/*
 * Compute the gates that CONF needs, subject to gate_check_limits(). The gate of volume 0 excludes
 * the owner record's area.
 */
int gate_list_configured(const struct drbd_conf *conf, struct gate_set *ret_gates,
			 struct ferry_error *err);

/* Open all gates, resizing them if necessary. The resource must be Primary. */
int gate_open(const struct drbd_conf *conf, struct ferry_deadline deadline,
	      struct ferry_error *err);

/* Close all gates. The caller must have made sure that no guest writes. */
int gate_close(const struct gate_opts *opts, struct ferry_error *err);

/*
 * Find work for gate_close(). *RET_OPEN: writes can still pass. *RET_INTERRUPTED: a closed gate is
 * suspended or has an inactive table, which may hold the DRBD device open.
 */
int gate_find_unclosed(const struct gate_set *gates, bool *ret_open, bool *ret_interrupted,
		       struct ferry_error *err);

/*
 * Fail if the gate of volume 0 would truncate the disk's content. For RESERVE, see
 * owner_disk_check_space().
 */
int gate_check_space(const struct drbd_conf *conf, bool reserve, struct ferry_deadline deadline,
		     struct ferry_error *err);

/* Whether the gate is open and its DRBD volume has grown. */
bool gate_needs_resize(const struct gate_device *gate, const struct gate_info *info);

/*
 * If GATE belongs to volume 0, note durably that it has had SECTORS, so that the owner record can
 * be found after the volume has grown. A failure is only logged.
 */
void gate_note_size(const char *resource, const struct gate_device *gate, uint64_t sectors);

/* Forget the noted sizes. Call this once guest data may be where owner records used to be. */
int gate_forget_sizes(const char *resource, struct ferry_error *err);

/* Whether GATE, of volume 0, has had a smaller size since gate_recover_owner(). */
bool gate_was_smaller(const char *resource, const struct gate_device *gate);

/*
 * On the Primary: read the owner record behind GATE, of volume 0, even if it has yet to be
 * relocated. Writes nothing. Returns 1, 0 if there is none, or -errno.
 */
int gate_find_owner(const char *resource, const struct gate_device *gate,
		    struct ferry_deadline deadline, struct owner_record *ret_owner,
		    struct ferry_error *err);

/* Before GATE, of volume 0, is opened: relocate an owner record that is still at a noted size. */
int gate_recover_owner(const char *resource, const struct gate_device *gate,
		       struct ferry_deadline deadline, struct ferry_error *err);

/*
 * Extend the gates of volumes that have grown. RELOCATE is for gates that are open or being opened:
 * it moves the owner record first, and works under a running guest. Otherwise nothing is written to
 * the disk: unused closed gates get the size and the block size that the next guest must see.
 */
int gate_resize(const struct drbd_conf *conf, bool relocate, struct ferry_deadline deadline,
		struct ferry_error *err);

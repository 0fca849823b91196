/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Follows a volume that has grown (drbdadm resize), with or without a running guest. The stamp is
 * looked for at the end of DRBD's device, which has moved; the gate's old length still tells where
 * the stamp is. So the stamp is moved first, then the gate is lengthened. Gate start and gate
 * monitor do both.
 */

#include <inttypes.h>

#include "lib/drbd/drbd.h"
#include "lib/gate/gate.h"
#include "lib/owner/disk.h"
#include "lib/util/blockdev.h"
#include "lib/util/log.h"

bool gate_needs_resize(const struct gate_device *gate, const struct gate_info *info)
{
	uint64_t below;

	return info->major != 0 && blockdev_sectors(info->major, info->minor, &below) == 0 &&
	       info->sectors + (gate->volume == 0 ? OWNER_AREA / 512 : 0) < below;
}

/* Has the Primary moved the stamp? Read from this node's own replica. */
static bool has_followed(const struct drbd_conf *conf, uint64_t from,
			 struct ferry_deadline deadline)
{
	enum owner_state here, old;
	unsigned int block;
	struct owner_record owner;
	uint64_t bytes;
	char disk[256];

	return drbd_device_limits(conf->minors[0], &bytes, &block, NULL) == 0 &&
	       drbd_backing_disk(conf->resource, 0, deadline, disk, sizeof disk, NULL) == 0 &&
	       owner_disk_peek(disk, bytes, deadline, &here, &owner, NULL) == 0 &&
	       here == OWNER_VALID &&
	       owner_disk_peek(disk, from + OWNER_AREA, deadline, &old, &owner, NULL) == 0 &&
	       old != OWNER_VALID;
}

int gate_resize(const struct drbd_conf *conf, bool primary, struct ferry_deadline deadline,
		struct ferry_error *err)
{
	struct gate_device gates[DRBD_MAX_VOLUMES];
	struct gate_info info;
	unsigned int n = 0;
	int r = gate_list_configured(conf, gates, &n, err);

	for (unsigned int i = 0; r == 0 && i < n; i++) {
		r = gate_get_info(&gates[i], &info, err);
		if (r < 0 || info.sectors == 0 || info.sectors >= gates[i].sectors ||
		    (!primary && (info.state != GATE_CLOSED || info.open_count > 0)))
			continue;
		if (gates[i].volume == 0 && !primary &&
		    !has_followed(conf, info.sectors * 512, deadline))
			return 0;
		if (gates[i].volume == 0 && primary)
			r = owner_disk_relocate(conf->minors[i], info.sectors * 512, deadline, err);
		if (r == 0)
			r = gate_extend(&gates[i], deadline, err);
		if (r == 0)
			trace_event("gate-resized", "%s: from %" PRIu64 " to %" PRIu64 " sectors",
				    gates[i].name, info.sectors, gates[i].sectors);
	}
	return r;
}

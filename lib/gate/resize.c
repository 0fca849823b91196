/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Resizing gates after "drbdadm resize". The owner record belongs at the end of volume 0, and only
 * the old size of the gate tells where it was. So the record is relocated before the gate is
 * extended.
 */

#include <inttypes.h>

#include "lib/drbd/drbd.h"
#include "lib/gate/firmware.h"
#include "lib/gate/gate.h"
#include "lib/owner/disk.h"
#include "lib/util/blockdev.h"
#include "lib/util/log.h"

bool gate_needs_resize(const struct gate_device *gate, const struct gate_info *info)
{
	uint64_t lower_sectors;

	return info->major != 0 &&
	       blockdev_sectors(info->major, info->minor, &lower_sectors) == 0 &&
	       info->sectors + (gate->volume == 0 ? OWNER_AREA / 512 : 0) < lower_sectors;
}

/* Whether the local replica shows that the Primary has relocated the owner record. */
static bool owner_is_relocated(const struct drbd_conf *conf, uint64_t old_offset,
			       struct ferry_deadline deadline)
{
	enum owner_state at_new_end, at_old_end;
	unsigned int block_size;
	struct owner_record owner;
	uint64_t bytes;
	char disk[256];

	return drbd_device_limits(conf->minors[0], &bytes, &block_size, NULL) == 0 &&
	       drbd_backing_disk(conf->resource, 0, deadline, disk, sizeof disk, NULL) == 0 &&
	       owner_disk_peek(disk, bytes, deadline, &at_new_end, &owner, NULL) == 0 &&
	       at_new_end == OWNER_VALID &&
	       owner_disk_peek(disk, old_offset + OWNER_AREA, deadline, &at_old_end, &owner,
			       NULL) == 0 &&
	       at_old_end != OWNER_VALID;
}

int gate_resize(const struct drbd_conf *conf, bool primary, struct ferry_deadline deadline,
		struct ferry_error *err)
{
	struct gate_device gates[DRBD_MAX_VOLUMES];
	struct gate_info info;
	unsigned int count = 0;
	int r = gate_list_configured(conf, gates, &count, err);

	if (r < 0)
		return r;
	for (unsigned int i = 0; i < count; i++) {
		const struct gate_device *gate = &gates[i];

		r = gate_get_info(gate, &info, err);
		if (r < 0)
			return r;
		if (!primary && info.sectors == gate->sectors &&
		    gate_needs_block_size(gate, &info)) {
			r = gate_set_state(gate, GATE_WANT_CLOSED, deadline, err);
			if (r < 0)
				return r;
		}
		if (info.sectors == 0 || info.sectors >= gate->sectors)
			continue;

		if (!primary) {
			if (info.state != GATE_CLOSED || info.open_count > 0)
				continue;
			if (gate->volume == 0 &&
			    !owner_is_relocated(conf, info.sectors * 512, deadline))
				return 0;
		} else if (gate->volume == 0) {
			gate_replicator_stop(conf->resource, deadline);
			r = owner_disk_relocate(conf->minors[i], info.sectors * 512, deadline, err);
			if (r < 0)
				return r;
		}
		r = gate_extend(gate, deadline, err);
		if (r < 0)
			return r;
		trace_event("gate-resized", "%s: from %" PRIu64 " to %" PRIu64 " sectors",
			    gate->name, info.sectors, gate->sectors);
	}
	return 0;
}

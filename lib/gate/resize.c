/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Follows a volume that has grown (drbdadm resize), with or without a running guest. The stamp is
 * looked for at the end of DRBD's device, which has moved; the gate's old length still tells where
 * the stamp is. So the stamp is moved first, then the gate is lengthened. Gate start and gate
 * monitor do both.
 */
#include "lib/agent/gate.h"

#include <inttypes.h>

#include "lib/util/log.h"
#include "lib/util/blockdev.h"
#include "lib/gate/device.h"
#include "lib/drbd/drbd.h"
#include "lib/owner/disk.h"

bool gate_outgrown(const struct dm_gate *g, const struct dm_seen *seen)
{
	uint64_t below;

	return seen->major != 0 && blockdev_sectors(seen->major, seen->minor, &below) == 0 &&
	       seen->sectors + (g->volume == 0 ? STAMP_AREA / 512 : 0) < below;
}

/* Has the Primary moved the stamp? Read from this node's own replica. */
static bool has_followed(const struct drbd_conf *c, uint64_t from, struct ferry_deadline d)
{
	enum stamp_state here, old;
	unsigned int block;
	struct stamp s;
	uint64_t bytes;
	char disk[256];

	return drbd_device_limits(c->minors[0], &bytes, &block, NULL) == 0 &&
	       drbd_disk_below(c->resource, 0, d, disk, sizeof disk, NULL) == 0 &&
	       stamp_peek(disk, bytes, d, &here, &s, NULL) == 0 && here == STAMP_VALID &&
	       stamp_peek(disk, from + STAMP_AREA, d, &old, &s, NULL) == 0 && old != STAMP_VALID;
}

int gate_follow(const struct drbd_conf *c, bool primary, struct ferry_deadline d,
		struct ferry_error *e)
{
	struct dm_gate gates[DRBD_MAX_VOLUMES];
	struct dm_seen seen;
	unsigned int n = 0;
	int r = drbd_gates(c, gates, &n, e);

	for (unsigned int i = 0; r == 0 && i < n; i++) {
		r = dm_gate_look(&gates[i], &seen, e);
		if (r < 0 || seen.sectors == 0 || seen.sectors >= gates[i].sectors ||
		    (!primary && (seen.state != GATE_CLOSED || seen.open_count > 0)))
			continue;
		if (gates[i].volume == 0 && !primary && !has_followed(c, seen.sectors * 512, d))
			return 0;
		if (gates[i].volume == 0 && primary)
			r = stamp_follow(c->minors[i], seen.sectors * 512, d, e);
		if (r == 0)
			r = dm_gate_lengthen(&gates[i], d, e);
		if (r == 0)
			step("gate-grown", "%s: from %" PRIu64 " to %" PRIu64 " sectors",
			     gates[i].name, seen.sectors, gates[i].sectors);
	}
	return r;
}

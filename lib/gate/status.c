/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The status of a resource's gates, for display. */
#include "lib/gate/status.h"

#include <stdio.h>
#include <string.h>

#include "lib/util/blockdev.h"

const char *gate_status_name(enum gate_state state)
{
	if (state == GATE_ABSENT || state == GATE_CLOSED || state == GATE_OPEN ||
	    state == GATE_FOREIGN)
		return gate_state_name(state);
	return "half";
}

const char *gate_status_detail(const struct gate_info *info)
{
	if (info->state == GATE_FOREIGN)
		return info->reason;
	if (info->state == GATE_CLOSED_SUSPENDED && info->sectors == 0)
		return "closed, without a table";
	if (strcmp(gate_status_name(info->state), "half") == 0)
		return gate_state_name(info->state);
	return "";
}

static int query_volume(struct gate_volume *volume, struct ferry_error *err)
{
	int r = gate_get_info(&volume->gate, &volume->info, err);

	if (r < 0)
		return r;
	if (volume->info.major != 0) {
		if (blockdev_path(volume->info.major, volume->info.minor, volume->lower,
				  sizeof volume->lower) < 0)
			snprintf(volume->lower, sizeof volume->lower, "a missing device");
		if (blockdev_sectors(volume->info.major, volume->info.minor,
				     &volume->lower_sectors) < 0)
			volume->lower_sectors = 0;
	}
	if (volume->info.open_count > 0)
		blockdev_holder(volume->info.own_major, volume->info.own_minor, volume->holder,
				sizeof volume->holder);
	return 0;
}

int gate_status(const struct gate_opts *opts, struct gate_volume *ret_volumes,
		unsigned int *ret_count, struct ferry_error *err)
{
	struct gate_set gates = { .count = 0 };
	int r = gate_list(opts->resource, &gates, err);

	if (r < 0)
		return r;
	for (unsigned int i = 0; i < gates.count; i++) {
		ret_volumes[i] = (struct gate_volume){ .gate = gates.devices[i] };
		r = query_volume(&ret_volumes[i], err);
		if (r < 0)
			return r;
	}
	*ret_count = gates.count;
	return 0;
}

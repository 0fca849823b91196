/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The sizes and device numbers that the gates of a DRBD resource must have. */
#include <errno.h>
#include <glib.h>
#include <inttypes.h>
#include <string.h>

#include "lib/drbd/drbd.h"
#include "lib/gate/gate.h"
#include "lib/owner/record.h"
#include "lib/util/blockdev.h"
#include "lib/util/ocf.h"

int gate_check_limits(const char *device, int volume, uint64_t bytes, unsigned int logical_block,
		      struct ferry_error *err)
{
	/* Each slot of the owner record must be written alone. */
	if (logical_block > OWNER_SLOT)
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "%s has logical blocks of %u bytes; "
				 "put DRBD on a device with at most %d",
				 device, logical_block, OWNER_SLOT);
	if (logical_block > 512 && bytes % logical_block != 0)
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "%s: its size is not a multiple of its %u-byte blocks; resize it",
				 device, logical_block);
	if (volume == 0 && bytes < 2 * OWNER_AREA)
		return error_set(err, OCF_ERR_INSTALLED, ENOSPC,
				 "%s has %" PRIu64 " bytes: too small "
				 "for a guest's disk and the owner record (1 MiB)",
				 device, bytes);
	return 0;
}

static int fill_gate(const struct drbd_conf *conf, unsigned int i, struct gate_device *gate,
		     struct ferry_error *err)
{
	unsigned int block_size;
	g_autofree char *device = g_strdup_printf("/dev/drbd%d", conf->minors[i]);
	uint64_t bytes;
	int r = drbd_device_limits(conf->minors[i], &bytes, &block_size, err);

	if (r < 0)
		return r;
	r = gate_check_limits(device, conf->volumes[i], bytes, block_size, err);
	if (r < 0)
		return r;
	if (conf->volumes[i] == 0)
		bytes -= OWNER_AREA;
	memset(gate, 0, sizeof *gate);
	gate->volume = conf->volumes[i];
	gate->sectors = bytes / 512;
	gate->block_size = block_size;
	gate->major = DRBD_BLOCK_MAJOR;
	gate->minor = (unsigned int)conf->minors[i];
	if (block_size > 512)
		gate->alignment = blockdev_memory_alignment(gate->major, gate->minor);
	r = gate_device_name(conf->resource, gate->volume, gate->name, sizeof gate->name);
	if (r < 0)
		return error_set(err, OCF_ERR_CONFIGURED, -r,
				 "the name '%s' is too long for a gate device", conf->resource);
	return 0;
}

int gate_list_configured(const struct drbd_conf *conf, struct gate_set *ret_gates,
			 struct ferry_error *err)
{
	for (unsigned int i = 0; i < conf->nvolumes; i++) {
		int r = fill_gate(conf, i, &ret_gates->devices[i], err);

		if (r < 0)
			return r;
	}
	ret_gates->count = conf->nvolumes;
	return 0;
}

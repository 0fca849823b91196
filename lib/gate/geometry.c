/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The sizes and device numbers that the gates of a DRBD resource must have. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/drbd/drbd.h"
#include "lib/gate/gate.h"
#include "lib/owner/record.h"
#include "lib/util/ocf.h"

int gate_check_limits(const char *device, int volume, uint64_t bytes, unsigned int logical_block,
		      struct ferry_error *err)
{
	/* A closed gate reports 512, so the guest would later issue misaligned I/O. */
	if (logical_block != 512)
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "%s has logical blocks of %u bytes; "
				 "put DRBD on a device with 512-byte blocks",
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
	char device[32];
	uint64_t bytes;
	int r = drbd_device_limits(conf->minors[i], &bytes, &block_size, err);

	if (r < 0)
		return r;
	snprintf(device, sizeof device, "/dev/drbd%d", conf->minors[i]);
	r = gate_check_limits(device, conf->volumes[i], bytes, block_size, err);
	if (r < 0)
		return r;
	if (conf->volumes[i] == 0)
		bytes -= OWNER_AREA;
	memset(gate, 0, sizeof *gate);
	gate->volume = conf->volumes[i];
	gate->sectors = bytes / 512;
	gate->major = DRBD_BLOCK_MAJOR;
	gate->minor = (unsigned int)conf->minors[i];
	r = gate_device_name(conf->resource, gate->volume, gate->name, sizeof gate->name);
	if (r < 0)
		return error_set(err, OCF_ERR_CONFIGURED, -r,
				 "the name '%s' is too long for a gate device", conf->resource);
	return 0;
}

int gate_list_configured(const struct drbd_conf *conf, struct gate_device *ret_gates,
			 unsigned int *ret_count, struct ferry_error *err)
{
	for (unsigned int i = 0; i < conf->nvolumes; i++) {
		int r = fill_gate(conf, i, &ret_gates[i], err);

		if (r < 0)
			return r;
	}
	*ret_count = conf->nvolumes;
	return 0;
}

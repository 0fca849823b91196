/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Empty loop devices, for closed gates whose logical blocks are larger than 512 bytes.
 *
 * QEMU reads the block size once, possibly from a closed gate, and aligns its direct I/O to it. An
 * error target reports 512 bytes. A linear target reports the block size of its device, and
 * device-mapper accepts a device of length 0 for any table. Source: loop(4), memfd_create(2).
 */
#pragma once

#include <stdbool.h>
#include <sys/types.h>

#include "lib/util/error.h"

/*
 * Create a device that fails all reads and writes. Returns a descriptor or -errno. The device
 * exists until that is closed and no table maps it, so nothing is left after a crash.
 */
int empty_loop_create(unsigned int block_size, dev_t *ret_dev, struct ferry_error *err);

/* Whether empty_loop_create() made this device. */
bool empty_loop_is(unsigned int major, unsigned int minor);

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The replica of a guest's firmware state: its UEFI variables, and the state of its TPM.
 *
 * It follows the owner record in the last MiB of volume 0, in two slots that are written in turn
 * (slot = seq % 2), so a torn write leaves the previous state intact. A slot is:
 *
 *   0   8  magic "FERRYFW1"
 *   8   8  XXH3-64 of the bytes from 16 to the end of the payload
 *   16  8  seq; like all integers, little endian
 *   24  4  length of the payload
 *   28  8  lengths of the UEFI variables and of the TPM state, 4 bytes each; 0 if absent
 *   36  36 the domain's UUID
 *   72  .. payload: both files, as one zstd frame
 */
#pragma once

#include <glib.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/util/error.h"

/* In bytes. The offset is from the beginning of the last MiB. */
#define FIRMWARE_OFFSET (16 * 1024)
#define FIRMWARE_SLOT (504 * 1024)
#define FIRMWARE_SLOTS (2 * FIRMWARE_SLOT)
#define FIRMWARE_FILE_MAX (128 * 1024 * 1024)

enum firmware_file { FIRMWARE_NVRAM, FIRMWARE_TPM, FIRMWARE_FILES };

struct firmware_state {
	uint64_t seq;
	GBytes *files[FIRMWARE_FILES]; /* owned; NULL if absent */
};

void firmware_state_clear(struct firmware_state *state);

/* Whether every file that CHANGES has is the same in BASE. */
bool firmware_state_includes(const struct firmware_state *base,
			     const struct firmware_state *changes);

/*
 * Decode FIRMWARE_SLOTS bytes: the valid slot with the higher seq. The state has no files if there
 * is none, or if it is another domain's. The caller clears it.
 */
struct firmware_state firmware_decode(const void *slots, const char *uuid);

/*
 * Encode STATE, whose seq the caller has advanced, into the FIRMWARE_SLOT bytes at SLOT. Returns
 * the number of bytes to write, a multiple of 4096, or -EFBIG.
 */
int firmware_encode(const struct firmware_state *state, const char *uuid, void *slot,
		    struct ferry_error *err);

/* The valid slot with the higher seq in FIRMWARE_SLOTS bytes: 0 or 1, or -ENOENT. */
int firmware_current_slot(const void *slots);

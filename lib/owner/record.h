/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The stamp: which run of the guest this disk belongs to, and which copy of the guest may continue
 * it.
 *
 * It lives in the last MiB of volume 0 of the DRBD resource, outside what the guest sees, so it
 * travels with the disk. Two slots of 4096 bytes at offsets 0 and 4096 of that MiB are written in
 * turn (slot = seq % 2), so a torn write leaves the older one. A slot is
 *
 *   0   8  magic "FERRYSTP"
 *   8   4  layout version, little endian, 1
 *   12  4  length of the payload
 *   16  8  seq
 *   24  8  XXH3-64 of bytes 0..23 and the payload
 *   32  .. JSON payload, then zeros to 4096
 *
 * Unknown members of the payload are ignored; missing ones are errors. `epoch` counts the runs of
 * the guest's virtual CPUs; `nonce` names the copy of the guest that is entitled to run; the
 * certificate, when present, names the move whose arrived copy inherits instead (a complete copy is
 * not necessarily a current one). The checkpoint, when present, says that the run ended with its
 * memory saved, and where: booting from the disk instead loses that memory, so nobody may do it by
 * accident. The checkpoint entitles no copy to run; the saved copy is entitled by its nonce, which
 * is the stamp's. Advancing the epoch drops certificate and checkpoint.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/util/error.h"
#include "lib/util/ids.h"
#include "lib/util/store_name.h"

#define OWNER_AREA (1024 * 1024) /* bytes hidden from the guest at the end of volume 0 */
#define OWNER_SLOT 4096 /* bytes of one slot */
#define OWNER_READ (2 * OWNER_SLOT) /* bytes that owner_decode wants */
#define OWNER_REASON_SIZE 160
#define OWNER_MAX_VOLUMES 32

struct handoff_token {
	char move[NONCE_SIZE]; /* move id: 128 random bits */
	uint64_t epoch; /* the run that ended with this move */
	char from[NAME_SIZE]; /* node that wrote it */
	char to[NAME_SIZE]; /* node that the copy was sent to; from there it may be passed on
			       without having run */
	unsigned int volumes; /* number of volumes of the resource at the hand-over */
	uint64_t volume_bytes[OWNER_MAX_VOLUMES]; /* size of each gate device, by order of volume
						     number */
};

struct owner_checkpoint {
	char id[NONCE_SIZE];
	char store[STORE_NAME_SIZE]; /* as the parameter checkpoint_store named it */
};

struct owner_record {
	uint64_t seq;
	char resource[NAME_SIZE];
	char domain[NAME_SIZE];
	char uuid[UUID_SIZE];
	uint64_t epoch; /* 0: initialised, never run */
	char nonce[NONCE_SIZE]; /* of the copy that may run; all zeros while epoch is 0 */
	char node[NAME_SIZE]; /* node that wrote this stamp */
	bool has_token;
	struct handoff_token token; /* valid if certified */
	bool saved;
	struct owner_checkpoint checkpoint; /* valid if saved */
	bool beside; /* on shared storage: a copy of it is kept beside the disk (twin_stamp.h) */
};

enum owner_state {
	OWNER_ABSENT, /* both slots are all zero: a fresh resource */
	OWNER_VALID, /* *ret_owner is the valid slot with the higher seq */
	OWNER_FOREIGN, /* something else is there: never overwritten without an explicit order */
};

/* BUF holds OWNER_READ bytes. Never fails: what cannot be read as a stamp is FOREIGN, and WHY
 * (may be NULL) says what was wrong with each slot. */
enum owner_state owner_decode(const void *buf, struct owner_record *ret_owner, char *why,
			      size_t why_size);

/* Fill SLOT (OWNER_SLOT bytes) and tell the offset inside the area at which it goes. OWNER->seq is
 * used as it is: the caller has advanced it. -EINVAL if a field would not decode again. */
int owner_encode(const struct owner_record *owner, void *slot, size_t *ret_offset,
		 struct ferry_error *err);

/* One JSON object on one line, for people and for stamps that are kept as text; caller frees. NULL
 * on no memory. */
char *owner_to_json(const struct owner_record *owner);
/* Parse that text, with the same checks as for a slot: -EINVAL. */
int owner_from_json(const char *text, size_t len, struct owner_record *ret_owner,
		    struct ferry_error *err);

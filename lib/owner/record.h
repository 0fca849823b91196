/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The owner record: which epoch the disk is in, and which instance of the guest may continue it.
 *
 * It is stored in the last MiB of volume 0 of the DRBD resource, which the guest does not see, so
 * it is replicated with the data. Two slots at offsets 0 and 4096 of that area are written
 * alternately (slot = seq % 2), so a torn write leaves the previous record intact. A slot is:
 *
 *   0   8  magic "FERRYSTP"
 *   8   4  layout version, little endian, 1
 *   12  4  length of the payload
 *   16  8  seq
 *   24  8  XXH3-64 of bytes 0..23 and the payload
 *   32  .. JSON payload, padded with zeros to 4096
 *
 * Unknown JSON members are ignored; missing ones are errors. Advancing the epoch drops the handoff
 * token and the checkpoint.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/util/error.h"
#include "lib/util/ids.h"
#include "lib/util/store_name.h"

/* Sizes in bytes: the area that is hidden from the guest, one slot, and both slots. */
#define OWNER_AREA (1024 * 1024)
#define OWNER_SLOT 4096
#define OWNER_SLOTS (2 * OWNER_SLOT)

#define OWNER_HALF_RESTORED "is only partly restored; run ferry restore again"

#define OWNER_REASON_SIZE 160
#define OWNER_MAX_VOLUMES 32
#define OWNER_DISKS_SIZE (16 * 17 + 1)

/*
 * Names the successor: the migrated instance that may run next. Being complete does not make an
 * instance current, because the source may have resumed. JSON: "certificate".
 *
 * A provisional token is written while the source may still resume. It says only that the disk has
 * every write from before the migration's pause. The migrated instance is the successor once the
 * source has confirmed the migration to it (run_metadata.h). JSON: "switchover", so that earlier
 * releases see no token.
 */
struct handoff_token {
	bool provisional;
	char migration[NONCE_SIZE]; /* its random id; JSON: "move" */
	uint64_t epoch; /* that ended with the migration */
	char from[NAME_SIZE]; /* the source node, which wrote the token */
	char to[NAME_SIZE]; /* informational: the successor may migrate again before it runs */
	unsigned int volumes;
	uint64_t volume_bytes[OWNER_MAX_VOLUMES]; /* of each gate, in order of volume numbers */
};

/*
 * Notes that the epoch has ended with a checkpoint, so that a start can apply on_stale before a
 * boot makes it stale. It grants nothing: the restored instance may run because it has the record's
 * nonce.
 */
struct owner_checkpoint {
	char id[NONCE_SIZE];
	char store[STORE_NAME_SIZE]; /* the value of checkpoint_store */
};

struct owner_record {
	uint64_t seq;
	char resource[NAME_SIZE];
	char domain[NAME_SIZE];
	char uuid[UUID_SIZE];
	uint64_t epoch; /* 0: initialized, never run */
	char nonce[NONCE_SIZE]; /* of the instance that may run; all zeros in epoch 0 */
	char node[NAME_SIZE]; /* that wrote the record */
	bool has_token;
	struct handoff_token token;
	bool held; /* the guest has not run since it was held, and may be in any checkpoint */
	bool restoring; /* ferry restore has not finished writing the disks, so nothing may run */
	bool saved; /* CHECKPOINT is valid */
	struct owner_checkpoint checkpoint;
	bool has_sidecar; /* see reconcile.h; JSON: "beside" */
	/* Only in the CIB, and optional. Hashes of the guest's disks, each followed by a blank. */
	char disks[OWNER_DISKS_SIZE];
	/*
	 * Also only in the CIB: checkpoint_store, or "" for the default. A stop without quorum
	 * saves the guest there.
	 */
	char store[STORE_NAME_SIZE];
};

/* Whether OWNER alone proves that the instance which ran in its epoch is gone. */
static inline bool owner_has_final_token(const struct owner_record *owner)
{
	return owner->has_token && !owner->token.provisional;
}

enum owner_state {
	OWNER_ABSENT, /* both slots are zero: a new resource */
	OWNER_VALID,
	OWNER_FOREIGN, /* unrecognized data, overwritten only at the administrator's request */
	OWNER_NEWER, /* the layout of a newer release, which is protected likewise */
};

/*
 * Decode OWNER_SLOTS bytes. For OWNER_VALID, *RET_OWNER is the valid slot with the higher seq.
 * REASON (optional) receives a diagnosis of each slot.
 */
enum owner_state owner_decode(const void *buf, struct owner_record *ret_owner, char *reason,
			      size_t reason_size);

/*
 * Encode OWNER, whose seq the caller has advanced, into the OWNER_SLOT bytes at SLOT. They belong
 * at *RET_OFFSET in the area. -EINVAL if the result would not decode.
 */
int owner_encode(const struct owner_record *owner, void *slot, size_t *ret_offset,
		 struct ferry_error *err);

/* Format as one line of JSON, which the caller frees. */
char *owner_to_json(const struct owner_record *owner);

/* The reverse, with the same validation as for a slot. -EINVAL on failure. */
int owner_from_json(const char *text, size_t len, struct owner_record *ret_owner,
		    struct ferry_error *err);

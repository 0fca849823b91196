/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The catalog records which node has which checkpoint. Every ferryd builds its own from the
 * messages exchanged over CPG (lib/cluster/cpg.h). A message is one JSON object.
 *
 * "kind": "holds" announces the sender's checkpoints:
 *   "node"             the sender
 *   "address", "port"  where its ferryd listens; an empty address means the node name
 *   "first"            true replaces its earlier announcements, false extends them
 *   "partial"          optional: true if it may have checkpoints that it could not list, or that
 *                      the next message lists; the latest message counts
 *   "from"             optional, only with "first": its numeric source addresses
 *   "held"             [{"domain", "id", "epoch", "made_ms", "bytes", "store", optional "uuid"}]
 *
 * "kind": "forget" expires checkpoints, because the guest is running again:
 *   "domain", "epoch"  all checkpoints of this domain up to and including this epoch
 *   "uuid"             optional: only those of the guest with this UUID
 *
 * Unknown keys are ignored. Missing keys and invalid values are errors.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/util/address.h"
#include "lib/util/error.h"
#include "lib/util/ids.h"
#include "lib/util/store_name.h"

#define CATALOG_TEXT_MAX 65536 /* bytes per message */
#define CATALOG_MESSAGE_ENTRIES 32 /* checkpoints per message */
#define CATALOG_MEMBER_ENTRIES 512 /* checkpoints per member; any more are ignored */
#define CATALOG_MEMBERS_MAX 128 /* corosync's limit */
#define CATALOG_SOURCES_MAX 16 /* addresses per member */

struct catalog_entry {
	char domain[NAME_SIZE], id[NONCE_SIZE];
	char uuid[UUID_SIZE]; /* "" if announced by an older ferryd */
	uint64_t epoch, bytes;
	int64_t made_ms; /* creation time, as from wall_ms() */
	char store[STORE_NAME_SIZE]; /* a directory */
};

/* The addresses that a node may connect from. */
struct catalog_sources {
	size_t n;
	char address[CATALOG_SOURCES_MAX][48]; /* formatted by inet_ntop(3) */
};

enum catalog_kind { CATALOG_ANNOUNCE, CATALOG_EXPIRE };

struct catalog_message {
	enum catalog_kind kind;

	/* CATALOG_ANNOUNCE */
	char node[NAME_SIZE], address[ADDRESS_SIZE];
	unsigned int port;
	bool first, partial;
	struct catalog_sources sources;
	size_t n;
	struct catalog_entry entries[CATALOG_MESSAGE_ENTRIES];

	/* CATALOG_EXPIRE */
	char domain[NAME_SIZE];
	char uuid[UUID_SIZE]; /* "" for any */
	uint64_t epoch;
};

/* Put as many of the N ENTRIES as fit into MSG, from OFFSET on. Mark it partial if more remain. */
void catalog_fill_announce(struct catalog_message *msg, const struct catalog_entry *entries,
			   size_t n, size_t offset);

struct json_object;

/* Parse an element of "held". Fails with -EINVAL. */
int catalog_entry_from_json(struct json_object *obj, struct catalog_entry *entry,
			    struct ferry_error *err);

/* Parse the members of a "forget" message, which the request "expire" has too. -EINVAL. */
int catalog_expiry_from_json(struct json_object *obj, struct catalog_message *msg,
			     struct ferry_error *err);

/* Add the members of ENTRY to OBJ. */
void catalog_entry_to_json(const struct catalog_entry *entry, struct json_object *obj);

/* The caller frees *ret_text. Fails with -EINVAL if the result would not parse. */
int catalog_to_json(const struct catalog_message *msg, char **ret_text, struct ferry_error *err);

/*
 * Parse exactly LEN bytes. Fails with -ENOTSUP for an unknown kind, which a newer version may send,
 * otherwise -EINVAL. *ret_msg is unchanged on failure.
 */
int catalog_from_json(const char *text, size_t len, struct catalog_message *ret_msg,
		      struct ferry_error *err);

/* A ferryd in the process group. */
struct catalog_member {
	uint32_t nodeid, pid;
	char node[NAME_SIZE], address[ADDRESS_SIZE]; /* "" until its first announcement */
	unsigned int port;
	bool partial;
	struct catalog_sources sources;
	size_t n;
	struct catalog_entry *entries;
};

/* A zeroed struct is an empty catalog. */
struct catalog {
	size_t n;
	struct catalog_member members[CATALOG_MEMBERS_MAX];
};

enum catalog_event_type { CATALOG_JOIN, CATALOG_LEAVE, CATALOG_MESSAGE };

struct catalog_event {
	enum catalog_event_type type;
	uint32_t nodeid, pid;
	const struct catalog_message *message; /* for CATALOG_MESSAGE */
};

/*
 * Update the catalog. When a member leaves, its entries are dropped because they cannot be
 * fetched; this does not imply that its node is down.
 *
 * Fails with -ENOENT for a message from a non-member, -ENOSPC if a limit is exceeded, or -ENOMEM.
 * The catalog stays consistent in every case.
 */
int catalog_apply(struct catalog *catalog, const struct catalog_event *event,
		  struct ferry_error *err);

void catalog_clear(struct catalog *catalog);

/* Points into the catalog, and is valid until that changes. */
struct catalog_match {
	const struct catalog_member *member;
	const struct catalog_entry *entry;
};

/* Find the MAX newest checkpoints of DOMAIN, by epoch and then time. Returns their number. */
size_t catalog_locate(const struct catalog *catalog, const char *domain, struct catalog_match *ret,
		      size_t max);

/* Whether ADDRESS is a source address of any member. */
bool catalog_has_address(const struct catalog *catalog, const char *address);

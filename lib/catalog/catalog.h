/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which node holds which checkpoint: the messages that the ferryds of a cluster exchange (through
 * lib/cluster/cpg.h), and the table that each builds from them. A message is one JSON object:
 *
 *   "kind"    "holds": the checkpoints that the sender has
 *   "node", "address", "port"    the sender, and where its ferryd listens ("address" "": at the
 * node's name) "first"   true: replaces the sender's earlier messages; false: continues them "from"
 * optional, only with "first": at most CATALOG_FROM_MAX numeric addresses that the sender's
 * connections may come from "held"    at most CATALOG_PART of {"domain", "id", "epoch", "made_ms",
 * "bytes", "store"}, and optionally "uuid"
 *
 *   "kind"    "forget": the guest runs again, so its saved memory of these runs is useless
 *   "domain", "epoch"            every checkpoint of this guest whose epoch is at most this one
 *
 * Unknown members are ignored, missing ones and bad values are errors, and an unknown kind is
 * -ENOTSUP: a newer Ferry may send more kinds.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/util/address.h"
#include "lib/util/error.h"
#include "lib/util/ids.h"
#include "lib/util/store_name.h"

#define CATALOG_PART 32 /* checkpoints in one message */
#define CATALOG_TEXT_MAX 65536 /* bytes of one message */
#define CATALOG_MEMBERS_MAX 128 /* corosync's own bound */
#define CATALOG_FROM_MAX 16 /* addresses of one node */
#define CATALOG_EACH_MAX 512 /* checkpoints remembered of one member; further ones are ignored */

struct catalog_entry {
	char domain[NAME_SIZE], id[NONCE_SIZE];
	char uuid[UUID_SIZE]; /* "": an older ferryd does not tell */
	uint64_t epoch, bytes;
	int64_t made_ms;
	char store[STORE_NAME_SIZE]; /* its directory */
};

struct catalog_from {
	size_t n;
	char address[CATALOG_FROM_MAX][48]; /* as inet_ntop(3) writes them */
};

enum catalog_kind { CATALOG_ANNOUNCE, CATALOG_EXPIRE };

struct catalog_message {
	enum catalog_kind kind;
	char node[NAME_SIZE], address[ADDRESS_SIZE]; /* holds */
	uint16_t port;
	bool first;
	struct catalog_from from;
	size_t n;
	struct catalog_entry held[CATALOG_PART];
	char domain[NAME_SIZE]; /* forget */
	uint64_t epoch;
};

/* Its text; caller frees. -EINVAL for what would not decode again, -ENOMEM. */
int catalog_to_json(const struct catalog_message *m, char **ret_text, struct ferry_error *err);
/* From exactly LEN bytes. *ret_m is untouched on failure. */
int catalog_from_json(const char *text, size_t len, struct catalog_message *ret_m,
		      struct ferry_error *err);

/* ---- the table ---- */

/* One ferryd, as corosync names it. */
struct catalog_member {
	uint32_t nodeid, pid;
	char node[NAME_SIZE], address[ADDRESS_SIZE]; /* "" until its first message */
	uint16_t port;
	struct catalog_from from;
	size_t n;
	struct catalog_entry *held;
};

struct catalog {
	size_t n;
	struct catalog_member members[CATALOG_MEMBERS_MAX];
};

enum catalog_what { CATALOG_JOIN, CATALOG_LEAVE, CATALOG_MESSAGE };

struct catalog_event {
	enum catalog_what what;
	uint32_t nodeid, pid; /* whose */
	const struct catalog_message *message; /* of CATALOG_MESSAGE */
};

/* All zeros is an empty table. The checkpoints of a member that left are dropped, because they
 * cannot be fetched; its node is not assumed dead. -ENOENT for a message from a process that is no
 * member, -ENOSPC for more members or checkpoints than are remembered, -ENOMEM; the table is
 * consistent after each of them. */
int catalog_apply(struct catalog *t, const struct catalog_event *ev, struct ferry_error *err);
void catalog_clear(struct catalog *t);

struct catalog_found {
	const struct catalog_member *member;
	const struct catalog_entry *held;
};
/* The checkpoints of DOMAIN, best first: by the highest epoch, then the latest. At most MAX;
 * returns how many. */
size_t catalog_locate(const struct catalog *t, const char *domain, struct catalog_found *ret,
		      size_t max);
/* Whether a member has announced ADDRESS as one that its connections may come from. */
bool catalog_has_address(const struct catalog *t, const char *address);

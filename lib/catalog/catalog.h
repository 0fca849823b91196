/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which node holds which checkpoint: the messages that the ferryds of a cluster exchange (through
 * lib/cluster/cpg.h), and the table that each builds from them. A message is one JSON object:
 *
 *   "kind"    "holds": the checkpoints that the sender has
 *   "node", "address", "port"    the sender, and where its ferryd listens ("address" "": at the
 * node's name) "first"   true: replaces the sender's earlier messages; false: continues them "from"
 * optional, only with "first": at most HOLDINGS_FROM_MAX numeric addresses that the sender's
 * connections may come from "held"    at most HOLDINGS_PART of {"domain", "id", "epoch", "made_ms",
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

#include "lib/util/error.h"
#include "lib/util/address.h"
#include "lib/util/ids.h"
#include "lib/util/store_name.h"

#define HOLDINGS_PART 32 /* checkpoints in one message */
#define HOLDINGS_TEXT_MAX 65536 /* bytes of one message */
#define HOLDINGS_MEMBERS_MAX 128 /* corosync's own bound */
#define HOLDINGS_FROM_MAX 16 /* addresses of one node */
#define HOLDINGS_EACH_MAX 512 /* checkpoints remembered of one member; further ones are ignored */

struct held {
	char domain[NAME_SIZE], id[NONCE_SIZE];
	char uuid[UUID_SIZE]; /* "": an older ferryd does not tell */
	uint64_t epoch, bytes;
	int64_t made_ms;
	char store[STORE_NAME_SIZE]; /* its directory */
};

struct holdings_from {
	size_t n;
	char address[HOLDINGS_FROM_MAX][48]; /* as inet_ntop(3) writes them */
};

enum holdings_kind { HOLDINGS_HOLDS, HOLDINGS_FORGET };

struct holdings_message {
	enum holdings_kind kind;
	char node[NAME_SIZE], address[ADDRESS_SIZE]; /* holds */
	uint16_t port;
	bool first;
	struct holdings_from from;
	size_t n;
	struct held held[HOLDINGS_PART];
	char domain[NAME_SIZE]; /* forget */
	uint64_t epoch;
};

/* Its text; caller frees. -EINVAL for what would not decode again, -ENOMEM. */
int holdings_to_json(const struct holdings_message *m, char **ret_text, struct ferry_error *e);
/* From exactly LEN bytes. *ret_m is untouched on failure. */
int holdings_from_json(const char *text, size_t len, struct holdings_message *ret_m,
		       struct ferry_error *e);

/* ---- the table ---- */

/* One ferryd, as corosync names it. */
struct holdings_member {
	uint32_t nodeid, pid;
	char node[NAME_SIZE], address[ADDRESS_SIZE]; /* "" until its first message */
	uint16_t port;
	struct holdings_from from;
	size_t n;
	struct held *held;
};

struct holdings {
	size_t n;
	struct holdings_member members[HOLDINGS_MEMBERS_MAX];
};

enum holdings_what { HOLDINGS_JOIN, HOLDINGS_LEAVE, HOLDINGS_MESSAGE };

struct holdings_event {
	enum holdings_what what;
	uint32_t nodeid, pid; /* whose */
	const struct holdings_message *message; /* of HOLDINGS_MESSAGE */
};

/* All zeros is an empty table. The checkpoints of a member that left are dropped, because they
 * cannot be fetched; its node is not assumed dead. -ENOENT for a message from a process that is no
 * member, -ENOSPC for more members or checkpoints than are remembered, -ENOMEM; the table is
 * consistent after each of them. */
int holdings_next(struct holdings *t, const struct holdings_event *ev, struct ferry_error *e);
void holdings_clear(struct holdings *t);

struct holdings_found {
	const struct holdings_member *member;
	const struct held *held;
};
/* The checkpoints of DOMAIN, best first: by the highest epoch, then the latest. At most MAX;
 * returns how many. */
size_t holdings_who(const struct holdings *t, const char *domain, struct holdings_found *ret,
		    size_t max);
/* Whether a member has announced ADDRESS as one that its connections may come from. */
bool holdings_knows(const struct holdings *t, const char *address);

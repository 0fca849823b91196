/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Run metadata: identifies an instance of a guest, and says who paused it. It is saved and migrated
 * with the memory. In a libvirt domain it is <ferry:mark xmlns:ferry="urn:ferry:mark:1" .../>.
 */
#pragma once

#include <libxml/tree.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/util/error.h"
#include "lib/util/ids.h"

#define RUN_META_URI "urn:ferry:mark:1"
#define RUN_META_KEY "ferry"

enum run_meta_state {
	RUN_META_NONE, /* not started by Ferry */
	RUN_META_RESERVED, /* created paused and never run: no memory to keep */
	RUN_META_HELD, /* paused by Ferry, with memory that must be kept */
	RUN_META_RUNNING, /* resumed by Ferry: if it is paused now, somebody else did that */
};

/* Strings that do not apply are empty. */
struct run_meta {
	enum run_meta_state state;
	uint64_t epoch; /* that the memory belongs to */
	char nonce[NONCE_SIZE]; /* the owner record's, in the original instance */
	char claim[NONCE_SIZE]; /* the next nonce, while a claim is in progress (claim.h) */
	char migration[NONCE_SIZE]; /* id of the migration that created the instance; XML: "move" */
	char source[NAME_SIZE]; /* source node of that migration */
	bool user_paused; /* the user had paused the guest, so Ferry does not resume it */
	/*
	 * The source of MIGRATION has confirmed that its instance can never run again. This is read
	 * from another element (lib/vm/domain/metadata.h), and not written with this one.
	 */
	bool confirmed;
};

/*
 * Only these combinations are written or accepted:
 *
 *   NONE      nothing is set
 *   RESERVED  at most a claim
 *   HELD      an original, with epoch and nonce, or a migrated instance, with migration and source;
 *             never both, as only a handoff token lets the latter run. Optionally a claim
 *   RUNNING   epoch, nonce and optionally a claim; none of them if there is no owner record
 */
bool run_meta_valid(const struct run_meta *meta);

/* Whether the instance is held or reserved, so that only a claim may resume it. */
static inline bool run_meta_is_waiting(const struct run_meta *meta)
{
	return meta->state == RUN_META_HELD || meta->state == RUN_META_RESERVED;
}

/* The metadata of a held original. EPOCH must not be 0. */
struct run_meta run_meta_held(uint64_t epoch, const char *nonce);

const char *run_meta_state_name(enum run_meta_state state);

/*
 * Format the element without a namespace: virDomainSetMetadata() adds it, and fails if there is one
 * already. The caller frees the result. NULL if META is NONE or invalid, or if out of memory.
 */
char *run_meta_to_xml(const struct run_meta *meta);

/* Likewise, as an unlinked node that the caller owns. */
xmlNode *run_meta_to_node(const struct run_meta *meta);

/* Parse the element, with or without Ferry's namespace. -EINVAL if it is invalid. */
int run_meta_from_xml(const char *xml, struct run_meta *ret_meta, struct ferry_error *err);

/* Parse it from the <metadata> of a <domain>. RUN_META_NONE if absent, -EINVAL if duplicated. */
int run_meta_from_domain(const xmlNode *domain, struct run_meta *ret_meta, struct ferry_error *err);

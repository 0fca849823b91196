/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Ferry's mark in a guest's libvirt metadata: <ferry:mark xmlns:ferry="urn:ferry:mark:1" .../>.
 * It travels with the guest and says who paused it and which copy it is.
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
	RUN_META_NONE, /* no mark: not started by Ferry */
	RUN_META_RESERVED, /* created paused, never run: no memory worth keeping */
	RUN_META_HELD, /* paused by Ferry; holds memory that must not be thrown away */
	RUN_META_RUNNING, /* resumed by Ferry; if it is paused now, somebody else paused it */
};

struct run_meta {
	enum run_meta_state state;
	uint64_t epoch; /* the run that its memory comes from */
	char nonce[NONCE_SIZE]; /* the stamp's nonce if this is the original copy; "" for an arrived
				   one */
	char claim[NONCE_SIZE]; /* the nonce that is being claimed for this copy: set before the
				 * stamp is written, so that an interrupted claim can be recognised
				 * and finished; else "" */
	char move[NONCE_SIZE]; /* HELD by a move: its id; else "" */
	char source[NAME_SIZE]; /* HELD by a move: the node that it left; else "" */
	bool user_paused; /* the user had paused the guest before the move: Ferry leaves it paused
			   */
};

/*
 * What fits together, and all that is ever written or accepted:
 *
 *   NONE      everything empty, and not user_paused, which is also true of RESERVED
 *   RESERVED  epoch 0, no nonce, move or source; perhaps a claim
 *   HELD      either the original, held back where it ran: epoch and nonce; or an arrived copy:
 * move and source. Never both: only a certificate can entitle an arrived copy. Perhaps a claim
 *   RUNNING   epoch and nonce (both empty for a guest without a gate); perhaps a claim
 */
bool run_meta_valid(const struct run_meta *meta);

/* The mark of an original that is held where it ran, in the run with this epoch (not 0) and nonce.
 */
struct run_meta run_meta_held(uint64_t epoch, const char *nonce);

/* The metadata element for virDomainSetMetadata, without a namespace: libvirt adds it from its key
 * and uri arguments (RUN_META_KEY, RUN_META_URI), and fails if it is there already. Caller frees;
 * NULL on no memory or if META is NONE or not valid. */
char *run_meta_to_xml(const struct run_meta *meta);
/* From that element's text, as virDomainGetMetadata gives it (libvirt takes the namespace off
 * again; with Ferry's namespace it is accepted too). -EINVAL for anything that run_meta_valid
 * refuses.
 */
int run_meta_from_xml(const char *xml, struct run_meta *ret_run_meta, struct ferry_error *err);
const char *run_meta_state_name(enum run_meta_state s);

/* The mark as an element of a document, with and without Ferry's namespace (see mark.h). */
int run_meta_from_node(const xmlNode *node, struct run_meta *ret_run_meta, struct ferry_error *err);
/* The mark in the <metadata> of a <domain>; RUN_META_NONE if there is none; two are -EINVAL. */
int run_meta_from_domain(const xmlNode *domain, struct run_meta *ret_run_meta,
			 struct ferry_error *err);
/* Unlinked and owned by the caller; NULL on no memory. */
xmlNode *run_meta_to_node(const struct run_meta *meta);

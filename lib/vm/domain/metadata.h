/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Ferry's elements in a domain's <metadata>, other than the run metadata. All are preserved by
 * migration and in save images.
 *
 * The origin is the path and hash of the XML file that the domain was started from. With it, a node
 * that lacks the file can still identify the domain, and others can detect that theirs differs.
 * It is updated when a change of the file has been applied to the running domain:
 *
 *   <ferry-origin:file xmlns:ferry-origin="urn:ferry:origin:1" path="..." hash="16 hex digits"
 *                      domain="..."/>
 *
 * A clone inherits the element, so it counts only in the domain that it names: by UUID, or by name
 * if the file leaves the UUID to libvirt. Earlier releases neither write nor read that attribute.
 *
 * The frozen flag is set before the guest's file systems are frozen for a save, and cleared after
 * the thaw, so whichever node resumes the domain knows that it must thaw them. It is a separate
 * element so that thawing never rewrites the run metadata:
 *
 *   <ferry-frozen:files xmlns:ferry-frozen="urn:ferry:frozen:1"/>
 *
 * With the takeover request, the source of a migration asks the target to promote the disk and
 * resume the guest (lib/vm/storage/takeover.h). Each migration replaces or removes it:
 *
 *   <ferry-takeover:request xmlns:ferry-takeover="urn:ferry:takeover:1" node="node2" gate="r0"
 *                           timeout="595"/>
 *
 * If the takeover must wait for the source's confirmation, the attribute "gate" is named
 * "provisional" instead. Earlier releases, which would not wait, ignore such a request.
 *
 * The confirmation replaces the request on the target, once the source instance can never run
 * again. It is not part of the run metadata, so that it does no harm if the network delivers it
 * after the guest has resumed:
 *
 *   <ferry-takeover:confirmation xmlns:ferry-takeover="urn:ferry:takeover:1" migration="..."/>
 *
 * The incoming flag tells the target's hook that Ferry sends this guest, which has no gate and so
 * is not held. It arrives paused; if it was running, the element is "resume" instead of "guest".
 * The flag is removed once the source instance is gone:
 *
 *   <ferry-incoming:guest xmlns:ferry-incoming="urn:ferry:incoming:1"/>
 */
#pragma once

#include <libxml/tree.h>
#include <stdbool.h>
#include <stddef.h>

#include "lib/util/ids.h"

#define ORIGIN_URI "urn:ferry:origin:1"
#define ORIGIN_KEY "ferry-origin"
#define ORIGIN_HASH 17
/* The first line of a recreated file ends with this, for the path and the hash. */
#define ORIGIN_RECREATED ", for %s (%s). -->\n"

#define FROZEN_URI "urn:ferry:frozen:1"
#define FROZEN_KEY "ferry-frozen"
#define FROZEN_XML "<files/>" /* for virDomainSetMetadata() */

#define INCOMING_URI "urn:ferry:incoming:1"
#define INCOMING_KEY "ferry-incoming"
#define INCOMING_RESUME "resume"

#define TAKEOVER_URI "urn:ferry:takeover:1"
#define TAKEOVER_KEY "ferry-takeover"
#define TAKEOVER_TIMEOUT_MAX (7 * 24 * 3600)

struct takeover_request {
	char node[NAME_SIZE]; /* the target's name in the cluster */
	char gate[NAME_SIZE]; /* the DRBD resource; "" if there is no request */
	unsigned int timeout_s; /* what is left of the migration's time, up to the maximum */
	bool provisional; /* the source demotes before the migration has succeeded */
};

struct origin {
	char path[512]; /* "" if not started from a file */
	char hash[ORIGIN_HASH]; /* XXH3 of the file's bytes */
	char domain[NAME_SIZE]; /* UUID or name; "" if it is not bound to a domain */
};

/* Build the origin for the file PATH with this content. Returns 0 or -ENAMETOOLONG. */
int origin_of(const char *path, const void *content, size_t len, struct origin *ret_origin);

/* Whether the file PATH, with TEXT, is neither the ORIGIN nor recreated from its domain. */
bool origin_is_outdated(const struct origin *origin, const char *path, const char *text);

/* The origin in the <metadata> of a <domain>; path "" if there is none, or no valid one. */
void origin_from_domain(const xmlNode *domain, const char *name, const char *uuid,
			struct origin *ret_origin);

/* Returns a new element without namespace, owned by the caller; NULL if out of memory. */
xmlNode *origin_to_node(const struct origin *origin);

/* Parse the result of virDomainGetMetadata(). Returns false if it is invalid or inherited. */
bool origin_from_xml(const char *xml, const char *name, const char *uuid,
		     struct origin *ret_origin);

/* Format for virDomainSetMetadata(). The caller frees the result; NULL if out of memory. */
char *origin_to_xml(const struct origin *origin);

/* The request in the <metadata> of a <domain>; gate "" if there is none, or no valid one. */
void takeover_request_from_domain(const xmlNode *domain, struct takeover_request *ret_request);

/* Returns a new element without namespace, owned by the caller; NULL if out of memory. */
xmlNode *takeover_request_to_node(const struct takeover_request *request);

/* Whether the <metadata> of a <domain> confirms the migration with the ID MIGRATION. */
bool confirmation_in_domain(const xmlNode *domain, const char *migration);

/* Likewise for the result of virDomainGetMetadata(). */
bool confirmation_in_xml(const char *xml, const char *migration);

/* Format for virDomainSetMetadata(). The caller frees the result with g_free(). */
char *confirmation_to_xml(const char *migration);

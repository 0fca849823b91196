/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a running guest would lose or gain if it were booted from its XML. libvirt completes and
 * rewrites a definition when it starts it, so the texts cannot be compared. Source: libvirt's
 * formatdomain.
 */
#pragma once

#include <libxml/tree.h>

#include "lib/vm/domain/domxml.h"

/* A domain's XML in both of its parsed forms, which are borrowed. */
struct parsed_domain {
	xmlDoc *doc;
	struct domxml *def;
};

/* Returns a disk of SAVED in whose place LIVE writes to another image, as after a copy; or NULL. */
const struct domxml_disk *drift_find_stale_disk(const struct domxml *saved,
						const struct domxml *live);

/*
 * Returns a static name for the first other part in which the two differ, such as "memory", or
 * NULL. A disk that only LIVE has is not a difference here, because ferry status reports that.
 */
const char *drift_find(const struct parsed_domain *saved, const struct parsed_domain *live);

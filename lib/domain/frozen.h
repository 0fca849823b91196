/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A note in a guest's libvirt metadata that its file systems are frozen for a save: written before
 *the freeze, removed after the thaw. It is an element of its own, beside Ferry's mark, so that
 *thawing never rewrites the mark. A saved image contains it and a move carries it along, so whoever
 *resumes this memory, on whatever node, knows that it must be thawed.
 *
 *	<ferry-frozen:files xmlns:ferry-frozen="urn:ferry:frozen:1"/>
 */
#pragma once

#include <libxml/tree.h>
#include <stdbool.h>

#define FROZEN_URI "urn:ferry:frozen:1"
#define FROZEN_KEY "ferry-frozen"
#define FROZEN_XML "<files/>" /* as virDomainSetMetadata wants it */

/* Whether the <metadata> of this <domain> has the note. */
bool frozen_in_domain(const xmlNode *domain);

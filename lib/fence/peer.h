/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks of whether a peer is really down. The CIB is not enough: on a node that has restarted
 * alone, it can show a running peer as down.
 */
#pragma once

#include "lib/fence/cib.h"
#include "lib/util/deadline.h"

/* fence_cib_quorate() with corosync's answer. This can block. */
bool fence_is_quorate(const xmlNode *cib);

/*
 * Correct FACTS from fence_cib_facts() by the fencing history, and set FENCE_PENDING. Call this in
 * a short-lived child: see lib/fence/fencer.h. Returns 0 or -errno.
 */
int fence_apply_history(const xmlNode *cib, const char *peer, struct fence_facts *facts,
			struct ferry_error *err);

/* Whether a quorate cluster has fenced PEER, or has PRIMITIVE stopped there. False if unknown. */
bool fence_peer_is_stopped(const char *primitive, const char *peer, struct ferry_deadline deadline);

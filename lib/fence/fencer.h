/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Pacemaker's fencer, through libstonithd, which is loaded on first use.
 *
 * Call these functions in a short-lived child (lib/util/bounded.h): the library can block or abort,
 * and the connection lasts until the process exits. Both return 0 or -errno.
 * Source: <crm/stonith-ng.h>.
 */
#pragma once

#include <stdbool.h>

#include "lib/util/error.h"

struct fencer_history {
	bool is_pending; /* the node is being fenced */
	bool has_succeeded; /* at some time since the cluster has started */
};

int fencer_get_history(const char *node, struct fencer_history *ret_history,
		       struct ferry_error *err);

/* Request fencing unless NODE was fenced in the last TOLERANCE_S seconds. Does not wait for it. */
int fencer_request(const char *node, const char *action, int tolerance_s, struct ferry_error *err);

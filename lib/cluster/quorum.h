/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Quorum, directly from corosync: it is queried during migration downtime, where loading
 * Pacemaker's libraries would take too long. Source: quorum_overview(3), quorum_getquorate(3).
 */
#pragma once

#include "lib/util/error.h"

/* Returns 1 if this partition has quorum, 0 if not, or -errno if corosync does not reply. */
int quorum_query(struct ferry_error *err);

/*
 * Connect now, so that quorum_query() need not, which takes much longer than the query. The
 * connection lasts until this process exits. A failure is left for quorum_query() to report.
 */
void quorum_prepare(void);

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Quorum, directly from corosync: it is queried during migration downtime, where loading
 * Pacemaker's libraries would take too long. Source: quorum_overview(3), quorum_getquorate(3).
 */
#pragma once

#include <stdbool.h>

#include "lib/util/error.h"

/* Whether this partition has quorum. No reply from corosync is an error, never "quorate". */
int quorum_query(bool *ret_quorate, struct ferry_error *err);

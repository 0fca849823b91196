/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Asks corosync itself whether this partition has quorum: this happens while a guest is paused,
 * when starting a process like crm_node would take too long. Source: quorum_overview(3),
 * quorum_getquorate(3). The library is loaded when it is needed. */
#pragma once

#include <stdbool.h>

#include "lib/util/error.h"

/* No answer from corosync is an error, never "quorate". */
int quorum_query(bool *ret_quorate, struct ferry_error *err);

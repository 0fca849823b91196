/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Editing devices/global_filter in LVM's configuration, which has no drop-in files. Comments and
 * layout are kept. Source: lvm.conf(5), "SYNTAX".
 */
#pragma once

#include <stdbool.h>

/* Whether FILTER, as lvmconfig prints it, has the patterns of agents/host/lvmlocal.conf. */
bool lvm_filter_is_complete(const char *filter);

/* TEXT with those patterns first in its global_filter, or NULL if it has none. Caller frees. */
char *lvm_filter_prepend(const char *text);

/* TEXT followed by a global_filter of those patterns. Caller frees. */
char *lvm_filter_append(const char *text);

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* OCF exit codes. */
/* Pure: no I/O, no clock. */
#include "lib/util/ocf.h"

bool ocf_is_degraded(int code)
{
	return code == OCF_DEGRADED || code == OCF_DEGRADED_PROMOTED;
}

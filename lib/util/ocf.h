/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Pacemaker's OCF exit codes, under the names that ocf-shellfuncs and "Pacemaker Administration"
 * use. The helpers exit with them, so the agents need no mapping. Does not need libcrmcommon.
 */
#pragma once

#include <crm/common/results.h>
#include <stdbool.h>

enum ocf_code {
	OCF_SUCCESS = PCMK_OCF_OK,
	OCF_ERR_GENERIC = PCMK_OCF_UNKNOWN_ERROR,
	OCF_ERR_ARGS = PCMK_OCF_INVALID_PARAM,
	OCF_ERR_UNIMPLEMENTED = PCMK_OCF_UNIMPLEMENT_FEATURE,
	OCF_ERR_PERM = PCMK_OCF_INSUFFICIENT_PRIV,
	OCF_ERR_INSTALLED = PCMK_OCF_NOT_INSTALLED,
	OCF_ERR_CONFIGURED = PCMK_OCF_NOT_CONFIGURED,
	OCF_NOT_RUNNING = PCMK_OCF_NOT_RUNNING,
	OCF_RUNNING_PROMOTED = PCMK_OCF_RUNNING_PROMOTED,
	OCF_FAILED_PROMOTED = PCMK_OCF_FAILED_PROMOTED,
	OCF_DEGRADED = PCMK_OCF_DEGRADED,
	OCF_DEGRADED_PROMOTED = PCMK_OCF_DEGRADED_PROMOTED,
};

/* Pacemaker treats a degraded result as success, but shows its exit reason. */
static inline bool ocf_is_degraded(int code)
{
	return code == OCF_DEGRADED || code == OCF_DEGRADED_PROMOTED;
}

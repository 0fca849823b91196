/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The options of ferry-xfer, as cli_read_params() stores them. The table is in main.c. */
#pragma once

#include "helpers/xfer/job.h"

struct params {
	struct xfer_opts xfer;
	struct job job;
	const char *file, *name, *as;
	uint16_t port;
	bool plain;
	uint64_t bandwidth_mib;
	int64_t idle_timeout_s, stall_timeout_s;
	const char *domain, *uuid;
	uint64_t epoch;
};

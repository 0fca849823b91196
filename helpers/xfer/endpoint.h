/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How the peer's ferryd is reached. */
#pragma once

#include <stdbool.h>

#include "helpers/common/cli.h"
#include "helpers/xfer/params.h"

struct xfer_way {
	char address[256], port[8], key[256];
	bool plain;
};

/* Settings come from the options; else from this node's ferryd, from what it knows of PEER and uses
 * itself; else, if none answers, they are PEER's name and ferryd's defaults. */
int xfer_way(const struct cli *c, const struct xfer_params *params, struct xfer_way *ret_w,
	     struct ferry_error *err);

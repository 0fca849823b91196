/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The address and credentials for connecting to the peer's ferryd. */
#pragma once

#include <stdbool.h>

#include "helpers/common/cli.h"
#include "helpers/xfer/params.h"

struct xfer_endpoint {
	char address[256], port[8], key[256];
	bool plain;
};

/*
 * Each setting comes from its option, else from the local ferryd, else from the peer's name and the
 * built-in defaults.
 */
int xfer_endpoint_resolve(const struct cli *cli, const struct params *params,
			  struct xfer_endpoint *ret_endpoint, struct ferry_error *err);

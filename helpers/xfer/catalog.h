/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The verbs of ferry-xfer that ask this node's ferryd: who, forget, cancel, status. */
#pragma once

#include "helpers/common/cli.h"

/* --domain: which nodes have its memory, the newest first. */
int xfer_who(const struct cli *c, int *ret_code, struct ferry_error *err);
/* --domain and --epoch: every node deletes its saved memory of the guest up to that run. */
int xfer_forget(const struct cli *c, int *ret_code, struct ferry_error *err);
/* --name: cancel the transfer of that name that another node has begun with this one; that node
 * does not try again. */
int xfer_cancel(const struct cli *c, int *ret_code, struct ferry_error *err);
int xfer_status(const struct cli *c, int *ret_code, struct ferry_error *err);

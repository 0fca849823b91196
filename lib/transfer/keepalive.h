/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps a connection alive during slow disk operations. */
#pragma once

#include "lib/transfer/channel.h"
#include "lib/util/error.h"

/*
 * Run FN in a thread, sending ALIVE until it returns. Returns FN's error, otherwise the channel's.
 * Always waits for FN, even if the channel fails.
 */
int keepalive_run(struct channel *channel, int (*fn)(void *arg, struct ferry_error *err), void *arg,
		  struct ferry_error *err);

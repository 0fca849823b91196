/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs work that may take the disk a long time, and meanwhile tells the peer that this end is
 * alive. */
#pragma once

#include "lib/transfer/channel.h"
#include "lib/util/error.h"

/* Run FN in a thread of its own; returns its result. An error of the channel is returned only after
 * FN has ended. */
int keepalive_run(struct channel *channel, int (*fn)(void *arg, struct ferry_error *err), void *arg,
		  struct ferry_error *err);

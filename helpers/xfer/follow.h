/* SPDX-License-Identifier: GPL-2.0-or-later */
/* --follow: the writer of a growing file reports its progress on standard input. */
#pragma once

#include <pthread.h>

#include "lib/transfer/source.h"

/*
 * Start a thread that reads one byte count per line, and finally "end". Any other line, or EOF
 * before "end", aborts SOURCE.
 */
int follow_begin(struct source *source, pthread_t *ret_thread, struct ferry_error *err);
void follow_end(pthread_t thread);

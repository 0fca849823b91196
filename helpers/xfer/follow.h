/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A file that is still growing: its writer says on standard input how far it may be read. */
#pragma once

#include <pthread.h>

#include "lib/transfer/source.h"

/* One number of bytes a line; the last line is "end". If the input ends without it, or has any
 * other line, the file is given up. */
int follow_begin(struct source *s, pthread_t *ret_thread, struct ferry_error *err);
void follow_end(pthread_t thread);

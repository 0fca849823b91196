/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The one way to run other programs: argv (no shell), bounded output, a deadline, a process group
 * of its own that is killed when the deadline passes, LC_ALL=C, stdin from /dev/null, no inherited
 * descriptors beyond stdout and stderr.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"

#define RUN_OUTPUT_MAX (256 * 1024)

struct run_result {
	int status; /* exit status, or 128 + signal */
	char *out; /* stdout, NUL-terminated, at most RUN_OUTPUT_MAX bytes; never NULL on success */
	size_t out_len;
	char err[1024]; /* the beginning of stderr, one line, newlines become "; " */
};

void run_result_clear(struct run_result *r); /* frees out */

/* Run ARGV (argv[0] looked up in a fixed PATH: /usr/sbin:/usr/bin:/sbin:/bin). EXTRA_ENV is a
 * NULL-terminated array of "NAME=value", or NULL. 0 when the program ran and ended by itself,
 * whatever its status; -ENOENT when it is not installed, -ETIMEDOUT, -EMSGSIZE (too much output).
 */
int run(const char *const argv[], const char *const extra_env[], struct ferry_deadline deadline,
	struct run_result *ret_result, struct ferry_error *err);

/* A program whose stdout is read line by line as it comes (drbdsetup events2). */
struct run_stream;
int run_stream_open(const char *const argv[], struct run_stream **ret_s, struct ferry_error *err);
/* The next line (valid until the next call), without its newline. 1 = a line, 0 = end of the
 * stream, -ETIMEDOUT, or another -errno. */
int run_stream_line(struct run_stream *s, struct ferry_deadline deadline, const char **ret_line,
		    size_t *ret_len);
void run_stream_close(struct run_stream *s); /* kills and reaps; accepts NULL */

/* A program that gets lines on its stdin while the caller goes on with other work. */
struct run_feed;
int run_feed_open(const char *const argv[], struct run_feed **ret_f, struct ferry_error *err);
/* Send LINE, which ends with its newline. Never blocks: false if it does not fit now, or the
 * program has gone. */
bool run_feed_send(struct run_feed *f, const char *line);
/* Send a line that must arrive, waiting a second at most for room, and close the program's stdin.
 */
void run_feed_last(struct run_feed *f, const char *line);
/* Close the program's stdin, then go on as run() does. Frees F in any case. */
int run_feed_end(struct run_feed *f, struct ferry_deadline deadline, struct run_result *ret_result,
		 struct ferry_error *err);

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Running external programs, without a shell.
 *
 * A program is looked up in RUN_PATH. It gets a fixed environment with LC_ALL=C, default signal
 * handling, and none of the caller's descriptors. Its process group is killed at the deadline, and
 * the program itself when the calling thread dies. In its stderr, DRBD's shared secret is hidden.
 */
#pragma once

#include <glib.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"

#define RUN_PATH "/usr/sbin:/usr/bin:/sbin:/bin"
#define RUN_OUTPUT_MAX (256 * 1024)
#define RUN_REPLY_MAX (4 * 1024 * 1024)

/* An argument vector, which ends early at a NULL. It is valid until the end of the block. */
#define ARGV(...) ((const char *const[]){ __VA_ARGS__, NULL })

/* Append copies of ARGUMENTS, which end with NULL. GLib has this only from 2.70 on. */
void run_add_arguments(GStrvBuilder *builder, const char *const arguments[]);

struct run_result {
	int status; /* exit status, or 128 + signal */
	char *out; /* stdout, NUL-terminated; never NULL after success */
	size_t out_len;
	char err[1024]; /* the beginning of stderr, with lines joined by "; " */
	char *err_lines; /* stderr as it is, up to RUN_OUTPUT_MAX bytes; never NULL after success */
};

void run_result_clear(struct run_result *result);

/*
 * Run ARGV to completion. EXTRA_ENV is NULL or a NULL-terminated array of "NAME=value". A PATH in
 * it applies to the programs that ARGV runs in turn.
 *
 * Returns 0 whatever the exit status; the caller then clears *RET_RESULT. Errors include -ENOENT
 * (OCF_ERR_INSTALLED), -ETIMEDOUT, and -EMSGSIZE if stdout exceeds RUN_OUTPUT_MAX bytes.
 */
int run(const char *const argv[], const char *const extra_env[], struct ferry_deadline deadline,
	struct run_result *ret_result, struct ferry_error *err);

/* Like run(), with the string INPUT as the program's stdin. The limit is RUN_REPLY_MAX. */
int run_with_input(const char *const argv[], const char *input, struct ferry_deadline deadline,
		   struct run_result *ret_result, struct ferry_error *err);

/*
 * Like run(), for a program that passes its standard streams on to a daemon. STDIO has their
 * descriptors, each above 2, or -1 for /dev/null. Returns the exit status, or -errno.
 */
int run_with_stdio(const char *const argv[], const char *const extra_env[], const int stdio[3],
		   struct ferry_deadline deadline, struct ferry_error *err);

bool run_is_installed(const char *program);

/*
 * Like run(), but an exit status other than 0 is -EIO, with the program's stderr in the message.
 * The caller frees *RET_OUT, its stdout; RET_OUT may be NULL.
 */
int run_checked(const char *const argv[], struct ferry_deadline deadline, char **ret_out,
		struct ferry_error *err);

/* run_checked() for the program and arguments that follow ERR. */
#define RUN(deadline, ret_out, err, ...) run_checked(ARGV(__VA_ARGS__), deadline, ret_out, err)

/* Like run_checked(), with ENV as for run(). */
int run_checked_env(const char *const argv[], const char *const env[],
		    struct ferry_deadline deadline, char **ret_out, struct ferry_error *err);

/* A running program whose stdout is read line by line. Its stderr is discarded. */
struct run_stream;

int run_stream_open(const char *const argv[], struct run_stream **ret_stream,
		    struct ferry_error *err);

/*
 * Get the next line, without its newline; it is valid until the next call. Returns 1, 0 at end of
 * file, -ETIMEDOUT, -EMSGSIZE for a line of 64 KiB or more, or another -errno.
 */
int run_stream_line(struct run_stream *stream, struct ferry_deadline deadline,
		    const char **ret_line, size_t *ret_len);

/* Kill the program and free STREAM. Accepts NULL. */
void run_stream_close(struct run_stream *stream);

/* A running program that is sent lines on its stdin. */
struct run_feed;

int run_feed_open(const char *const argv[], struct run_feed **ret_feed, struct ferry_error *err);

/* Send LINE, including its newline. Returns false if that would block or the program has exited. */
bool run_feed_send(struct run_feed *feed, const char *line);

/* Send LINE, blocking for up to a second, and close the program's stdin. */
void run_feed_last(struct run_feed *feed, const char *line);

/* Close the program's stdin and wait for it; returns as run() does. Always frees FEED. */
int run_feed_end(struct run_feed *feed, struct ferry_deadline deadline,
		 struct run_result *ret_result, struct ferry_error *err);

/* A running program whose standard streams the caller provides. */
struct run_process;

/* STDIO is as for run_with_stdio(). */
int run_process_start(const char *const argv[], const int stdio[3],
		      struct run_process **ret_process, struct ferry_error *err);

/* Wait for it until DEADLINE, else kill it. Frees PROCESS. Returns the exit status, or -errno. */
int run_process_end(struct run_process *process, struct ferry_deadline deadline);

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The progress display of the commands that copy disks or memory, and their Ctrl-C. */
#pragma once

#include <glib.h>
#include <signal.h>
#include <stdint.h>

struct guest_state;

/* The time between two lines of progress if stderr is not a terminal */
#define PROGRESS_LOG_INTERVAL_MS 5000

/* Append the RATE, in bytes per second, and the SECONDS that are left to TEXT. */
void progress_append_rate(GString *text, double rate, double seconds);

/* Returns the progress of the pre-copy in STATE, which the caller frees. */
char *progress_format_precopy(const struct guest_state *state);

/* Returns a static phrase for the phase of a move to TARGET. */
const char *progress_get_phase(const struct guest_state *state, const char *target);

/* Print "SUBJECT: TEXT" to stderr. On a terminal, the next output overwrites that line. */
void progress_show(const char *subject, const char *text);

/* As progress_show(), for DONE of TOTAL bytes, with their rate. Call it often. ARG is unused. */
void progress_show_bytes(void *arg, const char *subject, uint64_t done, uint64_t total);

/* Erase that line on a terminal. */
void progress_end(void);

/*
 * Make the first Ctrl-C set *FLAG, and the second end the command. The loss of the terminal is
 * ignored, so that the command can finish and clean up.
 */
void progress_catch_signals(volatile sig_atomic_t *flag);

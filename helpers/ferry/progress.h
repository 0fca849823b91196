/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The progress display of the commands that copy disks or memory, and their Ctrl-C. */
#pragma once

#include <glib.h>
#include <signal.h>

/* The time between two lines of progress if stderr is not a terminal */
#define PROGRESS_LOG_INTERVAL_MS 5000

/* Append the RATE, in bytes per second, and the SECONDS that are left to TEXT. */
void progress_append_rate(GString *text, double rate, double seconds);

/* Print "SUBJECT: TEXT" to stderr. On a terminal, the next output overwrites that line. */
void progress_show(const char *subject, const char *text);

/* Erase that line on a terminal. */
void progress_end(void);

/*
 * Make the first Ctrl-C set *FLAG, and the second end the command. The loss of the terminal is
 * ignored, so that the command can finish and clean up.
 */
void progress_catch_signals(volatile sig_atomic_t *flag);

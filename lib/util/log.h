/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Log messages and trace events. Both go to sinks that main() installs, or are discarded.
 *
 * A trace event is a named point in an action. The events form the timeline of a migration, and
 * test builds can inject faults at them. Documents and tests refer to their names.
 */
#pragma once

enum log_level { LOG_LEVEL_ERROR, LOG_LEVEL_WARNING, LOG_LEVEL_INFO, LOG_LEVEL_DEBUG };

typedef void (*log_sink_fn)(void *arg, enum log_level level, const char *line);
typedef void (*trace_sink_fn)(void *arg, const char *event, const char *detail);

void log_set_sink(log_sink_fn fn, void *arg);
void trace_set_sink(trace_sink_fn fn, void *arg);

void log_msg(enum log_level level, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
#define log_error(...) log_msg(LOG_LEVEL_ERROR, __VA_ARGS__)
#define log_warning(...) log_msg(LOG_LEVEL_WARNING, __VA_ARGS__)
#define log_info(...) log_msg(LOG_LEVEL_INFO, __VA_ARGS__)
#define log_debug(...) log_msg(LOG_LEVEL_DEBUG, __VA_ARGS__)

/* Emit the trace event NAME. FMT gives its detail, which may be empty. */
void trace_event(const char *name, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

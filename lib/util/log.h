/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Log messages and trace events. Both go to sinks that main() installs, or are discarded.
 *
 * A trace event is a named point in an action. The events form the timeline of a migration, and
 * test builds can inject faults at them. Documents and tests refer to their names.
 */
#pragma once

#include "lib/util/error.h"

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

/*
 * For a step whose failure is only worth a warning: call FN with the given arguments and an error
 * of its own, and log that error if the result is negative. Evaluates to the result.
 */
#define call_or_warn(fn, ...) \
	({ \
		struct ferry_error warning_ = FERRY_ERROR_INIT; \
		log_failure((fn)(__VA_ARGS__, &warning_), &warning_); \
	})

/* Return RESULT, after logging ERR as a warning if it is negative. */
int log_failure(int result, const struct ferry_error *err);

/* Emit the trace event NAME. FMT gives its detail, which may be empty. */
void trace_event(const char *name, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

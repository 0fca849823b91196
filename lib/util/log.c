/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Dispatch of log messages and trace events. */
#include "lib/util/log.h"

#include <stdarg.h>
#include <stdio.h>

static struct {
	log_sink_fn log;
	void *log_arg;
	trace_sink_fn trace;
	void *trace_arg;
} sinks;

void log_set_sink(log_sink_fn fn, void *arg)
{
	sinks.log = fn;
	sinks.log_arg = arg;
}

void trace_set_sink(trace_sink_fn fn, void *arg)
{
	sinks.trace = fn;
	sinks.trace_arg = arg;
}

void log_msg(enum log_level level, const char *fmt, ...)
{
	char line[1024];
	va_list ap;

	if (!sinks.log)
		return;
	va_start(ap, fmt);
	vsnprintf(line, sizeof line, fmt, ap);
	va_end(ap);
	sinks.log(sinks.log_arg, level, line);
}

int log_failure(int result, const struct ferry_error *err)
{
	if (result < 0)
		log_warning("%s", err->text);
	return result;
}

void trace_event(const char *name, const char *fmt, ...)
{
	/* This is large because ferry status takes the reason of a failed migration from it. */
	char detail[1024];
	va_list ap;

	if (!sinks.trace)
		return;
	va_start(ap, fmt);
	vsnprintf(detail, sizeof detail, fmt, ap);
	va_end(ap);
	sinks.trace(sinks.trace_arg, name, detail);
}

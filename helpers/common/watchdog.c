/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The watchdog, the trace sink, and fault injection at trace events. */
#include "helpers/common/watchdog.h"

#include <glib.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "lib/alert/note.h"
#include "lib/util/io.h"
#include "lib/util/log.h"

/*
 * Read by the signal handler, so it must be consistent at all times: an event's name is written to
 * the unused buffer before "current" is switched.
 */
static struct {
	struct trace trace;
	int64_t timeout_ms;
	struct watchdog_exit how;
	char event[2][64];
	volatile sig_atomic_t current;
	pid_t pid; /* of the main process */
	timer_t timer;
	bool armed;
} watchdog;

/* Everything from here to on_timeout() must be async-signal-safe. */

struct line {
	char text[512];
	size_t len;
};

static void append(struct line *line, const char *s)
{
	while (*s && line->len < sizeof line->text)
		line->text[line->len++] = *s++;
}

static void append_number(struct line *line, int64_t n)
{
	char digits[24];
	char *p = digits + sizeof digits - 1;

	*p = '\0';
	do
		*--p = (char)('0' + n % 10);
	while ((n /= 10) > 0);
	append(line, p);
}

static void append_reason(struct line *line)
{
	const char *event = watchdog.event[watchdog.current];

	append(line, watchdog.trace.program);
	append(line, " ");
	append(line, watchdog.trace.verb);
	append(line, ": no answer within ");
	if (watchdog.timeout_ms < 10000) {
		append_number(line, watchdog.timeout_ms);
		append(line, " ms");
	} else {
		append_number(line, watchdog.timeout_ms / 1000);
		append(line, " s");
	}
	if (*event) {
		append(line, " (last trace event: ");
		append(line, event);
		append(line, ")");
	}
	append(line, "; see " TRACE_DIR);
}

static void on_timeout(int sig)
{
	struct line line = { "", 0 };

	if (watchdog.how.json) {
		append(&line, "{\"code\":");
		append_number(&line, watchdog.how.code);
		if (watchdog.how.is_plugin)
			append(&line, ",\"status\":\"unknown\"");
		append(&line, ",\"reason\":\"");
		append_reason(&line);
		append(&line, "\"}\n");
	} else if (watchdog.how.is_plugin) {
		append(&line, "UNKNOWN: ");
		append_reason(&line);
		append(&line, "\n");
	}
	(void)io_write_all(STDOUT_FILENO, line.text, line.len);
	line.len = 0;
	append(&line, watchdog.how.prefix);
	append_reason(&line);
	append(&line, "\n");
	(void)io_write_all(STDERR_FILENO, line.text, line.len);
	_exit(watchdog.how.code);
}

static void arm(int64_t timeout_ms)
{
	struct sigaction sa = { .sa_handler = on_timeout };
	struct sigevent ev = { .sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGALRM };
	struct itimerspec when = {
		.it_value = { timeout_ms / 1000, (timeout_ms % 1000) * 1000000 },
	};
	sigset_t set;

	sigemptyset(&sa.sa_mask);
	sigaction(SIGALRM, &sa, NULL);
	sigemptyset(&set);
	sigaddset(&set, SIGALRM);
	sigprocmask(SIG_UNBLOCK, &set, NULL);
	if (timer_create(CLOCK_MONOTONIC, &ev, &watchdog.timer) == 0 &&
	    timer_settime(watchdog.timer, 0, &when, NULL) == 0)
		watchdog.armed = true;
	else
		log_warning("no watchdog: timer_create: %m");
}

void watchdog_disarm(void)
{
	const struct itimerspec never = { { 0, 0 }, { 0, 0 } };

	if (!watchdog.armed)
		return;
	watchdog.armed = false;
	/* Fails harmlessly in a forked child, which has no timer. */
	timer_settime(watchdog.timer, 0, &never, NULL);
}

#ifdef FERRY_FAULT_INJECTION
/*
 * Tests write "kill", "hang" or "stop" (until SIGCONT) to /run/ferry/test/PROGRAM.EVENT. The file
 * is removed first, so the fault fires once and Pacemaker's retry succeeds.
 */
static void inject_fault(const char *program, const char *name)
{
	g_autofree char *path = g_strdup_printf("/run/ferry/test/%s.%s", program, name);
	g_autofree char *fault = NULL;

	if (io_read_file(path, 64, &fault, NULL) < 0)
		return;
	unlink(path);
	/* A stop works in a child process; kill its parent too. */
	if (g_str_has_prefix(fault, "kill") && strcmp(watchdog.trace.verb, "stop") == 0)
		kill(watchdog.pid, SIGKILL);
	if (g_str_has_prefix(fault, "kill"))
		kill(getpid(), SIGKILL);
	if (g_str_has_prefix(fault, "stop"))
		raise(SIGSTOP);
	while (g_str_has_prefix(fault, "hang"))
		pause();
}
#endif

static void on_trace_event(void *arg, const char *name, const char *detail)
{
	int unused = !watchdog.current;

	snprintf(watchdog.event[unused], sizeof watchdog.event[unused], "%s", name);
	watchdog.current = unused;
	trace_append(&watchdog.trace, name, detail);
	alert_note_event(name, detail);
#ifdef FERRY_FAULT_INJECTION
	inject_fault(watchdog.trace.program, name);
#endif
}

void watchdog_start(const struct trace *trace, int64_t timeout_ms, const struct watchdog_exit *how)
{
	watchdog.how = *how;
	watchdog.trace = *trace;
	watchdog.timeout_ms = timeout_ms;
	watchdog.pid = getpid();
	trace_set_sink(on_trace_event, NULL);
	arm(timeout_ms);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The progress display, and Ctrl-C. */
#include "helpers/ferry/progress.h"

#include <stdio.h>
#include <unistd.h>

#include "lib/util/units.h"

static volatile sig_atomic_t *interrupted;

void progress_append_rate(GString *text, double rate, double seconds)
{
	const unsigned int left = (unsigned int)MIN(seconds, 1e9);

	g_string_append_printf(text, ", %.1f MiB/s, %u:%02u left", rate / MIB, left / 60,
			       left % 60);
}

void progress_show(const char *subject, const char *text)
{
	fprintf(stderr, isatty(STDERR_FILENO) ? "\033[K  %s: %s\r" : "  %s: %s\n", subject, text);
}

void progress_end(void)
{
	if (isatty(STDERR_FILENO))
		fputs("\033[K", stderr);
}

static void on_interrupt(int sig)
{
	*interrupted = 1;
}

void progress_catch_signals(volatile sig_atomic_t *flag)
{
	const struct sigaction once = { .sa_handler = on_interrupt,
					.sa_flags = (int)(SA_RESTART | SA_RESETHAND) };

	interrupted = flag;
	sigaction(SIGINT, &once, NULL);
	signal(SIGHUP, SIG_IGN);
}

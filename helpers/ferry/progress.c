/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The progress display, and Ctrl-C. */
#include "helpers/ferry/progress.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/admin/status/state.h"
#include "lib/util/units.h"

#define BAR_WIDTH 20
#define TERMINAL_INTERVAL_MS 500

static volatile sig_atomic_t *interrupted;

void progress_append_rate(GString *text, double rate, double seconds)
{
	const unsigned int left = (unsigned int)MIN(seconds, 1e9);

	g_string_append_printf(text, ", %.1f MiB/s, %u:%02u left", rate / MIB, left / 60,
			       left % 60);
}

/* Nothing tells how many iterations will follow the first, so this gives no estimate. */
static char *format_iteration(const struct guest_state *state)
{
	GString *text = g_string_new(NULL);

	g_string_printf(text, "iteration %u, %.1f MiB dirty", state->iteration,
			(double)state->remaining / MIB);
	if (state->rate > 0)
		g_string_append_printf(text, ", %.1f MiB/s", (double)state->rate / MIB);
	if (state->throttle > 0)
		g_string_append_printf(text, ", throttled by %u%%", state->throttle);
	return g_string_free(text, FALSE);
}

static char *format_bar(const struct guest_state *state)
{
	const int percent = state_percent(state), filled = percent * BAR_WIDTH / 100;
	GString *text = g_string_new("[");

	for (int i = 0; i < BAR_WIDTH; i++)
		g_string_append_c(text, i < filled ? '#' : '.');
	g_string_append_printf(text, "] %d%% of %.0f MiB", percent, (double)state->total / MIB);
	if (state->rate > 0)
		progress_append_rate(text, (double)state->rate,
				     (double)state->remaining / (double)state->rate);
	return g_string_free(text, FALSE);
}

char *progress_format_precopy(const struct guest_state *state)
{
	if (state->iteration > 1)
		return format_iteration(state);
	return format_bar(state);
}

const char *progress_get_phase(const struct guest_state *state, const char *target)
{
	const bool arrived = strcmp(state->node, target) == 0;

	if (state->total > 0)
		return "pre-copy";
	if (arrived && state->state == STATE_RUNNING)
		return "running on the target; waiting for Pacemaker";
	if (state->state == STATE_RUNNING || state->state == STATE_PAUSED)
		return "waiting for Pacemaker";
	if (arrived)
		return "starting on the target";
	return state->state == STATE_MIGRATING ? "migrating" : "stopping on the source";
}

void progress_show(const char *subject, const char *text)
{
	fprintf(stderr, isatty(STDERR_FILENO) ? "\033[K  %s: %s\r" : "  %s: %s\n", subject, text);
}

void progress_show_bytes(void *arg, const char *subject, uint64_t done, uint64_t total)
{
	static int64_t last_ms;
	static uint64_t last_done;
	const int64_t elapsed_ms = now_ms() - last_ms;
	g_autoptr(GString) text = g_string_new(NULL);

	if (last_ms && done > last_done) {
		const double rate = (double)(done - last_done) * 1000 / (double)MAX(elapsed_ms, 1);

		if (elapsed_ms <
		    (isatty(STDERR_FILENO) ? TERMINAL_INTERVAL_MS : PROGRESS_LOG_INTERVAL_MS))
			return;
		g_string_printf(text, "%.0f of %.0f MiB", (double)done / MIB, (double)total / MIB);
		progress_append_rate(text, rate, (double)(total - MIN(done, total)) / rate);
		progress_show(subject, text->str);
	}
	last_ms = now_ms();
	last_done = done;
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

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads the progress of a growing file from standard input. */
#include "helpers/xfer/follow.h"

#include <errno.h>
#include <glib.h>
#include <string.h>
#include <unistd.h>

#include "lib/transfer/frame.h"
#include "lib/util/log.h"

/* Returns false after the last line. */
static bool handle_line(struct source *source, const char *line)
{
	uint64_t readable = 0;

	if (strcmp(line, "end") == 0) {
		source_end(source, true);
		return false;
	}
	if (!g_ascii_string_to_unsigned(line, 10, 0, FRAME_SIZE_UNKNOWN - 1, &readable, NULL)) {
		log_warning("--follow: invalid input \"%.40s\"; expected a byte count or "
			    "\"end\" on each line",
			    line);
		source_end(source, false);
		return false;
	}
	source_grow(source, readable);
	return true;
}

/* This does not use stdio, because the thread may be cancelled while it reads. */
static void *follow_thread(void *arg)
{
	struct source *source = arg;
	char line[64];
	size_t len = 0;

	for (;;) {
		ssize_t n = TEMP_FAILURE_RETRY(read(STDIN_FILENO, line + len, 1));

		if (n <= 0 || (line[len] != '\n' && len + 1 == sizeof line)) {
			source_end(source, false);
			return NULL;
		}
		if (line[len] != '\n') {
			len++;
			continue;
		}
		line[len] = '\0';
		if (len > 0 && !handle_line(source, line))
			return NULL;
		len = 0;
	}
}

int follow_begin(struct source *source, pthread_t *ret_thread, struct ferry_error *err)
{
	int r = pthread_create(ret_thread, NULL, follow_thread, source);

	if (r != 0)
		return error_errno(err, r, "cannot create a thread for --follow");
	return 0;
}

void follow_end(pthread_t thread)
{
	pthread_cancel(thread);
	pthread_join(thread, NULL);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/xfer/follow.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "lib/util/log.h"
#include "lib/util/ocf.h"

/* False if no more lines are to be read. */
static bool on_line(struct source *s, const char *line)
{
	uint64_t ready = 0;

	if (strcmp(line, "end") == 0) {
		source_end(s, true);
		return false;
	}
	for (const char *p = line; *p; p++) {
		if (*p < '0' || *p > '9' || ready > UINT64_MAX / 10 - 1) {
			log_warning("standard input says \"%.40s\": with --follow it is a number "
				    "of bytes a line, and \"end\" at last",
				    line);
			source_end(s, false);
			return false;
		}
		ready = ready * 10 + (uint64_t)(*p - '0');
	}
	source_grow(s, ready);
	return true;
}

/* No stdio: the thread may be cancelled while it reads. */
static void *follow(void *arg)
{
	struct source *s = arg;
	char line[64];
	size_t len = 0;

	for (;;) {
		ssize_t n = read(STDIN_FILENO, line + len, 1);

		if (n < 0 && errno == EINTR)
			continue;
		if (n <= 0 || (line[len] != '\n' && len + 1 == sizeof line)) {
			source_end(s, false);
			return NULL;
		}
		if (line[len] != '\n') {
			len++;
			continue;
		}
		line[len] = '\0';
		if (len > 0 && !on_line(s, line))
			return NULL;
		len = 0;
	}
}

int follow_begin(struct source *s, pthread_t *ret_thread, struct ferry_error *err)
{
	int r = pthread_create(ret_thread, NULL, follow, s);

	return r == 0 ? 0
		      : error_set(err, OCF_ERR_GENERIC, r, "no thread to read standard input: %s",
				  strerror(r));
}

void follow_end(pthread_t thread)
{
	pthread_cancel(thread);
	pthread_join(thread, NULL);
}

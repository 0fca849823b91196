/* SPDX-License-Identifier: GPL-2.0-or-later */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"
#include "lib/util/run_priv.h"

#define LAST_MS 1000

struct run_feed {
	struct run_child child;
	int in; /* a socket, so that writing to a program that has gone is an error, not a signal */
	char name[64];
};

int run_feed_open(const char *const argv[], struct run_feed **ret_f, struct ferry_error *err)
{
	ferry_autoclose int ours = -1, theirs = -1;
	struct run_child child;
	struct run_feed *f;
	int pair[2], r;

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
		return error_set(err, OCF_ERR_GENERIC, errno, "no stdin for %s: %s", argv[0],
				 strerror(errno));
	ours = pair[0];
	theirs = pair[1];
	f = calloc(1, sizeof *f);
	r = f ? run_spawn(argv, NULL, theirs, true, &child, err)
	      : error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory to run %s", argv[0]);
	if (r < 0) {
		free(f);
		return r;
	}
	*f = (struct run_feed){ .child = child, .in = take_fd(&ours) };
	snprintf(f->name, sizeof f->name, "%s", argv[0]);
	*ret_f = f;
	return 0;
}

bool run_feed_send(struct run_feed *f, const char *line)
{
	size_t len = strlen(line);

	return send(f->in, line, len, MSG_NOSIGNAL | MSG_DONTWAIT) == (ssize_t)len;
}

static void close_in(struct run_feed *f)
{
	if (f->in >= 0)
		close(take_fd(&f->in));
}

void run_feed_last(struct run_feed *f, const char *line)
{
	struct ferry_deadline until = deadline_in(LAST_MS);
	struct pollfd p = { .fd = f->in, .events = POLLOUT };

	while (!run_feed_send(f, line) && errno == EAGAIN && !deadline_passed(until))
		poll(&p, 1, deadline_poll_ms(until));
	close_in(f);
}

int run_feed_end(struct run_feed *f, struct ferry_deadline deadline, struct run_result *ret_result,
		 struct ferry_error *err)
{
	int r;

	close_in(f);
	r = run_finish(&f->child, f->name, deadline, ret_result, err);
	free(f);
	return r;
}

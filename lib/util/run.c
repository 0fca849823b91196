/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Running external programs.
 *
 * g_spawn_*() is unsuitable: after ENOEXEC it passes the file to /bin/sh, so a drbdsetup that a
 * crash has left empty would report success. posix_spawn() cannot set PR_SET_PDEATHSIG.
 */
#include "lib/util/run.h"

#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"

#define ENV_MAX 64
#define STREAM_LINE_MAX 65536
#define FEED_LAST_TIMEOUT_MS 1000
#define CAPTURE (-2) /* instead of a descriptor for stdout or stderr */

struct child {
	pid_t pid;
	int pidfd; /* -1 once the child is reaped */
	int stdout_fd; /* non-blocking */
	int stderr_fd; /* non-blocking; -1 if discarded */
	size_t stdout_max; /* in bytes */
};

#define CHILD_INIT { -1, -1, -1, -1, RUN_OUTPUT_MAX }

struct run_stream {
	struct child child;
	size_t begin, end; /* the part of buf that has not been returned yet */
	char buf[STREAM_LINE_MAX + 1];
};

struct run_feed {
	struct child child;
	int stdin_fd; /* a socket, for MSG_NOSIGNAL */
	char name[64];
};

struct run_process {
	struct child child;
};

static void child_clear(struct child *child)
{
	if (child->pidfd >= 0)
		proc_kill(child->pid, child->pidfd, true);
	cleanup_close(&child->pidfd);
	cleanup_close(&child->stdout_fd);
	cleanup_close(&child->stderr_fd);
}

static int find_program(const char *name, char *path, size_t size)
{
	g_auto(GStrv) dirs = g_strsplit(RUN_PATH, ":", 0);

	if (strchr(name, '/')) {
		if (g_strlcpy(path, name, size) >= size)
			return -ENAMETOOLONG;
		return access(path, X_OK) < 0 ? -errno : 0;
	}
	for (size_t i = 0; dirs[i]; i++) {
		if ((size_t)snprintf(path, size, "%s/%s", dirs[i], name) >= size)
			return -ENAMETOOLONG;
		if (access(path, X_OK) == 0)
			return 0;
	}
	return -ENOENT;
}

/*
 * Renumber *FD if it is 0, 1 or 2. Those may be free in this process, but the child overwrites
 * them. Returns false with errno set.
 */
static bool move_above_stdio(int *fd)
{
	if (*fd <= STDERR_FILENO) {
		ferry_autoclose int low = *fd;

		*fd = fcntl(low, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
	}
	return *fd >= 0;
}

/* Returns false with errno set. The caller closes both ends in either case. */
static bool open_pipe(int *read_end, int *write_end, int read_flags)
{
	int fds[2];

	if (pipe2(fds, O_CLOEXEC) < 0)
		return false;
	*read_end = fds[0];
	*write_end = fds[1];
	return move_above_stdio(read_end) && move_above_stdio(write_end) &&
	       fcntl(*read_end, F_SETFL, read_flags) == 0;
}

/* Runs between fork and exec; see signal-safety(7). In STDIO, -1 selects /dev/null. */
static bool child_setup(const int stdio[3], pid_t parent)
{
	const struct sigaction default_action = { .sa_handler = SIG_DFL };
	sigset_t empty;
	int null_fd;

	setpgid(0, 0);
	/* An orphan would race with the next action. */
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (getppid() != parent)
		_exit(127);

	for (int signum = 1; signum < NSIG; signum++)
		sigaction(signum, &default_action, NULL);
	sigemptyset(&empty);
	sigprocmask(SIG_SETMASK, &empty, NULL);

	null_fd = open("/dev/null", O_RDWR | O_CLOEXEC);
	if (null_fd < 0)
		return false;
	for (int fd = 0; fd <= STDERR_FILENO; fd++)
		if (dup2(stdio[fd] >= 0 ? stdio[fd] : null_fd, fd) < 0)
			return false;
	/* Libraries may have opened descriptors without O_CLOEXEC. */
	close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC);
	return true;
}

static int fork_exec(const char *path, const char *const argv[], const char *const env[],
		     const int stdio[3], struct child *ret_child)
{
	ferry_autoclose int out_read = -1, out_write = -1, err_read = -1, err_write = -1;
	ferry_autoclose int errno_read = -1, errno_write = -1, pidfd = -1;
	const pid_t parent = getpid();
	int errnum;
	pid_t pid;

	if ((stdio[1] == CAPTURE && !open_pipe(&out_read, &out_write, O_NONBLOCK)) ||
	    (stdio[2] == CAPTURE && !open_pipe(&err_read, &err_write, O_NONBLOCK)) ||
	    !open_pipe(&errno_read, &errno_write, 0))
		return -errno;

	pid = fork();
	if (pid < 0)
		return -errno;
	if (pid == 0) {
		const int fds[] = { stdio[0], stdio[1] == CAPTURE ? out_write : stdio[1],
				    stdio[2] == CAPTURE ? err_write : stdio[2] };

		if (child_setup(fds, parent))
			execve(path, (char *const *)argv, (char *const *)env);
		errnum = errno;
		_exit(write(errno_write, &errnum, sizeof errnum) < 0 ? 126 : 127);
	}
	setpgid(pid, pid); /* the child may not have done it yet */
	cleanup_close(&errno_write);

	pidfd = proc_open(pid);
	if (pidfd < 0)
		errnum = -pidfd;
	else if (TEMP_FAILURE_RETRY(read(errno_read, &errnum, sizeof errnum)) != sizeof errnum)
		errnum = 0; /* the exec has closed the pipe */
	if (errnum) {
		kill(-pid, SIGKILL);
		TEMP_FAILURE_RETRY(waitpid(pid, NULL, 0));
		return -errnum;
	}
	*ret_child = (struct child){ pid, take_fd(&pidfd), take_fd(&out_read), take_fd(&err_read),
				     RUN_OUTPUT_MAX };
	return 0;
}

static int child_spawn(const char *const argv[], const char *const extra_env[], const int stdio[3],
		       struct child *ret_child, struct ferry_error *err)
{
	const char *env[ENV_MAX] = { ("PATH=" RUN_PATH), "LC_ALL=C", "HOME=/" };
	char path[PATH_MAX];
	int r;

	for (; extra_env && *extra_env; extra_env++) {
		const size_t i =
			g_str_has_prefix(*extra_env, "PATH=") ? 0 : g_strv_length((char **)env);

		if (i == ENV_MAX - 1)
			return error_fail(err, E2BIG, "%s: too many environment variables",
					  argv[0]);
		env[i] = *extra_env;
	}
	r = find_program(argv[0], path, sizeof path);
	if (r == -EACCES)
		return error_set(err, OCF_ERR_INSTALLED, EACCES,
				 "the user %s may not execute %s; see its mode, and that of its "
				 "directories",
				 g_get_user_name(), argv[0]);
	if (r < 0)
		return error_set(err, OCF_ERR_INSTALLED, -r, "%s is not installed: %s", argv[0],
				 strerror(-r));
	r = fork_exec(path, argv, env, stdio, ret_child);
	if (r < 0)
		return error_errno(err, -r, "cannot run %s", path);
	return 0;
}

/*
 * Append what the pipe FD has to OUTPUT, and discard what exceeds MAX bytes in all. Returns 1 if
 * the pipe is still open, 0 at end of file, or -errno.
 */
static int output_read(GString *output, size_t max, int fd)
{
	for (;;) {
		char chunk[4096];
		ssize_t n = TEMP_FAILURE_RETRY(read(fd, chunk, sizeof chunk));

		if (n < 0)
			return errno == EAGAIN ? 1 : -errno;
		if (n == 0)
			return 0;
		g_string_append_len(output, chunk, MIN(n, (ssize_t)(max - output->len)));
	}
}

static void output_join_lines(const GString *output, char *buf, size_t size)
{
	size_t n = 0, len = output->len;

	while (len > 0 && g_ascii_isspace(output->str[len - 1]))
		len--;
	for (size_t i = 0; i < len && n + 3 < size; i++) {
		const unsigned char c = (unsigned char)output->str[i];

		if (c == '\n')
			buf[n++] = ';';
		buf[n++] = c < ' ' ? ' ' : (char)c;
	}
	buf[n] = '\0';
}

/* Read until the child exits, not until end of file: a daemon may have inherited the pipes. */
static int child_wait(const struct child *child, struct ferry_deadline deadline, GString *out,
		      GString *errors, int *ret_status)
{
	struct pollfd fds[] = {
		{ .fd = child->stdout_fd, .events = POLLIN },
		{ .fd = child->stderr_fd, .events = POLLIN },
		{ .fd = child->pidfd, .events = POLLIN },
	};
	GString *outputs[] = { out, errors };
	/* One more byte of stdout reveals that it is too long. stderr is just cut off. */
	const size_t limits[] = { child->stdout_max + 1, RUN_OUTPUT_MAX };
	bool exited = false;

	while (!exited) {
		if (poll(fds, G_N_ELEMENTS(fds), deadline_poll_ms(deadline)) < 0 && errno != EINTR)
			return -errno;
		exited = fds[2].revents != 0;
		for (size_t i = 0; i < G_N_ELEMENTS(outputs); i++) {
			int r;

			if (fds[i].fd < 0 || (!fds[i].revents && !exited))
				continue;
			r = output_read(outputs[i], limits[i], fds[i].fd);
			if (r < 0)
				return r;
			if (r == 0)
				fds[i].fd = -1;
		}
		if (out->len > child->stdout_max)
			return -EMSGSIZE;
		if (!exited && deadline_passed(deadline))
			return -ETIMEDOUT;
	}
	return proc_reap(child->pid, child->pidfd, deadline_never(), ret_status);
}

/*
 * Mask DRBD's shared secret in TEXT. drbdadm quotes a drbdsetup command that has failed, and the
 * message may end up in the CIB.
 */
static void hide_secrets(char *text)
{
	static const char option[] = "--shared-secret=";

	while ((text = strstr(text, option))) {
		text += strlen(option);
		memset(text, '*', strcspn(text, " \n"));
	}
}

static int child_finish(struct child *child, const char *name, struct ferry_deadline deadline,
			struct run_result *ret_result, struct ferry_error *err)
{
	g_autoptr(GString) out = g_string_new(NULL);
	g_autoptr(GString) errors = g_string_new(NULL);
	int status = 0, r = child_wait(child, deadline, out, errors, &status);

	if (r == -ETIMEDOUT)
		return error_fail(err, -r, "%s did not finish in time and was killed", name);
	if (r == -EMSGSIZE)
		return error_fail(err, -r, "%s printed more than %zu bytes", name,
				  child->stdout_max);
	if (r < 0)
		return error_errno(err, -r, "cannot read from %s", name);

	cleanup_close(&child->pidfd); /* the PID may be reused now, and must not be killed */
	ret_result->status = WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
	ret_result->out_len = out->len;
	ret_result->out = g_string_free(take_ptr(out), FALSE);
	hide_secrets(errors->str);
	output_join_lines(errors, ret_result->err, sizeof ret_result->err);
	ret_result->err_lines = g_string_free(take_ptr(errors), FALSE);
	return 0;
}

int run(const char *const argv[], const char *const extra_env[], struct ferry_deadline deadline,
	struct run_result *ret_result, struct ferry_error *err)
{
	ferry_cleanup(child_clear) struct child child = CHILD_INIT;
	int r = child_spawn(argv, extra_env, (const int[]){ -1, CAPTURE, CAPTURE }, &child, err);

	if (r < 0)
		return r;
	return child_finish(&child, argv[0], deadline, ret_result, err);
}

int run_with_input(const char *const argv[], const char *input, struct ferry_deadline deadline,
		   struct run_result *ret_result, struct ferry_error *err)
{
	ferry_cleanup(child_clear) struct child child = CHILD_INIT;
	ferry_autoclose int fd = memfd_create("stdin", MFD_CLOEXEC);
	int r;

	if (fd < 0 || !move_above_stdio(&fd))
		r = -errno;
	else
		r = io_pwrite_all(fd, input, strlen(input), 0);
	if (r < 0)
		return error_errno(err, -r, "%s: cannot create stdin", argv[0]);
	r = child_spawn(argv, NULL, (const int[]){ fd, CAPTURE, CAPTURE }, &child, err);
	if (r < 0)
		return r;
	child.stdout_max = RUN_REPLY_MAX;
	return child_finish(&child, argv[0], deadline, ret_result, err);
}

int run_with_stdio(const char *const argv[], const char *const extra_env[], const int stdio[3],
		   struct ferry_deadline deadline, struct ferry_error *err)
{
	ferry_cleanup(child_clear) struct child child = CHILD_INIT;
	ferry_cleanup(run_result_clear) struct run_result result = { 0 };
	int r = child_spawn(argv, extra_env, stdio, &child, err);

	if (r < 0)
		return r;
	r = child_finish(&child, argv[0], deadline, &result, err);
	return r < 0 ? r : result.status;
}

bool run_is_installed(const char *program)
{
	char path[PATH_MAX];

	return find_program(program, path, sizeof path) == 0;
}

int run_checked_env(const char *const argv[], const char *const env[],
		    struct ferry_deadline deadline, char **ret_out, struct ferry_error *err)
{
	ferry_cleanup(run_result_clear) struct run_result result = { 0 };
	int r = run(argv, env, deadline, &result, err);

	if (r < 0)
		return r;
	if (result.status != 0)
		return error_fail(err, EIO, "%s %s failed (%d): %s", argv[0],
				  argv[1] ? argv[1] : "", result.status, result.err);
	if (ret_out)
		*ret_out = take_ptr(result.out);
	return 0;
}

int run_checked(const char *const argv[], struct ferry_deadline deadline, char **ret_out,
		struct ferry_error *err)
{
	return run_checked_env(argv, NULL, deadline, ret_out, err);
}

void run_add_arguments(GStrvBuilder *builder, const char *const arguments[])
{
	for (; *arguments; arguments++)
		g_strv_builder_add(builder, *arguments);
}

void run_result_clear(struct run_result *result)
{
	g_free(result->out);
	g_free(result->err_lines);
	*result = (struct run_result){ 0 };
}

int run_stream_open(const char *const argv[], struct run_stream **ret_stream,
		    struct ferry_error *err)
{
	ferry_autofree struct run_stream *stream = g_new0(struct run_stream, 1);
	int r = child_spawn(argv, NULL, (const int[]){ -1, CAPTURE, -1 }, &stream->child, err);

	if (r < 0)
		return r;
	*ret_stream = take_ptr(stream);
	return 0;
}

static int stream_take_line(struct run_stream *stream, char *line_end, const char **ret_line,
			    size_t *ret_len)
{
	*line_end = '\0';
	*ret_line = stream->buf + stream->begin;
	*ret_len = (size_t)(line_end - *ret_line);
	stream->begin = MIN(stream->begin + *ret_len + 1, stream->end);
	return 1;
}

int run_stream_line(struct run_stream *stream, struct ferry_deadline deadline,
		    const char **ret_line, size_t *ret_len)
{
	struct pollfd pfd = { .fd = stream->child.stdout_fd, .events = POLLIN };
	char *const buf = stream->buf;
	size_t searched = stream->begin;

	for (;;) {
		char *newline = memchr(buf + searched, '\n', stream->end - searched);
		ssize_t n;

		if (newline)
			return stream_take_line(stream, newline, ret_line, ret_len);
		memmove(buf, buf + stream->begin, stream->end - stream->begin);
		stream->end -= stream->begin;
		stream->begin = 0;
		searched = stream->end;
		if (stream->end == STREAM_LINE_MAX)
			return -EMSGSIZE;

		n = read(pfd.fd, buf + stream->end, STREAM_LINE_MAX - stream->end);
		if (n > 0) {
			stream->end += (size_t)n;
			continue;
		}
		if (n == 0 && stream->end == 0)
			return 0;
		if (n == 0) /* the last line is unterminated */
			return stream_take_line(stream, buf + stream->end, ret_line, ret_len);
		if (errno == EINTR)
			continue;
		if (errno != EAGAIN)
			return -errno;
		if (deadline_passed(deadline))
			return -ETIMEDOUT;
		if (poll(&pfd, 1, deadline_poll_ms(deadline)) < 0 && errno != EINTR)
			return -errno;
	}
}

void run_stream_close(struct run_stream *stream)
{
	if (!stream)
		return;
	child_clear(&stream->child);
	g_free(stream);
}

int run_feed_open(const char *const argv[], struct run_feed **ret_feed, struct ferry_error *err)
{
	ferry_autofree struct run_feed *feed = g_new0(struct run_feed, 1);
	ferry_autoclose int parent_end = -1, child_end = -1;
	int fds[2], r;

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) < 0)
		return error_errno(err, errno, "%s: cannot create stdin", argv[0]);
	parent_end = fds[0];
	child_end = fds[1];
	r = child_spawn(argv, NULL, (const int[]){ child_end, CAPTURE, CAPTURE }, &feed->child,
			err);
	if (r < 0)
		return r;

	feed->stdin_fd = take_fd(&parent_end);
	g_strlcpy(feed->name, argv[0], sizeof feed->name);
	*ret_feed = take_ptr(feed);
	return 0;
}

bool run_feed_send(struct run_feed *feed, const char *line)
{
	const size_t len = strlen(line);

	return send(feed->stdin_fd, line, len, MSG_NOSIGNAL | MSG_DONTWAIT) == (ssize_t)len;
}

void run_feed_last(struct run_feed *feed, const char *line)
{
	const struct ferry_deadline deadline = deadline_in(FEED_LAST_TIMEOUT_MS);
	struct pollfd pfd = { .fd = feed->stdin_fd, .events = POLLOUT };

	while (!run_feed_send(feed, line) && errno == EAGAIN && !deadline_passed(deadline))
		poll(&pfd, 1, deadline_poll_ms(deadline));
	cleanup_close(&feed->stdin_fd);
}

int run_feed_end(struct run_feed *feed, struct ferry_deadline deadline,
		 struct run_result *ret_result, struct ferry_error *err)
{
	int r;

	cleanup_close(&feed->stdin_fd);
	r = child_finish(&feed->child, feed->name, deadline, ret_result, err);
	child_clear(&feed->child);
	g_free(feed);
	return r;
}

int run_process_start(const char *const argv[], const int stdio[3],
		      struct run_process **ret_process, struct ferry_error *err)
{
	ferry_autofree struct run_process *process = g_new0(struct run_process, 1);
	int r = child_spawn(argv, NULL, stdio, &process->child, err);

	if (r < 0)
		return r;
	*ret_process = take_ptr(process);
	return 0;
}

int run_process_end(struct run_process *process, struct ferry_deadline deadline)
{
	ferry_cleanup(run_result_clear) struct run_result result = { 0 };
	int r = child_finish(&process->child, "", deadline, &result, NULL);

	child_clear(&process->child);
	g_free(process);
	return r < 0 ? r : result.status;
}

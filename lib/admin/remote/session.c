/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lines of JSON over ssh's stdin and stdout. An empty line is a heartbeat. */
#include "lib/admin/remote/session.h"

#include <errno.h>
#include <glib.h>
#include <poll.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>

#include "lib/admin/remote/call_priv.h"
#include "lib/util/ids.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"

#define HEARTBEAT_US G_TIME_SPAN_SECOND
#define EXIT_TIMEOUT_MS 2000
#define READ_SIZE 65536

struct session {
	int in, out;
	GString *input;
	int64_t heard_ms;

	GThread *heart;
	GMutex mutex; /* for OUT and CLOSING */
	GCond closed;
	bool closing;

	/* Only at the calling end */
	char host[NAME_SIZE];
	struct run_process *ssh;
	int log_fd; /* ssh's stderr */
	off_t log_read;
	GHashTable *relayed; /* the lines of that log so far */
};

/* An end that is too busy to read needs no more heartbeats, and they must not block a message. */
static int send_heartbeat(int fd)
{
	struct pollfd room = { .fd = fd, .events = POLLOUT };

	return poll(&room, 1, 0) > 0 ? io_write_all(fd, "\n", 1) : 0;
}

static void *beat(void *arg)
{
	struct session *session = arg;

	g_mutex_lock(&session->mutex);
	while (!session->closing && send_heartbeat(session->out) == 0)
		g_cond_wait_until(&session->closed, &session->mutex,
				  g_get_monotonic_time() + HEARTBEAT_US);
	g_mutex_unlock(&session->mutex);
	return NULL;
}

static struct session *session_new(int in, int out)
{
	struct session *session = g_new0(struct session, 1);

	*session = (struct session){ .in = in,
				     .out = out,
				     .input = g_string_new(NULL),
				     .heard_ms = now_ms(),
				     .log_fd = -1 };
	g_mutex_init(&session->mutex);
	g_cond_init(&session->closed);
	session->heart = g_thread_new("heartbeat", beat, session);
	return session;
}

int session_accept(struct session **ret_session, struct ferry_error *err)
{
	if (isatty(STDIN_FILENO))
		return error_set(err, OCF_ERR_ARGS, ENOTTY, "this verb is only for ferry itself");
	*ret_session = session_new(STDIN_FILENO, STDOUT_FILENO);
	return 0;
}

static char **make_command(const char *host, const char *verb, const char *const *sockets)
{
	g_autoptr(GPtrArray) options = g_ptr_array_new_with_free_func(g_free);

	if (!host)
		return g_strdupv((char **)ARGV((FERRY_SBINDIR "/ferry"), verb));
	/* A multiplexed connection would outlive the session, and keep forwarding the sockets. */
	g_ptr_array_add(options, g_strdup("-oControlPath=none"));
	g_ptr_array_add(options, g_strdup("-oExitOnForwardFailure=yes"));
	for (; *sockets; sockets++)
		g_ptr_array_add(options, g_strdup_printf("-L%s:%s", *sockets, *sockets));
	g_ptr_array_add(options, NULL);
	return node_ssh_command(host, (const char *const *)options->pdata, verb);
}

int session_open(const char *host, const char *verb, const char *const *sockets,
		 struct session **ret_session, struct ferry_error *err)
{
	g_auto(GStrv) argv = make_command(host, verb, sockets);
	ferry_autoclose int log_fd = memfd_create("stderr", MFD_CLOEXEC), own = -1, other = -1;
	struct run_process *ssh;
	int fds[2], r;

	if (host && !name_valid(host))
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL, "not a valid host name");
	if (log_fd < 0 || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) < 0)
		return error_errno(err, errno, "cannot run ssh");
	own = fds[0];
	other = fds[1];
	r = run_process_start((const char *const *)argv, (int[]){ other, other, log_fd }, &ssh,
			      err);
	if (r < 0)
		return r;
	*ret_session = session_new(own, own);
	take_fd(&own);
	(*ret_session)->ssh = ssh;
	(*ret_session)->log_fd = take_fd(&log_fd);
	(*ret_session)->relayed = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
	g_strlcpy((*ret_session)->host, host ? host : g_get_host_name(), NAME_SIZE);
	return 0;
}

void session_close(struct session **session_ptr)
{
	struct session *session = take_ptr(*session_ptr);

	if (!session)
		return;
	/* End ssh before taking the mutex: the heartbeat thread may be blocked in a write. */
	if (session->ssh)
		run_process_end(session->ssh, deadline_in(0));
	g_mutex_lock(&session->mutex);
	session->closing = true;
	g_cond_signal(&session->closed);
	g_mutex_unlock(&session->mutex);
	g_thread_join(session->heart);
	if (session->host[0]) {
		close(session->in);
		close(session->log_fd);
		g_hash_table_unref(session->relayed);
	}
	g_mutex_clear(&session->mutex);
	g_cond_clear(&session->closed);
	g_string_free(session->input, TRUE);
	g_free(session);
}

static void send_answer(struct session *session, int r, struct json_object *message,
			const struct ferry_error *err)
{
	g_autofree char *text = node_format_answer(r, message, err);
	g_autofree char *line = g_strconcat(text, "\n", NULL);

	g_mutex_lock(&session->mutex);
	(void)io_write_all(session->out, line, strlen(line));
	g_mutex_unlock(&session->mutex);
}

void session_send(struct session *session, struct json_object *message)
{
	send_answer(session, 0, message, NULL);
}

void session_send_error(struct session *session, int r, const struct ferry_error *err)
{
	send_answer(session, r, json_object_new_object(), err);
}

/* What ssh has printed since the last call. The caller frees it. */
static char *read_log(struct session *session)
{
	char *text = g_malloc(READ_SIZE + 1);
	const ssize_t n = io_pread_upto(session->log_fd, text, READ_SIZE, session->log_read);

	text[MAX(n, 0)] = '\0';
	session->log_read += MAX(n, 0);
	return g_strstrip(text);
}

/* The other end repeats its checks, and so their warnings. */
static void relay_new_lines(struct session *session, const char *log)
{
	g_auto(GStrv) lines = g_strsplit(log, "\n", 0);

	for (char **line = lines; *line; line++)
		if (g_hash_table_add(session->relayed, g_strdup(*line)))
			node_relay_log(session->host, *line);
}

/*
 * Take the next complete message from the input buffer. Returns 1, 0 if there is none, or -errno.
 * Lines that are not JSON, such as heartbeats or a greeting from root's shell, are skipped.
 */
static int take_message(struct session *session, struct json_object **ret_message,
			struct ferry_error *err)
{
	GString *input = session->input;
	const char *end;

	while ((end = memchr(input->str, '\n', input->len))) {
		const size_t len = (size_t)(end - input->str);
		json_auto struct json_object *answer = json_read_object(input->str, len, NULL);
		int r;

		g_string_erase(input, 0, (gssize)len + 1);
		if (!answer)
			continue;
		if (session->ssh) {
			g_autofree char *log = read_log(session);

			relay_new_lines(session, log);
		}
		r = node_read_answer(answer, ret_message, err);
		return r < 0 ? r : 1;
	}
	if (input->len > NODE_REQUEST_MAX)
		return error_fail(err, EMSGSIZE, "a message is too long");
	return 0;
}

/* Explain why the connection was closed. Always returns -errno. */
static int report_end(struct session *session, struct ferry_error *err)
{
	g_autofree char *log = NULL;
	int status;

	if (!session->ssh)
		return error_fail(err, ECONNRESET, "the connection has ended");
	status = run_process_end(take_ptr(session->ssh), deadline_in(EXIT_TIMEOUT_MS));
	log = read_log(session);
	return node_ssh_error(session->host, status, log, err);
}

/* Returns 1 if something was read, 0 if not, or -errno. */
static int read_input(struct session *session, int wake_fd, struct ferry_deadline deadline,
		      struct ferry_error *err)
{
	const int64_t patience = session->heard_ms + SESSION_SILENCE_MS - now_ms();
	struct pollfd fds[] = { { .fd = session->in, .events = POLLIN },
				{ .fd = wake_fd, .events = POLLIN } };
	char buf[READ_SIZE];
	ssize_t n;

	TEMP_FAILURE_RETRY(
		poll(fds, 2, deadline_poll_ms(deadline_min(deadline, MAX(patience, 0)))));
	if (!fds[0].revents && now_ms() - session->heard_ms >= SESSION_SILENCE_MS)
		return error_fail(err, ETIMEDOUT, "no heartbeat for %d seconds",
				  SESSION_SILENCE_MS / 1000);
	if (!fds[0].revents)
		return 0;
	n = TEMP_FAILURE_RETRY(read(session->in, buf, sizeof buf));
	if (n <= 0)
		return report_end(session, err);
	g_string_append_len(session->input, buf, n);
	session->heard_ms = now_ms();
	return 1;
}

int session_receive(struct session *session, int wake_fd, struct ferry_deadline deadline,
		    struct json_object **ret_message, struct ferry_error *err)
{
	g_autofree char *prefix = g_strconcat(session->host, ": ", NULL);
	int r;

	while ((r = take_message(session, ret_message, err)) == 0 &&
	       (r = read_input(session, wake_fd, deadline, err)) > 0)
		continue;
	if (r < 0 && session->host[0] && err && !g_str_has_prefix(err->text, prefix))
		error_context(err, "%s", session->host);
	return r;
}

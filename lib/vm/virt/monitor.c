/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A QMP monitor of Ferry's own. */
#include "lib/vm/virt/monitor.h"

#include <errno.h>
#include <glib.h>
#include <glob.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "lib/vm/virt/qemu_priv.h"
#include "lib/vm/virt/virt_priv.h"

/* This must be no longer than "monitor.sock", for which libvirt leaves room in the path. */
#define SOCKET_NAME "ferry.qmp"
#define MESSAGE_MAX (4 * 1024 * 1024)
#define DEPTH_MAX 1024 /* query-block nests every image of a backing chain */

struct monitor {
	int fd;
	GString *input;
	monitor_event_fn on_event;
	void *arg;
	int64_t last_id;
	int64_t unanswered; /* the ID of an in-band command, or 0 */
};

static struct json_object *parse_with_path(const char *text, const char *dir)
{
	g_autofree char *path = g_build_filename(dir, SOCKET_NAME, NULL);
	struct json_object *arguments = json_tokener_parse(text), *address = NULL;

	json_pointer_get(arguments, "/backend/data/addr/data", &address);
	json_add_string(address, "path", path);
	return arguments;
}

int monitor_add(struct virt_dom *dom, char ret_dir[MONITOR_DIR_SIZE], struct ferry_error *err)
{
	static const char chardev[] = "{'id':'qmp-ferry','backend':{'type':'socket','data':{"
				      "'addr':{'type':'unix','data':{}},"
				      "'server':true,'wait':false}}}";
	static const char object[] = "{'qom-type':'monitor-qmp','id':'qmp-ferry',"
				     "'chardev':'qmp-ferry'}";
	g_autofree char *pattern =
		g_strdup_printf(QEMU_LIB_DIR "/domain-%u-*", libvirt.virDomainGetID(dom->dom));
	ferry_cleanup(globfree) glob_t found = { 0 };
	g_autofree char *name = g_strdup(libvirt.virDomainGetName(dom->dom));
	int r;

	/*
	 * Find the domain's directory. libvirt shortens the name in it, and a crash of the node
	 * leaves old directories with the same ID behind, so take the longest match.
	 */
	ret_dir[0] = '\0';
	glob(pattern, GLOB_ONLYDIR, NULL, &found);
	for (size_t i = 0; i < found.gl_pathc; i++)
		if (g_str_has_prefix(name, found.gl_pathv[i] + strlen(pattern) - 1) &&
		    strlen(found.gl_pathv[i]) > strlen(ret_dir))
			g_strlcpy(ret_dir, found.gl_pathv[i], MONITOR_DIR_SIZE);
	if (!ret_dir[0])
		return error_fail(err, ENOENT, "libvirt has no directory %s", pattern);
	r = qmp_execute(dom, "chardev-add", parse_with_path(chardev, ret_dir), NULL, err);
	if (r < 0)
		return r;
	return qmp_execute(dom, "object-add", json_tokener_parse(object), NULL, err);
}

static struct json_object *parse(const char *text, size_t len)
{
	struct json_tokener *tokener = json_tokener_new_ex(DEPTH_MAX);
	struct json_object *obj = tokener ? json_tokener_parse_ex(tokener, text, (int)len) : NULL;

	g_clear_pointer(&tokener, json_tokener_free);
	return obj;
}

/* Get the next message. Events are delivered, and returned too. */
static int receive(struct monitor *monitor, struct ferry_deadline deadline,
		   struct json_object **ret_message)
{
	GString *input = monitor->input;
	const char *end;

	while (!(end = memchr(input->str, '\n', input->len))) {
		struct pollfd pfd = { .fd = monitor->fd, .events = POLLIN };
		char buf[16384];
		ssize_t n;

		if (input->len > MESSAGE_MAX)
			return -EPROTO;
		if (poll(&pfd, 1, deadline_poll_ms(deadline)) == 0)
			return -ETIMEDOUT;
		n = read(monitor->fd, buf, sizeof buf);
		if (n == 0 || (n < 0 && errno != EINTR && errno != EAGAIN))
			return -ECONNRESET;
		g_string_append_len(input, buf, MAX(n, 0));
	}
	*ret_message = parse(input->str, (size_t)(end - input->str));
	g_string_erase(input, 0, end - input->str + 1);
	if (!*ret_message) {
		monitor->unanswered = 0;
		return -EPROTO;
	}
	if (json_object_get_int64(json_object_object_get(*ret_message, "id")) ==
	    monitor->unanswered)
		monitor->unanswered = 0;
	if (json_get_string(*ret_message, "event")[0])
		monitor->on_event(monitor->arg, json_get_string(*ret_message, "event"),
				  json_object_object_get(*ret_message, "data"));
	return 0;
}

static int await_reply(struct monitor *monitor, int64_t id, struct ferry_deadline deadline,
		       struct json_object **ret_reply)
{
	for (;;) {
		json_auto struct json_object *message = NULL;
		int r = receive(monitor, deadline, &message);

		if (r < 0)
			return r;
		if (json_object_get_int64(json_object_object_get(message, "id")) == id) {
			*ret_reply = take_ptr(message);
			return 0;
		}
		if (deadline_passed(deadline))
			return -ETIMEDOUT;
	}
}

static int exchange(struct monitor *monitor, bool oob, const char *command, const char *arguments,
		    struct ferry_deadline deadline, struct json_object **ret_reply)
{
	const int64_t id = ++monitor->last_id;
	g_autofree char *text =
		g_strdup_printf("{'%s':'%s','arguments':{%s},'id':%" G_GINT64_FORMAT "}\n",
				oob ? "exec-oob" : "execute", command, arguments, id);
	const ssize_t len = (ssize_t)strlen(text);

	/*
	 * Keep at most one in-band command pending. If its queue filled up, QEMU would no longer
	 * read out-of-band commands.
	 */
	if (!oob && monitor->unanswered) {
		json_auto struct json_object *late = NULL;
		int r = await_reply(monitor, monitor->unanswered, deadline, &late);

		if (r < 0)
			return r;
	}
	if (send(monitor->fd, text, (size_t)len, MSG_NOSIGNAL) != len)
		return -ECONNRESET;
	if (!oob)
		monitor->unanswered = id;
	return await_reply(monitor, id, deadline, ret_reply);
}

static int call(struct monitor *monitor, bool oob, const char *command, const char *arguments,
		struct ferry_deadline deadline, struct json_object **ret_result,
		struct ferry_error *err)
{
	json_auto struct json_object *reply = NULL;
	struct json_object *error;
	int r = exchange(monitor, oob, command, arguments, deadline, &reply);

	if (r == -EPROTO)
		return error_fail(err, -r, "%s: invalid reply from QEMU", command);
	if (r < 0)
		return error_fail(err, -r, "%s: QEMU %s", command,
				  r == -ETIMEDOUT ? "does not respond" : "has exited");
	if (json_object_object_get_ex(reply, "error", &error))
		return error_fail(err, EIO, "%s: %s", command, json_get_string(error, "desc"));
	if (ret_result)
		*ret_result = json_object_get(json_object_object_get(reply, "return"));
	return 0;
}

int monitor_call(struct monitor *monitor, const char *command, const char *arguments,
		 struct ferry_deadline deadline, struct json_object **ret_result,
		 struct ferry_error *err)
{
	return call(monitor, false, command, arguments, deadline, ret_result, err);
}

int monitor_call_oob(struct monitor *monitor, const char *command, const char *arguments,
		     struct ferry_deadline deadline, struct json_object **ret_result,
		     struct ferry_error *err)
{
	return call(monitor, true, command, arguments, deadline, ret_result, err);
}

int monitor_dispatch(struct monitor *monitor, struct ferry_deadline deadline)
{
	/* A flood of events must not starve the caller. */
	for (int i = 0; i < 10000; i++) {
		json_auto struct json_object *message = NULL;
		int r = receive(monitor, i ? deadline_in(0) : deadline, &message);

		if (r < 0)
			return r == -ETIMEDOUT ? 0 : r;
	}
	return 0;
}

/*
 * Connect to the monitor's socket, and return the descriptor or -errno. The peer must be PID: QEMU
 * may write to DIR, so it could replace the socket with a link to another one.
 */
static int connect_to(const char *dir, pid_t pid, struct ferry_error *err)
{
	ferry_autoclose int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	struct ucred peer;
	socklen_t len = sizeof peer;

	g_snprintf(address.sun_path, sizeof address.sun_path, "%s/" SOCKET_NAME, dir);
	if (fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof address) < 0 ||
	    getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) < 0)
		return file_error(address.sun_path, -errno, err);
	if (peer.pid != pid)
		return error_fail(err, EPERM, "%s does not belong to process %d", address.sun_path,
				  pid);
	return take_fd(&fd);
}

int monitor_open(const char *dir, pid_t pid, monitor_event_fn on_event, void *arg,
		 struct ferry_deadline deadline, struct monitor **ret_monitor,
		 struct ferry_error *err)
{
	struct monitor *monitor;
	int r = connect_to(dir, pid, err);

	if (r < 0)
		return r;
	monitor = g_new(struct monitor, 1);
	/* Derive the IDs from the clock: a late reply to an earlier connection may arrive here. */
	*monitor = (struct monitor){ r, g_string_new(NULL), on_event, arg, now_ms() * 1000, 0 };
	r = monitor_call(monitor, "qmp_capabilities", "'enable':['oob']", deadline, NULL, err);
	if (r < 0) {
		monitor_close(monitor);
		return r;
	}
	*ret_monitor = monitor;
	return 0;
}

int monitor_fd(const struct monitor *monitor)
{
	return monitor->fd;
}

void monitor_close(struct monitor *monitor)
{
	if (!monitor)
		return;
	close(monitor->fd);
	g_string_free(monitor->input, TRUE);
	g_free(monitor);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The trace file. */
#include "lib/util/trace.h"

#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/util/cleanup.h"
#include "lib/util/deadline.h"
#include "lib/util/ids.h"
#include "lib/util/io.h"
#include "lib/util/json.h"

static char late_domain[NAME_SIZE];

void trace_set_domain(const char *domain)
{
	g_strlcpy(late_domain, domain, sizeof late_domain);
}

static void add_string(struct json_object *obj, const char *key, const char *value)
{
	if (value && *value)
		json_add_string(obj, key, value);
}

static char *format_line(const struct trace *trace, const char *event, const char *detail,
			 const char *prefix)
{
	struct json_object *obj = json_object_new_object();
	ferry_autofree char *json = NULL;

	json_add_int(obj, "wall", wall_ms());
	json_add_int(obj, "mono", now_ms());
	json_add_int(obj, "pid", getpid());
	add_string(obj, "program", trace->program);
	add_string(obj, "verb", trace->verb);
	add_string(obj, "instance", trace->instance);
	add_string(obj, "resource", trace->resource);
	add_string(obj, "domain", trace->domain ? trace->domain : late_domain);
	add_string(obj, "step", event);
	add_string(obj, "detail", detail);
	json = json_write_line(obj);
	return g_strconcat(prefix, json, "\n", NULL);
}

static int open_file(const char *program)
{
	const int flags = O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC | O_NOFOLLOW;
	ferry_autofree char *path = g_strconcat(TRACE_DIR "/", program, ".jsonl", NULL);
	ferry_autofree char *rotated = g_strconcat(path, ".1", NULL);
	struct stat st;
	int fd;

	/* If two writers rotate at once, only old events are lost. */
	if (stat(path, &st) == 0 && st.st_size >= TRACE_MAX)
		rename(path, rotated);
	fd = open(path, flags, 0640);
	if (fd < 0 && errno == ENOENT && io_make_dirs(TRACE_DIR, 0755) == 0)
		fd = open(path, flags, 0640);
	return fd;
}

/*
 * Whether the file lacks its last newline. A crash can leave half a line, or zeros, which would
 * spoil the event that follows.
 */
static bool is_torn(int fd)
{
	struct stat st;
	char last;

	return fstat(fd, &st) == 0 && st.st_size > 0 && pread(fd, &last, 1, st.st_size - 1) == 1 &&
	       last != '\n';
}

void trace_append(const struct trace *trace, const char *event, const char *detail)
{
	ferry_autoclose int fd = open_file(trace->program);
	ferry_autofree char *line = NULL;

	if (fd >= 0)
		line = format_line(trace, event, detail, is_torn(fd) ? "\n" : "");
	/* A single write, so that lines from different processes do not interleave. */
	if (line && write(fd, line, strlen(line)) < 0)
		return;
}

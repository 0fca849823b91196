/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What ferry-xfer does with a ferryd that may answer anything, while it sends a file, fetches one,
 * or lists a directory: the first byte says which. */
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/transfer/xfer_priv.h"
#include "tests/fuzz/fuzz.h"

#define INPUT_MAX 100000 /* what a socket holds, so that one thread is enough */

/* Two chunks and a bit, with a text at both ends: little is said to a peer that does not listen. */
static void sends(struct xfer *x, struct ferry_error *e)
{
	const struct frame_request w = { .area = AREA_FILES, .name = "file", .shares = 1 };
	struct xfer_progress p = { .size = 0 };
	int fd = memfd_create("file", MFD_CLOEXEC);
	struct source s;

	must(ftruncate(fd, 2 * FRAME_CHUNK + 5) == 0 && pwrite(fd, "first", 5, 0) == 5 &&
	     pwrite(fd, "last", 4, 2 * FRAME_CHUNK) == 4);
	must(source_take(fd, "file", false, &s, e) == 0);
	if (xfer_put(x, &s, &w, &p, e) == 0)
		must(p.done == 2 * FRAME_CHUNK + 5);
	source_close(&s);
}

static void fetches(struct xfer *x, struct ferry_error *e)
{
	const struct frame_request w = { .area = AREA_FILES, .name = "file", .shares = 1 };
	struct xfer_progress p = { .size = 0 };
	char path[64];
	struct destination to;
	int r;

	snprintf(path, sizeof path, "/dev/shm/ferry-fuzz.%d", (int)getpid());
	must(destination_local(path, &to, e) == 0);
	r = xfer_get(x, &w, &to, &p, e);
	must((access(path, F_OK) == 0) == (r == 0));
	destination_drop(&to);
	unlink(path);
	destination_close(&to);
}

static int each(void *arg, const char *name, uint64_t size, struct ferry_error *e)
{
	(void)arg;
	(void)size;
	(void)e;
	must(name[0] != '/' && name[0] != '.' && !strstr(name, "/."));
	return 0;
}

static void lists(struct xfer *x, struct ferry_error *e)
{
	const struct frame_request w = { .area = AREA_FILES, .name = "directory", .shares = 1 };

	xfer_list(x, &w, each, NULL, e);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static void (*const ways[])(struct xfer *x, struct ferry_error *e) = { sends, fetches,
									       lists };
	const struct channel_opts co = { .idle_timeout_ms = 1000, .deadline = deadline_never() };
	/* Tried once: the time is up by then. */
	const struct xfer_opts o = { .self = "node1",
				     .node = "node2",
				     .address = "",
				     .port = "0",
				     .streams = 1,
				     .deadline = deadline_in(0) };
	struct ferry_error e = FERRY_ERROR_INIT;
	struct xfer *x;
	int ends[2];

	if (size < 1 || size > INPUT_MAX)
		return 0;
	must(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0 &&
	     write(ends[0], data + 1, size - 1) == (ssize_t)size - 1);
	shutdown(ends[0], SHUT_WR);
	must(xfer_open(&o, &x, &e) == 0 && buffer_init(&x->lines[0].room, &e) == 0 &&
	     channel_open(ends[1], &co, &x->lines[0].c, &e) == 0);
	ways[data[0] % 3](x, &e);
	xfer_close(x);
	close(ends[0]);
	return 0;
}

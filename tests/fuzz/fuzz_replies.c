/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The client against arbitrary replies. The first byte selects PUT or GET. */
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/transfer/xfer_priv.h"
#include "tests/fuzz/fuzz.h"

#define INPUT_MAX 100000 /* fits in the socket buffer, so no second thread is needed */

/* The file is mostly a hole, because nothing reads the socket. */
static void run_put(struct xfer *xfer, struct ferry_error *err)
{
	const struct frame_request request = { .area = AREA_FILES, .name = "file", .stripes = 1 };
	struct xfer_progress progress = { .size = 0 };
	int fd = memfd_create("file", MFD_CLOEXEC);
	struct source source;

	must(ftruncate(fd, 2 * FRAME_CHUNK + 5) == 0 && pwrite(fd, "first", 5, 0) == 5 &&
	     pwrite(fd, "last", 4, 2 * FRAME_CHUNK) == 4);
	must(source_from_fd(fd, "file", false, &source, err) == 0);
	if (xfer_put(xfer, &source, &request, &progress, err) == 0)
		must(progress.done == 2 * FRAME_CHUNK + 5);
	source_close(&source);
}

static void run_get(struct xfer *xfer, struct ferry_error *err)
{
	const struct frame_request request = { .area = AREA_FILES, .name = "file", .stripes = 1 };
	struct xfer_progress progress = { .size = 0 };
	char path[64];
	struct destination dest;
	int r;

	snprintf(path, sizeof path, "/dev/shm/ferry-fuzz.%d", (int)getpid());
	must(destination_local(path, &dest, err) == 0);
	r = xfer_get(xfer, &request, &dest, &progress, err);
	must((access(path, F_OK) == 0) == (r == 0));
	destination_remove_partial(&dest);
	unlink(path);
	destination_close(&dest);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct channel_opts channel_opts = { .idle_timeout_ms = 1000,
						   .deadline = deadline_never() };
	/* The expired deadline prevents retries. */
	const struct xfer_opts opts = { .self = "node1",
					.node = "node2",
					.address = "",
					.port = "0",
					.streams = 1,
					.deadline = deadline_in(0) };
	struct ferry_error err = FERRY_ERROR_INIT;
	struct xfer *xfer;
	int fds[2];

	if (size < 1 || size > INPUT_MAX)
		return 0;
	must(socketpair(AF_UNIX, SOCK_STREAM, 0, fds) == 0 &&
	     write(fds[0], data + 1, size - 1) == (ssize_t)size - 1);
	shutdown(fds[0], SHUT_WR);
	xfer = xfer_new(&opts);
	must(buffer_init(&xfer->streams[0].buffer, &err) == 0 &&
	     channel_open(fds[1], &channel_opts, &xfer->streams[0].channel, &err) == 0);
	if (data[0] % 2 == 0)
		run_put(xfer, &err);
	else
		run_get(xfer, &err);
	xfer_close(xfer);
	close(fds[0]);
	return 0;
}

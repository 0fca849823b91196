/* SPDX-License-Identifier: GPL-2.0-or-later */
/* All that a receiver does with what a peer sends after PUT, up to the file: the first byte says
 * how large that is. Nothing is written beyond its end, and a FLUSH is only reached by frames that
 * fit. */
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/transfer/receive.h"
#include "lib/transfer/state.h"
#include "tests/fuzz/fuzz.h"

#define INPUT_MAX 100000 /* what a socket holds, so that one thread is enough */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const uint64_t sizes[] = { 0, 5000, FRAME_CHUNK, 3 * FRAME_CHUNK + 77,
					  FRAME_SIZE_UNKNOWN };
	const struct channel_opts o = { .idle_timeout_ms = 1000, .deadline = deadline_never() };
	const struct frame_request w = { .shares = 1 };
	struct ferry_error e = FERRY_ERROR_INIT;
	struct table table = { .head = NULL };
	struct sink sink = { .fd = memfd_create("file", MFD_CLOEXEC), .table = &table };
	struct buffer room = { .chunk = NULL };
	struct channel *c = NULL;
	int ends[2], state = RECEIVER_TAKING, r;
	uint64_t whole, digest;
	struct stat st;

	if (size < 1 || size > INPUT_MAX) {
		close(sink.fd);
		return 0;
	}
	whole = sizes[data[0] % (sizeof sizes / sizeof *sizes)];
	must(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0 &&
	     write(ends[0], data + 1, size - 1) == (ssize_t)size - 1);
	shutdown(ends[0], SHUT_WR);
	must(table_create(NULL, &w, whole, &table, NULL, &e) == 0 && buffer_init(&room, &e) == 0 &&
	     channel_open(ends[1], &o, &c, &e) == 0);
	table.head->fresh = data[0] & 0x80 ? 1 : 0;
	r = receive_part(c, &state, &sink, &room, NULL, &e);
	must(r == 0 ? state == RECEIVER_FLUSHED : r < 0 && e.code != 0);
	must(fstat(sink.fd, &st) == 0 &&
	     (whole == FRAME_SIZE_UNKNOWN || (uint64_t)st.st_size <= whole));
	if (r == 0 && receive_finish(c, &state, &whole, &digest, &e) == 0)
		sink_check(&sink, whole, digest, 0, 1, &e);
	channel_close(c);
	close(ends[0]);
	close(sink.fd);
	buffer_free(&room);
	table_close(&table, false);
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The receiver after PUT; the first byte selects the file size. It must never write beyond that
 * size, and only valid frames may lead to the flushed state.
 */
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/transfer/receive.h"
#include "lib/transfer/state.h"
#include "tests/fuzz/fuzz.h"

#define INPUT_MAX 100000 /* fits in the socket buffer, so no second thread is needed */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const uint64_t sizes[] = { 0, 5000, FRAME_CHUNK, 3 * FRAME_CHUNK + 77,
					  FRAME_SIZE_UNKNOWN };
	const struct channel_opts opts = { .idle_timeout_ms = 1000, .deadline = deadline_never() };
	const struct frame_request request = { .stripes = 1 };
	struct ferry_error err = FERRY_ERROR_INIT;
	struct table table = { .header = NULL };
	struct sink sink = { .fd = memfd_create("file", MFD_CLOEXEC), .table = &table };
	struct buffer buffer = { .chunk = NULL };
	struct channel *channel = NULL;
	int fds[2], state = RECEIVER_RECEIVING, r;
	uint64_t file_size;
	struct stat st;

	if (size < 1 || size > INPUT_MAX) {
		close(sink.fd);
		return 0;
	}
	file_size = sizes[data[0] % (sizeof sizes / sizeof *sizes)];
	must(socketpair(AF_UNIX, SOCK_STREAM, 0, fds) == 0 &&
	     write(fds[0], data + 1, size - 1) == (ssize_t)size - 1);
	shutdown(fds[0], SHUT_WR);
	must(table_create(NULL, &request, file_size, &table, NULL, &err) == 0 &&
	     buffer_init(&buffer, &err) == 0 && channel_open(fds[1], &opts, &channel, &err) == 0);
	table.header->was_empty = data[0] & 0x80 ? 1 : 0;
	r = receive_chunks(channel, &state, &sink, &buffer, NULL, &err);
	must(r == 0 ? state == RECEIVER_FLUSHED : r < 0 && err.code != 0);
	must(fstat(sink.fd, &st) == 0 &&
	     (file_size == FRAME_SIZE_UNKNOWN || (uint64_t)st.st_size <= file_size));
	if (r == 0)
		receive_finish(channel, &state, &sink, 0, 1, &file_size, &err);
	channel_close(channel);
	close(fds[0]);
	close(sink.fd);
	buffer_free(&buffer);
	table_close(&table);
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A sequence of frames: accepted values are in range and survive a round trip. */
#include "lib/transfer/frame.h"
#include "tests/fuzz/fuzz.h"

static void check_hello(const uint8_t *body, size_t len)
{
	struct frame_hello hello, decoded;
	unsigned char out[FRAME_CONTROL_MAX];

	if (frame_decode_hello(body, len, &hello, NULL) < 0)
		return;
	must(frame_decode_hello(out, frame_encode_hello(out, &hello), &decoded, NULL) == 0);
	must(decoded.lowest == hello.lowest && decoded.highest == hello.highest &&
	     strcmp(decoded.node, hello.node) == 0);
}

static void check_welcome(const uint8_t *body, size_t len)
{
	char node[FRAME_NODE_SIZE];

	if (frame_decode_welcome(body, len, node, NULL) == 0)
		must(strlen(node) > 0 && !strchr(node, '/'));
}

static void check_request(const uint8_t *body, size_t len)
{
	unsigned char out[FRAME_CONTROL_MAX];
	struct frame_request request;

	if (frame_decode_request(body, len, &request, NULL) < 0)
		return;
	must(request.stripe < request.stripes && request.area < AREAS);
	must(!strstr(request.name, "..") || !strstr(request.name, "/.."));
	must(request.name[0] != '/' && request.name[0] != '.');
	must(frame_encode_request(out, &request) == len && memcmp(out, body, len) == 0);
}

static void check_data(const uint8_t *body, size_t len)
{
	struct frame_data data;
	int pages = 0;

	if (len < FRAME_DATA_HEADER_SIZE || frame_decode_data(body, len, &data, NULL) < 0)
		return;
	must(data.extent > 0 && data.extent <= FRAME_CHUNK &&
	     sparse_length(data.mask, data.extent) <= data.extent);
	for (int first, next = 0;
	     (first = sparse_next_range(data.mask, data.extent, true, &next)) >= 0;
	     pages += next - first)
		must(first < next && (size_t)(next - 1) * SPARSE_PAGE < data.extent);
	must(pages > 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *in, size_t size)
{
	char text[FRAME_TEXT_MAX + 1];
	struct frame_header header;

	while (size >= FRAME_HEADER_SIZE && frame_decode_header(in, &header, NULL) == 0) {
		in += FRAME_HEADER_SIZE;
		size -= FRAME_HEADER_SIZE;
		if (header.len > size)
			break;
		if (header.type == FRAME_HELLO)
			check_hello(in, header.len);
		else if (header.type == FRAME_WELCOME)
			check_welcome(in, header.len);
		else if (header.type == FRAME_PUT || header.type == FRAME_GET)
			check_request(in, header.len);
		else if (header.type == FRAME_DATA)
			check_data(in, header.len);
		else
			frame_decode_text(in, header.len, text);
		in += header.len;
		size -= header.len;
	}
	return 0;
}

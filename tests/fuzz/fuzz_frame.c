/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whole frames, one after the other, as a peer may send them: what is accepted fits its frame, and
 * encodes to the same again. */
#include "lib/transfer/frame.h"
#include "tests/fuzz/fuzz.h"

static void hello(const uint8_t *body, size_t len)
{
	struct frame_hello h, again;
	unsigned char out[FRAME_SMALL_MAX];

	if (frame_get_hello(body, len, &h, NULL) < 0)
		return;
	must(frame_get_hello(out, frame_put_hello(out, &h), &again, NULL) == 0);
	must(again.lowest == h.lowest && again.highest == h.highest &&
	     strcmp(again.node, h.node) == 0);
}

static void welcome(const uint8_t *body, size_t len)
{
	char node[FRAME_NODE_SIZE];

	if (frame_get_welcome(body, len, node, NULL) == 0)
		must(strlen(node) > 0 && !strchr(node, '/'));
}

static void want(const uint8_t *body, size_t len)
{
	unsigned char out[FRAME_SMALL_MAX];
	struct frame_request w;

	if (frame_get_request(body, len, &w, NULL) < 0)
		return;
	must(w.share < w.shares && w.area < AREAS);
	must(!strstr(w.name, "..") || !strstr(w.name, "/.."));
	must(w.name[0] != '/' && w.name[0] != '.');
	must(frame_put_request(out, &w) == len && memcmp(out, body, len) == 0);
}

static void data(const uint8_t *body, size_t len)
{
	struct frame_data d;
	int pages = 0;

	if (len < FRAME_DATA_HEAD || frame_get_data(body, len, &d, NULL) < 0)
		return;
	must(d.extent > 0 && d.extent <= FRAME_CHUNK &&
	     sparse_length(d.mask, d.extent) <= d.extent);
	for (int at, next = 0; (at = sparse_run(d.mask, d.extent, 1, &next)) >= 0;
	     pages += next - at)
		must(at < next && (size_t)(next - 1) * SPARSE_PAGE < d.extent);
	must(pages > 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *in, size_t size)
{
	char text[FRAME_TEXT_MAX + 1];
	struct frame_head h;

	while (size >= FRAME_HEAD && frame_get_head(in, &h, NULL) == 0) {
		in += FRAME_HEAD;
		size -= FRAME_HEAD;
		if (h.len > size)
			break;
		if (h.type == FRAME_HELLO)
			hello(in, h.len);
		else if (h.type == FRAME_WELCOME)
			welcome(in, h.len);
		else if (h.type == FRAME_PUT || h.type == FRAME_GET || h.type == FRAME_LIST)
			want(in, h.len);
		else if (h.type == FRAME_DATA)
			data(in, h.len);
		else if (h.type == FRAME_JOIN)
			frame_token_valid(in, h.len);
		else
			frame_get_text(in, h.len, text);
		in += h.len;
		size -= h.len;
	}
	return 0;
}

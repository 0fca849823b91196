/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Encoding, decoding and validation of frames. */
/* Pure: no I/O, no clock. */
#include "lib/transfer/frame.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "lib/util/ids.h"
#include "lib/util/ocf.h"

#define COMPONENT_MAX 200
#define HELLO_MIN (sizeof FRAME_MAGIC - 1 + 4 + 2)

static void put_be(unsigned char *out, uint64_t value, int bytes)
{
	while (bytes-- > 0) {
		out[bytes] = (unsigned char)value;
		value >>= 8;
	}
}

static uint64_t get_be(const unsigned char *in, int bytes)
{
	uint64_t value = 0;

	while (bytes-- > 0)
		value = value << 8 | *in++;
	return value;
}

uint64_t frame_decode_u64(const unsigned char *in)
{
	return get_be(in, 8);
}

void frame_encode_u64(unsigned char *out, uint64_t value)
{
	put_be(out, value, 8);
}

static size_t put_string(unsigned char *out, const char *s)
{
	size_t len = strlen(s);

	put_be(out, len, 2);
	memcpy(out + 2, s, len);
	return len + 2;
}

/* Decode a string into OUT, of SIZE bytes, and advance *in and *remaining. */
static bool get_string(const unsigned char **in, size_t *remaining, char *out, size_t size)
{
	size_t len;

	if (*remaining < 2)
		return false;
	len = get_be(*in, 2);
	if (len > *remaining - 2 || len >= size || memchr(*in + 2, 0, len))
		return false;
	memcpy(out, *in + 2, len);
	out[len] = '\0';
	*in += len + 2;
	*remaining -= len + 2;
	return true;
}

static int malformed(const char *kind, size_t len, struct ferry_error *err)
{
	return error_fail(err, EBADMSG, "malformed %s of %zu bytes from peer", kind, len);
}

const char *frame_name(int type)
{
	static const char *const names[FRAME_TYPES] = {
		[FRAME_HELLO] = "HELLO",   [FRAME_WELCOME] = "WELCOME", [FRAME_REFUSED] = "REFUSED",
		[FRAME_CANCEL] = "CANCEL", [FRAME_ALIVE] = "ALIVE",	[FRAME_PUT] = "PUT",
		[FRAME_READY] = "READY",   [FRAME_JOIN] = "JOIN",	[FRAME_ASK] = "ASK",
		[FRAME_HAVE] = "HAVE",	   [FRAME_DATA] = "DATA",	[FRAME_ZERO] = "ZERO",
		[FRAME_FLUSH] = "FLUSH",   [FRAME_FLUSHED] = "FLUSHED", [FRAME_FINISH] = "FINISH",
		[FRAME_DONE] = "DONE",	   [FRAME_GET] = "GET",		[FRAME_FILE] = "FILE",
	};

	return type > 0 && type < FRAME_TYPES ? names[type] : "?";
}

void frame_encode_header(unsigned char out[FRAME_HEADER_SIZE], int type, uint64_t arg, size_t len)
{
	put_be(out, len + FRAME_HEADER_SIZE - 4, 4);
	put_be(out + 4, (uint64_t)type, 2);
	put_be(out + 6, 0, 2);
	put_be(out + 8, arg, 8);
}

int frame_decode_header(const unsigned char in[FRAME_HEADER_SIZE], struct frame_header *ret_header,
			struct ferry_error *err)
{
	uint64_t len = get_be(in, 4), type = get_be(in + 4, 2), flags = get_be(in + 6, 2);
	size_t max = type == FRAME_DATA ? FRAME_BODY_MAX : FRAME_CONTROL_MAX;

	if (type == FRAME_OBSOLETE_LIST && flags == 0)
		return error_fail(err, EBADMSG,
				  "ferryd no longer supports LIST; upgrade ferry-xfer to fetch "
				  "files other than checkpoints");
	if (len < FRAME_HEADER_SIZE - 4 || len - (FRAME_HEADER_SIZE - 4) > max || type == 0 ||
	    type >= FRAME_TYPES || flags != 0)
		return error_fail(err, EBADMSG,
				  "invalid frame header (length %" PRIu64 ", type %" PRIu64
				  "); is the peer ferryd, with the same --plain setting?",
				  len, type);
	*ret_header = (struct frame_header){ (int)type, (uint32_t)len - (FRAME_HEADER_SIZE - 4),
					     get_be(in + 8, 8) };
	return 0;
}

size_t frame_encode_hello(unsigned char *out, const struct frame_hello *hello)
{
	size_t offset = sizeof FRAME_MAGIC - 1;

	memcpy(out, FRAME_MAGIC, offset);
	put_be(out + offset, hello->lowest, 2);
	put_be(out + offset + 2, hello->highest, 2);
	return offset + 4 + put_string(out + offset + 4, hello->node);
}

int frame_decode_hello(const unsigned char *in, size_t len, struct frame_hello *ret_hello,
		       struct ferry_error *err)
{
	const unsigned char *p = in + sizeof FRAME_MAGIC - 1 + 4;
	size_t remaining = len - (sizeof FRAME_MAGIC - 1 + 4);
	struct frame_hello hello;

	if (len < HELLO_MIN || memcmp(in, FRAME_MAGIC, sizeof FRAME_MAGIC - 1) != 0)
		return malformed("HELLO", len, err);
	hello.lowest = (uint16_t)get_be(in + sizeof FRAME_MAGIC - 1, 2);
	hello.highest = (uint16_t)get_be(in + sizeof FRAME_MAGIC + 1, 2);
	/* Trailing bytes are ignored, so that later versions can add fields. */
	if (hello.lowest == 0 || hello.lowest > hello.highest ||
	    !get_string(&p, &remaining, hello.node, sizeof hello.node) || !name_valid(hello.node))
		return malformed("HELLO", len, err);
	*ret_hello = hello;
	return 0;
}

size_t frame_encode_welcome(unsigned char *out, const char *node)
{
	put_be(out, FRAME_CHUNK, 4);
	return 4 + put_string(out + 4, node);
}

int frame_decode_welcome(const unsigned char *in, size_t len, char ret_node[FRAME_NODE_SIZE],
			 struct ferry_error *err)
{
	const unsigned char *p = in + 4;
	size_t remaining = len - 4;
	char node[FRAME_NODE_SIZE];

	if (len < 4 || get_be(in, 4) != FRAME_CHUNK ||
	    !get_string(&p, &remaining, node, sizeof node) || !name_valid(node))
		return malformed("WELCOME", len, err);
	strcpy(ret_node, node);
	return 0;
}

size_t frame_encode_request(unsigned char *out, const struct frame_request *request)
{
	size_t offset = 12;

	out[0] = (unsigned char)request->area;
	out[1] = request->resume;
	out[2] = request->stripe;
	out[3] = request->stripes;
	put_be(out + 4, request->amount, 8);
	offset += put_string(out + offset, request->name);
	return offset + put_string(out + offset, request->store);
}

int frame_decode_request(const unsigned char *in, size_t len, struct frame_request *ret_request,
			 struct ferry_error *err)
{
	const unsigned char *p = in + 12;
	size_t remaining = len - 12;
	struct frame_request request;

	if (len < 12 || in[0] >= AREAS || in[1] > 1 || in[3] == 0 || in[2] >= in[3])
		return malformed("request", len, err);
	request.area = (enum frame_area)in[0];
	request.resume = in[1];
	request.stripe = in[2];
	request.stripes = in[3];
	request.amount = get_be(in + 4, 8);
	if (!get_string(&p, &remaining, request.name, sizeof request.name) ||
	    !get_string(&p, &remaining, request.store, sizeof request.store) || remaining != 0)
		return malformed("request", len, err);
	if (request.name[0] && !frame_path_valid(request.name))
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "invalid name \"%.100s\"; use at most %d components of A-Z a-z "
				 "0-9 . _ + : @ - without a leading dot",
				 request.name, FRAME_DEPTH_MAX);
	*ret_request = request;
	return 0;
}

void frame_encode_data(unsigned char out[FRAME_DATA_HEADER_SIZE], const struct frame_data *data)
{
	put_be(out, data->digest, 8);
	put_be(out + 8, data->compressed, 4);
	put_be(out + 12, data->extent, 4);
	memcpy(out + 16, data->mask, SPARSE_MASK);
}

int frame_decode_data(const unsigned char in[FRAME_DATA_HEADER_SIZE], size_t len,
		      struct frame_data *ret_data, struct ferry_error *err)
{
	struct frame_data data;
	size_t packed_len;

	if (len <= FRAME_DATA_HEADER_SIZE || get_be(in + 8, 4) > 1)
		return malformed("chunk", len, err);
	data.digest = get_be(in, 8);
	data.compressed = get_be(in + 8, 4);
	data.extent = (uint32_t)get_be(in + 12, 4);
	memcpy(data.mask, in + 16, SPARSE_MASK);
	if (data.extent == 0 || data.extent > FRAME_CHUNK || data.digest <= DIGEST_ZEROS)
		return malformed("chunk", len, err);
	packed_len = sparse_length(data.mask, data.extent);
	len -= FRAME_DATA_HEADER_SIZE;
	if (packed_len == 0 || packed_len == SIZE_MAX ||
	    (data.compressed ? len >= packed_len : len != packed_len))
		return malformed("chunk", len, err);
	*ret_data = data;
	return 0;
}

size_t frame_encode_text(unsigned char *out, const char *text)
{
	size_t len = strnlen(text, FRAME_TEXT_MAX);

	memcpy(out, text, len);
	return len;
}

void frame_decode_text(const unsigned char *in, size_t len, char ret_text[FRAME_TEXT_MAX + 1])
{
	if (len > FRAME_TEXT_MAX)
		len = FRAME_TEXT_MAX;
	for (size_t i = 0; i < len; i++)
		ret_text[i] = in[i] >= ' ' && in[i] < 0x7f ? (char)in[i] : '?';
	ret_text[len] = '\0';
}

/* Whether PATH is DOMAIN.ID, with or without an extension. */
static bool is_checkpoint_name(const char *path)
{
	char name[FRAME_NAME_SIZE], *dot;

	strcpy(name, path);
	dot = strrchr(name, '.');
	if (dot && (strcmp(dot, ".ram") == 0 || strcmp(dot, ".json") == 0)) {
		*dot = '\0';
		dot = strrchr(name, '.');
	}
	if (!dot)
		return false;
	*dot = '\0';
	return nonce_valid(dot + 1) && domain_name_valid(name);
}

bool frame_path_valid(const char *path)
{
	static const char allowed[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
				      "0123456789._+:@-";

	if (strlen(path) >= FRAME_NAME_SIZE)
		return false;
	if (is_checkpoint_name(path))
		return true;
	for (int depth = 1;; depth++) {
		size_t len = strspn(path, allowed);

		if (len == 0 || len > COMPONENT_MAX || *path == '.' || depth > FRAME_DEPTH_MAX)
			return false;
		path += len;
		if (*path == '\0')
			return true;
		if (*path++ != '/')
			return false;
	}
}

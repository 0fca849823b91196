/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
#include "lib/transfer/frame.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/util/ids.h"
#include "lib/util/ocf.h"

#define COMPONENT_MAX 200
#define HELLO_MIN (sizeof FRAME_MAGIC - 1 + 4 + 2)

/* ---- numbers and strings ---- */

static void put(unsigned char *out, uint64_t v, int bytes)
{
	while (bytes-- > 0) {
		out[bytes] = (unsigned char)v;
		v >>= 8;
	}
}

static uint64_t get(const unsigned char *in, int bytes)
{
	uint64_t v = 0;

	while (bytes-- > 0)
		v = v << 8 | *in++;
	return v;
}

uint64_t frame_u64(const unsigned char *in)
{
	return get(in, 8);
}

void frame_put_u64(unsigned char *out, uint64_t v)
{
	put(out, v, 8);
}

static size_t put_string(unsigned char *out, const char *s)
{
	size_t len = strlen(s);

	put(out, len, 2);
	memcpy(out + 2, s, len);
	return len + 2;
}

/* From *IN, of which *LEFT bytes are left, into OUT of SIZE bytes. */
static bool get_string(const unsigned char **in, size_t *left, char *out, size_t size)
{
	size_t len;

	if (*left < 2)
		return false;
	len = get(*in, 2);
	if (len > *left - 2 || len >= size || memchr(*in + 2, 0, len))
		return false;
	memcpy(out, *in + 2, len);
	out[len] = '\0';
	*in += len + 2;
	*left -= len + 2;
	return true;
}

static int bad(const char *what, size_t len, struct ferry_error *err)
{
	return error_set(err, OCF_ERR_GENERIC, EBADMSG,
			 "the peer sent a %s of %zu bytes that is none", what, len);
}

/* ---- the head ---- */

const char *frame_name(int type)
{
	static const char *const names[FRAME_TYPES] = {
		[FRAME_HELLO] = "HELLO",   [FRAME_WELCOME] = "WELCOME", [FRAME_REFUSED] = "REFUSED",
		[FRAME_CANCEL] = "CANCEL", [FRAME_ALIVE] = "ALIVE",	[FRAME_PUT] = "PUT",
		[FRAME_READY] = "READY",   [FRAME_JOIN] = "JOIN",	[FRAME_ASK] = "ASK",
		[FRAME_HAVE] = "HAVE",	   [FRAME_DATA] = "DATA",	[FRAME_ZERO] = "ZERO",
		[FRAME_FLUSH] = "FLUSH",   [FRAME_FLUSHED] = "FLUSHED", [FRAME_FINISH] = "FINISH",
		[FRAME_DONE] = "DONE",	   [FRAME_GET] = "GET",		[FRAME_FILE] = "FILE",
		[FRAME_LIST] = "LIST",	   [FRAME_ENTRY] = "ENTRY",
	};

	return type > 0 && type < FRAME_TYPES ? names[type] : "?";
}

void frame_put_head(unsigned char out[FRAME_HEAD], int type, uint64_t arg, size_t len)
{
	put(out, len + FRAME_HEAD - 4, 4);
	put(out + 4, (uint64_t)type, 2);
	put(out + 6, 0, 2);
	put(out + 8, arg, 8);
}

int frame_get_head(const unsigned char in[FRAME_HEAD], struct frame_head *ret_h,
		   struct ferry_error *err)
{
	uint64_t len = get(in, 4), type = get(in + 4, 2), flags = get(in + 6, 2);
	size_t max = type == FRAME_DATA ? FRAME_BODY_MAX : FRAME_SMALL_MAX;

	if (len < FRAME_HEAD - 4 || len - (FRAME_HEAD - 4) > max || type == 0 ||
	    type >= FRAME_TYPES || flags != 0)
		return error_set(err, OCF_ERR_GENERIC, EBADMSG,
				 "the peer sent what is no frame (length %" PRIu64 ", type %" PRIu64
				 "): is it ferryd, and is TLS on at both ends or at none?",
				 len, type);
	*ret_h = (struct frame_head){ (int)type, (uint32_t)len - (FRAME_HEAD - 4), get(in + 8, 8) };
	return 0;
}

/* ---- bodies ---- */

size_t frame_put_hello(unsigned char *out, const struct frame_hello *h)
{
	size_t at = sizeof FRAME_MAGIC - 1;

	memcpy(out, FRAME_MAGIC, at);
	put(out + at, h->lowest, 2);
	put(out + at + 2, h->highest, 2);
	return at + 4 + put_string(out + at + 4, h->node);
}

int frame_get_hello(const unsigned char *in, size_t len, struct frame_hello *ret_h,
		    struct ferry_error *err)
{
	const unsigned char *p = in + sizeof FRAME_MAGIC - 1 + 4;
	size_t left = len - (sizeof FRAME_MAGIC - 1 + 4);
	struct frame_hello h;

	if (len < HELLO_MIN || memcmp(in, FRAME_MAGIC, sizeof FRAME_MAGIC - 1) != 0)
		return bad("hello", len, err);
	h.lowest = (uint16_t)get(in + sizeof FRAME_MAGIC - 1, 2);
	h.highest = (uint16_t)get(in + sizeof FRAME_MAGIC + 1, 2);
	/* A newer version may say more: what follows is ignored. */
	if (h.lowest == 0 || h.lowest > h.highest ||
	    !get_string(&p, &left, h.node, sizeof h.node) || !name_valid(h.node))
		return bad("hello", len, err);
	*ret_h = h;
	return 0;
}

size_t frame_put_welcome(unsigned char *out, const char *node)
{
	put(out, FRAME_CHUNK, 4);
	return 4 + put_string(out + 4, node);
}

int frame_get_welcome(const unsigned char *in, size_t len, char ret_node[FRAME_NODE_SIZE],
		      struct ferry_error *err)
{
	const unsigned char *p = in + 4;
	size_t left = len - 4;
	char node[FRAME_NODE_SIZE];

	if (len < 4 || get(in, 4) != FRAME_CHUNK || !get_string(&p, &left, node, sizeof node) ||
	    !name_valid(node))
		return bad("welcome", len, err);
	strcpy(ret_node, node);
	return 0;
}

size_t frame_put_request(unsigned char *out, const struct frame_request *w)
{
	size_t at = 12;

	out[0] = (unsigned char)w->area;
	out[1] = w->resume;
	out[2] = w->share;
	out[3] = w->shares;
	put(out + 4, w->amount, 8);
	at += put_string(out + at, w->name);
	return at + put_string(out + at, w->store);
}

int frame_get_request(const unsigned char *in, size_t len, struct frame_request *ret_w,
		      struct ferry_error *err)
{
	const unsigned char *p = in + 12;
	size_t left = len - 12;
	struct frame_request w;

	if (len < 12 || in[0] >= AREAS || in[1] > 1 || in[3] == 0 || in[2] >= in[3])
		return bad("request", len, err);
	w.area = (enum frame_area)in[0];
	w.resume = in[1];
	w.share = in[2];
	w.shares = in[3];
	w.amount = get(in + 4, 8);
	if (!get_string(&p, &left, w.name, sizeof w.name) ||
	    !get_string(&p, &left, w.store, sizeof w.store) || left != 0)
		return bad("request", len, err);
	if (w.name[0] && !frame_path_valid(w.name))
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "\"%.100s\" is no name that is taken from a peer: at most %d "
				 "parts of the characters A-Z a-z 0-9 . _ + : @ -, none beginning "
				 "with a dot",
				 w.name, FRAME_DEPTH_MAX);
	*ret_w = w;
	return 0;
}

void frame_put_data(unsigned char out[FRAME_DATA_HEAD], const struct frame_data *d)
{
	put(out, d->digest, 8);
	put(out + 8, d->packed, 4);
	put(out + 12, d->extent, 4);
	memcpy(out + 16, d->mask, SPARSE_MASK);
}

int frame_get_data(const unsigned char in[FRAME_DATA_HEAD], size_t len, struct frame_data *ret_d,
		   struct ferry_error *err)
{
	struct frame_data d;
	size_t folded;

	if (len <= FRAME_DATA_HEAD || get(in + 8, 4) > 1)
		return bad("chunk", len, err);
	d.digest = get(in, 8);
	d.packed = get(in + 8, 4);
	d.extent = (uint32_t)get(in + 12, 4);
	memcpy(d.mask, in + 16, SPARSE_MASK);
	if (d.extent == 0 || d.extent > FRAME_CHUNK || d.digest <= DIGEST_ZEROS)
		return bad("chunk", len, err);
	folded = sparse_length(d.mask, d.extent);
	len -= FRAME_DATA_HEAD;
	if (folded == 0 || folded == SIZE_MAX || (d.packed ? len >= folded : len != folded))
		return bad("chunk", len, err);
	*ret_d = d;
	return 0;
}

size_t frame_put_text(unsigned char *out, const char *text)
{
	size_t len = strnlen(text, FRAME_TEXT_MAX);

	memcpy(out, text, len);
	return len;
}

void frame_get_text(const unsigned char *in, size_t len, char ret_text[FRAME_TEXT_MAX + 1])
{
	if (len > FRAME_TEXT_MAX)
		len = FRAME_TEXT_MAX;
	for (size_t i = 0; i < len; i++)
		ret_text[i] = in[i] >= ' ' && in[i] < 0x7f ? (char)in[i] : '?';
	ret_text[len] = '\0';
}

/* ---- what becomes part of a path ---- */

bool frame_token_valid(const unsigned char *in, size_t len)
{
	if (len != FRAME_TOKEN_LEN)
		return false;
	for (size_t i = 0; i < len; i++)
		if (!((in[i] >= '0' && in[i] <= '9') || (in[i] >= 'a' && in[i] <= 'f')))
			return false;
	return true;
}

/* DOMAIN.ID, with or without an extension. */
static bool names_checkpoint(const char *path)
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
	static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz01234567"
				      "89._+:@-";

	if (strlen(path) >= FRAME_NAME_SIZE)
		return false;
	if (names_checkpoint(path))
		return true;
	for (int depth = 1;; depth++) {
		size_t len = strspn(path, letters);

		if (len == 0 || len > COMPONENT_MAX || *path == '.' || depth > FRAME_DEPTH_MAX)
			return false;
		path += len;
		if (*path == '\0')
			return true;
		if (*path++ != '/')
			return false;
	}
}

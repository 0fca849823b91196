/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The frames of a transfer, bytes <-> structs; doc/wire-format.md specifies them. Every number is
 * big-endian. A frame is a head of FRAME_HEAD bytes and a body of at most FRAME_BODY_MAX. The
 * decoders take a body and its length, and refuse (-EBADMSG) one that is too short or too long, or
 * has an impossible value. What they accept, names included, is safe to use, except for what
 * depends on the receiver's disk.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/transfer/sparse.h"
#include "lib/util/error.h"

#define FRAME_MAGIC "ferry-transfer\n" /* 15 bytes, without a NUL */
#define FRAME_VERSION 1
#define FRAME_HEAD 16
#define FRAME_CHUNK SPARSE_MAX
#define FRAME_BODY_MAX (FRAME_CHUNK + 64)
#define FRAME_SMALL_MAX \
	8192 /* of every body but DATA's; the longest is ASK's, 8 * FRAME_ASK_MAX \
	      */
#define FRAME_DATA_HEAD 32 /* before the bytes of DATA */
#define FRAME_ASK_MAX 1024
#define FRAME_SIZE_MAX \
	(1ULL << 42) /* of a file: 4 TiB. Its table, 8 bytes a chunk, then takes 64 MiB */
#define FRAME_SIZE_UNKNOWN UINT64_MAX

#define FRAME_NODE_SIZE 64
#define FRAME_NAME_SIZE 1024
#define FRAME_DEPTH_MAX 16
#define FRAME_TEXT_MAX 500
#define FRAME_TOKEN_LEN 32 /* hex digits */

enum frame_type {
	FRAME_HELLO = 1,
	FRAME_WELCOME,
	FRAME_REFUSED,
	FRAME_CANCEL,
	FRAME_ALIVE,
	FRAME_PUT,
	FRAME_READY,
	FRAME_JOIN,
	FRAME_ASK,
	FRAME_HAVE,
	FRAME_DATA,
	FRAME_ZERO,
	FRAME_FLUSH,
	FRAME_FLUSHED,
	FRAME_FINISH,
	FRAME_DONE,
	FRAME_GET,
	FRAME_FILE,
	FRAME_LIST,
	FRAME_ENTRY,
	FRAME_TYPES
};
const char *frame_name(int type); /* "HELLO"; "?" for none */

struct frame_head {
	int type;
	uint32_t len; /* of the body */
	uint64_t arg;
};
void frame_put_head(unsigned char out[FRAME_HEAD], int type, uint64_t arg, size_t len);
int frame_get_head(const unsigned char in[FRAME_HEAD], struct frame_head *ret_h,
		   struct ferry_error *err);

struct frame_hello {
	uint16_t lowest, highest; /* versions */
	char node[FRAME_NODE_SIZE];
};
/* The encoders return the length of what they wrote into OUT, of FRAME_SMALL_MAX bytes. */
size_t frame_put_hello(unsigned char *out, const struct frame_hello *h);
int frame_get_hello(const unsigned char *in, size_t len, struct frame_hello *ret_h,
		    struct ferry_error *err);

size_t frame_put_welcome(unsigned char *out, const char *node);
int frame_get_welcome(const unsigned char *in, size_t len, char ret_node[FRAME_NODE_SIZE],
		      struct ferry_error *err);

enum frame_area { AREA_FILES, AREA_CHECKPOINT, AREAS };

/* Body of PUT and GET, and of LIST, where the name is a directory's. */
struct frame_request {
	enum frame_area area;
	bool resume; /* ask what the receiver already has before sending */
	uint8_t share, shares; /* GET: this connection's part */
	uint64_t amount; /* PUT: bytes to reserve; GET: bytes a second at most, 0: no limit */
	char name[FRAME_NAME_SIZE];
	char store[FRAME_NAME_SIZE]; /* area checkpoint: the directory; "": the default one */
};
size_t frame_put_request(unsigned char *out, const struct frame_request *w);
int frame_get_request(const unsigned char *in, size_t len, struct frame_request *ret_w,
		      struct ferry_error *err);

struct frame_data {
	uint64_t digest;
	bool packed; /* zstd */
	uint32_t extent; /* bytes of the file that it covers, zero pages included */
	unsigned char mask[SPARSE_MASK]; /* which of its pages are in the body */
};
void frame_put_data(unsigned char out[FRAME_DATA_HEAD], const struct frame_data *d);
/* LEN: of the whole body, with the bytes that follow. */
int frame_get_data(const unsigned char in[FRAME_DATA_HEAD], size_t len, struct frame_data *ret_d,
		   struct ferry_error *err);

/* REFUSED and CANCEL: an errno as Linux numbers them, and a line of text. */
size_t frame_put_text(unsigned char *out, const char *text);
void frame_get_text(const unsigned char *in, size_t len, char ret_text[FRAME_TEXT_MAX + 1]);

bool frame_token_valid(const unsigned char *in,
		       size_t len); /* FRAME_TOKEN_LEN hex digits in lower case */
/* A relative path: at most FRAME_DEPTH_MAX components of [A-Za-z0-9._+:@-], none empty or beginning
 * with a dot, each at most 200 bytes. Or the name of a checkpoint, DOMAIN.ID[.ram|.json], with any
 * domain_name_valid() DOMAIN. */
bool frame_path_valid(const char *path);

uint64_t frame_u64(const unsigned char *in);
void frame_put_u64(unsigned char *out, uint64_t v);

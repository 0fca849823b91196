/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Frame encoding, as specified in doc/reference/wire-format.md. Body encoders write at most
 * FRAME_CONTROL_MAX bytes to OUT and return the length. Decoders fail with -EBADMSG on a wrong
 * length or an invalid value. Whatever they accept, including names, is safe to use, apart from
 * checks that depend on the receiver's disk.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/transfer/sparse.h"
#include "lib/util/error.h"

#define FRAME_MAGIC "ferry-transfer\n" /* sent without the NUL */
#define FRAME_VERSION 1

/* Sizes in bytes */
#define FRAME_HEADER_SIZE 16
#define FRAME_DATA_HEADER_SIZE 32 /* precedes the pages in a DATA body */
#define FRAME_CHUNK SPARSE_MAX
#define FRAME_BODY_MAX (FRAME_CHUNK + 64)
#define FRAME_CONTROL_MAX 8192 /* any body except DATA; fits the longest ASK */
#define FRAME_SIZE_MAX (1ULL << 42) /* a file of 4 TiB needs a digest table of 64 MiB */
#define FRAME_SIZE_UNKNOWN UINT64_MAX
#define FRAME_NODE_SIZE 64
#define FRAME_NAME_SIZE 1024
#define FRAME_TEXT_MAX 500

#define FRAME_ASK_MAX 1024 /* digests per ASK */
#define FRAME_DEPTH_MAX 16 /* path components */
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
	/* Earlier builds used 19 and 20 to list directories. Do not reuse these numbers. */
	FRAME_TYPES
};

#define FRAME_OBSOLETE_LIST 19

/* For example "HELLO"; "?" if TYPE is invalid. */
const char *frame_name(int type);

struct frame_header {
	int type;
	uint32_t len; /* of the body */
	uint64_t arg;
};

void frame_encode_header(unsigned char out[FRAME_HEADER_SIZE], int type, uint64_t arg, size_t len);
int frame_decode_header(const unsigned char in[FRAME_HEADER_SIZE], struct frame_header *ret_header,
			struct ferry_error *err);

struct frame_hello {
	uint16_t lowest, highest; /* versions */
	char node[FRAME_NODE_SIZE];
};

size_t frame_encode_hello(unsigned char *out, const struct frame_hello *hello);
int frame_decode_hello(const unsigned char *in, size_t len, struct frame_hello *ret_hello,
		       struct ferry_error *err);

size_t frame_encode_welcome(unsigned char *out, const char *node);
int frame_decode_welcome(const unsigned char *in, size_t len, char ret_node[FRAME_NODE_SIZE],
			 struct ferry_error *err);

enum frame_area { AREA_FILES, AREA_CHECKPOINT, AREAS };

/* Body of PUT and GET. The decoder fails with -EINVAL if the name is invalid. */
struct frame_request {
	enum frame_area area;
	bool resume; /* skip the chunks that the receiver already has */
	uint8_t stripe, stripes; /* GET: index of this connection, and number of connections */
	uint64_t amount; /* PUT: bytes to reserve; GET: bytes per second, 0 for no limit */
	char name[FRAME_NAME_SIZE];
	char store[FRAME_NAME_SIZE]; /* directory for AREA_CHECKPOINT; "" for the default */
};

size_t frame_encode_request(unsigned char *out, const struct frame_request *request);
int frame_decode_request(const unsigned char *in, size_t len, struct frame_request *ret_request,
			 struct ferry_error *err);

struct frame_data {
	uint64_t digest;
	bool compressed; /* zstd */
	uint32_t extent; /* length in the file, including zero pages */
	unsigned char mask[SPARSE_MASK]; /* pages present in the body */
};

void frame_encode_data(unsigned char out[FRAME_DATA_HEADER_SIZE], const struct frame_data *data);

/* LEN is the length of the whole body, including the pages. */
int frame_decode_data(const unsigned char in[FRAME_DATA_HEADER_SIZE], size_t len,
		      struct frame_data *ret_data, struct ferry_error *err);

/* Body of REFUSED and CANCEL. Long text is truncated; unprintable bytes decode as '?'. */
size_t frame_encode_text(unsigned char *out, const char *text);
void frame_decode_text(const unsigned char *in, size_t len, char ret_text[FRAME_TEXT_MAX + 1]);

/*
 * Accepts a relative path of at most FRAME_DEPTH_MAX components, each 1 to 200 characters from
 * [A-Za-z0-9._+:@-] and without a leading dot. Also accepts DOMAIN.ID[.ram|.json] for any DOMAIN
 * that satisfies domain_name_valid().
 */
bool frame_path_valid(const char *path);

uint64_t frame_decode_u64(const unsigned char *in);
void frame_encode_u64(unsigned char *out, uint64_t value);

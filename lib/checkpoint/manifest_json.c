/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
/* The manifest's text. The parser must cope with anything that a disk may hold. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "lib/checkpoint/manifest.h"
#include "lib/util/cleanup.h"
#include "lib/util/json.h"
#include "lib/util/ocf.h"

#define CHUNK_HEX 24
#define HASH_HEX 16
#define FIRST "{\"format\":"
#define CHECK_LEN (sizeof ",\"check\":\"0123456789abcdef\"}" - 1)
#define COMMAS_MAX \
	4096 /* far more than any manifest has; json-c allocates an object for each member */

static void check_text(char out[CHECK_LEN + 1], const char *text, size_t len)
{
	snprintf(out, CHECK_LEN + 1, ",\"check\":\"%016" PRIx64 "\"}",
		 (uint64_t)XXH3_64bits(text, len));
}

/* ---- writing ---- */

static void put_hex(char *p, uint64_t v, int digits)
{
	while (digits-- > 0) {
		p[digits] = "0123456789abcdef"[v & 15];
		v >>= 4;
	}
}

static struct json_object *chunks_make(const struct manifest *manifest)
{
	size_t len = manifest->nchunks * CHUNK_HEX; /* at most MANIFEST_TEXT_MAX */
	ferry_autofree char *hex = malloc(len + 1);

	if (!hex)
		return NULL;
	for (size_t i = 0; i < manifest->nchunks; i++) {
		put_hex(hex + i * CHUNK_HEX, manifest->chunks[i].digest, HASH_HEX);
		put_hex(hex + i * CHUNK_HEX + HASH_HEX, manifest->chunks[i].stored,
			CHUNK_HEX - HASH_HEX);
	}
	return json_object_new_string_len(hex, (int)len);
}

static bool add_string(struct json_object *o, const char *key, const char *s)
{
	return json_add(o, key, json_object_new_string(s));
}

static bool add_u64(struct json_object *o, const char *key, uint64_t n)
{
	return json_add(o, key, json_object_new_uint64(n));
}

static bool members_add(struct json_object *o, const struct manifest *manifest)
{
	char whole[HASH_HEX + 1] = "";

	put_hex(whole, manifest->whole, HASH_HEX);
	return add_u64(o, "format",
		       manifest->signature[0] ? MANIFEST_FORMAT : MANIFEST_FORMAT_UNSIGNED) &&
	       add_string(o, "id", manifest->id) && add_string(o, "domain", manifest->domain) &&
	       add_string(o, "uuid", manifest->uuid) && add_string(o, "node", manifest->node) &&
	       json_add(o, "made_ms", json_object_new_int64(manifest->made_ms)) &&
	       add_string(o, "how", manifest->how) &&
	       add_string(o, "resource", manifest->resource) &&
	       add_u64(o, "epoch", manifest->epoch) && add_string(o, "nonce", manifest->nonce) &&
	       (!manifest->claim[0] || add_string(o, "claim", manifest->claim)) &&
	       add_u64(o, "qemu", manifest->qemu) && add_u64(o, "libvirt", manifest->libvirt) &&
	       add_string(o, "machine", manifest->machine) && add_string(o, "cpu", manifest->cpu) &&
	       add_string(o, "host_cpu", manifest->host_cpu) &&
	       add_u64(o, "ram_kib", manifest->ram_kib) &&
	       add_u64(o, "image_bytes", manifest->image_bytes) &&
	       add_u64(o, "chunk_bytes", manifest->chunk_bytes) && add_string(o, "whole", whole) &&
	       add_u64(o, "stored_bytes", manifest->stored_bytes) &&
	       (!manifest->signature[0] || (add_string(o, "key", manifest->key) &&
					    add_string(o, "signature", manifest->signature))) &&
	       json_add(o, "chunks", chunks_make(manifest));
}

int manifest_to_json(const struct manifest *manifest, char **ret_text, size_t *ret_len,
		     struct ferry_error *err)
{
	json_auto struct json_object *o = NULL;
	const char *body;
	char *text;
	size_t len = 0;
	int r = manifest_check(manifest, err);

	if (r < 0)
		return r;
	o = json_object_new_object();
	body = o && members_add(o, manifest)
		       ? json_object_to_json_string_length(o, JSON_C_TO_STRING_PLAIN, &len)
		       : NULL;
	text = body && len > 1 ? malloc(len + CHECK_LEN + 1) : NULL;
	if (!text)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory for a manifest");
	len--; /* without the closing brace */
	memcpy(text, body, len);
	check_text(text + len, text, len);
	*ret_text = text;
	*ret_len = len + CHECK_LEN;
	return 0;
}

/* ---- reading ---- */

static int digit(char c)
{
	if (c >= '0' && c <= '9')
		return c - '0';
	return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

static bool get_hex(const char *p, int digits, uint64_t *ret)
{
	uint64_t v = 0;

	for (int i = 0; i < digits; i++) {
		int d = digit(p[i]);

		if (d < 0)
			return false;
		v = v << 4 | (uint64_t)d;
	}
	*ret = v;
	return true;
}

static bool anything(const char *s)
{
	(void)s; /* manifest_check() looks at it afterwards */
	return true;
}

static bool hash_valid(const char *s)
{
	uint64_t v;

	return strlen(s) == HASH_HEX && get_hex(s, HASH_HEX, &v);
}

/* The list of chunks, which is nearly all of a manifest, as it lies in TEXT, so that not even
 * json-c copies it. */
struct list {
	const char *hex; /* NULL: there is none */
	size_t len;
};

static struct list find_list(const char *text, size_t len)
{
	static const char name[] = "\"chunks\":\"";
	const char *hex = memmem(text, len, name, sizeof name - 1), *end;

	if (hex)
		hex += sizeof name - 1;
	end = hex ? memchr(hex, '"', len - (size_t)(hex - text)) : NULL;
	return end ? (struct list){ hex, (size_t)(end - hex) } : (struct list){ NULL, 0 };
}

/* Parse all other members: TEXT with an empty list. */
static struct json_object *others(const char *text, size_t len, const struct list *l,
				  struct ferry_error *err)
{
	size_t before = l->hex ? (size_t)(l->hex - text) : len, rest = len - l->len;
	ferry_autofree char *copy = malloc(rest + 1);

	if (!copy) {
		error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory to read a manifest");
		return NULL;
	}
	memcpy(copy, text, before);
	memcpy(copy + before, text + before + l->len, rest - before);
	return json_read_object(copy, rest, err);
}

static int chunks_read(struct json_object *o, const struct list *l, bool keep,
		       struct manifest *manifest, struct ferry_error *err)
{
	size_t n = l->len / CHUNK_HEX;
	const char *hex = l->hex;
	struct json_object *v;
	uint64_t sum = 0;
	int r;

	if (!hex || !json_object_object_get_ex(o, "chunks", &v) ||
	    !json_object_is_type(v, json_type_string) || json_object_get_string_len(v) != 0)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "member \"chunks\" is missing or has a bad value");
	if (l->len % CHUNK_HEX != 0 || n == 0 || n > MANIFEST_CHUNKS_MAX)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "member \"chunks\" has an impossible length");
	r = manifest_check_head(manifest, n, err);
	for (size_t i = 0; r == 0 && i < n; i++, hex += CHUNK_HEX) {
		uint64_t digest, stored;

		if (!get_hex(hex, HASH_HEX, &digest) ||
		    !get_hex(hex + HASH_HEX, CHUNK_HEX - HASH_HEX, &stored))
			return error_set(err, OCF_ERR_GENERIC, EINVAL,
					 "member \"chunks\" holds something else than hex digits");
		r = manifest_check_chunk(manifest, i, (uint32_t)stored, &sum, err);
		if (r == 0 && keep)
			r = manifest_add(manifest, digest, (uint32_t)stored, err);
	}
	return r < 0 ? r : manifest_check_sum(manifest, sum, err);
}

static int numbers_read(struct json_object *o, struct manifest *manifest, struct ferry_error *err)
{
	const struct {
		const char *key;
		uint64_t *to;
	} of[] = {
		{ "epoch", &manifest->epoch },
		{ "qemu", &manifest->qemu },
		{ "libvirt", &manifest->libvirt },
		{ "ram_kib", &manifest->ram_kib },
		{ "image_bytes", &manifest->image_bytes },
		{ "stored_bytes", &manifest->stored_bytes },
	};
	uint64_t chunk_bytes = 0;
	int r = json_read_i64(o, "made_ms", &manifest->made_ms, err);

	for (size_t i = 0; r == 0 && i < sizeof of / sizeof *of; i++)
		r = json_read_u64(o, of[i].key, UINT64_MAX, of[i].to, err);
	if (r == 0)
		r = json_read_u64(o, "chunk_bytes", UINT32_MAX, &chunk_bytes, err);
	manifest->chunk_bytes = (uint32_t)chunk_bytes;
	return r;
}

static int strings_read(struct json_object *o, struct manifest *manifest, struct ferry_error *err)
{
	const struct {
		const char *key;
		char *to;
		size_t size;
	} of[] = {
		{ "id", manifest->id, sizeof manifest->id },
		{ "domain", manifest->domain, sizeof manifest->domain },
		{ "uuid", manifest->uuid, sizeof manifest->uuid },
		{ "node", manifest->node, sizeof manifest->node },
		{ "how", manifest->how, sizeof manifest->how },
		{ "resource", manifest->resource, sizeof manifest->resource },
		{ "nonce", manifest->nonce, sizeof manifest->nonce },
		{ "machine", manifest->machine, sizeof manifest->machine },
		{ "cpu", manifest->cpu, sizeof manifest->cpu },
		{ "host_cpu", manifest->host_cpu, sizeof manifest->host_cpu },
	};
	char whole[HASH_HEX + 1] = "";
	int r = 0;

	for (size_t i = 0; r == 0 && i < sizeof of / sizeof *of; i++)
		r = json_read_string(o, of[i].key, anything, of[i].to, of[i].size, err);
	if (r == 0)
		r = json_read_string(o, "whole", hash_valid, whole, sizeof whole, err);
	if (r == 0 && json_object_object_get_ex(o, "claim", NULL))
		r = json_read_string(o, "claim", nonce_valid, manifest->claim,
				     sizeof manifest->claim, err);
	if (r == 0)
		get_hex(whole, HASH_HEX, &manifest->whole);
	return r;
}

static int signature_read(struct json_object *o, struct manifest *manifest, struct ferry_error *err)
{
	uint64_t format = 0;
	int r = json_read_u64(o, "format", MANIFEST_FORMAT, &format, err);

	if (r < 0 || format == MANIFEST_FORMAT_UNSIGNED)
		return r;
	r = json_read_string(o, "key", name_valid, manifest->key, sizeof manifest->key, err);
	if (r < 0)
		return r;
	return json_read_string(o, "signature", name_valid, manifest->signature,
				sizeof manifest->signature, err);
}

/* Checks the format's number and the checksum before json-c sees the text, and that json-c cannot
 * be made to exhaust the memory. */
static int text_check(const char *text, size_t len, struct ferry_error *err)
{
	const size_t first = sizeof FIRST - 1;
	char sum[CHECK_LEN + 1];
	unsigned long long format = 0;
	size_t i = first, commas = 0;

	if (len > MANIFEST_TEXT_MAX)
		return error_set(err, OCF_ERR_GENERIC, EINVAL, "no manifest: longer than %d bytes",
				 MANIFEST_TEXT_MAX);
	if (len < first + CHECK_LEN || memcmp(text, FIRST, first) != 0)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "no manifest: it does not begin as one");
	for (; i < len && i < first + 9 && digit(text[i]) >= 0 && digit(text[i]) < 10; i++)
		format = 10 * format + (unsigned int)digit(text[i]);
	if (i == first || text[i] != ',')
		return error_set(err, OCF_ERR_GENERIC, EINVAL, "no manifest: it names no format");
	if (format != MANIFEST_FORMAT && format != MANIFEST_FORMAT_UNSIGNED)
		return error_set(err, OCF_ERR_GENERIC, format ? EPROTONOSUPPORT : EINVAL,
				 "a manifest of format %llu, and this Ferry knows %d", format,
				 MANIFEST_FORMAT);
	check_text(sum, text, len - CHECK_LEN);
	if (memcmp(text + len - CHECK_LEN, sum, CHECK_LEN) != 0)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "the manifest is damaged or cut off: its checksum is wrong or not "
				 "there");
	for (i = 0; i < len; i++)
		commas += text[i] == ',';
	if (commas > COMMAS_MAX)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "no manifest: it has too many members");
	return 0;
}

static int from_json(const char *text, size_t len, bool keep, struct manifest *ret_m,
		     struct ferry_error *err)
{
	json_auto struct json_object *o = NULL;
	struct manifest manifest;
	struct list l;
	int r;

	r = text_check(text, len, err);
	if (r < 0)
		return r;
	l = find_list(text, len);
	o = others(text, len, &l, err);
	if (!o)
		return -EINVAL;
	memset(&manifest, 0, sizeof manifest);
	r = strings_read(o, &manifest, err);
	if (r == 0)
		r = numbers_read(o, &manifest, err);
	if (r == 0)
		r = signature_read(o, &manifest, err);
	if (r == 0)
		r = chunks_read(o, &l, keep, &manifest, err);
	if (r < 0)
		manifest_clear(&manifest);
	else
		*ret_m = manifest;
	return r;
}

int manifest_from_json(const char *text, size_t len, struct manifest *ret_m,
		       struct ferry_error *err)
{
	return from_json(text, len, true, ret_m, err);
}

int manifest_head_from_json(const char *text, size_t len, struct manifest *ret_m,
			    struct ferry_error *err)
{
	return from_json(text, len, false, ret_m, err);
}

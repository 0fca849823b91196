/* SPDX-License-Identifier: GPL-2.0-or-later */
/* JSON encoding of checkpoint manifests. The parser's input is untrusted. */
/* Pure: no I/O, no clock. */
#include <errno.h>
#include <glib.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "lib/checkpoint/manifest.h"
#include "lib/util/cleanup.h"
#include "lib/util/json_fields.h"

#define CHUNK_HEX 24
#define HASH_HEX 16
#define PREFIX "{\"format\":"
#define CHECK_LEN (sizeof ",\"check\":\"0123456789abcdef\"}" - 1)
/* Bounds json-c's allocations, one per member. Far above what a real manifest has. */
#define COMMAS_MAX 4096

/* The values are validated later, by manifest_check_head(). */
static const struct json_field head_fields[] = {
	{ "id", JSON_MEMBER(manifest, id) },
	{ "domain", JSON_MEMBER(manifest, domain) },
	{ "uuid", JSON_MEMBER(manifest, uuid) },
	{ "node", JSON_MEMBER(manifest, node) },
	{ "made_ms", JSON_MEMBER(manifest, made_ms) },
	{ "how", JSON_MEMBER(manifest, how) },
	{ "resource", JSON_MEMBER(manifest, resource) },
	{ "epoch", JSON_MEMBER(manifest, epoch) },
	{ "nonce", JSON_MEMBER(manifest, nonce) },
	{ "claim", JSON_MEMBER(manifest, claim), .valid = nonce_valid, .sparse = true },
	{ "qemu", JSON_MEMBER(manifest, qemu) },
	{ "libvirt", JSON_MEMBER(manifest, libvirt) },
	{ "machine", JSON_MEMBER(manifest, machine) },
	{ "cpu", JSON_MEMBER(manifest, cpu) },
	{ "host_cpu", JSON_MEMBER(manifest, host_cpu) },
	{ "ram_kib", JSON_MEMBER(manifest, ram_kib) },
	{ "image_bytes", JSON_MEMBER(manifest, image_bytes) },
	{ "chunk_bytes", JSON_MEMBER(manifest, chunk_bytes) },
	{ 0 },
};

static const struct json_field signature_fields[] = {
	{ "key", JSON_MEMBER(manifest, key), .valid = name_valid },
	{ "signature", JSON_MEMBER(manifest, signature), .valid = name_valid },
	{ 0 },
};

static void format_checksum(char out[CHECK_LEN + 1], const char *text, size_t len)
{
	snprintf(out, CHECK_LEN + 1, ",\"check\":\"%016" PRIx64 "\"}",
		 (uint64_t)XXH3_64bits(text, len));
}

/* ---- writing ---- */

static void put_hex(char *p, uint64_t value, int digits)
{
	while (digits-- > 0) {
		p[digits] = "0123456789abcdef"[value & 15];
		value >>= 4;
	}
}

static struct json_object *format_chunks(const struct manifest *manifest)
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

static bool add_members(struct json_object *obj, const struct manifest *manifest)
{
	char whole[HASH_HEX + 1] = "";

	put_hex(whole, manifest->whole, HASH_HEX);
	json_add_u64(obj, "format",
		     manifest->signature[0] ? MANIFEST_FORMAT : MANIFEST_FORMAT_UNSIGNED);
	json_add_fields(obj, head_fields, manifest);
	json_add_string(obj, "whole", whole);
	json_add_u64(obj, "stored_bytes", manifest->stored_bytes);
	if (manifest->signature[0])
		json_add_fields(obj, signature_fields, manifest);
	return json_add(obj, "chunks", format_chunks(manifest));
}

int manifest_to_json(const struct manifest *manifest, char **ret_text, size_t *ret_len,
		     struct ferry_error *err)
{
	json_auto struct json_object *obj = NULL;
	const char *body = NULL;
	char *text = NULL;
	size_t len = 0;
	int r = manifest_check(manifest, err);

	if (r < 0)
		return r;
	obj = json_object_new_object();
	if (obj && add_members(obj, manifest))
		body = json_object_to_json_string_length(obj, JSON_C_TO_STRING_PLAIN, &len);
	if (body && len > 1)
		text = malloc(len + CHECK_LEN + 1);
	if (!text)
		return error_fail(err, ENOMEM, "out of memory formatting manifest");
	len--; /* without the closing brace */
	memcpy(text, body, len);
	format_checksum(text + len, text, len);
	*ret_text = text;
	*ret_len = len + CHECK_LEN;
	return 0;
}

/* ---- reading ---- */

static int hex_value(char c)
{
	if (c >= '0' && c <= '9')
		return c - '0';
	return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

static bool get_hex(const char *p, int digits, uint64_t *ret)
{
	uint64_t value = 0;

	for (int i = 0; i < digits; i++) {
		int digit = hex_value(p[i]);

		if (digit < 0)
			return false;
		value = value << 4 | (uint64_t)digit;
	}
	*ret = value;
	return true;
}

static bool hash_valid(const char *str)
{
	uint64_t value;

	return strlen(str) == HASH_HEX && get_hex(str, HASH_HEX, &value);
}

/* The chunk list is nearly all of a manifest, so it is parsed in place, not copied by json-c. */
struct chunk_list {
	const char *hex; /* NULL if missing */
	size_t len;
};

static struct chunk_list find_chunk_list(const char *text, size_t len)
{
	static const char name[] = "\"chunks\":\"";
	const char *hex = memmem(text, len, name, sizeof name - 1), *end;

	if (!hex)
		return (struct chunk_list){ NULL, 0 };
	hex += sizeof name - 1;
	end = memchr(hex, '"', len - (size_t)(hex - text));
	if (!end)
		return (struct chunk_list){ NULL, 0 };
	return (struct chunk_list){ hex, (size_t)(end - hex) };
}

/* Parse TEXT as if its chunk list were an empty string. */
static int parse_without_chunks(const char *text, size_t len, const struct chunk_list *list,
				struct json_object **ret_obj, struct ferry_error *err)
{
	size_t before = list->hex ? (size_t)(list->hex - text) : len, rest = len - list->len;
	ferry_autofree char *copy = malloc(rest + 1);

	if (!copy)
		return error_fail(err, ENOMEM, "out of memory reading manifest");
	memcpy(copy, text, before);
	memcpy(copy + before, text + before + list->len, rest - before);
	*ret_obj = json_read_object(copy, rest, err);
	return *ret_obj ? 0 : -EINVAL;
}

static int read_chunks(struct json_object *obj, const struct chunk_list *list, bool keep_chunks,
		       struct manifest *manifest, struct ferry_error *err)
{
	size_t n = list->len / CHUNK_HEX;
	const char *hex = list->hex;
	struct json_object *value;
	uint64_t sum = 0;
	int r;

	if (!hex || !json_object_object_get_ex(obj, "chunks", &value) ||
	    !json_object_is_type(value, json_type_string) || json_object_get_string_len(value) != 0)
		return error_fail(err, EINVAL, "member \"chunks\" is missing or has a bad value");
	if (list->len % CHUNK_HEX != 0 || n == 0 || n > MANIFEST_CHUNKS_MAX)
		return error_fail(err, EINVAL, "member \"chunks\" has an invalid length");
	r = manifest_check_head(manifest, n, err);
	if (r < 0)
		return r;
	for (size_t i = 0; i < n; i++, hex += CHUNK_HEX) {
		uint64_t digest, stored;

		if (!get_hex(hex, HASH_HEX, &digest) ||
		    !get_hex(hex + HASH_HEX, CHUNK_HEX - HASH_HEX, &stored))
			return error_fail(err, EINVAL, "member \"chunks\" is not hexadecimal");
		r = manifest_check_chunk(manifest, i, (uint32_t)stored, &sum, err);
		if (r < 0)
			return r;
		if (!keep_chunks)
			continue;
		r = manifest_add(manifest, digest, (uint32_t)stored, err);
		if (r < 0)
			return r;
	}
	return manifest_check_sum(manifest, sum, err);
}

static int read_head(struct json_object *obj, struct manifest *manifest, struct ferry_error *err)
{
	char whole[HASH_HEX + 1] = "";
	uint64_t format;

	if (json_read_fields(obj, head_fields, manifest, err) < 0 ||
	    json_read_string(obj, "whole", hash_valid, whole, sizeof whole, err) < 0 ||
	    json_read_u64(obj, "stored_bytes", UINT64_MAX, &manifest->stored_bytes, err) < 0 ||
	    json_read_u64(obj, "format", MANIFEST_FORMAT, &format, err) < 0)
		return -EINVAL;
	get_hex(whole, HASH_HEX, &manifest->whole);
	if (format == MANIFEST_FORMAT_UNSIGNED)
		return 0;
	return json_read_fields(obj, signature_fields, manifest, err);
}

/* Check format, checksum and size limits before json-c sees the text. */
static int check_envelope(const char *text, size_t len, struct ferry_error *err)
{
	const size_t prefix_len = sizeof PREFIX - 1;
	char sum[CHECK_LEN + 1];
	unsigned long long format = 0;
	size_t i = prefix_len, commas = 0;

	if (len > MANIFEST_TEXT_MAX)
		return error_fail(err, EINVAL, "invalid manifest: longer than %d bytes",
				  MANIFEST_TEXT_MAX);
	if (len < prefix_len + CHECK_LEN || memcmp(text, PREFIX, prefix_len) != 0)
		return error_fail(err, EINVAL, "invalid manifest: bad header");
	for (; i < len && i < prefix_len + 9 && g_ascii_isdigit(text[i]); i++)
		format = 10 * format + (unsigned int)hex_value(text[i]);
	if (i == prefix_len || text[i] != ',')
		return error_fail(err, EINVAL, "invalid manifest: no format number");
	if (format != MANIFEST_FORMAT && format != MANIFEST_FORMAT_UNSIGNED)
		return error_fail(err, format ? EPROTONOSUPPORT : EINVAL,
				  "unsupported manifest format %llu; expected %d", format,
				  MANIFEST_FORMAT);
	format_checksum(sum, text, len - CHECK_LEN);
	if (memcmp(text + len - CHECK_LEN, sum, CHECK_LEN) != 0)
		return error_fail(err, EINVAL,
				  "manifest is damaged or truncated: bad or missing checksum");
	for (i = 0; i < len; i++)
		commas += text[i] == ',';
	if (commas > COMMAS_MAX)
		return error_fail(err, EINVAL, "invalid manifest: too many members");
	return 0;
}

static int parse_manifest(const char *text, size_t len, bool keep_chunks,
			  struct manifest *ret_manifest, struct ferry_error *err)
{
	json_auto struct json_object *obj = NULL;
	struct manifest manifest;
	struct chunk_list list;
	int r;

	r = check_envelope(text, len, err);
	if (r < 0)
		return r;
	list = find_chunk_list(text, len);
	r = parse_without_chunks(text, len, &list, &obj, err);
	if (r < 0)
		return r;
	memset(&manifest, 0, sizeof manifest);
	r = read_head(obj, &manifest, err);
	if (r < 0)
		return r;
	r = read_chunks(obj, &list, keep_chunks, &manifest, err);
	if (r < 0) {
		manifest_clear(&manifest);
		return r;
	}
	*ret_manifest = manifest;
	return 0;
}

int manifest_from_json(const char *text, size_t len, struct manifest *ret_manifest,
		       struct ferry_error *err)
{
	return parse_manifest(text, len, true, ret_manifest, err);
}

int manifest_head_from_json(const char *text, size_t len, struct manifest *ret_manifest,
			    struct ferry_error *err)
{
	return parse_manifest(text, len, false, ret_manifest, err);
}

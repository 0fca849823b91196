/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Manifests with a valid checksum but invalid members. */
#include <inttypes.h>
#include <xxhash.h>

#include "tests/unit/checkpoint/manifest_kit.h"

/* BODY lacks its closing brace. The caller frees the result. */
static char *append_checksum(const char *body, size_t *ret_len)
{
	char *text = malloc(strlen(body) + 64);

	assert_non_null(text);
	*ret_len = (size_t)sprintf(text, "%s,\"check\":\"%016" PRIx64 "\"}", body,
				   (uint64_t)XXH3_64bits(body, strlen(body)));
	return text;
}

/* Replace FROM with TO in the sample and parse it. Expect MESSAGE, or success if it is NULL. */
static void check_edit(const char *from, const char *to, const char *message)
{
	size_t len;
	char *text = NULL, *match, *body, *edited;

	serialize(&sample, &text, &len);
	*strstr(text, ",\"check\"") = '\0';
	match = strstr(text, from);
	if (!match)
		fail_msg("no %s in %s", from, text);
	body = malloc(strlen(text) + strlen(to) + 1);
	assert_non_null(body);
	sprintf(body, "%.*s%s%s", (int)(match - text), text, to, match + strlen(from));
	edited = append_checksum(body, &len);
	if (message) {
		assert_parse_fails(edited, len, message);
	} else {
		struct manifest manifest;

		assert_int_equal(manifest_from_json(edited, len, &manifest, NULL), 0);
		assert_manifest_equal(&sample, &manifest);
		manifest_clear(&manifest);
	}
	free(edited);
	free(body);
	free(text);
}

static void test_bad_members(void **state)
{
	static const char *const names[] = {
		"id",	       "domain",      "uuid",  "node",	       "made_ms",
		"how",	       "resource",    "epoch", "nonce",	       "qemu",
		"libvirt",     "machine",     "cpu",   "host_cpu",     "ram_kib",
		"image_bytes", "chunk_bytes", "whole", "stored_bytes", "chunks",
	};

	(void)state;
	/* Unknown members are ignored. */
	check_edit("\"node\"", "\"new\":{\"a\":[1,2]},\"node\"", NULL);
	for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
		char quoted[32], key[32], missing[32], wrong_type[48];

		snprintf(quoted, sizeof quoted, "\"%s\"", names[i]);
		snprintf(key, sizeof key, "\"%s\":", names[i]);
		snprintf(missing, sizeof missing, "\"no-%s\":", names[i]);
		check_edit(key, missing, quoted);
		snprintf(wrong_type, sizeof wrong_type, "\"%s\":[],\"x\":", names[i]);
		check_edit(key, wrong_type, quoted);
	}
	check_edit("{\"format\":1", "{\"format\":2", "key");
	check_edit("{\"format\":1", "{\"format\":0", "format 0");
	check_edit("{\"format\":1", "{\"format\":\"1\"", "no format number");
	check_edit("{\"format\":1", "{\"format\":99999999999999999999", "no format number");
	check_edit("{\"format\":1", "{\"form\":1", "bad header");
	check_edit(ID, "00112233445566778899aabbccddeefg", "\"id\"");
	check_edit(ID, "0011", "\"id\"");
	check_edit("vm1.x", "../vm1", "domain");
	check_edit("vm1.x", "vm1\\u0000x", "domain");
	check_edit("vm1.x", "", "domain");
	check_edit(UUID, "11111111-2222-3333-4444-55555555555", "uuid");
	check_edit("\"node1\"", "\"a b\"", "node");
	check_edit("\"stop\"", "\"\"", "how");
	check_edit("\"r0\"", "\"r/0\"", "resource");
	check_edit("\"r0\"", "\"\"", "resource");
	check_edit(NONCE, "zz", "nonce");
	check_edit("\"epoch\":7", "\"epoch\":0", "epoch");
	check_edit("\"epoch\":7", "\"epoch\":-7", "epoch");
	check_edit("\"epoch\":7", "\"epoch\":7.0", "epoch");
	check_edit("\"epoch\":7", "\"epoch\":18446744073709551614", "epoch");
	check_edit("\"qemu\":7002022", "\"qemu\":9223372036854775808", "qemu");
	check_edit("pc-q35", "pc\\n-q35", "machine");
	check_edit("pc-q35", "pc\xc3\xa9-q35", "machine");
	check_edit("pc-q35", "pc-----------------------------------------------------------q35",
		   "machine");
	check_edit("\"ram_kib\":1048576", "\"ram_kib\":0", "ram_kib");
	check_edit("\"made_ms\":1700000000123", "\"made_ms\":-1", "made_ms");
	check_edit("\"chunk_bytes\":1048576", "\"chunk_bytes\":524288", "chunk_bytes");
	check_edit("\"chunk_bytes\":1048576", "\"chunk_bytes\":0", "chunk_bytes");
	check_edit("\"image_bytes\":3145805", "\"image_bytes\":0", "image_bytes");
	check_edit("\"image_bytes\":3145805", "\"image_bytes\":3145728", "chunks");
	check_edit("\"image_bytes\":3145805", "\"image_bytes\":4194305", "chunks");
	check_edit("\"image_bytes\":3145805", "\"image_bytes\":9223372036854775807", "image_bytes");
	check_edit("\"stored_bytes\":1060864", "\"stored_bytes\":1060865", "stored_bytes");
	check_edit("00ff00ff00ff00ff", "00FF00ff00ff00ff", "whole");
	check_edit("00ff00ff00ff00ff", "00ff00ff00ff00f", "whole");
	check_edit("fedcba9876543210", "fedcba987654321g", "chunks");
	check_edit("fedcba9876543210", "fedcba987654321", "chunks");
	check_edit("fedcba9876543210", "fedcba9876543210000000000000000000000000", "chunks");
	check_edit("fedcba987654321000000000", "fedcba987654321000100001", "chunk 1 stores more");
	check_edit("fedcba987654321000000000", "fedcba9876543210ffffffff", "chunk 1 stores more");
	check_edit("fedcba987654321000000000", "fedcba987654321000000001", "stored_bytes");
}

/* The member exists only after an interrupted claim. */
static void test_claim(void **state)
{
	struct manifest claimed = sample, manifest;
	char *text;
	size_t len;

	(void)state;
	serialize(&sample, &text, &len);
	assert_null(strstr(text, "claim"));
	free(text);
	strcpy(claimed.claim, ID);
	serialize(&claimed, &text, &len);
	assert_int_equal(manifest_from_json(text, len, &manifest, NULL), 0);
	assert_manifest_equal(&claimed, &manifest);
	manifest_clear(&manifest);
	free(text);
	check_edit("\"nonce\"", "\"claim\":\"zz\",\"nonce\"", "claim");
	check_edit("\"nonce\"", "\"claim\":7,\"nonce\"", "claim");
}

static void test_hostile(void **state)
{
	size_t len, size = 1 << 20;
	char *body = malloc(size), *text;

	(void)state;
	assert_non_null(body);
	/* Excess members are rejected before json-c allocates them. */
	strcpy(body, "{\"format\":1");
	for (len = strlen(body); len + 8 < size; len += 6)
		strcpy(body + len, ",\"a\":1");
	text = append_checksum(body, &len);
	assert_parse_fails(text, len, "too many members");
	free(text);
	strcpy(body, "{\"format\":1,\"a\":");
	memset(body + strlen(body), '[', 5000);
	body[5016] = '\0';
	text = append_checksum(body, &len);
	assert_parse_fails(text, len, "not one JSON object");
	free(text);
	text = append_checksum("{\"format\":1,\"a\":1}", &len);
	assert_parse_fails(text, len, "not one JSON object");
	free(text);
	text = append_checksum("{\"format\":1,\"check\":\"0000000000000000\"", &len);
	assert_parse_fails(text, len, "\"id\"");
	free(text);
	free(body);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_bad_members),
		cmocka_unit_test(test_claim),
		cmocka_unit_test(test_hostile),
	};

	return cmocka_run_group_tests_name("manifest_json", tests, NULL, NULL);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Encoding and validation of the owner record. */
/* Pure: no I/O, no clock. */
#include "lib/owner/record.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <xxhash.h>

#include "lib/util/bytes.h"
#include "lib/util/json_fields.h"

#define MAGIC "FERRYSTP"
#define LAYOUT_VERSION 1
#define HEADER_SIZE 32
#define HASH_OFFSET 24

static const char zero_nonce[NONCE_SIZE] = "00000000000000000000000000000000";

static bool disks_valid(const char *disks)
{
	return disks[strspn(disks, "0123456789abcdef ")] == '\0';
}

/* On shared storage the resource is named after the domain. */
static const struct json_field owner_fields[] = {
	{ "resource", JSON_MEMBER(owner_record, resource), .valid = domain_name_valid },
	{ "domain", JSON_MEMBER(owner_record, domain), .valid = domain_name_valid },
	{ "uuid", JSON_MEMBER(owner_record, uuid), .valid = uuid_valid },
	{ "epoch", JSON_MEMBER(owner_record, epoch) },
	{ "nonce", JSON_MEMBER(owner_record, nonce), .valid = nonce_valid },
	{ "node", JSON_MEMBER(owner_record, node), .valid = name_valid },
	{ 0 },
};

static const struct json_field token_fields[] = {
	{ "move", JSON_MEMBER(handoff_token, migration), .valid = nonce_valid },
	{ "epoch", JSON_MEMBER(handoff_token, epoch) },
	{ "from", JSON_MEMBER(handoff_token, from), .valid = name_valid },
	{ "to", JSON_MEMBER(handoff_token, to), .valid = name_valid },
	{ 0 },
};

static const struct json_field checkpoint_fields[] = {
	{ "id", JSON_MEMBER(owner_checkpoint, id), .valid = nonce_valid },
	{ "store", JSON_MEMBER(owner_checkpoint, store), .valid = store_name_valid },
	{ 0 },
};

static const struct json_field storage_fields[] = {
	{ "disks", JSON_MEMBER(owner_record, disks), .valid = disks_valid, .sparse = true },
	{ "store", JSON_MEMBER(owner_record, store), .valid = store_name_valid, .sparse = true },
	{ "restoring", JSON_MEMBER(owner_record, restoring), .sparse = true, .lenient = true },
	{ "beside", JSON_MEMBER(owner_record, has_sidecar), .sparse = true, .lenient = true },
	{ 0 },
};

/* Hashes the header and the payload, but not the hash field that lies between them. */
static uint64_t slot_hash(const unsigned char *slot, uint32_t len)
{
	unsigned char text[HASH_OFFSET + OWNER_SLOT - HEADER_SIZE];

	memcpy(text, slot, HASH_OFFSET);
	memcpy(text + HASH_OFFSET, slot + HEADER_SIZE, len);
	return XXH3_64bits(text, HASH_OFFSET + len);
}

/* Check that OWNER is consistent. This is done both after reading and before writing. */
static int validate_record(const struct owner_record *owner, struct ferry_error *err)
{
	const struct handoff_token *token = &owner->token;

	if (owner->seq == UINT64_MAX || owner->epoch >= UINT64_MAX - 1)
		return error_fail(err, EINVAL, "seq or epoch would overflow");
	if (!domain_name_valid(owner->resource) || !domain_name_valid(owner->domain) ||
	    !name_valid(owner->node) || !uuid_valid(owner->uuid) || !nonce_valid(owner->nonce))
		return error_fail(err, EINVAL, "malformed name, UUID or nonce");
	if ((owner->epoch == 0) != (strcmp(owner->nonce, zero_nonce) == 0))
		return error_fail(err, EINVAL,
				  "epoch and nonce disagree on whether the guest has run");
	if (owner->saved && (owner->epoch == 0 || !nonce_valid(owner->checkpoint.id) ||
			     !store_name_valid(owner->checkpoint.store)))
		return error_fail(err, EINVAL, "checkpoint is malformed, or in epoch 0");
	if (!owner->has_token)
		return 0;
	if (!nonce_valid(token->migration) || !name_valid(token->from) || !name_valid(token->to))
		return error_fail(err, EINVAL,
				  "handoff token has a malformed migration id or node");
	if (owner->epoch == 0 || token->epoch != owner->epoch)
		return error_fail(err, EINVAL, "handoff token belongs to another epoch");
	if (token->volumes < 1 || token->volumes > OWNER_MAX_VOLUMES)
		return error_fail(err, EINVAL, "handoff token has no volumes, or too many");
	for (unsigned int i = 0; i < token->volumes; i++)
		if (token->volume_bytes[i] == 0 || token->volume_bytes[i] > INT64_MAX)
			return error_fail(err, EINVAL, "handoff token has an invalid volume size");
	return 0;
}

static int parse_token(struct json_object *obj, struct handoff_token *token,
		       struct ferry_error *err)
{
	struct json_object *sizes = json_object_object_get(obj, "volume_bytes");

	if (!json_object_is_type(obj, json_type_object))
		return error_fail(err, EINVAL, "the handoff token is not an object");
	if (json_read_fields(obj, token_fields, token, err) < 0)
		return -EINVAL;

	if (!json_object_is_type(sizes, json_type_array) ||
	    json_object_array_length(sizes) > OWNER_MAX_VOLUMES)
		return error_fail(err, EINVAL, "member \"volume_bytes\" is missing or invalid");
	token->volumes = (unsigned int)json_object_array_length(sizes);
	for (unsigned int i = 0; i < token->volumes; i++) {
		struct json_object *size = json_object_array_get_idx(sizes, i);

		if (!json_object_is_type(size, json_type_int) || json_object_get_int64(size) <= 0)
			return error_fail(err, EINVAL, "member \"volume_bytes\" is invalid");
		token->volume_bytes[i] = json_object_get_uint64(size);
	}
	return 0;
}

static int parse_checkpoint(struct json_object *obj, struct owner_checkpoint *checkpoint,
			    struct ferry_error *err)
{
	if (!json_object_is_type(obj, json_type_object))
		return error_fail(err, EINVAL, "member \"checkpoint\" is not an object");
	return json_read_fields(obj, checkpoint_fields, checkpoint, err);
}

static int parse_payload(struct json_object *obj, struct owner_record *owner,
			 struct ferry_error *err)
{
	struct json_object *member;

	if (json_read_fields(obj, owner_fields, owner, err) < 0)
		return -EINVAL;

	/* An invalid optional member invalidates the record: it must not pass for absent. */
	owner->has_token = json_object_object_get_ex(obj, "certificate", &member);
	if (!owner->has_token && json_object_object_get_ex(obj, "switchover", &member))
		owner->has_token = owner->token.provisional = true;
	if (owner->has_token && parse_token(member, &owner->token, err) < 0)
		return -EINVAL;
	if (json_read_fields(obj, storage_fields, owner, err) < 0)
		return -EINVAL;
	owner->held = json_get_bool(obj, "held");
	owner->saved = json_object_object_get_ex(obj, "checkpoint", &member);
	if (owner->saved && parse_checkpoint(member, &owner->checkpoint, err) < 0)
		return -EINVAL;
	return 0;
}

int owner_from_json(const char *text, size_t len, struct owner_record *ret_owner,
		    struct ferry_error *err)
{
	json_auto struct json_object *obj = json_read_object(text, len, err);
	struct owner_record owner;

	memset(&owner, 0, sizeof owner);
	if (!obj || parse_payload(obj, &owner, err) < 0 ||
	    json_read_u64(obj, "seq", UINT64_MAX, &owner.seq, err) < 0 ||
	    validate_record(&owner, err) < 0)
		return -EINVAL;
	*ret_owner = owner;
	return 0;
}

static int decode_slot(const unsigned char *slot, unsigned int index,
		       struct owner_record *ret_owner, struct ferry_error *err)
{
	json_auto struct json_object *obj = NULL;
	struct owner_record owner;
	uint32_t len;

	memset(&owner, 0, sizeof owner);
	if (bytes_are_zero(slot, OWNER_SLOT))
		return error_fail(err, EINVAL, "empty");
	if (memcmp(slot, MAGIC, 8) != 0)
		return error_fail(err, EINVAL, "no magic number");
	if (bytes_get32(slot + 8) != LAYOUT_VERSION)
		return error_fail(err, EINVAL, "unsupported layout version %u, expected %d",
				  bytes_get32(slot + 8), LAYOUT_VERSION);
	len = bytes_get32(slot + 12);
	if (len > OWNER_SLOT - HEADER_SIZE)
		return error_fail(err, EINVAL, "invalid payload length %u", len);
	if (slot_hash(slot, len) != bytes_get64(slot + HASH_OFFSET))
		return error_fail(err, EINVAL, "checksum mismatch (torn or damaged)");
	if (!bytes_are_zero(slot + HEADER_SIZE + len, OWNER_SLOT - HEADER_SIZE - len))
		return error_fail(err, EINVAL, "trailing data after the payload");
	owner.seq = bytes_get64(slot + 16);
	if (owner.seq % 2 != index)
		return error_fail(err, EINVAL, "seq %llu is in the wrong slot",
				  (unsigned long long)owner.seq);
	obj = json_read_object((const char *)slot + HEADER_SIZE, len, err);
	if (!obj || parse_payload(obj, &owner, err) < 0 || validate_record(&owner, err) < 0)
		return -EINVAL;
	*ret_owner = owner;
	return 0;
}

/* If a newer Ferry wrote one slot, the other is out of date even though it can be decoded. */
static bool has_newer_layout(const unsigned char *slot)
{
	return memcmp(slot, MAGIC, 8) == 0 && bytes_get32(slot + 8) > LAYOUT_VERSION;
}

enum owner_state owner_decode(const void *buf, struct owner_record *ret_owner, char *reason,
			      size_t reason_size)
{
	const unsigned char *area = buf;
	struct ferry_error err[2] = { FERRY_ERROR_INIT, FERRY_ERROR_INIT };
	struct owner_record owner[2];
	int r[2];

	if (reason && reason_size > 0)
		reason[0] = '\0';
	if (bytes_are_zero(area, OWNER_SLOTS))
		return OWNER_ABSENT;
	for (unsigned int i = 0; i < 2; i++)
		r[i] = decode_slot(area + i * OWNER_SLOT, i, &owner[i], &err[i]);
	if (reason && reason_size > 0)
		snprintf(reason, reason_size, "slot 0: %s; slot 1: %s",
			 r[0] < 0 ? err[0].text : "valid", r[1] < 0 ? err[1].text : "valid");
	if (has_newer_layout(area) || has_newer_layout(area + OWNER_SLOT))
		return OWNER_NEWER;
	if (r[0] < 0 && r[1] < 0)
		return OWNER_FOREIGN;
	if (r[0] == 0 && r[1] == 0)
		*ret_owner = owner[owner[1].seq > owner[0].seq];
	else
		*ret_owner = owner[r[0] < 0];
	return OWNER_VALID;
}

static void add_token(struct json_object *obj, const struct handoff_token *token)
{
	const char *name = token->provisional ? "switchover" : "certificate";
	struct json_object *member = json_add_object(obj, name), *sizes;

	json_add_fields(member, token_fields, token);
	sizes = json_add_array(member, "volume_bytes");
	for (unsigned int i = 0; i < token->volumes && i < OWNER_MAX_VOLUMES; i++)
		json_append(sizes, json_object_new_uint64(token->volume_bytes[i]));
}

static struct json_object *build_payload(const struct owner_record *owner)
{
	struct json_object *obj = json_object_new_object();

	json_add_fields(obj, owner_fields, owner);
	if (owner->has_token)
		add_token(obj, &owner->token);
	if (owner->held)
		json_add_bool(obj, "held", true);
	if (owner->saved)
		json_add_fields(json_add_object(obj, "checkpoint"), checkpoint_fields,
				&owner->checkpoint);
	json_add_fields(obj, storage_fields, owner);
	return obj;
}

int owner_encode(const struct owner_record *owner, void *slot, size_t *ret_offset,
		 struct ferry_error *err)
{
	unsigned char out[OWNER_SLOT] = { 0 };
	json_auto struct json_object *obj = NULL;
	const char *text;
	size_t len;
	int r = validate_record(owner, err);

	if (r < 0)
		return r;
	obj = build_payload(owner);
	text = json_object_to_json_string_ext(obj, JSON_C_TO_STRING_PLAIN);
	if (!text)
		return error_fail(err, ENOMEM, "out of memory");
	len = strlen(text);
	if (len > sizeof out - HEADER_SIZE)
		return error_fail(err, EINVAL, "owner record is too large for its slot");
	memcpy(out, MAGIC, 8);
	bytes_put32(out + 8, LAYOUT_VERSION);
	bytes_put32(out + 12, (uint32_t)len);
	bytes_put64(out + 16, owner->seq);
	memcpy(out + HEADER_SIZE, text, len);
	bytes_put64(out + HASH_OFFSET, slot_hash(out, (uint32_t)len));
	memcpy(slot, out, sizeof out);
	*ret_offset = (size_t)(owner->seq % 2) * OWNER_SLOT;
	return 0;
}

char *owner_to_json(const struct owner_record *owner)
{
	struct json_object *obj = build_payload(owner);

	json_add_u64(obj, "seq", owner->seq);
	return json_write_line(obj);
}

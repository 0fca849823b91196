/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
#include "lib/owner/record.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <xxhash.h>

#include "lib/util/bytes.h"
#include "lib/util/json.h"
#include "lib/util/ocf.h"

#define MAGIC "FERRYSTP"
#define VERSION 1
#define HEADER 32
#define HASHED 24 /* bytes of the header in front of the hash itself */

static const char zero_nonce[NONCE_SIZE] = "00000000000000000000000000000000";

/* Hashes the header and the payload, but not the hash field that lies between them. */
static uint64_t slot_hash(const unsigned char *slot, uint32_t len)
{
	unsigned char text[HASHED + OWNER_SLOT - HEADER];

	memcpy(text, slot, HASHED);
	memcpy(text + HASHED, slot + HEADER, len);
	return XXH3_64bits(text, HASHED + len);
}

/* A stamp must be consistent, both when it is read and before it is written. */
static int stamp_check(const struct owner_record *owner, struct ferry_error *err)
{
	const struct handoff_token *c = &owner->token;

	if (owner->seq == UINT64_MAX || owner->epoch >= UINT64_MAX - 1)
		return error_set(err, OCF_ERR_GENERIC, EINVAL, "a counter is at its end");
	if (!domain_name_valid(owner->resource) || !domain_name_valid(owner->domain) ||
	    !name_valid(owner->node) || !uuid_valid(owner->uuid) || !nonce_valid(owner->nonce))
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "a name, the uuid or the nonce is malformed");
	if ((owner->epoch == 0) != (strcmp(owner->nonce, zero_nonce) == 0))
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "epoch and nonce disagree on whether it ever ran");
	if (owner->saved && (owner->epoch == 0 || !nonce_valid(owner->checkpoint.id) ||
			     !store_name_valid(owner->checkpoint.store)))
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "the checkpoint is malformed, or of no run");
	if (!owner->has_token)
		return 0;
	if (!nonce_valid(c->move) || !name_valid(c->from) || !name_valid(c->to))
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "the certificate's move or node is malformed");
	if (owner->epoch == 0 || c->epoch != owner->epoch)
		return error_set(err, OCF_ERR_GENERIC, EINVAL, "the certificate is of another run");
	if (c->volumes < 1 || c->volumes > OWNER_MAX_VOLUMES)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "the certificate names no volume or too many");
	for (unsigned int i = 0; i < c->volumes; i++)
		if (c->volume_bytes[i] == 0 || c->volume_bytes[i] > INT64_MAX)
			return error_set(err, OCF_ERR_GENERIC, EINVAL,
					 "the certificate has an impossible size");
	return 0;
}

static int certificate_read(struct json_object *o, struct handoff_token *c, struct ferry_error *err)
{
	struct json_object *sizes;
	int r = json_read_string(o, "move", nonce_valid, c->move, sizeof c->move, err);

	if (r == 0)
		r = json_read_u64(o, "epoch", UINT64_MAX, &c->epoch, err);
	if (r == 0)
		r = json_read_string(o, "from", name_valid, c->from, sizeof c->from, err);
	if (r == 0)
		r = json_read_string(o, "to", name_valid, c->to, sizeof c->to, err);
	if (r < 0)
		return r;
	if (!json_object_object_get_ex(o, "volume_bytes", &sizes) ||
	    !json_object_is_type(sizes, json_type_array) ||
	    json_object_array_length(sizes) > OWNER_MAX_VOLUMES)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "member \"volume_bytes\" is missing or bad");
	c->volumes = (unsigned int)json_object_array_length(sizes);
	for (unsigned int i = 0; i < c->volumes; i++) {
		struct json_object *v = json_object_array_get_idx(sizes, i);

		if (!json_object_is_type(v, json_type_int) || json_object_get_int64(v) <= 0)
			return error_set(err, OCF_ERR_GENERIC, EINVAL,
					 "member \"volume_bytes\" is bad");
		c->volume_bytes[i] = json_object_get_uint64(v);
	}
	return 0;
}

/* An optional member that is present but invalid makes the whole slot invalid; it is not taken for
 * absent. */
static int endings_read(struct json_object *o, struct owner_record *owner, struct ferry_error *err)
{
	struct json_object *token, *saved;
	int r = 0;

	if (json_object_object_get_ex(o, "certificate", &token)) {
		if (!json_object_is_type(token, json_type_object))
			return error_set(err, OCF_ERR_GENERIC, EINVAL,
					 "member \"certificate\" is not an object");
		owner->has_token = true;
		r = certificate_read(token, &owner->token, err);
	}
	if (r < 0 || !json_object_object_get_ex(o, "checkpoint", &saved))
		return r;
	if (!json_object_is_type(saved, json_type_object))
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "member \"checkpoint\" is not an object");
	owner->saved = true;
	r = json_read_string(saved, "id", nonce_valid, owner->checkpoint.id,
			     sizeof owner->checkpoint.id, err);
	return r < 0 ? r
		     : json_read_string(saved, "store", store_name_valid, owner->checkpoint.store,
					sizeof owner->checkpoint.store, err);
}

static int payload_read(struct json_object *o, struct owner_record *owner, struct ferry_error *err)
{
	struct json_object *beside;
	/* On shared storage the resource is named after the domain. */
	int r = json_read_string(o, "resource", domain_name_valid, owner->resource,
				 sizeof owner->resource, err);
	if (r == 0)
		r = json_read_string(o, "domain", domain_name_valid, owner->domain,
				     sizeof owner->domain, err);
	if (r == 0)
		r = json_read_string(o, "uuid", uuid_valid, owner->uuid, sizeof owner->uuid, err);
	if (r == 0)
		r = json_read_u64(o, "epoch", UINT64_MAX, &owner->epoch, err);
	if (r == 0)
		r = json_read_string(o, "nonce", nonce_valid, owner->nonce, sizeof owner->nonce,
				     err);
	if (r == 0)
		r = json_read_string(o, "node", name_valid, owner->node, sizeof owner->node, err);
	owner->beside =
		json_object_object_get_ex(o, "beside", &beside) && json_object_get_boolean(beside);
	return r < 0 ? r : endings_read(o, owner, err);
}

int owner_from_json(const char *text, size_t len, struct owner_record *ret_owner,
		    struct ferry_error *err)
{
	json_auto struct json_object *o = json_read_object(text, len, err);
	struct owner_record owner;
	int r = o ? 0 : -EINVAL;

	memset(&owner, 0, sizeof owner);
	if (r == 0)
		r = payload_read(o, &owner, err);
	if (r == 0)
		r = json_read_u64(o, "seq", UINT64_MAX, &owner.seq, err);
	if (r == 0)
		r = stamp_check(&owner, err);
	if (r == 0)
		*ret_owner = owner;
	return r;
}

/* 0, or -EINVAL with what is wrong; *RET is untouched on failure. */
static int slot_read(const unsigned char *slot, unsigned int index, struct owner_record *ret,
		     struct ferry_error *err)
{
	json_auto struct json_object *o = NULL;
	struct owner_record owner;
	uint32_t len;
	int r;

	memset(&owner, 0, sizeof owner);
	if (bytes_are_zero(slot, OWNER_SLOT))
		return error_set(err, OCF_ERR_GENERIC, EINVAL, "empty");
	if (memcmp(slot, MAGIC, 8) != 0)
		return error_set(err, OCF_ERR_GENERIC, EINVAL, "not a stamp (no magic)");
	if (bytes_get32(slot + 8) != VERSION)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "stamp of layout version %u, this Ferry knows %d",
				 bytes_get32(slot + 8), VERSION);
	len = bytes_get32(slot + 12);
	if (len > OWNER_SLOT - HEADER)
		return error_set(err, OCF_ERR_GENERIC, EINVAL, "payload length %u is impossible",
				 len);
	if (slot_hash(slot, len) != bytes_get64(slot + HASHED))
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "checksum mismatch (torn or damaged)");
	if (!bytes_are_zero(slot + HEADER + len, OWNER_SLOT - HEADER - len))
		return error_set(err, OCF_ERR_GENERIC, EINVAL, "bytes behind the payload");
	owner.seq = bytes_get64(slot + 16);
	if (owner.seq % 2 != index)
		return error_set(err, OCF_ERR_GENERIC, EINVAL, "seq %llu lies in the wrong slot",
				 (unsigned long long)owner.seq);
	o = json_read_object((const char *)slot + HEADER, len, err);
	r = o ? payload_read(o, &owner, err) : -EINVAL;
	if (r == 0)
		r = stamp_check(&owner, err);
	if (r == 0)
		*ret = owner;
	return r;
}

/* Whether a later Ferry wrote this slot: then the other one, even if we can read it, is out of
 * date. */
static bool newer_version(const unsigned char *slot)
{
	return memcmp(slot, MAGIC, 8) == 0 && bytes_get32(slot + 8) > VERSION;
}

enum owner_state owner_decode(const void *buf, struct owner_record *ret_owner, char *why,
			      size_t why_size)
{
	const unsigned char *area = buf;
	struct ferry_error err[2] = { FERRY_ERROR_INIT, FERRY_ERROR_INIT };
	struct owner_record owner[2];
	int r[2];

	if (why && why_size > 0)
		why[0] = '\0';
	if (bytes_are_zero(area, OWNER_READ))
		return OWNER_ABSENT;
	for (unsigned int i = 0; i < 2; i++)
		r[i] = slot_read(area + i * OWNER_SLOT, i, &owner[i], &err[i]);
	if (why && why_size > 0)
		snprintf(why, why_size, "slot 0: %s; slot 1: %s", r[0] < 0 ? err[0].text : "valid",
			 r[1] < 0 ? err[1].text : "valid");
	if ((r[0] < 0 && r[1] < 0) || newer_version(area) || newer_version(area + OWNER_SLOT))
		return OWNER_FOREIGN;
	if (r[0] == 0 && r[1] == 0)
		*ret_owner = owner[owner[1].seq > owner[0].seq];
	else
		*ret_owner = owner[r[0] < 0];
	return OWNER_VALID;
}

static bool certificate_add(struct json_object *o, const struct handoff_token *c)
{
	struct json_object *token = json_object_new_object(), *sizes;

	if (!json_add(o, "certificate", token))
		return false;
	sizes = json_object_new_array();
	if (!json_add(token, "move", json_object_new_string(c->move)) ||
	    !json_add(token, "epoch", json_object_new_uint64(c->epoch)) ||
	    !json_add(token, "from", json_object_new_string(c->from)) ||
	    !json_add(token, "to", json_object_new_string(c->to)) ||
	    !json_add(token, "volume_bytes", sizes))
		return false;
	for (unsigned int i = 0; i < c->volumes && i < OWNER_MAX_VOLUMES; i++) {
		struct json_object *v = json_object_new_uint64(c->volume_bytes[i]);

		if (!v || json_object_array_add(sizes, v) < 0) {
			json_object_put(v);
			return false;
		}
	}
	return true;
}

static bool checkpoint_add(struct json_object *o, const struct owner_checkpoint *c)
{
	struct json_object *saved = json_object_new_object();

	return json_add(o, "checkpoint", saved) &&
	       json_add(saved, "id", json_object_new_string(c->id)) &&
	       json_add(saved, "store", json_object_new_string(c->store));
}

static struct json_object *payload_make(const struct owner_record *owner)
{
	struct json_object *o = json_object_new_object();

	if (o && json_add(o, "resource", json_object_new_string(owner->resource)) &&
	    json_add(o, "domain", json_object_new_string(owner->domain)) &&
	    json_add(o, "uuid", json_object_new_string(owner->uuid)) &&
	    json_add(o, "epoch", json_object_new_uint64(owner->epoch)) &&
	    json_add(o, "nonce", json_object_new_string(owner->nonce)) &&
	    json_add(o, "node", json_object_new_string(owner->node)) &&
	    (!owner->has_token || certificate_add(o, &owner->token)) &&
	    (!owner->saved || checkpoint_add(o, &owner->checkpoint)) &&
	    (!owner->beside || json_add(o, "beside", json_object_new_boolean(true))))
		return o;
	json_object_put(o);
	return NULL;
}

int owner_encode(const struct owner_record *owner, void *slot, size_t *ret_offset,
		 struct ferry_error *err)
{
	unsigned char out[OWNER_SLOT] = { 0 };
	json_auto struct json_object *o = NULL;
	const char *text;
	size_t len;
	int r = stamp_check(owner, err);

	if (r < 0)
		return r;
	o = payload_make(owner);
	text = o ? json_object_to_json_string_ext(o, JSON_C_TO_STRING_PLAIN) : NULL;
	if (!text)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "out of memory");
	len = strlen(text);
	if (len > sizeof out - HEADER)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "the stamp does not fit into its slot");
	memcpy(out, MAGIC, 8);
	bytes_put32(out + 8, VERSION);
	bytes_put32(out + 12, (uint32_t)len);
	bytes_put64(out + 16, owner->seq);
	memcpy(out + HEADER, text, len);
	bytes_put64(out + HASHED, slot_hash(out, (uint32_t)len));
	memcpy(slot, out, sizeof out);
	*ret_offset = (size_t)(owner->seq % 2) * OWNER_SLOT;
	return 0;
}

char *owner_to_json(const struct owner_record *owner)
{
	struct json_object *o = payload_make(owner);

	if (o && !json_add(o, "seq", json_object_new_uint64(owner->seq))) {
		json_object_put(o);
		o = NULL;
	}
	return o ? json_write_line(o) : NULL;
}

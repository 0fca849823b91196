/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checkpoint signatures and keyed chunk digests, with GnuTLS. */
#include "lib/checkpoint/signature.h"

#include <errno.h>
#include <glib.h>
#include <gnutls/crypto.h>
#include <gnutls/gnutls.h>
#include <string.h>

#include "lib/util/bytes.h"
#include "lib/util/cleanup.h"
#include "lib/util/dynlib.h"

#define LABEL "ferry checkpoint 1 "
#define FUNCTIONS(X) \
	X(gnutls_hmac_fast) \
	X(gnutls_memcmp) \
	X(gnutls_aead_cipher_init) X(gnutls_aead_cipher_encrypt) X(gnutls_aead_cipher_deinit)

/* Loaded on first use, like libvirt, so that monitors do not pay for it. */
static struct {
	FUNCTIONS(DYNLIB_MEMBER)
} api;

static const struct dynlib_symbol symbols[] = { FUNCTIONS(DYNLIB_SYMBOL) };

static int mac_error(int code, struct ferry_error *err)
{
	return error_fail(err, EPROTO, "cannot compute a MAC: GnuTLS error %d", code);
}

static int hmac(const void *key, size_t key_len, const void *data, size_t len,
		unsigned char out[MAC_BYTES], struct ferry_error *err)
{
	int r = api.gnutls_hmac_fast(GNUTLS_MAC_SHA256, key, key_len, data, len, out);

	if (r < 0)
		return mac_error(r, err);
	return 0;
}

/* GMAC is GCM without plain text; GnuTLS accelerates this interface. */
static int chunk_digest(const struct chunk_mac *mac, const void *data, size_t len,
			uint64_t *ret_digest, struct ferry_error *err)
{
	static const unsigned char nonce[12];
	const gnutls_datum_t key = { (unsigned char *)mac->hash_key, MAC_BYTES };
	unsigned char hash[16], out[MAC_BYTES];
	size_t hash_len = sizeof hash;
	gnutls_aead_cipher_hd_t gcm;
	int r = api.gnutls_aead_cipher_init(&gcm, GNUTLS_CIPHER_AES_256_GCM, &key);

	if (r < 0)
		return mac_error(r, err);
	r = api.gnutls_aead_cipher_encrypt(gcm, nonce, sizeof nonce, data, len, sizeof hash, "", 0,
					   hash, &hash_len);
	api.gnutls_aead_cipher_deinit(gcm);
	if (r < 0)
		return mac_error(r, err);
	r = hmac(mac->key, MAC_BYTES, hash, sizeof hash, out, err);
	if (r < 0)
		return r;
	*ret_digest = bytes_get64(out);
	return 0;
}

int signature_derive(const void *secret, size_t len, struct signing_key *ret_key,
		     struct ferry_error *err)
{
	const struct {
		const char *label;
		unsigned char *key;
	} keys[] = {
		{ LABEL "manifest", ret_key->manifest },
		{ LABEL "hash", ret_key->chunks.hash_key },
		{ LABEL "chunk", ret_key->chunks.key },
	};
	int r = dynlib_load(SONAME_GNUTLS, "GnuTLS", symbols, G_N_ELEMENTS(symbols), err);

	if (r < 0)
		return r;
	ret_key->chunks.digest = chunk_digest;
	for (size_t i = 0; i < G_N_ELEMENTS(keys); i++) {
		r = hmac(secret, len, keys[i].label, strlen(keys[i].label), keys[i].key, err);
		if (r < 0)
			return r;
	}
	return 0;
}

/* Sign the parsed form, not the original text, so that every value in use is covered. */
int signature_sign(const struct signing_key *key, struct manifest *manifest,
		   struct ferry_error *err)
{
	struct manifest blank = *manifest; /* shares MANIFEST's chunks */
	ferry_autofree char *text = NULL;
	unsigned char out[MAC_BYTES];
	size_t len;
	int r;

	snprintf(blank.id, sizeof blank.id, "%0*d", NONCE_LEN, 0);
	snprintf(blank.signature, sizeof blank.signature, "%0*d", MANIFEST_SIGNATURE_LEN, 0);
	r = manifest_to_json(&blank, &text, &len, err);
	if (r < 0)
		return r;
	r = hmac(key->manifest, MAC_BYTES, text, len, out, err);
	if (r < 0)
		return r;
	for (size_t i = 0; i < sizeof out; i++)
		snprintf(manifest->signature + 2 * i, 3, "%02x", out[i]);
	return 0;
}

int signature_matches(const struct signing_key *key, const struct manifest *manifest,
		      struct ferry_error *err)
{
	struct manifest expected = *manifest;
	int r = signature_sign(key, &expected, err);

	if (r < 0)
		return r;
	return api.gnutls_memcmp(expected.signature, manifest->signature, MANIFEST_SIGNATURE_LEN) ==
	       0;
}

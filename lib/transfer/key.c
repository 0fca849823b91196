/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Derivation of the pre-shared key. */
#include "lib/transfer/key.h"

#include <errno.h>
#include <gnutls/crypto.h>
#include <gnutls/gnutls.h>

#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"
#include "lib/util/secret.h"

static int derive(const unsigned char *secret, size_t len, struct transfer_key *ret_key)
{
	const gnutls_datum_t in = { (unsigned char *)secret, (unsigned int)len },
			     salt = { NULL, 0 };
	const gnutls_datum_t info = { (unsigned char *)KEY_INFO, sizeof KEY_INFO - 1 };
	unsigned char prk_bytes[32];
	const gnutls_datum_t prk = { prk_bytes, sizeof prk_bytes };
	int r = gnutls_hkdf_extract(GNUTLS_MAC_SHA256, &in, &salt, prk_bytes);

	if (r >= 0)
		r = gnutls_hkdf_expand(GNUTLS_MAC_SHA256, &prk, &info, ret_key->bytes,
				       sizeof ret_key->bytes);
	gnutls_memset(prk_bytes, 0, sizeof prk_bytes);
	return r;
}

/*
 * Problems with the file are node-local, hence OCF_ERR_INSTALLED. After OCF_ERR_CONFIGURED,
 * Pacemaker would not start ferryd on any node.
 */
int key_load(const char *path, struct transfer_key *ret_key, struct ferry_error *err)
{
	ferry_cleanup(secret_clear) struct secret secret = { NULL, 0 };
	struct transfer_key key;
	int r = secret_read(path, &secret, err);

	if (r == -ENOENT)
		return error_set(err, OCF_ERR_INSTALLED, ENOENT,
				 "key %s not found; create it with corosync-keygen and copy it to "
				 "every node, or set the key parameter (--key)",
				 path);
	if (r < 0)
		return r;
	r = derive(secret.bytes, secret.len, &key);
	if (r < 0)
		return error_fail(err, EIO, "cannot derive a key from %s: %s", path,
				  gnutls_strerror(r));
	*ret_key = key;
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/transfer/key.h"

#include <errno.h>
#include <gnutls/crypto.h>
#include <gnutls/gnutls.h>

#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"
#include "lib/util/secret.h"

static int derive(const unsigned char *secret, size_t len, struct transfer_key *ret_k)
{
	const gnutls_datum_t in = { (unsigned char *)secret, (unsigned int)len },
			     salt = { NULL, 0 };
	const gnutls_datum_t info = { (unsigned char *)KEY_INFO, sizeof KEY_INFO - 1 };
	unsigned char middle[32];
	const gnutls_datum_t prk = { middle, sizeof middle };
	int r = gnutls_hkdf_extract(GNUTLS_MAC_SHA256, &in, &salt, middle);

	if (r >= 0)
		r = gnutls_hkdf_expand(GNUTLS_MAC_SHA256, &prk, &info, ret_k->bytes,
				       sizeof ret_k->bytes);
	gnutls_memset(middle, 0, sizeof middle);
	return r;
}

/* Errors of the file are OCF_ERR_INSTALLED, because they concern only this node: after
 * OCF_ERR_CONFIGURED Pacemaker would not start ferryd anywhere. */
int key_load(const char *path, struct transfer_key *ret_k, struct ferry_error *err)
{
	ferry_cleanup(secret_clear) struct secret secret = { NULL, 0 };
	struct transfer_key k;
	int r = secret_read(path, &secret, err);

	if (r == -ENOENT)
		return error_set(err, OCF_ERR_INSTALLED, ENOENT,
				 "there is no key %s: make one with corosync-keygen and copy it to "
				 "every node, or name another (--key, the agent's parameter key)",
				 path);
	if (r < 0)
		return r;
	r = derive(secret.bytes, secret.len, &k);
	if (r < 0)
		return error_set(err, OCF_ERR_GENERIC, EIO, "no key can be derived from %s: %s",
				 path, gnutls_strerror(r));
	*ret_k = k;
	return 0;
}

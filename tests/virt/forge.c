/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * forge DIR DOMAIN [SECRET] <IMAGE
 *
 * Acts as an attacker with write access to a store: clones the checkpoint in DIR as a newer one
 * with ID ffff..., the data of IMAGE and valid checksums. Signs it with SECRET, if given.
 */
#include <stdio.h>
#include <string.h>

#include "lib/checkpoint/image.h"
#include "lib/checkpoint/signature.h"
#include "lib/util/cleanup.h"

static ssize_t from_stdin(void *arg, void *buf, size_t len, struct ferry_error *err)
{
	(void)arg;
	(void)err;
	return (ssize_t)fread(buf, 1, len, stdin);
}

static bool forge(const struct store *store, const char *domain, const char *secret,
		  struct ferry_error *err)
{
	ferry_cleanup(manifest_clear) struct manifest manifest = { .chunks = NULL };
	struct signing_key key;
	const struct image_source source = { .read = from_stdin };
	const struct image_opts opts = { .mac = secret ? &key.chunks : NULL };
	struct store_writer *writer;

	if (store_find(store, domain, NULL, &manifest, err) < 0)
		return false;
	memset(manifest.id, 'f', NONCE_LEN);
	manifest.made_ms++;
	manifest.signature[0] = '\0';
	return (!secret || signature_derive(secret, strlen(secret), &key, err) == 0) &&
	       store_begin(store, domain, manifest.id, 0, &writer, err) == 0 &&
	       image_pack(&source, &opts, writer, &manifest, err) == 0 &&
	       (!secret || signature_sign(&key, &manifest, err) == 0) &&
	       store_commit(writer, &manifest, err) == 0;
}

int main(int argc, char **argv)
{
	struct ferry_error err = FERRY_ERROR_INIT;

	if (argc < 3)
		return 2;
	if (forge(&(struct store){ STORE_DIRECTORY, argv[1] }, argv[2], argv[3], &err))
		return 0;
	fprintf(stderr, "forge: %s\n", err.text);
	return 1;
}

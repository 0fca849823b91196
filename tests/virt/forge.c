/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * forge DIR DOMAIN [SECRET] <IMAGE: what anybody can do who can write to a store. Adds a checkpoint
 * with the id ffff... that is like the one in DIR, but newer and of IMAGE. Its checksums are right.
 * It is signed with SECRET, or not at all.
 */
#include <stdio.h>
#include <string.h>

#include "lib/checkpoint/image.h"
#include "lib/checkpoint/signature.h"
#include "lib/util/cleanup.h"

static ssize_t from_stdin(void *arg, void *buf, size_t len, struct ferry_error *e)
{
	(void)arg;
	(void)e;
	return (ssize_t)fread(buf, 1, len, stdin);
}

static bool forge(const struct store *s, const char *domain, const char *secret,
		  struct ferry_error *e)
{
	ferry_cleanup(manifest_clear) struct manifest m = { .chunks = NULL };
	struct signing_key key;
	const struct image_source source = { .read = from_stdin };
	const struct image_opts how = { .mac = secret ? &key.chunks : NULL };
	struct store_writer *n;

	if (store_find(s, domain, NULL, &m, e) < 0)
		return false;
	memset(m.id, 'f', NONCE_LEN);
	m.made_ms++;
	m.signature[0] = '\0';
	return (!secret || signature_derive(secret, strlen(secret), &key, e) == 0) &&
	       store_begin(s, domain, m.id, 0, &n, e) == 0 &&
	       image_pack(&source, &how, n, &m, e) == 0 &&
	       (!secret || signature_sign(&key, &m, e) == 0) && store_commit(n, &m, e) == 0;
}

int main(int argc, char **argv)
{
	struct ferry_error e = FERRY_ERROR_INIT;

	if (argc < 3)
		return 2;
	if (forge(&(struct store){ STORE_DIRECTORY, argv[1] }, argv[2], argv[3], &e))
		return 0;
	fprintf(stderr, "forge: %s\n", e.text);
	return 1;
}

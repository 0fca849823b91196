/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * manifest AUTHKEY MEMBER=VALUE...: filter that changes the host information in a checkpoint's
 * manifest and signs it again. Lets tests present a checkpoint from another QEMU version or CPU.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/checkpoint/manifest.h"
#include "lib/checkpoint/signature.h"
#include "lib/util/io.h"

static int set_member(struct manifest *manifest, const char *member, const char *value)
{
	if (strcmp(member, "qemu") == 0)
		manifest->qemu = strtoull(value, NULL, 10);
	else if (strcmp(member, "cpu") == 0)
		snprintf(manifest->cpu, sizeof manifest->cpu, "%s", value);
	else if (strcmp(member, "host_cpu") == 0)
		snprintf(manifest->host_cpu, sizeof manifest->host_cpu, "%s", value);
	else
		return -1;
	return 0;
}

int main(int argc, char **argv)
{
	static char text[1024 * 1024];
	size_t len = fread(text, 1, sizeof text, stdin);
	struct ferry_error err = FERRY_ERROR_INIT;
	struct manifest manifest;
	struct signing_key key;
	char *out, *secret;

	if (manifest_from_json(text, len, &manifest, &err) < 0) {
		fprintf(stderr, "manifest: %s\n", err.text);
		return 1;
	}
	for (int i = 2; i < argc; i++) {
		char *value = strchr(argv[i], '=');

		if (value)
			*value++ = '\0';
		if (!value || set_member(&manifest, argv[i], value) < 0) {
			fprintf(stderr, "manifest: %s: expected qemu=, cpu= or host_cpu=\n",
				argv[i]);
			return 2;
		}
	}
	if (argc < 2 || io_read_file(argv[1], 65536, &secret, &len) < 0)
		return 2;
	if (signature_derive(secret, len, &key, &err) < 0 ||
	    signature_sign(&key, &manifest, &err) < 0 ||
	    manifest_to_json(&manifest, &out, &len, &err) < 0) {
		fprintf(stderr, "manifest: %s\n", err.text);
		return 1;
	}
	return fwrite(out, 1, len, stdout) == len && fflush(stdout) == 0 ? 0 : 1;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * manifest AUTHKEY MEMBER=VALUE...: the manifest of a checkpoint from stdin to stdout, with other
 * facts about where it was made, and complete and signed again: by Ferry's own code,
 * lib/checkpoint/manifest.h. So a node can be given a checkpoint of a QEMU that it does not have.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/checkpoint/manifest.h"
#include "lib/checkpoint/signature.h"
#include "lib/util/io.h"

static int set(struct manifest *m, const char *member, const char *value)
{
	if (strcmp(member, "qemu") == 0)
		m->qemu = strtoull(value, NULL, 10);
	else if (strcmp(member, "cpu") == 0)
		snprintf(m->cpu, sizeof m->cpu, "%s", value);
	else if (strcmp(member, "host_cpu") == 0)
		snprintf(m->host_cpu, sizeof m->host_cpu, "%s", value);
	else
		return -1;
	return 0;
}

int main(int argc, char **argv)
{
	static char text[1024 * 1024];
	size_t len = fread(text, 1, sizeof text, stdin);
	struct ferry_error e = FERRY_ERROR_INIT;
	struct manifest m;
	struct signing_key key;
	char *out, *secret;

	if (manifest_from_json(text, len, &m, &e) < 0) {
		fprintf(stderr, "manifest: %s\n", e.text);
		return 1;
	}
	for (int i = 2; i < argc; i++) {
		char *value = strchr(argv[i], '=');

		if (value)
			*value++ = '\0';
		if (!value || set(&m, argv[i], value) < 0) {
			fprintf(stderr, "manifest: %s: qemu, cpu or host_cpu, and =VALUE\n",
				argv[i]);
			return 2;
		}
	}
	if (argc < 2 || io_read_file(argv[1], 65536, &secret, &len) < 0)
		return 2;
	if (signature_derive(secret, len, &key, &e) < 0 || signature_sign(&key, &m, &e) < 0 ||
	    manifest_to_json(&m, &out, &len, &e) < 0) {
		fprintf(stderr, "manifest: %s\n", e.text);
		return 1;
	}
	return fwrite(out, 1, len, stdout) == len && fflush(stdout) == 0 ? 0 : 1;
}

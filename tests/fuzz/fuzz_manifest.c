/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fuzz the manifest parser, with the raw input and with a valid checksum appended. Accepted input
 * must be valid and survive a round trip.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "lib/checkpoint/manifest.h"
#include "lib/util/cleanup.h"
#include "lib/vm/guest/compat.h"
#include "tests/fuzz/fuzz.h"

static void round_trip(const char *text, size_t len)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct manifest manifest, reparsed, head;
	struct virt_host_info host = { .qemu = 1 };
	ferry_autofree char *json = NULL;
	size_t json_len;
	int r = manifest_from_json(text, len, &manifest, &err);

	must(r == 0 || (r < 0 && err.code != 0));
	must(manifest_head_from_json(text, len, &head, NULL) == r);
	must(r < 0 || (!head.chunks && head.stored_bytes == manifest.stored_bytes &&
		       strcmp(head.id, manifest.id) == 0));
	if (r < 0)
		return;
	must(manifest_check(&manifest, &err) == 0 && domain_name_valid(manifest.domain) &&
	     nonce_valid(manifest.id));
	checkpoint_check_compatible(&manifest, "vm1", manifest.uuid, &host, &err);
	error_clear(&err);
	must(manifest_to_json(&manifest, &json, &json_len, &err) == 0);
	must(manifest_from_json(json, json_len, &reparsed, &err) == 0);
	must(reparsed.nchunks == manifest.nchunks);
	for (size_t i = 0; i < manifest.nchunks; i++)
		must(reparsed.chunks[i].digest == manifest.chunks[i].digest &&
		     reparsed.chunks[i].stored == manifest.chunks[i].stored);
	must(reparsed.epoch == manifest.epoch && reparsed.whole == manifest.whole &&
	     strcmp(reparsed.nonce, manifest.nonce) == 0 &&
	     strcmp(reparsed.claim, manifest.claim) == 0);
	manifest_clear(&reparsed);
	manifest_clear(&manifest);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	ferry_autofree char *checksummed = malloc(size + 64);
	size_t len = size;

	must(checksummed);
	round_trip((const char *)data, size);
	/* Corpus files lack the checksum, but may end in a brace and a newline. */
	while (len > 0 && (data[len - 1] == '\n' || data[len - 1] == '}'))
		len--;
	memcpy(checksummed, data, len);
	round_trip(checksummed,
		   len + (size_t)sprintf(checksummed + len, ",\"check\":\"%016" PRIx64 "\"}",
					 (uint64_t)XXH3_64bits(checksummed, len)));
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* An accepted address must be safe in a URI, and appear there unchanged. */
#include <glib.h>
#include <string.h>

#include "lib/util/cleanup.h"
#include "lib/vm/virt/endpoint.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char plain[] = G_CSET_A_2_Z G_CSET_a_2_z G_CSET_DIGITS "-._";
	ferry_autofree char *text = fuzz_text(data, size);
	enum address_kind kind = address_kind(text);
	struct ferry_error err = FERRY_ERROR_INIT;
	char host[ADDRESS_SIZE + 2];
	struct endpoint endpoint;
	int r = address_in_uri(text, host, sizeof host);

	must((r == 0) == (kind != ADDRESS_BAD));
	must((endpoint_init("qemu:///system", "ssh", "node2", text, "a fuzzer", &endpoint, &err) ==
	      0) == (r == 0));
	if (r < 0)
		return 0;
	if (kind == ADDRESS_IPV6)
		must(host[0] == '[' &&
		     strspn(host + 1, "0123456789abcdefABCDEF:.") == strlen(host) - 2);
	else
		must(strspn(host, plain) == strlen(host) && host[0] != '-');
	must(strncmp(endpoint.libvirt_uri, "qemu+ssh://", 11) == 0);
	must(strstr(endpoint.libvirt_uri + 11, "/system?no_tty=1") != NULL);
	must(strncmp(endpoint.libvirt_uri + 11, host, strlen(host)) == 0);
	return 0;
}

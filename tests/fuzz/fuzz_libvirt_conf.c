/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzz the reader and editor of libvirtd.conf. The input serves as a file, and as a DN. */
#include <glib.h>
#include <string.h>

#include "lib/vm/virt/libvirt_conf.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	g_autofree char *text = fuzz_text(data, size);
	g_autofree char *edited = NULL, *again = NULL, *alone = NULL;
	g_auto(GStrv) list = NULL;
	char node[] = "CN=node1";
	char *dns[] = { node, NULL };

	g_strfreev(libvirt_conf_get(text, LIBVIRT_CONF_DN_LIST));
	edited = libvirt_conf_set_dn_list(text, dns);
	again = libvirt_conf_set_dn_list(edited, dns);
	must(strcmp(edited, again) == 0);

	if (!libvirt_conf_can_list(text))
		return 0;
	dns[0] = text;
	alone = libvirt_conf_set_dn_list("", dns);
	list = libvirt_conf_get(alone, LIBVIRT_CONF_DN_LIST);
	must(list && g_strv_length(list) == 1 && strcmp(list[0], text) == 0);
	return 0;
}

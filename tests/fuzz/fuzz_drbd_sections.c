/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzz the configuration splitter. Sections must not overlap, and must contain their parts. */
#include <glib.h>
#include <string.h>

#include "lib/drbd/hosts.h"
#include "lib/drbd/metadata.h"
#include "lib/drbd/sections.h"
#include "tests/fuzz/fuzz.h"

static void edit_hosts(const char *original)
{
	g_autoptr(GString) text = g_string_new(original);

	drbd_hosts_set_disk(text, "r0", "node1", 0, "/dev/vg1/a");
	drbd_hosts_add(text, "r0", "node1", "node3", "192.0.2.3");
	drbd_hosts_replace(text, "r0", "node2", "node4", "fd00::4");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const char *last = (const char *)data;
	struct drbd_span rest = { last, last + size };
	g_autofree char *text = NULL, *edited = NULL;
	struct drbd_section section;

	while (drbd_section_next(&rest, &section)) {
		must(last <= section.text.begin && section.text.begin < section.text.end &&
		     section.text.end <= rest.end);
		must(section.name.begin <= section.name.end && section.name.end <= rest.end);
		must(!section.body ||
		     (section.text.begin < section.body && section.body <= section.text.end));
		must(!section.template.begin || section.template.end <= section.text.end);
		last = section.text.end;
	}

	text = g_strndup((const char *)data, size);
	edited = drbd_section_set_option(text, "r0", "net", "protocol", "C");
	must(!edited || strstr(text, "r0"));
	g_free(drbd_section_upgrade(text, "r0", 0));
	edit_hosts(text);
	/* The other text that an upgrade edits */
	drbd_metadata_parse(text, &(struct drbd_metadata){ 0 });
	g_free(drbd_metadata_complete(text, text, 0, 1));
	g_free(drbd_metadata_add_slots(text));
	return 0;
}

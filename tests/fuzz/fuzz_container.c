/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The same input as a mount table, an archive header, podman's inspect output and config.json. */
#include "lib/checkpoint/archive.h"
#include "lib/container/bundle.h"
#include "lib/container/driver.h"
#include "lib/util/mountinfo.h"
#include "tests/fuzz/fuzz.h"

static const struct container_opts opts = { .name = "redis", .image = "redis" };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	ferry_autofree char *text = fuzz_text(data, size);
	json_auto struct json_object *config = NULL;
	struct container_info info;
	const char *name;
	uint64_t bytes;

	if (!text)
		return 0;
	g_ptr_array_unref(mountinfo_parse(text));

	name = archive_parse_header(text, &bytes);
	must(!name || (!strchr(name, '/') && name[0] != '.' && bytes <= INT64_MAX));

	if (podman_parse_inspect(text, size, &opts, &info, NULL) == 0)
		must(info.status == CONTAINER_ABSENT ||
		     (name_valid(info.id) && info.criu_dir[0] == '/'));

	config = json_read_object(text, size, NULL);
	if (config && bundle_adapt(config, "/b", "/cgroup", "/netns", NULL) == 0) {
		must(bundle_root(config)[0] == '/');
		must(g_strcmp0(bundle_network(config), "") != 0);
		bundle_resolve_mounts(config, strdup);
	}
	return 0;
}

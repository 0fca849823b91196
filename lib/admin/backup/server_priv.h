/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The two kinds of export (export.h). Functions return 0 or -errno. */
#pragma once

#include "lib/admin/backup/export.h"

/* All of this is valid, and belongs to server.c. */
struct export_request {
	struct session *session;
	struct json_object *message;
	char name[NAME_SIZE];
	const char *resource; /* may be "" */
	const char *xml, *socket;
	const struct domxml *def; /* of XML */
};

/* Each answers REQUEST, serves until the client's next message, and cleans up. */
int export_running(const struct export_request *request, struct ferry_error *err);
int export_stopped(const struct export_request *request, struct ferry_error *err);

/* Whether a backup has DISK: any that the guest writes to, and any that is replicated. */
static inline bool export_includes(const struct export_request *request,
				   const struct domxml_disk *disk)
{
	return (!disk->readonly && disk->source[0] && g_str_equal(disk->device, "disk")) ||
	       (request->resource[0] && domxml_gate_volume(disk, request->resource) >= 0);
}

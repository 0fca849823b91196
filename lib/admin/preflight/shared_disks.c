/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Asks the nodes for the proofs of shared storage. */
#include "lib/admin/preflight/shared_disks.h"

#include <errno.h>
#include <string.h>

#include "lib/util/log.h"
#include "lib/util/ocf.h"

static int run_begin(struct json_object *args, struct json_object *reply,
		     struct ferry_deadline deadline, struct ferry_error *err)
{
	return sharing_begin_all(json_get_string(args, "xml"), json_get_string(args, "assumed"),
				 reply, deadline, err);
}

const struct node_op sharing_op_begin = { "sharing-begin", run_begin };

/* ARGS is the result of sharing_begin() for one disk. */
static int run_check(struct json_object *args, struct json_object *reply,
		     struct ferry_deadline deadline, struct ferry_error *err)
{
	json_add_int(reply, "sharing", sharing_check(args));
	return 0;
}

const struct node_op sharing_op_check = { "sharing-check", run_check };

static int run_end(struct json_object *args, struct json_object *reply,
		   struct ferry_deadline deadline, struct ferry_error *err)
{
	sharing_end_all(args);
	return 0;
}

const struct node_op sharing_op_end = { "sharing-end", run_end };

static int require_disk(const struct sharing_request *request, const char *node,
			struct json_object *offer, struct ferry_deadline deadline,
			struct ferry_error *err)
{
	const char *target = json_get_string(offer, "target"),
		   *path = json_get_string(offer, "path");
	const char *first = request->nodes[0];
	const bool assumed = json_get_bool(offer, "is_assumed");
	json_auto struct json_object *reply = NULL;
	int r = call_or_warn(node_call, node_if_remote(node, request->self), &sharing_op_check,
			     offer, deadline, &reply);

	/*
	 * A node without Ferry may be only for quorum. Ban the guest from it, because it could boot
	 * the guest as soon as Ferry is installed there.
	 */
	if (r == -ENOPKG && !assumed && request->to_ban) {
		g_hash_table_add(request->to_ban, (char *)node);
		return 0;
	}
	switch (json_get_number(reply, "sharing")) {
	case SHARING_PROVED:
	case SHARING_SAME_ADDRESS:
		return 0;
	case SHARING_DISPROVED:
		return error_set(err, OCF_ERR_CONFIGURED, EXDEV,
				 "disk %s: %s is another disk on %s than on %s, so a failover "
				 "would boot other data; put it on shared storage, or see ferry "
				 "convert",
				 target, path, node, first);
	case SHARING_ABSENT:
		if (json_get_bool(offer, "is_absent"))
			node = first;
		if (!assumed && !request->may_be_absent)
			return error_set(err, OCF_ERR_CONFIGURED, ENOENT,
					 "disk %s: %s is not on %s; put it on shared storage, or "
					 "name the nodes that have it with --params peers=. If a "
					 "resource provides it, add --assume-shared %s",
					 target, path, node, target);
		log_warning("disk %s: %s is not on %s, so the guest can start there only if a "
			    "resource provides it",
			    target, path, node);
		return 0;
	default: /* including a node that has not answered */
		if (assumed)
			return 0;
		return error_set(err, OCF_ERR_CONFIGURED, ENODATA,
				 "disk %s: nothing proves that %s is the same disk on %s and %s, "
				 "with any backing files; if it is, add --assume-shared %s",
				 target, path, first, node, target);
	}
}

int sharing_require(const struct sharing_request *request, struct ferry_deadline deadline,
		    struct ferry_error *err)
{
	json_auto struct json_object *args = json_object_new_object(), *offers = NULL;
	struct json_object *disks;
	const char *first;
	int r;

	if (!request->nodes[0] || !request->nodes[1])
		return 0;
	first = node_if_remote(request->nodes[0], request->self);
	json_add_string(args, "xml", request->xml);
	json_add_string(args, "assumed", request->assumed);
	r = node_call(first, &sharing_op_begin, args, deadline, &offers, err);
	if (r < 0)
		return r;
	disks = json_object_object_get(offers, "disks");
	for (const char *const *node = request->nodes + 1; *node; node++)
		for (size_t i = 0; r == 0 && i < json_array_length(disks); i++)
			r = require_disk(request, *node, json_object_array_get_idx(disks, i),
					 deadline, err);
	node_call(first, &sharing_op_end, offers, deadline, NULL, NULL);
	return r;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * QMP commands, sent through libvirt.
 *
 * QEMU before 10 aborts (bdrv_inactivate_recurse: Assertion `!(bs->open_flags & BDRV_O_INACTIVE)')
 * when a guest that arrived by migration and never ran is saved or migrated again: its block nodes
 * are still inactive. An NBD export activates the node that it is put on, so one is added to each
 * disk and deleted again. On a guest whose nodes are active this changes nothing.
 * Source: QEMU's QMP reference, "block-export-add".
 */
#include <errno.h>
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/virt/qemu_priv.h"
#include "lib/virt/virt_priv.h"

static void put_json(json_object **o)
{
	json_object_put(*o);
}
#define auto_json ferry_cleanup(put_json)

static json_object *str(const char *s)
{
	return json_object_new_string(s);
}

/* One command; ARGS is consumed. An error of QEMU's is this call's error. */
static int qmp(struct virt_dom *dom, const char *command, json_object *args,
	       json_object **ret_return, struct ferry_error *err)
{
	auto_json json_object *cmd = json_object_new_object();
	auto_json json_object *reply = NULL;
	json_object *member = NULL;
	ferry_autofree char *text = NULL;

	json_object_object_add(cmd, "execute", str(command));
	if (args)
		json_object_object_add(cmd, "arguments", args);
	if (dom->api->virDomainQemuMonitorCommand(dom->dom, json_object_to_json_string(cmd), &text,
						  0) < 0)
		return virt_api_error(dom->api, err, command);
	reply = json_tokener_parse(text);
	if (!reply)
		return error_set(err, OCF_ERR_GENERIC, EPROTO, "%s: QEMU's answer is not JSON",
				 command);
	if (json_object_object_get_ex(reply, "error", &member)) {
		json_object *desc = NULL;

		json_object_object_get_ex(member, "desc", &desc);
		return error_set(err, OCF_ERR_GENERIC, EIO, "%s: QEMU says: %s", command,
				 desc ? json_object_get_string(desc) : "no reason given");
	}
	if (ret_return && json_object_object_get_ex(reply, "return", &member))
		*ret_return = json_object_get(member);
	return 0;
}

static int touch(struct virt_dom *dom, const char *node, struct ferry_error *err)
{
	json_object *args = json_object_new_object();
	int r;

	json_object_object_add(args, "type", str("nbd"));
	json_object_object_add(args, "id", str("ferry-activate"));
	json_object_object_add(args, "node-name", str(node));
	json_object_object_add(args, "writable", json_object_new_boolean(0));
	r = qmp(dom, "block-export-add", args, NULL, err);
	if (r < 0)
		return r;
	args = json_object_new_object();
	json_object_object_add(args, "id", str("ferry-activate"));
	json_object_object_add(args, "mode", str("hard"));
	return qmp(dom, "block-export-del", args, NULL, err);
}

static int touch_all(struct virt_dom *dom, json_object *blocks, struct ferry_error *err)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < json_object_array_length(blocks); i++) {
		json_object *inserted = NULL, *node = NULL;

		if (json_object_object_get_ex(json_object_array_get_idx(blocks, i), "inserted",
					      &inserted) &&
		    json_object_object_get_ex(inserted, "node-name", &node))
			r = touch(dom, json_object_get_string(node), err);
	}
	return r;
}

/* Put the socket into the directory that libvirt makes for this run of the domain, owned by its
 * QEMU. */
static int server_start(struct virt_dom *dom, struct ferry_error *err)
{
	json_object *addr = json_object_new_object(), *data = json_object_new_object();
	json_object *args = json_object_new_object();
	char path[108];

	snprintf(path, sizeof path, QEMU_LIB_DIR "/domain-%u-%.20s/ferry-nbd.sock",
		 dom->api->virDomainGetID(dom->dom), dom->api->virDomainGetName(dom->dom));
	json_object_object_add(data, "path", str(path));
	json_object_object_add(addr, "type", str("unix"));
	json_object_object_add(addr, "data", data);
	json_object_object_add(args, "addr", addr);
	return qmp(dom, "nbd-server-start", args, NULL, err);
}

int qmp_activate_blocks(struct virt_dom *dom, struct ferry_error *err)
{
	auto_json json_object *blocks = NULL;
	int r, r2;

	trace_event("blocks-activate", "%s", dom->api->virDomainGetName(dom->dom));
	r = qmp(dom, "query-block", NULL, &blocks, err);
	if (r == 0 && !json_object_is_type(blocks, json_type_array))
		r = error_set(err, OCF_ERR_GENERIC, EPROTO,
			      "query-block: QEMU's answer is no list");
	qmp(dom, "nbd-server-stop", NULL, NULL, NULL); /* left by a helper that was killed here */
	if (r == 0)
		r = server_start(dom, err);
	if (r < 0)
		return r;
	r = touch_all(dom, blocks, err);
	r2 = qmp(dom, "nbd-server-stop", NULL, NULL, r < 0 ? NULL : err);
	return r < 0 ? r : r2;
}

enum virt_state qmp_query_state(struct virt_dom *dom)
{
	auto_json json_object *reply = NULL;
	json_object *status = NULL;

	if (qmp(dom, "query-status", NULL, &reply, NULL) < 0 ||
	    !json_object_object_get_ex(reply, "status", &status) || !status)
		return VIRT_UNKNOWN;
	return domstate_from_qemu(json_object_get_string(status));
}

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
#include <glib.h>
#include <json-c/json.h>
#include <string.h>

#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/vm/virt/qemu_priv.h"
#include "lib/vm/virt/virt_priv.h"

int qmp_execute(struct virt_dom *dom, const char *command, json_object *args,
		json_object **ret_return, struct ferry_error *err)
{
	json_auto json_object *cmd = JSON_STRINGS({ "execute", command });
	json_auto json_object *reply = NULL;
	json_object *member = NULL;
	ferry_autofree char *text = NULL;

	json_add(cmd, "arguments", args);
	if (libvirt.virDomainQemuMonitorCommand(dom->dom, json_object_to_json_string(cmd), &text,
						0) < 0)
		return virt_api_error(err, command);
	reply = json_tokener_parse(text);
	if (!reply)
		return error_fail(err, EPROTO, "%s: QMP reply is not JSON", command);
	if (json_object_object_get_ex(reply, "error", &member)) {
		const char *desc = json_get_string(member, "desc");

		return error_fail(err, EIO, "%s: QMP error: %s", command,
				  desc[0] ? desc : "no reason given");
	}
	if (ret_return && json_object_object_get_ex(reply, "return", &member))
		*ret_return = json_object_get(member);
	return 0;
}

static int activate_node(struct virt_dom *dom, const char *node, struct ferry_error *err)
{
	json_object *args =
		json_tokener_parse("{'type':'nbd','id':'ferry-activate','writable':false}");
	int r;

	json_add_string(args, "node-name", node);
	r = qmp_execute(dom, "block-export-add", args, NULL, err);
	if (r < 0)
		return r;
	args = json_tokener_parse("{'id':'ferry-activate','mode':'hard'}");
	return qmp_execute(dom, "block-export-del", args, NULL, err);
}

static int activate_nodes(struct virt_dom *dom, json_object *blocks, struct ferry_error *err)
{
	json_for_each (block, blocks) {
		json_object *node;
		int r;

		if (json_pointer_get(block, "/inserted/node-name", &node) < 0)
			continue;
		r = activate_node(dom, json_object_get_string(node), err);
		if (r < 0)
			return r;
	}
	return 0;
}

/* The socket goes in libvirt's per-domain directory, which QEMU can write to. */
static int nbd_server_start(struct virt_dom *dom, struct ferry_error *err)
{
	json_object *args = json_object_new_object(), *addr = json_add_object(args, "addr");
	char path[108];

	snprintf(path, sizeof path, QEMU_LIB_DIR "/domain-%u-%.20s/ferry-nbd.sock",
		 libvirt.virDomainGetID(dom->dom), libvirt.virDomainGetName(dom->dom));
	json_add_string(addr, "type", "unix");
	json_add_string(json_add_object(addr, "data"), "path", path);
	return qmp_execute(dom, "nbd-server-start", args, NULL, err);
}

int qmp_activate_blocks(struct virt_dom *dom, struct ferry_error *err)
{
	json_auto json_object *blocks = NULL;
	int r, stop_result;

	trace_event("blocks-activate", "%s", libvirt.virDomainGetName(dom->dom));
	r = qmp_execute(dom, "query-block", NULL, &blocks, err);
	if (r == 0 && !json_object_is_type(blocks, json_type_array))
		r = error_fail(err, EPROTO, "query-block: QMP reply is not an array");
	/* A killed helper may have left the server running. */
	qmp_execute(dom, "nbd-server-stop", NULL, NULL, NULL);
	if (r < 0)
		return r;
	r = nbd_server_start(dom, err);
	if (r < 0)
		return r;
	r = activate_nodes(dom, blocks, err);
	stop_result = qmp_execute(dom, "nbd-server-stop", NULL, NULL, r < 0 ? NULL : err);
	return r < 0 ? r : stop_result;
}

enum virt_state qmp_query_state(struct virt_dom *dom)
{
	json_auto json_object *reply = NULL;

	if (qmp_execute(dom, "query-status", NULL, &reply, NULL) < 0)
		return VIRT_UNKNOWN;
	return domstate_from_qemu(json_get_string(reply, "status"));
}

bool qmp_is_prelaunch(struct virt_dom *dom)
{
	json_auto json_object *reply = NULL;

	return qmp_execute(dom, "query-status", NULL, &reply, NULL) == 0 &&
	       strcmp(json_get_string(reply, "status"), "prelaunch") == 0;
}

int qmp_was_sent(struct virt_dom *dom, struct ferry_error *err)
{
	json_auto json_object *run = NULL;
	json_auto json_object *migration = NULL;
	const char *status;
	int r = qmp_execute(dom, "query-status", NULL, &run, err);

	if (r < 0)
		return r;
	status = json_get_string(run, "status");
	if (strcmp(status, "postmigrate") != 0 && strcmp(status, "finish-migrate") != 0)
		return 0;
	/*
	 * A migration that fails in its last iteration leaves the same run state. In that case
	 * libvirt does not run the target.
	 */
	r = qmp_execute(dom, "query-migrate", NULL, &migration, err);
	if (r < 0)
		return r;
	status = json_get_string(migration, "status");
	return strcmp(status, "failed") != 0 && !g_str_has_prefix(status, "cancel");
}

/* query-blockstats counts the requests of the guest's devices, not what a migration has copied. */
bool qmp_may_have_written(struct virt_dom *dom)
{
	json_auto struct json_object *devices = NULL;

	if (qmp_execute(dom, "query-blockstats", NULL, &devices, NULL) < 0)
		return true;
	json_for_each (device, devices)
		if (json_get_number(json_object_object_get(device, "stats"), "wr_operations") > 0)
			return true;
	return false;
}

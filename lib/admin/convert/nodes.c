/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a conversion creates, checks and removes on all of its nodes. */
#include <errno.h>

#include "lib/admin/convert/convert_priv.h"
#include "lib/admin/definition/definition.h"
#include "lib/admin/replica/ops.h"
#include "lib/util/log.h"

/* Run OP on each peer that may run the guest, which a tiebreaker never does. */
static int call_peers(const struct conversion *conv, const struct node_op *op,
		      struct json_object *args, struct ferry_deadline deadline,
		      struct ferry_error *err)
{
	int r = 0;

	for (unsigned int i = 0; r == 0 && i < conv->npeers; i++)
		if (conversion_peer_has_disk(conv, i))
			r = node_call(conv->peers[i], op, args, deadline, NULL, err);
	return r;
}

int check_absent_on_peers(const struct conversion *conv, const char *xml,
			  struct ferry_deadline deadline, struct ferry_error *err)
{
	json_auto struct json_object *args = JSON_STRINGS({ "domain", conv->domain });

	if (xml)
		json_add_string(args, "xml", xml);
	return call_peers(conv, &convert_op_absent, args, deadline, err);
}

int distribute_xml(const struct conversion *conv, const struct convert_opts *opts,
		   struct ferry_error *err)
{
	g_autofree char *xml = NULL, *text = NULL;
	json_auto struct json_object *args = json_object_new_object();
	int r = disk_xml_format(conv, true, &xml, err);

	if (r < 0)
		return r;
	text = g_strconcat(xml, "\n", NULL);
	json_add_string(args, "domain", conv->domain);
	json_add_string(args, "xml", text);
	r = node_call(NULL, &definition_op_create, args, opts->deadline, NULL, err);
	if (r < 0)
		return r;
	return call_peers(conv, &definition_op_create, args, opts->deadline, err);
}

int convert_prepare_replica(const struct conversion *conv, const struct convert_opts *opts,
			    struct ferry_error *err)
{
	if (conv->step == CONVERT_PREPARE) {
		json_auto struct json_object *replica = replica_to_json(&conv->replica);
		int r = node_call(NULL, &replica_op_create, replica, opts->deadline, NULL, err);

		if (r < 0)
			return r;
		r = create_on_peers(conv, opts->deadline, err);
		if (r < 0)
			return r;
		trace_event("replica-created", "%s", conv->resource);
	}
	return attach_drbd(conv, opts, err);
}

/*
 * Run the cleanup OP on each peer. With SKIP_LOST, only warn about a peer that is unreachable. An
 * abort can afford that, because no resource of the cluster uses what stays there.
 */
static int clean_peers(const struct conversion *conv, const struct node_op *op,
		       struct json_object *args, bool skip_lost, struct ferry_deadline deadline,
		       struct ferry_error *err)
{
	for (unsigned int i = 0; i < conv->npeers; i++) {
		struct ferry_error cause = FERRY_ERROR_INIT;
		int r = node_call(conv->peers[i], op, args, deadline, NULL, &cause);

		if (r == 0)
			continue;
		if (r != -EHOSTUNREACH || !skip_lost)
			return error_copy_as(err, -r, &cause);
		log_warning("%s", cause.text);
		if (op == &definition_op_release)
			log_warning("if %s returns, delete %s there if it uses DRBD resource %s",
				    conv->peers[i], conv->config, conv->resource);
		else
			log_warning("if %s returns, run there: echo "
				    "'{\"version\":\"" PACKAGE_VERSION
				    "\",\"operation\":\"%s\",\"arguments\":%s}' | ferry node",
				    conv->peers[i], op->name, json_object_to_json_string(args));
	}
	return 0;
}

int release_guest(struct conversion *conv, const struct local_domain *guest,
		  const struct convert_opts *opts, struct ferry_error *err)
{
	json_auto struct json_object *args =
		JSON_STRINGS({ "domain", conv->domain }, { "config", conv->config },
			     { "instance", conv->instance });
	int r;

	if (guest->info.state != VIRT_OFF) {
		r = virt_clear_metadata(guest->dom, err);
		if (r < 0)
			return r;
	}
	/* In an abort, a file that does not name the new disk is somebody else's. */
	if (conv->has_replica)
		json_add_string(args, "disk",
				conversion_in_place(conv) ? conv->disks[0].dest
							  : conv->disks[0].source);
	/* This node is last, because its file may be libvirt's definition of the guest. */
	r = clean_peers(conv, &definition_op_release, args, conv->has_replica, opts->deadline, err);
	if (r == 0 && !conv->has_replica)
		r = tracking_record_definition(conv, guest, err);
	if (r < 0)
		return r;
	return node_call(NULL, &definition_op_release, args, opts->deadline, NULL, err);
}

static int remove_on_all(const struct conversion *conv, bool keep_volumes, bool skip_lost,
			 struct ferry_deadline deadline, struct ferry_error *err)
{
	json_auto struct json_object *args =
		JSON_STRINGS({ "resource", conv->resource },
			     { "id", conv->has_replica ? conv->replica.id : "" });
	int r;

	if (keep_volumes)
		json_add_bool(args, "keep_volumes", true);
	r = node_call(NULL, &replica_op_remove, args, deadline, NULL, err);
	if (r < 0)
		return r;
	return clean_peers(conv, &replica_op_remove, args, skip_lost, deadline, err);
}

int convert_remove_replica(const struct conversion *conv, bool skip_lost,
			   struct ferry_deadline deadline, struct ferry_error *err)
{
	return remove_on_all(conv, false, skip_lost, deadline, err);
}

int remove_replica_but_volumes(const struct conversion *conv, struct ferry_deadline deadline,
			       struct ferry_error *err)
{
	return remove_on_all(conv, true, true, deadline, err);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Asks a node's agents and its libvirt whether a guest can leave or arrive. */
#include "lib/admin/preflight/facts.h"

#include <errno.h>
#include <string.h>

#include "lib/admin/cib/layout.h"
#include "lib/admin/preflight/agent.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/vm/agent/vm_firmware.h"
#include "lib/vm/agent/vm_xml.h"
#include "lib/vm/resource/config_file.h"
#include "lib/vm/resource/peer.h"
#include "lib/vm/virt/host_info.h"

#define CONNECT_TIMEOUT_MS 30000

struct host_check {
	struct json_object *args, *reply, *errors, *warnings;
	char **params;
	struct ferry_deadline deadline;
};

static void add_message(void *arg, enum log_level level, const char *text)
{
	const struct host_check *check = arg;

	json_object_array_add(level == LOG_LEVEL_ERROR ? check->errors : check->warnings,
			      json_object_new_string(text));
}

static void check_init(struct host_check *check, struct json_object *args,
		       struct json_object *reply, struct ferry_deadline deadline)
{
	struct json_object *params = json_object_object_get(args, "params");
	g_autoptr(GStrvBuilder) builder = g_strv_builder_new();

	for (size_t i = 0; i < json_array_length(params); i++) {
		const char *param = json_object_get_string(json_object_array_get_idx(params, i));

		if (param && strchr(param, '='))
			g_strv_builder_add(builder, param);
	}
	*check = (struct host_check){ args,
				      reply,
				      json_object_new_array(),
				      json_object_new_array(),
				      g_strv_builder_end(builder),
				      deadline };
	json_add(reply, "errors", check->errors);
	json_add(reply, "warnings", check->warnings);
}

static void check_clear(struct host_check *check)
{
	g_strfreev(check->params);
}

/* If the agent has listed several errors, its exit reason only repeats one. */
static void ask_agent(struct host_check *check, const char *action)
{
	const char *type = json_get_bool(check->args, "container") ? "container" : "vm";
	const size_t known = json_array_length(check->errors);
	struct ferry_error err = FERRY_ERROR_INIT;

	if (agent_run(type, action, check->params, 10, add_message, check, check->deadline, &err) <
		    0 &&
	    json_array_length(check->errors) == known)
		add_message(check, LOG_LEVEL_ERROR, err.text);
}

/* The value of "KEY N kB" in a file of /proc, in bytes; 0 if there is none. */
uint64_t host_available_memory(void)
{
	return proc_read_size("/proc/meminfo", "MemAvailable:") +
	       proc_read_size("/proc/meminfo", "SwapFree:") + virt_unassigned_memory();
}

uint64_t host_resident_memory(const char *domain)
{
	return virt_instance_memory(virt_find_instance(domain, NULL));
}

/* The caller closes *RET_CONN, also after an error. */
static int describe_host(const struct host_check *check, struct virt_conn **ret_conn,
			 struct ferry_error *err)
{
	struct virt_host_info host;

	if (virt_open(hypervisor_get()->system_uri, ret_conn, err) < 0 ||
	    virt_get_host_info(*ret_conn, &host, err) < 0)
		return -EIO;
	json_add(check->reply, "qemu", json_object_new_uint64(host.qemu));
	json_add(check->reply, "libvirt", json_object_new_uint64(host.libvirt));
	json_add_string(check->reply, "cpu", host.host_cpu);
	return 0;
}

static int describe_domain(const struct host_check *check, struct ferry_error *err)
{
	const char *name = json_get_string(check->args, "name");
	g_autofree char *xml = NULL, *live_xml = NULL;
	virt_autoconn struct virt_conn *conn = NULL;
	virt_autodom struct virt_dom *dom = NULL;

	if (describe_host(check, &conn, err) < 0 || virt_lookup(conn, name, &dom, err) < 0 ||
	    (dom &&
	     (virt_get_xml(dom, &xml, err) < 0 || virt_get_live_xml(dom, &live_xml, err) < 0)))
		return -EIO;
	json_add_string(check->reply, "xml", xml ? xml : "");
	json_add_string(check->reply, "live_xml", live_xml ? live_xml : "");
	json_add(check->reply, "resident", json_object_new_uint64(host_resident_memory(name)));
	return 0;
}

/* A live migration does not need the file, but the next start on this node does. */
static void check_config(struct host_check *check)
{
	const char *config = layout_param(check->params, "config");
	struct ferry_error err = FERRY_ERROR_INIT;
	g_autofree char *xml = NULL;

	if (config && config[0] && json_get_bool(check->args, "live") &&
	    config_file_read(config, &xml, &err) < 0)
		add_message(check, LOG_LEVEL_WARNING, err.text);
}

static int check_source(struct json_object *args, struct json_object *reply,
			struct ferry_deadline deadline, struct ferry_error *err)
{
	ferry_cleanup(check_clear) struct host_check check;
	struct ferry_error cause = FERRY_ERROR_INIT;

	(void)err;
	check_init(&check, args, reply, deadline);
	check_config(&check);
	if (json_get_bool(args, "container"))
		return 0;
	if (describe_domain(&check, &cause) < 0)
		add_message(&check, LOG_LEVEL_ERROR, cause.text);
	else
		ask_agent(&check, json_get_bool(args, "live") ? "migrate_check" : "validate-all");
	error_clear(&cause);
	if (vm_firmware_check(json_get_string(reply, "live_xml"), &cause) < 0)
		add_message(&check, LOG_LEVEL_WARNING, cause.text);
	return 0;
}

const struct node_op host_op_check_source = { "check-source", check_source };

/* Neither prevents the migration, but the administrator should know before it. */
static void warn_of_missing_images(struct host_check *check, const struct vm_opts *opts,
				   const struct domxml *incoming)
{
	const char *config = layout_param(check->params, "config");
	struct findings findings = FINDINGS_INIT;
	g_autofree struct domxml *def = NULL;
	g_autofree char *xml = NULL;

	for (unsigned int i = 0; i < incoming->ndisks; i++) {
		const struct domxml_disk *disk = &incoming->disks[i];

		if (disk->droppable && (opts->gate || disk->optional) && disk->source[0] &&
		    access(disk->source, R_OK) < 0)
			error_set(findings_next(&findings), OCF_ERR_INSTALLED, ENOENT,
				  "lacks %s, and would leave that drive empty", disk->source);
	}
	if (config && config[0] && config_file_read(config, &xml, NULL) == 0 && xml &&
	    domxml_new(xml, strlen(xml), &def, NULL) == 0 && json_array_length(check->errors) == 0)
		vm_xml_validate_files(opts, def, false, &findings);
	for (size_t i = 0; findings_get(&findings, i); i++)
		add_message(check, LOG_LEVEL_WARNING, findings_get(&findings, i)->text);
}

/* A live migration creates the domain from the source's XML, not from this node's file. */
static void check_incoming(struct host_check *check, struct virt_conn *conn, const char *xml)
{
	const struct vm_opts opts = { .gate = layout_param(check->params, "gate"),
				      .deadline = check->deadline };
	const char *live_xml = json_get_string(check->args, "live_xml");
	struct findings warnings = FINDINGS_INIT;
	struct findings findings = FINDINGS_INIT;
	g_autofree struct domxml *def = NULL;

	if (domxml_new(xml, strlen(xml), &def, findings_next(&findings)) == 0)
		vm_xml_preflight(&opts, conn,
				 &(struct vm_xml_guest){ def, xml, live_xml[0] ? live_xml : xml,
							 !opts.gate },
				 &findings, &warnings);
	for (size_t i = 0; findings_get(&warnings, i); i++)
		add_message(check, LOG_LEVEL_WARNING, findings_get(&warnings, i)->text);
	for (size_t i = 0; findings_get(&findings, i); i++)
		add_message(check, LOG_LEVEL_ERROR, findings_get(&findings, i)->text);
	if (def)
		warn_of_missing_images(check, &opts, def);
}

static int check_target(struct json_object *args, struct json_object *reply,
			struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *xml = json_get_string(args, "xml");
	ferry_cleanup(check_clear) struct host_check check;
	struct ferry_error cause = FERRY_ERROR_INIT;
	virt_autoconn struct virt_conn *conn = NULL;

	(void)err;
	check_init(&check, args, reply, deadline);
	check_config(&check);
	json_add(reply, "available", json_object_new_uint64(host_available_memory()));
	if (!json_get_bool(args, "container") && describe_host(&check, &conn, &cause) < 0)
		add_message(&check, LOG_LEVEL_ERROR, cause.text);
	else if (!conn || !json_get_bool(args, "live"))
		ask_agent(&check, "validate-all");
	else if (xml[0])
		check_incoming(&check, conn, xml);
	return 0;
}

const struct node_op host_op_check_target = { "check-target", check_target };

static int connect_to_peer(struct json_object *args, struct json_object *reply,
			   struct ferry_deadline deadline, struct ferry_error *err)
{
	ferry_cleanup(check_clear) struct host_check check;
	struct vm_opts opts = { .hypervisor = hypervisor_get()->system_uri, .deadline = deadline };
	struct virt_info info;
	char peer[NAME_SIZE];

	check_init(&check, args, reply, deadline);
	opts.transport = layout_param(check.params, "migration_transport");
	opts.transport = opts.transport ? opts.transport : "tls";
	opts.address_attribute = layout_param(check.params, "migration_address_attribute");
	opts.network_suffix = layout_param(check.params, "migration_network_suffix");
	opts.user = layout_param(check.params, "migration_user");
	if (json_read_string(args, "peer", name_valid, peer, sizeof peer, err) < 0)
		return -EINVAL;
	return peer_query(&opts, peer, peer, deadline_min(deadline, CONNECT_TIMEOUT_MS), &info,
			  NULL, err);
}

const struct node_op host_op_connect = { "check-connection", connect_to_peer };

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Collects the facts about this node for a preflight. */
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
#include "lib/vm/guest/sharing.h"
#include "lib/vm/resource/config_file.h"
#include "lib/vm/resource/peer.h"
#include "lib/vm/virt/endpoint.h"
#include "lib/vm/virt/host_info.h"

#define CONNECT_TIMEOUT_MS 30000
#define CHECK_LEVEL_HOST 10 /* the OCF_CHECK_LEVEL at which validate-all inspects the host */

struct probe {
	struct json_object *args, *facts;
	char **params;
	struct vm_opts opts; /* those of PARAMS that the checks use */
	const char *name, *xml;
	const struct domxml *def; /* NULL if XML cannot be parsed */
	struct ferry_error xml_error; /* why not */
	struct virt_conn *conn;
};

/* The value of an agent's parameter; NULL if it is empty or not set. */
static const char *get_param(char *const *params, const char *name)
{
	const char *value = layout_param(params, name);

	return value && value[0] ? value : NULL;
}

/* Likewise, but ignore an invalid name, which the agent's validation reports. */
static const char *get_name_param(char *const *params, const char *name)
{
	const char *value = get_param(params, name);

	return value && name_valid(value) ? value : NULL;
}

const char *preflight_transport(char *const *params)
{
	const char *transport = get_param(params, "migration_transport");

	return transport ? transport : ENDPOINT_DEFAULT_TRANSPORT;
}

char *preflight_describe_route(char *const *params)
{
	static const char *const names[] = { "migration_address_attribute",
					     "migration_network_suffix", "migration_user", NULL };
	GString *text = g_string_new(preflight_transport(params));

	for (const char *const *name = names; *name; name++)
		if (get_param(params, *name))
			g_string_append_printf(text, " %s=%s", *name, get_param(params, *name));
	return g_string_free(text, false);
}

/* Facts that are values. These functions return NULL after an error. */

static struct json_object *get_memory(struct probe *probe, struct ferry_error *err)
{
	return json_object_new_uint64(proc_read_size("/proc/meminfo", "MemAvailable:") +
				      proc_read_size("/proc/meminfo", "SwapFree:") +
				      virt_unassigned_memory());
}

static struct json_object *get_host(struct probe *probe, struct ferry_error *err)
{
	struct virt_host_info host;
	struct json_object *fact;

	if (virt_get_host_info(probe->conn, &host, err) < 0)
		return NULL;
	fact = json_object_new_object();
	json_add_u64(fact, "qemu", host.qemu);
	json_add_u64(fact, "libvirt", host.libvirt);
	json_add_string(fact, "cpu", host.host_cpu);
	return fact;
}

static struct json_object *get_guest(struct probe *probe, struct ferry_error *err)
{
	const uint64_t resident = virt_instance_memory(virt_find_instance(probe->name, NULL));
	g_autofree char *xml = NULL, *live_xml = NULL;
	virt_autodom struct virt_dom *dom = NULL;
	struct json_object *fact;

	if (virt_lookup(probe->conn, probe->name, &dom, err) < 0)
		return NULL;
	if (dom && (virt_get_xml(dom, &xml, err) < 0 || virt_get_live_xml(dom, &live_xml, err) < 0))
		return NULL;
	fact = JSON_STRINGS({ "xml", xml }, { "live_xml", live_xml });
	json_add_u64(fact, "resident", resident);
	return fact;
}

static struct json_object *get_existing_domain(struct probe *probe, struct ferry_error *err)
{
	virt_autodom struct virt_dom *dom = NULL;

	if (virt_lookup(probe->conn, probe->name, &dom, err) < 0)
		return NULL;
	return json_object_new_string(dom ? probe->name : "");
}

static struct json_object *get_existing_config(struct probe *probe, struct ferry_error *err)
{
	g_autofree char *path = g_strdup_printf(CONFIG_DIR "/%s.xml", probe->name);

	return json_object_new_string(access(path, F_OK) == 0 ? path : "");
}

static struct json_object *get_sharing(struct probe *probe, struct ferry_error *err)
{
	struct json_object *disks = json_object_object_get(probe->args, "disks");
	struct json_object *fact = json_object_new_array();

	json_for_each (disk, disks) {
		const enum sharing sharing = sharing_check(disk);

		json_append(fact, json_object_new_int(sharing));
	}
	return fact;
}

/* Facts that are lists of problems */

static void list_config(struct probe *probe, struct findings *problems)
{
	const char *config = get_param(probe->params, "config");
	g_autofree char *xml = NULL;

	if (config)
		config_file_read(config, &xml, findings_next(problems));
}

static void add_agent_message(void *problems, enum log_level level, const char *text)
{
	struct ferry_error message = FERRY_ERROR_INIT;

	error_fail(&message, EINVAL, "%s", text);
	findings_add(problems, level == LOG_LEVEL_ERROR ? SEVERITY_ERROR : SEVERITY_WARNING, NULL,
		     &message);
}

static void ask_agent(struct probe *probe, const char *action, struct findings *problems)
{
	const char *type = json_get_bool(probe->args, "is_container") ? "container" : "vm";
	struct ferry_error reason = FERRY_ERROR_INIT;
	int r = agent_run(type, action, probe->params, CHECK_LEVEL_HOST, add_agent_message,
			  problems, probe->opts.deadline, &reason);

	/* If the agent has listed several errors, its exit reason only repeats one of them. */
	if (r < 0 && findings_count(problems) == 0)
		add_agent_message(problems, LOG_LEVEL_ERROR, reason.text);
}

static void list_agent(struct probe *probe, struct findings *problems)
{
	ask_agent(probe, "validate-all", problems);
}

static void list_migration(struct probe *probe, struct findings *problems)
{
	ask_agent(probe, "migrate_check", problems);
}

static void list_firmware(struct probe *probe, struct findings *problems)
{
	struct json_object *guest = json_object_object_get(probe->facts, "guest");

	vm_firmware_check(json_get_string(guest, "live_xml"), findings_next(problems));
}

static void list_xml(struct probe *probe, struct findings *problems)
{
	free(vm_xml_parse(&probe->opts, probe->xml, strlen(probe->xml), problems));
}

/*
 * Fail if the domain in XML uses one of DEF's firmware files. That domain need not be one that
 * Ferry could run, so domxml_new() might refuse it.
 */
static int check_other_domain(const struct domxml *def, const char *xml, struct ferry_error *err)
{
	g_autofree char *name = NULL, *uuid = NULL;
	xml_autodoc xmlDoc *doc = NULL;
	struct domxml_firmware files;
	const char *path;
	int r = domxml_read_doc(xml, strlen(xml), &doc, err);

	if (r < 0)
		return r;
	name = xml_xpath_string(xmlDocGetRootElement(doc), "name");
	uuid = xml_xpath_string(xmlDocGetRootElement(doc), "uuid");
	if (!name || !uuid)
		return error_fail(err, EINVAL, "libvirt lists an invalid domain");
	r = domxml_read_firmware(xmlDocGetRootElement(doc), uuid, &files, err);
	if (r < 0)
		return r;
	path = domxml_common_firmware(def->name, &def->firmware, name, &files);
	if (!path)
		return 0;
	return error_set(err, OCF_ERR_INSTALLED, EEXIST,
			 "the domain '%s' here uses %s, which %s would overwrite; give one of them "
			 "another path, or undefine it",
			 name, path, def->name);
}

static void list_firmware_users(struct probe *probe, struct findings *problems)
{
	g_auto(GStrv) others = NULL;
	int r;

	if (!probe->def->firmware.has_variables && !probe->def->firmware.tpm[0])
		return;
	r = virt_list_xml(probe->conn, &others, findings_next(problems));
	for (size_t i = 0; r == 0 && others[i]; i++)
		r = check_other_domain(probe->def, others[i], findings_next(problems));
}

static void list_domain(struct probe *probe, struct findings *problems)
{
	const char *live_xml = json_get_string(probe->args, "live_xml");
	const struct vm_xml_guest guest = { probe->def, probe->xml,
					    live_xml[0] ? live_xml : probe->xml,
					    json_get_bool(probe->args, "has_disks") };
	struct findings warnings = FINDINGS_INIT;

	vm_xml_preflight(&probe->opts, probe->conn, &guest, problems, &warnings);
	for (size_t i = 0; findings_get(&warnings, i); i++)
		findings_add(problems, SEVERITY_WARNING, NULL, findings_get(&warnings, i));
}

/* A guest that runs here shows that the node can give it that much. */
static bool runs_at_that_size(const struct probe *probe)
{
	virt_autodom struct virt_dom *dom = NULL;
	g_autofree struct domxml *live = NULL;
	g_autofree char *xml = NULL;

	return virt_find_instance(probe->def->name, NULL) > 0 &&
	       virt_lookup(probe->conn, probe->def->name, &dom, NULL) >= 0 && dom &&
	       virt_get_live_xml(dom, &xml, NULL) == 0 &&
	       domxml_new(xml, strlen(xml), &live, NULL) == 0 &&
	       !virt_needs_more_memory(probe->def, live);
}

static void list_capacity(struct probe *probe, struct findings *problems)
{
	if (!runs_at_that_size(probe))
		virt_check_memory(probe->def, findings_next(problems));
}

/* List the missing images that a migration would drop, or that only the next boot needs. */
static void list_images(struct probe *probe, struct findings *problems)
{
	const char *config = get_param(probe->params, "config");
	g_autofree struct domxml *next_boot = NULL;
	g_autofree char *xml = NULL;

	domxml_for_each_disk (disk, probe->def) {
		const bool may_drop = disk->droppable && (probe->opts.gate || disk->optional);

		if (may_drop && disk->source[0] && access(disk->source, R_OK) < 0)
			error_set(findings_next(problems), OCF_ERR_INSTALLED, ENOENT,
				  "lacks %s, and would leave that drive empty", disk->source);
	}
	if (config && config_file_read(config, &xml, NULL) == 0 && xml &&
	    domxml_new(xml, strlen(xml), &next_boot, NULL) == 0)
		vm_xml_validate_files(&probe->opts, next_boot, false, problems);
}

static void list_connection(struct probe *probe, struct findings *problems)
{
	const struct ferry_deadline deadline =
		deadline_min(probe->opts.deadline, CONNECT_TIMEOUT_MS);
	struct ferry_error *err = findings_next(problems);
	struct virt_info info;
	char peer[NAME_SIZE];
	int r;

	if (json_read_string(probe->args, "peer", name_valid, peer, sizeof peer, err) < 0)
		return;
	/* Any answer will do, so the node's name also serves as the name of a domain. */
	r = peer_query(&probe->opts, peer, peer, deadline, &info, NULL, err);
	file_error(peer, r, err); /* A failure without a message must not look like a success. */
}

/* The facts are collected in this order. Each has either GET or LIST. */
static const struct collector {
	const char *fact;
	struct json_object *(*get)(struct probe *probe, struct ferry_error *err);
	void (*list)(struct probe *probe, struct findings *problems);
	bool needs_libvirt;
	bool needs_def; /* only with LIST */
} collectors[] = {
	{ "memory", .get = get_memory },
	{ "config", .list = list_config },
	{ "host", .get = get_host, .needs_libvirt = true },
	{ "guest", .get = get_guest, .needs_libvirt = true },
	{ "agent", .list = list_agent },
	{ "migration", .list = list_migration },
	{ "firmware", .list = list_firmware },
	{ "xml", .list = list_xml },
	{ "existing_domain", .get = get_existing_domain, .needs_libvirt = true },
	{ "existing_config", .get = get_existing_config },
	{ "firmware_users", .list = list_firmware_users, .needs_libvirt = true, .needs_def = true },
	{ "sharing", .get = get_sharing },
	{ "domain", .list = list_domain, .needs_libvirt = true, .needs_def = true },
	{ "capacity", .list = list_capacity, .needs_libvirt = true, .needs_def = true },
	{ "images", .list = list_images, .needs_def = true },
	{ "connection", .list = list_connection },
};

static void describe_problem(struct json_object *obj, enum severity severity,
			     const struct ferry_error *message)
{
	json_add_string(obj, "severity", severity == SEVERITY_ERROR ? "error" : "warning");
	json_add_int(obj, "code", message->code);
	json_add_int(obj, "errno", message->err);
	json_add_string(obj, "text", message->text);
}

static int connect_libvirt(struct probe *probe, struct ferry_error *err)
{
	if (json_get_bool(probe->args, "await_libvirt"))
		return virt_open_local(probe->opts.hypervisor, probe->opts.deadline, &probe->conn,
				       err);
	return virt_open(probe->opts.hypervisor, &probe->conn, err);
}

/* Returns the fact, or NULL after an error. */
static struct json_object *collect(struct probe *probe, const struct collector *collector,
				   struct ferry_error *err)
{
	struct findings problems = FINDINGS_INIT;
	const struct finding *problem;
	struct json_object *fact;

	if (collector->needs_libvirt && !probe->conn && connect_libvirt(probe, err) < 0)
		return NULL;
	if (collector->get)
		return collector->get(probe, err);
	if (collector->needs_def && !probe->def)
		findings_add(&problems, SEVERITY_ERROR, NULL, &probe->xml_error);
	else
		collector->list(probe, &problems);
	fact = json_object_new_array();
	for (size_t i = 0; (problem = findings_entry(&problems, i)); i++)
		describe_problem(json_append_object(fact), problem->severity, &problem->message);
	return fact;
}

static char **read_params(struct json_object *array)
{
	g_autoptr(GStrvBuilder) builder = g_strv_builder_new();

	for (size_t i = 0; i < json_array_length(array); i++)
		if (strchr(json_string_at(array, i), '='))
			g_strv_builder_add(builder, json_string_at(array, i));
	return g_strv_builder_end(builder);
}

static int collect_facts(struct json_object *args, struct json_object *reply,
			 struct ferry_deadline deadline, struct ferry_error *err)
{
	g_auto(GStrv) params = read_params(json_object_object_get(args, "params"));
	const struct vm_opts opts = {
		.hypervisor = hypervisor_get()->system_uri,
		.gate = get_param(params, "gate"),
		.transport = preflight_transport(params),
		.address_attribute = get_name_param(params, "migration_address_attribute"),
		.network_suffix = get_param(params, "migration_network_suffix"),
		.user = get_name_param(params, "migration_user"),
		.deadline = deadline,
	};
	struct probe probe = { args, reply, params, opts, .xml = json_get_string(args, "xml") };
	struct ferry_error failure = FERRY_ERROR_INIT;
	g_autofree struct domxml *def = NULL;

	if (domxml_new(probe.xml, strlen(probe.xml), &def, &probe.xml_error) == 0)
		probe.def = def;
	probe.name = probe.def ? def->name : json_get_string(args, "name");
	array_for_each (collector, collectors, G_N_ELEMENTS(collectors)) {
		if (!json_get_bool(json_object_object_get(args, "wanted"), collector->fact))
			continue;
		if (!json_add(reply, collector->fact, collect(&probe, collector, &failure))) {
			describe_problem(json_add_object(reply, "failure"), SEVERITY_ERROR,
					 &failure);
			break;
		}
	}
	virt_close(probe.conn);
	return 0;
}

const struct node_op preflight_op_facts = { "preflight-facts", collect_facts };

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* From the parameters of VirtualDomain to those of ocf:ferry:vm. */
/* Pure: no I/O, no clock. */
#include "lib/vm/resource/virtualdomain.h"

#include <string.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/util/xml.h"

#define SAME(name) { name, name, NULL }
#define NO_OVERLAY "a disk of the guest's own, made with qemu-img"

const struct virtualdomain_param virtualdomain_params[] = {
	SAME("config"),
	SAME("hypervisor"),
	SAME("force_stop"),
	SAME("shutdown_mode"),
	SAME("monitor_scripts"),
	SAME("migration_transport"),
	SAME("migration_user"),
	SAME("migration_downtime"),
	SAME("migration_network_suffix"),
	SAME("autoset_utilization_cpu"),
	SAME("autoset_utilization_host_memory"),
	SAME("autoset_utilization_hv_memory"),
	SAME("save_config_on_stop"),
	{ "sync_config_on_stop", "save_config_on_stop", NULL },
	{ "migration_speed", "migration_bandwidth", NULL },
	{ "migrateport", "migration_port", NULL },
	{ "snapshot", "checkpoint_store", "stop_mode=checkpoint and checkpoint_store" },
	{ "unset_utilization_cpu", NULL, "crm resource utilization" },
	{ "unset_utilization_host_memory", NULL, "crm resource utilization" },
	{ "unset_utilization_hv_memory", NULL, "crm resource utilization" },
	{ "migrateuri", NULL, "migration_address_attribute and migration_port" },
	{ "remoteuri", NULL, "migration_transport and migration_user" },
	{ "migrate_options", NULL, "migration_parallel or migration_convergence" },
	{ "start_resources", NULL, "virsh net-autostart and pool-autostart" },
	{ "backingfile", NULL, NO_OVERLAY },
	{ "stateless", NULL, NO_OVERLAY },
	{ "copyindirs", NULL, NO_OVERLAY },
	{ 0 },
};

/* Whether these options of virsh migrate only ask for what Ferry does anyway. */
static bool are_implied(const char *options)
{
	return g_regex_match_simple("^(\\s*--(live|p2p|verbose|abort-on-error|auto-converge)\\b)*"
				    "\\s*$",
				    options, G_REGEX_RAW, 0);
}

/*
 * Whether the parameter can be dropped, because VALUE asks for nothing more. VirtualDomain has
 * already deleted the attributes that unset_utilization_* names.
 */
static bool is_void(const char *name, const char *value)
{
	if (g_str_has_prefix(name, "unset_utilization_"))
		return true;
	if (g_str_equal(name, "migrate_options"))
		return are_implied(value);
	if (g_str_equal(name, "stateless") || g_str_equal(name, "start_resources"))
		return !cib_is_true(value);
	return !value[0];
}

static void add_param(GPtrArray *params, const char *name, const char *value)
{
	g_ptr_array_add(params, g_strconcat(name, "=", value, NULL));
}

/* Whether autoset_utilization_* NAME is in effect: by default it is, unless unset_* is true. */
static bool sets_utilization(const xmlNode *primitive, const char *name)
{
	g_autofree char *unset = g_strconcat("un", name + strlen("auto"), NULL);
	const char *value = cib_param(primitive, name);

	return (!value[0] || cib_is_true(value)) && !cib_is_true(cib_param(primitive, unset));
}

static void translate(const xmlNode *primitive, const struct virtualdomain_param *param,
		      GPtrArray *params, GPtrArray *lost)
{
	const char *name = param->name, *value = cib_param(primitive, name);

	if (g_str_has_prefix(name, "autoset_")) {
		if (sets_utilization(primitive, name))
			add_param(params, name, "true");
	} else if (g_str_equal(name, "save_config_on_stop")) {
		if (cib_is_true(value) || cib_is_true(cib_param(primitive, "sync_config_on_stop")))
			add_param(params, name, "true");
	} else if (is_void(name, value) || g_str_equal(name, "sync_config_on_stop")) {
		return;
	} else if (param->equivalent) {
		add_param(params, param->equivalent, value);
	} else {
		g_ptr_array_add(lost, g_strdup_printf("%s='%s' has no equivalent; use %s", name,
						      value, param->hint));
	}
}

static bool is_known(const char *name)
{
	for (const struct virtualdomain_param *param = virtualdomain_params; param->name; param++)
		if (g_str_equal(param->name, name))
			return true;
	return false;
}

void virtualdomain_translate(const xmlNode *primitive, GPtrArray *params, GPtrArray *lost)
{
	for (const struct virtualdomain_param *param = virtualdomain_params; param->name; param++)
		translate(primitive, param, params, lost);
	if (cib_param(primitive, "snapshot")[0])
		add_param(params, "stop_mode", "checkpoint");
	xml_for_each_match (pair, primitive, "instance_attributes/nvpair")
		if (!is_known(cib_attr(pair, "name")))
			g_ptr_array_add(lost, g_strdup_printf("the parameter '%s' is unknown",
							      cib_attr(pair, "name")));
	if (xml_xpath_node(primitive, "instance_attributes[rule or @id-ref]"))
		g_ptr_array_add(lost,
				g_strdup("parameters with a rule or an id-ref are not translated"));
}

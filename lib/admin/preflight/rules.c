/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The preflight's rules, which turn the facts about a node into findings. */
/* Pure: no I/O, no clock. */
#include "lib/admin/preflight/rules.h"

#include <errno.h>
#include <glib.h>
#include <inttypes.h>

#include "lib/util/ocf.h"
#include "lib/util/units.h"
#include "lib/vm/guest/compat.h"
#include "lib/vm/guest/sharing.h"

struct judge {
	const struct preflight *preflight;
	struct json_object *facts;
	const char *topic;
	struct findings *findings;
	enum severity severity; /* of a violation of the current rule */
	enum severity worst;
};

static void add(struct judge *judge, enum severity severity, const struct ferry_error *message)
{
	findings_add(judge->findings, severity, judge->topic, message);
	judge->worst = MAX(judge->worst, severity);
}

static bool has_string(struct json_object *obj, const char *key)
{
	return json_object_is_type(json_object_object_get(obj, key), json_type_string);
}

/* Fill ERR from a problem in the facts. Returns false if it is malformed. */
static bool read_problem(struct json_object *problem, struct ferry_error *err)
{
	uint64_t code, errnum;

	if (json_read_u64(problem, "code", INT_MAX, &code, NULL) < 0 ||
	    json_read_u64(problem, "errno", INT_MAX, &errnum, NULL) < 0 ||
	    !has_string(problem, "text"))
		return false;
	/* Zero would turn the problem into a success. */
	error_set(err, code ? (int)code : OCF_ERR_GENERIC, errnum ? (int)errnum : EIO, "%s",
		  json_get_string(problem, "text"));
	return true;
}

bool preflight_read_host(struct json_object *facts, struct virt_host_info *ret_host)
{
	struct json_object *host = json_object_object_get(facts, "host");

	g_strlcpy(ret_host->host_cpu, json_get_string(host, "cpu"), sizeof ret_host->host_cpu);
	return has_string(host, "cpu") &&
	       json_read_u64(host, "qemu", INT64_MAX, &ret_host->qemu, NULL) == 0 &&
	       json_read_u64(host, "libvirt", INT64_MAX, &ret_host->libvirt, NULL) == 0;
}

bool preflight_read_source(struct json_object *facts, struct preflight_source *ret_source)
{
	struct json_object *guest = json_object_object_get(facts, "guest");

	ret_source->xml = json_get_string(guest, "xml");
	ret_source->live_xml = json_get_string(guest, "live_xml");
	return has_string(guest, "xml") && has_string(guest, "live_xml") &&
	       json_read_u64(guest, "resident", INT64_MAX, &ret_source->resident, NULL) == 0 &&
	       preflight_read_host(facts, &ret_source->host);
}

/* The rules. Each fills ERR if it is violated, and returns false if it cannot read its FACT. */

/* The fact lists the objections of libvirt or of the agent's own code. */
static bool no_problems(struct judge *judge, struct json_object *fact, struct ferry_error *err)
{
	json_for_each (problem, fact) {
		const bool is_warning =
			g_str_equal(json_get_string(problem, "severity"), "warning");

		if (!read_problem(problem, err))
			return false;
		add(judge, is_warning ? SEVERITY_WARNING : judge->severity, err);
		error_clear(err);
	}
	return true;
}

static bool host_known(struct judge *judge, struct json_object *fact, struct ferry_error *err)
{
	return preflight_read_host(judge->facts, &(struct virt_host_info){ 0 });
}

static bool guest_known(struct judge *judge, struct json_object *fact, struct ferry_error *err)
{
	return preflight_read_source(judge->facts, &(struct preflight_source){ 0 });
}

static bool name_free(struct judge *judge, struct json_object *fact, struct ferry_error *err)
{
	if (json_object_get_string_len(fact) > 0)
		error_set(err, OCF_ERR_INSTALLED, EEXIST,
			  "a domain '%s' exists here too, and could boot from an outdated disk; "
			  "undefine or rename it",
			  json_object_get_string(fact));
	return true;
}

static bool config_free(struct judge *judge, struct json_object *fact, struct ferry_error *err)
{
	if (json_object_get_string_len(fact) > 0)
		error_set(err, OCF_ERR_INSTALLED, EEXIST,
			  "%s exists; delete it if no guest needs it",
			  json_object_get_string(fact));
	return true;
}

static bool disks_shared(struct judge *judge, struct json_object *fact, struct ferry_error *err)
{
	struct json_object *disks = judge->preflight->disks;

	for (size_t i = 0; i < json_array_length(disks); i++) {
		struct json_object *sharing = json_object_array_get_idx(fact, i);

		if (!json_object_is_type(sharing, json_type_int))
			return false;
		if (json_object_get_int(sharing) != SHARING_PROVED)
			error_set(err, OCF_ERR_INSTALLED, ENOENT, "it does not share %s",
				  json_get_string(json_object_array_get_idx(disks, i), "path"));
	}
	return true;
}

static bool could_restore(struct judge *judge, struct json_object *fact, struct ferry_error *err)
{
	const struct virt_host_info *from = &judge->preflight->source.host;
	const struct domxml *def = judge->preflight->def;
	struct manifest manifest = { .qemu = from->qemu, .libvirt = from->libvirt };
	struct virt_host_info host;

	if (!preflight_read_host(judge->facts, &host))
		return false;
	g_strlcpy(manifest.domain, def->name, sizeof manifest.domain);
	g_strlcpy(manifest.uuid, def->uuid, sizeof manifest.uuid);
	g_strlcpy(manifest.cpu, def->cpu_mode, sizeof manifest.cpu);
	g_strlcpy(manifest.host_cpu, from->host_cpu, sizeof manifest.host_cpu);
	checkpoint_check_compatible(&manifest, def->name, def->uuid, &host, err);
	return true;
}

static bool same_cpu(struct judge *judge, struct json_object *fact, struct ferry_error *err)
{
	const struct preflight *preflight = judge->preflight;
	const struct domxml *def = preflight->def;
	const char *from = preflight->source.host.host_cpu, *to = json_get_string(fact, "cpu");
	const char *force = ", or add --force if this one has all of its features";
	/* QEMU does not check the CPU in these modes, and the guest would crash later. */
	const bool unchecked = g_str_equal(def->cpu_mode, "host-passthrough") ||
			       g_str_equal(def->cpu_mode, "maximum");

	if (unchecked && g_str_equal(def->domain_type, "kvm") && !g_str_equal(from, to))
		error_set(err, OCF_ERR_INSTALLED, EINVAL,
			  "%s has the CPU of its host, %s, and this host's is %s; restart it with "
			  "a model that both have%s",
			  def->name, from, to, preflight->suggest_force ? force : "");
	return has_string(fact, "cpu");
}

static bool memory_fits(struct judge *judge, struct json_object *fact, struct ferry_error *err)
{
	const struct preflight *preflight = judge->preflight;
	const uint64_t used = preflight->source.resident, available = json_object_get_uint64(fact);

	if (used <= available)
		return true;
	if (preflight->suggest_force)
		error_set(err, OCF_ERR_INSTALLED, ENOMEM,
			  "%s uses %" PRIu64 " MiB of memory, and only %" PRIu64
			  " are available; free some, or add --force",
			  preflight->def->name, used / MIB, available / MIB);
	else
		error_set(err, OCF_ERR_INSTALLED, ENOMEM,
			  "it uses %" PRIu64 " MiB, and %s has %" PRIu64
			  " available; move another guest away",
			  used / MIB, preflight->target, available / MIB);
	return true;
}

/* This rule reports the sizes even if the guest fits. */
static bool max_memory_fits(struct judge *judge, struct json_object *fact, struct ferry_error *err)
{
	const uint64_t max_mib = judge->preflight->def->memory_mib;
	const uint64_t free_mib = json_object_get_uint64(fact) / MIB;

	error_set(err, OCF_ERR_INSTALLED, ENOMEM,
		  "it may use %" PRIu64 " MiB, and %s has %" PRIu64 " available", max_mib,
		  judge->preflight->target, free_mib);
	if (max_mib <= free_mib)
		judge->severity = SEVERITY_OK;
	return true;
}

/* The rules are applied in this order. */
static const struct rule {
	enum preflight_rule id;
	const char *fact;
	enum json_type type;
	bool (*apply)(struct judge *judge, struct json_object *fact, struct ferry_error *err);
	bool is_final; /* after an error, later rules would only repeat it or hide its errno */
} rules[] = {
	{ RULE_CONFIG, "config", json_type_array, no_problems, false },
	{ RULE_LIBVIRT, "host", json_type_object, host_known, false },
	{ RULE_GUEST, "guest", json_type_object, guest_known, false },
	{ RULE_AGENT, "agent", json_type_array, no_problems, false },
	{ RULE_CAN_SEND, "migration", json_type_array, no_problems, false },
	{ RULE_FIRMWARE_SHARED, "firmware", json_type_array, no_problems, false },
	{ RULE_XML, "xml", json_type_array, no_problems, true },
	{ RULE_NAME_FREE, "existing_domain", json_type_string, name_free, true },
	{ RULE_CONFIG_FREE, "existing_config", json_type_string, config_free, true },
	{ RULE_FIRMWARE_FREE, "firmware_users", json_type_array, no_problems, false },
	{ RULE_SHARED_DISKS, "sharing", json_type_array, disks_shared, true },
	{ RULE_DOMAIN, "domain", json_type_array, no_problems, false },
	{ RULE_CAPACITY, "capacity", json_type_array, no_problems, false },
	{ RULE_IMAGES, "images", json_type_array, no_problems, false },
	{ RULE_CONNECTION, "connection", json_type_array, no_problems, false },
	{ RULE_VERSIONS, "host", json_type_object, could_restore, false },
	{ RULE_HOST_CPU, "host", json_type_object, same_cpu, false },
	{ RULE_MEMORY, "memory", json_type_int, memory_fits, true },
	{ RULE_MAX_MEMORY, "memory", json_type_int, max_memory_fits, false },
};

struct json_object *preflight_request(const struct preflight *preflight)
{
	struct json_object *args = json_object_new_object();
	struct json_object *wanted = json_add_object(args, "wanted");
	struct json_object *params = json_add_array(args, "params");

	for (size_t i = 0; i < G_N_ELEMENTS(rules); i++)
		if (rules[i].id & (preflight->errors | preflight->warnings))
			json_add_bool(wanted, rules[i].fact, true);
	for (char *const *pair = preflight->params; pair && *pair; pair++)
		json_append(params, json_object_new_string(*pair));
	json_add_string(args, "name", preflight->name);
	json_add_string(args, "xml", preflight->xml);
	json_add_string(args, "live_xml", preflight->live_xml);
	json_add_string(args, "peer", preflight->peer);
	json_add(args, "disks", json_object_get(preflight->disks));
	json_add_bool(args, "is_container", preflight->is_container);
	json_add_bool(args, "has_disks", preflight->has_disks);
	json_add_bool(args, "await_libvirt", preflight->await_libvirt);
	return args;
}

static int report_unknown(struct judge *judge, const char *fact)
{
	struct ferry_error err = FERRY_ERROR_INIT;

	if (!read_problem(json_object_object_get(judge->facts, "failure"), &err))
		error_fail(&err, EPROTO,
			   "ferry has sent no valid fact '%s'; install the same version on every "
			   "node",
			   fact);
	add(judge, SEVERITY_ERROR, &err);
	return -ENODATA;
}

int preflight_judge(const struct preflight *preflight, struct json_object *facts, const char *topic,
		    struct findings *findings)
{
	struct judge judge = { preflight, facts, topic, findings, .worst = SEVERITY_OK };

	for (const struct rule *rule = rules; rule < rules + G_N_ELEMENTS(rules); rule++) {
		struct json_object *fact = json_object_object_get(facts, rule->fact);
		struct ferry_error err = FERRY_ERROR_INIT;

		if (!(rule->id & (preflight->errors | preflight->warnings)))
			continue;
		judge.severity = (rule->id & preflight->errors) ? SEVERITY_ERROR : SEVERITY_WARNING;
		if (!json_object_is_type(fact, rule->type) || !rule->apply(&judge, fact, &err))
			return report_unknown(&judge, rule->fact);
		if (err.code)
			add(&judge, judge.severity, &err);
		if (rule->is_final && judge.worst == SEVERITY_ERROR)
			break;
	}
	return (int)judge.worst;
}

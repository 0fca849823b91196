/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The resources and constraints of each storage configuration. */
/* Pure: no I/O, no clock. */
#include "lib/admin/cib/layout.h"

#include <string.h>

#include "lib/admin/cib/manage.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/util/xml.h"

/* The examples' timeouts allow for this much memory. More moves at the rates in layout.h. */
#define BASE_MIB 2048
#define MIGRATION_PASSES 3

#define NAME_CHARS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-"

struct builder {
	const struct layout *layout;
	xmlNode *resources, *constraints;
	GPtrArray *strings;
	const char *vm, *disk, *clone;
	uint64_t checkpoint_s, migration_s; /* added to the timeouts */
};

char *layout_id(const char *domain)
{
	char *id = g_strdup_printf("%s%s", g_ascii_isalpha(domain[0]) ? "" : "vm-", domain);

	if (strlen(id) > LAYOUT_ID_MAX)
		id[LAYOUT_ID_MAX] = '\0';
	return g_strcanon(id, NAME_CHARS, '-');
}

char *layout_placeholder_id(const char *id)
{
	return g_strconcat("at-", id, NULL);
}

char *layout_filesystem_id(const char *id)
{
	return g_strconcat("fs-", id, NULL);
}

bool layout_has_remote_nodes(const xmlNode *configuration)
{
	return xml_xpath_node(configuration, "resources//primitive[meta_attributes/nvpair/"
					     "@name='remote-node' or @provider='pacemaker' and "
					     "@type='remote']");
}

const char *layout_param(char *const *params, const char *name)
{
	for (; *params; params++)
		if (g_str_has_prefix(*params, name) && (*params)[strlen(name)] == '=')
			return *params + strlen(name) + 1;
	return NULL;
}

/* Format a string, which the builder owns. */
G_GNUC_PRINTF(2, 3)
static const char *text(struct builder *b, const char *fmt, ...)
{
	char *result;
	va_list ap;

	va_start(ap, fmt);
	result = g_strdup_vprintf(fmt, ap);
	va_end(ap);
	g_ptr_array_add(b->strings, result);
	return result;
}

static void add_nvpairs(struct builder *b, xmlNode *resource, const char *kind, char *const *pairs)
{
	const char *id = text(b, "%s-%s", cib_attr(resource, "id"), kind);
	xmlNode *set = xml_add(resource, kind, "id", id, NULL);

	for (; *pairs; pairs++) {
		const char *name = text(b, "%.*s", (int)strcspn(*pairs, "="), *pairs);

		xml_add(set, "nvpair", "id", text(b, "%s-%s", id, name), "name", name, "value",
			*pairs + strlen(name) + 1, NULL);
	}
}

#define PAIRS(...) ((char *const *)(const char *const[]){ __VA_ARGS__, NULL })

/* Add the meta-attributes in WORDS, "NAME=VALUE ...", and a hold if the layout is unmanaged. */
static void add_meta(struct builder *b, xmlNode *resource, const char *words)
{
	g_auto(GStrv) pairs = g_strsplit(words, " ", 0);

	if (pairs[0])
		add_nvpairs(b, resource, "meta_attributes", pairs);
	if (b->layout->unmanaged)
		resources_add_hold(resource, "is-managed", "false");
}

static xmlNode *add_primitive(struct builder *b, xmlNode *parent, const char *id,
			      const char *provider, const char *type, char *const *params)
{
	xmlNode *primitive = xml_add(parent, "primitive", "id", id, "class", "ocf", "provider",
				     provider, "type", type, NULL);

	if (params)
		add_nvpairs(b, primitive, "instance_attributes", params);
	xml_add(primitive, "operations", NULL);
	return primitive;
}

static xmlNode *add_op(struct builder *b, xmlNode *primitive, const char *name,
		       const char *interval, uint64_t timeout_s)
{
	return xml_add(xml_child(primitive, "operations"), "op", "id",
		       text(b, "%s-%s-%s", cib_attr(primitive, "id"), name, interval), "name", name,
		       "interval", interval, "timeout",
		       text(b, "%" G_GUINT64_FORMAT "s", timeout_s), NULL);
}

/* Add a location constraint whose rule has one expression. Returns the <rule>. */
static xmlNode *add_rule(struct builder *b, const char *id, const char *resource, const char *score,
			 const char *attribute, const char *operation, const char *value)
{
	xmlNode *location =
		xml_add(b->constraints, "rsc_location", "id", id, "rsc", resource, NULL);
	xmlNode *rule =
		xml_add(location, "rule", "id", text(b, "%s-rule", id), "score", score, NULL);

	xml_add(rule, "expression", "id", text(b, "%s-rule-expression", id), "attribute", attribute,
		"operation", operation, "value", value, NULL);
	return rule;
}

/* Keep RESOURCE off the banned nodes and off remote nodes. The IDs begin with NAME. */
static void add_bans(struct builder *b, const char *name, const char *resource)
{
	for (char *const *node = b->layout->banned_nodes; *node; node++) {
		g_autofree char *id = g_strdup_printf("%s-not-%s", name, *node);

		if (resource == b->clone && b->layout->tiebreakers &&
		    g_strv_contains((const char *const *)b->layout->tiebreakers, *node))
			continue;
		xml_add(b->constraints, "rsc_location", "id", g_strcanon(id, NAME_CHARS, '-'),
			"rsc", resource, "score", "-INFINITY", "node", *node, NULL);
	}
	if (b->layout->has_remote_nodes) {
		xmlNode *rule = add_rule(b, text(b, "%s-not-remote", name), resource, "-INFINITY",
					 "#kind", "ne", "cluster");

		xml_set(rule->parent, "resource-discovery", "never");
	}
}

static xmlNode *add_colocation(struct builder *b, const char *id, const char *score,
			       const char *resource, const char *with)
{
	return xml_add(b->constraints, "rsc_colocation", "id", id, "score", score, "rsc", resource,
		       "with-rsc", with, NULL);
}

static xmlNode *add_order(struct builder *b, const char *id, const char *kind, const char *first,
			  const char *first_action, const char *then, const char *then_action)
{
	return xml_add(b->constraints, "rsc_order", "id", id, "kind", kind, "first", first,
		       "first-action", first_action, "then", then, "then-action", then_action,
		       "symmetrical", "false", NULL);
}

/* Add the promotable DRBD clone, and colocate the resource USER with its Promoted instance. */
static void add_disk(struct builder *b, const char *user)
{
	const bool dual = b->layout->storage == LAYOUT_DUAL_PRIMARY;
	xmlNode *clone = xml_add(b->resources, "clone", "id", b->clone, NULL);
	xmlNode *disk = add_primitive(b, clone, b->disk, "ferry", "drbd",
				      PAIRS(text(b, "drbd_resource=%s", b->layout->drbd_resource),
					    dual ? "dual_primary=during_migration" : NULL));
	xmlNode *colocation;

	add_op(b, disk, "start", "0", 240);
	add_op(b, disk, "stop", "0", 100);
	add_op(b, disk, "promote", "0", 90);
	add_op(b, disk, "demote", "0", 90);
	if (dual)
		add_op(b, disk, "notify", "0", 90);
	xml_set(add_op(b, disk, "monitor", dual ? "5s" : "10s", 20), "role", "Promoted");
	xml_set(add_op(b, disk, "monitor", "20s", 20), "role", "Unpromoted");
	add_meta(b, clone,
		 text(b,
		      "promotable=true promoted-max=%d promoted-node-max=1 clone-max=%u "
		      "clone-node-max=1 %sinterleave=true migration-threshold=1 "
		      "resource-stickiness=%s",
		      dual ? 2 : 1, MAX(b->layout->drbd_nodes, 2), dual ? "notify=true " : "",
		      dual ? "1000" : "INFINITY"));

	add_bans(b, b->disk, b->clone);
	if (!dual)
		xml_set(add_rule(b, text(b, "%s-fit", b->disk), b->clone, "100000",
				 text(b, CIB_PROMOTION_PREFIX "%s", b->disk), "gte", "10000"),
			"role", "Promoted");
	colocation = add_colocation(b, text(b, "%s-with-disk", user), "INFINITY", user, b->clone);
	xml_set(colocation, "with-rsc-role", "Promoted");
	/* Pacemaker 2.1.5 would pass the guest's preferences on to its placeholder, inverted. */
	if (dual)
		xml_set(colocation, "influence", "false");
}

static void add_vm(struct builder *b, int stickiness)
{
	const bool live = b->layout->storage != LAYOUT_ACTIVE_PASSIVE && !b->layout->cold;
	xmlNode *vm = add_primitive(b, b->resources, b->vm, "ferry", "vm", b->layout->params);

	add_meta(b, vm,
		 text(b, "%sresource-stickiness=%d%s", live ? "allow-migrate=true " : "",
		      stickiness, b->layout->stopped ? " target-role=Stopped" : ""));
	add_op(b, vm, "start", "0", (live ? 120 : 300) + b->checkpoint_s);
	add_op(b, vm, "stop", "0", (live ? 180 : 300) + b->checkpoint_s);
	add_op(b, vm, "monitor", "10s", 30);
	if (live) {
		xml_set(add_op(b, vm, "migrate_to", "0", 600 + b->migration_s), "on-fail", "block");
		add_op(b, vm, "migrate_from", "0", 120);
	}
	add_bans(b, b->vm, b->vm);
}

static void add_stop_then_demote(struct builder *b, const char *resource)
{
	add_order(b, text(b, "%s-stop-then-demote", resource), "Mandatory", resource, "stop",
		  b->clone, "demote");
}

static xmlNode *add_promote_then(struct builder *b, const char *resource)
{
	return add_order(b, text(b, "promote-then-%s", resource), "Mandatory", b->clone, "promote",
			 resource, "start");
}

static void add_single_primary(struct builder *b)
{
	const char *vm = b->vm;
	const char *id = b->layout->gate_id ? b->layout->gate_id : text(b, "gate-%s", vm);
	xmlNode *gate;

	add_disk(b, b->vm);
	gate = add_primitive(b, b->resources, id, "ferry", "gate",
			     PAIRS(text(b, "drbd_resource=%s", b->layout->drbd_resource),
				   text(b, "domain=%s", b->layout->domain)));
	/* It may have to create the domain again, so it needs as long as the guest's own start. */
	add_op(b, gate, "start", "0", 120 + b->checkpoint_s);
	add_op(b, gate, "stop", "0", 60);
	add_op(b, gate, "monitor", "10s", 20);
	add_meta(b, gate, "");
	add_bans(b, id, id);
	add_vm(b, 20000);

	add_colocation(b, text(b, "gate-with-%s", vm), "INFINITY", id, vm);
	add_stop_then_demote(b, vm);
	add_promote_then(b, id);
	add_stop_then_demote(b, id);
	add_order(b, text(b, "%s-then-gate", vm), "Mandatory", vm, "start", id, "start");
	add_order(b, text(b, "%s-stop-then-gate-stop", vm), "Mandatory", vm, "stop", id, "stop");
	add_order(b, text(b, "%s-stop-then-promote", vm), "Serialize", vm, "stop", b->clone,
		  "promote");
	add_order(b, text(b, "%s-stop-then-disk-stop", vm), "Serialize", vm, "stop", b->clone,
		  "stop");
}

static void add_dual_primary(struct builder *b)
{
	g_autofree char *id = layout_placeholder_id(b->vm);
	xmlNode *placeholder;

	add_disk(b, b->vm);
	placeholder = add_primitive(b, b->resources, id, "pacemaker", "Dummy", NULL);
	add_op(b, placeholder, "monitor", "60s", 20);
	add_meta(b, placeholder, "resource-stickiness=1000");
	add_bans(b, id, id);
	add_vm(b, 1000);

	xml_set(add_colocation(b, text(b, "%s-with-placeholder", b->disk), "-20", b->clone, id),
		"rsc-role", "Unpromoted");
	add_colocation(b, text(b, "%s-with-placeholder", b->vm), "100000", b->vm, id);
	xmlUnsetProp(add_promote_then(b, b->vm), BAD_CAST "symmetrical");
}

static void add_active_passive(struct builder *b)
{
	add_disk(b, b->vm);
	add_vm(b, 20000);
	add_promote_then(b, b->vm);
	add_stop_then_demote(b, b->vm);
}

static void add_container(struct builder *b)
{
	const bool live = b->layout->storage == LAYOUT_CONTAINER_SHARED;
	xmlNode *container =
		add_primitive(b, b->resources, b->vm, "ferry", "container", b->layout->params);

	add_meta(b, container,
		 live ? "allow-migrate=true resource-stickiness=1000"
		      : "resource-stickiness=20000");
	add_op(b, container, "start", "0", 300);
	add_op(b, container, "stop", "0", 300);
	add_op(b, container, "monitor", "10s", 30);
	if (live) {
		add_op(b, container, "migrate_to", "0", 300);
		add_op(b, container, "migrate_from", "0", 300);
	}
	add_bans(b, b->vm, b->vm);
}

static void add_container_on_drbd(struct builder *b)
{
	g_autofree char *id = layout_filesystem_id(b->vm);
	xmlNode *filesystem;

	add_disk(b, id);
	filesystem = add_primitive(b, b->resources, id, "heartbeat", "Filesystem",
				   b->layout->filesystem);
	add_op(b, filesystem, "start", "0", 60);
	add_op(b, filesystem, "stop", "0", 60);
	add_op(b, filesystem, "monitor", "20s", 40);
	add_bans(b, id, id);
	add_container(b);

	add_promote_then(b, id);
	add_stop_then_demote(b, id);
	add_colocation(b, text(b, "%s-with-fs", b->vm), "INFINITY", b->vm, id);
	xmlUnsetProp(add_order(b, text(b, "fs-then-%s", b->vm), "Mandatory", id, "start", b->vm,
			       "start"),
		     BAD_CAST "symmetrical");
}

static void add_colo(struct builder *b)
{
	xmlNode *clone = xml_add(b->resources, "clone", "id", text(b, "c-%s", b->vm), NULL);
	xmlNode *colo = add_primitive(b, clone, b->vm, "ferry", "colo", b->layout->params);

	add_op(b, colo, "start", "0", 60);
	add_op(b, colo, "stop", "0", 240);
	add_op(b, colo, "promote", "0", 180);
	/* A demote may have to wait for a synchronization. */
	add_op(b, colo, "demote", "0", 900 + b->migration_s);
	xml_set(add_op(b, colo, "monitor", "5s", 30), "role", "Promoted");
	xml_set(add_op(b, colo, "monitor", "6s", 30), "role", "Unpromoted");
	add_meta(b, clone,
		 "promotable=true promoted-max=1 clone-max=2 clone-node-max=1 notify=true "
		 "migration-threshold=3 failure-timeout=300s");
	add_bans(b, b->vm, cib_attr(clone, "id"));
}

/* Add the clone of ocf:ferry:receiver, which serves all guests. Returns its ID. */
static const char *add_receiver(struct builder *b)
{
	xmlNode *clone = xml_add(b->resources, "clone", "id", "c-receiver", NULL);
	xmlNode *receiver = add_primitive(b, clone, "receiver", "ferry", "receiver", NULL);

	add_op(b, receiver, "start", "0", 20);
	xml_set(add_op(b, receiver, "stop", "0", 40), "on-fail", "block");
	add_op(b, receiver, "monitor", "30s", 20);
	add_nvpairs(b, clone, "meta_attributes", PAIRS("interleave=true", "failure-timeout=300s"));
	return cib_attr(clone, "id");
}

static void add_replication(struct builder *b)
{
	const char *clone = b->layout->receiver;

	if (!clone)
		clone = add_receiver(b);
	add_order(b, text(b, "%s-stop-then-receiver", b->vm), "Optional", b->vm, "stop", clone,
		  "stop");
	add_order(b, text(b, "receiver-then-%s", b->vm), "Optional", clone, "start", b->vm,
		  "start");
}

/*
 * Returns the seconds to add to the examples' timeout for PASSES over the guest's memory, at MIB_S
 * or at the lower limit in the parameter LIMIT_PARAM.
 */
static uint64_t extra_seconds(const struct layout *layout, uint64_t passes, uint64_t mib_s,
			      const char *limit_param)
{
	const char *value = layout_param(layout->params, limit_param);
	const uint64_t limit = value ? g_ascii_strtoull(value, NULL, 10) : 0;
	const uint64_t needed = passes * layout->memory_mib / (limit ? MIN(limit, mib_s) : mib_s);
	const uint64_t included = passes * BASE_MIB / mib_s;

	return needed > included ? needed - included : 0;
}

xmlDoc *layout_build(const struct layout *layout)
{
	g_autoptr(GPtrArray) strings = g_ptr_array_new_with_free_func(g_free);
	xmlNode *root = xmlNewNode(NULL, BAD_CAST "configuration");
	xmlDoc *doc = xml_new_doc(root);
	struct builder b = {
		.layout = layout,
		.strings = strings,
		.vm = layout->id,
		.checkpoint_s = extra_seconds(layout, 1, CHECKPOINT_MIB_S, "checkpoint_bandwidth"),
		.migration_s = extra_seconds(layout, MIGRATION_PASSES, MIGRATION_MIB_S,
					     "migration_bandwidth"),
	};

	b.resources = xml_add(root, "resources", NULL);
	b.constraints = xml_add(root, "constraints", NULL);
	b.disk = layout->disk_id ? layout->disk_id : text(&b, "disk-%s", b.vm);
	b.clone = layout->clone_id ? layout->clone_id : text(&b, "c-%s", b.disk);

	if (layout->storage == LAYOUT_SINGLE_PRIMARY)
		add_single_primary(&b);
	else if (layout->storage == LAYOUT_DUAL_PRIMARY)
		add_dual_primary(&b);
	else if (layout->storage == LAYOUT_ACTIVE_PASSIVE)
		add_active_passive(&b);
	else if (layout->storage == LAYOUT_CONTAINER_DRBD)
		add_container_on_drbd(&b);
	else if (layout->storage == LAYOUT_CONTAINER_SHARED)
		add_container(&b);
	else if (layout->storage == LAYOUT_COLO)
		add_colo(&b);
	else
		add_vm(&b, 1000);
	if (layout_param(layout->params, "checkpoint_peers"))
		add_replication(&b);
	return doc;
}

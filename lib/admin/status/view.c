/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Collects the cluster's state. crm_mon and all nodes work at the same time. */
#include "lib/admin/status/view.h"

#include <errno.h>
#include <string.h>

#include "lib/admin/cib/layout.h"
#include "lib/admin/status/report.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/util/bounded.h"
#include "lib/util/exit_reason.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/util/xml.h"
#include "lib/vm/resource/config.h"

#define PACEMAKER_TIMEOUT_MS 30000
/*
 * A login to an overloaded node is slow. A command that only displays the state can do without that
 * node's report; one that acts on it (VIEW_LIVE) waits longer.
 */
#define REPORT_TIMEOUT_MS 20000
#define LIVE_REPORT_TIMEOUT_MS 90000
#define FILES_TIMEOUT_MS 10000 /* for all XML files together */
#define CLOCK_TOLERANCE_MS 3000
#define XML_MAX (64 * 1024 * 1024)

void view_clear(struct view *view)
{
	for (unsigned int i = 0; view->nodes && i < view->nodes->len; i++)
		json_object_put(VIEW_NODE(view, i)->report);
	g_clear_pointer(&view->nodes, g_array_unref);
	g_clear_pointer(&view->guests, g_ptr_array_unref);
	g_clear_pointer(&view->problems, g_ptr_array_unref);
	g_clear_pointer(&view->instances, g_hash_table_unref);
	xmlFreeDoc(view->cib);
	xmlFreeDoc(view->mon);
	*view = (struct view){ 0 };
}

const struct view_node *view_find_node(const struct view *view, const char *name)
{
	view_for_each_node (node, view)
		if (strcmp(node->name, name) == 0)
			return node;
	return NULL;
}

const struct view_node *view_require_node(const struct view *view, const char *name,
					  struct ferry_error *err)
{
	const struct view_node *node = view_find_node(view, name);
	g_autoptr(GString) names = g_string_new(NULL);

	if (node)
		return node;
	view_for_each_node (other, view)
		g_string_append_printf(names, " %s", other->name);
	error_set(err, OCF_ERR_CONFIGURED, ENOENT,
		  "the cluster has no node '%s'; expected one of:%s", name, names->str);
	return NULL;
}

bool view_node_is(const struct view_node *node, const char *name)
{
	return node && cib_is_true(cib_attr(node->status, name));
}

/* Whether CLONE has an instance for a third node, and for each from which it is not banned. */
static bool has_instance_for(const struct view *view, const xmlNode *clone, const char *name)
{
	const int64_t instances = g_ascii_strtoll(cib_meta(clone, "clone-max"), NULL, 10);
	int64_t allowed = view->nodes->len;

	if (instances <= 2)
		return false;
	xml_for_each_child (ban, xml_child(view->configuration, "constraints"), "rsc_location") {
		if (!xml_prop_is(ban, "rsc", cib_id(clone)) ||
		    !xml_prop_is(ban, "score", "-INFINITY") || xml_prop_is(ban, "role", "Promoted"))
			continue;
		if (xml_prop_is(ban, "node", name))
			return false;
		allowed--;
	}
	return instances >= allowed;
}

bool view_clone_belongs_on(const struct view *view, const xmlNode *clone, const char *node)
{
	const GPtrArray *instances =
		view->instances ? g_hash_table_lookup(view->instances, inventory_disk_id(clone))
				: NULL;

	for (unsigned int i = 0; instances && i < instances->len; i++)
		if (xml_prop_is(xml_child(instances->pdata[i], "node"), "name", node))
			return true;
	return has_instance_for(view, clone, node);
}

int view_call(const struct view *view, const char *node, const struct node_op *op,
	      struct json_object *args, struct ferry_deadline deadline,
	      struct json_object **ret_reply, struct ferry_error *err)
{
	json_auto struct json_object *owned = args;

	return node_call(node_if_remote(node, view->self), op, owned, deadline, ret_reply, err);
}

GArray *view_list_jobs(const struct view *view)
{
	json_auto struct json_object *own = job_list_journals();
	GArray *entries = job_list(view->configuration);

	job_add_journals(entries, view->self, own);
	view_for_each_node (node, view)
		job_add_journals(entries, node->name,
				 json_object_object_get(node->report, "journals"));
	return entries;
}

enum job_state view_job_state(const struct view *view, const struct job_entry *entry,
			      struct ferry_deadline deadline)
{
	const struct view_node *node = view_find_node(view, entry->node);

	if (!node || (node->online && !node->silent))
		return job_get_state(entry, view->self, deadline);
	return job_infer_state(entry, deadline);
}

int view_read_saved_cib(xmlDoc **ret_doc)
{
	g_autofree char *xml = NULL;
	size_t len;
	int r = io_read_file(CIB_FILE, XML_MAX, &xml, &len);

	if (r < 0)
		return r;
	return xml_read_doc(xml, len, XML_MAX, CIB_FILE, ret_doc, NULL);
}

/*
 * Load the live CIB and return 1. If Pacemaker does not answer and LIVE is false, load the copy on
 * disk and return 0. Every failure is -EIO, because -ENOENT would mean "no such guest".
 */
static int load_cib(struct view *view, bool live, struct ferry_deadline deadline,
		    struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	const bool answered =
		pacemaker_query(NULL, NULL, deadline, &view->cib, &cause) == 0 && view->cib;

	if (!answered && (live || view_read_saved_cib(&view->cib) < 0))
		return error_fail(err, EIO, "%s; is Pacemaker running on this node?", cause.text);
	if (!answered)
		problems_add(view->problems, PROBLEM_NO_ANSWER, "",
			     "Pacemaker does not answer on this node: %s", cause.text);
	view->configuration = xml_child(xmlDocGetRootElement(view->cib), "configuration");
	return answered;
}

/* The attribute crmd is "online" or "offline" before Pacemaker 2.1.7, and later a time or 0. */
static bool is_online(const xmlNode *node_state)
{
	const char *controller = cib_attr(node_state, "crmd");

	return strcmp(controller, "online") == 0 || g_ascii_strtoull(controller, NULL, 10) > 0;
}

static void load_nodes(struct view *view, bool live, struct ferry_deadline deadline)
{
	const xmlNode *status = xml_child(xmlDocGetRootElement(view->cib), "status");
	const xmlNode *nodes = xml_child(view->configuration, "nodes");

	xml_for_each_child (xml, nodes, "node") {
		const char *name = cib_attr(xml, "uname");
		const struct view_node node = {
			.name = name,
			.online =
				!live || is_online(cib_child(status, "node_state", "uname", name)),
		};

		if (name_valid(name) && strcmp(cib_attr(xml, "type"), "remote") != 0)
			g_array_append_val(view->nodes, node);
	}
	if (!cib_node_name(nodes, g_get_host_name(), view->self) && live)
		pacemaker_local_node(deadline, view->self, NULL);
}

/* Whether the guest's domain or container is named WANTED. */
static bool has_name(const struct managed_guest *guest, const char *wanted,
		     struct ferry_deadline deadline)
{
	const char *config = cib_param(guest->primitive, "config");
	const struct vm_opts opts = { .config = config, .deadline = deadline };
	g_autofree char *name = NULL, *id = NULL, *file = NULL;

	if (inventory_name(guest)[0] || !config[0])
		return strcmp(inventory_name(guest), wanted) == 0;
	name = report_read_name(guest->id, config, vm_config_hangs(&opts));
	if (name)
		return strcmp(name, wanted) == 0;
	/*
	 * The name cannot be read, which does not prove that it differs. So go by the resource's ID
	 * and the name of its XML file.
	 */
	id = layout_id(wanted);
	file = g_strconcat("/", wanted, ".xml", NULL);
	return strcmp(guest->id, id) == 0 || g_str_has_suffix(config, file);
}

const struct managed_guest *view_require_guest(const struct view *view, const char *wanted,
					       unsigned int flags, struct ferry_error *err)
{
	const GPtrArray *guests = view->guests;
	const struct ferry_deadline deadline = deadline_in(FILES_TIMEOUT_MS);

	for (unsigned int i = 0; i < guests->len && !(flags & VIEW_BY_NAME); i++)
		if (strcmp(((const struct managed_guest *)guests->pdata[i])->id, wanted) == 0)
			return guests->pdata[i];
	for (unsigned int i = 0; i < guests->len; i++)
		if (has_name(guests->pdata[i], wanted, deadline))
			return guests->pdata[i];
	error_set(err, OCF_ERR_CONFIGURED, ENOENT,
		  "the cluster has no guest '%s'; see ferry status", wanted);
	return NULL;
}

static int load_guests(struct view *view, const char *wanted, unsigned int flags,
		       struct ferry_error *err)
{
	const struct managed_guest *found;

	view->guests = inventory_list(view->configuration);
	found = wanted ? view_require_guest(view, wanted, flags, err) : NULL;
	if (wanted && !found)
		return -ENOENT;
	if (found && found->kind == GUEST_VIRTUALDOMAIN && !(flags & VIEW_VIRTUALDOMAIN))
		return error_set(err, OCF_ERR_CONFIGURED, ENOENT,
				 "%s is a VirtualDomain resource; see ferry adopt", found->id);
	for (unsigned int i = view->guests->len; i-- > 0;) {
		const struct managed_guest *guest = view->guests->pdata[i];

		if (found ? guest != found : guest->kind == GUEST_VIRTUALDOMAIN)
			g_ptr_array_remove_index(view->guests, i);
	}
	view->guest = found;
	return 0;
}

/* The nodes' reports */

const xmlNode *view_find_location(const struct view *view, const char *id)
{
	return cib_child(xml_child(view->configuration, "constraints"), "rsc_location", "id", id);
}

const xmlNode *view_overlay_note(const struct view *view, const struct managed_guest *guest)
{
	g_autofree char *id = g_strconcat(OVERLAY_BAN_PREFIX, guest->id, NULL);

	return xml_child(xml_child(view_find_location(view, id), "rule"), "expression");
}

static struct json_object *make_request(const struct view *view, unsigned int flags)
{
	struct json_object *args = json_object_new_object(),
			   *guests = json_add_array(args, "guests");
	struct json_object *filesystems = json_add_array(args, "filesystems");

	xml_for_each_match (mount, view->configuration, "resources//primitive[@type='Filesystem']")
		json_append(filesystems, json_object_new_string(cib_param(mount, "directory")));
	ptr_array_for_each (const struct managed_guest, guest, view->guests) {
		struct json_object *obj = json_append_object(guests);
		struct json_object *more_drbd = json_add_array(obj, "more_drbd");

		json_add_string(obj, "id", guest->id);
		json_add_int(obj, "kind", guest->kind);
		json_add_string(obj, "name", inventory_name(guest));
		json_add_string(obj, "config", cib_param(guest->primitive, "config"));
		json_add_string(obj, "store", cib_param(guest->primitive, "checkpoint_store"));
		json_add_string(obj, "drbd", guest->drbd);
		ptr_array_for_each (const xmlNode, disk, guest->disks)
			if (disk != guest->disk)
				json_append(more_drbd,
					    json_object_new_string(inventory_drbd(disk)));
		json_add_string(obj, "gate", cib_param(guest->primitive, "gate"));
		json_add_string(obj, "overlay", cib_attr(view_overlay_note(view, guest), "value"));
		/*
		 * If the guest has other resources, those may provide its disks, and only on the
		 * node where it runs. The disks then cannot be checked.
		 */
		json_add_bool(obj, "has_disks", guest->parts->len == 1);
	}
	json_add_bool(args, "log", flags & VIEW_LOG);
	json_add_bool(args, "details", flags & VIEW_DETAILS);
	json_add_bool(args, "readiness", view->has_readiness);
	return args;
}

static bool may_have_guests(const struct view *view, const struct view_node *node)
{
	for (unsigned int i = 0; i < view->guests->len; i++)
		if (inventory_may_have(view->guests->pdata[i], node->name))
			return true;
	return false;
}

/* Store NODE's reply, taking ownership of it, and add its problems to the view's. */
static void take_report(struct view *view, struct view_node *node, const struct node_result *result)
{
	struct json_object *problems = json_object_object_get(result->reply, "problems");
	const char *text = result->error.text;

	node->report = result->reply;
	node->silent = !node->report;
	/* Skip the prefix "NODE: " that node_call() has added. */
	if (g_str_has_prefix(text, node->name) && text[strlen(node->name)] == ':')
		text += strlen(node->name) + 2;
	if (node->silent)
		problems_add(view->problems, PROBLEM_NO_ANSWER, node->name,
			     "%s does not answer: %s", node->name, text);
	for (size_t i = 0; i < json_array_length(problems); i++)
		problems_add(view->problems, PROBLEM_NO_ANSWER, node->name, "%s: %s", node->name,
			     json_string_at(problems, i));
}

/* Report a problem unless NODE's clock showed a time between about ASKED_MS and now. */
static void check_clock(struct view *view, const struct view_node *node, int64_t asked_ms)
{
	const int64_t theirs = json_get_number(node->report, "time");
	const int64_t skew = MAX(asked_ms - theirs, theirs - wall_ms());

	if (theirs > 0 && skew > CLOCK_TOLERANCE_MS)
		problems_add(view->problems, PROBLEM_CLOCK, node->name,
			     "the clocks of %s and %s differ by at least "
			     "%" G_GINT64_FORMAT " s, which lengthens the downtime of migrations; "
			     "synchronize them",
			     view->self, node->name, skew / 1000);
}

static void load_reports(struct view *view, unsigned int flags, struct ferry_deadline deadline)
{
	g_autofree struct node_result *results = g_new0(struct node_result, view->nodes->len + 1);
	g_autoptr(GPtrArray) asked = g_ptr_array_new();
	json_auto struct json_object *args = make_request(view, flags);
	const int64_t asked_ms = wall_ms();

	view_for_each_node (node, view) {
		if (!node->online)
			problems_add(view->problems, PROBLEM_NODE_OFFLINE, node->name,
				     "%s is offline", node->name);
		if (!node->online || !may_have_guests(view, node))
			continue;
		results[asked->len].node = node_if_remote(node->name, view->self);
		g_ptr_array_add(asked, node);
	}
	node_call_all(results, asked->len, &report_op, args,
		      deadline_min(deadline,
				   flags & VIEW_LIVE ? LIVE_REPORT_TIMEOUT_MS : REPORT_TIMEOUT_MS));
	for (unsigned int i = 0; i < asked->len; i++) {
		take_report(view, asked->pdata[i], &results[i]);
		check_clock(view, asked->pdata[i], asked_ms);
	}
}

/* Pacemaker's view */

static int run_crm_mon(void *arg, int fd, struct ferry_error *err)
{
	static const char *const argv[] = { "crm_mon", "--output-as=xml", "--inactive",
					    "--include=none,dc,nodes,resources,failures", NULL };
	int r = run_with_stdio(argv, NULL, (int[]){ -1, fd, -1 }, deadline_in(PACEMAKER_TIMEOUT_MS),
			       err);

	if (r > 0)
		return error_fail(err, EIO, "crm_mon has failed with %d", r);
	return r;
}

/*
 * Undo one level of escaping in the exit reason of FAILURE. crm_mon escapes the reason itself, and
 * libxml2 then does so again (see Pacemaker's failed_action_xml()).
 */
static void unescape_reason(xmlNode *failure)
{
	g_autoptr(GString) reason = g_string_new(cib_attr(failure, "exitreason"));

	g_string_replace(reason, "&apos;", "'", 0);
	g_string_replace(reason, "&quot;", "\"", 0);
	g_string_replace(reason, "&lt;", "<", 0);
	g_string_replace(reason, "&gt;", ">", 0);
	/* This one comes last, so that its result cannot begin another entity. */
	g_string_replace(reason, "&amp;", "&", 0);
	xml_set(failure, "exitreason", reason->str);
}

/* Whether an agent has ended FAILURE itself, with a code for which it always gives a reason. */
static bool had_reason(const xmlNode *failure)
{
	const char *status = cib_attr(failure, "status");
	const int code = atoi(cib_attr(failure, "exitcode"));

	return (g_str_equal(status, "complete") || g_str_equal(status, "Done")) &&
	       code != OCF_SUCCESS && code != OCF_NOT_RUNNING && code != OCF_RUNNING_PROMOTED;
}

/* Replace an exit reason that was shortened, or that Pacemaker has lost, by the node's text. */
static void complete_reason(const struct view *view, xmlNode *failure)
{
	const struct view_node *node = view_find_node(view, cib_attr(failure, "node"));
	struct json_object *list = node ? json_object_object_get(node->report, "reasons") : NULL;
	const char *reason = cib_attr(failure, "exitreason");
	const char *whole = exit_reason_complete(list, cib_attr(failure, "op_key"), reason);

	if (whole != reason && (reason[0] || had_reason(failure)))
		xml_set(failure, "exitreason", whole);
}

static void index_status(struct view *view)
{
	const xmlNode *root = xmlDocGetRootElement(view->mon);

	xml_for_each_child (failure, xml_child(root, "failures"), "failure") {
		unescape_reason(failure);
		complete_reason(view, failure);
	}
	xml_for_each_match (resource, root, "resources//resource") {
		const char *id = cib_attr(resource, "id");
		GPtrArray *instances = g_hash_table_lookup(view->instances, id);

		if (!instances) {
			instances = g_ptr_array_new();
			g_hash_table_insert(view->instances, (char *)id, instances);
		}
		g_ptr_array_add(instances, resource);
	}
	view_for_each_node (node, view)
		node->status = cib_child(xml_child(root, "nodes"), "node", "name", node->name);
	if (!xml_xpath_node(root, "summary/current_dc[@with_quorum='true']")) {
		problems_add(view->problems, PROBLEM_QUORUM, "",
			     "the cluster has no quorum, or no DC yet");
		problems_advise(view->problems, "if a node stays away, see " VIEW_ALONE_GUIDE);
	}
}

/* Load everything but crm_mon's output. Returns as load_cib() does, or -ENOENT for the guest. */
static int load_without_status(struct view *view, const char *guest, unsigned int flags,
			       struct ferry_deadline deadline, struct ferry_error *err)
{
	const int live = load_cib(view, flags & VIEW_LIVE, deadline, err);
	int r;

	if (live < 0)
		return live;
	load_nodes(view, live, deadline);
	r = load_guests(view, guest, flags, err);
	if (r < 0)
		return r;
	view->has_readiness = flags & VIEW_READINESS;
	if (!(flags & VIEW_NO_REPORTS))
		load_reports(view, flags, deadline);
	return live;
}

int view_load(struct view *view, const char *guest, unsigned int flags,
	      struct ferry_deadline deadline, struct ferry_error *err)
{
	struct bounded_output mon = { .fn = run_crm_mon };
	struct ferry_error cause = FERRY_ERROR_INIT;
	g_autofree char *xml = NULL;
	int live, r;

	view_clear(view);
	view->nodes = g_array_new(FALSE, FALSE, sizeof(struct view_node));
	view->problems = problems_new();
	view->instances = g_hash_table_new_full(g_str_hash, g_str_equal, NULL,
						(GDestroyNotify)g_ptr_array_unref);
	deadline = deadline_min(deadline, PACEMAKER_TIMEOUT_MS + LIVE_REPORT_TIMEOUT_MS);

	bounded_output_begin("crm_mon", &mon);
	live = load_without_status(view, guest, flags, deadline, err);
	/* Without a live CIB, crm_mon's output is of no use, so do not wait for it. */
	r = bounded_output_end(&mon, XML_MAX, live > 0 ? deadline : deadline_in(0), &xml, &cause);
	if (live <= 0)
		return live;
	if (r == 0)
		xml_read_doc(xml, strlen(xml), XML_MAX, "crm_mon's output", &view->mon, &cause);
	if (view->mon)
		index_status(view);
	else if (flags & VIEW_LIVE)
		return error_fail(err, EIO, "%s", cause.text);
	else
		problems_add(view->problems, PROBLEM_NO_ANSWER, "", "%s", cause.text);
	return 0;
}

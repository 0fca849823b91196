/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A repair's knowledge of the nodes, and its calls to them. */
#include <errno.h>

#include "lib/admin/cib/manage.h"
#include "lib/admin/repair/repair_priv.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/drbd/find.h"
#include "lib/drbd/sections.h"
#include "lib/util/xml.h"

#define SETTLE_TIMEOUT_MS 120000
#define POLL_MS 2000

void repair_clear(struct repair *repair)
{
	for_each_side (side, &repair->sides)
		json_object_put(side->facts);
	g_free(repair->sides.nodes);
	g_free(repair->tasks);
	g_free(repair->xml);
	if (repair->file) {
		g_string_free(repair->file, true);
		g_string_free(repair->snapshot, true);
	}
	g_clear_pointer(&repair->notes, g_ptr_array_unref);
	g_clear_pointer(&repair->plan, g_ptr_array_unref);
	state_clear(&repair->state);
	view_clear(&repair->view);
	*repair = (struct repair){ .opts = repair->opts, .disk_index = repair->disk_index };
}

int repair_lock(const struct repair *repair, struct job_lock *lock, struct ferry_error *err)
{
	const char *name = repair->state.name[0] ? repair->state.name : repair->view.guest->id;

	return job_lock_take(lock, name, JOB_REPAIR, false, repair->opts->deadline, err);
}

int repair_call(const struct repair *repair, const struct side *side, const struct node_op *op,
		struct json_object *args, struct json_object **ret_reply, struct ferry_error *err)
{
	int r;

	if (!args)
		args = json_object_new_object();
	json_add_string(args, "resource", repair->resource);
	r = view_call(&repair->view, side->name, op, args, repair->opts->deadline, ret_reply, err);
	/* Only the errors of other nodes have a name already. */
	if (g_str_equal(side->name, repair->view.self))
		return error_wrap(err, r, "%s", side->name);
	return r;
}

static int read_events(const struct repair *repair, struct side *side, struct json_object *reply,
		       struct ferry_error *err)
{
	const char *events = json_get_string(reply, "events");
	int r;

	drbd_state_init(&side->drbd, repair->resource);
	r = drbd_state_feed_lines(&side->drbd, events, strlen(events), err);
	return error_wrap(err, r, "%s", side->name);
}

int repair_update_state(const struct repair *repair, struct side *side, int wait_ms,
			struct ferry_error *err)
{
	struct json_object *args = json_object_new_object();
	json_auto struct json_object *reply = NULL;
	int r;

	json_add_int(args, "wait_ms", wait_ms);
	r = repair_call(repair, side, &repair_op_state, args, &reply, err);
	if (r < 0)
		return r;
	return read_events(repair, side, reply, err);
}

int repair_inspect(const struct repair *repair, struct side *side, struct ferry_error *err)
{
	const struct managed_guest *guest = repair->view.guest;
	const char *config = guest->kind == GUEST_VM ? cib_param(guest->primitive, "config") : "";
	int r = repair_call(repair, side, &repair_op_inspect, JSON_STRINGS({ "config", config }),
			    &side->facts, err);

	if (r < 0)
		return r;
	if (!name_valid(json_get_string(side->facts, "host")))
		return error_fail(err, EPROTO, "%s has an invalid host name", side->name);
	return read_events(repair, side, side->facts, err);
}

static int observe_once(struct repair *repair, const char *guest, struct ferry_error *err)
{
	int r;

	repair_clear(repair);
	repair->notes = g_ptr_array_new_with_free_func(g_free);
	repair->plan = g_ptr_array_new_with_free_func(g_free);
	r = view_load(&repair->view, guest, VIEW_LIVE, repair->opts->deadline, err);
	if (r < 0)
		return r;
	if (repair->disk_index < repair->view.guest->disks->len)
		repair->disk = repair->view.guest->disks->pdata[repair->disk_index];
	repair->resource = inventory_drbd(repair->disk);
	repair->is_last = repair->disk_index + 1 >= repair->view.guest->disks->len;
	state_get(&repair->view, repair->view.guest, &repair->state);
	repair->sides.is_held = repair->disk && resources_hold_sets(repair->disk, "target-role");
	repair->sides.nodes = g_new0(struct side, repair->view.nodes->len);
	repair->tasks = g_new0(unsigned int, repair->view.nodes->len);
	view_for_each_node (node, &repair->view) {
		struct side *side = &repair->sides.nodes[repair->sides.count++];

		side->name = node->name;
		if (view_node_is(node, "unclean"))
			return error_fail(err, EBUSY,
					  "%s is lost, and has not been fenced yet; see crm_mon",
					  node->name);
		if (node->online && (node->report || node->silent ||
				     g_strcmp0(node->name, repair->opts->node) == 0))
			r = repair_inspect(repair, side, err);
		if (r < 0)
			return r;
	}
	return 0;
}

static int check_settled(const struct repair *repair, struct ferry_error *err)
{
	if (repair->state.pending)
		return error_fail(err, EBUSY, "Pacemaker is still working on it; see crm_mon");
	for_each_side (side, &repair->sides)
		if (side->drbd.role == DRBD_PRIMARY && side->drbd.suspended)
			return error_fail(err, EBUSY,
					  "its I/O on %s is suspended until the peer is fenced or "
					  "banned; see ferry status",
					  side->name);
	/* Its marks would pass for a verification's, which --keep may resolve either way. */
	for_each_side (side, &repair->sides)
		if (json_get_optional(side->facts, "stale_peer"))
			return error_fail(err, EBUSY,
					  "the replica on %s has missed writes, and the monitor on "
					  "%s must resynchronize it first; end any maintenance",
					  json_get_string(side->facts, "stale_peer"), side->name);
	/* A change of its connections could make it UpToDate: see drbd_resync_left_behind(). */
	for_each_side (side, &repair->sides)
		if (drbd_find_unfollowed_primary(&side->drbd))
			return error_fail(err, EBUSY,
					  "the replica on %s stays Outdated, and its monitor must "
					  "resynchronize it first; end any maintenance",
					  side->name);
	for_each_side (side, &repair->sides)
		drbd_for_each_volume (volume, &side->drbd)
			if (volume->disk < DRBD_INCONSISTENT && !volume->client)
				return error_fail(err, EBUSY,
						  "its disk on %s is %s, but Pacemaker has not "
						  "stopped it; end any maintenance, and see "
						  "crm_mon",
						  side->name, drbd_disk_name(volume->disk));
	return 0;
}

int repair_observe(struct repair *repair, const char *guest, struct ferry_error *err)
{
	const struct ferry_deadline deadline =
		deadline_min(repair->opts->deadline, SETTLE_TIMEOUT_MS);
	g_autofree char *copy = g_strdup(guest); /* GUEST may be a part of the old view. */

	for (;;) {
		const int r = observe_once(repair, copy, err);

		if (r < 0 || check_settled(repair, NULL) == 0)
			return r;
		if (repair->state.unmanaged || !deadline_retry(deadline, POLL_MS))
			return check_settled(repair, err);
		resources_await_idle(deadline, NULL);
	}
}

struct side *repair_find_side(const struct repair *repair, const char *name)
{
	for_each_side (side, &repair->sides)
		if (g_strcmp0(side->name, name) == 0)
			return side;
	return NULL;
}

const char *repair_find_host(const struct repair *repair, const char *name)
{
	const struct drbd_conf *conf = &repair->conf;

	for (unsigned int i = 0; name && i < conf->nhosts + conf->ntiebreakers; i++) {
		const char *host =
			i < conf->nhosts ? conf->hosts[i] : conf->tiebreakers[i - conf->nhosts];
		const xmlNode *node =
			cib_node_of_host(xml_child(repair->view.configuration, "nodes"), host);

		if (g_str_equal(node ? cib_attr(node, "uname") : host, name))
			return host;
	}
	return NULL;
}

bool repair_covers(const struct repair *repair, const struct side *side)
{
	return side->facts && (!repair->opts->node || g_str_equal(repair->opts->node, side->name));
}

void repair_add_task(struct repair *repair, const struct side *side, unsigned int task,
		     const char *fmt, ...)
{
	g_autofree char *text = NULL;
	va_list ap;

	va_start(ap, fmt);
	text = g_strdup_vprintf(fmt, ap);
	va_end(ap);
	TASKS(repair, side) |= task;
	g_ptr_array_add(repair->plan, g_strdup_printf("%s: %s", side->name, text));
}

/* New volumes get the tag that ferry convert has given the others, or else one of the resource. */
static void add_volume_id(const struct repair *repair, struct json_object *args)
{
	g_autofree char *digest =
		g_compute_checksum_for_string(G_CHECKSUM_MD5, repair->conf.resource, -1);
	char id[NONCE_SIZE];
	const bool is_unique =
		sscanf(repair->file->str, "# Made by ferry convert (%32[0-9a-f]", id) == 1 &&
		nonce_valid(id);

	json_add_string(args, "id", is_unique ? id : digest);
	json_add_bool(args, "id_is_unique", is_unique);
}

/* A snapshot includes its template-file, but the section that is copied only refers to it. */
static void add_template(const struct repair *repair, struct json_object *args)
{
	g_autofree char *dir = g_path_get_dirname(json_get_string(repair->model->facts, "path"));
	g_autofree char *name = NULL, *path = NULL;
	struct drbd_section section;

	if (dir[0] != '/' ||
	    !drbd_section_find(repair->file->str, repair->conf.resource, &section) ||
	    !section.template.begin)
		return;
	name = g_strndup(section.template.begin,
			 (size_t)(section.template.end - section.template.begin));
	path = g_canonicalize_filename(name, dir);
	json_add_string(args, "template", path);
}

int repair_call_volumes(const struct repair *repair, const struct side *side, bool apply,
			struct json_object **ret_reply, struct ferry_error *err)
{
	const struct side *source = repair->sides.source;
	struct json_object *args =
		JSON_STRINGS({ "snapshot", repair->snapshot->str },
			     { "overwrite", side->to_overwrite ? repair->opts->overwrite : "" });

	if (source) {
		json_add(args, "volumes",
			 json_object_get(json_object_object_get(source->facts, "volumes")));
		json_add_string(args, "history", side_get_history(source, side));
	}
	json_add_bool(args, "config_only",
		      !source || side == source || !repair_covers(repair, side));
	add_volume_id(repair, args);
	add_template(repair, args);
	json_add_int(args, "new_volumes", side->new_volumes);
	json_add_bool(args, "apply", apply);
	return repair_call(repair, side, &repair_op_volumes, args, ret_reply, err);
}

int repair_connect(const struct repair *repair, const struct side *side, struct json_object *args,
		   struct ferry_error *err)
{
	struct json_object *except;

	if (!args)
		args = json_object_new_object();
	except = json_add_object(args, "except");
	drbd_for_each_peer (peer, &side->drbd)
		json_add_bool(except, peer->name, side->kept_apart >> peer->node_id & 1);
	return repair_call(repair, side, &repair_op_connect, args, NULL, err);
}

static bool holds_guest(const struct repair *repair)
{
	return g_str_equal(resources_held_by(repair->view.guest->primitive), CIB_HOLDER_REPAIR);
}

bool repair_stops_guest(const struct repair *repair)
{
	return repair->sides.must_stop || repair->sides.is_held ||
	       (repair->disk && holds_guest(repair));
}

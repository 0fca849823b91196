/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A node's report. Each source is read once for all guests; if one fails, the rest is reported. */
#include "lib/admin/status/report.h"

#include <errno.h>
#include <string.h>

#include "lib/admin/cib/inventory.h"
#include "lib/admin/job/lock.h"
#include "lib/admin/status/readiness.h"
#include "lib/admin/status/stores.h"
#include "lib/admin/status/timeline.h"
#include "lib/colo/colo.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd/find.h"
#include "lib/util/exit_reason.h"
#include "lib/util/io.h"
#include "lib/util/proc.h"
#include "lib/util/run.h"
#include "lib/util/statefile.h"
#include "lib/util/trace.h"
#include "lib/vm/guest/definition.h"
#include "lib/vm/migration/supervisor.h"
#include "lib/vm/resource/config.h"
#include "lib/vm/resource/identity.h"
#include "lib/vm/resource/migration_file.h"
#include "lib/vm/virt/virt.h"

#define QUERY_TIMEOUT_MS 10000
#define MOVE_LOCK_TIMEOUT_MS 200 /* a report takes that lock for a moment to test it */
#define MILESTONES_MAX 4 /* per guest and program; enough for one end of a move */
#define LOG_EVENTS_MAX 120 /* for each program; the reply must fit into RUN_REPLY_MAX */

struct entry {
	struct json_object *request, *reply;
	char *name;
	struct drbd_state drbd;
	uint64_t size_kib;
	GQueue events; /* from the trace that is being read */
};

struct report {
	struct entry *entries;
	size_t count;
	GHashTable *by_id, *by_name, *by_drbd;
	struct json_object *filesystems, *problems;
	bool log;
	struct ferry_deadline deadline;
};

static const struct statefile move_lock = { STATEFILE_LOCK, ".move", name_valid };

int report_announce_move(const char *id)
{
	return statefile_lock(&move_lock, id, LOCK_EX, deadline_in(MOVE_LOCK_TIMEOUT_MS), NULL);
}

static char *read_name(const char *config)
{
	xml_autodoc xmlDoc *doc = NULL;
	g_autofree char *xml = NULL;
	size_t len;

	if (!g_file_test(config, G_FILE_TEST_IS_REGULAR) ||
	    io_read_file(config, DOMXML_MAX, &xml, &len) < 0 ||
	    domxml_read_doc(xml, len, &doc, NULL) < 0)
		return NULL;
	return xml_xpath_string(xmlDocGetRootElement(doc), "name");
}

char *report_read_name(const char *id, const char *config, bool hangs)
{
	g_autofree char *cache = config[0] ? vm_config_cache_path(config) : NULL;
	char *name = hangs ? NULL : read_name(config);

	/* The file may be missing on this node, or on a file system that is not mounted yet. */
	if (!name && cache)
		name = read_name(cache);
	if (!name && name_valid(id))
		name = vm_identity_name(id);
	return name;
}

/* Domains */

static const char *describe_state(const struct domstatus *status)
{
	if (status->job == VIRT_JOB_MIGRATION_IN)
		return "incoming";
	if (status->state == VIRT_RUNNING)
		return "running";
	return status->meta.state == RUN_META_HELD ? "held" : "paused";
}

static void report_domain(const struct entry *entry)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct migration_record record;
	struct domstatus status;

	if (virt_status_active(entry->name, &status)) {
		json_add_string(entry->reply, "state", describe_state(&status));
		if (vm_is_unproved(json_get_string(entry->request, "id"), entry->name))
			json_add_bool(entry->reply, "unproved", true);
		json_add_string(entry->reply, "uuid", status.uuid);
		json_add_int(entry->reply, "epoch", (int64_t)status.meta.epoch);
		json_add_bool(entry->reply, "original", status.meta.nonce[0] != '\0');
		if (status.noff_drbd > 0 && definition_check_disks(entry->name, &cause) == -EXDEV)
			json_add_string(entry->reply, "off_drbd", cause.text);
	}
	json_add(entry->reply, "migration", migration_progress_read(entry->name));
	if (supervisor_is_at_work(json_get_string(entry->request, "id")))
		json_add_bool(entry->reply, "settling", true);
	if (migration_file_read(entry->name, &record, NULL) == 0 &&
	    record.phase == MIGRATION_IN_DOUBT)
		json_add_bool(entry->reply, "in_doubt", true);
}

static void report_colo(const struct entry *entry)
{
	struct colo_status status;
	struct json_object *obj;

	if (!colo_supervisor_pid(entry->name) || colo_status_read(entry->name, &status, NULL) < 0)
		return;
	obj = json_add_object(entry->reply, "colo");
	json_add_int(obj, "phase",
		     (int)colo_reported_phase(status.self.member.phase, status.peer_present));
	json_add_int(obj, "percent", status.self.percent);
	json_add_string(obj, "summary", status.summary);
	json_add_string(obj, "problem", status.self.problem);
}

/* DRBD */

/* Pass a LINE of "drbdsetup events2" to the entry of the resource that it names. */
static void feed_drbd_line(const struct report *report, const char *line)
{
	const char *field = strstr(line, " name:");
	const char *value = field ? field + strlen(" name:") : "";
	g_autofree char *name = g_strndup(value, strcspn(value, " "));
	struct entry *entry = g_hash_table_lookup(report->by_drbd, name);

	if (!entry)
		return;
	drbd_state_feed(&entry->drbd, line, strlen(line), NULL);
	entry->size_kib += proc_parse_field(line, " size:");
}

/* The KiB that the slowest resync has left, or -1 if there is none. */
static int64_t get_resync_left(const struct drbd_state *state)
{
	int64_t most = -1;

	drbd_for_each_peer (peer, state)
		drbd_for_each_volume (volume, peer)
			if (strstr(volume->replication, "Sync"))
				most = MAX(most, (int64_t)drbd_peer_out_of_sync_kib(peer));
	return most;
}

/* Add "drbd" to ENTRY's reply. OWNER has the state; it differs if guests share a resource. */
static void report_drbd(const struct entry *entry, struct entry *owner)
{
	struct json_object *obj = json_add_object(entry->reply, "drbd");
	char problem[200];

	owner->drbd.initial_done = true;
	drbd_correct_peer_disks(&owner->drbd);
	drbd_read_last_attempt(&owner->drbd);
	drbd_redundancy_text(&owner->drbd, problem, sizeof problem);
	json_add_bool(obj, "primary", owner->drbd.role == DRBD_PRIMARY);
	json_add_bool(obj, "verifying", drbd_is_verifying(&owner->drbd));
	json_add_u64(obj, "peers", owner->drbd.npeers);
	json_add_bool(obj, "tiebreaker", drbd_is_tiebreaker(&owner->drbd));
	json_add_bool(obj, "current", drbd_follows_primary(&owner->drbd));
	json_add_string(obj, "problem", problem);
	json_add_int(obj, "repair", drbd_repair_needed(&owner->drbd));
	if (get_resync_left(&owner->drbd) >= 0 && owner->size_kib > 0) {
		const uint64_t left = MIN((uint64_t)get_resync_left(&owner->drbd), owner->size_kib);

		json_add_u64(obj, "percent", (owner->size_kib - left) * 100 / owner->size_kib);
	}
}

/* Ferry gives a guest one resource, so further ones are rare enough to be queried singly. */
static void report_more_drbd(const struct report *report, const struct entry *entry)
{
	struct json_object *names = json_object_object_get(entry->request, "more_drbd");

	for (size_t i = 0; i < json_array_length(names); i++) {
		const char *name = json_string_at(names, i);
		struct ferry_error err = FERRY_ERROR_INIT;
		g_autofree char *text = NULL;
		struct drbd_state state;
		char problem[200] = "";

		if (!name_valid(name))
			continue;
		if (drbd_get_state(name, report->deadline, &state, &err) < 0)
			json_append(report->problems, json_object_new_string(err.text));
		else if (state.exists)
			drbd_redundancy_text(&state, problem, sizeof problem);
		if (!problem[0])
			continue;
		text = g_strdup_printf("DRBD resource %s: %s", name, problem);
		json_add_string(entry->reply, "more_drbd", text);
	}
}

static void report_disks(struct report *report)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	g_autofree char *out = NULL;
	g_auto(GStrv) lines = NULL;

	if (g_hash_table_size(report->by_drbd) == 0 || drbd_module_major() < 0)
		return;
	if (RUN(report->deadline, &out, &err, drbd_setup_program(), "events2", "--now",
		"--statistics", "all") < 0) {
		json_append(report->problems, json_object_new_string(err.text));
		return;
	}
	lines = g_strsplit(out, "\n", 0);
	for (char **line = lines; *line; line++)
		feed_drbd_line(report, *line);
	array_for_each (entry, report->entries, report->count) {
		struct entry *owner = g_hash_table_lookup(report->by_drbd,
							  json_get_string(entry->request, "drbd"));

		if (owner && owner->drbd.exists)
			report_drbd(entry, owner);
		report_more_drbd(report, entry);
	}
}

/* Checkpoints */

static void report_checkpoints(const struct report *report)
{
	array_for_each (entry, report->entries, report->count) {
		const struct entry *owner =
			g_hash_table_lookup(report->by_drbd, entry->drbd.resource);

		stores_report(entry->request, report->filesystems,
			      owner ? &owner->drbd : &entry->drbd, report->deadline, entry->reply);
	}
}

/* Traces */

/* Returns the entry of the guest that a trace EVENT is about, or NULL. */
static struct entry *find_subject(const struct report *report, struct json_object *event)
{
	struct entry *entry =
		g_hash_table_lookup(report->by_id, json_get_string(event, "instance"));

	if (!entry)
		entry = g_hash_table_lookup(report->by_name, json_get_string(event, "domain"));
	if (!entry)
		entry = g_hash_table_lookup(report->by_drbd, json_get_string(event, "resource"));
	return entry;
}

static bool is_loggable(struct json_object *event)
{
	static const char *const routine[] = { "validate", "migrate-check", NULL };
	const char *verb = json_get_string(event, "verb");

	if (strcmp(verb, "monitor") == 0) /* a monitor traces its end only if it fails */
		return strcmp(json_get_string(event, "step"), "end") == 0;
	return !g_strv_contains(routine, verb);
}

/* Whether LINE may be of use to note_event() without "log". This saves parsing most lines. */
static bool may_matter(const char *line)
{
	const char *field = strstr(line, "\"step\":\"");
	const char *value = field ? field + strlen("\"step\":\"") : "";
	char step[32];

	g_strlcpy(step, value, MIN(strcspn(value, "\"") + 1, sizeof step));
	return timeline_is_milestone(step, " boot") || strstr(line, "\"migrate-to\",");
}

static void note_event(const struct report *report, const char *line)
{
	json_auto struct json_object *event = json_read_object(line, strlen(line), NULL);
	struct entry *entry = event ? find_subject(report, event) : NULL;
	const char *step = json_get_string(event, "step"),
		   *detail = json_get_string(event, "detail");

	if (!entry)
		return;
	if (strcmp(json_get_string(event, "verb"), "migrate-to") == 0) {
		if (strcmp(step, "begin") == 0)
			json_object_object_del(entry->reply, "failure");
		if (strcmp(step, "end") == 0 && timeline_failure(detail))
			json_add_string(entry->reply, "failure", timeline_failure(detail));
	}
	if (report->log && !is_loggable(event))
		return;
	if (!report->log && !timeline_is_milestone(step, detail))
		return;
	g_queue_push_tail(&entry->events, take_ptr(event));
	if (entry->events.length > (report->log ? LOG_EVENTS_MAX : MILESTONES_MAX))
		json_object_put(g_queue_pop_head(&entry->events));
}

static void read_trace(const struct report *report, const char *program, const char *suffix)
{
	g_autofree char *path = g_strconcat(TRACE_DIR "/", program, suffix, NULL);
	g_autofree char *text = NULL;
	size_t len;

	if (io_read_file(path, 2 * TRACE_MAX, &text, &len) < 0)
		return;
	for (char *line = text, *end; (end = memchr(line, '\n', len - (size_t)(line - text)));
	     line = end + 1) {
		*end = '\0';
		if (report->log || may_matter(line))
			note_event(report, line);
	}
}

/* Move ENTRY's queued events to its reply, without the members that the caller does not need. */
static void move_events(const struct report *report, struct entry *entry)
{
	static const char *const unused[] = { "mono", "instance", "resource", "domain", NULL };
	static const char *const only_in_log[] = { "pid", "program", "verb", NULL };
	struct json_object *event;

	while ((event = g_queue_pop_head(&entry->events))) {
		for (const char *const *key = unused; *key; key++)
			json_object_object_del(event, *key);
		for (const char *const *key = only_in_log; *key && !report->log; key++)
			json_object_object_del(event, *key);
		if (!report->log && !strchr(json_get_string(event, "detail"), ':'))
			json_object_object_del(event, "detail");
		json_append(json_object_object_get(entry->reply, "events"), event);
	}
}

static void report_traces(const struct report *report)
{
	static const char *const programs[] = { "ferry-vm",   "ferry-gate", "ferry-container",
						"ferry-colo", "ferry-drbd", "ferry-fence" };
	/* Only the first three programs are searched for milestones. */
	const size_t with_milestones = 3;

	for (size_t p = 0; p < (report->log ? G_N_ELEMENTS(programs) : with_milestones); p++) {
		read_trace(report, programs[p], ".jsonl.1");
		read_trace(report, programs[p], ".jsonl");
		for (size_t i = 0; i < report->count; i++)
			move_events(report, &report->entries[i]);
	}
}

static void add_entry(struct report *report, struct json_object *request,
		      struct json_object *guests)
{
	const char *id = json_get_string(request, "id"), *name = json_get_string(request, "name");
	const char *drbd = json_get_string(request, "drbd");
	struct entry *entry = &report->entries[report->count];

	if (!name_valid(id) || g_hash_table_contains(report->by_id, id))
		return;
	report->count++;
	entry->request = request;
	entry->reply = json_add_object(guests, id);
	entry->name = name[0] ? g_strdup(name)
			      : report_read_name(id, json_get_string(request, "config"), false);
	if (!entry->name || !domain_name_valid(entry->name)) {
		g_free(entry->name);
		entry->name = g_strdup(id); /* as ferry configure names it */
	}
	json_add_string(entry->reply, "name", entry->name);
	json_add_array(entry->reply, "events");
	if (statefile_is_locked(&move_lock, id, LOCK_SH))
		json_add_bool(entry->reply, "moving", true);

	g_hash_table_insert(report->by_id, (char *)id, entry);
	g_hash_table_insert(report->by_name, entry->name, entry);
	if (name_valid(drbd)) {
		drbd_state_init(&entry->drbd, drbd);
		g_hash_table_insert(report->by_drbd, (char *)drbd, entry);
	}
}

/* Fill in the entries, and add the readiness to REPLY. */
static void collect(struct report *report, struct json_object *args, struct json_object *reply)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct readiness *readiness = NULL;

	array_for_each (entry, report->entries, report->count) {
		const int64_t kind = json_get_number(entry->request, "kind");

		if (kind == GUEST_CONTAINER)
			continue;
		if (!readiness)
			readiness = readiness_begin(args, report->deadline);
		if (kind == GUEST_COLO)
			report_colo(entry);
		else
			report_domain(entry);
	}
	report_disks(report);
	report_checkpoints(report);
	report_traces(report);
	if (readiness && readiness_end(readiness, reply, &err) < 0)
		json_append(report->problems, json_object_new_string(err.text));
}

static int run_report(struct json_object *args, struct json_object *reply,
		      struct ferry_deadline deadline, struct ferry_error *err)
{
	struct json_object *requests = json_object_object_get(args, "guests");
	struct json_object *guests = json_add_object(reply, "guests");
	g_autofree struct entry *entries = g_new0(struct entry, json_array_length(requests) + 1);
	g_autoptr(GHashTable) by_id = g_hash_table_new(g_str_hash, g_str_equal);
	g_autoptr(GHashTable) by_name = g_hash_table_new(g_str_hash, g_str_equal);
	g_autoptr(GHashTable) by_drbd = g_hash_table_new(g_str_hash, g_str_equal);
	struct report report = {
		.entries = entries,
		.by_id = by_id,
		.by_name = by_name,
		.by_drbd = by_drbd,
		.filesystems = json_object_object_get(args, "filesystems"),
		.problems = json_add_array(reply, "problems"),
		.log = json_get_bool(args, "log"),
		.deadline = deadline_min(deadline, QUERY_TIMEOUT_MS),
	};

	json_for_each (request, requests)
		add_entry(&report, request, guests);
	json_add_int(reply, "time", wall_ms());
	json_add(reply, "journals", job_list_journals());
	collect(&report, args, reply);
	if (!report.log)
		json_add(reply, "reasons", exit_reason_list());
	for (size_t i = 0; i < report.count; i++)
		g_free(entries[i].name);
	return 0;
}

const struct node_op report_op = { "report", run_report };

static int run_cancel(struct json_object *args, struct json_object *reply,
		      struct ferry_deadline deadline, struct ferry_error *err)
{
	json_auto struct json_object *progress = NULL;
	char name[NAME_SIZE];
	int r = json_read_string(args, "name", domain_name_valid, name, sizeof name, err);

	if (r < 0)
		return r;
	progress = migration_progress_read(name);
	if (!progress)
		return 0;
	return migration_request_cancel(name, err);
}

const struct node_op report_op_cancel = { "cancel", run_cancel };

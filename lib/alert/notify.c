/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The alert agent: gathers the facts for the rules, and remembers what it has sent. */
#include "lib/alert/notify.h"

#include <errno.h>
#include <string.h>

#include "lib/alert/note.h"
#include "lib/cluster/attrd.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/statefile.h"
#include "lib/util/xml.h"

#define PRIMITIVES "/cib/configuration/resources//primitive"
/* Its parent belongs to hacluster, and a full disk does not affect it. */
#define STATE_DIR "/run/crm/ferry-alert"
/* An older note is from before the alert was configured, or has been retried long enough. */
#define NOTE_MAX_AGE_S 3600
/* Pacemaker and DRBD's handler may both have a node fenced. */
#define FENCING_REPEAT_S 60
/* For all replicas of a disk to start; well within the timeout that the manual gives the alert. */
#define START_TIMEOUT_MS 90000
#define POLL_MS 5000

static const struct statefile lock_file = { STATE_DIR, ".lock", NULL };
static const struct statefile sent_file = { STATE_DIR, ".sent", NULL };
static const struct statefile note_file = { ALERT_NOTE_DIR, "", NULL };

/* The name of a file or attribute that says what the recipient was told about NAME. */
static char *make_key(const struct alert_opts *opts, const char *topic, const char *name)
{
	g_autofree char *hash =
		g_compute_checksum_for_string(G_CHECKSUM_SHA256, opts->recipient, -1);

	return g_strdup_printf("ferry-%s-%.12s-%s", topic, hash, name);
}

/* Send ALERT, unless one with the same KEY and IDENTITY was sent in the last SECONDS. */
static int send_once(const struct alert_opts *opts, const struct alert *alert, const char *key,
		     const char *identity, int64_t seconds, struct ferry_error *err)
{
	/* Without the lock, an alert too many is better than none. */
	ferry_autoclose int lock = statefile_lock(&lock_file, key, LOCK_EX, opts->deadline, NULL);
	g_autofree char *sent = NULL;
	int r;

	statefile_read(&sent_file, key, &sent, NULL, NULL);
	if (g_strcmp0(sent, identity) == 0 && statefile_is_recent(&sent_file, key, seconds))
		return 0;
	r = alert_send(opts, alert, err);
	if (r < 0)
		return r;
	return statefile_write(&sent_file, key, identity, err);
}

/* Notes and failed actions */

static int report_note(const struct alert_opts *opts, const char *file, const char *node,
		       struct ferry_error *err)
{
	g_autofree char *guest = g_strndup(file, strlen(file) - strlen(ALERT_NOTE_SUFFIX));
	g_autofree char *key = make_key(opts, "memory", guest);
	g_autofree char *note = NULL, *summary = NULL;
	struct alert alert = { .code = "memory-lost",
			       .names = guest,
			       .advice = "Pacemaker's log on that node has the details.\n" };
	int r = statefile_read(&note_file, file, &note, NULL, err);

	if (r < 0)
		return r;
	alert.summary = summary = g_strdup_printf("%s has lost its memory on %s:%s", guest, node,
						  note + strcspn(note, " "));
	return send_once(opts, &alert, key, note, NOTE_MAX_AGE_S, err);
}

/* A note need not be about the resource whose action has ended: the gate's start boots a guest. */
static void report_notes(const struct alert_opts *opts, const char *node)
{
	g_autoptr(GDir) dir = g_dir_open(ALERT_NOTE_DIR, 0, NULL);
	const char *file;

	while (dir && (file = g_dir_read_name(dir)))
		if (g_str_has_suffix(file, ALERT_NOTE_SUFFIX) &&
		    statefile_is_recent(&note_file, file, NOTE_MAX_AGE_S))
			call_or_warn(report_note, opts, file, node);
}

static int report_action(const struct alert_opts *opts, const struct alert_event *event,
			 enum alert_class what, struct ferry_error *err)
{
	const char *id = event->rsc;
	g_autofree char *xpath = g_strdup_printf(PRIMITIVES ALERT_IS_GUEST "[@id='%s']", id);
	g_autofree char *summary = NULL, *advice = NULL;
	const char *code;

	/* If the CIB does not answer, the resource may be a guest. */
	if (call_or_warn(cluster_cib_has, xpath, opts->deadline) == 0)
		return 0;
	if (what == ALERT_MIGRATION_FAILED) {
		code = "migration-failed";
		summary = g_strdup_printf("%s has failed to migrate %s %s", id,
					  g_str_equal(event->task, "migrate_to") ? "from" : "to",
					  event->node);
	} else if (what == ALERT_GONE) {
		code = "memory-lost";
		summary = g_strdup_printf("%s has lost its memory on %s: it has crashed, or was "
					  "shut down outside the cluster",
					  id, event->node);
	} else {
		code = "guest-failed";
		summary = g_strdup_printf("%s has failed on %s, and may be restarted", id,
					  event->node);
	}
	advice = g_strdup_printf("The result of %s was: %s\n"
				 "For the guest's state and the reason, run: ferry status\n"
				 "To clean up, run: ferry recover %s\n",
				 event->task, event->desc, id);
	return alert_send(opts, &(struct alert){ code, id, summary, advice }, err);
}

/* Failover */

/* Whether this node reports the fencing of FENCED. In doubt it does. */
static bool is_first_survivor(const char *fenced, struct ferry_deadline deadline)
{
	struct cluster_membership members;
	char self[NAME_SIZE];

	if (call_or_warn(pacemaker_local_node, deadline, self) < 0 ||
	    call_or_warn(pacemaker_list_members, deadline, &members) < 0)
		return true;
	for (unsigned int i = 0; i < members.nnodes; i++)
		if (!g_str_equal(members.nodes[i], fenced) &&
		    cluster_controller_online(members.nodes[i], deadline))
			return g_str_equal(members.nodes[i], self);
	return true;
}

static int report_failover(const struct alert_opts *opts, const struct alert_event *event,
			   struct ferry_error *err)
{
	g_autofree char *key = make_key(opts, "fenced", event->node), *summary = NULL;
	g_autoptr(GString) guests = g_string_new(NULL);
	xml_autodoc xmlDoc *doc = NULL;
	struct alert alert = {
		.code = "failover",
		.advice = "A guest that was running there has lost its memory. Pacemaker boots it\n"
			  "on another node if it can. To see whether it has, run: ferry status\n",
	};
	const xmlNode *cib;
	int r = pacemaker_query(NULL, NULL, opts->deadline, &doc, err);

	if (r < 0)
		return r;
	cib = xmlDocGetRootElement(doc);
	xml_for_each_match (guest, cib, PRIMITIVES ALERT_IS_GUEST) {
		const char *id = cib_id(guest);

		if (alert_was_on_fenced_node(cib, id, event->node, event->timestamp_epoch) &&
		    call_or_warn(cluster_resource_wanted_in, xml_child(cib, "configuration"), id,
				 opts->deadline) != 0)
			g_string_append_printf(guests, "%s%s", guests->len ? " " : "", id);
	}
	if (guests->len == 0 || !is_first_survivor(event->node, opts->deadline))
		return 0;
	alert.names = guests->str;
	alert.summary = summary =
		g_strdup_printf("%s has been fenced; failover of %s", event->node, guests->str);
	return send_once(opts, &alert, key, guests->str, FENCING_REPEAT_S, err);
}

/* Redundancy */

static int send_redundancy(const struct alert_opts *opts, const xmlNode *disk, bool lost,
			   GHashTable *degraded, struct ferry_error *err)
{
	g_autofree char *summary =
		g_strdup_printf("%s (DRBD resource %s) %s", cib_id(disk),
				cib_param(disk, "drbd_resource"),
				lost ? "has lost redundancy" : "is redundant again");
	const char *code = lost ? "redundancy-lost" : "redundancy-restored";
	g_autoptr(GString) advice = g_string_new(NULL);
	GHashTableIter iter;
	void *node, *value;

	g_hash_table_iter_init(&iter, degraded);
	while (g_hash_table_iter_next(&iter, &node, &value))
		g_string_append_printf(advice, "Seen from %s, the replication is: %s\n",
				       (char *)node, (char *)value);
	g_string_append(advice, lost ? "For the cause and its fix, run: ferry verify\n"
				     : "Its replicas are UpToDate.\n");
	return alert_send(opts, &(struct alert){ code, cib_id(disk), summary, advice->str }, err);
}

/* Replace the two tables for alert_judge_redundancy(). */
static int read_attributes(const struct alert_opts *opts, const xmlNode *disk,
			   GHashTable **degraded, GHashTable **scores, struct ferry_error *err)
{
	g_autofree char *name =
		g_strconcat(DEGRADED_PREFIX, cib_param(disk, "drbd_resource"), NULL);
	g_autofree char *score = g_strconcat(CIB_PROMOTION_PREFIX, cib_id(disk), NULL);
	int r;

	g_clear_pointer(degraded, g_hash_table_unref);
	g_clear_pointer(scores, g_hash_table_unref);
	/* A stop deletes the score first, so in this order it cannot look like redundancy. */
	r = attrd_query(name, opts->deadline, degraded, err);
	if (r < 0)
		return r;
	return attrd_query(score, opts->deadline, scores, err);
}

static bool runs_on_two_nodes(const xmlNode *disk, struct ferry_deadline deadline)
{
	g_autofree char *xpath = g_strdup_printf("/cib/status[count(.//"
						 "lrm_rsc_op[@id='%s_last_0'][@operation!='stop'][@"
						 "rc-code!='7'])>1]",
						 cib_id(disk));

	return call_or_warn(cluster_cib_has, xpath, deadline) > 0;
}

/*
 * Compare the present state of DISK with what was reported last. The event's own value is useless:
 * pacemaker-attrd repeats events, and their agents run in any order. A reported loss is kept in a
 * private attribute, because another node may be the writer when redundancy returns.
 */
static int report_disk(const struct alert_opts *opts, const xmlNode *disk, struct ferry_error *err)
{
	const bool dual = g_str_equal(cib_param(disk, "dual_primary"), "during_migration");
	g_autofree char *key = make_key(opts, "alerted", cib_id(disk));
	const struct ferry_deadline started = deadline_min(opts->deadline, START_TIMEOUT_MS);
	ferry_autoclose int lock = statefile_lock(&lock_file, key, LOCK_EX, opts->deadline, NULL);
	g_autoptr(GHashTable) degraded = NULL, scores = NULL;
	const int reported = attrd_get_flag(key, opts->deadline, err);
	enum alert_redundancy state;
	bool lost;
	int r;

	if (reported < 0)
		return reported;
	r = read_attributes(opts, disk, &degraded, &scores, err);
	/* Without any score the disk may be starting, and one node is often ahead of the other. */
	if (r == 0 && !reported && g_hash_table_size(scores) == 0)
		while (r == 0 && g_hash_table_size(degraded) > 0 &&
		       deadline_retry(started, POLL_MS))
			r = read_attributes(opts, disk, &degraded, &scores, err);
	if (r < 0)
		return r;
	state = alert_judge_redundancy(degraded, scores, dual);
	/* A lone dual-primary disk that restarts has its one score before its first monitor. */
	if (dual && reported && state == ALERT_REDUNDANT &&
	    !runs_on_two_nodes(disk, opts->deadline))
		state = ALERT_UNDECIDED;
	lost = state == ALERT_NOT_REDUNDANT || (state == ALERT_UNDECIDED && reported);
	/* When a disk is stopped on request, a monitor may see that the peer has stopped first. */
	if (!reported &&
	    (!lost || call_or_warn(cluster_resource_wanted, cib_id(disk), opts->deadline) == 0))
		return 0;
	if (lost != (reported > 0)) {
		r = send_redundancy(opts, disk, lost, degraded, err);
		if (r < 0)
			return r;
	}
	/* Do this without a change too, for the nodes that have joined since. */
	return attrd_set_flag(key, lost, opts->deadline, err);
}

static int report_redundancy(const struct alert_opts *opts, enum alert_class what, const char *name,
			     struct ferry_error *err)
{
	g_autofree char *xpath = NULL;
	xml_autodoc xmlDoc *doc = NULL;
	int r;

	if (what == ALERT_SCORE) {
		g_autofree char *key = make_key(opts, "alerted", name);

		/* A score can only end a loss, so most of these events need no more work. */
		r = attrd_get_flag(key, opts->deadline, err);
		if (r <= 0)
			return r;
		xpath = g_strdup_printf(PRIMITIVES ALERT_IS_DISK "[@id='%s']", name);
	} else {
		xpath = g_strdup_printf(PRIMITIVES ALERT_IS_DISK
					"[instance_attributes/nvpair"
					"[@name='drbd_resource'][@value='%s']]",
					name);
	}
	r = pacemaker_query(NULL, xpath, opts->deadline, &doc, err);
	if (r < 0 || !doc)
		return r;
	return report_disk(opts, xml_xpath_node(xmlDocGetRootElement(doc), "//primitive"), err);
}

/* Give the reported losses to a node that has joined, because the others may leave next. */
static int share_losses(const struct alert_opts *opts, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	int r = pacemaker_query(NULL, PRIMITIVES ALERT_IS_DISK, opts->deadline, &doc, err);

	if (r < 0)
		return r;
	xml_for_each_match (disk, xmlDocGetRootElement(doc), "//primitive") {
		g_autofree char *key = make_key(opts, "alerted", cib_id(disk));

		if (call_or_warn(attrd_get_flag, key, opts->deadline) > 0)
			call_or_warn(report_disk, opts, disk);
	}
	return 0;
}

int alert_notify(const struct alert_opts *opts, const struct alert_event *event,
		 struct ferry_error *err)
{
	const char *name;
	const enum alert_class what = alert_classify(event, &name);

	if (g_str_equal(event->kind, "resource"))
		report_notes(opts, event->node);
	switch (what) {
	case ALERT_DEGRADED:
	case ALERT_SCORE:
		return report_redundancy(opts, what, name, err);
	case ALERT_JOINED:
		return share_losses(opts, err);
	case ALERT_FENCED:
		return report_failover(opts, event, err);
	case ALERT_MIGRATION_FAILED:
	case ALERT_GONE:
	case ALERT_MONITOR_FAILED:
		return report_action(opts, event, what, err);
	case ALERT_IGNORE:
		break;
	}
	return 0;
}

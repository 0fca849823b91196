/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks that the local CIB has every claim of an epoch. */
#include "lib/owner/lineage.h"

#include <errno.h>
#include <glib.h>
#include <string.h>
#include <time.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/owner/cib.h"
#include "lib/owner/disk.h"
#include "lib/util/log.h"
#include "lib/util/run.h"
#include "lib/util/xml.h"

#define REPLY_TIMEOUT_MS 5000
#define STARTUP_TIMEOUT_MS 60000
#define POLL_INTERVAL_MS 100
#define EPOCH_GAP 1000

/*
 * The node attribute which notes that a node's CIB is current. It is transient, so a node loses it
 * when it leaves. Its value begins with WITH_CONSENT if the administrator has allowed a minority of
 * the nodes to continue, and otherwise with PLAIN.
 */
#define ATTRIBUTE "ferry-cib-current"
#define PLAIN "since"
#define WITH_CONSENT "minority-since"

/*
 * The CIB manager evaluates the conditions below as XPath, so that each is one query of one version
 * of the CIB. A query is a set of elements, followed by predicates that must all hold.
 */

/* The administrator sets this attribute on a node that never runs Pacemaker, and so has no CIB. */
#define ONLY_VOTES "*/nvpair[@name='ferry-without-pacemaker'][@value='true']"

/* Sets of elements. CLUSTER has exactly one, to which a predicate on the cluster can be applied. */
#define CLUSTER "/cib/configuration/nodes"
#define NODES CLUSTER "/node[not(@type='remote' or " ONLY_VOTES ")]"
#define JOINED "/cib/status/node_state[@join='member'][@crmd='online' or @crmd>0]"
#define MARKED JOINED "[transient_attributes/*/nvpair[@name='" ATTRIBUTE "']]"
#define MARKS JOINED "/*/*/nvpair[@name='" ATTRIBUTE "']"

/* Predicates on one of NODES. A node is marked if it has joined, and has ATTRIBUTE. */
#define IS_JOINED "[@uname=" JOINED "/@uname]"
#define IS_ABSENT "[not(@uname=" JOINED "/@uname)]"
#define IS_UNMARKED "[not(@uname=" MARKED "/@uname)]"

/* Predicates on the cluster. The CIB is current if any node is marked, or most have joined. */
#define IS_CURRENT "[" MARKED " or 2 * count(" JOINED ") > count(" NODES ")]"
#define MOST_ABSENT "[2 * count(" NODES IS_ABSENT ") > count(" NODES ")]"
#define HAS_CONSENT "[" MARKS "[starts-with(@value,'" WITH_CONSENT "')]]"
#define NOT(predicate) "[not(" CLUSTER predicate ")]"
#define NEEDS_CONSENT MOST_ABSENT NOT(HAS_CONSENT)
/* The administrator's consent is for one absence of the other nodes, and ends when they return. */
#define HAS_OLD_CONSENT HAS_CONSENT NOT(MOST_ABSENT)

/* The template UNSEEN_PREFIX + UUID exists until every node has seen that guest's record. */
#define UNSEEN_PREFIX "ferry-unseen-"
#define TEMPLATES "/cib/configuration/resources/template"
/* All those templates, provided that no node is absent. */
#define SEEN_BY_NOW TEMPLATES "[starts-with(@id,'" UNSEEN_PREFIX "')][not(" NODES IS_ABSENT ")]"

/* Set ATTRIBUTE, with a value that begins with PREFIX, on the nodes that XPATH selects. */
static int mark_nodes(const char *xpath, const char *prefix, struct ferry_deadline deadline,
		      struct ferry_error *err)
{
	/* Add the time: pacemaker-attrd writes no unchanged value, even if the CIB has lost it. */
	g_autofree char *value = g_strdup_printf("%s-%lld", prefix, (long long)time(NULL));
	xml_autodoc xmlDoc *doc = NULL;
	int r = pacemaker_query(NULL, xpath, deadline, &doc, err);

	if (r < 0 || !doc)
		return r;
	xml_for_each_match (node, xmlDocGetRootElement(doc), "//node") {
		const char *name = cib_attr(node, "uname");

		r = RUN(deadline, NULL, err, "attrd_updater", "-N", name, "-n", ATTRIBUTE, "-U",
			value);
		if (r < 0)
			return r;
	}
	return 0;
}

void lineage_note_join(struct ferry_deadline deadline)
{
	const char *xpath =
		NODES IS_JOINED IS_UNMARKED IS_CURRENT "|" NODES IS_JOINED HAS_OLD_CONSENT;
	const struct ferry_deadline half = deadline_half(deadline);
	struct ferry_error err = FERRY_ERROR_INIT;
	int r = mark_nodes(xpath, PLAIN, half, &err);

	if (r == 0)
		r = cluster_cib_has(SEEN_BY_NOW, half, &err);
	if (r > 0)
		r = pacemaker_remove(SEEN_BY_NOW, half, &err);
	if (r < 0)
		log_debug("cannot note that the CIB is current: %s", err.text);
}

/* Returns 1 if NNODES is more than half of the cluster's nodes, 0 if not, or -errno. */
static int is_majority(unsigned int nnodes, struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *xpath = g_strdup_printf(CLUSTER "[%u > count(" NODES ")]", 2 * nnodes);

	return cluster_cib_has(xpath, deadline, err);
}

/* Whether NODE's configuration is no newer than the local one. False if NODE does not reply. */
static bool has_changes_of(const char *node, struct ferry_deadline deadline)
{
	xml_autodoc xmlDoc *cib = NULL;
	g_autofree char *xpath = NULL;
	long long admin_epoch, epoch;

	if (pacemaker_query(node, NULL, deadline_min(deadline, REPLY_TIMEOUT_MS), &cib, NULL) < 0)
		return false;
	admin_epoch = atoll(cib_attr(xmlDocGetRootElement(cib), "admin_epoch"));
	epoch = atoll(cib_attr(xmlDocGetRootElement(cib), "epoch"));
	xpath = g_strdup_printf(CLUSTER "[/cib[@admin_epoch > %lld or "
					"@admin_epoch = %lld and @epoch >= %lld]]",
				admin_epoch, admin_epoch, epoch);
	return cluster_cib_has(xpath, deadline, NULL) > 0;
}

/*
 * Wait until a majority of the nodes has shown a CIB that is no newer than the local one; else
 * return -EAGAIN. Waiting for them to join would not work: Pacemaker starts resources as soon as
 * corosync has quorum, and a join waits for those starts.
 */
static int ask_members(struct ferry_deadline deadline, struct ferry_error *err)
{
	const struct ferry_deadline end = deadline_min(deadline_half(deadline), STARTUP_TIMEOUT_MS);

	for (;; deadline_sleep(end, POLL_INTERVAL_MS)) {
		struct cluster_membership members;
		const char *unconfirmed = "";
		unsigned int confirmed = 0;
		int r = pacemaker_list_members(deadline, &members, err);

		if (r < 0)
			return r;
		r = is_majority(members.nnodes, deadline, err);
		if (r < 0)
			return r;
		if (r == 0)
			return error_fail(err, EAGAIN,
					  "an absent node may have a newer CIB; start it, or see "
					  "outdate-cib in ferry-fence(8)");
		for (unsigned int i = 0; i < members.nnodes; i++) {
			if (has_changes_of(members.nodes[i], deadline))
				confirmed++;
			else
				unconfirmed = members.nodes[i];
		}
		r = is_majority(confirmed, deadline, err);
		if (r < 0)
			return r;
		if (r > 0)
			return 0;
		if (deadline_passed(end))
			return error_fail(err, EAGAIN,
					  "node %s may have a newer owner record; let its "
					  "Pacemaker join",
					  unconfirmed);
	}
}

/*
 * Make the memory of OWNER's guest stale, unless a sidecar file protects it. This cannot use
 * owner_shared_revoke(), which is a claim, and so fails until the CIB is current.
 */
static int revoke_record(const struct owner_record *owner, struct ferry_deadline deadline,
			 struct ferry_error *err)
{
	struct owner_record next = *owner;
	int r;

	if (owner->has_sidecar)
		return 0;
	if (owner->saved)
		log_warning("%s: it may have run on an absent node, so its saved memory is stale",
			    owner->domain);
	/* The absent node may have checkpoints of the next few epochs, which must look older. */
	next.epoch = MAX(owner->epoch + EPOCH_GAP, (uint64_t)time(NULL));
	next.held = next.saved = false;
	next.seq++;
	r = nonce_generate(next.nonce, err);
	if (r < 0)
		return r;
	return owner_cib_replace(owner, &next, deadline, err);
}

int lineage_make_current(struct ferry_deadline deadline, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	g_autoptr(GArray) records = NULL;
	/*
	 * Get the records only if the CIB is not current. Claims fail until it is, so this single
	 * query cannot return a new claim, which must not be revoked.
	 */
	int r = pacemaker_query(NULL, "/cib/configuration/resources" NOT(IS_CURRENT), deadline,
				&doc, err);

	if (r < 0)
		return r;
	records = owner_cib_find_by_disks(xmlDocGetRootElement(doc), NULL);
	for (unsigned int i = 0; i < records->len; i++) {
		r = revoke_record(&g_array_index(records, struct owner_record, i), deadline, err);
		if (r < 0)
			return r;
	}
	r = cluster_cib_has(CLUSTER MOST_ABSENT, deadline, err);
	if (r < 0)
		return r;
	r = mark_nodes(NODES IS_JOINED, r > 0 ? WITH_CONSENT : PLAIN, deadline, err);
	/* Wait until pacemaker-attrd has written the attribute to the CIB. */
	while (r == 0) {
		deadline_sleep(deadline, POLL_INTERVAL_MS);
		r = cluster_cib_has(CLUSTER IS_CURRENT NOT(NEEDS_CONSENT), deadline, err);
	}
	return MIN(r, 0);
}

int lineage_check_current(struct ferry_deadline deadline, struct ferry_error *err)
{
	const int r = cluster_cib_has(CLUSTER IS_CURRENT, deadline, err);

	if (r == 0)
		return ask_members(deadline, err);
	return MIN(r, 0);
}

static int mark_unseen(const char *uuid, struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *xml =
		g_strdup_printf("<resources><template id='" UNSEEN_PREFIX "%s' "
				"class='ocf' provider='ferry' type='vm'/></resources>",
				uuid);

	return pacemaker_merge("resources", xml, deadline, err);
}

int lineage_prepare_claim(const char *new_uuid, struct ferry_deadline deadline,
			  struct ferry_error *err)
{
	/* This adds to a container's downtime, so the usual case takes a single query. */
	int r = cluster_cib_has(NODES IS_UNMARKED, deadline, err);

	if (r <= 0)
		return r;
	r = lineage_check_current(deadline, err);
	if (r < 0)
		return r;
	r = mark_nodes(NODES IS_JOINED IS_UNMARKED, PLAIN, deadline, err);
	if (r < 0)
		return r;
	r = cluster_cib_has(CLUSTER NEEDS_CONSENT, deadline, err);
	if (r > 0)
		return error_fail(err, EAGAIN,
				  "most nodes would miss its new owner record; start their "
				  "Pacemaker, or see outdate-cib in ferry-fence(8)");
	if (r < 0 || !new_uuid)
		return r;
	/*
	 * Mark the record as unseen before it is written. If the claim were killed in between, its
	 * retry would no longer know that the record is new.
	 */
	r = cluster_cib_has(NODES IS_ABSENT, deadline, err);
	if (r <= 0)
		return r;
	return mark_unseen(new_uuid, deadline, err);
}

int lineage_finish_claim(const char *new_uuid, const struct cluster_membership *members,
			 struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autoptr(GString) xpath = g_string_new(NODES IS_ABSENT "|" NODES);
	int r;

	/* The CIB may still show a node as joined that has died during the claim. */
	for (unsigned int i = 0; i < members->nnodes; i++)
		g_string_append_printf(xpath, "[@uname!='%s']", members->nodes[i]);
	r = cluster_cib_has(xpath->str, deadline, err);
	if (r <= 0)
		return r;
	r = cluster_outrank_absent(deadline, err);
	if (r < 0 || !new_uuid)
		return r;
	return mark_unseen(new_uuid, deadline, err);
}

int lineage_check_seen(const char *uuid, struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *id = g_strconcat(UNSEEN_PREFIX, uuid, NULL), *text = NULL;
	g_autofree char *xpath = g_strdup_printf(TEMPLATES "[@id='%s']", id);
	int r = cluster_cib_has(xpath, deadline, NULL);

	/* The last node to join may have run no probe, if it only provides quorum. */
	if (r > 0 && pacemaker_remove(SEEN_BY_NOW, deadline, NULL) == 0)
		r = cluster_cib_has(xpath, deadline, NULL);
	/* If the CIB manager does not answer, read its file, or no guest could be saved. */
	if (r < 0 && g_file_get_contents(CIB_FILE, &text, NULL, NULL))
		r = strstr(text, id) != NULL;
	if (r == 0)
		return 0;
	return error_fail(err, EAGAIN,
			  "an absent node may not know its owner record; while all nodes are "
			  "online, run: crm_resource --refresh");
}

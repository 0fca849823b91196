/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether a guest has a checkpoint that may be resumed. One counts as stale only on proof. */
/* Pure: no I/O, no clock. */
#include "lib/admin/status/checkpoints.h"

#include "lib/cluster/cib_nodes.h"
#include "lib/owner/cib.h"
#include "lib/util/store_name.h"

/* Whether the guest UUID, by reaching EPOCH, has made all checkpoints in the report SAVED stale. */
static bool supersedes(const char *uuid, int64_t epoch, struct json_object *saved)
{
	const int64_t saved_epoch = json_get_number(saved, "saved_epoch");

	return uuid[0] && g_str_equal(uuid, json_get_string(saved, "saved_uuid")) &&
	       saved_epoch > 0 && epoch > saved_epoch;
}

/* This follows storage_driver(). For other guests, a record in the CIB is a leftover. */
static bool has_owner_in_cib(const struct managed_guest *guest)
{
	const char *configured = cib_param(guest->primitive, "checkpoint_store");
	struct store_name store;

	if (cib_param(guest->primitive, "gate")[0])
		return false;
	return store_name_parse(configured, &store, NULL) < 0 || !store.is_volume;
}

static bool cib_supersedes(const struct view *view, struct json_object *saved)
{
	g_autoptr(GArray) records = owner_cib_find_by_disks(view->configuration, NULL);

	for (unsigned int i = 0; i < records->len; i++) {
		const struct owner_record *owner = &g_array_index(records, struct owner_record, i);

		if (supersedes(owner->uuid, (int64_t)owner->epoch, saved))
			return true;
	}
	return false;
}

/*
 * Whether REPORT has a domain whose epoch is in every copy of the owner record. A domain runs only
 * after it has written its epoch. But a disconnected DRBD replica may lack that write, and may be
 * the one that the administrator keeps after a split brain.
 */
static bool domain_proves_epoch(const struct managed_guest *guest, struct json_object *report)
{
	struct json_object *drbd = json_object_object_get(report, "drbd");

	if (!g_str_equal(json_get_string(report, "state"), "running"))
		return false;
	if (!guest->drbd[0] && has_owner_in_cib(guest))
		return true;
	return drbd && !json_get_string(drbd, "problem")[0];
}

/* Whether the owner record, or the running guest, proves the checkpoints in SAVED stale. */
static bool are_stale(const struct view *view, const struct managed_guest *guest,
		      struct json_object *saved)
{
	view_for_each_node (node, view) {
		struct json_object *report = view_report(node, guest);

		if (supersedes(json_get_string(report, "owner_uuid"),
			       json_get_number(report, "owner_epoch"), saved))
			return true;
		if (domain_proves_epoch(guest, report) &&
		    supersedes(json_get_string(report, "uuid"), json_get_number(report, "epoch"),
			       saved))
			return true;
	}
	/* Without Pacemaker, the CIB is a copy on disk, which another node's may replace. */
	return view->mon && has_owner_in_cib(guest) && cib_supersedes(view, saved);
}

/* Find the newest checkpoint among those that are STALE, or among those that are not. */
static bool find_newest(const struct view *view, const struct managed_guest *guest, bool stale,
			struct guest_state *state)
{
	view_for_each_node (node, view) {
		struct json_object *report = view_report(node, guest);

		if (json_get_number(report, "checkpoint") <= state->checkpoint_ms ||
		    are_stale(view, guest, report) != stale)
			continue;
		state->checkpoint_ms = json_get_number(report, "checkpoint");
		state->checkpoint_node = node->name;
	}
	return state->checkpoint_ms > 0;
}

/* Whether all nodes and stores that may have a checkpoint were read. STATE gets the cause. */
static bool all_were_read(const struct view *view, const struct managed_guest *guest,
			  struct guest_state *state)
{
	bool store_read = false;

	view_for_each_node (node, view) {
		struct json_object *report = view_report(node, guest);

		state->store_error = json_get_string(report, "store_error");
		if (state->store_error[0] || (!report && inventory_may_have(guest, node->name)))
			state->unread_node = node->name;
		if (state->store_error[0])
			return false;
		store_read |= report && !json_get_bool(report, "store_down");
	}
	return store_read && !state->unread_node[0];
}

/* Whether the owner record of GUEST is in the CIB, and names a checkpoint. */
static bool is_expected(const struct view *view, const struct managed_guest *guest,
			const struct guest_state *state)
{
	const char *name =
		guest->kind == GUEST_CONTAINER ? cib_param(guest->primitive, "name") : state->name;
	g_autoptr(GArray) records = NULL;

	if ((guest->kind != GUEST_VM && guest->kind != GUEST_CONTAINER) || !has_owner_in_cib(guest))
		return false;
	records = owner_cib_find_by_disks(view->configuration, NULL);
	for (unsigned int i = 0; i < records->len; i++) {
		const struct owner_record *owner = &g_array_index(records, struct owner_record, i);

		if (owner->saved && g_str_equal(owner->domain, name[0] ? name : guest->id))
			return true;
	}
	return false;
}

void checkpoints_find(const struct view *view, const struct managed_guest *guest,
		      struct guest_state *state)
{
	if (find_newest(view, guest, false, state)) {
		state->saved = SAVED_YES;
		return;
	}
	state->checkpoint_stale = find_newest(view, guest, true, state);
	/* A store that is mounted by hand looks empty while it is not. */
	if (all_were_read(view, guest, state) && !is_expected(view, guest, state))
		state->saved = SAVED_NO;
	else
		state->saved = SAVED_UNKNOWN;
}

char *checkpoints_describe(const struct guest_state *state)
{
	if (state->saved == SAVED_YES)
		return g_strdup_printf("%s has a checkpoint of it", state->checkpoint_node);
	if (state->saved == SAVED_NO)
		return g_strdup("no node has its memory");
	if (state->store_error[0])
		return g_strdup_printf("it may have a checkpoint: on %s, %s", state->unread_node,
				       state->store_error);
	if (state->unread_node[0])
		return g_strdup_printf("its memory may be on %s, which has not answered",
				       state->unread_node);
	return g_strdup("it may have a checkpoint: its store may be unavailable");
}

/*
 * Unless every stop saves the guest, the administrator expects that a stopped guest's disks may be
 * changed. But a standby or a failed migration may have saved it before it was disabled.
 */
char *checkpoints_warning(const struct managed_guest *guest, const struct guest_state *state)
{
	const bool saves = g_str_equal(cib_param(guest->primitive, "stop_mode"), "checkpoint");
	const bool shuts_down = cib_is_true(cib_param(guest->primitive, "shutdown_if_disabled"));
	const bool has_gate = cib_param(guest->primitive, "gate")[0];

	if (state->state != STATE_STOPPED || (saves && !shuts_down))
		return NULL;
	if (state->saved == SAVED_YES)
		return g_strdup("its checkpoint may be resumed, so do not change its disks; to "
				"allow that, start and stop it with all nodes online, or see "
				"\"Discard checkpoints\" in doc/howto/checkpoints.md");
	if (state->saved == SAVED_NO || !(shuts_down || has_gate))
		return NULL;
	if (state->store_error[0])
		return g_strdup_printf("it may have been saved, so do not change its disks; on %s, "
				       "%s",
				       state->unread_node, state->store_error);
	return g_strdup("it may have been saved, so do not change its disks until all of its "
			"nodes and its DRBD resource are up and its checkpoint store exists");
}

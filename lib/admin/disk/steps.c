/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The steps of a change of a disk. Each node's part of them is in ops*.c. */
#include <errno.h>

#include "lib/admin/disk/disk_priv.h"
#include "lib/util/detach.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

static int write_journal(void *data, struct ferry_error *err)
{
	return disk_call_all(data, "journal", false, NULL, err);
}

static int delete_journal(void *data, struct ferry_error *err)
{
	return disk_call_all(data, "end", false, NULL, err);
}

static int create(void *data, struct ferry_error *err)
{
	return disk_call_all(data, "create", false, NULL, err);
}

static int forbid_migration(struct disk_job *job, bool forbid, struct ferry_error *err)
{
	job->change.uneven = forbid;
	return write_journal(job, err);
}

/* Forbid migrations, and find the Primary anew, because the guest may have moved. */
static int hold_primary(struct disk_job *job, const struct disk_node **ret_node,
			struct ferry_error *err)
{
	int r = forbid_migration(job, true, err);

	if (r == 0)
		r = disk_survey(job, err);
	*ret_node = job->nodes;
	if (r < 0)
		return r;
	array_for_each (node, job->nodes, job->nnodes)
		if (json_get_bool(node->facts, "primary"))
			*ret_node = node;
	g_strlcpy(job->primary, json_get_string((*ret_node)->facts, "host"), sizeof job->primary);
	return disk_require_nodes(job, err);
}

/* Run STEP on all nodes that have answered, but the PRIMARY. */
static int call_others(struct disk_job *job, const char *step, const struct disk_node *primary,
		       struct ferry_error *err)
{
	int r = 0;

	array_for_each (node, job->nodes, job->nnodes)
		if (r == 0 && node != primary && node->facts)
			r = disk_call(job, node, step, NULL, err);
	return r;
}

static void reconnect_after_failure(struct disk_job *job)
{
	array_for_each (node, job->nodes, job->nnodes)
		if (node->facts)
			disk_call(job, node, "reconnect", NULL, NULL);
}

static bool has_drbd9(const struct disk_job *job)
{
	return json_get_number(job->nodes[0].facts, "drbd") >= 9;
}

/*
 * If nodes of DRBD 8.4 have connected while they had different volumes, as after a reboot, that
 * connection begins no resync and blocks each change of a role. Its state does not show this.
 */
static int drop_uneven_connection(struct disk_job *job, const struct disk_node *primary,
				  struct ferry_error *err)
{
	int r;

	if (has_drbd9(job) || job->change.action == DISK_GROW ||
	    disk_call(job, primary, "check-data", NULL, NULL) < 0)
		return 0;
	r = disk_call(job, primary, "isolate", NULL, err);
	if (r < 0)
		return r;
	return disk_call_all(job, "end-handshakes", false, NULL, err);
}

/* The Primary is first. DRBD 8.4 would drop the connection otherwise, and DRBD 9 its quorum. */
static int detach_everywhere(struct disk_job *job, const struct disk_node *primary, bool was_uneven,
			     struct ferry_error *err)
{
	int r = disk_call_all(job, "tag", true, NULL, err);

	if (r < 0)
		return r;
	if (has_drbd9(job))
		r = disk_call_all(job, "end-handshakes", false, NULL, err);
	else if (was_uneven)
		r = drop_uneven_connection(job, primary, err);
	if (r == 0)
		r = disk_call(job, primary, "detach", NULL, err);
	if (r == 0)
		r = call_others(job, "detach", primary, err);
	if (r == 0)
		r = disk_call_all(job, "reconnect", false, NULL, err);
	if (r < 0)
		reconnect_after_failure(job);
	else if (was_uneven && !has_drbd9(job))
		call_or_warn(disk_call_all, job, "connect", false, NULL);
	return r;
}

static int end_isolation(struct disk_job *job, struct ferry_error *err)
{
	/* Until it has met the Primary, a tiebreaker refuses a replica in the new generation. */
	int r = job->nnodes > 2 ? disk_call_all(job, "await-primary", false, NULL, err) : 0;

	if (r == 0)
		r = disk_call_all(job, "reconnect", false, NULL, err);
	if (r == 0)
		return disk_call_all(job, "connect", false, NULL, err);
	reconnect_after_failure(job);
	return r;
}

/* Nodes with different volumes cannot connect, so a volume that one has refused is given up. */
static int undo_attach(struct disk_job *job, const struct disk_node *primary, bool was_uneven,
		       struct ferry_error *err)
{
	int r = detach_everywhere(job, primary, was_uneven, err);

	if (r == 0)
		r = end_isolation(job, err);
	if (r < 0)
		return r;
	return forbid_migration(job, false, err);
}

struct isolated_step {
	struct disk_job *job;
	const char *name;
};

/*
 * The Primary is last. With DRBD 9 all disconnect, and its part of the step connects it again.
 * With 8.4 they stay connected, and it needs the part of the others to be done.
 */
static int isolate_and_call(void *arg, struct detached *self, struct ferry_error *err)
{
	const struct isolated_step *step = arg;
	struct disk_job *job = step->job;
	const bool was_uneven = job->change.uneven;
	const struct disk_node *primary;
	int r = hold_primary(job, &primary, err);

	if (r == 0)
		r = disk_call(job, primary, "check-data", NULL, err);
	if (r < 0) {
		call_or_warn(forbid_migration, job, was_uneven);
		return r;
	}
	if (has_drbd9(job)) {
		r = disk_call_all(job, "separate", false, NULL, err);
		if (r == 0)
			r = disk_call(job, primary, "isolate", NULL, err);
	}
	if (r == 0)
		r = call_others(job, step->name, primary, err);
	/* The Primary's return to one Secondary would outdate another that is connected to that. */
	if (r == 0 && job->nnodes > 2)
		r = call_others(job, "separate", primary, err);
	if (r == 0)
		r = disk_call(job, primary, step->name, NULL, err);
	if (r < 0 && job->change.action == DISK_ADD)
		call_or_warn(undo_attach, job, primary, was_uneven);
	if (r == 0 && was_uneven)
		r = drop_uneven_connection(job, primary, err);
	if (r == 0)
		return end_isolation(job, err);
	reconnect_after_failure(job);
	return r;
}

/* A worker does it, so that no replica stays disconnected if the command is killed. */
static int call_isolated(struct disk_job *job, const char *step, struct ferry_error *err)
{
	const int r = detach_run(isolate_and_call, &(struct isolated_step){ job, step }, err);

	if (r < 0)
		return r;
	return forbid_migration(job, false, err);
}

static int attach(void *data, struct ferry_error *err)
{
	const int r = call_isolated(data, "attach", err);

	if (r < 0 || has_drbd9(data))
		return r;
	/* DRBD 8.4 has taken the default resync settings from the peer that had no disk yet. */
	return disk_call_all(data, "adjust", false, NULL, err);
}

static int unplug(void *data, struct ferry_error *err)
{
	return disk_call_all(data, "unplug", false, NULL, err);
}

static int hold_and_detach(void *data, struct detached *self, struct ferry_error *err)
{
	struct disk_job *job = data;
	const bool was_uneven = job->change.uneven;
	const struct disk_node *primary;
	const int r = hold_primary(job, &primary, err);

	if (r < 0)
		return r;
	return detach_everywhere(job, primary, was_uneven, err);
}

/* A worker does it, so that the nodes do not keep different volumes if the command is killed. */
static int detach(void *data, struct ferry_error *err)
{
	return detach_run(hold_and_detach, data, err);
}

static int delete_lvs(void *data, struct ferry_error *err)
{
	return disk_call_all(data, "delete", false, NULL, err);
}

static int pin(void *data, struct ferry_error *err)
{
	const int r = disk_call_all(data, "pin", false, NULL, err);

	if (r < 0)
		return r;
	return disk_call_all(data, "pin-kernel", false, NULL, err);
}

static int extend(void *data, struct ferry_error *err)
{
	return disk_call_all(data, "extend", false, NULL, err);
}

static int move_metadata(void *data, struct ferry_error *err)
{
	return call_isolated(data, "move", err);
}

static int zero(void *data, struct ferry_error *err)
{
	return disk_call_all(data, "zero", false, NULL, err);
}

static int write_size(void *data, struct ferry_error *err)
{
	return disk_call_all(data, "size", false, NULL, err);
}

static int resize(void *data, struct ferry_error *err)
{
	int r = disk_call_all(data, "resize", true, NULL, err);

	if (r == 0 && !has_drbd9(data))
		r = disk_call_all(data, "follow", true, NULL, err);
	if (r < 0)
		return r;
	return disk_call_all(data, "await-size", true, NULL, err);
}

static int extend_gates(void *data, struct ferry_error *err)
{
	return disk_call_all(data, "gates", false, NULL, err);
}

static int announce_size(void *data, struct ferry_error *err)
{
	return disk_call_all(data, "announce", true, NULL, err);
}

static int is_committed(const void *data, struct ferry_error *err)
{
	const struct disk_job *job = data;

	return job->change.committed;
}

static int commit(struct disk_job *job, struct ferry_error *err)
{
	job->change.committed = true;
	return write_journal(job, err);
}

static int has_grown(const void *data, struct ferry_error *err)
{
	const struct disk_job *job = data;

	return disk_get_bytes(job, job->change.volume) >= job->change.bytes;
}

/* This is the point of no return: a new disk gets data, and an old one is no longer the guest's. */
static int change_guest(void *data, struct ferry_error *err)
{
	struct disk_job *job = data;
	g_autofree char *xml = NULL;
	int r = disk_change_edit_xml(&job->change, job->guest->xml, &xml, err);

	if (r == 0)
		r = commit(job, err);
	if (r == 0 && job->change.action == DISK_ADD)
		r = disk_call_all(job, "plug", true, xml, err);
	if (r < 0)
		return r;
	return admin_guest_install(job->guest, xml, !job->pending, err);
}

static const struct job_step add_steps[] = {
	{ "create", "create and zero the logical volumes", .verify = is_committed, .run = create },
	{ "attach", "add the volume to DRBD", .verify = is_committed, .run = attach },
	{ "guest", "add the disk to the guest and its XML", .run = change_guest },
	{ 0 },
};

static const struct job_step grow_steps[] = {
	{ "pin", "hold DRBD at its present size", .verify = has_grown, .run = pin },
	{ "extend", "extend the logical volumes", .verify = has_grown, .run = extend },
	{ "move", "move DRBD's metadata", .verify = has_grown, .run = move_metadata },
	{ "zero", "zero the new space", .verify = has_grown, .run = zero },
	{ "size", "write the size to DRBD's files", .run = write_size },
	{ "resize", "resize the DRBD volume", .run = resize },
	{ "gates", "extend the gates", .run = extend_gates },
	{ "announce", "tell the guest", .run = announce_size },
	{ 0 },
};

static const struct job_step remove_steps[] = {
	{ "unplug", "unplug the disk", .run = unplug },
	{ "guest", "remove it from the XML", .run = change_guest },
	{ "detach", "remove the volume from DRBD", .run = detach },
	{ "delete", "delete the logical volumes", .run = delete_lvs },
	{ 0 },
};

int disk_run(struct disk_job *job, bool dry_run, struct ferry_error *err)
{
	static const struct job_step *const tables[] = { add_steps, grow_steps, remove_steps };
	const struct job engine = { tables[job->change.action], job, .announce = job->announce,
				    .arg = job->arg };
	int r;

	if (dry_run)
		return job_dry_run(&engine, err);
	r = write_journal(job, err);
	if (r == 0)
		r = job_run(&engine, err);
	if (r < 0)
		return r;
	return delete_journal(job, err);
}

/* This works without the peers, because ferry repair needs the true size in the file. */
static int undo_size(struct disk_job *job, struct ferry_error *err)
{
	int r;

	job->change.bytes = disk_get_bytes(job, job->change.volume);
	if (job->change.bytes == 0 || !json_get_bool(job->nodes[0].facts, "primary"))
		return error_fail(err, EROFS,
				  "only a Primary knows the size of %s; see ferry status",
				  job->change.target);
	r = has_drbd9(job) ? disk_call(job, job->nodes, "withdraw-size", NULL, err) : 0;
	if (r < 0)
		return r;
	if (job->change.uneven)
		call_or_warn(disk_call_all, job, "reconnect", false, NULL);
	return write_size(job, err);
}

/* The nodes that answer give up the volume, so that they can connect. Nothing is deleted. */
static int undo_partly(void *data, struct detached *self, struct ferry_error *err)
{
	struct disk_job *job = data;
	int r = forbid_migration(job, true, err);

	if (r == 0)
		r = detach_everywhere(job, job->nodes, true, err);
	if (r < 0)
		return r;
	return error_wrap(err, disk_require_nodes(job, err),
			  "the nodes that answer have given up %s; to finish, run this again when "
			  "all do",
			  job->change.target);
}

static int undo(struct disk_job *job, struct ferry_error *err)
{
	const bool was_uneven = job->change.uneven;
	int r;

	if (job->change.action == DISK_GROW)
		return undo_size(job, err);
	if (disk_can_undo_partly(job) && disk_require_nodes(job, NULL) < 0)
		return detach_run(undo_partly, job, err);
	/* A node that is away may know that the change is committed. */
	r = disk_require_nodes(job, err);
	if (r < 0)
		return r;
	if (job->change.action == DISK_REMOVE)
		return disk_call_all(job, "plug", true, job->guest->xml, err);
	r = detach(job, err);
	if (r == 0)
		r = delete_lvs(job, err);
	if (r == 0 && was_uneven)
		call_or_warn(disk_call_all, job, "connect", false, NULL);
	return r;
}

int disk_abort(struct disk_job *job, const struct disk_request *request, struct ferry_error *err)
{
	int r = disk_load(job, request, err);

	if (r < 0)
		return r;
	if (!job->is_resumed)
		return error_set(err, OCF_ERR_ARGS, ENOENT,
				 "--abort: %s has no unfinished change of a disk", job->guest->id);
	if (job->change.committed || (request->action == DISK_GROW && has_grown(job, NULL)))
		return error_fail(err, EALREADY,
				  "this change of %s can no longer be undone; to finish it, leave "
				  "out --abort",
				  job->change.target);
	r = undo(job, err);
	if (r < 0)
		return r;
	return delete_journal(job, err);
}

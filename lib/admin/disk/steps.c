/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The steps of a change of a disk. Each node's part of them is in ops.c. */
#include <errno.h>

#include "lib/admin/disk/disk_priv.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"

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

static int forbid_migration(struct disk_job *job, struct ferry_error *err)
{
	job->change.uneven = true;
	return write_journal(job, err);
}

static int attach(void *data, struct ferry_error *err)
{
	int r = forbid_migration(data, err);

	for (const char *const *step = ARGV("attach", "attach-primary", "connect"); r == 0 && *step;
	     step++)
		r = disk_call_all(data, *step, false, NULL, err);
	return r;
}

static int unplug(void *data, struct ferry_error *err)
{
	return disk_call_all(data, "unplug", false, NULL, err);
}

/*
 * A node that is alone with the volume cannot be promoted after its next start, so that should be
 * the Primary. With more than two nodes, however, it would lose its quorum.
 */
static int detach(void *data, struct ferry_error *err)
{
	struct disk_job *job = data;
	int r = disk_call_all(job, "tag", true, NULL, err);

	if (r == 0)
		r = forbid_migration(job, err);
	if (r < 0)
		return r;
	return disk_call_all(job, "detach", job->nnodes > 2, NULL, err);
}

static int delete_lvs(void *data, struct ferry_error *err)
{
	return disk_call_all(data, "delete", false, NULL, err);
}

static int pin(void *data, struct ferry_error *err)
{
	return disk_call_all(data, "pin", false, NULL, err);
}

static int extend(void *data, struct ferry_error *err)
{
	return disk_call_all(data, "extend", false, NULL, err);
}

static int move_metadata(void *data, struct ferry_error *err)
{
	const int r = disk_call_all(data, "move", false, NULL, err);

	if (r < 0)
		return r;
	return disk_call_all(data, "connect", false, NULL, err);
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
	const int r = disk_call_all(data, "resize", true, NULL, err);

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
	job->change.bytes = disk_get_bytes(job, job->change.volume);
	if (job->change.bytes == 0 || !json_get_bool(job->nodes[0].facts, "primary"))
		return error_fail(err, EROFS,
				  "only a Primary knows the size of %s; see ferry status",
				  job->change.target);
	return write_size(job, err);
}

static int undo(struct disk_job *job, struct ferry_error *err)
{
	int r;

	if (job->change.action == DISK_GROW)
		return undo_size(job, err);
	/* A node that is away may know that the change is committed. */
	r = disk_require_nodes(job, err);
	if (r < 0)
		return r;
	if (job->change.action == DISK_REMOVE)
		return disk_call_all(job, "plug", true, job->guest->xml, err);
	r = detach(job, err);
	if (r < 0)
		return r;
	return delete_lvs(job, err);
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

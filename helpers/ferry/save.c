/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry save: write a running guest's definition to its file on all nodes. */
#include "helpers/ferry/ferry.h"
#include "lib/admin/definition/definition.h"
#include "lib/admin/job/lock.h"
#include "lib/admin/status/state.h"

int cmd_save(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	g_autoptr(GPtrArray) changed = g_ptr_array_new();
	view_auto struct view view = { 0 };
	state_auto struct guest_state state = { 0 };
	job_lock_auto struct job_lock lock = JOB_LOCK_INIT;
	int r = load_guest(cli, &view, options->guest, 0, err);

	if (r < 0)
		return r;
	state_get(&view, view.guest, &state);
	/* The name is unknown only if no node has answered, and then nothing can be saved. */
	if (!options->force && state.name[0])
		r = job_lock_take(&lock, state.name, JOB_SAVE, false, cli_deadline(cli), err);
	if (r < 0)
		return r;
	r = definition_save(&view, view.guest, options->discard, changed, cli_deadline(cli), err);
	report_ids(cli, "Saved the definition on", "nodes", changed);
	if (r == 0 && changed->len == 0)
		say(cli, "All nodes have the definition of %s already.\n", options->guest);
	return r;
}

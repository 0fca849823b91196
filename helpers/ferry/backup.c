/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry backup, and the internal verb that exports a guest's disks. */
#include "lib/admin/backup/backup.h"

#include <sys/stat.h>

#include "helpers/ferry/ferry.h"
#include "helpers/ferry/progress.h"
#include "lib/admin/backup/export.h"
#include "lib/util/units.h"

static void show_result(const struct cli *cli, const struct backup *backup)
{
	const struct backup_manifest *manifest = &backup->manifest;
	uint64_t bytes = 0;

	array_for_each (file, manifest->files, manifest->nfiles)
		bytes += file->bytes;
	json_add_string(cli_answer(cli), "path", backup->path);
	json_add(cli_answer(cli), "manifest", backup_manifest_to_json(manifest));
	say_line(cli, "%s is %s backup of %s, with %.1f MiB%s.", backup->path,
		 manifest->parent[0] ? "an incremental" : "a full", manifest->domain,
		 (double)bytes / MIB, manifest->frozen ? "; its file systems were frozen" : "");
}

int cmd_backup(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	g_autofree char *directory = realpath(options->path, NULL);
	struct backup_opts opts = { directory,
				    options->scratch,
				    options->incremental,
				    options->verify,
				    .bandwidth_mib = options->bandwidth_mib,
				    .progress = progress_show_bytes };
	g_autoptr(GPtrArray) pruned = g_ptr_array_new_with_free_func(g_free);
	admin_guest_auto struct admin_guest guest = { 0 };
	job_lock_auto struct job_lock lock = JOB_LOCK_INIT;
	struct backup backup = { .path = NULL };
	guint64 keep = 0;
	int r;

	if (!directory || !g_file_test(directory, G_FILE_TEST_IS_DIR))
		return cli_refuse(cli, "path", err,
				  "no such directory on this node; create or mount it");
	if (options->keep &&
	    !g_ascii_string_to_unsigned(options->keep, 10, 1, INT32_MAX, &keep, NULL))
		return cli_refuse(cli, "keep", err, "expected a number of backups, at least 1");
	opts.keep = (unsigned int)keep;
	umask(0077);
	node_keep_connections();
	r = admin_guest_load(&guest, options->guest, cli_deadline(cli), err);
	if (r == 0)
		r = admin_guest_lock(&guest, &lock, JOB_BACKUP, false, err);
	if (r == 0)
		r = backup_run(&guest, &opts, &backup, pruned, err);
	progress_end();
	if (r == 0)
		show_result(cli, &backup);
	if (r == 0 && opts.verify)
		say(cli, "It was read back, and matches the guest's disks.\n");
	report_ids(cli, "Deleted", "deleted", pruned);
	g_free(backup.path);
	return r;
}

int cmd_export(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	return export_serve(err);
}

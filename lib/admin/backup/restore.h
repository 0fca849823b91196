/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ferry restore. A guest that does not exist is first created with blank disks, so that there is
 * only one way of writing them. The caller holds the guest's lock, except for restore_load().
 * Functions return 0 or -errno. See doc/design/backup.md.
 */
#pragma once

#include "lib/admin/backup/export.h"
#include "lib/admin/convert/convert.h"

struct restore {
	/* Set by the caller */
	const struct convert_opts *opts; /* for new volumes, the steps and the progress */

	GPtrArray *chain; /* of struct backup */
	const struct backup *backup; /* the first of them */
	char *xml; /* as in the backup, but with the identity of the guest that gets it */
	struct domxml *def;
	struct admin_guest guest; /* loaded by restore_plan() */
	GPtrArray *plan; /* lines for the administrator */
};

/* Read the backup PATH. If not NULL, the file CONFIG and NAME replace its XML and name. */
int restore_load(struct restore *restore, const char *path, const char *config, const char *name,
		 struct ferry_error *err);
void restore_clear(struct restore *restore);

/* Plan the conversion CONV, which has only its params so far, that creates the guest. */
int restore_plan_new(const struct restore *restore, struct conversion *conv,
		     struct ferry_error *err);

/* Plan the restore over the guest. Returns 1, or 0 if the cluster has no such guest. */
int restore_plan(struct restore *restore, struct ferry_error *err);

/* Carry that out. The caller has verified the chain. */
int restore_run(struct restore *restore, struct ferry_error *err);

/* Let the guest start again. -EUCLEAN if its disks are partly overwritten. */
int restore_abort(struct restore *restore, struct ferry_error *err);

/* After restore_plan(): whether an interrupted restore holds the guest stopped. */
bool restore_is_unfinished(const struct restore *restore);

/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/cluster/history.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/cluster/cluster.h"
#include "lib/util/cleanup.h"
#include "lib/util/ids.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"

#define MOVED_DIR "/run/ferry/moved"
#define PATH_SIZE (sizeof MOVED_DIR + NAME_SIZE + 2)

static const char *const words[] = { [HISTORY_CLEAN] = "clean",
				     [HISTORY_LEAVING] = "leaving",
				     [HISTORY_DUE] = "due",
				     [HISTORY_PROBED] = "probed" };

static bool path_of(const char *instance, char *ret, size_t size)
{
	return instance && name_valid(instance) &&
	       (size_t)snprintf(ret, size, MOVED_DIR "/%s", instance) < size;
}

void history_set(const char *instance, enum history h)
{
	char path[PATH_SIZE];

	if (path_of(instance, path, sizeof path) &&
	    (io_make_dirs(MOVED_DIR, 0700) < 0 ||
	     io_replace_file(path, words[h], strlen(words[h]), 0600) < 0))
		log_warning("%s cannot be written: a cleanup of %s may cost the guest its memory",
			    path, instance);
}

enum history history_get(const char *instance)
{
	ferry_autofree char *text = NULL;
	char path[PATH_SIZE];

	if (!path_of(instance, path, sizeof path) || io_read_file(path, 64, &text, NULL) < 0)
		return HISTORY_CLEAN;
	for (int h = HISTORY_CLEAN; h <= HISTORY_PROBED; h++)
		if (strcmp(text, words[h]) == 0)
			return (enum history)h;
	return HISTORY_DUE; /* earlier releases left the file empty */
}

int history_prune(const char *instance, struct ferry_deadline deadline, struct ferry_error *err)
{
	char path[PATH_SIZE], over[NAME_SIZE + 512];
	const char *const argv[] = { "cibadmin", "--delete-all", "--force", "--xpath", over, NULL };
	struct run_result res;
	bool idle = false;
	int r;

	if (!path_of(instance, path, sizeof path))
		return error_set(err, OCF_ERR_ARGS, EINVAL, "'%s' is no name of a resource",
				 instance);
	r = cluster_is_idle(deadline, &idle, err);
	if (r < 0 || !idle)
		return r;
	/* call-id increases with each action of a node. */
	snprintf(over, sizeof over,
		 "//node_state//lrm_resource[@id='%s']/lrm_rsc_op[(@operation='migrate_to' or "
		 "@operation='migrate_from') and "
		 "../lrm_rsc_op[((@operation='start' or @operation='stop') and @rc-code='0') or "
		 "(@operation='monitor' and @rc-code='7')]"
		 "/@call-id>@call-id or "
		 "(@id=concat(../@id,'_last_failure_0') and @operation='monitor' and "
		 "@rc-code='0')]",
		 instance);
	r = run(argv, NULL, deadline, &res, err);
	if (r < 0)
		return r;
	if (res.status != 0)
		r = error_set(err, OCF_ERR_GENERIC, EIO, "cibadmin --delete-all failed (%d): %s",
			      res.status, res.err);
	run_result_clear(&res);
	if (r < 0)
		return r;
	io_remove_file(path);
	trace_event("migration-history-pruned", "%s", instance);
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Device-mapper operations. libdevmapper, which pulls in libselinux and libudev, is loaded on first
 * use: the monitor of a healthy guest does not need it.
 */
#include "lib/gate/devmapper.h"

#include <errno.h>
#include <glib.h>
#include <libdevmapper.h>
#include <stdarg.h>
#include <string.h>
#include <syslog.h>

#include "lib/util/cleanup.h"
#include "lib/util/dynlib.h"
#include "lib/util/ocf.h"

/* Keep the host's udev rules (LVM, md, multipath, blkid) from scanning a guest's disk. */
#define UDEV_FLAGS \
	(DM_UDEV_DISABLE_SUBSYSTEM_RULES_FLAG | DM_UDEV_DISABLE_DISK_RULES_FLAG | \
	 DM_UDEV_DISABLE_OTHER_RULES_FLAG)

#define FUNCTIONS(X) \
	X(dm_get_next_target) \
	X(dm_log_with_errno_init) \
	X(dm_task_add_target) \
	X(dm_task_create) \
	X(dm_task_destroy) \
	X(dm_task_get_errno) \
	X(dm_task_get_info) \
	X(dm_task_get_names) \
	X(dm_task_get_uuid) \
	X(dm_task_run) \
	X(dm_task_set_cookie) \
	X(dm_task_set_name) \
	X(dm_task_set_uuid) \
	X(dm_task_skip_lockfs) \
	X(dm_task_update_nodes) \
	X(dm_udev_set_sync_support) \
	X(dm_udev_wait)

static struct {
	FUNCTIONS(DYNLIB_MEMBER)
} api;

static const struct dynlib_symbol symbols[] = { FUNCTIONS(DYNLIB_SYMBOL) };

/* Global, because libdevmapper's log callback has no user argument. */
static char last_error[256];

G_GNUC_PRINTF(5, 6)
static void on_log(int level, const char *file, int line, int errnum, const char *fmt, ...)
{
	va_list ap;

	if (LOG_PRI(level) > LOG_ERR)
		return;
	va_start(ap, fmt);
	vsnprintf(last_error, sizeof last_error, fmt, ap);
	va_end(ap);
}

static int task_error(int type, const char *name, int errnum, struct ferry_error *err)
{
	static const char *const verbs[] = {
		[DM_DEVICE_CREATE] = "create", [DM_DEVICE_RELOAD] = "load a table into",
		[DM_DEVICE_REMOVE] = "remove", [DM_DEVICE_SUSPEND] = "suspend",
		[DM_DEVICE_RESUME] = "resume", [DM_DEVICE_CLEAR] = "clear the inactive table of",
		[DM_DEVICE_TABLE] = "query",   [DM_DEVICE_LIST] = "query",
	};
	const char *object = name ? name : "device-mapper";

	if (geteuid() != 0)
		return error_set(err, OCF_ERR_PERM, EPERM,
				 "cannot %s %s: only root may use device-mapper", verbs[type],
				 object);
	if (errnum == 0 && access("/sys/class/misc/device-mapper", F_OK) != 0)
		return error_set(err, OCF_ERR_INSTALLED, ENODEV,
				 "the kernel has no device-mapper: modprobe dm-mod");
	if (errnum == 0)
		errnum = EIO;
	return error_fail(err, errnum, "cannot %s %s: %s", verbs[type], object,
			  last_error[0] ? last_error : strerror(errnum));
}

static void task_cleanup(struct dm_task **task)
{
	if (*task)
		api.dm_task_destroy(*task);
}

static int load_library(struct ferry_error *err)
{
	static bool loaded;
	int r = 0;

	if (!loaded)
		r = dynlib_load(SONAME_DEVMAPPER, "libdevmapper", symbols, G_N_ELEMENTS(symbols),
				err);
	loaded = r == 0;
	return r;
}

/* The caller destroys *TASK even after a failure. */
static int task_create(int type, const char *name, struct dm_task **task, struct ferry_error *err)
{
	int r = load_library(err);

	if (r < 0)
		return r;
	last_error[0] = '\0';
	api.dm_log_with_errno_init(on_log);
	*task = api.dm_task_create(type);
	if (!*task)
		return task_error(type, name, 0, err);
	if (name && !api.dm_task_set_name(*task, name))
		return task_error(type, name, EINVAL, err);
	return 0;
}

/* Returns -ENXIO, with ERR untouched, if there is no such device. */
static int query(int type, const char *name, struct dm_task **task, struct ferry_error *err)
{
	int errnum, r = task_create(type, name, task, err);

	if (r < 0 || api.dm_task_run(*task))
		return r;
	errnum = api.dm_task_get_errno(*task);
	return errnum == ENXIO ? -ENXIO : task_error(type, name, errnum, err);
}

static void read_table(struct dm_task *task, struct devmapper_status *status)
{
	char *target = NULL, *params = NULL;
	uint64_t start = 0, sectors = 0;

	if (api.dm_get_next_target(task, NULL, &start, &sectors, &target, &params))
		status->multiple_targets = true;
	if (!target)
		return;
	status->live.sectors = sectors;
	g_strlcpy(status->live.target, target, sizeof status->live.target);
	g_strlcpy(status->live.params, params ? params : "", sizeof status->live.params);
}

int devmapper_get_status(const char *name, struct devmapper_status *ret_status,
			 struct ferry_error *err)
{
	ferry_cleanup(task_cleanup) struct dm_task *task = NULL;
	/* dlsym() finds the newest version of dm_task_get_info(), whose struct may have grown. */
	struct dm_info info[4];
	const char *uuid;
	int r = query(DM_DEVICE_TABLE, name, &task, err);

	memset(ret_status, 0, sizeof *ret_status);
	if (r < 0)
		return r == -ENXIO ? 0 : r;
	if (!api.dm_task_get_info(task, info))
		return error_fail(err, EIO, "%s: cannot get device-mapper status", name);
	if (!info->exists)
		return 0;

	ret_status->exists = true;
	ret_status->suspended = info->suspended;
	ret_status->inactive_table = info->inactive_table;
	ret_status->open_count = info->open_count;
	ret_status->major = info->major;
	ret_status->minor = info->minor;
	uuid = api.dm_task_get_uuid(task);
	g_strlcpy(ret_status->uuid, uuid ? uuid : "", sizeof ret_status->uuid);
	read_table(task, ret_status);
	return 0;
}

int devmapper_list(char ***ret_names, struct ferry_error *err)
{
	ferry_cleanup(task_cleanup) struct dm_task *task = NULL;
	g_autoptr(GStrvBuilder) names = g_strv_builder_new();
	const struct dm_names *entry;
	int r = query(DM_DEVICE_LIST, NULL, &task, err);

	if (r < 0)
		return r;
	entry = api.dm_task_get_names(task);
	if (!entry)
		return error_fail(err, EIO, "cannot list device-mapper devices");
	while (entry->dev) {
		g_strv_builder_add(names, entry->name);
		if (!entry->next)
			break;
		entry = (const struct dm_names *)((const char *)entry + entry->next);
	}
	*ret_names = g_strv_builder_end(names);
	return 0;
}

static int run_change(int type, const char *name, struct dm_task *task, struct ferry_error *err)
{
	const bool udev_sync =
		type == DM_DEVICE_CREATE || type == DM_DEVICE_RESUME || type == DM_DEVICE_REMOVE;
	uint32_t cookie = 0;
	int ok, errnum;

	if (udev_sync && !api.dm_task_set_cookie(task, &cookie, UDEV_FLAGS))
		return task_error(type, name, EINVAL, err);
	ok = api.dm_task_run(task);
	errnum = api.dm_task_get_errno(task);
	/* Needed after a failure too, to release the cookie's semaphore. */
	if (udev_sync)
		api.dm_udev_wait(cookie);
	api.dm_task_update_nodes();
	return ok ? 0 : task_error(type, name, errnum, err);
}

static int change(int type, const char *name, const char *uuid, const struct devmapper_table *table,
		  struct ferry_error *err)
{
	ferry_cleanup(task_cleanup) struct dm_task *task = NULL;
	const int r = task_create(type, name, &task, err);

	if (r < 0)
		return r;
	if ((uuid && !api.dm_task_set_uuid(task, uuid)) ||
	    (table &&
	     !api.dm_task_add_target(task, 0, table->sectors, table->target, table->params)))
		return task_error(type, name, EINVAL, err);
	return run_change(type, name, task, err);
}

int devmapper_create(const char *name, const char *uuid, const struct devmapper_table *table,
		     struct ferry_error *err)
{
	return change(DM_DEVICE_CREATE, name, uuid, table, err);
}

int devmapper_load(const char *name, const struct devmapper_table *table, struct ferry_error *err)
{
	return change(DM_DEVICE_RELOAD, name, NULL, table, err);
}

int devmapper_clear(const char *name, struct ferry_error *err)
{
	return change(DM_DEVICE_CLEAR, name, NULL, NULL, err);
}

int devmapper_suspend(const char *name, struct ferry_error *err)
{
	return change(DM_DEVICE_SUSPEND, name, NULL, NULL, err);
}

int devmapper_drain(const char *name, struct ferry_error *err)
{
	ferry_cleanup(task_cleanup) struct dm_task *task = NULL;
	const int r = task_create(DM_DEVICE_SUSPEND, name, &task, err);

	if (r < 0)
		return r;
	api.dm_task_skip_lockfs(task);
	return run_change(DM_DEVICE_SUSPEND, name, task, err);
}

int devmapper_resume(const char *name, struct ferry_error *err)
{
	return change(DM_DEVICE_RESUME, name, NULL, NULL, err);
}

int devmapper_swap(const char *name, struct ferry_error *err)
{
	int r = load_library(err);

	if (r < 0)
		return r;
	api.dm_udev_set_sync_support(0);
	r = change(DM_DEVICE_RESUME, name, NULL, NULL, err);
	api.dm_udev_set_sync_support(1);
	return r;
}

int devmapper_remove(const char *name, struct ferry_error *err)
{
	return change(DM_DEVICE_REMOVE, name, NULL, NULL, err);
}

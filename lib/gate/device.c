/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Naming, listing and querying gate devices. */
#include "lib/gate/device.h"

#include <errno.h>
#include <glib.h>
#include <linux/major.h>
#include <stdarg.h>
#include <string.h>

#include "lib/gate/devmapper.h"
#include "lib/gate/empty_loop.h"
#include "lib/util/blockdev.h"
#include "lib/util/cleanup.h"

#define PREFIX "ferry-"
#define UUID_PREFIX "FERRY-"
#define DM_NAME_MAX 127 /* DM_NAME_LEN in linux/dm-ioctl.h, less the NUL */

const struct statefile gate_drain_file = { STATEFILE_LOCK, ".drained", name_valid };

int gate_device_name(const char *resource, int volume, char *ret_name, size_t size)
{
	ferry_autofree char *name = g_strdup_printf(PREFIX "%s-%d", resource, volume);

	if (strlen(name) > DM_NAME_MAX || strlen(name) >= size)
		return -ENAMETOOLONG;
	g_strlcpy(ret_name, name, size);
	return 0;
}

char *gate_device_uuid(const struct gate_device *gate)
{
	return g_strconcat(UUID_PREFIX, gate->name + strlen(PREFIX), NULL);
}

G_GNUC_PRINTF(2, 3)
static enum gate_state foreign(struct gate_info *info, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(info->reason, sizeof info->reason, fmt, ap);
	va_end(ap);
	return GATE_FOREIGN;
}

static bool fails_all_io(const struct devmapper_table *table)
{
	unsigned int major, minor;

	if (strcmp(table->target, "linear") == 0)
		return sscanf(table->params, "%u:%u", &major, &minor) == 2 &&
		       empty_loop_is(major, minor);
	if (strcmp(table->target, "crypt") == 0)
		return sscanf(table->params, GATE_NO_CIPHER " %u:%u", &major, &minor) == 2 &&
		       empty_loop_is(major, minor);
	return strcmp(table->target, "error") == 0;
}

/* Derive the gate's state from STATUS, and fill in the members of INFO that depend on the table. */
static enum gate_state classify(const struct gate_device *gate,
				const struct devmapper_status *status, struct gate_info *info)
{
	ferry_autofree char *uuid = gate_device_uuid(gate);
	const struct devmapper_table *live = &status->live;
	const bool has_table = live->target[0] != '\0';
	unsigned long long offset;

	if (!status->exists)
		return GATE_ABSENT;
	if (strcmp(status->uuid, uuid) != 0)
		return foreign(info, "its device-mapper UUID is \"%.60s\"", status->uuid);
	if (status->multiple_targets)
		return foreign(info, "it has more than one target");

	info->sectors = live->sectors;
	/* An interrupted creation leaves a device without a table, which passes no I/O either. */
	if (!has_table || fails_all_io(live)) {
		if (info->loaded)
			return GATE_CLOSED_LOADED;
		return info->suspended || !has_table ? GATE_CLOSED_SUSPENDED : GATE_CLOSED;
	}

	if (strcmp(live->target, "linear") != 0)
		return foreign(info, "it has a %s target", live->target);
	if (sscanf(live->params, "%u:%u %llu", &info->major, &info->minor, &offset) != 3 ||
	    offset != 0)
		return foreign(info, "its target is linear %s", live->params);
	if (gate->major != 0 && (info->major != gate->major || info->minor != gate->minor))
		return foreign(info, "it maps device %u:%u instead of %u:%u", info->major,
			       info->minor, gate->major, gate->minor);
	if (info->loaded)
		return GATE_OPEN_LOADED;
	return info->suspended ? GATE_OPEN_SUSPENDED : GATE_OPEN;
}

static bool is_drained(const struct gate_device *gate)
{
	const char *name = gate->name + strlen(PREFIX);
	g_autofree char *resource = g_strndup(name, (size_t)(strrchr(name, '-') - name));

	return statefile_exists(&gate_drain_file, resource);
}

static int query(const struct gate_device *gate, struct gate_info *ret_info,
		 struct ferry_error *err)
{
	struct devmapper_status status;
	int r = devmapper_get_status(gate->name, &status, err);

	if (r < 0)
		return r;
	*ret_info = (struct gate_info){
		.open_count = status.open_count,
		.suspended = status.suspended,
		.loaded = status.inactive_table,
		.own_major = status.major,
		.own_minor = status.minor,
	};
	ret_info->state = classify(gate, &status, ret_info);
	if (ret_info->state == GATE_OPEN_SUSPENDED && is_drained(gate))
		ret_info->state = GATE_OPEN;
	return 0;
}

int gate_get_info(const struct gate_device *gate, struct gate_info *ret_info,
		  struct ferry_error *err)
{
	int r = query(gate, ret_info, err);

	/*
	 * A closed gate looks open or foreign if its empty loop device has vanished, because
	 * another process has replaced the table during the query. Likewise, a drain may just have
	 * ended. Ask again in those cases.
	 */
	if (r == 0 && (ret_info->major == LOOP_MAJOR || ret_info->state == GATE_FOREIGN ||
		       ret_info->state == GATE_OPEN_SUSPENDED))
		return query(gate, ret_info, err);
	return r;
}

bool gate_needs_limits(const struct gate_device *gate, const struct gate_info *info)
{
	if (gate->block_size <= 512 || info->state != GATE_CLOSED || info->open_count > 0)
		return false;
	return blockdev_block_size(info->own_major, info->own_minor) < gate->block_size ||
	       blockdev_memory_alignment(info->own_major, info->own_minor) <
		       MIN(gate->alignment, gate->block_size);
}

/* Returns the volume number if NAME is PREFIX followed by one, else -1. */
static int parse_volume(const char *name, const char *prefix)
{
	int volume = -1, end = 0;

	if (!g_str_has_prefix(name, prefix))
		return -1;
	name += strlen(prefix);
	if (!g_ascii_isdigit(*name) || sscanf(name, "%9d%n", &volume, &end) != 1 || name[end])
		return -1;
	return volume;
}

static int compare_volumes(const void *a, const void *b)
{
	return ((const struct gate_device *)a)->volume - ((const struct gate_device *)b)->volume;
}

int gate_list(const char *resource, struct gate_set *ret_gates, struct ferry_error *err)
{
	ferry_autofree char *prefix = g_strconcat(PREFIX, resource, "-", NULL);
	g_auto(GStrv) names = NULL;
	unsigned int count = 0;
	int r = devmapper_list(&names, err);

	if (r < 0)
		return r;
	for (size_t i = 0; names[i]; i++) {
		struct gate_device gate = { .volume = parse_volume(names[i], prefix) };

		if (gate.volume < 0)
			continue;
		if (count == DRBD_MAX_VOLUMES)
			return error_fail(err, EOVERFLOW, "%s has more than %d gate devices",
					  resource, DRBD_MAX_VOLUMES);
		g_strlcpy(gate.name, names[i], sizeof gate.name);
		ret_gates->devices[count++] = gate;
	}
	qsort(ret_gates->devices, count, sizeof ret_gates->devices[0], compare_volumes);
	ret_gates->count = count;
	return 0;
}

int gate_resource_state(const char *resource)
{
	struct gate_set gates = { .count = 0 };
	int result = GATE_OPEN;
	int r = gate_list(resource, &gates, NULL);

	if (r < 0)
		return r;
	if (gates.count == 0)
		return GATE_ABSENT;
	for (unsigned int i = 0; i < gates.count; i++) {
		struct gate_info info;

		r = gate_get_info(&gates.devices[i], &info, NULL);
		if (r < 0)
			result = r;
		else if (info.state != GATE_OPEN)
			return GATE_CLOSED;
	}
	return result;
}

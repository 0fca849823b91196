/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Asks LVM for its filter. Source: lvmconfig(8), lvmdevices(8). */
#include "lib/vm/storage/lvm_scan.h"

#include <errno.h>
#include <glib.h>
#include <string.h>
#include <unistd.h>

#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/vm/domain/domstatus.h"
#include "lib/vm/storage/lvm_filter.h"

#define DEVICES_FILE "/etc/lvm/devices/system.devices"

int lvm_scan_read(struct ferry_deadline deadline, struct lvm_scan *ret_scan,
		  struct ferry_error *err)
{
	g_autofree char *settings = NULL, *filter = NULL;
	const char *begin;
	int r;

	*ret_scan = (struct lvm_scan){ 0 };
	if (access("/usr/sbin/lvmconfig", F_OK) < 0 && access("/sbin/lvmconfig", F_OK) < 0)
		return 0;
	r = RUN(deadline, &settings, err, "lvmconfig", "--typeconfig=full", "devices");
	if (r < 0)
		return r;
	if (strstr(settings, "use_devicesfile=1") && access(DEVICES_FILE, F_OK) == 0)
		return 0;
	begin = strstr(settings, "global_filter=");
	filter = begin ? g_strndup(begin, strcspn(begin, "\n")) : g_strdup("");
	ret_scan->lacks_filter = !lvm_filter_is_complete(filter);
	ret_scan->accepts_all = g_regex_match_simple("\"a.\\.\\*.\"", filter, 0, 0);
	return 0;
}

const char *lvm_scan_hint(const struct lvm_scan *scan)
{
	if (scan->lacks_filter)
		return "run: ferry setup";
	return scan->accepts_all ? "remove its pattern \"a|.*|\"" : NULL;
}

static bool is_on_drbd(const struct domxml *def)
{
	char resource[NAME_SIZE];

	domxml_for_each_disk (disk, def)
		if (domstatus_is_drbd(disk->source))
			return true;
	return domxml_find_gate(def, resource);
}

int lvm_scan_check(const struct domxml *def, struct ferry_deadline deadline,
		   struct ferry_error *warning)
{
	struct lvm_scan scan;
	int r;

	if (!is_on_drbd(def))
		return 0;
	r = lvm_scan_read(deadline, &scan, warning);
	if (r < 0)
		return error_wrap(warning, r, "LVM's filter is unknown");
	if (!lvm_scan_hint(&scan))
		return 0;
	return error_set(warning, OCF_ERR_INSTALLED, EINVAL,
			 "LVM's global_filter accepts the disks of %s, and a volume group that is "
			 "activated on them would block a move; %s",
			 def->name, lvm_scan_hint(&scan));
}

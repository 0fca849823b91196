/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/virt/status.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/proc.h"
#include "lib/virt/virt.h"

int virt_status_read(const char *domain, struct domstatus *ret_status)
{
	char path[sizeof VIRT_STATUS_DIR + NAME_SIZE + 8];
	ferry_autofree char *xml = NULL;
	struct domstatus s;
	size_t len;
	int r;

	snprintf(path, sizeof path, VIRT_STATUS_DIR "/%s.xml", domain);
	r = io_read_file(path, DOMXML_MAX, &xml, &len);
	if (r == 0)
		r = domstatus_parse(xml, len, &s, NULL);
	if (r == 0 && strcmp(s.name, domain) != 0)
		r = -EINVAL;
	if (r == 0)
		*ret_status = s;
	return r;
}

bool virt_status_active(const char *domain, struct domstatus *ret_status)
{
	return virt_status_read(domain, ret_status) == 0 &&
	       proc_is_qemu_of(ret_status->pid, ret_status->name, ret_status->uuid);
}

bool virt_status_next(DIR **dir, struct domstatus *ret_status)
{
	const struct dirent *entry;

	if (!*dir)
		*dir = opendir(VIRT_STATUS_DIR);
	while (*dir && (entry = readdir(*dir))) {
		const char *dot = strrchr(entry->d_name, '.');
		char name[NAME_SIZE];

		if (!dot || strcmp(dot, ".xml") != 0)
			continue;
		snprintf(name, sizeof name, "%.*s", (int)(dot - entry->d_name), entry->d_name);
		if (virt_status_active(name, ret_status))
			return true;
	}
	return false;
}

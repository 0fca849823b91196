/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reading a domain's definition from libvirt. */
#include "lib/vm/guest/definition.h"

#include <errno.h>
#include <glib.h>
#include <string.h>

int definition_check_disks(const char *name, struct ferry_error *err)
{
	struct domstatus status;

	if (!virt_status_active(name, &status))
		return error_fail(err, ESRCH, "%s is not running", name);
	for (unsigned int i = 0; i < status.noff_drbd; i++)
		if (status.gate[0] || status.off_drbd[i].overlay)
			return error_fail(err, EXDEV,
					  "%s writes %s to %s, not to DRBD; merge or detach that "
					  "first",
					  name, status.off_drbd[i].target,
					  status.off_drbd[i].source);
	return 0;
}

int definition_format(const char *xml, char **ret_text, struct ferry_error *err)
{
	g_autofree char *plain = NULL;
	int r = domxml_plain(xml, strlen(xml), &plain, err);

	if (r < 0)
		return r;
	*ret_text = g_strconcat(plain, "\n", NULL);
	return 0;
}

int definition_read(struct virt_dom *dom, char **ret_text, struct ferry_error *err)
{
	g_autofree char *xml = NULL;
	int r = virt_get_definition(dom, &xml, err);

	if (r < 0)
		return r;
	return definition_format(xml, ret_text, err);
}

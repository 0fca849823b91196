/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Selection of the hypervisor driver, and dispatch to it. */
#include "lib/virt/hypervisor.h"

#include <errno.h>
#include <glib.h>
#include <stdio.h>
#include <string.h>

#include "lib/domain/domxml.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/virt/qemu_priv.h"

static const struct hypervisor_driver *const drivers[] = { &qemu_driver };
static const struct hypervisor_driver *driver = &qemu_driver;

bool hypervisor_select(const char *uri)
{
	ferry_autofree char *scheme = g_strndup(uri, strcspn(uri, "+:"));
	const char *path = strstr(uri, ":///");

	/* Session and embedded instances keep their files elsewhere. */
	if (!path || (strcmp(path, ":///system") != 0 && !g_str_has_prefix(path, ":///system?")))
		return false;

	for (size_t i = 0; i < G_N_ELEMENTS(drivers); i++) {
		if (strcmp(scheme, drivers[i]->scheme) == 0) {
			driver = drivers[i];
			return true;
		}
	}
	return false;
}

const struct hypervisor_driver *hypervisor_get(void)
{
	return driver;
}

pid_t virt_find_process(const char *domain, const char *uuid)
{
	return driver->find_process(domain, uuid);
}

int virt_find_process_error(int r, struct ferry_error *err)
{
	return error_set(err, OCF_ERR_GENERIC, -r, "cannot search /proc for QEMU: %s",
			 strerror(-r));
}

char *virt_status_path(const char *domain)
{
	return g_strdup_printf("%s/%s.xml", driver->status_dir, domain);
}

int virt_status_read(const char *domain, struct domstatus *ret_status)
{
	ferry_autofree char *path = virt_status_path(domain);
	ferry_autofree char *xml = NULL;
	struct domstatus status;
	size_t len;
	int r;

	r = io_read_file(path, DOMXML_MAX, &xml, &len);
	if (r < 0)
		return r;
	r = domstatus_parse(xml, len, &status, NULL);
	if (r < 0)
		return r;
	if (strcmp(status.name, domain) != 0)
		return -EINVAL;

	*ret_status = status;
	return 0;
}

bool virt_status_active(const char *domain, struct domstatus *ret_status)
{
	return virt_status_read(domain, ret_status) == 0 && driver->is_alive(ret_status);
}

bool virt_status_next(DIR **dir, struct domstatus *ret_status)
{
	const struct dirent *entry;

	if (!*dir)
		*dir = opendir(driver->status_dir);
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

struct domlog_position virt_log_position(const char *domain)
{
	return driver->log_position(domain);
}

bool virt_log_migrated(const char *domain, const struct domlog_position *since)
{
	return driver->log_migrated(domain, since);
}

char *virt_managed_save_path(const char *domain)
{
	return g_strdup_printf("%s/%s.save", driver->managed_save_dir, domain);
}

int virt_activate_blocks(struct virt_dom *dom, struct ferry_error *err)
{
	return driver->activate_blocks(dom, err);
}

enum virt_state virt_query_hypervisor(struct virt_dom *dom)
{
	return driver->query_state(dom);
}

bool virt_has_never_run(struct virt_dom *dom)
{
	return driver->has_never_run(dom);
}

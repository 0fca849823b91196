/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Selection of the hypervisor driver, and dispatch to it. */
#include "lib/vm/virt/hypervisor.h"

#include <errno.h>
#include <glib.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/vm/domain/domxml.h"
#include "lib/vm/virt/qemu_priv.h"
#include "lib/vm/virt/virt.h"
#include "lib/vm/virt/xen_priv.h"

static const struct hypervisor_driver *const drivers[] = { &qemu_driver, &xen_driver };
static const struct hypervisor_driver *selected;

bool hypervisor_select(const char *uri)
{
	ferry_autofree char *scheme = g_strndup(uri, strcspn(uri, "+:"));
	const char *path = strstr(uri, ":///");

	/* Session and embedded instances keep their files elsewhere. */
	if (!path || (strcmp(path, ":///system") != 0 && !g_str_has_prefix(path, ":///system?")))
		return false;

	for (size_t i = 0; i < G_N_ELEMENTS(drivers); i++) {
		if (strcmp(scheme, drivers[i]->scheme) == 0) {
			selected = drivers[i];
			return true;
		}
	}
	return false;
}

const struct hypervisor_driver *hypervisor_native(void)
{
	return xen_driver.runs_this_host() != 0 ? &xen_driver : &qemu_driver;
}

const struct hypervisor_driver *hypervisor_get(void)
{
	if (!selected)
		selected = hypervisor_native();
	return selected;
}

bool hypervisor_has(enum hypervisor_feature feature)
{
	return hypervisor_get()->features & feature;
}

const struct hypervisor_driver *hypervisor_for_domain(const char *type)
{
	for (size_t i = 0; i < G_N_ELEMENTS(drivers); i++)
		if (g_strv_contains(drivers[i]->domain_types, type))
			return drivers[i];
	return NULL;
}

pid_t virt_find_instance(const char *domain, const char *uuid)
{
	return hypervisor_get()->find_instance(domain, uuid);
}

int virt_find_error(int r, struct ferry_error *err)
{
	return error_errno(err, -r, "%s", hypervisor_get()->search_error);
}

int virt_instance_start(pid_t id, uint64_t *ret_start)
{
	return hypervisor_get()->instance_start(id, ret_start);
}

bool virt_instance_alive(pid_t id, uint64_t start)
{
	return hypervisor_get()->instance_alive(id, start);
}

int virt_instance_wait_gone(pid_t id, uint64_t start, struct ferry_deadline deadline,
			    struct ferry_error *err)
{
	return hypervisor_get()->instance_wait_gone(id, start, deadline, err);
}

int virt_instance_kill(pid_t id, struct ferry_deadline deadline, struct ferry_error *err)
{
	return hypervisor_get()->instance_kill(id, deadline, err);
}

uint64_t virt_instance_memory(pid_t id)
{
	return id > 0 ? hypervisor_get()->instance_memory(id) : 0;
}

int virt_check_memory(const struct domxml *def, struct ferry_error *err)
{
	return hypervisor_get()->check_memory(def, err);
}

int virt_require_memory(const struct domxml *def, const char *what, uint64_t mib, uint64_t limit,
			struct ferry_error *err)
{
	if (mib <= limit >> 20)
		return 0;
	return error_set(err, OCF_ERR_INSTALLED, ENOMEM,
			 "the %s of %s is %" PRIu64
			 " MiB, and this node could give it only %" PRIu64
			 "; check its size and unit",
			 what, def->name, mib, limit >> 20);
}

bool virt_needs_more_memory(const struct domxml *def, const struct domxml *other)
{
	return hypervisor_get()->needs_more_memory(def, other);
}

uint64_t virt_unassigned_memory(void)
{
	return hypervisor_get()->unassigned_memory ? hypervisor_get()->unassigned_memory() : 0;
}

uint64_t virt_shared_memory(void)
{
	return hypervisor_get()->shared_memory ? hypervisor_get()->shared_memory() : 0;
}

enum virt_job virt_current_job(const char *domain, struct virt_dom *dom, enum virt_state state)
{
	return hypervisor_get()->current_job(domain, dom, state);
}

int virt_check_migration(struct virt_dom *dom, struct ferry_error *err)
{
	if (!hypervisor_get()->check_migration)
		return 0;
	return hypervisor_get()->check_migration(dom, err);
}

int virt_undo_suspend(struct virt_dom *dom, struct ferry_error *err)
{
	if (!hypervisor_get()->undo_suspend)
		return 0;
	return hypervisor_get()->undo_suspend(dom, err);
}

char *virt_status_path(const char *domain)
{
	return g_strdup_printf("%s/%s.xml", hypervisor_get()->status_dir, domain);
}

int virt_status_watch(void)
{
	ferry_autoclose int fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);

	/* libvirt writes a new file, and renames it. */
	if (fd < 0 || inotify_add_watch(fd, hypervisor_get()->status_dir, IN_MOVED_TO) < 0)
		return -errno;
	return take_fd(&fd);
}

bool virt_status_changed(int fd, const char *domain)
{
	g_autofree char *name = g_strconcat(domain, ".xml", NULL);
	_Alignas(struct inotify_event) char events[4096];
	bool changed = false;
	ssize_t len;

	while ((len = read(fd, events, sizeof events)) > 0) {
		for (size_t offset = 0; offset < (size_t)len;) {
			const struct inotify_event *event = (const void *)(events + offset);

			/* An event without a name means that others were lost. */
			if (event->len == 0 || strcmp(event->name, name) == 0)
				changed = true;
			offset += sizeof *event + event->len;
		}
	}
	return changed;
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
	return virt_status_read(domain, ret_status) == 0 && hypervisor_get()->is_alive(ret_status);
}

bool virt_status_next(DIR **dir, struct domstatus *ret_status)
{
	const struct dirent *entry;

	if (!*dir)
		*dir = opendir(hypervisor_get()->status_dir);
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
	if (!hypervisor_get()->log_position)
		return (struct domlog_position){ 0 };
	return hypervisor_get()->log_position(domain);
}

bool virt_log_started(const char *domain, const struct domlog_position *since)
{
	return hypervisor_get()->log_started && hypervisor_get()->log_started(domain, since);
}

bool virt_log_migrated(const char *domain, const struct domlog_position *since)
{
	return hypervisor_get()->log_migrated && hypervisor_get()->log_migrated(domain, since);
}

char *virt_managed_save_path(const char *domain)
{
	return g_strdup_printf("%s/%s.save", hypervisor_get()->managed_save_dir, domain);
}

int virt_activate_blocks(struct virt_dom *dom, struct ferry_error *err)
{
	if (!hypervisor_get()->activate_blocks)
		return 0;
	return hypervisor_get()->activate_blocks(dom, err);
}

enum virt_state virt_query_hypervisor(struct virt_dom *dom)
{
	return hypervisor_get()->query_state(dom);
}

bool virt_has_never_run(struct virt_dom *dom)
{
	return hypervisor_get()->has_never_run && hypervisor_get()->has_never_run(dom);
}

int virt_was_sent(struct virt_dom *dom, const struct virt_info *info, struct ferry_error *err)
{
	if (hypervisor_get()->was_sent)
		return hypervisor_get()->was_sent(dom, err);
	/* Xen cannot send a domain that its user has paused. */
	return domstate_from_api(info->raw_state, info->raw_reason) != VIRT_PAUSED_USER;
}

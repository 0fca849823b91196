/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Live migration of a guest whose disks are DRBD devices. Both QEMUs have them open meanwhile, so
 * both nodes must be Primary beforehand. The DRBD resources are found by their minor numbers.
 */
#include <errno.h>
#include <string.h>

#include "lib/drbd/drbd.h"
#include "lib/util/cleanup.h"
#include "lib/vm/domain/domxml.h"
#include "lib/vm/resource/config.h"
#include "lib/vm/storage/storage_priv.h"

/*
 * Watch RESOURCE, so that the migration is cancelled if replication fails. Only the first of a
 * guest's resources is watched, as a sign of the link's health.
 */
static int watch_replication(const struct vm_ctx *vm, struct drbd_watch **watch,
			     const char *resource, struct ferry_error *err)
{
	struct drbd_state state;
	int r = 0;

	if (!*watch)
		r = drbd_watch_open(resource, watch, err);
	if (r < 0)
		return r;
	return drbd_watch_until(*watch, NULL, NULL, vm->opts->deadline, &state, err);
}

static int check_device(const struct vm_ctx *vm, const char *target, struct drbd_watch **watch,
			const char *path, int minor, struct ferry_error *err)
{
	const struct drbd_peer *peer;
	char name[NAME_SIZE];
	struct drbd_state state;
	int r = drbd_resource_of(minor, vm->opts->deadline, name, sizeof name, err);

	if (r == 0)
		r = drbd_get_state(name, vm->opts->deadline, &state, err);
	if (r == 0)
		r = drbd_check_migration(&state, err);
	if (r < 0)
		return error_wrap(err, r, "disk %s of '%s'", path, vm->domain);
	if (vm->opts->dry_run) /* the target is promoted only for a real migration */
		return 0;
	peer = storage_find_peer(&state, target, vm->opts->deadline);
	if (state.role == DRBD_PRIMARY && peer && peer->role == DRBD_PRIMARY)
		return watch_replication(vm, watch, name, err);
	return error_fail(err, EROFS,
			  "DRBD resource '%s', disk %s of '%s', is %s locally and %s on %s; "
			  "migration without a gate needs two Primaries: set "
			  "dual_primary=during_migration, and let Pacemaker move the guest as in "
			  "doc/examples/dual-primary.crm",
			  name, path, vm->domain, drbd_role_name(state.role),
			  peer ? drbd_role_name(peer->role) : "absent", target);
}

int dual_primary_check_migration(struct vm_ctx *vm, const char *target, bool relay,
				 struct drbd_watch **watch, struct ferry_error *err)
{
	ferry_autofree struct domxml *def = NULL;
	ferry_autofree char *xml = NULL;
	int r = storage_check_replicated(vm, NULL, err);

	if (r < 0)
		return r;
	r = vm_config_check_hot_plugged(vm, vm->dom, target, err);
	if (r < 0)
		return r;
	r = virt_get_xml(vm->dom, &xml, err);
	if (r < 0)
		return r;
	r = domxml_new(xml, strlen(xml), &def, err);
	if (r < 0)
		return r;
	domxml_for_each_disk (disk, def) {
		const bool writable_device = !disk->readonly && strcmp(disk->type, "block") == 0;
		const int minor = writable_device ? drbd_minor_of(disk->source) : -1;

		if (minor < 0)
			continue;
		r = check_device(vm, target, watch, disk->source, minor, err);
		if (r < 0)
			return r;
	}
	return 0;
}

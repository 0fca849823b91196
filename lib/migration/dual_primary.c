/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * vm migrate_to without a gate, of a guest whose disks are DRBD's own devices: both QEMUs have them
 * open during the move, so both nodes must be Primary before it begins. The DRBD resources are
 * found by the devices' numbers.
 */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "lib/migration/worker.h"
#include "lib/util/cleanup.h"
#include "lib/cluster/cluster.h"
#include "lib/drbd/drbd.h"
#include "lib/domain/domxml.h"
#include "lib/util/ocf.h"

/* The peer on TARGET; 8.4 does not tell its name. */
static const struct drbd_peer *peer_on(const struct drbd_state *s, const char *target,
				       struct ferry_deadline d)
{
	for (unsigned int i = 0; i < s->npeers; i++)
		if (s->npeers == 1 || cluster_host_is(s->peers[i].name, target, d))
			return &s->peers[i];
	return NULL;
}

/* So that the migration is cancelled if replication fails. One resource stands for the link. */
static int watch_replication(struct mover *m, const char *resource, struct ferry_error *e)
{
	struct drbd_state s;
	int r = m->watch ? 0 : drbd_watch_open(resource, &m->watch, e);

	return r < 0 ? r : drbd_watch_until(m->watch, NULL, NULL, m->v.o->deadline, &s, e);
}

static int check_device(struct mover *m, const char *path, int minor, struct ferry_error *e)
{
	const struct drbd_peer *peer;
	char name[NAME_SIZE], text[160];
	struct drbd_state s;
	int r = drbd_resource_of(minor, m->v.o->deadline, name, sizeof name, e);

	if (r == 0)
		r = drbd_state_now(name, m->v.o->deadline, &s, e);
	if (r < 0) {
		error_context(e, "disk %s of '%s'", path, m->v.domain);
		return r;
	}
	if (!drbd_peers_current(&s, text, sizeof text))
		return error_set(e, OCF_ERR_GENERIC, ENOTCONN,
				 "DRBD resource '%s', disk %s of '%s', is not up to date on its "
				 "peer (%s): wait for the resync or mend the connection",
				 name, path, m->v.domain, text);
	peer = peer_on(&s, m->target, m->v.o->deadline);
	if (s.role == DRBD_PRIMARY && peer && peer->role == DRBD_PRIMARY)
		return watch_replication(m, name, e);
	return error_set(e, OCF_ERR_GENERIC, EROFS,
			 "DRBD resource '%s', disk %s of '%s', is %s here and %s on %s: without a "
			 "gate a guest moves between two Primaries only; set "
			 "dual_primary=during_move for it, and move the guest's place as in "
			 "doc/examples/dual-primary.crm",
			 name, path, m->v.domain, drbd_role_name(s.role),
			 peer ? drbd_role_name(peer->role) : "not", m->target);
}

int move_check_two(struct mover *m, struct ferry_error *e)
{
	ferry_autofree struct domxml *d = NULL;
	ferry_autofree char *xml = NULL;
	struct stat st;
	int r = virt_get_xml(m->v.dom, &xml, e);

	if (r == 0)
		r = domxml_new(xml, strlen(xml), &d, e);
	for (unsigned int i = 0; r == 0 && i < d->ndisks; i++) {
		const struct domxml_disk *disk = &d->disks[i];

		if (!disk->readonly && strcmp(disk->type, "block") == 0 &&
		    stat(disk->source, &st) == 0 && S_ISBLK(st.st_mode) &&
		    major(st.st_rdev) == DRBD_BLOCK_MAJOR)
			r = check_device(m, disk->source, (int)minor(st.st_rdev), e);
	}
	return r;
}

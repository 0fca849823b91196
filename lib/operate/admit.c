/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Refuses virsh migrate and virsh start for the cluster's guests. */
#include "lib/operate/admit.h"

#include <errno.h>
#include <string.h>

#include "lib/cluster/cluster.h"
#include "lib/operate/state.h"
#include "lib/util/ocf.h"

static int refuse_migration(const char *guest, struct ferry_error *err)
{
	return error_set(err, OCF_ERR_PERM, EPERM,
			 "%s is a guest of the cluster, and must not be migrated with libvirt's "
			 "tools; use: ferry migrate %s",
			 guest, guest);
}

int admit_domain(const struct domxml *def, bool incoming, struct ferry_deadline deadline,
		 struct ferry_error *err)
{
	state_auto struct guest_state state = { 0 };
	view_auto struct view view = { 0 };
	const struct managed_guest *guest;
	char resource[NAME_SIZE];
	bool idle = false;

	/* Only Ferry creates a domain in these states. */
	if (def->meta.state == RUN_META_HELD || def->meta.state == RUN_META_RESERVED)
		return 0;
	/* It would arrive behind a closed gate, and without a handoff token. */
	if (incoming && def->meta.state == RUN_META_RUNNING && domxml_find_gate(def, resource))
		return refuse_migration(def->name, err);
	if (cluster_is_idle(deadline, &idle, NULL) < 0 || !idle ||
	    view_load(&view, def->name, VIEW_LIVE | VIEW_NO_REPORTS | VIEW_BY_NAME, deadline,
		      NULL) < 0)
		return 0;

	guest = view.guests->pdata[0];
	state_get(&view, guest, &state);
	if (guest->kind != GUEST_VM || state.unmanaged || state.pending)
		return 0;
	if (incoming)
		return refuse_migration(guest->id, err);
	/*
	 * On its own node, libvirt replaces QEMU to revert to a snapshot. A gate has no snapshots,
	 * so there this is a virsh start, or a virsh restore of memory that may be older than the
	 * disk.
	 */
	if (strcmp(state.node, view.self) == 0 && !guest->gate[0])
		return 0;
	return error_set(err, OCF_ERR_PERM, EPERM,
			 "%s is a guest of the cluster, and must not be started or restored with "
			 "libvirt's "
			 "tools; see ferry status, and use: crm resource start %s",
			 def->name, guest->id);
}

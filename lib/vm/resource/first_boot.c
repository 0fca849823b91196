/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The firmware state for the first boot behind a gate. */
#include "lib/vm/resource/first_boot.h"

#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/gate/firmware.h"
#include "lib/util/bounded.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/statefile.h"
#include "lib/vm/guest/firmware.h"
#include "lib/vm/resource/endpoint.h"
#include "lib/vm/resource/remote_checkpoint.h"
#include "lib/vm/virt/store.h"

/* The administrator creates this file to allow one first boot without a node that is lost. */
static const struct statefile consent = { STATEFILE_RUN, ".first-boot", domain_name_valid };

struct fetch {
	const struct vm_ctx *vm;
	const struct domxml *def;
	const char *node;
};

/*
 * Fail unless the peer's probe has kept a copy of the file with the content BYTES. The file alone
 * cannot be trusted: libvirt follows symbolic links, and QEMU's and swtpm's users own its
 * directory. The probe follows no links.
 */
static int check_kept(const struct fetch *fetch, struct virt_conn *conn, enum firmware_file file,
		      const char *path, GBytes *bytes, struct ferry_error *err)
{
	const struct vm_ctx *vm = fetch->vm;
	g_autofree char *copy_path = firmware_copy_path(fetch->def->name, file, bytes);
	g_autoptr(GBytes) copy = NULL;
	int r = virt_read_file(conn, copy_path, FIRMWARE_FILE_MAX, &copy, err);

	if (r < 0 || (copy && g_bytes_equal(copy, bytes)))
		return r;
	return error_fail(err, EAGAIN,
			  for_shell("no probe has seen %s on %s; run: crm resource refresh %s"),
			  path, fetch->node, vm->opts->instance ? vm->opts->instance : vm->domain);
}

static int fetch_file(const struct fetch *fetch, struct virt_conn *conn, enum firmware_file file,
		      const char *path, struct ferry_error *err)
{
	g_autoptr(GBytes) ours = NULL;
	g_autoptr(GBytes) theirs = NULL;
	int r = path[0] ? virt_read_file(conn, path, FIRMWARE_FILE_MAX, &theirs, err) : 0;

	if (r < 0 || !theirs || g_bytes_get_size(theirs) == 0)
		return r;
	r = firmware_read_file(path, &ours, err);
	if (r < 0 || (ours && g_bytes_equal(ours, theirs)))
		return r;
	if (ours)
		return error_fail(err, ENOTUNIQ,
				  "%s differs between %s and %s; move it aside wherever the guest "
				  "has not last run",
				  path, fetch->vm->opts->node, fetch->node);
	r = check_kept(fetch, conn, file, path, theirs, err);
	if (r < 0)
		return r;
	return firmware_write_file(path, theirs, err);
}

/* For bounded(). */
static int fetch_in_child(void *arg, void *reply, struct ferry_error *err)
{
	const struct fetch *fetch = arg;
	const struct domxml_firmware *files = &fetch->def->firmware;
	virt_autoconn struct virt_conn *conn = NULL;
	struct endpoint endpoint;
	int r = vm_endpoint(fetch->vm->opts, fetch->node, &endpoint, err);

	if (r < 0)
		return r;
	r = vm_endpoint_open(&endpoint, &conn, err);
	if (r < 0)
		return r;
	r = fetch_file(fetch, conn, FIRMWARE_NVRAM, files->nvram, err);
	if (r < 0)
		return r;
	return fetch_file(fetch, conn, FIRMWARE_TPM, files->tpm, err);
}

/* Fetch the files from each DRBD peer. RET_SKIPPED gets a node that cannot be searched. */
static int fetch_from_peers(const struct vm_ctx *vm, const struct domxml *def,
			    char ret_skipped[NAME_SIZE], struct ferry_error *err)
{
	const struct ferry_deadline deadline = vm->opts->deadline;
	struct cluster_membership members;
	int r = cluster_get_membership(deadline, &members, err);

	for (unsigned int i = 0; r == 0 && i < vm->conf.nhosts; i++) {
		char buf[NAME_SIZE];
		const char *node = cluster_node_of_host(&members, vm->conf.hosts[i], deadline, buf);

		if (strcmp(node, vm->opts->node) == 0)
			continue;
		r = -EOPNOTSUPP;
		if (cluster_has_node(&members, node))
			r = bounded("fetching the firmware state", fetch_in_child,
				    &(struct fetch){ vm, def, node }, NULL, 0, deadline, err);
		if (r == -EOPNOTSUPP) {
			g_strlcpy(ret_skipped, node, NAME_SIZE);
			error_clear(err);
			r = 0;
		}
	}
	return r;
}

int vm_fetch_first_firmware(const struct vm_ctx *vm, const struct domxml *def,
			    struct ferry_error *err)
{
	char skipped[NAME_SIZE] = "";
	int r = vm_disk_is_unused(vm, err);

	if (r < 0)
		return error_wrap(err, r, "%s: cannot look for its UEFI or TPM state", vm->domain);
	if (r == 0)
		return 0;
	r = fetch_from_peers(vm, def, skipped, err);
	if (r < 0)
		return error_wrap(err, r, "%s: first boot", vm->domain);
	/* Files on this node prove nothing: the guest may have run on the other one since. */
	if (skipped[0] && !statefile_exists(&consent, vm->domain))
		return error_fail(err, EAGAIN,
				  "%s: cannot ask %s for its UEFI or TPM state; "
				  "see \"The first boot\" in doc/howto/guests.md",
				  vm->domain, skipped);
	statefile_remove(&consent, vm->domain, NULL);
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The sockets of a migration. Unlike ports on the loopback interface, they are closed to other
 * users: one of them gives write access to the guest's disks.
 */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/un.h>

#include "lib/admin/cross/cross_priv.h"
#include "lib/util/io.h"
#include "lib/util/statefile.h"

#define LIBVIRT_RUN "/run/libvirt"
#define QEMU_LIB "/var/lib/libvirt/qemu" /* libvirtd gives it to QEMU's user and group */
#define SHORT_ID 8

static const char *const names[] = { "libvirt", "memory", "disks" };

/* The path of a socket for ssh. Only root may enter its directory, because ssh follows links. */
static char *ssh_path(const struct cross_record *record, const char *name)
{
	return g_strdup_printf(STATEFILE_RUN "/cross/%.*s/%s", SHORT_ID, record->id, name);
}

static char *qemu_dir(const struct cross_record *record)
{
	return g_strdup_printf(LIBVIRT_RUN "/ferry-%.*s", SHORT_ID, record->id);
}

/* libvirt's AppArmor profile of a domain allows sockets of this name, for its own tunnels. */
static char *qemu_path(const struct cross_record *record, enum cross_socket socket)
{
	g_autofree char *dir = qemu_dir(record);
	char *path = g_strdup_printf("%s/%c.tunnelmigrate.dest.%s", dir, names[socket][0],
				     record->conv.domain);

	path[MIN(strlen(path), sizeof(((struct sockaddr_un *)0)->sun_path) - 1)] = '\0';
	return path;
}

char *cross_socket_uri(const struct cross_record *record, enum cross_socket socket)
{
	g_autofree char *path = socket == SOCKET_LIBVIRT ? ssh_path(record, names[socket])
							 : qemu_path(record, socket);
	g_autofree char *escaped = g_uri_escape_string(path, "/", FALSE);

	return g_strconcat(socket == SOCKET_LIBVIRT ? "qemu+unix:///system?socket=" : "unix://",
			   escaped, NULL);
}

int cross_sockets_create(const struct cross_record *record, struct ferry_error *err)
{
	g_autofree char *dir = ssh_path(record, "");

	return file_error(dir, io_make_dirs(dir, 0700), err);
}

char **cross_sockets_list(const struct cross_record *record)
{
	char **paths = g_new0(char *, SOCKETS + 1);

	for (int i = 0; i < SOCKETS; i++)
		paths[i] = ssh_path(record, names[i]);
	return paths;
}

bool cross_sockets_exist(const struct cross_record *record)
{
	g_autofree char *dir = ssh_path(record, "");

	return access(dir, F_OK) == 0;
}

/*
 * Link ssh's path of SOCKET and QEMU's. Returns false with errno set on failure. The source needs a
 * hard link, because AppArmor would check QEMU's access against the target of a symbolic one.
 */
static bool link_socket(const struct cross_record *record, enum cross_socket socket, gid_t group)
{
	g_autofree char *outer = ssh_path(record, names[socket]);
	g_autofree char *inner = qemu_path(record, socket);

	if (!record->is_source)
		return symlink(inner, outer) == 0;
	return chown(outer, 0, group) == 0 && chmod(outer, 0660) == 0 && link(outer, inner) == 0;
}

int cross_sockets_link(const struct cross_record *record, struct ferry_error *err)
{
	const char *daemon = access(LIBVIRT_RUN "/virtqemud-sock", F_OK) == 0
				     ? LIBVIRT_RUN "/virtqemud-sock"
				     : LIBVIRT_RUN "/libvirt-sock";
	g_autofree char *libvirt = ssh_path(record, names[SOCKET_LIBVIRT]);
	g_autofree char *dir = qemu_dir(record);
	struct stat qemu;

	if (stat(QEMU_LIB, &qemu) < 0)
		return file_error(QEMU_LIB, -errno, err);
	if (mkdir(dir, 0700) < 0 || chown(dir, 0, qemu.st_gid) < 0 ||
	    chmod(dir, record->is_source ? 0710 : 0730) < 0 ||
	    !link_socket(record, SOCKET_MEMORY, qemu.st_gid) ||
	    !link_socket(record, SOCKET_DISKS, qemu.st_gid) ||
	    (!record->is_source && symlink(daemon, libvirt) < 0))
		return file_error(dir, -errno, err);
	return 0;
}

void cross_sockets_delete(const struct cross_record *record)
{
	g_autofree char *outer = ssh_path(record, ""), *inner = qemu_dir(record);

	if (!record->id[0])
		return;
	io_remove_tree(outer);
	io_remove_tree(inner);
}

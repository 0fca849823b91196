/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An export gives the node of ferry backup or restore a guest's disks, by NBD on a UNIX socket. Its
 * server runs on the guest's home, and lasts as long as a session (lib/admin/remote/session.h).
 * Functions return 0 or -errno.
 *
 * The request has "name", "resource", "nonce", any directory "scratch", and "xml". With "restore",
 * the export is writable; that array has the "target", "bytes" and "sparse" of each disk that will
 * be written, and "firmware" is the state to install. The answer has "xml", "frozen",
 * "firmware", and "disks" with "target" and "bytes". The client's second message says whether it
 * is "complete". The server answers that only if the export has been valid throughout.
 */
#pragma once

#include "lib/admin/backup/store.h"
#include "lib/admin/definition/guest.h"
#include "lib/admin/remote/session.h"

#define EXPORT_VERB "export"

/* client.c */

struct nbd_export {
	struct session *session;
	char *socket;
	struct json_object *answer;
	backup_progress_fn progress; /* set by the caller */
	struct ferry_deadline deadline;
};

/*
 * Begin the export of GUEST. REQUEST is released, and needs only "xml" and what is optional.
 * -EUCLEAN if the guest is partly restored. The caller closes CLIENT in any case.
 */
int export_open(struct nbd_export *client, const struct admin_guest *guest,
		struct json_object *request, struct ferry_error *err);

/* The name of TARGET for qemu-img, in the format raw. The caller frees it. */
char *export_uri(const struct nbd_export *client, const char *target);

/* Run ARGV, a qemu-img that may have -p, for DISK. It is killed if the export fails. */
int export_run(struct nbd_export *client, const char *const argv[], const struct backup_disk *disk,
	       struct ferry_error *err);

/* Tell the server that the work is complete. After a restore, that makes the guest bootable. */
int export_finish(struct nbd_export *client, struct ferry_error *err);

void export_close(struct nbd_export *client);
#define export_auto ferry_cleanup(export_close)

/* The path of the socket at both ends, which the caller frees. */
char *export_socket(const char *nonce);

/* Write or read the member "firmware" of MESSAGE. The caller clears *RET_STATE. */
int export_add_firmware(struct json_object *message, const struct firmware_state *state,
			struct ferry_error *err);
int export_read_firmware(struct json_object *message, struct firmware_state *ret_state,
			 struct ferry_error *err);

/* server.c */

/* Serve one export on the standard input and output. */
int export_serve(struct ferry_error *err);

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The end of an export that runs qemu-img. */
#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>

#include "lib/admin/backup/export.h"
#include "lib/util/io.h"
#include "lib/util/run.h"
#include "lib/util/secret.h"
#include "lib/util/statefile.h"

#define CLEANUP_MS 30000
#define EXPLAIN_MS 1000
/* The state travels as a slot of the replica, which is compressed, but for no particular guest. */
#define NO_UUID "00000000-0000-0000-0000-000000000000"

char *export_socket(const char *nonce)
{
	io_make_dirs(STATEFILE_RUN, 0700);
	return g_strdup_printf(STATEFILE_RUN "/export.%s", nonce);
}

int export_add_firmware(struct json_object *message, const struct firmware_state *state,
			struct ferry_error *err)
{
	g_autofree unsigned char *slot = g_malloc0(FIRMWARE_SLOT);
	struct firmware_state first = *state;
	g_autofree char *text = NULL;
	int len;

	if (!state->files[FIRMWARE_NVRAM] && !state->files[FIRMWARE_TPM])
		return 0;
	first.seq = 2; /* which belongs in the first slot */
	len = firmware_encode(&first, NO_UUID, slot, err);
	if (len < 0)
		return len;
	text = g_base64_encode(slot, (size_t)len);
	json_add_string(message, "firmware", text);
	return 0;
}

int export_read_firmware(struct json_object *message, struct firmware_state *ret_state,
			 struct ferry_error *err)
{
	size_t len = 0;
	g_autofree unsigned char *slot =
		g_base64_decode(json_get_string(message, "firmware"), &len);
	g_autofree unsigned char *slots = g_malloc0(FIRMWARE_SLOTS);

	memcpy(slots, slot, MIN(len, FIRMWARE_SLOT));
	*ret_state = firmware_decode(slots, NO_UUID);
	if (len > 0 && !ret_state->files[FIRMWARE_NVRAM] && !ret_state->files[FIRMWARE_TPM])
		return error_fail(err, EPROTO, "invalid firmware state");
	return 0;
}

/* Send MESSAGE, and wait for the answer. */
static int ask(struct nbd_export *client, struct json_object *message,
	       struct json_object **ret_answer, struct ferry_error *err)
{
	int r;

	session_send(client->session, message);
	r = session_receive(client->session, -1, client->deadline, ret_answer, err);
	if (r == 0)
		return error_fail(err, ETIMEDOUT, "the time is up; see --timeout");
	return MIN(r, 0);
}

int export_open(struct nbd_export *client, const struct admin_guest *guest,
		struct json_object *request, struct ferry_error *err)
{
	json_auto struct json_object *message = request;
	char nonce[NONCE_SIZE];
	int r = nonce_generate(nonce, err);

	if (r < 0)
		return r;
	client->socket = export_socket(nonce);
	client->deadline = guest->deadline;
	r = session_open(node_if_remote(guest->home, guest->view.self), EXPORT_VERB,
			 ARGV(client->socket), &client->session, err);
	if (r < 0)
		return r;
	json_add_string(message, "nonce", nonce);
	json_add_string(message, "name", guest->def->name);
	json_add_string(message, "resource", guest->resource);
	return ask(client, take_ptr(message), &client->answer, err);
}

char *export_uri(const struct nbd_export *client, const char *target)
{
	return g_strdup_printf("nbd+unix:///%s?socket=%s", target, client->socket);
}

/* Until qemu-img closes OUT, show its progress, which has the form "(12.34/100%)". */
static int follow(struct nbd_export *client, int out, const struct backup_disk *disk,
		  struct ferry_error *err)
{
	for (;;) {
		json_auto struct json_object *message = NULL;
		const int r =
			session_receive(client->session, out, client->deadline, &message, err);
		char text[1024] = "";

		if (r != 0)
			return r < 0 ? r : error_fail(err, EPROTO, "unexpected message");
		if (deadline_passed(client->deadline))
			return error_fail(err, ETIMEDOUT, "the time is up; see --timeout");
		if (read(out, text, sizeof text - 1) <= 0)
			return 0;
		if (strrchr(text, '('))
			client->progress(NULL, disk->target,
					 disk->bytes / 100 *
						 strtoul(strrchr(text, '(') + 1, NULL, 10),
					 disk->bytes);
	}
}

int export_run(struct nbd_export *client, const char *const argv[], const struct backup_disk *disk,
	       struct ferry_error *err)
{
	ferry_autoclose int log_fd = memfd_create("stderr", MFD_CLOEXEC), out = -1;
	json_auto struct json_object *message = NULL;
	struct run_process *process;
	char text[400] = "";
	int fds[2], status, r;

	if (log_fd < 0 || pipe2(fds, O_CLOEXEC) < 0)
		return error_errno(err, errno, "cannot run qemu-img");
	out = fds[0];
	r = run_process_start(argv, (int[]){ -1, fds[1], log_fd }, &process, err);
	close(fds[1]);
	if (r < 0)
		return r;
	r = follow(client, out, disk, err);
	status = run_process_end(process, r < 0 ? deadline_in(0) : client->deadline);
	io_pread_upto(log_fd, text, sizeof text - 1, 0);
	/* qemu-img exits with 0 even if it cannot write an image's tables when it closes that. */
	if (r < 0 || (status == 0 && !strstr(text, "Failed to")))
		return r;
	/* If the export has ended, its server knows why. */
	r = session_receive(client->session, -1, deadline_in(EXPLAIN_MS), &message, err);
	if (r < 0)
		return r;
	text[strcspn(text, "\n")] = '\0';
	return error_fail(err, EIO, "disk %s: qemu-img %s has failed (%d)%s%s", disk->target,
			  argv[1], status, text[0] ? ": " : "", text);
}

static int end(struct nbd_export *client, bool complete, struct ferry_error *err)
{
	struct json_object *message = json_object_new_object();
	json_auto struct json_object *answer = NULL;
	int r;

	json_add_bool(message, "complete", complete);
	r = ask(client, message, &answer, err);
	session_close(&client->session);
	return r;
}

int export_finish(struct nbd_export *client, struct ferry_error *err)
{
	return end(client, true, err);
}

void export_close(struct nbd_export *client)
{
	client->deadline = deadline_in(CLEANUP_MS);
	if (client->session)
		end(client, false, NULL);
	if (client->socket)
		unlink(client->socket);
	g_clear_pointer(&client->socket, g_free);
	g_clear_pointer(&client->answer, json_object_put);
}

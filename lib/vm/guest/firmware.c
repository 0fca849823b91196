/* SPDX-License-Identifier: GPL-2.0-or-later */
/* libvirt's files of UEFI variables and TPM state, and the process that replicates them. */
#include "lib/vm/guest/firmware.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/signalfd.h>
#include <sys/stat.h>

#include "lib/gate/firmware.h"
#include "lib/util/cleanup.h"
#include "lib/util/detach.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/proc.h"
#include "lib/util/run.h"
#include "lib/util/statefile.h"
#include "lib/vm/virt/hypervisor.h"

#define RESUME_POLL_MS 200

static const struct statefile copies[FIRMWARE_FILES] = {
	[FIRMWARE_NVRAM] = { STATEFILE_LIB "/firmware", ".nvram", NULL },
	[FIRMWARE_TPM] = { STATEFILE_LIB "/firmware", ".tpm", NULL },
};

static const char *path_of(const struct domxml_firmware *files, enum firmware_file file)
{
	return file == FIRMWARE_NVRAM ? files->nvram : files->tpm;
}

static bool has_files(const struct domxml_firmware *files)
{
	return files->nvram[0] || files->tpm[0];
}

static struct firmware_source get_source(const char *uuid, const struct domxml_firmware *files)
{
	return (struct firmware_source){
		uuid,
		{ [FIRMWARE_NVRAM] = files->nvram, [FIRMWARE_TPM] = files->tpm }
	};
}

int firmware_save(const char *resource, const char *uuid, const struct domxml_firmware *files,
		  struct ferry_error *err)
{
	const struct firmware_source source = get_source(uuid, files);

	if (!has_files(files))
		return 0;
	return gate_firmware_save(resource, &source, err);
}

/* Read the replica from DRBD, leaving out any file that the domain no longer has. */
static int read_replica(const char *resource, const char *uuid, const struct domxml_firmware *files,
			struct firmware_state *state, struct ferry_error *err)
{
	int r = 0;

	if (has_files(files))
		r = gate_firmware_read(resource, uuid, state, err);
	for (int i = 0; i < FIRMWARE_FILES; i++)
		if (!path_of(files, i)[0])
			g_clear_pointer(&state->files[i], g_bytes_unref);
	return r;
}

int firmware_has_replica(const char *resource, const char *uuid,
			 const struct domxml_firmware *files, struct ferry_error *err)
{
	ferry_cleanup(firmware_state_clear) struct firmware_state replica = { 0 };
	int r = read_replica(resource, uuid, files, &replica, err);

	if (r < 0)
		return r;
	return replica.files[FIRMWARE_NVRAM] || replica.files[FIRMWARE_TPM];
}

/* NULL if the file is missing, empty or unreadable. */
static GBytes *read_local(const char *path)
{
	GBytes *bytes;

	call_or_warn(firmware_read_file, path, &bytes);
	return bytes;
}

/* A copy is named after its content, so none replaces another. */
static char *get_copy_key(const char *guest, GBytes *bytes)
{
	g_autofree char *digest = g_compute_checksum_for_bytes(G_CHECKSUM_SHA256, bytes);

	return g_strdup_printf("%s.%.16s", guest, digest);
}

char *firmware_copy_path(const char *guest, enum firmware_file file, GBytes *bytes)
{
	g_autofree char *key = get_copy_key(guest, bytes);

	return g_strconcat(copies[file].dir, "/", key, copies[file].suffix, NULL);
}

int firmware_keep_copy(const char *guest, enum firmware_file file, const char *path, GBytes *unless)
{
	g_autoptr(GBytes) bytes = read_local(path);
	struct ferry_error err = FERRY_ERROR_INIT;
	g_autofree char *key = NULL;
	int r;

	if (!bytes || (unless && g_bytes_equal(bytes, unless)))
		return 0;
	key = get_copy_key(guest, bytes);
	if (statefile_exists(&copies[file], key))
		return 0;
	r = statefile_write_len(&copies[file], key, g_bytes_get_data(bytes, NULL),
				g_bytes_get_size(bytes), &err);
	if (r < 0)
		log_warning("cannot keep a copy of %s: %s", path, err.text);
	else
		log_info("kept a copy of %s in %s", path, copies[file].dir);
	return r;
}

void firmware_drop_copy(const char *guest, enum firmware_file file, const char *path)
{
	g_autoptr(GBytes) bytes = read_local(path);
	g_autofree char *key = bytes ? get_copy_key(guest, bytes) : NULL;

	if (key)
		statefile_remove(&copies[file], key, NULL);
}

/*
 * The file is written in place, to keep its owner and security label. The next start notices an
 * interrupted write.
 */
int firmware_write_file(const char *path, GBytes *bytes, struct ferry_error *err)
{
	g_autofree char *dir = g_path_get_dirname(path);
	const size_t len = g_bytes_get_size(bytes);
	ferry_autoclose int fd = -1;
	int r;

	io_make_dirs(dir, 0711);
	fd = firmware_file_open(path, O_WRONLY | O_CREAT);
	r = fd < 0 ? fd : io_pwrite_all(fd, g_bytes_get_data(bytes, NULL), len, 0);
	if (r == 0 && (ftruncate(fd, (off_t)len) < 0 || fsync(fd) < 0))
		r = -errno;
	if (r < 0)
		return error_errno(err, -r, "cannot write %s", path);
	trace_event("firmware-installed", "%s", path);
	return 0;
}

int firmware_install(const char *resource, const char *uuid, const struct domxml_firmware *files,
		     struct ferry_error *err)
{
	ferry_cleanup(firmware_state_clear) struct firmware_state replica = { 0 };
	int r = read_replica(resource, uuid, files, &replica, err);

	for (int i = 0; r == 0 && i < FIRMWARE_FILES; i++) {
		const char *path = path_of(files, i);

		if (!replica.files[i])
			continue;
		/* The local file is newer if the guest has run without a replicator. */
		if (firmware_keep_copy(uuid, i, path, replica.files[i]) < 0)
			r = io_set_aside(path);
		if (r < 0)
			return error_errno(err, -r, "cannot rename %s", path);
		r = firmware_write_file(path, replica.files[i], err);
	}
	return r;
}

static bool needs_replicator(const char *resource, const char *domain, struct domstatus *ret_status)
{
	return virt_status_active(domain, ret_status) && has_files(&ret_status->firmware) &&
	       (ret_status->state == VIRT_RUNNING || ret_status->meta.user_paused) &&
	       ret_status->meta.state == RUN_META_RUNNING &&
	       strcmp(ret_status->gate, resource) == 0;
}

static void set_pending(const char *resource, const struct domstatus *status)
{
	const struct firmware_source source = get_source(status->uuid, &status->firmware);
	struct ferry_error err = FERRY_ERROR_INIT;

	if (gate_firmware_set_pending(resource, &source, &err) < 0)
		log_warning("%s: a stop cannot stand in for its firmware replicator: %s",
			    status->name, err.text);
}

int firmware_start_replicator(const char *resource, const char *domain,
			      struct ferry_deadline deadline, struct ferry_error *err)
{
	struct domstatus status;
	int r;

	if (gate_replicator_is_running(resource) || !needs_replicator(resource, domain, &status))
		return 0;
	if (status.state == VIRT_RUNNING)
		set_pending(resource, &status);
	r = RUN(deadline, NULL, err, (FERRY_SBINDIR "/ferry-gate"), "replicate", "--drbd-resource",
		resource, "--domain", domain);
	return error_wrap(err, r, "%s: UEFI variables or TPM state are not replicated", domain);
}

enum { FD_CHANGES, FD_QEMU, FD_SIGNAL, FDS };

struct replicator {
	const char *resource;
	struct domstatus status;
	int (*redirect)(struct ferry_error *err);
	struct pollfd fds[FDS];
	int nvram; /* the file that QEMU has open, or negative */
};

/* The descriptors last until the process exits. */
static int open_events(struct replicator *rep, struct ferry_error *err)
{
	const struct domxml_firmware *files = &rep->status.firmware;
	g_autofree char *tpm_dir = g_path_get_dirname(files->tpm);
	const int changes = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
	sigset_t term;

	sigemptyset(&term);
	sigaddset(&term, SIGTERM);
	sigprocmask(SIG_BLOCK, &term, NULL);
	rep->fds[FD_CHANGES] = (struct pollfd){ changes, POLLIN, 0 };
	rep->fds[FD_QEMU] = (struct pollfd){ proc_open(rep->status.pid), POLLIN, 0 };
	rep->fds[FD_SIGNAL] = (struct pollfd){ signalfd(-1, &term, SFD_CLOEXEC), POLLIN, 0 };
	rep->nvram = firmware_file_open(files->nvram, O_RDONLY);
	/* swtpm replaces its file by renaming, so watch the directory. */
	if (changes < 0 || rep->fds[FD_QEMU].fd < 0 || rep->fds[FD_SIGNAL].fd < 0 ||
	    (files->nvram[0] &&
	     inotify_add_watch(changes, files->nvram, IN_MODIFY | IN_ATTRIB) < 0) ||
	    (files->tpm[0] && inotify_add_watch(changes, tpm_dir, IN_MODIFY | IN_MOVED_TO) < 0))
		return error_errno(err, errno, "cannot watch the firmware files");
	return 0;
}

/* Wait for a change and let it settle. Returns false if QEMU has exited or SIGTERM has arrived. */
static bool await_change(struct replicator *rep)
{
	char events[4096];

	poll(rep->fds, FDS, -1);
	if (poll(rep->fds + FD_QEMU, FDS - FD_QEMU, FIRMWARE_SETTLE_MS) > 0)
		return false;
	while (read(rep->fds[FD_CHANGES].fd, events, sizeof events) > 0)
		;
	return true;
}

/*
 * Wait until the guest runs; false if QEMU exits or SIGTERM arrives first. After a migration or a
 * restore, QEMU writes the UEFI variables to their file only when the guest resumes, and the user
 * may keep it paused.
 */
static bool await_resume(struct replicator *rep)
{
	struct domstatus status;
	bool is_ending;

	do {
		is_ending = poll(rep->fds + FD_QEMU, FDS - FD_QEMU, RESUME_POLL_MS) > 0;
		if (virt_status_active(rep->status.name, &status) &&
		    status.pid == rep->status.pid && status.state == VIRT_RUNNING)
			return true;
	} while (!is_ending);
	return false;
}

/*
 * If the NVRAM file has been deleted, recreate it from our open descriptor. After "virsh undefine
 * --nvram", QEMU goes on writing to the deleted file.
 */
static int rescue_nvram(const struct replicator *rep, struct ferry_error *err)
{
	const char *path = rep->status.firmware.nvram;
	g_autoptr(GBytes) bytes = NULL;
	struct stat st;
	char *data;
	size_t len;
	int r;

	if (fstat(rep->nvram, &st) < 0 || st.st_nlink > 0)
		return 0;
	lseek(rep->nvram, 0, SEEK_SET);
	r = io_read_fd(rep->nvram, FIRMWARE_FILE_MAX, &data, &len);
	if (r < 0)
		return error_errno(err, -r, "cannot read the deleted %s", path);
	bytes = g_bytes_new_take(data, len);
	return firmware_write_file(path, bytes, err);
}

static int replicator_main(void *arg, struct detached *self, struct ferry_error *err)
{
	struct replicator *rep = arg;
	const struct domstatus *status = &rep->status;
	ferry_autoclose int lock = -1;
	int r;

	proc_set_urgent(false); /* inherited from a takeover */
	r = rep->redirect(err);
	if (r < 0)
		return r;
	r = open_events(rep, err);
	if (r < 0)
		return r;
	lock = gate_replicator_lock(rep->resource, err);
	if (lock < 0)
		return lock == -EBUSY ? 0 : lock;
	if (status->state != VIRT_RUNNING) {
		detach_succeed(self);
		if (!await_resume(rep))
			return 0;
		deadline_sleep(deadline_never(), FIRMWARE_SETTLE_MS); /* QEMU writes the file now */
		set_pending(rep->resource, status);
	}
	r = firmware_save(rep->resource, status->uuid, &status->firmware, err);
	if (r < 0)
		return r;
	if (status->state == VIRT_RUNNING)
		detach_succeed(self);
	trace_event("firmware-watched", "%s", status->name);

	for (bool more = true; more && r == 0;) {
		more = await_change(rep);
		r = rescue_nvram(rep, err);
		if (r == 0)
			r = firmware_save(rep->resource, status->uuid, &status->firmware, err);
	}
	/* The gate's monitor restarts the replicator, and reports the error if it persists. */
	if (r < 0)
		log_warning("%s: %s", status->name, err->text);
	else
		gate_firmware_clear_pending(rep->resource);
	return r;
}

int firmware_fork_replicator(const char *resource, const char *domain,
			     int (*redirect)(struct ferry_error *err), struct ferry_error *err)
{
	struct replicator rep = { .resource = resource, .redirect = redirect };

	if (!needs_replicator(resource, domain, &rep.status))
		return 0;
	return detach_run(replicator_main, &rep, err);
}

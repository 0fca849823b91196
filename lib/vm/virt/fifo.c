/* SPDX-License-Identifier: GPL-2.0-or-later */
/* FIFOs for libvirt's save and restore calls. */
#include "lib/vm/virt/fifo.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"

#define FIFO_DIR "/run/ferry/memory"
#define PIPE_SIZE (16 * 1024 * 1024)
#define PIPE_SIZE_FALLBACK (1024 * 1024) /* the limit without CAP_SYS_RESOURCE */
#define BATCH_DELAY_NS 1000000
#define GUARD_STORE_TIMEOUT_S 30
#define GUARD_HEADER_TIMEOUT_S 5
#define GUARD_ATTEMPTS 50 /* libvirt may not have reached its open() yet */
#define GUARD_INTERVAL_NS 100000000

/*
 * Atomically replace the FIFO with a directory, so that later opens for writing fail instead of
 * creating a file. A process already blocked in open() is woken, and fails for lack of a peer. Must
 * not allocate or log: the guard calls this after fork().
 */
static int replace_with_directory(const char *path, char *renamed, size_t size)
{
	int fd;

	if ((size_t)snprintf(renamed, size, "%s.d", path) >= size)
		return -ENAMETOOLONG;
	if ((mkdir(renamed, 0700) < 0 && errno != EEXIST) ||
	    renameat2(AT_FDCWD, renamed, AT_FDCWD, path, RENAME_EXCHANGE) < 0)
		return -errno;
	fd = open(renamed, O_RDWR | O_NONBLOCK | O_CLOEXEC | O_NOFOLLOW);
	if (fd >= 0)
		close(fd);
	return 0;
}

/*
 * Clean up after killed processes; names are PID.SERIAL. Remove directories only, because a regular
 * file would hold a guest's memory.
 */
static void remove_stale_directories(void)
{
	ferry_autoclosedir DIR *dir = opendir(FIFO_DIR);
	struct dirent *entry;

	while (dir && (entry = readdir(dir))) {
		long pid = strtol(entry->d_name, NULL, 10);

		if (pid <= 0 || kill((pid_t)pid, 0) == 0 || errno != ESRCH)
			continue;
		unlinkat(dirfd(dir), entry->d_name, AT_REMOVEDIR);
	}
}

/*
 * Called in the guard after its parent has died. If the image is stored, drain the latch, so that
 * libvirt completes the save and destroys the domain.
 */
static void release_if_stored(const struct virt_fifo *fifo, int latch_fd)
{
	char discard[4096];

	alarm(GUARD_STORE_TIMEOUT_S); /* a store that hangs must not block libvirt for ever */
	if (fifo->is_stored(fifo->arg)) {
		while (read(latch_fd, discard, sizeof discard) > 0)
			;
		sleep(GUARD_HEADER_TIMEOUT_S); /* libvirt's last write needs a reader */
	}
	close(latch_fd);
}

/*
 * The guard closes everything but the pipe and the latch, if any: it must not hold its parent's
 * locks, or delay EOF on its parent's output.
 */
static void __attribute__((noreturn)) guard_main(const struct virt_fifo *fifo, int pipe_fd,
						 int latch_fd)
{
	const struct timespec interval = { 0, GUARD_INTERVAL_NS };
	char renamed[160], c;
	ssize_t n;

	setsid();
	if (dup2(pipe_fd, 0) < 0 || dup2(latch_fd < 0 ? 0 : latch_fd, 1) < 0 ||
	    close_range(2, ~0U, 0) < 0)
		_exit(1);
	n = TEMP_FAILURE_RETRY(read(0, &c, 1));
	/* End of file means that the parent has died without dismissing the guard. */
	if (n == 0 && latch_fd >= 0)
		release_if_stored(fifo, 1);
	if (n == 0 && replace_with_directory(fifo->path, renamed, sizeof renamed) == 0) {
		for (int i = 0; i < GUARD_ATTEMPTS; i++) {
			int fd = open(renamed, O_RDWR | O_NONBLOCK | O_CLOEXEC | O_NOFOLLOW);

			if (fd >= 0)
				close(fd);
			nanosleep(&interval, NULL);
		}
		unlink(renamed);
	}
	_exit(0);
}

static int guard_start(struct virt_fifo *fifo, int latch_fd, struct ferry_error *err)
{
	int fds[2];

	if (pipe2(fds, O_CLOEXEC) < 0)
		return error_errno(err, errno, "pipe");
	fifo->guard = fork();
	if (fifo->guard == 0)
		guard_main(fifo, fds[0], latch_fd);
	close(fds[0]);
	fifo->guard_fd = fds[1];
	if (fifo->guard < 0)
		return error_errno(err, errno, "fork");
	return 0;
}

static void guard_stop(struct virt_fifo *fifo)
{
	if (fifo->guard_fd < 0)
		return;
	io_write_all(fifo->guard_fd, "", 1);
	cleanup_close(&fifo->guard_fd);
	while (fifo->guard > 0 && waitpid(fifo->guard, NULL, 0) < 0 && errno == EINTR)
		;
}

int fifo_create(char ret_path[FIFO_PATH_SIZE], struct ferry_error *err)
{
	static unsigned int serial;

	snprintf(ret_path, FIFO_PATH_SIZE, FIFO_DIR "/%d.%u", (int)getpid(), serial++);
	rmdir(ret_path); /* left by an earlier process with this pid */
	if (mkfifo(ret_path, 0600) < 0)
		return error_errno(err, errno, "cannot create %s", ret_path);
	return 0;
}

int fifo_init(struct virt_fifo *fifo, struct ferry_deadline deadline, struct ferry_error *err)
{
	int r = io_make_dirs(FIFO_DIR, 0700);

	fifo->done_fd = fifo->guard_fd = -1;
	fifo->path[0] = '\0';
	fifo->deadline = deadline;
	if (r < 0)
		return file_error(FIFO_DIR, r, err);
	remove_stale_directories();
	fifo->done_fd = eventfd(0, EFD_CLOEXEC);
	if (fifo->done_fd < 0)
		return error_errno(err, errno, "eventfd");
	r = fifo_create(fifo->path, err);
	if (r < 0) {
		fifo->path[0] = '\0';
		return r;
	}
	return guard_start(fifo, -1, err);
}

int fifo_guard_latch(struct virt_fifo *fifo, int latch_fd, struct ferry_error *err)
{
	guard_stop(fifo);
	return guard_start(fifo, latch_fd, err);
}

void fifo_block(struct virt_fifo *fifo)
{
	char renamed[sizeof fifo->path + 4];
	int r = replace_with_directory(fifo->path, renamed, sizeof renamed);

	if (r < 0)
		log_warning("%s: %s", fifo->path, strerror(-r));
	remove(renamed);
	guard_stop(fifo); /* the guard is no longer needed, and may hold the latch open */
}

static void *call_thread(void *arg)
{
	struct virt_fifo *fifo = arg;
	const uint64_t one = 1;

	/* libvirt's last error is thread-local. */
	if (fifo->call(fifo) < 0)
		fifo->result = virt_api_error(&fifo->error, "libvirt");
	io_write_all(fifo->done_fd, &one, sizeof one);
	return NULL;
}

int fifo_begin(struct virt_fifo *fifo, int (*call)(struct virt_fifo *fifo), struct ferry_error *err)
{
	int r;

	fifo->call = call;
	r = pthread_create(&fifo->thread, NULL, call_thread, fifo);
	if (r != 0)
		return error_errno(err, r, "cannot start a thread");
	fifo->started = true;
	return 0;
}

void fifo_enlarge(int fd)
{
	if (fcntl(fd, F_SETPIPE_SZ, PIPE_SIZE) < 0)
		fcntl(fd, F_SETPIPE_SZ, PIPE_SIZE_FALLBACK);
}

int fifo_wait(const struct virt_fifo *fifo, int fd, short events)
{
	struct pollfd fds[2] = { { .fd = fd, .events = events },
				 { .fd = fifo->done_fd, .events = POLLIN } };
	const int n = TEMP_FAILURE_RETRY(poll(fds, 2, deadline_poll_ms(fifo->deadline)));

	if (n < 0)
		return -errno;
	if (n == 0)
		return -ETIMEDOUT;
	if (!fds[0].revents)
		return 0;
	nanosleep(&(struct timespec){ 0, BATCH_DELAY_NS }, NULL);
	return 1;
}

int fifo_join(struct virt_fifo *fifo, struct ferry_error *err)
{
	if (fifo->started && !fifo->joined) {
		pthread_join(fifo->thread, NULL);
		fifo->joined = true;
	}
	if (fifo->result < 0)
		return error_copy(err, &fifo->error);
	return 0;
}

void fifo_clear(struct virt_fifo *fifo)
{
	guard_stop(fifo);
	free(fifo->dxml);
	if (fifo->path[0])
		remove(fifo->path);
	cleanup_close(&fifo->done_fd);
}

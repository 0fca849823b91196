/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A ferryd session with arbitrary input. It must only write below its own directories. */
#include <dirent.h>
#include <ftw.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/transfer/serve.h"
#include "lib/util/cleanup.h"
#include "tests/fuzz/fuzz.h"

#define INPUT_MAX 100000 /* fits in the socket buffer, so no second thread is needed */

static char tmpdir[] = "/dev/shm/ferry-fuzz.XXXXXX", files[64], store[64], run[64];

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
	(void)st;
	(void)type;
	if (ftw->level > 0)
		remove(path);
	return 0;
}

static void clear_tmpdir(void)
{
	nftw(tmpdir, remove_entry, 16, FTW_DEPTH | FTW_PHYS);
}

static void teardown(void)
{
	clear_tmpdir();
	rmdir(tmpdir);
}

static void setup(void)
{
	must(mkdtemp(tmpdir));
	atexit(teardown);
	snprintf(files, sizeof files, "%s/files", tmpdir);
	snprintf(store, sizeof store, "%s/store", tmpdir);
	snprintf(run, sizeof run, "%s/run", tmpdir);
}

/* The three directories are created on demand; nothing else may appear. */
static void check_no_stray_files(void)
{
	ferry_autoclosedir DIR *dir = opendir(tmpdir);
	const struct dirent *entry;

	while (dir && (entry = readdir(dir)))
		must(strstr(". .. files store run", entry->d_name));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const char *const stores[] = { store, NULL };
	const struct serve_opts opts = { .node = "node1",
					 .stores = stores,
					 .files = files,
					 .run = run,
					 .plain = true,
					 .handshake_timeout_ms = 1000,
					 .idle_timeout_ms = 1000 };
	struct ferry_error err = FERRY_ERROR_INIT;
	int fds[2], r;

	if (size > INPUT_MAX)
		return 0;
	if (!files[0])
		setup();
	must(socketpair(AF_UNIX, SOCK_STREAM, 0, fds) == 0 &&
	     write(fds[0], data, size) == (ssize_t)size);
	shutdown(fds[0], SHUT_WR);
	r = transfer_serve(fds[1], &opts, &err);
	must(r == 0 || (r < 0 && err.code != 0));
	close(fds[0]);
	check_no_stray_files();
	clear_tmpdir();
	return 0;
}

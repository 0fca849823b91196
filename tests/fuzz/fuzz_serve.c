/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A whole session of ferryd with a peer that may say anything. Nothing is written but below the
 * directories that it was told. */
#include <dirent.h>
#include <ftw.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/transfer/serve.h"
#include "lib/util/cleanup.h"
#include "tests/fuzz/fuzz.h"

#define INPUT_MAX 100000 /* what a socket holds, so that one thread is enough */

static char top[] = "/dev/shm/ferry-fuzz.XXXXXX", files[64], store[64], run[64];

static int take_away(const char *path, const struct stat *st, int type, struct FTW *at)
{
	(void)st;
	(void)type;
	if (at->level > 0)
		remove(path);
	return 0;
}

static void empty(void)
{
	nftw(top, take_away, 16, FTW_DEPTH | FTW_PHYS);
}

static void leave(void)
{
	empty();
	rmdir(top);
}

static void begin(void)
{
	must(mkdtemp(top));
	atexit(leave);
	snprintf(files, sizeof files, "%s/files", top);
	snprintf(store, sizeof store, "%s/store", top);
	snprintf(run, sizeof run, "%s/run", top);
}

/* Of the three directories none is there before it is wanted. */
static void look_around(void)
{
	ferry_autoclosedir DIR *d = opendir(top);
	const struct dirent *entry;

	while (d && (entry = readdir(d)))
		must(strstr(". .. files store run", entry->d_name));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const char *const stores[] = { store, NULL };
	const struct serve_opts o = { .node = "node1",
				      .stores = stores,
				      .files = files,
				      .run = run,
				      .plain = true,
				      .hello_ms = 1000,
				      .idle_timeout_ms = 1000 };
	struct ferry_error e = FERRY_ERROR_INIT;
	int ends[2], r;

	if (size > INPUT_MAX)
		return 0;
	if (!files[0])
		begin();
	must(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0 &&
	     write(ends[0], data, size) == (ssize_t)size);
	shutdown(ends[0], SHUT_WR);
	r = transfer_serve(ends[1], &o, &e);
	must(r == 0 || (r < 0 && e.code != 0));
	close(ends[0]);
	look_around();
	empty();
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/ferryd/stores.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "lib/catalog/local.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

#define MS (1000ULL * 1000)
#define SETTLE_NS (50 * MS) /* an arriving checkpoint causes several events */
#define MINUTE_NS (60ULL * 1000 * MS)
#define PRUNE_MINUTES 60
#define OLD_MS (24LL * 3600 * 1000)
#define FORGET_MAX 32 /* guests whose checkpoints wait to be deleted */
#define MANIFESTS \
	(IN_CREATE | IN_MOVED_TO | IN_MOVED_FROM | IN_DELETE | IN_DELETE_SELF | IN_MOVE_SELF | \
	 IN_ONLYDIR)

struct forget {
	char domain[NAME_SIZE];
	uint64_t epoch;
};

/* What the child process is to do, and its result: in memory that both processes share. */
struct look {
	bool prune, done;
	size_t nforget, n;
	struct forget forget[FORGET_MAX];
	struct ferry_error error;
	struct catalog_entry held[CATALOG_EACH_MAX];
};

struct stores {
	qb_loop_t *loop;
	const struct serve_opts *opts;
	stores_changed_fn fn;
	void *arg;
	int inotify, mounts;
	pid_t pid; /* the child process; 0: none */
	bool prune, again; /* again: something has changed since the child began */
	bool unwatched; /* a directory was missing, or may have been replaced */
	unsigned int minutes;
	size_t nforget;
	struct forget forget[FORGET_MAX];
	struct look *look;
	qb_loop_timer_handle soon, minute;
};

static void __attribute__((noreturn)) look_now(const struct stores *s, pid_t parent)
{
	struct look *l = s->look;
	size_t gone = 0;

	prctl(PR_SET_PDEATHSIG, SIGKILL);
	signal(SIGTERM, SIG_DFL);
	if (getppid() != parent)
		_exit(1);
	/* With the mode that a save would give them. */
	for (const char *const *dir = s->opts->stores; *dir; dir++)
		io_make_dirs(*dir, 0700);
	if (l->prune)
		transfer_prune(s->opts, OLD_MS, &l->error);
	for (size_t i = 0; i < l->nforget; i++)
		catalog_expire_local(s->opts->stores, l->forget[i].domain, l->forget[i].epoch,
				     &gone, &l->error);
	catalog_list_local(s->opts->stores, l->held, CATALOG_EACH_MAX, &l->n, &l->error);
	l->done = true;
	_exit(0);
}

static void begin(void *arg)
{
	struct stores *s = arg;
	pid_t parent = getpid();

	s->soon = 0;
	if (s->pid != 0) {
		s->again = true;
		return;
	}
	s->again = false;
	s->look->prune = s->prune;
	s->look->nforget = s->nforget;
	memcpy(s->look->forget, s->forget, s->nforget * sizeof *s->forget);
	s->look->n = 0;
	s->look->done = false;
	error_clear(&s->look->error);
	s->pid = fork();
	if (s->pid == 0)
		look_now(s, parent);
	if (s->pid < 0) {
		log_error("no process to look into the directories of checkpoints: %s",
			  strerror(errno));
		s->pid = 0;
		s->unwatched = true; /* tried again in a minute */
		return;
	}
	s->prune = false;
	s->nforget = 0;
}

static void look_soon(struct stores *s)
{
	if (!s->soon)
		qb_loop_timer_add(s->loop, QB_LOOP_LOW, SETTLE_NS, s, begin, &s->soon);
}

static void watch(struct stores *s)
{
	s->unwatched = false;
	for (const char *const *dir = s->opts->stores; *dir; dir++) {
		if (inotify_add_watch(s->inotify, *dir, MANIFESTS) >= 0)
			continue;
		s->unwatched = true;
		if (errno != ENOENT)
			log_warning("%s cannot be watched: %s", *dir, strerror(errno));
	}
}

bool stores_ended(struct stores *s, pid_t pid)
{
	if (!s || pid != s->pid)
		return false;
	s->pid = 0;
	if (s->look->error.code)
		log_warning("%s", s->look->error.text);
	if (s->look->done) {
		s->fn(s->arg, s->look->held, s->look->n);
	} else {
		log_warning("who looked into the directories of checkpoints was killed: tried "
			    "again in a minute");
		s->unwatched = true;
	}
	/* Only after the child has succeeded, because a disk that hangs would block this process,
	 * too. Another child then finds what has changed meanwhile. */
	if (s->look->done && s->unwatched) {
		watch(s);
		s->again |= !s->unwatched;
	}
	if (s->again)
		look_soon(s);
	return true;
}

static int32_t on_inotify(int32_t fd, int32_t events, void *arg)
{
	char buf[4096] __attribute__((aligned(__alignof__(struct inotify_event))));
	struct stores *s = arg;
	bool changed = false;
	ssize_t n;

	(void)events;
	while ((n = read(fd, buf, sizeof buf)) > 0) {
		for (ssize_t at = 0; at < n;) {
			const struct inotify_event *ev = (const struct inotify_event *)(buf + at);
			const char *dot = ev->len ? strrchr(ev->name, '.') : NULL;

			/* Data files are ignored: only a manifest makes a checkpoint. */
			changed |= ev->len == 0 || (dot && strcmp(dot, ".json") == 0);
			s->unwatched |= ev->len == 0;
			at += (ssize_t)(sizeof *ev + ev->len);
		}
	}
	if (changed)
		look_soon(s);
	return 0;
}

/* A file system was mounted or unmounted: the directory that is watched may no longer be the one at
 * that path. */
static int32_t on_mounts(int32_t fd, int32_t events, void *arg)
{
	struct stores *s = arg;

	(void)fd;
	(void)events;
	s->unwatched = true;
	look_soon(s);
	return 0;
}

static void each_minute(void *arg)
{
	struct stores *s = arg;
	bool look = s->unwatched;

	qb_loop_timer_add(s->loop, QB_LOOP_LOW, MINUTE_NS, s, each_minute, &s->minute);
	if (s->minutes++ % PRUNE_MINUTES == 0)
		look = s->prune = s->unwatched = true;
	if (look)
		look_soon(s);
}

void stores_forget(struct stores *s, const char *domain, uint64_t epoch)
{
	size_t i = 0;

	while (i < s->nforget && strcmp(s->forget[i].domain, domain) != 0)
		i++;
	if (i == FORGET_MAX) {
		log_warning("too much is to be forgotten at once: the memory of %s stays until its "
			    "next save",
			    domain);
		return;
	}
	if (i == s->nforget) {
		s->forget[s->nforget++] = (struct forget){ .epoch = epoch };
		snprintf(s->forget[i].domain, sizeof s->forget[i].domain, "%s", domain);
	} else if (s->forget[i].epoch < epoch) {
		s->forget[i].epoch = epoch;
	}
	look_soon(s);
}

int stores_open(qb_loop_t *loop, const struct serve_opts *opts, stores_changed_fn fn, void *arg,
		struct stores **ret_s, struct ferry_error *err)
{
	struct stores *s = calloc(1, sizeof *s);
	void *look = mmap(NULL, sizeof *s->look, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS,
			  -1, 0);

	if (!s || look == MAP_FAILED) {
		free(s);
		return error_set(err, OCF_ERR_GENERIC, ENOMEM,
				 "no memory to look into the directories of checkpoints");
	}
	*s = (struct stores){ .loop = loop,
			      .opts = opts,
			      .fn = fn,
			      .arg = arg,
			      .look = look,
			      .mounts = -1 };
	s->inotify = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
	if (s->inotify < 0 ||
	    qb_loop_poll_add(loop, QB_LOOP_LOW, s->inotify, POLLIN, s, on_inotify) < 0) {
		int r = error_set(err, OCF_ERR_GENERIC, errno,
				  "the directories of checkpoints cannot be watched: %s",
				  strerror(errno));

		stores_close(s);
		return r;
	}
	/* Without it, mounts are noticed by the hourly look. */
	s->mounts = open("/proc/self/mounts", O_RDONLY | O_CLOEXEC);
	if (s->mounts >= 0)
		qb_loop_poll_add(loop, QB_LOOP_LOW, s->mounts, POLLPRI, s, on_mounts);
	s->unwatched = true;
	each_minute(s);
	*ret_s = s;
	return 0;
}

void stores_close(struct stores *s)
{
	if (!s)
		return;
	if (s->soon)
		qb_loop_timer_del(s->loop, s->soon);
	if (s->minute)
		qb_loop_timer_del(s->loop, s->minute);
	if (s->inotify >= 0) {
		qb_loop_poll_del(s->loop, s->inotify);
		close(s->inotify);
	}
	if (s->mounts >= 0) {
		qb_loop_poll_del(s->loop, s->mounts);
		close(s->mounts);
	}
	if (s->pid > 0)
		kill(s->pid, SIGKILL);
	munmap(s->look, sizeof *s->look);
	free(s);
}

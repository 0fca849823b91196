/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Watching and scanning the checkpoint stores. */
#include "helpers/ferryd/stores.h"

#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "lib/catalog/local.h"
#include "lib/util/deadline.h"
#include "lib/util/io.h"
#include "lib/util/log.h"

#define DEBOUNCE_NS (50 * NS_PER_MS) /* an arriving checkpoint causes several events */
#define OVERDUE_NS (2000 * NS_PER_MS)
#define MINUTE_NS (60ULL * 1000 * NS_PER_MS)
#define PRUNE_MINUTES 60
#define PRUNE_AGE_MS (24LL * 3600 * 1000)
#define EXPIRIES_MAX 32 /* domains with a pending expiry */
#define WATCH_MASK \
	(IN_CREATE | IN_MOVED_TO | IN_MOVED_FROM | IN_DELETE | IN_DELETE_SELF | IN_MOVE_SELF | \
	 IN_ONLYDIR)

struct expiry {
	char domain[NAME_SIZE];
	char uuid[UUID_SIZE];
	uint64_t epoch;
};

/* The result of the scan process, in shared memory. */
struct scan {
	bool done, partial;
	size_t n;
	struct ferry_error error;
	struct catalog_entry entries[CATALOG_MEMBER_ENTRIES];
};

struct stores {
	qb_loop_t *loop;
	const struct serve_opts *opts;
	stores_changed_fn on_change;
	void *arg;
	int inotify_fd, mounts_fd;
	pid_t pid; /* of the scan process; 0: none */
	bool prune, rescan; /* requests for the next scan */
	bool unwatched; /* a directory was missing, or may have been replaced */
	unsigned int minutes;
	size_t n_expiries;
	struct expiry expiries[EXPIRIES_MAX];
	struct scan *scan;
	size_t n_listed;
	struct catalog_entry listed[CATALOG_MEMBER_ENTRIES]; /* by the last scan that has ended */
	qb_loop_timer_handle scan_timer, minute_timer, overdue_timer;
};

static void __attribute__((noreturn)) scan_main(const struct stores *stores, pid_t parent)
{
	struct scan *scan = stores->scan;

	prctl(PR_SET_PDEATHSIG, SIGKILL);
	signal(SIGTERM, SIG_DFL);
	if (getppid() != parent)
		_exit(1);
	/* Use the same mode as when saving a checkpoint. */
	for (const char *const *dir = stores->opts->stores; *dir; dir++)
		io_make_dirs(*dir, 0700);
	if (stores->prune)
		transfer_prune(stores->opts, PRUNE_AGE_MS, &scan->error);
	for (size_t i = 0; i < stores->n_expiries; i++)
		catalog_expire_local(stores->opts->stores, stores->expiries[i].domain,
				     stores->expiries[i].uuid, stores->expiries[i].epoch,
				     &scan->error);
	scan->partial = catalog_list_local(stores->opts->stores, scan->entries,
					   CATALOG_MEMBER_ENTRIES, &scan->n, &scan->error) < 0;
	scan->done = true;
	_exit(0);
}

/*
 * Report the last list again, marked as partial. A scan hangs, was killed or could not begin, so
 * there may be checkpoints that the list lacks.
 */
static void on_overdue(void *arg)
{
	struct stores *stores = arg;

	stores->overdue_timer = 0;
	stores->on_change(stores->arg, stores->listed, stores->n_listed, true);
}

static void start_scan(void *arg)
{
	struct stores *stores = arg;
	pid_t parent = getpid();

	stores->scan_timer = 0;
	if (stores->pid != 0) {
		stores->rescan = true;
		return;
	}
	stores->rescan = false;
	stores->scan->n = 0;
	stores->scan->done = false;
	error_clear(&stores->scan->error);
	if (!stores->overdue_timer)
		qb_loop_timer_add(stores->loop, QB_LOOP_LOW, OVERDUE_NS, stores, on_overdue,
				  &stores->overdue_timer);
	stores->pid = fork();
	if (stores->pid == 0)
		scan_main(stores, parent);
	if (stores->pid < 0) {
		log_error("cannot fork store scan: %s", strerror(errno));
		stores->pid = 0;
		stores->unwatched = true; /* retry in a minute */
		return;
	}
	stores->prune = false;
	stores->n_expiries = 0;
}

static void schedule_scan(struct stores *stores)
{
	if (!stores->scan_timer)
		qb_loop_timer_add(stores->loop, QB_LOOP_LOW, DEBOUNCE_NS, stores, start_scan,
				  &stores->scan_timer);
}

static void add_watches(struct stores *stores)
{
	stores->unwatched = false;
	for (const char *const *dir = stores->opts->stores; *dir; dir++) {
		if (inotify_add_watch(stores->inotify_fd, *dir, WATCH_MASK) >= 0)
			continue;
		stores->unwatched = true;
		if (errno != ENOENT)
			log_warning("cannot watch %s: %s", *dir, strerror(errno));
	}
}

bool stores_child_exited(struct stores *stores, pid_t pid)
{
	if (!stores || pid != stores->pid)
		return false;
	stores->pid = 0;
	if (stores->scan->error.code)
		log_warning("%s", stores->scan->error.text);
	if (stores->scan->done) {
		if (stores->overdue_timer)
			qb_loop_timer_del(stores->loop, stores->overdue_timer);
		stores->overdue_timer = 0;
		stores->n_listed = stores->scan->n;
		memcpy(stores->listed, stores->scan->entries,
		       stores->n_listed * sizeof *stores->listed);
		stores->on_change(stores->arg, stores->scan->entries, stores->scan->n,
				  stores->scan->partial);
	} else {
		log_warning("store scan was killed; retrying in a minute");
		stores->unwatched = true;
	}
	/*
	 * Add watches only after a successful scan, because a hung disk would block this process
	 * too. Then rescan for changes made in between.
	 */
	if (stores->scan->done && stores->unwatched) {
		add_watches(stores);
		stores->rescan |= !stores->unwatched;
	}
	if (stores->rescan)
		schedule_scan(stores);
	return true;
}

/* Rescan if a manifest has come or gone. A data file without one is not a checkpoint. */
static int32_t on_inotify(int32_t fd, int32_t events, void *arg)
{
	char buf[4096] __attribute__((aligned(__alignof__(struct inotify_event))));
	struct stores *stores = arg;
	bool changed = false;
	ssize_t n;

	while ((n = read(fd, buf, sizeof buf)) > 0) {
		for (ssize_t offset = 0; offset < n;) {
			const struct inotify_event *event =
				(const struct inotify_event *)(buf + offset);
			const char *dot = event->len ? strrchr(event->name, '.') : NULL;

			/*
			 * An event without a name concerns the directory itself, or reports lost
			 * events.
			 */
			changed |= event->len == 0 || (dot && strcmp(dot, ".json") == 0);
			stores->unwatched |= event->len == 0;
			offset += (ssize_t)(sizeof *event + event->len);
		}
	}
	if (changed)
		schedule_scan(stores);
	return 0;
}

/* After a mount or unmount, a store's path may no longer lead to the watched directory. */
static int32_t on_mounts(int32_t fd, int32_t events, void *arg)
{
	struct stores *stores = arg;

	stores->unwatched = true;
	schedule_scan(stores);
	return 0;
}

static void on_minute(void *arg)
{
	struct stores *stores = arg;
	bool due = stores->unwatched || stores->scan->partial;

	qb_loop_timer_add(stores->loop, QB_LOOP_LOW, MINUTE_NS, stores, on_minute,
			  &stores->minute_timer);
	if (stores->minutes++ % PRUNE_MINUTES == 0)
		due = stores->prune = stores->unwatched = true;
	if (due)
		schedule_scan(stores);
}

void stores_expire(struct stores *stores, const char *domain, const char *uuid, uint64_t epoch)
{
	size_t i = 0;

	while (i < stores->n_expiries && (strcmp(stores->expiries[i].domain, domain) != 0 ||
					  strcmp(stores->expiries[i].uuid, uuid) != 0))
		i++;
	if (i == EXPIRIES_MAX) {
		log_warning("%s: too many pending expiries; its checkpoints remain until the next "
			    "save",
			    domain);
		return;
	}
	if (i == stores->n_expiries) {
		stores->expiries[stores->n_expiries++] = (struct expiry){ .epoch = epoch };
		g_strlcpy(stores->expiries[i].domain, domain, sizeof stores->expiries[i].domain);
		g_strlcpy(stores->expiries[i].uuid, uuid, sizeof stores->expiries[i].uuid);
	} else if (stores->expiries[i].epoch < epoch) {
		stores->expiries[i].epoch = epoch;
	}
	schedule_scan(stores);
}

int stores_open(qb_loop_t *loop, const struct serve_opts *opts, stores_changed_fn on_change,
		void *arg, struct stores **ret_stores, struct ferry_error *err)
{
	struct stores *stores;
	void *scan = mmap(NULL, sizeof *stores->scan, PROT_READ | PROT_WRITE,
			  MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	if (scan == MAP_FAILED)
		return error_fail(err, ENOMEM, "cannot allocate memory for store scans");
	stores = g_new(struct stores, 1);
	*stores = (struct stores){
		.loop = loop,
		.opts = opts,
		.on_change = on_change,
		.arg = arg,
		.scan = scan,
		.mounts_fd = -1,
	};
	stores->inotify_fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
	if (stores->inotify_fd < 0 || qb_loop_poll_add(loop, QB_LOOP_LOW, stores->inotify_fd,
						       POLLIN, stores, on_inotify) < 0) {
		int r = error_errno(err, errno, "cannot watch the checkpoint stores");

		stores_close(stores);
		return r;
	}
	/* If this fails, the hourly scan still detects mounts. */
	stores->mounts_fd = open("/proc/self/mounts", O_RDONLY | O_CLOEXEC);
	if (stores->mounts_fd >= 0)
		qb_loop_poll_add(loop, QB_LOOP_LOW, stores->mounts_fd, POLLPRI, stores, on_mounts);
	stores->unwatched = true;
	on_minute(stores);
	*ret_stores = stores;
	return 0;
}

void stores_close(struct stores *stores)
{
	if (!stores)
		return;
	if (stores->scan_timer)
		qb_loop_timer_del(stores->loop, stores->scan_timer);
	if (stores->overdue_timer)
		qb_loop_timer_del(stores->loop, stores->overdue_timer);
	if (stores->minute_timer)
		qb_loop_timer_del(stores->loop, stores->minute_timer);
	if (stores->inotify_fd >= 0) {
		qb_loop_poll_del(stores->loop, stores->inotify_fd);
		close(stores->inotify_fd);
	}
	if (stores->mounts_fd >= 0) {
		qb_loop_poll_del(stores->loop, stores->mounts_fd);
		close(stores->mounts_fd);
	}
	if (stores->pid > 0)
		kill(stores->pid, SIGKILL);
	munmap(stores->scan, sizeof *stores->scan);
	g_free(stores);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The note of a guest's overlays, and the process that keeps it up to date. */
#include "lib/vm/agent/vm_overlay.h"

#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>

#include "lib/util/bounded.h"
#include "lib/util/detach.h"
#include "lib/util/io.h"
#include "lib/util/json.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/util/run.h"
#include "lib/util/statefile.h"
#include "lib/util/xml.h"
#include "lib/vm/agent/vm_xml.h"
#include "lib/vm/resource/migration_file.h"
#include "lib/vm/virt/hypervisor.h"

#define SEPARATOR ", " /* of the files in a note, which is NODE:FILES */
#define SOURCE_MAX (sizeof((struct domstatus_disk *)NULL)->source - 1)

#define POOL_DIR "/etc/libvirt/storage"

#define WATCH_SHARE 8 /* of the action's time, at most */
#define CIB_TIMEOUT_MS 5000
#define RETRY_MS 5000
#define ABSENCE_MS 60000 /* the gate's start and a revert to a snapshot replace QEMU */

static const struct statefile lock_file = { STATEFILE_LOCK, ".overlay", name_valid };

/*
 * The watcher's arguments, one per line. libvirt's hook uses them to replace a dead watcher when
 * QEMU ends.
 */
static const struct statefile args_file = { STATEFILE_RUN "/watcher", "", domain_name_valid };

/* The definition that the first watcher of a QEMU has seen, with the PID of that QEMU. */
static const struct statefile first_def_file = { STATEFILE_RUN "/defined", ".json",
						 domain_name_valid };

static bool applies(const struct vm_opts *opts)
{
	return opts->instance && name_valid(opts->instance) &&
	       hypervisor_has(HYPERVISOR_BLOCK_COPY);
}

/* The caller frees the result, which is NULL unless XML is valid. */
static struct domxml *parse(const char *xml)
{
	struct domxml *def = NULL;

	return xml && domxml_new(xml, strlen(xml), &def, NULL) == 0 ? def : NULL;
}

char **vm_overlay_get_files(const char *note)
{
	const char *colon = strchr(note, ':');

	return g_strsplit(colon ? colon + 1 : note, SEPARATOR, 0);
}

/* Return DISK's path, resolving a storage pool, or NULL if it is unknown. The caller frees it. */
static char *get_path(const struct domxml_disk *disk)
{
	g_autofree char *pool = g_strdup_printf(POOL_DIR "/%s.xml", disk->pool), *xml = NULL;
	xml_autodoc xmlDoc *doc = NULL;
	char dir[PATH_MAX];
	size_t len;

	if (!disk->pool[0])
		return disk->protocol[0] ? NULL : g_strdup(disk->source);
	if (io_read_file(pool, DOMXML_MAX, &xml, &len) < 0 ||
	    xml_read_doc(xml, len, DOMXML_MAX, pool, &doc, NULL) < 0 ||
	    xml_text(xml_xpath_node(xmlDocGetRootElement(doc), "target/path"), dir, sizeof dir,
		     NULL) < 0)
		return NULL;
	return g_build_filename(dir, disk->source, NULL);
}

static bool is_same_file(const char *one, const char *other)
{
	struct stat a, b;

	return strcmp(one, other) == 0 || (stat(one, &a) == 0 && stat(other, &b) == 0 &&
					   a.st_dev == b.st_dev && a.st_ino == b.st_ino);
}

static bool has_source(const struct domxml_disk *disk, const char *source)
{
	g_autofree char *path = NULL;

	if (strncmp(disk->source, source, SOURCE_MAX) == 0)
		return true;
	path = get_path(disk);
	return path && is_same_file(path, source);
}

static bool has_disk(const struct domxml *def, const char *source)
{
	for (unsigned int i = 0; def && i < def->ndisks; i++)
		if (!def->disks[i].readonly && has_source(&def->disks[i], source))
			return true;
	return false;
}

/*
 * Return the disk that a boot from DEF would use in place of the live DISK. Returns NULL if the
 * boot would use the same source, or if DISK was hot-plugged.
 */
static const struct domxml_disk *find_substitute(const struct domxml *def,
						 const struct domstatus_disk *disk)
{
	for (unsigned int i = 0; def && i < def->ndisks; i++) {
		const struct domxml_disk *other = &def->disks[i];

		if (strcmp(other->target, disk->target) != 0 || other->readonly ||
		    strcmp(other->device, "floppy") == 0)
			continue;
		if (has_source(other, disk->source) || has_disk(def, disk->source))
			return NULL;
		return other;
	}
	return NULL;
}

/* Whether QEMU's command line names DISK. To be safe, this is also true if QEMU is gone. */
static bool was_started_with(pid_t qemu, const struct domxml_disk *disk)
{
	g_autofree char *file = g_strdup_printf("/proc/%d/cmdline", (int)qemu), *args = NULL;
	g_autofree char *path = get_path(disk);
	g_autofree char *quoted = g_strdup_printf("\"%s\"", path ? path : disk->source);
	size_t len;

	return io_read_file(file, DOMXML_MAX, &args, &len) < 0 || len == 0 ||
	       memmem(args, len, quoted, strlen(quoted));
}

/* The watcher */

struct watcher {
	const struct vm_opts *opts;
	struct domxml *def; /* the XML as first seen, which other nodes may still have */
	int (*redirect)(struct ferry_error *err);
	struct stat file; /* the status file, as it was last read */
	struct domstatus status; /* its content */
	GSList *pivots; /* the sources from or to which a disk has changed */
	GData *attached; /* for each target, the source with which its disk was first seen */
	char **inherited; /* the files in the note of an earlier watcher; NULL until it is read */
	char *note; /* "" without an overlay; NULL while that is unknown */
	bool published; /* this watcher has put a note in the CIB, and has not deleted it */
	bool followed; /* somebody else has deleted the note: all definitions name its files */
	bool pending; /* the CIB may differ from the note */
	struct ferry_deadline retry;
};

static void watcher_clear(struct watcher *watcher)
{
	free(watcher->def);
	g_slist_free_full(watcher->pivots, g_free);
	g_datalist_clear(&watcher->attached);
	g_strfreev(watcher->inherited);
	g_free(watcher->note);
}

static bool is_pivot(const struct watcher *watcher, const char *source)
{
	return g_slist_find_custom(watcher->pivots, source, (GCompareFunc)strcmp) != NULL;
}

static void add_pivot(struct watcher *watcher, const char *source)
{
	if (!is_pivot(watcher, source))
		watcher->pivots = g_slist_prepend(watcher->pivots, g_strdup(source));
}

/*
 * Whether PATH is the source or destination of a disk in a running "ferry convert --to-plain". The
 * conversion tracks the latest copy itself, and may return to the former one, so its pivots need no
 * note.
 *
 * *RET_AHEAD is set if PATH is a destination to which the journal has not switched yet. A guest
 * that runs on such an image was pivoted by hand.
 */
static bool is_in_journal(const char *domain, const char *path, bool *ret_ahead)
{
	json_auto struct json_object *journal = NULL;
	struct json_object *disks;

	if (statefile_read_json(&vm_conversion_journal, domain, &journal, NULL) < 0 ||
	    !json_get_bool(journal, "to_plain"))
		return false;
	disks = json_object_object_get(journal, "disks");
	json_for_each (disk, disks) {
		const bool is_dest = strncmp(json_get_string(disk, "dest"), path, SOURCE_MAX) == 0;

		*ret_ahead = is_dest && !json_get_bool(disk, "switched");
		if (is_dest || strncmp(json_get_string(disk, "source"), path, SOURCE_MAX) == 0)
			return true;
	}
	return false;
}

/*
 * Add DISK's source to the pivots if a snapshot or block job has switched the disk to it. A mere
 * difference from the XML does not prove that, because the XML may have been edited for the next
 * boot.
 */
static void find_pivot(struct watcher *watcher, const struct domstatus *status,
		       const struct domstatus_disk *disk)
{
	const struct domxml_disk *configured = find_substitute(watcher->def, disk);
	const struct domstatus *last = &watcher->status;
	bool ahead;

	if (disk->overlay || (configured && domstatus_uses(status, configured->source)))
		add_pivot(watcher, disk->source);
	if (is_in_journal(watcher->opts->domain, disk->source, &ahead)) {
		if (ahead && status->state == VIRT_RUNNING)
			add_pivot(watcher, disk->source);
		return;
	}
	if (!last->pid && configured && was_started_with(status->pid, configured))
		add_pivot(watcher, disk->source);
	domstatus_for_each_disk (known, last) {
		if (strcmp(known->target, disk->target) != 0 ||
		    strcmp(known->source, disk->source) == 0)
			continue;
		add_pivot(watcher, known->source);
		add_pivot(watcher, disk->source);
	}
}

static void remember_attached(struct watcher *watcher, const struct domstatus_disk *disk)
{
	domstatus_for_each_disk (known, &watcher->status)
		if (strcmp(known->target, disk->target) == 0)
			return;
	g_datalist_set_data_full(&watcher->attached, disk->target, g_strdup(disk->source), g_free);
}

static struct domxml *read_def(const struct vm_opts *opts)
{
	g_autofree char *xml = vm_xml_read(opts->config, opts->domain);

	return parse(xml);
}

/*
 * Load the definition that the first watcher of this QEMU has stored, or store it now. At a pivot
 * libvirt rewrites the definition on this node only, so the first one is what the other nodes have.
 */
static void recall_first_def(struct watcher *watcher)
{
	json_auto struct json_object *old = NULL, *first = json_object_new_object();
	const struct vm_opts *opts = watcher->opts;
	g_autofree char *xml = NULL;
	struct domstatus status;

	if (opts->config || virt_status_read(opts->domain, &status) < 0 || status.gate[0])
		return;
	if (statefile_read_json(&first_def_file, opts->domain, &old, NULL) == 0 &&
	    (pid_t)json_get_number(old, "pid") == status.pid) {
		free(watcher->def);
		watcher->def = parse(json_get_string(old, "xml"));
		return;
	}
	xml = vm_xml_read(opts->config, opts->domain);
	json_add_int(first, "pid", status.pid);
	json_add_string(first, "xml", xml);
	statefile_write_json(&first_def_file, opts->domain, first, NULL);
}

/* Whether a boot on some node might use another source for DISK, and lose its latest writes. */
static bool needs_note(struct watcher *watcher, const struct domstatus_disk *disk)
{
	g_autofree struct domxml *current = NULL;
	const struct domxml_disk *configured;

	/* A noted file stays noted even if this node's XML names it: other nodes' XML may not. */
	for (char **file = watcher->inherited; file && *file; file++)
		if (is_same_file(*file, disk->source))
			return true;
	if (disk->transient || !is_pivot(watcher, disk->source))
		return false;
	if (!watcher->def)
		watcher->def = read_def(watcher->opts);
	if (watcher->followed && !watcher->status.gate[0])
		return true;
	if (disk->overlay || !watcher->def || find_substitute(watcher->def, disk))
		return true;
	/* The XML may have followed the disk to an image that it has left again. */
	current = read_def(watcher->opts);
	/* For a disk added since the start, other nodes know only the source that was attached. */
	if (!domxml_find_disk(watcher->def, disk->target) &&
	    domxml_find_disk(current, disk->target) &&
	    g_strcmp0(g_datalist_get_data(&watcher->attached, disk->target), disk->source) != 0)
		return true;
	configured = find_substitute(current, disk);
	for (const GSList *pivot = watcher->pivots; configured && pivot; pivot = pivot->next)
		if (has_source(configured, pivot->data))
			return true;
	return false;
}

/* Compute the note from the last status, and mark it for publish() if it has changed. */
static void update_note(struct watcher *watcher)
{
	const struct domstatus *status = &watcher->status;
	g_autoptr(GString) note = g_string_new(NULL);

	domstatus_for_each_disk (disk, status) {
		if (!needs_note(watcher, disk))
			continue;
		if (note->len == 0)
			g_string_printf(note, "%s:", watcher->opts->node);
		else
			g_string_append(note, SEPARATOR);
		g_string_append(note, disk->source);
	}
	/* An incoming or paused domain may not be the instance that the CIB's note describes. */
	if (status->state == VIRT_PAUSED_MIGRATING ||
	    (!watcher->note && note->len == 0 && status->state != VIRT_RUNNING))
		return;
	if (g_strcmp0(note->str, watcher->note) == 0)
		return;
	g_free(watcher->note);
	watcher->note = g_strdup(note->str);
	watcher->pending = true;
	watcher->retry = deadline_in(0);
}

/*
 * Read the status file if libvirt has replaced it, as it does at each change, and update the note.
 * Returns false if the domain has no status file.
 */
static bool observe(struct watcher *watcher)
{
	g_autofree char *path = virt_status_path(watcher->opts->domain);
	struct domstatus status;
	struct stat st;

	if (stat(path, &st) < 0)
		return false;
	if ((st.st_ino != watcher->file.st_ino ||
	     st.st_mtim.tv_nsec != watcher->file.st_mtim.tv_nsec) &&
	    virt_status_read(watcher->opts->domain, &status) == 0) {
		domstatus_for_each_disk (disk, &status) {
			find_pivot(watcher, &status, disk);
			remember_attached(watcher, disk);
		}
		watcher->file = st;
		watcher->status = status;
	}
	update_note(watcher);
	return true;
}

/*
 * Take over the note that is in the CIB, before it is first replaced. After a migration, it is the
 * only evidence of an earlier pivot. Returns false if the CIB does not answer.
 */
static bool inherit(struct watcher *watcher, struct ferry_deadline deadline)
{
	g_autofree char *note = NULL;

	if (cluster_get_overlay_note(watcher->opts->instance, deadline, &note, NULL) < 0)
		return false;
	watcher->inherited = vm_overlay_get_files(note ? note : "");
	for (char **file = watcher->inherited; *file; file++)
		add_pivot(watcher, *file);
	update_note(watcher);
	return true;
}

/*
 * Set WATCHER->followed if somebody has deleted the published note. A guest with a config file does
 * not need this, because the local file shows the change. Returns false if the CIB does not answer.
 */
static bool check_followed(struct watcher *watcher, struct ferry_deadline deadline)
{
	g_autofree char *note = NULL;

	if (!watcher->published || watcher->opts->config)
		return true;
	if (cluster_get_overlay_note(watcher->opts->instance, deadline, &note, NULL) < 0)
		return false;
	watcher->followed |= !note;
	update_note(watcher);
	return true;
}

/* Write a changed note to the CIB, or delete it there. After a failure it stays pending. */
static void publish(struct watcher *watcher, struct ferry_deadline deadline)
{
	const char *rsc = watcher->opts->instance;
	struct ferry_error err = FERRY_ERROR_INIT;
	bool answered;

	if (!watcher->pending)
		return;
	if (watcher->inherited)
		answered = check_followed(watcher, deadline);
	else
		answered = inherit(watcher, deadline);
	if (!answered)
		log_info("%s: cannot read the note of its overlays", rsc);
	else if (!watcher->note[0])
		watcher->pending = cluster_delete_overlay_note(rsc, deadline, NULL) < 0;
	else if (cluster_set_overlay_note(rsc, watcher->note, false, deadline, &err) == 0)
		watcher->pending = false;
	else
		log_warning("%s: cannot note the overlay %s: %s", rsc, watcher->note, err.text);
	if (!watcher->pending)
		watcher->published = watcher->note[0] != '\0';
	watcher->retry = deadline_in(RETRY_MS);
}

static int watcher_main(void *arg, struct detached *self, struct ferry_error *err)
{
	static const struct timespec tick = { .tv_sec = 1 };
	struct ferry_deadline end = deadline_in(ABSENCE_MS);
	ferry_autoclose int lock = -1, dir = -1;
	struct watcher *watcher = arg;
	sigset_t signals;
	int r = watcher->redirect(err);

	if (r < 0)
		return r;
	prctl(PR_SET_NAME, "overlay-watcher");
	sigemptyset(&signals);
	sigaddset(&signals, SIGTERM);
	sigaddset(&signals, SIGIO);
	sigprocmask(SIG_BLOCK, &signals, NULL);
	lock = statefile_lock_as_holder(&lock_file, watcher->opts->instance, err);
	if (lock < 0)
		return lock == -EBUSY ? 0 : lock;
	/* Use dnotify, because all of root's processes share a limit of 128 inotify instances. */
	dir = open(hypervisor_get()->status_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (dir < 0 || fcntl(dir, F_NOTIFY, DN_RENAME | DN_MULTISHOT) < 0)
		log_info("%s: polling its status file: %s", watcher->opts->domain, strerror(errno));
	recall_first_def(watcher);
	if (!watcher->def)
		watcher->def = read_def(watcher->opts);
	observe(watcher);
	detach_succeed(self);

	do {
		if (observe(watcher))
			end = deadline_in(ABSENCE_MS);
		if (deadline_passed(watcher->retry))
			publish(watcher, deadline_in(CIB_TIMEOUT_MS));
	} while (sigtimedwait(&signals, NULL, &tick) != SIGTERM && !deadline_passed(end));
	observe(watcher);
	publish(watcher, deadline_in(CIB_TIMEOUT_MS));
	return 0;
}

int vm_overlay_fork_watcher(const struct vm_opts *opts, const char *xml,
			    int (*redirect)(struct ferry_error *err), struct ferry_error *err)
{
	ferry_cleanup(watcher_clear) struct watcher watcher = {
		.opts = opts,
		.def = parse(xml),
		.redirect = redirect,
	};

	if (!opts->instance || !opts->domain)
		return error_set(err, OCF_ERR_ARGS, EINVAL, "--instance and --domain are required");
	return detach_run(watcher_main, &watcher, err);
}

/* The agent's actions */

static int start_watcher(const struct vm_opts *opts, const char *xml, struct ferry_error *err)
{
	static const char program[] = FERRY_SBINDIR "/ferry-vm";
	const char *const argv[] = { program,	     "watch",	 "--instance",
				     opts->instance, "--domain", opts->domain,
				     "--node",	     opts->node, opts->config ? "--config" : NULL,
				     opts->config,   NULL };
	ferry_cleanup(run_result_clear) struct run_result result = { .out = NULL };
	int r = run_with_input(argv, xml ? xml : "", opts->deadline, &result, err);
	g_autoptr(GString) args = g_string_new(NULL);

	for (const char *const *arg = argv + 1; *arg; arg++)
		g_string_append_printf(args, "%s\n", *arg);
	statefile_write(&args_file, opts->domain, args->str, NULL);
	if (r == 0 && result.status != 0)
		return error_fail(err, EIO, "%s", result.err);
	return r;
}

/* Update the note once, without a watcher. This runs in bounded(), as a file system may hang. */
static int watch_once(void *arg, void *reply, struct ferry_error *err)
{
	struct watcher *watcher = arg;

	if (observe(watcher))
		publish(watcher, watcher->opts->deadline);
	return 0;
}

void vm_overlay_watch(const struct vm_ctx *vm)
{
	struct vm_opts opts = *vm->opts;
	ferry_cleanup(watcher_clear) struct watcher stand_in = { .opts = &opts };
	g_autofree char *status = virt_status_path(vm->domain), *xml = NULL;
	struct ferry_error err = FERRY_ERROR_INIT;

	opts.domain = vm->domain;
	opts.deadline = deadline_min(opts.deadline, deadline_poll_ms(opts.deadline) / WATCH_SHARE);
	if (!applies(&opts) || statefile_find_holder(&lock_file, opts.instance) > 0 ||
	    access(status, F_OK) < 0)
		return;
	xml = vm_xml_for_boot(vm);
	if (start_watcher(&opts, xml, &err) == 0)
		return;
	log_warning("%s: cannot watch for external snapshots: %s", vm->domain, err.text);
	stand_in.def = parse(xml);
	bounded("noting the overlays", watch_once, &stand_in, NULL, 0, opts.deadline, NULL);
}

static struct ferry_deadline get_cib_deadline(const struct vm_opts *opts)
{
	return deadline_min(deadline_half(opts->deadline), CIB_TIMEOUT_MS);
}

void vm_overlay_unwatch(const struct vm_opts *opts, const char *domain)
{
	const pid_t pid = statefile_find_holder(&lock_file, opts->instance);

	statefile_remove(&args_file, domain, NULL);
	statefile_remove(&first_def_file, domain, NULL);
	if (proc_signal_and_wait(pid, SIGTERM, get_cib_deadline(opts), NULL) == -ETIMEDOUT)
		kill(pid, SIGKILL);
}

int vm_overlay_check_note(const struct domxml *def, const char *note, struct ferry_error *err)
{
	g_auto(GStrv) files = vm_overlay_get_files(note);

	for (char **file = files; *file; file++)
		if (!has_disk(def, *file))
			return error_fail(err, EXDEV,
					  "its latest writes are in the image or overlay %s; see "
					  "\"External snapshots\" in doc/howto/backup.md",
					  note);
	return 0;
}

/* Ban the guest and return -EXDEV unless the XML for its next boot uses each file in NOTE. */
static int ban_unless_used(const struct vm_ctx *vm, const char *note, struct ferry_error *err)
{
	g_autofree char *xml = vm_xml_for_boot(vm);
	g_autofree struct domxml *def = parse(xml);
	struct ferry_error cause = FERRY_ERROR_INIT;
	const int r = vm_overlay_check_note(def, note, err);

	if (r < 0 && cluster_set_overlay_note(vm->opts->instance, note, true,
					      get_cib_deadline(vm->opts), &cause) < 0)
		log_warning("%s: cannot ban it: %s", vm->domain, cause.text);
	return r;
}

struct ban_request {
	const struct vm_ctx *vm;
	const char *note;
};

/* For bounded(). If this hangs, the next start sets the ban. */
static int ban_in_child(void *arg, void *reply, struct ferry_error *err)
{
	const struct ban_request *request = arg;

	return ban_unless_used(request->vm, request->note, err);
}

void vm_overlay_after_stop(const struct vm_ctx *vm)
{
	const struct vm_opts *opts = vm->opts;
	g_autofree char *note = NULL, *local = g_strconcat(opts->node, ":", NULL);

	if (applies(opts) &&
	    cluster_get_overlay_note(opts->instance, get_cib_deadline(opts), &note, NULL) == 0 &&
	    note && g_str_has_prefix(note, local))
		bounded("banning the guest", ban_in_child, &(struct ban_request){ vm, note }, NULL,
			0, get_cib_deadline(opts), NULL);
}

int vm_overlay_check_start(const struct vm_ctx *vm, struct ferry_error *err)
{
	g_autofree char *note = NULL;
	int r;

	if (!applies(vm->opts))
		return 0;
	/* After a cleanup, no stop has followed the end of the guest's last QEMU. */
	vm_overlay_unwatch(vm->opts, vm->domain);
	r = cluster_get_overlay_note(vm->opts->instance, vm->opts->deadline, &note, err);
	if (r == 0 && note)
		r = ban_unless_used(vm, note, err);
	return error_wrap(err, r, "%s", vm->domain);
}

int vm_overlay_check_leftover(const struct vm_ctx *vm, struct ferry_error *err)
{
	g_autofree char *note = NULL, *xml = NULL;
	g_autofree struct domxml *def = NULL;
	int r;

	if (!applies(vm->opts))
		return 0;
	r = cluster_get_overlay_note(vm->opts->instance, vm->opts->deadline, &note, err);
	if (r < 0 || !note)
		return r;
	r = virt_get_xml(vm->dom, &xml, err);
	if (r < 0)
		return r;
	def = parse(xml);
	return vm_overlay_check_note(def, note, err);
}

int vm_overlay_check_restored(const struct vm_ctx *vm, struct ferry_error *err)
{
	g_autofree char *xml = vm_xml_for_boot(vm);
	g_autofree struct domxml *def = parse(xml);
	struct domstatus status;

	if (!virt_status_active(vm->domain, &status))
		return 0;
	domstatus_for_each_disk (disk, &status) {
		if (!disk->transient && find_substitute(def, disk))
			return error_fail(err, EXDEV,
					  "%s: saved with %s on %s; put that back in its XML, or "
					  "discard the checkpoint: see doc/howto/checkpoints.md",
					  vm->domain, disk->target, disk->source);
	}
	return 0;
}

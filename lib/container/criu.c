/* SPDX-License-Identifier: GPL-2.0-or-later */
/* CRIU's processes and logs. */
#include "lib/container/criu.h"

#include <errno.h>
#include <glib.h>
#include <signal.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/util/run.h"

#define APPARMOR_PROFILES "/sys/kernel/security/apparmor/profiles"
#define APPARMOR_PROFILES_MAX (16 * 1024 * 1024)
#define PROC_FILE_MAX (1024 * 1024)

/* Bytes of a dump besides the pages */
#define DUMP_OVERHEAD (4 * 1024 * 1024)

const char *criu_path_variable(bool tcp_established)
{
	if (tcp_established)
		return "PATH=" RUNTIME_WRAPPERS ":" RUN_PATH;
	return "PATH=" FERRY_PKGLIBEXECDIR "/tcp-close:" RUNTIME_WRAPPERS ":" RUN_PATH;
}

static void add_children(const char *pid, GPtrArray *pids)
{
	g_autofree char *path = g_strdup_printf("/proc/%s/task", pid);
	g_autoptr(GDir) threads = g_dir_open(path, 0, NULL);
	const char *thread;

	while (threads && (thread = g_dir_read_name(threads))) {
		g_autofree char *text = io_try_read(PROC_FILE_MAX, "%s/%s/children", path, thread);
		g_auto(GStrv) children = g_strsplit(text ? g_strchomp(text) : "", " ", 0);

		for (char **child = children; *child; child++)
			g_ptr_array_add(pids, g_strdup(*child));
	}
}

/* PID and its descendants, as strings. */
static GPtrArray *list_tree(const char *pid)
{
	GPtrArray *pids = g_ptr_array_new_with_free_func(g_free);

	g_ptr_array_add(pids, g_strdup(pid));
	for (guint i = 0; i < pids->len; i++)
		add_children(pids->pdata[i], pids);
	return pids;
}

static bool has_name(const char *pid, const char *name)
{
	g_autofree char *comm = io_try_read(PROC_FILE_MAX, "/proc/%s/comm", pid);

	return comm && strcmp(g_strchomp(comm), name) == 0;
}

/*
 * Whether PID is a CRIU whose working directory is DIR. Only root can enter the runtimes'
 * directories, so no other user's process matches.
 */
static bool is_criu_in(const char *pid, const struct stat *dir)
{
	g_autofree char *cwd = g_strdup_printf("/proc/%s/cwd", pid);
	struct stat st;

	return has_name(pid, "criu") && stat(cwd, &st) == 0 && st.st_dev == dir->st_dev &&
	       st.st_ino == dir->st_ino;
}

/*
 * Whether PID is root's runc or crun, with DIR among its arguments. It may have outlived podman,
 * because conmon runs it in a session of its own.
 */
static bool is_runtime_in(const char *pid, const char *dir)
{
	g_autofree char *path = g_strdup_printf("/proc/%s/cmdline", pid);
	g_autofree char *status = NULL, *words = NULL;
	size_t len;

	if (!has_name(pid, "runc") && !has_name(pid, "crun"))
		return false;
	status = io_try_read(PROC_FILE_MAX, "/proc/%s/status", pid);
	if (!status || !strstr(status, "\nUid:\t0\t") ||
	    io_read_file(path, PROC_FILE_MAX, &words, &len) < 0)
		return false;
	for (const char *word = words; word < words + len; word += strlen(word) + 1)
		if (strcmp(word, dir) == 0)
			return true;
	return false;
}

/* Send SIGNUM, which may be 0 for none, to the process with the ID NAME, and wait for its exit. */
static int await_exit(const char *name, int signum, struct ferry_deadline deadline,
		      struct ferry_error *err)
{
	const pid_t pid = (pid_t)g_ascii_strtoll(name, NULL, 10);

	if (pid <= 1)
		return 0;
	return proc_signal_and_wait(pid, signum, deadline, err);
}

/* Kill PID and its descendants, which include the processes that are partly restored. */
static int kill_tree(const char *pid, struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autoptr(GPtrArray) pids = list_tree(pid);
	int r = 0;

	for (guint i = 0; i < pids->len; i++)
		await_exit(pids->pdata[i], SIGKILL, deadline_in(0), NULL);
	for (guint i = 0; i < pids->len && r == 0; i++)
		r = await_exit(pids->pdata[i], 0, deadline, err);
	return r;
}

void criu_unmount(const char *dir)
{
	g_autoptr(GDir) listing = g_dir_open(dir, 0, NULL);
	const char *name;

	while (listing && (name = g_dir_read_name(listing))) {
		g_autofree char *path = g_build_filename(dir, name, NULL);

		if (!g_str_has_prefix(name, ".criu.") && strcmp(name, "criu-root") != 0)
			continue;
		while (umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW) == 0)
			;
		rmdir(path);
	}
}

int criu_terminate(const char *dir, struct ferry_deadline grace, struct ferry_deadline deadline,
		   struct ferry_error *err)
{
	g_autoptr(GDir) proc = g_dir_open("/proc", 0, NULL);
	const char *pid;
	struct stat st;

	if (!proc || stat(dir, &st) < 0)
		return 0;
	while ((pid = g_dir_read_name(proc))) {
		int r;

		if (!g_ascii_isdigit(pid[0]) || !(is_runtime_in(pid, dir) || is_criu_in(pid, &st)))
			continue;
		if (await_exit(pid, 0, grace, NULL) == 0)
			continue;
		r = kill_tree(pid, deadline, err);
		if (r < 0)
			return r;
	}
	criu_unmount(dir);
	return 0;
}

/*
 * Search DIR/LOG for NEEDLE. Returns 1 if found, 0 if not or if there is no log, or -errno.
 * *RET_TEXT (optional) is the line from the first match on; the caller frees it.
 */
static int search_log(const char *dir, const char *log, const char *needle, char **ret_text)
{
	g_autofree char *path = g_build_filename(dir, log, NULL);
	ferry_autofclose FILE *file = dir[0] ? fopen(path, "re") : NULL;
	ferry_autofree char *line = NULL;
	size_t size = 0;

	if (!file)
		return !dir[0] || errno == ENOENT ? 0 : -errno;
	while (getline(&line, &size, file) >= 0) {
		const char *match = strstr(line, needle);

		if (!match)
			continue;
		if (ret_text)
			*ret_text = g_strchomp(g_strdup(match));
		return 1;
	}
	return ferror(file) ? -EIO : 0;
}

void criu_explain(const char *dir, const char *log, struct ferry_error *err)
{
	g_autofree char *line = NULL;
	const char *text;
	int code, errnum;

	/* "(00.012345) Error (criu/files-reg.c:2175): File data/x has bad size 1 (expect 2)" */
	if (!err || err->err == ETIMEDOUT || search_log(dir, log, "Error (", &line) <= 0)
		return;
	text = strstr(line, "): ");
	code = err->code;
	errnum = err->err;
	error_clear(err);
	error_set(err, code, errnum, "CRIU: %s", text ? text + 3 : line);
}

enum criu_progress criu_restore_progress(const char *dir)
{
	g_autofree char *log = g_build_filename(dir, CRIU_RESTORE_LOG, NULL);

	/* CRIU does nothing unless it can create its log. */
	if (!dir[0] || (access(log, F_OK) < 0 && errno == ENOENT))
		return CRIU_NOT_STARTED;
	/*
	 * CRIU logs this line before it unlocks the network and resumes the processes. The log is
	 * not buffered, but on a full disk a missing line proves nothing.
	 */
	if (search_log(dir, CRIU_RESTORE_LOG, "Running post-restore scripts", NULL) != 0 ||
	    io_free_space(dir) < DUMP_OVERHEAD)
		return CRIU_MAY_HAVE_RESUMED;
	return search_log(dir, CRIU_RESTORE_LOG, "", NULL) ? CRIU_NOT_RESUMED : CRIU_NOT_STARTED;
}

bool criu_has_dumped(const char *dir)
{
	return search_log(dir, CRIU_DUMP_LOG, "Dumping finished successfully", NULL) > 0;
}

bool criu_has_restored(const char *dir)
{
	return search_log(dir, CRIU_RESTORE_LOG, "Restore finished successfully", NULL) > 0;
}

/* CRIU dumps private pages once for each process that maps them, and shared ones once. */
uint64_t criu_estimate_size(pid_t pid)
{
	g_autofree char *root = g_strdup_printf("%d", (int)pid);
	g_autoptr(GPtrArray) pids = list_tree(root);
	uint64_t kib = 0;

	for (guint i = 0; i < pids->len; i++) {
		g_autofree char *rollup =
			io_try_read(PROC_FILE_MAX, "/proc/%s/smaps_rollup", (char *)pids->pdata[i]);

		if (rollup)
			kib += proc_parse_field(rollup, "\nAnonymous:") +
			       proc_parse_field(rollup, "\nPss_Shmem:") +
			       proc_parse_field(rollup, "\nSwap:");
	}
	return kib * 1024 + DUMP_OVERHEAD;
}

int criu_check_profile(const char *label, struct ferry_error *err)
{
	g_autofree char *list = io_try_read(APPARMOR_PROFILES_MAX, APPARMOR_PROFILES);
	g_autofree char *lines = g_strconcat("\nunconfined (\n", list, NULL);
	g_auto(GStrv) profiles = g_strsplit(label, "//&", 0);

	for (char **profile = profiles; *profile; profile++) {
		g_autofree char *line = g_strconcat("\n", *profile, " (", NULL);

		if (!strstr(lines, line))
			return error_set(err, OCF_ERR_INSTALLED, ENOPKG,
					 "this node lacks the checkpoint's AppArmor profile %s; "
					 "see aa-status",
					 *profile);
	}
	return 0;
}

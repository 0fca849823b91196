/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The hypervisor driver for qemu:///system. */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/proc.h"
#include "lib/vm/domain/domxml.h"
#include "lib/vm/virt/qemu_priv.h"
#include "lib/vm/virt/virt_priv.h"

#define QEMU_STATUS_DIR "/run/libvirt/qemu"
#define QEMU_LOG_DIR "/var/log/libvirt/qemu"

/* libvirt's QEMU command lines have tens of KiB. */
#define CMDLINE_MAX (1024 * 1024)

/* A log that grows by more than this during a migration is not used as evidence. */
#define LOG_READ_MAX (1024 * 1024)

/* How long an abort waits for a switchover that sends nothing, as when the target has died. */
#define SWITCHOVER_POLLS 50
#define SWITCHOVER_POLL_MS 20

#define IMAGE_FORMAT "image_format" /* VIR_DOMAIN_SAVE_PARAM_IMAGE_FORMAT, since libvirt 11.2 */

/* struct _virQEMUSaveHeader, in libvirt's src/qemu/qemu_saveimage.h */
#define SAVE_HEADER_SIZE 92
#define SAVE_MAGIC_SIZE 16
#define SAVE_MAGIC_PARTIAL "LibvirtQemudPart"
#define SAVE_MAGIC_COMPLETE "LibvirtQemudSave"

/* In QEMU's options a comma ends a value, and two commas stand for one (qemu(1)). */
static bool option_value_is(const char *value, const char *expected)
{
	for (; *expected; expected++)
		if (*value++ != *expected || (*expected == ',' && *value++ != ','))
			return false;
	return value[0] == '\0' || (value[0] == ',' && value[1] != ',');
}

static bool option_names_domain(const char *option, const char *value, const char *domain,
				const char *uuid)
{
	if (domain && strcmp(option, "-name") == 0 && strncmp(value, "guest=", 6) == 0)
		return option_value_is(value + 6, domain);
	return uuid && strcmp(option, "-uuid") == 0 && strcasecmp(value, uuid) == 0;
}

/*
 * Returns 1 on a match; 0 if there is none or the process has exited; -ENODATA if it is exiting and
 * its arguments are gone; or another -errno.
 */
static int cmdline_matches(pid_t pid, const char *domain, const char *uuid)
{
	ferry_autofree char *text = NULL;
	g_autofree char *path = g_strdup_printf("/proc/%ld/cmdline", (long)pid);
	size_t len;
	int r = io_read_file(path, CMDLINE_MAX, &text, &len);

	if (r == -ENOENT || r == -ESRCH)
		return 0;
	if (r == -EFBIG) /* too long to be QEMU */
		return 0;
	if (r < 0)
		return r;
	if (len == 0)
		return -ENODATA;
	for (const char *arg = text, *end = text + len; arg < end;) {
		const char *next = arg + strlen(arg) + 1;

		if (next < end && option_names_domain(arg, next, domain, uuid))
			return 1;
		arg = next;
	}
	return 0;
}

/*
 * The process that holds the write lock on the domain's pid file, or 0. libvirt takes that lock for
 * QEMU before it drops root's privileges (virCommandSetPidFile), so nobody else can have it.
 */
static pid_t pid_file_holder(const char *domain)
{
	struct flock lock = { .l_type = F_RDLCK, .l_whence = SEEK_SET };
	ferry_autoclose int fd = -1;
	char path[PATH_MAX];

	if (!domain)
		return 0;
	snprintf(path, sizeof path, QEMU_STATUS_DIR "/%s.pid", domain);
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
	if (fd < 0 || fcntl(fd, F_GETLK, &lock) < 0 || lock.l_type == F_UNLCK || lock.l_pid < 0)
		return 0;
	return lock.l_pid;
}

/*
 * Whether this node's libvirt could have started PID, judging by its executable, PID namespace and
 * user. The arguments and the user are not enough, because anybody can pass any arguments to a
 * set-user-ID program.
 */
static bool is_system_qemu(pid_t pid)
{
	char path[48], exe[PATH_MAX] = "";
	struct stat st, ref;

	snprintf(path, sizeof path, "/proc/%ld/exe", (long)pid);
	/* Without CAP_SYS_PTRACE the link is unreadable, and the checks below have to suffice. */
	if (readlink(path, exe, sizeof exe - 1) < 0) {
		if (errno != EACCES)
			return false;
	} else if (!strstr(basename(exe), "qemu-system") && !strstr(basename(exe), "qemu-kvm")) {
		return false;
	}
	snprintf(path, sizeof path, "/proc/%ld/ns/pid", (long)pid);
	if (stat(path, &st) == 0 && stat("/proc/self/ns/pid", &ref) == 0 && st.st_ino != ref.st_ino)
		return false; /* in a container */
	snprintf(path, sizeof path, "/proc/%ld", (long)pid);
	if (stat(path, &st) < 0)
		return false;
	return st.st_uid == geteuid() || (stat(QEMU_LIB_DIR, &ref) == 0 && st.st_uid == ref.st_uid);
}

bool qemu_process_matches(pid_t pid, const char *domain, const char *uuid)
{
	return (pid == pid_file_holder(domain) || is_system_qemu(pid)) &&
	       cmdline_matches(pid, domain, uuid) == 1;
}

int qemu_process_has_uuid(pid_t pid, const char *uuid)
{
	return cmdline_matches(pid, NULL, uuid);
}

static pid_t qemu_find_process(const char *domain, const char *uuid)
{
	ferry_autoclosedir DIR *dir = NULL;
	pid_t pid = pid_file_holder(domain);
	struct dirent *entry;

	/* An exiting process counts: while it has files open, a write may still reach the disk. */
	if (pid > 0 && cmdline_matches(pid, domain, uuid) != 0)
		return pid;
	dir = opendir("/proc");
	if (!dir)
		return -errno;
	while (errno = 0, (entry = readdir(dir))) {
		int r;

		if (!isdigit((unsigned char)entry->d_name[0]))
			continue;
		pid = (pid_t)strtol(entry->d_name, NULL, 10);
		r = is_system_qemu(pid) ? cmdline_matches(pid, domain, uuid) : 0;
		if (r != 0 && r != -ENODATA)
			return r < 0 ? r : pid;
	}
	return -errno;
}

static bool qemu_is_alive(struct domstatus *status)
{
	return qemu_process_matches(status->pid, status->name, status->uuid);
}

/*
 * Read the log from domlog_tail_offset(POSITION) to its end; 0 stands for its current size, which
 * is returned in *RET_SIZE. NULL if it is unreadable.
 */
static char *read_log(const char *domain, uint64_t position, uint64_t *ret_size)
{
	ferry_autofree char *path = g_strdup_printf(QEMU_LOG_DIR "/%s.log", domain);
	ferry_autoclose int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	ferry_autofree char *text = NULL;
	struct stat st;
	uint64_t size, from;

	if (fd < 0 || fstat(fd, &st) < 0 || st.st_size <= 0)
		return NULL;
	size = (uint64_t)st.st_size;
	from = domlog_tail_offset(position ? position : size);
	if (size < position || size - from > LOG_READ_MAX)
		return NULL;
	text = malloc((size_t)(size - from));
	if (!text || io_pread_all(fd, text, (size_t)(size - from), (off_t)from) < 0)
		return NULL;
	*ret_size = size;
	return take_ptr(text);
}

static struct domlog_position qemu_log_position(const char *domain)
{
	uint64_t size = 0;
	ferry_autofree char *text = read_log(domain, 0, &size);

	return domlog_position(text, size);
}

static bool qemu_log_migrated(const char *domain, const struct domlog_position *since)
{
	uint64_t size = 0;
	ferry_autofree char *text = since->size ? read_log(domain, since->size, &size) : NULL;

	return text &&
	       domlog_migrated(since, text, (size_t)(size - domlog_tail_offset(since->size)));
}

static bool qemu_log_started(const char *domain, const struct domlog_position *since)
{
	uint64_t size = 0;
	/* A log that was empty is read from its beginning. */
	ferry_autofree char *text = read_log(domain, MAX(since->size, 1), &size);

	return !text ||
	       domlog_started(since, text, (size_t)(size - domlog_tail_offset(since->size)));
}

bool qemu_log_reverting(const char *domain)
{
	uint64_t size = 0;
	ferry_autofree char *text = read_log(domain, 0, &size);
	g_autofree char *tail = g_strndup(text, (size_t)(size - domlog_tail_offset(size)));
	const char *last = tail ? g_strrstr(tail, ": shutting down, reason=") : NULL;

	return !last || g_str_has_prefix(strchr(last, '='), "=from snapshot");
}

int qemu_log_flush(const char *domain, struct domlog_position *ret_position,
		   struct ferry_error *err)
{
	g_autofree char *path = g_strdup_printf(QEMU_LOG_DIR "/%s.log", domain);
	int r;

	if (ret_position)
		*ret_position = qemu_log_position(domain);
	r = io_sync(path);
	/* A missing log is never taken as proof of anything. */
	if (r < 0 && r != -ENOENT)
		return error_errno(err, -r, "cannot flush %s", path);
	return 0;
}

bool qemu_log_may_have_left(const char *domain, const struct domlog_position *since)
{
	uint64_t size = 0;
	ferry_autofree char *text = read_log(domain, MAX(since->size, 1), &size);

	return !text ||
	       domlog_may_have_left(since, text, (size_t)(size - domlog_tail_offset(since->size)));
}

bool qemu_log_changed(const char *domain, int64_t since_ms)
{
	g_autofree char *path = g_strdup_printf(QEMU_LOG_DIR "/%s.log", domain);
	struct stat st;

	if (stat(path, &st) < 0)
		return errno != ENOENT;
	return (int64_t)st.st_mtim.tv_sec * 1000 + st.st_mtim.tv_nsec / 1000000 > since_ms;
}

static int qemu_finish_save_header(void *header, struct ferry_error *err)
{
	if (memcmp(header, SAVE_MAGIC_PARTIAL, SAVE_MAGIC_SIZE) != 0)
		return error_fail(err, EPROTO, "save image: unsupported format '%.16s'",
				  (const char *)header);
	memcpy(header, SAVE_MAGIC_COMPLETE, SAVE_MAGIC_SIZE);
	return 0;
}

/* Whether the domain has an outgoing migration with more to send. If so, fills *RET_STATUS. */
static bool is_sending(struct virt_dom *dom, struct domstatus *ret_status)
{
	const char *name = libvirt.virDomainGetName(dom->dom);

	return name && virt_status_read(name, ret_status) == 0 &&
	       ret_status->job == VIRT_JOB_MIGRATION_OUT && !ret_status->sent;
}

/*
 * QEMU 7.2 must not be cancelled between pausing the guest and sending its last memory. As it
 * enters the state "pre-switchover", it would remain "cancelling" and paused for ever. As it enters
 * "device", it would resume the guest with inactive disks, and crash at the first write. An abort
 * is likely to come just then, because a failed replication suspends QEMU's last flush.
 */
static void await_last_memory(struct virt_dom *dom)
{
	unsigned long long processed = 0;
	struct domstatus status;

	for (int i = 0; i < SWITCHOVER_POLLS && is_sending(dom, &status); i++) {
		const struct ferry_deadline prompt = deadline_in(SWITCHOVER_POLL_MS);
		virDomainJobInfo info;

		/* After QEMU's answer, the status file shows any pause that came before it. */
		if (libvirt.virDomainGetJobInfo(dom->dom, &info) < 0 || !is_sending(dom, &status) ||
		    status.state == VIRT_RUNNING)
			return;
		/* A slow query may have waited for the flush, and shows what was sent before it. */
		if (i > 0 && info.memProcessed != processed && !deadline_passed(prompt))
			return;
		processed = info.memProcessed;
		deadline_sleep(deadline_never(), SWITCHOVER_POLL_MS);
	}
}

static int qemu_abort_job(struct virt_dom *dom, struct ferry_deadline deadline)
{
	await_last_memory(dom);
	return libvirt.virDomainAbortJob(dom->dom);
}

static int qemu_start_time(pid_t pid, uint64_t *ret_start)
{
	return proc_start_time(pid, ret_start, NULL);
}

static uint64_t qemu_resident_memory(pid_t pid)
{
	ferry_autofree char *path = g_strdup_printf("/proc/%d/status", (int)pid);

	return proc_read_size(path, "RssAnon:");
}

static uint64_t qemu_shared_memory(void)
{
	return proc_read_size("/proc/meminfo", "MemTotal:");
}

/*
 * QEMU allocates each NUMA cell in one piece, and Linux refuses a piece that is larger than its
 * memory and swap: see overcommit_memory in proc(5).
 */
static int qemu_check_memory(const struct domxml *def, struct ferry_error *err)
{
	const uint64_t ram = qemu_shared_memory();
	const uint64_t swap = proc_read_size("/proc/meminfo", "SwapTotal:");
	const char *what = def->cell_mib == def->memory_mib ? "<memory>" : "largest NUMA <cell>";
	g_autofree char *overcommit = io_try_read(NAME_SIZE, "/proc/sys/vm/overcommit_memory");

	if (g_strcmp0(overcommit, "1\n") == 0)
		return 0;
	if (ram == 0)
		return error_fail(err, EIO, "cannot read MemTotal in /proc/meminfo");
	return virt_require_memory(def, what, def->cell_mib, ram + swap, err);
}

static bool qemu_needs_more_memory(const struct domxml *def, const struct domxml *other)
{
	return def->cell_mib > other->cell_mib;
}

/* This reads the status file, because libvirt's API would wait for a QEMU that is busy. */
static enum virt_job qemu_current_job(const char *domain, struct virt_dom *dom,
				      enum virt_state state)
{
	struct domstatus status;

	if (!virt_status_active(domain, &status) || status.job == VIRT_JOB_START ||
	    status.job == VIRT_JOB_MIGRATION_IN)
		return VIRT_JOB_NONE;
	return status.job;
}

/*
 * Override save_image_format in qemu.conf: "sparse" needs a seekable file, and a compressed image
 * would be compressed twice. Older libvirt rejects the parameter without side effects.
 */
static int qemu_save(struct virt_dom *dom, const char *path, const char *xml)
{
	virTypedParameterPtr params = NULL;
	int n = 0, size = 0, r = -1;

	if (libvirt.virTypedParamsAddString(&params, &n, &size, VIR_DOMAIN_SAVE_PARAM_FILE, path) ==
		    0 &&
	    (!xml || libvirt.virTypedParamsAddString(&params, &n, &size, VIR_DOMAIN_SAVE_PARAM_DXML,
						     xml) == 0) &&
	    libvirt.virTypedParamsAddString(&params, &n, &size, IMAGE_FORMAT, "raw") == 0)
		r = libvirt.virDomainSaveParams(dom->dom, params, n, VIR_DOMAIN_SAVE_PAUSED);
	libvirt.virTypedParamsFree(params, n);
	if (r < 0 && virt_api_errno() == VIR_ERR_ARGUMENT_UNSUPPORTED)
		r = libvirt.virDomainSaveFlags(dom->dom, path, xml, VIR_DOMAIN_SAVE_PAUSED);
	return r;
}

static int qemu_try_create(struct virt_conn *conn, const char *xml, struct ferry_error *err)
{
	const unsigned int flags = VIR_DOMAIN_START_PAUSED | VIR_DOMAIN_START_AUTODESTROY;
	virDomainPtr created = libvirt.virDomainCreateXML(conn->conn, xml, flags);
	virt_autodom struct virt_dom *dom = NULL;

	if (!created)
		return virt_api_error(err, "cannot create the domain");
	dom = virt_dom_wrap(created);
	return virt_destroy(dom, err);
}

const struct hypervisor_driver qemu_driver = {
	.name = "QEMU",
	.instance_name = "QEMU process",
	.search_error = "cannot search /proc for QEMU",
	.scheme = "qemu",
	.system_uri = QEMU_SYSTEM_URI,
	.domain_types = (const char *const[]){ "kvm", "qemu", NULL },
	.features = ~0U,
	.status_dir = QEMU_STATUS_DIR,
	.config_dir = "/etc/libvirt/qemu",
	.managed_save_dir = QEMU_LIB_DIR "/save",
	.native_format = "qemu-argv",
	.inert_interface = "user",
	.hook = "/etc/libvirt/hooks/qemu.d/ferry",
	.without_hook = "migrations have more downtime",
	.boot_flags = VIR_DOMAIN_START_FORCE_BOOT,
	.undefine_flags = VIR_DOMAIN_UNDEFINE_KEEP_NVRAM | VIR_DOMAIN_UNDEFINE_KEEP_TPM,
	.save = qemu_save,
	.save_header_size = SAVE_HEADER_SIZE,
	.finish_save_header = qemu_finish_save_header,
	.is_alive = qemu_is_alive,
	.abort_job = qemu_abort_job,
	.try_create = qemu_try_create,
	.find_instance = qemu_find_process,
	.instance_start = qemu_start_time,
	.instance_alive = proc_alive,
	.instance_wait_gone = proc_wait_gone,
	.instance_kill = proc_terminate,
	.instance_memory = qemu_resident_memory,
	.check_memory = qemu_check_memory,
	.needs_more_memory = qemu_needs_more_memory,
	.current_job = qemu_current_job,
	.shared_memory = qemu_shared_memory,
	.log_position = qemu_log_position,
	.log_migrated = qemu_log_migrated,
	.log_started = qemu_log_started,
	.activate_blocks = qmp_activate_blocks,
	.query_state = qmp_query_state,
	.has_never_run = qmp_is_prelaunch,
	.was_sent = qmp_was_sent,
};

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The hypervisor driver for xen:///system. See doc/design/xen.md. Source: libvirt's src/libxl. */
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <xxhash.h>

#include "lib/util/bounded.h"
#include "lib/util/dynlib.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/proc.h"
#include "lib/util/run.h"
#include "lib/vm/domain/domxml.h"
#include "lib/vm/domain/xl_list.h"
#include "lib/vm/virt/libvirt_conf.h"
#include "lib/vm/virt/virt_priv.h"
#include "lib/vm/virt/xen_priv.h"

#define SYSFS "/sys/hypervisor"
#define FEATURE_DOM0 (1U << 11) /* XENFEAT_dom0, in xen/features.h */
#define DOM0_SIZE "(^| )dom0_mem=((min:|max:)?\\d+[BKMGbkmg]?,?)+\\s" /* not 50% or -2G */
#define SMALL_FILE_MAX 4096
#define CONF_FILE_MAX 65536
#define STATUS_FILE_MAX 65536 /* /proc/PID/status grows with the number of possible CPUs */
#define RECORD_MAX (5U << 20) /* bytes; Xen's longest record has 1024 pages and their numbers */

#define XL_TIMEOUT_MS 20000
#define RESUME_TIMEOUT_MS 60000
#define POLL_MS 200
#define STOP_TIMEOUT_MS 10000
#define TUNNEL_STALL_MS 40000 /* libvirtd gives up a silent target after 30 s by default */
#define SHUTDOWN_EVENT_MS 2000 /* for libvirtd to react when a guest powers off or reboots */

/* struct _libxlSavefileHeader, in libvirt's libxl_conf.h. The XML and Xen's stream follow. */
#define SAVE_MAGIC "libvirt-xml\n \0 \r"
struct save_header {
	char magic[sizeof SAVE_MAGIC - 1];
	uint32_t version, xml_size, unused[10];
};

/* Returns 0 or -errno. */
static int read_number(const char *path, int base, unsigned long long *ret_value)
{
	ferry_autofree char *text = NULL;
	int r = io_read_file(path, SMALL_FILE_MAX, &text, NULL);

	*ret_value = r < 0 ? 0 : strtoull(text, NULL, base);
	return r;
}

static int xen_is_dom0(void)
{
	unsigned long long features;
	int r = read_number(SYSFS "/properties/features", 16, &features);

	if (r < 0 && r != -ENOENT)
		return r;
	return (features & FEATURE_DOM0) != 0;
}

/* Instances */

/* Returns as xl_list_find() does. A node that has booted without Xen has no domains. */
static int find_domain(const struct xl_query *query, struct xl_domain *ret_domain)
{
	ferry_autofree char *out = NULL;
	int r = xen_is_dom0();

	if (r <= 0)
		return r;
	r = RUN(deadline_in(XL_TIMEOUT_MS), &out, NULL, "xl", "list", "-v");
	if (r < 0)
		return r;
	return xl_list_find(out, query, ret_domain);
}

static int find_by_id(pid_t id, struct xl_domain *ret_domain)
{
	return find_domain(&(struct xl_query){ .id = id }, ret_domain);
}

static pid_t xen_find_instance(const char *name, const char *uuid)
{
	struct xl_domain domain = { 0 };
	int r = find_domain(&(struct xl_query){ .name = name, .uuid = uuid }, &domain);

	return r <= 0 ? r : domain.id;
}

/*
 * Derive the start value from the domain's UUID and the boot ID. Xen's domain IDs begin anew at
 * each boot, and wrap around after 32751 domains.
 */
static int xen_instance_start(pid_t id, uint64_t *ret_start)
{
	char boot_id[UUID_SIZE];
	struct xl_domain domain = { 0 };
	int r = find_by_id(id, &domain);

	if (r <= 0)
		return r < 0 ? r : -ESRCH;
	r = proc_boot_id(boot_id);
	if (r < 0)
		return r;
	*ret_start = XXH32(domain.uuid, UUID_SIZE, XXH32(boot_id, UUID_SIZE, 0)) + UINT64_C(1);
	return 0;
}

static bool xen_instance_alive(pid_t id, uint64_t start)
{
	uint64_t current = 0;
	int r = xen_instance_start(id, &current);

	return r < 0 ? r != -ESRCH : current == start;
}

static int xen_instance_wait_gone(pid_t id, uint64_t start, struct ferry_deadline deadline,
				  struct ferry_error *err)
{
	while (xen_instance_alive(id, start)) {
		if (!deadline_retry(deadline, POLL_MS))
			return error_fail(err, ETIMEDOUT, "Xen domain %d still exists; see xl list",
					  (int)id);
	}
	return 0;
}

/* "xl destroy" also fails if libvirtd has destroyed the domain first, so "xl list" decides. */
static int xen_instance_kill(pid_t id, struct ferry_deadline deadline, struct ferry_error *err)
{
	ferry_autofree char *number = g_strdup_printf("%d", (int)id);
	uint64_t start = 0;
	int r = xen_instance_start(id, &start);

	if (r == -ESRCH)
		return 0;
	if (r < 0)
		return virt_find_error(r, err);
	call_or_warn(run_checked, ARGV("xl", "destroy", number), deadline, NULL);
	return xen_instance_wait_gone(id, start, deadline, err);
}

static uint64_t xen_instance_memory(pid_t id)
{
	struct xl_domain domain = { 0 };

	return find_by_id(id, &domain) > 0 ? domain.memory_mib << 20 : 0;
}

/* Get the size KEY of `xl info`. Returns 0 or -errno. */
static int read_info_size(const char *key, uint64_t *ret_bytes, struct ferry_error *err)
{
	ferry_autofree char *out = NULL;
	const int r = RUN(deadline_in(XL_TIMEOUT_MS), &out, err, "xl", "info", key);

	if (r < 0)
		return r;
	if (!g_ascii_isdigit(out[0]))
		return error_fail(err, EPROTO, "xl info does not show %s", key);
	*ret_bytes = strtoull(out, NULL, 10) << 20;
	return 0;
}

/*
 * Get the memory that dom0 keeps at least. libvirt takes memory from dom0 for a guest if libxl.conf
 * says so, and by default unless dom0_mem has an absolute size: see libxlGetAutoballoonConf().
 */
static int read_dom0_reserve(uint64_t *ret_bytes, struct ferry_error *err)
{
	g_autofree char *conf = io_try_read(CONF_FILE_MAX, "/etc/libvirt/libxl.conf");
	g_auto(GStrv) autoballoon = conf ? libvirt_conf_get(conf, "autoballoon") : NULL;
	g_autofree char *options = NULL;
	const int r =
		RUN(deadline_in(XL_TIMEOUT_MS), &options, err, "xl", "info", "xen_commandline");
	bool is_fixed;

	if (r < 0)
		return r;
	if (autoballoon)
		is_fixed = g_strcmp0(autoballoon[0], "0") == 0;
	else
		is_fixed = g_regex_match_simple(DOM0_SIZE, options, G_REGEX_RAW, 0);
	*ret_bytes = is_fixed ? proc_read_size("/proc/meminfo", "MemTotal:") : 0;
	return 0;
}

/* A domain starts with its <currentMemory>, and can grow to its <memory>. */
static int xen_check_memory(const struct domxml *def, struct ferry_error *err)
{
	const bool is_ballooned = def->current_mib < def->memory_mib;
	uint64_t total = 0, dom0 = 0;
	int r = read_info_size("total_memory", &total, err);

	if (r == 0)
		r = read_dom0_reserve(&dom0, err);
	if (r < 0)
		return r;
	dom0 = MIN(dom0, total);
	if (!is_ballooned)
		return virt_require_memory(def, "<memory>", def->memory_mib, total - dom0, err);
	r = virt_require_memory(def, "<memory>", def->memory_mib, total, err);
	if (r < 0)
		return r;
	return virt_require_memory(def, "<currentMemory>", def->current_mib, total - dom0, err);
}

static bool xen_needs_more_memory(const struct domxml *def, const struct domxml *other)
{
	return def->memory_mib > other->memory_mib || def->current_mib > other->current_mib;
}

static uint64_t xen_unassigned_memory(void)
{
	uint64_t bytes = 0;

	read_info_size("free_memory", &bytes, NULL);
	return bytes;
}

/* States */

static bool xen_is_alive(struct domstatus *status)
{
	struct xl_domain domain = { 0 };

	if (status->id == 0 || find_by_id(status->id, &domain) <= 0 ||
	    g_ascii_strcasecmp(domain.uuid, status->uuid) != 0)
		return false;
	if (status->state == VIRT_RUNNING && domain.state >= XL_SUSPENDED)
		status->state = VIRT_UNKNOWN; /* only libvirtd knows whether a job explains it */
	/* libvirtd has died during a save. */
	if (status->state == VIRT_PMSUSPENDED && status->meta.state == RUN_META_HELD)
		status->state = VIRT_STRANDED;
	return true;
}

static pid_t get_id(struct virt_dom *dom)
{
	return (pid_t)libvirt.virDomainGetID(dom->dom);
}

static bool is_local(struct virt_dom *dom)
{
	ferry_autofree char *uri = libvirt.virConnectGetURI(libvirt.virDomainGetConnect(dom->dom));

	return uri && strstr(uri, ":///");
}

/*
 * Whether Xen has the domain suspended or shut down, while libvirtd has no job and reports it as
 * running. If so, *RET_STATE is Xen's state.
 */
static bool is_abandoned(struct virt_dom *dom, enum xl_state *ret_state)
{
	struct xl_domain domain = { 0 };
	int raw_state, raw_reason;

	/* Query the state after the job: if a job has just succeeded, the state has changed. */
	if (find_by_id(get_id(dom), &domain) <= 0 || domain.state < XL_SUSPENDED ||
	    virt_job_active(dom, NULL) != 0 ||
	    libvirt.virDomainGetState(dom->dom, &raw_state, &raw_reason, 0) < 0 ||
	    raw_state != VIR_DOMAIN_RUNNING)
		return false;
	*ret_state = domain.state;
	return true;
}

/*
 * Get the real state of a domain that libvirt reports as running. libvirtd misses the shutdown of a
 * domain that has ever been suspended and resumed.
 */
static enum virt_state examine_running(struct virt_dom *dom)
{
	enum xl_state state;

	if (!is_abandoned(dom, &state))
		return VIRT_RUNNING;
	if (state == XL_SHUT_DOWN)
		deadline_sleep(deadline_never(), SHUTDOWN_EVENT_MS);
	if (!is_abandoned(dom, &state))
		return VIRT_RUNNING;
	return state == XL_SUSPENDED ? VIRT_STRANDED : VIRT_CRASHED;
}

static void xen_amend_info(struct virt_dom *dom, struct virt_info *info)
{
	if (info->state == VIRT_OFF && virt_job_active(dom, NULL) == 1) {
		info->state = VIRT_PAUSED_MIGRATING; /* arriving, being restored, or rebooting */
	} else if (info->state == VIRT_UNKNOWN && info->raw_state == VIR_DOMAIN_PAUSED) {
		info->state = VIRT_PAUSED_USER; /* a restarted libvirtd has lost the reason */
		info->raw_reason = VIR_DOMAIN_PAUSED_USER;
	} else if (info->state == VIRT_RUNNING && is_local(dom)) {
		info->state = examine_running(dom);
	}
}

static enum virt_state xen_query_state(struct virt_dom *dom)
{
	struct virt_info info;

	return virt_get_info(dom, &info, NULL) < 0 ? VIRT_UNKNOWN : info.state;
}

/* Jobs */

/* The status file does not name the job, and libvirt's API does not tell its kind. */
static enum virt_job xen_current_job(const char *domain, struct virt_dom *dom,
				     enum virt_state state)
{
	if (dom && state == VIRT_RUNNING && virt_job_active(dom, NULL) == 1)
		return VIRT_JOB_UNKNOWN;
	return VIRT_JOB_NONE;
}

static int xen_save(struct virt_dom *dom, const char *path, const char *xml)
{
	return libvirt.virDomainSaveFlags(dom->dom, path, NULL, 0);
}

/* Refuse a disk that dom0 caches. libvirt makes such a check only for QEMU. */
static int xen_check_migration(struct virt_dom *dom, struct ferry_error *err)
{
	ferry_autofree struct domxml *def = NULL;
	const struct domxml_disk *disk;
	int r = virt_get_live_def(dom, &def, err);

	if (r < 0)
		return r;
	disk = domxml_find_cached_disk(def);
	if (!disk)
		return 0;
	return error_fail(err, EINVAL,
			  "%s: dom0 caches its disk %s, so a live migration would lose writes; use "
			  "a raw block device with the driver phy, or set allow-migrate=false",
			  def->name, disk->target);
}

/*
 * If PID is the libxl-save-helper of domain ID, return the descriptor to which it writes; else -1.
 * The helper's arguments are "--save-domain STREAM_FD CONTROL_FD ID ...".
 */
static int find_stream(const char *pid, pid_t id)
{
	ferry_autofree char *link = g_strdup_printf("/proc/%s/exe", pid);
	ferry_autofree char *path = g_strdup_printf("/proc/%s/cmdline", pid);
	ferry_autofree char *exe = g_file_read_link(link, NULL), *text = NULL;
	const char *args[5];
	size_t len, count = 0;
	struct stat st;

	if (!exe || !g_str_has_suffix(exe, "/libxl-save-helper") || stat(path, &st) < 0 ||
	    st.st_uid != 0 || io_read_file(path, SMALL_FILE_MAX, &text, &len) < 0)
		return -1;
	for (size_t at = 0; at < len && count < G_N_ELEMENTS(args); at += strlen(text + at) + 1)
		args[count++] = text + at;
	if (count < G_N_ELEMENTS(args) || strcmp(args[1], "--save-domain") != 0 ||
	    atoi(args[4]) != id)
		return -1;
	return atoi(args[2]);
}

/* Open STREAM of the helper PID if it is a tunnel's pipe, and no socket, file or FIFO; else -1. */
static int open_tunnel(const char *pid, int stream)
{
	g_autofree char *path = g_strdup_printf("/proc/%s/fd/%d", pid, stream);
	g_autofree char *target = g_file_read_link(path, NULL);

	if (!target || !g_str_has_prefix(target, "pipe:"))
		return -1;
	return open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
}

/* Write empty records of a mandatory type that Xen does not define. This never blocks. */
static void send_invalid_records(int tunnel)
{
	g_autofree uint32_t *words = g_malloc0(RECORD_MAX);

	for (size_t i = 0; i < RECORD_MAX / sizeof *words; i += 2)
		words[i] = INT32_MAX;
	if (fcntl(tunnel, F_SETPIPE_SZ, 2 * RECORD_MAX) < 0 || write(tunnel, words, RECORD_MAX) < 0)
		log_warning("cannot end the migration's tunnel: %s", strerror(errno));
}

/* Stop the helper PID. Returns false if it has exited first, perhaps with success. */
static bool stop_helper(pid_t pid, int pidfd)
{
	const struct ferry_deadline deadline = deadline_in(STOP_TIMEOUT_MS);
	uint64_t start;
	char state;

	do {
		if (proc_signal(pidfd, SIGSTOP) < 0 || proc_start_time(pid, &start, &state) < 0)
			return false;
	} while (state != 'T' && deadline_retry(deadline, POLL_MS));
	return state == 'T';
}

/* Whether the helper's parent, libvirtd, may still have the thread that reads DOMAIN's tunnel. */
static bool has_tunnel_thread(const char *pid, const char *domain)
{
	ferry_autofree char *status = io_try_read(STATUS_FILE_MAX, "/proc/%s/status", pid);
	g_autofree char *tasks =
		g_strdup_printf("/proc/%d/task", (int)proc_parse_field(status, "\nPPid:"));
	/* The kernel keeps 15 bytes of a name, so another domain's thread can match as well. */
	g_autofree char *wanted = g_strdup_printf("mig-%.11s\n", domain);
	g_autoptr(GDir) dir = g_dir_open(tasks, 0, NULL);
	const char *task;

	while (dir && (task = g_dir_read_name(dir))) {
		ferry_autofree char *name = io_try_read(SMALL_FILE_MAX, "%s/%s/comm", tasks, task);

		if (name && strcmp(name, wanted) == 0)
			return true;
	}
	return false;
}

/*
 * Wait until libvirtd has taken everything from TUNNEL, or has stopped reading it. Once the helper
 * has exited, libxlMigrationSrcStopTunnel() cancels the reading thread. If that is still sending,
 * the connection stays open and perhaps locked, and then its next keepalive hangs libvirtd.
 */
static void await_idle_tunnel(int tunnel, const char *pid, const char *domain,
			      struct ferry_deadline deadline)
{
	struct ferry_deadline stalled = deadline;
	int left = 0, before = 0;

	while (ioctl(tunnel, FIONREAD, &left) == 0 && left > 0 && has_tunnel_thread(pid, domain)) {
		if (left != before)
			stalled = deadline_min(deadline, TUNNEL_STALL_MS);
		before = left;
		if (!deadline_retry(stalled, POLL_MS)) {
			log_warning("%s: cancelling a migration whose tunnel is still busy; "
				    "restart libvirtd if it stops answering",
				    domain);
			return;
		}
	}
	trace_event("tunnel-idle", "%s: %d bytes were not sent", domain, left);
}

/*
 * After a failure, libxlDoMigrateSrcP2P() waits for the target before it closes its tunnel, and the
 * target waits for more data. So make the target fail too, with invalid records. They are sent
 * while the helper is stopped, and are longer than any record of its own. The target therefore
 * meets one before the end of the stream, even if the helper has already written everything.
 */
static void abort_helper(const char *pid, int pidfd, int stream, const char *domain,
			 struct ferry_deadline deadline)
{
	ferry_autoclose int tunnel = open_tunnel(pid, stream);
	const bool is_stopped = tunnel >= 0 && stop_helper(atoi(pid), pidfd);

	if (proc_signal(pidfd, SIGTERM) == 0 && is_stopped) {
		send_invalid_records(tunnel);
		await_idle_tunnel(tunnel, pid, domain, deadline);
	}
	proc_signal(pidfd, SIGCONT);
}

/* libvirt cannot abort a Xen job, so terminate the save helper, as libxl does to cancel. */
static int xen_abort_job(struct virt_dom *dom, struct ferry_deadline deadline)
{
	g_autoptr(GDir) dir = g_dir_open("/proc", 0, NULL);
	const char *name;

	while (dir && (name = g_dir_read_name(dir))) {
		/* If a signal still reaches PIDFD, all that was read since was of that process. */
		ferry_autoclose int pidfd = atoi(name) > 0 ? proc_open(atoi(name)) : -1;
		const int stream = pidfd >= 0 ? find_stream(name, get_id(dom)) : -1;

		if (stream >= 0 && is_local(dom))
			abort_helper(name, pidfd, stream, libvirt.virDomainGetName(dom->dom),
				     deadline);
	}
	return 0;
}

/*
 * Resume a suspended domain through libxl, because neither libvirt nor xl has a command for that.
 * The library's name changes with each release of Xen, but these functions do not, so Ferry needs
 * no headers and runs with any release.
 */
static int resume_in_child(void *arg, void *reply, struct ferry_error *err)
{
	struct {
		void *(*xtl_createlogger_stdiostream)(FILE *file, int level, unsigned int flags);
		int (*libxl_ctx_alloc)(void **ctx, int version, unsigned int flags, void *logger);
		int (*libxl_domain_resume)(void *ctx, uint32_t id, int cancel, const void *how);
	} api;
	const struct dynlib_symbol symbols[] = { DYNLIB_SYMBOL(
		xtl_createlogger_stdiostream) DYNLIB_SYMBOL(libxl_ctx_alloc)
							 DYNLIB_SYMBOL(libxl_domain_resume) };
	const int level_error = 8; /* XTL_ERROR, in xentoollog.h */
	const pid_t id = *(const pid_t *)arg;
	ferry_autofree char *soname = NULL;
	unsigned long long major, minor;
	char messages[256] = "";
	void *ctx = NULL;
	bool failed;
	FILE *log;
	int r;

	read_number(SYSFS "/version/major", 10, &major);
	read_number(SYSFS "/version/minor", 10, &minor);
	soname = g_strdup_printf("libxenlight.so.%llu.%llu", major, minor);
	r = dynlib_load(soname, "Xen's tools", symbols, G_N_ELEMENTS(symbols), err);
	if (r < 0)
		return r;
	log = fmemopen(messages, sizeof messages - 1, "w");
	if (!log)
		return error_fail(err, ENOMEM, "out of memory");
	failed = api.libxl_ctx_alloc(&ctx, 0, 0,
				     api.xtl_createlogger_stdiostream(log, level_error, 0)) != 0 ||
		 api.libxl_domain_resume(ctx, (uint32_t)id, 1, NULL) != 0;
	fclose(log);
	if (failed)
		return error_fail(err, EIO, "cannot resume Xen domain %d: %s", (int)id,
				  g_strchomp(messages));
	return 0;
}

static int xen_undo_suspend(struct virt_dom *dom, struct ferry_error *err)
{
	pid_t id = get_id(dom);
	int r;

	if (examine_running(dom) != VIRT_STRANDED)
		return 0;
	r = bounded("libxl", resume_in_child, &id, NULL, 0, deadline_in(RESUME_TIMEOUT_MS), err);
	if (r == 0)
		trace_event("suspend-undone", "%s", libvirt.virDomainGetName(dom->dom));
	return r;
}

static void *xen_replace_save_xml(int (*read)(void *, void *, size_t, struct ferry_error *),
				  void *arg, const char *xml, size_t *ret_len,
				  struct ferry_error *err)
{
	g_autofree char *old = NULL;
	struct save_header header;
	char *start;

	if (read(arg, &header, sizeof header, err) < 0)
		return NULL;
	if (memcmp(header.magic, SAVE_MAGIC, sizeof header.magic) != 0 ||
	    header.xml_size > DOMXML_MAX) {
		error_fail(err, EPROTO, "save image: unsupported format");
		return NULL;
	}
	old = g_malloc(header.xml_size);
	if (read(arg, old, header.xml_size, err) < 0)
		return NULL;
	header.xml_size = (uint32_t)strlen(xml) + 1;
	*ret_len = sizeof header + header.xml_size;
	start = g_malloc(*ret_len);
	memcpy(start, &header, sizeof header);
	memcpy(start + sizeof header, xml, header.xml_size);
	return start;
}

const struct hypervisor_driver xen_driver = {
	.name = "Xen",
#ifdef FERRY_WITHOUT_XEN
	.is_disabled = true,
#endif
	.instance_name = "Xen domain",
	.search_error = "cannot run xl list",
	.scheme = "xen",
	.system_uri = "xen:///system",
	.domain_types = (const char *const[]){ "xen", NULL },
	.features = 0,
	.status_dir = "/run/libvirt/libxl",
	.config_dir = "/etc/libvirt/libxl",
	.managed_save_dir = "/var/lib/libvirt/libxl/save",
	.native_format = "xen-xl",
	.inert_interface = "ethernet",
	.hook = "/etc/libvirt/hooks/libxl.d/ferry",
	.without_hook = "nothing refuses virsh start",
	.runs_this_host = xen_is_dom0,
	.save = xen_save,
	.replace_save_xml = xen_replace_save_xml,
	.is_alive = xen_is_alive,
	.amend_info = xen_amend_info,
	.abort_job = xen_abort_job,
	.find_instance = xen_find_instance,
	.instance_start = xen_instance_start,
	.instance_alive = xen_instance_alive,
	.instance_wait_gone = xen_instance_wait_gone,
	.instance_kill = xen_instance_kill,
	.instance_memory = xen_instance_memory,
	.check_memory = xen_check_memory,
	.needs_more_memory = xen_needs_more_memory,
	.query_state = xen_query_state,
	.current_job = xen_current_job,
	.check_migration = xen_check_migration,
	.unassigned_memory = xen_unassigned_memory,
	.undo_suspend = xen_undo_suspend,
};

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Waiting for a guest's libvirt jobs. */
#include "lib/vm/resource/libvirt_jobs.h"

#include <errno.h>
#include <sys/stat.h>

#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/statefile.h"
#include "lib/vm/resource/migration_file.h"
#include "lib/vm/virt/block.h"
#include "lib/vm/virt/hypervisor.h"

#define ABORT_POLL_MS 10
#define ABORT_WAIT_MS 5000 /* until a stop or migration tries again, and looks for a cancel */
#define POLL_MS 200
#define START_POLL_MS 50

static const struct statefile backup_lock = { STATEFILE_LOCK, ".backup", domain_name_valid };

/* AppArmor and SELinux let QEMU create files in the directory of its monitor. */
char *vm_backup_socket(const struct domstatus *status)
{
	g_autofree char *dir = g_path_get_dirname(status->monitor);

	return g_strconcat(dir, "/ferry-backup.sock", NULL);
}

bool vm_backup_is_ours(const struct domstatus *status)
{
	g_autofree char *path = vm_backup_socket(status);

	return status->job == VIRT_JOB_BACKUP && access(path, F_OK) == 0;
}

/* libvirt writes a definition to this path first, and gives up if it is a directory. */
static char *get_draft_path(const char *name)
{
	return g_strdup_printf("%s/%s.xml.new", hypervisor_get()->config_dir, name);
}

static int block_definition(struct virt_dom *dom, const char *name, struct ferry_error *err)
{
	g_autofree char *path = get_draft_path(name);
	struct virt_info info;
	int r = virt_get_info(dom, &info, err);

	if (r < 0 || info.persistent || g_file_test(path, G_FILE_TEST_IS_DIR))
		return r;
	if (access(path, F_OK) == 0)
		r = io_set_aside_if_present(path, err);
	if (r < 0)
		return r;
	/* On a read-only file system, libvirt cannot write either. */
	if (mkdir(path, 0700) < 0 && errno != EROFS)
		return error_errno(err, errno, "cannot create %s", path);
	return 0;
}

bool vm_backup_blocks_definition(const char *name)
{
	g_autofree char *path = get_draft_path(name);

	return g_file_test(path, G_FILE_TEST_IS_DIR);
}

int vm_backup_begin(struct virt_dom *dom, const char *name, const char *xml,
		    struct ferry_error *err)
{
	int r = block_definition(dom, name, err);

	if (r < 0)
		return r;
	r = virt_backup_begin(dom, xml, err);
	trace_event("backup-job-begun", "%s", name);
	return r;
}

static bool has_backup_job(const char *name, struct domstatus *status)
{
	return virt_status_active(name, status) && status->job == VIRT_JOB_BACKUP;
}

void vm_backup_abort(struct virt_dom *dom, const char *name, struct ferry_deadline deadline)
{
	g_autofree char *path = get_draft_path(name);
	struct domstatus status;

	if (dom && virt_status_active(name, &status) && vm_backup_is_ours(&status)) {
		/* The domain may have been undefined since the job began. */
		call_or_warn(block_definition, dom, name);
		virt_abort_job(dom, deadline);
		/* libvirt removes the socket first, and the scratch files last. */
		while (has_backup_job(name, &status) && deadline_retry(deadline, ABORT_POLL_MS))
			continue;
	}
	if (!vm_backup_blocks_definition(name))
		return;
	/* The query waits until libvirtd has finished with the end of the block job. */
	if (virt_status_active(name, &status) &&
	    (!dom || status.job == VIRT_JOB_BACKUP || virt_job_active(dom, NULL) != 0))
		return;
	rmdir(path);
}

int vm_backup_lock(const char *domain, struct ferry_deadline deadline, struct ferry_error *err)
{
	const int fd = statefile_lock(&backup_lock, domain, LOCK_EX, deadline, err);

	if (fd == -EWOULDBLOCK)
		return error_fail(err, EBUSY, "%s: an earlier backup has not ended yet; try again",
				  domain);
	return fd;
}

bool vm_backup_has_run(const char *domain)
{
	return statefile_exists(&backup_lock, domain);
}

bool vm_backup_is_locked(const char *domain)
{
	return statefile_is_locked(&backup_lock, domain, LOCK_SH);
}

int vm_busy_error(const struct vm_ctx *vm, enum virt_job job, struct ferry_error *err)
{
	return error_fail(err, EBUSY,
			  "%s: busy with a %s job; wait, or run: virsh domjobabort '%s'",
			  vm->domain, virt_job_name(job), vm->domain);
}

int vm_undo_suspend(struct vm_ctx *vm, struct ferry_error *err)
{
	int r;

	if (vm->info.state != VIRT_STRANDED)
		return 0;
	r = virt_undo_suspend(vm->dom, err);
	if (r < 0)
		return r;
	return vm_ctx_connect(vm, err);
}

int vm_await_idle(struct vm_ctx *vm, bool cancel, struct ferry_deadline deadline,
		  struct ferry_error *err)
{
	enum virt_job job = virt_current_job(vm->domain, vm->dom, vm->info.state);
	bool suspended = vm->info.state == VIRT_PMSUSPENDED;

	call_or_warn(vm_cross_revoke, vm->domain);
	if (job != VIRT_JOB_NONE) {
		trace_event("job-awaited", "%s: %s", vm->domain, virt_job_name(job));
		log_info("%s: %s its %s job", vm->domain, cancel ? "aborting" : "waiting for",
			 virt_job_name(job));
		if (cancel && job == VIRT_JOB_BACKUP)
			vm_backup_abort(vm->dom, vm->domain, deadline_min(deadline, ABORT_WAIT_MS));
		if (cancel && vm->dom)
			virt_abort_job(vm->dom, deadline_half(deadline));
	} else if (vm->info.state == VIRT_PAUSED_JOB) {
		/* The job has finished since VM->info was read. */
		return vm_ctx_connect(vm, err);
	} else if (!suspended) {
		return vm_undo_suspend(vm, err);
	}
	while (!deadline_passed(deadline)) {
		int r = cancel ? 0 : migration_check_cancel(vm->domain, err);

		if (r < 0)
			return r;
		/* The job gets its socket only a moment after it has begun. */
		if (job == VIRT_JOB_BACKUP)
			vm_backup_abort(vm->dom, vm->domain, deadline_min(deadline, ABORT_WAIT_MS));
		if (suspended && job == VIRT_JOB_NONE)
			virt_wake_up(vm->dom, NULL);
		deadline_sleep(deadline, POLL_MS);
		job = virt_current_job(vm->domain, vm->dom, vm->info.state);
		r = vm_ctx_connect(vm, err);
		if (r < 0)
			return r;
		suspended = vm->info.state == VIRT_PMSUSPENDED;
		if (job == VIRT_JOB_NONE && !suspended)
			return vm_undo_suspend(vm, err);
	}
	if (job == VIRT_JOB_NONE)
		return error_fail(err, EBUSY, "%s: timed out waking it from suspend to RAM",
				  vm->domain);
	return vm_busy_error(vm, job, err);
}

static int await_start_in_child(void *arg, void *reply, struct ferry_error *err)
{
	ferry_cleanup(vm_ctx_disconnect) struct vm_ctx *vm = arg;
	int r;

	vm->connect_deadline = deadline_in(0); /* without libvirtd nothing starts */
	while ((r = vm_ctx_connect(vm, err)) == 0 && vm->info.state == VIRT_PAUSED_MIGRATING)
		deadline_sleep(vm->opts->deadline, START_POLL_MS);
	return r;
}

void vm_await_start(struct vm_ctx *vm, struct ferry_deadline deadline)
{
	bounded("libvirt", await_start_in_child, vm, NULL, 0, deadline, NULL);
}

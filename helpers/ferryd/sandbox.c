/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The session sandbox: landlock(7) for file access, and seccomp(2) for everything else. */
#include "helpers/ferryd/sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/landlock.h>
#include <sched.h>
#include <seccomp.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

/* Missing from older kernel headers. */
#define FS_TRUNCATE (1ULL << 14)
#define FS_ALLOWED \
	(LANDLOCK_ACCESS_FS_READ_FILE | LANDLOCK_ACCESS_FS_READ_DIR | \
	 LANDLOCK_ACCESS_FS_WRITE_FILE | LANDLOCK_ACCESS_FS_MAKE_REG | \
	 LANDLOCK_ACCESS_FS_MAKE_DIR | LANDLOCK_ACCESS_FS_REMOVE_FILE | FS_TRUNCATE)
#define FS_ALL (2 * LANDLOCK_ACCESS_FS_MAKE_SYM - 1) /* in ABI version 1 */
#define NET_ALL 3 /* TCP bind and connect */
#define SCOPE_ALL 3 /* abstract sockets and signals */

/* The flags of open(2) that the seccomp filter compares */
#define OPEN_MASK (O_ACCMODE | O_TRUNC)

#ifdef __s390__
#define CLONE_FLAGS_ARG 1 /* clone(2), "C library/kernel differences" */
#else
#define CLONE_FLAGS_ARG 0
#endif

struct ruleset {
	uint64_t fs, net, scope; /* fields that the kernel does not support must be 0 */
};

/*
 * What a session, glibc, GnuTLS and the sanitizers call. libseccomp skips the names that belong
 * to other architectures. A session has root's uid even without capabilities, so nothing here may
 * create a socket, send a signal, or change the mode, owner or attributes of a file. Nor may it
 * truncate a file by its name, which Landlock restricts only since ABI version 3.
 */
static const char *const allowed[] = {
	/* descriptors */
	"read",
	"readv",
	"pread64",
	"write",
	"writev",
	"pwrite64",
	"lseek",
	"_llseek",
	"close",
	"poll",
	"ppoll",
	"ppoll_time64",
	/* the connection and the log */
	"recv",
	"recvfrom",
	"send",
	"setsockopt",
	"shutdown",
	/* files; Landlock decides which. The calls that open them are in allowed_if. */
	"mkdir",
	"mkdirat",
	"renameat",
	"renameat2",
	"unlink",
	"unlinkat",
	"getdents64",
	"stat",
	"fstat",
	"fstat64",
	"newfstatat",
	"fstatat64",
	"statx",
	"fstatfs",
	"fstatfs64",
	"flock",
	"ftruncate",
	"ftruncate64",
	"fallocate",
	"fsync",
	"fdatasync",
	"sync_file_range",
	"sync_file_range2",
	"arm_sync_file_range",
	"fadvise64",
	"fadvise64_64",
	"arm_fadvise64_64",
	/* memory */
	"brk",
	"munmap",
	"mremap",
	"madvise",
	/* threads */
	"futex",
	"futex_time64",
	"set_robust_list",
	"rseq",
	"sched_yield",
	"sched_getaffinity",
	"exit",
	"exit_group",
	/* receiving signals */
	"rt_sigaction",
	"rt_sigprocmask",
	"rt_sigreturn",
	"sigreturn",
	"sigaltstack",
	"restart_syscall",
	/* time, random numbers, identity */
	"clock_gettime",
	"clock_gettime64",
	"gettimeofday",
	"time",
	"nanosleep",
	"clock_nanosleep",
	"clock_nanosleep_time64",
	"getrandom",
	"getpid",
	"gettid",
	"geteuid",
	"geteuid32",
};

/* Calls that are allowed with certain arguments only. */
static const struct {
	const char *name;
	struct scmp_arg_cmp condition;
} allowed_if[] = {
	/*
	 * Landlock checks only reading and writing here, and access mode 3 asks for neither. Before
	 * ABI version 3 it also ignores O_TRUNC, which empties even a file that is not opened for
	 * writing. A filter cannot inspect the flags of openat2.
	 */
	{ "open", { 1, SCMP_CMP_MASKED_EQ, OPEN_MASK, O_RDONLY } },
	{ "open", { 1, SCMP_CMP_MASKED_EQ, OPEN_MASK, O_WRONLY } },
	{ "open", { 1, SCMP_CMP_MASKED_EQ, OPEN_MASK, O_RDWR } },
	{ "openat", { 2, SCMP_CMP_MASKED_EQ, OPEN_MASK, O_RDONLY } },
	{ "openat", { 2, SCMP_CMP_MASKED_EQ, OPEN_MASK, O_WRONLY } },
	{ "openat", { 2, SCMP_CMP_MASKED_EQ, OPEN_MASK, O_RDWR } },
	/*
	 * Allow threads only: a process would outlive ferryd. glibc falls back from clone3 to
	 * clone.
	 */
	{ "clone", { CLONE_FLAGS_ARG, SCMP_CMP_MASKED_EQ, CLONE_THREAD, CLONE_THREAD } },
	{ "mmap", { 2, SCMP_CMP_MASKED_EQ, PROT_EXEC, 0 } },
	{ "mmap2", { 2, SCMP_CMP_MASKED_EQ, PROT_EXEC, 0 } },
	{ "mprotect", { 2, SCMP_CMP_MASKED_EQ, PROT_EXEC, 0 } },
	/*
	 * F_SETOWN is left out because it can send signals, and F_DUPFD because load_filter()
	 * allows sendmsg for one descriptor number.
	 */
	{ "fcntl", { 1, SCMP_CMP_EQ, F_GETFL, 0 } },
	{ "fcntl", { 1, SCMP_CMP_EQ, F_SETFL, 0 } },
	{ "fcntl", { 1, SCMP_CMP_EQ, F_SETFD, 0 } },
	{ "fcntl64", { 1, SCMP_CMP_EQ, F_GETFL, 0 } },
	{ "fcntl64", { 1, SCMP_CMP_EQ, F_SETFL, 0 } },
	{ "fcntl64", { 1, SCMP_CMP_EQ, F_SETFD, 0 } },
	/* With an address, the log's socket would reach every datagram socket of the node. */
	{ "sendto", { 4, SCMP_CMP_EQ, 0, 0 } },
};

static int setup_error(const char *call, int errnum, struct ferry_error *err)
{
	return error_set(err, OCF_ERR_INSTALLED, errnum,
			 "cannot set up the session sandbox: %s: %s; the kernel, and any filter "
			 "around ferryd, must allow it",
			 call, strerror(errnum));
}

int sandbox_landlock_abi(void)
{
	long abi = syscall(SYS_landlock_create_ruleset, NULL, 0, LANDLOCK_CREATE_RULESET_VERSION);

	return abi < 0 ? -errno : (int)abi;
}

/* A directory that fails stays inaccessible; the session can still use the others. */
static void allow_directory(int rules, const char *dir, uint64_t rights)
{
	struct landlock_path_beneath_attr attr = { .allowed_access = rights };
	ferry_autoclose int fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);

	if (fd < 0 && errno == ENOENT && io_make_dirs(dir, 0700) == 0)
		fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
	attr.parent_fd = fd;
	if (fd < 0 ||
	    syscall(SYS_landlock_add_rule, rules, LANDLOCK_RULE_PATH_BENEATH, &attr, 0) < 0)
		log_warning("%s is not accessible to this session: %s", dir, strerror(errno));
}

static int restrict_files(const struct serve_opts *opts, struct ferry_error *err)
{
	const int abi = sandbox_landlock_abi();
	const struct ruleset all = {
		.fs = FS_ALL | (abi >= 3 ? FS_TRUNCATE : 0),
		.net = abi >= 4 ? NET_ALL : 0,
		.scope = abi >= 6 ? SCOPE_ALL : 0,
	};
	ferry_autoclose int rules = -1;

	if (abi < 0) /* sandbox_check() has reported it */
		return 0;
	rules = (int)syscall(SYS_landlock_create_ruleset, &all, sizeof all, 0);
	if (rules < 0)
		return setup_error("landlock_create_ruleset", errno, err);
	for (const char *const *dir = opts->stores; *dir; dir++)
		allow_directory(rules, *dir, FS_ALLOWED & all.fs);
	if (opts->files)
		allow_directory(rules, opts->files, FS_ALLOWED & all.fs);
	if (opts->run)
		allow_directory(rules, opts->run, FS_ALLOWED & all.fs);
	if (syscall(SYS_landlock_restrict_self, rules, 0) < 0)
		return setup_error("landlock_restrict_self", errno, err);
	return 0;
}

static int allow_call(scmp_filter_ctx filter, const char *name,
		      const struct scmp_arg_cmp *condition)
{
	return seccomp_rule_add_array(filter, SCMP_ACT_ALLOW, seccomp_syscall_resolve_name(name),
				      condition ? 1 : 0, condition);
}

static int load_filter(scmp_filter_ctx filter, int connection)
{
	const struct scmp_arg_cmp on_connection = { 0, SCMP_CMP_EQ, (scmp_datum_t)connection, 0 };
	int r = seccomp_attr_set(filter, SCMP_FLTATR_API_SYSRAWRC, 1);

	if (r < 0)
		return r;
	for (size_t i = 0; i < sizeof allowed / sizeof *allowed; i++) {
		r = allow_call(filter, allowed[i], NULL);
		if (r < 0)
			return r;
	}
	for (size_t i = 0; i < sizeof allowed_if / sizeof *allowed_if; i++) {
		r = allow_call(filter, allowed_if[i].name, &allowed_if[i].condition);
		if (r < 0)
			return r;
	}
	/* A filter cannot inspect the address in a msghdr, but TCP ignores it. */
	r = allow_call(filter, "sendmsg", &on_connection);
	if (r < 0)
		return r;
	return seccomp_load(filter);
}

static int restrict_calls(int connection, struct ferry_error *err)
{
	/* ENOSYS makes a newer glibc fall back to the older call that is on the list. */
	scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ERRNO(ENOSYS));
	int r;

	if (!filter)
		return setup_error("seccomp", ENOMEM, err);
	r = load_filter(filter, connection);
	seccomp_release(filter);
	if (r < 0)
		return setup_error("seccomp", -r, err);
	return 0;
}

int sandbox_enter(const struct serve_opts *opts, int connection, struct ferry_error *err)
{
	int r;

	if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0)
		return setup_error("PR_SET_NO_NEW_PRIVS", errno, err);
	r = restrict_files(opts, err);
	if (r < 0)
		return r;
	return restrict_calls(connection, err);
}

/* The test uses no directories, because one that hangs must not keep ferryd from starting. */
static int try_sandbox(void *arg, void *reply, struct ferry_error *err)
{
	static const char *const none[] = { NULL };
	const struct serve_opts opts = { .stores = none };

	return sandbox_enter(&opts, -1, err);
}

int sandbox_check(struct ferry_error *err)
{
	const int abi = sandbox_landlock_abi();

	if (abi < 0)
		log_warning("Landlock is not available (%s): sessions are not confined to their "
			    "directories; add landlock to the kernel's lsm= list",
			    strerror(-abi));
	return bounded("the sandbox test", try_sandbox, NULL, NULL, 0, deadline_never(), err);
}

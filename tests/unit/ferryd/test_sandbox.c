/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a sandboxed session can access, as far as the running kernel can enforce it. */
#include <errno.h>
#include <fcntl.h>
#include <linux/landlock.h>
#include <linux/openat2.h>
#include <pthread.h>
#include <seccomp.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cmocka.h>

#include "helpers/ferryd/sandbox.h"
#include "tests/unit/wrap.h"

static char tmpdir[] = "/tmp/ferry-test-sandbox.XXXXXX";

/* If it is not 0, the newest Landlock ABI that the sandbox gets to see. */
static long abi_limit;

WRAP(long, syscall, long number, ...)
{
	long arg[6], r;
	va_list ap;

	va_start(ap, number);
	for (size_t i = 0; i < sizeof arg / sizeof *arg; i++)
		arg[i] = va_arg(ap, long);
	va_end(ap);
	r = __real_syscall(number, arg[0], arg[1], arg[2], arg[3], arg[4], arg[5]);
	if (number == SYS_landlock_create_ruleset && !arg[0] && abi_limit && r > abi_limit)
		return abi_limit;
	return r;
}

static int write_to(const char *path)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	return fd < 0 ? errno : close(fd);
}

/* For the child process: exit with the line number of the first failed check. */
#define EXPECT(condition) \
	do { \
		if (!(condition)) \
			_exit(__LINE__ % 256); \
	} while (0)

static void check_file_access(void)
{
	struct stat st;

	EXPECT(write_to("store/new") == 0 &&
	       renameat(AT_FDCWD, "store/new", AT_FDCWD, "store/newer") == 0 &&
	       unlink("store/newer") == 0);
	EXPECT(mkdir("files/new", 0700) == 0 && write_to("files/new/er") == 0 &&
	       open("files/new", O_RDONLY | O_DIRECTORY) >= 0);
	EXPECT(write_to("run/new") == 0);
	EXPECT(write_to("new") == EACCES && write_to("other") == EACCES);
	EXPECT(open("other", O_RDONLY) < 0 && errno == EACCES);
	EXPECT(mkdir("newer", 0700) < 0 && errno == EACCES);
	EXPECT(unlink("other") < 0 && errno == EACCES);
	EXPECT(renameat(AT_FDCWD, "run/new", AT_FDCWD, "store/new") < 0 && errno == EXDEV);
	/* Landlock does not restrict stat(). */
	EXPECT(stat("other", &st) == 0);
}

#define DENIED(call) EXPECT((call) < 0 && errno == ENOSYS)

static void *thread_main(void *arg)
{
	return arg;
}

static void check_system_calls(int file, int log)
{
	const struct sockaddr_un service = { AF_UNIX, "service" };
	const struct msghdr message = { .msg_name = NULL };
	pthread_t thread;
	int n;

	DENIED(fchmod(file, 04777));
	DENIED(fsetxattr(file, "user.x", "", 0, 0));
	DENIED(chmod("other", 0666));
	DENIED(setxattr("other", "user.x", "", 0, 0));
	DENIED(fchown(file, 0, 0));
	DENIED(syscall(SYS_umask, 0));
	DENIED(truncate("other", 0));
	DENIED(symlink("/", "files/link"));
	DENIED(link("other", "files/link"));
	DENIED(ioctl(file, FIONREAD, &n));
	DENIED(socket(AF_UNIX, SOCK_STREAM, 0));
	DENIED(sendto(log, "", 1, 0, (const struct sockaddr *)&service, sizeof service));
	DENIED(sendmsg(log, &message, 0));
	DENIED(kill(getpid(), 0));
	DENIED(fcntl(log, F_SETOWN, getpid()));
	DENIED(fork());
	DENIED(execl("/bin/false", "false", NULL));
	EXPECT(mmap(NULL, 1, PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) == MAP_FAILED);
	EXPECT(pthread_create(&thread, NULL, thread_main, NULL) == 0);
	EXPECT(pthread_join(thread, NULL) == 0);
}

static void test_reach(void **state)
{
	static const char *const stores[] = { "store", NULL };
	const struct serve_opts opts = { .stores = stores, .files = "files", .run = "run" };
	long abi = syscall(SYS_landlock_create_ruleset, NULL, 0, LANDLOCK_CREATE_RULESET_VERSION);
	int status;
	pid_t pid;

	(void)state;
	if (abi <= 0)
		print_message("file access not tested: Landlock is unavailable: %s\n",
			      strerror(errno));
	assert_int_equal(write_to("other"), 0);
	pid = fork();
	if (pid == 0) {
		int file = open("other", O_RDWR), log = socket(AF_UNIX, SOCK_DGRAM, 0);

		EXPECT(file >= 0 && log >= 0 && sandbox_enter(&opts, -1, NULL) == 0);
		if (abi > 0)
			check_file_access();
		check_system_calls(file, log);
		_exit(0);
	}
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_true(WIFEXITED(status));
	if (WEXITSTATUS(status) != 0)
		fail_msg("line %d", WEXITSTATUS(status));
}

/* Returns the number of ways in which "other" could be opened or truncated. */
static int try_to_truncate(void)
{
	const struct open_how how = { .flags = O_ACCMODE | O_TRUNC };
	int successes = 0;

	for (int mode = 0; mode <= O_ACCMODE; mode++) {
		successes += openat(AT_FDCWD, "other", mode) >= 0;
		successes += openat(AT_FDCWD, "other", mode | O_TRUNC) >= 0;
#ifdef SYS_open
		successes += syscall(SYS_open, "other", mode) >= 0;
		successes += syscall(SYS_open, "other", mode | O_TRUNC) >= 0;
#endif
	}
	successes += syscall(SYS_openat2, AT_FDCWD, "other", &how, sizeof how) >= 0;
	successes += creat("other", 0600) >= 0;
	successes += truncate("other", 0) == 0;
	successes += ftruncate(open("other", O_PATH), 0) == 0;
	return successes;
}

/* Landlock restricts truncation only since ABI version 3. */
static void test_no_truncation(void **state)
{
	static const char *const stores[] = { "store", NULL };
	const struct serve_opts opts = { .stores = stores };

	(void)state;
	if (sandbox_landlock_abi() < 0)
		skip();
	assert_int_equal(write_to("other"), 0);
	assert_int_equal(truncate("other", 1), 0);
	for (long abi = 1; abi <= sandbox_landlock_abi(); abi++) {
		struct stat st;
		int status;
		pid_t pid = fork();

		if (pid == 0) {
			abi_limit = abi;
			EXPECT(sandbox_enter(&opts, -1, NULL) == 0);
			_exit(try_to_truncate());
		}
		assert_int_equal(waitpid(pid, &status, 0), pid);
		assert_int_equal(stat("other", &st), 0);
		assert_int_equal(st.st_size, 1);
		assert_int_equal(status, 0);
	}
}

/* Where an outer filter denies CALL, the check must fail and name it. */
static void check_reports(const char *call)
{
	int status;
	pid_t pid = fork();

	if (pid == 0) {
		scmp_filter_ctx outer = seccomp_init(SCMP_ACT_ALLOW);
		struct ferry_error err = FERRY_ERROR_INIT;

		EXPECT(sandbox_check(&err) == 0);
		EXPECT(seccomp_rule_add(outer, SCMP_ACT_ERRNO(EPERM),
					seccomp_syscall_resolve_name(call), 0) == 0);
		EXPECT(seccomp_load(outer) == 0);
		EXPECT(sandbox_check(&err) < 0 && strstr(err.text, call));
		_exit(0);
	}
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(status, 0);
}

static void test_failure_is_reported(void **state)
{
	(void)state;
	check_reports("seccomp");
	if (sandbox_landlock_abi() > 0)
		check_reports("landlock_restrict_self");
}

static int setup(void **state)
{
	(void)state;
	return mkdtemp(tmpdir) && chdir(tmpdir) == 0 ? 0 : -1;
}

static int teardown(void **state)
{
	static const char *const files[] = { "other", "files/new/er", "run/new" };
	static const char *const dirs[] = { "files/new", "files", "run", "store" };

	(void)state;
	for (size_t i = 0; i < sizeof files / sizeof *files; i++)
		unlink(files[i]);
	for (size_t i = 0; i < sizeof dirs / sizeof *dirs; i++)
		rmdir(dirs[i]);
	return rmdir(tmpdir);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_reach),
		cmocka_unit_test(test_no_truncation),
		cmocka_unit_test(test_failure_is_reported),
	};

	return cmocka_run_group_tests_name("sandbox", tests, setup, teardown);
}

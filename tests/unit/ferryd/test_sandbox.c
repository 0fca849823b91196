/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a session can still reach, as far as this kernel lets that be decided. */
#include <errno.h>
#include <fcntl.h>
#include <linux/landlock.h>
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

static char top[] = "/tmp/ferry-test-sandbox.XXXXXX";

static int write_to(const char *path)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	return fd < 0 ? errno : close(fd);
}

/* In a process of its own: 0, or the number of the first line that is not as it should be. */
#define WANT(what) \
	do { \
		if (!(what)) \
			_exit(__LINE__ % 256); \
	} while (0)

static void look_at_files(long version)
{
	struct stat st;

	WANT(write_to("store/new") == 0 &&
	     renameat(AT_FDCWD, "store/new", AT_FDCWD, "store/newer") == 0 &&
	     unlink("store/newer") == 0);
	WANT(mkdir("files/new", 0700) == 0 && write_to("files/new/er") == 0 &&
	     open("files/new", O_RDONLY | O_DIRECTORY) >= 0);
	WANT(write_to("run/new") == 0);
	WANT(write_to("new") == EACCES && write_to("other") == EACCES);
	WANT(open("other", O_RDONLY) < 0 && errno == EACCES);
	WANT(mkdir("newer", 0700) < 0 && errno == EACCES);
	WANT(unlink("other") < 0 && errno == EACCES);
	WANT(renameat(AT_FDCWD, "run/new", AT_FDCWD, "store/new") < 0 && errno == EXDEV);
	WANT(version < 3 || (open("other", O_RDONLY | O_TRUNC) < 0 && errno == EACCES));
	/* That much can be known of anything. */
	WANT(stat("other", &st) == 0);
}

#define DENIED(call) WANT((call) < 0 && errno == ENOSYS)

static void *thread_main(void *arg)
{
	return arg;
}

static void look_at_calls(int file, int log)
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
	WANT(mmap(NULL, 1, PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) == MAP_FAILED);
	WANT(pthread_create(&thread, NULL, thread_main, NULL) == 0);
	WANT(pthread_join(thread, NULL) == 0);
}

static void test_reach(void **state)
{
	static const char *const stores[] = { "store", NULL };
	const struct serve_opts o = { .stores = stores, .files = "files", .run = "run" };
	long version =
		syscall(SYS_landlock_create_ruleset, NULL, 0, LANDLOCK_CREATE_RULESET_VERSION);
	int status;
	pid_t pid;

	(void)state;
	if (version <= 0)
		print_message("files are not looked at: this kernel has no Landlock, or it is not "
			      "switched on: %s\n",
			      strerror(errno));
	assert_int_equal(write_to("other"), 0);
	pid = fork();
	if (pid == 0) {
		int file = open("other", O_RDWR), log = socket(AF_UNIX, SOCK_DGRAM, 0);

		WANT(file >= 0 && log >= 0 && sandbox_enter(&o, -1, NULL) == 0);
		if (version > 0)
			look_at_files(version);
		look_at_calls(file, log);
		_exit(0);
	}
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_true(WIFEXITED(status));
	if (WEXITSTATUS(status) != 0)
		fail_msg("line %d", WEXITSTATUS(status));
}

/* Where an outer filter denies CALL, the check must fail and name it. */
static void check_reports(const char *call)
{
	int status;
	pid_t pid = fork();

	if (pid == 0) {
		scmp_filter_ctx outer = seccomp_init(SCMP_ACT_ALLOW);
		struct ferry_error e = FERRY_ERROR_INIT;

		WANT(sandbox_check(&e) == 0);
		WANT(seccomp_rule_add(outer, SCMP_ACT_ERRNO(EPERM),
				      seccomp_syscall_resolve_name(call), 0) == 0);
		WANT(seccomp_load(outer) == 0);
		WANT(sandbox_check(&e) < 0 && strstr(e.text, call));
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
	return mkdtemp(top) && chdir(top) == 0 ? 0 : -1;
}

static int teardown(void **state)
{
	static const char *const files[] = { "other", "files/new/er", "run/new" }, *const dirs[] = {
		"files/new", "files", "run", "store"
	};

	(void)state;
	for (size_t i = 0; i < sizeof files / sizeof *files; i++)
		unlink(files[i]);
	for (size_t i = 0; i < sizeof dirs / sizeof *dirs; i++)
		rmdir(dirs[i]);
	return rmdir(top);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_reach),
		cmocka_unit_test(test_failure_is_reported),
	};

	return cmocka_run_group_tests_name("sandbox", tests, setup, teardown);
}

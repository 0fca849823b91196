/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The QEMU driver: which URIs select it, and which process belongs to a domain. */
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/sendfile.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/vm/virt/qemu_priv.h"

#define UUID "6e2fa1a2-0b5e-4c6a-9a53-2f8f0c2b7c11"

/*
 * A process that looks like libvirt's QEMU: a copy of the shell under its name. It waits for a pipe
 * that it holds open itself, because a child would look like it until its exec.
 */
static pid_t fake_qemu(const char *name, const char *uuid)
{
	pid_t pid = fork();

	if (pid == 0) {
		int copy = memfd_create("qemu-system-x86_64", 0);
		char path[32];
		int fds[2];

		if (pipe(fds) < 0 || dup2(fds[0], STDIN_FILENO) < 0)
			_exit(127);
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		sendfile(copy, open("/bin/sh", O_RDONLY), NULL, 1 << 30);
		snprintf(path, sizeof path, "/proc/self/fd/%d", copy);
		execl(path, "qemu-system-x86_64", "-c", "read line", "-name", name, "-S", "-uuid",
		      uuid, (char *)NULL);
		_exit(127);
	}
	assert_true(pid > 0);
	return pid;
}

static void kill_and_reap(pid_t pid)
{
	kill(pid, SIGKILL);
	waitpid(pid, NULL, 0);
}

static bool wait_for_match(pid_t pid, const char *domain, const char *uuid)
{
	for (int i = 0; i < 500; i++) {
		if (qemu_process_matches(pid, domain, uuid))
			return true;
		usleep(10000);
	}
	return false;
}

static void test_qemu(void **state)
{
	pid_t pid = fake_qemu("guest=ferry-test-vm1,debug-threads=on", UUID);

	(void)state;
	assert_true(wait_for_match(pid, "ferry-test-vm1", NULL));
	assert_true(qemu_process_matches(pid, NULL, UUID));
	assert_true(qemu_process_matches(pid, NULL, "6E2FA1A2-0B5E-4C6A-9A53-2F8F0C2B7C11"));
	assert_true(qemu_process_matches(pid, "renamed", UUID));
	assert_false(qemu_process_matches(pid, "ferry-test-vm", NULL));
	assert_false(qemu_process_matches(pid, "ferry-test-vm12", NULL));
	assert_false(qemu_process_matches(pid, "debug-threads=on", NULL));
	assert_false(qemu_process_matches(pid, NULL, "6e2fa1a2-0b5e-4c6a-9a53-2f8f0c2b7c12"));
	assert_int_equal(virt_find_instance("ferry-test-vm1", NULL), pid);
	assert_int_equal(virt_find_instance(NULL, UUID), pid);
	assert_int_equal(virt_find_instance("ferry-test-vm2", NULL), 0);
	kill_and_reap(pid);
	assert_false(qemu_process_matches(pid, "ferry-test-vm1", UUID));
	assert_int_equal(virt_find_instance("ferry-test-vm1", UUID), 0);
}

/* A command line like "find / -name vm1" must not match. */
static void test_other_program(void **state)
{
	pid_t pid = fake_qemu("ferry-test-vm3", UUID);

	(void)state;
	assert_true(wait_for_match(pid, NULL, UUID));
	assert_false(qemu_process_matches(pid, "ferry-test-vm3", NULL));
	kill_and_reap(pid);
}

static void test_select(void **state)
{
	static const char *const unsupported[] = {
		"",
		"qemu",
		"qemu:///session",
		"qemu:///system2",
		"qemu:///embed?root=/tmp",
		"qemu://node2/system",
		"qemux:///system",
		"lxc:///system",
	};

	(void)state;
	for (size_t i = 0; i < sizeof unsupported / sizeof unsupported[0]; i++) {
		assert_false(hypervisor_select(unsupported[i]));
		assert_ptr_equal(hypervisor_get(), &qemu_driver);
	}
	assert_true(hypervisor_select("qemu:///system"));
	assert_true(hypervisor_select("qemu+unix:///system?socket=/run/libvirt/libvirt-sock"));
	assert_ptr_equal(hypervisor_get(), &qemu_driver);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_qemu),
		cmocka_unit_test(test_other_program),
		cmocka_unit_test(test_select),
	};

	return cmocka_run_group_tests_name("qemu", tests, NULL, NULL);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/ferryd/privilege.h"

#include <dirent.h>
#include <errno.h>
#include <grp.h>
#include <linux/capability.h>
#include <linux/securebits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"

#define ROOT_IS_NOBODY \
	(SECBIT_NOROOT | SECBIT_NOROOT_LOCKED | SECBIT_NO_SETUID_FIXUP | \
	 SECBIT_NO_SETUID_FIXUP_LOCKED | SECBIT_KEEP_CAPS_LOCKED)

/* Failures are ignored: a sandbox may have taken these privileges away already, and with them the
 * right to drop them. */
static void drop_what_may_return(void)
{
	for (unsigned long cap = 0; prctl(PR_CAPBSET_READ, cap, 0, 0, 0) >= 0; cap++)
		prctl(PR_CAPBSET_DROP, cap, 0, 0, 0);
	prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0);
	prctl(PR_SET_SECUREBITS, ROOT_IS_NOBODY, 0, 0, 0);
	if (setgroups(0, NULL) < 0)
		errno = 0;
}

void privilege_close_files(int keep, int keep_too)
{
	ferry_autoclosedir DIR *d = opendir("/proc/self/fd");
	const struct dirent *entry;

	while (d && (entry = readdir(d))) {
		int fd = atoi(entry->d_name);

		if (fd > STDERR_FILENO && fd != keep && fd != keep_too && fd != dirfd(d))
			close(fd);
	}
}

int privilege_drop(size_t files, struct ferry_error *err)
{
	struct __user_cap_header_struct head = { .version = _LINUX_CAPABILITY_VERSION_3 };
	const struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = { { 0, 0, 0 } };
	struct rlimit limit;

	umask(077);
	/* A core dump would contain the key, and guests' memory. */
	setrlimit(RLIMIT_CORE, &(struct rlimit){ 0, 0 });
	prctl(PR_SET_DUMPABLE, 0, 0, 0, 0); /* also where dumps are piped to a program */
	if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_max > files)
		setrlimit(RLIMIT_NOFILE, &(struct rlimit){ files, files });
	if (clearenv() != 0 || setenv("PATH", "/usr/sbin:/usr/bin:/sbin:/bin", 1) < 0 ||
	    setenv("LC_ALL", "C", 1) < 0)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory for an environment");
	drop_what_may_return();
	if (syscall(SYS_capset, &head, none) < 0 || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0)
		return error_set(err, OCF_ERR_GENERIC, errno,
				 "the capabilities cannot be given up: %s", strerror(errno));
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Dropping capabilities and inherited resources. */
#include "helpers/ferryd/privilege.h"

#include <cap-ng.h>
#include <dirent.h>
#include <errno.h>
#include <grp.h>
#include <linux/securebits.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/util/cleanup.h"

#define SECURE_BITS \
	(SECBIT_NOROOT | SECBIT_NOROOT_LOCKED | SECBIT_NO_SETUID_FIXUP | \
	 SECBIT_NO_SETUID_FIXUP_LOCKED | SECBIT_KEEP_CAPS_LOCKED)

static int drop_capabilities(struct ferry_error *err)
{
	/*
	 * Ignore failures of these three steps: a service manager may already have taken them, and
	 * removed the capabilities that they need. capng_lock() would leave SECBIT_KEEP_CAPS
	 * unlocked.
	 */
	prctl(PR_SET_SECUREBITS, SECURE_BITS, 0, 0, 0);
	if (setgroups(0, NULL) < 0)
		errno = 0;
	capng_clear(CAPNG_SELECT_BOTH);
	if (capng_apply(CAPNG_SELECT_BOUNDS) < 0)
		errno = 0;

	/* The kernel clears the ambient set along with the permitted set. */
	capng_clear(CAPNG_SELECT_CAPS);
	if (capng_apply(CAPNG_SELECT_CAPS) < 0 || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0) {
		int errnum = errno ? errno : EPERM; /* libcap-ng does not always set errno */

		return error_errno(err, errnum, "cannot drop capabilities");
	}
	return 0;
}

void privilege_close_files(int keep1, int keep2)
{
	ferry_autoclosedir DIR *dir = opendir("/proc/self/fd");
	const struct dirent *entry;

	while (dir && (entry = readdir(dir))) {
		int fd = atoi(entry->d_name);

		if (fd > STDERR_FILENO && fd != keep1 && fd != keep2 && fd != dirfd(dir))
			close(fd);
	}
}

int privilege_drop(size_t max_fds, struct ferry_error *err)
{
	struct rlimit limit;

	umask(077);
	/* A core dump would contain the key and guest memory. */
	setrlimit(RLIMIT_CORE, &(struct rlimit){ 0, 0 });
	prctl(PR_SET_DUMPABLE, 0, 0, 0, 0); /* piped dumps ignore RLIMIT_CORE */
	if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_max > max_fds)
		setrlimit(RLIMIT_NOFILE, &(struct rlimit){ max_fds, max_fds });
	if (clearenv() != 0 || setenv("PATH", "/usr/sbin:/usr/bin:/sbin:/bin", 1) < 0 ||
	    setenv("LC_ALL", "C", 1) < 0)
		return error_fail(err, ENOMEM, "cannot reset the environment");
	return drop_capabilities(err);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reading a shared secret, and generating nonces. */
#include "lib/util/secret.h"

#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"

#define SECRET_MIN 32
#define SECRET_MAX 65536

int secret_read(const char *path, struct secret *ret_secret, struct ferry_error *err)
{
	ferry_autoclose int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	ferry_autofree unsigned char *secret = NULL;
	struct stat st;
	int r;

	if (fd < 0 && errno == ENOENT)
		return -ENOENT;
	if (fd < 0 || fstat(fd, &st) < 0)
		return error_set(err, OCF_ERR_INSTALLED, errno, "key %s: cannot open: %s", path,
				 strerror(errno));
	if (!S_ISREG(st.st_mode))
		return error_set(err, OCF_ERR_INSTALLED, EINVAL, "key %s: not a regular file",
				 path);
	if ((st.st_mode & 077) || (st.st_uid != 0 && st.st_uid != geteuid()))
		return error_set(err, OCF_ERR_INSTALLED, EPERM,
				 "key %s: accessible to other users; chown root, chmod 0400, "
				 "and replace it if it may have leaked",
				 path);
	if (st.st_size < SECRET_MIN || st.st_size > SECRET_MAX)
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "key %s: has %lld bytes, needs %d to %d; use corosync-keygen",
				 path, (long long)st.st_size, SECRET_MIN, SECRET_MAX);

	secret = g_malloc((size_t)st.st_size);
	r = io_pread_all(fd, secret, (size_t)st.st_size, 0);
	if (r < 0)
		return error_errno(err, -r, "key %s: cannot read", path);
	ret_secret->bytes = take_ptr(secret);
	ret_secret->len = (size_t)st.st_size;
	return 0;
}

void secret_clear(struct secret *secret)
{
	if (secret->bytes)
		explicit_bzero(secret->bytes, secret->len);
	free(take_ptr(secret->bytes));
}

int nonce_generate(char ret_nonce[NONCE_SIZE], struct ferry_error *err)
{
	unsigned char raw[NONCE_LEN / 2];

	if (getrandom(raw, sizeof raw, 0) != (ssize_t)sizeof raw)
		return error_fail(err, EIO, "cannot generate a nonce: %s", strerror(errno));
	for (size_t i = 0; i < sizeof raw; i++)
		snprintf(ret_nonce + 2 * i, 3, "%02x", raw[i]);
	return 0;
}

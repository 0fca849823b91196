/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Empty loop devices. */
#include "lib/gate/empty_loop.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <linux/major.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"

#define FILE_NAME "ferry-closed-gate"
/* Another process can take a free device first, and in a standby many gates close at once. */
#define ATTEMPTS_MAX 256

/*
 * Returns a descriptor of the empty backing file, or -errno.
 *
 * Recent kernels fail all I/O as beyond the end of the loop device. Older ones skip that check for
 * a length of 0: there the seals fail writes, and the open mode fails reads, which would return
 * zeros.
 */
static int open_empty_file(void)
{
	ferry_autoclose int memfd = memfd_create(FILE_NAME, MFD_CLOEXEC | MFD_ALLOW_SEALING);
	char path[32];
	int fd;

	if (memfd < 0 || fcntl(memfd, F_ADD_SEALS, F_SEAL_WRITE | F_SEAL_GROW | F_SEAL_SEAL) < 0)
		return -errno;
	snprintf(path, sizeof path, "/proc/self/fd/%d", memfd);
	fd = open(path, O_WRONLY | O_CLOEXEC);
	return fd < 0 ? -errno : fd;
}

static int configure_free_device(int control, const struct loop_config *config, dev_t *ret_dev)
{
	const int number = ioctl(control, LOOP_CTL_GET_FREE);
	ferry_autoclose int fd = -1;
	char path[32];
	struct stat st;

	if (number < 0)
		return -errno;
	snprintf(path, sizeof path, "/dev/loop%d", number);
	fd = open(path, O_RDWR | O_CLOEXEC);
	if (fd < 0 || fstat(fd, &st) < 0 || ioctl(fd, LOOP_CONFIGURE, config) < 0)
		return -errno;
	*ret_dev = st.st_rdev;
	return take_fd(&fd);
}

int empty_loop_create(unsigned int block_size, dev_t *ret_dev, struct ferry_error *err)
{
	ferry_autoclose int file = open_empty_file();
	ferry_autoclose int control = -1;
	const struct loop_config config = {
		.fd = (__u32)file,
		.block_size = block_size,
		.info.lo_flags = LO_FLAGS_AUTOCLEAR,
	};
	int r = -EBUSY;

	if (file < 0)
		return error_errno(err, -file, "cannot create a memfd");
	control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);
	if (control < 0)
		return error_set(err, OCF_ERR_INSTALLED, errno,
				 "/dev/loop-control: %s; modprobe loop", strerror(errno));
	/* ENXIO: the device is still being released by its last user. */
	for (int i = 0; i < ATTEMPTS_MAX && (r == -EBUSY || r == -ENXIO); i++)
		r = configure_free_device(control, &config, ret_dev);
	if (r < 0)
		return error_errno(err, -r, "cannot set up a loop device");
	return r;
}

bool empty_loop_is(unsigned int major, unsigned int minor)
{
	ferry_autofree char *file = NULL;

	if (major == LOOP_MAJOR)
		file = io_try_read(4096, "/sys/dev/block/%u:%u/loop/backing_file", major, minor);
	return file && strcmp(file, "/memfd:" FILE_NAME " (deleted)\n") == 0;
}

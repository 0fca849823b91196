/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/virt/log.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "lib/util/cleanup.h"
#include "lib/util/ids.h"
#include "lib/util/io.h"

#define LOG_DIR "/var/log/libvirt/qemu"
#define SINCE_MAX \
	(1024 * \
	 1024) /* if QEMU logs more than that during a move, the log is not used as a witness */

/* Read the log from domlog_from(PLACE) on, or, if PLACE is 0, from domlog_from(its size) on.
 * *ret_size: size of the whole log. NULL if it cannot be read. */
static char *read_from(const char *domain, uint64_t place, uint64_t *ret_size)
{
	char path[sizeof LOG_DIR + NAME_SIZE + 8];
	ferry_autoclose int fd = -1;
	ferry_autofree char *text = NULL;
	struct stat st;
	uint64_t size, from;

	snprintf(path, sizeof path, LOG_DIR "/%s.log", domain);
	fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0 || fstat(fd, &st) < 0 || st.st_size <= 0)
		return NULL;
	size = (uint64_t)st.st_size;
	from = domlog_from(place ? place : size);
	if (size < place || size - from > SINCE_MAX)
		return NULL;
	text = malloc((size_t)(size - from));
	if (!text || io_pread_all(fd, text, (size_t)(size - from), (off_t)from) < 0)
		return NULL;
	*ret_size = size;
	return take_ptr(text);
}

struct domlog_position virt_log_position(const char *domain)
{
	uint64_t size = 0;
	ferry_autofree char *text = read_from(domain, 0, &size);

	return domlog_position(text, size);
}

bool virt_log_migrated(const char *domain, const struct domlog_position *since)
{
	uint64_t size = 0;
	ferry_autofree char *text = since->size ? read_from(domain, since->size, &size) : NULL;

	return text && domlog_migrated(since, text, (size_t)(size - domlog_from(since->size)));
}

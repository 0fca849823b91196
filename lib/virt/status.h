/* SPDX-License-Identifier: GPL-2.0-or-later */
/* libvirt's status of an active guest, read from its status file without asking libvirtd. */
#pragma once

#include <dirent.h>

#include "lib/domain/domstatus.h"

/* -errno also if the file is not as expected: then ask libvirt. */
int virt_status_read(const char *domain, struct domstatus *ret_status);
/* The same, and its QEMU is alive. False does not prove that there is none: proc_find_qemu(). */
bool virt_status_active(const char *domain, struct domstatus *ret_status);
/* Iterate over all such guests; false at the end. Begin with *DIR NULL; the caller closes it. */
bool virt_status_next(DIR **dir, struct domstatus *ret_status);

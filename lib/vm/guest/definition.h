/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A domain's definition as it is saved to a file. Functions return 0 or -errno. */
#pragma once

#include "lib/vm/virt/virt.h"

/* The domain XML without Ferry's metadata, as a file's text. The caller frees *RET_TEXT. */
int definition_format(const char *xml, char **ret_text, struct ferry_error *err);

/* The definition of DOM as it would be saved. The caller frees *RET_TEXT. Returns 0 or -errno. */
int definition_read(struct virt_dom *dom, char **ret_text, struct ferry_error *err);

/*
 * Check that the disks of domain NAME do not bypass DRBD. Returns -ESRCH if it is not active here,
 * and -EXDEV if it writes to an overlay on DRBD, or has a gate and a writable disk off DRBD.
 */
int definition_check_disks(const char *name, struct ferry_error *err);

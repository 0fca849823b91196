/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parse DRBD's words for roles and disk states: 0, or -EINVAL for an unknown word. */
#pragma once

#include "lib/drbd/events.h"

int drbd_role_read(const char *word, enum drbd_role *ret);
int drbd_disk_read(const char *word, enum drbd_disk *ret);

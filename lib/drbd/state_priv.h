/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parsers for the names of DRBD's roles and disk states. They return 0 or -EINVAL. */
#pragma once

#include "lib/drbd/events.h"

int drbd_role_parse(const char *name, enum drbd_role *ret);

int drbd_disk_parse(const char *name, enum drbd_disk *ret);

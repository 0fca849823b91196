/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What SELinux would deny to Ferry. Sources: restorecon(8), semodule(8), semanage-permissive(8). */
#pragma once

#include "lib/util/deadline.h"
#include "lib/util/json.h"

/*
 * If a policy is loaded, append a string with a hint to the array WARNINGS for each problem, and
 * for each check that has failed. Changes nothing.
 */
void selinux_check(struct ferry_deadline deadline, struct json_object *warnings);

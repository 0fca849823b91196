/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * XXH3 with run-time CPU dispatch, where available. Speed matters because a checkpoint is hashed
 * twice while its guest is paused.
 */
#pragma once

#include <xxhash.h>
#ifdef FERRY_XXH3_DISPATCH
#include <xxh_x86dispatch.h>
#endif

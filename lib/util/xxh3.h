/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The fastest XXH3 that this processor supports, because a checkpoint is hashed twice while its
 * guest is paused. The sums are the same. */
#pragma once

#include <xxhash.h>
#ifdef FERRY_XXH3_DISPATCH
#include <xxh_x86dispatch.h>
#endif

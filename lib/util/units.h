/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Units of size, in bytes. */
#pragma once

#define MIB (1024 * 1024)

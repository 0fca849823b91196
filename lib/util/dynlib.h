/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Loading shared libraries on first use. The helpers start for every monitor and during migration
 * downtime, and a large library costs more to load than a healthy monitor takes to run.
 *
 * A user lists its functions in an X macro, and expands it with DYNLIB_MEMBER for a struct named
 * "api" and with DYNLIB_SYMBOL for the symbol table. configure defines SONAME_*, to match the
 * headers that provide the types.
 */
#pragma once

#include <stddef.h>

#include "lib/util/error.h"

struct dynlib_symbol {
	const char *name;
	void *slot; /* address of the function pointer to set */
};

#define DYNLIB_MEMBER(name) __typeof__(&name) name;
#define DYNLIB_SYMBOL(name) { #name, &api.name },

/*
 * Load SONAME for the life of the process, and resolve COUNT symbols in it or its dependencies.
 * Fails with -ELIBACC and OCF_ERR_INSTALLED; the message asks to install PACKAGE.
 */
int dynlib_load(const char *soname, const char *package, const struct dynlib_symbol *symbols,
		size_t count, struct ferry_error *err);

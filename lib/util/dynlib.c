/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Loading shared libraries on first use. */
#include "lib/util/dynlib.h"

#include <dlfcn.h>
#include <errno.h>
#include <string.h>

#include "lib/util/ocf.h"

int dynlib_load(const char *soname, const char *package, const struct dynlib_symbol *symbols,
		size_t count, struct ferry_error *err)
{
	void *lib = dlopen(soname, RTLD_NOW | RTLD_GLOBAL);

	if (!lib)
		return error_set(err, OCF_ERR_INSTALLED, ELIBACC, "cannot load %s: %s; install %s",
				 soname, dlerror(), package);
	for (size_t i = 0; i < count; i++) {
		void *address = dlsym(lib, symbols[i].name);

		if (!address)
			return error_set(err, OCF_ERR_INSTALLED, ELIBACC,
					 "%s has no %s; install %s", soname, symbols[i].name,
					 package);
		memcpy(symbols[i].slot, &address, sizeof address);
	}
	return 0;
}

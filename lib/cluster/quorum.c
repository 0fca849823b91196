/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/cluster/quorum.h"

#include <corosync/corotypes.h>
#include <corosync/quorum.h>
#include <dlfcn.h>
#include <errno.h>
#include <stdint.h>

#include "lib/util/ocf.h"

struct api {
	__typeof__(&quorum_initialize) initialize;
	__typeof__(&quorum_getquorate) getquorate;
	__typeof__(&quorum_finalize) finalize;
};

static int load(struct api *a, struct ferry_error *err)
{
	void *lib = dlopen("libquorum.so.5", RTLD_NOW);

	if (lib) {
		*(void **)&a->initialize = dlsym(lib, "quorum_initialize");
		*(void **)&a->getquorate = dlsym(lib, "quorum_getquorate");
		*(void **)&a->finalize = dlsym(lib, "quorum_finalize");
	}
	if (!lib || !a->initialize || !a->getquorate || !a->finalize)
		return error_set(err, OCF_ERR_INSTALLED, ENOENT,
				 "cannot load corosync's libquorum.so.5: %s", dlerror());
	return 0;
}

int quorum_query(bool *ret_quorate, struct ferry_error *err)
{
	quorum_callbacks_t callbacks = { .quorum_notify_fn = NULL };
	quorum_handle_t handle;
	uint32_t type;
	struct api a = { .initialize = NULL };
	int quorate = 0, r = load(&a, err);
	cs_error_t said;

	if (r < 0)
		return r;
	said = a.initialize(&handle, &callbacks, &type);
	if (said == CS_OK) {
		said = a.getquorate(handle, &quorate);
		a.finalize(handle);
	}
	if (said != CS_OK)
		return error_set(err, OCF_ERR_GENERIC, EIO,
				 "corosync does not tell whether there is quorum (%d)", (int)said);
	*ret_quorate = quorate != 0;
	return 0;
}

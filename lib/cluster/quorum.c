/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Quorum, through libquorum. Linking it would load libqb and libsystemd into every monitor. */
#include "lib/cluster/quorum.h"

#include <corosync/corotypes.h>
#include <corosync/quorum.h>
#include <errno.h>
#include <glib.h>
#include <stdint.h>

#include "lib/util/dynlib.h"

#define FUNCTIONS(X) X(quorum_initialize) X(quorum_getquorate) X(quorum_finalize)

static struct {
	FUNCTIONS(DYNLIB_MEMBER)
} api;

static const struct dynlib_symbol symbols[] = { FUNCTIONS(DYNLIB_SYMBOL) };

int quorum_query(struct ferry_error *err)
{
	quorum_callbacks_t callbacks = { .quorum_notify_fn = NULL };
	quorum_handle_t handle;
	uint32_t type;
	cs_error_t rc;
	int quorate = 0;
	int r = dynlib_load(SONAME_QUORUM, "corosync", symbols, G_N_ELEMENTS(symbols), err);

	if (r < 0)
		return r;
	rc = api.quorum_initialize(&handle, &callbacks, &type);
	if (rc == CS_OK) {
		rc = api.quorum_getquorate(handle, &quorate);
		api.quorum_finalize(handle);
	}
	if (rc != CS_OK)
		return error_fail(err, EIO, "corosync: cannot query quorum (error %d)", (int)rc);
	return quorate != 0;
}

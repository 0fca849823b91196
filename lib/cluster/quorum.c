/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Quorum, through libquorum. Linking it would load libqb and libsystemd into every monitor. */
#include "lib/cluster/quorum.h"

#include <corosync/corotypes.h>
#include <corosync/quorum.h>
#include <errno.h>
#include <glib.h>
#include <stdint.h>
#include <unistd.h>

#include "lib/util/dynlib.h"

#define FUNCTIONS(X) X(quorum_initialize) X(quorum_getquorate) X(quorum_finalize)

static struct {
	FUNCTIONS(DYNLIB_MEMBER)
} api;

static const struct dynlib_symbol symbols[] = { FUNCTIONS(DYNLIB_SYMBOL) };

/* The connection of quorum_prepare(), and the process that may use it. */
static quorum_handle_t prepared;
static pid_t prepared_pid;

static int query_error(cs_error_t rc, struct ferry_error *err)
{
	return error_fail(err, EIO, "corosync: cannot query quorum (error %d)", (int)rc);
}

static int connect_corosync(quorum_handle_t *ret_handle, struct ferry_error *err)
{
	quorum_callbacks_t callbacks = { .quorum_notify_fn = NULL };
	uint32_t type;
	cs_error_t rc;
	int r = dynlib_load(SONAME_QUORUM, "corosync", symbols, G_N_ELEMENTS(symbols), err);

	if (r < 0)
		return r;
	rc = api.quorum_initialize(ret_handle, &callbacks, &type);
	return rc == CS_OK ? 0 : query_error(rc, err);
}

void quorum_prepare(void)
{
	if (prepared_pid != getpid() && connect_corosync(&prepared, NULL) == 0)
		prepared_pid = getpid();
}

int quorum_query(struct ferry_error *err)
{
	quorum_handle_t handle;
	cs_error_t rc;
	int quorate = 0;
	int r;

	/* This fails if corosync has been restarted meanwhile. */
	if (prepared_pid == getpid() && api.quorum_getquorate(prepared, &quorate) == CS_OK)
		return quorate != 0;

	r = connect_corosync(&handle, err);
	if (r < 0)
		return r;
	rc = api.quorum_getquorate(handle, &quorate);
	api.quorum_finalize(handle);
	return rc == CS_OK ? quorate != 0 : query_error(rc, err);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The output of "xl list -v", which asks Xen itself. Source: xl(1). */
#pragma once

#include <stdint.h>

#include "lib/util/ids.h"

enum xl_state {
	XL_RUNNING, /* also blocked, or waiting for a CPU */
	XL_PAUSED,
	XL_SUSPENDED, /* by its kernel, for a save or migration */
	XL_SHUT_DOWN, /* powered off, rebooting, crashed, or being destroyed */
};

struct xl_domain {
	int id;
	enum xl_state state;
	uint64_t memory_mib;
	char uuid[UUID_SIZE];
};

/* A domain matches if it has any of these. */
struct xl_query {
	int id; /* 0: none */
	const char *name, *uuid; /* may be NULL */
};

/*
 * Returns 1 and the first match; 0 if there is none; or -EPROTO if TEXT is not a complete list.
 * Never matches dom0, nor a zombie: a destroyed domain of which only some pages are left.
 */
int xl_list_find(const char *text, const struct xl_query *query, struct xl_domain *ret_domain);

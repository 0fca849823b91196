/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The job engine. See doc/design/jobs.md. Functions return 0 or -errno. */
#pragma once

#include <signal.h>

#include "lib/util/json.h"
#include "lib/util/statefile.h"

/* The member "format" of a journal. A journal without one has format 0. */
#define JOB_FORMAT 1

/*
 * Read the journal of DOMAIN, which the caller releases. Returns -ENOENT, with ERR untouched, if
 * there is none, and -EPROTONOSUPPORT if it has a newer format.
 */
int job_read_journal(const struct statefile *file, const char *domain, struct json_object **ret_obj,
		     struct ferry_error *err);

/* Add the format number to OBJ, and store it durably as the journal of DOMAIN. */
int job_write_journal(const struct statefile *file, const char *domain, struct json_object *obj,
		      struct ferry_error *err);

/* Block the signals that would end or stop this process, for example while a guest is paused. */
void block_interruptions(sigset_t *ret_old);

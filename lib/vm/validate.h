/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks that a guest's XML allows it to be moved (lib/domain/domxml.h): as in its file, and as it
 * runs. */
#pragma once

#include "lib/vm/vm.h"
#include "lib/domain/domxml.h"

/* All errors are OCF_ERR_INSTALLED: the XML is this node's own, so the guest may run elsewhere. */

/* Parse XML and add to F what does not fit the parameters, without a look at the host. The caller
 * frees the result; NULL if XML cannot be parsed. */
struct domxml *vm_form_parse(const struct vm_opts *o, const char *xml, size_t len,
			     struct findings *f);
/* Add to F each read-only image that is missing on this node; with WRITABLE, each disk too. */
void vm_form_check_files(const struct vm_opts *o, const struct domxml *d, bool writable,
			 struct findings *f);
/* Both, for a start. */
int vm_form_check(const struct vm_opts *o, const char *xml, size_t len, struct ferry_error *e);
/* The guest as it runs now, with what was plugged in since its start. Without a gate there is
 * nothing to check. */
int vm_form_check_live(const struct vm_ctx *v, struct ferry_error *e);

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks that a guest's XML allows it to be moved (lib/domain/domxml.h). */
#pragma once

#include "lib/domain/domxml.h"
#include "lib/vm/vm.h"

/* All errors are OCF_ERR_INSTALLED: the XML is this node's own, so the guest may run elsewhere. */

/* Parse XML and add to FINDINGS what does not fit the parameters, without a look at the host. The
 * caller frees the result; NULL if XML cannot be parsed. */
struct domxml *vm_xml_parse(const struct vm_opts *opts, const char *xml, size_t len,
			    struct findings *findings);
/* Add to FINDINGS each read-only image that is missing on this node; with WRITABLE, each disk too.
 */
void vm_xml_validate_files(const struct vm_opts *opts, const struct domxml *d, bool writable,
			   struct findings *findings);
/* Both, for a start. */
int vm_xml_validate(const struct vm_opts *opts, const char *xml, size_t len,
		    struct ferry_error *err);

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The stamp of a guest on shared storage. There is no DRBD to carry it with the disk, so it is kept
 * twice: in the cluster's configuration (the CIB), where a run is claimed, and in a file beside the
 * guest's disk, if that is a file. The CIB knows the last claim, but it can be restored from a
 * backup, or be replaced by an older one when a partitioned cluster joins again. The file goes
 * where the disk goes. Memory is trusted to match the disk only while the two agree.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "lib/owner/record.h"
#include "lib/owner/run_metadata.h"

/*
 * Combine CIB and FILE (NULL if missing) into the stamp by which verdict_of() judges the guest with
 * UUID and the mark META. False: there is no stamp. If they contradict each other or META, WHY says
 * so (else ""), and *ret_owner names a new run, later than all known ones, to which no memory
 * belongs: so all existing memory is stale, and a boot continues after that run. It still says
 * where memory was saved last.
 */
bool owner_reconcile(const struct owner_record *cib, const struct owner_record *file,
		     const struct run_meta *meta, const char *uuid, struct owner_record *ret_owner,
		     char *why, size_t why_size);

/* May NEXT take the place of HAVE (NULL: none) in the CIB? Each run is claimed once; after that
 * only its checkpoint can be added. */
bool owner_may_replace(const struct owner_record *have, const struct owner_record *next);

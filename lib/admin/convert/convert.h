/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Conversion of a guest between ordinary storage and DRBD, while it runs. It is planned, which
 * changes nothing, and then run. A run that was interrupted anywhere can be repeated with the
 * conversion from its journal. See doc/design/conversion.md.
 *
 * Functions return 0 or -errno.
 */
#pragma once

#include "lib/admin/convert/journal.h"
#include "lib/admin/remote/call.h"
#include "lib/util/deadline.h"
#include "lib/vm/domain/domxml.h"

struct convert_opts {
	const char *peer; /* one or more, separated by spaces; NULL: the only other node */
	const char *tiebreaker; /* may be NULL */
	const char *vg; /* NULL: this node's only volume group */
	const char *thin_pool; /* in that group; may be NULL */
	const char *network; /* for replication, ADDRESS/PREFIX; NULL: that of the ssh connection */
	const char *directory; /* for plain images */
	unsigned int bandwidth_mib; /* MiB/s; 0: unlimited */
	bool in_place; /* put DRBD under the logical volumes; implied without a block copy */
	bool no_wait; /* copy locally, and leave the synchronization to DRBD */
	bool recreate; /* create a lost volume again, with the data of a peer */
	/* If either copy of an unfinished conversion to_plain may be the latest: */
	bool force; /* go on with the images */
	bool discard; /* in an abort, go on with DRBD */
	struct ferry_deadline deadline;

	/* Optional. Called before each step. */
	void (*announce)(void *arg, const struct job_step *step);
	/* Called often while PHASE lasts. Units are bytes; TOTAL may grow. */
	void (*progress)(void *arg, const char *phase, uint64_t done, uint64_t total);
	/* Add the resources for CONV's guest, whose XML is on both nodes, with is-managed=false. */
	int (*configure)(void *arg, const struct conversion *conv, struct ferry_error *err);
	void *arg;
};

/*
 * -EBUSY if DOMAIN has the record of a cross-cluster migration. That runs its own conversion, and
 * would repeat it later if anything else finished or undid it.
 */
int convert_check_no_migration(const char *domain, struct ferry_error *err);

/* Plan a conversion to DRBD: fill CONV, which has only its domain and params so far. */
int convert_plan_drbd(struct conversion *conv, const struct convert_opts *opts,
		      struct ferry_error *err);

/* Plan a conversion to images: fill CONV, which has only its domain and instance so far. */
int convert_plan_plain(struct conversion *conv, const struct convert_opts *opts,
		       struct ferry_error *err);

/* Announce the steps that convert_run() would take, and change nothing. */
int convert_dry_run(struct conversion *conv, const struct convert_opts *opts,
		    struct ferry_error *err);

/* Begin or resume CONV. The caller holds the lock of the guest (job/lock.h). */
int convert_run(struct conversion *conv, const struct convert_opts *opts, struct ferry_error *err);

/*
 * Undo an unfinished conversion. Disks that are on DRBD already are copied to new images, so CONV
 * then becomes a conversion to_plain, which has been run. Returns -EALREADY if the conversion turns
 * out to be complete; ERR is then untouched, unless the guest has left the cluster again.
 */
int convert_abort(struct conversion *conv, const struct convert_opts *opts,
		  struct ferry_error *err);

/*
 * If the source of DISK has data that was not copied, such as internal snapshots, returns a
 * sentence that says so, which the caller frees; else NULL.
 */
char *convert_describe_remainder(const struct conversion *conv, const struct convert_disk *disk);

/* Fails if libvirt has the "domain"; or, given its "xml", one with the same firmware files. */
extern const struct node_op convert_op_absent;

/* For libvirt's hook: -EPERM if an unfinished conversion has newer disks or the memory of DEF. */
int convert_admit(const struct domxml *def, struct ferry_error *err);

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Giving a running guest other paths to the same disks: it is saved to a file, and restored with
 * changed XML. A conversion in place, its abort, and an adoption do this.
 *
 * The memory is restored only if nothing has written to the disks since the guest was paused. The
 * proof is a count of writes that is recorded before the save begins, and does not survive a
 * reboot. An image without that proof is set aside. It is deleted only once the guest is
 * active again. See doc/design/conversion.md.
 */
#pragma once

#include "lib/admin/convert/steps.h"

struct relaunch {
	const char *domain;
	const char *resource; /* of DRBD */
	bool to_gate; /* the guest gets the gate of RESOURCE, which is open */
	const char *definition; /* XML that a restored guest is defined with; may be NULL */

	/* Whether DEF, an active domain, has the new paths. */
	bool (*is_done)(const void *arg, const struct domxml *def);
	/* XML with the new paths, which the caller frees. Returns 0 or -errno. */
	int (*format)(const void *arg, const char *xml, char **ret_xml, struct ferry_error *err);
	/* A number that changes with every write to the disks. Returns 0 or -errno. */
	int (*count_writes)(const void *arg, uint64_t *ret_count, struct ferry_error *err);
	const void *arg;
};

/*
 * Leave the guest, if it is active or saved, running on the new paths. If it is saved for that,
 * it loses its old definition. GUEST is loaded again. This can be repeated after an error or an
 * interruption, also with other paths. The caller must block_interruptions().
 * Returns 0 or -errno.
 */
int relaunch_guest(const struct relaunch *relaunch, struct local_domain *guest,
		   struct ferry_error *err);

/* Whether this node has the saved memory of DOMAIN. */
bool relaunch_has_image(const char *domain);

/* Whether it has an image from this boot of the node, which may therefore be restored. */
bool relaunch_is_pending(const char *domain);

/* Returns 1 if it has, and nothing has written to the disks since; else 0 or -errno. */
int relaunch_is_current(const struct relaunch *relaunch, struct ferry_error *err);

/* The bytes that are free for the saved memory. */
uint64_t relaunch_free_space(void);

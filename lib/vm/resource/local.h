/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A domain in this host's libvirt, for the administrator's commands. Errors are -errno. */
#pragma once

#include "lib/vm/virt/virt.h"

/* The guest, as libvirt has it. */
struct local_domain {
	struct virt_conn *conn;
	struct virt_dom *dom; /* NULL if libvirt has none */
	struct virt_info info;
	struct domxml *def; /* live if it is active; NULL without DOM */
};

/* Connect if necessary, and refresh everything. The caller clears GUEST in any case. */
int local_domain_load(struct local_domain *guest, const char *domain, struct ferry_error *err);
void local_domain_clear(struct local_domain *guest);

/*
 * Resume a guest that a command has paused, according to its journal or record. That file may be
 * out of date, so a domain that the vm agent holds, or has yet to accept from a migration, stays
 * paused: only the agent can say whether its memory may run.
 */
int local_domain_resume(const struct local_domain *guest, struct ferry_error *err);

/* Define XML durably. GUEST is not loaded again. */
int local_domain_define(const struct local_domain *guest, const char *xml, struct ferry_error *err);

/* Undefine GUEST durably. Its resource's file CONFIG, if any, stays even if it is libvirt's own. */
int local_domain_undefine_keeping(const struct local_domain *guest, const char *config,
				  struct ferry_error *err);

/* Undefine GUEST durably. A transient guest is left alone. */
int local_domain_undefine(const struct local_domain *guest, struct ferry_error *err);

static inline bool local_domain_is_active(const struct local_domain *guest)
{
	return guest->info.state != VIRT_OFF;
}

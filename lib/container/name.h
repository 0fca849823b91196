/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which cluster and which resource a container's name belongs to. */
#pragma once

#include "lib/container/container.h"

/*
 * Claim the container's name in a shared store for this cluster. The name belongs to the cluster
 * that has used it first; returns -EEXIST if that may be another one. Call this before changing the
 * sidecar file or deleting a checkpoint.
 */
int container_claim_store(struct container *ct, struct ferry_error *err);

/*
 * Returns -EEXIST if the container belongs to another resource of the same name, according to
 * CT->state. If the state names no resource and STARTING is set, any other resource of that name
 * gives -EEXIST, unless the owner record names this one.
 */
int container_check_resource(const struct container *ct, bool starting, struct ferry_error *err);

/*
 * Succeeds only if Pacemaker answers, and no other node may be running the container. OWNER is its
 * owner record, or NULL if it has none. Returns -EALREADY if another node may be running it, and
 * -EINPROGRESS if that cannot be known until the cluster has settled. Do not wait for that with the
 * container's lock held, because a transition may need it.
 */
int container_check_not_elsewhere(const struct container *ct, const struct owner_record *owner,
				  struct ferry_error *err);

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a container is created from, and whether that has changed. */
#pragma once

#include "lib/container/container.h"

/*
 * Check that this node can run the container (else OCF_ERR_INSTALLED), and compute its fingerprint,
 * a digest of everything that it is created from. A missing image is pulled if allow_pull is set
 * and the container is not active. Returns -ESTALE if an active container has another image.
 */
int container_prepare(const struct container *ct, char ret_fingerprint[FINGERPRINT_SIZE],
		      struct ferry_error *err);

/* Compute a digest of the parameters alone, which unlike the image are the same on all nodes. */
void container_digest_parameters(const struct container *ct, char ret_digest[FINGERPRINT_SIZE]);

/*
 * Returns -ESTALE if the running container's image, config.json or parameters have changed since it
 * was created, so that the next start would not use its checkpoint. Also removes podman's restart
 * policy from the container.
 */
int container_check_current(struct container *ct, struct ferry_error *err);

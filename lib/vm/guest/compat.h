/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a libvirt domain requires of a manifest, beyond what the stores do (manifest_check()). */
#pragma once

#include "lib/checkpoint/manifest.h"
#include "lib/util/error.h"
#include "lib/vm/virt/host_info.h"

/* -EINVAL unless MANIFEST has the versions of QEMU and libvirt. */
int checkpoint_check_versions(const struct manifest *manifest, struct ferry_error *err);

/*
 * Check that HOST can restore the checkpoint as DOMAIN with UUID. Returns -EINVAL if a version is
 * missing, if name or UUID differ, if HOST's QEMU or libvirt is older, or if the CPU mode is
 * "host-passthrough" or "maximum" and the host CPU is different or unknown.
 */
int checkpoint_check_compatible(const struct manifest *manifest, const char *domain,
				const char *uuid, const struct virt_host_info *host,
				struct ferry_error *err);

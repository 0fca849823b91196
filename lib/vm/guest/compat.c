/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether a node can restore a checkpoint of a libvirt domain. */
#include "lib/vm/guest/compat.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define VERSION_FORMAT "%" PRIu64 ".%" PRIu64 ".%" PRIu64

static int version_error(struct ferry_error *err, const char *component, uint64_t saved,
			 uint64_t local)
{
	return error_fail(err, EINVAL,
			  "checkpoint needs %s " VERSION_FORMAT ", found " VERSION_FORMAT
			  "; upgrade this node or restore on another",
			  component, saved / 1000000, saved / 1000 % 1000, saved % 1000,
			  local / 1000000, local / 1000 % 1000, local % 1000);
}

int checkpoint_check_versions(const struct manifest *manifest, struct ferry_error *err)
{
	/* An unknown version would pass every comparison with the host's. */
	if (manifest->qemu == 0 || manifest->libvirt == 0)
		return error_fail(err, EINVAL,
				  "manifest: \"qemu or libvirt\" is not a valid version");
	return 0;
}

int checkpoint_check_compatible(const struct manifest *manifest, const char *domain,
				const char *uuid, const struct virt_host_info *host,
				struct ferry_error *err)
{
	int r = checkpoint_check_versions(manifest, err);

	if (r < 0)
		return r;
	if (strcmp(manifest->domain, domain) != 0)
		return error_fail(err, EINVAL, "checkpoint belongs to domain %s, not %s",
				  manifest->domain, domain);
	if (strcmp(manifest->uuid, uuid) != 0)
		return error_fail(err, EINVAL,
				  "checkpoint belongs to another domain named %s: "
				  "UUID %s, expected %s",
				  domain, manifest->uuid, uuid);
	if (manifest->qemu > host->qemu)
		return version_error(err, hypervisor_get()->name, manifest->qemu, host->qemu);
	if (manifest->libvirt > host->libvirt)
		return version_error(err, "libvirt", manifest->libvirt, host->libvirt);
	if (strcmp(manifest->cpu, "host-passthrough") != 0 && strcmp(manifest->cpu, "maximum") != 0)
		return 0;
	if (manifest->host_cpu[0] && strcmp(manifest->host_cpu, host->host_cpu) == 0)
		return 0;
	return error_fail(err, EINVAL,
			  "checkpoint with CPU mode %s needs host CPU '%s', found '%s'",
			  manifest->cpu, manifest->host_cpu[0] ? manifest->host_cpu : "unknown",
			  host->host_cpu[0] ? host->host_cpu : "unknown");
}

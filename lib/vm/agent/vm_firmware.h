/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The UEFI variables and the TPM state of a guest without a gate, which Ferry does not replicate.
 * See doc/design/firmware.md.
 */
#pragma once

#include "lib/owner/firmware_slot.h"
#include "lib/vm/resource/vm.h"

#define FIRMWARE_HINT "see \"UEFI and TPM without a gate\" in doc/howto/guests.md"

enum firmware_place {
	FIRMWARE_UNUSED, /* the guest has no such file, or has a gate */
	FIRMWARE_MISSING,
	FIRMWARE_LOCAL,
	FIRMWARE_WITH_DISKS, /* in a file system that one node mounts at a time */
	FIRMWARE_SHARED,
};

struct firmware_location {
	enum firmware_place place;
	char path[512];
};

/* Find where this node stores FILE of the domain XML. Blocks if that file system hangs. */
struct firmware_location vm_firmware_locate(const char *xml, enum firmware_file file);

/* -EXDEV if a boot of the domain XML on another node would lack the state that this one has. */
int vm_firmware_check(const char *xml, struct ferry_error *err);

/*
 * Keep a copy of the local firmware files of a guest that is not on this node. If the guest boots
 * on another node and migrates back, QEMU overwrites them with an unrelated state. A guest that was
 * put behind a gate by hand needs the copy too, because it has no replica before its first boot.
 * Failures are logged.
 */
void vm_firmware_keep(const struct vm_ctx *vm);
void vm_firmware_keep_files(const char *xml, struct ferry_deadline deadline);

/* Keep such a copy if the first boot behind a gate has failed, for the next node to fetch. */
void vm_firmware_keep_unreplicated(struct vm_ctx *vm);

/*
 * Before a boot, warn if the firmware state is missing or may be old, and delete the kept copy of a
 * file that the guest is about to use again. Behind a gate, call vm_fetch_first_firmware() instead.
 * Returns 0 or -errno.
 */
int vm_firmware_before_boot(const struct vm_ctx *vm, struct ferry_error *err);

/*
 * Define a transient domain with a TPM that Ferry has not started, because libvirt would delete its
 * TPM state when it stops. Returns true if the domain was defined; then call vm_firmware_undefine()
 * after the stop.
 */
bool vm_firmware_define(const struct vm_ctx *vm);
void vm_firmware_undefine(const struct vm_ctx *vm);

/* Define such a domain for good. A monitor does this, as QEMU may also crash or power off. */
void vm_firmware_protect(struct vm_ctx *vm, const struct domstatus *status);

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

/* Where this node has FILE of the domain XML. Blocks if that file system does. */
struct firmware_location vm_firmware_locate(const char *xml, enum firmware_file file);

/* -EXDEV if a boot of the domain XML on another node would lack the state that this one has. */
int vm_firmware_check(const char *xml, struct ferry_error *err);

/*
 * The guest is not on this node. If it boots on another one and migrates back, QEMU overwrites the
 * local files with an unrelated state. So keep a copy of them. A guest that was put behind a gate
 * by hand needs that too, because it has no replica before its first boot. Failures are logged.
 */
void vm_firmware_keep(const struct vm_ctx *vm);
void vm_firmware_keep_files(const char *xml, struct ferry_deadline deadline);

/* Behind a gate: do that if the first boot has failed, so that the next node can take the files. */
void vm_firmware_keep_unreplicated(struct vm_ctx *vm);

/*
 * Before a boot: warn of state that is new or may be old, and drop the copy of what continues.
 * Behind a gate, this is vm_fetch_first_firmware().
 */
int vm_firmware_before_boot(const struct vm_ctx *vm, struct ferry_error *err);

/*
 * libvirt deletes the TPM state of a transient domain that Ferry has not started, when that ends.
 * So define it for its stop. If that returns true, call vm_firmware_undefine() afterwards.
 */
bool vm_firmware_define(const struct vm_ctx *vm);
void vm_firmware_undefine(const struct vm_ctx *vm);

/* QEMU may also crash or power off, so a monitor defines such a domain. That definition stays. */
void vm_firmware_protect(struct vm_ctx *vm, const struct domstatus *status);

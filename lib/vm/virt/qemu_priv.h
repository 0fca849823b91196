/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The QEMU driver. */
#pragma once

#include "lib/util/json.h"
#include "lib/vm/virt/hypervisor.h"

/* This directory belongs to the user that qemu.conf configures for QEMU. */
#define QEMU_LIB_DIR "/var/lib/libvirt/qemu"

extern const struct hypervisor_driver qemu_driver;

/* Whether PID is a QEMU of qemu:///system with "-name guest=DOMAIN" or "-uuid UUID" (or NULL). */
bool qemu_process_matches(pid_t pid, const char *domain, const char *uuid);

/*
 * Run a QMP command through libvirt. Takes ownership of ARGS, which may be NULL. The caller
 * releases *RET_RETURN (optional). Returns 0 or -errno; a QMP error reply is -EIO.
 */
int qmp_execute(struct virt_dom *dom, const char *command, struct json_object *args,
		struct json_object **ret_return, struct ferry_error *err);

int qmp_activate_blocks(struct virt_dom *dom, struct ferry_error *err);
enum virt_state qmp_query_state(struct virt_dom *dom);
int qmp_was_sent(struct virt_dom *dom, struct ferry_error *err);
bool qmp_is_prelaunch(struct virt_dom *dom);

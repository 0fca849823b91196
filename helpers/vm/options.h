/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The options of ferry-vm, and how they are read. */
#pragma once

#include "helpers/common/cli.h"
#include "lib/vm/vm.h"

#define VM_COMMON "domain config gate hypervisor node migration-transport"
#define VM_SAVING \
	" checkpoint-store checkpoint-peers checkpoint-compression checkpoint-bandwidth " \
	"checkpoint-freeze on-full"
#define VM_STOPPING VM_COMMON VM_SAVING " instance stop-mode peers migration-address-attribute"
#define VM_WAKING " checkpoint-store checkpoint-peers on-stale sync-time"
#define VM_MOVING \
	" peers migration-address-attribute migration-downtime migration-bandwidth " \
	"migration-convergence migration-parallel migration-retries handoff"

extern const struct cli_option vm_options[];

int vm_read_opts(const struct cli *c, struct vm_opts *opts, struct ferry_error *err);
/* The options for reaching other nodes. */
int vm_read_way(const struct cli *c, struct vm_opts *opts, struct ferry_error *err);
/* The same two, adding each invalid value to FINDINGS. In OPTS such an option has its default, or
 * is NULL. */
void vm_collect_opts(const struct cli *c, struct vm_opts *opts, struct findings *findings);
void vm_collect_way(const struct cli *c, struct vm_opts *opts, struct findings *findings);

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The file with a guest's XML (parameter config). If it is missing or damaged on a node that the
 * guest runs on, Ferry uses the copy that it kept at the last use. If this node never had the file,
 * Ferry takes the name from the guest that arrived here, and recreates the file from it.
 */
#pragma once

#include "lib/domain/domxml.h"
#include "lib/vm/vm.h"

/* Load the file, or else the kept copy, into VM->xml and *RET_DOM, which the caller frees.
 * VM->config_error tells what is wrong with the file. */
int vm_config_load(struct vm_ctx *vm, struct domxml **ret_dom, struct ferry_error *err);
/* Does reading the file block, as on a dead file server? Takes a child process, and up to 5 s. */
bool vm_config_hangs(const struct vm_opts *opts);
/* VM->xml with a note of its origin, to create the guest from; caller frees. */
int vm_config_with_origin(const struct vm_ctx *vm, char **ret_xml, struct ferry_error *err);
/* The guest is here: if its file, or its definition in libvirt, is missing on this node or the file
 * is empty, recreate it from the running guest. No other file is ever changed; if it is not the one
 * that the guest was started from, that is logged. A failure is only a warning. */
void vm_config_recreate(struct vm_ctx *vm);

#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# release: trixie-backports
#
# Shows a fault of QEMU, without Ferry or libvirt. Under TCG, colo_flush_ram_cache() replaces the
# secondary's memory, but keeps the code that was translated from it. Once this test fails because
# QEMU has been mended, delete it, the wait in colo_boot, and the entry in limitations.md.
export FERRY_LAB_BRIDGE=1
# shellcheck source=tests/lab/lib.sh
. "${FERRY_LAB:?}/lib.sh"
test_lab colo-plain
linux_build || bail_out "no guest"

console_has() { prints "$2" on "$1" 'cat /tmp/console'; }
checkpoint_every() { qmp node1 migrate-set-parameters "\"x-checkpoint-delay\":$1" >/dev/null; }

must "a guest that rewrites its code runs under COLO" plain_colo server_is_up rewrite_code=1
checkpoint_every 2000
ok "the secondary runs code that is no longer in its memory" \
	wait_until "that" 120 console_has node2 "stale code has run"
ok "the primary does not" no console_has node1 "stale code has run"
test_end

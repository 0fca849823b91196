#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Which QEMU is the resource's guest.

# shellcheck source=tests/virt/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/virt/lib.sh"

xml=$tmp/vm1.xml
domain_xml vm1 >"$xml"
returns "probe before the start" 7 probe config="$xml"
returns "start" 0 start config="$xml"
check "QEMU is unprivileged" [ "$(stat -c %u "/proc/$(qemu_pid vm1)/")" != 0 ]
returns "monitor" 0 monitor config="$xml"
returns "stop" 0 stop config="$xml" stop_mode=destroy
check "QEMU is gone" not qemu_pid vm1

tap_end

#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# What an adoption or a conversion must not lose, as far as that shows without DRBD.
set -u
# shellcheck source=tests/virt/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/virt/lib.sh"
for tool in jq swtpm swtpm_setup; do needs $tool "conversion" || tap_end; done
mkdir -p /etc/libvirt/qemu

# step STEP JSON [VARIABLE=VALUE]...: see convert_step.c
step() {
	name=$1 json=$2
	shift 2
	env OUTPUT= "$@" "$builddir/tests/virt/convert_step" "$name" "$json" >"$tmp/output" 2>&1
}
# adopt DOMAIN [VARIABLE=VALUE]...
adopt() {
	json=$(jq -nc --arg name "$1" --arg config "$config" \
		'{ $name, $config, drbd: "r0", node: "node1" }')
	shift
	step in-place-switch "$json" OUTPUT=" written:0" "$@"
}
state() { virsh -q domstate "$1" 2>&1 | grep .; }
tpm="<tpm><backend type='emulator' version='2.0'/></tpm>"

# VirtualDomain's guests are transient, and libvirt deletes their TPM state when QEMU exits.
config=$tmp/vm1.xml
domain_xml vm1 "$tpm" >"$config"
check "a transient guest with a TPM starts" virsh create "$config"
adopt vm1 BEFORE_RESTORE="kill -KILL \$PPID"
check "its adoption is killed while it has no QEMU" not qemu_pid vm1
expect_output "its TPM state has been replicated" gate_firmware_save
check "and libvirt still has it" \
	test -s "/var/lib/libvirt/swtpm/$(domain_uuid vm1)/tpm2/tpm2-00.permall"
adopt vm1
is "run again, it resumes the guest" "$? $(state vm1)" "0 running"
check "and leaves no definition" test ! -e /etc/libvirt/qemu/vm1.xml
virsh -q destroy vm1 >/dev/null

tap_end

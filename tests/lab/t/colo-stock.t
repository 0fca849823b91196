#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: stock
# release: trixie-backports
#
# doc/howto/colo.md under systemd and AppArmor, for a guest with UEFI, a TPM and a SATA disk.
export FERRY_LAB_BRIDGE=1
# shellcheck source=tests/lab/lib.sh
. "${FERRY_LAB:?}/lib.sh"
test_lab colo-stock
ssh_up || bail_out "cannot prepare the nodes"

# refused WHAT TEXT
refused() {
	ok "$1 is refused" on -t 300 node1 "ferry configure vm1 --colo --apply 2>&1 | grep '$2'"
}

is "an ordinary UEFI guest boots" "$(uefi_start node1)" "state: keys 00 variable 00 tpm 00"
is "it writes a variable and a TPM index" "$(uefi_key node1 w)" "state: keys 01 variable 01 tpm 01"
on node1 "virsh -q attach-interface vm1 bridge br0 --model e1000e --config && mkdir -p /etc/ferry &&
	virsh dumpxml --inactive --security-info vm1 >/etc/ferry/vm1.xml"
refused "a node without certificates" "run ferry setup"
ok "ferry setup" on -t 600 node1 'ferry setup'
refused "a running guest" "shut it down first"
on node1 'virsh -q destroy vm1'
refused "a defined domain" "virsh undefine"
on node1 'virsh -q undefine --keep-nvram --keep-tpm vm1; rm /var/log/vm1.console'

# The secondary comes later: see colo_boot.
admin 'crm_standby -N node2 -v on'
ok "ferry configure --colo" on -t 600 node1 'ferry configure vm1 --colo --apply \
	--params "shutdown_timeout=1 stall_timeout=30"'
is "the guest has kept its state" "$(uefi_wait node1 0)" "state: keys 00 variable 01 tpm 01"
admin 'crm_standby -N node2 -D -q'
wait_protected node1 || bail_out "the guest is not protected"
is "it writes under COLO" "$(uefi_key node1 w)" "state: keys 01 variable 02 tpm 02"
ok "the changed variable causes a synchronization" \
	wait_until "that" 60 traced 0 "has changed its UEFI variables"
wait_protected node1 || bail_out "the guest is not protected again"

admin 'crm node standby node1'
ok "a standby hands it over" wait_until "node2 to be promoted" 120 promoted_on c-vm1 node2
is "with its memory and its firmware's state" "$(uefi_key node2 k)" \
	"state: keys 02 variable 02 tpm 02"
wait_cluster_idle
on node2 'rm /var/log/vm1.console'
admin -t 600 'crm resource restart c-vm1' >/dev/null
is "it boots there with that state, from the XML that the node has saved" "$(uefi_wait node2 0)" \
	"state: keys 00 variable 02 tpm 02"
for node in $NODES; do
	none "AppArmor has denied QEMU nothing of COLO's on $node" \
		matching 'DENIED.*(/var/lib/libvirt|pki|net)' on "$node" 'journalctl -k'
done
test_end

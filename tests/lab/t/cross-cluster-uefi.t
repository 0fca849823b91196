# SPDX-License-Identifier: GPL-2.0-or-later
# lab: stock
# release: trixie
# A guest with UEFI and a TPM enters and leaves a cluster of stock nodes, running and stopped. Each
# key press advances three counters: in its memory, in a UEFI variable, and in the TPM.

. "${FERRY_LAB:?}/lib.sh"
NODES="$NODES node4" DATA_NODES=$NODES
test_lab cross-cluster-uefi
{ ssh_up && vg_up && on -t 600 node1 'ferry setup' >/dev/null; } || bail_out "no cluster"

# moves DESCRIPTION SOURCE HOST PATTERN
moves() {
	on_each "$(cluster_of "$3")" 'rm -f /var/log/vm1.console'
	cross_migrate "$2" "$3"
	diag "$output"
	expect_result "$1" 0 "$4"
	none "... and the source cannot start it" left_by_move "$2" "$3"
	stop_if_failed
	delete_storage "$2"
}

must "a guest boots on a single host" uefi_start node4
is "it writes its state" "$(uefi_key node4 w)" "state: keys 01 variable 01 tpm 01"

moves "it migrates into the cluster" node4 node1 '^vm1 is running on node1'
is "... with its memory and state" "$(uefi_key node1 w)" "state: keys 02 variable 02 tpm 02"
ok "... confined" on node1 'grep "^libvirt-.*enforce" "/proc/$(pgrep qemu-system)/attr/current"'
ok "... and managed" is_managed_on node1
succeeds "it migrates within the cluster" node1 migrate vm1 node2
is "... with its memory and state" "$(uefi_key node2 w)" "state: keys 03 variable 03 tpm 03"

# node1 has the older state that the guest has left there.
must "it is stopped" stop_vm
must "its disk changes sides" admin -t 300 'crm -w node standby node2 && crm -w node online node2'
is_ready() { promoted_on c-disk-vm1 node1 && (DATA_NODES=$CLUSTER_NODES && redundant vm1); }
must "... and is redundant" wait_until "that" 120 is_ready
moves "it is copied to the host, from the other node" node1 node4 '^It is stopped'
ok "... and has no QEMU" no has_qemu node4
moves "and back into the cluster" node4 node1 '^It is stopped'
ok "... and has no QEMU" no has_qemu node1
allow_slow_starts vm1
# From here on, only DRBD has its state.
on_each "$NODES" 'rm -rf /var/lib/libvirt/swtpm/* /var/lib/libvirt/qemu/nvram/*'
admin -t 300 'crm_resource --move -r vm1 -N node2 && crm resource start vm1' >/dev/null 2>&1
must "it starts" wait_until "that" 400 is_on gate-vm1 node2
is "it boots with its latest state" "$(uefi_wait node2 0)" "state: keys 00 variable 03 tpm 03"
is "and changes that" "$(uefi_key node2 w)" "state: keys 01 variable 04 tpm 04"

wait_cluster_idle
moves "it migrates out of the cluster" node2 node4 '^vm1 is running on node4'
is "... with its memory and state" "$(uefi_key node4 w)" "state: keys 02 variable 05 tpm 05"
ok "... and its empty disk takes no space" \
	test "$(on node4 "du -k $IMAGES/vm1-sda.qcow2" | cut -f1)" -lt 1024
on -t 300 node4 'virsh -q destroy vm1 && rm /var/log/vm1.console && virsh -q start vm1' >/dev/null
is "... which is in its files" "$(uefi_wait node4 0)" "state: keys 00 variable 05 tpm 05"
none "no node was fenced" fencing_requests
test_end

# SPDX-License-Identifier: GPL-2.0-or-later
# lab: stock
# release: trixie
# wants: faults
# ferry migrate --to-cluster between two single hosts with systemd and AppArmor, without ferry
# setup, for a guest with UEFI, a TPM and a network.

export FERRY_LAB_BRIDGE=1
. "${FERRY_LAB:?}/lib.sh"
test_lab cross-cluster-stock
{ ssh_up && dissolve_cluster; } || bail_out "cannot prepare the nodes"
is "an ordinary UEFI guest boots" "$(uefi_start node1)" "state: keys 00 variable 00 tpm 00"
on node1 "ip link add old0 type bridge && virsh -q destroy vm1 &&
	virsh -q attach-interface vm1 bridge old0 --model e1000e --config &&
	rm /var/log/vm1.console && virsh -q start vm1 && virsh -q autostart vm1" >/dev/null
uefi_wait node1 0 >/dev/null
is "it writes a variable and a TPM index" "$(uefi_key node1 w)" "state: keys 01 variable 01 tpm 01"

cross_migrate node1 node2
expect_result "a missing bridge is refused" 5 "has no 'old0'.*--map-network"
cross_migrate node1 node2 --map-network old0=br0
diag "$output"
expect_result "it migrates" 0 "^vm1 is running on node2; downtime"
is "it has its memory and its state" "$(uefi_key node2 w)" "state: keys 02 variable 02 tpm 02"
ok "it is confined" on node2 'grep "^libvirt-.*enforce" "/proc/$(pgrep qemu-system)/attr/current"'
is "it and its definition have the new bridge" \
	"$(on node2 'virsh -q domiflist vm1; virsh -q domiflist vm1 --inactive' | grep -c br0)" 2
ok "its empty disk takes no space" \
	test "$(on node2 "du -k $IMAGES/vm1-sda.qcow2" | cut -f1)" -lt 1024
none "the source has no domain" on node1 'virsh -q list --all'

# On the way back, the target crashes before the guest has run there.
inject node1 ferry cross-committed stop
on node1 'rm /var/log/vm1.console'
cross_migrate node2 node1 &
wait_until "the commit" 240 on node1 'ps -o stat= -C ferry | grep -q ^T' || bail_out "no commit"
kill_node node1
wait $!
boot_node node1
is "after a crash, it boots by itself, with its state" "$(uefi_wait node1 0)" \
	"state: keys 00 variable 02 tpm 02"
ssh_up
ferry node2 recover vm1
expect_result "ferry recover" 0
none "nothing is left to do" unfinished_on "node1 node2"
is "it is still started at boot" "$(on node1 'virsh -q list --autostart --name' | xargs)" vm1
test_end

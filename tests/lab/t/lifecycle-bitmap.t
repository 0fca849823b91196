# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# wants: faults
# ferry disk grow dies after it has extended the logical volumes. The Primary then writes without
# its peer, and is restarted, which moves DRBD's metadata. The peer must still get those writes.

. "${FERRY_LAB:?}/lib.sh"
FERRY_LAB_DISK_MIB=1024
test_lab lifecycle-bitmap
{ ssh_up && vg_up && ledger_start node1 vm1; } || bail_out "the ordinary guest does not start"
must "convert" convert_guest node1 vm1 --network 10.78.0.0/24

# write_alone BLOCK: leave node1 stopped, with displaced metadata and writes that node2 lacks
write_alone() {
	# The bitmap grows by a block for every 128 MiB.
	ferry_killed lv-extended node1 disk grow vm1 vda +300M
	admin 'crm node standby node2' >/dev/null 2>&1
	must "the peer's replica stops" wait_until "that" 120 is_on c-disk-vm1 node1
	# The guest itself would write the same sectors again later, and so hide the loss.
	must "the Primary writes alone" on node1 "yes |
		dd of=/dev/mapper/ferry-vm1-0 bs=4k seek=$1 count=4 oflag=direct iflag=fullblock"
	admin 'crm resource stop c-disk-vm1' >/dev/null 2>&1
	must "its replica stops" wait_until "that" 120 is_on c-disk-vm1 ""
	since=$(now_ms)
}

catch_up() {
	admin 'crm resource start c-disk-vm1' >/dev/null 2>&1
	must "the guest starts again" wait_until "that" 120 is_on vm1 node1
	ok "the metadata has been moved" traced "$since" "node1 .* metadata-moved"
	admin 'crm node online node2' >/dev/null 2>&1
	must "the guest is redundant" wait_until "that" 180 is_protected vm1 node1
	ok "the peer has all writes" has_equal_replicas vm1 node1
	succeeds "the command is finished" node1 disk grow vm1 vda +300M
}

write_alone 1536
catch_up

write_alone 1600
inject node1 ferry-drbd metadata-moved
on node1 'ferry-drbd start --drbd-resource vm1' >/dev/null 2>&1
must "a start is killed before it has written the bitmap" \
	injected node1 ferry-drbd metadata-moved
catch_up
ok "the guest reads all of its sectors" ledger_writes vm1
ok "no acknowledged write is lost" ledger_is_sound vm1
test_end

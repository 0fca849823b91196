# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Damage for `ferry repair`, to the guest vm1 that `ferry convert` has put on vg0.
# shellcheck disable=SC2016,SC2034 # expanded on the node; DATA_NODES is for the library

# break_disk NODE: all I/O to vm1's first backing device fails from now on
break_disk() {
	on "$1" 'dmsetup wipe_table --force "$(drbdadm sh-ll-dev vm1/0)"' >/dev/null
}

# break_superblock NODE DEVICE: only its last block fails, which DRBD does not notice at once
break_superblock() {
	on "$1" "dmsetup table $2 | awk '{ \$2 -= 8; print; print \$2, 8, \"error\" }' |
		dmsetup load $2 && dmsetup resume $2"
}

# await_disk_only_on NODES: wait until Pacemaker has stopped the other replicas
await_disk_only_on() {
	wait_until "the disk's stop" 120 is_on c-disk-vm1 "$1" && wait_dc_idle 120
}

# replace_disk NODE: vg0 is empty afterwards, on a disk that is full of other data
replace_disk() {
	on "$1" 'vgchange -q -an vg0 && rm -rf /dev/vg0 &&
		yes 2>&- | head -c "$(blockdev --getsize64 /dev/ubdc)" >/dev/ubdc && sync &&
		vgcreate -q vg0 /dev/ubdc' >/dev/null
}

# reinstall NODE: it rejoins with a new root file system and an empty vg0
reinstall() {
	lose_power "$1"
	wait_until "the ban" 120 ban_exempts "$(peer_of "$1")" vm1 "$(peer_of "$1")" &&
		witness_ticks vg0 5 && wait_dc_idle 120 || return
	kill_node "$1" # the fencing has rebooted it
	rm "$FERRY_LAB_DIR/nodes/$1/root.img"
	shred -n 0 -z "$FERRY_LAB_DIR/nodes/$1"/r[0-9]*.img
	# shellcheck source=/dev/null
	(. "$FERRY_LAB_DIR/config" && engine_root_disk "$FERRY_LAB_DIR/nodes/$1/root.img") &&
		autostart "$1" on && boot_node "$1" && wait_cluster_online &&
		(DATA_NODES=$1 && ssh_up && vg_up) && wait_dc_idle 120
}

# repairs DESCRIPTION NODE ARGUMENT...: assert that this one command succeeds, or end the test
repairs() {
	repair_description=$1 repair_node=$2
	shift 2
	ferry "$repair_node" repair "$@" --yes
	# shellcheck disable=SC2154 # set by ferry
	diag "$output"
	expect_result "$repair_description" 0 '^vm1 is repaired\.$'
	must "... and the replicas are in sync when it returns" redundant vm1
}

# replica_sums NODE [RESOURCE]: print the checksums of vm1's volumes, or of these, from that node's
# backing devices
replica_sums() {
	on "$1" "res=${2:-vm1}"'; set -e
		for volume in $(seq 0 $(($(drbdadm sh-minor $res | wc -l) - 1))); do
		sectors=$(cat /sys/block/drbd$(drbdadm sh-minor $res/$volume)/size)
		dd if="$(drbdadm sh-ll-dev $res/$volume)" of=/run/replica bs=1M status=none \
			count=$((sectors * 512)) iflag=direct,count_bytes
		test -s /run/replica; md5sum </run/replica; rm /run/replica; done'
}

# check_replica NODE: assert that its replica equals the Primary's, and that vm1 migrates there
check_replica() {
	check_from=$(locate_resource vm1)
	on "$check_from" 'virsh -q suspend vm1' >/dev/null
	is "the replicas are identical" "$(replica_sums "$1")" "$(replica_sums "$check_from")"
	# The guest stays suspended where migration_suspend would suspend it.
	qemu_loses_writes || on "$check_from" 'virsh -q resume vm1' >/dev/null
	ferry "$check_from" migrate vm1 "$1"
	expect_result "the guest migrates to $1" 0 "^vm1 is .* on $1"
	migration_resume "$1" vm1
}

# mark NODE DEVICE TEXT [BLOCK], read_mark NODE [DEVICE]: a block of 4 KiB, by default that at
# 24 MB, which no guest uses
mark() { on "$1" "echo $3 | dd of=$2 bs=4k seek=${4:-6000} conv=sync oflag=direct status=none"; }
read_mark() {
	on "$1" "dd if=${2:-/dev/vg0/vm1-drbd0} bs=4k skip=6000 count=1 iflag=direct status=none |
		tr -d '\\0'"
}

# SPDX-License-Identifier: GPL-2.0-or-later
# DRBD on devices with logical blocks of 4096 bytes. QEMU learns the block size from a closed gate,
# and must align the witness's writes of 512 bytes to it.

. "${FERRY_LAB:?}/lib.sh"
test_lab sectors

GATE=/dev/mapper/ferry-r0-0
block_size() { on "$1" "blockdev --getss $GATE"; }
empty_loops() { on "$1" 'losetup -nO BACK-FILE | grep -c ferry-closed-gate'; }
has_empty_loops() { [ "$(empty_loops "$1")" = "$2" ]; }
drbd() { run_on "$1" "ferry-drbd $2 --drbd-resource r0"; }
gate() { run_on "$1" "ferry-gate $2 --drbd-resource r0"; }

# check_closed NODE WHAT
check_closed() {
	is "$2 has blocks of 4096 bytes" "$(block_size "$1")" 4096
	gate "$1" monitor
	expect_result "it counts as closed" 7
	for flag in direct sync; do
		run_on "$1" "dd if=$GATE of=/dev/null bs=4096 count=1 iflag=$flag"
		expect_result "it fails a $flag read" 1 'Input/output error'
		run_on "$1" "dd if=/dev/zero of=$GATE bs=4096 count=1 seek=9 oflag=$flag"
		expect_result "it fails a $flag write" 1 'Input/output error'
	done
	none "it does not hold DRBD's device" on "$1" 'ls /sys/block/drbd0/holders'
}

# check_partition SECTORS: a disk whose only partition ends there, according to its MBR
check_partition() {
	le32=$(printf '\\%03o' $(($1 & 255)) $(($1 >> 8 & 255)) $(($1 >> 16 & 255)) $(($1 >> 24)))
	on node1 "{ head -c 450 /dev/zero; printf '\\203\\0\\0\\0\\0\\0\\0\\0$le32'
		head -c 48 /dev/zero; printf '\\125\\252'; } |
		dd of=/dev/drbd0 bs=4096 iflag=fullblock oflag=direct conv=sync status=none"
	drbd node1 "owner-init --yes"
}

[ ! -e "$FERRY_LAB_DIR/vm1.crm" ] || ferry_down vm1
guest_prepare vm1 r0 || bail_out "no guest"
for node in $DATA_NODES; do
	on "$node" 'modprobe loop && losetup -b 4096 --direct-io=on /dev/loop7 /dev/ubdb &&
		sed -i s,/dev/ubdb,/dev/loop7, /etc/drbd.d/r0.res' || bail_out "no loop device"
done

# --- without Pacemaker
on node2 'drbdadm up r0'
drbd node1 start
expect_result "the disk starts" 0
is "DRBD has blocks of 4096 bytes" \
	"$(on node1 'cat /sys/block/drbd0/queue/logical_block_size')" 4096
check_closed node1 "a new gate"
is "it has one loop device" "$(empty_loops node1)" 1
wait_until "r0 to be redundant" 60 redundant r0
drbd node1 promote
expect_result "the disk is promoted" 0

sectors=$(on node1 "blockdev --getsz $GATE")
on node1 'dd if=/dev/drbd0 of=/run/first-block bs=4096 count=1 iflag=direct status=none'
check_partition $((sectors + 1))
expect_result "a partition of small sectors must leave the last MiB free" 1 'by 512 bytes'
check_partition $((sectors / 8 + 1))
expect_result "so must one of large sectors" 1 'by 4096 bytes'
check_partition "$sectors"
expect_result "small sectors are not mistaken for large ones" 0
on node1 'dd if=/run/first-block of=/dev/drbd0 bs=4096 oflag=direct status=none'

gate node1 "open --domain vm1"
expect_result "the gate opens" 0
ok "its loop device is released" wait_until "no loop device" 30 has_empty_loops node1 0
run_on node1 'mv /dev/loop-control /dev/loop-away; ferry-gate close --drbd-resource r0
	rc=$?; mv /dev/loop-away /dev/loop-control; exit $rc'
expect_result "it closes even if no loop device can be made" 0 loop-control
drbd node1 demote
# Since Linux 6.8, an error table keeps the limits of the table that it replaces.
on node1 "dmsetup remove ferry-r0-0 &&
	dmsetup create ferry-r0-0 -u FERRY-r0-0 --table '0 $sectors error'"
is "an error table has blocks of 512 bytes" "$(block_size node1)" 512
drbd node1 monitor
is "the disk's monitor corrects that" "$(block_size node1)" 4096
drbd node1 stop
on node2 'drbdadm down r0'

# --- with a guest
witness_watch r0
ferry_config >"$FERRY_LAB_DIR/vm1.crm"
crm_load "$FERRY_LAB_DIR/vm1.crm"
wait_until "the guest to run" 120 test -s "$FERRY_LAB_DIR/witness.r0" && lab_wait_healthy
is "the guest boots" $? 0
[ -s "$FERRY_LAB_DIR/witness.r0" ] || test_end

since=$(now_ms)
first=$(locate_resource vm1)
for target in "$(peer_of "$first")" "$first"; do
	ok "it migrates to $target" migrate_vm "$target"
	ok "it writes there" witness_ticks r0 5
	check_closed "$(peer_of "$target")" "the source's gate"
done
ok "it kept its memory: $(witness_since r0 "$since")" witness_since r0 "$since"
ok "the replicas are identical" replicas_identical r0 vm1

admin 'crm resource clear vm1' >/dev/null 2>&1
ok "its resources stop" ferry_down vm1
for node in $DATA_NODES; do
	ok "no loop device is left on $node" wait_until "that" 30 has_empty_loops "$node" 0
	on "$node" 'losetup -d /dev/loop7; sed -i s,/dev/loop7,/dev/ubdb, /etc/drbd.d/r0.res'
done
test_end

# SPDX-License-Identifier: GPL-2.0-or-later
#
# ferry repair overwrites nothing unasked, goes on after an interruption, and mends files. The guest
# has two volumes with external metadata, which would vouch for an empty disk.
# lab: two-node
# wants: faults

. "${FERRY_LAB:?}/lib.sh"
test_lab repair-faults
{ ssh_up && vg_up && guest_build; } || bail_out "cannot prepare the nodes"
put node1 "$FERRY_LAB_DIR/bin/witness.bin" /tmp/witness.bin
on node1 "set -e; lvcreate -qy -L 4M -n root vg0; lvcreate -qy -L 8M -n data vg0
	dd if=/tmp/witness.bin of=/dev/vg0/root conv=fsync status=none
	head -c 8M /dev/urandom | dd of=/dev/vg0/data conv=fsync status=none" >/dev/null
guest_xml vm1 none |
	plain_define node1 "$(plain_disk vda raw /dev/vg0/root; plain_disk vdb raw /dev/vg0/data)"
witness_follow vg0 "node1=1048576:$FERRY_LAB_DIR/nodes/node1/r1.img"
on -t 120 node1 'virsh -q start vm1' >/dev/null
must "convert" convert_guest node1 vm1 --in-place
wait_until "the first resync" 60 redundant vm1
since=$(now_ms)
file=/etc/drbd.d/vm1.res data=/dev/vg0/vm1-drbd1

sum() { on "$1" "test -e $2 && head -c 8M $2 | md5sum"; }
has_data() { is "node2 has the data" "$(replica_sums node2 | sed -n 2p)" "$original"; }
original=$(replica_sums node1 | sed -n 2p)
fail_replica() { on node2 'drbdadm detach vm1' && await_disk_only_on node1; }
# killed_at NODE EVENT ARGUMENT...
killed_at() {
	inject "$1" ferry "$2"
	killed="$1 ferry $2"
	shift 2
	ferry node1 repair vm1 "$@" --yes
	# shellcheck disable=SC2086 # three words
	ok "killed: $killed" injected $killed
}

for options in '--keep node1' 'vm1 --save /root' "vm1 --overwrite $data" '--replace node2' --add \
	'--node node2 --network 10.78.0.0/24'; do
	ferry node1 repair "$options"
	expect_result "an incomplete request: $options" 6 '^error: --'
done

# --- files
good=$(sum node1 $file) xml=$(sum node1 /etc/ferry/vm1.xml)
on node2 "sed -i 's/protocol C;/& ko-count 9;/' $file; rm /etc/ferry/vm1.xml"
repairs "drifted files are repaired" node1 vm1
is "DRBD's file" "$(sum node2 $file)" "$good"
ok "... of which the old one is kept" on node2 "grep -q ko-count $file~"
is "the XML" "$(sum node2 /etc/ferry/vm1.xml)" "$xml"
on node1 "sed -i 's/size 16384s/size 4M/' $file"
ferry node1 repair vm1 --yes
expect_result "a size that would truncate the disk is not spread" 1 'size would truncate vm1/1'
on node1 "sed -i 's/size 4M/size 16384s/; s,/dev/vg0/vm1-meta1,internal,' $file"
ferry node1 repair vm1 --yes
expect_result "nor is a wrong meta-disk" 1 'vm1/1 runs with other devices'
repairs "the other node's file can be chosen" node1 vm1 --files-from node2
is "... and is copied" "$(sum node1 $file)" "$good"

on node2 'drbdadm disconnect vm1'
witness_ticks vg0 5
ferry node1 repair vm1 --keep node2 --yes
expect_result "a replica that is merely behind cannot be kept" 1 'not up to date'
repairs "StandAlone is repaired" node1 vm1

# --- a volume of the right name that is not Ferry's
must "the replica fails" fail_replica
on node2 "lvremove -qy $data && lvcreate -qy -L 12M -n vm1-drbd1 vg0 &&
	yes 2>&- | head -c 8M >$data && sync" >/dev/null
foreign=$(sum node2 $data)
ferry node1 repair vm1 --yes
expect_result "a namesake is refused" 1 "node2: $data may be newer than its metadata"
is "... and unchanged" "$(sum node2 $data)" "$foreign"
ferry node1 repair vm1 --node node1 --overwrite $data --yes
expect_result "the good side cannot be overwritten" 1 'in use as Primary'
repairs "the namesake is used if it is named" node1 vm1 --node node2 --overwrite $data
has_data

# --- interruptions; the metadata has survived the data
must "the replica fails again" fail_replica
on node2 "yes 2>&- | head -c 8M >$data && sync && lvremove -qy $data && rm $file" >/dev/null
ferry node1 repair vm1 --files-from node2 --yes
expect_result "no other file is taken for the one that was named" 1 'node2 has no file that defines'
for event in config-written volume-created metadata-created; do
	killed_at node2 $event
	ok "no volume could be attached yet" no on node2 "test -e $data"
done
for event in repair-connect repair-start; do killed_at node1 $event; done
repairs "the next run completes it" node2 vm1
has_data
none "no temporary volume is left" matching ferry-new on node2 lvs

# --- another volume group
must "the replica fails once more" fail_replica
ferry node1 repair vm1 --vg vg1 --yes
expect_result "a missing group is an error" 1 'node2: there is no volume group vg1.* has: vg0'
is "... that changes no file" "$(sum node1 $file)" "$good"
on node2 'rm /etc/drbd.d/r2.res && wipefs -qa /dev/ubdd && vgcreate -q vg1 /dev/ubdd' >/dev/null
on node2 'lvcreate -qy -L 8M -n vm1-drbd0 vg1 &&
	drbdmeta --force 99 v08 /dev/vg1/vm1-drbd0 internal create-md' >/dev/null 2>&1
ferry node1 repair vm1 --vg vg1 --yes
expect_result "a namesake there is refused, though it has metadata" 1 'vm1-drbd0 exists already'
on node2 'lvremove -qy vg1/vm1-drbd0' >/dev/null
killed_at node1 config-written --vg vg1
repairs "the replica moves to it" node1 vm1 --vg vg1
is "node2 uses it" "$(on node2 'drbdadm sh-ll-dev vm1/1')" /dev/vg1/vm1-drbd1
ok "the old volume is kept" on node2 "test -e $data"
has_data
ok "the guest has run all the time: $(witness_since vg0 "$since")" witness_since vg0 "$since"
check_replica node2

# --- interruptions while the guest is stopped for the Secondary's data
on node2 'echo damaged | dd of=/dev/vg1/vm1-drbd1 bs=4k conv=sync oflag=direct status=none'
ferry node1 verify --data
for event in repair-save repair-release; do killed_at node1 $event --keep node1; done
none "the guest stays stopped" locate_resource vm1
ferry node1 status
expect_result "status says why" 0 "a repair has stopped it"
repairs "the next run releases it" node1 vm1 --keep node1
has_data
ok "the guest runs" witness_ticks vg0 5

# --- no Primary, and a resync that is slow
stop_vm
admin 'crm_resource -r c-disk-vm1 --meta -p target-role -v Unpromoted' >/dev/null
wait_cluster_idle
on_each "$DATA_NODES" "cp $file /run/fast.res
	sed -i '/c-max-rate/d; s/^\sdisk {/& c-max-rate 500k; resync-rate 500k;/' $file
	drbdadm adjust vm1"
on node2 'drbdadm disconnect vm1 && drbdadm invalidate --force vm1/1 || drbdadm invalidate vm1/1'
ferry node1 repair vm1 --yes
expect_result "without a Primary, the resync is followed" 0 'synchronized [0-9]+%'
must "... to its end" redundant vm1
has_data
on_each "$DATA_NODES" "cp /run/fast.res $file; drbdadm adjust vm1"
admin 'crm_resource -r c-disk-vm1 --meta -d target-role; crm -w resource start vm1' >/dev/null 2>&1
must "the guest runs again" witness_ticks vg0 5 120

# --- no good side: the Primary is stopped while its peer is behind
at=$(locate_resource vm1)
on "$(peer_of "$at")" 'drbdadm disconnect vm1'
# Before that ban, a standby would try a migration, and keep the guest running when it fails.
must "the peer is banned" wait_until "that" 60 ban_exempts "$at" vm1 "$at"
admin "crm node standby $at" >/dev/null 2>&1
await_disk_only_on "$(peer_of "$at")"
ferry node1 repair vm1 --node "$at" --overwrite "$(on "$at" 'drbdadm sh-ll-dev vm1/1')" --yes
expect_result "the only current replica is not overwritten" 1 'no replica is provably up to date'
good=$(sum "$at" $file)
extra='volume 2 { device minor 99; disk /dev/vg0/extra; meta-disk internal; }'
on "$at" "lvcreate -qy -L 4M -n extra vg0 &&
	sed -i 's,^\\son node.*{,& $extra,' $file" >/dev/null
ferry node1 repair vm1 --files-from "$(peer_of "$at")" --yes
expect_result "nor does it lose a volume" 1 'lacks volume 2'
on "$at" "rm $file"
on "$(peer_of "$at")" "sed -i 's/size 16384s/size 4M/' $file"
ferry node1 repair vm1 --yes
expect_result "nor is it given a file with an old size" 1 'size would truncate vm1/1'
on "$(peer_of "$at")" "sed -i 's/size 4M/size 16384s/' $file"
ferry node1 repair vm1 --yes
expect_result "the file without which it cannot start is copied" 1 'only files can be repaired'
is "... and is the old one" "$(sum "$at" $file)" "$good"
test_end

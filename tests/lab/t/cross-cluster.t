# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-clusters
# wants: faults
# ferry migrate --to-cluster: from a single host's qcow2 image into a cluster's DRBD, on to a second
# cluster, and through the other kinds of storage. cross-cluster-faults.t has the failures.

. "${FERRY_LAB:?}/lib.sh"
test_lab cross-cluster
cross_up || bail_out "cannot prepare the nodes"

# refused DESCRIPTION CODE PATTERN HOST [OPTION]...
refused() {
	refused_what=$1 refused_code=$2 refused_pattern=$3
	shift 3
	cross_migrate node4 "$@"
	expect_result "refused: $refused_what" "$refused_code" "^error: .*$refused_pattern"
}
refused "an unknown host" 1 "ssh -o BatchMode=yes node9 true" node9
refused "the same host" 6 "the guest's own host" node4
refused "an unknown volume group" 5 'node1: --vg "vg9": .* vg0' node1 --vg vg9
refused "an unknown pool" 5 'node1: --pool "none": .*pool-list' node1 --pool none
refused "an unknown network" 6 "no interface on lan" node1 --map-network lan=br0
refused "an unknown disk" 6 '"vdz": the guest has no such disk' node1 --assume-shared vdz
refused "an unknown parameter" 6 "typo" node1 --params "'migration_transport=tcp typo=1'"
on node1 'mkdir -p /srv/own && virsh -q pool-create-as own dir --target /srv/own' >/dev/null
refused "a peer without the disk" 5 "peers names .*does not share" node1 --pool own --dry-run \
	--params "'migration_transport=tcp peers=node2'"
on node2 'lvcreate -q -y -l 90%FREE -n filler vg0' >/dev/null
refused "no space on the peer" 5 "node2: volume group vg0 has 8 MiB free" node1
on node2 'lvremove -q -y vg0/filler' >/dev/null
guest_xml vm1 none | sed '/<uuid/d' | on -i node2 'virsh -q define /dev/stdin' >/dev/null
refused "the name, on the peer" 5 "'vm1'" node1
on node2 'virsh -q undefine vm1' >/dev/null
guest_xml vm1 none | sed 's/<name>vm1/<name>twin/' |
	on -i node1 'virsh -q define /dev/stdin' >/dev/null
refused "the UUID" 5 "already has 'twin' with UUID" node1
on node1 'virsh -q undefine twin' >/dev/null
cross_migrate node4 node1 --dry-run --json
is "--dry-run --json has the plan" \
	"$(echo "$output" | grep -v '^warning: ' |
		jq -r '[.code, .cluster, .disks[0].destination] | join(" ")')" \
	"0 true /dev/mapper/ferry-vm1-0"
none "none of that has changed anything" left_by_rollback node4 node1

# interrupted DESCRIPTION SOURCE HOST COMMAND: run COMMAND at the source during the copy
interrupted() {
	since=$(now_ms)
	{
		cross_migrate "$2" "$3" --bandwidth 1
		echo "$rc $output" >"$FERRY_LAB_DIR/output"
	} &
	wait_until "the copy" 180 traced "$since" " cross-copying" "$2"
	ok "$1" on "$2" "$4"
	wait $!
	wait_until "the end" 120 no on "$2" 'pgrep -x ferry'
	ok "... leaves the guest running" guest_goes_on "$2"
	ok "... and managed" is_managed_on "$2"
	none "... and nothing else" left_by_rollback "$2" "$3"
	stop_if_failed
}
interrupted "ferry cancel" node4 node1 '! ferry migrate vm1 --to-cluster node5 &&
	ferry status 2>&1 | grep "vm1 to node1 is in progress" && ferry cancel vm1'
ferry node4 cancel vm1
expect_result "... and then has nothing to cancel" 1 "vm1 is not migrating"
diag "$(cat "$FERRY_LAB_DIR/output")"
ok "... and the command says so" grep -q "^error: vm1 stays on this host: cancelled" \
	"$FERRY_LAB_DIR/output"
ok "... after the disk's progress" grep -q "^  vm1: vda [0-9]*%" "$FERRY_LAB_DIR/output"
interrupted "killing the command" node4 node1 'pkill -KILL -o -x ferry'

# moves DESCRIPTION SOURCE HOST PATTERN [OPTION]...
moves() {
	moves_what=$1 moves_from=$2 moves_to=$3 moves_disk=$4
	shift 4
	cross_migrate "$moves_from" "$moves_to" "$@"
	diag "$output"
	expect_result "$moves_what" 0 "^vm1 is running on $moves_to.*; downtime"
	ok "... with its memory and its data" guest_goes_on "$moves_to"
	is "... on that storage" "$(disk_on "$moves_to")" "$moves_disk"
	ok "... managed" is_managed_on "$moves_to"
	none "... and the source cannot start it" left_by_move "$moves_from" "$moves_to"
}

printf '0 node4 %08x\n' "$(cut -d' ' -f1 "$FERRY_LAB_DIR/sector")" >"$FERRY_LAB_DIR/witness.vm1"
capture_begin vm1 c4
moves "from a host's image to a cluster" node4 node1 /dev/mapper/ferry-vm1-0
capture_end
is "... encrypted" "$(capture_count c4 plaintext)" 0
sent=$(($(capture_count c4 bytes) >> 20))
ok "... without the holes: $sent MiB" test "$sent" -ge 22 -a "$sent" -lt 40
ok "... redundantly" on node1 'drbdadm dstate vm1 | grep -x UpToDate/UpToDate'
is "... the old image is kept" "$(storage_on node4)" vm1.qcow2
ok "it migrates within its new cluster" on -t 300 node1 'ferry migrate vm1'

cross_migrate node1 node5
expect_result "refused: the wrong node" 1 "vm1 is on node2; run this there"
on node1 'mv /root/.ssh/authorized_keys /root/keys'
cross_migrate node2 node5 --dry-run
expect_result "refused: a peer that could not confirm the hold" 1 "^error: node1: .*ssh"
on node1 'mv /root/keys /root/.ssh/authorized_keys'
interrupted "Ctrl-C in a cluster" node2 node5 'for node in node1 node5 node6; do
	ssh -n $node ferry status 2>&1 | grep -m 1 "vm1: ferry migrate --to-cluster is running" &
	done | wc -l | grep -x 3 && pkill -INT -o -x ferry'
admin 'crm_resource -r vm1 -p migration_downtime -v 700' >/dev/null
wait_cluster_idle
moves "on to a second cluster" node2 node5 /dev/mapper/ferry-vm1-0
expect_result "... which lists the copied volume" 0 "^  /dev/vg0/vm1-drbd0"
is "... with its parameters" "$(on node5 'crm_resource -r vm1 -g migration_downtime')" 700
is "... the old volumes are kept" "$(storage_on node1 | grep -o drbd0 | xargs)" "drbd0 drbd0"
delete_storage node1

moves "from DRBD to a host's logical volume" node5 node4 /dev/vg0/vm1-vda --vg vg0
is "... which says how to find the other node's replica" \
	"$(on node6 "$(echo "$output" | grep -o 'drbdadm sh-ll-dev [^"]*') 2>/dev/null")" \
	/dev/vg0/vm1-drbd0
delete_storage node5

# arrives_paused SOURCE HOST
arrives_paused() {
	must "... arrives paused" prints paused on "$2" 'virsh -q domstate vm1'
	none "... and the source cannot start it" left_by_move "$1" "$2"
	delete_storage "$1"
}
since=$(now_ms)
{ cross_migrate node4 node1 --bandwidth 1; diag "$output"; } &
wait_until "the copy" 180 traced "$since" " cross-copying" node4
ok "a guest that is paused in the copy" on node4 'virsh -q suspend vm1'
wait $!
arrives_paused node4 node1
cross_migrate node1 node5
expect_result "a paused guest of a cluster" 0 "^It is paused"
arrives_paused node1 node5
ok "... and migrates within its new cluster" on -t 300 node5 'ferry migrate vm1'
on node6 'virsh -q resume vm1' >/dev/null
must "... and has its memory" guest_goes_on node6

# copies DESCRIPTION SOURCE HOST [OPTION]...
copies() {
	copies_what=$1
	shift
	cross_migrate "$@"
	diag "$output"
	expect_result "$copies_what" 0 "^It is stopped"
	ok "... and has no QEMU" no has_qemu "$2"
	none "... and the source cannot start it" left_by_move "$1" "$2"
	stop_if_failed
	delete_storage "$1"
}
stop_guest() {
	on -t 300 "$1" 'crm_resource -r vm1 -p stop_mode -v destroy && crm_resource --wait &&
		crm -w resource stop vm1' >/dev/null 2>&1
}
stop_guest node6
at=$(nodes_printing "node5 node6" ^Primary 'drbdadm role vm1')
last=$(read_sector "$at" '$(drbdadm sh-dev vm1/0)')
cross_migrate "node$((11 - ${at#node}))" node1
expect_result "refused: a stopped guest on its Secondary" 1 "not Primary here"
cross_migrate "$at" node1 --dry-run
expect_result "a dry run for a stopped guest" 0 "would be copied"
since=$(now_ms)
cross_migrate "$at" node1 --bandwidth 1 &
wait_until "the copy" 180 traced "$since" " cross-copying" "$at"
ok "its copy is cancelled" on -t 300 "$at" 'ferry cancel vm1'
wait $!
ok "... which leaves it stopped" no has_qemu "$at"
none "... and managed" matching maintenance on "$at" 'cibadmin -Q -o resources'
none "... and nothing else" left_by_rollback "$at" node1
copies "a stopped guest is copied to another cluster" "$at" node1
copies "... and from there to a host" node1 node4
is "... without having run" "$(sector_on node4)" "$last"
on node4 'virsh -q start vm1 && virsh -q autostart vm1' >/dev/null
must "... and boots with its data" guest_goes_on node4 rebooted

nfs_up node4 "node1 node2 node5 node6" || bail_out "no NFS"
on node1 'virsh -q pool-create-as nas dir --target /srv/nfs' >/dev/null
moves "to a cluster's pool on NFS" node4 node1 /srv/nfs/vm1-vda.qcow2 --pool nas
none "... and leaves no definition in libvirt" \
	matching vm1 on node1 'virsh -q list --all --persistent --name'
moves "between clusters that share its image" node1 node6 /srv/nfs/vm1-vda.qcow2
expect_result "... which is not copied" 0 "vda: /srv/nfs/vm1-vda.qcow2 is shared"
is "... and both nodes may run it" "$(on node6 'crm_resource -r vm1 -g peers')" "node6 node5"
stop_guest node6
copies "it moves back while it is stopped" node6 node1
expect_result "... likewise" 0 "vda: /srv/nfs/vm1-vda.qcow2 is shared"
on node1 'crm_resource --move -r vm1 -N node1 && crm resource start vm1' >/dev/null 2>&1
ok "... and it boots there with its data" guest_goes_on node1 rebooted

# node2 has another file where node4 and node1 share a read-only disk.
shared_mount node1 && shared_mount node4
on_each "node1 node4" 'ln -s /srv/shared/ro.img /srv/ro.img'
on_each "node2 node4" 'truncate -s 4M /srv/ro.img /srv/rw.img'
echo "<domain type='qemu'><name>ro</name><memory>16384</memory><os><type>hvm</type></os></domain>" |
	on -i node4 'virsh -q define /dev/stdin &&
		virsh -q attach-disk ro /srv/rw.img vda --config &&
		virsh -q attach-disk ro /srv/ro.img vdb --config --mode readonly &&
		virsh -q start ro' >/dev/null
ferry node4 migrate ro --to-cluster node1 --dry-run "$CONVERT_PARAMS"
expect_result "refused: another read-only disk on the peer" 6 "node2: vdb: the read-only"

# with_cache MODE: migrate a guest whose only disk is on a file system that libvirt takes for local
with_cache() {
	on node4 "virsh -q destroy ro; virsh -q detach-disk ro vdb --config
		virsh -q detach-disk ro vda --config &&
		virsh -q attach-disk ro /srv/shared/ro.img vda --config --cache $1 &&
		virsh -q start ro" >/dev/null 2>&1
	ferry node4 migrate ro --to-cluster node1 "$CONVERT_PARAMS"
}
with_cache unsafe
expect_result "refused: a shared disk that is never flushed" 6 "vda: .*cache='unsafe'"
with_cache writeback
expect_result "libvirt checks a shared disk that has a cache" 1 "Unsafe migration.*cache='none'"
none "no node was fenced" fencing_requests
test_end

# SPDX-License-Identifier: GPL-2.0-or-later
#
# Of three replicas, ferry repair keeps the one that is named, although DRBD 9 would rather
# synchronize it from the other two, and those from each other.
# lab: three-hosts
# drbd: 9
# wants: faults

. "${FERRY_LAB:?}/lib.sh"
test_lab repair-replicas
{ ssh_up && vg_up && plain_witness node1 vm1 24; } || bail_out "the ordinary guest does not start"
vg_watch
must "convert" convert_guest node1 vm1 --peer node2 --peer node3 --network 10.78.0.0/24

# scenario: the guest is on $at, with the Secondaries $second and $third
scenario() {
	must "all three replicas are in order" replicas_whole
	at=$(locate_resource vm1)
	second=node$((${at#node} % 3 + 1))
	third=node$((${second#node} % 3 + 1))
	must "the guest runs" witness_ticks vg0 5
}
marks() { for node in $DATA_NODES; do read_mark "$node"; done | xargs; }
# write_alone TEXT: $third writes that on its own
write_alone() {
	on "$third" 'drbdadm down vm1; set -e; drbdadm new-resource --quorum=off vm1
		drbdadm new-minor vm1; drbdadm attach vm1; drbdadm primary --force vm1'
	mark "$third" '$(drbdadm sh-dev vm1/0)' "$1"
	witness_ticks vg0 5
}
# diverge TEXT: it then meets the other Secondary first
diverge() {
	enter_maintenance
	write_alone "$1"
	on "$at" "drbdadm disconnect vm1:$third"
	on "$third" 'drbdadm down vm1 && drbdadm up vm1'
	must "the sides are connected" wait_until "that" 60 \
		prints_exactly Connected on "$third" "drbdadm cstate vm1:$second"
	admin 'crm_attribute --name maintenance-mode --delete' >/dev/null
	wait_dc_idle 60
	is "... but still differ" "$(read_mark "$third")" "$1"
}

scenario
mark "$third" /dev/vg0/vm1-drbd0 right
ferry "$at" verify --data
repairs "a verification's minority is kept" "$second" vm1 --keep "$third"
is "all have its block" "$(marks)" "right right right"

scenario
diverge minority
repairs "a split brain's minority is kept" "$second" vm1 --keep "$third"
is "all have its write" "$(marks)" "minority minority minority"

scenario
diverge again
for event in repair-demote repair-discard repair-connect repair-rejoin; do
	inject "$second" ferry $event
	ferry "$second" repair vm1 --keep "$third" --yes
	ok "killed at $event" injected "$second" ferry $event
done
repairs "the next run completes it" "$at" vm1 --keep "$third"
is "all have its write" "$(marks)" "again again again"

scenario
since=$(now_ms)
mark "$at" /dev/mapper/ferry-vm1-0 majority
diverge lost
repairs "the majority is kept" "$third" vm1 --keep "$second"
is "all have its write" "$(marks)" "majority majority majority"
scenario

# --- a stopped replica, which DRBD would overwrite when it starts
stop_third() {
	on "$third" 'drbdadm detach vm1' &&
		await_disk_only_on "$(printf '%s\n' "$at" "$second" | sort | xargs)"
}
must "a replica fails" stop_third
repairs "it is started if it is only behind" "$at" vm1
scenario
must "it fails again" stop_third
write_alone stopped
on "$third" 'drbdadm down vm1'
ferry "$at" repair vm1 --node "$at" --dry-run
expect_result "the repair of another node would not connect to it" 1 "$third: keep it disconnected"
on "$third" 'lvchange -an vg0/vm1-drbd0'
on "$at" "drbdadm disconnect vm1:$third"
on "$second" 'drbdadm disconnect vm1'
ferry "$at" repair vm1 --node "$second" --yes
expect_result "another node is repaired while its metadata cannot be read" 0 'is repaired'
for node in "$at" "$second"; do
	is "... and $node stays apart" "$(on "$node" "drbdadm cstate vm1:$third")" StandAlone
done
on "$third" 'lvchange -ay vg0/vm1-drbd0'
ferry "$at" repair vm1 --yes
expect_result "one that has diverged stays disconnected" 1 "once the replica on $third runs"
must "it starts" await_disk_only_on "$DATA_NODES"
ferry "$at" repair vm1 --yes
expect_result "the administrator must choose" 1 'split brain; .*--keep'
is "it still has its write" "$(read_mark "$third")" stopped
repairs "it is given up" "$at" vm1 --keep "$at"
is "all have the majority's write" "$(marks)" "majority majority majority"
scenario
ok "that has kept the memory: $(witness_since vg0 "$since")" witness_since vg0 "$since"
ferry "$at" verify --data --ignore "lvm-filter$(package_findings)"
expect_result "the replicas are identical" 0 '^OK: '

# --- two replicas, where the victim has the quorum by a tiebreaker
on -t 300 node1 'ferry remove vm1 --yes' >/dev/null 2>&1
on_each "$DATA_NODES" 'rm -f /etc/drbd.d/vm1.res /etc/ferry/vm1.xml; lvremove -qy vg0' >/dev/null
plain_witness node1 vm1 24
must "convert with a tiebreaker" convert_guest node1 vm1 --peer node2 --tiebreaker node3
must "it is in order" replicas_whole
ferry node1 verify --ignore "lvm-filter$(package_findings)"
expect_result "verify finds nothing" 0 '^OK: '
admin 'crm resource ban c-disk-vm1 node3' >/dev/null 2>&1
await_disk_only_on "node1 node2"
ferry node1 verify
expect_result "it finds a ban of the tiebreaker" 1 'crm resource clear c-disk-vm1'
admin 'crm resource clear c-disk-vm1' >/dev/null 2>&1
must "that is the fix" replicas_whole
on node3 'rm /etc/drbd.d/vm1.res'
ferry node1 verify
expect_result "it finds the tiebreaker's lost file" 2 "node3.*lack the resource vm1"
must "its disk goes down" on node3 'ferry-drbd stop --drbd-resource vm1'
must "it cannot start without that" await_disk_only_on "node1 node2"
ferry node1 verify
expect_result "... which is still found" 2 "node3.*lack the resource vm1"
repairs "the tiebreaker's file is repaired" node1 vm1
ok "... and is there" on node3 'test -s /etc/drbd.d/vm1.res'
at=node1 second=node3 third=node2
diverge kept
inject node2 ferry peer-deleted
ferry node2 repair vm1 --keep node2 --yes
ok "killed without a connection to the victim" injected node2 ferry peer-deleted
ferry node1 repair vm1
expect_result "its changes are not shown as none" 1 'node2 is .* without node1 is unknown'
repairs "the Secondary is kept" node1 vm1 --keep node2
is "both have its write" "$(DATA_NODES="node1 node2" && marks)" "kept kept"
ok "the guest runs" witness_ticks vg0 5

# Without a Primary. The tiebreaker has only the victim's generation, and no link to learn another.
must "it is in order" replicas_whole
at=$(locate_resource vm1) && third=$(peer_of "$at")
diverge demoted
on node3 "drbdadm disconnect vm1:$third"
stop_vm
admin 'crm_resource -r c-disk-vm1 --meta -p target-role -v Unpromoted' >/dev/null && wait_dc_idle 60
on node3 'drbdadm disconnect vm1'
ferry node1 repair vm1 --keep "$third" --dry-run
expect_result "the plan announces a restart" 0 'node3: restart the tiebreaker'
since=$(now_ms)
repairs "a side is kept without a Primary" node1 vm1 --keep "$third"
diag "$(on node3 'dmesg | grep -i uuid | tail -n 20')"
ok "... for which the tiebreaker is restarted" traced "$since" repair-tiebreaker
is "both have its write" "$(DATA_NODES="node1 node2" && marks)" "demoted demoted"
test_end

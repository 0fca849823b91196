# SPDX-License-Identifier: GPL-2.0-or-later
#
# Of three replicas, DRBD lets a Primary whose disk has failed write on without one, and calls no
# handler. That replica still calls itself UpToDate, and must not be promoted.
# lab: three-hosts
# drbd: 9

. "${FERRY_LAB:?}/lib.sh"
test_lab diskless-primary
{ ssh_up && vg_up && plain_witness node1 vm1; } || bail_out "the ordinary guest does not start"
vg_watch
ok "convert" convert_guest node1 vm1 --peer node2 --network 10.78.0.0/24
ok "a third replica is added, as in doc/howto/drbd9.md" \
	on -t 300 node1 'ferry repair vm1 --node node3 --add --yes'
ok "it has three replicas" replicas_whole
[ "$tap_failed" = 0 ] || test_end

# set_ping_timeout NODE TENTHS: of its connection to the other one of node1 and node2
set_ping_timeout() { on "$1" "drbdsetup net-options vm1 $((2 - ${1#node})) --ping-timeout=$2"; }

# withhold_generation PRIMARY NODE: NODE misses the generation that the disk's failure begins, and
# its loss begins another. DRBD sends that once both peers have answered a ping, so the other's
# answer is held up until NODE has been cut off.
withhold_generation() {
	set_ping_timeout "$1" 200 && set_ping_timeout "$(peer_of "$1")" 200
	on "$1" 'virsh -q suspend vm1; drbdadm detach --force vm1' >/dev/null
	cut_between "$1" "$(peer_of "$1")"
	on "$1" 'virsh -q resume vm1; sleep 2' >/dev/null
	cut_link "$2" data
	heal_between "$1" "$(peer_of "$1")"
}

# leave_behind WHAT PRIMARY NODE: the guest writes only to the third replica, and Pacemaker prefers
# NODE. Maintenance mode stands for the time until the next monitor.
leave_behind() {
	admin "crm configure location prefer c-disk-vm1 role=Promoted 100: $3" >/dev/null
	enter_maintenance
	if [ "$1" = idle ] || [ "$1" = apart ]; then
		# An I/O error begins a generation. Until it has had a write, DRBD begins no other.
		on "$2" 'virsh -q suspend vm1; dmsetup wipe_table --force vg0-vm1--drbd0
			dd if=/dev/mapper/ferry-vm1-0 count=1 iflag=direct' >/dev/null 2>&1
	elif [ "$1" = late ]; then
		withhold_generation "$2" "$3"
	else
		on "$2" 'drbdadm detach --force vm1'
	fi
	ok "$1: the disk fails" wait_until "that" 30 prints ^Diskless on "$2" 'drbdadm dstate vm1'
	cut_link "$3" data
	ok "$1: the Primary loses $3" wait_until "that" 60 \
		prints_exactly Connecting on "$2" "drbdadm cstate vm1:$3"
	case $1 in idle | apart) on "$2" 'virsh -q resume vm1' >/dev/null ;; esac
	ok "$1: the guest writes on" witness_ticks vg0 20
	ok "$1: $3 calls itself UpToDate" wait_until "that" 60 \
		prints '^UpToDate/DUnknown' on "$3" 'drbdadm dstate vm1'
	ok "$1: nobody is banned" replicas_exempt all
}
leave_maintenance() { admin 'crm_attribute -n maintenance-mode -D -q'; }
lose_primary() { kill_node "$1" && wait_until "the change" 60 leave_maintenance; }
part_secondaries() {
	cut_between "$(peer_of "$at")" node3
	ok "$1: the Secondaries are apart" replicas_report 'peer node3 is not conn'
	witness_ticks vg0 20
}
repair() {
	admin 'crm configure delete prefer && crm resource cleanup' >/dev/null
	ok "$1: all replicas are back" replicas_whole
	[ "$tap_failed" = 0 ] || test_end
}

start=$(now_ms)
leave_behind "monitor" node1 node3
leave_maintenance
ok "monitor: the guest moves to the current replica" replicas_arrives node2
ok "monitor: with its memory" witness_since vg0 "$start"
none "monitor: nobody has been fenced" fencing_requests
heal_all
repair "monitor"

# The former Primary has its disk back before anybody is promoted.
at=$(locate_resource vm1) start=$(now_ms)
part_secondaries connected
leave_behind apart "$at" node3
admin 'crm resource demote c-disk-vm1' >/dev/null 2>&1
leave_maintenance
ok "connected: the failed disk is stopped" await_disk_only_on "$(peer_of "$at") node3"
report() { on "$(peer_of "$at")" 'crm_attribute -l reboot -n ferry-generation-vm1 -G -q'; }
must "connected: a survivor reports its marks" wait_until "that" 60 prints "$at=[1-9]" report
marks=$(report)
on "$at" 'lvchange --refresh vg0 && crm resource refresh c-disk-vm1' >/dev/null
ok "connected: it is back" wait_until "that" 60 prints ^UpToDate on "$at" 'drbdadm dstate vm1'
wait_dc_idle 60
# Until its next monitor, it has the report from before the resync.
on "$(peer_of "$at")" "attrd_updater -n ferry-generation-vm1 -U '$marks'"
# Only the promotion of the former Primary could mistake that report for newer data.
admin "crm configure location former c-disk-vm1 role=Promoted 100000: $at" >/dev/null
admin 'crm resource start c-disk-vm1' >/dev/null 2>&1
ok "connected: the guest starts" wait_until "that" 120 is_on gate-vm1 "$at"
admin 'crm configure delete former' >/dev/null
ok "connected: the shared generation was noticed" traced "$start" generation-shared
none "connected: no promotion has failed" failures
ok "connected: it writes" witness_ticks vg0 20
heal_all
heal_between "$(peer_of "$at")" node3
repair connected
ok "connected: all replicas are identical" vg_replicas_identical node2 node3

for guest in late idle busy apart; do
	at=$(locate_resource vm1)
	[ $guest != apart ] || part_secondaries $guest
	leave_behind $guest "$at" node3
	start=$(now_ms)
	diag "$(on_each "$(peer_of "$at") node3" 'drbdadm get-gi vm1')"
	if [ $guest = late ]; then
		set_ping_timeout "$(peer_of "$at")" 5
		own=$(on node3 'drbdadm get-gi vm1' | head -c 15)
		ok "late: the other's record for node3 lacks its generation" \
			no prints "$own" on "$(peer_of "$at")" 'drbdadm get-gi vm1:node3/0'
	fi
	replicas_fail_over "$guest" "$at" lose_primary "$at"
	ok "$guest: node3 has refused its promotion" \
		traced "$start" 'fence-peer waiting.*newer data' node3
	[ $guest != apart ] || heal_between "$(peer_of "$at")" node3
	ok "$guest: $at rejoins" replicas_rejoin "$at"
	repair $guest
done

# Both survivors have marked the same blocks, so only DRBD can tell which is newer.
lose_primary_and_connect() {
	lose_primary "$at"
	ok "tied: the promotion waits" wait_until "that" 120 \
		traced "$start" 'fence-peer waiting.*may have newer' "$(peer_of "$at")"
	heal_between "$(peer_of "$at")" node3
}
at=$(locate_resource vm1) start=$(now_ms)
part_secondaries tied
admin "crm configure location prefer c-disk-vm1 role=Promoted 100: $(peer_of "$at")" >/dev/null
enter_maintenance
# They mark for each other only the writes of which the Primary has not said that both have them.
on "$at" 'drbdsetup resource-options vm1 --peer-ack-delay=10000; drbdadm detach --force vm1'
ok "tied: the guest writes on" witness_ticks vg0 20
replicas_fail_over tied "$at" lose_primary_and_connect
ok "tied: $at rejoins" replicas_rejoin "$at"
repair tied

# With a healthy disk the survivors are equal, and either may take over without the other.
at=$(locate_resource vm1)
part_secondaries equal
replicas_fail_over "equal" "$at" kill_node "$at"
none "equal: no promotion has failed" failures
heal_between "$(peer_of "$at")" node3
ok "equal: $at rejoins" replicas_rejoin "$at"
ok "equal: all replicas are back" replicas_whole

ok "DRBD has seen no split brain" no_split_brain
ok "all replicas are identical" vg_replicas_identical node2 node3
test_end

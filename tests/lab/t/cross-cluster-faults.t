# SPDX-License-Identifier: GPL-2.0-or-later
# lab: with-host
# wants: faults
# A cross-cluster migration between a single host and a cluster, in whichever direction is next.
# At each phase, every process of the command is killed, either end crashes, or the link is cut.
# CROSS_FAULTS and CROSS_PHASES select some of these.

. "${FERRY_LAB:?}/lib.sh"
test_lab cross-cluster-faults
cross_up || bail_out "cannot prepare the nodes"
at=node4

# END:EVENT:WINNER. Whether libvirt has finished at "arrived" is a race, so either end may win.
PHASES="source:barred:source target:prepared:source source:copying:source target:arrived:either
	source:sent:either source:committed:target target:committed:target target:resumed:target
	source:retired:target"

# stored_sector NODE: read the guest's sector from that end's storage, without its QEMU or DRBD.
# If the guest has been restarted since the migration began, print what that boot has found there.
stored_sector() {
	if [ "$1" = node4 ]; then
		read_sector node4 "$(on node4 "ls $IMAGES/vm1*.qcow2" 2>/dev/null)" 24
	else
		on "$1" 'dd if=/dev/vg0/vm1-drbd0 bs=4096 count=1 iflag=direct |
			od -An -tu4 -j516 -N24' 2>/dev/null | xargs
	fi | awk -v nonce="$(cut -d' ' -f1 "$FERRY_LAB_DIR/sector.before")" \
		'NF { if ($1 "" == nonce) print $1, $2, $3; else print $4, $5, $6 }'
}

# has_all_writes WINNER LOSER: of two stored sectors, and of the one before the migration
has_all_writes() {
	printf '%s\n' "$1" "$2" | cat - "$FERRY_LAB_DIR/sector.before" | awk '
		NR == 1 { nonce = $1; counter = $2; bad = NF != 3 || $3 != 0 }
		$1 "" == nonce && $2 > counter || NR == 3 && $1 "" != nonce { bad = 1 }
		{ print } END { exit bad }'
}

at_most_one() { prints_nothing matching ' ' running_on; }
is_quiet() { no on "$from" 'pgrep -x ferry' && no on "$to" 'pgrep -x ferry'; }

crash() {
	kill_node "$1"
	# A cluster fences its node, which boots it.
	[ "$1" != node4 ] || boot_node node4
	wait_until "$1 to be back" 180 on "$1" 'virsh -q list'
	[ "$1" = node4 ] || { wait_cluster_online && wait_dc_idle 120; }
	ssh_up
}

# The process that has stopped at the event goes on, if it is still there.
go_on() { on "$stopped" 'pkill -CONT -x ferry'; }

apply_fault() {
	case $1 in
	kill)
		on "$from" 'pkill -KILL -x ferry'
		go_on
		;;
	source-crash | target-crash)
		[ "$1" = source-crash ] && victim=$from || victim=$to
		[ "$victim" = "$stopped" ] || { freeze_node "$victim" && go_on; }
		crash "$victim"
		;;
	link)
		cut_link node4 all
		go_on
		wait_until "both ends to give up" 240 is_quiet
		ok "$name: not two running copies while the link is cut" at_most_one
		[ "$winner" != source ] ||
			ok "$name: the guest is managed without a recovery" is_managed_on "$from"
		[ "$winner" != source ] ||
			none "$name: the target has cleaned up" \
				eval 'remains_on "$to" && storage_on "$to"'
		heal_link node4 all
		;;
	esac
}

recover() {
	for node in "$@"; do
		on "$node" 'ls /var/lib/ferry/cross/*.json' >/dev/null 2>&1 || continue
		ferry "$node" recover vm1
		diag "$node: $output"
		return $rc
	done
}

# run_case END EVENT WINNER FAULT
run_case() {
	winner=$3 name="$4 at the $1's $2" from=$at to=node4
	[ "$from" != node4 ] || to=node1
	[ "$1" = source ] && stopped=$from || stopped=$to
	diag "$name, from $from to $to"
	cp "$FERRY_LAB_DIR/sector" "$FERRY_LAB_DIR/sector.before"
	inject "$stopped" ferry "cross-$2" stop
	[ "$2" = copying ] && limit='--bandwidth 1' || limit=
	{ cross_migrate "$from" "$to" "$limit" && diag "$output"; } &
	wait_until "that event" 240 on "$stopped" 'ps -o stat= -C ferry | grep -q ^T' ||
		bail_out "$name: not reached"
	apply_fault "$4"
	wait $!
	wait_until "both ends to give up" 300 is_quiet
	ok "$name: not two running copies" at_most_one
	sector_from=$(stored_sector "$from") sector_to=$(stored_sector "$to")

	# From either side in turn; one call finishes both.
	turn=$((1 - ${turn:-0}))
	if [ $turn = 0 ]; then recover "$from" "$to"; else recover "$to" "$from"; fi
	rc=$?
	# After its host's crash, nothing proves that nobody has resumed the copy.
	case $4:$rc:$output in
	target-crash:1:*"may have run here"*)
		ferry "$to" recover vm1 --discard
		;;
	esac
	is "$name: ferry recover" "$rc" 0
	none "$name: ... leaves nothing unfinished" unfinished_on "$from $to"
	wait_until "the guest" 180 prints . running_on
	at=$(running_on)
	if cluster_of "$from" | grep -qw "$at"; then
		outcome=source loser=$to won=$sector_from lost=$sector_to
	else
		outcome=target loser=$from won=$sector_to lost=$sector_from
	fi
	[ "$winner" = either ] || is "$name: the guest is at the $winner" $outcome "$winner"

	# Memory is lost only with the host that has it, or with the proof that it has left.
	case $4:$outcome:$2 in
	source-crash:source:* | target-crash:target:* | target-crash:*:arrived | \
		target-crash:*:sent)
		ok "$name: no write is lost" has_all_writes "$won" "$lost"
		ok "$name: the guest runs" guest_goes_on "$at" rebooted
		;;
	*) ok "$name: the guest goes on with its memory" guest_goes_on "$at" ;;
	esac
	ok "$name: it is managed" wait_until "that" 120 is_managed_on "$at"
	none "$name: the other end cannot start it" remains_on "$loser"
	[ $outcome = target ] || none "$name: ... and has no disk" storage_on "$to"
	[ $tap_failed = 0 ] || bail_out "$name"
	delete_storage "$loser"
}

# in_doubt: cut the link when the source's QEMU has exited, but has not heard of the arrival
in_doubt() {
	from=$at to=node4 since=$(now_ms)
	[ "$from" != node4 ] || to=node1
	inject "$to" ferry cross-arrived stop
	{ cross_migrate "$from" "$to"; diag "$output"; } &
	wait_until "the switchover" 240 traced "$since" "$from ferry migrate cross-sent"
	cut_link node4 all
	continue_helper "$to" ferry
	wait $!
	wait_until "both ends to give up" 240 is_quiet
	none "in doubt, the guest runs nowhere" running_on
	is "... and stays paused" "$(on "$to" 'virsh -q domstate vm1')" paused
}

# The administrator decides for one end, and the other follows when it is back.
run_overrides() {
	in_doubt
	ferry "$to" recover vm1
	expect_result "... and the message says what to do" 1 "stays paused.* add --force"
	ferry "$to" recover vm1 --force
	expect_result "--force resumes it" 0 "is complete"
	heal_link node4 all
	ferry "$from" recover vm1
	expect_result "... and the source gives it up" 0 "is complete"
	ok "... so it goes on with its memory" guest_goes_on "$to"
	none "... and nothing is left" left_by_move "$from" "$to"
	delete_storage "$from"
	at=$to

	in_doubt
	ferry "$from" recover vm1 --discard
	expect_result "--discard takes it back" 0 "is undone"
	heal_link node4 all
	ferry "$to" recover vm1 --force
	expect_result "... and then even --force deletes the copy" 0 "is undone"
	wait_until "the guest" 180 prints . running_on
	at=$(running_on)
	ok "... so it has been booted at the source" guest_goes_on "$at" rebooted
	none "... and nothing is left" left_by_rollback "$from" "$to"
	[ $tap_failed = 0 ] || bail_out "the overrides"
}

enter_cluster() {
	[ "$at" = node4 ] || return 0
	cross_migrate node4 node1
	ok "it moves to the cluster" guest_goes_on node1
	delete_storage node4
	at=node1
}

# An abort leaves the guest where it is, so the early phases may all have had the same source.
run_from_cluster() {
	enter_cluster
	for kind in kill source-crash target-crash link; do
		run_case source copying source $kind
	done
	run_case source committed target source-crash
}

# Pacemaker manages the guest until the switchover.
run_with_pacemaker() {
	enter_cluster
	run_failover
	run_standby
	run_partition
	run_late_hold
	enter_cluster
	run_early_force
	enter_cluster
	run_unsaved_hold
	enter_cluster
	run_silent_peer
	enter_cluster
	run_late_ban
}

# migrate_until EVENT [OPTION]: begin to migrate to node4, and stop the source at EVENT
migrate_until() {
	from=$at stopped=$at
	inject "$from" ferry "cross-$1" stop
	{ cross_migrate "$from" node4 "${2:-}"; diag "$output"; } &
	migrating=$!
	wait_until "that event" 240 on "$from" 'ps -o stat= -C ferry | grep -q ^T' ||
		bail_out "$1: not reached"
}

# fails_over EVENT: the source has been fenced, and stays away
fails_over() {
	at=$(peer_of "$from")
	wait $migrating
	wait_until "the failover" 180 is_on vm1 "$at"
	kill_node "$from" # The fencing has rebooted it, without its daemons.
	must "$1: the guest fails over by itself" guest_goes_on "$at" rebooted
	succeeds "... and can be backed up" "$at" backup vm1 /srv
	wait_until "the destination" 120 no on node4 'pgrep -x ferry'
	heal_all
	rejoin "$from" >/dev/null && ssh_up
	ferry "$from" recover
	expect_result "... and the source undoes the migration when it returns" 0 "is undone"
	ok "... which does not disturb the guest" guest_goes_on "$at"
	none "... and leaves nothing" left_by_rollback "$from" node4
	must "... but a redundant guest" wait_until "that" 180 is_managed_on "$at"
}

run_failover() {
	migrate_until copying '--bandwidth 1'
	admin_on "$(peer_of "$from")"
	lose_power "$from"
	fails_over "the source's node is lost in the copy"
}

run_standby() {
	migrate_until copying '--bandwidth 1'
	go_on
	at=$(peer_of "$from")
	admin "crm -w node standby $from" >/dev/null 2>&1
	wait $migrating
	must "a standby ends the copy, and migrates the guest" guest_goes_on "$at"
	none "... and nothing is left" left_by_rollback "$from" node4
	admin "crm -w node online $from" >/dev/null 2>&1
	must "... but a redundant guest" wait_until "that" 180 is_managed_on "$at"
}

# The source loses only its peer, so it could still tell the destination to resume the guest.
run_partition() {
	migrate_until sent
	admin_on "$(peer_of "$from")"
	autostart "$from" off
	fencing_fails on node1
	fencing_fails on node2
	cut_link "$(peer_of "$from")" cluster
	go_on
	wait_until "the source to give up" 240 no on "$from" 'pgrep -x ferry'
	is "a source that is cut off does not commit" "$(on node4 'virsh -q domstate vm1')" paused
	lose_power "$from"
	fencing_fails off "$from"
	admin "stonith_admin --confirm $from" >/dev/null
	fails_over "it is fenced"
	fencing_fails off
}

run_late_hold() {
	migrate_until sent
	ok "a monitor in the switchover does not restart the guest" wait_until "that" 60 \
		on "$from" 'crm_mon -1 | grep -q "paused in another cluster"'
	go_on
	wait $migrating
	ok "... so it goes on at the target, with its memory" guest_goes_on node4
	none "... and nothing is left" left_by_move "$from" node4
	delete_storage "$from"
	at=node4
}

run_early_force() {
	migrate_until sent
	apply_fault kill
	wait $migrating
	wait_until "the destination" 120 no on node4 'pgrep -x ferry'
	cut_link node4 all
	ferry node4 recover vm1 --force
	heal_link node4 all
	ferry "$from" recover vm1
	ok "--force before the source has its hold" guest_goes_on node4
	none "... makes that give the guest up too" left_by_move "$from" node4
	delete_storage "$from"
	at=node4
}

# Pacemaker reads cib.last before it saves the CIB, so a FIFO there stands for a disk that hangs.
run_unsaved_hold() {
	migrate_until barred
	last=/var/lib/pacemaker/cib/cib.last
	on "$(peer_of "$from")" "mkfifo -m 666 $last.fifo && ln -f $last.fifo $last"
	go_on
	wait $migrating
	is "there is no commit until the peer has saved the hold" \
		"$(on node4 'virsh -q domstate vm1')" paused
	on "$(peer_of "$from")" "rm $last && echo 1 1<>$last.fifo"
	ferry "$from" recover vm1
	ok "... and then it goes on at the target, with its memory" guest_goes_on node4
	none "... and nothing is left" left_by_move "$from" node4
	delete_storage "$from"
	at=node4
}

# The source has lost its claim, as after a reboot, and cannot ask its peer about a start.
run_silent_peer() {
	migrate_until sent
	admin 'crm_attribute -n maintenance-mode -v true' >/dev/null
	apply_fault kill
	wait $migrating
	wait_until "the destination" 120 no on node4 'pgrep -x ferry'
	on "$from" 'rm /run/ferry/cross/vm1.claim'
	on "$(peer_of "$from")" 'mv /usr/sbin/ferry /tmp/ferry && ln -s /bin/false /usr/sbin/ferry'
	ferry "$from" recover vm1
	expect_result "while a peer does not answer, the guest stays paused" 1 "stays paused"
	is "... and in maintenance" "$(admin 'crm_resource -r vm1 --meta -g maintenance')" true
	on "$(peer_of "$from")" 'mv /tmp/ferry /usr/sbin/ferry'
	admin 'crm_attribute -n maintenance-mode -D' >/dev/null

	inject "$from" ferry cross-committed
	ferry "$from" recover vm1
	ok "after the commit, libvirt's hook refuses a start at the source" \
		on "$from" 'ferry admit </etc/ferry/vm1.xml 2>&1 | grep "in another cluster"'
	ferry "$from" recover vm1
	ok "... and it goes on at the target, with its memory" guest_goes_on node4
	none "... and nothing is left" left_by_move "$from" node4
	delete_storage "$from"
	at=node4
}

# A replica is banned while the source stops its resources, as can happen after a crash.
run_late_ban() {
	from=$at
	inject "$from" ferry resource-stopped stop
	{ cross_migrate "$from" node4; diag "$output"; } &
	# Wait for the stop of the disk, whose monitor would lift a ban that has no reason.
	for next in gate disk; do
		wait_until "the $next's turn" 240 injected "$from" ferry resource-stopped
		inject "$from" ferry resource-stopped stop
		continue_helper "$from" ferry
	done
	wait_until "the disk to stop" 240 injected "$from" ferry resource-stopped
	ban='id="drbd-fence-by-handler-vm1-c-disk-vm1" rsc="c-disk-vm1" role="Promoted"'
	must "a replica is banned during the removal" admin "cibadmin -C -o constraints \
		-X '<rsc_location $ban node=\"$(peer_of "$from")\" score=\"-INFINITY\"/>'"
	continue_helper "$from" ferry
	wait $!
	ok "... and the guest goes on at the target" guest_goes_on node4
	none "... and nothing is left" left_by_move "$from" node4
	delete_storage "$from"
	at=node4
}

FAULTS="managed from-cluster overrides kill source-crash target-crash link"
for fault in ${CROSS_FAULTS:-$FAULTS}; do
	[ "$fault" != managed ] || { run_with_pacemaker; continue; }
	[ "$fault" != from-cluster ] || { run_from_cluster; continue; }
	[ "$fault" != overrides ] || { run_overrides; continue; }
	for phase in ${CROSS_PHASES:-$PHASES}; do
		# shellcheck disable=SC2046 # word splitting intended
		run_case $(echo "$phase" | tr : ' ') "$fault"
	done
done
test_end

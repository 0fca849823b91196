# SPDX-License-Identifier: GPL-2.0-or-later
# wants: faults
# Daily operation with ferry: status, migrate, log, cancel, recover, evacuate. Then ferry check
# predicts what crm resource move does in one broken set-up after the other.

. "${FERRY_LAB:?}/lib.sh"
test_begin operator
ssh_up || bail_out "no ssh"

locate() {
	at=$(locate_resource vm1)
	to=$(peer_of "$at")
	since=$(now_ms)
}
kept() { witness_ticks r0 5 && witness_since r0 "$since"; }
param() {
	if [ $# = 2 ]; then set -- "-p $1 -v '$2'"; else set -- "-d $1"; fi
	admin "crm_resource -r vm1 $1" >/dev/null
	wait_cluster_idle 60
}
configuration() { admin 'cibadmin -Q -o configuration'; }

# Wrong names
locate
before=$(configuration)
for verb in status check migrate cancel recover log save adopt; do
	ferry node1 $verb vm9
	expect_result "$verb: an unknown guest" 6 "^error: the cluster has no guest 'vm9'"
	is "... is one line" "$(echo "$output" | wc -l)" 1
done
for command in "check vm1" "migrate vm1" evacuate; do
	ferry node1 "$command" node9
	expect_result "$command: an unknown node" 6 "^error: .*no node 'node9'.* node1 node2 node3$"
done
ferry node1 migrate vm1 "$at"
expect_result "migrate: to where it is" 2 "is on $at already"
ferry node1 cancel vm1
expect_result "cancel: nothing to cancel" 1 "vm1 is not migrating"
ferry node1 recover vm1
expect_result "recover: nothing to recover" 0 "Nothing has failed"
ferry node1 migrate vm1 --dry-run
expect_result "migrate --dry-run" 0 "would migrate live from $at to $to"
is "none of these has changed the CIB" "$(configuration)" "$before"

# status, migrate, log
ferry "$to" status
diag "$output"
expect_result "status, from the other node" 0 "^vm1 +$at +running +redundant +- +- +-$"
ferry "$to" check vm1
diag "$output"
expect_result "check" 0 "^vm1 would migrate live from $at to $to"
ferry "$to" migrate vm1
diag "$output"
expect_result "migrate" 0 "^vm1 is running on $to; downtime [0-9.]+ m?s"
ok "... keeps the memory" kept
ok "... and leaves nothing" is_untroubled vm1 "$to"
downtime=$(status_of vm1 .downtime_ms)
pause=$(witness_since r0 "$since" | sed 's/.*pause \([0-9]*\) ms.*/\1/')
ok "the downtime, $downtime ms, is within the guest's longest pause, $pause ms" \
	test "$downtime" -gt 0 -a "$downtime" -le "$pause"
ferry "$at" log vm1
diag "$output"
for row in "$at +vm migrate-to" "$at +pre-copy" "$at +switchover" "$at +handoff" \
	"$to +vm migrate-from" "$to +gate open"; do
	expect_result "log: $row" 0 "^$row +\| *[=#]+ *\| +[0-9.]+ m?s$"
done
ferry "$at" status --prometheus
expect_result "status --prometheus" 0 "^ferry_guest_redundant\{guest=\"vm1\"\} 1$"
none "... has only comments and samples" \
	matching -v '^(# (HELP|TYPE) |ferry_[a-z_]+(\{[^ ]+\})? [0-9.]+$)' last_output
is "status --watch repeats" \
	"$(on node1 'ferry status --watch | grep -m 2 ^vm1 | wc -l' 2>/dev/null)" 2

# What does not answer
locate
libvirtd_kill "$to"
ferry "$at" status
expect_result "status names a dead libvirtd" 0 "^warning: $to: libvirtd does not answer"
libvirtd_start "$to"
on "$at" 'pkill -STOP -x sshd'
ferry "$to" status
expect_result "status names a node that hangs" 0 "^warning: $at does not answer"
expect_result "... and shows the rest" 0 "^vm1 +$at +running +redundant"
on "$at" 'pkill -CONT -x sshd'

# cancel. The migration cannot end while its memory only trickles.
in_precopy() { status_is vm1 ".state == \"migrating\" and .migration_target == \"$to\""; }
hold_migration() {
	wait_until "the migration" 120 injected "$at" ferry-vm precopy-running &&
		throttle_migrations "$at" && continue_helper "$at" ferry-vm &&
		wait_until "its progress" 120 in_precopy
}
continue_once_cancelled() {
	wait_until "the request" 180 traced "$since" "precopy-cancel"
	unfilter_output "$at" vec1
}
param migration_bandwidth 1
locate
inject "$at" ferry-vm precopy-running stop
admin "crm resource move vm1 $to" >/dev/null 2>&1
ok "status shows a migration that crm has started" hold_migration
continue_once_cancelled &
ferry "$to" cancel vm1
wait $!
expect_result "cancel" 0 "^Cancelled. vm1 is running on $at"
ferry "$to" log vm1
expect_result "... is no failure in the log" 0 "vm migrate-to .* cancelled$"
ok "... keeps the memory" kept
ok "... and leaves nothing" is_untroubled vm1 "$at"

locate
inject "$at" ferry-vm precopy-running stop
{
	hold_migration
	wait_until "the bar" 60 on "$to" 'grep -q "pre-copy\|migrating" /tmp/migrate.out'
	on "$to" 'pkill -INT -o -f "^ferry migrate"'
	continue_once_cancelled
} &
run_on "$to" 'env --default-signal=INT ferry migrate vm1 >/tmp/migrate.out 2>&1; rc=$?
	cat /tmp/migrate.out; exit $rc'
wait $!
diag "$output"
expect_result "Ctrl-C" 1 "^error: cancelled; vm1 is still running on $at"
ok "... keeps the memory" kept
ok "... and leaves nothing" is_untroubled vm1 "$at"
param migration_bandwidth
ok "a parameter can be changed right away" no traced "$since" "ferry-vm stop begin"

# A failure that check cannot foresee
locate
inject "$at" ferry-vm checked kill
ferry "$to" migrate vm1
diag "$output"
expect_result "a failed migrate gives the reason" 1 "has not migrated to $to: .*worker died"
ok "... keeps the memory" kept
ok "... and leaves nothing" is_untroubled vm1 "$at"

# recover: the guest is paused on the target, and nothing proves that the source has not run on
locate
inject "$at" ferry-vm precopy-done stop
admin "crm resource move vm1 $to" >/dev/null 2>&1
wait_until "the switchover" 120 injected "$at" ferry-vm precopy-done
on "$at" ': >/var/log/libvirt/qemu/vm1.log
	while [ -e /run/libvirt/qemu/vm1.xml ]; do sleep 0.1; done
	: >/var/log/libvirt/qemu/vm1.log; pkill -KILL -r T -x ferry-vm'
wait_cluster_idle 180
ferry "$at" status
diag "$output"
expect_result "status shows a migration in doubt" 0 \
	"^vm1 +$to +held, FAILED .*in doubt.*ferry recover"
ferry "$at" recover vm1
expect_result "recover does not discard memory" 1 "add --discard"
ok "... so the domain is still there" has_qemu "$to"
ferry "$at" recover vm1 --discard
diag "$output"
expect_result "recover --discard" 0 "^Recovered. vm1 is running on node[12], after a reboot"
ok "... leaves a healthy cluster" lab_wait_healthy
none "... and no constraint" move_constraints

# evacuate, with each kind of storage
{ dual_up vm2 r1 && active_passive_up vm4; } || bail_out "cannot add guests"
wait_cluster_idle 180
since=$(now_ms)
for from in node1 node2; do
	ferry node1 evacuate $from
	diag "$output"
	expect_result "evacuate $from" 0 "^$from runs none"
done
expect_result "... moves the dual-primary guest live" 0 "^vm2 will migrate live"
expect_result "... and the active-passive one by checkpoint" 0 "^vm4 will move by checkpoint"
is "... each with its downtime" "$(echo "$output" | grep -c 'on node1; downtime')" 3
none "... and never shows the placeholder" matching at-vm2 last_output
for disk in r0 r1 r2; do
	witness_ticks $disk 5
	ok "the guest on $disk has kept its memory" witness_since $disk "$since"
done
none "no constraint is left" move_constraints
admin 'crm_resource -r vm4 -p shutdown_if_disabled -v false' >/dev/null && wait_cluster_idle 120
stop_vm vm4
is "status shows a checkpoint" "$(status_of vm4 '.state + " " + .checkpoint_node')" "stopped node1"
for guest in vm2 vm4; do ferry node1 remove $guest --yes; done

# really_moved: print what crm resource move has done, in the words of ferry check
really_moved() {
	admin "crm resource move vm1 $to" >/dev/null 2>&1
	wait_cluster_idle 240
	if ! failed=$(failures); then
		echo unknown
	elif [ -n "$failed" ] || prints ferry-failed-migration-vm1 admin 'crm_mon -1A'; then
		echo fails
	elif is_on vm1 "$at"; then
		echo stays
	elif is_on vm1 ""; then
		echo stops
	elif ! kept >/dev/null; then
		echo reboot
	elif traced "$since" "$to ferry-vm migrate-from arrived"; then
		echo live
	elif no traced "$since" "$to ferry-vm migrate-from arrived"; then
		echo checkpoint
	fi
}

# predicts WHAT OUTCOME PATTERN [REPAIR [ADVICE]]: with an error or a warning that matches. REPAIR
# is a command that removes a cause which ferry status would go on reporting. ADVICE is what it
# must advise afterwards, for the only problem that is left.
predicts() {
	wait_cluster_idle 120
	since=$(now_ms)
	json=$(on -t 300 "$at" "ferry check vm1 $to --json" 2>/dev/null)
	findings=$(echo "$json" | jq -r '.findings[] | select(.severity != "ok") | .text')
	diag "$findings"
	is "$1: check says '$2'" "$(echo "$json" | jq -r .outcome)" "$2"
	ok "... and why" sh -c 'echo "$1" | grep -qE -- "$2"' - "$findings" "$3"
	is "... and so it is" "$(really_moved)" "$2"
	if [ "$2" != fails ]; then
		admin 'crm resource clear vm1' >/dev/null 2>&1
		return
	fi
	wait_until "the supervisor" 180 traced "$since" "$at ferry settle settled"
	${4:-}
	ferry "$to" recover vm1
	expect_result "... and recover explains it" 0 "^a migration from $at has failed: "
	if [ -z "${5:-}" ]; then
		ok "... and repairs it" is_untroubled vm1 "$at"
	else
		ok "... and repairs it" status_is vm1 \
			".node == \"$at\" and (.attention | map(endswith(\"$5\"))) == [true]"
		none "... so that no failed action is left" failures
		none "... and no constraint" move_constraints
	fi
	ok "... with the guest's memory" kept
}
configure() { admin "crm -F configure $*" >/dev/null 2>&1; }
next() {
	wait_cluster_idle 120
	wait_until "a healthy cluster" 120 healthy
	locate
}

next
configure "location keep-off vm1 -inf: $to"
predicts "a ban" stays "constraint keep-off;"
configure delete keep-off

configure "location ssd-only c-disk-vm1 rule '\$role=Promoted' -inf: '#uname' eq $to"
predicts "a rule for the disk" stays "constraint ssd-only;"
configure delete ssd-only

configure "primitive other ocf:pacemaker:Dummy meta target-role=Stopped"
configure "location other-there other inf: $to"
admin "crm -w resource start other; crm resource unmanage other" >/dev/null
configure "colocation apart -inf: vm1 other"
predicts "an anti-colocation" stops "constraint apart;" # the disk moves, and the guest cannot
configure delete apart other-there
admin "crm resource manage other" >/dev/null

configure "colocation together inf: other vm1"
next
configure "order other-first Mandatory: other vm1"
predicts "an order" reboot "stop and start it: .*constraint other-first;"
configure delete other-first together other

next
admin "crm node maintenance $to" >/dev/null
predicts "maintenance" stays "in maintenance"
admin "crm node ready $to" >/dev/null

admin "crm resource unmanage vm1" >/dev/null
predicts "an unmanaged guest" stays "unmanaged"
admin "crm_resource -r vm1 --meta -d is-managed" >/dev/null

admin "crm node utilization $at set cpu 4; crm node utilization $to set cpu 0
	crm resource utilization vm1 set cpu 2
	crm configure property placement-strategy=utilization" >/dev/null 2>&1
predicts "utilization" stops "lacks the capacity"
configure property placement-strategy=default

next
admin "crm_attribute -N $to -l reboot -n 'fail-count-vm1#start_0' -v INFINITY"
predicts "a fail count" stays "vm1 has failed before"
ferry "$at" recover vm1
expect_result "... which recover cleans up" 0 "crm resource cleanup vm1"

admin "crm node standby $to" >/dev/null 2>&1
predicts "standby" stays "$to is in standby"
admin "crm node online $to" >/dev/null 2>&1

next
cut_link "$to" data
wait_until "the lost replica" 120 status_is vm1 '.redundancy == "degraded"'
wait_until "the ban" 120 admin 'cibadmin -Q -o constraints | grep -q drbd-fence'
predicts "a lost replica" stays "repair the replication"
heal_link "$to" data

next
admin "crm resource meta vm1 set allow-migrate false" >/dev/null
predicts "allow-migrate=false" reboot "allow-migrate=true"
next
param stop_mode checkpoint
predicts "... with stop_mode=checkpoint" checkpoint ""
param stop_mode destroy
admin "crm resource meta vm1 set allow-migrate true" >/dev/null

next
libvirtd_kill "$to"
predicts "no libvirtd" fails "libvirt" "libvirtd_start $to"

param migration_transport tls
predicts "TLS without certificates" fails "cacert.pem"
param migration_transport tcp

param migration_address_attribute storage-net
predicts "a missing address" fails "crm node attribute $to set storage-net"
param migration_address_attribute

set_op '@name="migrate_to"' timeout 12s
on "$at" "echo \"<domainbackup mode='pull'><server transport='unix' socket='/tmp/backup'/>
	<disks><disk name='vda' type='file'><scratch file='/tmp/scratch'/></disk></disks>
	</domainbackup>\" | virsh -q backup-begin vm1 /dev/stdin" >/dev/null
predicts "a backup job" fails "busy with a backup job"
on "$at" 'virsh -q domjobabort vm1' >/dev/null
set_op '@name="migrate_to"' timeout 600s

# with_xml SED_SCRIPT: restart the guest with its XML edited on its node
with_xml() {
	stop_vm vm1
	guest_xml vm1 r0 | sed "$1" | on -i "$at" 'cat >/etc/ferry/vm1.xml'
	admin "crm resource move vm1 $at; crm resource start vm1" >/dev/null 2>&1
	wait_until "vm1 on $at" 120 is_on vm1 "$at"
	wait_cluster_idle 120
	witness_ticks r0 5
	admin "crm resource clear vm1" >/dev/null 2>&1
}
restore_xml() {
	for node in "$at" "$to"; do
		guest_xml vm1 r0 | on -i "$node" 'cat >/etc/ferry/vm1.xml'
	done
}
on "$at" 'truncate -s 1M /srv/tools.iso'
with_xml "s|</devices>|<disk type='file' device='disk'><source file='/srv/tools.iso'/>\
<target dev='vdb' bus='virtio'/><readonly/></disk>&|"
share_image() {
	on "$to" 'truncate -s 1M /srv/tools.iso'
	on "$at" 'cat /etc/ferry/vm1.xml' | on -i "$to" 'cat >/etc/ferry/vm1.xml'
}
predicts "an image that only one node has" fails "tools.iso is not on this node" share_image
restore_xml
ok "status reports a disk that the XML no longer has" \
	status_is vm1 '.attention | any(test("runs it with vdb .*which its XML lacks"))'

on "$at" 'ln -s /usr/bin/qemu-system-x86_64 /usr/local/bin/qemu-system-x86_64'
with_xml "/<emulator/d; s|</devices>|<emulator>/usr/local/bin/qemu-system-x86_64</emulator>&|"
predicts "an emulator that only one node has" fails "/usr/local/bin/qemu" restore_xml \
	"run: ferry restart vm1"

ok "$(never_two_primaries r0)" never_two_primaries r0
test_end

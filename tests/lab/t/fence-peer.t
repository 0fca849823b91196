# SPDX-License-Identifier: GPL-2.0-or-later
#
# ferry-fence beyond two-node.t: host names that are not the cluster's, a handler that is killed,
# lost and stale bans, several volumes, two Primaries, and a cluster that does not fence by itself.
# wants: faults

. "${FERRY_LAB:?}/lib.sh"
test_begin fence-peer
ssh_up || bail_out "no ssh between the nodes"

at=$(locate_resource vm1)
peer=$(peer_of "$at")
ban_becomes() { wait_until "the ban of $1 to exempt '$2'" 60 ban_exempts node3 "$1" "$2"; }
expire_markers() { on "$1" 'touch -d yesterday /run/ferry/fence/*'; }

# --- validation
validate_with() {
	run_on "$peer" "cp /etc/drbd.d/r1.res /tmp; sed -i '$1' /etc/drbd.d/r1.res
		ferry-drbd validate --drbd-resource r1 --level 10"
	on "$peer" 'cp /tmp/r1.res /etc/drbd.d'
}
validate_with 's,/usr/sbin/ferry-fence fence-peer,/usr/lib/drbd/crm-fence-peer.9.sh,'
expect_result "validation reports DRBD's own handler" 5 'loses writes'
validate_with 's,/usr/sbin/ferry-fence unfence-peer,/usr/lib/drbd/crm-unfence-peer.sh,'
expect_result "validation reports DRBD's own unfence handler" 5 crm-unfence-peer
validate_with 's,1pri disconnect,1pri discard-secondary,'
expect_result "validation reports a policy that discards data" 5 'split brain'
validate_with 's,/usr/sbin/,/opt/,'
expect_result "validation reports a handler that is not installed" 5 \
	'/opt/ferry-fence is not installed'

# --- host names that have nothing in common with the node names
for node in $DATA_NODES; do
	on "$node" "hostname host${node#node}.example.org
		sed -i -E 's/on node([12]) /on host\\1.example.org /' /etc/drbd.d/*.res"
done
# A reconcile that began under the old name may renew the marker, so expire it on every attempt.
hostname_published() {
	expire_markers "$1"
	admin "crm_attribute --query --node $1 --name ferry-hostname"
}
for node in $DATA_NODES; do
	ok "$node publishes its host name" wait_until "the attribute" 60 hostname_published "$node"
done
cut_link "$peer" data
ok "the ban uses the cluster's node name" ban_becomes r0 "$at"
ok "I/O resumes" witness_ticks r0 5

# --- the CIB is replaced
admin 'cibadmin --query --xpath "//rsc_location[starts-with(@id, \"drbd-fence\")]" >/tmp/ban.xml'
ok "the ban is lost" admin 'cibadmin --delete --scope constraints --xml-file /tmp/ban.xml'
expire_markers "$at"
ok "the lost ban is recreated" ban_becomes r0 "$at"
heal_all
ok "the resync removes the recreated ban" ban_becomes r0 ""
ok "a stale ban appears" admin 'cibadmin --create --scope constraints --xml-file /tmp/ban.xml'
ok "the guest is not redundant with it" on "$at" 'ferry status | grep "still banned"'
expire_markers "$at"
ok "the stale ban is removed" ban_becomes r0 ""

# --- the link fails while there is no fencing policy, as at the end of a conversion
since=$(now_ms)
enter_maintenance # or a monitor would restore the policy first
on "$at" 'drbdsetup disk-options 0 --fencing=dont-care'
cut_link "$peer" data
wait_until "the loss" 60 prints_exactly WFConnection on "$at" 'drbdadm cstate r0'
admin 'crm_attribute -n maintenance-mode -v false -q' >/dev/null
ok "a peer that was lost without a fencing policy is banned" ban_becomes r0 "$at"
ok "although DRBD has called no handler for it" no traced "$since" "$at ferry-fence fence-peer"
heal_all
ok "the resync removes that ban" ban_becomes r0 ""
ok "the monitor has restored the policy" on "$at" 'drbdsetup show r0 | grep resource-and-stonith'

# --- a resync that no monitor sees
enter_maintenance
on "$at" 'drbdadm pause-sync r0 && drbdadm invalidate-remote r0'
ok "the target of a resync is banned" ban_becomes r0 "$at"
on "$at" 'drbdadm resume-sync r0'
ok "until that has ended" ban_becomes r0 ""
admin 'crm_attribute -n maintenance-mode -v false -q' >/dev/null

# --- the handler is killed
since=$(now_ms)
inject "$at" ferry-fence begin kill
cut_link "$peer" data
ok "the monitor stands in for the handler" wait_until "resume-io" 60 \
	traced "$since" "$at ferry-fence reconcile io-resumed"
ok "the monitor has banned the peer" ban_exempts "$peer" r0 "$at"
ok "I/O resumes" witness_ticks r0 5
heal_all
ok "the resync removes the ban" ban_becomes r0 ""
ok "the replicas are identical" replicas_identical r0 vm1

# --- two Primaries, of a resource with two volumes; the guest must be on the side that wins
ok "a dual-primary guest starts" dual_up vm3 r2
wait_dc_idle 60
source=$(locate_resource vm3)
target=$(peer_of "$source")
since=$(now_ms)
inject "$source" ferry-vm precopy-begin stop
admin "crm_resource --move --resource at-vm3 --node $target" >/dev/null
ok "the dual-primary migration begins" \
	wait_until "the pre-copy" 120 injected "$source" ferry-vm precopy-begin
cut_link "$target" data
ok "the source bans the target" ban_becomes r2 "$source"
ok "the source resumes I/O" witness_ticks r2 5
ok "the target's I/O stays suspended" io_suspended "$target" r2
continue_helper "$source" ferry-vm
ok "the target's disk is stopped" wait_until "the stop" 60 is_on c-disk-vm3 "$source"
wait_dc_idle 60
admin "crm_resource --move --resource at-vm3 --node $source
	crm_resource --cleanup --resource disk-vm3" >/dev/null
on "$source" 'drbdadm pause-sync r2/1
	dd if=/dev/zero of=/dev/drbd12 bs=4k count=1 oflag=direct status=none'
heal_all
ok "one volume is in sync" wait_until "the resync" 60 \
	on "$source" 'drbdadm dstate r2/0 | grep -qx UpToDate/UpToDate'
on "$source" \
	'ferry-fence unfence-peer --drbd-resource r2; flock /run/ferry/lock/r2.fence-active true'
ok "the ban remains while only one volume is in sync" ban_exempts node3 r2 "$source"
on "$source" 'drbdadm resume-sync r2/1'
ok "the ban is removed when the second volume is in sync" ban_becomes r2 ""
ok "the guest has kept running: $(witness_since r2 "$since")" witness_since r2 "$since"
is "nobody was fenced so far" "$(power_count "$test_start" 'asks: (reboot|off)')" 0

# --- Pacemaker fences nobody in maintenance mode
ban_becomes r0 ""
enter_maintenance
since=$(now_ms)
lose_power "$peer"
ok "the handler has the lost peer fenced" ban_becomes r0 "$at"
ok "I/O resumes" witness_ticks r0 5
is "the lost peer was fenced once" "$(power_count "$since" "asks: reboot $peer")" 1
ok "vm1 has kept running: $(witness_since r0 "$test_start")" witness_since r0 "$test_start"
ok "no split brain" no_split_brain
test_end

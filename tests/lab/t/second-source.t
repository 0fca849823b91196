# SPDX-License-Identifier: GPL-2.0-or-later
#
# A replica that finishes a resync from a second source calls itself UpToDate, although the first
# one still has blocks for it (doc/design/drbd9.md).
# lab: three-hosts
# drbd: 9

. "${FERRY_LAB:?}/lib.sh"
test_lab second-source
{ ssh_up && vg_up && plain_witness node1 vm1; } || bail_out "the ordinary guest does not start"
vg_watch
{ convert_guest node1 vm1 --peer node2 --peer node3 --network 10.78.0.0/24 &&
	replicas_whole; } >/dev/null || bail_out "the guest cannot be converted"

status_has() { prints "$1" on node1 'drbdsetup status --statistics vm1'; }
handler_has_ended() { on "$1" '! pgrep -x ferry-fence'; }
secondaries_are() { prints_exactly "$1" on node3 'drbdadm cstate vm1:node2'; }

# damage_block WHAT: node1 finds a damaged block on node3, which then loses node2
damage_block() {
	must "$1: a block is damaged" mark node3 /dev/vg0/vm1-drbd0 old 3500
	on node1 'drbdadm verify vm1:node3/0'
	must "$1: node1 marks it" wait_until "that" 60 status_has 'out-of-sync:[1-9]'
	wait_until "the end of the verification" 60 no status_has Verify
	cut_between node2 node3
	must "$1: the others are apart" wait_until "that" 60 secondaries_are Connecting
}

# overtake_resync WHAT: node1 is to mend a block of node3, but node2 connects to that meanwhile
overtake_resync() {
	damage_block "$1"
	# The pause stands for a resync that takes long.
	on node1 'dmesg -C; drbdadm pause-sync vm1:node3/0 &&
		drbdsetup invalidate-remote vm1 2 0 --reset-bitmap=no'
	must "$1: node3 waits for it" wait_until "that" 60 status_has PausedSyncS
	since=$(now_ms)
	heal_between node2 node3
	must "$1: DRBD ends that resync with blocks left" wait_until "that" 60 \
		prints 'node3: expected n_oos' on node1 dmesg
	ok "$1: another one is started" \
		wait_until "that" 30 traced "$since" "resync-started vm1: node3"
	wait_until "the handler to end" 60 handler_has_ended node1
}

resume_resync() {
	on node1 'drbdadm resume-sync vm1:node3/0'
	ok "$1: the marks go" wait_until "that" 30 no status_has 'out-of-sync:[1-9]'
}

# The handler reconnects Secondaries that have marks for each other, without a monitor.
enter_maintenance
mark node3 /dev/vg0/vm1-drbd0 old 3500
on node3 'drbdadm verify vm1:node2/0'
must "restart: the Secondaries have marks" wait_until "that" 60 on node3 \
	'drbdsetup events2 --now --statistics vm1 | grep "node2 .*Established.*out-of-sync:[1-9]"'
since=$(now_ms)
on node3 'DRBD_RESOURCE=vm1 ferry-fence after-resync-target'
must "restart: they are disconnected" wait_until "that" 60 traced "$since" "resync-restarted vm1"
wait_until "the handler to end" 60 handler_has_ended node3
must "restart: they connect again" wait_until "that" 60 secondaries_are Connected

# A monitor that ends a stalled resync leaves the connection to the next one.
on node3 'echo 1 >/run/ferry/drbd/vm1.restart && drbdadm disconnect vm1:node2'
ferry node1 recover vm1
expect_result "restart: a monitor's needs no repair" 0
on node3 'touch -d "10 minutes ago" /run/ferry/drbd/vm1.restart'
ferry node1 recover vm1
expect_result "restart: it does if no other monitor comes" 1 'ferry repair vm1'
admin 'crm_attribute -n maintenance-mode -D -q'
mark node1 /dev/mapper/ferry-vm1-0 new 3500
must "restart: all replicas are back" replicas_whole

# If node2 resynchronized a block in the same extent, that would clear the mark without a trace.
damage_block repair
ferry node1 repair vm1 --keep node3 --yes
expect_result "repair: node3 is not kept without node2" 1 'not connected to that on node2'
on node1 'drbdadm pause-sync vm1:node3/0'
on -t 900 node1 'ferry repair vm1 --keep node1 --yes' >/dev/null 2>&1 &
repair=$!
must "repair: node3 waits for the block" wait_until "that" 120 status_has PausedSyncS
ferry node1 repair vm1 --node node2 --dry-run
expect_result "repair: that of node2 would wait too" 0 'node3: synchronize from node1'
must "repair: the next block is written" mark node1 /dev/mapper/ferry-vm1-0 new 3501
witness_ticks vg0 5
heal_between node2 node3
is_overtaken() { secondaries_are Connected && no status_has PausedSyncS; }
is_apart_or_overtaken() { secondaries_are StandAlone || is_overtaken; }
must "repair: the Secondaries stay apart, or node2 overtakes" \
	wait_until "that" 60 is_apart_or_overtaken
on node1 'drbdadm resume-sync vm1:node3/0'
wait "$repair"
is "repair: it succeeds" $? 0
ok "repair: the replicas are identical" vg_replicas_identical node2 node3
stop_if_failed
must "repair: all replicas are back" replicas_whole

overtake_resync Primary
ok "Primary: node3 is banned" replicas_exempt "node1 node2"
ok "Primary: it has not been readmitted" no traced "$since" " (unbanned|readmitting) "
resume_resync Primary
ok "Primary: the replicas are identical" vg_replicas_identical node2 node3
stop_if_failed
must "Primary: all replicas are back" replicas_whole

admin 'crm resource demote c-disk-vm1' >/dev/null 2>&1
must "no node is Primary" wait_until "that" 300 no status_has Primary
overtake_resync Secondary
resume_resync Secondary
admin 'crm resource start c-disk-vm1' >/dev/null 2>&1
must "the guest starts" wait_until "that" 120 prints node locate_resource gate-vm1
ok "Secondary: the replicas are identical" vg_replicas_identical node2 node3
ok "Secondary: all replicas are back" replicas_whole

is_on gate-vm1 node1 || must "the guest returns to node1" replicas_migrate node1
damage_block standby
admin 'crm_standby -N node2 -v on'
must "standby: node2's replica is stopped" await_disk_only_on "node1 node3"
ferry node1 repair vm1 --keep node3 --dry-run
expect_result "standby: the plan says that it may differ" 1 'node2 does not run, and may differ'
test_end

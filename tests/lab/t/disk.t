# SPDX-License-Identifier: GPL-2.0-or-later
# The replicated disk, by hand and through its agent: what ferry-drbd does with real DRBD, and what
# it refuses.
# shellcheck shell=sh disable=SC1091,SC2016 # expanded on the nodes
# On r1, which no cluster resource uses; the guest on r0 continues meanwhile.

. "${FERRY_LAB:?}/lib.sh"
[ -n "${FERRY_TEST_ALONE:-}" ] || test_begin disk

GATE=ferry-r1-0
# drbd NODE VERB [OPTION...]: ferry-drbd there
drbd() {
	drbd_node=$1 drbd_verb=$2
	shift 2
	run_on "$drbd_node" "ferry-drbd $drbd_verb --drbd-resource r1 $*"
}
# The agent, as Pacemaker calls it.
agent() {
	agent_node=$1 agent_action=$2
	shift 2
	run_on "$agent_node" \
		"env OCF_ROOT=/usr/lib/ocf OCF_RESKEY_drbd_resource=r1 \
		OCF_RESOURCE_INSTANCE=disk-test \
		OCF_RESKEY_CRM_meta_timeout=60000 OCF_RESKEY_CRM_meta_interval=10000 $* \
		/usr/lib/ocf/resource.d/ferry/drbd $agent_action"
}
both() {
	on -t 90 node1 "$1" >/dev/null 2>&1 &
	both_pid=$!
	on -t 90 node2 "$1" >/dev/null 2>&1
	wait $both_pid
}
table() { on "$1" "dmsetup table $GATE 2>/dev/null"; }
in_sync() { on "$1" 'drbdadm dstate r1' | grep -q '^UpToDate/UpToDate'; }
# wait_score NODE SCORE: Pacemaker writes a score to the CIB asynchronously, after the
# agent has returned
wait_score() { wait_until "a score of $2 for $1" 10 score_is "$@"; }
score_is() {
	[ "$(on node1 \
		"crm_attribute -N $1 -n master-disk-test -l reboot -G -q -d none 2>/dev/null")" = \
		"$2" ]
}
# edit [SED-SCRIPT]: edit the resource's configuration on node1; without a script, restore it
edit() {
	on node1 \
		"[ -e /root/r1.res ] || cp /etc/drbd.d/r1.res /root/r1.res
		sed '${1:-}' /root/r1.res >/etc/drbd.d/r1.res"
}

both 'for p in $(cat /run/ferry-test.pids 2>/dev/null); do kill $p; done; rm -f /run/ferry-test.pids
	ferry-drbd stop --drbd-resource r1'
edit

# --- start, stop, monitor: codes, and twice each ---
for node in node1 node2; do
	drbd $node monitor
	expect_result "$node: down is 7" 7 down
done
run_on node3 'test ! -e /sys/module/drbd && ferry-drbd monitor --drbd-resource r1'
expect_result "node3, where the module is not loaded: 7" 7
drbd node3 stop
expect_result "a stop succeeds without the DRBD module" 0
both 'ferry-drbd start --drbd-resource r1 --timeout 60000'
drbd node1 start
expect_result "a second start succeeds" 0
wait_until "r1 in sync" 60 in_sync node1
bytes=$(($(on node1 'cat /sys/block/drbd1/size') * 512))
is "the gate is closed, and ends before the owner record" \
	"$(table node1)" "0 $(((bytes - 1048576) / 512)) error "
drbd node1 monitor
expect_result "Secondary is 0" 0 'Secondary, score 10000, redundant'
drbd node1 monitor --json
ok "--json reports the same" \
	sh -c 'printf "%s\n" "$1" | jq -e ".code == 0 and .up and .role == \"Secondary\" and
	.redundant and .score == 10000 and .volumes[0].minor == 1 and
	.volumes[0].disk == \"UpToDate\" and .peers[0].connection == \"Connected\"" |
		grep -x true' - "$output"

# --- promote and demote ---
drbd node1 demote
expect_result "demoting a Secondary succeeds" 0
drbd node1 promote
expect_result "promote succeeds" 0
drbd node1 promote
expect_result "a second promote succeeds" 0
drbd node1 monitor
expect_result "Primary is 8" 8 Primary
drbd node2 promote
expect_result "promotion is refused while the peer is Primary" 1 \
	'ocf-exit-reason:.*a peer is Primary; demote it on the other node'
drbd node2 monitor
expect_result "the refused promotion leaves the node Secondary" 0

run_on node1 \
	'sleep 600 </dev/drbd1 >/dev/null 2>&1 & echo $! >/run/ferry-test.pids; sleep 0.3
	ferry-drbd demote --drbd-resource r1'
expect_result "a process that holds the device is named" 1 \
	"held open by process $(on node1 'cat /run/ferry-test.pids') \(sleep\)"
on node1 'kill $(cat /run/ferry-test.pids); sleep 0.2
	dmsetup create ferrytest --table "0 8 linear /dev/drbd1 0"'
drbd node1 demote
expect_result "a device-mapper device that holds the device is named" 1 \
	'held open by the device /dev/mapper/ferrytest'
on node1 'dmsetup remove ferrytest
	mke2fs -q -F /dev/drbd1 8192; mkdir -p /run/ferry-test; mount /dev/drbd1 /run/ferry-test'
drbd node1 demote
expect_result "a mount that holds the device is named" 1 'held open by the mount /run/ferry-test'
on node1 'umount /run/ferry-test'

on node1 \
	"dmsetup reload $GATE --table '0 $(((bytes - 1048576) / 512)) linear /dev/drbd1 0' &&
	dmsetup resume $GATE"
drbd node1 demote
expect_result "an open gate that holds the device is named" 1 "cannot demote: gate $GATE is open"
run_on node1 "ferry-drbd stop --drbd-resource r1 3</dev/mapper/$GATE"
expect_result "stop is refused while the gate is open and in use" 1 "gate $GATE is open and in use"
drbd node1 start
expect_result "a start succeeds while the gate is open" 0
ok "the start leaves the open gate open" \
	sh -c 'case $1 in *linear*) ;; *) echo "$1"; false ;; esac' - \
	"$(table node1)"
on node1 \
	"dmsetup reload $GATE --table '0 $(((bytes - 1048576) / 512)) error' &&
	dmsetup resume $GATE"

# --- the owner record's area ---
drbd node2 owner-show
expect_result "on a Secondary the owner record cannot be read, which is not the same as absent" 1 \
	ocf-exit-reason
on node1 \
	"dd if=/dev/urandom of=/dev/drbd1 bs=4096 count=2 \
		seek=$(((bytes - 1048576) / 4096)) oflag=direct status=none"
drbd node1 owner-show
expect_result "foreign data in the owner record's area is reported" 1 'not an owner record'
drbd node1 owner-init
expect_result "owner-init does not overwrite foreign data without --yes" 2 'confirm with --yes'
drbd node1 owner-init --yes
expect_result "owner-init --yes overwrites foreign data" 0
drbd node1 owner-show
expect_result "the resource is fresh after owner-init" 0 'the resource is fresh'
# --- sizes ---
whole=$(((bytes - 1048576) / 512))
drbd node1 start
on node1 "dmsetup reload $GATE --table '0 $((bytes / 512)) error' && dmsetup resume $GATE"
run_on node1 'ferry-gate open --drbd-resource r1 --domain ferry-test-nosuch'
expect_result "a gate that is longer than its disk is not opened" 1 'was resized'
drbd node1 start
expect_result "a start succeeds with an oversized gate" 0
is "the start recreates the gate with the right size" "$(table node1)" "0 $whole error "
# As after "drbdadm resize": the owner record stands where the gate ends.
on node1 "dmsetup reload $GATE --table '0 8192 error' && dmsetup resume $GATE
	dd if=/dev/urandom of=/dev/drbd1 bs=4096 count=2 \
		seek=$((whole / 8)) oflag=direct status=none
	dd if=/dev/zero of=/dev/drbd1 bs=4096 count=2 seek=1024 oflag=direct status=none"
drbd node1 owner-show
expect_result "the end of a grown disk has no owner record yet" 1 'not an owner record'
run_on node1 'ferry-gate open --drbd-resource r1 --domain ferry-test-nosuch'
expect_result "the gate of a grown disk is opened" 0
ok "the opened gate has the new length" \
	sh -c 'case $1 in "0 $2 linear "*) ;; *) echo "$1"; false ;; esac' - \
	"$(table node1)" "$whole"
drbd node1 owner-show
expect_result "the owner record has moved to the new end of the disk" 0 'the resource is fresh'
run_on node1 'ferry-gate close --drbd-resource r1 --domain ferry-test-nosuch'
expect_result "the grown gate is closed" 0
drbd node1 demote
expect_result "demote succeeds" 0
drbd node1 demote
expect_result "a second demote succeeds" 0

# --- disks that must not be promoted ---
on node2 'drbdadm pause-sync r1 && drbdadm invalidate r1'
drbd node2 monitor
expect_result "an Inconsistent disk has no score" 0 'score -1'
drbd node2 promote
expect_result "an Inconsistent disk is not promoted" 1 'cannot promote: .*Inconsistent'
on node2 'drbdadm resume-sync r1'
wait_until "r1 in sync" 60 in_sync node2
on node2 'drbdadm disconnect r1; drbdadm outdate r1'
drbd node2 promote
expect_result "an Outdated disk is not promoted" 1 'cannot promote: .*Outdated'
drbd node2 monitor
expect_result "an Outdated disk has no score" 0 'score -1'
both 'drbdadm connect r1'
wait_until "r1 in sync" 60 in_sync node2
since=$(now_ms)
on node2 'drbdsetup disk-options 1 --c-plan-ahead=0 --resync-rate=1M && drbdadm invalidate r1'
# Resync slowly until the promotion waits for it, then fast: the promotion waits at most 30 s.
{ wait_until "promote to await the resync" 60 \
	traced "$since" 'node2 ferry-drbd promote resync-awaited'; on node2 \
	'drbdsetup disk-options 1 --resync-rate=200M'; } &
hurry=$!
drbd node2 promote --timeout 80000
wait $hurry
expect_result "a SyncTarget is promoted once its resync has finished" 0
ok "the promotion waited for the resync" traced "$since" 'node2 ferry-drbd promote resync-awaited'
drbd node2 monitor
expect_result "the resynchronized disk is UpToDate and Primary" 8 'Primary, .*redundant'
drbd node2 demote
expect_result "the resynchronized disk is demoted" 0
on node2 'drbdadm adjust r1; drbdadm detach r1'
drbd node2 monitor
expect_result "a detached disk is a failure" 1 'volume 0 of .r1. is Diskless.*A failed disk'
on node2 'drbdadm attach r1'
wait_until "r1 in sync" 60 in_sync node2

# --- gates that are missing, in use or foreign ---
on node2 "dmsetup remove $GATE"
drbd node2 monitor
expect_result "a missing gate is no failure" 0 'created the missing gate'
is "the missing gate is recreated, closed" "$(table node2)" "0 $whole error "
on node2 "dmsetup suspend $GATE"
drbd node2 start
expect_result "a start succeeds with a gate left suspended by a crash" 0
is "the start resumes the suspended gate" \
	"$(on node2 "dmsetup info -c --noheadings -o suspended $GATE")" Active
run_on node2 \
	"sleep 600 </dev/mapper/$GATE >/dev/null 2>&1 & echo \$! >/run/ferry-test.pids; sleep 0.3
	ferry-drbd stop --drbd-resource r1"
expect_result "a held guest that has the closed gate open does not make the stop fail" 0 \
	'leaving it closed'
drbd node2 monitor
expect_result "the disk is down" 7
ok "the closed gate remains while it is in use" sh -c 'case $1 in *error*) ;; *) false ;; esac' - \
	"$(table node2)"
drbd node2 start
expect_result "the next start reuses the closed gate" 0
on node2 'kill $(cat /run/ferry-test.pids); rm -f /run/ferry-test.pids; sleep 0.2'
drbd node2 stop
expect_result "stop succeeds" 0
none "the stop removes the gate" matching "$GATE" on node2 'dmsetup ls'
drbd node2 stop
expect_result "a second stop succeeds" 0
on node2 "dmsetup create $GATE --uuid SOMEBODY-ELSE --table '0 8 error'"
drbd node2 start
expect_result "a foreign device with the gate's name is reported" 1 \
	"$GATE.*SOMEBODY-ELSE"
drbd node2 stop
expect_result "a foreign device does not make a stop fail" 0
on node2 "dmsetup remove $GATE"

# --- configurations that are not safe ---
drbd node1 stop
for case in 's/protocol C/protocol A/|protocol' \
	's/fencing resource-and-stonith/fencing dont-care/|fencing' \
	's/ping-int 1;/ping-int 1; allow-two-primaries yes;/|allow-two-primaries' \
	's/volume 0/volume 1/|no volume 0'; do
	edit "${case%|*}"
	drbd node1 validate --level 10
	expect_result "validate refuses ${case%|*}" 5 "ocf-exit-reason:.*${case#*|}"
	drbd node1 start
	expect_result "start refuses the unsafe configuration" 5 "${case#*|}"
	drbd node1 validate --level 0
	expect_result "level 0 does not look at the host" 0
done
edit
drbd node1 validate --level 10
expect_result "the lab's own configuration is fine" 0
run_on node1 'ferry-drbd validate --drbd-resource nosuch --level 10'
expect_result "an unknown resource is reported by name" 5 nosuch
drbd node1 monitor
expect_result "nothing was started" 7

# --- the agent ---
agent node1 monitor
expect_result "agent: down" 7
agent node1 start &
agent_pid=$!
agent node2 start
wait $agent_pid # the witness has a job in the background too
agent node2 start
expect_result "agent: start" 0
wait_until "r1 in sync" 60 in_sync node2
agent node1 monitor
expect_result "agent: Secondary" 0
agent node2 notify OCF_RESKEY_CRM_meta_notify_type=post OCF_RESKEY_CRM_meta_notify_operation=start
expect_result "agent: notify" 0
ok "node1 has the full promotion score" wait_score node1 10000
ok "node2 has the same promotion score" wait_score node2 10000
agent node2 promote
expect_result "agent: promote" 0
agent node2 monitor
expect_result "agent: Primary" 8
ok "the promotion does not change the score" wait_score node2 10000
agent node2 validate-all OCF_CHECK_LEVEL=10
expect_result "agent: validate-all" 0
agent node2 demote
expect_result "agent: demote" 0
for how in monitor notify; do
	on node2 'drbdadm disconnect r1; drbdadm outdate r1'
	agent node2 monitor
	ok "no score for an Outdated disk" wait_score node2 none
	both 'drbdadm connect r1'
	wait_until "r1 in sync" 60 in_sync node2
	agent node2 $how OCF_RESKEY_CRM_meta_notify_type=post \
		OCF_RESKEY_CRM_meta_notify_operation=start
	ok "a $how restores the promotion score" wait_score node2 10000
done
agent node1 stop
expect_result "agent: stop" 0
ok "the agent's stop removes the promotion score" wait_score node1 none
agent node2 stop
run_on node1 '/usr/lib/ocf/resource.d/ferry/drbd nonsense'
expect_result "agent: an unknown action" 3
run_on node1 '/usr/lib/ocf/resource.d/ferry/drbd meta-data'
expect_result "agent: meta-data" 0 '<resource-agent name="drbd"'

# --- A NEW RESOURCE, and an added volume, following the manual ---
connected() { on node1 'drbdadm cstate r1' | grep -qx Connected; }
both 'drbdadm create-md --force r1 && drbdadm up r1'
wait_until "r1 connected" 60 connected
drbd node1 start
expect_result "a new resource is started" 0
drbd node1 monitor
expect_result "the monitor reports a new resource, with a hint" 0 'NO SYNC SOURCE'
run_on node1 \
	'drbdadm primary --force r1 && ferry-drbd owner-init --drbd-resource r1 --yes &&
	drbdadm secondary r1'
expect_result "the manual's commands select the sync source" 0
drbd node1 monitor
ok "the sync source has its promotion score at once" \
	sh -c 'case $1 in *"score 10000"*) ;; *) echo "$1"; false ;; esac' - "$output"
wait_until "r1 in sync" 60 in_sync node1
both 'ferry-drbd stop --drbd-resource r1; cp /etc/drbd.d/r1.res /root/r1.one; modprobe loop
	truncate -s 32M /root/more.img; losetup /dev/loop7 /root/more.img
	sed "s,^\(.*\)volume 0 {,\1volume 1 { device /dev/drbd7 minor 7; \
disk /dev/loop7; meta-disk internal; }\n&," /root/r1.one >/etc/drbd.d/r1.res
	drbdadm create-md --force r1/1 && drbdadm up r1'
wait_until "r1 connected" 60 connected
run_on node1 \
	'drbdadm primary --force r1/1 && dd if=/dev/zero of=/dev/drbd7 bs=1M count=1 oflag=direct &&
	drbdadm secondary r1'
expect_result "a second volume is added" 0
both 'ferry-drbd start --drbd-resource r1'
two_in_sync() { [ "$(on node1 'drbdadm dstate r1' | grep -c '^UpToDate/UpToDate')" = 2 ]; }
ok "both volumes are in sync" wait_until "r1 in sync" 60 two_in_sync
drbd node1 monitor
expect_result "the resource with two volumes is redundant and has its score" 0 \
	'score 10000, redundant'
both 'ferry-drbd stop --drbd-resource r1; cp /root/r1.one /etc/drbd.d/r1.res; losetup -d /dev/loop7
	rm -f /root/more.img /root/r1.one'

[ -n "${FERRY_TEST_ALONE:-}" ] || none "nothing has failed" failures
test_end

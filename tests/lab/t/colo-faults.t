#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# release: trixie-backports
# wants: faults
#
# COLO with a second disk and interface, a supervisor that is killed at each step, a QEMU that
# hangs, nodes that do not fit, and a power loss of both.
export FERRY_LAB_BRIDGE=1
# shellcheck source=tests/lab/lib.sh
. "${FERRY_LAB:?}/lib.sh"
test_lab colo-faults
colo_prepare || bail_out "the nodes cannot be prepared"

second=$IMAGES/second.raw
more="<disk type='file'><driver type='raw'/><source file='$second'/><target dev='sda' bus='scsi'/>"
more="$more</disk><controller type='scsi' model='virtio-scsi'/>"
more="$more<interface type='bridge'><source bridge='br0'/><model type='e1000'/></interface>"
on node1 "sed -i \"s|</devices>|$more&|\" /etc/ferry/vm1.xml
	head -c 4M /dev/urandom >$second; sync"

# refused WHAT TEXT SED: with that change to the XML
refused() {
	ok "$1 is refused" on -t 300 node1 "sed '$3' /etc/ferry/vm1.xml >/tmp/vm1.xml
		ferry configure vm1 --colo --apply --config /tmp/vm1.xml 2>&1 | grep '$2'"
}
# fake_qemu NODE VERSION: the real one, with another version
fake_qemu() {
	on -i "$1" 'cat >/usr/local/bin/qemu && chmod +x /usr/local/bin/qemu' <<-END
	#!/bin/sh
	[ "\$1" != --version ] || exec echo QEMU emulator version $2
	exec qemu-system-x86_64 "\$@"
	END
}
refused "too little memory" "twice the guest" 's|>128<|>1500<|'
refused "a disk that is missing here" "node that has the disks" 's|second.raw|missing.raw|'
on node1 "mkdir /srv/only && cp $second /srv/only"
refused "a directory that the other node lacks" "node2: disk sda: /srv/only" \
	"s|$second|/srv/only/second.raw|"
on node2 "head -c 4M /dev/urandom >$second"
refused "another disk on the other node" "node2: disk sda: $second has data" ''
on node2 "rm $second"
refused "a bridge that is missing" "br9" 's|br0|br9|'
fake_qemu node1 10.0.2
refused "QEMU 10.0" "does not work in QEMU 10.0" 's|bin/qemu-system-x86_64|local/bin/qemu|'
none "nothing has been recorded" files_in node1 /var/lib/ferry/colo

on node2 "truncate -s 3M $second"
colo_boot shutdown_timeout=20 allow_unprotected_output=true || bail_out "the guest does not boot"
# The guest listens on IPv4 while it still checks that its IPv6 address is unique.
ok "IPv6 can be allowed" wait_until "that" 60 answers_ipv6 node1
ok "a disk of another size is reported" wait_until "that" 60 on node1 \
	'ferry-colo status vm1 | grep "3145728 bytes here and 4194304 on node1"'
on node2 "rm $second"
wait_protected node1 || bail_out "the guest is not protected"
is "the second disk is copied" "$(on node2 "cksum <$second")" "$(on node1 "cksum <$second")"

allow_ipv6() { wait_cluster_idle && admin "crm_resource -r vm1 -p allow_unprotected_output -v $1"; }
allow_ipv6 false
must "IPv6 is blocked" wait_until "that" 60 no answers_ipv6 node1
inject node1 ferry-colo filter-changed hang
allow_ipv6 true
must "a change of that is interrupted" \
	wait_until "that" 60 injected node1 ferry-colo filter-changed
allow_ipv6 false
ok "it can be taken back" wait_until "that" 60 no answers_ipv6 node1
wait_cluster_idle

server_client_start
server_continues || bail_out "the guest does not serve its client"

# recovers EVENT PRIMARY
recovers() {
	ok "$1: the guest survives" server_continues
	no client_is_lost >/dev/null || bail_out "$(client_is_lost)"
	ok "$1: it is protected again, on $2" wait_protected "$2"
}
signal_qemu() { on "$1" "pkill -$2 -f '[g]uest=vm1,'"; }

# Maintenance mode cancels the monitors, which removes them from the operation history.
maintenance() { wait_cluster_idle && admin "crm_attribute -n maintenance-mode -v $1"; }
prefer() {
	admin "crm_resource -r c-vm1 --clear -Q &&
		crm_resource -r c-vm1 --ban --promoted -N $(peer_of "$1") -Q"
}

# After the reloads above, only its monitor tells Pacemaker that node1 is promoted.
maintenance true && wait_cluster_idle && prefer node2
must "its supervisor dies meanwhile" on node1 'pkill -KILL -x colo-supervisor'
since=$(now_ms)
maintenance false
wait_phase node2 primary
recovers "it is moved after a reload and maintenance" node2
ok "the secondary has waited for the handover" traced "$since" "node2 .* has handed the guest over"
ok "the monitor that took node1 for a secondary has failed" \
	admin 'cibadmin -Q -o status | grep "last_failure_0.*vm1_monitor_6000"'
admin 'crm_resource -r c-vm1 --clear -Q'

allow_ipv6 true && allow_ipv6 false
since=$(now_ms)
maintenance true && wait_cluster_idle && admin 'crm_standby -N node2 -v on' && maintenance false
ok "a standby after a reload and maintenance moves it back" wait_phase node1 unprotected
ok "without a demote" no traced "$since" "node2 ferry-colo demote begin"
wait_cluster_idle && admin 'crm_standby -N node2 -D -q'
recovers "that standby" node1

# The stopped supervisor keeps the handover from beginning before its node is lost.
allow_ipv6 true && allow_ipv6 false
maintenance true && wait_cluster_idle && prefer node2
admin_on node2
on node1 'pkill -STOP -x colo-supervisor'
since=$(now_ms)
maintenance false
must "a promotion without a demote begins" \
	wait_until "that" 60 traced "$since" "ferry-colo promote begin" node2
fencing_fails on
lose_power node1
ok "it ends when the primary's node is lost" \
	wait_until "that" 120 traced "$since" "ferry-colo promote end" node2
ok "fencing fails" wait_until "that" 120 grep 'node1 refused' "$FERRY_LAB_DIR/power.log"
is "the secondary does not take over meanwhile" "$(colo_phase node2)" secondary
fencing_fails off
ok "the guest survives once that node is fenced" server_continues
rejoin node1 >/dev/null
must "it is protected again" wait_protected node2
prefer node1
wait_phase node1 primary
recovers "it is moved back" node1
admin 'crm_resource -r c-vm1 --clear -Q'

signal_qemu node2 STOP
wait_phase node2 idle
recovers "the secondary's QEMU hangs" node1
signal_qemu node1 STOP
wait_phase node1 idle
recovers "the primary's QEMU hangs" node2
since=$(now_ms)
must "maintenance begins and ends" \
	eval 'maintenance true && maintenance false && wait_cluster_idle'
ok "the old failure does not restart the secondary" no traced "$since" "node1 ferry-colo stop begin"

# One after the other, in the synchronizations that follow.
for step in node2:offering node2:copying-memory node2:primary node1:receiving; do
	inject "${step%:*}" ferry-colo "phase-${step#*:}"
done
signal_qemu node1 KILL
for step in node2:offering node2:copying-memory node2:primary node1:receiving; do
	ok "the supervisor on ${step%:*} is killed at ${step#*:}" \
		wait_until "that" 180 injected "${step%:*}" ferry-colo "phase-${step#*:}"
done
recovers "supervisors are killed in a synchronization" node2

inject node2 ferry-colo tlb-flushed
signal_qemu node1 KILL
ok "the supervisor is killed with the guest's A20 gate closed" \
	wait_until "that" 180 injected node2 ferry-colo tlb-flushed
recovers "that switchover is interrupted" node2

inject node1 ferry-colo disk-recorded
inject node1 ferry-colo phase-unprotected
signal_qemu node2 KILL
wait_until "the takeover" 60 injected node1 ferry-colo phase-unprotected
recovers "the supervisor is killed twice in a takeover" node1

# No monitor runs during a promote. The status is backdated instead of waiting for it to expire.
on node2 'pkill -STOP -x colo-supervisor'
signal_qemu node1 KILL
ok "the promote begins" wait_until "the promote" 60 on node2 'pgrep -f "ferry-colo.* [p]romote"'
on node2 'sed -Ei "s/(written.: *)[0-9]+/\\10/" /run/ferry/colo/vm1.status'
recovers "the secondary's supervisor hangs when the primary fails" node2
signal_qemu node2 KILL
recovers "the next primary fails" node1

# The monitor would start the next supervisor before QEMU is blocked.
admin_on node1
on node1 'pkill -STOP -x colo-supervisor'
cut_link node2 data # or it would reset the connections when it has been rebooted
lose_power node2
wait_offline node2
# Whether a checkpoint or a packet blocks it depends on the moment. A read of the replica does.
ok "QEMU is blocked" on node1 \
	'timeout 20 virsh qemu-monitor-command vm1 --hmp "qemu-io ferry-nbd0 \"read 0 512\""
	[ $? = 124 ]'
on node1 'pkill -KILL -x colo-supervisor'
ok "a new supervisor unblocks it" server_continues
heal_all
rejoin node2 >/dev/null
ok "the guest is protected again" wait_protected node1

last=$(tail -n 1 "$FERRY_LAB_DIR/client.log" | cut -d' ' -f2)
lose_power node1
lose_power node2
client_stop
boot_node node1
counter=$(on node1 "qemu-img dd -f qcow2 bs=512 count=2 if=$SERVER_IMAGE of=/tmp/head &&
	od -An -tu4 -j520 -N4 /tmp/head")
ok "both nodes lose power: the primary's disk has every acknowledged write" \
	test "${counter:-0}" -ge "$last"
autostart node2 on
boot_node node2
rejoin node1 >/dev/null
ok "the primary boots the guest again" wait_until "that" 120 promoted_on c-vm1 node1

wait_phase node1 copying-memory
admin_on node2
lose_power node1
wait_offline node1
wait_dc_idle 120
ok "the primary loses power in a synchronization: the secondary is not promoted" \
	no promoted_on c-vm1 node2
ok "nor can its disks be claimed by mistake" \
	on node2 'ferry-colo claim vm1 2>&1 | grep "an incomplete copy"'
rejoin node1 >/dev/null
ok "the primary returns, and boots the guest" wait_until "that" 120 promoted_on c-vm1 node1
ok "which accepts connections" wait_until "the guest" 120 server_is_up
test_end

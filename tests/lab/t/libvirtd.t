# SPDX-License-Identifier: GPL-2.0-or-later
# While libvirtd hangs or is down, actions that need it fail within their timeout, never report "not
# running", and change nothing. Then, under Pacemaker: resources that cannot be started.
# shellcheck shell=sh disable=SC1091,SC2016,SC2086 # expanded on the nodes; words

. "${FERRY_LAB:?}/lib.sh"
test_begin libvirtd
at=$(locate_resource vm1)
# gate:stop succeeds: disk-failover.t
ASKING="vm:migrate_to vm:migrate_from vm:validate-all vm:start"
VM1="config=/etc/ferry/vm1.xml gate=r0 domain=vm1 CRM_meta_migrate_target=$(peer_of \
	"$at") CRM_meta_migrate_source=$(peer_of "$at")"
run_action() { agent_run "$at" "${1%:*}" "${1#*:}" $VM1; }
power() { grep -v 'asks: status' "$FERRY_LAB_DIR/power.log"; }
switched=$(power)
enter_maintenance
before=$(state_snapshot)
unchanged() { prints_exactly "$before" state_snapshot; }

# run_actions AGENT:ACTION...: run them concurrently, each with its own timeout
run_actions() {
	pids=
	for what; do
		(run_action $what; printf '%s\n' "$rc" "$output" >"$FERRY_LAB_DIR/output.$what") &
		pids="$pids $!"
	done
	wait $pids
}
load_result() {
	rc=$(head -n 1 "$FERRY_LAB_DIR/output.$1") output=$(sed 1d "$FERRY_LAB_DIR/output.$1")
}

# --- libvirtd hangs
on "$at" 'pkill -STOP -x libvirtd'
agent_timeout=20000
run_actions $ASKING vm:monitor	# vm:stop would terminate QEMU: tests/virt/states.t
load_result vm:monitor
agent_expect "vm:monitor while libvirtd hangs: the guest has not failed" 190 \
	'libvirt did not finish in time'
for what in $ASKING; do
	load_result $what
	agent_expect "$what while libvirtd hangs: returns 1 within its timeout, not 7" 1 \
		'no answer within 19 s'
done
agent_timeout=
agent_run "$at" vm stop domain=nosuch gate=r0
agent_expect "stopping an inactive domain does not need libvirtd" 0
on "$at" 'pkill -CONT -x libvirtd'
wait_until "libvirtd to answer" 120 on "$at" 'virsh -q domstate vm1'
wait_until "the worker to end" 120 on "$at" '! pgrep "^ferry-"'
is "nothing changed while libvirtd hung, or after it recovered" "$(state_snapshot)" "$before"

# --- libvirtd is dead
libvirtd_kill "$at"
agent_timeout=20000
run_actions $ASKING vm:monitor
load_result vm:monitor
agent_expect "vm:monitor without libvirtd: the guest has not failed" 190 'cannot reach libvirt'
agent_timeout=
for what in $ASKING; do
	load_result $what
	agent_expect "$what without libvirtd" 1 "hypervisor='qemu:///system': cannot reach libvirt"
done
agent_run "$at" vm monitor domain=nosuch gate=r0
agent_expect "without libvirtd, a level 10 monitor of an inactive domain fails" 1 \
	"cannot reach libvirt"
agent_level=0
agent_run "$at" vm monitor domain=nosuch gate=r0
agent_expect "at level 0, /proc proves that the domain is inactive" 7
libvirtd_start "$at"
ok "nothing changed while libvirtd was dead" wait_until "the original state" 60 unchanged
witness_ticks r0 5
ok "the guest continued through all of it: $(witness_since r0 "$test_start")" \
	witness_since r0 "$test_start"
nonce=$(witness_now r0 | cut -d' ' -f1)
libvirtd_kill "$at"
on -t 100 "$at" \
	"ferry-vm checkpoint save --config /etc/ferry/vm1.xml --gate r0 --node $at \
	--timeout 20000" >/dev/null 2>&1
is "a save without libvirtd is an error" $? 1
ok "the guest keeps running after the failed save" witness_ticks r0 5
run_action vm:stop
agent_expect \
	"vm:stop without libvirtd destroys QEMU by signal, to avoid fencing" 0
ok "QEMU has exited after the stop" on "$at" '! pgrep -f "[g]uest=vm1,"'
libvirtd_start "$at"
run_action vm:start
agent_expect "vm:start succeeds once libvirtd is back" 0
on node3 'crm_attribute -n maintenance-mode -D' >/dev/null
ok "the cluster is healthy after maintenance mode" wait_until "a healthy cluster" 120 healthy
wait_until "a reboot" 120 witness_rebooted r0 "$nonce"
wait_cluster_idle 120

# --- through Pacemaker
shown() { on node3 'crm_mon -1r' | grep -qE "$1"; }
crm_load /dev/stdin >/dev/null 2>&1 <<-BAD
	primitive bad1 ocf:ferry:vm params domain=../x
	primitive bad2 ocf:ferry:drbd params drbd_resource=r/1
	primitive bad3 ocf:ferry:vm params config=/etc/ferry/none.xml
BAD
ok "a guest with a bad name is refused by its probe" \
	wait_until "the probe of bad1" 60 shown 'bad1.*Stopped.*invalid parameter'
ok "a disk with a bad name is refused by its probe" \
	wait_until "the probe of bad2" 60 shown 'bad2.*Stopped.*invalid parameter'
ok "a guest without its XML file fails to start with code 5" \
	wait_until "the start of bad3" 60 \
	shown "bad3.*start .*not installed.*none.xml.*: No such file"
wait_cluster_idle 120
on node3 'crm -F configure delete bad1 bad2 bad3; crm_resource -C' >/dev/null 2>&1
wait_cluster_idle 120
ok "the cluster is healthy after deleting the invalid resources" \
	wait_until "a healthy cluster" 60 healthy
is "no node was fenced" "$(power)" "$switched"
test_end

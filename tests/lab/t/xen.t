# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# engine: xen
# wants: faults
# shellcheck shell=sh disable=SC1091,SC2016,SC2034,SC2154 # expanded on the nodes
# A running PV guest is converted in place, and then moves by checkpoint and live.

export FERRY_LAB_DISK_MIB=320
. "${FERRY_LAB:?}/lib.sh"
xen_lab xen
{ ssh_up && vg_up && xen_install; } || bail_out "cannot prepare the nodes"

on node1 'lvcreate -qy -L 32M -n web vg0' >/dev/null && vg_watch &&
	xen_xml vm1 /dev/vg0/web | on -i node1 'virsh -q define /dev/stdin' >/dev/null &&
	on -t 300 node1 'virsh -q start vm1' >/dev/null
wait_until "the guest to boot" 300 test -s "$FERRY_LAB_DIR/witness.vg0" || bail_out "no guest"
boot=$(now_ms)

# --- conversion
CONVERT_PARAMS=
ok "a conversion is killed while the guest is saved" \
	convert_killed node1 checkpoint-stored vm1
ferry node1 convert vm1
expect_result "repeating the command finishes it" 0 "managed by Pacemaker"
scale_configured_timeouts vm1
ok "the guest has its memory and disk" xen_goes_on vg0 "$boot"
is "it runs on DRBD" "$(guest_disks node1 vm1)" \
	"$(on node1 'drbdadm sh-dev vm1/0')"
ok "its volume's old name is gone" no on node1 'test -e /dev/vg0/web'
ok "the replicas are in sync" redundant vm1
wait_cluster_idle 180

# --- by checkpoint
since=$(now_ms)
ok "crm resource migrate moves it" xen_moves vm1 node2
ok "it was restored from a checkpoint" traced "$since" "node2 ferry-vm start restored vm1"
ok "it has its memory and disk" xen_goes_on vg0 "$since"
by_checkpoint=$(xen_downtime vg0 "$since")

# --- by hand, as the same move is done without Ferry
admin 'crm_attribute -n maintenance-mode -v true' && wait_cluster_idle 180
since=$(now_ms)
# Without ssh, whose encryption would take most of the time under TCG.
move_by_hand() {
	on -t 600 "$2" "socat -u -b 1048576 TCP-LISTEN:7200,reuseaddr CREATE:/var/tmp/vm1 &&
		drbdadm primary vm1 && mkdir -p /run/ferry/lock &&
		flock /run/ferry/lock/vm1.start virsh -q restore /var/tmp/vm1" &
	on -t 600 "$1" "virsh -q save vm1 /var/tmp/vm1 && drbdadm secondary vm1 &&
		socat -u -b 1048576 /var/tmp/vm1 TCP:$2:7200" && wait $!
}
ok "virsh save, copy and virsh restore move it" move_by_hand node2 node1
ok "it has its memory and disk" xen_goes_on vg0 "$since"
by_hand=$(xen_downtime vg0 "$since")
ok "and back" move_by_hand node1 node2

# --- a save that is killed halfway leaves the domain suspended, and libvirt unaware
vm="--config /etc/ferry/vm1.xml --checkpoint-store volume:vm1/1"
slow="$vm --timeout 480000"
on -t 300 node2 "ferry-vm stop $slow --stop-mode checkpoint --checkpoint-bandwidth 1 & stop=\$!
	until xl list vm1 | grep -q -e -ss-; do sleep 1; done
	pkill -KILL -P \$stop; kill -KILL \$stop
	until virsh domjobinfo vm1 | grep -q None; do sleep 1; done" >/dev/null 2>&1
run_on node2 "ferry-vm monitor $vm --timeout 80000"
expect_result "monitor finds a domain that a killed save has left" 1 "suspended by a failed save"
since=$(now_ms)
ok "the next stop saves it" on -t 600 node2 "ferry-vm stop $slow --stop-mode checkpoint"
ok "after resuming it" traced "$since" "node2 ferry-vm stop suspend-undone vm1"
run_on node2 "ferry-vm monitor $vm --timeout 80000"
expect_result "monitor says that it is not running" 7
checkpoints=$(on node2 'drbdadm sh-dev vm1/1')
on -t 300 node2 "head -c -1M $checkpoints >/var/tmp/old"
ok "it starts" on -t 600 node2 "ferry-vm start $slow"
ok "it has its memory and disk" xen_goes_on vg0 "$boot"
admin 'crm_attribute -n maintenance-mode -D' >/dev/null && wait_cluster_idle 180
none "nothing has failed" failures

# --- live, with two Primaries
admin 'crm_resource -r vm1 -p shutdown_if_disabled -v false' >/dev/null && wait_cluster_idle 180
ferry node2 remove vm1 --yes
expect_result "its resources are removed" 0
ferry node2 configure vm1 --apply --dual-primary vm1 \
	--params "'migration_transport=tcp checkpoint_store=volume:vm1/1'"
expect_result "it is configured for two Primaries" 0
scale_configured_timeouts vm1
ok "it has its memory and disk" xen_goes_on vg0 "$boot"
wait_cluster_idle 300
at=$(xen_nodes vm1)
to=$(peer_of "$at")
since=$(now_ms)
ferry "$at" migrate vm1 "$to"
expect_result "ferry migrate moves it" 0
ok "live" traced "$since" "$at ferry-vm migrate-to precopy-done"
is "only $to has the domain" "$(xen_nodes vm1)" "$to"
ok "it has its memory and disk" xen_goes_on vg0 "$since"
live=$(xen_downtime vg0 "$since")
ok "one Primary is left" wait_until "the demotion" 180 dual_single_primary vm1 vm1 "$to"
none "nothing has failed" failures
diag "downtime: by checkpoint $by_checkpoint ms, live $live ms;" \
	"virsh save, copy and virsh restore $by_hand ms"

# --- "not running" needs proof
wait_cluster_idle 180
admin 'crm_attribute -n maintenance-mode -v true' && wait_cluster_idle 180
on "$to" 'pkill -KILL -x libvirtd; rm /run/libvirt/libxl/vm1.xml'
run_on "$to" "ferry-vm monitor $vm --timeout 60000"
expect_result "without libvirtd and its files, monitor does not call the guest stopped" 1
ok "stop succeeds" on -t 300 "$to" "ferry-vm stop $vm --timeout 90000"
none "because the domain is gone" xen_nodes vm1
on -t 300 "$to" "$FERRY_LAB/node/cluster libvirt"

# --- a stale checkpoint
nonce=$(witness_now vg0 | cut -d' ' -f1)
on -t 300 node2 'cat /var/tmp/old' |
	on -i -t 300 "$to" "dd of=$checkpoints bs=1M iflag=fullblock conv=fsync status=none"
run_on "$to" 'ferry-vm checkpoint list --checkpoint-store volume:vm1/1'
expect_result "the volume has an earlier checkpoint again" 0 " vm1 epoch "
since=$(now_ms)
ok "the guest starts" on -t 600 "$to" "ferry-vm start $slow"
ok "without that checkpoint" no traced "$since" "restore-begin vm1"
ok "by booting" wait_until "a reboot" 300 witness_rebooted vg0 "$nonce"

# --- what Xen cannot do
run_on "$to" "ferry-vm validate --domain vm1 --gate vm1 --migration-bandwidth 10"
expect_result "validation refuses a gate" 6 "gate.*not supported with Xen; use DRBD's own devices"
expect_result "and other parameters" 6 "bandwidth.*not supported with Xen"
run_on "$to" "ferry-vm validate $vm --hypervisor qemu:///system"
expect_result "and the wrong hypervisor" 5 "needs Xen and hypervisor=xen:///system"
test_end

# SPDX-License-Identifier: GPL-2.0-or-later
# A defined domain with two disks on the two volumes of one resource: it migrates live, its
# definition with it; a managed save of it is never restored; and it fails over. The witness ticks
# on both disks.

. "${FERRY_LAB:?}/lib.sh"
test_begin volumes

healthy_on() {
	is_on vm3 "$1" && is_on gate-vm3 "$1" && promoted_on c-disk-vm3 "$1" && redundant r2
}
# where the cluster has put it in the meantime: a node that comes back before the other's promotion
# may be chosen instead
healthy_anywhere() { now=$(locate_resource vm3) && [ -n "$now" ] && healthy_on "$now"; }
persistent() { on "$1" 'virsh dominfo vm3' | grep -q '^Persistent:  *yes'; }
memory_kept() { witness_since r2 "$1" && witness_since r2v1 "$1"; }
both_rebooted() { witness_rebooted r2 "$nonce" && witness_rebooted r2v1 "$nonce"; }
both_tick() { witness_ticks r2 "$1" 120 && witness_ticks r2v1 "$1"; }
# migrate_to NODE: with crmsh
migrate_to() {
	on node3 "crm resource migrate vm3 $1" >/dev/null 2>&1
	wait_until "vm3 on $1" 240 is_on vm3 "$1" && wait_cluster_idle 180 &&
		wait_until "a healthy vm3" 60 healthy_on "$1"
}

guest_prepare vm3 r2
for node in $DATA_NODES; do
	# the BIOS shows only disks that have a place in the boot order
	guest_xml vm3 r2 | awk '/<boot dev/ { next } /<disk / { copy = "" }
		{ sub("<target dev=.vda. bus=.virtio./>", "&<boot order=\"1\"/>")
			copy = copy $0 "\n"; print }
		/<\/disk>/ { sub("ferry-r2-0", "ferry-r2-1", copy); sub("vda", "vdb", copy)
			sub("order=\"1\"", "order=\"2\"", copy)
			printf "%s", copy }' |
		on -i "$node" 'rm -f /etc/ferry/vm3.xml; virsh -q define /dev/stdin && sync'
done
witness_watch r2
witness_watch r2v1
ferry_config vm3 r2 | sed 's|config="/etc/ferry/vm3.xml"|domain=vm3|' >"$FERRY_LAB_DIR/vm3.crm"
crm_load "$FERRY_LAB_DIR/vm3.crm"
ok "a defined guest with two disks boots" wait_until "the guest vm3 to run" 180 \
	test -s "$FERRY_LAB_DIR/witness.r2v1"
ok "both disks work" both_tick 5
wait_cluster_idle 120

at=$(locate_resource vm3)
b=$(peer_of "$at")
on "$b" 'virsh -q undefine vm3'
since=$(now_ms)
ok "the guest migrates to $b, which has lost its definition" migrate_to "$b"
ok "both disks work" both_tick 5
ok "live, both disks: $(memory_kept "$since" | paste -sd' ')" memory_kept "$since"
ok "the domain is defined on the target again" persistent "$b"
ok "the domain is still defined on $at" persistent "$at"
since=$(now_ms)
ok "the guest migrates back to $at" migrate_to "$at"
both_tick 5
ok "live, both disks: $(memory_kept "$since" | paste -sd' ')" memory_kept "$since"
on node3 "crm resource clear vm3" >/dev/null 2>&1
wait_cluster_idle 60

vm="--domain vm3 --gate r2 --node $at --migration-transport tcp --timeout 120000"
enter_maintenance
nonce=$(witness_now r2 | cut -d' ' -f1)
# refused VERB WORDS
refused() {
	output=$(on -t 240 "$at" "ferry-vm $1 $vm ${3:-}" 2>&1) && { echo "it was done"; return 1; }
	printf '%s\n' "$output"
	printf '%s\n' "$output" | grep -q "^ocf-exit-reason:.*$2"
}
ok "virsh managedsave saves the guest" on -t 240 "$at" 'virsh -q managedsave vm3'
ok "validate reports the managed save" refused validate "has a managed save" "--level 10"
on "$at" 'virsh -q autostart vm3'
ok "a domain that is set to autostart is not started" \
	refused start "virsh autostart --disable .vm3."
on "$at" 'virsh -q autostart --disable vm3'
ok "the guest is started" on -t 240 "$at" "ferry-vm start $vm"
ok "the guest boots instead of restoring the managed save" wait_until "a reboot" 60 both_rebooted
ok "the managed save is renamed" on "$at" 'test -s /var/lib/libvirt/qemu/save/vm3.save.set-aside-*'
ok "libvirt no longer sees a managed save" \
	on "$at" \
	'test ! -e /var/lib/libvirt/qemu/save/vm3.save &&
	virsh dominfo vm3 | grep -q "^Managed save:  *no"'
since=$(now_ms)
both_tick 5
ok "the rebooted guest runs consistently: $(memory_kept "$since" | paste -sd' ')" \
	memory_kept "$since"
on "$at" 'rm -f /var/lib/libvirt/qemu/save/vm3.save.set-aside-*'
on node3 'crm_attribute -n maintenance-mode -D; crm_resource -C' >/dev/null 2>&1
wait_cluster_idle 60
ok "the guest is healthy after maintenance mode" wait_until "a healthy vm3" 60 healthy_on "$at"

nonce=$(witness_now r2 | cut -d' ' -f1)
kill_node "$at"
ok "the guest reboots after $at is killed" wait_until "a reboot" 180 both_rebooted
since=$(now_ms)
ok "both disks work" both_tick 10
ok "the rebooted guest is consistent with both disks: $(memory_kept "$since" | paste -sd' ')" \
	memory_kept "$since"
# Fencing's reboot finds it off already, and switches it on again: it rejoins by itself.
wait_cluster_idle 180
wait_cluster_online
ok "the replicas resynchronize after the failover" wait_until "a healthy vm3" 180 healthy_anywhere
wait_cluster_idle 120
ok "$(never_two_primaries r2)" never_two_primaries r2
ok "both replicas of both volumes are identical" replicas_identical r2 vm3
on node3 "crm resource clear vm3" >/dev/null 2>&1
ok "vm3 can be deleted" ferry_down vm3
for node in $DATA_NODES; do on "$node" 'virsh -q undefine vm3; sync'; done
rm -f "$FERRY_LAB_DIR/vm3.crm"
witness_unwatch
witness_watch r0
test_end

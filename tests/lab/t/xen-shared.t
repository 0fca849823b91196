# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# engine: xen
# wants: faults
# shellcheck shell=sh disable=SC1091,SC2016,SC2154 # expanded on the nodes
# A PV guest on a shared block device: live migrations that fail, and what its user does to it.

. "${FERRY_LAB:?}/lib.sh"
xen_lab xen-shared
{ ssh_up && xen_install; } || bail_out "cannot prepare the nodes"

# --- start
truncate -s 32M "$FERRY_LAB_DIR/san.img"
witness_follow san "shared=$FERRY_LAB_DIR/san.img"
for node in $NODES; do
	on "$node" "modprobe loop && losetup /dev/loop7 $FERRY_LAB_DIR/san.img"
	xen_xml vm2 /dev/loop7 | on -i "$node" 'mkdir -p /etc/ferry && cat >/etc/ferry/vm2.xml'
done
# A loop device has no WWID.
ferry node1 configure vm2 --apply --assume-shared xvda \
	--params "'hypervisor=xen:///system migration_transport=tcp stop_mode=checkpoint'"
expect_result "ferry configure adds the guest" 0
scale_configured_timeouts vm2
wait_until "the guest to boot" 300 test -s "$FERRY_LAB_DIR/witness.san" || bail_out "no guest"
wait_cluster_idle 180
boot=$(now_ms)
ferry_edit node1 vm2 '/<memory/ { s/MiB/GiB/ }'
expect_result "ferry edit refuses more memory than Xen has" 5 '<memory> of vm2 is 131072 MiB'
ferry_edit node1 vm2 '/<memory/ { s/128/1024/ }'
expect_result "or than dom0 leaves" 5 '<memory> of vm2 is 1024 MiB'
check_removal "$(xen_nodes vm2)"
expect_result "Ferry cannot be removed under the guest" 1 '^/run/libvirt/libxl/vm2.xml$'
# A leftover definition, with a former disk
for node in $NODES; do
	xen_xml vm2 /dev/former | on -i "$node" 'virsh -q define /dev/stdin' >/dev/null
done

# --- a cancelled migration
at=$(xen_nodes vm2)
to=$(peer_of "$at")
ok "migrate_to is killed" on -t 600 "$at" "
	ferry-vm migrate-to --config /etc/ferry/vm2.xml --target $to --migration-transport tcp \\
		--timeout 500000 >/dev/null 2>&1 &
	until pgrep -x libxl-save-help; do sleep 0.5; done
	kill -KILL \$!"
ok "it is rolled back" \
	wait_until "the rollback" 300 traced "$boot" "$at ferry-vm migrate-to rolled-back vm2"
is "only $at has the domain" "$(xen_nodes vm2)" "$at"

# --- a migration that fails after the guest has been suspended
admin "crm_resource --move -r vm2 -N $to" >/dev/null 2>&1
ok "the sender is killed in the last iteration" on -t 600 "$at" '
	until helper=$(pgrep -x libxl-save-help); do sleep 0.5; done
	id=$(xl domid vm2)
	timeout 500 xenstore-watch -n 2 "/local/domain/$id/control/shutdown"
	kill -STOP "$helper"
	until xl list vm2 | grep -q -e -ss-; do sleep 0.5; done
	kill -KILL "$helper"'
ok "the guest is resumed on the source" \
	wait_until "the rollback" 300 traced "$boot" "$at ferry-vm migrate-to suspend-undone vm2"

# --- the retry
ok "the retry succeeds" wait_until "vm2 on $to" 600 is_on vm2 "$to"
wait_cluster_idle 300
admin 'crm_resource --clear -r vm2' >/dev/null
is "only $to has the domain" "$(xen_nodes vm2)" "$to"
is "it has arrived paused, and was resumed" \
	"$(on "$to" 'virsh -q domstate --reason vm2')" "running (unpaused)"
ok "the guest has its memory and disk" xen_goes_on san "$boot"
none "nothing has failed" failures

run_on "$at" 'virsh start vm2'
expect_result "virsh start is refused on the other node" 1 "is a guest of the cluster"

# --- a reboot replaces the domain, by its definition
is "that has the present disk" \
	"$(on "$to" 'virsh -q domblklist --inactive vm2' | awk '{ print $2 }')" /dev/loop7
nonce=$(witness_now san | cut -d' ' -f1)
since=$(now_ms)
on "$to" 'virsh -q reboot vm2' >/dev/null
ok "the guest reboots" wait_until "a reboot" 300 witness_rebooted san "$nonce"
ok "a monitor sees the new domain" on -t 300 "$to" 'crm_resource --force-check -r vm2'
ok "Pacemaker has left it alone" no traced "$since" "ferry-vm (stop|start) "

# --- a guest that its user has paused
since=$(now_ms)
on "$to" 'virsh -q suspend vm2' >/dev/null
ok "a paused guest stops" stop_vm vm2
admin "crm_resource --move -r vm2 -N $to; crm_resource -r vm2 --meta -d target-role" >/dev/null 2>&1
ok "it starts" wait_until "vm2 on $to" 300 is_on vm2 "$to"
wait_cluster_idle 300
is "still paused" "$(on "$to" 'virsh -q domstate vm2')" paused
on "$to" 'virsh -q resume vm2' >/dev/null
ok "it has its memory and disk" xen_goes_on san "$since"

# --- shutdown
since=$(now_ms)
admin 'crm_resource -r vm2 -d stop_mode' >/dev/null && wait_cluster_idle 180
ok "the guest stops" stop_vm vm2
ok "by powering off" no traced "$since" "ferry-vm stop destroyed"
none "no node has the domain" xen_nodes vm2
none "nothing has failed" failures

# --- in maintenance, a reboot asks no other node, but a start right after the end does
admin 'crm_attribute -n maintenance-mode -v true' && wait_cluster_idle 180
boots_by() {
	nonce=$(witness_now san | cut -d' ' -f1)
	on -t 300 "$to" "virsh $1 vm2" && wait_until "a boot" 300 witness_rebooted san "$nonce"
}
ok "an unmanaged guest is started by hand" boots_by start
on "$at" 'mkdir -p /run/ferry/starting && ln -sfT /proc/1 /run/ferry/starting/vm2'
ok "it reboots while $at tries to start it" boots_by reboot
ok "virsh destroy and start are no reboot" on -t 300 "$to" \
	"virsh -q destroy vm2 && virsh start vm2 2>&1 | grep 'stop it on $at'"
test_end

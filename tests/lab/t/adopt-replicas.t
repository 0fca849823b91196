# SPDX-License-Identifier: GPL-2.0-or-later
#
# ferry adopt, from VirtualDomain on linbit:drbd with three replicas and floating addresses.
# lab: three-hosts
# drbd: 9

. "${FERRY_LAB:?}/lib.sh"
test_lab adopt-replicas
{ ssh_up && vg_up && guest_build; } || bail_out "cannot prepare the nodes"

# drbdadm names a floating peer ADDRESS:PORT, which DRBD itself refuses by default.
on_each "$NODES" 'echo 0 >/sys/module/drbd/parameters/strict_names' >/dev/null
for node in $NODES; do
	on -i "$node" 'cat >/etc/drbd.d/vm1.res' <<END
resource vm1 {
	device /dev/drbd5; disk /dev/vg0/vm1; meta-disk internal;
	floating 10.78.0.1:7795 { node-id 0; }
	floating 10.78.0.2:7795 { node-id 1; }
	floating 10.78.0.3:7795 { node-id 2; }
	connection { address 10.78.0.1:7795; address 10.78.0.2:7795; }
	connection { address 10.78.0.1:7795; address 10.78.0.3:7795; }
	connection { address 10.78.0.2:7795; address 10.78.0.3:7795; }
}
END
	ok "$node: DRBD is up" on "$node" 'lvcreate -q -y -L 16M -n vm1 vg0 &&
		drbdadm create-md --force vm1 && drbdadm up vm1'
	guest_xml vm1 none | sed "s,/dev/mapper/ferry-none-0,/dev/drbd5," |
		on -i "$node" 'cat >/etc/vm1.xml'
done
on_each "$NODES" 'drbdadm wait-connect vm1' >/dev/null
on -i node1 'drbdadm new-current-uuid --clear-bitmap vm1/0 &&
	dd of=/dev/drbd5 bs=1024 oflag=direct conv=notrunc,sync status=none' \
	<"$FERRY_LAB_DIR/bin/witness.bin" || bail_out "cannot write the guest's disk"
vg_watch
cat >"$FERRY_LAB_DIR/vm1.crm" <<END
primitive disk-vm1 ocf:linbit:drbd params drbd_resource=vm1 \\
	op monitor interval=29s role=Promoted op monitor interval=31s role=Unpromoted
clone c-disk-vm1 disk-vm1 meta promotable=true promoted-max=1 clone-max=3 notify=true
primitive vm1 ocf:heartbeat:VirtualDomain \\
	params config=/etc/vm1.xml hypervisor="qemu:///system" migration_transport=tcp \\
	force_stop=1 op monitor interval=10s timeout=300s op start timeout=300s
colocation vm1-on-drbd inf: vm1 c-disk-vm1:Promoted
order drbd-before-vm1 Mandatory: c-disk-vm1:promote vm1:start
END
{ crm_load "$FERRY_LAB_DIR/vm1.crm" &&
	wait_until "the guest to run" 180 test -s "$FERRY_LAB_DIR/witness.vg0"; } ||
	bail_out "the guest does not start"
wait_dc_idle 120
start=$(now_ms)

ferry node1 adopt vm1 --yes
expect_result "it asks which node has a floating address" 6 ferry-addresses
for node in $NODES; do
	admin "crm_attribute -N $node -n ferry-addresses -v 10.78.0.${node#node}"
done
wait_dc_idle 120
ok "adopt" on -t 400 node1 'ferry adopt vm1 --yes'
[ "$tap_failed" = 0 ] || test_end
at=$(locate_resource vm1)
to=$(peer_of "$at")
is "the guest has a gate" "$(guest_disks "$at" vm1)" /dev/mapper/ferry-vm1-0
is "its disk runs on all nodes" "$(locate_resource c-disk-vm1)" "$NODES"
ok "the third node's file is valid" on node3 'ferry-drbd validate --drbd-resource vm1 --level 10'
ok "it migrates" replicas_migrate "$to"

cut_between "$to" node3
ok "the handler bans the right node" wait_until "the ban" 60 replicas_exempt "node1 node2"
ok "the guest writes on" witness_ticks vg0 10
ok "it has had its memory throughout" witness_since vg0 "$start"
none "nobody has been fenced" fencing_requests
test_end

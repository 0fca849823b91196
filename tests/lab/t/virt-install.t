# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# release: trixie
# The definitions that virt-install makes for current systems pass ferry convert --dry-run.

. "${FERRY_LAB:?}/lib.sh"
test_lab virt-install
{ ssh_up && vg_up; } || bail_out "cannot prepare the nodes"
for node in $NODES; do
	on "$node" 'modprobe tun && ip link add br0 up type bridge' || bail_out "no bridge"
done
on node1 "qemu-img create -q -f qcow2 $IMAGES/disk.qcow2 16M && truncate -s 1M $IMAGES/empty.iso"
known=$(on -t 120 node1 'virt-install --osinfo list' | tr ', ' '\n')

for family in 'debian[0-9]+' 'rhel[0-9.]+' 'win1[0-9]' 'win2k[0-9]+'; do
	os=$(echo "$known" | grep -xE "$family" | sort -V | tail -n 1)
	for boot in hd uefi; do
		ok "$os, $boot: virt-install makes a definition" on -t 300 node1 "set -o pipefail
			virt-install --print-xml --name guest --osinfo $os --import --boot $boot \
				--disk $IMAGES/disk.qcow2 --disk device=cdrom --network bridge=br0 \
				--graphics spice | virsh -q define /dev/stdin"
		ok "$os, $boot: it can be converted" convert_guest node1 guest --dry-run
		on node1 'virsh dumpxml guest; virsh -q undefine --nvram guest' \
			>>"$FERRY_LAB_DIR/all.xml"
	done
done
for element in "firmware='efi'" '<tpm ' "bus='sata'" '<redirdev ' '<hyperv'; do
	ok "they include $element" grep -q "$element" "$FERRY_LAB_DIR/all.xml"
done

on -t 300 node1 "virt-install --print-xml --name guest --osinfo linux2020 --import \
	--disk $IMAGES/disk.qcow2 --disk $IMAGES/empty.iso,device=disk,readonly=on \
	--network none |
	virsh -q define /dev/stdin" >/dev/null 2>&1
is "a read-only disk that the peer lacks is reported" "$(convert_error node1 guest --dry-run)" \
	"error: node2: domain guest, vdb: $IMAGES/empty.iso is not on this node (No such file or\
 directory); put it on every node that may run the guest, or remove it (5)"
on node1 'virsh -q snapshot-create-as guest one' >/dev/null
ok "so is a snapshot" eval 'convert_error node1 guest --dry-run | grep "guest has snapshots"'

# What else an administrator may have: a name in UTF-8, a pool's volume, and 4096-byte sectors.
name='1 web_ö😀'
for node in $NODES; do
	on "$node" 'modprobe loop && truncate -s 64M /var/4k.img && vgcreate -q vg4k \
		$(losetup --show -f -b 4096 /var/4k.img)' >/dev/null
done
guest_build && put node1 "$FERRY_LAB_DIR/bin/witness.bin" /tmp/witness.raw
on node1 "mkdir /var/pool && truncate -s 8M /tmp/witness.raw &&
	qemu-img convert -O qcow2 /tmp/witness.raw /var/pool/disk.qcow2 &&
	virsh -q pool-create-as pool dir --target /var/pool" >/dev/null
guest_xml odd none | sed "s|<name>odd|<name>$name|" | plain_define node1 "<disk type='volume'>
	<driver type='qcow2'/><source pool='pool' volume='disk.qcow2'/><target dev='vda'/></disk>"
ok "a stopped guest with all of that is converted" convert_guest node1 "'$name'" --vg vg4k
id=$(admin 'crm_resource --list-raw' | grep '^vm-1-web')
admin "crm resource start $id" >/dev/null 2>&1
writes() { [ "$(on "$1" "virsh -q domblkstat '$name' vda" | awk '/wr_req/ { print $3 }')" -gt 5 ]; }
ok "it boots" wait_until "its writes" 60 writes node1
admin "crm resource migrate $id node2" >/dev/null 2>&1
ok "it migrates" wait_until "its writes" 60 writes node2
wait_cluster_idle
ok "and is protected there" is_protected "$id" node2
test_end

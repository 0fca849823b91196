# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Ordinary guests, and what `ferry convert` needs: root's ssh, and a volume group.

IMAGES=/var/lib/libvirt/images
# The test guests ignore ACPI. Only stock nodes have systemd, which `ferry setup` needs for TLS.
CONVERT_PARAMS="--params 'migration_transport=tcp stop_mode=destroy'"
[ "$FERRY_LAB_KIND" != stock ] || CONVERT_PARAMS='--params stop_mode=destroy'

# vg_up: make vg0 of r1's disks, in place of that resource
vg_up() {
	for node in $DATA_NODES; do
		[ "$FERRY_LAB_KIND" = stock ] || on "$node" 'touch /etc/ferry-lab-vg0
			echo "activation { udev_sync = 0 udev_rules = 0 }" >>/etc/lvm/lvmlocal.conf'
		on "$node" "rm -f /etc/drbd.d/r1.res && wipefs -qa /dev/ubdc && mkdir -p $IMAGES &&
			vgcreate -q vg0 /dev/ubdc && sync" >/dev/null || return 1
	done
}

# vg_watch [NAME]: like witness_watch, for the first logical volume; NAME defaults to vg0
vg_watch() {
	set -- "${1:-vg0}"
	for node in $DATA_NODES; do
		set -- "$@" "$node=1048576:$FERRY_LAB_DIR/nodes/$node/r1.img"
	done
	witness_follow "$@"
}

# plain_disk TARGET FORMAT PATH [BUS]: print a <disk> with libvirt's default settings
plain_disk() {
	case $3 in /dev/*) plain_kind="block dev" ;; *) plain_kind="file file" ;; esac
	echo "<disk type='${plain_kind% *}' device='disk'><driver name='qemu' type='$2'/>" \
		"<source ${plain_kind#* }='$3'/><target dev='$1' bus='${4:-virtio}'/></disk>"
}

# plain_define NODE DISKS: define the domain XML on stdin, with DISKS in place of its gate
plain_define() {
	awk -v disks="$(echo "$2" | paste -sd' ')" \
		'/<disk /, /<\/disk>/ { if (/<disk /) print disks; next }
		{ print }' | on -i "$1" 'virsh -q define /dev/stdin && sync' >/dev/null
}

# plain_witness NODE VM [MIB [DEVICES]]: start the witness as an ordinary guest, on a qcow2 image
plain_witness() {
	guest_build && put "$1" "$FERRY_LAB_DIR/bin/witness.bin" /tmp/witness.raw || return 1
	on "$1" "truncate -s ${3:-16}M /tmp/witness.raw &&
		qemu-img convert -f raw -O qcow2 /tmp/witness.raw $IMAGES/$2.qcow2" &&
		guest_xml "$2" none |
		plain_define "$1" "$(plain_disk vda qcow2 "$IMAGES/$2.qcow2")${4:-}" &&
		on -t 120 "$1" "virsh -q start $2" >/dev/null
}

# convert_guest NODE VM [OPTION]...
convert_guest() {
	convert_node=$1
	shift
	case $* in *--to-plain* | *--abort*) ;; *) set -- "$@" "$CONVERT_PARAMS" ;; esac
	on -t 900 "$convert_node" "ferry convert $*"
}

# guest_disks NODE VM: print the sources of its disks
guest_disks() {
	disk_list=$(on "$1" "virsh -q domblklist $2") || return 125
	printf '%s\n' "$disk_list" | awk 'NF { print $2 }' | paste -sd' '
}

# qemu_pid NODE VM
qemu_pid() { on "$1" "cat /run/libvirt/qemu/$2.pid"; }

# write_count NODE VM: print the number of write requests to its first disk
write_count() {
	write_stats=$(on "$1" "virsh -q domblkstat $2 hda 2>/dev/null ||
		virsh -q domblkstat $2 vda") || return 125
	printf '%s\n' "$write_stats" | awk '$2 == "wr_req" { print $3 }'
}

# await_writes NODE VM [COUNT]: wait for more than COUNT further requests; by default for one
await_writes() {
	writes_before=$(write_count "$1" "$2") &&
		wait_until "$2 to write" 30 has_written "$1" "$2" $((writes_before + ${3:-0}))
}
has_written() { [ "$(write_count "$1" "$2")" -gt "$3" ]; }

# crash_and_rejoin NODE: cut its power, and boot it again. Another node must be the administrator's.
# Sets last_write to the number of the witness's last write to vg0.
# shellcheck disable=SC2034
crash_and_rejoin() {
	on "$1" sync
	admin 'crm_attribute -n maintenance-mode -v true'
	lose_power "$1"
	last_write=$(witness_now vg0 | cut -d' ' -f2)
	admin "stonith_admin --confirm $1; crm_attribute -n maintenance-mode -D" >/dev/null
	rejoin "$1" >/dev/null && ssh_up
}

# is_protected VM NODE: it runs there under Pacemaker, is redundant, and nothing has failed
is_protected() {
	is_on "$1" "$2" && is_on "gate-$1" "$2" && promoted_on "c-disk-$1" "$2" &&
		prints_nothing failures &&
		redundant "$(admin "crm_resource -r $1 -g gate")" &&
		no prints 'is-managed|maintenance' admin 'cibadmin -Q -o resources'
}

# convert_leftovers VM: print what a finished abort must not leave on any node
convert_leftovers() {
	matching "$1" admin 'cibadmin -Q -o configuration' &&
		matching "$1|ferry-tmp" on_each "$DATA_NODES" '{ lvs --noheadings; dmsetup ls
			drbdsetup show
			ls -A /etc/drbd.d/*.res /etc/ferry/*.xml /var/lib/ferry/convert
		} 2>/dev/null; true'
}

# convert_killed NODE EVENT VM [OPTION]...: run it, and kill it at that trace event
convert_killed() {
	killed_node=$1 killed_at=$2
	shift 2
	inject "$killed_node" ferry "$killed_at" && no convert_guest "$killed_node" "$@" &&
		injected "$killed_node" ferry "$killed_at"
}

# convert_error NODE VM [OPTION]...: print the last line of its output, and its exit code
convert_error() {
	error_output=$(convert_guest "$@" 2>&1)
	error_code=$?
	echo "$(echo "$error_output" | tail -n 1) ($error_code)"
}

# vg_replicas_identical [NODE]...: compare the first volume of vm1 on node1 with that on node2, or
# on these nodes, with the guest suspended
vg_replicas_identical() {
	identical_at=$(locate_resource vm1)
	: >"$FERRY_LAB_DIR/suspended"
	identical_bytes=$(on "$identical_at" 'virsh -q suspend vm1 >/dev/null &&
		blockdev --getsize64 /dev/mapper/ferry-vm1-0') || return 1
	identical_result=0
	for node in "${@:-node2}"; do
		cmp -i 1048576 -n $((identical_bytes + 1048576)) \
			"$FERRY_LAB_DIR/nodes/node1/r1.img" "$FERRY_LAB_DIR/nodes/$node/r1.img" ||
			identical_result=1
	done
	on "$identical_at" 'virsh -q resume vm1' && return $identical_result
}

# virtualdomain_up [PARAMETERS]: run the witness as the VirtualDomain resource db on /dev/drbd5, as
# DRBD's User's Guide sets that up for live migration: two Primaries, and DRBD's own handlers
virtualdomain_up() {
	for node in $DATA_NODES; do
		on "$node" "lvcreate -q -y -L 16M -n db vg0 &&
			sed -e 's/r0/db/; s/drbd0/drbd5/; s/7788/7795/
			s,/dev/ubdb,/dev/vg0/db,; s/net {/& allow-two-primaries yes;/
			s,fence-peer \".*,fence-peer \"/usr/lib/drbd/crm-fence-peer.sh\";,
			/unfence/d; s/resource-and-stonith/resource-only/' \
				/etc/drbd.d/r0.res >/etc/drbd.d/db.res &&
			drbdadm create-md --force db && drbdadm up db" >/dev/null 2>&1 || return 1
		guest_xml db none |
			sed "s,/dev/mapper/ferry-none-0,/dev/drbd5,; s/r*error_policy='stop'//g" |
			on -i "$node" 'cat >/etc/db.xml'
	done
	wait_until "db to connect" 60 on node1 "drbdadm cstate db | grep -q Connected"
	on -i node1 'drbdadm new-current-uuid --clear-bitmap db/0 && drbdadm primary db &&
		dd of=/dev/drbd5 bs=1024 oflag=direct conv=notrunc,sync status=none &&
		drbdadm secondary db' <"$FERRY_LAB_DIR/bin/witness.bin" || return 1
	vg_watch db
	cat >"$FERRY_LAB_DIR/db.crm" <<END
primitive p_drbd ocf:linbit:drbd params drbd_resource=db \\
	op monitor interval=29s role=Promoted op monitor interval=31s role=Unpromoted
clone ms_drbd p_drbd meta promotable=true promoted-max=2 clone-max=2 notify=true interleave=true
primitive db ocf:heartbeat:VirtualDomain \\
	params config=/etc/db.xml hypervisor="qemu:///system" migration_transport=tcp \\
	force_stop=1 ${1:-} \\
	meta allow-migrate=true op monitor interval=10s timeout=300s op start timeout=300s
colocation db-on-drbd inf: db ms_drbd:Promoted
order drbd-before-db Mandatory: ms_drbd:promote db:start
location db-likes-node2 db 50: node2
END
	crm_load "$FERRY_LAB_DIR/db.crm" || return 1
	wait_until "the guest to run" 180 test -s "$FERRY_LAB_DIR/witness.db" &&
		wait_until "two Primaries" 180 on node1 'drbdadm role db | grep -q Primary/Primary'
}

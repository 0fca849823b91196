# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Cross-cluster migration of the witness, vm1. It reads back each of its writes, and its memory.

# cross_up: ssh and vg0 on all nodes, and vm1 on node4, in a qcow2 image with 6 of 32 MiB in use
cross_up() {
	{ ssh_up && vg_up && plain_witness node4 vm1 32; } || return 1
	on node4 "virsh -q destroy vm1 && head -c 6M /dev/urandom >/tmp/data &&
		qemu-io -c 'write -s /tmp/data 8M 6M' $IMAGES/vm1.qcow2 &&
		virsh -q autostart vm1 && virsh -q start vm1 && sync" >/dev/null || return 1
	on node4 'md5sum </tmp/data' >"$FERRY_LAB_DIR/data.md5"
	wait_until "the guest" 60 has_ticked node4 "" 0 && sector_on node4 >"$FERRY_LAB_DIR/sector"
}

# cross_migrate NODE HOST [OPTION]...: as `ferry`. A cluster gets the parameters for a test guest.
cross_migrate() {
	cross_from=$1 cross_to=$2
	shift 2
	case $cross_from:$* in node4:*--params*) ;; node4:*) set -- "$@" "$CONVERT_PARAMS" ;; esac
	ferry "$cross_from" migrate vm1 --to-cluster "$cross_to" "$@"
}

# read_sector NODE PATH [BYTES]: print "NONCE COUNTER ERRORS", or more, from an image or a device
read_sector() {
	case $2 in *.qcow2) sector_format=qcow2 ;; *) sector_format=raw ;; esac
	on "$1" "qemu-img dd -U -f $sector_format bs=1024 count=1 if=$2 of=/tmp/sector &&
		od -An -tu4 -j516 -N${3:-12} /tmp/sector" 2>/dev/null | xargs
}

disk_on() { guest_disks "$1" vm1 2>/dev/null | cut -d' ' -f1; }
sector_on() { read_sector "$1" "$(disk_on "$1")"; }

# has_ticked NODE NONCE COUNTER: it is past COUNTER there, without an error; "" is any NONCE
has_ticked() {
	sector_on "$1" | awk -v nonce="$2" -v counter="$3" \
		'{ ok = (nonce == "" || $1 "" == nonce) && $2 > counter && $3 == 0 }
		END { exit !ok }'
}

# is_ticking NODE: its sector there changes, so it is not that of an earlier boot
is_ticking() {
	ticking_first=$(sector_on "$1") && sleep 0.5 && ticking_next=$(sector_on "$1")
	[ -n "$ticking_first" ] && [ -n "$ticking_next" ] && [ "$ticking_first" != "$ticking_next" ]
}

# running_on: print the nodes on which it is running. One that is off has none, but one must be on.
running_on() {
	running_nodes=$(for node in $NODES; do no node_is_on "$node" || echo "$node"; done)
	nodes_printing "$running_nodes" '^vm1$' 'virsh -q list --state-running --name'
}

# has_data NODE: its disk there has the 6 MiB
has_data() {
	data_disk=$(disk_on "$1")
	case $data_disk in *.qcow2) data_format=qcow2 ;; *) data_format=raw ;; esac
	[ "$(on "$1" "qemu-img dd -U -f $data_format bs=1M count=14 if=$data_disk of=/tmp/copy &&
		tail -c 6M /tmp/copy | md5sum")" = "$(cat "$FERRY_LAB_DIR/data.md5")" ]
}

# guest_goes_on NODE [rebooted]: it runs only there, with its data, and with the same memory
guest_goes_on() {
	read -r goes_nonce goes_counter _ <"$FERRY_LAB_DIR/sector"
	if [ -n "${2:-}" ]; then
		wait_until "the new boot" 120 is_ticking "$1" || return 1
		goes_nonce='' goes_counter=0
	fi
	goes_now=$(sector_on "$1" | cut -d' ' -f2)
	[ -n "${2:-}" ] || [ "${goes_now:-0}" -lt "$goes_counter" ] || goes_counter=$goes_now
	if ! wait_until "the guest's ticks" 60 has_ticked "$1" "$goes_nonce" "$goes_counter" ||
		[ "$(running_on)" != "$1" ] || ! has_data "$1"; then
		echo "was $(cat "$FERRY_LAB_DIR/sector"), is $(sector_on "$1"), on $(running_on)"
		return 1
	fi
	sector_on "$1" >"$FERRY_LAB_DIR/sector"
}

# cluster_of NODE: print the nodes of its cluster, or the single host
cluster_of() {
	case $1 in node[12]) echo node1 node2 ;; node[56]) echo node5 node6 ;; *) echo "$1" ;; esac
}

# is_managed_on NODE: Pacemaker has it there, or on node4 libvirt has a definition that can boot
is_managed_on() {
	if [ "$1" = node4 ]; then
		on node4 'virsh dumpxml --inactive vm1 | grep -q vda &&
			! virsh dumpxml --inactive vm1 | grep nonexistent &&
			virsh -q list --autostart --name | grep -qx vm1'
	else
		managed_status=$(on "$1" 'ferry status vm1 --json')
		echo "$managed_status"
		echo "$managed_status" | jq ".guests[0] |
			.node == \"$1\" and .state == \"running\" and .attention == []" |
			grep -qx true # jq 1.6 succeeds without input, even with -e
	fi
}

# remains_on NODE: print all by which that end could start vm1, and all that is unfinished
remains_on() {
	matching -v '^vg0-' matching vm1 on_each "$(cluster_of "$1")" "
		virsh -q list --all --name || exit
		[ $1 = node4 ] || cibadmin -Q -o configuration || exit
		{ ls /etc/ferry/*.xml; dmsetup ls; drbdsetup show; } 2>/dev/null
		true" && unfinished_on "$(cluster_of "$1")"
}

# unfinished_on NODES: print their records and processes of a migration or conversion
unfinished_on() {
	on_each "$1" 'exec 2>/dev/null
		find /var/lib/ferry/cross /var/lib/ferry/convert /run/ferry/cross -mindepth 1
		find /run/libvirt/ferry-*; pgrep -ax ferry; true'
}

# storage_on NODE: print that end's images, logical volumes and DRBD files for vm1
storage_on() {
	storage_list=$(matching vm1 on_each "$(cluster_of "$1")" \
		"lvs --noheadings -o lv_name; ls $IMAGES /etc/drbd.d") || return 125
	echo "$storage_list" | xargs
}

# left_by_move SOURCE TARGET: print what a complete migration must not leave
left_by_move() { remains_on "$1" && unfinished_on "$2"; }

# left_by_rollback SOURCE TARGET: print what a migration that was undone must not leave
left_by_rollback() { remains_on "$2" && storage_on "$2" && unfinished_on "$1"; }

# delete_storage NODE: as the administrator does, after the guest has left
delete_storage() {
	for storage_node in $(cluster_of "$1"); do
		on "$storage_node" "rm -f $IMAGES/vm1* /etc/drbd.d/vm1*
			lvremove -qy vg0; sync" >/dev/null 2>&1
	done
}

# dissolve_cluster: make single hosts of node1 and node2
dissolve_cluster() {
	for node in node1 node2; do
		autostart $node off
		on "$node" 'systemctl -q disable pacemaker corosync 2>/dev/null
			systemctl stop pacemaker 2>/dev/null
			pkill -x pacemakerd
			while pgrep -x pacemakerd >/dev/null; do sleep 0.2; done
			rm /var/lib/pacemaker/cib/* && sync' || return 1
	done
}

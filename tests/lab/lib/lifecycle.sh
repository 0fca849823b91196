# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# For ferry disk, edit, backup and restore: the Linux guest vm1 on vg0, with a shell and an agent.
# $at is its node, and $peer the other one.
# shellcheck disable=SC2016,SC2034,SC2154 # expanded on the node; $rc and $output are ferry's

# lifecycle_up: start and convert it, in a volume group whose free space is full of old data
lifecycle_up() {
	for node in $DATA_NODES; do
		on "$node" 'yes 2>&- | head -c "$(blockdev --getsize64 /dev/ubdc)" >/dev/ubdc; sync'
	done
	ssh_up && vg_up && guest_build && linux_agent_build &&
		on node1 "truncate -s 20M $IMAGES/vm1.raw" &&
		linux_agent_xml vm1 none 160 |
		plain_define node1 "$(plain_disk vda raw "$IMAGES/vm1.raw")" &&
		on -t 120 node1 'virsh -q start vm1' >/dev/null &&
		convert_guest node1 vm1 --network 10.78.0.0/24 >/dev/null || return 1
	vg_watch
	at=node1 peer=node2
	witness_ticks vg0 5 180
}

# converted_witness_up: likewise with the witness as vm1, or end the test
converted_witness_up() {
	{ ssh_up && vg_up && plain_witness node1 vm1 && convert_guest node1 vm1 >/dev/null; } ||
		bail_out "the guest does not start"
	vg_watch
}

# shorten_stop: for a guest that ignores ACPI
shorten_stop() { admin 'cibadmin -Q -o resources | sed s/180s/25s/ | cibadmin -R -o resources -p'; }

# succeeds DESCRIPTION NODE ARGUMENT...: assert that ferry does, or end the test
succeeds() {
	succeeds_description=$1
	shift
	ferry "$@"
	diag "$output"
	must "$succeeds_description" test "$rc" = 0
}

# in_guest COMMAND: run it in vm1, and print the first word of its output
in_guest() {
	in_guest_tag=said$(now_ms)
	# A slow command is sent again, but must run only once.
	linux_run "$at" vm1 "[ x\$last != x$in_guest_tag ] && last=$in_guest_tag && \
printf '\\n$in_guest_tag %s\\n' \"\$($1)\"" || return 125
	on "$at" "grep -a '^$in_guest_tag ' /var/log/vm1.console" | tr -d '\r' |
		awk 'END { print $2 }'
}

# guest_mib DISK: print its size as vm1 sees it, or "none"
guest_mib() { in_guest "awk '{ print \$1 / 2048 }' /sys/block/$1/size 2>&- || echo none"; }

# await_disk DISK: the guest's kernel handles a hotplug in its own time
await_disk() { wait_until "the guest to find $1" 30 prints '^[0-9]' guest_mib "$1"; }

# guest_data DISK MIB: print how many bytes that vm1 reads beyond MIB are not zero
guest_data() { in_guest "dd if=/dev/$1 bs=1M skip=$2 iflag=direct 2>&- | tr -d '\\0' | wc -c"; }

# gate_sum NODE VOLUME: print the checksum of that disk of vm1
gate_sum() { on "$1" "dd if=/dev/mapper/ferry-vm1-$2 bs=1M iflag=direct status=none | md5sum"; }

swap_nodes() { at=$peer peer=$(peer_of "$peer") && admin_on "$at"; }

# ferry_killed EVENT NODE ARGUMENT...: assert that ferry is killed at that trace event
ferry_killed() {
	inject "$2" ferry "$1"
	killed_event=$1
	shift
	ferry "$@"
	[ "$rc" -gt 128 ] || diag "$output"
	must "ferry $2 is killed after $killed_event" injected "$1" ferry "$killed_event"
}

# volumes_of NODE: print its logical volumes
volumes_of() { on "$1" 'set -e; names=$(lvs --noheadings -o lv_name); echo $names'; }

# pool_up [NODES SIZE]: create the thin pool vg0/pool. Nodes have neither thin_check nor dmeventd.
pool_up() {
	on_each "${1:-$DATA_NODES}" 'modprobe dm-thin-pool &&
		echo "global { thin_check_executable = \"\" }" >>/etc/lvm/lvmlocal.conf &&
		lvcreate -q --monitor n -L '"${2:-100M}"' -T vg0/pool 2>&1'
}

# allocated LV: print the MiB that it takes on each node, rounded down to 8 to hide the metadata
allocated() {
	on_each "$DATA_NODES" "dmsetup status /dev/vg0/$1" |
		awk '{ print int($(NF - 1) / 2048 / 8) * 8 }' | xargs
}

# attention: list what ferry status has to say about vm1
attention() {
	attention_json=$(admin 'ferry status vm1 --json') || return 125
	printf '%s\n' "$attention_json" | jq -r '.guests[0].attention[]'
}

# volume_counts: print how many volumes of vm1 each node has, in ascending order
volume_counts() { on_each "$DATA_NODES" 'drbdadm sh-dev vm1 | wc -l' | sort | xargs; }

# fail_attach FIRST SECOND TARGET: add a disk that SECOND cannot attach after FIRST has
fail_attach() {
	inject "$1" ferry gate-created stop
	on -t 300 node1 "ferry disk add vm1 $3 8M" >"$FERRY_LAB_DIR/output" 2>&1 &
	must "one node has a new volume" wait_until "that" 60 injected "$1" ferry gate-created
	on "$2" 'lvchange -qq -an vg0/vm1-drbd1'
	continue_helper "$1" ferry
	wait $!
	is "another cannot attach it" $? 1
	diag "$(cat "$FERRY_LAB_DIR/output")"
}

# delay_volume NODE VOLUME READ_MS FLUSH_MS: slow that logical volume of vm1 down
delay_volume() {
	on "$1" "set -e; modprobe dm-delay; table=\$(dmsetup table vg0-vm1--drbd$2); set -- \$table
		echo \$1 \$2 delay \$4 \$5 $3 \$4 \$5 0 \$4 \$5 $4 | dmsetup load vg0-vm1--drbd$2
		dmsetup resume vg0-vm1--drbd$2"
}

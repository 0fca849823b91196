# SPDX-License-Identifier: GPL-2.0-or-later
# The host must not scan a guest's disk: real udevd, LVM and md, and a guest's volume group, then
# RAID member. A control case first shows that the host does activate each without Ferry's rules.
# shellcheck shell=sh disable=SC1091,SC2016 # expanded on the nodes
# On r1, which no cluster resource uses; the guest on r0 continues meanwhile.

. "${FERRY_LAB:?}/lib.sh"
[ -n "${FERRY_TEST_ALONE:-}" ] || test_begin host-scanning

GATE=ferry-r1-0
RULES=/usr/lib/udev/rules.d
# node COMMAND: run it on $at, with udev synchronization enabled
at=node1
node() { on -t 120 "$at" "unset DM_DISABLE_UDEV; $1"; }
gate() { node "ferry-gate $1 --drbd-resource r1 --domain gatetest --timeout 60000"; }
disk() { node "ferry-drbd $1 --drbd-resource r1 --timeout 60000"; }
udev_settle() { node 'udevadm settle --timeout=100'; }
# What udev has noted of a device, and the links it has made.
udev_properties() { node "udevadm info --query=property --name=/dev/$1"; }
kernel_name() { node "readlink -f /dev/mapper/$GATE | sed 's|/dev/||'"; }
active() { prints '^guestvg-root' node 'dmsetup ls'; }
assembled() {
	name=$(kernel_name) || return 125
	prints "${name}[[]" node 'cat /proc/mdstat'
}
# LVM autoactivates a volume group only once per boot, so clear its state.
clear_lvm_state() { node 'rm -rf /run/lvm/pvs_online /run/lvm/vgs_online /run/lvm/pvs_lookup'; }
# resume_without_flags: a resume without Ferry's udev flags
resume_without_flags() {
	clear_lvm_state
	node "dmsetup suspend $GATE && dmsetup resume $GATE"
}
empty() { node "dd if=/dev/zero of=/dev/mapper/$GATE bs=1M count=4 oflag=direct status=none"; }
rules() { # on|off
	if [ "$1" = off ]; then
		node "mkdir -p /root/rules && mv $RULES/*-ferry.rules /root/rules &&
			udevadm control --reload"
	else
		node "if [ -e /root/rules ]; then mv /root/rules/* $RULES/; rmdir /root/rules; fi
			udevadm control --reload"
	fi
}
# rules_reloaded: udevd reloads its rules only if their directory is newer than before
rules_reloaded() {
	node "touch $RULES && udevadm control --reload &&
		udevadm trigger --settle --action=change /dev/mapper/$GATE"
	udev_properties "mapper/$GATE" | grep -q '^SYSTEMD_READY=0$'
}
# hidden: Ferry's rules handled the last event, and udev knows nothing of the disk's content
hidden() {
	udev_settle
	known=$(udev_properties "mapper/$GATE")
	echo "$known"
	echo "$known" | grep -q '^SYSTEMD_READY=0$' && echo "$known" |
		grep -q '^UDISKS_IGNORE=1$' &&
		echo "$known" | grep -q "^DEVLINKS=/dev/mapper/$GATE\$" &&
		no sh -c 'printf "%s\n" "$1" | grep -E "^(ID_FS_|ID_PART|LVM_|MD_)"' - "$known" &&
		no active && no assembled
}
# check_never_scanned WHAT: nothing that happens to an open gate makes the host look into it
check_never_scanned() {
	resume_without_flags
	ok "$at, $1: not scanned after a manual resume" hidden
	clear_lvm_state
	node "udevadm trigger --settle --action=change /dev/mapper/$GATE"
	ok "$at, $1: not scanned after a change event" hidden
	clear_lvm_state
	node "udevadm trigger --settle --action=add /dev/mapper/$GATE"
	ok "$at, $1: not scanned after an add event" hidden
	gate close
	resume_without_flags
	ok "$at, $1: not scanned while the gate is closed" hidden
	gate open
	ok "$at, $1: not scanned after the gate is reopened" hidden
	node "exec 9<>/dev/mapper/$GATE"
	ok "$at, $1: not scanned after a writer closes the device" hidden
}
stop_udev() {
	for end_node in $DATA_NODES; do
		at=$end_node
		node 'vgchange -an guestvg; mdadm --stop --scan' >/dev/null 2>&1
		rules on
		node 'if [ -e /root/udevd.pid ]; then kill $(cat /root/udevd.pid)
			rm -f /root/udevd.pid; fi'
		wait_until "udevd on $at to exit" 60 no on "$at" 'pgrep -x systemd-udevd'
		node 'rm -rf /run/udev'
		disk stop
	done
}

for at in node1 node2; do
	disk stop >/dev/null 2>&1
	node 'modprobe -a raid1 &&
		/lib/systemd/systemd-udevd --daemon && pgrep -x systemd-udevd >/root/udevd.pid' ||
		diag "udevd does not start on $at"
	node 'udevadm trigger --settle --subsystem-match=block'
done
ok "udevd runs on both nodes" sh -c 'test -n "$1" -a -n "$2"' - \
	"$(on node1 'cat /root/udevd.pid')" "$(on node2 'cat /root/udevd.pid')"
for node in $DATA_NODES; do
	on -t 120 "$node" \
		'unset DM_DISABLE_UDEV; ferry-drbd start --drbd-resource r1 --timeout 60000' \
		>/dev/null 2>&1 &
	starting="${starting:-} $!"
done
# shellcheck disable=SC2086 # words
wait $starting
in_sync() { on node1 'drbdadm dstate r1' | grep -q '^UpToDate/UpToDate'; }
wait_until "r1 in sync" 90 in_sync
at=node1
ok "the disk is promoted" disk promote
ok "a gate opens on a node that runs udev" gate open
ok "the gate's device node is a udev symlink" node "test -L /dev/mapper/$GATE"
ok "a fresh gate is hidden" hidden

# --- a volume group of the guest's ---
only="--config 'devices { global_filter = [ \"a|^/dev/mapper/$GATE\$|\", \"r|.*|\" ] }'"
empty
ok "the guest makes a volume group" node \
	"pvcreate -qq -y $only /dev/mapper/$GATE && vgcreate -qq $only guestvg /dev/mapper/$GATE &&
	lvcreate -qq -y -an -Zn -Wn $only -l 2 -n root guestvg"
rules off
gate close
gate open
udev_settle
none "without the rules: Ferry's own table changes cause no scan" \
	matching ^ID_FS_ udev_properties "mapper/$GATE"
ok "without the rules: Ferry's own table changes activate nothing" no active
resume_without_flags
ok "control, without the rules: a manual resume activates the guest's volume group" \
	wait_until "the volume group's activation" 90 active
is "without the rules: the host's LVM holds the gate open" \
	"$(node "dmsetup info -c --noheadings -o open $GATE")" 1
rules on
ok "udev applies the rules again" wait_until "udev to reload its rules" 60 rules_reloaded
node "vgchange -an $only guestvg"
ok "the volume group is deactivated" wait_until "the deactivation" 60 no active
check_never_scanned "a volume group"

# --- LVM's own commands ---
lvm_finds_on() { matching -o '[^ ]+' node 'pvs --noheadings -o pv_name -S vg_name=guestvg'; }
lvm_finds() { prints guestvg node 'vgs --noheadings -o vg_name 2>/dev/null'; }
ok "control, without a filter: LVM finds the guest's volume group" lvm_finds
node 'cp -a /etc/lvm/lvmlocal.conf /root/ &&
	cat /usr/share/ferry/host/lvmlocal.conf >>/etc/lvm/lvmlocal.conf'
none "with the shipped filter LVM scans neither the gate nor DRBD" \
	matching 'ferry|drbd' lvm_finds_on
is "with the shipped filter LVM still scans DRBD's backing device" \
	"$(lvm_finds_on)" /dev/ubdc
node "sed -i 's#\"r|^/dev/drbd|\"#&, \"r|^/dev/ubdc\$|\"#' /etc/lvm/lvmlocal.conf"
ok "with the backing device filtered too, LVM finds no volume group" no lvm_finds
node 'vgchange -ay' >/dev/null 2>&1
ok "with the backing device filtered too, vgchange activates nothing" no active
node 'mv /root/lvmlocal.conf /etc/lvm/lvmlocal.conf'

# --- the DRBD device and its backing device ---
node 'udevadm trigger --settle --action=add /dev/drbd1'
none "udev does not look into the DRBD device" \
	matching '^(ID_FS_|SYSTEMD_READY=1)' udev_properties drbd1
node 'udevadm trigger --settle --action=add /dev/ubdc'
is "udev identifies the backing device as DRBD, not by its content" \
	"$(udev_properties ubdc | grep '^ID_FS_TYPE=')" "ID_FS_TYPE=drbd"

# --- a RAID member, on the other node ---
gate close
ok "the disk is demoted" disk demote
at=node2
ok "the disk is promoted on the other node" disk promote
gate open
ok "the gate is hidden on the other node" hidden
check_never_scanned "a volume group"
empty
ok "the guest makes a RAID" \
	node "mdadm --create /dev/md77 --run --force --metadata=1.2 --level=1 --raid-devices=1 \
	/dev/mapper/$GATE &&
	mdadm --stop /dev/md77"
rules off
resume_without_flags
ok "control, without the rules: a manual resume assembles the guest's RAID" \
	wait_until "the RAID's assembly" 90 assembled
rules on
ok "udev applies the rules again on the other node" \
	wait_until "udev to reload its rules" 60 rules_reloaded
node 'mdadm --stop --scan'
ok "the RAID is stopped" wait_until "the RAID to stop" 60 no assembled
check_never_scanned "a RAID"

empty
gate close
ok "the disk can be demoted after all scans" disk demote
stop_udev
[ -n "${FERRY_TEST_ALONE:-}" ] || witness_ticks r0 5
[ -n "${FERRY_TEST_ALONE:-}" ] || none "nothing has failed" failures
test_end

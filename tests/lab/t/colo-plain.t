#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# release: trixie-backports
#
# Two faults of QEMU's COLO without KVM, each of which can crash a guest. They are shown without
# Ferry and libvirt, so a check fails once QEMU has been mended. Both are in its migration/ram.c.
#
# physical_memory_sync_dirty_bitmap() clears the dirty bits, but resets the TLB only if a page is
# newly dirty. At a switchover often none is, and the first checkpoint then misses the next writes.
# colo_flush_ram_cache() replaces the secondary's memory, but keeps the code translated from it.
export FERRY_LAB_BRIDGE=1
# shellcheck source=tests/lab/lib.sh
. "${FERRY_LAB:?}/lib.sh"
test_lab colo-plain
probe=$FERRY_LAB_DIR/bin/probe

# build [OPTION]...: for the assembler
build() {
	as --32 "$@" -o "$probe.o" "$FERRY_LAB/guest/colo-probe.S" &&
		ld -m elf_i386 -Ttext 0x7c00 --oformat binary -o "$probe" "$probe.o" &&
		truncate -s 1440K "$probe" || return 1
	for node in $NODES; do put "$node" "$probe" /tmp/probe || return 1; done
}
has_said() { prints "$2" on "$1" "cat ${3:-/tmp/console}"; }
counter_on() { on "$1" 'virsh qemu-monitor-command vm1 --hmp "xp /1wx 0x7000000"'; }
counts_on() { first=$(counter_on "$1") && next=$(counter_on "$1") && [ "$first" != "$next" ]; }

# These parameters make QEMU switch over before it has sent the guest's counter, so that its page is
# never newly dirty. Otherwise the loss needs a write in the instant before the guest is paused.
prepare_primary() {
	has_said node1 B && qmp node1 migrate-set-parameters \
		'"max-bandwidth":10240,"avail-switchover-bandwidth":100000000000'
}

# shows WHAT LETTER
shows() {
	must "plain QEMU enters COLO" plain_colo prepare_primary \
		"-drive if=floppy,format=raw,readonly=on,file=/tmp/probe" cont
	ok "its secondary $1" wait_until "that" 120 has_said node2 "$2"
	ok "its primary does not" no has_said node1 "$2"
	plain_destroy
}
build --defsym REWRITE=1 || bail_out "no guest"
shows "runs code that is no longer in memory" C
build || bail_out "no guest"
shows "loses writes to memory" M

colo_prepare || bail_out "the nodes cannot be prepared"
on node1 "qemu-img convert -n -O qcow2 /tmp/probe $SERVER_IMAGE &&
	sed -i '/<kernel>/d; /<initrd>/d; /<cmdline>/d' /etc/ferry/vm1.xml"
server_is_up() {
	has_said node1 B /var/log/vm1.console &&
		prints '"return"' on node1 "virsh qemu-monitor-command vm1 migrate-set-parameters \
			'{\"avail-switchover-bandwidth\":100000000000}'"
}
must "Ferry protects the second guest" colo_up sync_bandwidth=1
succeeds "and moves it" node2 migrate vm1
ok "it counts on" wait_until "that" 60 counts_on node2
ok "it has lost no write" no has_said node2 M /var/log/vm1.console
test_end

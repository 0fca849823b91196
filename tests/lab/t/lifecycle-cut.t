# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# wants: faults
# ferry disk grow loses the replication link, or the peer, just before it resizes DRBD. The nodes
# must connect again, and agree on the size.

. "${FERRY_LAB:?}/lib.sh"
export FERRY_LAB_DISK_MIB=128
test_lab lifecycle-cut
{ ssh_up && vg_up && ledger_start node1 vm1; } || bail_out "the ordinary guest does not start"
must "convert" convert_guest node1 vm1 --network 10.78.0.0/24

sizes() { on_each "$DATA_NODES" 'cat /sys/block/drbd*/size' | xargs; }
in_file() { on node1 'cat /etc/drbd.d/vm1.res' | sed -n 's/.*size *\([0-9]*\)s;.*/\1/p' | uniq; }

# grow_until_resize SIZE: begin on node1, as $growing, and stop once the peer's file has it
grow_until_resize() {
	inject node1 ferry disk-size stop
	on -t 200 node1 "ferry disk grow vm1 vda $1" >"$FERRY_LAB_DIR/grow" 2>&1 &
	growing=$!
	must "$1: DRBD is about to be resized" wait_until "that" 120 injected node1 ferry disk-size
}

is_alone() { wait_until "the ban" 120 ban_exempts node1 vm1 node1 && ledger_writes vm1; }

# go_on: continue the command, which may fail
go_on() {
	continue_helper node1 ferry
	wait $growing
	grown=$?
	diag "$(tail -n 2 "$FERRY_LAB_DIR/grow")"
}

# agree: assert that the replicas connect again, with the size in the Primary's file
agree() {
	must "the guest is redundant" wait_until "that" 90 is_protected vm1 node1
	is "both replicas have the size in the Primary's file" "$(sizes)" "$(in_file) $(in_file)"
}

# heal_and_finish SIZE
heal_and_finish() {
	must "$1: the Primary writes alone" is_alone
	heal_link node2 data
	must "$1: the nodes connect again" wait_until "that" 60 redundant vm1
	[ $grown = 0 ] || succeeds "$1: the command is finished" node1 disk grow vm1 vda "$1"
	agree
}

# Writes are in flight, and wait for the peer.
grow_until_resize 20M
cut_link node2 data
go_on
# For the next connection: without writes, a Primary of 8.4 is then the last to notice its loss.
has_drbd9 || on node1 'drbdadm net-options --ping-int=120 vm1'
heal_and_finish 20M

# None is, so the Primary is resized before it notices the loss.
grow_until_resize 24M
on node1 'virsh -q suspend vm1' >/dev/null
cut_link node2 data
has_drbd9 || must "24M: only the Secondary notices" \
	wait_until "that" 60 prints WFConnection on node2 'drbdadm cstate vm1'
go_on
has_drbd9 || is "24M: each node has grown alone" "$(sizes)" "$(in_file) $(in_file)"
on node1 'virsh -q resume vm1' >/dev/null
heal_and_finish 24M

grow_until_resize 32M
lose_power node2
must "the Primary writes alone" is_alone
go_on
if has_drbd9; then
	on -i node1 'cat >/root/refuse && chmod +x /root/refuse && cp /usr/sbin/drbdsetup /root &&
		mount --bind /root/refuse /usr/sbin/drbdsetup' <<-'END'
		#!/bin/sh
		[ "$1" != resize ] && exec /root/drbdsetup "$@"
	END
	ferry node1 disk grow vm1 vda 32M --abort
	expect_result "an abort fails while DRBD keeps the new size" 1 'would still grow vda'
	on node1 'umount /usr/sbin/drbdsetup'
fi
succeeds "the command is undone" node1 disk grow vm1 vda 32M --abort
must "the peer rejoins" replicas_rejoin node2
agree
ok "the peer has all writes" has_equal_replicas vm1 node1
ok "no acknowledged write is lost" ledger_is_sound vm1
test_end

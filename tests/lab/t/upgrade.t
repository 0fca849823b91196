# SPDX-License-Identifier: GPL-2.0-or-later
# lab: stock
# release: trixie
# The package is upgraded node by node, as doc/howto/upgrade.md says, from before the first release.
# vm1 runs, vm2 is saved in a checkpoint, and the conversions of vm3 and vm4 are unfinished.

unset FERRY_STAGE
. "${FERRY_LAB:?}/lib.sh"
FERRY_LAB_DISK_MIB=256
test_lab upgrade
earlier=$(earlier_package 2f7768b) || bail_out "cannot build the earlier package"
current=$(current_package) || bail_out "cannot build the package"

# interrupts GUEST: kill its conversion while QEMU copies the disk
interrupts() {
	on -t 600 node1 "ferry convert $1 --bandwidth 1 & pid=\$!
		until grep -qs 'copy-begin.*$1' /var/lib/ferry/trace/ferry.jsonl &&
			grep -q '<mirror' /run/libvirt/qemu/$1.xml; do
			kill -0 \$pid || exit; sleep 0.2
		done
		kill -KILL \$pid && test -e /var/lib/ferry/convert/$1.json"
}

{ ssh_up && vg_up; } || bail_out "cannot prepare the nodes"
for node in $NODES; do
	must "$node has the earlier package" install_package "$node" "$earlier"
done
succeeds "its ferry setup" node1 setup
for guest in vm1 vm2 vm3 vm4; do
	must "$guest starts" ledger_start node1 $guest
	case $guest in
	vm1) succeeds "vm1 is converted" node1 convert vm1 ;;
	vm2)
		succeeds "vm2 is converted" node1 convert vm2 --params stop_mode=checkpoint
		must "vm2 is saved" stop_vm vm2
		;;
	*) must "the conversion of $guest is interrupted" interrupts $guest ;;
	esac
done

for node in node2 node1; do
	admin_on "$(peer_of $node)"
	must "$node: standby" admin -t 600 "crm node standby $node && crm_resource --wait"
	must "$node: vm1 is on the other node" is_on vm1 "$(peer_of $node)"
	must "$node: the package is upgraded" install_package $node "$current"
	must "$node: online" admin -t 600 "crm node online $node"
	must "$node: vm1 is protected" wait_until "that" 120 is_protected vm1 "$(peer_of $node)"
	wait_until "the ban's end" 60 ban_exempts $node vm1 "" && wait_cluster_idle
done
ferry node2 status
expect_result "ferry status knows the running guest" 0 '^vm1 .* redundant'
expect_result "and the unfinished conversion" 0 'run on node1: ferry convert vm3'

succeeds "one conversion is finished" node1 convert vm3
succeeds "the other is undone" node1 convert vm4 --abort
is "its guest is on its image" "$(guest_disks node1 vm4)" "$IMAGES/vm4.qcow2"
succeeds "ferry setup" node1 setup
ok "the saved guest starts" admin -t 600 'crm -w resource start vm2'
for guest in vm1 vm2 vm3; do
	succeeds "$guest gets any new constraints" node1 configure $guest --apply
	succeeds "$guest migrates" node1 migrate $guest
done

# The new drop-ins are in force: libvirt-guests would shut a guest down before Pacemaker moves it.
admin_on node1
must "libvirt-guests is active" on node2 'systemctl start libvirt-guests'
must "node2 has a guest" is_on vm3 node2
on node2 systemctl poweroff
ok "it shuts down" wait_until "that" 300 no node_is_on node2
for guest in vm1 vm2 vm3 vm4; do
	ok "$guest writes" ledger_writes $guest
	ok "$guest has lost no write" ledger_is_sound $guest
	is "$guest has booted only once" \
		"$(cut -d' ' -f1 "$FERRY_LAB_DIR/witness.$guest" | sort -u | wc -l)" 1
done
none "nothing has failed" failures
none "nobody was fenced" fencing_requests
test_end

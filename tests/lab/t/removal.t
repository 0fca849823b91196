# SPDX-License-Identifier: GPL-2.0-or-later
# lab: stock
# release: trixie
# The package refuses its removal from a node that needs it. Then the section "Remove Ferry" of
# doc/howto/upgrade.md is followed, for one node and for the cluster.

unset FERRY_STAGE	# the nodes begin without Ferry
. "${FERRY_LAB:?}/lib.sh"
test_lab removal
FERRY_PACKAGE=$(current_package) || bail_out "the package does not build, or lintian objects"
VM1_DRBD=vm1

{ ssh_up && vg_up && plain_witness node1 vm1; } || bail_out "the ordinary guest does not start"
vg_watch r0
for node in $NODES; do must "$node: apt install" install_package "$node" "$FERRY_PACKAGE"; done
must "ferry setup" on -t 600 node1 'ferry setup'
must "ferry convert" convert_guest node1 vm1
must "the guest is redundant" lab_wait_healthy
qemu=$(on node1 cat /run/libvirt/qemu/vm1.pid)

run_on node1 'dpkg --remove ferry'
expect_result "the package is not removed under a guest" 1 "a guest of Ferry's is on this node"
expect_result "the message names its domain" 1 '^/run/libvirt/qemu/vm1.xml$'
expect_result "and its gate" 1 '^FERRY-vm1-0:'
run_on node1 'unshare -m sh -c "mount --bind /bin/false /usr/sbin/dmsetup && dpkg --remove ferry"'
expect_result "nor while dmsetup gives no answer" 1 'dmsetup does not say'
run_on node2 'dpkg --remove ferry'
expect_result "nor under its replica" 1 'resources are active on node2'
run_on node2 'CIB_file=/nonexistent dpkg --remove ferry'
expect_result "nor while Pacemaker gives no answer" 1 'Pacemaker does not say'

admin_on node2
admin 'crm_attribute -n maintenance-mode -v true' && wait_cluster_idle
must "Pacemaker stops, and leaves the guest" on -t 300 node1 'systemctl stop pacemaker'
run_on node1 'dpkg --remove ferry'
expect_result "the package still stays" 1 "a guest of Ferry's is on this node"
must "Pacemaker starts again" on -t 300 node1 'systemctl start pacemaker'
must "it finds the guest" wait_until "the probe" 120 is_on vm1 node1
wait_cluster_idle && admin 'crm_attribute -n maintenance-mode -D' >/dev/null && wait_cluster_idle

admin_on node1
admin 'crm node standby node2' >/dev/null 2>&1 && wait_cluster_idle
ok "it is removed from a node in standby" on -t 300 node2 'apt -y purge ferry'
must "it is installed again" install_package node2 "$FERRY_PACKAGE"
admin 'crm node online node2' >/dev/null 2>&1
must "the node is a replica again" lab_wait_healthy

must "the guest becomes an ordinary one" convert_guest node1 vm1 --to-plain
wait_cluster_idle
must "Pacemaker stops on node2" on -t 300 node2 'systemctl stop pacemaker'
for node in $NODES; do
	ok "$node: the package is purged" on -t 300 "$node" 'apt -y purge ferry &&
		systemctl disable --now libvirtd-tls.socket && systemctl restart libvirtd'
done
none "nobody listens on libvirt's TLS port" matching ':16514 ' on_each "$NODES" 'ss -ltn'
is "the guest has not been restarted" \
	"$(on node1 'virsh -q domstate vm1; cat /run/libvirt/qemu/vm1.pid' | xargs)" "running $qemu"
test_end

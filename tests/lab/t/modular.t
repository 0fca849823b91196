# SPDX-License-Identifier: GPL-2.0-or-later
# lab: stock
# release: trixie
# libvirt's modular daemons, which are the default on RHEL 9 and SLES 15 SP6. Debian does not ship
# them: FERRY_LAB_MODULAR names a tree with them and their units, for the nodes' version of libvirt.

. "${FERRY_LAB:?}/lib.sh"
if [ -z "${FERRY_LAB_MODULAR:-}" ]; then
	printf '%s\n' "ok 1 - modular # SKIP FERRY_LAB_MODULAR is not set" 1..1
	exit
fi
test_lab modular
mkdir "$FERRY_LAB_DIR/modular" && cp -a "$FERRY_LAB_MODULAR" "$FERRY_LAB_DIR/modular/stage"
for node in $NODES; do
	must "$node changes to the modular daemons" on -t 600 "$node" "set -e
		systemctl -q mask --now libvirtd{,-ro,-admin,-tls,-tcp}.socket libvirtd.service
		$FERRY_LAB/node/install $FERRY_LAB_DIR/modular
		systemctl -q enable --now virt{qemu,proxy,storage}d.socket virtqemud.service"
done
{ ssh_up && vg_up && plain_witness node1 vm1; } || bail_out "the ordinary guest does not start"
vg_watch

succeeds "ferry setup" node1 setup
expect_result "it opens the socket of virtproxyd" 0 'enable virtproxyd-tls.socket'
ferry node1 setup
expect_result "a second run has nothing to do" 0 '^Nothing to do'
must "the guest is converted" convert_guest node1 vm1
since=$(now_ms)
succeeds "it migrates by TLS" node1 migrate vm1
ok "the hook has started the takeover" traced "$since" 'node2 ferry-vm takeover resumed'
ok "ferry verify finds nothing critical" admin -t 300 'ferry verify; test $? -le 1'
succeeds "it is backed up" node1 backup vm1 /var/tmp --verify

# The daemons exit when they have been idle for two minutes.
ok "the daemons stop" wait_until "that" 30 \
	on_each "$NODES" 'systemctl stop virt{qemu,proxy,storage}d.service'
admin_on node1
ok "virtqemud returns, as it never exits beside a guest" on node2 'systemctl start virtqemud'
on node2 systemctl reboot
ok "the guest leaves at a reboot" wait_until "that" 120 is_on gate-vm1 node1
ok "the node shuts down" wait_until "that" 120 no node_is_on node2
restore_nodes
must "the guest is protected again" wait_until "that" 120 is_protected vm1 node1
wait_until "the ban's end" 60 ban_exempts node1 vm1 "" && wait_cluster_idle
succeeds "it migrates to the rebooted node" node1 migrate vm1
ok "it writes" witness_ticks vg0 5
ok "it has always kept its memory" witness_since vg0 "$since"
test_end

# SPDX-License-Identifier: GPL-2.0-or-later
# lab: stock
# engine: qemu
# ferry setup opens the ports that a conversion and a migration need, and no more. UML's kernel
# lacks the tables of firewalld.

. "${FERRY_LAB:?}/lib.sh"
test_lab firewalld
ssh_up || bail_out "no ssh"
service=/usr/lib/firewalld/services/ferry.xml

# On node2, Ferry is installed while firewalld runs. The replication network is a closed zone.
on node2 "mv $service /tmp"
for node in $NODES; do
	on -t 600 "$node" 'cd /etc/firewalld/zones &&
		echo "<zone target=\"ACCEPT\"><interface name=\"vec0\"/></zone>" >trusted.xml &&
		echo "<zone><interface name=\"vec2\"/></zone>" >dmz.xml &&
		firewall-offline-cmd -q --add-service=high-availability &&
		systemctl start firewalld && firewall-cmd -q --add-port=4444/tcp' &
	pids="${pids:-} $!"
done
for pid in $pids; do wait "$pid" || bail_out "firewalld does not start"; done
on node2 "cp /tmp/ferry.xml $service"

# answer HOST [PORT]: print how it answers node1 at a port of DRBD on which nothing listens
answer() {
	on node1 "socat -u /dev/null TCP:$1:${2:-7850},connect-timeout=30 2>&1" |
		sed -n '$s/.*: //p'
}
must "firewalld rejects DRBD" test "$(answer node2)" = "No route to host"

succeeds "ferry setup" node1 setup
expect_result "it names the zone that it opens" 0 'admit corosync: public$'
expect_result "and the one that it leaves closed" 0 'zone dmz stays closed'
is "DRBD's ports are open" "$(answer node2)" "Connection refused"
is "not in the other zone" "$(answer node2-data)" "No route to host"
ok "a runtime rule is kept" on -t 300 node2 'firewall-cmd --query-port=4444/tcp'
ferry node1 setup
expect_result "a second run has nothing to do" 0 '^Nothing to do'
ok "firewalld reloads" on -t 300 node2 'firewall-cmd --reload'
is "the ports stay open" "$(answer node2)" "Connection refused"

rule='rule family=ipv4 source address=192.0.2.1'
on -t 300 node2 'firewall-cmd -q --zone=dmz --add-service=high-availability'
for what in 'port port=7700-7790 protocol=tcp' 'service name=libvirt-tls'; do
	must "a rich rule restricts the $what" \
		on -t 300 node2 "firewall-cmd -q --zone=dmz --add-rich-rule='$rule $what accept'"
	ferry node1 setup
	expect_result "ferry setup leaves that zone alone" 0 '^Nothing to do'
	on -t 300 node2 "firewall-cmd -q --zone=dmz --remove-rich-rule='$rule $what accept'"
done
is "it is still closed" "$(answer node2-data)" "No route to host"
on -t 300 node2 "firewall-cmd -q --zone=dmz --add-rich-rule='$rule service name=ssh accept'"
ferry node1 setup --dry-run
expect_result "a rule for other ports is no obstacle" 0 'admit corosync: dmz$'

ok "firewalld reloads after a removal of Ferry" \
	on -t 300 node2 "rm $service && firewall-cmd --reload"
ok "corosync is still admitted" on -t 300 node2 'firewall-cmd --query-service=high-availability'
on node2 "cp /tmp/ferry.xml $service"

{ vg_up && plain_witness node1 vm1; } || bail_out "the ordinary guest does not start"
vg_watch

# With more than 111 resources, DRBD's ports go beyond those of the service.
on -i node1 'cat >/root/occupy' <<'END'
import socket, subprocess, sys
held = [socket.create_server(("", port)) for port in range(7789, 7900)]
subprocess.run(sys.argv[1:])
END
advice=$(on -t 900 node1 'python3 /root/occupy ferry convert vm1 --dry-run 2>&1' |
	sed -n 's/.*on each node, run: //p')
is "the next port is closed" "$(answer node2 7900)" "No route to host"
on -t 300 node2 "${advice:-false}"
is "the advice of ferry convert opens it" "$(answer node2 7900)" "Connection refused"

must "a guest is converted" convert_guest node1 vm1
scale_configured_timeouts vm1 && wait_cluster_idle
since=$(now_ms)
succeeds "it migrates" node1 migrate vm1
ok "it writes" witness_ticks vg0 5
ok "it has kept its memory" witness_since vg0 "$since"
test_end

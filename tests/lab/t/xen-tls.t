# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# engine: xen
# wants: faults
# shellcheck shell=sh disable=SC1091,SC2016,SC2034,SC2154 # expanded on the nodes
# A PV guest serves one TCP connection throughout a migration by TLS, which is the default, a
# cancelled one, and a save in which libvirtd dies. Its client checks its memory and disk.

# Without AES-NI, the emulated encryption would take many minutes.
export FERRY_LAB_BRIDGE=1 FERRY_LAB_QEMU_CPU=Westmere
. "${FERRY_LAB:?}/lib.sh"
xen_lab xen-tls
{ ssh_up && tls_up && xen_install; } || bail_out "cannot prepare the nodes"

nic="<interface type='bridge'><source bridge='br0'/><mac address='52:54:00:00:00:01'/></interface>"
truncate -s 32M "$FERRY_LAB_DIR/san.img"
for node in $NODES; do
	on "$node" "modprobe loop && losetup /dev/loop7 $FERRY_LAB_DIR/san.img"
	xen_xml vm1 /dev/loop7 | sed "s|</cmdline>| server=$SERVER_IP&|; s|</devices>|$nic&|" |
		on -i "$node" 'mkdir -p /etc/ferry && cat >/etc/ferry/vm1.xml'
done
ferry node1 configure vm1 --apply --assume-shared xvda --params stop_mode=checkpoint
expect_result "ferry configure adds the guest" 0
scale_configured_timeouts vm1
must "it is on the network" wait_until "that" 300 server_is_up
wait_cluster_idle 180
server_client_start
must "it serves" server_continues

# --- a migration
at=$(peer_of "$(xen_nodes vm1)") since=$(now_ms)
on -i "$at" 'cat >/tmp/watch; setsid sh /tmp/watch </dev/null >/dev/null 2>&1 &' <<'END'
until ss -Htni 'sport = 16514' | grep -qE 'bytes_received:[0-9]{8}'; do sleep 2; done
touch /tmp/received
END
must "it migrates" xen_moves vm1 "$at"
ok "live" traced "$since" "ferry-vm migrate-to precopy-done"
ok "its memory has arrived at libvirt's TLS port" on "$at" 'test -e /tmp/received'
must "its connection goes on" server_continues
none "nothing has failed" failures

# --- a save that ends with libvirtd
admin 'crm_attribute -n maintenance-mode -v true' && wait_cluster_idle 180
vm="--config /etc/ferry/vm1.xml --timeout 500000"
output=$(on -t 600 "$at" "
	ferry-vm stop $vm --stop-mode checkpoint --checkpoint-bandwidth 1 --on-full fail & stop=\$!
	until xl list vm1 | grep -q -e -ss-; do kill -0 \$stop || exit; sleep 1; done
	touch /tmp/suspended; pkill -KILL -x libvirtd; pkill -KILL -x libxl-save-help
	$FERRY_LAB/node/cluster libvirt; wait \$stop" 2>&1)
rc=$?
ok "libvirtd is killed during a save" on "$at" 'test -e /tmp/suspended'
expect_result "with on_full=fail, the stop fails" 1 "no checkpoint saved"
must "and the connection goes on" server_continues

# --- cancelled migrations. What libvirt's tunnel is doing at that moment varies.
for round in 1 2 3; do
	since=$(now_ms)
	must "$round: migrate_to is killed" on -t 600 "$at" "
		ferry-vm migrate-to $vm --target $(peer_of "$at") >/tmp/out 2>&1 &
		until ss -Htni 'dport = 16514' | grep -qE 'bytes_acked:[0-9]{7}'; do
			kill -0 \$! || ! cat /tmp/out || exit; sleep 0.5; done
		kill -KILL \$!"
	must "it is rolled back" wait_until "the rollback" 120 \
		traced "$since" "$at ferry-vm migrate-to rolled-back vm1"
	# libvirtd leaks the connection if it has cancelled the tunnel's thread in a call.
	must "libvirtd has closed the tunnel" wait_until "that" 30 on "$at" \
		'open=$(ss -Htnp "dport = 16514") && ! echo "$open" | grep libvirtd'
	ok "and answers" on -t 120 "$at" 'virsh -c xen:///system domstate vm1'
	ok "the tunnel was idle by then" traced "$since" "$at ferry-vm migrate-to tunnel-idle vm1"
	is "only $at has the domain" "$(xen_nodes vm1)" "$at"
	ok "its connection goes on" server_continues
done
admin 'crm_attribute -n maintenance-mode -D' >/dev/null && wait_cluster_idle 180
since=$(now_ms)
must "it migrates after both" xen_moves vm1 "$(peer_of "$at")"
ok "live" traced "$since" "ferry-vm migrate-to precopy-done"
ok "not by a checkpoint" no traced "$since" ' restore-begin '
ok "with its connection" server_continues
test_end

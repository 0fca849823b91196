# SPDX-License-Identifier: GPL-2.0-or-later
# lab: stock
# release: trixie
# node4 is on the cluster's networks, and has a certificate of the site's CA, which also signs the
# nodes' certificates for libvirt and QEMU. It tries every port that is open after ferry setup and
# ferry convert. Each attempt is repeated with the right secret, to show that only that was missing.

. "${FERRY_LAB:?}/lib.sh"
NODES="$NODES node4"
test_lab outsider
VM1_DRBD=vm1
pki=$FERRY_LAB_DIR/pki
# VNC mirrors the bits of each byte of a password, which leaves these letters as they are.
password=BZfBZfBZ

# outsider COMMAND: prints its output and its errors, whether it succeeds or not
outsider() { on -t 120 node4 "cd /root; { $1; } 2>&1; true"; }

# answers WHAT PATTERN COMMAND: the outsider runs it, and a line of its output matches
answers() { ok "$1" matches "$2" "$(outsider "$3")"; }
matches() { printf '%s\n' "$2" | grep -aE -- "$1" || { echo "$2"; return 1; }; }

# give NAME: the outsider gets that certificate and its key, in the directory NAME
give() {
	on node4 "mkdir /root/$1" && put node4 "$pki/ca.pem" "/root/$1/cacert.pem" &&
		put node4 "$pki/$1.pem" "/root/$1/clientcert.pem" &&
		put node4 "$pki/$1.key" "/root/$1/clientkey.pem"
}
certificate='-cert outsider/clientcert.pem -key outsider/clientkey.pem'

# open_ports NODE: prints the TCP ports on which it listens for other hosts
open_ports() {
	on "$1" 'ss -Hltn' | awk '$4 !~ /^(127\.|\[::1\])/ { sub(/.*:/, "", $4); print $4 }' |
		sort -nu | paste -sd' '
}

for node in $DATA_NODES; do
	pki_node "$node" && pki_install "$node" libvirt && pki_install "$node" qemu &&
		on "$node" 'chgrp -R libvirt-qemu /etc/pki/qemu && chmod -R g+rX /etc/pki/qemu &&
			systemctl -q disable --now libvirt-guests && systemctl start ferryd' ||
		bail_out "$node cannot be prepared"
done
pki_sign outsider DNS:node4 && give outsider && give node1 || bail_out "no certificates"
{ ssh_up && vg_up && plain_witness node1 vm1 16 \
	"<graphics type='vnc' port='5900' listen='0.0.0.0' passwd='$password'/>
	<video><model type='none'/></video>"; } || bail_out "the ordinary guest does not start"
vg_watch r0
ok "ferry setup" on -t 600 node1 'ferry setup'
convert_guest node1 vm1 --peer node2 --vg vg0 --network 10.78.0.0/24 >"$FERRY_LAB_DIR/out" 2>&1 &&
	lab_wait_healthy || bail_out "ferry convert: $(tail -n 1 "$FERRY_LAB_DIR/out")"
since=$(now_ms)

# QEMU reads the first connection that it admits as the migration. So the source's is held up, by
# dropping the answers to it.
hold='to 10.77.0.1 ipproto tcp sport 49152 blackhole'
qemu_log() { on node2 'cat /var/log/libvirt/qemu/vm1.log'; }
logged() { wait_until "QEMU's refusal" 5 prints "$1" qemu_log || { qemu_log | tail -n 5; false; }; }
on node2 "ip rule add $hold" && admin 'crm resource move vm1 node2' >/dev/null 2>&1 &&
	wait_until "QEMU to listen" 120 prints :49152 on node2 'ss -Hltn' ||
	bail_out "no migration begins"
answers "migration: the outsider reaches QEMU" 'Peer certificate:.*node2' \
	"sleep 1 | openssl s_client -brief -connect node2:49152 $certificate"
ok "migration: a certificate of the site's CA is refused" logged 'known issuer|not trusted'
outsider 'sleep 1 | openssl s_client -connect node2:49152' >/dev/null
ok "migration: so is a client without one" logged 'Certificate is required|No certificate'
outsider 'printf "QEVM\0\0\0\3" | nc -w 2 node2 49152' >/dev/null
ok "migration: and one without TLS" logged 'unexpected TLS packet|illegal or unsupported'
on node2 "ip rule del $hold"
ok "migration: the node is admitted to the same port" migrate_vm node2
is "migration: by the same QEMU" "$(qemu_log | grep -c 'starting up')" 1
admin 'crm resource clear vm1' >/dev/null 2>&1

# 22 is the administrator's ssh, and 7000 the lab's own. DRBD listens only while it has no peer.
is "no other port is open than those that are tried here" \
	"$(open_ports node1), $(open_ports node2)" "22 7000 7480 16514, 22 5900 7000 7480 16514"

for node in $DATA_NODES; do
	list="virsh -c qemu+tls://$node/system?pkipath=/root"
	answers "libvirt on $node: a certificate of the site's CA is refused" \
		'verif|read TLS confirmation' "$list/outsider hostname"
	answers "libvirt on $node: a node's is admitted" "^$node\$" "$list/node1 hostname"
done
# libvirtd sends one byte to a client that it admits.
greeting() { outsider "timeout 5 openssl s_client -quiet -connect node2:16514 $* 2>log | wc -c"; }
is "libvirt: a client without a certificate is refused, and one with a node's is not" \
	"$(greeting) $(greeting -cert node1/clientcert.pem -key node1/clientkey.pem)" "0 1"

put node4 "$FERRY_LAB/node/vnc-login" /root/vnc-login
answers "console: after the migration it still needs a password" '^refused' \
	'python3 vnc-login node2 ffffffff'
answers "console: and takes the guest's" '^admitted' "python3 vnc-login node2 $password"

files=/var/lib/ferry/files
on node2 "mkdir -p $files && echo private >$files/private"
put node4 "$FERRY_LAB_DIR/etc/authkey" /root/right
outsider 'head -c 256 /dev/urandom >wrong; chmod 400 right wrong; echo forged >forged'
for request in 'send node2 forged' 'fetch node2 private'; do
	xfer="ferry-xfer $request --address node2"
	answers "ferryd: ${request%% *} with another key is refused" 'different key' \
		"$xfer --key wrong"
	answers "ferryd: and without one" 'requires TLS' "$xfer --plain true"
done
answers "ferryd: a certificate of the site's CA is refused" 'alert|unexpected eof|errno=104' \
	"sleep 1 | openssl s_client -brief -connect node2:7480 $certificate"
is "ferryd: nothing was written or read" \
	"$(files_in node2 $files) $(outsider 'test -e private || echo unread')" "private unread"
answers "ferryd: the cluster's key is admitted" '^private$' \
	'ferry-xfer fetch node2 private --address node2 --key right && cat private'

# withdraw: the outsider's DRBD forgets its last attempt; that fails in some transient states
withdraw() {
	wait_until "DRBD to go down" 30 on node4 'drbdsetup down vm1; ! grep cs: /proc/drbd'
}
# impersonate OPTIONS [DISK]: the outsider connects with node1's address, and these options
impersonate() {
	on node4 "drbdsetup new-resource vm1 && drbdsetup new-minor vm1 0 0 &&
		${2:+drbdmeta 0 v08 $2 internal apply-al &&
			drbdsetup attach 0 $2 $2 internal &&}
		drbdsetup connect vm1 10.78.0.1:7789 10.78.0.2:7789 --protocol=C \
			--verify-alg=crc32c $1"
}
refusals() { on node2 'dmesg | grep -c "drbd vm1: Authentication of peer failed" || true'; }
refused_again() { [ "$(refusals)" -gt "$1" ]; }
drbd_refuses() {
	wait_until "node2 to listen" 60 prints WFConnection on node2 'drbdadm cstate vm1' &&
		refused=$(refusals) && impersonate "$1" /dev/ubdb &&
		wait_until "DRBD's refusal" 30 refused_again "$refused" && withdraw
}
admin 'crm node standby node1' >/dev/null 2>&1 && wait_cluster_idle && cut_link node1 data &&
	on node4 'modprobe drbd && ip address add 10.78.0.1/24 dev vec2 &&
		drbdmeta --force 0 v08 /dev/ubdb internal create-md' >/dev/null 2>&1 &&
	on node2 'ip neighbour flush dev vec2' || bail_out "the outsider has no DRBD"
ok "DRBD: the peer's address without a secret is refused" drbd_refuses ""
ok "DRBD: and with another secret" drbd_refuses "--cram-hmac-alg=sha256 --shared-secret=guess"
ok "DRBD: the outsider has got no data" \
	cmp -n $((16 << 20)) "$FERRY_LAB_DIR/nodes/node4/r0.img" /dev/zero
# Without a disk it leaves no trace in node2's metadata.
secret=$(on node2 'cat /etc/drbd.d/vm1.res' | sed -n 's/.*shared-secret "\(.*\)";/\1/p')
impersonate "--cram-hmac-alg=sha256 --shared-secret=$secret"
ok "DRBD: with the secret it is admitted" \
	wait_until "the connection" 30 prints Diskless/UpToDate on node4 'cat /proc/drbd'
withdraw
on node4 'ip address del 10.78.0.1/24 dev vec2'
heal_link node1 data
on node2 'ip neighbour flush dev vec2'
admin 'crm node online node1' >/dev/null 2>&1
ok "DRBD: the real peer connects again, without help" lab_wait_healthy

ok "the guest has kept its memory" witness_since r0 "$since"
ok "both replicas are identical" vg_replicas_identical
none "no action has failed" failures
test_end
